/* SPDX-License-Identifier: Apache-2.0
 *
 * Whom a group's names answer. See machine.h.
 */
#include "replication/core/machine.h"

void repl_names(const struct repl_view *view, struct repl_names *ret)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = own->named < 0 ? NULL : view->reports[own->named];
    bool measures = primary && primary->db.role == REPL_PRIMARY;
    ret->writer = own->parked ? REPL_NOBODY : own->named;
    ret->moving = own->operation[0] != '\0';
    for (int m = 0; m < REPL_MEMBERS_MAX; m++) {
        const struct repl_report *report = m < view->spec->members_count ? view->reports[m] : NULL;
        ret->lag_ms[m] = REPL_NO_READER;
        if (!report || m == own->named || !report->sound || report->db.role != REPL_STANDBY ||
            view->spec->members[m].leaving || ((own->resting | own->rebuilding) & repl_bit(m)))
            continue;
        if (measures && primary->db.followers[m].connected)
            ret->lag_ms[m] = primary->db.followers[m].replay_lag_ms;
        /* Nobody writes now, and who was a voter until then is as close as anybody. */
        else if (!measures && (view->sync->database.voters & repl_bit(m)))
            ret->lag_ms[m] = 0;
    }
}
