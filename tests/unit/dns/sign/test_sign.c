/* SPDX-License-Identifier: Apache-2.0
 *
 * Signing a zone: ldns verifies it; what is kept and what is made; dates; keys that cannot sign.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/sign/sign.h"

#include "dns/proof/sigs.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "tests/support/sign_world.h"

#include <ldns/ldns.h>
#include <string.h>
#include <sys/resource.h>

#define NOW   SIGN_WORLD_NOW_S
#define DAY_S INT64_C(86400)

static struct dns_key *csk;
static struct sign_world w;
static struct dns_signed *s;
static struct dns_sign_report report;

static struct dns_keyset_key does_all(struct dns_key *key)
{
    return (struct dns_keyset_key){key, .published = true, .signs_keys = true, .signs_zone = true};
}

static int set_up(void **state)
{
    csk = sign_world_key(DNS_ALG_ECDSAP256, DNS_KEY_KSK);
    w = (struct sign_world){.statics = 20, .dynamics = 10, .endpoints = 3};
    w.want = (struct dns_keyset){.count = 1, .keys = {does_all(csk)}};
    s = NULL;
    return 0;
}

static int tear_down(void **state)
{
    dns_signed_unref(s);
    sign_world_fini(&w);
    dns_key_unref(csk);
    return 0;
}

/* Returns how many were made. */
static size_t sign(struct dns_sign_spec spec)
{
    struct gtm_error err = {0};
    struct dns_signed *next = dns_sign(&spec, &report, &err);
    assert_string_equal(err.text, "");
    assert_non_null(next);
    dns_signed_unref(s);
    s = next;
    return report.made;
}

static size_t sign_at(int64_t now_s, const struct dns_variants *drawn, bool renew)
{
    struct dns_sign_spec spec = sign_world_spec(&w, s, now_s);
    spec.drawn = drawn;
    spec.renew = renew;
    spec.threads = 3;
    return sign(spec);
}

static const struct dns_signed_info *info(void)
{
    return dns_signed_info(s);
}

/* ---- the judge ---- */

struct check {
    const struct dns_variants *variants;
    int64_t now_s;
    size_t good, missing;
};

static ldns_rr *record(const uint8_t *owner, uint16_t type, uint32_t ttl_s, const void *rdata,
                       size_t len)
{
    uint8_t wire[2048];
    size_t at = dns_name_len(owner), pos = 0;
    ldns_rr *rr = NULL;
    memcpy(wire, owner, at);
    dns_put16(wire + at, type);
    dns_put16(wire + at + 2, DNS_CLASS_IN);
    dns_put32(wire + at + 4, ttl_s);
    dns_put16(wire + at + 8, (uint16_t)len);
    memcpy(wire + at + 10, rdata, len);
    assert_int_equal(ldns_wire2rr(&rr, wire, at + 10 + len, &pos, LDNS_SECTION_ANSWER), 0);
    return rr;
}

static void verify(const uint8_t *owner, const struct dns_rrset *set,
                   const struct dns_signature *sig, int64_t now_s)
{
    uint8_t rdata[600];
    size_t head = 18 + dns_name_len(SIGN_WORLD_APEX);
    ldns_rr_list *records = ldns_rr_list_new(), *keys = ldns_rr_list_new();
    dns_put16(rdata, set->type);
    rdata[2] = sig->algorithm;
    rdata[3] = (uint8_t)(dns_name_labels(owner) - (memcmp(owner, "\1*", 2) == 0));
    dns_put32(rdata + 4, set->ttl_s);
    dns_put32(rdata + 8, sig->until_s);
    dns_put32(rdata + 12, sig->from_s);
    dns_put16(rdata + 16, sig->tag);
    memcpy(rdata + 18, SIGN_WORLD_APEX, head - 18);
    memcpy(rdata + head, sig->data, sig->len);
    ldns_rr *rrsig = record(owner, LDNS_RR_TYPE_RRSIG, set->ttl_s, rdata, head + sig->len);
    for (size_t at = 0; at < set->bytes; at += 2u + dns_get16(set->records + at))
        ldns_rr_list_push_rr(records, record(owner, set->type, set->ttl_s, set->records + at + 2,
                                             dns_get16(set->records + at)));
    for (size_t i = 0; i < w.keys->count; i++) {
        const struct dns_key_info *key = dns_key_info(w.keys->keys[i].key);
        ldns_rr_list_push_rr(keys,
                             record(key->zone, LDNS_RR_TYPE_DNSKEY, 1, key->rdata, key->rdata_len));
    }
    assert_int_equal(ldns_verify_rrsig_keylist_notime(records, rrsig, keys, NULL), LDNS_STATUS_OK);
    assert_true((int32_t)((uint32_t)now_s - sig->from_s) >= 3600);
    assert_true((int32_t)(sig->until_s - (uint32_t)now_s) > (int32_t)set->ttl_s);
    ldns_rr_free(rrsig);
    ldns_rr_list_deep_free(records);
    ldns_rr_list_deep_free(keys);
}

