/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a standby needs many round trips to attach (kinds.h; about twenty for MySQL), a new
 * primary's first commit would wait seconds for a voter. So the voters attach to the likely
 * successor before it is promoted: in a switchover's step `prepare`, and when the primary has been
 * silent for REPL_SILENT_MS. The successor stays with the primary until a failover is due, so
 * commits can go on. All go back with the primary's next report, or 10 s after failover.after.
 *
 * No proof rests on this: a wrong guess only costs the time that it would have saved. See
 * core_int.h.
 */
#include "replication/core/core_int.h"

/* The target acknowledges meanwhile, so commits go on. A seal keeps these streams: see M6 in
 * replication/driver/mysql/mysql_int.h. */
uint32_t repl__early_voters(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    struct repl_quorum quorum = view->sync->database;
    bool hands = own->state == REPL_HANDING || (own->state == REPL_ACTIVE && !own->asks);
    if (!repl_traits(view->spec)->attaches_slowly || !hands || quorum.acks != 1 ||
        !(quorum.voters & repl_bit(own->next)))
        return 0;
    const struct repl_report *target = repl_fresh_report(view, own->next);
    if (own->state == REPL_ACTIVE &&
        !(target && target->db.streaming && target->db.upstream == own->member))
        return 0;
    return quorum.voters & ~repl_bit(own->next) & ~repl_bit(own->member);
}

/* The member that an election would choose now, if no voter hears the primary. */
static int likely_successor(const struct repl_view *view, uint32_t voters)
{
    for (uint32_t set = voters; set; set &= set - 1) {
        const struct repl_report *report = repl_fresh_report(view, __builtin_ctz(set));
        if (!report || !report->sound || report->db.role != REPL_STANDBY ||
            (report->db.streaming && report->db.upstream == view->own->member))
            return REPL_NOBODY;
    }
    return repl__furthest(view, voters & repl__candidates(view, view->own->member));
}

/* A silent agent is not enough: its server may be healthy, and would then have no voter left. On
 * average, the last report is half an interval older than the loss. */
static bool failover_is_due(const struct repl_view *view, uint64_t silent_ms)
{
    return silent_ms > (uint64_t)repl_after_ms(view->spec) + REPL_REPORT_MS / 2 &&
           !view->own->declined && !(view->own->resting & repl_bit(view->own->member)) &&
           (repl__may_be_lost(view, NULL) || repl_is_lost(view, NULL));
}

/* It ends with the primary's next report, or when no failover has come of the silence. Once a
 * failover is due, the successor leaves the primary too. MariaDB needs a second for that, which
 * then passes while the failover is claimed. */
static int while_primary_is_silent(const struct repl__round *r)
{
    const struct repl_view *view = r->view;
    struct repl_quorum quorum = view->sync->database;
    int primary = r->own->member, upstream = r->db->upstream;
    uint64_t silent_ms = view->heard_ms[primary] ? view->now_ms - view->heard_ms[primary] : 0;
    if (!view->spec->automatic || view->spec->prefers_region || r->own->state != REPL_ACTIVE ||
        r->own->operation[0] || quorum.acks != 1 || !(quorum.voters & repl_bit(r->me)) ||
        !view->linked_ms || silent_ms <= REPL_SILENT_MS ||
        silent_ms > (uint64_t)repl_after_ms(view->spec) + REPL_OVERDUE_MS ||
        (r->db->streaming && upstream == primary))
        return REPL_NOBODY;
    /* Unless its own reports still arrive, it may be etcd that is silent. */
    if (view->heard_ms[r->me] <= view->heard_ms[primary] + REPL_SILENT_MS)
        return REPL_NOBODY;
    /* It could attach to nobody before it has applied its backlog. */
    if (upstream == primary && repl_position_compare(r->db->received, r->db->position) > 0)
        return REPL_NOBODY;
    int successor = likely_successor(view, quorum.voters);
    if (successor < 0)
        return REPL_NOBODY;
    if (upstream != primary && (quorum.voters & repl_bit(upstream)))
        successor = upstream; /* it has caught up with that one since */
    bool due = failover_is_due(view, silent_ms);
    int source = view->reports[successor]->db.upstream;
    if (successor != r->me &&
        (source == primary || (source == REPL_NOBODY && (due || successor == upstream))))
        return successor;
    return due ? r->me : REPL_NOBODY;
}

int repl__early_upstream(const struct repl__round *r)
{
    if (!repl_traits(r->view->spec)->attaches_slowly || r->own->member < 0)
        return REPL_NOBODY;
    return repl__early_voters(r->view) & repl_bit(r->me) ? r->own->next
                                                         : while_primary_is_silent(r);
}
