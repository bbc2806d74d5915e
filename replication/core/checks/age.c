/* SPDX-License-Identifier: Apache-2.0
 *
 * See age.h.
 */
#include "replication/core/checks/age.h"

#define DRIFT_ONE_IN 20u /* two clocks may drift by 2 % each */

uint32_t repl_transit_note(struct repl_transit *transit, const struct repl_report *report,
                           uint64_t heard_ms)
{
    const struct repl_transit last = *transit;
    bool follows = last.heard_ms && heard_ms >= last.heard_ms && report->run &&
                   report->run == last.run && report->sent_ms >= last.sent_ms;
    if (follows && report->sent_ms == last.sent_ms && heard_ms == last.heard_ms)
        return last.late_ms;
    *transit = (struct repl_transit){report->run, 0, report->sent_ms, heard_ms};
    if (!follows)
        return 0;
    uint64_t gap_ms = heard_ms - last.heard_ms;
    uint64_t took_ms = last.late_ms + gap_ms;
    uint64_t due_ms = report->sent_ms - last.sent_ms + gap_ms / DRIFT_ONE_IN;
    uint64_t late_ms = took_ms > due_ms ? took_ms - due_ms : 0;
    /* A clock that stood still in a paused machine looks like a delay that never ends. But an agent
     * sends one report at a time, so reports that keep arriving cannot stay late. */
    uint64_t most_ms = gap_ms > last.late_ms / 2 ? gap_ms : last.late_ms / 2;
    late_ms = late_ms < most_ms ? late_ms : most_ms;
    transit->late_ms = late_ms < UINT32_MAX ? (uint32_t)late_ms : UINT32_MAX;
    return transit->late_ms;
}

uint64_t repl_inspection_time_ms(const struct repl_database *db, uint64_t began_ms,
                                 uint64_t ended_ms)
{
    return db->role == REPL_PRIMARY && ended_ms - began_ms > REPL_FRESH_MS ? began_ms : ended_ms;
}

static uint64_t since_sent_ms(const struct repl_view *view, int member)
{
    return member >= 0 && view->reports[member] && view->heard_ms[member]
               ? view->now_ms - view->heard_ms[member] + view->late_ms[member]
               : REPL_AGE_UNKNOWN;
}

uint64_t repl_report_age_ms(const struct repl_view *view, int member)
{
    uint64_t ms = since_sent_ms(view, member);
    return ms == REPL_AGE_UNKNOWN ? ms : ms + view->reports[member]->age_ms;
}

bool repl_may_have_received_more(const struct repl_report *report)
{
    return report->db.streaming || report->age_ms >= REPL_SILENT_MS;
}

void repl_probe_vote_stamp(const struct repl_view *view, struct repl_probe_vote *vote)
{
    uint64_t youngest_ms = REPL_FRESH_MS;
    for (int m = 0; m < view->spec->members_count; m++) {
        uint64_t ms = since_sent_ms(view, m);
        if (ms > youngest_ms)
            continue;
        youngest_ms = ms;
        vote->clock_run = view->reports[m]->run;
        vote->clock_ms = view->reports[m]->sent_ms + ms;
    }
}

uint64_t repl_probe_vote_age_ms(const struct repl_view *view, const struct repl_probe_vote *vote)
{
    if (!vote->heard_ms)
        return REPL_AGE_UNKNOWN;
    uint64_t age_ms = view->now_ms - vote->heard_ms;
    for (int m = 0; vote->clock_run && m < view->spec->members_count; m++) {
        uint64_t ms = since_sent_ms(view, m);
        if (ms == REPL_AGE_UNKNOWN || view->reports[m]->run != vote->clock_run)
            continue;
        uint64_t clock_ms = view->reports[m]->sent_ms + ms;
        if (clock_ms > vote->clock_ms + age_ms)
            return clock_ms - vote->clock_ms;
    }
    return age_ms;
}
