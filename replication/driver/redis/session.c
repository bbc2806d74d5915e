/* SPDX-License-Identifier: Apache-2.0
 *
 * Speaking to the server of this host, over its unix socket or loopback; and its process.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "replication/driver/redis/profile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SETTINGS                                                                                   \
    "no-appendfsync-on-rewrite appenddirname appendfilename dir bind stop-writes-on-bgsave-error " \
    "masteruser masterauth replica-announce-ip replica-announce-port replica-read-only "           \
    "repl-ping-replica-period repl-backlog-ttl repl-backlog-size min-replicas-to-write "           \
    "min-replicas-max-lag replica-priority replica-ignore-maxmemory "                              \
    "tls-replication tls-cert-file dual-channel-replication-enabled " RD_PROFILE_SETTINGS

/* --- its process --- */

/* When it began, which tells it from a later one with its number. 0: no such server runs. */
static uint64_t server_start_ticks(uint32_t pid)
{
    char text[64];
    repl_process_read((pid_t)pid, "comm", text, sizeof(text));
    bool named = strncmp(text, "redis-", 6) == 0 || strncmp(text, "valkey-", 7) == 0;
    return named ? repl_process_find((pid_t)pid).start_ticks : 0;
}

bool rd_is_running(const struct rd *rd)
{
    return rd->saved.pid_began && server_start_ticks(rd->saved.pid) == rd->saved.pid_began;
}

static bool is_server(const void *rd, pid_t pid)
{
    (void)pid;
    return rd_is_running(rd);
}

bool rd_signal(const struct rd *rd, int number)
{
    return repl_process_signal((pid_t)rd->saved.pid, number, is_server, rd);
}

/* --- links --- */

void rd_disconnect(redisContext **link)
{
    if (*link)
        redisFree(*link);
    *link = NULL;
}

/* Without a port, host is a unix socket. */
redisContext *rd_dial(struct rd *rd, const char *host, unsigned port, unsigned timeout_ms)
{
    const struct timeval limit = {timeout_ms / 1000, timeout_ms % 1000 * 1000L};
    redisContext *link = port ? redisConnectWithTimeout(host, (int)port, limit)
                              : redisConnectUnixWithTimeout(host, limit);
    if (link && !link->err && redisSetTimeout(link, limit) == REDIS_OK &&
        fcntl(link->fd, F_SETFD, FD_CLOEXEC) == 0)
        return link;
    char refused[64], absent[64];
    const char *why = link ? link->errstr : "out of memory";
    bool none = strstr(why, strerror_r(ECONNREFUSED, refused, sizeof(refused))) ||
                strstr(why, strerror_r(ENOENT, absent, sizeof(absent)));
    rd_fail(rd, none ? GTM_EUNREACHABLE : GTM_EIO,
            "its server cannot be reached at %s (%s): see whether it hangs, and that its agent "
            "runs as its user",
            host, why);
    rd_disconnect(&link);
    return NULL;
}

static bool log_in(struct rd *rd, redisContext *link)
{
    const struct gtm_node_member *member = rd->member;
    struct gtm_error err = {0};
    char *own = NULL;
    size_t len = 0;
    if (member->password && gtm_fs_read_text(member->password, RD_SECRET_BYTES, &own, &len, &err))
        return rd_fail(rd, GTM_EDENIED, "its agent cannot read %s (%s): let it", member->password,
                       err.text);
    if (own)
        own[strcspn(own, "\n")] = '\0';
    const char *password = own ? own : rd->conf.password;
    if (!own && !password[0] && !member->user)
        return true;
    redisReply *reply =
        redisCommand(link, "AUTH %s %s", member->user ? member->user : "default", password);
    bool good = reply && reply->type != REDIS_REPLY_ERROR;
    if (!reply)
        rd_fail(rd, GTM_ETIMEOUT, "its server does not answer (%s): see whether it hangs",
                link->errstr);
    else if (!good)
        rd_fail(rd, GTM_EDENIED,
                "its server does not let the agent in (%.60s): correct `user` and `password` in "
                "the agent's file",
                reply->str);
    freeReplyObject(reply);
    gtm_free_secret(own, len);
    return good;
}

redisContext *rd_connect(struct rd *rd)
{
    const struct rd_conf *conf = &rd->conf;
    if (!conf->socket[0] && !conf->port) {
        rd_fail(rd, GTM_EINVAL,
                "its server has neither a port without TLS nor a unix socket: set unixsocket in %s",
                rd->member->config);
        return NULL;
    }
    unsigned timeout_ms = RD_ANSWER_MS + rd->call->extra_wait_ms;
    redisContext *link = conf->socket[0] ? rd_dial(rd, conf->socket, 0, timeout_ms) : NULL;
    if (!link && conf->port)
        link = rd_dial(rd, conf->host, conf->port, timeout_ms);
    if (link && !log_in(rd, link))
        rd_disconnect(&link);
    return link;
}

