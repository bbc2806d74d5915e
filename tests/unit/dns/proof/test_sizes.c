/* SPDX-License-Identifier: Apache-2.0
 *
 * All that takes room in one answer: signatures by the largest key, a cookie, and TSIG.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/dns_extra.h"
#include "tests/support/signed_fixture.h"

#include "dns/wire/rr.h"

#include <ldns/ldns.h>
#include <stdlib.h>
#include <string.h>

#define COOKIE 10

static const struct dns_keyset *rsa_4096(void)
{
    struct gtm_error err = {0};
    ldns_key *made = ldns_key_new_frm_algorithm(LDNS_SIGN_RSASHA256, 4096);

    ldns_key_set_pubkey_owner(made, ldns_dname_new_frm_str("example.com."));
    ldns_key_set_flags(made, DNS_KEY_KSK);
    ldns_rr *record = ldns_key2rr(made);
    char *public = ldns_rr2str(record), *secret = ldns_key2str(made);
    struct dns_key *rsa = dns_key_parse((const uint8_t *)"\7example\3com", public, strlen(public),
                                        secret, strlen(secret), &err);
    assert_string_equal(err.text, "");
    assert_int_equal(dns_key_info(rsa)->signature_bytes, 512);
    const struct dns_keyset *keys = dns_keyset_new(
        &(struct dns_keyset){
            .step = 1, .ttl_s = 3600, .count = 1, .keys = {{rsa, true, true, true, true}}},
        &err);
    dns_key_unref(rsa);
    free(public);
    free(secret);
    ldns_rr_free(record);
    ldns_key_deep_free(made);
    return keys;
}

/* Whatever else it has, an answer has its cookie and its TSIG. Returns whether it is truncated. */
static bool ask_all(const struct dns_view *view, const char *name, uint16_t type, unsigned payload)
{
    struct dns_tsig tsig;
    size_t without = 0, cookie_len = 0;

    msg_begin(&m, 0, name, type);
    msg_opt(&m, payload);
    m.p[m.n - 4] = 0x80; /* DO */
    msg_option(&m, COOKIE, "12345678", 8);
    m.n = dns_tsig_sign_request(&tsig, &key, m.p, m.n, sizeof(m.p), FIXTURE_NOW_S);
    unsigned rcode = ask(view);
    assert_true(rcode == 0 || rcode == DNS_RCODE_NXDOMAIN);
    assert_non_null(option(COOKIE, &cookie_len));
    assert_int_equal(cookie_len, 24);
    assert_int_equal(dns_tsig_check_answer(&tsig, out, out_len, true, FIXTURE_NOW_S, &without),
                     DNS_TSIG_GOOD);
    bool truncated = (out[2] & 2) != 0;
    if (truncated)
        assert_int_equal(dns_get16(out + 6) + dns_get16(out + 8), 0);
    return truncated;
}

static void assert_sizes(const struct dns_view *view, const char *name, uint16_t type, bool in_1232)
{
    client.proto = DNS_PROTO_TCP;
    assert_false(ask_all(view, name, type, 512));
    size_t whole = out_len;
    assert_int_equal(whole <= 1232, in_1232);
    assert_null(fixture_validate(view, (struct dns_bytes){out, out_len}));
    client.proto = DNS_PROTO_UDP;
    for (unsigned payload = 512; payload <= 1232; payload++) {
        assert_int_equal(ask_all(view, name, type, payload), whole > payload);
        assert_true(whole > payload ? out_len <= 512 : out_len == whole);
    }
}

static void it_is_whole_or_truncated_and_keeps_cookie_and_tsig(void **state)
{
    const struct dns_tsig_key *keys[] = {&key};

    extra_set_up(NULL);
    fake.wall_ms = FIXTURE_NOW_S * INT64_C(1000);
    struct dns_settings *settings = dns_settings_new(&(struct dns_settings){
        .cookies = true, .cookie_keys_count = 1, .keys = keys, .keys_count = 1});
    struct dns_chain_spec spec = fixture_spec(
        fixture_zone(FIXTURE_TOP "host A 192.0.2.2\n", "www A", DNS_ZONE_SIGNED_HERE, false),
        DNS_DENIAL_NSEC, false);
    spec.keys = rsa_4096();
    struct dns_view *view = signed_zone_view_with(&spec, &fixture.steer, settings);

    assert_sizes(view, "host.example.com", DNS_TYPE_A, true);
    assert_sizes(view, "www.example.com", DNS_TYPE_A, true);
    assert_sizes(view, "example.com", DNS_TYPE_DNSKEY, true); /* to the octet */
    assert_sizes(view, "host.example.com", DNS_TYPE_TXT, false);
    assert_sizes(view, "nothing.example.com", DNS_TYPE_A, false);
    dns_view_unref(view);
    dns_keyset_unref(spec.keys);
    dns_zone_unref(spec.zone);
    dns_settings_unref(settings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_whole_or_truncated_and_keeps_cookie_and_tsig)};

    return cmocka_run_group_tests(tests, fixture_up, fixture_down);
}
