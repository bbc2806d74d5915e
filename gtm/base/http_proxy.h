/* SPDX-License-Identifier: Apache-2.0
 *
 * The outgoing proxy of this process. Only HTTP clients and child programs that set `proxy` use it.
 * The process's own environment is never consulted. Any thread.
 */
#ifndef GTM_BASE_HTTP_PROXY_H
#define GTM_BASE_HTTP_PROXY_H

#include <stddef.h>

#define GTM_PROXY_EXCEPT_BYTES 8192 /* of all entries, each with a comma */
#define GTM_PROXY_VARIABLES    6

struct gtm_proxy {
    char *url;                       /* NULL: there is no proxy */
    char *user, *password_file, *ca; /* each may be NULL */
    char **except;                   /* lists of hosts (gtm/base/url.h) that are reached directly */
    size_t except_count;
};
/* Copies the settings, which count for requests that start from now on. */
void gtm_proxy_set(const struct gtm_proxy *proxy);

/* Fills ret, which is all NULL, with new texts "HTTPS_PROXY=…" and so on, if there is a proxy.
 * False: out of memory; the caller frees what is there either way. */
bool gtm_proxy_environment(char *ret[GTM_PROXY_VARIABLES]);

#endif
