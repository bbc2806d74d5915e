/* SPDX-License-Identifier: Apache-2.0
 *
 * The groups of a store, parsed and kept up to date, for agents, controllers and whoever shows
 * them. A group is there while its `spec` is. Each document is parsed once, when it changes.
 * The thread of the store's loop; the store is one over etcd.
 */
#ifndef GTM_REPLICATION_STORE_TABLE_H
#define GTM_REPLICATION_STORE_TABLE_H

#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/coord/store.h"
#include "replication/core/machine.h"

#define REPL_KEY_BYTES 160

struct repl_table;

struct repl_table_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    const struct gtm_clock *clock;
    struct gtm_store *store;
    /* Something of that group has changed, come or gone: from the loop, without delay, after the
     * whole transaction. Also once for each that is there at the beginning. May be NULL. */
    void (*changed)(void *ctx, const char *group);
    void *ctx;
};
struct repl_table *repl_table_new(const struct repl_table_opts *opts); /* NULL: out of memory */
void repl_table_free(struct repl_table *table); /* before the store is closed; NULL is fine */

/* Borrowed until control returns to the loop. */
struct repl_group {
    struct repl_view view;
    int64_t spec_revision, own_revision, sync_revision; /* 0 = absent */
    bool trial;         /* its spec is one; then it has neither own nor sync */
    uint64_t trial_ms;  /* when that was seen to be written; 0 = it was not */
    const char *unread; /* a report or sighting that does not parse, and is left out; NULL = none */
};
/* GTM_ENOTFOUND; GTM_EPARSE, with err (may be NULL): spec, own or sync cannot be read, or only one
 * of the last two is there, so nothing may be decided. What came with a listing after the store was
 * not heard is of unknown age. */
int repl_table_get(struct repl_table *table, const char *group, struct repl_group *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* The same of a group that has no spec, by its trial (replication/core/adopt.h). */
int repl_table_get_trial(struct repl_table *table, const char *group, struct repl_group *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* By name. */
void repl_table_each(struct repl_table *table, void (*visit)(void *arg, const char *group),
                     void *arg);

/* How many groups are in flight (repl_moves); of them in drills. Counted anew only after a change,
 * or when `stamp` is another than last time. */
struct repl_moving {
    unsigned all, practised;
};
struct repl_moving repl_table_moving(struct repl_table *table, int64_t stamp);

/* "group/GROUP/WHAT", with "/NAME" unless that is NULL. Returns out. */
const char *repl_key(const char *group, const char *what, const char *name,
                     char out[REPL_KEY_BYTES]);

/* Of a member's tally (replication/core/ledger.h): under the prefix that its agent may write. */
const char *repl_tally_key(const char *group, const char *member, char out[REPL_KEY_BYTES]);

/* A change as steps of a commit, but for its operation: spec, own and sync must be as they were
 * read, written or not. */
#define REPL_WRITES_MAX 4
struct repl_writes {
    size_t count;
    struct gtm_store_change changes[REPL_WRITES_MAX];
    char keys[REPL_WRITES_MAX][REPL_KEY_BYTES];
    char *own, *sync;
};
/* GTM_ENOMEM; else repl_writes_fini. */
int repl_writes(const struct repl_group *group, const struct repl_change *change,
                struct repl_writes *ret) GTM_MUST_CHECK;
void repl_writes_fini(struct repl_writes *writes);

#endif
