/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's commands for members: maintenance, and a rebuild. See machine.h and maintenance.h.
 */
#include "replication/core/member/maintenance.h"
#include "replication/core/core_int.h"

#include <string.h>

bool repl__is_intact(const struct repl_view *view, int member, const struct repl_report *report)
{
    return report && report->sound && report->db.role == REPL_STANDBY && !report->db.wal_gone &&
           report->db.position.timeline == view->own->timeline &&
           !(view->own->rebuilding & repl_bit(member));
}

bool repl_needs_copy(const struct repl_view *view, int member, const struct repl_database *db)
{
    const struct repl_report *report = view->reports[member];
    struct repl_position fork;
    return repl_traits(view->spec)->counts_txns &&
           (db->errant || db->wal_gone || db->torn || db->wants_copy ||
            (report && repl_defect_has(&report->flaws, REPL_DEFECT_APPLIER)) ||
            repl__lineage(view->own, view->own->timeline, db->position, &fork) == REPL__DIVERGED);
}

bool repl_is_complete(const struct repl_view *view, int member)
{
    const struct repl_report *report = repl_fresh_report(view, member);
    return repl__is_intact(view, member, report) && report->db.streaming && !report->db.delayed &&
           !repl_needs_copy(view, member, &report->db) &&
           !repl_defect_has(&report->flaws, REPL_DEFECT_INCOMPLETE) &&
           !repl_defect_has(&report->flaws, REPL_DEFECT_PAUSED);
}

unsigned repl__count_intact(const struct repl_view *view, const struct repl_report *primary,
                            int member)
{
    unsigned whole = 1;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *follower = &primary->db.followers[m];
        whole += m != member && !repl_never_leads(&view->spec->members[m]) &&
                 repl__is_intact(view, m, repl_fresh_report(view, m)) && follower->connected &&
                 follower->flush_lag_ms < REPL_CAUGHT_UP_MS;
    }
    return whole;
}

int repl__open_change(const struct repl_view *view, bool idle, struct repl_change *ret,
                      struct gtm_error *err)
{
    memset(ret, 0, offsetof(struct repl_change, text) + 1);
    ret->own = *view->own;
    ret->has_own = true;
    if (!view->linked_ms || !view->own->epoch || repl_member_ahead(view) >= 0)
        return gtm_error_set(err, GTM_ESTATE,
                             "the database cluster is not initialised, or etcd is unreachable: "
                             "gtmctl replication show %s",
                             view->spec->name);
    if (idle && view->own->operation[0] && !view->own->asks)
        return gtm_error_set(
            err, GTM_ESTATE,
            "an operation is running on the database cluster: gtmctl operation show %s",
            view->own->operation);
    return GTM_OK;
}

int repl_set_maintenance(const struct repl_view *view, uint32_t members, bool begins,
                         struct repl_change *ret, struct gtm_error *err)
{
    const struct repl_own *own = view->own;
    char set[REPL_SET_BYTES];
    int rc = repl__open_change(view, begins, ret, err);
    if (rc)
        return rc;
    ret->own.resting = begins ? own->resting | members : own->resting & ~members;
    ret->own.rebuilding &= ~ret->own.resting;
    ret->verb = "replication maintenance";
    if (!begins && (members & repl_bit(own->member)) && repl__has_open_upgrade(view))
        return repl__accept_upgrade(view, ret, err);
    uint32_t left = repl__present(view) & ~ret->own.resting;
    bool waits = repl_quorum_of(view->spec, own->member, left).voters & ~left;
    repl_set_text(view->spec, members, set);
    if (!begins)
        repl__fmt(ret->text, "gtm manages %s again", set);
    else
        repl__fmt(ret->text, "gtm neither starts nor promotes %s%s%s", set,
                  members & repl_bit(own->member) ? ", and nothing fails over automatically" : "",
                  waits ? "; writes wait while too few synchronous standbys run" : "");
    return GTM_OK;
}

