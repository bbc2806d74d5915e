/* SPDX-License-Identifier: Apache-2.0
 *
 * See publish_signed.h.
 */
/* clang-format off */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <ldns/ldns.h> /* before the fixture defines A */
/* clang-format on */
#include "tests/support/publish_signed.h"

#include "dns/answer/steer_int.h"
#include "gtm/traffic/publish/variants.h"
#include "tests/support/compile.h"

#include <time.h>

static size_t sign(struct signed_world *w, const struct dns_variants *drawn)
{
    const struct dns_sign_spec spec = {.chain = w->chain,
                                       .keys = w->keys,
                                       .ahead = w->ahead,
                                       .drawn = drawn,
                                       .previous = w->signed_,
                                       .now_s = time(NULL)};
    struct dns_sign_report report;
    struct gtm_error err = {0};
    w->signed_ = dns_sign(&spec, &report, &err);
    if (!w->signed_)
        fail_msg("%s", err.text);
    dns_signed_unref(spec.previous);
    return report.made;
}

void signed_begin(struct signed_world *w, struct fixture *f, const struct gtm_intent *intent)
{
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    struct dns_key *key =
        dns_key_make((const uint8_t *)"\7example\3com", DNS_ALG_ECDSAP256, DNS_KEY_KSK, &err);
    const struct dns_keyset keys = {
        .step = 1, .ttl_s = 60, .count = 1, .keys = {{key, true, true, true, true}}};
    *w = (struct signed_world){.f = f, .keys = dns_keyset_new(&keys, &err)};
    dns_key_unref(key);
    w->compiled = gtm_compile(intent, f->db, NULL, &diags);
    if (!w->compiled)
        gtm_diags_print(&diags, stderr);
    assert_non_null(w->compiled);
    gtm_states_free(f->states);
    f->states = gtm_states_new(intent);
    gtm_touched_fini(&f->touched);
    assert_int_equal(gtm_touched_init(&f->touched, intent->pools_count), 0);
    assert_int_equal(gtm_publisher_install(f->pub, w->compiled, f->states, &err), 0);
    w->ahead = gtm_compiled_variants(w->compiled, 0, &err);
    assert_non_null(w->ahead);
    const struct dns_chain_spec spec = {
        .zone = gtm_compiled_zone(w->compiled, 0), .variants = w->ahead, .keys = w->keys};
    w->chain = dns_chain_new(&spec, NULL, &diags);
    assert_non_null(w->chain);
    gtm_diags_fini(&diags);
    sign(w, NULL);
}

void signed_end(struct signed_world *w)
{
    dns_signed_unref(w->signed_);
    dns_chain_unref(w->chain);
    dns_variants_unref(w->ahead);
    dns_keyset_unref(w->keys);
    gtm_compiled_unref(w->compiled);
}

size_t signed_catch_up(struct signed_world *w)
{
    struct dns_variants *drawn = sets_drawn(w->f->view, 0);
    size_t made = sign(w, drawn);
    dns_variants_unref(drawn);
    return made;
}

struct dns_view *signed_view(const struct signed_world *w)
{
    struct dns_view_zone zone = w->f->view->zones[0];
    struct gtm_error err = {0};
    zone.signed_ = w->signed_;
    struct dns_view *view = dns_view_new(&zone, 1, NULL, 1, &err);
    assert_non_null(view);
    return view;
}

static ldns_rr *key_record(const struct signed_world *w)
{
    const struct dns_key_info *key = dns_key_info(w->keys->keys[0].key);
    uint8_t wire[32 + DNS_KEY_RDATA_MAX] = "\7example\3com\0\0\x30\0\1\0\0\0\1";
    ldns_rr *rr = NULL;
    size_t at = 0;
    dns_put16(wire + 21, key->rdata_len);
    memcpy(wire + 23, key->rdata, key->rdata_len);
    assert_int_equal(ldns_wire2rr(&rr, wire, 23u + key->rdata_len, &at, LDNS_SECTION_ANSWER), 0);
    return rr;
}

size_t signed_verify(const struct signed_world *w, const struct answered *a, int section)
{
    ldns_rr *key = key_record(w);
    ldns_pkt *packet = NULL;
    size_t good = 0;
    assert_int_equal(ldns_wire2pkt(&packet, a->packet, a->len), LDNS_STATUS_OK);
    const ldns_rr_list *all = section ? ldns_pkt_additional(packet) : ldns_pkt_answer(packet);
    for (size_t i = 0; i < ldns_rr_list_rr_count(all); i++) {
        ldns_rr *sig = ldns_rr_list_rr(all, i);
        if (ldns_rr_get_type(sig) != LDNS_RR_TYPE_RRSIG)
            continue;
        ldns_rr_list *set = ldns_pkt_rr_list_by_name_and_type(
            packet, ldns_rr_owner(sig), ldns_rdf2rr_type(ldns_rr_rrsig_typecovered(sig)),
            section ? LDNS_SECTION_ADDITIONAL : LDNS_SECTION_ANSWER);
        assert_int_equal(ldns_verify_rrsig(set, sig, key), LDNS_STATUS_OK);
        ldns_rr_list_deep_free(set);
        good++;
    }
    ldns_pkt_free(packet);
    ldns_rr_free(key);
    return good;
}
