/* SPDX-License-Identifier: Apache-2.0
 *
 * What scouts cannot see: users who stay in the left region after the TTL, on long connections or
 * behind resolvers that keep answers longer. From the load reports of its endpoints, once a second.
 */
#include "gtm/scouts/scouts_int.h"

#include <math.h>

/* The first that was reported is told. */
static const enum gtm_load figures[] = {GTM_LOAD_REQUESTS_PER_S, GTM_LOAD_CONNECTIONS,
                                        GTM_LOAD_LOAD};
#define FIGURES (sizeof(figures) / sizeof(figures[0]))

#define IDLE_LOAD        0.1 /* utilisation of a server without users */
#define NODES_PER_REGION 2   /* that check, in the recommended layout */

struct sum {
    double value; /* -1: none reports it, or one that did has stopped */
    double idle;
    uint64_t age_ms; /* of the oldest report */
};

/* What an endpoint may report without users: servers often count gtm's own health checks. */
static double idle_level(const struct gtm_intent *intent, const struct gtm_pool *pool,
                         const struct gtm_endpoint *endpoint, enum gtm_load figure)
{
    double checks = 0;
    if (figure == GTM_LOAD_LOAD)
        return IDLE_LOAD;
    for (size_t m = 0; m < pool->monitors_count; m++)
        checks += figure == GTM_LOAD_CONNECTIONS
                      ? 1
                      : 1000 / fmax(1, intent->monitors[pool->monitors[m]].interval_ms);
    return checks * (endpoint->has_v4 + endpoint->has_v6) * (double)intent->vantages_count *
           NODES_PER_REGION;
}

static struct sum region_sum(const struct gtm_facts *facts, unsigned region, enum gtm_load figure,
                             uint64_t now_ms)
{
    struct sum sum = {.value = -1};
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        const struct gtm_pool *pool = &facts->intent->pools[p];
        for (size_t e = 0; e < pool->endpoints_count; e++) {
            const struct gtm_endpoint_load *load = &facts->loads[facts->base[p] + e];
            if (pool->endpoints[e].region != region || load->mono_ms[figure] == 0)
                continue;
            if (load->mono_ms[figure] + gtm_state_stale_ms(facts->intent, p) < now_ms)
                return (struct sum){.value = -1};
            sum.value = fmax(sum.value, 0) + load->value[figure];
            sum.idle += idle_level(facts->intent, pool, &pool->endpoints[e], figure);
            if (load->mono_ms[figure] + sum.age_ms < now_ms)
                sum.age_ms = now_ms - load->mono_ms[figure];
        }
    }
    return sum;
}

void scouts__tail_sample(struct scouts__party *party)
{
    const struct gtm_facts *facts = gtm_state_facts(party->opts->state);
    int region = gtm_intent_region(facts->intent, party->region);
    uint64_t now_ms = scouts__now_ms();
    uint64_t from_ms = party->began_ms[SCOUTS_SOAK] + party->ttl_s * UINT64_C(1000);
    bool before = party->phase == SCOUTS_BASELINE;
    if (!party->out || region < 0 || (!before && (party->phase != SCOUTS_SOAK || now_ms < from_ms)))
        return;
    for (size_t i = 0; i < FIGURES; i++) {
        struct policy_tail *tail = &party->tails[figures[i]];
        struct sum sum =
            region_sum(facts, (unsigned)region, figures[i], gtm_mono_ms(party->opts->clock));
        if (sum.value < 0)
            continue;
        if (before)
            policy_tail_before(tail, sum.value);
        else
            policy_tail_after(tail, sum.value, now_ms - from_ms);
        if (!before && sum.age_ms <= now_ms - from_ms)
            policy_tail_fresh(tail, sum.value, sum.idle);
    }
}

void scouts__tail_add(const struct scouts__party *party, struct gtm_json *word)
{
    for (size_t i = 0; i < FIGURES; i++) {
        const struct policy_tail *tail = &party->tails[figures[i]];
        if (policy_tail_share(tail) < 0)
            continue;
        struct gtm_json *out = gtm_json_add_object(word, "tail");
        gtm_json_add_str(out, "of", gtm_load_words[figures[i]]);
        gtm_json_add_num(out, "before", tail->before / (double)tail->before_count);
        gtm_json_add_num(out, "share", policy_tail_share(tail));
        gtm_json_add_figure(out, "remaining", policy_tail_remaining(tail));
        gtm_json_add_i64(out, "for_ms", (int64_t)tail->for_ms);
        gtm_json_add_bool(out, "goes_on", tail->goes_on);
        return;
    }
}
