/* SPDX-License-Identifier: Apache-2.0
 *
 * The steps of a drill, and its schedule. See drill.h.
 */
#include "policies/failover/drill.h"

#include "gtm/base/assert.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define LEAD_MS     30000u /* announce and baseline of a long drill */
#define HOLD_MIN_MS 20000u
#define HOLD_MAX_MS 110000u /* leaves a margin to the two minutes within which users are back */

void policy_drill_stop(struct policy_drill *drill, enum gtm_drill_outcome outcome, const char *why)
{
    if (drill->outcome != GTM_DRILL_OPEN)
        return;
    drill->outcome = outcome;
    snprintf(drill->why, sizeof(drill->why), "%s", why);
}

void policy_drill_begin_turn(struct policy_drill *drill, enum policy_drill_step step,
                             uint64_t step_ms, int64_t wall_ms)
{
    drill->step = step;
    drill->step_ms = step_ms;
    drill->progress = GTM_STEP_DONE;
    if (step <= POLICY_DRILL_SOAK && wall_ms > (int64_t)(step_ms + POLICY_DRILL_TIMEOUT_MS))
        policy_drill_stop(drill, GTM_DRILL_INCONCLUSIVE,
                          "no node could go on with it in time, or the clock has jumped ahead");
}

void policy_drill_add_check(struct policy_drill *drill, enum policy_check found, const char *text)
{
    if (drill->checks[found]++ == 0)
        snprintf(drill->first_text[found], sizeof(drill->first_text[found]), "%s", text);
}

/* --- steps --- */

static enum gtm_check_result end_step(struct gtm_step_check *out, const char *next,
                                      const char *text)
{
    out->next = next;
    snprintf(out->text, sizeof(out->text), "%s", text);
    return GTM_STEP_DONE;
}

static enum gtm_check_result keep_waiting(struct gtm_step_check *out, const char *text)
{
    snprintf(out->text, sizeof(out->text), "%s", text);
    return GTM_STEP_WAIT;
}

static enum gtm_check_result pass_checks(const struct policy_drill *d, struct gtm_step_check *out,
                                         const char *next)
{
    out->next = next;
    snprintf(out->text, sizeof(out->text), "checks passed: %u", d->checks[POLICY_CHECK_OK]);
    return GTM_STEP_DONE;
}

static uint64_t announce_ms(uint64_t duration_ms)
{
    return duration_ms / 20 < LEAD_MS ? duration_ms / 20 : LEAD_MS;
}

static uint64_t baseline_ms(uint64_t duration_ms)
{
    return announce_ms(2 * duration_ms);
}

uint64_t policy_drill_lead_ms(uint64_t duration_ms)
{
    return announce_ms(duration_ms) + baseline_ms(duration_ms);
}

/* A leader that continues hours later must not move users outside the drill's window. */
static void stop_if_late(struct policy_drill *d, uint64_t bound_ms)
{
    if (d->step_ms > bound_ms + POLICY_DRILL_TIMEOUT_MS)
        policy_drill_stop(d, GTM_DRILL_INCONCLUSIVE, "no node could go on with it in time");
}

static enum gtm_check_result poll_precheck(struct policy_drill *d, struct gtm_step_check *out)
{
    static const struct {
        enum policy_check found;
        enum gtm_drill_outcome outcome;
        uint64_t after_ms;
    } ends[] = {{POLICY_CHECK_NOT_OK, GTM_DRILL_PRECHECK_FAILED, 0},
                {POLICY_CHECK_NO_CAPACITY, GTM_DRILL_CAPACITY_FAILED, 0},
                {POLICY_CHECK_WAITS, GTM_DRILL_PRECHECK_FAILED, POLICY_DRILL_PRECHECK_MS},
                {POLICY_CHECK_SCALING_UP, GTM_DRILL_CAPACITY_FAILED, POLICY_DRILL_SCALE_UP_MS}};
    const char *awaited = NULL;
    stop_if_late(d, POLICY_DRILL_SCALE_UP_MS);
    /* Other checks may fail only because of that state, so they count once it has passed. */
    if (d->checks[POLICY_CHECK_SETTLING] && d->step_ms >= POLICY_DRILL_SCALE_UP_MS)
        policy_drill_stop(d, GTM_DRILL_PRECHECK_FAILED, d->first_text[POLICY_CHECK_SETTLING]);
    if (d->checks[POLICY_CHECK_SETTLING] && !d->outcome)
        return keep_waiting(out, d->first_text[POLICY_CHECK_SETTLING]);
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (!d->checks[ends[i].found])
            continue;
        if (d->step_ms >=
            ends[i].after_ms + (ends[i].found == POLICY_CHECK_WAITS ? d->settled_ms : 0))
            policy_drill_stop(d, ends[i].outcome, d->first_text[ends[i].found]);
        awaited = d->first_text[ends[i].found];
    }
    if (d->outcome)
        return end_step(out, "report", d->why);
    return awaited ? keep_waiting(out, awaited)
                   : pass_checks(d, out, gtm_drill_moves(d->level) ? "announce" : "leave");
}

