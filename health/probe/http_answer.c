/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules for an HTTP answer. See http_answer.h.
 */
#include "health/probe/http_answer.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <zlib.h>

#define HEADERS_MAX  65536
#define ENDLESS_MAX  1048576
#define GZIP_OR_ZLIB (32 + MAX_WBITS) /* zlib finds out which of the two headers the data has */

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

void health_answer_header(struct health_answer *a, const char *line, size_t len)
{
    static const char name[] = "Content-Encoding:";
    char value[64];
    size_t skip = strlen(name);
    if (a->headers_done || len < skip || strncasecmp(line, name, skip) != 0)
        return;
    snprintf(value, sizeof(value), "%.*s", (int)(len - skip), line + skip);
    const char *word = value + strspn(value, " \t");
    if (strncasecmp(word, "identity", strlen("identity")) != 0)
        snprintf(a->coding, sizeof(a->coding), "%.*s", (int)strcspn(word, "\r\n"), word);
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

/* Returns zlib's code: Z_OK if *out_len bytes at `out` are the body, or as much of it as counts. */
static int inflate_body(const struct health_outcome *o, int format, char *out, uint32_t *out_len)
{
    z_stream z = {.next_in = (Bytef *)o->body, .avail_in = o->body_len};
    z.next_out = (Bytef *)out;
    z.avail_out = HEALTH_BODY_MAX;
    int rc = inflateInit2(&z, format);
    bool ended = false;
    /* A gzip file may have several members (RFC 1952 2.2). */
    while (rc == Z_OK && (rc = inflate(&z, Z_NO_FLUSH)) == Z_STREAM_END) {
        ended = true;
        rc = inflateReset(&z);
    }
    inflateEnd(&z);
    *out_len = HEALTH_BODY_MAX - z.avail_out;
    return ended ? Z_OK : rc; /* also Z_OK within a stream, when the input or the room ends */
}

/* Replaces the kept body, and the search in it, by the decompressed one. A body that cannot be
 * decompressed is judged as it came, because servers also put "utf-8" or "none" into the header.
 * Returns false when out of memory. */
static bool decompress(struct health_answer *a)
{
    struct health_outcome *o = &a->outcome;
    char *out = o->body ? gtm_malloc(HEALTH_BODY_MAX) : NULL;
    uint32_t len = 0;
    int rc = out ? inflate_body(o, GZIP_OR_ZLIB, out, &len) : Z_MEM_ERROR;
    /* Some servers leave the header of zlib out (RFC 9110 8.4.1.2). */
    if (rc == Z_DATA_ERROR && strcasestr(a->coding, "deflate"))
        rc = inflate_body(o, -MAX_WBITS, out, &len);
    if (rc != Z_OK) {
        gtm_free(out);
        return rc != Z_MEM_ERROR;
    }
    gtm_free(o->body);
    o->body = out;
    o->body_len = len;
    a->coding[0] = '\0';
    a->match = (struct health_match){0};
    if (a->spec->expect_body)
        health_match_feed(&a->match, &a->spec->needle, out, len);
    return true;
}

static bool reports_body(const struct health_spec *spec)
{
    return spec->wants_load || spec->prometheus;
}

static bool must_decompress(const struct health_answer *a)
{
    return a->coding[0] && (a->spec->expect_body || reports_body(a->spec));
}

/* All of the body that counts has come. Returns false when that fails the check. */
static bool judge_body(struct health_answer *a)
{
    if (a->body_bytes > 0 && must_decompress(a) && !decompress(a)) {
        health_outcome_from_errno(&a->outcome, ENOMEM);
        return false;
    }
    if (!a->spec->expect_body || a->match.found)
        return true;
    if (a->body_bytes > 0 && a->coding[0])
        a->outcome.text = gtm_asprintf("body lacks \"%.48s\", or its Content-Encoding (%s) hides "
                                       "it: checks read valid gzip and deflate only",
                                       a->spec->expect_body, a->coding);
    return health_answer_decide(a, HEALTH_RESULT_BODY, HEALTH_FLAW_NONE);
}

bool health_answer_body(struct health_answer *a, const char *data, size_t len, int64_t length)
{
    const struct health_spec *spec = a->spec;
    size_t room = a->body_bytes < HEALTH_BODY_MAX ? HEALTH_BODY_MAX - a->body_bytes : 0;
    size_t counted = len < room ? len : room;
    if (reports_body(spec) || must_decompress(a))
        keep_body(a, data, counted);
    if (spec->expect_body)
        health_match_feed(&a->match, &spec->needle, data, counted);
    a->body_bytes += len;
    if (a->body_bytes < HEALTH_BODY_MAX)
        return true;
    if (room > 0 && !judge_body(a))
        return false;
    if (length >= 0)
        return (int64_t)a->body_bytes >= length ||
               health_answer_decide(a, HEALTH_RESULT_OK, HEALTH_FLAW_NONE);
    return a->body_bytes <= ENDLESS_MAX ||
           health_answer_decide(a, HEALTH_RESULT_GARBAGE, HEALTH_FLAW_ENDLESS);
}

void health_answer_end(struct health_answer *a)
{
    if (a->body_bytes >= HEALTH_BODY_MAX || judge_body(a))
        a->outcome.result = HEALTH_RESULT_OK;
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
    if (outcome.result != HEALTH_RESULT_OK || !reports_body(a->spec)) {
        gtm_free(outcome.body);
        outcome.body = NULL;
        outcome.body_len = 0;
    }
    return outcome;
}
