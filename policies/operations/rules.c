/* SPDX-License-Identifier: Apache-2.0
 *
 * Safety rules over the world before and after an order. Pure; see rules.h.
 */
#include "policies/operations/rules.h"

#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "policies/operations/gate.h"
#include "policies/operations/rules_int.h"
#include "policies/policy_int.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ALL_USERS    1000u
#define FULL         2 /* without load reports what serves is taken to be half full */
#define NEARLY       1e-9
#define SPLIT_NEARLY 0.002 /* sheds are whole thousandths */

const char *policy_rule_word(enum policy_rule_word word)
{
    static const char *const words[] = {"ok", "warned", "overridden", "blocked"};
    return words[word < POLICY_RULE_WORD_COUNT ? word : POLICY_RULE_BLOCKED];
}

void policy__rule_says(struct policy_ruling *v, enum policy_rule_word word, const char *fmt, ...)
{
    GTM_VSNPRINTF(v->text, sizeof(v->text), fmt);
    v->word = word;
}

/* --- regions --- */

#define REGION_NAMES 160

void policy__regions_in(const struct gtm_intent *intent, const struct policy_world *world,
                        bool ret_has[GTM_REGIONS_MAX], bool ret_in[GTM_REGIONS_MAX])
{
    memset(ret_has, 0, GTM_REGIONS_MAX * sizeof(*ret_has));
    memset(ret_in, 0, GTM_REGIONS_MAX * sizeof(*ret_in));
    for (size_t p = 0; p < intent->pools_count; p++) {
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++) {
            unsigned r = intent->pools[p].endpoints[e].region;
            ret_has[r] = true;
            if (!ret_in[r] && !(world->shifted && world->shifted[r] > 0))
                ret_in[r] = gtm_states_serves(world->states, p, e, GTM_FAMILY_ANY);
        }
    }
}

/* Counts regions that are out and lists their names. */
static size_t count_out(const struct gtm_intent *intent, const struct policy_world *world,
                        char names[REGION_NAMES])
{
    bool has[GTM_REGIONS_MAX], in[GTM_REGIONS_MAX];
    size_t out = 0;
    policy__regions_in(intent, world, has, in);
    names[0] = '\0';
    for (size_t r = 0; r < intent->regions_count; r++) {
        if (!has[r] || in[r])
            continue;
        out++;
        gtm_str_append(names, REGION_NAMES, "%s%s", names[0] ? ", " : "", intent->regions[r].name);
    }
    return out;
}

static void regions_out(const struct gtm_intent *intent, const struct policy_order *order,
                        struct policy_ruling *v)
{
    char names[REGION_NAMES];
    size_t before = count_out(intent, &order->before, names);
    size_t after = count_out(intent, &order->after, names);
    bool bad = after > before && (double)after > v->rule->max;
    policy__rule_says(v, bad ? POLICY_RULE_BLOCKED : POLICY_RULE_OK,
                      "regions without users %zu → %zu%s%s%s, at most %g%s", before, after,
                      after ? " (" : "", names, after ? ")" : "", v->rule->max,
                      bad ? ": bring one back first" : "");
}

/* --- capacity --- */

struct room {
    double endpoints, capacity; /* of what serves, without the part that is shifted away */
    bool known;                 /* the capacity of all of it */
};

static struct room room_of(const struct gtm_intent *intent, const struct policy_world *world,
                           size_t pool)
{
    struct room room = {.known = true};
    const struct gtm_pool *p = &intent->pools[pool];
    for (size_t e = 0; e < p->endpoints_count; e++) {
        if (!gtm_states_serves(world->states, pool, e, GTM_FAMILY_ANY))
            continue;
        unsigned gone = world->shifted ? world->shifted[p->endpoints[e].region] : 0;
        double part = gone < ALL_USERS ? (ALL_USERS - gone) / (double)ALL_USERS : 0;
        room.endpoints += part;
        room.known = room.known && p->endpoints[e].capacity_requests_per_s >= 0;
        if (room.known)
            room.capacity += part * p->endpoints[e].capacity_requests_per_s;
    }
    return room;
}

