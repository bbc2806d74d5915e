/* SPDX-License-Identifier: Apache-2.0
 *
 * See preview.h. A publisher of its own builds the tables; the views are made here.
 */
#include "gtm/traffic/publish/preview.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"
#include "gtm/traffic/publish/settings.h"

#include <arpa/inet.h>
#include <string.h>

struct place {
    uint32_t pool, endpoint;
};

/* An address in a checked pool that the real intent does not have under that name. */
struct stranger {
    struct place at, twin; /* twin: of the real intent, with the same address */
    enum gtm_family family;
    bool has_twin;
};

struct gtm_preview {
    const struct gtm_publisher *real;
    struct gtm_publisher *pub;
    struct gtm_map *own_groups; /* pub's, while it has the real one's */
    struct gtm_intent *intent;  /* a reference, as the next */
    struct gtm_intent *real_intent;
    struct gtm_touched touched;
    struct stranger *strangers;
    size_t strangers_count, strangers_cap;
};

/* --- addresses that nobody checks yet --- */

static const char *address_of(const struct gtm_endpoint *endpoint, enum gtm_family family,
                              char out[INET6_ADDRSTRLEN])
{
    return family == GTM_FAMILY_V4 ? inet_ntop(AF_INET, &endpoint->v4, out, INET6_ADDRSTRLEN)
                                   : inet_ntop(AF_INET6, &endpoint->v6, out, INET6_ADDRSTRLEN);
}

static bool is_same(const struct gtm_endpoint *a, const struct gtm_endpoint *b,
                    enum gtm_family family)
{
    return gtm_endpoint_has(b, family) &&
           (family == GTM_FAMILY_V4 ? memcmp(&a->v4, &b->v4, sizeof(a->v4))
                                    : memcmp(&a->v6, &b->v6, sizeof(a->v6))) == 0;
}

static int find_strangers(struct gtm_preview *v, uint32_t p)
{
    const struct gtm_pool *pool = &v->intent->pools[p];
    int known = gtm_intent_pool(v->real_intent, pool->name);
    const struct gtm_pool *was = known < 0 ? NULL : &v->real_intent->pools[known];
    for (uint32_t e = 0; pool->monitors_count && e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *endpoint = &pool->endpoints[e];
        int old = was ? gtm_pool_endpoint_near(was, endpoint->name, e) : -1;
        for (enum gtm_family f = GTM_FAMILY_V4; f < GTM_FAMILY_COUNT; f++) {
            if (!gtm_endpoint_has(endpoint, f) ||
                (old >= 0 && is_same(endpoint, &was->endpoints[old], f)))
                continue;
            int rc = GTM_GROW(v->strangers, v->strangers_cap, v->strangers_count + 1);
            if (rc)
                return rc;
            v->strangers[v->strangers_count++] = (struct stranger){.at = {p, e}, .family = f};
        }
    }
    return GTM_OK;
}

static struct stranger *stranger_at(const struct gtm_map *by_address,
                                    const struct gtm_endpoint *endpoint, enum gtm_family family)
{
    char text[INET6_ADDRSTRLEN];
    return !endpoint->resolved && gtm_endpoint_has(endpoint, family)
               ? gtm_map_get(by_address, address_of(endpoint, family, text))
               : NULL;
}

/* What is only renamed, or moved to another pool, is known well enough. */
static int find_twins(struct gtm_preview *v)
{
    const struct gtm_intent *real = v->real_intent;
    struct gtm_map *by_address = gtm_map_new();
    char text[INET6_ADDRSTRLEN];
    int rc = by_address ? GTM_OK : GTM_ENOMEM;
    for (size_t i = 0; !rc && i < v->strangers_count; i++) {
        struct stranger *s = &v->strangers[i];
        address_of(&v->intent->pools[s->at.pool].endpoints[s->at.endpoint], s->family, text);
        rc = gtm_map_put(by_address, text, s, NULL);
    }
    for (uint32_t p = 0; !rc && p < real->pools_count; p++)
        for (uint32_t e = 0; real->pools[p].monitors_count && e < real->pools[p].endpoints_count;
             e++)
            for (enum gtm_family f = GTM_FAMILY_V4; f < GTM_FAMILY_COUNT; f++) {
                struct stranger *s = stranger_at(by_address, &real->pools[p].endpoints[e], f);
                if (s)
                    *s = (struct stranger){s->at, {p, e}, f, true};
            }
    for (size_t i = 0; !rc && i < v->strangers_count; i++) {
        struct stranger *s = &v->strangers[i];
        const struct stranger *found = stranger_at(
            by_address, &v->intent->pools[s->at.pool].endpoints[s->at.endpoint], s->family);
        if (found)
            *s = (struct stranger){s->at, found->twin, s->family, found->has_twin};
    }
    gtm_map_free(by_address, NULL);
    return rc;
}

