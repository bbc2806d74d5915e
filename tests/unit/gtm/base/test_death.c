/* SPDX-License-Identifier: Apache-2.0
 *
 * A child ends in each way that a process can; the file tells which, and the end is what it would
 * have been without the handler.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/death.h"
#include "gtm/base/thread.h"
#include "tests/support/temp_dir.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define REPORTED 77 /* the exit code of a handler that was there before, as a sanitizer's */
#define BOOT_AT  8  /* in the file */

static char folder[TEST_TEMP_DIR_BYTES], path[TEST_TEMP_DIR_BYTES + 8];
static char *forbidden;

static void report(int signal, siginfo_t *info, void *context)
{
    (void)context;
    _exit(signal == SIGSEGV && info->si_addr == forbidden ? REPORTED : 1);
}

static void *fault(void *arg)
{
    *(volatile char *)forbidden = 1;
    return arg;
}

static size_t dig(size_t depth)
{
    volatile char frame[8192];
    frame[0] = frame[1] = (char)depth;
    return depth == SIZE_MAX ? 0 : dig(depth + 1) + (size_t)frame[depth % 2];
}

static void *overflow(void *arg)
{
    return dig(0) ? arg : NULL;
}

static void *aborts(void *arg)
{
    (void)arg;
    abort();
}

static void *watchdog(void *arg)
{
    kill(getpid(), SIGABRT);
    pause();
    return arg;
}

static void *killed(void *arg)
{
    gtm_death_look();
    raise(SIGKILL);
    return arg;
}

static void *stops_badly(void *arg)
{
    gtm_death_stop();
    return fault(arg);
}

static void *its_child_dies(void *arg)
{
    pid_t pid = fork();
    if (pid == 0)
        abort();
    waitpid(pid, NULL, 0);
    return killed(arg);
}

static void *finds_it_taken(void *arg)
{
    struct gtm_death death;
    int status = 0;
    pid_t pid = fork();
    if (pid == 0)
        _exit(gtm_death_open(path, false, &death, NULL) == GTM_EEXIST && death.stopped ? 0 : 1);
    waitpid(pid, &status, 0);
    _exit(status != 0);
    return arg;
}

/* Its exit code, or minus its signal. */
static int life(void *(*end)(void *arg), bool on_thread, bool reported)
{
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        struct gtm_death death;
        pthread_t thread;
        prctl(PR_SET_DUMPABLE, 0);
        signal(SIGSEGV, SIG_DFL); /* not cmocka's */
        signal(SIGABRT, SIG_DFL);
        if (reported)
            sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = report, .sa_flags = SA_SIGINFO},
                      NULL);
        if (gtm_death_open(path, false, &death, NULL) || gtm_death_watch(NULL))
            _exit(2);
        if (!on_thread)
            end(NULL);
        else if (gtm_thread_start(&thread, end, NULL) == 0)
            pthread_join(thread, NULL);
        _exit(3);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

/* The file goes, and with it the lock that this process has taken. */
static struct gtm_death found(void)
{
    struct gtm_death death;
    assert_int_equal(gtm_death_open(path, false, &death, NULL), GTM_OK);
    assert_int_equal(unlink(path), 0);
    return death;
}

static void a_fatal_signal_is_noted_and_takes_its_course(void **state)
{
    static const struct {
        void *(*end)(void *arg);
        int signal;
    } cases[] = {{fault, SIGSEGV}, {overflow, SIGSEGV}, {aborts, SIGABRT}, {watchdog, SIGABRT}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(life(cases[i / 2].end, i % 2, false), -cases[i / 2].signal);
        struct gtm_death death = found();
        assert_int_equal(death.signal, cases[i / 2].signal);
        assert_true(!death.stopped && death.at_ms > 0);
    }
}

static void the_handler_before_sees_the_fault_itself(void **state)
{
    (void)state;
    assert_int_equal(life(fault, true, true), REPORTED);
    assert_int_equal(found().signal, SIGSEGV);
}

static void other_ends(void **state)
{
    (void)state;
    assert_true(found().stopped); /* there was none */
    assert_int_equal(life(stops_badly, false, false), -SIGSEGV);
    assert_true(found().stopped);
    assert_int_equal(life(finds_it_taken, false, false), 0);
    assert_int_equal(life(its_child_dies, false, false), -SIGKILL);
    struct gtm_death death = found();
    assert_true(!death.stopped && !death.signal && death.same_boot);

    assert_int_equal(life(killed, false, false), -SIGKILL);
    int fd = open(path, O_WRONLY);
    assert_int_equal(pwrite(fd, "other", 5, BOOT_AT), 5);
    close(fd);
    assert_false(found().same_boot);

    assert_int_equal(life(fault, false, false), -SIGSEGV);
    assert_int_equal(truncate(path, 20), 0);
    assert_true(found().stopped); /* what a power cut leaves blames nobody */
}

static int setup(void **state)
{
    (void)state;
    forbidden = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (forbidden == MAP_FAILED || test_temp_dir_make("death", folder) != 0)
        return -1;
    snprintf(path, sizeof(path), "%s/run", folder);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return test_temp_dir_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fatal_signal_is_noted_and_takes_its_course),
        cmocka_unit_test(the_handler_before_sees_the_fault_itself),
        cmocka_unit_test(other_ends),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
