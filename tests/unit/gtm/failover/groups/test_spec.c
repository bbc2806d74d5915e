/* SPDX-License-Identifier: Apache-2.0
 *
 * From the text of a group to its struct, and on to its spec.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/documents/documents.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

#define HEAD                                          \
    "regions: [{name: us}, {name: eu}, {name: ap}]\n" \
    "groups: [{name: g, driver: postgresql, mode: synchronous, "
#define A "{name: a, region: us, addresses: 192.0.2.1}"
#define B "{name: b, region: eu, addresses: [\"2001:db8::2\", 192.0.2.2]}"
#define C "{name: c, region: ap, addresses: 192.0.2.3, async: true}"
#define D "{name: d, region: ap, addresses: 192.0.2.4}"

static struct repl_spec spec;
static struct gtm_error err;

/* The text counts as stored, since a new one with too many members would not load. */
static int make(const char *text, struct gtm__spec_source source)
{
    const struct gtm_intent_reading stored = {.taken = GTM_INTENT_TAKEN};
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse_as("c.yaml", text, strlen(text), &stored, &diags);
    gtm_diags_fini(&diags);
    assert_non_null(intent);
    source.intent = intent;
    source.group = &intent->groups[0];
    int rc = gtm_groups__make_spec(&source, &spec, &err);
    gtm_intent_unref(intent);
    return rc;
}

static int make_new(const char *text)
{
    return make(text, (struct gtm__spec_source){0});
}

static int make_dsn(const char *dsn)
{
    char text[1024];
    snprintf(text, sizeof(text),
             HEAD "members: [" A ", {name: b, region: eu, addresses: 192.0.2.2, dsn: \"%s\"}]}]",
             dsn);
    return make_new(text);
}

static void the_defaults_follow_the_mode(void **state)
{
    struct gtm_intent *intent =
        cluster_parse(HEAD "targets: {rpo: 0s}, members: [" A ", " B "]}, "
                           "{name: h, driver: patroni, mode: asynchronous, members: [" A "]}]");
    const struct gtm_group *g = &intent->groups[0], *h = &intent->groups[1];
    assert_true(g->has_rpo && !g->has_rto && g->acks == 1 && h->acks == 0);
    assert_int_equal(g->on_store_loss, GTM_STORE_LOSS_PROMISE);
    assert_int_equal(h->on_store_loss, GTM_STORE_LOSS_KEEP);
    gtm_intent_unref(intent);
    intent = cluster_parse(HEAD "on_store_loss: fence, members: [" A ", " B "]}]");
    assert_int_equal(intent->inactive_count, 0);
    gtm_intent_unref(intent);
}

static void defaults_and_keys(void **state)
{
    assert_int_equal(make_new(HEAD "members: [" A ", " B ", " C "]}]"), 0);
    assert_true(spec.acks == 1 && !spec.automatic && !spec.go_on_alone && spec.vantages == 3);
    assert_string_equal(spec.members[1].host, "2001:db8::2");
    assert_true(spec.members[2].async);
    assert_int_equal(spec.members[0].successors, 6);
    assert_int_equal(make_new(HEAD "sync: {acks: 2, when_no_voter: continue}, "
                                   "failover: {mode: auto, cooldown: 30d}, members: [" A ", " B
                                   ", " D "]}]"),
                     0);
    assert_true(spec.acks == 2 && spec.automatic && spec.go_on_alone);
    assert_int_equal(spec.cooldown_ms, 30 * 86400000ull);
}

static void local_first_is_stored_only_when_asked_for(void **state)
{
    assert_int_equal(make_new(HEAD "members: [" A ", " B ", " D "]}]"), 0);
    char *stored = repl_spec_print(&spec);
    assert_true(!strstr(stored, "prefers") && !strstr(stored, "leave") && !strstr(stored, "local"));
    gtm_free(stored);
    assert_int_equal(make_new(HEAD "sync: {standbys: same_region}, members: [" A ", " B "]}]"), 0);
    assert_true(spec.local_voters && spec.prefers_region && !spec.asks_to_leave);
    assert_int_equal(make_new(HEAD "failover: {other_regions: approve}, members: [" A ", " B "]}]"),
                     0);
    assert_true(!spec.local_voters && spec.prefers_region && spec.asks_to_leave);
}

