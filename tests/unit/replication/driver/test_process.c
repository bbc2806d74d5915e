/* SPDX-License-Identifier: Apache-2.0
 *
 * Starting and killing a server. The test's own children play it.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "replication/driver/mysql/mysql_int.h"
#include "tests/support/temp_dir.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static char dir[TEST_TEMP_DIR_BYTES], said[256];
static int output;

static const char *prepare(const void *refusal)
{
    return refusal;
}

/* Returns when it has written a line. */
static pid_t start(const char *program, const char *script, const char *guard, const char *refusal)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    const char *argv[] = {program, "-c", script, NULL}, *env[] = {GTM_SPAWN_PATH, NULL};
    pid_t pid = repl_process_start(
        &(struct repl_start){argv, env, ends[1], true, guard, true, "FATAL: ", prepare, refusal});
    assert_true(pid > 0);
    close(ends[1]);
    output = ends[0];
    memset(said, 0, sizeof(said));
    for (size_t len = 0; !strchr(said, '\n'); len++)
        assert_true(len + 1 < sizeof(said) && read(output, said + len, 1) == 1);
    return pid;
}

static void has_failed(pid_t pid, const char *words)
{
    assert_int_not_equal(gtm_spawn_reap(pid), 0);
    assert_non_null(strstr(said, words));
    close(output);
}

static void a_start_that_fails_says_why_in_the_servers_log(void **state)
{
    struct ms_text missing = ms_text("%s/missing", dir);
    has_failed(start("/bin/sh", "echo", missing.s, NULL), "FATAL: its watchdog did not take it");
    has_failed(start("/bin/sh", "echo", "", "not isolated\n"), "FATAL: not isolated");
    has_failed(start(missing.s, "echo", "", NULL), "FATAL: its program cannot be run");
}

static void a_later_process_with_the_same_number_is_not_killed(void **state)
{
    pid_t pid = start("/bin/sh", "(sleep 30 >/dev/null 2>&1; echo alive) & echo; wait", "", NULL);
    struct repl_process server = repl_process_find(pid);
    assert_false(repl_process_kill((struct repl_process){pid, server.start_ticks - 1}));
    assert_true(repl_process_runs(server) && !repl_process_reap(&pid, NULL));
    assert_true(repl_process_kill(server));
    assert_int_equal(read(output, said, 1), 0); /* so its child has ended too */
    assert_int_equal(gtm_spawn_reap(pid), -SIGKILL);
    close(output);
}

static pid_t lock_data_as(const char *name)
{
    int ends[2], fd = open(ms_text("%s/ibdata1", dir).s, O_RDWR | O_CREAT, 0600);
    assert_true(pipe(ends) == 0 && fd >= 0);
    pid_t pid = fork();
    if (pid == 0) {
        if (prctl(PR_SET_NAME, name) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
            lockf(fd, F_LOCK, 0) == 0 && write(ends[1], "", 1) == 1)
            pause();
        _exit(1);
    }
    close(ends[1]);
    assert_int_equal(read(ends[0], said, 1), 1);
    close(ends[0]);
    close(fd);
    return pid;
}

static void a_tool_that_has_locked_the_files_of_mysql_is_not_killed(void **state)
{
    static const struct gtm_node_member config;
    static atomic_bool cancel;
    static const struct repl_call call = {.cancel = &cancel};
    struct repl_driver *driver =
        repl_mysql_open(&(struct repl_driver_opts){.data = dir, .state = dir, .member = &config});
    struct ms *ms = (struct ms *)driver;
    ms->call = &call;
    ms_set_timeout(ms, 60000);
    pid_t pid = lock_data_as("innochecksum");
    assert_false(ms_kill(ms));
    assert_non_null(strstr(ms->err.text, "is no database server"));
    assert_true(repl_process_state(pid));
    gtm_spawn_reap(pid);
    pid = lock_data_as("mariadbd");
    assert_true(ms_kill(ms));
    assert_false(repl_process_state(pid));
    gtm_spawn_reap(pid);
    driver->ops->close(driver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_start_that_fails_says_why_in_the_servers_log),
        cmocka_unit_test(a_later_process_with_the_same_number_is_not_killed),
        cmocka_unit_test(a_tool_that_has_locked_the_files_of_mysql_is_not_killed),
    };
    if (test_temp_dir_make("process", dir) != 0)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return test_temp_dir_remove(dir) != 0 || failed;
}
