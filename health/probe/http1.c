/* SPDX-License-Identifier: Apache-2.0
 *
 * The request and the reader of its answer. See http1.h. Every step of the reader returns false
 * when the outcome is decided.
 */
#include "health/probe/http1.h"

#include "gtm/base/buf.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The path has no blanks or control characters (spec.c). A fragment is never sent. */
static void add_target(struct gtm_buf *out, const char *path)
{
    bool query = false;
    for (const unsigned char *at = (const unsigned char *)path; *at && *at != '#'; at++) {
        query = query || *at == '?';
        gtm_buf_addf(out, *at > 0x7f && !query ? "%%%02x" : "%c", *at);
    }
}

char *health_http1_request(const struct health_spec *spec)
{
    struct gtm_buf out = {0};
    const char *host = spec->host ? spec->host : spec->authority;
    size_t host_len = strlen(host);
    if (!spec->host && strcmp(strrchr(host, ':'), ":80") == 0)
        host_len -= strlen(":80");
    gtm_buf_addf(&out, "%s ", spec->method);
    add_target(&out, spec->path);
    gtm_buf_addf(&out, " HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: %s\r\nAccept: */*\r\n%s\r\n",
                 (int)host_len, host, HEALTH_USER_AGENT,
                 strcmp(spec->method, "POST") == 0
                     ? "Content-Length: 0\r\nContent-Type: application/x-www-form-urlencoded\r\n"
                     : "");
    return gtm_buf_take(&out);
}

static bool garbage(struct health_http1 *r, enum health_flaw flaw)
{
    return health_answer_decide(&r->answer, HEALTH_RESULT_GARBAGE, flaw);
}

static bool end_answer(struct health_http1 *r)
{
    health_answer_end(&r->answer);
    r->reusable = !r->closes;
    return false;
}

static bool is_empty(const struct health_http1 *r)
{
    return r->line[0] == '\n' || r->line[0] == '\r';
}

/* --- the head --- */

static bool read_status(struct health_http1 *r)
{
    static const char *const versions[] = {"1.1 ", "1.0 ", "2.0 ", "2 "};
    const char *at = r->line + strlen("HTTP/");
    size_t v = 0, count = sizeof(versions) / sizeof(versions[0]);
    while (v < count && strncmp(at, versions[v], strlen(versions[v])) != 0)
        v++;
    if (v == count)
        return garbage(r, HEALTH_FLAW_NOT_HTTP);
    at += strlen(versions[v]);
    at += strspn(at, " \t");
    r->status = 0;
    for (int i = 0; i < 3 && isdigit((unsigned char)at[i]); i++)
        r->status = r->status * 10 + (unsigned)(at[i] - '0');
    if (r->status < 100 || isdigit((unsigned char)at[3]))
        return garbage(r, HEALTH_FLAW_NOT_HTTP);
    r->closes = v != 0;
    r->chunked = r->encoded = r->unknown_coding = false;
    r->length = -1;
    r->state = HEALTH_HTTP1_HEADER;
    return true;
}

/* The value of the line's header if it has this name, and otherwise NULL. */
static const char *value_of(const struct health_http1 *r, const char *name)
{
    size_t len = strlen(name);
    return strncasecmp(r->line, name, len) == 0 ? r->line + len + strspn(r->line + len, " \t")
                                                : NULL;
}

static bool has_no_body(const struct health_http1 *r)
{
    return r->status < 200 || r->status == 204 || r->status == 304;
}

static bool read_length(struct health_http1 *r, const char *value)
{
    value += *value == '+';
    if (!isdigit((unsigned char)*value))
        return garbage(r, HEALTH_FLAW_NOT_HTTP);
    errno = 0;
    long long length = strtoll(value, NULL, 10);
    r->length = errno == ERANGE ? -1 : length;
    return true;
}

/* No client can read a body in a coding that is not registered (RFC 9112 7). */
static void read_codings(struct health_http1 *r, const char *value)
{
    static const char *const known[] = {"chunked", "identity", "gzip",      "x-gzip",
                                        "deflate", "compress", "x-compress"};
    static const char between[] = ", \t\r\n";
    r->encoded = true;
    while (*(value += strspn(value, between))) {
        size_t len = strcspn(value, between), i = 0, count = sizeof(known) / sizeof(known[0]);
        while (i < count && (strlen(known[i]) != len || strncasecmp(value, known[i], len) != 0))
            i++;
        r->chunked = r->chunked || i == 0;
        r->unknown_coding = r->unknown_coding || i == count;
        value += len;
    }
}

static bool end_headers(struct health_http1 *r)
{
    if (r->status < 200 && r->status != 101) {
        r->state = HEALTH_HTTP1_STATUS;
        return true;
    }
    if (!health_answer_status(&r->answer, r->status))
        return false;
    if (r->encoded) /* RFC 9112 6.3: Transfer-Encoding overrides Content-Length */
        r->length = -1;
    r->closes = r->closes || r->status == 101;
    if (has_no_body(r) || r->length == 0 || strcmp(r->answer.spec->method, "HEAD") == 0)
        return end_answer(r);
    if (r->unknown_coding)
        return garbage(r, HEALTH_FLAW_ENCODING);
    r->left = r->length;
    r->state = r->chunked ? HEALTH_HTTP1_CHUNK_SIZE : HEALTH_HTTP1_BODY;
    return true;
}