static int follow_intent(struct gtm_preview *v, const struct gtm_intent *real)
{
    int rc = GTM_OK;
    if (real == v->real_intent)
        return rc;
    gtm_intent_unref(v->real_intent);
    v->real_intent = gtm_intent_ref(real);
    v->strangers_count = 0;
    gtm_preview_touched(v, NULL);
    for (uint32_t p = 0; !rc && p < v->intent->pools_count; p++)
        rc = find_strangers(v, p);
    return rc || !v->strangers_count ? rc : find_twins(v);
}

/* --- shares, which the control plane works out for the real intent only --- */

/* -1: the real intent has none of that name in that region. */
static int counterpart(const struct gtm_pool *was, const struct gtm_endpoint *endpoint, uint32_t e,
                       int region)
{
    int old = was ? gtm_pool_endpoint_near(was, endpoint->name, e) : -1;
    return old >= 0 && (int)was->endpoints[old].region == region ? old : -1;
}

/* gtm_states_carry brings only those of addresses that are checked and unchanged. region_of: the
 * real one of each region, or -1. */
static void believe_shares(struct gtm_preview *v, struct gtm_states *states, uint32_t p,
                           const struct gtm_preview_known *known, const int *region_of)
{
    const struct gtm_pool *pool = &v->intent->pools[p];
    int real = gtm_intent_pool(v->real_intent, pool->name);
    const struct gtm_pool *was = real < 0 ? NULL : &v->real_intent->pools[real];
    for (uint32_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint *endpoint = &pool->endpoints[e];
        int region = region_of[endpoint->region], old = counterpart(was, endpoint, e, region);
        unsigned away = region < 0 ? 0 : known->away[region];
        bool by_host = !endpoint->has_v4 && !endpoint->has_v6;
        if (old < 0)
            gtm_touched_add(&v->touched, p); /* no real pool tells when its share changes */
        if (old < 0 && away > gtm_states_shed(states, p, endpoint->region))
            gtm_states_set_shed(states, p, endpoint->region, away, NULL);
        for (enum gtm_family f = GTM_FAMILY_V4; f <= GTM_FAMILY_ANY; f++) {
            if (f == GTM_FAMILY_ANY ? !by_host : !gtm_endpoint_has(endpoint, f))
                continue;
            bool same = old >= 0 && (by_host || is_same(endpoint, &was->endpoints[old], f));
            bool unchecked = same && (by_host || !was->monitors_count);
            if (same && !unchecked && pool->monitors_count)
                continue;
            gtm_states_set_share(states, p, e, f,
                                 unchecked
                                     ? gtm_states_share(known->states, (size_t)real, (size_t)old, f)
                                     : GTM_SHARE_FULL - away,
                                 NULL);
        }
    }
}

/* New; NULL: out of memory. */
static struct gtm_states *believe(struct gtm_preview *v, const struct gtm_preview_known *known)
{
    const struct gtm_states *real = known->states;
    int region_of[GTM_REGIONS_MAX];
    struct gtm_states *states =
        follow_intent(v, gtm_states_intent(real)) ? NULL : gtm_states_new(v->intent);
    if (!states)
        return NULL;
    gtm_states_carry(states, real);
    for (size_t r = 0; r < v->intent->regions_count; r++)
        region_of[r] = gtm_intent_region(v->real_intent, v->intent->regions[r].name);
    for (uint32_t p = 0; p < v->intent->pools_count; p++)
        believe_shares(v, states, p, known, region_of);
    for (size_t i = 0; i < v->strangers_count; i++) {
        const struct stranger *s = &v->strangers[i];
        struct place at = s->at, twin = s->twin;
        gtm_touched_add(&v->touched, at.pool);
        if (s->has_twin &&
            region_of[v->intent->pools[at.pool].endpoints[at.endpoint].region] ==
                (int)v->real_intent->pools[twin.pool].endpoints[twin.endpoint].region)
            gtm_states_set_share(states, at.pool, at.endpoint, s->family,
                                 gtm_states_share(real, twin.pool, twin.endpoint, s->family), NULL);
        if (s->has_twin)
            gtm_states_set_health(states, at.pool, at.endpoint, s->family,
                                  gtm_states_get(real, twin.pool, twin.endpoint, s->family).health,
                                  NULL);
        else
            gtm_states_set_doubted(states, at.pool, at.endpoint, s->family, true, NULL);
    }
    return states;
}

/* --- views --- */

