/* SPDX-License-Identifier: Apache-2.0
 *
 * See prometheus.h.
 */
#include "gtm/model/prometheus.h"

#include "gtm/base/str.h"
#include "gtm/base/url.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define LAST_MOMENT_S 253402300799.0 /* the end of 9999 */

void gtm_prometheus_url(struct gtm_buf *out, const char *server, const char *verb,
                        const char *query)
{
    size_t len = strlen(server);
    while (len > 0 && server[len - 1] == '/')
        len--;
    gtm_buf_add(out, server, len);
    gtm_buf_addf(out, "/api/v1/%s?query=", verb);
    gtm_url_escape(out, query);
}

/* The server's words stay on one line, and in ASCII, so that they may be cut anywhere. */
static GTM_PRINTF(2, 3) bool unknown(char why[GTM_PROMETHEUS_WHY_BYTES], const char *fmt, ...)
{
    GTM_VSNPRINTF(why, GTM_PROMETHEUS_WHY_BYTES, fmt);
    for (unsigned char *c = (unsigned char *)why; *c; c++)
        *c = *c < ' ' ? ' ' : *c >= 0x7f ? '?' : *c;
    return false;
}

/* Thanos and remote reads warn when a store is away, and VictoriaMetrics says isPartial. Remarks on
 * the query itself come as warnings too. NULL: the answer is whole. */
static const char *why_partial(const struct gtm_json *root)
{
    const struct gtm_json *warning = gtm_json_first(gtm_json_get(root, "warnings"));
    for (; warning; warning = gtm_json_next(warning)) {
        const char *text = gtm_json_as_str(warning);
        if (text && strncmp(text, "PromQL ", strlen("PromQL ")) != 0)
            return text;
    }
    return gtm_json_bool(root, "isPartial", false) ? "a storage node did not answer" : NULL;
}

bool gtm_prometheus_read(int status, const char *body, size_t len, bool range,
                         struct gtm_prometheus_answer *ret, char why[GTM_PROMETHEUS_WHY_BYTES])
{
    *ret = (struct gtm_prometheus_answer){.root = gtm_json_parse(body, len, NULL)};
    const char *error = gtm_json_str(ret->root, "error", NULL);
    if (status == 401 || status == 403)
        return unknown(
            why,
            "Prometheus refuses (HTTP %d): check 'token', or 'user' and 'password', and 'tenant'",
            status);
    if (error)
        return unknown(why, "Prometheus says (HTTP %d): %s", status, error);
    const struct gtm_json *data = gtm_json_get(ret->root, "data");
    const struct gtm_json *result = gtm_json_get(data, "result");
    const char *type = gtm_json_str(data, "resultType", "");
    if (status != 200 || !gtm_json_is(ret->root, "status", "success") ||
        gtm_json_type(result) != GTM_JSON_ARRAY)
        return unknown(why, "the answer (HTTP %d) is not one of Prometheus: check the address",
                       status);
    const char *partial = why_partial(ret->root);
    if (partial)
        return unknown(why, "the answer may be partial: %s", partial);
    if (!range && strcmp(type, "scalar") == 0) {
        ret->scalar = result;
        ret->count = 1;
        return true;
    }
    if (strcmp(type, range ? "matrix" : "vector") != 0)
        return unknown(why, "the query gives a %.20s, not a number", type);
    ret->series = gtm_json_first(result);
    ret->count = gtm_json_count(result);
    return true;
}

const char *gtm_prometheus_label(const struct gtm_json *series, const char *label)
{
    return gtm_json_str(gtm_json_get(series, "metric"), label, NULL);
}

bool gtm_prometheus_point(const struct gtm_json *point, int64_t *ret_at_ms, double *ret_value,
                          char why[GTM_PROMETHEUS_WHY_BYTES])
{
    const struct gtm_json *first =
        gtm_json_type(point) == GTM_JSON_ARRAY ? gtm_json_first(point) : NULL;
    double at_s = gtm_json_as_num(first, -1);
    const char *text = first ? gtm_json_as_str(gtm_json_next(first)) : NULL;
    char *end = NULL;
    double value = text ? strtod(text, &end) : 0;
    if (!text || end == text || *end || at_s < 0 || at_s > LAST_MOMENT_S)
        return unknown(why, "the series holds no number");
    if (!isfinite(value))
        return unknown(why, "the query gives %.10s, as a division by 0 does", text);
    if (value < 0)
        return unknown(why, "the query gives a negative number (%g)", value);
    *ret_at_ms = llround(at_s * 1000);
    *ret_value = fabs(value); /* "-0" */
    return true;
}

bool gtm_prometheus_only(const struct gtm_prometheus_answer *answer, int64_t *ret_at_ms,
                         double *ret_value, char why[GTM_PROMETHEUS_WHY_BYTES])
{
    if (answer->count == 0)
        return unknown(why, "the query gives no series: has Prometheus lost its targets?");
    if (answer->count > 1)
        return unknown(why, "the query gives %zu series instead of one: add them up with sum()",
                       answer->count);
    return gtm_prometheus_point(answer->scalar ? answer->scalar
                                               : gtm_json_get(answer->series, "value"),
                                ret_at_ms, ret_value, why);
}
