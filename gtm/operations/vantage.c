/* SPDX-License-Identifier: Apache-2.0
 *
 * See vantage.h.
 */
#include "gtm/operations/vantage.h"

#include "gtm/base/mem.h"

#include <errno.h>
#include <event2/event.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define EVERY_MS 500u  /* each costs the server a process */
#define CHEAP_MS 200u  /* where it does not */
#define AGAIN_MS 100u  /* after a failure */
#define WAIT_MS  1000u /* for two round trips */
#define DOWN_MS  500u  /* of nothing but failures */

struct probe {
    struct event *event; /* NULL: none is under way */
    uint64_t began_ms;
    uint64_t reached_ms; /* the beginning of the last that went well; 0 = none did */
    uint64_t failing_ms; /* … of the first that failed since */
    int error;
};

struct gtm_vantage {
    struct gtm_loop *loop;
    char region[REPL_NAME_BYTES];
    int64_t epoch; /* whose primary is probed */
    struct probe primary, other;
    int other_member;
    bool said_down;
};

static void drop(struct probe *p)
{
    if (!p->event)
        return;
    int fd = event_get_fd(p->event);
    event_free(p->event);
    close(fd);
    p->event = NULL;
}

static void ended(struct probe *p, int error)
{
    drop(p);
    p->error = error;
    if (!error)
        p->reached_ms = p->began_ms;
    if (!error || !p->failing_ms)
        p->failing_ms = error ? p->began_ms : 0;
}

static void on_socket(evutil_socket_t fd, short what, void *arg)
{
    struct probe *p = arg;
    int error = 0;
    socklen_t len = sizeof(error);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len))
        error = errno;
    if (error || (what & EV_READ))
        ended(p, error);
    else if (shutdown(fd, SHUT_WR))
        ended(p, errno);
    else if (event_assign(p->event, event_get_base(p->event), fd, EV_READ, on_socket, p) ||
             event_add(p->event, NULL))
        drop(p);
}

/* What this host lacks (descriptors, memory) says nothing of the server. */
static void begin(const struct gtm_vantage *v, struct probe *p, const struct repl_member *member,
                  uint64_t now_ms)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *to;
    char port[8];
    p->began_ms = now_ms;
    snprintf(port, sizeof(port), "%u", member->port);
    if (getaddrinfo(member->address[0] ? member->address : member->host, port, &hints, &to))
        return;
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    p->event = fd < 0 ? NULL : event_new(gtm_loop_base(v->loop), fd, EV_WRITE, on_socket, p);
    if (!p->event && fd >= 0)
        close(fd);
    if (p->event && connect(fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS)
        ended(p, errno);
    if (p->event && event_add(p->event, NULL))
        drop(p);
    freeaddrinfo(to);
}

/* Ends one that has waited long enough. True: the next may begin. */
static bool due(struct probe *p, uint64_t now_ms, uint32_t every_ms)
{
    if (p->event && now_ms - p->began_ms >= WAIT_MS)
        ended(p, ETIMEDOUT);
    return !p->event && now_ms - p->began_ms >= (p->failing_ms ? AGAIN_MS : every_ms);
}

/* Stays with one that answers; else the next, if possible one that is not lost with the primary. */
static int other_member(const struct gtm_vantage *v, const struct repl_view *view)
{
    const struct repl_spec *spec = view->spec;
    int primary = view->own->member, beside = REPL_NOBODY;
    for (int i = 0; i < spec->members_count; i++) {
        int m = (v->other_member + (v->other.failing_ms != 0) + i) % spec->members_count;
        if (strcmp(spec->members[m].region, spec->members[primary].region) != 0)
            return m;
        if (m != primary && beside < 0)
            beside = m;
    }
    return beside;
}

static void probe(struct gtm_vantage *v, const struct repl_view *view)
{
    uint64_t now_ms = view->now_ms;
    uint32_t every_ms = repl_traits(view->spec)->in_memory ? CHEAP_MS : EVERY_MS;
    if (due(&v->primary, now_ms, every_ms))
        begin(v, &v->primary, &view->spec->members[view->own->member], now_ms);
    bool doubt =
        v->primary.failing_ms || (v->primary.event && now_ms - v->primary.began_ms >= DOWN_MS);
    int other = due(&v->other, now_ms, every_ms) && doubt ? other_member(v, view) : REPL_NOBODY;
    if (other < 0)
        return;
    v->other_member = other;
    begin(v, &v->other, &view->spec->members[other], now_ms);
}

/* This region's word that the present primary is down; NULL: there is none. */
static const struct repl_sighting *standing(const struct gtm_vantage *v,
                                            const struct repl_view *view)
{
    for (size_t i = 0; i < view->sightings_count; i++) {
        const struct repl_sighting *seen = &view->sightings[i];
        if (seen->down && seen->epoch == v->epoch && strcmp(seen->region, v->region) == 0)
            return seen;
    }
    return NULL;
}

bool gtm_vantage_look(struct gtm_vantage *vantage, const struct repl_view *view,
                      struct repl_sighting *ret)
{
    struct gtm_vantage *v = vantage;
    if (v->epoch != view->own->epoch) {
        drop(&v->primary);
        v->primary = (struct probe){0};
        v->epoch = view->own->epoch;
        v->said_down = false;
    }
    if (!v->epoch || view->own->state != REPL_ACTIVE)
        return false;
    probe(v, view);
    const struct repl_sighting *seen = standing(v, view);
    bool down = v->primary.failing_ms && view->now_ms - v->primary.failing_ms >= DOWN_MS &&
                v->other.reached_ms && view->now_ms - v->other.reached_ms <= REPL_FRESH_MS;
    v->said_down = down || (v->said_down && seen);
    if (down ? seen && view->now_ms - seen->heard_ms < REPL_REPORT_MS : !v->said_down)
        return false;
    char text[REPL_NAME_BYTES];
    *ret = (struct repl_sighting){.epoch = v->epoch, .down = down};
    memcpy(ret->region, v->region, sizeof(ret->region));
    if (down)
        snprintf(ret->why, sizeof(ret->why), "%s",
                 strerror_r(v->primary.error, text, sizeof(text)));
    return true;
}

struct gtm_vantage *gtm_vantage_new(struct gtm_loop *loop, const char *region)
{
    struct gtm_vantage *vantage = gtm_calloc(1, sizeof(*vantage));
    if (!vantage)
        return NULL;
    vantage->loop = loop;
    snprintf(vantage->region, sizeof(vantage->region), "%s", region);
    return vantage;
}

void gtm_vantage_free(struct gtm_vantage *vantage)
{
    if (!vantage)
        return;
    drop(&vantage->primary);
    drop(&vantage->other);
    gtm_free(vantage);
}
