/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts in answers: for a region's users they are as if the endpoint were down, for others
 * as if nothing were, never the last; scopes, explanations, and who asks.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/answer/tally.h"
#include "gtm/base/json.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/model/unreached.h"
#include "gtm/traffic/publish/publish_int.h"
#include "tests/support/build_intent.h"
#include "tests/support/publish_fixture.h"

#include <stdio.h>
#include <string.h>

enum { STICKY = FAR + 1, ROUTED, POLICIES };
static const char *const places[] = {"10.1.2.0/24", "10.2.2.0/24", "10.3.2.0/24", "10.9.2.0/24"};

/* The fixture with the key on, a sticky policy, a route to one without geography, and a CNAME. */
static int setup(void **state)
{
    struct gtm_error err = {0};
    publish_setup(state);
    struct fixture *f = *state;
    gtm_publisher_free(f->pub);
    gtm_compiled_unref(f->compiled);
    gtm_states_free(f->states);
    f->in->local_verdicts = true;
    build_policy(f->in, "sticky", GTM_STEER_STICKY, 0);
    build_policy(f->in, "routed", GTM_STEER_GEO, 1);
    struct gtm_route *route = build_route(f->in, ROUTED, 0, NULL);
    build_route_country(route, "IE");
    route->has_policy = true;
    route->policy = LAST;
    build_name(f->in, 0, "sticky", 3, STICKY);
    build_name(f->in, 0, "routed", 3, ROUTED);
    for (unsigned e = US; e <= AP; e++)
        build_host(f->in, 0, e,
                   (const char *[]){"us.example.net", "eu.example.net", "ap.example.net"}[e]);
    build_typed(f->in, 0, "cname", 1, (uint16_t[]){GTM_TYPE_CNAME}, NEAR);
    f->states = gtm_states_new(f->in);
    f->compiled = publish_compile(f, NULL);
    f->pub = gtm_publisher_new(publish_take_view, f);
    return gtm_publisher_install(f->pub, f->compiled, f->states, &err);
}

/* cuts: bit region * 3 + endpoint, in the first so many families. */
static void cut(struct fixture *f, unsigned pool, unsigned cuts, unsigned families)
{
    struct gtm_unreached list[18];
    size_t count = 0;
    for (unsigned i = 0; i < 9 * families; i++)
        if (cuts >> (i % 9) & 1)
            list[count++] = (struct gtm_unreached){(uint16_t)(i % 9 / 3), (uint16_t)(i % 3),
                                                   (uint8_t)(i / 9), 1000, "web: timeout"};
    assert_int_equal(gtm_states_set_unreached(f->states, pool, list, count, &f->touched), 0);
    publish_flip(f);
}
#define FROM(region, endpoint) (1u << ((region)*3 + (endpoint)))

static void given(struct fixture *f, const char *name, uint16_t type, unsigned place,
                  const char *text)
{
    char whole[64];
    snprintf(whole, sizeof(whole), "%s.example.com", name);
    const char *got = publish_dig(f, whole, type, places[place]);
    if (!strstr(got, text))
        fail_msg("%s from %s: %s, without %s", name, places[place], got, text);
}

/* The records of the choice that the published table has for a client, as their bytes. */
static uint64_t served(struct fixture *f, unsigned policy, uint16_t type, unsigned place,
                       enum policy_mode *ret_mode)
{
    const struct gtm__serving *s = f->pub->state;
    struct dns_steer_lookup at;
    size_t t = 0;
    while (s->compiled->tables[t].of != GTM__TABLE_POLICY || s->compiled->tables[t].index != policy)
        t++;
    dns_steer_find(s->tables[t].steer, type, 4,
                   (uint8_t[4]){10, (uint8_t)(places[place][3] - '0'), 2, 1}, &at);
    const struct gtm__table_kind *kind = &s->tables[t].kind[dns_kind_of(type)];
    *ret_mode = kind->mode;
    return gtm__hash_bytes(1, kind->choices[at.slot]->spec, kind->choices[at.slot]->spec_words * 4);
}

static void put_healths(struct fixture *f, const unsigned down[2])
{
    for (unsigned i = 0; i < 6; i++) /* all up first: what served last is the same each time */
        publish_set(f, i / 3, i % 3, GTM_HEALTH_UP);
    for (unsigned i = 0; i < 6; i++)
        if (down[i / 3] >> (i % 3) & 1)
            publish_set(f, i / 3, i % 3, GTM_HEALTH_DOWN);
    publish_flip(f);
}

/* A client of no known place has the first region of a policy with geography, else none; so has one
 * whom no route of `routed` takes. */
static int home_of(unsigned policy, unsigned place)
{
    bool by_place = policy == LAST || policy == SPLIT || policy == MULTI || policy == STICKY;
    if (policy == ROUTED)
        return place == EU ? EU : US;
    return place <= AP ? (int)place : by_place ? -1 : US;
}

