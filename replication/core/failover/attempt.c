/* SPDX-License-Identifier: Apache-2.0
 *
 * See attempt.h.
 */
#include "replication/core/failover/attempt.h"

#include <stdio.h>
#include <string.h>

/* Standbys take a moment to follow the primary that the drill has made. */
static bool is_settling(const struct repl_attempt *a, const struct repl_world *world)
{
    const struct repl_own *own = world->view->own;
    struct repl_plan plan;
    if (!a->held_ms || own->operation[0] ||
        world->view->wall_ms - own->since_ms > REPL_ATTEMPT_SETTLE_MS ||
        strcmp(a->to, repl_member_name(world->view->spec, own->member)) == 0)
        return false;
    repl_plan(world, &(struct repl_request){.machine = a->machine, .to = a->to}, &plan);
    return a->machine == &repl_switchover && plan.blocked;
}

bool repl_attempt_waits(struct repl_attempt *a, const struct repl_world *world)
{
    const struct repl_view *view = world->view;
    const struct repl_own *own = view->own;
    bool drilled = own->practice && !repl_gives_way(own) &&
                   !(world->op && world->op->state == GTM_OPERATION_PARKED);
    if (!a->machine || !view->linked_ms || !(drilled || is_settling(a, world)))
        return false;
    if (!a->held_ms) {
        a->held_ms = view->now_ms;
        snprintf(a->held_primary, sizeof(a->held_primary), "%s",
                 repl_member_name(view->spec, own->named));
        /* Only the drill has raised the epoch, and the operator approved no particular plan. */
        if (a->machine == &repl_switchover && a->epoch + 1 == own->epoch && !a->plan[0])
            a->epoch = 0;
    }
    return view->now_ms - a->held_ms < REPL_ATTEMPT_WAIT_MS;
}

int repl_attempt_check(struct repl_attempt *a, const struct repl_view *view, struct gtm_error *err)
{
    const struct repl_own *own = view->own;
    const char *group = view->spec->name, *primary = repl_member_name(view->spec, own->named);
    /* `force` applies to the primary that the operator saw. */
    if (a->held_ms && a->force && strcmp(a->held_primary, primary) != 0)
        return gtm_error_set(
            err, GTM_ECONFLICT,
            "nothing was changed: a drill has just replaced %s by %s; repeat it if that "
            "one must go too",
            a->held_primary, primary);
    if (a->id[0] && (!own->asks || strcmp(own->operation, a->id) != 0))
        return gtm_error_set(
            err, a->epoch ? GTM_ECONFLICT : GTM_EBLOCKED,
            "nothing was changed: operation %s waits for no approval; see gtmctl operation show %s",
            a->id, group);
    if (a->epoch &&
        (a->epoch != own->epoch || (own->operation[0] && !own->asks && !repl_gives_way(own))))
        return gtm_error_set(
            err, GTM_ECONFLICT,
            "nothing was changed: another operation on database %s came first; see "
            "gtmctl operation show %s",
            group, group);
    a->epoch = own->epoch;
    return GTM_OK;
}

int repl_attempt_command(struct repl_attempt *a, const struct repl_world *world, const char *by,
                         bool dry_run, bool retried, struct repl_change *ret, struct gtm_error *err)
{
    const struct gtm_operation *op = world->op;
    struct gtm_error why = {0};
    if (!op || strcmp(op->id, a->id) != 0 ||
        (a->step[0] && strcmp(gtm_operation_step(op), a->step) != 0))
        return gtm_error_set(
            err, GTM_ECONFLICT,
            "nothing was changed: the operation has moved on meanwhile; see gtmctl "
            "operation show %s",
            a->id);
    if (repl_apply_command(world, a->command, by, ret, &why))
        return gtm_error_set(err, retried ? GTM_ECONFLICT : GTM_EBLOCKED, "cannot %s %s: %s",
                             repl_command_names[a->command], a->id, why.text);
    if (a->command == REPL_RESOLVE && !a->accept_loss && !dry_run)
        return gtm_error_set(err, GTM_EBLOCKED, "resolve needs --accept-loss: %s", ret->text);
    if (a->command == REPL_RESOLVE) /* at another step it would accept another loss */
        snprintf(a->step, sizeof(a->step), "%s", gtm_operation_step(op));
    return GTM_OK;
}
