/* SPDX-License-Identifier: Apache-2.0
 *
 * vCPU quotas as ceilings. See aws_int.h. A quota belongs to the account, so what others use of it
 * is taken off: Service Quotas names the CloudWatch metric that tells.
 */
#include "gtm/providers/aws/aws_int.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USE_SINCE_MS 900000
#define HIT_FRESH_MS 600000 /* a quota that starts run into is read again after that */
#define VCPU_MAX     1e9

/* --- reading --- */

static bool applies(const struct aws_use *use, unsigned spot)
{
    return use->codes[spot] && (spot ? use->percent < 100 : use->percent > 0 || use->base > 0);
}

static void ask_quota(struct aws *aws, unsigned from);

static void on_use_refused(struct aws *aws, const struct aws_fault *fault)
{
    (void)fault;
    ask_quota(aws, aws->quota_at + 1);
}

/* The points come in no order. */
static void on_use(struct aws *aws, const struct gtm_json *result)
{
    const char *newest = "";
    const struct gtm_json *point = gtm_json_first(gtm_json_get(result, "Datapoints"));
    for (; point; point = gtm_json_next(point)) {
        const char *at = gtm_json_str(point, "Timestamp", ""),
                   *text = gtm_json_str(point, "Maximum", "");
        char *end;
        double used = strtod(text, &end);
        if (end == text || *end || !(used >= 0 && used <= VCPU_MAX) || strcmp(at, newest) <= 0)
            continue;
        newest = at;
        aws->quotas[aws->quota_at].used = used;
    }
    ask_quota(aws, aws->quota_at + 1);
}

static void ask_use(struct aws *aws, const struct gtm_json *metric)
{
    struct gtm_buf form = {0};
    char time[GTM_TIME_TEXT_BYTES];
    unsigned count = 0;
    int64_t now_ms = gtm_wall_ms(aws->act.clock);
    aws__form_add(&form, gtm_json_str(metric, "MetricNamespace", ""), "Namespace");
    aws__form_add(&form, gtm_json_str(metric, "MetricName", ""), "MetricName");
    const struct gtm_json *d = gtm_json_first(gtm_json_get(metric, "MetricDimensions"));
    for (; gtm_json_as_str(d) && gtm_json_key(d); d = gtm_json_next(d)) {
        aws__form_add(&form, gtm_json_key(d), "Dimensions.member.%u.Name", ++count);
        aws__form_add(&form, gtm_json_as_str(d), "Dimensions.member.%u.Value", count);
    }
    aws__form_add(&form, gtm_time_format(now_ms - USE_SINCE_MS, time), "StartTime");
    aws__form_add(&form, gtm_time_format(now_ms, time), "EndTime");
    aws__form_add(&form, "60", "Period");
    aws__form_add(&form, "Maximum", "Statistics.member.1");
    aws__ask_form(
        aws, (struct aws_ask){AWS_CLOUDWATCH, "GetMetricStatistics", on_use, on_use_refused, true},
        &form);
}

/* One that was read before stays. */
static void on_quota_refused(struct aws *aws, const struct aws_fault *fault)
{
    struct aws_quota *quota = &aws->quotas[aws->quota_at];
    gtm_utf8_format(quota->why_not, sizeof(quota->why_not), "%s",
                    fault->word[0] ? fault->word : gtm_err_text(fault->code));
    ask_quota(aws, aws->quota_at + 1);
}

static void on_quota(struct aws *aws, const struct gtm_json *result)
{
    struct aws_quota *quota = &aws->quotas[aws->quota_at];
    const struct gtm_json *metric = gtm_json_pointer(result, "/Quota/UsageMetric");
    double vcpu = gtm_json_num(gtm_json_get(result, "Quota"), "Value", -1);
    if (vcpu < 0 || vcpu > VCPU_MAX) {
        on_quota_refused(aws, &(struct aws_fault){.word = "no value"});
        return;
    }
    *quota = (struct aws_quota){
        .code = quota->code, .vcpu = vcpu, .used = -1, .ours = aws->use.running[aws->quota_at]};
    if (metric)
        ask_use(aws, metric);
    else
        ask_quota(aws, aws->quota_at + 1);
}

