/* SPDX-License-Identifier: Apache-2.0
 *
 * The section `rollout` of an intent: by which steps a new revision comes into force. Pure.
 */
#ifndef GTM_MODEL_ROLLOUT_H
#define GTM_MODEL_ROLLOUT_H

#include "gtm/model/intent.h"

#define GTM_ROLLOUT_WAIT_MS     2000u
#define GTM_ROLLOUT_WAIT_MIN_MS 1000u
#define GTM_ROLLOUT_WAIT_MAX_MS 86400000u

struct gtm_rollout_conf {
    bool node, region; /* the steps before all */
    unsigned wait_ms;  /* of each */
};

/* What holds on the way from one intent to the next: the steps of both and the longer wait, so
 * that no revision eases its own test. */
struct gtm_rollout_conf gtm_rollout_between(const struct gtm_intent *base,
                                            const struct gtm_intent *next);

#endif
