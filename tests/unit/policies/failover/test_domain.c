/* SPDX-License-Identifier: Apache-2.0
 *
 * What is reported about failure domains, where, and what is not. That the findings are true is
 * tested in tests/unit/gtm/failover/failure_domains.
 */
#include "policies/failover/domain.h"

#include "gtm/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define THREE(a, b, c)                         \
    "regions:\n"                               \
    "  - {name: us, etcd_members: 1, " a "}\n" \
    "  - {name: eu, etcd_members: 1, " b "}\n" \
    "  - {name: ap, etcd_members: 1, " c "}\n"
#define VALUES(a, b, c) THREE("fate: {k: " a "}", "fate: {k: " b "}", "fate: {k: " c "}")
#define SHARED          VALUES("x", "x", "y")
#define AT(region, n, capacity)                                    \
    "{name: " region ", region: " region ", addresses: 192.0.2." n \
    ", capacity: {requests_per_s: " capacity "}}, "
#define WWW(endpoints)                                       \
    "pools: [{name: www, endpoints: [" endpoints "]}]\n"     \
    "policies: [{name: it, pool: www, steer: multivalue}]\n" \
    "zones: [{name: example.com, file: z, names: [{name: www, policy: it}]}]\n"
#define MAJORITIES "accepted_fates: [{fate: k, takes: [etcd, vantages]}]\n"

static struct gtm_buf said;
static size_t warnings;

/* Returns whether it is valid. */
static bool validate(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    bool valid = intent != NULL;
    if (intent)
        policy_fates_warn(intent, &diags);
    gtm_buf_clear(&said);
    gtm_buf_adds(&said, "\n");
    warnings = diags.warnings;
    for (const struct gtm_diag *d = diags.items; d && d < diags.items + diags.count; d++) {
        if (strstr(d->text, "has no monitors") || strstr(d->text, "has no endpoint"))
            warnings--;
        else
            gtm_buf_addf(&said, "%u: %s\n", d->line, d->text);
    }
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
    return valid;
}

static void says(const char *part)
{
    if (!strstr(said.data, part))
        fail_msg("no '%s' in%s", part, said.data);
}

static void warns(const char *text, size_t count, const char *part)
{
    if (!validate(text) || warnings != count)
        fail_msg("%zu warnings, not %zu:%s", warnings, count, said.data);
    says(part);
}

static void refuses(const char *text, const char *part)
{
    assert_false(validate(text));
    says(part);
}

static void a_file_without_fates_hears_nothing_new(void **state)
{
    warns("regions: [{name: us, cloud: aws/a, failure_domain: x}, {name: eu, cloud: aws/b, "
          "failure_domain: x}]\n",
          0, "");
    assert_string_equal(said.data, "\n");
}

static void a_majority_is_named_with_its_line_and_what_to_do(void **state)
{
    warns(SHARED, 2, "\n2: k=x (us, eu) takes 2 of the 3 members of etcd");
    says("move or add members until most are outside it, or add {fate: \"k=x\", takes: etcd} to");
    says("takes 2 of the 3 probing regions");
    warns(VALUES("x", "y", "z"), 0, "");
    warns("regions: [{name: us, fate: {k: x}}, {name: eu, fate: {k: y}}, {name: ap, fate: {k: z}}]",
          0, "it is unknown in which regions the members of etcd run");
}

static void domains_and_clouds_are_fates(void **state)
{
    warns(THREE("failure_domain: d", "fate: {failure_domain: d}", "fate: {failure_domain: e}"), 2,
          "failure_domain=d (us, eu) takes");
    warns(THREE("cloud: aws/a", "cloud: aws/b", "cloud: gcp/a"), 2, "provider=aws (us, eu) takes");
    warns(THREE("cloud: aws/a", "cloud: aws/b", ""), 2, "provider=aws"); /* and none is unknown */
    /* Reading says the one about vantages, as it always did; it is not said twice. */
    warns(THREE("failure_domain: d", "failure_domain: d",
                "") "health: {vantages: [us, eu, ap]}\n" WWW(AT("us", "1", "1") AT("ap", "3", "1")),
          2, "when the failure domain 'd' is lost");
    refuses(THREE("fate: {failure_domain: d}", "failure_domain: d",
                  "") "groups: [{name: g, driver: postgresql, mode: synchronous, failover: {mode: "
                      "auto}, members: "
                      "[{name: a, region: us}, {name: b, region: ap}]}]\n",
            "in 3 failure domains");
}

