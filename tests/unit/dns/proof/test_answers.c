/* SPDX-License-Identifier: Apache-2.0
 *
 * What each kind of answer of a signed zone consists of. That it validates is asked here, too, and
 * of many more in test_random_zones.c.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
/* clang-format on */
#include "tests/support/signed_fixture.h"

#include "dns/answer/rrl.h"
#include "dns/sign/sign.h"
#include "gtm/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZONE                                                                              \
    FIXTURE_TOP                                                                           \
    "a.ent TXT x\n*.w TXT x\nm.w TXT x\n*.c CNAME a.w\ngone CNAME nothing\nd DNAME ent\n" \
    "sub NS ns.sub\nns.sub A 192.0.2.1\nsafe NS x.org.\nto CNAME a.sub\n"                 \
    "safe DS 1 13 1 0000000000000000000000000000000000000000\n"                           \
    "svc HTTPS 1 host\nsvc HTTPS 2 www\nsvc HTTPS 3 a.dyn\nhost A 192.0.2.2\n"
#define DYNAMICS "www A AAAA,*.dyn A"

static struct dns_view *view_with(struct dns_chain_spec *spec)
{
    struct dns_view *view = signed_zone_view(spec, &fixture.steer);

    dns_zone_unref(spec->zone);
    return view;
}

static struct dns_chain_spec spec_of(const char *text, enum dns_denial denial)
{
    return fixture_spec(fixture_zone(text, DYNAMICS, DNS_ZONE_SIGNED_HERE, false), denial, false);
}

/* Owners and types only; hashes as #. */
static const char *outline(struct dns_bytes answer)
{
    static char out[4096];
    const char *at = ask_show(answer.data, answer.len);
    size_t n = (size_t)snprintf(out, sizeof(out), "%.*s", (int)strcspn(at, "|") - 1, at);

    for (at += strcspn(at, "|"); *at != 0 && strncmp(at, "| opt", 5) != 0;
         at += 1 + strcspn(at + 1, ";|")) {
        char owner[256], type[16];
        if (at[1] == '{') /* a comment of ldns */
            continue;
        n += (size_t)snprintf(out + n, sizeof(out) - n, "%s", *at == '|' ? " |" : ",");
        if (at[1] == 0 || at[2] == '|' || sscanf(at + 1, "%255s %*s %15s", owner, type) != 2)
            continue;
        size_t len = strlen(owner) - strlen("example.com.");
        n += (size_t)snprintf(out + n, sizeof(out) - n, " %.*s %s",
                              len == 0 || len == 33 ? 1 : (int)len - 1,
                              len == 0    ? "@"
                              : len == 33 ? "#"
                                          : owner,
                              type);
    }
    return out;
}

static struct dns_bytes ask_do(const struct dns_view *view, const char *label, uint16_t type)
{
    char name[256];

    snprintf(name, sizeof(name), "%s%sexample.com", label, label[0] != 0 ? "." : "");
    return fixture_ask(view, &(struct ask){.name = name, .type = type, .dnssec_ok = true});
}

static void assert_valid(const struct dns_view *view, const char *label, uint16_t type,
                         const char *want)
{
    struct dns_bytes answer = ask_do(view, label, type);
    const char *wrong = fixture_validate(view, answer);

    if (want != NULL)
        assert_string_equal(outline(answer), want);
    if (wrong != NULL)
        fail_msg("%s type %u: %s", label, type, wrong);
}

