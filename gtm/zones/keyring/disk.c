/* SPDX-License-Identifier: Apache-2.0
 *
 * The copies in data_dir: read at the start, written on a helper thread. See keyring_int.h.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/zones/keyring/keyring_int.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENDING     ".json"
#define PLAIN_MAX  200 /* a longer name has no room for endings */
#define BATCH      64
#define NOT_OTHERS (S_IRWXG | S_IRWXO)

static bool is_plain(const char *zone)
{
    size_t len = strlen(zone);
    return len > 0 && len <= PLAIN_MAX && zone[0] != '.' &&
           strspn(zone, "abcdefghijklmnopqrstuvwxyz0123456789._-") == len;
}

char *keyring__file_path(const struct gtm_keyring *k, const char *zone)
{
    char sum[GTM_SHA256_HEX_BYTES];
    if (is_plain(zone))
        return gtm_asprintf("%s/%s" ENDING, k->folder, zone);
    return gtm_sha256_hex(zone, strlen(zone), sum) ? gtm_asprintf("%s/=%s" ENDING, k->folder, sum)
                                                   : NULL;
}

/* --- reading --- */

static void note_damage(struct keyring__zone *z, const char *path, const char *why)
{
    char text[GTM_ERROR_FILE_BYTES + GTM_ERROR_TEXT_BYTES];
    snprintf(text, sizeof(text), "%.250s: %s", path, why);
    if (!z->damage)
        gtm_log(GTM_LOG_ERROR, "keyring", "a file of keys cannot be used",
                gtm_kv_str("zone", z->name), gtm_kv_str("error", text));
    keyring__set_text(&z->damage, text);
    z->keep_file = true;
}

static void look_at_mode(struct gtm_keyring *k, struct keyring__zone *z, const struct stat *st)
{
    if (!(st->st_mode & NOT_OTHERS))
        return;
    z->unsaved = true;
    if (z->record->plain)
        keyring__mended(k, z,
                        "other users had access to the file with its private keys; it gets mode "
                        "0600 again. If somebody may have read it, roll the keys over");
}

/* Takes record. */
static void take_file(struct gtm_keyring *k, struct keyring__zone *z,
                      struct keyring__record *record, const char *path)
{
    struct stat st;
    bool fits = record->fits;
    if (z->record && (!fits || strcmp(record->origin, z->record->origin) != 0)) {
        keyring__record_free(record);
        return;
    }
    bool earlier = z->record && keyring__record_compare(record, z->record) < 0;
    if (!earlier) {
        keyring__adopt(k, z, record);
    } else { /* a backup: its keys may do for the later record */
        if (!z->record->fits &&
            keyring__record_set_secret(z->record, record->secret, record->plain))
            z->opened = false;
        keyring__record_free(record);
    }
    keyring__set_text(&z->damage, NULL);
    z->keep_file = z->followed = false;
    z->unsaved = earlier && z->record->fits;
    if (!fits)
        note_damage(z, path, "its private keys are not those that were written");
    if (stat(path, &st) == 0) {
        z->file_bytes = st.st_size;
        look_at_mode(k, z, &st);
    }
}

/* zone: by the file's name; NULL: only the file knows. */
static void read_file(struct gtm_keyring *k, const char *path, const char *zone)
{
    struct gtm_error err = {0};
    struct keyring__record *record = NULL;
    char *text = NULL, *named = NULL;
    size_t len = 0;
    if (gtm_fs_read(path, KEYRING__FILE_MAX, &text, &len, &err) == GTM_OK)
        record = keyring__file_parse(text, len, &named, &err);
    if (record && zone && strcmp(zone, named) != 0) {
        gtm_error_set(&err, GTM_ECORRUPT, "it has the keys of another zone, %.255s", named);
        keyring__record_free(record);
        record = NULL;
    }
    zone = zone ? zone : named;
    struct keyring__zone *z =
        zone && err.code != GTM_ENOTFOUND ? keyring__zone(k, zone, true) : NULL;
    if (z && record) {
        take_file(k, z, record, path);
    } else if (z) {
        note_damage(z, path, err.text);
    } else if (err.code != GTM_ENOTFOUND) {
        gtm_log(GTM_LOG_ERROR, "keyring", "a file of keys is left out", gtm_kv_str("file", path),
                gtm_kv_str("error", err.code ? err.text : "too many zones, or no memory"));
        keyring__record_free(record);
    }
    keyring__wipe(text);
    gtm_free(named);
}

void keyring__read_files(struct gtm_keyring *k)
{
    DIR *dir = opendir(k->folder);
    if (!dir && errno != ENOENT && errno != ENOTDIR)
        gtm_log(GTM_LOG_ERROR, "keyring", "the folder of keys cannot be read",
                gtm_kv_str("folder", k->folder), gtm_kv_str("error", strerror(errno)));
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        char zone[sizeof(entry->d_name)];
        size_t len = strlen(entry->d_name);
        if (len <= strlen(ENDING) || strcmp(entry->d_name + len - strlen(ENDING), ENDING) != 0)
            continue;
        snprintf(zone, sizeof(zone), "%.*s", (int)(len - strlen(ENDING)), entry->d_name);
        char *path = gtm_fs_join(k->folder, entry->d_name);
        if (path && (is_plain(zone) || zone[0] == '='))
            read_file(k, path, is_plain(zone) ? zone : NULL);
        gtm_free(path);
    }
    if (dir)
        closedir(dir);
}

void keyring__read_again(struct gtm_keyring *k, struct keyring__zone *z)
{
    char *path = keyring__file_path(k, z->name);
    if (path && !z->writing && !k->saving)
        read_file(k, path, z->name);
    gtm_free(path);
}

