/* SPDX-License-Identifier: Apache-2.0
 *
 * The groups of a store, parsed and kept up to date, for agents, controllers and the API. A group
 * exists while its `spec` does. Each document is parsed when it is first read after a change. The
 * store must be one over etcd. Call everything on the thread of the store's loop.
 */
#ifndef GTM_REPLICATION_STORE_TABLE_H
#define GTM_REPLICATION_STORE_TABLE_H

#include "gtm/base/clock.h"
#include "gtm/base/json.h"
#include "gtm/base/loop.h"
#include "gtm/coord/store.h"
#include "replication/core/failover/machine.h"

#define REPL_KEY_BYTES 160

struct repl_table;

struct repl_table_opts {
    struct gtm_loop *loop;         /* borrowed, as are all pointers here */
    const struct gtm_clock *clock; /* NULL = the system's */
    struct gtm_store *store;
    /* Called from the loop, without delay but after the whole transaction, when a document of that
     * group has changed, come or gone. Also called once for each group at the beginning. May be
     * NULL. */
    void (*changed)(void *ctx, const char *group);
    void *ctx;
    bool detects_cuts; /* sets view.cut_off (cut.h), and calls `changed` when that changes */
};
/* Returns a table that watches the store, or NULL when out of memory. */
struct repl_table *repl_table_new(const struct repl_table_opts *opts);
/* Frees a table, or NULL. Call it before the store is closed. */
void repl_table_free(struct repl_table *table);

/* One group as it was read. Its pointers are valid until control returns to the loop. */
struct repl_group {
    struct repl_view view;
    int64_t spec_revision, own_revision, sync_revision; /* 0 = absent */
    bool trial;           /* its spec is a trial; then it has neither own nor sync */
    uint64_t trial_ms;    /* when the trial was seen to be written; 0 = it was not */
    const char *unparsed; /* names a report or vote that does not parse and is left out; or NULL */
};
/* Reads a group. Returns GTM_ENOTFOUND if it has no spec. Returns GTM_EPARSE if spec, own or sync
 * cannot be read or only one of the last two is there, and GTM_ENOMEM; nothing may then be decided.
 * err may be NULL. Documents that came with a listing after etcd was unreachable are of unknown
 * age. */
int repl_table_get(struct repl_table *table, const char *group, struct repl_group *ret,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* Does the same by the group's trial (replication/core/checks/adopt.h). GTM_ENOTFOUND if it has a
 * spec. */
int repl_table_get_trial(struct repl_table *table, const char *group, struct repl_group *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* Calls `visit` with the name of each group that has a spec. */
void repl_table_each(struct repl_table *table, void (*visit)(void *arg, const char *group),
                     void *arg);

/* How many groups are moving (repl_is_moving), and how many of those for a drill. */
struct repl_moving {
    unsigned all, drills;
};
/* Returns those numbers. They are cached until a `spec` or `own` changes, or `stamp` does. */
struct repl_moving repl_table_moving(struct repl_table *table, int64_t stamp);

/* Writes "group/GROUP/WHAT", with "/NAME" unless that is NULL. Returns out. */
const char *repl_key(const char *group, const char *what, const char *name,
                     char out[REPL_KEY_BYTES]);

/* Writes the key of a member's tally (replication/core/drills/ledger.h), which is under the prefix
 * that its agent may write. Returns out. */
const char *repl_tally_key(const char *group, const char *member, char out[REPL_KEY_BYTES]);

/* Returns the entry of a key. That of an absent one is all zero, so it has GTM_STORE_ABSENT. */
struct gtm_store_entry repl_store_entry(const struct gtm_store *store, const char *key);

/* Returns the `own` of an epoch as new JSON, since repl_own_parse would fail on members that have
 * left. NULL: that epoch never became ACTIVE. */
struct gtm_json *repl_lineage_read(const struct gtm_store *store, const char *group, int64_t epoch);

/* A change as the steps of a commit, without its operation. They require that spec, own and sync
 * are still as they were read, whether or not they are written. */
#define REPL_WRITES_MAX 4
struct repl_writes {
    size_t count;
    struct gtm_store_change changes[REPL_WRITES_MAX];
    char keys[REPL_WRITES_MAX][REPL_KEY_BYTES];
    char *own, *sync;
};
/* Fills *ret for a change that was decided on `group`. Returns GTM_ENOMEM; after GTM_OK the caller
 * must call repl_writes_fini. *ret points into itself, so it must not be copied. */
int repl_writes_init(const struct repl_group *group, const struct repl_change *change,
                     struct repl_writes *ret) GTM_MUST_CHECK;
void repl_writes_fini(struct repl_writes *writes);

#endif
