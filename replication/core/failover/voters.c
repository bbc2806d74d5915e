/* SPDX-License-Identifier: Apache-2.0
 *
 * The choice of synchronous standbys, and the order in which a change is made. See voters.h.
 */
#include "replication/core/failover/voters.h"

#include "gtm/base/assert.h"
#include "replication/core/core_int.h"
#include "replication/core/member/maintenance.h"

#include <string.h>

bool repl_quorum_same(struct repl_quorum a, struct repl_quorum b)
{
    return a.acks == b.acks && a.voters == b.voters;
}

unsigned repl_seal_size(struct repl_quorum seal)
{
    return repl_count(seal.voters) - seal.acks + 1;
}

/* The narrowest seal that meets whoever acknowledges under either. */
static struct repl_quorum covering_quorum(struct repl_quorum a, struct repl_quorum b)
{
    unsigned acks = a.acks < b.acks ? a.acks : b.acks;
    return (struct repl_quorum){acks, acks ? a.voters | b.voters : 0};
}

static bool covers(struct repl_quorum seal, struct repl_quorum quorum)
{
    return !seal.acks || (seal.acks <= quorum.acks && !(quorum.voters & ~seal.voters));
}

bool repl_sync_next(const struct repl_sync *now, bool armed, struct repl_quorum wanted,
                    struct repl_sync *ret)
{
    struct repl_sync next = *now;
    if (!now->untouched && repl_quorum_same(now->database, wanted)) {
        if (!armed || repl_quorum_same(now->seal, wanted))
            return false;
        next.seal = wanted;
    } else if (!repl_quorum_same(now->seal, covering_quorum(now->seal, wanted))) {
        next.seal = covering_quorum(now->seal, wanted);
    } else {
        next.database = wanted;
        next.version++;
        next.untouched = false;
    }
    /* Quorum intersection, kept through a change of members as by Raft's joint consensus. */
    gtm_invariant(covers(next.seal, next.database) || !covers(now->seal, now->database),
                  "every quorum of the database meets every seal");
    /* Until then, writes that were acknowledged under an earlier quorum are on its members only. */
    gtm_invariant(covers(next.seal, now->seal) || armed,
                  "the seal narrows only after the primary has confirmed the new quorum");
    *ret = next;
    return true;
}

struct repl_quorum repl_quorum_of(const struct repl_spec *spec, int primary, uint32_t healthy)
{
    uint32_t all = 0, far = 0;
    if (!spec->acks)
        return (struct repl_quorum){0};
    for (int m = 0; m < spec->members_count; m++) {
        const struct repl_member *member = &spec->members[m];
        if (m == primary || member->async || member->leaving)
            continue;
        all |= repl_bit(m);
        if (strcmp(member->region, spec->members[primary].region) != 0)
            far |= repl_bit(m);
    }
    /* A voter beside the primary is lost with it, and the seal with both. A group with local voters
     * accepts that for faster commits (L3 in local.h). */
    uint32_t first = healthy & (spec->local_voters ? all & ~far : far);
    uint32_t voters = repl_count(first) >= spec->acks ? first : healthy & all;
    if (repl_count(voters) < spec->acks && !spec->go_on_alone)
        voters = all; /* writes wait for whoever comes back first */
    unsigned count = repl_count(voters);
    return (struct repl_quorum){count < spec->acks ? count : spec->acks, voters};
}

/* An operator has promoted an errant member, so its only standbys may be errant too. They can still
 * hold its commits, and must not give way to the lost primary, whose lag has only begun to count.
 */
static bool may_need_errant_voters(const struct repl_view *view)
{
    return repl_traits(view->spec)->counts_txns && view->own->twins_before == view->own->timeline;
}

