/* SPDX-License-Identifier: Apache-2.0
 *
 * May an operation begin, and what would it do? Each gate says its evidence, also when it is open.
 * See machine.h.
 */
#include "replication/core/core_int.h"

#include "gtm/base/assert.h"
#include "gtm/base/sha.h"
#include "gtm/base/str.h"
#include "replication/core/checks/preflight.h"
#include "replication/core/checks/slow.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/member/log_voter.h"

#include <inttypes.h>
#include <string.h>

/* --- gates --- */

void repl__add_gate(struct repl_plan *plan, const char *name, enum repl_gate_result result,
                    const char *fmt, ...)
{
    gtm_invariant(plan->gates_count < REPL_GATES_MAX, "a plan has room for every gate");
    struct repl_gate *g = &plan->gates[plan->gates_count++];
    g->name = name;
    g->result = result;
    GTM_VSNPRINTF(g->text, sizeof(g->text), fmt);
    plan->blocked |= result == REPL_GATE_BLOCKED;
    plan->waits &= result != REPL_GATE_BLOCKED;
}

const struct repl_gate *repl_blocking_gate(const struct repl_plan *plan)
{
    for (size_t i = 0; i < plan->gates_count; i++)
        if (plan->gates[i].result == REPL_GATE_BLOCKED)
            return &plan->gates[i];
    return NULL;
}

/* Returns false if this gate blocks. The other gates cannot be evaluated then. */
static bool gate_group(const struct repl_world *world, const struct repl_request *request,
                       struct repl_plan *plan)
{
    const struct repl_view *view = world->view;
    const struct repl_own *own = view->own;
    const char *group = view->spec->name;
    int ahead = repl_member_ahead(view);
    if (!view->linked_ms)
        repl__add_gate(plan, "group", REPL_GATE_BLOCKED,
                       "this node cannot reach etcd: ask another one");
    else if (world->unwritable)
        repl__add_gate(plan, "group", REPL_GATE_BLOCKED,
                       "etcd refuses writes, so no journal can be kept (%.160s): gtmctl problems",
                       world->unwritable);
    else if (ahead >= 0)
        repl__add_gate(
            plan, "group", REPL_GATE_BLOCKED,
            "the agent of %s may know a later state than etcd, which was restored: gtmctl "
            "replication show %s",
            repl_member_name(view->spec, ahead), group);
    else if (!own->epoch)
        repl__add_gate(plan, "group", REPL_GATE_BLOCKED,
                       "it has no primary yet: gtmctl replication show %s", group);
    else if (own->asks && request->machine == &repl_failover && world->op &&
             strcmp(world->op->kind, repl_failover.kind) == 0 &&
             strcmp(gtm_operation_step(world->op), "approve") == 0)
        repl__add_gate(plan, "group", REPL_GATE_OK,
                       "%s holds epoch %" PRId64 ", and operation %s asks for this",
                       repl_member_name(view->spec, own->member), own->epoch, own->operation);
    else if (repl_gives_way(own) && !own->asks && !request->drill)
        repl__add_gate(plan, "group", REPL_GATE_OK,
                       "%s holds epoch %" PRId64 ", and a drill's %s gives way",
                       repl_member_name(view->spec, own->member), own->epoch, own->operation);
    else if (own->operation[0] || own->asks || own->state != REPL_ACTIVE)
        repl__add_gate(plan, "group", REPL_GATE_BLOCKED,
                       "another operation is running: gtmctl operation show %s", own->operation);
    else
        repl__add_gate(plan, "group", REPL_GATE_OK,
                       "%s holds epoch %" PRId64 ", and no operation runs",
                       repl_member_name(view->spec, own->member), own->epoch);
    return !plan->blocked;
}

static void gate_automatic(const struct repl_world *world, struct repl_plan *plan)
{
    const struct repl_view *view = world->view;
    const char *group = view->spec->name;
    if (!view->spec->automatic)
        repl__add_gate(
            plan, "mode", REPL_GATE_BLOCKED,
            "an operator decides (failover.mode, or fewer than three failure domains): gtmctl "
            "failover run %s",
            group);
    else if (view->own->declined || (view->own->resting & repl_bit(plan->from)))
        repl__add_gate(plan, "mode", REPL_GATE_BLOCKED, "%s: gtmctl failover run %s",
                       view->own->declined ? "an operator has declined it" : "it is in maintenance",
                       group);
    else if (world->paused)
        repl__add_gate(plan, "mode", REPL_GATE_BLOCKED,
                       "automation is paused: gtmctl failover run %s", group);
    else if (world->drill_overdue)
        repl__add_gate(plan, "mode", REPL_GATE_BLOCKED,
                       "a drill is overdue, and says when_overdue: approve: gtmctl failover run %s",
                       group);
    else
        repl__add_gate(plan, "mode", REPL_GATE_OK, "auto");
    repl__gate_cooldown(view, plan);
}

