/* SPDX-License-Identifier: Apache-2.0
 *
 * Who goes elsewhere by IPv6 is said beforehand, one line a policy.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/buf.h"
#include "gtm/model/intent.h"

#include <stdio.h>
#include <string.h>

#define REMEDY "; to fix that, add an IPv6 address there, or use names without AAAA in their types"

/* us and eu have both families, ap and sa only IPv4. */
static const char regions[] =
    "regions: [{name: us, location: [39, -77]}, {name: eu, location: [53, -6]},\n"
    "          {name: ap, location: [1, 104]}, {name: sa, location: [-23, -46]}]\n"
    "pools:\n"
    "  - name: web\n"
    "    endpoints:\n"
    "      - {name: a, region: us, addresses: [192.0.2.1, \"2001:db8::1\"]}\n"
    "      - {name: b, region: eu, addresses: [192.0.2.2, \"2001:db8::2\"]}\n"
    "      - {name: c, region: ap, addresses: [192.0.2.3]}\n"
    "      - {name: d, region: sa, addresses: [192.0.2.4]}\n"
    "  - name: four\n"
    "    endpoints: [{name: e, region: us, addresses: [192.0.2.5]}]\n"
    "policies:\n";

/* The warnings that speak of IPv6, each ended by a line break; static storage. */
static const char *warned(const char *policies, const char *names)
{
    static char out[8192];
    struct gtm_buf text = {0};
    struct gtm_diags diags = {0};
    size_t len = 0;
    gtm_buf_addf(&text, "%s%szones: [{name: example.com, file: z, names: [%s]}]\n", regions,
                 policies, names);
    struct gtm_intent *intent = gtm_intent_parse("c.yaml", text.data, text.len, &diags);
    if (diags.errors)
        gtm_diags_print(&diags, stderr);
    assert_non_null(intent);
    out[0] = '\0';
    for (size_t i = 0; i < diags.count; i++)
        if (strstr(diags.items[i].text, "IPv6"))
            len += (size_t)snprintf(out + len, sizeof(out) - len, "%s\n", diags.items[i].text);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    gtm_buf_fini(&text);
    return out;
}

static void each_kind_of_steering_says_where_they_go(void **state)
{
    static const struct {
        const char *policy, *want;
    } rows[] = {
        {"  - {name: p, pool: web, steer: nearest}\n",
         "policy 'p': region 'ap' (and 1 more) has no IPv6 address in pool 'web': even while it is "
         "healthy, its users go by IPv6 to 'eu'" REMEDY "\n"},
        {"  - name: p\n    pool: web\n    steer: geo\n"
         "    routes: [{match: {country: [BR]}, regions: [sa, eu]}]\n    default: [us]\n",
         "policy 'p': region 'sa' has no IPv6 address in pool 'web': even while it is healthy, its "
         "users "
         "go by IPv6 to 'eu'" REMEDY "\n"},
        {"  - name: p\n    pool: web\n    steer: geo\n"
         "    routes: [{match: {country: [BR]}, regions: [us, sa]}]\n    default: [eu]\n",
         ""},
        {"  - {name: p, pool: web, steer: failover, order: [sa, us]}\n",
         "policy 'p': region 'sa' has no IPv6 address in pool 'web': while it answers there is no "
         "AAAA, and users come by IPv4 only" REMEDY "\n"},
        {"  - {name: p, pool: web, steer: failover, order: [us, sa]}\n", ""},
        {"  - {name: p, pool: web, steer: weighted}\n",
         "policy 'p': endpoint 'c' in 'ap' has no IPv6 address: its share of the users who come by "
         "IPv6 goes to the others" REMEDY "\n"},
        {"  - {name: p, steer: weighted, to: [{pool: web, weight: 9}, {pool: four, weight: 1}]}\n",
         "policy 'p': endpoint 'e' in 'us' has no IPv6 address: its share of the users who come by "
         "IPv6 goes to the others" REMEDY "\n"},
        /* nothing has one: nobody comes by IPv6 */
        {"  - {name: p, pool: four, steer: nearest}\n", ""},
        {"  - {name: p, pool: four, steer: failover, order: [us]}\n", ""},
        {"  - {name: p, pool: web, steer: multivalue}\n", ""},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        assert_string_equal(warned(rows[i].policy, "{name: www, policy: p}"), rows[i].want);
}

static void only_what_answers_aaaa_counts(void **state)
{
    static const char nested[] = "  - {name: p, pool: web, steer: nearest}\n"
                                 "  - {name: top, steer: weighted, to: [{policy: p, weight: 1}]}\n";
    assert_string_equal(warned(nested, "{name: www, types: [A], policy: p}"), "");
    assert_string_equal(warned(nested, "{name: www, types: [HTTPS], policy: p}"), "");
    assert_string_equal(warned(nested, ""), "");
    assert_memory_equal(warned(nested, "{name: www, policy: top}"), "policy 'p': region 'ap'", 23);
    /* AAAA of failover goes by A only where a name has both from it */
    static const char below[] = "  - {name: p, pool: web, steer: failover, order: [sa, eu]}\n"
                                "  - {name: top, steer: weighted, to: [{policy: p, weight: 1}]}\n";
    assert_non_null(strstr(warned(below, "{name: www, policy: top}"), "go by IPv6 to 'eu'"));
    assert_non_null(
        strstr(warned(below, "{name: www, types: [AAAA], policy: p}"), "go by IPv6 to 'eu'"));
    assert_non_null(strstr(warned(below, "{name: www, policy: p}"), "there is no AAAA"));
}

static void a_thousand_policies_are_not_a_thousand_lines(void **state)
{
    struct gtm_buf policies = {0}, names = {0};
    size_t lines = 0;
    for (int i = 0; i < 1000; i++) {
        gtm_buf_addf(&policies, "  - {name: p%d, pool: web, steer: nearest}\n", i);
        gtm_buf_addf(&names, "%s{name: n%d, policy: p%d}", i ? ", " : "", i, i);
    }
    const char *said = warned(policies.data, names.data);
    for (const char *p = said; (p = strchr(p, '\n')) != NULL; p++)
        lines++;
    assert_int_equal(lines, 11);
    assert_non_null(strstr(said, "990 more policies have regions or endpoints without an IPv6"));
    gtm_buf_fini(&policies);
    gtm_buf_fini(&names);
}

static void a_stored_name_that_cannot_answer_still_loads(void **state)
{
    static const char text[] =
        "regions: [{name: r}]\n"
        "pools: [{name: p, endpoints: [{name: e, region: r, host: lb.example.net}]}]\n"
        "policies: [{name: p, pool: p, steer: weighted}]\n"
        "zones: [{name: example.com, file: z, names: [{name: www, policy: p}]}]\n";
    for (int stored = 0; stored < 2; stored++) {
        struct gtm_diags diags = {0};
        const struct gtm_intent_reading reading = {.taken = stored ? GTM_INTENT_TAKEN : NULL};
        struct gtm_intent *intent =
            gtm_intent_parse_as("t.yaml", text, strlen(text), &reading, &diags);
        bool told = false;
        for (size_t i = 0; i < diags.count; i++)
            told |= strstr(diags.items[i].text, "can never answer") != NULL;
        assert_true(told);
        assert_int_equal(intent != NULL, stored);
        gtm_intent_unref(intent);
        gtm_diags_fini(&diags);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stored_name_that_cannot_answer_still_loads),
        cmocka_unit_test(each_kind_of_steering_says_where_they_go),
        cmocka_unit_test(only_what_answers_aaaa_counts),
        cmocka_unit_test(a_thousand_policies_are_not_a_thousand_lines),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
