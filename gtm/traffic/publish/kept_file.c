/* SPDX-License-Identifier: Apache-2.0
 *
 * The ledger on disk, and the copies. See kept.h. What a power cut loses of it costs time served or
 * a version to go back to; a line that is cut off is passed over.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/good.h"
#include "gtm/traffic/publish/intern.h"
#include "gtm/traffic/publish/kept_int.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEDGER           "ledger"
#define LEDGER_MAX_BYTES (256u << 20)
#define THINGS_MAX       100000
#define LINES_EACH       8 /* and LINES_MORE: then it is written anew */
#define LINES_MORE       1000
#define ROOM_BYTES       65536 /* set aside, for when the disk is full */
#define COPY_NAME_BYTES  232
#define DEATHS_MAX       100
#define SAVED_FLAGS      (POLICY_VERSION_FLAGS & ~(unsigned)POLICY_VERSION_TIMED)

static bool writes(const struct gtm_kept *kept)
{
    return kept->ours && !kept->paused;
}

/* --- copies --- */

static char *file_path(const struct gtm_kept *kept, const struct kept__entry *entry)
{
    return gtm_asprintf("%s/%s%s", kept->data_dir, kept__kinds[entry->kind].folder, entry->name);
}

static const char *copy_name(const struct kept__entry *entry, uint64_t print,
                             char out[COPY_NAME_BYTES])
{
    uint64_t which = gtm__hash_bytes(entry->kind + 1u, entry->name, strlen(entry->name));
    snprintf(out, COPY_NAME_BYTES, "%.200s.%016" PRIx64, entry->name, print ^ which);
    return out;
}

static char *copy_path(const struct gtm_kept *kept, const struct kept__entry *entry, uint64_t print)
{
    char name[COPY_NAME_BYTES];
    return gtm_fs_join(kept->dir, copy_name(entry, print, name));
}

/* All these files are replaced, never written in place; so a second name is as good as a copy. */
static bool link_over(const char *from, const char *to)
{
    struct stat a, b;
    if (!from || !to || stat(from, &a) != 0)
        return false;
    if (link(from, to) == 0 || (stat(to, &b) == 0 && a.st_ino == b.st_ino))
        return true;
    char *temp = gtm_asprintf("%s~", to);
    if (temp)
        (void)unlink(temp);
    bool done = temp && link(from, temp) == 0 && rename(temp, to) == 0;
    gtm_free(temp);
    return done;
}

bool kept__copy(const struct gtm_kept *kept, const struct kept__entry *entry, uint64_t print)
{
    char *file = file_path(kept, entry), *copy = copy_path(kept, entry, print);
    bool done = link_over(file, copy);
    gtm_free(file);
    gtm_free(copy);
    return done;
}

void kept__restore(const struct gtm_kept *kept, const struct kept__entry *entry)
{
    const struct policy_version *v = policy_version_with(&entry->thing, POLICY_VERSION_IN_FORCE);
    char *file = file_path(kept, entry), *copy = v ? copy_path(kept, entry, v->print) : NULL;
    if (file && !link_over(copy, file))
        (void)unlink(file); /* it may be the suspect */
    gtm_free(file);
    gtm_free(copy);
}

int64_t kept__written_ms(const struct gtm_kept *kept, const struct kept__entry *entry)
{
    struct stat st;
    char *file = file_path(kept, entry);
    bool there = file && lstat(file, &st) == 0;
    gtm_free(file);
    return there ? (int64_t)st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000 : 0;
}

