/* SPDX-License-Identifier: Apache-2.0
 *
 * A primary that takes no writes although it is not dead: it recovers from a crash, it is busy with
 * one command or with a flood of logins, or it cannot commit. Only its own agent can tell these
 * from a lost primary.
 *
 *     a look, or /proc ► struct repl_signs ► struct repl_clocks ► the report ► repl_condition
 *
 * The agent measures how long each has lasted, and a controller compares that with the group's
 * timeouts. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CONDITION_H
#define GTM_REPLICATION_CORE_CONDITION_H

#include "replication/core/group.h"

#define REPL_NOTICE_MS 2000u /* a condition that lasts so long is shown to operators */

/* --- an agent --- */

/* Times by the view's now_ms; 0 = never, or not now. All zero at first. */
struct repl_clocks {
    uint64_t outage_ms, progress_ms, serving_ms; /* since when; when last; since when */
    uint64_t work;                               /* the last that was seen */
    unsigned starts;                             /* by the agent, since it last served */
    unsigned fruitful;     /* `starts` when one of them last completed its recovery */
    uint64_t stopped_work; /* `work` of a stopped server changes only by that */
    bool crash_loop;
    uint64_t busy_ms, busy_seen_ms;       /* since when, and when last */
    uint64_t blocked_ms, blocked_seen_ms; /* the same */
    uint64_t credited_ms;                 /* busy time until then is out of the bound on the loss */
    uint64_t flooded_ms, sessions_ms; /* when many clients last arrived; when it had `sessions` */
    size_t sessions;
    uint32_t tether_ms;                        /* as the server last said */
    uint64_t standbys;                         /* the sum of their positions, when last seen */
    uint32_t round_trips_ms[REPL_MEMBERS_MAX]; /* to its followers, when the server last answered */
};

/* For signs that are found while a look or an action does not end; repl_member_next notes those of
 * a look. */
void repl_clocks_note_signs(struct repl_clocks *clocks, const struct repl_view *view, int me,
                            struct repl_signs signs);
/* Takes the number of the server's clients. When all of them log in to a primary that has just
 * opened, the regions' probes and the standbys wait in the same queue, and it would look lost. */
void repl_clocks_note_sessions(struct repl_clocks *clocks, size_t sessions, uint64_t now_ms);
/* Fills recovering_ms, busy_ms and stalled_ms as of now. */
void repl_clocks_report(const struct repl_clocks *clocks, const struct repl_view *view,
                        struct repl_report *ret);

/* --- a controller --- */

enum repl_condition {
    REPL_NO_CONDITION = 0, /* the usual evidence decides whether the primary is lost */
    REPL_RECOVERING,       /* it is not lost, and neither is one that is */
    REPL_BUSY,
    REPL_STALLED, /* it cannot commit, but not for failover.commit_timeout yet */
    REPL_GIVEN_UP /* it is lost, even if its port answers */
};
/* Of own.member, by its agent's report. Unless there is none, out (may be NULL) has a sentence. */
enum repl_condition repl_condition(const struct repl_view *view, char out[REPL_TEXT_BYTES]);
/* False: a probe of the primary's port could change nothing now, and would only fill its log. */
bool repl_probe_matters(const struct repl_view *view);
/* Has it lasted for REPL_NOTICE_MS? Then an operator may fail over without --force. */
bool repl_condition_lasts(const struct repl_view *view);

#endif
