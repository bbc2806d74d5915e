/* SPDX-License-Identifier: Apache-2.0
 *
 * Judges an HTTP answer as it arrives: the status at the end of the headers, and the body piece by
 * piece. Both clients (probe_http.c and probe_http1.c) use it, so a check has the same rules with
 * and without TLS. Pure; one thread at a time.
 *
 * The headers, with those of 1xx answers and the trailers, may have 64 KiB. Only the first
 * HEALTH_BODY_MAX bytes of a body count, and a body of unknown length must end within 1 MiB. A
 * body in gzip or deflate is decompressed, and that limit holds both before and after.
 */
#ifndef GTM_HEALTH_PROBE_HTTP_ANSWER_H
#define GTM_HEALTH_PROBE_HTTP_ANSWER_H

#include "health/probe/outcome.h"
#include "health/probe/spec.h"

#define HEALTH_USER_AGENT "gtm-health/" GTM_VERSION
/* An older connection is not used again, because a balancer behind the address may have changed. */
#define HEALTH_CONNECTION_LIFE_S 60

/* Set `spec`, which is borrowed, and leave the rest zero. Release it with health_answer_take. */
struct health_answer {
    const struct health_spec *spec;
    bool headers_done;
    size_t header_bytes, body_bytes;
    char coding[24]; /* the Content-Encoding that the body is still in, or "" */
    struct health_match match;
    struct health_outcome outcome;
};

/* Takes note of a header line, which needs no NUL. */
void health_answer_header(struct health_answer *answer, const char *line, size_t len);

/* These four return false when the outcome is decided, and nothing more needs to be read. */
bool health_answer_decide(struct health_answer *answer, enum health_result result,
                          enum health_flaw flaw);
bool health_answer_count_headers(struct health_answer *answer, size_t len);
/* Call this at the end of the final answer's headers. */
bool health_answer_status(struct health_answer *answer, unsigned status);
/* `length` is that of the whole body, or -1 when it is unknown. */
bool health_answer_body(struct health_answer *answer, const char *data, size_t len, int64_t length);

/* Decides the outcome when the body is complete. */
void health_answer_end(struct health_answer *answer);
/* How far the answer to a request that was sent has come. */
enum health_phase health_answer_phase(const struct health_answer *answer);
/* Hands the outcome over with its texts. It has a body only if the check passed and needs one. */
struct health_outcome health_answer_take(struct health_answer *answer);

#endif
