/* SPDX-License-Identifier: Apache-2.0
 *
 * The dead man's switch for hooks at level fault. Before a node calls such a hook, it saves the
 * undo call in data_dir. The leader renews "plan/alive" while it attends to the run. A node that
 * sees no renewal for hold_ms, on its boot-time clock, calls the undos by itself, the last one
 * first. It needs neither leader nor store for that, and rolls the run back when it can. See
 * plans_int.h.
 */
#include "gtm/base/fs.h"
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
    struct gtm_json *spec;
    uint64_t due_ms;              /* boot-time */
    char error[PLANS_TEXT_BYTES]; /* of this node's last try */
};

struct plans__deadman {
    struct gtm_plans *plans;
    bool loaded, unsaved, committing;
    struct gtm_doc alive; /* the last renewal that was seen */
    uint64_t renewed_ms;  /* by this node; boot-time */
    struct plans__call *call;
    size_t calling; /* the index of that call's undo */
    size_t count;
    struct undo undos[UNDOS_MAX];
};

static const char *payload_str(const struct gtm_json *spec, const char *key)
{
    return gtm_json_str(gtm_json_get(spec, "told"), key, "");
}

static uint64_t hold_ms_of(const struct gtm_json *spec)
{
    int64_t ms = gtm_json_i64(spec, "hold_ms", 0);
    return ms > 0 && ms < GTM_PRACTICE_HOLD_MS ? (uint64_t)ms : GTM_PRACTICE_HOLD_MS;
}

static bool is_undone(const struct undo *u)
{
    return gtm_json_bool(u->spec, "undone", false);
}

static void drop_undo(struct plans__deadman *d, size_t i)
{
    if (d->call && d->calling == i) {
        plans__call_end(d->call);
        d->call = NULL;
    }
    d->calling -= d->calling > i;
    gtm_json_free(d->undos[i].spec);
    memmove(&d->undos[i], &d->undos[i + 1], (--d->count - i) * sizeof(*d->undos));
    d->unsaved = true;
}

/* --- the file --- */

static int save_undos(struct plans__deadman *d, struct gtm_error *err)
{
    struct gtm_json *root = gtm_codec_document();
    struct gtm_json *list = gtm_json_add_array(root, "undos");
    for (size_t i = 0; i < d->count; i++)
        gtm_json_append(list, gtm_json_copy(d->undos[i].spec));
    char *text = gtm_json_take(root);
    char *path = gtm_fs_join(d->plans->host->now->node->data_dir, FILE_NAME);
    int rc = text && path ? gtm_fs_write_atomic(path, text, strlen(text), 0600, err)
                          : gtm_error_nomem(err);
    d->unsaved = rc != GTM_OK;
    gtm_free(path);
    gtm_free(text);
    return rc;
}

static void load_undos(struct plans__deadman *d)
{
    struct gtm_error err = {0};
    char *path = gtm_fs_join(d->plans->host->now->node->data_dir, FILE_NAME), *text = NULL;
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
    for (const struct gtm_json *e = gtm_json_first(list); e && d->count < UNDOS_MAX;
         e = gtm_json_next(e))
        d->undos[d->count++] =
            (struct undo){.spec = gtm_json_copy(e), .due_ms = gtm_boot_ms() + RESTART_MS};
    gtm_doc_follow(&d->alive, d->plans->host->store, ALIVE_KEY);
    d->loaded = true;
    gtm_json_free(root);
    gtm_free(text);
    gtm_free(path);
}

