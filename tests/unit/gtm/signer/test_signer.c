/* SPDX-License-Identifier: Apache-2.0
 *
 * The signer with a real publisher, a loop, and keys that the test hands out.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/signer/signer_int.h"
#include "tests/support/dns_ask.h"
#include "tests/support/publish_fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define HOUR_S 3600
#define DAY_S  86400
#define ZONE   "example.com"

static const uint8_t apex[] = "\7example\3com";

static struct world {
    struct fixture *f;
    struct gtm_loop *loop;
    struct gtm_timer *turn;
    struct gtm_clock clock;
    uint64_t mono_ahead_s;
    struct gtm_others_time others;
    char dir[64], file[128];
    struct gtm_signer *signer;
    struct dns_key *key;
    const struct dns_keyset *keys;
    bool keys_unusable;
    unsigned signs_again;
    char findings[2048];
    atomic_bool hook_waits, hook_fails, hook_entered;
} w;

/* --- the world --- */

static uint64_t mono_ns(void *ctx)
{
    (void)ctx;
    return gtm_mono_ns(gtm_clock_system()) + w.mono_ahead_s * 1000000000u;
}

static const struct dns_keyset *keys_of(void *ctx, const char *zone, bool conf,
                                        struct gtm_error *err)
{
    (void)ctx;
    (void)conf;
    if (w.keys_unusable)
        gtm_error_set(err, GTM_EDENIED, "secret_key is wrong");
    return w.keys_unusable || strcmp(zone, ZONE) != 0 ? NULL : dns_keyset_ref(w.keys);
}

static void others(void *ctx, struct gtm_others_time *ret)
{
    (void)ctx;
    *ret = w.others;
}

static void signs_again(void *ctx)
{
    (void)ctx;
    w.signs_again++;
}

static void stop_loop(void *arg)
{
    gtm_loop_stop(arg);
}

static void quiet(void *ctx, const char *line)
{
    (void)ctx;
    (void)line;
}

static void begin(void)
{
    w.loop = gtm_loop_new();
    w.turn = gtm_timer_new(w.loop, stop_loop, w.loop);
    w.signer = gtm_signer_new(&(struct gtm_signer_opts){.loop = w.loop,
                                                        .clock = &w.clock,
                                                        .data_dir = w.dir,
                                                        .others = others,
                                                        .signs_again = signs_again});
    gtm_signer_set_keys(w.signer, &(struct gtm_signer_keys){.of = keys_of});
    gtm_signer_start(w.signer, w.f->pub, NULL);
}

static void end(void)
{
    atomic_store(&w.hook_waits, false);
    (void)gtm_signer_stop(w.signer);
    gtm_signer_free(w.signer);
    gtm_timer_free(w.turn);
    gtm_loop_free(w.loop);
}

/* ksk (may be NULL) signs the keys. */
static void step_to(uint64_t step, struct dns_key *ksk)
{
    const struct dns_keyset what = {
        .step = step,
        .ttl_s = 300,
        .count = ksk ? 2 : 1,
        .keys = {{w.key, .published = true, .signs_keys = !ksk, .signs_zone = true},
                 {ksk, .published = true, .signs_keys = true}}};
    dns_keyset_unref(w.keys);
    w.keys = step ? dns_keyset_new(&what, NULL) : NULL;
    gtm_signer_keys_changed(w.signer);
}

static int setup(void **state)
{
    publish_setup(state);
    memset(&w, 0, sizeof(w));
    w.f = *state;
    w.f->in->zones[0].dnssec.sign = true;
    w.f->in->zones[0].names[LAST].types_count = 1; /* its AAAA would come and go */
    w.clock = (struct gtm_clock){mono_ns, gtm_clock_system()->wall_ms, NULL};
    snprintf(w.dir, sizeof(w.dir), "/tmp/gtm-signer-XXXXXX");
    assert_non_null(mkdtemp(w.dir));
    snprintf(w.file, sizeof(w.file), "%s/" GTM_SIGNER_FOLDER "/" ZONE ".sigs", w.dir);
    gtm_log_set_sink(quiet, NULL);
    gtm_clock_set_test_offset_ms(0);
    w.key = dns_key_make(apex, DNS_ALG_ECDSAP256, DNS_KEY_KSK, NULL);
    begin();
    step_to(1, NULL);
    return 0;
}

