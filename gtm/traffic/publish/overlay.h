/* SPDX-License-Identifier: Apache-2.0
 *
 * Record sets beside a zone's text (gtm/zones/records keeps them), laid over a compile as its last
 * step. Compiling, comparing and trying know nothing of them: these go by gtm_compiled_under, and
 * so do aliases. What is laid shares all but its zones with that one.
 */
#ifndef GTM_TRAFFIC_PUBLISH_OVERLAY_H
#define GTM_TRAFFIC_PUBLISH_OVERLAY_H

#include "dns/zone/overlay.h"
#include "gtm/traffic/publish/publisher.h"

#include <stdatomic.h>

/* Of one zone. Immutable, counted, any thread. */
struct gtm_overlay {
    atomic_int refs;
    void (*free)(struct gtm_overlay *overlay);
    uint64_t version; /* rises with each change; the zone's serial is higher by as much */
    const struct dns_overlay_set **sets;
    size_t count;
};
struct gtm_overlay *gtm_overlay_ref(struct gtm_overlay *overlay); /* NULL is fine for both */
void gtm_overlay_unref(struct gtm_overlay *overlay);

/* Has the intent's zone a text of its own, and nobody else's signatures? */
bool gtm_compiled_takes_overlay(const struct gtm_compiled *compiled, size_t zone);
/* What is under `compiled`, with by_zone[z] (or NULL) over each zone that takes one. A zone that is
 * the same in `shown` (may be NULL) is taken from there. One that fails keeps the overlay that it
 * has there, or has none, and gtm_compiled_overlay says why. NULL: out of memory. Worker threads
 * only; costs what the changed zones cost. */
struct gtm_compiled *gtm_compile_overlays(struct gtm_compiled *compiled,
                                          struct gtm_overlay *const *by_zone,
                                          const struct gtm_compiled *shown);
/* Without overlays; itself if it has none. Borrowed. */
struct gtm_compiled *gtm_compiled_under(struct gtm_compiled *compiled);

struct gtm_overlay_laid {
    struct gtm_overlay *overlay; /* borrowed; NULL: none */
    size_t left_out;             /* sets that the zone has no room for */
    const char *fault;           /* why it is not the one that was asked for, or NULL */
};
struct gtm_overlay_laid gtm_compiled_overlay(const struct gtm_compiled *compiled, size_t zone);

#endif
