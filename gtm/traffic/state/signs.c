/* SPDX-License-Identifier: Apache-2.0
 *
 * Gathers the evidence for policies/impairment.h. Control thread.
 */
#include "gtm/model/tables/intent_tables.h"
#include "gtm/traffic/state/state_int.h"

#include <math.h>

const struct gtm_state_next *gtm_state__own_evidence(const struct gtm_state *state)
{
    const struct gtm_state_next *own = state->followed ? state->followed->now : NULL;
    return own && own->facts->intent == state->now->facts->intent ? own : state->now;
}

bool gtm_state__answers(const struct gtm_state_next *now, const struct gtm_state_next *own,
                        const struct gtm_address *address)
{
    bool struggles = false;
    for (uint32_t i = address->first; i; i = now->slots[i - 1].next) {
        bool here =
            now->slots[i - 1].struggle || health_history_struggles(&own->slots[i - 1].history);
        if (!here && now->slots[i - 1].health == GTM_HEALTH_DOWN)
            return false;
        struggles |= here;
    }
    return struggles;
}

bool gtm_state__connects(const struct gtm_state_next *now, const struct gtm_state_next *own,
                         const struct gtm_address *address)
{
    bool down = false;
    for (uint32_t i = address->first; i; i = now->slots[i - 1].next) {
        const struct gtm_slot *slot = &now->slots[i - 1];
        const struct health_history *h = &own->slots[i - 1].history;
        enum gtm_monitor_kind kind = now->facts->intent->monitors[slot->monitor].kind;
        if (slot->health != GTM_HEALTH_DOWN)
            continue;
        if ((kind != GTM_MONITOR_HTTP && kind != GTM_MONITOR_HTTPS) || (h->dead && !h->failed))
            return gtm_state__answers(now, own, address);
        down = true;
    }
    return down || gtm_state__answers(now, own, address);
}

/* A wrong certificate or body may be a stranger's, so users never go there. */
static enum policy_response latest_failure(const struct gtm_state *state, size_t at)
{
    const struct gtm_state_next *now = state->now, *own = gtm_state__own_evidence(state);
    const struct gtm_state_opts *node = state->followed ? &state->followed->opts : &state->opts;
    enum policy_response response = POLICY_RESPONSE_REJECTS;
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next) {
        const char *key = own->slots[i - 1].key;
        struct health_report report;
        if (now->slots[i - 1].health != GTM_HEALTH_DOWN)
            continue;
        if (!key || !node->report || !node->report(node->ctx, key, &report))
            return POLICY_RESPONSE_NONE;
        if (report.last == HEALTH_RESULT_TIMEOUT)
            response = POLICY_RESPONSE_HANGS;
        else if (report.last != HEALTH_RESULT_STATUS &&
                 (report.last != HEALTH_RESULT_OK || !now->facts->recovery[at].kept))
            return POLICY_RESPONSE_NONE;
    }
    return response;
}

enum policy_response gtm_state__response(const struct gtm_state *state, size_t pool, size_t at,
                                         bool also_failures)
{
    const struct gtm_state_next *now = state->now, *own = gtm_state__own_evidence(state);
    const struct gtm_address *a = &now->addresses[at];
    if (gtm_state__answers(now, own, a) ||
        (now->facts->intent->pools[pool].partial_failover &&
         gtm_state__merged(now, pool, a, false, NULL) == GTM_HEALTH_DEGRADED))
        return POLICY_RESPONSE_STRUGGLES;
    return also_failures && gtm_state__connects(now, own, a) ? latest_failure(state, at)
                                                             : POLICY_RESPONSE_NONE;
}

/* Only a quorum can tell a failing region from this node's own bad link. Its own checks then give
 * the figure. */
static void read_checks(const struct gtm_state *state, size_t at, struct policy_region_signs *to)
{
    const struct gtm_state_next *now = state->now, *own = gtm_state__own_evidence(state);
    double worst = 0;
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next) {
        const struct health_history *h = &own->slots[i - 1].history;
        unsigned agreed = now->slots[i - 1].struggle;
        if (health_history_repeats(h))
            to->lost_checks += health_history_failures(h, HEALTH_HISTORY_CHECKS) /
                               (HEALTH_HISTORY_CHECKS * to->size);
        if (agreed < HEALTH_FAILS_OFTEN)
            continue;
        worst = fmax(worst, agreed == HEALTH_FAILS_MOSTLY ? 0.5 : 0.15);
        worst = fmax(worst, health_history_failures(h, HEALTH_HISTORY_CHECKS) /
                                (double)HEALTH_HISTORY_CHECKS);
        worst = fmax(worst, health_history_failures(h, 10) / 15.0);
        to->checks_fail_now |= !h->failed || health_history_failures(h, 4) > 0;
    }
    to->failed_checks += worst;
}

/* An endpoint is as bad as its worse family. */
static void add_checks(const struct gtm_state *state, size_t endpoint,
                       struct policy_region_signs *to)
{
    struct policy_region_signs v4 = {.size = to->size}, v6 = v4;
    read_checks(state, endpoint * 2 + GTM_FAMILY_V4, &v4);
    read_checks(state, endpoint * 2 + GTM_FAMILY_V6, &v6);
    to->failed_checks += fmax(v4.failed_checks, v6.failed_checks);
    to->lost_checks += fmax(v4.lost_checks, v6.lost_checks);
    to->checks_fail_now |= v4.checks_fail_now || v6.checks_fail_now;
}