static bool must_vote(const struct repl_view *view, int member)
{
    struct repl_quorum without = repl_quorum_of(view->spec, view->own->member, ~repl_bit(member));
    struct repl_quorum with = repl_quorum_of(view->spec, view->own->member, UINT32_MAX);
    const struct repl_report *report = view->reports[member];
    bool useless = report && repl_traits(view->spec)->counts_txns &&
                   (!report->sound || repl_needs_copy(view, member, &report->db));
    return (without.voters & repl_bit(member)) || (without.acks < with.acks && !useless);
}

/* No copy of a MySQL primary ends while its commits wait, and neither does a move. */
static bool commits_would_wait(const struct repl_view *view, int member)
{
    uint32_t streaming = 0;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (m != member && report && report->db.streaming)
            streaming |= repl_bit(m);
    }
    struct repl_quorum quorum = repl_quorum_of(view->spec, view->own->member, streaming);
    return must_vote(view, member) || repl_count(quorum.voters & streaming) < quorum.acks;
}

/* A standby that is rebuilt first acknowledges commits meanwhile, so none has to go without. */
static const char *explain_commits_wait(const struct repl_view *view, char out[REPL_TEXT_BYTES])
{
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (m == view->own->member || view->spec->members[m].async || !report ||
            repl_defect_has(&report->flaws, REPL_DEFECT_NO_REBUILD) ||
            !repl_needs_copy(view, m, &report->db) || commits_would_wait(view, m))
            continue;
        repl__fmt(out, "commits would wait for it meanwhile: rebuild %s first",
                  view->spec->members[m].name);
        return out;
    }
    return "commits would wait for it meanwhile: apply sync: {when_no_voter: continue} first";
}

/* What the agents have found that would make the copy fail. Returns out, or NULL for nothing. */
static const char *find_obstacle(const struct repl_view *view, const struct repl_report *primary,
                                 const struct repl_report *report, char out[REPL_TEXT_BYTES])
{
    char found[REPL_DEFECT_BYTES];
    if (repl_defect_has(&report->flaws, REPL_DEFECT_NO_REBUILD))
        repl__fmt(out, "its agent says that %s",
                  repl_defect_text(&report->flaws, REPL_DEFECT_NO_REBUILD, found));
    else if (repl_defect_has(&primary->flaws, REPL_DEFECT_UNREADABLE) && !report->flaws.restores)
        repl__fmt(out, "the primary cannot be copied: %s. Let the server's user read that",
                  repl_defect_text(&primary->flaws, REPL_DEFECT_UNREADABLE, found));
    else if (report->db.copy_failed)
        repl__fmt(out, "its agent pauses after a failure: %s", report->trouble);
    else if (repl_defect_has(&report->flaws, REPL_DEFECT_REBUILD_SPACE) &&
             !repl_defect_accepted(&report->flaws, REPL_DEFECT_REBUILD_SPACE))
        repl__fmt(out, "%s: %s", repl_defect_text(&report->flaws, REPL_DEFECT_REBUILD_SPACE, found),
                  repl_defect_kinds[REPL_DEFECT_REBUILD_SPACE].fix);
    else if (view->spec->driver == REPL_MYSQL && !report->flaws.restores &&
             repl_defect_has(&primary->flaws, REPL_DEFECT_ENGINES) &&
             !repl_defect_accepted(&report->flaws, REPL_DEFECT_ENGINES))
        repl__fmt(
            out,
            "CLONE would leave %s empty: convert these tables to InnoDB, or give a rebuild.command",
            repl_defect_detail(&primary->flaws, REPL_DEFECT_ENGINES));
    else if (report->flaws.restores || !repl__would_copy_damage(primary, report, out))
        return NULL;
    return out;
}

