/* SPDX-License-Identifier: Apache-2.0
 *
 * The server's logs as files, and the binary logs that are kept before a member loses its own
 * writes. Those are the newest files, whole; lost_logs.c selects the transactions from them.
 */
#include "replication/driver/mysql/lost_int.h"

#include "gtm/base/fs.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define TAIL_BYTES_MAX (UINT64_C(2) << 30)
#define LINKS          "binary-logs"
#define TAILS_KEPT     3
#define CHUNK_BYTES    (8u << 20)

/* The server knows the name for sure. One that does not run has left it in the agent's folder. */
struct ms_text ms_log_index(struct ms *ms, const char *option)
{
    struct ms_text note = ms_text("%s/%s_index", ms->state, option), path = {""};
    MYSQL_RES *row = NULL;
    char *text = NULL;
    if (gtm_fs_read(note.s, sizeof(path.s) - 1, &text, NULL, NULL) == GTM_OK)
        path = ms_text("%s", text);
    if (ms->session.sql && !ms->session.pending && MS_GET(ms, &row, "SELECT @@%s_index", option) &&
        ms_cell(row, 0, 0)[0])
        path = ms_text("%s", ms_cell(row, 0, 0));
    const char *file = ms->status.stream.relay_file, *dot = strrchr(file, '.');
    if (row && !ms_cell(row, 0, 0)[0] && dot &&
        ms_same(option, "relay_log")) /* MariaDB does not tell its default */
        path = ms_text("%.*s.index", (int)(dot - file), file);
    if (path.s[0] && !(text && ms_same(text, path.s)) &&
        gtm_fs_write_atomic(note.s, path.s, strlen(path.s), 0600, NULL) != GTM_OK)
        unlink(note.s);
    mysql_free_result(row);
    gtm_free(text);
    return path.s[0] && path.s[0] != '/' ? ms_text("%s/%s", ms->data, path.s) : path;
}

void ms_each_log(struct ms *ms, const char *option, bool newest_first,
                 bool (*visit)(struct ms *ms, const char *path, void *arg), void *arg)
{
    char *text;
    size_t len;
    if (gtm_fs_read(ms_log_index(ms, option).s, MS_FILE_BYTES, &text, &len, NULL) != GTM_OK)
        return;
    char *first = text, *end = text + len;
    for (bool goes_on = true; goes_on && first < end;) {
        char *line = first, *stop = memchr(first, '\n', (size_t)(end - first));
        if (newest_first) {
            stop = end;
            end = memrchr(first, '\n', (size_t)(end - first));
            line = end ? end + 1 : first;
            end = end ? end : first;
        } else {
            stop = stop ? stop : end;
            first = stop + 1;
        }
        if (stop > line)
            goes_on = visit(ms,
                            ms_text("%s%s%.*s", *line == '/' ? "" : ms->data,
                                    *line == '/' ? "" : "/", (int)(stop - line), line)
                                .s,
                            arg);
    }
    gtm_free(text);
}

/* --- keeping them --- */

struct keeping {
    struct repl_tail tail;
    uint64_t most_bytes;
    bool shared, failed;
};

/* Appends what `to` lacks. */
static bool append_file(struct ms *ms, const char *from, const char *to)
{
    int in = open(from, O_RDONLY | O_CLOEXEC), out = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ssize_t len = in < 0 || out < 0 || lseek(in, lseek(out, 0, SEEK_END), SEEK_SET) < 0 ? -1 : 1;
    ms_set_timeout(ms, UINT32_MAX);
    while (len > 0 && ms_wait(ms, 0, ""))
        len = sendfile(out, in, NULL, CHUNK_BYTES);
    bool good = (len == 0 && fsync(out) == 0) ||
                ms_fail(ms, GTM_EIO,
                        "its agent cannot keep %s (%m): free disk space in its data_dir", from);
    close(in);
    close(out);
    ms_set_timeout(ms, MS_ACT_MS);
    return good;
}

static bool keep_log(struct ms *ms, const char *path, void *arg)
{
    struct keeping *k = arg;
    struct ms_text to = ms_text("%s%s", k->tail.folder, strrchr(path, '/'));
    struct stat file;
    if (stat(path, &file) != 0)
        return false;
    if (k->tail.bytes + (uint64_t)file.st_size > k->most_bytes) {
        k->tail.partial |= k->tail.bytes < TAIL_BYTES_MAX / 2;
        return false;
    }
    k->failed = (k->shared || link(path, to.s) != 0) && !append_file(ms, path, to.s);
    k->tail.bytes += (uint64_t)file.st_size;
    return !k->failed && !k->shared; /* a truncation cuts only the last file */
}

static bool keep_rest(struct ms *ms, const char *path, void *ret_good)
{
    struct ms_text to = ms_text("%s%s", ms->saved.tail.folder, strrchr(path, '/'));
    bool is_new = access(to.s, F_OK) != 0, good = append_file(ms, path, to.s);
    *(bool *)ret_good = good;
    return good && is_new;
}

bool ms_complete_tail(struct ms *ms)
{
    bool good = true;
    ms_each_log(ms, "log_bin", true, keep_rest, &good);
    return good;
}

