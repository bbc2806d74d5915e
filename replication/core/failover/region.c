/* SPDX-License-Identifier: Apache-2.0
 *
 * See region.h.
 */
#include "replication/core/failover/region.h"

#include "gtm/model/codec.h"
#include "replication/core/core_int.h"

#include <string.h>

const char *const repl_move_state_names[REPL_MOVE_STATES] = {"due", "moving", "blocked", "stands",
                                                             "done"};

/* --- the roster --- */

static const struct gtm_codec_field move_fields[] = {
    {GTM_CODEC(repl_move, group, gtm_codec_name)},
    {GTM_CODEC(repl_move, to, gtm_codec_name)},
    {GTM_CODEC(repl_move, plan, gtm_codec_name)},
    {GTM_CODEC(repl_move, operation, gtm_codec_name)},
    {GTM_CODEC_WORD(repl_move, state, repl_move_state_names)},
    {0},
};
static const struct gtm_codec_field roster_fields[] = {
    {GTM_CODEC(repl_roster, back, gtm_codec_bool)},
    {GTM_CODEC(repl_roster, region, gtm_codec_name), .required = true},
    {GTM_CODEC(repl_roster, to, gtm_codec_name)},
    {GTM_CODEC(repl_roster, force, gtm_codec_bool)},
    {GTM_CODEC(repl_roster, accept_loss, gtm_codec_bool)},
    {GTM_CODEC(repl_roster, rules, gtm_codec_text)},
    {GTM_CODEC(repl_roster, round_ms, gtm_codec_time)},
    {GTM_CODEC(repl_roster, chance, gtm_codec_number)},
    {GTM_CODEC_LIST(repl_roster, moves, count, move_fields)},
    {0},
};

char *repl_roster_print(const struct repl_roster *roster)
{
    return gtm_codec_print(roster_fields, roster, NULL);
}

int repl_roster_parse(const char *text, size_t len, struct repl_roster *ret, struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(roster_fields, text, len, ret, NULL, err);
}

void repl_roster_id(const struct repl_roster *roster, unsigned index,
                    char out[GTM_OPERATION_ID_BYTES])
{
    gtm_operation_id(roster->round_ms, roster->chance + 1 + index, out);
}

/* --- one group --- */

static bool is_in(const struct repl_spec *spec, int member, const char *region)
{
    return member >= 0 && strcmp(spec->members[member].region, region) == 0;
}

bool repl_writes_in(const struct repl_view *view, const char *region)
{
    const struct repl_own *own = view->own;
    return own->epoch &&
           (is_in(view->spec, own->member, region) || is_in(view->spec, own->named, region) ||
            is_in(view->spec, own->next, region));
}

bool repl_move_is_switchover(const struct repl_view *view, const struct repl_roster *roster)
{
    if (roster->back || !view->own->epoch)
        return true;
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    /* To a node that has only begun to listen every agent is silent. */
    bool fails = report ? report->db.role != REPL_PRIMARY || !report->sound
                        : view->now_ms - view->linked_ms > REPL_FRESH_MS;
    return !repl_is_lost(view, NULL) && !(roster->force && fails);
}

/* Members that it may go to. An async one only where the operator has named its region. */
static uint32_t allowed_targets(const struct repl_spec *spec, const struct repl_roster *roster)
{
    uint32_t set = 0;
    for (int m = 0; m < spec->members_count; m++)
        if (is_in(spec, m, roster->region) == roster->back &&
            !repl_never_leads(&spec->members[m]) &&
            (roster->to[0] ? is_in(spec, m, roster->to) : !spec->members[m].async))
            set |= repl_bit(m);
    return set;
}

void repl_move_choose(const struct repl_world *world, uint32_t set, int best,
                      struct repl_request *request, struct repl_plan *ret)
{
    const struct repl_member *members = world->view->spec->members;
    int first = set & repl_bit(best) ? best : __builtin_ctz(set);
    for (int m = first; set; m = set ? __builtin_ctz(set) : first) {
        request->to = members[m].name;
        repl_plan(world, request, ret);
        if (!ret->blocked || ret->waits)
            return;
        set &= ~repl_bit(m);
    }
    request->to = members[first].name;
    repl_plan(world, request, ret);
}

