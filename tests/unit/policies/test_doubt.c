/* SPDX-License-Identifier: Apache-2.0
 *
 * What a panic holds, seen from each answer: believed where others are well, held where most of
 * what the answer has would go.
 */
#include "policies/policy.h"

#include "tests/support/build_intent.h"
#include "tests/support/policy_show.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define V4 GTM_FAMILY_V4

static char names[32][4];

/* A pool "x" whose endpoints x0, x1, … stand in these regions. */
static unsigned pool(struct gtm_intent *in, const char *name, const char *regions)
{
    static unsigned n;
    unsigned p = build_pool(in, name);
    in->pools[p].panic = 0.5;
    for (unsigned e = 0; regions[e]; e++) {
        char *own = names[n++ % 32];
        snprintf(own, sizeof(names[0]), "%c%u", name[0], e);
        build_endpoint(in, p, own, (unsigned)(regions[e] - 'a'), "192.0.2.1", NULL, 100);
    }
    return p;
}

static struct gtm_intent *world(void)
{
    struct gtm_intent *in = build_intent();
    build_region(in, "a", 0, 0);
    build_region(in, "b", 0, 10);
    build_region(in, "c", 0, 20);
    return in;
}

static unsigned split(struct gtm_intent *in, const char *name, size_t count, const unsigned *pools,
                      const unsigned *weights)
{
    unsigned policy = build_policy(in, name, GTM_STEER_WEIGHTED, -1);
    for (size_t i = 0; i < count; i++)
        build_target(in, policy, GTM_TARGET_POOL, pools[i], 0, weights[i]);
    return policy;
}

static void doubt(struct gtm_states *s, unsigned p, unsigned first, unsigned last)
{
    for (unsigned e = first; e <= last; e++)
        gtm_states_set_doubted(s, p, e, V4, true, NULL);
}

static void end(struct gtm_intent *in, struct gtm_states *s)
{
    gtm_states_free(s);
    build_free(in);
}

static void a_broken_canary_gets_no_users(void **state)
{
    struct gtm_intent *in = world();
    unsigned stable = pool(in, "stable", "a"), canary = pool(in, "canary", "aaa");
    unsigned www =
        split(in, "www", 2, (const unsigned[]){stable, canary}, (const unsigned[]){80, 20});
    unsigned test = build_policy(in, "test", GTM_STEER_MULTIVALUE, (int)canary);
    unsigned zone = build_zone(in, "example.com", "z");
    build_name(in, zone, "www", 1, (int)www);
    struct gtm_states *s = gtm_states_new(in);
    bool panic[4] = {[2] = true};
    uint8_t doubts[4];
    doubt(s, canary, 0, 2);
    assert_string_equal(policy_show(s, www, V4, NULL), "normal | 100% 1 of s0:100");
    assert_non_null(strstr(policy_said(s, www, V4, NULL), "3 of 4 endpoints of policy www began"));
    assert_non_null(
        strstr(policy_said(s, www, V4, NULL), "they count as down, because it has healthy ones"));
    assert_int_equal(policy_doubts(in, s, panic, doubts), 0);
    assert_int_equal(doubts[2], POLICY_DOUBT_BELIEVED);
    /* the same pool in an answer that has nothing else: held there */
    assert_string_equal(policy_show(s, test, V4, NULL), "normal | 100% 1 of c0:100 c1:100 c2:100");
    assert_non_null(strstr(policy_said(s, test, V4, NULL), "they stay in the answers"));
    build_name(in, zone, "test", 1, (int)test);
    assert_int_equal(policy_doubts(in, s, panic, doubts), 0);
    assert_int_equal(doubts[2], POLICY_DOUBT_BELIEVED | POLICY_DOUBT_HELD);
    /* an order up is no matter of belief */
    gtm_states_set_admin(s, canary, 1, GTM_ADMIN_UP, NULL);
    assert_string_equal(policy_show(s, www, V4, NULL),
                        "normal | 80% 1 of s0:100 | 20% 1 of c1:100");
    end(in, s);
}

