/* SPDX-License-Identifier: Apache-2.0
 *
 * Explains whose verdict counts in an answer: the global one, or the local one of the client's
 * region, with what that has seen. Control thread.
 */
#include "gtm/model/unreached.h"
#include "gtm/traffic/publish/explain_int.h"

#include <stdio.h>

#define LISTED_MAX 100 /* endpoints */
#define SAID_MAX   10

struct listing {
    const struct policy_env *env;
    unsigned region;
    struct gtm_json *list;                        /* NULL: only sentences */
    const struct gtm_unreached *told[LISTED_MAX]; /* a pool may come more than once */
    size_t count;
};

static void list_one(struct listing *l, const struct gtm_pool *pool,
                     const struct gtm_unreached *one)
{
    const char *name = pool->endpoints[one->endpoint].name;
    char sentence[3 * GTM_NAME_MAX + GTM_UNREACHED_CAUSE + 80];
    for (size_t i = 0; i < l->count; i++)
        if (l->told[i] == one)
            return;
    l->told[l->count++] = one;
    snprintf(sentence, sizeof(sentence), "%s does not reach %s/%s, which other regions do%s%s",
             l->env->intent->regions[l->region].name, pool->name, name, one->cause[0] ? ": " : "",
             one->cause);
    if (l->count <= SAID_MAX)
        l->env->say(l->env->say_ctx, POLICY_INFO, sentence);
    if (!l->list)
        return;
    struct gtm_json *to = gtm_json_append_object(l->list);
    gtm_json_add_str(to, "pool", pool->name);
    gtm_json_add_str(to, "endpoint", name);
    gtm_json_add_str(to, "region",
                     l->env->intent->regions[pool->endpoints[one->endpoint].region].name);
    gtm_json_add_str(to, "family", one->family == GTM_FAMILY_V4 ? "ipv4" : "ipv6");
    gtm_json_add_time(to, "since", one->since_ms);
    gtm_json_add_str(to, "evidence", one->cause);
}

static void list_pool(void *ctx, unsigned pool)
{
    struct listing *l = ctx;
    const struct gtm_pool *p = &l->env->intent->pools[pool];
    for (size_t e = 0; e < p->endpoints_count && l->count < LISTED_MAX; e++) {
        const struct gtm_unreached *one =
            gtm_states_keeps_from(l->env->states, pool, e, l->env->family, l->region);
        if (one)
            list_one(l, p, one);
    }
}

/* A table tells places apart only while a local verdict counts in it. */
static unsigned home_of(const struct gtm__explain *x, const struct gtm__table *table,
                        const struct policy_class *class_)
{
    const struct gtm_compiled *c = x->pub->state->compiled;
    const struct gtm__map *map = c->maps[table->home_map];
    unsigned how = 0;
    if (!map->placed)
        return policy_home(c->intent, table->index, class_);
    uint32_t leaf =
        dns_classmap_find_sent(map->map, x->query->family, x->addr, x->from_family, x->from, &how);
    struct policy_class placed = gtm__class_of(map, class_->parts, DNS_LEAF_CLASS(leaf));
    return policy_home(c->intent, table->index, &placed);
}

static void say_whose(const struct policy_env *env, const char *home, bool local, bool any)
{
    char sentence[2 * GTM_NAME_MAX + 120];
    if (!home)
        snprintf(
            sentence, sizeof(sentence),
            "the agreed health status counts: it is not known which region this client belongs to");
    else if (local)
        snprintf(sentence, sizeof(sentence),
                 "the local verdict of %s counts: this client is one of its users", home);
    else if (any)
        snprintf(sentence, sizeof(sentence),
                 "the agreed health status counts: the local verdict of %s would leave nothing for "
                 "its users",
                 home);
    else
        snprintf(sentence, sizeof(sentence),
                 "the agreed health status counts: this client is a user of %s, which has no local "
                 "verdict",
                 home);
    env->say(env->say_ctx, POLICY_INFO, sentence);
}

void gtm__explain_verdict(const struct gtm__explain *x, const struct policy_env *env,
                          const struct gtm__table *table, const struct policy_class *class_,
                          bool first)
{
    if (!env->intent->local_verdicts)
        return;
    unsigned home = home_of(x, table, class_);
    const char *name = home ? env->intent->regions[home - 1].name : NULL;
    bool local = policy_at_home(env, table->index, home).home != 0;
    struct listing listing = {.env = env, .region = home - 1};
    if (first) {
        struct gtm_json *verdict = gtm_json_add_object(x->root, "verdict");
        gtm_json_add_str(verdict, "counted", local ? "local" : "global");
        gtm_json_add_str(verdict, "home", name);
        listing.list = gtm_json_add_array(verdict, "out_of_reach");
    }
    if (home)
        policy_pools(env->intent, table->index, list_pool, &listing);
    if (gtm_states_unreached_count(env->states) > 0)
        say_whose(env, name, local, listing.count > 0);
}