static int check_thing(void *ctx, const struct dns_to_sign *what)
{
    struct check *check = ctx;
    struct dns_signature sigs[DNS_KEYSET_MAX];
    size_t count = 1;
    const struct dns_rrset *sets =
        what->set ? what->set : dns_variants_of(check->variants, what->slot, &count);
    for (size_t i = 0; i < count; i++) {
        struct dns_signed_id id = {what->owner_hash, what->set ? what->type : sets[i].key,
                                   what->of_keys};
        if (sets[i].type != what->type)
            continue;
        dns_signed_aim(s, &id);
        unsigned found = dns_signed_find(s, &id, (uint32_t)check->now_s, sigs);
        check->missing += found == 0;
        check->good += found;
        while (found-- > 0)
            verify(what->owner, &sets[i], &sigs[found], check->now_s);
    }
    return 0;
}

static struct check check_of(const struct dns_variants *variants, int64_t now_s)
{
    struct check check = {variants, now_s, 0, 0};
    assert_int_equal(dns_chain_walk(w.chain, 0, dns_chain_info(w.chain)->links, variants != w.ahead,
                                    check_thing, &check),
                     0);
    return check;
}

static void all_verify(int64_t now_s)
{
    struct check check = check_of(w.ahead, now_s);
    assert_int_equal(check.missing, 0);
    assert_int_equal(check.good, info()->signatures);
    assert_int_equal(info()->missing, 0);
}

/* ---- tests ---- */

static void ldns_verifies_each_algorithm_and_several_at_once(void **state)
{
    struct dns_key *ed = sign_world_key(DNS_ALG_ED25519, DNS_KEY_KSK);
    struct dns_key *rsa = sign_world_key(DNS_ALG_RSASHA256, DNS_KEY_ZSK);
    w.more = "*.wild TXT a\n*.wild TXT bb\nMiXed MX 1 MaiL.Other.Test.\nsub NS ns.other.test.\n"
             "old DNAME Other.Test.";
    sign_world_make(&w);
    size_t first = sign_at(NOW, NULL, false);
    assert_int_equal(first, info()->signatures);
    all_verify(NOW);
    w.want.keys[w.want.count++] = does_all(ed);
    w.want.keys[w.want.count++] = (struct dns_keyset_key){rsa, true, .signs_zone = true};
    sign_world_make(&w);
    assert_int_equal(sign_at(NOW, NULL, false), first + (first - 1) + 1);
    all_verify(NOW);
    w.want = (struct dns_keyset){.step = 7, .count = 1, .keys = {does_all(ed)}};
    sign_world_make(&w);
    assert_int_equal(sign_at(NOW, NULL, false), 1);
    assert_int_equal(info()->signatures, first);
    assert_int_equal(info()->step, 7);
    w.denial = DNS_DENIAL_NSEC3;
    sign_world_make(&w);
    sign_at(NOW, NULL, false);
    all_verify(NOW);
    dns_key_unref(ed);
    dns_key_unref(rsa);
}

static size_t shards_not_shared(const struct dns_signed *a, const struct dns_signed *b)
{
    size_t count = 0;
    assert_int_equal(a->keys[0].main.bits, b->keys[0].main.bits);
    for (size_t i = 0; i < (size_t)1 << a->keys[0].main.bits; i++)
        count += a->keys[0].main.shards[i] != b->keys[0].main.shards[i];
    return count;
}

