/* SPDX-License-Identifier: Apache-2.0
 *
 * What the drivers of poolers and proxies share. See pooler_driver.h.
 */
#include "replication/driver/pooler_driver.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/model/tables/node.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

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

/* Returns a socket that does not block, and is connecting; or -1. */
static int connect_to(const char *address, unsigned port, int type)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = type};
    struct addrinfo *to;
    char service[8];
    snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(address, service, &hints, &to) != 0)
        return -1;
    int fd = socket(to->ai_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) {
        gtm_fs_close(fd);
        fd = -1;
    }
    freeaddrinfo(to);
    return fd;
}

void repl_proxy_source_address(const struct repl_member *member, char out[REPL_NAME_BYTES])
{
    struct sockaddr_storage own;
    socklen_t len = sizeof(own);
    int fd = connect_to(repl_client_address(member), member->port, SOCK_DGRAM); /* sends nothing */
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