static enum gtm_check_result poll_announce(struct policy_drill *d, struct gtm_step_check *out)
{
    static const char text[] = "gtmctl drill abort ends it";
    stop_if_late(d, LEAD_MS);
    if (d->outcome)
        return end_step(out, "report", d->why);
    return d->step_ms < announce_ms(d->duration_ms) ? keep_waiting(out, text)
                                                    : end_step(out, "baseline", text);
}

static enum gtm_check_result poll_baseline(struct policy_drill *d, struct gtm_step_check *out)
{
    if (d->progress != GTM_STEP_DONE && d->step_ms > POLICY_DRILL_TIMEOUT_MS)
        policy_drill_stop(d, GTM_DRILL_INCONCLUSIVE, d->text);
    stop_if_late(d, POLICY_DRILL_TIMEOUT_MS);
    if (d->outcome)
        return end_step(out, "report", d->why);
    if (d->progress != GTM_STEP_DONE || d->step_ms < baseline_ms(d->duration_ms))
        return keep_waiting(out, "synthetic probes measure what users see before the drill");
    return end_step(out, "leave", d->text);
}

static const char *progress_text(const struct policy_drill *d)
{
    return d->text[0] || d->level >= GTM_DRILL_ISOLATED ? d->text : "this level touches nothing";
}

static enum gtm_check_result poll_leave(struct policy_drill *d, struct gtm_step_check *out)
{
    if (d->outcome)
        return end_step(out, "return", d->why);
    if (d->progress != GTM_STEP_DONE)
        return keep_waiting(out, d->text);
    return end_step(out, gtm_drill_moves(d->level) ? "soak" : "return", progress_text(d));
}

static enum gtm_check_result poll_soak(struct policy_drill *d, struct gtm_step_check *out)
{
    char text[64], duration[32];
    if (d->outcome)
        return end_step(out, "return", d->why);
    snprintf(text, sizeof(text), "away for %s", gtm_duration_format(d->duration_ms, duration));
    return d->step_ms < d->duration_ms ? keep_waiting(out, text) : end_step(out, "return", text);
}

/* Damage that the drill leaves behind replaces any earlier outcome. */
static void force_fail(struct policy_drill *d, const char *what, const char *text)
{
    d->outcome = GTM_DRILL_FAIL;
    snprintf(d->why, sizeof(d->why), "%.30s: %.280s", what, text);
}

static enum gtm_check_result poll_return(struct policy_drill *d, struct gtm_step_check *out)
{
    if (d->progress == GTM_STEP_DONE)
        return end_step(out, "verify", progress_text(d));
    if (d->progress == GTM_STEP_STUCK && d->given_up) {
        force_fail(d, "not put back", d->text);
        return end_step(out, "report", d->why);
    }
    keep_waiting(out, d->text);
    return d->progress;
}

static enum gtm_check_result poll_verify(struct policy_drill *d, struct gtm_step_check *out)
{
    enum policy_check worst = POLICY_CHECK_OK;
    for (int found = POLICY_CHECK_WAITS; found < POLICY_CHECKS; found++)
        worst = d->checks[found] ? (enum policy_check)found : worst;
    if (worst == POLICY_CHECK_OK)
        return pass_checks(d, out, "report");
    if (worst == POLICY_CHECK_WAITS && d->step_ms < POLICY_DRILL_TIMEOUT_MS)
        return keep_waiting(out, d->first_text[worst]);
    force_fail(d, "not as before", d->first_text[worst]);
    return end_step(out, "report", d->why);
}

static enum gtm_check_result poll_report(struct policy_drill *d, struct gtm_step_check *out)
{
    policy_drill_stop(d, GTM_DRILL_PASS, d->text);
    snprintf(out->text, sizeof(out->text), "%.20s: %.290s", gtm_drill_outcome_words[d->outcome],
             d->why);
    return d->outcome == GTM_DRILL_PASS ? GTM_STEP_DONE : GTM_STEP_GIVE_UP;
}

static void check_transition(const struct policy_drill *d, enum policy_drill_step from,
                             const char *name)
{
    const struct gtm_step_kind *kind = gtm_machine_step(&policy_drill_machine, name);
    gtm_invariant(kind && kind > &policy_drill_machine.steps[from], "a drill repeats no step");
    enum policy_drill_step to = (enum policy_drill_step)(kind - policy_drill_machine.steps);
    /* An abort or a real incident must never be followed by more injected faults. */
    gtm_invariant(!d->outcome || to >= POLICY_DRILL_RETURN, "a stopped drill only winds down");
    /* From `leave` on, traffic or a primary may have been moved. */
    gtm_invariant(from < POLICY_DRILL_LEAVE || from >= POLICY_DRILL_RETURN ||
                      to <= POLICY_DRILL_RETURN,
                  "what was taken away goes through the step `return`");
    for (int check = POLICY_CHECK_WAITS; from == POLICY_DRILL_PRECHECK && check < POLICY_CHECKS;
         check++)
        gtm_invariant(!d->checks[check] || to == POLICY_DRILL_REPORT,
                      "a drill begins only when every precheck holds");
}

