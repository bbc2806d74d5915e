/* SPDX-License-Identifier: Apache-2.0
 *
 * See names.h.
 */
#include "gtm/traffic/users/names.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

const char *const gtm_name_state_words[GTM_NAME_STATES] = {"served", "degraded", "unserved"};

enum cause {
    CAUSE_NONE = 0,
    CAUSE_POOL,      /* an endpoint of it is not well */
    CAUSE_TAKEN_OUT, /* nothing serves, but what answers all the same is alive */
    CAUSE_DEAD,      /* it answers with what is down */
    CAUSE_SEEN_DEAD, /* the same by the checks of a node without etcd */
    CAUSE_CLOSED,
    CAUSE_TOLD, /* SERVFAIL of a group or an alias */
    CAUSE_ZONE
};

struct verdict {
    uint8_t state, cause;
    uint8_t kinds; /* that the cause is of */
    uint32_t pool;
    char *told; /* owned */
};

struct gtm_names {
    struct gtm_compiled *compiled;
    size_t count;
    struct verdict verdicts[]; /* by bunch */
};

/* What a pool has in a family. */
enum { HAS_LOOKED = 1, HAS_IN = 2 /* that no operator took out */, HAS_ALIVE = 4, HAS_DEAD = 8 };

struct looking {
    const struct gtm_publisher *publisher;
    const struct gtm_facts *facts;
    const struct gtm_compiled *compiled;
    uint32_t *unwell;                   /* by table: a pool of it that is, + 1 */
    uint8_t (*has)[GTM_FAMILY_ANY + 1]; /* by pool */
    enum gtm_family family;             /* of the question under way, and its answer: */
    unsigned found;
    struct gtm_states *seen; /* with the checks of a node without etcd; else NULL */
};

static bool is_out(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    enum gtm_admin admin = gtm_states_effective(facts->states, pool, endpoint, GTM_FAMILY_V4).admin;
    return admin == GTM_ADMIN_DOWN || admin == GTM_ADMIN_DRAIN;
}

/* A pool is also called down when it is drained, or has only hosts; that hurts nobody. */
static bool is_unwell(const struct gtm_facts *facts, size_t pool)
{
    if (facts->panic[pool * 2] || facts->panic[pool * 2 + 1])
        return true;
    if (facts->pools[pool].health != GTM_HEALTH_DOWN &&
        facts->pools[pool].health != GTM_HEALTH_DEGRADED)
        return false;
    for (size_t e = 0; e < facts->intent->pools[pool].endpoints_count; e++) {
        enum gtm_health health = gtm_facts_endpoint_health(facts, pool, e);
        if ((health == GTM_HEALTH_DOWN || health == GTM_HEALTH_DEGRADED) && !is_out(facts, pool, e))
            return true;
    }
    return false;
}

static bool is_seen_unwell(const struct looking *l, size_t pool)
{
    for (size_t i = 0; l->seen && i < l->facts->intent->pools[pool].endpoints_count * 2; i++)
        if (gtm_states_serves(l->facts->states, pool, i / 2, i % 2) &&
            !gtm_states_serves(l->seen, pool, i / 2, i % 2))
            return true;
    return false;
}

static void mark_unwell(struct looking *l)
{
    for (size_t p = l->facts->intent->pools_count; p-- > 0;) {
        size_t count = 0;
        const uint32_t *tables = is_unwell(l->facts, p) || is_seen_unwell(l, p)
                                     ? gtm_compiled_pool_tables(l->compiled, p, &count)
                                     : NULL;
        for (size_t i = 0; tables && i < count; i++)
            l->unwell[tables[i]] = (uint32_t)p + 1;
    }
}