static void when_most_of_all_fails_nothing_is_believed(void **state)
{
    struct gtm_intent *in = world();
    unsigned pools[5], weights[5] = {1, 1, 1, 1, 1};
    for (unsigned i = 0; i < 5; i++)
        pools[i] = pool(in, (const char *[]){"p", "q", "r", "s", "t"}[i], "a");
    unsigned www = split(in, "www", 5, pools, weights);
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, pools[0], 0, 0);
    doubt(s, pools[1], 0, 0);
    assert_string_equal(policy_show(s, www, V4, NULL),
                        "normal | 33.33% 1 of r0:100 | 33.33% 1 of s0:100 | 33.33% 1 of t0:100");
    doubt(s, pools[2], 0, 0); /* three of five: the two come back, too */
    assert_string_equal(policy_show(s, www, V4, NULL),
                        "normal | 20% 1 of p0:100 | 20% 1 of q0:100 | 20% 1 of r0:100 | 20% 1 of "
                        "s0:100 | 20% 1 of t0:100");
    assert_non_null(strstr(policy_said(s, www, V4, NULL), "panic: 3 of 5 endpoints"));
    doubt(s, pools[3], 0, 0);
    doubt(s, pools[4], 0, 0);
    assert_non_null(strstr(policy_show(s, www, V4, NULL), "20% 1 of p0:100"));
    end(in, s);
}

static void a_bad_release_in_one_region_moves_its_users(void **state)
{
    struct gtm_intent *in = world();
    unsigned www = pool(in, "www", "aaabc");
    unsigned near = build_policy(in, "near", GTM_STEER_NEAREST, (int)www);
    unsigned any = build_policy(in, "any", GTM_STEER_MULTIVALUE, (int)www);
    const struct gtm_location here = {.has_point = true};
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, www, 0, 2);
    assert_string_equal(policy_show(s, near, V4, &here), "normal | 100% 1 of w3:100");
    /* where regions do not count two endpoints would be left for all */
    assert_non_null(strstr(policy_show(s, any, V4, NULL), "w0:100 w1:100 w2:100"));
    doubt(s, www, 3, 3);
    assert_string_equal(policy_show(s, near, V4, &here), "normal | 100% 1 of w0:100 w1:100 w2:100");
    end(in, s);
}

static void weights_within_a_pool_count(void **state)
{
    struct gtm_intent *in = world();
    unsigned www = pool(in, "www", "aaa");
    unsigned all = build_policy(in, "all", GTM_STEER_WEIGHTED, (int)www);
    struct gtm_states *s = gtm_states_new(in);
    in->pools[www].endpoints[1].weight = in->pools[www].endpoints[2].weight = 5;
    doubt(s, www, 1, 2);
    assert_string_equal(policy_show(s, all, V4, NULL), "normal | 100% 1 of w0:100");
    in->pools[www].endpoints[1].weight = 100;
    assert_string_equal(policy_show(s, all, V4, NULL), "normal | 100% 1 of w0:100 w1:100 w2:5");
    end(in, s);
}

static void a_backup_that_is_well_takes_over(void **state)
{
    struct gtm_intent *in = world();
    unsigned www = pool(in, "www", "aaa"), spare = pool(in, "x", "b");
    unsigned main = build_policy(in, "main", GTM_STEER_MULTIVALUE, (int)www);
    build_backup(in, main, GTM_TARGET_POOL, spare);
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, www, 0, 1); /* one is left: too much for it, and no case for the backup */
    assert_string_equal(policy_show(s, main, V4, NULL), "normal | 100% 1 of w0:100 w1:100 w2:100");
    doubt(s, www, 2, 2);
    assert_string_equal(policy_show(s, main, V4, NULL), "backup | 100% 1 of x0:100");
    doubt(s, spare, 0, 0);
    assert_string_equal(policy_show(s, main, V4, NULL), "normal | 100% 1 of w0:100 w1:100 w2:100");
    end(in, s);
}

static void a_standby_of_weight_0_takes_over_under_every_policy(void **state)
{
    static const enum gtm_steer steers[] = {GTM_STEER_WEIGHTED, GTM_STEER_MULTIVALUE,
                                            GTM_STEER_FAILOVER, GTM_STEER_NEAREST};
    const struct gtm_location here = {.has_point = true};
    for (size_t i = 0; i < sizeof(steers) / sizeof(steers[0]); i++) {
        struct gtm_intent *in = world();
        unsigned www = pool(in, "www", "aaaa");
        in->pools[www].endpoints[3].weight = 0;
        unsigned main = build_policy(in, "main", steers[i], (int)www);
        struct gtm_states *s = gtm_states_new(in);
        doubt(s, www, 0, 2);
        const char *shown = policy_show(s, main, V4, &here);
        assert_true(strstr(shown, "w3") && !strstr(shown, "w0"));
        doubt(s, www, 3, 3); /* it fails too, so the check may be wrong */
        assert_string_equal(policy_show(s, main, V4, &here),
                            "normal | 100% 1 of w0:100 w1:100 w2:100");
        end(in, s);
    }
}