static enum gtm_check_result poll_step(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *out)
{
    static enum gtm_check_result (*const polls[POLICY_DRILL_STEPS])(struct policy_drill *,
                                                                    struct gtm_step_check *) = {
        poll_precheck, poll_announce, poll_baseline, poll_leave,
        poll_soak,     poll_return,   poll_verify,   poll_report};
    struct policy_drill *d = ctx;
    enum policy_drill_step step = policy_drill_step(op);
    enum gtm_drill_outcome was = d->outcome;
    if (step != d->step || step == POLICY_DRILL_STEPS)
        return GTM_STEP_WAIT;
    enum gtm_check_result result = polls[step](d, out);
    /* The report must give the first reason, unless the drill has left damage behind. */
    gtm_invariant(!was || d->outcome == was || d->outcome == GTM_DRILL_FAIL,
                  "an outcome is replaced only by FAIL");
    gtm_invariant(d->outcome != GTM_DRILL_PASS || was == GTM_DRILL_PASS ||
                      step == POLICY_DRILL_REPORT,
                  "a drill passes only at its end");
    if (result == GTM_STEP_DONE && out->next)
        check_transition(d, step, out->next);
    return result;
}

#define STEP(word, sentence, names)                                                \
    {                                                                              \
        .name = (word), .does = (sentence), .next = (names), .evaluate = poll_step \
    }
static const struct gtm_step_kind steps[POLICY_DRILL_STEPS] = {
    STEP("precheck", "checks whether the drill may run, and records how to undo it",
         "announce leave report"),
    STEP("announce", "announces the drill, and how to end it", "baseline report"),
    STEP("baseline", "measures what users see before anything is touched", "leave report"),
    STEP("leave", "takes away what the drill's level says", "soak return"),
    STEP("soak", "keeps the region out, and watches users and signals", "return"),
    STEP("return", "puts everything back", "verify report"),
    STEP("verify", "compares the state with that before the drill", "report"),
    STEP("report", "compares the measurements with the targets", "end"),
};
const struct gtm_machine policy_drill_machine = {GTM_DRILL_KIND, "precheck", steps,
                                                 POLICY_DRILL_STEPS};

enum policy_drill_step policy_drill_step(const struct gtm_operation *op)
{
    const struct gtm_step_kind *kind =
        gtm_machine_step(&policy_drill_machine, gtm_operation_step(op));
    return kind ? (enum policy_drill_step)(kind - steps) : POLICY_DRILL_STEPS;
}

bool policy_drill_must_renew(const struct policy_drill *drill, const struct gtm_operation *op)
{
    enum policy_drill_step step = policy_drill_step(op);
    return !drill->outcome && (step == POLICY_DRILL_LEAVE || step == POLICY_DRILL_SOAK);
}

bool policy_drill_will_drain(const struct gtm_operation *op)
{
    enum policy_drill_step step = policy_drill_step(op);
    return step >= POLICY_DRILL_ANNOUNCE && step <= POLICY_DRILL_LEAVE &&
           (strcmp(op->with, gtm_drill_level_words[GTM_DRILL_DRAIN]) == 0 ||
            strcmp(op->with, gtm_drill_level_words[GTM_DRILL_SWITCHOVER]) == 0);
}

uint32_t policy_drill_hold_ms(uint64_t duration_ms)
{
    return duration_ms < HOLD_MIN_MS   ? HOLD_MIN_MS
           : duration_ms > HOLD_MAX_MS ? HOLD_MAX_MS
                                       : (uint32_t)duration_ms;
}

/* --- the schedule --- */

enum policy_slot policy_drill_slot(const struct policy_schedule *s, int64_t dealt_ms,
                                   int64_t now_ms, int64_t *ret_slot_ms)
{
    if (!policy_schedule_last(s, now_ms, ret_slot_ms) || *ret_slot_ms <= dealt_ms)
        return POLICY_SLOT_NONE;
    return now_ms - *ret_slot_ms < POLICY_DRILL_LATE_MS ? POLICY_SLOT_DUE : POLICY_SLOT_MISSED;
}

int64_t policy_drill_overdue_ms(const struct policy_schedule *s, uint64_t duration_ms,
                                int64_t passed_ms, int64_t since_ms)
{
    int64_t slot_ms = passed_ms ? passed_ms : since_ms;
    for (int round = passed_ms ? 2 : 1; round > 0; round--)
        if (!policy_schedule_next(s, slot_ms, &slot_ms))
            return 0;
    /* The steps around the soak take their time, and the ramp home. */
    return slot_ms + 2 * (int64_t)duration_ms + POLICY_DRILL_LATE_MS;
}