static void look_at_pool(void *ctx, unsigned pool)
{
    struct looking *l = ctx;
    const struct gtm_pool *p = &l->facts->intent->pools[pool];
    unsigned has = l->has[pool][l->family];
    for (size_t e = 0; !(has & (HAS_LOOKED | HAS_IN)) && e < p->endpoints_count; e++) {
        if (!gtm_endpoint_has(&p->endpoints[e], l->family))
            continue;
        if (!is_out(l->facts, pool, e))
            has |= HAS_IN;
        else if (gtm_states_get(l->facts->states, pool, e, l->family).health != GTM_HEALTH_DOWN)
            has |= HAS_ALIVE;
    }
    l->has[pool][l->family] = (uint8_t)(has | HAS_LOOKED);
    l->found |= has;
}

/* Returns HAS_ALIVE and HAS_DEAD for the endpoints that the users of any region are given. */
static unsigned answers_seen(const struct looking *l, const struct gtm_steered *steered,
                             unsigned kind)
{
    const struct policy_env env = {.intent = l->facts->intent,
                                   .states = l->facts->states,
                                   .family = gtm_kind_family(kind),
                                   .alone = steered->alone,
                                   .orders = gtm_compiled_orders(l->compiled)};
    struct policy_regions lists[POLICY_PARTS_MAX];
    struct policy_choice choice = {0};
    struct policy_parts parts;
    unsigned found = 0;
    policy_parts(env.intent, steered->index, &parts);
    for (size_t r = 0; r < (parts.count ? env.intent->regions_count : 1); r++) {
        for (size_t i = 0; i < parts.count; i++)
            lists[i] = (struct policy_regions){.count = 1, .region = {(uint16_t)r}};
        if (policy_choose(&env, steered->index, &(struct policy_class){&parts, lists, 0}, &choice))
            break;
        for (size_t i = 0; i < choice.members_count; i++) {
            const struct policy_member *m = &choice.members[i];
            bool dead = gtm_states_serves(env.states, m->pool, m->endpoint, env.family) &&
                        !gtm_states_serves(l->seen, m->pool, m->endpoint, env.family);
            found |= dead ? HAS_DEAD : HAS_ALIVE;
        }
    }
    policy_choice_fini(&choice);
    return found;
}

/* A policy of which nothing serves answers with what no operator took out, and that is down. Only
 * when there is none it answers with what was taken out, which may be well. */
static bool answers_dead(struct looking *l, unsigned policy, unsigned kind)
{
    l->family = gtm_kind_family(kind);
    l->found = 0;
    policy_pools(l->facts->intent, policy, look_at_pool, l);
    return (l->found & HAS_IN) || !(l->found & HAS_ALIVE);
}

static void worsen(struct verdict *v, enum cause cause, unsigned kind)
{
    if (cause > v->cause)
        *v = (struct verdict){.cause = (uint8_t)cause};
    if (cause == v->cause)
        v->kinds |= (uint8_t)(1u << kind);
}

static bool judge(struct looking *l, const struct gtm_bunch *bunch, struct verdict *v)
{
    struct gtm_table_answers answers = gtm_publisher_answers(l->publisher, bunch->table);
    uint32_t table = bunch->table, failing = table;
    bool alive = false;
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        if (k == DNS_KIND_AAAA && bunch->table_aaaa != table) /* an alias has no further kinds */
            answers = gtm_publisher_answers(l->publisher, table = bunch->table_aaaa);
        struct gtm_steered steered = gtm_compiled_steered(l->compiled, table);
        unsigned bit = bunch->kinds & 1u << k;
        bool dead = (answers.desperate & bit) && answers_dead(l, steered.index, k);
        bool doubtful = l->seen && l->unwell[table] && steered.policy && (answers.normal & bit);
        unsigned seen = doubtful ? answers_seen(l, &steered, k) : 0;
        alive |= ((answers.normal | answers.desperate) & bit) && !dead && seen != HAS_DEAD;
        if (seen & HAS_DEAD)
            worsen(v, CAUSE_SEEN_DEAD, k);
        if (answers.desperate & bit)
            worsen(v, dead ? CAUSE_DEAD : CAUSE_TAKEN_OUT, k);
        if (answers.servfail & bit)
            worsen(v, steered.policy ? CAUSE_CLOSED : CAUSE_TOLD, k);
        if ((answers.servfail & bit) && !steered.policy)
            failing = table;
    }
    uint32_t unwell = l->unwell[bunch->table] ? l->unwell[bunch->table] : l->unwell[table];
    if (v->cause == CAUSE_NONE && unwell)
        *v = (struct verdict){.cause = CAUSE_POOL, .pool = unwell - 1};
    v->state = v->cause == CAUSE_NONE            ? GTM_NAME_SERVED
               : alive || v->cause == CAUSE_POOL ? GTM_NAME_DEGRADED
                                                 : GTM_NAME_UNSERVED;
    if (v->cause != CAUSE_TOLD)
        return true;
    char why[GTM_NAME_WHY_BYTES];
    gtm_publisher_why(l->publisher, failing, why, sizeof(why));
    return (v->told = gtm_strdup(why)) != NULL;
}

