/* SPDX-License-Identifier: Apache-2.0
 *
 * What the members' reports prove about a seal (machine.h), and which members could take over. See
 * core_int.h.
 */
#include "replication/core/checks/slow.h"
#include "replication/core/core_int.h"

#include <inttypes.h>
#include <string.h>

#define CATCH_UP_MS 3000u /* about what the step catchup costs between regions */

/* Returns more than 0 if `member` is the better successor. */
static int compare_successors(const struct repl_view *view, int member, int other)
{
    uint32_t kin = view->own->member < 0 ? 0 : view->spec->members[view->own->member].kin;
    int order = repl_position_compare(view->reports[member]->db.position,
                                      view->reports[other]->db.position);
    if (!order) /* what has struck the primary may strike its failure domain next */
        order = !(kin & repl_bit(member)) - !(kin & repl_bit(other));
    return order ? order : view->to_clients.km[member] < view->to_clients.km[other];
}

int repl__furthest(const struct repl_view *view, uint32_t members)
{
    int best = REPL_NOBODY;
    for (int m = 0; m < view->spec->members_count; m++)
        if ((members & repl_bit(m)) && view->reports[m] &&
            (best < 0 || compare_successors(view, m, best) > 0))
            best = m;
    return best;
}

/* Of these, who can say what it has acknowledged. */
static uint32_t without_set_back(const struct repl_view *view, uint32_t members)
{
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->reports[m] && view->reports[m]->set_back)
            members &= ~repl_bit(m);
    return members;
}

static bool has_enough_voters(const struct repl_view *view, uint32_t members)
{
    return repl_count(without_set_back(view, members & view->sync->seal.voters)) >=
           repl_seal_size(view->sync->seal);
}

bool repl__can_seal(const struct repl_view *view, uint32_t members)
{
    /* The old primary has nothing of what the target of a direct failover has written (T2). */
    bool meets_heir = !view->own->direct.fork.timeline ||
                      without_set_back(view, members & view->sync->seal.voters);
    return has_enough_voters(view, members) ||
           (meets_heir && without_set_back(view, members & repl_bit(view->own->member)));
}

struct repl__proof repl__prove_seal(const struct repl_view *view, const struct repl_own *own)
{
    struct repl__proof proof = {.need = own->floor};
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (report && report->sealed && report->epoch == own->epoch &&
            report->state == REPL_SEALING)
            proof.sealed |= repl_bit(m);
    }
    /* The old primary, stopped and read to its end, vouches for everything by itself; but it asks
     * for more than was acknowledged, so the voters' positions are taken when they suffice. */
    uint32_t witnesses = view->sync->seal.voters;
    if (!has_enough_voters(view, proof.sealed))
        witnesses |= repl_bit(own->member);
    int furthest = repl__furthest(view, proof.sealed & witnesses);
    if (furthest < 0 || !repl__can_seal(view, proof.sealed))
        return proof;
    proof.complete = true;
    if (repl_position_compare(view->reports[furthest]->db.position, proof.need) > 0)
        proof.need = view->reports[furthest]->db.position;
    return proof;
}

uint32_t repl__present(const struct repl_view *view)
{
    uint32_t present = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        /* A primary that hangs is killed and read by its agent; a standby that does is left. So
         * is any member whose disk hangs. */
        bool away = report && repl_traits(view->spec)->in_place &&
                    (report->db.role == REPL_STARTING || report->db.role == REPL_STOPPED);
        bool hangs = report && report->stalled_ms &&
                     (!repl_traits(view->spec)->in_memory || report->db.role != REPL_PRIMARY);
        bool ignores_agent = report && report->db.role == REPL_STANDBY &&
                             repl_defect_has(&report->flaws, REPL_DEFECT_NO_RELOAD);
        if (report && report->sound && !report->db.delayed && !away && !hangs && !ignores_agent &&
            (report->db.role != REPL_UNKNOWN || m == view->own->member))
            present |= repl_bit(m);
    }
    return present;
}

