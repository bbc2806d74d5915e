/* SPDX-License-Identifier: Apache-2.0
 *
 * A controller's decisions: which of them is due, and how an operation begins, advances and ends.
 * The steps themselves are in steps.c. See machine.h.
 */
#include "replication/core/failover/machine.h"

#include "gtm/base/assert.h"
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"
#include "replication/core/member/log_voter.h"

#include <stdio.h>
#include <string.h>

const char *const repl_command_names[REPL_COMMANDS] = {"resume", "abort", "resolve"};

static void clear_change(struct repl_change *change)
{
    memset(change, 0, offsetof(struct repl_change, text) + 1);
}

/* NULL: of a newer version. */
static const struct gtm_machine *machine_of(const struct gtm_operation *op)
{
    if (strcmp(op->kind, repl_failover.kind) == 0)
        return &repl_failover;
    if (strcmp(op->kind, repl_undo.kind) == 0)
        return &repl_undo;
    return strcmp(op->kind, repl_switchover.kind) == 0 ? &repl_switchover : NULL;
}

static struct gtm_operation_turn open_turn(const struct repl_world *world,
                                           const struct gtm_machine *machine,
                                           struct repl_change *change, struct repl__turn *ctx)
{
    const struct repl_view *view = world->view;
    /* No bound runs out while nobody could be heard. */
    uint64_t since_ms = world->op_heard_ms > view->linked_ms ? world->op_heard_ms : view->linked_ms;
    change->own = *view->own;
    change->sync = *view->sync;
    *ctx = (struct repl__turn){world, view, change, NULL, REPL_NOBODY, REPL_NOBODY};
    return (struct gtm_operation_turn){machine, ctx, view->wall_ms, view->now_ms - since_ms};
}

/* `own` is written with every change of its operation. The two arrive apart, and a decision on a
 * pair that never stood together then fails its commit. */
static void close_turn(const struct repl_world *world, struct repl_change *change)
{
    struct repl_own *own = &change->own;
    change->has_op = change->has_own = true;
    snprintf(change->op.owner, sizeof(change->op.owner), "%s", world->node);
    own->parked = change->op.state == GTM_OPERATION_PARKED && own->state != REPL_ACTIVE;
    if (!gtm_operation_ended(&change->op))
        return;
    own->operation[0] = '\0';
    own->next = own->source = REPL_NOBODY;
    repl__end_undo(world->view, own);
    if ((change->op.state == GTM_OPERATION_DONE || repl_ended_elsewhere(&change->op)) &&
        machine_of(&change->op) == &repl_failover)
        own->outage_ms = own->lost_ms && change->op.ended_ms > own->lost_ms
                             ? (uint64_t)(change->op.ended_ms - own->lost_ms)
                             : 0;
    own->lost_ms = own->declined ? own->lost_ms : 0;
    own->promotions = 0;
    own->asks = own->unfenced = own->pausing = own->practice = own->revocable = false;
    own->confined = own->lossless = false;
    own->wanted[0] = '\0';
    own->accepted_ms = 0;
}

bool repl_ended_elsewhere(const struct gtm_operation *op)
{
    return machine_of(op) && op->state == GTM_OPERATION_ABORTED &&
           strcmp(gtm_operation_step(op), "verify") == 0 && strcmp(op->from, op->to) != 0;
}

static const struct repl_request automatic_failover = {
    .machine = &repl_failover, .by = "gtmd", .reason = "the primary is lost", .automatic = true};

int64_t repl_lost_since_ms(const struct repl_view *view)
{
    const struct repl_report *last = view->reports[view->own->member];
    uint64_t heard_ms = view->heard_ms[view->own->member];
    if (!repl_is_still_lost(view, NULL))
        return view->wall_ms;
    if (view->own->lost_ms && (view->own->asks || !view->own->operation[0]))
        return view->own->lost_ms;
    if (!last)
        return view->wall_ms;
    int64_t ms = (heard_ms ? view->wall_ms - (int64_t)(view->now_ms - heard_ms) : last->at_ms) -
                 last->down_ms;
    return ms > view->own->since_ms ? ms : view->own->since_ms;
}

