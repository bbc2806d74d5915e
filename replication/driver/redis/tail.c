/* SPDX-License-Identifier: Apache-2.0
 *
 * What a deposed master had written that the group does not have. Its backlog is saved when it is
 * deposed. Where the group has left that stream is known later, and the rest is then counted and
 * kept, as commands that redis-cli --pipe takes.
 *
 * Of a master whose process has ended, the end of its append-only file is saved instead. That file
 * has no offsets. So the new master records in its epoch key how many bytes of writes it had
 * received after the old master's last key, and this agent finds that key and skips so many bytes.
 *
 * After a restart without such a file no count is possible. A master that is killed after its last
 * byte to a replica leaves the same replicas, files and reports as one that first acknowledges
 * another write.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "replication/driver/lost_files.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BACKLOG_BYTES_MAX  (64u << 20)
#define MEASURE_BYTES_MAX  (16u << 20) /* the names wait for that */
#define MANIFEST_BYTES_MAX 65536u
#define MARGIN_BYTES       65536u /* a full backlog loses its beginning to the next ping */
#define READ_MS            5000u
#define CANNOT_SAVE                                                                             \
    "it keeps its data, because its agent cannot save its lost writes: free disk space in its " \
    "data_dir"

static bool is_continued(int fd)
{
    char line[96];
    size_t len = 0;
    while (len < sizeof(line) && read(fd, &line[len], 1) == 1)
        if (line[len++] == '\n')
            return len > 9 && memcmp(line, "+CONTINUE", 9) == 0;
    return false;
}

/* Of a master's own stream, as a replica would ask for it. False: out is empty. */
static bool read_stream(struct rd *rd, uint64_t from, uint64_t len, struct gtm_buf *out)
{
    const struct rd_info *info = &rd->info;
    char chunk[16384];
    uint64_t until_ms = gtm_boot_ms() + READ_MS;
    /* For what it does not hold it would begin a whole copy. */
    bool held =
        len && info->backlog_bytes && from + 1 >= info->backlog_first && from + len <= info->offset;
    redisContext *link = held ? rd_connect(rd) : NULL;
    bool good = link && dprintf(link->fd, "PSYNC %s %" PRIu64 "\r\n", info->replid, from + 1) > 0 &&
                is_continued(link->fd);
    while (good && out->len < len) {
        ssize_t got =
            read(link->fd, chunk, len - out->len < sizeof(chunk) ? len - out->len : sizeof(chunk));
        gtm_buf_add(out, chunk, got > 0 ? (size_t)got : 0);
        good = got > 0 && !out->failed && gtm_boot_ms() < until_ms;
    }
    if (!good)
        gtm_buf_fini(out);
    rd_disconnect(&link);
    return good;
}

void rd_read_backlog(struct rd *rd, struct gtm_buf *out)
{
    const struct rd_info *info = &rd->info;
    uint64_t len = info->backlog_bytes;
    if (len >= info->backlog_size && len > MARGIN_BYTES)
        len -= MARGIN_BYTES;
    len = len < BACKLOG_BYTES_MAX ? len : BACKLOG_BYTES_MAX;
    bool good = len <= info->offset && read_stream(rd, info->offset - len, len, out);
    rd->saved.saved_replid[0] = '\0';
    rd->saved.saved_from = good ? info->offset - len : 0;
}

struct rd_fork rd_measure_fork(struct rd *rd, const struct rd_stamp *last)
{
    const struct rd_info *info = &rd->info;
    struct gtm_buf stream = {0};
    uint64_t len = info->former_end > last->offset ? info->former_end - last->offset : 0;
    bool got = strcmp(last->replid, info->former) == 0 && len <= MEASURE_BYTES_MAX &&
               last->offset + info->backlog_size > info->offset + MARGIN_BYTES &&
               read_stream(rd, last->offset, len, &stream);
    int64_t bytes = got ? rd_bytes_after_stamp(stream.data, stream.len) : -1;
    gtm_buf_fini(&stream);
    return bytes < 0 ? (struct rd_fork){0}
                     : (struct rd_fork){last->timeline, last->offset, (uint64_t)bytes};
}

/* --- the append-only file --- */

static int open_aof(const struct rd *rd)
{
    const char *folder = rd_setting(rd, "appenddirname");
    char name[REPL_HOST_BYTES], *text = NULL;
    char *manifest =
        gtm_asprintf("%s/%s/%s.manifest", rd->data, folder, rd_setting(rd, "appendfilename"));
    bool named = manifest &&
                 gtm_fs_read(manifest, MANIFEST_BYTES_MAX, &text, NULL, NULL) == GTM_OK &&
                 rd_parse_manifest(text, name);
    char *path = named ? gtm_asprintf("%s/%s/%s", rd->data, folder, name) : NULL;
    int fd = path ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    gtm_free(manifest);
    gtm_free(text);
    gtm_free(path);
    return fd;
}

/* Its copy of the new master will replace that file. Without one, there is nothing to save. */
static bool save_aof_end(const struct rd *rd, bool *ret_exists)
{
    char path[RD_PATH_BYTES];
    int fd = open_aof(rd);
    off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    size_t len = end <= 0 ? 0 : end < BACKLOG_BYTES_MAX ? (size_t)end : BACKLOG_BYTES_MAX;
    char *bytes = len ? gtm_malloc(len) : NULL;
    bool good =
        bytes && pread(fd, bytes, len, end - (off_t)len) == (ssize_t)len &&
        gtm_fs_write_atomic(rd_state_path(rd, RD_BACKLOG, path), bytes, len, 0600, NULL) == GTM_OK;
    gtm_fs_close(fd);
    gtm_free(bytes);
    *ret_exists = len > 0;
    return good || len == 0;
}