static void gate_limits(const struct repl_world *world, const struct repl_request *request,
                        struct repl_plan *plan)
{
    struct repl_limits found = {0};
    bool open = !plan->blocked;
    world->limits(world->limits_ctx, world->view, request, &found);
    repl__add_gate(plan, "limits", found.result, "%s", found.text);
    plan->waits = open && found.waits;
    plan->counted = found.counted;
}

static void gate_lost(const struct repl_view *view, const struct repl_request *request,
                      struct repl_plan *plan)
{
    char why[REPL_TEXT_BYTES];
    if (repl_is_lost(view, why))
        repl__add_gate(plan, "lost", REPL_GATE_OK, "%s", why);
    else if ((request->slow || !request->automatic) && repl_slowness(view, why))
        repl__add_gate(plan, "lost", REPL_GATE_WARNED, "the primary is slow: %s", why);
    else if (!request->automatic && repl_condition_lasts(view))
        repl__add_gate(plan, "lost", REPL_GATE_WARNED, "%s. An operator does not have to wait",
                       why);
    else if (!request->force && repl_slowness(view, why))
        repl__add_gate(plan, "lost", REPL_GATE_BLOCKED,
                       "the primary is slow, not lost: %s. See gtmctl problems", why);
    else if (request->force || request->automatic)
        repl__add_gate(plan, "lost", request->force ? REPL_GATE_OVERRIDDEN : REPL_GATE_BLOCKED,
                       "%s", why);
    else
        repl__add_gate(
            plan, "lost", REPL_GATE_BLOCKED,
            "%s. A primary that works is moved by gtmctl switchover run %s; else add --force", why,
            view->spec->name);
}

bool repl__stays_writable(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    if (!report || !repl_defect_has(&report->flaws, REPL_DEFECT_ADMINS) ||
        repl_defect_accepted(&report->flaws, REPL_DEFECT_ADMINS))
        return false;
    repl__fmt(out,
              "read_only would not stop %.70s: %s, or write `accept: read_only_admin` in the "
              "agents' files",
              repl_defect_detail(&report->flaws, REPL_DEFECT_ADMINS),
              repl_defect_kinds[REPL_DEFECT_ADMINS].fix);
    return true;
}

static void gate_primary(const struct repl_view *view, struct repl_plan *plan)
{
    const struct repl_report *report = repl_fresh_report(view, plan->from);
    const char *name = repl_member_name(view->spec, plan->from);
    char found[REPL_DEFECT_BYTES], why[REPL_TEXT_BYTES];
    if (!report)
        repl__add_gate(plan, "primary", REPL_GATE_BLOCKED,
                       "the agent of %s is silent: start it, or gtmctl failover run %s", name,
                       view->spec->name);
    else if (report->stalled_ms &&
             (!repl_traits(view->spec)->in_memory || report->db.role != REPL_PRIMARY))
        repl__add_gate(plan, "primary", REPL_GATE_BLOCKED,
                       "%s cannot commit, so it cannot stop cleanly: gtmctl failover run %s", name,
                       view->spec->name);
    else if (report->db.role != REPL_PRIMARY || !report->sound)
        repl__add_gate(plan, "primary", REPL_GATE_BLOCKED,
                       "%s is %s%s%.170s: gtmctl failover run %s", name,
                       repl_role_names[report->db.role], report->trouble[0] ? "; " : "",
                       report->trouble, view->spec->name);
    else if (repl__barring_defect(view, plan->from) == REPL_DEFECT_UNWRITABLE &&
             !repl_traits(view->spec)->in_place)
        repl__add_gate(
            plan, "primary", REPL_GATE_BLOCKED,
            "%s might not stop cleanly: %s. Fix that, or run gtmctl failover run %s --force", name,
            repl_defect_text(&report->flaws, REPL_DEFECT_UNWRITABLE, found), view->spec->name);
    else if (repl__barring_defect(view, plan->from) == REPL_DEFECT_NO_RELOAD)
        repl__add_gate(plan, "primary", REPL_GATE_BLOCKED,
                       "%s would not start again, since %s. Correct that line", name,
                       repl_defect_text(&report->flaws, REPL_DEFECT_NO_RELOAD, found));
    else if (repl__stays_writable(view, why))
        repl__add_gate(plan, "primary", REPL_GATE_BLOCKED, "%s", why);
    else if (!repl_traits(view->spec)->in_memory && repl_slowness(view, why) == REPL_SLOW_DISK)
        repl__add_gate(
            plan, "primary", REPL_GATE_WARNED,
            "%s, so a clean stop may take minutes. A failover needs none: gtmctl failover run %s",
            why, view->spec->name);
    else
        repl__add_gate(plan, "primary", REPL_GATE_OK, "%s works, and its agent can stop it", name);
}

