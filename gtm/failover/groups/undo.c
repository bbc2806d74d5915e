/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of a group's delayed member. See problems_int.h.
 */
#include "replication/core/undo/undo.h"

#include "gtm/failover/groups/problems_int.h"

void gtm_groups__check_undo(struct check *c)
{
    const struct repl_view *view = c->view;
    int member = repl_delayed_member(view);
    const struct repl_report *report = repl_fresh_report(view, member);
    char why[REPL_TEXT_BYTES];
    if (!report || view->own->operation[0]) /* AgentSilent tells of the first */
        return;
    const struct repl_delay *delay = &report->db.delay;
    select_subject(c, view->spec->members[member].name);
    if (delay->set.held) {
        c->since_ms = delay->set.order_ms;
        add_problem(
            c, GTM_PROBLEM_WARNING, "UndoHeld",
            hint(c, "when you have taken back what you need: gtmctl undo release %s", c->name),
            "this delayed member is held, so the WAL that it has not replayed piles up on every "
            "member");
    }
    int primary = view->own->member;
    if (repl_delay_state(view, member, why) == REPL_DELAY_UNAVAILABLE) {
        bool restarts = report->doing == REPL_DO_REPLAY || report->db.role == REPL_STARTING;
        bool lasts = member == primary || (report->db.role == REPL_STANDBY && !delay->able) ||
                     (delay->set.ms && !restarts);
        add_problem(c, lasts ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "UndoUnavailable",
                    show_hint(c), "no transaction can be undone now: %s", why);
    } else if (!report->db.streaming && repl_wal_not_kept(view, primary, member) &&
               !(view->reports[primary]->flaws.archives && report->flaws.fetches)) {
        add_problem(c, GTM_PROBLEM_WARNING, "UndoUnavailable", show_hint(c),
                    "this delayed member receives no WAL now, and the primary has not kept "
                    "all of it, so the latest transactions may be beyond an undo");
    }
}
