/* SPDX-License-Identifier: Apache-2.0
 *
 * Routes that no client can take are found, each with its reason.
 */
#include "tests/support/build_intent.h"
#include "tests/support/publish_fixture.h"

#include "gtm/base/mem.h"
#include "tests/support/compile.h"
#include "tests/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct world {
    char zone_path[64];
    struct gtm_intent *in;
    unsigned policies;
};

/* 20.0.0.0/8 is in Ireland, AS 64500; 30.0.0.0/8 in California. */
static struct dns_geodb *geography(void)
{
    static struct gtm_location locations[] = {
        {.country = ""},
        {.country = "IE", .continent = "EU", .asn = 64500},
        {.country = "US", .continent = "NA", .subdivision = "CA", .asn = 64501}};
    static struct dns_geo_leaf4 v4[] = {{.addr = 0x14000000, .loc = 1, .prefix_len = 8},
                                        {.addr = 0x1e000000, .loc = 2, .prefix_len = 8}};
    static struct dns_geodb db = {
        .locations = locations, .locations_count = 3, .v4 = v4, .v4_count = 2};
    return &db;
}

static void begin(struct world *w)
{
    *w = (struct world){.in = build_intent()};
    snprintf(w->zone_path, sizeof(w->zone_path), "/tmp/gtm-routes-XXXXXX");
    close(mkstemp(w->zone_path));
    test_write_file(w->zone_path, publish_zone_text);
    build_region(w->in, "us", 38.9, -77.0);
    unsigned pool = build_pool(w->in, "p");
    build_endpoint(w->in, pool, "us", 0, "192.0.0.1", NULL, 100);
    build_zone(w->in, "example.com", w->zone_path);
}

static void end(struct world *w)
{
    unlink(w->zone_path);
    build_free(w->in);
}

/* A geo policy that a name leads to. */
static unsigned policy(struct world *w)
{
    char name[16];
    snprintf(name, sizeof(name), "p%u", w->policies++);
    unsigned at = build_policy(w->in, name, GTM_STEER_GEO, 0);
    build_name(w->in, 0, name, 1, (int)at);
    return at;
}

static struct gtm_route *route(struct world *w, unsigned of)
{
    static const unsigned us = 0;
    return build_route(w->in, of, 1, &us);
}

static struct gtm_compiled *compile(struct world *w, struct dns_geodb *db,
                                    const struct gtm_compiled *previous)
{
    struct gtm_diags diags = {0};
    struct gtm_compiled *c = gtm_compile(w->in, db, previous, &diags);
    gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
    assert_non_null(c);
    return c;
}

/* "p0/2: why" for the n-th, or "". */
static const char *dead(const struct gtm_compiled *c, size_t n)
{
    static char out[300];
    size_t count;
    const struct gtm_dead_route *all = gtm_compiled_dead_routes(c, &count);
    out[0] = '\0';
    if (n < count) {
        snprintf(out, sizeof(out), "p%u/%u: %s", all[n].policy, all[n].route + 1, all[n].why);
        assert_true(strlen(all[n].hint) > 10);
    }
    return out;
}