static void an_edit_signs_and_copies_what_it_touches(void **state)
{
    w.more = "x TXT one";
    sign_world_make(&w);
    sign_at(NOW, NULL, false);
    w.statics = 4500; /* other shards */
    sign_world_make(&w);
    assert_in_range(sign_at(NOW, NULL, false), 2 * 4480, 2 * 4480 + 20);
    struct dns_signed *before = dns_signed_ref(s);
    assert_true(s->keys[0].main.bits >= 3);
    assert_int_equal(sign_at(NOW + 5, NULL, true), 0);
    assert_ptr_equal(s, before);
    w.more = "x TXT two";
    sign_world_make(&w);
    assert_int_equal(sign_at(NOW + 5, NULL, false), 1);
    assert_int_equal(report.kept, info()->signatures - 1);
    assert_int_equal(shards_not_shared(before, s), 1);
    dns_signed_unref(before);
    w.statics = 20;
    w.more = "x 301 TXT two";
    sign_world_make(&w);
    assert_in_range(sign_at(NOW + 5, NULL, false), 1, 20);
    all_verify(NOW + 5);
}

static struct dns_variants *drawn_of(unsigned in_slot_0, unsigned in_slot_1)
{
    struct dns_variants *drawn = dns_variants_new(w.slots);
    sign_world_add(drawn, 0, in_slot_0, 2);
    sign_world_add(drawn, 1, in_slot_1, 2);
    sign_world_add(drawn, 1, 0, 1); /* known ahead */
    return drawn;
}

static void flapping_signs_once_and_leaves_nothing(void **state)
{
    w.names_a_slot = 5;
    sign_world_make(&w);
    struct dns_variants *up = drawn_of(0, 0), *down = drawn_of(0, 1);
    size_t first = sign_at(NOW, up, false);
    assert_int_equal(first, info()->signatures);
    assert_int_equal(check_of(down, NOW).missing, 10);
    struct dns_signed *before = dns_signed_ref(s);
    assert_int_equal(sign_at(NOW + 1, down, false), 10);
    assert_int_equal(shards_not_shared(before, s), 0);
    for (int i = 2; i < 6; i++) {
        assert_int_equal(sign_at(NOW + i, i % 2 ? down : up, false), 0);
        assert_int_equal(check_of(up, NOW + i).missing + check_of(down, NOW + i).missing, 0);
    }
    assert_int_equal(info()->renew_s, NOW + 1 + 3600);
    assert_int_equal(sign_at(info()->renew_s, down, true), 0);
    assert_int_equal(info()->signatures, first);
    assert_int_equal(check_of(down, NOW + 4000).missing, 0);
    assert_true(info()->renew_s >= NOW + 7 * DAY_S);
    dns_signed_unref(before);
    dns_variants_unref(up);
    dns_variants_unref(down);
}

static void sixty_days_from(int64_t start_s)
{
    size_t all = sign_at(start_s, NULL, false), made = 0, most = 0;
    assert_true(info()->renew_s >= start_s + 7 * DAY_S);
    int64_t now_s = start_s;
    for (; now_s < start_s + 60 * DAY_S; now_s = info()->renew_s) {
        assert_true(info()->first_end_s - now_s > 5 * DAY_S + 3600);
        size_t batch = sign_at(now_s, NULL, true);
        assert_true(info()->renew_s > now_s);
        assert_int_equal(info()->signatures, all);
        made += batch;
        most = batch > most ? batch : most;
    }
    assert_in_range(made, 6 * all, 9 * all);
    assert_true(most <= all / 10);
    all_verify(now_s);
    dns_signed_unref(s);
    s = NULL;
}

static void renewal_is_early_and_spread_also_in_2038_and_2106(void **state)
{
    w.statics = 150;
    sign_world_make(&w);
    sixty_days_from(NOW);
    sixty_days_from((INT64_C(1) << 31) - 20 * DAY_S);
    sixty_days_from((INT64_C(1) << 32) - 20 * DAY_S);
}