bool plans__deadman_arm(struct plans__deadman *d, struct gtm_json *spec, int64_t hold_ms,
                        char why[PLANS_TEXT_BYTES])
{
    struct gtm_error err = {0};
    if (!d->loaded)
        load_undos(d);
    for (size_t i = d->count; spec && i-- > 0;)
        if (strcmp(payload_str(d->undos[i].spec, "key"), payload_str(spec, "key")) == 0)
            drop_undo(d, i); /* of an earlier try */
    if (!spec || d->count == UNDOS_MAX) {
        policy_plan_fmt(why, "%s",
                        spec ? "too many undos of earlier drills are owed: gtmctl problems"
                             : "out of memory");
        gtm_json_free(spec);
        return false;
    }
    gtm_json_add_i64(spec, "hold_ms", hold_ms);
    d->undos[d->count++] = (struct undo){.spec = spec, .due_ms = gtm_boot_ms() + hold_ms_of(spec)};
    int rc = save_undos(d, &err);
    policy_plan_fmt(why, "its undo cannot be written into data_dir: %s", err.text);
    return rc == GTM_OK;
}

/* --- renewals --- */

void plans__deadman_renew(const struct plans__run *r)
{
    struct plans__deadman *d = r->plans->deadman;
    char text[PLANS_KEY_BYTES];
    if (r->record.level != GTM_DRILL_FAULT || gtm_boot_ms() - d->renewed_ms < RENEW_MS)
        return;
    d->renewed_ms = gtm_boot_ms();
    snprintf(text, sizeof(text), "{\"v\":1,\"operation\":\"%s\"}", r->op.id);
    /* lint: late — the leader's guard: one that is gone must not prolong a fault. */
    gtm_docs_write(
        &r->plans->docs,
        &(struct gtm_doc_write){
            .key = ALIVE_KEY, .text = text, .expect = GTM_STORE_ANY, .lead = &r->plans->host->lead},
        NULL, NULL);
}

static void read_renewal(struct plans__deadman *d)
{
    if (!gtm_doc_follow(&d->alive, d->plans->host->store, ALIVE_KEY))
        return;
    for (struct undo *u = d->undos; u < d->undos + d->count; u++)
        if (strcmp(payload_str(u->spec, "operation"),
                   gtm_json_str(d->alive.json, "operation", "")) == 0)
            u->due_ms = gtm_boot_ms() + hold_ms_of(u->spec);
}

/* --- what the run knows --- */

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    (void)result; /* the next second reads what is there */
    ((struct plans__deadman *)arg)->committing = false;
}

/* A drill whose fault is gone must not go on, and pass. */
static void roll_back_run(struct plans__deadman *d, struct plans__run *r, const struct undo *u)
{
    struct gtm_store_status status;
    char why[PLANS_TEXT_BYTES];
    gtm_store_status(d->plans->host->store, &status);
    if (d->committing || (d->plans->opts.groups && !status.ok) ||
        plans__read(r, payload_str(u->spec, "operation"), NULL))
        return;
    policy_plan_fmt(why, "the drill was not renewed, so node %s has undone step %s",
                    d->plans->host->now->node->name, payload_str(u->spec, "step"));
    policy_plan_roll_back(&r->record, why);
    policy_plan_turn(&r->turn, &r->op);
    d->committing = plans__commit(r, NULL, NULL, on_committed, d) == GTM_OK;
}

/* Returns whether the undo can be forgotten. If the store has lost the run, it must be called
 * first. */
static bool is_settled(struct plans__deadman *d, struct plans__run *r, const struct undo *u)
{
    const unsigned settled =
        1u << POLICY_PLAN_UNDONE | 1u << POLICY_PLAN_STAYS | 1u << POLICY_PLAN_CANCELLED;
    if (gtm_plans_record(d->plans, payload_str(u->spec, "operation"), &r->record, NULL))
        return is_undone(u);
    for (const struct policy_step_record *rec = r->record.steps;
         rec < r->record.steps + r->record.count; rec++)
        if (strcmp(rec->name, payload_str(u->spec, "step")) == 0 && policy_plan_is_in(rec, settled))
            return true;
    if (!is_undone(u) || r->record.back)
        return is_undone(u);
    roll_back_run(d, r, u);
    return false;
}

