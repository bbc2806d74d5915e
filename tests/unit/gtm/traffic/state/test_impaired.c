/* SPDX-License-Identifier: Apache-2.0
 *
 * Impairments and shifts over a change of leader or of the configuration.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"
#include "tests/support/parse.h"

#include <stdio.h>

#define SIGNALS                                                                       \
    "signals: [{name: s, prometheus: 'http://a/', query: x, region_label: region}]\n" \
    "capacity: {load: {pool: p, requests_per_s: s, errors: s}}\n"
#define ORDER(regions) "policies: [{name: f, pool: p, steer: failover, order: [" regions "]}]\n"

static struct world {
    struct gtm_clock_fake clock;
    struct gtm_state_opts opts;
    struct gtm_state *state;
    double requests_per_s[2], errors[2], utilisation[2];
    enum health_result last; /* of every check */
} w;

static int on_flip(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched)
{
    return 0;
}

static void signs(void *ctx, const struct gtm_facts *facts, size_t pool, size_t region,
                  struct policy_region_signs *to)
{
    to->requests_per_s = w.requests_per_s[region];
    to->errors = w.errors[region];
    to->utilisation = w.utilisation[region];
    to->queries_per_s = 10;
}

static struct gtm_intent *parse(const char *keys, const char *more)
{
    char text[1024];
    snprintf(text, sizeof(text),
             "regions: [{name: eu}, {name: us}]\n"
             "monitors: [{name: m, kind: http, load: {load: /l}}]\n"
             "pools: [{%s name: p, endpoints: [\n"
             "  {name: a, region: eu, addresses: [192.0.2.1, '2001:db8::1']},\n"
             "  {name: b, region: us, addresses: [192.0.2.2, '2001:db8::2']}]}]\n%s",
             keys, more);
    return cluster_parse(text);
}

/* A new leader begins with the verdict of the last one. */
static void lead(const char *keys, const char *more)
{
    struct gtm_intent *intent = parse(keys, more);
    struct gtm_state *state = gtm_state_new_leader(&w.opts);
    struct gtm_state_next *outline = gtm_state_leader_outline(intent);
    struct gtm_verdict_doc doc = {0};
    if (w.state) {
        assert_int_equal(gtm_state_verdict(w.state, 0, &doc), 0);
        assert_int_equal(gtm_state_seed(state, outline, 0, &doc), 0);
    }
    gtm_state_advise(state, &(struct gtm_state_advisor){.signs = signs});
    gtm_state_commit(state, gtm_state_fill(state, outline));
    gtm_state_fed(state);
    gtm_state_verdict_free(&doc);
    gtm_state_free(w.state);
    gtm_intent_unref(intent);
    w.state = state;
}

static void reload(const char *keys, const char *more)
{
    struct gtm_intent *intent = parse(keys, more);
    gtm_state_commit(w.state, gtm_state_fill(w.state, gtm_state_leader_outline(intent)));
    gtm_intent_unref(intent);
}

static void run(unsigned seconds)
{
    while (seconds-- > 0) {
        w.clock.mono_ns += UINT64_C(1000000000);
        w.clock.wall_ms += 1000;
        gtm_state_weigh_impaired(w.state);
    }
}

static unsigned shed(void)
{
    return gtm_states_shed(gtm_state_facts(w.state)->states, 0, 0);
}

static const struct policy_recovery *first_address(void)
{
    return gtm_state_facts(w.state)->recovery;
}

static int setup(void **state)
{
    w = (struct world){.requests_per_s = {100, 100}, .utilisation = {0.2, 0.2}};
    gtm_clock_fake_init(&w.clock);
    w.clock.mono_ns = 1000u * UINT64_C(1000000000);
    w.clock.wall_ms = 1795194000000;
    w.opts = (struct gtm_state_opts){.loop = gtm_loop_new(),
                                     .clock = &w.clock.clock,
                                     .events = gtm_events_new(&w.clock.clock),
                                     .flip = on_flip};
    return 0;
}

static int teardown(void **state)
{
    gtm_state_free(w.state);
    gtm_events_free(w.opts.events);
    gtm_loop_free(w.opts.loop);
    return 0;
}

static void shift(const char *keys)
{
    lead(keys, SIGNALS);
    w.errors[0] = 0.3;
    run(20);
    assert_int_equal(shed(), 950);
}

static void a_pool_without_monitors_keeps_its_shift_under_a_new_leader(void **state)
{
    shift("autoshift: true,");
    lead("autoshift: true,", SIGNALS);
    assert_int_equal(shed(), 950);
    run(2);
    assert_int_equal(shed(), 950);
    lead("autoshift: true,", ""); /* now nothing could end the shift */
    assert_int_equal(first_address()->shifted, 0);
}

static void an_impairment_keeps_its_start(void **state)
{
    uint64_t began_ms = gtm_mono_ms(&w.clock.clock);
    shift("autoshift: true,");
    reload("autoshift: true,", SIGNALS);
    assert_int_equal(first_address()->impairment, POLICY_IMPAIRED_ERRORS);
    lead("autoshift: true,", SIGNALS);
    w.errors[0] = 0.6;
    run(5);
    assert_in_range(first_address()->since_ms, began_ms, began_ms + 10000);
    reload("autoshift: true,", "");
    assert_int_equal(first_address()->impairment, POLICY_UNIMPAIRED);
}

