/* SPDX-License-Identifier: Apache-2.0
 *
 * From a request's path to its answer, for both ports. Pure. See status_int.h.
 */
#include "gtm/api/status/status_int.h"
#include "gtm/base/str.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#define PARTS_MAX 5 /* TOKEN/serves/POOL/endpoint/NAME */

/* ---- tokens ---- */

/* The characters that need no escape in a URL (RFC 3986 2.3). */
static bool is_unreserved(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        char c = text[i];
        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
              c == '-' || c == '.' || c == '_' || c == '~'))
            return false;
    }
    return true;
}

static void trim(const char **text, size_t *len)
{
    while (*len > 0 && (**text == ' ' || **text == '\t')) {
        ++*text;
        --*len;
    }
    while (*len > 0 &&
           ((*text)[*len - 1] == ' ' || (*text)[*len - 1] == '\t' || (*text)[*len - 1] == '\r'))
        --*len;
}

int status__tokens_parse(const char *text, size_t len, struct status__tokens *ret,
                         struct gtm_error *err)
{
    *ret = (struct status__tokens){.count = 0};
    for (size_t at = 0, line = 1; at < len; line++) {
        const char *token = text + at, *end = memchr(token, '\n', len - at);
        size_t n = end ? (size_t)(end - token) : len - at;
        at += n + 1;
        trim(&token, &n);
        if (n == 0)
            continue;
        if (n < STATUS_TOKEN_MIN || n > STATUS_TOKEN_MAX || !is_unreserved(token, n))
            return gtm_error_set(err, GTM_EPARSE,
                                 "line %zu is not a token of %d to %d letters, digits and -._~",
                                 line, STATUS_TOKEN_MIN, STATUS_TOKEN_MAX);
        if (ret->count == STATUS_TOKENS_MAX)
            return gtm_error_set(err, GTM_EPARSE, "the file has more than %d tokens",
                                 STATUS_TOKENS_MAX);
        memcpy(ret->padded[ret->count++], token, n);
    }
    return ret->count > 0 ? GTM_OK : gtm_error_set(err, GTM_EPARSE, "the file has no token");
}

static bool is_token(const struct status__tokens *tokens, const char *text, size_t len)
{
    char padded[STATUS_TOKEN_MAX] = {0};
    bool found = false;
    if (len > sizeof(padded) || !is_unreserved(text, len))
        return false;
    memcpy(padded, text, len);
    for (size_t i = 0; i < tokens->count; i++)
        found |= CRYPTO_memcmp(padded, tokens->padded[i], sizeof(padded)) == 0;
    return found;
}

/* ---- paths ---- */

struct path {
    bool denied, malformed;
    size_t count; /* of the parts behind the token */
    char parts[PARTS_MAX - 1][GTM_NAME_MAX + 1];
};

/* A query, which some checkers add against caches, and a final slash are ignored. */
static void split(const struct status__tokens *tokens, const char *text, size_t len,
                  struct path *ret)
{
    const char *query = memchr(text, '?', len);
    *ret = (struct path){.denied = true};
    len = query ? (size_t)(query - text) : len;
    trim(&text, &len);
    size_t at = len > 0 && text[0] == '/';
    for (bool first = true; at < len; first = false) {
        const char *part = text + at, *end = memchr(part, '/', len - at);
        size_t n = end ? (size_t)(end - part) : len - at;
        at += n + 1;
        if (first)
            ret->denied = !is_token(tokens, part, n);
        else if (ret->count == PARTS_MAX - 1 || n == 0 || n > GTM_NAME_MAX ||
                 !is_unreserved(part, n))
            ret->malformed = true;
        else
            memcpy(ret->parts[ret->count++], part, n);
    }
}

/* ---- answers ---- */

GTM_PRINTF(3, 4)
static void say(struct status__answer *answer, enum status__result result, const char *fmt, ...)
{
    answer->result = result;
    GTM_VSNPRINTF(answer->text, sizeof(answer->text), fmt);
}

static void of_writer(const struct policy_status_table *table, const struct path *path,
                      struct status__answer *ret)
{
    const struct gtm_intent *intent = policy_status_intent(table);
    const char *name = path->parts[1];
    int group = gtm_intent_group(intent, name), region = gtm_intent_region(intent, path->parts[2]);
    int writer = group < 0 ? -1 : policy_status_writer(table, (size_t)group);
    if (group < 0)
        say(ret, STATUS_UNKNOWN, "there is no group %s", name);
    else if (region < 0)
        say(ret, STATUS_UNKNOWN, "there is no region %s", path->parts[2]);
    else if (writer < 0)
        say(ret, STATUS_NO, "%s has no writer", name);
    else
        say(ret, writer == region ? STATUS_YES : STATUS_NO, "the writer of %s is in %s", name,
            intent->regions[writer].name);
}

