/* SPDX-License-Identifier: Apache-2.0
 *
 * See log_voter.h, which has the invariants V1 to V5.
 */
#include "replication/core/member/log_voter.h"

#include "replication/core/core_int.h"

uint32_t repl_log_voters(const struct repl_spec *spec)
{
    uint32_t set = 0;
    for (int m = 0; m < spec->members_count; m++)
        set |= spec->members[m].log ? repl_bit(m) : 0;
    return set;
}

static bool may_lead(const struct repl_spec *spec, int member)
{
    return !repl_never_leads(&spec->members[member]) && !spec->members[member].leaving;
}

bool repl_log_is_kept_for(const struct repl_member *member)
{
    return !repl_never_leads(member) && !member->leaving && !member->async;
}

/* From where the member would fetch. After a rebuild from a backup, `reached` is beyond that. */
static struct repl_position continues_at(const struct repl_report *report)
{
    return report->db.position.timeline ? report->db.position : report->reached;
}

static bool is_before_log(const struct repl_report *report, const struct repl_report *voter)
{
    return continues_at(report).lsn < voter->db.log.from_lsn &&
           report->db.received.lsn < voter->db.log.from_lsn;
}

int repl_log_gap(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    if (!report || report->db.role != REPL_STANDBY ||
        repl_never_leads(&view->spec->members[member]))
        return REPL_NOBODY;
    for (uint32_t set = repl_log_voters(view->spec) & view->sync->seal.voters; set;
         set &= set - 1) {
        const struct repl_report *voter = view->reports[__builtin_ctz(set)];
        if (voter && is_before_log(report, voter))
            return __builtin_ctz(set);
    }
    return REPL_NOBODY;
}

bool repl_log_is_out_of_reach(const struct repl_view *view, uint32_t present, uint32_t targets,
                              char out[REPL_TEXT_BYTES])
{
    uint32_t logs = repl_log_voters(view->spec), behind = 0;
    int voter = repl__furthest(view, present & logs & view->sync->seal.voters);
    char set[REPL_SET_BYTES];
    if (voter < 0)
        return false;
    if (targets & present)
        targets &= present;
    for (uint32_t left = (present | targets) & ~logs; left; left &= left - 1) {
        int m = __builtin_ctz(left);
        const struct repl_report *report = view->reports[m], *log = view->reports[voter];
        if (!report)
            continue;
        if (targets & repl_bit(m)
                ? !is_before_log(report, log)
                : repl_position_compare(report->db.position, log->db.position) >= 0)
            return false;
        behind |= targets & repl_bit(m);
    }
    if (behind)
        repl__fmt(out, "the WAL of the log voter %s does not go back far enough for %s",
                  view->spec->members[voter].name, repl_set_text(view->spec, behind, set));
    return behind != 0;
}

uint32_t repl_logs_catching_up(const struct repl_view *view)
{
    uint32_t set = 0;
    for (uint32_t logs = repl_log_voters(view->spec); logs; logs &= logs - 1) {
        const struct repl_report *report = repl_fresh_report(view, __builtin_ctz(logs));
        if (report && report->db.torn && report->db.system_id == view->own->system_id &&
            report->db.role == REPL_STANDBY)
            set |= repl_bit(__builtin_ctz(logs));
    }
    return set;
}

/* Reports count however old they are, since a member that is away needs the WAL most. */
uint64_t repl_log_needed_lsn(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    uint64_t lsn = UINT64_MAX;
    if (!own->epoch || own->state != REPL_ACTIVE || repl_member_ahead(view) >= 0)
        return 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        struct repl_position fork;
        if (m != own->member && !repl_log_is_kept_for(&view->spec->members[m]))
            continue;
        if (!report || !report->sound || report->set_back ||
            repl__lineage(own, own->timeline, continues_at(report), &fork) != REPL__WITHIN)
            return 0;
        lsn = continues_at(report).lsn < lsn ? continues_at(report).lsn : lsn;
    }
    return lsn == UINT64_MAX ? 0 : lsn;
}

bool repl_logs_refused(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        if (!report || !may_lead(view->spec, m) ||
            !repl_defect_has(&report->flaws, REPL_DEFECT_REMOTE_APPLY) ||
            repl_defect_accepted(&report->flaws, REPL_DEFECT_REMOTE_APPLY))
            continue;
        repl__fmt(
            out,
            "gtm uses no log voter while synchronous_commit is remote_apply on %s (%.80s), "
            "because it replays nothing: set it to on, or see gtmctl replication preflight %s",
            view->spec->members[m].name,
            repl_defect_detail(&report->flaws, REPL_DEFECT_REMOTE_APPLY), view->spec->name);
        return true;
    }
    return false;
}

uint32_t repl__unusable_logs(const struct repl_view *view)
{
    uint32_t logs = repl_log_voters(view->spec), mute = 0;
    if (!logs || repl_logs_refused(view, NULL))
        return logs;
    for (; logs; logs &= logs - 1) {
        const struct repl_report *report = view->reports[__builtin_ctz(logs)];
        mute |= report && report->db.log.full ? repl_bit(__builtin_ctz(logs)) : 0;
    }
    return mute;
}

/* --- the log voter's agent --- */

static struct repl_position last_fork(const struct repl_own *own)
{
    return own->history.count ? own->history.ends[own->history.count - 1]
                              : (struct repl_position){0};
}

/* The furthest that the standby's WAL is known to go, replayed or not. */
static uint64_t end_of_wal(const struct repl_report *report, const struct repl_database *primary,
                           int member)
{
    const struct repl_follower *follower = &primary->followers[member];
    uint64_t lsn = continues_at(report).lsn;
    if (follower->connected && lsn + follower->flush_lag_bytes < primary->position.lsn)
        lsn = primary->position.lsn - follower->flush_lag_bytes;
    return !report->set_back && report->reached.lsn > lsn ? report->reached.lsn : lsn;
}

