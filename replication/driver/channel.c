/* SPDX-License-Identifier: Apache-2.0
 *
 * See channel.h.
 */
#include "replication/driver/channel.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS          20
#define IDLE_MS          100
#define PENDING_MAX      64u /* unfinished handshakes; a further one replaces the oldest */
#define PENDING_EACH_MAX 8u  /* of those, from one address */
#define LOGS_PER_MINUTE  6u

struct repl_listener {
    int fd;
    struct repl_channel_key key;
    struct pending {
        struct repl_channel channel;
        uint64_t since_ms;
    } pending[PENDING_MAX]; /* the oldest first */
    size_t count;
    struct gtm_log_limit refusals;
};

/* --- TLS --- */

bool repl_channel_derive_key(const char *purpose, uint64_t system_id, const char *password,
                             struct repl_channel_key *ret, struct gtm_error *err)
{
    char context[128];
    snprintf(context, sizeof(context), "%s %" PRIu64 " ", purpose, system_id);
    *ret = (struct repl_channel_key){.purpose = purpose};
    if (!password)
        return !gtm_error_set(
            err, GTM_ESTATE,
            "the replication password is not known yet: see whether the agent reaches etcd");
    return gtm_sha256_hex2(context, strlen(context), password, strlen(password), ret->derived) ||
           !gtm_error_nomem(err);
}

static unsigned find_key(SSL *tls, const char *identity, unsigned char *out, unsigned bytes)
{
    const struct repl_channel_key *key = SSL_get_app_data(tls);
    const char *secret = identity && strcmp(identity, key->purpose) == 0 ? key->derived : "";
    size_t len = strnlen(secret, bytes);
    memcpy(out, secret, len);
    return (unsigned)len;
}

static unsigned offer_key(SSL *tls, const char *hint, char *identity, unsigned identity_bytes,
                          unsigned char *out, unsigned bytes)
{
    const struct repl_channel_key *key = SSL_get_app_data(tls);
    (void)hint;
    snprintf(identity, identity_bytes, "%s", key->purpose);
    return find_key(tls, identity, out, bytes);
}

/* Takes fd. No certificate is trusted or offered, so only the key can complete the handshake. */
static bool begin_tls(struct repl_channel *channel, int fd, const struct repl_channel_key *key,
                      int verify)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    SSL *tls = ctx ? SSL_new(ctx) : NULL;
    SSL_CTX_free(ctx);
    if (!tls || !SSL_set_fd(tls, fd) || !SSL_set_app_data(tls, key) ||
        !SSL_set_min_proto_version(tls, TLS1_3_VERSION) ||
        !SSL_set_ciphersuites(tls, "TLS_AES_128_GCM_SHA256") || !SSL_set_num_tickets(tls, 0)) {
        SSL_free(tls);
        close(fd);
        return !gtm_error_nomem(channel->err);
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    SSL_set_verify(tls, verify, NULL);
    SSL_set_psk_server_callback(tls, find_key);
    SSL_set_psk_client_callback(tls, offer_key);
    channel->tls = tls;
    return true;
}

void repl_channel_close(struct repl_channel *channel)
{
    if (channel->tls)
        close(SSL_get_fd(channel->tls));
    SSL_free(channel->tls);
    channel->tls = NULL;
}

/* Comes before each call of OpenSSL, whose result is unclear while older errors are queued. */
static bool may_continue(const struct repl_channel *channel, uint64_t since_ms)
{
    ERR_clear_error();
    if (channel->cancel && atomic_load(channel->cancel))
        return !gtm_error_set(channel->err, GTM_ETIMEOUT, "the connection was broken off");
    return gtm_boot_ms() - since_ms < channel->timeout_ms ||
           !gtm_error_set(channel->err, GTM_ETIMEOUT,
                          "it does not answer: let this host reach that port");
}

static struct pollfd poll_entry(const SSL *tls)
{
    return (struct pollfd){SSL_get_fd(tls), SSL_want_write(tls) ? POLLOUT : POLLIN, 0};
}

/* After a call of OpenSSL that has not succeeded. True: repeat it. */
static bool await_retry(const struct repl_channel *channel, int wait_ms)
{
    int why = SSL_get_error(channel->tls, -1);
    struct pollfd fd = poll_entry(channel->tls);
    ERR_clear_error();
    if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE)
        return !gtm_error_set(channel->err, GTM_EUNREACHABLE, "the connection has ended");
    poll(&fd, 1, wait_ms);
    return true;
}

