/* SPDX-License-Identifier: Apache-2.0
 *
 * A standalone node's keys with a real store and disk, in virtual time; and the texts of records.
 * A cluster: tests/e2e/zones/test_keyring.py.
 */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/store_file.h"
#include "gtm/zones/keyring/keyring_int.h"
#include "tests/support/unit.h"

#include <errno.h>
#include <event2/event.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZONE  "example.com"
#define TTL_S 300

static struct {
    char dir[64];
    struct gtm_loop *loop;
    struct gtm_clock_fake clock;
    struct gtm_node node;
    struct gtm_in_force now;
    struct gtm_store *store;
    struct gtm_keyring *keyring;
    uint64_t served; /* the step */
    bool answered;
    struct gtm_error err;
} w;

static bool acts(void *ctx)
{
    return true;
}

static bool serves(void *ctx, const char *zone, struct gtm_signer_serves *ret)
{
    *ret = (struct gtm_signer_serves){.step = w.served, .whole = true, .longest_ttl_s = TTL_S};
    return true;
}

static void nothing(void *ctx)
{
}

static void start(bool public_only)
{
    struct gtm_error damage, err = {0};
    w.loop = gtm_loop_new();
    w.keyring = gtm_keyring_new(&(struct gtm_keyring_opts){.loop = w.loop,
                                                           .clock = &w.clock.clock,
                                                           .now = &w.now,
                                                           .public_only = public_only,
                                                           .acts = acts,
                                                           .serves = serves,
                                                           .changed = nothing});
    assert_int_equal(gtm_store_file_open(w.loop, w.dir, &w.store, &damage, &err), 0);
    assert_int_equal(
        gtm_keyring_start(w.keyring,
                          &(struct gtm_keyring_parts){.store = w.store, .lead = gtm_lead_alone}),
        0);
}

static void stop(void)
{
    gtm_keyring_module.stop(w.keyring);
    gtm_store_close(w.store);
    gtm_loop_free(w.loop);
    gtm_keyring_free(w.keyring);
}

static int setup(void **state)
{
    static char name[] = "n1";
    memset(&w, 0, sizeof(w));
    snprintf(w.dir, sizeof(w.dir), "/tmp/gtm-keyring-XXXXXX");
    assert_non_null(mkdtemp(w.dir));
    gtm_log_set_sink(test_drop_line, NULL);
    gtm_clock_fake_init(&w.clock);
    w.clock.wall_ms = INT64_C(1800000000000);
    w.node = (struct gtm_node){.name = name, .data_dir = w.dir, .roles = GTM_ROLE_DNS};
    w.now.node = &w.node;
    start(false);
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return remove(path);
}

