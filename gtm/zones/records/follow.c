/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the store and the tables: following it, and writing to it. See records_int.h.
 */
#include "gtm/zones/records/records_int.h"

#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/coord/peek.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS 12 /* of a page's number */

void records__key(const char *zone, const char *last, char out[RECORDS__KEY_BYTES])
{
    /* Cut, it would be another zone's; no store takes an empty one. */
    if (snprintf(out, RECORDS__KEY_BYTES, RECORDS__PREFIX "%s/%s", zone, last) >=
        (int)RECORDS__KEY_BYTES)
        out[0] = '\0';
}

static void page_key(const char *zone, uint64_t number, char out[RECORDS__KEY_BYTES])
{
    char last[24];
    snprintf(last, sizeof(last), "%0*" PRIu64, DIGITS, number);
    records__key(zone, last, out);
}

void records__zone_free(void *zone)
{
    struct records__zone *z = zone;
    records__table_unref(z->table);
    gtm_free(z->name);
    gtm_free(z);
}

int records__note(void *records, const struct gtm_store_entry *entry)
{
    struct gtm_records *r = records;
    const char *from = entry->key + strlen(RECORDS__PREFIX), *end = strrchr(from, '/');
    char name[RECORDS__KEY_BYTES];
    uint8_t apex[DNS_NAME_MAX];
    size_t len = 0;
    snprintf(name, sizeof(name), "%.*s", end ? (int)(end - from) : 0, from);
    struct records__zone *z = gtm_map_get(r->zones, name);
    if (!z &&
        dns_name_parse(name, strlen(name), NULL, apex, &len, &(struct gtm_error){0}) != GTM_OK)
        return GTM_OK; /* of no zone */
    if (!z) {
        z = gtm_calloc(1, sizeof(*z));
        if (!z || !(z->name = gtm_strdup(name)) || gtm_map_put(r->zones, name, z, NULL) != GTM_OK) {
            gtm_free(z ? z->name : NULL);
            gtm_free(z);
            return GTM_ENOMEM;
        }
        dns_name_lower(apex, z->apex);
    }
    z->dirty = true;
    return GTM_OK;
}

/* --- the keys of one zone --- */

struct keys {
    char prefix[RECORDS__KEY_BYTES];
    struct gtm_store_entry head; /* key NULL: there is none */
    struct records__page *pages;
    size_t count, cap;
};

static int collect(void *arg, const struct gtm_store_entry *entry)
{
    struct keys *keys = arg;
    size_t len = strlen(keys->prefix);
    if (strncmp(entry->key, keys->prefix, len) != 0)
        return GTM_OK;
    const char *last = entry->key + len;
    if (strcmp(last, RECORDS__HEAD) == 0)
        keys->head = *entry;
    if (strlen(last) != DIGITS || strspn(last, "0123456789") != DIGITS)
        return GTM_OK;
    if (GTM_GROW(keys->pages, keys->cap, keys->count + 1) != GTM_OK)
        return GTM_ENOMEM;
    keys->pages[keys->count++] =
        (struct records__page){strtoull(last, NULL, 10), entry->value, entry->value_len};
    return GTM_OK;
}

static int list_keys(const struct gtm_records *r, const char *zone, struct keys *ret)
{
    *ret = (struct keys){0};
    records__key(zone, "", ret->prefix);
    return gtm_store_list(r->store, ret->prefix, collect, ret);
}

/* --- reading --- */

static void note_damage(struct gtm_records *r, struct records__zone *z, const struct gtm_error *err)
{
    if (err->code && !z->damage.code) {
        z->damaged_ms = gtm_wall_ms(r->opts.clock);
        gtm_log(GTM_LOG_ERROR, "records", "what is stored of the zone cannot be read",
                gtm_kv_str("zone", z->name), gtm_kv_str("error", err->text));
    }
    z->damage = *err;
}

/* Takes the table. When the store has gone back the version does not: secondaries would keep what
 * they have. records__tidy then tells the others. */
