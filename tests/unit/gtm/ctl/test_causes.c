/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems under their causes, also from a gtmd that tells none, or nonsense.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/ctl/monitoring/causes.h"

#include <string.h>

/* text: JSON with ' for ". wanted: the details, each with a ';'. */
static void assert_rows(const char *text, const char *wanted)
{
    struct gtm_buf json = {0}, details = {0};
    for (const char *c = text; *c; c++)
        gtm_buf_addc(&json, *c == '\'' ? '"' : *c);
    struct gtm_json *problems = gtm_json_parse(json.data, json.len, NULL);
    struct gtm_json *rows = ctl_under_causes(problems);
    for (const struct gtm_json *row = gtm_json_first(rows); row; row = gtm_json_next(row))
        gtm_buf_addf(&details, "%s;", gtm_json_str(row, "detail", ""));
    assert_string_equal(details.data, wanted);
    gtm_json_free(rows);
    gtm_json_free(problems);
    gtm_buf_fini(&json);
    gtm_buf_fini(&details);
}

static void what_follows_comes_after_its_cause(void **state)
{
    assert_rows("[{'name':'U','detail':'u','because_of':{'name':'R','subject':'eu'}},"
                "{'name':'R','subject':'ap','detail':'ap','because_of':null},"
                "{'name':'R','subject':'eu','detail':'eu','title':'eu is out'},"
                "{'name':'Z','detail':'z'},"
                "{'name':'P','detail':'p','because_of':{'name':'R','subject':'eu'}}]",
                "ap;eu;because eu is out: u;because eu is out: p;z;");
}

static void none_is_lost(void **state)
{
    assert_rows("[{'name':'A','detail':'a','because_of':{'name':'B'}},"
                "{'name':'B','detail':'b','because_of':{'name':'A'}},"
                "{'name':'C','detail':'c','because_of':{'name':'Gone'}},"
                "{'name':'D','detail':'d','because_of':7}]",
                "a;b;c;d;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_follows_comes_after_its_cause),
        cmocka_unit_test(none_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
