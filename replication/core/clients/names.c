/* SPDX-License-Identifier: Apache-2.0
 *
 * Whom a group's names answer. See machine.h.
 */
#include "replication/core/failover/machine.h"

#include "replication/core/failover/voters.h"
#include "replication/core/member/member.h"

static_assert(REPL_MEMBERS_MAX <= 32, "a set has a bit for each member");

/* A PostgreSQL standby reaches a new primary in steps: it connects, streams the rest of the old
 * timeline, pauses, and streams the new one. Readers must not follow these steps. So until it has
 * confirmed a write, a voter keeps its readers for a while, and another standby gets none yet. */
static bool follows_for_readers(const struct repl_view *view, const struct repl_report *primary,
                                int m)
{
    const struct repl_follower *follower = &primary->db.followers[m];
    if (view->spec->driver != REPL_POSTGRESQL || follower->held_ms)
        return follower->connected;
    if (view->sync->database.voters & repl_bit(m))
        return follower->connected || follower->replay_lag_ms < REPL_AWAY_MS;
    return follower->connected &&
           view->reports[m]->db.position.timeline >= primary->db.position.timeline;
}

/* The successor's acknowledged writes are safe before the epoch is ACTIVE: whoever is promoted in
 * its place must first seal its voters. To wait for that state would cost two commits in etcd. */
static int proxy_writer(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    if (own->parked || view->cut_off)
        return REPL_NOBODY;
    bool direct = repl_is_direct_target(own, own->next);
    int next = direct ? own->next : own->state == REPL_PROMOTING ? own->member : REPL_NOBODY;
    const struct repl_report *report = next < 0 ? NULL : view->reports[next];
    if (report && report->sound && report->epoch == own->epoch && report->db.role == REPL_PRIMARY &&
        report->db.stamped_epoch == own->epoch &&
        report->db.position.timeline == (direct ? own->direct.timeline : own->timeline))
        return next;
    return own->state == REPL_ACTIVE || own->pausing ? own->named : REPL_NOBODY;
}

void repl_names(const struct repl_view *view, struct repl_names *ret)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = own->named < 0 ? NULL : view->reports[own->named];
    bool measures = primary && primary->db.role == REPL_PRIMARY;
    ret->writer = own->parked || view->cut_off ? REPL_NOBODY : own->named;
    ret->writing = proxy_writer(view);
    ret->moving = own->operation[0] != '\0';
    for (int m = 0; m < REPL_MEMBERS_MAX; m++) {
        const struct repl_report *report = m < view->spec->members_count ? view->reports[m] : NULL;
        ret->lag_ms[m] = REPL_NO_READER;
        if (view->cut_off || !report || m == own->named || !report->sound ||
            report->db.role != REPL_STANDBY || report->db.unreachable || report->stopping ||
            view->spec->members[m].leaving || repl_never_leads(&view->spec->members[m]) ||
            ((own->resting | own->rebuilding) & repl_bit(m)))
            continue;
        if (measures && follows_for_readers(view, primary, m))
            ret->lag_ms[m] = primary->db.followers[m].replay_lag_ms;
        /* Nobody writes now, and who was a voter until then is as close as anybody. */
        else if (!measures && (view->sync->database.voters & repl_bit(m)))
            ret->lag_ms[m] = 0;
    }
}
