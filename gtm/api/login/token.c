/* SPDX-License-Identifier: Apache-2.0
 *
 * See token.h.
 */
#include "gtm/api/login/token.h"

#include "gtm/base/json.h"
#include "gtm/base/mem.h"

#include <cjose/cjose.h>
#include <ctype.h>
#include <openssl/err.h>
#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_MARKS   "-_.@+'|"
#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 8192
#define EXPONENT_MAX 8 /* characters; a long exponent makes each check slow */
#define TRIES_MAX    4 /* keys that one token is tried with */
#define SECONDS_MAX  1e11

/* The algorithms that are accepted. "none" and those with a shared secret are not among them. */
static const struct algorithm {
    const char *name, *curve; /* the curve is "" for RSA */
} algorithms[] = {
    {"RS256", ""}, {"RS384", ""},      {"RS512", ""},      {"PS256", ""},      {"PS384", ""},
    {"PS512", ""}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"},
};

struct login_keys {
    struct gtm_json *set;
    struct key {
        const struct gtm_json *members; /* in set */
        const char *curve;
        cjose_jwk_t *jwk;
    } list[LOGIN_KEYS_MAX];
    size_t count;
};

/* The length of the base64url text at the start, or 0 if it is not well-formed. Nothing else may
 * reach cjose: version 0.6.2.1 aborts the process on misplaced padding. */
static size_t encoded_len(const char *text)
{
    size_t len = strspn(text, ALPHANUMERIC "-_");
    return len % 4 == 1 ? 0 : len;
}

/* --- keys --- */

/* Some providers pad these numbers, although RFC 7515 forbids it. */
static bool copy_number(struct gtm_json *to, const struct gtm_json *from, const char *name)
{
    const char *text = gtm_json_str(from, name, "");
    size_t len = encoded_len(text);
    char *bare = len && !text[len + strspn(text + len, "=")] ? gtm_strndup(text, len) : NULL;
    bool copied = bare != NULL;
    gtm_json_add_str(to, name, bare);
    gtm_free(bare);
    return copied;
}

/* Only the public members are handed to cjose. NULL: the key cannot be used. */
static cjose_jwk_t *import_key(const struct gtm_json *members, const char *curve)
{
    struct gtm_json *public = gtm_json_object();
    gtm_json_add_str(public, "kty", curve[0] ? "EC" : "RSA");
    gtm_json_add_str(public, "crv", curve);
    bool whole = curve[0]
                     ? copy_number(public, members, "x") && copy_number(public, members, "y")
                     : copy_number(public, members, "n") && copy_number(public, members, "e") &&
                           strlen(gtm_json_str(public, "e", "")) <= EXPONENT_MAX;
    char *text = whole ? gtm_json_print(public, false) : NULL;
    cjose_jwk_t *jwk = text ? cjose_jwk_import(text, strlen(text), NULL) : NULL;
    size_t bits = jwk ? cjose_jwk_get_keysize(jwk, NULL) : 0;
    gtm_free(text);
    gtm_json_free(public);
    if (!jwk || curve[0] || (bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX))
        return jwk;
    cjose_jwk_release(jwk);
    return NULL;
}

static void add_key(struct login_keys *keys, const struct gtm_json *members)
{
    const char *type = gtm_json_str(members, "kty", "");
    const char *curve = strcmp(type, "EC") == 0 ? gtm_json_str(members, "crv", "") : "";
    const struct gtm_json *operations = gtm_json_get(members, "key_ops");
    if ((!curve[0] && strcmp(type, "RSA") != 0) ||
        strcmp(gtm_json_str(members, "use", "sig"), "sig") != 0 ||
        (operations && !gtm_oidc_lists(operations, "verify")))
        return;
    cjose_jwk_t *jwk = import_key(members, curve);
    if (jwk)
        keys->list[keys->count++] = (struct key){members, curve, jwk};
}

