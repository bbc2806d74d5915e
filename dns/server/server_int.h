/* SPDX-License-Identifier: Apache-2.0
 *
 * The server's inside, shared by dns/server/server.c (life and views) and dns/server/server_open.c
 * (sockets). Internal to dns/.
 */
#ifndef DNS_SERVER_SERVER_INT_H
#define DNS_SERVER_SERVER_INT_H

#include "dns/server/server.h"
#include "dns/server/stream.h"
#include "dns/server/tls.h"
#include "dns/server/udp.h"

#include <pthread.h>
#include <stdbool.h>

struct dns_retired {
    struct dns_retired *next;
    struct dns_view *view;
};

struct dns_server {
    struct dns_view *view; /* published; read through RCU */
    pthread_mutex_t lock;  /* view's writers and readers that want a reference; the list */
    pthread_cond_t wake;
    struct dns_retired *retired;
    bool closing, reclaiming;
    pthread_t reclaimer;

    struct dns__address {
        struct dns_listen at;
        size_t stream; /* which socket of the stream's it is */
        bool open;     /* or never to be */
    } * plain, *tls;
    size_t listen_count, tls_count;
    unsigned threads;           /* UDP workers of an address */
    struct dns_socket *sockets; /* all that are bound; workers and stream own them */
    size_t sockets_count;
    struct dns_rrl *rrl; /* all UDP workers' */
    struct dns_inbox *inbox;
    struct dns_udp_worker **udp;
    size_t udp_count;
    struct dns_stream *stream;
    struct dns_tls_tickets tickets;
};

/* Binds (or takes over) every socket of opts and makes the workers that own them. After a failure
 * dns_server_free cleans up. */
int dns__server_open(struct dns_server *server, const struct dns_server_opts *opts,
                     struct gtm_error *err) GTM_MUST_CHECK;

/* Opens a plain address that was closed, with workers that are not started yet: the last ones of
 * server->udp. *ret_fd: its TCP listener, the caller's. */
int dns__server_open_late(struct dns_server *server, struct dns__address *plain, int *ret_fd,
                          struct gtm_error *err) GTM_MUST_CHECK;

#endif
