/* SPDX-License-Identifier: Apache-2.0
 *
 * Where an asker's questions lead: policy_choose with the states now, with those of a calm day
 * (everything serves fully, no orders), and with those less one region. The difference of the first
 * two is the flows, so on a calm day there are none, whatever a policy does. No clock, no log.
 *
 * Questions whose answer is empty on either day are nobody's: the same users ask for the other
 * family, too. A group has no home in the intent: where its name leads is its first choice.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "gtm/model/unreached.h"
#include "gtm/traffic/state/state.h"
#include "gtm/traffic/users/users_int.h"

#include <math.h>
#include <string.h>

#define TINY        1e-9 /* of a share: rounding */
#define PAIRS_MAX   1024 /* of one asker, told apart */
#define SECONDS_MAX 32   /* regions of one asker for each of which a second is looked for */

/* Shares of one asker, by region. */
struct spread {
    size_t count;
    uint16_t regions[GTM_REGIONS_MAX]; /* those that have one */
    double share[GTM_REGIONS_MAX];
};

static void spread_clear(struct spread *s, const struct gtm_intent *intent)
{
    s->count = 0;
    memset(s->share, 0, intent->regions_count * sizeof(*s->share));
}

static void spread_add(struct spread *s, unsigned region, double share)
{
    if (share <= 0)
        return;
    if (s->share[region] <= 0)
        s->regions[s->count++] = (uint16_t)region;
    s->share[region] += share;
}

/* A client takes the first record. Of an answer that has all members that is each in turn, whatever
 * it weighs; but SRV tells the client the weights, and sticky's buckets follow them. */
static void spread_of(const struct gtm_intent *intent, const struct policy_choice *choice,
                      enum dns_kind kind, struct spread *ret)
{
    spread_clear(ret, intent);
    for (size_t i = 0; i < choice->options_count; i++) {
        const struct policy_option *o = &choice->options[i];
        const struct policy_member *members = &choice->members[o->first];
        bool even =
            o->answers >= o->count && !o->buckets && kind != DNS_KIND_CNAME && kind != DNS_KIND_SRV;
        double total = 0;
        for (size_t m = 0; m < o->count; m++)
            total += even ? 1 : members[m].weight;
        for (size_t m = 0; m < o->count; m++)
            spread_add(ret, intent->pools[members[m].pool].endpoints[members[m].endpoint].region,
                       o->share * (even ? 1 : members[m].weight) / total);
    }
}

static bool choose(const struct gtm__where *w, const struct gtm_states *states,
                   const struct gtm__asker *asker, struct policy_choice *choice, struct spread *ret)
{
    const struct policy_env env = {.intent = w->facts->intent,
                                   .states = states,
                                   .family = gtm_kind_family(asker->kind),
                                   .alone = asker->steered.alone,
                                   .orders =
                                       gtm_compiled_orders(gtm_publisher_compiled(w->publisher))};
    const struct policy_class class_ = {&asker->parts, asker->lists, asker->steered.place};
    int rc = policy_choose(&env, asker->steered.index, &class_, choice);
    spread_of(env.intent, choice, asker->kind, ret);
    return rc != GTM_ENOMEM;
}

/* ---- why they have left ---- */

/* GTM_FLOW_WHYS: it takes all that it is given. */
static enum gtm_flow_why why_of_member(const struct gtm__where *w, const struct policy_member *m,
                                       enum gtm_family family, unsigned region, unsigned home)
{
    const struct gtm_states *states = w->facts->states;
    struct gtm_endpoint_state state = gtm_states_effective(states, m->pool, m->endpoint, family);
    unsigned left = GTM_SHARE_FULL;
    if (state.admin != GTM_ADMIN_UP && state.health == GTM_HEALTH_DOWN)
        return GTM_FLOW_DOWN;
    if (home && gtm_states_keeps_from(states, m->pool, m->endpoint, family, home - 1))
        return GTM_FLOW_DOWN; /* for them */
    if (state.admin == GTM_ADMIN_DOWN || state.admin == GTM_ADMIN_DRAIN)
        return GTM_FLOW_DRAINED;
    if (gtm_states_serves(states, m->pool, m->endpoint, family) &&
        !gtm_states_surely_serves(states, m->pool, m->endpoint, family))
        return GTM_FLOW_DOWN;
    if (state.admin != GTM_ADMIN_UP &&
        gtm_states_share(states, m->pool, m->endpoint, family) < GTM_SHARE_FULL)
        return gtm_facts_drain(w->facts, m->pool, m->endpoint, w->wall_ms, &left) ? GTM_FLOW_DRAINED
               : w->facts->shifted[region] > 0 || gtm_facts_drill(w->facts, region)
                   ? GTM_FLOW_SHIFTED
                   : GTM_FLOW_RECOVERING;
    return state.health == GTM_HEALTH_DEGRADED ? GTM_FLOW_OTHER : GTM_FLOW_WHYS;
}