void repl__note_failover(struct repl_own *own, int64_t wall_ms)
{
    own->cool_since_ms = wall_ms;
    if (own->promotions > 1)
        return; /* the same one tries another member */
    memmove(own->failovers + 1, own->failovers, sizeof(own->failovers) - sizeof(*own->failovers));
    own->failovers[0].at_ms = wall_ms;
    own->failovers_count += own->failovers_count < REPL_FAILOVERS_KEPT;
}

/* The operation of a request: a new one, or the one that has asked for it. */
static void take_request(const struct repl_world *world, const struct repl_request *request,
                         struct repl_change *ret)
{
    const struct repl_view *view = world->view;
    struct gtm_operation *op = &ret->op;
    ret->begins = !view->own->asks;
    ret->gated = true;
    ret->ends_drill = repl_gives_way(view->own);
    if (ret->ends_drill) {
        ret->own.next = REPL_NOBODY;
        ret->own.pausing = false;
    }
    ret->own.practice = request->drill;
    if (!request->automatic && !request->drill) { /* a person has decided */
        memset(ret->own.failovers, 0, sizeof(ret->own.failovers));
        ret->own.failovers_count = 0;
        repl__clear_cooldown(&ret->own);
    }
    if (ret->begins) {
        memset(op, 0, offsetof(struct gtm_operation, steps));
        gtm_operation_id(view->wall_ms, world->id_seed, op->id);
        if (request->id)
            snprintf(op->id, sizeof(op->id), "%s", request->id);
        ret->own.lost_ms = repl_lost_since_ms(view);
    } else {
        gtm_operation_copy(op, world->op);
    }
    snprintf(op->subject, sizeof(op->subject), REPL_PREFIX "%s", view->spec->name);
    snprintf(op->by, sizeof(op->by), "%s", request->by ? request->by : "");
    snprintf(op->from, sizeof(op->from), "%s", repl_member_name(view->spec, view->own->member));
    repl__fmt(op->reason, "%s", request->reason ? request->reason : "");
    op->automatic = request->automatic;
    ret->own.chosen = request->machine == &repl_switchover && !request->automatic;
    ret->own.lossless = request->slow;
    if (request->slow)
        ret->own.slow_move_ms = view->wall_ms;
    memcpy(ret->own.operation, op->id, sizeof(op->id));
    ret->own.asks = ret->own.declined = false;
}

#define OVERRIDDEN "rules overridden: "

bool repl__is_listed(const char *list, const char *name, size_t len)
{
    for (size_t n = 0; *list; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (n == len && strncmp(list, name, len) == 0)
            return true;
    }
    return false;
}

bool repl__rule_now_refuses(const struct repl__turn *t, const struct gtm_operation *op,
                            struct gtm_step_check *check)
{
    size_t head = strlen(OVERRIDDEN), n = 0;
    const char *overridden = strncmp(op->with, OVERRIDDEN, head) == 0 ? op->with + head : "";
    t->change->gated = true;
    for (const char *name = t->world->refusing_rules; name && *name; name += n + (name[n] == ',')) {
        n = strcspn(name, ",");
        if (repl__is_listed(overridden, name, n))
            continue;
        repl__fmt(check->text, "rule %.*s now refuses it; nothing was changed: gtmctl rule list",
                  (int)(n < REPL_NAME_BYTES ? n : REPL_NAME_BYTES), name);
        return true;
    }
    return false;
}

