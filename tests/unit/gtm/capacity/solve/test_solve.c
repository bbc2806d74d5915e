/* SPDX-License-Identifier: Apache-2.0
 *
 * The solver against brute force and against itself. GTM_SEEDS=N tries more problems.
 */
#include "gtm/capacity/solve/solve.h"

#include "tests/support/made_mix.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define RULE(name) (1u << POLICY_MIX_##name)
#define EACH_MOST  14     /* instances of one pool that brute force tries */
#define UNITS_MOST 140000 /* … and so of one site */
#define STEP       100    /* of made sizes */

static struct policy_mix mix;
static struct policy_mix_answer answer;

static uint64_t seeds(uint64_t usual)
{
    const char *text = getenv("GTM_SEEDS");
    return text ? strtoull(text, NULL, 10) : usual;
}

static int64_t solved(void)
{
    assert_int_equal(solve_mix(&mix, SOLVE_BEST, &answer), GTM_OK);
    if (!answer.found)
        return -1;
    assert_int_equal(policy_mix_check(&mix, &answer.plan, NULL), 0);
    return policy_mix_score(&mix, &answer.plan);
}

/* The least aim of a site with two offers, by its units; -1: none has so many. */
static void try_all(size_t r, int64_t *best)
{
    for (size_t u = 0; u < UNITS_MOST / STEP; u++)
        best[u] = -1;
    for (int all = 0; all < EACH_MOST * EACH_MOST * EACH_MOST * EACH_MOST; all++) {
        struct policy_mix_counts c = {0};
        struct policy_mix_sums sums;
        bool open = true;
        for (int i = 0, rest = all; i < 4; i++, rest /= EACH_MOST) {
            c.n[i / 2][i % 2] = rest % EACH_MOST;
            open &= rest % EACH_MOST <= policy_mix_pool_limit(&mix.sites[r].offers[i / 2], i % 2);
        }
        policy_mix_sum(&mix, r, &c, &sums);
        int64_t aim = policy_mix_site_score(&mix, &sums), *at = &best[sums.units / STEP];
        if (open && policy_mix_check_site(&mix, r, &sums) == 0 && (*at < 0 || aim < *at))
            *at = aim;
    }
}

static int64_t brute_force(void)
{
    static int64_t best[UNITS_MOST / STEP];
    int64_t sum = 0;
    for (size_t r = 0; r < 2; r++) { /* each of two carries the other alone */
        int64_t least = -1, need = mix.survive ? policy_mix_units_left(&mix, 1 - r) : 0;
        try_all(r, best);
        for (int64_t u = 0; u < UNITS_MOST / STEP; u++)
            if (u * STEP >= need && best[u] >= 0 && (least < 0 || best[u] < least))
                least = best[u];
        sum = sum < 0 || least < 0 ? -1 : sum + least;
    }
    return sum;
}

static void plan_and_bound_enclose_the_truth(void **state)
{
    unsigned impossible = 0;
    for (uint64_t seed = 0; seed < seeds(24); seed++) {
        made_mix(seed, &(struct made_mix){2, 2, 5, seed % 3 != 0}, &mix);
        if (seed % 3 == 2 && policy_mix_greedy(&mix, &answer.plan)) {
            policy_mix_set_from(&mix, &answer.plan);
            mix.sites[0].offers[1].price[POLICY_STEADY] /= 4;
        }
        int64_t truth = brute_force(), aim = solved();
        if ((truth < 0) != (aim < 0) || (aim < 0 && !answer.proven) || answer.bound > truth + 2 ||
            (double)aim > (double)truth * (1 + SOLVE_GAP) + 2)
            fail_msg("seed %d: %lld, bound %lld, true %lld", (int)seed, (long long)aim,
                     (long long)answer.bound, (long long)truth);
        impossible += aim < 0;
    }
    assert_true(impossible > 0);
}