static const struct {
    const char *label;
    uint16_t type;
    const char *with_nsec;
} shapes[] = {
    {"a.ent", DNS_TYPE_TXT, "NOERROR aa | a.ent RRSIG, a.ent TXT | |"},
    {"www", DNS_TYPE_A, "NOERROR aa | www A, www RRSIG | |"},
    {"www", DNS_TYPE_AAAA, "NOERROR aa | | @ RRSIG, @ SOA, www NSEC, www RRSIG |"},
    {"www", DNS_TYPE_ANY, "NOERROR aa | www A, www RRSIG | |"},
    {"www", DNS_TYPE_RRSIG, "NOERROR aa | www RRSIG | |"},
    {"www", DNS_TYPE_NSEC, "NOERROR aa | www NSEC, www RRSIG | |"},
    {"ent", DNS_TYPE_A, "NOERROR aa | | *.dyn NSEC, *.dyn RRSIG, @ RRSIG, @ SOA |"},
    {"a", DNS_TYPE_A, "NXDOMAIN aa | | @ NSEC, @ RRSIG, @ RRSIG, @ SOA |"},
    {"i", DNS_TYPE_A, "NXDOMAIN aa | | @ NSEC, @ RRSIG, @ RRSIG, @ SOA, host NSEC, host RRSIG |"},
    {"x.w", DNS_TYPE_TXT, "NOERROR aa | x.w RRSIG, x.w TXT | m.w NSEC, m.w RRSIG |"},
    {"x.w", DNS_TYPE_A,
     "NOERROR aa | | *.w NSEC, *.w RRSIG, @ RRSIG, @ SOA, m.w NSEC, m.w RRSIG |"},
    {"*.w", DNS_TYPE_TXT, "NOERROR aa | *.w RRSIG, *.w TXT | |"},
    {"x.dyn", DNS_TYPE_A, "NOERROR aa | x.dyn A, x.dyn RRSIG | *.dyn NSEC, *.dyn RRSIG |"},
    {"x.c", DNS_TYPE_TXT,
     "NOERROR aa | a.w RRSIG, a.w TXT, x.c CNAME, x.c RRSIG | *.c NSEC, *.c RRSIG, *.w NSEC, *.w "
     "RRSIG |"},
    {"gone", DNS_TYPE_A,
     "NXDOMAIN aa | gone CNAME, gone RRSIG | @ NSEC, @ RRSIG, @ RRSIG, @ SOA, host NSEC, host "
     "RRSIG |"},
    {"a.d", DNS_TYPE_TXT, "NOERROR aa | a.d CNAME, a.ent RRSIG, a.ent TXT, d DNAME, d RRSIG | |"},
    {"a.sub", DNS_TYPE_A, "NOERROR | | sub NS, sub NSEC, sub RRSIG | ns.sub A"},
    {"to", DNS_TYPE_A, "NOERROR aa | to CNAME, to RRSIG | sub NS, sub NSEC, sub RRSIG | ns.sub A"},
    {"a.safe", DNS_TYPE_A, "NOERROR | | safe DS, safe NS, safe RRSIG |"},
    {"safe", DNS_TYPE_DS, "NOERROR aa | safe DS, safe RRSIG | |"},
    {"sub", DNS_TYPE_DS, "NOERROR aa | | @ RRSIG, @ SOA, sub NSEC, sub RRSIG |"},
    {"", DNS_TYPE_DS, "NOERROR aa | | @ NSEC, @ RRSIG, @ RRSIG, @ SOA |"},
    {"", DNS_TYPE_DNSKEY, "NOERROR aa | @ DNSKEY, @ RRSIG | |"},
    {"svc", DNS_TYPE_HTTPS,
     "NOERROR aa | svc HTTPS, svc HTTPS, svc HTTPS, svc RRSIG | | host A, host RRSIG, www A, www "
     "RRSIG"}};
#define SHAPES (sizeof(shapes) / sizeof(shapes[0]))

static void every_shape(void **state)
{
    for (int denial = 0; denial < 2; denial++) {
        struct dns_chain_spec spec = spec_of(ZONE, (enum dns_denial)denial);
        struct dns_view *view = view_with(&spec);
        uint64_t before = fixture.answerer.counters.n[DNS_CNT_SIGNED];
        for (size_t i = 0; i < SHAPES; i++)
            assert_valid(view, shapes[i].label, shapes[i].type,
                         denial ? NULL : shapes[i].with_nsec);
        assert_int_equal(fixture.answerer.counters.n[DNS_CNT_SIGNED] - before, SHAPES);
        uint64_t allocations = gtm_mem_count();
        for (size_t i = 0; i < SHAPES; i++)
            ask_do(view, shapes[i].label, shapes[i].type);
        assert_int_equal(gtm_mem_count(), allocations);
        dns_view_unref(view);
    }
}

