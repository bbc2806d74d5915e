/* SPDX-License-Identifier: Apache-2.0
 *
 * The history of health, in virtual time.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/state/history.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

#define LAST (GTM_HISTORY_STEPS - 1)
#define A    "{name: a, region: r, addresses: [192.0.2.1]}"
#define B    "{name: b, region: r, addresses: [192.0.2.2]}"
#define C    "{name: c, region: r, addresses: [192.0.2.3]}"

struct world {
    struct gtm_clock_fake clock;
    struct gtm_facts *facts;
    struct gtm_history *history;
};

static void load(struct world *w, const char *endpoints)
{
    char text[512];
    snprintf(text, sizeof(text),
             "regions: [{name: r}]\nmonitors: [{name: m, kind: tcp, port: 1}]\n"
             "pools: [{name: p, monitors: [m], endpoints: [%s]}]\n",
             endpoints);
    struct gtm_intent *intent = cluster_parse(text);
    struct gtm_facts *facts = gtm_facts_new(intent);
    if (w->facts)
        assert_int_equal(gtm_facts_carry(facts, w->facts), 0);
    gtm_facts_update_pool(facts, 0, 1);
    gtm_facts_free(w->facts);
    w->facts = facts;
    gtm_intent_unref(intent);
    gtm_history_look(w->history, w->facts);
}

static void set(struct world *w, size_t endpoint, enum gtm_health health)
{
    gtm_states_set_health(w->facts->states, 0, endpoint, GTM_FAMILY_V4, health, NULL);
    gtm_facts_update_pool(w->facts, 0, 1);
    gtm_history_look(w->history, w->facts);
}

static void pass(struct world *w, unsigned seconds)
{
    w->clock.mono_ns += seconds * UINT64_C(1000000000);
    w->clock.wall_ms += seconds * INT64_C(1000);
    gtm_history_look(w->history, w->facts);
}

/* "known down degraded" */
static const char *step(const struct world *w, size_t endpoint, size_t i)
{
    static char out[32];
    struct gtm_history_step steps[GTM_HISTORY_STEPS];
    gtm_history_read(w->history, endpoint, steps);
    snprintf(out, sizeof(out), "%u %u %u", steps[i].known_s, steps[i].down_s, steps[i].degraded_s);
    return out;
}

/* Ten minutes into a half hour; a is up, nothing is known of b. */
static int setup(void **state)
{
    struct world *w = *state = gtm_calloc(1, sizeof(*w));
    gtm_clock_fake_init(&w->clock);
    w->clock.wall_ms = INT64_C(1800000600000);
    w->history = gtm_history_new(&w->clock.clock);
    load(w, A ", " B);
    set(w, 0, GTM_HEALTH_UP);
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    gtm_history_free(w->history);
    gtm_facts_free(w->facts);
    gtm_free(w);
    return 0;
}

static void a_calm_day_needs_no_memory_and_nothing_is_known_before_the_start(void **state)
{
    struct world *w = *state;
    assert_int_equal(gtm_history_until_ms(w->history), INT64_C(1800001800000));
    pass(w, 1200 + 99);
    assert_string_equal(step(w, 0, LAST - 2), "0 0 0");
    assert_string_equal(step(w, 0, LAST - 1), "1200 0 0");
    assert_string_equal(step(w, 0, LAST), "100 0 0");
    assert_string_equal(step(w, 1, LAST), "0 0 0");
    assert_int_equal(gtm_history_tracks(w->history), 0);
}

static void spells_are_cut_at_half_hours_and_forgotten_after_a_day(void **state)
{
    struct world *w = *state;
    pass(w, 1000);
    set(w, 0, GTM_HEALTH_DOWN);
    pass(w, 200 + 1800 + 50);
    assert_string_equal(step(w, 0, LAST), "51 51 0");
    set(w, 0, GTM_HEALTH_DEGRADED);
    pass(w, 30);
    set(w, 0, GTM_HEALTH_UNKNOWN);
    pass(w, 20);
    set(w, 0, GTM_HEALTH_UP);
    pass(w, 1800);
    assert_string_equal(step(w, 0, LAST - 3), "1200 200 0");
    assert_string_equal(step(w, 0, LAST - 2), "1800 1800 0");
    assert_string_equal(step(w, 0, LAST - 1), "1780 50 30");
    pass(w, 46 * 1800);
    assert_string_equal(step(w, 0, 0), "1780 50 30");
    assert_string_equal(step(w, 0, LAST), "101 0 0"); /* the ring has come round */
    assert_int_equal(gtm_history_tracks(w->history), 1);
    pass(w, 2 * 1800);
    assert_int_equal(gtm_history_tracks(w->history), 0);
    assert_string_equal(step(w, 0, 0), "1800 0 0");
}

static void a_week_down_and_a_moment_down_both_show(void **state)
{
    struct world *w = *state;
    set(w, 1, GTM_HEALTH_DOWN);
    pass(w, 7 * 86400);
    set(w, 0, GTM_HEALTH_DOWN);
    set(w, 0, GTM_HEALTH_UP);
    assert_string_equal(step(w, 0, LAST), "601 1 0");
    for (size_t i = 0; i < LAST; i++)
        assert_string_equal(step(w, 1, i), "1800 1800 0");
}

static void a_reload_keeps_it_by_name_and_the_calendar_may_jump(void **state)
{
    struct world *w = *state;
    set(w, 0, GTM_HEALTH_DOWN);
    set(w, 1, GTM_HEALTH_DOWN);
    pass(w, 10);
    w->clock.wall_ms -= INT64_C(86400000) * 400;
    load(w, C ", " A);
    set(w, 0, GTM_HEALTH_UP);
    pass(w, 9);
    assert_string_equal(step(w, 0, LAST), "10 0 0");
    assert_string_equal(step(w, 1, LAST), "20 20 0");
    assert_int_equal(gtm_history_tracks(w->history), 1);
}

static void without_memory_a_fault_is_not_known_rather_than_not_there(void **state)
{
    struct world *w = *state;
    gtm_mem_fail_at(1, 1);
    set(w, 0, GTM_HEALTH_DOWN);
    gtm_mem_fail_at(0, 0);
    pass(w, 10);
    assert_string_equal(step(w, 0, LAST), "0 0 0");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_calm_day_needs_no_memory_and_nothing_is_known_before_the_start),
        TEST(spells_are_cut_at_half_hours_and_forgotten_after_a_day),
        TEST(a_week_down_and_a_moment_down_both_show),
        TEST(a_reload_keeps_it_by_name_and_the_calendar_may_jump),
        TEST(without_memory_a_fault_is_not_known_rather_than_not_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
