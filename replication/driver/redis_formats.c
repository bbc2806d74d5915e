/* SPDX-License-Identifier: Apache-2.0
 *
 * See redis_formats.h.
 */
#include "replication/driver/redis_formats.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LINE_BYTES     4096
#define NUMBER_MAX     (UINT64_C(1) << 52)
#define NO_ID          "0000000000000000000000000000000000000000"
#define COPY(to, text) snprintf(to, sizeof(to), "%.*s", (int)sizeof(to) - 1, text)

static bool is(const char *a, const char *b)
{
    return strcasecmp(a, b) == 0;
}

static uint64_t number(const char *text)
{
    uint64_t value = text[0] >= '0' && text[0] <= '9' ? strtoull(text, NULL, 10) : 0;
    return value < NUMBER_MAX ? value : 0;
}

/* Cuts what does not fit. Returns the rest; NULL: there was none. */
static const char *next_line(const char *text, char out[LINE_BYTES])
{
    size_t len = strcspn(text, "\n");
    snprintf(out, LINE_BYTES, "%.*s", (int)(len < LINE_BYTES ? len : LINE_BYTES - 1), text);
    out[strcspn(out, "\r")] = '\0';
    return *text ? text + len + (text[len] != '\0') : NULL;
}

/* --- the start file --- */

const struct rd_start rd_start_default = {.host = "127.0.0.1", .port = 6379};

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || is(address, "::1") || is(address, "localhost");
}

static void take_bind(char **words, int count, struct rd_start *start)
{
    for (int i = count - 1; i > 0; i--) {
        const char *address = words[i] + (words[i][0] == '-');
        if (is(address, "*") || is(address, "0.0.0.0"))
            address = "127.0.0.1";
        else if (is(address, "::*") || is(address, "::"))
            address = "::1";
        if (i == count - 1 || is_loopback(address) || !is_loopback(start->host))
            COPY(start->host, address);
    }
}

static void take_directive(char **words, int count, struct rd_start *start)
{
    const char *key = words[0], *value = words[1];
    if (is(key, "unixsocket"))
        COPY(start->socket, value);
    else if (is(key, "dir"))
        COPY(start->dir, value);
    else if (is(key, "port"))
        start->port = number(value) <= UINT16_MAX ? (unsigned)number(value) : 0;
    else if (is(key, "bind"))
        take_bind(words, count, start);
    else if (is(key, "requirepass"))
        COPY(start->password, value);
    else if (is(key, "cluster-enabled"))
        start->cluster = is(value, "yes");
    else if (is(key, "sentinel"))
        start->sentinel = true;
    else if (is(key, "replicaof") || is(key, "slaveof"))
        start->braked =
            count == 3 && is(value, RD_NOWHERE_HOST) && number(words[2]) == RD_NOWHERE_PORT;
}

bool rd_parse_start(const char *text, struct rd_start *start,
                    bool (*include)(void *arg, const char *pattern), void *arg)
{
    char line[LINE_BYTES];
    bool good = true;
    while (good && (text = next_line(text, line))) {
        int count = 0;
        sds *words = line[strspn(line, " \t")] == '#' ? NULL : sdssplitargs(line, &count);
        if (words && count == 2 && is(words[0], "include"))
            good = include(arg, words[1]);
        else if (words && count >= 2)
            take_directive(words, count, start);
        sdsfreesplitres(words, count);
    }
    explicit_bzero(line, sizeof(line));
    return good;
}

bool rd_listens(const char *bind, const char *address)
{
    char one[REPL_HOST_BYTES];
    for (const char *at = bind; *at; at += strspn(at, " ")) {
        at += *at == '-';
        size_t len = strcspn(at, " ");
        snprintf(one, sizeof(one), "%.*s", (int)len, at);
        /* Any other may be what that address is translated to. */
        if (is(one, address) || is(one, "localhost") || !is_loopback(one))
            return true;
        at += len;
    }
    return !address[0];
}

bool rd_parse_manifest(const char *text, char out[REPL_HOST_BYTES])
{
    char line[LINE_BYTES];
    out[0] = '\0';
    while ((text = next_line(text, line))) {
        const char *name = "", *type = "";
        int count = 0;
        sds *words = sdssplitargs(line, &count);
        for (int i = 0; words && i + 1 < count; i += 2) {
            name = is(words[i], "file") ? words[i + 1] : name;
            type = is(words[i], "type") ? words[i + 1] : type;
        }
        if (is(type, "i"))
            snprintf(out, REPL_HOST_BYTES, "%s", strchr(name, '/') ? "" : name);
        sdsfreesplitres(words, count);
    }
    return out[0];
}

/* --- the epoch key --- */

static const char *const disk_words[] = {"", " disk most", " disk all"};

static void take_fork(const char *text, struct rd_fork *ret)
{
    char timeline[11], offset[20], bytes[20];
    if (text &&
        sscanf(text, " left %10[0-9] at %19[0-9] plus %19[0-9]", timeline, offset, bytes) == 3 &&
        number(timeline) <= INT32_MAX)
        *ret = (struct rd_fork){(uint32_t)number(timeline), number(offset), number(bytes)};
}

