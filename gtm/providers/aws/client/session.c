/* SPDX-License-Identifier: Apache-2.0
 *
 * See aws.h. Credentials are renewed well before they expire, and the old ones stay in use while
 * renewal fails: their source may have gone with a lost region.
 */
#include "gtm/base/http_login.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/url.h"
#include "gtm/base/utf8.h"
#include "gtm/providers/aws/client/aws_int.h"

#include <stdio.h>
#include <string.h>

#define KEPT_MS     900000 /* at most, before they are fetched again */
#define EARLY_MS    300000 /* before they expire */
#define PATIENCE_MS 3000   /* a slower renewal goes on while the old credentials are used */
#define RETRY_MS    30000  /* after a failed renewal */

/* --- waiting for credentials --- */

static bool are_valid(const struct gtm_aws *aws, const struct aws_keys *keys)
{
    return keys->id[0] && (!keys->ends_wall_ms || keys->ends_wall_ms > gtm_wall_ms(aws->clock));
}

/* A file is read for each call, and removing it takes the credentials away. */
static bool has_cached(const struct gtm_aws *aws)
{
    return !gtm_json_str(aws->settings, "file", NULL) && are_valid(aws, &aws->keys);
}

static void answer(struct gtm_aws *aws, const struct gtm_error *err)
{
    aws->answering = aws->waiters;
    aws->waiters = NULL;
    for (struct gtm_aws_waiter *waiter; (waiter = aws->answering) != NULL;) {
        aws->answering = waiter->next;
        waiter->done(waiter->arg, err);
    }
}

void gtm_aws__failed(struct gtm_aws *aws, int code, const char *fmt, ...)
{
    struct gtm_error err = {.code = code};
    va_list args;
    va_start(args, fmt);
    gtm_utf8_vformat(err.text, sizeof(err.text), fmt, args);
    va_end(args);
    bool cached = has_cached(aws);
    if (cached)
        gtm_log(GTM_LOG_WARN, "aws",
                "credentials cannot be renewed; the last ones are used until they expire",
                gtm_kv_str("error", err.text));
    aws->fresh_until_ms = gtm_mono_ms(aws->clock) + RETRY_MS;
    answer(aws, cached ? NULL : &err);
}

void gtm_aws__fetched(struct gtm_aws *aws, struct aws_keys *keys, const char *source)
{
    char ended[GTM_TIME_TEXT_BYTES];
    int64_t left_ms =
        keys->ends_wall_ms ? keys->ends_wall_ms - gtm_wall_ms(aws->clock) - EARLY_MS : KEPT_MS;
    if (are_valid(aws, keys)) {
        aws->keys = *keys;
        aws->fresh_until_ms = left_ms <= 0 ? 0
                                           : gtm_mono_ms(aws->clock) +
                                                 (uint64_t)(left_ms < KEPT_MS ? left_ms : KEPT_MS);
        answer(aws, NULL);
    } else {
        gtm_aws__failed(aws, GTM_EDENIED, "the credentials of %s ended at %s: renew them", source,
                        gtm_time_format(keys->ends_wall_ms, ended));
    }
    explicit_bzero(keys, sizeof(*keys));
}

static void on_timer(void *arg)
{
    struct gtm_aws *aws = arg;
    bool fetching = aws->reading || aws->child || aws->request;
    if (has_cached(aws) && (fetching || gtm_mono_ms(aws->clock) < aws->fresh_until_ms)) {
        answer(aws, NULL);
    } else if (aws->waiters && !fetching) {
        gtm_timer_start(aws->timer, PATIENCE_MS);
        gtm_aws__fetch(aws);
    }
}

void gtm_aws_wait(struct gtm_aws *aws, struct gtm_aws_waiter *waiter)
{
    waiter->next = aws->waiters;
    aws->waiters = waiter;
    gtm_timer_start(aws->timer, 0);
}

static void unlink_waiter(struct gtm_aws_waiter **at, const struct gtm_aws_waiter *waiter)
{
    while (*at && *at != waiter)
        at = &(*at)->next;
    if (*at)
        *at = waiter->next;
}

void gtm_aws_cancel(struct gtm_aws *aws, struct gtm_aws_waiter *waiter)
{
    if (!aws)
        return;
    unlink_waiter(&aws->waiters, waiter);
    unlink_waiter(&aws->answering, waiter);
}

void gtm_aws_refused(struct gtm_aws *aws)
{
    aws->fresh_until_ms = 0;
}

/* --- requests --- */

const char *gtm_aws__url(const struct gtm_aws *aws, const char *service, char out[AWS_URL_BYTES])
{
    const char *general =
        gtm_json_str(aws->settings, "endpoint", gtm_aws_address(service, aws->region, out));
    return gtm_json_str(gtm_json_get(aws->settings, "endpoints"), service, general);
}

