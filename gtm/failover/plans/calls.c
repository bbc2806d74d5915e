/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls hooks: a URL, or a program in exec_dir. What they receive, and what their answers mean, is
 * in deploy/docs/reference/plans.md.
 */
#include "gtm/base/child.h"
#include "gtm/base/fs.h"
#include "gtm/base/http.h"
#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define ARGS_MAX       64
#define SECRET_BYTES   8192 /* of a file, in any encoding */
#define LOOK_AGAIN_MS  1000u
#define LOOK_SELDOM_MS 10000u /* for a step that is blocked */
#define WHO_BYTES      128

struct plans__call {
    struct gtm_plans *plans;
    uint32_t serial;
    bool looks, does, secret; /* secret: errors must not name its address */
    struct gtm_child *child;
    struct gtm_http_request *request;
    enum policy_plan_answer answer;
    uint64_t ended_ms; /* monotonic */
    char who[WHO_BYTES], text[PLANS_TEXT_BYTES];
};

/* --- addresses and keys --- */

static void free_secret(char *text)
{
    if (text)
        explicit_bzero(text, strlen(text));
    gtm_free(text);
}

/* One word of printable ASCII; new. NULL: why says what is wrong. Files stay on their node, so in a
 * cluster a path is relative to the node file. */
static char *read_secret(const struct gtm_plans *plans, const struct gtm_json *secret,
                         char why[PLANS_TEXT_BYTES])
{
    const struct gtm_in_force *now = plans->host->now;
    const char *file = gtm_json_str(secret, "file", "");
    char *dir = gtm_fs_dirname(now->node->has_etcd ? now->node->path : now->intent->path);
    char *path = dir ? gtm_fs_join(dir, file) : NULL, *text = NULL, *word = NULL;
    struct gtm_error err = {0};
    size_t len = 0;
    int rc = path ? gtm_fs_read_text(path, SECRET_BYTES, &text, &len, &err) : GTM_ENOMEM;
    const char *first = rc ? "" : text + strspn(text, " \t\r\n"), *end = first;
    while (*end > ' ' && *end < 0x7f)
        end++;
    if (end > first && !end[strspn(end, " \t\r\n")])
        word = gtm_strndup(first, (size_t)(end - first));
    policy_plan_say(why, "%s on node %s: %s", path ? path : file, now->node->name,
                    rc ? gtm_err_text(rc) : "it must hold one word, and nothing else");
    free_secret(text);
    gtm_free(path);
    gtm_free(dir);
    return word;
}

struct address {
    char *url, *bearer; /* a header, or NULL */
};

static void address_fini(struct address *a)
{
    free_secret(a->url);
    free_secret(a->bearer);
}

/* Returns false with why. The caller calls address_fini in either case. */
static bool read_address(const struct gtm_plans *plans, const struct gtm_json *what,
                         struct address *ret, char why[PLANS_TEXT_BYTES])
{
    const struct gtm_json *url = gtm_json_get(what, "url"), *key = gtm_json_get(what, "key");
    struct gtm_error err = {0};
    policy_plan_say(why, "out of memory");
    ret->url =
        gtm_json_as_str(url) ? gtm_strdup(gtm_json_as_str(url)) : read_secret(plans, url, why);
    ret->bearer = NULL;
    if (!ret->url)
        return false;
    if (gtm_form_url.parse(ret->url, NULL, &err)) {
        policy_plan_say(why, "%s must hold %s", gtm_json_str(url, "file", "url"),
                        gtm_form_url.what);
        return false;
    }
    char *token = key ? read_secret(plans, key, why) : NULL;
    ret->bearer = token ? gtm_asprintf("Authorization: Bearer %s", token) : NULL;
    free_secret(token);
    return !key || ret->bearer;
}

/* The program, or the host alone: paths and users of addresses may be secrets. */
static void name_of(const struct gtm_json *what, char out[WHO_BYTES])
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
        policy_plan_say(why, "node %s cannot run %s: %s", node->name, program, refused);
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
        ret->word = POLICY_PLAN_BLOCKED;
        return;
    }
    name_of(step->body, who);
    policy_plan_say(ret->text, "%s %s, class %s; not tried now",
                    step->kind == POLICY_PLAN_EXEC ? "runs" : "calls", who, classes[step->class]);
}

/* --- answers --- */

