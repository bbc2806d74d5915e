/* SPDX-License-Identifier: Apache-2.0
 *
 * The primary "a" is lost in us-east. "b" is in Ireland, and "c" in Oregon, which is nearer.
 */
#include "gtm/failover/groups/groups_int.h"
#include "gtm/traffic/users/picture.h"
#include "replication/core/clients/pooler.h"
#include "tests/unit/replication/core/three_members.h"

#include <string.h>

static struct gtm_intent *intent;

static int setup(void **state)
{
    static const char text[] =
        "regions: [{name: a, location: [38.9, -77.0]}, {name: b, location: [53.3, -6.3]},\n"
        "          {name: c, location: [45.8, -119.7]}]\n";
    struct gtm_diags diags = {0};
    intent = gtm_intent_parse("c.yaml", text, strlen(text), &diags);
    gtm_diags_fini(&diags);
    make_group();
    for (int m = 0; m < MEMBERS; m++) {
        spec.members[m].region[0] = spec.members[m].name[0];
        reports[m].db.position.lsn = 900;
    }
    return !intent;
}

static int teardown(void **state)
{
    gtm_intent_unref(intent);
    return 0;
}

static int successor(const struct gtm_picture *picture)
{
    gtm_groups__locate_clients(intent, picture, &view, &view.to_clients);
    return repl__furthest(&view, repl_bit(B) | repl_bit(C));
}

static void without_evidence_it_is_the_nearest_to_the_lost_region(void **state)
{
    assert_int_equal(successor(NULL), C);
}

static void data_and_failure_domains_come_first(void **state)
{
    spec.members[A].kin = repl_bit(C);
    assert_int_equal(successor(NULL), B);
    spec.members[A].kin = 0;
    reports[B].db.position.lsn++;
    assert_int_equal(successor(NULL), B);
}

static void it_follows_the_users_to_their_second_choice(void **state)
{
    double shares[] = {0.4, 0.3, 0.3};
    struct gtm_sum second = {.from = A, .to = B, .value = 0.4};
    const struct gtm_picture picture = {.intent = intent,
                                        .known = true,
                                        .now = shares,
                                        .before = shares,
                                        .choices = {&second, 1, 1}};
    assert_int_equal(successor(&picture), B);
    second.to = C;
    assert_int_equal(successor(&picture), C);
}

static void a_proxy_shows_where_applications_are(void **state)
{
    static const struct repl_pooler_report proxy = {.region = "b"};
    view.poolers = &proxy;
    view.poolers_count = 1;
    assert_int_equal(successor(NULL), B);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(without_evidence_it_is_the_nearest_to_the_lost_region),
        TEST(data_and_failure_domains_come_first),
        TEST(it_follows_the_users_to_their_second_choice),
        TEST(a_proxy_shows_where_applications_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
