/* SPDX-License-Identifier: Apache-2.0
 *
 * The state machine of a drill, and when a scheduled drill is due. Pure; any thread.
 *
 *     precheck ► announce ► baseline ► leave ► soak ► return ► verify ► report
 *         └──────────┴──────────┴── stopped ───────────────────────────────┘   nothing was touched
 *                                        └───────┴ stopped ► return
 *
 * `leave` injects the fault or moves the traffic, `soak` holds that state, and `return` undoes it.
 * Levels that move no traffic skip announce, baseline and soak.
 *
 * The machine has no effects. In each turn its caller (gtm/failover/drills) calls
 * policy_drill_begin_turn, does the work of the present step, enters the results in the `struct
 * policy_drill`, and then calls gtm_operation_advance.
 *
 * Steps are timed on the boot-time clock, because the wall clock may jump. A new leader continues
 * from the last saved progress, which is at most 5 s old.
 */
#ifndef GTM_POLICIES_FAILOVER_DRILL_H
#define GTM_POLICIES_FAILOVER_DRILL_H

#include "gtm/model/drill.h"
#include "gtm/model/operation.h"
#include "policies/schedule.h"

#define POLICY_DRILL_LATE_MS     60000 /* a scheduled run that is later than this is skipped */
#define POLICY_DRILL_PRECHECK_MS 20000u
#define POLICY_DRILL_SCALE_UP_MS 900000u /* for the other regions to scale up, or to settle */
#define POLICY_DRILL_TIMEOUT_MS  60000u  /* the time-out of baseline and verify */

/* In the order of the machine's table. */
enum policy_drill_step {
    POLICY_DRILL_PRECHECK = 0,
    POLICY_DRILL_ANNOUNCE,
    POLICY_DRILL_BASELINE,
    POLICY_DRILL_LEAVE,
    POLICY_DRILL_SOAK,
    POLICY_DRILL_RETURN,
    POLICY_DRILL_VERIFY,
    POLICY_DRILL_REPORT,
    POLICY_DRILL_STEPS
};
/* The ctx of this machine's turns is a struct policy_drill. */
extern const struct gtm_machine policy_drill_machine;
/* The operation's present step; POLICY_DRILL_STEPS if this version does not know it. */
enum policy_drill_step policy_drill_step(const struct gtm_operation *op);

/* The result of one check in the steps precheck and verify. */
enum policy_check {
    POLICY_CHECK_OK = 0,
    POLICY_CHECK_WAITS, /* not known yet; a failure once the step has timed out */
    POLICY_CHECK_NOT_OK,
    POLICY_CHECK_NO_CAPACITY, /* the other regions cannot take the traffic */
    POLICY_CHECK_SCALING_UP,  /* not yet, but scaling targets are adding the capacity */
    POLICY_CHECK_SETTLING,    /* a state that passes by itself, such as a failback, is in the way */
    POLICY_CHECKS
};

/* One turn of a drill. The caller zeroes it, and then sets the first four members. */
struct policy_drill {
    enum gtm_drill_level level;
    uint64_t duration_ms;
    /* The caller keeps these two from turn to turn. The machine may set them too. */
    enum gtm_drill_outcome outcome;
    char why[GTM_OPERATION_TEXT_BYTES];
    uint64_t settled_ms; /* the caller's: how far into the precheck a check was last SETTLING */
    /* What the caller has found in this turn. It counts for `step` only: the next step waits for a
     * turn of its own. */
    enum policy_drill_step step;
    uint64_t step_ms;
    unsigned checks[POLICY_CHECKS]; /* how many checks had each result */
    char first_text[POLICY_CHECKS][GTM_OPERATION_TEXT_BYTES];
    /* In baseline, leave and return: how far the step's work is. `text` describes that. */
    enum gtm_check_result progress;
    char text[GTM_OPERATION_TEXT_BYTES];
    bool given_up; /* an operator will not wait for the rest of the step `return` */
};
/* Stops the drill with this outcome, unless it has one already. */
void policy_drill_stop(struct policy_drill *drill, enum gtm_drill_outcome outcome, const char *why);
/* Begins a turn; call it before anything is examined or done. step_ms is the time spent in this
 * step by the leaders' boot-time clocks, which all time-outs go by. wall_ms is the same by the wall
 * clock. If that is a minute ahead before `return`, the run has left its window, and is stopped as
 * INCONCLUSIVE. */
void policy_drill_begin_turn(struct policy_drill *drill, enum policy_drill_step step,
                             uint64_t step_ms, int64_t wall_ms);
/* Adds the result of one check of precheck or verify. The first text of each kind is kept. */
void policy_drill_add_check(struct policy_drill *drill, enum policy_check found, const char *text);
/* Returns how long announce and baseline take together when nothing is wrong. */
uint64_t policy_drill_lead_ms(uint64_t duration_ms);
/* Returns whether the drill's override, which keeps the traffic away, is to be renewed now. */
bool policy_drill_must_renew(const struct policy_drill *drill, const struct gtm_operation *op);
/* Returns whether the drill has announced a drain of the region op->from, or is beginning it. */
bool policy_drill_will_drain(const struct gtm_operation *op);
/* Returns how long the override of a drill of this duration lasts without a renewal. */
uint32_t policy_drill_hold_ms(uint64_t duration_ms);

/* --- the schedule; all times are Unix time --- */

/* A slot is a scheduled time. It is DUE for POLICY_DRILL_LATE_MS, and then MISSED. */
enum policy_slot { POLICY_SLOT_NONE = 0, POLICY_SLOT_DUE, POLICY_SLOT_MISSED };
/* Finds the latest slot up to now_ms. Returns NONE unless it is after dealt_ms, the last slot that
 * was run or missed. A missed run is never made up for. */
enum policy_slot policy_drill_slot(const struct policy_schedule *s, int64_t dealt_ms,
                                   int64_t now_ms, int64_t *ret_slot_ms);
/* Returns when a drill becomes overdue: twice duration_ms plus POLICY_DRILL_LATE_MS after the
 * second slot since its last pass, or, if it has never passed (passed_ms 0), after the first slot
 * since since_ms. Returns 0 if the schedule has no such slot. */
int64_t policy_drill_overdue_ms(const struct policy_schedule *s, uint64_t duration_ms,
                                int64_t passed_ms, int64_t since_ms);

#endif