int gtm_aws_start(struct gtm_aws *aws, struct gtm_http *http, const char *service,
                  struct gtm_http_ask ask, struct gtm_http_request **ret_request)
{
    char address[AWS_URL_BYTES], token[AWS_TOKEN_BYTES + 32];
    const char *headers[GTM_HTTP_HEADERS_MAX + 2] = {0};
    size_t count = 0;
    for (; ask.headers && ask.headers[count]; count++) {
        if (count == GTM_HTTP_HEADERS_MAX)
            return GTM_ELIMIT;
        headers[count] = ask.headers[count];
    }
    snprintf(token, sizeof(token), "X-Amz-Security-Token: %s", aws->keys.token);
    headers[count] = aws->keys.token[0] ? token : NULL;
    ask.headers = headers;
    ask.url = ask.url ? ask.url : gtm_aws__url(aws, service, address);
    ask.sign = &(struct gtm_http_sign){aws->region, service, aws->keys.id, aws->keys.secret};
    int rc = gtm_http_start(http, &ask, ret_request);
    explicit_bzero(token, sizeof(token));
    return rc;
}

void gtm_aws_form_add(struct gtm_buf *form, const char *key, const char *value)
{
    gtm_buf_addf(form, "%s%s=", form->len ? "&" : "", key);
    gtm_url_escape(form, value);
}

/* --- the session --- */

static struct gtm_json *settings_of(const struct gtm_node *node, const char *region)
{
    const struct gtm_node_aws *conf = &node->aws;
    struct gtm_json *settings = gtm_json_object();
    struct gtm_json *program = gtm_json_add_array(settings, "program");
    struct gtm_json *endpoints = gtm_json_add_object(settings, "endpoints");
    gtm_json_add_str(settings, "node", node->name);
    gtm_json_add_str(settings, "file", conf->file);
    gtm_json_add_str(settings, "profile", conf->profile);
    gtm_json_add_str(settings, "endpoint", conf->endpoint);
    gtm_json_add_i64(settings, "role", conf->role);
    for (size_t i = 0; conf->program && i <= conf->args_count; i++)
        gtm_json_append_str(program, i ? conf->args[i - 1] : conf->program);
    for (size_t i = 0; i < conf->endpoints_count; i++) {
        const struct gtm_node_aws_endpoint *e = &conf->endpoints[i];
        const char *service = gtm_aws_service_words[e->service];
        if ((!e->region || strcmp(e->region, region) == 0) && !gtm_json_get(endpoints, service))
            gtm_json_add_str(endpoints, service, e->url);
    }
    return settings;
}

int gtm_aws_configure(struct gtm_aws *aws, const struct gtm_node *node, struct gtm_error *err)
{
    if (!node->aws.file && !node->aws.program && !node->aws.has_role)
        return gtm_error_set(err, GTM_EINVAL,
                             "there are no credentials for AWS: add `aws: {credentials: {file: "
                             "PATH}}`, or `{role: pod}`, to %s",
                             node->path);
    struct gtm_json *settings = settings_of(node, aws->region);
    char *text = gtm_json_print(settings, false);
    if (!text || (aws->settings_text && strcmp(text, aws->settings_text) == 0)) {
        int rc = text ? GTM_OK : gtm_error_nomem(err);
        gtm_json_free(settings);
        gtm_free(text);
        return rc;
    }
    gtm_aws__fetch_cancel(aws);
    explicit_bzero(&aws->keys, sizeof(aws->keys));
    gtm_json_free(aws->settings);
    gtm_free(aws->settings_text);
    aws->settings = settings;
    aws->settings_text = text;
    gtm_timer_start(aws->timer, 0); /* for those who waited for the cancelled fetch */
    return GTM_OK;
}

struct gtm_aws *gtm_aws_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                            const char *region)
{
    struct gtm_aws *aws = gtm_calloc(1, sizeof(*aws));
    if (!aws || !(aws->timer = gtm_timer_new(loop, on_timer, aws))) {
        gtm_free(aws);
        return NULL;
    }
    aws->loop = loop;
    aws->clock = clock;
    snprintf(aws->region, sizeof(aws->region), "%s", region);
    return aws;
}

void gtm_aws_free(struct gtm_aws *aws)
{
    if (!aws)
        return;
    gtm_aws__fetch_cancel(aws);
    gtm_http_free(aws->sts);
    gtm_http_free(aws->agent);
    gtm_timer_free(aws->timer);
    gtm_json_free(aws->settings);
    gtm_free(aws->settings_text);
    explicit_bzero(&aws->keys, sizeof(aws->keys));
    gtm_free(aws);
}
