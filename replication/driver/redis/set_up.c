/* SPDX-License-Identifier: Apache-2.0
 *
 * What replication needs of a running server. None of it goes into a file: a master that comes back
 * without standby-on-restart does not know the user of replication, and so feeds no replica.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/sha.h"

#include <inttypes.h>
#include <stdio.h>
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

/* gtm's value replaces only the server's built-in one, and only if the start file is silent. */
static void replace_default(const struct rd *rd, struct wanted *wanted, int which,
                            enum rd_named named, const char *built_in, const char *value)
{
    const char *now = rd_setting(rd, names[which]);
    wanted->values[which] = !(rd->conf.named & named) && strcmp(now, built_in) == 0 ? value : now;
}

static void choose_settings(const struct rd *rd, struct wanted *ret)
{
    const struct repl_member *me = rd_me(rd);
    const char *announced = rd_setting(rd, names[HOST]);
    uint64_t share = rd->info.memory_max / BACKLOG_SHARE;
    uint64_t least = share && share < BACKLOG_BYTES ? share : BACKLOG_BYTES;
    *ret = (struct wanted){
        .values = {RD_USER, rd->call->password ? rd->call->password : "",
                   announced[0] && rd_is_at(me, announced, me->port) ? announced : me->host,
                   ret->port, "yes"}};
    snprintf(ret->port, sizeof(ret->port), "%u", me->port);
    snprintf(ret->backlog, sizeof(ret->backlog), "%" PRIu64,
             rd->info.backlog_size > least ? rd->info.backlog_size : least);
    bool ten_mb = rd->info.valkey && rd->info.backlog_size == UINT64_C(10) << 20;
    replace_default(rd, ret, PING, RD_NAMED_PING, "10", "1");
    replace_default(rd, ret, BACKLOG_TTL, RD_NAMED_BACKLOG_TTL, "3600", "0");
    replace_default(rd, ret, BACKLOG, RD_NAMED_BACKLOG, ten_mb ? "10485760" : "1048576",
                    ret->backlog);
}

static bool differs(const struct rd *rd, const struct wanted *wanted, int which)
{
    return strcmp(rd_setting(rd, names[which]), wanted->values[which]) != 0;
}

static bool must_evict(const struct rd *rd)
{
    return rd->evict_ms && gtm_boot_ms() >= rd->evict_ms && !rd->info.master;
}

bool rd_is_set_up(const struct rd *rd)
{
    struct wanted wanted;
    choose_settings(rd, &wanted);
    for (int i = 0; i < WANTED; i++)
        if (differs(rd, &wanted, i))
            return false;
    char password[GTM_SHA256_HEX_BYTES];
    return rd->has_login && !must_evict(rd) &&
           (strcmp(rd->ledger_run, rd->info.run) == 0 || !rd_ledger_password(rd, password));
}

/* Its master knows it by the address of its link until the next one. */
static bool announce_again(struct rd *rd)
{
    char own[REPL_HOST_BYTES];
    snprintf(own, sizeof(own), " laddr=%s:", rd_me(rd)->address);
    rd_queue(rd, "CLIENT LIST TYPE master");
    redisReply *reply = rd_read_reply(rd);
    bool known = reply && reply->str && strstr(reply->str, own);
    freeReplyObject(reply);
    if (!known)
        rd_queue(rd, "CLIENT KILL TYPE master");
    return known || rd_expect_ok(rd, 1, "CLIENT KILL");
}

static bool make_ledger_user(struct rd *rd)
{
    char password[GTM_SHA256_HEX_BYTES], hash[GTM_SHA256_HEX_BYTES];
    if (!rd_ledger_password(rd, password) || !gtm_sha256_hex(password, strlen(password), hash))
        return true;
    rd_queue(rd, "ACL SETUSER " RD_LEDGER_USER " reset on #%s +rpushx +lrange +role ~" RD_LEDGER,
             hash);
    if (!rd_expect_ok(rd, 1, "ACL"))
        return false;
    memcpy(rd->ledger_run, rd->info.run, RD_ID_BYTES);
    return true;
}

bool rd_set_up(struct rd *rd)
{
    const char *password = rd->call->password;
    char hash[GTM_SHA256_HEX_BYTES];
    struct wanted wanted;
    unsigned count = 0;
    if (!password || !gtm_sha256_hex2(password, strlen(password), "", 0, hash))
        return rd_fail(rd, GTM_ESTATE, "the password of replication is not known yet");
    choose_settings(rd, &wanted);
    for (int i = 0; i < WANTED; i++)
        if (differs(rd, &wanted, i)) {
            rd_queue(rd, "CONFIG SET %s %s", names[i], wanted.values[i]);
            count++;
        }
    rd_queue(rd,
             "ACL SETUSER " RD_USER
             " reset on #%s +psync %s +replconf +ping +rpushx +lrange +role ~" RD_LEDGER,
             hash, rd_needs_sync(rd) ? "+sync" : "-sync");
    if (!rd->has_login) { /* a replica that was just refused PSYNC must not go on with SYNC */
        rd_queue(rd, "CLIENT KILL USER " RD_USER " TYPE normal");
        count++;
    }
    if (!rd_expect_ok(rd, count + 1, "a setting") || !make_ledger_user(rd))
        return false;
    if (must_evict(rd)) {
        rd->evict_ms = 0;
        return rd_expect_ok(rd, rd_queue_kill_clients(rd), "CLIENT KILL");
    }
    return !rd->info.linked || !differs(rd, &wanted, HOST) || announce_again(rd);
}