static bool read_header(struct health_http1 *r, bool whole)
{
    const char *value;
    if (is_empty(r))
        return end_headers(r);
    bool continued = r->line[0] == ' ' || r->line[0] == '\t';
    if (strlen(r->line) < r->line_len || (whole && !continued && !strchr(r->line, ':')))
        return garbage(r, HEALTH_FLAW_NOT_HTTP);
    health_answer_header(&r->answer, r->line, r->line_len);
    if ((value = value_of(r, "Connection:")) != NULL) {
        if (strcasestr(value, "close"))
            r->closes = true;
        else if (strcasestr(value, "keep-alive"))
            r->closes = false;
    } else if ((value = value_of(r, "Transfer-Encoding:")) != NULL) {
        read_codings(r, value);
    } else if (!has_no_body(r) && (value = value_of(r, "Content-Length:")) != NULL) {
        return read_length(r, value);
    }
    return true;
}

/* --- the body --- */

static bool read_chunk_size(struct health_http1 *r)
{
    size_t digits = strspn(r->line, "0123456789abcdefABCDEF");
    r->line[digits] = '\0';
    errno = 0;
    r->left = strtoll(r->line, NULL, 16);
    if (errno == ERANGE)
        return garbage(r, HEALTH_FLAW_ENCODING);
    r->state = r->left > 0 ? HEALTH_HTTP1_BODY : HEALTH_HTTP1_TRAILER;
    return true;
}

static bool take_body(struct health_http1 *r, const char *data, size_t *len)
{
    if (r->left >= 0 && (uint64_t)r->left < *len)
        *len = (size_t)r->left;
    if (!health_answer_body(&r->answer, data, *len, r->length))
        return false;
    if (r->left < 0 || (r->left -= (int64_t)*len) > 0)
        return true;
    r->state = HEALTH_HTTP1_CHUNK_END;
    return r->chunked || end_answer(r);
}

/* --- lines --- */

static bool read_line(struct health_http1 *r, bool whole)
{
    switch (r->state) {
    case HEALTH_HTTP1_STATUS:
        return read_status(r);
    case HEALTH_HTTP1_HEADER:
        return read_header(r, whole);
    case HEALTH_HTTP1_CHUNK_SIZE:
        return read_chunk_size(r);
    case HEALTH_HTTP1_CHUNK_END:
        r->state = HEALTH_HTTP1_CHUNK_SIZE;
        return true;
    default:
        return !is_empty(r) || end_answer(r);
    }
}

/* Another protocol is recognised at once, because it may never send the end of a line. */
static bool line_begins_well(struct health_http1 *r)
{
    size_t prefix = r->line_len < strlen("HTTP/") ? r->line_len : strlen("HTTP/");
    if (r->state == HEALTH_HTTP1_STATUS && strncasecmp(r->line, "HTTP/", prefix) != 0)
        return garbage(r, HEALTH_FLAW_NOT_HTTP);
    if (r->state == HEALTH_HTTP1_CHUNK_SIZE && !isxdigit((unsigned char)r->line[0]))
        return garbage(r, HEALTH_FLAW_ENCODING);
    if (r->state == HEALTH_HTTP1_CHUNK_END && !is_empty(r))
        return garbage(r, HEALTH_FLAW_ENCODING);
    return true;
}

static bool take_line(struct health_http1 *r, const char *data, size_t *len)
{
    const char *end = memchr(data, '\n', *len);
    if (end)
        *len = (size_t)(end - data) + 1;
    size_t room = sizeof(r->line) - 1 - r->line_len, kept = *len < room ? *len : room;
    memcpy(r->line + r->line_len, data, kept);
    r->line_len += kept;
    r->line[r->line_len] = '\0';
    bool framing = r->state == HEALTH_HTTP1_CHUNK_SIZE || r->state == HEALTH_HTTP1_CHUNK_END;
    if (!line_begins_well(r) || (!framing && !health_answer_count_headers(&r->answer, *len)))
        return false;
    if (!end)
        return true;
    bool more = read_line(r, kept == *len);
    r->line_len = 0;
    return more;
}

bool health_http1_read(struct health_http1 *r, const char *data, size_t len)
{
    bool more = true;
    while (more && len > 0) {
        size_t taken = len;
        more = (r->state == HEALTH_HTTP1_BODY ? take_body : take_line)(r, data, &taken);
        data += taken;
        len -= taken;
    }
    /* What follows an answer would be taken for the beginning of the next one. */
    r->reusable = r->reusable && len == 0;
    return more;
}

void health_http1_closed(struct health_http1 *r, int os_error)
{
    if (os_error == 0 && r->state == HEALTH_HTTP1_BODY && r->left < 0) {
        health_answer_end(&r->answer);
        return;
    }
    r->answer.outcome.result = HEALTH_RESULT_RESET;
    r->answer.outcome.os_error = os_error;
}
