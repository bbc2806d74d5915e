/* SPDX-License-Identifier: Apache-2.0
 *
 * See demand.h. Demands are fitted as an image is sharpened (Richardson and Lucy): each is scaled
 * by reported ÷ expected load, averaged over the sites that serve its users. While nobody is moved,
 * one round is exact.
 */
#include "policies/capacity/demand_int.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define FIT_ROUNDS     8
#define PEAK_MS        10000u
#define MOVE_NORMAL    50 /* of 1000: spillover's small steps are not waited for */
#define MOVE_REBALANCE 5
#define ABSURD         10 /* times what a site could ever carry: the report is wrong */
#define FREEZE_LAGS    3  /* a freeze ends after so many lags, even if users are still moved */

/* --- capacity --- */

/* Returns whether the service has figures of utilisation, but none in requests. */
static bool has_only_utilisation(const struct policy_service *s,
                                 const struct policy_figures *figures,
                                 const struct policy_site_state *state)
{
    bool any = false;
    for (size_t i = 0; i < s->sites_count; i++) {
        const struct policy_site_state *m = &state[i];
        bool reported = m->input.total.reporting > 0;
        if (figures[i].learned > 0 || m->source.named[GTM_FIGURE_REQUESTS_PER_S] ||
            m->source.named[GTM_FIGURE_CAPACITY] ||
            (m->report.reporting > 0 && m->report.requests_per_s >= 0) ||
            (m->has_supply && m->supply.per_replica > 0) ||
            (s->sites[i].serves && s->sites[i].capacity[POLICY_HOT] >= 0))
            return false;
        any |= (reported && m->input.total.utilisation >= 0) ||
               figures[i].capacity_from == POLICY_CAPACITY_ALIKE;
    }
    return any;
}

static void set_capacity(struct policy_site *site, struct policy_figures *f,
                         const struct policy_site_state *m, bool alike)
{
    double configured = site->serves ? site->capacity[POLICY_HOT] : -1;
    bool signalled = m->source.named[GTM_FIGURE_CAPACITY] && m->input.size >= 0;
    f->fleet = policy__has_replicas(m);
    site->scaled = f->fleet && m->supply.acts;
    f->units = f->fleet ? m->supply.replicas[POLICY_HOT] : site->serving;
    /* A capacity that is configured for an endpoint does not grow with the replicas behind it. */
    if (signalled)
        f->configured = m->input.size;
    else if (f->fleet && m->supply.per_replica > 0)
        f->configured = m->supply.per_replica;
    else if (configured >= 0 && f->units > 0 && !(f->fleet && f->learned > 0))
        f->configured = configured / f->units;
    else
        f->configured = -1;
    if (f->configured >= 0 && !policy_learned_wins(f->configured, f->learned, f->seen_up_to)) {
        f->per_unit = f->configured;
        f->capacity_from = signalled ? POLICY_CAPACITY_SIGNAL : POLICY_CAPACITY_CONFIGURED;
    } else if (f->learned > 0 && (site->serves || f->fleet)) {
        f->per_unit = f->learned;
        f->capacity_from = POLICY_CAPACITY_LEARNED;
    } else if (site->serves) { /* else as it was */
        f->per_unit = alike ? 1 : -1;
        f->capacity_from = alike ? POLICY_CAPACITY_ALIKE : POLICY_CAPACITY_UNKNOWN;
    }
    double units = f->units;
    for (int tier = 0; tier < POLICY_TIERS; tier++) {
        units = f->fleet ? fmax(units, m->supply.replicas[tier]) : units;
        site->capacity[tier] = !site->serves ? 0 : f->per_unit < 0 ? -1 : units * f->per_unit;
    }
}

void policy_update_capacity(struct policy_service *s, struct policy_figures *figures,
                            const struct policy_site_state *state)
{
    bool alike = has_only_utilisation(s, figures, state);
    for (size_t i = 0; i < s->sites_count; i++) {
        bool was = figures[i].capacity_from == POLICY_CAPACITY_ALIKE, fleet = figures[i].fleet;
        set_capacity(&s->sites[i], &figures[i], &state[i], alike);
        if (was && (!alike || fleet != figures[i].fleet)) /* it was in another unit */
            s->sites[i].demand = -1;
    }
}

static void learn_site(const struct policy_site *site, struct policy_figures *f,
                       struct policy_site_state *m, uint64_t now_ms)
{
    policy__merge_input(site, m, now_ms);
    /* What was learned of a vCPU still holds when the mix of instance types changes. */
    bool per_vcpu = policy__has_replicas(m) && m->supply.vcpu > 0;
    double vcpu = per_vcpu ? m->supply.vcpu : 1;
    if (policy__has_replicas(m) != f->fleet || per_vcpu != m->learns_per_vcpu)
        m->learning = (struct policy_learning){.span = 0};
    m->learns_per_vcpu = per_vcpu;
    double learned = policy_learn_capacity(&m->learning, m->input.requests_per_unit / vcpu,
                                           m->input.total.utilisation, now_ms, &f->seen_up_to);
    f->learned = learned > 0 ? learned * vcpu : learned;
}

