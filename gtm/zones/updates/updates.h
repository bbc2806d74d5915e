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

#include "gtm/zones/records/records.h"

struct dns_server;
struct gtm_updates;

/* All borrowed until gtm_updates_free. */
struct gtm_updates_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;
    struct dns_server *dns;
    struct gtm_records *records; /* only until gtm_updates_stop */
};
struct gtm_updates *gtm_updates_new(const struct gtm_updates_opts *opts); /* NULL: out of memory */

/* For all of these NULL is fine. */
void gtm_updates_second(struct gtm_updates *updates);
void gtm_updates_problems(const struct gtm_updates *updates, struct gtm_problem_list *list);
void gtm_updates_metrics(const struct gtm_updates *updates, struct gtm_metrics *m);
/* Another process serves now. No change can end here any more, so all that wait, and all that still
 * come, get SERVFAIL at once. */
void gtm_updates_leave(struct gtm_updates *updates);
/* Takes no more. Free comes when the store is closed: then every change has ended. */
void gtm_updates_stop(struct gtm_updates *updates);
void gtm_updates_free(struct gtm_updates *updates);

#endif
