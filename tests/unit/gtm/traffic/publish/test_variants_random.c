/* SPDX-License-Identifier: Apache-2.0
 *
 * Intents and states by chance: whatever a name answers has a signature, a single record at once.
 * GTM_SEEDS=N tries more.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/wire/kind.h"
#include "gtm/base/rand.h"
#include "gtm/model/unreached.h"
#include "gtm/traffic/publish/variants.h"
#include "policies/ever.h"
#include "tests/support/build_intent.h"
#include "tests/support/publish_signed.h"

#include <stdio.h>
#include <stdlib.h>

#define POOLS    3
#define POLICIES 5
#define ROUNDS   6

static struct gtm_rand chance;
static unsigned seed;
static struct {
    size_t singles, several, stand_ins, nodata, for_now;
} met;

static unsigned below(size_t n)
{
    return gtm_rand_below(&chance, (uint32_t)n);
}

/* Few addresses and hosts, so that some are shared. */
static void add_pool(struct gtm_intent *in, unsigned p)
{
    static const uint32_t weights[] = {100, 100, 0, 1, 30, 2000, 65535};
    char name[32], v4[32], v6[32];
    unsigned families = below(4), kinds_of_weight = below(2) ? 7 : 1;
    snprintf(name, sizeof(name), "pool%u", p);
    build_pool(in, name);
    for (unsigned e = 0, count = 1 + below(8); e < count; e++) {
        unsigned has = families ? families : 1 + below(3);
        snprintf(name, sizeof(name), "e%u-%u", p, e);
        snprintf(v4, sizeof(v4), "192.0.2.%u", below(16));
        snprintf(v6, sizeof(v6), "2001:db8::%u", below(16));
        build_endpoint(in, p, name, below(3), has & 1 ? v4 : NULL, has & 2 ? v6 : NULL,
                       weights[e ? below(kinds_of_weight) : 0]);
        snprintf(name, sizeof(name), "%c%u.example.net", "hH"[below(2)], below(8));
        build_host(in, p, e, name);
    }
}

/* It may lead to those before it. */
static void add_policy(struct gtm_intent *in, unsigned p)
{
    static const enum gtm_steer steers[] = {
        GTM_STEER_NEAREST,  GTM_STEER_GEO,    GTM_STEER_LATENCY,   GTM_STEER_FAILOVER,
        GTM_STEER_WEIGHTED, GTM_STEER_STICKY, GTM_STEER_MULTIVALUE};
    static const enum gtm_all_down all_down[] = {GTM_ALL_DOWN_FAIL_OPEN, GTM_ALL_DOWN_FAIL_CLOSED,
                                                 GTM_ALL_DOWN_LAST_GOOD};
    enum gtm_steer steer = steers[below(7)];
    bool split = steer == GTM_STEER_WEIGHTED && below(3);
    char name[32];
    snprintf(name, sizeof(name), "p%u", p);
    build_policy(in, name, steer, split ? -1 : (int)below(POOLS));
    in->policies[p].answers = 1 + below(4);
    in->policies[p].all_down = all_down[below(3)];
    for (unsigned t = 0; split && t < 3; t++) {
        unsigned pool = below(POOLS);
        if (p > 0 && below(2))
            build_target(in, p, GTM_TARGET_POLICY, below(p), 0, 10);
        else
            build_target(in, p, below(2) ? GTM_TARGET_POOL : GTM_TARGET_ENDPOINT, pool,
                         below(in->pools[pool].endpoints_count), below(3) * 10);
    }
    if (steer == GTM_STEER_GEO) {
        struct gtm_route *route = build_route(in, p, p == 0, (unsigned[]){EU});
        build_route_country(route, "IE");
        route->has_policy = p > 0;
        route->policy = p > 0 ? below(p) : 0;
    }
    if (below(3) == 0 && p > 0)
        build_backup(in, p, GTM_TARGET_POLICY, below(p));
    else if (below(3) == 0)
        build_backup(in, p, GTM_TARGET_POOL, below(POOLS));
}

