/* SPDX-License-Identifier: Apache-2.0
 *
 * Somebody who sees what gtm_fs_read has read, before its caller does: for who must know each file
 * of a load, however deep it is included, and keep some from being parsed. Of the calling thread
 * only.
 */
#ifndef GTM_BASE_FS_WITNESS_H
#define GTM_BASE_FS_WITNESS_H

#include "gtm/base/err.h"

#include <stddef.h>

struct gtm_fs_seen {
    const char *path;
    int code;   /* of the read; what the witness leaves here is returned */
    char *data; /* NULL unless code is 0; may be replaced, and is freed when code is not 0 */
    size_t len;
    struct gtm_error *err; /* the caller's, or NULL */
};
/* What it reads itself is not shown to it. */
typedef void gtm_fs_witness_fn(void *ctx, struct gtm_fs_seen *seen);

/* fn NULL: nobody any more. */
void gtm_fs_witness(gtm_fs_witness_fn *fn, void *ctx);

#endif
