/* SPDX-License-Identifier: Apache-2.0
 *
 * HAProxy's statistics, and the signals that read them.
 */
#include "gtm/base/diag.h"
#include "gtm/model/haproxy.h"
#include "gtm/model/intent.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define HEADING "# pxname,svname,qcur,qmax,scur,smax,slim,stot,bin,a_later_column,\n"

static struct gtm_haproxy_counters counters;

static int read_rows(const char *text, const char *names_text)
{
    struct gtm_json *names = gtm_json_parse(names_text, strlen(names_text), NULL);
    struct gtm_error err = {0};
    int rc = gtm_haproxy_read(text, names, &counters, &err);
    gtm_json_free(names);
    return rc;
}

static void only_the_named_rows_count_and_other_rows_may_be_broken(void **state)
{
    static const char text[] = HEADING "app,FRONTEND,,,50,50,,5000,0,\n"
                                       "app2,BACKEND,0,0,40,40,,4000,0,\n"
                                       "www,,,,\n"
                                       "www,here2,0,0,30,30,,3000,0,\"a, b\n"
                                       "www,here,0,0,2,9,,20,0,MAINT,\n"
                                       "app,BACKEND,0,0,1,9,200,5000000000,0,\n";
    (void)state;
    assert_int_equal(read_rows(text, "[\"app\",\"www/here\"]"), GTM_OK);
    assert_true(counters.current == 3 && counters.total == 5000000020.0);
    assert_int_equal(read_rows(text, "[\"app\",\"www\"]"), GTM_ENOTFOUND);
}

static void a_page_that_is_empty_cut_off_or_html_gives_no_counters(void **state)
{
    static const char *const texts[] = {"",
                                        "<html>",
                                        HEADING,
                                        HEADING "app,BACKEND,0,0,0",
                                        HEADING "app,BACKEND,0,0,0,9,200,12",
                                        HEADING "app,BACKEND,,,,,,,,\n",
                                        HEADING "app,BACKEND,0\n0,0,0,0,0,0,0,0,\n",
                                        HEADING "app,BACKEND,0,0,-1,9,200,1,\n"};
    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        assert_int_not_equal(read_rows(texts[i], "[\"app\"]"), GTM_OK);
}

static void latency_is_weighted_by_the_new_requests_of_each_row(void **state)
{
#define TEN ",,,,,,,,,,"
#define ROW(name, stot, times) \
    name ",0,0,0,9,," stot TEN TEN TEN TEN ",,,,,,,,,\"a, b\",," times ",\n"
    static const char names[] = "[\"a\",\"b/s\"]";
    struct gtm_haproxy_results results;
    (void)state;
    assert_int_equal(
        read_rows(HEADING ROW("a,BACKEND", "0", "0,0,0") ROW("b,s", "90", "0,0,0"), names), GTM_OK);
    const struct gtm_haproxy_counters before = counters;
    assert_int_equal(
        read_rows(HEADING ROW("a,BACKEND", "3", "1,2,7") ROW("b,s", "91", "0,0,50"), names),
        GTM_OK);
    assert_true(gtm_haproxy_compare(&before, &counters, &results));
    assert_true(results.timed == 4 && results.time_ms == 80 && results.failed == 0);
    /* The sum has risen, but one row shows the reload. */
    assert_int_equal(
        read_rows(HEADING ROW("a,BACKEND", "99", "0,0,0") ROW("b,s", "1", "0,0,0"), names), GTM_OK);
    assert_false(gtm_haproxy_compare(&before, &counters, &results));
}

static struct gtm_intent *with_signal(const char *keys)
{
    char text[400];
    struct gtm_diags diags = {0};
    snprintf(text, sizeof(text), "regions: [{name: eu}]\nsignals: [{name: s, %s}]", keys);
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    gtm_diags_fini(&diags);
    return intent;
}

static void wrong_signals_are_refused(void **state)
{
#define GOOD "haproxy: {backends: app, stats: {eu: 'http://192.0.2.1/stats'}}"
    static const char *const wrong[] = {
        "haproxy: {backends: [], stats: {eu: 'http://192.0.2.1/'}}",
        "haproxy: {backends: app}",
        "haproxy: {backends: app, stats: {eu: []}}",
        "haproxy: {backends: app, stats: {us: 'http://192.0.2.1/'}}",
        "haproxy: {backends: app, stats: {eu: '192.0.2.1:8404'}}",
        "haproxy: {backends: app, stats: {eu: ['http://192.0.2.1/', 'http://a:b@192.0.2.2/']}}",
        GOOD ", query: up",
        GOOD ", user: gtm",
        GOOD ", prometheus: 'http://192.0.2.1', query: up"};
    struct gtm_intent *next = with_signal(GOOD);
    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_null(with_signal(wrong[i]));
    assert_non_null(next);
    gtm_intent_unref(next);
    next = with_signal("haproxy: {backends: a, stats: {eu: 'http://a/'}, hard_stop_after: 1h}");
    assert_non_null(next);
    gtm_intent_unref(next);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_named_rows_count_and_other_rows_may_be_broken),
        cmocka_unit_test(a_page_that_is_empty_cut_off_or_html_gives_no_counters),
        cmocka_unit_test(latency_is_weighted_by_the_new_requests_of_each_row),
        cmocka_unit_test(wrong_signals_are_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
