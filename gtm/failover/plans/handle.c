/* SPDX-License-Identifier: Apache-2.0
 *
 * The dead man's switch for hooks at level fault. Before a node calls such a hook, it saves the
 * undo call in data_dir. The leader renews "plan/alive" while it attends to the run. A node that
 * sees no renewal for hold_ms, on its boot-time clock, calls the undos by itself, the last one
 * first. It needs neither leader nor store for that, and rolls the run back when it can. See
 * plans_int.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/failover/plans/plans_int.h"

#include <stdio.h>
#include <string.h>

#define FILE_NAME      "undo.json" /* {"v":1,"undos":[call spec with hold_ms and undone, …]} */
#define FILE_BYTES_MAX (16u << 20)
#define ALIVE_KEY      "plan/alive"
#define UNDOS_MAX      (2 * POLICY_PLAN_STEPS_MAX)
#define RENEW_MS       3000u
#define RESTART_MS     15000u /* after a start: to hear from a leader that goes on */
#define AGAIN_MS       10000u /* after an undo that has failed */

struct undo {
    struct gtm_json *errand;
    uint64_t due_ms;                /* boot-time */
    char trouble[PLANS_TEXT_BYTES]; /* of this node's last try */
};

struct plans__handle {
    struct gtm_plans *plans;
    bool loaded, unsaved, telling;
    struct gtm_doc alive; /* the last renewal that was seen */
    uint64_t renewed_ms;  /* by this node; boot-time */
    struct plans__call *call;
    size_t calling; /* the index of that call's undo */
    size_t count;
    struct undo undos[UNDOS_MAX];
};

static const char *told(const struct gtm_json *errand, const char *key)
{
    return gtm_json_str(gtm_json_get(errand, "told"), key, "");
}

static uint64_t hold_of(const struct gtm_json *errand)
{
    int64_t ms = gtm_json_i64(errand, "hold_ms", 0);
    return ms > 0 && ms < GTM_PRACTICE_HOLD_MS ? (uint64_t)ms : GTM_PRACTICE_HOLD_MS;
}

static bool is_undone(const struct undo *u)
{
    return gtm_json_bool(u->errand, "undone", false);
}

static void drop(struct plans__handle *h, size_t i)
{
    if (h->call && h->calling == i) {
        plans__call_end(h->call);
        h->call = NULL;
    }
    h->calling -= h->calling > i;
    gtm_json_free(h->undos[i].errand);
    memmove(&h->undos[i], &h->undos[i + 1], (--h->count - i) * sizeof(*h->undos));
    h->unsaved = true;
}

/* --- the file --- */

static int save(struct plans__handle *h, struct gtm_error *err)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "v", 1);
    struct gtm_json *list = gtm_json_add_array(root, "undos");
    for (size_t i = 0; i < h->count; i++)
        gtm_json_append(list, gtm_json_copy(h->undos[i].errand));
    char *text = gtm_json_print(root, false);
    char *path = gtm_fs_join(h->plans->host->now->node->data_dir, FILE_NAME);
    int rc = text && path ? gtm_fs_write_atomic(path, text, strlen(text), 0600, err)
                          : gtm_error_set(err, GTM_ENOMEM, "out of memory");
    h->unsaved = rc != GTM_OK;
    gtm_free(path);
    gtm_free(text);
    gtm_json_free(root);
    return rc;
}

static void load(struct plans__handle *h)
{
    struct gtm_error err = {0};
    char *path = gtm_fs_join(h->plans->host->now->node->data_dir, FILE_NAME), *text = NULL;
    size_t len = 0;
    int rc = path ? gtm_fs_read(path, FILE_BYTES_MAX, &text, &len, &err) : GTM_ENOMEM;
    struct gtm_json *root = rc ? NULL : gtm_json_parse(text, len, &err);
    const struct gtm_json *list = gtm_json_get(root, "undos");
    if (rc != GTM_ENOTFOUND && gtm_json_type(list) != GTM_JSON_ARRAY)
        gtm_log(
            GTM_LOG_ERROR, "plans",
            "what a drill's hooks have done is not known to this node: see that no fault is left",
            gtm_kv_str("file", path ? path : FILE_NAME),
            gtm_kv_str("why", err.text[0] ? err.text : "it has no list undos"));
    for (const struct gtm_json *e = gtm_json_first(list); e && h->count < UNDOS_MAX;
         e = gtm_json_next(e))
        h->undos[h->count++] =
            (struct undo){.errand = gtm_json_copy(e), .due_ms = gtm_boot_ms() + RESTART_MS};
    gtm_doc_follow(&h->alive, h->plans->host->store, ALIVE_KEY);
    h->loaded = true;
    gtm_json_free(root);
    gtm_free(text);
    gtm_free(path);
}

