/* SPDX-License-Identifier: Apache-2.0
 *
 * See spans.h. Parameters (`with`) are left out: those of a plan are whatever an operator gave.
 */
#include "gtm/monitoring/traces/spans.h"

#include "gtm/model/schema/redact.h"
#include "gtm/model/trace.h"
#include "policies/failover/plan_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define KIND_INTERNAL 1
#define NS_PER_MS     UINT64_C(1000000)
enum status { UNSET = 0, OK, ERROR };

struct span {
    const char *part, *name;   /* part: for gtm_span_id */
    const char *above, *under; /* operation and part of its parent; above "" = none */
    int64_t began_ms, ended_ms;
    enum status status;
    const char *why; /* of ERROR */
};

unsigned trace_progress(const struct gtm_operation *op)
{
    uint64_t steps = (uint64_t)op->steps_dropped + op->steps_count - 1;
    return gtm_operation_ended(op) ? TRACE_WHOLE
           : steps < TRACE_WHOLE   ? (unsigned)steps
                                   : TRACE_WHOLE - 1;
}

static struct gtm_json *add_attribute(struct gtm_json *list, const char *key)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "key", key);
    return gtm_json_add_object(one, "value");
}

static void add_text(struct gtm_json *list, const char *key, const char *text)
{
    if (text[0])
        gtm_json_add_str(add_attribute(list, key), "stringValue", text);
}

static void add_digits(struct gtm_json *object, const char *key, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRIu64, value);
    gtm_json_add_str(object, key, text);
}

static uint64_t nanoseconds(int64_t ms)
{
    const uint64_t most = INT64_MAX / NS_PER_MS;
    return (ms < 0 ? 0 : (uint64_t)ms > most ? most : (uint64_t)ms) * NS_PER_MS;
}

/* Returns its attributes. */
static struct gtm_json *add_span(struct gtm_json *spans, const struct gtm_operation *op,
                                 const struct span *s)
{
    char trace[GTM_TRACE_ID_BYTES], id[GTM_SPAN_ID_BYTES], parent[GTM_SPAN_ID_BYTES];
    if (!gtm_trace_id(op->id, op->parent, trace) || !gtm_span_id(op->id, s->part, id) ||
        !gtm_span_id(s->above, s->under, parent)) {
        gtm_json_append(spans, NULL);
        return NULL;
    }
    struct gtm_json *span = gtm_json_append_object(spans);
    gtm_json_add_str(span, "traceId", trace);
    gtm_json_add_str(span, "spanId", id);
    if (s->above[0])
        gtm_json_add_str(span, "parentSpanId", parent);
    gtm_json_add_str(span, "name", s->name);
    gtm_json_add_i64(span, "kind", KIND_INTERNAL);
    add_digits(span, "startTimeUnixNano", nanoseconds(s->began_ms));
    /* Begun and ended perhaps by the clocks of two nodes. */
    add_digits(span, "endTimeUnixNano",
               nanoseconds(s->ended_ms > s->began_ms ? s->ended_ms : s->began_ms));
    struct gtm_json *status = gtm_json_add_object(span, "status");
    gtm_json_add_i64(status, "code", s->status);
    if (s->status == ERROR)
        gtm_json_add_str(status, "message", s->why);
    struct gtm_json *attributes = gtm_json_add_array(span, "attributes");
    add_text(attributes, "gtm.operation", op->id);
    return attributes;
}

static void step_part(const struct gtm_operation *op, unsigned i, char out[32])
{
    snprintf(out, 32, "%" PRIu64, (uint64_t)op->steps_dropped + i);
}

static void add_step(struct gtm_json *spans, const struct gtm_operation *op, unsigned i)
{
    const struct gtm_step *step = &op->steps[i];
    bool failed = op->state == GTM_OPERATION_ABORTED && i + 1 == op->steps_count;
    char part[32];
    step_part(op, i, part);
    const struct span span = {.part = part,
                              .name = step->name,
                              .above = op->id,
                              .under = "",
                              .began_ms = step->began_ms,
                              .ended_ms = step->ended_ms ? step->ended_ms : op->ended_ms,
                              .status = failed ? ERROR : OK,
                              .why = op->why};
    add_text(add_span(spans, op, &span), "gtm.found", step->found);
}

