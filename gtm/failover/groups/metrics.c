/* SPDX-License-Identifier: Apache-2.0
 *
 * The metrics of groups. What is not known has no sample: it is never 0.
 */
#include "gtm/failover/groups/actuals.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/member/lease.h"

#include <stdio.h>
#include <string.h>

enum family {
    EPOCH,
    ACTIVE,
    LAG_BYTES,
    LAG_SECONDS,
    VOTERS,
    ACKS,
    HOLES,
    LOG_BYTES,
    LOG_MAX_BYTES,
    OPERATION,
    RPO,
    RTO,
    EXPOSURE,
    OUTAGE,
    LAST_OUTAGE,
    LOSS_SECONDS,
    LOSS_COUNT,
    LOST_ROW_SETS,
    APPROVAL,
    GUARDED,
    MAINTENANCE,
    UNDO_WINDOW,
    UNDO_HELD,
    GATE,
    REFUSALS,
    FAMILIES
};
static const struct {
    const char *name, *help;
} families[FAMILIES] = {
    {"gtm_group_epoch", "Epoch of a database cluster; 0 until it is initialised."},
    {"gtm_group_member_active", "1 for the member that holds the epoch and may write."},
    {"gtm_group_lag_bytes", "What a standby has not replayed yet, as its primary sees it."},
    {"gtm_group_lag_seconds", "Age of the oldest write that a standby has not replayed yet."},
    {"gtm_group_voters", "Synchronous standbys, whose acknowledgement counts for a commit."},
    {"gtm_group_acks", "Number of synchronous standbys that a write waits for."},
    {"gtm_group_archive_holes", "Files of WAL that the archive may lack, as a member knows."},
    {"gtm_group_log_bytes", "WAL that a log voter keeps."},
    {"gtm_group_log_max_bytes", "WAL at which a log voter stops confirming commits (max_log_mib)."},
    {"gtm_group_operation_in_progress",
     "1 while a failover or switchover is running or blocked (PARKED)."},
    {"gtm_group_target_rpo_seconds",
     "Recovery point objective (targets.rpo) of a database cluster."},
    {"gtm_group_target_rto_seconds",
     "Recovery time objective (targets.rto) of a database cluster."},
    {"gtm_group_exposure_seconds", "Age of the oldest acknowledged write that only the primary "
                                   "holds; with sync.standbys: same_region, only its region."},
    {"gtm_group_outage_seconds",
     "For how long the primary has been lost or deposed; no sample otherwise."},
    {"gtm_group_last_outage_seconds",
     "Time from the old primary's last sign of life to the end of the last failover."},
    {"gtm_group_last_loss_seconds",
     "Most writes that the last failover with a loss can have lost."},
    {"gtm_group_last_loss_transactions",
     "Transactions that the last failover with a loss has lost, once counted."},
    {"gtm_group_lost_row_sets", "Sets of lost rows that a member keeps until they are dismissed."},
    {"gtm_group_approval_waiting", "1 while a failover waits for an approval."},
    {"gtm_group_member_guarded",
     "1 if a watchdog (gtm-guard) covers the member; no sample where none is required."},
    {"gtm_group_member_maintenance", "1 for a member in maintenance."},
    {"gtm_group_undo_window_seconds",
     "Age of the last commit that the delayed member has replayed; later ones can be undone."},
    {"gtm_group_undo_held", "1 while the delayed member is held, or stands before a transaction."},
    {"gtm_group_gate_blocked",
     "1 if that safety check (gate) would block an automatic failover now."},
    {"gtm_group_refusals_total", "Failovers and switchovers by operators that a safety check has "
                                 "blocked on this node, including dry runs."},
};

static void add_member(struct gtm_metrics *m, double value, const struct repl_spec *spec, int i)
{
    gtm_metrics_sample(m, value, "group", spec->name, "member", spec->members[i].name, "region",
                       spec->members[i].region, NULL);
}

