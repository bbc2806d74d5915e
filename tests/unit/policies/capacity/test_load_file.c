/* SPDX-License-Identifier: Apache-2.0
 *
 * Load files: the forms in which they are saved, and each fault with its line.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/load_file.h"
#include "tests/support/loss_world.h"

// clang-format off
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
// clang-format on
#include <string.h>

static struct policy_load *parse(const struct gtm_intent *intent, int pool, const char *text)
{
    struct gtm_diags diags = {0};
    struct policy_load *load = policy_load_parse(intent, pool, "f", text, strlen(text), &diags);
    if (!load)
        fail_msg("%s: %s", text, diags.items[0].text);
    gtm_diags_fini(&diags);
    return load;
}

static void all_forms_read_alike(void **state)
{
    static const char *const forms[] = {
        "region,requests_per_s,utilisation\nus,1234.5,0.62\neu,80,\n",
        "\xef\xbb\xbfsep=;\r\nRegion;Requests per s;Load\r\nEU;80;n/a\r\nus;1.234,5;62 %\r\n;;\r\n",
        "Load, as of May\n\nnote\tutilization\tregion\trps\n\"a, b\"\t62%\tus-east-1\t1 "
        "234.5\n\t\teu\t8e1",
        "region,value,load\n# "
        "us\nus,\"1,234.5\",.62\nregion,value,load\neu,80,NaN\nap,,\nTotal,1314.5,\n"};
    struct gtm_intent *intent = loss_world((struct loss_world){0});
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        struct policy_load *load = parse(intent, -1, forms[i]);
        const struct policy_load_row *us = &load->rows[0], *eu = &load->rows[1];
        assert_int_equal(load->count, 2);
        assert_true(load->by_region && !load->timed && us->region == 0 && eu->region == 1);
        assert_true(us->requests_per_s == 1234.5 && us->utilisation == 0.62 && us->capacity < 0);
        assert_true(eu->requests_per_s == 80 && eu->utilisation < 0 && eu->pool == 0);
        policy_load_free(load);
    }
    gtm_intent_unref(intent);
}

static void a_plain_series_is_sorted_and_its_gaps_are_no_zeros(void **state)
{
    struct policy_load *load =
        parse(NULL, -1,
              "timestamp,value\n2026-03-01 00:10:00,7\n2026-03-01 00:05:00,\n"
              "2026-03-01 00:00:00,0\nTotal,7\n");
    assert_int_equal(load->count, 2);
    assert_int_equal(load->rows[1].at_ms - load->rows[0].at_ms, 600000);
    assert_true(load->rows[0].requests_per_s == 0 && load->rows[1].requests_per_s == 7);
    assert_int_equal(load->rows[0].region, -1);
    policy_load_free(load);
}

static void faults_have_their_line(void **state)
{
    static const struct {
        const char *text, *why;
        unsigned line;
    } cases[] = {{"", "empty", 1},
                 {"PK\3\4", "workbook", 0},
                 {"us,5\n", "names the columns", 1},
                 {"region,rps\n", "no figure", 1},
                 {"rps\n5\n", "region or time", 1},
                 {"region,rps,RPS\nap,1,2\n", "two columns", 1},
                 {"time,load\n2026-03-01,1\n", "add a column region", 1},
                 {"region,rps\nap,1\n\napp,2\n", "did you mean \"ap\"", 4},
                 {"region,rps\nus,1\n", "add a column pool", 2},
                 {"pool,region,rps\napi,ap,1\n", "no endpoint in ap", 2},
                 {"pool,region,rps\nshop,ap,1\n", "no pool", 2},
                 {"region,rps\nap,-1\n", "not from 0", 2},
                 {"region,rps\nap,inf\n", "no number", 2},
                 {"region;rps\nap;1.500\n", "thousands", 2},
                 {"region,rps\nap,1,500\n", "in quotes", 2},
                 {"region,rps,load\nap,15", "cut off", 2},
                 {"region,rps\nap,\"15\n", "cut off", 2},
                 {"region,load\nap,62\n", "no utilisation", 2},
                 {"region,rps\nap,1\nap,2\n", "line 2 is of the same region", 3},
                 {"time,region,rps\n01/02/2026,ap,1\n", "one meaning", 2}};
    struct gtm_intent *intent = loss_world((struct loss_world){.api = true});
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_diags diags = {0};
        assert_null(
            policy_load_parse(intent, -1, "f", cases[i].text, strlen(cases[i].text), &diags));
        if (!strstr(diags.items[0].text, cases[i].why) || diags.items[0].line != cases[i].line)
            fail_msg("%s: %u: %s", cases[i].text, diags.items[0].line, diags.items[0].text);
        gtm_diags_fini(&diags);
    }
    struct policy_load *load = parse(intent, 1, "pool,region,rps\n,us,1\nwww,us,2\n");
    assert_true(load->rows[1].pool == 1 && load->rows[1].requests_per_s == 1);
    policy_load_free(load);
    gtm_intent_unref(intent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_forms_read_alike),
        cmocka_unit_test(a_plain_series_is_sorted_and_its_gaps_are_no_zeros),
        cmocka_unit_test(faults_have_their_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
