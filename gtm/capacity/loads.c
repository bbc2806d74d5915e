/* SPDX-License-Identifier: Apache-2.0
 *
 * Loads between nodes. One that hears reports writes their sums when they have moved, at most every
 * ten seconds; a key that stands is fresh, since it goes with its node and loses what is stale.
 * Without the store only own reports count. See capacity_int.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"
#include "gtm/capacity/load_doc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EVERY_MS    10000u
#define KEY_BYTES   (GTM_NAME_MAX + 32)
#define DOCS_MAX    100     /* of one node, in one commit */
#define ENTRIES_MAX 2000000 /* that are kept of all nodes */

/* Another node's text. */
struct doc {
    int64_t revision;
    size_t count;
    struct gtm_load_entry *entries;
};

/* May outlive the room. */
struct flight {
    struct gtm__loads *loads; /* NULL: it has */
};

struct gtm__loads {
    struct gtm_capacity *c;
    struct gtm_map *docs; /* key → struct doc */
    size_t entries;
    uint64_t told_ms;
    bool due; /* `written` may not be what the store has */
    struct flight *flight;
    struct doc **sorted; /* during a merge */
    size_t sorted_count, sorted_cap;
};

static void free_doc(void *doc)
{
    if (doc)
        gtm_free(((struct doc *)doc)->entries);
    gtm_free(doc);
}

struct gtm__loads *gtm__loads_new(struct gtm_capacity *c)
{
    struct gtm__loads *l = gtm_calloc(1, sizeof(*l));
    if (!l)
        return NULL;
    l->c = c;
    l->due = true;
    return l;
}

void gtm__loads_again(struct gtm__loads *l)
{
    if (!l)
        return;
    gtm_map_free(l->docs, free_doc);
    l->docs = NULL;
    l->entries = 0;
    l->due = true;
}

void gtm__loads_free(struct gtm__loads *l)
{
    if (!l)
        return;
    if (l->flight)
        l->flight->loads = NULL;
    gtm__loads_again(l);
    gtm_free(l->sorted);
    gtm_free(l);
}

/* --- telling --- */

static void on_told(void *arg, const struct gtm_store_result *result)
{
    struct flight *flight = arg;
    if (flight->loads) { /* a store that fails is a problem of its own */
        flight->loads->flight = NULL;
        flight->loads->due |= result->code != GTM_OK;
    }
    gtm_free(flight);
}

struct telling {
    size_t count;
    struct gtm_store_change changes[DOCS_MAX];
    struct gtm_buf texts[DOCS_MAX];
    char keys[DOCS_MAX][KEY_BYTES];
};

/* Returns false when there is nothing of this number, here or in the store. */
/* lint: late — a key of this node's own, which goes with its session. */
static bool add_change(struct gtm__loads *l, size_t n, struct telling *t)
{
    struct gtm__world *w = &l->c->world;
    size_t first = n * GTM_LOAD_DOC_SITES, sites = w->survey ? w->survey->all->sites_count : 0;
    size_t count = sites > first ? sites - first : 0;
    struct gtm_store_entry entry;
    char *key = t->keys[t->count];
    bool moved = l->due, heard = false;
    snprintf(key, KEY_BYTES, GTM_LOAD_KEY_PREFIX "%s/%zu", l->c->host->now->node->name, n);
    bool stored = gtm_store_get(l->c->host->store, key, &entry) == GTM_OK;
    count = count < GTM_LOAD_DOC_SITES ? count : GTM_LOAD_DOC_SITES;
    for (size_t i = first; i < first + count; i++) {
        moved = moved || gtm_load_moved(&w->written[i], &w->own[i]);
        heard = heard || w->own[i].heard > 0;
    }
    if (heard && (moved || !stored)) {
        struct gtm_buf *text = &t->texts[t->count];
        gtm_load_doc_print(w->survey->all, w->own, first, text);
        memcpy(w->written + first, w->own + first, count * sizeof(*w->own));
        t->changes[t->count++] = (struct gtm_store_change){
            GTM_STORE_PUT, key, text->failed ? NULL : text->data, text->len, GTM_STORE_ANY, true};
    } else if (!heard && stored) {
        t->changes[t->count++] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = key, .expect = GTM_STORE_ANY};
    }
    return count > 0 || stored;
}

