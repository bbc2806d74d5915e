/* SPDX-License-Identifier: Apache-2.0
 *
 * Whom an answer is for when the network that a resolver sends is private or holds an IPv4 address:
 * asked through dns_answer, and explained alike.
 */
#include "tests/support/build_intent.h"
#include "tests/support/dns_ask.h"
#include "tests/support/publish_fixture.h"

#include "gtm/base/mem.h"
#include "tests/support/compile.h"
#include "tests/support/unit.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct world {
    char zone_path[64];
    struct gtm_intent *in;
    struct gtm_states *states;
    struct gtm_compiled *compiled;
    struct gtm_publisher *pub;
    struct dns_view *view;
};

static void take_view(void *ctx, struct dns_view *view)
{
    struct world *w = ctx;
    dns_view_unref(w->view);
    w->view = view;
}

/* 20.0.0.0/8 and 2a00::/16 are in Ireland, 30.0.0.0/8 in Singapore, and the operator's own database
 * says that 10.200.0.0/16 is in Singapore, too. */
static struct dns_geodb *geography(void)
{
    static struct gtm_location locations[] = {
        {.country = ""},
        {.country = "IE", .continent = "EU", .has_point = true, .lat = 53, .lon = -8},
        {.country = "SG", .continent = "AS", .has_point = true, .lat = 1.3f, .lon = 103.8f}};
    static struct dns_geo_leaf4 v4[] = {{.addr = 0x0ac80000, .loc = 2, .prefix_len = 16},
                                        {.addr = 0x14000000, .loc = 1, .prefix_len = 8},
                                        {.addr = 0x1e000000, .loc = 2, .prefix_len = 8}};
    static struct dns_geo_leaf6 v6[] = {
        {.hi = UINT64_C(0x2a00000000000000), .loc = 1, .prefix_len = 16}};
    static struct dns_geodb db = {.locations = locations,
                                  .locations_count = 3,
                                  .v4 = v4,
                                  .v4_count = 3,
                                  .v6 = v6,
                                  .v6_count = 1};
    return &db;
}

static int setup(void **state)
{
    static const unsigned us = 0, eu = 1, ap = 2, office = 3;
    struct world *w = gtm_calloc(1, sizeof(*w));
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    snprintf(w->zone_path, sizeof(w->zone_path), "/tmp/gtm-special-XXXXXX");
    close(mkstemp(w->zone_path));
    test_write_file(w->zone_path, publish_zone_text);
    struct gtm_intent *in = w->in = build_intent();
    build_region(in, "us", 38.9, -77.0);
    build_region(in, "eu", 53.3, -6.3);
    build_region(in, "ap", 1.35, 103.8);
    build_region(in, "office", -30, 20);
    int pool = (int)build_pool(in, "p");
    build_endpoint(in, 0, "us", us, "192.0.0.1", NULL, 100);
    build_endpoint(in, 0, "eu", eu, "192.0.0.2", NULL, 100);
    build_endpoint(in, 0, "ap", ap, "192.0.0.3", NULL, 100);
    build_endpoint(in, 0, "office", office, "192.0.0.4", NULL, 100);
    build_policy(in, "geo", GTM_STEER_GEO, pool);
    build_order(in, 0, 1, &us);
    struct gtm_route *r = build_route(in, 0, 1, &office);
    build_route_network(r, "10.9.0.0/16");
    build_route_network(r, "30.1.0.0/16");
    build_route_network(r, "2002:1e05::/32"); /* 30.5.0.0/16 behind 6to4 */
    build_route_continent(build_route(in, 0, 1, &eu), "EU");
    build_route_continent(build_route(in, 0, 1, &ap), "AS");
    build_route_network(build_route(in, 0, 1, &ap), "0.0.0.0/1"); /* names no private network */
    build_policy(in, "near", GTM_STEER_NEAREST, pool);
    build_policy(in, "one", GTM_STEER_FAILOVER, pool);
    unsigned zone = build_zone(in, "example.com", w->zone_path);
    for (unsigned p = 0; p < 3; p++)
        build_name(in, zone, in->policies[p].name, 1, (int)p);
    w->states = gtm_states_new(in);
    w->compiled = gtm_compile(in, geography(), NULL, &diags);
    gtm_diags_print(&diags, stderr);
    assert_non_null(w->compiled);
    w->pub = gtm_publisher_new(take_view, w);
    assert_int_equal(gtm_publisher_install(w->pub, w->compiled, w->states, &err), 0);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    gtm_publisher_free(w->pub);
    gtm_compiled_unref(w->compiled);
    dns_view_unref(w->view);
    gtm_states_free(w->states);
    unlink(w->zone_path);
    build_free(w->in);
    gtm_free(w);
    return 0;
}