int repl_request_rebuild(const struct repl_view *view, int member, struct repl_change *ret,
                         struct gtm_error *err)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = repl_fresh_report(view, own->member);
    const struct repl_report *report = repl_fresh_report(view, member);
    const char *name = repl_member_name(view->spec, member), *why = NULL;
    char obstacle[REPL_TEXT_BYTES];
    bool needs_copy = report && repl_needs_copy(view, member, &report->db),
         waits = needs_copy && own->state == REPL_ACTIVE && commits_would_wait(view, member);
    int rc = repl__open_change(view, !waits, ret, err); /* an operation may be waiting too */
    if (rc)
        return rc;
    if (member == own->member)
        why = "it is the primary: switch it over first";
    else if (repl_traits(view->spec)->no_rebuild)
        why = repl_traits(view->spec)->no_rebuild;
    else if (view->spec->members[member].delay_ms ||
             (report && repl__has_delayed_data(&report->db)))
        why = "a copy would end its delay: on its host, stop its agent and server, move its data "
              "away, and start the agent";
    else if (own->resting & repl_bit(member))
        why = "it is in maintenance: end that first";
    else if (own->rebuilding)
        why = "a rebuild is under way: wait for it, or call it off by a maintenance of its member";
    else if (!report)
        why = "its agent is silent: start it";
    else if (!report->epoch || (report->db.system_id && report->db.system_id != own->system_id))
        why =
            "its data is not this database cluster's, and gtm deletes no other data: move it away";
    else if (!primary || !primary->sound || primary->db.role != REPL_PRIMARY)
        why = "there is no primary to copy: bring one back first";
    else if (waits)
        why = explain_commits_wait(view, obstacle);
    else if (repl__count_intact(view, primary, member) <= view->spec->acks && !needs_copy)
        why = "too few other members are intact and have caught up: wait for them, add one, or "
              "move its data away";
    else if (must_vote(view, member))
        why = "the other members are async, so it must stay a synchronous standby: make another "
              "one synchronous";
    else
        why = find_obstacle(view, primary, report, obstacle);
    if (why)
        return gtm_error_set(err, GTM_ESTATE, "%s is not rebuilt, since %s", name, why);
    ret->own.rebuilding = repl_bit(member);
    ret->own.rebuilds = (own->rebuilds > report->rebuilds ? own->rebuilds : report->rebuilds) + 1;
    ret->verb = "replication rebuild";
    repl__fmt(ret->text,
              "%s stops being a synchronous standby; then its data is replaced by a copy "
              "from %s%s",
              name,
              report->flaws.restores ? "your backup" : repl_member_name(view->spec, own->member),
              report->db.errant ? ". That discards its errant transactions, which may be "
                                  "acknowledged writes; its agent keeps its newest binary logs"
                                : "");
    return GTM_OK;
}

bool repl__end_rebuild(const struct repl_view *view, struct repl_change *ret)
{
    int member = view->own->rebuilding ? __builtin_ctz(view->own->rebuilding) : REPL_NOBODY;
    const struct repl_report *report = repl_fresh_report(view, member);
    bool done = report && report->rebuilds == view->own->rebuilds;
    if (!done && !(report && (must_vote(view, member) || report->db.copy_failed)))
        return false;
    ret->own = *view->own;
    ret->own.rebuilding = 0;
    ret->has_own = true;
    repl__fmt(ret->text, "%s is %s", repl_member_name(view->spec, member),
              done ? "rebuilt"
              : report->db.copy_failed
                  ? "not rebuilt: the copy has failed, and it keeps its data"
                  : "needed as a synchronous standby: its rebuild is called off");
    return true;
}

/* A copy that is made during a load would have to be repeated. And the standby that was copied last
 * must hold every acknowledged write again before the next one gives up its own. */
static bool may_begin_wanted_copy(const struct repl_view *view, int member)
{
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    if (!primary || !primary->db.set_up ||
        repl_defect_has(&primary->flaws, REPL_DEFECT_BYPASSED_LOG) ||
        (view->own->resting & repl_bit(view->own->member)))
        return false;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (m != member && report &&
            (report->doing == REPL_DO_REBUILD || (report->set_back && report->db.streaming)))
            return false;
    }
    return view->spec->go_on_alone || repl__count_intact(view, primary, member) > view->spec->acks;
}

bool repl__begin_wanted_copy(const struct repl_view *view, struct repl_change *ret)
{
    for (int m = 0; !view->own->rebuilding && m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        struct gtm_error err;
        if (!report || !report->db.wants_copy || !report->sound || !may_begin_wanted_copy(view, m))
            continue;
        if (repl_request_rebuild(view, m, ret, &err) == GTM_OK) {
            repl__fmt(ret->text,
                      "%s is rebuilt, since changes that bypassed the binary log make it differ",
                      view->spec->members[m].name);
            return true;
        }
        ret->has_own = false;
    }
    return false;
}
