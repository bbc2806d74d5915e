/* SPDX-License-Identifier: Apache-2.0
 *
 * Who has sent a request, and the headers of browsers.
 */
#include "gtm/base/browser.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define HOST "gtm1.example.com:8443"
#define OWN  "https://" HOST

static void test_senders(void **state)
{
    (void)state;
    static const struct {
        const char *origin, *site, *page;
        bool reads;
        enum gtm_sender is;
    } cases[] = {
        {NULL, NULL, NULL, false, GTM_SENDER_PROGRAM},
        {NULL, NULL, "gtmctl", false, GTM_SENDER_PAGE},
        {NULL, "same-origin", "1", true, GTM_SENDER_PAGE},
        {OWN, NULL, "1", false, GTM_SENDER_PAGE},
        {"https://GTM1.example.com:8443", "same-origin", "", false, GTM_SENDER_PAGE},
        {"null", "same-origin", "1", false, GTM_SENDER_PAGE},
        {NULL, "none", NULL, true, GTM_SENDER_PERSON},
        {NULL, "none", NULL, false, GTM_SENDER_UNMARKED},
        {NULL, "same-origin", NULL, true, GTM_SENDER_UNMARKED},
        {OWN, NULL, NULL, false, GTM_SENDER_UNMARKED},
        {"null", NULL, "1", false, GTM_SENDER_OTHER_SITE},
        {"null", "none", "1", false, GTM_SENDER_OTHER_SITE},
        {"", NULL, "1", false, GTM_SENDER_OTHER_SITE},
        {"http://" HOST, NULL, "1", false, GTM_SENDER_OTHER_SITE},
        {OWN "0", NULL, "1", false, GTM_SENDER_OTHER_SITE},
        {"https://gtm1.example.com", "same-origin", "1", false, GTM_SENDER_OTHER_SITE},
        {OWN, "same-site", "1", false, GTM_SENDER_OTHER_SITE},
        {NULL, "cross-site", NULL, true, GTM_SENDER_OTHER_SITE},
        {NULL, "", NULL, true, GTM_SENDER_OTHER_SITE},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct gtm_browser_request request = {
            HOST, cases[i].origin, cases[i].site, cases[i].page, true, cases[i].reads};
        if (gtm_browser_sender(&request) != cases[i].is)
            fail_msg("case %zu is %d", i, gtm_browser_sender(&request));
        assert_int_equal(gtm_browser_refusal(cases[i].is) != NULL,
                         cases[i].is >= GTM_SENDER_UNMARKED);
    }
    const struct gtm_browser_request no_host = {.origin = "http://", .page = "1"};
    assert_int_equal(gtm_browser_sender(&no_host), GTM_SENDER_OTHER_SITE);
}

static void test_loopback(void **state)
{
    (void)state;
    static const char *const yes[] = {"127.0.0.1:8080", "LocalHost:1", "[::1]:80", "localhost"};
    static const char *const no[] = {NULL,
                                     "",
                                     "127.0.0.1.example.com",
                                     "127.0.0.10:80",
                                     "localhost:",
                                     "localhost:80@example.com",
                                     "a.localhost:80",
                                     "example.com"};
    for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++)
        assert_true(gtm_browser_is_loopback(yes[i]));
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++)
        assert_false(gtm_browser_is_loopback(no[i]));
}

static void test_cookies(void **state)
{
    (void)state;
    static const char *const no[] = {NULL,     "",        ";; ;",    "gtm",
                                     "xgtm=1", "gtm-1=1", "a=gtm=1", "gtm=1234"};
    char value[4];
    assert_true(gtm_browser_cookie("gtm-1=a; b;gtm=123; gtm=4", "gtm", value, sizeof(value)));
    assert_string_equal(value, "123");
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++)
        assert_false(gtm_browser_cookie(no[i], "gtm", value, sizeof(value)));
}

static void test_gzip(void **state)
{
    (void)state;
    static const char *const yes[] = {"gzip", "br, GZIP, zstd", "gzip;q=0.05", "br;q=0,gzip ; q=1"};
    static const char *const no[] = {
        NULL, "", ",", "br", "gzipped", "gzip;q=0", "gzip; q=0.000, br", "gzip;q="};
    for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++)
        assert_true(gtm_browser_accepts(yes[i], "gzip"));
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++)
        assert_false(gtm_browser_accepts(no[i], "gzip"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_senders),
        cmocka_unit_test(test_loopback),
        cmocka_unit_test(test_cookies),
        cmocka_unit_test(test_gzip),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
