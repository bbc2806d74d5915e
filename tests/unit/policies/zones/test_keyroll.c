/* SPDX-License-Identifier: Apache-2.0
 *
 * Orders, words and the record of policies/zones/keyroll.h. That its waits suffice is shown by
 * tests/sim/keys.
 */
#include "policies/zones/keyroll.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define TTL_S 7200

static struct policy_keyroll roll;
static struct policy_keyroll_server servers[2];
static struct policy_keyroll_ds found[2];
static struct policy_keyroll_world world;
static struct policy_keyroll_wait wait_;
static struct gtm_error err;

static struct policy_keyroll_key key(uint8_t tag, enum policy_keyroll_job job, uint8_t algorithm)
{
    return (struct policy_keyroll_key){.ds = {0, tag, algorithm, 2, tag}, .job = job};
}

static void parent_has(uint8_t tag, uint8_t algorithm, bool everywhere)
{
    memcpy(found[0].rdata, key(tag, POLICY_KEYROLL_KSK, algorithm).ds, sizeof(found[0].rdata));
    found[0].everywhere = everywhere;
    world.parent = (struct policy_keyroll_parent){
        .answered = true, .ttl_s = 500, .ds = found, .ds_count = tag != 0};
}

/* All servers that are there serve the step, and so many seconds pass. */
static void pass(uint32_t seconds)
{
    for (size_t i = 0; i < 2; i++)
        servers[i].step = servers[i].away ? 0 : roll.step;
    for (unsigned i = 0; i < 2; i++) {
        world.age_ms += (uint64_t)seconds * 1000 * i;
        if (policy_keyroll_step(&roll, &world, &wait_))
            world.age_ms = 0;
    }
}

static int blank(void **state)
{
    (void)state;
    roll = (struct policy_keyroll){0};
    servers[0] = (struct policy_keyroll_server){"a", false, true, true, 0, TTL_S, 0};
    servers[1] = (struct policy_keyroll_server){"b", false, true, true, 0, TTL_S, 0};
    world = (struct policy_keyroll_world){.now_s = 1000, .servers = servers, .servers_count = 2};
    return 0;
}

static int with_csk(void **state)
{
    struct policy_keyroll_key first = key(1, POLICY_KEYROLL_CSK, 13);
    blank(state);
    assert_int_equal(policy_keyroll_begin(&roll, &world, &first, 1, 0, &err), 0);
    pass(TTL_S - 1);
    assert_false(policy_keyroll_duty(&roll, 0).wants_ds);
    assert_string_equal(wait_.text, "waits for caches to forget unsigned answers");
    assert_int_equal(wait_.left_s, 1);
    pass(1);
    assert_true(policy_keyroll_duty(&roll, 0).wants_ds);
    return 0;
}

static void refused(int rc, int code, const char *words)
{
    assert_int_equal(rc, code);
    if (!strstr(err.text, words))
        fail_msg("%s", err.text);
}

static int roll_to(uint8_t tag, enum policy_keyroll_job job, uint8_t algorithm)
{
    struct policy_keyroll_key next = key(tag, job, algorithm);
    return policy_keyroll_roll(&roll, &world, &next, 1, &err);
}

static void keys_that_do_not_fit_are_refused(void **state)
{
    (void)state;
    struct policy_keyroll_key keys[2] = {key(1, POLICY_KEYROLL_ZSK, 13),
                                         key(2, POLICY_KEYROLL_ZSK, 13)};
    refused(policy_keyroll_begin(&roll, &world, keys, 0, 0, &err), GTM_EINVAL, "the last key");
    refused(policy_keyroll_begin(&roll, &world, keys, 1, 0, &err), GTM_EINVAL, "KSK, too");
    refused(policy_keyroll_begin(&roll, &world, keys, 2, 0, &err), GTM_EINVAL,
            "middle of a rollover");
    keys[1] = key(2, POLICY_KEYROLL_KSK, 8);
    refused(policy_keyroll_begin(&roll, &world, keys, 2, 0, &err), GTM_EINVAL, "algorithms, 13");
    keys[1] = key(1, POLICY_KEYROLL_KSK, 13);
    refused(policy_keyroll_begin(&roll, &world, keys, 2, 0, &err), GTM_EINVAL, "the tag 1");
    refused(roll_to(2, POLICY_KEYROLL_CSK, 13), GTM_ESTATE, "not signed");
    assert_int_equal(roll.step, 0);
}