struct gtm_names *gtm_names_now(const struct gtm_publisher *publisher,
                                const struct gtm_facts *facts, const struct gtm_state *state)
{
    struct gtm_compiled *compiled = gtm_publisher_compiled(publisher);
    const struct gtm_bunches *all = gtm_compiled_bunches(compiled);
    struct gtm_compiled_info info;
    gtm_compiled_info(compiled, &info);
    struct looking l = {.publisher = publisher, .facts = facts, .compiled = compiled};
    struct gtm_names *names = gtm_calloc(1, sizeof(*names) + all->count * sizeof(struct verdict));
    l.unwell = gtm_calloc(info.tables + 1, sizeof(*l.unwell));
    l.has = gtm_calloc(facts->intent->pools_count + 1, sizeof(*l.has));
    bool isolated = state && gtm_state_is_isolated(state);
    l.seen = isolated ? gtm_states_clone(facts->states) : NULL;
    if (l.seen)
        gtm_state_believe_own(state, l.seen);
    bool fine = names && l.unwell && l.has && (l.seen || !isolated);
    if (fine) {
        names->compiled = gtm_compiled_ref(compiled);
        names->count = all->count;
        mark_unwell(&l);
    }
    for (size_t b = 0; fine && b < all->count; b++) {
        if (gtm_publisher_expired(publisher, all->bunches[b].zone))
            names->verdicts[b] = (struct verdict){.state = GTM_NAME_UNSERVED, .cause = CAUSE_ZONE};
        else
            fine = judge(&l, &all->bunches[b], &names->verdicts[b]);
    }
    gtm_free(l.unwell);
    gtm_free(l.has);
    gtm_states_free(l.seen);
    if (fine)
        return names;
    gtm_names_free(names);
    return NULL;
}

void gtm_names_free(struct gtm_names *names)
{
    if (!names)
        return;
    for (size_t b = 0; b < names->count; b++)
        gtm_free(names->verdicts[b].told);
    gtm_compiled_unref(names->compiled);
    gtm_free(names);
}

const struct gtm_compiled *gtm_names_compiled(const struct gtm_names *names)
{
    return names->compiled;
}

enum gtm_name_state gtm_names_state(const struct gtm_names *names, size_t bunch)
{
    return (enum gtm_name_state)names->verdicts[bunch].state;
}