/* False: it is refused, and ret->text says why. */
static bool plan_move(const struct repl_move_case *c, struct repl_request *request,
                      struct repl_move_status *ret)
{
    const struct repl_roster *roster = c->roster;
    const struct repl_move *move = &roster->moves[c->index];
    const struct repl_spec *spec = c->world->view->spec;
    int home = repl_member_find(spec, move->to);
    uint32_t set = allowed_targets(spec, roster) | repl_bit(home);
    if (!set)
        return repl__refuse(ret->text, "it has no member %s %s: gtmctl %s run %s --to MEMBER",
                            roster->to[0] || roster->back ? "in" : "but async ones outside",
                            roster->to[0] ? roster->to : roster->region, request->machine->kind,
                            spec->name);
    ret->machine = request->machine;
    repl_plan(c->world, request, &ret->plan);
    repl_move_choose(c->world, set, home >= 0 ? home : ret->plan.to, request, &ret->plan);
    /* One that is only planned shows what it will do when its turn has come. */
    if (ret->plan.blocked && (c->parent || !ret->plan.waits))
        return repl__refuse(ret->text, "%s", repl_blocking_gate(&ret->plan)->text);
    if (c->parent && repl_plan_is_risky(&ret->plan) &&
        (!move->plan[0] || strcmp(move->plan, ret->plan.hash) != 0))
        return repl__refuse(ret->text,
                            "it now risks what the plan did not show: gtmctl failover run %s",
                            spec->name);
    repl__fmt(ret->text, "%s to %s", request->machine->kind, request->to);
    return true;
}

static bool begin_move(const struct repl_move_case *c, struct repl_move_status *ret)
{
    const struct repl_roster *roster = c->roster;
    bool planned = repl_move_is_switchover(c->world->view, roster);
    char id[GTM_OPERATION_ID_BYTES];
    struct repl_request request = {.machine = planned ? &repl_switchover : &repl_failover,
                                   .to = roster->to,
                                   .force = roster->force && !planned,
                                   .accept_loss = roster->accept_loss &&
                                                  (!c->parent || roster->moves[c->index].plan[0])};
    if (!plan_move(c, &request, ret))
        return false;
    if (!c->parent)
        return true;
    repl_roster_id(roster, c->index, id);
    request.id = id;
    request.by = c->parent->by;
    request.reason = c->parent->reason;
    if (!repl_begin(c->world, &request, &ret->plan, &ret->change))
        return false;
    memcpy(ret->change.op.parent, c->parent->id, sizeof(c->parent->id));
    ret->change.own.chosen = roster->back;
    if (roster->to[0] || !planned) /* else it must end on the member that its plan has shown */
        memcpy(ret->change.own.wanted, roster->to, sizeof(roster->to));
    return true;
}

void repl_move_evaluate(const struct repl_move_case *c, struct repl_move_status *ret)
{
    const struct repl_spec *spec = c->world->view->spec;
    const struct repl_own *own = c->world->view->own;
    const struct gtm_operation *op = c->world->op;
    bool there = own->epoch && is_in(spec, own->member, c->roster->region) == c->roster->back;
    bool busy = own->operation[0] && (!(own->asks || repl_gives_way(own)) || there);
    ret->machine = NULL;
    ret->state = REPL_MOVE_STUCK;
    if (busy && op && op->state == GTM_OPERATION_PARKED) {
        repl__fmt(ret->text, "its %s is blocked (gtmctl operation show %s): %s", op->kind, op->id,
                  op->why);
    } else if (busy) {
        ret->state = REPL_MOVE_RUNS;
        repl__fmt(ret->text, "operation %s is at %s", own->operation,
                  op ? gtm_operation_step(op) : "its beginning");
    } else if (c->tried && repl_ended_elsewhere(c->tried) && there) {
        repl__fmt(ret->text,
                  "its %s has ended on %s, which was not its target (gtmctl operation show "
                  "%s): move it yourself, or resume to leave it there",
                  c->tried->kind, c->tried->to, c->tried->id);
    } else if (there) {
        ret->state = REPL_MOVE_DONE;
        repl__fmt(ret->text, "%s is the primary", repl_member_name(spec, own->member));
    } else if (c->tried) {
        repl__fmt(ret->text, "its %s is %s, and %s is the primary: gtmctl operation show %s",
                  c->tried->kind, gtm_operation_state_words[c->tried->state],
                  repl_member_name(spec, own->member), c->tried->id);
    } else if (c->parent && !c->roster->force && repl__may_be_lost(c->world->view, ret->text)) {
        ret->state = REPL_MOVE_RUNS; /* whether by a switchover or a failover is not known yet */
    } else if (begin_move(c, ret)) {
        ret->state = REPL_MOVE_DUE;
    } else {
        ret->state = ret->machine && ret->plan.waits ? REPL_MOVE_RUNS : REPL_MOVE_REFUSED;
    }
}

int repl_failback_target(const struct repl_spec *spec, const struct repl_tenure *tenures,
                         size_t count, const char *region)
{
    for (size_t i = 1; i < count && tenures[i - 1].member >= 0; i++) {
        const struct repl_tenure *later = &tenures[i - 1];
        const char *here = spec->members[later->member].region;
        if (!region && tenures[i].member != later->member)
            return tenures[i].member;
        if (!region || is_in(spec, tenures[i].member, here))
            continue;
        if (strcmp(here, region) == 0)
            break;
        if (!later->chosen && is_in(spec, tenures[i].member, region))
            return tenures[i].member;
        /* An operator brought it here: what happened since it was here before is settled. */
        while (later->chosen && i < count && !is_in(spec, tenures[i].member, here))
            i++;
    }
    return REPL_NOBODY;
}

