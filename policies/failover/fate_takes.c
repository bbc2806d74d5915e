/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks majorities, groups, DNS answers and headroom against each failure domain. See domain.h.
 * Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/failover/fate_int.h"
#include "policies/policy_int.h"
#include "policies/quorum.h"

#include <string.h>

#define MEMBERS_MAX 32 /* of a group with agents; a larger one is not run */

struct work {
    struct policy_fates *t;
    const struct gtm_intent *intent;
    uint32_t *met, round; /* by domain: the round in which it was last listed */
    uint16_t *list;       /* the domains of the present subject */
    size_t listed;
    size_t room_work, room_unknown;
};

static bool takes(const struct policy_fate *fate, unsigned region)
{
    return policy_regionset_has(&fate->names->regions, region);
}

static void begin_subject(struct work *w)
{
    w->round++;
    w->listed = 0;
}

static void meet(struct work *w, unsigned region)
{
    for (size_t k = 0; k < w->t->of_region[region].count; k++) {
        uint16_t fate = w->t->of_region[region].fate[k];
        if (w->met[fate] != w->round)
            w->list[w->listed++] = fate;
        w->met[fate] = w->round;
    }
}

/* A subject for which it holds right now (detail.now) becomes the first. */
static void find(struct policy_fate *fate, enum gtm_fate_kind kind, size_t subject,
                 struct policy_fate_detail detail)
{
    struct policy_fate_finding *f = &fate->takes[kind];
    uint32_t other = (uint32_t)subject;
    if (f->count == 0 || (detail.now && !f->first.now)) {
        other = f->count == 0 ? other : f->subjects[0];
        f->subjects[0] = (uint32_t)subject;
        f->first = detail;
    }
    if (f->count < POLICY_FATE_SUBJECTS)
        f->subjects[f->count] = other;
    f->count++;
    f->level = POLICY_FATE_WARNING;
}

/* Counts a subject that one region takes by itself. That region's own domain reports it. */
static void find_alone(struct policy_fate *fate, enum gtm_fate_kind kind, size_t subject)
{
    struct policy_fate_finding *f = &fate->takes[kind];
    if (f->count == 0 && f->alone < POLICY_FATE_SUBJECTS)
        f->subjects[f->alone] = (uint32_t)subject;
    f->alone++;
    f->level = f->level ? f->level : POLICY_FATE_NOTE;
}

/* --- majorities --- */

static unsigned sum(const struct gtm_intent *intent, const uint16_t *by_region)
{
    unsigned all = 0;
    for (size_t r = 0; r < intent->regions_count; r++)
        all += by_region[r];
    return all;
}

static void take_count(struct work *w, enum gtm_fate_kind kind, const uint16_t *by_region,
                       unsigned needed, bool now)
{
    unsigned all = sum(w->intent, by_region);
    begin_subject(w);
    for (unsigned r = 0; r < w->intent->regions_count; r++)
        if (by_region[r] > 0)
            meet(w, r);
    for (size_t i = 0; i < w->listed; i++) {
        struct policy_fate *fate = &w->t->fates[w->list[i]];
        unsigned lost = 0;
        for (size_t k = 0; k < POLICY__FATE_WORDS; k++)
            for (uint64_t left = fate->names->regions.bits[k]; left; left &= left - 1)
                lost += by_region[k * 64 + (size_t)__builtin_ctzll(left)];
        if (all - lost < needed)
            find(fate, kind, 0, (struct policy_fate_detail){.lost = lost, .of = all, .now = now});
    }
}

