/* SPDX-License-Identifier: Apache-2.0
 *
 * Random changes of an overlay: a patched zone, its edited chain and its signatures are what making
 * each of them whole gives.
 */
#include "dns/zone/overlay.h"

#include "dns/proof/chain_memory.h"
#include "dns/sign/sign.h"
#include "dns/wire/hash64.h"
#include "gtm/base/rand.h"
#include "tests/support/signed_zone.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ZONE                                                                               \
    "@ 60 SOA ns1 x 1 1 1 1 1\n@ NS ns1\nns1 A 192.0.2.1\nh1 A 192.0.2.2\nsub NS ns.sub\n" \
    "ns.sub A 192.0.2.3\nfar NS a.h2\nd DNAME example.net.\na.b.h3 TXT x\n*.h4 TXT x\n"
#define HOSTS  150
#define FORMS  4
#define OTHERS 6
#define NAMES  (HOSTS * FORMS + OTHERS)
#define TYPES  2
#define NOW_S  1800000000

struct version {
    const struct dns_overlay_set *sets[NAMES * TYPES];
    struct dns_overlay overlay;
    struct dns_zone *zone;
    size_t left_out;
};

static uint8_t names[NAMES][DNS_NAME_MAX + DNS_HASH_PAD];
/* Each set has two contents, and is absent otherwise. */
static struct dns_overlay_set contents[NAMES * TYPES][2];
static const struct dns_overlay_set *chosen[NAMES * TYPES];
static struct gtm_rand chance;

static int by_name(const void *a, const void *b)
{
    return dns_name_compare(a, b);
}

static void make_contents(void)
{
    static const char *const forms[FORMS] = {"", "a.", "b.", "a.b."};
    static const char *const others[OTHERS] = {"@", "*.h5", "x.sub", "x.d", "ns1", "zz"};
    static const struct dns_rdata data[2] = {{(const uint8_t *)"\3abc", 4},
                                             {(const uint8_t *)"\3xyz", 4}};
    for (unsigned i = 0; i < NAMES; i++) {
        char text[32];
        size_t len = 0;
        if (i < OTHERS)
            snprintf(text, sizeof(text), "%s", others[i]);
        else
            snprintf(text, sizeof(text), "%sh%u", forms[i % FORMS], (i - OTHERS) / FORMS);
        assert_int_equal(dns_name_parse(text, strlen(text), (const uint8_t *)"\7example\3com",
                                        names[i], &len, NULL),
                         0);
    }
    qsort(names, NAMES, sizeof(names[0]), by_name);
    for (unsigned i = 0; i < NAMES * TYPES * 2; i++)
        contents[i / 2][i % 2] =
            (struct dns_overlay_set){.name = names[i / 2 / TYPES],
                                     .type = i / 2 % TYPES ? DNS_TYPE_TXT : DNS_TYPE_A,
                                     .count = (uint16_t)(1 + i % 2),
                                     .ttl_s = 30 + i,
                                     .rdatas = data};
}

/* Some changes are near the end, where the chain wraps and the longest TTL is. */
static void change(unsigned count, const struct dns_zone *base, struct version *ret)
{
    for (; count > 0; count--) {
        size_t i = NAMES * TYPES - 1 - gtm_rand_below(&chance, count % 4 ? NAMES * TYPES : 6);
        size_t how = gtm_rand_below(&chance, 5);
        chosen[i] = how < 2 ? &contents[i][how] : NULL;
    }
    ret->overlay = (struct dns_overlay){base, DNS_ZONE_SIGNED_HERE, ret->sets, 0,
                                        gtm_rand_below(&chance, 1000000)};
    for (size_t i = 0; i < NAMES * TYPES; i++)
        if (chosen[i])
            ret->sets[ret->overlay.count++] = chosen[i];
}

static int sum_record(void *ctx, const uint8_t *owner, uint16_t type, uint32_t ttl,
                      const uint8_t *rdata, uint16_t rdlen, int64_t slot)
{
    uint64_t hash = gtm_fnv(GTM_FNV_START + type + ttl, owner, dns_name_len(owner));
    *(uint64_t *)ctx += dns__mix64(gtm_fnv(hash, rdata, rdlen));
    return 0;
}

static void assert_same_zone(const struct dns_zone *got, const struct dns_zone *want)
{
    uint64_t sums[2] = {0};
    assert_int_equal(dns_zone_walk(got, sum_record, &sums[0]), 0);
    assert_int_equal(dns_zone_walk(want, sum_record, &sums[1]), 0);
    assert_int_equal(sums[0], sums[1]);
    assert_int_equal(got->info.names, want->info.names);
    assert_int_equal(got->info.records, want->info.records);
    assert_int_equal(got->info.serial, want->info.serial);
    assert_int_equal(got->info.longest_ttl_s, want->info.longest_ttl_s);
    const struct dns_image *soa = dns__zone_image(want, want->negative_soa);
    assert_memory_equal(dns__zone_image(got, got->negative_soa), soa, sizeof(*soa) + soa->len);
    for (size_t i = 0; i < NAMES * TYPES; i++) {
        struct dns_zone_found a, b;
        dns_zone_look(got, contents[i]->name, contents[i]->type, &a);
        dns_zone_look(want, contents[i]->name, contents[i]->type, &b);
        assert_int_equal(a.what, b.what);
    }
    for (uint64_t i = 0; i <= got->mask; i++) { /* and their glue, which no walk shows */
        const struct dns_node *node = dns__zone_node(got, got->slots[i].node & ~DNS__BETWEEN);
        if (got->slots[i].node && node->glue)
            sums[0] += dns__zone_image(got, node->glue)->count;
    }
    for (uint64_t i = 0; i <= want->mask; i++) {
        const struct dns_node *node = dns__zone_node(want, want->slots[i].node & ~DNS__BETWEEN);
        if (want->slots[i].node && node->glue)
            sums[1] += dns__zone_image(want, node->glue)->count;
    }
    assert_int_equal(sums[0], sums[1]);
}

