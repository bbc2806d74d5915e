/* SPDX-License-Identifier: Apache-2.0
 *
 * Credentials, and one signed request at a time. See aws_int.h. Every request is a POST with its
 * parameters in the body, and may be repeated. What is throttled or busy is tried three times more,
 * with jitter, as AWS's own clients do; after that the caller decides.
 */
#include "gtm/act/aws_int.h"
#include "gtm/base/child.h"
#include "gtm/base/http.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"

#include "gtm/base/backoff.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define RETRIES         3
#define PAUSE_MS        100  /* the first, at most; it doubles */
#define TOLD_PAUSE_MS   2000 /* a longer Retry-After is the caller's to wait out */
#define AGAIN_MS        300
#define ASK_MS          10000
#define INFORM_MS       4000
#define INFORM_UNTIL_MS 20000 /* into a call */
#define PROGRAM_MS      10000
#define KEYS_KEPT_MS    900000 /* of a program, at most */
#define KEYS_EARLY_MS   300000 /* before they end it is asked again */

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
    gtm_child_cancel(aws->child);
    if (aws->pause)
        gtm_timer_stop(aws->pause);
    aws->request = NULL;
    aws->child = NULL;
    aws->step = NULL;
    aws->waiting = false;
}

/* --- credentials --- */

static bool keys_hold(const struct aws *aws)
{
    return aws->keys.id[0] &&
           (!aws->keys.ends_wall_ms || aws->keys.ends_wall_ms > gtm_wall_ms(aws->act.clock));
}

static void take_keys(struct aws *aws, const char *text, const char *from)
{
    struct gtm_error err = {0};
    char ended[GTM_TIME_TEXT_BYTES];
    aws->waiting = false;
    aws->keys_fresh_until_ms = 0;
    int rc = aws__keys_parse(text, aws->profile ? aws->profile : "default", &aws->keys, &err);
    int64_t left_ms = aws->keys.ends_wall_ms - gtm_wall_ms(aws->act.clock) - KEYS_EARLY_MS;
    if (rc != GTM_OK)
        gtm_act_fail(&aws->act, rc == GTM_ENOMEM ? rc : GTM_EDENIED, 0, "the credentials of %s: %s",
                     from, err.text);
    else if (!keys_hold(aws))
        gtm_act_fail(&aws->act, GTM_EDENIED, 0, "the credentials of %s ended at %s: renew them",
                     from, gtm_time_format(aws->keys.ends_wall_ms, ended));
    else if (!aws->keys.ends_wall_ms || left_ms > KEYS_KEPT_MS)
        aws->keys_fresh_until_ms = aws->began_ms + KEYS_KEPT_MS;
    else if (left_ms > 0)
        aws->keys_fresh_until_ms = aws->began_ms + (uint64_t)left_ms;
    aws__go_on(aws);
}

static void on_file(struct gtm_act *act, const char *text)
{
    struct aws *aws = (struct aws *)act;
    take_keys(aws, text, aws->keys_file);
}

static void on_program(void *arg, const struct gtm_child_result *result)
{
    struct aws *aws = arg;
    aws->child = NULL;
    aws->waiting = false;
    if (result->status == 0 && result->out[strspn(result->out, " \t\r\n")] == '{') {
        take_keys(aws, result->out, aws->program[0]);
        return;
    }
    const char *why = result->status ? result->text : "it has printed no JSON";
    if (keys_hold(aws)) /* what hands them out may have gone with the lost region */
        gtm_log(GTM_LOG_WARN, "act",
                "aws.credentials.program has failed; the last credentials are used",
                gtm_kv_str("error", why));
    else
        gtm_act_fail(&aws->act, result->code == GTM_ETIMEOUT ? GTM_ETIMEOUT : GTM_EDENIED, 0,
                     "aws.credentials.program: %s", why);
    aws__go_on(aws);
}

