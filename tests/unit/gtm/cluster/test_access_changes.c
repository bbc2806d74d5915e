/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for a person, in a store that lists nobody else.
 */
#include "gtm/cluster/people/people.h"
#include "tests/unit/gtm/operations/orders_fixture.h"

#define NOW_MS 100000

static struct gtm_access person;
static struct gtm_access_change by;
static struct gtm_error err;

static struct world *start(void **state, enum gtm_user_role role)
{
    struct world *w = *state;
    boot(w, false);
    person = (struct gtm_access){.name = "ann", .count = 1};
    person.certs[0] =
        (struct gtm_listed_cert){.fingerprint = "a", .role = role, .expires_ms = 2 * NOW_MS};
    by = (struct gtm_access_change){.store = w->store, .caller = "root", .now_ms = NOW_MS};
    return w;
}

static void the_last_admin_stays(void **state)
{
    struct world *w = start(state, GTM_USER_ADMIN);
    assert_int_equal(gtm_access_revoke(&person, &by, &err), GTM_EBLOCKED);
    assert_int_equal(gtm_access_invite(&person, &by, GTM_USER_VIEWER, true, &err), GTM_EBLOCKED);
    by.by_certificate = by.by_the_person = true;
    assert_int_equal(gtm_access_revoke(&person, &by, &err), GTM_EBLOCKED);
    assert_int_equal(person.revoked_ms, 0);
    by.by_the_person = false; /* another admin, whom the store does not list */
    assert_int_equal(gtm_access_revoke(&person, &by, &err), GTM_OK);
    assert_int_equal(person.revoked_ms, NOW_MS);
    halt(w);
}

static void new_access_ends_all_earlier_certificates(void **state)
{
    struct world *w = start(state, GTM_USER_VIEWER);
    assert_int_equal(gtm_access_reinstate(&person, &by, &err), GTM_ECONFLICT);
    assert_int_equal(gtm_access_invite(&person, &by, GTM_USER_VIEWER, false, &err), GTM_EBLOCKED);
    assert_int_equal(gtm_access_revoke(&person, &by, &err), GTM_OK);
    by.now_ms += 500;
    assert_int_equal(gtm_access_reinstate(&person, &by, &err), GTM_OK);
    assert_int_equal(person.count, 0);
    assert_int_equal(person.issued_after_ms, NOW_MS);
    assert_int_equal(gtm_access_invite(&person, &by, GTM_USER_VIEWER, true, &err), GTM_OK);
    assert_int_equal(person.issued_after_ms, by.now_ms);
    halt(w);
}

static void a_reset_remembers_the_role(void **state)
{
    struct world *w = start(state, GTM_USER_OPERATOR);
    gtm_access_reset(&person, NOW_MS);
    gtm_access_reset(&person, NOW_MS);
    assert_int_equal(person.count, 0);
    assert_string_equal(gtm_access_role(&person, NOW_MS), "operator");
    halt(w);
}

static void only_an_admin_renews_a_certificate_from_the_ca(void **state)
{
    struct world *w = start(state, GTM_USER_OPERATOR);
    struct gtm_listed_cert *own = person.certs, next = {0};
    assert_int_equal(gtm_access_renew(&person, NULL, &next, &err), GTM_EDENIED);
    assert_int_equal(gtm_access_renew(&person, own, &next, &err), GTM_OK);
    assert_string_equal(next.replaces, "a");
    own->from_ca = true;
    assert_int_equal(gtm_access_renew(&person, own, &next, &err), GTM_EDENIED);
    own->role = GTM_USER_ADMIN;
    assert_int_equal(gtm_access_renew(&person, own, &next, &err), GTM_OK);
    halt(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_last_admin_stays, setup, teardown),
        cmocka_unit_test_setup_teardown(new_access_ends_all_earlier_certificates, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reset_remembers_the_role, setup, teardown),
        cmocka_unit_test_setup_teardown(only_an_admin_renews_a_certificate_from_the_ca, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
