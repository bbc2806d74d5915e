/* SPDX-License-Identifier: Apache-2.0
 *
 * A person's record, as 0.3.0 wrote it.
 */
#include "gtm/cluster/people/people.h"
#include "tests/support/stored.h"

static struct gtm_access person;

static void read_text(const char *quoted)
{
    struct gtm_json *json = test_json_quoted(quoted);
    gtm_access_parse(json, &person);
    gtm_json_free(json);
}

static void a_record_is_read_and_written_alike(void **state)
{
    const char *listed = "{'v':1,'name':'ana','added_ms':5,'added_by':'root',"
                         "'issued_after_ms':0,'certificates':[{'fingerprint':'aa',"
                         "'replaces':'','role':'viewer','expires_ms':9,'from_ca':false,"
                         "'invitation':true},{'fingerprint':'bb','replaces':'aa',"
                         "'role':'admin','expires_ms':10,'from_ca':true,"
                         "'invitation':false}]}";
    const char *revoked = "{'v':1,'name':'bo','added_ms':0,'added_by':'','issued_after_ms':7,"
                          "'former_role':'admin','revoked_ms':8,'revoked_by':'ana',"
                          "'certificates':[]}";
    read_text(listed);
    assert_true(person.count == 2 && person.certs[0].invitation && person.certs[1].from_ca);
    assert_int_equal(person.certs[1].role, GTM_USER_ADMIN);
    snprintf(person.former_role, sizeof(person.former_role), "admin"); /* a certificate ends it */
    snprintf(person.revoked_by, sizeof(person.revoked_by), "bo"); /* of a revocation that is over */
    assert_stored_json(gtm_access_print(&person), listed);
    read_text(revoked);
    assert_true(person.count == 0 && person.revoked_ms == 8 && person.issued_after_ms == 7);
    assert_stored_json(gtm_access_print(&person), revoked);
}

static void damage_does_not_undo_a_revocation(void **state)
{
    read_text("{'name':7,'added_ms':'x','revoked_ms':-8,"
              "'former_role':'0123456789abcdefgh','certificates':[3,"
              "{'role':'king','from_ca':1,'expires_ms':4},{},{},{},{},{},{},{},"
              "{},{},{},{},{},{},{},{'role':'admin'}]}");
    assert_true(person.revoked_ms == -8 && person.added_ms == 0 && !person.name[0]);
    assert_string_equal(person.former_role, "0123456789abcde");
    assert_int_equal(person.count, GTM_PEOPLE_CERTS_MAX);
    assert_true(person.certs[1].role == GTM_USER_VIEWER && person.certs[1].expires_ms == 4);
    gtm_access_parse(NULL, &person);
    assert_true(person.revoked_ms == 0 && person.count == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_is_read_and_written_alike),
        cmocka_unit_test(damage_does_not_undo_a_revocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