static void compare(struct fixture *f, const unsigned down[2], const unsigned cuts[2],
                    unsigned *moved)
{
    for (unsigned i = 0; i < POLICIES * 8; i++) {
        unsigned policy = i / 8, place = i % 4;
        uint16_t type = i & 4 ? AAAA : A;
        int home = home_of(policy, place);
        unsigned theirs[2];
        enum policy_mode mode, for_all, ignored;
        for (unsigned p = 0; p < 2; p++) {
            theirs[p] = down[p] | (home < 0 ? 0 : cuts[p] >> (home * 3) & 7);
            cut(f, p, 0, 2);
        }
        put_healths(f, theirs);
        uint64_t local = served(f, policy, type, place, &mode);
        put_healths(f, down);
        uint64_t global = served(f, policy, type, place, &for_all);
        for (unsigned p = 0; p < 2; p++)
            cut(f, p, cuts[p], 2);
        uint64_t wanted = mode <= POLICY_BACKUP && for_all != POLICY_NODATA ? local : global;
        if (served(f, policy, type, place, &ignored) != wanted)
            fail_msg("policy %s, type %u, from %s; down %o %o, cut %o %o",
                     f->in->policies[policy].name, type, places[place], down[0], down[1], cuts[0],
                     cuts[1]);
        *moved += wanted != global;
    }
}

static void for_its_users_it_is_down_unless_nothing_is_left(void **state)
{
    struct gtm_rand rand;
    unsigned moved = 0;
    gtm_rand_seed(&rand, 1);
    for (unsigned round = 0; round < 40; round++) {
        unsigned down[2], cuts[2];
        for (unsigned p = 0; p < 2; p++) {
            down[p] = gtm_rand_below(&rand, 8);
            down[p] &= gtm_rand_below(&rand, 8);
            cuts[p] = gtm_rand_below(&rand, 512);
        }
        compare(*state, down, cuts, &moved);
    }
    assert_true(moved > 300);
}

static void places_are_told_apart_only_while_it_matters(void **state)
{
    struct fixture *f = *state;
    given(f, "last", A, EU, "scope=0");
    cut(f, 0, FROM(EU, US), 2);
    given(f, "last", A, EU, " A 192.0.0.2");
    given(f, "last", A, EU, "scope=16");
    given(f, "last", A, US, " A 192.0.0.1");
    given(f, "last", A, US, "scope=16"); /* or a resolver would give it to the users of eu */
    cut(f, 0, FROM(EU, US) | FROM(EU, EU) | FROM(EU, AP), 2);
    given(f, "last", A, EU, " A 192.0.0.1");
    given(f, "last", A, EU, "scope=0");
    given(f, "closed", A, EU, " A 192.0.0.2");
    given(f, "backed", A, EU, " A 192.0.1.");
    cut(f, 0, 0, 2);
    given(f, "last", A, EU, "scope=0");
    assert_int_equal(gtm_states_unreached_count(f->states), 0);
}

static void each_family_has_its_path_and_a_host_needs_one(void **state)
{
    struct fixture *f = *state;
    cut(f, 0, FROM(EU, EU), 1);
    given(f, "near", A, EU, " A 192.0.0.1");
    given(f, "near", AAAA, EU, " AAAA 2001:db8::2");
    given(f, "cname", GTM_TYPE_CNAME, EU, "eu.example.net");
    cut(f, 0, FROM(EU, EU), 2);
    given(f, "cname", GTM_TYPE_CNAME, EU, "us.example.net");
    given(f, "near", AAAA, EU, " AAAA 2001:db8::2"); /* the only one */
}

static void orders_panics_and_sheds(void **state)
{
    struct fixture *f = *state;
    cut(f, 0, FROM(EU, EU), 2);
    gtm_states_set_admin(f->states, 0, EU, GTM_ADMIN_UP, &f->touched);
    publish_flip(f);
    given(f, "near", A, EU, " A 192.0.0.2");
    gtm_states_set_admin(f->states, 0, EU, GTM_ADMIN_AUTO, &f->touched);
    gtm_states_set_region_admin(f->states, US, GTM_ADMIN_DRAIN, &f->touched);
    publish_flip(f);
    given(f, "near", A, EU, " A 192.0.0.3");
    gtm_states_set_region_admin(f->states, AP, GTM_ADMIN_DRAIN, &f->touched);
    publish_flip(f);
    given(f, "near", A, EU, " A 192.0.0.2"); /* what is drained is not brought back for them */
    gtm_states_set_region_admin(f->states, US, GTM_ADMIN_AUTO, &f->touched);
    gtm_states_set_region_admin(f->states, AP, GTM_ADMIN_AUTO, &f->touched);

    f->in->pools[0].panic = 0.5;
    gtm_states_set_doubted(f->states, 0, US, GTM_FAMILY_V4, true, &f->touched);
    publish_flip(f);
    given(f, "near", A, EU, " A 192.0.0.3");
    gtm_states_set_doubted(f->states, 0, US, GTM_FAMILY_V4, false, &f->touched);

    gtm_states_set_shed(f->states, 0, EU, GTM_SHARE_FULL, &f->touched);
    cut(f, 0, 0, 2);
    given(f, "near", A, EU, " A 192.0.0.1");
    cut(f, 0, FROM(EU, US), 2);
    given(f, "near", A, EU, " A 192.0.0.3"); /* nobody is shed to what they do not reach */
}

