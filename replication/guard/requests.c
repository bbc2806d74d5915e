/* SPDX-License-Identifier: Apache-2.0
 *
 * The other end of gtm/base/guard_link.c.
 */
#include "replication/guard/guard_int.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define MALFORMED "the watchdog does not know that request: use gtmd and gtm-guard of one version"

enum { VERB, STAMP, DATA, SERVICE, UNTIL, NEEDED, FIELDS };
enum { WATCH_FOR = UNTIL, WATCH_STANDBYS };

static bool parse_number(const char *text, uint64_t *ret)
{
    size_t digits = strspn(text, "0123456789");
    *ret = strtoull(text, NULL, 10);
    return digits && digits <= 20 && !text[digits];
}

static const char *write_armed_file(struct guard *g, bool armed)
{
    if (armed == g->armed)
        return NULL;
    int fd = armed ? openat(g->state_fd, "armed",
                            O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600)
                   : -1;
    bool done = armed ? fd >= 0 && dprintf(fd, "%s", g->data) > 0 && fsync(fd) == 0
                      : unlinkat(g->state_fd, "armed", 0) == 0 || errno == ENOENT;
    const char *error =
        done && fsync(g->state_fd) == 0 ? NULL : guard_error("store its state", "check its disk");
    if (fd >= 0)
        close(fd);
    g->armed = armed ? !error : !done;
    return error;
}

/* Checks and notes the fields that "hold" and "watch" share. */
static const char *accept_request(struct guard *g, const char *const *fields)
{
    uint64_t stamp_ns;
    if (!parse_number(fields[STAMP], &stamp_ns) || fields[DATA][0] != '/')
        return MALFORMED;
    if (stamp_ns <= g->request_ns || stamp_ns > guard_now_ns())
        return "the watchdog ignores a request out of order: run one agent, on the watchdog's "
               "clock";
    if (g->shared->until_ms && *g->data && strcmp(g->data, fields[DATA]) != 0)
        return "the watchdog holds another database: give each member its own";
    g->request_ns = stamp_ns;
    snprintf(g->data, sizeof(g->data), "%s", fields[DATA]);
    snprintf(g->service, sizeof(g->service), "%s", fields[SERVICE]);
    return NULL;
}

static const char *handle_watch(struct guard *g, const char *const *fields)
{
    uint64_t for_ms;
    const char *error =
        parse_number(fields[WATCH_FOR], &for_ms) ? accept_request(g, fields) : MALFORMED;
    if (!error && !guard_set_watch(g, fields[WATCH_STANDBYS], for_ms))
        return MALFORMED;
    error = error ? error : guard_set_deadline(g, 0);
    return error ? error : write_armed_file(g, false);
}

static const char *handle_hold(struct guard *g, const char *const *fields)
{
    uint64_t until_ms, needed;
    if (!parse_number(fields[UNTIL], &until_ms) || !parse_number(fields[NEEDED], &needed))
        return MALFORMED;
    const char *error = accept_request(g, fields);
    if (error)
        return error;
    guard_set_watch(g, "", 0);
    /* The agent hears this answer, says in etcd that it has no guard, and then needs it no more. */
    bool leaves = g->stopping && !g->command;
    if (leaves && !needed)
        until_ms = 0;
    if (g->shared->until_ms == GUARD_PASSED && (!until_ms || until_ms > g->request_ns / 1000000u))
        fputs("gtm-guard: the server may run again\n", stderr);
    error = guard_set_deadline(g, until_ms);
    error = error ? error : write_armed_file(g, until_ms != 0);
    error = error ? error : guard_contain_server(g, true);
    return !error && leaves ? "its watchdog is being stopped: start it again" : error;
}

static const char *handle_request(struct guard *g, int client)
{
    char packet[PATH_MAX];
    const char *fields[FIELDS];
    struct ucred peer;
    socklen_t bytes = sizeof(peer);
    size_t count = 0;
    poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, 500);
    ssize_t len = recv(client, packet, sizeof(packet), MSG_DONTWAIT | MSG_TRUNC);
    if (getsockopt(client, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0 || !peer.pid ||
        (peer.uid && peer.uid != g->owner))
        return "the watchdog serves only its USER, in its own container: run the agent so";
    if (len <= 0 || (size_t)len > sizeof(packet) || packet[len - 1])
        return MALFORMED;
    for (const char *at = packet; at < packet + len; at += strlen(at) + 1) {
        if (count == FIELDS)
            return MALFORMED;
        fields[count++] = at;
    }
    if (count == 1 && strcmp(packet, "ping") == 0)
        return NULL;
    if (count == 1 && strcmp(packet, "enter") == 0)
        return guard_move_to_cgroup(g, peer.pid);
    if (count == FIELDS && strcmp(packet, "watch") == 0)
        return handle_watch(g, fields);
    return count == FIELDS && strcmp(packet, "hold") == 0 ? handle_hold(g, fields) : MALFORMED;
}

const char *guard_listen(const struct guard *g, const char *path, int *ret_fd)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct stat old;
    if (strlen(path) >= sizeof(at.sun_path))
        return "SOCKET is too long: shorten it";
    memcpy(at.sun_path, path, strlen(path));
    if (lstat(path, &old) == 0 && S_ISSOCK(old.st_mode))
        unlink(path);
    mode_t mask = umask(0177);
    int fd = *ret_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool good = fd >= 0 && bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 &&
                lchown(path, g->owner, (gid_t)-1) == 0 && listen(fd, 16) == 0;
    umask(mask);
    return good ? NULL : guard_error("listen at SOCKET", "check its folder");
}

void guard_serve(struct guard *g, int client)
{
    const char *error = handle_request(g, client), *text = error ? error : "ok";
    send(client, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
    close(client);
}
