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

static void table_free(struct gtm_overlay *overlay)
{
    struct records__table *table = (struct records__table *)overlay;
    for (size_t i = 0; i < overlay->count; i++)
        records__set_unref(records__at(table, i));
    gtm_free((void *)overlay->sets);
    gtm_free(table);
}

void records__table_unref(struct records__table *table)
{
    gtm_overlay_unref(table ? &table->overlay : NULL);
}

static void append(struct records__table *table, struct records__set *set)
{
    table->overlay.sets[table->overlay.count++] = &records__set_ref(set)->is.dns;
    table->sum += set->print;
    table->bytes += set->bytes;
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
    struct records__table *out = gtm_calloc(1, sizeof(*out));
    struct records__set ***order = gtm_calloc(count + 1, sizeof(*order));
    if (out)
        out->overlay.sets = gtm_calloc(had + count + 1, sizeof(struct dns_overlay_set *));
    if (!out || !order || !out->overlay.sets) {
        gtm_free(out ? (void *)out->overlay.sets : NULL);
        gtm_free(out);
        gtm_free(order);
        return NULL;
    }
    atomic_init(&out->overlay.refs, 1);
    out->overlay.free = table_free;
    for (size_t i = 0; i < count; i++)
        order[i] = &entries->sets[i];
    qsort(order, count, sizeof(*order), by_key);
    for (size_t i = 0; i < count; i++) {
        struct records__set *set = *order[i];
        const struct dns_overlay_set *key = &set->is.dns;
        if (i + 1 < count && records__compare(*order[i + 1], key->name, key->type) == 0)
            continue;
        for (size_t to = records__seek(table, key->name, key->type); at < to; at++)
            append(out, records__at(table, at));
        at += at < had && records__compare(records__at(table, at), key->name, key->type) == 0;
        if (key->count)
            append(out, set);
    }
    for (; at < had; at++)
        append(out, records__at(table, at));
    gtm_free(order);
    return out;
}
