/* SPDX-License-Identifier: Apache-2.0
 *
 * Emergency orders over the store's: nothing that is published leaves a name without an answer.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/traffic/state/state.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

static const char intent_text[] =
    "regions: [{name: r0}, {name: r1}, {name: r2}]\n"
    "monitors: [{name: m, kind: tcp, port: 80}]\n"
    "pools:\n"
    "  - name: all\n"
    "    monitors: [m]\n"
    "    endpoints:\n"
    "      - {name: e0, region: r0, addresses: [192.0.2.1]}\n"
    "      - {name: e1, region: r1, addresses: [192.0.2.2]}\n"
    "      - {name: e2, region: r2, addresses: [192.0.2.3]}\n"
    "  - {name: local, endpoints: [{name: e, region: r0, addresses: [192.0.2.4]}]}\n"
    "policies:\n"
    "  - {name: all, pool: all, steer: failover, order: [r0, r1, r2]}\n"
    "  - {name: local, pool: local, steer: failover, order: [r0]}\n"
    "zones:\n"
    "  - name: example.com\n"
    "    file: example.com.zone\n"
    "    names: [{name: a, types: [A], policy: all}, {name: b, types: [A], policy: local}]\n";
static const char *const regions[] = {"r0", "r1", "r2"}, *const endpoints[] = {"e0", "e1", "e2"};

struct world {
    struct gtm_loop *loop;
    struct gtm_events *events;
    struct gtm_intent *intent;
    struct gtm_state *state;
    unsigned published, ever; /* bits by region: that serve pool `all`; all of that, or-ed */
    bool was_empty;
};

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    struct world *w = ctx;
    w->published = 0;
    for (unsigned e = 0; e < 3; e++)
        w->published |= (unsigned)gtm_states_serves(states, 0, e, GTM_FAMILY_V4) << e;
    w->ever |= w->published;
    w->was_empty |= w->published == 0;
    return 0;
}

static int setup(void **state)
{
    struct world *w = gtm_calloc(1, sizeof(*w));
    *state = w;
    gtm_log_set_sink(test_drop_line, NULL);
    w->intent = cluster_parse(intent_text);
    w->loop = gtm_loop_new();
    w->events = gtm_events_new(gtm_clock_system());
    w->state = gtm_state_new_follower(
        &(struct gtm_state_opts){.loop = w->loop, .events = w->events, .flip = on_flip, .ctx = w});
    gtm_state_commit(w->state, gtm_state_prepare(w->state, w->intent));
    w->published = 7;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    gtm_state_free(w->state);
    gtm_events_free(w->events);
    gtm_loop_free(w->loop);
    gtm_intent_unref(w->intent);
    gtm_free(w);
    return 0;
}

static void lay(struct world *w, unsigned r, const char *id)
{
    struct gtm_order order = {.admin = GTM_ADMIN_DRAIN};
    snprintf(order.emergency, sizeof(order.emergency), "%s", id ? id : "");
    assert_int_equal(gtm_state_lay(w->state, regions[r], id ? &order : NULL), 0);
}

/* id: "" = an ordinary drain; NULL = none. */
static void store(struct world *w, unsigned r, const char *id)
{
    char key[32], text[96];
    snprintf(key, sizeof(key), "region/%s", regions[r]);
    snprintf(text, sizeof(text), "{\"state\":\"drain\",\"emergency\":\"%s\"}", id ? id : "");
    assert_int_equal(gtm_state_order(w->state, key, id ? text : NULL, id ? strlen(text) : 0), 0);
}

/* Bits by region. */
static void verdict(struct world *w, unsigned down)
{
    struct gtm_verdict_address addresses[3];
    for (unsigned e = 0; e < 3; e++)
        addresses[e] =
            (struct gtm_verdict_address){.endpoint = endpoints[e],
                                         .health = down >> e & 1 ? GTM_HEALTH_DOWN : GTM_HEALTH_UP,
                                         .share = GTM_SHARE_FULL};
    gtm_state_follow_verdict(w->state, 0,
                             &(struct gtm_verdict_doc){.addresses = addresses, .count = 3});
    gtm_state_followed(w->state);
}