bool repl_begin(const struct repl_world *world, const struct repl_request *request,
                struct repl_plan *ret_plan, struct repl_change *ret)
{
    struct gtm_operation *op = &ret->op;
    struct repl__turn ctx;
    /* The gates and the steps tell the two machines apart by their address. */
    gtm_invariant(request->machine == &repl_failover || request->machine == &repl_switchover ||
                      request->machine == &repl_undo,
                  "a request is for a failover, a switchover or an undo");
    clear_change(ret);
    repl_plan(world, request, ret_plan);
    if (ret_plan->blocked)
        return false;
    struct gtm_operation_turn turn = open_turn(world, request->machine, ret, &ctx);
    bool planned = request->machine == &repl_switchover;
    /* The gate `target` blocks a plan in which nobody can take over. */
    gtm_invariant(ret_plan->to >= 0, "an operation begins only with a target");
    ctx.plan = ret_plan;
    take_request(world, request, ret);
    ret->counted = ret_plan->counted;
    /* The plan has passed them. */
    if (request->machine != &repl_failover && world->refusing_rules && world->refusing_rules[0])
        repl__fmt(op->with, OVERRIDDEN "%s", world->refusing_rules);
    op->accept_loss = ret_plan->accepts_loss; /* only a loss that the plan has shown */
    ret->own.unfenced = ret_plan->unfenced;
    ret->own.revocable = repl__is_revocable(world->view, request);
    ret->own.confined =
        world->view->spec->asks_to_leave && !repl__leaves_region(world->view, ret_plan);
    ret->own.accepted_ms =
        op->accept_loss && ret_plan->loss_ms > 0 ? (uint64_t)ret_plan->loss_ms : 0;
    if (planned || (request->to && request->to[0])) {
        ret->own.next = ret_plan->to;
        snprintf(op->to, sizeof(op->to), "%s", repl_member_name(world->view->spec, ret_plan->to));
    }
    snprintf(ret->own.wanted, sizeof(ret->own.wanted), "%s",
             request->to && request->to[0] ? request->to
             : planned                     ? op->to
                                           : "");
    if (request->machine == &repl_undo)
        repl__begin_undo(world->view, request, ret_plan->to, ret);
    if (ret->begins)
        gtm_operation_begin(op, &turn);
    else
        gtm_operation_advance(op, &turn, op);
    close_turn(world, ret);
    bool approves = !ret->begins && !request->automatic;
    ret->verb = approves                         ? "operation approve"
                : planned                        ? "switchover run"
                : request->machine == &repl_undo ? "undo run"
                                                 : "failover run";
    repl__fmt(ret->text, "%s %s begins: %s", op->kind, op->id, op->steps[approves].found);
    repl__assert_change(world, ret);
    return true;
}

static bool advance_operation(const struct repl_world *world, struct repl_change *ret)
{
    static const char *const verbs[GTM_OPERATION_STATES] = {NULL, "operation parked",
                                                            "operation done", "operation aborted"};
    const struct gtm_operation *op = world->op;
    struct repl__turn ctx;
    if (!op || !machine_of(op))
        return repl__refuse(ret->text, "this node cannot read operation %s",
                            world->view->own->operation);
    /* What an operator began waits for an operator, who may be at work on it by hand. What gtm
     * began goes on when that which it missed is back; so does one that has only to be verified. */
    if (op->state == GTM_OPERATION_PARKED && !op->automatic && !world->view->own->practice &&
        world->view->own->state != REPL_ACTIVE)
        return repl__refuse(ret->text, "%s", op->why);
    struct gtm_operation_turn turn = open_turn(world, machine_of(op), ret, &ctx);
    enum gtm_check_result result = repl__check_call_off(world->view, ret->text);
    if (result == GTM_STEP_WAIT)
        return false;
    if (result == GTM_STEP_GIVE_UP) {
        gtm_operation_copy(&ret->op, op);
        if (gtm_operation_abort(&ret->op, &turn, ret->text, NULL))
            return false;
    } else if (!gtm_operation_advance(op, &turn, &ret->op)) {
        memcpy(ret->text, ret->op.why, sizeof(ret->text));
        return false;
    }
    close_turn(world, ret);
    op = &ret->op;
    if (op->state == GTM_OPERATION_RUNNING) {
        repl__fmt(ret->text, "%s %s: %s", op->kind, op->id, gtm_operation_step(op));
        return true;
    }
    ret->verb = verbs[op->state];
    repl__fmt(ret->text, "%s %s is %s: %s", op->kind, op->id, gtm_operation_state_words[op->state],
              op->why[0] ? op->why : op->steps[op->steps_count - 1].found);
    return true;
}