static int teardown(void **state)
{
    end();
    dns_keyset_unref(w.keys);
    dns_key_unref(w.key);
    unlink(w.file);
    *strrchr(w.file, '/') = '\0';
    rmdir(w.file);
    rmdir(w.dir);
    return publish_teardown(state);
}

/* Until nothing runs, but in the lanes of that mask, and nothing begins. */
static void settle_but(unsigned lanes)
{
    for (unsigned turns = 0; turns < 30000; turns++) {
        bool runs = false;
        gtm_signer_second(w.signer);
        for (unsigned kind = 0; kind < SIGNER__LANES; kind++)
            runs |= w.signer->lanes[kind].runs && !(lanes & 1u << kind);
        if (!runs) {
            gtm_signer_second(w.signer);
            return;
        }
        gtm_timer_start(w.turn, 1);
        assert_int_equal(gtm_loop_run(w.loop), 0);
    }
    fail_msg("the signer never rests");
}

static void settle(void)
{
    settle_but(0);
}

static void clock_at(int64_t ahead_s)
{
    gtm_clock_set_test_offset_ms(ahead_s * 1000);
    settle();
}

static void later(void)
{
    w.mono_ahead_s += HOUR_S;
    settle();
}

/* --- changes --- */

struct change {
    struct gtm_compiled *compiled;
    struct gtm_signing *signing;
};

/* more: lines for the zone file. */
static struct change change_begin(enum gtm_signing_for purpose, const char *more)
{
    char *text = gtm_asprintf("%s%s", publish_zone_text, more);
    publish_write_file(w.f->zone_path, text);
    gtm_free(text);
    struct change c = {.compiled = publish_compile(w.f, w.f->compiled)};
    assert_non_null(c.compiled);
    c.signing = gtm_signing_new(w.signer, c.compiled, purpose);
    if (gtm_signing_due(c.signing, w.f->states))
        gtm_signing_work(c.signing);
    return c;
}

static bool change_end(struct change c, bool dry)
{
    struct gtm_diags diags = {0};
    while (gtm_signing_due(c.signing, w.f->states))
        gtm_signing_work(c.signing);
    gtm_signing_findings(c.signing, &diags);
    snprintf(w.findings, sizeof(w.findings), "%s", diags.count ? diags.items[0].text : "");
    bool fine = !diags.errors;
    if (fine && !dry) {
        gtm_publisher_signed(w.f->pub, gtm_signing_offer(c.signing));
        assert_int_equal(gtm_publisher_install(w.f->pub, c.compiled, w.f->states, NULL), 0);
        gtm_signing_in_force(c.signing);
        gtm_compiled_unref(w.f->compiled);
        w.f->compiled = gtm_compiled_ref(c.compiled);
    }
    gtm_diags_fini(&diags);
    gtm_signing_free(c.signing);
    gtm_compiled_unref(c.compiled);
    return fine;
}

static bool change(enum gtm_signing_for purpose, const char *more)
{
    return change_end(change_begin(purpose, more), purpose == GTM_SIGNING_DRY);
}

static void start(void)
{
    assert_true(change(GTM_SIGNING_START, ""));
    settle();
}

static void restart(void)
{
    end();
    begin();
    start();
}

static void flip(unsigned endpoint, enum gtm_health health)
{
    publish_set(w.f, 0, endpoint, health);
    publish_flip(w.f);
    gtm_signer_flipped(w.signer);
}

/* --- what is seen --- */

static unsigned count(const char *text, const char *what)
{
    unsigned n = 0;
    for (const char *at = text; (at = strstr(at, what)) != NULL; at++)
        n++;
    return n;
}

/* The addresses of a signed answer; 0: it is not signed. */
static unsigned signed_in(const struct dns_view *view, const char *label)
{
    char name[64];
    snprintf(name, sizeof(name), "%s." ZONE, label);
    const char *text =
        ask_view(view, &(struct ask){.name = name, .type = A, .edns = true, .dnssec_ok = true});
    return count(text, " RRSIG A ") ? count(text, " A 192.") : 0;
}

static unsigned signed_as(const char *label)
{
    return signed_in(w.f->view, label);
}

