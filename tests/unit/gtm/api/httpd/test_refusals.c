/* SPDX-License-Identifier: Apache-2.0
 *
 * Lines about who was refused: one a minute for each, few for all, and none is forgotten.
 */
#include "gtm/api/httpd/refusals.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static unsigned lines;
static char last[1024];

static void on_line(void *ctx, const char *line)
{
    (void)ctx;
    lines++;
    snprintf(last, sizeof(last), "%s", line);
}

static struct gtm_refusals refusals;

static void refuse(uint64_t now_ms, const char *who, const char *from, const char *kind)
{
    gtm_refusals_log(&refusals, now_ms,
                     &(struct gtm_refused){"api", who, from, "PUT /x", kind, "needs role admin"});
}

static int setup(void **state)
{
    (void)state;
    refusals = (struct gtm_refusals){0};
    lines = 0;
    gtm_log_set_sink(on_line, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    gtm_log_set_sink(NULL, NULL);
    return 0;
}

static void one_a_minute_for_each(void **state)
{
    for (int i = 0; i < 20; i++)
        refuse(1000, "mallory", "192.0.2.1", "/x");
    assert_int_equal(lines, 1);
    assert_non_null(strstr(last, "\"who\":\"mallory\",\"from\":\"192.0.2.1\",\"what\":\"PUT /x\""));
    refuse(1000, "mallory", "192.0.2.2", "/x");
    refuse(1000, "mallory", "192.0.2.1", "/y");
    refuse(1000, "trudy", "192.0.2.1", "/x");
    assert_int_equal(lines, 4);
    refuse(60999, "mallory", "192.0.2.1", "/x");
    assert_int_equal(lines, 4);
    refuse(61000, "mallory", "192.0.2.1", "/x");
    assert_int_equal(lines, 5);
    assert_non_null(strstr(last, "\"again\":20,"));
}

static void a_crowd_does_not_fill_the_log(void **state)
{
    char who[32];
    for (unsigned i = 0; i < 10000; i++) {
        snprintf(who, sizeof(who), "u%u", i);
        refuse(1000, who, "192.0.2.1", "/x");
    }
    assert_int_equal(lines, GTM_REFUSALS_LOGGED);
    refuse(62000, "mallory", "192.0.2.1", "/x"); /* its places are free again */
    assert_int_equal(lines, GTM_REFUSALS_LOGGED + 1);
    assert_non_null(strstr(last, "\"others\":9872}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_a_minute_for_each, setup, teardown),
        cmocka_unit_test_setup_teardown(a_crowd_does_not_fill_the_log, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