static void what_has_ended_or_is_of_the_future_is_replaced(void **state)
{
    sign_world_make(&w);
    size_t all = sign_at(NOW, NULL, false);
    assert_int_equal(sign_at(NOW - 3600, NULL, false), 0);
    assert_int_equal(sign_at(NOW + 13 * DAY_S, NULL, false), 0);
    assert_int_equal(check_of(w.ahead, NOW + 14 * DAY_S).good, 0);
    assert_int_equal(sign_at(NOW + 14 * DAY_S, NULL, false), all);
    for (int64_t doubted_s = 5; doubted_s < 2 * NOW; doubted_s += NOW + 99 * DAY_S) {
        struct dns_sign_spec spec = sign_world_spec(&w, s, doubted_s);
        spec.no_pen = spec.renew = true;
        assert_int_equal(sign(spec), 0);
        assert_int_equal(info()->signatures, all);
        assert_int_equal(info()->newest_s, NOW + 14 * DAY_S);
    }
    assert_int_equal(sign_at(NOW + 12 * DAY_S, NULL, false), all);
    assert_int_equal(sign_at(NOW + 10 * DAY_S, NULL, false), all);
    all_verify(NOW + 10 * DAY_S);
}

static void refused(const char *text)
{
    struct gtm_error err = {0};
    sign_world_make(&w);
    struct dns_sign_spec spec = sign_world_spec(&w, s, NOW);
    assert_null(dns_sign(&spec, &report, &err));
    assert_int_equal(err.code, GTM_ELIMIT);
    if (!strstr(err.text, text))
        fail_msg("%s", err.text);
}

static void a_signature_outlives_its_ttl(void **state)
{
    w.more = "week 604800 TXT a\nyear 31536000 TXT a";
    sign_world_make(&w);
    sign_at(NOW, NULL, false);
    all_verify(NOW + 9 * DAY_S);
}

static void too_much_is_refused_before_anything_is_signed(void **state)
{
    struct dns_key *rsa = sign_world_key(DNS_ALG_RSASHA256, DNS_KEY_KSK);
    w.dynamics = 10001;
    w.endpoints = 1000;
    refused("the zone needs 20002000 signatures or more, and may have 20000000");
    w.endpoints = 5;
    w.want.keys[0] = does_all(rsa);
    refused("is RSA, which signs at most 100000 record sets, and the zone has 100010 or more");
    w.dynamics = 9500; /* with their proofs */
    refused("is RSA, which signs at most 100000 record sets, and the zone has 1045");
    dns_key_unref(rsa);
}

static void too_many_drawn_sets_are_left_out(void **state)
{
    w.dynamics = 1000;
    w.endpoints = 1;
    sign_world_make(&w);
    struct dns_variants *drawn = dns_variants_new(1);
    for (unsigned i = 0; i < 10001; i++)
        sign_world_add(drawn, 0, i, 2);
    assert_in_range(sign_at(NOW, drawn, false), 3000, 3100);
    assert_int_equal(info()->missing, 0);
    assert_int_equal(info()->missing_drawn, 20002000);
    assert_int_equal(report.lacks.code, GTM_ELIMIT);
    dns_variants_unref(drawn);
}

static void what_was_found_wrong_is_verified_again_among_many(void **state)
{
    struct dns_key *public = sign_world_public(csk);
    w.statics = 10000; /* a third is sampled */
    sign_world_make(&w);
    sign_at(NOW, NULL, false);
    struct dns_signed *lent = s;
    struct dns__sig *sig = (struct dns__sig *)(void *)lent->keys[0].main.shards[0]->sigs;
    s = NULL;
    assert_int_equal(dns_signed_soa_made_s(lent, SIGN_WORLD_APEX), NOW);
    w.want.keys[0].key = public;
    sign_world_make(&w);
    sig->data[0] ^= 1;
    for (int i = 0; i < 3; i++) {
        struct dns_sign_spec spec = sign_world_spec(&w, NULL, NOW);
        spec.saved = lent;
        spec.suspect = sig->id;
        sign(spec);
        assert_int_equal(report.wrong, sig->id);
        assert_int_equal(info()->signatures, 0);
    }
    dns_signed_unref(lent);
    dns_key_unref(public);
}

