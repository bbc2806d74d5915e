/* SPDX-License-Identifier: Apache-2.0
 *
 * CloudWatch's GetMetricData for one series: the request, and its answer. Pure; any thread.
 */
#ifndef GTM_PROVIDERS_AWS_CLIENT_METRIC_H
#define GTM_PROVIDERS_AWS_CLIENT_METRIC_H

#include "gtm/providers/aws/client/read.h"

/* All is borrowed. There is a metric with its namespace and statistic, an expression, or both. */
struct gtm_aws_metric {
    const char *space, *name, *statistic, *expression;
    const struct gtm_json *dimensions; /* an object of texts, or NULL */
    int64_t from_s, to_s;              /* Unix time; both are multiples of the period */
    unsigned period_s;
};
void gtm_aws_metric_form(const struct gtm_aws_metric *metric, struct gtm_buf *form);

/* end_s: when the point's period has ended. value: -1 unless it is finite and not negative. */
typedef void gtm_aws_point_fn(void *arg, int64_t end_s, double value);
/* Gives the points whose period lies within the time asked for. With err it has given none:
 * GTM_EIO for an answer that may be partial, GTM_EINVAL for several series, GTM_EPARSE. */
int gtm_aws_metric_read(const struct gtm_aws_metric *metric, const char *body, size_t len,
                        gtm_aws_point_fn *point, void *arg, struct gtm_error *err) GTM_MUST_CHECK;

#endif
