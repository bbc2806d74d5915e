/* SPDX-License-Identifier: Apache-2.0
 *
 * See stopping.h.
 */
#include "replication/core/member/stopping.h"

#include "replication/core/checks/preflight.h"
#include "replication/core/core_int.h"
#include "replication/core/failover/voters.h"

#include <stdlib.h>

#define NAME_MS    1500u   /* until clients have heard that the writer's name has moved */
#define READERS_MS 2000u   /* the same for the readers' name, from the announcement on */
#define HANDOFF_MS 8000u   /* for a controller to begin a switchover, or to change the voters */
#define STOP_MS    120000u /* for all of a stop; a restart that has not begun by then is void */

static uint32_t stopping_members(const struct repl_view *view)
{
    uint32_t set = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        set |= view->reports[m] && view->reports[m]->stopping ? repl_bit(m) : 0;
    return set;
}

static bool moves_on_shutdown(const struct repl_spec *spec)
{
    return spec->switches_on_shutdown || spec->switches_by_default;
}

static bool is_moving(const struct repl_own *own)
{
    return own->operation[0] && !own->asks && !own->parked;
}

/* The standbys that could acknowledge a commit at this moment. */
static uint32_t acking_standbys(const struct repl_view *view, const struct repl_report *primary)
{
    uint32_t set = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *follower = &primary->db.followers[m];
        const struct repl_report *report = repl_fresh_report(view, m);
        if (repl__is_intact(view, m, report) && report->db.streaming && follower->connected &&
            follower->flush_lag_ms < REPL_CAUGHT_UP_MS && !view->spec->members[m].async)
            set |= repl_bit(m);
    }
    return set;
}

/* The configuration has too few other members, so commits wait for this one whatever happens. */
static bool is_irreplaceable(const struct repl_view *view, int member)
{
    return repl_quorum_of(view->spec, view->own->member, ~repl_bit(member)).voters &
           repl_bit(member);
}

/* --- a controller --- */

uint32_t repl__departing(const struct repl_view *view, const struct repl_report *primary,
                         uint32_t healthy)
{
    uint32_t stopping = stopping_members(view), voters = view->sync->database.voters;
    /* When all hosts shut down, every voter is worth keeping for the start afterwards. After a
     * switchover, the former primary is needed until the others have attached to the new one. */
    bool stay = primary->stopping || is_moving(view->own) ||
                (voters & healthy & ~stopping & ~acking_standbys(view, primary));
    return stay ? stopping & ~voters : stopping;
}

bool repl__leave_stopping_primary(const struct repl_world *world, struct repl_change *ret)
{
    static const struct repl_request request = {.machine = &repl_switchover,
                                                .by = "gtmd",
                                                .reason = "the primary is being shut down",
                                                .automatic = true,
                                                .shutdown = true};
    const struct repl_view *view = world->view;
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    struct repl_plan plan;
    if (!moves_on_shutdown(view->spec) || !primary || !primary->stopping || world->paused ||
        (world->refusing_rules && world->refusing_rules[0]) ||
        (view->own->resting & repl_bit(view->own->member)))
        return false;
    /* A clean restart in place would keep what such a move loses. */
    repl_plan(world, &request, &plan);
    return plan.lossless && plan.losses_accepted && repl_begin(world, &request, &plan, ret);
}

/* NULL: nothing speaks against it. */
static const char *restart_obstacle(const struct repl_view *view, int member)
{
    const struct repl_spec *spec = view->spec;
    const struct repl_report *report = repl_fresh_report(view, member);
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    bool leads = member == view->own->member;
    if (repl_traits(spec)->managed)
        return "gtm does not start the servers of this driver: use their own manager";
    if ((view->own->resting | view->own->rebuilding) & repl_bit(member))
        return "it is in maintenance, or being rebuilt: end that first";
    if (!report || !primary || primary->db.role != REPL_PRIMARY)
        return "its agent or the primary does not report: start it";
    if (!report->sound || report->db.role != (leads ? REPL_PRIMARY : REPL_STANDBY))
        return "it does not run as a member of the database cluster now";
    if (!report->db.process)
        return "its agent sees no server process: see that agent's log";
    if (leads && spec->driver != REPL_POSTGRESQL)
        return "it is the primary: switch it over first";
    if (repl_defect_has(&report->flaws, REPL_DEFECT_NO_RESTART) ||
        repl_defect_has(&report->flaws, REPL_DEFECT_NO_RELOAD))
        return "an error in its settings would keep it from starting: correct that line";
    uint32_t others = repl_quorum_of(spec, view->own->member, 0).voters & ~repl_bit(member);
    for (int m = 0; m < spec->members_count; m++) {
        if (m != member && repl_fresh_report(view, m) && view->reports[m]->stopping)
            return "another member is being stopped or restarted: wait for that";
        if (m != member && m != view->own->member && !spec->members[m].async)
            others |= repl_bit(m);
    }
    unsigned needed = repl_count(others) < spec->acks ? repl_count(others) : spec->acks;
    if ((view->sync->database.voters & repl_bit(member)) &&
        repl_count(acking_standbys(view, primary) & others) < needed)
        return "too few other synchronous standbys have caught up: bring them back";
    return NULL;
}

