/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of a group whose standbys do not hold its writes, or cannot take over.
 */
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/checks/preflight.h"
#include "replication/core/failover/local.h"
#include "replication/core/failover/voters.h"
#include "replication/core/member/log_voter.h"

#define ADOPTION_MS 120000  /* for the agents of a new group to set their standbys up */
#define CATCH_UP_MS 1800000 /* for a standby to catch up, or for its rebuild to advance */
#define FOLLOW_MS   15000   /* for the standbys to connect to a new primary */

/* Whether the group has had no standby yet, and is on its way to the first. */
static bool is_being_adopted(const struct check *c, const struct repl_report *primary)
{
    const struct repl_view *view = c->view;
    /* Initialising writes version 1 of the quorum, and the first voters get version 2. */
    if (view->own->epoch != 1 || (view->spec->acks && view->sync->version > 2))
        return false;
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        const struct repl_member *member = &view->spec->members[m];
        if (m == view->own->member || !report || report->trouble[0] || member->leaving)
            continue;
        /* These can never become the voter that is missing. */
        if (view->spec->acks &&
            (member->async || report->db.delayed || (view->sync->seal.voters & repl_bit(m))))
            continue;
        if (view->wall_ms - view->own->since_ms >= CATCH_UP_MS &&
            view->wall_ms - c->group->rebuilds[m].advanced_ms >= CATCH_UP_MS)
            continue;
        bool copies = report->doing == REPL_DO_REBUILD && !report->known_timeline;
        bool catches_up = report->doing != REPL_DO_NOTHING || report->db.role == REPL_STARTING ||
                          (primary && primary->db.followers[m].connected);
        if (view->spec->acks ? catches_up : copies)
            return true;
    }
    return view->wall_ms - view->own->since_ms < ADOPTION_MS;
}

/* Lowers the severity to a note if standbys are missing only because of maintenance, a requested
 * rebuild, or an adoption that is still under way. */
static enum gtm_problem_severity unless_planned(const struct check *c,
                                                enum gtm_problem_severity severity)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = gtm_groups__last_report(view, view->own->member);
    uint32_t planned = (view->own->resting | view->own->rebuilding) & ~repl_bit(view->own->member);
    if (is_being_adopted(c, primary))
        return GTM_PROBLEM_NOTE;
    for (int m = 0; m < view->spec->members_count; m++)
        if (m != view->own->member && !(planned & repl_bit(m)) &&
            !(primary && primary->db.followers[m].connected))
            return severity;
    return planned ? GTM_PROBLEM_NOTE : severity;
}

static const char *standby_hint(struct check *c)
{
    return hint(c, "bring a standby back: gtmctl replication show %s", c->name);
}

/* For the writes that wait for no standby; with local voters, for none in another region. */
static void check_standbys(struct check *c)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = gtm_groups__last_report(view, view->own->member);
    const struct repl_member *member = &view->spec->members[view->own->member];
    bool local = view->spec->local_voters;
    const char *name = local ? member->region : member->name;
    uint32_t beside = local ? repl_region_members(view->spec, view->own->member) : 0;
    /* Standbys have a moment to find a new primary. */
    if (!primary || primary->db.role != REPL_PRIMARY ||
        view->wall_ms - view->own->since_ms < REPL_AWAY_MS)
        return;
    if (gtm_group_beyond_rpo(view))
        add_problem(c, GTM_PROBLEM_WARNING, "LagBeyondRpo",
                    hint(c, "gtmctl replication lag %s", c->name),
                    "only %s holds the writes of the last %.1f s; targets.rpo is %.1f s", name,
                    (double)gtm_group_exposure_ms(view) / 1000, (double)view->spec->rpo_ms / 1000);
    for (int m = 0; m < view->spec->members_count; m++)
        if (primary->db.followers[m].connected && !(beside & repl_bit(m)) &&
            !repl_never_leads(&view->spec->members[m]))
            return;
    add_problem(c, unless_planned(c, local ? GTM_PROBLEM_WARNING : GTM_PROBLEM_CRITICAL),
                "GroupUnprotected", standby_hint(c), "no standby %sreceives the writes of %s",
                local ? "in another region " : "", name);
}

/* A log voter's WAL is of use only together with a standby's database. */
static void check_databases(struct check *c)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = gtm_groups__last_report(view, view->own->member);
    char set[REPL_SET_BYTES];
    if (!primary || primary->db.role != REPL_PRIMARY ||
        (view->sync->database.voters & ~repl_log_voters(view->spec)) ||
        view->wall_ms - view->own->since_ms < REPL_AWAY_MS)
        return;
    int behind = REPL_NOBODY;
    for (int m = 0; m < view->spec->members_count; m++) {
        if (!primary->db.followers[m].connected || repl_never_leads(&view->spec->members[m]))
            continue;
        if (repl_log_gap(view, m) < 0)
            return;
        behind = m;
    }
    add_problem(
        c, unless_planned(c, GTM_PROBLEM_CRITICAL), "GroupUnprotected", standby_hint(c),
        "no standby could take over: only %s, which has no database, %s the writes of %s%s%s",
        repl_set_text(view->spec, view->sync->database.voters, set),
        behind < 0 ? "receives" : "has", repl_member_name(view->spec, view->own->member),
        behind < 0 ? "" : ". Its WAL does not go back far enough for ",
        behind < 0 ? "" : view->spec->members[behind].name);
}

