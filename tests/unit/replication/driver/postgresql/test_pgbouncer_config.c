/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of a transaction proxy, and when its connections are replaced.
 */
#include "replication/driver/postgresql/pgbouncer_int.h"

#include "gtm/model/tables/node.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HAS(text, part)   assert_non_null(strstr(text, part))
#define LACKS(text, part) assert_null(strstr(text, part))
#define ROLE              "{'verifier':'md5ab','privileged':false}"
#define SHOP \
    "{'databases':{'7':{'name':'shop'}},'roles':{'app':" ROLE ",'root':{'verifier':'md5cd'}}}"

static struct repl_spec spec;
static struct gtm_node_proxy proxy;
static struct pgb_config config;
static struct pgb_files files;

static struct gtm_json *json(const char *text)
{
    struct pg_path copy = pg_path("%s", text);
    for (char *at = copy.s; (at = strchr(at, '\''));)
        *at = '"';
    struct gtm_json *parsed = gtm_json_parse(copy.s, strlen(copy.s), NULL);
    assert_non_null(parsed);
    return parsed;
}

static int set_up(void **state)
{
    spec = (struct repl_spec){.members_count = 2,
                              .members = {{.host = "a.example", .address = "192.0.2.1", .port = 1},
                                          {.host = "2001:db8::2", .port = 2}}};
    proxy = (struct gtm_node_proxy){.listen.text = "[::]:6432", .pool_size = 4, .warm = 2};
    config = (struct pgb_config){.proxy = &proxy, .folder = "/p", .spec = &spec, .route.warm = 3};
    return 0;
}

static void render(const char *logins)
{
    gtm_buf_fini(&files.ini);
    gtm_buf_fini(&files.users);
    gtm_buf_fini(&files.hba);
    config.logins = json(logins);
    pgb_render(&config, &files);
    gtm_json_free(config.logins);
}

static void other_hosts_reach_only_fronts_and_need_tls(void **state)
{
    static struct gtm_network network = {4, 8, {10}};
    proxy.allow = &network;
    proxy.allow_count = 1;
    proxy.cert = (char[]){"/cert"};
    config.tls = true;
    render(SHOP);
    HAS(files.ini.data, "client_tls_ca_file = /cert\n");
    HAS(files.hba.data, "\nhostssl \"shop\",\"shop_ro\" \"app\" 10.0.0.0/8 md5\n");
    HAS(files.ini.data, "listen_addr = ::\n");
    HAS(files.ini.data, "gtm.7.w.2001-db8--2.2 = host=2001:db8::2 port=2 dbname=shop");
}

static void named_roles_replace_the_default(void **state)
{
    static char root[] = "root", gone[] = "gone", *roles[] = {root, gone};
    proxy.roles = roles;
    proxy.roles_count = 2;
    render(SHOP);
    assert_string_equal(files.users.data, "\"root\" \"md5cd\"\n");
    HAS(files.advice, "role gone cannot log in");
}

static void the_strictest_member_sets_the_tls_mode(void **state)
{
    static char ca[] = "/ca";
    memcpy(spec.members[0].dsn, "sslmode=verify-full", 20);
    render(SHOP);
    HAS(files.ini.data, "server_tls_sslmode = verify-full\n");
    assert_true(files.lacks_ca);
    LACKS(files.hba.data, "host");
    config.has_dsn_ca = true;
    render(SHOP);
    HAS(files.ini.data, "server_tls_ca_file = /p/" PGB_DSN_CA);
    HAS(files.hba.data, "host");
    proxy.server_ca = ca;
    render(SHOP);
    HAS(files.ini.data, "server_tls_sslmode = verify-full\n");
    HAS(files.ini.data, "host=a.example ");
}

static void names_stay_text(void **state)
{
    render("{'databases':{'1':{'name':'*'},'2':{'name':'x\\n[peers]'},'3':{'name':'pgbouncer'},"
           "'4':{'name':'gtm.5.w'},'5':{'name':'all'},'6':{'name':'all_ro'},'x y':{'name':'z'}},"
           "'roles':{'a\\nb':" ROLE ",'c\\'d':" ROLE "}}");
    HAS(files.hba.data, "\nhost \"all\",\"all_ro\",\"all_ro_ro\" \"c\"\"d\" ::1/128 md5\n");
    LACKS(files.ini.data, "[peers]");
    LACKS(files.ini.data, "gtm.5.r");
    render("{'databases':[{'name':'a'}],'roles':[1]}");
    assert_string_equal(files.hba.data, "local all all trust\n");
}

static void a_dropped_database_keeps_its_front_but_not_its_rule(void **state)
{
    gtm_buf_add(&config.kept, "shop\0old", 9);
    render(SHOP);
    HAS(files.ini.data, "\nold = port=6432 dbname=" PGB_DROPPED);
    LACKS(files.ini.data, "\nshop = port=6432 dbname=" PGB_DROPPED);
    LACKS(files.hba.data, "old");
    gtm_buf_fini(&config.kept);
}

