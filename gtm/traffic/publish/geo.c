/* SPDX-License-Identifier: Apache-2.0
 *
 * Loading of geography and its move out of the heap. See geo.h.
 */
#include "gtm/traffic/publish/geo.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/intern.h"
#include "gtm/traffic/publish/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* FNV-1a (Fowler, Noll, Vo): no secret, only "is it another one?". */
static void mix(uint64_t *hash, uint64_t v)
{
    for (int i = 0; i < 8; i++, v >>= 8)
        *hash = (*hash ^ (v & 0xff)) * 0x100000001b3u;
}

struct gtm_geo_print gtm_geo_fingerprint(char *const *paths, size_t count)
{
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < count; i++) {
        struct stat st;
        for (const char *p = paths[i]; *p; p++)
            mix(&hash, (unsigned char)*p);
        if (stat(paths[i], &st)) {
            mix(&hash, (uint64_t)errno);
            continue;
        }
        mix(&hash, st.st_dev);
        mix(&hash, st.st_ino);
        mix(&hash, (uint64_t)st.st_mode << 32 ^ st.st_uid ^ (uint64_t)st.st_gid << 16);
        mix(&hash, (uint64_t)st.st_size);
        mix(&hash, (uint64_t)st.st_mtim.tv_sec);
        mix(&hash, (uint64_t)st.st_mtim.tv_nsec);
    }
    return (struct gtm_geo_print){hash};
}

static size_t aligned(size_t n)
{
    return (n + 63) & ~(size_t)63;
}

static bool write_all(int fd, const void *data, size_t len, size_t at)
{
    const char *p = data;
    while (len > 0) {
        ssize_t n = pwrite(fd, p, len, (off_t)at);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return false;
        p += n;
        at += (size_t)n;
        len -= (size_t)n;
    }
    return true;
}

