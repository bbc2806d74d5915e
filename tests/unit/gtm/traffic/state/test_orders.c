/* SPDX-License-Identifier: Apache-2.0
 *
 * The text of an override, as 0.3.0 wrote it.
 */
#include "gtm/traffic/state/facts.h"
#include "tests/support/stored.h"

#define SHIFT(done, pause)                                                                 \
    "{'state':'shift','owner':'ana','reason':'','since_ms':5,'until_ms':0,'steps':'10,50," \
    "100','done':" done ",'pause_ms':" pause                                               \
    ",'step_ms':6,'held':true,'held_why':'errors','unwell':2}"

static struct gtm_order order;

static int parse(const char *quoted)
{
    return gtm_order_parse(test_stored(quoted), strlen(quoted), &order);
}

static void overrides_are_read_and_written_alike(void **state)
{
    const char *const texts[] = {"{'state':'paused','owner':'','reason':'','since_ms':0,"
                                 "'until_ms':0}",
                                 "{'state':'drain','owner':'ana','reason':'fire','since_ms':5,"
                                 "'until_ms':9,'over_ms':60000,'rules':'a,b',"
                                 "'emergency':'000000000000001-0123456789ab'}",
                                 SHIFT("0", "0"), SHIFT("2", "30000")};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_int_equal(parse(texts[i]), GTM_OK);
        assert_stored_text(gtm_order_print(&order), texts[i]);
    }
    assert_true(order.saved && order.since_ms == 5 && order.shift_unwell == 2);
    assert_true(order.shift.done == 2 && order.shift.since_ms == 6 && order.shift.held);
}

static void a_drain_holds_whatever_else_is_damaged(void **state)
{
    assert_int_equal(parse("{'state':'drain','owner':1,'reason':[],'until_ms':'soon'}"), GTM_OK);
    assert_true(order.admin == GTM_ADMIN_DRAIN && !order.until_ms && !order.reason[0]);
    assert_string_equal(order.owner, "unknown");
    assert_int_equal(parse(SHIFT("4", "0")), GTM_ECORRUPT);
    assert_int_equal(parse(SHIFT("1", "-1")), GTM_ECORRUPT);
    assert_int_equal(parse(SHIFT("null", "0")), GTM_ECORRUPT);
    assert_int_equal(parse("{'state':'auto'}"), GTM_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overrides_are_read_and_written_alike),
        cmocka_unit_test(a_drain_holds_whatever_else_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
