/* SPDX-License-Identifier: Apache-2.0
 *
 * Which certificate is this node's own, for all HTTP clients of the process (http_files.c). Any
 * thread.
 */
#ifndef GTM_BASE_HTTP_OWN_H
#define GTM_BASE_HTTP_OWN_H

/* From now on a new certificate at this path is shown only if it has this identity. */
void gtm_http_own_certificate(const char *path, const char *uri);

#endif
