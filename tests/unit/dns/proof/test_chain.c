/* SPDX-License-Identifier: Apache-2.0
 *
 * Making a chain: its order, what is walked, what is taken over, and each refusal.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/signed_fixture.h"

#include "dns/proof/chain_memory.h"
#include "dns/zone/zonefile.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CANNOT "error: zone example.com. cannot be served signed: "

static int note(void *ctx, const struct dns_to_sign *what)
{
    char name[DNS_NAME_TEXT_MAX], type[DNS_TYPE_TEXT_MAX];

    dns_name_text(what->owner, name);
    name[strlen(name) - strlen("example.com.")] = 0;
    gtm_buf_addf(ctx, "%s%s%s ", name, dns_type_text(what->type, type),
                 what->of_keys       ? "!"
                 : what->set == NULL ? "?"
                                     : "");
    return 0;
}

static void assert_walk(const struct dns_chain *chain, bool only_dynamic, const char *want)
{
    struct gtm_buf got = {0};

    gtm_buf_adds(&got, "");
    assert_int_equal(dns_chain_walk(chain, 0, 2, only_dynamic, note, &got), 0);
    assert_int_equal(dns_chain_walk(chain, 2, SIZE_MAX, only_dynamic, note, &got), 0);
    assert_string_equal(got.len > 0 ? got.data : "", want);
    gtm_buf_fini(&got);
}

static void all_that_is_authoritative_is_walked_in_order(void **state)
{
    struct dns_zone *zone = fixture_zone(
        FIXTURE_TOP "z.b 86400 TXT x\nsub NS ns.sub\nsub A 192.0.2.1\nns.sub A 192.0.2.1\n"
                    "\\200.b TXT x\n*.b TXT x\nc NS x.org.\nc DS 1 13 1 "
                    "0000000000000000000000000000000000000000\n",
        "www A AAAA,six AAAA", DNS_ZONE_SIGNED_HERE, false);
    struct dns_chain_spec spec = fixture_spec(zone, DNS_DENIAL_NSEC, false);
    struct dns_chain *chain = fixture_chain(&spec, NULL);

    assert_string_equal(fixture_said(), "");
    assert_walk(chain, false,
                "SOA NS DNSKEY! CDS! CDNSKEY! NSEC *.b.TXT *.b.NSEC z.b.TXT z.b.NSEC \\200.b.TXT "
                "\\200.b.NSEC c.DS c.NSEC six.NSEC sub.NSEC www.A? www.NSEC ");
    assert_walk(chain, true, "www.A? ");
    assert_int_equal(dns_chain_info(chain)->longest_ttl_s, 86400);
    dns_chain_unref(chain);
    dns_zone_unref(zone);
}

static void assert_covered(const struct dns__order *order, const uint8_t *name)
{
    uint32_t link = dns__order_find(order, name, (unsigned)dns_name_len(name));

    assert_true(dns_name_compare(dns__node_name(dns__link_node(order, link)), name) <= 0);
    if (link + 1 < order->count)
        assert_true(dns_name_compare(name, dns__node_name(dns__link_node(order, link + 1))) < 0);
}

/* Its ancestors, and each of these names with an octet of a label a little or much changed. */
static void assert_neighbours_are_covered(const struct dns__order *order,
                                          const struct dns__owner *owner)
{
    uint8_t name[DNS_NAME_MAX + DNS_HASH_PAD] = {0};

    memcpy(name, owner->name, owner->len);
    for (unsigned at = 0; owner->len - at > order->zone->apex_len; at += name[at] + 1u) {
        uint8_t *octet = name + at + 1 + owner->hash % name[at], was = *octet;
        const uint8_t others[] = {0, 1, 255, (uint8_t)(was + 1), was};
        for (size_t i = 0; i < sizeof(others); i++) {
            *octet = others[i];
            assert_covered(order, name + at);
            assert_covered(order, name);
        }
    }
}