static void take_etcd(struct work *w)
{
    const struct policy_fate_running *running = w->t->of.running;
    struct policy_fate_doubt doubt = {GTM_FATE_UNKNOWN,
                                      running ? POLICY_FATE_WARNING : POLICY_FATE_NOTE,
                                      .pos = w->intent->regions[0].pos, .now = running != NULL};
    uint16_t members[GTM_REGIONS_MAX] = {0};
    bool stated = false;
    if (running && !running->in_cluster)
        return;
    for (size_t r = 0; r < w->intent->regions_count; r++) {
        const struct gtm_fate *fate = w->intent->regions[r].fate;
        stated |= fate && fate->has_etcd_members;
        members[r] = fate ? (uint16_t)fate->etcd_members : 0;
    }
    unsigned all = sum(w->intent, members);
    take_count(w, GTM_FATE_ETCD, members, all / 2 + 1, false);
    if (!stated) {
        doubt.mend = "set etcd_members: N for each region that has members, or etcd_members: 0 for "
                     "any one region if no member runs in a region";
        policy__fate_doubt(w->t, doubt, "it is unknown in which regions the members of etcd run");
    } else if (running && all > 0 && all < running->etcd_endpoints) {
        doubt.mend = "correct etcd_members; a place that has only a member is a region too";
        policy__fate_doubt(w->t, doubt,
                           "regions have %u etcd_members, but etcd.endpoints names %u: where the "
                           "others run is unknown",
                           all, running->etcd_endpoints);
    }
}

static void take_majorities(struct work *w)
{
    const struct policy_fate_running *running = w->t->of.running;
    uint16_t vantages[GTM_REGIONS_MAX] = {0};
    unsigned count = (unsigned)w->intent->vantages_count;
    unsigned down = policy_quorum_needed(w->intent->quorum, count, GTM_HEALTH_DOWN);
    unsigned up = policy_quorum_needed(w->intent->quorum, count, GTM_HEALTH_UP);
    for (size_t i = 0; i < count; i++)
        vantages[w->intent->vantages[i]] = 1;
    take_etcd(w);
    if (running && !running->in_cluster) /* it goes by its own checks */
        return;
    take_count(w, GTM_FATE_VANTAGES, vantages, down > up ? down : up, false);
    if (running) {
        take_count(w, GTM_FATE_CONTROLLERS, running->controllers, 1, true);
        take_count(w, GTM_FATE_NAME_SERVERS, running->name_servers, 1, true);
        return;
    }
    policy__fate_doubt(
        w->t,
        (struct policy_fate_doubt){GTM_FATE_UNKNOWN, POLICY_FATE_NOTE,
                                   .mend = "gtmctl fate, without --file"},
        "only a running cluster knows where controllers, name servers and primaries are");
}

/* --- groups --- */

/* Sets of members. */
struct roles {
    uint32_t all, eligible; /* those that may be a voter, or the primary */
    uint32_t logs;          /* of these, the ones that have no database */
    uint32_t voters[MEMBERS_MAX], successors[MEMBERS_MAX]; /* by primary */
    int primary;                                           /* now; -1 = not known */
};

static unsigned count_of(uint32_t set)
{
    return (unsigned)__builtin_popcount(set);
}

/* The roles as replication/core has them while all members are healthy; a test keeps the two in
 * line. */
static void find_roles(const struct gtm_group *group, struct roles *ret)
{
    uint32_t in[GTM_REGIONS_MAX] = {0}, paired[GTM_REGIONS_MAX] = {0};
    for (size_t m = 0; m < group->members_count; m++) {
        ret->all |= 1u << m;
        ret->eligible |= group->members[m].async ? 0 : 1u << m;
        ret->logs |= group->members[m].holds == GTM_HOLDS_LOG ? 1u << m : 0;
        in[group->members[m].region] |= 1u << m;
    }
    for (size_t p = 0; p < group->pairs_count; p++) {
        paired[group->pairs[p][0]] |= in[group->pairs[p][1]];
        paired[group->pairs[p][1]] |= in[group->pairs[p][0]];
    }
    for (size_t m = 0; m < group->members_count; m++) {
        unsigned region = group->members[m].region;
        uint32_t others = ret->eligible & ~(1u << m), far = others & ~in[region];
        uint32_t first = group->standbys == GTM_STANDBYS_SAME_REGION ? others & ~far : far;
        ret->voters[m] = count_of(first) >= group->acks ? first : others;
        others &= ~ret->logs;
        ret->successors[m] = group->has_pairs ? others & (in[region] | paired[region]) : others;
    }
}

