/* SPDX-License-Identifier: Apache-2.0
 *
 * The age of reports and probe votes. A stall holds reports and votes up on their way through etcd,
 * so their arrival says little. No wall clock is trusted here. An agent stamps each report with its
 * boot-time clock, and a receiver compares that with its own clock: the quickest recent reports
 * give the offset, and whatever a report takes beyond that is its delay. Votes are too rare for
 * this, so a region dates its vote by the clock of an agent that it hears.
 *
 * Without a stamp (no agent is heard) or history (a process that has just begun), evidence ages
 * from its arrival. No proof of safety rests on these ages. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_AGE_H
#define GTM_REPLICATION_CORE_CHECKS_AGE_H

#include "replication/core/group.h"

#define REPL_AGE_UNKNOWN (UINT64_MAX / 2) /* older than any bound, and safe to add to */

/* What one process has learnt of the clock of one agent. Zero-initialise. */
struct repl_transit {
    uint32_t run, late_ms;
    uint64_t sent_ms, heard_ms; /* of the last report */
};
/* Notes a report that arrived at heard_ms (0 = unknown); the same one may be noted again. Returns
 * its value for late_ms of struct repl_view. */
uint32_t repl_transit_note(struct repl_transit *transit, const struct repl_report *report,
                           uint64_t heard_ms);

/* Returns the time at which an inspection that found `db` counts as made. One that was held up for
 * long, as in a paused machine, may have seen a primary serve at any moment since it began. */
uint64_t repl_inspection_time_ms(const struct repl_database *db, uint64_t began_ms,
                                 uint64_t ended_ms);

/* Returns the time since the member's agent saw what it last reported, or REPL_AGE_UNKNOWN. */
uint64_t repl_report_age_ms(const struct repl_view *view, int member);

/* Returns true if a standby may hold more than its report says. An agent that was held up reports
 * "not streaming" with the position of its last inspection. */
bool repl_may_have_received_more(const struct repl_report *report);

/* Dates a vote as observed now, before it is written. Does nothing if no agent was heard lately. */
void repl_probe_vote_stamp(const struct repl_view *view, struct repl_probe_vote *vote);
/* Returns the time since a vote of the view was observed, or REPL_AGE_UNKNOWN. */
uint64_t repl_probe_vote_age_ms(const struct repl_view *view, const struct repl_probe_vote *vote);

#endif
