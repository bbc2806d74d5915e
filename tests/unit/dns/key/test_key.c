/* SPDX-License-Identifier: Apache-2.0
 *
 * Keys and sets of them. Files, other tools and hooks: tests/e2e/zones/test_key_files.py.
 */
#include "dns/key/keyset.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define ZONE ((const uint8_t *)"\7example\3com")

/* Any 32 octets are a public key of Ed25519; the tag adds them up in pairs. */
static struct dns_key *fixed(const uint8_t *zone, uint8_t first, uint8_t third)
{
    const uint8_t rdata[36] = {1, 1, 3, DNS_ALG_ED25519, first, 0, third};

    return dns_key_public(zone, rdata, sizeof rdata, NULL);
}

static void test_a_pen_signs_again_and_again(void **state)
{
    static const enum dns_algorithm algorithms[] = {DNS_ALG_ECDSAP256, DNS_ALG_ED25519,
                                                    DNS_ALG_RSASHA256};

    for (size_t a = 0; a < 3; a++) {
        struct dns_key *key = dns_key_make(ZONE, algorithms[a], DNS_KEY_ZSK, NULL);
        struct dns_key_pen *pen = dns_key_pen_new(key, NULL);
        size_t bytes = dns_key_info(key)->signature_bytes;
        uint8_t signature[DNS_SIGNATURE_MAX];

        /* One ECDSA signature in 128 has a half that begins with a zero. */
        for (unsigned i = 0; i < (a ? 3 : 1500); i++) {
            assert_int_equal(dns_key_pen_sign(pen, (const uint8_t *)&i, sizeof i, signature, NULL),
                             0);
            assert_true(dns_key_verify(key, (const uint8_t *)&i, sizeof i, signature, bytes));
        }
        assert_int_equal(dns_key_pen_sign(pen, ZONE, 13, signature, NULL), 0);
        assert_false(dns_key_verify(key, ZONE, 12, signature, bytes));
        assert_false(dns_key_verify(key, ZONE, 13, signature, bytes - 1));
        dns_key_unref(key);
        dns_key_pen_free(pen);
    }
}

static void test_a_public_key_cannot_sign(void **state)
{
    struct dns_key *key = fixed(ZONE, 1, 2);
    struct gtm_error err = {0};
    struct gtm_buf text = {0};

    assert_null(dns_key_pen_new(key, &err));
    assert_string_equal(err.text, "key 1808 cannot sign: its private part is not here");
    assert_false(dns_key_private_text(key, &text));
    dns_key_unref(key);
}

static void refused(struct dns_keyset *what, const char *text)
{
    struct gtm_error err = {0};

    assert_null(dns_keyset_new(what, &err));
    assert_string_equal(err.text, text);
}

static void test_keys_that_cannot_work_together(void **state)
{
    struct dns_key *keys[] = {fixed(ZONE, 1, 2), fixed(ZONE, 2, 1), fixed(ZONE + 8, 3, 3),
                              fixed(ZONE, 4, 4)};
    struct dns_keyset what = {
        .count = 2, .keys = {{keys[0], .signs_keys = true}, {keys[0], .signs_zone = true}}};

    refused(&what, "key 1808 is there twice: give it once");
    what.keys[1].key = keys[1];
    refused(&what, "two keys have the tag 1808, and resolvers may give up after trying the wrong "
                   "one: replace one of them");
    what.keys[1].key = keys[2];
    refused(&what, "key 1808 is of example.com. and key 2576 of com.: take the keys of one zone");
    what.keys[1].key = keys[3];
    const struct dns_keyset *good = dns_keyset_new(&what, NULL);

    what.keys[0].signs_keys = false;
    refused(&what,
            "no key signs the DNSKEY set: a zone needs one key for both jobs, or a KSK and a ZSK");
    what.count = 0;
    refused(&what, "no key signs the zone: a zone needs one key for both jobs, or a KSK and a ZSK");
    what.count = 7;
    refused(&what, "7 keys are too many: a zone has at most 6");
    for (size_t i = 0; i < 4; i++)
        dns_key_unref(keys[i]);
    dns_keyset_unref(dns_keyset_ref(good));
    assert_int_equal(dns_key_info(good->keys[1].key)->tag, 3088);
    dns_keyset_unref(good);
}

