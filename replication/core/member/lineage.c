/* SPDX-License-Identifier: Apache-2.0
 *
 * Compares a member's log with the group's history. That is done before any connection, since a
 * stream overwrites the evidence that the two differ. See core_int.h.
 */
#include "replication/core/core_int.h"

enum repl__lineage repl__lineage(const struct repl_own *own, uint32_t timeline,
                                 struct repl_position held, struct repl_position *ret_fork)
{
    *ret_fork = (struct repl_position){0};
    /* A later timeline than this view knows is no reason to take anything back. */
    if (!held.timeline || held.timeline > timeline)
        return REPL__UNKNOWN;
    if (held.timeline == timeline)
        return REPL__WITHIN;
    if (timeline != own->history_timeline) { /* not ACTIVE yet: it begins at the floor or later */
        bool within = timeline == own->timeline && held.timeline == own->floor.timeline &&
                      held.lsn <= own->floor.lsn;
        return within ? REPL__WITHIN : REPL__UNKNOWN;
    }
    for (unsigned i = 0; i < own->history.count; i++)
        if (own->history.ends[i].timeline == held.timeline)
            *ret_fork = own->history.ends[i];
    return ret_fork->timeline && held.lsn <= ret_fork->lsn ? REPL__WITHIN : REPL__DIVERGED;
}
