/* SPDX-License-Identifier: Apache-2.0
 *
 * The problems of groups. Their texts come from the code that decides, where it has any. See
 * groups.h.
 */
#include "gtm/base/buf.h"
#include "gtm/coord/store_etcd.h"
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/groups_int.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/checks/condition.h"
#include "replication/core/checks/slow.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/failover/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- the writer --- */

static void check_initialised(struct check *c, const struct repl_world *world)
{
    struct repl_change change;
    int ahead = repl_member_ahead(c->view);
    const char *waits =
        repl_decide(world, &change) ? "all is ready for a controller to do it" : change.text;
    if (ahead >= 0)
        add_problem(c, GTM_PROBLEM_CRITICAL, "GroupStoreBehind", show_hint(c),
                    "nothing fails over until the database cluster is initialised again, "
                    "because the agent of %s may follow a newer state than etcd has: %s",
                    repl_member_name(c->view->spec, ahead), waits);
    else
        add_problem(c, GTM_PROBLEM_WARNING, "GroupNotFounded", show_hint(c),
                    "the database cluster's names answer SERVFAIL until it is initialised: %s",
                    waits);
}

static void check_operation(struct check *c, const struct gtm_operation *op)
{
    const char *id = c->view->own->operation;
    if (!op)
        add_problem(c, GTM_PROBLEM_CRITICAL, "GroupUnreadable",
                    hint(c, "gtmctl operation show %s", id),
                    "operation %s cannot continue: it is missing in etcd, or cannot be read", id);
    else if (op->state == GTM_OPERATION_PARKED)
        add_problem(c, GTM_PROBLEM_CRITICAL, "OperationParked",
                    hint(c, "gtmctl operation show %s lists your options, and what each costs", id),
                    "the %s is blocked at step %s%s: %s", op->kind, gtm_operation_step(op),
                    c->view->own->parked ? ", and the database takes no writes" : "", op->why);
}

static void check_approval(struct check *c, const struct repl_world *world)
{
    char evidence[REPL_TEXT_BYTES];
    struct repl_plan plan;
    repl_is_still_lost(c->view, evidence);
    repl_plan_failover(world, NULL, &plan);
    c->since_ms = world->op->began_ms;
    add_problem(
        c, GTM_PROBLEM_CRITICAL, "ApprovalWaits",
        hint(c,
             "gtmctl operation show %s shows what may be lost; gtmctl operation approve %s%s "
             "starts the failover",
             c->name, c->name, plan.accepts_loss ? " --accept-loss" : ""),
        "a failover waits for an approval, and %s: %s",
        plan.blocked                          ? "cannot start just now"
        : !plan.lossless || plan.loses_writes ? "may lose acknowledged writes"
        : plan.loses[0]                       ? "would lose no write, only what its plan names"
                                              : "would lose nothing",
        evidence);
}

static void check_lost(struct check *c, const struct repl_world *world)
{
    char evidence[REPL_TEXT_BYTES];
    struct gtm_buf why = {0};
    repl_is_still_lost(c->view, evidence);
    gtm_group_add_blockers(world, &why);
    add_problem(c, GTM_PROBLEM_CRITICAL, "PrimaryLost",
                hint(c,
                     "gtmctl failover run %s --dry-run shows every safety check; without "
                     "--dry-run it starts the failover",
                     c->name),
                "%s. No failover is running: %s", evidence,
                why.data ? why.data : "no controller has started it yet");
    gtm_buf_fini(&why);
}

/* Also during an operation, and beside PrimaryLost: this one names the cause. */
static void check_condition(struct check *c)
{
    const struct repl_view *view = c->view;
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    char text[REPL_TEXT_BYTES];
    if (!repl_condition_lasts(view))
        return;
    bool recovers = repl_condition(view, text) == REPL_RECOVERING;
    const char *fix = hint(c, "check the server%s on %s; to fail over now: gtmctl failover run %s",
                           primary->stalled_ms ? "'s disk" : "",
                           view->spec->members[view->own->member].host, c->name);
    if (primary->stalled_ms)
        add_problem(c, GTM_PROBLEM_CRITICAL, "PrimaryCannotCommit", fix, "%s", text);
    else if (recovers)
        add_problem(c, GTM_PROBLEM_CRITICAL, "PrimaryRecovering", fix, "%s", text);
    else
        add_problem(c, GTM_PROBLEM_WARNING, "PrimaryBusy", fix, "%s", text);
}

