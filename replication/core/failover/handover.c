/* SPDX-License-Identifier: Apache-2.0
 *
 * The direct handover: a switchover in which etcd is not asked between the old primary's last write
 * and the new one's first. See core_int.h.
 *
 *     the claim names the target, its timeline and its voters (own.next, own.direct)
 *       ► the old primary stops, and its agent tells the target's server where its WAL ends
 *       ► the target has replayed that far, and promotes itself
 *       ► the old primary's WAL keeper acknowledges the target's commits
 *       ► a controller finds both reports, and records the promotion; now the others follow
 *
 * Until that record etcd still names the old primary and its voters, and a seal goes by them. It
 * covers the target's writes all the same, because of these invariants:
 *
 *   H1  The target promotes itself only on the old primary's message, of this epoch, that it has
 *       stopped cleanly, and only with its last record. So the target has every earlier write.
 *   H2  Until the promotion is recorded, the target's only voter is the old primary, whoever else
 *       may stream from it. So every such write is on both. A seal has the old primary or all of
 *       its voters, since one acknowledgement is enough, and the target is one of those.
 *   H3  The record gives the target the timeline and the voters of the claim, among them the old
 *       primary. So later seals cover those writes too.
 *   H4  The claim is never taken back, and its epoch and timeline are the target's alone. The old
 *       primary writes again only if it is elected after a seal, in the next epoch.
 */
#include "replication/core/core_int.h"

bool repl__allows_direct(const struct repl_view *view)
{
    /* The step fence knows of one writer only. */
    return repl_guard_wanted(view->spec) == REPL_KEEP && !view->spec->strict &&
           view->spec->acks == 1 && view->sync->seal.acks == 1;
}

/* The next claim uses the target's timeline up. */
bool repl_is_direct_target(const struct repl_own *own, int member)
{
    return own->state < REPL_PROMOTING && own->direct.timeline > own->timeline && member >= 0 &&
           own->next == member;
}

int repl__sponsor(const struct repl_own *own, const struct repl_sync *sync)
{
    uint32_t other = sync->seal.voters & ~repl_bit(own->next);
    if (!repl_is_direct_target(own, own->next))
        return REPL_NOBODY;
    if (own->state == REPL_HANDING)
        return own->member;
    return repl_count(other) == 1 ? __builtin_ctz(other) : REPL_NOBODY;
}

/* --- a controller --- */

struct repl_quorum repl__direct_quorum(const struct repl_own *own)
{
    return (struct repl_quorum){1, own->direct.voters};
}

uint32_t repl__direct_voters(const struct repl_view *view, int target)
{
    const struct repl_own *own = view->own;
    const struct repl_report *old = repl_fresh_report(view, own->member),
                             *next = repl_fresh_report(view, target);
    if (!repl__allows_direct(view) || !old || !old->db.has_keeper || !next ||
        !next->db.has_keeper || next->set_back || !(view->sync->seal.voters & repl_bit(target)))
        return 0;
    uint32_t voters =
        repl_quorum_of(view->spec, target, repl__present(view) & ~own->resting).voters;
    return voters & repl_bit(own->member) ? voters : 0;
}

struct repl_position repl__target_position(const struct repl_own *own,
                                           const struct repl_database *db)
{
    if (db->role == REPL_STANDBY)
        return db->position;
    bool promoted = own->direct.timeline && db->role == REPL_PRIMARY &&
                    db->position.timeline == own->direct.timeline && db->history.count;
    return promoted ? db->history.ends[db->history.count - 1] : (struct repl_position){0};
}

/* --- the target's agent --- */

/* The old primary's message comes straight from its agent, or else with its report (H1). */
static bool has_last_record(const struct repl__round *r)
{
    const struct repl_own *own = r->own;
    const struct repl_report *old = r->view->reports[own->member];
    struct repl_position last = {0};
    if (r->db->sponsor_epoch == own->epoch)
        last = r->db->sponsor_end;
    else if (old && old->epoch == own->epoch && old->sound && old->db.role == REPL_STOPPED &&
             old->db.clean && !old->db.writer)
        last = old->db.position;
    return last.timeline == own->timeline && r->db->position.timeline == own->timeline &&
           r->db->position.lsn >= last.lsn;
}

/* The same for the other voter's message in a direct failover (T1 in takeover.c). */
static bool has_complete_seal(const struct repl__round *r, const struct repl_saved_state *saved,
                              int sponsor)
{
    const struct repl_own *own = r->own;
    const struct repl_report *other = r->view->reports[sponsor];
    struct repl_position mine, theirs = {0};
    if (r->db->sponsor_epoch == own->epoch)
        theirs = r->db->sponsor_end;
    else if (other && other->epoch == own->epoch && other->sealed && !other->set_back)
        theirs = other->db.position;
    return repl__is_final(r, saved, &mine) && r->db->still && !r->set_back &&
           repl_position_compare(mine, own->direct.fork) == 0 && repl__is_within_fork(own, theirs);
}

bool repl__next_as_target(const struct repl__round *r, struct repl_saved_state *saved,
                          enum repl_action_kind *ret)
{
    const struct repl_database *db = r->db;
    uint32_t timeline = r->own->direct.timeline;
    int sponsor = repl__sponsor(r->own, r->view->sync);
    if (sponsor < 0 || r->own->next != r->me || saved->tainted || db->torn)
        return false;
    *ret = REPL_DO_NOTHING;
    if (db->role == REPL_PRIMARY && saved->led == timeline) {
        if (repl__must_step_down(&r->runtime->lease, r->view))
            *ret = REPL_DO_STOP;
        else if (!db->braked)
            *ret = REPL_DO_BRAKE;
        return true;
    }
    if (db->role != REPL_STANDBY || db->keeper.runs ||
        !(r->own->state == REPL_HANDING ? has_last_record(r)
                                        : has_complete_seal(r, saved, sponsor)))
        return false;
    if (repl__has_lease(&r->runtime->lease, r->view)) {
        saved->led = r->action->timeline = timeline;
        saved->promoting = true;
        r->action->quorum = (struct repl_quorum){1, repl_bit(sponsor)}; /* H2, T2 */
        *ret = REPL_DO_PROMOTE;
    }
    return true;
}