static bool initialise_group(const struct repl_world *world, struct repl_change *ret)
{
    if ((world->view->own->operation[0] && !world->op) || !repl__initialise(world->view, ret))
        return false;
    if (!world->op)
        return true;
    gtm_operation_copy(&ret->op, world->op);
    ret->op.state = GTM_OPERATION_ABORTED;
    ret->op.ended_ms = ret->op.steps[ret->op.steps_count - 1].ended_ms = world->view->wall_ms;
    repl__fmt(ret->op.why, "etcd was restored while it ran");
    close_turn(world, ret);
    return true;
}

/* Only for what an operator could approve. ret->text has the cause already. */
static bool ask_for_approval(const struct repl_world *world, struct repl_change *ret)
{
    static const struct repl_request by_operator = {.machine = &repl_failover, .accept_loss = true};
    const struct repl_own *own = world->view->own;
    struct repl_plan plan;
    struct repl__turn ctx;
    if (!world->view->spec->asks || own->asks || own->declined ||
        (own->resting & repl_bit(own->member)) || repl__awaited_voter(world->view) >= 0 ||
        repl__locals_are_unheard(world->view))
        return false;
    repl_plan(world, &by_operator, &plan);
    if (plan.blocked)
        return false;
    struct gtm_operation_turn turn = open_turn(world, &repl_failover, ret, &ctx);
    take_request(world, &automatic_failover, ret);
    ret->own.asks = true;
    gtm_operation_begin(&ret->op, &turn);
    close_turn(world, ret);
    ret->verb = "operation asks";
    return true;
}

/* An approval, a refusal and the note of a loss all stand until the primary is seen healthy. */
static bool note_return(const struct repl_world *world, struct repl_change *ret)
{
    const struct repl_view *view = world->view;
    struct repl__turn ctx;
    if (!(view->own->asks ? world->op != NULL : view->own->declined || view->own->lost_ms) ||
        view->now_ms - view->linked_ms <= REPL_FRESH_MS || !repl_is_seen_healthy(view))
        return false;
    struct gtm_operation_turn turn = open_turn(world, &repl_failover, ret, &ctx);
    repl__fmt(ret->text, "%s is not lost any more",
              repl_member_name(view->spec, view->own->member));
    if (!view->own->asks) {
        ret->own.declined = false;
        ret->own.lost_ms = 0;
        ret->has_own = true;
        return true;
    }
    gtm_operation_copy(&ret->op, world->op);
    if (turn.waited_ms <= REPL_FRESH_MS || gtm_operation_abort(&ret->op, &turn, ret->text, NULL))
        return false;
    close_turn(world, ret);
    ret->verb = "operation aborted";
    return true;
}

static bool fail_over(const struct repl_world *world, struct repl_change *ret)
{
    struct repl_plan plan;
    if (repl_begin(world, &automatic_failover, &plan, ret))
        return true;
    repl__fmt(ret->text, "the primary is lost, but %s", repl_blocking_gate(&plan)->text);
    if (ask_for_approval(world, ret))
        return true;
    /* Nothing begins. The loss is noted, so that it is still known when its evidence is old; but
     * not while a gate may only be waiting for a report, since the claim would queue behind this.
     */
    const struct repl_view *view = world->view;
    int64_t since_ms = repl_lost_since_ms(view);
    bool early = view->spec->automatic && since_ms <= view->wall_ms &&
                 view->wall_ms - since_ms < repl_after_ms(view->spec) + REPL_FRESH_MS;
    if (early || view->own->lost_ms || view->own->asks || world->unwritable)
        return false;
    ret->own = *view->own;
    ret->own.lost_ms = since_ms;
    ret->has_own = true;
    return true;
}

