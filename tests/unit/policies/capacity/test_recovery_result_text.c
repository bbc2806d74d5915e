/* SPDX-License-Identifier: Apache-2.0
 *
 * Recovery results, as 0.3.0 wrote them.
 */
#include "policies/capacity/recovery_result.h"
#include "tests/support/stored.h"

#define KNOWN                                                                             \
    "{'kind':'drill','region':'us','pool':'web','promised':{'survive':true,'fit':'fits'," \
    "'fullest':'eu','utilisation':0.9,'room':'hot','within_ms':0},'began':1000,"          \
    "'seen':2000,'unwatched_ms':0,'ended':false,'kept':{'fullest':'ap',"                  \
    "'utilisation':1.25,'turned_away':0,'over_ms':5,'lacked_ms':0,'lacks':true,"          \
    "'arrived':false}}"
/* 0.3.0 wrote null for a name that is empty, and reads a missing one alike. */
#define NULL_NAME "'fullest':null,"
#define UNKNOWN(name)                                                                 \
    "{'kind':'loss','region':'us','pool':'web','promised':{'survive':false,"          \
    "'fit':'unknown'," name                                                           \
    "'utilisation':null,'room':null,'within_ms':-1},'began':1000,'seen':1000,"        \
    "'unwatched_ms':7,'ended':true,'kept':{" name                                     \
    "'utilisation':null,'turned_away':null,'over_ms':0,'lacked_ms':-1,'lacks':false," \
    "'arrived':false}}"
#define RESULTS(list) "{'v':1,'receipts':[" list "]}"

static struct policy_loss_results results;

static int parse(const char *quoted)
{
    return policy_results_parse(test_stored(quoted), strlen(quoted), &results);
}

static void results_are_read_and_written_alike(void **state)
{
    assert_int_equal(parse(RESULTS(KNOWN "," UNKNOWN(NULL_NAME))), GTM_OK);
    assert_true(results.all[0].objective.tier == POLICY_HOT && results.all[1].objective.tier == -1);
    assert_true(results.all[0].measured.utilisation == 1.25 && results.all[0].seen_ms == 2000);
    assert_stored_text(policy_results_print(&results), RESULTS(KNOWN "," UNKNOWN("")));
}

static void what_cannot_be_read_is_unknown(void **state)
{
    assert_int_equal(parse(RESULTS("{'kind':'later','region':'us','pool':'web','promised':7,"
                                   "'began':1000,'seen':1000,'unwatched_ms':7,'ended':0,"
                                   "'kept':{'fullest':1,'utilisation':-2,'over_ms':0,"
                                   "'lacked_ms':253402300799001}},{'region':'us','pool':'web',"
                                   "'began':1,'seen':1,'unwatched_ms':0}")),
                     GTM_EPARSE);
    assert_stored_text(policy_results_print(&results), RESULTS(UNKNOWN("")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results_are_read_and_written_alike),
        cmocka_unit_test(what_cannot_be_read_is_unknown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