static void each_reason_is_found(void **state)
{
    struct world w;
    begin(&w);
    unsigned p = policy(&w);
    build_route_subdivision(route(&w, p), "US-CA");
    build_route_subdivision(route(&w, p), "US-TX"); /* 2: not in the data */
    build_route_country(route(&w, p), "IE");
    build_route_asn(route(&w, p), 64500); /* 4: all of it is in Ireland */
    struct gtm_route *r = route(&w, p);   /* 5: no place is both */
    build_route_country(r, "US");
    build_route_continent(r, "EU");
    r = route(&w, p); /* 6: the network is in Ireland */
    build_route_network(r, "20.1.0.0/16");
    build_route_country(r, "US");
    build_route_network(route(&w, p), "40.0.0.0/8");
    build_route_network(route(&w, p), "40.1.0.0/16"); /* 8: inside the one before */
    build_route_asn(route(&w, p), 64999);             /* 9 */
    build_route_country(route(&w, p), "US");          /* in the data, but all of it is in CA: 10 */
    build_route_network(route(&w, p), "10.0.0.0/8");
    build_route_network(route(&w, p), "2002::/16");
    struct gtm_compiled *c = compile(&w, geography(), NULL);
    static const char *const want[] = {
        "p0/2: the loaded GeoIP databases have no network in US-TX",
        "p0/4: route 3 before it takes the clients that it is for",
        "p0/5: no place meets all of its conditions at once",
        "p0/6: its networks are elsewhere, according to the loaded GeoIP databases",
        "p0/8: route 7 before it takes the clients that it is for",
        "p0/9: the loaded GeoIP databases have no network in AS64999",
        "p0/10: route 1 before it takes the clients that it is for",
        ""};
    for (size_t i = 0; i < sizeof(want) / sizeof(want[0]); i++)
        assert_string_equal(dead(c, i), want[i]);
    /* maps that are taken over from the one before know it as well */
    struct gtm_compiled *next = compile(&w, geography(), c);
    struct gtm_compiled_info info;
    gtm_compiled_info(next, &info);
    assert_int_equal(info.maps_reused, 1);
    assert_string_equal(dead(next, 1), want[1]);
    gtm_compiled_unref(next);
    gtm_compiled_unref(c);
    end(&w);
}

static void what_no_database_knows_is_said(void **state)
{
    static struct gtm_location locations[] = {{.country = ""}, {.country = "IE"}};
    static struct dns_geo_leaf4 v4[] = {{.addr = 0x14000000, .loc = 1, .prefix_len = 8}};
    struct dns_geodb db = {.locations = locations, .locations_count = 2, .v4 = v4, .v4_count = 1};
    struct world w;
    begin(&w);
    unsigned p = policy(&w);
    build_route_country(route(&w, p), "IE");
    build_route_subdivision(route(&w, p), "US-CA");
    build_route_asn(route(&w, p), 64500);
    build_route_continent(route(&w, p), "EU");
    struct gtm_compiled *c = compile(&w, &db, NULL);
    assert_string_equal(dead(c, 0), "p0/2: no loaded GeoIP database has subdivisions (states)");
    assert_string_equal(dead(c, 1), "p0/3: no loaded GeoIP database has AS numbers");
    assert_string_equal(dead(c, 2), "p0/4: no loaded GeoIP database has continents");
    assert_string_equal(dead(c, 3), "");
    gtm_compiled_unref(c);
    c = compile(&w, NULL, NULL);
    assert_string_equal(dead(c, 0), "p0/1: it needs countries, and no GeoIP database is loaded");
    gtm_compiled_unref(c);
    end(&w);
}

static void warnings_are_bounded(void **state)
{
    struct world w;
    struct gtm_diags diags = {0};
    begin(&w);
    for (unsigned i = 0; i < 30; i++) {
        unsigned p = policy(&w);
        build_route_asn(route(&w, p), 65000 + i);
        build_route_asn(route(&w, p), 64900);
    }
    build_policy(w.in, "unused", GTM_STEER_GEO, 0); /* nobody asks for it */
    build_route_asn(route(&w, 30), 64900);
    struct gtm_compiled *c = compile(&w, geography(), NULL);
    size_t count;
    gtm_compiled_dead_routes(c, &count);
    assert_int_equal(count, 60);
    gtm_compiled_warn_routes(c, "of node n1", &diags);
    assert_int_equal(diags.count, 11);
    assert_int_equal(diags.warnings, 11);
    assert_string_equal(
        diags.items[0].text,
        "policy 'p0': route 1 (and 1 more) matches nobody: the loaded GeoIP databases "
        "have no network in AS65000 (databases of node n1); gtmctl geo lookup ADDRESS shows what "
        "the databases say; correct the route or take it out");
    assert_non_null(strstr(diags.items[10].text, "20 more policies"));
    gtm_diags_fini(&diags);
    gtm_compiled_unref(c);
    end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reason_is_found),
        cmocka_unit_test(what_no_database_knows_is_said),
        cmocka_unit_test(warnings_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
