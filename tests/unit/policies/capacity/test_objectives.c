/* SPDX-License-Identifier: Apache-2.0
 *
 * Promises and transfer. With 1,790 requests a second in each of three regions and 100 a replica,
 * the load fills 18, the buffer makes 24, and any loss fits with 27.
 */
#include "policies/capacity/objectives.h"
#include "tests/support/loss_world.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <math.h>
#include <stdio.h>
#include <string.h>

#define NONE  "/services/0/promises/0"
#define BURST "/services/0/promises/1"
#define WARM  "/services/0/promises/2"
#define ONCE  "/services/0/promises/3"

static struct gtm_intent *intent;
static struct policy_survey *survey;
static struct policy_table_fleet fleets[3];
static struct policy_loss_results receipts;
static struct policy_table_input of;
static struct gtm_json *item;

static int end(void **state)
{
    gtm_json_free(item);
    policy_survey_unref(survey);
    gtm_intent_unref(intent);
    item = NULL;
    survey = NULL;
    intent = NULL;
    receipts.count = 0;
    return 0;
}

static void begin(const char *capacity)
{
    end(NULL);
    intent = loss_world(
        (struct loss_world){.more = capacity, .endpoint = ", capacity: {requests_per_s: 2700}"});
    survey = policy_survey_new(intent);
    for (uint16_t r = 0; r < 3; r++) {
        survey->all->sites[r].demand = 1790;
        fleets[r] = (struct policy_table_fleet){.region = r,
                                                .name = "www",
                                                .mode = "acting",
                                                .acts = true,
                                                .maximum = -1,
                                                .maximum_name = "HPA maximum",
                                                .currency = "EUR",
                                                .price = 0.1,
                                                .transfer = 0.01,
                                                .per_replica = 100};
    }
    of = (struct policy_table_input){
        .survey = survey, .pool = -1, .fleets = fleets, .fleets_count = 3};
}

static void ask(void)
{
    gtm_json_free(item);
    item = policy_objectives_json(&of, &receipts);
    assert_non_null(item);
}

static void is(const char *pointer, double value)
{
    double found = gtm_json_as_num(gtm_json_pointer(item, pointer), NAN);
    if (!(fabs(found - value) <= 0.002 * fabs(value)))
        fail_msg("%s is %g, not %g", pointer, found, value);
}

static void says(const char *pointer, const char *part)
{
    const char *text = gtm_json_as_str(gtm_json_pointer(item, pointer));
    if (!text || !strstr(text, part))
        fail_msg("%s is '%s', without '%s'", pointer, text ? text : "null", part);
}

static void is_null(const char *pointer)
{
    assert_non_null(gtm_json_pointer(item, pointer));
    assert_int_equal(gtm_json_type(gtm_json_pointer(item, pointer)), GTM_JSON_NULL);
}

static void four_promises_with_their_prices(void **state)
{
    begin(NULL);
    ask();
    is(NONE "/hot", 72);
    is(NONE "/per_month", 72 * 73);
    is(BURST "/more_per_month", 0);
    is(BURST "/regions/1/burst", 36 - 24);
    is(BURST "/regions/2/burst", 0); /* nobody has ap next */
    says(BURST "/text", "Not guaranteed");
    is(WARM "/hot", 72);
    is(WARM "/warm", 9);
    is(WARM "/warm_per_month_up_to", 9 * 73);
    says(WARM "/config", "hot_share: 60%}");
    is(ONCE "/more_per_month", 9 * 73);
    says("/services/0/in_force", "at_once");
    says("/text", "at once, which takes 81 replicas and 5913 EUR a month.");
}

static void each_line_chooses_its_promise(void **state)
{
    static const char *const words[] = {"none", "5m", "2m", "at_once"};
    char pointer[64], line[100];
    for (int p = 0; p < 4; p++) {
        begin(NULL);
        ask();
        snprintf(pointer, sizeof(pointer), "/services/0/promises/%d/config", p);
        snprintf(line, sizeof(line), "%s", gtm_json_as_str(gtm_json_pointer(item, pointer)));
        begin(line);
        fleets[1].acts = p > 0;
        ask();
        says("/services/0/in_force", words[p]);
        is(WARM "/warm", 9);
    }
    begin("capacity: {survive: any_region, hot_share: 0, tiers: {warm: 90s}}");
    ask();
    says(WARM "/title", "within 90 seconds");
    is(WARM "/more_per_month", -12 * 73);
}