void gtm__loads_tell(struct gtm__loads *l)
{
    uint64_t now_ms = l ? gtm_mono_ms(l->c->host->clock) : 0;
    struct telling t = {.count = 0};
    if (!l || l->flight || (l->told_ms && now_ms - l->told_ms < EVERY_MS))
        return;
    for (size_t n = 0; n < DOCS_MAX && add_change(l, n, &t);)
        n++;
    l->due = false;
    if (t.count == 0)
        return;
    l->told_ms = now_ms;
    /* One by one: all together may be more than etcd takes at once. The last one's end counts. */
    l->flight = gtm_malloc(sizeof(*l->flight));
    for (size_t i = 0; i + 1 < t.count; i++)
        l->due |= gtm_store_commit(l->c->host->store, &t.changes[i], 1, NULL, NULL) != GTM_OK;
    if (l->flight)
        l->flight->loads = l;
    if (!l->flight ||
        gtm_store_commit(l->c->host->store, &t.changes[t.count - 1], 1, on_told, l->flight)) {
        gtm_free(l->flight);
        l->flight = NULL;
        l->due = true;
    }
    for (size_t i = 0; i < t.count; i++)
        gtm_buf_fini(&t.texts[i]);
}

/* --- hearing --- */

static struct doc *read_doc(struct gtm__loads *l, const struct gtm_store_entry *entry)
{
    struct doc *doc = gtm_map_get(l->docs, entry->key);
    if (doc && doc->revision == entry->revision)
        return doc;
    if (!doc) {
        doc = gtm_calloc(1, sizeof(*doc));
        if (!doc || gtm_map_put(l->docs, entry->key, doc, NULL)) {
            gtm_free(doc);
            return NULL;
        }
    }
    l->entries -= doc->count;
    gtm_free(doc->entries);
    *doc = (struct doc){.revision = entry->revision};
    int rc = l->entries > ENTRIES_MAX
                 ? GTM_ELIMIT
                 : gtm_load_doc_parse(l->c->world.survey->all, entry->value, entry->value_len,
                                      &doc->entries, &doc->count);
    if (rc)
        gtm_log(GTM_LOG_WARN, "capacity", "another node's loads are left out",
                gtm_kv_str("key", entry->key), gtm_kv_str("why", gtm_err_text(rc)));
    l->entries += doc->count;
    return doc;
}

static int on_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm__loads *l = arg;
    const char *node = entry->key + strlen(GTM_LOAD_KEY_PREFIX), *own = l->c->host->now->node->name;
    if (strncmp(node, own, strlen(own)) == 0 && node[strlen(own)] == '/')
        return 0;
    struct doc *doc = read_doc(l, entry);
    void *list = l->sorted;
    if (!doc || gtm_grow(&list, &l->sorted_cap, l->sorted_count + 1, sizeof(void *)))
        return GTM_ENOMEM;
    l->sorted = list;
    l->sorted[l->sorted_count++] = doc;
    return 0;
}

static int newest_first(const void *a, const void *b)
{
    int64_t x = (*(struct doc *const *)a)->revision, y = (*(struct doc *const *)b)->revision;
    return (x < y) - (x > y);
}

void gtm__loads_merge(struct gtm__loads *l)
{
    struct gtm_store_status status;
    if (!l)
        return;
    gtm_store_status(l->c->host->store, &status);
    if (l->docs && gtm_map_count(l->docs) > 2 * l->sorted_count + 16) /* of nodes that are gone */
        gtm__loads_again(l);
    l->docs = l->docs ? l->docs : gtm_map_new();
    l->sorted_count = 0;
    if (!status.ok || !l->docs ||
        gtm_store_list(l->c->host->store, GTM_LOAD_KEY_PREFIX, on_entry, l) || l->sorted_count == 0)
        return;
    qsort(l->sorted, l->sorted_count, sizeof(void *), newest_first);
    for (size_t d = 0; d < l->sorted_count; d++)
        for (size_t i = 0; i < l->sorted[d]->count; i++)
            gtm_load_add(&l->c->world.memory[l->sorted[d]->entries[i].site].report,
                         &l->sorted[d]->entries[i].report);
}
