/* SPDX-License-Identifier: Apache-2.0
 *
 * The phases of a hook, a step that calls a program or a URL, forwards and when it is rolled back.
 * See plan_run.h. If the hook has a `look`, a call that checks for the effect, then that decides
 * whether the step is done, whatever the call itself has answered.
 *
 *     (looks ►) calls ► (checks ►) done
 *                 ▲ backs off ◄┘
 */
#include "gtm/base/assert.h"
#include "policies/failover/plan_int.h"

#define BACKOFF_MS 1000u /* times the tries so far */
#define GRACE_MS   1000u /* for the answer to another process's call to reach the store */

static bool is_undoing(const struct policy_step_record *rec)
{
    return rec->state >= POLICY_PLAN_UNDOING;
}

static void enter_phase(struct policy_plan_turn *t, unsigned i, enum policy_plan_phase phase)
{
    struct policy_step_record *rec = &t->run->steps[i];
    plan__enter(t, i, rec->state, NULL);
    rec->phase = phase;
    if (phase != POLICY_PLAN_CALLS)
        return;
    /* Other nodes tell by `caller` whose answer they wait for, instead of calling again. */
    gtm_invariant(t->world.process != 0, "a call is recorded by the process that will make it");
    /* Its undo could otherwise be overtaken by it. */
    gtm_invariant(is_undoing(rec) ? rec->state == POLICY_PLAN_UNDOING
                                  : rec->state == POLICY_PLAN_RUNNING && !t->run->back,
                  "a hook is called only while its step runs, and not after an abort");
    rec->caller = t->world.process;
    rec->answer = POLICY_PLAN_UNANSWERED;
    rec->acts += !is_undoing(rec);
    policy_plan_fmt(rec->text, "%s, try %u",
                    is_undoing(rec) ? "its undo is called" : "it is called", ++rec->tries);
}

void plan__hook_start(struct policy_plan_turn *t, unsigned i)
{
    struct policy_step_record *rec = &t->run->steps[i];
    bool looks = t->plan->steps[i].look && !is_undoing(rec);
    rec->tries = 0;
    policy_plan_fmt(rec->text, looks ? "its `look` is being called" : "it is about to be called");
    enter_phase(t, i,
                looks                                  ? POLICY_PLAN_LOOKS
                : t->world.process && !t->undo_owed[i] ? POLICY_PLAN_CALLS
                                                       : POLICY_PLAN_BACKS_OFF);
}

bool plan__hook_in_flight(const struct policy_plan_turn *t, unsigned i)
{
    const struct policy_step_record *rec = &t->run->steps[i];
    if (!policy_plan_is_hook(&t->plan->steps[i]) || rec->state != POLICY_PLAN_RUNNING)
        return false;
    /* An undo must not overtake a call that comes late. A drill has no time for that. */
    return rec->phase == POLICY_PLAN_CALLS ||
           (rec->phase == POLICY_PLAN_CHECKS && rec->answer == POLICY_PLAN_UNSURE &&
            t->run->level == POLICY_PLAN_FOR_REAL);
}

struct policy_plan_call policy_plan_due_call(const struct policy_plan_step *step,
                                             const struct policy_step_record *rec)
{
    bool busy = policy_plan_is_in(rec, POLICY_PLAN_BUSY);
    if (!policy_plan_is_hook(step) ||
        !policy_plan_is_in(rec, POLICY_PLAN_BUSY | POLICY_PLAN_HALTED) ||
        (busy && rec->phase == POLICY_PLAN_BACKS_OFF))
        return (struct policy_plan_call){0};
    if (busy && rec->phase == POLICY_PLAN_CALLS)
        return is_undoing(rec) ? (struct policy_plan_call){step->undo, "undo", false}
                               : (struct policy_plan_call){step->body, "do", false};
    return (struct policy_plan_call){step->look, "look", true};
}

static void finish_hook(struct policy_plan_turn *t, unsigned i, const char *text)
{
    plan__enter(t, i, is_undoing(&t->run->steps[i]) ? POLICY_PLAN_UNDONE : POLICY_PLAN_DONE, text);
}

static void block_hook(struct policy_plan_turn *t, unsigned i, const char *text)
{
    plan__enter(t, i, is_undoing(&t->run->steps[i]) ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS, text);
}

