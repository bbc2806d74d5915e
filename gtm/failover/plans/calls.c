/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls hooks: a URL, or a program in exec_dir. What they receive, and what their answers mean, is
 * in deploy/docs/reference/plans.md.
 */
#include "gtm/base/child.h"
#include "gtm/base/fs.h"
#include "gtm/base/http.h"
#include "gtm/base/http_login.h"
#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define ARGS_MAX       64
#define SECRET_BYTES   8192 /* of a file, in any encoding */
#define LOOK_AGAIN_MS  1000u
#define LOOK_HALTED_MS 10000u /* for a step that is blocked */
#define WHO_BYTES      128

struct plans__call {
    struct gtm_plans *plans;
    uint32_t serial;
    bool is_look, is_do, secret; /* secret: errors must not name its address */
    struct gtm_child *child;
    struct gtm_http_request *request;
    enum policy_plan_answer answer;
    uint64_t ended_ms; /* monotonic */
    char who[WHO_BYTES], text[PLANS_TEXT_BYTES];
};

/* --- addresses and keys --- */

/* One word of printable ASCII; new. NULL: why says what is wrong. Files stay on their node, so in a
 * cluster a path is relative to the node file. */
static char *read_secret(const struct gtm_plans *plans, const struct gtm_json *secret,
                         char why[PLANS_TEXT_BYTES])
{
    const struct gtm_in_force *now = plans->host->now;
    const char *file = gtm_json_str(secret, "file", "");
    char *dir = gtm_fs_dirname(now->node->has_etcd ? now->node->path : now->intent->path);
    char *path = dir ? gtm_fs_join(dir, file) : NULL, *text = NULL, *word = NULL;
    int rc = path ? gtm_fs_read_text(path, SECRET_BYTES, &text, NULL, NULL) : GTM_ENOMEM;
    const char *first = rc ? "" : text + strspn(text, " \t\r\n"), *end = first;
    while (*end > ' ' && *end < 0x7f)
        end++;
    if (end > first && !end[strspn(end, " \t\r\n")])
        word = gtm_strndup(first, (size_t)(end - first));
    policy_plan_fmt(why, "%s on node %s: %s", path ? path : file, now->node->name,
                    rc ? gtm_err_text(rc) : "it must hold one word, and nothing else");
    gtm_http_secret_free(text);
    gtm_free(path);
    gtm_free(dir);
    return word;
}

struct address {
    char *url, *bearer; /* a header, or NULL */
};

static void address_fini(struct address *a)
{
    gtm_http_secret_free(a->url);
    gtm_http_secret_free(a->bearer);
}

/* Returns false with why. The caller calls address_fini in either case. */
static bool read_address(const struct gtm_plans *plans, const struct gtm_json *what,
                         struct address *ret, char why[PLANS_TEXT_BYTES])
{
    const struct gtm_json *url = gtm_json_get(what, "url"), *key = gtm_json_get(what, "key");
    struct gtm_error err = {0};
    policy_plan_fmt(why, "out of memory");
    ret->url =
        gtm_json_as_str(url) ? gtm_strdup(gtm_json_as_str(url)) : read_secret(plans, url, why);
    ret->bearer = NULL;
    if (!ret->url)
        return false;
    if (gtm_form_url.parse(ret->url, NULL, &err)) {
        policy_plan_fmt(why, "%s must hold %s", gtm_json_str(url, "file", "url"),
                        gtm_form_url.what);
        return false;
    }
    char *token = key ? read_secret(plans, key, why) : NULL;
    ret->bearer = token ? gtm_asprintf("Authorization: Bearer %s", token) : NULL;
    gtm_http_secret_free(token);
    return !key || ret->bearer;
}

/* The program, or the host alone: paths and users of addresses may be secrets. */
static void describe_callee(const struct gtm_json *what, char out[WHO_BYTES])
{
    const char *url = gtm_json_str(what, "url", ""), *host = strstr(url, "//");
    if (!host) {
        snprintf(
            out, WHO_BYTES, "%s%.100s", gtm_json_get(what, "url") ? "the address in " : "",
            gtm_json_str(what, "program", gtm_json_str(gtm_json_get(what, "url"), "file", "")));
        return;
    }
    const char *end = host + 2 + strcspn(host + 2, "/?#"), *begin = end;
    while (begin > host + 2 && begin[-1] != '@')
        begin--;
    snprintf(out, WHO_BYTES, "%.*s", (int)(end - begin < 100 ? end - begin : 100), begin);
}

