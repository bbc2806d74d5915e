/* SPDX-License-Identifier: Apache-2.0
 *
 * Views of an intent that is not in force, for a node that tries it on its users. All that is known
 * comes by name from the one in force: health, orders, shares, who writes in a group, secrets.
 * Nothing goes the other way. Control thread.
 *
 * An address that nobody checks yet is doubted: answers that have others go without it. A zone that
 * is not, record for record, the one in force is transferred to nobody. One whose copy nobody has
 * fetched yet is answered as by the intent in force.
 */
#ifndef GTM_TRAFFIC_PUBLISH_PREVIEW_H
#define GTM_TRAFFIC_PUBLISH_PREVIEW_H

#include "gtm/traffic/publish/publisher.h"

struct gtm_preview;

/* What is known now, by the real intent. */
struct gtm_preview_known {
    const struct gtm_states *states;
    const unsigned *away; /* by region: of 1000 users, those that a shift or a drill moves away */
};

/* real: installed, and there as long as the preview. Takes a reference on compiled. signed_: as
 * of gtm_publisher_signed, or NULL. NULL: err says why. */
struct gtm_preview *gtm_preview_new(const struct gtm_publisher *real, struct gtm_compiled *compiled,
                                    struct dns_signed *const *signed_,
                                    const struct gtm_preview_known *known, struct gtm_error *err);
void gtm_preview_free(struct gtm_preview *preview); /* NULL is fine */
/* Has its tables and signatures, and publishes to nobody. Borrowed. */
struct gtm_publisher *gtm_preview_publisher(const struct gtm_preview *preview);

/* These pools of the real intent have changed; NULL: any may have. */
void gtm_preview_touched(struct gtm_preview *preview, const struct gtm_touched *touched);
/* One reference. NULL: err says why. */
struct dns_view *gtm_preview_view(struct gtm_preview *preview,
                                  const struct gtm_preview_known *known, struct gtm_error *err);

#endif