/* --- demand --- */

static double site_load(const struct policy_site *site, const struct policy_figures *f,
                        const struct policy_input *input)
{
    const struct policy_report *report = &input->total;
    if (!site->serves || report->reporting <= 0)
        return -1;
    double load = report->requests_per_s, most = site->capacity[POLICY_BURST] * ABSURD;
    if (load < 0 && report->utilisation >= 0 && site->capacity[POLICY_HOT] >= 0)
        load = input->busy >= 0 ? input->busy * f->per_unit
                                : report->utilisation * site->capacity[POLICY_HOT];
    return load < 0 || (most > 0 && load > most) ? -1 : load;
}

void policy_keep_lost_demand(struct policy_service *s, const struct policy_site_state *state)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (state[i].served && !s->sites[i].serves && s->sites[i].demand >= 0)
            s->sites[i].demand =
                fmax(s->sites[i].demand, fmax(state[i].peaks[0], state[i].peaks[1]));
}

static bool have_users_moved(const struct policy_service *s, const struct policy_site_state *state,
                             const struct policy_rebalance *rebalance)
{
    int most = 0;
    for (size_t i = 0; i < s->sites_count; i++) {
        int by = abs(rebalance->overflow[i] - state[i].overflow);
        if (state[i].seen && state[i].served != s->sites[i].serves)
            return true;
        most = state[i].seen && by > most ? by : most;
    }
    for (size_t t = 0; state->seen && t < GTM_SHED_TIERS_MAX; t++)
        if (rebalance->away[t] != state->away[t])
            return true;
    return most >= (policy_service_is_whole(s) ? MOVE_NORMAL : MOVE_REBALANCE);
}

/* A source that fails does so for one site after the other, as their reports come. */
static bool is_falling_silent(const struct policy_service *s, const struct policy_figures *figures,
                              const struct policy_site_state *state)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (figures[i].load == 0 && !state[i].idle &&
            s->sites[i].demand > fmax(s->sites[i].capacity[POLICY_HOT], 0) * POLICY_LEARN_FROM)
            return true;
    return false;
}

/* Notes moves of users. Returns whether the demands are frozen, because users are on their way. */
static bool update_freeze(const struct policy_service *s, const struct policy_figures *figures,
                          struct policy_site_state *state, const struct policy_rebalance *rebalance,
                          uint64_t now_ms)
{
    bool moved = have_users_moved(s, state, rebalance) || is_falling_silent(s, figures, state);
    uint64_t lag_ms = 0, moved_ms = moved ? now_ms : state->moved_ms;
    for (size_t i = 0; i < s->sites_count; i++)
        lag_ms = figures[i].lag_ms > lag_ms ? figures[i].lag_ms : lag_ms;
    lag_ms = lag_ms < POLICY_LAG_MAX_MS ? lag_ms : POLICY_LAG_MAX_MS;
    uint64_t frozen_ms = state->frozen_ms ? state->frozen_ms : now_ms;
    bool frozen =
        moved_ms && now_ms - moved_ms < lag_ms && now_ms - frozen_ms < FREEZE_LAGS * lag_ms;
    for (size_t i = 0; i < s->sites_count; i++) {
        struct policy_site_state *m = &state[i];
        if (moved || !m->seen) {
            m->overflow = rebalance->overflow[i];
            memcpy(m->away, rebalance->away, sizeof(m->away));
        }
        if (m->seen && m->served != s->sites[i].serves)
            m->flipped_ms = now_ms;
        else if (now_ms - m->flipped_ms >= lag_ms)
            m->flipped_ms = 0;
        m->seen = true;
        m->idle = figures[i].load == 0;
        m->served = s->sites[i].serves;
        m->moved_ms = moved_ms;
        m->frozen_ms = frozen ? frozen_ms : 0;
    }
    return frozen;
}

/* A source that has lost its data often says 0. */
static bool is_silent(const struct policy_service *s, const struct policy_figures *figures)
{
    bool zero = false, had = false;
    for (size_t i = 0; i < s->sites_count; i++) {
        if (figures[i].load > 0)
            return false;
        zero |= figures[i].load == 0;
        had |= s->sites[i].demand > 0 || figures[i].demand_kind == POLICY_DEMAND_SILENT;
    }
    return zero && had;
}