uint64_t kept__stranger(const struct gtm_kept *kept, const struct kept__entry *entry)
{
    char *file = file_path(kept, entry);
    struct stat st;
    bool alone = file && stat(file, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1;
    uint64_t print = alone ? gtm_good_sealed_print(file) : 0;
    gtm_free(file);
    return print;
}

/* Removes what a process that died, or took over in vain, has left. */
static void sweep(const struct gtm_kept *kept)
{
    char name[COPY_NAME_BYTES];
    struct gtm_map *named = gtm_map_new();
    const struct kept__entry *entry;
    bool all = named != NULL;
    for (size_t it = 0; all && (entry = kept__next(kept, &it)) != NULL;)
        for (unsigned i = 0; all && i < entry->thing.count; i++)
            all = gtm_map_put(named, copy_name(entry, entry->thing.versions[i].print, name), named,
                              NULL) == GTM_OK;
    DIR *dir = all ? opendir(kept->dir) : NULL;
    for (const struct dirent *e = dir ? readdir(dir) : NULL; e; e = readdir(dir))
        if (strchr(e->d_name, '.') && !gtm_map_get(named, e->d_name))
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    if (dir)
        closedir(dir);
    gtm_map_free(named, NULL);
}

/* --- reading --- */

static bool parse_version(const struct gtm_json *json, struct policy_version *ret)
{
    char *end = NULL;
    int64_t flags = gtm_json_i64(json, "flags", -1), deaths = gtm_json_i64(json, "deaths", 0);
    int64_t how = gtm_json_i64(json, "end", 0), signal = gtm_json_i64(json, "signal", 0);
    int64_t load = gtm_json_i64(json, "load", 0);
    if (flags < 0 || deaths < 0 || deaths > DEATHS_MAX || how < 0 || how >= POLICY_END_COUNT ||
        signal < 0 || signal > UINT8_MAX || load < 0)
        return false;
    *ret = (struct policy_version){
        .print = strtoull(gtm_json_str(json, "print", ""), &end, 16),
        .rev = gtm_json_i64(json, "rev", 0),
        .coming_rev = gtm_json_i64(json, "coming_rev", 0),
        .load = (uint64_t)load,
        .since_ms = gtm_json_i64(json, "since_ms", 0),
        .flags = (unsigned)flags & SAVED_FLAGS,
        .deaths = (unsigned)deaths,
        .death = {(enum policy_end)how, (int)signal, gtm_json_i64(json, "died_ms", 0)}};
    return ret->print && !*end && ret->rev >= 0 && ret->coming_rev >= 0;
}

static void parse_line(struct gtm_kept *kept, const struct gtm_json *line)
{
    const struct gtm_json *versions = gtm_json_get(line, "versions");
    struct policy_thing thing = {0};
    unsigned kind = 0, in_force = 0;
    while (kind < GTM_KEPT_KINDS &&
           strcmp(kept__kinds[kind].word, gtm_json_str(line, "kind", "")) != 0)
        kind++;
    if (kind == GTM_KEPT_KINDS || gtm_json_type(versions) != GTM_JSON_ARRAY)
        return;
    EACH_ITEM(json, versions) {
        struct policy_version v;
        if (thing.count == POLICY_VERSIONS_MAX || !parse_version(json, &v) ||
            policy_version_of(&thing, v.print) ||
            ((v.flags & POLICY_VERSION_IN_FORCE) && in_force++))
            return;
        thing.versions[thing.count++] = v;
        kept->load = v.load < kept->load ? kept->load : v.load + 1;
    }
    struct kept__entry *entry =
        kept__entry(kept, (enum gtm_kept_kind)kind, gtm_json_str(line, "name", ""),
                    gtm_map_count(kept->entries) < THINGS_MAX);
    if (entry) {
        thing.flows = entry->thing.flows;
        entry->thing = thing;
    }
}

void kept__parse(struct gtm_kept *kept, const char *text, size_t len)
{
    for (size_t at = 0; at < len; kept->lines++) {
        const char *end = memchr(text + at, '\n', len - at);
        size_t n = end ? (size_t)(end - text) - at : len - at;
        struct gtm_json *line = gtm_json_parse(text + at, n, NULL);
        parse_line(kept, line);
        gtm_json_free(line);
        at += n + 1;
    }
}

bool kept__read(struct gtm_kept *kept)
{
    char *path = gtm_fs_join(kept->dir, LEDGER), *text = NULL;
    size_t len = 0;
    bool there = path && gtm_fs_read(path, LEDGER_MAX_BYTES, &text, &len, NULL) == GTM_OK;
    if (there)
        kept__parse(kept, text, len);
    if (there && kept->ours)
        kept->fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
    if (there && len > 0 && text[len - 1] != '\n')
        gtm_buf_addc(&kept->unwritten, '\n');
    gtm_free(text);
    gtm_free(path);
    return there;
}

/* --- writing --- */

static void print_line(struct gtm_buf *buf, const struct kept__entry *entry,
                       const struct policy_thing *thing)
{
    gtm_buf_addf(buf, "{\"kind\":\"%s\",\"name\":", kept__kinds[entry->kind].word);
    gtm_json_quote(buf, entry->name, strlen(entry->name));
    gtm_buf_adds(buf, ",\"versions\":[");
    for (unsigned i = 0; i < thing->count; i++) {
        const struct policy_version *v = &thing->versions[i];
        gtm_buf_addf(buf,
                     "%s{\"print\":\"%016" PRIx64 "\",\"flags\":%u,\"load\":%" PRIu64
                     ",\"since_ms\":%" PRId64 ",\"deaths\":%u",
                     i ? "," : "", v->print, v->flags & SAVED_FLAGS, v->load, v->since_ms,
                     v->deaths);
        if (v->rev || v->coming_rev)
            gtm_buf_addf(buf, ",\"rev\":%" PRId64 ",\"coming_rev\":%" PRId64, v->rev,
                         v->coming_rev);
        if (v->death.end)
            gtm_buf_addf(buf, ",\"end\":%d,\"signal\":%d,\"died_ms\":%" PRId64, (int)v->death.end,
                         v->death.signal, v->death.at_ms);
        gtm_buf_addc(buf, '}');
    }
    gtm_buf_adds(buf, "]}\n");
}

static bool same(const struct policy_thing *a, const struct policy_thing *b)
{
    for (unsigned i = 0; a->count == b->count && i < a->count; i++) {
        const struct policy_version *x = &a->versions[i], *y = &b->versions[i];
        if (x->print != y->print || ((x->flags ^ y->flags) & SAVED_FLAGS) || x->rev != y->rev ||
            x->coming_rev != y->coming_rev || x->load != y->load || x->deaths != y->deaths)
            return false;
    }
    return a->count == b->count;
}

void kept__changed(struct gtm_kept *kept, const struct kept__entry *entry,
                   const struct policy_thing *was)
{
    if (!writes(kept) || same(was, &entry->thing))
        return;
    print_line(&kept->unwritten, entry, &entry->thing);
    kept->lines++;
    for (unsigned i = 0; entry->kind != GTM_KEPT_REVISION && i < was->count; i++) {
        const struct policy_version *v = &was->versions[i];
        char *gone = v->flags & POLICY_VERSION_COPY && !policy_version_of(&entry->thing, v->print)
                         ? copy_path(kept, entry, v->print)
                         : NULL;
        if (gone)
            (void)unlink(gone);
        gtm_free(gone);
    }
}

void kept__fault(struct gtm_kept *kept, const struct gtm_error *err)
{
    if (!kept->fault.code) {
        kept->fault_ms = gtm_wall_ms(kept->clock);
        gtm_log_error(GTM_LOG_WARN, "probation", "a crash would not make this node step back", err);
    }
    kept->fault = *err;
}

void kept__rewrite(struct gtm_kept *kept, bool sure)
{
    struct gtm_buf all = {0};
    struct gtm_error err = {0};
    const struct kept__entry *entry;
    char *path = gtm_fs_join(kept->dir, LEDGER);
    for (size_t it = 0; (entry = kept__next(kept, &it)) != NULL;)
        if (entry->thing.count)
            print_line(&all, entry, &entry->thing);
    kept->tried_ms = kept->served_ms;
    int rc = path && !all.failed ? GTM_OK : gtm_error_nomem(&err);
    if (rc == GTM_OK)
        rc = (sure ? gtm_fs_write_atomic : gtm_fs_write_quick)(path, all.len ? all.data : "",
                                                               all.len, 0640, &err);
    if (rc == GTM_OK && path) {
        gtm_fs_close(kept->fd);
        kept->fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW);
        (void)!fallocate(kept->fd, FALLOC_FL_KEEP_SIZE, (off_t)all.len, ROOM_BYTES);
        kept->fault.code = 0;
        gtm_buf_fini(&kept->unwritten);
        sweep(kept);
    } else if (kept->fd < 0) {
        kept__fault(kept, &err);
    }
    kept->lines = gtm_map_count(kept->entries); /* after a failure, too: not again at once */
    gtm_buf_fini(&all);
    gtm_free(path);
}

void kept__flush(struct gtm_kept *kept)
{
    struct gtm_buf *buf = &kept->unwritten;
    struct gtm_error err = {0};
    if (!writes(kept) || (!buf->len && !buf->failed))
        return;
    errno = ENOSPC; /* of a short write */
    if (kept->fd >= 0 &&
        (buf->failed || write(kept->fd, buf->data, buf->len) != (ssize_t)buf->len)) {
        gtm_error_at(&err, gtm_err_from_errno(errno), kept->dir, 0, 0, "%s", strerror(errno));
        kept__fault(kept, &err);
        /* A ledger that lacks the last loads would blame others for them, and bring back old ones.
         */
        (void)!ftruncate(kept->fd, 0);
        close(kept->fd);
        kept->fd = -1;
    }
    gtm_buf_fini(buf);
    if (kept->lines > LINES_EACH * gtm_map_count(kept->entries) + LINES_MORE)
        kept__rewrite(kept, false);
}
