/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm_fs_write_atomic for a file that is too large to be put together in memory first. Any thread
 * that may block.
 */
#ifndef GTM_BASE_FS_PARTS_H
#define GTM_BASE_FS_PARTS_H

#include "gtm/base/fs.h"

struct gtm_fs_part {
    const void *data;
    size_t len;
};

/* A writer that is killed leaves .NAME.XXXXXX beside it, which may be as large. */
int gtm_fs_write_parts(const char *path, const struct gtm_fs_part *parts, size_t count, mode_t mode,
                       struct gtm_error *err) GTM_MUST_CHECK;

#endif
