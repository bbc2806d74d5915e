/* SPDX-License-Identifier: Apache-2.0
 *
 * What the parts of the heartbeat listener share: tokens (secrets.c), who
 * tried too often (guard.c), requests (heartbeat.c); sockets and connections are
 * gtm/api/httpd/listener.h's. Internal to gtm/api/heartbeat/; the control thread.
 */
#ifndef GTM_API_HEARTBEAT_HEARTBEAT_INT_H
#define GTM_API_HEARTBEAT_HEARTBEAT_INT_H

#include "gtm/api/heartbeat/heartbeat.h"
#include "gtm/api/httpd/httpd.h"
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/map.h"

#include <event2/http.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define GTM_PUSH_CONNECTIONS_MAX 1024
#define GTM_PUSH_PER_ADDRESS_MAX 128
#define GTM_PUSH_HEADER_MAX      8192
#define GTM_PUSH_BODY_MAX        16384
#define GTM_PUSH_IDLE_MS         30000 /* without a whole request */
#define GTM_PUSH_HANDSHAKE_MS    10000
#define GTM_PUSH_IO_S            30
#define GTM_PUSH_DIGEST          32   /* bytes of SHA-256 */
#define GTM_PUSH_TOKEN_MAX       4096 /* bytes of a token's file */

enum gtm_push_refusal {
    GTM_PUSH_BAD = 0,
    GTM_PUSH_TOKEN,
    GTM_PUSH_RATE,
    GTM_PUSH_UNKNOWN,
    GTM_PUSH_NOT_READY,
    GTM_PUSH_CONNECTIONS,
    GTM_PUSH_HANDSHAKE,
    GTM_PUSH_REFUSAL_COUNT
};

/* --- guard.c --- */

#define GTM_PUSH_GUARD_SLOTS 1024

/* Who sent wrong tokens lately: IPv4 addresses and IPv6 /64s in a table of fixed size, where a new
 * one takes the place of another. Zero-initialise; seed may be random. */
struct gtm_push_guard {
    uint64_t seed;
    struct {
        uint8_t net[8];
        double left; /* wrong tokens that it may still send */
        uint64_t at_ms;
    } slots[GTM_PUSH_GUARD_SLOTS];
};
/* Is a wrong token of this address told apart from the many before it? (401, not 429) */
bool gtm_push__guard_allows(const struct gtm_push_guard *guard, const struct sockaddr *from,
                            uint64_t now_ms);
/* It sent a wrong one. */
void gtm_push__guard_failed(struct gtm_push_guard *guard, const struct sockaddr *from,
                            uint64_t now_ms);

/* --- secrets.c --- */

struct gtm_push_secret {
    uint8_t digest[GTM_PUSH_DIGEST]; /* of the token */
};
/* Starts reading the files that the intent names; what was read before stays until then
 * (and for files that cannot be read). */
void gtm_push__secrets_load(struct gtm_push *push);

/* --- heartbeat.c --- */

struct gtm_push {
    struct gtm_push_opts opts;
    struct health_engine *health;  /* NULL only before the loop runs */
    struct gtm_listener *listener; /* NULL: closed */
    SSL_CTX *tls;                  /* NULL: plain HTTP, or it has had no certificate yet */

    struct gtm_map *secrets; /* monitor → struct gtm_push_secret; NULL: not read yet */
    bool reading, read_again;
    bool *alive; /* false once freed; owned by the job when one runs */

    struct gtm_push_guard guard;
    struct gtm_log_limit log_limit;
    uint64_t up, down, refused[GTM_PUSH_REFUSAL_COUNT], load_errors;
};

#endif