/* V5. A member that needs a rewind or a copy gets that from the primary, and so fetches nothing
 * from before now. A new log crosses at most the last fork. */
static void choose_start(const struct repl__round *r, const struct repl_report *primary)
{
    struct repl_position fork = last_fork(r->own),
                         start = {r->own->timeline, primary->db.position.lsn};
    uint64_t latest_lsn = 0;
    for (int m = 0; m < r->view->spec->members_count; m++) {
        const struct repl_report *report = r->view->reports[m];
        if (m == r->own->member || !repl_log_is_kept_for(&r->view->spec->members[m]) || !report ||
            !report->sound)
            continue;
        struct repl_position at = continues_at(report);
        if (at.timeline != r->own->timeline &&
            (!at.timeline || at.timeline != fork.timeline || at.lsn > fork.lsn))
            continue;
        /* A lost primary has written up to the fork, and probably beyond it. */
        bool was_lost = report->db.writer && at.timeline == fork.timeline;
        uint64_t end_lsn = was_lost ? 0 : end_of_wal(report, &primary->db, m);
        at = was_lost ? fork : at;
        start = repl_position_compare(at, start) < 0 ? at : start;
        latest_lsn = end_lsn > latest_lsn ? end_lsn : latest_lsn;
    }
    r->action->start = start;
    r->action->fork = fork;
    r->action->log.latest_lsn = latest_lsn ? latest_lsn : UINT64_MAX;
}

/* Its tail can have an acknowledged write only if a failover was allowed to lose one. */
static void keep_tail(const struct repl__round *r)
{
    struct repl_position at = r->db->position, fork;
    if (!r->own->loss.epoch || repl__lineage(r->own, r->own->timeline, at, &fork) == REPL__WITHIN)
        return;
    at.lsn = r->db->log.from_lsn;
    r->action->stopped = fork.lsn > at.lsn ? fork : at;
}

static enum repl_action_kind restart_log(const struct repl__round *r)
{
    const struct repl_report *primary = repl__copy_source(r);
    if (!primary)
        return REPL_DO_NOTHING;
    choose_start(r, primary);
    keep_tail(r);
    return REPL_DO_REBUILD;
}

/* A keeper crosses one fork at a time. After two, it has acknowledged nothing that matters. */
static enum repl_action_kind change_timeline(const struct repl__round *r)
{
    const struct repl_own *own = r->own;
    struct repl_position at = r->db->position, fork;
    enum repl__lineage lineage = repl__lineage(own, own->timeline, at, &fork);
    if (own->timeline != own->history_timeline) {
        r->action->fork = own->floor;
        return lineage == REPL__WITHIN ? REPL_DO_FOLLOW : REPL_DO_NOTHING;
    }
    bool is_parent = fork.timeline && fork.timeline == last_fork(own).timeline;
    r->action->fork = fork;
    if (lineage == REPL__WITHIN && is_parent)
        return REPL_DO_FOLLOW;
    if (!is_parent || fork.lsn <= r->db->log.from_lsn)
        return restart_log(r);
    keep_tail(r);
    return repl__copy_source(r) ? REPL_DO_REWIND : REPL_DO_NOTHING; /* V4 */
}

enum repl_action_kind repl__next_as_log_voter(const struct repl__round *r,
                                              struct repl_saved_state *saved)
{
    const struct repl_database *db = r->db;
    const struct repl_own *own = r->own;
    int from = own->state == REPL_SEALING || own->member == r->me ? REPL_NOBODY : own->member;
    bool level = db->position.timeline == own->timeline;
    bool asked = (own->rebuilding & ~r->view->sync->seal.voters & repl_bit(r->me)) &&
                 r->runtime->rebuilds != own->rebuilds;
    if (db->role != REPL_STANDBY && db->role != REPL_EMPTY)
        return REPL_DO_NOTHING;
    if (db->upstream != REPL_NOBODY &&
        (db->upstream != from || saved->aim != own->timeline || saved->tainted)) /* K2 */
        return REPL_DO_SEAL;
    if (from < 0)
        return REPL_DO_NOTHING;
    if (own->state == REPL_ACTIVE)
        repl_logs_refused(r->view, r->error);
    bool discards = db->role == REPL_EMPTY || saved->tainted || asked;
    r->action->log.intact = !discards && !db->torn && !r->set_back;
    r->action->log.fences = r->action->log.intact && (r->view->sync->seal.voters & repl_bit(r->me));
    if (discards || db->wal_gone)
        return restart_log(r);
    if (db->upstream == from || db->log.full)
        return REPL_DO_NOTHING;
    if (db->torn && !level)
        return restart_log(r);
    r->action->start = r->action->fork = db->position;
    return level ? REPL_DO_FOLLOW : change_timeline(r);
}

/* --- the agent of the standby that catches up --- */

/* The voter knows where each timeline of its log begins, and refuses a standby that has left it. */
enum repl_action_kind repl__fetch_next(const struct repl__round *r, int from)
{
    const struct repl_report *source = r->view->reports[from];
    if (r->own->state != REPL_SEALING || !source || r->db->writer || r->db->torn ||
        r->runtime->saved.tainted || r->action->saved.tainted || !r->db->still ||
        repl_position_compare(r->db->position, source->db.position) >= 0)
        return REPL_DO_NOTHING;
    r->action->member = from;
    r->action->timeline = source->db.position.timeline;
    r->action->start = r->db->position;
    r->action->stopped = source->db.position;
    return REPL_DO_KEEP;
}