int repl_request_restart(const struct repl_view *view, int member, struct repl_change *ret,
                         struct gtm_error *err)
{
    const char *name = repl_member_name(view->spec, member);
    int rc = repl__open_change(view, true, ret, err);
    if (rc)
        return rc;
    const char *why = restart_obstacle(view, member);
    if (why)
        return gtm_error_set(err, GTM_ESTATE, "%s is not restarted, since %s", name, why);
    ret->own.restart = (struct repl_restart){.members = repl_bit(member),
                                             .process = view->reports[member]->db.process,
                                             .epoch = view->own->epoch,
                                             .at_ms = view->wall_ms};
    ret->verb = "replication restart";
    struct repl_quorum without = repl_quorum_of(view->spec, view->own->member, ~repl_bit(member));
    repl__fmt(ret->text, "%s is restarted%s", name,
              member == view->own->member ? " as the primary, and writes stop meanwhile"
              : is_irreplaceable(view, member)
                  ? ", and writes wait meanwhile, as no other standby can confirm them"
              : without.acks < view->spec->acks
                  ? ", and writes go on without its confirmation (when_no_voter: continue)"
                  : " once no write waits for it");
    return GTM_OK;
}

/* --- an agent --- */

static bool is_to_restart(const struct repl__round *r)
{
    const struct repl_restart *restart = &r->own->restart;
    return (restart->members & repl_bit(r->me)) && restart->process == r->db->process &&
           restart->epoch == r->own->epoch && llabs(r->view->wall_ms - restart->at_ms) < STOP_MS;
}

bool repl__announces_stop(const struct repl__round *r)
{
    struct repl_runtime *runtime = r->runtime;
    bool stops = runtime->unit_stops || (r->own->member != r->me && is_to_restart(r));
    if (!stops || !runtime->stopping_ms)
        runtime->stopping_ms = runtime->idle_ms = stops ? r->view->now_ms : 0;
    if (stops && is_moving(r->own))
        runtime->idle_ms = r->view->now_ms;
    runtime->rebound &= r->db->unbound || r->db->role != REPL_STANDBY;
    return stops;
}

static bool blocks_no_commit(const struct repl_view *view, int me)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    bool votes = (view->sync->database.voters | view->sync->seal.voters) & repl_bit(me);
    return !view->spec->acks || view->spec->members[me].async || is_irreplaceable(view, me) ||
           (!votes && primary && primary->armed && primary->sync_version == view->sync->version);
}

bool repl_may_stop(const struct repl_runtime *runtime, const struct repl_view *view, int me)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = repl_fresh_report(view, own->member);
    if (!view->linked_ms || !own->epoch)
        return true;
    if (!runtime->stopping_ms) /* no round has seen the request yet */
        return false;
    uint64_t waited_ms = view->now_ms - runtime->stopping_ms;
    if (is_moving(own))
        return waited_ms > STOP_MS;
    if (view->now_ms - runtime->idle_ms > HANDOFF_MS || waited_ms > STOP_MS)
        return true;
    if (own->member == me)
        return !moves_on_shutdown(view->spec) || (own->resting & repl_bit(me)) ||
               !(repl__candidates(view, me) & ~stopping_members(view));
    return waited_ms > READERS_MS && (!primary || primary->stopping || blocks_no_commit(view, me));
}

enum repl_action_kind repl__restart_next(const struct repl__round *r)
{
    bool leads = r->own->member == r->me;
    if (r->own->state != REPL_ACTIVE || is_moving(r->own) || (r->own->resting & repl_bit(r->me)) ||
        r->db->role != (leads ? REPL_PRIMARY : REPL_STANDBY) || r->db->torn)
        return REPL_DO_NOTHING;
    bool asked =
        is_to_restart(r) && (leads || (r->view->now_ms - r->runtime->stopping_ms > READERS_MS &&
                                       blocks_no_commit(r->view, r->me)));
    /* No client reaches it. A restart that has not helped is not repeated. */
    const struct repl_report *last = r->view->reports[r->me];
    bool rebinds = !leads && r->db->unbound && !r->runtime->rebound && !r->runtime->unit_stops &&
                   last && !repl_defect_has(&last->flaws, REPL_DEFECT_NO_RESTART) &&
                   !repl_defect_has(&last->flaws, REPL_DEFECT_NO_RELOAD) &&
                   !is_irreplaceable(r->view, r->me);
    return asked || rebinds ? REPL_DO_RESTART : REPL_DO_NOTHING;
}

/* Nobody else archives what a former primary leaves; a pool that comes back by the old answer
 * would keep its sessions to a standby; and a package's upgrade has stopped the unit in order to
 * replace the program. But no write and no seal waits for any of these. */
bool repl__may_stay_down(const struct repl__round *r)
{
    unsigned others = 0;
    /* A failover may need it. */
    const struct repl_report *primary = repl_fresh_report(r->view, r->own->member);
    /* A former MySQL primary counts as stopped until its agent starts it, even while it runs. */
    bool runs = repl_traits(r->view->spec)->counts_txns && r->db->process;
    bool held = r->runtime->unit_stops && !runs &&
                (r->own->state != REPL_ACTIVE || (primary && !primary->down_ms));
    bool named =
        r->db->clean && r->runtime->named_ms && r->view->now_ms - r->runtime->named_ms < NAME_MS;
    if (!(r->db->archiving || named || held) || r->own->state < REPL_PROMOTING)
        return false;
    for (uint32_t set = r->view->sync->database.voters & ~repl_bit(r->me); set; set &= set - 1) {
        const struct repl_report *report = repl_fresh_report(r->view, __builtin_ctz(set));
        others += report && report->sound && report->db.role == REPL_STANDBY &&
                  (report->db.streaming || !report->trouble[0]);
    }
    if (held ? others + r->db->keeper.runs < r->view->sync->database.acks
             : others < r->view->spec->acks)
        return false;
    if (r->db->archiving)
        repl__fmt(r->error, "it archives its last WAL, and follows within a minute");
    else if (held)
        repl__fmt(r->error, "systemd has stopped it: start its unit, or its agent does so after "
                            "ten minutes");
    return true;
}