static void run_program(struct aws *aws)
{
    char region[64], profile[160];
    snprintf(region, sizeof(region), "AWS_REGION=%s", aws->region);
    snprintf(profile, sizeof(profile), "AWS_PROFILE=%s", aws->profile ? aws->profile : "");
    struct gtm_child_ask ask = {.path = aws->program[0],
                                .argv = (const char *const *)aws->program,
                                .env =
                                    (const char *[]){region, aws->profile ? profile : NULL, NULL},
                                .timeout_ms = PROGRAM_MS,
                                .done = on_program,
                                .arg = aws};
    int rc = gtm_child_start(aws->act.loop, &ask, &aws->child);
    if (rc != GTM_OK)
        gtm_act_fail(&aws->act, rc, 0, "aws.credentials.program cannot be started now: %s",
                     gtm_err_text(rc));
}

void aws__step_keys(struct aws *aws)
{
    if (!aws->keys_file && aws->began_ms < aws->keys_fresh_until_ms && keys_hold(aws))
        return;
    aws->waiting = true;
    if (aws->keys_file)
        gtm_act_read_secret(&aws->act, aws->keys_file, on_file);
    else
        run_program(aws);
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
        aws->keys_fresh_until_ms = 0;
    if (aws->ask.informs)
        gtm_act_say(aws->untold, sizeof(aws->untold), "%s: %s", aws->ask.action, fault->text);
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
                                : aws__xml_parse(result->body, result->body_len, &err);
    if (!doc && (aws->ask.answered || result->body_len > 0)) {
        struct aws_fault fault = {.code = err.code == GTM_ENOMEM ? GTM_ENOMEM : GTM_EPARSE};
        gtm_act_say(fault.text, sizeof(fault.text), "the answer cannot be read: %s", err.text);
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
        aws__fault_read(result->status, result->body, result->body_len, right, &fault);
    else
        gtm_act_say(fault.text, sizeof(fault.text), "%s", result->err->text);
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
    char address[AWS_URL_BYTES], target[128], token[AWS_TOKEN_BYTES + 32];
    const char *headers[4] = {
        prefix ? "Content-Type: application/x-amz-json-1.1"
               : "Content-Type: application/x-www-form-urlencoded; charset=utf-8"};
    size_t count = 1;
    snprintf(target, sizeof(target), "X-Amz-Target: %s.%s", prefix ? prefix : "", aws->ask.action);
    snprintf(token, sizeof(token), "X-Amz-Security-Token: %s", aws->keys.token);
    if (prefix)
        headers[count++] = target;
    if (aws->keys.token[0])
        headers[count] = token;
    struct gtm_http_ask ask = {
        .method = "POST",
        .url = aws->endpoint ? aws->endpoint : aws__address(name, aws->region, address),
        .headers = headers,
        .body = aws->body,
        .body_len = strlen(aws->body),
        .timeout_ms = aws->ask.informs ? INFORM_MS : ASK_MS,
        .body_max = AWS_ANSWER_BYTES,
        .done = on_answer,
        .arg = aws,
        .sign = &(struct gtm_http_sign){aws->region, name, aws->keys.id, aws->keys.secret},
    };
    int rc = gtm_http_start(aws->http, &ask, &aws->request);
    explicit_bzero(token, sizeof(token));
    return rc;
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
    char *body = gtm_json_print(json, false);
    gtm_json_free(json);
    ask_with(aws, ask, body);
}

void aws__form_add(struct gtm_buf *form, const char *value, const char *key_fmt, ...)
{
    char key[160];
    va_list args;
    va_start(args, key_fmt);
    vsnprintf(key, sizeof(key), key_fmt, args);
    va_end(args);
    gtm_buf_addf(form, "%s%s=", form->len ? "&" : "", key);
    for (const char *c = value; *c; c++) {
        bool plain = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') ||
                     (*c >= '0' && *c <= '9') || strchr("-_.~", *c);
        if (plain)
            gtm_buf_addc(form, *c);
        else
            gtm_buf_addf(form, "%%%02X", (unsigned char)*c);
    }
}

void aws__form_count(struct gtm_buf *form, int64_t value, const char *key)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRId64, value);
    if (value != GTM_ACT_UNKNOWN)
        aws__form_add(form, text, "%s", key);
}
