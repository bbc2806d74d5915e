/* SPDX-License-Identifier: Apache-2.0
 *
 * What an apply may not bring while a node runs an older gtmd.
 */
#include "gtm/model/feature.h"
#include "gtm/model/intent.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

static struct gtm_intent *with_rule(const char *keys)
{
    char text[512];
    snprintf(text, sizeof(text),
             "regions: [{name: eu, location: [53, -6]}]\nrules: [{name: r, %s}]\n", keys);
    return cluster_parse(text);
}

/* Such a node would go on with the revision before, and judge orders without the rule. */
static void rules_that_an_older_node_cannot_read(void **state)
{
    static const char *const rules[] = {"kind: gate, switch: freeze, allow: off",
                                        "kind: gate, at_least: 1, of: [a, b], allow: on",
                                        "kind: assertion, at_least: 1, of: [a, b]",
                                        "kind: assertion, at_least: 1, regions: [eu]",
                                        "kind: groups_moving, max: 4",
                                        "kind: auto_failovers, max: 2",
                                        "kind: store_steady",
                                        "kind: plan_green",
                                        "kind: answers_left, min: 1, people: 2",
                                        "kind: gate, switch: freeze, allow: off, when: unapproved"};
    struct gtm_intent *base = with_rule("kind: answers_left, min: 1");
    (void)state;
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        struct gtm_intent *next = with_rule(rules[i]);
        assert_int_equal(gtm_feature_gained(GTM_FEATURE_CAPACITY, base, next) != NULL, i > 0);
        assert_null(gtm_feature_gained(GTM_FEATURE_CAPACITY, next, next));
        assert_null(gtm_feature_gained(GTM_FEATURE_CAPACITY, next, base));
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

/* Returns NULL if it is refused. said: the first error or warning, or "". */
static struct gtm_intent *with_database(const char *region, const char *group, const char *name,
                                        char said[256])
{
    struct gtm_diags diags = {0};
    char text[1024];
    snprintf(text, sizeof(text),
             "regions: [{name: eu%s}, {name: us}]\n"
             "groups: [{name: g, mode: synchronous, %s, members: [{name: a, region: eu, addresses: "
             "192.0.2.1},\n"
             "  {name: b, region: eu, addresses: 192.0.2.2}]}]\n"
             "zones: [{name: example.com, file: z, names: [{name: r, group: g, %s}]}]\n",
             region, group, name);
    struct gtm_intent *intent = gtm_intent_parse("cluster.yaml", text, strlen(text), &diags);
    snprintf(said, 256, "%s", diags.count ? diags.items[0].text : "");
    gtm_diags_fini(&diags);
    return intent;
}

#define PG "driver: postgresql"

static void local_first_waits_for_older_nodes_and_refuses_what_cannot_work(void **state)
{
    static const char *const cases[][4] = {
        {"", PG ", failover: {prefer: furthest}", "role: reader"},
        {"", PG ", failover: {other_regions: approve}", "role: reader"},
        {"", PG ", sync: {standbys: same_region}", "role: reader"},
        {", networks: 10.1.0.0/16", PG, "role: reader"},
        {"", PG, "role: reader, steer: nearest"},
        {"", PG, "role: writer, steer: nearest", "'steer' is only used with role: reader"},
        {"", PG ", failover: {prefer: furthest, other_regions: approve}", "role: reader",
         "remove 'prefer'"},
        {"", "driver: kv, failover: {prefer: same_region}", "role: reader",
         "etcd elects its own leader"}};
    char said[256];
    struct gtm_intent *base = with_database("", PG, "role: reader", said);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_intent *next = with_database(cases[i][0], cases[i][1], cases[i][2], said);
        if (cases[i][3] ? next || !strstr(said, cases[i][3]) : !next)
            fail_msg("case %zu: %s", i, said);
        if (!next)
            continue;
        assert_non_null(gtm_feature_gained(GTM_FEATURE_LOCAL_FIRST, base, next));
        assert_null(gtm_feature_gained(GTM_FEATURE_LOCAL_FIRST, next, next));
        assert_null(gtm_feature_gained(GTM_FEATURE_LOCAL_FIRST, next, base));
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

static void fates_that_an_older_node_cannot_read(void **state)
{
    static const char *const texts[] = {"regions: [{name: eu, failure_domain: x}]",
                                        "regions: [{name: eu, fate: {}}]",
                                        "regions: [{name: eu, etcd_members: 0}]",
                                        "regions: [{name: eu}]\naccepted_fates: [{fate: region}]"};
    struct gtm_intent *base = with_rule("kind: answers_left, min: 1");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct gtm_intent *next = cluster_parse(texts[i]);
        assert_int_equal(gtm_feature_gained(GTM_FEATURE_FAIL_SMALL, base, next) != NULL, i > 0);
        assert_null(gtm_feature_gained(GTM_FEATURE_FAIL_SMALL, next, next));
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

static void older_nodes_refuse_the_key_of_local_verdicts(void **state)
{
    static const char *const texts[] = {"{}", "{local_verdicts: false}", "{local_verdicts: true}"};
    struct gtm_intent *base = with_rule("kind: answers_left, min: 1");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        char text[200];
        snprintf(text, sizeof(text), "regions: [{name: eu, location: [53, -6]}]\nhealth: %s\n",
                 texts[i]);
        struct gtm_intent *next = cluster_parse(text);
        assert_int_equal(gtm_feature_gained(GTM_FEATURE_FAIL_SMALL, base, next) != NULL, i > 0);
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

static void older_nodes_do_not_know_the_level_restore(void **state)
{
    static const char *const levels[] = {"isolated", "restore"};
    struct gtm_intent *base = with_rule("kind: answers_left, min: 1");
    for (size_t i = 0; i < 2; i++) {
        char text[400];
        snprintf(text, sizeof(text),
                 "regions: [{name: eu}, {name: us}]\ngroups: [{name: g, driver: postgresql, mode: "
                 "synchronous,"
                 " members: [{name: a, region: eu, addresses: [192.0.2.1]},"
                 " {name: b, region: us, addresses: [192.0.2.2]}]}]\n"
                 "drills: [{name: d, level: %s, with: {group: g}, schedule: \"0 3 * * *\"}]",
                 levels[i]);
        struct gtm_intent *next = cluster_parse(text);
        assert_int_equal(gtm_feature_gained(GTM_FEATURE_RESTORE, base, next) != NULL, i);
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

static void dnssec_that_an_older_node_cannot_read(void **state)
{
    static const char *const keys[] = {"", ", dnssec: {}", ", dnssec: {denial: nsec3}"};
    struct gtm_intent *all[3];
    char text[160];
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        snprintf(text, sizeof(text), "regions: [{name: eu}]\nzones: [{name: a.test, file: a%s}]",
                 keys[i]);
        all[i] = cluster_parse(text);
    }
    for (size_t from = 0; from < 3; from++)
        for (size_t to = 0; to < 3; to++)
            assert_int_equal(gtm_feature_gained(GTM_FEATURE_DNSSEC, all[from], all[to]) != NULL,
                             to > 0 && to != from);
    for (size_t i = 0; i < 3; i++)
        gtm_intent_unref(all[i]);
}

static void updates_that_an_older_node_cannot_read(void **state)
{
    static const char *const keys[] = {"", ", updates: [{key: k}]"};
    struct gtm_intent *both[2];
    char text[160];
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        snprintf(text, sizeof(text),
                 "regions: [{name: eu}]\nkeys: [{name: k, secret: {file: k}}]\n"
                 "zones: [{name: a.test, file: a%s}]",
                 keys[i]);
        both[i] = cluster_parse(text);
    }
    for (size_t from = 0; from < 2; from++)
        for (size_t to = 0; to < 2; to++)
            assert_int_equal(gtm_feature_gained(GTM_FEATURE_RECORDS, both[from], both[to]) != NULL,
                             to > from);
    gtm_intent_unref(both[0]);
    gtm_intent_unref(both[1]);
}

static void failover_timeouts_that_an_older_node_cannot_read(void **state)
{
    static const char *const keys[] = {"cooldown: 1m",         "after: 5s",
                                       "recovery_timeout: 1m", "busy_timeout: 1m",
                                       "commit_timeout: 1m",   "slow_commit: 250ms"};
    struct gtm_intent *all[6];
    char text[320];
    (void)state;
    for (size_t i = 0; i < 6; i++) {
        snprintf(text, sizeof(text),
                 "regions: [{name: eu}]\ngroups: [{name: g, driver: postgresql, mode: synchronous, "
                 "failover: {%s}, members: [{name: a, region: eu, addresses: 192.0.2.1}, "
                 "{name: b, region: eu, addresses: 192.0.2.2}]}]",
                 keys[i]);
        all[i] = cluster_parse(text);
    }
    for (size_t from = 0; from < 5; from++)
        for (size_t to = 0; to < 5; to++)
            assert_int_equal(gtm_feature_gained(GTM_FEATURE_DB_SAFETY, all[from], all[to]) != NULL,
                             to > 0 && to != from);
    assert_non_null(gtm_feature_gained(GTM_FEATURE_IMPAIRMENT, all[0], all[5]));
    for (size_t i = 0; i < 6; i++)
        gtm_intent_unref(all[i]);
}

static void logins_and_margins_wait_for_older_nodes(void **state)
{
#define QUERY "name: s, prometheus: 'http://127.0.0.1:9', query: up"
    static const char *const texts[] = {
        "regions: [{name: eu}]\ncapacity: {buffer: 0.2}\nsignals: [{" QUERY "}]",
        "regions: [{name: eu}]\ncapacity: {margin: 0.1}",
        "regions: [{name: eu}]\nsignals: [{" QUERY ", tenant: a}]"};
    static const char empty[] = "regions: [{name: eu}]";
    struct gtm_intent *base = cluster_parse(empty);
    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct gtm_intent *next = cluster_parse(texts[i]);
        assert_int_equal(gtm_feature_gained(GTM_FEATURE_SIGNALS, base, next) != NULL, i > 0);
        assert_null(gtm_feature_gained(GTM_FEATURE_SIGNALS, next, next));
        gtm_intent_unref(next);
    }
    gtm_intent_unref(base);
}

static void mysql_waits_for_older_nodes(void **state)
{
    static const char *const drivers[] = {"driver: mysql", "driver: mariadb"};
    char said[256];
    struct gtm_intent *base = with_database("", PG, "role: writer", said);
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct gtm_intent *next = with_database("", drivers[i], "role: writer", said);
        assert_string_equal(said, "");
        assert_non_null(gtm_feature_gained(GTM_FEATURE_MYSQL, base, next));
        assert_null(gtm_feature_gained(GTM_FEATURE_MYSQL, next, next));
        assert_null(gtm_feature_gained(GTM_FEATURE_MYSQL, next, base));
        gtm_intent_unref(next);
    }
    assert_null(with_database("", "driver: mariadb, sync: {acks: 2}", "role: writer", said));
    assert_non_null(strstr(said, "only one standby"));
    gtm_intent_unref(base);
}

/* Puts the key into the item of that number. */
static struct gtm_intent *with_key(size_t item, const char *key)
{
    const char *keys[6] = {"", "", "", "", "", ""};
    char text[1024];
    keys[item] = key;
    snprintf(text, sizeof(text),
             "regions: [{name: eu}, {name: us}]\n"
             "monitors: [{%s name: m, kind: http}]\n"
             "pools: [{%s name: p, monitors: m, endpoints: [\n"
             "  {name: a, region: eu, addresses: 192.0.2.1},\n"
             "  {name: b, region: us, addresses: 192.0.2.2}]}]\n"
             "capacity: {load: {%s pool: p, requests_per_s: s}}\n"
             "signals: [{name: s, prometheus: 'http://a/', query: x, region_label: region},\n"
             "  {name: h, haproxy: {%s backends: a, stats: {eu: 'http://a/'}}}]\n"
             "drills: [{%s name: d, level: fault, with: {region: eu}, schedule: '0 3 * * *'}]\n"
             "groups: [{%s name: g, driver: postgresql, mode: synchronous, members: [\n"
             "  {name: a, region: eu, addresses: 192.0.2.1},\n"
             "  {name: b, region: us, addresses: 192.0.2.2}]}]\n",
             keys[0], keys[1], keys[2], keys[3], keys[4], keys[5]);
    return cluster_parse(text);
}

static void on_shutdown_waits_for_older_nodes(void **state)
{
    struct gtm_intent *base = with_key(0, ""),
                      *next = with_key(5, "failover: {on_shutdown: stay},");
    assert_non_null(gtm_feature_gained(GTM_FEATURE_RESTARTS, base, next));
    assert_null(gtm_feature_gained(GTM_FEATURE_RESTARTS, next, next));
    gtm_intent_unref(base);
    gtm_intent_unref(next);
}

static void each_key_of_impairment_waits_for_older_nodes(void **state)
{
    static const char *const keys[6][5] = {
        {"keep_alive: true,", "keep_alive: false,", "load: {errors: /e},"},
        {"autoshift: true,", "partial_failover: true,", "autoshift: false,",
         "partial_failover: false,"},
        {"errors: s,", "errors_per_s: s,", "latency_ms: s,"},
        {"hard_stop_after: 1h,", "hard_stop_after: 5m,", "hard_stop_after: 0s,"},
        {"errors: 30%,"},
        {"failover: {slow_commit: 250ms},"}};
    struct gtm_intent *base = with_key(0, "");
    for (size_t item = 0; item < 6; item++) {
        for (const char *const *key = keys[item]; *key; key++) {
            struct gtm_intent *next = with_key(item, *key);
            if (!gtm_feature_gained(GTM_FEATURE_IMPAIRMENT, base, next))
                fail_msg("%s is not blocked", *key);
            assert_null(gtm_feature_gained(GTM_FEATURE_IMPAIRMENT, next, next));
            assert_null(gtm_feature_gained(GTM_FEATURE_IMPAIRMENT, next, base));
            gtm_intent_unref(next);
        }
    }
    gtm_intent_unref(base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_of_impairment_waits_for_older_nodes),
        cmocka_unit_test(on_shutdown_waits_for_older_nodes),
        cmocka_unit_test(logins_and_margins_wait_for_older_nodes),
        cmocka_unit_test(failover_timeouts_that_an_older_node_cannot_read),
        cmocka_unit_test(local_first_waits_for_older_nodes_and_refuses_what_cannot_work),
        cmocka_unit_test(mysql_waits_for_older_nodes),
        cmocka_unit_test(fates_that_an_older_node_cannot_read),
        cmocka_unit_test(updates_that_an_older_node_cannot_read),
        cmocka_unit_test(older_nodes_do_not_know_the_level_restore),
        cmocka_unit_test(dnssec_that_an_older_node_cannot_read),
        cmocka_unit_test(older_nodes_refuse_the_key_of_local_verdicts),
        cmocka_unit_test(rules_that_an_older_node_cannot_read)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
