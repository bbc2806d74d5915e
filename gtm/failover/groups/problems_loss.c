/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems about writes that a failover has left behind. See problems_int.h.
 */
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/lost_rows/lost_rows.h"

#include <inttypes.h>
#include <string.h>

static bool has_rows_of_tail(const struct repl_report *report)
{
    const char *folder = report->lost_rows.folder;
    return report->lost_rows.kept_ms && (report->lost_rows.sets > 1 ||
                                         strncmp(report->tail.folder, folder, strlen(folder)) == 0);
}

static const char *tail_hint(struct check *c, const struct repl_member *member,
                             const struct repl_tail *tail)
{
    return hint(c, "on %s: read %s with %s, then remove it", member->host, tail->folder,
                repl_traits(c->view->spec)->tail_reader);
}

/* Until the old primary has left the group, or keeps no tail of it any more. */
void gtm_groups__check_loss(struct check *c)
{
    const struct repl_loss *loss = &c->view->own->loss;
    int m = loss->epoch ? repl_member_find(c->view->spec, loss->member) : REPL_NOBODY;
    char text[REPL_TEXT_BYTES];
    if (m < 0)
        return;
    const struct repl_report *old = c->view->reports[m];
    if (loss->back && !((loss->transactions || loss->partial) && loss->counted && old &&
                        old->tail.kept_ms && old->tail.epoch >= loss->epoch))
        return;
    const char *fix =
        !loss->back ? hint(c, "bring %s back with its data, or remove it from the database cluster",
                           loss->member)
        : has_rows_of_tail(old) ? hint(c, "gtmctl db lost-rows %s", c->name)
                                : tail_hint(c, &c->view->spec->members[m], &old->tail);
    add_problem(c, GTM_PROBLEM_WARNING, "WritesLost", fix, "%s", gtm_group_loss_text(loss, text));
}

static void check_lost_rows(struct check *c, const struct repl_member *member,
                            const struct repl_lost_rows *set)
{
    enum gtm_problem_severity severity = repl_lost_rows_are_critical(set) ? GTM_PROBLEM_CRITICAL
                                         : set->unacknowledged && !set->incomplete
                                             ? GTM_PROBLEM_NOTE
                                             : GTM_PROBLEM_WARNING;
    struct gtm_buf text = {0};
    gtm_buf_addf(&text, "this member keeps %" PRIu64 " %s%s that the database cluster lacks",
                 set->rows, repl_traits(c->view->spec)->in_memory ? "command" : "row",
                 set->rows == 1 ? "" : "s");
    if (set->tables[0])
        gtm_buf_addf(&text, " (%s)", set->tables);
    if (set->omissions)
        gtm_buf_adds(&text, ", and names changes that it cannot give as rows");
    gtm_buf_adds(&text, set->unacknowledged ? ". No client was told of these commits"
                        : set->unexpected
                            ? ". The failover's plan had named no such loss, and gtm cannot prove "
                              "that no client was told of these commits"
                            : ". Clients may have been told of these commits");
    if (set->incomplete)
        gtm_buf_adds(&text, ". It cannot save all of them, so it keeps its data and does not "
                            "rejoin until it can, or until they are dismissed");
    if (set->sets > 1)
        gtm_buf_addf(&text, ". This is one of %u sets", set->sets);
    c->since_ms = set->kept_ms;
    add_problem(c, severity, "LostRowsKept",
                hint(c,
                     "on %s: gtmctl db lost-rows %s; when you have dealt with them: gtmctl db "
                     "dismiss-rows %s %s %s",
                     member->host, set->folder, c->name, member->name, set->folder),
                "%s", text.failed ? "this member keeps lost rows" : text.data);
    gtm_buf_fini(&text);
}

static void check_tail(struct check *c, const struct repl_member *member,
                       const struct repl_tail *tail)
{
    const char *fix = tail_hint(c, member, tail);
    c->since_ms = tail->kept_ms;
    bool counts =
        repl_traits(c->view->spec)->counts_txns; /* whole logs are kept, and 0 is unknown */
    if (repl_traits(c->view->spec)->managed || member->log || counts) {
        add_problem(c, GTM_PROBLEM_NOTE, "TailKept", fix,
                    "this member %s writes that the database cluster does not have",
                    counts && !tail->transactions ? "may have had" : "had");
        return;
    }
    char cut[64] = "";
    if (tail->missing_bytes)
        snprintf(cut, sizeof(cut), ", and could not save %" PRIu64 " of them", tail->missing_bytes);
    add_problem(c, GTM_PROBLEM_NOTE, "TailKept", fix,
                "this member had written %" PRIu64
                " bytes that the database cluster does not have%s; transactions: %" PRIu64 "%s%s",
                tail->bytes, cut, tail->transactions, tail->tables[0] ? ", tables: " : "",
                tail->tables);
}

void gtm_groups__check_kept(struct check *c, const struct repl_member *member,
                            const struct repl_report *report)
{
    if (report->lost_rows.kept_ms)
        check_lost_rows(c, member, &report->lost_rows);
    if (report->tail.kept_ms && !has_rows_of_tail(report))
        check_tail(c, member, &report->tail);
}
