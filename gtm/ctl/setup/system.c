/* SPDX-License-Identifier: Apache-2.0
 *
 * See system_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/spawn.h"
#include "gtm/ctl/setup/cluster.h"
#include "gtm/ctl/setup/system_int.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_TRIES       100 /* the timer's renewal may be running, which takes a moment */
#define KNOCK_MS         1500
#define OUTPUT_MAX_BYTES (1u << 20) /* the help of mysqld has 200 kB */
#define RUN_ARGV_MAX     16

const char *setup__read(struct setup_plan *plan, const char *path)
{
    struct gtm_error err = {0};
    char *own = NULL;
    int rc = gtm_fs_read_text(path, SETUP_FILE_MAX_BYTES, &own, NULL, &err);
    const char *text = rc == GTM_OK ? setup_text(plan, "%s", own) : NULL;

    if (rc != GTM_OK && rc != GTM_ENOTFOUND)
        setup_refuse(plan, "Check the file, and its owner and mode.", "%s: %s", path, err.text);
    gtm_free(own);
    return text;
}

bool setup__lock(struct setup_plan *plan, const char *folder)
{
    static struct stat held; /* a command may make several plans for one folder */
    struct stat st;

    if (stat(folder, &st) == 0 && st.st_dev == held.st_dev && st.st_ino == held.st_ino)
        return true;
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return setup_refuse(plan, "Check that it exists, and that you may read it.",
                            "cannot open the folder %s: %s", folder, strerror(errno));
    /* A file system without locks is no reason to refuse. */
    for (int i = 0; i < LOCK_TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
            (void)fstat(fd, &held);
            return true;
        }
        (void)poll(NULL, 0, 100);
    }
    close(fd);
    return setup_refuse(plan, "Wait until it has ended, and run this command again.",
                        "another setup command is working in %s", folder);
}

bool setup__lock_host(struct setup_plan *plan)
{
    struct stat st;

    if (plan->host_locked)
        return true;
    if (geteuid() != 0)
        return setup_refuse(plan, "Run it with sudo.",
                            "this command needs root, also for a dry run");
    if (access("/run/systemd/system", F_OK) != 0)
        return setup_refuse(plan, "Without systemd, set the host up by hand: see gtmd(8).",
                            "this host does not run systemd");
    if (stat(SETUP_ETC, &st) != 0)
        return setup_refuse(plan, "Install the package gtm-node on this host.",
                            "there is no folder " SETUP_ETC);
    if ((st.st_mode & S_IXOTH) == 0)
        return setup_refuse(
            plan, "Let them pass through it: chmod o+x " SETUP_ETC,
            "etcd and the database agent could not reach their files in " SETUP_ETC);
    plan->host_locked = setup__lock(plan, SETUP_ETC);
    return plan->host_locked;
}

/* ---- programs ---- */