/* The three tables into an unlinked file; false: not possible, all stays in the heap. */
static bool move_out(struct gtm_geo *geo, const char *data_dir)
{
    struct dns_geodb *db = geo->db, *mapped = gtm_calloc(1, sizeof(*mapped));
    size_t loc_bytes = db->locations_count * sizeof(*db->locations);
    size_t v4_bytes = db->v4_count * sizeof(*db->v4), v6_bytes = db->v6_count * sizeof(*db->v6);
    size_t v4_at = aligned(loc_bytes), v6_at = v4_at + aligned(v4_bytes);
    size_t total = v6_at + aligned(v6_bytes) + 64;
    int fd = open(data_dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    void *map = MAP_FAILED;
    /* Room first: a page of a mapping that the disk has no room for would be a SIGBUS. */
    if (mapped && fd >= 0 && !posix_fallocate(fd, 0, (off_t)total) &&
        write_all(fd, db->locations, loc_bytes, 0) && write_all(fd, db->v4, v4_bytes, v4_at) &&
        write_all(fd, db->v6, v6_bytes, v6_at))
        map = mmap(NULL, total, PROT_READ, MAP_SHARED, fd, 0);
    gtm_fs_close(fd);
    if (map == MAP_FAILED) {
        gtm_free(mapped);
        return false;
    }
    char *base = map;
    *mapped = (struct dns_geodb){.locations = (void *)base,
                                 .locations_count = db->locations_count,
                                 .v4 = (void *)(base + v4_at),
                                 .v4_count = db->v4_count,
                                 .v6 = (void *)(base + v6_at),
                                 .v6_count = db->v6_count};
    dns_geodb_free(db);
    geo->db = mapped;
    geo->map = map;
    geo->map_bytes = total;
    return true;
}

static bool take_paths(struct gtm_geo *geo, char *const *paths, size_t count)
{
    for (; geo->count < count && geo->count < GTM_GEO_DBS_MAX; geo->count++)
        if (!(geo->paths[geo->count] = gtm_strdup(paths[geo->count])))
            return false;
    return true;
}

/* --- for the next start --- */

/* What stands before the tables. Another layout is another size or magic, and then there is none.
 */
struct head {
    char magic[8];
    uint64_t hash, print; /* of the tables; of the databases */
    uint64_t location_bytes, leaf4_bytes, leaf6_bytes;
    uint64_t locations, v4, v6, databases;
    struct dns_geodb_info infos[GTM_GEO_DBS_MAX];
};
static const char magic[8] = "gtmgeo1";

/* Stands after the tables, where earlier versions do not look. Another version may read more from
 * the same databases, so only the one that wrote the file takes it in their place. */
static const char writer[] = "by gtmd " GTM_VERSION;

static bool written_by_this_version(int fd)
{
    char end[sizeof(writer)];
    off_t at = lseek(fd, -(off_t)sizeof(end), SEEK_END);
    return at >= 0 && pread(fd, end, sizeof(end), at) == (ssize_t)sizeof(end) &&
           memcmp(end, writer, sizeof(end)) == 0;
}

static uint64_t hash_of(const struct dns_geodb *db)
{
    uint64_t h = gtm__hash_bytes(1, db->locations, db->locations_count * sizeof(*db->locations));
    h = gtm__hash_bytes(h, db->v4, db->v4_count * sizeof(*db->v4));
    return gtm__hash_bytes(h, db->v6, db->v6_count * sizeof(*db->v6));
}

static bool read_head(int fd, struct head *ret)
{
    return fd >= 0 && pread(fd, ret, sizeof(*ret), 0) == (ssize_t)sizeof(*ret) &&
           memcmp(ret->magic, magic, sizeof(magic)) == 0 &&
           ret->location_bytes == sizeof(struct gtm_location) &&
           ret->leaf4_bytes == sizeof(struct dns_geo_leaf4) &&
           ret->leaf6_bytes == sizeof(struct dns_geo_leaf6) && ret->databases <= GTM_GEO_DBS_MAX;
}

/* Not synced: the hash tells a whole one. Without it a start that finds a database wrong has none,
 * which it says. */
static void keep(const struct gtm_geo *geo, const char *path)
{
    const struct dns_geodb *db = geo->db;
    struct head head = {.hash = hash_of(db),
                        .print = geo->print.hash,
                        .location_bytes = sizeof(struct gtm_location),
                        .leaf4_bytes = sizeof(struct dns_geo_leaf4),
                        .leaf6_bytes = sizeof(struct dns_geo_leaf6),
                        .locations = db->locations_count,
                        .v4 = db->v4_count,
                        .v6 = db->v6_count,
                        .databases = geo->count};
    struct head old;
    size_t loc_bytes = db->locations_count * sizeof(*db->locations);
    size_t v4_bytes = db->v4_count * sizeof(*db->v4), v6_bytes = db->v6_count * sizeof(*db->v6);
    memcpy(head.magic, magic, sizeof(magic));
    memcpy(head.infos, geo->infos, sizeof(head.infos));
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool same = read_head(fd, &old) && old.hash == head.hash && old.print == head.print &&
                written_by_this_version(fd);
    gtm_fs_close(fd);
    char *temp = same ? NULL : gtm_asprintf("%s.new", path);
    if (temp)
        (void)unlink(temp); /* of a process that was killed */
    fd = temp ? open(temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (fd >= 0) {
        bool whole =
            write_all(fd, &head, sizeof(head), 0) &&
            write_all(fd, db->locations, loc_bytes, sizeof(head)) &&
            write_all(fd, db->v4, v4_bytes, sizeof(head) + loc_bytes) &&
            write_all(fd, db->v6, v6_bytes, sizeof(head) + loc_bytes + v4_bytes) &&
            write_all(fd, writer, sizeof(writer), sizeof(head) + loc_bytes + v4_bytes + v6_bytes);
        if (close(fd) || !whole || rename(temp, path))
            (void)unlink(temp);
    }
    gtm_free(temp);
}

/* count things of `size` octets from the file; NULL: it ends before. */
static void *read_table(int fd, uint64_t count, size_t size, off_t *at)
{
    struct stat st;
    if (fstat(fd, &st) || count > (uint64_t)(st.st_size - *at) / size)
        return NULL;
    char *table = gtm_malloc((size_t)count * size + 1);
    for (size_t done = 0, len = (size_t)count * size; table && done < len;) {
        ssize_t n = pread(fd, table + done, len - done, *at + (off_t)done);
        if (n > 0) {
            done += (size_t)n;
        } else if (n == 0 || errno != EINTR) {
            gtm_free(table);
            table = NULL;
        }
    }
    *at += (off_t)(count * size);
    return table;
}

static struct dns_geodb *read_kept(int fd, const struct head *head)
{
    struct dns_geodb *db = gtm_calloc(1, sizeof(*db));
    off_t at = sizeof(*head);
    if (!db)
        return NULL;
    db->locations = read_table(fd, head->locations, sizeof(*db->locations), &at);
    db->v4 = db->locations ? read_table(fd, head->v4, sizeof(*db->v4), &at) : NULL;
    db->v6 = db->v4 ? read_table(fd, head->v6, sizeof(*db->v6), &at) : NULL;
    db->locations_count = head->locations;
    db->v4_count = head->v4;
    db->v6_count = head->v6;
    if (db->v6 && hash_of(db) == head->hash)
        return db;
    dns_geodb_free(db);
    return NULL;
}

struct gtm_geo *gtm_geo_load_kept(char *const *paths, size_t count, const char *data_dir)
{
    struct gtm_geo *geo = gtm_calloc(1, sizeof(*geo));
    char *path = gtm_fs_join(data_dir, GTM_GEO_KEPT);
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    struct head head = {0};
    if (geo && read_head(fd, &head) && (geo->db = read_kept(fd, &head)) != NULL) {
        geo->refs = 1;
        memcpy(geo->infos, head.infos, sizeof(geo->infos));
        geo->loaded_ms = gtm_wall_ms(gtm_clock_system());
        (void)move_out(geo, data_dir);
    }
    gtm_fs_close(fd);
    gtm_free(path);
    if (geo && geo->db && take_paths(geo, paths, count < head.databases ? count : head.databases))
        return geo;
    if (geo && geo->db)
        gtm_geo_unref(geo);
    else
        gtm_free(geo);
    return NULL;
}

/* --- loading --- */

struct gtm_geo *gtm_geo_load(char *const *paths, size_t count, const char *data_dir,
                             struct gtm_error *err)
{
    struct gtm_geo *geo = gtm_calloc(1, sizeof(*geo));
    if (!geo) {
        gtm_error_nomem(err);
        return NULL;
    }
    geo->refs = 1;
    geo->print = gtm_geo_fingerprint(paths, count);
    if (!take_paths(geo, paths, count)) {
        gtm_error_nomem(err);
        goto fail;
    }
    geo->db = dns_geodb_load((const char *const *)geo->paths, geo->count, geo->infos, err);
    if (!geo->db)
        goto fail;
    char *path = data_dir ? gtm_fs_join(data_dir, GTM_GEO_KEPT) : NULL;
    if (path)
        keep(geo, path);
    gtm_free(path);
    if (data_dir)
        (void)move_out(geo, data_dir); /* else it stays in the heap, which costs memory only */
    geo->loaded_ms = gtm_wall_ms(gtm_clock_system());
    return geo;
fail:
    gtm_geo_unref(geo);
    return NULL;
}

/* Of the databases that the kept file was made of; 0: there is none. *ret_ours (may be NULL): this
 * version wrote it. */
static uint64_t kept_print(const char *data_dir, bool *ret_ours)
{
    struct head head;
    char *path = gtm_fs_join(data_dir, GTM_GEO_KEPT);
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    uint64_t print = read_head(fd, &head) ? head.print : 0;
    if (ret_ours)
        *ret_ours = print && written_by_this_version(fd);
    gtm_fs_close(fd);
    gtm_free(path);
    return print;
}

struct gtm_geo *gtm_geo_load_noted(char *const *paths, size_t count, const char *data_dir,
                                   struct gtm_kept *kept, struct gtm_error *err)
{
    bool ours;
    uint64_t was = kept_print(data_dir, &ours);
    struct gtm_kept_version version = {.kind = GTM_KEPT_GEO, .print = was};
    struct gtm_error why = {0};
    gtm_kept_adopt(kept, &version);
    version.print = gtm_geo_fingerprint(paths, count).hash;
    if (gtm_kept_read(kept, &version, &why) != GTM_OK) {
        gtm_error_at(err, why.code, paths[0], 0, 0, "%s", why.text);
        return NULL;
    }
    /* Reading the databases takes seconds, in which a node that starts answers nothing. */
    struct gtm_geo *geo =
        ours && was == version.print ? gtm_geo_load_kept(paths, count, data_dir) : NULL;
    if (geo)
        geo->print.hash = was;
    else
        geo = gtm_geo_load(paths, count, data_dir, err);
    if (geo && kept_print(data_dir, NULL) == version.print)
        gtm_kept_saved(kept, &version);
    gtm_kept_read_ends(kept, &version, geo != NULL);
    return geo;
}

struct gtm_geo *gtm_geo_ref(struct gtm_geo *geo)
{
    if (geo)
        __atomic_add_fetch(&geo->refs, 1, __ATOMIC_RELAXED);
    return geo;
}

void gtm_geo_unref(struct gtm_geo *geo)
{
    if (!geo || __atomic_sub_fetch(&geo->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    if (geo->map) {
        munmap(geo->map, geo->map_bytes);
        gtm_free(geo->db);
    } else {
        dns_geodb_free(geo->db);
    }
    for (size_t i = 0; i < geo->count; i++)
        gtm_free(geo->paths[i]);
    gtm_free(geo);
}

void gtm_geo_release_pages(const struct gtm_geo *geo)
{
    if (geo && geo->map)
        madvise(geo->map, geo->map_bytes, MADV_DONTNEED);
}

int64_t gtm_geo_built_s(const struct gtm_geo *geo)
{
    int64_t newest = 0;
    for (size_t i = 0; i < geo->count; i++)
        if (geo->infos[i].built_s > newest)
            newest = geo->infos[i].built_s;
    return newest;
}
