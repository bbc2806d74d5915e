/* SPDX-License-Identifier: Apache-2.0
 *
 * See replication/driver/sessions.h.
 */
#include "replication/driver/redis/redis_int.h"
#include "replication/driver/sessions.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The usual ones. A writer that is not recognised is ended later, as a former client. */
#define WRITES                                                                                   \
    " set setex psetex setnx mset del unlink incr incrby decr decrby expire pexpire hset hmset " \
    "hdel "                                                                                      \
    "hincrby lpush rpush lpop rpop blpop brpop sadd srem zadd zrem zincrby xadd "
#define PROBES " NULL auth ping info role "

struct field {
    char s[REPL_NAME_BYTES];
};

/* Of a line of CLIENT LIST, in which no value has a space. */
static struct field field_of(const char *line, const char *key)
{
    struct field value;
    const char *at = strstr(line, key);
    at = at ? at + strlen(key) : "";
    snprintf(value.s, sizeof(value.s), "%.*s", (int)strcspn(at, " "), at);
    return value;
}

static bool last_command_is(const char *line, const char *commands)
{
    char word[REPL_NAME_BYTES + 2];
    snprintf(word, sizeof(word), " %s ", field_of(line, " cmd=").s);
    return strstr(commands, word) != NULL;
}

/* In a transaction, blocked, subscribed, or monitoring. */
static bool is_busy(const char *line)
{
    return strpbrk(field_of(line, " flags=").s, "xbPO") != NULL;
}

static bool is_link(const redisContext *link, const char *address)
{
    struct sockaddr_storage own = {0};
    socklen_t len = sizeof(own);
    char host[REPL_NAME_BYTES], port[8];
    return link && getsockname(link->fd, (struct sockaddr *)&own, &len) == 0 &&
           own.ss_family != AF_UNIX &&
           getnameinfo((struct sockaddr *)&own, len, host, sizeof(host), port, sizeof(port),
                       NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
           strstr(address, host) && strcmp(strrchr(address, ':') + 1, port) == 0;
}

static bool take_line(const struct rd *rd, const char *line, struct repl_sample *sample)
{
    struct field address = field_of(line, " addr="), user = field_of(line, " user="),
                 name = field_of(line, " name=");
    char *port = strrchr(address.s, ':');
    sample->connections++;
    if (!port || strpbrk(field_of(line, " flags=").s, "SMU") || strcmp(user.s, RD_USER) == 0 ||
        strcmp(user.s, RD_LEDGER_USER) == 0 || is_link(rd->link, address.s) ||
        is_link(rd->beat, address.s))
        return true;
    *port = '\0';
    struct repl_session *session = repl_sample_add(sample, user.s, address.s, name.s);
    if (!session)
        return false;
    session->serial = strtoull(field_of(line, "id=").s, NULL, 10);
    session->idle_ms = strtoul(field_of(line, " idle=").s, NULL, 10) % UINT32_MAX * 1000;
    session->state = is_busy(line)                                 ? REPL_SESSION_BUSY
                     : !name.s[0] && last_command_is(line, PROBES) ? REPL_SESSION_PROBE
                     : last_command_is(line, WRITES)               ? REPL_SESSION_WROTE
                                                                   : REPL_SESSION_IDLE;
    return true;
}

static bool list_sessions(struct repl_driver *driver, const struct repl_call *call,
                          struct repl_sample *ret)
{
    struct rd *rd = (struct rd *)driver;
    rd->call = call;
    rd_queue(rd, "CLIENT LIST");
    redisReply *reply = rd_read_reply(rd);
    bool good = reply && reply->type == REDIS_REPLY_STRING;
    for (char *rest = good ? reply->str : NULL; good && rest && *rest;)
        good = take_line(rd, strsep(&rest, "\n"), ret);
    freeReplyObject(reply);
    ret->max_connections = (uint32_t)rd_number(rd, "maxclients");
    return good;
}

static bool end_session(struct repl_driver *driver, const struct repl_call *call, uint64_t serial)
{
    struct rd *rd = (struct rd *)driver;
    rd->call = call;
    rd_queue(rd, "CLIENT KILL ID %llu", (unsigned long long)serial);
    redisReply *reply = rd_read_reply(rd);
    bool ended = reply && reply->integer > 0;
    freeReplyObject(reply);
    return ended;
}

const struct repl_session_ops repl_redis_sessions = {list_sessions, end_session};