void gtm_preview_touched(struct gtm_preview *preview, const struct gtm_touched *touched)
{
    const struct gtm_intent *real = preview->real->state->compiled->intent;
    for (size_t p = 0; !touched && p < preview->intent->pools_count; p++)
        gtm_touched_add(&preview->touched, p);
    for (size_t i = 0; touched && i < touched->count; i++) {
        int at = touched->pools[i] < real->pools_count
                     ? gtm_intent_pool(preview->intent, real->pools[touched->pools[i]].name)
                     : -1;
        if (at >= 0)
            gtm_touched_add(&preview->touched, (size_t)at);
    }
}

static bool same_text(const struct gtm__zone *a, const struct gtm__zone *b)
{
    return !a->includes && memcmp(a->text_hash, b->text_hash, sizeof(a->text_hash)) == 0;
}

/* Secondaries keep what they have got, and go by its serial: there is no taking that back. */
static struct dns_view *make_view(const struct gtm_preview *v, struct gtm_error *err)
{
    const struct gtm__serving *own = v->pub->state, *real = v->real->state;
    size_t count = 0;
    struct dns_view_zone *zones = gtm_calloc(own->compiled->zones_count + 1, sizeof(*zones));
    if (!zones) {
        gtm_error_nomem(err);
        return NULL;
    }
    for (size_t z = 0; z < own->compiled->zones_count; z++) {
        const struct gtm__zone *mine = &own->compiled->zones[z];
        int at = gtm_intent_zone(real->compiled->intent, v->intent->zones[z].name);
        if (mine->placeholder) { /* its copy is fetched only once the revision is in force */
            if (at >= 0)
                zones[count++] = real->view_zones[at];
            continue;
        }
        struct dns_view_zone *zone = &zones[count++];
        *zone = own->view_zones[z];
        if (at < 0)
            continue;
        bool same = same_text(mine, &real->compiled->zones[at]);
        zone->peers = real->view_zones[at].peers; /* a primary sends its NOTIFY only once */
        zone->serial_add = real->view_zones[at].serial_add;
        zone->awaits_frozen = real->view_zones[at].awaits_frozen;
        zone->expired = same && real->view_zones[at].expired;
        zone->withheld = !same || zone->signed_ || real->view_zones[at].signed_ ||
                         mine->slot_count || real->compiled->zones[at].slot_count;
    }
    struct dns_view *view =
        dns_view_new(zones, count, v->real->settings ? v->real->settings->dns : NULL,
                     v->real->info.revision, err);
    gtm_free(zones);
    return view;
}

struct dns_view *gtm_preview_view(struct gtm_preview *preview,
                                  const struct gtm_preview_known *known, struct gtm_error *err)
{
    struct gtm__serving *own = preview->pub->state;
    struct gtm_states *believed = believe(preview, known);
    for (uint32_t t = 0; preview->intent->groups_count && t < own->compiled->tables_count; t++)
        if (own->compiled->tables[t].of == GTM__TABLE_GROUP)
            gtm__table_mark(own, t);
    int rc = believed ? gtm_publisher_flip(preview->pub, believed, &preview->touched, err)
                      : gtm_error_nomem(err);
    gtm_touched_clear(&preview->touched);
    gtm_states_free(believed);
    return rc ? NULL : make_view(preview, err);
}

/* --- life --- */

struct gtm_preview *gtm_preview_new(const struct gtm_publisher *real, struct gtm_compiled *compiled,
                                    struct dns_signed *const *signed_,
                                    const struct gtm_preview_known *known, struct gtm_error *err)
{
    struct gtm_preview *v = gtm_calloc(1, sizeof(*v));
    struct gtm_states *believed = NULL;
    if (v) {
        v->real = real;
        v->intent = gtm_intent_ref(compiled->intent);
        v->pub = gtm_publisher_new(NULL, NULL);
    }
    if (v && v->pub) {
        v->own_groups = v->pub->groups;
        v->pub->groups = real->groups;
        gtm_publisher_signed(v->pub, signed_);
        if (gtm_touched_init(&v->touched, v->intent->pools_count) == GTM_OK)
            believed = believe(v, known);
    }
    int rc =
        believed ? gtm_publisher_install(v->pub, compiled, believed, err) : gtm_error_nomem(err);
    gtm_states_free(believed);
    if (rc || !v) {
        gtm_preview_free(v);
        return NULL;
    }
    gtm_touched_clear(&v->touched);
    return v;
}

struct gtm_publisher *gtm_preview_publisher(const struct gtm_preview *preview)
{
    return preview->pub;
}

void gtm_preview_free(struct gtm_preview *preview)
{
    if (!preview)
        return;
    if (preview->pub)
        preview->pub->groups = preview->own_groups;
    gtm_publisher_free(preview->pub);
    gtm_touched_fini(&preview->touched);
    gtm_intent_unref(preview->intent);
    gtm_intent_unref(preview->real_intent);
    gtm_free(preview->strangers);
    gtm_free(preview);
}
