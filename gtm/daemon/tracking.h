/* SPDX-License-Identifier: Apache-2.0
 *
 * Connection tracking of DNS: each query costs the firewall an entry for half a minute, and a full
 * table drops queries before gtmd sees them. Known from the first client that comes by TCP. The
 * control thread only.
 */
#ifndef GTM_DAEMON_TRACKING_H
#define GTM_DAEMON_TRACKING_H

#include "dns/server/server.h"
#include "gtm/base/problems.h"

/* In struct gtmd. */
struct gtm_tracking {
    struct dns_stream_events seen;
    uint64_t udp;          /* queries until the last look */
    uint64_t entries, max; /* of the table; 0 = unknown */
    bool tracked, translated;
    bool udp_spared; /* by a rule that leaves out TCP: far more queries came than it has entries */
};

/* Each second. dns NULL is fine. */
void gtm_tracking_look(struct gtm_tracking *t, const struct dns_server *dns, uint64_t udp);
void gtm_tracking_problems(const struct gtm_tracking *t, struct gtm_problem_list *list);

#endif
