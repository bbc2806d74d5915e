/* SPDX-License-Identifier: Apache-2.0
 *
 * See split.h. Who decides keeps the sheds where spillover has its own, so they outlive a reload, a
 * restart and a leader as those do. Who follows splits only what its own checks have taken out,
 * and for a drill or an emergency order.
 */
#include "gtm/model/capacity.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/capacity/services.h"

#include <stdio.h>
#include <stdlib.h>

#define WORTH 10 /* of 1000 users: a smaller change is noise in the reports */

void gtm_state_advise(struct gtm_state *state, const struct gtm_state_advisor *advisor)
{
    state->own_advisor = advisor ? *advisor : (struct gtm_state_advisor){0};
    state->advisor = &state->own_advisor;
}

void gtm_state_advise_as(struct gtm_state *state, const struct gtm_state *other)
{
    state->advisor = &other->own_advisor;
    state->followed = other;
}

const struct policy_service *gtm_state_service(const struct gtm_state *state,
                                               const struct gtm_facts *facts, size_t pool)
{
    const struct gtm_state_advisor *advisor = state->advisor;
    return advisor && advisor->service ? advisor->service(advisor->ctx, facts, pool) : NULL;
}

/* -1: the tier's policy is of another service. */
static int away_of(const struct gtm_facts *facts, const struct policy_service *s, size_t tier)
{
    const struct gtm_intent *intent = facts->intent;
    size_t pool = intent->policies[intent->capacity.shed[tier]].pool;
    size_t i = policy_first_site_from(s, pool, 0);
    return i < s->sites_count && s->sites[i].pool == pool
               ? (int)gtm_states_away(facts->states, tier)
               : -1;
}

static bool differs(int now, int wanted)
{
    return abs(now - wanted) >= WORTH || (wanted == 0 && now > 0);
}

static bool is_worth(const struct gtm_facts *facts, const struct policy_service *s,
                     const struct policy_rebalance *split)
{
    for (size_t i = 0; i < s->sites_count; i++)
        if (differs((int)gtm_states_shed(facts->states, s->sites[i].pool, s->sites[i].region),
                    split->overflow[i]))
            return true;
    for (size_t t = 0; t < facts->intent->capacity.shed_count; t++)
        if (away_of(facts, s, t) >= 0 && differs(away_of(facts, s, t), split->away[t]))
            return true;
    return false;
}

static void put(struct gtm_state *state, const struct policy_service *s,
                const struct policy_rebalance *split, bool whole)
{
    struct gtm_state_next *now = state->now;
    for (size_t i = 0; i < s->sites_count; i++) {
        const struct policy_site *site = &s->sites[i];
        /* Spillover goes on from what keeps a region from being overfilled by its own users. */
        bool spills = now->facts->intent->pools[site->pool].spill_high >= 0;
        unsigned shed =
            split->overflow[i] > site->min_overflow && (!whole || spills) ? split->overflow[i] : 0;
        gtm_state__keep_shed(state, site->pool, site->region, shed);
    }
    for (size_t t = 0; t < now->facts->intent->capacity.shed_count; t++)
        if (away_of(now->facts, s, t) >= 0)
            gtm_states_set_away(now->facts->states, t, whole ? 0 : split->away[t], &now->touched);
}

/* Beyond what orders do. */
static bool sheds_more(const struct gtm_facts *facts, const struct policy_site *site)
{
    return gtm_states_shed(facts->states, site->pool, site->region) > site->min_overflow;
}

static bool moves_any(const struct gtm_facts *facts, const struct policy_service *s)
{
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        if (sheds_more(facts, site))
            return true;
    return false;
}