/* --- commands --- */

void rd_queue(struct rd *rd, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (rd->link && redisvAppendCommand(rd->link, fmt, args) != REDIS_OK) {
        rd_fail(rd, GTM_ENOMEM, "out of memory");
        rd_disconnect(&rd->link);
    }
    va_end(args);
}

redisReply *rd_read_reply(struct rd *rd)
{
    void *reply = NULL;
    if (rd->link && rd->tls)
        reply = rd_tls_read_reply(rd);
    else if (rd->link && redisGetReply(rd->link, &reply) != REDIS_OK)
        reply = NULL;
    if (!rd->link || reply)
        return reply;
    if (rd->link->err == REDIS_ERR_EOF || errno == ECONNRESET || errno == EPIPE)
        rd_fail(rd, GTM_ECONFLICT, "its server has ended the agent's session: see its log");
    else
        rd_fail(
            rd, GTM_ETIMEOUT,
            "its server does not answer: see whether it hangs, or is busy with one long command");
    rd_disconnect(&rd->link);
    return NULL;
}

bool rd_is_error(struct rd *rd, const redisReply *reply, const char *what)
{
    if (!reply || reply->type != REDIS_REPLY_ERROR)
        return !reply;
    if (strncmp(reply->str, "BUSY ", 5) == 0) {
        rd->answered_busy = true;
        return !rd_fail(rd, GTM_ETIMEOUT,
                        "its server is busy with a long script: SCRIPT KILL or FUNCTION KILL ends "
                        "one that has not written");
    }
    bool denied = strncmp(reply->str, "NOAUTH", 6) == 0 || strncmp(reply->str, "NOPERM", 6) == 0 ||
                  strncmp(reply->str, "ERR unknown command", 19) == 0;
    /* Such an answer quotes the command, which may hold a password. */
    rd_fail(rd, GTM_ESTATE, "its server refuses %s (%.*s): %s", what,
            denied ? (int)strcspn(reply->str, ",") : 120, reply->str,
            denied ? "give the agent a `user` and `password` with all rights, and rename no command"
                   : "see its log");
    return true;
}

bool rd_expect_ok(struct rd *rd, unsigned count, const char *what)
{
    bool good = true;
    for (unsigned i = 0; i < count; i++) {
        redisReply *reply = rd_read_reply(rd);
        good = good && !rd_is_error(rd, reply, what);
        freeReplyObject(reply);
    }
    return good;
}

/* --- reading the server --- */

const char *rd_setting(const struct rd *rd, const char *name)
{
    const redisReply *all = rd->settings;
    for (size_t i = 0; all && i + 1 < all->elements; i += 2)
        if (all->element[i]->str && all->element[i + 1]->str &&
            strcmp(all->element[i]->str, name) == 0)
            return all->element[i + 1]->str;
    return "";
}

uint64_t rd_number(const struct rd *rd, const char *name)
{
    return strtoull(rd_setting(rd, name), NULL, 10);
}

static bool has_text(const redisReply *list, const char *text)
{
    for (size_t i = 0; i < list->elements; i++)
        if (list->element[i]->str && strcmp(list->element[i]->str, text) == 0)
            return true;
    return false;
}

bool rd_needs_sync(const struct rd *rd)
{
    return strcmp(rd_setting(rd, "dual-channel-replication-enabled"), "yes") == 0;
}

static bool may_replicate(const struct rd *rd, const char *commands)
{
    return commands && strstr(commands, "+psync") &&
           (strstr(commands, "+sync") != NULL) == rd_needs_sync(rd) &&
           strstr(commands, "+replconf") && strstr(commands, "+ping");
}

static bool has_login(const struct rd *rd, const redisReply *user)
{
    char hash[GTM_SHA256_HEX_BYTES];
    const char *password = rd->call->password;
    bool on = false, known = false, rows = false, allowed = false;
    if (!password || !gtm_sha256_hex2(password, strlen(password), "", 0, hash))
        return false;
    for (size_t i = 0; i < user->elements; i++) {
        on |= has_text(user->element[i], "on");
        allowed |= may_replicate(rd, user->element[i]->str);
        known |= has_text(user->element[i], hash);
        rows |= user->element[i]->str && strstr(user->element[i]->str, "~" RD_LEDGER);
    }
    return on && known && rows && allowed;
}