static enum gtm_flow_why why_shed(const struct gtm_facts *facts, size_t pool, unsigned region,
                                  unsigned shed)
{
    struct gtm_diversion d = gtm_diversion_of(facts, pool, region);
    if (!gtm_diversion_prevails(facts, &d))
        return shed > facts->shifted[region] ? GTM_FLOW_FULL : GTM_FLOW_SHIFTED;
    return d.cause == GTM_DIVERSION_RAMP       ? GTM_FLOW_RECOVERING
           : d.cause == GTM_DIVERSION_DEGRADED ? GTM_FLOW_OTHER
                                               : GTM_FLOW_SHIFTED;
}

/* By the endpoints that would answer there on a calm day: a shed while any of them serves, else
 * what most of them have. */
static enum gtm_flow_why why_of(const struct gtm__where *w, const struct gtm__asker *asker,
                                unsigned region)
{
    const struct gtm_facts *facts = w->facts;
    const struct policy_class class_ = {&asker->parts, asker->lists, asker->steered.place};
    enum gtm_family family = gtm_kind_family(asker->kind);
    unsigned home = asker->steered.policy && gtm_states_unreached_count(facts->states) > 0
                        ? policy_home(facts->intent, asker->steered.index, &class_)
                        : 0;
    size_t counts[GTM_FLOW_WHYS + 1] = {0};
    enum gtm_flow_why most = GTM_FLOW_OTHER;
    for (size_t i = 0; i < w->first.members_count; i++) {
        const struct policy_member *m = &w->first.members[i];
        if (facts->intent->pools[m->pool].endpoints[m->endpoint].region != region)
            continue;
        unsigned shed = gtm_states_serves(facts->states, m->pool, m->endpoint, family)
                            ? gtm_states_shed(facts->states, m->pool, region)
                            : 0;
        if (shed > 0 && w->facts->practised.coming_home &&
            shed <= gtm_facts_practised_shed(facts, m->pool, region))
            return GTM_FLOW_RECOVERING;
        if (shed > 0)
            return why_shed(facts, m->pool, region, shed);
        counts[why_of_member(w, m, family, region, home)]++;
    }
    for (int why = GTM_FLOW_OTHER; why >= 0; why--)
        if (counts[why] > 0 && counts[why] >= counts[most])
            most = (enum gtm_flow_why)why;
    return most;
}

/* ---- flows ---- */

/* Where a has more than b. Returns the sum. */
static double surplus(const struct spread *a, const struct spread *b,
                      const struct gtm_intent *intent, struct spread *ret)
{
    double sum = 0;
    spread_clear(ret, intent);
    for (size_t i = 0; i < a->count; i++) {
        double more = a->share[a->regions[i]] - b->share[a->regions[i]];
        if (more > TINY) {
            spread_add(ret, a->regions[i], more);
            sum += more;
        }
    }
    return sum;
}

/* Each region that loses gives to all that gain, in proportion. Where those pairs are too many, it
 * fills one after the other: the same leaves and comes, in fewer rows. */
static bool add_flows(const struct gtm__where *w, const struct gtm__asker *asker,
                      const struct spread *before, const struct spread *now, double per_s,
                      struct gtm_sums *flows)
{
    struct spread lost, gained;
    surplus(before, now, w->facts->intent, &lost);
    double all = surplus(now, before, w->facts->intent, &gained);
    bool few = lost.count * gained.count <= PAIRS_MAX;
    for (size_t i = 0; i < lost.count && gained.count > 0; i++) {
        uint16_t from = lost.regions[i];
        enum gtm_flow_why why = why_of(w, asker, from);
        for (size_t k = 0; k < gained.count; k++) {
            uint16_t to = gained.regions[k];
            double share = few ? lost.share[from] * gained.share[to] / all
                               : fmin(lost.share[from], gained.share[to]);
            lost.share[from] -= few ? 0 : share;
            gained.share[to] -= few ? 0 : share;
            if (share > 0 && !gtm__sums_add(flows, (struct gtm_sum){why, from, to, share * per_s}))
                return false;
        }
    }
    return true;
}

/* ---- second choices ---- */

struct holding {
    struct gtm_states *calm;
    unsigned region, share;
};

/* By the share, which endpoints that have only a host have, too. */
static void hold(void *ctx, unsigned pool)
{
    const struct holding *h = ctx;
    const struct gtm_pool *p = &gtm_states_intent(h->calm)->pools[pool];
    for (size_t e = 0; e < p->endpoints_count; e++)
        if (p->endpoints[e].region == h->region)
            gtm_states_set_share(h->calm, pool, e, GTM_FAMILY_ANY, h->share, NULL);
}

/* Who gains when the region is lost on a calm day; *ret_all: how much, 0 = nobody. */
static bool heirs_of(struct gtm__where *w, const struct gtm__asker *asker,
                     const struct spread *before, unsigned region, struct spread *ret,
                     double *ret_all)
{
    const struct gtm_intent *intent = w->facts->intent;
    struct spread without;
    policy_pools(intent, asker->steered.index, hold, &(struct holding){w->calm, region, 0});
    bool fine = choose(w, w->calm, asker, &w->other, &without);
    policy_pools(intent, asker->steered.index, hold,
                 &(struct holding){w->calm, region, GTM_SHARE_FULL});
    *ret_all = without.share[region] > 0 ? 0 : surplus(&without, before, intent, ret);
    return fine;
}