/* An older agent, or a CONFIG REWRITE, leaves gtm's setting, which is then known only by its
 * values. A lag of 0 turns the owner's number off. */
unsigned rd_owners_min_replicas(const struct rd *rd)
{
    uint64_t count = rd_number(rd, "min-replicas-to-write");
    uint64_t lag_s = rd_number(rd, "min-replicas-max-lag");
    bool is_gtms =
        count == 1 && (rd->saved.tethered ||
                       (lag_s == RD_MAX_LAG_S && !(rd->conf.named & RD_NAMED_MIN_REPLICAS)));
    return lag_s && !is_gtms ? (unsigned)count : 0;
}

bool rd_set_min_replicas(struct rd *rd, bool required)
{
    if (rd_owners_min_replicas(rd))
        return true;
    rd->saved.tethered |= required;
    if (required)
        rd_queue(rd, "CONFIG SET min-replicas-max-lag %u min-replicas-to-write 1", RD_MAX_LAG_S);
    else
        rd_queue(rd, "CONFIG SET min-replicas-to-write 0");
    return rd_expect_ok(rd, 1, "CONFIG SET");
}

/* --- the dry run --- */

static void find_obstacle(const struct rd *rd, const struct wanted *wanted,
                          const struct repl_defects *defects, char out[REPL_TEXT_BYTES])
{
    bool elsewhere = (differs(rd, wanted, HOST) && rd_setting(rd, names[HOST])[0]) ||
                     (differs(rd, wanted, PORT) && rd_number(rd, names[PORT]));
    if (!rd->conf.starts_sealed && !rd_can_edit_conf(rd))
        rd_append(out, REPL_TEXT_BYTES,
                  "its agent cannot make it restart as a replica: let it write %s and its folder, "
                  "or end that file with replicaof 127.0.0.1 1",
                  rd->member->config);
    else if (rd_tls_mismatch(rd))
        rd_append(out, REPL_TEXT_BYTES, "%s: %s", rd_tls_mismatch(rd),
                  repl_defect_kinds[REPL_DEFECT_TLS_PORT].fix);
    else if (differs(rd, wanted, READ_ONLY) && !repl_defect_accepted(defects, REPL_DEFECT_WRITABLE))
        rd_append(out, REPL_TEXT_BYTES,
                  "replica-read-only is no, so after a move the old master would go on taking "
                  "writes that are lost: set it to yes, also in %s",
                  rd->member->config);
    else if (elsewhere && (rd->conf.named & RD_NAMED_ANNOUNCE))
        rd_append(out, REPL_TEXT_BYTES,
                  "replica-announce-ip or replica-announce-port names another address than its "
                  "dsn, by which gtm knows it: make them agree, or take them out of %s",
                  rd->member->config);
}

static void list_settings(const struct rd *rd, const struct wanted *wanted,
                          struct repl_outlook *ret)
{
    if (differs(rd, wanted, USER) || differs(rd, wanted, PASSWORD))
        rd_append(ret->changes, sizeof(ret->changes),
                  "replaces masteruser and masterauth in memory, to replicate as " RD_USER);
    for (int i = HOST; i < WANTED; i++)
        if (differs(rd, wanted, i))
            rd_append(ret->changes, sizeof(ret->changes), "sets %s to %.64s%s", names[i],
                      wanted->values[i], i >= PING ? ", unless you set it yourself" : "");
    if (rd_owners_min_replicas(rd))
        rd_append(ret->changes, sizeof(ret->changes),
                  "keeps your min-replicas-to-write %u and min-replicas-max-lag %s, and lifts them "
                  "only to write its own key",
                  rd_owners_min_replicas(rd), rd_setting(rd, "min-replicas-max-lag"));
    else if (rd->call->spec->on_store_loss == REPL_PROMISE)
        rd_append(ret->changes, sizeof(ret->changes),
                  "sets min-replicas-to-write to 1 and min-replicas-max-lag to %u while it is a "
                  "master with a replica, unless you set the former yourself",
                  RD_MAX_LAG_S);
}

void rd_list_changes(const struct rd *rd, const struct repl_defects *defects,
                     struct repl_outlook *ret)
{
    struct wanted wanted;
    choose_settings(rd, &wanted);
    find_obstacle(rd, &wanted, defects, ret->obstacle);
    if (!rd->conf.starts_sealed)
        rd_append(ret->changes, sizeof(ret->changes),
                  "ends %s with an include, by which every start is that of a replica",
                  rd->member->config);
    if (!rd->has_login)
        rd_append(ret->changes, sizeof(ret->changes),
                  "makes the user " RD_USER ", and " RD_LEDGER_USER " for drills");
    list_settings(rd, &wanted, ret);
    if (rd->db.role == REPL_PRIMARY)
        rd_append(ret->changes, sizeof(ret->changes), "writes the key " RD_EPOCH_KEY);
}
