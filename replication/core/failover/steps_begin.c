/* SPDX-License-Identifier: Apache-2.0
 *
 * The first steps of an operation, which only record why it begins. The tables are in steps.c.
 */
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#include <string.h>

enum gtm_check_result repl__check_confirm(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    char why[REPL_TEXT_BYTES];
    if (repl_is_lost(t->view, why) || repl_slowness(t->view, why))
        repl__fmt(check->text, "%s", why);
    else
        repl__fmt(check->text, "forced by %s: %s", op->by, why);
    return repl__step_done(check, t->change->own.asks ? "approve" : "gate");
}

/* machine.c brings the plan: an approval and the claim that rests on it are one commit. */
enum gtm_check_result repl__check_approve(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    if (t->change->own.asks) {
        repl__fmt(check->text, "it waits for an approval: gtmctl operation approve %s", op->id);
        return GTM_STEP_STUCK;
    }
    if (op->automatic)
        repl__fmt(check->text, "none is needed any more");
    else
        repl__fmt(check->text, "%s approved plan %s", op->by, t->plan ? t->plan->hash : "");
    check->next = "gate";
    return t->plan ? GTM_STEP_DONE : GTM_STEP_GIVE_UP;
}

enum gtm_check_result repl__check_gate(void *ctx, const struct gtm_operation *op,
                                       struct gtm_step_check *check)
{
    const struct repl__turn *t = ctx;
    enum repl_gate_result worst = REPL_GATE_OK;
    repl__fmt(check->text, "all safety checks passed");
    for (size_t i = 0; t->plan && i < t->plan->gates_count; i++) {
        const struct repl_gate *gate = &t->plan->gates[i];
        if (gate->result == REPL_GATE_OK || gate->result < worst)
            continue;
        worst = gate->result;
        repl__fmt(check->text, "%s, %s: %s", gate->name,
                  worst == REPL_GATE_WARNED ? "a warning" : "overridden", gate->text);
    }
    bool undoes = strcmp(op->kind, repl_undo.kind) == 0;
    return repl__step_done(check, repl__is_switchover(op) ? "prepare"
                                  : undoes                ? "replay"
                                                          : "claim");
}