static void a_target_of_weight_0_takes_over(void **state)
{
    struct gtm_intent *in = world();
    const unsigned pools[] = {pool(in, "p", "a"), pool(in, "q", "a"), pool(in, "x", "b")};
    unsigned inner = split(in, "inner", 3, pools, (const unsigned[]){50, 50, 0});
    unsigned outer = build_policy(in, "outer", GTM_STEER_WEIGHTED, -1);
    build_target(in, outer, GTM_TARGET_POLICY, inner, 0, 1);
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, pools[0], 0, 0);
    doubt(s, pools[1], 0, 0);
    assert_string_equal(policy_show(s, inner, V4, NULL), "normal | 100% 1 of x0:100");
    assert_string_equal(policy_show(s, outer, V4, NULL), "normal | 100% 1 of x0:100");
    doubt(s, pools[2], 0, 0);
    assert_string_equal(policy_show(s, inner, V4, NULL),
                        "normal | 50% 1 of p0:100 | 50% 1 of q0:100");
    end(in, s);
}

static void the_last_region_of_a_failover_takes_over(void **state)
{
    struct gtm_intent *in = world();
    unsigned www = pool(in, "www", "aabbcc");
    unsigned main = build_policy(in, "main", GTM_STEER_FAILOVER, (int)www);
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, www, 0, 3);
    assert_string_equal(policy_show(s, main, V4, NULL), "normal | 100% 1 of w4:100 w5:100");
    doubt(s, www, 4, 4); /* half a region is no standby for a whole one */
    assert_string_equal(policy_show(s, main, V4, NULL), "normal | 100% 1 of w0:100 w1:100");
    end(in, s);
}

static void nested_answers_are_judged_as_a_whole(void **state)
{
    struct gtm_intent *in = world();
    unsigned stable = pool(in, "stable", "ab"), canary = pool(in, "canary", "ab");
    unsigned near = build_policy(in, "near", GTM_STEER_NEAREST, (int)stable);
    unsigned inner = build_policy(in, "inner", GTM_STEER_WEIGHTED, -1);
    unsigned outer = build_policy(in, "outer", GTM_STEER_WEIGHTED, -1);
    build_target(in, inner, GTM_TARGET_POLICY, near, 0, 90);
    build_target(in, inner, GTM_TARGET_POOL, canary, 0, 10);
    build_target(in, outer, GTM_TARGET_POLICY, inner, 0, 1);
    struct gtm_states *s = gtm_states_new(in);
    doubt(s, canary, 0, 1);
    assert_string_equal(policy_show(s, outer, V4, NULL), "normal | 100% 1 of s0:100");
    gtm_states_set_health(s, stable, 0, V4, GTM_HEALTH_DOWN, NULL);
    assert_string_equal(policy_show(s, outer, V4, NULL), "normal | 100% 1 of s1:100");
    gtm_states_set_health(s, stable, 1, V4, GTM_HEALTH_DOWN, NULL); /* nothing else is left */
    assert_string_equal(policy_show(s, outer, V4, NULL), "normal | 100% 1 of c0:100 c1:100");
    end(in, s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broken_canary_gets_no_users),
        cmocka_unit_test(when_most_of_all_fails_nothing_is_believed),
        cmocka_unit_test(a_bad_release_in_one_region_moves_its_users),
        cmocka_unit_test(weights_within_a_pool_count),
        cmocka_unit_test(a_backup_that_is_well_takes_over),
        cmocka_unit_test(a_standby_of_weight_0_takes_over_under_every_policy),
        cmocka_unit_test(a_target_of_weight_0_takes_over),
        cmocka_unit_test(the_last_region_of_a_failover_takes_over),
        cmocka_unit_test(nested_answers_are_judged_as_a_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