bool plans__handle_arm(struct plans__handle *h, struct gtm_json *errand, int64_t hold_ms,
                       char why[PLANS_TEXT_BYTES])
{
    struct gtm_error err = {0};
    if (!h->loaded)
        load(h);
    for (size_t i = h->count; errand && i-- > 0;)
        if (strcmp(told(h->undos[i].errand, "key"), told(errand, "key")) == 0)
            drop(h, i); /* of an earlier try */
    if (!errand || h->count == UNDOS_MAX) {
        policy_plan_say(why, "%s",
                        errand ? "too many undos of earlier drills are owed: gtmctl problems"
                               : "out of memory");
        gtm_json_free(errand);
        return false;
    }
    gtm_json_add_i64(errand, "hold_ms", hold_ms);
    h->undos[h->count++] =
        (struct undo){.errand = errand, .due_ms = gtm_boot_ms() + hold_of(errand)};
    int rc = save(h, &err);
    policy_plan_say(why, "its undo cannot be written into data_dir: %s", err.text);
    return rc == GTM_OK;
}

/* --- renewals --- */

void plans__handle_renew(const struct plans__run *r)
{
    struct plans__handle *h = r->plans->handle;
    char text[PLANS_KEY_BYTES];
    if (r->record.level != GTM_DRILL_FAULT || gtm_boot_ms() - h->renewed_ms < RENEW_MS)
        return;
    h->renewed_ms = gtm_boot_ms();
    snprintf(text, sizeof(text), "{\"v\":1,\"operation\":\"%s\"}", r->op.id);
    /* lint: late — the leader's guard: one that is gone must not prolong a fault. */
    gtm_docs_write(
        &r->plans->docs,
        &(struct gtm_doc_write){
            .key = ALIVE_KEY, .text = text, .expect = GTM_STORE_ANY, .lead = &r->plans->host->lead},
        NULL, NULL);
}

static void hear_renewal(struct plans__handle *h)
{
    if (!gtm_doc_follow(&h->alive, h->plans->host->store, ALIVE_KEY))
        return;
    for (struct undo *u = h->undos; u < h->undos + h->count; u++)
        if (strcmp(told(u->errand, "operation"), gtm_json_str(h->alive.json, "operation", "")) == 0)
            u->due_ms = gtm_boot_ms() + hold_of(u->errand);
}

/* --- what the run knows --- */

static void on_told(void *arg, const struct gtm_store_result *result)
{
    (void)result; /* the next second reads what is there */
    ((struct plans__handle *)arg)->telling = false;
}

/* A drill whose fault is gone must not go on, and pass. */
static void send_back(struct plans__handle *h, struct plans__run *r, const struct undo *u)
{
    struct gtm_store_status status;
    char why[PLANS_TEXT_BYTES];
    gtm_store_status(h->plans->host->store, &status);
    if (h->telling || (h->plans->opts.groups && !status.ok) ||
        plans__read(r, told(u->errand, "operation"), NULL))
        return;
    policy_plan_say(why, "the drill was not renewed, so node %s has undone step %s",
                    h->plans->host->now->node->name, told(u->errand, "step"));
    policy_plan_go_back(&r->record, why);
    policy_plan_turn(&r->turn, &r->op);
    h->telling = plans__commit(r, NULL, NULL, on_told, h) == GTM_OK;
}

/* Returns whether the undo can be forgotten. If the store has lost the run, it must be called
 * first. */
static bool is_settled(struct plans__handle *h, struct plans__run *r, const struct undo *u)
{
    const unsigned settled =
        1u << POLICY_PLAN_UNDONE | 1u << POLICY_PLAN_STAYS | 1u << POLICY_PLAN_CANCELLED;
    if (gtm_plans_record(h->plans, told(u->errand, "operation"), &r->record, NULL))
        return is_undone(u);
    for (const struct policy_plan_at *at = r->record.steps; at < r->record.steps + r->record.count;
         at++)
        if (strcmp(at->name, told(u->errand, "step")) == 0 && policy_plan_is(at, settled))
            return true;
    if (!is_undone(u) || r->record.back)
        return is_undone(u);
    send_back(h, r, u);
    return false;
}

