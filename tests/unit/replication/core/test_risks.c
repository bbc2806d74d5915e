/* SPDX-License-Identifier: Apache-2.0
 *
 * Which members are connected to ahead of a failover, and by whom.
 */
#include "replication/core/group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void managed_members_are_tried_unless_that_says_nothing_or_harms(void **state)
{
    static struct repl_spec spec = {.members_count = 1,
                                    .members = {{.name = "eu", .host = "10.0.2.8", .port = 5432}}};
    static struct repl_report report = {.db.role = REPL_STANDBY};
    static const struct repl_own own;
    const struct repl_view view = {
        .spec = &spec, .own = &own, .reports = {&report}, .heard_ms = {1}, .now_ms = 2};
    char url[REPL_URL_BYTES];
    (void)state;

    spec.driver = REPL_EXEC;
    assert_int_equal(repl_path_check_ms(&view, 0, true, url), 10000);
    assert_int_equal(repl_path_check_ms(&view, 0, false, url), 0);
    spec.driver = REPL_PATRONI;
    repl_risk_add(&report.risks, REPL_RISK_MEMBER_PATH, "us", "", 0);
    assert_int_equal(repl_path_check_ms(&view, 0, false, url), 10000);
    assert_string_equal(url, "tcp://10.0.2.8:5432");
    repl_risk_add(&report.risks, REPL_RISK_MEMBER_PATH, "eu", "", 0);
    assert_int_equal(repl_path_check_ms(&view, 0, false, url), 0);
    assert_int_equal(repl_path_check_ms(&view, 0, true, url), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(managed_members_are_tried_unless_that_says_nothing_or_harms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
