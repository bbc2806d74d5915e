/* SPDX-License-Identifier: Apache-2.0
 *
 * Gives an engine a list of targets in one call.
 */
#ifndef GTM_TESTS_SUPPORT_HEALTH_APPLY_H
#define GTM_TESTS_SUPPORT_HEALTH_APPLY_H

#include "gtm/base/mem.h"
#include "health/engine.h"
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

/* All targets in the order of the last apply that took effect: a new array (gtm_free), NULL when
 * there are none. GTM_ENOMEM. */
static inline int health_engine_snapshot(struct health_engine *engine,
                                         struct health_report **ret_reports, size_t *ret_count)
{
    struct health_report *reports = NULL;
    pthread_mutex_lock(&engine->lock);
    size_t count = engine->count;
    if (count > 0)
        reports = gtm_malloc(count * sizeof(*reports));
    for (size_t i = 0; reports && i < count; i++)
        health__report_fill(engine->members[i], &reports[i]);
    pthread_mutex_unlock(&engine->lock);
    if (count > 0 && !reports)
        return GTM_ENOMEM;
    *ret_reports = reports;
    *ret_count = count;
    return GTM_OK;
}

#endif