/* Would it happen while that member is the primary? */
static bool happens(const struct gtm_group *group, const struct roles *roles, uint32_t lost,
                    enum gtm_fate_kind kind, struct policy_fate_detail *detail)
{
    uint32_t primary = 1u << detail->primary, voters = roles->voters[detail->primary];
    if (kind == GTM_FATE_TARGETS)
        return (lost & primary) && !(roles->successors[detail->primary] & ~lost);
    if (kind == GTM_FATE_VOTERS) /* whoever is left becomes one */
        voters = roles->eligible & ~primary;
    detail->lost = count_of(voters & lost);
    detail->of = count_of(voters);
    unsigned acks = group->acks < detail->of ? group->acks : detail->of;
    if (kind == GTM_FATE_WRITES)
        return acks > 0 && (lost & primary) && detail->lost >= acks;
    return !(lost & primary) && group->when_no_voter == GTM_NO_VOTER_BLOCK &&
           detail->of - detail->lost < acks;
}

static void take_members(struct policy_fate *fate, const struct gtm_group *group, size_t index,
                         const struct roles *roles)
{
    static const enum gtm_fate_kind kinds[] = {GTM_FATE_WRITES, GTM_FATE_VOTERS, GTM_FATE_TARGETS};
    uint32_t lost = 0;
    for (size_t m = 0; m < group->members_count; m++)
        lost |= takes(fate, group->members[m].region) ? 1u << m : 0;
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        struct policy_fate_detail detail = {.primary = roles->primary, .now = true};
        bool found = roles->primary >= 0 && happens(group, roles, lost, kinds[k], &detail);
        for (uint32_t left = roles->eligible & ~roles->logs; left && !found; left &= left - 1) {
            detail = (struct policy_fate_detail){.primary = __builtin_ctz(left)};
            found = happens(group, roles, lost, kinds[k], &detail);
        }
        if (found)
            find(fate, kinds[k], index, detail);
    }
}

static void take_group(struct work *w, size_t index)
{
    const struct gtm_group *group = &w->intent->groups[index];
    const struct policy_fate_running *running = w->t->of.running;
    bool agents = gtm_group_has_agents(group) && group->members_count <= MEMBERS_MAX;
    struct roles roles = {.primary = running ? running->primaries[index] - 1 : -1};
    if (agents)
        find_roles(group, &roles);
    begin_subject(w);
    for (size_t m = 0; m < group->members_count; m++)
        meet(w, group->members[m].region);
    for (size_t i = 0; i < w->listed; i++) {
        struct policy_fate *fate = &w->t->fates[w->list[i]];
        struct policy_fate_detail voters = {0};
        unsigned lost = 0, copies = 0;
        for (size_t m = 0; m < group->members_count; m++) {
            bool gone = takes(fate, group->members[m].region);
            bool copy = group->members[m].holds != GTM_HOLDS_LOG;
            lost += gone && copy;
            copies += copy;
            voters.of += !group->members[m].async;
            voters.lost += gone && !group->members[m].async;
        }
        if (lost == copies)
            find(fate, GTM_FATE_COPIES, index,
                 (struct policy_fate_detail){.lost = lost, .of = lost});
        else if (agents)
            take_members(fate, group, index, &roles);
        else if (group->driver == GTM_DRIVER_KV && voters.lost > 0 &&
                 (voters.of - voters.lost) * 2 <= voters.of)
            find(fate, GTM_FATE_QUORUM, index, voters);
    }
}

/* --- answers --- */

