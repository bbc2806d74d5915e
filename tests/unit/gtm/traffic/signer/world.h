/* SPDX-License-Identifier: Apache-2.0
 *
 * The world of test_signer.c: a signer, the publisher of publish_fixture.h, a loop, clocks and
 * keys.
 */
#ifndef TESTS_UNIT_GTM_SIGNER_WORLD_H
#define TESTS_UNIT_GTM_SIGNER_WORLD_H

#include "gtm/base/fs.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"
#include "tests/support/dns_ask.h"
#include "tests/support/publish_fixture.h"
#include "tests/support/unit.h"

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

static void begin(void)
{
    w.loop = gtm_loop_new();
    w.turn = gtm_timer_new(w.loop, test_stop_loop, w.loop);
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
    gtm_log_set_sink(test_drop_line, NULL);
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
    snprintf(w.file, sizeof(w.file), "%s/" GTM_SIGNER_HISTORY, w.dir);
    unlink(w.file);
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
    test_write_file(w.f->zone_path, text);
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
    w.signs_again = 0;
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

#endif
