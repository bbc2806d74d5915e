/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of groups, and of the kinds whose engine comes later, made on the YAML tree.
 * See intent_tables.h.
 */
#include "gtm/base/mem.h"
#include "gtm/model/schema/suggest.h"
#include "gtm/model/tables/intent_tables.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char *text_of(const struct gtm_yaml_node *node, const char *key)
{
    return gtm_parse_text(node, key, "");
}

static bool is(const struct gtm_yaml_node *node, const char *key, const char *word)
{
    return strcmp(text_of(node, key), word) == 0;
}

/* YAML also spells a boolean as True or TRUE. */
static bool is_flag(const struct gtm_yaml_node *node, const char *key, bool value)
{
    return strcasecmp(text_of(node, key), value ? "true" : "false") == 0;
}

/* --- groups --- */

void gtm_check_member(struct gtm_parse *p, const struct gtm_yaml_node *member, void *obj)
{
    struct gtm_member *made = obj;
    if (made && made->delay_ms)
        made->async = true;
    const struct gtm_yaml_node *dsn = gtm_yaml_get(member, "dsn");
    if (dsn && dsn->kind == GTM_YAML_SCALAR && strcasestr(dsn->text, "password"))
        gtm_parse_error_at(p, gtm_place_of(dsn),
                           "member '%s': 'dsn' must not hold a password: use password: {file: "
                           "PATH}",
                           text_of(member, "name"));
}

/* Defaults that depend on the mode. */
static void complete_group(const struct gtm_yaml_node *node, struct gtm_group *group)
{
    if (group->mode == GTM_GROUP_SYNCHRONOUS && group->acks == 0)
        group->acks = 1;
    if (group->mode == GTM_GROUP_ASYNCHRONOUS && !gtm_yaml_get(node, "on_store_loss"))
        group->on_store_loss = GTM_STORE_LOSS_KEEP;
    if (group->standbys == GTM_STANDBYS_SAME_REGION ||
        group->other_regions == GTM_OTHER_REGIONS_APPROVE)
        group->prefer = GTM_PREFER_SAME_REGION;
}

/* Settings that cannot do what they say. */
static void warn_of_terms(struct gtm_parse *p, const struct gtm_yaml_node *node, bool synchronous)
{
    const struct gtm_yaml_node *failover = gtm_yaml_get(node, "failover");
    const struct gtm_yaml_node *strict = gtm_yaml_get(failover, "strict");
    const struct gtm_yaml_node *loss = gtm_yaml_get(node, "on_store_loss");
    const char *name = text_of(node, "name");
    bool keeps =
        synchronous ? is(node, "on_store_loss", "keep") : !is(node, "on_store_loss", "fence");
    if (is(node, "driver", "redis")) {
        if (synchronous)
            gtm_parse_warn_at(p, gtm_place_of(node),
                              "group '%s' will not begin: Redis acknowledges a write before any "
                              "replica has it, so write mode: asynchronous",
                              name);
        return;
    }
    if (synchronous && (is(node, "driver", "exec") || is(node, "driver", "patroni"))) {
        gtm_parse_warn_at(p, gtm_place_of(node),
                          "group '%s' will not begin: with driver: %s gtm cannot make a write wait "
                          "for a standby, so write mode: asynchronous",
                          name, text_of(node, "driver"));
        return;
    }
    if (is(node, "driver", "exec") && is(node, "on_store_loss", "promise"))
        return; /* its program may say that the store stops by itself */
    if (strict && !synchronous && is_flag(failover, "strict", false))
        gtm_parse_warn_at(p, gtm_place_of(strict),
                          "group '%s': an asynchronous group is always strict: leave 'strict' out",
                          name);
    if (loss && !synchronous && is(node, "on_store_loss", "promise"))
        gtm_parse_warn_at(p, gtm_place_of(loss),
                          "group '%s': no standby of an asynchronous group can renew the write "
                          "lease, so this acts as keep: write keep or fence",
                          name);
    if (strict && keeps && is_flag(failover, "strict", true))
        gtm_parse_warn_at(p, gtm_place_of(strict),
                          "group '%s': with on_store_loss: keep a primary that is cut off never "
                          "stops, so a strict failover waits for an operator: use %s",
                          name, synchronous ? "promise or fence" : "fence");
}

