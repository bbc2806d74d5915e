/* SPDX-License-Identifier: Apache-2.0
 *
 * The gate `target`: which member would take over, or why none can. See core_int.h.
 */
#include "replication/core/core_int.h"

#include <string.h>

/* Why a switchover cannot go to that standby, which has a fresh report; NULL: it can. */
static const char *why_not_ready(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member],
                             *primary = view->reports[view->own->member];
    if (report->stopping)
        return "is about to be stopped or restarted";
    if (primary && !repl__follows_primary(view, primary, member))
        return "does not stream from the primary";
    if (primary && primary->db.followers[member].replay_lag_ms >= REPL_AWAY_MS)
        return "is more than 5 s behind";
    if (report->epoch < view->own->epoch && view->wall_ms - view->own->since_ms > REPL_FRESH_MS)
        return "has an agent that obeys an old epoch";
    return NULL;
}

/* Why that member cannot take over; NULL: it can. */
static const char *why_unfit(const struct repl_view *view, int member, bool planned)
{
    int from = view->own->member;
    const struct repl_report *report = repl_fresh_report(view, member);
    struct repl_position fork;
    bool in_memory = repl_traits(view->spec)->in_memory;
    if (in_memory && report && report->db.role == REPL_EMPTY)
        return "is empty";
    if (in_memory && report && report->db.role == REPL_STARTING)
        return "is loading its data";
    if (in_memory && report && report->set_back && repl__with_live_data(view, repl__present(view)))
        return "has lost its memory, while another standby has not: name that one with --to, if "
               "failover.pairs allows it";
    /* Its agent does not start a restored primary, which may be the only copy that is left. */
    if (member == from && !planned && report && report->set_back && report->sound &&
        !repl_traits(view->spec)->in_place)
        return NULL;
    if (member == from)
        return !planned && report && repl__is_demoted(view, report) && report->sound &&
                       report->db.role == REPL_STANDBY
                   ? NULL
                   : "is the primary now";
    if (view->spec->members[member].log)
        return "holds only the WAL (holds: log), so it cannot be the primary";
    if (view->spec->members[member].delay_ms)
        return "is delayed, and becomes the primary only by an undo: gtmctl undo run --help";
    if (view->spec->members[member].leaving)
        return "is leaving the database cluster";
    if ((view->own->resting | view->own->rebuilding) & repl_bit(member))
        return "is in maintenance, or being rebuilt";
    if (!(view->spec->members[from].successors & repl_bit(member)))
        return "is in a region that failover.pairs does not pair with the primary's";
    if (!report)
        return "has a silent agent";
    if (repl__has_own_writes(view, member) && report->db.errant)
        return "is errant, and takes over only by a failover with --to and --accept-loss";
    if (repl__has_own_writes(view, member))
        return "was promoted by hand, and takes over only by a failover with --to and "
               "--accept-loss";
    if (!report->sound || report->db.role != REPL_STANDBY)
        return "is not a standby of the database cluster now";
    if (report->db.unreachable)
        return "does not listen on its address";
    if (report->db.delayed)
        return "replays late on purpose (recovery_min_apply_delay or SOURCE_DELAY)";
    /* Where no memory is left of the present timeline, an older one may be all that there is. */
    if (repl__lineage(view->own, view->own->timeline, report->db.position, &fork) != REPL__WITHIN &&
        !(in_memory && !planned && !repl__with_live_data(view, repl__present(view))))
        return "has diverged from the primary";
    if (planned && why_not_ready(view, member))
        return why_not_ready(view, member);
    enum repl_defect defect = repl__barring_defect(view, member);
    bool useless = planned ? defect != REPL_DEFECTS : defect == REPL_DEFECT_NO_RELOAD;
    return useless ? "would be of no use as the primary" : NULL;
}

