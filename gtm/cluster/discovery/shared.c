/* SPDX-License-Identifier: Apache-2.0
 *
 * What the nodes of a cluster tell each other. "resolved/ID" is a set (gtm/model/resolved.h), and
 * stays. "checked/ID/NODE" is a node's vote, and goes with its lease:
 *
 *     {"v":1,"down":["192.0.2.1"],"up":["192.0.2.2"]}
 *
 * A vote names the addresses that the node sees down, and those that it sees up while the set has
 * them as new or down. So a node that is silent agrees that an address is up only if the set says
 * so, and there are no votes while all is well.
 */
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/discovery/discovery_int.h"

#include <stdio.h>
#include <string.h>

#define CONFLICT_PAUSE_MS 20
#define FAILURE_PAUSE_MS  1000
#define SWEEP_GRACE_MS    600000 /* a rollback finds the set again */

static const char *const prefixes[DISCOVERY_KINDS] = {DISCOVERY_SETS, DISCOVERY_VOTES};

/* node: of a vote; NULL for a set. */
static const char *key_of(const struct discovery__entry *e, const char *node,
                          char out[DISCOVERY_KEY_BYTES])
{
    if (node)
        snprintf(out, DISCOVERY_KEY_BYTES, DISCOVERY_VOTES "%s/%.63s", e->id, node);
    else
        snprintf(out, DISCOVERY_KEY_BYTES, DISCOVERY_SETS "%s", e->id);
    return out;
}

/* The inverse. *ret_node is NULL for a set. */
static struct discovery__entry *entry_of(const struct gtm_discovery *d, const char *key,
                                         const char **ret_node)
{
    bool vote = strncmp(key, DISCOVERY_VOTES, strlen(DISCOVERY_VOTES)) == 0;
    const char *id = strchr(key, '/') + 1, *end = vote ? strrchr(id, '/') : NULL;
    char copy[DISCOVERY_ID_BYTES];
    *ret_node = end ? end + 1 : NULL;
    snprintf(copy, sizeof(copy), "%.*s", (int)(end ? (size_t)(end - id) : strlen(id)), id);
    return d->by_id ? gtm_map_get(d->by_id, copy) : NULL;
}

static void on_key(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_discovery *d = arg;
    const char *node;
    struct discovery__entry *e = entry_of(d, entry->key, &node);
    if (!e)
        return;
    e->heard |= node && entry->value && strcmp(node, d->host->now->node->name) != 0;
    discovery__wake(d, e);
}

bool discovery__shared_open(struct gtm_discovery *d)
{
    d->docs = (struct gtm_docs){.store = d->host->store, .module = "discovery"};
    for (unsigned k = 0; d->host->in_cluster && k < DISCOVERY_KINDS; k++)
        if (!(d->watches[k] = gtm_store_watch(d->host->store, prefixes[k], on_key, d)))
            return false;
    return true;
}

void discovery__shared_close(struct gtm_discovery *d)
{
    for (unsigned k = 0; k < DISCOVERY_KINDS; k++)
        gtm_store_unwatch(d->host->store, d->watches[k]);
    gtm_docs_close(&d->docs);
    gtm_free(d->nodes);
    gtm_free(d->votes);
}

/* --- nodes --- */

struct census {
    const struct gtm_intent *intent;
    struct discovery__node *nodes;
    size_t count, cap;
    bool has_nodes[GTM_REGIONS_MAX], failed;
};

static void on_absent(void *arg, const struct gtm_node_entry *node)
{
    struct census *c = arg;
    int region = gtm_intent_region(c->intent, node->region);
    if (region >= 0 && (node->dns || node->health || node->controller))
        c->has_nodes[region] = true;
}