static bool add_choices(struct gtm__where *w, const struct gtm__asker *asker,
                        const struct spread *before, double per_s, struct gtm_sums *choices)
{
    bool fine = true;
    for (size_t i = 0; fine && i < before->count; i++) {
        struct gtm_sum sum = {0, before->regions[i], GTM_NO_REGION,
                              before->share[before->regions[i]] * per_s};
        struct spread heirs;
        double all = 0;
        heirs.count = 0; /* the rest is not worth clearing */
        if (asker->steered.policy && before->count <= SECONDS_MAX)
            fine = heirs_of(w, asker, before, sum.from, &heirs, &all);
        if (all <= 0)
            fine = fine && gtm__sums_add(choices, sum);
        for (size_t k = 0; fine && all > 0 && k < heirs.count; k++)
            fine = gtm__sums_add(choices,
                                 (struct gtm_sum){0, sum.from, heirs.regions[k],
                                                  sum.value * heirs.share[heirs.regions[k]] / all});
    }
    return fine;
}

/* ---- the whole ---- */

/* An empty `now` with a `before`: SERVFAIL. */
static bool of_policy(struct gtm__where *w, const struct gtm__asker *asker, struct spread *before,
                      struct spread *now)
{
    bool fine = choose(w, w->calm, asker, &w->first, before);
    fine &= choose(w, w->facts->states, asker, &w->other, now);
    if (now->count == 0 && w->other.mode != POLICY_FAIL_CLOSED)
        before->count = 0;
    return fine;
}

static void of_group(const struct gtm__where *w, const struct gtm__asker *asker,
                     struct spread *before, struct spread *now)
{
    const struct gtm_intent *intent = w->facts->intent;
    const struct gtm_group *group = &intent->groups[asker->steered.index];
    bool lost = false;
    uint32_t members = gtm_publisher_members(w->publisher, &asker->steered, asker->kind, &lost);
    spread_clear(before, intent);
    spread_clear(now, intent);
    for (uint32_t left = members; left != 0; left &= left - 1) {
        unsigned region = group->members[__builtin_ctz(left)].region;
        spread_add(before, region, 1.0 / __builtin_popcount(members));
        spread_add(now, region, lost ? 0 : 1.0 / __builtin_popcount(members));
    }
}

static bool add_asking(struct gtm_picture *p, const struct gtm__asker *asker, double per_s)
{
    if (GTM_GROW(p->asking, p->asking_cap, p->asking_count + 1) != GTM_OK)
        return false;
    struct gtm_asking *to = &p->asking[p->asking_count++];
    *to = (struct gtm_asking){
        .policy = asker->steered.index, .per_s = per_s, .lists_count = asker->parts.count};
    memcpy(to->lists, asker->lists, asker->parts.count * sizeof(*to->lists));
    return true;
}

bool gtm__where_add(struct gtm__where *w, const struct gtm__asker *asker, double per_s,
                    struct gtm_picture *picture)
{
    uint32_t subject = gtm_subject_of(w->facts->intent, &asker->steered);
    struct spread before, now;
    bool fine = gtm__sums_add(&picture->rates, (struct gtm_sum){subject, 0, 0, per_s});
    if (asker->steered.group)
        of_group(w, asker, &before, &now);
    else
        fine &= of_policy(w, asker, &before, &now);
    if (!fine || before.count == 0)
        return fine;
    if (!asker->steered.group && gtm_intent_surveyed(w->facts->intent))
        fine &= add_asking(picture, asker, per_s);
    for (size_t i = 0; i < before.count; i++)
        picture->before[before.regions[i]] += before.share[before.regions[i]] * per_s;
    for (size_t i = 0; i < now.count; i++) {
        struct gtm_sum sum = {subject, 0, now.regions[i], now.share[now.regions[i]] * per_s};
        picture->now[sum.to] += sum.value;
        fine &= gtm__sums_add(&picture->spread, sum);
    }
    if (now.count == 0) {
        picture->nowhere += per_s;
        fine &= gtm__sums_add(&picture->spread, (struct gtm_sum){subject, 0, GTM_NO_REGION, per_s});
    }
    return fine && add_flows(w, asker, &before, &now, per_s, &picture->flows) &&
           add_choices(w, asker, &before, per_s, &picture->choices);
}

bool gtm__where_balance(struct gtm__where *w)
{
    const struct gtm_intent *intent = w->facts->intent;
    for (size_t p = 0; p < intent->policies_count; p++) {
        const uint32_t *now = gtm_states_balance(w->facts->states, p);
        const uint32_t *calm = gtm_states_balance(w->calm, p);
        if (!now && !calm)
            continue;
        size_t count = intent->pools[intent->policies[p].pool].endpoints_count;
        if ((!now || !calm || memcmp(now, calm, count * sizeof(*now)) != 0) &&
            gtm_states_set_balance(w->calm, p, now, count, NULL) != GTM_OK)
            return false;
    }
    return true;
}

void gtm__where_fini(struct gtm__where *w)
{
    policy_choice_fini(&w->first);
    policy_choice_fini(&w->other);
}