static void take_set(struct work *w, enum gtm_fate_kind kind, size_t subject,
                     const struct policy_regionset *set)
{
    unsigned count = 0, any = 0;
    for (unsigned k = 0; k < POLICY__FATE_WORDS; k++) {
        count += (unsigned)__builtin_popcountll(set->bits[k]);
        any = set->bits[k] ? k * 64 + (unsigned)__builtin_ctzll(set->bits[k]) : any;
    }
    for (size_t i = 0; count > 0 && i < w->t->of_region[any].count; i++) {
        struct policy_fate *fate = &w->t->fates[w->t->of_region[any].fate[i]];
        uint64_t outside = 0;
        for (size_t k = 0; k < POLICY__FATE_WORDS; k++)
            outside |= set->bits[k] & ~fate->names->regions.bits[k];
        if (outside)
            continue;
        if (count == 1 && fate->names->regions_count > 1)
            find_alone(fate, kind, subject);
        else
            find(fate, kind, subject, (struct policy_fate_detail){0});
    }
}

/* For each pool and policy, the regions of the endpoints that it can answer with. */
struct reach {
    const struct gtm_intent *intent;
    struct policy_regionset *pools, *policies;
    bool *known, *asked; /* by policy */
};

static void reach_policy(struct reach *r, unsigned policy);

static void reach_target(struct reach *r, const struct gtm_target *target,
                         struct policy_regionset *to)
{
    if (target->kind == GTM_TARGET_ENDPOINT) {
        policy__regionset_add(to,
                              r->intent->pools[target->index].endpoints[target->endpoint].region);
        return;
    }
    if (target->kind == GTM_TARGET_POLICY)
        reach_policy(r, target->index);
    const struct policy_regionset *from = target->kind == GTM_TARGET_POOL ? r->pools : r->policies;
    for (size_t k = 0; k < POLICY__FATE_WORDS; k++)
        to->bits[k] |= from[target->index].bits[k];
}

static void reach_policy(struct reach *r, unsigned policy)
{
    const struct gtm_policy *p = &r->intent->policies[policy];
    struct policy_regionset *to = &r->policies[policy];
    if (r->known[policy])
        return;
    r->known[policy] = true;
    if (p->has_pool)
        *to = r->pools[p->pool];
    for (size_t i = 0; i < p->to_count; i++)
        reach_target(r, &p->to[i], to);
    for (size_t i = 0; i < p->routes_count; i++)
        if (p->routes[i].has_policy)
            reach_target(r, &(struct gtm_target){GTM_TARGET_POLICY, .index = p->routes[i].policy},
                         to);
    if (p->has_backup && p->all_down == GTM_ALL_DOWN_BACKUP)
        reach_target(r, &p->backup, to);
}

static void take_answers(struct work *w)
{
    const struct gtm_intent *in = w->intent;
    struct reach r = {in, gtm_calloc(in->pools_count + in->policies_count + 1, sizeof(*r.pools)),
                      .known = gtm_calloc(2 * in->policies_count + 1, sizeof(bool))};
    if (r.pools && r.known) {
        r.policies = r.pools + in->pools_count;
        r.asked = r.known + in->policies_count;
        for (size_t p = 0; p < in->pools_count; p++) {
            policy__pool_regions(&in->pools[p], &r.pools[p]);
            take_set(w, GTM_FATE_POOL, p, &r.pools[p]);
        }
        for (const struct gtm_zone_conf *z = in->zones; z && z < in->zones + in->zones_count; z++)
            for (size_t n = 0; n < z->names_count; n++)
                if (z->names[n].has_policy)
                    r.asked[z->names[n].policy] = true;
        for (unsigned p = 0; p < in->policies_count; p++) {
            reach_policy(&r, p);
            if (r.asked[p] || in->policies[p].followed.name)
                take_set(w, GTM_FATE_POLICY, p, &r.policies[p]);
        }
    }
    w->t->failed |= !r.pools || !r.known;
    gtm_free(r.pools);
    gtm_free(r.known);
    /* A pool for each region is usual; and where a policy goes with it, that is the news. */
    for (struct policy_fate *fate = w->t->fates; fate < w->t->fates + w->t->count; fate++)
        if (fate->takes[GTM_FATE_POOL].level &&
            (fate->names->regions_count == 1 || fate->takes[GTM_FATE_POLICY].count > 0))
            fate->takes[GTM_FATE_POOL].level = POLICY_FATE_NOTE;
}