bool repl_channel_send(struct repl_channel *channel, const void *data, size_t len)
{
    uint64_t since_ms = gtm_boot_ms();
    size_t sent = 0;
    while (may_continue(channel, since_ms) && !SSL_write_ex(channel->tls, data, len, &sent))
        if (!await_retry(channel, POLL_MS))
            return false;
    return sent == len;
}

size_t repl_channel_receive(struct repl_channel *channel, void *out, size_t bytes)
{
    uint64_t since_ms = gtm_boot_ms();
    size_t len = 0;
    while (may_continue(channel, since_ms) && !SSL_read_ex(channel->tls, out, bytes, &len))
        if (!await_retry(channel, POLL_MS))
            return 0;
    return len;
}

/* --- connecting --- */

static int resolve(const char *host, unsigned port, int flags, struct addrinfo **ret)
{
    const struct addrinfo hints = {.ai_flags = flags | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    char service[16];
    snprintf(service, sizeof(service), "%u", port);
    return getaddrinfo(host, service, &hints, ret);
}

/* Returns 0 or the error's code. The handshake's first write waits for the TCP connection. */
static int connect_to(struct repl_channel *channel, const struct addrinfo *to,
                      const struct repl_channel_key *key)
{
    uint64_t since_ms = gtm_boot_ms();
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && !begin_tls(channel, fd, key, SSL_VERIFY_PEER))
        return GTM_ENOMEM;
    bool ok = fd >= 0 && (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS);
    int error = errno;
    for (; ok && may_continue(channel, since_ms); ok = await_retry(channel, POLL_MS)) {
        if (SSL_connect(channel->tls) == 1)
            return 0;
        error = errno;
    }
    bool reached = fd >= 0 && BIO_number_written(SSL_get_wbio(channel->tls));
    repl_channel_close(channel);
    if (ok)
        return GTM_ETIMEOUT;
    if (reached)
        return gtm_error_set(channel->err, GTM_EDENIED,
                             "what answers there is no agent of this database cluster");
    return gtm_error_set(channel->err, GTM_EUNREACHABLE, "%s: let this host reach that port",
                         strerror(error));
}

bool repl_channel_connect(struct repl_channel *channel, const char *host, unsigned port,
                          const struct repl_channel_key *key)
{
    struct addrinfo *all;
    int rc = resolve(host, port, 0, &all);
    if (rc)
        return !gtm_error_set(channel->err, GTM_EUNREACHABLE, "%s", gai_strerror(rc));
    for (const struct addrinfo *to = all; to && !channel->tls; to = to->ai_next)
        connect_to(channel, to, key);
    freeaddrinfo(all);
    return channel->tls != NULL;
}

/* --- listening --- */

static int listen_on(const char *host, unsigned port, int flags)
{
    struct addrinfo *at;
    if (resolve(host, port, flags, &at) != 0) {
        errno = EADDRNOTAVAIL;
        return -1;
    }
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool ok = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
              (at->ai_family != AF_INET6 ||
               setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int)) == 0) &&
              bind(fd, at->ai_addr, at->ai_addrlen) == 0 && (!port || listen(fd, SOMAXCONN) == 0);
    int error = errno == EAFNOSUPPORT ? EADDRNOTAVAIL : errno;
    freeaddrinfo(at);
    if (!ok && fd >= 0)
        close(fd);
    errno = error;
    return ok ? fd : -1;
}

int repl_channel_listen(const char *host, unsigned port, bool resolves_names, bool *ret_everywhere)
{
    int fd = listen_on(host, port, resolves_names ? 0 : AI_NUMERICHOST);
    *ret_everywhere = fd < 0 && errno == EADDRNOTAVAIL;
    if (*ret_everywhere)
        fd = listen_on("::", port, AI_NUMERICHOST);
    return fd < 0 && errno == EADDRNOTAVAIL ? listen_on("0.0.0.0", port, AI_NUMERICHOST) : fd;
}

struct repl_listener *repl_listener_new(int fd, const struct repl_channel_key *key)
{
    struct repl_listener *listener = fd < 0 ? NULL : gtm_calloc(1, sizeof(*listener));
    if (listener)
        *listener = (struct repl_listener){.fd = fd, .key = *key};
    else
        gtm_fs_close(fd);
    return listener;
}

