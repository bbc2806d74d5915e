/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests: their way to the handler, and what it reads of them. See httpd.h.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <event2/buffer.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Members and parameters that select nothing, so that they may be empty: words for people, and
 * lists that say "none", a secret that is only wrong then, and a path, which adopt does not read.
 * Any other would pass for left out, which often means all. */
#define MAY_BE_EMPTY "reason text owner due repeat override_rules with link path"

static void refuse_empty(struct gtm_api_req *req, const char *name)
{
    gtm_api_bad_request(
        req,
        "'%.100s' is empty, and that never means all or any: give it a value, or leave "
        "it out. Nothing was changed",
        name);
}

/* --- dispatch --- */

/* The first empty query parameter of a request that changes something, or NULL. */
static const char *empty_parameter(const struct gtm_api_req *req)
{
    const struct gtm_api_params *query = &req->target.query;
    for (size_t i = 0; req->route && req->route->method != GTM_API_GET && i < query->count; i++)
        if (!query->items[i].value[0] && !gtm_api_list_has(MAY_BE_EMPTY, query->items[i].name))
            return query->items[i].name;
    return NULL;
}

size_t gtm_api__body_max(const struct gtm_api_route *route)
{
    return route->body_max ? route->body_max : GTM_API_BODY_MAX;
}

static int method_of(struct evhttp_request *http)
{
    switch (evhttp_request_get_command(http)) {
    case EVHTTP_REQ_GET:
    case EVHTTP_REQ_HEAD:
        return GTM_API_GET;
    case EVHTTP_REQ_PUT:
        return GTM_API_PUT;
    case EVHTTP_REQ_POST:
        return GTM_API_POST;
    case EVHTTP_REQ_DELETE:
        return GTM_API_DELETE;
    default:
        return GTM_API_METHOD_COUNT; /* fits no row */
    }
}

static void answer_no_route(struct gtm_api_req *req, unsigned allowed, const char *uri)
{
    if (!allowed) {
        gtm_api_problem(req, 404, "notfound", "there is nothing at %.*s",
                        (int)strcspn(uri, "?#") < 200 ? (int)strcspn(uri, "?#") : 200, uri);
        return;
    }
    char allow[64] = "";
    size_t n = 0;
    for (unsigned m = 0; m < GTM_API_METHOD_COUNT; m++)
        if (allowed & (1u << m))
            n += (size_t)snprintf(allow + n, sizeof(allow) - n, "%s%s%s", n ? ", " : "",
                                  gtm_api_method_word(m), m == GTM_API_GET ? ", HEAD" : "");
    evhttp_add_header(evhttp_request_get_output_headers(req->http), "Allow", allow);
    gtm_api_problem(req, 405, "method", "this path takes only %s", allow);
}

void gtm_api__dispatch(struct gtm_api_listener *listener, struct evhttp_request *http)
{
    if (gtm_api__serve_file(listener, http))
        return;
    struct gtm_api_req *req = gtm_calloc(1, sizeof(*req));
    if (!req) {
        evhttp_send_error(http, 500, NULL);
        return;
    }
    req->api = listener->api;
    req->api->alive++;
    req->listener = listener;
    req->http = http;
    req->started_ns = gtm_mono_ns(gtm_clock_system());
    LIST_INSERT_HEAD(&req->api->requests, req, link);

    const char *uri = evhttp_request_get_uri(http);
    struct gtm_api_match match;
    struct gtm_error err = {0};
    int rc = gtm_api_match(listener->routes, listener->routes_count,
                           (enum gtm_api_method)method_of(http), uri ? uri : "", &req->target,
                           &match, &err);
    req->route = match.route;
    if (!gtm_api__greet(req))
        return;
    const char *unknown =
        !rc && match.route ? gtm_api_query_unknown(match.route, &req->target.query) : NULL;
    if (rc)
        gtm_api_bad_request(req, "%s", err.text);
    else if (!match.route)
        answer_no_route(req, match.allowed, uri ? uri : "");
    else if (unknown)
        gtm_api_bad_request(req, "unknown query parameter '%.100s'; this path takes %s", unknown,
                            match.route->query ? match.route->query : "none");
    else if (empty_parameter(req))
        refuse_empty(req, empty_parameter(req));
    else if (evbuffer_get_length(evhttp_request_get_input_buffer(http)) >
             gtm_api__body_max(match.route))
        gtm_api_problem(req, 413, "toolarge", "the body may have %zu bytes",
                        gtm_api__body_max(match.route));
    else if (gtm_api__admit(req))
        gtm_api__handle(req);
}

/* --- reading --- */

void *gtm_api_context(const struct gtm_api_req *req)
{
    return req->api->opts.ctx;
}

