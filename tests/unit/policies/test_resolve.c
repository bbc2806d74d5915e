/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules for addresses that are looked up in DNS.
 */
#include "policies/resolve.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct gtm_endpoint public_only = {.resolved = true};

static struct gtm_network ip_of(const char *text)
{
    bool v6 = strchr(text, ':') != NULL;
    struct gtm_network ip = {.family = v6 ? 6 : 4, .prefix_len = v6 ? 128 : 32};
    assert_int_equal(inet_pton(v6 ? AF_INET6 : AF_INET, text, ip.addr), 1);
    return ip;
}

static bool allowed(const struct gtm_endpoint *endpoint, const char *text)
{
    struct gtm_network ip = ip_of(text);
    return policy_address_allowed(endpoint, &ip);
}

/* A lookup at that second finds 192.0.2.first to 192.0.2.last, with a TTL of 10 s. */
static void find(struct gtm_resolved *set, unsigned first, unsigned last, bool keeps, unsigned at_s)
{
    struct policy_lookup lookup = {.family = GTM_FAMILY_V4, .ttl_s = 10};
    for (unsigned n = first; n <= last; n++)
        lookup.found[lookup.count++] = (struct gtm_network){4, 32, {192, 0, 2, (uint8_t)n}};
    policy_lookup_take(set, &public_only, &lookup, keeps, at_s * UINT64_C(1000),
                       at_s * INT64_C(1000));
}

static void only_public_and_allowed_addresses_are_accepted(void **state)
{
    static const char *const closed[] = {"10.1.2.3",  "172.31.0.1",     "192.168.0.1",
                                         "127.0.0.1", "100.64.0.1",     "::1",
                                         "fd00::1",   "64:ff9b::a00:1", "2002:a00:1::1"};
    static const char *const never[] = {
        "169.254.1.1", "0.0.0.0",          "224.0.0.1",       "255.255.255.255", "fe80::1",
        "::",          "::ffff:192.0.2.1", "100.100.100.200", "fd00:ec2::254"};
    struct gtm_network all[] = {{4, 0, {0}}, {6, 0, {0}}};
    const struct gtm_endpoint open = {.resolved = true, .allowed = all, .allowed_count = 2};
    assert_true(allowed(&public_only, "192.0.2.1") && allowed(&public_only, "2001:db8::1"));
    for (size_t i = 0; i < sizeof(closed) / sizeof(closed[0]); i++)
        assert_true(!allowed(&public_only, closed[i]) && allowed(&open, closed[i]));
    for (size_t i = 0; i < sizeof(never) / sizeof(never[0]); i++)
        assert_false(allowed(&open, never[i]));
}

static void an_address_stays_for_three_ttls_unless_it_is_down(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    find(set, 1, 2, true, 100);
    find(set, 3, 3, true, 110);
    assert_int_equal(set->count, 3);
    set->at[1].state = GTM_RESOLVED_DOWN;
    find(set, 3, 3, true, 129);
    assert_int_equal(set->count, 2);
    assert_int_equal(set->at[1].since_ms, 110000);
    find(set, 3, 3, true, 130);
    assert_int_equal(set->count, 1);
    find(set, 4, 4, false, 131);
    assert_true(set->count == 1 && set->at[0].ip.addr[3] == 4);
}

static void of_too_many_addresses_those_in_the_set_stay(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    find(set, 20, 50, false, 1);
    find(set, 1, 50, false, 2);
    assert_true(set->count == GTM_RESOLVED_MAX && set->at[0].ip.addr[3] == 20);
    assert_true(set->faults[0].partial && !policy_lookup_fails(set));
    set->at[0].state = GTM_RESOLVED_DOWN;
    find(set, 1, 50, false, 3);
    assert_true(set->at[0].ip.addr[3] == 1 && set->at[1].ip.addr[3] == 21);
}

static void a_name_with_one_family_needs_no_other_node(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    struct policy_lookup none = {.family = GTM_FAMILY_V6, .error = "no record", .absent = true};
    policy_lookup_take(set, &public_only, &none, false, 1000, 1000);
    assert_int_equal(policy_lookup_troubles(set), 1u << GTM_FAMILY_V6);
    find(set, 1, 2, false, 1);
    assert_int_equal(policy_lookup_troubles(set), 0);
    none.family = GTM_FAMILY_V4;
    policy_lookup_take(set, &public_only, &none, false, 2000, 2000);
    assert_int_equal(policy_lookup_troubles(set), 1u << GTM_FAMILY_V4);
}

static void a_failure_changes_only_its_familys_fault(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    const struct policy_lookup failed = {.family = GTM_FAMILY_V4, .error = "no reply"};
    struct policy_lookup v6 = {
        .family = GTM_FAMILY_V6, .count = 1, .found = {ip_of("2001:db8::1")}};
    find(set, 1, 2, false, 1);
    policy_lookup_take(set, &public_only, &failed, false, 5000, 5000);
    policy_lookup_take(set, &public_only, &failed, false, 9000000, 9000000);
    policy_lookup_take(set, &public_only, &v6, false, 9000000, 9000000);
    assert_true(set->count == 3 && policy_lookup_fails(set) && set->faults[0].since_ms == 5000);
    find(set, 1, 1, false, 9001);
    assert_true(set->count == 2 && !policy_lookup_fails(set));
}

