/* SPDX-License-Identifier: Apache-2.0
 *
 * What a trial writes, in a real store.
 */
#include "gtm/coord/docs.h"
#include "gtm/failover/groups/groups.h"
#include "tests/unit/gtm/operations/orders_fixture.h"

static void on_commit(void *arg, const struct gtm_store_result *result)
{
    on_done(arg, result->code, NULL);
}

static int outcome(struct world *w, int rc)
{
    if (rc)
        return rc;
    w->done = 0;
    run_until_done(w, 1);
    return w->codes[0];
}

static void put(struct world *w, const char *key)
{
    const struct gtm_doc_write write = {.key = key, .text = "{}", .expect = GTM_DOC_SEEN};
    assert_int_equal(outcome(w, gtm_doc_commit(w->store, &write, on_commit, w)), GTM_OK);
}

static int try_group(struct world *w)
{
    return outcome(w, gtm_groups_begin_trial(w->store, "g", "{}", on_commit, w));
}

static bool has(const struct world *w, const char *key)
{
    return gtm_store_get(w->store, key, &(struct gtm_store_entry){0}) == GTM_OK;
}

static void a_trial_deletes_only_the_password_of_an_earlier_trial(void **state)
{
    struct world *w = *state;
    boot(w, false);
    put(w, "group/g/secret");
    assert_int_equal(try_group(w), GTM_OK);
    assert_true(has(w, "group/g/trial"));
    assert_false(has(w, "group/g/secret"));
    put(w, "group/g/secret");
    put(w, "group/g/own");
    assert_int_equal(try_group(w), GTM_OK);
    assert_true(has(w, "group/g/secret"));
    put(w, "group/g/spec");
    assert_int_equal(try_group(w), GTM_ECONFLICT);
    halt(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_trial_deletes_only_the_password_of_an_earlier_trial,
                                        setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