static void gate_upgraded(const struct repl_view *view, bool accept_loss, struct repl_plan *plan)
{
    plan->lossless = false;
    plan->accepts_loss = accept_loss;
    plan->loss_ms = plan->loss_bytes = -1;
    repl__add_gate(
        plan, "seal", accept_loss ? REPL_GATE_OVERRIDDEN : REPL_GATE_BLOCKED,
        "%s holds another database than its standbys, as after an upgrade; everything written "
        "to that one is lost, which takes --accept-loss",
        repl_member_name(view->spec, plan->from));
}

/* The gate `seal`, if the last writes lie behind a gap. False: they do not. */
static bool gate_log_gap(const struct repl_view *view, bool accept_loss, struct repl_plan *plan)
{
    uint32_t present = repl__present(view), others = present & ~repl_bit(plan->from);
    uint32_t targets = repl__candidates(view, plan->from) | repl_bit(plan->to);
    const char *from = repl_member_name(view->spec, plan->from);
    char text[REPL_TEXT_BYTES], loss[REPL_TEXT_BYTES];
    if (repl__has_own_writes(view, plan->to) ||
        !repl_log_is_out_of_reach(view, others, targets, text))
        return false;
    if (!accept_loss && repl__can_seal(view, present & ~others) && repl__agent_can_stop(view)) {
        repl__add_gate(plan, "seal", REPL_GATE_WARNED, "%s. %s is stopped and read instead", text,
                       from);
        return true;
    }
    others &= ~repl_log_voters(view->spec);
    plan->lossless = false;
    plan->accepts_loss = accept_loss;
    plan->loss_ms = repl__loss_ms(view, view->own, others);
    plan->loss_bytes = repl__explain_loss(view, others, loss);
    if (accept_loss)
        repl__add_gate(plan, "seal", REPL_GATE_OVERRIDDEN, "%s: %s", text, loss);
    else
        repl__add_gate(plan, "seal", REPL_GATE_BLOCKED,
                       "%s. Bring %s back, or add --accept-loss: %s", text, from, loss);
    return true;
}

/* An errant member catches up from nobody, so the operator should choose the furthest. */
static void name_further_standby(const struct repl_view *view, int to, char loss[REPL_TEXT_BYTES])
{
    struct repl_position most = view->reports[to]->db.received;
    for (int m = 0; view->reports[to]->db.errant && m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (!report || repl_position_compare(report->db.received, most) <= 0)
            continue;
        most = report->db.received;
        repl__fmt(loss, "%s has received more, which is lost unless you choose that one",
                  view->spec->members[m].name);
    }
}

static void gate_own_writes(const struct repl_view *view, struct repl_plan *plan)
{
    char loss[REPL_TEXT_BYTES];
    plan->lossless = false;
    plan->accepts_loss = true;
    plan->loss_ms = -1;
    plan->loss_bytes = repl__explain_loss(view, 0, loss);
    name_further_standby(view, plan->to, loss);
    repl__add_gate(plan, "seal", REPL_GATE_OVERRIDDEN, "%s %s, and is taken as it is: %s",
                   view->spec->members[plan->to].name,
                   view->reports[plan->to]->db.errant ? "has errant transactions"
                                                      : "was promoted by hand",
                   loss);
}