/* --- headroom --- */

/* The regions in which a service serves. */
struct spread {
    size_t service, count;
    bool whole; /* while a region is out, that more would not fit is no news */
    uint16_t region[GTM_REGIONS_MAX];
    double capacity[GTM_REGIONS_MAX]; /* by region, as all below; negative = unknown */
    const struct policy_loss_row *row[GTM_REGIONS_MAX]; /* NULL: it is not worked out */
};

/* Headroom is kept for the loss of the largest region. */
static bool exceeds_room(const struct spread *s, const struct policy_fate *fate)
{
    double largest = 0, gone = 0;
    for (size_t i = 0; i < s->count; i++) {
        if (s->capacity[s->region[i]] < 0)
            return true;
        largest = s->capacity[s->region[i]] > largest ? s->capacity[s->region[i]] : largest;
        gone += takes(fate, s->region[i]) ? s->capacity[s->region[i]] : 0;
    }
    return gone > largest;
}

static enum policy_fit lose(struct work *w, const struct policy_service *service,
                            const struct policy_fate *fate, double *ret_level)
{
    struct policy_site sites[POLICY_SITES_MAX];
    struct policy_service left = *service;
    struct policy_loss_row row = {0};
    left.sites = memcpy(sites, service->sites, service->sites_count * sizeof(*sites));
    for (struct policy_site *site = sites; site < sites + service->sites_count; site++) {
        if (takes(fate, site->region) && site->serves && site->demand < 0)
            return POLICY_FIT_UNKNOWN;
        site->serves &= !takes(fate, site->region);
    }
    w->room_work += service->sites_count * service->sites_count;
    policy_loss_row(&left, POLICY_NO_LOSS, &row);
    *ret_level = row.level[POLICY_HOT];
    return policy_row_covered(&row);
}

static void take_spread(struct work *w, const struct policy_survey *survey, const struct spread *s,
                        struct policy_fate *fate)
{
    uint16_t lost[GTM_REGIONS_MAX];
    struct policy_fate_detail detail = {.of = (unsigned)s->count,
                                        .now = s->whole && w->t->of.running};
    enum policy_fit fit = POLICY_FIT_UNKNOWN;
    size_t pool = survey->all->first_pool[s->service];
    for (size_t i = 0; i < s->count; i++)
        if (takes(fate, s->region[i]))
            lost[detail.lost++] = s->region[i];
    if (detail.lost == detail.of ||
        detail.lost == 0) /* no answer is left: that is said of policies */
        return;
    if (detail.lost == 1 && s->row[lost[0]]) {
        fit = policy_row_covered(s->row[lost[0]]);
        detail.level = s->row[lost[0]]->level[POLICY_HOT];
    } else if (detail.lost > 1 && w->t->of.survey && w->room_work >= POLICY_FATE_ROOM_WORK) {
        w->t->room_left_out++;
    } else if (detail.lost > 1 && w->t->of.survey) {
        if (w->t->of.study)
            policy_study_turn(w->t->of.study, s->service, lost, detail.lost);
        fit = lose(w, &survey->all->services[s->service], fate, &detail.level);
    }
    if (fit == POLICY_FIT_UNKNOWN) {
        w->room_unknown++;
        fate->unsure |= w->t->of.survey != NULL;
        detail.now = false;
        detail.guessed = detail.lost > 1 && gtm_intent_survives(w->intent) && exceeds_room(s, fate);
    }
    if (fit == POLICY_SHORT && detail.lost == 1 && fate->names->regions_count > 1)
        find_alone(fate, GTM_FATE_ROOM, pool);
    else if (fit == POLICY_SHORT || detail.guessed)
        find(fate, GTM_FATE_ROOM, pool, detail);
}

