/* SPDX-License-Identifier: Apache-2.0
 *
 * Sets, and the sorted table of a zone's. See table_int.h.
 */
#include "gtm/zones/records/table_int.h"

#include "dns/proof/chain.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define WASTED_SHARE 8 /* of a table's bytes, that lost sets may take */

static void *put(char **at, const void *data, size_t len)
{
    void *place = *at;
    if (len)
        memcpy(place, data, len);
    *at += len;
    return place;
}

struct records__set *records__set_new(const struct gtm_record_set *from)
{
    const char *owner = from->owner ? from->owner : "", *note = from->note ? from->note : "";
    size_t count = from->dns.count, name_len = dns_name_len(from->dns.name);
    size_t bytes = count * sizeof(struct dns_rdata) + name_len + strlen(owner) + strlen(note) + 2;
    for (size_t i = 0; i < count; i++)
        bytes += from->dns.rdatas[i].len;
    struct records__set *set = gtm_malloc(sizeof(*set) + bytes);
    if (!set)
        return NULL;
    struct dns_rdata *rdatas = (struct dns_rdata *)(void *)(set + 1);
    char *at = (char *)(rdatas + count);
    uint8_t *name = put(&at, from->dns.name, name_len);
    dns_name_lower(name, name);
    for (size_t i = 0; i < count; i++) {
        const struct dns_rdata *one = &from->dns.rdatas[i];
        rdatas[i] = (struct dns_rdata){put(&at, one->data, one->len), one->len};
    }
    set->is = *from;
    set->is.dns.name = name;
    set->is.dns.rdatas = rdatas;
    set->is.owner = put(&at, owner, strlen(owner) + 1);
    set->is.note = put(&at, note, strlen(note) + 1);
    atomic_init(&set->refs, 1);
    struct gtm_buf text = {0};
    records__entry_print(&set->is, &text);
    set->bytes = (uint32_t)text.len + 1;
    set->print = text.failed ? 0 : gtm_good_print(text.data, text.len);
    if (text.failed) {
        gtm_free(set);
        set = NULL;
    }
    gtm_buf_fini(&text);
    return set;
}

struct records__set *records__set_ref(struct records__set *set)
{
    if (set)
        atomic_fetch_add_explicit(&set->refs, 1, memory_order_relaxed);
    return set;
}

void records__set_unref(struct records__set *set)
{
    if (set && atomic_fetch_sub_explicit(&set->refs, 1, memory_order_acq_rel) == 1)
        gtm_free(set);
}

int records__compare(const struct records__set *set, const uint8_t *name, uint16_t type)
{
    int diff = dns_name_compare(set->is.dns.name, name);
    return diff ? diff : set->is.dns.type - type;
}

static bool text_fits(const char *text, size_t most)
{
    return strlen(text) <= most && gtm_store_value_ok(text, strlen(text));
}

int records__set_check(const struct gtm_record_set *set, struct gtm_error *err)
{
    size_t bytes = 0;
    uint16_t type = set->dns.type;
    if (type == 0 || type == DNS_TYPE_OPT || (type >= 128 && type <= 255))
        return gtm_error_set(err, GTM_EINVAL, "no zone can have records of this type");
    if (set->dns.ttl_s > DNS_CHAIN_TTL_MAX_S) /* the zone may be signed, now or later */
        return gtm_error_set(err, GTM_EINVAL, "a TTL is at most %d seconds", DNS_CHAIN_TTL_MAX_S);
    if (!set->owner[0] || !text_fits(set->owner, GTM_RECORDS_OWNER_MAX))
        return gtm_error_set(err, GTM_EINVAL, "an owner is 1 to %u bytes of UTF-8",
                             GTM_RECORDS_OWNER_MAX);
    if (!text_fits(set->note, GTM_RECORDS_NOTE_MAX))
        return gtm_error_set(err, GTM_EINVAL, "a note is at most %u bytes of UTF-8",
                             GTM_RECORDS_NOTE_MAX);
    if (type == DNS_TYPE_CNAME && set->dns.count > 1)
        return gtm_error_set(err, GTM_EINVAL, "a name has one CNAME at most");
    for (size_t i = 0; i < set->dns.count; i++)
        bytes += set->dns.rdatas[i].len;
    if (set->dns.count > GTM_RECORDS_SET_RECORDS || bytes > GTM_RECORDS_SET_BYTES)
        return gtm_error_set(err, GTM_ELIMIT,
                             "a set has at most %u records and %u octets: remove some first",
                             GTM_RECORDS_SET_RECORDS, GTM_RECORDS_SET_BYTES);
    return GTM_OK;
}

/* --- lists --- */

int records__list_add(struct records__list *list, struct records__set *set)
{
    if (!set || GTM_GROW(list->sets, list->cap, list->count + 1) != GTM_OK) {
        records__set_unref(set);
        return GTM_ENOMEM;
    }
    list->sets[list->count++] = set;
    return GTM_OK;
}

void records__list_fini(struct records__list *list)
{
    for (size_t i = 0; i < list->count; i++)
        records__set_unref(list->sets[i]);
    gtm_free(list->sets);
    *list = (struct records__list){0};
}

/* --- tables --- */

size_t records__count(const struct records__table *table)
{
    return table ? table->overlay.count : 0;
}

struct records__set *records__at(const struct records__table *table, size_t i)
{
    /* Its first member; only the count is written through it. */
    return (struct records__set *)(uintptr_t)table->overlay.sets[i];
}