static void explained(struct fixture *f, const char *name, unsigned place, const char *counted,
                      const char *home, size_t listed, const char *step)
{
    struct gtm_error err = {0};
    struct gtm_explain_query q = {.name = name,
                                  .type = A,
                                  .family = 4,
                                  .prefix_len = 24,
                                  .addr = {10, (uint8_t)(places[place][3] - '0'), 2}};
    struct gtm_json *said = gtm_explain(f->pub, f->states, &q, &err);
    const struct gtm_json *verdict = gtm_json_get(said, "verdict");
    char *steps = gtm_json_print(gtm_json_get(said, "steps"), false);
    assert_string_equal(gtm_json_str(verdict, "counted", ""), counted);
    assert_string_equal(gtm_json_str(verdict, "home", ""), home);
    assert_int_equal(gtm_json_count(gtm_json_get(verdict, "out_of_reach")), listed);
    assert_int_equal(gtm_json_i64(said, "scope", -1),
                     gtm_json_i64(gtm_json_get(said, "answer"), "scope", -2));
    if (!strstr(steps, step))
        fail_msg("%s, without %s", steps, step);
    gtm_free(steps);
    gtm_json_free(said);
}

static void explain_says_whose_verdict_counted(void **state)
{
    struct fixture *f = *state;
    explained(f, "last.example.com", EU, "global", "eu", 0, "region us answers");
    cut(f, 0, FROM(EU, US), 2);
    explained(f, "last.example.com", EU, "local", "eu", 1,
              "eu does not reach pool0/p0-us, which other regions do: web: timeout");
    explained(f, "last.example.com", EU, "local", "eu", 1, "p0-us in us skipped: out of reach");
    explained(f, "last.example.com", AP, "global", "ap", 0,
              "a user of ap, which has no local verdict");
    explained(f, "last.example.com", 3, "global", "", 0, "not known which region");
    cut(f, 0, FROM(EU, US) | FROM(EU, EU) | FROM(EU, AP), 2);
    explained(f, "last.example.com", EU, "global", "eu", 3, "would leave nothing");
}

static void notes_of_who_asks_have_the_place(void **state)
{
    struct fixture *f = *state;
    const struct policy_regions *lists = NULL;
    struct gtm_steered steered;
    struct dns_steer_lookup at;
    size_t parts = 9;
    cut(f, 0, FROM(EU, US), 2);
    const struct gtm__table_now *now = &f->pub->state->tables[LAST];
    dns_steer_find(now->steer, A, 4, (uint8_t[4]){10, 2, 2, 1}, &at);
    struct dns_asker asker = {gtm__tag_of(f->compiled, LAST, now->map), at.class_id, DNS_KIND_A, 1};
    assert_true(gtm_compiled_asker(f->compiled, &asker, &steered, &lists, &parts));
    assert_true(steered.index == LAST && steered.place == EU + 1 && parts == 0);
}

static void they_outlive_a_clone_and_a_reload_but_not_the_key(void **state)
{
    struct fixture *f = *state;
    cut(f, 0, FROM(EU, US) | FROM(AP, EU), 2);
    struct gtm_states *clone = gtm_states_clone(f->states), *next = gtm_states_new(f->in);
    gtm_states_carry(next, clone);
    assert_int_equal(gtm_states_unreached_count(next), 3); /* us has no IPv6 address */
    assert_string_equal(gtm_states_unreached_find(next, 0, EU, GTM_FAMILY_V6, AP)->cause,
                        "web: timeout");
    gtm_states_free(next);
    f->in->local_verdicts = false;
    next = gtm_states_new(f->in);
    gtm_states_carry(next, clone);
    assert_int_equal(gtm_states_unreached_count(next), 0);
    gtm_states_free(next);
    gtm_states_free(clone);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(for_its_users_it_is_down_unless_nothing_is_left, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(places_are_told_apart_only_while_it_matters, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(each_family_has_its_path_and_a_host_needs_one, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(orders_panics_and_sheds, setup, publish_teardown),
        cmocka_unit_test_setup_teardown(explain_says_whose_verdict_counted, setup,
                                        publish_teardown),
        cmocka_unit_test_setup_teardown(notes_of_who_asks_have_the_place, setup, publish_teardown),
        cmocka_unit_test_setup_teardown(they_outlive_a_clone_and_a_reload_but_not_the_key, setup,
                                        publish_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
