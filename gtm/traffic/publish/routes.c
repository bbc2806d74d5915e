/* SPDX-License-Identifier: Apache-2.0
 *
 * Routes of geo policies that no client can take: because no database in force knows what they ask
 * for, or because earlier ones take all. Found by the class maps, which look at every address; here
 * each gets its reason. Worker thread; the result is read by any.
 */
#include "dns/geo/geodb.h"
#include "gtm/base/mem.h"
#include "gtm/base/prefix.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdio.h>
#include <stdlib.h>

#define EXPLAINED_MAX 1000 /* each costs a walk through all places; more are only counted */
#define WARNED_MAX    10   /* policies */

#define GIVE_DATA \
    "name a database that knows them in geo.databases of the node file, or route by what is known"
#define CORRECT \
    "gtmctl geo lookup ADDRESS shows what the databases say; correct the route or take it out"
#define REORDER "put the narrower route first, or take it out"

/* What a route can ask of a place. */
enum ask { COUNTRY, CONTINENT, SUBDIVISION, ASN, ASKS };

/* The route with one of its conditions only. */
static struct gtm_route only(const struct gtm_route *route, enum ask ask)
{
    struct gtm_route one = *route;
    one.networks_count = 0;
    one.countries_count = ask == COUNTRY ? route->countries_count : 0;
    one.continents_count = ask == CONTINENT ? route->continents_count : 0;
    one.subdivisions_count = ask == SUBDIVISION ? route->subdivisions_count : 0;
    one.asns_count = ask == ASN ? route->asns_count : 0;
    return one;
}

static size_t values(const struct gtm_route *one)
{
    return one->countries_count + one->continents_count + one->subdivisions_count + one->asns_count;
}

static const char *first_value(const struct gtm_route *one, enum ask ask, char out[16])
{
    if (ask == ASN)
        snprintf(out, 16, "AS%u", one->asns[0]);
    else
        snprintf(out, 16, "%s",
                 ask == COUNTRY     ? one->countries[0]
                 : ask == CONTINENT ? one->continents[0]
                                    : one->subdivisions[0]);
    return out;
}

static bool knows(const struct dns_geodb *db, enum ask ask)
{
    for (size_t i = 0; db->locations && i < db->locations_count; i++) {
        const struct gtm_location *l = &db->locations[i];
        if (ask == COUNTRY       ? l->country[0] != '\0'
            : ask == CONTINENT   ? l->continent[0] != '\0'
            : ask == SUBDIVISION ? l->country[0] != '\0' && l->subdivision[0] != '\0'
                                 : l->asn != 0)
            return true;
    }
    return false;
}

/* The first place where all conditions hold, networks aside; NULL: nowhere. */
static const struct gtm_location *place_of(const struct dns_geodb *db, const struct gtm_route *r)
{
    static const struct gtm_location unknown;
    if (policy_route_holds(r, &unknown))
        return &unknown;
    for (size_t i = 0; db && i < db->locations_count; i++)
        if (policy_route_holds(r, &db->locations[i]))
            return &db->locations[i];
    return NULL;
}

/* One condition that no place meets. */
static bool unmet(const struct dns_geodb *db, const struct gtm_route *route,
                  struct gtm_dead_route *ret)
{
    static const char *const words[ASKS] = {"countries", "continents", "subdivisions (states)",
                                            "AS numbers"};
    for (enum ask ask = COUNTRY; ask < ASKS; ask++) {
        struct gtm_route one = only(route, ask);
        char value[16], more[48] = "";
        size_t count = values(&one);
        if (count == 0 || place_of(db, &one))
            continue;
        if (count > 1)
            snprintf(more, sizeof(more), " (nor in %zu more)", count - 1);
        ret->hint = GIVE_DATA;
        if (!db)
            snprintf(ret->why, sizeof(ret->why), "it needs %s, and no GeoIP database is loaded",
                     words[ask]);
        else if (!knows(db, ask))
            snprintf(ret->why, sizeof(ret->why), "no loaded GeoIP database has %s", words[ask]);
        else {
            snprintf(ret->why, sizeof(ret->why),
                     "the loaded GeoIP databases have no network in %s%s",
                     first_value(&one, ask, value), more);
            ret->hint = CORRECT;
        }
        return true;
    }
    return false;
}

static bool inside(const struct gtm_network *n, const struct gtm_network *wide)
{
    return n->family == wide->family && n->prefix_len >= wide->prefix_len &&
           gtm_prefix_holds(wide->addr, wide->prefix_len, n->addr);
}

/* A client that the route is for: where, and in which of its networks (NULL: anywhere). */
struct client {
    const struct gtm_location *loc;
    const struct gtm_network *network;
};

/* False: there is none, as its networks are in other places. */
static bool client_of(const struct dns_geodb *db, const struct gtm_route *route, struct client *ret)
{
    static const struct gtm_location unknown;
    *ret = (struct client){.loc = place_of(db, route)};
    for (size_t n = 0; n < route->networks_count; n++) {
        const struct gtm_network *network = &route->networks[n];
        ret->network = network;
        ret->loc = db ? dns_geodb_find(db, network->family, network->addr, NULL) : &unknown;
        if (policy_route_holds(route, ret->loc))
            return true;
    }
    return route->networks_count == 0;
}