static void test_the_store_goes_on_beneath(void **state)
{
    struct world *w = *state;
    lay(w, 0, "1"); /* though pool `local` has nothing else: that was the gate's to judge */
    w->ever = w->published;
    store(w, 0, "1");
    store(w, 0, NULL);
    store(w, 0, "");
    gtm_state_commit(w->state, gtm_state_prepare(w->state, w->intent));
    gtm_state_lift(w->state, "r0");
    assert_int_equal(w->ever, 6);
    lay(w, 0, NULL);
    assert_int_equal(w->published, 7);
    gtm_state_lift(w->state, "r0");
    assert_int_equal(w->published, 6);
}

static void test_who_is_held(void **state)
{
    struct world *w = *state;
    char why[GTM_LAID_WHY_BYTES];
    store(w, 2, "");
    lay(w, 1, "2");
    assert_true(gtm_state_would_hold(w->state, 0, why));
    assert_string_equal(why, "r0 is the last region that serves policy all");
    lay(w, 0, "1");
    assert_int_equal(w->published, 2);
    assert_non_null(gtm_state_held(w->state, "r1"));
    store(w, 1, "2"); /* older nodes obey this one */
    assert_int_equal(w->published, 1);
    store(w, 2, NULL);
    assert_int_equal(w->published, 4);
    assert_false(w->was_empty);
}

static void test_where_all_is_down_one_region_stays_without_an_order(void **state)
{
    struct world *w = *state;
    static const char down[] = "{\"state\":\"down\"}";
    verdict(w, 7);
    lay(w, 0, "1");
    assert_non_null(gtm_state_held(w->state, "r0")); /* nothing else serves anything */
    assert_int_equal(gtm_state_order(w->state, "pool/local", down, strlen(down)), 0);
    assert_null(gtm_state_held(w->state, "r0"));
    lay(w, 1, "2");
    lay(w, 2, "3");
    assert_null(gtm_state_held(w->state, "r1"));
    assert_non_null(gtm_state_held(w->state, "r2"));
}

static void test_own_probes_count_without_a_store(void **state)
{
    struct world *w = *state;
    struct health_report report = {.key = "all/e2/m/4", .health = GTM_HEALTH_DOWN};
    verdict(w, 0);
    lay(w, 0, "1");
    lay(w, 1, "2");
    gtm_state_own_checks(w->state, GTM_OWN_ALL);
    gtm_state_on_change(w->state, &report, GTM_HEALTH_UP);
    test_run_posted(w->loop);
    assert_int_equal(w->published, 2);
}

/* Whatever comes in whichever order, as long as ordinary orders and verdicts leave one region. */
static void test_never_without_an_answer(void **state)
{
    struct world *w = *state;
    static const char *const ids[] = {"1", "2", "3"};
    unsigned down = 0, ordinary = 0, laid = 0;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    for (unsigned i = 0; i < 5000; i++) {
        unsigned r = gtm_rand_below(&rand, 3), bit = 1u << r, what = gtm_rand_below(&rand, 5);
        if (what == 0 && ((down ^ bit) | ordinary) != 7) {
            verdict(w, down ^= bit);
        } else if (what == 1 && (down | (ordinary ^ bit)) != 7) {
            store(w, r, (ordinary ^= bit) & bit ? "" : NULL);
        } else if (what == 2) {
            lay(w, r, ids[r]);
            laid |= bit;
        } else if (what == 3 && laid & ~ordinary & bit) {
            store(w, r, ids[r]);
        } else if (what == 4) {
            store(w, r, ordinary & bit ? "" : NULL);
            gtm_state_lift(w->state, regions[r]);
            laid &= ~bit;
        }
        unsigned left = 7 & ~(down | ordinary | laid);
        assert_false(w->was_empty);
        assert_true(left ? w->published == left : (w->published & (w->published - 1)) == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_store_goes_on_beneath, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_is_held, setup, teardown),
        cmocka_unit_test_setup_teardown(test_where_all_is_down_one_region_stays_without_an_order,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_own_probes_count_without_a_store, setup, teardown),
        cmocka_unit_test_setup_teardown(test_never_without_an_answer, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