size_t records__seek(const struct records__table *table, const uint8_t *name, uint16_t type)
{
    size_t low = 0, high = records__count(table);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (records__compare(records__at(table, middle), name, type) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct records__set *records__find(const struct records__table *table, const uint8_t *name,
                                   uint16_t type)
{
    size_t at = records__seek(table, name, type);
    return at < records__count(table) && records__compare(records__at(table, at), name, type) == 0
               ? records__at(table, at)
               : NULL;
}

/* References on the sets that a table has beyond those of the table before it. Counting all sets
 * for each table would take most of the time of a small change. */
struct records__holder {
    atomic_int refs;
    struct records__holder *before; /* NULL: it has all */
    struct records__list list;
    size_t wasted_bytes; /* with those before: for sets that the table does not have any more */
};

static void holder_unref(struct records__holder *holder)
{
    while (holder && atomic_fetch_sub_explicit(&holder->refs, 1, memory_order_acq_rel) == 1) {
        struct records__holder *before = holder->before;
        records__list_fini(&holder->list);
        gtm_free(holder);
        holder = before;
    }
}

/* Lets go of the sets that the table has lost. Without memory they stay for now. */
static void hold_all(struct records__table *table)
{
    struct records__list all = {0};
    if (GTM_GROW(all.sets, all.cap, table->overlay.count + 1) != GTM_OK)
        return;
    for (; all.count < table->overlay.count; all.count++)
        all.sets[all.count] = records__set_ref(records__at(table, all.count));
    holder_unref(table->holder->before);
    records__list_fini(&table->holder->list);
    table->holder->before = NULL;
    table->holder->list = all;
    table->holder->wasted_bytes = 0;
}

static void table_free(struct gtm_overlay *overlay)
{
    struct records__table *table = (struct records__table *)overlay;
    holder_unref(table->holder);
    gtm_free((void *)overlay->sets);
    gtm_free(table);
}

void records__table_unref(struct records__table *table)
{
    gtm_overlay_unref(table ? &table->overlay : NULL);
}

/* With the sums of `from` (may be NULL), and room for its sets and `more`. NULL: out of memory. */
static struct records__table *table_after(const struct records__table *from, size_t more)
{
    struct records__table *out = gtm_calloc(1, sizeof(*out));
    if (!out)
        return NULL;
    atomic_init(&out->overlay.refs, 1);
    out->overlay.free = table_free;
    out->overlay.sets =
        gtm_malloc((records__count(from) + more + 1) * sizeof(struct dns_overlay_set *));
    out->holder = gtm_calloc(1, sizeof(*out->holder));
    if (out->holder)
        atomic_init(&out->holder->refs, 1);
    if (!out->overlay.sets || !out->holder) {
        table_free(&out->overlay);
        return NULL;
    }
    if (from) {
        out->sum = from->sum;
        out->bytes = from->bytes;
        out->holder->before = from->holder;
        out->holder->wasted_bytes = from->holder->wasted_bytes + sizeof(*out->holder);
        atomic_fetch_add_explicit(&from->holder->refs, 1, memory_order_relaxed);
    }
    return out;
}

static void copy_sets(struct records__table *out, const struct records__table *table, size_t from,
                      size_t to)
{
    if (from < to)
        memcpy((void *)&out->overlay.sets[out->overlay.count],
               (const void *)&table->overlay.sets[from],
               (to - from) * sizeof(struct dns_overlay_set *));
    out->overlay.count += to - from;
}

/* Appends the entry in place of `old` (may be NULL). GTM_ENOMEM. */
static int replace(struct records__table *out, struct records__set *old, struct records__set *set)
{
    /* A page that is written again repeats sets. They keep their address, and so their nodes. */
    if (old && set->is.dns.count && old->print == set->print) {
        out->overlay.sets[out->overlay.count++] = &old->is.dns;
        return GTM_OK;
    }
    if (old) {
        out->sum -= old->print;
        out->bytes -= old->bytes;
        out->holder->wasted_bytes += old->bytes;
    }
    if (!set->is.dns.count)
        return GTM_OK;
    out->overlay.sets[out->overlay.count++] = &set->is.dns;
    out->sum += set->print;
    out->bytes += set->bytes;
    return records__list_add(&out->holder->list, records__set_ref(set));
}

/* Of places in a list: by name and type, and of equal ones the later behind. */
static int by_key(const void *a, const void *b)
{
    struct records__set *const *x = *(struct records__set *const *const *)a;
    struct records__set *const *y = *(struct records__set *const *const *)b;
    int diff = records__compare(*x, (*y)->is.dns.name, (*y)->is.dns.type);
    return diff ? diff : (x > y) - (x < y);
}

struct records__table *records__apply(const struct records__table *table,
                                      const struct records__list *entries)
{
    size_t had = records__count(table), at = 0, count = entries->count;
    struct records__table *out = table_after(table, count);
    struct records__set ***order = gtm_calloc(count + 1, sizeof(*order));
    int rc = out && order ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; rc == GTM_OK && i < count; i++)
        order[i] = &entries->sets[i];
    if (rc == GTM_OK)
        qsort(order, count, sizeof(*order), by_key);
    for (size_t i = 0; rc == GTM_OK && i < count; i++) {
        const struct dns_overlay_set *key = &(*order[i])->is.dns;
        if (i + 1 < count && records__compare(*order[i + 1], key->name, key->type) == 0)
            continue;
        size_t to = records__seek(table, key->name, key->type);
        bool there =
            to < had && records__compare(records__at(table, to), key->name, key->type) == 0;
        copy_sets(out, table, at, to);
        at = to + there;
        rc = replace(out, there ? records__at(table, to) : NULL, *order[i]);
    }
    gtm_free(order);
    if (rc != GTM_OK) {
        records__table_unref(out);
        return NULL;
    }
    copy_sets(out, table, at, had);
    if (out->holder->wasted_bytes > out->bytes / WASTED_SHARE)
        hold_all(out);
    return out;
}
