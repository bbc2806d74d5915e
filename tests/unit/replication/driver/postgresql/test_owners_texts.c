/* SPDX-License-Identifier: Apache-2.0 */
#include "replication/driver/postgresql/conninfo.h"
#include "replication/driver/postgresql/hba.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SCRAM " scram-sha-256\n"
#define TLS   "ssl TLSv1.2\nca\n"

static const struct repl_spec spec = {.members_count = 2,
                                      .members = {{.host = "10.0.1.5", .address = "10.0.1.5"},
                                                  {.host = "eu.example", .address = "10.0.2.5"}}};

static unsigned demand(const char *rules)
{
    bool own;
    return pg_rules_demand(rules, &spec, 0, "copier", 0, &own);
}

static void protection_stays_until_a_rule_asks_for_less(void **state)
{
    bool own;
    assert_int_equal(pg_rules_demand("1 host replication all 127.0.0.1/32" SCRAM, &spec, 0,
                                     "copier", REPL_BY_TLS, &own),
                     REPL_BY_TLS);
    assert_int_equal(
        pg_rules_demand("1 host replication all all" SCRAM, &spec, 0, "copier", REPL_BY_TLS, &own),
        0);
}

static void replication_is_as_protected_as_its_weakest_way_in(void **state)
{
    const unsigned certified = REPL_BY_TLS | REPL_BY_CERTIFICATE;
    assert_int_equal(demand("1 host replication all 10.0.0.0/8" SCRAM), 0);
    assert_int_equal(demand("1 hostssl replication all 10.0.0.0/8" SCRAM), REPL_BY_TLS);
    assert_int_equal(
        demand("1 hostssl replication all all trust+ca\n2 host replication all all" SCRAM), 0);
    assert_int_equal(
        demand("1 hostnossl replication all all reject\n2 host replication all all" SCRAM),
        REPL_BY_TLS);
    assert_int_equal(demand(TLS "1 hostnossl all all all reject\n2 host replication all all" SCRAM),
                     REPL_BY_TLS);
    assert_int_equal(
        demand("1 host replication barman all" SCRAM "2 hostssl replication copier all trust+ca\n"),
        certified);
    assert_int_equal(
        demand("1 hostssl replication barman all cert+full\n2 host replication copier all" SCRAM),
        0);
    assert_int_equal(demand("1 host replication all 127.0.0.1/32" SCRAM
                            "2 hostssl replication all samenet cert+full\n"),
                     certified | REPL_BY_NAME);
    assert_int_equal(demand("1 hostssl replication all 127.0.0.1/32" SCRAM), 0);
    assert_int_equal(demand("1 hostssl replication /^cop all" SCRAM), REPL_BY_TLS);
    assert_int_equal(demand("1 hostgssenc replication all all gss\n"),
                     REPL_BY_GSSENC | REPL_BY_KERBEROS);
    assert_int_equal(demand("1 hostssl replication gtm_replication all" SCRAM
                            "2 hostssl replication all all gss\n"),
                     REPL_BY_TLS);
}

static const char *lacks(const char *primarys, const char *standbys)
{
    static char text[512];
    char digest[REPL_CLIENTS_BYTES];
    struct gtm_buf out = {0};
    pg_rules_digest(primarys, &spec.members[0], digest);
    bool whole = pg_rules_compare(digest, standbys, &spec.members[1], &out);
    snprintf(text, sizeof(text), "%s%s", out.data ? out.data : "", whole ? "" : "?");
    gtm_buf_fini(&out);
    return text;
}

