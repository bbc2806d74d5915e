/* SPDX-License-Identifier: Apache-2.0
 *
 * /operations: the journal, of whatever kind. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/drills.h"
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/operations/catch_up.h"
#include "gtm/model/trace.h"
#include "policies/failover/drill.h"
#include "policies/operations/shift_machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIST_MAX 1000

static const struct gtm_machine *const machines[] = {
    &repl_failover,        &repl_switchover,    &repl_undo,
    &policy_shift_machine, &repl_evacuation,    &repl_failback,
    &policy_drill_machine, &policy_plan_machine};

const char *gtm_api_operation_group(const struct gtm_operation *op)
{
    size_t n = strlen(REPL_PREFIX);
    return strncmp(op->subject, REPL_PREFIX, n) ? NULL : op->subject + n;
}

/* --- finding --- */

struct row {
    const char *id; /* the store's */
    int64_t began_ms;
    bool ended;
};
struct search {
    const char *subject; /* NULL = any, and those that cannot be read */
    struct gtm_buf rows;
    size_t count;
};

static int on_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct search *search = arg;
    struct gtm_operation op;
    struct gtm_error err = {0};
    int rc = gtm_operation_parse(entry->value, entry->value_len, &op, &err);
    if (rc == GTM_ENOMEM)
        return rc;
    if (search->subject && (rc || strcmp(op.subject, search->subject) != 0))
        return 0;
    const struct row row = {.id = entry->key + strlen(GTM_OPERATION_PREFIX),
                            .began_ms = rc ? 0 : op.began_ms,
                            .ended = !rc && gtm_operation_ended(&op)};
    gtm_buf_add(&search->rows, &row, sizeof(row));
    search->count++;
    return search->rows.failed ? GTM_ENOMEM : 0;
}

/* What has not ended comes first, so that no limit hides it. Ids tell only the second. */
static int by_interest(const void *one, const void *other)
{
    const struct row *a = one, *b = other;
    if (a->ended != b->ended)
        return a->ended - b->ended;
    return a->began_ms == b->began_ms ? strcmp(b->id, a->id) : a->began_ms < b->began_ms ? 1 : -1;
}

/* False: out of memory. Else the caller frees search->rows. */
static bool search_store(const struct gtm_store *store, struct search *search)
{
    if (gtm_store_list(store, GTM_OPERATION_PREFIX, on_entry, search)) {
        gtm_buf_fini(&search->rows);
        return false;
    }
    if (search->count)
        qsort(search->rows.data, search->count, sizeof(struct row), by_interest);
    return true;
}

/* The same; false was answered. */
static bool search_journal(struct gtm_api_req *req, struct search *search)
{
    bool ok = search_store(gtm_api_parts(req)->store, search);
    if (!ok)
        gtm_api_problem(req, 500, "internal", "out of memory");
    return ok;
}

static const char *id_at(const struct search *search, size_t i)
{
    struct row row;
    memcpy(&row, search->rows.data + i * sizeof(row), sizeof(row));
    return row.id;
}

bool gtm_api_find_operation(struct gtm_api_req *req, struct gtm_operation *ret)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "operation");
    char subject[sizeof(ret->subject)];
    struct gtm_error err = {0};
    int64_t revision;
    int rc = strlen(name) < GTM_OPERATION_ID_BYTES && gtm_store_key_ok(name)
                 ? gtm_journal_get(d->store, name, ret, &revision, &err)
                 : GTM_ENOTFOUND;
    if (rc == GTM_ENOTFOUND && strlen(name) < REPL_NAME_BYTES) {
        struct search search = {.subject = subject};
        snprintf(subject, sizeof(subject), REPL_PREFIX "%s", name);
        if (!search_journal(req, &search))
            return false;
        if (search.count)
            rc = gtm_journal_get(d->store, id_at(&search, 0), ret, &revision, &err);
        gtm_buf_fini(&search.rows);
    }
    if (rc == GTM_ENOTFOUND && gtm_api_group_known(d, name))
        gtm_api_problem(req, 404, "notfound", "the journal has no operation of database %s", name);
    else if (rc == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound",
                        "there is no operation or database cluster '%.100s': gtmctl operation list",
                        name);
    else if (rc)
        gtm_api_problem(req, 503, "unavailable", "operation %s cannot be read: %s", name, err.text);
    return !rc;
}

const struct gtm_operation *gtm_api_last_done(const struct gtm_api_parts *d, const char *group,
                                              const struct gtm_machine *machine,
                                              struct gtm_operation *out)
{
    char subject[sizeof(out->subject)];
    snprintf(subject, sizeof(subject), REPL_PREFIX "%.63s", group);
    return gtm_journal_last_done(d->store, machine->kind, subject, out);
}

/* --- showing --- */