static void orders_out_of_turn_are_refused(void **state)
{
    (void)state;
    refused(policy_keyroll_cancel(&roll, &world, &err), GTM_ESTATE, "neither a key rollover");
    refused(policy_keyroll_waive(&roll, &world, &err), GTM_ESTATE, "nothing waits");
    refused(policy_keyroll_vouch(&roll, &world, 0, true, &err), GTM_ESTATE, "nothing waits");
    refused(roll_to(2, POLICY_KEYROLL_ZSK, 13), GTM_EINVAL, "the last key that signs the DNSKEY");
    refused(roll_to(1, POLICY_KEYROLL_CSK, 13), GTM_EINVAL, "the tag 1");
    world.shared = true;
    refused(roll_to(2, POLICY_KEYROLL_CSK, 13), GTM_EBLOCKED, "another signer");
    refused(policy_keyroll_unsign(&roll, &world, &err), GTM_EBLOCKED, "another signer");
    world.shared = false;
    assert_int_equal(roll_to(2, POLICY_KEYROLL_CSK, 13), 0);
    refused(roll_to(3, POLICY_KEYROLL_CSK, 13), GTM_ESTATE,
            "a key rollover is under way (publishing)");
    world.shared = true;
    pass(TTL_S);
    assert_int_equal(wait_.what, POLICY_KEYROLL_FOR_SIGNERS);
    world.shared = false;
    pass(POLICY_KEYROLL_KEY_TTL_S);
    refused(policy_keyroll_cancel(&roll, &world, &err), GTM_ESTATE, "has switched");
}

static void a_roll_waits_for_the_parent(void **state)
{
    (void)state;
    parent_has(1, 13, true);
    assert_int_equal(roll_to(2, POLICY_KEYROLL_CSK, 13), 0);
    pass(POLICY_KEYROLL_KEY_TTL_S);
    pass(100 * TTL_S);
    assert_true(wait_.what == POLICY_KEYROLL_FOR_NEW_DS && wait_.tag == 2 && wait_.asks_parent);
    parent_has(2, 13, false);
    pass(100 * TTL_S);
    assert_int_equal(wait_.what, POLICY_KEYROLL_FOR_NEW_DS);
    parent_has(2, 13, true);
    pass(TTL_S);
    pass(500);
    assert_true(roll.phase == POLICY_KEYROLL_SIGNED && roll.keys_count == 1);
    assert_int_equal(policy_keyroll_tag(roll.keys[0].ds), 2);
}

static void the_way_back_needs_a_look_or_a_word(void **state)
{
    (void)state;
    assert_int_equal(policy_keyroll_unsign(&roll, &world, &err), 0);
    pass(100 * TTL_S);
    assert_int_equal(wait_.what, POLICY_KEYROLL_FOR_LOOK);
    parent_has(1, 13, false);
    refused(policy_keyroll_vouch(&roll, &world, 0, false, &err), GTM_EBLOCKED, "still at the");
    assert_int_equal(policy_keyroll_vouch(&roll, &world, 0, true, &err), 0);
    world.age_ms = 0;
    pass(400);
    assert_true(wait_.what == POLICY_KEYROLL_FOR_DS_TTL && wait_.left_s == 100);
    pass(100);
    assert_true(!policy_keyroll_signs(&roll) && roll.keys_count == 0 && roll.step == 4);
}

static void a_node_that_is_away_holds_back_until_it_is_forgotten(void **state)
{
    (void)state;
    servers[1].away = true;
    assert_int_equal(roll_to(2, POLICY_KEYROLL_CSK, 13), 0);
    pass(60 * 86400);
    assert_true(wait_.what == POLICY_KEYROLL_FOR_AWAY && wait_.left_s == 0);
    assert_string_equal(wait_.node, "b");
    world.servers_count = 1;
    pass(1);
    assert_int_equal(wait_.what, POLICY_KEYROLL_FOR_CACHES);
}