static void without_its_secret_a_key_takes_what_is_lent_if_it_is_genuine(void **state)
{
    struct dns_key *public = sign_world_public(csk);
    sign_world_make(&w);
    struct dns_variants *drawn = dns_variants_new(1);
    sign_world_add(drawn, 0, 0, 3);
    size_t all = sign_at(NOW, NULL, false);
    sign_at(NOW, drawn, false);
    struct dns_signed *lent = s;
    s = NULL;
    w.want.keys[0].key = public;
    sign_world_make(&w);
    assert_int_equal(sign_at(NOW, drawn, false), 0);
    assert_int_equal(info()->missing, all);
    assert_int_equal(info()->missing_drawn, 20);
    assert_non_null(strstr(report.lacks.text, "cannot sign on this node"));

    uint8_t *octet = &lent->keys[0].main.shards[0]->sigs[sizeof(struct dns__sig)];
    struct dns_sign_spec spec = sign_world_spec(&w, s, NOW);
    spec.saved = lent;
    *octet ^= 1;
    sign(spec);
    assert_int_equal(info()->signatures, 0);
    assert_int_equal(report.lacks.code, GTM_ECORRUPT);
    assert_int_not_equal(report.wrong, 0);
    assert_non_null(strstr(report.lacks.text, "that was made elsewhere is not by key"));
    *octet ^= 1;
    spec.previous = s;
    sign(spec);
    all_verify(NOW);
    assert_int_equal(shards_not_shared(s, lent), 0);
    spec.previous = s;
    spec.drawn = drawn;
    sign(spec);
    assert_int_equal(check_of(drawn, NOW).good, 20);

    sign_at(NOW + 13 * DAY_S, NULL, true);
    all_verify(NOW + 13 * DAY_S);
    sign_at(NOW + 14 * DAY_S, NULL, false);
    assert_int_equal(info()->missing, all);
    dns_signed_unref(lent);
    dns_variants_unref(drawn);
    dns_key_unref(public);
}

static bool outside_fails;
static unsigned outside_calls;

static int sign_outside(void *ctx, const struct dns_key *key, const uint8_t *data, size_t len,
                        uint8_t *out, struct gtm_error *err)
{
    outside_calls++;
    if (outside_fails)
        return gtm_error_set(err, GTM_EUNREACHABLE, "the module is away");
    struct dns_key_pen *pen = dns_key_pen_new(csk, err);
    int rc = dns_key_pen_sign(pen, data, len, out, err);
    dns_key_pen_free(pen);
    return rc;
}

static void drop_outside(void *ctx)
{
}

static void an_outside_key_that_fails_keeps_what_is_valid(void **state)
{
    struct gtm_error err = {0};
    struct dns_key *zsk = sign_world_key(DNS_ALG_ECDSAP256, DNS_KEY_ZSK);
    struct dns_key *ksk = dns_key_with_outside(
        csk, &(struct dns_key_outside){sign_outside, drop_outside, NULL}, &err);
    w.want = (struct dns_keyset){.count = 2,
                                 .keys = {{ksk, true, .signs_keys = true, .wants_ds = true},
                                          {zsk, true, .signs_zone = true}}};
    sign_world_make(&w);
    size_t all = sign_at(NOW, NULL, false);
    assert_int_equal(outside_calls, 3);
    outside_fails = true;
    assert_int_equal(sign_at(NOW + 10 * DAY_S, NULL, true), all - 3);
    assert_int_equal(outside_calls, 4);
    assert_non_null(strstr(report.lacks.text, "has failed to sign: "));
    assert_non_null(strstr(report.lacks.text, "the module is away"));
    assert_int_equal(info()->first_end_s, NOW + 14 * DAY_S);
    all_verify(NOW + 10 * DAY_S);
    sign_at(NOW + 14 * DAY_S, NULL, false);
    assert_int_equal(info()->missing, 3);
    outside_fails = false;
    assert_int_equal(sign_at(NOW + 14 * DAY_S, NULL, true), 3);
    all_verify(NOW + 14 * DAY_S);
    dns_key_unref(ksk);
    dns_key_unref(zsk);
}