struct login_keys *login_keys_parse(const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_json *set = gtm_json_parse(text, len, NULL);
    const struct gtm_json *all = gtm_json_get(set, "keys");
    bool is_set = gtm_json_type(all) == GTM_JSON_ARRAY;
    struct login_keys *keys = is_set ? gtm_calloc(1, sizeof(*keys)) : NULL;
    if (!keys) {
        gtm_json_free(set);
        gtm_error_set(err, is_set ? GTM_ENOMEM : GTM_EPARSE, "%s",
                      is_set ? "out of memory" : "the answer is not a JSON Web Key Set");
        return NULL;
    }
    keys->set = set;
    for (const struct gtm_json *one = gtm_json_first(all); one && keys->count < LOGIN_KEYS_MAX;
         one = gtm_json_next(one))
        add_key(keys, one);
    ERR_clear_error(); /* the thread's TLS connections would take these errors for theirs */
    return keys;
}

size_t login_keys_count(const struct login_keys *keys)
{
    return keys ? keys->count : 0;
}

void login_keys_free(struct login_keys *keys)
{
    if (!keys)
        return;
    for (size_t i = 0; i < keys->count; i++)
        cjose_jwk_release(keys->list[i].jwk);
    gtm_json_free(keys->set);
    gtm_free(keys);
}

/* --- the signature --- */

static bool has_three_parts(const char *token)
{
    for (unsigned part = 0; part < 3; part++) {
        size_t len = encoded_len(token);
        if (!len || token[len] != (part < 2 ? '.' : '\0'))
            return false;
        token += len + 1;
    }
    return true;
}

/* The JSON object in the part of a token that starts there, or NULL. */
static struct gtm_json *decode(const char *part)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (!cjose_base64url_decode(part, encoded_len(part), &bytes, &len, NULL))
        return NULL;
    struct gtm_json *object = gtm_json_parse((const char *)bytes, len, NULL);
    cjose_get_dealloc()(bytes);
    if (gtm_json_type(object) == GTM_JSON_OBJECT)
        return object;
    gtm_json_free(object);
    return NULL;
}

static bool fits(const struct key *key, const struct algorithm *algorithm, const char *id)
{
    return strcmp(key->curve, algorithm->curve) == 0 &&
           strcmp(gtm_json_str(key->members, "alg", algorithm->name), algorithm->name) == 0 &&
           (!id || strcmp(gtm_json_str(key->members, "kid", id), id) == 0);
}

static bool is_signed(const struct login_keys *keys, const char *token,
                      const struct algorithm *algorithm, const char *id)
{
    cjose_jws_t *jws = cjose_jws_import(token, strlen(token), NULL);
    bool good = false;
    for (size_t i = 0, tries = 0; jws && !good && i < login_keys_count(keys); i++)
        good = fits(&keys->list[i], algorithm, id) && tries++ < TRIES_MAX &&
               cjose_jws_verify(jws, keys->list[i].jwk, NULL);
    cjose_jws_release(jws);
    ERR_clear_error();
    return good;
}

/* Keys and addresses of keys in the header (jwk, jku, x5c, x5u) are never looked at. */
static int check_signature(const struct login_keys *keys, const char *token,
                           const struct gtm_json *header, struct gtm_error *err)
{
    const char *name = gtm_json_str(header, "alg", ""), *type = gtm_json_str(header, "typ", "");
    const struct algorithm *algorithm = NULL;
    for (size_t i = 0; i < sizeof(algorithms) / sizeof(algorithms[0]); i++)
        if (strcmp(algorithms[i].name, name) == 0)
            algorithm = &algorithms[i];
    if (!algorithm)
        return gtm_error_set(err, GTM_EPARSE,
                             "the ID token's algorithm %.16s is not accepted: let the provider "
                             "sign with RS256, PS256 or ES256",
                             name);
    if (gtm_json_get(header, "crit"))
        return gtm_error_set(err, GTM_EPARSE, "the ID token needs an extension that gtm lacks");
    if (strcasestr(type, "at+jwt") || strcasestr(type, "logout+jwt"))
        return gtm_error_set(err, GTM_EPARSE, "the token has the type %.32s, and is no ID token",
                             type);
    if (!is_signed(keys, token, algorithm, gtm_json_str(header, "kid", NULL)))
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "the ID token is not signed with a key that the provider publishes");
    return GTM_OK;
}

/* --- the claims --- */

/* Unix time in ms; 0 if the claim is missing or is no time. */
static int64_t time_of(const struct gtm_json *claims, const char *name)
{
    double seconds = gtm_json_num(claims, name, 0);
    return seconds > 0 && seconds < SECONDS_MAX ? (int64_t)(seconds * 1000) : 0;
}