/* The route that such a client takes instead, or -1. */
static int taken_by(const struct gtm_intent *intent, const struct gtm_dead_route *dead,
                    const struct client *client)
{
    const struct gtm_policy *p = &intent->policies[dead->policy];
    uint32_t *labels = gtm_calloc(p->routes_count, sizeof(*labels));
    struct policy_place place = {.loc = client->loc, .routes = labels};
    for (size_t r = 0; labels && client->network && r <= dead->route; r++)
        for (size_t n = 0; n < p->routes[r].networks_count; n++)
            if (inside(client->network, &p->routes[r].networks[n])) {
                labels[place.routes_count++] = (uint32_t)r;
                break;
            }
    int at = policy_route(intent, dead->policy, &place);
    gtm_free(labels);
    return at >= 0 && (unsigned)at < dead->route ? at : -1;
}

static void explain(const struct gtm_intent *intent, const struct dns_geodb *db,
                    struct gtm_dead_route *dead)
{
    const struct gtm_route *route = &intent->policies[dead->policy].routes[dead->route];
    struct client client;
    if (unmet(db, route, dead))
        return;
    dead->hint = CORRECT;
    if (!place_of(db, route)) {
        snprintf(dead->why, sizeof(dead->why), "no place meets all of its conditions at once");
        return;
    }
    int by = client_of(db, route, &client) ? taken_by(intent, dead, &client) : -1;
    if (by < 0) {
        snprintf(dead->why, sizeof(dead->why),
                 "its networks are elsewhere, according to the loaded GeoIP databases");
        return;
    }
    snprintf(dead->why, sizeof(dead->why), "route %d before it takes the clients that it is for",
             by + 1);
    dead->hint = REORDER;
}

static int compare(const void *a, const void *b)
{
    const struct gtm_dead_route *x = a, *y = b;
    if (x->policy != y->policy)
        return x->policy < y->policy ? -1 : 1;
    return (x->route > y->route) - (x->route < y->route);
}

static int add_map(struct gtm_compiled *out, const struct gtm__map *map, unsigned policy,
                   uint8_t *seen)
{
    struct policy_parts parts;
    policy_parts(out->intent, policy, &parts);
    for (size_t i = 0; i < map->dead_count; i++) {
        unsigned part = parts.policy[map->dead[i].part];
        if (seen[part])
            continue;
        int rc = GTM_GROW(out->dead, out->dead_cap, out->dead_count + 1);
        if (rc != GTM_OK)
            return rc;
        out->dead[out->dead_count++] =
            (struct gtm_dead_route){.policy = part, .route = map->dead[i].route, .hint = CORRECT};
    }
    for (size_t i = 0; i < parts.count; i++)
        seen[parts.policy[i]] = 1;
    return GTM_OK;
}

int gtm__routes_collect(struct gtm_compiled *out, const struct dns_geodb *geodb)
{
    uint8_t *seen = gtm_calloc(out->intent->policies_count, 1);
    int rc = seen ? GTM_OK : GTM_ENOMEM;
    for (size_t t = 0; rc == GTM_OK && t < out->tables_count; t++)
        if (out->tables[t].of == GTM__TABLE_POLICY && out->maps[out->tables[t].map]->dead_count > 0)
            rc = add_map(out, out->maps[out->tables[t].map], out->tables[t].index, seen);
    gtm_free(seen);
    if (out->dead_count > 1)
        qsort(out->dead, out->dead_count, sizeof(*out->dead), compare);
    for (size_t i = 0; rc == GTM_OK && i < out->dead_count; i++) {
        if (i < EXPLAINED_MAX)
            explain(out->intent, geodb, &out->dead[i]);
        else
            snprintf(out->dead[i].why, sizeof(out->dead[i].why),
                     "no client can match it with the loaded GeoIP databases");
    }
    return rc;
}

void gtm__routes_fini(struct gtm_compiled *out)
{
    gtm_free(out->dead);
}

const struct gtm_dead_route *gtm_compiled_dead_routes(const struct gtm_compiled *compiled,
                                                      size_t *ret_count)
{
    *ret_count = compiled->dead_count;
    return compiled->dead;
}

void gtm_compiled_warn_routes(const struct gtm_compiled *compiled, const char *whose,
                              struct gtm_diags *diags)
{
    const struct gtm_intent *intent = compiled->intent;
    size_t policies = 0;
    if (!compiled->info.has_geography)
        return; /* who wants none knows, and a database that fails is told by itself */
    for (size_t i = 0, next; i < compiled->dead_count; i = next) {
        const struct gtm_dead_route *dead = &compiled->dead[i];
        const struct gtm_policy *p = &intent->policies[dead->policy];
        char more[64] = "";
        for (next = i + 1;
             next < compiled->dead_count && compiled->dead[next].policy == dead->policy;)
            next++;
        if (policies++ >= WARNED_MAX)
            continue;
        if (next - i > 1)
            snprintf(more, sizeof(more), " (and %zu more)", next - i - 1);
        gtm_diags_add(diags, GTM_SEV_WARNING, intent->path, p->routes[dead->route].pos.line,
                      p->routes[dead->route].pos.col,
                      "policy '%s': route %u%s matches nobody: %s (databases %s); %s", p->name,
                      dead->route + 1, more, dead->why, whose, dead->hint);
    }
    if (policies > WARNED_MAX)
        gtm_diags_add(diags, GTM_SEV_WARNING, intent->path, 0, 0,
                      "%zu more policies have routes that match nobody: gtmctl problems",
                      policies - WARNED_MAX);
}
