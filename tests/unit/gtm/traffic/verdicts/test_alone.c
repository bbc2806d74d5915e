/* SPDX-License-Identifier: Apache-2.0
 *
 * A server dies, etcd is heard, and no verdict comes: the node's own checks take it out after some
 * seconds, whoever is to blame. They never overrule vantages that have answered, nor a panic, nor
 * an operator, and nobody is sent back to the dead when verdicts come again.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#include <stdio.h>
#include <string.h>

/* Some seconds, with a look in each. */
static size_t look_for(struct cluster *w, size_t node, unsigned seconds)
{
    size_t count = 0;
    for (unsigned i = 0; i < seconds; i++) {
        cluster_pass(w, 1000);
        count = cluster_alone(w, node, true);
    }
    return count;
}

/* Its node key and its words go with its lease. */
static void lose_vantage(struct cluster *w, size_t node)
{
    char key[32];
    snprintf(key, sizeof(key), "node/n%zu", node);
    cluster_node_stop(w, node);
    cluster_put(w, key, NULL);
    snprintf(key, sizeof(key), "obs/n%zu/a", node);
    cluster_put(w, key, NULL);
    snprintf(key, sizeof(key), "obs/n%zu/b", node);
    cluster_put(w, key, NULL);
    cluster_settle(w);
}

static void without_a_majority_of_vantages_own_checks_decide(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    lose_vantage(w, 1);
    lose_vantage(w, 2);
    assert_int_equal(look_for(w, 0, 5), 0); /* nothing differs */
    cluster_see(w, 0, A1, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 2), 0);
    assert_true(cluster_serves(w, 0, "a", "a1"));
    assert_int_equal(look_for(w, 0, 2), 1);
    assert_false(cluster_serves(w, 0, "a", "a1"));
    /* it still leads: what operators order over time goes on */
    assert_non_null(gtm_conductor_pipeline(w->nodes[0].conductor));
    /* never the last */
    cluster_see(w, 0, A2, REFUSED);
    cluster_see(w, 0, A3, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 4), 3);
    assert_int_equal(cluster_serves(w, 0, "a", "a2") + cluster_serves(w, 0, "a", "a3"), 1);
    /* its own network is in doubt */
    cluster_alone(w, 0, false);
    assert_true(cluster_serves(w, 0, "a", "a1"));
    assert_string_not_equal(gtm_follower_own_why(w->nodes[0].follower), "");
    cluster_alone(w, 0, true);
    assert_false(cluster_serves(w, 0, "a", "a1"));
    /* and back as soon as it sees them */
    cluster_see(w, 0, A1, UP);
    cluster_settle(w);
    assert_true(cluster_serves(w, 0, "a", "a1"));
}

/* etcd takes nothing (any reason): what the others are known to see is old, too. */
static void what_cannot_be_told_is_not_answered(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    gtm_observer_session(w->nodes[1].observer, 0);
    cluster_see(w, 1, A1, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 1, 4), 1);
    assert_false(cluster_serves(w, 1, "a", "a1"));
    /* it can be told again, and the others' words are still the old ones: users do not go back */
    gtm_observer_session(w->nodes[1].observer, 2);
    cluster_settle(w);
    assert_int_equal(look_for(w, 1, 2), 1);
    assert_false(cluster_serves(w, 1, "a", "a1"));
    cluster_see(w, 2, A1, REFUSED);
    cluster_settle(w);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
    assert_int_equal(look_for(w, 1, 5), 0);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
}

static void vantages_that_see_it_otherwise_are_obeyed(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    cluster_see(w, 1, A1, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 1, 10), 0);
    assert_true(cluster_serves(w, 1, "a", "a1"));
    /* also with two of three: one sees it, and says so */
    lose_vantage(w, 2);
    assert_int_equal(look_for(w, 1, 10), 0);
    assert_true(cluster_serves(w, 1, "a", "a1"));
    /* alone, it goes by what it sees; the others are back for a moment, then for good */
    lose_vantage(w, 0);
    assert_int_equal(look_for(w, 1, 4), 1);
    assert_false(cluster_serves(w, 1, "a", "a1"));
    cluster_node_start(w, 0);
    cluster_see(w, 0, A1, UP);
    cluster_settle(w);
    assert_int_equal(look_for(w, 1, 3), 1);
    lose_vantage(w, 0);
    assert_int_equal(look_for(w, 1, 3), 1);
    assert_false(cluster_serves(w, 1, "a", "a1"));
    cluster_node_start(w, 0);
    cluster_see(w, 0, A1, UP);
    cluster_settle(w);
    assert_int_equal(look_for(w, 1, POLICY_ANSWERED_MS / 1000 + 1), 0);
    assert_true(cluster_serves(w, 1, "a", "a1"));
}

