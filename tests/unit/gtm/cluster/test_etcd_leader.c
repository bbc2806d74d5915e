/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm/cluster/etcd_leader: to whom etcd's leader hands over.
 */
#include "gtm/cluster/etcd_leader.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct gtm_etcd_follower nearby = {
    .steady = true, .offered = true, .round_trip_ms = 70};
static const struct gtm_etcd_follower distant = {
    .steady = true, .offered = true, .round_trip_ms = 150};

static int successor(struct gtm_etcd_follower first, struct gtm_etcd_follower second)
{
    return gtm_etcd_successor((struct gtm_etcd_follower[]){first, second}, 2);
}

static void the_nearest_follower_that_suits_is_chosen(void **state)
{
    struct gtm_etcd_follower unfit[] = {nearby, nearby, nearby};
    unfit[0].steady = false;
    unfit[1].offered = false;
    unfit[2].shunned = true;
    assert_int_equal(successor(nearby, distant), 0);
    assert_int_equal(successor(distant, nearby), 1);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(successor(unfit[i], distant), 1);
        assert_int_equal(successor(unfit[i], unfit[(i + 1) % 3]), -1);
    }
}

static void the_leader_stays_while_any_member_fails(void **state)
{
    struct gtm_etcd_follower away = distant;
    away.fails = true;
    assert_int_equal(successor(nearby, away), -1);
    assert_int_equal(successor(away, nearby), -1);
    assert_int_equal(gtm_etcd_successor(NULL, 0), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nearest_follower_that_suits_is_chosen),
        cmocka_unit_test(the_leader_stays_while_any_member_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
