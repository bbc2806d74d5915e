/* SPDX-License-Identifier: Apache-2.0
 *
 * May users be sent to this node? Only when its first configuration answers: the one in its files,
 * the one that the cluster has, or, when those cannot be had, the one that was good last. /readyz
 * says so to load balancers, READY=1 to the service manager, each with what is waited for.
 *
 * Zones that come from primaries are part of it: each first try is waited for, GTM_READY_COPIES_S
 * at most. So are the signatures of signed zones: see gtm_keyring_unready. The first addresses of
 * endpoints that are looked up in DNS are waited for as long as copies are.
 *
 * A node that cannot load the revision which at least half of the name servers have is not ready.
 *
 * A node of a cluster to which nothing was ever applied answers nothing, and stays unready. The
 * service manager is told READY=1 all the same after GTM_READY_APPLY_S, with the reason: whoever
 * started the nodes is the one who has to apply. The same holds for a node that cannot sign. For
 * all else it is asked for more time. The control thread only.
 */
#ifndef GTM_DAEMON_READY_H
#define GTM_DAEMON_READY_H

#include "gtm/api/api.h"

#include <stdint.h>

#define GTM_READY_STATUS_BYTES 1024
#define GTM_READY_APPLY_S      30
#define GTM_READY_COPIES_S     30

struct gtmd;

/* What the service manager was told last. Zero-initialise. */
struct gtm_ready_told {
    bool ready, served;
    uint64_t in_force_ms; /* monotonic: since when there is a configuration; 0 = there is none */
    uint64_t again_ms;    /* monotonic: when it is told again, if it has to be */
    uint64_t doubted_until_ms; /* monotonic: until then it may not have listened */
    char status[GTM_READY_STATUS_BYTES];
};

bool gtmd_node_drained(const struct gtmd *d, const char *node);
void gtmd_ready(const struct gtmd *d, struct gtm_ready *ret);
/* Tells the service manager what is new; every second, and when something has come into force. */
void gtmd_tell_ready(struct gtmd *d);
/* This process serves in the place of another, whose word that it is the main one now may come to
 * the manager after what this one says first, which is dropped then. */
void gtmd_tell_took_over(struct gtmd *d);
/* The configuration is being read again, or that has ended: for a manager that thinks it ready. */
void gtmd_tell_reload(const struct gtmd *d, bool ended);

#endif
