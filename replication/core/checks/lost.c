/* SPDX-License-Identifier: Apache-2.0
 *
 * Is a primary lost, has somebody seen it healthy, or is neither known? See machine.h.
 *
 * It is lost at once when its own agent says that it is down, and after failover.after when it is
 * merely silent. It is healthy only by fresh evidence that it serves: evidence of a loss that has
 * grown old says nothing either way.
 *
 * Two rules guard against false alarms. Votes and reports age from when they were observed (age.h),
 * so one that a stall has delayed does not count as new. And a node whose own probes get an answer
 * believes the regions only after their silence has lasted 3 s beyond failover.after.
 */
#include "replication/core/checks/age.h"
#include "replication/core/core_int.h"

#define VETO_MS (2 * REPL_REPORT_MS) /* a standby that was lost with it vetoes no longer */

static const char *primary_name(const struct repl_view *view)
{
    return repl_member_name(view->spec, view->own->member);
}

static uint64_t since_ms(const struct repl_view *view, uint64_t then_ms)
{
    return !then_ms ? REPL_AGE_UNKNOWN : view->now_ms > then_ms ? view->now_ms - then_ms : 0;
}

/* --- signs of life --- */

static bool streams_from_primary(const struct repl_view *view, int member)
{
    const struct repl_report *report = view->reports[member];
    return report && report->db.role == REPL_STANDBY && report->db.streaming &&
           report->db.upstream == view->own->member;
}

/* A standby passes its log on too, so a stream from it is no sign of a primary. */
static bool reports_being_standby(const struct repl_view *view)
{
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    return report && report->epoch == view->own->epoch && report->db.role == REPL_STANDBY &&
           report->down_ms;
}

/* When etcd has just come back, a standby has not had the time to repeat itself. The voters of a
 * direct failover are waited for longer: any failover needs both, and a claim that comes just
 * before their next report cannot be direct. */
static uint32_t still_streaming(const struct repl_view *view)
{
    bool early = since_ms(view, view->linked_ms) < REPL_REPORT_MS;
    uint32_t set = 0, needed = repl__suits_direct(view) ? view->sync->seal.voters : 0;
    if (reports_being_standby(view))
        return 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        uint64_t veto_ms = needed & repl_bit(m) ? REPL_FRESH_MS : VETO_MS;
        uint64_t heard_ms = view->too_old_ms[m] ? view->too_old_ms[m] : view->heard_ms[m];
        if (streams_from_primary(view, m) && (early || since_ms(view, heard_ms) <= veto_ms))
            set |= repl_bit(m);
    }
    return set;
}

static bool reports_serving(const struct repl_view *view)
{
    const struct repl_report *report = view->reports[view->own->member];
    return report && report->epoch == view->own->epoch && report->db.role == REPL_PRIMARY &&
           report->sound && !report->down_ms;
}

/* Also for an agent that is too old. */
static uint64_t primary_report_age_ms(const struct repl_view *view)
{
    uint64_t too_old_ms = view->too_old_ms[view->own->member];
    return too_old_ms ? since_ms(view, too_old_ms) : repl_report_age_ms(view, view->own->member);
}

/* The standbys that confirmed its writes within that time, by its own report. A connection alone
 * would not do: it outlives a cut by the server's timeout. */
static uint32_t confirming_standbys(const struct repl_view *view, uint64_t within_ms)
{
    int primary = view->own->member;
    uint64_t age_ms = primary_report_age_ms(view);
    uint32_t set = 0;
    for (int m = 0; reports_serving(view) && m < view->spec->members_count; m++) {
        const struct repl_follower *follower = &view->reports[primary]->db.followers[m];
        if (follower->connected && age_ms + follower->flush_lag_ms < within_ms)
            set |= repl_bit(m);
    }
    return set;
}

bool repl__reports_standby(const struct repl_view *view, const struct repl_report *report)
{
    for (int m = 0; report && report->db.role == REPL_PRIMARY && m < view->spec->members_count; m++)
        if (report->db.followers[m].connected)
            return true;
    return false;
}

/* --- the regions --- */

struct votes {
    unsigned standing;    /* not withdrawn, however old */
    unsigned fresh;       /* … and observed lately */
    unsigned long_enough; /* … of a silence that has lasted as long as it must */
    const char *why;
};

