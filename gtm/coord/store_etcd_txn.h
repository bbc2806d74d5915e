/* SPDX-License-Identifier: Apache-2.0
 *
 * A commit on its way through etcd, between store_etcd_commit.c and store_etcd_outcome.c.
 *
 * Every commit also moves a key of this node's own, "acts/<node>/<slot>", from the revision that it
 * is known to have to a value that no other commit writes. So when an answer is lost, what is there
 * tells whether the commit happened; and where it has not, moving the key once more makes sure that
 * it never will. For the same reason it may be sent several times over, and happens once at most.
 * The client does that when an answer is overdue or etcd has a new leader (ETCDC_IDEMPOTENT).
 */
#ifndef GTM_COORD_STORE_ETCD_TXN_H
#define GTM_COORD_STORE_ETCD_TXN_H

#include "gtm/coord/store_etcd_int.h"

enum etcd__stage {
    ETCD__SEND = 0, /* to be sent (again), not before next_ms */
    ETCD__SENT,
    ETCD__LOOK, /* the answer was lost: to be looked at, not before next_ms */
    ETCD__LOOKING,
    ETCD__WAIT, /* the outcome is known; until the copy shows it */
    ETCD__DONE
};

struct etcd__txn {
    struct etcd__txn *next;
    struct etcd__store *store;
    struct coord__commit *commit;
    enum etcd__stage stage;
    unsigned slot, slot_tries;
    uint64_t id;
    uint64_t next_ms, late_ms, give_up_ms, wait_until_ms;
    bool can_wait; /* others overtake it in the queue */
    bool marked;   /* its keys, in store->busy */
    bool leased;   /* it writes something with this node's lease */
    bool maybe;    /* a copy of it whose answer is not known may have happened, or may yet */
    bool amended;  /* a copy with another value was taken off the wire */
    int64_t as_of; /* WAIT: until the copy is of this revision, or shows: */
    int64_t see[]; /* each change's key at this revision or a later one, ABSENT, or as ANY */
};

struct etcdc_buf etcd__slot_key(const struct etcd__store *store, unsigned slot,
                                char out[COORD__KEY_BYTES]);
void etcd__slot_value(const struct etcd__txn *txn, const char *word, char out[64]);
/* The outcome is known (commit->err and ->revision say it): frees the slot and the keys. */
void etcd__settled(struct etcd__txn *txn, enum etcd__stage stage);
/* It has happened, with this revision. */
void etcd__happened(struct etcd__txn *txn, int64_t revision);
/* Does the slot's key (may be NULL) have that word of this commit? */
bool etcd__slot_says(const struct etcd__txn *txn, const struct etcdc_kv *kv, const char *word);
/* Ends it with "may have happened". */
void etcd__nobody_knows(struct etcd__txn *txn, const char *why);
/* Looks what became of it. */
void etcd__look(struct etcd__txn *txn);

#endif