static void check_slowness(struct check *c)
{
    char evidence[REPL_TEXT_BYTES], why[REPL_TEXT_BYTES], move[REPL_TEXT_BYTES] = "";
    enum repl_slowness cause = repl_slowness(c->view, evidence);
    struct gtm_group_now now;
    struct repl_request request;
    if (!cause || repl_is_lost(c->view, NULL) ||
        gtm_groups__read_to_report(c->groups, c->name, &now, NULL) != GTM_OK)
        return;
    const struct gtm__targets targets = gtm_groups__slow_targets(c->groups, c->view);
    gtm_groups__gate_targets(&targets, &now.world);
    repl_slow_move(&now.world, &request, why);
    if (request.to)
        snprintf(move, sizeof(move), "; to move the primary now: gtmctl %s run %s --to %s",
                 request.machine->kind, c->name, request.to);
    add_problem(
        c, repl_slow_but_idle(c->view) ? GTM_PROBLEM_WARNING : GTM_PROBLEM_CRITICAL, "PrimarySlow",
        hint(c, "check the %s and the load of %s%s", cause == REPL_SLOW_LINK ? "network" : "disk",
             c->view->spec->members[c->view->own->member].host, move),
        "%s. gtm has not moved the primary: %s", evidence, why);
}

/* Returns true if the group has a working primary and no operation, so that its voters are worth
 * checking. */
static bool check_writer(struct check *c)
{
    const struct repl_own *own = c->view->own;
    bool initialised = own->epoch > 0 && repl_member_ahead(c->view) < 0;
    struct gtm_group_now now;
    if (initialised && !own->operation[0] && !repl_is_still_lost(c->view, NULL))
        return true;
    if (gtm_groups__read_to_report(c->groups, c->name, &now, NULL) != GTM_OK)
        return false;
    if (!initialised)
        check_initialised(c, &now.world);
    else if (own->asks && now.world.op)
        check_approval(c, &now.world);
    else if (own->operation[0])
        check_operation(c, now.world.op);
    else if (!(own->resting & repl_bit(own->member)))
        check_lost(c, &now.world);
    return false;
}

const struct repl_report *gtm_groups__last_report(const struct repl_view *view, int member)
{
    const struct repl_report *last = view->reports[member];
    return last && last->epoch == view->own->epoch && last->state == view->own->state
               ? last
               : repl_fresh_report(view, member);
}

/* --- members --- */

static const char *agent_unit(const struct check *c)
{
    return repl_traits(c->view->spec)->unit;
}

/* A report is too old for decisions after REPL_FRESH_MS, which a few lost packets or an election of
 * etcd can bring about. The operator hears of it only when the member would also lose its vote. */
static void check_silent(struct check *c, int m)
{
    if (c->view->heard_ms[m] && c->view->now_ms - c->view->heard_ms[m] <= REPL_AWAY_MS)
        return;
    const struct repl_report *last = c->view->reports[m];
    c->since_ms = last ? last->at_ms : 0;
    add_problem(
        c, GTM_PROBLEM_WARNING, "AgentSilent",
        hint(c, "on %s: systemctl status %s", c->view->spec->members[m].host, agent_unit(c)),
        "its agent %s: %s", last ? "has stopped reporting" : "has not reported",
        m != c->view->own->member
            ? "the member can neither help to fence the primary nor be promoted"
        : c->view->spec->acks
            ? "the synchronous standbys cannot be changed, and a switchover is not possible"
            : "lags are unknown, and a switchover is not possible");
}

static void report_too_old(struct check *c, int m)
{
    add_problem(c, GTM_PROBLEM_CRITICAL, "AgentSilent",
                hint(c,
                     "on %s: upgrade gtm to " GTM_PREVIOUS_RELEASE
                     " first, or stop all nodes and agents and upgrade them at once",
                     c->view->spec->members[m].host),
                "its agent is older than " GTM_PREVIOUS_RELEASE
                ", and counts as silent: no failover or switchover can rely on this member");
}