static bool can_call(const struct gtm_plans *plans, const struct gtm_json *what,
                     char why[PLANS_TEXT_BYTES])
{
    const struct gtm_node *node = plans->host->now->node;
    const char *program = gtm_json_str(what, "program", NULL);
    char refused[GTM_SPAWN_WHY_BYTES] = "";
    struct address address;
    if (program) {
        bool allowed = gtm_spawn_allowed(node->exec_dir, program, refused);
        policy_plan_fmt(why, "node %s cannot run %s: %s", node->name, program, refused);
        return allowed;
    }
    bool readable = read_address(plans, what, &address, why);
    address_fini(&address);
    return readable;
}

void plans__hook_forecast(const struct plans__run *r, unsigned i, struct policy_plan_forecast *ret)
{
    static const char *const classes[] = {"safe", "query", "once"};
    const struct policy_plan_step *step = &r->plan.steps[i];
    char who[WHO_BYTES];
    if (!can_call(r->plans, step->body, ret->text) ||
        (step->look && !can_call(r->plans, step->look, ret->text)) ||
        (step->undo && !can_call(r->plans, step->undo, ret->text))) {
        ret->rating = POLICY_PLAN_BLOCKED;
        return;
    }
    describe_callee(step->body, who);
    policy_plan_fmt(ret->text, "%s %s, class %s; not tried now",
                    step->kind == POLICY_PLAN_EXEC ? "runs" : "calls", who, classes[step->class]);
}

/* --- answers --- */

