/* SPDX-License-Identifier: Apache-2.0
 *
 * Sets of GTIDs, the digest by which a standby finds its errant transactions, options and names.
 * Real servers are in tests/e2e/replication/test_groups_mysql.py.
 */
#include "replication/driver/mysql/formats.h"

#include "gtm/base/rand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))
#define U             "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define U_UPPER       "3E11FA47-71CA-11E1-9E33-C80AA9429562"
#define V             "8a94f357-aab4-11df-86ab-c80aa9429562"
#define W             "00000000-0000-0000-0000-000000000003"

static struct ms_gtids one, two;
static char digest[256];

static const struct ms_gtids *parse(struct ms_gtids *set, const char *text, bool mariadb)
{
    set->count = 0;
    if (!ms_gtids_add(set, text, mariadb))
        fail_msg("refused: %s", text);
    return set;
}

static uint32_t key_of(const char *uuid)
{
    return ms_hash(uuid, strlen(uuid));
}

/* --- GTIDs --- */

static void sets_are_counted(void **state)
{
    static const struct {
        const char *text;
        bool mariadb;
        uint64_t origins, transactions, reach;
    } rows[] = {
        {"", false, 0, 0, 0},
        {U ":1", false, 1, 1, 1},
        {U ":1-5:7:10-11", false, 1, 8, 11},
        {U ":1-5,\n" V ":3-4", false, 2, 7, 9},
        {U ":1-5," U_UPPER ":1-7", false, 1, 7, 7},
        {U ":1-5:tag:1-2:_b:4", false, 3, 8, 11},
        {U ":tag:1-2," U ":TAG:1-3," V ":tag:1", false, 2, 4, 4},
        {U ":1-4503599627370496", false, 1, UINT64_C(1) << 52, UINT64_C(1) << 52},
        {"", true, 0, 0, 0},
        {"0-1-57", true, 1, 57, 57},
        {"0-1-57,2-3-9", true, 2, 66, 66},
        {"0-1-57,0-2-60,0-3-58", true, 1, 60, 60},
        {"0-1-0", true, 0, 0, 0},
        {"4294967295-4294967295-1", true, 1, 1, 1},
    };
    for (size_t i = 0; i < LENGTH(rows); i++) {
        parse(&one, rows[i].text, rows[i].mariadb);
        if (one.count != rows[i].origins || ms_gtids_count(&one) != rows[i].transactions ||
            ms_gtids_reach(&one, &one) != rows[i].reach)
            fail_msg("%s", rows[i].text);
    }
}

static void malformed_sets_are_refused(void **state)
{
    static const char *const mysql[] = {U ":",
                                        U ":0",
                                        U ":5-1",
                                        U ":1-",
                                        U ":-1",
                                        U ":1-5:5",
                                        U ":7:1",
                                        U ":1x",
                                        U "0:1",
                                        "3e11fa47:1",
                                        "0-1-57",
                                        U ":1-4503599627370497",
                                        U ":99999999999999999999999"};
    static const char *const mariadb[] = {"0",
                                          "0-1",
                                          "0-1-",
                                          "0--1",
                                          "-0-1-1",
                                          "0-1-1-1",
                                          "0-1-+1",
                                          "4294967296-1-1",
                                          "0-4294967296-1",
                                          "0-1-4503599627370497",
                                          "3e11fa47-71ca-11e1-9e33-c80aa9429562:1"};
    for (size_t i = 0; i < LENGTH(mysql); i++)
        if (ms_gtids_add(&one, mysql[i], false))
            fail_msg("%s", mysql[i]);
    for (size_t i = 0; i < LENGTH(mariadb); i++)
        if (ms_gtids_add(&one, mariadb[i], true))
            fail_msg("%s", mariadb[i]);
}

static void a_full_set_takes_no_new_origin(void **state)
{
    char text[32];
    one.count = 0;
    for (unsigned domain = 0; domain <= MS_ORIGINS_MAX; domain++) {
        snprintf(text, sizeof(text), "%u-1-1", domain);
        assert_int_equal(ms_gtids_add(&one, text, true), domain < MS_ORIGINS_MAX);
    }
    assert_true(ms_gtids_add(&one, "7-2-3", true));
    assert_int_equal(ms_gtids_count(&one), MS_ORIGINS_MAX + 2);
}

static void mariadb_gets_the_writer_of_the_last_transaction_back(void **state)
{
    struct gtm_buf text = {0};
    ms_gtids_print(parse(&one, "", true), &text);
    assert_string_equal(text.data, "");
    ms_gtids_print(parse(&one, "0-1-57,2-3-9,0-4-58,2-5-8", true), &text);
    assert_string_equal(text.data, "0-4-58,2-3-9");
    assert_int_equal(ms_gtids_find(&one, 1)->last, 0);
    gtm_buf_fini(&text);
}