static void drop_pending(struct repl_listener *listener, size_t i)
{
    struct pending *at = &listener->pending[i];
    repl_channel_close(&at->channel);
    memmove(at, at + 1, (--listener->count - i) * sizeof(*at));
}

/* Ends the oldest connection that has sent nothing, or else the oldest. An agent's handshake takes
 * a round trip, in which many silent ones can come. peer is NULL for any address. */
static void evict_pending(struct repl_listener *listener, const char *peer)
{
    size_t chosen = 0;
    bool silent = false;
    for (size_t i = listener->count; i-- > 0;) {
        const struct repl_channel *channel = &listener->pending[i].channel;
        bool this_one = BIO_number_read(SSL_get_rbio(channel->tls)) == 0;
        if ((!peer || strcmp(channel->peer, peer) == 0) && (this_one || !silent)) {
            chosen = i;
            silent = this_one;
        }
    }
    drop_pending(listener, chosen);
}

static void accept_pending(struct repl_listener *listener)
{
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);
    struct repl_channel channel = {.timeout_ms = REPL_HANDSHAKE_MS};
    int fd = accept4(listener->fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 && errno != EAGAIN) /* out of descriptors, and the socket stays readable */
        poll(NULL, 0, IDLE_MS);
    if (fd < 0 || !begin_tls(&channel, fd, &listener->key, SSL_VERIFY_NONE))
        return;
    getnameinfo((struct sockaddr *)&from, len, channel.peer, sizeof(channel.peer), NULL, 0,
                NI_NUMERICHOST);
    size_t same = 0;
    for (size_t i = 0; i < listener->count; i++)
        same += strcmp(listener->pending[i].channel.peer, channel.peer) == 0;
    if (same == PENDING_EACH_MAX || listener->count == PENDING_MAX)
        evict_pending(listener, same == PENDING_EACH_MAX ? channel.peer : NULL);
    listener->pending[listener->count++] = (struct pending){channel, gtm_boot_ms()};
}

/* Takes the next step of a handshake. Checks of the port send nothing, and are not logged. */
static void advance_handshake(struct repl_listener *listener, size_t i, struct repl_channel *ret)
{
    struct repl_channel *channel = &listener->pending[i].channel;
    uint64_t held_back = 0;
    if (SSL_accept(channel->tls) == 1) {
        memcpy(ret->peer, channel->peer, sizeof(ret->peer));
        ret->tls = channel->tls;
        channel->tls = NULL;
    } else if (await_retry(channel, 0)) {
        return;
    } else if (BIO_number_read(SSL_get_rbio(channel->tls)) &&
               gtm_log_allow(&listener->refusals, gtm_boot_ms(), LOGS_PER_MINUTE, &held_back)) {
        gtm_log(GTM_LOG_WARN, "agent", "the agent has refused a connection without its key",
                gtm_kv_str("to", listener->key.purpose), gtm_kv_str("from", channel->peer),
                gtm_kv_int("held_back", held_back));
    }
    drop_pending(listener, i);
}

bool repl_listener_accept(struct repl_listener *listener, struct repl_channel *channel)
{
    struct pollfd fds[1 + PENDING_MAX] = {{listener->fd, POLLIN, 0}};
    for (uint64_t since_ms = gtm_boot_ms(); !channel->tls && may_continue(channel, since_ms);) {
        for (size_t i = 0; i < listener->count; i++)
            fds[1 + i] = poll_entry(listener->pending[i].channel.tls);
        poll(fds, 1 + listener->count, IDLE_MS);
        /* From the end, since those after a dropped one move up. */
        for (size_t i = listener->count; i-- > 0 && !channel->tls;) {
            if (!may_continue(&listener->pending[i].channel, listener->pending[i].since_ms))
                drop_pending(listener, i);
            else if (fds[1 + i].revents)
                advance_handshake(listener, i, channel);
        }
        if (fds[0].revents)
            accept_pending(listener);
    }
    return channel->tls != NULL;
}

void repl_listener_free(struct repl_listener *listener)
{
    if (!listener)
        return;
    while (listener->count)
        drop_pending(listener, 0);
    close(listener->fd);
    explicit_bzero(&listener->key, sizeof(listener->key));
    gtm_free(listener);
}
