/* SPDX-License-Identifier: Apache-2.0
 *
 * Demands from reports, with the loop closed: users who follow within 20 s, the split as
 * gtm/traffic/state sets it, and reports that are noisy, stop or lie.
 */
#include "policies/capacity/demand.h"

#include "gtm/base/rand.h"
#include "tests/support/unit.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define TTL_S 20

static struct {
    struct policy_site sites[3], real_sites[3];
    struct policy_cohort crowds[3], real_crowds[3];
    struct policy_service service, real; /* as gtm believes it; as it is */
    struct policy_figures figures[3];
    struct policy_site_state memory[3];
    struct policy_rebalance split;
    double answers[TTL_S][3], load[3]; /* where the answers of each second lead; their mean */
    double configured, noise, highest;
    bool mute[3], zero;
    unsigned second, changes;
    struct gtm_rand rand;
} w;

static void resplit(void)
{
    static struct policy_loss loss;
    policy_evaluate_loss(&w.service, POLICY_NO_LOSS, POLICY_HOT, &loss);
    bool worth = false;
    for (int i = 0; i < 3; i++)
        worth |= abs(loss.rebalance.overflow[i] - w.split.overflow[i]) >= 10;
    if (worth && !policy_service_is_whole(&w.service) && loss.fit != POLICY_FIT_UNKNOWN) {
        w.split = loss.rebalance;
        w.changes++;
    }
}

static void run(unsigned seconds)
{
    while (seconds--) {
        for (int i = 0; i < 3; i++) {
            double off = 1 + w.noise * ((double)(gtm_rand_next(&w.rand) % 2001) / 1000 - 1);
            double load = w.zero ? 0 : w.load[i] * off;
            w.sites[i].serves = w.real_sites[i].serves;
            w.sites[i].capacity[POLICY_HOT] = w.configured;
            w.memory[i].report = (struct policy_report){w.sites[i].serves && !w.mute[i],
                                                        (float)load, (float)load / 100, -1, -1};
        }
        policy_demand_step(&w.service, w.figures, w.memory, &w.split, ++w.second * UINT64_C(1000));
        resplit();
        policy_route_demand(&w.real, POLICY_NO_LOSS, &w.split, -1, w.answers[w.second % TTL_S]);
        for (int i = 0; i < 3; i++) {
            w.load[i] = 0;
            for (int s = 0; s < TTL_S; s++)
                w.load[i] += w.answers[s][i] / TTL_S;
            w.highest = fmax(w.highest, w.load[i]);
        }
    }
}

static int calm(void **state)
{
    static const uint16_t orders[3][3] = {{0, 1, 2}, {1, 0, 2}, {2, 1, 0}};
    memset(&w, 0, sizeof(w));
    gtm_rand_seed(&w.rand, 7);
    w.configured = -1;
    for (uint16_t i = 0; i < 3; i++) {
        w.sites[i] = (struct policy_site){.region = i,
                                          .serves = true,
                                          .serving = 1,
                                          .demand = -1,
                                          .weight = 1,
                                          .full_weight = 1,
                                          .overflow_at = POLICY_OVERFLOW_AT};
        w.real_sites[i] = w.sites[i];
        w.load[i] = w.real_sites[i].demand = 65;
        w.crowds[i] =
            (struct policy_cohort){1, 3, {orders[i][0], orders[i][1], orders[i][2]}, true, 0};
        w.real_crowds[i] = w.crowds[i];
        w.figures[i].lag_ms = (TTL_S + 3) * UINT64_C(1000);
        for (int s = 0; s < TTL_S; s++)
            w.answers[s][i] = 65;
    }
    w.service = (struct policy_service){w.sites, 3, w.crowds, 3};
    w.real = (struct policy_service){w.real_sites, 3, w.real_crowds, 3};
    run(30);
    return 0;
}

