/* SPDX-License-Identifier: Apache-2.0
 *
 * See diversion.h.
 */
#include "gtm/traffic/state/diversion.h"

#include "policies/impairment.h"

#include <stdio.h>

struct gtm_diversion gtm_diversion_of(const struct gtm_facts *facts, size_t pool, size_t region)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    struct gtm_diversion d = {.pool = pool, .region = region};
    bool shifted = false, ramps = false;
    for (size_t i = 0; i < p->endpoints_count * 2; i++) {
        const struct policy_recovery *r = &facts->recovery[facts->base[pool] * 2 + i];
        if (p->endpoints[i / 2].region != region ||
            !gtm_states_serves(facts->states, pool, i / 2, (enum gtm_family)(i % 2)))
            continue;
        shifted |= r->shifted > 0 && (r->impairment || !r->kept); /* else see policies/needed.h */
        ramps |= r->state == POLICY_RECOVERY_RAMPING;
        if (r->impairment) {
            d.impairment = r->impairment;
            d.failing = r->failing;
        }
    }
    unsigned least = gtm_facts_least_shed(facts, pool, region);
    unsigned rehearsed =
        facts->practised.errors ? gtm_facts_practised_shed(facts, pool, region) : 0;
    if (rehearsed > least) {
        d.share = rehearsed;
        d.cause = facts->practised.coming_home ? GTM_DIVERSION_RAMP : GTM_DIVERSION_DRILL;
    } else if (least > facts->shifted[region]) {
        d.share = least;
        d.cause = shifted ? GTM_DIVERSION_AUTOSHIFT
                  : ramps ? GTM_DIVERSION_RAMP
                          : GTM_DIVERSION_DEGRADED;
    }
    return d;
}

size_t gtm_diversions(const struct gtm_facts *facts, size_t pool,
                      struct gtm_diversion ret[GTM_REGIONS_MAX])
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    bool seen[GTM_REGIONS_MAX] = {false};
    size_t count = 0;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        const struct policy_recovery *r = &facts->recovery[(facts->base[pool] + e) * 2];
        size_t region = p->endpoints[e].region;
        if (seen[region] ||
            !(r[0].impairment || r[1].impairment || gtm_states_sheds(facts->states, pool)))
            continue;
        seen[region] = true;
        ret[count] = gtm_diversion_of(facts, pool, region);
        count += ret[count].cause || ret[count].impairment;
    }
    return count;
}

bool gtm_diversion_prevails(const struct gtm_facts *facts, const struct gtm_diversion *d)
{
    return d->cause && 2 * d->share >= gtm_states_shed(facts->states, d->pool, d->region);
}

const char *gtm_diversion_cause_word(const struct gtm_diversion *d)
{
    static const char *const words[] = {NULL, "autoshift", "drill", "ramp", "degraded"};
    return words[d->cause];
}

const char *gtm_diversion_impairment_word(const struct gtm_diversion *d)
{
    return d->impairment == POLICY_IMPAIRED_OVERLOAD    ? "overload"
           : d->impairment == POLICY_IMPAIRED_UNREACHED ? "unreached"
           : d->impairment == POLICY_IMPAIRED_SLOW      ? "latency"
           : d->impairment                              ? "errors"
                                                        : NULL;
}

const char *gtm_diversion_text(const struct gtm_diversion *d, char out[GTM_SHARE_TEXT_BYTES])
{
    static const char *const movers[] = {NULL, "autoshift", "a drill of autoshift", "failback.ramp",
                                         "degraded_weight"};
    static const char *const states[] = {"is healthy", "is under observation",
                                         "has simulated errors", "is recovering",
                                         "has degraded endpoints"};
    char state[72];
    if (d->impairment == POLICY_IMPAIRED_ERRORS && d->failing)
        snprintf(state, sizeof(state), "fails %d %% of its requests or checks", d->failing);
    else if (d->impairment == POLICY_IMPAIRED_OVERLOAD && d->failing)
        snprintf(state, sizeof(state), "is overloaded, and fails %d %% of its requests or checks",
                 d->failing);
    else
        snprintf(state, sizeof(state), "%s",
                 d->impairment ? policy_impairment_text(d->impairment) : states[d->cause]);
    if (d->cause)
        snprintf(out, GTM_SHARE_TEXT_BYTES,
                 "the region %s; %.20s sends %u %% of its users elsewhere", state, movers[d->cause],
                 (d->share + 5) / 10);
    else
        snprintf(out, GTM_SHARE_TEXT_BYTES, "the region %s", state);
    return out;
}
