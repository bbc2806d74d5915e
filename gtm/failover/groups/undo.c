/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of a group's delayed member. See groups_int.h.
 */
#include "replication/core/undo/undo.h"

#include "gtm/failover/groups/groups_int.h"

#include <stdio.h>

void gtm_groups__undo_problems(const struct repl_view *view, struct gtm_problem_list *list)
{
    int member = repl_delayed_member(view);
    const struct repl_report *report = repl_fresh_report(view, member);
    const char *group = view->spec->name;
    char subject[2 * REPL_NAME_BYTES + 8], hint[REPL_TEXT_BYTES], why[REPL_TEXT_BYTES];
    if (!report || view->own->operation[0]) /* AgentSilent tells of the first */
        return;
    const struct repl_delay *delay = &report->db.delay;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", group,
             view->spec->members[member].name);
    if (delay->set.held) {
        snprintf(hint, sizeof(hint),
                 "when you have taken back what you need: gtmctl undo release %s", group);
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "UndoHeld", subject, hint,
                                  delay->set.order_ms},
            "this delayed member is held, so the WAL that it has not replayed piles up on every "
            "member");
    }
    snprintf(hint, sizeof(hint), "gtmctl replication show %s", group);
    struct gtm_problem problem = {GTM_PROBLEM_WARNING, "UndoUnavailable", subject, hint, 0};
    int primary = view->own->member;
    if (repl_delay_state(view, member, why) == REPL_DELAY_UNAVAILABLE) {
        bool restarts = report->doing == REPL_DO_REPLAY || report->db.role == REPL_STARTING;
        bool lasts = member == primary || (report->db.role == REPL_STANDBY && !delay->able) ||
                     (delay->set.ms && !restarts);
        problem.severity = lasts ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE;
        gtm_problem_add(list, &problem, "no transaction can be undone now: %s", why);
    } else if (!report->db.streaming && repl_wal_not_kept(view, primary, member) &&
               !(view->reports[primary]->flaws.archives && report->flaws.fetches)) {
        gtm_problem_add(list, &problem,
                        "this delayed member receives no WAL now, and the primary has not kept "
                        "all of it, so the latest transactions may be beyond an undo");
    }
}
