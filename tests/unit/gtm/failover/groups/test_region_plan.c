/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether the evacuation of region r1 may begin, and its resumption and abort, in a real store.
 */
#include "gtm/failover/groups/groups.h"
#include "tests/unit/gtm/operations/orders_fixture.h"

static struct gtm_region_run run;
static struct gtm_region_gates gates;
static struct gtm_json *item;

static void new_gates(void)
{
    gtm_json_free(item);
    item = gtm_json_object();
    gtm_region_gates_init(&gates, item);
}

static struct world *start(void **state)
{
    static char name[] = "n1";
    static struct gtm_node node = {.name = name};
    static struct gtm_in_force now = {.node = &node};
    struct world *w = *state;
    boot(w, false);
    now.intent = w->intent;
    run = (struct gtm_region_run){
        .parts = {gtm_clock_system(), &now, w->store, w->state, w->ops, NULL},
        .roster.region = "r1"};
    gtm_region_prepare(&run, &repl_evacuation);
    new_gates();
    return w;
}

static void stop(struct world *w)
{
    gtm_json_free(item);
    item = NULL;
    halt(w);
}

static void on_commit(void *arg, const struct gtm_store_result *result)
{
    assert_int_equal(result->code, GTM_OK);
    on_done(arg, result->code, NULL);
}

static void begin(struct world *w)
{
    gtm_region_begin(&run, &repl_evacuation);
    assert_int_equal(gtm_region_commit(&run, NULL, on_commit, w), GTM_OK);
    run_until_done(w, 1);
}

static void a_region_has_one_operation_at_a_time(void **state)
{
    struct world *w = start(state);
    gtm_region_check_subject(&run, &gates);
    assert_false(gates.blocked);
    begin(w);
    gtm_region_check_subject(&run, &gates);
    assert_true(gates.blocked);
    assert_string_equal(gtm_json_as_str(gtm_json_pointer(item, "/blocked_by/0")), "region");
    stop(w);
}

static void only_a_parked_operation_is_resumed(void **state)
{
    struct world *w = start(state);
    struct gtm_error err = {0};
    char id[GTM_OPERATION_ID_BYTES];
    begin(w);
    memcpy(id, run.op.id, sizeof(id));
    assert_int_equal(gtm_region_resume_or_abort(&run, id, false, "me", &err), GTM_ESTATE);
    assert_int_equal(gtm_region_resume_or_abort(&run, id, true, "me", &err), GTM_OK);
    assert_int_equal(run.op.state, GTM_OPERATION_ABORTED);
    stop(w);
}

static void a_rule_that_only_waits_for_headroom_does_not_block(void **state)
{
    struct world *w = start(state);
    char name[] = "headroom";
    struct policy_ruling ruling = {&(struct gtm_rule){.name = name}, POLICY_RULE_BLOCKED, true,
                                   "too few replicas"};
    const struct gtm_order_plan plan = {.rulings = &ruling, .rulings_count = 1, .taken.policy = -1};
    gtm_region_check_override(&run, &plan, &gates);
    assert_false(gates.blocked);
    ruling.room_comes = false;
    gtm_region_check_override(&run, &plan, &gates);
    assert_true(gates.blocked);
    stop(w);
}

static void a_new_risk_needs_a_new_approval(void **state)
{
    struct world *w = start(state);
    run.status = (struct repl_move_status){.state = REPL_MOVE_DUE,
                                           .plan = {.lossless = true, .hash = "abc"}};
    gtm_region_note_risk(&run, 0, &gates);
    gtm_region_check_moves(&run, "lossless", &gates);
    assert_false(gates.blocked);
    run.status.plan.lossless = false;
    gtm_region_note_risk(&run, 0, &gates);
    assert_string_equal(run.roster.moves[0].plan, "abc");
    gtm_region_check_moves(&run, gates.hash, &gates);
    assert_false(gates.blocked);
    gtm_region_check_moves(&run, "lossless", &gates);
    assert_true(gates.blocked);
    stop(w);
}

static void groups_that_cannot_move_block_only_if_nothing_else_would_move(void **state)
{
    struct world *w = start(state);
    run.roster.count = run.tally.groups[REPL_MOVE_REFUSED] = 1;
    gtm_region_check_moves(&run, NULL, &gates);
    assert_false(gates.blocked);
    run.tally.override_set = true;
    gtm_region_check_moves(&run, NULL, &gates);
    assert_true(gates.blocked);
    stop(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_region_has_one_operation_at_a_time, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_parked_operation_is_resumed, setup, teardown),
        cmocka_unit_test_setup_teardown(a_rule_that_only_waits_for_headroom_does_not_block, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_new_risk_needs_a_new_approval, setup, teardown),
        cmocka_unit_test_setup_teardown(
            groups_that_cannot_move_block_only_if_nothing_else_would_move, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
