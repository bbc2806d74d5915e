/* SPDX-License-Identifier: Apache-2.0
 *
 * See metric.h.
 */
#include "gtm/providers/aws/client/metric.h"

#include "gtm/base/timetext.h"
#include "gtm/providers/aws/client/aws.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define QUERY "&MetricDataQueries.member."

static void add_stat(struct gtm_buf *form, const char *key, const char *value)
{
    char whole[128];
    snprintf(whole, sizeof(whole), "MetricDataQueries.member.1.MetricStat.%s", key);
    gtm_aws_form_add(form, whole, value);
}

void gtm_aws_metric_form(const struct gtm_aws_metric *metric, struct gtm_buf *form)
{
    char time[GTM_TIME_TEXT_BYTES], key[64];
    gtm_buf_adds(form, "Action=GetMetricData&Version=2010-08-01&ScanBy=TimestampAscending");
    gtm_aws_form_add(form, "StartTime", gtm_time_format(metric->from_s * 1000, time));
    gtm_aws_form_add(form, "EndTime", gtm_time_format(metric->to_s * 1000, time));
    if (metric->name) {
        gtm_buf_addf(form, QUERY "1.Id=m1" QUERY "1.ReturnData=%s" QUERY "1.MetricStat.Period=%u",
                     metric->expression ? "false" : "true", metric->period_s);
        add_stat(form, "Metric.Namespace", metric->space);
        add_stat(form, "Metric.MetricName", metric->name);
        add_stat(form, "Stat", metric->statistic);
        unsigned n = 1;
        for (const struct gtm_json *d = gtm_json_first(metric->dimensions); d;
             d = gtm_json_next(d), n++) {
            snprintf(key, sizeof(key), "Metric.Dimensions.member.%u.Name", n);
            add_stat(form, key, gtm_json_key(d));
            snprintf(key, sizeof(key), "Metric.Dimensions.member.%u.Value", n);
            add_stat(form, key, gtm_json_as_str(d));
        }
    }
    if (metric->expression) {
        int n = metric->name ? 2 : 1;
        gtm_buf_addf(form, QUERY "%d.Id=e1" QUERY "%d.Period=%u", n, n, metric->period_s);
        snprintf(key, sizeof(key), "MetricDataQueries.member.%d.Expression", n);
        gtm_aws_form_add(form, key, metric->expression);
    }
}

/* A message says that metrics were left out or arithmetic failed, also beside Complete. */
static int check_whole(const struct gtm_json *result, struct gtm_error *err)
{
    const struct gtm_json *all = gtm_json_get(result, "MetricDataResults"),
                          *series = gtm_json_first(all);
    const struct gtm_json *message = gtm_json_first(gtm_json_get(result, "Messages"));
    const char *status = series ? gtm_json_str(series, "StatusCode", "no status") : "Complete";
    if (!message)
        message = gtm_json_first(gtm_json_get(series, "Messages"));
    if (!all || gtm_json_count(gtm_json_get(series, "Timestamps")) !=
                    gtm_json_count(gtm_json_get(series, "Values")))
        return gtm_error_set(
            err, GTM_EPARSE,
            "the answer is not one of CloudWatch: check aws.endpoints in the node file");
    if (gtm_json_count(all) > 1)
        return gtm_error_set(
            err, GTM_EINVAL,
            "the expression gives %zu series instead of one: add them up with SUM()",
            gtm_json_count(all));
    if (message)
        return gtm_error_set(err, GTM_EIO, "CloudWatch's answer may be partial: %.60s: %.200s",
                             gtm_json_str(message, "Code", ""), gtm_json_str(message, "Value", ""));
    if (gtm_json_str(result, "NextToken", "")[0])
        status = "it has more pages";
    if (strcmp(status, "Complete") != 0)
        return gtm_error_set(err, GTM_EIO, "CloudWatch's answer is partial: %.60s", status);
    return GTM_OK;
}

static double value_of(const char *text)
{
    char *end = NULL;
    double value = text ? strtod(text, &end) : -1;
    return text && end > text && !*end && isfinite(value) && value >= 0 ? fabs(value) : -1;
}

int gtm_aws_metric_read(const struct gtm_aws_metric *metric, const char *body, size_t len,
                        gtm_aws_point_fn *point, void *arg, struct gtm_error *err)
{
    struct gtm_error unsaid = {0};
    struct gtm_json *doc = gtm_aws_xml_parse(body, len, &unsaid);
    const struct gtm_json *result = gtm_json_get(doc, "GetMetricDataResult");
    const struct gtm_json *series = gtm_json_first(gtm_json_get(result, "MetricDataResults"));
    const struct gtm_json *time = gtm_json_first(gtm_json_get(series, "Timestamps"));
    const struct gtm_json *value = gtm_json_first(gtm_json_get(series, "Values"));
    int rc = check_whole(result, err);
    for (; rc == GTM_OK && time && value;
         time = gtm_json_next(time), value = gtm_json_next(value)) {
        int64_t start_ms;
        if (gtm_json_as_str(time) && gtm_time_parse(gtm_json_as_str(time), &start_ms) == GTM_OK &&
            start_ms / 1000 >= metric->from_s && start_ms / 1000 + metric->period_s <= metric->to_s)
            point(arg, start_ms / 1000 + metric->period_s, value_of(gtm_json_as_str(value)));
    }
    gtm_json_free(doc);
    return rc;
}
