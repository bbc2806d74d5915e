/* SPDX-License-Identifier: Apache-2.0
 *
 * See runner.h.
 */
#include "gtm/operations/runner.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define TICK_MS           200u
#define FAILURES_A_MINUTE 10u

struct gtm_runner {
    const struct gtm_host *host;
    struct gtm_runner_opts opts;
    struct gtm_timer *tick;
    struct gtm_map *tasks; /* by the id of the operation */
    struct gtm_task own;
    unsigned pending;
    struct gtm_log_limit failures;
};

void gtm_runner_failed(struct gtm_runner *runner, const char *id, const char *why)
{
    uint64_t more;
    if (gtm_log_allow(&runner->failures, gtm_mono_ms(runner->host->common), FAILURES_A_MINUTE,
                      &more))
        gtm_log(GTM_LOG_WARN, runner->opts.name, runner->opts.failed, gtm_kv_str("why", why),
                gtm_kv_int("more", more), gtm_kv_operation(id));
}

struct gtm_audit_entry gtm_runner_entry(const struct gtm_operation *op)
{
    static const char *const verbs[GTM_OPERATION_STATES] = {NULL, "operation parked",
                                                            "operation done", "operation aborted"};
    return (struct gtm_audit_entry){.who = "gtmd",
                                    .role = "gtmd",
                                    .verb = verbs[op->state],
                                    .why = op->why[0] ? op->why : op->id};
}

/* --- commits --- */

void *gtm_task_pending(struct gtm_task *task)
{
    task->pending++;
    task->runner->pending++;
    return task;
}

void gtm_task_answered(void *task, int code, const struct gtm_error *err)
{
    struct gtm_task *t = task;
    if (code && code != GTM_ECONFLICT)
        gtm_runner_failed(t->runner, t->id[0] ? t->id : NULL,
                          err && err->text[0] ? err->text : gtm_err_text(code));
    t->runner->pending--;
    if (--t->pending == 0)
        gtm_timer_soon(t->runner->tick, code || t->runner->opts.paced ? TICK_MS : 0);
}

void gtm_task_committed(void *task, const struct gtm_store_result *result)
{
    gtm_task_answered(task, result->code, result->err);
}

void gtm_task_sent(struct gtm_task *task, int rc)
{
    if (rc)
        gtm_task_answered(task, rc, NULL);
}

void gtm_task_write(struct gtm_task *task, const struct gtm_doc_write *write)
{
    gtm_task_sent(task, gtm_doc_commit(task->runner->host->store, write, gtm_task_committed,
                                       gtm_task_pending(task)));
}

struct gtm_task *gtm_runner_own(struct gtm_runner *runner)
{
    return &runner->own;
}

unsigned gtm_runner_pending(const struct gtm_runner *runner)
{
    return runner->pending;
}

/* --- turns --- */

static void free_task(void *arg)
{
    struct gtm_task *task = arg;
    if (task->runner->opts.forget)
        task->runner->opts.forget(task->memory);
    gtm_free(task);
}

/* The module's memory follows the task in the same allocation. */
static struct gtm_task *new_task(struct gtm_runner *runner, const char id[GTM_OPERATION_ID_BYTES])
{
    struct gtm_task *task =
        gtm_map_put_new(runner->tasks, id, sizeof(*task) + runner->opts.memory_bytes);
    if (!task)
        return NULL;
    *task = (struct gtm_task){.runner = runner, .ctx = runner->opts.ctx, .memory = task + 1};
    snprintf(task->id, sizeof(task->id), "%s", id);
    snprintf(task->key, sizeof(task->key), GTM_OPERATION_PREFIX "%s", id);
    return task;
}

void *gtm_runner_memory(const struct gtm_runner *runner, const char *id)
{
    const struct gtm_task *task = gtm_map_get(runner->tasks, id);
    return task ? task->memory : NULL;
}

