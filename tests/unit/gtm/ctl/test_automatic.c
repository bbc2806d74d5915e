/* SPDX-License-Identifier: Apache-2.0
 *
 * What an adoption adds to the operator's file, in each style of YAML.
 */
#include "gtm/ctl/failover/automatic.h"

#include "gtm/base/mem.h"
#include "tests/support/unit.h"

#include <string.h>

#define REGIONS "regions: [{name: us}, {name: eu}, {name: ap}]\n"
#define PAIR \
    "[{name: a, region: us, addresses: 192.0.2.1}, {name: b, region: eu, addresses: 192.0.2.2}"
#define THREE PAIR ", {name: c, region: ap, addresses: 192.0.2.3}]"
#define FLOW  REGIONS "groups: [{name: g, driver: postgresql, mode: synchronous, "

static char *edit(const char *head, const char *tail)
{
    char *text = gtm_asprintf("%s%s", head, tail);
    char *edited = ctl_with_automatic_failover("c.yaml", text, strlen(text), "g");
    gtm_free(text);
    return edited;
}

static void adds(const char *head, const char *added, const char *tail)
{
    char *edited = edit(head, tail), *expected = gtm_asprintf("%s%s%s", head, added, tail);
    assert_non_null(edited);
    assert_string_equal(edited, expected);
    gtm_free(edited);
    gtm_free(expected);
}

static void the_style_and_the_comments_stay(void **state)
{
    adds(REGIONS "groups:\n- name: g # Zürich\n  driver: mysql\n  mode: synchronous\n  ",
         "failover: {mode: auto}\n  ", "members: " THREE "\n");
    adds(REGIONS "groups:\r\n  - ", "failover: {mode: auto}\r\n    ",
         "members: " THREE "\r\n    name: g\r\n    driver: mariadb\r\n    mode: synchronous\r\n");
    adds(FLOW, "failover: {mode: auto}, ", "members: " THREE "}]");
    adds(FLOW, "\"failover\": {\"mode\": \"auto\"}, ", "\"members\": " THREE "}]");
    adds(FLOW "failover: {", "mode: auto, ", "after: 5s}, members: " THREE "}]");
    adds(REGIONS "groups:\n- name: g\n  driver: postgresql\n  mode: synchronous\n  failover:\n    ",
         "mode: auto\n    ", "after: 5s\n  members: " THREE "\n");
    adds(FLOW "sync: {when_no_voter: continue}, ", "failover: {mode: auto}, ",
         "members: " PAIR "]}]");
}

static void a_choice_of_the_operator_stays(void **state)
{
    assert_null(edit(FLOW, "failover: {mode: approve}, members: " THREE "}]"));
    assert_null(edit(FLOW, "failover: {mode: manual}, members: " THREE "}]"));
    assert_null(edit(REGIONS, "groups: [{name: other, driver: postgresql, mode: synchronous, "
                              "members: " THREE "}]"));
}

static void nothing_is_added_that_could_lose_a_write_or_cannot_work(void **state)
{
    assert_null(edit(FLOW, "targets: {rpo: 5s}, members: " THREE "}]"));
    assert_null(edit(FLOW, "members: " PAIR "]}]"));
    assert_null(edit(REGIONS, "groups: [{name: g, driver: postgresql, mode: asynchronous, "
                              "members: " THREE "}]"));
    assert_null(edit("regions: [{name: us}, {name: eu}]\n",
                     "groups: [{name: g, driver: postgresql, mode: synchronous, "
                     "sync: {when_no_voter: continue}, members: " PAIR "]}]"));
    assert_null(edit(FLOW, "members: ["));
    assert_null(edit("", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_style_and_the_comments_stay),
        cmocka_unit_test(a_choice_of_the_operator_stays),
        cmocka_unit_test(nothing_is_added_that_could_lose_a_write_or_cannot_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
