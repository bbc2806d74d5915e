/* SPDX-License-Identifier: Apache-2.0 */
#include "gtm/base/scrub.h"
#include "gtm/base/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void hosts_match_as_in_no_proxy(void **state)
{
    static const char hosts[] =
        "a.test, .b.test,*.c.test,,d.test:443,10.0.0.0/9,fd00::/7,[::2]:81,2.1";
    static const char *const inside[] = {
        "http://a.test",  "http://u:p@X.A.test.:1/", "http://b.test",      "http://x.c.test",
        "https://d.test", "http://10.127.0.1",       "http://[fc00::1]:1", "http://[::2]:81"};
    static const char *const outside[] = {
        "http://xa.test",  "http://a.test.x",  "http://a.test@x",
        "http://x/a.test", "http://d.test",    "http://10.128.0.1",
        "http://[::2]",    "http://192.0.2.1", "http://[a00::]"};
    static const char *const wrong[] = {"",         ",",   ".",  "a/8", "10.0.0.0/33", "10.*",
                                        "http://a", "a:b", "a:", "a;b", "a:99999"};
    assert_true(gtm_url_hosts_valid(hosts) && gtm_url_matches("http://192.0.2.1", "*"));
    for (size_t i = 0; i < sizeof(inside) / sizeof(inside[0]); i++)
        assert_true(gtm_url_matches(inside[i], hosts));
    for (size_t i = 0; i < sizeof(outside) / sizeof(outside[0]); i++)
        assert_false(gtm_url_matches(outside[i], hosts));
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        assert_false(gtm_url_hosts_valid(wrong[i]));
}

static void only_the_secrets_of_urls_are_hidden(void **state)
{
    static const char *const cases[][2] = {
        {"at https://u:hush@h:1/a?b=c now", "at https://u:***@h:1/a?b=c now"},
        {"http://u@corp:hu@s'h@h", "http://u@corp:***@h"},
        {"http://u:hu/s#h@h", "http://u:***@h"},
        {"https://hush@h https://hush:@h redis://:hush@h",
         "https://***@h https://***@h redis://:***@h"},
        {"[http://u:hush@a/,http://u:hush@b/]", "[http://u:***@a/,http://u:***@b/]"},
        {"'http://h/?a=1&access_token=hush&apiKey=hush'",
         "'http://h/?a=1&access_token=***&apiKey=***'"},
        {"https://hooks.slack.com/services/T/B/hush", "https://hooks.slack.com/services/***"},
        {"ssh://git@h http://h:1/a@b http://[::1]/@ a:b@c token=x ://", NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[128];
        snprintf(text, sizeof(text), "%s", cases[i][0]);
        assert_int_equal(gtm_scrub_urls(text, true) != 0, cases[i][1] != NULL);
        assert_int_equal(strlen(text), strlen(cases[i][0]));
        gtm_scrub_passwords(text);
        assert_string_equal(text, cases[i][cases[i][1] != NULL]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hosts_match_as_in_no_proxy),
        cmocka_unit_test(only_the_secrets_of_urls_are_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
