/* SPDX-License-Identifier: Apache-2.0
 *
 * Drills: on a schedule or on a word, users leave a region, scouts measure what they saw, all is
 * put back, and a report stays. Keys and words: gtm/model/drill.h.
 *
 *     schedule, operator ► an operation in the journal ► the node that leads goes on with it:
 *         precheck ► announce ► baseline ► leave ► soak ► return ► verify ► report
 *                                            └ parts: users, writers, a copy, an own plan ┘
 *
 * What it decides is policies/failover/drill.h. Its order ends by itself
 * (gtm/operations/practice.h), so users come home without this module. Control thread. Items and
 * reports: deploy/openapi.yaml.
 */
#ifndef GTM_FAILOVER_DRILLS_DRILLS_H
#define GTM_FAILOVER_DRILLS_DRILLS_H

#include "gtm/capacity/capacity.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"
#include "gtm/failover/groups/groups.h"
#include "gtm/failover/plans/plans.h"
#include "gtm/model/drill.h"
#include "gtm/operations/operations.h"

struct gtm_drills;
struct gtm_scouts;

/* Everything is borrowed. */
struct gtm_drills_opts {
    struct gtm_state *state;
    struct gtm_operations *operations;
    struct gtm_groups *groups; /* NULL on a standalone node */
    struct gtm_capacity *capacity;
    struct gtm_signals *signals;
    struct gtm_plans *plans;
    struct gtm_scouts *scouts;
};
/* Returns NULL when memory runs out. */
struct gtm_drills *gtm_drills_new(const struct gtm_host *host, const struct gtm_drills_opts *opts);
extern const struct gtm_module gtm_drills_module;

/* --- looking; all from memory, new JSON, NULL without memory --- */

/* An item for each drill, with its last `runs` (at most 60). */
struct gtm_json *gtm_drills_list(struct gtm_drills *drills, size_t runs);
/* The item of one, with all runs whose reports are kept; NULL also when there is no such drill. */
struct gtm_json *gtm_drills_get(struct gtm_drills *drills, const char *name);
/* The slots of all schedules in the next days (1..366), by time; at most 500. */
struct gtm_json *gtm_drills_calendar(struct gtm_drills *drills, unsigned days);
/* The report so far of the run that goes on; NULL also when none does. */
struct gtm_json *gtm_drills_running(struct gtm_drills *drills);

/* --- operators' words; on any node --- */

struct gtm_drill_word {
    const char *drill;  /* run: its name. abort: that, the operation's id, or NULL for whichever */
    const char *region; /* run: instead of the drill's own; may be NULL */
    const char *by, *role, *reason; /* reason may be NULL */
    uint64_t duration_ms;           /* run: instead of the drill's own; 0 = that */
};
/* The precheck as it would go now, as a report without a run; touches nothing. GTM_ENOTFOUND (no
 * such drill or region), GTM_ENOMEM. */
int gtm_drills_try(struct gtm_drills *drills, const struct gtm_drill_word *word,
                   struct gtm_json **ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Begins a run. Also GTM_ESTATE: one runs already, or a node is older. done: as gtm_store_commit.
 */
int gtm_drills_run(struct gtm_drills *drills, const struct gtm_drill_word *word,
                   char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* In every step. Users are sent home from here, whoever runs it. Of a run that is PARKED on its way
 * back: it stops waiting, and its report says what is left. GTM_ESTATE: no such one runs.
 * done gets GTM_ECONFLICT if the run that this node's copy shows has ended meanwhile. */
int gtm_drills_abort(struct gtm_drills *drills, const struct gtm_drill_word *word,
                     char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                     struct gtm_error *err) GTM_MUST_CHECK;

/* For the commit that adds a note to a report, which is then kept longer. */
struct gtm_drill_change {
    char key[sizeof(GTM_DRILL_KEPT_PREFIX) + GTM_OPERATION_NAME_BYTES];
    char *text; /* for gtm_free */
    int64_t revision;
};
/* notes_bytes: of all its notes. GTM_ENOMEM. */
int gtm_drills_noted(const struct gtm_drills *drills, const char *drill, const char *id,
                     size_t notes_bytes, struct gtm_drill_change *ret) GTM_MUST_CHECK;
struct gtm_store_change gtm_drill_change_step(const struct gtm_drill_change *change); /* borrows */

#endif
