/* SPDX-License-Identifier: Apache-2.0
 *
 * Drills rehearse the loss of a region. On a schedule or a command, users leave the region,
 * synthetic probes measure what they would see, everything is put back, and a report is stored. The
 * levels, outcomes and store keys are in gtm/model/drill.h.
 *
 *     schedule, operator ► an operation in the journal ► the leader moves it forward:
 *         precheck ► announce ► baseline ► leave ► soak ► return ► verify ► report
 *                                            └ parts: users, writers, a copy, an own plan ┘
 *
 * policies/failover/drill.h decides the steps. The override that keeps users away expires unless it
 * is renewed (gtm/operations/practice.h), so they come back even without this module.
 *
 * Control thread, on any node. The caller frees returned JSON, which is NULL when memory runs out.
 * Its shapes are in deploy/openapi.yaml.
 */
#ifndef GTM_FAILOVER_DRILLS_DRILLS_H
#define GTM_FAILOVER_DRILLS_DRILLS_H

#include "gtm/base/sha.h"
#include "gtm/capacity/capacity.h"
#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"
#include "gtm/failover/groups/groups.h"
#include "gtm/failover/plans/plans.h"
#include "gtm/model/drill.h"
#include "gtm/operations/operations.h"

struct gtm_drills;
struct gtm_synthetic;

/* Everything is borrowed. */
struct gtm_drills_opts {
    struct gtm_state *state;
    struct gtm_operations *operations;
    struct gtm_groups *groups; /* NULL on a standalone node */
    struct gtm_capacity *capacity;
    struct gtm_signals *signals;
    struct gtm_plans *plans;
    struct gtm_synthetic *synthetic;
};
/* Returns NULL when memory runs out. */
struct gtm_drills *gtm_drills_new(const struct gtm_host *host, const struct gtm_drills_opts *opts);
extern const struct gtm_module gtm_drills_module;

/* --- reading; all from memory --- */

/* Returns an item for each drill, with its last `runs` runs (at most 60). */
struct gtm_json *gtm_drills_list(struct gtm_drills *drills, size_t runs);
/* Returns one drill's item with all runs whose reports are kept, or NULL if there is no such
 * drill. */
struct gtm_json *gtm_drills_get(struct gtm_drills *drills, const char *name);
/* Returns the scheduled runs of all drills in the next days (1..366), by time; at most 500. */
struct gtm_json *gtm_drills_calendar(struct gtm_drills *drills, unsigned days);
/* Returns the report so far of the run in progress, or NULL if there is none. */
struct gtm_json *gtm_drills_running(struct gtm_drills *drills);

/* --- operators' commands; `done` is as in gtm_store_commit; ret_id gets the run's id --- */

/* A command's arguments, borrowed for the call. */
struct gtm_drill_command {
    const char *drill;  /* run: its name. abort: that, the operation's id, or NULL for whichever */
    const char *region; /* run: instead of the drill's own; may be NULL */
    const char *by, *role, *reason; /* reason may be NULL */
    uint64_t duration_ms;           /* run: instead of the drill's own, unless it is 0 */
};
/* Runs only the precheck, which changes nothing, and puts its report into *ret. Returns
 * GTM_ENOTFOUND (no such drill or region) or GTM_ENOMEM. */
int gtm_drills_precheck(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                        struct gtm_json **ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Begins a run. Errors are as above, and GTM_ESTATE if a drill runs already or a node is older. */
int gtm_drills_run(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                   char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* Ends the run, in any step. This node withdraws the override itself, whichever node leads. A run
 * that is PARKED in `return` stops waiting, and its report says what is left. Returns GTM_ESTATE if
 * no such drill runs. done gets GTM_ECONFLICT if the run has ended since this node last saw it. */
int gtm_drills_abort(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                     char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                     struct gtm_error *err) GTM_MUST_CHECK;

/* The report of a finished run and its notes, as they were read from the store. */
#define GTM_DRILL_KEY_BYTES (sizeof(GTM_DRILL_NOTES_PREFIX) + GTM_OPERATION_ID_BYTES)
struct gtm_drill_stored {
    char id[GTM_OPERATION_ID_BYTES], report_key[GTM_DRILL_KEY_BYTES],
        notes_key[GTM_DRILL_KEY_BYTES];
    struct gtm_json *report, *notes; /* the caller frees both; notes may be NULL */
    int64_t report_revision, notes_revision;
    char sha256[GTM_SHA256_HEX_BYTES]; /* of the report's text */
};
/* Returns why no note can be added, as a static text, or NULL. sha256 is that of the report which
 * its author has read, or NULL. signer is NULL unless the note is a signature. Pure. */
const char *gtm_drill_note_refusal(const struct gtm_drill_stored *stored, const char *sha256,
                                   const char *signer);
/* Appends a copy of the note to stored->notes, and commits them with the entry. Errors and `done`
 * are as in gtm_store_commit; GTM_ESTATE if `drills` is NULL. */
int gtm_drills_add_note(const struct gtm_drills *drills, struct gtm_store *store,
                        struct gtm_drill_stored *stored, const struct gtm_json *note,
                        const struct gtm_audit_entry *entry, gtm_store_done_fn *done,
                        void *arg) GTM_MUST_CHECK;

/* A new value for a drill's list of kept reports, to go into another commit. */
struct gtm_drill_change {
    char key[sizeof(GTM_DRILL_KEPT_PREFIX) + GTM_OPERATION_NAME_BYTES];
    char *text; /* the caller frees it with gtm_free */
    int64_t revision;
};
/* Makes the change for the commit that adds a note to report `id`, which is then kept longer.
 * notes_bytes is the size of all its notes. Returns GTM_OK or GTM_ENOMEM. */
int gtm_drills_note_change(const struct gtm_drills *drills, const char *drill, const char *id,
                           size_t notes_bytes, struct gtm_drill_change *ret) GTM_MUST_CHECK;
/* Returns the change as an element of a commit, which borrows from it. */
struct gtm_store_change gtm_drill_change_step(const struct gtm_drill_change *change);

#endif