/* Enough of them, and alike for long enough, to pass every way of sorting and of finding. */
static void many_names_are_in_order_and_found(void **state)
{
    struct dns_zone *zone = fixture_zone(
        FIXTURE_TOP "$GENERATE 1-3000 h$ TXT x\n$GENERATE 1-3000 $.the-same.for-a-long-way TXT x\n"
                    "$GENERATE 1-100 x.y.$.empty TXT x\n",
        "", DNS_ZONE_SIGNED_HERE, false);

    for (int hashed = 0; hashed < 2; hashed++) {
        struct dns_chain_spec spec = fixture_spec(zone, (enum dns_denial)hashed, false);
        struct dns_chain *chain = fixture_chain(&spec, NULL);
        const struct dns__order *order = chain->order;
        struct dns__owner before, owner;
        assert_int_equal(order->count, hashed ? 6101 + 2 + 201 : 6101);
        for (uint32_t link = 1; link < order->count; link++) {
            const struct dns_node *node = dns__link_node(order, link);
            dns__link_owner(order, link - 1, &before);
            dns__link_owner(order, link, &owner);
            assert_true(dns_name_compare(before.name, owner.name) < 0);
            if (node != &dns__between)
                assert_int_equal(dns__order_find(order, dns__node_name(node), node->name_len),
                                 link);
            if (!hashed)
                assert_neighbours_are_covered(order, &owner);
        }
        dns_chain_unref(chain);
    }
    dns_zone_unref(zone);
}

static void other_keys_keep_the_order(void **state)
{
    struct dns_zone *zone = fixture_zone(FIXTURE_TOP, "www A", DNS_ZONE_SIGNED_HERE, false);
    struct dns_chain_spec spec = fixture_spec(zone, DNS_DENIAL_NSEC3, false);
    struct dns_chain *first = fixture_chain(&spec, NULL), *next = fixture_chain(&spec, first);

    assert_ptr_equal(next, first);
    dns_chain_unref(next);
    for (int change = 0; change < 4; change++) {
        struct dns_chain_spec other = spec;
        const struct dns_keyset *keys = signed_keys("example.com", DNS_ALG_ED25519);
        other.keys = change == 0 ? keys : spec.keys;
        other.serial_add = change == 1;
        other.variants = change == 2 ? NULL : spec.variants;
        other.denial = change == 3 ? DNS_DENIAL_NSEC : spec.denial;
        next = fixture_chain(&other, first);
        assert_ptr_not_equal(next, first);
        assert_int_equal(next->order == first->order, change != 3);
        dns_chain_unref(next);
        dns_keyset_unref(keys);
    }
    dns_chain_unref(first);
    dns_zone_unref(zone);
}

static void assert_made(struct dns_chain_spec *spec, bool made, const char *said)
{
    struct dns_chain *chain = fixture_chain(spec, NULL);

    if (strstr(fixture_said(), said) == NULL)
        fail_msg("wanted: %s\ngot: %s", said, fixture_said());
    assert_int_equal(chain != NULL, made);
    dns_chain_unref(chain);
    dns_zone_unref(spec->zone);
}

static uint64_t hash_step(uint64_t hash, const uint8_t *octets)
{
    uint64_t word;

    memcpy(&word, octets, 8);
    hash = (hash ^ word) * 0xff51afd7ed558ccdu;
    return hash ^ hash >> 32;
}

/* The hash of names is quick and can be undone: the second word makes up for the first. */
static void two_names_with_one_hash_are_refused(void **state)
{
    uint8_t top[32] = "\7example\3com", offsets[DNS_LABELS_MAX], twin[17] = "\17aaaaaaa";
    uint64_t hashes[DNS_LABELS_MAX], word;
    struct gtm_buf text = {0};
    bool upper = true;

    dns__hash_name(top, offsets, hashes);
    for (twin[1] = 'b'; upper; twin[1] += upper) {
        memcpy(&word, "bbbbbbbb", 8);
        word ^= hash_step(hashes[0], (const uint8_t *)"\17aaaaaaa") ^ hash_step(hashes[0], twin);
        memcpy(twin + 8, &word, 8);
        upper = false;
        for (int i = 8; i < 16; i++)
            upper |= twin[i] >= 'A' && twin[i] <= 'Z';
    }
    gtm_buf_adds(&text, FIXTURE_TOP "aaaaaaabbbbbbbb TXT one\n");
    for (int i = 1; i < 16; i++)
        gtm_buf_addf(&text, "\\%03u", twin[i]);
    gtm_buf_adds(&text, " TXT other\n");
    for (int denial = 0; denial < 2; denial++) {
        struct dns_chain_spec spec =
            fixture_spec(fixture_zone(text.data, "", DNS_ZONE_SIGNED_HERE, false),
                         (enum dns_denial)denial, false);
        assert_made(
            &spec, false,
            " have the same hash, so that one would get the other's proof: rename one of them");
    }
    gtm_buf_fini(&text);
}

