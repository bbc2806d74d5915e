/* SPDX-License-Identifier: Apache-2.0
 *
 * Builds a whole driver (driver.h) from five verbs, for a store that somebody else runs and
 * configures: inspect, seal, promote, demote and follow. Such a store knows nothing of gtm's
 * generations (timelines) and epochs. This driver keeps them, in the file `mind.json` of the state
 * folder, and measures the lags in time that bound a loss.
 *
 * What a verb returns is only a hint. The driver inspects the store for a moment afterwards, and
 * the verb has succeeded only if its result shows. A verb may be repeated, and must end soon after
 * call->cancel is set. Threads and errors are as in driver.h.
 */
#ifndef GTM_REPLICATION_DRIVER_MANAGED_H
#define GTM_REPLICATION_DRIVER_MANAGED_H

#include "replication/driver/driver.h"

/* What a store reports of itself. `inspect` gets it zeroed, with `upstream` REPL_NOBODY. */
struct repl_observation {
    enum repl_role role;
    bool writer;         /* neither PRIMARY nor STANDBY: it may take writes without a promotion */
    bool writer_unknown; /* … or it does not say: then it may, if it was the primary last */
    uint64_t system_id;  /* the same for all copies of its data; 0 = it does not say */
    /* PRIMARY: of its last write. STANDBY: of the last that it holds. All members count alike,
     * and a promotion goes on from there. */
    uint64_t position;
    bool unreachable; /* its address in the spec does not lead to it, or only since a moment */

    /* STANDBY */
    int upstream;   /* REPL_NOBODY: nothing more comes in, also after a restart */
    bool streaming; /* it hears its upstream now */
    bool replaying; /* without upstream, but `position` may still rise */

    /* PRIMARY */
    bool lists_followers;                 /* else their agents' reports count, which are older */
    uint32_t connected;                   /* members that stream from it */
    uint64_t followers[REPL_MEMBERS_MAX]; /* of those: the position that each has confirmed */
    uint32_t
        min_replicas_ms; /* it refuses writes so long after the last of those has left; 0 = no */
};

enum repl_managed_verb {
    REPL_VERB_SEAL = 0, /* standby: drops its upstream. Result: STANDBY of REPL_NOBODY */
    REPL_VERB_PROMOTE,  /* standby: takes writes. Result: PRIMARY */
    /* Takes no more writes, also after a restart, and lets its standbys have the last. Result: no
     * writer; for a planned move STANDBY of REPL_NOBODY. */
    REPL_VERB_DEMOTE,
    REPL_VERB_FOLLOW, /* standby: streams from action->member. Result: that upstream */
    REPL_MANAGED_VERBS
};
/* One run of a verb. */
struct repl_managed_task {
    enum repl_managed_verb verb;
    /* The action that the verb serves. For DEMOTE it is STOP (planned) or KILL. For PROMOTE it is
     * PROMOTE, or START_PRIMARY, which takes a STOP back. For FOLLOW it is FOLLOW; REWIND, if the
     * store has writes beyond `fork` that must go; or REBUILD, if all of its data must go. */
    const struct repl_action *action;
    char kept[REPL_HOST_BYTES]; /* the verb may set it: where it has saved discarded writes */
};

/* What a store implements. `store` is the pointer that repl_managed_open was given. */
struct repl_managed_ops {
    /* Fills *ret. With the role UNKNOWN it also fills ret_findings->error. May be NULL if the store
     * cannot be asked. Its role is then the one that the last successful verb has left, and at
     * first `begins_as` of the node file. */
    void (*inspect)(void *store, const struct repl_call *call, struct repl_observation *ret,
                    struct repl_findings *ret_findings);
    /* Runs task->verb. */
    int (*act)(void *store, const struct repl_call *call, struct repl_managed_task *task,
               struct gtm_error *err);
    int (*logins)(void *store, const struct repl_call *call, const char *request,
                  struct gtm_buf *out, struct gtm_error *err); /* as in driver.h; may be NULL */
    /* These two may be NULL. The first is driver.h's CHECKPOINT, the second its ledger. */
    int (*prepare)(void *store, const struct repl_call *call, struct gtm_error *err);
    int (*ledger)(void *store, const struct repl_call *call, struct repl_ledger_task *task,
                  struct gtm_error *err);
    void (*close)(void *store);
};

extern const char *const repl_managed_verb_names[REPL_MANAGED_VERBS];

/* Returns a new driver, or NULL without memory. It takes over `store` in both cases, and frees it
 * with ops->close. `ops` must outlive the driver, and opts->member must not be NULL. */
struct repl_driver *repl_managed_open(const struct repl_driver_opts *opts,
                                      const struct repl_managed_ops *ops, void *store);

#endif
