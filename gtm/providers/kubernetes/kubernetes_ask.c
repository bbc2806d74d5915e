/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests to the API server, lists in pages, and failures in words: the call, the answer, and the
 * next step. See kubernetes_int.h.
 */
#include "gtm/base/mem.h"
#include "gtm/base/url.h"
#include "gtm/providers/kubernetes/kubernetes_int.h"

#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS       10000
#define SPARE_TIMEOUT_MS 4000       /* what can be done without must not use up the call's time */
#define BODY_BYTES       (4u << 20) /* an object is at most 1.5 MiB */
#define PAGE_ITEMS       100
#define PAGES_MAX        100
#define STARTS_MAX       3
#define CONTINUE_BYTES   4096

static const struct {
    const char *method, *right;
} verbs[] = {[KUBE_GET] = {"GET", "get"},       [KUBE_LIST] = {"GET", "list"},
             [KUBE_DISCOVER] = {"GET", "get"},  [KUBE_CREATE] = {"POST", "create"},
             [KUBE_PATCH] = {"PATCH", "patch"}, [KUBE_DELETE] = {"DELETE", "delete"}};

static bool writes(const struct kube_ask *ask)
{
    return ask->verb == KUBE_CREATE || ask->verb == KUBE_PATCH;
}

static void add_path(struct gtm_buf *out, const struct kube *k)
{
    const struct kube_resource *r = k->ask.resource;
    gtm_buf_addf(out, "%s%s/%s", r->group[0] ? "/apis/" : "/api", r->group, r->version);
    if (k->ask.verb != KUBE_DISCOVER)
        gtm_buf_addf(out, "/namespaces/%s/%s%s%s%s", k->namespace, r->plural,
                     k->asked_name[0] ? "/" : "", k->asked_name, k->ask.scale ? "/scale" : "");
}

static void add_query(struct gtm_buf *out, const struct kube *k)
{
    if (k->ask.verb == KUBE_LIST)
        gtm_buf_addf(out, "?limit=%d%s", PAGE_ITEMS, k->ask.after ? "&continue=" : "");
    if (k->ask.after)
        gtm_url_escape(out, k->ask.after);
    if (writes(&k->ask))
        gtm_buf_addf(out, "?fieldManager=%s%s",
                     k->mode == KUBE_RELEASE ? GTM_KUBE_MANAGER_RELEASED : GTM_KUBE_MANAGER,
                     k->mode == KUBE_CHECK ? "&dryRun=All" : "");
}

/* --- failures --- */

static void next_step(const struct kube *k, int status, const char *message, char *out,
                      size_t bytes)
{
    const struct kube_ask *ask = &k->ask;
    const struct kube_resource *r = ask->resource;
    if (status == 401)
        gtm_utf8_format(out, bytes, "the cluster does not take %s; check %s",
                        k->token_file ? k->token_file : "a client without a token", k->source);
    else if (status == 403 && ask->verb != KUBE_DISCOVER && strstr(message, "\" cannot "))
        gtm_utf8_format(out, bytes, "give gtm's Role in %s the right to %s %s%s%s%s", k->namespace,
                        verbs[ask->verb].right, r->plural, r->group[0] ? "." : "", r->group,
                        ask->scale ? "/scale" : "");
    else if (status == 404 && r == k->workload)
        gtm_utf8_format(out, bytes,
                        "check 'namespace' and 'object' of the scaling target's provider");
    else if (status == 404 && ask->verb == KUBE_LIST)
        gtm_utf8_format(out, bytes, "gtm needs %s/%s (Kubernetes 1.23 or later)", r->group,
                        r->version);
    else if (status < 400)
        gtm_utf8_format(out, bytes, "check %s", k->source);
    else if (status == 400 || status == 403 || status == 422)
        gtm_utf8_format(out, bytes, "a policy of the cluster may forbid it");
    else
        gtm_utf8_format(out, bytes, "if it lasts, look at the API server");
}

/* Of the three parts only the answer is cut when they are too long. */
static void failed(struct kube *k, int code, int status, uint64_t retry_ms, const char *answer)
{
    char next[GTM_ACT_TEXT_BYTES / 2], said[GTM_ACT_TEXT_BYTES], head[GTM_ACT_TEXT_BYTES / 2];
    struct gtm_buf path = {0};
    const struct kube_ask *ask = &k->ask;
    add_path(&path, k);
    gtm_utf8_format(head, sizeof(head), "%s%s%s %s%s", ask->spare ? ask->spare : "",
                    ask->spare ? ": " : "", verbs[ask->verb].method, status ? "" : k->url,
                    path.failed ? "" : path.data);
    gtm_buf_fini(&path);
    next_step(k, status, answer, next, sizeof(next));
    size_t taken = strlen(head) + strlen(next) + sizeof(": ...; ");
    gtm_utf8_format(said, taken < sizeof(said) ? sizeof(said) - taken + 1 : 1, "%s", answer);
    const char *cut = strlen(said) + 8 < strlen(answer) ? "..." : "";
    if (!ask->spare) {
        gtm_act_fail(&k->act, code, retry_ms, "%s: %s%s; %s", head, said, cut, next);
        return;
    }
    gtm_utf8_format(k->act.seen.remark, sizeof(k->act.seen.remark), "%s: %s%s; %s", head, said, cut,
                    next);
    ask->then(k, status, NULL);
}

