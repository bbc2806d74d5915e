/* SPDX-License-Identifier: Apache-2.0
 *
 * The rule of local verdicts: whose word counts, and how long it must last.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "policies/reach.h"

#define WAIT 4000u

/* A letter for each vote, regions apart by blanks: u up, l lost, r refused, ? unknown, L lost but
 * unfit, t lost and troubled. What region 0 says. */
static enum policy_reach_word word(const char *text, enum gtm_health world)
{
    struct policy_vote votes[16];
    size_t count = 0;
    for (uint16_t region = 0; *text; text++) {
        if (*text == ' ') {
            region++;
            continue;
        }
        votes[count++] = (struct policy_vote){.region = region,
                                              .fit = *text != 'L',
                                              .health = *text == 'u'   ? GTM_HEALTH_UP
                                                        : *text == '?' ? GTM_HEALTH_UNKNOWN
                                                                       : GTM_HEALTH_DOWN,
                                              .lost = *text == 'l' || *text == 'L' || *text == 't',
                                              .troubled = *text == 't'};
    }
    return policy_reach_word(votes, count, 0, world);
}

static void only_a_region_that_agrees_is_cut_off(void **state)
{
    assert_int_equal(word("l u u", GTM_HEALTH_UP), POLICY_REACH_CUT_OFF);
    assert_int_equal(word("ll? u ?", GTM_HEALTH_UP), POLICY_REACH_CUT_OFF);
    assert_int_equal(word("lt l u", GTM_HEALTH_UP), POLICY_REACH_CUT_OFF); /* quorum: all */
    assert_int_equal(word("llu u u", GTM_HEALTH_UP), POLICY_REACH_REACHED);
    assert_int_equal(word("lr u u", GTM_HEALTH_UP), POLICY_REACH_REACHED);
    assert_int_equal(word("u l u", GTM_HEALTH_UP), POLICY_REACH_REACHED);
    assert_int_equal(word("L u u", GTM_HEALTH_UP), POLICY_REACH_SILENT);
    assert_int_equal(word("t u u", GTM_HEALTH_UP), POLICY_REACH_SILENT);
    assert_int_equal(word("? u u", GTM_HEALTH_UP), POLICY_REACH_SILENT);
    assert_int_equal(word("l l u", GTM_HEALTH_DOWN), POLICY_REACH_MOOT);
    assert_int_equal(word("l ? r", GTM_HEALTH_UP), POLICY_REACH_MOOT);
}

static void what_is_a_matter_of_the_path(void **state)
{
    static const char *const others[] = {"refused", "reset", "tls", "status", "silent", ""};
    assert_true(policy_reach_lost("timeout") && policy_reach_lost("unreachable"));
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        assert_false(policy_reach_lost(others[i]));
    assert_true(policy_reach_measures(&(struct gtm_monitor){.kind = GTM_MONITOR_ICMP}));
    assert_false(policy_reach_measures(&(struct gtm_monitor){.kind = GTM_MONITOR_EXEC}));
    assert_false(policy_reach_measures(&(struct gtm_monitor){.kind = GTM_MONITOR_PUSH}));
    assert_false(policy_reach_measures(&(struct gtm_monitor){.kind = GTM_MONITOR_PROMETHEUS}));
    assert_true(policy_reach_believed(2, 3) && policy_reach_believed(79, 100));
    assert_false(policy_reach_believed(4, 5) || policy_reach_believed(0, 0));
}

static void monitors_count_as_they_do_for_the_world(void **state)
{
    const unsigned one_of_two[] = {0, 1, 1, 0}, both[] = {0, 0, 2, 0}, mixed[] = {0, 0, 1, 1};
    assert_int_equal(policy_reach_merge(one_of_two, 0, 0), POLICY_REACH_CUT_OFF);
    assert_int_equal(policy_reach_merge(one_of_two, 0, 1), POLICY_REACH_REACHED);
    assert_int_equal(policy_reach_merge(one_of_two, 1, 1), POLICY_REACH_CUT_OFF);
    assert_int_equal(policy_reach_merge(one_of_two, 1, 0), POLICY_REACH_MOOT);
    assert_int_equal(policy_reach_merge(both, 0, 1), POLICY_REACH_CUT_OFF);
    assert_int_equal(policy_reach_merge(mixed, 0, 0), POLICY_REACH_MOOT);
    assert_int_equal(policy_reach_merge(mixed, 0, 1), POLICY_REACH_CUT_OFF);
    assert_int_equal(policy_reach_merge((unsigned[]){2, 0, 0, 0}, 0, 0), POLICY_REACH_SILENT);
}

/* The word for so many seconds; returns whether it is out then. */
static bool lasts(struct policy_reach *r, uint64_t *now_ms, enum policy_reach_word w,
                  unsigned seconds)
{
    for (unsigned s = 0; s < seconds; s++)
        policy_reach_step(r, w, WAIT, *now_ms += 1000);
    return r->out;
}

static void it_falls_slowly_and_rises_slower(void **state)
{
    struct policy_reach r = {0};
    uint64_t now = 0;
    for (unsigned w = POLICY_REACH_SILENT; w <= POLICY_REACH_MOOT; w++) {
        if (w == POLICY_REACH_CUT_OFF)
            continue;
        assert_false(lasts(&r, &now, POLICY_REACH_CUT_OFF, 4));
        assert_false(lasts(&r, &now, w, 1)); /* each begins the wait anew */
    }
    assert_true(lasts(&r, &now, POLICY_REACH_CUT_OFF, 5));
    for (unsigned flaps = 0; flaps < 10; flaps++) {
        assert_true(lasts(&r, &now, POLICY_REACH_REACHED, 12));
        assert_true(lasts(&r, &now, POLICY_REACH_CUT_OFF, 1));
    }
    assert_true(lasts(&r, &now, POLICY_REACH_MOOT, 100));
    assert_true(lasts(&r, &now, POLICY_REACH_SILENT, 30));
    assert_true(lasts(&r, &now, POLICY_REACH_CUT_OFF, 1));
    assert_false(lasts(&r, &now, POLICY_REACH_REACHED, 13));
    assert_true(lasts(&r, &now, POLICY_REACH_CUT_OFF, 5));
    assert_true(lasts(&r, &now, POLICY_REACH_SILENT, 42));
    assert_false(lasts(&r, &now, POLICY_REACH_SILENT, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_region_that_agrees_is_cut_off),
        cmocka_unit_test(what_is_a_matter_of_the_path),
        cmocka_unit_test(monitors_count_as_they_do_for_the_world),
        cmocka_unit_test(it_falls_slowly_and_rises_slower),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
