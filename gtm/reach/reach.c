/* SPDX-License-Identifier: Apache-2.0
 *
 * See reach.h.
 */
#include "gtm/reach/reach.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define EVERY_MS 1000u /* each connection costs PostgreSQL a process */
#define AGAIN_MS 200u
#define LEARN_MS 5000u
#define GAP_MS   1500u /* between two answers */
#define OPEN_MS  ((uint64_t)AGAIN_MS * GTM_REACH_TRIES)

/* A HandshakeResponse41 for the user gtm_probe without a password, and the empty reply to an
 * AuthSwitchRequest. They are sent ahead, so a try takes no longer. */
bool gtm_reach_send_login(int fd)
{
    static const char packets[] = "\x41\0\0\1"
                                  "\1\x82\x08\0"
                                  "\0\0\0\1"
                                  "\x21"
                                  "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                                  "gtm_probe\0"
                                  "\0"
                                  "mysql_native_password\0"
                                  "\0\0\0\3";
    return send(fd, packets, sizeof(packets) - 1, MSG_NOSIGNAL) >= 0;
}

static void close_try(struct gtm_reach_try *try)
{
    if (try->began_ms)
        close(try->fd);
    *try = (struct gtm_reach_try){0};
}

static void begin_try(struct gtm_reach *reach, struct gtm_reach_try *try,
                      const struct gtm_reach_target *target, uint64_t now_ms)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *to;
    char port[8];
    reach->tried_ms = now_ms;
    snprintf(port, sizeof(port), "%u", target->port);
    if (getaddrinfo(target->address, port, &hints, &to) != 0) {
        reach->unable_ms = now_ms;
        return;
    }
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        reach->unable_ms = now_ms;
    else if (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS)
        *try = (struct gtm_reach_try){.began_ms = now_ms, .fd = fd};
    else
        close(fd);
    freeaddrinfo(to);
}

static void collect(struct gtm_reach *reach, struct gtm_reach_try *try, bool logs_in,
                    uint64_t now_ms)
{
    struct pollfd event = {.fd = try->fd, .events = POLLOUT};
    if (try->answered || poll(&event, 1, 0) != 1)
        return;
    try->answered = !(event.revents & POLLERR);
    if (try->answered) {
        if (!gtm_reach_steady_ms(reach, now_ms))
            reach->steady_ms = now_ms;
        reach->answered_ms = now_ms;
    }
    if (!try->answered || !logs_in || !gtm_reach_send_login(try->fd))
        close_try(try);
}

bool gtm_reach_poll(struct gtm_reach *reach, const struct gtm_reach_target *target, bool tries,
                    uint64_t now_ms)
{
    struct gtm_reach_try *unused = NULL;
    bool open = false;
    for (struct gtm_reach_try *try = reach->tries; try < reach->tries + GTM_REACH_TRIES; try++) {
        if (try->began_ms)
            collect(reach, try, target->logs_in, now_ms);
        if (now_ms - try->began_ms >= OPEN_MS)
            close_try(try);
        open |= try->began_ms != 0;
        unused = try->began_ms ? unused : try;
    }
    uint64_t apart_ms = !reach->answered_ms                    ? LEARN_MS
                        : reach->answered_ms > reach->tried_ms ? EVERY_MS
                                                               : AGAIN_MS;
    if ((!tries && reach->answered_ms) || !unused ||
        (reach->tried_ms && now_ms - reach->tried_ms < apart_ms))
        return open;
    begin_try(reach, unused, target, now_ms);
    return open || unused->began_ms;
}

void gtm_reach_close(struct gtm_reach *reach)
{
    for (int i = 0; i < GTM_REACH_TRIES; i++)
        close_try(&reach->tries[i]);
}

bool gtm_reach_is_lost(const struct gtm_reach *reach, uint64_t for_ms, uint64_t now_ms)
{
    return reach->answered_ms && now_ms - reach->answered_ms >= for_ms &&
           now_ms - reach->unable_ms >= for_ms;
}

uint64_t gtm_reach_steady_ms(const struct gtm_reach *reach, uint64_t now_ms)
{
    return reach->answered_ms && now_ms - reach->answered_ms < GAP_MS
               ? now_ms - reach->steady_ms + 1
               : 0;
}