static bool leave_slow_primary(const struct repl_world *world, struct repl_change *ret)
{
    struct repl_request request;
    struct repl_plan plan;
    if (!repl_moves_when_slow(world->view->spec) || world->view->own->asks ||
        !repl_slow_move(world, &request, NULL))
        return false;
    /* The primary still sends, so a named target may end up behind and have to catch up. */
    if (request.machine == &repl_failover && repl_slow_any_target(world))
        request.to = NULL;
    return repl_begin(world, &request, &plan, ret);
}

static bool update_voters(const struct repl_view *view, struct repl_change *ret)
{
    char set[REPL_SET_BYTES];
    if (!repl_voters_next(view, &ret->sync))
        return false;
    bool database = ret->sync.version != view->sync->version;
    struct repl_quorum quorum = database ? ret->sync.database : ret->sync.seal;
    ret->has_sync = true;
    if (ret->sync.seal.acks != view->sync->seal.acks) /* protection is lost, or won */
        ret->verb = "replication acks";
    repl__fmt(ret->text, "%s %u of %s", database ? "writes are to wait for" : "writes are held by",
              quorum.acks, repl_set_text(view->spec, quorum.voters, set));
    return true;
}

static bool decide(const struct repl_world *world, struct repl_change *ret)
{
    const struct repl_view *view = world->view;
    clear_change(ret);
    if (!view->linked_ms)
        return repl__refuse(ret->text, "this node cannot reach etcd");
    if (!view->own->epoch || repl_member_ahead(view) >= 0)
        return initialise_group(world, ret);
    if (repl__is_restored(view)) {
        ret->own = *view->own;
        ret->own.store_epoch = view->store_epoch;
        ret->has_own = true;
        repl__fmt(ret->text, "etcd was restored, and no agent knows a later state");
        return true;
    }
    if (view->own->operation[0] && !view->own->asks)
        return advance_operation(world, ret) || update_voters(view, ret);
    if (repl_is_lost(view, NULL))
        return fail_over(world, ret);
    return note_return(world, ret) || repl__leave_stopping_primary(world, ret) ||
           update_voters(view, ret) || repl__count_loss(view, ret) ||
           repl__end_rebuild(view, ret) || repl__begin_wanted_copy(view, ret) ||
           repl__end_cooldown(view, ret) || leave_slow_primary(world, ret);
}

bool repl_decide(const struct repl_world *world, struct repl_change *ret)
{
    bool changes = decide(world, ret);
    if (changes)
        repl__assert_change(world, ret);
    return changes;
}

/* --- verbs --- */

/* An errant member that was chosen may never finish its relay log. Without accept_loss it was
 * chosen while it was sound, so it stays only if the election would find no other standby. */
static bool drops_errant_target(const struct repl_view *view, const struct repl_change *change,
                                uint32_t able)
{
    const struct gtm_operation *op = &change->op;
    if (view->own->state != REPL_SEALING || !repl__has_own_writes(view, change->own.next) ||
        !view->reports[change->own.next]->db.errant)
        return false;
    if (op->accept_loss)
        return strcmp(gtm_operation_step(op), "elect") == 0;
    uint32_t barred = op->automatic ? repl__barred(view) : 0;
    return able & repl__candidates(view, view->own->named) & ~barred;
}

