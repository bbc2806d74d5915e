/* SPDX-License-Identifier: Apache-2.0
 *
 * What providers and proxies are told, from the states to the line: ranks, the last region,
 * weights, a node that is cut off; paths and tokens.
 */
#include "gtm/api/status/status_int.h"
#include "gtm/model/resolved.h"
#include "policies/capacity/services.h"
#include "policies/policy.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

#define TOKEN "0123456789abcdef"
enum { US, EU, AP };
enum { WWW, ONLY_US, ONLY_EU, ALONE, TYPO, NAMED };

static const char config[] =
    "regions: [{name: us, location: [39, -77]}, {name: eu, location: [53, -6]},\n"
    "          {name: ap, location: [1, 104]}]\n"
    "pools:\n"
    "  - {name: www, endpoints: [{name: a, region: us, addresses: 192.0.2.1},\n"
    "                            {name: b, region: us, addresses: 192.0.2.2},\n"
    "                            {name: c, region: eu, addresses: 192.0.2.3}]}\n"
    "  - {name: only-us, endpoints: [{name: a, region: us, addresses: 192.0.2.4}]}\n"
    "  - {name: only-eu, endpoints: [{name: a, region: eu, addresses: 192.0.2.5}]}\n"
    "  - {name: alone, endpoints: [{name: a, region: us, addresses: 192.0.2.6}]}\n"
    "  - {name: typo, endpoints: [{name: a, region: us, addresses: 192.0.2.9},\n"
    "                             {name: b, region: eu, host: lb.example.net, resolve: true}]}\n"
    "  - {name: named, endpoints: [{name: a, region: us, host: us.example.net, resolve: true},\n"
    "                              {name: b, region: eu, host: eu.example.net, resolve: true}]}\n"
    "policies:\n"
    "  - {name: www, pool: www, steer: nearest,\n"
    "     followed_by: {name: www.example.com., resolver: 192.0.2.53}}\n"
    "  - {name: part, pool: only-us, steer: weighted}\n"
    "  - {name: both, steer: weighted, to: [{policy: part}, {pool: only-eu}]}\n"
    "groups: [{name: db, driver: postgresql, mode: synchronous, members: [\n"
    "  {name: a, region: us, addresses: 192.0.2.7, dsn: port=1},\n"
    "  {name: b, region: eu, addresses: 192.0.2.8, dsn: port=1}]}]\n";

static struct {
    struct gtm_intent *intent;
    struct gtm_states *states;
    struct status__view view;
    uint8_t doubts[12];
    uint64_t now_ms;
} w;

static int set_up(void **state)
{
    memset(&w, 0, sizeof(w));
    w.intent = cluster_parse(config);
    w.states = gtm_states_new(w.intent);
    w.view.table = policy_status_new(w.intent);
    w.view.in_touch_until_ms = 1000;
    return status__tokens_parse(TOKEN, strlen(TOKEN), &w.view.tokens, NULL);
}

static int tear_down(void **state)
{
    policy_status_free(w.view.table);
    gtm_states_free(w.states);
    gtm_intent_unref(w.intent);
    return 0;
}

static struct status__answer ask(enum status__protocol protocol, const char *path)
{
    struct status__answer answer;
    for (size_t p = 0; w.view.table && p < w.intent->pools_count; p++)
        policy_status_put(w.view.table, w.states, w.doubts, p);
    status__answer(&w.view, protocol, path, strlen(path), w.now_ms, &answer);
    return answer;
}

/* The line up to its reason. */
static const char *line(const char *path)
{
    static char out[STATUS_LINE_BYTES];
    struct status__answer answer = ask(STATUS_AGENT, path);
    size_t len = status__agent_line(&answer, out);
    assert_ptr_equal(strchr(out, '\n'), out + len - 1);
    out[strcspn(out, "#\n")] = '\0';
    return out;
}
#define SERVES(what, words) assert_string_equal(line(TOKEN "/serves/" what), words)
#define GETS(path, want)    assert_int_equal(ask(STATUS_HTTP, path).result, want)

static void health(size_t pool, size_t endpoint, enum gtm_health to)
{
    gtm_states_set_health(w.states, pool, endpoint, GTM_FAMILY_V4, to, NULL);
}

static void test_both_states_are_always_named(void **state)
{
    SERVES("www/eu", "up ready 100%");
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_DRAIN, NULL);
    SERVES("www/eu", "up drain ");
    health(WWW, 2, GTM_HEALTH_DOWN);
    SERVES("www/eu", "down ready ");
    health(WWW, 0, GTM_HEALTH_DOWN);
    SERVES("www/endpoint/a", "down ready ");
    SERVES("www/us", "up ready 100%");
}