/* --- the machines --- */

void repl_tally_add(struct repl_tally *tally, const char *group,
                    const struct repl_move_status *status)
{
    if (tally->groups[status->state]++ == 0)
        repl__fmt(tally->first[status->state], "%s: %s", group, status->text);
}

static bool is_failback(const struct gtm_operation *op)
{
    return strcmp(op->kind, repl_failback.kind) == 0;
}

static enum gtm_check_result check_headroom(void *ctx, const struct gtm_operation *op,
                                            struct gtm_step_check *check)
{
    const struct repl_tally *tally = ctx;
    (void)op;
    check->next = "users";
    repl__fmt(check->text, "%s", tally->lacking[0] ? tally->lacking : "no more capacity is needed");
    return tally->lacking[0] ? GTM_STEP_WAIT : GTM_STEP_DONE;
}

static enum gtm_check_result check_users(void *ctx, const struct gtm_operation *op,
                                         struct gtm_step_check *check)
{
    const struct repl_tally *tally = ctx;
    if (!tally->override_set) {
        repl__fmt(check->text, "%s",
                  tally->forbidden[0] ? tally->forbidden : "the override is not active yet");
        return tally->forbidden[0] ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    }
    check->next = is_failback(op) ? NULL : "groups";
    repl__fmt(check->text, "%s",
              is_failback(op)   ? "the region is not drained any more"
              : tally->draining ? "the region loses its share in steps"
                                : "the region is drained");
    return GTM_STEP_DONE;
}

static enum gtm_check_result check_groups(void *ctx, const struct gtm_operation *op,
                                          struct gtm_step_check *check)
{
    const struct repl_tally *tally = ctx;
    unsigned all = 0, first = 0;
    for (unsigned s = 0; s < REPL_MOVE_STATES; s++)
        all += tally->groups[s];
    while (first < REPL_MOVE_DONE && !tally->groups[first])
        first++;
    if (first == REPL_MOVE_DONE) {
        check->next = is_failback(op) ? "users" : "empty";
        repl__fmt(check->text, "database clusters moved: %u", all);
        return GTM_STEP_DONE;
    }
    repl__fmt(check->text, "%u of %u database clusters moved; %s", tally->groups[REPL_MOVE_DONE],
              all, tally->first[first]);
    if (first == REPL_MOVE_REFUSED)
        return check->waited_ms > REPL_REFUSAL_WAIT_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    return first == REPL_MOVE_STUCK ? GTM_STEP_STUCK : GTM_STEP_WAIT;
}

static enum gtm_check_result check_empty(void *ctx, const struct gtm_operation *op,
                                         struct gtm_step_check *check)
{
    const struct repl_tally *tally = ctx;
    if (!tally->override_set) {
        repl__fmt(check->text, "the drain was withdrawn: gtmctl region drain %s", op->from);
        return check->waited_ms > REPL_REFUSAL_WAIT_MS ? GTM_STEP_STUCK : GTM_STEP_WAIT;
    }
    repl__fmt(check->text, "%s has %s of its share", op->from,
              tally->draining ? "a part" : "nothing");
    return tally->draining ? GTM_STEP_WAIT : GTM_STEP_DONE;
}

/* An abort only stops it: moving back is an operation, with gates. */
static bool leave_as_it_is(void *ctx, const struct gtm_operation *op)
{
    (void)ctx;
    (void)op;
    return true;
}

static const struct gtm_step_kind evacuation_steps[] = {
    {REPL_HEADROOM_STEP,
     "Scaling targets elsewhere start the replicas that the region's users need. The step waits "
     "until they serve.",
     "users", 900000, NULL, check_headroom, leave_as_it_is, NULL},
    {"users", "The region is drained: at once, or in steps if it is degraded.", "groups", 30000,
     NULL, check_users, leave_as_it_is, NULL},
    {"groups",
     "The region's database clusters move in parallel, each by its own switchover or failover.",
     "empty", 900000, NULL, check_groups, leave_as_it_is, NULL},
    {"empty", "The rest of its users leave.", "end", 120000, NULL, check_empty, leave_as_it_is,
     NULL},
};
static const struct gtm_step_kind failback_steps[] = {
    {"groups",
     "The database clusters that had to leave the region return, each by its own switchover.",
     "users", 900000, NULL, check_groups, leave_as_it_is, NULL},
    {"users", "The drain of the region is withdrawn.", "end", 30000, NULL, check_users,
     leave_as_it_is, NULL},
};
const struct gtm_machine repl_evacuation = {"evacuation", "users", evacuation_steps,
                                            sizeof(evacuation_steps) / sizeof(*evacuation_steps)};
const struct gtm_machine repl_failback = {"failback", "groups", failback_steps,
                                          sizeof(failback_steps) / sizeof(*failback_steps)};
