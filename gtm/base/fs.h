/* SPDX-License-Identifier: Apache-2.0
 *
 * Files, bounded and atomic. Thread-safe. May block: never call from a DNS worker. err may be NULL.
 */
#ifndef GTM_BASE_FS_H
#define GTM_BASE_FS_H

#include "gtm/base/err.h"

#include <stddef.h>
#include <sys/types.h>

/* Reads a whole regular file of at most max_bytes into *ret_data (NUL-terminated beyond *ret_len,
 * freed with gtm_free). GTM_ENOTFOUND, GTM_ELIMIT, GTM_EIO, GTM_EDENIED, GTM_ENOMEM. ret_len may be
 * NULL. */
int gtm_fs_read(const char *path, size_t max_bytes, char **ret_data, size_t *ret_len,
                struct gtm_error *err) GTM_MUST_CHECK;

/* The same for what people wrote: clean text (gtm/base/text.h). Also GTM_EPARSE. */
int gtm_fs_read_text(const char *path, size_t max_bytes, char **ret_text, size_t *ret_len,
                     struct gtm_error *err) GTM_MUST_CHECK;

/* Writes to a temporary file beside path, fsyncs, renames, fsyncs the folder: the old content or
 * the new, never a mixture, also on a full disk (GTM_ENOSPACE; the temporary file is removed). */
int gtm_fs_write_atomic(const char *path, const void *data, size_t len, mode_t mode,
                        struct gtm_error *err) GTM_MUST_CHECK;

/* The same without waiting for the disk: for what is cheap to lose. After a power cut the file may
 * be the old one, empty or cut off; whoever reads it must be able to tell. */
int gtm_fs_write_quick(const char *path, const void *data, size_t len, mode_t mode,
                       struct gtm_error *err) GTM_MUST_CHECK;

/* As gtm_fs_write_atomic, but only a new file: GTM_EEXIST when anything has that name already,
 * which stays as it is, whoever else writes there at the same time. */
int gtm_fs_write_new(const char *path, const void *data, size_t len, mode_t mode,
                     struct gtm_error *err) GTM_MUST_CHECK;

/* mkdir -p with mode for the last component; 0 when it is there already. */
int gtm_fs_mkdirs(const char *path, mode_t mode, struct gtm_error *err) GTM_MUST_CHECK;

/* Closes fd unless it is negative. Returns -1, for `fd = gtm_fs_close(fd)`. */
int gtm_fs_close(int fd);

/* Joins a folder and a relative path ("a/b"); an absolute path is returned as it is. Returns a new
 * string. */
char *gtm_fs_join(const char *dir, const char *path);
/* The folder of a path ("." when it has none). Returns a new string. */
char *gtm_fs_dirname(const char *path);

/* Tests: the n-th write(2)/fsync(2)/rename(2) from now made by this unit fails with errnum; 0 =
 * off. */
void gtm_fs_fail_at(unsigned n, int errnum);

#endif