/* Whoever deletes one would else learn of it at the next start. */
void keyring__check_a_file(struct gtm_keyring *k)
{
    struct stat st;
    struct keyring__zone *z = k->zones_count ? k->zones[k->check_at++ % k->zones_count] : NULL;
    if (!z || !z->record || z->unsaved || z->writing || z->file_bytes == 0 || k->saving ||
        !z->record->fits || z->unusable)
        return;
    char *path = keyring__file_path(k, z->name);
    int failure = !path ? ENOMEM : stat(path, &st) == 0 ? 0 : errno;
    gtm_free(path);
    if (failure == ENOENT || (!failure && st.st_size != z->file_bytes)) {
        keyring__mended(k, z,
                        failure ? "its file in data_dir was gone, and is written again"
                                : "its file in data_dir was changed, and is written again");
        z->unsaved = z->keep_file = true;
    } else if (!failure) {
        look_at_mode(k, z, &st);
    }
}

/* --- writing --- */

struct batch {
    struct gtm_keyring *keyring;
    size_t count;
    struct file {
        struct keyring__zone *zone;
        bool ordered; /* it is that of zone->writing */
        char *path, *aside, *text;
        struct gtm_error err;
    } files[BATCH];
};

static void write_files(void *arg)
{
    struct batch *batch = arg;
    for (struct file *f = batch->files; f < batch->files + batch->count; f++) {
        if (!f->path || !f->text) {
            gtm_error_nomem(&f->err);
        } else if (f->aside && rename(f->path, f->aside) != 0 && errno != ENOENT) {
            gtm_error_set(&f->err, gtm_err_from_errno(errno), "cannot put %s aside: %s", f->path,
                          strerror(errno));
        } else if (gtm_fs_mkdirs(batch->keyring->folder, 0700, &f->err) == GTM_OK) {
            (void)!gtm_fs_write_atomic(f->path, f->text, strlen(f->text), 0600, &f->err);
        }
    }
}

static void file_written(struct gtm_keyring *k, const struct file *f)
{
    struct keyring__zone *z = f->zone;
    char text[GTM_ERROR_FILE_BYTES + GTM_ERROR_TEXT_BYTES + 64];
    if (!f->err.code) {
        z->file_bytes = (int64_t)strlen(f->text);
        z->keep_file = false;
        snprintf(text, sizeof(text), "%s; it was set aside and written again",
                 z->damage ? z->damage : "");
        if (z->damage)
            keyring__mended(k, z, text);
        keyring__set_text(&z->damage, NULL);
    } else if (!z->save_error) {
        gtm_log_error(GTM_LOG_ERROR, "keyring", "keys are not saved", &f->err);
    }
    gtm_error_format(&f->err, text, sizeof(text));
    keyring__set_text(&z->save_error, f->err.code ? text : NULL);
    z->unsaved |= f->err.code && z->record;
    if (f->ordered)
        keyring__filed(z, &f->err);
}

static void on_written(void *arg)
{
    struct batch *batch = arg;
    struct gtm_keyring *k = batch->keyring;
    bool failed = false;
    for (struct file *f = batch->files; f < batch->files + batch->count; f++) {
        failed |= f->err.code != GTM_OK;
        file_written(k, f);
        gtm_free(f->path);
        gtm_free(f->aside);
        keyring__wipe(f->text);
    }
    gtm_free(batch);
    k->saving = false;
    k->save_after_ms =
        failed ? keyring__now_ms(k) + gtm_backoff_ms(1000, 60000, k->save_failures, gtm_chance())
               : 0;
    k->save_failures = failed ? k->save_failures + 1 : 0;
    keyring__soon(k);
}

/* A file that may hold the only private keys is not replaced by one that lacks them. */
static bool wants_saving(const struct gtm_keyring *k, const struct keyring__zone *z)
{
    return z->record && (z->unsaved || z->damage) && keyring__now_ms(k) >= k->save_after_ms &&
           (z->record->fits || (z->record->secret && !z->damage));
}

static void add_file(struct batch *batch, struct keyring__zone *z, bool ordered)
{
    const struct gtm_keyring *k = batch->keyring;
    struct file *f = &batch->files[batch->count++];
    f->zone = z;
    f->ordered = ordered;
    f->path = keyring__file_path(k, z->name);
    f->text = keyring__file_print(z->name, ordered ? z->writing->record : z->record);
    if (z->keep_file && f->path)
        f->aside = gtm_asprintf("%s.aside-%lld", f->path, (long long)gtm_wall_ms(k->opts.clock));
    z->unsaved = false;
    if (ordered)
        z->writing->on_its_way = true;
}

void keyring__save(struct gtm_keyring *k)
{
    struct gtm_store_status status;
    struct batch *batch = NULL;
    if (k->saving || k->zones_count == 0)
        return;
    gtm_store_status(k->parts.store, &status);
    for (size_t i = 0; i < k->zones_count && (!batch || batch->count < BATCH); i++) {
        struct keyring__zone *z = k->zones[i];
        bool ordered = z->writing && !z->writing->on_its_way;
        if (!ordered && (!status.locked || !wants_saving(k, z)))
            continue;
        if (!batch && !(batch = gtm_calloc(1, sizeof(*batch))))
            return;
        batch->keyring = k;
        add_file(batch, z, ordered);
    }
    if (!batch)
        return;
    k->saving = true;
    int rc = gtm_loop_work_sure(k->opts.loop, write_files, on_written, batch);
    for (size_t i = 0; rc && i < batch->count; i++)
        gtm_error_set(&batch->files[i].err, rc, "%s", gtm_err_text(rc));
    if (rc)
        on_written(batch);
}