/* What parsed before the driver was built still does: that gets warnings. */
static void check_kv(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *kv = gtm_yaml_get(node, "kv"), *tls = gtm_yaml_get(kv, "tls");
    const char *name = text_of(node, "name");
    bool is_kv = is(node, "driver", "kv");
    if (kv && !is_kv)
        gtm_parse_key_error(p, kv, "group '%s': 'kv' is only used with driver: kv", name);
    if (!gtm_yaml_get(tls, "cert") != !gtm_yaml_get(tls, "key"))
        gtm_parse_key_error(p, tls, "group '%s': 'cert' and 'key' go together", name);
    for (const struct gtm_yaml_node *m = gtm_yaml_get(node, "members")->first; m && is_kv;
         m = m->next) {
        const char *dsn = gtm_parse_text(m, "dsn", NULL);
        struct gtm_srcpos pos = {m->line, m->col};
        if (dsn ? strncmp(dsn, "http://", 7) != 0 && strncmp(dsn, "https://", 8) != 0
                : !gtm_yaml_get(m, "addresses"))
            gtm_parse_warn_at(p, pos,
                              "group '%s' cannot begin: member '%s' needs addresses, or dsn: "
                              "https://HOST:PORT",
                              name, text_of(m, "name"));
        if (gtm_yaml_get(kv, "user") && !gtm_yaml_get(kv, "password") &&
            !gtm_yaml_get(m, "password"))
            gtm_parse_error_at(p, pos, "member '%s': 'user' needs password: {file: PATH}",
                               text_of(m, "name"));
    }
}

/* A member with a delay is async without saying so. */
static bool is_async(const struct gtm_yaml_node *member)
{
    return is_flag(member, "async", true) || gtm_yaml_get(member, "delay");
}

static bool has_shared_region(const struct gtm_yaml_node *members)
{
    for (const struct gtm_yaml_node *a = members->first; a; a = a->next)
        for (const struct gtm_yaml_node *b = a->next; b; b = b->next)
            if (is(b, "region", text_of(a, "region")) && !is_async(a) && !is_async(b))
                return true;
    return false;
}

static void check_local_first(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *failover = gtm_yaml_get(node, "failover"),
                               *sync = gtm_yaml_get(node, "sync");
    const struct gtm_yaml_node *prefer = gtm_yaml_get(failover, "prefer");
    const struct gtm_yaml_node *needs =
        is(sync, "standbys", "same_region")        ? gtm_yaml_get(sync, "standbys")
        : is(failover, "other_regions", "approve") ? gtm_yaml_get(failover, "other_regions")
                                                   : NULL;
    const struct gtm_yaml_node *key = needs                                   ? needs
                                      : is(failover, "prefer", "same_region") ? prefer
                                                                              : NULL;
    const char *name = text_of(node, "name");
    if (key && is(node, "driver", "kv"))
        gtm_parse_key_error(
            p, key, "group '%s': with driver: kv, etcd elects its own leader: remove this key",
            name);
    else if (needs && is(failover, "prefer", "furthest"))
        gtm_parse_key_error(p, prefer,
                            "group '%s': 'prefer: furthest' does not fit other_regions: approve or "
                            "sync.standbys: same_region: remove 'prefer'",
                            name);
    else if (key && !has_shared_region(gtm_yaml_get(node, "members")))
        gtm_parse_warn_at(p, (struct gtm_srcpos){key->key_line, key->key_col},
                          "group '%s': no region has two members that are not async, so every "
                          "failover leaves its region: add a second member to a region",
                          name);
}