static struct dns_chain_spec small_spec(const char *text)
{
    return fixture_spec(fixture_zone(text, "", DNS_ZONE_SIGNED_HERE, false), DNS_DENIAL_NSEC,
                        false);
}

static void keys_must_be_the_zones(void **state)
{
    struct dns_chain_spec spec = small_spec(FIXTURE_TOP);

    spec.keys = NULL;
    assert_made(&spec, false, CANNOT "it has no key: run gtmctl zone sign ZONE\n");
    spec = small_spec(FIXTURE_TOP);
    spec.keys = signed_keys("example.org", DNS_ALG_ED25519);
    assert_made(&spec, false, " is one of zone example.org.\n");
    dns_keyset_unref(spec.keys);
}

#define LONG    "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define LONGEST LONG "." LONG "." LONG "." LONG

static void what_does_not_fit_is_told(void **state)
{
    static uint8_t large[40000];
    struct dns_rdata other = {large, 1100};
    struct dns_chain_spec spec = small_spec(FIXTURE_TOP);

    spec.other_keys = &other;
    spec.other_keys_count = 1;
    assert_made(&spec, true,
                "warning: zone example.com.: its DNSKEY set is answered in 1339 octets, more than "
                "the 1232 of UDP: resolvers that cannot use TCP lose the zone; use fewer keys, or "
                "ECDSA\n");
    spec.zone = small_spec(FIXTURE_TOP).zone;
    other.len = sizeof(large);
    assert_made(&spec, false, CANNOT "its DNSKEY set is larger than 32768 octets");
    spec = small_spec(FIXTURE_TOP LONGEST " TXT x\nb" LONGEST " TXT x\nc" LONGEST " TXT x\n");
    assert_made(&spec, true, "octets, more than the 1232 of UDP: resolvers must ask again by TCP");

    struct dns_zone_spec load = {.origin = LONGEST, .path = "long.zone"};
    spec = fixture_spec(dns_zone_load_text(&load, FIXTURE_TOP, strlen(FIXTURE_TOP), &fixture.diags),
                        DNS_DENIAL_NSEC3, false);
    spec.keys = signed_keys(LONGEST, DNS_ALG_ED25519);
    assert_made(&spec, false,
                "its name leaves no room for the hashes of NSEC3: set denial to nsec\n");
    dns_keyset_unref(spec.keys);
}

static int nothing(void *ctx, const struct dns_to_sign *what)
{
    return 0;
}

static void no_memory_is_an_error(void **state)
{
    struct dns_chain_spec spec = small_spec(FIXTURE_TOP "a.b TXT x\n");
    int rc = GTM_ENOMEM;

    spec.denial = DNS_DENIAL_NSEC3;
    for (uint64_t n = 1; rc != 0; n++) {
        gtm_mem_fail_at(n, 0);
        struct dns_chain *chain = fixture_chain(&spec, NULL);
        rc = chain != NULL ? dns_chain_walk(chain, 0, SIZE_MAX, false, nothing, NULL) : GTM_ENOMEM;
        gtm_mem_fail_at(0, 0);
        assert_string_equal(fixture_said(), chain != NULL ? "" : CANNOT "out of memory\n");
        dns_chain_unref(chain);
    }
    dns_zone_unref(spec.zone);
}

/* ---- zones that another has signed ---- */

#define KEPT FIXTURE_TOP "mail TXT x\nwww A 0.0.0.0\n"

