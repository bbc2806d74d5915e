/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm-solve: a problem on standard input, its answer on standard output. See gtm-solve(1).
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/solve/solve.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define MEMORY_BYTES (UINT64_C(2) << 30)

/* Sanitizers map terabytes, and open files for their reports. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define SANITIZED 0
#endif

static int fail(int status, const char *what, const char *why)
{
    fprintf(stderr, "gtm-solve: %s: %s\n", what, why);
    return status;
}

static bool lower_limit(int what, uint64_t most)
{
    struct rlimit now;
    if (getrlimit(what, &now) != 0)
        return false;
    now.rlim_cur = now.rlim_max = now.rlim_cur < most ? now.rlim_cur : most;
    return setrlimit(what, &now) == 0;
}

/* Without a descriptor to spare, no file or socket can be opened. */
static bool confine(void)
{
    return lower_limit(RLIMIT_CORE, 0) &&
           (SANITIZED || (lower_limit(RLIMIT_AS, MEMORY_BYTES) && lower_limit(RLIMIT_NOFILE, 0) &&
                          lower_limit(RLIMIT_NPROC, 0)));
}

static int read_problem(struct policy_mix *mix)
{
    struct gtm_buf text = {0};
    struct gtm_error err = {0};
    char chunk[16384];
    size_t got = sizeof(chunk);
    while (got == sizeof(chunk) && text.len <= POLICY_MIX_BYTES_MAX && !text.failed) {
        got = fread(chunk, 1, sizeof(chunk), stdin);
        gtm_buf_add(&text, chunk, got);
    }
    int rc = text.failed || ferror(stdin)
                 ? gtm_error_set(&err, GTM_EIO, "%s", strerror(errno))
                 : policy_mix_read(text.data ? text.data : "", text.len, mix, &err);
    gtm_buf_fini(&text);
    return rc == GTM_OK ? 0 : fail(2, "the problem", err.text);
}

static int solve_and_print(FILE *out)
{
    static struct policy_mix mix;
    static struct policy_mix_answer answer;
    if (!confine())
        return fail(1, "cannot limit itself", strerror(errno));
    int status = read_problem(&mix);
    if (status != 0)
        return status;
    if (!lower_limit(RLIMIT_CPU, (uint64_t)mix.cpu_ms * 3 / 1000 + 10))
        return fail(1, "cannot limit itself", strerror(errno));
    char *text = solve_mix(&mix, SOLVE_BEST, &answer) == GTM_OK
                     ? policy_mix_write_answer(&mix, &answer)
                     : NULL;
    if (!text)
        return fail(1, "no answer", "out of memory");
    bool written = fprintf(out, "%s\n", text) > 0 && fflush(out) == 0;
    gtm_free(text);
    return written ? 0 : fail(1, "standard output", strerror(errno));
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("gtm-solve " GTM_VERSION) < 0;
    if (argc > 1 || isatty(STDIN_FILENO)) {
        bool help = argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0);
        fputs(
            "usage: gtm-solve <PROBLEM >ANSWER\n"
            "Finds the cheapest instance mix for gtmd and `gtmctl fleet mix`; see gtm-solve(1).\n",
            help ? stdout : stderr);
        return help ? 0 : 2;
    }
    /* CBC prints to standard output even when it is told to be silent. */
    int fd = dup(STDOUT_FILENO);
    FILE *out = fd >= 0 ? fdopen(fd, "w") : NULL;
    int status = out && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0
                     ? solve_and_print(out)
                     : fail(1, "standard output", strerror(errno));
    if (out)
        fclose(out);
    return status;
}
