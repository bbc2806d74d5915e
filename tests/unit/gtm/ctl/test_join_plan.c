/* SPDX-License-Identifier: Apache-2.0
 *
 * How join lets a first member without data enter etcd, by what the other members say.
 */
#include "gtm/ctl/setup/host_int.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define HOST(name, n)                                                                     \
    "{\"name\": \"" name "\", \"region\": \"" name "\", \"address\": \"192.0.2." n "\", " \
    "\"role\": \"node\", \"etcd\": \"first\"}"
#define MEMBER(n, more) "{\"peerURLs\": [\"https://192.0.2." n ":2380\"]" more "}"
#define PUBLISHED       ", \"clientURLs\": [\"https://192.0.2.9:2379\"]"
#define MEMBERS(others) "[" MEMBER("1", "") ", " MEMBER("2", others) ", " MEMBER("3", others) "]"
#define HOSTS           HOST("a", "1") ", " HOST("b", "2") ", " HOST("c", "3")
#define STARTED         "# This member has started.\n"

static const char join_file[] =
    "{\"kind\": \"gtm-join\", \"version\": 1, \"cluster\": \"shop\", \"id\": \"1\", "
    "\"zone\": \"example.com\", \"host\": \"a\", \"files\": {\"ca.pem\": \"x\", "
    "\"secret.key\": \"x\", \"issuer-a.pem\": \"x\", \"issuer-a.key\": \"x\"}, "
    "\"hosts\": [" HOSTS "]}";

enum outcome { REFUSED, FOUNDS, REPLACED };

static enum outcome outcome_of(const char *members, const char *first_start, const char *token)
{
    static struct setup_join_file file;
    const struct setup_join_args args = {0};
    struct setup_join_facts facts = {.args = &args, .file = &file, .first_start = first_start};
    struct setup_plan plan = {0};
    struct gtm_error err = {0};

    assert_true(setup_parse_join_file(&plan, "input", join_file, &file));
    file.cluster.invitation = token;
    facts.members = gtm_json_parse(members, strlen(members), &err);
    assert_non_null(facts.members);
    for (size_t i = 1; i < 3; i++)
        facts.peers[facts.peers_count++] = (struct setup_peer){
            .host = &file.cluster.hosts[i],
            .url = setup_url(&plan, file.cluster.hosts[i].address, SETUP_PEER_PORT),
            .port = SETUP_OPEN,
            .answers = true};
    setup__plan_member(&plan, &facts);
    enum outcome outcome = setup_refused(&plan) ? REFUSED : FOUNDS;
    for (size_t i = 0; i < plan.count; i++)
        if (plan.steps[i].action == SETUP_REMOVE_MEMBER)
            outcome = REPLACED;
    gtm_json_free(facts.members);
    setup_join_file_fini(&file);
    setup_plan_fini(&plan);
    return outcome;
}

static void a_member_that_never_ran_starts_under_its_first_identity(void **state)
{
    assert_int_equal(outcome_of(MEMBERS(""), "", NULL), FOUNDS);
    assert_int_equal(outcome_of(MEMBERS(PUBLISHED), "", "token"), FOUNDS);
}

static void a_wiped_member_never_does(void **state)
{
    assert_int_equal(outcome_of(MEMBERS(""), STARTED, NULL), REFUSED);
    assert_int_equal(outcome_of(MEMBERS(""), "", "token"), REFUSED);
    assert_int_equal(outcome_of(MEMBERS(PUBLISHED), STARTED, NULL), REPLACED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_never_ran_starts_under_its_first_identity),
        cmocka_unit_test(a_wiped_member_never_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
