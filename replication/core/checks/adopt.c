/* SPDX-License-Identifier: Apache-2.0
 *
 * The dry run of an adoption (adopt.h), and how standbys go over to gtm's streams afterwards. An
 * adoption is stricter than an initialisation: it goes on only where no server is restarted and no
 * data is taken back.
 */
#include "replication/core/checks/adopt.h"

#include "gtm/base/str.h"
#include "replication/core/core_int.h"
#include "replication/core/member/log_voter.h"

#include <inttypes.h>
#include <string.h>

struct adoption {
    const struct repl_view *view;
    repl_adopt_note_fn *visit;
    void *arg;
    bool refused, waits;
};

static void add_note(struct adoption *a, enum repl_adopt_note kind, int member, const char *fmt,
                     ...) GTM_PRINTF(4, 5);
static void add_note(struct adoption *a, enum repl_adopt_note kind, int member, const char *fmt,
                     ...)
{
    char text[4 * REPL_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    a->refused = a->refused || kind <= REPL_ADOPT_REFUSAL;
    a->waits = a->waits || kind == REPL_ADOPT_WAIT;
    a->visit(a->arg, kind, member, text);
}

static void add_notes(struct adoption *a, enum repl_adopt_note kind, int member, const char *all)
{
    while (*all) {
        const char *end = strstr(all, "; ");
        size_t len = end ? (size_t)(end - all) : strlen(all);
        add_note(a, kind, member, "%.*s", (int)len, all);
        all += end ? len + 2 : len;
    }
}

static void check_member(struct adoption *a, int m, int64_t trial)
{
    const struct repl_report *report = repl_fresh_report(a->view, m);
    char why[REPL_TEXT_BYTES];
    if (!report || report->outlook.trial != trial)
        add_note(a, REPL_ADOPT_WAIT, m,
                 "its agent does not answer: start %s there, in this version of gtm; if it runs, "
                 "its log says why",
                 repl_traits(a->view->spec)->unit);
    else if (report->trouble[0])
        add_note(a, REPL_ADOPT_REFUSAL, m, "%s", report->trouble);
    else if (a->view->spec->members[m].log && repl_logs_refused(a->view, why))
        add_note(a, REPL_ADOPT_REFUSAL, m, "%s", why);
    else if (report->outlook.obstacle[0])
        add_note(a, REPL_ADOPT_REFUSAL, m, "%s", report->outlook.obstacle);
    else if (report->db.role < REPL_STANDBY && report->db.role != REPL_EMPTY)
        add_note(
            a, REPL_ADOPT_REFUSAL, m,
            "its server does not take connections, so its data is unknown: start it, or empty its "
            "folder to get a copy");
}

static void check_standby(struct adoption *a, int m, const struct repl_own *own)
{
    const struct repl_report *report = a->view->reports[m], *first = a->view->reports[own->member];
    const char *primary = a->view->spec->members[own->member].name;
    struct repl_position fork;
    if (report->flaws.version != first->flaws.version && !a->view->spec->members[m].log)
        add_note(a, REPL_ADOPT_REFUSAL, m,
                 "it runs %s %u, and %s runs %u: install that version, and give it an empty "
                 "folder",
                 repl_traits(a->view->spec)->product, report->flaws.version, primary,
                 first->flaws.version);
    else if (report->db.system_id != own->system_id && repl_traits(a->view->spec)->in_memory)
        add_note(a, REPL_ADOPT_REFUSAL, m,
                 "it holds other data than %s: let it follow that one, or empty it (FLUSHALL, as a "
                 "master)",
                 primary);
    else if (report->db.system_id != own->system_id && repl_traits(a->view->spec)->managed)
        add_note(a, REPL_ADOPT_REFUSAL, m,
                 "it holds other data than %s: make it a standby of that one", primary);
    else if (report->db.system_id != own->system_id)
        add_note(a, REPL_ADOPT_REFUSAL, m,
                 "it holds another database than %s (system identifier %" PRIu64 ", not %" PRIu64
                 "): correct `data` in its agent's file, or stop it and move its data away",
                 primary, report->db.system_id, own->system_id);
    else if (!report->sound ||
             repl__lineage(own, own->timeline, report->db.position, &fork) != REPL__WITHIN)
        add_note(a, REPL_ADOPT_REFUSAL, m,
                 "it may hold writes that %s has not (%s %u, the primary's is %u): if they are of "
                 "no use, stop it and move its data away",
                 primary, repl_traits(a->view->spec)->timeline, report->db.position.timeline,
                 own->timeline);
}

static void list_changes(struct adoption *a, int m, int primary)
{
    const struct repl_spec *spec = a->view->spec;
    const struct repl_report *report = a->view->reports[m];
    struct repl_quorum quorum = repl_quorum_of(spec, primary, UINT32_MAX);
    char set[REPL_SET_BYTES];
    if (report->db.role == REPL_EMPTY && !spec->members[m].log)
        add_note(a, REPL_ADOPT_CHANGE, m, "copies %s into %s", spec->members[primary].name,
                 repl_traits(spec)->in_place ? "it" : "its empty folder, and starts it");
    add_notes(a, REPL_ADOPT_CHANGE, m, report->outlook.changes);
    if (m == primary && quorum.acks)
        add_note(a, REPL_ADOPT_CHANGE, m,
                 "lets commits wait for %u of %s, once they have caught up", quorum.acks,
                 repl_set_text(spec, quorum.voters, set));
    else if (m == primary && !repl_traits(spec)->in_place)
        add_note(a, REPL_ADOPT_CHANGE, m, "lets commits wait for no standby");
    add_notes(a, REPL_ADOPT_LATER, m, report->outlook.later);
}

int repl_check_adoption(const struct repl_view *view, int64_t trial, repl_adopt_note_fn *visit,
                        void *arg)
{
    struct adoption a = {view, visit, arg, false, false};
    struct repl_change initial = {0};
    for (int m = 0; m < view->spec->members_count; m++)
        check_member(&a, m, trial);
    for (int m = 0; !a.waits && m < view->spec->members_count; m++)
        if (view->reports[m]->outlook.partial)
            add_note(&a, REPL_ADOPT_WAIT, m,
                     "its agent has not yet compared it with the other members: try again");
    if (!a.refused && !repl__initialise(view, &initial))
        add_note(&a, REPL_ADOPT_REFUSAL, REPL_NOBODY, "%s", initial.text);
    for (int m = 0; initial.has_own && m < view->spec->members_count; m++)
        if (m != initial.own.member && view->reports[m]->db.role != REPL_EMPTY)
            check_standby(&a, m, &initial.own);
    if (a.refused)
        return REPL_NOBODY;
    for (int m = 0; m < view->spec->members_count; m++)
        list_changes(&a, m, initial.own.member);
    return initial.own.member;
}

/* --- afterwards --- */

/* A seal is there to fix a position for the lineage; on the group's own timeline any will do. */
bool repl__changes_stream(const struct repl_view *view, int member, const struct repl_database *db)
{
    const struct repl_own *own = view->own;
    return db->inherited && own->state == REPL_ACTIVE && own->member != member &&
           db->position.timeline == own->timeline && db->newest_timeline <= own->timeline;
}

/* Not every error counts: replay that has paused for its limits is reported as one too. */
static bool fails_to_follow(const struct repl_report *report)
{
    const char *name = repl_action_names[REPL_DO_FOLLOW];
    return strncmp(report->trouble, name, strlen(name)) == 0;
}

/* A standby whose limits are too low is restarted in its turn, while the others acknowledge. */
static bool restarts_for_limits(const struct repl_report *report, bool is_earlier)
{
    return report && repl_defect_has(&report->flaws, REPL_DEFECT_LIMITS_LOW) &&
           !fails_to_follow(report) &&
           (report->db.role == REPL_STARTING
                ? !report->trouble[0]
                : report->db.inherited && (is_earlier || report->doing == REPL_DO_FOLLOW));
}

/* A member that fails reports an error, and holds up nobody from then on. */
bool repl__has_turn(const struct repl_view *view, int member)
{
    for (int m = 0; m < view->spec->members_count; m++)
        if (m != member && restarts_for_limits(repl_fresh_report(view, m), m < member))
            return false;
    for (int m = 0; m < member; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (report && !report->trouble[0] && report->db.role == REPL_STANDBY &&
            (repl__changes_stream(view, m, &report->db) ||
             (report->db.upstream >= 0 && !report->db.streaming && !report->db.set_up)))
            return false;
    }
    return true;
}
