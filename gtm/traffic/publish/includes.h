/* SPDX-License-Identifier: Apache-2.0
 *
 * The files that a zone file includes, found without parsing it. Any thread; blocks for the disk.
 */
#ifndef GTM_TRAFFIC_PUBLISH_INCLUDES_H
#define GTM_TRAFFIC_PUBLISH_INCLUDES_H

#include <stddef.h>

/* text NULL: the file cannot be read. All is borrowed for the call. */
typedef void gtm_includes_fn(void *arg, const char *path, const char *text, size_t len);
/* Calls fn for each, also for those that they include, as deep and as many as a zone may have. */
void gtm_includes_each(const char *path, gtm_includes_fn *fn, void *arg);

#endif
