/* SPDX-License-Identifier: Apache-2.0
 *
 * DNS updates (RFC 2136) become changes of gtm/zones/records, and are answered when those have
 * ended. Control thread.
 *
 *   the server's inbox ► read ► rules of the zone ► gtm_records_change ► reply
 *
 * Failure modes: when an update's fate is not known, it gets SERVFAIL; at a stop its stream is
 * closed. A datagram that comes again gets the reply of the first, and changes nothing.
 */
#ifndef GTM_ZONES_UPDATES_UPDATES_H
#define GTM_ZONES_UPDATES_UPDATES_H

#include "gtm/coord/module.h"
#include "gtm/zones/records/records.h"

struct dns_server;
struct gtm_updates;

/* Everything is borrowed. */
struct gtm_updates_opts {
    struct dns_server *dns;
    struct gtm_records *records;
};
/* Returns NULL when memory runs out. */
struct gtm_updates *gtm_updates_new(const struct gtm_host *host,
                                    const struct gtm_updates_opts *opts);
extern const struct gtm_module gtm_updates_module;

/* Another process serves now. No change can end here any more, so all that wait, and all that still
 * come, get SERVFAIL at once. updates may be NULL. */
void gtm_updates_leave(struct gtm_updates *updates);

#endif