static void add_delay(struct gtm_metrics by[FAMILIES], const struct repl_view *view, int i)
{
    const struct repl_report *report = repl_fresh_report(view, i);
    if (!report)
        return;
    add_member(&by[UNDO_HELD], report->db.delay.set.held, view->spec, i);
    if (report->db.delay.replayed_ms)
        add_member(&by[UNDO_WINDOW], (double)(view->wall_ms - report->db.delay.replayed_ms) / 1000,
                   view->spec, i);
}

static void add_group(struct gtm_metrics by[FAMILIES], const struct repl_view *view)
{
    const struct repl_spec *spec = view->spec;
    const struct repl_own *own = view->own;
    int active = own->epoch > 0 && own->state == REPL_ACTIVE ? own->member : REPL_NOBODY;
    const struct repl_report *primary = active >= 0 ? repl_fresh_report(view, active) : NULL;
    gtm_metrics_sample(&by[EPOCH], (double)own->epoch, "group", spec->name, NULL);
    gtm_metrics_sample(&by[VOTERS], repl_count(view->sync->database.voters), "group", spec->name,
                       NULL);
    gtm_metrics_sample(&by[ACKS], view->sync->database.acks, "group", spec->name, NULL);
    gtm_metrics_sample(&by[OPERATION], own->operation[0] != '\0', "group", spec->name, NULL);
    for (int i = 0; i < spec->members_count; i++) {
        add_member(&by[ACTIVE], i == active, spec, i);
        if (repl_fresh_report(view, i) && view->reports[i]->flaws.archives)
            add_member(&by[HOLES], view->reports[i]->flaws.archive_holes, spec, i);
        const struct repl_report *report = repl_fresh_report(view, i);
        if (spec->members[i].log && report && report->db.role == REPL_STANDBY) {
            add_member(&by[LOG_BYTES], (double)(report->db.position.lsn - report->db.log.from_lsn),
                       spec, i);
            add_member(&by[LOG_MAX_BYTES], (double)report->db.log.most_bytes, spec, i);
        }
        if (view->reports[i])
            add_member(&by[LOST_ROW_SETS], view->reports[i]->lost_rows.sets, spec, i);
        add_member(&by[MAINTENANCE], (own->resting & repl_bit(i)) != 0, spec, i);
        if (repl_guard_wanted(spec) != REPL_KEEP && report && !spec->members[i].log)
            add_member(&by[GUARDED], !repl_why_unguarded(view, i), spec, i);
        if (spec->members[i].delay_ms)
            add_delay(by, view, i);
        if (!primary || primary->db.role != REPL_PRIMARY || i == active ||
            spec->members[i].delay_ms)
            continue;
        if (!repl_traits(spec)->counts_txns)
            add_member(&by[LAG_BYTES], (double)primary->db.followers[i].replay_lag_bytes, spec, i);
        add_member(&by[LAG_SECONDS], primary->db.followers[i].replay_lag_ms / 1000.0, spec, i);
    }
}

static void add_seconds(struct gtm_metrics *m, int64_t ms, const char *group)
{
    if (ms >= 0)
        gtm_metrics_sample(m, (double)ms / 1000, "group", group, NULL);
}

static void add_actuals(struct gtm_metrics by[FAMILIES], const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    const char *name = view->spec->name;
    add_seconds(&by[EXPOSURE], gtm_group_exposure_ms(view), name);
    add_seconds(&by[OUTAGE], gtm_group_outage_ms(view), name);
    add_seconds(&by[LAST_OUTAGE], own->outage_ms ? (int64_t)own->outage_ms : -1, name);
    add_seconds(&by[LOSS_SECONDS], own->loss.most_ms ? (int64_t)own->loss.most_ms : -1, name);
    if (own->loss.counted)
        gtm_metrics_sample(&by[LOSS_COUNT], (double)own->loss.transactions, "group", name, NULL);
    gtm_metrics_sample(&by[APPROVAL], own->asks, "group", name, NULL);
}