/* Returns false at the end of the pipe. */
static bool drain(int fd, struct gtm_buf *out)
{
    char chunk[4096];
    ssize_t n;

    while ((n = read(fd, chunk, sizeof(chunk))) > 0)
        if (out->len < OUTPUT_MAX_BYTES)
            gtm_buf_add(out, chunk, (size_t)n);
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

/* Until the child ends, not its pipes: a server that it has started may hold them open. */
static bool collect(const struct gtm_spawned *child, uint64_t timeout_ms, struct gtm_buf said[2])
{
    struct pollfd fds[] = {{.fd = child->out, .events = POLLIN},
                           {.fd = child->err, .events = POLLIN},
                           {.fd = child->pidfd, .events = POLLIN}};
    uint64_t end_ms = gtm_mono_ms(gtm_clock_system()) + timeout_ms;

    while (fds[2].revents == 0 && gtm_mono_ms(gtm_clock_system()) < end_ms) {
        (void)poll(fds, 3, 200);
        for (size_t i = 0; i < 2; i++)
            if (fds[i].fd >= 0 && !drain(fds[i].fd, &said[i]))
                fds[i].fd = -1;
    }
    return fds[2].revents != 0;
}

bool setup__run(struct setup_plan *plan, const char *const *argv, uint64_t timeout_ms,
                const char **ret_output)
{
    /* env searches the PATH, and leaves a working folder that the user postgres may not enter. */
    const char *words[RUN_ARGV_MAX] = {"env", "-C", "/"};
    const char *const environment[] = {GTM_SPAWN_PATH, "LC_ALL=C.UTF-8", NULL};
    struct gtm_buf said[2] = {0};
    struct gtm_spawned child;

    for (size_t i = 0; argv[i] != NULL && i + 4 < RUN_ARGV_MAX; i++)
        words[i + 3] = argv[i];
    int error = gtm_spawn("/usr/bin/env", (char *const *)(uintptr_t)words,
                          (char *const *)(uintptr_t)environment, false, &child);
    if (error != 0) {
        *ret_output = strerror(error);
        return false;
    }
    bool ended = collect(&child, timeout_ms, said);
    int status = gtm_spawn_reap(child.pid);
    struct gtm_buf *shown = &said[status != 0 && said[1].len > 0];
    while (shown->len > 0 && shown->data[shown->len - 1] == '\n')
        shown->len--;
    *ret_output = !ended ? "it did not end in time"
                  : status != 0 && shown->len == 0
                      ? setup_text(plan, "it ended with status %d", status)
                      : setup_text(plan, "%.*s", (int)shown->len, shown->len ? shown->data : "");
    close(child.out);
    close(child.err);
    close(child.pidfd);
    gtm_buf_fini(&said[0]);
    gtm_buf_fini(&said[1]);
    return ended && status == 0;
}

struct setup_unit setup__unit(struct setup_plan *plan, const char *name)
{
    const char *const argv[] = {"systemctl", "show",
                                "--property=LoadState,ActiveState,UnitFileState", name, NULL};
    const char *said;

    if (!setup__run(plan, argv, SETUP_LOOK_MS, &said))
        setup_refuse(plan, "Check that systemctl works.", "cannot ask systemd about %s: %s", name,
                     said);
    return (struct setup_unit){.installed = strstr(said, "LoadState=loaded") != NULL,
                               .enabled = strstr(said, "UnitFileState=enabled") != NULL,
                               .running = strstr(said, "ActiveState=activ") != NULL ||
                                          strstr(said, "=reloading") != NULL};
}

/* ---- sockets ---- */

union place {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static socklen_t make_place(const char *address, unsigned port, union place *ret)
{
    memset(ret, 0, sizeof(*ret));
    if (inet_pton(AF_INET, address, &ret->v4.sin_addr) == 1) {
        ret->v4.sin_family = AF_INET;
        ret->v4.sin_port = htons((uint16_t)port);
        return sizeof(ret->v4);
    }
    (void)inet_pton(AF_INET6, address, &ret->v6.sin6_addr);
    ret->v6.sin6_family = AF_INET6;
    ret->v6.sin6_port = htons((uint16_t)port);
    return sizeof(ret->v6);
}

int setup__can_bind(const char *address, unsigned port, int type)
{
    union place at;
    socklen_t len = make_place(address, port, &at);
    int fd = socket(at.any.sa_family, type | SOCK_CLOEXEC, 0), on = type == SOCK_STREAM;

    if (fd < 0)
        return errno;
    /* A connection that is still closing does not keep a server from its port. */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    int error = bind(fd, &at.any, len) == 0 ? 0 : errno;
    close(fd);
    return error;
}

const char *setup__source_address(struct setup_plan *plan, const char *to)
{
    char text[INET6_ADDRSTRLEN];
    union place at;
    socklen_t len = make_place(to, SETUP_PEER_PORT, &at);
    int family = at.any.sa_family, fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return NULL;
    bool found = connect(fd, &at.any, len) == 0 && getsockname(fd, &at.any, &len) == 0 &&
                 inet_ntop(family, family == AF_INET ? (void *)&at.v4.sin_addr : &at.v6.sin6_addr,
                           text, sizeof(text)) != NULL;
    close(fd);
    return found ? setup_text(plan, "%s", text) : NULL;
}

enum setup_port setup__knock(const char *address, unsigned port, unsigned *ret_round_trip_ms)
{
    union place at;
    socklen_t len = make_place(address, port, &at), error_len = sizeof(int);
    int fd = socket(at.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    uint64_t start_ms = gtm_mono_ms(gtm_clock_system());

    if (ret_round_trip_ms != NULL)
        *ret_round_trip_ms = 0;
    if (fd < 0)
        return SETUP_SILENT;
    int error = connect(fd, &at.any, len) == 0 ? 0 : errno;
    if (error == EINPROGRESS &&
        poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, KNOCK_MS) == 1)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &error_len);
    if (ret_round_trip_ms != NULL)
        *ret_round_trip_ms = (unsigned)(gtm_mono_ms(gtm_clock_system()) - start_ms);
    close(fd);
    return error == 0 ? SETUP_OPEN : error == ECONNREFUSED ? SETUP_CLOSED : SETUP_SILENT;
}