static void what_takes_everything_is_said_once(void **state)
{
    warns(THREE("fate: {k: x, l: y}", "fate: {k: x, l: y}", "fate: {k: x, l: y}")
              WWW(AT("us", "1", "1") AT("eu", "2", "1")),
          1, "k=x or l=y takes every region");
}

static void what_one_region_takes_is_said_of_it_alone(void **state)
{
    warns(SHARED MAJORITIES WWW(AT("us", "1", "1")), 1, "\n7: region=us takes all that policy it");
    warns(SHARED MAJORITIES WWW(AT("us", "1", "1") AT("eu", "2", "1")), 1,
          "k=x (us, eu) takes all that policy it");
}

static void room_is_kept_for_the_largest_region(void **state)
{
#define ROOM SHARED MAJORITIES "capacity: {survive: any_region}\n"
    warns(ROOM WWW(AT("us", "1", "50") AT("eu", "2", "51") AT("ap", "3", "100")), 1,
          "takes 2 of the 3 regions of pool www, and headroom is kept for the loss of one");
    warns(ROOM WWW(AT("us", "1", "50") AT("eu", "2", "50") AT("ap", "3", "100")), 0, "");
}

static void a_key_that_a_region_lacks_is_unknown(void **state)
{
    warns(THREE("fate: {k: x}", "fate: {k: y}", ""), 1, "\n4: the k of ap is unknown");
    warns(THREE("fate: {k: x}", "fate: {k: y}", "") "accepted_fates: [{fate: k=x}]", 1, "unknown");
    warns(THREE("fate: {k: x}", "fate: {k: y}", "") "accepted_fates: [{fate: k}]", 0, "");
}

static void slips_are_pointed_out(void **state)
{
    warns(THREE("fate: {account: a}", "fate: {acount: b}", "fate: {account: c}"), 2,
          "\n3: the keys 'acount' and 'account' (line 2)");
    warns(THREE("fate: {account: a}", "fate: {account: b}", "fate: {Account: c}"), 2,
          "\n4: the keys 'Account' and 'account'");
    warns(VALUES("US", "IE", "us"), 1, "\n4: k=us and k=US (line 2) count as two failure domains");
    warns(VALUES("acme-prod", "acme_prd", "x"), 1, "k=acme_prd and k=acme-prod");
    warns(VALUES("acme-prod", "acme-prdo", "x"), 1, "count as two");
    warns(VALUES("US", "IE", "us") "accepted_fates: [{fate: k=us, takes: spelling}]", 0, "");
    warns(VALUES("us-east-1a", "us-east-1b", "us-east-1"), 0, "");
    warns(VALUES("prod-1", "prod-2", "prod-12"), 0, "");
    warns(VALUES("Iceland", "Ireland", "IS"), 0, "");
    warns(THREE("fate: {rack: a, rank: a}", "fate: {rack: b, rank: b}", "fate: {rack: c, rank: c}"),
          0, "");
}

static void only_what_is_accepted_is_silent(void **state)
{
    warns(SHARED "accepted_fates: [{fate: k}]", 0, "");
    warns(SHARED "accepted_fates: [{fate: k=x, reason: law}]", 0, "");
    warns(SHARED "accepted_fates: [{fate: k=y}]", 2, "etcd");
    warns(SHARED "accepted_fates: [{fate: k, takes: etcd}]", 1, "vantages");
    warns(THREE("fate: {k: x, l: x}", "fate: {k: x, l: x}",
                "fate: {k: y, l: y}") "accepted_fates: [{fate: k}]",
          2, ": l=x (us, eu) takes");
    warns(VALUES("x", "y", "z") WWW(AT("us", "1", "1")) "accepted_fates: [{fate: k}]", 1,
          "region=us");
    warns(VALUES("x", "y", "z") WWW(AT("us", "1", "1")) "accepted_fates: [{fate: region=us}]", 0,
          "");
    warns(VALUES("prod", "y", "z") "accepted_fates: [{fate: k=prd}]", 1,
          "\n5: no region has the fate 'k=prd', so this accepts nothing: did you mean 'prod'?");
}

