/* SPDX-License-Identifier: Apache-2.0
 *
 * Answers: the envelope, RFC 9457 errors, answers that are built on a helper thread, and the end of
 * a request. See httpd.h.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/assert.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"

#include <event2/buffer.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* --- the end of a request --- */

void gtm_api__req_free(struct gtm_api_req *req)
{
    struct gtm_api *api = req->api;
    gtm_invariant(api->alive > 0, "a request ends once");
    api->alive--;
    gtm_free(req);
    if (api->ended && !api->alive)
        gtm_free(api);
}

const char *gtm_api_status_title(int status)
{
    static const struct {
        int status;
        const char *title;
    } titles[] = {{200, "OK"},
                  {202, "Accepted"},
                  {400, "Bad Request"},
                  {401, "Unauthorized"},
                  {403, "Forbidden"},
                  {404, "Not Found"},
                  {405, "Method Not Allowed"},
                  {409, "Conflict"},
                  {410, "Gone"},
                  {412, "Precondition Failed"},
                  {413, "Content Too Large"},
                  {415, "Unsupported Media Type"},
                  {422, "Unprocessable Content"},
                  {429, "Too Many Requests"},
                  {500, "Internal Server Error"},
                  {503, "Service Unavailable"},
                  {504, "Gateway Timeout"},
                  {507, "Insufficient Storage"}};
    for (size_t i = 0; i < sizeof(titles) / sizeof(titles[0]); i++)
        if (titles[i].status == status)
            return titles[i].title;
    return "Status";
}

/* One text for all who asked for the same. */
struct shared {
    char *text;
    size_t len;
    unsigned refs;
};

static void shared_unref(const void *data, size_t len, void *arg)
{
    struct shared *shared = arg;
    (void)data;
    (void)len;
    if (--shared->refs > 0)
        return;
    gtm_free(shared->text);
    gtm_free(shared);
}

static void set_header(struct gtm_api_req *req, const char *name, const char *value)
{
    evhttp_add_header(evhttp_request_get_output_headers(req->http), name, value);
}

void gtm_api_set_header(struct gtm_api_req *req, const char *name, const char *value)
{
    req->tagged |= strcmp(name, "ETag") == 0;
    if (req->http && value[0])
        set_header(req, name, value);
}

/* shared NULL: there is no memory for more than a bare status line. */
static void answer(struct gtm_api_req *req, int status, const char *type, struct shared *shared)
{
    if (!req->http) { /* 503 was sent when the server was closed */
        gtm_api__req_free(req);
        return;
    }
    if (req->held_from[0])
        gtm_listener_hold(req->listener->listener, req->http, false);
    LIST_REMOVE(req, link);
    gtm_api__count(req, status);
    char etag[32];
    snprintf(etag, sizeof(etag), "\"%llu\"", (unsigned long long)gtm_api__revision(req));
    struct evbuffer *out = shared ? evbuffer_new() : NULL;
    if (out) {
        set_header(req, "Content-Type", type);
        if (!req->tagged)
            set_header(req, "ETag", etag);
        set_header(req, "Cache-Control", "no-store");
        set_header(req, "X-Content-Type-Options", "nosniff");
        shared->refs++;
    }
    if (out && evbuffer_add_reference(out, shared->text, shared->len, shared_unref, shared)) {
        shared->refs--;
        evbuffer_free(out);
        out = NULL;
    }
    if (out)
        evhttp_send_reply(req->http, status, gtm_api_status_title(status), out);
    else
        evhttp_send_reply(req->http, 500, gtm_api_status_title(500), NULL);
    if (out)
        evbuffer_free(out);
    gtm_api__req_free(req);
}

/* The only way out of a request. Takes text, which may be NULL: out of memory. */
static void finish_bytes(struct gtm_api_req *req, int status, const char *type, char *text,
                         size_t len)
{
    struct gtm_api *api = req->api;
    bool large = req->large;
    struct gtm_api_req *twin = req->twins;
    struct shared *shared = text ? gtm_malloc(sizeof(*shared)) : NULL;
    if (shared)
        *shared = (struct shared){text, len, 1};
    else
        gtm_free(text);
    if (large && !api->ended)
        gtm_api__large_done(api);
    answer(req, status, type, shared); /* which may be the last of an API that has ended */
    while (twin) {
        struct gtm_api_req *next = twin->waiting;
        answer(twin, status, type, shared);
        twin = next;
    }
    if (shared)
        shared_unref(NULL, 0, shared);
}

static void finish(struct gtm_api_req *req, int status, const char *type, char *text)
{
    finish_bytes(req, status, type, text, text ? strlen(text) : 0);
}

void gtm_api_bytes(struct gtm_api_req *req, const void *data, size_t len)
{
    finish_bytes(req, 200, "application/octet-stream", len ? gtm_memdup(data, len) : gtm_strdup(""),
                 len);
}