static void the_judge_can_fail(void **state)
{
    struct dns_chain_spec spec = spec_of(ZONE, DNS_DENIAL_NSEC);
    struct dns_view *view = view_with(&spec);
    uint8_t copy[DNS_UDP_PAYLOAD_MAX];
    struct dns_bytes answer = ask_do(view, "i", DNS_TYPE_A), other = {copy, answer.len};

    memcpy(copy, answer.data, answer.len);
    copy[13] = 'z';
    assert_string_equal(fixture_validate(view, other), "NXDOMAIN is not proven");
    copy[13] = 'i';
    copy[answer.len - 20] ^= 1;
    assert_string_equal(fixture_validate(view, other), "a signature is wrong");
    dns_view_unref(view);
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("no \"%s\" in %s", part, text);
}

static const char *plainly(const struct dns_view *view, const char *name, uint16_t type)
{
    struct dns_bytes answer = fixture_ask(view, &(struct ask){.name = name, .type = type});

    return ask_show(answer.data, answer.len);
}

static void the_top_is_the_same_without_do(void **state)
{
    struct dns_chain_spec spec = spec_of(ZONE "top CNAME @\n", DNS_DENIAL_NSEC3);

    spec.serial_add = 100;
    struct dns_view *view = view_with(&spec);
    assert_has(plainly(view, "example.com", DNS_TYPE_SOA), " 107 3600 600 86400 60 | |");
    assert_has(plainly(view, "top.example.com", DNS_TYPE_SOA), " 107 3600 ");
    assert_has(plainly(view, "i.example.com", DNS_TYPE_A), " 107 3600 600 86400 60 |");
    assert_has(plainly(view, "example.com", DNS_TYPE_DNSKEY), "example.com. 300 DNSKEY 257 3 13 ");
    assert_has(plainly(view, "example.com", DNS_TYPE_CDNSKEY),
               "example.com. 300 CDNSKEY 257 3 13 ");
    assert_has(plainly(view, "example.com", DNS_TYPE_NSEC3PARAM), "60 NSEC3PARAM 1 0 0 - ");
    assert_null(strstr(plainly(view, "example.com", DNS_TYPE_CDS), "RRSIG"));
    assert_has(plainly(view, "host.example.com", DNS_TYPE_RRSIG), " 300 RRSIG A 13 3 300 ");
    assert_valid(view, "", DNS_TYPE_SOA, "NOERROR aa | @ RRSIG, @ SOA | |");
    assert_valid(view, "i", DNS_TYPE_A, NULL);
    dns_view_unref(view);
}

static void the_parent_is_told_what_is_safe(void **state)
{
    const struct dns_key_info *ours = dns_key_info(fixture.keys->keys[0].key);
    const struct dns_keyset *theirs = signed_keys("example.com", DNS_ALG_ECDSAP256);
    const struct dns_key_info *other = dns_key_info(theirs->keys[0].key);
    struct dns_rdata others[] = {{other->rdata, other->rdata_len}, {ours->rdata, ours->rdata_len}};
    struct dns_chain_spec spec = spec_of(ZONE, DNS_DENIAL_NSEC);
    struct dns_keyset leaving = *fixture.keys;
    struct gtm_error err = {0};

    spec.other_keys = others;
    spec.other_keys_count = 2;
    struct dns_view *view = view_with(&spec);
    assert_valid(view, "", DNS_TYPE_DNSKEY, "NOERROR aa | @ DNSKEY, @ DNSKEY, @ RRSIG | |");
    assert_valid(view, "", DNS_TYPE_CDS, "NOERROR aa | | @ NSEC, @ RRSIG, @ RRSIG, @ SOA |");
    dns_view_unref(view);
    leaving.wants_no_ds = true;
    leaving.keys[0].wants_ds = false;
    spec = spec_of(ZONE, DNS_DENIAL_NSEC);
    spec.keys = dns_keyset_new(&leaving, &err);
    view = view_with(&spec);
    assert_string_equal(plainly(view, "example.com", DNS_TYPE_CDS),
                        "NOERROR aa | example.com. 300 CDS 0 0 0 00 | |");
    assert_string_equal(plainly(view, "example.com", DNS_TYPE_CDNSKEY),
                        "NOERROR aa | example.com. 300 CDNSKEY 0 3 0 AA== | |");
    assert_valid(view, "", DNS_TYPE_CDS, "NOERROR aa | @ CDS, @ RRSIG | |");
    dns_view_unref(view);
    dns_keyset_unref(spec.keys);
    dns_keyset_unref(theirs);
}

