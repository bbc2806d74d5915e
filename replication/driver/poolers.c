/* SPDX-License-Identifier: Apache-2.0
 *
 * What the drivers of poolers and proxies share. See pooler_driver.h.
 */
#include "replication/driver/pooler_driver.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/utf8.h"
#include "gtm/model/tables/node.h"
#include "gtm/reach/reach.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define PROBE_MS 4000u
#define RETRY_MS 1000u

struct repl_pooler_driver *repl_pooler_open(const struct repl_pooler_opts *opts)
{
    if (opts->proxy && opts->proxy->pooling == GTM_POOLING_TRANSACTION)
        return repl_pgbouncer_proxy_open(opts);
    return opts->proxy ? repl_haproxy_open(opts) : repl_pgbouncer_open(opts);
}

int repl_proxy_choose_reader(const struct repl_pooler_opts *opts, uint32_t readers, int current)
{
    unsigned sum = 0;
    if (!readers || (readers & repl_bit(current)))
        return readers ? current : REPL_NOBODY;
    for (const char *at = opts->pause_file; *at; at++)
        sum += (unsigned char)*at;
    for (sum %= (unsigned)__builtin_popcount(readers); sum; sum--)
        readers &= readers - 1;
    return __builtin_ctz(readers);
}

/* Both return a socket that does not block, and is connecting; or -1. */
static int connect_socket(const struct sockaddr *to, socklen_t len, int type)
{
    int fd = socket(to->sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, to, len) == 0 || errno == EINPROGRESS)
        return fd;
    gtm_fs_close(fd);
    return -1;
}

static int connect_member(const struct repl_member *member, int type)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = type};
    struct addrinfo *to;
    char service[8];
    snprintf(service, sizeof(service), "%u", member->port);
    if (getaddrinfo(repl_client_address(member), service, &hints, &to) != 0)
        return -1;
    int fd = connect_socket(to->ai_addr, to->ai_addrlen, type);
    freeaddrinfo(to);
    return fd;
}

static bool send_probe(int fd, const struct repl_spec *spec)
{
    static const char startup[] = "\0\0\0\x2a\0\3\0\0user\0gtm_probe\0database\0postgres\0";
    static const char ping[] = "PING\r\n";
    if (repl_traits(spec)->wants_login)
        return gtm_reach_send_login(fd);
    return repl_traits(spec)->libpq ? send(fd, startup, sizeof(startup), MSG_NOSIGNAL) > 0
                                    : send(fd, ping, strlen(ping), MSG_NOSIGNAL) > 0;
}

/* Returns the server's refusal, or NULL if it takes clients. To turn down gtm_probe is no refusal.
 */
static const char *refusal_in(const char *reply, size_t len, const struct repl_spec *spec)
{
    if (repl_traits(spec)->wants_login)
        return reply[4] == '\xff' ? reply + 7 : NULL;
    if (!repl_traits(spec)->libpq)
        return reply[0] == '-' && strncmp(reply, "-NO", 3) != 0 ? reply + 1 : NULL;
    size_t fields = len > 5 ? len - 5 : 0;
    const char *state = memmem(reply + 5, fields, "\0C", 2),
               *text = memmem(reply + 5, fields, "\0M", 2);
    if (reply[0] != 'E' ||
        (state && (strncmp(state + 2, "28", 2) == 0 || strncmp(state + 2, "3D", 2) == 0)))
        return NULL;
    return text ? text + 2 : reply + 1;
}

/* Returns whether the try is over. MySQL counts an error unless it ends the connection itself. */
static bool advance_probe(struct repl_proxy_probe *probe, const struct repl_spec *spec)
{
    if (!probe->sent && poll(&(struct pollfd){.fd = probe->fd, .events = POLLOUT}, 1, 0) != 1)
        return false;
    if (!probe->sent && !(probe->sent = send_probe(probe->fd, spec)))
        return true;
    ssize_t count;
    while ((count = recv(probe->fd, probe->reply + probe->len,
                         sizeof(probe->reply) - 1 - probe->len, 0)) > 0)
        probe->len += (size_t)count;
    return count == 0 || errno != EAGAIN || (probe->len && !repl_traits(spec)->wants_login);
}

