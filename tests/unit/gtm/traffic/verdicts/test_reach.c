/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts among nodes: the leader writes them and all follow; a death, a recovery and a
 * vantage in trouble write none; successors and merging nodes go on with them.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/traffic/verdicts/conductor_int.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#include <stdio.h>

#define LOST   GTM_HEALTH_DOWN, HEALTH_RESULT_TIMEOUT
#define OUT_S  7 /* interval, time-out, grace, and the look that begins the wait */
#define BACK_S 17

static const char *with(const char *before, bool on)
{
    static char text[2048];
    const char *pools = strstr(intent_text, "pools:\n") + strlen("pools:\n");
    snprintf(text, sizeof(text), "%.*s%s%shealth: {local_verdicts: %s}\n",
             (int)(pools - intent_text), intent_text, before, pools, on ? "true" : "false");
    return text;
}

/* r2 has two nodes: n1 and n3. */
static int setup_on(void **state)
{
    struct cluster *w = gtm_calloc(1, sizeof(*w));
    cluster_open(w, with("", true), "r1 r2 r3 r2");
    all_up(w);
    cluster_lead(w, 0);
    *state = w;
    return 0;
}

static void seconds(struct cluster *w, unsigned count)
{
    cluster_settle(w);
    for (unsigned s = 0; s < count; s++) {
        cluster_pass(w, 1000);
        for (size_t i = 0; i < w->count; i++)
            if (w->nodes[i].state)
                gtm_conductor_second(w->nodes[i].conductor, NULL);
        for (unsigned turn = 0; turn < 4; turn++)
            cluster_turn(w);
    }
    cluster_settle(w);
}

static void r2_sees(struct cluster *w, const char *key, enum gtm_health health,
                    enum health_result result)
{
    cluster_see(w, 1, key, health, result);
    cluster_see(w, 3, key, health, result);
}

static void all_have(struct cluster *w, size_t count)
{
    for (size_t i = 0; i < w->count; i++)
        if (w->nodes[i].state)
            assert_int_equal(gtm_states_unreached_count(gtm_state_facts(w->nodes[i].state)->states),
                             count);
}

static void cut_off(struct cluster *w)
{
    r2_sees(w, A1, LOST);
    seconds(w, OUT_S);
    all_have(w, 1);
}

static void has_problem(struct cluster *w, const char *text)
{
    struct gtm_problem_list list;
    gtm_problems_begin(&list, w->clock.wall_ms);
    gtm_verdicts_problems(w->nodes[2].verdicts, &list);
    struct gtm_json *items = gtm_problems_end(&list, NULL);
    char *all = gtm_json_print(items, false);
    if (!strstr(all, text))
        fail_msg("%s, without %s", all, text);
    gtm_free(all);
    gtm_json_free(items);
}

static void the_leader_writes_it_once_and_takes_it_back(void **state)
{
    struct cluster *w = *state;
    int64_t view = cluster_view(w);
    r2_sees(w, A1, LOST);
    seconds(w, 3);
    all_have(w, 0);
    seconds(w, OUT_S);
    all_have(w, 1);
    everywhere(w, "a", "a1", GTM_HEALTH_UP);
    assert_non_null(strstr(cluster_get(w, "verdict/a"), "\"local\":[[\"r2\",\"a1\",\"4\","));
    has_problem(
        w,
        "r2 does not reach 1 address that other regions reach, first a/a1 (m: timeout: seen by n");
    r2_sees(w, A1, UP);
    seconds(w, 10);
    assert_int_equal(cluster_view(w), view + 1);
    seconds(w, BACK_S - 10);
    all_have(w, 0);
    assert_int_equal(cluster_view(w), view + 2);
    assert_int_equal(gtm_events_count(w->nodes[2].events, GTM_EVENT_REACH_CHANGED), 2);
    has_problem(w, "[]");
}

static void a_death_and_a_recovery_make_none(void **state)
{
    struct cluster *w = *state;
    r2_sees(w, A1, LOST);
    seconds(w, 3);
    cluster_see_all(w, A1, LOST);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
    seconds(w, 2 * OUT_S);
    cluster_see(w, 0, A1, UP);
    cluster_see(w, 2, A1, UP);
    seconds(w, 3);
    r2_sees(w, A1, UP);
    seconds(w, OUT_S);
    assert_int_equal(gtm_events_count(w->nodes[2].events, GTM_EVENT_REACH_CHANGED), 0);
}

