/* SPDX-License-Identifier: Apache-2.0
 *
 * A second person's consent, in a real store.
 */
#include "gtm/coord/audit.h"
#include "tests/unit/gtm/operations/orders_fixture.h"

#define KEY     GTM_CONSENT_PREFIX "abc"
#define NOW_MS  INT64_C(1800000000000)
#define HOUR_MS 3600000

static void on_commit(void *arg, const struct gtm_store_result *result)
{
    assert_int_equal(result->code, GTM_OK);
    on_done(arg, result->code, NULL);
}

/* Ann agrees to an order that lasts an hour. */
static int note(struct world *w, const char *key, int64_t now_ms)
{
    const struct gtm_order put = {.owner = "ann", .since_ms = now_ms, .until_ms = now_ms + HOUR_MS};
    const struct gtm_audit_entry entry = {
        .time_ms = now_ms, .who = "ann", .node = "n1", .verb = "rule override", .subject = "x"};
    int rc = gtm_consent_note(w->store, key, &put, &entry, on_commit, w);
    w->done = 0;
    run_until_done(w, rc == GTM_OK);
    return rc;
}

/* lasts_ms: 0 = without an end. */
static bool agrees(struct world *w, const char *who, int64_t now_ms, int64_t lasts_ms)
{
    struct gtm_order put = {.since_ms = now_ms, .until_ms = lasts_ms ? now_ms + lasts_ms : 0};
    struct gtm_store_change use;
    char first[GTM_ORDER_OWNER_BYTES];
    snprintf(put.owner, sizeof(put.owner), "%s", who);
    if (!gtm_consent_find(w->store, KEY, &put, now_ms, first, &use))
        return false;
    assert_string_equal(first, "ann");
    assert_int_equal(use.kind, GTM_STORE_DELETE);
    return true;
}

static void another_person_agrees_in_time_to_no_longer_order(void **state)
{
    struct world *w = *state;
    boot(w, false);
    assert_false(agrees(w, "bob", NOW_MS, HOUR_MS));
    assert_int_equal(note(w, KEY, NOW_MS), GTM_OK);
    assert_true(agrees(w, "bob", NOW_MS + GTM_CONSENT_VALID_MS, HOUR_MS));
    assert_false(agrees(w, "bob", NOW_MS + GTM_CONSENT_VALID_MS + 1, HOUR_MS));
    assert_false(agrees(w, "ann", NOW_MS, HOUR_MS));
    assert_false(agrees(w, "bob", NOW_MS, 2 * HOUR_MS));
    assert_false(agrees(w, "bob", NOW_MS, 0));
    halt(w);
}

static void only_consents_that_have_not_expired_fill_the_list(void **state)
{
    struct world *w = *state;
    char key[32];
    boot(w, false);
    for (int i = 0; i < GTM_CONSENTS_MAX; i++) {
        snprintf(key, sizeof(key), GTM_CONSENT_PREFIX "%d", i);
        assert_int_equal(note(w, key, NOW_MS), GTM_OK);
    }
    assert_int_equal(note(w, KEY, NOW_MS), GTM_EBLOCKED);
    assert_int_equal(note(w, KEY, NOW_MS + GTM_CONSENT_VALID_MS + 1), GTM_OK);
    halt(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(another_person_agrees_in_time_to_no_longer_order, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(only_consents_that_have_not_expired_fill_the_list, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