static void rules_that_let_the_same_clients_in_raise_no_alarm(void **state)
{
    static const char *const pairs[][2] = {
        {"1 host shop app 10.1.0.0/16" SCRAM, "1 host all all 0.0.0.0/0 md5\n"},
        {"1 host shop,sales app 10.0.0.0/8 md5\n",
         "1 host shop app all trust\n2 host sales app all" SCRAM},
        {"1 host all all 10.2.0.0/15" SCRAM,
         "1 host all all 10.3.0.0/16" SCRAM "2 host all all 10.2.0.0/16" SCRAM},
        {"1 host all all 10.0.1.5/32 trust\n2 host all all 10.0.2.5/32 trust\n3 host all all "
         "samehost trust\n4 host replication all all trust\n",
         ""},
        {"1 host shop ann all" SCRAM, "1 host shop +staff all" SCRAM "member +staff ann\n"},
        {"1 host all postgres all reject\n2 host all all all" SCRAM,
         "1 host all postgres 10.0.0.0/8 reject\n2 host all all all" SCRAM},
        {"1 host all all 10.9.0.0/16 reject\n2 host all all 10.9.1.0/24" SCRAM, ""},
        {TLS "1 host all all all" SCRAM,
         TLS "1 hostssl all all all" SCRAM "2 hostnossl all all all" SCRAM},
        {"1 host all all .example.com ldap\n", "1 host all all 0.0.0.0/0 ldap\n"},
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        assert_string_equal(lacks(pairs[i][0], pairs[i][1]), "");
}

static void identical_files_raise_no_alarm(void **state)
{
    static const char *const rules[] = {
        "1 hostssl replication,postgres gtm_replication 10.0.0.0/8 cert+full+map\n",
        "2 hostssl all all 10.0.0.0/8" SCRAM,
        "3 host all all 10.0.1.5/32" SCRAM,
        "4 host all all 10.0.2.5/32 reject\n",
        "5 host all all samehost ident\n",
        "6 host all all 10.0.0.0/8 ldap\n",
        "7 host shop app all md5\n",
        "8 hostnossl all all all reject\n"};
    const size_t count = sizeof(rules) / sizeof(rules[0]);
    char file[512];
    for (size_t i = 0; i < count * count * count; i++) {
        snprintf(file, sizeof(file), TLS "%s%s%s", rules[i % count], rules[i / count % count],
                 rules[i / count / count]);
        if (*lacks(file, file))
            fail_msg("%s", file);
    }
}

static void what_turns_a_client_away_is_named(void **state)
{
    static const char *const standbys[] = {
        TLS,
        TLS "1 host shop app 10.1.0.0/17 md5\n",
        TLS "1 hostssl all all all md5\n",
        TLS "1 host sales app all md5\n",
        TLS "1 host all all all" SCRAM,
        TLS "1 host all app 10.1.2.3/32 reject\n2 host all all all md5\n",
        TLS "1 hostssl all all all md5+ca\n2 host all all all md5\n",
        TLS "1 host all all ::/0 md5\n"};
    for (size_t i = 0; i < sizeof(standbys) / sizeof(standbys[0]); i++)
        assert_string_equal(lacks(TLS "md5\n7 host shop app 10.1.0.0/16 md5\n", standbys[i]),
                            "\"host shop app 10.1.0.0/16 md5\" of pg_hba.conf");
    assert_string_equal(lacks(TLS, ""), "ssl = on");
    assert_string_equal(lacks(TLS, "ssl TLSv1.3\n"), "ssl_min_protocol_version = TLSv1.2");
    assert_string_equal(lacks("0 ident ann app\n", "0 ident bob app\n"),
                        "the mapping of ann to app in pg_ident.conf");
}

static const char *lacks_of_many(int count, int missing)
{
    struct gtm_buf primarys = {0}, standbys = {0};
    for (int i = 1; i <= count; i++) {
        gtm_buf_addf(&primarys, "%d host db%d user%d 10.9.0.0/16" SCRAM, i, i, i);
        if (i != missing)
            gtm_buf_addf(&standbys, "%d host db%d user%d 10.9.0.0/16" SCRAM, i + 5, i, i);
    }
    const char *text = lacks(primarys.data, standbys.data);
    gtm_buf_fini(&primarys);
    gtm_buf_fini(&standbys);
    return text;
}

static void long_files_are_compared_or_called_unchecked(void **state)
{
    assert_string_equal(lacks_of_many(300, 0), "");
    assert_string_equal(lacks_of_many(300, 151), "line 151 of the primary's pg_hba.conf");
    assert_string_equal(lacks_of_many(3000, 0), "");
    assert_string_equal(lacks_of_many(3000, 2999), "?");
}

static void check_merge(const char *base, const char *over, enum pg_merging how, const char *result)
{
    struct gtm_buf plain = {0}, out = {0};
    pg_options_add(&plain, over);
    pg_options_merge(base, plain.data, how, &out);
    assert_string_equal(out.data, result);
    gtm_buf_fini(&plain);
    gtm_buf_fini(&out);
}

static void options_are_kept_without_secrets_and_never_weakened(void **state)
{
    check_merge("", "host=a password=x sslpassword=y sslsni=1 sslmode = verify-ca sslkey='a \\'b'",
                PG_REPLACE, "sslmode=verify-ca sslkey='a \\'b'");
    check_merge("", "postgresql://me:x%3Fy@a/db?sslcert=%2Fc&sslmode=require", PG_REPLACE,
                "user=me sslmode=require sslcert=/c");
    check_merge("sslmode=verify-full sslcert=a", "sslmode=require sslcert=b", PG_NO_WEAKER,
                "sslmode=verify-full sslcert=b");
    check_merge("sslmode=verify-full sslcert=a", "sslmode=require sslcert=''", PG_REPLACE,
                "sslmode=require");
    check_merge("sslmode=disable channel_binding=require", "", PG_BORROW,
                "channel_binding=require");
}

static void variables_and_settings_are_read_as_their_owners_read_them(void **state)
{
    static const char expected[] = "A=it's\0B=x y\0C=a#b\0D=q\"\0E=";
    struct gtm_buf out = {0};
    char value[16];
    pg_parse_variables(
        "# no\nA = 'it''s' # c\nexport B=x y  # c\nC=a#b\nD=\"q\\\"\"\nwords only\nE=\n", &out);
    assert_int_equal(out.len, sizeof(expected));
    assert_memory_equal(out.data, expected, sizeof(expected));
    gtm_buf_fini(&out);
    assert_true(pg_conf_value("a = 1\nab = 2\nA 'x''y\\\\' # c\n", "a", value, sizeof(value)));
    assert_string_equal(value, "x'y\\");
}

static void rules_are_tightened_only_when_all_can_follow(void **state)
{
    struct repl_access own = {.demanded = REPL_BY_TLS, .met = REPL_BY_TLS};
    struct repl_peers peers = {.demanded = REPL_BY_CERTIFICATE, .enforced = REPL_BY_ALL};
    assert_int_equal(repl_required_protection(&own, &peers), REPL_BY_TLS | REPL_BY_CERTIFICATE);
    own.has_rules = true;
    assert_int_equal(repl_required_protection(&own, &peers), 0);
    peers.met = REPL_BY_ALL;
    assert_int_equal(repl_required_protection(&own, &peers), REPL_BY_TLS);
    own.enforced = REPL_BY_TLS;
    peers.met = 0;
    assert_int_equal(repl_required_protection(&own, &peers), REPL_BY_TLS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replication_is_as_protected_as_its_weakest_way_in),
        cmocka_unit_test(rules_that_let_the_same_clients_in_raise_no_alarm),
        cmocka_unit_test(identical_files_raise_no_alarm),
        cmocka_unit_test(protection_stays_until_a_rule_asks_for_less),
        cmocka_unit_test(what_turns_a_client_away_is_named),
        cmocka_unit_test(long_files_are_compared_or_called_unchecked),
        cmocka_unit_test(options_are_kept_without_secrets_and_never_weakened),
        cmocka_unit_test(variables_and_settings_are_read_as_their_owners_read_them),
        cmocka_unit_test(rules_are_tightened_only_when_all_can_follow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