/* Room for so many times the present users; how it was judged goes into why. */
static double times(const struct room *before, const struct room *after, double demand,
                    const char *unit, char why[POLICY_RULE_TEXT / 2])
{
    if (demand >= 0 && after->known) {
        snprintf(why, POLICY_RULE_TEXT / 2, "%g of capacity for %g %s", after->capacity, demand,
                 unit);
        return demand > 0 ? after->capacity / demand : 1e9;
    }
    if (before->known && after->known && before->capacity > 0) {
        snprintf(why, POLICY_RULE_TEXT / 2,
                 "capacity %g → %g; no load is reported, so what serves now is taken to be half "
                 "full",
                 before->capacity, after->capacity);
        return FULL * after->capacity / before->capacity;
    }
    snprintf(why, POLICY_RULE_TEXT / 2,
             "serving endpoints %g → %g; their capacity or load is not known, so they count alike "
             "and are taken to be half full",
             before->endpoints, after->endpoints);
    return FULL * after->endpoints / before->endpoints;
}

static void add_room(struct room *to, const struct room *part)
{
    if (part->endpoints <= 0)
        return; /* nobody asks what it could bear */
    to->endpoints += part->endpoints;
    to->known = to->known && part->known;
    to->capacity += part->capacity;
}

/* All pools that one answer can draw on. */
struct answer {
    const struct gtm_intent *intent;
    const struct policy_order *order;
    uint32_t *seen; /* by pool: the last mark that reached it */
    uint32_t mark;
    size_t pool; /* that is emptied */
    bool has_pool;
    struct room before, after;
    double demand; /* negative = not known */
};

static void answer_pool(void *ctx, unsigned pool)
{
    struct answer *a = ctx;
    const double *demand = a->order->demand;
    if (a->seen[pool] == a->mark)
        return;
    a->seen[pool] = a->mark;
    a->has_pool = a->has_pool || pool == a->pool;
    struct room before = room_of(a->intent, &a->order->before, pool);
    struct room after = room_of(a->intent, &a->order->after, pool);
    add_room(&a->before, &before);
    add_room(&a->after, &after);
    a->demand = a->demand < 0 || !demand || demand[pool] < 0 ? -1 : a->demand + demand[pool];
}

/* The part of a split's users that the pool has, by the weights of what serves; 1 when the policy
 * does not split them. */
static double share_of(const struct gtm_intent *intent, const struct gtm_states *states,
                       unsigned policy, size_t pool)
{
    const struct gtm_policy *p = &intent->policies[policy];
    const struct policy_env env = {.intent = intent, .states = states, .family = GTM_FAMILY_ANY};
    double all = 0, own = 0;
    for (size_t i = 0; p->steer == GTM_STEER_WEIGHTED && i < p->to_count; i++) {
        if (!policy__target_any(&env, &p->to[i], POLICY_LEVEL_SERVING))
            continue;
        all += p->to[i].weight;
        if (p->to[i].kind != GTM_TARGET_POLICY && p->to[i].index == pool)
            own += p->to[i].weight;
    }
    return all > 0 && own > 0 ? own / all : 1;
}

/* A pool that has nothing left sends its users to what else their answers have: for how many times
 * all of them is there room? Of all names that ask for it, the least; 1e9: none does. */