static void test_the_last_region_is_never_drained(void **state)
{
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_DRAIN, NULL);
    SERVES("www/us", "up drain ");
    health(WWW, 2, GTM_HEALTH_DOWN);
    SERVES("www/us", "up ready 100%");
    SERVES("www/eu", "down ready ");
    GETS(TOKEN "/keep-out/www/us", STATUS_NO);
    health(WWW, 0, GTM_HEALTH_DOWN);
    health(WWW, 1, GTM_HEALTH_DOWN);
    SERVES("www/us", "up ready 100%");
    SERVES("www/eu", "up ready 100%");
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_DOWN, NULL);
    SERVES("www/us", "down ready ");
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_DOWN, NULL);
    SERVES("www/us", "up ready 100%");
}

static void test_a_held_region_comes_before_a_drained_one(void **state)
{
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_DRAIN, NULL);
    gtm_states_set_share(w.states, WWW, 2, GTM_FAMILY_ANY, 0, NULL);
    SERVES("www/us", "up drain ");
    SERVES("www/eu", "up ready 100%");
}

static void test_an_endpoint_without_an_address_comes_last(void **state)
{
    gtm_states_track_addresses(w.states);
    health(TYPO, 0, GTM_HEALTH_DOWN);
    SERVES("typo/us", "up ready 100%");
    SERVES("typo/eu", "down ready ");
}

static void test_overrides_count_among_endpoints_without_an_address(void **state)
{
    gtm_states_track_addresses(w.states);
    SERVES("named/eu", "up ready 100%");
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_DRAIN, NULL);
    GETS(TOKEN "/keep-out/named/eu", STATUS_YES);
    SERVES("named/us", "up ready 100%");
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_DOWN, NULL);
    SERVES("named/eu", "up ready 100%");
    GETS(TOKEN "/serves/named/us", STATUS_NO);
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_AUTO, NULL);
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_AUTO, NULL);
    gtm_states_set_share(w.states, NAMED, 1, GTM_FAMILY_ANY, GTM_SHARE_FULL / 2, NULL);
    SERVES("named/eu", "up ready 50%");
    gtm_states_set_share(w.states, NAMED, 1, GTM_FAMILY_ANY, 0, NULL);
    GETS(TOKEN "/serves/named/eu", STATUS_NO);
}

static void test_own_checks_keep_nobody_out(void **state)
{
    health(WWW, 2, GTM_HEALTH_DOWN);
    GETS(TOKEN "/keep-out/www/eu", STATUS_YES);
    w.view.own_checks = true;
    GETS(TOKEN "/keep-out/www/eu", STATUS_NO);
    GETS(TOKEN "/serves/www/eu", STATUS_NO);
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_DRAIN, NULL);
    GETS(TOKEN "/keep-out/www/eu", STATUS_YES);
}

static void test_a_pool_in_one_region_counts_with_those_of_its_policy(void **state)
{
    gtm_states_set_region_admin(w.states, US, GTM_ADMIN_DRAIN, NULL);
    SERVES("only-us/us", "up drain ");
    SERVES("alone/us", "up ready 100%");
    health(ONLY_EU, 0, GTM_HEALTH_DOWN);
    SERVES("only-us/us", "up ready 100%");
    SERVES("only-eu/eu", "down ready ");
}

static void test_weights_carry_shifts_ramps_and_spillover(void **state)
{
    gtm_states_set_share(w.states, WWW, 2, GTM_FAMILY_ANY, 500, NULL);
    gtm_states_set_shed(w.states, WWW, EU, 500, NULL);
    SERVES("www/eu", "up ready 50%");
    gtm_states_set_shed(w.states, WWW, EU, 800, NULL);
    SERVES("www/eu", "up ready 20%");
    gtm_states_set_share(w.states, WWW, 2, GTM_FAMILY_ANY, 1, NULL);
    SERVES("www/eu", "up ready 1%");
    GETS(TOKEN "/keep-out/www/eu", STATUS_NO);
    gtm_states_set_share(w.states, WWW, 2, GTM_FAMILY_ANY, 0, NULL);
    SERVES("www/eu", "up drain ");
    health(WWW, 0, GTM_HEALTH_DEGRADED);
    SERVES("www/endpoint/a", "up ready 50%");
    SERVES("www/us", "up ready 100%");
}

static void test_a_panic_holds_failures_unless_answers_believe_them(void **state)
{
    gtm_states_set_doubted(w.states, WWW, 2, GTM_FAMILY_V4, true, NULL);
    w.doubts[0] = POLICY_DOUBT_HELD;
    SERVES("www/eu", "up ready 100%");
    w.doubts[0] = POLICY_DOUBT_BELIEVED;
    SERVES("www/eu", "down ready ");
}