static void add_names(struct gtm_intent *in, unsigned p)
{
    static const uint16_t cname = GTM_TYPE_CNAME,
                          services[] = {GTM_TYPE_SRV, GTM_TYPE_HTTPS, GTM_TYPE_SVCB};
    char name[32];
    int region;
    bool refused = in->zones[0].dnssec.sign && policy_may_wait_for_ipv4(in, p, &region);
    build_name(in, 0, in->policies[p].name, refused ? 1 + (int)below(2) : 3, (int)p);
    snprintf(name, sizeof(name), "c%u", p);
    build_typed(in, 0, name, 1, &cname, p);
    snprintf(name, sizeof(name), "*.s%u", p);
    struct gtm_dynamic_name *service = build_typed(in, 0, name, 3, services, p);
    service->service_port = 443;
    service->service_priority = (uint16_t)below(3);
    build_alpn(service, "h2");
    snprintf(name, sizeof(name), "a%u", p);
    struct gtm_dynamic_name *alias = build_alias(in, 0, name, 3, in->policies[p].name);
    alias->has_ttl = below(2);
    alias->ttl_s = 7;
}

/* One in four has lost its `dnssec:`, and is signed all the same. */
static struct gtm_intent *some_intent(const char *zone_path)
{
    struct gtm_intent *in = build_intent();
    build_region(in, "us", 38.9, -77.0);
    build_region(in, "eu", 53.3, -6.3);
    build_region(in, "ap", 1.35, 103.8);
    in->local_verdicts = true;
    build_zone(in, "example.com", zone_path);
    in->zones[0].dnssec.sign = seed % 4 != 3;
    for (unsigned p = 0; p < POOLS; p++)
        add_pool(in, p);
    for (unsigned p = 0; p < POLICIES; p++)
        add_policy(in, p);
    for (unsigned p = 0; p < POLICIES; p++)
        add_names(in, p);
    build_alias(in, 0, "@", 3, "static");
    return in;
}

static void shake_pool(struct fixture *f, size_t p, size_t endpoints)
{
    static const enum gtm_admin orders[] = {GTM_ADMIN_UP, GTM_ADMIN_DRAIN, GTM_ADMIN_DOWN};
    const struct gtm_unreached local = {.region = (uint16_t)below(3),
                                        .endpoint = (uint16_t)below(endpoints),
                                        .family = (uint8_t)below(2)};
    unsigned down = below(5); /* of four */
    for (size_t e = 0; e < endpoints; e++) {
        for (unsigned family = 0; family < GTM_FAMILY_COUNT; family++) {
            enum gtm_health health = below(4) < down ? GTM_HEALTH_DOWN
                                     : below(8)      ? GTM_HEALTH_UP
                                                     : GTM_HEALTH_DEGRADED;
            gtm_states_set_health(f->states, p, e, family, health, &f->touched);
            gtm_states_set_share(f->states, p, e, family,
                                 below(6) ? GTM_SHARE_FULL : below(3) * 333, &f->touched);
            gtm_states_set_doubted(f->states, p, e, family, below(20) == 0, &f->touched);
        }
        gtm_states_set_admin(f->states, p, e, below(8) ? GTM_ADMIN_AUTO : orders[below(3)],
                             &f->touched);
    }
    gtm_states_set_shed(f->states, p, below(3), below(2) * 400, &f->touched);
    assert_int_equal(gtm_states_set_unreached(f->states, p, &local, below(2), &f->touched), 0);
}

#define HOLDS(what) holds((what), #what, &ask)

static void holds(bool so, const char *what, const struct ask *ask)
{
    if (!so)
        fail_msg("seed %u, %s type %u: not so: %s", seed, ask->name, ask->type, what);
}

