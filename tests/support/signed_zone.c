/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/support/signed_zone.h"

#include "dns/sign/sign.h"
#include "tests/support/must.h"

#include <ldns/ldns.h>
#include <stdio.h>
#include <string.h>

const struct dns_keyset *signed_keys(const char *origin, enum dns_algorithm algorithm)
{
    struct gtm_error err = {0};
    uint8_t name[DNS_NAME_MAX];
    size_t len;

    must(dns_name_parse(origin, strlen(origin), NULL, name, &len, &err) == 0, err.text);
    struct dns_key *key = dns_key_make(name, algorithm, DNS_KEY_KSK, &err);
    must(key != NULL, err.text);
    struct dns_keyset what = {
        .step = 1, .ttl_s = 3600, .count = 1, .keys = {{key, true, true, true, true}}};
    const struct dns_keyset *keys = dns_keyset_new(&what, &err);
    must(keys != NULL, err.text);
    dns_key_unref(key);
    return keys;
}

struct dns_view *signed_zone_view(const struct dns_chain_spec *spec, struct dns_steer *const *slots)
{
    return signed_zone_view_with(spec, slots, NULL);
}

struct dns_view *signed_zone_view_with(const struct dns_chain_spec *spec,
                                       struct dns_steer *const *slots,
                                       struct dns_settings *settings)
{
    struct gtm_diags diags = {0};
    struct gtm_error err = {0};
    struct dns_sign_report report;
    struct dns_chain *chain = dns_chain_new(spec, NULL, &diags);

    if (chain == NULL)
        gtm_diags_print(&diags, stderr);
    gtm_diags_fini(&diags);
    must(chain != NULL, "no chain");
    struct dns_sign_spec sign = {
        .chain = chain, .keys = spec->keys, .ahead = spec->variants, .now_s = spec->now_s};
    struct dns_view_zone zone = {
        .zone = spec->zone, .slots = slots, .signed_ = dns_sign(&sign, &report, &err)};
    must(zone.signed_ != NULL, err.text);
    struct dns_view *view = dns_view_new(&zone, 1, settings, 1, &err);
    must(view != NULL, err.text);
    dns_signed_unref(zone.signed_);
    dns_chain_unref(chain);
    return view;
}

static void publish(ldns_dnssec_zone *zone, const struct dns_key *key)
{
    struct gtm_buf text = {0};
    ldns_rr *rr = NULL;

    dns_key_public_text(key, &text);
    FILE *in = fmemopen(text.data, text.len, "r");
    while (!feof(in) && ldns_rr_new_frm_fp(&rr, in, NULL, NULL, NULL) != LDNS_STATUS_OK)
        rr = NULL; /* a comment */
    must(rr != NULL, "ldns cannot read the DNSKEY");
    ldns_rr_set_ttl(rr, 3600);
    must(ldns_dnssec_zone_add_rr(zone, rr) == LDNS_STATUS_OK, "ldns does not take the DNSKEY");
    fclose(in);
    gtm_buf_fini(&text);
}

static ldns_key_list *secret_of(const struct signed_by *how, const ldns_rdf *origin)
{
    struct gtm_buf text = {0};
    ldns_key_list *list = ldns_key_list_new();
    ldns_key *key = NULL;

    must(dns_key_private_text(how->key, &text), "the key has no secret");
    FILE *in = fmemopen(text.data, text.len, "r");
    must(ldns_key_new_frm_fp(&key, in) == LDNS_STATUS_OK, "ldns cannot read the secret");
    fclose(in);
    gtm_buf_fini(&text);
    ldns_key_set_pubkey_owner(key, ldns_rdf_clone(origin));
    ldns_key_set_flags(key, dns_key_info(how->key)->flags);
    ldns_key_set_keytag(key, dns_key_info(how->key)->tag);
    ldns_key_set_inception(key, (uint32_t)how->from_s);
    ldns_key_set_expiration(key, (uint32_t)how->until_s);
    ldns_key_list_push_key(list, key);
    return list;
}

char *signed_by_ldns(const char *origin, const char *text, const struct signed_by *how)
{
    ldns_rdf *top = ldns_dname_new_frm_str(origin);
    ldns_key_list *keys = secret_of(how, top);
    ldns_rr_list *made = ldns_rr_list_new();
    ldns_dnssec_zone *zone = NULL;
    FILE *in = fmemopen((void *)(uintptr_t)text, strlen(text), "r");
    char *out = NULL;
    size_t len;

    ldns_status status = ldns_dnssec_zone_new_frm_fp(&zone, in, top, 60, LDNS_RR_CLASS_IN);
    fclose(in);
    must(status == LDNS_STATUS_OK, ldns_get_errorstr_by_id(status));
    publish(zone, how->key);
    if (how->also != NULL)
        publish(zone, how->also);
    if (how->nsec3)
        status = ldns_dnssec_zone_sign_nsec3(
            zone, made, keys, ldns_dnssec_default_replace_signatures, NULL, 1, how->opt_out,
            how->iterations, (uint8_t)(how->salt != NULL ? strlen(how->salt) : 0),
            (uint8_t *)(uintptr_t)how->salt);
    else
        status =
            ldns_dnssec_zone_sign(zone, made, keys, ldns_dnssec_default_replace_signatures, NULL);
    must(status == LDNS_STATUS_OK, ldns_get_errorstr_by_id(status));
    FILE *print = open_memstream(&out, &len);
    ldns_dnssec_zone_print_fmt(print, ldns_output_format_nocomments, zone);
    fclose(print);
    ldns_dnssec_zone_deep_free(zone);
    ldns_rr_list_free(made);
    ldns_key_list_free(keys);
    ldns_rdf_deep_free(top);
    return out;
}
