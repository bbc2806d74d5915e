/* SPDX-License-Identifier: Apache-2.0
 *
 * The driver exec: each verb of managed.h is a run of the program that the node file names. The
 * request is on its standard input, and for scripts also in its environment. gtm/base/child.h
 * bounds it, on a loop that is the driver's own and turns only while a program runs.
 */
#include "replication/driver/exec_formats.h"

#include "gtm/base/child.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define INSPECT_MS 5000u
#define CANCEL_MS  20u
#define ENV_MAX    10

struct exec {
    const struct gtm_node_member *member;
    struct gtm_loop *loop;
    struct gtm_timer *timer;
    /* Of the run. */
    const struct repl_call *call;
    struct gtm_child *child;
    struct gtm_buf out;
    bool cut, ended;
    struct gtm_error err; /* code 0: its status was 0 */
};

static bool lacks_inspection(const struct exec *x)
{
    return x->member->begins_as != GTM_BEGINS_AS_LOOK_SAYS;
}

static void on_end(void *arg, const struct gtm_child_result *result)
{
    struct exec *x = arg;
    char text[REPL_TEXT_BYTES];
    gtm_buf_add(&x->out, result->out, result->out_len);
    x->cut = result->cut;
    x->ended = result->code == GTM_OK && result->status >= 0 && !x->out.failed;
    repl_exec_quote(result->text, text, sizeof(text));
    if (result->status != 0)
        gtm_error_set(&x->err, result->code ? result->code : GTM_EIO, "%s", text);
    else if (x->out.failed)
        gtm_error_nomem(&x->err);
    x->child = NULL;
    gtm_loop_stop(x->loop);
}

static void on_timer(void *arg)
{
    struct exec *x = arg;
    if (!x->child)
        return;
    if (!repl_is_cancelled(x->call)) {
        gtm_timer_start(x->timer, CANCEL_MS);
        return;
    }
    gtm_child_cancel(x->child);
    x->child = NULL;
    gtm_error_set(&x->err, GTM_ESTATE, "its program was killed: what it did is wanted no more");
    gtm_loop_stop(x->loop);
}

/* Returns how many; each is NULL without memory. */
static size_t make_env(const struct exec *x, const struct repl_managed_task *task,
                       char *env[ENV_MAX])
{
    const struct repl_spec *spec = x->call->spec;
    const struct repl_member *me = &spec->members[x->call->me];
    size_t count = 0;
    env[count++] = gtm_asprintf("GTM_GROUP=%s", spec->name);
    env[count++] = gtm_asprintf("GTM_MEMBER=%s", me->name);
    env[count++] = gtm_asprintf("GTM_HOST=%s", me->host);
    env[count++] = gtm_asprintf("GTM_PORT=%u", me->port);
    if (task)
        env[count++] = gtm_asprintf("GTM_EPOCH=%" PRId64, task->action->epoch);
    if (!task || task->verb != REPL_VERB_FOLLOW)
        return count;
    const struct repl_member *to = &spec->members[task->action->member];
    env[count++] = gtm_asprintf("GTM_TO=%s", to->name);
    env[count++] = gtm_asprintf("GTM_TO_HOST=%s", to->host);
    env[count++] = gtm_asprintf("GTM_TO_PORT=%u", to->port);
    env[count++] = gtm_asprintf("GTM_DISCARD=%d", repl_exec_discards(task, lacks_inspection(x)));
    return count;
}

static int start_program(struct exec *x, const struct repl_managed_task *task)
{
    const struct gtm_node_member *member = x->member;
    const char *slash = strrchr(member->program, '/');
    char *env[ENV_MAX] = {NULL}, *request = repl_exec_request(x->call, task, lacks_inspection(x));
    const char **argv = (const char **)gtm_calloc(member->args_count + 3, sizeof(*argv));
    size_t count = make_env(x, task, env);
    int rc = argv && request ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; i < count; i++)
        rc = env[i] ? rc : GTM_ENOMEM;
    if (rc == GTM_OK) {
        argv[0] = slash ? slash + 1 : member->program;
        for (size_t i = 0; i < member->args_count; i++)
            argv[i + 1] = member->args[i];
        argv[member->args_count + 1] = task ? repl_managed_verb_names[task->verb] : "look";
        const struct gtm_child_ask ask = {
            .path = member->program,
            .argv = argv,
            .env = (const char *const *)env,
            .input = request,
            .input_len = strlen(request),
            .out_max = REPL_EXEC_ANSWER_BYTES,
            .timeout_ms = task || member->timeout_ms < INSPECT_MS ? member->timeout_ms : INSPECT_MS,
            .done = on_end,
            .arg = x};
        rc = gtm_child_start(x->loop, &ask, &x->child);
    }
    for (size_t i = 0; i < count; i++)
        gtm_free(env[i]);
    gtm_free(request);
    gtm_free((void *)argv);
    return rc;
}