static void test_without_memory(void **state)
{
    struct dns_key *key = dns_key_make(ZONE, DNS_ALG_ECDSAP256, DNS_KEY_KSK, NULL), *again = NULL;
    struct gtm_buf public_text = {0}, private_text = {0};

    dns_key_public_text(key, &public_text);
    assert_true(dns_key_private_text(key, &private_text));
    for (uint64_t n = 1; !again; n++) {
        struct gtm_error err = {0};

        gtm_mem_fail_at(n, 0);
        again = dns_key_parse(ZONE, public_text.data, public_text.len, private_text.data,
                              private_text.len, &err);
        gtm_mem_fail_at(0, 0);
        assert_int_equal(err.code, again ? 0 : GTM_ENOMEM);
    }
    assert_memory_equal(dns_key_info(again)->ds, dns_key_info(key)->ds, DNS_DS_BYTES);
    dns_key_unref(again);
    dns_key_unref(key);
    gtm_buf_fini(&public_text);
    gtm_buf_fini(&private_text);
}

/* Also what was freed. Sanitizers have a heap of their own: there, nothing is ever found. */
static bool in_heap(const void *octets, size_t len)
{
    char line[512];
    void *from = NULL, *to = NULL;
    FILE *maps = fopen("/proc/self/maps", "re");
    bool found = false;

    assert_non_null(maps);
    while (!found && fgets(line, sizeof line, maps))
        if (strstr(line, "[heap]") && sscanf(line, "%p-%p", &from, &to) == 2)
            found = memmem(from, (size_t)((char *)to - (char *)from), octets, len) != NULL;
    fclose(maps);
    return found;
}

/* The file, from a text that is wiped then. */
static void write_wiped(const char *dir, const char *name, struct gtm_buf *text)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(gtm_fs_write_quick(path, text->data, text->len, 0600, NULL), 0);
    explicit_bzero(text->data, text->len);
    gtm_buf_fini(text);
}

static void test_no_secret_stays_in_the_heap(void **state)
{
    static const enum dns_algorithm algorithms[] = {DNS_ALG_ECDSAP256, DNS_ALG_ED25519,
                                                    DNS_ALG_RSASHA256};
    char dir[] = "/tmp/gtm-key-XXXXXX", path[128];

    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/k.key", dir);
    for (size_t a = 0; a < 3; a++) {
        struct dns_key *key = dns_key_make(ZONE, algorithms[a], DNS_KEY_ZSK, NULL);
        struct gtm_buf text = {0};
        uint8_t base64[16], octets[12], reversed[12]; /* of the middle of the last number */

        dns_key_public_text(key, &text);
        write_wiped(dir, "k.key", &text);
        assert_true(dns_key_private_text(key, &text));
        memcpy(base64, strrchr(text.data, ' ') + 21, sizeof base64);
        write_wiped(dir, "k.private", &text);
        assert_int_equal(EVP_DecodeBlock(octets, base64, sizeof base64), sizeof octets);
        for (size_t i = 0; i < sizeof octets; i++)
            reversed[i] = octets[sizeof octets - 1 - i];
        for (int read = 0; read < 2; read++) {
            key = read ? dns_key_read(ZONE, path, NULL) : key;
            assert_non_null(key);
            dns_key_unref(key);
            assert_false(in_heap(base64, sizeof base64));
            assert_false(in_heap(octets, sizeof octets));
            assert_false(in_heap(reversed, sizeof reversed));
        }
    }
    assert_int_equal(unlink(path), 0);
    snprintf(path, sizeof path, "%s/k.private", dir);
    assert_int_equal(unlink(path) | rmdir(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pen_signs_again_and_again),
        cmocka_unit_test(test_a_public_key_cannot_sign),
        cmocka_unit_test(test_keys_that_cannot_work_together),
        cmocka_unit_test(test_without_memory),
        cmocka_unit_test(test_no_secret_stays_in_the_heap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