/* A node that starts while nobody can write has never had a verdict. */
static void unknown_is_no_verdict(void **state)
{
    struct cluster *w = *state;
    lose_vantage(w, 1);
    lose_vantage(w, 2);
    assert_null(cluster_get(w, "verdict/a"));
    assert_int_equal(cluster_health(w, 0, "a", "a1"), GTM_HEALTH_UNKNOWN);
    cluster_see(w, 0, A1, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 4), 1);
    assert_false(cluster_serves(w, 0, "a", "a1"));
    /* over another intent, too */
    cluster_intent(w, intent_text);
    assert_int_equal(cluster_alone(w, 0, true), 1);
    assert_false(cluster_serves(w, 0, "a", "a1"));
}

/* Failures of content are no reason to merge around a leader, since it may hold them; one that
 * holds nothing and writes nothing has not answered. */
static void a_leader_that_writes_nothing_is_no_answer(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    cluster_node_stop(w, 0); /* its key stands */
    cluster_see(w, 1, A1, STATUS);
    cluster_see(w, 2, A1, STATUS);
    cluster_settle(w);
    assert_int_equal(gtm_conductor_unanswered_ms(w->nodes[1].conductor), 0);
    assert_int_equal(look_for(w, 1, 4), 1);
    assert_false(cluster_serves(w, 1, "a", "a1"));
}

static void a_bad_release_is_not_believed_alone_either(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    lose_vantage(w, 1);
    lose_vantage(w, 2);
    cluster_see(w, 0, A1, STATUS);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 4), 1); /* one of three is */
    assert_false(cluster_serves(w, 0, "a", "a1"));
    cluster_see(w, 0, A2, STATUS);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 6), 0);
    assert_true(cluster_serves(w, 0, "a", "a1"));
    assert_true(cluster_serves(w, 0, "a", "a2"));
    cluster_see(w, 0, A2, REFUSED); /* that is no release */
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 4), 2);
    assert_false(cluster_serves(w, 0, "a", "a2"));
}

/* To a node that starts, all failures are new; one that a verdict believed is no part of a panic.
 */
static void a_start_makes_no_panic_of_old_failures(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    cluster_see_all(w, A1, STATUS);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
    lose_vantage(w, 1);
    lose_vantage(w, 2);
    cluster_node_stop(w, 0);
    cluster_node_start(w, 0);
    cluster_see(w, 0, A1, STATUS);
    cluster_see(w, 0, A2, STATUS);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 4), 1);
    assert_false(cluster_serves(w, 0, "a", "a2"));
}

static void orders_are_no_matter_of_health(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 0);
    lose_vantage(w, 1);
    lose_vantage(w, 2);
    cluster_put(w, "override/endpoint/a/a1", "{\"state\":\"up\",\"owner\":\"x\",\"reason\":\"\"}");
    cluster_put(w, "override/endpoint/a/a2",
                "{\"state\":\"down\",\"owner\":\"x\",\"reason\":\"\"}");
    cluster_see(w, 0, A1, REFUSED);
    cluster_see(w, 0, A2, REFUSED);
    cluster_settle(w);
    assert_int_equal(look_for(w, 0, 5), 0);
    assert_true(cluster_serves(w, 0, "a", "a1"));
    assert_false(cluster_serves(w, 0, "a", "a2"));
}

/* --- a node whose own network has failed --- */

#define SILENT GTM_HEALTH_DOWN, HEALTH_RESULT_TIMEOUT

static const char *const far_from_n0[] = {A2, A3, "b/b1/m/4"}, *const near_n0[] = {A1, "b/b2/m/4"};

static void review_for(struct cluster *w, size_t node, unsigned seconds,
                       struct gtm_follower_own own)
{
    own.allowed = true;
    for (unsigned i = 0; i < seconds; i++) {
        cluster_pass(w, 1000);
        gtm_verdicts_alone(w->nodes[node].verdicts, !own.isolated);
        gtm_follower_own_checks(w->nodes[node].follower, &own);
        cluster_settle(w);
    }
}

static void miss_other_regions(struct cluster *w)
{
    for (size_t i = 0; i < sizeof(far_from_n0) / sizeof(*far_from_n0); i++)
        cluster_see(w, 0, far_from_n0[i], SILENT);
    cluster_settle(w);
}