/* --- counting --- */

/* NULL: it is gone. */
static char *read_backlog_file(const struct rd *rd, size_t *ret_len)
{
    char path[RD_PATH_BYTES], *saved = NULL;
    return gtm_fs_read(rd_state_path(rd, RD_BACKLOG, path), BACKLOG_BYTES_MAX, &saved, ret_len,
                       NULL)
               ? NULL
               : saved;
}

/* Redis acknowledges before it replicates, so no plan promises these writes. */
static void save_commands(const struct rd *rd, const struct gtm_buf *writes, struct repl_tail *tail)
{
    struct repl_lost_rows set = {.rows = tail->transactions};
    char folder[RD_PATH_BYTES], name[48], path[sizeof(tail->folder)];
    snprintf(name, sizeof(name), "tail-%010" PRId64, tail->epoch);
    snprintf(set.folder, sizeof(set.folder), "%.*s", (int)sizeof(set.folder) - 1,
             rd_state_path(rd, name, folder));
    if ((size_t)snprintf(path, sizeof(path), "%s/" REPL_LOST_COMMANDS, folder) >= sizeof(path) ||
        gtm_fs_mkdirs(folder, 0700, NULL) ||
        gtm_fs_write_atomic(path, writes->data, writes->len, 0600, NULL) ||
        repl_lost_save(&set, NULL))
        return;
    tail->kept_ms = set.kept_ms;
    memcpy(tail->folder, path, sizeof(path));
}

static bool write_tail(const struct rd *rd, const char *saved, size_t len, size_t from,
                       struct repl_tail *tail)
{
    struct gtm_buf writes = {0};
    int64_t found = rd_extract_writes(saved, len, from, &writes);
    if (found >= 0) {
        tail->transactions = (uint64_t)found;
        tail->bytes = writes.len;
    }
    if (found > 0)
        save_commands(rd, &writes, tail);
    gtm_buf_fini(&writes);
    return found >= 0;
}

/* False: the backlog was not saved, or does not reach back to there. */
static bool count_tail(const struct rd *rd, uint64_t fork, struct repl_tail *tail)
{
    const struct rd_saved_state *saved = &rd->saved;
    size_t len = 0;
    bool reaches = strcmp(saved->saved_replid, rd->info.replid) == 0 && fork >= saved->saved_from;
    char *file = reaches ? read_backlog_file(rd, &len) : NULL;
    const char *backlog = file || !reaches ? file : rd->unsaved_backlog.data;
    len = file ? len : rd->unsaved_backlog.len;
    size_t from = fork - saved->saved_from < len ? fork - saved->saved_from : len;
    bool good = backlog && write_tail(rd, backlog, len, from, tail);
    gtm_free(file);
    return good;
}

void rd_forget_tail(struct rd *rd)
{
    char path[RD_PATH_BYTES];
    rd->saved.ended = false;
    rd->saved.owed_timeline = 0;
    rd->saved.saved_replid[0] = '\0';
    gtm_buf_fini(&rd->unsaved_backlog);
    unlink(rd_state_path(rd, RD_BACKLOG, path));
}

bool rd_keep_tail(struct rd *rd, const struct repl_action *action)
{
    uint64_t end = rd->info.offset;
    /* Of a timeline that the group never had, all is a tail. */
    uint64_t fork = action->kind == REPL_DO_FOLLOW ? end
                    : action->fork.timeline        ? action->fork.lsn
                                                   : rd->saved.began;
    struct repl_tail tail = {.epoch = action->epoch, .bytes = end > fork ? end - fork : 0};
    bool ended = rd->saved.ended || rd->db.reborn;
    tail.partial = !ended && tail.bytes && !count_tail(rd, fork, &tail);
    if (tail.transactions && !tail.kept_ms)
        return rd_fail(rd, GTM_EIO, CANNOT_SAVE);
    /* A hand-over keeps the record of a tail that is still on disk. */
    if (!ended && (tail.bytes || rd->saved.saved_replid[0] || !rd->saved.tail.kept_ms))
        rd->saved.tail = tail;
    rd_forget_tail(rd);
    bool has_aof = false;
    rd->saved.ended = ended && !save_aof_end(rd, &has_aof);
    if (rd->saved.ended)
        return rd_fail(rd, GTM_EIO, CANNOT_SAVE);
    if (has_aof) {
        rd->saved.owed_epoch = action->epoch;
        rd->saved.owed_timeline = action->timeline;
    }
    return true;
}

void rd_count_pending_tail(struct rd *rd)
{
    const struct rd_stamp *successor = &rd->info.stamp;
    struct repl_tail tail = {.epoch = rd->saved.owed_epoch};
    size_t len = 0;
    bool whole = false;
    if (!rd->saved.owed_timeline || successor->timeline < rd->saved.owed_timeline)
        return;
    char *file = read_backlog_file(rd, &len);
    int64_t from = file ? rd_find_fork(file, len, &successor->fork, &whole) : -1;
    tail.partial = !whole;
    bool counted = from >= 0 && write_tail(rd, file, len, (size_t)from, &tail);
    gtm_free(file);
    if (tail.transactions && !tail.kept_ms)
        return; /* the file stays until its writes can be saved */
    /* That a file which may lack writes has none to show says nothing. */
    if (counted && (whole || tail.transactions))
        rd->saved.tail = tail;
    rd_forget_tail(rd);
}
