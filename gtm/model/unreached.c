/* SPDX-License-Identifier: Apache-2.0
 *
 * See unreached.h: a sorted list for each pool that has any.
 */
#include "gtm/model/unreached.h"

#include "gtm/base/mem.h"
#include "gtm/model/states_int.h"

#include <stdlib.h>

struct gtm__unreached {
    size_t count;
    struct gtm_unreached list[];
};

static uint64_t place_of(unsigned region, size_t endpoint, unsigned family)
{
    return (uint64_t)region << 32 | (uint64_t)endpoint << 8 | family;
}

int gtm_unreached_compare(const void *a, const void *b)
{
    const struct gtm_unreached *x = a, *y = b;
    uint64_t p = place_of(x->region, x->endpoint, x->family);
    uint64_t q = place_of(y->region, y->endpoint, y->family);
    return (p > q) - (p < q);
}

const struct gtm_unreached *gtm_states_unreached(const struct gtm_states *states, size_t pool,
                                                 size_t *ret_count)
{
    const struct gtm__unreached *of =
        states->unreached && pool < states->intent->pools_count ? states->unreached[pool] : NULL;
    *ret_count = of ? of->count : 0;
    return of ? of->list : NULL;
}

size_t gtm_states_unreached_count(const struct gtm_states *states)
{
    return states->unreached_count;
}

const struct gtm_unreached *gtm_states_unreached_find(const struct gtm_states *states, size_t pool,
                                                      size_t endpoint, enum gtm_family family,
                                                      unsigned region)
{
    size_t count = 0;
    const struct gtm_unreached *list = gtm_states_unreached(states, pool, &count);
    struct gtm_unreached wanted = {.region = region, .endpoint = endpoint, .family = family};
    return count ? bsearch(&wanted, list, count, sizeof(*list), gtm_unreached_compare) : NULL;
}

const struct gtm_unreached *gtm_states_keeps_from(const struct gtm_states *states, size_t pool,
                                                  size_t endpoint, enum gtm_family family,
                                                  unsigned region)
{
    const struct gtm_unreached *found = NULL;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        if (family != GTM_FAMILY_ANY && family != f)
            continue;
        const struct gtm_unreached *one =
            gtm_states_unreached_find(states, pool, endpoint, f, region);
        if (!one && family != GTM_FAMILY_ANY)
            return NULL;
        if (!gtm_states_serves(states, pool, endpoint, f))
            continue;
        if (!one)
            return NULL;
        found = found ? found : one;
    }
    if (found && gtm_states_effective(states, pool, endpoint, family).admin == GTM_ADMIN_UP)
        return NULL;
    return found;
}

static bool is_of(const struct gtm_intent *intent, size_t pool, const struct gtm_unreached *one)
{
    const struct gtm_pool *p = &intent->pools[pool];
    return one->region < intent->regions_count && one->endpoint < p->endpoints_count &&
           one->family < GTM_FAMILY_COUNT && p->monitors_count > 0 &&
           gtm_endpoint_has(&p->endpoints[one->endpoint], (enum gtm_family)one->family);
}

/* NULL: out of memory. */
static struct gtm__unreached *sorted(const struct gtm_intent *intent, size_t pool,
                                     const struct gtm_unreached *list, size_t count)
{
    struct gtm__unreached *of = gtm_malloc(sizeof(*of) + count * sizeof(*list));
    size_t kept = 0;
    if (!of)
        return NULL;
    for (size_t i = 0; i < count; i++)
        if (is_of(intent, pool, &list[i]))
            of->list[kept++] = list[i];
    qsort(of->list, kept, sizeof(*list), gtm_unreached_compare);
    of->count = 0;
    for (size_t i = 0; i < kept && of->count < GTM_UNREACHED_MAX; i++)
        if (of->count == 0 || gtm_unreached_compare(&of->list[of->count - 1], &of->list[i]) != 0)
            of->list[of->count++] = of->list[i];
    return of;
}

static bool same_addresses(const struct gtm__unreached *a, const struct gtm__unreached *b)
{
    bool same = a && b ? a->count == b->count : a == b;
    for (size_t i = 0; same && a && i < a->count; i++)
        same = gtm_unreached_compare(&a->list[i], &b->list[i]) == 0;
    return same;
}

int gtm_states_set_unreached(struct gtm_states *states, size_t pool,
                             const struct gtm_unreached *list, size_t count,
                             struct gtm_touched *touched)
{
    const struct gtm_intent *intent = states->intent;
    struct gtm__unreached *now = NULL;
    if (pool >= intent->pools_count || !intent->local_verdicts)
        return GTM_OK;
    if (count > 0 && (now = sorted(intent, pool, list, count)) == NULL)
        return GTM_ENOMEM;
    if (now && now->count == 0) {
        gtm_free(now);
        now = NULL;
    }
    if (now && !states->unreached)
        states->unreached = gtm_calloc(intent->pools_count, sizeof(struct gtm__unreached *));
    if (!states->unreached) {
        int rc = now ? GTM_ENOMEM : GTM_OK;
        gtm_free(now);
        return rc;
    }
    struct gtm__unreached *was = states->unreached[pool];
    if (touched && !same_addresses(was, now))
        gtm_touched_add(touched, pool);
    states->unreached_count += (now ? now->count : 0) - (was ? was->count : 0);
    states->unreached[pool] = now;
    gtm_free(was);
    if (states->unreached_count == 0) {
        gtm_free(states->unreached);
        states->unreached = NULL;
    }
    return GTM_OK;
}

void gtm__unreached_free(struct gtm_states *states)
{
    for (size_t p = 0; states->unreached && p < states->intent->pools_count; p++)
        gtm_free(states->unreached[p]);
    gtm_free(states->unreached);
}

bool gtm__unreached_clone(struct gtm_states *to, const struct gtm_states *from)
{
    size_t pools = from->intent->pools_count;
    if (!from->unreached)
        return true;
    to->unreached = gtm_calloc(pools, sizeof(struct gtm__unreached *));
    to->unreached_count = from->unreached_count;
    for (size_t p = 0; to->unreached && p < pools; p++) {
        const struct gtm__unreached *of = from->unreached[p];
        if (of && !(to->unreached[p] = gtm_memdup(of, sizeof(*of) + of->count * sizeof(*of->list))))
            return false;
    }
    return to->unreached != NULL;
}
