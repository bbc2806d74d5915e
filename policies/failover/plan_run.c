/* SPDX-License-Identifier: Apache-2.0
 *
 * The turns of a plan's run: which steps start, finish or are rolled back. See plan_run.h.
 */
#include "gtm/base/assert.h"
#include "gtm/base/str.h"
#include "gtm/model/schema/schema_forms.h"
#include "policies/failover/plan_int.h"

#include <stdio.h>
#include <string.h>

static_assert(POLICY_PLAN_STATES <= 32, "a set has a bit for each state");

#define BIT(state) (1u << POLICY_PLAN_##state)
#define FINISHED   (BIT(DONE) | BIT(LEFT_OUT) | BIT(SKIPPED))
#define ESCALATE   3 /* times the usual */

void policy_plan_fmt(char out[POLICY_PLAN_TEXT_BYTES], const char *fmt, ...)
{
    char text[POLICY_PLAN_TEXT_BYTES + 1];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    size_t len = strnlen(text, POLICY_PLAN_TEXT_BYTES - 1);
    while (len && (text[len] & 0xc0) == 0x80)
        len--;
    memcpy(out, text, len);
    out[len] = '\0';
}

void policy_plan_begin(const struct policy_plan *plan, enum gtm_drill_level level,
                       const struct gtm_json *history, struct policy_plan_run *ret)
{
    memset(ret, 0, sizeof(*ret));
    snprintf(ret->plan, sizeof(ret->plan), "%s", plan->name);
    memcpy(ret->hash, plan->hash, sizeof(ret->hash));
    ret->level = level;
    ret->count = plan->count;
    for (unsigned i = 0; i < plan->count; i++) {
        snprintf(ret->steps[i].name, sizeof(ret->steps[i].name), "%s", plan->steps[i].name);
        ret->steps[i].kind = plan->steps[i].kind;
        ret->steps[i].usual_ms = policy_plan_usual_ms(history, &plan->steps[i]);
    }
}

bool policy_plan_matches(const struct policy_plan *plan, const struct policy_plan_run *run)
{
    return plan->count == run->count && strcmp(plan->hash, run->hash) == 0;
}

/* --- one step --- */

/* The run's own switchover must not void the approval of a later one, but any other move does. The
 * risk that was approved was that of a move from another primary, so it is no bound any more. */
static void update_approved_epoch(struct policy_plan_turn *t, unsigned i)
{
    struct policy_plan_forecast now = {0};
    t->world.forecast(t->world.ctx, i, &now);
    for (unsigned other = 0; other < t->plan->count; other++) {
        struct policy_step_record *rec = &t->run->steps[other];
        if (!rec->agreed || strcmp(t->plan->steps[other].group, t->plan->steps[i].group) != 0)
            continue;
        rec->agreed_epoch = now.epoch;
        rec->agreed_risk = UINT32_MAX;
    }
}

void plan__enter(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state,
                 const char *text)
{
    struct policy_step_record *rec = &t->run->steps[i];
    /* Only an approval can be asked for again; any other step would be carried out twice. */
    gtm_invariant(rec->state < POLICY_PLAN_UNDONE || rec->kind == POLICY_PLAN_APPROVE,
                  "a step that was rolled back, kept or cancelled stays so");
    rec->state = state;
    rec->since_ms = t->world.now_ms;
    rec->serial++;
    rec->through |= state == POLICY_PLAN_DONE;
    rec->troubled |= state == POLICY_PLAN_STANDS;
    if (text)
        policy_plan_fmt(rec->text, "%s", text);
    if (rec->began_ms && !rec->ended_ms && state >= POLICY_PLAN_DONE)
        rec->ended_ms = rec->began_ms + (int64_t)plan__waited_ms(t, rec->began_ms);
    if (state == POLICY_PLAN_DONE && rec->kind == POLICY_PLAN_SWITCHOVER && rec->epoch)
        update_approved_epoch(t, i);
    t->waits[i][0] = '\0';
    t->due[i] = false;
    t->changed = true;
}

void plan__start_step(struct policy_plan_turn *t, unsigned i, enum policy_plan_state state)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    /* After an abort nothing new may start, and nothing is rolled back without one. */
    gtm_invariant(state == (t->run->back ? POLICY_PLAN_UNDOING : POLICY_PLAN_RUNNING),
                  "a step starts in the direction of its run");
    rec->began_ms = rec->began_ms ? rec->began_ms : t->world.now_ms;
    plan__enter(t, i, step->kind == POLICY_PLAN_APPROVE ? POLICY_PLAN_ASKS : state, "");
    if (policy_plan_is_hook(step))
        plan__hook_start(t, i);
    else if (step->kind <= POLICY_PLAN_SHIFT)
        t->world.prepare(t->world.ctx, i, rec);
    else if (step->kind == POLICY_PLAN_APPROVE)
        policy_plan_fmt(rec->text, "waits for %s: gtmctl plan approve %s",
                        step->people > 1 ? "the approvals of two people" : "an approval",
                        t->run->plan);
}

