/* SPDX-License-Identifier: Apache-2.0
 *
 * Connecting. See connect.h.
 */
#include "health/probe/connect.h"

#include "health/probe/spec.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define KEEPALIVE_S 5
#define PATIENCE_MS 60000

static int open_socket(const struct health_spec *spec, int type, int option, int value, int *ret_fd)
{
    int fd = socket(spec->addr.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if (type == SOCK_STREAM)
        setsockopt(fd, IPPROTO_TCP, option, &value, sizeof(value));
    if (connect(fd, (const struct sockaddr *)&spec->addr, spec->addr_len) != 0 &&
        errno != EINPROGRESS && errno != EINTR) {
        int os_error = errno;
        close(fd);
        return os_error;
    }
    *ret_fd = fd;
    return 0;
}

int health_connect(const struct health_spec *spec, int type, int *ret_fd)
{
    return open_socket(spec, type, TCP_NODELAY, 1, ret_fd);
}

int health_connect_for_request(const struct health_spec *spec, int *ret_fd)
{
    return open_socket(spec, SOCK_STREAM, TCP_QUICKACK, 0, ret_fd);
}

void health_connect_acknowledge(int fd)
{
    int one = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &one, sizeof(one));
}

static bool connected_to_itself(int fd)
{
    struct sockaddr_storage here, there;
    socklen_t here_len = sizeof(here), there_len = sizeof(there);
    memset(&here, 0, sizeof(here));
    memset(&there, 0, sizeof(there));
    if (getsockname(fd, (struct sockaddr *)&here, &here_len) != 0 ||
        getpeername(fd, (struct sockaddr *)&there, &there_len) != 0)
        return false;
    return here_len == there_len && memcmp(&here, &there, here_len) == 0;
}

int health_connected(int fd)
{
    int os_error = 0;
    socklen_t len = sizeof(os_error);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &os_error, &len) != 0)
        os_error = errno;
    return os_error == 0 && connected_to_itself(fd) ? ECONNREFUSED : os_error;
}

bool health_connect_is_made(int fd)
{
    struct sockaddr_storage there;
    return getpeername(fd, (struct sockaddr *)&there, &(socklen_t){sizeof(there)}) == 0 &&
           health_connected(fd) == 0;
}

void health_connect_keep_alive(int fd)
{
    int one = 1, seconds = KEEPALIVE_S, limit_ms = 3 * KEEPALIVE_S * 1000;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, sizeof(limit_ms));
}

uint64_t health_connect_patience_ms(uint64_t silent_ms)
{
    return PATIENCE_MS + silent_ms;
}
