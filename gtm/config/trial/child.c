/* SPDX-License-Identifier: Apache-2.0
 *
 * The child: takes its order, and says what it is about to do, so that its parent knows where it
 * died. It writes no file. One thread; what it has is given back by its end. See trial_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/config/trial/trial_int.h"

#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#define PART_BYTES_MAX  (UINT64_C(1) << 32)
#define HEAP_PAD_BYTES  (2 << 20)
#define GENERATED_BYTES (16u << 20) /* what a line of $GENERATE may stand for */

/* Nobody is blamed for the end of a shared child, so it need not say where it is. */
static bool shared;

/* --- lines --- */

static void put(const char *is, struct gtm_json *line)
{
    gtm_json_add_str(line, "is", is);
    char *text = gtm_json_take(line);
    if (!text || puts(text) < 0)
        _exit(1);
    gtm_free(text);
}

void gtm__say(const char *is, struct gtm_json *line)
{
    put(is, line);
    if (fflush(stdout) != 0)
        _exit(1);
}

void gtm__say_phase(const char *text, const char *file)
{
    if (shared)
        return;
    struct gtm_json *line = gtm_json_object();
    gtm_json_add_str(line, "text", text);
    gtm_json_add_str(line, "file", file);
    gtm__say("phase", line);
}

void gtm__say_work(uint64_t bytes)
{
    if (shared)
        return;
    struct gtm_json *line = gtm_json_object();
    gtm_json_add_i64(line, "bytes", (int64_t)bytes);
    gtm__say("work", line);
}

void gtm__ask(void *child, const char *question, double asked)
{
    struct gtm__child *c = child;
    struct gtm_said said = {0};
    (void)asked;
    if (c->broken || gtm_map_get(c->asked, question) || gtm_map_put(c->asked, question, c, NULL))
        return;
    struct gtm_json *line = shared ? NULL : gtm_json_object();
    if (!shared) {
        gtm_json_add_str(line, "question", question);
        gtm__say("ask", line);
    }
    int rc = gtm_view_ask(c->view, question, shared ? NULL : &said);
    if (rc == GTM_ECORRUPT)
        c->broken = "gave no reply that can be read";
    if (rc || shared)
        return;
    line = gtm_json_object();
    gtm_json_add_i64(line, "rcode", said.rcode);
    gtm_json_add_i64(line, "records", said.records);
    gtm_json_add_i64(line, "hash", said.hash);
    gtm_json_add_i64(line, "ns", (int64_t)said.cpu_ns);
    gtm_json_add_str(line, "text", said.text);
    if (c->compiled) {
        struct gtm_question_place place = gtm_compiled_place(c->compiled, question);
        const struct gtm_zone_conf *zones = gtm_compiled_intent(c->compiled)->zones;
        gtm_json_add_bool(line, "decides", place.decided && !(c->hollow && said.leads_on));
        gtm_json_add_bool(line, "hollow",
                          c->hollow && place.zone >= 0 &&
                              gtm_map_get(c->hollow, zones[place.zone].name));
    }
    put("said", line); /* goes with the next */
}

/* --- files --- */

static void on_read(void *ctx, struct gtm_fs_seen *seen)
{
    struct gtm__child *c = ctx;
    const struct gtm__bytes *text = &c->parts[GTM__PART_TEXT];
    char sha256[GTM_SHA256_HEX_BYTES] = "";
    if (c->text_path && !strcmp(seen->path, c->text_path)) {
        gtm_free(seen->data);
        seen->data = gtm_memdup(text->data, text->len + 1);
        seen->len = text->len;
        seen->code = seen->data ? GTM_OK : GTM_ENOMEM;
        if (seen->err)
            *seen->err = (struct gtm_error){0};
        gtm__say_phase("loading what was sent", NULL);
    } else {
        if (!seen->code && !gtm_sha256_hex(seen->data, seen->len, sha256))
            _exit(1);
        struct gtm_json *line = gtm_json_object();
        gtm_json_add_str(line, "path", seen->path);
        gtm_json_add_str(line, "sha256", sha256);
        gtm_json_add_bool(line, "spare", c->spare);
        gtm__say("file", line);
    }
    if (!seen->code && gtm__why_left_out(gtm_json_get(c->order, "left_out"), seen->path, sha256))
        seen->code = gtm_error_at(seen->err, GTM_EPARSE, seen->path, 0, 0, "left out");
    if (!seen->code)
        gtm__load_hollow(c, seen);
    if (!seen->code)
        gtm__say_work(seen->len + (strcasestr(seen->data, "$GENERATE") ? GENERATED_BYTES : 0));
}

/* --- life --- */

/* What a sandbox does not allow is done without. */
static void become_expendable(void)
{
    /* With 1 the kernel does not even start a program that collects cores. */
    struct rlimit one = {1, 1}, none = {0, 0};
    if (setrlimit(RLIMIT_CORE, &one) != 0)
        (void)setrlimit(RLIMIT_CORE, &none);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* Meant for gtmd, by whoever signals all that have its name or are in its unit. */
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(SIGUSR2, SIG_IGN);
    (void)prctl(PR_SET_NAME, "gtmd-trial");
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!write(fd, "1000", 4);
        close(fd);
    }
}

/* NUL-terminated beyond its length. */
static bool read_part(struct gtm__bytes *ret)
{
    if (fread(&ret->len, sizeof(ret->len), 1, stdin) != 1 || ret->len > PART_BYTES_MAX)
        return false;
    char *data = gtm_calloc(1, ret->len + 1);
    ret->data = data;
    return data && fread(data, 1, ret->len, stdin) == ret->len;
}

/* False: there is none, or it is not from this process's parent. */
static bool read_order(struct gtm__child *c)
{
    bool whole = true;
    for (size_t i = 0; i < GTM__PARTS; i++)
        gtm_free((void *)(uintptr_t)c->parts[i].data);
    gtm_json_free(c->order);
    gtm_map_free(c->asked, NULL);
    *c = (struct gtm__child){.asked = gtm_map_new()};
    for (size_t i = 0; whole && i < GTM__PARTS; i++)
        whole = read_part(&c->parts[i]);
    const struct gtm__bytes *text = &c->parts[GTM__PART_ORDER];
    c->order = whole ? gtm_json_parse(text->data, text->len, NULL) : NULL;
    shared = gtm_json_bool(c->order, "shared", false);
    /* A parent that died before the prctl sends no signal any more. */
    return c->asked && gtm_json_i64(c->order, "parent", 0) == getppid();
}

int gtm_trial_main(void)
{
    static struct gtm__child c;
    become_expendable();
    if (!read_order(&c)) {
        fputs("gtmd: " GTM_TRIAL_OPTION " is for gtmd itself; try files with --check\n", stderr);
        return 2;
    }
    if (shared) /* it would give its heap back after each zone, and fault it in for the next */
        mallopt(M_TOP_PAD, HEAP_PAD_BYTES);
    gtm__say("begun", gtm_json_object());
    gtm_fs_witness(on_read, &c);
    do {
        if (gtm_json_get(c.order, "text"))
            gtm__load_text(&c);
        else if (gtm_json_get(c.order, "zones"))
            gtm__load_zones(&c);
        else
            gtm__load_whole(&c);
        struct gtm_json *line = gtm_json_object();
        gtm_json_add_str(line, "broken", c.broken);
        gtm_json_add_bool(line, "untried", c.untried);
        gtm__say("end", line);
    } while (shared && read_order(&c));
    _exit(0); /* freeing a million records one by one would only keep the parent waiting */
}
