/* SPDX-License-Identifier: Apache-2.0
 *
 * Which answers of Prometheus and its relatives are whole.
 */
#include "gtm/model/prometheus.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static char why[GTM_PROMETHEUS_WHY_BYTES];

static bool is_believed(const char *more)
{
    struct gtm_prometheus_answer answer;
    char body[400];
    snprintf(
        body, sizeof(body),
        "{\"status\":\"success\",%s,\"data\":{\"resultType\":\"scalar\",\"result\":[1,\"4\"]}}",
        more);
    bool is = gtm_prometheus_read(200, body, strlen(body), false, &answer, why);
    gtm_json_free(answer.root);
    return is;
}

static void a_partial_answer_is_unknown_and_a_remark_on_the_query_is_not(void **state)
{
    assert_true(is_believed("\"isPartial\":false,\"warnings\":[]"));
    assert_true(is_believed("\"warnings\":[\"PromQL info: no counter\"],\"infos\":[\"x\"]"));
    assert_false(is_believed("\"isPartial\":true"));
    assert_false(is_believed("\"warnings\":[\"PromQL warning: x\",\"store-2 is away\"]"));
    assert_string_equal(why, "the answer may be partial: store-2 is away");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_partial_answer_is_unknown_and_a_remark_on_the_query_is_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