/* At each size an answer is whole or truncated; only additional addresses may go silently. */
static void what_does_not_fit_truncates(void **state)
{
    const struct dns_keyset *rsa = signed_keys("example.com", DNS_ALG_RSASHA256);
    struct dns_chain_spec spec = spec_of(ZONE, DNS_DENIAL_NSEC3);
    unsigned truncated = 0;

    spec.keys = rsa;
    struct dns_view *view = view_with(&spec);
    for (size_t i = 0; i < SHAPES; i++) {
        char name[64];
        snprintf(name, sizeof(name), "%s%sexample.com", shapes[i].label,
                 *shapes[i].label ? "." : "");
        struct ask ask = {.name = name, .type = shapes[i].type, .dnssec_ok = true, .tcp = true};
        size_t whole = fixture_ask(view, &ask).len, last = 0;
        for (ask.tcp = false, ask.payload = 512; ask.payload <= 1232; ask.payload++) {
            struct dns_bytes answer = fixture_ask(view, &ask);
            assert_true(answer.len <= ask.payload);
            truncated += (answer.data[2] & 2) != 0;
            if ((answer.data[2] & 2) != 0)
                assert_true(whole > ask.payload);
            else if (answer.len != last)
                assert_null(fixture_validate(view, answer));
            last = answer.len;
        }
    }
    assert_true(truncated > 1000);
    dns_view_unref(view);
    dns_keyset_unref(rsa);
}

/* Behind 16,383 octets no owner can be pointed to. */
static void signatures_alone_need_no_room_for_their_set(void **state)
{
    char text[1024];

    snprintf(text, sizeof(text), FIXTURE_TOP "big TXT %0250d %0250d\n", 1, 2);
    struct dns_chain_spec spec = spec_of(text, DNS_DENIAL_NSEC);
    struct dns_view *view = view_with(&spec);
    assert_has(plainly(view, "big.example.com", DNS_TYPE_TXT), "NOERROR aa tc |");
    assert_has(plainly(view, "big.example.com", DNS_TYPE_RRSIG),
               "NOERROR aa | big.example.com. 300 RRSIG TXT ");
    dns_view_unref(view);
}

static void proofs_stand_behind_a_large_answer(void **state)
{
    struct dns_chain_spec spec =
        spec_of(ZONE "$GENERATE 1-1500 *.large TXT x$\n", DNS_DENIAL_NSEC3);
    struct dns_view *view = view_with(&spec);
    struct dns_bytes answer = fixture_ask(
        view, &(struct ask){"a.large.example.com", DNS_TYPE_TXT, .dnssec_ok = true, .tcp = true});

    assert_true(answer.len > 17000);
    assert_null(fixture_validate(view, answer));
    dns_view_unref(view);
}