/* The last octet of the address, and the scope: "2 /8"; without a network sent: "2". */
static const char *ask(struct world *w, const char *name, const char *resolver, const char *sent)
{
    static char out[32];
    char full[64];
    snprintf(full, sizeof(full), "%s.example.com", name);
    struct ask q = {.name = full, .type = A, .ecs = sent, .client = resolver};
    const char *got = ask_view(w->view, &q), *at = strstr(got, " A 192.0.0.");
    const char *scope = strstr(got, "scope=");
    assert_non_null(at);
    snprintf(out, sizeof(out), "%c%s%.*s", at[11], sent ? " /" : "",
             sent ? (int)strcspn(scope + 6, " |") : 0, sent ? scope + 6 : "");
    return out;
}

static void set_address(const char *text, uint8_t *family, uint8_t addr[16])
{
    *family = strchr(text, ':') ? 6 : 4;
    assert_int_equal(inet_pton(*family == 4 ? AF_INET : AF_INET6, text, addr), 1);
}

/* Explain names the region that answers, and the same scope. */
static void check_explained(struct world *w, const char *name, const char *resolver,
                            const char *sent, const char *want)
{
    char full[64], addr[64], said_as[32] = "?";
    struct gtm_error err = {0};
    struct gtm_explain_query q = {.name = full, .type = A};
    snprintf(full, sizeof(full), "%s.example.com", name);
    snprintf(addr, sizeof(addr), "%.*s", (int)strcspn(sent, "/"), sent);
    set_address(addr, &q.family, q.addr);
    set_address(resolver, &q.from_family, q.from);
    q.prefix_len = (unsigned)strtoul(strchr(sent, '/') + 1, NULL, 10);
    q.loc = dns_geodb_find(geography(), q.family, q.addr, NULL);
    q.from_loc = dns_geodb_find(geography(), q.from_family, q.from, NULL);
    struct gtm_json *said = gtm_explain(w->pub, w->states, &q, &err);
    assert_non_null(said);
    const struct gtm_json *answer = gtm_json_get(said, "answer");
    const char *data =
        gtm_json_str(gtm_json_first(gtm_json_get(answer, "records")), "data", "?????????");
    snprintf(said_as, sizeof(said_as), "%s /%d", data + 8, (int)gtm_json_i64(said, "scope", -1));
    assert_string_equal(said_as, want);
    gtm_json_free(said);
}

struct row {
    const char *name, *resolver, *sent, *want;
};

static void check(struct world *w, const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *got = ask(w, rows[i].name, rows[i].resolver, rows[i].sent);
        if (strcmp(got, rows[i].want) != 0)
            print_error("%s from %s with %s\n", rows[i].name, rows[i].resolver,
                        rows[i].sent ? rows[i].sent : "nothing");
        assert_string_equal(got, rows[i].want);
        if (rows[i].sent)
            check_explained(w, rows[i].name, rows[i].resolver, rows[i].sent, rows[i].want);
    }
}
#define CHECK(w, rows) check(w, rows, sizeof(rows) / sizeof((rows)[0]))

