/* SPDX-License-Identifier: Apache-2.0
 *
 * Advances the operations of regions, in the turns that gtm/operations/runner.h gives. See
 * regions.h.
 */
#include "gtm/failover/groups/regions.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define TAKE_OVER_MS 1000u
#define BATCH_MAX    32u /* moves of groups begun in one turn, so that their checks stay fresh */

struct gtm_regions {
    const struct gtm_host *host;
    struct gtm_region_parts parts;
    struct gtm_runner *runner;
};

/* How much work an operation has had waiting, and since when. A controller takes it over if its
 * owner leaves that unchanged for TAKE_OVER_MS. */
struct backlog {
    unsigned due;
    uint64_t since_ms;
};

static void move_users(struct gtm_task *task, struct gtm_region_run *r,
                       struct gtm_order_change *order)
{
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    char names[GTM_ORDER_RULES_BYTES];
    int rc = gtm_operations_plan(r->parts.operations, order, &plan, &err);
    if (rc) {
        snprintf(r->tally.forbidden, REPL_TEXT_BYTES, "%.300s",
                 err.text[0] ? err.text : gtm_err_text(rc));
        return;
    }
    if (gtm_order_plan_blocked(&plan)) {
        snprintf(r->tally.forbidden, REPL_TEXT_BYTES, "blocked by %.160s: gtmctl %s %s --dry-run",
                 gtm_order_plan_names(&plan, POLICY_RULE_BLOCKED, names), order->verb,
                 r->roster.region);
    } else {
        order->only_if = r->parts.groups ? &task->same : NULL;
        gtm_task_sent(task, gtm_operations_commit(r->parts.operations, order, &plan,
                                                  gtm_task_answered, gtm_task_pending(task)));
    }
    gtm_order_plan_fini(&plan);
}

static bool is_reserved(const struct gtm_region_run *r)
{
    return !gtm_reserve_get(r->parts.store, r->roster.region, gtm_wall_ms(r->parts.clock)).due;
}

static void reserve_headroom(struct gtm_task *task, const struct gtm_region_run *r)
{
    const struct gtm_reserve_write write = {r->roster.region, &r->op, gtm_wall_ms(r->parts.clock),
                                            NULL};
    gtm_task_sent(task, gtm_reserve_commit(r->parts.store, &write, gtm_task_committed,
                                           gtm_task_pending(task)));
}

static void check_headroom(struct gtm_region_run *r, const struct gtm_order_change *order)
{
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    if (gtm_operations_plan(r->parts.operations, order, &plan, &err))
        return; /* the next step says why */
    gtm_region_note_headroom(r, &plan);
    gtm_order_plan_fini(&plan);
}

static void move_group(struct gtm_task *task, const struct gtm_region_run *r, const char *reason)
{
    const struct gtm_group_write write = {.group = &r->now.group,
                                          .change = &r->status.change,
                                          .op_revision = r->now.op_revision,
                                          .orders_head = r->now.orders_head,
                                          .only_if = &task->same,
                                          .who = r->op.by,
                                          .role = "gtmd",
                                          .node = r->now.world.node,
                                          .reason = reason};
    gtm_task_sent(
        task, gtm_group_commit(r->parts.store, &write, gtm_task_committed, gtm_task_pending(task)));
}

static void write_step(struct gtm_task *task, struct gtm_region_run *r, bool changed)
{
    const struct gtm_audit_entry entry = gtm_runner_entry(&r->op);
    gtm_task_sent(task, gtm_region_commit(r, changed && entry.verb ? &entry : NULL,
                                          gtm_task_committed, gtm_task_pending(task)));
}

/* A PARKED operation begins nothing, but goes on once an operator has done what it waits for. */
static void advance_run(struct gtm_task *task, struct gtm_region_run *r, uint64_t now_ms)
{
    bool mine = strcmp(r->op.owner, r->parts.now->node->name) == 0;
    bool runs = r->op.state == GTM_OPERATION_RUNNING;
    struct gtm_order_change order;
    struct gtm_operation next;
    gtm_region_check_users(r, &order);
    bool users = strcmp(gtm_operation_step(&r->op), "users") == 0;
    bool headroom = strcmp(gtm_operation_step(&r->op), REPL_HEADROOM_STEP) == 0;
    if (headroom)
        check_headroom(r, &order);
    if (mine && runs && r->tally.lacking[0] && !is_reserved(r))
        reserve_headroom(task, r);
    if (mine && runs && users && !r->tally.override_set)
        move_users(task, r, &order);
    if (task->pending)
        return; /* an override voids what the gates of groups have read */
    for (unsigned i = 0; i < r->roster.count && task->pending < BATCH_MAX; i++) {
        gtm_region_check_group(r, i);
        if (!mine || !runs || users || headroom || r->status.state != REPL_MOVE_DUE)
            continue;
        move_group(task, r, order.put.reason);
        if (r->status.change.counted)
            return; /* the next is counted with this one */
    }
    if (task->pending)
        return;
    const struct gtm_operation_turn step = {gtm_region_machine(&r->op), &r->tally,
                                            gtm_wall_ms(r->parts.clock), now_ms - task->seen_ms};
    bool changed = gtm_operation_advance(&r->op, &step, &next);
    unsigned due = changed + (!runs      ? 0
                              : headroom ? !is_reserved(r)
                                         : users + r->tally.groups[REPL_MOVE_DUE]);
    struct backlog *backlog = task->memory;
    if (due != backlog->due)
        *backlog = (struct backlog){due, now_ms};
    if (mine && changed)
        gtm_operation_copy(&r->op, &next);
    bool stalls =
        now_ms - backlog->since_ms >= TAKE_OVER_MS && now_ms - task->seen_ms >= TAKE_OVER_MS;
    if (mine ? changed : due && stalls)
        write_step(task, r, mine); /* if another node owns it, only to take it over */
}