static void on_node(void *arg, const struct gtm_node_entry *node)
{
    struct census *c = arg;
    if (!(node->dns || node->health || node->controller))
        return;
    on_absent(c, node);
    c->failed |= GTM_GROW(c->nodes, c->cap, c->count + 1) != GTM_OK;
    if (c->failed)
        return;
    struct discovery__node *to = &c->nodes[c->count++];
    *to = (struct discovery__node){.region = gtm_intent_region(c->intent, node->region),
                                   .vantage = -1,
                                   .checks = node->health};
    memcpy(to->name, node->name, sizeof(to->name));
    for (size_t v = 0; node->health && node->fit && v < c->intent->vantages_count; v++)
        if ((int)c->intent->vantages[v] == to->region)
            to->vantage = (int)v;
}

static bool same_nodes(const struct gtm_discovery *d, const struct census *c)
{
    bool same =
        c->count == d->nodes_count && memcmp(c->has_nodes, d->has_nodes, sizeof(c->has_nodes)) == 0;
    for (size_t i = 0; same && i < c->count; i++)
        same = !strcmp(c->nodes[i].name, d->nodes[i].name) &&
               c->nodes[i].region == d->nodes[i].region &&
               c->nodes[i].vantage == d->nodes[i].vantage &&
               c->nodes[i].checks == d->nodes[i].checks;
    return same;
}

void discovery__read_nodes(struct gtm_discovery *d)
{
    struct census c = {.intent = d->intent};
    if (!d->host->in_cluster || d->count == 0)
        return;
    gtm_nodes_each(d->host->store, on_node, &c);
    gtm_roster_each_absent(d->host->store, on_absent, &c);
    struct policy_vote *votes =
        c.failed || same_nodes(d, &c)
            ? NULL
            : gtm_calloc((c.count + 1) * (size_t)GTM_RESOLVED_ROOM, sizeof(*votes));
    if (!votes) {
        gtm_free(c.nodes);
        return;
    }
    gtm_free(d->nodes);
    gtm_free(d->votes);
    d->nodes = c.nodes;
    d->nodes_count = c.count;
    d->votes = votes;
    memcpy(d->has_nodes, c.has_nodes, sizeof(d->has_nodes));
    discovery__wake(d, NULL);
}

/* --- reading --- */

bool discovery__read_set(const struct gtm_discovery *d, struct discovery__entry *e)
{
    char key[DISCOVERY_KEY_BYTES];
    struct gtm_store_entry entry = {0};
    bool there = gtm_store_get(d->host->store, key_of(e, NULL, key), &entry) == GTM_OK;
    int64_t revision = there ? entry.revision : GTM_STORE_ABSENT;
    if (revision == e->revision)
        return false;
    gtm_resolved_unref(e->stored);
    e->stored = there ? gtm_resolved_parse(entry.value, entry.value_len) : NULL;
    e->revision = revision;
    return true;
}

static bool names(const struct gtm_json *vote, const char *list, const struct gtm_network *ip)
{
    char text[INET6_ADDRSTRLEN];
    EACH_ITEM(one, gtm_json_get(vote, list))
        if (gtm_json_as_str(one) && !strcmp(gtm_json_as_str(one), gtm_address_text(ip, text)))
            return true;
    return false;
}

static bool stored_as_up(const struct discovery__entry *e, const struct gtm_network *ip)
{
    const struct gtm_resolved_address *stored = gtm_resolved_find(e->stored, ip);
    return stored && stored->state == GTM_RESOLVED_UP;
}

