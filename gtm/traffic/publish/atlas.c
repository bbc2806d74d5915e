/* SPDX-License-Identifier: Apache-2.0
 *
 * Atlases: the geography as it looks to policies that tell the same things of a place apart. A
 * thousand policies that go by country walk the world's networks once, not a thousand times. All AS
 * numbers that any route names count as one thing, or every policy with some of its own would need
 * an atlas of its own. Worker thread.
 */
#include "dns/geo/classmap.h"
#include "dns/geo/geodb.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdlib.h>
#include <string.h>

#define KEPT 4 /* at a time: each may have millions of spans */

struct gtm__atlases {
    struct {
        unsigned things;
        struct dns_atlas *atlas;
    } kept[KEPT];
    unsigned next;  /* to give way */
    uint32_t *asns; /* named by any route, sorted */
    size_t asns_count;
};

static int compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

void gtm__look_sort(struct gtm__look *look)
{
    if (look->asns_count > 1)
        qsort(look->asns, look->asns_count, sizeof(*look->asns), compare_u32);
}

void gtm__look_at(const struct gtm__look *look, const struct gtm_location *loc,
                  struct gtm_location *ret)
{
    memset(ret, 0, sizeof(*ret)); /* padding too: the bytes become a key */
    if (look->things & GTM__COUNTRY)
        memcpy(ret->country, loc->country, sizeof(ret->country));
    if (look->things & GTM__CONTINENT)
        memcpy(ret->continent, loc->continent, sizeof(ret->continent));
    if (look->things & GTM__SUBDIVISION)
        memcpy(ret->subdivision, loc->subdivision, sizeof(ret->subdivision));
    if ((look->things & GTM__POINT) && loc->has_point) {
        ret->has_point = true;
        ret->lat = loc->lat;
        ret->lon = loc->lon;
    }
    if ((look->things & GTM__ASN) &&
        bsearch(&loc->asn, look->asns, look->asns_count, sizeof(loc->asn), compare_u32))
        ret->asn = loc->asn;
}

static struct gtm__atlases *atlases_new(const struct gtm_intent *intent)
{
    struct gtm__atlases *all = gtm_calloc(1, sizeof(*all));
    size_t count = 0;
    for (size_t p = 0; p < intent->policies_count; p++)
        for (size_t r = 0; r < intent->policies[p].routes_count; r++)
            count += intent->policies[p].routes[r].asns_count;
    if (all)
        all->asns = gtm_calloc(count + 1, sizeof(*all->asns));
    if (!all || !all->asns) {
        gtm_free(all);
        return NULL;
    }
    for (size_t p = 0; p < intent->policies_count; p++) {
        for (size_t r = 0; r < intent->policies[p].routes_count; r++) {
            const struct gtm_route *route = &intent->policies[p].routes[r];
            for (size_t i = 0; i < route->asns_count; i++)
                all->asns[all->asns_count++] = route->asns[i];
        }
    }
    return all;
}

void gtm__atlases_free(struct gtm__atlases *all)
{
    for (unsigned i = 0; all && i < KEPT; i++)
        dns_atlas_free(all->kept[i].atlas);
    if (all)
        gtm_free(all->asns);
    gtm_free(all);
}

/* alike[i]: the first location that looks like location i. NULL: out of memory. */
static uint32_t *find_alike(const struct dns_geodb *db, const struct gtm__look *look)
{
    struct gtm__intern seen = {0};
    uint32_t *alike = gtm_calloc(db->locations_count, sizeof(*alike));
    uint32_t *first = gtm_calloc(db->locations_count, sizeof(*first)); /* by number in `seen` */
    bool ok = alike && first;
    for (size_t i = 0; ok && i < db->locations_count; i++) {
        struct gtm_location seen_as;
        uint32_t number;
        bool fresh;
        gtm__look_at(look, &db->locations[i], &seen_as);
        ok = gtm__intern_add(&seen, &seen_as, sizeof(seen_as), &number, &fresh) == GTM_OK;
        if (ok && fresh)
            first[number] = (uint32_t)i;
        if (ok)
            alike[i] = first[number];
    }
    gtm__intern_fini(&seen);
    gtm_free(first);
    if (ok)
        return alike;
    gtm_free(alike);
    return NULL;
}

const struct dns_atlas *gtm__atlas_for(struct gtm__map_builder *b, unsigned things)
{
    if (!b->atlases && !(b->atlases = atlases_new(b->out->intent)))
        return NULL;
    struct gtm__atlases *all = b->atlases;
    for (unsigned i = 0; i < KEPT; i++)
        if (all->kept[i].atlas && all->kept[i].things == things)
            return all->kept[i].atlas;
    struct gtm__look look = {things, all->asns, all->asns_count};
    gtm__look_sort(&look);
    uint32_t *alike = b->geodb ? find_alike(b->geodb, &look) : NULL;
    unsigned at = all->next++ % KEPT;
    dns_atlas_free(all->kept[at].atlas);
    all->kept[at].things = things;
    all->kept[at].atlas = alike || !b->geodb ? dns_atlas_new(b->geodb, alike) : NULL;
    gtm_free(alike);
    return all->kept[at].atlas;
}
