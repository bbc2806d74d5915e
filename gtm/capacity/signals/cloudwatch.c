/* SPDX-License-Identifier: Apache-2.0
 *
 * Asking CloudWatch. Each region has a request of its own, so that a lost region costs only its own
 * present number. CloudWatch calls a period complete while its data still arrives, so only periods
 * that ended `delay` ago are asked for.
 */
#include "gtm/capacity/signals/signals_int.h"

#include <string.h>

#define EARLIER_PERIODS 5 /* to tell late from missing, and for RATE() and DIFF() */

static const struct gtm_json *setting(const struct signals__signal *sig, const struct gtm_json *own,
                                      const char *key)
{
    return gtm_json_get(gtm_json_get(own, key) ? own : sig->cloudwatch, key);
}

/* Sets what is asked for call->region, up to the last complete period, and returns AWS's region.
 * NULL with call->why: the signal does not cover that region. */
static const char *prepare_metric(struct signals__call *call)
{
    const struct signals__signal *sig = call->sig;
    const struct gtm_signal_cloudwatch *conf = &sig->conf->cloudwatch;
    const struct gtm_region *region =
        call->region < 0 ? NULL : &sig->signals->intent->regions[call->region];
    const struct gtm_json *own =
        region ? gtm_json_get(gtm_json_get(sig->cloudwatch, "in"), region->name) : NULL;
    const char *aws_region = gtm_json_as_str(setting(sig, own, "region"));
    int64_t complete_s = gtm_wall_ms(sig->signals->host->common) / 1000 - conf->delay_s;
    struct gtm_aws_metric *m = &call->metric;
    *m = (struct gtm_aws_metric){.space = gtm_json_as_str(setting(sig, own, "namespace")),
                                 .name = gtm_json_as_str(setting(sig, own, "metric")),
                                 .statistic = gtm_json_as_str(setting(sig, own, "statistic")),
                                 .expression = gtm_json_as_str(setting(sig, own, "expression")),
                                 .dimensions = setting(sig, own, "dimensions"),
                                 .to_s = complete_s - complete_s % conf->period_s,
                                 .period_s = conf->period_s};
    if (!region) {
        signals__format_why(call->why, "it has a number for each region, and none for all");
        return conf->by_region ? NULL : aws_region;
    }
    /* With a common `region`, all that `in` leaves out would count the same number as their own. */
    if ((aws_region && !own) || !(m->name ? m->space && m->statistic : m->expression != NULL)) {
        signals__format_why(call->why, "no metric is given for this region: add cloudwatch.in.%s",
                            region->name);
        return NULL;
    }
    if (!aws_region && region->cloud && strncmp(region->cloud, "aws/", 4) == 0 &&
        gtm_aws_region_good(region->cloud + 4))
        aws_region = region->cloud + 4;
    if (!aws_region)
        signals__format_why(
            call->why,
            "its AWS region is not known: give it a 'cloud' such as aws/us-east-1, or set "
            "cloudwatch.in.%s.region",
            region->name);
    return aws_region;
}

static int start_query(struct signals__call *call, const char *aws_region)
{
    gtm_aws_metric_form(&call->metric, &call->form);
    return signals__call_start(call, aws_region);
}

/* The past may be read with a longer period, over which a sum is larger. */
static double scale_to_period(const struct signals__call *call, double value)
{
    const struct gtm_signal_cloudwatch *conf = &call->sig->conf->cloudwatch;
    const char *statistic = call->metric.statistic ? call->metric.statistic : "";
    if (conf->per_second)
        return value / call->metric.period_s;
    bool adds_up = strcmp(statistic, "Sum") == 0 || strcmp(statistic, "SampleCount") == 0;
    return adds_up ? value * conf->period_s / call->metric.period_s : value;
}

static int read_points(struct signals__call *call, const struct gtm_http_result *result,
                       gtm_aws_point_fn *point)
{
    struct gtm_error err = {0};
    int rc = gtm_aws_metric_read(&call->metric, result->body, result->body_len, point, call, &err);
    if (rc != GTM_OK)
        signals__format_why(call->why, "%s", err.text);
    return rc;
}

/* --- now --- */

static void set_unknown(const struct signals__call *call)
{
    struct signals__number *n = &call->sig->numbers[call->region + 1];
    *n = (struct signals__number){.value = -1};
    memcpy(n->why, call->why, sizeof(n->why));
}

static void note_answered(struct signals__signal *sig)
{
    bool busy = false;
    for (size_t i = 0; i < sig->calls_count; i++)
        busy |= sig->calls[i].busy;
    sig->answered |= !busy;
}

/* GetMetricData names no unit. These are the response times that AWS gives in seconds. An
 * expression that multiplies is taken to convert them. */