/* Returns false if the member is in maintenance: its other problems are not reported then. */
static bool check_maintenance(struct check *c, int m)
{
    const struct repl_own *own = c->view->own;
    const struct repl_report *report = gtm_groups__last_report(c->view, m);
    if (own->resting & repl_bit(m)) {
        add_problem(
            c, GTM_PROBLEM_NOTE, "InMaintenance",
            "end the maintenance when the work is done: gtmctl replication maintenance --help",
            "gtm neither starts nor promotes this member%s",
            m != own->member ? ""
            : repl_is_still_lost(c->view, NULL)
                ? "; it is the primary and is down, so the database takes no writes"
                : "; it is the primary, so nothing fails over automatically");
        return false;
    }
    if (own->rebuilding & repl_bit(m))
        add_problem(c, GTM_PROBLEM_NOTE, "MemberRebuilding",
                    hint(c, "gtmctl replication show %s shows the progress", c->name),
                    "this member is being rebuilt, and cannot take over meanwhile");
    if (report && report->guard_trouble[0])
        add_problem(
            c, GTM_PROBLEM_WARNING, "GuardMissing",
            hint(c, "on %s: systemctl status gtm-guard@%s", c->view->spec->members[m].host,
                 c->view->spec->members[m].name),
            "if its host is lost while it is the primary, nothing proves that it has stopped: %s",
            report->guard_trouble);
    return true;
}

/* Its agent stops it at once, unless it cannot, or the database came to the group like this. */
static void check_second_primary(struct check *c, int m)
{
    const struct repl_own *own = c->view->own;
    const struct repl_report *report = gtm_groups__last_report(c->view, m);
    if (!report || report->db.role != REPL_PRIMARY || m == own->member || !own->epoch ||
        own->state != REPL_ACTIVE || report->db.system_id != own->system_id ||
        repl_member_ahead(c->view) >= 0)
        return;
    add_problem(c, GTM_PROBLEM_CRITICAL, "SecondPrimary",
                hint(c,
                     "stop its server on %s; gtmctl replication show %s says why its agent "
                     "has not",
                     c->view->spec->members[m].host, c->name),
                "this member runs as a primary, but %s holds epoch %" PRId64
                " (split brain): what clients write to it does not reach the database cluster",
                repl_member_name(c->view->spec, own->member), own->epoch);
}

/* RestartPending says that once for the whole group. */
static bool needs_only_restart(const struct repl_defects *defects)
{
    struct repl_defects rest = *defects;
    repl_defect_remove(&rest, REPL_DEFECT_OLD_PROGRAM);
    repl_defect_remove(&rest, REPL_DEFECT_PENDING_RESTART);
    return repl_defects_any(defects) && !repl_defects_any(&rest);
}

static void check_member(struct check *c, int m)
{
    const struct repl_member *member = &c->view->spec->members[m];
    const struct repl_report *report = gtm_groups__last_report(c->view, m);
    select_subject(c, member->name);
    if (member->leaving && m == c->view->own->member)
        add_problem(c, GTM_PROBLEM_WARNING, "PrimaryLeaving",
                    hint(c, "gtmctl switchover run %s --to MEMBER", c->name),
                    "this member is no longer in the configuration, but stays the primary "
                    "until a switchover");
    check_second_primary(c, m);
    /* ApprovalWaits tells what became of the primary. */
    if (!check_maintenance(c, m) || (c->view->own->asks && m == c->view->own->member))
        return;
    if (c->view->too_old_ms[m])
        report_too_old(c, m);
    else if (!repl_fresh_report(c->view, m) && c->waited && c->view->own->epoch > 0)
        check_silent(c, m);
    if (!report)
        return;
    if (report->trouble[0])
        add_problem(c, GTM_PROBLEM_WARNING, "MemberTrouble",
                    hint(c, "gtmctl replication show %s; on %s: journalctl -u %s", c->name,
                         member->host, agent_unit(c)),
                    "%s", report->trouble);
    if (report->advice[0] && !needs_only_restart(&report->flaws))
        add_problem(c, GTM_PROBLEM_NOTE, "MemberAdvice",
                    hint(c, "change it on %s: gtmctl replication show %s", member->host, c->name),
                    "%s", report->advice);
    gtm_groups__check_kept(c, member, report);
}

/* --- groups --- */

static void check_poolers(struct check *c)
{
    for (size_t i = 0; i < c->view->poolers_count; i++) {
        const struct repl_pooler_report *pooler = &c->view->poolers[i];
        const char *fault = repl_pooler_problem(c->view, pooler);
        select_subject(c, pooler->name);
        char unit[REPL_NAME_BYTES + 32] = "gtm-agent";
        if (pooler->pooling[0])
            snprintf(unit, sizeof(unit), "gtm-proxy-agent@%s.%s", c->name,
                     strcmp(pooler->pooling, "session") == 0 ? "session" : "transaction");
        /* The owner's clients may be made for that pgbouncer's version and mode. */
        bool urgent = pooler->pooling[0] || strstr(pooler->advice, "sslmode");
        char gone[3 * REPL_NAME_BYTES + 32] = "";
        if (repl_pooler_is_silent(c->view, pooler))
            snprintf(gone, sizeof(gone),
                     "; if it is gone for good: gtmctl problems --acknowledge PoolerTrouble:%s:%s",
                     c->name, pooler->name);
        const char *blocks = gtm_groups__why_proxy_blocks(c, pooler);
        if (fault || blocks)
            add_problem(c, blocks ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING, "PoolerTrouble",
                        hint(c, "on the pooler's host: journalctl -u %s%s", unit, gone), "%s: %s",
                        blocks ? "the proxy's clients cannot write"
                               : "the pooler's clients may not follow the primary",
                        blocks ? blocks : fault);
        else if (pooler->advice[0])
            add_problem(c, urgent ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "PoolerMisconfigured",
                        show_hint(c), "%s", pooler->advice);
    }
}

