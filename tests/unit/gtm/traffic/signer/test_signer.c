/* SPDX-License-Identifier: Apache-2.0
 *
 * The signer with a real publisher, a loop, and keys that the test hands out.
 */
#include "tests/unit/gtm/traffic/signer/world.h"

static void the_first_view_is_signed_whole(void **state)
{
    (void)state;
    assert_true(change(GTM_SIGNING_START, ""));
    assert_int_equal(signed_as("static"), 1);
    assert_int_equal(signed_as("near"), 1);
    assert_int_equal(signed_as("multi"), 3);
    assert_true(serves().whole && serves().step == 1 && serves().longest_ttl_s == 300);
    uint64_t made = MADE;
    unsigned views = w.f->published;
    settle();
    assert_int_equal(MADE, made);
    assert_int_equal(w.f->published, views);
    assert_string_equal(problems(), "");
}

static void a_flip_waits_for_no_signature(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    flip(US, GTM_HEALTH_DOWN);
    assert_int_equal(signed_as("near"), 1);
    assert_int_equal(signed_as("multi"), 1);
    settle();
    assert_int_equal(signed_as("multi"), 2);
    assert_int_equal(MADE, made + 1);
    /* Names with one answer only. */
    publish_set(w.f, 1, US, GTM_HEALTH_DOWN);
    publish_flip(w.f);
    unsigned views = w.f->published;
    settle();
    assert_int_equal(signed_as("open2"), 1);
    assert_int_equal(MADE, made + 1);
    assert_int_equal(w.f->published, views);
}

static void a_change_signs_what_is_new(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    assert_true(change(GTM_SIGNING_DRY, "more A 192.0.2.81\n"));
    assert_true(change(GTM_SIGNING_ORDER, ""));
    assert_int_equal(MADE, made);
    assert_true(change(GTM_SIGNING_ORDER, "more A 192.0.2.81\n"));
    assert_int_equal(signed_as("more"), 1);
    assert_int_equal(signed_as("multi"), 3);
    assert_int_equal(MADE, made + 3); /* its set, its NSEC, and the one before */
}

static void keys_that_step_during_a_change_do_not_step_back(void **state)
{
    (void)state;
    start();
    struct change c = change_begin(GTM_SIGNING_ORDER, "more A 192.0.2.81\n");
    step_to_hook(2);
    flip(US, GTM_HEALTH_DOWN);
    settle();
    assert_int_equal(serves().step, 2);
    assert_true(change_end(c, false));
    assert_true(serves().step == 2 && serves().whole);
    assert_int_equal(signed_as("more"), 1);
    assert_int_equal(signed_as("multi"), 2);
}

static void a_long_step_holds_up_neither_flips_nor_changes(void **state)
{
    (void)state;
    start();
    atomic_store(&w.hook_waits, true);
    step_to_hook(2);
    while (!atomic_load(&w.hook_entered))
        settle_but(1u << SIGNER__WHOLE);
    flip(US, GTM_HEALTH_DOWN);
    settle_but(1u << SIGNER__WHOLE);
    assert_true(serves().step == 1 && signed_as("multi") == 2);
    step_to(3, NULL);
    assert_true(change(GTM_SIGNING_ORDER, "more A 192.0.2.81\n"));
    atomic_store(&w.hook_waits, false); /* what it brings is of a zone that is gone */
    settle();
    assert_true(serves().step == 3 && signed_as("more") == 1 && signed_as("multi") == 2);
}

static void a_step_that_ends_after_a_flip_has_its_sets(void **state)
{
    (void)state;
    start();
    atomic_store(&w.hook_waits, true);
    step_to_hook(2);
    settle_but(1u << SIGNER__WHOLE);
    flip(US, GTM_HEALTH_DOWN);
    settle_but(1u << SIGNER__WHOLE);
    atomic_store(&w.hook_waits, false);
    settle();
    assert_true(serves().step == 2 && signed_as("multi") == 2);
}

static void a_step_that_fails_leaves_what_is_whole(void **state)
{
    (void)state;
    start();
    atomic_store(&w.hook_fails, true);
    step_to_hook(2);
    settle();
    assert_true(serves().step == 1 && serves().whole);
    assert_string_equal(problems(), "SigningFails warning");
    atomic_store(&w.hook_fails, false);
    later();
    assert_true(serves().step == 2 && serves().whole);
    assert_string_equal(problems(), "");
}