static void drop_settled(struct plans__handle *h)
{
    for (size_t i = h->count; i-- > 0;) {
        struct plans__run *r = h->call && h->calling == i ? NULL : plans__run_new(h->plans);
        if (r && is_settled(h, r, &h->undos[i]))
            drop(h, i);
        plans__run_free(r);
    }
}

/* --- calling undos without the run --- */

static void take_answer(struct plans__handle *h)
{
    struct undo *u = &h->undos[h->calling];
    char text[PLANS_TEXT_BYTES], cause[PLANS_TEXT_BYTES], subject[PLANS_KEY_BYTES];
    enum policy_plan_answer answer = plans__call_answer(h->call, text);
    if (answer == POLICY_PLAN_SILENT)
        return;
    plans__call_end(h->call);
    h->call = NULL;
    bool well = answer == POLICY_PLAN_YES, news = well || !u->trouble[0];
    policy_plan_say(cause,
                    "operation %s was not renewed, so this node has called the undo of step %s: %s",
                    told(u->errand, "operation"), told(u->errand, "step"), text);
    policy_plan_say(u->trouble, "%s", well ? "" : cause);
    u->due_ms = gtm_boot_ms() + AGAIN_MS;
    if (well)
        gtm_json_add_bool(gtm_json_without(u->errand, "undone"), "undone", true);
    h->unsaved |= well;
    if (news)
        gtm_events_add(h->plans->host->events,
                       &(struct gtm_event){.type = GTM_EVENT_OPERATION_CHANGED,
                                           .level = well ? GTM_LOG_WARN : GTM_LOG_ERROR,
                                           .subject = plans__key(GTM_PLAN_SUBJECT,
                                                                 told(u->errand, "plan"), subject),
                                           .to = well ? "undone" : "stuck",
                                           .cause = cause});
}

/* One at a time. One that has failed goes behind those that have not been tried. */
static void call_next(struct plans__handle *h)
{
    uint64_t now_ms = gtm_boot_ms();
    const struct undo *next = NULL;
    for (const struct undo *u = h->undos; u < h->undos + h->count; u++)
        if (!is_undone(u) && u->due_ms <= now_ms &&
            (!next || !u->trouble[0] || (next->trouble[0] && u->due_ms < next->due_ms)))
            next = u;
    if (!next)
        return;
    struct plans__charge *charge =
        gtm_runner_memory(h->plans->runner, told(next->errand, "operation"));
    if (plans__calls_undo(charge))
        return; /* the run's own, from before etcd was lost; it ends by its timeout */
    plans__calls_stop(charge);
    h->calling = (size_t)(next - h->undos);
    h->call = plans__call_start(h->plans, next->errand);
}

void plans__handle_look(struct plans__handle *h)
{
    struct gtm_error err = {0};
    if (!h->loaded)
        load(h);
    hear_renewal(h);
    if (h->call)
        take_answer(h);
    drop_settled(h);
    if (!h->call)
        call_next(h);
    if (h->unsaved && save(h, &err))
        gtm_runner_failed(h->plans->runner, NULL, err.text);
}

void plans__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_plans *plans = self;
    for (size_t i = 0; i < plans->handle->count; i++) {
        const struct undo *u = &plans->handle->undos[i];
        char subject[PLANS_KEY_BYTES];
        if (!u->trouble[0])
            continue;
        plans__key(GTM_PLAN_SUBJECT, told(u->errand, "plan"), subject);
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "DrillUndoFails", subject,
                "remove the fault by hand, and fix the undo; the node retries it every 10 s", 0},
            "%s", u->trouble);
        return;
    }
}

struct plans__handle *plans__handle_new(struct gtm_plans *plans)
{
    struct plans__handle *h = gtm_calloc(1, sizeof(*h));
    if (h)
        h->plans = plans;
    return h;
}

void plans__handle_free(struct plans__handle *h)
{
    if (!h)
        return;
    while (h->count)
        drop(h, h->count - 1);
    gtm_json_free(h->alive.json);
    gtm_free(h);
}