static int check_times(const struct gtm_json *claims, int64_t now_ms, int64_t *ret_ends_ms,
                       struct gtm_error *err)
{
    int64_t issued_ms = time_of(claims, "iat"), ends_ms = time_of(claims, "exp");
    int64_t from_ms = time_of(claims, "nbf");
    if (!issued_ms || !ends_ms || (!from_ms && gtm_json_num(claims, "nbf", 0) > 0))
        return gtm_error_set(err, GTM_EPARSE, "the ID token does not say when it is valid");
    from_ms = from_ms > issued_ms ? from_ms : issued_ms;
    if (ends_ms > issued_ms + LOGIN_TOKEN_LIFE_MS)
        ends_ms = issued_ms + LOGIN_TOKEN_LIFE_MS;
    if (from_ms > now_ms + GTM_OIDC_SKEW_MS)
        return gtm_error_set(err, GTM_EPARSE,
                             "the ID token becomes valid only in %lld s: check the clocks of this "
                             "node and of the provider",
                             (long long)(from_ms - now_ms) / 1000);
    if (ends_ms + GTM_OIDC_SKEW_MS <= now_ms)
        return gtm_error_set(err, GTM_EPARSE,
                             "the ID token expired %lld s ago by this node's clock",
                             (long long)(now_ms - ends_ms) / 1000);
    *ret_ends_ms = ends_ms;
    return GTM_OK;
}

/* Google documents a second spelling of its issuer. */
static bool is_issuer(const char *named, const char *issuer)
{
    return strcmp(named, issuer) == 0 || (strcmp(issuer, "https://accounts.google.com") == 0 &&
                                          strcmp(named, "accounts.google.com") == 0);
}

static int check_parties(const struct gtm_json *claims, const struct login_expect *expect,
                         struct gtm_error *err)
{
    const struct gtm_json *audience = gtm_json_get(claims, "aud");
    bool several = gtm_json_type(audience) == GTM_JSON_ARRAY && gtm_json_count(audience) > 1;
    const char *subject = gtm_json_str(claims, "sub", "");
    if (!is_issuer(gtm_json_str(claims, "iss", ""), expect->oidc->issuer))
        return gtm_error_set(err, GTM_EPARSE, "the ID token's issuer is %.150s, not %.150s",
                             gtm_json_str(claims, "iss", "missing"), expect->oidc->issuer);
    if (!gtm_oidc_lists(audience, expect->client_id) ||
        ((several || gtm_json_get(claims, "azp")) &&
         !gtm_json_is(claims, "azp", expect->client_id)))
        return gtm_error_set(err, GTM_EPARSE, "the ID token was not issued to the client %.256s",
                             expect->client_id);
    if (!subject[0])
        return gtm_error_set(err, GTM_EPARSE, "the ID token has no subject");
    /* Core 5.3.2. */
    if (expect->userinfo && !gtm_json_is(expect->userinfo, "sub", subject))
        return gtm_error_set(err, GTM_EPARSE,
                             "UserInfo describes another person than the ID token");
    if (expect->nonce && !gtm_json_is(claims, "nonce", expect->nonce))
        return gtm_error_set(err, GTM_EPARSE,
                             "the ID token's nonce belongs to another login: log in again");
    return GTM_OK;
}

static const struct gtm_json *claim(const struct gtm_json *claims, const char *name)
{
    return name[0] == '/' ? gtm_json_pointer(claims, name) : gtm_json_get(claims, name);
}

/* Amazon Cognito sends this claim as text. */
static bool is_unverified(const struct gtm_json *claims)
{
    const struct gtm_json *verified = gtm_json_get(claims, "email_verified");
    return verified && !gtm_json_as_bool(verified, false) && !gtm_oidc_lists(verified, "true");
}

/* A name has no slash and no blank, so it cannot pass for "node/NAME" or "uid 0". It is never cut,
 * because two people could then have the same one. */
