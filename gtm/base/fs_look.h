/* SPDX-License-Identifier: Apache-2.0
 *
 * Have files changed? Reading them takes milliseconds, a look microseconds. Any thread.
 */
#ifndef GTM_BASE_FS_LOOK_H
#define GTM_BASE_FS_LOOK_H

#include <stddef.h>
#include <stdint.h>

/* A number that is another when one of the files was written, replaced or removed, or a link on the
 * way to it leads elsewhere. Paths may be NULL. */
uint64_t gtm_fs_look(const char *const *paths, size_t count);

#endif