static void check_log_voters(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *first = NULL;
    const char *name = text_of(node, "name");
    unsigned databases = 0;
    for (const struct gtm_yaml_node *m = gtm_yaml_get(node, "members")->first; m; m = m->next) {
        const struct gtm_yaml_node *holds = is(m, "holds", "log") ? gtm_yaml_get(m, "holds") : NULL;
        databases += !holds && !is_async(m);
        first = first ? first : holds;
        if (holds && is_async(m))
            gtm_parse_error(p, holds,
                            "member '%s': a log voter is there to confirm commits, so it cannot be "
                            "async or have a delay",
                            text_of(m, "name"));
    }
    if (first && !(is(node, "driver", "postgresql") && is(node, "mode", "synchronous")))
        gtm_parse_error(p, first,
                        "group '%s': 'holds: log' needs driver: postgresql and mode: synchronous",
                        name);
    else if (first && databases < 2)
        gtm_parse_error(p, first,
                        "group '%s': a log voter has no database and cannot take over, so it needs "
                        "two members beside it that have one and are not async; there are %u",
                        name, databases);
}

static void check_delay(struct gtm_parse *p, const struct gtm_yaml_node *node)
{
    const struct gtm_yaml_node *members = gtm_yaml_get(node, "members");
    const char *name = text_of(node, "name");
    unsigned delayed = 0;
    for (const struct gtm_yaml_node *m = members->first; m; m = m->next) {
        const struct gtm_yaml_node *delay = gtm_yaml_get(m, "delay");
        if (!delay || is(m, "holds", "log")) /* check_log_voters refuses the two together */
            continue;
        if (gtm_yaml_get(node, "driver") && !is(node, "driver", "postgresql"))
            gtm_parse_key_error(p, delay,
                                "group '%s': 'delay' is only used with driver: postgresql", name);
        else if (is_flag(m, "async", false))
            gtm_parse_key_error(
                p, delay,
                "group '%s': a delayed member is never a synchronous standby: remove async: false",
                name);
        else if (delayed++)
            gtm_parse_key_error(
                p, delay, "group '%s': only one member can have a delay: keep the longest", name);
        else if (members->count < 2)
            gtm_parse_key_error(
                p, delay, "group '%s': a delayed member needs a primary to follow: add one", name);
    }
}

void gtm_check_group(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    if (obj)
        complete_group(node, obj);
    const struct gtm_yaml_node *members = gtm_yaml_get(node, "members");
    const struct gtm_yaml_node *sync = gtm_yaml_get(node, "sync");
    const struct gtm_yaml_node *acks = gtm_yaml_get(sync, "acks");
    const char *name = text_of(node, "name");
    unsigned long voters = 0, wanted = acks ? strtoul(acks->text, NULL, 10) : 1;
    for (const struct gtm_yaml_node *m = members->first; m; m = m->next)
        voters += !is_async(m);
    bool synchronous = is(node, "mode", "synchronous");
    warn_of_terms(p, node, synchronous);
    check_kv(p, node);
    check_local_first(p, node);
    check_log_voters(p, node);
    check_delay(p, node);
    if (!synchronous && sync)
        gtm_parse_key_error(p, sync, "group '%s': 'sync' is only used with mode: synchronous",
                            name);
    if (synchronous && wanted > 1 && is(node, "driver", "mariadb"))
        gtm_parse_error(p, acks,
                        "group '%s': MariaDB lets a commit wait for only one standby: write "
                        "acks: 1",
                        name);
    else if (synchronous && wanted + 1 > voters)
        gtm_parse_error(p, acks ? acks : members,
                        "group '%s': %lu acks need %lu members that are not async; there are %lu",
                        name, wanted, wanted + 1, voters);
    if (!synchronous && is(gtm_yaml_get(node, "failover"), "mode", "auto") &&
        !gtm_yaml_get(node, "on_store_loss"))
        gtm_parse_error_at(p, gtm_place_of(node),
                           "group '%s': an asynchronous group with failover mode auto must choose "
                           "'on_store_loss' itself",
                           name);
    const struct gtm_yaml_node *pairs = gtm_yaml_get(gtm_yaml_get(node, "failover"), "pairs");
    for (const struct gtm_yaml_node *n = pairs ? pairs->first : NULL; n; n = n->next) {
        if (strcmp(n->first->text, n->first->next->text) == 0)
            gtm_parse_error(p, n, "group '%s': a pair needs two different regions", name);
    }
}

