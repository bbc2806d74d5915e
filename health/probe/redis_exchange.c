/* SPDX-License-Identifier: Apache-2.0
 *
 * See redis_exchange.h.
 */
#include "health/probe/redis_exchange.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
/* A primary pings every 10 s by default, and a replica passes on only the pings that it gets. */
#define SILENCE_S     12
#define SILENCE_MAX_S 1000000000u

enum { AUTH = 1, SELECT = 2, PING = 4, INFO = 8, QUERY = 16 }; /* in the order of sending */

/* --- the request --- */

static void add_word(struct gtm_buf *request, const char *word, size_t len)
{
    gtm_buf_addf(request, "$%zu\r\n", len);
    gtm_buf_add(request, word, len);
    gtm_buf_adds(request, "\r\n");
}

/* Returns the length of the word that *at is moved to; 0 at the end. */
static size_t next_word(const char **at)
{
    *at += strspn(*at, BLANKS);
    return strcspn(*at, BLANKS);
}

/* The command is the words of `line`, then `first` and `second` as they are, unless NULL. */
static void add_command(struct health_redis_exchange *x, unsigned bit, const char *line,
                        const char *first, const char *second)
{
    size_t count = (first ? 1u : 0) + (second ? 1u : 0), len;
    for (const char *at = line; (len = next_word(&at)) > 0; at += len)
        count++;
    gtm_buf_addf(&x->request, "*%zu\r\n", count);
    for (const char *at = line; (len = next_word(&at)) > 0; at += len)
        add_word(&x->request, at, len);
    if (first)
        add_word(&x->request, first, strlen(first));
    if (second)
        add_word(&x->request, second, strlen(second));
    x->awaited |= bit;
}

static void wipe(struct gtm_buf *request)
{
    if (request->data)
        OPENSSL_cleanse(request->data, request->len);
    gtm_buf_fini(request);
}

bool health_redis_ask(struct health_redis_exchange *x, const struct health_session *session)
{
    const struct health_database *d = session->spec->database;
    wipe(&x->request);
    if (!session->logged_in && d->password)
        add_command(x, AUTH, "AUTH", d->user, d->password);
    if (!session->logged_in && d->name)
        add_command(x, SELECT, "SELECT", d->name, NULL);
    add_command(x, PING, "PING", NULL, NULL);
    if (d->role || d->max_lag_ms)
        add_command(x, INFO, "INFO replication", NULL, NULL);
    if (d->query && !session->omits_query)
        add_command(x, QUERY, d->query, NULL, NULL);
    if (!x->reader)
        x->reader = redisReaderCreate();
    return x->reader && !x->request.failed;
}

void health_redis_fini(struct health_redis_exchange *x)
{
    wipe(&x->request);
    if (x->reader)
        redisReaderFree(x->reader);
}

/* --- replies --- */

/* Returns what follows "KEY:" at the start of a line, or "". */
static const char *field(const char *info, const char *key)
{
    size_t len = strlen(key);
    for (const char *at = info; (at = strstr(at, key)) != NULL; at += len)
        if ((at == info || at[-1] == '\n') && at[len] == ':')
            return at + len + 1;
    return "";
}

static bool field_is(const char *info, const char *key, const char *word)
{
    const char *value = field(info, key);
    return strcspn(value, BLANKS) == strlen(word) && strncmp(value, word, strlen(word)) == 0;
}