bool repl__report_is_late(const struct repl_view *view, int member)
{
    return !repl_fresh_report(view, member) && !repl__is_silent(view, member, REPL_OVERDUE_MS);
}

uint32_t repl__overdue(const struct repl_view *view)
{
    uint32_t overdue = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *last = view->reports[m];
        if (m != view->own->member && last && last->sound && last->db.role == REPL_STANDBY &&
            !last->db.delayed && !last->stalled_ms && repl__report_is_late(view, m))
            overdue |= repl_bit(m);
    }
    return overdue;
}

int repl__awaited_voter(const struct repl_view *view)
{
    uint32_t present = repl__present(view), overdue = repl__overdue(view) & view->sync->seal.voters;
    /* A report that etcd has held back through an election makes a lost primary look present. */
    if (overdue && !repl__agent_can_stop(view))
        present &= ~repl_bit(view->own->member);
    return overdue && !repl__can_seal(view, present) && repl__can_seal(view, present | overdue)
               ? __builtin_ctz(overdue)
               : REPL_NOBODY;
}

bool repl__has_own_writes(const struct repl_view *view, int member)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = repl_fresh_report(view, member);
    if (!report || report->sound || !report->epoch || report->db.torn ||
        view->spec->members[member].log || report->db.system_id != own->system_id)
        return false;
    if (report->db.errant && !report->db.delayed)
        return true;
    uint32_t timeline = repl__timeline(&report->db);
    bool taken = own->twins_before == own->timeline; /* already, but not promoted */
    return timeline > own->timeline ||
           (member == own->member && timeline + taken > own->floor.timeline);
}

bool repl_is_opaque(const struct repl_report *report)
{
    return report && repl_defect_has(&report->flaws, REPL_DEFECT_NO_INSPECTION);
}

bool repl__follows_primary(const struct repl_view *view, const struct repl_report *primary,
                           int member)
{
    const struct repl_report *report = view->reports[member];
    return repl_is_opaque(primary) || repl_is_opaque(report)
               ? report && report->db.upstream == view->own->member
               : primary->db.followers[member].connected;
}

static bool primary_has_too(const struct repl_view *view, int member, enum repl_defect kind)
{
    const struct repl_report *primary =
        view->own->member < 0 ? NULL : view->reports[view->own->member];
    return primary && repl_defect_has(&primary->flaws, kind) &&
           strcmp(repl_defect_detail(&primary->flaws, kind),
                  repl_defect_detail(&view->reports[member]->flaws, kind)) == 0;
}

static enum repl_defect no_target_defect(const struct repl_view *view, int member)
{
    for (enum repl_defect kind = 0; member != view->own->member && kind < REPL_DEFECTS; kind++)
        if (repl_defect_kinds[kind].no_target && repl__has_defect(view, member, kind) &&
            !primary_has_too(view, member, kind))
            return kind;
    return REPL_DEFECTS;
}

/* Would its owner's minimum of standbys keep it from writing once the primary is lost? */
static bool lacks_standbys(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    uint32_t others = ~repl_bit(member) & ~repl_bit(view->own->member);
    return report && report->db.min_standbys &&
           report->db.min_standbys > repl_count(repl__present(view) & others);
}

uint32_t repl__barred(const struct repl_view *view)
{
    uint32_t barred = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (repl__barring_defect(view, m) != REPL_DEFECTS || lacks_standbys(view, m))
            barred |= repl_bit(m);
    return barred;
}

enum repl_defect repl__barring_defect(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    if (report && repl_defect_has(&report->flaws, REPL_DEFECT_NO_RELOAD)) /* accepted or not */
        return REPL_DEFECT_NO_RELOAD;
    enum repl_defect bar = no_target_defect(view, member);
    if (bar != REPL_DEFECTS)
        return bar;
    if (repl__has_defect(view, member, REPL_DEFECT_UNWRITABLE))
        return REPL_DEFECT_UNWRITABLE;
    if (repl__has_defect(view, member, REPL_DEFECT_NO_LOGIN))
        return REPL_DEFECT_NO_LOGIN;
    /* Where the primary is so too, it is meant, and the clients know. */
    return repl__has_defect(view, member, REPL_DEFECT_READ_ONLY) &&
                   !repl__has_defect(view, view->own->member, REPL_DEFECT_READ_ONLY)
               ? REPL_DEFECT_READ_ONLY
               : REPL_DEFECTS;
}