static int resolve_operation(const struct repl_view *view, struct repl_change *ret,
                             struct gtm_error *err)
{
    uint32_t able = repl__present(view) & ~repl_never_leading(view->spec);
    int to = repl__furthest(view, able & ~repl_bit(view->own->member));
    char loss[REPL_TEXT_BYTES];
    if (view->own->state == REPL_ACTIVE && !repl_is_lost(view, NULL))
        return gtm_error_set(err, GTM_ESTATE,
                             "%s is the primary, and nothing is lost: bring a synchronous standby "
                             "back, or apply when_no_voter: continue",
                             ret->op.to);
    if (to >= 0 && drops_errant_target(view, ret, able))
        ret->own.next = REPL_NOBODY;
    for (int m = 0; to < 0 && !able && m < view->spec->members_count; m++)
        if (repl__has_own_writes(view, m) &&
            (m == view->own->named || m == view->own->member ||
             (repl__candidates(view, view->own->named) & repl_bit(m))))
            to = ret->own.next = m;
    /* It is back from its disk: no seal reads from that what it had acknowledged. Or it lacks what
     * the target of a direct failover may have written. */
    if (to < 0 && (repl_traits(view->spec)->in_memory || view->own->direct.fork.timeline))
        to = repl__furthest(view, able);
    if (to < 0)
        return gtm_error_set(err, GTM_ESTATE, "no member is available to continue with: start one");
    bool has_own_writes = repl__has_own_writes(view, ret->own.next);
    repl__explain_loss(view, has_own_writes ? 0 : repl__present(view), loss);
    ret->own.accepted_ms = 0;
    ret->op.accept_loss = true;
    ret->own.confined = false;
    repl__fmt(ret->text, "continues with %s%s, and may lose acknowledged writes: %s",
              has_own_writes ? repl_member_name(view->spec, ret->own.next)
                             : "the available members",
              has_own_writes        ? ", which has writes of its own"
              : view->own->confined ? " in any region"
                                    : "",
              loss);
    return GTM_OK;
}

/* The steps that ask for the approval to leave the region. A fetch from a log voter does not. */
static bool asks_to_leave(const struct repl_view *view, const struct gtm_operation *op)
{
    const char *step = gtm_operation_step(op);
    bool from_log = repl_log_voters(view->spec) & repl_bit(view->own->source);
    return view->own->confined &&
           (strcmp(step, "elect") == 0 || (strcmp(step, "catchup") == 0 && !from_log));
}

int repl_apply_command(const struct repl_world *world, enum repl_command command, const char *by,
                       struct repl_change *ret, struct gtm_error *err)
{
    static const char *const verbs[REPL_COMMANDS] = {"operation resume", "operation abort",
                                                     "operation resolve"};
    const struct gtm_operation *op = world->op;
    struct repl__turn ctx;
    int rc = GTM_OK;
    clear_change(ret);
    if (!op || !machine_of(op) || repl_member_ahead(world->view) >= 0)
        return gtm_error_set(
            err, GTM_ESTATE,
            "this database cluster has no operation that can be moved: gtmctl replication show %s",
            world->view->spec->name);
    if (command != REPL_ABORT && world->view->own->asks)
        return gtm_error_set(err, GTM_ESTATE, "%s", op->why);
    if (command != REPL_ABORT && op->state != GTM_OPERATION_PARKED)
        return gtm_error_set(err, GTM_ESTATE, "operation %s is %s, not PARKED", op->id,
                             gtm_operation_state_words[op->state]);
    struct gtm_operation_turn turn = open_turn(world, machine_of(op), ret, &ctx);
    gtm_operation_copy(&ret->op, op);
    if (command == REPL_ABORT) {
        ret->own.declined = ret->own.asks;
        repl__fmt(ret->text, "aborted by %s", by);
        rc = gtm_operation_abort(&ret->op, &turn, ret->text, err);
        repl__fmt(ret->text,
                  "%s stays the primary: nothing is lost, but there are no writes unless it runs",
                  op->from);
    } else {
        ret->op.state = GTM_OPERATION_RUNNING;
        ret->op.why[0] = '\0';
        ret->own.promotions = ret->own.promotions ? 1 : 0; /* new tries; still no way back */
        repl__fmt(ret->text, "tries the step %s again: nothing is lost", gtm_operation_step(op));
        if (asks_to_leave(world->view, op)) {
            ret->own.confined = false;
            repl__fmt(ret->text, "approves that a member outside %s takes over: nothing is lost",
                      repl__home_name(world->view));
        }
        rc = command == REPL_RESOLVE ? resolve_operation(world->view, ret, err) : GTM_OK;
    }
    if (rc)
        return rc;
    close_turn(world, ret);
    ret->verb = verbs[command];
    repl__assert_change(world, ret);
    return GTM_OK;
}