static void take_table(struct gtm_records *r, struct records__zone *z, struct records__table *table)
{
    const struct records__table *was = z->table;
    bool same = was && was->sum == table->sum && records__count(was) == records__count(table);
    uint64_t least = was ? was->overlay.version + !same : 0;
    table->overlay.version = z->head.version > least ? z->head.version : least;
    if (same && table->overlay.version == least) {
        records__table_unref(table);
        return;
    }
    records__table_unref(z->table);
    z->table = table;
    r->news = true;
}

static void read_zone(struct gtm_records *r, struct records__zone *z, const struct keys *keys)
{
    struct records__stored stored = {z->apex, {.first = 1}, keys->pages, keys->count};
    struct records__table *table = NULL;
    struct gtm_error err = {0}, head_err = {0};
    if (keys->head.key && records__head_parse(keys->head.value, keys->head.value_len, &stored.head,
                                              &head_err) != GTM_OK)
        gtm_error_wrap(&head_err, "its head");
    else if (!keys->head.key && keys->count)
        gtm_error_set(&head_err, GTM_ECORRUPT, "its head is gone");
    if (head_err.code == GTM_ENOMEM)
        return;
    if (head_err.code) /* for a node that has nothing better: all pages */
        stored.head = (struct records__head){
            .first = 1, .last = keys->count ? keys->pages[keys->count - 1].number : 0};
    /* With the same head, somebody else has written a page. */
    bool follows = !z->damage.code && keys->head.revision != z->revision;
    if (records__read(&stored, follows ? z->table : NULL, z->head.last, &table, &err) == GTM_ENOMEM)
        return;
    note_damage(r, z, head_err.code ? &head_err : &err);
    z->dirty = false;
    z->head = stored.head;
    z->revision = keys->head.revision;
    if (z->damage.code && z->table)
        records__table_unref(table);
    else
        take_table(r, z, table);
    z->untidy = !z->damage.code &&
                (z->head.version < z->table->overlay.version || records__untidy(&stored, z->table));
}

void records__follow(struct gtm_records *r)
{
    const char *name = NULL;
    void *value = NULL;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);) {
        struct records__zone *z = value;
        struct keys keys;
        if (!z->dirty)
            continue;
        if (list_keys(r, name, &keys) == GTM_OK) /* else it stays dirty, for the next second */
            read_zone(r, z, &keys);
        gtm_free(keys.pages);
    }
}

/* --- before a hand-over --- */

struct peeked {
    struct gtm_records *r;
    struct gtm_store_entry *entries;
    size_t count, cap;
};

static int keep_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct peeked *p = arg;
    if (GTM_GROW(p->entries, p->cap, p->count + 1) != GTM_OK)
        return GTM_ENOMEM;
    struct gtm_store_entry *copy = &p->entries[p->count++];
    *copy = (struct gtm_store_entry){gtm_strdup(entry->key),
                                     gtm_strndup(entry->value, entry->value_len), entry->value_len,
                                     entry->revision};
    return copy->key && copy->value ? records__note(p->r, entry) : GTM_ENOMEM;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct gtm_store_entry *)a)->key,
                  ((const struct gtm_store_entry *)b)->key);
}

void gtm_records_peek(struct gtm_records *r)
{
    const struct gtm_node *node = r->opts.now->node;
    struct peeked p = {.r = r};
    struct gtm_error err = {0};
    const char *name = NULL;
    void *value = NULL;
    /* What is missed here comes with the store, before anything is answered. */
    int rc = gtm_store_peek(node->data_dir, node->has_etcd, RECORDS__PREFIX, keep_entry, &p, &err);
    if (rc == GTM_OK && p.count)
        qsort(p.entries, p.count, sizeof(*p.entries), by_key);
    for (size_t it = 0; rc == GTM_OK && gtm_map_next(r->zones, &it, &name, &value);) {
        struct keys keys = {0};
        records__key(name, "", keys.prefix);
        for (size_t i = 0; rc == GTM_OK && i < p.count; i++)
            rc = collect(&keys, &p.entries[i]);
        if (rc == GTM_OK)
            read_zone(r, value, &keys);
        ((struct records__zone *)value)->revision = GTM_STORE_ABSENT; /* not of the store's */
        gtm_free(keys.pages);
    }
    for (size_t i = 0; i < p.count; i++) {
        gtm_free((void *)(uintptr_t)p.entries[i].key);
        gtm_free((void *)(uintptr_t)p.entries[i].value);
    }
    gtm_free(p.entries);
}