/* With replica-serve-stale-data off, a replica without a master shows no key. */
static redisReply *read_stale_key(struct rd *rd)
{
    rd_queue(rd, "CONFIG SET replica-serve-stale-data yes");
    rd_queue(rd, "GETRANGE %s 0 %d", RD_EPOCH_KEY, RD_STAMP_BYTES);
    rd_queue(rd, "CONFIG SET replica-serve-stale-data no");
    freeReplyObject(rd_read_reply(rd));
    redisReply *key = rd_read_reply(rd);
    freeReplyObject(rd_read_reply(rd));
    return key;
}

enum { INFO, KEY, CONFIG, USER, HELLO, REPLIES };

static bool take_replies(struct rd *rd, redisReply *replies[REPLIES])
{
    struct rd_info *info = &rd->info;
    if (!rd->link || rd_is_error(rd, replies[INFO], "INFO"))
        return false;
    bool has_data = rd_parse_info(replies[INFO]->str ? replies[INFO]->str : "", info);
    if (info->version < 7)
        return rd_fail(rd, GTM_EUNSUPPORTED,
                       "it runs Redis %u, and gtm needs 7 or later: upgrade it", info->version);
    if (!has_data && info->upstream[0])
        return rd_fail(rd, GTM_ESTATE,
                       "it has no replication id, because its master refused PSYNC: allow that "
                       "command, and run CLIENT KILL TYPE master here");
    if (!has_data)
        return rd_fail(
            rd, GTM_EUNSUPPORTED,
            "it is a Sentinel, or no Redis: name the server that holds the data as `config`");
    if (rd_is_error(rd, replies[CONFIG], "CONFIG") || rd_is_error(rd, replies[USER], "ACL"))
        return false;
    if (replies[KEY]->type == REDIS_REPLY_ERROR &&
        strncmp(replies[KEY]->str, "MASTERDOWN", 10) == 0) {
        freeReplyObject(replies[KEY]);
        replies[KEY] = read_stale_key(rd);
    }
    if (!replies[KEY])
        return false;
    if (replies[KEY]->type == REDIS_REPLY_STRING)
        rd_parse_stamp(replies[KEY]->str, &info->stamp);
    freeReplyObject(rd->settings);
    rd->settings = replies[CONFIG];
    replies[CONFIG] = NULL;
    rd->has_login = has_login(rd, replies[USER]);
    rd->has_sentinel = replies[HELLO]->elements == 2 && replies[HELLO]->element[1]->integer > 0;
    return true;
}

static bool query_server(struct rd *rd)
{
    redisReply *replies[REPLIES];
    if (!rd->link && !(rd->link = rd_connect(rd)))
        return false;
    rd->asked_ms = gtm_boot_ms();
    rd_queue(rd, "INFO");
    rd_queue(rd, "GETRANGE %s 0 %d", RD_EPOCH_KEY, RD_STAMP_BYTES);
    rd_queue(rd, "CONFIG GET " SETTINGS);
    rd_queue(rd, "ACL GETUSER " RD_USER);
    rd_queue(rd, "PUBSUB NUMSUB __sentinel__:hello");
    for (int i = 0; i < REPLIES; i++)
        replies[i] = rd_read_reply(rd);
    bool good = take_replies(rd, replies);
    for (int i = 0; i < REPLIES; i++)
        freeReplyObject(replies[i]);
    if (!good) /* the next one may log in */
        rd_disconnect(&rd->link);
    return good;
}

static bool is_in_data(struct rd *rd)
{
    return repl_same_file(rd_setting(rd, "dir"), rd->data) ||
           rd_fail(rd, GTM_EINVAL,
                   "the server that answers keeps its data in %s, not in %s, and is left alone: "
                   "correct `data` or `config`",
                   rd_setting(rd, "dir"), rd->data);
}

/* Is the number that it calls its own that of a process here which works in its folder? Where that
 * is hidden, as by the sandbox of Debian's unit, the name must do. */
static bool is_own_process(const struct rd *rd)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%u/cwd", rd->info.pid);
    return repl_same_file(path, rd->data) || (access(path, F_OK) != 0 && errno == EACCES);
}

bool rd_read_server(struct rd *rd)
{
    if (!rd_read_conf(rd) ||
        !(query_server(rd) || (rd->err.code == GTM_ECONFLICT && query_server(rd))) ||
        !is_in_data(rd))
        return false;
    if (strcmp(rd->saved.run, rd->info.run) != 0) {
        rd->saved.pid = rd->info.pid;
        rd->saved.pid_began = is_own_process(rd) ? server_start_ticks(rd->info.pid) : 0;
    }
    rd->db = (struct repl_database){.upstream = REPL_NOBODY};
    rd_find_position(&rd->saved, &rd->info, rd->call->system_id, &rd->db);
    return true;
}