static void a_change_does_not_bring_in_a_step_that_fails(void **state)
{
    (void)state;
    start();
    atomic_store(&w.hook_fails, true);
    step_to_hook(2);
    assert_false(change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_non_null(strstr(w.findings, "the module is away"));
    w.signs_again = 0;
    settle();
    assert_true(w.signs_again && change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_true(serves().step == 1 && serves().whole && signed_as("more") == 1);
    atomic_store(&w.hook_fails, false);
    later();
    assert_true(serves().step == 2 && serves().whole);
}

static void keys_that_cannot_sign_take_no_change(void **state)
{
    struct dns_key *secret = w.key;
    const struct dns_key_info *info = dns_key_info(secret);
    (void)state;
    start();
    w.key = dns_key_public(apex, info->rdata, info->rdata_len, NULL);
    step_to(1, NULL);
    restart();
    assert_false(change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_true(serves().whole);
    dns_key_unref(w.key);
    w.key = secret;
    w.signs_again = 0;
    step_to(1, NULL);
    settle();
    assert_true(w.signs_again && change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_int_equal(signed_as("more"), 1);
}

static void a_step_that_is_taken_back_is_no_problem(void **state)
{
    (void)state;
    start();
    atomic_store(&w.hook_fails, true);
    step_to_hook(2);
    settle();
    step_to(1, NULL);
    settle();
    assert_string_equal(problems(), "");
}

static void keys_come_and_go(void **state)
{
    (void)state;
    step_to(0, NULL);
    start();
    assert_true(!signed_as("static") && serves().step == 0 && serves().longest_ttl_s == 300);
    assert_string_equal(problems(), "ZoneHasNoKeys warning");
    step_to(1, NULL);
    settle();
    assert_int_equal(signed_as("multi"), 3);
    w.keys_unusable = true;
    gtm_signer_keys_changed(w.signer);
    settle();
    assert_true(change(GTM_SIGNING_ORDER, "more A 192.0.2.81\n"));
    assert_int_equal(signed_as("more"), 1);
    w.keys_unusable = false;
    step_to(0, NULL);
    settle();
    assert_int_equal(signed_as("static"), 0);
}

static void renewal_keeps_five_days_left(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    clock_at(6 * DAY_S);
    assert_int_equal(MADE, made);
    for (int64_t s = 6 * DAY_S; s < 30 * DAY_S; s += 3 * HOUR_S) {
        clock_at(s);
        assert_string_equal(problems(), "");
        assert_int_equal(signed_as("multi"), 3);
    }
    assert_in_range(MADE, 4 * made, 5 * made);
}

static void a_key_that_fails_is_told_as_the_end_comes(void **state)
{
    (void)state;
    step_to_hook(1);
    start();
    atomic_store(&w.hook_fails, true);
    clock_at(10 * DAY_S);
    assert_string_equal(problems(), "SignaturesEnd warning; SigningFails warning");
    clock_at(13 * DAY_S);
    assert_string_equal(problems(), "SignaturesEnd critical; SigningFails warning");
    clock_at(15 * DAY_S);
    later();
    assert_string_equal(problems(), "SignaturesMissing critical");
    assert_int_equal(signed_as("static"), 1);
    atomic_store(&w.hook_fails, false);
    later();
    assert_string_equal(problems(), "");
}

static void a_restart_signs_nothing(void **state)
{
    (void)state;
    start();
    flip(US, GTM_HEALTH_DOWN);
    settle();
    restart();
    assert_int_equal(MADE, 0);
    assert_int_equal(signed_as("multi"), 2);
}

static void bad_saved_files_are_told_and_replaced(void **state)
{
    (void)state;
    start();
    assert_int_equal(truncate(w.file, 100), 0);
    restart();
    assert_string_equal(problems(), "SavedSignaturesLost note");
    assert_true(MADE > 0 && serves().whole);
    later();
    assert_string_equal(problems(), "");
    dns_key_unref(w.key);
    w.key = dns_key_make(apex, DNS_ALG_ED25519, DNS_KEY_KSK, NULL);
    step_to(1, NULL);
    restart();
    assert_string_equal(problems(), "SavedSignaturesLost note");
    restart();
    assert_int_equal(MADE, 0);
}

static void what_cannot_be_saved_is_tried_again(void **state)
{
    char folder[128];
    (void)state;
    snprintf(folder, sizeof(folder), "%s/" GTM_SIGNER_FOLDER, w.dir);
    test_write_file(folder, "no folder");
    start();
    assert_non_null(strstr(problems(), "SignaturesNotSaved warning"));
    assert_int_equal(unlink(folder), 0);
    later();
    assert_string_equal(problems(), "");
    assert_int_equal(access(w.file, F_OK), 0);
}

static void files_of_zones_that_are_gone_go(void **state)
{
    char other[160], left[160];
    (void)state;
    start();
    snprintf(left, sizeof(left), "%s/" GTM_SIGNER_FOLDER "/." ZONE ".sigs.aB3dE6", w.dir);
    test_write_file(left, ""); /* by a writer that was killed */
    snprintf(other, sizeof(other), "%s/" GTM_SIGNER_FOLDER "/gone.test.sigs", w.dir);
    test_write_file(other, "");
    restart();
    assert_true(access(other, F_OK) != 0 && access(left, F_OK) != 0 && access(w.file, F_OK) == 0);
}

static void a_doubted_clock_signs_nothing_and_takes_no_change(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    w.others = (struct gtm_others_time){.agree = 2};
    clock_at(0);
    w.others = (struct gtm_others_time){.off_s = -9 * DAY_S, .differ = 2};
    clock_at(0);
    flip(US, GTM_HEALTH_DOWN);
    step_to_hook(2);
    settle();
    assert_string_equal(problems(), "SigningStopped critical");
    assert_true(signed_as("multi") == 1 && serves().step == 1);
    assert_true(change(GTM_SIGNING_ORDER, ""));
    step_to(1, NULL);
    assert_false(change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_string_equal(
        w.findings, "zone example.com needs 3 new signatures, and none is made while this node's "
                    "clock is 9.0 days ahead of that of most nodes: correct the clock");
    assert_int_equal(MADE, made);
    w.signs_again = 0;
    w.others = (struct gtm_others_time){.agree = 2};
    clock_at(0);
    assert_true(w.signs_again == 1 && signed_as("multi") == 2);
    assert_string_equal(problems(), "");
}

static void a_clock_that_has_jumped_signs_a_change_by_the_time_of_most(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    w.others = (struct gtm_others_time){.off_s = -9 * DAY_S, .differ = 2};
    clock_at(9 * DAY_S);
    assert_string_equal(problems(), "SigningStopped critical");
    assert_int_equal(MADE, made);
    assert_true(change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    assert_int_equal(MADE, made + 3); /* by its own clock, all would be due */
    assert_string_equal(problems(), "");
}

static void a_start_in_1970_serves_what_was_saved(void **state)
{
    (void)state;
    start();
    gtm_clock_set_test_offset_ms(30000 - (int64_t)time(NULL) * 1000);
    restart();
    assert_true(MADE == 0 && signed_as("static") == 1);
    assert_string_equal(problems(), "SigningStopped critical");
    clock_at(0);
    assert_true(MADE == 0 && signed_as("multi") == 3);
    assert_string_equal(problems(), "");
}

static void a_first_start_in_1970_signs_when_the_clock_is_set(void **state)
{
    (void)state;
    gtm_clock_set_test_offset_ms(30000 - (int64_t)time(NULL) * 1000);
    start();
    assert_string_equal(problems(), "SigningStopped critical; SignaturesMissing critical");
    clock_at(0);
    assert_true(serves().whole && signed_as("multi") == 3);
}

static void what_a_clock_made_that_was_ahead_is_replaced(void **state)
{
    (void)state;
    start();
    clock_at(-HOUR_S);
    assert_string_equal(problems(), "SigningStopped warning");
    clock_at(0);
    clock_at(400 * DAY_S);
    assert_true(serves().first_end_s > time(NULL) + 400 * DAY_S);
    clock_at(0);
    assert_true(serves().whole && serves().first_end_s < time(NULL) + 15 * DAY_S);
    assert_string_equal(problems(), "");
    clock_at(9 * DAY_S); /* and it is renewed as ever */
    assert_string_equal(problems(), "");
}

/* The signature of a static answer is there, and valid by the true time. */
static void assert_valid(void)
{
    const struct dns_signed_info *info = dns_signed_info(gtm_signer_signed(w.signer, ZONE));
    assert_int_equal(signed_as("static"), 1);
    assert_true(info->newest_s - DNS_SIGN_BACK_S <= time(NULL) && info->first_end_s > time(NULL));
}

static void restart_with_clock(int64_t ahead_s, bool loses_signatures)
{
    end();
    if (loses_signatures)
        assert_int_equal(unlink(w.file), 0);
    gtm_clock_set_test_offset_ms(ahead_s * 1000);
    w.others = (struct gtm_others_time){.unheard = true};
    begin();
    start();
}

static void hear(size_t nodes, int64_t ahead_s)
{
    w.others = (struct gtm_others_time){
        .off_s = nodes > 1 ? -ahead_s : 0, .differ = nodes, .lead_s = ahead_s > 0 ? ahead_s : 0};
    settle();
}

static void a_start_with_a_clock_that_is_ahead_keeps_its_signatures(void **state)
{
    (void)state;
    start();
    for (size_t nodes = 1; nodes <= 2; nodes++) {
        restart_with_clock(30 * DAY_S, false);
        assert_valid();
        assert_true(!gtm_signer_caught_up(w.signer) && !serves().whole);
        hear(nodes, 30 * DAY_S);
        assert_valid();
        assert_true(MADE == 0 && gtm_signer_caught_up(w.signer) && serves().whole);
        assert_string_equal(problems(), "SigningStopped critical");
    }
}

static void a_start_after_a_month_signs_once_another_node_agrees(void **state)
{
    (void)state;
    start();
    restart_with_clock(30 * DAY_S, false);
    w.others = (struct gtm_others_time){.unheard = true, .agree = 1};
    settle();
    assert_true(serves().whole && serves().first_end_s > time(NULL) + 40 * DAY_S);
    assert_string_equal(problems(), "");
}

static void a_wrong_clock_without_signatures_signs_by_the_time_of_the_others(void **state)
{
    static const struct {
        size_t nodes;
        int64_t ahead_s;
    } cases[] = {{2, 8 * HOUR_S}, {2, 30 * DAY_S}, {2, -30 * DAY_S}, {1, 8 * HOUR_S}};
    (void)state;
    start();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        restart_with_clock(cases[i].ahead_s, true);
        assert_false(gtm_signer_caught_up(w.signer));
        hear(cases[i].nodes, cases[i].ahead_s);
        assert_valid();
        assert_true(gtm_signer_caught_up(w.signer) && serves().whole);
    }
}

static void a_jump_ahead_takes_no_signature_away(void **state)
{
    (void)state;
    w.others = (struct gtm_others_time){.agree = 2};
    start();
    uint64_t made = MADE;
    gtm_clock_set_test_offset_ms(INT64_C(30) * DAY_S * 1000);
    assert_valid(); /* before the signer has seen it */
    for (size_t nodes = 2; nodes >= 1; nodes--) {
        hear(nodes, 30 * DAY_S);
        assert_valid();
        assert_true(MADE == made && serves().whole);
    }
}

static void a_confirmed_clock_does_not_follow_a_majority_that_jumps(void **state)
{
    (void)state;
    w.others = (struct gtm_others_time){.agree = 2};
    start();
    hear(2, 30 * DAY_S);
    assert_valid();
    hear(2, -30 * DAY_S);
    assert_valid();
}

static void a_clock_past_the_certificate_signs_nothing(void **state)
{
    (void)state;
    start();
    restart_with_clock(3650 * DAY_S, false);
    w.others = (struct gtm_others_time){.shut_out = true};
    settle();
    assert_valid();
    assert_false(serves().whole);
    assert_string_equal(problems(), "SigningStopped critical");
}

static void too_many_signatures_are_refused_with_numbers(void **state)
{
    struct gtm_buf more = {0};
    (void)state;
    start();
    dns_key_unref(w.key);
    w.key = dns_key_make(apex, DNS_ALG_RSASHA256, DNS_KEY_KSK, NULL);
    step_to(2, NULL);
    for (unsigned i = 0; i < 50000; i++)
        gtm_buf_addf(&more, "h%u A 192.0.2.1\n", i);
    assert_false(change(GTM_SIGNING_DRY, more.data));
    assert_non_null(strstr(w.findings, "signatures, and the limit is 100000: 100"));
    end();
    begin();
    assert_true(change(GTM_SIGNING_START, more.data));
    assert_string_equal(problems(), "SigningFails critical");
    assert_true(change(GTM_SIGNING_ORDER, ""));
    assert_int_equal(signed_as("static"), 1);
    gtm_buf_fini(&more);
}

static void count_call(void *ctx)
{
    ++*(unsigned *)ctx;
}

static void a_canary_is_signed_and_lends_its_work(void **state)
{
    static const unsigned away[GTM_REGIONS_MAX];
    const struct gtm_preview_known known = {w.f->states, away};
    struct gtm_diags diags = {0};
    unsigned changed = 0;
    (void)state;
    start();
    struct change c = change_begin(GTM_SIGNING_CANARY, "more A 192.0.2.81\n");
    gtm_signing_findings(c.signing, &diags);
    struct gtm_preview *preview =
        gtm_preview_new(w.f->pub, c.compiled, gtm_signing_offer(c.signing), &known, NULL);
    gtm_signing_tried(c.signing, preview, count_call, &changed);
    gtm_signing_free(c.signing);
    gtm_compiled_unref(c.compiled);
    step_to_hook(2);
    settle();
    struct dns_view *view = gtm_preview_view(preview, &known, NULL);
    assert_true(changed > 0 && serves().step == 2);
    assert_true(signed_in(view, "more") == 1 && !signed_as("more"));
    dns_view_unref(view);
    uint64_t made = MADE;
    assert_true(change(GTM_SIGNING_CHANGE, "more A 192.0.2.81\n"));
    gtm_signer_untried(w.signer);
    gtm_preview_free(preview);
    settle();
    assert_int_equal(MADE, made);
    end();
    begin();
    assert_true(change(GTM_SIGNING_START, "more A 192.0.2.81\n"));
    assert_int_equal(MADE, 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_view_is_signed_whole),
        TEST(a_flip_waits_for_no_signature),
        TEST(a_change_signs_what_is_new),
        TEST(keys_that_step_during_a_change_do_not_step_back),
        TEST(a_long_step_holds_up_neither_flips_nor_changes),
        TEST(a_step_that_ends_after_a_flip_has_its_sets),
        TEST(a_step_that_fails_leaves_what_is_whole),
        TEST(a_change_does_not_bring_in_a_step_that_fails),
        TEST(keys_that_cannot_sign_take_no_change),
        TEST(a_step_that_is_taken_back_is_no_problem),
        TEST(keys_come_and_go),
        TEST(renewal_keeps_five_days_left),
        TEST(a_key_that_fails_is_told_as_the_end_comes),
        TEST(a_restart_signs_nothing),
        TEST(bad_saved_files_are_told_and_replaced),
        TEST(what_cannot_be_saved_is_tried_again),
        TEST(files_of_zones_that_are_gone_go),
        TEST(a_doubted_clock_signs_nothing_and_takes_no_change),
        TEST(a_clock_that_has_jumped_signs_a_change_by_the_time_of_most),
        TEST(a_start_in_1970_serves_what_was_saved),
        TEST(a_first_start_in_1970_signs_when_the_clock_is_set),
        TEST(what_a_clock_made_that_was_ahead_is_replaced),
        TEST(a_start_with_a_clock_that_is_ahead_keeps_its_signatures),
        TEST(a_start_after_a_month_signs_once_another_node_agrees),
        TEST(a_wrong_clock_without_signatures_signs_by_the_time_of_the_others),
        TEST(a_jump_ahead_takes_no_signature_away),
        TEST(a_confirmed_clock_does_not_follow_a_majority_that_jumps),
        TEST(a_clock_past_the_certificate_signs_nothing),
        TEST(too_many_signatures_are_refused_with_numbers),
        TEST(a_canary_is_signed_and_lends_its_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
