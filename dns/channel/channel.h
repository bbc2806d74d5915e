/* SPDX-License-Identifier: Apache-2.0
 *
 * Sends DNS queries to resolvers with c-ares, on an event loop. c-ares chooses ports and ids,
 * ignores replies to other queries, and repeats a truncated query over TCP. Names are absolute, and
 * nothing is cached. Call all functions on the loop's thread.
 */
#ifndef GTM_DNS_CHANNEL_CHANNEL_H
#define GTM_DNS_CHANNEL_CHANNEL_H

#include "gtm/base/buf.h"
#include "gtm/base/loop.h"

/* c-ares 1.28 deprecates the calls that take and give messages in wire format. Callers need that
 * format, which the node's own zones answer in too, and Debian 12 has no other calls. */
#define CARES_NO_DEPRECATED
#include <ares.h>

struct dns_channel;
struct dns_channel_opts {
    const char *servers; /* "ADDRESS:PORT", with commas between them; NULL = those of resolv.conf */
    int flags;           /* ARES_FLAG_* */
    /* Each round over the servers waits up to twice as long as the last. After a channel's third
     * reply, c-ares 1.32 and later go by the measured times instead, down to 250 ms. */
    int first_try_ms;
    int tries;
};

/* Returns NULL if c-ares cannot be set up. */
struct dns_channel *dns_channel_open(struct gtm_loop *loop, const struct dns_channel_opts *opts);
/* Ends the open queries with ARES_EDESTRUCTION. Never call it from their callbacks. NULL is fine.
 */
void dns_channel_close(struct dns_channel *channel);
/* Appends the channel's servers, except the first `skip`, in the form of `opts.servers`. */
void dns_channel_servers(const struct dns_channel *channel, size_t skip, struct gtm_buf *out);
/* Calls `done` exactly once, perhaps before it returns. `done` may send another query. c-ares
 * reports every failure of a socket as ARES_ECONNREFUSED; errno then has the cause, or is 0. */
void dns_channel_query(struct dns_channel *channel, const char *name, uint16_t type,
                       ares_callback done, void *ctx);

#endif
