/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks majorities, groups, DNS answers and headroom against each failure domain. See domain.h.
 * Pure.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/failover/domain_int.h"
#include "policies/policy_int.h"
#include "policies/quorum.h"

#include <string.h>

#define MEMBERS_MAX 32 /* of a group with agents; a larger one is not run */

struct work {
    struct policy_domains *t;
    const struct gtm_intent *intent;
    uint32_t *met, round; /* by domain: the round in which it was last listed */
    uint16_t *list;       /* the domains of the present subject */
    size_t listed;
    size_t loss_work, losses_unknown;
};

static bool has_region(const struct policy_domain *domain, unsigned region)
{
    return policy_regionset_has(&domain->names->regions, region);
}

static void begin_subject(struct work *w)
{
    w->round++;
    w->listed = 0;
}

static void list_domains_of(struct work *w, unsigned region)
{
    for (size_t k = 0; k < w->t->of_region[region].count; k++) {
        uint16_t domain = w->t->of_region[region].domain[k];
        if (w->met[domain] != w->round)
            w->list[w->listed++] = domain;
        w->met[domain] = w->round;
    }
}

/* A subject for which it holds right now (detail.now) becomes the first. */
static void add_finding(struct policy_domain *domain, enum gtm_fate_kind kind, size_t subject,
                        struct policy_domain_detail detail)
{
    struct policy_domain_finding *f = &domain->findings[kind];
    uint32_t other = (uint32_t)subject;
    if (f->count == 0 || (detail.now && !f->first.now)) {
        other = f->count == 0 ? other : f->subjects[0];
        f->subjects[0] = (uint32_t)subject;
        f->first = detail;
    }
    if (f->count < POLICY_DOMAIN_SUBJECTS)
        f->subjects[f->count] = other;
    f->count++;
    f->level = POLICY_DOMAIN_WARNING;
}

/* Counts a subject that one region takes by itself. That region's own domain reports it. */
static void add_region_finding(struct policy_domain *domain, enum gtm_fate_kind kind,
                               size_t subject)
{
    struct policy_domain_finding *f = &domain->findings[kind];
    if (f->count == 0 && f->alone < POLICY_DOMAIN_SUBJECTS)
        f->subjects[f->alone] = (uint32_t)subject;
    f->alone++;
    f->level = f->level ? f->level : POLICY_DOMAIN_NOTE;
}

/* --- majorities --- */

static unsigned sum_regions(const struct gtm_intent *intent, const uint16_t *by_region)
{
    unsigned all = 0;
    for (size_t r = 0; r < intent->regions_count; r++)
        all += by_region[r];
    return all;
}

static void check_count(struct work *w, enum gtm_fate_kind kind, const uint16_t *by_region,
                        unsigned needed, bool now)
{
    unsigned all = sum_regions(w->intent, by_region);
    begin_subject(w);
    for (unsigned r = 0; r < w->intent->regions_count; r++)
        if (by_region[r] > 0)
            list_domains_of(w, r);
    for (size_t i = 0; i < w->listed; i++) {
        struct policy_domain *domain = &w->t->domains[w->list[i]];
        unsigned lost = 0;
        for (size_t k = 0; k < POLICY__SET_WORDS; k++)
            for (uint64_t left = domain->names->regions.bits[k]; left; left &= left - 1)
                lost += by_region[k * 64 + (size_t)__builtin_ctzll(left)];
        if (all - lost < needed)
            add_finding(domain, kind, 0,
                        (struct policy_domain_detail){.lost = lost, .of = all, .now = now});
    }
}

static void check_etcd(struct work *w)
{
    const struct policy_domain_running *running = w->t->input.running;
    struct policy_domain_caveat caveat = {GTM_FATE_UNKNOWN,
                                          running ? POLICY_DOMAIN_WARNING : POLICY_DOMAIN_NOTE,
                                          .pos = w->intent->regions[0].pos, .now = running != NULL};
    uint16_t members[GTM_REGIONS_MAX] = {0};
    bool stated = false;
    if (running && !running->in_cluster)
        return;
    for (size_t r = 0; r < w->intent->regions_count; r++) {
        const struct gtm_fate *domain = w->intent->regions[r].fate;
        stated |= domain && domain->has_etcd_members;
        members[r] = domain ? (uint16_t)domain->etcd_members : 0;
    }
    unsigned all = sum_regions(w->intent, members);
    check_count(w, GTM_FATE_ETCD, members, all / 2 + 1, false);
    if (!stated) {
        caveat.hint =
            "set etcd_members: N for each region that has members, or etcd_members: 0 for "
            "any one region if no member runs in a region";
        policy__add_caveat(w->t, caveat, "it is unknown in which regions the members of etcd run");
    } else if (running && all > 0 && all < running->etcd_endpoints) {
        caveat.hint = "correct etcd_members; a place that has only a member is a region too";
        policy__add_caveat(w->t, caveat,
                           "regions have %u etcd_members, but etcd.endpoints names %u: where the "
                           "others run is unknown",
                           all, running->etcd_endpoints);
    }
}