static void drop_settled(struct plans__deadman *d)
{
    for (size_t i = d->count; i-- > 0;) {
        struct plans__run *r = d->call && d->calling == i ? NULL : plans__run_new(d->plans);
        if (r && is_settled(d, r, &d->undos[i]))
            drop_undo(d, i);
        plans__run_free(r);
    }
}

/* --- calling undos without the run --- */

static void take_answer(struct plans__deadman *d)
{
    struct undo *u = &d->undos[d->calling];
    char text[PLANS_TEXT_BYTES], cause[PLANS_TEXT_BYTES], subject[PLANS_KEY_BYTES];
    enum policy_plan_answer answer = plans__call_answer(d->call, text);
    if (answer == POLICY_PLAN_UNANSWERED)
        return;
    plans__call_end(d->call);
    d->call = NULL;
    bool ok = answer == POLICY_PLAN_YES, news = ok || !u->error[0];
    policy_plan_fmt(cause,
                    "operation %s was not renewed, so this node has called the undo of step %s: %s",
                    payload_str(u->spec, "operation"), payload_str(u->spec, "step"), text);
    policy_plan_fmt(u->error, "%s", ok ? "" : cause);
    u->due_ms = gtm_boot_ms() + AGAIN_MS;
    if (ok)
        gtm_json_add_bool(gtm_json_without(u->spec, "undone"), "undone", true);
    d->unsaved |= ok;
    if (news)
        gtm_events_add(
            d->plans->host->events,
            &(struct gtm_event){
                .type = GTM_EVENT_OPERATION_CHANGED,
                .level = ok ? GTM_LOG_WARN : GTM_LOG_ERROR,
                .subject = plans__key(GTM_PLAN_SUBJECT, payload_str(u->spec, "plan"), subject),
                .to = ok ? "undone" : "stuck",
                .cause = cause});
}

/* One at a time. One that has failed goes behind those that have not been tried. */
static void call_next(struct plans__deadman *d)
{
    uint64_t now_ms = gtm_boot_ms();
    const struct undo *next = NULL;
    for (const struct undo *u = d->undos; u < d->undos + d->count; u++)
        if (!is_undone(u) && u->due_ms <= now_ms &&
            (!next || !u->error[0] || (next->error[0] && u->due_ms < next->due_ms)))
            next = u;
    if (!next)
        return;
    struct plans__tracked_run *tracked =
        gtm_runner_memory(d->plans->runner, payload_str(next->spec, "operation"));
    if (plans__is_undo_running(tracked))
        return; /* the run's own, from before etcd was lost; it ends by its timeout */
    plans__kill_programs(tracked);
    d->calling = (size_t)(next - d->undos);
    d->call = plans__call_start(d->plans, next->spec);
}

void plans__deadman_second(struct plans__deadman *d)
{
    struct gtm_error err = {0};
    if (!d->loaded)
        load_undos(d);
    read_renewal(d);
    if (d->call)
        take_answer(d);
    drop_settled(d);
    if (!d->call)
        call_next(d);
    if (d->unsaved && save_undos(d, &err))
        gtm_runner_failed(d->plans->runner, NULL, err.text);
}

void plans__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_plans *plans = self;
    for (size_t i = 0; i < plans->deadman->count; i++) {
        const struct undo *u = &plans->deadman->undos[i];
        char subject[PLANS_KEY_BYTES];
        if (!u->error[0])
            continue;
        plans__key(GTM_PLAN_SUBJECT, payload_str(u->spec, "plan"), subject);
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "DrillUndoFails", subject,
                "remove the fault by hand, and fix the undo; the node retries it every 10 s", 0},
            "%s", u->error);
        return;
    }
}

struct plans__deadman *plans__deadman_new(struct gtm_plans *plans)
{
    struct plans__deadman *d = gtm_calloc(1, sizeof(*d));
    if (d)
        d->plans = plans;
    return d;
}

void plans__deadman_free(struct plans__deadman *d)
{
    if (!d)
        return;
    while (d->count)
        drop_undo(d, d->count - 1);
    gtm_json_free(d->alive.json);
    gtm_free(d);
}