static void two_with_one_id_are_both_left_out(void **state)
{
    const struct dns__sig sigs[] = {{5, 1, 0}, {7, 1, 0}, {5, 2, 0}, {7, 1, 9}};
    struct dns__sigs table;
    size_t clashes = 0;
    assert_int_equal(dns__sigs_init(&table, sizeof(sigs[0]), 0), 0);
    table.shards[0] = dns__shard_new(&table, 4);
    for (size_t i = 0; i < 5; i++)
        assert_int_equal(dns__sigs_put(&table, &sigs[i % 4]), i < 4);
    assert_int_equal(dns__shard_sort(&table, table.shards[0], &clashes), 0);
    dns__sigs_close(&table);
    assert_int_equal(table.count, 1);
    assert_int_equal(clashes, 2);
    assert_null(dns__sigs_find(&table, 5));
    assert_non_null(dns__sigs_find(&table, 7));
    dns__sigs_fini(&table);
}

static void it_stops_and_survives_each_failed_allocation(void **state)
{
    struct gtm_error err = {0};
    atomic_bool stop = true;
    w.statics = w.dynamics = 2;
    sign_world_make(&w);
    struct dns_sign_spec spec = sign_world_spec(&w, NULL, NOW);
    spec.stop = &stop;
    assert_null(dns_sign(&spec, &report, &err));
    assert_int_equal(err.code, GTM_ESTATE);
    stop = false;
    for (uint64_t n = 1; !s || info()->missing; n++) {
        dns_signed_unref(s);
        gtm_mem_fail_at(n, 0);
        s = dns_sign(&spec, &report, &err);
        gtm_mem_fail_at(0, 0);
        assert_true(s || err.code == GTM_ENOMEM);
    }
    all_verify(NOW);
}

/* Is asked on the thread that signs. */
static int note_priority(void *ctx, const struct dns_key *key, const uint8_t *data, size_t len,
                         uint8_t *out, struct gtm_error *err)
{
    struct dns_key_pen *pen = dns_key_pen_new(csk, err);
    int rc = pen ? dns_key_pen_sign(pen, data, len, out, err) : GTM_ENOMEM;
    dns_key_pen_free(pen);
    atomic_store((atomic_int *)ctx, getpriority(PRIO_PROCESS, 0));
    return rc;
}

static void keep_it(void *ctx)
{
}

static void only_what_nobody_waits_for_yields(void **state)
{
    static atomic_int seen;
    struct gtm_error err = {0};
    int own = getpriority(PRIO_PROCESS, 0);
    struct dns_key *key = dns_key_with_outside(
        csk, &(struct dns_key_outside){.sign = note_priority, .drop = keep_it, .ctx = &seen}, &err);
    w.statics = 1200;
    w.want.keys[0] = does_all(key);
    sign_world_make(&w);
    for (int yields = 0; yields < 2; yields++) {
        struct dns_sign_spec spec = sign_world_spec(&w, NULL, NOW);
        spec.yields = yields;
        sign(spec);
        assert_int_equal(atomic_load(&seen), yields && own < 10 ? 10 : own);
    }
    dns_key_unref(key);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(ldns_verifies_each_algorithm_and_several_at_once),
        TEST(an_edit_signs_and_copies_what_it_touches),
        TEST(flapping_signs_once_and_leaves_nothing),
        TEST(renewal_is_early_and_spread_also_in_2038_and_2106),
        TEST(what_has_ended_or_is_of_the_future_is_replaced),
        TEST(a_signature_outlives_its_ttl),
        TEST(too_much_is_refused_before_anything_is_signed),
        TEST(too_many_drawn_sets_are_left_out),
        TEST(what_was_found_wrong_is_verified_again_among_many),
        TEST(without_its_secret_a_key_takes_what_is_lent_if_it_is_genuine),
        TEST(an_outside_key_that_fails_keeps_what_is_valid),
        TEST(only_what_nobody_waits_for_yields),
        TEST(two_with_one_id_are_both_left_out),
        TEST(it_stops_and_survives_each_failed_allocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
