/* SPDX-License-Identifier: Apache-2.0
 *
 * See solve.h. Step one, a linear programme over all sites, gives the lower bound and says where
 * the headroom is to be. Step two finds whole instances for each site alone.
 */
#include "gtm/base/clock.h"
#include "gtm/capacity/solve/solve_int.h"

#include <string.h>

#define SITE_GAP (SOLVE_GAP / 3)

int64_t solve_now_ms(void)
{
    return (int64_t)(gtm_thread_cpu_ns() / 1000000);
}

static bool is_feasible(const struct policy_mix *mix, const struct policy_mix_plan *plan)
{
    return (policy_mix_check(mix, plan, NULL) & ~(1u << POLICY_MIX_BUDGET)) == 0;
}

/* CBC's tolerances may leave a plan a hair short. */
static void keep_if_better(const struct policy_mix *mix, struct policy_mix_plan *plan,
                           struct policy_mix_answer *best)
{
    if (!is_feasible(mix, plan) && !(policy_mix_repair(mix, plan) && is_feasible(mix, plan)))
        return;
    if (!best->found || policy_mix_score(mix, plan) < policy_mix_score(mix, &best->plan))
        best->plan = *plan;
    best->found = true;
}

static void raise_bound(struct policy_mix_answer *best, double bound)
{
    if (bound >= 0 && bound < 9e18 && (int64_t)bound > best->bound)
        best->bound = (int64_t)bound;
}

static bool is_within_gap(const struct policy_mix *mix, const struct policy_mix_answer *best)
{
    return best->found &&
           (double)policy_mix_score(mix, &best->plan) <= (double)best->bound * (1 + SOLVE_GAP);
}

static bool has_limit(const struct policy_mix_site *s)
{
    return s->most >= 0 || s->quota[POLICY_STEADY] >= 0 || s->quota[POLICY_SPOT] >= 0;
}

/* CBC has only to beat the greedy counts, which also stand in when its time is up. */
static int solve_site(const struct policy_mix *mix, size_t r, int64_t need, int64_t cpu_ms,
                      struct policy_mix_plan *plan)
{
    struct solve_request req = {
        .site = (int)r, .need = need, .integer = true, .gap = SITE_GAP, .cpu_ms = cpu_ms};
    struct solve_result result;
    struct policy_mix_sums sums;
    bool filled = policy_mix_fill(mix, r, need, NULL, &plan->at[r]);
    /* At a limit the programme's part may be more than whole instances reach. */
    for (int64_t less = need / 256 + 1; !filled && less < need; less *= 2) {
        filled = policy_mix_fill(mix, r, need - less, NULL, &plan->at[r]);
        req.need = filled ? need - less : need;
    }
    policy_mix_sum(mix, r, &plan->at[r], &sums);
    if (filled && policy_mix_check_site(mix, r, &sums) == 0)
        req.start = plan;
    else
        plan->at[r] = mix->from.at[r];
    return cpu_ms > 0 ? solve_model(mix, &req, plan, &result) : GTM_OK;
}

/* What a site has above or below its part is made up for by those after it: so those that may fall
 * short come first. */
static int solve_each_site(const struct policy_mix *mix, int64_t *units, int64_t until_ms,
                           struct policy_mix_plan *plan)
{
    int64_t left = (int64_t)mix->count;
    for (size_t i = 0; i < 2 * mix->count && left > 0; i++) {
        size_t r = i < mix->count ? i : i - mix->count;
        struct policy_mix_sums sums;
        if (has_limit(&mix->sites[r]) != (i < mix->count))
            continue;
        int64_t cpu_ms = (until_ms - solve_now_ms()) / left--;
        int rc = solve_site(mix, r, policy_mix_site_need(mix, units, r), cpu_ms, plan);
        if (rc != GTM_OK)
            return rc;
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        units[r] = sums.units;
    }
    return GTM_OK;
}

static int solve_two_steps(const struct policy_mix *mix, bool only_round, int64_t until_ms,
                           struct policy_mix_answer *best)
{
    struct policy_mix_plan plan = {0};
    struct solve_result linear;
    int rc = solve_model(mix, &(struct solve_request){.site = SOLVE_ALL_SITES}, &plan, &linear);
    best->proven = linear.impossible && !best->found;
    if (rc != GTM_OK || !linear.found)
        return rc;
    raise_bound(best, linear.bound);
    if (!only_round)
        rc = solve_each_site(mix, linear.units, until_ms, &plan);
    keep_if_better(mix, &plan, best);
    return rc;
}

static int solve_single(const struct policy_mix *mix, int64_t until_ms,
                        struct policy_mix_answer *best)
{
    struct policy_mix_plan plan = {0};
    struct solve_result result;
    struct solve_request req = {.site = SOLVE_ALL_SITES,
                                .integer = true,
                                .gap = SOLVE_GAP * 0.9,
                                .cpu_ms = until_ms - solve_now_ms(),
                                .start = best->found ? &best->plan : NULL};
    if (req.cpu_ms <= 0)
        return GTM_OK;
    int rc = solve_model(mix, &req, &plan, &result);
    best->proven = result.impossible && !best->found;
    raise_bound(best, result.bound);
    if (result.found)
        keep_if_better(mix, &plan, best);
    return rc;
}

static void init_answer(struct policy_mix_answer *ret)
{
    memset(ret, 0, sizeof(*ret));
    ret->bound = -1;
}

int solve_cheapest(const struct policy_mix *mix, int64_t until_ms, struct policy_mix_answer *ret)
{
    struct policy_mix_plan plan = mix->from;
    init_answer(ret);
    if (is_feasible(mix, &plan))
        keep_if_better(mix, &plan, ret);
    if (policy_mix_greedy(mix, &plan))
        keep_if_better(mix, &plan, ret);
    int rc = solve_two_steps(mix, false, until_ms - (until_ms - solve_now_ms()) / 3, ret);
    if (rc == GTM_OK && !ret->proven && !is_within_gap(mix, ret))
        rc = solve_single(mix, until_ms, ret);
    return rc;
}

int solve_mix(const struct policy_mix *mix, enum solve_method method, struct policy_mix_answer *ret)
{
    int64_t began_ms = solve_now_ms(), until_ms = began_ms + mix->cpu_ms;
    init_answer(ret);
    int rc = method == SOLVE_BEST ? solve_cheapest(mix, until_ms, ret)
             : method == SOLVE_SINGLE
                 ? solve_single(mix, until_ms, ret)
                 : solve_two_steps(mix, method == SOLVE_ROUNDED, until_ms, ret);
    int64_t aim = ret->found ? policy_mix_score(mix, &ret->plan) : -1;
    ret->bound = ret->bound > aim ? aim : ret->bound; /* by rounding */
    if (ret->found && policy_mix_check(mix, &ret->plan, NULL) != 0) {
        ret->found = false;
        ret->proven = policy_mix_cost(mix, &ret->plan) - (aim - ret->bound) > mix->budget;
        ret->relaxed[ret->relaxed_count++] = ret->plan;
    }
    if (rc == GTM_OK && !ret->found && method == SOLVE_BEST)
        rc = solve_relaxed(mix, solve_now_ms() + mix->cpu_ms, ret);
    ret->cpu_ms = solve_now_ms() - began_ms;
    return rc;
}
