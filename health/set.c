/* SPDX-License-Identifier: Apache-2.0
 *
 * Targets on their way to an engine: checked and copied one by one. See health.h.
 */
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "health/engine.h"

struct health_set {
    struct health_spec **specs;
    size_t count, room;
    struct gtm_map *keys;
};

int health_set_new(size_t room, struct health_set **ret, struct gtm_error *err)
{
    if (room > HEALTH_TARGETS_MAX)
        return gtm_error_set(err, GTM_ELIMIT, "%zu targets, at most %d can be checked", room,
                             HEALTH_TARGETS_MAX);
    struct health_set *set = gtm_calloc(1, sizeof(*set));
    if (set)
        *set = (struct health_set){.specs = gtm_calloc(room, sizeof(struct health_spec *)),
                                   .room = room,
                                   .keys = gtm_map_new()};
    if (!set || !set->specs || !set->keys) {
        health_set_free(set);
        return gtm_error_nomem(err);
    }
    *ret = set;
    return GTM_OK;
}

int health_set_add(struct health_set *set, const struct health_target *target,
                   struct gtm_error *err)
{
    struct gtm_error local = {0};
    void *old = NULL;
    err = err ? err : &local;
    gtm_invariant(set->count < set->room, "a set has room for all that are added");
    struct health_spec *spec = health_spec_new(target, err);
    if (!spec)
        return err->code;
    if (gtm_map_put(set->keys, target->key, set, &old) != GTM_OK || old) {
        health_spec_free(spec);
        return old ? gtm_error_set(err, GTM_EEXIST, "%s: the target is there twice", target->key)
                   : gtm_error_nomem(err);
    }
    set->specs[set->count++] = spec;
    return GTM_OK;
}

struct health_spec **health__set_take(struct health_set *set, size_t *ret_count)
{
    struct health_spec **specs = set->specs;
    *ret_count = set->count;
    set->specs = NULL;
    set->count = set->room = 0;
    return specs;
}

void health_set_free(struct health_set *set)
{
    if (!set)
        return;
    for (size_t i = 0; i < set->count; i++)
        health_spec_free(set->specs[i]);
    gtm_free(set->specs);
    gtm_map_free(set->keys, NULL);
    gtm_free(set);
}