static void a_private_network_leaves_it_to_the_resolver(void **state)
{
    static const struct row rows[] = {
        {"geo", "20.1.1.1", NULL, "2"},
        {"geo", "20.1.1.1", "172.20.5.0/24", "2 /12"},
        {"geo", "20.1.1.1", "192.168.1.0/24", "2 /16"},
        {"geo", "20.1.1.1", "100.70.0.0/24", "2 /10"},
        {"geo", "20.1.1.1", "127.0.0.0/24", "2 /8"},
        {"geo", "20.1.1.1", "fd00:1::/56", "2 /7"},
        {"geo", "20.1.1.1", "fe80::/56", "2 /9"},
        {"geo", "2a00::1", "192.168.1.0/24", "2 /16"},
        {"geo", "30.2.2.2", "192.168.1.0/24", "3 /16"},
        {"near", "30.2.2.2", "192.168.1.0/24", "3 /16"},
        /* nobody knows where either of them is */
        {"geo", "192.168.0.53", "192.168.1.0/24", "1 /16"},
        {"geo", "10.0.0.53", "10.1.1.0/24", "3 /13"},
        {"near", "192.168.0.53", "192.168.1.0/24", "1 /16"},
        /* around the network that a route names, and the one that the database has */
        {"geo", "20.1.1.1", "10.1.2.0/24", "2 /13"},
        {"geo", "20.1.1.1", "10.9.1.0/24", "4 /16"},
        {"geo", "20.1.1.1", "10.200.1.0/24", "3 /16"},
        /* the resolver stands in a network that a route names */
        {"geo", "30.1.0.53", "192.168.1.0/24", "4 /16"},
        {"geo", "10.9.0.53", "192.168.1.0/24", "4 /16"},
        /* public ones say where the client is, as ever */
        {"geo", "30.2.2.2", "20.1.1.0/24", "2 /8"},
        /* a policy that asks for no place has one answer for all */
        {"one", "30.2.2.2", "192.168.1.0/24", "1 /0"},
    };
    CHECK(*state, rows);
}

static void an_ipv4_address_inside_says_where(void **state)
{
    static const struct row rows[] = {
        {"geo", "30.2.2.2", "::ffff:20.1.1.0/120", "2 /104"},
        {"geo", "30.2.2.2", "2002:1401:100::/48", "2 /24"},
        {"geo", "30.2.2.2", "64:ff9b::20.1.1.1/128", "2 /104"},
        {"near", "30.2.2.2", "2002:1401:100::/48", "2 /24"},
        /* the client's address is at the end of Teredo's, its bits flipped: 20.1.1.1 */
        {"geo", "30.2.2.2", "2001:0:1e02:202::ebfe:fefe/128", "2 /104"},
        /* routes by network: of the IPv4 one, and the IPv6 one when they name that */
        {"geo", "20.1.1.1", "2002:1e01:100::/48", "4 /32"},
        {"geo", "20.1.1.1", "2002:1e05:100::/48", "4 /32"},
        {"geo", "20.1.1.1", "::ffff:30.5.1.0/120", "3 /110"},
        /* by source address, as translators in front of an IPv6-only site show them */
        {"geo", "2002:1401:101::1", NULL, "2"},
        {"geo", "64:ff9b::20.1.1.1", NULL, "2"},
        {"geo", "64:ff9b::30.2.2.2", "192.168.1.0/24", "3 /16"},
        /* a private one inside says nothing, and no more does what is cut off before it */
        {"geo", "20.1.1.1", "2002:c0a8:100::/48", "2 /32"},
        {"geo", "20.1.1.1", "64:ff9b::/56", "2 /104"},
        {"geo", "20.1.1.1", "2001:0:1e02:202::/64", "2 /99"},
        {"geo", "20.1.1.1", "64:ff9b:1::30.2.2.2/128", "2 /48"},
    };
    CHECK(*state, rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_private_network_leaves_it_to_the_resolver, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(an_ipv4_address_inside_says_where, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
