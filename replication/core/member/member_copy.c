/* SPDX-License-Identifier: Apache-2.0
 *
 * When a member that needs a rewind, a new copy or help to open may have it. See member.h.
 */
#include "replication/core/core_int.h"
#include "replication/core/member/maintenance.h"

#include <string.h>

#define REWIND_RETRY_MS  250u /* doubles with each failure, up to 8 s */
#define REWIND_DOUBLINGS 5u

const struct repl_report *repl__copy_source(const struct repl__round *r)
{
    const struct repl_report *primary = repl_fresh_report(r->view, r->own->member);
    bool ready = r->own->state == REPL_ACTIVE && primary && primary->sound &&
                 primary->epoch == r->own->epoch && primary->db.role == REPL_PRIMARY &&
                 primary->db.set_up;
    return ready && r->own->member != r->me ? primary : NULL;
}

bool repl__would_copy_damage(const struct repl_report *primary, const struct repl_report *member,
                             char out[REPL_TEXT_BYTES])
{
    const char *damaged = repl_defect_detail(&primary->flaws, REPL_DEFECT_DAMAGED);
    if (!repl_defect_has(&primary->flaws, REPL_DEFECT_DAMAGED) ||
        repl_defect_accepted(&primary->flaws, REPL_DEFECT_DAMAGED) || !member || member->db.torn ||
        strcmp(damaged, repl_defect_detail(&member->flaws, REPL_DEFECT_DAMAGED)) == 0)
        return false;
    repl__fmt(out,
              "a copy of the primary would have its damaged databases (%.100s): switch over first, "
              "or add damaged_files to its gtm.accept",
              damaged);
    return true;
}

/* Both tools would fail halfway, after the member's own data is gone, or copy the damage. */
static bool is_unreadable(const struct repl__round *r, const struct repl_report *primary)
{
    char found[REPL_DEFECT_BYTES];
    if (repl__would_copy_damage(primary, r->view->reports[r->me], r->error))
        return true;
    if (!repl_defect_has(&primary->flaws, REPL_DEFECT_UNREADABLE))
        return false;
    repl__fmt(r->error,
              "it waits for a copy of the primary, but %s: let the server's user read that",
              repl_defect_text(&primary->flaws, REPL_DEFECT_UNREADABLE, found));
    return true;
}

/* A person must act first, so the others do not wait for it. */
static bool is_never_copied(const struct repl_report *report)
{
    return repl_defect_has(&report->flaws, REPL_DEFECT_NO_REBUILD) ||
           (!report->sound && !report->db.torn && report->db.role != REPL_EMPTY);
}

/* After an undo every other member has diverged, so if none can be rewound, none would ever be
 * intact. Such a member holds no write of the new timeline. They are copied in the order of the
 * spec, so that the later ones keep their data until an earlier one is intact. */
static bool is_next_after_undo(const struct repl__round *r)
{
    const struct repl_spec *spec = r->view->spec;
    const struct repl_database *db = r->db;
    struct repl_position fork;
    bool diverged = db->role == REPL_STANDBY && !db->can_rewind &&
                    repl__lineage(r->own, r->own->timeline, db->position, &fork) == REPL__DIVERGED;
    if (!spec->members[r->own->member].delay_ms || !r->own->loss.epoch ||
        r->runtime->saved.tainted || !(diverged || db->torn))
        return false;
    for (int m = 0; m < spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(r->view, m);
        if (!report || m == r->me || repl_never_leads(&spec->members[m]) ||
            (r->own->resting & repl_bit(m)))
            continue;
        if (m < r->me && is_never_copied(report))
            continue;
        if (m < r->me ? !repl__is_intact(r->view, m, report) : report->doing == REPL_DO_REBUILD)
            return false;
    }
    return true;
}

