/* SPDX-License-Identifier: Apache-2.0
 *
 * policies/zones/zone_move.h: nothing that is missing lets a move be ready, and its waits.
 */
#include "policies/zones/zone_move.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct policy_zone_move_facts prepared = {.zone = "example.com",
                                                       .we_sign = true,
                                                       .our_ds_shown = true,
                                                       .zone_names_new = true,
                                                       .has_other_signers = true,
                                                       .longest_ttl_s = 600,
                                                       .other = "ns.other.",
                                                       .they_sign = true,
                                                       .same_algorithm = true,
                                                       .keys_ttl_s = 3000,
                                                       .parent_whole = true,
                                                       .any_ds = true,
                                                       .foreign_ds = true,
                                                       .our_ds = POLICY_ZONE_MOVE_EVERYWHERE,
                                                       .their_ds = POLICY_ZONE_MOVE_EVERYWHERE,
                                                       .ds_ttl_s = 1000,
                                                       .ns_ttl_s = 5000};
static struct policy_zone_move_marks marks;
static struct policy_zone_move move;

static enum policy_zone_move_stage at(const struct policy_zone_move_facts *facts, uint64_t now_s)
{
    policy_zone_move_judge(facts, &marks, 1 + now_s * 1000, &move);
    assert_true(move.next[0]);
    return move.stage;
}

static void whatever_lacks_begins_the_wait_anew(void **state)
{
    (void)state;
    enum { CASES = 10 };
    struct policy_zone_move_facts f[CASES];
    for (size_t i = 0; i < CASES; i++)
        f[i] = prepared;
    f[0].we_sign = f[1].they_sign = f[2].same_algorithm = f[3].parent_whole = false;
    f[4].ours_lacks = f[5].theirs_lacks = f[6].silent = f[7].ours_silent = "ns.";
    f[8].our_ds = f[9].their_ds = POLICY_ZONE_MOVE_SOMEWHERE;
    for (size_t i = 0; i < CASES; i++) {
        marks = (struct policy_zone_move_marks){0};
        assert_int_equal(at(&prepared, 0), POLICY_ZONE_MOVE_SETTLING);
        assert_int_equal(at(&prepared, 3000), POLICY_ZONE_MOVE_READY);
        assert_int_equal(at(&f[i], 3001), POLICY_ZONE_MOVE_PREPARING);
        assert_false(move.at_risk);
        assert_int_equal(at(&prepared, 3002), POLICY_ZONE_MOVE_SETTLING);
        assert_int_equal(move.left_s, 3000);
        f[i].new_ns = POLICY_ZONE_MOVE_SOMEWHERE;
        assert_int_equal(at(&f[i], 3003), POLICY_ZONE_MOVE_PREPARING);
        assert_int_equal(move.at_risk, f[i].parent_whole);
    }
}

static void leaving_takes_the_ns_set_and_the_last_answers(void **state)
{
    (void)state;
    struct policy_zone_move_facts f = prepared;
    marks = (struct policy_zone_move_marks){0};
    f.new_ns = POLICY_ZONE_MOVE_EVERYWHERE;
    assert_int_equal(at(&f, 0), POLICY_ZONE_MOVE_LEAVING);
    assert_int_equal(at(&f, 7999), POLICY_ZONE_MOVE_LEAVING);
    assert_int_equal(at(&f, 8000), POLICY_ZONE_MOVE_CLEANING);
    f.foreign_ds = f.has_other_signers = false;
    f.silent = "ns.other.";
    assert_int_equal(at(&f, 8001), POLICY_ZONE_MOVE_DONE);
}

static void without_a_ds_no_key_is_needed(void **state)
{
    (void)state;
    const struct policy_zone_move_facts f = {
        .zone = "example.com", .zone_names_new = true, .parent_whole = true, .ds_ttl_s = 60};
    marks = (struct policy_zone_move_marks){0};
    assert_int_equal(at(&prepared, 0), POLICY_ZONE_MOVE_SETTLING);
    assert_int_equal(at(&f, 5000), POLICY_ZONE_MOVE_SETTLING);
    assert_int_equal(move.left_s, prepared.ds_ttl_s); /* of the DS that has just gone */
    assert_int_equal(at(&f, 6000), POLICY_ZONE_MOVE_READY);
}

static void ttls_that_are_seen_no_more_still_count(void **state)
{
    (void)state;
    struct policy_zone_move_facts f = prepared;
    marks = (struct policy_zone_move_marks){0};
    assert_int_equal(at(&f, 0), POLICY_ZONE_MOVE_SETTLING);
    f.new_ns = POLICY_ZONE_MOVE_EVERYWHERE;
    f.ns_ttl_s = f.keys_ttl_s = 1;
    assert_int_equal(at(&f, 3000), POLICY_ZONE_MOVE_LEAVING);
    assert_int_equal(move.left_s, 8000);

    f = prepared; /* the DS went before this node's start */
    f.any_ds = false;
    marks = (struct policy_zone_move_marks){0};
    assert_int_equal(at(&f, 0), POLICY_ZONE_MOVE_SETTLING);
    assert_int_equal(move.left_s, 86400);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whatever_lacks_begins_the_wait_anew),
        cmocka_unit_test(leaving_takes_the_ns_set_and_the_last_answers),
        cmocka_unit_test(ttls_that_are_seen_no_more_still_count),
        cmocka_unit_test(without_a_ds_no_key_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