static void set_answer(struct plans__call *call, enum policy_plan_answer answer)
{
    call->child = NULL;
    call->request = NULL;
    call->answer = answer;
    call->ended_ms = gtm_mono_ms(call->plans->host->common);
    for (char *c = call->text; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            *c = ' ';
    gtm_runner_wake(call->plans->runner);
}

static void on_exit_status(void *arg, const struct gtm_child_result *result)
{
    struct plans__call *call = arg;
    int line = result->status ? 0 : (int)strcspn(result->out, "\r\n");
    bool denies = call->is_look ? result->status == 1 : result->status > 0;
    if (result->status)
        policy_plan_fmt(call->text, "%s", result->text);
    else
        policy_plan_fmt(call->text, "%s ended with status 0%s%.*s", call->who, line ? ": " : "",
                        line < 120 ? line : 120, result->out);
    set_answer(call, result->code == GTM_EDENIED ? POLICY_PLAN_NOT_SENT
                     : result->code              ? POLICY_PLAN_UNSURE
                     : !result->status           ? POLICY_PLAN_YES
                     : denies                    ? POLICY_PLAN_NO
                                                 : POLICY_PLAN_UNSURE);
}

/* After 502 and 504 the server behind a proxy may still be at work. */
static void on_http_status(void *arg, const struct gtm_http_result *result)
{
    struct plans__call *call = arg;
    int status = result->status;
    bool denies = call->is_look ? status == 404 || status == 409 : status != 502 && status != 504;
    if (!result->code)
        policy_plan_fmt(call->text, "%s answered %d", call->who, status);
    else
        policy_plan_fmt(call->text, "%s: %s", call->who,
                        call->secret || !result->err || !result->err->text[0]
                            ? gtm_err_text(result->code)
                            : result->err->text);
    if (result->code)
        set_answer(call,
                   result->sent == GTM_HTTP_NOT_SENT ? POLICY_PLAN_NOT_SENT : POLICY_PLAN_UNSURE);
    else
        set_answer(call, status / 100 == 2 ? POLICY_PLAN_YES
                         : denies          ? POLICY_PLAN_NO
                                           : POLICY_PLAN_UNSURE);
}

enum policy_plan_answer plans__call_answer(const struct plans__call *call,
                                           char text[PLANS_TEXT_BYTES])
{
    memcpy(text, call->text, PLANS_TEXT_BYTES);
    return call->answer;
}

enum policy_plan_answer plans__answer(void *run, unsigned i, uint32_t serial,
                                      char text[PLANS_TEXT_BYTES])
{
    const struct plans__run *r = run;
    const struct plans__call *call = r->tracked ? r->tracked->calls[i] : NULL;
    return call && call->serial == serial ? plans__call_answer(call, text) : POLICY_PLAN_UNANSWERED;
}

/* --- calls --- */

/* Returns a new spec for plans__call_start, or NULL when memory runs out. */
static struct gtm_json *make_call_spec(const struct plans__run *r, unsigned i,
                                       struct policy_plan_call wanted)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    bool drill = r->record.level != POLICY_PLAN_FOR_REAL;
    struct gtm_json *spec = gtm_json_object(), *payload = gtm_json_add_object(spec, "told");
    char text[PLANS_TEXT_BYTES], with[PLANS_TEXT_BYTES], key[PLANS_TEXT_BYTES];
    plans__with_text(r->plan.with, with);
    policy_plan_fmt(text, "gtm%s: plan %s%s%s: %s step %s", drill ? ", as a drill" : "",
                    r->record.plan, with[0] ? " " : "", with, wanted.verb, step->name);
    policy_plan_fmt(key, "%s/%s%s", r->op.id, step->name,
                    strcmp(wanted.verb, "undo") == 0 ? "/undo" : "");
    gtm_json_add_str(payload, "text", text);
    gtm_json_add_str(payload, "plan", r->record.plan);
    gtm_json_add_str(payload, "version", r->record.hash);
    gtm_json_add_str(payload, "operation", r->op.id);
    gtm_json_add_str(payload, "step", step->name);
    gtm_json_add_str(payload, "verb", wanted.verb);
    gtm_json_add_str(payload, "key", key); /* the same for every try */
    gtm_json_add(payload, "with", gtm_json_copy(r->plan.with));
    gtm_json_add_str(payload, "drill", drill ? gtm_drill_level_words[r->record.level] : NULL);
    gtm_json_add_str(payload, "by", r->op.by);
    gtm_json_add_text(payload, "reason", r->op.reason);
    gtm_json_add(spec, "what", gtm_json_copy(wanted.what));
    gtm_json_add_i64(spec, "timeout_ms", (int64_t)step->timeout_ms);
    char *whole = gtm_json_print(spec, false); /* fails if any allocation above has */
    gtm_free(whole);
    if (whole)
        return spec;
    gtm_json_free(spec);
    return NULL;
}

struct call_args {
    const struct gtm_json *what, *payload;
    unsigned timeout_ms;
    char *body;
};

static int run_program(const struct call_args *a, struct plans__call *call)
{
    static const char *const names[][2] = {{"GTM_PLAN", "plan"},    {"GTM_OPERATION", "operation"},
                                           {"GTM_STEP", "step"},    {"GTM_VERB", "verb"},
                                           {"GTM_STEP_KEY", "key"}, {"GTM_DRILL", "drill"}};
    const char *argv[ARGS_MAX + 2] = {gtm_json_str(a->what, "program", "")};
    char env[6][PLANS_TEXT_BYTES];
    size_t count = 1;
    for (const struct gtm_json *arg = gtm_json_first(gtm_json_get(a->what, "args"));
         gtm_json_as_str(arg) && count <= ARGS_MAX; arg = gtm_json_next(arg))
        argv[count++] = policy_plan_value(gtm_json_get(a->payload, "with"), gtm_json_as_str(arg));
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        policy_plan_fmt(env[i], "%s=%s", names[i][0], gtm_json_str(a->payload, names[i][1], ""));
    const struct gtm_child_ask ask = {
        .exec_dir = call->plans->host->now->node->exec_dir,
        .argv = argv,
        .proxy = true,
        .env = (const char *const[]){env[0], env[1], env[2], env[3], env[4], env[5], NULL},
        .input = a->body,
        .input_len = strlen(a->body),
        .timeout_ms = a->timeout_ms,
        .done = on_exit_status,
        .arg = call};
    return gtm_child_start(call->plans->host->loop, &ask, &call->child);
}

