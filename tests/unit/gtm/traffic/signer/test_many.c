/* SPDX-License-Identifier: Apache-2.0
 *
 * More zones than a lane takes at once: each gets its keys, its sets and its file.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/signer/signer_int.h"
#include "tests/support/build_intent.h"
#include "tests/support/publish_fixture.h"
#include "tests/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ZONES 300

static struct gtm_map *keys;

static const struct dns_keyset *keys_of(void *ctx, const char *zone, bool conf,
                                        struct gtm_error *err)
{
    (void)ctx;
    (void)conf;
    (void)err;
    return dns_keyset_ref(gtm_map_get(keys, zone));
}

static void drop_keys(void *one)
{
    dns_keyset_unref(one);
}

static void make_keys(const char *zone)
{
    uint8_t apex[DNS_NAME_MAX];
    assert_int_equal(dns_name_parse(zone, strlen(zone), NULL, apex, &(size_t){0}, NULL), 0);
    struct dns_key *key = dns_key_make(apex, DNS_ALG_ECDSAP256, DNS_KEY_KSK, NULL);
    const struct dns_keyset what = {
        .step = 1, .ttl_s = 300, .count = 1, .keys = {{key, true, true, true, false}}};
    assert_int_equal(gtm_map_put(keys, zone, (void *)(uintptr_t)dns_keyset_new(&what, NULL), NULL),
                     0);
    dns_key_unref(key);
}

/* Returns how many signatures it has made by then. */
static uint64_t settle(struct gtm_signer *signer)
{
    for (bool runs = true; runs;) {
        test_run_ms(signer->opts.loop, 20);
        gtm_signer_second(signer);
        runs = false;
        for (unsigned kind = 0; kind < SIGNER__LANES; kind++)
            runs |= signer->lanes[kind].runs;
    }
    return signer->made_total;
}

static struct gtm_signer *start(struct fixture *f, struct gtm_compiled *compiled, const char *dir)
{
    struct gtm_diags diags = {0};
    struct gtm_signer *signer = gtm_signer_new(&(struct gtm_signer_opts){
        .loop = gtm_loop_new(), .clock = gtm_clock_system(), .data_dir = dir});
    gtm_signer_set_keys(signer, &(struct gtm_signer_keys){.of = keys_of});
    gtm_signer_start(signer, f->pub, NULL);
    struct gtm_signing *signing = gtm_signing_new(signer, compiled, GTM_SIGNING_START);
    while (gtm_signing_due(signing, f->states))
        gtm_signing_work(signing);
    gtm_signing_findings(signing, &diags);
    assert_int_equal(diags.count, 0);
    gtm_publisher_signed(f->pub, gtm_signing_offer(signing));
    assert_int_equal(gtm_publisher_install(f->pub, compiled, f->states, NULL), 0);
    gtm_signing_in_force(signing);
    gtm_signing_free(signing);
    return signer;
}

static void end(struct gtm_signer *signer)
{
    struct gtm_loop *loop = signer->opts.loop;
    gtm_signer_free(signer);
    gtm_loop_free(loop);
}

static void each_zone_has_its_turn(void **state)
{
    struct fixture *f = *state;
    char name[32], dir[] = "/tmp/gtm-signer-XXXXXX";
    assert_non_null(mkdtemp(dir));
    test_write_file(f->zone_path, strchr(publish_zone_text, '\n') + 1);
    for (unsigned i = 0; i < ZONES; i++) {
        snprintf(name, sizeof(name), "z%u.test", i);
        unsigned zone = build_zone(f->in, name, f->zone_path);
        build_name(f->in, zone, "near", 1, MULTI);
        f->in->zones[zone].dnssec.sign = true;
    }
    struct gtm_compiled *compiled = publish_compile(f, NULL);
    keys = gtm_map_new();
    struct gtm_signer *signer = start(f, compiled, dir);
    assert_int_equal(settle(signer), 0);
    for (size_t z = 1; z <= ZONES; z++)
        make_keys(f->in->zones[z].name);
    gtm_signer_keys_changed(signer);
    uint64_t made = settle(signer);
    for (size_t z = 1; z <= ZONES; z++)
        assert_non_null(gtm_publisher_signed_of(f->pub, z));
    publish_set(f, 0, US, GTM_HEALTH_DOWN);
    publish_flip(f);
    assert_int_equal(settle(signer), made + ZONES);
    end(signer);

    publish_set_pool(f, 0, GTM_HEALTH_UP);
    signer = start(f, compiled, dir);
    assert_int_equal(settle(signer), 0);
    gtm_map_free(keys, drop_keys);
    keys = gtm_map_new();
    signer__prune(signer->folder, keys);
    assert_int_equal(rmdir(signer->folder), 0);
    end(signer);
    char history[sizeof(dir) + 32];
    snprintf(history, sizeof(history), "%s/" GTM_SIGNER_HISTORY, dir);
    assert_true(unlink(history) == 0 && rmdir(dir) == 0);
    gtm_map_free(keys, NULL);
    gtm_compiled_unref(compiled);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_zone_has_its_turn, publish_setup, publish_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