static void on_turn(struct gtm_task *task)
{
    struct gtm_regions *regions = task->ctx;
    const struct gtm_node *node = regions->host->now->node;
    struct gtm_error err = {.text = "out of memory"};
    struct gtm_region_run *r = gtm_calloc(1, sizeof(*r));
    if (r)
        r->parts = regions->parts;
    int rc = r ? gtm_region_read(r, task->id, &err) : GTM_ENOMEM;
    if (rc && rc != GTM_EINVAL)
        gtm_runner_failed(task->runner, task->id, err.text);
    if (!rc && ((node->roles & GTM_ROLE_CONTROLLER) || strcmp(r->op.owner, node->name) == 0)) {
        if (r->op.state == GTM_OPERATION_RUNNING)
            gtm_task_again(task);
        advance_run(task, r, gtm_mono_ms(regions->host->common));
    }
    gtm_free(r);
}

static void on_second(void *self)
{
    gtm_runner_second(((struct gtm_regions *)self)->runner);
}

struct listing {
    const struct gtm_store *store;
    struct gtm_problem_list *list;
};

static int list_parked(void *arg, const struct gtm_store_entry *run)
{
    const struct listing *l = arg;
    const char *subject = run->key + strlen(GTM_RUN_PREFIX);
    char id[GTM_OPERATION_ID_BYTES], hint[REPL_TEXT_BYTES];
    struct gtm_operation op;
    if (!gtm_journal_running(l->store, subject, id) ||
        gtm_journal_get(l->store, id, &op, NULL, NULL) || !gtm_region_machine(&op) ||
        op.state != GTM_OPERATION_PARKED)
        return 0;
    snprintf(hint, sizeof(hint), "gtmctl operation show %s lists your options", id);
    gtm_problem_add(
        l->list, &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "OperationParked", subject, hint, 0},
        "the %s is blocked at step %s: %s", op.kind, gtm_operation_step(&op), op.why);
    return 0;
}

static void list_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_store *store = ((const struct gtm_regions *)self)->host->store;
    (void)!gtm_store_list(store, GTM_RUN_PREFIX GTM_REGION_SUBJECT, list_parked,
                          &(struct listing){store, list});
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_regions *regions = self;
    const struct gtm_intent *intent = regions->host->now->intent;
    gtm_metrics_family(
        m, "gtm_region_operation_in_progress", "gauge",
        "1 while a shift, failover or failback of a region is running or blocked (PARKED).");
    for (size_t i = 0; i < intent->regions_count; i++) {
        char subject[REPL_KEY_BYTES], id[GTM_OPERATION_ID_BYTES];
        snprintf(subject, sizeof(subject), GTM_REGION_SUBJECT "%s", intent->regions[i].name);
        gtm_metrics_sample(m, gtm_journal_running(regions->host->store, subject, id), "region",
                           intent->regions[i].name, NULL);
    }
}

static void destroy(void *self)
{
    struct gtm_regions *regions = self;
    gtm_runner_free(regions->runner);
    gtm_free(regions);
}

struct gtm_regions *gtm_regions_new(const struct gtm_host *host,
                                    const struct gtm_region_parts *parts)
{
    struct gtm_regions *regions = gtm_calloc(1, sizeof(*regions));
    if (!regions)
        return NULL;
    *regions = (struct gtm_regions){.parts = *parts, .host = host};
    regions->runner = gtm_runner_new(
        host, &(struct gtm_runner_opts){.subjects = GTM_REGION_SUBJECT,
                                        .name = "regions",
                                        .failed = "an operation did not go on; trying again",
                                        .memory_bytes = sizeof(struct backlog),
                                        .turn = on_turn,
                                        .ctx = regions});
    if (regions->runner && gtm_runner_watch(regions->runner, GTM_ROSTER_PREFIX))
        return regions;
    destroy(regions);
    return NULL;
}

const struct gtm_module gtm_regions_module = {
    .second = on_second,
    .problems = list_problems,
    .metrics = write_metrics,
    .free = destroy,
};