static void turn_builtin(struct policy_plan_turn *t, unsigned i)
{
    struct policy_step_record *rec = &t->run->steps[i];
    uint64_t timeout_ms = t->plan->steps[i].timeout_ms;
    bool back = rec->state >= POLICY_PLAN_UNDOING,
         halted = policy_plan_is_in(rec, POLICY_PLAN_HALTED);
    char text[POLICY_PLAN_TEXT_BYTES] = "", time[32];
    enum policy_plan_progress found = t->world.poll(t->world.ctx, i, rec, text);
    t->changed |= found == POLICY_PLAN_RECORDED;
    if (found == POLICY_PLAN_REACHED) {
        plan__enter(t, i, back ? POLICY_PLAN_UNDONE : POLICY_PLAN_DONE, text);
    } else if (found == POLICY_PLAN_TAKEN_OVER) {
        plan__enter(t, i, POLICY_PLAN_STAYS, text);
    } else if (halted) {
        return;
    } else if (found == POLICY_PLAN_FAILED) {
        plan__enter(t, i, back ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS, text);
    } else if (plan__waited_ms(t, rec->since_ms) > timeout_ms) {
        policy_plan_fmt(text, "not done within %s: %s", gtm_duration_format(timeout_ms, time),
                        text);
        plan__enter(t, i, back ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS, text);
    } else if (found == POLICY_PLAN_DUE && !back && !plan__check_approval(t, i)) {
        plan__enter(t, i, POLICY_PLAN_PENDING, ""); /* `acts` may be set before any action */
    } else {
        t->due[i] = found == POLICY_PLAN_DUE;
        memcpy(t->waits[i], text, sizeof(text));
    }
}

static void turn_timed(struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    const struct policy_step_record *rec = &t->run->steps[i];
    uint64_t waited_ms = plan__waited_ms(t, rec->since_ms), bound_ms = step->timeout_ms;
    char text[POLICY_PLAN_TEXT_BYTES], time[32];
    if (step->kind == POLICY_PLAN_WAIT) {
        policy_plan_fmt(text, "waited %s", gtm_duration_format(step->time_ms, time));
        policy_plan_fmt(t->waits[i], "waits %s", time);
        if (waited_ms >= step->time_ms)
            plan__enter(t, i, POLICY_PLAN_DONE, text);
        return;
    }
    if (!bound_ms && t->run->level != POLICY_PLAN_FOR_REAL)
        bound_ms = POLICY_PLAN_APPROVAL_MS;
    if (rec->state == POLICY_PLAN_ASKS && bound_ms && waited_ms > bound_ms) {
        policy_plan_fmt(text, "it was not approved within %s", gtm_duration_format(bound_ms, time));
        plan__enter(t, i, POLICY_PLAN_STANDS, text);
    }
}

static void update_pace(struct policy_plan_turn *t, struct policy_step_record *rec)
{
    uint64_t took_ms = plan__waited_ms(t, rec->began_ms);
    enum policy_plan_pace pace = took_ms > ESCALATE * rec->usual_ms ? POLICY_PLAN_TOO_SLOW
                                 : took_ms > rec->usual_ms          ? POLICY_PLAN_SLOW
                                                                    : POLICY_PLAN_USUAL;
    if (rec->state != POLICY_PLAN_RUNNING || !rec->usual_ms || rec->troubled || pace <= rec->pace)
        return;
    rec->pace = pace;
    t->changed = true;
}

static void turn_step(struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    bool forward = rec->state < POLICY_PLAN_UNDOING;
    if (!policy_plan_is_in(rec, POLICY_PLAN_BUSY | POLICY_PLAN_HALTED | BIT(ASKS)) ||
        (forward && t->run->back && !plan__hook_in_flight(t, i)))
        return;
    update_pace(t, rec);
    /* A step that has waited for its safety checks must not act on an outdated approval. */
    if (rec->state == POLICY_PLAN_RUNNING && !rec->acts && !plan__check_approval(t, i)) {
        plan__enter(t, i, POLICY_PLAN_PENDING, "");
        return;
    }
    if (policy_plan_is_hook(step))
        plan__hook_turn(t, i);
    else if (step->kind <= POLICY_PLAN_SHIFT)
        turn_builtin(t, i);
    else
        turn_timed(t, i);
}

