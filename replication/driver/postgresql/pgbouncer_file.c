/* SPDX-License-Identifier: Apache-2.0
 *
 * Lines of the section [databases] of pgbouncer.ini(5). See pooler_driver.h.
 */
#include "replication/driver/pooler_driver.h"

#include <stdio.h>
#include <string.h>

#define BLANKS " \t"
#define PLAIN  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, BLANKS);
}

/* Past "key = value", where the value may be quoted and '' is a quote; NULL: it is no such pair. */
static const char *past_pair(const char *at)
{
    size_t key_len = strspn(at, PLAIN);
    at = skip_blanks(at + key_len);
    if (!key_len || *at != '=')
        return NULL;
    at = skip_blanks(at + 1);
    if (*at != '\'')
        return strcspn(at, BLANKS "\n") ? at + strcspn(at, BLANKS "\n") : NULL;
    while (*at == '\'') {
        at += 1 + strcspn(at + 1, "'\n");
        if (*at++ != '\'')
            return NULL;
    }
    return at;
}

static bool has_key(const char *pair, const char *key)
{
    return strspn(pair, PLAIN) == strlen(key) && strncmp(pair, key, strlen(key)) == 0;
}

/* What is wrong with the line, or NULL. */
static const char *point_line(const char *line, const char *place, struct repl_pooled *ret,
                              struct gtm_buf *out)
{
    const char *name = skip_blanks(line);
    size_t len = strspn(name, PLAIN);
    const char *at = skip_blanks(name + len);
    if (*name == '*')
        return "the fallback * cannot be paused by itself: name each database";
    if (!len || *at != '=')
        return "write only lines like \"orders = dbname=orders\" here, with plain names and quotes";
    if (len >= REPL_NAME_BYTES || ret->count == REPL_POOLED_DATABASES_MAX)
        return "a file may have 64 databases, and a name 63 characters";
    snprintf(ret->names[ret->count], REPL_NAME_BYTES, "%.*s", (int)len, name);
    for (size_t i = 0; i < ret->count; i++)
        if (strcmp(ret->names[i], ret->names[ret->count]) == 0)
            return "this database is named twice: keep one line";
    ret->count++;
    gtm_buf_addf(out, "%.*s %s", (int)(at + 1 - line), line, place);
    for (at = skip_blanks(at + 1); *at && *at != '\n'; at = skip_blanks(at)) {
        const char *pair = at;
        at = past_pair(pair);
        if (!at)
            return "write key=value after the name, and close each quote";
        if (!has_key(pair, "host") && !has_key(pair, "port"))
            gtm_buf_addf(out, " %.*s", (int)(at - pair), pair);
    }
    return NULL;
}

static bool is_comment(const char *line)
{
    const char *at = skip_blanks(line);
    if (strncmp(at, "[databases]", strlen("[databases]")) == 0)
        at = skip_blanks(at + strlen("[databases]"));
    return !*at || strchr("#;\n", *at);
}

int repl_pgbouncer_retarget(const char *text, const char *host, unsigned port,
                            struct repl_pooled *ret, struct gtm_buf *out, struct gtm_error *err)
{
    char place[REPL_HOST_BYTES + 24];
    ret->count = 0;
    if (!*host || strlen(host) >= REPL_HOST_BYTES || host[strspn(host, PLAIN ":%")])
        return gtm_error_set(err, GTM_EPARSE, "the primary has no plain address: give it one");
    snprintf(place, sizeof(place), "host=%s port=%u", host, port);
    for (unsigned number = 1; *text; number++) {
        size_t len = strcspn(text, "\n");
        const char *wrong = NULL;
        if (is_comment(text))
            gtm_buf_addf(out, "%.*s", (int)len, text);
        else
            wrong = point_line(text, place, ret, out);
        if (wrong)
            return gtm_error_set(err, GTM_EPARSE, "line %u: %s", number, wrong);
        gtm_buf_addc(out, '\n');
        text += len + (text[len] == '\n');
    }
    if (!ret->count)
        return gtm_error_set(err, GTM_EPARSE,
                             "it names no database: write a line like \"orders = dbname=orders\"");
    return out->failed ? gtm_error_nomem(err) : GTM_OK;
}