/* On a connection of its own: if a reused one is reset, nobody knows whether the request
 * arrived. */
static int call_url(const struct call_args *a, struct plans__call *call)
{
    struct gtm_plans *plans = call->plans;
    const char *method = gtm_json_str(a->what, "method", call->is_look ? "GET" : "POST");
    bool get = strcmp(method, "GET") == 0;
    struct gtm_error err = {0};
    struct address to;
    char key[PLANS_TEXT_BYTES];
    if (!plans->http)
        plans->http = gtm_http_new(&(struct gtm_http_opts){.loop = plans->host->loop,
                                                           .connections = POLICY_PLAN_STEPS_MAX,
                                                           .proxy = true},
                                   &err);
    if (!plans->http)
        return GTM_ENOMEM;
    policy_plan_fmt(key, "Idempotency-Key: %s", gtm_json_str(a->payload, "key", ""));
    call->secret = !gtm_json_str(a->what, "url", NULL);
    int rc = read_address(plans, a->what, &to, call->text) ? GTM_OK : GTM_EDENIED;
    const struct gtm_http_ask ask = {
        .method = method,
        .url = to.url,
        .headers = (const char *const[]){"Content-Type: application/json", key, to.bearer, NULL},
        .body = get ? NULL : a->body,
        .body_len = get ? 0 : strlen(a->body),
        .timeout_ms = a->timeout_ms,
        .once = true,
        .fresh = true,
        .done = on_http_status,
        .arg = call};
    rc = rc ? rc : gtm_http_start(plans->http, &ask, &call->request);
    address_fini(&to);
    return rc;
}

static struct plans__call *call_new(struct gtm_plans *plans, const struct gtm_json *spec)
{
    struct plans__call *call = spec ? gtm_calloc(1, sizeof(*call)) : NULL;
    if (!call)
        return NULL;
    call->plans = plans;
    call->is_look = gtm_json_is(gtm_json_get(spec, "told"), "verb", "look");
    describe_callee(gtm_json_get(spec, "what"), call->who);
    return call;
}

static void refuse_call(struct plans__call *call, const char *why)
{
    policy_plan_fmt(call->text, "%s was not called: %s", call->who, why);
    set_answer(call, POLICY_PLAN_NOT_SENT);
}

static void send_call(struct plans__call *call, const struct gtm_json *spec)
{
    struct call_args a = {.what = gtm_json_get(spec, "what"),
                          .payload = gtm_json_get(spec, "told"),
                          .timeout_ms = (unsigned)gtm_json_i64(spec, "timeout_ms", 0)};
    a.body = gtm_json_print(a.payload, false);
    int rc = !a.body                           ? GTM_ENOMEM
             : gtm_json_get(a.what, "program") ? run_program(&a, call)
                                               : call_url(&a, call);
    gtm_free(a.body);
    if (rc == GTM_EDENIED)
        set_answer(call, POLICY_PLAN_NOT_SENT);
    else if (rc)
        refuse_call(call, gtm_err_text(rc));
}

struct plans__call *plans__call_start(struct gtm_plans *plans, const struct gtm_json *spec)
{
    struct plans__call *call = call_new(plans, spec);
    if (call)
        send_call(call, spec);
    return call;
}

/* No fault is injected before its undo is on this node's disk. */
static bool save_undo(const struct plans__run *r, unsigned i, char why[PLANS_TEXT_BYTES])
{
    const struct policy_plan_call undo = {r->plan.steps[i].undo, "undo", false};
    return r->record.level != GTM_DRILL_FAULT || !undo.what ||
           plans__deadman_arm(r->plans->deadman, make_call_spec(r, i, undo),
                              gtm_json_i64(r->copy, "hold_ms", GTM_PRACTICE_HOLD_MS), why);
}

