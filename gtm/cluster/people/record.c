/* SPDX-License-Identifier: Apache-2.0
 *
 * A person's record. See people.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/renewal.h"
#include "gtm/base/tls.h"
#include "gtm/cluster/people/people.h"

#include <stdio.h>
#include <string.h>

#define COPY(to, json, key) snprintf(to, sizeof(to), "%s", gtm_json_str(json, key, ""))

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

static enum gtm_user_role role_of(const char *word)
{
    enum gtm_user_role role = GTM_USER_ROLE_COUNT - 1;
    while (role > GTM_USER_VIEWER && strcmp(gtm_user_role_word(role), word) != 0)
        role--;
    return role;
}

void gtm_access_parse(const struct gtm_json *json, struct gtm_access *ret)
{
    *ret = (struct gtm_access){.added_ms = gtm_json_i64(json, "added_ms", 0),
                               .revoked_ms = gtm_json_i64(json, "revoked_ms", 0),
                               .issued_after_ms = gtm_json_i64(json, "issued_after_ms", 0)};
    COPY(ret->name, json, "name");
    COPY(ret->added_by, json, "added_by");
    COPY(ret->former_role, json, "former_role");
    COPY(ret->revoked_by, json, "revoked_by");
    for (const struct gtm_json *one = gtm_json_first(gtm_json_get(json, "certificates"));
         one && ret->count < GTM_PEOPLE_CERTS_MAX; one = gtm_json_next(one)) {
        struct gtm_listed_cert *cert = &ret->certs[ret->count++];
        COPY(cert->fingerprint, one, "fingerprint");
        COPY(cert->replaces, one, "replaces");
        cert->role = role_of(gtm_json_str(one, "role", ""));
        cert->expires_ms = gtm_json_i64(one, "expires_ms", 0);
        cert->from_ca = gtm_json_bool(one, "from_ca", false);
        cert->invitation = gtm_json_bool(one, "invitation", false);
    }
}

struct gtm_json *gtm_access_print(const struct gtm_access *person)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", 1);
    gtm_json_add_str(json, "name", person->name);
    gtm_json_add_i64(json, "added_ms", person->added_ms);
    gtm_json_add_str(json, "added_by", person->added_by);
    gtm_json_add_i64(json, "issued_after_ms", person->issued_after_ms);
    if (person->former_role[0] && person->count == 0)
        gtm_json_add_str(json, "former_role", person->former_role);
    if (person->revoked_ms) {
        gtm_json_add_i64(json, "revoked_ms", person->revoked_ms);
        gtm_json_add_str(json, "revoked_by", person->revoked_by);
    }
    struct gtm_json *list = gtm_json_add_array(json, "certificates");
    for (const struct gtm_listed_cert *cert = person->certs; cert < person->certs + person->count;
         cert++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "fingerprint", cert->fingerprint);
        gtm_json_add_str(one, "replaces", cert->replaces);
        gtm_json_add_str(one, "role", gtm_user_role_word(cert->role));
        gtm_json_add_i64(one, "expires_ms", cert->expires_ms);
        gtm_json_add_bool(one, "from_ca", cert->from_ca);
        gtm_json_add_bool(one, "invitation", cert->invitation);
    }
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
