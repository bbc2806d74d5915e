/* SPDX-License-Identifier: Apache-2.0
 *
 * A part is one concern of a drill: it moves something away and back, or it watches. A run calls
 * all parts that apply to it in each turn. Inside gtm/failover/drills only; control thread.
 *
 * A part keeps nothing in memory, since another node may take over at any turn. `data` is its
 * object in the run's record. What it writes there is committed after the turn, and the next turn
 * comes only when that is done. So it records how to undo in precheck, and what it is about to do a
 * turn ahead. Turns come five times a second, and each function first reads the state, and then
 * acts if that is still due.
 */
#ifndef GTM_FAILOVER_DRILLS_PART_H
#define GTM_FAILOVER_DRILLS_PART_H

#include "gtm/coord/docs.h"
#include "gtm/failover/drills/drills.h"
#include "policies/failover/drill.h"

/* A run of a drill, as it was read for one turn. */
struct drills__run {
    struct gtm_drills *drills;
    const struct gtm_host *host;
    const struct gtm_drills_opts *opts;
    struct gtm_task
        *task; /* counts a part's commits; NULL if the run is only shown or prechecked */
    struct gtm_operation op;
    int64_t revision;        /* of op; GTM_STORE_ABSENT: only a precheck, which must not write */
    struct gtm_json *record; /* the report so far */
    struct gtm_drill conf;   /* as it was when the run began; region: the one that is left, or "" */
    /* Since the present step began, and the run; by boot-time clocks. With a new leader they may go
     * back by some seconds, never ahead. */
    uint64_t step_ms, run_ms;
    /* Conditions for commits: the run is still at this step; nobody has aborted it. A commit that
     * takes something away needs both. */
    struct gtm_store_change guards[2];
    struct policy_drill drill; /* its outcome so far, and what this turn has found */
    bool unobserved;           /* a watching part has no data now, so the override is not renewed */
    int64_t record_revision;
};
/* Returns whether the drill really breaks its region, through the hooks of an operator's plan. */
static inline bool drills__has_real_fault(const struct drills__run *run)
{
    return run->conf.plan && run->conf.level == GTM_DRILL_FAULT;
}

/* Returns whether level switchover moves this group, if its primary is in the drill's region. */
bool drills__selects(const struct gtm_drill *conf, const struct gtm_group *group);
/* Returns whether only primaries move: the region has no endpoints, so no override or probe is
 * used. */
static inline bool drills__no_users(const struct drills__run *run)
{
    return gtm_json_bool(run->record, "no_users", false);
}

/* A part's functions; any may be NULL. `text` gets what was found, or what is waited for. */
struct drills__part {
    const char *name;                              /* in the record's "parts" */
    bool (*applies)(const struct gtm_drill *conf); /* NULL: to every drill */
    /* Reports by drills__check, and moves nothing. `data` is empty. It repeats while a check
     * waits. */
    void (*precheck)(struct drills__run *run, struct gtm_json *data);
    /* Returns true when it is done, and only then is the next part's called. It enforces its own
     * time limit, by drills__stop. */
    bool (*leave)(struct drills__run *run, struct gtm_json *data,
                  char text[GTM_OPERATION_TEXT_BYTES]);
    /* Is called from `announce` to the end of `soak`, before any part's `leave` in that turn. */
    void (*watch)(struct drills__run *run, struct gtm_json *data);
    /* Undoes `leave`, even if that has not begun or ended. All parts do so side by side. Returns
     * WAIT, DONE, or STUCK with the commands that help in text. If it is STUCK and no other part
     * waits, the run is PARKED, and this is still called. */
    enum gtm_check_result (*come_back)(struct drills__run *run, struct gtm_json *data,
                                       char text[GTM_OPERATION_TEXT_BYTES]);
    /* Reports by drills__check whether all is as before. It repeats while a check waits, for a
     * minute at most. */
    void (*verify)(struct drills__run *run, struct gtm_json *data);
    /* Calls drills__measure and drills__left_out at the end, whatever the outcome. At a level that
     * moves no users, it may put the text of a PASS into run->drill.text. */
    void (*report)(struct drills__run *run, struct gtm_json *data);
};

enum drills__check_result {
    DRILLS_OK = 0,
    DRILLS_WAITS, /* not known yet; in the end that is a failure */
    DRILLS_NOT_OK,
    DRILLS_NO_CAPACITY, /* precheck: CAPACITY_FAILED */
    DRILLS_SCALING_UP,  /* precheck: scaling targets are adding capacity; a much longer wait */
    DRILLS_SETTLING,    /* precheck: it passes by itself; as long, and other checks wait for it */
    DRILLS_REPORTED /* verify: a failure that left no damage, and that drills__stop already has */
};
/* Records a check of precheck or verify. Its text should have the value beside its bound. */
GTM_PRINTF(4, 5)
void drills__check(struct drills__run *run, const char *name, enum drills__check_result found,
                   const char *fmt, ...);
/* Stops the drill, which then undoes what it has done. The first outcome and reason are kept. */
GTM_PRINTF(3, 4)
void drills__stop(struct drills__run *run, enum gtm_drill_outcome outcome, const char *fmt, ...);

/* A figure for the report. A negative number means none, or unknown. */
struct drills__measure {
    const char *what; /* "orders: time without writes" */
    const char *unit; /* "ms", "rows", "bytes", "requests", "%" */
    double target, actual;
    double at_least; /* where actual is the upper end of an interval */
    double forecast;
};
/* Records the figure. Above its target the run is a FAIL. If it has a target but is unknown, or is
 * an interval with the target inside, the run is INCONCLUSIVE. */
void drills__measure(struct drills__run *run, const struct drills__measure *measure);
/* The same for a figure that is no interval and has no forecast. */
void drills__figure(struct drills__run *run, const char *what, const char *unit, double target,
                    double actual);
/* Returns a new row of the part's table in the report, owned by data, or NULL beyond a hundred. */
struct gtm_json *drills__add_row(struct gtm_json *data, const char *title);
/* Adds a sentence to the report's list of what was not exercised. */
GTM_PRINTF(2, 3) void drills__left_out(struct drills__run *run, const char *fmt, ...);

/* run.c lists the parts in the order in which they are called. */
extern const struct drills__part drills__world, drills__signals, drills__synthetic, drills__order;
extern const struct drills__part drills__users, drills__writers, drills__plan, drills__copy;
extern const struct drills__part drills__errors;

#endif
