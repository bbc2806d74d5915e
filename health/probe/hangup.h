/* SPDX-License-Identifier: Apache-2.0
 *
 * Notices when a server closes a connection that is kept between probes. The host of a program that
 * dies does that at once, long before the next probe is due. This is only a hint: when memory or
 * descriptors are short, nothing is noticed. Internal to health; the engine's thread.
 */
#ifndef GTM_HEALTH_PROBE_HANGUP_H
#define GTM_HEALTH_PROBE_HANGUP_H

#include <stdint.h>

struct health_hangups;
struct health_io;

/* Embedded by a prober, and zero-initialised. */
struct health_hangup {
    uint64_t group; /* the same for probers that may use each other's connections */
    void *owner;    /* for io->on_hangup; NULL until it has joined */
    struct health_hangup *next;
};

/* From now on the owner hears of its group's watched connections. A second call does nothing. */
void health__hangup_join(struct health_io *io, struct health_hangup *member, void *owner);
void health__hangup_leave(struct health_io *io, struct health_hangup *member);
/* Watches a connected socket until either side closes it. */
void health__hangup_watch(struct health_io *io, const struct health_hangup *member, int fd);

struct health_hangups *health__hangups_new(struct health_io *io); /* NULL on failure */
/* All members have left. NULL is fine. */
void health__hangups_free(struct health_hangups *hangups);

#endif