static bool link_log(struct ms *ms, const char *path, void *bytes)
{
    struct stat file;
    return stat(path, &file) == 0 &&
           (*(uint64_t *)bytes += (uint64_t)file.st_size) <= TAIL_BYTES_MAX &&
           link(path, ms_text("%s/" LINKS "%s", ms->state, strrchr(path, '/')).s) == 0;
}

void ms_link_logs(struct ms *ms)
{
    struct ms_text folder = ms_text("%s/" LINKS, ms->state);
    uint64_t bytes = 0;
    if (ms_remove(ms, folder.s) && mkdir(folder.s, 0700) == 0)
        ms_each_log(ms, "log_bin", true, link_log, &bytes);
}

static bool has_mark(const char *folder, const char *mark)
{
    return *folder && access(ms_text("%s/%s", folder, mark).s, F_OK) == 0;
}

/* Errant transactions, and those after a promotion by hand, are no failover's loss. */
static bool mark_unread(struct ms *ms, const char *folder)
{
    const struct ms_saved_state *saved = &ms->saved;
    bool unexpected = !ms->call->loss_planned && !saved->by_hand.timeline && !saved->errant &&
                      saved->timeline < ms->call->timeline;
    return gtm_fs_write_atomic(ms_text("%s/" MS_TAIL_UNREAD, folder).s, unexpected ? "1" : "0", 1,
                               0600, &ms->err) == GTM_OK;
}

/* Only tails without lost rows count. The names are times. Each new tail makes one too many at
 * most. */
static void prune_tails(struct ms *ms, const char *folder)
{
    DIR *dir = opendir(folder);
    uint64_t oldest = UINT64_MAX;
    int count = 0;
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        bool is_spare = has_mark(ms_text("%s/%s", folder, entry->d_name).s, MS_TAIL_SPARE);
        uint64_t time = is_spare ? ms_number(entry->d_name) : 0;
        count += time > 0;
        oldest = time && time < oldest ? time : oldest;
    }
    if (dir)
        closedir(dir);
    if (count >= TAILS_KEPT)
        ms_remove(ms, ms_text("%s/%" PRIu64, folder, oldest).s);
}

/* A rebuild may follow a truncation, or be repeated. The rows are then one set, in order. */
static bool is_same_loss(const struct repl_tail *tail, int64_t epoch, uint64_t transactions)
{
    return tail->epoch == epoch &&
           (!transactions || !tail->transactions || transactions == tail->transactions);
}

/* Only the newest tail is ever read. The omission reports an older one, and keeps its logs. */
static bool report_unread(struct ms *ms, const char *folder)
{
    struct repl_lost_writer writer;
    char mark[2];
    struct ms_text unread = ms_text("%s/" MS_TAIL_UNREAD, folder);
    repl_file_start(unread.s, mark, sizeof(mark));
    repl_lost_open(&writer, folder);
    writer.set.unexpected = *mark != '0';
    gtm_buf_adds(&writer.line, "driver\tmysql");
    repl_lost_end_line(&writer);
    repl_lost_omit(&writer, "all lost transactions in the folder's binary logs, since the member "
                            "lost further writes before gtm could read them");
    if (repl_lost_close(&writer, &ms->err) != GTM_OK)
        return false;
    unlink(unread.s);
    return true;
}

bool ms_keep_tail(struct ms *ms, int64_t epoch, uint64_t transactions, bool shared)
{
    struct ms_text tails = ms_text("%s/tails", ms->state);
    struct keeping k = {.tail = {.kept_ms = gtm_wall_ms(gtm_clock_system()),
                                 .epoch = epoch,
                                 .transactions = transactions,
                                 .partial = !transactions},
                        .most_bytes = TAIL_BYTES_MAX,
                        .shared = shared};
    struct statvfs disk;
    if (statvfs(ms->state, &disk) == 0 &&
        (uint64_t)disk.f_bavail * disk.f_frsize / 2 < k.most_bytes)
        k.most_bytes = (uint64_t)disk.f_bavail * disk.f_frsize / 2;
    bool unread = has_mark(ms->saved.tail.folder, MS_TAIL_UNREAD);
    bool goes_on = unread && is_same_loss(&ms->saved.tail, epoch, transactions);
    if (unread && !goes_on && !report_unread(ms, ms->saved.tail.folder))
        return false;
    MS_FMT(k.tail.folder, "%s/%" PRId64, tails.s, k.tail.kept_ms);
    if (goes_on) {
        MS_FMT(k.tail.folder, "%s", ms->saved.tail.folder);
        k.tail.transactions = transactions ? transactions : ms->saved.tail.transactions;
        k.tail.partial = !k.tail.transactions;
    }
    if (gtm_fs_mkdirs(k.tail.folder, 0700, &ms->err) != GTM_OK)
        return false;
    ms_each_log(ms, "log_bin", true, keep_log, &k);
    k.failed = k.failed || (!goes_on && !mark_unread(ms, k.tail.folder));
    if (k.failed || !k.tail.bytes) {
        struct gtm_error err = ms->err;
        if (!goes_on)
            ms_remove(ms, k.tail.folder);
        ms->err = err;
        return k.failed ? false
                        : ms_fail(ms, GTM_ENOSPACE,
                                  "its agent cannot keep its last writes: free disk space in its "
                                  "data_dir, or stop both and move its data away");
    }
    ms->saved.tail = k.tail;
    prune_tails(ms, tails.s);
    return ms_save(ms);
}
