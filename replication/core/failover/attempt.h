/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's command for a group, over all the times that it is planned. It is planned again
 * after a conflict, for as long as it still means what the operator meant: the same epoch without
 * an operation, or the same operation.
 *
 * A drill's switchover that has closed the old primary cannot give way. A move waits until that has
 * ended, and is planned then.
 *
 * The functions are pure. They note in the attempt what its later plans must hold to.
 */
#ifndef GTM_REPLICATION_CORE_FAILOVER_ATTEMPT_H
#define GTM_REPLICATION_CORE_FAILOVER_ATTEMPT_H

#include "replication/core/failover/machine.h"

#define REPL_ATTEMPT_WAIT_MS 25000 /* for a drill; less than gtmctl waits for an answer */
#define REPL_ATTEMPT_SETTLE_MS                                        \
    10000 /* for standbys to follow the primary that a drill has made \
           */

/* The caller zeroes it, and fills in what the operator has asked for. */
struct repl_attempt {
    const struct gtm_machine
        *machine; /* to begin, or with `id` to approve; NULL: `command` on `id` */
    enum repl_command command;
    char to[REPL_NAME_BYTES], id[GTM_OPERATION_ID_BYTES];
    char plan[REPL_HASH_BYTES]; /* the hash that was approved; "" = any */
    bool force, accept_loss;
    int64_t epoch;                       /* the expected one; 0 = the present one */
    char step[GTM_OPERATION_WORD_BYTES]; /* the expected one; "" = any */
    /* The rest is not the caller's. */
    uint64_t held_ms; /* since when it waits for a drill; monotonic, 0 = it has not */
    char held_primary[REPL_NAME_BYTES]; /* the primary at that moment */
};

/* Returns true if the move must wait for a drill. Ask again when the group has changed. */
bool repl_attempt_waits(struct repl_attempt *attempt, const struct repl_world *world);
/* Returns GTM_OK if the move may be planned on this view. Otherwise it sets err, and returns
 * GTM_ECONFLICT if something else came first, or GTM_EBLOCKED. */
int repl_attempt_check(struct repl_attempt *attempt, const struct repl_view *view,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Applies the command as repl_apply_command does, with the errors of repl_attempt_check. `retried`
 * says that an earlier plan has met a conflict. */
int repl_attempt_command(struct repl_attempt *attempt, const struct repl_world *world,
                         const char *by, bool dry_run, bool retried, struct repl_change *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;

#endif
