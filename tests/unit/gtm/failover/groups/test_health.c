/* SPDX-License-Identifier: Apache-2.0
 *
 * The health of a group of three whose primary is "a".
 */
#include "gtm/failover/groups/groups.h"
#include "tests/unit/replication/core/three_members.h"

static int setup(void **state)
{
    make_group();
    for (int m = B; m < MEMBERS; m++) {
        reports[m].db.upstream = A;
        reports[m].db.streaming = true;
    }
    return 0;
}

static void assert_health(enum gtm_health wanted, const char *reason)
{
    struct gtm_buf why = {0};
    enum gtm_health health = gtm_group_health(NULL, &(struct repl_group){.view = view}, &why);
    assert_string_equal(why.data ? why.data : "", reason);
    assert_int_equal(health, wanted);
    gtm_buf_fini(&why);
}

static void standbys_that_do_not_follow_degrade_it_and_then_stop_its_writes(void **state)
{
    assert_health(GTM_HEALTH_UP, "");
    reports[A].db.followers[B].connected = false;
    assert_health(GTM_HEALTH_DEGRADED, "b: it does not follow the primary");
    reports[A].db.followers[C].flush_lag_ms = REPL_AWAY_MS;
    assert_health(
        GTM_HEALTH_DOWN,
        "writes wait: they need 1 of b and c; b: it does not follow the primary; c: it lags");
}

static void the_last_report_of_a_silent_agent_does_not_count(void **state)
{
    view.heard_ms[C] = 1;
    assert_health(GTM_HEALTH_DEGRADED, "c: its agent is silent");
    assert_string_equal(gtm_group_client_rules(&view, C), "unknown");
}

static void without_etcd_nothing_is_known(void **state)
{
    view.linked_ms = 0;
    assert_health(GTM_HEALTH_UNKNOWN, GTM_GROUPS_NO_ETCD);
    assert_null(gtm_group_follower(&view, B));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(standbys_that_do_not_follow_degrade_it_and_then_stop_its_writes,
                               setup),
        cmocka_unit_test_setup(the_last_report_of_a_silent_agent_does_not_count, setup),
        cmocka_unit_test_setup(without_etcd_nothing_is_known, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
