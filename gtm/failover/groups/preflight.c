/* SPDX-License-Identifier: Apache-2.0
 *
 * Reports as problems those findings of a group's preflight that must not wait until somebody asks.
 */
#include "replication/core/checks/preflight.h"

#include "gtm/failover/groups/groups_int.h"

#include <stdio.h>

#define SUBJECT_BYTES (2 * REPL_NAME_BYTES + 8)

static void check_defect(const struct repl_view *view, int m, enum repl_defect kind,
                         struct gtm_problem problem, struct gtm_problem_list *list)
{
    const struct repl_report *report = gtm_groups__last_report(view, m);
    char subject[SUBJECT_BYTES], found[REPL_DEFECT_BYTES];
    if (!report || !repl_defect_has(&report->flaws, kind))
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", view->spec->name,
             view->spec->members[m].name);
    problem.subject = subject;
    problem.hint = repl_defect_kinds[kind].fix;
    gtm_problem_add(list, &problem, "%s: %s", repl_defect_text(&report->flaws, kind, found),
                    repl_defect_kinds[kind].cost);
}

struct risks {
    const struct repl_view *view;
    struct gtm_problem_list *list;
    uint32_t reported; /* members; each gets one problem, for its gravest finding */
};

/* These defects arise unnoticed, and do their harm only on the day of a move. */
static void on_preflight_check(void *arg, const struct repl_check *check)
{
    static const enum repl_defect kinds[] = {
        REPL_DEFECT_SUBSCRIPTION,    REPL_DEFECT_LIBRARIES,    REPL_DEFECT_COLLATION,
        REPL_DEFECT_RECOVERY_TARGET, REPL_DEFECT_SETTINGS_LOW, REPL_DEFECT_PRELOADS,
        REPL_DEFECT_ACKERS,          REPL_DEFECT_REQUIRED,     REPL_DEFECT_KILLED_SEEN,
        REPL_DEFECT_OPTION_FILE,     REPL_DEFECT_ENGINES,      REPL_DEFECT_SHUTDOWN,
        REPL_DEFECT_NO_RESTART};
    struct risks *risks = arg;
    const struct repl_spec *spec = risks->view->spec;
    char subject[SUBJECT_BYTES];
    if (check->member < 0 || check->verdict < REPL_CHECK_WARNING ||
        (risks->reported & repl_bit(check->member)))
        return;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (check->name != repl_defect_kinds[kinds[i]].name)
            continue;
        risks->reported |= repl_bit(check->member);
        snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", spec->name,
                 spec->members[check->member].name);
        gtm_problem_add(
            risks->list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "MoveAtRisk", subject, check->fix, 0},
            "%s: %s", check->found, check->cost);
    }
}

/* Reports the first defect from `first` to `last` that the member has, and that its owner has not
 * accepted. */
static void check_defect_range(const struct repl_view *view, int m, enum repl_defect first,
                               enum repl_defect last, struct gtm_problem problem,
                               struct gtm_problem_list *list)
{
    const struct repl_report *report = repl_fresh_report(view, m);
    for (enum repl_defect kind = first; report && kind <= last; kind++)
        if (repl_defect_has(&report->flaws, kind) && !repl_defect_accepted(&report->flaws, kind)) {
            check_defect(view, m, kind, problem, list);
            return;
        }
}

/* One problem for the group, since one command ends it. gtm's own wal_log_hints is only advice. */
static void check_restarts(const struct repl_view *view, struct gtm_problem_list *list)
{
    char subject[SUBJECT_BYTES], hint[REPL_TEXT_BYTES], found[REPL_DEFECT_BYTES],
        set[REPL_SET_BYTES];
    uint32_t members = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = gtm_groups__last_report(view, m);
        enum repl_defect kind = report ? repl_defects_restart_reason(&report->flaws) : REPL_DEFECTS;
        if (kind == REPL_DEFECTS || kind == REPL_DEFECT_HINTS_PENDING ||
            kind == REPL_DEFECT_OUTSIDE_UNIT || repl_defect_accepted(&report->flaws, kind))
            continue;
        if (!members)
            repl_defect_text(&report->flaws, kind, found);
        members |= repl_bit(m);
    }
    if (!members)
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", view->spec->name);
    snprintf(hint, sizeof(hint), "gtmctl db restart %s", view->spec->name);
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_WARNING, "RestartPending", subject, hint, 0},
                    "%s must be restarted; %s: %s", repl_set_text(view->spec, members, set),
                    repl_member_name(view->spec, __builtin_ctz(members)), found);
}

void gtm_groups__defect_problems(const struct repl_view *view, struct gtm_problem_list *list)
{
    static const struct gtm_problem hole = {GTM_PROBLEM_WARNING, "ArchiveHole", NULL, NULL, 0};
    static const struct gtm_problem fails = {GTM_PROBLEM_WARNING, "ArchiverFails", NULL, NULL, 0};
    static const struct gtm_problem idle = {GTM_PROBLEM_WARNING, "SlotIdle", NULL, NULL, 0};
    static const struct gtm_problem clients = {GTM_PROBLEM_WARNING, "StandbyRefusesClients", NULL,
                                               NULL, 0};
    static const struct gtm_problem tls = {GTM_PROBLEM_WARNING, "ReplicationProtection", NULL, NULL,
                                           0};
    const struct repl_own *own = view->own;
    char subject[SUBJECT_BYTES], hint[REPL_TEXT_BYTES];
    struct repl_check check;
    for (int m = 0; m < view->spec->members_count; m++) {
        struct gtm_problem damaged = {m == own->member ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                                      "DataFilesDamaged", NULL, NULL, 0};
        check_defect_range(view, m, REPL_DEFECT_DAMAGED, REPL_DEFECT_DAMAGED, damaged, list);
        check_defect(view, m, REPL_DEFECT_ARCHIVE_HOLE, hole, list);
        check_defect(view, m, REPL_DEFECT_ARCHIVER, fails, list);
        check_defect(view, m, REPL_DEFECT_IDLE_SLOTS, idle, list);
        check_defect_range(view, m, REPL_DEFECT_CLIENTS, REPL_DEFECT_CLIENTS, clients, list);
        check_defect_range(view, m, REPL_DEFECT_TLS, REPL_DEFECT_WEAK_STREAM, tls, list);
    }
    check_restarts(view, list);
    repl_preflight(view, on_preflight_check, &(struct risks){.view = view, .list = list});
    if (!view->spec->automatic || !own->epoch || own->operation[0] ||
        (own->resting & repl_bit(own->member)) || !repl_needs_approval(view, &check))
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", view->spec->name);
    snprintf(hint, sizeof(hint), "%s: gtmctl replication preflight %s", check.fix,
             view->spec->name);
    gtm_problem_add(
        list, &(struct gtm_problem){GTM_PROBLEM_WARNING, "AutoNeedsApproval", subject, hint, 0},
        "failovers need an approval, although failover.mode is auto: %s", check.found);
}
