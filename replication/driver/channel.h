/* SPDX-License-Identifier: Apache-2.0
 *
 * A connection between two agents of a database cluster: TLS 1.3 with a pre-shared key (RFC 8446,
 * 2.2), so each end proves that it knows the replication password. It carries a log voter's WAL,
 * and MariaDB's copies. Calls block, and return false on failure with the cause in channel->err. A
 * channel or a listener is used by one thread at a time.
 */
#ifndef GTM_REPLICATION_DRIVER_CHANNEL_H
#define GTM_REPLICATION_DRIVER_CHANNEL_H

#include "gtm/base/sha.h"
#include "replication/driver/driver.h"

#define REPL_HANDSHAKE_MS 5000u

/* The pre-shared key of a channel. The caller wipes it after use. */
struct repl_channel_key {
    const char *purpose; /* static; the key's identity in the handshake */
    char derived[GTM_SHA256_HEX_BYTES];
};
/* Derives the key for one purpose and database. Returns false, with err, if password is NULL or
 * memory is short. */
bool repl_channel_derive_key(const char *purpose, uint64_t system_id, const char *password,
                             struct repl_channel_key *ret, struct gtm_error *err);

/* One connection. The caller zeroes it and sets the first three fields, which it may change between
 * calls. */
struct repl_channel {
    const atomic_bool *cancel; /* ends a call soon, as a failure; may be NULL */
    unsigned timeout_ms;       /* of each call */
    struct gtm_error *err;     /* gets the cause of a failure; may be NULL */
    struct ssl_st *tls;        /* NULL = it is closed */
    char peer[64];             /* the address that an accepted connection came from */
};
/* Opens a closed channel, trying each address of the host. The error is GTM_EDENIED if something
 * answers there, but not with this key. */
bool repl_channel_connect(struct repl_channel *channel, const char *host, unsigned port,
                          const struct repl_channel_key *key);
/* Sends all of the data over an open channel. */
bool repl_channel_send(struct repl_channel *channel, const void *data, size_t len);
/* Waits for data on an open channel. Returns how much it has read, or 0 when the connection has
 * ended or failed. */
size_t repl_channel_receive(struct repl_channel *channel, void *out, size_t bytes);
/* Closes the channel, unless it is closed already. */
void repl_channel_close(struct repl_channel *channel);

/* Returns a listening socket, or -1 with errno. The host's own address is not known behind NAT, or
 * if `host` is a name and resolves_names is false. The socket then listens on all interfaces, and
 * *ret_everywhere is set. With port 0 it is only bound. */
int repl_channel_listen(const char *host, unsigned port, bool resolves_names, bool *ret_everywhere);
/* Returns a listener that owns that socket, and has a copy of the key. Returns NULL if fd is -1, or
 * memory is short; fd is closed then. */
struct repl_listener *repl_listener_new(int fd, const struct repl_channel_key *key);
/* Opens the closed `channel` for the next peer that proves the key within channel->timeout_ms. All
 * handshakes go on side by side, so connections that say nothing, as those of a port scanner, hold
 * nobody up. */
bool repl_listener_accept(struct repl_listener *listener, struct repl_channel *channel);
/* Closes the socket and frees the listener, which may be NULL. Accepted channels stay open. */
void repl_listener_free(struct repl_listener *listener);

#endif
