/* SPDX-License-Identifier: Apache-2.0
 *
 * Patroni's answers, the patches of a standby cluster, and kinship. Real clusters are in
 * tests/e2e/replication/test_groups_patroni.py.
 */
#include "replication/driver/postgresql/patroni_formats.h"

#include "gtm/base/mem.h"
#include "replication/driver/postgresql/formats.h"
#include "tests/support/unit.h"

#include <stdio.h>
#include <string.h>

#define SEALED "'standby_cluster':{'restore_command':'" PT_SEAL "'}"

static const struct repl_spec spec = {
    .members_count = 2,
    .members = {{.host = "us", .port = 5432}, {.host = "eu", .address = "10.0.2.9", .port = 5432}}};

static const char *quoted(const char *text)
{
    static char out[1024];
    snprintf(out, sizeof(out), "%s", text);
    for (char *c = out; (c = strchr(c, '\''));)
        *c = '"';
    return out;
}

static bool cluster_of(const char *text, struct pt_cluster *ret)
{
    struct gtm_json *answer = test_json_quoted(text);
    bool good = pt_parse_cluster(answer, ret);
    gtm_json_free(answer);
    return good;
}

static struct pt_config config_of(const char *text)
{
    struct gtm_json *answer = test_json_quoted(text);
    struct pt_config config;
    assert_true(pt_parse_config(answer, &config));
    gtm_json_free(answer);
    return config;
}

static int upstream_of(const char *text)
{
    struct pt_config config = config_of(text);
    return pt_upstream(&config, &spec, 0);
}

static void is(struct gtm_json *value, const char *expected)
{
    char *text = gtm_json_print(value, false);
    assert_string_equal(text, quoted(expected));
    gtm_free(text);
    gtm_json_free(value);
}

static void the_leader_is_found_among_the_members(void **state)
{
    struct pt_cluster c;
    (void)state;
    assert_true(cluster_of("{'members':[{'name':'a','role':'replica','host':'x','port':1},{'name':'"
                           "b','role':'standby_leader',"
                           "'host':'db-2','port':5433,'api_url':'https://[::1]:8008/patroni'}]}",
                           &c));
    assert_true(c.has_leader && c.runs && c.port == 5433);
    assert_string_equal(c.host, "db-2");
    assert_string_equal(c.api, "https://[::1]:8008");
    assert_true(cluster_of("{'members':[{'role':'replica','state':'stopped'}]}", &c));
    assert_false(c.has_leader || c.runs);
    assert_false(cluster_of("{'members':[{'role':'leader'},{'role':'leader'}]}", &c));
    assert_false(cluster_of("{'status':'ok'}", &c));
}

static void a_leader_is_never_a_socket_or_a_default(void **state)
{
    static const char *const places[] = {"'port':5432",
                                         "'host':'','port':5432",
                                         "'host':'/tmp','port':5432",
                                         "'host':'@a','port':5432",
                                         "'host':'a,','port':5432",
                                         "'host':'a'",
                                         "'host':'a','port':65536",
                                         "'api_url':'http://u@a/'",
                                         "'api_url':'file:///a'"};
    struct pt_cluster c;
    char text[128];
    (void)state;
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        snprintf(text, sizeof(text), "{'members':[{'role':'leader',%s}]}", places[i]);
        assert_true(cluster_of(text, &c) && c.has_leader && !c.host[0] && !c.api[0]);
    }
}

static void a_configuration_is_read_as_patroni_does(void **state)
{
    (void)state;
    assert_false(
        config_of("{'standby_cluster':{'create_replica_methods':['basebackup']}}").standby);
    assert_true(config_of("{'standby_cluster':{'port':5432}}").standby);
    assert_true(config_of("{'pause':'On'}").paused);
    assert_false(config_of("{'pause':true}").paused_by_gtm);
    assert_false(config_of("{'gtm':{'paused':true}}").paused_by_gtm);
    assert_true(config_of("{'pause':true,'gtm':{'paused':true}}").paused_by_gtm);
    assert_int_equal(upstream_of("{" SEALED "}"), REPL_NOBODY);
    assert_int_equal(upstream_of("{'standby_cluster':{'host':'eu'}}"), 1);
    assert_int_equal(upstream_of("{'standby_cluster':{'host':'10.0.2.9','port':'5432'}}"), 1);
    assert_int_equal(upstream_of("{'standby_cluster':{'host':'eu','port':5433}}"), REPL_FOREIGN);
    assert_int_equal(upstream_of("{'standby_cluster':{'host':'us'}}"), REPL_FOREIGN);
    assert_int_equal(upstream_of("{'standby_cluster':{'restore_command':'cp'}}"), REPL_FOREIGN);
    assert_int_equal(
        upstream_of("{'standby_cluster':{'host':null,'restore_command':'" PT_SEAL "'}}"),
        REPL_FOREIGN);
}