static void gate_seal(const struct repl_view *view, const struct repl_request *request,
                      struct repl_plan *plan)
{
    uint32_t present = repl__present(view);
    char text[REPL_TEXT_BYTES], loss[REPL_TEXT_BYTES];
    if (repl__has_own_writes(view, plan->to)) {
        gate_own_writes(view, plan);
        return;
    }
    if (repl__can_seal(view, present & ~repl_bit(plan->from))) {
        repl_explain_needs(view, text);
        repl__add_gate(plan, "seal", REPL_GATE_OK, "fencing needs %s, which gtm can reach", text);
        return;
    }
    bool in_place = repl_traits(view->spec)->in_place;
    if (view->spec->acks)
        repl__explain_missing(view, present, text);
    else
        repl__fmt(text, "only %s is sure to hold every write",
                  repl_member_name(view->spec, plan->from));
    if (!in_place && repl__can_seal(view, present) && repl__agent_can_stop(view) &&
        !request->accept_loss) {
        repl__add_gate(plan, "seal", REPL_GATE_WARNED, "%s. %s is stopped and read instead%s", text,
                       repl_member_name(view->spec, plan->from),
                       view->spec->rpo_ms ? "; if that fails, up to targets.rpo is lost" : "");
        return;
    }
    present =
        repl__electable(view, request->to && request->to[0] ? plan->to : REPL_NOBODY, present);
    plan->lossless = false;
    plan->accepts_loss = request->accept_loss;
    plan->loss_ms = repl__loss_ms(view, view->own, present);
    plan->loss_bytes = repl__explain_loss(view, present, loss);
    if (request->accept_loss)
        repl__add_gate(plan, "seal", REPL_GATE_OVERRIDDEN, "%s: %s", text, loss);
    else if (repl__within_rpo(view, view->own, present))
        repl__add_gate(plan, "seal", REPL_GATE_WARNED, "%s: %s, which targets.rpo allows", text,
                       loss);
    else if (repl__awaited_voter(view) >= 0)
        repl__add_gate(plan, "seal", REPL_GATE_BLOCKED,
                       "%s. It may only be slow to report, so gtm waits up to %u s: ask again then",
                       text, REPL_OVERDUE_MS / 1000);
    else
        repl__add_gate(plan, "seal", REPL_GATE_BLOCKED, "%s. %s --accept-loss: %s%s", text,
                       in_place ? "Add" : "Bring it back, or add", loss,
                       plan->loss_ms < 0 ? "" : ", more than targets.rpo");
}

static void gate_fence(const struct repl_view *view, bool automatic, struct repl_plan *plan)
{
    const char *name = repl_member_name(view->spec, plan->from);
    const char *unguarded = repl_why_unguarded(view, plan->from);
    plan->fences = view->spec->strict || plan->loss_ms > 0 || repl_traits(view->spec)->in_place;
    if (!plan->fences)
        return;
    uint32_t min_replicas_ms = repl__min_replicas_ms(view, view->own);
    if (repl__is_demoted(view, view->reports[plan->from])) {
        repl__add_gate(plan, "fence", REPL_GATE_OK, "%s no longer writes, says its agent", name);
        return;
    }
    if (min_replicas_ms) {
        repl__add_gate(
            plan, "fence", REPL_GATE_OK,
            "%s refuses writes within %u s after its standbys disconnect; gtm does not wait for "
            "that",
            name, min_replicas_ms / 1000);
        return;
    }
    if (!unguarded && !plan->lossless && view->reports[plan->from]->guarded != REPL_FENCE)
        unguarded = "a synchronous standby that is still connected may renew its write lease";
    if (!unguarded) {
        repl__add_gate(plan, "fence", REPL_GATE_OK,
                       "the watchdog of %s kills it when its write lease expires", name);
    } else if (repl__agent_can_stop(view)) {
        repl__add_gate(plan, "fence", REPL_GATE_WARNED, "only its agent can stop %s: %s", name,
                       unguarded);
    } else {
        plan->unfenced = true;
        repl__add_gate(plan, "fence", automatic ? REPL_GATE_BLOCKED : REPL_GATE_OVERRIDDEN,
                       "%s may still run, and an operator must see that it is off: %s", name,
                       unguarded);
    }
}

static void gate_preflight(const struct repl_view *view, const struct repl_request *request,
                           struct repl_plan *plan)
{
    char text[REPL_TEXT_BYTES];
    bool is_void;
    enum repl_gate_result result = repl_preflight_gate(view, request, &is_void, text);
    repl__add_gate(plan, "preflight", result, "%s", text);
    if (repl__explain_takeover(view, plan->to, text))
        repl__add_gate(plan, "takeover", REPL_GATE_WARNED, "%s", text);
    plan->loses_writes = repl__explain_losses(view, plan->to, !plan->seals, plan->loses);
    plan->losses_accepted = !repl_move_loses(view, plan->to, !plan->seals);
    if (is_void) {
        plan->lossless = false;
        plan->loss_bytes = plan->loss_ms = -1;
    }
}