static void only_a_denial_releases_an_address_that_is_down(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    const struct policy_lookup lost = {.error = "no reply"},
                               gone = {.error = "NXDOMAIN", .denied = true};
    find(set, 1, 2, false, 1);
    set->at[0].state = GTM_RESOLVED_DOWN;
    policy_lookup_take(set, &public_only, &lost, false, 2000, 2000);
    assert_false(policy_addresses_release(set));
    policy_lookup_take(set, &public_only, &gone, false, 3000, 3000);
    policy_lookup_take(set, &public_only, &lost, false, 4000, 4000);
    assert_true(policy_addresses_release(set) && set->count == 1 && set->at[0].ip.addr[3] == 2);
    assert_true(policy_lookup_denies(set, 1000, 4000) && !policy_lookup_denies(set, 1001, 4000));
    find(set, 2, 2, false, 5);
    assert_false(policy_lookup_denies(set, 0, 5000));
}

static void an_incomplete_lookup_removes_nothing_until_one_of_its_addresses_is_up(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    const struct policy_lookup part = {
        .skipped = "no reply", .count = 1, .found = {ip_of("192.0.2.2")}};
    find(set, 1, 1, false, 1);
    policy_lookup_take(set, &public_only, &part, false, 900000, 900000);
    assert_true(set->count == 2 && policy_lookup_troubles(set));
    set->at[1].state = GTM_RESOLVED_UP;
    policy_lookup_take(set, &public_only, &part, false, 901000, 901000);
    assert_true(set->count == 1 && set->at[0].ip.addr[3] == 2);
}

/* Two regions that each see another address up raise the endpoint, and neither address. */
static void without_a_quorum_only_addresses_that_are_seen_up_are_answered(void **state)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *set = gtm_resolved_draft(&draft, NULL);
    struct gtm_resolved_address *at = set->at;
    find(set, 1, 3, false, 0);
    for (size_t i = 0; i < set->count; i++) {
        at[i].ready = true;
        at[i].state = GTM_RESOLVED_DOWN;
    }
    policy_addresses_answer(set, NULL, false);
    assert_true(at[0].answered && at[1].answered && at[2].answered);
    at[1].seen_up = at[2].seen_up = true;
    policy_addresses_answer(set, NULL, false);
    assert_true(!at[0].answered && at[1].answered && at[2].answered);
    policy_addresses_answer(set, NULL, true);
    assert_false(at[1].answered || at[2].answered);
    at[2].state = GTM_RESOLVED_UP;
    policy_addresses_answer(set, NULL, false);
    assert_true(!at[0].answered && !at[1].answered && at[2].answered);
}

static void only_a_check_that_must_pass_knows_strangers(void **state)
{
    struct gtm_monitor monitors[] = {
        {.kind = GTM_MONITOR_HTTPS, .tls = true},
        {.kind = GTM_MONITOR_HTTPS, .tls = true, .tls_insecure = true}};
    const struct gtm_intent intent = {.monitors = monitors, .monitors_count = 2};
    unsigned both[] = {1, 0};
    struct gtm_pool pool = {.monitors = both, .monitors_count = 2};
    assert_true(policy_knows_strangers(&intent, &pool));
    pool.monitors_needed = 1;
    assert_false(policy_knows_strangers(&intent, &pool));
    for (pool.monitors_needed = 0; pool.monitors_count-- > 0;)
        assert_false(policy_knows_strangers(&intent, &pool));
}

static void other_regions_stand_in_for_a_public_name(void **state)
{
    const struct gtm_endpoint closed = {.resolved = true, .allowed_count = 1};
    assert_true(policy_lookup_rank(&public_only, true, false, true) >
                policy_lookup_rank(&public_only, false, true, true));
    assert_true(policy_lookup_rank(&public_only, false, true, true) > 0);
    assert_int_equal(policy_lookup_rank(&closed, false, true, true), 0);
    assert_true(policy_lookup_rank(&closed, false, true, false) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_public_and_allowed_addresses_are_accepted),
        cmocka_unit_test(an_address_stays_for_three_ttls_unless_it_is_down),
        cmocka_unit_test(of_too_many_addresses_those_in_the_set_stay),
        cmocka_unit_test(a_name_with_one_family_needs_no_other_node),
        cmocka_unit_test(a_failure_changes_only_its_familys_fault),
        cmocka_unit_test(only_a_denial_releases_an_address_that_is_down),
        cmocka_unit_test(an_incomplete_lookup_removes_nothing_until_one_of_its_addresses_is_up),
        cmocka_unit_test(without_a_quorum_only_addresses_that_are_seen_up_are_answered),
        cmocka_unit_test(only_a_check_that_must_pass_knows_strangers),
        cmocka_unit_test(other_regions_stand_in_for_a_public_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