static struct signed_by in_time(void)
{
    return (struct signed_by){.key = fixture.keys->keys[0].key,
                              .from_s = FIXTURE_NOW_S - 3600,
                              .until_s = FIXTURE_NOW_S + 3600};
}

/* Without the lines that begin with `strike`, and with `more`. */
static struct dns_chain_spec kept_spec(const char *text, const char *dynamics, struct signed_by how,
                                       const char *strike, const char *more)
{
    char *all = signed_by_ldns("example.com", text, &how), *rest = NULL;
    struct gtm_buf left = {0};

    for (char *line = strtok_r(all, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
        if (strike == NULL || strncmp(line, strike, strlen(strike)) != 0)
            gtm_buf_addf(&left, "%s\n", line);
    gtm_buf_adds(&left, more);
    struct dns_zone *zone = fixture_zone(left.data, dynamics, DNS_ZONE_SIGNATURES_KEPT, false);
    assert_string_equal(fixture_said(), "");
    free(all);
    gtm_buf_fini(&left);
    return fixture_spec(zone, DNS_DENIAL_NSEC, true);
}

static void refuse_kept(const char *text, const char *dynamics, struct signed_by how,
                        const char *said)
{
    struct dns_chain_spec spec = kept_spec(text, dynamics, how, NULL, "");

    assert_made(&spec, false, said);
}

static void of_a_kept_zone_only_dynamic_names_are_ours(void **state)
{
    struct dns_chain_spec spec = kept_spec(KEPT, "www A AAAA", in_time(), NULL, "");
    struct dns_chain *chain = fixture_chain(&spec, NULL);

    assert_walk(chain, false, "www.A? ");
    assert_int_equal(dns_chain_info(chain)->kept_until_s, FIXTURE_NOW_S + 3600);
    dns_chain_unref(chain);
    spec.keys = NULL;
    spec.variants = NULL;
    assert_true(dns_chain_check(&spec, &fixture.diags));
    spec.now_s += 3600;
    assert_false(dns_chain_check(&spec, &fixture.diags));
    struct dns_chain_spec at_start = fixture_spec(spec.zone, DNS_DENIAL_NSEC, true);
    at_start.now_s = spec.now_s + 60;
    at_start.ended_stays = true;
    chain = fixture_chain(&at_start, NULL);
    assert_non_null(chain);
    assert_int_equal(dns_chain_info(chain)->kept_until_s, FIXTURE_NOW_S + 3600);
    dns_chain_unref(chain);
    assert_made(&spec, false,
                CANNOT
                "its dynamic names need a key of ours: run gtmctl zone sign ZONE, and add that "
                "key to the DNSKEY set at its primary\n");
    spec = kept_spec(KEPT, "", in_time(), NULL, "");
    spec.keys = NULL;
    assert_made(&spec, true, "");
    spec = kept_spec(KEPT, "www A", in_time(), NULL, "");
    spec.keys = signed_keys("example.com", DNS_ALG_ECDSAP256);
    assert_made(&spec, false,
                ", which signs its dynamic names, is not in its DNSKEY set: add it at");
    dns_keyset_unref(spec.keys);
    spec = small_spec(KEPT);
    spec.keep = true;
    assert_made(&spec, false,
                CANNOT "dnssec.mode is keep, but it has no DNSKEY set or no signatures");
}

static void our_key_is_of_an_algorithm_that_the_primary_signs_with(void **state)
{
    const struct dns_keyset *ours = signed_keys("example.com", DNS_ALG_ED25519);
    struct signed_by how = in_time();

    how.also = ours->keys[0].key;
    struct dns_chain_spec spec = kept_spec(KEPT, "www A", how, NULL, "");
    spec.keys = ours;
    assert_made(
        &spec, false,
        ", which signs its dynamic names, is of ED25519, with which its primary does not sign");
    dns_keyset_unref(ours);
}

static void a_kept_chain_must_tell_the_truth(void **state)
{
    struct signed_by how = in_time();

    for (int nsec3 = 0; nsec3 < 2; nsec3++) {
        how.nsec3 = nsec3;
        refuse_kept(KEPT, "a.new A", how,
                    CANNOT "a.new.example.com.: the zone's chain denies this dynamic name: add a "
                           "placeholder record of each of its types at its primary\n");
        assert_int_equal(fixture.diags.errors, 1);
        refuse_kept(KEPT, "www A HTTPS", how,
                    CANNOT "www.example.com. HTTPS: the zone's chain denies this dynamic type: add "
                           "a placeholder record of it at its primary\n");
        refuse_kept(KEPT "www AAAA ::\n", "www A AAAA", how,
                    CANNOT "www.example.com. AAAA: the zone's chain lists this type, which is not "
                           "answered");
        struct dns_chain_spec spec = kept_spec(KEPT, "", how, NULL, "mail A 192.0.2.1\n");
        assert_made(&spec, false, CANNOT "mail.example.com. A: the zone's chain denies this type");
        spec = kept_spec(KEPT, "", how, NULL, "new A 192.0.2.1\n");
        assert_made(&spec, false, CANNOT "new.example.com.: the zone's chain leaves it out");
        spec = kept_spec(KEPT, "", how, "mail.", "");
        assert_made(&spec, false,
                    ": it does not lead to the zone's next name: sign the zone again\n");
    }
    how.iterations = 5;
    refuse_kept(KEPT, "", how,
                CANNOT "its NSEC3 chain has 5 iterations, which each query would pay for: sign it "
                       "with 0 (RFC 9276)\n");
    how.iterations = 0;
    how.opt_out = true;
    refuse_kept(KEPT, "", how, " NSEC3: opt-out is not served: sign the zone without it\n");
}

static void kept_signatures_must_be_of_use(void **state)
{
    struct signed_by how = in_time();

    how.until_s = FIXTURE_NOW_S;
    refuse_kept(KEPT "a TXT x\nb TXT x\n", "", how,
                CANNOT "example.com. SOA: its signature expired at 2027-01-15T08:00:00.000Z: sign "
                       "the zone again\n");
    assert_non_null(strstr(fixture_said(), CANNOT "2 more such findings\n"));
    how = in_time();
    how.from_s = FIXTURE_NOW_S + 60;
    refuse_kept(KEPT, "", how,
                CANNOT "example.com. SOA: its signature is not valid before "
                       "2027-01-15T08:01:00.000Z: check the clocks here and at its signer\n");
    const char *strike = "mail.example.com.\t300\tIN\tRRSIG\tTXT";
    struct dns_chain_spec spec = kept_spec(KEPT, "", in_time(), strike, "");
    assert_made(&spec, false, CANNOT "mail.example.com. TXT: it has no signature");
    const char *foreign = dns_key_info(fixture.keys->keys[0].key)->tag == 1
                              ? "mail 300 RRSIG TXT 13 3 300 1900000000 1700000000 2 @ AAAA\n"
                              : "mail 300 RRSIG TXT 13 3 300 1900000000 1700000000 1 @ AAAA\n";
    spec = kept_spec(KEPT, "", in_time(), strike, foreign);
    assert_made(&spec, false, ", which is not in the DNSKEY set: sign the zone again\n");
    spec = kept_spec(KEPT, "", in_time(), NULL, foreign);
    assert_made(&spec, true, "");
}

/* ---- loading ---- */

#define SIGNERS                                                                                 \
    "@ DNSKEY 257 3 13 AAAA\n@ RRSIG SOA 13 2 300 1900000000 1700000000 1 @ AAAA\n@ CDS 0 0 0 " \
    "00\n"                                                                                      \
    "@ NSEC3PARAM 1 0 0 -\n@ NSEC a A\n00 NSEC3 1 0 0 - 00000000000000000000000000000000 A\n"

static void what_another_signer_added_is_not_signed_again(void **state)
{
    struct dns_zone_info info;
    struct dns_zone *zone =
        fixture_zone(FIXTURE_TOP SIGNERS "_dsboot CDS 0 0 0 00\n", "", DNS_ZONE_SIGNED_HERE, true);

    assert_string_equal(fixture_said(), "");
    dns_zone_info(zone, &info);
    assert_int_equal(info.records, 3);
    assert_int_equal(info.names, 2);
    assert_false(info.is_signed);
    dns_zone_unref(zone);
    assert_null(fixture_zone(FIXTURE_TOP SIGNERS, "", DNS_ZONE_SIGNED_HERE, false));
    assert_string_equal(fixture_said(),
                        "warning: DNSKEY is left out, as the zone is signed here: remove it; "
                        "another signer's keys go into dnssec.other_signers\n"
                        "error: the zone is signed by someone else, and dnssec says to sign it "
                        "here: name the unsigned zone file, or set dnssec.mode to keep\n");
    /* a zone stays signed when its configuration loses dnssec */
    zone = fixture_zone(FIXTURE_TOP SIGNERS, "", DNS_ZONE_UNSIGNED, true);
    dns_zone_info(zone, &info);
    assert_true(info.is_signed);
    struct dns_chain_spec spec = fixture_spec(zone, DNS_DENIAL_NSEC, false);
    struct dns_chain *chain = fixture_chain(&spec, NULL);
    assert_walk(chain, false, "SOA NS DNSKEY! CDS! CDNSKEY! NSEC 00.NSEC ");
    dns_chain_unref(chain);
    dns_zone_unref(zone);
}

static void what_cannot_be_proven_is_not_loaded(void **state)
{
    const char *ds = FIXTURE_TOP "@ DS 1 13 1 0000000000000000000000000000000000000000\n";

    assert_null(fixture_zone(ds, "", DNS_ZONE_SIGNED_HERE, false));
    assert_string_equal(fixture_said(),
                        "error: a DS record at the zone's top belongs into the "
                        "parent zone: remove it here, and give it to the registrar\n");
    dns_zone_unref(fixture_spec(fixture_zone(ds, "", DNS_ZONE_SIGNED_HERE, true), 0, false).zone);
    assert_string_equal(fixture_said(), "warning: a DS record at the zone's top belongs into the "
                                        "parent zone: it is left out\n");
    const char *star = FIXTURE_TOP "*.w NS x.org.\n";
    assert_null(fixture_zone(star, "", DNS_ZONE_SIGNED_HERE, false));
    assert_string_equal(fixture_said(), "error: NS at a wildcard makes the names that it covers "
                                        "bogus in a signed zone: delegate each name by itself\n");
    struct dns_zone *zone = fixture_zone(star, "", DNS_ZONE_SIGNED_HERE, true);
    assert_non_null(strstr(fixture_said(), "bogus in a signed zone: it is left out\n"));
    assert_int_equal(zone->info.records, 2);
    dns_zone_unref(zone);
    assert_null(fixture_zone(FIXTURE_TOP "sub NS x.org.\nd DNAME x.org.\n", "a.sub A,a.d A",
                             DNS_ZONE_SIGNED_HERE, true));
    assert_string_equal(fixture_said(),
                        "error: dynamic name a.sub.example.com. lies at or below a delegation of "
                        "the primary, where a signed zone cannot prove it: remove one of the two\n"
                        "error: dynamic name a.d.example.com. lies below a DNAME of the primary, "
                        "where a signed zone cannot prove it: remove one of the two\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_that_is_authoritative_is_walked_in_order),
        cmocka_unit_test(many_names_are_in_order_and_found),
        cmocka_unit_test(other_keys_keep_the_order),
        cmocka_unit_test(two_names_with_one_hash_are_refused),
        cmocka_unit_test(keys_must_be_the_zones),
        cmocka_unit_test(what_does_not_fit_is_told),
        cmocka_unit_test(no_memory_is_an_error),
        cmocka_unit_test(of_a_kept_zone_only_dynamic_names_are_ours),
        cmocka_unit_test(our_key_is_of_an_algorithm_that_the_primary_signs_with),
        cmocka_unit_test(a_kept_chain_must_tell_the_truth),
        cmocka_unit_test(kept_signatures_must_be_of_use),
        cmocka_unit_test(what_another_signer_added_is_not_signed_again),
        cmocka_unit_test(what_cannot_be_proven_is_not_loaded)};

    return cmocka_run_group_tests(tests, fixture_up, fixture_down);
}