/* An errant member, and no standby that could come back and take over without a loss. */
static bool is_last_resort(const struct repl_view *view, int member)
{
    int from = view->own->member;
    struct repl_position fork;
    for (int m = 0; m < view->spec->members_count; m++)
        if (m != from && view->reports[m] && view->reports[m]->sound &&
            !view->reports[m]->db.delayed &&
            repl__lineage(view->own, view->own->timeline, view->reports[m]->db.position, &fork) !=
                REPL__DIVERGED)
            return false;
    const struct repl_report *report = view->reports[member];
    return report && report->db.errant && repl__has_own_writes(view, member) &&
           (repl__candidates(view, from) & repl_bit(member));
}

/* A restored primary, and every other member is empty or holds only the log. */
static bool only_older_copy_is_left(const struct repl_view *view)
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (m != view->own->member && !view->spec->members[m].log &&
            !(report && report->db.role == REPL_EMPTY))
            return false;
    }
    return !why_unfit(view, view->own->member, false);
}

/* With what the agents know of the cause. */
static void refuse_target(const struct repl_view *view, uint32_t asked, bool planned,
                          struct repl_plan *plan)
{
    int member = __builtin_ctz(asked);
    for (int m = REPL_MEMBERS_MAX - 1; !planned && m >= 0; m--)
        if ((asked & repl_bit(m)) && is_last_resort(view, m))
            member = m;
    const struct repl_report *report = repl_fresh_report(view, member);
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    const char *name = view->spec->members[member].name;
    enum repl_defect defect = report ? repl__barring_defect(view, member) : REPL_DEFECTS;
    char cause[REPL_TEXT_BYTES] = "", found[REPL_DEFECT_BYTES];
    if (!planned && is_last_resort(view, member))
        repl__fmt(cause, " (gtmctl failover run %s --to %s --accept-loss)", view->spec->name, name);
    else if (!planned && only_older_copy_is_left(view))
        repl__fmt(cause,
                  "; only an older copy is left (gtmctl failover run %s --to %s --accept-loss)",
                  view->spec->name, repl_member_name(view->spec, view->own->member));
    else if (report && report->trouble[0])
        repl__fmt(cause, "; %s", report->trouble);
    else if (report && defect != REPL_DEFECTS)
        repl__fmt(cause, "; %s (%s)", repl_defect_text(&report->flaws, defect, found),
                  repl_defect_kinds[defect].fix);
    else if (report && report->db.role == REPL_STANDBY && report->db.upstream == REPL_FOREIGN)
        repl__fmt(cause, "; it follows another server, until its agent turns it back");
    else if (primary && strstr(primary->trouble, name))
        repl__fmt(cause, "; %s", primary->trouble);
    repl__add_gate(plan, "target", REPL_GATE_BLOCKED, "%s %s%s%s: gtmctl replication show %s", name,
                   why_unfit(view, member, planned),
                   repl_count(asked) > 1 ? ", and no other can take over" : "", cause,
                   view->spec->name);
}

/* The members that `to` can mean. */
static uint32_t requested_members(const struct repl_view *view, const char *to)
{
    uint32_t set = 0;
    if (!to || !to[0])
        return repl__only_primary_is_left(view) ? repl_bit(view->own->member)
                                                : repl__candidates(view, view->own->member);
    int named = repl_member_find(view->spec, to);
    for (int m = 0; named < 0 && m < view->spec->members_count; m++)
        if (strcmp(view->spec->members[m].region, to) == 0)
            set |= repl_bit(m);
    return set | repl_bit(named);
}

/* Only an operator may fail over to it. */
static void gate_barred(const struct repl_view *view, bool refused, struct repl_plan *plan)
{
    const char *name = view->spec->members[plan->to].name;
    enum repl_defect defect = repl__barring_defect(view, plan->to);
    char found[REPL_DEFECT_BYTES];
    repl_defect_text(&view->reports[plan->to]->flaws, defect, found);
    if (refused)
        repl__add_gate(
            plan, "target", REPL_GATE_BLOCKED,
            "%s is no target, since %s. Fix that, or decide yourself: gtmctl failover run %s", name,
            found, view->spec->name);
    else
        repl__add_gate(plan, "target", REPL_GATE_WARNED, "%s can take over, but %s: %s", name,
                       found, repl_defect_kinds[defect].cost);
}