static void tell(struct gtm_state *state, const struct policy_service *s,
                 const struct policy_loss *loss, bool whole)
{
    const struct gtm_intent *intent = state->now->facts->intent;
    char subject[GTM_NAME_MAX + 8], cause[GTM_NAME_MAX + 96] = "all regions serve again";
    snprintf(subject, sizeof(subject), "pool/%s", intent->pools[s->sites[0].pool].name);
    if (!whole)
        snprintf(cause, sizeof(cause),
                 "users are rebalanced by headroom: the fullest is %s at %.0f %%",
                 intent->regions[s->sites[loss->fullest].region].name, loss->utilisation * 100);
    gtm_events_add(
        state->opts.events,
        &(struct gtm_event){.type = GTM_EVENT_SPILLOVER,
                            .level = whole || state->practice.on ? GTM_LOG_INFO : GTM_LOG_WARN,
                            .subject = subject,
                            .from = whole ? "split" : "all",
                            .to = whole ? "all" : "split",
                            .cause = cause});
}

static bool any_taken_out(const struct gtm_state_next *now, size_t pool)
{
    size_t first = now->facts->base[pool] * 2;
    for (size_t i = 0; i < now->facts->intent->pools[pool].endpoints_count * 2; i++)
        if (now->addresses[first + i].local)
            return true;
    return false;
}

static bool any_of_service_taken_out(const struct gtm_state_next *now,
                                     const struct policy_service *s)
{
    for (size_t i = 0; i < s->sites_count; i = policy_first_site_from(s, s->sites[i].pool + 1, 0))
        if (any_taken_out(now, s->sites[i].pool))
            return true;
    return false;
}

/* Left by an earlier leader, run or intent, and no spillover to end it. */
static bool is_left(const struct gtm_facts *facts, const struct policy_service *s)
{
    for (size_t t = 0; t < facts->intent->capacity.shed_count; t++)
        if (away_of(facts, s, t) > 0)
            return true;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        if (facts->intent->pools[site->pool].spill_high < 0 && sheds_more(facts, site))
            return true;
    return false;
}

/* After a restart nobody knows the users that it sheds: that is not to say that there are none. */
static bool sheds_unknown(const struct gtm_facts *facts, const struct policy_service *s)
{
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++)
        if (site->serves && sheds_more(facts, site) &&
            (site->demand < 0 || site->capacity[POLICY_HOT] < 0))
            return true;
    return false;
}

static void split_pool(struct gtm_state *state, size_t pool)
{
    struct gtm_state_next *now = state->now;
    struct policy_loss loss;
    bool was = now->splits[pool].on, own = state->decide || state->practice.on ||
                                           gtm_state__ahead_of_store(state) ||
                                           any_taken_out(now, pool);
    if (now->splits[pool].round == state->split_round || (!own && !was))
        return;
    const struct policy_service *s = gtm_state_service(state, now->facts, pool);
    if (!s) {
        now->splits[pool].on = false;
        return;
    }
    own = own || any_of_service_taken_out(now, s);
    bool whole = policy_service_is_whole(s),
         due = !whole || was || (state->decide && is_left(now->facts, s));
    if (due)
        policy_evaluate_loss(s, POLICY_NO_LOSS, POLICY_HOT, &loss);
    /* Without figures what is in force stays: a split, or spillover. */
    bool known = due && (whole || (loss.fit != POLICY_FIT_UNKNOWN && loss.fullest >= 0 &&
                                   !sheds_unknown(now->facts, s)));
    for (size_t i = 0; i < s->sites_count; i++)
        now->splits[s->sites[i].pool] =
            (struct gtm_split){state->split_round, known ? !whole && own : was};
    if (!known || !(whole || is_worth(now->facts, s, &loss.rebalance)))
        return;
    bool moved = moves_any(now->facts, s);
    put(state, s, &loss.rebalance, whole);
    if (state->follow && (state->practice.on || gtm_state__ahead_of_store(state)))
        return; /* every verdict undoes it for a moment: that is no news */
    if (whole ? was && moved : !moved && moves_any(now->facts, s))
        tell(state, s, &loss, whole);
}

void gtm_state__split(struct gtm_state *state, bool all)
{
    struct gtm_state_next *now = state->now;
    if (!gtm_intent_survives(now->facts->intent))
        return;
    state->split_round++;
    for (size_t i = 0; !all && i < now->touched.count; i++)
        split_pool(state, now->touched.pools[i]);
    for (size_t p = 0; all && p < now->facts->intent->pools_count; p++)
        split_pool(state, p);
}
