/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells a zone's secondaries that it has changed (RFC 1996): when a view is installed in which its
 * serial is another one, and once after the start, when they may have missed something. Then it
 * asks them for their serials. One that is behind is notified until it has caught up, and one that
 * is ahead fetches nothing. Control thread; see dns/xfer/notify.h for how.
 *
 * The first query follows two seconds after a NOTIFY. For a secondary that is behind or silent,
 * both are repeated with pauses that grow from two seconds to a minute.
 */
#ifndef GTM_ZONES_TRANSFER_NOTIFIER_H
#define GTM_ZONES_TRANSFER_NOTIFIER_H

#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/base/problems.h"
#include "gtm/traffic/publish/publish.h"

#include <stdbool.h>
#include <stddef.h>

struct gtm_notifier;

/* All borrowed until gtm_notifier_free. */
struct gtm_notifier_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_in_force *now;
    const struct gtm_publisher *publisher;
};
struct gtm_notifier *gtm_notifier_new(const struct gtm_notifier_opts *opts); /* NULL: no memory */
void gtm_notifier_free(struct gtm_notifier *notifier);                       /* NULL is fine */
/* Zones of the intent, or their serials, may have changed; and every second. */
void gtm_notifier_zones(struct gtm_notifier *notifier);
/* Zones whose serial is below that of a secondary, or is raised by less than before, and zones
 * with a secondary that lags. NULL is fine. */
void gtm_notifier_problems(const struct gtm_notifier *notifier, struct gtm_problem_list *list);
/* Tells the secondaries of the zone (an index of the intent, loaded) whether it changed or not.
 * False: there are none, or no memory or socket. */
bool gtm_notifier_tell(struct gtm_notifier *notifier, size_t zone);

#endif
