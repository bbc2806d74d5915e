/* SPDX-License-Identifier: Apache-2.0
 *
 * How any machine takes its steps. See operation.h.
 */
#include "gtm/model/operation.h"

#include "gtm/base/assert.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

const char *const gtm_operation_state_words[GTM_OPERATION_STATES] = {"RUNNING", "PARKED", "DONE",
                                                                     "ABORTED"};

/* Of the first word of names. */
const struct gtm_step_kind *gtm_machine_step(const struct gtm_machine *machine, const char *names)
{
    size_t len = strcspn(names, " ");
    for (size_t i = 0; i < machine->steps_count; i++) {
        const char *name = machine->steps[i].name;
        if (strncmp(name, names, len) == 0 && name[len] == '\0')
            return &machine->steps[i];
    }
    return NULL;
}

const struct gtm_step_kind *gtm_machine_after(const struct gtm_machine *machine,
                                              const struct gtm_step_kind *step)
{
    return gtm_machine_step(machine, step->next);
}

void gtm_operation_id(int64_t now_ms, uint32_t chance, char out[GTM_OPERATION_ID_BYTES])
{
    time_t now = (time_t)(now_ms / 1000);
    struct tm tm = {0};
    gmtime_r(&now, &tm);
    size_t len = strftime(out, sizeof("20261225-031407"), "%Y%m%d-%H%M%S", &tm);
    snprintf(out + len, GTM_OPERATION_ID_BYTES - len, "-%06" PRIx32, chance & 0xffffff);
}

const char *gtm_operation_step(const struct gtm_operation *op)
{
    return op->steps_count ? op->steps[op->steps_count - 1].name : "";
}

void gtm_operation_copy(struct gtm_operation *to, const struct gtm_operation *from)
{
    memmove(to, from,
            offsetof(struct gtm_operation, steps) + from->steps_count * sizeof(from->steps[0]));
}

static void set_text(char out[GTM_OPERATION_TEXT_BYTES], const char *text)
{
    size_t len = strlen(text);
    if (len >= GTM_OPERATION_TEXT_BYTES)
        len = GTM_OPERATION_TEXT_BYTES - 1;
    memmove(out, text, len);
    out[len] = '\0';
}

static void end_step(struct gtm_operation *op, int64_t now_ms, const char *found)
{
    struct gtm_step *step = &op->steps[op->steps_count - 1];
    /* Another node's clock may have begun it. */
    step->ended_ms = now_ms > step->began_ms ? now_ms : step->began_ms;
    set_text(step->found, found);
}

static void end(struct gtm_operation *op, enum gtm_operation_state state, const char *why)
{
    op->state = state;
    op->ended_ms = op->steps[op->steps_count - 1].ended_ms;
    set_text(op->why, why);
}

static const struct gtm_step_kind *
begin_step(struct gtm_operation *op, const struct gtm_operation_turn *turn, const char *name)
{
    const struct gtm_step_kind *kind = gtm_machine_step(turn->machine, name);
    gtm_invariant(kind != NULL, "a look names a step of its own machine");
    if (op->steps_count == GTM_OPERATION_STEPS_MAX) {
        memmove(op->steps, op->steps + 1, --op->steps_count * sizeof(op->steps[0]));
        op->steps_dropped++;
    }
    struct gtm_step *step = &op->steps[op->steps_count++];
    *step = (struct gtm_step){.began_ms = turn->now_ms};
    snprintf(step->name, sizeof(step->name), "%s", kind->name);
    op->state = GTM_OPERATION_RUNNING;
    op->why[0] = '\0';
    if (kind->act)
        kind->act(turn->ctx, op);
    return kind;
}

static enum gtm_check_result look_at(const struct gtm_step_kind *kind,
                                     const struct gtm_operation *op, void *ctx, uint64_t waited_ms,
                                     struct gtm_step_check *ret)
{
    ret->waited_ms = waited_ms;
    ret->next = NULL;
    ret->text[0] = '\0';
    enum gtm_check_result word = kind->evaluate(ctx, op, ret);
    bool late = kind->bound_ms && waited_ms > kind->bound_ms;
    return word == GTM_STEP_WAIT && late ? GTM_STEP_STUCK : word;
}

