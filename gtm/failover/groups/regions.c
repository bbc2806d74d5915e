/* SPDX-License-Identifier: Apache-2.0
 *
 * Going on with the operations of regions. See regions.h.
 */
#include "gtm/failover/groups/regions.h"

#include "gtm/base/log.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TICK_MS           200u
#define TAKE_OVER_MS      1000u
#define BATCH_MAX         32u /* beginnings that wait for the store: their gates must not age */
#define FAILURES_A_MINUTE 10u /* in the log */

struct gtm_regions {
    struct gtm_region_parts parts;
    const struct gtm_host *host;
    struct gtm_timer *tick;
    struct gtm_map *charges; /* by region */
    struct gtm_log_limit failures;
};

/* A region, as this node attends to it. */
struct charge {
    struct gtm_regions *regions;
    unsigned pending;  /* commits */
    uint64_t heard_ms; /* when this revision of its operation was first seen */
    uint64_t due_ms;
    unsigned due;                 /* how much there has been to do since due_ms */
    struct gtm_store_change same; /* nothing is begun for one that was aborted meanwhile */
    char key[REPL_KEY_BYTES];
};

static void failed(struct gtm_regions *regions, const char *operation, const char *why)
{
    uint64_t more;
    if (gtm_log_allow(&regions->failures, gtm_mono_ms(regions->parts.clock), FAILURES_A_MINUTE,
                      &more))
        gtm_log(GTM_LOG_WARN, "regions", "an operation did not go on; trying again",
                gtm_kv_str("why", why), gtm_kv_int("more", more), gtm_kv_operation(operation));
}

/* Whether one with a lost answer happened need not be known: the next look sees what is there. */
static void on_done(void *arg, int code, const struct gtm_error *err)
{
    struct charge *charge = arg;
    if (code && code != GTM_ECONFLICT)
        failed(charge->regions, charge->key + strlen(GTM_OPERATION_PREFIX),
               err && err->text[0] ? err->text : gtm_err_text(code));
    if (--charge->pending == 0)
        gtm_timer_soon(charge->regions->tick, code ? TICK_MS : 0);
}

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    on_done(arg, result->code, result->err);
}

/* For a commit that was counted as pending. */
static void sent(struct charge *charge, int rc)
{
    if (rc)
        on_done(charge, rc, NULL);
}

static void move_users(struct charge *charge, struct gtm_region_run *r,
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
        order->only_if = r->parts.groups ? &charge->same : NULL;
        charge->pending++;
        sent(charge, gtm_operations_commit(r->parts.operations, order, &plan, on_done, charge));
    }
    gtm_order_plan_fini(&plan);
}

static bool is_reserved(const struct gtm_region_run *r)
{
    return !gtm_reserve_get(r->parts.store, r->roster.region, gtm_wall_ms(r->parts.clock)).due;
}

static void reserve(struct charge *charge, const struct gtm_region_run *r)
{
    const struct gtm_reserve_write write = {r->roster.region, &r->op, gtm_wall_ms(r->parts.clock),
                                            NULL};
    charge->pending++;
    sent(charge, gtm_reserve_commit(r->parts.store, &write, on_committed, charge));
}

static void look_for_room(struct gtm_region_run *r, const struct gtm_order_change *order)
{
    struct gtm_order_plan plan;
    struct gtm_error err = {0};
    if (gtm_operations_plan(r->parts.operations, order, &plan, &err))
        return; /* the next step says why */
    gtm_region_room(r, &plan);
    gtm_order_plan_fini(&plan);
}

static void move_group(struct charge *charge, const struct gtm_region_run *r, const char *reason)
{
    const struct gtm_group_write write = {.group = &r->now.group,
                                          .change = &r->look.change,
                                          .op_revision = r->now.op_revision,
                                          .orders_head = r->now.orders_head,
                                          .only_if = &charge->same,
                                          .who = r->op.by,
                                          .role = "gtmd",
                                          .node = r->now.world.node,
                                          .reason = reason};
    charge->pending++;
    sent(charge, gtm_group_commit(r->parts.store, &write, on_committed, charge));
}

static void write_step(struct charge *charge, struct gtm_region_run *r, bool changed)
{
    static const char *const verbs[GTM_OPERATION_STATES] = {NULL, "operation parked",
                                                            "operation done", "operation aborted"};
    const struct gtm_audit_entry entry = {.who = "gtmd",
                                          .role = "gtmd",
                                          .verb = verbs[r->op.state],
                                          .why = r->op.why[0] ? r->op.why : r->op.id};
    charge->pending++;
    sent(charge, gtm_region_commit(r, changed && entry.verb ? &entry : NULL, on_committed, charge));
}

/* A PARKED one begins nothing, but goes on when an operator has done what it missed. */
static void attend(struct charge *charge, struct gtm_region_run *r, uint64_t now_ms)
{
    bool mine = strcmp(r->op.owner, r->parts.now->node->name) == 0;
    bool runs = r->op.state == GTM_OPERATION_RUNNING;
    struct gtm_order_change order;
    struct gtm_operation next;
    gtm_region_users(r, &order);
    bool users = strcmp(gtm_operation_step(&r->op), "users") == 0;
    bool room = strcmp(gtm_operation_step(&r->op), REPL_ROOM_STEP) == 0;
    if (room)
        look_for_room(r, &order);
    if (mine && runs && r->tally.lacking[0] && !is_reserved(r))
        reserve(charge, r);
    if (mine && runs && users && !r->tally.ordered)
        move_users(charge, r, &order);
    if (charge->pending)
        return; /* an order voids what the gates of groups have read */
    for (unsigned i = 0; i < r->roster.count && charge->pending < BATCH_MAX; i++) {
        gtm_region_look(r, i);
        if (!mine || !runs || users || room || r->look.state != REPL_MOVE_DUE)
            continue;
        move_group(charge, r, order.put.reason);
        if (r->look.change.counted)
            return; /* the next is counted with this one */
    }
    if (charge->pending)
        return;
    const struct gtm_operation_turn turn = {gtm_region_machine(&r->op), &r->tally,
                                            gtm_wall_ms(r->parts.clock), now_ms - charge->heard_ms};
    bool changed = gtm_operation_advance(&r->op, &turn, &next);
    unsigned due = changed + (!runs  ? 0
                              : room ? !is_reserved(r)
                                     : users + r->tally.groups[REPL_MOVE_DUE]);
    if (due != charge->due)
        charge->due_ms = now_ms;
    charge->due = due;
    if (mine && changed)
        gtm_operation_copy(&r->op, &next);
    if (mine ? changed : due && now_ms - charge->due_ms >= TAKE_OVER_MS)
        write_step(charge, r, mine); /* another's: only to become its owner */
}