static bool is_in_seconds(const struct gtm_aws_metric *m)
{
    static const char *const metrics[][2] = {{"AWS/ApplicationELB", "TargetResponseTime"},
                                             {"AWS/ELB", "Latency"},
                                             {"AWS/ElasticBeanstalk", "ApplicationLatency"}};
    const char *math = m->expression ? m->expression : "";
    for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]) && !strchr(math, '*'); i++)
        if (strstr(m->name ? m->space : math, metrics[i][0]) &&
            strstr(m->name ? m->name : math, metrics[i][1]))
            return true;
    return false;
}

static void keep_newest(void *arg, int64_t end_s, double value)
{
    const struct signals__call *call = arg;
    struct signals__number *n = &call->sig->numbers[call->region + 1];
    if (end_s * 1000 > n->at_ms)
        *n = (struct signals__number){.value = value < 0 ? -1 : scale_to_period(call, value),
                                      .at_ms = end_s * 1000,
                                      .in_seconds = is_in_seconds(&call->metric),
                                      .why = "CloudWatch gives a negative number, or none"};
}

static void on_answer(struct signals__call *call, const struct gtm_http_result *result)
{
    struct signals__number *n = &call->sig->numbers[call->region + 1];
    *n = (struct signals__number){.value = -1,
                                  .why = "CloudWatch has no recent data: check the names and all "
                                         "dimensions; some metrics are not sent while they are 0"};
    if (!result || read_points(call, result, keep_newest) != GTM_OK)
        set_unknown(call);
    else if (n->at_ms && n->at_ms < call->metric.to_s * 1000)
        n->late = true;
    else
        n->settled_s = call->metric.to_s;
    note_answered(call->sig);
}

void signals__cloudwatch_poll(struct signals__signal *sig)
{
    for (size_t i = 0; i < sig->calls_count; i++) {
        struct signals__call *call = &sig->calls[i];
        struct gtm_aws_metric *m = &call->metric;
        if (call->busy)
            continue;
        *call = (struct signals__call){.sig = sig, .answer = on_answer, .region = (int)i - 1};
        const char *aws_region = prepare_metric(call);
        if (sig->numbers[i].settled_s == m->to_s) /* AWS bills each request */
            continue;
        m->from_s =
            m->to_s -
            (int64_t)(sig->conf->max_age_ms / 1000 / m->period_s + EARLIER_PERIODS) * m->period_s;
        if (!aws_region || start_query(call, aws_region) != GTM_OK)
            set_unknown(call);
    }
    note_answered(sig);
}

/* --- the past, region after region --- */

/* From call->region on; GTM_ENOTFOUND when none is left. CloudWatch keeps minutes for 15 days and
 * five minutes for 63, so a metric is read in the caller's steps. An expression keeps its period,
 * on which its meaning may depend. */
static int query_next_region(struct signals__call *call)
{
    const struct gtm_signals *signals = call->sig->signals;
    const struct gtm_signal_range *range = &signals->range;
    struct gtm_aws_metric *m = &call->metric;
    for (; call->region < (int)signals->intent->regions_count; call->region++) {
        const char *aws_region = prepare_metric(call);
        if (!aws_region)
            continue;
        if (!m->expression && range->step_s > m->period_s && range->step_s % 60 == 0)
            m->period_s = range->step_s;
        m->to_s = (range->to_s < m->to_s ? range->to_s : m->to_s) / m->period_s * m->period_s;
        m->from_s =
            ((range->from_s < m->to_s ? range->from_s : m->to_s) / m->period_s - 1) * m->period_s;
        return start_query(call, aws_region);
    }
    return GTM_ENOTFOUND;
}

static void emit_point(void *arg, int64_t end_s, double value)
{
    const struct signals__call *call = arg;
    const struct gtm_signal_range *range = &call->sig->signals->range;
    if (value >= 0 && end_s >= range->from_s &&
        (end_s - range->from_s) % range->step_s < call->metric.period_s)
        range->point(range->arg, call->region, end_s, scale_to_period(call, value));
}

/* Metrics Insights refuses times that are too far back, or answers them in part. Such a stretch is
 * left empty, since asking again would cost money without end. */
static void on_range(struct signals__call *call, const struct gtm_http_result *result)
{
    struct gtm_signal_range range = call->sig->signals->range;
    char why[GTM_PROMETHEUS_WHY_BYTES];
    int rc = result ? read_points(call, result, emit_point) : GTM_EUNREACHABLE;
    bool good = rc == GTM_OK || (call->metric.expression && (rc == GTM_EIO || call->invalid));
    call->region++;
    rc = good ? query_next_region(call) : GTM_EIO;
    memcpy(why, call->why, sizeof(why));
    if (rc != GTM_OK)
        range.done(range.arg, rc == GTM_ENOTFOUND ? NULL : why);
}

int signals__cloudwatch_range(struct signals__call *call)
{
    call->answer = on_range;
    call->region = GTM_SIGNAL_EVERYWHERE;
    return query_next_region(call);
}