/* Standbys may receive every write, and still be errant, without an agent, or unfit for clients. */
static bool lacks_successor(const struct check *c)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = gtm_groups__last_report(view, view->own->member);
    bool streams = false; /* without that, the other checks say more */
    for (int m = 0; primary && m < view->spec->members_count; m++)
        streams |= primary->db.followers[m].connected && !repl_never_leads(&view->spec->members[m]);
    return streams && c->waited && view->wall_ms - view->own->since_ms >= REPL_AWAY_MS &&
           !repl_has_successor(view);
}

/* One standby in maintenance is no excuse for another that cannot take over. */
static enum gtm_problem_severity no_successor_severity(const struct check *c)
{
    const struct repl_view *view = c->view;
    uint32_t excused = view->own->resting | view->own->rebuilding | repl_bit(view->own->member) |
                       repl_never_leading(view->spec);
    bool all_excused = repl_count(excused) == (unsigned)view->spec->members_count;
    bool adopts = !view->sync->seal.acks &&
                  is_being_adopted(c, gtm_groups__last_report(view, view->own->member));
    return all_excused || adopts ? GTM_PROBLEM_NOTE : GTM_PROBLEM_CRITICAL;
}

void gtm_groups__check_voters(struct check *c)
{
    const struct repl_view *view = c->view;
    char needs[REPL_TEXT_BYTES];
    for (int m = 0; m < view->spec->members_count; m++)
        if (gtm_group_just_handed_over(view, m))
            return;
    if (lacks_successor(c))
        add_problem(
            c, no_successor_severity(c), "GroupUnprotected",
            hint(c, "gtmctl replication preflight %s says what each standby lacks", c->name),
            "no standby could take over if %s were lost",
            repl_member_name(view->spec, view->own->member));
    else if (!view->spec->acks)
        check_standbys(c);
    else if (!repl_explain_needs(view, needs))
        add_problem(c, unless_planned(c, GTM_PROBLEM_CRITICAL), "GroupUnprotected", standby_hint(c),
                    "a failover without loss needs %s", needs);
    else if (view->sync->database.acks < view->spec->acks)
        add_problem(c, unless_planned(c, GTM_PROBLEM_WARNING), "GroupUnprotected", standby_hint(c),
                    "a write waits for only %u of the %u standbys that sync.acks requires",
                    view->sync->database.acks, view->spec->acks);
    else if (repl_commits_locally(view->spec, view->own->member, view->sync->seal))
        check_standbys(c);
    else if (view->sync->database.acks)
        check_databases(c);
}

/* CLONE and mariadb-backup wait for the commits that have begun. */
static bool has_blocked_copy(const struct repl_view *view)
{
    for (int m = 0; repl_traits(view->spec)->counts_txns && m < view->spec->members_count; m++) {
        const struct repl_report *report = repl_fresh_report(view, m);
        if (report && !report->flaws.restores &&
            (report->doing == REPL_DO_REBUILD || report->db.role == REPL_EMPTY || report->db.torn))
            return true;
    }
    return false;
}

void gtm_groups__check_commits(struct check *c, bool moving)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = gtm_groups__last_report(view, view->own->member);
    char set[REPL_SET_BYTES];
    if (!primary || primary->db.role != REPL_PRIMARY || !primary->db.quorum_known)
        return;
    struct repl_quorum quorum = primary->db.quorum;
    bool connecting = moving && view->wall_ms - view->own->since_ms < FOLLOW_MS;
    uint32_t answer = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if ((connecting || primary->db.followers[m].connected) &&
            primary->db.followers[m].flush_lag_ms < REPL_AWAY_MS)
            answer |= repl_bit(m) & quorum.voters;
    if (repl_count(answer) < quorum.acks)
        add_problem(
            c, GTM_PROBLEM_CRITICAL, "WritesWait",
            hint(c,
                 "bring a synchronous standby back (gtmctl replication show %s), or "
                 "apply sync: {when_no_voter: continue}%s",
                 c->name,
                 has_blocked_copy(view) ? " first: no copy can end while commits wait" : ""),
            "commits on %s hang: it has %u of the %u acknowledgements that it needs, "
            "and none from %s",
            repl_member_name(view->spec, view->own->member), repl_count(answer), quorum.acks,
            repl_set_text(view->spec, quorum.voters & ~answer, set));
}