/* --- writing --- */

#define CHANGES_MAX (1 + RECORDS__WRITES_MAX + RECORDS__DROPS_MAX)

static int commit_plan(struct gtm_records *r, const struct records__commit *c,
                       const struct records__plan *plan)
{
    struct gtm_store_change changes[CHANGES_MAX];
    char(*keys)[RECORDS__KEY_BYTES] = gtm_calloc(CHANGES_MAX, sizeof(*keys));
    size_t n = 1;
    if (!keys)
        return GTM_ENOMEM;
    records__key(c->name, RECORDS__HEAD, keys[0]);
    changes[0] =
        (struct gtm_store_change){.key = keys[0],
                                  .value = plan->head_text,
                                  .value_len = strlen(plan->head_text),
                                  .expect = c->zone ? c->zone->revision : GTM_STORE_ABSENT};
    /* lint: late - the head's guard holds for its pages */
    for (size_t i = 0; i < plan->writes_count; i++, n++) {
        page_key(c->name, plan->head.last - plan->writes_count + 1 + i, keys[n]);
        changes[n] = (struct gtm_store_change){.key = keys[n],
                                               .value = plan->writes[i].data,
                                               .value_len = plan->writes[i].len,
                                               .expect = GTM_STORE_ANY};
    }
    for (size_t i = 0; i < plan->drops_count; i++, n++) {
        page_key(c->name, plan->drops[i], keys[n]);
        changes[n] = (struct gtm_store_change){
            .kind = GTM_STORE_DELETE, .key = keys[n], .expect = GTM_STORE_ANY};
    }
    int rc = c->entry ? gtm_audit_commit(r->store, c->entry, changes, n, c->done, c->arg)
                      : gtm_store_commit(r->store, changes, n, c->done, c->arg);
    gtm_free(keys);
    return rc;
}

int records__commit(struct gtm_records *r, const struct records__commit *c, struct gtm_error *err)
{
    struct records__list entries = {0};
    struct records__plan plan = {0};
    struct keys keys;
    int rc = list_keys(r, c->name, &keys);
    if (rc == GTM_OK && c->decision)
        rc = records__entries(c->decision, &entries);
    const struct records__stored stored = {
        c->apex, c->zone ? c->zone->head : (struct records__head){.first = 1}, keys.pages,
        keys.count};
    if (rc == GTM_OK)
        rc = records__plan(&stored, c->zone ? c->zone->table : NULL, &entries, c->version,
                           c->decision && c->decision->empties, &plan, err);
    if (rc == GTM_OK)
        rc = commit_plan(r, c, &plan);
    if (rc != GTM_OK && !err->code)
        gtm_error_set(err, rc, "%s", gtm_err_text(rc));
    records__plan_fini(&plan);
    records__list_fini(&entries);
    gtm_free(keys.pages);
    return rc;
}

/* Whoever lost has seen another's commit by the next second. */
static void tidied(void *arg, const struct gtm_store_result *result)
{
    struct gtm_records *r = arg;
    (void)result;
    r->busy = false;
    gtm_timer_soon(r->look, 0);
}

void records__tidy(struct gtm_records *r)
{
    struct gtm_store_status status;
    const char *name = NULL;
    void *value = NULL;
    gtm_store_status(r->store, &status);
    for (size_t it = 0; status.ok && !r->busy && gtm_map_next(r->zones, &it, &name, &value);) {
        const struct records__zone *z = value;
        struct gtm_error err = {0};
        if (!z->untidy || z->dirty)
            continue;
        const struct records__commit commit = {.name = name,
                                               .apex = z->apex,
                                               .zone = z,
                                               .version = z->table->overlay.version,
                                               .done = tidied,
                                               .arg = r};
        r->busy = records__commit(r, &commit, &err) == GTM_OK;
        if (!r->busy)
            gtm_log_error(GTM_LOG_WARN, "records", "outdated pages stay for now", &err);
    }
}
