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

#define REST_MS  1000u /* times the tries so far */
#define GRACE_MS 1000u /* for the answer to another process's call to reach the store */

static bool is_back(const struct policy_plan_at *at)
{
    return at->state >= POLICY_PLAN_UNDOING;
}

static void enter_phase(struct policy_plan_turn *t, unsigned i, enum policy_plan_phase phase)
{
    struct policy_plan_at *at = &t->run->steps[i];
    plan__enter(t, i, at->state, NULL);
    at->phase = phase;
    if (phase != POLICY_PLAN_CALLS)
        return;
    /* Other nodes tell by `caller` whose answer they wait for, instead of calling again. */
    gtm_invariant(t->world.me != 0, "a call is recorded by the process that will make it");
    /* Its undo could otherwise be overtaken by it. */
    gtm_invariant(is_back(at) ? at->state == POLICY_PLAN_UNDOING
                              : at->state == POLICY_PLAN_RUNNING && !t->run->back,
                  "a hook is called only while its step runs, and not after an abort");
    at->caller = t->world.me;
    at->answer = POLICY_PLAN_SILENT;
    at->acts += !is_back(at);
    policy_plan_say(at->text, "%s, try %u", is_back(at) ? "its undo is called" : "it is called",
                    ++at->tries);
}

void plan__hook_set_out(struct policy_plan_turn *t, unsigned i)
{
    struct policy_plan_at *at = &t->run->steps[i];
    bool looks = t->plan->steps[i].look && !is_back(at);
    at->tries = 0;
    policy_plan_say(at->text, looks ? "its look is asked" : "it is about to be called");
    enter_phase(t, i,
                looks                         ? POLICY_PLAN_LOOKS
                : t->world.me && !t->taken[i] ? POLICY_PLAN_CALLS
                                              : POLICY_PLAN_RESTS);
}

bool plan__hook_in_flight(const struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_at *at = &t->run->steps[i];
    if (!policy_plan_is_hook(&t->plan->steps[i]) || at->state != POLICY_PLAN_RUNNING)
        return false;
    /* An undo must not overtake a call that comes late. A drill has no time for that. */
    return at->phase == POLICY_PLAN_CALLS ||
           (at->phase == POLICY_PLAN_CHECKS && at->answer == POLICY_PLAN_UNSURE &&
            t->run->level == POLICY_PLAN_FOR_REAL);
}

struct policy_plan_call policy_plan_call(const struct policy_plan_step *step,
                                         const struct policy_plan_at *at)
{
    bool busy = policy_plan_is(at, POLICY_PLAN_BUSY);
    if (!policy_plan_is_hook(step) || !policy_plan_is(at, POLICY_PLAN_BUSY | POLICY_PLAN_HELD) ||
        (busy && at->phase == POLICY_PLAN_RESTS))
        return (struct policy_plan_call){0};
    if (busy && at->phase == POLICY_PLAN_CALLS)
        return is_back(at) ? (struct policy_plan_call){step->undo, "undo", false}
                           : (struct policy_plan_call){step->body, "do", false};
    return (struct policy_plan_call){step->look, "look", true};
}

static void arrive(struct policy_plan_turn *t, unsigned i, const char *text)
{
    plan__enter(t, i, is_back(&t->run->steps[i]) ? POLICY_PLAN_UNDONE : POLICY_PLAN_DONE, text);
}

static void stand(struct policy_plan_turn *t, unsigned i, const char *text)
{
    plan__enter(t, i, is_back(&t->run->steps[i]) ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS, text);
}

/* An undo may always be repeated. */
static void try_again(struct policy_plan_turn *t, unsigned i, bool harmless)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_plan_at *at = &t->run->steps[i];
    bool may = harmless || is_back(at) || step->class == POLICY_PLAN_SAFE;
    if (may && at->tries < POLICY_PLAN_TRIES) {
        enter_phase(t, i, POLICY_PLAN_RESTS);
        return;
    }
    if (may)
        policy_plan_say(at->text, "tried %u times: %s", at->tries, at->text);
    else
        policy_plan_say(at->text, "it may have had an effect, and is not repeated: %s", at->text);
    stand(t, i, NULL);
}