/* An undo may always be repeated. */
static void retry_or_block(struct policy_plan_turn *t, unsigned i, bool harmless)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    bool may = harmless || is_undoing(rec) || step->class == POLICY_PLAN_SAFE;
    if (may && rec->tries < POLICY_PLAN_TRIES) {
        enter_phase(t, i, POLICY_PLAN_BACKS_OFF);
        return;
    }
    if (may)
        policy_plan_fmt(rec->text, "tried %u times: %s", rec->tries, rec->text);
    else
        policy_plan_fmt(rec->text, "it may have had an effect, and is not repeated: %s", rec->text);
    block_hook(t, i, NULL);
}

static void after_call(struct policy_plan_turn *t, unsigned i, enum policy_plan_answer answer,
                       const char *text)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    if (answer == POLICY_PLAN_UNANSWERED) {
        if (rec->caller == t->world.process ||
            plan__waited_ms(t, rec->since_ms) <= POLICY_PLAN_START_MS + step->timeout_ms + GRACE_MS)
            return;
        answer = POLICY_PLAN_UNSURE;
        text = "the gtmd that called it has not reported its answer";
    }
    rec->answer = answer;
    policy_plan_fmt(rec->text, "%s", text);
    if (answer == POLICY_PLAN_NOT_SENT) {
        rec->acts -= !is_undoing(rec) && rec->acts;
        retry_or_block(t, i, true);
    } else if (step->look) {
        enter_phase(t, i, POLICY_PLAN_CHECKS);
    } else if (answer == POLICY_PLAN_YES) {
        finish_hook(t, i, NULL);
    } else {
        retry_or_block(t, i, false);
    }
}

/* The `look` has not confirmed the call. With `denies` it has found the opposite. */
static void after_check(struct policy_plan_turn *t, unsigned i, bool denies, const char *text)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    bool late = plan__waited_ms(t, rec->since_ms) > step->timeout_ms;
    if (!late && !(denies && rec->answer == POLICY_PLAN_NO))
        return;
    policy_plan_fmt(rec->text, "%.150s, %s its look %s (%s)", rec->text,
                    rec->answer == POLICY_PLAN_YES ? "but" : "and",
                    !denies           ? "cannot tell"
                    : is_undoing(rec) ? "still finds it done"
                                      : "finds it not done",
                    text);
    if (rec->answer == POLICY_PLAN_YES)
        block_hook(t, i, NULL);
    else
        retry_or_block(t, i, denies && step->class == POLICY_PLAN_QUERY);
}

void plan__hook_turn(struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    bool busy = policy_plan_is_in(rec, POLICY_PLAN_BUSY);
    char text[POLICY_PLAN_TEXT_BYTES] = "";
    if (t->undo_owed[i] && rec->phase != POLICY_PLAN_CALLS) {
        policy_plan_fmt(t->waits[i], "a drill undoes the same step first");
        return;
    }
    if (!t->world.process)
        return;
    enum policy_plan_answer answer = t->world.answer(t->world.ctx, i, rec->serial, text);
    enum policy_plan_answer wanted = is_undoing(rec) ? POLICY_PLAN_NO : POLICY_PLAN_YES;
    bool definite = answer == POLICY_PLAN_YES || answer == POLICY_PLAN_NO;
    if (busy && rec->phase == POLICY_PLAN_CALLS) {
        after_call(t, i, answer, text);
    } else if (busy && rec->phase == POLICY_PLAN_BACKS_OFF) {
        if (plan__waited_ms(t, rec->since_ms) >= (uint64_t)BACKOFF_MS * rec->tries)
            enter_phase(t, i, POLICY_PLAN_CALLS);
    } else if (answer == wanted) {
        policy_plan_fmt(text, "its look finds it %s (%s)",
                        is_undoing(rec) ? "undone"
                        : rec->acts     ? "done"
                                        : "done already",
                        text);
        finish_hook(t, i, text);
    } else if (!busy || answer == POLICY_PLAN_UNANSWERED) {
        return;
    } else if (rec->phase == POLICY_PLAN_CHECKS) {
        after_check(t, i, definite, text);
    } else if (definite) {
        enter_phase(t, i, POLICY_PLAN_CALLS);
    } else if (plan__waited_ms(t, rec->since_ms) > step->timeout_ms) {
        policy_plan_fmt(text, "it was not called, since its look cannot tell (%s)", text);
        block_hook(t, i, text);
    }
}