enum repl_action_kind repl__rebuild_next(const struct repl__round *r, const char *why)
{
    const struct repl_report *primary = repl__copy_source(r);
    unsigned needed = r->view->spec->acks + 1;
    if (repl__has_delayed_data(r->db)) { /* U1 in undo.h */
        repl__explain_no_copy(r->error, why);
        return REPL_DO_NOTHING;
    }
    if (!primary) {
        repl__fmt(r->error, "%s; it is rebuilt when another member is the primary", why);
        return REPL_DO_NOTHING;
    }
    if (r->db->copy_failed) /* its driver says why */
        return REPL_DO_NOTHING;
    bool useless = repl_needs_copy(r->view, r->me, r->db);
    if (useless && (r->own->rebuilding & repl_bit(r->me)))
        return REPL_DO_REBUILD;
    const struct repl_report *mine = r->view->reports[r->me];
    if (r->db->role != REPL_EMPTY && !(mine && mine->flaws.restores) && is_unreadable(r, primary))
        return REPL_DO_NOTHING;
    unsigned intact = repl__count_intact(r->view, primary, r->me);
    /* Its own need must be in etcd first: of two who have one, the later then sees both. A report
     * from before its last copy is of an earlier need. */
    if (intact >= needed && (repl__is_intact(r->view, r->me, r->view->reports[r->me]) ||
                             r->view->heard_ms[r->me] < r->runtime->copied_ms))
        return REPL_DO_NOTHING;
    if (intact >= needed || r->db->role == REPL_EMPTY || is_next_after_undo(r))
        return REPL_DO_REBUILD;
    /* So few members never have enough other copies, so this one stays until it is replaced. */
    bool too_few =
        needed + repl_count(repl_never_leading(r->view->spec) & ~repl_bit(r->own->member)) >=
        (unsigned)r->view->spec->members_count;
    r->action->keeps_data = too_few && r->view->spec->driver == REPL_POSTGRESQL && !r->db->torn &&
                            !r->runtime->saved.tainted;
    if (r->action->keeps_data)
        return REPL_DO_REBUILD;
    /* No rebuild is accepted while the failover waits for this member, and no copy could end. */
    if (useless && r->own->operation[0] && !primary->armed && !r->view->spec->go_on_alone &&
        (r->view->sync->database.voters & repl_bit(r->me)))
        repl__fmt(r->error,
                  "%s, and commits wait: bring another standby back, or apply sync: "
                  "{when_no_voter: continue} and then gtmctl replication rebuild %s %s",
                  why, r->view->spec->name, r->view->spec->members[r->me].name);
    else if (useless)
        repl__fmt(r->error,
                  "%s; too few members are intact, so decide: gtmctl replication rebuild %s %s, or "
                  "move its data away",
                  why, r->view->spec->name, r->view->spec->members[r->me].name);
    else if (too_few)
        repl__fmt(r->error,
                  "%s; with so few members gtm deletes no copy: stop its agent and server, move "
                  "its data away, and start the agent",
                  why);
    else
        repl__fmt(r->error,
                  "%s; it is rebuilt when %u other members are intact, now %u. Or stop its agent "
                  "and server, move its data away, and start the agent",
                  why, needed, intact);
    return REPL_DO_NOTHING;
}

/* A rewind that failed without changing anything never costs the folder. The driver says when one
 * is impossible (can_rewind), or has left the folder torn. The server is started between two tries,
 * so the pacing of member.c does not see them as repeats. */
enum repl_action_kind repl__rewind_next(const struct repl__round *r)
{
    const struct repl_runtime *runtime = r->runtime;
    unsigned doublings =
        runtime->rewinds_failed < REWIND_DOUBLINGS ? runtime->rewinds_failed : REWIND_DOUBLINGS;
    if (repl__has_delayed_data(r->db))
        return repl__rebuild_next(r, "it has writes that the primary lacks");
    if (runtime->rewinds_failed) {
        repl__fmt(r->error, "rewind: %s", runtime->rewind_failure);
        if (r->view->now_ms - runtime->rewind_failed_ms < REWIND_RETRY_MS << doublings)
            return REPL_DO_NOTHING;
    }
    const struct repl_report *primary = repl__copy_source(r);
    return primary && !is_unreadable(r, primary) ? REPL_DO_REWIND : REPL_DO_NOTHING;
}

/* It cannot show its stamp, so it follows only from a timeline that its agent knows. */
enum repl_action_kind repl__open_next(const struct repl__round *r, int from, uint32_t timeline)
{
    const struct repl_database *db = r->db;
    uint32_t own_timeline = db->closed_at.timeline, known = r->runtime->saved.known;
    if (db->delayed || (db->upstream >= 0 && db->upstream == from))
        return REPL_DO_NOTHING;
    if (db->upstream >= 0)
        return REPL_DO_SEAL;
    if (!own_timeline)
        return REPL_DO_START_SEALED;
    if (from != r->own->member || db->keeper.holds)
        return REPL_DO_NOTHING;
    enum repl__lineage lineage = repl__lineage(r->own, timeline, db->closed_at, &r->action->fork);
    if (lineage == REPL__DIVERGED)
        return repl__rebuild_next(r, "it has writes that the primary lacks, and cannot open for a "
                                     "rewind (over 64 subtransactions were open)");
    bool trusted = (!known || own_timeline <= known) && own_timeline >= r->own->twins_before;
    return lineage == REPL__WITHIN && trusted ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
}

bool repl__follows_between_copies(const struct repl__round *r)
{
    return r->runtime->copy_failed_ms && !r->db->errant && !r->db->streaming &&
           r->view->now_ms - r->runtime->copy_failed_ms < REPL_OVERDUE_MS;
}
