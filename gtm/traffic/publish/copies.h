/* SPDX-License-Identifier: Apache-2.0
 *
 * Texts of zones that came from primaries: on disk, and in memory while they cannot be written
 * there, so that a full disk keeps no zone from being refreshed. On disk each begins with a line
 * that tells whether it is whole; when a power cut has damaged one, the copy before it (".before")
 * stands in until the primaries are asked. Any thread; may block.
 */
#ifndef GTM_TRAFFIC_PUBLISH_COPIES_H
#define GTM_TRAFFIC_PUBLISH_COPIES_H

#include "gtm/base/err.h"

#include <stddef.h>

struct gtm_copies;

struct gtm_copies *gtm_copies_new(void);         /* NULL: out of memory */
void gtm_copies_free(struct gtm_copies *copies); /* NULL is fine */

/* Keeps the text for gtm_copies_read. 0 also when it is in memory only; GTM_ENOMEM. */
int gtm_copies_keep(struct gtm_copies *copies, const char *path, const char *text, size_t len,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* New text, NUL-terminated. copies NULL: what is on disk. Errors as of gtm_fs_read. */
int gtm_copies_read(struct gtm_copies *copies, const char *path, char **ret_text, size_t *ret_len,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* Tries once more to write what is in memory only. True: the newest text is on disk; else err says
 * why not. */
bool gtm_copies_settle(struct gtm_copies *copies, const char *path, struct gtm_error *err);

#endif
