/* SPDX-License-Identifier: Apache-2.0
 *
 * What the simulated etcd (store.c) and its client library (store_client.c) share.
 */
#ifndef GTM_TESTS_SIM_GROUPS_STORE_H
#define GTM_TESTS_SIM_GROUPS_STORE_H

#include "gtm/coord/store.h"
#include "tests/sim/groups/world.h"

struct transaction {
    int host;
    uint32_t compares, writes; /* sets of keys */
    int64_t expected[KEYS];
    const void *documents[KEYS]; /* NULL deletes the key */
    bool lineage;                /* it adds a row to the lineage */
    const char *archive;         /* the evidence of an operation that ends; or NULL */
    gtm_store_done_fn *done;     /* may be NULL */
    void *arg;

    /* The rest belongs to store.c. */
    struct gtm_timer request, answer;
    uint32_t began_at, run;
    int restores, code;
    bool had_majority;
};

/* Copies the bytes into memory that lasts until the next seed. */
void *store_keep(const void *bytes, size_t size);
/* Documents never change, so their place in that memory serves as their revision. 0 = absent. */
int64_t store_revision_of(const void *document);
const void *store_document_at(int64_t revision);
const struct revision *store_revision(int number);
/* `done` is called once on the host's loop, unless its process ends first. */
void store_send(struct transaction *txn);
/* Calls the watches of that host's process. */
void store_client_notify(int host, bool group_changed, bool journal_changed);

#endif
