/* SPDX-License-Identifier: Apache-2.0
 *
 * What goes over all pools is done in turns, and anything may happen between two of them. Turns
 * have one step here, so that six pools show what ten thousand do.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/rand.h"
#include "gtm/traffic/verdicts/conductor_int.h"
#include "tests/support/parse.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#include <stdio.h>

#define POOLS 6
#define NODES 3

/* Pools p0 … with e0 and e1; in the other one all indexes differ, and there are more of them. */
static const char *world(bool other)
{
    static char text[4096];
    size_t n = (size_t)(strstr(intent_text, "  - name: a") - intent_text);
    memcpy(text, intent_text, n);
    for (unsigned p = 0; p < POOLS + (other ? 2u : 0u); p++)
        n += (size_t)snprintf(text + n, sizeof(text) - n,
                              "  - {name: p%u, monitors: [m], flap: {half_life: 0s}, endpoints: [%s"
                              "{name: e0, region: r1, addresses: [192.0.2.1]}, "
                              "{name: e1, region: r2, addresses: [192.0.2.2]}]}\n",
                              other ? POOLS + 1 - p : p,
                              other ? "{name: x, region: r3, addresses: [192.0.2.3]}, " : "");
    return text;
}

static bool down[POOLS]; /* their e0 */

static void see(struct cluster *w, unsigned pool, bool is_down)
{
    char key[32];
    snprintf(key, sizeof(key), "p%u/e0/m/4", pool);
    down[pool] = is_down;
    for (size_t i = 0; i < NODES; i++)
        cluster_see(w, i, key, is_down ? GTM_HEALTH_DOWN : GTM_HEALTH_UP,
                    is_down ? HEALTH_RESULT_REFUSED : HEALTH_RESULT_OK);
}

/* Pools of which the node serves the truth. */
static unsigned right(struct cluster *w, size_t node)
{
    unsigned count = 0;
    for (unsigned p = 0; p < POOLS; p++) {
        char pool[16];
        snprintf(pool, sizeof(pool), "p%u", p);
        count += cluster_health(w, node, pool, "e0") == (down[p] ? GTM_HEALTH_DOWN : GTM_HEALTH_UP);
        assert_int_equal(cluster_health(w, node, pool, "e1"), GTM_HEALTH_UNKNOWN);
    }
    return count;
}

static bool all_follow(struct cluster *w)
{
    const char *view = cluster_get(w, "view/rev");
    bool all = view && !strstr(view, "more");
    for (size_t i = 0; i < NODES; i++) {
        const struct cluster_node *n = &w->nodes[i];
        all = all && right(w, i) == POOLS && !n->verdicts->owed && !n->conductor->merging &&
              gtm_conductor_unanswered_ms(n->conductor) == 0 &&
              (!n->valid || (n->conductor->pipe && !n->conductor->view_due));
    }
    return all;
}

static int open_world(void **state)
{
    struct cluster *w = gtm_calloc(1, sizeof(*w));
    *state = w;
    cluster_open(w, world(false), "r1 r2 r3");
    for (unsigned p = 0; p < POOLS; p++)
        see(w, p, false);
    cluster_lead(w, 0);
    CLUSTER_UNTIL(w, all_follow(w));
    cluster_settle(w);
    return 0;
}

static void a_storm_is_merged_a_little_at_a_time(void **state)
{
    struct cluster *w = *state;
    cluster_mode(w, 0, POLICY_ROLE_FOLLOW);
    for (unsigned p = 0; p < POOLS; p++)
        see(w, p, true);
    cluster_settle(w);
    cluster_mode(w, 1, POLICY_ROLE_MERGE);
    unsigned turns = 0;
    for (unsigned before = 0; before < POOLS; turns++) {
        assert_in_range(right(w, 1), before, before + 2);
        assert_true(turns < 20000);
        before = right(w, 1);
        cluster_turn(w);
    }
    assert_true(turns >= 3 * POOLS); /* seeded, fed, put in force */
}

static void what_changes_behind_a_start_is_not_lost(void **state)
{
    struct cluster *w = *state;
    struct gtm_conductor *c = w->nodes[1].conductor;
    char *order =
        gtm_order_print(&(struct gtm_order){.admin = GTM_ADMIN_DOWN, .owner = "x", .since_ms = 1});
    cluster_mode(w, 0, POLICY_ROLE_FOLLOW);
    cluster_mode(w, 1, POLICY_ROLE_MERGE);
    CLUSTER_UNTIL(w, c->start.fed == 2);
    gtm_timer_stop(c->go_on); /* its next turn is long in coming */
    see(w, 0, true);
    see(w, POOLS - 1, true);
    cluster_put(w, "override/pool/p1", order);
    gtm_free(order);
    CLUSTER_UNTIL(w, c->pools[0].disputed_ms && c->pools[POOLS - 1].disputed_ms);
    assert_int_equal(c->start.fed, 2);
    cluster_mode(w, 1, POLICY_ROLE_MERGE);
    CLUSTER_UNTIL(w, right(w, 1) == POOLS);
    assert_int_equal(gtm_states_pool_admin(gtm_state_facts(c->pipe)->states, 1), GTM_ADMIN_DOWN);
}