/* --- which steps --- */

static bool is_ready(const struct policy_plan_turn *t, unsigned i)
{
    for (unsigned before = 0; before < t->plan->count; before++)
        if (policy_plan_depends(t->plan, i, before) &&
            !policy_plan_is_in(&t->run->steps[before], FINISHED))
            return false;
    return true;
}

static bool begin_step(struct policy_plan_turn *t, unsigned i)
{
    if (t->run->steps[i].state != POLICY_PLAN_PENDING || !is_ready(t, i))
        return false;
    const char *left_out = policy_plan_why_left_out(&t->plan->steps[i], t->run->level);
    if (left_out)
        plan__enter(t, i, POLICY_PLAN_LEFT_OUT, left_out);
    else if (plan__check_approval(t, i))
        plan__start_step(t, i, POLICY_PLAN_RUNNING);
    return true;
}

/* Returns whether the step has yet to be rolled back. One that is stuck holds up no other. */
static bool needs_rollback(const struct policy_plan_turn *t, unsigned i)
{
    const struct policy_step_record *rec = &t->run->steps[i];
    return rec->state == POLICY_PLAN_UNDOING ||
           (rec->state < POLICY_PLAN_UNDOING && (rec->acts || !policy_plan_is_in(rec, FINISHED)));
}

static bool begin_rollback(struct policy_plan_turn *t, unsigned i)
{
    const struct policy_plan_step *step = &t->plan->steps[i];
    struct policy_step_record *rec = &t->run->steps[i];
    if (rec->state >= POLICY_PLAN_UNDOING || !needs_rollback(t, i) || plan__hook_in_flight(t, i))
        return false;
    for (unsigned later = 0; rec->acts && later < t->plan->count; later++)
        if (policy_plan_depends(t->plan, later, i) && needs_rollback(t, later))
            return false;
    /* Approvals and waits have nothing to undo, whatever a damaged record says. */
    if (!rec->acts || step->kind == POLICY_PLAN_APPROVE || step->kind == POLICY_PLAN_WAIT)
        plan__enter(t, i, POLICY_PLAN_CANCELLED, rec->state == POLICY_PLAN_STANDS ? NULL : "");
    else if (policy_plan_is_hook(step) && !step->undo)
        plan__enter(t, i, POLICY_PLAN_STAYS, "it was called, and has no undo");
    else
        plan__start_step(t, i, POLICY_PLAN_UNDOING);
    return true;
}

bool policy_plan_describe(const struct policy_plan_turn *t, unsigned states,
                          char out[POLICY_PLAN_TEXT_BYTES])
{
    char time[32];
    bool any = false;
    out[0] = '\0';
    for (unsigned i = 0; i < t->run->count; i++) {
        const struct policy_step_record *rec = &t->run->steps[i];
        const char *text = t->waits[i][0] ? t->waits[i] : rec->text;
        if (!policy_plan_is_in(rec, states))
            continue;
        any = true;
        policy_plan_fmt(out, "%s%s%s%s%s", out, out[0] ? "; " : "", rec->name, text[0] ? ": " : "",
                        text);
        if (rec->pace && rec->state == POLICY_PLAN_RUNNING)
            policy_plan_fmt(out, "%s (slow: usually within %s)", out,
                            gtm_duration_format(rec->usual_ms, time));
    }
    return any;
}

/* --- the machine --- */

static enum gtm_check_result poll_steps(void *ctx, const struct gtm_operation *op,
                                        struct gtm_step_check *out)
{
    const struct policy_plan_turn *t = ctx;
    unsigned through = 0;
    (void)op;
    for (unsigned i = 0; i < t->run->count; i++)
        through += policy_plan_is_in(&t->run->steps[i], FINISHED);
    if (!t->run->back && policy_plan_describe(t, POLICY_PLAN_BUSY, out->text))
        return GTM_STEP_WAIT;
    if (!t->run->back && policy_plan_describe(t, POLICY_PLAN_HALTED | BIT(ASKS), out->text))
        return GTM_STEP_STUCK;
    out->next = t->run->back ? "back" : t->run->level == POLICY_PLAN_FOR_REAL ? NULL : "hold";
    if (t->run->back)
        policy_plan_fmt(out->text, "%s", t->run->why);
    else
        policy_plan_fmt(out->text, "%u of %u steps are done", through, t->run->count);
    return GTM_STEP_DONE;
}

