/* SPDX-License-Identifier: Apache-2.0
 *
 * An operator's command for a shift that is under way.
 */
#include "tests/unit/gtm/operations/orders_fixture.h"

static void a_hold_keeps_the_shift_where_it_is(void **state)
{
    static const char begun[] = "{\"state\":\"shift\",\"owner\":\"root\",\"since_ms\":1000,"
                                "\"steps\":\"10,50,100\",\"done\":2,\"pause_ms\":2000}";
    struct world *w = *state;
    struct gtm_order_change change = {.key = "shift/r2", .put.owner = "ann"};
    struct gtm_operation op = {.from = "r2"};
    char key[GTM_ORDER_KEY_BYTES];
    boot(w, false);
    assert_false(gtm_operations_continue_shift(gtm_state_facts(w->state), true, &change));
    assert_int_equal(gtm_state_order(w->state, change.key, begun, strlen(begun)), GTM_OK);
    const struct gtm_facts *facts = gtm_state_facts(w->state);
    assert_true(gtm_operations_continue_shift(facts, true, &change));
    assert_true(change.put.shift.held);
    assert_int_equal(change.put.shift.done, 2);
    assert_int_equal(change.put.since_ms, 1000);
    assert_string_equal(change.put.shift_why, "held by ann");

    assert_null(gtm_operations_shift_of(facts, &op, key)); /* it has the id of another shift */
    gtm_operations_shift_id(key, &change.put, op.id);
    assert_ptr_equal(gtm_operations_shift_of(facts, &op, key), in_force(w, "shift/r2"));
    halt(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_hold_keeps_the_shift_where_it_is, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
