/* SPDX-License-Identifier: Apache-2.0
 *
 * From the text of a group of MySQL or MariaDB to its spec.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/documents/documents.h"
#include "tests/support/cluster_nodes.h"
#include "tests/support/parse.h"

#include <stdio.h>
#include <string.h>

static struct repl_spec spec;
static struct gtm_error err;

static int make(const char *driver, unsigned acks, const char *dsn)
{
    char text[1024];
    snprintf(text, sizeof(text),
             "regions: [{name: us}, {name: eu}, {name: ap}]\n"
             "groups: [{name: g, driver: %s, mode: synchronous, members: ["
             "{name: a, region: us, addresses: 192.0.2.1}, "
             "{name: b, region: eu, addresses: 192.0.2.2, dsn: \"%s\"}, "
             "{name: c, region: ap, addresses: 192.0.2.3}]}]",
             driver, dsn);
    struct gtm_intent *intent = cluster_parse(text);
    struct gtm_group group = intent->groups[0];
    group.acks = acks; /* past the parser, which has a check of its own */
    err = (struct gtm_error){0};
    int rc = gtm_groups__make_spec(&(struct gtm__spec_source){.intent = intent, .group = &group},
                                   &spec, &err);
    gtm_intent_unref(intent);
    return rc;
}

static void a_dsn_gives_host_and_port(void **state)
{
    static const struct {
        const char *driver, *dsn, *host;
        unsigned port;
    } rows[] = {{"mysql", "mysql://db.example:3307", "db.example", 3307},
                {"mysql", "mysql://db.example", "db.example", 3306},
                {"mysql", "db.example:3307", "db.example", 3307},
                {"mariadb", "mariadb://[2001:db8::2]:3307", "2001:db8::2", 3307},
                {"mariadb", "port=3307", "192.0.2.2", 3307}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(make(rows[i].driver, 1, rows[i].dsn), GTM_OK);
        assert_string_equal(repl_kind_names[spec.driver], rows[i].driver);
        assert_string_equal(spec.members[1].host, rows[i].host);
        assert_int_equal(spec.members[1].port, rows[i].port);
        assert_string_equal(spec.members[1].dsn, "");
        assert_int_equal(spec.members[0].port, 3306);
    }
}

static void another_scheme_or_a_login_is_refused(void **state)
{
    static const char *const rows[][2] = {{"mysql", "postgresql://db"},
                                          {"mysql", "mysqlx://db"},
                                          {"mysql", "my://db"},
                                          {"mysql", "redis://db"},
                                          {"mariadb", "postgresql://db"},
                                          {"mysql", "mysql://app@db"},
                                          {"mariadb", "mariadb://db?user=app"},
                                          {"mysql", "host=db ssl=1"},
                                          {"mysql", "mysql://db:65536"},
                                          {"mariadb", "mariadb://db1,db2"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (make(rows[i][0], 1, rows[i][1]) != GTM_EINVAL || !strstr(err.text, "HOST:PORT"))
            fail_msg("%s: %s", rows[i][1], err.text);
}

static void mariadb_waits_for_only_one_standby(void **state)
{
    assert_int_equal(make("mysql", 2, "db:1"), GTM_OK);
    assert_int_equal(spec.acks, 2);
    assert_int_equal(make("mariadb", 2, "db:1"), GTM_EINVAL);
    assert_non_null(strstr(err.text, "MariaDB"));
    assert_non_null(strstr(err.text, "acks: 1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dsn_gives_host_and_port),
        cmocka_unit_test(another_scheme_or_a_login_is_refused),
        cmocka_unit_test(mariadb_waits_for_only_one_standby),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