/* Was it observed lately, and not before this node heard the primary answer again? */
static bool is_still_valid(const struct repl_view *view, uint64_t age_ms)
{
    return age_ms <= REPL_FRESH_MS && age_ms < since_ms(view, view->probe.back_ms);
}

/* A node that has itself had no answer for failover.after needs only the regions' agreement. One
 * that has had an answer believes them only when their silence has outlasted any vote in transit:
 * then it is on the primary's side of a partition. */
static bool is_long_enough(const struct repl_view *view, const struct repl_probe_vote *vote)
{
    uint32_t after_ms = repl_after_ms(view->spec);
    if (!view->probe.runs)
        return !vote->silent_ms || vote->silent_ms >= after_ms;
    return view->probe.silent_ms >= repl_silence_limit_ms(view) ||
           vote->silent_ms >= after_ms + REPL_FRESH_MS;
}

static struct votes count_votes(const struct repl_view *view)
{
    struct votes votes = {.why = ""};
    for (size_t i = 0; i < view->votes_count; i++) {
        const struct repl_probe_vote *vote = &view->votes[i];
        if (!vote->down || vote->epoch != view->own->epoch)
            continue;
        votes.standing++;
        if (!is_still_valid(view, repl_probe_vote_age_ms(view, vote)))
            continue;
        votes.why = vote->why;
        votes.fresh++;
        votes.long_enough += is_long_enough(view, vote);
    }
    return votes;
}

static bool is_majority(const struct repl_view *view, unsigned regions)
{
    return regions * 2 > view->spec->vantages;
}

/* --- lost --- */

/* Nobody reaches a primary that is busy or recovers, so one late report would end the wait. */
static bool was_busy_and_is_late(const struct repl_view *view)
{
    int primary = view->own->member;
    const struct repl_report *last = view->reports[primary];
    return last && last->db.role != REPL_PRIMARY && (last->busy_ms || last->recovering_ms) &&
           (repl__report_is_late(view, primary) ||
            since_ms(view, view->too_old_ms[primary]) <= REPL_OVERDUE_MS);
}

static bool is_lost_by_silence(const struct repl_view *view, const struct votes *votes,
                               char out[REPL_TEXT_BYTES])
{
    const struct repl_report *report = repl_fresh_report(view, view->own->member);
    const struct repl_traits *traits = repl_traits(view->spec);
    const char *name = primary_name(view);
    unsigned vantages = view->spec->vantages;
    uint32_t after_ms = repl_after_ms(view->spec);
    uint32_t confirm = confirming_standbys(view, repl_silence_limit_ms(view));
    char set[REPL_SET_BYTES];
    if (!is_majority(view, votes->fresh)) {
        repl__fmt(out, "%u of %u regions cannot reach %s; a failover needs %u", votes->fresh,
                  vantages, name, vantages / 2 + 1);
    } else if (traits->self_repair_ms && repl__reports_standby(view, report) && !report->down_ms) {
        repl__fmt(out, "the agent of %s has not said yet whether %s brings it back", name,
                  traits->product);
    } else if (was_busy_and_is_late(view)) {
        repl__fmt(out, "%s was busy or recovering, and its agent may only be slow to report", name);
    } else if (confirm) {
        repl__fmt(out, "%s reports that its writes still reach %s", name,
                  repl_set_text(view->spec, confirm, set));
    } else if (!is_majority(view, votes->long_enough)) {
        repl__fmt(out, "%u of %u regions cannot reach %s, but %s (failover.after is %g s)",
                  votes->fresh, vantages, name,
                  view->probe.runs && !view->probe.silent_ms ? "this node still does"
                                                             : "not for long enough yet",
                  after_ms / 1000.0);
    } else {
        repl__fmt(out, "%u of %u regions cannot reach %s (%s), and no standby hears from it",
                  votes->fresh, vantages, name, votes->why);
        return true;
    }
    return false;
}

