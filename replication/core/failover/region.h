/* SPDX-License-Identifier: Apache-2.0
 *
 * The operations that evacuate a region and bring it back. Pure; any thread. Their steps are:
 *
 *   evacuation   (room ►) users ► groups ► empty   failback   groups ► users
 *
 * They move nothing themselves: users move by an override, and each group by an operation of its
 * own. A group's progress is read from the group, and the id of its operation follows from the
 * roster, so a node that goes on after a crash begins none twice.
 */
#ifndef GTM_REPLICATION_CORE_FAILOVER_REGION_H
#define GTM_REPLICATION_CORE_FAILOVER_REGION_H

#include "replication/core/failover/machine.h"

#define REPL_ROSTER_MAX 1000 /* as many groups as a configuration can have */
#define REPL_REFUSAL_WAIT_MS \
    8000u /* a refusal may pass: a loss takes some seconds to be confirmed */

/* The two machines. The ctx of their steps is a struct repl_tally. */
extern const struct gtm_machine repl_evacuation, repl_failback;
#define REPL_HEADROOM_STEP "room" /* comes first if the users must wait for scaling targets */

/* How far one group has come. */
enum repl_move_state {
    REPL_MOVE_DUE = 0, /* its operation can begin */
    REPL_MOVE_RUNS,
    REPL_MOVE_REFUSED,
    REPL_MOVE_STUCK, /* its operation is PARKED, or has ended without moving it */
    REPL_MOVE_DONE,
    REPL_MOVE_STATES
};
extern const char *const repl_move_state_names[REPL_MOVE_STATES];

/* The groups to move, as the operator has agreed. Written at the beginning, by resume, and at the
 * end. */
struct repl_roster {
    bool back;                                         /* a failback */
    char region[REPL_NAME_BYTES], to[REPL_NAME_BYTES]; /* `to`: the target region; "" = any */
    bool force, accept_loss;
    char rules[REPL_TEXT_BYTES]; /* overridden: "a,b" */
    int64_t round_ms; /* with the random `chance`, it gives the ids of the groups' operations */
    uint32_t chance;
    unsigned count;
    struct repl_move {
        char group[REPL_NAME_BYTES];
        char to[REPL_NAME_BYTES];   /* the member that a failback is for; at the end, the primary */
        char plan[REPL_HASH_BYTES]; /* the hash of the plan that was shown, if that is risky */
        char operation[GTM_OPERATION_ID_BYTES]; /* that is taken along; at the end, the last */
        enum repl_move_state state;             /* at the end */
    } moves[REPL_ROSTER_MAX];
};
/* These print and parse a roster, with the ownership and errors of documents.h. */
char *repl_roster_print(const struct repl_roster *roster);
int repl_roster_parse(const char *text, size_t len, struct repl_roster *ret,
                      struct gtm_error *err) GTM_MUST_CHECK;
/* Writes the id that the operation of moves[index] gets in this round. */
void repl_roster_id(const struct repl_roster *roster, unsigned index,
                    char out[GTM_OPERATION_ID_BYTES]);

/* --- one group --- */

/* The input of repl_move_evaluate: the group of roster->moves[index], and the region's
 * operation. */
struct repl_move_case {
    const struct repl_world *world;
    const struct repl_roster *roster;
    unsigned index;
    const struct gtm_operation *parent; /* NULL: it is only planned, so any risk may be shown */
    const struct gtm_operation *tried;  /* its ended operation, not to be repeated; or NULL */
};
/* Its result. */
struct repl_move_status {
    enum repl_move_state state;
    char text[REPL_TEXT_BYTES];        /* the state for people, and what to do */
    const struct gtm_machine *machine; /* NULL: nothing was planned */
    struct repl_plan plan;
    struct repl_change change; /* DUE, with a parent: to be committed */
};
/* Returns true if the group's primary is in that region, or is about to be. */
bool repl_writes_in(const struct repl_view *view, const char *region);
/* Returns true if the group moves by a switchover, and false for a failover. The caller needs that
 * to fill in the safety rules of struct repl_world. */
bool repl_move_is_switchover(const struct repl_view *view, const struct repl_roster *roster);
/* Returns true if the plan may lose writes, or leave the old primary running. */
static inline bool repl_plan_is_risky(const struct repl_plan *plan)
{
    return !plan->lossless || plan->unfenced;
}
/* Sets request->to to the first member of `set` (not empty) that passes the gates, trying `best`
 * first, and fills in its plan. If none passes, it takes the one that it tried first. */
void repl_move_choose(const struct repl_world *world, uint32_t set, int best,
                      struct repl_request *request, struct repl_plan *ret);
/* Finds the state of one group's move, and plans its operation if one is due. */
void repl_move_evaluate(const struct repl_move_case *c, struct repl_move_status *ret);

/* The primary of one epoch of the lineage. */
struct repl_tenure {
    int member;  /* REPL_NOBODY: it has left the group */
    bool chosen; /* own.chosen: an operator has moved it there */
};
/* Returns the member that a failback returns to, or REPL_NOBODY. `tenures` has the present epoch
 * first. Without a region (NULL), that is the primary before the last move. Otherwise it is the one
 * in that region which failovers or evacuations have replaced. */
int repl_failback_target(const struct repl_spec *spec, const struct repl_tenure *tenures,
                         size_t count, const char *region);

/* --- all of them --- */

/* The state of all groups and of the users. The caller zeroes it and fills it for each turn. */
struct repl_tally {
    unsigned groups[REPL_MOVE_STATES];
    char first[REPL_MOVE_STATES][REPL_TEXT_BYTES]; /* the text of the first group in each state */
    bool override_set;               /* the override for the region's users is as wanted */
    bool draining;                   /* … and still leaves the region a part of them */
    char forbidden[REPL_TEXT_BYTES]; /* why that override is refused; "" = it is not */
    char lacking[REPL_TEXT_BYTES];   /* the headroom that it waits for; "" = none */
};
/* Counts one group in the tally. */
void repl_tally_add(struct repl_tally *tally, const char *group,
                    const struct repl_move_status *status);

#endif