static void answered(struct plans__call *call, enum policy_plan_answer answer)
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
    bool denies = call->looks ? result->status == 1 : result->status > 0;
    if (result->status)
        policy_plan_say(call->text, "%s", result->text);
    else
        policy_plan_say(call->text, "%s ended with status 0%s%.*s", call->who, line ? ": " : "",
                        line < 120 ? line : 120, result->out);
    answered(call, result->code == GTM_EDENIED ? POLICY_PLAN_NOT_SENT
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
    bool denies = call->looks ? status == 404 || status == 409 : status != 502 && status != 504;
    if (!result->code)
        policy_plan_say(call->text, "%s answered %d", call->who, status);
    else
        policy_plan_say(call->text, "%s: %s", call->who,
                        call->secret || !result->err || !result->err->text[0]
                            ? gtm_err_text(result->code)
                            : result->err->text);
    if (result->code)
        answered(call,
                 result->sent == GTM_HTTP_NOT_SENT ? POLICY_PLAN_NOT_SENT : POLICY_PLAN_UNSURE);
    else
        answered(call, status / 100 == 2 ? POLICY_PLAN_YES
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
    const struct plans__call *call = r->charge ? r->charge->calls[i] : NULL;
    return call && call->serial == serial ? plans__call_answer(call, text) : POLICY_PLAN_SILENT;
}

/* --- calls --- */

/* Returns a new spec for plans__call_start, or NULL when memory runs out. */
static struct gtm_json *errand_of(const struct plans__run *r, unsigned i,
                                  struct policy_plan_call wanted)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    bool drill = r->record.level != POLICY_PLAN_FOR_REAL;
    struct gtm_json *errand = gtm_json_object(), *told = gtm_json_add_object(errand, "told");
    char text[PLANS_TEXT_BYTES], with[PLANS_TEXT_BYTES], key[PLANS_TEXT_BYTES];
    plans__with_text(r->plan.with, with);
    policy_plan_say(text, "gtm%s: plan %s%s%s: %s step %s", drill ? ", as a drill" : "",
                    r->record.plan, with[0] ? " " : "", with, wanted.verb, step->name);
    policy_plan_say(key, "%s/%s%s", r->op.id, step->name,
                    strcmp(wanted.verb, "undo") == 0 ? "/undo" : "");
    gtm_json_add_str(told, "text", text);
    gtm_json_add_str(told, "plan", r->record.plan);
    gtm_json_add_str(told, "version", r->record.hash);
    gtm_json_add_str(told, "operation", r->op.id);
    gtm_json_add_str(told, "step", step->name);
    gtm_json_add_str(told, "verb", wanted.verb);
    gtm_json_add_str(told, "key", key); /* the same for every try */
    gtm_json_add(told, "with", gtm_json_copy(r->plan.with));
    gtm_json_add_str(told, "drill", drill ? gtm_drill_level_words[r->record.level] : NULL);
    gtm_json_add_str(told, "by", r->op.by);
    gtm_json_add_str(told, "reason", r->op.reason[0] ? r->op.reason : NULL);
    gtm_json_add(errand, "what", gtm_json_copy(wanted.what));
    gtm_json_add_i64(errand, "timeout_ms", (int64_t)step->timeout_ms);
    char *whole = gtm_json_print(errand, false); /* fails if any allocation above has */
    gtm_free(whole);
    if (whole)
        return errand;
    gtm_json_free(errand);
    return NULL;
}

struct asking {
    const struct gtm_json *what, *told;
    unsigned timeout_ms;
    char *body;
};