static void of_pool(const struct policy_status_table *table, const struct path *path,
                    struct status__answer *ret)
{
    static const char *const states[] = {
        [POLICY_STATUS_HELD] = "is shifted away or held back",
        [POLICY_STATUS_DRAINED] = "is drained",
        [POLICY_STATUS_FAILS] = "fails its health checks",
        [POLICY_STATUS_FORCED_DOWN] = "is down by an override",
        [POLICY_STATUS_UNRESOLVED] = "has no address",
    };
    const struct gtm_intent *intent = policy_status_intent(table);
    const char *name = path->parts[path->count - 1];
    bool endpoint = path->count == 4;
    int pool = gtm_intent_pool(intent, path->parts[1]);
    if (pool < 0) {
        say(ret, STATUS_UNKNOWN, "there is no pool %s", path->parts[1]);
        return;
    }
    int at =
        endpoint ? gtm_pool_endpoint(&intent->pools[pool], name) : gtm_intent_region(intent, name);
    struct policy_status status = {.rank = POLICY_STATUS_NONE};
    if (at >= 0)
        status = endpoint ? policy_status_of_endpoint(table, (size_t)pool, (size_t)at)
                          : policy_status_of_region(table, (size_t)pool, (size_t)at);
    ret->percent = status.percent;
    ret->drained = status.rank == POLICY_STATUS_HELD || status.rank == POLICY_STATUS_DRAINED;
    ret->by_checks = status.by_checks;
    if (status.rank == POLICY_STATUS_NONE)
        say(ret, STATUS_UNKNOWN, "pool %s has no endpoint %s%s", path->parts[1],
            endpoint ? "" : "in ", name);
    else if (status.rank == POLICY_STATUS_SERVES && status.percent < 100)
        say(ret, STATUS_YES, "%s serves %u %% of its traffic", name, status.percent);
    else if (status.rank == POLICY_STATUS_SERVES)
        say(ret, STATUS_YES, "%s serves", name);
    else
        say(ret, status.serves ? STATUS_YES : STATUS_NO, "%s %s%s", name, states[status.rank],
            status.serves ? ", but serves because nothing better is left" : "");
}

/* One node's keep-out takes a region from all users. A node that is cut off would never learn that
 * the region may serve again, and a check that fails only here may mean a broken path. */
static void invert(const struct status__view *view, uint64_t now_ms, struct status__answer *answer)
{
    if (answer->result == STATUS_YES)
        answer->result = STATUS_NO;
    else if (answer->result == STATUS_NO && now_ms > view->in_touch_until_ms)
        say(answer, STATUS_NO, "this node is cut off from etcd, and keeps nobody out");
    else if (answer->result == STATUS_NO && answer->by_checks && view->own_checks)
        say(answer, STATUS_NO, "this node goes by its own health checks, which keep nobody out");
    else if (answer->result == STATUS_NO)
        answer->result = STATUS_YES;
}

void status__answer(const struct status__view *view, enum status__protocol protocol,
                    const char *text, size_t len, uint64_t now_ms, struct status__answer *ret)
{
    struct path path;
    *ret = (struct status__answer){.percent = 100};
    split(&view->tokens, text, len < STATUS_PATH_MAX ? len : STATUS_PATH_MAX, &path);
    bool pool = path.count == 3 || (path.count == 4 && strcmp(path.parts[2], "endpoint") == 0);
    bool serves = pool && strcmp(path.parts[0], "serves") == 0;
    bool keep_out = pool && protocol == STATUS_HTTP && strcmp(path.parts[0], "keep-out") == 0;
    bool writer = path.count == 3 && strcmp(path.parts[0], "writer") == 0;
    if (path.denied)
        say(ret, STATUS_DENIED, "the %s must begin with a token from status.token%s",
            protocol == STATUS_HTTP ? "path" : "line",
            protocol == STATUS_HTTP ? "" : ", and end with a newline");
    else if (path.malformed || len > STATUS_PATH_MAX || !(serves || keep_out || writer))
        say(ret, STATUS_UNKNOWN,
            "the token must be followed by serves/POOL/REGION, serves/POOL/endpoint/NAME%s or "
            "writer/GROUP/REGION",
            protocol == STATUS_HTTP ? ", the same with keep-out," : "");
    else if (!view->table)
        say(ret, STATUS_STARTING, "this node is starting");
    else if (writer)
        of_writer(view->table, &path, ret);
    else
        of_pool(view->table, &path, ret);
    if (keep_out)
        invert(view, now_ms, ret);
}

/* HAProxy keeps up/down and ready/drain apart, and changes only what a line names. The weight is
 * left alone while nothing is sent there, so that an operator can bring the server back by hand. */
size_t status__agent_line(const struct status__answer *answer, char out[STATUS_LINE_BYTES])
{
    const char *words = answer->result != STATUS_NO ? ""
                        : answer->drained           ? "up drain "
                                                    : "down ready ";
    return (size_t)(answer->result == STATUS_YES
                        ? snprintf(out, STATUS_LINE_BYTES, "up ready %u%%\n", answer->percent)
                        : snprintf(out, STATUS_LINE_BYTES, "%s#%s\n", words, answer->text));
}