struct sums {
    double value[GTM_LOAD_COUNT], weight[GTM_LOAD_COUNT];
    unsigned serving;
};

/* An endpoint that is out of the answers counts only while its whole region is. */
static void add_endpoint(const struct gtm_state *state, size_t pool, size_t e, uint64_t now_ms,
                         struct policy_region_signs *to, struct sums *sums)
{
    const struct gtm_facts *facts = state->now->facts, *own = gtm_state__own_evidence(state)->facts;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    const struct gtm_endpoint_load *load = &own->loads[facts->base[pool] + e];
    enum gtm_family family = p->endpoints[e].has_v4 ? GTM_FAMILY_V4 : GTM_FAMILY_V6;
    size_t at = (facts->base[pool] + e) * 2 + family;
    uint64_t stale_ms = 3 * to->figures_ms; /* a server that struggles misses some reports */
    enum gtm_admin admin = gtm_states_effective(facts->states, pool, e, family).admin;
    unsigned share = policy_recovery_share(&facts->recovery[at], p, now_ms);
    bool draining = state->now->drains > 0 &&
                    gtm_facts_drain(facts, pool, e, gtm_wall_ms(state->clock), &share);
    bool serves = gtm_facts_endpoint_serves(facts, pool, e);
    bool drained = !serves && (draining || admin == GTM_ADMIN_DRAIN || admin == GTM_ADMIN_DOWN);
    if (serves)
        to->serving += share / 1000.0 * (1 - state->now->addresses[at].need.withheld / 1000.0);
    else if (sums->serving > 0)
        return;
    to->forced_up |= admin == GTM_ADMIN_UP;
    if (!drained)
        add_checks(state, at / 2, to);
    double requests = gtm_state__fresh(load, GTM_LOAD_REQUESTS_PER_S, now_ms, stale_ms);
    for (int i = 0; i < GTM_LOAD_COUNT; i++) {
        bool symptom = i == GTM_LOAD_ERRORS || i == GTM_LOAD_LATENCY_MS;
        bool by_requests = symptom && requests >= 0;
        double value = i == GTM_LOAD_LOAD
                           ? gtm_facts_utilisation(own, pool, e, now_ms, stale_ms)
                           : gtm_state__fresh(load, (enum gtm_load)i, now_ms, stale_ms);
        if (drained) /* maintenance is no impairment, and its CPU time is no demand */
            value = symptom ? -1 : fmin(value, 0);
        double weight = value < 0 ? 0 : by_requests ? fmin(requests, 1e12) + 1e-6 : 1;
        sums->value[i] += fmin(value, 1e12) * weight;
        sums->weight[i] += weight;
    }
}

static double mean(const struct sums *sums, enum gtm_load what)
{
    return sums->weight[what] > 0 ? sums->value[what] / sums->weight[what] : -1;
}

void gtm_state__read_signs(const struct gtm_state *state, const struct gtm_spill *s,
                           uint16_t *ret_place, struct policy_region_signs *ret)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *p = &facts->intent->pools[s->pool];
    uint64_t now_ms = gtm_mono_ms(state->clock);
    struct sums sums[GTM_REGIONS_MAX];
    for (size_t r = 0; r < s->count; r++) {
        sums[r] = (struct sums){.serving = 0};
        ret_place[s->region_of[r]] = (uint16_t)r;
        ret[r] = (struct policy_region_signs){
            .shed = gtm_states_shed(facts->states, s->pool, s->region_of[r]) / 1000.0,
            .queries_per_s = -1,
            .figures_ms = gtm_state_stale_ms(facts->intent, s->pool),
            .errors_expected = gtm_pool_reports(facts->intent, p, GTM_LOAD_ERRORS),
            .closed = facts->shifted[s->region_of[r]] > 0};
    }
    for (size_t e = 0; e < p->endpoints_count; e++) {
        ret[ret_place[p->endpoints[e].region]].size++;
        sums[ret_place[p->endpoints[e].region]].serving +=
            gtm_facts_endpoint_serves(facts, s->pool, e);
    }
    for (size_t e = 0; e < p->endpoints_count; e++) {
        size_t r = ret_place[p->endpoints[e].region];
        add_endpoint(state, s->pool, e, now_ms, &ret[r], &sums[r]);
    }
    for (size_t r = 0; r < s->count; r++) {
        double counted = sums[r].serving > 0 ? sums[r].serving : ret[r].size;
        ret[r].serving /= ret[r].size;
        ret[r].failed_checks /= counted;
        ret[r].utilisation = mean(&sums[r], GTM_LOAD_LOAD);
        ret[r].errors = mean(&sums[r], GTM_LOAD_ERRORS);
        ret[r].latency_ms = mean(&sums[r], GTM_LOAD_LATENCY_MS);
        ret[r].requests_per_s = mean(&sums[r], GTM_LOAD_REQUESTS_PER_S) * counted;
        if (state->advisor && state->advisor->signs)
            state->advisor->signs(state->advisor->ctx, facts, s->pool, s->region_of[r], &ret[r]);
        if (s->has_fallback) /* those queries may be answered with another pool */
            ret[r].queries_per_s = -1;
        if (ret[r].utilisation > 3) /* a percentage, as LoadImplausible says */
            ret[r].utilisation = -1;
        if (ret[r].errors < 0 && ret[r].requests_per_s == 0) /* 0 of 0 */
            ret[r].errors_expected = false;
    }
}