/* pgbouncer would answer by itself. A server with TLS only, or of the owner's own driver, may not
 * answer at all, so that only a direct connection tells it from one that cannot be reached. */
bool repl_proxy_probe(struct repl_proxy_probe *probe, const struct gtm_node_proxy *proxy,
                      const struct repl_spec *spec, int primary, uint64_t now_ms)
{
    bool may_be_mute = !repl_traits(spec)->libpq && !repl_traits(spec)->wants_login;
    if (!probe->open && (probe->passed || (probe->began_ms && now_ms - probe->began_ms < RETRY_MS)))
        return probe->passed;
    if (!probe->open) {
        probe->direct |= proxy->pooling == GTM_POOLING_TRANSACTION || spec->driver == REPL_EXEC;
        probe->fd = probe->direct ? connect_member(&spec->members[primary], SOCK_STREAM)
                                  : connect_socket((const struct sockaddr *)&proxy->listen.addr,
                                                   proxy->listen.addr_len, SOCK_STREAM);
        probe->began_ms = now_ms;
        probe->open = true;
    }
    if (probe->fd >= 0 && !advance_probe(probe, spec) &&
        !(probe->sent && spec->driver == REPL_EXEC) && now_ms - probe->began_ms < PROBE_MS)
        return false;
    const char *refusal =
        probe->len && spec->driver != REPL_EXEC ? refusal_in(probe->reply, probe->len, spec) : NULL;
    struct repl_proxy_probe next = {.began_ms = probe->began_ms,
                                    .direct = may_be_mute && !probe->len && !probe->direct};
    next.passed = probe->len ? !refusal : may_be_mute && probe->direct && probe->sent;
    gtm_utf8_format(next.why, sizeof(next.why), "%s %s%.*s", spec->members[primary].name,
                    refusal ? "refuses the proxy's host: "
                            : "does not answer the proxy's host: check the firewalls on the way",
                    refusal ? (int)strcspn(refusal, "\r\n") : 0, refusal ? refusal : "");
    repl_proxy_probe_reset(probe);
    *probe = next;
    return probe->passed;
}

void repl_proxy_probe_reset(struct repl_proxy_probe *probe)
{
    if (probe->open)
        gtm_fs_close(probe->fd);
    *probe = (struct repl_proxy_probe){0};
}

void repl_proxy_source_address(const struct repl_member *member, char out[REPL_NAME_BYTES])
{
    struct sockaddr_storage own;
    socklen_t len = sizeof(own);
    int fd = connect_member(member, SOCK_DGRAM); /* sends nothing */
    if (fd < 0 || getsockname(fd, (struct sockaddr *)&own, &len) != 0 ||
        getnameinfo((struct sockaddr *)&own, len, out, REPL_NAME_BYTES, NULL, 0, NI_NUMERICHOST) !=
            0)
        out[0] = '\0';
    gtm_fs_close(fd);
}

int repl_proxy_write(const char *path, struct gtm_buf *text, bool *changed, struct gtm_error *err)
{
    char *old = NULL;
    size_t len = 0;
    int rc = text->failed ? gtm_error_nomem(err) : GTM_OK;
    if (!rc && (gtm_fs_read(path, text->len + 1, &old, &len, NULL) || len != text->len ||
                (len && memcmp(old, text->data, len) != 0))) {
        rc = gtm_fs_write_atomic(path, text->data, text->len, 0600, err);
        if (rc)
            gtm_error_wrap(err, "let the agent write the proxy's files");
        else if (changed)
            *changed = true;
    }
    gtm_free(old);
    gtm_buf_fini(text);
    return rc;
}