static int visit(void *arg, const struct gtm_store_entry *run)
{
    struct gtm_runner *runner = arg;
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_store_entry op;
    if (!gtm_journal_running(runner->host->store, run->key + strlen(GTM_RUN_PREFIX), id))
        return 0;
    struct gtm_task *task = gtm_map_get(runner->tasks, id);
    task = task ? task : new_task(runner, id);
    if (!task)
        return GTM_ENOMEM;
    if (task->pending)
        return 0;
    int64_t revision = gtm_store_get(runner->host->store, task->key, &op) ? 0 : op.revision;
    if (task->same.expect != revision)
        task->seen_ms = gtm_mono_ms(runner->host->common);
    task->same =
        (struct gtm_store_change){.kind = GTM_STORE_CHECK, .key = task->key, .expect = revision};
    runner->opts.turn(task);
    return 0;
}

static void on_tick(void *arg)
{
    struct gtm_runner *runner = arg;
    const struct gtm_host *host = runner->host;
    struct gtm_store_status status = {.ok = true};
    char prefix[GTM_STORE_KEY_MAX];
    void *task;
    if (!host->serves(host->ctx) || runner->own.pending)
        return;
    if (host->in_cluster && !runner->opts.without_store)
        gtm_store_status(host->store, &status);
    /* No time-out may run out while this node cannot hear the others, so seen_ms starts again. */
    for (size_t it = 0; !status.ok && gtm_map_next(runner->tasks, &it, NULL, &task);)
        ((struct gtm_task *)task)->same.expect = GTM_STORE_ABSENT;
    snprintf(prefix, sizeof(prefix), GTM_RUN_PREFIX "%s", runner->opts.subjects);
    int rc = status.ok ? gtm_store_list(host->store, prefix, visit, runner) : GTM_OK;
    if (rc)
        gtm_runner_failed(runner, NULL, gtm_err_text(rc));
}

void gtm_runner_wake(struct gtm_runner *runner)
{
    gtm_timer_soon(runner->tick, 0);
}

void gtm_task_again(struct gtm_task *task)
{
    gtm_timer_soon(task->runner->tick, TICK_MS);
}

static void on_change(void *runner, const struct gtm_store_entry *entry)
{
    (void)entry;
    gtm_runner_wake(runner);
}

bool gtm_runner_watch(struct gtm_runner *runner, const char *prefix)
{
    return gtm_store_watch(runner->host->store, prefix, on_change, runner) != NULL;
}

/* It forgets at most one ended operation a second, since that changes the map. */
void gtm_runner_second(struct gtm_runner *runner)
{
    void *value;
    for (size_t it = 0; gtm_map_next(runner->tasks, &it, NULL, &value);) {
        const struct gtm_task *task = value;
        struct gtm_operation op;
        int rc = gtm_journal_get(runner->host->store, task->id, &op, &(int64_t){0}, NULL);
        if (!task->pending && (rc ? rc == GTM_ENOTFOUND : gtm_operation_ended(&op))) {
            gtm_map_remove(runner->tasks, task->id);
            free_task(value);
            break;
        }
    }
    on_tick(runner);
}

void gtm_runner_free(struct gtm_runner *runner)
{
    if (!runner)
        return;
    gtm_map_free(runner->tasks, free_task);
    gtm_timer_free(runner->tick);
    gtm_free(runner);
}

struct gtm_runner *gtm_runner_new(const struct gtm_host *host, const struct gtm_runner_opts *opts)
{
    struct gtm_runner *runner = gtm_malloc(sizeof(*runner));
    if (!runner)
        return NULL;
    *runner = (struct gtm_runner){.host = host, .opts = *opts, .own.runner = runner};
    runner->tick = gtm_timer_new(host->loop, on_tick, runner);
    runner->tasks = gtm_map_new();
    if (runner->tick && runner->tasks)
        return runner;
    gtm_runner_free(runner);
    return NULL;
}