static void start_call(struct plans__run *r, unsigned i, struct policy_plan_call wanted)
{
    const struct policy_step_record *rec = &r->record.steps[i];
    struct gtm_json *spec = make_call_spec(r, i, wanted);
    struct plans__call *call = call_new(r->plans, spec);
    bool is_do = !wanted.is_look && rec->state < POLICY_PLAN_UNDOING;
    char why[PLANS_TEXT_BYTES];
    r->tracked->calls[i] = call;
    if (!call) {
        gtm_json_free(spec);
        return; /* in the next turn */
    }
    call->serial = rec->serial;
    call->is_do = is_do;
    if (is_do && r->record.back)
        refuse_call(call, "the run is being undone");
    else if (!wanted.is_look && r->turn.world.now_ms - rec->since_ms > POLICY_PLAN_START_MS)
        refuse_call(call, "saving the run took too long");
    else if (is_do && !save_undo(r, i, why))
        refuse_call(call, why);
    else
        send_call(call, spec);
    gtm_json_free(spec);
}

void plans__call_end(struct plans__call *call)
{
    if (!call)
        return;
    gtm_child_cancel(call->child);
    gtm_http_cancel(call->request);
    gtm_free(call);
}

static void end_call(struct plans__tracked_run *tracked, unsigned i)
{
    plans__call_end(tracked->calls[i]);
    tracked->calls[i] = NULL;
}

/* A program can be stopped; a server cannot. */
void plans__kill_programs(struct plans__tracked_run *tracked)
{
    for (unsigned i = 0; tracked && i < POLICY_PLAN_STEPS_MAX; i++) {
        struct plans__call *call = tracked->calls[i];
        if (!call || !call->child || !call->is_do)
            continue;
        gtm_child_cancel(call->child);
        policy_plan_fmt(call->text, "%s was ended, since the drill returns", call->who);
        set_answer(call, POLICY_PLAN_UNSURE);
    }
}

bool plans__is_undo_running(const struct plans__tracked_run *tracked)
{
    for (unsigned i = 0; tracked && i < POLICY_PLAN_STEPS_MAX; i++) {
        const struct plans__call *call = tracked->calls[i];
        if (call && !call->is_do && !call->is_look && call->answer == POLICY_PLAN_UNANSWERED)
            return true;
    }
    return false;
}

void plans__calls_sync(struct plans__run *r)
{
    for (unsigned i = 0; i < r->plan.count; i++) {
        const struct policy_step_record *rec = &r->record.steps[i];
        struct policy_plan_call wanted = policy_plan_due_call(&r->plan.steps[i], rec);
        struct plans__call *call = r->tracked->calls[i];
        if (call && call->serial != rec->serial) {
            end_call(r->tracked, i);
            call = NULL;
        }
        if (!call && wanted.what &&
            (wanted.is_look ? !r->turn.undo_owed[i] : rec->caller == r->plans->process))
            start_call(r, i, wanted);
    }
    if (r->record.back && r->record.level != POLICY_PLAN_FOR_REAL)
        plans__kill_programs(r->tracked); /* a drill gives way at once */
}

void plans__repeat_looks(struct plans__run *r)
{
    uint64_t now_ms = gtm_mono_ms(r->plans->host->common);
    for (unsigned i = 0; i < r->plan.count; i++) {
        const struct plans__call *call = r->tracked->calls[i];
        bool halted = policy_plan_is_in(&r->record.steps[i], POLICY_PLAN_HALTED);
        if (call && call->is_look && call->answer &&
            now_ms - call->ended_ms >= (halted ? LOOK_HALTED_MS : LOOK_AGAIN_MS))
            end_call(r->tracked, i);
    }
}

bool plans__has_open_call(const struct plans__run *r)
{
    for (unsigned i = 0; i < r->plan.count; i++) {
        struct policy_plan_call wanted =
            policy_plan_due_call(&r->plan.steps[i], &r->record.steps[i]);
        if (wanted.what && !wanted.is_look && r->record.steps[i].caller == r->plans->process)
            return true;
    }
    return false;
}

void plans__calls_end(void *tracked)
{
    for (unsigned i = 0; i < POLICY_PLAN_STEPS_MAX; i++)
        end_call(tracked, i);
}
