/* SPDX-License-Identifier: Apache-2.0
 *
 * One signed request at a time. See aws_int.h. Every request is a POST with its
 * parameters in the body, and may be repeated. What is throttled or busy is tried three times more,
 * with jitter, as AWS's own clients do; after that the caller decides.
 */
#include "gtm/base/http.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/str.h"
#include "gtm/providers/aws/aws_int.h"

#include "gtm/base/backoff.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RETRIES         3
#define PAUSE_MS        100  /* the first, at most; it doubles */
#define TOLD_PAUSE_MS   2000 /* a longer Retry-After is the caller's to wait out */
#define AGAIN_MS        300
#define ASK_MS          10000
#define INFORM_MS       4000
#define INFORM_UNTIL_MS 20000 /* into a call */

static const struct {
    const char *name, *right; /* in addresses and signatures; in policies */
    const char *version;      /* forms in, XML out */
    const char *target;       /* JSON 1.1 */
} services[] = {
    [AWS_AUTOSCALING] = {"autoscaling", "autoscaling", "2011-01-01", NULL},
    [AWS_EC2] = {"ec2", "ec2", "2016-11-15", NULL},
    [AWS_CLOUDWATCH] = {"monitoring", "cloudwatch", "2010-08-01", NULL},
    [AWS_ECS] = {"ecs", "ecs", NULL, "AmazonEC2ContainerServiceV20141113"},
    [AWS_SCALING] = {"application-autoscaling", "application-autoscaling", NULL,
                     "AnyScaleFrontendService"},
    [AWS_QUOTAS] = {"servicequotas", "servicequotas", NULL, "ServiceQuotasV20190624"},
};

void aws__go_on(struct aws *aws)
{
    while (aws->step && !aws->waiting) {
        aws_step_fn *step = *aws->step++;
        if (step)
            step(aws);
        else
            gtm_act_succeed(&aws->act);
    }
}

void aws__stop(struct gtm_act *act)
{
    struct aws *aws = (struct aws *)act;
    gtm_http_cancel(aws->request);
    gtm_aws_cancel(aws->session, &aws->waiter);
    if (aws->pause)
        gtm_timer_stop(aws->pause);
    aws->request = NULL;
    aws->step = NULL;
    aws->waiting = false;
}

/* --- credentials --- */

static void on_keys(void *arg, const struct gtm_error *err)
{
    struct aws *aws = arg;
    aws->waiting = false;
    if (err)
        gtm_act_fail(&aws->act, err->code, 0, "%s", err->text);
    aws__go_on(aws);
}

void aws__step_keys(struct aws *aws)
{
    aws->waiting = true;
    aws->waiter = (struct gtm_aws_waiter){.done = on_keys, .arg = aws};
    gtm_aws_wait(aws->session, &aws->waiter);
}

/* --- the answer --- */

static void fail(struct aws *aws, const struct aws_fault *fault, uint64_t retry_ms)
{
    gtm_act_fail(&aws->act, fault->code, retry_ms, "%s of %.60s in %s: %s", aws->ask.action,
                 aws->object, aws->region, fault->text);
}

void aws__fail(struct aws *aws, const struct aws_fault *fault)
{
    fail(aws, fault, 0);
}

static void refused(struct aws *aws, const struct aws_fault *fault, uint64_t retry_ms)
{
    aws->waiting = false;
    if (fault->keys)
        gtm_aws_refused(aws->session);
    if (aws->ask.informs)
        gtm_utf8_format(aws->untold, sizeof(aws->untold), "%s: %s", aws->ask.action, fault->text);
    if (aws->ask.refused && (aws->ask.informs || !retry_ms))
        aws->ask.refused(aws, fault);
    else if (!aws->ask.informs)
        fail(aws, fault, retry_ms);
}

static void answered(struct aws *aws, const struct gtm_http_result *result)
{
    struct gtm_error err = {0};
    char inside[80];
    bool json = services[aws->ask.service].target != NULL;
    struct gtm_json *doc = json ? gtm_json_parse(result->body, result->body_len, &err)
                                : gtm_aws_xml_parse(result->body, result->body_len, &err);
    if (!doc && (aws->ask.answered || result->body_len > 0)) {
        struct aws_fault fault = {.code = err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EPARSE};
        gtm_utf8_format(fault.text, sizeof(fault.text), "the answer cannot be read: %s", err.text);
        refused(aws, &fault, 0);
        return;
    }
    snprintf(inside, sizeof(inside), "%sResult", aws->ask.action);
    aws->waiting = false;
    if (strncmp(aws->untold, aws->ask.action, strlen(aws->ask.action)) == 0)
        aws->untold[0] = '\0';
    if (aws->ask.answered)
        aws->ask.answered(aws,
                          json || aws->ask.service == AWS_EC2 ? doc : gtm_json_get(doc, inside));
    gtm_json_free(doc);
}