/* The users of a lost primary are never held there for lack of headroom. */
static void gate_capacity(const struct repl_world *world, bool planned, struct repl_plan *plan)
{
    char why[REPL_TEXT_BYTES] = "";
    enum repl_gate_result result =
        world->has_headroom(world->headroom_ctx, world->view->spec->members[plan->to].region, why);
    repl__add_gate(plan, "capacity",
                   result == REPL_GATE_BLOCKED && !planned ? REPL_GATE_WARNED : result, "%s", why);
}

/* The members that could acknowledge the target's writes. After a failover the old primary is not
 * one of them: it may need a rewind or a new copy, if it comes back at all. */
static uint32_t future_standbys(const struct repl_view *view, const struct repl_plan *plan)
{
    return (repl__present(view) | repl_logs_catching_up(view)) & ~repl__unusable_logs(view) &
           ~repl_bit(plan->to) & ~(plan->seals ? repl_bit(plan->from) : 0);
}

static void gate_voters(const struct repl_view *view, const struct repl_request *request,
                        struct repl_plan *plan)
{
    uint32_t standbys = future_standbys(view, plan);
    struct repl_quorum then = repl_quorum_of(view->spec, plan->to, standbys);
    unsigned there = repl_count(then.voters & standbys);
    unsigned least = view->reports[plan->to]->db.min_standbys;
    enum repl_gate_result lacks =
        !plan->seals || request->automatic ? REPL_GATE_BLOCKED : REPL_GATE_WARNED;
    const char *to = view->spec->members[plan->to].name;
    char set[REPL_SET_BYTES];
    repl_set_text(view->spec, then.voters, set);
    if (repl_count(standbys) < least)
        repl__add_gate(
            plan, "voters", lacks,
            "%s would refuse writes, since its min-replicas-to-write is %u and %u would follow "
            "it: bring a replica back, or lower that setting",
            to, least, repl_count(standbys));
    else if (!view->spec->acks)
        return;
    else if (there < then.acks)
        repl__add_gate(
            plan, "voters", lacks,
            "%s could not commit: writes will wait until %u of %s can follow it (now: %u); "
            "bring one back, or apply sync: {when_no_voter: continue}",
            to, then.acks, set, there);
    else if (then.acks < view->spec->acks)
        repl__add_gate(plan, "voters", REPL_GATE_WARNED,
                       "writes will go on with %u of %u acks (when_no_voter: continue)", then.acks,
                       view->spec->acks);
    else if (repl_commits_locally(view->spec, plan->to, then))
        repl__add_gate(
            plan, "voters", REPL_GATE_OK,
            "%u of %s will hold each write, which survives the loss of a host but not of all of %s",
            then.acks, set, view->spec->members[plan->to].region);
    else
        repl__add_gate(plan, "voters", REPL_GATE_OK, "%u of %s will hold each write", then.acks,
                       set);
}

static void gate_poolers(const struct repl_world *world, struct repl_plan *plan)
{
    const struct repl_view *view = world->view;
    size_t healthy = repl__count_healthy_poolers(view), i = 0;
    plan->pooled = healthy > 0;
    if (healthy == view->poolers_count) {
        repl__add_gate(plan, "poolers", REPL_GATE_OK, "%zu of %zu will follow", healthy, healthy);
        return;
    }
    while (!repl_pooler_problem(view, &view->poolers[i]))
        i++;
    repl__add_gate(plan, "poolers", REPL_GATE_WARNED,
                   "%zu of %zu will follow; the clients of %s may fail: %s", healthy,
                   view->poolers_count, view->poolers[i].name,
                   repl_pooler_problem(view, &view->poolers[i]));
}

/* --- the plan --- */

/* Rises at the latest when the amount has grown by a fifth. */
static int amount_bucket(int64_t amount)
{
    int count = amount < 0 ? -1 : 0;
    for (uint64_t edge = 0; amount > 0 && edge < (uint64_t)amount; count++)
        edge += edge / 5 + 1;
    return count;
}

