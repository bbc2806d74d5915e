/* SPDX-License-Identifier: Apache-2.0
 *
 * The four parts joined: another intent comes to all of them or, while there is no memory for it,
 * to none that decides; a node without the role health says nothing and follows all the same.
 */
#include "gtm/base/log.h"
#include "tests/support/parse.h"
#include "tests/unit/gtm/traffic/verdicts/conductor_fixture.h"

#include <string.h>

/* Pool `a` has another index, and there are more of them. */
static const char more_text[] = "regions:\n"
                                "  - {name: r1, location: [1, 1]}\n"
                                "  - {name: r2, location: [2, 2]}\n"
                                "  - {name: r3, location: [3, 3]}\n"
                                "monitors:\n"
                                "  - {name: m, kind: tcp, port: 80, interval: 1s}\n"
                                "pools:\n"
                                "  - name: x\n"
                                "    monitors: [m]\n"
                                "    endpoints: [{name: x1, region: r1, addresses: [192.0.2.8]}]\n"
                                "  - name: y\n"
                                "    monitors: [m]\n"
                                "    endpoints: [{name: y1, region: r1, addresses: [192.0.2.9]}]\n"
                                "  - name: a\n"
                                "    monitors: [m]\n"
                                "    flap: {half_life: 0s}\n"
                                "    endpoints:\n"
                                "      - {name: a1, region: r1, addresses: [192.0.2.1]}\n"
                                "      - {name: a2, region: r2, addresses: [192.0.2.2]}\n"
                                "      - {name: a3, region: r3, addresses: [192.0.2.3]}\n";

/* As an install does; the n-th allocation that the verdicts need fails. */
static int take(struct cluster_node *n, const struct gtm_intent *intent, uint64_t fails)
{
    struct gtm_state_next *next = gtm_state_prepare(n->state, intent);
    assert_non_null(next);
    gtm_state_commit(n->state, next);
    gtm_verdicts_intent(n->verdicts, 2);
    gtm_mem_fail_at(fails, 0);
    gtm_verdicts__take_intent(n->verdicts, false);
    gtm_mem_fail_at(0, 0);
    return n->verdicts->failed ? GTM_ENOMEM : 0;
}

static void without_memory_for_an_intent_nothing_is_decided(void **state)
{
    struct cluster *w = *state;
    struct cluster_node *n = &w->nodes[0];
    struct gtm_intent *more = cluster_parse(more_text);
    cluster_lead(w, 0);
    const uint64_t fails[] = {1, 2, 5, 1};
    for (size_t i = 0; i < sizeof(fails) / sizeof(*fails); i++) {
        assert_int_equal(take(n, more, 0), 0);
        assert_non_null(gtm_conductor_pipeline(n->conductor));
        if (i == 3) /* the table has it: the first allocation is the conductor's */
            assert_int_equal(gtm_quorum_table_intent(n->table, w->intent), 0);
        assert_int_equal(take(n, w->intent, fails[i]), GTM_ENOMEM);
        assert_int_equal(gtm_quorum_table_judges_by(n->table, w->intent), i == 3);
        assert_null(gtm_conductor_pipeline(n->conductor));
        gtm_verdicts_second(n->verdicts, NULL);
        assert_non_null(gtm_conductor_pipeline(n->conductor));
    }
    assert_int_equal(take(n, more, 1), GTM_ENOMEM);
    cluster_see(w, 1, A1, REFUSED);
    cluster_see(w, 2, A1, REFUSED);
    cluster_settle(w); /* the table tells of its own `a`, which is another pool here */
    assert_int_equal(cluster_health(w, 1, "a", "a1"), GTM_HEALTH_UP);
    gtm_verdicts_second(n->verdicts, NULL);
    cluster_settle(w);
    assert_int_equal(cluster_health(w, 1, "a", "a1"), GTM_HEALTH_DOWN); /* by n0's verdict */
    assert_int_equal(take(n, w->intent, 0), 0);
    cluster_settle(w);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
    everywhere(w, "a", "a2", GTM_HEALTH_UP);
    gtm_intent_unref(more);
}

static void who_does_not_observe_follows(void **state)
{
    struct cluster *w = *state;
    struct cluster_node *n = &w->nodes[2];
    gtm_verdicts_free(n->verdicts);
    n->verdicts = gtm_verdicts_new(&(struct gtm_verdicts_opts){.loop = w->loop,
                                                               .clock = &w->clock.clock,
                                                               .common = &w->clock.clock,
                                                               .store = w->store,
                                                               .events = n->events,
                                                               .state = n->state,
                                                               .node = "n2",
                                                               .region = "r3",
                                                               .lead = gtm_lead_alone});
    assert_non_null(n->verdicts);
    n->observer = NULL;
    n->table = n->verdicts->table;
    n->conductor = n->verdicts->conductor;
    n->follower = n->verdicts->follower;
    gtm_verdicts_intent(n->verdicts, 1);
    gtm_verdicts_session(n->verdicts, 5);
    cluster_put(w, "obs/n2/a", NULL);
    cluster_lead(w, 0);
    assert_int_equal(gtm_verdicts_view_fence(n->verdicts), w->nodes[0].guard);
    cluster_see_all(w, A1, REFUSED); /* n2's own word goes nowhere */
    gtm_verdicts_observed(n->verdicts, 0);
    cluster_settle(w);
    everywhere(w, "a", "a1", GTM_HEALTH_DOWN);
    assert_null(cluster_get(w, "obs/n2/a"));
}

int main(void)
{
    gtm_log_set_sink(test_drop_line, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_memory_for_an_intent_nothing_is_decided, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(who_does_not_observe_follows, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