const char *gtm_names_why(const struct gtm_names *names, size_t bunch, char out[GTM_NAME_WHY_BYTES])
{
    static const char *const texts[] = {
        [CAUSE_TAKEN_OUT] = "all endpoints are taken out by overrides; they are answered anyway",
        [CAUSE_DEAD] = "no endpoint serves; those that are down are answered rather than none",
        [CAUSE_SEEN_DEAD] = "this node lacks etcd, and answers with endpoints that it sees down",
        [CAUSE_CLOSED] = "no endpoint serves; fail_closed: SERVFAIL",
        [CAUSE_ZONE] = "its zone has no text, or its copy has expired: SERVFAIL"};
    const struct verdict *v = &names->verdicts[bunch];
    unsigned kinds = gtm_compiled_bunches(names->compiled)->bunches[bunch].kinds;
    bool partly = v->state == GTM_NAME_DEGRADED && v->kinds != kinds && v->cause >= CAUSE_DEAD;
    const char *family = !partly                           ? ""
                         : v->kinds == 1u << DNS_KIND_A    ? "IPv4: "
                         : v->kinds == 1u << DNS_KIND_AAAA ? "IPv6: "
                                                           : "some types: ";
    if (v->cause == CAUSE_NONE)
        return NULL;
    if (v->cause == CAUSE_POOL)
        snprintf(out, GTM_NAME_WHY_BYTES, "pool %s has unhealthy endpoints",
                 gtm_compiled_intent(names->compiled)->pools[v->pool].name);
    else if (v->cause == CAUSE_TOLD)
        snprintf(out, GTM_NAME_WHY_BYTES, "%s%s: SERVFAIL", family, v->told);
    else
        snprintf(out, GTM_NAME_WHY_BYTES, "%s%s", family, texts[v->cause]);
    return out;
}

const char *gtm_name_full(const struct gtm_zone_conf *zone, size_t name,
                          char out[GTM_NAME_FULL_BYTES])
{
    const char *own = zone->names[name].name;
    bool top = strcmp(own, "@") == 0, root = zone->name[0] == '\0';
    snprintf(out, GTM_NAME_FULL_BYTES, "%s%s%s", top ? "" : own, top || root ? "" : ".",
             zone->name);
    return out;
}

/* Keeps the first in order. False: it is behind all that are kept. */
static bool add_hurt(struct gtm_name_counts *c, uint32_t zone, uint32_t name)
{
    size_t at = c->hurt_count;
    while (at > 0 && (c->hurt[at - 1].zone > zone ||
                      (c->hurt[at - 1].zone == zone && c->hurt[at - 1].name > name)))
        at--;
    if (at == GTM_NAMES_HURT_MAX)
        return false;
    c->hurt_count += c->hurt_count < GTM_NAMES_HURT_MAX;
    memmove(&c->hurt[at + 1], &c->hurt[at], (c->hurt_count - 1 - at) * sizeof(*c->hurt));
    c->hurt[at].zone = zone;
    c->hurt[at].name = name;
    return true;
}

static bool is_of_writer(const struct gtm_names *names, const struct gtm_bunch *bunch)
{
    struct gtm_steered steered = gtm_compiled_steered(names->compiled, bunch->table);
    return steered.group && !steered.reader;
}

void gtm_names_count(const struct gtm_names *names, struct gtm_name_counts *ret)
{
    const struct gtm_bunches *all = gtm_compiled_bunches(names->compiled);
    *ret = (struct gtm_name_counts){.total = all->names};
    for (size_t b = 0; b < all->count; b++) {
        ret->by_state[names->verdicts[b].state] += all->bunches[b].count;
        if (names->verdicts[b].state == GTM_NAME_UNSERVED && is_of_writer(names, &all->bunches[b]))
            ret->writers += all->bunches[b].count;
        if (names->verdicts[b].state == GTM_NAME_DEGRADED && names->verdicts[b].cause >= CAUSE_DEAD)
            ret->partly += all->bunches[b].count;
    }
    bool only_writers = ret->writers == ret->by_state[GTM_NAME_UNSERVED];
    for (size_t b = 0; b < all->count; b++) {
        const struct gtm_bunch *bunch = &all->bunches[b];
        if (names->verdicts[b].state != GTM_NAME_UNSERVED ||
            is_of_writer(names, bunch) != only_writers)
            continue;
        for (uint32_t n = bunch->first; n != GTM_BUNCH_END && add_hurt(ret, bunch->zone, n);)
            n = all->next[all->zone_base[bunch->zone] + n];
    }
}