/* Begun and ended perhaps by the clocks of two nodes. */
static void add_times(struct gtm_json *object, int64_t began_ms, int64_t ended_ms, int64_t now_ms)
{
    double ms = (double)(ended_ms ? ended_ms : now_ms) - (double)began_ms;
    gtm_json_add_time(object, "began", began_ms);
    gtm_json_add_time(object, "ended", ended_ms);
    gtm_json_add_num(object, "seconds", ms > 0 ? ms / 1000 : 0);
}

static struct gtm_json *head_json(const struct gtm_operation *op, int64_t now_ms)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "id", op->id);
    gtm_json_add_str(item, "kind", op->kind);
    gtm_json_add_str(item, "subject", op->subject);
    gtm_json_add_str(item, "state", gtm_operation_state_words[op->state]);
    gtm_json_add_str(item, "step", gtm_operation_step(op));
    gtm_json_add_text(item, "by", op->by);
    gtm_json_add_text(item, "reason", op->reason);
    gtm_json_add_bool(item, "automatic", op->automatic);
    gtm_json_add_bool(item, "accept_loss", op->accept_loss);
    gtm_json_add_text(item, "owner", op->owner);
    gtm_json_add_text(item, "from", op->from);
    gtm_json_add_text(item, "to", op->to);
    gtm_json_add_text(item, "with", op->with);
    gtm_json_add_text(item, "loses", op->loses);
    gtm_json_add_text(item, "parent", op->parent);
    gtm_json_add_text(item, "why", op->why);
    add_times(item, op->began_ms, op->ended_ms, now_ms);
    return item;
}

static void add_steps(struct gtm_json *item, const struct gtm_operation *op, int64_t now_ms)
{
    const struct gtm_machine *machine = NULL;
    for (size_t i = 0; i < sizeof(machines) / sizeof(machines[0]); i++)
        if (!strcmp(machines[i]->kind, op->kind))
            machine = machines[i];
    gtm_json_add_i64(item, "steps_dropped", op->steps_dropped);
    struct gtm_json *steps = gtm_json_add_array(item, "steps");
    for (const struct gtm_step *step = op->steps; step < op->steps + op->steps_count; step++) {
        const struct gtm_step_kind *kind = machine ? gtm_machine_step(machine, step->name) : NULL;
        struct gtm_json *one = gtm_json_append_object(steps);
        gtm_json_add_str(one, "name", step->name);
        gtm_json_add_str(one, "does", kind ? kind->does : NULL);
        add_times(one, step->began_ms, step->ended_ms ? step->ended_ms : op->ended_ms, now_ms);
        gtm_json_add_text(one, "found", step->found);
    }
}

static void add_ways_out(struct gtm_json *list, const struct repl_world *world, const char *who)
{
    for (int verb = 0; verb < REPL_COMMANDS; verb++) {
        if (world->view->own->asks && verb != REPL_ABORT)
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        struct repl_change change;
        struct gtm_error err = {0};
        int rc = repl_apply_command(world, (enum repl_command)verb, who, &change, &err);
        gtm_json_add_str(one, "verb", repl_command_names[verb]);
        gtm_json_add_bool(one, "possible", !rc);
        gtm_json_add_str(one, "text", rc ? err.text : change.text);
    }
}

static void add_approval(const struct gtm_api_parts *d, const struct repl_world *world,
                         struct gtm_json *item, struct gtm_json *ways_out)
{
    struct gtm_json *plan = gtm_api_approval_plan(d, world),
                    *way = gtm_json_append_object(ways_out);
    bool open = gtm_json_count(gtm_json_get(plan, "blocked_by")) == 0;
    struct gtm_buf why = {0};
    gtm_json_add_str(way, "verb", "approve");
    gtm_json_add_bool(way, "possible", open);
    gtm_json_add_str(way, "text",
                     open ? "the failover begins, unless its plan has changed by then"
                          : "a safety check of its plan fails now");
    gtm_json_add_str(item, "plan_hash", gtm_json_str(plan, "plan_hash", NULL));
    gtm_json_add(item, "plan", plan);
    gtm_group_add_blockers(world, &why);
    gtm_json_add_text(item, "asks_because", why.data);
    gtm_buf_fini(&why);
}

/* A group remembers only its last loss. */
static void add_loss(const struct gtm_api_parts *d, const struct gtm_operation *op,
                     struct gtm_json *item)
{
    const char *name = gtm_api_operation_group(op);
    struct repl_group group;
    if (name && d->groups &&
        repl_table_get(gtm_groups_table(d->groups), name, &group, NULL) == GTM_OK &&
        strcmp(group.view.own->loss.operation, op->id) == 0)
        gtm_api_add_loss(item, &group.view.own->loss);
}