static void the_reach_falls_only_when_a_relay_log_is_dropped(void **state)
{
    parse(&one, U ":1-5," V ":1-2", false);
    assert_int_equal(ms_gtids_reach(&one, parse(&two, U ":4-9," W ":1", false)), 12);
    assert_int_equal(ms_gtids_reach(&one, parse(&two, U ":4", false)), 7);
    assert_int_equal(ms_gtids_reach(&one, parse(&two, "", false)), 7);
}

/* --- the digest --- */

static void missing_transactions_of_other_origins_are_seen(void **state)
{
    ms_digest_print(parse(&one, U ":1-10," V ":1-5", false), 3, key_of(U), digest, sizeof(digest));
    assert_false(ms_digest_has_more(digest, 3, parse(&two, U ":1," V ":1-5", false)));
    assert_true(ms_digest_has_more(digest, 3, parse(&two, U ":1-10," V ":1-4", false)));
    assert_true(ms_digest_has_more(digest, 3, parse(&two, U ":1-10", false)));
    assert_false(ms_digest_has_more(digest, 4, &two));
    assert_false(ms_digest_has_more("", 3, &two));
}

static void errant_transactions_are_counted(void **state)
{
    static const struct {
        const char *executed, *received;
        uint64_t excess;
    } rows[] = {
        {"", "", 0},
        {U ":1-10," V ":1-5", "", 0},
        {U ":1-900," V ":1-5", "", 0}, /* the primary has written since its digest */
        {U ":1-3," V ":1-7", "", 2},
        {U ":1-3," W ":1-4", "", 4},
        {U ":1-3," V ":1-6," W ":9", "", 2},
        {V ":1-5:tag:1", "", 1},
        {W ":1-4", W ":1-4", 0}, /* the primary has been given these since */
        {W ":1-5", W ":1-4", 5},
    };
    ms_digest_print(parse(&one, U ":1-10," V ":1-5", false), 3, key_of(U), digest, sizeof(digest));
    for (size_t i = 0; i < LENGTH(rows); i++) {
        uint64_t excess = 99;
        assert_true(ms_digest_excess(digest, 3, parse(&one, rows[i].executed, false),
                                     parse(&two, rows[i].received, false), &excess));
        if (excess != rows[i].excess)
            fail_msg("%s has %d", rows[i].executed, (int)excess);
    }
}

static void a_cut_or_foreign_digest_gives_no_verdict(void **state)
{
    uint64_t excess = 99;
    parse(&one, U ":1-10," V ":1-5," W ":1-123", false);
    parse(&two, "", false);
    ms_digest_print(&one, 3, key_of(U), digest, sizeof(digest));
    assert_false(ms_digest_excess(digest, 4, &one, &two, &excess));
    assert_false(ms_digest_excess("", 3, &one, &two, &excess));
    for (size_t bytes = strlen(digest); bytes > 0; bytes--) {
        memset(digest, '#', sizeof(digest));
        ms_digest_print(&one, 3, key_of(U), digest, bytes);
        assert_int_equal(digest[bytes], '#');
        assert_false(ms_digest_excess(digest, 3, &one, &two, &excess));
    }
    assert_int_equal(excess, 99);
}

/* --- against sets of bits --- */

#define SERVERS 5

static const char *uuid_of(int server)
{
    static char uuid[] = U;
    uuid[35] = (char)('0' + server);
    return uuid;
}

/* Bit n of a server's word is its transaction n + 1. The text is as MySQL prints it. */
static const struct ms_gtids *parse_bits(struct ms_gtids *set, const uint32_t bits[SERVERS])
{
    struct gtm_buf text = {0};
    gtm_buf_adds(&text, "");
    for (int s = 0; s < SERVERS; s++) {
        if (bits[s])
            gtm_buf_addf(&text, "%s%s", text.len ? ",\n" : "", uuid_of(s));
        for (uint64_t left = bits[s]; left; left &= left + (left & -left)) {
            int first = __builtin_ctzll(left), count = __builtin_ctzll(~(left >> first));
            gtm_buf_addf(&text, ":%d", first + 1);
            if (count > 1)
                gtm_buf_addf(&text, "-%d", first + count);
        }
    }
    parse(set, text.data, false);
    gtm_buf_fini(&text);
    return set;
}