/* A chain's name may begin before that bound and have the owner of its DNAME behind it. */
static void a_long_chain_points_to_nothing_too_far(void **state)
{
    struct dns_keyset many = *fixture.keys;
    const struct dns_keyset *each[DNS_KEYSET_MAX];
    struct gtm_error err = {0};
    struct gtm_buf text = {0};
    char label[64] = "", name[256];

    for (many.count = 0; many.count < DNS_KEYSET_MAX; many.count++) {
        each[many.count] = signed_keys("example.com", DNS_ALG_ED25519);
        many.keys[many.count] = each[many.count]->keys[0];
    }
    memset(label, 'x', 56);
    gtm_buf_adds(&text, FIXTURE_TOP);
    for (int i = 0; i < 20; i++)
        gtm_buf_addf(&text, "d%02d.%s.%s.%s DNAME d%02d.%s.%s.%s\n", i, label, label, label, i + 1,
                     label, label, label);
    struct dns_chain_spec spec = spec_of(text.data, DNS_DENIAL_NSEC);
    spec.keys = dns_keyset_new(&many, &err);
    struct dns_view *view = view_with(&spec);
    for (int len = 1; len <= 56; len++) {
        snprintf(name, sizeof(name), "%.*s.d00.%.56s.%.56s.%.56s.example.com", len, label, label,
                 label, label);
        struct dns_bytes answer =
            fixture_ask(view, &(struct ask){name, DNS_TYPE_A, .dnssec_ok = true, .tcp = true});
        assert_true(answer.len > 0x4000);
        for (size_t at = 12 + strlen(name) + 2 + 4; answer.data[at] != 0;
             at += 12u + dns_get16(answer.data + at + 10))
            assert_true(dns_get16(answer.data + at) >= 0xc000 + 12 + (at > 0x4000 ? 0x3000 : 0));
    }
    dns_view_unref(view);
    dns_keyset_unref(spec.keys);
    for (size_t i = 0; i < DNS_KEYSET_MAX; i++)
        dns_keyset_unref(each[i]);
    gtm_buf_fini(&text);
}

static void an_ended_signature_is_missing_and_counted(void **state)
{
    struct dns_chain_spec spec = spec_of(ZONE, DNS_DENIAL_NSEC);
    const uint64_t *n = fixture.answerer.counters.n;

    spec.now_s -= DNS_SIGN_VALID_S + 86400;
    struct dns_view *view = view_with(&spec);
    uint64_t whole = n[DNS_CNT_SIGNED], lacking = n[DNS_CNT_UNSIGNED];
    for (size_t i = 0; i < SHAPES; i++)
        assert_null(strstr(outline(ask_do(view, shapes[i].label, shapes[i].type)), "RRSIG"));
    assert_int_equal(n[DNS_CNT_UNSIGNED] - lacking, SHAPES);
    assert_string_equal(outline(ask_do(view, "svc", DNS_TYPE_HTTPS)),
                        "NOERROR aa | svc HTTPS, svc HTTPS, svc HTTPS | |");
    assert_int_equal(n[DNS_CNT_SIGNED], whole);
    dns_view_unref(view);
}

static void a_kept_zone_answers_with_both_signers(void **state)
{
    const struct dns_keyset *theirs = signed_keys("example.com", DNS_ALG_ECDSAP256);
    struct signed_by how = {theirs->keys[0].key, fixture.keys->keys[0].key,
                            FIXTURE_NOW_S - 60,  FIXTURE_NOW_S + 60,
                            .nsec3 = true,       .salt = "pepper"};
    char *text = signed_by_ldns("example.com", ZONE "www A 0.0.0.0\n*.dyn A 0.0.0.0\n", &how),
         part[64];
    struct dns_chain_spec spec = fixture_spec(
        fixture_zone(text, DYNAMICS, DNS_ZONE_SIGNATURES_KEPT, true), DNS_DENIAL_NSEC, true);
    struct dns_view *view = view_with(&spec);

    for (size_t i = 0; i < SHAPES; i++)
        assert_valid(view, shapes[i].label, shapes[i].type, NULL);
    snprintf(part, sizeof(part), " %u example.com. ", dns_key_info(how.also)->tag);
    assert_has(plainly(view, "www.example.com", DNS_TYPE_RRSIG), part);
    assert_valid(view, "www", DNS_TYPE_RRSIG, "NOERROR aa | www RRSIG | |");
    const char *hash = strstr(text, "\tNSEC3\t");
    while (hash[-1] != '\n')
        hash--;
    snprintf(part, sizeof(part), "x.%.32s", hash);
    for (int below = 0; below < 2; below++) { /* RFC 5155 7.2.8 */
        assert_valid(view, below ? part : part + 2, DNS_TYPE_NSEC3, NULL);
        assert_has(outline(ask_do(view, below ? part : part + 2, DNS_TYPE_NSEC3)),
                   "NXDOMAIN aa | |");
    }
    fixture.clock.wall_ms += 60000;
    /* This node's clock may be the wrong one, so validators judge the dates. */
    assert_string_equal(outline(ask_do(view, "host", DNS_TYPE_A)),
                        "NOERROR aa | host A, host RRSIG | |");
    fixture.clock.wall_ms -= 60000;
    dns_view_unref(view);
    dns_keyset_unref(theirs);
    free(text);
}

