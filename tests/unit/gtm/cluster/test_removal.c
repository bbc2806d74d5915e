/* SPDX-License-Identifier: Apache-2.0
 *
 * Whether the first of some hosts may be removed.
 */
#include "dns/parent/parent.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/joins/joins.h"
#include "tests/support/unit.h"

#define NODE    "'role':'node','state':'up'"
#define PRIMARY "'databases':[{'group':'g','primary':true,'reports':true}]"
#define STANDBY "'databases':[{'group':'g','runs':true,'reports':true}]"

static struct gtm_error err;

/* The text has single quotes for double ones. */
static struct gtm_json *rows_of(const char *text)
{
    char json[512];
    snprintf(json, sizeof(json), "%s", text);
    for (char *quote = json; (quote = strchr(quote, '\''));)
        *quote = '"';
    struct gtm_json *rows = gtm_json_parse(json, strlen(json), NULL);
    assert_non_null(rows);
    return rows;
}

/* refusal: words of it, or NULL if the host may go. */
static void assert_services(const char *text, bool primaries_move, const char *refusal)
{
    struct gtm_json *rows = rows_of(text);
    assert_int_equal(gtm_host_check_services(rows, gtm_json_first(rows), primaries_move, &err),
                     refusal ? GTM_EBLOCKED : GTM_OK);
    assert_true(!refusal || strstr(err.text, refusal));
    gtm_json_free(rows);
}

static void no_service_goes_with_the_host(void **state)
{
    assert_services("[{" NODE "},{" NODE "}]", false, NULL);
    assert_services("[{" NODE "},{'role':'node','state':'down'}]", false, "no other host answers");
    assert_services("[{" PRIMARY "},{" STANDBY "}]", false, "has the primary of g");
    assert_services("[{" PRIMARY "},{" STANDBY "}]", true, NULL);
    assert_services("[{" STANDBY "},{'state':'removed'," STANDBY "}]", false, "the last copy of g");
    assert_services("[{},{'state':'removed','etcd':{}}]", false, "another removal");
}

static void resolvers_keep_a_server(void **state)
{
    uint8_t own[] = {0, 192, 0, 2, 1}, other[] = {0, 192, 0, 2, 2};
    struct dns_parent_finding found = {.ns.count = 1, .glue = {1, {{own, 5, 1}, {other, 5, 1}}, 0}};
    struct gtm_json *rows =
        rows_of("[{" NODE ",'address':'192.0.2.1'},{" NODE ",'address':'192.0.2.2'}]");
    assert_true(gtm_host_is_last_server(rows, gtm_json_first(rows), &found));
    found.ns.count = 2; /* one has no glue */
    assert_false(gtm_host_is_last_server(rows, gtm_json_first(rows), &found));
    found.glue.count = 2;
    assert_false(gtm_host_is_last_server(rows, gtm_json_first(rows), &found));
    assert_false(gtm_host_is_last_server(rows, gtm_json_first(rows), NULL));
    gtm_json_free(rows);
}

static void etcd_keeps_its_quorum(void **state)
{
    const struct gtm_etcd_seat well = {.asked = true, .healthy = true};
    struct gtm_etcd_seat seats[] = {well, well, well};
    size_t voters = 0;
    assert_int_equal(gtm_host_check_quorum(seats, 3, seats, 1000, &voters, &err), GTM_OK);
    assert_int_equal(voters, 2);
    assert_int_equal(gtm_host_check_quorum(seats, 1, seats, 1000, &voters, &err), GTM_EBLOCKED);
    seats[1].member.voter_since_ms = 999; /* nobody knows it yet */
    assert_int_equal(gtm_host_check_quorum(seats, 2, seats, 1000, &voters, &err), GTM_ESTATE);
    seats[1].healthy = false;
    assert_int_equal(gtm_host_check_quorum(seats, 3, seats, 1000, &voters, &err), GTM_EBLOCKED);
    seats[1].asked = false;
    assert_int_equal(gtm_host_check_quorum(seats, 3, seats, 1000, &voters, &err), GTM_ESTATE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_service_goes_with_the_host),
        cmocka_unit_test(resolvers_keep_a_server),
        cmocka_unit_test(etcd_keeps_its_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
