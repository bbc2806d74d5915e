/* SPDX-License-Identifier: Apache-2.0
 *
 * Where a proxy that gtm has set up sends its clients. Such a proxy takes part in a switchover as a
 * pooler does (pooler.h). It also holds its clients during a failover or a restart of the primary,
 * and has a port for readers. Pure, but for the caller's struct repl_route_state; any thread.
 */
#ifndef GTM_REPLICATION_CORE_CLIENTS_PROXY_H
#define GTM_REPLICATION_CORE_CLIENTS_PROXY_H

#include "replication/core/group.h"

/* A member that no longer suits readers stays usable for so long. */
#define REPL_READER_GRACE_MS 5000u
/* Once writers have waited for REPL_STALE_MS in a failover, the proxy refuses them for
 * REPL_REFUSE_MS. Their pools have queued requests that the users have given up and sent again.
 * Refusals empty those queues at once, whereas the new primary might never work them off. */
#define REPL_STALE_MS  2000u
#define REPL_REFUSE_MS 300u

/* Where the proxy sends its clients now. */
struct repl_route {
    bool known; /* false: all stays as it is, except that a hold ends */
    /* Writers' sessions with any other member end at once. With REPL_NOBODY and no `hold`, writers
     * fail. */
    int writer;
    bool hold;        /* writers' new connections or transactions wait, for at most REPL_HOLD_MS */
    bool refuses;     /* there is no writer and no hold, but only for REPL_REFUSE_MS */
    uint32_t readers; /* these members get the new readers */
    uint32_t usable;  /* these may get them if `readers` fail; it includes `readers` */
    /* These are only behind. The proxy keeps their sessions, because it cannot see which are idle,
     * and their agents end those. Readers' sessions with a member in neither set end at once. */
    uint32_t lagging;
    uint32_t warm; /* these are the primary, or are open and could become it */
};

/* What repl_route keeps between calls. Zero it first. */
struct repl_route_state {
    bool may_refuse;     /* set by the caller: its proxy keeps no connections of its own */
    uint64_t refused_ms; /* when the last refusals of this failover began; 0 = there were none */
    uint64_t closed_ms;  /* since when no primary has been open; 0 = one is */
    int64_t successor_epoch; /* in this epoch, `successor` has been seen to take writes */
    int successor;
    uint64_t current_ms[REPL_MEMBERS_MAX]; /* when each member was last within the readers' lag */
    uint64_t standby_ms[REPL_MEMBERS_MAX]; /* when each was last seen to be a standby for readers */
};

/* Returns the present route. `region` is the proxy's own, and max_lag_ms the most lag that readers
 * accept. view->spec is NULL if the group is unknown. */
struct repl_route repl_route(struct repl_route_state *state, const struct repl_view *view,
                             const char *region, uint64_t max_lag_ms);
bool repl_route_equal(const struct repl_route *a, const struct repl_route *b);

/* Returns the numeric address at which clients reach the member, borrowed from it. */
static inline const char *repl_client_address(const struct repl_member *member)
{
    return member->address[0] ? member->address : member->host;
}

#endif