/* Under the operation's first step, in which they run side by side. */
static void add_plan_step(struct gtm_json *spans, const struct gtm_operation *op,
                          const struct policy_step_record *at)
{
    char part[sizeof(at->name) + 8];
    snprintf(part, sizeof(part), "plan/%s", at->name);
    const struct span span = {.part = part,
                              .name = at->name,
                              .above = op->id,
                              .under = "0",
                              .began_ms = at->began_ms,
                              .ended_ms = at->ended_ms ? at->ended_ms : op->ended_ms,
                              .status = at->through ? OK : ERROR,
                              .why = at->text};
    struct gtm_json *attributes = add_span(spans, op, &span);
    add_text(attributes, "gtm.kind", policy_plan_kind_words[at->kind]);
    add_text(attributes, "gtm.state", policy_plan_state_words[at->state]);
    add_text(attributes, "gtm.found", at->text);
    add_text(attributes, "gtm.child", at->child);
}

static void add_operation(struct gtm_json *spans, const struct gtm_operation *op)
{
    char name[sizeof(op->kind) + sizeof(op->subject)];
    snprintf(name, sizeof(name), "%s %s", op->kind, op->subject);
    const struct span span = {.part = "",
                              .name = name,
                              .above = op->parent,
                              .under = "",
                              .began_ms = op->began_ms,
                              .ended_ms = op->ended_ms,
                              .status = op->state == GTM_OPERATION_DONE ? OK : ERROR,
                              .why = op->why};
    struct gtm_json *list = add_span(spans, op, &span);
    add_text(list, "gtm.kind", op->kind);
    add_text(list, "gtm.subject", op->subject);
    add_text(list, "gtm.state", gtm_operation_state_words[op->state]);
    add_text(list, "gtm.from", op->from);
    add_text(list, "gtm.to", op->to);
    add_text(list, "gtm.by", op->by);
    add_text(list, "gtm.reason", op->reason);
    add_text(list, "gtm.node", op->owner);
    gtm_json_add_bool(add_attribute(list, "gtm.automatic"), "boolValue", op->automatic);
    gtm_json_add_bool(add_attribute(list, "gtm.accept_loss"), "boolValue", op->accept_loss);
    add_digits(add_attribute(list, "gtm.steps"), "intValue",
               (uint64_t)op->steps_dropped + op->steps_count);
}

void trace_add_spans(struct gtm_json *spans, const struct gtm_operation *op,
                     const struct policy_plan_run *plan, unsigned sent)
{
    unsigned progress = trace_progress(op);
    if (sent >= progress)
        return;
    for (unsigned i = 0; i < op->steps_count; i++) {
        uint64_t n = (uint64_t)op->steps_dropped + i;
        if (n >= sent && n < progress)
            add_step(spans, op, i);
    }
    if (progress != TRACE_WHOLE)
        return;
    for (unsigned i = 0; plan && i < plan->count; i++)
        if (plan->steps[i].began_ms)
            add_plan_step(spans, op, &plan->steps[i]);
    add_operation(spans, op);
}

/* Only where texts are: an id or a time may happen to hold the digits of a secret. */
static bool scrub(struct gtm_json *spans, const struct gtm_secrets *secrets)
{
    bool clean = true;
    EACH_ITEM(span, spans) {
        clean &= gtm_secrets_scrub(secrets, gtm_json_get(span, "status"));
        EACH_ITEM(one, gtm_json_get(span, "attributes"))
            clean &= gtm_secrets_scrub(secrets, gtm_json_pointer(one, "/value/stringValue"));
    }
    return clean;
}

char *trace_request(struct gtm_json *spans, const struct gtm_secrets *secrets)
{
    struct gtm_json *root = gtm_json_object();
    struct gtm_json *of = gtm_json_append_object(gtm_json_add_array(root, "resourceSpans"));
    add_text(gtm_json_add_array(gtm_json_add_object(of, "resource"), "attributes"), "service.name",
             "gtm");
    struct gtm_json *scoped = gtm_json_append_object(gtm_json_add_array(of, "scopeSpans"));
    gtm_json_add_str(gtm_json_add_object(scoped, "scope"), "name", "gtm");
    bool clean = secrets && scrub(spans, secrets);
    gtm_json_add(scoped, "spans", spans);
    char *text = clean ? gtm_json_print(root, false) : NULL;
    gtm_json_free(root);
    return text;
}

uint64_t trace_rejected(const char *body, size_t len)
{
    struct gtm_json *root = gtm_json_parse(body, len, NULL);
    const struct gtm_json *count = gtm_json_pointer(root, "/partialSuccess/rejectedSpans");
    const char *digits = gtm_json_as_str(count);
    int64_t rejected = digits ? strtoll(digits, NULL, 10) : gtm_json_as_i64(count, 0);
    gtm_json_free(root);
    return rejected > 0 ? (uint64_t)rejected : 0;
}