static int teardown(void **state)
{
    stop();
    return nftw(w.dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void pass(unsigned seconds)
{
    w.clock.mono_ns += UINT64_C(1000000000) * seconds;
    gtm_keyring_module.second(w.keyring);
    while (w.keyring->writes || w.keyring->saving)
        event_base_loop(gtm_loop_base(w.loop), EVLOOP_ONCE);
}

static void on_done(void *arg, struct gtm_json *item, const struct gtm_error *err)
{
    assert_true(!item != !err->code);
    gtm_json_free(item);
    w.err = *err;
    w.answered = true;
}

static int order(enum gtm_keyring_verb verb)
{
    w.answered = false;
    gtm_keyring_order(w.keyring,
                      &(struct gtm_keyring_order){.verb = verb, .subject = ZONE, .who = "ann"},
                      on_done, NULL);
    while (!w.answered) {
        event_base_loop(gtm_loop_base(w.loop), EVLOOP_ONCE);
        w.clock.mono_ns += 20000000;
    }
    return w.err.code;
}

/* The step that the signer would get; 0 = none. */
static uint64_t step_of(bool conf_signs, bool *ret_can_sign)
{
    struct gtm_signer_keys keys = gtm_keyring_keys(w.keyring);
    struct gtm_error err = {0};
    const struct dns_keyset *set = keys.of(keys.ctx, ZONE, conf_signs, &err);
    uint64_t step = set ? set->step : 0;
    assert_int_equal(err.code, 0);
    if (ret_can_sign)
        *ret_can_sign = set && dns_key_info(set->keys[0].key)->can_sign;
    dns_keyset_unref(set);
    return step;
}

static bool has_problem(const char *name)
{
    struct gtm_problem_list list;
    bool found = false;
    gtm_problems_begin(&list, w.clock.wall_ms);
    gtm_keyring_module.problems_own(w.keyring, &list);
    gtm_keyring_module.problems(w.keyring, &list);
    struct gtm_json *all = gtm_problems_end(&list, NULL);
    for (const struct gtm_json *p = gtm_json_first(all); p; p = gtm_json_next(p))
        found |= !name || strcmp(gtm_json_str(p, "name", ""), name) == 0;
    gtm_json_free(all);
    return found;
}

static void test_once_served_it_stays_signed(void **state)
{
    assert_int_equal(step_of(true, NULL), 0);
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    pass(1);
    assert_int_equal(step_of(false, NULL), 0);
    w.served = step_of(true, NULL);
    assert_int_equal(w.served, 1);
    pass(1);
    assert_int_equal(step_of(false, NULL), 1);
}

static void test_waits_go_by_no_calendar_and_outlive_a_restart(void **state)
{
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    pass(1);
    pass(590);
    assert_false(has_problem(NULL));
    pass(10);
    assert_true(has_problem("ZoneKeysWait"));
    w.served = 1;
    pass(1);
    w.clock.wall_ms += 86400000;
    stop();
    start(false);
    pass(TTL_S - 1);
    assert_int_equal(step_of(true, NULL), 1);
    pass(1);
    assert_int_equal(step_of(true, NULL), 2);
    assert_false(has_problem(NULL));
}

static void test_a_node_without_keys_does_not_complain(void **state)
{
    bool can_sign;
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    assert_true(step_of(true, &can_sign) && can_sign);
    stop();
    start(true);
    assert_true(step_of(true, &can_sign) && !can_sign);
    assert_false(has_problem(NULL));
    assert_int_equal(order(GTM_KEYRING_BACKUP), GTM_EBLOCKED);
}

static void test_a_key_that_is_not_on_disk_is_not_used(void **state)
{
    gtm_fs_fail_at(1, ENOSPC);
    assert_int_equal(order(GTM_KEYRING_SIGN), GTM_EIO);
    assert_int_equal(step_of(true, NULL), 0);
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    assert_int_equal(step_of(true, NULL), 1);
}

static void test_without_memory_an_order_is_answered(void **state)
{
    for (uint64_t n = 1; step_of(true, NULL) == 0; n++) {
        gtm_mem_fail_at(n, 0);
        order(GTM_KEYRING_SIGN);
        gtm_mem_fail_at(0, 0);
        assert_true(n < 2000);
    }
    stop();
    start(false);
    bool can_sign;
    assert_true(step_of(true, &can_sign) == 1 && can_sign);
}

static void test_no_changed_record_is_taken(void **state)
{
    struct gtm_error err = {0};
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    char *text = gtm_strdup(w.keyring->zones[0]->record->text);
    size_t len = strlen(text);
    assert_null(strstr(text, "PrivateKey"));
    assert_null(keyring__record_parse("example.org", text, len, &err));
    for (size_t i = 0; i < len; i++) {
        assert_null(keyring__record_parse(ZONE, text, i, &err));
        text[i] ^= 1;
        assert_null(keyring__record_parse(ZONE, text, len, &err));
        text[i] ^= 1;
    }
    struct keyring__record *record = keyring__record_parse(ZONE, text, len, &err);
    assert_non_null(record);
    assert_false(record->fits);
    keyring__record_free(record);
    assert_null(keyring__record_parse(ZONE, "{\"v\":2}", 7, &err));
    assert_int_equal(err.code, GTM_EUNSUPPORTED);
    gtm_free(text);
}

static void test_a_standalone_node_has_a_bound(void **state)
{
    char name[32];
    for (unsigned i = 0; i < KEYRING__ALONE_MAX; i++) {
        snprintf(name, sizeof(name), "z%u.example", i);
        assert_non_null(keyring__zone(w.keyring, name, true));
    }
    assert_int_equal(order(GTM_KEYRING_SIGN), GTM_EBLOCKED);
    assert_non_null(strstr(w.err.text, "a cluster"));
}

/* Without that record a file that is lost would look like a zone that never had keys. */
static void test_a_busy_store_still_gets_the_record(void **state)
{
    struct gtm_store_change changes[100];
    struct gtm_store_entry entry;
    char keys[100][32];
    for (unsigned n = 0; n < GTM_STORE_FILE_KEYS_MAX / 2; n++) {
        snprintf(keys[n % 100], sizeof(keys[0]), "health/%u", n);
        changes[n % 100] = (struct gtm_store_change){GTM_STORE_PUT,    keys[n % 100], "{}", 2,
                                                     GTM_STORE_ABSENT, false};
        if (n % 100 == 99)
            assert_int_equal(gtm_store_commit(w.store, changes, 100, NULL, NULL), 0);
    }
    while (gtm_store_get(w.store, keys[99], &entry) != GTM_OK)
        event_base_loop(gtm_loop_base(w.loop), EVLOOP_ONCE);
    assert_int_equal(order(GTM_KEYRING_SIGN), 0);
    assert_int_equal(gtm_store_get(w.store, "zone/" ZONE "/keys", &entry), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_once_served_it_stays_signed),
        TEST(test_waits_go_by_no_calendar_and_outlive_a_restart),
        TEST(test_a_node_without_keys_does_not_complain),
        TEST(test_a_key_that_is_not_on_disk_is_not_used),
        TEST(test_without_memory_an_order_is_answered),
        TEST(test_no_changed_record_is_taken),
        TEST(test_a_standalone_node_has_a_bound),
        TEST(test_a_busy_store_still_gets_the_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
