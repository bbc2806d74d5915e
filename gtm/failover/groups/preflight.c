/* SPDX-License-Identifier: Apache-2.0
 *
 * Reports as problems those findings of a group's preflight that must not wait until somebody asks.
 */
#include "replication/core/preflight.h"

#include "gtm/failover/groups/groups_int.h"

#include <stdio.h>

#define SUBJECT_BYTES (2 * REPL_NAME_BYTES + 8)

static void check_flaw(const struct repl_view *view, int m, enum repl_flaw kind,
                       struct gtm_problem problem, struct gtm_problem_list *list)
{
    const struct repl_report *report = gtm_groups__last_known(view, m);
    char subject[SUBJECT_BYTES], found[REPL_FOUND_BYTES];
    if (!report || !repl_flaw_has(&report->flaws, kind))
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", view->spec->name,
             view->spec->members[m].name);
    problem.subject = subject;
    problem.hint = repl_flaw_kinds[kind].mend;
    gtm_problem_add(list, &problem, "%s: %s", repl_flaw_found(&report->flaws, kind, found),
                    repl_flaw_kinds[kind].cost);
}

struct risks {
    const struct repl_view *view;
    struct gtm_problem_list *list;
    uint32_t named; /* members; each gets one problem, for its gravest finding */
};

/* These defects arise unnoticed, and do their harm only on the day of a move. */
static void note_risk(void *arg, const struct repl_check *check)
{
    static const enum repl_flaw kinds[] = {
        REPL_FLAW_SUBSCRIPTION,    REPL_FLAW_LIBRARIES,    REPL_FLAW_COLLATION,
        REPL_FLAW_RECOVERY_TARGET, REPL_FLAW_SETTINGS_LOW, REPL_FLAW_PRELOADS,
        REPL_FLAW_ACKERS,          REPL_FLAW_REQUIRED,     REPL_FLAW_KILLED_SEEN,
        REPL_FLAW_OPTION_FILE,     REPL_FLAW_ENGINES,      REPL_FLAW_SHUTDOWN,
        REPL_FLAW_NO_RESTART};
    struct risks *risks = arg;
    const struct repl_spec *spec = risks->view->spec;
    char subject[SUBJECT_BYTES];
    if (check->member < 0 || check->verdict < REPL_CHECK_WARNING ||
        (risks->named & repl_bit(check->member)))
        return;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (check->name != repl_flaw_kinds[kinds[i]].word)
            continue;
        risks->named |= repl_bit(check->member);
        snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", spec->name,
                 spec->members[check->member].name);
        gtm_problem_add(
            risks->list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "MoveAtRisk", subject, check->mend, 0},
            "%s: %s", check->found, check->cost);
    }
}

/* Reports the first defect from `first` to `last` that the member has, and that its owner has not
 * accepted. */
static void check_first(const struct repl_view *view, int m, enum repl_flaw first,
                        enum repl_flaw last, struct gtm_problem problem,
                        struct gtm_problem_list *list)
{
    const struct repl_report *report = repl_fresh(view, m);
    for (enum repl_flaw kind = first; report && kind <= last; kind++)
        if (repl_flaw_has(&report->flaws, kind) && !repl_flaw_accepted(&report->flaws, kind)) {
            check_flaw(view, m, kind, problem, list);
            return;
        }
}

/* One problem for the group, since one command ends it. gtm's own wal_log_hints is only advice. */
static void check_restarts(const struct repl_view *view, struct gtm_problem_list *list)
{
    char subject[SUBJECT_BYTES], hint[REPL_TEXT_BYTES], found[REPL_FOUND_BYTES],
        set[REPL_SET_BYTES];
    uint32_t members = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = gtm_groups__last_known(view, m);
        enum repl_flaw kind = report ? repl_flaws_restart_reason(&report->flaws) : REPL_FLAWS;
        if (kind == REPL_FLAWS || kind == REPL_FLAW_HINTS_PENDING ||
            kind == REPL_FLAW_OUTSIDE_UNIT || repl_flaw_accepted(&report->flaws, kind))
            continue;
        if (!members)
            repl_flaw_found(&report->flaws, kind, found);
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

void gtm_groups__preflight(const struct repl_view *view, struct gtm_problem_list *list)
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
        check_first(view, m, REPL_FLAW_DAMAGED, REPL_FLAW_DAMAGED, damaged, list);
        check_flaw(view, m, REPL_FLAW_ARCHIVE_HOLE, hole, list);
        check_flaw(view, m, REPL_FLAW_ARCHIVER, fails, list);
        check_flaw(view, m, REPL_FLAW_IDLE_SLOTS, idle, list);
        check_first(view, m, REPL_FLAW_CLIENTS, REPL_FLAW_CLIENTS, clients, list);
        check_first(view, m, REPL_FLAW_TLS, REPL_FLAW_WEAK_STREAM, tls, list);
    }
    check_restarts(view, list);
    repl_preflight(view, note_risk, &(struct risks){.view = view, .list = list});
    if (!view->spec->automatic || !own->epoch || own->operation[0] ||
        (own->resting & repl_bit(own->member)) || !repl_preflight_asks(view, &check))
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s", view->spec->name);
    snprintf(hint, sizeof(hint), "%s: gtmctl replication preflight %s", check.mend,
             view->spec->name);
    gtm_problem_add(
        list, &(struct gtm_problem){GTM_PROBLEM_WARNING, "AutoNeedsApproval", subject, hint, 0},
        "failovers need an approval, although failover.mode is auto: %s", check.found);
}