static enum gtm_check_result poll_hold(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *out)
{
    const struct policy_plan_turn *t = ctx;
    (void)op;
    out->next = "back";
    policy_plan_fmt(out->text, "%s", t->run->back ? t->run->why : "its drill goes on");
    return t->run->back ? GTM_STEP_DONE : GTM_STEP_WAIT;
}

static enum gtm_check_result poll_back(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *out)
{
    const struct policy_plan_turn *t = ctx;
    char stays[POLICY_PLAN_TEXT_BYTES];
    if (policy_plan_describe(t, POLICY_PLAN_BUSY, out->text))
        return GTM_STEP_WAIT;
    if (policy_plan_describe(t, BIT(STUCK), out->text))
        return GTM_STEP_STUCK;
    bool some = policy_plan_describe(t, BIT(STAYS), stays);
    policy_plan_fmt(out->text, "%s; %s%s", t->run->why,
                    some ? "not undone: " : "everything is undone", stays);
    bool held = op->steps_count > 1 && strcmp(op->steps[op->steps_count - 2].name, "hold") == 0;
    return held ? GTM_STEP_DONE : GTM_STEP_GIVE_UP;
}

static const struct gtm_step_kind kinds[] = {
    {.name = "steps",
     .does = "the plan's steps, side by side where none waits for the other",
     .next = "end hold back",
     .evaluate = poll_steps},
    {.name = "hold",
     .does = "in a drill: keeps this state until the drill returns",
     .next = "back",
     .evaluate = poll_hold},
    {.name = "back",
     .does = "after an abort, and in a drill: undoes the steps, the last first",
     .next = "end",
     .evaluate = poll_back},
};
const struct gtm_machine policy_plan_machine = {"plan", "steps", kinds,
                                                sizeof(kinds) / sizeof(kinds[0])};

static void take_turn(struct policy_plan_turn *t, struct gtm_operation *op)
{
    const struct gtm_operation_turn turn = {&policy_plan_machine, t, t->world.now_ms, 0};
    enum gtm_operation_state was = op->state;
    struct gtm_operation next;
    for (unsigned i = 0; i < t->plan->count; i++) {
        t->due[i] = false;
        t->waits[i][0] = '\0';
        if (!t->run->held)
            turn_step(t, i);
    }
    if (t->run->held) {
        t->changed |= was != GTM_OPERATION_PARKED;
        op->state = GTM_OPERATION_PARKED;
        policy_plan_fmt(op->why, "%s", POLICY_PLAN_RECOVERED);
        return;
    }
    for (bool more = true; more;) { /* ends: no step returns to where it was */
        more = false;
        for (unsigned i = 0; i < t->plan->count; i++)
            more |= t->run->back ? begin_rollback(t, i) : begin_step(t, i);
    }
    if (!op->steps_count) {
        gtm_operation_begin(op, &turn);
        t->changed = true;
        return;
    }
    op->state = GTM_OPERATION_RUNNING; /* PARKED is decided again in each turn */
    if (gtm_operation_advance(op, &turn, &next)) {
        t->changed |= next.state != was || next.steps_count != op->steps_count;
        gtm_operation_copy(op, &next);
    } else {
        t->changed |= was != GTM_OPERATION_RUNNING;
        op->why[0] = '\0';
    }
}

void policy_plan_turn(struct policy_plan_turn *t, struct gtm_operation *op)
{
    uint32_t serials[POLICY_PLAN_STEPS_MAX];
    const unsigned count = t->plan->count;
    /* Both are indexed by step. Whoever reads a record calls policy_plan_matches first. */
    gtm_invariant(t->run->count == count, "the record belongs to the plan");
    for (unsigned i = 0; i < count; i++)
        serials[i] = t->run->steps[i].serial;
    take_turn(t, op);
    for (unsigned i = 0; i < count; i++) {
        const struct policy_step_record *rec = &t->run->steps[i];
        /* Write-ahead: the caller commits the record, and only a later turn acts on it. */
        gtm_invariant(rec->serial == serials[i] || t->changed,
                      "a step's new state is committed before anything is done in it");
        gtm_invariant(!t->due[i] || !t->run->back || rec->state == POLICY_PLAN_UNDOING,
                      "a run that rolls back only undoes");
        /* Nobody attends to an operation that has ended. */
        gtm_invariant(!gtm_operation_ended(op) || !policy_plan_is_in(rec, POLICY_PLAN_BUSY),
                      "a run ends only when no step is in progress");
    }
}
