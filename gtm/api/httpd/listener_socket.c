/* SPDX-License-Identifier: Apache-2.0
 *
 * The TCP socket of a listener, and the fault while it cannot be had. See listener.h.
 */
#include "gtm/api/httpd/listener.h"
#include "gtm/base/faults.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#define BACKLOG 1024 /* a full one is an error for who does not block */

int gtm_listener_socket(const struct gtm_listen *at, const char *what, struct gtm_error *err)
{
    int one = 1;
    int fd = socket(at->addr.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
        /* Inherited by what is accepted; without it a kept-alive request waits 40 ms for the
         * client's delayed acknowledgement. */
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
        if (at->addr.ss_family == AF_INET6)
            setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
        if (bind(fd, (const struct sockaddr *)&at->addr, at->addr_len) == 0 &&
            listen(fd, BACKLOG) == 0)
            return fd;
    }
    int e = errno;
    if (fd >= 0)
        close(fd);
    gtm_error_set(err, e == EADDRINUSE ? GTM_EEXIST : gtm_err_from_errno(e), "%s %s: %s", what,
                  at->text, strerror(e));
    return -1;
}

void gtm_listener_tell(struct gtm_faults *faults, const char *name, const char *what,
                       const struct gtm_error *err)
{
    if (!err->code) {
        gtm_faults_clear(faults, name, what);
        return;
    }
    gtm_faults_set(
        faults,
        &(struct gtm_fault){
            .name = name,
            .subject = what,
            .detail = err->text,
            .hint =
                "gtmd opens the port as soon as it is free; ss -lntp shows which program has it",
        });
}