size_t discovery__read_votes(struct gtm_discovery *d, const struct discovery__entry *e,
                             const struct gtm_resolved *set, const enum gtm_health *own)
{
    for (size_t n = 0; n < d->nodes_count; n++) {
        const struct discovery__node *node = &d->nodes[n];
        char key[DISCOVERY_KEY_BYTES];
        bool self = strcmp(node->name, d->host->now->node->name) == 0;
        struct gtm_json *vote =
            self || node->vantage < 0
                ? NULL
                : gtm_doc_read(d->host->store, key_of(e, node->name, key), NULL);
        for (size_t i = 0; i < set->count; i++) {
            const struct gtm_network *ip = &set->at[i].ip;
            enum gtm_health health = self                      ? own[i]
                                     : names(vote, "down", ip) ? GTM_HEALTH_DOWN
                                     : names(vote, "up", ip)   ? GTM_HEALTH_UP
                                                               : GTM_HEALTH_UNKNOWN;
            if (health == GTM_HEALTH_UNKNOWN && stored_as_up(e, ip))
                health = GTM_HEALTH_UP;
            d->votes[i * d->nodes_count + n] =
                (struct policy_vote){.region = (uint16_t)(node->vantage < 0 ? 0 : node->vantage),
                                     .fit = node->vantage >= 0,
                                     .health = (uint8_t)health};
        }
        gtm_json_free(vote);
    }
    return d->nodes_count;
}

/* --- writing --- */

static void committed(struct discovery__commit *commit, int code)
{
    struct gtm_discovery *d = commit->discovery;
    uint64_t pause_ms = !code ? 0 : code == GTM_ECONFLICT ? CONFLICT_PAUSE_MS : FAILURE_PAUSE_MS;
    for (size_t i = 0; i < d->count; i++) {
        if (d->entries[i]->commit[commit->kind] != commit)
            continue;
        d->entries[i]->commit[commit->kind] = NULL;
        d->entries[i]->unwritten[commit->kind] |= code != GTM_OK;
    }
    if (code)
        d->writers[commit->kind].after_ms = gtm_mono_ms(d->host->clock) + pause_ms;
    commit->discovery = NULL;
    gtm_timer_soon(d->timer, pause_ms ? pause_ms + 1 : 0);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    committed(arg, result->code);
}

bool discovery__can_write(struct gtm_discovery *d, enum discovery__kind kind)
{
    struct discovery__writer *w = &d->writers[kind];
    for (size_t i = 0; !w->filling && i < DISCOVERY_COMMITS; i++)
        if (!w->commits[i].discovery)
            w->filling = &w->commits[i];
    return w->filling && gtm_mono_ms(d->host->clock) >= w->after_ms;
}

void discovery__commit(struct gtm_discovery *d, enum discovery__kind kind)
{
    struct discovery__writer *w = &d->writers[kind];
    struct discovery__commit *commit = w->filling;
    if (w->count == 0)
        return;
    const struct gtm_doc_write write = {.key = w->changes[0].key,
                                        .text = w->changes[0].value,
                                        .remove = w->changes[0].kind == GTM_STORE_DELETE,
                                        .expect = w->changes[0].expect,
                                        .leased = w->changes[0].leased,
                                        .more = &w->changes[1],
                                        .more_count = w->count - 1};
    *commit = (struct discovery__commit){d, kind};
    w->filling = NULL;
    int rc = gtm_docs_write(&d->docs, &write, on_committed, commit);
    for (; w->count > 0; w->count--) {
        gtm_free((char *)(uintptr_t)w->changes[w->count - 1].key);
        gtm_free((char *)(uintptr_t)w->changes[w->count - 1].value);
    }
    if (rc != GTM_OK)
        committed(commit, rc);
}

static bool may_write(struct gtm_discovery *d, struct discovery__entry *e,
                      enum discovery__kind kind)
{
    e->unwritten[kind] = e->commit[kind] || !discovery__can_write(d, kind);
    return !e->unwritten[kind];
}

/* After may_write. Takes text over; NULL deletes the key. */
static void add_change(struct gtm_discovery *d, struct discovery__entry *e,
                       enum discovery__kind kind, const char *key, char *text, int64_t expect)
{
    struct discovery__writer *w = &d->writers[kind];
    char *copy = gtm_strdup(key);
    w->changes[w->count] =
        (struct gtm_store_change){.kind = text ? GTM_STORE_PUT : GTM_STORE_DELETE,
                                  .key = copy,
                                  .value = text,
                                  .value_len = text ? strlen(text) : 0,
                                  .expect = expect,
                                  .leased = text && kind == DISCOVERY_VOTE};
    if (!copy || gtm_doc_spare_later(d->host->store, &w->changes[w->count], 1) == 0) {
        gtm_free(copy);
        gtm_free(text);
        return;
    }
    e->commit[kind] = w->filling;
    if (++w->count == DISCOVERY_BATCH)
        discovery__commit(d, kind);
}

