/* SPDX-License-Identifier: Apache-2.0
 *
 * See sessions_file.h.
 */
#include "gtm/api/httpd/sessions_file.h"

#include "gtm/base/fs.h"
#include "gtm/base/json.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/identity.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define VERSION   1
#define BYTES_MAX ((size_t)GTM_PASSES_MAX * 2 * GTM_SESSIONS_PROOF_MAX)

struct gtm_sessions_file {
    struct gtm_loop *loop;
    struct gtm_passes *passes; /* NULL: closed while a helper thread had it */
    char *path;
    uint64_t changes;
    bool writing; /* a helper thread has the next two */
    char *text;
    uint64_t text_changes;
    pthread_mutex_t lock; /* over the disk, and `written` */
    uint64_t written;     /* so many changes are on it */
};

/* --- reading --- */

static int restore_one(struct gtm_passes *passes, const struct gtm_json *one, bool by_login)
{
    const char *hash = gtm_json_str(one, "sha256", ""), *name = gtm_json_str(one, "name", "");
    const char *role = gtm_json_str(one, "role", "");
    const struct gtm_json *chain = gtm_json_get(one, by_login ? "grant" : "certificate");
    struct gtm_pass_holder holder = {.proof = (char *)gtm_json_as_str(chain), .by_login = by_login};
    while (holder.role <= GTM_USER_ADMIN && strcmp(role, gtm_user_role_word(holder.role)) != 0)
        holder.role++;
    /* Only a plain null says that there was no certificate, which nobody can revoke. */
    if (!gtm_sha256_ok(hash) || !name[0] || strlen(name) >= sizeof(holder.name) ||
        holder.role > GTM_USER_ADMIN || !chain ||
        (holder.proof ? strlen(holder.proof) > GTM_SESSIONS_PROOF_MAX
                      : by_login || gtm_json_type(chain) != GTM_JSON_NULL))
        return GTM_ECORRUPT;
    snprintf(holder.name, sizeof(holder.name), "%s", name);
    return gtm_passes_restore(passes, &holder, hash, gtm_json_i64(one, "ends_ms", 0));
}

static int restore(struct gtm_passes *passes, const char *path, struct gtm_error *err)
{
    char *text = NULL;
    size_t len = 0;
    int rc = gtm_fs_read(path, BYTES_MAX, &text, &len, err);
    if (rc != GTM_OK)
        return rc == GTM_ENOTFOUND ? GTM_OK : rc;
    struct gtm_json *root = gtm_json_parse(text, len, err);
    const struct gtm_json *all = gtm_json_get(root, "sessions");
    if (gtm_json_i64(root, "version", 0) != VERSION || gtm_json_type(all) != GTM_JSON_ARRAY)
        rc = GTM_ECORRUPT;
    for (const struct gtm_json *one = gtm_json_first(all); one && !rc; one = gtm_json_next(one))
        rc = restore_one(passes, one, false);
    all = gtm_json_get(root, "logins");
    for (const struct gtm_json *one = gtm_json_first(all); one && !rc; one = gtm_json_next(one))
        rc = restore_one(passes, one, true);
    gtm_json_free(root);
    gtm_free(text);
    return rc == GTM_OK ? rc : gtm_error_set(err, rc, "%s: %s", path, gtm_err_text(rc));
}

static void file_free(struct gtm_sessions_file *file)
{
    pthread_mutex_destroy(&file->lock);
    gtm_free(file->path);
    gtm_free(file);
}

struct gtm_sessions_file *gtm_sessions_file_open(struct gtm_loop *loop, const char *data_dir,
                                                 struct gtm_passes *passes)
{
    struct gtm_error err = {0};
    struct gtm_sessions_file *file = gtm_calloc(1, sizeof(*file));
    if (!file)
        return NULL;
    pthread_mutex_init(&file->lock, NULL);
    file->loop = loop;
    file->passes = passes;
    file->path = gtm_fs_join(data_dir, GTM_SESSIONS_FILE);
    if (!file->path) {
        file_free(file);
        return NULL;
    }
    if (restore(passes, file->path, &err) != GTM_OK) {
        gtm_passes_clear(passes);
        gtm_log_error(GTM_LOG_WARN, "api", "sessions cannot be read, and have ended", &err);
        gtm_sessions_file_save(file);
    }
    return file;
}