/* A member whose copy of the primary the move would cancel, or REPL_NOBODY. */
static int copying_member(const struct repl_view *view)
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (report && report->doing == REPL_DO_REBUILD && !view->spec->members[m].log)
            return m;
    }
    return REPL_NOBODY;
}

uint32_t repl__on_drained_hosts(const struct repl_world *world)
{
    uint32_t set = 0;
    for (int m = 0; world->drained && m < world->view->spec->members_count; m++) {
        const struct repl_member *member = &world->view->spec->members[m];
        if (repl__is_listed(world->drained, member->address, strlen(member->address)) ||
            repl__is_listed(world->drained, member->host, strlen(member->host)))
            set |= repl_bit(m);
    }
    return set;
}

void repl__gate_target(const struct repl_world *world, const struct repl_request *request,
                       struct repl_plan *plan)
{
    const struct repl_view *view = world->view;
    const struct repl_spec *spec = view->spec;
    bool planned = request->machine == &repl_switchover;
    uint32_t asked = requested_members(view, request->to), fit = 0;
    for (int m = 0; m < spec->members_count; m++)
        if ((asked & repl_bit(m)) && !why_unfit(view, m, planned))
            fit |= repl_bit(m);
    int named = request->to ? repl_member_find(spec, request->to) : REPL_NOBODY;
    if (!planned && request->accept_loss && repl__has_own_writes(view, named) &&
        !spec->members[named].leaving)
        fit |= asked & (spec->members[plan->from].successors | repl_bit(plan->from));
    uint32_t usual = fit & repl__candidates(view, plan->from);
    uint32_t best = usual ? usual : fit, barred = repl__barred(view);
    /* A lost primary goes wherever it can. */
    uint32_t drained = planned ? repl__on_drained_hosts(world) : 0;
    best = best & ~drained ? best & ~drained : best;
    plan->to = repl__preferred(view, best & ~barred ? best & ~barred : best, planned);
    plan->to_drained_host = drained & repl_bit(plan->to);
    int copying = planned ? copying_member(view) : REPL_NOBODY;
    if (plan->to_drained_host)
        repl__add_gate(plan, "target",
                       request->automatic || request->drill ? REPL_GATE_BLOCKED : REPL_GATE_WARNED,
                       "%s is on the host of a drained node, or a removed one: gtmctl node list",
                       spec->members[plan->to].name);
    else if (plan->to >= 0 && repl__barring_defect(view, plan->to) != REPL_DEFECTS)
        gate_barred(view, request->automatic || request->drill, plan);
    else if (plan->to >= 0 && copying >= 0)
        repl__add_gate(plan, "target", REPL_GATE_WARNED,
                       "%s can take over, but the rebuild of %s (at %u %%) then starts again",
                       spec->members[plan->to].name, spec->members[copying].name,
                       (unsigned)view->reports[copying]->percent);
    else if (plan->to >= 0)
        repl__add_gate(plan, "target", REPL_GATE_OK, "%s in %s can take over",
                       spec->members[plan->to].name, spec->members[plan->to].region);
    else if (asked)
        refuse_target(view, asked, planned, plan);
    else if (request->to && request->to[0])
        repl__add_gate(
            plan, "target", REPL_GATE_BLOCKED,
            "'%.64s' is neither a member nor the region of one: gtmctl replication show %s",
            request->to, spec->name);
    else
        repl__add_gate(
            plan, "target", REPL_GATE_BLOCKED,
            "every other member is async, in maintenance, outside failover.pairs, or does not "
            "listen: name one "
            "with --to");
}
