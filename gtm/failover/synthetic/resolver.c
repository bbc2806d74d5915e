/* SPDX-License-Identifier: Apache-2.0
 *
 * A probe's query to the resolver that a drill or a followed_by names: over UDP, without a client
 * subnet, as a stub asks. Each has a socket and an id of its own (RFC 5452); what is not its answer
 * is ignored.
 */
#include "gtm/failover/synthetic/synthetic_int.h"

#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define REPLY_BYTES 4096

void synthetic__close_query(struct event **query)
{
    if (!*query)
        return;
    int fd = event_get_fd(*query);
    event_free(*query);
    close(fd);
    *query = NULL;
}

void synthetic__query_end(struct synthetic__probe *s)
{
    synthetic__close_query(&s->query);
}

static const struct gtm_listen *resolver_of(const struct synthetic__probe *s)
{
    return s->session->resolver.addr_len > 0 ? &s->session->resolver : &s->name->resolver;
}

static void give_up(struct synthetic__probe *s, int os_error)
{
    struct health_outcome outcome = {0};
    char why[SYNTHETIC_ERROR_BYTES];
    health_outcome_from_errno(&outcome, os_error);
    snprintf(why, sizeof(why), "resolver %s: %s", resolver_of(s)->text,
             outcome.result == HEALTH_RESULT_LOCAL ? "this node cannot ask it"
                                                   : health_result_word(outcome.result));
    synthetic__query_end(s);
    synthetic__on_resolved(
        s, NULL,
        outcome.result == HEALTH_RESULT_LOCAL ? POLICY_REQUEST_UNSENT : POLICY_REQUEST_FAILED, why);
}

static void on_readable(evutil_socket_t fd, short what, void *ctx)
{
    (void)what;
    struct synthetic__probe *s = ctx;
    struct synthetic__answer answer;
    uint8_t message[REPLY_BYTES];
    char why[SYNTHETIC_ERROR_BYTES];
    ssize_t len = recv(fd, message, sizeof(message), MSG_DONTWAIT);
    if (len < 0) {
        if (errno != EAGAIN && errno != EINTR)
            give_up(s, errno);
        return;
    }
    enum synthetic__reply reply =
        synthetic__read_reply(s->name, s->query_id, message, (size_t)len, &answer, why);
    if (reply == SYNTHETIC_REPLY_OTHER)
        return;
    synthetic__query_end(s);
    synthetic__on_resolved(s, reply == SYNTHETIC_REPLY_GOOD ? &answer : NULL, POLICY_REQUEST_FAILED,
                           why);
}

int synthetic__send(struct gtm_loop *loop, const struct gtm_listen *to,
                    const struct synthetic__name *name, uint16_t *ret_id, struct event **ret_query,
                    void (*fn)(int fd, short what, void *ctx), void *ctx)
{
    uint8_t query[HEALTH_DNS_QUERY_MAX];
    if (gtm_rand_secure(ret_id, sizeof(*ret_id)) != GTM_OK)
        return ENOMEM;
    memcpy(query, name->ask.query, name->ask.len);
    query[0] = (uint8_t)(*ret_id >> 8);
    query[1] = (uint8_t)*ret_id;
    int fd = socket(to->addr.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return errno;
    *ret_query = event_new(gtm_loop_base(loop), fd, EV_READ | EV_PERSIST, fn, ctx);
    if (!*ret_query) {
        close(fd);
        return ENOMEM;
    }
    if (connect(fd, (const struct sockaddr *)&to->addr, to->addr_len) != 0 ||
        send(fd, query, name->ask.len, MSG_NOSIGNAL) < 0)
        return errno;
    return event_add(*ret_query, NULL) == 0 ? 0 : ENOMEM;
}

void synthetic__query(struct synthetic__probe *s)
{
    synthetic__query_end(s);
    s->query_ticks = 0;
    int os_error = synthetic__send(s->session->opts->host->loop, resolver_of(s), s->name,
                                   &s->query_id, &s->query, on_readable, s);
    if (os_error != 0)
        give_up(s, os_error);
}