static void add_gates(struct gtm_metrics by[FAMILIES], const struct gtm_groups *groups,
                      const char *name)
{
    const struct repl_request request = {.machine = &repl_failover, .automatic = true};
    const struct gtm__group *g = gtm_map_get(groups->all, name);
    struct gtm_group_now now;
    struct repl_plan plan;
    for (const struct gtm__refusals *r = g->refusals;
         r < g->refusals + GTM__REFUSALS_MAX && r->gate; r++)
        gtm_metrics_sample(&by[REFUSALS], (double)r->count, "group", name, "gate", r->gate, "rule",
                           r->rule, NULL);
    if (gtm_groups__read_to_report(groups, name, &now, NULL) != GTM_OK)
        return;
    repl_plan(&now.world, &request, &plan);
    for (size_t i = 0; i < plan.gates_count; i++)
        /* it blocks whenever the primary is healthy */
        if (strcmp(plan.gates[i].name, "lost") != 0)
            gtm_metrics_sample(&by[GATE], plan.gates[i].result == REPL_GATE_BLOCKED, "group", name,
                               "gate", plan.gates[i].name, NULL);
}

static void count_refusal(struct gtm__group *g, const struct repl_gate *gate)
{
    struct gtm__refusals kind = {.gate = gate->name};
    if (strncmp(gate->text, "rule ", 5) == 0) /* "rule NAME: …", of orders.c */
        snprintf(kind.rule, sizeof(kind.rule), "%.*s", (int)strcspn(gate->text + 5, ":"),
                 gate->text + 5);
    for (struct gtm__refusals *r = g->refusals; r < g->refusals + GTM__REFUSALS_MAX; r++) {
        if (!r->gate)
            *r = kind;
        if (strcmp(r->gate, kind.gate) == 0 && strcmp(r->rule, kind.rule) == 0) {
            r->count++;
            return;
        }
    }
}

void gtm_groups_count_refusals(struct gtm_groups *groups, const char *group,
                               const struct repl_plan *plan)
{
    struct gtm__group *g = gtm_map_get(groups->all, group);
    for (size_t i = 0; g && i < plan->gates_count; i++)
        if (plan->gates[i].result == REPL_GATE_BLOCKED)
            count_refusal(g, &plan->gates[i]);
}

static void add_targets(struct gtm_metrics by[FAMILIES], const struct gtm_group *group)
{
    if (group->has_rpo)
        gtm_metrics_sample(&by[RPO], (double)group->rpo_ms / 1000, "group", group->name, NULL);
    if (group->has_rto)
        gtm_metrics_sample(&by[RTO], (double)group->rto_ms / 1000, "group", group->name, NULL);
}

void gtm_groups_metrics(const struct gtm_groups *groups, struct gtm_metrics *m)
{
    struct gtm_metrics by[FAMILIES] = {0}; /* so that each group is read once */
    const char *name;
    if (!groups || gtm_map_count(groups->all) == 0)
        return;
    const struct gtm_intent *intent = groups->opts.now->intent;
    for (int f = 0; f < FAMILIES; f++)
        gtm_metrics_family(&by[f], families[f].name, f == REFUSALS ? "counter" : "gauge",
                           families[f].help);
    for (size_t it = 0; gtm_map_next(groups->all, &it, &name, NULL);) {
        struct repl_group group;
        int index = gtm_intent_group(intent, name);
        if (repl_table_get(groups->table, name, &group, NULL) == GTM_OK) {
            add_group(by, &group.view);
            add_actuals(by, &group.view);
            add_gates(by, groups, name);
        }
        if (index >= 0)
            add_targets(by, &intent->groups[index]);
    }
    for (int f = 0; f < FAMILIES; f++) {
        if (by[f].out.failed)
            m->out.failed = true;
        else
            gtm_buf_add(&m->out, by[f].out.data, by[f].out.len);
        gtm_buf_fini(&by[f].out);
    }
}