void rd_parse_stamp(const char *text, struct rd_stamp *ret)
{
    char system[20], timeline[11], epoch[20], offset[20];
    *ret = (struct rd_stamp){0};
    if (sscanf(
            text,
            "data %19[0-9] generation %10[0-9] epoch %19[0-9] offset %19[0-9] stream %40[-0-9a-f]",
            system, timeline, epoch, offset, ret->replid) != 5 ||
        !number(system) || !number(timeline) || number(timeline) > INT32_MAX) {
        *ret = (struct rd_stamp){0};
        return;
    }
    ret->system_id = number(system);
    ret->timeline = (uint32_t)number(timeline);
    ret->epoch = (int64_t)number(epoch);
    ret->offset = number(offset);
    ret->disk = strstr(text, disk_words[RD_DISK_ALL])    ? RD_DISK_ALL
                : strstr(text, disk_words[RD_DISK_MOST]) ? RD_DISK_MOST
                                                         : RD_DISK_NONE;
    take_fork(strstr(text, " left "), &ret->fork);
}

const char *rd_stamp_text(const struct rd_stamp *stamp, char out[RD_STAMP_BYTES])
{
    char fork[72] = "";
    if (stamp->fork.timeline)
        snprintf(fork, sizeof(fork), " left %" PRIu32 " at %" PRIu64 " plus %" PRIu64,
                 stamp->fork.timeline, stamp->fork.offset, stamp->fork.bytes);
    snprintf(out, RD_STAMP_BYTES,
             "data %" PRIu64 " generation %" PRIu32 " epoch %" PRId64 " offset %" PRIu64
             " stream %s%s%s",
             stamp->system_id, stamp->timeline, stamp->epoch, stamp->offset, stamp->replid,
             disk_words[stamp->disk], fork);
    return out;
}

/* --- INFO --- */

static void take_replica(char *value, struct rd_facts *ret)
{
    if (ret->replicas_count == RD_REPLICAS_MAX)
        return;
    struct rd_replica *replica = &ret->replicas[ret->replicas_count++];
    for (char *rest = value, *key; (key = strsep(&rest, "=")) && rest;) {
        const char *text = strsep(&rest, ",");
        if (is(key, "ip"))
            COPY(replica->host, text);
        else if (is(key, "port"))
            replica->port = (unsigned)number(text);
        else if (is(key, "state"))
            replica->online = is(text, "online");
        else if (is(key, "offset"))
            replica->offset = number(text);
        else if (is(key, "lag"))
            replica->lag_s = number(text);
    }
}

static void take_figure(const char *key, uint64_t value, struct rd_facts *ret)
{
    if (is(key, "redis_version"))
        ret->version = (unsigned)value;
    else if (is(key, "process_id"))
        ret->pid = (unsigned)value;
    else if (is(key, "loading") || is(key, "async_loading"))
        ret->loading |= value != 0;
    else if (is(key, "maxmemory"))
        ret->memory_max = value;
    else if (is(key, "master_port"))
        ret->upstream_port = (unsigned)value;
    else if (is(key, "master_sync_in_progress"))
        ret->syncing = value;
    else if (is(key, "master_sync_read_bytes"))
        ret->synced_bytes = value;
    else if (is(key, "master_sync_perc"))
        ret->sync_percent = value;
    else if (is(key, "master_repl_offset"))
        ret->offset = value;
    else if (is(key, "second_repl_offset"))
        ret->former_end = value ? value - 1 : 0;
    else if (is(key, "repl_backlog_first_byte_offset"))
        ret->backlog_first = value;
    else if (is(key, "repl_backlog_histlen"))
        ret->backlog_bytes = value;
    else if (is(key, "repl_backlog_size"))
        ret->backlog_room = value;
    else if (is(key, "sync_full") || is(key, "sync_partial_ok") || is(key, "aof_rewrites"))
        ret->fresh_starts += value;
}

static bool is_numbered(const char *key, const char *stem)
{
    size_t len = strlen(stem);
    return strncmp(key, stem, len) == 0 && key[len] >= '0' && key[len] <= '9';
}

static bool is_id(const char *text)
{
    return strspn(text, "0123456789abcdef") == RD_ID_BYTES - 1;
}

bool rd_parse_info(const char *text, struct rd_facts *ret)
{
    char line[LINE_BYTES];
    memset(ret, 0, sizeof(*ret));
    while ((text = next_line(text, line))) {
        char *value = line;
        const char *key = strsep(&value, ":");
        if (!value)
            continue;
        if (is(key, "run_id"))
            COPY(ret->run, value);
        else if (is(key, "master_replid"))
            COPY(ret->replid, value);
        else if (is(key, "master_replid2"))
            COPY(ret->former, is(value, NO_ID) ? "" : value);
        else if (is(key, "redis_mode") || is(key, "server_mode"))
            COPY(ret->mode, value);
        else if (is(key, "config_file"))
            COPY(ret->config, value);
        else if (is(key, "role"))
            ret->master = is(value, "master");
        else if (is(key, "master_host"))
            COPY(ret->upstream, value);
        else if (is(key, "master_link_status"))
            ret->linked = is(value, "up");
        else if (is(key, "rdb_last_bgsave_status"))
            ret->save_failed = is(value, "err");
        else if (is(key, "aof_last_write_status"))
            ret->append_failed = is(value, "err");
        else if (is_numbered(key, "slave"))
            take_replica(value, ret);
        else if (is_numbered(key, "db"))
            ret->has_keys = true;
        else
            take_figure(key, number(value), ret);
    }
    return is_id(ret->run) && is_id(ret->replid);
}
