/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary that takes no writes although it is not dead: it recovers from a crash, it is busy with
 * one command or with a flood of logins, or it cannot commit. Only its own agent can tell these
 * from a lost primary.
 *
 *     an inspection or /proc ► struct repl_signs ► struct repl_clocks ► report ► repl_condition
 *
 * The agent measures how long each has lasted, and a controller compares that with the group's
 * timeouts. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CHECKS_CONDITION_H
#define GTM_REPLICATION_CORE_CHECKS_CONDITION_H

#include "replication/core/group.h"

#define REPL_NOTICE_MS 2000u /* a condition that lasts so long is shown to operators */

/* --- an agent --- */

/* How long each condition has lasted. Times are the view's now_ms, or 0 for none. Zero it first. */
struct repl_clocks {
    uint64_t outage_ms, progress_ms, serving_ms; /* down since; last progress; serving since */
    uint64_t progress;                           /* the last signs.progress that was seen */
    unsigned starts;                             /* by the agent, since it last served */
    unsigned recovered_starts; /* `starts` when one of them last completed its recovery */
    uint64_t stopped_progress; /* signs.progress of a stopped server changes only by that */
    bool crash_loop;
    uint64_t busy_ms, busy_seen_ms;       /* since when, and when last */
    uint64_t blocked_ms, blocked_seen_ms; /* the same */
    uint64_t credited_ms;                 /* busy time until then is out of the bound on the loss */
    uint64_t flooded_ms, sessions_ms;     /* when many clients last came; when it had `sessions` */
    size_t sessions;
    uint32_t min_replicas_ms;                  /* db.tether_ms, as the primary last said */
    uint64_t standbys;                         /* the sum of their positions, when last seen */
    uint32_t round_trips_ms[REPL_MEMBERS_MAX]; /* to its followers, when the server last answered */
};

/* Notes signs that the agent finds while an inspection or an action hangs. repl_member_next notes
 * those of an inspection that has ended. */
void repl_clocks_note_signs(struct repl_clocks *clocks, const struct repl_view *view, int me,
                            struct repl_signs signs);
/* Notes the number of the server's clients. When all of them log in to a primary that has just
 * opened, the regions' probes and the standbys wait in the same queue, and it would look lost. */
void repl_clocks_note_sessions(struct repl_clocks *clocks, size_t sessions, uint64_t now_ms);
/* Sets recovering_ms, busy_ms and stalled_ms of a report, whose `db` must be filled in. */
void repl_clocks_report(const struct repl_clocks *clocks, const struct repl_view *view,
                        struct repl_report *ret);

/* --- a controller --- */

enum repl_condition {
    REPL_NO_CONDITION = 0, /* the usual evidence decides whether the primary is lost */
    REPL_RECOVERING,       /* it recovers from a crash, and is not lost */
    REPL_BUSY,             /* it is too busy to answer, and is not lost */
    REPL_STALLED,          /* it cannot commit, but not for failover.commit_timeout yet */
    REPL_GIVEN_UP          /* it is lost, even if its port answers */
};
/* Returns the primary's condition by its fresh report. If it has one, out (may be NULL) says so. */
enum repl_condition repl_condition(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* Returns false if a probe of the primary's port could change nothing, and would fill its log. */
bool repl_probe_matters(const struct repl_view *view);
/* Returns true if a condition has lasted REPL_NOTICE_MS. A failover then needs no --force. */
bool repl_condition_lasts(const struct repl_view *view);

#endif
