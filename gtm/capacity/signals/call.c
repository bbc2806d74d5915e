/* SPDX-License-Identifier: Apache-2.0
 *
 * One request to a signal's source, with its login or with AWS's signature. See signals_int.h.
 */
#include "gtm/base/utf8.h"
#include "gtm/capacity/signals/signals_int.h"

#include <string.h>

#define TIMEOUT_MS       10000u
#define RANGE_TIMEOUT_MS 60000u
#define LARGE_BYTES_MAX  (8u << 20)
#define HALF_WHY         (GTM_PROMETHEUS_WHY_BYTES / 2 - 2)

void signals__format_why(char why[GTM_PROMETHEUS_WHY_BYTES], const char *fmt, ...)
{
    char text[GTM_ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    gtm_utf8_vformat(text, sizeof(text), fmt, args);
    va_end(args);
    size_t len = strlen(text);
    if (len < GTM_PROMETHEUS_WHY_BYTES)
        memcpy(why, text, len + 1);
    else
        gtm_utf8_format(why, GTM_PROMETHEUS_WHY_BYTES, "%.*s...%s", HALF_WHY, text,
                        text + len - HALF_WHY);
}

void signals__call_cancel(struct signals__call *call)
{
    gtm_aws_cancel(call->aws, &call->waiter);
    gtm_http_cancel(call->request);
    gtm_buf_fini(&call->url);
    gtm_buf_fini(&call->form);
    call->request = NULL;
    call->busy = false;
}

static void free_client(void *client)
{
    gtm_http_free(client);
}

void signals__cancel_all(struct gtm_signals *signals)
{
    for (size_t i = 0; i < signals->count; i++)
        for (size_t k = 0; k < signals->all[i].calls_count; k++)
            signals__call_cancel(&signals->all[i].calls[k]);
    signals__call_cancel(&signals->range_call);
    gtm_map_free(signals->clients, free_client);
    signals->clients = NULL;
}

static struct gtm_http *client_of(struct gtm_signals *signals, const char *ca,
                                  struct gtm_error *err)
{
    if (!signals->clients && !(signals->clients = gtm_map_new()))
        return NULL;
    struct gtm_http *http = gtm_map_get(signals->clients, ca ? ca : "");
    if (http)
        return http;
    http = gtm_http_new(
        &(struct gtm_http_opts){
            .loop = signals->host->loop, .tls.ca = ca, .connect_ms = TIMEOUT_MS / 2, .proxy = true},
        err);
    if (http && gtm_map_put(signals->clients, ca ? ca : "", http, NULL) != GTM_OK) {
        gtm_http_free(http);
        return NULL;
    }
    return http;
}

static struct gtm_aws *session_of(struct gtm_signals *signals, const char *region,
                                  struct gtm_error *err)
{
    if (!signals->sessions && !(signals->sessions = gtm_map_new()))
        return NULL;
    struct gtm_aws *aws = gtm_map_get(signals->sessions, region);
    if (!aws) {
        aws = gtm_aws_new(signals->host->loop, signals->host->common, region);
        if (!aws || gtm_map_put(signals->sessions, region, aws, NULL) != GTM_OK) {
            gtm_aws_free(aws);
            return NULL;
        }
    }
    return gtm_aws_configure(aws, signals->host->now->node, err) == GTM_OK ? aws : NULL;
}

/* The managed Prometheus gives no error's name in the body, and its message may repeat the token.
 */
static bool read_aws_refusal(struct signals__call *call, const struct gtm_http_result *result)
{
    struct aws_fault fault = {0};
    if (call->sig->conf->has_cloudwatch && result->status != 200) {
        gtm_aws_fault_read(result->status, result->body, result->body_len,
                           "cloudwatch:GetMetricData", &fault);
        signals__format_why(call->why, "CloudWatch answers %s", fault.text);
        call->invalid = strstr(fault.word, "Validation") != NULL;
    } else if (result->status == 401 || result->status == 403) {
        fault.keys = true;
        signals__format_why(
            call->why,
            "Prometheus refuses (HTTP %d): check 'sigv4', this node's clock, and that its "
            "AWS credentials allow aps:QueryMetrics",
            result->status);
    } else {
        return false;
    }
    if (fault.keys)
        gtm_aws_refused(call->aws);
    return true;
}

static void on_result(void *arg, const struct gtm_http_result *result)
{
    struct signals__call *call = arg;
    call->request = NULL;
    signals__call_cancel(call);
    if (result->code != GTM_OK)
        signals__format_why(call->why, "no answer from %s: %s",
                            call->sig->conf->has_cloudwatch ? "CloudWatch"
                            : call->sig->conf->has_haproxy  ? "HAProxy"
                                                            : "Prometheus",
                            result->err->text);
    bool failed = result->code != GTM_OK || (call->aws && read_aws_refusal(call, result));
    call->answer(call, failed ? NULL : result);
}

static int fail_call(struct signals__call *call, const struct gtm_error *err)
{
    signals__call_cancel(call);
    signals__format_why(call->why, "it cannot be asked: %s", err->text);
    return err->code;
}

static int send_request(struct signals__call *call)
{
    const struct gtm_signal *conf = call->sig->conf;
    struct gtm_error err = {.code = GTM_ENOMEM, .text = "out of memory"};
    struct gtm_http *http = client_of(call->sig->signals, conf->ca, &err);
    struct gtm_http_headers headers = {0};
    bool range = call == &call->sig->signals->range_call;
    const struct gtm_http_ask ask = {.method = call->aws ? "POST" : "GET",
                                     .url = call->url.data,
                                     .headers = headers.lines,
                                     .body = call->form.data,
                                     .body_len = call->form.len,
                                     .timeout_ms = range ? RANGE_TIMEOUT_MS : TIMEOUT_MS,
                                     .body_max = range || conf->has_haproxy ? LARGE_BYTES_MAX : 0,
                                     .done = on_result,
                                     .arg = call};
    int rc = http && !call->url.failed && !call->form.failed
                 ? gtm_http_headers_login(&headers, &conf->login, &err)
                 : err.code;
    if (rc == GTM_OK && call->aws)
        rc = gtm_http_headers_add(&headers, GTM_AWS_FORM_HEADER, "", &err);
    if (rc == GTM_OK) {
        const char *service = conf->has_cloudwatch ? "monitoring" : conf->sigv4_service;
        rc = call->aws ? gtm_aws_start(call->aws, http, service, ask, &call->request)
                       : gtm_http_start(http, &ask, &call->request);
        gtm_error_set(&err, rc, "%s",
                      rc == GTM_EINVAL ? "its address is not valid" : gtm_err_text(rc));
    }
    gtm_http_headers_fini(&headers);
    return rc == GTM_OK ? rc : fail_call(call, &err);
}

static void on_credentials(void *arg, const struct gtm_error *err)
{
    struct signals__call *call = arg;
    if ((err ? fail_call(call, err) : send_request(call)) != GTM_OK)
        call->answer(call, NULL);
}

int signals__call_start(struct signals__call *call, const char *aws_region)
{
    struct gtm_error err = {.code = GTM_ENOMEM, .text = "out of memory"};
    call->busy = true;
    call->invalid = false;
    if (!aws_region)
        return send_request(call);
    call->aws = session_of(call->sig->signals, aws_region, &err);
    if (!call->aws)
        return fail_call(call, &err);
    call->waiter = (struct gtm_aws_waiter){.done = on_credentials, .arg = call};
    gtm_aws_wait(call->aws, &call->waiter);
    return GTM_OK;
}