static int run_program(const struct asking *a, struct plans__call *call)
{
    static const char *const names[][2] = {{"GTM_PLAN", "plan"},    {"GTM_OPERATION", "operation"},
                                           {"GTM_STEP", "step"},    {"GTM_VERB", "verb"},
                                           {"GTM_STEP_KEY", "key"}, {"GTM_DRILL", "drill"}};
    const char *argv[ARGS_MAX + 2] = {gtm_json_str(a->what, "program", "")};
    char env[6][PLANS_TEXT_BYTES];
    size_t count = 1;
    for (const struct gtm_json *arg = gtm_json_first(gtm_json_get(a->what, "args"));
         gtm_json_as_str(arg) && count <= ARGS_MAX; arg = gtm_json_next(arg))
        argv[count++] = policy_plan_value(gtm_json_get(a->told, "with"), gtm_json_as_str(arg));
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        policy_plan_say(env[i], "%s=%s", names[i][0], gtm_json_str(a->told, names[i][1], ""));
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
static int ask_address(const struct asking *a, struct plans__call *call)
{
    struct gtm_plans *plans = call->plans;
    const char *method = gtm_json_str(a->what, "method", call->looks ? "GET" : "POST");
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
    policy_plan_say(key, "Idempotency-Key: %s", gtm_json_str(a->told, "key", ""));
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

static struct plans__call *call_new(struct gtm_plans *plans, const struct gtm_json *errand)
{
    struct plans__call *call = errand ? gtm_calloc(1, sizeof(*call)) : NULL;
    if (!call)
        return NULL;
    call->plans = plans;
    call->looks = strcmp(gtm_json_str(gtm_json_get(errand, "told"), "verb", ""), "look") == 0;
    name_of(gtm_json_get(errand, "what"), call->who);
    return call;
}

static void not_sent(struct plans__call *call, const char *why)
{
    policy_plan_say(call->text, "%s was not called: %s", call->who, why);
    answered(call, POLICY_PLAN_NOT_SENT);
}

static void send_call(struct plans__call *call, const struct gtm_json *errand)
{
    struct asking a = {.what = gtm_json_get(errand, "what"),
                       .told = gtm_json_get(errand, "told"),
                       .timeout_ms = (unsigned)gtm_json_i64(errand, "timeout_ms", 0)};
    a.body = gtm_json_print(a.told, false);
    int rc = !a.body                           ? GTM_ENOMEM
             : gtm_json_get(a.what, "program") ? run_program(&a, call)
                                               : ask_address(&a, call);
    gtm_free(a.body);
    if (rc == GTM_EDENIED)
        answered(call, POLICY_PLAN_NOT_SENT);
    else if (rc)
        not_sent(call, gtm_err_text(rc));
}

struct plans__call *plans__call_start(struct gtm_plans *plans, const struct gtm_json *errand)
{
    struct plans__call *call = call_new(plans, errand);
    if (call)
        send_call(call, errand);
    return call;
}

/* No fault is injected before its undo is on this node's disk. */
static bool has_way_back(const struct plans__run *r, unsigned i, char why[PLANS_TEXT_BYTES])
{
    const struct policy_plan_call undo = {r->plan.steps[i].undo, "undo", false};
    return r->record.level != GTM_DRILL_FAULT || !undo.what ||
           plans__handle_arm(r->plans->handle, errand_of(r, i, undo),
                             gtm_json_i64(r->copy, "hold_ms", GTM_PRACTICE_HOLD_MS), why);
}

static void start(struct plans__run *r, unsigned i, struct policy_plan_call wanted)
{
    const struct policy_plan_at *at = &r->record.steps[i];
    struct gtm_json *errand = errand_of(r, i, wanted);
    struct plans__call *call = call_new(r->plans, errand);
    bool does = !wanted.looks && at->state < POLICY_PLAN_UNDOING;
    char why[PLANS_TEXT_BYTES];
    r->charge->calls[i] = call;
    if (!call) {
        gtm_json_free(errand);
        return; /* in the next turn */
    }
    call->serial = at->serial;
    call->does = does;
    if (does && r->record.back)
        not_sent(call, "the run turns back");
    else if (!wanted.looks && r->turn.world.now_ms - at->since_ms > POLICY_PLAN_START_MS)
        not_sent(call, "saving the run took too long");
    else if (does && !has_way_back(r, i, why))
        not_sent(call, why);
    else
        send_call(call, errand);
    gtm_json_free(errand);
}

void plans__call_end(struct plans__call *call)
{
    if (!call)
        return;
    gtm_child_cancel(call->child);
    gtm_http_cancel(call->request);
    gtm_free(call);
}

static void end_call(struct plans__charge *charge, unsigned i)
{
    plans__call_end(charge->calls[i]);
    charge->calls[i] = NULL;
}

/* A program can be stopped; a server cannot. */
void plans__calls_stop(struct plans__charge *charge)
{
    for (unsigned i = 0; charge && i < POLICY_PLAN_STEPS_MAX; i++) {
        struct plans__call *call = charge->calls[i];
        if (!call || !call->child || !call->does)
            continue;
        gtm_child_cancel(call->child);
        policy_plan_say(call->text, "%s was ended, since the drill returns", call->who);
        answered(call, POLICY_PLAN_UNSURE);
    }
}

bool plans__calls_undo(const struct plans__charge *charge)
{
    for (unsigned i = 0; charge && i < POLICY_PLAN_STEPS_MAX; i++) {
        const struct plans__call *call = charge->calls[i];
        if (call && !call->does && !call->looks && call->answer == POLICY_PLAN_SILENT)
            return true;
    }
    return false;
}

void plans__calls_follow(struct plans__run *r)
{
    for (unsigned i = 0; i < r->plan.count; i++) {
        const struct policy_plan_at *at = &r->record.steps[i];
        struct policy_plan_call wanted = policy_plan_call(&r->plan.steps[i], at);
        struct plans__call *call = r->charge->calls[i];
        if (call && call->serial != at->serial) {
            end_call(r->charge, i);
            call = NULL;
        }
        if (!call && wanted.what && (wanted.looks ? !r->turn.taken[i] : at->caller == r->plans->me))
            start(r, i, wanted);
    }
    if (r->record.back && r->record.level != POLICY_PLAN_FOR_REAL)
        plans__calls_stop(r->charge); /* a drill gives way at once */
}

void plans__calls_again(struct plans__run *r)
{
    uint64_t now_ms = gtm_mono_ms(r->plans->host->common);
    for (unsigned i = 0; i < r->plan.count; i++) {
        const struct plans__call *call = r->charge->calls[i];
        bool held = policy_plan_is(&r->record.steps[i], POLICY_PLAN_HELD);
        if (call && call->looks && call->answer &&
            now_ms - call->ended_ms >= (held ? LOOK_SELDOM_MS : LOOK_AGAIN_MS))
            end_call(r->charge, i);
    }
}

bool plans__calls_open(const struct plans__run *r)
{
    for (unsigned i = 0; i < r->plan.count; i++) {
        struct policy_plan_call wanted = policy_plan_call(&r->plan.steps[i], &r->record.steps[i]);
        if (wanted.what && !wanted.looks && r->record.steps[i].caller == r->plans->me)
            return true;
    }
    return false;
}

void plans__calls_end(void *charge)
{
    for (unsigned i = 0; i < POLICY_PLAN_STEPS_MAX; i++)
        end_call(charge, i);
}