static void read_info(struct health_facts *facts, const char *info)
{
    char id[17];
    const char *host = field(info, "master_host");
    int host_len = (int)strcspn(host, BLANKS);
    bool six = memchr(host, ':', (size_t)host_len) != NULL;
    uint64_t silent_s = strtoull(field(info, "master_last_io_seconds_ago"), NULL, 10);
    facts->role = field_is(info, "role", "master")  ? GTM_MONITOR_PRIMARY
                  : field_is(info, "role", "slave") ? GTM_MONITOR_STANDBY
                                                    : GTM_MONITOR_ANY;
    snprintf(id, sizeof(id), "%.16s", field(info, "master_replid"));
    facts->history = strtoull(id, NULL, 16);
    facts->position = strtoull(field(info, "master_repl_offset"), NULL, 10);
    facts->streams = field_is(info, "master_link_status", "up");
    if (facts->streams && silent_s > SILENCE_S)
        facts->silent_ms = (int64_t)(silent_s < SILENCE_MAX_S ? silent_s : SILENCE_MAX_S) * 1000;
    snprintf(facts->upstream, sizeof(facts->upstream), "%s%.*s%s:%hu", six ? "[" : "",
             host_len < 48 ? host_len : 48, host, six ? "]" : "",
             (unsigned short)strtoul(field(info, "master_port"), NULL, 10));
}

static void read_error(struct health_session *s, unsigned command, const char *text)
{
    const struct health_database *d = s->spec->database;
    /* A server that does not know AUTH quotes the command's arguments. */
    size_t len = strcspn(text, command == AUTH ? "'`\"" : "");
    const char *secret = command == AUTH ? strstr(text, d->password) : NULL;
    if (secret && (size_t)(secret - text) < len)
        len = (size_t)(secret - text);
    s->user_rejected = command == AUTH && (strstr(text, "WRONGPASS") || strstr(text, "password"));
    if (!health_database_asks(d) && strncmp(text, "NOAUTH", 6) == 0)
        health__session_fail(s, HEALTH_RESULT_OK, "the server takes logins; none was made");
    else
        health__session_fail(s, HEALTH_RESULT_ANSWER, "%s%.*s",
                             command == QUERY  ? "the query failed: "
                             : command == AUTH ? "the login failed: "
                                               : "",
                             (int)len, text);
}

static void read_reply(struct health_session *s, unsigned command, const redisReply *reply)
{
    char digits[24];
    const char *text = reply->str ? reply->str : "";
    if (reply->type == REDIS_REPLY_ERROR) {
        read_error(s, command, text);
    } else if (command == PING && strcmp(text, "PONG") != 0) {
        health__session_fail(s, HEALTH_RESULT_GARBAGE, "the answer to PING is not PONG");
    } else if (command == INFO) {
        read_info(&s->facts, text);
    } else if (command == QUERY && reply->type == REDIS_REPLY_INTEGER) {
        snprintf(digits, sizeof(digits), "%lld", reply->integer);
        health_facts_value(&s->facts, s->spec->database, digits, strlen(digits));
    } else if (command == QUERY && reply->type != REDIS_REPLY_NIL) {
        health_facts_value(&s->facts, s->spec->database, text, reply->len);
    }
}

bool health_redis_feed(struct health_redis_exchange *x, struct health_session *s, const char *data,
                       size_t len)
{
    redisReader *r = x->reader;
    if (redisReaderFeed(r, data, len) != REDIS_OK)
        return health__session_errno(s, ENOMEM);
    while (x->awaited && r->pos < r->len) {
        unsigned command = x->awaited & -x->awaited;
        void *reply = NULL;
        /* No command here gives an array, for which hiredis allocates whatever the server says. */
        if ((!x->within_reply && !memchr("+-:$", r->buf[r->pos], 4)) ||
            redisReaderGetReply(r, &reply) != REDIS_OK)
            return r->err == REDIS_ERR_OOM
                       ? health__session_errno(s, ENOMEM)
                       : health__session_fail(s, HEALTH_RESULT_GARBAGE,
                                              "the answer is not that of Redis");
        x->within_reply = !reply;
        if (!reply)
            return true;
        read_reply(s, command, reply);
        freeReplyObject(reply);
        x->awaited &= ~command;
        if (command < PING && s->outcome.result)
            return false;
        s->logged_in |= command == PING;
    }
    s->reusable = !x->awaited && r->pos == r->len;
    return x->awaited != 0;
}
