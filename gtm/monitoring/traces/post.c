/* SPDX-License-Identifier: Apache-2.0
 *
 * One request by OTLP/HTTP. Its files are read anew each time, on a helper thread, so that a new
 * token needs no reload. See traces_int.h.
 */
#include "gtm/base/http_login.h"
#include "gtm/monitoring/traces/traces_int.h"

#include "gtm/base/http.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/scrub.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS   10000
#define CONNECT_MS   4000
#define ANSWER_BYTES 65536

struct traces__post {
    struct gtm_loop *loop;
    struct gtm_node_traces to;
    char *body;
    struct gtm_http_headers headers;
    bool reading; /* all above is the helper thread's, and the answer */
    struct gtm_http *http;
    struct gtm_timer *ending; /* a client cannot be freed by its own callback */
    struct traces__answer answer;
    traces__post_fn *done; /* NULL: cancelled */
    void *arg;
};

static void free_post(struct traces__post *post)
{
    gtm_http_free(post->http);
    gtm_timer_free(post->ending);
    gtm_free(post->to.url);
    gtm_free(post->to.token_file);
    gtm_free(post->to.headers_file);
    gtm_free(post->to.ca);
    gtm_free(post->body);
    gtm_http_headers_fini(&post->headers);
    gtm_free(post);
}

void traces__post_cancel(struct traces__post *post)
{
    if (post && post->reading)
        post->done = NULL;
    else if (post)
        free_post(post);
}

/* --- its files --- */

static void read_files(void *arg)
{
    struct traces__post *post = arg;
    struct gtm_error err = {0};
    const struct gtm_http_login login = {.token_file = post->to.token_file,
                                         .headers_file = post->to.headers_file};
    if (gtm_http_headers_add(&post->headers, "Content-Type: ", "application/json", &err) !=
            GTM_OK ||
        gtm_http_headers_login(&post->headers, &login, &err) != GTM_OK)
        snprintf(post->answer.why, TRACES__WHY_BYTES, "%.380s", err.text);
}

/* --- the request --- */

static void on_end(void *arg)
{
    struct traces__post *post = arg;
    gtm_scrub(post->answer.why);
    post->done(post->arg, &post->answer);
    free_post(post);
}

static const char *status_words(int status)
{
    return status == 401 || status == 403 ? ": is the token still good?"
           : status == 404 || status == 405 || status == 415
               ? ": is this the address of OTLP over HTTP, usually port 4318?"
           : status / 100 == 3 ? ": a redirection, which gtm does not follow"
                               : "";
}

/* OTLP repeats only 429, 502, 503 and 504. But an operator can mend a token or an address, and the
 * journal keeps the spans anyway: only what is refused for its content is given up. Nothing of the
 * answer's body is told: it may repeat what was sent. */
static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct traces__post *post = arg;
    struct traces__answer *a = &post->answer;
    int status = result->code ? 0 : result->status;
    bool taken = status / 100 == 2;
    a->over = taken || status == 400 || status == 413 || status == 422;
    a->rejected = taken ? trace_rejected(result->body, result->body_len) : UINT64_MAX;
    a->retry_after_ms = result->retry_after_ms;
    if (result->code)
        snprintf(a->why, sizeof(a->why), "%.300s",
                 result->err && result->err->text[0] ? result->err->text
                                                     : gtm_err_text(result->code));
    else if (!taken)
        snprintf(a->why, sizeof(a->why), "the collector answers HTTP %d%s", status,
                 a->over ? ": it refuses the spans, which are given up" : status_words(status));
    else if (a->rejected)
        snprintf(a->why, sizeof(a->why),
                 "the collector has rejected %" PRIu64 " spans: see its log", a->rejected);
    gtm_timer_start(post->ending, 0);
}

static void on_read(void *arg)
{
    struct traces__post *post = arg;
    struct gtm_http_request *request = NULL;
    struct gtm_error err = {0};
    post->reading = false;
    if (!post->done) {
        free_post(post);
        return;
    }
    post->ending = gtm_timer_new(post->loop, on_end, post);
    if (post->ending && !post->answer.why[0])
        post->http = gtm_http_new(
            &(struct gtm_http_opts){
                .loop = post->loop, .tls.ca = post->to.ca, .connect_ms = CONNECT_MS, .proxy = true},
            &err);
    const struct gtm_http_ask ask = {.method = "POST",
                                     .url = post->to.url,
                                     .headers = post->headers.lines,
                                     .body = post->body,
                                     .body_len = strlen(post->body),
                                     .timeout_ms = TIMEOUT_MS,
                                     .body_max = ANSWER_BYTES,
                                     .done = on_answer,
                                     .arg = post};
    int rc = post->http ? gtm_http_start(post->http, &ask, &request) : GTM_ENOMEM;
    if (rc && !post->answer.why[0])
        snprintf(post->answer.why, TRACES__WHY_BYTES, "%.300s",
                 err.text[0] ? err.text : gtm_err_text(rc));
    if (rc)
        on_end(post);
}

static char *whole_url(const char *url)
{
    const char *host = strstr(url, "://") + 3, *path = host + strcspn(host, "/?#");
    const char *rest = path + (*path == '/');
    if (*rest && *rest != '?' && *rest != '#')
        return gtm_strdup(url);
    return gtm_asprintf("%.*s/v1/traces%s", (int)(path - url), url, rest);
}

struct traces__post *traces__post(struct gtm_loop *loop, const struct gtm_node_traces *to,
                                  char *body, traces__post_fn *done, void *arg)
{
    struct traces__post *post = body ? gtm_calloc(1, sizeof(*post)) : NULL;
    if (!post) {
        gtm_free(body);
        return NULL;
    }
    *post = (struct traces__post){.loop = loop,
                                  .to.url = whole_url(to->url),
                                  .body = body,
                                  .reading = true,
                                  .done = done,
                                  .arg = arg};
    if (post->to.url && gtm_strdup_optional(&post->to.token_file, to->token_file) &&
        gtm_strdup_optional(&post->to.headers_file, to->headers_file) &&
        gtm_strdup_optional(&post->to.ca, to->ca) &&
        gtm_loop_work_sure(loop, read_files, on_read, post) == GTM_OK)
        return post;
    free_post(post);
    return NULL;
}