static int room_elsewhere(const struct gtm_intent *intent, const struct policy_order *order,
                          size_t pool, double *ret, char why[POLICY_RULE_TEXT / 2])
{
    struct answer a = {.intent = intent, .order = order, .pool = pool};
    bool *named = policy__named(intent);
    a.seen = gtm_calloc(intent->pools_count + 1, sizeof(*a.seen));
    *ret = 1e9;
    for (unsigned p = 0; named && a.seen && p < intent->policies_count; p++) {
        char text[POLICY_RULE_TEXT / 2];
        if (!named[p])
            continue;
        a.mark++;
        a.has_pool = false;
        a.demand = 0;
        a.before = a.after = (struct room){.known = true};
        policy_pools(intent, p, answer_pool, &a);
        if (!a.has_pool || a.before.endpoints <= 0)
            continue;
        double room = times(&a.before, &a.after, a.demand, "requests a second", text);
        double share = share_of(intent, order->before.states, p, pool);
        if (a.after.endpoints > 0 && a.demand < 0 && FULL * (1 - share) > room) {
            room = FULL * (1 - share);
            snprintf(text, sizeof(text),
                     "its %.4g %% of the users of policy %s go to the others, which are taken to "
                     "be half full",
                     share * 100, intent->policies[p].name);
        }
        if (room >= *ret)
            continue;
        *ret = room;
        memcpy(why, text, sizeof(text));
    }
    int rc = named && a.seen ? GTM_OK : GTM_ENOMEM;
    gtm_free(a.seen);
    gtm_free(named);
    return rc;
}

/* Region by region. GTM_ENOTFOUND: it cannot be judged so. */
static int room_by_split(const struct gtm_intent *intent, const struct policy_order *order,
                         size_t pool, struct policy_room_left *ret)
{
    struct policy_room_left before;
    const struct policy_service *s = order->service ? order->service(order->ctx, true, pool) : NULL;
    int rc = s ? policy_room_left(intent, s, ret) : GTM_ENOTFOUND;
    s = rc == GTM_OK ? order->service(order->ctx, false, pool) : NULL;
    if (s && policy_room_left(intent, s, &before) == GTM_OK && before.times < 1 &&
        ret->times >= before.times * (1 - SPLIT_NEARLY))
        ret->times = ret->growing = 1e9; /* the fullest was so before, and is left as it is */
    return rc;
}

/* The pool with the least room, of those that lose any. */
static int capacity_left(const struct gtm_intent *intent, const struct policy_order *order,
                         const struct policy_order *unimpaired, struct policy_ruling *v)
{
    double least = 1e9, growing = 1e9;
    const char *suspect = NULL;
    policy__rule_says(v, POLICY_RULE_OK, "no pool loses capacity");
    for (size_t p = 0; p < intent->pools_count; p++) {
        struct policy_room_left left = {.suspect = false};
        struct room before = room_of(intent, &order->before, p);
        struct room after = room_of(intent, &order->after, p);
        bool loses = after.endpoints < before.endpoints ||
                     (before.known && after.known && after.capacity < before.capacity);
        if (!loses)
            continue;
        struct room healthy = room_of(intent, &unimpaired->after, p);
        int rc = room_by_split(intent, unimpaired, p, &left);
        suspect = left.suspect ? intent->pools[p].name : suspect;
        double nearly = rc == GTM_OK ? SPLIT_NEARLY : NEARLY;
        if (rc == GTM_ENOTFOUND) {
            left.times = times(&before, &healthy, order->demand ? order->demand[p] : -1,
                               "requests a second", left.text);
            rc = after.endpoints <= 0
                     ? room_elsewhere(intent, unimpaired, p, &left.times, left.text)
                     : GTM_OK;
            left.growing = left.times;
        }
        if (rc != GTM_OK)
            return rc;
        growing = left.growing + nearly < growing ? left.growing + nearly : growing;
        if (left.times >= least)
            continue;
        least = left.times;
        bool bad = least + nearly < v->rule->min;
        policy__rule_says(v, bad ? POLICY_RULE_BLOCKED : POLICY_RULE_OK,
                          "pool %s: capacity for %.2f times its users (%s), at least %g%s",
                          intent->pools[p].name, least, left.text, v->rule->min,
                          !bad ? ""
                          : left.growing + nearly >= v->rule->min
                              ? ": its scaling target can start more; an evacuation waits for that"
                          : unimpaired != order &&
                                  (healthy.endpoints < after.endpoints || after.endpoints <= 0)
                              ? ": impaired regions do not count, so repair them or add capacity"
                              : ": add capacity, or bring others back first");
    }
    v->room_comes = v->word != POLICY_RULE_OK && growing >= v->rule->min;
    if (suspect && v->word == POLICY_RULE_OK)
        policy__rule_says(v, POLICY_RULE_WARNED,
                          "pool %s may lack capacity, because its load is implausible or missing: "
                          "see gtmctl capacity",
                          suspect);
    return GTM_OK;
}

