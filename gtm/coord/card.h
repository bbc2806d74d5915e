/* SPDX-License-Identifier: Apache-2.0
 *
 * What tells one copy of the store from another: whose it is, and how far it has come. All of it
 * stands in four keys, so a node's copy and an etcd are described alike. Pure; plain data.
 *
 * Each epoch has an id of its own. store/id names those that it has followed, the latest first,
 *
 *     "before":[{"id":HEX,"revision":N}, …]
 *
 * so that a copy from before a restore can be told from another cluster's.
 */
#ifndef GTM_COORD_CARD_H
#define GTM_COORD_CARD_H

#include "gtm/base/json.h"
#include "gtm/base/sha.h"
#include "gtm/coord/store.h"

#define GTM_STORE_ID_BYTES      33
#define GTM_STORE_FOREBEARS_MAX 16 /* the oldest give way */
#define GTM_STORE_CARD_KEYS     4

struct gtm_store_forebear {
    char id[GTM_STORE_ID_BYTES];
    int64_t revision; /* up to which a recovery has taken it over; 0 = it was no recovery */
};
struct gtm_store_forebears {
    struct gtm_store_forebear list[GTM_STORE_FOREBEARS_MAX];
    unsigned count;
};

/* 0 and "": there is none, or it cannot be read. */
struct gtm_store_card {
    uint64_t cluster_id;
    int64_t revision;
    int64_t epoch, id_revision;
    char id[GTM_STORE_ID_BYTES];
    struct gtm_store_forebears before;
    bool restoring;
    char writer[64];             /* the node that wrote store/id */
    int64_t audit, view, intent; /* the last entry, the verdicts' number, the revision in force */
    char audit_hash[GTM_SHA256_HEX_BYTES];
    int64_t audit_revision; /* that wrote the last entry; not in a node's word */
    bool intent_damaged;    /* intent/cur is there, and cannot be read; the same */
    bool alone; /* of an etcd only: it has a quorum, though most endpoints are not part of it */
    /* Of a node's copy only. */
    bool follows, refuses;        /* the etcd that it hears now */
    bool was_ahead;               /* it has refused an older state of its own store */
    int64_t changed_ms, heard_ms; /* its last change, and a quorum's last word; Unix time */
};

extern const char *const gtm_store_card_keys[GTM_STORE_CARD_KEYS];
/* Other keys than those change nothing. */
void gtm_store_card_take(struct gtm_store_card *card, const struct gtm_store_entry *entry);

/* NULL: it is not among them. */
const struct gtm_store_forebear *gtm_store_forebear(const struct gtm_store_forebears *all,
                                                    const char *id);
/* Has one store followed the other, or have both followed a third? */
bool gtm_store_cards_akin(const struct gtm_store_card *a, const struct gtm_store_card *b);
/* Adds the card's store, taken over up to that revision, and its forebears; none twice. */
void gtm_store_forebears_add(struct gtm_store_forebears *all, const struct gtm_store_card *card,
                             int64_t revision);
/* The member "before" of an object. What is no forebear is passed over. */
void gtm_store_forebears_print(const struct gtm_store_forebears *all, struct gtm_json *object);
void gtm_store_forebears_parse(const struct gtm_json *object, struct gtm_store_forebears *ret);

#endif