static struct gtm_signer_serves serves(void)
{
    struct gtm_signer_serves ret;
    assert_true(gtm_signer_serves(w.signer, ZONE, &ret));
    return ret;
}

/* "Name severity; …" */
static const char *problems(void)
{
    static char text[512];
    struct gtm_problem_list list;
    size_t n = 0;
    gtm_problems_begin(&list, gtm_wall_ms(&w.clock));
    gtm_signer_problems(w.signer, &list);
    struct gtm_json *all = gtm_problems_end(&list, NULL);
    text[0] = '\0';
    for (const struct gtm_json *p = gtm_json_first(all); p; p = gtm_json_next(p))
        n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%s %s", n ? "; " : "",
                              gtm_json_str(p, "name", ""), gtm_json_str(p, "severity", ""));
    gtm_json_free(all);
    return text;
}

#define MADE (w.signer->made_total)

/* --- a key that is slow, or fails --- */

static int hook_sign(void *ctx, const struct dns_key *key, const uint8_t *data, size_t len,
                     uint8_t *out, struct gtm_error *err)
{
    (void)key;
    atomic_store(&w.hook_entered, true);
    while (atomic_load(&w.hook_waits))
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    if (atomic_load(&w.hook_fails))
        return gtm_error_set(err, GTM_EIO, "the module is away");
    struct dns_key_pen *pen = dns_key_pen_new(ctx, err);
    int rc = dns_key_pen_sign(pen, data, len, out, err);
    dns_key_pen_free(pen);
    return rc;
}

static void hook_drop(void *ctx)
{
    dns_key_unref(ctx);
}

static void step_to_hook(uint64_t step)
{
    struct dns_key *real = NULL;
    do {
        dns_key_unref(real);
        real = dns_key_make(apex, DNS_ALG_ECDSAP256, DNS_KEY_KSK, NULL);
    } while (dns_key_info(real)->tag == dns_key_info(w.key)->tag);
    struct dns_key *ksk =
        dns_key_with_outside(real, &(struct dns_key_outside){hook_sign, hook_drop, real}, NULL);
    step_to(step, ksk);
    dns_key_unref(ksk);
}

/* --- tests --- */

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
    publish_write_file(folder, "no folder");
    start();
    assert_non_null(strstr(problems(), "SignaturesNotSaved warning"));
    assert_int_equal(unlink(folder), 0);
    later();
    assert_string_equal(problems(), "");
    assert_int_equal(access(w.file, F_OK), 0);
}

static void files_of_zones_that_are_gone_go(void **state)
{
    char other[160];
    (void)state;
    start();
    snprintf(other, sizeof(other), "%s/" GTM_SIGNER_FOLDER "/gone.test.sigs", w.dir);
    publish_write_file(other, "");
    restart();
    assert_true(access(other, F_OK) != 0 && access(w.file, F_OK) == 0);
}

static void a_doubted_clock_signs_nothing_and_takes_no_change(void **state)
{
    (void)state;
    start();
    uint64_t made = MADE;
    w.others = (struct gtm_others_time){.off_s = -9 * DAY_S, .differ = 2};
    clock_at(9 * DAY_S - HOUR_S);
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
                    "clock is 9.0 days ahead of that of most nodes: set the clock right");
    assert_int_equal(MADE, made);
    w.others = (struct gtm_others_time){.agree = 2};
    clock_at(0);
    assert_true(w.signs_again == 1 && signed_as("multi") == 2);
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
        TEST(a_step_that_is_taken_back_is_no_problem),
        TEST(keys_come_and_go),
        TEST(renewal_keeps_five_days_left),
        TEST(a_key_that_fails_is_told_as_the_end_comes),
        TEST(a_restart_signs_nothing),
        TEST(bad_saved_files_are_told_and_replaced),
        TEST(what_cannot_be_saved_is_tried_again),
        TEST(files_of_zones_that_are_gone_go),
        TEST(a_doubted_clock_signs_nothing_and_takes_no_change),
        TEST(a_start_in_1970_serves_what_was_saved),
        TEST(a_first_start_in_1970_signs_when_the_clock_is_set),
        TEST(what_a_clock_made_that_was_ahead_is_replaced),
        TEST(too_many_signatures_are_refused_with_numbers),
        TEST(a_canary_is_signed_and_lends_its_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
