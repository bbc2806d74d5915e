/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules for an HTTP answer. See http_answer.h.
 */
#include "health/probe/http_answer.h"

#include "gtm/base/mem.h"

#include <string.h>

#define HEADERS_MAX 65536
#define ENDLESS_MAX 1048576

bool health_answer_decide(struct health_answer *a, enum health_result result, enum health_flaw flaw)
{
    a->outcome.result = result;
    a->outcome.flaw = flaw;
    return false;
}

bool health_answer_count_headers(struct health_answer *a, size_t len)
{
    a->header_bytes += len;
    return a->header_bytes <= HEADERS_MAX ||
           health_answer_decide(a, HEALTH_RESULT_GARBAGE, HEALTH_FLAW_HEADERS);
}

bool health_answer_status(struct health_answer *a, unsigned status)
{
    a->headers_done = true;
    a->outcome.status = status;
    if (a->spec->prometheus) /* its refusals have a body that says why */
        return true;
    if (a->spec->kind == GTM_MONITOR_GRPC ? status == 200 : health_spec_expects(a->spec, status))
        return true;
    bool redirect = status >= 300 && status <= 399;
    return health_answer_decide(a, redirect ? HEALTH_RESULT_REDIRECT : HEALTH_RESULT_STATUS,
                                HEALTH_FLAW_NONE);
}

/* Without memory there is no load report this time. */
static void keep_body(struct health_answer *a, const char *data, size_t len)
{
    struct health_outcome *o = &a->outcome;
    if (a->body_bytes == 0 && !o->body)
        o->body = gtm_malloc(HEALTH_BODY_MAX);
    if (!o->body)
        return;
    memcpy(o->body + o->body_len, data, len);
    o->body_len += (uint32_t)len;
}

bool health_answer_body(struct health_answer *a, const char *data, size_t len, int64_t length)
{
    const struct health_spec *spec = a->spec;
    size_t room = a->body_bytes < HEALTH_BODY_MAX ? HEALTH_BODY_MAX - a->body_bytes : 0;
    size_t counted = len < room ? len : room;
    if (spec->wants_load || spec->prometheus)
        keep_body(a, data, counted);
    if (spec->expect_body)
        health_match_feed(&a->match, &spec->needle, data, counted);
    a->body_bytes += len;
    if (a->body_bytes < HEALTH_BODY_MAX)
        return true;
    if (spec->expect_body && !a->match.found)
        return health_answer_decide(a, HEALTH_RESULT_BODY, HEALTH_FLAW_NONE);
    if (length >= 0)
        return (int64_t)a->body_bytes >= length ||
               health_answer_decide(a, HEALTH_RESULT_OK, HEALTH_FLAW_NONE);
    return a->body_bytes <= ENDLESS_MAX ||
           health_answer_decide(a, HEALTH_RESULT_GARBAGE, HEALTH_FLAW_ENDLESS);
}

void health_answer_end(struct health_answer *a)
{
    bool lacks = a->spec->expect_body && !a->match.found;
    a->outcome.result = lacks ? HEALTH_RESULT_BODY : HEALTH_RESULT_OK;
}

enum health_phase health_answer_phase(const struct health_answer *a)
{
    if (a->headers_done)
        return HEALTH_PHASE_BODY;
    return a->header_bytes > 0 ? HEALTH_PHASE_HEADERS : HEALTH_PHASE_ANSWER;
}

struct health_outcome health_answer_take(struct health_answer *a)
{
    struct health_outcome outcome = a->outcome;
    a->outcome = (struct health_outcome){0};
    if (outcome.result != HEALTH_RESULT_OK) {
        gtm_free(outcome.body);
        outcome.body = NULL;
        outcome.body_len = 0;
    }
    return outcome;
}
