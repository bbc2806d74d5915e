/* SPDX-License-Identifier: Apache-2.0
 *
 * The atlas that class maps are built on: the geography's networks as spans of places. A million
 * networks are walked once here instead of once for every map, and neighbours that are the same
 * place to those maps are one span. See classmap.h and classmap_internal.h.
 */
#include "dns/geo/classmap_internal.h"
#include "dns/geo/geodb.h"
#include "gtm/base/mem.h"

/* Numbers the places in the order of their first locations, so that 0 stays the unknown one. */
static int number_places(struct dns_atlas *atlas, const struct dns_geodb *db, const uint32_t *alike,
                         uint32_t *place_of)
{
    for (size_t i = 0; i < db->locations_count; i++) {
        if (alike && alike[i] < i) {
            place_of[i] = place_of[alike[i]];
            continue;
        }
        place_of[i] = (uint32_t)atlas->places_count;
        atlas->places[atlas->places_count++] = db->locations[i];
    }
    return atlas->places_count < UINT32_MAX ? GTM_OK : GTM_ELIMIT;
}

/* Networks come in address order and are disjoint; what is between them is place 0. *pos: where the
 * one before ended; 0 again behind the last address. */
static int add_network(struct dns__spans *spans, dns__key *pos, dns__key first, unsigned prefix_len,
                       uint32_t place)
{
    int rc = first > *pos ? dns__spans_add(spans, *pos, 0) : GTM_OK;
    *pos = (first | dns__key_tail(prefix_len)) + 1;
    return rc == GTM_OK ? dns__spans_add(spans, first, place) : rc;
}

static int finish(struct dns__spans *spans, dns__key pos)
{
    return pos != 0 || spans->count == 0 ? dns__spans_add(spans, pos, 0) : GTM_OK;
}

static int fill(struct dns_atlas *atlas, const struct dns_geodb *db, const uint32_t *place_of)
{
    dns__key pos = 0;
    int rc = GTM_OK;
    for (size_t i = 0; rc == GTM_OK && i < db->v4_count; i++)
        rc = add_network(&atlas->spans[0], &pos, dns__key_from4(db->v4[i].addr),
                         db->v4[i].prefix_len, place_of[db->v4[i].loc]);
    if (rc == GTM_OK)
        rc = finish(&atlas->spans[0], pos);
    pos = 0;
    for (size_t i = 0; rc == GTM_OK && i < db->v6_count; i++)
        rc = add_network(&atlas->spans[1], &pos, dns__key_from(db->v6[i].hi, db->v6[i].lo),
                         db->v6[i].prefix_len, place_of[db->v6[i].loc]);
    return rc == GTM_OK ? finish(&atlas->spans[1], pos) : rc;
}

struct dns_atlas *dns_atlas_new(const struct dns_geodb *db, const uint32_t *alike)
{
    static struct gtm_location unknown;
    static const struct dns_geodb nowhere = {.locations = &unknown, .locations_count = 1};
    db = db ? db : &nowhere;
    struct dns_atlas *atlas = gtm_calloc(1, sizeof(*atlas));
    uint32_t *place_of = gtm_calloc(db->locations_count, sizeof(*place_of));
    if (atlas)
        atlas->places = gtm_calloc(db->locations_count, sizeof(*atlas->places));
    if (!atlas || !atlas->places || !place_of ||
        number_places(atlas, db, alike, place_of) != GTM_OK || fill(atlas, db, place_of)) {
        dns_atlas_free(atlas);
        atlas = NULL;
    }
    gtm_free(place_of);
    return atlas;
}

void dns_atlas_free(struct dns_atlas *atlas)
{
    if (!atlas)
        return;
    dns__spans_fini(&atlas->spans[0]);
    dns__spans_fini(&atlas->spans[1]);
    gtm_free(atlas->places);
    gtm_free(atlas);
}