static void test_a_node_that_is_cut_off_withdraws_keep_out(void **state)
{
    gtm_states_set_region_admin(w.states, EU, GTM_ADMIN_DRAIN, NULL);
    GETS(TOKEN "/keep-out/www/eu", STATUS_YES);
    w.now_ms = 1001;
    GETS(TOKEN "/keep-out/www/eu", STATUS_NO);
    GETS(TOKEN "/serves/www/eu", STATUS_NO);
}

static void test_no_writer_is_no_region(void **state)
{
    assert_string_equal(line(TOKEN "/writer/db/us"), "down ready ");
    policy_status_put_writer(w.view.table, 0, US);
    assert_string_equal(line(TOKEN "/writer/db/us"), "up ready 100%");
    GETS(TOKEN "/writer/db/eu", STATUS_NO);
    GETS(TOKEN "/writer/other/eu", STATUS_UNKNOWN);
    GETS(TOKEN "/writer/db/nowhere", STATUS_UNKNOWN);
}

static void test_paths(void **state)
{
    static const char *const denied[] = {"",
                                         "/",
                                         "//",
                                         "/serves/www/us",
                                         TOKEN "0/serves/www/us",
                                         "0123456789abcde/serves/www/us",
                                         "//" TOKEN "/serves/www/us"};
    static const char *const unknown[] = {TOKEN,
                                          TOKEN "/serves/www",
                                          TOKEN "/serves/www/",
                                          TOKEN "/serves//us",
                                          TOKEN "/serves/www/ap",
                                          TOKEN "/keep-out/www/nowhere",
                                          TOKEN "/serves/none/us",
                                          TOKEN "/serves/www/other/a",
                                          TOKEN "/serves/www/endpoint/z",
                                          TOKEN "/serves/www/endpoint/a/b",
                                          TOKEN "/serves/www/us down"};
    for (size_t i = 0; i < sizeof(denied) / sizeof(*denied); i++)
        GETS(denied[i], STATUS_DENIED);
    for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++) {
        GETS(unknown[i], STATUS_UNKNOWN);
        assert_string_equal(line(unknown[i]), "");
    }
    GETS("/" TOKEN "/serves/www/us/?t=1/2", STATUS_YES);
    SERVES("www/us\r", "up ready 100%");
    assert_string_equal(line(TOKEN "/keep-out/www/us"), "");
    policy_status_free(w.view.table);
    w.view.table = NULL;
    GETS(TOKEN "/keep-out/www/us", STATUS_STARTING);
    SERVES("www/us", "");
}

static void test_token_files(void **state)
{
    static const char *const wrong[] = {
        "",        "\n \n",         "short",
        TOKEN "/", TOKEN " " TOKEN, TOKEN "\n" TOKEN "\n" TOKEN "\n" TOKEN "\n" TOKEN};
    static const char two[] = "\n  " TOKEN "\r\n\nanother-token_.~0\n";
    struct gtm_error err = {0};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        assert_int_equal(status__tokens_parse(wrong[i], strlen(wrong[i]), &w.view.tokens, &err),
                         GTM_EPARSE);
        assert_null(strstr(err.text, TOKEN));
    }
    assert_int_equal(status__tokens_parse(two, strlen(two), &w.view.tokens, &err), GTM_OK);
    GETS(TOKEN "/serves/www/us", STATUS_YES);
    GETS("another-token_.~0/serves/www/us", STATUS_YES);
}

static void test_a_provider_has_users_but_cannot_rebalance_them(void **state)
{
    struct policy_services *all = policy_services_new(w.intent);
    assert_string_equal(w.intent->policies[0].followed.name, "www.example.com");
    assert_int_equal(all->count, 1);
    assert_int_equal(all->of_pool[WWW], 0);
    assert_int_equal(all->services[0].cohorts_count, 2);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(all->services[0].cohorts[i].count, 2);
        assert_false(all->services[0].cohorts[i].overflows);
    }
    policy_services_free(all);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_both_states_are_always_named),
        TEST(test_the_last_region_is_never_drained),
        TEST(test_a_held_region_comes_before_a_drained_one),
        TEST(test_an_endpoint_without_an_address_comes_last),
        TEST(test_overrides_count_among_endpoints_without_an_address),
        TEST(test_own_checks_keep_nobody_out),
        TEST(test_a_pool_in_one_region_counts_with_those_of_its_policy),
        TEST(test_weights_carry_shifts_ramps_and_spillover),
        TEST(test_a_panic_holds_failures_unless_answers_believe_them),
        TEST(test_a_node_that_is_cut_off_withdraws_keep_out),
        TEST(test_no_writer_is_no_region),
        TEST(test_paths),
        TEST(test_token_files),
        TEST(test_a_provider_has_users_but_cannot_rebalance_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