/* task is NULL for an inspection. */
static void run_program(struct exec *x, const struct repl_call *call,
                        const struct repl_managed_task *task)
{
    gtm_buf_fini(&x->out);
    x->err = (struct gtm_error){0};
    x->cut = x->ended = false;
    x->call = call;
    int rc = start_program(x, task);
    if (rc == GTM_OK) {
        gtm_timer_start(x->timer, CANCEL_MS);
        rc = gtm_loop_run(x->loop);
        gtm_timer_stop(x->timer);
        gtm_child_cancel(x->child);
        x->child = NULL;
    }
    if (rc != GTM_OK)
        gtm_error_set(&x->err, rc, "its program cannot be run now: %s", gtm_err_text(rc));
}

/* A whole answer counts, whatever the status: tools that a script calls have their own ideas. */
static void inspect(void *store, const struct repl_call *call, struct repl_observation *ret,
                    struct repl_findings *ret_findings)
{
    struct exec *x = store;
    struct gtm_error wrong = {0};
    run_program(x, call, NULL);
    if (x->cut)
        gtm_error_set(&wrong, GTM_ELIMIT, "it has printed more than 64 KiB");
    else if (x->ended && repl_exec_read_inspection(x->out.data ? x->out.data : "", x->out.len,
                                                   call->spec, ret, ret_findings, &wrong) == GTM_OK)
        return;
    char text[2 * GTM_ERROR_TEXT_BYTES];
    if (!x->err.code)
        snprintf(text, sizeof(text), "look: %s: fix its program", wrong.text);
    else
        snprintf(text, sizeof(text), "look: %s%s", x->err.text,
                 x->ended && !x->out.len ? ". For a program without look, give `begins_as`" : "");
    repl_exec_quote(text, ret_findings->error, sizeof(ret_findings->error));
}

static int act(void *store, const struct repl_call *call, struct repl_managed_task *task,
               struct gtm_error *err)
{
    struct exec *x = store;
    char message[REPL_TEXT_BYTES];
    run_program(x, call, task);
    repl_exec_read_result(x->out.data ? x->out.data : "", x->out.len, task, message);
    if (!x->err.code)
        return GTM_OK;
    return gtm_error_set(err, x->err.code, "%s%s%s", x->err.text, message[0] ? ": " : "", message);
}

static void inspect_without_program(void *store, const struct repl_call *call,
                                    struct repl_observation *ret,
                                    struct repl_findings *ret_findings)
{
    (void)store;
    (void)call;
    (void)ret;
    snprintf(ret_findings->error, sizeof(ret_findings->error),
             "its agent has no program for it: give `program` in its file, and restart it");
}

static int act_without_program(void *store, const struct repl_call *call,
                               struct repl_managed_task *task, struct gtm_error *err)
{
    (void)store;
    (void)call;
    (void)task;
    return gtm_error_set(err, GTM_EINVAL, "its agent has no program for it");
}

static void close_store(void *store)
{
    struct exec *x = store;
    gtm_timer_free(x->timer);
    gtm_loop_free(x->loop);
    gtm_buf_fini(&x->out);
    gtm_free(x);
}

struct repl_driver *repl_exec_open(const struct repl_driver_opts *opts)
{
    static const struct repl_managed_ops inspecting = {
        .inspect = inspect, .act = act, .close = close_store};
    static const struct repl_managed_ops blind = {.act = act, .close = close_store};
    static const struct repl_managed_ops none = {
        .inspect = inspect_without_program, .act = act_without_program, .close = close_store};
    struct exec *x = gtm_calloc(1, sizeof(*x));
    if (!x)
        return NULL;
    x->member = opts->member;
    x->loop = gtm_loop_new();
    x->timer = x->loop ? gtm_timer_new(x->loop, on_timer, x) : NULL;
    if (x->timer)
        return repl_managed_open(opts,
                                 !x->member->program   ? &none
                                 : lacks_inspection(x) ? &blind
                                                       : &inspecting,
                                 x);
    close_store(x);
    return NULL;
}