void gtm_api_text(struct gtm_api_req *req, int status, const char *type, char *text)
{
    if (text)
        finish(req, status, type, text);
    else
        gtm_api_problem(req, 500, "internal", "out of memory");
}

void gtm_api_json(struct gtm_api_req *req, int status, struct gtm_json *root)
{
    if (gtm_api_hides_files(req)) /* findings are in problems, events, the state of things … */
        gtm_json_edit(root, gtm_diag_hide_placed);
    gtm_api_text(req, status, "application/json", gtm_json_take(root));
}

void gtm_api_item(struct gtm_api_req *req, int status, const char *kind, struct gtm_json *item)
{
    gtm_api_json(req, status, gtm_api_item_root(kind, gtm_api__revision(req), item));
}

void gtm_api_hashed_item(struct gtm_api_req *req, const char *kind, struct gtm_json *item)
{
    gtm_api_text(req, 200, "application/json",
                 gtm_json_take(gtm_api_item_root(kind, gtm_api__revision(req), item)));
}

void gtm_api_list(struct gtm_api_req *req, const char *kind, struct gtm_json *items)
{
    gtm_api_json(req, 200, gtm_api_list_root(kind, gtm_api__revision(req), items));
}

struct gtm_json *gtm_api__problem_json(int status, const char *code, const char *detail,
                                       struct gtm_json *errors)
{
    struct gtm_json *root = gtm_json_object();
    char *type = gtm_asprintf("urn:gtm:problem:%s", code);
    gtm_json_add_str(root, "type", type ? type : "about:blank");
    gtm_free(type);
    gtm_json_add_str(root, "title", gtm_api_status_title(status));
    gtm_json_add_i64(root, "status", status);
    gtm_json_add_str(root, "detail", detail);
    gtm_json_add_str(root, "code", code);
    gtm_json_add(root, "errors", errors ? errors : gtm_json_array());
    return root;
}

static struct gtm_json *problem_new(struct gtm_api_req *req, int status, const char *code,
                                    const char *detail, struct gtm_json *errors)
{
    if (status == 403 && req->http && req->route)
        gtm_api__refused(req, detail);
    return gtm_api__problem_json(status, code, detail, errors);
}

/* Takes root. */
static void problem_send(struct gtm_api_req *req, int status, struct gtm_json *root)
{
    if (gtm_api_hides_files(req))
        gtm_json_edit(root, gtm_diag_hide_placed);
    char *text = gtm_json_take(root);
    if (!text)
        text = gtm_strdup("{\"type\":\"about:blank\",\"title\":\"Internal Server Error\","
                          "\"status\":500,\"detail\":\"out of memory\",\"code\":\"internal\","
                          "\"errors\":[]}");
    finish(req, status, "application/problem+json", text);
}

void gtm_api_vproblem(struct gtm_api_req *req, int status, const char *code, const char *fmt,
                      va_list ap)
{
    char *detail = gtm_vasprintf(fmt, ap);
    problem_send(req, status,
                 problem_new(req, status, code, detail ? detail : gtm_err_text(GTM_ENOMEM), NULL));
    gtm_free(detail);
}

bool gtm_api_problem(struct gtm_api_req *req, int status, const char *code, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    gtm_api_vproblem(req, status, code, fmt, ap);
    va_end(ap);
    return false;
}

bool gtm_api_bad_request(struct gtm_api_req *req, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    gtm_api_vproblem(req, 400, "badrequest", fmt, ap);
    va_end(ap);
    return false;
}

void gtm_api_problem_with(struct gtm_api_req *req, int status, const char *code, const char *detail,
                          struct gtm_json *more)
{
    struct gtm_json *root = problem_new(req, status, code, detail, NULL);
    EACH_ITEM(m, more)
        gtm_json_add(root, gtm_json_key(m), gtm_json_copy(m));
    gtm_json_free(more);
    problem_send(req, status, root);
}

void gtm_api_problem_blocked(struct gtm_api_req *req, struct gtm_json *blocked_by,
                             struct gtm_json *rules, const char *fmt, ...)
{
    char detail[1024];
    GTM_VSNPRINTF(detail, sizeof(detail), fmt);
    struct gtm_json *root = problem_new(req, 409, "blocked", detail, NULL);
    gtm_json_add(root, "blockedBy", blocked_by);
    gtm_json_add(root, "rules", rules);
    gtm_json_add_str(root, "hint",
                     "do what the rules ask for, or, in an emergency, override them by name "
                     "with a reason (role breakglass; it is audited)");
    problem_send(req, 409, root);
}