static struct dns_signed *sign(struct dns_chain_spec *what, struct dns_chain *lender,
                               struct dns_signed *previous, struct dns_chain **ret_chain,
                               struct dns_sign_report *ret_report)
{
    struct gtm_diags diags = {0};
    *ret_chain = dns_chain_new(what, lender, &diags);
    assert_non_null(*ret_chain);
    gtm_diags_fini(&diags);
    const struct dns_sign_spec spec = {.chain = *ret_chain,
                                       .keys = what->keys,
                                       .ahead = what->variants,
                                       .previous = previous,
                                       .now_s = NOW_S};
    struct dns_signed *made = dns_sign(&spec, ret_report, NULL);
    assert_non_null(made);
    return made;
}

/* A whole pass over a whole chain finds nothing to add or to drop. */
static void assert_signed(struct dns_chain_spec what, struct dns_zone *whole,
                          const struct dns_chain *chain, struct dns_signed *got)
{
    struct dns_sign_report report;
    struct dns_chain *fresh = NULL;
    what.zone = whole;
    struct dns_signed *want = sign(&what, NULL, got, &fresh, &report);
    assert_int_equal(report.made, 0);
    assert_int_equal(dns_signed_info(got)->signatures, dns_signed_info(want)->signatures);
    assert_int_equal(chain->order->count, fresh->order->count);
    assert_int_equal(chain->order->top_wildcard, fresh->order->top_wildcard);
    for (size_t i = 0; i < NAMES; i++) {
        unsigned len = (unsigned)dns_name_len(names[i]);
        assert_int_equal(dns__order_find(chain->order, names[i], len),
                         dns__order_find(fresh->order, names[i], len));
    }
    dns_signed_unref(want);
    dns_chain_unref(fresh);
}

static void play(struct dns_zone *base, struct dns_chain_spec what, unsigned rounds)
{
    static struct version versions[2];
    struct dns_chain *chain = NULL, *next_chain = NULL;
    struct dns_signed *signed_ = NULL;
    struct dns_sign_report report;
    unsigned patches = 0, edits = 0;
    for (unsigned round = 0; round < rounds; round++) {
        struct version *now = &versions[round % 2], *was = &versions[1 - round % 2];
        size_t left_out = 0, count = 0;
        change(round ? 1 + gtm_rand_below(&chance, 5) : 2000, base, now);
        struct dns_zone *whole = dns_overlay_lay(&now->overlay, &left_out, NULL);
        now->left_out = was->left_out;
        now->zone = round
                        ? dns_overlay_patch(&now->overlay, &was->overlay, was->zone, &now->left_out)
                        : NULL;
        patches += now->zone != NULL;
        if (!now->zone)
            now->zone = dns_overlay_lay(&now->overlay, &now->left_out, NULL);
        assert_int_equal(now->left_out, left_out);
        assert_same_zone(now->zone, whole);
        what.zone = now->zone;
        struct dns_signed *next = sign(&what, chain, signed_, &next_chain, &report);
        edits += dns_chain_edits(next_chain, chain, &count) != NULL;
        assert_signed(what, whole, next_chain, next);
        dns_signed_unref(signed_);
        dns_chain_unref(chain);
        dns_zone_unref(whole);
        dns_zone_unref(round ? was->zone : NULL);
        signed_ = next;
        chain = next_chain;
    }
    assert_in_range(patches, rounds / 2, rounds - 2);
    assert_in_range(edits, patches * 9 / 10, patches);
    dns_zone_unref(what.zone);
    dns_signed_unref(signed_);
    dns_chain_unref(chain);
}

static void patches_give_what_a_whole_build_gives(void **state)
{
    struct gtm_diags diags = {0};
    const struct dns_zone_spec spec = {
        .origin = "example.com", .path = "z", .signing = DNS_ZONE_SIGNED_HERE};
    struct dns_zone *base = dns_zone_load_text(&spec, ZONE, strlen(ZONE), &diags);
    struct dns_variants *none = dns_variants_new(0);
    struct dns_chain_spec what = {.variants = none,
                                  .keys = signed_keys("example.com", DNS_ALG_ECDSAP256)};
    gtm_diags_fini(&diags);
    gtm_rand_seed(&chance, 1);
    make_contents();
    play(base, what, 400);
    what.denial = DNS_DENIAL_NSEC3;
    play(base, what, 400);
    dns_variants_unref(none);
    dns_keyset_unref(what.keys);
    dns_zone_unref(base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(patches_give_what_a_whole_build_gives)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
