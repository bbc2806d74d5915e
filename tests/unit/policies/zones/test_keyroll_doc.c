/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a zone's keys, as 0.3.0 wrote it.
 */
#include "policies/zones/keyroll.h"
#include "tests/support/stored.h"

#define DS "00010d02000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define RECORD(job, served, waived)                                                 \
    "{'v':1,'step':3,'since':1798000000,'moved':0,'key_ttl':3600,'phase':'signed'," \
    "'was':'unsigned','keys':[{'ds':'" DS "','job':'" job                           \
    "','part':'stays','made':1797000000}],'clock_ms':9000,'served_ms':" served      \
    ",'parent_ms':0,'vouched':true,'forced':false," waived                          \
    "'ttl':300,'cached_ms':7000,'ds_ttl':86400,'ds_known':false}"

static int read_text(const char *quoted, struct policy_keyroll *ret)
{
    struct gtm_json *json = test_json_quoted(quoted);
    int rc = policy_keyroll_read(json, ret, &(struct gtm_error){0});
    gtm_json_free(json);
    return rc;
}

static void a_record_is_read_and_written_alike(void **state)
{
    const char *const texts[] = {RECORD("csk", "8000", ""),
                                 RECORD("csk", "8000", "'others_waived':true,")};
    struct policy_keyroll roll;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(read_text(texts[i], &roll), GTM_OK);
        assert_true(roll.step == 3 && roll.since_s == 1798000000 && roll.key_ttl_s == 3600);
        assert_true(roll.phase == POLICY_KEYROLL_SIGNED && roll.others_waived == (i == 1));
        assert_true(roll.keys_count == 1 && roll.keys[0].ds[35] == 0x1f);
        assert_true(roll.served_ms == 8000 && roll.ttl_s == 300 && roll.ds_ttl_s == 86400);
        assert_stored_json(policy_keyroll_json(&roll), texts[i]);
    }
}

static void only_what_decides_can_be_damaged(void **state)
{
    struct policy_keyroll roll;
    assert_int_equal(read_text(RECORD("csk", "0", "'others_waived':'yes',"), &roll), GTM_OK);
    assert_false(roll.others_waived);
    assert_int_equal(read_text(RECORD("csk", "9001", ""), &roll), GTM_ECORRUPT);
    assert_int_equal(read_text(RECORD("csk", "null", ""), &roll), GTM_ECORRUPT);
    assert_int_equal(
        read_text(RECORD("csk','part':'stays'},{'ds':'" DS "','job':'", "0", ""), &roll),
        GTM_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_is_read_and_written_alike),
        cmocka_unit_test(only_what_decides_can_be_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