static int take_name(const struct gtm_json *claims, const char *from, char out[GTM_NAME_MAX + 1],
                     struct gtm_error *err)
{
    const char *name = gtm_json_as_str(claim(claims, from));
    bool is_email = strcmp(from, "email") == 0;
    if (!name)
        return gtm_error_set(err, GTM_EDENIED,
                             "the ID token has no claim %.256s: add it at the provider, or name "
                             "another claim in oidc.name_claim",
                             from);
    size_t len = strlen(name);
    if (!len || len > GTM_NAME_MAX || strspn(name, ALPHANUMERIC NAME_MARKS) != len ||
        strchr(NAME_MARKS, name[0]) || (is_email && !strchr(name, '@')))
        return gtm_error_set(err, GTM_EDENIED,
                             "the claim %.256s cannot be used as a name, which has up to %d "
                             "letters, digits and " NAME_MARKS
                             " characters: name another claim in oidc.name_claim",
                             from, GTM_NAME_MAX);
    memcpy(out, name, len + 1);
    for (size_t i = 0; is_email && i < len; i++)
        out[i] = (char)tolower((unsigned char)out[i]);
    return GTM_OK;
}

/* The token wins over UserInfo, which may be NULL. */
static const struct gtm_json *source_of(const struct gtm_json *claims,
                                        const struct gtm_json *userinfo, const char *name)
{
    return userinfo && !claim(claims, name) ? userinfo : claims;
}

static int take_person(const struct gtm_json *claims, const struct login_expect *expect,
                       struct gtm_person *ret, struct gtm_error *err)
{
    const struct gtm_node_oidc *oidc = expect->oidc;
    const struct gtm_json *info = expect->userinfo;
    const struct gtm_json *named_by = source_of(claims, info, oidc->name_claim);
    const struct gtm_json *groups =
        claim(source_of(claims, info, oidc->groups_claim), oidc->groups_claim);
    const struct gtm_json *email = gtm_json_get(source_of(claims, info, "email"), "email");
    if (gtm_json_as_str(email) && (is_unverified(claims) || is_unverified(info)) &&
        (email == groups || email == claim(named_by, oidc->name_claim)))
        return gtm_error_set(err, GTM_EDENIED,
                             "the provider has not verified the address %.100s: verify it there",
                             gtm_json_as_str(email));
    int rc = take_name(named_by, oidc->name_claim, ret->name, err);
    if (rc != GTM_OK || gtm_oidc_grant(oidc, groups, ret))
        return rc;
    /* Core 5.6.2. Entra ID does this for a person who is in more than 200 groups. */
    if (!groups && gtm_json_get(gtm_json_get(claims, "_claim_names"), oidc->groups_claim))
        return gtm_error_set(err, GTM_EDENIED,
                             "%s has no role, because the provider has left the groups out of the "
                             "ID token, as it does when there are too many: let it send only the "
                             "groups that are assigned to gtm",
                             ret->name);
    if (!groups)
        return gtm_error_set(err, GTM_EDENIED,
                             "%s has no role, because the ID token has no claim %.256s: add it to "
                             "the ID token at the provider, or set oidc.groups_claim",
                             ret->name, oidc->groups_claim);
    char *listed = gtm_json_print(groups, false);
    gtm_error_set(err, GTM_EDENIED,
                  "%s has no role, because oidc.roles in the node file has none of these groups: "
                  "%.300s",
                  ret->name, listed ? listed : "");
    gtm_free(listed);
    return GTM_EDENIED;
}

int login_token_check(const struct login_keys *keys, const char *token,
                      const struct login_expect *expect, struct gtm_person *ret,
                      struct gtm_error *err)
{
    *ret = (struct gtm_person){0};
    if (strlen(token) > LOGIN_TOKEN_MAX)
        return gtm_error_set(err, GTM_EPARSE,
                             "the ID token is longer than %d bytes: let the provider send only the "
                             "groups that gtm needs",
                             LOGIN_TOKEN_MAX);
    struct gtm_json *header = has_three_parts(token) ? decode(token) : NULL;
    struct gtm_json *claims = header ? decode(strchr(token, '.') + 1) : NULL;
    int rc = claims ? check_signature(keys, token, header, err)
                    : gtm_error_set(err, GTM_EPARSE, "the token is not a signed JSON Web Token");
    if (rc == GTM_OK)
        rc = check_parties(claims, expect, err);
    if (rc == GTM_OK)
        rc = check_times(claims, expect->now_ms, &ret->ends_ms, err);
    if (rc == GTM_OK)
        rc = take_person(claims, expect, ret, err);
    gtm_json_free(claims);
    gtm_json_free(header);
    return rc;
}
