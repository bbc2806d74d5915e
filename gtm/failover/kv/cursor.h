/* SPDX-License-Identifier: Apache-2.0
 *
 * Classes of keys, and the cursor: the one key in a copy that says what the copy is. It is written
 * in every transaction that changes the copy, and each of those holds only if the cursor is the one
 * that was read. So whoever believes that it is their turn can do no harm. Pure.
 */
#ifndef GTM_FAILOVER_KV_CURSOR_H
#define GTM_FAILOVER_KV_CURSOR_H

#include "gtm/etcdc/etcdc.h"

/* Keys from the octet 0xff on are gtm's; no text begins with it. */
#define KV_OWN_KEYS   "\xff"
#define KV_CURSOR_KEY KV_OWN_KEYS "gtm/cursor"
#define KV_DEAD_KEYS  KV_OWN_KEYS "gtm/dead/"
#define KV_ID_KEYS    KV_OWN_KEYS "gtm/id/"
#define KV_NO_KEYS    KV_OWN_KEYS "gtm/no/"

#define KV_CLASSES_MAX  8u
#define KV_KEY_MAX      4000u /* a longer one, of another client, is a dead letter */
#define KV_BY_BYTES     160u
#define KV_LAYOUT_BYTES 17u

/* A key or the bound of a range, in memory of its own. */
struct kv_key {
    size_t n;
    uint8_t p[ETCDC_KEY_MAX];
};
static inline struct etcdc_buf kv_buf(const struct kv_key *key)
{
    return etcdc_bytes(key->p, key->n);
}
int kv_compare(struct etcdc_buf a, struct etcdc_buf b);
bool kv_begins(struct etcdc_buf key, struct etcdc_buf prefix);
/* prefix + key, the latter cut to what can be the bound of a range. Returns out's octets. */
struct etcdc_buf kv_key_set(struct kv_key *out, const char *prefix, struct etcdc_buf key);
/* The first key behind it; behind all that begin alike when it is too long. */
void kv_key_next(struct kv_key *out, struct etcdc_buf key);
/* The range of users' keys with that prefix. */
void kv_key_range(const char *prefix, struct kv_key *ret_from, struct kv_key *ret_end);

/* The last has no prefix: all other keys. A key belongs to the first whose prefix it has. */
struct kv_classes {
    const char *prefixes[KV_CLASSES_MAX]; /* borrowed */
    unsigned count;
    char layout[KV_LAYOUT_BYTES]; /* differs when they do */
};
unsigned kv_class_of(const struct kv_classes *classes, struct etcdc_buf key);
/* Lowers *end to where the class may change behind `from`. */
void kv_class_until(const struct kv_classes *classes, struct etcdc_buf from, struct kv_key *end);

struct kv_position {
    int64_t revision; /* the class is as it was in the source then; 0 = not filled yet */
    /* While a change comes that one transaction cannot hold: the copy's own revision at which the
     * class is whole. Else 0. */
    int64_t held;
    int64_t at_ms; /* Unix time at which the source had nothing newer; 0 = unknown */
};
struct kv_cursor {
    uint64_t source; /* cluster id */
    char layout[KV_LAYOUT_BYTES];
    char by[KV_BY_BYTES]; /* who wrote it: "node/run" */
    bool dead;            /* there may be dead letters */
    bool halted;          /* the source went back behind it */
    unsigned count;
    struct kv_position classes[KV_CLASSES_MAX];
};
/* New; NULL: out of memory. */
char *kv_cursor_print(const struct kv_cursor *cursor);
/* False: damaged, or of a later version. */
bool kv_cursor_parse(struct etcdc_buf text, struct kv_cursor *ret);

/* Where a listing goes on: "REVISION.HEX". New; NULL: out of memory. */
char *kv_page_print(int64_t revision, struct etcdc_buf from);
bool kv_page_parse(const char *text, int64_t *ret_revision, struct kv_key *ret_from);

#endif