/* Its own region's servers pass first, which once made it believe the old failures. */
static void a_node_that_was_offline_removes_nothing_at_once(void **state)
{
    struct cluster *w = *state;
    const struct gtm_follower_own isolated = {.isolated = true};
    cluster_lead(w, 1);
    miss_other_regions(w);
    for (size_t i = 0; i < sizeof(near_n0) / sizeof(*near_n0); i++)
        cluster_see(w, 0, near_n0[i], SILENT);
    cluster_settle(w);
    review_for(w, 0, 25, isolated);
    cluster_see(w, 0, A1, UP);
    cluster_settle(w);
    review_for(w, 0, 3, isolated);
    assert_true(cluster_serves(w, 0, "a", "a2") && cluster_serves(w, 0, "a", "a3"));
    cluster_see(w, 0, A2, UP);
    cluster_settle(w);
    review_for(w, 0, 3, isolated); /* a3 has really died meanwhile */
    assert_true(cluster_serves(w, 0, "a", "a2"));
    assert_false(cluster_serves(w, 0, "a", "a3"));
}

/* n0 is back, and sees a3 down. One more vote would make a quorum. */
static void assert_the_vote_waits(struct cluster *w, struct gtm_follower_own own)
{
    gtm_observer_session(w->nodes[0].observer, 7);
    cluster_see(w, 1, A3, SILENT);
    cluster_settle(w);
    review_for(w, 0, 3, own);
    assert_int_equal(cluster_health(w, 2, "a", "a3"), GTM_HEALTH_UP);
    review_for(w, 0, 3, own);
    assert_int_equal(cluster_health(w, 2, "a", "a3"), GTM_HEALTH_DOWN);
}

static void cut_off_and_return(struct cluster *w, size_t leader)
{
    cluster_lead(w, leader);
    gtm_observer_session(w->nodes[0].observer, 0);
    miss_other_regions(w);
    review_for(w, 0, 25, (struct gtm_follower_own){.isolated = true});
    assert_false(cluster_serves(w, 0, "a", "a3")); /* for all it knows, they are lost */
    assert_the_vote_waits(w, (struct gtm_follower_own){.rejoins = true});
}

static void a_node_that_was_cut_off_checks_again_before_it_votes(void **state)
{
    cut_off_and_return(*state, 1);
}

static void a_leader_that_was_cut_off_does_too(void **state)
{
    cut_off_and_return(*state, 0);
}

static void a_node_whose_connectivity_checks_failed_does_too(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 1);
    cluster_see(w, 0, A3, SILENT);
    cluster_settle(w);
    review_for(w, 0, 25, (struct gtm_follower_own){.have_canaries = true});
    assert_the_vote_waits(w,
                          (struct gtm_follower_own){.have_canaries = true, .canaries_fit = true});
}

static void a_node_that_was_frozen_does_too(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 1);
    cluster_see(w, 0, A3, REFUSED);
    cluster_settle(w);
    review_for(w, 0, 1, (struct gtm_follower_own){});
    cluster_pass(w, 25000);
    review_for(w, 0, 1, (struct gtm_follower_own){.isolated = true});
    assert_true(cluster_serves(w, 0, "a", "a3"));
    assert_the_vote_waits(w, (struct gtm_follower_own){.rejoins = true});
}

static void the_loss_of_one_region_and_of_etcd_delays_no_vote(void **state)
{
    struct cluster *w = *state;
    cluster_lead(w, 1);
    cluster_see(w, 0, A3, SILENT);
    cluster_settle(w);
    review_for(w, 0, 3, (struct gtm_follower_own){.isolated = true});
    cluster_see(w, 1, A3, SILENT);
    cluster_settle(w);
    assert_int_equal(cluster_health(w, 2, "a", "a3"), GTM_HEALTH_DOWN);
}

int main(void)
{
    gtm_log_set_sink(test_drop_line, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_a_majority_of_vantages_own_checks_decide, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(what_cannot_be_told_is_not_answered, setup, teardown),
        cmocka_unit_test_setup_teardown(vantages_that_see_it_otherwise_are_obeyed, setup, teardown),
        cmocka_unit_test_setup_teardown(unknown_is_no_verdict, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_writes_nothing_is_no_answer, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bad_release_is_not_believed_alone_either, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_start_makes_no_panic_of_old_failures, setup, teardown),
        cmocka_unit_test_setup_teardown(orders_are_no_matter_of_health, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_was_offline_removes_nothing_at_once, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_node_that_was_cut_off_checks_again_before_it_votes, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_leader_that_was_cut_off_does_too, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_whose_connectivity_checks_failed_does_too, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_node_that_was_frozen_does_too, setup, teardown),
        cmocka_unit_test_setup_teardown(the_loss_of_one_region_and_of_etcd_delays_no_vote, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
