/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys, classes of keys, and the cursor of a copy. A class is the keys with one configured prefix;
 * each class is copied at its own pace, and earlier ones have priority.
 *
 * The cursor is the one key in a copy that says where the copy comes from and how far each class
 * has got. Every transaction that changes the copy writes it, and holds only if the cursor is still
 * the one that was read. So two nodes that both believe that they feed a copy can do no harm.
 *
 * All functions are pure, for any thread, and borrow their arguments.
 */
#ifndef GTM_FAILOVER_KV_CURSOR_H
#define GTM_FAILOVER_KV_CURSOR_H

#include "gtm/etcdc/etcdc.h"

/* Keys from the byte 0xff on are gtm's; no UTF-8 text begins with it. Beside the cursor they are
 * dead letters (notes of keys that a copy has refused), the ids of writes that were applied, and
 * closed ids: those of writes whose condition failed. */
#define KV_OWN_KEYS    "\xff"
#define KV_CURSOR_KEY  KV_OWN_KEYS "gtm/cursor"
#define KV_DEAD_KEYS   KV_OWN_KEYS "gtm/dead/"
#define KV_ID_KEYS     KV_OWN_KEYS "gtm/id/"
#define KV_CLOSED_KEYS KV_OWN_KEYS "gtm/no/"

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
/* Compares bytewise, in etcd's order. Returns less than, equal to or more than 0. */
int kv_compare(struct etcdc_buf a, struct etcdc_buf b);
bool kv_has_prefix(struct etcdc_buf key, struct etcdc_buf prefix);
/* Sets *out to prefix + key, and returns its bytes. A longer key is cut to KV_KEY_MAX + 1 bytes, so
 * that it can be the bound of a range. `key` may point into *out. */
struct etcdc_buf kv_key_set(struct kv_key *out, const char *prefix, struct etcdc_buf key);
/* Sets *out to the first key after `key`. If that is too long: to the first after all keys that
 * begin alike. */
void kv_key_next(struct kv_key *out, struct etcdc_buf key);
/* Gives the range of the keys with that prefix; for "", of all users' keys. Its end is
 * exclusive. */
void kv_key_range(const char *prefix, struct kv_key *ret_from, struct kv_key *ret_end);

/* A group's classes. A key belongs to the first whose prefix it has. The last has the prefix "",
 * and so takes all other keys. */
struct kv_classes {
    const char *prefixes[KV_CLASSES_MAX]; /* borrowed */
    unsigned count;
    char layout[KV_LAYOUT_BYTES]; /* a hash of the prefixes */
};
/* Returns the index of the key's class. */
unsigned kv_class_of(const struct kv_classes *classes, struct etcdc_buf key);
/* Lowers *end to the first key after `from` at which the class may change. */
void kv_class_until(const struct kv_classes *classes, struct etcdc_buf from, struct kv_key *end);

/* How far one class of a copy has got. */
struct kv_position {
    int64_t revision; /* of the source, whose state the class has; 0 = not filled yet */
    /* While a change arrives that needs several transactions: the copy's own revision at which the
     * class was last consistent, and at which it is read. Otherwise 0. */
    int64_t held;
    int64_t at_ms; /* Unix time at which the source had nothing newer; 0 = unknown */
};
/* The value of KV_CURSOR_KEY. The source is the group's etcd cluster. */
struct kv_cursor {
    uint64_t source; /* cluster id */
    char layout[KV_LAYOUT_BYTES];
    char by[KV_BY_BYTES]; /* who wrote it: "node/run" */
    bool dead;            /* there may be dead letters */
    bool halted;          /* the source was found behind the copy, which is fed no more */
    unsigned count;
    struct kv_position classes[KV_CLASSES_MAX];
};
/* Returns the cursor as JSON, for gtm_free; or NULL when memory runs out. */
char *kv_cursor_print(const struct kv_cursor *cursor);
/* Returns false if the text is damaged, or of a later version. */
bool kv_cursor_parse(struct etcdc_buf text, struct kv_cursor *ret);

/* Returns the token with which a listing continues, "REVISION.HEX", for gtm_free; or NULL when
 * memory runs out. */
char *kv_page_print(int64_t revision, struct etcdc_buf from);
/* Reads such a token, which may come from a client. Returns false if it is malformed. */
bool kv_page_parse(const char *text, int64_t *ret_revision, struct kv_key *ret_from);

#endif
