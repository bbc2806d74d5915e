/* SPDX-License-Identifier: Apache-2.0
 *
 * Lets secondaries follow the answers of dynamic names, in zones with secondaries_follow. Nodes see
 * a change of health at slightly different times, and without etcd they may disagree for long. So
 * no node transfers its own view. The leader stores the records as a numbered version, and all
 * nodes transfer that version, under a serial that includes its number. While no leader acts, every
 * node that merges the observations itself may do so (policies/role.h), so that secondaries wait
 * for no election. Control thread.
 *
 *   the leader's view differs ► transfer/<zone> in the store ► every node: view, signer ► NOTIFY
 *
 * Failure modes: without the store, the last version stays, and a problem says so. A node never
 * takes an earlier version than it has, and puts its own back if the store has lost it. Until a
 * zone has its first version, and after its last one, transfers take what is answered at the
 * moment.
 *
 * Each version raises the serial by DNS_FROZEN_STEP; dns/proof/frozen.h says why. The serial is
 * never raised just to pass a secondary that is ahead, because that may hold the last good copy.
 */
#ifndef GTM_ZONES_TRANSFER_SERIALS_H
#define GTM_ZONES_TRANSFER_SERIALS_H

#include "gtm/coord/module.h"

struct gtm_cluster;
struct gtm_notifier;
struct gtm_publisher;
struct gtm_serials;
struct gtm_signer;

/* All are borrowed. The publisher must outlive the hook `free`. */
struct gtm_serials_opts {
    struct gtm_publisher *publisher;
    struct gtm_signer *signer;
    struct gtm_notifier *notifier;
    const struct gtm_cluster *cluster; /* NULL on a standalone node */
};
/* Make it before the first view is published. NULL: out of memory. */
struct gtm_serials *gtm_serials_new(const struct gtm_host *host,
                                    const struct gtm_serials_opts *opts);
extern const struct gtm_module gtm_serials_module;

/* Tells the module that a view was published. It costs nothing now. serials may be NULL. */
void gtm_serials_flipped(struct gtm_serials *serials);

#endif