/* --- cool-downs --- */

static void cooldown(const struct gtm_intent *intent, const struct policy_order *order,
                     struct policy_ruling *v)
{
    uint64_t time_ms = v->rule->time_ms, ago = order->last_ago_ms;
    if (!order->moves_region || order->last_region < 0 ||
        (size_t)order->last_region >= intent->regions_count || ago >= time_ms)
        policy__rule_says(v, POLICY_RULE_OK,
                          "the users of no other region were moved within %" PRIu64 " s",
                          time_ms / 1000);
    else
        policy__rule_says(v, POLICY_RULE_BLOCKED,
                          "users of region %s were moved %" PRIu64 " s ago: wait %" PRIu64
                          " s more, until they have settled",
                          intent->regions[order->last_region].name, ago / 1000,
                          (time_ms - ago + 999) / 1000);
}

/* --- all of them --- */

static int judge(const struct gtm_intent *intent, const struct policy_order *order,
                 const struct policy_order *unimpaired, struct policy_ruling *v)
{
    int rc = GTM_OK;
    switch (v->rule->kind) {
    case GTM_RULE_ANSWERS_LEFT:
        rc = policy__answers_left(intent, order, v);
        break;
    case GTM_RULE_REGIONS_OUT:
        regions_out(intent, order, v);
        break;
    case GTM_RULE_CAPACITY_LEFT:
        rc = capacity_left(intent, order, unimpaired, v);
        break;
    case GTM_RULE_GATE:
        policy__gate(order, v);
        break;
    case GTM_RULE_ASSERTION:
        policy__assertion(intent, order, v);
        break;
    case GTM_RULE_COOLDOWN:
        cooldown(intent, order, v);
        break;
    default:
        policy__rule_says(v, POLICY_RULE_OK, "it does not apply to an override: it limits %s",
                          v->rule->kind == GTM_RULE_PLAN_GREEN ? "runs of plans"
                                                               : "moves of writers");
        break;
    }
    bool dead =
        order->region >= 0 && order->regions && order->regions[order->region] == GTM_HEALTH_DOWN;
    if (v->word == POLICY_RULE_BLOCKED && v->rule->when != GTM_RULE_ALWAYS && dead)
        v->word = POLICY_RULE_WARNED;
    return rc;
}

struct policy_ruling *policy_rules(const struct gtm_intent *intent,
                                   const struct policy_order *order, size_t *ret_count)
{
    return policy_rules_impaired(intent, order, order, ret_count);
}

struct policy_ruling *policy_rules_impaired(const struct gtm_intent *intent,
                                            const struct policy_order *order,
                                            const struct policy_order *unimpaired,
                                            size_t *ret_count)
{
    *ret_count = 0;
    while (gtm_intent_rule(intent, *ret_count))
        ++*ret_count;
    struct policy_ruling *rulings = gtm_calloc(*ret_count + 1, sizeof(*rulings));
    for (size_t i = 0; rulings && i < *ret_count; i++) {
        rulings[i].rule = gtm_intent_rule(intent, i);
        if (judge(intent, order, unimpaired, &rulings[i])) {
            gtm_free(rulings);
            return NULL;
        }
    }
    return rulings;
}

bool policy_rules_override(struct policy_ruling *rulings, size_t count, const char *name)
{
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(rulings[i].rule->name, name) != 0)
            continue;
        found = true;
        if (rulings[i].word == POLICY_RULE_BLOCKED)
            rulings[i].word = POLICY_RULE_OVERRIDDEN;
    }
    return found;
}

enum policy_rule_word policy_rules_worst(const struct policy_ruling *rulings, size_t count)
{
    enum policy_rule_word worst = POLICY_RULE_OK;
    for (size_t i = 0; i < count; i++)
        worst = rulings[i].word > worst ? rulings[i].word : worst;
    return worst;
}