static void gate_approval(const struct repl_view *view, const struct repl_request *request,
                          struct repl_plan *plan)
{
    char text[REPL_TEXT_BYTES], hex[GTM_SHA256_HEX_BYTES] = "";
    /* Bytes of a primary that works change with every report. */
    int64_t bytes = plan->loss_ms < 0 && repl_is_lost(view, NULL) ? plan->loss_bytes : 0;
    repl__fmt(text, "%s %s %" PRId64 " %" PRId64 " %.64s %d %d %d %d%s", request->machine->kind,
              view->spec->name, view->own->epoch, view->sync->version,
              request->to ? request->to : "", plan->lossless, plan->unfenced,
              amount_bucket(plan->loss_ms), amount_bucket(bytes),
              view->spec->asks_to_leave && repl__leaves_region(view, plan) ? " leaves" : "");
    if (gtm_sha256_hex2(text, strlen(text), "", 0, hex))
        memcpy(plan->hash, hex, REPL_HASH_BYTES - 1);
    if (!request->plan || !request->plan[0])
        return;
    if (strcmp(request->plan, plan->hash) == 0)
        repl__add_gate(plan, "approval", REPL_GATE_OK, "plan %s is still valid", plan->hash);
    else
        repl__add_gate(
            plan, "approval", REPL_GATE_BLOCKED,
            "plan %.16s is void: the epoch, the synchronous standbys, a proof%s or the loss has "
            "changed. Look at plan %s, and approve that",
            request->plan, view->spec->asks_to_leave ? ", the target's region" : "", plan->hash);
}

static void gate_rules(const struct repl_world *world, struct repl_plan *plan)
{
    if (world->forbidden && world->forbidden[0])
        repl__add_gate(plan, "rules", REPL_GATE_BLOCKED, "%s", world->forbidden);
    else
        repl__add_gate(plan, "rules", REPL_GATE_OK, "no safety rule forbids it");
}

static void plan_undo(const struct repl_world *world, const struct repl_request *request,
                      struct repl_plan *plan)
{
    gate_rules(world, plan);
    repl__gate_undo(world->view, request, plan);
    gate_fence(world->view, false, plan);
    if (world->view->poolers_count)
        gate_poolers(world, plan);
    repl__forecast_plan(world, request, plan);
    repl__forecast_undo(world->view, request, plan);
}

void repl_plan(const struct repl_world *world, const struct repl_request *request,
               struct repl_plan *ret)
{
    const struct repl_view *view = world->view;
    bool planned = request->machine == &repl_switchover;
    *ret = (struct repl_plan){
        .from = view->own->member, .to = REPL_NOBODY, .loss_bytes = -1, .loss_ms = -1};
    if (!gate_group(world, request, ret))
        return;
    ret->seals = !planned;
    ret->lossless = true;
    ret->loss_bytes = ret->loss_ms = 0;
    if (request->machine == &repl_undo) {
        plan_undo(world, request, ret);
        return;
    }
    if (planned)
        gate_primary(view, ret);
    else
        gate_lost(view, request, ret);
    if (request->automatic && !request->shutdown)
        gate_automatic(world, ret);
    gate_rules(world, ret);
    if (world->limits)
        gate_limits(world, request, ret);
    repl__gate_target(world, request, ret);
    if (ret->to >= 0 && view->spec->prefers_region)
        repl__gate_region(view, request, ret);
    if (!planned) {
        if (repl__has_open_upgrade(view))
            gate_upgraded(view, request->accept_loss, ret);
        else if (!gate_log_gap(view, request->accept_loss, ret))
            gate_seal(view, request, ret);
        gate_fence(view, request->automatic, ret);
    }
    gate_preflight(view, request, ret);
    if (ret->to >= 0)
        gate_voters(view, request, ret);
    if (ret->to >= 0 && world->has_headroom)
        gate_capacity(world, planned, ret);
    if (view->poolers_count)
        gate_poolers(world, ret);
    if (!request->automatic)
        gate_approval(view, request, ret);
    repl__forecast_plan(world, request, ret);
}

void repl_plan_failover(const struct repl_world *world, const struct gtm_operation *last,
                        struct repl_plan *ret)
{
    struct repl_request request = {.machine = &repl_failover, .last = last};
    repl_plan(world, &request, ret);
    request.accept_loss = true;
    if (ret->blocked && !ret->lossless && repl__awaited_voter(world->view) < 0)
        repl_plan(world, &request, ret);
}
