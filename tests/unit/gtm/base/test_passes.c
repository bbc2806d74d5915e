/* SPDX-License-Identifier: Apache-2.0
 *
 * Links and sessions in virtual time.
 */
#include "gtm/base/passes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define LINK_MS    60000
#define SESSION_MS 36000000

static struct gtm_clock_fake fake;
static struct gtm_passes passes;
static char token[GTM_PASS_SECRET_BYTES], cookie[GTM_PASS_SECRET_BYTES], key[GTM_PASS_SECRET_BYTES];

static int set_up(void **state)
{
    (void)state;
    gtm_clock_fake_init(&fake);
    fake.wall_ms = INT64_C(1800000000000);
    passes =
        (struct gtm_passes){.clock = &fake.clock, .link_ms = LINK_MS, .session_ms = SESSION_MS};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gtm_passes_clear(&passes);
    return 0;
}

static void pass_time(int64_t ms)
{
    fake.wall_ms += ms;
    fake.mono_ns += (uint64_t)ms * 1000000;
}

static struct gtm_pass *link_of(const char *name, int64_t latest_ms)
{
    struct gtm_pass_holder holder = {.role = 1, .latest_ms = latest_ms, .proof = (char *)"PEM"};
    snprintf(holder.name, sizeof(holder.name), "%s", name);
    return gtm_passes_link(&passes, &holder, token, NULL);
}

static struct gtm_pass *session_of(const char *name, int64_t latest_ms)
{
    struct gtm_pass *pass = link_of(name, latest_ms);
    assert_int_equal(gtm_passes_redeem(&passes, pass, cookie, key), GTM_OK);
    return pass;
}

static void test_a_link_is_good_once(void **state)
{
    (void)state;
    assert_int_equal(passes.count, 0);
    struct gtm_pass *pass = link_of("otto", 0);
    assert_ptr_equal(gtm_passes_find_link(&passes, token), pass);
    assert_null(gtm_passes_find_link(&passes, pass->hash));
    assert_null(gtm_passes_find_link(&passes, ""));
    assert_null(gtm_passes_find_link(&passes, NULL));
    assert_null(gtm_passes_find_session(&passes, token, NULL));
    assert_int_equal(gtm_passes_redeem(&passes, pass, cookie, key), GTM_OK);
    assert_null(gtm_passes_find_link(&passes, token));
    assert_null(gtm_passes_find_link(&passes, cookie));
    assert_ptr_equal(gtm_passes_find_session(&passes, cookie, key), pass);
    assert_null(gtm_passes_find_session(&passes, cookie, cookie));
    assert_null(gtm_passes_find_session(&passes, key, key));
    uint64_t id = pass->id;
    gtm_passes_end(&passes, pass);
    assert_int_not_equal(link_of("otto", 0)->id, id);
    assert_null(gtm_passes_find_id(&passes, id));
}

static void test_each_has_its_time(void **state)
{
    (void)state;
    uint64_t id = session_of("otto", 0)->id;
    link_of("otto", 0);
    pass_time(LINK_MS - 1);
    assert_non_null(gtm_passes_find_link(&passes, token));
    pass_time(1);
    assert_null(gtm_passes_find_link(&passes, token));
    pass_time(SESSION_MS - LINK_MS - 1);
    assert_non_null(gtm_passes_find_session(&passes, cookie, key));
    pass_time(1);
    assert_null(gtm_passes_find_session(&passes, cookie, key));
    assert_null(gtm_passes_find_id(&passes, id));
    for (size_t i = 0; i < passes.count; i++)
        assert_true(gtm_pass_is_over(&passes, passes.items[i]));
    assert_int_equal(session_of("otto", fake.wall_ms + 5)->ends_ms, fake.wall_ms + 5);
}

static void test_no_clock_makes_one_longer(void **state)
{
    (void)state;
    link_of("otto", 0);
    fake.wall_ms -= SESSION_MS; /* the calendar is put back */
    pass_time(LINK_MS);
    assert_null(gtm_passes_find_link(&passes, token));
    link_of("otto", 0);
    fake.wall_ms += LINK_MS; /* the machine has slept */
    assert_null(gtm_passes_find_link(&passes, token));
}

static void test_a_session_of_an_earlier_run(void **state)
{
    (void)state;
    struct gtm_pass old = *session_of("otto", 0);
    old.holder.proof = NULL;
    gtm_passes_clear(&passes);
    assert_int_equal(gtm_passes_restore(&passes, &old.holder, old.hash, fake.wall_ms), GTM_OK);
    assert_int_equal(passes.count, 0);
    assert_int_equal(gtm_passes_restore(&passes, &old.holder, old.hash, INT64_MAX), GTM_OK);
    assert_int_equal(gtm_passes_find_session(&passes, cookie, key)->ends_ms, old.ends_ms);
}

static void test_nobody_pushes_anothers_out(void **state)
{
    (void)state;
    char name[16];
    uint64_t vera = link_of("vera", 0)->id, otto = session_of("otto", 0)->id;
    for (int i = 0; i < 2 * GTM_PASSES_MAX; i++)
        assert_non_null(link_of("otto", 0));
    assert_int_equal(passes.count, 1 + GTM_PASSES_PER_NAME);
    for (int i = 0; passes.count < GTM_PASSES_MAX; i++) {
        snprintf(name, sizeof(name), "user%d", i);
        assert_non_null(link_of(name, 0));
    }
    assert_null(link_of("late", 0));
    assert_true(gtm_passes_find_id(&passes, vera) && gtm_passes_find_id(&passes, otto));
    pass_time(LINK_MS);
    assert_non_null(link_of("late", 0));
    assert_int_equal(passes.count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_link_is_good_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_has_its_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_no_clock_makes_one_longer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_session_of_an_earlier_run, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_nobody_pushes_anothers_out, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