static void not_answered(struct aws *aws, const struct gtm_http_result *result)
{
    struct aws_fault fault = {.code = result->code == GTM_ELIMIT ? GTM_EPARSE : result->code,
                              .again = result->code == GTM_EIO};
    char right[96];
    snprintf(right, sizeof(right), "%s:%s", services[aws->ask.service].right, aws->ask.action);
    if (result->code == GTM_OK)
        gtm_aws_fault_read(result->status, result->body, result->body_len, right, &fault);
    else
        gtm_utf8_format(fault.text, sizeof(fault.text), "%s", result->err->text);
    if (!fault.again || aws->tries >= RETRIES || result->retry_after_ms > TOLD_PAUSE_MS) {
        refused(aws, &fault, result->retry_after_ms);
        return;
    }
    uint32_t chance = (uint32_t)gtm_rand_next(&aws->rand);
    gtm_timer_start(aws->pause, result->retry_after_ms +
                                    gtm_backoff_ms(PAUSE_MS, TOLD_PAUSE_MS, aws->tries++, chance));
}

static void on_answer(void *arg, const struct gtm_http_result *result)
{
    struct aws *aws = arg;
    aws->request = NULL;
    if (result->code == GTM_OK && result->status / 100 == 2)
        answered(aws, result);
    else
        not_answered(aws, result);
    aws__go_on(aws);
}

/* --- the request --- */

static int start(struct aws *aws)
{
    const char *name = services[aws->ask.service].name, *prefix = services[aws->ask.service].target;
    char target[128];
    const char *headers[] = {prefix ? "Content-Type: application/x-amz-json-1.1"
                                    : GTM_AWS_FORM_HEADER,
                             prefix ? target : NULL, NULL};
    snprintf(target, sizeof(target), "X-Amz-Target: %s.%s", prefix ? prefix : "", aws->ask.action);
    struct gtm_http_ask ask = {
        .method = "POST",
        .headers = headers,
        .body = aws->body,
        .body_len = strlen(aws->body),
        .timeout_ms = aws->ask.informs ? INFORM_MS : ASK_MS,
        .body_max = AWS_ANSWER_BYTES,
        .done = on_answer,
        .arg = aws,
    };
    return gtm_aws_start(aws->session, aws->http, name, ask, &aws->request);
}

static void send_request(struct aws *aws)
{
    aws->waiting = false;
    if (aws->ask.informs && gtm_mono_ms(aws->act.clock) - aws->began_ms > INFORM_UNTIL_MS)
        return;
    int rc = aws->body ? start(aws) : GTM_ENOMEM;
    if (rc == GTM_OK)
        aws->waiting = true;
    else
        gtm_act_fail(&aws->act, rc, 0, "%s cannot be sent: %s", aws->ask.action,
                     rc == GTM_EINVAL ? "aws.endpoint is no address" : gtm_err_text(rc));
}

void aws__on_pause(void *arg)
{
    send_request(arg);
    aws__go_on(arg);
}

void aws__ask_again(struct aws *aws)
{
    aws->waiting = true;
    gtm_timer_start(aws->pause, AGAIN_MS);
}

static void ask_with(struct aws *aws, struct aws_ask ask, char *body)
{
    gtm_free(aws->body);
    aws->body = body;
    aws->ask = ask;
    aws->tries = 0;
    send_request(aws);
}

void aws__ask_form(struct aws *aws, struct aws_ask ask, struct gtm_buf *form)
{
    aws__form_add(form, ask.action, "Action");
    aws__form_add(form, services[ask.service].version, "Version");
    char *body = gtm_buf_take(form);
    gtm_buf_fini(form);
    ask_with(aws, ask, body);
}

void aws__ask_json(struct aws *aws, struct aws_ask ask, struct gtm_json *json)
{
    char *body = gtm_json_take(json);
    ask_with(aws, ask, body);
}

void aws__form_add(struct gtm_buf *form, const char *value, const char *key_fmt, ...)
{
    char key[160];
    GTM_VSNPRINTF(key, sizeof(key), key_fmt);
    gtm_aws_form_add(form, key, value);
}

void aws__form_count(struct gtm_buf *form, int64_t value, const char *key)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRId64, value);
    if (value != GTM_ACT_UNKNOWN)
        aws__form_add(form, text, "%s", key);
}