bool repl_is_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    int primary = view->own->member;
    const struct repl_report *report = repl_fresh_report(view, primary);
    const char *name = primary_name(view);
    uint32_t down_ms = report && report->epoch == view->own->epoch ? report->down_ms : 0;
    char set[REPL_SET_BYTES];
    unsigned self_repair_ms = repl_traits(view->spec)->self_repair_ms;
    uint32_t restart_ms = repl__is_demoted(view, report) ? 1
                          : self_repair_ms               ? self_repair_ms
                                                         : REPL_RESTART_MS;
    enum repl_condition condition = repl_condition(view, out);
    if (condition != REPL_NO_CONDITION && condition != REPL_STALLED)
        return condition == REPL_GIVEN_UP;
    /* A start through systemd takes longer until there is a process whose progress shows. */
    bool starts = view->spec->driver == REPL_POSTGRESQL && down_ms && down_ms < restart_ms &&
                  report->doing == REPL_DO_START_PRIMARY && report->age_ms < REPL_FRESH_MS;
    if (starts || (down_ms && view->now_ms - view->heard_ms[primary] + down_ms < restart_ms)) {
        if (self_repair_ms)
            repl__fmt(out, "%s has %u s to bring %s back", repl_traits(view->spec)->product,
                      self_repair_ms / 1000, name);
        else
            repl__fmt(out, "the agent of %s is starting it again", name);
        return false;
    }
    if (view->spec->on_store_loss == REPL_FENCE && view->now_ms - view->linked_ms < REPL_FRESH_MS)
        return repl__refuse(out, "etcd was unreachable, and %s has a moment to start again", name);
    struct votes votes = count_votes(view);
    bool dead = down_ms && is_still_valid(view, repl_report_age_ms(view, primary)) &&
                (down_ms >= restart_ms || is_majority(view, votes.fresh));
    uint32_t streaming = still_streaming(view);
    if (streaming && (dead || is_majority(view, votes.fresh)))
        return repl__refuse(out, "%s still sends to %s", name,
                            repl_set_text(view->spec, streaming, set));
    if (!dead && condition == REPL_STALLED && !is_majority(view, votes.fresh))
        return false;
    if (!dead)
        return is_lost_by_silence(view, &votes, out);
    if (down_ms >= restart_ms)
        repl__fmt(out, "%s has not served for %.1f s, says its agent (%s)", name, down_ms / 1000.0,
                  report->trouble[0] ? report->trouble : repl_role_names[report->db.role]);
    else
        repl__fmt(out, "%u of %u regions cannot reach %s (%s), and its agent says that it is %s",
                  votes.fresh, view->spec->vantages, name, votes.why,
                  repl_role_names[report->db.role]);
    return true;
}

/* --- healthy --- */

bool repl_is_seen_healthy(const struct repl_view *view)
{
    int primary = view->own->member;
    const struct repl_report *last = view->reports[primary];
    if (!view->linked_ms || repl_is_lost(view, NULL))
        return false;
    /* Such a primary may answer, and its standbys may stream. */
    if (last && (last->stalled_ms || (last->busy_ms && last->db.role != REPL_PRIMARY)))
        return false;
    /* Only its agent can tell: a primary that has come back as a standby answers and streams too.
     * But the agent also sees a primary serve that nobody else reaches. */
    if (!is_majority(view, count_votes(view).standing))
        return reports_serving(view) && primary_report_age_ms(view) <= VETO_MS;
    /* On a node that was paused, a report from before the loss arrives late and looks new. Clocks
     * that disagree can delay this answer only while the regions still cannot reach the primary. */
    return last && confirming_standbys(view, VETO_MS) &&
           (!view->own->lost_ms || last->at_ms > view->own->lost_ms + repl_after_ms(view->spec));
}

bool repl_is_still_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    const struct repl_own *own = view->own;
    char why[REPL_TEXT_BYTES];
    bool is = repl_is_lost(view, why);
    bool was = own->asks || own->declined || (own->lost_ms && !own->operation[0]);
    if (is || !was || repl_is_seen_healthy(view)) {
        repl__fmt(out, "%s", why);
        return is;
    }
    repl__fmt(out, "%s was lost, and its agent has not seen it healthy since; now %s",
              primary_name(view), why);
    return true;
}

bool repl__may_be_lost(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    return is_majority(view, count_votes(view).fresh) && !still_streaming(view) &&
           !repl_is_lost(view, out) && !repl_is_seen_healthy(view);
}
