/* SPDX-License-Identifier: Apache-2.0
 *
 * The start file (redis.conf): where the server is reached, and standby-on-restart. That is a file
 * beside it, included by its last line, which makes every start that of a replica without a master.
 * Such a replica takes no write and feeds nobody, so a master that comes back empty or old wipes no
 * replica.
 */
#include "replication/driver/redis/redis_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX (1u << 20)
#define FILES_MAX      64u /* of one reading; ends a circle of includes, too */
#define REREAD_MS      1000u
#define INCLUDE_BYTES  (PATH_MAX + 8)
#define HEAD           "# Written by the agent of gtm.\n"

struct reading {
    struct rd *rd;
    struct rd_conf conf;
    unsigned files;
};

static bool read_included(void *arg, const char *pattern);

static bool read_file(struct reading *reading, const char *path)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    if (++reading->files > FILES_MAX)
        return rd_fail(reading->rd, GTM_ELIMIT,
                       "its start file includes more than %u files, or itself: correct %s",
                       FILES_MAX, path);
    if (gtm_fs_read(path, FILE_BYTES_MAX, &text, &len, &err) != GTM_OK)
        return rd_fail(reading->rd, GTM_EIO,
                       "its agent cannot read %s (%s): correct `config`, or let it", path,
                       err.text);
    bool good = rd_parse_conf(text, &reading->conf, read_included, reading);
    gtm_free_secret(text, len);
    return good;
}

/* One that is missing stops the server's next start, not its agent. */
static bool read_included(void *arg, const char *pattern)
{
    struct reading *reading = arg;
    glob_t found = {0};
    char *path = gtm_fs_join(reading->rd->data, pattern);
    bool good = path || rd_fail(reading->rd, GTM_ENOMEM, "out of memory");
    if (path && glob(path, 0, NULL, &found) == 0)
        for (size_t i = 0; good && i < found.gl_pathc; i++)
            good = read_file(reading, found.gl_pathv[i]);
    globfree(&found);
    gtm_free(path);
    return good;
}

bool rd_read_conf(struct rd *rd)
{
    struct reading reading = {rd, rd_conf_default, 0};
    if (rd->conf_read_ms && (rd->call->moving || gtm_boot_ms() - rd->conf_read_ms < REREAD_MS))
        return true;
    if (!rd->member->config)
        return rd_fail(rd, GTM_EINVAL,
                       "its agent does not know the start file of Redis: give it as `config`, and "
                       "restart the agent");
    bool good = read_file(&reading, rd->member->config);
    /* A file that is being replaced must not hide a running server. */
    if (good)
        rd->conf = reading.conf;
    rd->conf.starts_sealed &= good;
    rd->conf_read_ms = good || rd->link ? gtm_boot_ms() : 0;
    if (rd->conf.socket[0] && rd->conf.socket[0] != '/' && good)
        snprintf(rd->conf.socket, sizeof(rd->conf.socket), "%.500s/%.500s", rd->data,
                 reading.conf.socket);
    explicit_bzero(&reading.conf, sizeof(reading.conf));
    return good || rd->link;
}

static bool include_path(const struct rd *rd, char out[INCLUDE_BYTES])
{
    char here[PATH_MAX] = "";
    const char *config = rd->member->config;
    bool relative = config[0] != '/';
    return (!relative || getcwd(here, sizeof(here))) &&
           snprintf(out, INCLUDE_BYTES, "%s%s%s.gtm", here, relative ? "/" : "", config) <
               INCLUDE_BYTES &&
           !strpbrk(out, "\"\\\n*?[");
}

bool rd_can_edit_conf(const struct rd *rd)
{
    char path[INCLUDE_BYTES];
    char *folder = gtm_fs_dirname(rd->member->config);
    bool can = folder && include_path(rd, path) && access(folder, W_OK) == 0 &&
               access(rd->member->config, W_OK) == 0;
    gtm_free(folder);
    return can;
}

static bool write_include(struct rd *rd, const char *path, const char *text)
{
    struct gtm_error err = {0};
    rd->conf_read_ms = 0;
    if (gtm_fs_write_atomic(path, text, strlen(text), 0644, &err) != GTM_OK)
        return rd_fail(rd, err.code,
                       "its agent cannot write %s (%s): let it, or end the start file with "
                       "replicaof 127.0.0.1 1",
                       path, err.text);
    return rd_read_conf(rd);
}

/* In place: the file keeps its owner, and may be a link. */
static bool append_include(struct rd *rd, const char *path)
{
    char line[INCLUDE_BYTES + 16], why[64];
    struct stat before;
    int len = snprintf(line, sizeof(line), "\ninclude \"%s\"\n", path);
    int fd = open(rd->member->config, O_WRONLY | O_APPEND | O_CLOEXEC);
    bool opened = fd >= 0 && fstat(fd, &before) == 0;
    errno = opened ? ENOSPC : errno;
    bool good = opened && write(fd, line, (size_t)len) == len && fsync(fd) == 0;
    const char *cause = strerror_r(errno, why, sizeof(why));
    bool torn = opened && !good && ftruncate(fd, before.st_size) != 0;
    gtm_fs_close(fd);
    rd->conf_read_ms = 0;
    return good ||
           rd_fail(rd, GTM_EIO,
                   "its agent cannot write %s (%s)%s: let it, or end that file with replicaof "
                   "127.0.0.1 1",
                   rd->member->config, cause, torn ? ", whose last line may be cut off" : "");
}

bool rd_set_restart_standby(struct rd *rd)
{
    char path[INCLUDE_BYTES];
    if (!include_path(rd, path))
        return rd_fail(rd, GTM_EINVAL,
                       "no file beside %s can be included: end it with replicaof 127.0.0.1 1",
                       rd->member->config);
    return write_include(rd, path,
                         HEAD "# It starts as a replica of nobody; the agent gives it its "
                              "role.\nreplica-read-only yes\nreplicaof " RD_NOWHERE_HOST " 1\n") &&
           (rd->conf.starts_sealed || append_include(rd, path));
}

bool rd_clear_restart_standby(struct rd *rd)
{
    char path[INCLUDE_BYTES], text[2 * REPL_HOST_BYTES] = HEAD "replicaof no one\n";
    const struct rd_info *info = &rd->info;
    if (!include_path(rd, path) || access(path, F_OK) != 0 || rd_is_sealed(info))
        return true;
    if (!info->master)
        snprintf(text, sizeof(text), HEAD "%sreplicaof %s %u\n",
                 rd_has_gtms_tls(rd) ? "tls-replication no\n" : "", info->upstream,
                 rd_upstream_port(rd));
    return write_include(rd, path, text);
}
