/* SPDX-License-Identifier: Apache-2.0
 *
 * See local.h, which has the invariants L1 to L3.
 */
#include "replication/core/failover/local.h"

#include "replication/core/core_int.h"

#include <string.h>

/* A standby that died with the primary still looks present for a moment (REPL_FRESH_MS). */
#define HEARD_MS (2 * REPL_REPORT_MS)

uint32_t repl_region_members(const struct repl_spec *spec, int member)
{
    uint32_t set = 0;
    for (int m = 0; member >= 0 && m < spec->members_count; m++)
        if (strcmp(spec->members[m].region, spec->members[member].region) == 0)
            set |= repl_bit(m);
    return set;
}

bool repl_commits_locally(const struct repl_spec *spec, int primary, struct repl_quorum quorum)
{
    return spec->local_voters &&
           repl_count(quorum.voters & repl_region_members(spec, primary)) >= quorum.acks;
}

int64_t repl_least_lag_ms(const struct repl_view *view, uint32_t members)
{
    const struct repl_report *primary = view->reports[view->own->member];
    int64_t least = -1;
    for (int m = 0; primary && primary->db.role == REPL_PRIMARY && m < view->spec->members_count;
         m++) {
        const struct repl_follower *f = &primary->db.followers[m];
        if ((members & repl_bit(m)) && !view->spec->members[m].delay_ms &&
            (f->connected || f->flush_lag_ms) && (least < 0 || f->flush_lag_ms < least))
            least = f->flush_lag_ms;
    }
    return least;
}

/* --- who takes over --- */

uint32_t repl__home_members(const struct repl_view *view)
{
    return repl_region_members(view->spec, view->own->named);
}

const char *repl__home_name(const struct repl_view *view)
{
    return view->own->named < 0 ? "its region" : view->spec->members[view->own->named].region;
}

/* Another member there reports, or a node there has voted on the primary. */
static bool region_is_alive(const struct repl_view *view)
{
    for (uint32_t set = repl__home_members(view); set; set &= set - 1)
        if (repl_fresh_report(view, __builtin_ctz(set)))
            return true;
    for (size_t i = 0; i < view->votes_count; i++) {
        const struct repl_probe_vote *seen = &view->votes[i];
        if (seen->heard_ms && view->now_ms - seen->heard_ms <= REPL_OVERDUE_MS &&
            strcmp(seen->region, repl__home_name(view)) == 0)
            return true;
    }
    return false;
}

uint32_t repl__local_candidates(const struct repl_view *view)
{
    if (!view->spec->prefers_region)
        return 0;
    /* The lost host may have run the etcd member that a standby's agent was connected to. */
    uint32_t there = repl__present(view) | (region_is_alive(view) ? repl__overdue(view) : 0);
    return repl__candidates(view, view->own->named) & repl__home_members(view) & there;
}

static bool is_heard(const struct repl_view *view, int member)
{
    return repl_fresh_report(view, member) && view->now_ms - view->heard_ms[member] <= HEARD_MS;
}

bool repl__locals_are_unheard(const struct repl_view *view)
{
    uint32_t near = repl__local_candidates(view);
    for (uint32_t set = near; set; set &= set - 1)
        if (is_heard(view, __builtin_ctz(set)))
            return false;
    return near != 0;
}

static bool is_further(const struct repl_view *view, int member, int than)
{
    return repl_position_compare(view->reports[member]->db.position,
                                 view->reports[than]->db.position) > 0;
}

int repl__preferred(const struct repl_view *view, uint32_t members, bool planned)
{
    int any = repl__furthest(view, members);
    int near = view->spec->prefers_region ? repl__furthest(view, members & repl__home_members(view))
                                          : REPL_NOBODY;
    bool catches_up = planned || !repl_traits(view->spec)->in_place;
    return near >= 0 && (catches_up || !is_further(view, any, near)) ? near : any;
}

/* --- the new primary's voters --- */

uint32_t repl__rejoins_late(const struct repl_view *view, int chosen)
{
    int old = view->own->member;
    if (!view->spec->local_voters || view->own->state != REPL_SEALING)
        return 0;
    bool level = (repl__prove_seal(view, view->own).sealed & repl_bit(old)) &&
                 !is_further(view, old, chosen);
    return level ? 0 : repl_bit(old);
}

uint32_t repl__voters_not_ready(const struct repl_view *view, uint32_t sealed, int chosen)
{
    uint32_t healthy =
        repl__present(view) & ~view->own->resting & ~repl__rejoins_late(view, chosen);
    struct repl_quorum then = repl_quorum_of(view->spec, chosen, healthy);
    uint32_t level = 0;
    for (uint32_t set = then.voters & healthy & sealed; set; set &= set - 1)
        if (!is_further(view, __builtin_ctz(set), chosen))
            level |= repl_bit(__builtin_ctz(set));
    return view->spec->local_voters && repl_count(level) < then.acks
               ? then.voters & healthy & ~level
               : 0;
}

/* --- plans --- */

bool repl__explain_region_loss(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    int primary = view->own->member;
    const char *region = view->spec->members[primary].region;
    if (!repl_commits_locally(view->spec, primary, view->sync->seal))
        return false;
    int64_t lag_ms = repl_least_lag_ms(view, ~repl_region_members(view->spec, primary));
    if (lag_ms < 0)
        repl__fmt(out, "losing all of %s loses an unknown amount of acknowledged writes", region);
    else
        repl__fmt(out,
                  "losing all of %s loses the acknowledged writes that have not left it, which "
                  "were those of %.1f s at the last report of %s",
                  region, (double)lag_ms / 1000, view->spec->members[primary].name);
    return true;
}

bool repl__leaves_region(const struct repl_view *view, const struct repl_plan *plan)
{
    return plan->to >= 0 && !(repl__home_members(view) & repl_bit(plan->to));
}

void repl__gate_region(const struct repl_view *view, const struct repl_request *request,
                       struct repl_plan *plan)
{
    const struct repl_spec *spec = view->spec;
    const struct repl_member *to = &spec->members[plan->to];
    const char *home = repl__home_name(view);
    char loss[REPL_TEXT_BYTES] = "";
    const char *joint = repl__explain_region_loss(view, loss) ? "; " : "";
    bool leaves = repl__leaves_region(view, plan);
    if (leaves && request->automatic && spec->asks_to_leave)
        repl__add_gate(plan, "region", REPL_GATE_BLOCKED,
                       "no standby in %s can take over, and the move to %s needs an approval "
                       "(failover.other_regions): gtmctl failover run %s",
                       home, to->region, spec->name);
    else if (leaves)
        repl__add_gate(plan, "region", plan->seals ? REPL_GATE_WARNED : REPL_GATE_OK,
                       "the primary moves from %s to %s%s%s", home, to->region,
                       plan->seals ? joint : "", plan->seals ? loss : "");
    else if (request->automatic && (spec->asks_to_leave || spec->local_voters) &&
             repl__locals_are_unheard(view))
        /* Once begun, a failover in a lost region could only end PARKED. */
        repl__add_gate(plan, "region", REPL_GATE_BLOCKED,
                       "the next report of %s is overdue, so all of %s may be lost", to->name,
                       home);
    else
        repl__add_gate(plan, "region", REPL_GATE_OK, "the primary stays in %s%s%s%s", home,
                       spec->asks_to_leave ? ", or the operation waits for an approval" : "", joint,
                       loss);
}