/* One whose speed is not known is taken to replay as fast as it was written. */
uint32_t repl__time_to_replay(const struct repl_follower *follower, uint64_t bytes, uint32_t lag_ms)
{
    double ms = follower->replay_bytes_per_s
                    ? (double)bytes * 1000 / (double)follower->replay_bytes_per_s
                    : lag_ms;
    return ms < REPL_FORECAST_MAX_MS ? (uint32_t)ms : REPL_FORECAST_MAX_MS;
}

uint32_t repl__replay_ms(const struct repl_view *view, int member)
{
    const struct repl_report *primary = view->reports[view->own->member];
    if (!primary || member < 0)
        return 0;
    const struct repl_follower *follower = &primary->db.followers[member];
    return repl__time_to_replay(follower, follower->replay_lag_bytes, follower->replay_lag_ms);
}

uint32_t repl__replaying(const struct repl_view *view, uint32_t members)
{
    for (uint32_t set = members; set; set &= set - 1)
        if (!view->reports[__builtin_ctz(set)]->replays)
            members &= ~repl_bit(__builtin_ctz(set));
    return members;
}

int repl__replay_to_await(const struct repl_view *view, const struct repl_own *own, uint32_t ready)
{
    uint32_t replaying = repl__replaying(view, ready);
    if (own->next >= 0 && (ready & repl_bit(own->next)))
        return replaying & repl_bit(own->next) ? own->next : REPL_NOBODY;
    uint32_t candidates = repl__candidates(view, own->named) & ready;
    int slow = repl__furthest(view, candidates & replaying ? candidates & replaying : replaying);
    int quick = repl__furthest(view, candidates & ~replaying);
    if (slow < 0 || quick < 0)
        return slow;
    bool level = repl_position_compare(view->reports[quick]->db.position,
                                       view->reports[slow]->db.position) >= 0;
    return level || !(candidates & repl_bit(slow)) || repl__replay_ms(view, slow) > CATCH_UP_MS
               ? REPL_NOBODY
               : slow;
}

/* An agent with a keeper reads the end of the WAL from the disk. */
static uint32_t sealing_ms(const struct repl_view *view, int member)
{
    return view->reports[member]->db.has_keeper ? 0 : repl__replay_ms(view, member);
}

uint32_t repl__seal_ms(const struct repl_view *view)
{
    uint32_t left = view->sync->seal.voters & repl__present(view), ms = 0;
    for (unsigned n = repl_seal_size(view->sync->seal); left && n > 0; n--) {
        int quickest = __builtin_ctz(left);
        for (uint32_t set = left; set; set &= set - 1)
            if (sealing_ms(view, __builtin_ctz(set)) < sealing_ms(view, quickest))
                quickest = __builtin_ctz(set);
        ms = sealing_ms(view, quickest);
        left &= ~repl_bit(quickest);
    }
    return ms;
}

/* Could one of these take over without a repair, and with a shorter replay than that? */
static bool any_is_ready(const struct repl_view *view, uint32_t members, uint32_t replay_ms)
{
    struct repl_position fork;
    for (members &= repl__present(view) & ~view->own->rebuilding; members; members &= members - 1) {
        int m = __builtin_ctz(members);
        const struct repl_database *db = &view->reports[m]->db;
        if (db->role == REPL_STANDBY && !db->wal_gone &&
            repl__lineage(view->own, view->own->timeline, db->position, &fork) == REPL__WITHIN &&
            (view->own->member < 0 || repl__replay_ms(view, m) < replay_ms))
            return true;
    }
    return false;
}

