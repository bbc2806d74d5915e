/* SPDX-License-Identifier: Apache-2.0
 *
 * A person's record. See people.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/renewal.h"
#include "gtm/base/tls.h"
#include "gtm/cluster/people/people.h"
#include "gtm/model/codec.h"

#include <string.h>

bool gtm_access_describe(const X509 *cert, struct gtm_listed_cert *ret, struct gtm_identity *ret_id)
{
    char uri[GTM_TLS_URI_MAX];
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    if (!cert || gtm_tls_cert_uri(cert, uri, NULL) != GTM_OK ||
        gtm_identity_parse(uri, ret_id, &(struct gtm_error){0}) != GTM_OK ||
        ret_id->kind != GTM_IDENTITY_USER || X509_digest(cert, EVP_sha256(), digest, &len) != 1)
        return false;
    struct gtm_validity validity = gtm_validity_of(cert);
    *ret = (struct gtm_listed_cert){
        .role = ret_id->role, .from_ms = validity.from_ms, .expires_ms = validity.until_ms};
    gtm_hex(digest, len, ret->fingerprint);
    return true;
}

static const struct gtm_codec_field cert_fields[] = {
    {GTM_CODEC(gtm_listed_cert, fingerprint, gtm_codec_text), .lenient = true, .always = true},
    {GTM_CODEC(gtm_listed_cert, replaces, gtm_codec_text), .lenient = true, .always = true},
    {GTM_CODEC_WORD(gtm_listed_cert, role, gtm_user_role_words), .lenient = true, .always = true},
    {GTM_CODEC(gtm_listed_cert, expires_ms, gtm_codec_integer), .lenient = true, .always = true},
    {GTM_CODEC(gtm_listed_cert, from_ca, gtm_codec_bool), .lenient = true, .always = true},
    {GTM_CODEC(gtm_listed_cert, invitation, gtm_codec_bool), .lenient = true, .always = true},
    {0},
};

/* All are lenient, so that damage to one member does not undo a revocation. */
static const struct gtm_codec_field person_fields[] = {
    {GTM_CODEC(gtm_access, name, gtm_codec_text), .lenient = true, .always = true},
    {GTM_CODEC(gtm_access, added_ms, gtm_codec_integer), .lenient = true, .always = true},
    {GTM_CODEC(gtm_access, added_by, gtm_codec_text), .lenient = true, .always = true},
    {GTM_CODEC(gtm_access, issued_after_ms, gtm_codec_integer), .lenient = true, .always = true},
    {GTM_CODEC(gtm_access, former_role, gtm_codec_text), .lenient = true},
    {GTM_CODEC(gtm_access, revoked_ms, gtm_codec_integer), .lenient = true},
    {GTM_CODEC(gtm_access, revoked_by, gtm_codec_text), .lenient = true},
    {GTM_CODEC_LIST_AS("certificates", gtm_access, certs, count, cert_fields), .lenient = true,
     .always = true},
    {0},
};

void gtm_access_parse(const struct gtm_json *json, struct gtm_access *ret)
{
    *ret = (struct gtm_access){0};
    (void)!gtm_codec_read(json, person_fields, ret, NULL, NULL);
}

struct gtm_json *gtm_access_print(const struct gtm_access *person)
{
    struct gtm_json *json = gtm_codec_document();
    gtm_codec_add(json, person_fields, person, NULL);
    if (person->count > 0)
        gtm_json_without(json, "former_role");
    if (!person->revoked_ms)
        gtm_json_without(json, "revoked_by");
    return json;
}

const struct gtm_listed_cert *gtm_access_find(const struct gtm_access *person,
                                              const char *fingerprint)
{
    for (size_t i = 0; i < person->count; i++)
        if (strcmp(person->certs[i].fingerprint, fingerprint) == 0)
            return &person->certs[i];
    return NULL;
}

static void drop(struct gtm_access *person, const struct gtm_listed_cert *cert)
{
    size_t at = (size_t)(cert - person->certs);
    memmove(&person->certs[at], cert + 1, (--person->count - at) * sizeof(*cert));
}

bool gtm_access_add(struct gtm_access *person, const struct gtm_listed_cert *cert, int64_t now_ms)
{
    const struct gtm_listed_cert *first = NULL;
    for (size_t i = person->count; i-- > 0;) {
        const struct gtm_listed_cert *old = &person->certs[i];
        if (old->expires_ms <= now_ms || strcmp(old->fingerprint, cert->fingerprint) == 0 ||
            (cert->replaces[0] && strcmp(old->replaces, cert->replaces) == 0))
            drop(person, old);
    }
    for (const struct gtm_listed_cert *old = person->certs; old < person->certs + person->count;
         old++)
        if (old->from_ca && (!first || old->expires_ms < first->expires_ms))
            first = old;
    if (person->count == GTM_PEOPLE_CERTS_MAX && first)
        drop(person, first);
    if (person->count == GTM_PEOPLE_CERTS_MAX)
        return false;
    person->certs[person->count++] = *cert;
    return true;
}

bool gtm_access_use(struct gtm_access *person, const struct gtm_listed_cert *cert, int64_t now_ms)
{
    const struct gtm_listed_cert *listed = gtm_access_find(person, cert->fingerprint);
    if (!listed) {
        struct gtm_listed_cert seen = *cert;
        seen.from_ca = true;
        /* More certificates in use than fit would push each other out for ever. */
        for (size_t i = person->count; i-- > 0;)
            if (person->certs[i].expires_ms <= now_ms)
                drop(person, &person->certs[i]);
        return person->count < GTM_PEOPLE_CERTS_MAX && gtm_access_add(person, &seen, now_ms);
    }
    if (!listed->replaces[0])
        return false;
    const struct gtm_listed_cert *old = gtm_access_find(person, listed->replaces);
    person->certs[listed - person->certs].replaces[0] = 0;
    if (old && !old->from_ca) /* only the CA or a revocation can end one of the CA's */
        drop(person, old);
    return true;
}

bool gtm_access_is_admin(const struct gtm_access *person, int64_t now_ms)
{
    for (const struct gtm_listed_cert *cert = person->certs; cert < person->certs + person->count;
         cert++)
        if (cert->role >= GTM_USER_ADMIN && !cert->invitation && cert->expires_ms > now_ms)
            return !person->revoked_ms;
    return false;
}
