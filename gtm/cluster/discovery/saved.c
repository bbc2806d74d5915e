/* SPDX-License-Identifier: Apache-2.0
 *
 * The sets of a standalone node, over a restart: one line "ID DOCUMENT" for each. They have a file
 * of their own, because there may be more of them than the node's store has keys. A line that
 * cannot be read is passed over.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/discovery/discovery_int.h"
#include "gtm/traffic/publish/publish.h"

#include <string.h>

#define FILE_NAME      "resolved.txt"
#define FILE_BYTES_MAX (256u << 20)
#define SETS_IN_A_MS   2 /* the pause between two saves grows with the file */
#define RETRY_MS       10000

struct discovery__saving {
    struct gtm_discovery *discovery; /* NULL once it has stopped */
    char *path;
    struct gtm_error err;
    size_t count;
    struct {
        char id[DISCOVERY_ID_BYTES];
        struct gtm_resolved *set;
    } lines[];
};

void discovery__load(struct gtm_discovery *d)
{
    struct gtm_error err = {0};
    char *text = NULL;
    if (d->host->in_cluster || d->count == 0)
        return;
    char *path = gtm_fs_join(d->host->now->node->data_dir, FILE_NAME);
    int rc = path ? gtm_fs_read(path, FILE_BYTES_MAX, &text, NULL, &err) : GTM_ENOMEM;
    if (rc != GTM_OK && rc != GTM_ENOTFOUND)
        gtm_log_error(GTM_LOG_WARN, "discovery", "the saved addresses cannot be read", &err);
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
        struct discovery__entry *e = gtm_map_get(d->by_id, strsep(&line, " "));
        struct gtm_resolved *set = e && line ? gtm_resolved_parse(line, strlen(line)) : NULL;
        if (set)
            discovery__keep(&e->set, set);
        gtm_resolved_unref(set);
    }
    gtm_free(text);
    gtm_free(path);
}

static void write_file(void *arg)
{
    struct discovery__saving *job = arg;
    struct gtm_buf out = {0};
    for (size_t i = 0; i < job->count; i++) {
        char *text = gtm_resolved_print(job->lines[i].set);
        out.failed |= !text;
        gtm_buf_addf(&out, "%s %s\n", job->lines[i].id, text ? text : "");
        gtm_free(text);
    }
    if (out.failed || !job->path)
        gtm_error_nomem(&job->err);
    else
        (void)!gtm_fs_write_atomic(job->path, out.data ? out.data : "", out.len, 0600, &job->err);
    gtm_buf_fini(&out);
}

static void on_written(void *arg)
{
    struct discovery__saving *job = arg;
    struct gtm_discovery *d = job->discovery;
    if (job->err.code)
        gtm_log_error(GTM_LOG_WARN, "discovery",
                      "the addresses of endpoints are not saved, so a restart would begin with "
                      "older ones",
                      &job->err);
    if (d) {
        d->saving = NULL;
        d->save_due |= job->err.code != GTM_OK;
        d->save_after_ms =
            gtm_mono_ms(d->host->clock) + (job->err.code ? RETRY_MS : job->count / SETS_IN_A_MS);
    }
    if (d && d->save_due)
        gtm_timer_soon(d->timer, 0);
    for (size_t i = 0; i < job->count; i++)
        gtm_resolved_unref(job->lines[i].set);
    gtm_free(job->path);
    gtm_free(job);
}

void discovery__save(struct gtm_discovery *d)
{
    if (d->host->in_cluster || d->mode != DISCOVERY_ALONE || !d->save_due || d->saving ||
        !d->whole || gtm_mono_ms(d->host->clock) < d->save_after_ms)
        return;
    struct discovery__saving *job = gtm_calloc(1, sizeof(*job) + d->count * sizeof(*job->lines));
    if (!job)
        return;
    job->discovery = d;
    job->path = gtm_fs_join(d->host->now->node->data_dir, FILE_NAME);
    for (size_t i = 0; i < d->count; i++) {
        if (!d->entries[i]->set)
            continue;
        memcpy(job->lines[job->count].id, d->entries[i]->id, DISCOVERY_ID_BYTES);
        job->lines[job->count++].set = gtm_resolved_ref(d->entries[i]->set);
    }
    d->saving = job;
    d->save_due = false;
    if (gtm_loop_work_sure(d->host->loop, write_file, on_written, job) != GTM_OK) {
        gtm_error_set(&job->err, GTM_ELIMIT, "too much work is waiting");
        on_written(job);
    }
}

void discovery__save_forget(struct gtm_discovery *d)
{
    if (d->saving)
        d->saving->discovery = NULL;
}
