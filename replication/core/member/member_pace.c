/* SPDX-License-Identifier: Apache-2.0
 *
 * When an agent inspects its database, sends a report, and repeats or cancels an action. See
 * member.h.
 */
#include "replication/core/core_int.h"

#include <string.h>

#define INSPECT_MS       100u
#define INSPECT_QUICK_MS 5u
#define SET_UP_TRIES     5u
#define MANAGED_TIMES    4u  /* as long, where each inspection is a program or a request */
#define RETRY_MS         25u /* doubles with each try */
#define RELAPSE_MS       1000u
#define DOUBLINGS_MAX    8u
#define COPY_FACTOR      10u /* times as long for what reads a whole database */

/* Does the operation wait for what the next inspection may find? */
static bool is_awaited(const struct repl_own *own, int me, const struct repl_report *report)
{
    if (report->db.delay.set.ms && own->member != me)
        return false;
    if (own->state == REPL_HANDING)
        return own->next == me;
    if (own->state == REPL_SEALING)
        return !report->sealed || repl_is_direct_target(own, me);
    return own->member == me ? !report->armed : report->db.upstream != own->member;
}

uint32_t repl_member_pause_ms(const struct repl_view *view, int me,
                              const struct repl_report *report)
{
    const struct repl_own *own = view->own;
    bool moves = own->operation[0] && !own->parked && !own->asks;
    uint32_t times = repl_traits(view->spec)->managed ? MANAGED_TIMES : 1;
    if (moves && is_awaited(own, me, report) && !report->trouble[0])
        return INSPECT_QUICK_MS * times;
    /* Patroni promotes a deposed primary again within half a second of its own start. */
    bool may_return =
        repl_traits(view->spec)->self_repair_ms && report->db.writer && own->member != me;
    if (times > 1)
        return moves || may_return ? INSPECT_MS : INSPECT_MS * times;
    return report->db.role == REPL_STARTING ? INSPECT_MS / 4 : INSPECT_MS;
}

enum repl_action_kind repl__back_off(const struct repl__round *r, enum repl_action_kind kind)
{
    struct repl_runtime *runtime = r->runtime;
    enum repl_role role = r->db->role;
    uint64_t since_ms = r->view->now_ms - runtime->tried_ms;
    uint64_t wait_ms =
        RETRY_MS << (runtime->tries < DOUBLINGS_MAX ? runtime->tries : DOUBLINGS_MAX);
    /* A seal that fails starts MySQL's applier again, which then runs for a moment. */
    bool may_fail_again =
        runtime->last == REPL_DO_SEAL && runtime->failure[0] && since_ms < RELAPSE_MS;
    bool rests = kind == REPL_DO_NOTHING && (role == REPL_STANDBY || role == REPL_PRIMARY) &&
                 !may_fail_again;
    /* A kill that failed while the database was down must not wait once that comes up to write. */
    if (rests || (runtime->last == REPL_DO_KILL && role != runtime->last_role))
        runtime->last = REPL_DO_NOTHING;
    runtime->last_role = role;
    if (kind == REPL_DO_NOTHING || kind != runtime->last)
        return kind;
    if (runtime->failure[0])
        repl__fmt(r->error, "%s: %s", repl_action_names[kind], runtime->failure);
    if (kind == REPL_DO_REBUILD || (kind == REPL_DO_REWIND && repl_traits(r->view->spec)->in_place))
        wait_ms *= COPY_FACTOR;
    return since_ms < wait_ms ? REPL_DO_NOTHING : kind;
}

/* Only PostgreSQL's other actions are known to work without the set-up. */
bool repl__set_up_keeps_failing(const struct repl__round *r)
{
    return r->view->spec->driver == REPL_POSTGRESQL && r->runtime->last == REPL_DO_SET_UP &&
           r->runtime->failure[0] && r->runtime->tries >= SET_UP_TRIES;
}

bool repl_action_is_obsolete(const struct repl_runtime *runtime, const struct repl_view *view,
                             const struct repl_action *action)
{
    const struct repl_own *own = view->own;
    switch (action->kind) {
    case REPL_DO_CHECKPOINT:
        return strcmp(action->operation, own->operation) != 0 ||
               repl__lease_needs_acks(&runtime->lease, view);
    case REPL_DO_SEARCH: /* a hold must not wait for it */
        return action->search.at_ms != own->undo.search.at_ms ||
               action->delay.order_ms < own->undo.at_ms;
    case REPL_DO_KEEP_TAIL:
        return !own->undo.runs;
    case REPL_DO_STOP:
        return own->state == REPL_SEALING;
    case REPL_DO_SET_UP: /* a MySQL standby may be reading its lost rows */
        return repl_traits(view->spec)->counts_txns && action->epoch != own->epoch;
    case REPL_DO_FOLLOW: /* it may wait for a login at a primary that is lost */
    case REPL_DO_KEEP:   /* or for a log voter */
    case REPL_DO_PROMOTE:
    case REPL_DO_RESTART:
        return action->epoch != own->epoch;
    case REPL_DO_REWIND:
    case REPL_DO_REBUILD: /* in place it is a stream, which a seal must end; a log voter fences */
        return action->timeline != own->timeline ||
               ((repl_traits(view->spec)->in_place || action->log.intact) &&
                own->state == REPL_SEALING) ||
               (repl_traits(view->spec)->in_memory &&
                repl__is_demoted(view, repl_fresh_report(view, own->member)));
    default:
        return false;
    }
}