static void timeouts_reach_the_document_only_when_set(void **state)
{
    assert_int_equal(make_new(HEAD "members: [" A ", " B ", " D "]}]"), 0);
    char *stored = repl_spec_print(&spec);
    assert_true(!strstr(stored, "after") && !strstr(stored, "timeout"));
    gtm_free(stored);
    assert_true(repl_after_ms(&spec) == 3000 && repl_recovery_timeout_ms(&spec) == 300000);
    assert_true(repl_busy_timeout_ms(&spec) == 30000 && repl_commit_timeout_ms(&spec) == 15000);
    assert_int_equal(make_new(HEAD "failover: {after: 1.2s, recovery_timeout: 1d, busy_timeout: "
                                   "5s, commit_timeout: 1m}, members: [" A ", " B ", " D "]}]"),
                     0);
    stored = repl_spec_print(&spec);
    assert_int_equal(repl_spec_parse(stored, strlen(stored), &spec, &err), 0);
    gtm_free(stored);
    assert_true(repl_after_ms(&spec) == 1200 && repl_recovery_timeout_ms(&spec) == 86400000);
    assert_true(repl_busy_timeout_ms(&spec) == 5000 && repl_commit_timeout_ms(&spec) == 60000);
}

static void kin_share_a_fate_that_not_all_have(void **state)
{
#define FATES(us, eu, ap)                                                     \
    "regions: [{name: us, " us "}, {name: eu, " eu "}, {name: ap, " ap "}]\n" \
    "groups: [{name: g, driver: postgresql, mode: synchronous, members: [" A ", " B ", " D "]}]"
    assert_int_equal(make_new(FATES("fate: {k: x, l: z}", "fate: {k: x, l: z}", "fate: {l: z}")),
                     0);
    assert_true(spec.members[0].kin == 2 && spec.members[1].kin == 1 && spec.members[2].kin == 0);
    char *stored = repl_spec_print(&spec);
    assert_int_equal(repl_spec_parse(stored, strlen(stored), &spec, &err), 0);
    assert_int_equal(spec.members[0].kin, 2);
    gtm_free(stored);
    assert_int_equal(make_new(FATES("failure_domain: x", "failure_domain: x", "")), 0);
    assert_int_equal(spec.members[0].kin, 0); /* an upgrade changes no spec */
    assert_int_equal(make_new(FATES("failure_domain: x", "failure_domain: x", "etcd_members: 1")),
                     0);
    assert_int_equal(spec.members[0].kin, 0); /* nor does what is only for warnings */
}

static void pairs_hold_both_ways_and_none_is_not_all(void **state)
{
    assert_int_equal(
        make_new(HEAD "failover: {pairs: [[us, eu]]}, members: [" A ", " B ", " C ", " D "]}]"), 0);
    assert_int_equal(spec.members[0].successors, 2);
    assert_int_equal(spec.members[1].successors, 1);
    assert_int_equal(spec.members[2].successors, 8);
    assert_int_equal(make_new(HEAD "failover: {pairs: []}, members: [" A ", " B "]}]"), 0);
    assert_int_equal(spec.members[0].successors, 0);
}

static void host_and_port_come_from_the_dsn(void **state)
{
    static const struct {
        const char *dsn, *host;
        unsigned port;
    } cases[] = {
        {"user=gtm", "192.0.2.2", 5432},
        {"host = 'db.example' port=5433", "db.example", 5433},
        {"hostaddr=192.0.2.9", "192.0.2.9", 5432},
        {"host=/run/postgresql port=1", "192.0.2.2", 1},
        {"postgresql://gtm@[2001:db8::9]:6000/x?sslmode=require", "2001:db8::9", 6000},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(make_dsn(cases[i].dsn), 0);
        assert_string_equal(spec.members[1].host, cases[i].host);
        assert_int_equal(spec.members[1].port, cases[i].port);
        assert_string_equal(spec.members[1].address, "192.0.2.2");
    }
}

