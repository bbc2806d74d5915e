/* SPDX-License-Identifier: Apache-2.0
 *
 * Do the others of etcd.endpoints answer, too? The client asks one of them and goes on to the next
 * only when that one fails, so a member that died would show when it is needed. Each is asked for
 * its status every ten seconds, which writes nothing. A member with TLS also gets a new
 * connection, which shows the certificate that it has now. Control thread.
 */
#ifndef GTM_CLUSTER_MEMBERS_H
#define GTM_CLUSTER_MEMBERS_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/etcd_peers.h"
#include "gtm/base/json.h"
#include "gtm/base/paths.h"
#include "gtm/etcdc/etcdc.h"

#include <stddef.h>
#include <stdint.h>

struct gtm_loop;
struct gtm_timer;
struct gtm_members;
struct gtm_node_etcd;

struct gtm_etcd_member {
    struct gtm_members *all;
    const char *url; /* the client's */
    uint64_t
        steady_ms; /* since when it has only answered, or only failed; monotonic; 0 = not asked */
    bool asking;
    bool moved;        /* another member had this place when it was asked */
    unsigned failures; /* in a row */
    int64_t since_ms;  /* Unix time of the first of them */
    int64_t db_bytes;  /* as it said last; 0 = not known */
    uint64_t id;       /* the same */
    bool leads, learner;
    uint64_t asked_ms, round_trip_ms; /* the shortest so far; 0 = not known */
    char why[200];
};

/* Zero-initialised it asks nobody. Outlives the client, which may drop what is asked. */
struct gtm_members {
    struct etcdc *client;
    const struct gtm_clock *clock;
    struct gtm_timer *timer;
    struct gtm_paths *paths; /* by URL */
    struct gtm_etcd_peers *peers;
    size_t count, next;
    uint64_t leader; /* the id that a member named last; 0 = none yet */
    struct gtm_etcd_member members[ETCDC_ENDPOINTS_MAX];
};

int gtm_members_start(struct gtm_members *members, struct gtm_loop *loop, struct etcdc *client,
                      const struct gtm_clock *clock,
                      const struct gtm_node_etcd *etcd) GTM_MUST_CHECK; /* GTM_ENOMEM */
/* The client has other endpoints now. What is known of those that stay is kept. */
void gtm_members_follow(struct gtm_members *members);
void gtm_members_stop(struct gtm_members *members);
/* Has not answered twice in a row? Borrowed until the loop goes on; NULL: it is well, or not known
 * yet. */
const struct gtm_etcd_member *gtm_members_away(const struct gtm_members *members, size_t endpoint);
void gtm_members_second(struct gtm_members *members);
/* Has it only answered, or only failed, for longer than a restart takes? */
bool gtm_members_steady(const struct gtm_etcd_member *member);
/* Adds "etcd_unreached" to this node's entry, if a member has failed for longer than a restart.
 * Adds "etcd_member" if the first endpoint is known to be local (etcd_leader.h). */
void gtm_members_tell(const struct gtm_members *members, bool first_is_local,
                      struct gtm_json *entry);
/* Another host says that it does not reach this URL. Is that its own trouble? Not while the member
 * fails here too, or has just come back. A URL that this node does not use may be any member's. */
bool gtm_members_answers(const struct gtm_members *members, const char *url);

#endif
