/* SPDX-License-Identifier: Apache-2.0
 *
 * Which processes the watchdog takes for the server. The test plays them itself, and nothing is
 * signalled.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "replication/guard/process.c" /* NOLINT: gtm-guard has no library */

#include <sys/prctl.h>

static bool is_taken(const char *name)
{
    const struct guard guard = {.owner = getuid(), .is_pid_one = true};
    char own[16];
    assert_int_equal(prctl(PR_GET_NAME, own), 0);
    assert_int_equal(prctl(PR_SET_NAME, name), 0);
    bool taken = is_server(&guard, getpid());
    assert_int_equal(prctl(PR_SET_NAME, own), 0);
    return taken;
}

static void process_one_takes_only_the_names_of_servers(void **state)
{
    assert_true(is_taken("postgres") && is_taken("postmaster") && is_taken("postgres.bin"));
    assert_true(is_taken("postgres16") && is_taken("postgres-16"));
    assert_true(is_taken("mysqld") && is_taken("mariadbd"));
    assert_false(is_taken("postgres_exporter"));
    assert_false(is_taken("postgrest"));
    assert_false(is_taken("mysqld_exporter"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(process_one_takes_only_the_names_of_servers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