/* Of the primary's standbys: who keeps up; *ret_attended: and has an agent that could seal. */
static uint32_t keeping_up(const struct repl_view *view, const struct repl_report *primary,
                           uint32_t *ret_attended)
{
    /* When the primary's report has waited for an election in etcd, so have those of the others. */
    uint32_t healthy = 0, away_ms = REPL_AWAY_MS + view->late_ms[view->own->member];
    uint32_t mute = repl__unusable_logs(view), ahead = repl__early_voters(view);
    *ret_attended = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *follower = &primary->db.followers[m];
        const struct repl_report *report = view->reports[m];
        bool votes = view->sync->database.voters & repl_bit(m);
        bool close = votes ? follower->flush_lag_ms < REPL_AWAY_MS
                           : follower->connected && follower->flush_lag_ms < REPL_CAUGHT_UP_MS;
        /* It falls behind while it attaches to a switchover's target, which will need it. */
        close |= (ahead & repl_bit(m)) && report && report->db.upstream == view->own->next;
        /* A log voter without its log keeps up, but would block a failover. */
        bool may_be_unsound = votes && !view->spec->members[m].log;
        close &= follower->connected || !may_need_errant_voters(view);
        if (m == view->own->member || !close || !report || report->db.delayed ||
            (!may_be_unsound && !report->sound) || report->db.errant || (mute & repl_bit(m)))
            continue;
        /* Its receiver may keep up, but its copy begins only when it has left the voters. */
        if ((view->own->rebuilding & repl_bit(m)) && repl_needs_copy(view, m, &report->db))
            continue;
        healthy |= repl_bit(m);
        /* Nobody could catch up from it, it could not fence, or it is about to go away. */
        if (report->db.unreachable || repl_defect_has(&report->flaws, REPL_DEFECT_NO_RELOAD) ||
            repl_defect_has(&report->flaws, REPL_DEFECT_APPLIER) ||
            ((view->own->resting | view->own->rebuilding) & repl_bit(m)))
            continue;
        if (votes ? !repl__is_silent(view, m, away_ms) : repl_fresh_report(view, m) != NULL)
            *ret_attended |= repl_bit(m);
    }
    return healthy;
}

/* A MySQL standby must reconnect to become a voter, which a dump can hold up. So the voters that it
 * replaces stay until then, or commits would wait although all members are healthy. */
static uint32_t outgoing_voters(const struct repl_view *view, struct repl_quorum wanted,
                                uint32_t attended)
{
    uint32_t attached = 0, staying = 0;
    for (uint32_t set = view->sync->database.voters & attended; set; set &= set - 1) {
        int m = __builtin_ctz(set);
        const struct repl_report *report = view->reports[m];
        if (report->sync_version == view->sync->version && report->db.set_up &&
            report->db.streaming)
            attached |= repl_bit(m);
        if (!view->spec->members[m].async && !view->spec->members[m].leaving)
            staying |= repl_bit(m);
    }
    return repl_count(attached & wanted.voters) < wanted.acks ? staying : 0;
}

bool repl_voters_next(const struct repl_view *view, struct repl_sync *ret)
{
    const struct repl_own *own = view->own;
    const struct repl_sync *sync = view->sync;
    const struct repl_report *primary = repl_fresh_report(view, own->member);
    if (own->state != REPL_ACTIVE || !primary || primary->epoch != own->epoch || !primary->sound ||
        primary->db.role != REPL_PRIMARY)
        return false;
    uint32_t attended, healthy = keeping_up(view, primary, &attended);
    healthy &= ~repl__departing(view, primary, healthy);
    attended &= healthy;
    struct repl_quorum wanted = repl_quorum_of(view->spec, own->member, attended);
    /* A copy without an agent is better than none. */
    if (wanted.acks < view->spec->acks || (wanted.voters & ~attended))
        wanted = repl_quorum_of(view->spec, own->member, healthy);
    /* Too few are healthy. A database that was just handed over is not stopped for that; and one
     * that waits already is not given voters who are away too, whom a failover would then need. */
    bool too_few = (wanted.voters & ~healthy) || (!wanted.acks && view->spec->acks);
    uint32_t kept = wanted.voters & (sync->database.voters | healthy);
    if (too_few && sync->untouched)
        return false;
    if (repl_count(kept & ~own->rebuilding) < wanted.acks && repl_traits(view->spec)->counts_txns)
        kept = wanted.voters; /* a copy cannot end while commits wait for its own receiver */
    if (too_few && repl_count(kept) >= wanted.acks)
        wanted.voters = kept;
    if (repl_traits(view->spec)->counts_txns)
        wanted.voters |= outgoing_voters(view, wanted, attended);
    /* The parser refuses the first, and the primary would wait for itself with the second. */
    gtm_invariant(wanted.acks <= repl_count(wanted.voters) &&
                      !(wanted.voters & repl_bit(own->member)),
                  "a quorum can be met by standbys");
    return repl_sync_next(sync, primary->armed && primary->sync_version == sync->version, wanted,
                          ret);
}
