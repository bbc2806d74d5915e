/* SPDX-License-Identifier: Apache-2.0
 *
 * The two steps of a traffic shift, `gate` and `move`. See shift_machine.h.
 */
#include "policies/operations/shift_machine.h"

#include "gtm/base/assert.h"

#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

static_assert(2 * POLICY_SHIFT_STEPS <= GTM_OPERATION_STEPS_MAX, "no step of a shift gives way");

/* Moves that have begun: gates and moves take turns. */
static unsigned moves(const struct gtm_operation *op)
{
    return op->steps_count / 2;
}

static struct policy_shift stepped(const struct policy_shift_world *world)
{
    struct policy_shift next = world->shift;
    next.done++;
    next.since_ms = world->now_ms;
    return next;
}

int64_t policy_shift_due_ms(const struct policy_shift *shift)
{
    if (shift->held || shift->done >= shift->count)
        return 0;
    int64_t due;
    if (ckd_add(&due, shift->since_ms, shift->done > 0 ? shift->pause_ms : 0))
        return INT64_MAX;
    return due > 0 ? due : 1;
}

/* Asks the gate when the pause is over. Its no holds the shift. */
static bool passes(struct policy_shift_world *world)
{
    int64_t due = policy_shift_due_ms(&world->shift);
    if (!world->gate || !due || due > world->now_ms)
        return false;
    const struct policy_shift next = stepped(world);
    const char *why = world->gate(world->arg, &next);
    world->gate = NULL; /* a further step would be judged by a world without this one */
    if (why && why[0]) {
        world->shift.held = true;
        world->held_why = why;
    }
    return why && !why[0];
}

static enum gtm_check_result look_gate(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *look)
{
    struct policy_shift_world *world = ctx;
    if (world->shift.done > moves(op) || passes(world)) {
        snprintf(look->text, sizeof(look->text), "step %u of %u may be taken", moves(op) + 1,
                 world->shift.count);
        look->next = "move";
        return GTM_STEP_DONE;
    }
    snprintf(look->text, sizeof(look->text), "%s",
             world->shift.held ? world->held_why : "the end of the pause");
    return world->shift.held ? GTM_STEP_STUCK : GTM_STEP_WAIT;
}

static void act_move(void *ctx, struct gtm_operation *op)
{
    struct policy_shift_world *world = ctx;
    if (world->shift.done < moves(op))
        world->shift = stepped(world);
}

static enum gtm_check_result look_move(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *look)
{
    const struct policy_shift_world *world = ctx;
    struct policy_shift then = world->shift;
    then.done = moves(op);
    snprintf(look->text, sizeof(look->text), "%u %% of the users are moved away",
             policy_shift_now(&then) / 10);
    look->next = then.done < then.count ? "gate" : NULL;
    return GTM_STEP_DONE;
}

static bool undo(void *ctx, const struct gtm_operation *op)
{
    struct policy_shift_world *world = ctx;
    (void)op;
    world->shift.done = 0;
    return true;
}

static const struct gtm_step_kind steps[] = {
    {.name = "gate",
     .does = "Waits out the pause. Holds if a safety rule forbids the next step, or an endpoint "
             "elsewhere went down.",
     .next = "move",
     .evaluate = look_gate,
     .undo = undo},
    {.name = "move",
     .does = "Moves the next share of the region's users away. After the last the shift is done.",
     .next = "end gate", /* in this order, so that a walk along the usual way ends */
     .act = act_move,
     .evaluate = look_move,
     .undo = undo},
};

const struct gtm_machine policy_shift_machine = {.kind = "shift",
                                                 .first = "gate",
                                                 .steps = steps,
                                                 .steps_count = sizeof(steps) / sizeof(steps[0])};

bool policy_shift_fits(const struct gtm_operation *op, const struct policy_shift *shift)
{
    if (gtm_operation_ended(op))
        return op->state == GTM_OPERATION_DONE && shift->done == shift->count;
    return op->steps_count % 2 == 1 && !strcmp(gtm_operation_step(op), "gate") &&
           moves(op) <= shift->done && moves(op) < shift->count;
}

void policy_shift_turn(struct gtm_operation *op, struct policy_shift_world *world)
{
    const struct gtm_operation_turn turn = {&policy_shift_machine, world, world->now_ms, 0};
    const struct policy_shift was = world->shift;
    int64_t due_ms = policy_shift_due_ms(&was);
    bool may_step = world->gate && due_ms && due_ms <= world->now_ms;
    struct gtm_operation next;
    if (op->state == GTM_OPERATION_PARKED) { /* the gate parks it again, with today's reason */
        op->state = GTM_OPERATION_RUNNING;
        op->why[0] = '\0';
    }
    if (gtm_operation_advance(op, &turn, &next))
        gtm_operation_copy(op, &next);
    /* The safety rules judge one step, against the state before it; a pause follows each. */
    gtm_invariant(world->shift.done == was.done || (may_step && world->shift.done == was.done + 1),
                  "a turn takes at most one step, and only through the gate when it is due");
    /* Only an operator resumes a shift. */
    gtm_invariant(world->shift.held ? world->shift.done == was.done : !was.held,
                  "a shift that is held moves no traffic, and stays held");
}