/* NULL: out of memory. */
static struct charge *charge_of(struct gtm_regions *regions, const char *subject)
{
    struct charge *charge = gtm_map_get(regions->charges, subject);
    if (charge)
        return charge;
    charge = gtm_calloc(1, sizeof(*charge));
    if (!charge || gtm_map_put(regions->charges, subject, charge, NULL)) {
        gtm_free(charge);
        return NULL;
    }
    charge->regions = regions;
    return charge;
}

static int visit(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_regions *regions = arg;
    const struct gtm_node *node = regions->parts.now->node;
    const char *subject = entry->key + strlen(GTM_RUN_PREFIX);
    uint64_t now_ms = gtm_mono_ms(regions->parts.clock);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    struct charge *charge = charge_of(regions, subject);
    if (!gtm_journal_running(regions->parts.store, subject, id) || (charge && charge->pending))
        return 0;
    struct gtm_region_run *r = charge ? gtm_calloc(1, sizeof(*r)) : NULL;
    if (!r)
        return GTM_ENOMEM;
    r->parts = regions->parts;
    int rc = gtm_region_read(r, id, &err);
    if (rc && rc != GTM_EINVAL)
        failed(regions, id, err.text);
    if (!rc && ((node->roles & GTM_ROLE_CONTROLLER) || strcmp(r->op.owner, node->name) == 0)) {
        if (charge->same.expect != r->revision)
            charge->heard_ms = charge->due_ms = now_ms;
        snprintf(charge->key, sizeof(charge->key), GTM_OPERATION_PREFIX "%s", id);
        charge->same = (struct gtm_store_change){
            .kind = GTM_STORE_CHECK, .key = charge->key, .expect = r->revision};
        if (r->op.state == GTM_OPERATION_RUNNING)
            gtm_timer_soon(regions->tick, TICK_MS);
        attend(charge, r, now_ms);
    }
    gtm_free(r);
    return 0;
}

static void on_tick(void *arg)
{
    struct gtm_regions *regions = arg;
    struct gtm_store_status status;
    void *value;
    if (!regions->host->serves(regions->host->ctx))
        return;
    gtm_store_status(regions->parts.store, &status);
    if (regions->parts.groups && !status.ok) { /* no bound runs out while nobody can be heard */
        for (size_t it = 0; gtm_map_next(regions->charges, &it, NULL, &value);)
            ((struct charge *)value)->same.expect = GTM_STORE_ABSENT;
        return;
    }
    int rc =
        gtm_store_list(regions->parts.store, GTM_RUN_PREFIX GTM_REGION_SUBJECT, visit, regions);
    if (rc)
        failed(regions, NULL, gtm_err_text(rc));
}

static void on_roster(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_regions *regions = arg;
    (void)entry;
    gtm_timer_soon(regions->tick, 0);
}

static void on_second(void *self)
{
    on_tick(self);
}

static void list_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_regions *regions = self;
    const char *subject;
    void *charge;
    for (size_t it = 0; gtm_map_next(regions->charges, &it, &subject, &charge);) {
        char id[GTM_OPERATION_ID_BYTES], hint[REPL_TEXT_BYTES];
        struct gtm_operation op;
        int64_t revision;
        if (!gtm_journal_running(regions->parts.store, subject, id) ||
            gtm_journal_get(regions->parts.store, id, &op, &revision, NULL) ||
            !gtm_region_machine(&op) || op.state != GTM_OPERATION_PARKED)
            continue;
        snprintf(hint, sizeof(hint), "gtmctl operation show %s lists the ways out", id);
        gtm_problem_add(
            list, &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "OperationParked", subject, hint, 0},
            "the %s stands at step %s: %s", op.kind, gtm_operation_step(&op), op.why);
    }
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_regions *regions = self;
    const struct gtm_intent *intent = regions->host->now->intent;
    gtm_metrics_family(m, "gtm_region_operation_in_progress", "gauge",
                       "1 while a shift, failover or failback of a region runs or is PARKED.");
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
    gtm_timer_free(regions->tick);
    gtm_map_free(regions->charges, gtm_free);
    gtm_free(regions);
}

struct gtm_regions *gtm_regions_new(const struct gtm_host *host,
                                    const struct gtm_region_parts *parts)
{
    struct gtm_regions *regions = gtm_calloc(1, sizeof(*regions));
    if (!regions)
        return NULL;
    *regions = (struct gtm_regions){.parts = *parts, .host = host};
    regions->tick = gtm_timer_new(host->loop, on_tick, regions);
    regions->charges = gtm_map_new();
    if (regions->tick && regions->charges &&
        gtm_store_watch(parts->store, GTM_ROSTER_PREFIX, on_roster, regions))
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
