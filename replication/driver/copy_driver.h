/* SPDX-License-Identifier: Apache-2.0
 *
 * Makes and removes the temporary copy of a standby with which a drill tests a restore
 * (replication/core/drills/copy.h). The member's own files are only read. Calls block, and share
 * nothing with the member's driver, so they may come from another thread. That thread must outlive
 * the copy, whose processes end with it.
 */
#ifndef GTM_REPLICATION_DRIVER_COPY_DRIVER_H
#define GTM_REPLICATION_DRIVER_COPY_DRIVER_H

#include "replication/core/drills/copy.h"

#include <stdatomic.h>

struct gtm_node_member;

/* The arguments of one call, which only borrows them. */
struct repl_copy_call {
    const char *data, *state;  /* the member's folders, as in repl_driver_opts; absolute */
    const char *folder;        /* for `measure`, where copies are made; else the copy's own */
    const atomic_bool *cancel; /* set by another thread: end soon */
    /* For `make` only. */
    const struct gtm_node_member *config; /* the member's entry in the agent's file, or NULL */
    const struct repl_spec *spec;
    int me;
    uint64_t system_id;
    uint32_t timeline;                   /* the primary's */
    const _Atomic uint64_t *primary_lsn; /* kept up to date meanwhile; 0 = not known */
    const struct repl_copy_order *order;
    void (*on_progress)(void *ctx, const struct repl_copy *copy); /* on the calling thread */
    void *ctx;
};

struct repl_copy_ops {
    /* Finds out whether a copy would fit. It updates ret->data_bytes only with `sizes`, since that
     * reads every folder of the database. */
    void (*measure)(const struct repl_copy_call *call, bool sizes, struct repl_copy_space *ret);
    /* Makes and tests the copy. *copy must be at the step COPYING, and gets the result in `end`. If
     * this process dies meanwhile, the copy removes itself. */
    void (*make)(const struct repl_copy_call *call, struct repl_copy *copy);
    /* Removes whatever is in the copy's folder, also from an earlier run. Returns 0 only if it has
     * verified that no process and no file is left. */
    int (*remove)(const struct repl_copy_call *call, struct gtm_error *err);
};

extern const struct repl_copy_ops repl_postgresql_copies;

#endif