static void capacity_is_learned_and_a_configured_one_wins_unless_far_too_high(void **state)
{
    assert_int_equal(w.figures[0].capacity_from, POLICY_CAPACITY_LEARNED);
    assert_near(w.sites[0].capacity[POLICY_HOT], 100, 1e-3);
    assert_near(w.figures[0].seen_up_to, 0.65, 1e-6);
    static const double counts[][2] = {{70, 70}, {110, 110}, {150, 100}};
    for (int i = 0; i < 3; i++) {
        w.configured = counts[i][0];
        run(1);
        assert_near(w.sites[0].capacity[POLICY_HOT], counts[i][1], 1e-3);
    }
    assert_true(policy_learned_wins(120, 100, 0.95) && !policy_learned_wins(150, 100, 0.1));
    assert_true(!policy_learned_wins(120, 100, 0.4) && policy_learned_wins(150, 100, 0.4));
    assert_near(w.figures[0].learned, 100, 1e-3);
}

static void a_fleet_is_learned_by_replica(void **state)
{
    w.memory[0].has_supply = true;
    w.memory[0].supply = (struct policy_supply){.per_replica = -1, .replicas = {10, -1, 30}};
    run(1);
    assert_near(w.figures[0].per_unit, 10, 1e-3);
    assert_near(w.sites[0].capacity[POLICY_WARM], 100, 1e-2);
    assert_near(w.sites[0].capacity[POLICY_BURST], 300, 1e-2);
}

static void nobody_is_overfilled_by_a_loss_that_fits(void **state)
{
    w.real_sites[0].serves = false;
    run(5);
    assert_int_equal(w.figures[0].demand_kind, POLICY_DEMAND_REMEMBERED);
    assert_near(w.sites[0].demand + w.sites[1].demand + w.sites[2].demand, 195, 1e-3);
    run(1200);
    assert_true(w.highest <= 98);
    assert_near(w.load[1], w.load[2], 0.5);
    assert_int_equal(w.changes, 1);
    assert_int_equal(w.figures[1].demand_kind, POLICY_DEMAND_MEASURED);
}

static void what_dies_slowly_is_remembered_as_it_was(void **state)
{
    w.load[0] = 10;
    run(1);
    assert_near(w.sites[0].demand, 10, 1e-3);
    w.real_sites[0].serves = false;
    run(1);
    assert_near(w.sites[0].demand, 65, 1e-3);
}

static void a_wrong_guess_of_the_way_is_corrected(void **state)
{
    w.real_crowds[0].site[1] = 2;
    w.real_crowds[0].site[2] = 1;
    w.real_sites[0].serves = false;
    run(150);
    assert_near(w.load[1], 97.5, 1.5);
    assert_near(w.load[2], 97.5, 1.5);
}

static void noise_and_a_changing_load_do_not_make_it_swing(void **state)
{
    w.noise = 0.03;
    w.real_sites[0].serves = false;
    for (int s = 0; s < 1800; s++) {
        w.real_sites[0].demand = 65 - s / 60.0;
        run(1);
        assert_near(w.load[1], w.load[2], s < TTL_S ? 100 : 7);
    }
    assert_true(w.highest <= 101);
}

static void without_reports_the_last_stands_for_five_minutes(void **state)
{
    w.mute[1] = true;
    run(POLICY_STALE_MS / 1000);
    assert_int_equal(w.figures[1].demand_kind, POLICY_DEMAND_STALE);
    assert_near(w.sites[1].demand, 65, 1e-3);
    run(1);
    assert_int_equal(w.figures[1].demand_kind, POLICY_DEMAND_NONE);
    assert_true(w.sites[1].demand < 0);
    assert_int_equal(w.figures[0].demand_kind, POLICY_DEMAND_MEASURED);
}

static void zero_everywhere_at_once_is_not_believed(void **state)
{
    w.load[0] = 0; /* its report comes first */
    run(1);
    w.zero = true;
    run(60);
    assert_int_equal(w.figures[0].demand_kind, POLICY_DEMAND_SILENT);
    assert_near(w.sites[0].demand, 65, 1e-3);
    run(3600);
    assert_true(w.sites[0].demand < 0);
    w.zero = false;
    run(1);
    assert_int_equal(w.figures[0].demand_kind, POLICY_DEMAND_MEASURED);
    assert_near(w.sites[0].demand, 65, 1e-3);
}