/* Those after the first are as the store has them. Whoever merges waits for a whole view. */
static void news_in_parts_end_with_a_whole_view(void **state)
{
    struct cluster *w = *state;
    struct gtm_conductor *c = w->nodes[0].conductor;
    int64_t view = cluster_view(w);
    w->nodes[0].valid = false;
    see(w, 0, true);
    CLUSTER_UNTIL(w, c->dirty == 1);
    conductor__mark_all(c);
    w->nodes[0].valid = true;
    CLUSTER_UNTIL(w, all_follow(w));
    assert_int_equal(cluster_view(w), view + 2);
}

static void votes_go_over_to_another_intent(void **state)
{
    struct cluster *w = *state;
    struct gtm_quorum_table *table = w->nodes[1].table;
    struct gtm_intent *other = cluster_parse(world(true));
    struct gtm_quorum_table_info before, after;
    char text[POLICY_QUORUM_TEXT];
    see(w, 3, true);
    CLUSTER_UNTIL(w, all_follow(w));
    cluster_settle(w);
    gtm_quorum_table_info(table, &before);
    cluster_intent(w, world(false));
    gtm_quorum_table_info(table, &after);
    assert_int_equal(after.objects, before.objects); /* nothing was written or read for it */
    assert_int_equal(gtm_quorum_table_intent(table, other), 0);
    assert_false(gtm_quorum_table_whole(table));
    gtm_quorum_table_text(table, &(struct gtm_quorum_target){.pool = 4, .endpoint = 1}, text);
    assert_string_equal(text, "down: 3 of 3 regions (needs 2): r1 refused: seen by n0, r2 refused: "
                              "seen by n1, r3 refused: seen by n2");
    CLUSTER_UNTIL(w, gtm_quorum_table_whole(table));
    gtm_intent_unref(other);
}

static void happen(struct cluster *w, struct gtm_rand *rand)
{
    static const enum policy_role_mode modes[] = {POLICY_ROLE_MERGE, POLICY_ROLE_MERGE,
                                                  POLICY_ROLE_FOLLOW, POLICY_ROLE_ISOLATED};
    unsigned what = gtm_rand_below(rand, 10), pool = gtm_rand_below(rand, POOLS);
    size_t node = gtm_rand_below(rand, NODES);
    if (what < 4)
        see(w, pool, !down[pool]);
    else if (what < 8)
        cluster_mode(w, node, modes[what - 4]);
    else if (what == 8)
        cluster_elect(w, node);
    else
        cluster_install(w, world(pool % 2));
}

static void whatever_happens_in_between_all_come_to_the_truth(void **state)
{
    struct cluster *w = *state;
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 1);
    for (int round = 0; round < 40; round++) {
        for (int i = 0; i < 12; i++) {
            happen(w, &rand);
            for (unsigned turns = gtm_rand_below(&rand, 16); turns > 0; turns--)
                cluster_turn(w);
            (void)right(w, 0); /* no health of another endpoint, at any time */
        }
        for (size_t i = 0; i < NODES; i++)
            cluster_mode(w, i, POLICY_ROLE_MERGE);
        for (unsigned turns = 0; right(w, 0) + right(w, 1) + right(w, 2) < NODES * POOLS; turns++) {
            assert_true(turns < 20000);
            cluster_turn(w);
            for (size_t i = 0; i < NODES; i++) /* a view that was under way may have ended it */
                if (gtm_conductor_unanswered_ms(w->nodes[i].conductor) > 0)
                    cluster_mode(w, i, POLICY_ROLE_MERGE);
        }
        cluster_elect(w, gtm_rand_below(&rand, NODES));
        for (unsigned turns = 0; !all_follow(w); turns++) {
            assert_true(turns < 20000);
            cluster_turn(w);
            for (size_t i = 0; i < NODES; i++) /* as a node does when it is poked */
                cluster_mode(w, i, w->nodes[i].valid ? POLICY_ROLE_LEAD : POLICY_ROLE_FOLLOW);
        }
    }
}

int main(void)
{
    gtm_log_set_sink(test_drop_line, NULL);
    gtm_turn_set_test_single_steps(true);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_storm_is_merged_a_little_at_a_time, open_world, teardown),
        cmocka_unit_test_setup_teardown(what_changes_behind_a_start_is_not_lost, open_world,
                                        teardown),
        cmocka_unit_test_setup_teardown(news_in_parts_end_with_a_whole_view, open_world, teardown),
        cmocka_unit_test_setup_teardown(votes_go_over_to_another_intent, open_world, teardown),
        cmocka_unit_test_setup_teardown(whatever_happens_in_between_all_come_to_the_truth,
                                        open_world, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
