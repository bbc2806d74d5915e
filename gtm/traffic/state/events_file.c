/* SPDX-License-Identifier: Apache-2.0
 *
 * See events_file.h.
 */
#include "gtm/traffic/state/events_file.h"

#include "gtm/base/buf.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/thread.h"
#include "gtm/traffic/state/events.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#define LINE_BYTES_MAX 4352 /* an event whose texts are all escapes of six bytes */
#define RETRY_S        10

struct gtm_events_file {
    const struct gtm_host *host;
    struct gtm_events_file_opts opts;
    char *path;
    uint64_t saved_id;
    size_t lines; /* 0: the file may end in half a line, so the next save rewrites it */
    unsigned wait_s;
    bool failed;

    /* The thread owns these from the moment that it starts until it sets `done`. */
    struct gtm_json *batch; /* NULL: no save is under way */
    bool rewrites;
    int code;
    struct gtm_error err;
    atomic_bool done;
    pthread_t thread;
};

void gtm_events_file_load(struct gtm_events *events, const char *data_dir)
{
    struct gtm_error err = {0};
    char *path = gtm_fs_join(data_dir, GTM_EVENTS_FILE), *text = NULL;
    size_t len = 0, damaged = 0;
    int rc =
        path ? gtm_fs_read(path, (size_t)GTM_EVENTS_FILE_LINES * LINE_BYTES_MAX, &text, &len, &err)
             : GTM_ENOTFOUND;
    if (rc != GTM_OK && rc != GTM_ENOTFOUND)
        gtm_log_error(GTM_LOG_WARN, "event", "earlier events cannot be read, and are lost", &err);
    for (size_t at = 0, n; rc == GTM_OK && at < len; at += n + 1) {
        const char *end = memchr(text + at, '\n', len - at);
        n = end ? (size_t)(end - text) - at : len - at;
        struct gtm_json *one = n <= LINE_BYTES_MAX ? gtm_json_parse(text + at, n, NULL) : NULL;
        damaged += !gtm_events_restore(events, one);
        gtm_json_free(one);
    }
    if (damaged > 0)
        gtm_log(GTM_LOG_WARN, "event", "some earlier events are damaged, and are lost",
                gtm_kv_str("file", path), gtm_kv_int("lines", (int64_t)damaged));
    gtm_free(text);
    gtm_free(path);
}

static bool append(const char *path, const struct gtm_buf *text)
{
    int fd = open(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool whole = write(fd, text->data, text->len) == (ssize_t)text->len && fdatasync(fd) == 0;
    return close(fd) == 0 && whole;
}

static void *write_batch(void *arg)
{
    struct gtm_events_file *file = arg;
    struct gtm_buf text = {0};
    EACH_ITEM(one, file->batch) {
        char *line = gtm_json_print(one, false);
        text.failed |= !line;
        gtm_buf_addf(&text, "%s\n", line ? line : "");
        gtm_free(line);
    }
    /* An event may quote a line of a configuration file, so only gtmd's user may read it. */
    if (text.failed || !text.data)
        file->code = gtm_error_nomem(&file->err);
    else if (file->rewrites)
        file->code = gtm_fs_write_atomic(file->path, text.data, text.len, 0600, &file->err);
    else
        file->code = append(file->path, &text) ? GTM_OK : GTM_EIO;
    gtm_buf_fini(&text);
    atomic_store(&file->done, true);
    return NULL;
}

static void begin_save(struct gtm_events_file *file)
{
    const struct gtm_events *events = file->host->events;
    uint64_t last_id = gtm_events_last_id(events), fresh = last_id - file->saved_id;
    if (fresh == 0 || !file->opts.may_write(file->opts.ctx))
        return;
    file->rewrites =
        file->lines == 0 || fresh > GTM_EVENTS_MAX || file->lines + fresh > GTM_EVENTS_FILE_LINES;
    file->batch = file->rewrites
                      ? gtm_events_last(events, last_id, GTM_EVENTS_MAX + GTM_EVENTS_RARE_MAX)
                      : gtm_events_list(events, file->saved_id, fresh);
    atomic_store(&file->done, false);
    if (!file->batch || gtm_thread_start(&file->thread, write_batch, file) != 0) {
        gtm_json_free(file->batch);
        file->batch = NULL;
        return;
    }
    file->lines = gtm_json_count(file->batch) + (file->rewrites ? 0 : file->lines);
    file->saved_id = last_id;
}

/* A failed append is followed by a rewrite, which reports the error if it lasts. */
static void end_save(struct gtm_events_file *file)
{
    if (!file->batch)
        return;
    pthread_join(file->thread, NULL);
    gtm_json_free(file->batch);
    file->batch = NULL;
    bool fails = file->code != GTM_OK && file->rewrites;
    if (fails && !file->failed)
        gtm_log_error(GTM_LOG_WARN, "event", "events cannot be saved: a restart would lose them",
                      &file->err);
    file->failed = fails;
    file->wait_s = fails ? RETRY_S : 0;
    if (file->code != GTM_OK)
        file->saved_id = file->lines = 0;
}

static void on_second(void *self)
{
    struct gtm_events_file *file = self;
    if (file->batch && !atomic_load(&file->done))
        return;
    end_save(file);
    if (file->wait_s > 0)
        file->wait_s--;
    else
        begin_save(file);
}

static void on_stop(void *self)
{
    struct gtm_events_file *file = self;
    end_save(file);
    begin_save(file);
    end_save(file);
    gtm_free(file->path);
    gtm_free(file);
}

struct gtm_events_file *gtm_events_file_new(const struct gtm_host *host,
                                            const struct gtm_events_file_opts *opts)
{
    struct gtm_events_file *file = gtm_calloc(1, sizeof(*file));
    char *path = file ? gtm_fs_join(opts->data_dir, GTM_EVENTS_FILE) : NULL;
    if (!path) {
        gtm_free(file);
        return NULL;
    }
    file->host = host;
    file->opts = *opts;
    file->path = path;
    return file;
}

const struct gtm_module gtm_events_file_module = {.second = on_second, .stop = on_stop};