void gtm_api_problem_gates(struct gtm_api_req *req, struct gtm_json *blocked_by,
                           struct gtm_json *gates, const char *detail)
{
    struct gtm_json *root = problem_new(req, 409, "blocked", detail, NULL);
    gtm_json_add(root, "blockedBy", blocked_by);
    gtm_json_add(root, "gates", gates);
    problem_send(req, 409, root);
}

void gtm_api_problem_plan(struct gtm_api_req *req, const struct gtm_json *plan, const char *detail)
{
    struct gtm_json *root = problem_new(req, 409, "blocked", detail, NULL);
    gtm_json_add(root, "blockedBy", gtm_json_copy(gtm_json_get(plan, "blocked_by")));
    gtm_json_add(root, "gates", gtm_json_copy(gtm_json_get(plan, "gates")));
    gtm_json_add(root, "plan", gtm_json_copy(plan));
    problem_send(req, 409, root);
}

void gtm_api_problem_diags(struct gtm_api_req *req, int status, const char *code,
                           const char *detail, const struct gtm_diags *diags,
                           enum gtm_api_files files)
{
    problem_send(req, status,
                 problem_new(req, status, code, detail, gtm_api_diags(req, diags, files)));
}

void gtm_api_in_doubt(struct gtm_api_req *req)
{
    req->in_doubt = true;
}

void gtm_api__abandon(struct gtm_api_req *req)
{
    LIST_REMOVE(req, link);
    gtm_api_owner(req, req->owner); /* what goes on may still ask whose word it is */
    set_header(req, "Connection", "close");
    int status = req->in_doubt ? 504 : 503;
    evhttp_send_reply(req->http, status, gtm_api_status_title(status), NULL);
    gtm_listener_flush(req->http);
    req->http = NULL;
}

/* --- large answers --- */

struct build_job {
    struct gtm_api_req *req;
    char *(*build)(void *arg);
    void (*fini)(void *arg);
    void *arg;
    char *text;
    bool big;
};

static void build_work(void *arg)
{
    struct build_job *job = arg;
    job->text = job->build(job->arg);
    if (job->big)
        malloc_trim(0); /* a tree of megabytes was here; at rest the process should be small */
}

static void build_done(void *arg)
{
    struct build_job *job = arg;
    job->fini(job->arg);
    gtm_api_text(job->req, 200, "application/json", job->text);
    gtm_free(job);
}

void gtm_api_build(struct gtm_api_req *req, bool big, char *(*build)(void *arg),
                   void (*fini)(void *arg), void *arg)
{
    struct build_job *job = gtm_calloc(1, sizeof(*job));
    if (!job) {
        fini(arg);
        gtm_api_problem(req, 500, "internal", "out of memory");
        return;
    }
    *job = (struct build_job){.req = req, .build = build, .fini = fini, .arg = arg, .big = big};
    if (big && !gtm_loop_work_sure(req->api->opts.loop, build_work, build_done, job))
        return;
    if (big) {
        gtm_free(job);
        fini(arg);
        gtm_api_problem(req, 503, "busy", "too much work is waiting");
        return;
    }
    build_work(job);
    build_done(job);
}

/* --- parts of answers --- */

struct gtm_json *gtm_api_item_root(const char *kind, uint64_t revision, struct gtm_json *item)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_str(root, "apiVersion", "gtm/v1");
    gtm_json_add_str(root, "kind", kind);
    gtm_json_add_i64(root, "revision", (int64_t)revision);
    gtm_json_add(root, "item", item);
    return root;
}

struct gtm_json *gtm_api_list_root(const char *kind, uint64_t revision, struct gtm_json *items)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_str(root, "apiVersion", "gtm/v1");
    gtm_json_add_str(root, "kind", kind);
    gtm_json_add_i64(root, "revision", (int64_t)revision);
    gtm_json_add(root, "items", items);
    return root;
}

struct gtm_json *gtm_api_diags(const struct gtm_api_req *req, const struct gtm_diags *diags,
                               enum gtm_api_files files)
{
    static const char *const words[] = {"error", "warning", "note"};
    struct gtm_json *list = gtm_json_array();
    for (size_t i = 0; i < diags->count; i++) {
        const struct gtm_diag *diag = &diags->items[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "severity", words[diag->severity]);
        const char *file = diag->file ? diag->file : "";
        gtm_json_add_str(one, "file", file);
        gtm_json_add_i64(one, "line", diag->line);
        gtm_json_add_i64(one, "column", diag->col);
        gtm_json_add_i64(one, "width", diag->width);
        gtm_json_add_str(one, "message", diag->text ? diag->text : "");
        if (req && (files == GTM_API_FILES_HOST || file[0] == '/') &&
            !gtm_api__may_quote(req, file))
            gtm_json_edit(gtm_json_get(one, "message"), gtm_diag_hide);
    }
    return list;
}