static void bad_input_is_refused(void **state)
{
    struct gtm_buf text = {0};
    refuses("regions: [{name: us, fate: [a]}]", "wants keys with values");
    refuses("regions: [{name: us, fate: {a: [b]}}]", "'a'");
    refuses("regions: [{name: us, fate: {account: 123}}]", "in quotes");
    refuses("regions: [{name: us, fate: {a: \"\"}}]", "is empty");
    refuses("regions: [{name: us, fate: {a=b: c}}]", "letters, digits");
    refuses("regions: [{name: us, fate: {region: c}}]", "needs another word");
    refuses("regions: [{name: us, failure_domain: a, fate: {failure_domain: b}}]", "twice");
    refuses("regions: [{name: us, etcd_members: 17}]", "etcd_members");
    refuses("regions: {name: us, fate: {a: b}}\naccepted_fates: {fate: a}", "wants a list");
    refuses("regions: [3, {fate: {a: b}}]\naccepted_fates: [4, {fate: region=x, takes: all}]",
            "takes");
    gtm_buf_adds(&text, "regions:\n");
    for (int r = 0; r <= GTM_FATE_KEYS_MAX; r++)
        gtm_buf_addf(&text, "  - {name: r%d, fate: {k%d: x}}\n", r, r);
    refuses(text.data, "\n18: 'k16' does not fit");
    gtm_buf_fini(&text);
}

static void warnings_are_bounded(void **state)
{
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "health: {quorum: all}\nregions:\n");
    for (int r = 0; r < 100; r++)
        gtm_buf_addf(&text, "  - {name: r%d, etcd_members: 0}\n", r);
    warns(text.data, POLICY_DOMAIN_WARNINGS + 1, "60 more about failure domains");
    gtm_buf_fini(&text);
}

static void without_memory_there_is_no_table_and_never_half_of_one(void **state)
{
    static const char text[] =
        THREE("fate: {k: x, l: ab}", "fate: {k: x, l: AB}",
              "fate: {k: y}") "capacity: {survive: any_region}\n" WWW(AT("us", "1", "5")
                                                                          AT("eu", "2", "5")
                                                                              AT("ap", "3", "5"));
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    char *whole = NULL;
    for (uint64_t n = 0, used = 1; n <= used; n++) {
        uint64_t before = gtm_mem_count();
        gtm_mem_fail_at(n, 0);
        struct policy_domains *t =
            policy_domains_new(&(struct policy_domain_input){.intent = intent});
        struct gtm_json *json = t ? policy_domains_json(t, 0) : NULL;
        used = n == 0 ? gtm_mem_count() - before : used;
        gtm_mem_fail_at(0, 0);
        char *printed = json ? gtm_json_print(json, false) : NULL;
        whole = n == 0 ? gtm_strdup(printed) : whole;
        if (printed)
            assert_string_equal(printed, whole);
        gtm_free(printed);
        gtm_json_free(json);
        policy_domains_free(t);
    }
    gtm_free(whole);
    gtm_intent_unref(intent);
    gtm_diags_fini(&diags);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_without_fates_hears_nothing_new),
        cmocka_unit_test(a_majority_is_named_with_its_line_and_what_to_do),
        cmocka_unit_test(domains_and_clouds_are_fates),
        cmocka_unit_test(what_takes_everything_is_said_once),
        cmocka_unit_test(what_one_region_takes_is_said_of_it_alone),
        cmocka_unit_test(room_is_kept_for_the_largest_region),
        cmocka_unit_test(a_key_that_a_region_lacks_is_unknown),
        cmocka_unit_test(slips_are_pointed_out),
        cmocka_unit_test(only_what_is_accepted_is_silent),
        cmocka_unit_test(bad_input_is_refused),
        cmocka_unit_test(warnings_are_bounded),
        cmocka_unit_test(without_memory_there_is_no_table_and_never_half_of_one)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gtm_buf_fini(&said);
    return failed;
}
