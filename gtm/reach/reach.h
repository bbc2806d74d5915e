/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds out whether a database server still accepts TCP connections, for those who must know
 * within a second or two. A connection whose first packet was dropped waits a second or more for
 * the kernel to send it again, so further tries go out beside it.
 *
 * Nothing blocks, and there is no event loop: the owner polls, a few times a second. Times are of
 * any one clock. One thread for each struct; only libc is used.
 */
#ifndef GTM_REACH_REACH_H
#define GTM_REACH_REACH_H

#include <stdint.h>

#define GTM_REACH_TRIES 8

struct gtm_reach_target {
    const char *address; /* numeric; anything else is never reached */
    uint16_t port;
    bool logs_in; /* see gtm_reach_send_login */
};

/* The tries of one server. Zero it first, and end it with gtm_reach_close. */
struct gtm_reach {
    struct gtm_reach_try {
        uint64_t began_ms; /* 0 = the slot is free */
        int fd;
        bool answered; /* it stays open so that the server can turn the login down */
    } tries[GTM_REACH_TRIES];
    uint64_t tried_ms;    /* when the last try began */
    uint64_t answered_ms; /* when a connection was last accepted; 0 = never */
    uint64_t steady_ms;   /* since when that has happened without a gap */
    uint64_t unable_ms;   /* when this host last lacked the means to try */
};

/* Collects the results. With `tries`, it connects once a second, and more often while an answer is
 * overdue. A server that was never reached is tried every five seconds in any case. Returns true
 * while a connection is open, which only a later call closes. */
bool gtm_reach_poll(struct gtm_reach *reach, const struct gtm_reach_target *target, bool tries,
                    uint64_t now_ms);
/* Closes the connections, and keeps the results. */
void gtm_reach_close(struct gtm_reach *reach);
/* Returns true if the server was reached once, but not within for_ms. That means something only if
 * it was tried meanwhile. */
bool gtm_reach_is_lost(const struct gtm_reach *reach, uint64_t for_ms, uint64_t now_ms);
/* Returns for how long it has been accepting each connection; 0 if it does not now. */
uint64_t gtm_reach_steady_ms(const struct gtm_reach *reach, uint64_t now_ms);

/* MySQL and MariaDB block a host after max_connect_errors unfinished handshakes, but do not count a
 * wrong password. This sends one on a new connection, which must stay open until the server ends
 * it. */
bool gtm_reach_send_login(int fd);

#endif