static void refused(struct kube *k, const struct gtm_http_result *result,
                    const struct gtm_json *answer)
{
    char text[GTM_ACT_TEXT_BYTES];
    const char *message = gtm_json_str(answer, "message", "no word of Kubernetes");
    const char *user = strstr(message, "forbidden: User "); /* before it stands the path again */
    snprintf(text, sizeof(text), "%d %s", result->status, user ? user : message);
    failed(k, gtm_http_code_of_status(result->status), result->status, result->retry_after_ms,
           text);
}

/* --- one request --- */

/* Something else may answer 200, and must not be read as "no autoscaler" or "no pods". */
static bool as_expected(const struct kube_ask *ask, const struct gtm_json *answer)
{
    const char *kind = gtm_json_str(answer, "kind", ""), *own = ask->resource->kind;
    switch (ask->verb) {
    case KUBE_DELETE:
        return kind[0] != '\0';
    case KUBE_DISCOVER:
        return strcmp(kind, "APIResourceList") == 0;
    case KUBE_LIST:
        return strncmp(kind, own, strlen(own)) == 0 && strcmp(kind + strlen(own), "List") == 0 &&
               gtm_json_get(answer, "items");
    default:
        return strcmp(kind, ask->scale ? "Scale" : own) == 0;
    }
}

static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct kube *k = arg;
    struct gtm_error err = {0};
    k->request = NULL;
    if (result->code != GTM_OK) { /* GTM_ELIMIT would say "throttled" */
        failed(k, result->code == GTM_ELIMIT ? GTM_EPARSE : result->code, 0, 0, result->err->text);
        return;
    }
    if (result->status == k->ask.bears) {
        k->ask.then(k, result->status, NULL);
        return;
    }
    struct gtm_json *answer = gtm_json_parse(result->body, result->body_len, &err);
    if (result->status / 100 != 2) {
        refused(k, result, answer);
    } else if (err.code == GTM_ENOMEM) {
        failed(k, GTM_ENOMEM, 0, 0, err.text);
    } else if (!as_expected(&k->ask, answer)) {
        failed(k, GTM_EPARSE, result->status, 0, "the answer is not that of an API server");
    } else {
        k->ask.then(k, result->status, answer);
        return;
    }
    gtm_json_free(answer);
}

static int start(struct kube *k, const char *body)
{
    const char *headers[] = {"Accept: application/json",
                             k->ask.verb == KUBE_PATCH
                                 ? "Content-Type: application/merge-patch+json"
                                 : "Content-Type: application/json",
                             k->authorization, NULL};
    struct gtm_buf url = {0};
    gtm_buf_adds(&url, k->url);
    add_path(&url, k);
    add_query(&url, k);
    const struct gtm_http_ask ask = {.method = verbs[k->ask.verb].method,
                                     .url = url.data,
                                     .headers = headers,
                                     .body = body,
                                     .body_len = body ? strlen(body) : 0,
                                     .timeout_ms = k->ask.spare ? SPARE_TIMEOUT_MS : TIMEOUT_MS,
                                     .body_max = BODY_BYTES,
                                     .done = on_answer,
                                     .arg = k};
    int rc = url.failed || (writes(&k->ask) && !body) ? GTM_ENOMEM
                                                      : gtm_http_start(k->http, &ask, &k->request);
    gtm_buf_fini(&url);
    return rc;
}

void gtm_kube_ask(struct kube *k, const struct kube_ask *ask)
{
    bool named = !ask->name || gtm_kubernetes_name_ok(ask->name);
    k->ask = *ask;
    gtm_utf8_format(k->asked_name, sizeof(k->asked_name), "%s", ask->name ? ask->name : "");
    int rc = named ? start(k, ask->body) : GTM_EPARSE;
    gtm_free(ask->body);
    k->ask.name = k->ask.after = k->ask.body = NULL;
    if (rc != GTM_OK)
        failed(k, rc, 0, 0, named ? gtm_err_text(rc) : "that is no name of Kubernetes");
}

/* --- lists --- */

static void on_page(struct kube *k, int status, struct gtm_json *page);

static void ask_page(struct kube *k, const struct kube_resource *resource, const char *spare,
                     const char *after)
{
    if (!after) {
        k->list.pages = 0;
        k->list.starts++;
        k->list.item(k, NULL);
    }
    k->list.pages++;
    gtm_kube_ask(k, &(struct kube_ask){.verb = KUBE_LIST,
                                       .resource = resource,
                                       .after = after,
                                       .bears = k->list.starts < STARTS_MAX ? 410 : 0,
                                       .spare = spare,
                                       .then = on_page});
}

static void on_page(struct kube *k, int status, struct gtm_json *page)
{
    const char *after = gtm_kube_meta(page, "continue");
    const struct gtm_json *item = gtm_json_first(gtm_json_get(page, "items"));
    for (; item; item = gtm_json_next(item))
        k->list.item(k, item);
    if (k->act.ended)
        ; /* by an item */
    else if (status == 410 && k->ask.bears == 410)
        ask_page(k, k->ask.resource, k->ask.spare, NULL);
    else if (!after[0])
        k->list.listed(k, page != NULL);
    else if (k->list.pages < PAGES_MAX && strlen(after) <= CONTINUE_BYTES)
        ask_page(k, k->ask.resource, k->ask.spare, after);
    else
        failed(k, GTM_EPARSE, status, 0, "the list does not end");
    gtm_json_free(page);
}

void gtm_kube_list(struct kube *k, const struct kube_resource *resource, const char *spare,
                   kube_item_fn *item, kube_listed_fn *listed)
{
    k->list.item = item;
    k->list.listed = listed;
    k->list.starts = 0;
    ask_page(k, resource, spare, NULL);
}