static void after_call(struct policy_plan_turn *t, unsigned i, enum policy_plan_answer answer,
                       const char *text)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_plan_at *at = &t->run->steps[i];
    if (answer == POLICY_PLAN_SILENT) {
        if (at->caller == t->world.me ||
            plan__waited_ms(t, at->since_ms) <= POLICY_PLAN_START_MS + step->timeout_ms + GRACE_MS)
            return;
        answer = POLICY_PLAN_UNSURE;
        text = "the gtmd that called it has not reported its answer";
    }
    at->answer = answer;
    policy_plan_say(at->text, "%s", text);
    if (answer == POLICY_PLAN_NOT_SENT) {
        at->acts -= !is_back(at) && at->acts;
        try_again(t, i, true);
    } else if (step->look) {
        enter_phase(t, i, POLICY_PLAN_CHECKS);
    } else if (answer == POLICY_PLAN_YES) {
        arrive(t, i, NULL);
    } else {
        try_again(t, i, false);
    }
}

/* The `look` has not confirmed the call. With `denies` it has found the opposite. */
static void after_check(struct policy_plan_turn *t, unsigned i, bool denies, const char *text)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_plan_at *at = &t->run->steps[i];
    bool late = plan__waited_ms(t, at->since_ms) > step->timeout_ms;
    if (!late && !(denies && at->answer == POLICY_PLAN_NO))
        return;
    policy_plan_say(at->text, "%.150s, %s its look %s (%s)", at->text,
                    at->answer == POLICY_PLAN_YES ? "but" : "and",
                    !denies       ? "cannot tell"
                    : is_back(at) ? "still finds it done"
                                  : "finds it not done",
                    text);
    if (at->answer == POLICY_PLAN_YES)
        stand(t, i, NULL);
    else
        try_again(t, i, denies && step->class == POLICY_PLAN_QUERY);
}

void plan__hook_turn(struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_plan_at *at = &t->run->steps[i];
    bool busy = policy_plan_is(at, POLICY_PLAN_BUSY);
    char text[POLICY_PLAN_TEXT_BYTES] = "";
    if (t->taken[i] && at->phase != POLICY_PLAN_CALLS) {
        policy_plan_say(t->waits[i], "a drill undoes the same step first");
        return;
    }
    if (!t->world.me)
        return;
    enum policy_plan_answer answer = t->world.answer(t->world.ctx, i, at->serial, text);
    enum policy_plan_answer wanted = is_back(at) ? POLICY_PLAN_NO : POLICY_PLAN_YES;
    bool tells = answer == POLICY_PLAN_YES || answer == POLICY_PLAN_NO;
    if (busy && at->phase == POLICY_PLAN_CALLS) {
        after_call(t, i, answer, text);
    } else if (busy && at->phase == POLICY_PLAN_RESTS) {
        if (plan__waited_ms(t, at->since_ms) >= (uint64_t)REST_MS * at->tries)
            enter_phase(t, i, POLICY_PLAN_CALLS);
    } else if (answer == wanted) {
        policy_plan_say(text, "its look finds it %s (%s)",
                        is_back(at) ? "undone"
                        : at->acts  ? "done"
                                    : "done already",
                        text);
        arrive(t, i, text);
    } else if (!busy || answer == POLICY_PLAN_SILENT) {
        return;
    } else if (at->phase == POLICY_PLAN_CHECKS) {
        after_check(t, i, tells, text);
    } else if (tells) {
        enter_phase(t, i, POLICY_PLAN_CALLS);
    } else if (plan__waited_ms(t, at->since_ms) > step->timeout_ms) {
        policy_plan_say(text, "it was not called, since its look cannot tell (%s)", text);
        stand(t, i, text);
    }
}
