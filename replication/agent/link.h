/* SPDX-License-Identifier: Apache-2.0
 *
 * Measures the network delay of a standby's replication connection, from the kernel's TCP
 * statistics (sock_diag(7)). Unlike a lag, this delay does not grow when a server is short of
 * processor time or has a slow disk. Any thread may call it.
 */
#ifndef GTM_REPLICATION_AGENT_LINK_H
#define GTM_REPLICATION_AGENT_LINK_H

#include "replication/core/group.h"

/* What the samples of one standby's connection have shown. All zero at first. */
struct agent__link {
    uint32_t inode, packets, losses;      /* the socket, and its counters at the last sample */
    double recent_packets, recent_losses; /* decaying sums, whose ratio is the loss rate */
    uint64_t bytes;                       /* received, over all connections */
    uint64_t received;                    /* … and over this one */
    uint32_t silent_ms;                   /* since data last arrived */
    uint32_t delay_ms;                    /* what the network adds to the usual round trip now */
};
/* Updates *link from this host's busiest connection to the primary. Call it about once a second.
 * Returns false, and changes nothing, if there is no such connection. */
bool agent__link_sample(struct agent__link *link, const struct repl_member *primary);

#endif