/* Leaves out the poor members, unless no other could take over: a poor one is better than none. */
static uint32_t drop_if_replaceable(const struct repl_view *view, uint32_t members, uint32_t poor)
{
    return (members & poor) && any_is_ready(view, members & ~poor, UINT32_MAX) ? members & ~poor
                                                                               : members;
}

uint32_t repl__candidates(const struct repl_view *view, int from)
{
    if (from < 0) /* a damaged record may have an operation, but no former primary */
        return 0;
    uint32_t candidates = view->spec->members[from].successors & ~repl_bit(from) &
                          ~view->own->resting & ~repl_never_leading(view->spec);
    for (int m = 0; m < view->spec->members_count; m++)
        if (view->spec->members[m].async || view->spec->members[m].leaving ||
            (view->reports[m] && view->reports[m]->db.unreachable))
            candidates &= ~repl_bit(m);
    uint32_t unsynced = 0;
    for (uint32_t set = candidates; set; set &= set - 1) {
        int m = __builtin_ctz(set);
        unsynced |= repl_lacks_slots(view, m) ? repl_bit(m) : 0;
    }
    candidates = drop_if_replaceable(
        view, drop_if_replaceable(view, candidates, repl__barred(view)), unsynced);
    /* Avoiding a slow disk is worth neither lost writes nor the wait for an approval. */
    if (repl_traits(view->spec)->in_place || view->spec->asks_to_leave)
        return candidates;
    uint32_t fast = candidates & ~repl_slow_disks(view);
    return fast != candidates && any_is_ready(view, fast, REPL_OVERDUE_MS) ? fast : candidates;
}

bool repl_explain_needs(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    struct repl_quorum seal = view->sync->seal;
    char set[REPL_SET_BYTES];
    if (repl_traits(view->spec)->in_place)
        repl__fmt(out, "a standby; the last writes of %s may be lost",
                  repl_member_name(view->spec, view->own->member));
    else if (!seal.acks && !view->spec->acks)
        repl__fmt(out, "a standby; and %s itself, or its last writes are lost",
                  repl_member_name(view->spec, view->own->member));
    else if (!seal.acks)
        repl__fmt(out, "%s itself, since no standby is sure to hold its writes",
                  repl_member_name(view->spec, view->own->member));
    else if (seal.acks == 1)
        repl__fmt(out, "%s", repl_set_text(view->spec, seal.voters, set));
    else
        repl__fmt(out, "%u of %s", repl_seal_size(seal),
                  repl_set_text(view->spec, seal.voters, set));
    return seal.acks > 0;
}

void repl__explain_missing(const struct repl_view *view, uint32_t members,
                           char out[REPL_TEXT_BYTES])
{
    uint32_t missed = view->sync->seal.voters & ~without_set_back(view, members);
    int first = missed ? __builtin_ctz(missed) : view->own->member;
    const struct repl_report *report = repl_fresh_report(view, first);
    const char *name = repl_member_name(view->spec, first);
    char needs[REPL_TEXT_BYTES];
    repl_explain_needs(view, needs);
    if (report && report->set_back)
        repl__fmt(
            out,
            "fencing needs %s; %s was restored or replaced, and may hold less than it acknowledged",
            needs, name);
    else if (report && report->db.delayed)
        repl__fmt(out, "fencing needs %s; %s is delayed (recovery_min_apply_delay or SOURCE_DELAY)",
                  needs, name);
    else if (report && report->trouble[0])
        repl__fmt(out, "fencing needs %s; %s: %s", needs, name, report->trouble);
    else if (report)
        repl__fmt(out, "fencing needs %s; %s (%s) has not said yet what it holds", needs, name,
                  repl_role_names[report->db.role]);
    else if (view->heard_ms[first])
        repl__fmt(out, "fencing needs %s; the agent of %s has been silent for %" PRIu64 " s", needs,
                  name, (view->now_ms - view->heard_ms[first]) / 1000);
    else
        repl__fmt(out, "fencing needs %s; the agent of %s is silent", needs, name);
}