static void resolve_pairs(struct gtm_parse *p, const struct gtm_yaml_node *pairs,
                          struct gtm_group *group)
{
    const struct gtm_registry *regions = &p->registries[GTM_REF_REGION];
    group->pairs = gtm_calloc(pairs->count, sizeof(*group->pairs));
    p->nomem |= group->pairs == NULL;
    for (const struct gtm_yaml_node *n = pairs->first; n && group->pairs; n = n->next) {
        const struct gtm_yaml_node *a = n->first, *b = a ? a->next : NULL;
        if (!b || a->kind != GTM_YAML_SCALAR || b->kind != GTM_YAML_SCALAR)
            continue; /* reported */
        unsigned *pair = group->pairs[group->pairs_count++];
        pair[0] = (unsigned)gtm_registry_find(regions, a->text);
        pair[1] = (unsigned)gtm_registry_find(regions, b->text);
    }
}

void gtm_intent_resolve_pairs(struct gtm_parse *p, struct gtm_intent *intent,
                              const struct gtm_yaml_node *root)
{
    const struct gtm_yaml_node *groups = gtm_yaml_get(root, "groups");
    const struct gtm_yaml_node *g = groups ? groups->first : NULL;
    for (size_t i = 0; g && i < intent->groups_count; i++, g = g->next) {
        const struct gtm_yaml_node *pairs = gtm_yaml_get(gtm_yaml_get(g, "failover"), "pairs");
        if (pairs && pairs->kind == GTM_YAML_LIST)
            resolve_pairs(p, pairs, &intent->groups[i]);
    }
}

/* --- plans --- */

static const struct gtm_yaml_node *find_named(const struct gtm_yaml_node *list, const char *name)
{
    const struct gtm_yaml_node *n = list ? list->first : NULL;
    while (n && !is(n, "name", name))
        n = n->next;
    return n;
}

/* `what`: "step" or "parameter", of which `list` has all. */
static void say_missing(struct gtm_parse *p, const struct gtm_yaml_node *at, const char *plan,
                        const char *what, const struct gtm_yaml_node *list)
{
    const char *name = at->text + (at->text[0] == '$'), *best = NULL;
    unsigned distance = 0;
    for (const struct gtm_yaml_node *n = list ? list->first : NULL; n; n = n->next)
        gtm_suggest_try(name, n->kind == GTM_YAML_SCALAR ? n->text : text_of(n, "name"), &best,
                        &distance);
    gtm_parse_error(p, at, "plan '%s' has no %s '%s'%s%s%s", plan, what, name,
                    best ? " (did you mean '" : "", best ? best : "", best ? "'?)" : "");
}

/* Every "$name" below node must be a parameter; the depth is bounded by the reader. */
static void check_parameters(struct gtm_parse *p, const struct gtm_yaml_node *node,
                             const struct gtm_yaml_node *parameters, const char *plan)
{
    if (node->kind == GTM_YAML_SCALAR && node->text[0] == '$' &&
        !gtm_yaml_lists(parameters, node->text + 1))
        say_missing(p, node, plan, "parameter", parameters);
    for (const struct gtm_yaml_node *n = node->first; n; n = n->next)
        check_parameters(p, n, parameters, plan);
}

/* The i-th step that `step` waits for, or NULL. */
static const struct gtm_yaml_node *after(const struct gtm_yaml_node *step, unsigned i)
{
    const struct gtm_yaml_node *list = gtm_yaml_get(step, "after");
    if (list && list->kind == GTM_YAML_SCALAR)
        return i == 0 ? list : NULL;
    const struct gtm_yaml_node *n = list ? list->first : NULL;
    for (; n && i > 0; i--)
        n = n->next;
    return n;
}

