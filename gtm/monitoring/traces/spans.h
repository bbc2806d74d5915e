/* SPDX-License-Identifier: Apache-2.0
 *
 * The spans of an operation, as JSON by OTLP 1.x ("JSON Protobuf Encoding"): ids in hex, 64-bit
 * numbers as strings, enums as numbers. They follow from the record alone, so that two nodes make
 * the same. Pure; any thread.
 *
 * A step has its span when the next one has begun. The last step, the steps of a plan and the
 * operation itself have theirs at its end.
 */
#ifndef GTM_MONITORING_TRACES_SPANS_H
#define GTM_MONITORING_TRACES_SPANS_H

#include "gtm/model/operation.h"

struct gtm_secrets;
struct policy_plan_run;

/* How far an operation has come: the number of steps that have a span, or this. */
#define TRACE_WHOLE 1000000000u
unsigned trace_progress(const struct gtm_operation *op);

/* Appends the spans between `sent`, an earlier progress, and the present one. plan may be NULL.
 * Without memory the array is incomplete, as gtm/base/json.h says. */
void trace_add_spans(struct gtm_json *spans, const struct gtm_operation *op,
                     const struct policy_plan_run *plan, unsigned sent);
/* An ExportTraceServiceRequest, without secrets; takes spans. New (gtm_free); NULL: out of memory.
 */
char *trace_request(struct gtm_json *spans, const struct gtm_secrets *secrets);
/* Of an ExportTraceServiceResponse; 0 for anything else. */
uint64_t trace_rejected(const char *body, size_t len);

#endif