/* drawn NULL: the signatures are those from before the flip. */
static void check(const struct signed_world *w, const struct dns_view *view,
                  const struct dns_variants *drawn, struct ask ask)
{
    bool configured = gtm_compiled_intent(w->compiled)->zones[0].dnssec.sign;
    uint32_t slot = sets_slot(view, 0, ask.name, ask.type);
    bool listed = dns_variants_have(w->ahead, slot, ask.type);
    const struct answered *a = ask_set(view, ask);
    size_t count = a->count;
    if (count == 0) {
        bool for_now = a->rcode == 0 && listed;
        HOLDS(!for_now || !configured);
        unsigned rcode = for_now ? DNS_RCODE_SERVFAIL : a->rcode;
        ask.dnssec_ok = true;
        HOLDS(ask_set(view, ask)->rcode == rcode);
        met.for_now += for_now;
        met.nodata += rcode == 0;
        return;
    }
    HOLDS(listed);
    if (configured) {
        HOLDS(!a->repeats);
        HOLDS(sets_have(w->ahead, slot, a->key) ||
              (count > 1 && (!drawn || sets_have(drawn, slot, a->key))));
    }
    if (!configured && !drawn && ask.type == GTM_TYPE_SRV)
        return; /* its weights follow ramps */
    ask.dnssec_ok = true;
    a = ask_set(view, ask);
    HOLDS(a->signatures == 1 && a->count > 0);
    HOLDS(below(40) || signed_verify(w, a, 0) == 1);
    met.singles += a->count == 1;
    met.several += a->count > 1;
    met.stand_ins += !drawn && configured && a->count == 1 && count > 1;
}

static void check_all(const struct signed_world *w, const struct dns_variants *drawn)
{
    const struct gtm_zone_conf *zone = &gtm_compiled_intent(w->compiled)->zones[0];
    struct dns_view *view = signed_view(w);
    char text[64], ecs[32];
    for (size_t n = 0; n < zone->names_count; n++) {
        const struct gtm_dynamic_name *name = &zone->names[n];
        snprintf(text, sizeof(text), "%s%s%sexample.com", name->name[0] == '*' ? "x" : "",
                 name->name + (name->name[0] < 'a'), name->name[0] == '@' ? "" : ".");
        for (size_t i = 0; i < 12 * name->types_count; i++) {
            snprintf(ecs, sizeof(ecs), "10.%u.%u.0/24", below(4), below(256));
            check(w, view, drawn, (struct ask){text, name->types[i / 12], .ecs = ecs});
        }
    }
    dns_view_unref(view);
}

static void one_seed(void)
{
    struct signed_world w;
    struct gtm_variants_count count;
    void *state;
    gtm_rand_seed(&chance, seed);
    publish_setup(&state);
    struct fixture *f = state;
    struct gtm_intent *in = some_intent(f->zone_path);
    signed_begin(&w, f, in);
    assert_int_equal(gtm_compiled_variants_count(w.compiled, 0, &count), 0);
    /* static: a few sets, and a link for each name */
    assert_true(dns_signed_info(w.signed_)->signatures <=
                count.sets + 12 + 2 * in->zones[0].names_count);
    for (unsigned round = 0; round < ROUNDS; round++) {
        check_all(&w, NULL);
        signed_catch_up(&w);
        struct dns_variants *drawn = sets_drawn(f->view, 0);
        check_all(&w, drawn);
        dns_variants_unref(drawn);
        for (size_t p = 0; p < POOLS; p++)
            shake_pool(f, p, in->pools[p].endpoints_count);
        publish_flip(f);
    }
    signed_end(&w);
    publish_teardown(&state);
    build_free(in);
}

static void every_answer_has_its_signature(void **state)
{
    const char *seeds = getenv("GTM_SEEDS");
    for (seed = 0; seed < (seeds ? strtoul(seeds, NULL, 10) : 24); seed++)
        one_seed();
    assert_int_equal(ask_set_counters()->n[DNS_CNT_UNSIGNED], 0);
    print_message("%zu single, %zu for a set, %zu of several, %zu NODATA, %zu for now\n",
                  met.singles, met.stand_ins, met.several, met.nodata, met.for_now);
    assert_true(met.singles && met.stand_ins && met.several && met.nodata);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_answer_has_its_signature)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