[[maybe_unused]] static bool may_follow(const struct gtm_step_kind *kind, const char *name)
{
    size_t len = 0;
    for (const char *at = kind->next; *at; at += len + (at[len] == ' ')) {
        len = strcspn(at, " ");
        if (strncmp(at, name, len) == 0 && name[len] == '\0')
            return true;
    }
    return false;
}

/* Draws the consequences of a look, and of those that follow from it. */
static void go_on(struct gtm_operation *op, const struct gtm_operation_turn *turn,
                  const struct gtm_step_kind *kind, enum gtm_check_result word,
                  struct gtm_step_check *out)
{
    for (unsigned n = 0; word == GTM_STEP_DONE && n < GTM_OPERATION_STEPS_MAX; n++) {
        /* The table is what `gtmctl operation states` draws, and what forecasts walk along. */
        gtm_invariant_debug(may_follow(kind, out->next ? out->next : "end"),
                            "a machine takes only the transitions of its table");
        end_step(op, turn->now_ms, out->text);
        if (!out->next) {
            end(op, GTM_OPERATION_DONE, "");
            return;
        }
        kind = begin_step(op, turn, out->next);
        word = look_at(kind, op, turn->ctx, 0, out);
    }
    if (word == GTM_STEP_STUCK) {
        op->state = GTM_OPERATION_PARKED;
        set_text(op->why, out->text);
    } else if (word == GTM_STEP_GIVE_UP) {
        if (kind->undo)
            kind->undo(turn->ctx, op);
        end_step(op, turn->now_ms, "");
        end(op, GTM_OPERATION_ABORTED, out->text);
    }
}

void gtm_operation_begin(struct gtm_operation *op, const struct gtm_operation_turn *turn)
{
    struct gtm_step_check out;
    snprintf(op->kind, sizeof(op->kind), "%s", turn->machine->kind);
    op->began_ms = turn->now_ms;
    op->ended_ms = 0;
    op->steps_count = op->steps_dropped = 0;
    const struct gtm_step_kind *kind = begin_step(op, turn, turn->machine->first);
    go_on(op, turn, kind, look_at(kind, op, turn->ctx, 0, &out), &out);
}

bool gtm_operation_advance(const struct gtm_operation *op, const struct gtm_operation_turn *turn,
                           struct gtm_operation *ret)
{
    const struct gtm_step_kind *kind = gtm_machine_step(turn->machine, gtm_operation_step(op));
    struct gtm_step_check out;
    if (gtm_operation_ended(op) || !kind) {
        set_text(ret->why, kind ? "" : "its step is one that only a newer gtmd knows");
        return false;
    }
    enum gtm_check_result word = look_at(kind, op, turn->ctx, turn->waited_ms, &out);
    if (word == GTM_STEP_WAIT || (word == GTM_STEP_STUCK && op->state == GTM_OPERATION_PARKED)) {
        set_text(ret->why, out.text);
        return false;
    }
    gtm_operation_copy(ret, op);
    go_on(ret, turn, kind, word, &out);
    return true;
}

int gtm_operation_abort(struct gtm_operation *op, const struct gtm_operation_turn *turn,
                        const char *why, struct gtm_error *err)
{
    const struct gtm_step_kind *kind = gtm_machine_step(turn->machine, gtm_operation_step(op));
    if (gtm_operation_ended(op))
        return gtm_error_set(err, GTM_ESTATE, "operation %s has ended: it is %s", op->id,
                             gtm_operation_state_words[op->state]);
    if (!kind || !kind->undo || !kind->undo(turn->ctx, op))
        return gtm_error_set(err, GTM_ESTATE,
                             "operation %s has no way back any more (step %s): let it end, then "
                             "move back with another",
                             op->id, gtm_operation_step(op));
    end_step(op, turn->now_ms, "");
    end(op, GTM_OPERATION_ABORTED, why);
    return GTM_OK;
}
