/* SPDX-License-Identifier: Apache-2.0
 *
 * What is in force together on this node. An install replaces it whole (gtm/config/reload.h); other
 * parts borrow a pointer to it, and read it on the control thread each time they need it: what it
 * points to may be gone when they come back from the loop.
 */
#ifndef GTM_TRAFFIC_PUBLISH_IN_FORCE_H
#define GTM_TRAFFIC_PUBLISH_IN_FORCE_H

#include "gtm/base/problems.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"
#include "gtm/traffic/publish/geo.h"
#include "gtm/traffic/publish/publisher.h"
#include "gtm/traffic/publish/settings.h"

#include <stdint.h>

struct gtm_in_force {
    struct gtm_node *node;
    struct gtm_intent *intent;     /* a reference */
    int64_t intent_loaded_ms;      /* Unix time */
    struct gtm_compiled *compiled; /* NULL while starting */
    struct gtm_geo *geo;           /* the last good one; NULL = none yet */
    struct gtm_settings *settings; /* NULL while starting */
    struct gtm_kept *kept;         /* which versions are good; the same for all of its life */
};

/* Routes that no client can take, and policies that lack what they go by. */
void gtm_in_force_problems(const struct gtm_in_force *now, struct gtm_problem_list *list);

#endif
