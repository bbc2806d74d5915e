/* SPDX-License-Identifier: Apache-2.0
 *
 * Reports as problems those findings of a group's preflight that must not wait until somebody asks.
 */
#include "replication/core/checks/preflight.h"

#include "gtm/failover/groups/problems_int.h"

/* Each row is one problem, for the first defect from `first` to `last` that a member has. */
static const struct defect_problem {
    const char *name;
    enum repl_defect first, last;
    bool acceptable; /* a defect that the owner has accepted does not count */
} defect_problems[] = {
    {"DataFilesDamaged", REPL_DEFECT_DAMAGED, REPL_DEFECT_DAMAGED, true},
    {"ArchiveHole", REPL_DEFECT_ARCHIVE_HOLE, REPL_DEFECT_ARCHIVE_HOLE, false},
    {"ArchiverFails", REPL_DEFECT_ARCHIVER, REPL_DEFECT_ARCHIVER, false},
    {"SlotIdle", REPL_DEFECT_IDLE_SLOTS, REPL_DEFECT_IDLE_SLOTS, false},
    {"StandbyRefusesClients", REPL_DEFECT_CLIENTS, REPL_DEFECT_CLIENTS, true},
    {"ReplicationProtection", REPL_DEFECT_TLS, REPL_DEFECT_WEAK_STREAM, true},
};

static void check_defects(struct check *c, int m, const struct defect_problem *row)
{
    const struct repl_report *report = gtm_groups__last_report(c->view, m);
    char found[REPL_DEFECT_BYTES];
    for (enum repl_defect kind = row->first; report && kind <= row->last; kind++) {
        if (!repl_defect_has(&report->flaws, kind) ||
            (row->acceptable && repl_defect_accepted(&report->flaws, kind)))
            continue;
        bool critical = kind == REPL_DEFECT_DAMAGED && m == c->view->own->member;
        select_subject(c, c->view->spec->members[m].name);
        add_problem(c, critical ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING, row->name,
                    repl_defect_kinds[kind].fix, "%s: %s",
                    repl_defect_text(&report->flaws, kind, found), repl_defect_kinds[kind].cost);
        return;
    }
}

struct risks {
    struct check *c;
    uint32_t reported; /* members; each gets one problem, for its gravest finding */
};

/* These defects arise unnoticed, and do their harm only on the day of a move. */
static void on_preflight_check(void *arg, const struct repl_check *check)
{
    static const enum repl_defect kinds[] = {
        REPL_DEFECT_SUBSCRIPTION,    REPL_DEFECT_LIBRARIES,         REPL_DEFECT_COLLATION,
        REPL_DEFECT_RECOVERY_TARGET, REPL_DEFECT_SETTINGS_LOW,      REPL_DEFECT_PRELOADS,
        REPL_DEFECT_ACKERS,          REPL_DEFECT_REQUIRED,          REPL_DEFECT_KILLED_SEEN,
        REPL_DEFECT_OPTION_FILE,     REPL_DEFECT_ENGINES,           REPL_DEFECT_SHUTDOWN,
        REPL_DEFECT_NO_RESTART,      REPL_DEFECT_NO_COMMIT_LIBRARY, REPL_DEFECT_KEPT_DATA};
    struct risks *risks = arg;
    struct check *c = risks->c;
    if (check->member < 0 || check->verdict < REPL_CHECK_WARNING ||
        (risks->reported & repl_bit(check->member)))
        return;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (check->name != repl_defect_kinds[kinds[i]].name)
            continue;
        risks->reported |= repl_bit(check->member);
        select_subject(c, c->view->spec->members[check->member].name);
        add_problem(c, GTM_PROBLEM_WARNING, "MoveAtRisk", check->fix, "%s: %s", check->found,
                    check->cost);
    }
}

/* One problem for the group, since one command ends it. gtm's own wal_log_hints is only advice, and
 * ReplicationProtection tells of a certificate that waits. */
static void check_restarts(struct check *c)
{
    const struct repl_view *view = c->view;
    char found[REPL_DEFECT_BYTES], set[REPL_SET_BYTES];
    uint32_t members = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = gtm_groups__last_report(view, m);
        enum repl_defect kind = report ? repl_defects_restart_reason(&report->flaws) : REPL_DEFECTS;
        if (kind == REPL_DEFECTS || kind == REPL_DEFECT_HINTS_PENDING ||
            kind == REPL_DEFECT_TLS_PENDING || kind == REPL_DEFECT_OUTSIDE_UNIT ||
            repl_defect_accepted(&report->flaws, kind))
            continue;
        if (!members)
            repl_defect_text(&report->flaws, kind, found);
        members |= repl_bit(m);
    }
    if (!members)
        return;
    add_problem(c, GTM_PROBLEM_WARNING, "RestartPending", hint(c, "gtmctl db restart %s", c->name),
                "%s must be restarted; %s: %s", repl_set_text(view->spec, members, set),
                repl_member_name(view->spec, __builtin_ctz(members)), found);
}

void gtm_groups__check_preflight(struct check *c)
{
    const struct repl_view *view = c->view;
    const struct repl_own *own = view->own;
    struct repl_check check;
    for (int m = 0; m < view->spec->members_count; m++)
        for (size_t i = 0; i < sizeof(defect_problems) / sizeof(defect_problems[0]); i++)
            check_defects(c, m, &defect_problems[i]);
    select_subject(c, NULL);
    check_restarts(c);
    repl_preflight(view, on_preflight_check, &(struct risks){.c = c});
    if (!view->spec->automatic || !own->epoch || own->operation[0] ||
        (own->resting & repl_bit(own->member)) || !repl_needs_approval(view, &check))
        return;
    select_subject(c, NULL);
    add_problem(c, GTM_PROBLEM_WARNING, "AutoNeedsApproval",
                hint(c, "%s: gtmctl replication preflight %s", check.fix, c->name),
                "failovers need an approval, although failover.mode is auto: %s", check.found);
}
