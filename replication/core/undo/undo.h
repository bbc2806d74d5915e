/* SPDX-License-Identifier: Apache-2.0
 *
 * A delayed member, and the way back from a bad transaction. Pure; any thread. group.h explains the
 * terms, and undo_state.h has the data.
 *
 * A member with `delay` replays each commit so much later. It receives WAL like any standby, except
 * that after a restart PostgreSQL receives none until it has replayed all that it has.
 * Operators change `own.undo`, and the member's agent works towards it (delay.c):
 *
 *     hold      replay waits at the next commit
 *     search    the agent lists the suspects in the WAL that is not replayed yet
 *     look      replay goes up to a stop before one of them, and stays there for readers
 *     run       an operation makes the member the primary at such a stop:
 *
 *         gate ► replay ► claim ► seal ► elect ► promote ► activate ► cutover ► verify
 *
 * The invariants, each of which has a mutant in tests/sim/groups:
 *
 *   U1  A delayed member replays no commit before its time, and none while it is held, except those
 *       before a stop. So it is never rewound or rebuilt, which would bring it to the present. When
 *       the primary changes, it loses only WAL that it has not replayed.
 *   U2  With a min_delay in the agent's file, no document shortens the delay below that, and a stop
 *       needs the permission of somebody on that host.
 *   U3  A delayed member is promoted only by an undo, and only while it stands at that undo's stop.
 *       So the new timeline has exactly the commits before the stop. PostgreSQL itself would
 *       promote at a stop in several ways, which the driver prevents.
 *   U4  An undo fences the old primary as a failover does, before it promotes.
 *
 * The proof of machine.h is unchanged. A delayed member is never a voter, so no seal rests on it.
 * An undo is an election with an accepted loss: `floor` goes back to the stop, and `loss` records
 * that. The new timeline has a higher number, so no member that is rewound onto it counts as set
 * back. If the promotion fails, the next epoch elects as a failover does, and the undo is aborted.
 */
#ifndef GTM_REPLICATION_CORE_UNDO_UNDO_H
#define GTM_REPLICATION_CORE_UNDO_UNDO_H

#include "replication/core/failover/machine.h"

/* For so long a search is answered, and its answer is shown. */
#define REPL_SEARCH_LASTS_MS 3600000
#define REPL_ALLOW_FILE      "allow-undo" /* in the member's state folder; it holds an LSN */

extern const char *const repl_harm_names[REPL_HARMS]; /* "none", "dropped", … */

/* Returns the member with a delay in the spec, else one whose agent still delays it; or
 * REPL_NOBODY. */
int repl_delayed_member(const struct repl_view *view);

enum repl_delay_state {
    REPL_DELAY_UNAVAILABLE = 0,
    REPL_DELAY_FOLLOWS,
    REPL_DELAY_HELD,
    REPL_DELAY_REPLAYS, /* towards its stop */
    REPL_DELAY_STOPPED,
    REPL_DELAY_STATES
};
extern const char
    *const repl_delay_state_names[REPL_DELAY_STATES]; /* "unavailable", "delaying", … */
/* Returns the state by the member's fresh report. If it is unavailable, `why` (may be NULL) is
 * set. */
enum repl_delay_state repl_delay_state(const struct repl_view *view, int member,
                                       char why[REPL_TEXT_BYTES]);
/* Returns true if the member `keeper` last reported that it gave up WAL that it kept for
 * `member`. */
bool repl_wal_not_kept(const struct repl_view *view, int keeper, int member);
/* Returns the member's answer to own.undo.search, borrowed from the view; or NULL for none. */
const struct repl_search_result *repl_search_answer(const struct repl_view *view, int member);
/* Returns true if there is a search that is younger than REPL_SEARCH_LASTS_MS. */
bool repl_search_lasts(const struct repl_view *view);

/* The commands of `gtmctl undo` that begin no operation. RELEASE ends a hold or a look. */
enum repl_undo_command {
    REPL_UNDO_HOLD = 0,
    REPL_UNDO_RELEASE,
    REPL_UNDO_SEARCH,
    REPL_UNDO_LOOK,
    REPL_UNDO_COMMANDS
};
extern const char *const repl_undo_command_names[REPL_UNDO_COMMANDS]; /* "hold", … */
/* Fills in the change for an operator's command. A search takes the `xid` or `time_ms` of `before`,
 * if there is one; a look takes an `xid` that the last search has found. ret->text says what
 * follows. Returns GTM_ESTATE, with err, if that is not possible now. `run` is repl_begin. */
int repl_undo_apply(const struct repl_view *view, enum repl_undo_command command,
                    struct repl_search before, struct repl_change *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;

#endif