static void check_group(struct check *c, const struct gtm__group *g)
{
    struct gtm_error err = {0};
    struct repl_group group;
    int rc = repl_table_get(c->groups->table, c->name, &group, &err);
    if (rc == GTM_EPARSE)
        add_problem(c, GTM_PROBLEM_CRITICAL, "GroupUnreadable",
                    hint(c,
                         "restore the key; or run etcdctl del " GTM_STORE_PREFIX REPL_PREFIX
                         "%s/own and etcdctl del " GTM_STORE_PREFIX REPL_PREFIX
                         "%s/sync, and the database cluster is initialised again from its agents",
                         c->name, c->name),
                    "%s: nothing fails over, and the database's names keep their last answers",
                    err.text);
    if (rc)
        return;
    if (group.unparsed)
        add_problem(c, GTM_PROBLEM_WARNING, "GroupUnreadable",
                    "etcdctl del " GTM_STORE_PREFIX "KEY deletes the key, and gtm writes it again",
                    "%s: gtm ignores it", group.unparsed);
    if (g->why[0])
        add_problem(c, GTM_PROBLEM_WARNING, "GroupWaits", show_hint(c),
                    "the database cluster keeps its previous configuration: %s", g->why);
    c->view = &group.view;
    c->group = g;
    /* The agent of a new member needs a moment, too. */
    uint64_t since_ms = group.view.linked_ms > g->spec_ms ? group.view.linked_ms : g->spec_ms;
    c->waited = group.view.linked_ms && group.view.now_ms - since_ms > REPL_FRESH_MS;
    gtm_groups__check_loss(c);
    gtm_groups__check_undo(c);
    gtm_groups__check_clients(c);
    select_subject(c, NULL);
    check_condition(c);
    check_slowness(c);
    if (check_writer(c)) {
        gtm_groups__check_voters(c);
        gtm_groups__check_commits(c, false);
    } else if (group.view.own->operation[0] && !group.view.own->asks &&
               group.view.own->state == REPL_ACTIVE) {
        gtm_groups__check_commits(c, true);
    }
    for (int m = 0; m < group.view.spec->members_count; m++)
        check_member(c, m);
    check_poolers(c);
    gtm_groups__check_preflight(c);
    gtm_groups__check_risks(c);
    gtm_groups__check_home(c, &group);
    c->view = NULL;
}

void gtm_groups_problems(const struct gtm_groups *groups, const struct gtm_intent *intent,
                         struct gtm_problem_list *list)
{
    struct check c = {.groups = groups, .list = list};
    const char *name;
    void *value;
    for (size_t i = 0; i < intent->groups_count; i++) {
        char why[REPL_TEXT_BYTES];
        name = intent->groups[i].name;
        if (!gtm_group_has_agents(&intent->groups[i]) ||
            !gtm_groups_why_waiting(groups, intent, name, why))
            continue;
        const struct gtm__group *g = groups ? gtm_map_get(groups->all, name) : NULL;
        bool note = !g || intent->groups[i].waits || (g->due && !g->why[0]);
        c.name = name;
        select_subject(&c, NULL);
        add_problem(&c, note ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING, "GroupWaits", show_hint(&c),
                    "the database cluster has not started: %s", why);
    }
    for (size_t it = 0; groups && gtm_map_next(groups->all, &it, &name, &value);) {
        c.name = name;
        select_subject(&c, NULL);
        check_group(&c, value);
    }
}

void gtm_groups_problems_own(const struct gtm_groups *groups, struct gtm_problem_list *list)
{
    gtm_groups__path_problems(groups, list);
    if (groups && groups->executor_error.code)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "ExecutorNotRunning", "groups",
                                              "fix the cause; gtmd retries every second", 0},
                        "this node watches no primary and runs no failover: %s",
                        groups->executor_error.text);
}
