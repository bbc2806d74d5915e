/* SPDX-License-Identifier: Apache-2.0
 *
 * See files.h.
 */
#include "replication/driver/files.h"
#include "gtm/base/fs.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

const char *repl_file_start(const char *path, char *out, size_t bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, out, bytes - 1);
    gtm_fs_close(fd);
    out[len > 0 ? len : 0] = '\0';
    return out;
}

size_t repl_file_read_at(const char *path, uint64_t offset, void *out, size_t bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : pread(fd, out, bytes, (off_t)offset);
    gtm_fs_close(fd);
    return len > 0 ? (size_t)len : 0;
}

bool repl_same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

bool repl_matches(const char *text, const char *const *patterns)
{
    while (*patterns && fnmatch(*patterns, text, 0) != 0)
        patterns++;
    return *patterns != NULL;
}