static void trust_names_what_the_parent_has(void **state)
{
    (void)state;
    assert_int_equal(policy_keyroll_trust(&roll, &world.parent), POLICY_KEYROLL_TRUST_UNKNOWN);
    static const struct {
        uint8_t tag, algorithm;
        bool everywhere;
        enum policy_keyroll_trust trust;
    } cases[] = {{0, 0, true, POLICY_KEYROLL_TRUST_NONE},
                 {1, 13, true, POLICY_KEYROLL_TRUST_GOOD},
                 {1, 13, false, POLICY_KEYROLL_TRUST_SOME},
                 {2, 13, true, POLICY_KEYROLL_TRUST_OTHER_KEY},
                 {2, 8, true, POLICY_KEYROLL_TRUST_OTHER_ALGORITHM}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        parent_has(cases[i].tag, cases[i].algorithm, cases[i].everywhere);
        assert_int_equal(policy_keyroll_trust(&roll, &world.parent), cases[i].trust);
    }
}

static void damaged_and_later_records_are_told_apart(void **state)
{
    (void)state;
    struct policy_keyroll read;
    struct gtm_json *json = policy_keyroll_json(&roll);
    assert_int_equal(policy_keyroll_read(json, &read, &err), 0);
    gtm_json_add_str(gtm_json_without(json, "phase"), "phase", "switching");
    refused(policy_keyroll_read(json, &read, &err), GTM_ECORRUPT, "at \"keys\"");
    gtm_json_add_i64(gtm_json_without(json, "v"), "v", 2);
    refused(policy_keyroll_read(json, &read, &err), GTM_EUNSUPPORTED, "later version");
    assert_int_equal(read.step, 0);
    gtm_json_free(json);
}

static void the_first_ds_waits_for_an_earlier_ttl(void **state)
{
    struct policy_keyroll_key first = key(1, POLICY_KEYROLL_CSK, 13);
    (void)state;
    servers[1].cached_s = 3 * TTL_S;
    assert_int_equal(policy_keyroll_begin(&roll, &world, &first, 1, 0, &err), 0);
    pass(3 * TTL_S - 1);
    assert_int_equal(wait_.left_s, 1);
    assert_non_null(strstr(wait_.text, "a longer TTL before"));
    pass(1);
    assert_int_equal(roll.phase, POLICY_KEYROLL_SIGNED);
}

static void caches_are_waited_for_after_other_name_servers(void **state)
{
    (void)state;
    assert_int_equal(roll_to(2, POLICY_KEYROLL_CSK, 13), 0);
    world.others = (struct policy_keyroll_others){POLICY_KEYROLL_OTHERS_UNASKED, "ns2"};
    pass(TTL_S);
    assert_true(wait_.for_others);
    world.others.state = POLICY_KEYROLL_OTHERS_BEHIND;
    pass(TTL_S);
    assert_non_null(strstr(wait_.text, "waits for name server ns2;"));
    world.others.state = POLICY_KEYROLL_OTHERS_FINE;
    pass(1);
    assert_int_equal(wait_.left_s, POLICY_KEYROLL_KEY_TTL_S - 1);
    world.others.state = POLICY_KEYROLL_OTHERS_SILENT; /* it has served this step, not the next */
    pass(POLICY_KEYROLL_KEY_TTL_S);
    pass(TTL_S);
    assert_true(roll.phase == POLICY_KEYROLL_SWITCHING && wait_.for_others);
    assert_int_equal(policy_keyroll_waive(&roll, &world, &err), 0);
    pass(1);
    assert_false(wait_.for_others || roll.vouched);
}

static void a_step_keeps_the_days_of_the_serial_when_the_clock_went_back(void **state)
{
    (void)state;
    roll.moved_s = roll.since_s + 30 * 86400;
    assert_int_equal(roll_to(2, POLICY_KEYROLL_CSK, 13), 0);
    assert_int_equal(roll.moved_s - roll.since_s, 30 * 86400);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(keys_that_do_not_fit_are_refused, blank),
        cmocka_unit_test_setup(orders_out_of_turn_are_refused, with_csk),
        cmocka_unit_test_setup(a_roll_waits_for_the_parent, with_csk),
        cmocka_unit_test_setup(the_way_back_needs_a_look_or_a_word, with_csk),
        cmocka_unit_test_setup(a_node_that_is_away_holds_back_until_it_is_forgotten, with_csk),
        cmocka_unit_test_setup(the_first_ds_waits_for_an_earlier_ttl, blank),
        cmocka_unit_test_setup(caches_are_waited_for_after_other_name_servers, with_csk),
        cmocka_unit_test_setup(a_step_keeps_the_days_of_the_serial_when_the_clock_went_back,
                               with_csk),
        cmocka_unit_test_setup(trust_names_what_the_parent_has, with_csk),
        cmocka_unit_test_setup(damaged_and_later_records_are_told_apart, with_csk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