static void any_sets_agree_with_their_bits(void **state)
{
    struct gtm_rand rand;
    gtm_rand_seed(&rand, 37);
    for (int round = 0; round < 2000; round++) {
        uint32_t primary[SERVERS], standby[SERVERS];
        uint64_t count = 0, reach = 0, errant = 0, excess;
        for (int s = 0; s < SERVERS; s++) {
            uint32_t any = (uint32_t)(gtm_rand_next(&rand) >> (32 + gtm_rand_below(&rand, 32)));
            uint32_t other = (uint32_t)gtm_rand_next(&rand);
            primary[s] = gtm_rand_below(&rand, 4) ? any : 0;
            standby[s] = gtm_rand_below(&rand, 3) ? primary[s] & other : primary[s] | other;
            count += (uint64_t)__builtin_popcount(standby[s]);
            any = primary[s] | standby[s];
            reach += any ? 32 - (uint64_t)__builtin_clz(any) : 0;
            errant += s ? (uint64_t)__builtin_popcount(standby[s] & ~primary[s]) : 0;
        }
        assert_int_equal(ms_gtids_count(parse_bits(&two, standby)), count);
        assert_int_equal(ms_gtids_reach(parse_bits(&one, primary), &two), reach);
        assert_int_equal(ms_gtids_reach(&two, &one), reach);
        ms_digest_print(&one, 1, key_of(uuid_of(0)), digest, sizeof(digest));
        assert_true(ms_digest_excess(digest, 1, &two, parse(&one, "", false), &excess));
        assert_int_equal(excess, errant);
    }
}

/* --- names and options --- */

static void names_and_values_have_several_spellings(void **state)
{
    assert_true(ms_same_name("Rpl-Semi-Sync-Source-Enabled=1", "rpl_semi_sync_master_enabled"));
    assert_true(ms_same_name("log_replica_updates\nx", "log_slave_updates"));
    assert_true(ms_same_name("log_slave_updates", "log_slave_updates"));
    assert_false(ms_same_name("log_bin_index", "log_bin"));
    assert_false(ms_same_name("log", "log_bin"));
    assert_false(ms_same_name("source_info", "slave_info"));
    assert_true(ms_same_value("on", "1") && ms_same_value("Yes", "TRUE"));
    assert_true(ms_same_value("OFF", "0") && ms_same_value("no", "false"));
    assert_true(ms_same_value("row", "ROW"));
    assert_false(ms_same_value("ON", "OFF") || ms_same_value("", "0") || ms_same_value("2", "ON"));
}

static void the_last_option_counts(void **state)
{
    static const char *const rows[][2] = {
        {"read_only", "0"},  {"datadir", "/var/lib/my sql"},
        {"log_bin", "ON"},   {"init_file", ""},
        {"sql_mode", "a=b"}, {"rpl_semi_sync_master_enabled", "ON"},
        {"port", "3307"}};
    static const char *const words[] = {"--port=3307 and more", "-u", "--", "--a=\nport=1"};
    struct gtm_buf options = {0};
    char value[32];
    assert_false(ms_options_find(options.data, "port", value, sizeof(value)));
    ms_options_add_printed(&options,
                           "mysqld would have been started with the following arguments:\n");
    assert_int_equal(options.len, 0);
    ms_options_add_printed(
        &options, "mysqld would have been started with the following arguments:\n"
                  "--read-only=1 --port=1 --datadir=/var/lib/my sql --log-bin --init_file= "
                  "--sql-mode=a=b --loose-rpl_semi_sync_source_enabled --loose_read_only=0 \n");
    for (size_t i = 0; i < LENGTH(words); i++)
        ms_options_add(&options, words[i], strcspn(words[i], " "));
    for (size_t i = 0; i < LENGTH(rows); i++) {
        assert_true(ms_options_find(options.data, rows[i][0], value, sizeof(value)));
        assert_string_equal(value, rows[i][1]);
    }
    assert_true(ms_options_find(options.data, "datadir", value, 5));
    assert_string_equal(value, "/var");
    assert_false(ms_options_find(options.data, "log", value, sizeof(value)));
    assert_string_equal(value, "");
    gtm_buf_fini(&options);
}