static void fit_demands(struct policy_service *s, const struct policy_figures *figures,
                        const struct policy_rebalance *rebalance)
{
    double expected[POLICY_SITES_MAX], ratio[POLICY_SITES_MAX], mean[POLICY_SITES_MAX];
    bool off = true;
    for (int round = 0; off && round < FIT_ROUNDS; round++) {
        policy_route_demand(s, POLICY_NO_LOSS, rebalance, -1, expected);
        off = false;
        for (size_t i = 0; i < s->sites_count; i++) {
            ratio[i] = figures[i].load >= 0 && expected[i] > 0 ? figures[i].load / expected[i] : 1;
            off |= fabs(ratio[i] - 1) > 1e-6;
        }
        policy_mean_by_origin(s, rebalance, ratio, mean);
        for (size_t i = 0; i < s->sites_count; i++) {
            struct policy_site *site = &s->sites[i];
            /* Scaling cannot raise a demand of 0, so load that nothing explains seeds it. */
            if (site->demand == 0 && figures[i].load > expected[i] &&
                rebalance->overflow[i] < GTM_SHARE_FULL)
                site->demand = expected[i] > 0 ? 0.01 * figures[i].load : figures[i].load;
            else if (site->demand > 0 && (figures[i].load >= 0 || !site->serves))
                site->demand *= mean[i];
        }
    }
}

static bool is_flapping(const struct policy_service *s, const struct policy_site_state *state)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (state[i].flipped_ms)
            return true;
    return false;
}

/* While a site flaps, users never settle, so only the sum of the loads is informative. While a site
 * is out some users are missing, so the sum may then only rise. */
static void fit_sum(struct policy_service *s, const struct policy_figures *figures,
                    const struct policy_rebalance *rebalance)
{
    double expected[POLICY_SITES_MAX], is = 0, should = 0;
    policy_route_demand(s, POLICY_NO_LOSS, rebalance, -1, expected);
    for (size_t i = 0; i < s->sites_count; i++) {
        is += fmax(figures[i].load, 0);
        should += figures[i].load >= 0 ? expected[i] : 0;
    }
    if (should <= 0 || (is < should && !policy_service_is_whole(s)))
        return;
    for (size_t i = 0; i < s->sites_count; i++)
        s->sites[i].demand *= s->sites[i].demand > 0 ? is / should : 1;
}

static void set_demand_kind(struct policy_site *site, struct policy_figures *f,
                            struct policy_site_state *m, enum policy_demand_kind reported_kind,
                            uint64_t now_ms)
{
    bool reported = f->load >= 0 && reported_kind != POLICY_DEMAND_SILENT;
    if (reported || !site->serves)
        m->measured_ms = now_ms;
    if (now_ms - m->measured_ms > POLICY_STALE_MS)
        site->demand = -1;
    if (site->full_weight <= 0 && site->demand < 0)
        site->demand = 0; /* a backup has no users of its own, whether it reports or not */
    f->demand_kind = f->load >= 0 && !reported            ? POLICY_DEMAND_SILENT
                     : site->demand < 0                   ? POLICY_DEMAND_NONE
                     : !site->serves                      ? POLICY_DEMAND_REMEMBERED
                     : reported || site->full_weight <= 0 ? reported_kind
                                                          : POLICY_DEMAND_STALE;
    if (now_ms / PEAK_MS != m->peaks_at) {
        m->peaks[1] = now_ms / PEAK_MS == m->peaks_at + 1 ? m->peaks[0] : 0;
        m->peaks[0] = 0;
        m->peaks_at = now_ms / PEAK_MS;
    }
    m->peaks[0] = fmax(m->peaks[0], site->demand);
}

void policy_demand_step(struct policy_service *s, struct policy_figures *figures,
                        struct policy_site_state *state, const struct policy_rebalance *rebalance,
                        uint64_t now_ms)
{
    if (s->sites_count == 0)
        return;
    for (size_t i = 0; i < s->sites_count; i++)
        learn_site(&s->sites[i], &figures[i], &state[i], now_ms);
    policy_update_capacity(s, figures, state);
    policy_keep_lost_demand(s, state);
    for (size_t i = 0; i < s->sites_count; i++) {
        figures[i].load = site_load(&s->sites[i], &figures[i], &state[i].input);
        figures[i].latency_ms = state[i].report.reporting > 0 ? state[i].report.latency_ms : -1;
        figures[i].utilisation = state[i].input.total.utilisation;
        figures[i].overflow = rebalance->overflow[i];
    }
    policy__check_plausible(s, figures, state);
    bool frozen = update_freeze(s, figures, state, rebalance, now_ms),
         silent = is_silent(s, figures);
    for (size_t i = 0; !silent && i < s->sites_count; i++)
        if (s->sites[i].demand < 0)
            s->sites[i].demand = figures[i].load;
    bool flapping = is_flapping(s, state);
    if (!frozen && !silent && flapping)
        fit_sum(s, figures, rebalance);
    else if (!frozen && !silent)
        fit_demands(s, figures, rebalance);
    for (size_t i = 0; i < s->sites_count; i++)
        set_demand_kind(&s->sites[i], &figures[i], &state[i],
                        silent               ? POLICY_DEMAND_SILENT
                        : frozen || flapping ? POLICY_DEMAND_REMEMBERED
                                             : POLICY_DEMAND_MEASURED,
                        now_ms);
}