bool repl_report_is_premature(const struct repl_view *view, int me,
                              const struct repl_report *report)
{
    const struct repl_own *own = view->own;
    if (own->state == REPL_HANDING)
        return own->member == me
                   ? report->db.role == REPL_PRIMARY
                   : own->next == me && report->db.role == REPL_STANDBY && own->direct.timeline;
    if (own->state == REPL_SEALING)
        return own->member != me && report->db.role == REPL_STANDBY && !report->sealed &&
               !report->db.delay.set.ms;
    return own->state == REPL_PROMOTING && own->member == me && report->db.role == REPL_STANDBY;
}

uint32_t repl_usual_ms(uint32_t usual_ms, uint64_t took_ms)
{
    uint32_t ms = took_ms < REPL_FRESH_MS ? (uint32_t)took_ms : REPL_FRESH_MS;
    return !usual_ms || ms <= usual_ms ? ms : usual_ms + 1 + (ms - usual_ms) / 16;
}

static bool delay_has_changed(const struct repl_delay *was, const struct repl_delay *is)
{
    return was->set.order_ms != is->set.order_ms || was->set.stop.lsn != is->set.stop.lsn ||
           was->applied != is->applied || was->arrived != is->arrived || was->kept != is->kept ||
           was->searched_ms != is->searched_ms;
}

bool repl_report_is_urgent(const struct repl_view *view, int me, const struct repl_report *written,
                           const struct repl_report *report)
{
    const struct repl_database *was = &written->db, *is = &report->db;
    /* The primary of a managed group may know the lag of its successor only by this. */
    bool watched = report->sealed || (view->own->next == me &&
                                      (view->own->state != REPL_ACTIVE ||
                                       (repl_traits(view->spec)->managed && !view->own->asks)));
    for (int m = 0; is->role == REPL_PRIMARY && m < view->spec->members_count; m++)
        if (was->followers[m].connected != is->followers[m].connected)
            return true;
    return written->outlook.trial != report->outlook.trial ||
           written->outlook.partial != report->outlook.partial || written->epoch != report->epoch ||
           written->sound != report->sound || written->set_back != report->set_back ||
           repl_defects_skip_waits(&written->flaws) != repl_defects_skip_waits(&report->flaws) ||
           written->sealed != report->sealed || written->replays != report->replays ||
           written->stopping != report->stopping || was->unreachable != is->unreachable ||
           (report->doing == REPL_DO_START_PRIMARY && written->doing != report->doing) ||
           written->armed != report->armed || written->guarded != report->guarded ||
           !written->recovering_ms != !report->recovering_ms ||
           !written->busy_ms != !report->busy_ms || !written->stalled_ms != !report->stalled_ms ||
           (view->own->member == me && written->fenced != report->fenced) ||
           (report->armed && written->sync_version != report->sync_version) ||
           (written->down_ms < REPL_RESTART_MS && report->down_ms >= REPL_RESTART_MS) ||
           (written->latency.flush.median_ms < repl_slow_ms(view->spec) &&
            report->latency.flush.median_ms >= repl_slow_ms(view->spec)) ||
           strcmp(written->prepared, report->prepared) != 0 || was->role != is->role ||
           was->writer != is->writer || was->streaming != is->streaming ||
           was->inherited != is->inherited || was->set_up != is->set_up ||
           was->checking != is->checking ||
           repl_defect_has(&written->flaws, REPL_DEFECT_BYPASSED_LOG) !=
               repl_defect_has(&report->flaws, REPL_DEFECT_BYPASSED_LOG) ||
           was->wal_gone != is->wal_gone || was->log.full != is->log.full ||
           was->tether_ms != is->tether_ms || was->stamped_epoch != is->stamped_epoch ||
           delay_has_changed(&was->delay, &is->delay) ||
           was->position.timeline != is->position.timeline ||
           (watched && was->position.lsn != is->position.lsn);
}