static struct dns_view_zone sign_zone(struct dns_chain_spec spec)
{
    struct gtm_error err = {0};
    struct dns_sign_report report;
    struct dns_sign_spec sign = {.chain = fixture_chain(&spec, NULL),
                                 .keys = spec.keys,
                                 .ahead = spec.variants,
                                 .now_s = spec.now_s};
    struct dns_view_zone zone = {
        .zone = spec.zone, .slots = &fixture.steer, .signed_ = dns_sign(&sign, &report, &err)};

    dns_chain_unref(sign.chain);
    return zone;
}

static void a_child_beside_its_parent_and_a_rate_limit(void **state)
{
    struct dns_zone_spec child = {.origin = "sub.example.com", .path = "sub.zone"};
    struct dns_settings *settings =
        dns_settings_new(&(struct dns_settings){.rate_limit = 1, .rate_limit_slip = 1});
    struct dns_view_zone zones[2] = {
        sign_zone(spec_of(ZONE, DNS_DENIAL_NSEC)),
        {.zone = dns_zone_load_text(&child, FIXTURE_TOP, strlen(FIXTURE_TOP), &fixture.diags)}};
    struct gtm_error err = {0};
    struct dns_view *view = dns_view_new(zones, 2, settings, 1, &err);

    assert_valid(view, "sub", DNS_TYPE_DS, "NOERROR aa | | @ RRSIG, @ SOA, sub NSEC, sub RRSIG |");
    assert_string_equal(outline(ask_do(view, "sub", DNS_TYPE_A)), "NOERROR aa | | sub SOA |");
    fixture.answerer.rrl = dns_rrl_new(64);
    assert_valid(view, "i", DNS_TYPE_A, NULL);
    assert_string_equal(outline(ask_do(view, "j", DNS_TYPE_A)), "NXDOMAIN aa tc | | |");
    dns_rrl_free(fixture.answerer.rrl);
    fixture.answerer.rrl = NULL;
    dns_view_unref(view);
    zones[1].signed_ = zones[0].signed_;
    assert_null(dns_view_new(zones, 2, NULL, 1, &err));
    assert_string_equal(err.text, "zone sub.example.com. has the chain of another version");
    dns_signed_unref(zones[0].signed_);
    dns_zone_unref(zones[0].zone);
    dns_zone_unref(zones[1].zone);
    dns_settings_unref(settings);
}

/* The name between led to one that the copy had left out. */
static void a_name_above_a_dname_of_a_copy_is_there(void **state)
{
    struct dns_chain_spec spec = fixture_spec(
        fixture_zone(FIXTURE_TOP "x.d.e TXT x\nd.e DNAME x.org.\n", "", DNS_ZONE_SIGNED_HERE, true),
        DNS_DENIAL_NSEC3, false);
    struct dns_view *view = view_with(&spec);

    assert_valid(view, "e", DNS_TYPE_A, NULL);
    assert_has(plainly(view, "e.example.com", DNS_TYPE_A), "NOERROR aa | |");
    dns_view_unref(view);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_shape),
        cmocka_unit_test(the_judge_can_fail),
        cmocka_unit_test(the_top_is_the_same_without_do),
        cmocka_unit_test(the_parent_is_told_what_is_safe),
        cmocka_unit_test(what_does_not_fit_truncates),
        cmocka_unit_test(signatures_alone_need_no_room_for_their_set),
        cmocka_unit_test(proofs_stand_behind_a_large_answer),
        cmocka_unit_test(a_long_chain_points_to_nothing_too_far),
        cmocka_unit_test(an_ended_signature_is_missing_and_counted),
        cmocka_unit_test(a_kept_zone_answers_with_both_signers),
        cmocka_unit_test(a_child_beside_its_parent_and_a_rate_limit),
        cmocka_unit_test(a_name_above_a_dname_of_a_copy_is_there)};

    return cmocka_run_group_tests(tests, fixture_up, fixture_down);
}