static void check_majorities(struct work *w)
{
    const struct policy_domain_running *running = w->t->input.running;
    uint16_t vantages[GTM_REGIONS_MAX] = {0};
    unsigned count = (unsigned)w->intent->vantages_count;
    unsigned down = policy_quorum_needed(w->intent->quorum, count, GTM_HEALTH_DOWN);
    unsigned up = policy_quorum_needed(w->intent->quorum, count, GTM_HEALTH_UP);
    for (size_t i = 0; i < count; i++)
        vantages[w->intent->vantages[i]] = 1;
    check_etcd(w);
    if (running && !running->in_cluster) /* it goes by its own checks */
        return;
    check_count(w, GTM_FATE_VANTAGES, vantages, down > up ? down : up, false);
    if (running) {
        check_count(w, GTM_FATE_CONTROLLERS, running->controllers, 1, true);
        check_count(w, GTM_FATE_NAME_SERVERS, running->name_servers, 1, true);
        return;
    }
    policy__add_caveat(
        w->t,
        (struct policy_domain_caveat){GTM_FATE_UNKNOWN, POLICY_DOMAIN_NOTE,
                                      .hint = "gtmctl fate, without --file"},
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
static bool would_happen(const struct gtm_group *group, const struct roles *roles, uint32_t lost,
                         enum gtm_fate_kind kind, struct policy_domain_detail *detail)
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

static void check_members(struct policy_domain *domain, const struct gtm_group *group, size_t index,
                          const struct roles *roles)
{
    static const enum gtm_fate_kind kinds[] = {GTM_FATE_WRITES, GTM_FATE_VOTERS, GTM_FATE_TARGETS};
    uint32_t lost = 0;
    for (size_t m = 0; m < group->members_count; m++)
        lost |= has_region(domain, group->members[m].region) ? 1u << m : 0;
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        struct policy_domain_detail detail = {.primary = roles->primary, .now = true};
        bool found = roles->primary >= 0 && would_happen(group, roles, lost, kinds[k], &detail);
        for (uint32_t left = roles->eligible & ~roles->logs; left && !found; left &= left - 1) {
            detail = (struct policy_domain_detail){.primary = __builtin_ctz(left)};
            found = would_happen(group, roles, lost, kinds[k], &detail);
        }
        if (found)
            add_finding(domain, kinds[k], index, detail);
    }
}

static void check_group(struct work *w, size_t index)
{
    const struct gtm_group *group = &w->intent->groups[index];
    const struct policy_domain_running *running = w->t->input.running;
    bool agents = gtm_group_has_agents(group) && group->members_count <= MEMBERS_MAX;
    struct roles roles = {.primary = running ? running->primaries[index] - 1 : -1};
    if (agents)
        find_roles(group, &roles);
    begin_subject(w);
    for (size_t m = 0; m < group->members_count; m++)
        list_domains_of(w, group->members[m].region);
    for (size_t i = 0; i < w->listed; i++) {
        struct policy_domain *domain = &w->t->domains[w->list[i]];
        struct policy_domain_detail voters = {0};
        unsigned lost = 0, copies = 0;
        for (size_t m = 0; m < group->members_count; m++) {
            bool gone = has_region(domain, group->members[m].region);
            bool copy = group->members[m].holds != GTM_HOLDS_LOG;
            lost += gone && copy;
            copies += copy;
            voters.of += !group->members[m].async;
            voters.lost += gone && !group->members[m].async;
        }
        if (lost == copies)
            add_finding(domain, GTM_FATE_COPIES, index,
                        (struct policy_domain_detail){.lost = lost, .of = lost});
        else if (agents)
            check_members(domain, group, index, &roles);
        else if (group->driver == GTM_DRIVER_KV && voters.lost > 0 &&
                 (voters.of - voters.lost) * 2 <= voters.of)
            add_finding(domain, GTM_FATE_QUORUM, index, voters);
    }
}

/* --- answers --- */

static void check_region_set(struct work *w, enum gtm_fate_kind kind, size_t subject,
                             const struct policy_regionset *set)
{
    unsigned count = 0, any = 0;
    for (unsigned k = 0; k < POLICY__SET_WORDS; k++) {
        count += (unsigned)__builtin_popcountll(set->bits[k]);
        any = set->bits[k] ? k * 64 + (unsigned)__builtin_ctzll(set->bits[k]) : any;
    }
    for (size_t i = 0; count > 0 && i < w->t->of_region[any].count; i++) {
        struct policy_domain *domain = &w->t->domains[w->t->of_region[any].domain[i]];
        uint64_t outside = 0;
        for (size_t k = 0; k < POLICY__SET_WORDS; k++)
            outside |= set->bits[k] & ~domain->names->regions.bits[k];
        if (outside)
            continue;
        if (count == 1 && domain->names->regions_count > 1)
            add_region_finding(domain, kind, subject);
        else
            add_finding(domain, kind, subject, (struct policy_domain_detail){0});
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
    for (size_t k = 0; k < POLICY__SET_WORDS; k++)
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

static void check_answers(struct work *w)
{
    const struct gtm_intent *in = w->intent;
    struct reach r = {in, gtm_calloc(in->pools_count + in->policies_count + 1, sizeof(*r.pools)),
                      .known = gtm_calloc(2 * in->policies_count + 1, sizeof(bool))};
    if (r.pools && r.known) {
        r.policies = r.pools + in->pools_count;
        r.asked = r.known + in->policies_count;
        for (size_t p = 0; p < in->pools_count; p++) {
            policy__pool_regions(&in->pools[p], &r.pools[p]);
            check_region_set(w, GTM_FATE_POOL, p, &r.pools[p]);
        }
        for (const struct gtm_zone_conf *z = in->zones; z && z < in->zones + in->zones_count; z++)
            for (size_t n = 0; n < z->names_count; n++)
                if (z->names[n].has_policy)
                    r.asked[z->names[n].policy] = true;
        for (unsigned p = 0; p < in->policies_count; p++) {
            reach_policy(&r, p);
            if (r.asked[p] || in->policies[p].followed.name)
                check_region_set(w, GTM_FATE_POLICY, p, &r.policies[p]);
        }
    }
    w->t->failed |= !r.pools || !r.known;
    gtm_free(r.pools);
    gtm_free(r.known);
    /* A pool for each region is usual; and where a policy goes with it, that is the news. */
    for (struct policy_domain *domain = w->t->domains; domain < w->t->domains + w->t->count;
         domain++)
        if (domain->findings[GTM_FATE_POOL].level &&
            (domain->names->regions_count == 1 || domain->findings[GTM_FATE_POLICY].count > 0))
            domain->findings[GTM_FATE_POOL].level = POLICY_DOMAIN_NOTE;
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
static bool exceeds_headroom(const struct spread *s, const struct policy_domain *domain)
{
    double largest = 0, gone = 0;
    for (size_t i = 0; i < s->count; i++) {
        if (s->capacity[s->region[i]] < 0)
            return true;
        largest = s->capacity[s->region[i]] > largest ? s->capacity[s->region[i]] : largest;
        gone += has_region(domain, s->region[i]) ? s->capacity[s->region[i]] : 0;
    }
    return gone > largest;
}

static enum policy_fit simulate_loss(struct work *w, const struct policy_service *service,
                                     const struct policy_domain *domain, double *ret_level)
{
    struct policy_site sites[POLICY_SITES_MAX];
    struct policy_service left = *service;
    struct policy_loss_row row = {0};
    left.sites = memcpy(sites, service->sites, service->sites_count * sizeof(*sites));
    for (struct policy_site *site = sites; site < sites + service->sites_count; site++) {
        if (has_region(domain, site->region) && site->serves && site->demand < 0)
            return POLICY_FIT_UNKNOWN;
        site->serves &= !has_region(domain, site->region);
    }
    w->loss_work += service->sites_count * service->sites_count;
    policy_fill_loss_row(&left, POLICY_NO_LOSS, &row);
    *ret_level = row.utilisation[POLICY_HOT];
    return policy_row_fit(&row);
}

static void check_spread(struct work *w, const struct policy_survey *survey, const struct spread *s,
                         struct policy_domain *domain)
{
    uint16_t lost[GTM_REGIONS_MAX];
    struct policy_domain_detail detail = {.of = (unsigned)s->count,
                                          .now = s->whole && w->t->input.running};
    enum policy_fit fit = POLICY_FIT_UNKNOWN;
    size_t pool = survey->all->first_pool[s->service];
    for (size_t i = 0; i < s->count; i++)
        if (has_region(domain, s->region[i]))
            lost[detail.lost++] = s->region[i];
    if (detail.lost == detail.of ||
        detail.lost == 0) /* no answer is left: that is said of policies */
        return;
    if (detail.lost == 1 && s->row[lost[0]]) {
        fit = policy_row_fit(s->row[lost[0]]);
        detail.level = s->row[lost[0]]->utilisation[POLICY_HOT];
    } else if (detail.lost > 1 && w->t->input.survey && w->loss_work >= POLICY_DOMAIN_WORK_MAX) {
        w->t->losses_skipped++;
    } else if (detail.lost > 1 && w->t->input.survey) {
        if (w->t->input.study)
            policy_study_seek(w->t->input.study, s->service, lost, detail.lost);
        fit = simulate_loss(w, &survey->all->services[s->service], domain, &detail.level);
    }
    if (fit == POLICY_FIT_UNKNOWN) {
        w->losses_unknown++;
        domain->unsure |= w->t->input.survey != NULL;
        detail.now = false;
        detail.guessed =
            detail.lost > 1 && gtm_intent_survives(w->intent) && exceeds_headroom(s, domain);
    }
    if (fit == POLICY_SHORT && detail.lost == 1 && domain->names->regions_count > 1)
        add_region_finding(domain, GTM_FATE_ROOM, pool);
    else if (fit == POLICY_SHORT || detail.guessed)
        add_finding(domain, GTM_FATE_ROOM, pool, detail);
}

static void check_services(struct work *w, const struct policy_survey *survey, struct spread *s)
{
    size_t row = 0;
    for (s->service = 0; s->service < survey->all->count; s->service++) {
        const struct policy_service *service = &survey->all->services[s->service];
        struct policy_regionset here = {{0}};
        s->count = 0;
        s->whole = policy_service_is_whole(service);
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
                list_domains_of(w, site->region);
            }
            *capacity = *capacity < 0 || more < 0 ? -1 : *capacity + more;
        }
        for (; row < survey->losses_count && survey->losses[row].service == s->service; row++)
            s->row[survey->losses[row].region] = &survey->losses[row];
        for (size_t i = 0; i < w->listed; i++)
            check_spread(w, survey, s, &w->t->domains[w->list[i]]);
    }
}

static void check_headroom(struct work *w)
{
    struct policy_domains *t = w->t;
    struct policy_domain_caveat caveat = {GTM_FATE_UNKNOWN, .level = POLICY_DOMAIN_NOTE};
    bool must_survive = gtm_intent_survives(w->intent), evaluated = t->input.survey || must_survive;
    struct policy_survey *own =
        !t->input.survey && must_survive ? policy_survey_new(w->intent) : NULL;
    const struct policy_survey *survey = own ? own : t->input.survey;
    struct spread *spread = survey ? gtm_calloc(1, sizeof(*spread)) : NULL;
    if (spread)
        check_services(w, survey, spread);
    t->failed |= evaluated && !spread;
    gtm_free(spread);
    policy_survey_unref(own);
    for (size_t i = 0; w->intent->has_capacity && !must_survive && i < t->count; i++)
        if (t->domains[i].findings[GTM_FATE_ROOM].level) /* survive: none */
            t->domains[i].findings[GTM_FATE_ROOM].level = POLICY_DOMAIN_NOTE;
    caveat.hint = t->input.survey
                      ? "gtmctl capacity simulate --lose A,B works one out, or says what it lacks"
                  : !t->input.running ? "gtmctl fate --file cluster.yaml --load load.csv"
                  : gtm_intent_surveyed(w->intent) ? "the capacity is not measured yet: ask again"
                                                   : "add `capacity: {survive: any_region}`";
    if (w->t->losses_skipped > 0)
        policy__add_caveat(t, caveat, "%zu losses of several regions were too many to work out",
                           w->t->losses_skipped);
    else if (w->losses_unknown > 0 || (!evaluated && w->intent->pools_count > 0))
        policy__add_caveat(t, caveat,
                           "whether the others have enough headroom is unknown without %s",
                           t->input.survey ? "all loads and capacities" : "loads");
}

/* --- the whole --- */

void policy__find_losses(struct policy_domains *t)
{
    struct work w = {t, t->input.intent, gtm_calloc(t->count + 1, sizeof(*w.met)),
                     .list = gtm_calloc(t->count + 1, sizeof(*w.list))};
    t->failed |= !w.met || !w.list;
    for (size_t i = 0; i < t->count; i++)
        if (t->domains[i].names->regions_count == w.intent->regions_count)
            add_finding(&t->domains[i], GTM_FATE_EVERYTHING, 0, (struct policy_domain_detail){0});
    if (w.met && w.list && w.intent->regions_count > 1) {
        check_majorities(&w);
        for (size_t g = 0; g < w.intent->groups_count && g < GTM_FATE_GROUPS_MAX; g++)
            if (!t->input.only || t->input.only == &w.intent->groups[g])
                check_group(&w, g);
        if (!t->input.only) {
            check_answers(&w);
            check_headroom(&w);
        }
    }
    gtm_free(w.met);
    gtm_free(w.list);
}