static void what_no_server_can_do_is_not_believed(void **state)
{
    w.configured = 100;
    w.load[0] = 1e12;
    run(1);
    assert_int_equal(w.figures[0].demand_kind, POLICY_DEMAND_STALE);
    w.real_sites[0].serves = false;
    run(1);
    assert_near(w.sites[0].demand, 65, 1e-3);
}

static void the_users_of_a_region_that_flaps_are_counted_once(void **state)
{
    for (unsigned every_s = 3; every_s < 60; every_s++) {
        double least = 195, most = 195;
        calm(state);
        for (unsigned s = 0; s < 600; s++) {
            w.real_sites[0].serves = s / every_s % 2;
            if (w.real_sites[0].serves)
                w.split = (struct policy_rebalance){.overflow = {0}};
            run(1);
            double sum = w.sites[0].demand + w.sites[1].demand + w.sites[2].demand;
            least = fmin(least, sum);
            most = fmax(most, sum);
        }
        assert_near(least, 195, 2);
        assert_near(most, 195, 2);
    }
    calm(state);
    w.real_sites[1].demand = 100;
    for (unsigned s = 0; s < 600; s++) {
        w.real_sites[0].serves = s / 11 % 2;
        run(1);
    }
    assert_near(w.sites[0].demand + w.sites[1].demand + w.sites[2].demand, 230, 2);
}

static void the_lower_quartile_counts_until_it_is_resized(void **state)
{
    static struct policy_learning l;
    double seen, learned = 0;
    uint64_t now_ms = 0;
    assert_true(policy_learn_capacity(&l, 1, 0.01, 1, &seen) < 0);
    for (; now_ms < 86400000; now_ms += 10000)
        learned = policy_learn_capacity(&l, now_ms / 1800000 % 2 ? 45 : 55, 0.5, now_ms, &seen);
    assert_near(learned, 90, 1e-3);
    for (int s = 0; s < 110; s++)
        assert_near(policy_learn_capacity(&l, 100, 0.5, now_ms += 1000, &seen), 90, 1e-3);
    for (int s = 0; s < 20; s++)
        learned = policy_learn_capacity(&l, 100, 0.5, now_ms += 1000, &seen);
    assert_near(learned, 200, 1e-3);
    assert_true(policy_learn_capacity(&l, -1, -1, now_ms + 2 * UINT64_C(86400000), &seen) < 0);
}

static void put_fleet(int site, double replicas, double size, float requests, float utilisation)
{
    w.memory[site].has_supply = true;
    w.memory[site].supply =
        (struct policy_supply){.per_replica = size, .replicas = {replicas, -1, -1}};
    w.memory[site].report = (struct policy_report){1, requests, utilisation, -1, -1};
}

/* With reports that stay as they were put. */
static void stay(unsigned seconds)
{
    while (seconds--) {
        for (int i = 0; i < 3; i++)
            w.sites[i].capacity[POLICY_HOT] = -1;
        policy_demand_step(&w.service, w.figures, w.memory, &w.split, ++w.second * UINT64_C(1000));
    }
}