static void ceilings_forbid_and_are_named(void **state)
{
    begin(NULL);
    fleets[1].maximum = 30;
    ask();
    says(BURST "/forbidden", "eu: HPA maximum 30, needed 36");
    is_null(ONCE "/forbidden");
    fleets[0].maximum = fleets[1].maximum = 25;
    ask();
    says(ONCE "/forbidden", "us: HPA maximum 25, needed 27; eu: HPA maximum 25, needed 27");
    is(ONCE "/hot", 81);
    says("/text", "a maximum forbids it");
    of.fleets_count = 1;
    for (size_t i = 1; i < 3; i++)
        survey->all->sites[i].serves = false;
    ask();
    says(ONCE "/text", "No number of replicas");
    is_null(ONCE "/forbidden");
}

static void times_are_measured_not_believed(void **state)
{
    begin("capacity: {survive: any_region, hot_share: 60%}");
    for (int r = 0; r < 3; r++) {
        ask();
        says(WARM "/shown", "never");
        fleets[r].starts[POLICY_WARM] = 4;
        fleets[r].start_ms[POLICY_WARM] = 118000 + 1000 * r;
    }
    ask();
    says(WARM "/shown", "kept");
    says(BURST "/shown", "never");
    says(ONCE "/shown", "never");
    fleets[1].start_ms[POLICY_WARM] = 200000;
    fleets[0].starts[POLICY_WARM] = 0;
    ask();
    says(WARM "/text", "Not kept: in eu, the slowest, nine of ten starts took up to 200 s");
    says("/text", "besides 9 warm ones. But the starts that were measured do not keep it");
    fleets[0].requests_fail = true;
    receipts.all[receipts.count++] = (struct policy_loss_result){
        .pool = "www", .ended = true, .objective.survive = true, .measured.lacked_ms = 3000};
    ask();
    says(BURST "/shown", "failing");
    says(ONCE "/shown", "broken");
}

static void unknown_is_not_zero(void **state)
{
    begin(NULL);
    fleets[2].price = -1;
    ask();
    is_null(ONCE "/per_month");
    is_null(ONCE "/more_per_month");
    is(ONCE "/more_replicas", 9);
    fleets[2].price = 0.1;
    snprintf(fleets[2].currency, sizeof(fleets[2].currency), "USD");
    ask();
    is_null(ONCE "/per_month");
    fleets[2].per_replica = -1;
    ask();
    says("/services/0/unknown", "the capacity of a replica in ap");
    survey->figures[2].capacity_from = POLICY_CAPACITY_ALIKE;
    ask();
    says("/text", "only as utilisation");
    survey->all->sites[1].demand = -1;
    ask();
    says("/text", "a figure of eu is missing");
    assert_null(gtm_json_pointer(item, NONE));
    of.fleets_count = 0;
    ask();
    says("/text", "it has no scaling target");
}

static void a_lost_region_changes_no_price(void **state)
{
    begin(NULL);
    survey->all->sites[0].serves = false;
    ask();
    is(ONCE "/hot", 81);
}

static void moved_users_cost_transfer(void **state)
{
    begin(NULL);
    assert_int_equal(policy_survey_evaluate(survey), GTM_OK);
    item = policy_loss_table_json(&of);
    /* Those of us go to eu, which hands on a part of all who come: of its own, too. */
    assert_true(gtm_json_as_num(gtm_json_pointer(item, "/services/0/losses/0/transfer/per_hour"),
                                0) > 17.9 * 1.2);
    says("/services/0/losses/0/transfer/currency", "EUR");
    for (size_t i = 0; i < 3; i++)
        survey->all->sites[i].demand = 500;
    fleets[0].transfer = -1;
    assert_int_equal(policy_survey_evaluate(survey), GTM_OK);
    gtm_json_free(item);
    item = policy_loss_table_json(&of);
    is("/services/0/losses/0/transfer/per_hour", 5);
    is_null("/services/0/losses/1/transfer");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(four_promises_with_their_prices),
        cmocka_unit_test(each_line_chooses_its_promise),
        cmocka_unit_test(ceilings_forbid_and_are_named),
        cmocka_unit_test(times_are_measured_not_believed),
        cmocka_unit_test(unknown_is_not_zero),
        cmocka_unit_test(a_lost_region_changes_no_price),
        cmocka_unit_test(moved_users_cost_transfer),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
