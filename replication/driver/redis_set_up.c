/* SPDX-License-Identifier: Apache-2.0
 *
 * What replication needs of a running server. None of it goes into a file: a master that comes back
 * without its brake does not know the user of replication, and so feeds no replica.
 */
#include "replication/driver/redis_int.h"

#include "gtm/base/sha.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BACKLOG_BYTES (UINT64_C(16) << 20) /* or that share of maxmemory, which it counts in */
#define BACKLOG_SHARE 16u

enum { USER, PASSWORD, HOST, PORT, READ_ONLY, PING, BACKLOG_TTL, BACKLOG, WANTED };
struct wanted {
    const char *values[WANTED];
    char port[8], backlog[24];
};
static const char *const names[WANTED] = {"masteruser",          "masterauth",
                                          "replica-announce-ip", "replica-announce-port",
                                          "replica-read-only",   "repl-ping-replica-period",
                                          "repl-backlog-ttl",    "repl-backlog-size"};

static void want(const struct rd *rd, struct wanted *ret)
{
    uint64_t share = rd->facts.memory_max / BACKLOG_SHARE;
    uint64_t least = share && share < BACKLOG_BYTES ? share : BACKLOG_BYTES;
    *ret = (struct wanted){.values = {RD_USER, rd->call->password ? rd->call->password : "",
                                      rd_me(rd)->host, ret->port, "yes", "1", "0", ret->backlog}};
    snprintf(ret->port, sizeof(ret->port), "%u", rd_me(rd)->port);
    snprintf(ret->backlog, sizeof(ret->backlog), "%" PRIu64,
             rd->facts.backlog_room > least ? rd->facts.backlog_room : least);
}

static bool differs(const struct rd *rd, const struct wanted *wanted, int which)
{
    return strcmp(rd_setting(rd, names[which]), wanted->values[which]) != 0;
}

static bool must_part(const struct rd *rd)
{
    return rd->part_ms && rd_now_ms() >= rd->part_ms && !rd->facts.master;
}

bool rd_is_set_up(const struct rd *rd)
{
    struct wanted wanted;
    want(rd, &wanted);
    for (int i = 0; i < WANTED; i++)
        if (differs(rd, &wanted, i))
            return false;
    return rd->has_login && !must_part(rd);
}

/* Its master knows it by the address of its link until the next one. */
static bool announce_anew(struct rd *rd)
{
    char own[REPL_HOST_BYTES];
    snprintf(own, sizeof(own), " laddr=%s:", rd_me(rd)->address);
    rd_queue(rd, "CLIENT LIST TYPE master");
    redisReply *reply = rd_answer(rd);
    bool known = reply && reply->str && strstr(reply->str, own);
    freeReplyObject(reply);
    if (!known)
        rd_queue(rd, "CLIENT KILL TYPE master");
    return known || rd_done(rd, 1, "CLIENT KILL");
}

bool rd_set_up(struct rd *rd)
{
    const char *password = rd->call->password;
    char hash[GTM_SHA256_HEX_BYTES];
    struct wanted wanted;
    unsigned count = 0;
    if (!password || !gtm_sha256_hex2(password, strlen(password), "", 0, hash))
        return rd_fail(rd, GTM_ESTATE, "the password of replication is not known yet");
    want(rd, &wanted);
    for (int i = 0; i < WANTED; i++)
        if (differs(rd, &wanted, i)) {
            rd_queue(rd, "CONFIG SET %s %s", names[i], wanted.values[i]);
            count++;
        }
    rd_queue(rd,
             "ACL SETUSER " RD_USER
             " reset on #%s +psync +replconf +ping +rpushx +lrange +role ~" RD_LEDGER,
             hash);
    if (!rd_done(rd, count + 1, "a setting"))
        return false;
    if (must_part(rd)) {
        rd->part_ms = 0;
        return rd_done(rd, rd_queue_parting(rd), "CLIENT KILL");
    }
    return !rd->facts.linked || !differs(rd, &wanted, HOST) || announce_anew(rd);
}

bool rd_arm(struct rd *rd, bool tether)
{
    rd_queue(rd, "CONFIG SET min-replicas-max-lag %u min-replicas-to-write %u", RD_MAX_LAG_S,
             tether ? 1u : 0u);
    return rd_done(rd, 1, "CONFIG SET");
}

void rd_outlook(const struct rd *rd, struct repl_outlook *ret)
{
    char list[REPL_TEXT_BYTES] = "";
    struct wanted wanted;
    want(rd, &wanted);
    if (!rd->start.braked && !rd_can_brake(rd))
        rd_remark(ret->obstacle, sizeof(ret->obstacle),
                  "its agent cannot lay the brake: let it write %s and its folder, or end that "
                  "file with replicaof 127.0.0.1 1",
                  rd->member->config);
    else if (!rd->start.braked)
        rd_remark(ret->changes, sizeof(ret->changes),
                  "ends %s with an include, by which every start is that of a replica",
                  rd->member->config);
    if (!rd->has_login)
        rd_remark(ret->changes, sizeof(ret->changes), "makes the user " RD_USER);
    for (int i = 0; i < WANTED; i++)
        if (differs(rd, &wanted, i))
            snprintf(list + strlen(list), sizeof(list) - strlen(list), "%s%s", list[0] ? ", " : "",
                     names[i]);
    if (list[0])
        rd_remark(ret->changes, sizeof(ret->changes), "sets %s", list);
    if (rd->db.role == REPL_PRIMARY)
        rd_remark(ret->changes, sizeof(ret->changes), "writes the key " RD_EPOCH_KEY);
}
