/* SPDX-License-Identifier: Apache-2.0
 *
 * The write lease: until when a member may write. Pure, but for the caller's struct repl_lease. All
 * times are of the member's boot-time clock.
 *
 * Two things renew a lease. One is etcd: a report says when it was sent, and an agent that finds
 * its report in a view whose `own` still names its member knows that any claim comes later. The
 * other is the voters: one that confirms WAL which was sent after some moment was not sealed then,
 * and any W of them intersect every seal. Either way the lease lasts REPL_LEASE_MS from a moment
 * before the seal, so a controller that has waited REPL_WAIT_OUT_MS since the seal knows that it
 * has ended.
 *
 * That is a proof only if a guard kills the database then. A member reports which mode (enum
 * repl_store_loss) its guard enforces. It is bound by that mode until etcd has stored a weaker one
 * before any claim.
 *
 *     etcd changes ► renew     a report is sent ► stamp     guard_request ► guard ► guard_replied
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_LEASE_H
#define GTM_REPLICATION_CORE_MEMBER_LEASE_H

#include "replication/core/group.h"

#define REPL_LEASE_MS        6000u
#define REPL_WAIT_OUT_MS     6600u /* clocks may drift by 2 % each, and a kill take 350 ms */
#define REPL_MIN_REPLICAS_MS 5000u /* an in-memory primary writes no longer without a standby */
#define REPL_STEP_DOWN_MS    1000u /* so long before the end, the agent stops the database cleanly */

/* Asks the guard to kill the database at until_ms. */
struct repl_guard_request {
    enum repl_store_loss mode;
    uint64_t until_ms; /* 0 = the guard lets go of the database */
};

/* An agent's state of its lease. It starts as zero, but for `run`. */
struct repl_lease {
    uint32_t run; /* tells this process's reports from earlier ones: random, not 0 */
    /* When the last report was sent; the last renewal by etcd, and by the voters. */
    uint64_t sent_ms, stored_ms, acked_ms;
    bool settled; /* the mode that the previous run has reported binds no more */
    enum repl_store_loss wanted, reported, owed; /* configured; last reported; binding */
    struct repl_guard_request held;              /* the request that the guard last answered */
    bool holds;                                  /* the guard has confirmed that request */

    /* As of the last inspection. */
    uint64_t inspected_ms;
    bool writer;           /* as in struct repl_database */
    bool writes;           /* it was given a timeline, and may be or become its writer */
    uint64_t renewed_ms;   /* the lease's beginning */
    uint32_t unrenewed_ms; /* for so long the primary was watched without a renewal */
    /* When it may last have written; and held_ms of each struct repl_follower. */
    uint64_t wrote_ms, held_ms[REPL_MEMBERS_MAX];
    uint32_t timeline; /* that held_ms is of. The next two identify the spec of its indexes */
    int64_t intent;
    int members_count;
};

struct repl_runtime;
/* Renews the lease by the stored report. Call it whenever etcd has changed, even during an
 * action. */
void repl_lease_renew(struct repl_runtime *runtime, const struct repl_view *view, int me);
/* Writes the lease's fields into a report. Call it last, just before the report is sent. */
void repl_lease_stamp(struct repl_lease *lease, uint64_t boot_ms, struct repl_report *report);
/* Returns what a report would say now as `guarded`. A change must be reported at once. */
enum repl_store_loss repl_lease_guarded(const struct repl_lease *lease);
/* Fills in the next request to the guard, of which only one may be open at a time. Returns false if
 * the guard is to be left as it is. */
bool repl_lease_guard_request(struct repl_lease *lease, uint64_t boot_ms,
                              struct repl_guard_request *ret);
/* Notes the end of that request. `holds` is false without a guard, an answer or a proof. */
void repl_lease_guard_replied(struct repl_lease *lease, struct repl_guard_request request,
                              bool holds);
/* Returns the mode that a guard must enforce in this group. REPL_KEEP needs no guard. */
enum repl_store_loss repl_guard_wanted(const struct repl_spec *spec);

#endif
