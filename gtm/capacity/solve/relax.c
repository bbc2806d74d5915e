/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds relaxed plans when no plan keeps every rule. One rule after the other is relaxed by as
 * little as the linear programme needs. The result is only a plan: its reader finds out with
 * policy_mix_check what it breaks, and by how much.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/solve/solve_int.h"

#define RULE(name) (1u << POLICY_MIX_##name)
#define OF_SITES   (RULE(QUOTA) | RULE(SPOT_QUOTA) | RULE(CEILING) | RULE(CLOSED))
#define LEVELS     128 /* the last: the rule is gone */

struct search {
    const struct policy_mix *mix;
    unsigned rules;
    uint64_t sites; /* a bit for each site whose own limits are relaxed */
    int rc;
    struct policy_mix relaxed;
    struct policy_mix_answer answer;
};

static int64_t interpolate(int64_t from, int64_t to, int level)
{
    return from + (to - from) * level / LEVELS;
}

/* About doubles the limit at half of LEVELS, and removes it at LEVELS. */
static int64_t raise_limit(int64_t limit, int64_t one, int level)
{
    if (limit < 0 || level == LEVELS)
        return POLICY_MIX_ANY;
    return limit + (limit + 16 * one) * level / (LEVELS - level);
}

static void relax_site(struct policy_mix_site *s, unsigned rules, int level)
{
    if (rules & RULE(QUOTA))
        s->quota[POLICY_STEADY] = raise_limit(s->quota[POLICY_STEADY], 1000, level);
    if (rules & RULE(SPOT_QUOTA))
        s->quota[POLICY_SPOT] = raise_limit(s->quota[POLICY_SPOT], 1000, level);
    if (rules & RULE(CEILING))
        s->most = raise_limit(s->most, 1, level);
    for (size_t t = 0; rules & RULE(CLOSED) && t < s->count; t++)
        for (int b = 0; b < POLICY_BUYS; b++)
            s->offers[t].most[b] = raise_limit(s->offers[t].most[b], 1, level);
}

static void relax(struct search *s, int level)
{
    struct policy_mix *m = &s->relaxed;
    *m = *s->mix;
    for (size_t r = 0; r < m->count; r++)
        if (s->sites >> r & 1)
            relax_site(&m->sites[r], s->rules, level);
    if (s->rules & RULE(CHURN))
        m->churn_max = interpolate(m->churn_max, POLICY_MIX_WHOLE, level);
    if (s->rules & RULE(BUDGET))
        m->budget = POLICY_MIX_ANY;
    if (s->rules & RULE(SPOT_SHARE))
        m->spot_max = interpolate(m->spot_max, POLICY_MIX_WHOLE, level);
    if (s->rules & RULE(POOL_SHARE))
        m->pool_max = interpolate(m->pool_max, POLICY_MIX_WHOLE, level);
    if (s->rules & RULE(BUFFER))
        m->buffer = interpolate(m->buffer, 0, level);
    if (s->rules & RULE(SURVIVE))
        m->survive = interpolate(m->survive, 0, level);
}

static bool lp_is_feasible(struct search *s, int level)
{
    struct solve_result linear = {0};
    relax(s, level);
    if (s->rc == GTM_OK)
        s->rc = solve_model(&s->relaxed, &(struct solve_request){.site = SOLVE_ALL_SITES},
                            &s->answer.plan, &linear);
    double cost = linear.bound * (1 + SOLVE_GAP);
    for (size_t r = 0; r < s->relaxed.count; r++)
        cost += (double)policy_mix_committed(&s->relaxed.sites[r]);
    return linear.found && (s->relaxed.budget < 0 || cost <= (double)s->relaxed.budget);
}

/* Returns the lowest level that is feasible, with as few sites relaxed as possible. Returns -1 if
 * not even dropping the rule helps. */
static int least_level(struct search *s, int64_t until_ms)
{
    int low = 0, good = LEVELS;
    s->sites = UINT64_MAX;
    if (!lp_is_feasible(s, LEVELS))
        return -1;
    /* Where only whole instances fail, the programme cannot tell which site it is. */
    for (size_t r = 0; s->rules & OF_SITES && r < s->mix->count && solve_now_ms() < until_ms; r++) {
        if (r == 0 && lp_is_feasible(s, 0))
            return 0;
        s->sites ^= UINT64_C(1) << r;
        if (!lp_is_feasible(s, LEVELS))
            s->sites ^= UINT64_C(1) << r;
    }
    while (low < good && solve_now_ms() < until_ms) {
        int middle = (low + good) / 2;
        if (lp_is_feasible(s, middle))
            good = middle;
        else
            low = middle + 1;
    }
    return good;
}

static bool find_relaxation(struct search *s, int64_t until_ms)
{
    int level = least_level(s, until_ms);
    for (int step = 2; level >= 0 && s->rc == GTM_OK; step *= 4) {
        relax(s, level);
        int64_t now_ms = solve_now_ms();
        s->rc = solve_cheapest(&s->relaxed, now_ms + (until_ms - now_ms) / 3, &s->answer);
        if (s->answer.found && policy_mix_check(&s->relaxed, &s->answer.plan, NULL) == 0)
            return true;
        if (level == LEVELS && s->sites == UINT64_MAX)
            break;
        s->sites = level == LEVELS ? UINT64_MAX : s->sites;
        level = level + step < LEVELS && now_ms < until_ms ? level + step : LEVELS;
    }
    return false;
}

int solve_relaxed(const struct policy_mix *mix, int64_t until_ms, struct policy_mix_answer *answer)
{
    static const unsigned tries[] = {RULE(QUOTA),
                                     RULE(SPOT_QUOTA),
                                     RULE(CEILING),
                                     RULE(CLOSED),
                                     RULE(CHURN),
                                     RULE(SPOT_SHARE),
                                     RULE(POOL_SHARE),
                                     RULE(BUFFER),
                                     RULE(SURVIVE),
                                     RULE(BUFFER) | RULE(SURVIVE),
                                     OF_SITES | RULE(CHURN) | RULE(BUDGET)};
    const size_t count = sizeof(tries) / sizeof(tries[0]);
    struct search *s = gtm_calloc(1, sizeof(*s));
    unsigned done = answer->relaxed_count ? RULE(BUDGET) : 0;
    if (!s)
        return GTM_ENOMEM;
    s->mix = mix;
    for (size_t i = 0; i < count && answer->relaxed_count < POLICY_MIX_RELAXED_MAX; i++) {
        int64_t now_ms = solve_now_ms();
        s->rules = tries[i];
        if (s->rules & done || !find_relaxation(s, now_ms + (until_ms - now_ms) / 2))
            continue;
        if (policy_mix_check(mix, &s->answer.plan, NULL) == 0) { /* missed for lack of time */
            answer->plan = s->answer.plan;
            answer->found = true;
            answer->relaxed_count = 0;
            break;
        }
        answer->relaxed[answer->relaxed_count++] = s->answer.plan;
        done |= s->rules;
    }
    int rc = s->rc;
    gtm_free(s);
    return rc;
}