/* --- writing --- */

/* NULL: there is no session, or no memory to say which. */
static char *text_of(const struct gtm_passes *passes)
{
    struct gtm_json *root = gtm_json_object();
    gtm_json_add_i64(root, "version", VERSION);
    struct gtm_json *all = gtm_json_add_array(root, "sessions");
    /* These have a list of their own, which a version that cannot check them ignores. */
    struct gtm_json *logins = gtm_json_add_array(root, "logins");
    for (size_t i = 0; i < passes->count; i++) {
        const struct gtm_pass *pass = passes->items[i];
        if (!pass->is_session || gtm_pass_is_over(passes, pass))
            continue;
        struct gtm_json *one = gtm_json_append_object(pass->holder.by_login ? logins : all);
        gtm_json_add_str(one, "sha256", pass->hash);
        gtm_json_add_str(one, "name", pass->holder.name);
        gtm_json_add_str(one, "role", gtm_user_role_word(pass->holder.role));
        gtm_json_add_i64(one, "ends_ms", pass->ends_ms);
        gtm_json_add_str(one, pass->holder.by_login ? "grant" : "certificate", pass->holder.proof);
    }
    char *text = gtm_json_first(all) || gtm_json_first(logins) ? gtm_json_print(root, false) : NULL;
    gtm_json_free(root);
    return text;
}

/* Any thread. An old file would bring back sessions that were ended. */
static void put(struct gtm_sessions_file *file, const char *text, uint64_t changes)
{
    struct gtm_error err = {0};
    pthread_mutex_lock(&file->lock);
    if (changes > file->written) {
        bool saved = text && !gtm_fs_write_atomic(file->path, text, strlen(text), 0600, &err);
        if (text && !saved)
            gtm_log_error(GTM_LOG_WARN, "api", "sessions cannot be saved: a restart ends them",
                          &err);
        if (!saved && access(file->path, F_OK) == 0 && unlink(file->path) != 0)
            gtm_log(GTM_LOG_ERROR, "api", "ended sessions may come back: remove this file",
                    gtm_kv_str("file", file->path),
                    gtm_kv_str("error", gtm_err_text(gtm_err_from_errno(errno))));
        file->written = changes;
    }
    pthread_mutex_unlock(&file->lock);
}

static void write_work(void *arg)
{
    struct gtm_sessions_file *file = arg;
    put(file, file->text, file->text_changes);
}

static void write_done(void *arg);

static void write_soon(struct gtm_sessions_file *file)
{
    file->text = text_of(file->passes);
    file->text_changes = file->changes;
    file->writing = gtm_loop_work_sure(file->loop, write_work, write_done, file) == GTM_OK;
    if (file->writing)
        return;
    write_work(file); /* the helpers are overrun; an end must not be forgotten for that */
    gtm_free(file->text);
}

static void write_done(void *arg)
{
    struct gtm_sessions_file *file = arg;
    gtm_free(file->text);
    file->writing = false;
    if (!file->passes)
        file_free(file);
    else if (file->changes > file->text_changes)
        write_soon(file);
}

void gtm_sessions_file_save(struct gtm_sessions_file *file)
{
    if (!file)
        return;
    file->changes++;
    if (!file->writing)
        write_soon(file);
}

void gtm_sessions_file_close(struct gtm_sessions_file *file)
{
    if (!file)
        return;
    if (!file->writing) {
        file_free(file);
        return;
    }
    char *text = text_of(file->passes);
    put(file, text, file->changes);
    gtm_free(text);
    file->passes = NULL;
}