void discovery__write_set(struct gtm_discovery *d, struct discovery__entry *e,
                          const struct gtm_resolved *set)
{
    char key[DISCOVERY_KEY_BYTES];
    if (gtm_resolved_same(set, e->stored) || !may_write(d, e, DISCOVERY_SET))
        return;
    char *text = gtm_resolved_print(set);
    if (text) /* else the next lookup tries again */
        add_change(d, e, DISCOVERY_SET, key_of(e, NULL, key), text, e->revision);
}

/* Returns how many addresses it names. */
static size_t print_list(struct gtm_buf *out, const struct discovery__entry *e,
                         const struct gtm_resolved *set, const enum gtm_health *own,
                         enum gtm_health health)
{
    char text[INET6_ADDRSTRLEN];
    size_t count = 0;
    gtm_buf_addf(out, ",\"%s\":[", gtm_health_word(health));
    for (size_t i = 0; i < set->count; i++)
        if (own[i] == health && (health == GTM_HEALTH_DOWN || !stored_as_up(e, &set->at[i].ip)))
            gtm_buf_addf(out, "%s\"%s\"", count++ ? "," : "",
                         gtm_address_text(&set->at[i].ip, text));
    gtm_buf_addc(out, ']');
    return count;
}

void discovery__write_vote(struct gtm_discovery *d, struct discovery__entry *e,
                           const struct gtm_resolved *set, const enum gtm_health *own)
{
    char key[DISCOVERY_KEY_BYTES];
    struct gtm_store_entry entry = {0};
    struct gtm_buf text = {0};
    if (!d->opts.health || d->intent->pools[e->pool].monitors_count == 0)
        return;
    gtm_buf_adds(&text, "{\"v\":1");
    size_t count = print_list(&text, e, set, own, GTM_HEALTH_DOWN);
    count += print_list(&text, e, set, own, GTM_HEALTH_UP);
    gtm_buf_addc(&text, '}');
    bool there =
        gtm_store_get(d->host->store, key_of(e, d->host->now->node->name, key), &entry) == GTM_OK;
    bool differs = !text.failed && (count ? !there || strcmp(entry.value, text.data) != 0 : there);
    if (differs && may_write(d, e, DISCOVERY_VOTE))
        add_change(d, e, DISCOVERY_VOTE, key, count ? gtm_buf_take(&text) : NULL,
                   there ? entry.revision : GTM_STORE_ABSENT);
    gtm_buf_fini(&text);
}

/* --- cleaning up --- */

static bool stays(void *ctx, const struct gtm_store_entry *entry)
{
    const struct gtm_discovery *d = ctx;
    const char *node;
    return entry_of(d, entry->key, &node) || (node && strcmp(node, d->host->now->node->name) != 0);
}

void discovery__sweep(struct gtm_discovery *d)
{
    gtm_docs_sweep(&d->docs,
                   &(struct gtm_docs_sweep){.prefix = DISCOVERY_VOTES, .stays = stays, .ctx = d});
    if (d->host->lead.valid(d->host->lead.ctx, 0))
        gtm_docs_sweep(&d->docs, &(struct gtm_docs_sweep){.prefix = DISCOVERY_SETS,
                                                          .stays = stays,
                                                          .ctx = d,
                                                          .grace_ms = SWEEP_GRACE_MS,
                                                          .now_ms = gtm_mono_ms(d->host->clock),
                                                          .lead = &d->host->lead});
}