uint64_t gtm_api__revision(const struct gtm_api_req *req)
{
    return req->api->opts.revision(req->api->opts.ctx);
}

const struct gtm_api *gtm_api_server(const struct gtm_api_req *req)
{
    return req->api;
}

const char *gtm_api_path(const struct gtm_api_req *req, const char *name)
{
    return gtm_api_params_get(&req->target.path, name);
}

const char *gtm_api_query(const struct gtm_api_req *req, const char *name)
{
    return gtm_api_params_get(&req->target.query, name);
}

bool gtm_api_query_u64(struct gtm_api_req *req, const char *name, uint64_t fallback, uint64_t min,
                       uint64_t max, uint64_t *ret)
{
    const char *text = gtm_api_query(req, name);
    *ret = fallback;
    if (!text)
        return true;
    char *end = NULL;
    errno = 0;
    unsigned long long v = strtoull(text, &end, 10);
    if (text[0] >= '0' && text[0] <= '9' && !*end && !errno && v >= min && v <= max) {
        *ret = v;
        return true;
    }
    return gtm_api_bad_request(req, "%s must be a whole number from %llu to %llu", name,
                               (unsigned long long)min, (unsigned long long)max);
}

bool gtm_api_query_bool(struct gtm_api_req *req, const char *name, bool *ret)
{
    const char *text = gtm_api_query(req, name);
    *ret = text && !strcmp(text, "true");
    if (!text || *ret || !strcmp(text, "false"))
        return true;
    return gtm_api_bad_request(req, "%s must be true or false", name);
}

bool gtm_api_query_dry_run(struct gtm_api_req *req, bool *ret_dry_run)
{
    return gtm_api_query_bool(req, "dryRun", ret_dry_run);
}

const char *gtm_api_header(const struct gtm_api_req *req, const char *name)
{
    return evhttp_find_header(evhttp_request_get_input_headers(req->http), name);
}

bool gtm_api_if_match(struct gtm_api_req *req)
{
    const char *want = gtm_api_header(req, "If-Match");
    char have[32], bare[32];
    unsigned long long revision = gtm_api__revision(req);
    snprintf(have, sizeof(have), "\"%llu\"", revision);
    snprintf(bare, sizeof(bare), "%llu", revision);
    if (!want || !strcmp(want, "*") || !strcmp(want, have) || !strcmp(want, bare))
        return true;
    return gtm_api_problem(req, 412, "conflict", "the revision is %llu, not %.40s", revision, want);
}

const char *gtm_api_body(struct gtm_api_req *req, size_t *ret_len)
{
    struct evbuffer *in = evhttp_request_get_input_buffer(req->http);
    *ret_len = evbuffer_get_length(in);
    return *ret_len ? (const char *)evbuffer_pullup(in, -1) : NULL;
}

static bool is_json_type(const char *type)
{
    static const char json[] = "application/json";
    size_t n = sizeof(json) - 1;
    return !type || (!strncasecmp(type, json, n) && (!type[n] || type[n] == ';' || type[n] == ' '));
}

static bool is_empty(const struct gtm_json *value)
{
    enum gtm_json_type type = gtm_json_type(value);
    const char *text = gtm_json_as_str(value);
    return text ? !text[0]
                : (type == GTM_JSON_ARRAY || type == GTM_JSON_OBJECT) && !gtm_json_first(value);
}

struct gtm_json *gtm_api_body_object(struct gtm_api_req *req, const char *allowed)
{
    if (!is_json_type(gtm_api_header(req, "Content-Type"))) {
        gtm_api_problem(req, 415, "mediatype", "the body must be application/json");
        return NULL;
    }
    size_t len = 0;
    const char *body = gtm_api_body(req, &len);
    struct gtm_error err = {0};
    struct gtm_json *root = body ? gtm_json_parse(body, len, &err) : NULL;
    if (!root) {
        gtm_api_bad_request(req, "the body is no JSON: line %u column %u: %s", err.line, err.col,
                            body ? err.text : "it is empty");
        return NULL;
    }
    if (gtm_json_type(root) != GTM_JSON_OBJECT) {
        gtm_json_free(root);
        gtm_api_bad_request(req, "the body must be a JSON object");
        return NULL;
    }
    for (struct gtm_json *m = gtm_json_first(root); m; m = gtm_json_next(m)) {
        if (!gtm_api_list_has(allowed, gtm_json_key(m)))
            gtm_api_bad_request(req, "unknown member '%.100s'; the body takes %s", gtm_json_key(m),
                                allowed);
        else if (is_empty(m) && !gtm_api_list_has(MAY_BE_EMPTY, gtm_json_key(m)))
            refuse_empty(req, gtm_json_key(m));
        else
            continue;
        gtm_json_free(root);
        return NULL;
    }
    return root;
}