static void any_option_of_tls_turns_it_on(void **state)
{
    static const char *const rows[][4] = {
        /* The text, ssl, ssl_verify_server_cert and ssl_ca. */
        {"", "", "", ""},
        {"ssl=0", "", "", ""},
        {" SSL=on ", "1", "", ""},
        {"ssl-verify-server-cert=true", "1", "1", ""},
        {"ssl_verify_server_cert=0 ssl_ca=", "", "", ""},
        {"ssl=0 ssl_ca=/a", "1", "", "/a"},
        {"ssl_ca=/etc/my  ca.pem  ssl_verify_server_cert=1", "1", "1", "/etc/my  ca.pem"},
        {"ssl_cipher=x", "1", "", ""},
    };
    static const char *const wrong[] = {"ssl", "ssl=",      "ssl=2",  "sslmode=require",
                                        "=1",  "ssl=1 x=1", "ssl\n=1"};
    struct ms_tls tls;
    char text[300];
    for (size_t i = 0; i < LENGTH(rows); i++) {
        assert_true(ms_tls_parse(rows[i][0], &tls));
        for (enum ms_tls_key key = MS_SSL; key <= MS_SSL_CA; key++)
            assert_string_equal(tls.values[key], rows[i][1 + key]);
    }
    for (size_t i = 0; i < LENGTH(wrong); i++)
        if (ms_tls_parse(wrong[i], &tls))
            fail_msg("%s", wrong[i]);
    for (int len = 255; len <= 256; len++) {
        snprintf(text, sizeof(text), "ssl_key=%0*d", len, 0);
        assert_int_equal(ms_tls_parse(text, &tls), len == 255);
    }
}

static void long_names_get_accounts_of_their_own(void **state)
{
    char a[MS_ACCOUNT_BYTES], b[MS_ACCOUNT_BYTES];
    assert_string_equal(ms_voter_account("db-eu", a), "gtm_voter_db-eu");
    assert_string_equal(ms_voter_account("orders-eu-central-1-aa", a),
                        "gtm_voter_orders-eu-central-1-aa");
    assert_string_not_equal(ms_voter_account("orders-eu-central-1-aa1", a),
                            ms_voter_account("orders-eu-central-1-aa2", b));
    /* Servers keep these accounts, so an upgrade must not rename them. */
    assert_string_equal(a, "gtm_voter_orders-eu-cen_70d255b7");
}

static void only_known_statements_change_no_data(void **state)
{
    static const char *const harmless[] = {
        "flush privileges",
        "use `a;b`; /* x */ FLUSH SLOW LOGS",
        "-- nightly\nanalyze  table t",
        "OPTIMIZE TABLES t, u",
        "BEGIN",
        "use `a`; set foreign_key_checks=0; FLUSH PRIVILEGES",
        "alter table `a b`.t force",
        "TRUNCATE TABLE `app`.`m` /* generated by server for memory table after a restart */"};
    static const char *const others[] = {"",
                                         "use `flush`; DROP TABLE t",
                                         "ANALYZE DELETE FROM t",
                                         "/*!DROP TABLE*/ flush",
                                         "/*M!DROP TABLE*/ flush",
                                         "/* flush",
                                         "use `",
                                         "ALTER TABLE t FORCE, DROP COLUMN c",
                                         "TRUNCATE TABLE t",
                                         "BEGIN NOT ATOMIC DELETE FROM t; END",
                                         "GRANT ALL ON *.* TO x"};
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
        assert_false(ms_event_changes_data("Query", harmless[i]));
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_true(ms_event_changes_data("Query", others[i]));
    assert_false(ms_event_changes_data("Rotate", "bin.000003;pos=4"));
    assert_true(ms_event_changes_data("Transaction_payload", "flush"));
}

static void a_commit_is_known_behind_the_sessions_settings(void **state)
{
    assert_true(ms_query_ends_transaction("COMMIT"));
    assert_true(ms_query_ends_transaction("set unique_checks=0, @@sql_if_exists=1; COMMIT"));
    assert_true(ms_query_ends_transaction("use `a`; set sql_auto_is_null=1; ROLLBACK"));
    assert_false(ms_query_ends_transaction("set unique_checks=0; ROLLBACK TO `a`"));
    assert_false(ms_query_ends_transaction("DELETE FROM t -- ; COMMIT"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sets_are_counted),
        cmocka_unit_test(a_commit_is_known_behind_the_sessions_settings),
        cmocka_unit_test(malformed_sets_are_refused),
        cmocka_unit_test(a_full_set_takes_no_new_origin),
        cmocka_unit_test(mariadb_gets_the_writer_of_the_last_transaction_back),
        cmocka_unit_test(the_reach_falls_only_when_a_relay_log_is_dropped),
        cmocka_unit_test(missing_transactions_of_other_origins_are_seen),
        cmocka_unit_test(errant_transactions_are_counted),
        cmocka_unit_test(a_cut_or_foreign_digest_gives_no_verdict),
        cmocka_unit_test(any_sets_agree_with_their_bits),
        cmocka_unit_test(names_and_values_have_several_spellings),
        cmocka_unit_test(the_last_option_counts),
        cmocka_unit_test(only_known_statements_change_no_data),
        cmocka_unit_test(any_option_of_tls_turns_it_on),
        cmocka_unit_test(long_names_get_accounts_of_their_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