static void answers_disagreement_and_own_trouble_make_none(void **state)
{
    struct cluster *w = *state;
    int64_t view = cluster_view(w);
    r2_sees(w, A2, REFUSED);
    r2_sees(w, A3, STATUS);
    cluster_see(w, 1, A1, LOST);
    seconds(w, 2 * OUT_S);
    all_have(w, 0);
    has_problem(w, "needs all of the region's nodes");
    r2_sees(w, A1, LOST);
    r2_sees(w, "b/b1/m/4", LOST);
    r2_sees(w, "b/b2/m/4", LOST);
    seconds(w, 2 * OUT_S);
    assert_int_equal(cluster_view(w), view);
    r2_sees(w, A2, UP);
    seconds(w, OUT_S);
    all_have(w, 3);
}

static void without_the_key_there_is_only_a_hint(void **state)
{
    struct cluster *w = *state;
    cut_off(w);
    cluster_intent(w, with("", false));
    seconds(w, 2 * OUT_S);
    all_have(w, 0);
    assert_null(strstr(cluster_get(w, "verdict/a"), "local"));
    has_problem(w, "set health.local_verdicts: true");
}

static void successors_go_on_with_it_and_silence_ends_it(void **state)
{
    struct cluster *w = *state;
    struct gtm_conductor_info info;
    cut_off(w);
    cluster_node_stop(w, 1);
    cluster_node_stop(w, 3);
    cluster_put(w, "node/n1", NULL);
    cluster_put(w, "node/n3", NULL);
    cluster_lead(w, 2);
    seconds(w, 30);
    gtm_conductor_info(w->nodes[2].conductor, &info);
    assert_int_equal(info.objects, 0);
    all_have(w, 1);
    seconds(w, BACK_S);
    all_have(w, 0);
}

static void nodes_that_merge_work_out_the_same(void **state)
{
    struct cluster *w = *state;
    cut_off(w);
    int64_t view = cluster_view(w);
    for (size_t i = 0; i < w->count; i++)
        cluster_mode(w, i, POLICY_ROLE_MERGE);
    cluster_see(w, 2, A2, LOST);
    seconds(w, OUT_S);
    all_have(w, 2);
    assert_int_equal(cluster_view(w), view);
    cluster_lead(w, 1);
    seconds(w, 1);
    all_have(w, 2);
    assert_non_null(strstr(cluster_get(w, "verdict/a"), "[\"r3\",\"a2\""));
}

static void a_drill_gives_way_to_it(void **state)
{
    struct cluster *w = *state;
    const struct gtm_order order = {.kind = GTM_ORDER_DRILL,
                                    .since_ms = w->clock.wall_ms,
                                    .shift = {.steps = {100}, .count = 1, .done = 1}};
    assert_int_equal(gtm_state_practise(w->nodes[2].state, "r2", &order), 0);
    cut_off(w);
    assert_false(gtm_state_practice(w->nodes[2].state)->on);
    assert_non_null(
        strstr(gtm_state_practice(w->nodes[2].state)->why, "a/a1 in r1: not reached from r2"));
}

static void the_wait_goes_on_over_reloads_and_in_turns(void **state)
{
    static const char first[] =
        "  - {name: c, endpoints: [{name: c1, region: r1, addresses: [192.0.2.9]}]}\n";
    struct cluster *w = *state;
    r2_sees(w, A1, LOST);
    r2_sees(w, "b/b2/m/4", LOST);
    gtm_turn_set_test_single_steps(true);
    for (unsigned i = 0; i < 4; i++) {
        seconds(w, 2);
        cluster_intent(w, with(i % 2 ? "" : first, true));
    }
    gtm_turn_set_test_single_steps(false);
    all_have(w, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_leader_writes_it_once_and_takes_it_back, setup_on,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_death_and_a_recovery_make_none, setup_on, teardown),
        cmocka_unit_test_setup_teardown(answers_disagreement_and_own_trouble_make_none, setup_on,
                                        teardown),
        cmocka_unit_test_setup_teardown(without_the_key_there_is_only_a_hint, setup_on, teardown),
        cmocka_unit_test_setup_teardown(successors_go_on_with_it_and_silence_ends_it, setup_on,
                                        teardown),
        cmocka_unit_test_setup_teardown(nodes_that_merge_work_out_the_same, setup_on, teardown),
        cmocka_unit_test_setup_teardown(the_wait_goes_on_over_reloads_and_in_turns, setup_on,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_drill_gives_way_to_it, setup_on, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