static void what_cannot_be_run_is_said(void **state)
{
    static const char *const cases[][2] = {
        {"nonsense", "cannot read"},
        {"postgresql://u:s3cret@[", "cannot read"},
        {"postgresql://u:s3cret@h", "a password"},
        {"host=a,b", "several hosts"},
        {"port=65536", "not 1 to"},
        {"port=5x", "not 1 to"},
        {"host=192.0.2.1", "same host and port"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(make_dsn(cases[i][0]), GTM_EINVAL);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_null(strstr(err.text, "s3cret"));
    }
    char dsn[REPL_DSN_BYTES + 1];
    snprintf(dsn, sizeof(dsn), "user=%0507d", 0);
    assert_int_equal(make_dsn(dsn), GTM_EINVAL);
    assert_int_equal(make_new(HEAD "members: [" A ", {name: b, region: eu}]}]"), GTM_EINVAL);
    assert_int_equal(
        make_new(HEAD "members: [" A ", {name: b, region: eu, dsn: host=db.example}]}]"),
        GTM_EINVAL);
    const char *by_host = HEAD "members: [" A ", {name: b, region: eu, dsn: host=192.0.2.9}]}]";
    assert_int_equal(make_new(by_host), 0);
    assert_int_equal(make(by_host, (struct gtm__spec_source){.named = true}), GTM_EINVAL);
}

static int make_many(unsigned count, struct gtm__spec_source source)
{
    struct gtm_buf text = {0};
    gtm_buf_addf(&text, HEAD "members: [");
    for (unsigned i = 1; i <= count; i++)
        gtm_buf_addf(&text, "{name: m%u, region: us, addresses: 198.51.100.%u}%s", i, i,
                     i < count ? ", " : "]}]");
    int rc = make(text.data, source);
    gtm_buf_fini(&text);
    return rc;
}

static void members_in_use_stay_and_count(void **state)
{
    assert_int_equal(make_new(HEAD "members: [" A ", " B "]}]"), 0);
    const struct repl_spec old = spec;
    assert_int_equal(make_many(31, (struct gtm__spec_source){.old = &old, .in_use = 2}), 0);
    assert_string_equal(spec.members[31].name, "b");
    assert_true(spec.members[31].leaving);
    assert_int_equal(spec.members[31].successors, UINT32_MAX >> 1);
    assert_int_equal(make_many(31, (struct gtm__spec_source){.old = &old, .in_use = 3}),
                     GTM_EINVAL);
    assert_int_equal(make_many(33, (struct gtm__spec_source){0}), GTM_EINVAL);
}

static void a_log_voter_needs_two_databases_and_stays_what_it_is(void **state)
{
#define W "{name: d, region: ap, addresses: 192.0.2.4, holds: log"
    static const char *const cases[][2] = {
        {HEAD "members: [" W "}]}]", "there are 0"},
        {HEAD "members: [" A ", " C ", " W "}]}]", "needs two members beside it"},
        {HEAD "members: [" A ", " B ", " W ", async: true}]}]", "cannot be async"},
        {HEAD "members: [" A ", " B ", " W ", async: True}]}]", "cannot be async"},
        {"regions: [{name: us}, {name: eu}, {name: ap}]\n"
         "groups: [{name: g, driver: postgresql, mode: asynchronous, members: [" A ", " B ", " W
         "}]}]",
         "needs driver: postgresql and mode: synchronous"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_diags diags = {0};
        bool said = false;
        assert_null(gtm_intent_parse("cluster.yaml", cases[i][0], strlen(cases[i][0]), &diags));
        for (size_t n = 0; n < diags.count; n++)
            said |= strstr(diags.items[n].text, cases[i][1]) != NULL;
        gtm_diags_fini(&diags);
        assert_true(said);
    }
    const char *delayed = HEAD "members: [" A ", " B ", " W ", delay: 1h}]}]";
    struct gtm_diags once = {0};
    assert_null(gtm_intent_parse("cluster.yaml", delayed, strlen(delayed), &once));
    assert_int_equal(once.count, 1);
    assert_non_null(strstr(once.items[0].text, "cannot be async or have a delay"));
    gtm_diags_fini(&once);
    const char *with = HEAD "members: [" A ", " B ", " W "}]}]",
               *without = HEAD "members: [" A ", " B ", " D "]}]";
    assert_int_equal(make_new(with), 0);
    assert_true(spec.members[2].log && !spec.members[1].log);
    const struct repl_spec old = spec;
    assert_int_equal(make(without, (struct gtm__spec_source){.old = &old, .in_use = 1}),
                     GTM_EINVAL);
    assert_non_null(strstr(err.text, "cannot change what it holds"));
}

static int make_redis(const char *terms, const char *dsn, struct gtm__spec_source source)
{
    char text[1024];
    snprintf(text, sizeof(text),
             "regions: [{name: us}, {name: eu}]\ngroups: [{name: g, driver: redis, %s, members: [" A
             ", {name: b, region: eu, addresses: 192.0.2.2, dsn: \"%s\"}]}]",
             terms, dsn);
    return make(text, source);
}

static void redis_has_its_own_port_and_is_never_synchronous(void **state)
{
    const struct gtm__spec_source none = {0};
    assert_int_equal(make_redis("mode: asynchronous", "redis://b.example:6380", none), 0);
    assert_true(spec.driver == REPL_REDIS && spec.strict && spec.members[0].port == 6379 &&
                spec.members[1].port == 6380);
    assert_string_equal(spec.members[1].host, "b.example");
    assert_int_equal(make_redis("mode: asynchronous, on_store_loss: promise", "port=1234", none),
                     0);
    assert_true(!spec.strict && spec.on_store_loss == REPL_PROMISE);
    assert_int_equal(make_redis("mode: asynchronous", "redis://:secret@b.example", none),
                     GTM_EINVAL);
    assert_null(strstr(err.text, "secret"));
    assert_int_equal(make_redis("mode: synchronous", "port=1234", none), GTM_EINVAL);
    assert_non_null(strstr(err.text, "write mode: asynchronous"));
    assert_int_equal(make_dsn("port=1234"), 0);
    const struct repl_spec old = spec;
    assert_int_equal(make_redis("mode: asynchronous", "port=1234",
                                (struct gtm__spec_source){.old = &old, .in_use = 1}),
                     GTM_EINVAL);
    assert_non_null(strstr(err.text, "cannot change"));
}

static int make_exec(const char *mode, const char *dsn)
{
    char text[1024];
    snprintf(
        text, sizeof(text),
        "regions: [{name: us}]\ngroups: [{name: g, driver: exec, mode: %s, members: [{name: a, "
        "region: us, addresses: 192.0.2.1%s}, {name: b, region: us, addresses: 192.0.2.2, "
        "dsn: port=1}]}]",
        mode, dsn);
    return make(text, (struct gtm__spec_source){0});
}

static void a_store_of_ones_own_needs_a_port_and_is_never_synchronous(void **state)
{
    assert_int_equal(make_exec("asynchronous", ", dsn: \"[fd00::1]:3306\""), 0);
    assert_true(spec.driver == REPL_EXEC && spec.strict && spec.members[0].port == 3306);
    assert_string_equal(spec.members[0].host, "fd00::1");
    assert_int_equal(make_exec("asynchronous", ", dsn: \"mysql://a.example:3307\""), 0);
    assert_int_equal(spec.members[0].port, 3307);
    assert_int_equal(make_exec("asynchronous", ""), GTM_EINVAL);
    assert_non_null(strstr(err.text, "needs a dsn that is HOST:PORT"));
    assert_int_equal(make_exec("synchronous", ", dsn: \"a.example:1\""), GTM_EINVAL);
    assert_non_null(strstr(err.text, "write mode: asynchronous"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_defaults_follow_the_mode),
        cmocka_unit_test(defaults_and_keys),
        cmocka_unit_test(local_first_is_stored_only_when_asked_for),
        cmocka_unit_test(timeouts_reach_the_document_only_when_set),
        cmocka_unit_test(kin_share_a_fate_that_not_all_have),
        cmocka_unit_test(redis_has_its_own_port_and_is_never_synchronous),
        cmocka_unit_test(a_store_of_ones_own_needs_a_port_and_is_never_synchronous),
        cmocka_unit_test(pairs_hold_both_ways_and_none_is_not_all),
        cmocka_unit_test(host_and_port_come_from_the_dsn),
        cmocka_unit_test(what_cannot_be_run_is_said),
        cmocka_unit_test(members_in_use_stay_and_count),
        cmocka_unit_test(a_log_voter_needs_two_databases_and_stays_what_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