static void more_demand_never_costs_less(void **state)
{
    for (uint64_t seed = 0; seed < seeds(8); seed++) {
        int64_t bound = 0;
        made_mix(seed, &(struct made_mix){3 + seed % 3, 5, 300, seed % 2}, &mix);
        mix.cpu_ms = 100;
        for (size_t r = 0; r < mix.count; r++) /* that price is of room, which demand fills */
            mix.sites[r].room_price = 0;
        for (int step = 0; step < 3; step++) {
            int64_t aim = solved();
            assert_true(aim < 0 || aim >= bound);
            bound = aim >= 0 ? answer.bound : answer.proven ? INT64_MAX : bound;
            mix.sites[(seed + (size_t)step) % mix.count].demand += 1 + 7000 * step;
        }
    }
}

static void many_regions_come_within_the_gap(void **state)
{
    made_mix(3, &(struct made_mix){31, 12, 1000, false}, &mix);
    mix.survive = 1000;
    mix.cpu_ms = 20000;
    assert_true((double)solved() <= (double)answer.bound * (1 + SOLVE_GAP));
    assert_true(answer.found);
}

static int64_t cost_of_way(unsigned rule, struct policy_mix_sums *ret_first)
{
    for (size_t i = 0; i < answer.relaxed_count; i++)
        if (policy_mix_check(&mix, &answer.relaxed[i], NULL) == rule) {
            policy_mix_sum(&mix, 0, &answer.relaxed[i].at[0], ret_first);
            return policy_mix_cost(&mix, &answer.relaxed[i]);
        }
    fail_msg("no way out breaks just %#x", rule);
    return 0;
}

static void what_is_impossible_has_ways_out(void **state)
{
    struct policy_mix_sums first = {0};
    made_mix(1, &(struct made_mix){2, 1, 1, false}, &mix);
    mix.buffer = mix.spot_max = 0;
    mix.survive = mix.hot_share = 1000;
    for (size_t r = 0; r < 2; r++) {
        mix.sites[r].demand = 50000;
        mix.sites[r].room_price = 0;
        mix.sites[r].quota[POLICY_STEADY] = r ? 500000 : 160000;
        mix.sites[r].offers[0] =
            (struct policy_offer){"t", 1000, 2000, {100000, 0}, {-1, -1}, 0, 0};
    }
    assert_true(solved() < 0 && answer.proven);
    assert_int_equal(cost_of_way(RULE(QUOTA), &first), 200 * 100000);
    assert_int_equal(first.vcpu[POLICY_STEADY], 200000);
    cost_of_way(RULE(SURVIVE), &first);
    assert_in_range(first.instances, 79, 80);
    mix.sites[0].quota[POLICY_STEADY] = -1;
    mix.budget = INT64_C(150) * 100000;
    assert_true(solved() < 0 && answer.proven);
    assert_int_equal(cost_of_way(RULE(BUDGET), &first), 200 * 100000);
    assert_in_range(cost_of_way(RULE(SURVIVE), &first), 144 * 100000, 150 * 100000);
}

static void room_goes_where_transfer_is_cheap(void **state)
{
    struct policy_mix_sums dear, cheap;
    made_mix(2, &(struct made_mix){5, 3, 100, false}, &mix);
    mix.buffer = 0;
    mix.survive = 1000;
    for (size_t r = 0; r < mix.count; r++) {
        memcpy(mix.sites[r].offers, mix.sites[4].offers,
               sizeof(mix.sites[r].offers[0]) * (r < 4 ? 3 : 0));
        mix.sites[r].demand = 100000;
        mix.sites[r].warm = 0;
        mix.sites[r].room_price = r == 0 ? 100000000 : 0;
    }
    assert_true(solved() > 0);
    policy_mix_sum(&mix, 0, &answer.plan.at[0], &dear);
    policy_mix_sum(&mix, 1, &answer.plan.at[1], &cheap);
    assert_true(dear.units + 15000 < cheap.units);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plan_and_bound_enclose_the_truth),
        cmocka_unit_test(more_demand_never_costs_less),
        cmocka_unit_test(many_regions_come_within_the_gap),
        cmocka_unit_test(what_is_impossible_has_ways_out),
        cmocka_unit_test(room_goes_where_transfer_is_cheap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