static void implausible_figures_are_questioned(void **state)
{
    static const struct {
        float replicas, size, requests, utilisation, others; /* those: requests of 10, half full */
        bool per_replica;
        enum policy_suspicion is;
    } cases[] = {
        {100, -1, 50, 0.5F, 50, false, POLICY_SUSPECT_SIZE},
        {20, -1, 10, 0.1F, 50, false, POLICY_SUSPECT_SIZE},
        {100, -1, 50, 0.5F, 50, true, POLICY_PLAUSIBLE},
        {100, -1, 5000, 0.5F, 500, false, POLICY_PLAUSIBLE},
        {10, -1, 200, 0.5F, 500, false, POLICY_PLAUSIBLE}, /* slower machines */
        {10, 100, 2, 0.06F, 500, false, POLICY_PLAUSIBLE}, /* a region at night */
        {10, 100, 50, -1, 50, false, POLICY_SUSPECT_ONE_REPLICA},
        {10, 100, 500, 50, 500, false, POLICY_SUSPECT_PERCENT},
        {10, 100, 500, -1, 50, true, POLICY_SUSPECT_TOO_HIGH},
        {10, 100, 1e9F, -1, 500, false, POLICY_SUSPECT_TOO_HIGH},
    };
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        calm(state);
        for (int i = 0; i < 3; i++) {
            put_fleet(i, 10, cases[c].size, cases[c].others, 0.5F);
            w.memory[i].source.per_replica = cases[c].per_replica;
        }
        put_fleet(0, cases[c].replicas, cases[c].size, cases[c].requests, cases[c].utilisation);
        stay(1);
        if (w.sites[0].suspicion != cases[c].is)
            fail_msg("case %zu: %d", c, w.sites[0].suspicion);
        w.memory[0].source.verified = true;
        stay(1);
        assert_int_equal(w.sites[0].suspicion, POLICY_PLAUSIBLE);
    }
}

static void a_figure_that_lags_behind_the_count_changes_no_total(void **state)
{
    w.memory[0].source.per_replica = true;
    w.memory[1].source.named[GTM_FIGURE_UTILISATION] = true;
    w.memory[2].source.named[GTM_FIGURE_CAPACITY] = true;
    for (int s = -10; s < 200; s++) {
        double replicas = s < 0 ? 10 : 20, seen = 10 + fmin(fmax(s, 0), 60) / 6;
        put_fleet(0, replicas, 100, (float)(800 / seen), -1);
        put_fleet(1, replicas, 100, -1, -1);
        put_fleet(2, replicas, -1, 800, -1);
        w.memory[1].source.value[GTM_FIGURE_UTILISATION] = 8 / seen;
        w.memory[2].source.value[GTM_FIGURE_CAPACITY] = 100 * seen;
        stay(1);
        assert_near(w.figures[0].load, 800, 0.1);
        assert_near(w.figures[1].load, 800, 0.1);
        assert_near(w.figures[2].per_unit, 100, 0.1);
    }
    w.sites[0].serving = 2; /* two load balancers, each with a report of 60 */
    put_fleet(0, 20, 100, 120, -1);
    stay(1);
    assert_near(w.figures[0].load, 1200, 0.1);
    put_fleet(0, 20, 100, 600, -1); /* a surge counts up to twice the size */
    stay(1);
    assert_near(w.figures[0].load, 4000, 0.1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(capacity_is_learned_and_a_configured_one_wins_unless_far_too_high,
                               calm),
        cmocka_unit_test_setup(a_fleet_is_learned_by_replica, calm),
        cmocka_unit_test_setup(nobody_is_overfilled_by_a_loss_that_fits, calm),
        cmocka_unit_test_setup(what_dies_slowly_is_remembered_as_it_was, calm),
        cmocka_unit_test_setup(a_wrong_guess_of_the_way_is_corrected, calm),
        cmocka_unit_test_setup(noise_and_a_changing_load_do_not_make_it_swing, calm),
        cmocka_unit_test_setup(without_reports_the_last_stands_for_five_minutes, calm),
        cmocka_unit_test_setup(zero_everywhere_at_once_is_not_believed, calm),
        cmocka_unit_test_setup(what_no_server_can_do_is_not_believed, calm),
        cmocka_unit_test(the_users_of_a_region_that_flaps_are_counted_once),
        cmocka_unit_test(implausible_figures_are_questioned),
        cmocka_unit_test_setup(a_figure_that_lags_behind_the_count_changes_no_total, calm),
        cmocka_unit_test(the_lower_quartile_counts_until_it_is_resized),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
