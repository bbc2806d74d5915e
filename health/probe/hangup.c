/* SPDX-License-Identifier: Apache-2.0
 *
 * See hangup.h. curl closes idle sockets without notice, which libevent does not allow for those
 * that it watches. So they are in an epoll set of their own, from which the kernel removes them. An
 * event names a group and holds no pointer, because a connection may outlive its prober.
 */
#include "health/probe/hangup.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "health/probe/probe.h"

#include <event2/event.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#define KEY_BYTES       17
#define EVENTS_PER_TURN 64

struct health_hangups {
    int fd;
    struct event *ready;
    struct gtm_map *groups; /* key_of → struct group */
};

struct group {
    struct health_hangup *members;
};

static const char *key_of(uint64_t group, char key[KEY_BYTES])
{
    snprintf(key, KEY_BYTES, "%" PRIx64, group);
    return key;
}

static void on_ready(evutil_socket_t fd, short what, void *ctx)
{
    (void)what;
    const struct health_io *io = ctx;
    struct epoll_event events[EVENTS_PER_TURN];
    char key[KEY_BYTES];
    int count = epoll_wait(fd, events, EVENTS_PER_TURN, 0);
    for (int i = 0; i < count; i++) {
        const struct group *group =
            gtm_map_get(io->hangups->groups, key_of(events[i].data.u64, key));
        for (const struct health_hangup *m = group ? group->members : NULL; m; m = m->next)
            io->on_hangup(io->ctx, m->owner);
    }
}

void health__hangup_join(struct health_io *io, struct health_hangup *member, void *owner)
{
    char key[KEY_BYTES];
    if (!io->hangups || member->owner)
        return;
    struct group *group =
        gtm_map_ensure(io->hangups->groups, key_of(member->group, key), sizeof(*group));
    if (!group)
        return;
    member->owner = owner;
    member->next = group->members;
    group->members = member;
}

void health__hangup_leave(struct health_io *io, struct health_hangup *member)
{
    char key[KEY_BYTES];
    if (!member->owner)
        return;
    struct group *group = gtm_map_get(io->hangups->groups, key_of(member->group, key));
    struct health_hangup **at = &group->members;
    while (*at != member)
        at = &(*at)->next;
    *at = member->next;
    member->owner = NULL;
    if (!group->members)
        gtm_free(gtm_map_remove(io->hangups->groups, key));
}

void health__hangup_watch(struct health_io *io, const struct health_hangup *member, int fd)
{
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.u64 = member->group};
    if (io->hangups)
        epoll_ctl(io->hangups->fd, EPOLL_CTL_ADD, fd, &event);
}

struct health_hangups *health__hangups_new(struct health_io *io)
{
    struct health_hangups *hangups = gtm_calloc(1, sizeof(*hangups));
    if (!hangups)
        return NULL;
    hangups->fd = epoll_create1(EPOLL_CLOEXEC);
    hangups->groups = gtm_map_new();
    if (hangups->fd >= 0)
        hangups->ready = event_new(io->base, hangups->fd, EV_READ | EV_PERSIST, on_ready, io);
    if (hangups->groups && hangups->ready && event_add(hangups->ready, NULL) == 0)
        return hangups;
    health__hangups_free(hangups);
    return NULL;
}

void health__hangups_free(struct health_hangups *hangups)
{
    if (!hangups)
        return;
    if (hangups->ready)
        event_free(hangups->ready);
    if (hangups->fd >= 0)
        close(hangups->fd);
    gtm_map_free(hangups->groups, NULL);
    gtm_free(hangups);
}
