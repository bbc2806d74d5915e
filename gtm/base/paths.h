/* SPDX-License-Identifier: Apache-2.0
 *
 * Network paths that only a bad day will use, tried ahead of it. Each try makes a new connection:
 * one that stays open hides a new firewall rule, and an expired or a renewed certificate.
 *
 * The owner works in rounds, every second or two: it calls gtm_paths_want for each path that should
 * work now, and then gtm_paths_round. The loop's thread. A path that cannot be tried for lack of
 * memory is tried in a later round. `paths` may be NULL everywhere.
 */
#ifndef GTM_BASE_PATHS_H
#define GTM_BASE_PATHS_H

#include "gtm/base/clock.h"
#include "gtm/base/http.h"

#define GTM_PATHS_EVERY_MS  10000u
#define GTM_PATHS_BROKEN_MS 20000u /* outlasts the restart of a service */
#define GTM_PATH_URL_BYTES  300

struct gtm_paths;

struct gtm_path {
    bool works;        /* the last try succeeded */
    unsigned failures; /* in a row */
    bool broken;       /* three or more, over GTM_PATHS_BROKEN_MS */
    char why[128];     /* of the last failure; the same text for the same cause */
    /* When the server's certificate or an intermediate expires, as of the last handshake. Unix
     * time; 0 = unknown. */
    int64_t expires_ms;
};

/* Of tls (may be NULL) ca, cert and key are used. NULL: out of memory. */
struct gtm_paths *gtm_paths_new(struct gtm_loop *loop, const struct gtm_clock *clock,
                                const struct gtm_http_tls *tls);
void gtm_paths_free(struct gtm_paths *paths);
/* "tcp://HOST:PORT" is connected to; so is "mysql://HOST:PORT", with a login. An http:// or
 * https:// URL is asked for its /version; any answer will do. A path that works is tried every_ms;
 * a new one at once, unless every_ms is above GTM_PATHS_EVERY_MS. */
void gtm_paths_want(struct gtm_paths *paths, const char *url, unsigned every_ms);
/* For an https:// URL that may have another CA, and may refuse and log this client. Only
 * expires_ms is learnt, of the server's own certificate and unverified. It is tried at once, every
 * GTM_PATHS_EVERY_MS until a certificate is seen, and then every_ms whatever comes of it. */
void gtm_paths_want_certificate(struct gtm_paths *paths, const char *url, unsigned every_ms);
/* Forgets the paths that were not wanted since the last round, and tries those that are due. */
void gtm_paths_round(struct gtm_paths *paths);
/* Borrowed until the next round. Never NULL: an unknown path is all zero. */
const struct gtm_path *gtm_paths_get(const struct gtm_paths *paths, const char *url);
/* The next step for a connection that failed with this error text. Static. */
const char *gtm_path_hint(const char *why);

#endif
