/* SPDX-License-Identifier: Apache-2.0
 *
 * How nodes share loads. A node that receives load reports writes their sums when they have
 * changed, at most every ten seconds. A key that exists is fresh, because it is leased and its node
 * drops stale sums from it. Without etcd, only a node's own reports count. See capacity_int.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/capacity_int.h"
#include "gtm/capacity/load_doc.h"
#include "gtm/coord/docs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PUBLISH_MS  10000u
#define KEY_BYTES   (GTM_NAME_MAX + 32)
#define DOCS_MAX    100     /* of one node */
#define ENTRIES_MAX 2000000 /* that are kept of all nodes */

/* Another node's document, parsed. */
struct doc {
    int64_t revision;
    size_t count;
    struct gtm_load_entry *entries;
};

struct gtm__loads {
    struct gtm_capacity *c;
    struct gtm_docs docs;
    struct gtm_map *parsed; /* key → struct doc */
    size_t entries;
    uint64_t published_ms;
    bool dirty;          /* `written` may not be what the store has */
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
    l->docs = (struct gtm_docs){.store = c->host->store, .module = "capacity"};
    l->dirty = true;
    return l;
}

void gtm__loads_reset(struct gtm__loads *l)
{
    if (!l)
        return;
    gtm_map_free(l->parsed, free_doc);
    l->parsed = NULL;
    l->entries = 0;
    l->dirty = true;
}

void gtm__loads_free(struct gtm__loads *l)
{
    if (!l)
        return;
    gtm_docs_close(&l->docs);
    gtm__loads_reset(l);
    gtm_free(l->sorted);
    gtm_free(l);
}

/* --- publishing --- */

/* A store that fails is reported as a problem of its own. */
static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct gtm__loads *l = arg;
    l->dirty |= result->code != GTM_OK;
}

/* Each document has a commit of its own, since all together may be more than etcd takes at once.
 * Returns false when there is no document of this number, here or in the store. */
/* lint: late — a key of this node's own, which goes with its session. */
static bool publish_doc(struct gtm__loads *l, size_t n, bool changed)
{
    struct gtm__site_table *t = &l->c->table;
    size_t first = n * GTM_LOAD_DOC_SITES, sites = t->survey ? t->survey->all->sites_count : 0;
    size_t count = sites > first ? sites - first : 0;
    struct gtm_store_entry entry;
    struct gtm_buf text = {0};
    char key[KEY_BYTES];
    bool has_reports = false;
    snprintf(key, KEY_BYTES, GTM_LOAD_KEY_PREFIX "%s/%zu", l->c->host->now->node->name, n);
    bool stored = gtm_store_get(l->c->host->store, key, &entry) == GTM_OK;
    count = count < GTM_LOAD_DOC_SITES ? count : GTM_LOAD_DOC_SITES;
    for (size_t i = first; i < first + count; i++) {
        changed = changed || gtm_load_has_changed(&t->written[i], &t->own_reports[i]);
        has_reports = has_reports || t->own_reports[i].reporting > 0;
    }
    if (has_reports ? stored && !changed : !stored)
        return count > 0 || stored;
    if (has_reports) {
        gtm_load_doc_print(t->survey->all, t->own_reports, first, &text);
        memcpy(t->written + first, t->own_reports + first, count * sizeof(*t->own_reports));
    }
    const struct gtm_doc_write write = {.key = key,
                                        .text = text.failed ? NULL : text.data,
                                        .remove = !has_reports,
                                        .expect = GTM_STORE_ANY,
                                        .leased = has_reports};
    l->dirty |= gtm_docs_write(&l->docs, &write, on_written, l) != GTM_OK;
    l->published_ms = gtm_mono_ms(l->c->host->clock);
    gtm_buf_fini(&text);
    return true;
}

void gtm__loads_publish(struct gtm__loads *l)
{
    if (!l || gtm_docs_busy(&l->docs, NULL) ||
        (l->published_ms && gtm_mono_ms(l->c->host->clock) - l->published_ms < PUBLISH_MS))
        return;
    bool dirty = l->dirty;
    l->dirty = false;
    for (size_t n = 0; n < DOCS_MAX && publish_doc(l, n, dirty);)
        n++;
}

/* --- reading the other nodes' documents --- */

static struct doc *read_doc(struct gtm__loads *l, const struct gtm_store_entry *entry)
{
    struct doc *doc = gtm_map_get(l->parsed, entry->key);
    if (doc && doc->revision == entry->revision)
        return doc;
    if (!doc) {
        doc = gtm_map_put_new(l->parsed, entry->key, sizeof(*doc));
        if (!doc)
            return NULL;
    }
    l->entries -= doc->count;
    gtm_free(doc->entries);
    *doc = (struct doc){.revision = entry->revision};
    int rc = l->entries > ENTRIES_MAX
                 ? GTM_ELIMIT
                 : gtm_load_doc_parse(l->c->table.survey->all, entry->value, entry->value_len,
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
    if (!doc || GTM_GROW(l->sorted, l->sorted_cap, l->sorted_count + 1))
        return GTM_ENOMEM;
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
    if (l->parsed &&
        gtm_map_count(l->parsed) > 2 * l->sorted_count + 16) /* of nodes that are gone */
        gtm__loads_reset(l);
    l->parsed = l->parsed ? l->parsed : gtm_map_new();
    l->sorted_count = 0;
    if (!status.ok || !l->parsed ||
        gtm_store_list(l->c->host->store, GTM_LOAD_KEY_PREFIX, on_entry, l) || l->sorted_count == 0)
        return;
    qsort(l->sorted, l->sorted_count, sizeof(void *), newest_first);
    for (size_t d = 0; d < l->sorted_count; d++)
        for (size_t i = 0; i < l->sorted[d]->count; i++)
            gtm_load_add(&l->c->table.states[l->sorted[d]->entries[i].site].report,
                         &l->sorted[d]->entries[i].report);
}
