/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives an engine a list of targets in one call.
 */
#ifndef GTM_TESTS_SUPPORT_HEALTH_APPLY_H
#define GTM_TESTS_SUPPORT_HEALTH_APPLY_H

#include "health/health.h"

static inline int health_engine_apply(struct health_engine *engine,
                                      const struct health_target *targets, size_t count,
                                      struct gtm_error *err)
{
    struct health_set *set = NULL;
    int rc = health_set_new(count, &set, err);
    for (size_t i = 0; rc == GTM_OK && i < count; i++)
        rc = health_set_add(set, &targets[i], err);
    if (rc == GTM_OK)
        return health_engine_take(engine, set, err);
    health_set_free(set);
    return rc;
}

#endif
