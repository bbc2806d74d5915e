/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys of a runbook's step verify.
 */
#include "gtm/base/diag.h"
#include "gtm/model/intent.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct gtm_intent *with_step(const char *keys, const char *to)
{
    char text[800];
    struct gtm_diags diags = {0};
    snprintf(text, sizeof(text),
             "regions: [{name: eu}, {name: us}]\n"
             "signals: [{name: lag}]\n"
             "groups: [{name: db, driver: postgresql, mode: asynchronous, members: [{name: a, "
             "region: eu, addresses: [192.0.2.1], dsn: "
             "host=192.0.2.1}, {name: b, region: us, addresses: [192.0.2.2], dsn: "
             "host=192.0.2.2}]}]\n"
             "plans: [{name: p, parameters: [to], evaluate: [{to: %s}], steps: [{name: s, %s}]}]",
             to, keys);
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    gtm_diags_fini(&diags);
    return intent;
}

static void a_step_that_would_check_less_than_it_says_is_refused(void **state)
{
    static const char *const wrong[] = {"verify: {signal: lag}",
                                        "verify: {signal: lag, max_lag: 0s}",
                                        "verify: {signal: log, max_lag: 5m}",
                                        "verify: {signal: lag, to: asia, max_lag: 5m}",
                                        "verify: {signal: lag, groups: [db], max_lag: 5m}",
                                        "verify: {groups: [db], to: us}",
                                        "verify: {max_lag: 5m}"};
    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_null(with_step(wrong[i], "us"));
    assert_null(with_step("verify: {signal: lag, to: $to, max_lag: 5m}", "asia"));
}

static void a_step_verifies_groups_or_a_signal(void **state)
{
    struct gtm_intent *groups = with_step("verify: {groups: [db]}", "us");
    struct gtm_intent *signal = with_step("verify: {signal: lag, to: $to, max_lag: 5m}", "us");
    (void)state;
    assert_non_null(groups);
    assert_non_null(signal);
    gtm_intent_unref(groups);
    gtm_intent_unref(signal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_that_would_check_less_than_it_says_is_refused),
        cmocka_unit_test(a_step_verifies_groups_or_a_signal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
