/* SPDX-License-Identifier: Apache-2.0
 *
 * See unit.h.
 */
#include "replication/driver/unit.h"

#include "gtm/base/clock.h"
#include "gtm/base/fs.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define SOCKET_VARIABLE "GTM_UNIT_SOCKET"
#define RESTART_MS      10000u
#define CONNECT_MS      10
#define POLL_MS         5
#define DELETED         " (deleted)"

bool repl_unit_of(pid_t pid, char out[REPL_UNIT_BYTES])
{
    char text[PATH_MAX];
    const char *end = strstr(repl_process_read(pid, "cgroup", text, sizeof(text)), ".service\n");
    const char *slash = end ? memrchr(text, '/', (size_t)(end - text)) : NULL;
    return slash && strncmp(slash, "/gtm-", strlen("/gtm-")) != 0 &&
           snprintf(out, REPL_UNIT_BYTES, "%.*s.service", (int)(end - slash - 1), slash + 1) <
               REPL_UNIT_BYTES;
}

bool repl_unit_has_helper(void)
{
    const char *path = getenv(SOCKET_VARIABLE);
    return path && access(path, W_OK) == 0;
}

/* Returns the connection, which the helper closes when it has finished; or -1. */
static int ask_helper(const char *verb, const char *unit)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char line[2 * REPL_UNIT_BYTES];
    const char *path = getenv(SOCKET_VARIABLE);
    size_t len = (size_t)snprintf(line, sizeof(line), "%s %s\n", verb, unit);
    if (!path || strlen(path) >= sizeof(to.sun_path) || len >= sizeof(line))
        return -1;
    memcpy(to.sun_path, path, strlen(path));
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
                   send(fd, line, len, MSG_NOSIGNAL) == (ssize_t)len))
        return fd;
    close(fd);
    return -1;
}

bool repl_unit_restart(const char *unit, bool (*is_done)(void *ctx), void *ctx)
{
    struct pollfd answer = {.fd = ask_helper("restart", unit), .events = POLLIN};
    uint64_t end_ms = gtm_boot_ms() + RESTART_MS;
    bool done = false;
    if (answer.fd < 0)
        return false;
    for (bool ended = false; !ended && !done; done = is_done(ctx))
        ended = poll(&answer, 1, POLL_MS) > 0 || gtm_boot_ms() > end_ms;
    close(answer.fd);
    return done;
}

void repl_unit_watch(const char *unit)
{
    int fd = ask_helper("watch", unit);
    gtm_fs_close(fd);
}

int repl_port_probe(const char *host, uint16_t port)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *from, *to;
    char service[8];
    snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(host, NULL, &hints, &from) != 0)
        return EINVAL;
    int fd = socket(from->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = EADDRNOTAVAIL;
    if (fd >= 0 && bind(fd, from->ai_addr, from->ai_addrlen) == 0 &&
        getaddrinfo(host, service, &hints, &to) == 0) {
        socklen_t len = sizeof(error);
        error = connect(fd, to->ai_addr, to->ai_addrlen) == 0 ? 0 : errno;
        if (error == EINPROGRESS && poll(&(struct pollfd){fd, POLLOUT, 0}, 1, CONNECT_MS) > 0)
            getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
        freeaddrinfo(to);
    }
    gtm_fs_close(fd);
    freeaddrinfo(from);
    return error;
}

/* The kernel hides the mappings of a server that has a capability from its unit, as MariaDB has. */
static bool is_older_than_program(struct repl_process process, char *out, size_t bytes)
{
    char program[PATH_MAX];
    struct stat file;
    uint64_t age_s = gtm_boot_ms() / 1000 - process.start_ticks / (uint64_t)sysconf(_SC_CLK_TCK);
    int64_t began_s = gtm_wall_ms(gtm_clock_system()) / 1000 - (int64_t)age_s;
    repl_process_read(process.pid, "cmdline", program, sizeof(program));
    snprintf(out, bytes, "%s", basename(program));
    return program[0] == '/' && stat(program, &file) == 0 && file.st_ctime > began_s + 1;
}

/* Shared memory and compiled code count as deleted too, but are not in a folder. */
bool repl_process_is_outdated(struct repl_process process, char *out, size_t bytes)
{
    char line[PATH_MAX + 128];
    bool found = false;
    snprintf(line, sizeof(line), "/proc/%d/maps", process.pid);
    FILE *maps = fopen(line, "re");
    if (!maps)
        return is_older_than_program(process, out, bytes);
    while (!found && fgets(line, sizeof(line), maps)) {
        char *path = strchr(line, '/'), *end = path ? strstr(path, DELETED "\n") : NULL;
        found = end && strstr(line, " r-xp ") && strrchr(path, '/') != path;
        if (found)
            snprintf(out, bytes, "%.*s", (int)(end - strrchr(path, '/') - 1),
                     strrchr(path, '/') + 1);
    }
    fclose(maps);
    return found;
}
