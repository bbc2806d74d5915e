/* SPDX-License-Identifier: Apache-2.0
 *
 * The saved state of a managed store (managed.h), and the rules that turn an observation of the
 * store into a position on the group's timelines. The functions are pure. They update *saved, and
 * managed.c writes that to disk.
 */
#ifndef GTM_REPLICATION_DRIVER_MANAGED_STATE_H
#define GTM_REPLICATION_DRIVER_MANAGED_STATE_H

#include "replication/driver/managed.h"

/* The contents of mind.json, whose keys are these names. It is on disk before a verb runs, and all
 * zero at first. */
struct repl_managed_state {
    uint32_t generation; /* of its data; 0 = not known */
    bool writes;         /* it is the primary of that one, whether it runs or not */
    int64_t epoch;       /* of the last STAMP or PROMOTE */
    uint32_t parent;     /* the generation that it has left for its own, at `began` */
    uint64_t began;
    uint32_t next;  /* a promotion to this one was asked for, and may still come */
    uint32_t asked; /* the same, but kept after a demote: writes beyond `asked_at` belong to it */
    uint64_t asked_at;
    uint32_t aim; /* it was sent to the primary of this generation, begun at `aim_floor` */
    uint64_t aim_floor;
    bool demoted; /* it was demoted as a running primary, and last seen at `demoted_at` */
    uint64_t demoted_at;
    bool unsure;  /* it has ended as the primary, and may hold less than it acknowledged */
    bool copying; /* its data is being replaced */
    struct repl_tail tail;

    /* What is assumed of a store that cannot be inspected. */
    enum repl_role role; /* UNKNOWN = nothing is assumed yet */
    char upstream[REPL_NAME_BYTES];
};
extern const struct gtm_codec_field repl_managed_state_fields[];

/* Updates *saved by an observation, and fills *ret except for its followers. Call it for each
 * inspection. */
void repl_managed_describe(struct repl_managed_state *saved, const struct repl_call *call,
                           const struct repl_observation *seen, struct repl_database *ret);
/* Records in *saved that the task is about to run. `seen` is the store's last observation. */
void repl_managed_note_task(struct repl_managed_state *saved, const struct repl_call *call,
                            const struct repl_managed_task *task,
                            const struct repl_observation *seen);
/* Whether the observation shows the result of the task's verb. */
bool repl_managed_is_done(const struct repl_managed_task *task,
                          const struct repl_observation *seen);

#endif