/* The steps of a plan (at most 200) and what each waits for. */
struct order {
    size_t count;
    bool *waits; /* [step * count + before] */
    unsigned *left;
    unsigned *ready; /* queue */
};

static void order_fill(struct order *o, const struct gtm_yaml_node *steps)
{
    const struct gtm_yaml_node *a;
    for (const struct gtm_yaml_node *s = steps->first; s; s = s->next) {
        for (unsigned i = 0; (a = after(s, i)); i++) {
            const struct gtm_yaml_node *before = find_named(steps, a->text);
            bool *edge = before ? &o->waits[s->index * o->count + before->index] : NULL;
            o->left[s->index] += edge && !*edge;
            if (edge)
                *edge = true;
        }
    }
}

/* Takes away every step that waits for nothing more; returns how many stay. */
static size_t order_drain(struct order *o)
{
    size_t taken = 0, ready = 0;
    for (unsigned s = 0; s < o->count; s++) {
        if (o->left[s] == 0)
            o->ready[ready++] = s;
    }
    for (; taken < ready; taken++) {
        for (unsigned s = 0; s < o->count; s++) {
            if (o->waits[s * o->count + o->ready[taken]] && --o->left[s] == 0)
                o->ready[ready++] = s;
        }
    }
    return o->count - taken;
}

/* A step of a loop: from any step that stays, as many steps back as there are. */
static unsigned order_loop(const struct order *o)
{
    unsigned at = 0;
    while (o->left[at] == 0)
        at++;
    for (size_t n = 0; n < o->count; n++) {
        unsigned before = 0;
        while (!o->waits[at * o->count + before] || o->left[before] == 0)
            before++;
        at = before;
    }
    return at;
}

static void check_order(struct gtm_parse *p, const struct gtm_yaml_node *steps, const char *plan)
{
    struct order o = {.count = steps->count};
    o.waits = gtm_calloc(o.count * o.count, sizeof(*o.waits));
    o.left = gtm_calloc(o.count, sizeof(*o.left));
    o.ready = gtm_calloc(o.count, sizeof(*o.ready));
    p->nomem |= !o.waits || !o.left || !o.ready;
    if (!p->nomem)
        order_fill(&o, steps);
    if (!p->nomem && order_drain(&o) > 0) {
        const struct gtm_yaml_node *s = steps->first;
        for (unsigned i = order_loop(&o); s && i > 0; i--)
            s = s->next;
        if (s)
            gtm_parse_error(p, s, "plan '%s': the step '%s' waits for itself through 'after'", plan,
                            text_of(s, "name"));
    }
    gtm_free(o.waits);
    gtm_free(o.left);
    gtm_free(o.ready);
}

void gtm_check_plan(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    const struct gtm_yaml_node *steps = gtm_yaml_get(node, "steps"), *a;
    const char *plan = text_of(node, "name");
    check_parameters(p, steps, gtm_yaml_get(node, "parameters"), plan);
    for (const struct gtm_yaml_node *s = steps->first; s; s = s->next) {
        for (unsigned i = 0; (a = after(s, i)); i++) {
            if (!find_named(steps, a->text))
                say_missing(p, a, plan, "step", steps);
        }
    }
    check_order(p, steps, plan);
}

/* --- calendars, fleets --- */

void gtm_check_span(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    const struct gtm_yaml_node *to = gtm_yaml_get(node, "to");
    bool from = gtm_yaml_get(node, "from") != NULL;
    if (from && !to)
        gtm_parse_error(p, node, "a span with 'from' needs 'to'");
    else if (!from && to)
        gtm_parse_key_error(p, to, "a weekly span has no 'to'");
    else if (from && strcmp(text_of(node, "from"), to->text) > 0)
        gtm_parse_error(p, to, "the span ends on %s, before it begins", to->text);
}