static void a_new_leader_does_not_take_a_shift_for_spillover(void **state)
{
#define SPILLS "monitors: m, spillover: {low: 70%, high: 90%},"
    shift(SPILLS "autoshift: true,");
    lead(SPILLS "autoshift: true,", SIGNALS);
    assert_int_equal(shed(), 950);
    w.errors[0] = 0;
    run(600);
    assert_int_equal(shed(), 0);
    gtm_state__keep_shed(w.state, 0, 0, 300);
    lead(SPILLS "autoshift: true,", SIGNALS);
    assert_int_equal(shed(), 300);
}

static void another_order_of_regions_is_not_taken_for_missing_users(void **state)
{
    w.requests_per_s[1] = 0;
    lead("", SIGNALS ORDER("eu, us"));
    run(120);
    reload("", SIGNALS ORDER("us, eu"));
    run(10); /* users still have the old answer */
    w.requests_per_s[0] = 0;
    w.requests_per_s[1] = 100;
    for (int i = 0; i < 300; i++) {
        run(1);
        assert_int_equal(first_address()->impairment, POLICY_UNIMPAIRED);
    }
    w.requests_per_s[1] = 0;
    run(15);
    assert_int_equal(first_address()[2].impairment, POLICY_IMPAIRED_UNREACHED);
}

static void failing_checks_of_ipv6_impair_a_region(void **state)
{
    lead("monitors: m,", "");
    gtm_state_feed(w.state, &(struct gtm_state_fed){.family = GTM_FAMILY_V6,
                                                    .health = GTM_HEALTH_UP,
                                                    .struggle = HEALTH_FAILS_MOSTLY});
    run(10);
    assert_int_equal(first_address()->impairment, POLICY_IMPAIRED_ERRORS);
}

/* --- a server that fails every check, while the other one is overloaded --- */

static bool report(void *ctx, const char *key, struct health_report *ret)
{
    *ret = (struct health_report){.last = w.last};
    return true;
}

static const char *why(void *ctx)
{
    return "";
}

static void feed(size_t endpoint, enum gtm_health health)
{
    gtm_state_feed(w.state,
                   &(struct gtm_state_fed){.endpoint = endpoint, .health = health, .why = why});
}

static void overload(bool on)
{
    w.utilisation[1] = on ? 1 : 0.8;
    w.errors[1] = on ? 0.2 : 0;
}

/* Of 1000. */
static unsigned first_share(void)
{
    const struct gtm_states *states = gtm_state_facts(w.state)->states;
    return gtm_states_serves(states, 0, 0, GTM_FAMILY_V4)
               ? gtm_states_share(states, 0, 0, GTM_FAMILY_V4)
               : 0;
}

/* Returns its share after two seconds of that. */
static unsigned reject(const char *keys, const char *more, enum health_result result,
                       bool side_by_side)
{
    gtm_state_free(w.state);
    w.state = NULL;
    w.opts.report = report;
    w.last = result;
    overload(false);
    lead(keys, more);
    w.state->now->slots[0].key = gtm_strdup("p/a/m/4"); /* as if this node checked it */
    feed(0, GTM_HEALTH_UP);
    feed(1, side_by_side ? GTM_HEALTH_UP : GTM_HEALTH_DOWN);
    run(10);
    feed(0, GTM_HEALTH_DOWN);
    feed(1, GTM_HEALTH_UP);
    run(10);
    assert_int_equal(first_share(), 0);
    overload(true);
    run(2);
    return first_share();
}

static void a_wrong_status_gets_only_the_users_who_fit_nowhere_else(void **state)
{
    assert_int_equal(reject("monitors: m,", "", HEALTH_RESULT_STATUS, true), 250);
    run(10);
    assert_int_equal(first_share(), 500);
    overload(false);
    run(50);
    assert_int_equal(first_share(), 500);
    run(20);
    assert_int_equal(first_share(), 0);
    overload(true); /* so it is needed for longer */
    run(2);
    overload(false);
    run(200);
    assert_int_equal(first_share(), 250);
    w.last = HEALTH_RESULT_REFUSED;
    run(1);
    assert_int_equal(first_share(), 0);
}

static void other_failures_and_deliberate_ones_get_nobody(void **state)
{
    assert_int_equal(reject("monitors: m,", "", HEALTH_RESULT_TIMEOUT, true), 0);
    assert_int_equal(reject("monitors: m,", "", HEALTH_RESULT_BODY, true), 0);
    assert_int_equal(reject("monitors: m,", "", HEALTH_RESULT_STATUS, false), 0); /* a role */
    assert_int_equal(reject("monitors: m,", ORDER("eu, us"), HEALTH_RESULT_STATUS, true), 0);
    assert_int_equal(reject("monitors: m, panic: 0,", "", HEALTH_RESULT_STATUS, true), 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    gtm_log_set_sink(test_drop_line, NULL);
    const struct CMUnitTest tests[] = {
        TEST(a_pool_without_monitors_keeps_its_shift_under_a_new_leader),
        TEST(a_wrong_status_gets_only_the_users_who_fit_nowhere_else),
        TEST(other_failures_and_deliberate_ones_get_nobody),
        TEST(an_impairment_keeps_its_start),
        TEST(a_new_leader_does_not_take_a_shift_for_spillover),
        TEST(another_order_of_regions_is_not_taken_for_missing_users),
        TEST(failing_checks_of_ipv6_impair_a_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