static void pools_share_half_of_the_connections(void **state)
{
    static const unsigned cases[][3] = {/* pools, of which in use, warm */
                                        {1, 1, 10}, {5, 0, 10},  {10, 10, 5}, {10, 5, 5},
                                        {10, 4, 0}, {50, 50, 1}, {51, 51, 0}, {3, 60, 0}};
    proxy = (struct gtm_node_proxy){.pool_size = 20, .warm = 10};
    config.logins = json("{'warm_max':50,'open_max':80,'databases':{'7':{},'8':{}}}");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        config.pools = cases[i][0];
        config.used = cases[i][1];
        assert_int_equal(pgb_warm_size(&config), cases[i][2]);
    }
    assert_int_equal(pgb_limit(&config, "gtm.7.w"), 20);
    gtm_json_free(config.logins);
}

static void a_pool_keeps_a_connection_that_it_could_not_open_again(void **state)
{
    config.pools = 10;
    config.used = 1;
    config.crowded = true;
    for (proxy.warm = 0; proxy.warm <= 2; proxy.warm += 2)
        for (int irreplaceable = 0; irreplaceable < 2; irreplaceable++) {
            config.irreplaceable = irreplaceable;
            render("{'warm_max':10,'databases':{'7':{'name':'shop'}}}");
            HAS(files.ini.data,
                irreplaceable ? "port=1 dbname=shop server_lifetime=2147483647 min_pool_size=1 "
                              : "port=1 dbname=shop server_lifetime=3600 min_pool_size=0 ");
        }
}

/* SHOW DATABASES while member 0 has the writers, and member 1 has 8 warm connections and 1 reader.
 */
static PGresult *show_databases(const char *writers)
{
    static char names[][20] = {"name", "database", "current_connections", "max_connections"};
    const char *const rows[][4] = {{"shop", "gtm.7.w", writers, "25"},
                                   {"gtm.7.w.192.0.2.1.1", "shop", writers, "25"},
                                   {"gtm.7.w.2001-db8--2.2", "shop", "8", "25"},
                                   {"shop_ro", "gtm.7.r.2001-db8--2.2", "1", "17"},
                                   {"gtm.7.r.2001-db8--2.2", "shop", "1", "17"}};
    PGresAttDesc columns[] = {
        {.name = names[0]}, {.name = names[1]}, {.name = names[2]}, {.name = names[3]}};
    PGresult *shown = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
    assert_true(PQsetResultAttrs(shown, 4, columns));
    for (int row = 0; row < 5; row++)
        for (int column = 0; column < 4; column++) {
            struct pg_path cell = pg_path("%s", rows[row][column]);
            assert_true(PQsetvalue(shown, row, column, cell.s, (int)strlen(cell.s)));
        }
    return shown;
}

static void readers_leave_free_what_the_writers_need_after_a_move(void **state)
{
    static const struct {
        const char *writers;
        uint32_t warm;
        unsigned readers;
    } cases[] = {{"8", 3, 17}, {"15", 3, 10}, {"20", 3, 5}, {"25", 3, 5}, {"20", 1, 17}};
    config.reader = 1;
    config.logins = json("{'warm_max':16,'open_max':25,'databases':{'7':{}}}");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct bouncer b = {.entries = show_databases(cases[i].writers)};
        config.route.warm = cases[i].warm;
        config.limits = NULL;
        config.writers = 0;
        pgb_share_connections(&config, &b, NULL);
        assert_int_equal(pgb_limit(&config, "gtm.7.w"), 25);
        assert_int_equal(pgb_limit(&config, "gtm.7.r"), cases[i].readers);
        gtm_json_free(config.limits);
        PQclear(b.entries);
    }
    gtm_json_free(config.logins);
}

static bool stale(const char *before, const char *now)
{
    struct gtm_json *a = json(before), *b = json(now);
    bool is = pgb_is_stale(a, b, "gtm.7.w.192.0.2.1.1", "app");
    gtm_json_free(a);
    gtm_json_free(b);
    return is;
}

static void only_a_lost_right_empties_a_pool(void **state)
{
    assert_false(stale("{'rules':{'deny':['1']}}", "{'rules':{'allow':['2']}}"));
    assert_true(stale("{'rules':{'allow':['1']}}", "{}"));
    assert_true(stale("{}", "{'rules':{'deny':['1']}}"));
    assert_false(stale("{'member':'a'}", "{'member':'b','rules':{'deny':['1']}}"));
    assert_true(stale("{'databases':{'7':{'grants':['0']}}}", "{'databases':{'7':{}}}"));
    assert_false(stale("{'databases':{'8':{'grants':['0']}}}", "{}"));
    assert_true(stale("{'roles':{'app':{'oid':'1'}}}", "{'roles':{'app':{'oid':'2'}}}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(other_hosts_reach_only_fronts_and_need_tls, set_up),
        cmocka_unit_test_setup(named_roles_replace_the_default, set_up),
        cmocka_unit_test_setup(the_strictest_member_sets_the_tls_mode, set_up),
        cmocka_unit_test_setup(names_stay_text, set_up),
        cmocka_unit_test_setup(a_dropped_database_keeps_its_front_but_not_its_rule, set_up),
        cmocka_unit_test_setup(pools_share_half_of_the_connections, set_up),
        cmocka_unit_test_setup(a_pool_keeps_a_connection_that_it_could_not_open_again, set_up),
        cmocka_unit_test_setup(readers_leave_free_what_the_writers_need_after_a_move, set_up),
        cmocka_unit_test(only_a_lost_right_empties_a_pool)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