static void the_owners_keys_outlast_a_seal(void **state)
{
    struct gtm_json *owners = test_json_quoted(
        "{'standby_cluster':{'host':'x','port':1,'restore_command':'cp','primary_slot_name':'s'}}");
    struct gtm_json *seal = pt_patch_adding(owners, NULL),
                    *follow = pt_patch_adding(seal, &spec.members[1]);
    (void)state;
    is(pt_patch_removing(owners, seal),
       "{'standby_cluster':{'host':null,'port':null,'primary_slot_name':null}}");
    is(pt_patch_adding(seal, NULL), "{" SEALED "}"); /* a second one leaves them aside */
    assert_null(pt_patch_removing(seal, follow));
    is(follow, "{'standby_cluster':{'restore_command':'cp','primary_slot_name':'s','host':'eu','"
               "port':5432}}");
    gtm_json_free(seal);
    gtm_json_free(owners);
}

static void a_primary_is_sealed_without_a_null(void **state)
{
    struct gtm_json *primary = test_json_quoted("{'ttl':30}"),
                    *seal = pt_patch_adding(primary, NULL);
    struct gtm_json *follow = pt_patch_adding(seal, &spec.members[1]);
    (void)state;
    assert_null(pt_patch_removing(primary, seal));
    is(pt_patch_removing(seal, follow), "{'standby_cluster':{'restore_command':null}}");
    is(seal, "{" SEALED "}");
    gtm_json_free(follow);
    gtm_json_free(primary);
}

static struct pt_lineage line(const char *history, uint32_t timeline, uint64_t lsn)
{
    struct pt_lineage ret = {.position = {timeline, lsn}};
    assert_true(pg_parse_history(history, &ret.history));
    return ret;
}

static enum pt_relation kin(struct pt_lineage mine, struct pt_lineage theirs, uint64_t fork_lsn)
{
    return pt_compare_lineage(&mine, &theirs, fork_lsn);
}

static void a_twin_is_told_from_what_can_be_rewound(void **state)
{
    const struct pt_lineage second = line("1 0/300\n", 2, 0x900),
                            third = line("1 0/300\n2 0/600\n", 3, 0x900);
    (void)state;
    assert_int_equal(kin(line("", 1, 0x300), second, 0), PT_WITHIN);
    assert_int_equal(kin(line("1 0/300\n", 2, 0x500), third, 0), PT_WITHIN);
    assert_int_equal(kin(line("", 1, 0x301), second, 0x300), PT_DIVERGED);
    assert_int_equal(kin(line("1 0/400\n2 0/500\n", 3, 0x600), second, 0x300), PT_DIVERGED);
    assert_int_equal(kin(line("1 0/400\n", 2, 0x700), third, 0x300), PT_DIVERGED);
    /* Its Patroni has promoted it again, to the number that the new primary took. */
    assert_int_equal(kin(line("1 0/400\n", 2, 0x500), second, 0x300), PT_TWIN);
    assert_int_equal(kin(line("1 0/400\n", 2, 0x500), third, 0x300), PT_TWIN);
    assert_int_equal(kin(line("1 0/200\n", 2, 0x280), second, 0), PT_TWIN);
    /* … and at the same place: pg_rewind would find no fork, or one that is too late. */
    assert_int_equal(kin(line("1 0/300\n", 2, 0x500), second, 0x300), PT_UNCERTAIN);
    assert_int_equal(kin(line("1 0/300\n", 2, 0x700), third, 0x300), PT_TWIN);
}

static void long_histories_are_compared_by_their_ends(void **state)
{
    char text[1024] = "";
    (void)state;
    for (unsigned timeline = 1; timeline < 40; timeline++)
        snprintf(text + strlen(text), sizeof(text) - strlen(text), "%u 0/%X00\n", timeline,
                 timeline);
    struct pt_lineage within = line(text, 40, 0x2800), past = line(text, 40, 0x2801);
    snprintf(text + strlen(text), sizeof(text) - strlen(text), "40 0/2800\n");
    assert_int_equal(kin(within, line(text, 41, 0x9000), 0), PT_WITHIN);
    assert_int_equal(kin(past, line(text, 41, 0x9000), 0x2800), PT_DIVERGED);
    assert_int_equal(kin(line("", 1, 0x50), line(text, 41, 0x9000), 0), PT_TWIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_is_found_among_the_members),
        cmocka_unit_test(a_leader_is_never_a_socket_or_a_default),
        cmocka_unit_test(a_configuration_is_read_as_patroni_does),
        cmocka_unit_test(the_owners_keys_outlast_a_seal),
        cmocka_unit_test(a_primary_is_sealed_without_a_null),
        cmocka_unit_test(a_twin_is_told_from_what_can_be_rewound),
        cmocka_unit_test(long_histories_are_compared_by_their_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
