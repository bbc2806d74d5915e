/* SPDX-License-Identifier: Apache-2.0
 *
 * What a drill does next, and when it is due. Pure; any thread.
 *
 *     precheck ► announce ► baseline ► leave ► soak ► return ► verify ► report
 *         └──────────┴──────────┴── stopped ───────────────────────────────┘   nothing was touched
 *                                        └───────┴ stopped ► return
 *
 * Levels that move no users have no announce, baseline and soak. The machine writes nothing:
 * whoever runs it looks and acts for the present step, and tells what came of that.
 */
#ifndef GTM_POLICIES_FAILOVER_DRILL_H
#define GTM_POLICIES_FAILOVER_DRILL_H

#include "gtm/model/drill.h"
#include "gtm/model/operation.h"
#include "policies/schedule.h"

#define POLICY_DRILL_LATE_MS     60000 /* a slot that nobody began within this is missed */
#define POLICY_DRILL_PRECHECK_MS 20000u
#define POLICY_DRILL_ROOM_MS     900000u /* for fleets to start what the others need */
#define POLICY_DRILL_PATIENCE_MS 60000u  /* of baseline and verify */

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
/* Its ctx is a struct policy_drill. */
extern const struct gtm_machine policy_drill_machine;
/* POLICY_DRILL_STEPS: it is not one of these. */
enum policy_drill_step policy_drill_step(const struct gtm_operation *op);

enum policy_check {
    POLICY_CHECK_OK = 0,
    POLICY_CHECK_WAITS,
    POLICY_CHECK_NOT_OK,
    POLICY_CHECK_NO_ROOM,
    POLICY_CHECK_ROOM_COMES,
    POLICY_CHECKS
};

struct policy_drill {
    enum gtm_drill_level level;
    uint64_t duration_ms;
    /* Stays from turn to turn; the machine sets it, too. */
    enum gtm_drill_outcome outcome;
    char why[GTM_OPERATION_TEXT_BYTES];
    /* What was found for this step. Any other one waits for its own turn. */
    enum policy_drill_step step;
    uint64_t step_ms;
    unsigned checks[POLICY_CHECKS];
    char first[POLICY_CHECKS][GTM_OPERATION_TEXT_BYTES];
    enum gtm_look_word parts; /* baseline, leave, return: how far they are, with `text` */
    char text[GTM_OPERATION_TEXT_BYTES];
    bool given_up; /* an operator will not wait for the rest of the way back */
};
/* The first reason stands. */
void policy_drill_stop(struct policy_drill *drill, enum gtm_drill_outcome outcome, const char *why);
/* Before anything is looked at or done in a turn. step_ms: what owners have timed of the step on
 * their boot-time clocks, which all bounds go by. calendar_ms: what the time of day says of it; far
 * ahead of that, the run has left its window, and takes nothing away any more. */
void policy_drill_turn(struct policy_drill *drill, enum policy_drill_step step, uint64_t step_ms,
                       int64_t calendar_ms);
void policy_drill_check(struct policy_drill *drill, enum policy_check found, const char *text);
/* What announce and baseline take together on a calm day. */
uint64_t policy_drill_lead_ms(uint64_t duration_ms);
/* Is its order to be renewed, now that it is at op's step? */
bool policy_drill_holds(const struct policy_drill *drill, const struct gtm_operation *op);
/* Has it announced a drain of op->from, or is it just giving that order? */
bool policy_drill_will_drain(const struct gtm_operation *op);
/* How long that order stands without a renewal. */
uint32_t policy_drill_hold_ms(uint64_t duration_ms);

/* --- the schedule; all times are Unix time --- */

enum policy_slot { POLICY_SLOT_NONE = 0, POLICY_SLOT_DUE, POLICY_SLOT_MISSED };
/* The newest slot after dealt_ms, the last one that was run or missed. Missed is missed. */
enum policy_slot policy_drill_slot(const struct policy_schedule *s, int64_t dealt_ms,
                                   int64_t now_ms, int64_t *ret_slot_ms);
/* When it is overdue: at the end of the second round after its last pass; without one (0), of the
 * first after since_ms. 0: its schedule never fires. */
int64_t policy_drill_overdue_ms(const struct policy_schedule *s, uint64_t duration_ms,
                                int64_t passed_ms, int64_t since_ms);

#endif