static void take_services(struct work *w, const struct policy_survey *survey, struct spread *s)
{
    size_t row = 0;
    for (s->service = 0; s->service < survey->all->count; s->service++) {
        const struct policy_service *service = &survey->all->services[s->service];
        struct policy_regionset here = {{0}};
        s->count = 0;
        s->whole = policy_service_whole(service);
        begin_subject(w);
        for (size_t i = 0; i < service->sites_count; i++) {
            const struct policy_site *site = &service->sites[i];
            double *capacity = &s->capacity[site->region], more = site->capacity[POLICY_HOT];
            if (!site->serves)
                continue;
            if (!policy_regionset_has(&here, site->region)) {
                policy__regionset_add(&here, site->region);
                s->region[s->count++] = site->region;
                s->row[site->region] = NULL;
                *capacity = 0;
                meet(w, site->region);
            }
            *capacity = *capacity < 0 || more < 0 ? -1 : *capacity + more;
        }
        for (; row < survey->losses_count && survey->losses[row].service == s->service; row++)
            s->row[survey->losses[row].region] = &survey->losses[row];
        for (size_t i = 0; i < w->listed; i++)
            take_spread(w, survey, s, &w->t->fates[w->list[i]]);
    }
}

static void take_room(struct work *w)
{
    struct policy_fates *t = w->t;
    struct policy_fate_doubt doubt = {GTM_FATE_UNKNOWN, .level = POLICY_FATE_NOTE};
    bool promised = gtm_intent_survives(w->intent), judged = t->of.survey || promised;
    struct policy_survey *own = !t->of.survey && promised ? policy_survey_new(w->intent) : NULL;
    const struct policy_survey *survey = own ? own : t->of.survey;
    struct spread *spread = survey ? gtm_calloc(1, sizeof(*spread)) : NULL;
    if (spread)
        take_services(w, survey, spread);
    t->failed |= judged && !spread;
    gtm_free(spread);
    policy_survey_unref(own);
    for (size_t i = 0; w->intent->has_capacity && !promised && i < t->count; i++)
        if (t->fates[i].takes[GTM_FATE_ROOM].level) /* survive: none */
            t->fates[i].takes[GTM_FATE_ROOM].level = POLICY_FATE_NOTE;
    doubt.mend = t->of.survey
                     ? "gtmctl capacity simulate --lose A,B works one out, or says what it lacks"
                 : !t->of.running ? "gtmctl fate --file cluster.yaml --load load.csv"
                 : gtm_intent_surveyed(w->intent) ? "the capacity is not measured yet: ask again"
                                                  : "add `capacity: {survive: any_region}`";
    if (w->t->room_left_out > 0)
        policy__fate_doubt(t, doubt, "%zu losses of several regions were too many to work out",
                           w->t->room_left_out);
    else if (w->room_unknown > 0 || (!judged && w->intent->pools_count > 0))
        policy__fate_doubt(t, doubt,
                           "whether the others have enough headroom is unknown without %s",
                           t->of.survey ? "all loads and capacities" : "loads");
}

/* --- the whole --- */

void policy__fates_take(struct policy_fates *t)
{
    struct work w = {t, t->of.intent, gtm_calloc(t->count + 1, sizeof(*w.met)),
                     .list = gtm_calloc(t->count + 1, sizeof(*w.list))};
    t->failed |= !w.met || !w.list;
    for (size_t i = 0; i < t->count; i++)
        if (t->fates[i].names->regions_count == w.intent->regions_count)
            find(&t->fates[i], GTM_FATE_EVERYTHING, 0, (struct policy_fate_detail){0});
    if (w.met && w.list && w.intent->regions_count > 1) {
        take_majorities(&w);
        for (size_t g = 0; g < w.intent->groups_count && g < GTM_FATE_GROUPS_MAX; g++)
            if (!t->of.only || t->of.only == &w.intent->groups[g])
                take_group(&w, g);
        if (!t->of.only) {
            take_answers(&w);
            take_room(&w);
        }
    }
    gtm_free(w.met);
    gtm_free(w.list);
}
