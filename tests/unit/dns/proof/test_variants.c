/* SPDX-License-Identifier: Apache-2.0
 *
 * The sets of a slot: their keys, their canonical form, and what is refused.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "dns/proof/variants.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"

#include <string.h>

#define RDATA(text)                               \
    {                                             \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }

static const struct dns_rdata one = RDATA("\xc0\0\2\1"), two = RDATA("\xc0\0\2\2");

/* Worked out apart from this code. A change loses all saved signatures, and parts nodes. */
static void keys_are_frozen(void **state)
{
    const struct dns_rdata name = RDATA("\3WWW\7example\0");
    assert_int_equal(dns_record_key(DNS_TYPE_A, 30, &one), UINT64_C(0x80961785c756c3c3));
    assert_int_equal(dns_record_key(DNS_TYPE_CNAME, 300, &name), UINT64_C(0x2d07a5cad48ffe7d));
    assert_int_not_equal(dns_record_key(DNS_TYPE_A, 31, &one),
                         dns_record_key(DNS_TYPE_A, 30, &one));
}

static void only_some_names_lose_their_case(void **state)
{
    const struct dns_rdata srv[] = {RDATA("\0\1\0A\0B\1X\0"), RDATA("\0\1\0A\0B\1x\0")};
    const struct dns_rdata https[] = {RDATA("\0\1\1x\0"), RDATA("\0\1\1X\0")};
    struct dns_variants *v = dns_variants_new(1);
    size_t count;
    assert_int_equal(dns_variants_add(v, 0, DNS_TYPE_SRV, 30, srv, 2), 0);
    assert_int_equal(dns_variants_add(v, 0, DNS_TYPE_HTTPS, 30, https, 2), 0);
    const struct dns_rrset *sets = dns_variants_of(v, 0, &count);
    assert_int_equal(sets[0].bytes, 11);
    assert_memory_equal(sets[0].records, "\0\11\0\1\0A\0B\1x\0", 11);
    assert_int_equal(sets[0].key, dns_record_key(DNS_TYPE_SRV, 30, &srv[0]));
    assert_int_equal(sets[1].bytes, 14);
    assert_memory_equal(sets[1].records, "\0\5\0\1\1X\0\0\5\0\1\1x\0", 14);
    dns_variants_unref(v);
}

static void order_and_repeats_change_nothing(void **state)
{
    struct dns_variants *v = dns_variants_new(2), *w = dns_variants_new(2);
    size_t count;
    assert_int_equal(dns_variants_add(v, 1, 1, 30, (struct dns_rdata[]){two, one, two}, 3), 0);
    assert_int_equal(dns_variants_add(v, 1, 1, 30, (struct dns_rdata[]){one, two}, 2), 0);
    const struct dns_rrset *set = dns_variants_of(v, 1, &count);
    assert_int_equal(count, 1);
    assert_int_equal(set->count, 2);
    assert_memory_equal(set->records, "\0\4\xc0\0\2\1\0\4\xc0\0\2\2", 12);
    assert_int_equal(set->key, dns_record_key(1, 30, &one) + dns_record_key(1, 30, &two));
    assert_int_equal(dns_variants_add(v, 0, 1, 30, &one, 1), 0);
    assert_int_equal(dns_variants_add(w, 0, 1, 30, &one, 1), 0);
    assert_int_not_equal(dns_variants_print(v), dns_variants_print(w));
    assert_int_equal(dns_variants_add(w, 1, 1, 30, (struct dns_rdata[]){one, two}, 2), 0);
    assert_int_equal(dns_variants_print(v), dns_variants_print(w));
    assert_false(dns_variants_have(w, 0, DNS_TYPE_AAAA));
    dns_variants_promise(w, 0, DNS_TYPE_AAAA);
    assert_true(dns_variants_have(w, 0, DNS_TYPE_AAAA) && dns_variants_have(w, 0, DNS_TYPE_A));
    assert_false(dns_variants_have(w, 1, DNS_TYPE_AAAA) || dns_variants_have(w, 2, DNS_TYPE_A));
    assert_int_not_equal(dns_variants_print(v), dns_variants_print(w));
    assert_int_equal(dns_variants_add(v, 2, 1, 30, &one, 1), GTM_ELIMIT);
    assert_int_equal(dns_variants_add(v, 0, 1, 30, &one, 0), GTM_ELIMIT);
    dns_variants_unref(v);
    dns_variants_unref(w);
}

static void two_sets_with_one_key_are_refused(void **state)
{
    /* 10.n.x.y: the keys of the first eight have the sum of the others' */
    static const uint16_t low[16] = {4675, 6442, 2535, 484,  5960, 2385, 4191, 83,
                                     2840, 5571, 5719, 7736, 6728, 7903, 3519, 1120};
    uint8_t addresses[16][4];
    struct dns_rdata records[16];
    struct dns_variants *v = dns_variants_new(2);
    for (uint8_t n = 0; n < 16; n++) {
        memcpy(addresses[n], (uint8_t[]){10, n, (uint8_t)(low[n] >> 8), (uint8_t)low[n]}, 4);
        records[n] = (struct dns_rdata){addresses[n], 4};
    }
    assert_int_equal(dns_variants_add(v, 0, 1, 30, records, 8), 0);
    assert_int_equal(dns_variants_add(v, 0, 1, 30, records + 8, 8), GTM_ECONFLICT);
    assert_int_equal(dns_variants_add(v, 1, 1, 30, records + 8, 8), 0);
    dns_variants_unref(v);
}

static void each_is_there_once_whenever_memory_ends(void **state)
{
    struct dns_variants *v = dns_variants_new(3);
    size_t count;
    for (uint32_t i = 0; i < 600; i++) {
        int rc = GTM_ENOMEM;
        for (uint64_t n = 1; rc == GTM_ENOMEM; n++) {
            gtm_mem_fail_at(n, 0);
            rc = dns_variants_add(v, i % 3, 1, i % 100, &one, 1);
        }
        gtm_mem_fail_at(0, 0);
        assert_int_equal(rc, 0);
    }
    for (uint32_t slot = 0; slot < 3; slot++) {
        assert_non_null(dns_variants_of(v, slot, &count));
        assert_int_equal(count, 100);
    }
    dns_variants_unref(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_frozen),
        cmocka_unit_test(only_some_names_lose_their_case),
        cmocka_unit_test(order_and_repeats_change_nothing),
        cmocka_unit_test(two_sets_with_one_key_are_refused),
        cmocka_unit_test(each_is_there_once_whenever_memory_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