static void ask_quota(struct aws *aws, unsigned from)
{
    while (from < 2 && !applies(&aws->use, from))
        from++;
    if (from >= 2)
        return;
    aws->quota_at = from;
    if (aws->quotas[from].code != aws->use.codes[from])
        aws->quotas[from] = (struct aws_quota){aws->use.codes[from], -1, -1, 0, "no time"};
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_str(json, "ServiceCode", aws->use.service);
    gtm_json_add_str(json, "QuotaCode", aws->use.codes[from]);
    aws__ask_json(aws,
                  (struct aws_ask){AWS_QUOTAS, "GetServiceQuota", on_quota, on_quota_refused, true},
                  json);
}

void aws__step_quotas(struct aws *aws)
{
    bool old = !aws->quotas_read_ms || aws->began_ms - aws->quotas_read_ms > HIT_FRESH_MS;
    if (!aws->ceilings && !(aws->shortage.quota && old))
        return;
    aws->quotas_read_ms = aws->began_ms;
    ask_quota(aws, 0);
}

/* --- telling --- */

/* The size at which the instances bought in that way are as many as the quota leaves; or unknown,
 * when no size is. */
static int64_t size_at_quota(const struct aws_use *use, const struct aws_quota *quota, bool spot)
{
    double others = fmax(0, quota->used - (double)quota->ours * use->vcpu_each);
    int64_t fit = (int64_t)fmin(AWS_COUNT_MAX, fmax(0, quota->vcpu - others) / use->vcpu_each);
    if (spot)
        return use->base + fit * 100 / (100 - use->percent);
    if (fit < use->base)
        return fit;
    return use->percent > 0 ? use->base + (fit - use->base) * 100 / use->percent : GTM_ACT_UNKNOWN;
}

void aws__quota_ceilings(struct aws *aws)
{
    struct gtm_act_seen *seen = &aws->act.seen;
    for (unsigned spot = 0; spot < 2; spot++) {
        const struct aws_quota *quota = &aws->quotas[spot];
        struct gtm_act_ceiling *ceiling = &seen->ceilings[seen->ceilings_count];
        char remark[96] = "";
        if (!applies(&aws->use, spot) || quota->code != aws->use.codes[spot])
            continue;
        ceiling->replicas = GTM_ACT_UNKNOWN;
        if (quota->vcpu < 0)
            snprintf(remark, sizeof(remark), " (cannot be read: %s)", quota->why_not);
        else if (aws->use.vcpu_each <= 0)
            snprintf(remark, sizeof(remark), " (the vCPUs of a replica are unknown)");
        else if ((ceiling->replicas = size_at_quota(&aws->use, quota, spot)) < 0)
            continue;
        else if (quota->used < 0)
            snprintf(remark, sizeof(remark), " (less what others use)");
        gtm_utf8_format(ceiling->what, sizeof(ceiling->what), "%svCPU quota %s%s",
                        spot ? "spot " : "", quota->code, remark);
        seen->ceilings_count++;
    }
}

void aws__tell_shortage(struct aws *aws)
{
    const struct aws_shortage *shortage = &aws->shortage;
    const struct aws_quota *quota = &aws->quotas[shortage->spot];
    const char *code = aws->use.codes[shortage->spot],
               *told = strstr(shortage->message, "vCPU limit of ");
    char *out = aws->act.seen.hindrance;
    double more = ceil((double)shortage->missing * aws->use.vcpu_each);
    double vcpu = quota->code && quota->code == code ? quota->vcpu : -1;
    if (told)
        vcpu = (double)aws__digits(told + strlen("vCPU limit of "), NULL);
    if (!shortage->message[0])
        return;
    if (shortage->quota && code && vcpu >= 0 && more > 0)
        gtm_utf8_format(
            out, GTM_ACT_TEXT_BYTES,
            "%" PRId64 " of %" PRId64 " do not start: the %svCPU quota %s of %.0f is used "
            "up. Ask for %.0f: aws service-quotas "
            "request-service-quota-increase --region %s --service-code %s --quota-code %s "
            "--desired-value %.0f",
            shortage->missing, aws->count, shortage->spot ? "spot " : "", code, vcpu, vcpu + more,
            aws->region, aws->use.service, code, vcpu + more);
    else if (shortage->quota && code)
        gtm_utf8_format(out, GTM_ACT_TEXT_BYTES,
                        "%" PRId64 " of %" PRId64
                        " do not start: raise the %svCPU quota %s in %s by that many. AWS says: %s",
                        shortage->missing, aws->count, shortage->spot ? "spot " : "", code,
                        aws->region, shortage->message);
    else
        gtm_utf8_format(out, GTM_ACT_TEXT_BYTES,
                        "%" PRId64 " of %" PRId64 " do not start. AWS says: %s", shortage->missing,
                        aws->count, shortage->message);
}
