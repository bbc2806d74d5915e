/* SPDX-License-Identifier: Apache-2.0
 *
 * Questions to Prometheus and its answers (HTTP API v1: query, query_range), for signals and for
 * monitors. Whatever is not exactly a finite number of at least 0 is unknown, with the reason.
 * Pure; any thread.
 */
#ifndef GTM_MODEL_PROMETHEUS_H
#define GTM_MODEL_PROMETHEUS_H

#include "gtm/base/json.h"

#define GTM_PROMETHEUS_WHY_BYTES 160

/* Appends "SERVER/api/v1/VERB?query=…"; server may also be a path alone. */
void gtm_prometheus_url(struct gtm_buf *out, const char *server, const char *verb,
                        const char *query);

struct gtm_prometheus_answer {
    struct gtm_json *root;         /* the caller's, also after a failure; may be NULL */
    const struct gtm_json *series; /* the first; then gtm_json_next. NULL: none, or a scalar */
    const struct gtm_json *scalar; /* a point, or NULL */
    size_t count;                  /* of series; a scalar is one */
};
/* False: the server refused, or the answer is partial or not of the kind that was asked for. */
bool gtm_prometheus_read(int status, const char *body, size_t len, bool range,
                         struct gtm_prometheus_answer *ret, char why[GTM_PROMETHEUS_WHY_BYTES]);

/* NULL: it has no such label. */
const char *gtm_prometheus_label(const struct gtm_json *series, const char *label);
/* [time, "number"]: `value` of a series, an element of `values`, or the scalar. */
bool gtm_prometheus_point(const struct gtm_json *point, int64_t *ret_at_ms, double *ret_value,
                          char why[GTM_PROMETHEUS_WHY_BYTES]);
/* The one number of an instant query. */
bool gtm_prometheus_only(const struct gtm_prometheus_answer *answer, int64_t *ret_at_ms,
                         double *ret_value, char why[GTM_PROMETHEUS_WHY_BYTES]);

#endif