/* waits_for and ways_out, of an operation on a group that has not ended. */
static void add_group_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                              const char *who, struct gtm_json *item, struct gtm_json *ways_out)
{
    struct gtm_group_now now;
    struct repl_change change = {0};
    struct gtm_error err = {0};
    const char *waits = change.text;
    if (gtm_api_group_now(d, gtm_api_operation_group(op), false, NULL, &now, &err))
        waits = err.text;
    else if (!now.group.view.linked_ms)
        waits = GTM_GROUPS_NO_ETCD;
    else if (!now.world.op || strcmp(now.op.id, op->id) != 0)
        waits = "its database cluster no longer refers to it";
    else if (op->state == GTM_OPERATION_PARKED) {
        if (now.group.view.own->asks)
            add_approval(d, &now.world, item, ways_out);
        add_ways_out(ways_out, &now.world, who);
    } else if (repl_decide(&now.world, &change))
        waits = "a controller is to take the next step, which is due";
    gtm_json_add_text(item, "waits_for", waits);
}

/* who: would take the ways out. */
static void add_outlook(const struct gtm_api_parts *d, const struct gtm_operation *op,
                        const char *who, struct gtm_json *item)
{
    struct gtm_plans *plans = GTM_MODULE(d, plans);
    struct gtm_json *ways_out = gtm_json_add_array(item, "ways_out");
    if (!gtm_operation_ended(op) && gtm_api_operation_group(op))
        add_group_outlook(d, op, who, item, ways_out);
    else if (!gtm_operation_ended(op) && gtm_api_is_shift(op))
        gtm_api_shift_outlook(d, op, item, ways_out);
    else if (!gtm_operation_ended(op) && gtm_api_is_drill(op))
        gtm_api_drill_outlook(d, op, item, ways_out);
    else if (plans && !strcmp(op->kind, policy_plan_machine.kind))
        gtm_plans_describe_run(plans, op, item, ways_out);
    else if (gtm_region_machine(op))
        gtm_api_region_outlook(d, op, item, ways_out);
    else
        gtm_json_add_null(item, "waits_for");
}

struct gtm_json *gtm_api_operation_brief(const struct gtm_api_parts *d,
                                         const struct gtm_operation *op)
{
    struct gtm_json *item = head_json(op, gtm_wall_ms(d->common));
    if (op->state == GTM_OPERATION_PARKED)
        add_outlook(d, op, "an operator", item);
    return item;
}

void gtm_api_get_operation(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    int64_t now_ms = gtm_wall_ms(d->common);
    char who[GTM_API_OWNER_MAX];
    struct gtm_operation op;
    if (!gtm_api_find_operation(req, &op))
        return;
    struct gtm_json *item = head_json(&op, now_ms);
    char trace[GTM_TRACE_ID_BYTES];
    bool traced = d->now->node->traces.url && gtm_trace_id(op.id, op.parent, trace);
    gtm_json_add_str(item, "trace_id", traced ? trace : NULL);
    add_steps(item, &op, now_ms);
    add_loss(d, &op, item);
    struct gtm_json *clients = gtm_groups_clients_json(d->groups, &op);
    if (clients)
        gtm_json_add(item, "clients", clients);
    gtm_groups_add_proxies(d->groups, &op, item);
    gtm_api_owner(req, who);
    add_outlook(d, &op, who, item);
    gtm_api_item(req, 200, "Operation", item);
}

void gtm_api_get_operations(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct search search = {.subject = gtm_api_query(req, "subject")};
    uint64_t limit = 0;
    if (!gtm_api_query_u64(req, "limit", LIST_MAX, 1, LIST_MAX, &limit) ||
        !search_journal(req, &search))
        return;
    struct gtm_json *items = gtm_json_array();
    for (size_t i = 0; i < search.count && i < limit; i++) {
        struct gtm_operation op;
        struct gtm_error err = {0};
        int64_t revision;
        if (!gtm_journal_get(d->store, id_at(&search, i), &op, &revision, &err)) {
            gtm_json_append(items, head_json(&op, gtm_wall_ms(d->common)));
            continue;
        }
        struct gtm_json *one = gtm_json_append_object(items);
        gtm_json_add_str(one, "id", id_at(&search, i));
        gtm_json_add_str(one, "state", "UNREADABLE");
        gtm_json_add_str(one, "why", err.text);
    }
    gtm_buf_fini(&search.rows);
    gtm_api_list(req, "OperationList", items);
}

/* Catches up first if the operation is unknown here, or is the run of a plan, whose state decides
 * what it accepts. Commands for the others must not wait for etcd. */
static void command(struct gtm_api_req *req, void (*handler)(struct gtm_api_req *req))
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *name = gtm_api_path(req, "operation");
    struct gtm_operation op;
    int rc = gtm_journal_get(d->store, name, &op, &(int64_t){0}, NULL);
    if (rc ? rc == GTM_ENOTFOUND && !gtm_api_group_known(d, name)
           : !gtm_operation_ended(&op) && strcmp(op.kind, policy_plan_machine.kind) == 0)
        gtm_api_catch_up(req, handler);
    else
        handler(req);
}

void gtm_api_post_operation_resume(struct gtm_api_req *req)
{
    command(req, gtm_api_resume_operation);
}

void gtm_api_post_operation_abort(struct gtm_api_req *req)
{
    command(req, gtm_api_abort_operation);
}
