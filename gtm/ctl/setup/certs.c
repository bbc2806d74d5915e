/* SPDX-License-Identifier: Apache-2.0
 *
 * See certs_int.h.
 */
#include "gtm/base/clock.h"
#include "gtm/base/hex.h"
#include "gtm/base/rand.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/setup/certs_int.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define BACKDATE_MS 300000
#define SERIAL_BITS 127
#define HOST_CA     "gtm host CA" /* its whole subject */

X509 *setup__read_cert(const char *pem)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    X509 *cert = in != NULL ? PEM_read_bio_X509(in, NULL, NULL, NULL) : NULL;

    BIO_free(in);
    return cert;
}

static EVP_PKEY *read_key(const char *pem)
{
    char no_passphrase[] = ""; /* or OpenSSL would ask on the terminal */
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = in != NULL ? PEM_read_bio_PrivateKey(in, NULL, NULL, no_passphrase) : NULL;

    BIO_free(in);
    return key;
}

/* Frees out. */
static const char *text_of(struct setup_plan *plan, BIO *out, bool written)
{
    char *data = NULL;
    long len = written ? BIO_get_mem_data(out, &data) : 0;
    const char *text = len > 0 ? setup_text(plan, "%.*s", (int)len, data) : "";

    plan->failed |= len <= 0;
    BIO_free(out);
    return text;
}

/* Frees key. */
static const char *print_key(struct setup_plan *plan, EVP_PKEY *key)
{
    BIO *out = BIO_new(BIO_s_mem());
    bool written =
        key != NULL && out != NULL && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);

    EVP_PKEY_free(key);
    return text_of(plan, out, written);
}

const char *setup__new_key(struct setup_plan *plan)
{
    return print_key(plan, EVP_EC_gen("P-256"));
}

const char *setup__unlock_key(struct setup_plan *plan, const char *pem)
{
    if (strstr(pem, "ENCRYPTED") == NULL)
        return pem;
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = in != NULL ? PEM_read_bio_PrivateKey(in, NULL, NULL, NULL) : NULL;

    BIO_free(in);
    return key != NULL ? print_key(plan, key) : pem;
}

const char *setup__random_hex(struct setup_plan *plan, size_t bytes)
{
    uint8_t octets[32];
    char hex[2 * sizeof(octets) + 1] = "";

    if (bytes <= sizeof(octets) && gtm_rand_secure(octets, bytes) == GTM_OK)
        gtm_hex(octets, bytes, hex);
    else
        plan->failed = true;
    return setup_text(plan, "%s", hex);
}

static bool add_name(X509 *cert, const char *field, const char *value)
{
    return X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), field, MBSTRING_UTF8,
                                      (const unsigned char *)value, -1, -1, 0) == 1;
}

static bool add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx = {0};

    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    bool ok = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return ok;
}

/* Completes a certificate that has its subject and its purpose, and signs it. */
static bool finish(X509 *cert, EVP_PKEY *key, X509 *issuer, EVP_PKEY *issuer_key,
                   struct gtm_validity validity)
{
    BIGNUM *serial = BN_new();
    bool ok =
        serial != NULL && BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) != NULL &&
        X509_set_version(cert, X509_VERSION_3) &&
        X509_set_issuer_name(cert, X509_get_subject_name(issuer)) &&
        ASN1_TIME_set(X509_getm_notBefore(cert), (time_t)(validity.from_ms / 1000)) != NULL &&
        ASN1_TIME_set(X509_getm_notAfter(cert), (time_t)(validity.until_ms / 1000)) != NULL &&
        X509_set_pubkey(cert, key) &&
        add_extension(cert, issuer, NID_subject_key_identifier, "hash") &&
        (issuer == cert || add_extension(cert, issuer, NID_authority_key_identifier, "keyid")) &&
        X509_sign(cert, issuer_key, EVP_sha256()) > 0;

    BN_free(serial);
    return ok;
}

/* Frees cert. */
static const char *print_cert(struct setup_plan *plan, X509 *cert, bool made)
{
    BIO *out = BIO_new(BIO_s_mem());
    bool written = made && out != NULL && PEM_write_bio_X509(out, cert);

    X509_free(cert);
    return text_of(plan, out, written);
}

struct gtm_validity setup__from_now(int64_t lasts_ms)
{
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());

    return (struct gtm_validity){now_ms - BACKDATE_MS, now_ms + lasts_ms};
}

const char *setup__new_ca(struct setup_plan *plan, const char *cluster, const char *key)
{
    return setup__new_ca_for(plan, cluster, key, 10 * SETUP_YEAR_MS);
}

const char *setup__new_ca_for(struct setup_plan *plan, const char *cluster, const char *key,
                              int64_t lasts_ms)
{
    EVP_PKEY *own = read_key(key);

    if (own == NULL)
        return NULL;
    X509 *cert = X509_new();
    bool made = cert != NULL && (cluster == NULL || add_name(cert, "OU", cluster)) &&
                add_name(cert, "CN", "gtm CA") &&
                add_extension(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:1") &&
                add_extension(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign") &&
                finish(cert, own, cert, own, setup__from_now(lasts_ms));
    EVP_PKEY_free(own);
    return print_cert(plan, cert, made);
}

const char *setup__self_sign(struct setup_plan *plan, const char *key, const char *address)
{
    EVP_PKEY *own = read_key(key);
    X509 *cert = X509_new();
    bool made =
        own != NULL && cert != NULL && add_name(cert, "CN", address) &&
        add_extension(cert, cert, NID_basic_constraints, "critical,CA:FALSE") &&
        add_extension(cert, cert, NID_subject_alt_name, setup_text(plan, "IP:%s", address)) &&
        finish(cert, own, cert, own, setup__from_now(10 * SETUP_YEAR_MS));

    EVP_PKEY_free(own);
    return print_cert(plan, cert, made);
}

bool setup__cert_serves(const char *cert, const char *key, const char *address)
{
    EVP_PKEY *own = key != NULL ? read_key(key) : NULL;
    X509 *read = cert != NULL ? setup__read_cert(cert) : NULL;
    bool serves = own != NULL && read != NULL && X509_check_private_key(read, own) == 1 &&
                  (address == NULL ||
                   (X509_check_ip_asc(read, address, 0) == 1 &&
                    setup__validity(cert).until_ms > setup__from_now(SETUP_YEAR_MS).until_ms));

    X509_free(read);
    EVP_PKEY_free(own);
    return serves;
}

/* It outlives every extension of the CA, so that etcd need not be restarted for one. What it signs
 * still expires with the CA. */
const char *setup__new_host_ca(struct setup_plan *plan, const char *ca, const char *ca_key)
{
    EVP_PKEY *key = read_key(ca_key);
    X509 *root = setup__read_cert(ca);
    const char *text = NULL;

    if (key != NULL && root != NULL && X509_check_private_key(root, key) == 1) {
        X509 *cert = X509_new();
        bool made =
            cert != NULL && add_name(cert, "CN", HOST_CA) &&
            add_extension(cert, root, NID_basic_constraints, "critical,CA:TRUE,pathlen:1") &&
            add_extension(cert, root, NID_key_usage, "critical,keyCertSign,cRLSign") &&
            finish(cert, key, root, key, setup__from_now(100 * SETUP_YEAR_MS));
        text = print_cert(plan, cert, made);
    }
    X509_free(root);
    EVP_PKEY_free(key);
    return text;
}

/* The same certificate from the host CA. It keeps its serial number, which is all that etcd
 * compares, so that one revocation covers both. */
static const char *cross_sign(struct setup_plan *plan, const char *text, EVP_PKEY *ca_key)
{
    X509 *cert = setup__read_cert(text), *host_ca = X509_new();
    bool made = cert != NULL && host_ca != NULL && add_name(host_ca, "CN", HOST_CA) &&
                X509_set_issuer_name(cert, X509_get_subject_name(host_ca)) &&
                X509_sign(cert, ca_key, EVP_sha256()) > 0;

    X509_free(host_ca);
    return print_cert(plan, cert, made);
}

/* Every TLS library holds an issuer to its host's address, and keeps it from signing for a web
 * site. gtm holds it to the identity that it has itself (gtm/base/tls.c). One without an identity
 * gets a constraint that no URI of gtm meets. */
static bool describe_issuer(struct setup_plan *plan, X509 *cert, X509 *ca,
                            const struct setup_identity *who)
{
    const char *mask = strchr(who->address, ':') != NULL ? "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"
                                                         : "255.255.255.255";
    const char *local =
        who->local != NULL ? setup_text(plan, ",permitted;IP:%s/%s", who->local, mask) : "";

    return add_name(cert, "OU", who->name) && add_name(cert, "CN", GTM_RENEWAL_ISSUER) &&
           add_extension(cert, ca, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           add_extension(cert, ca, NID_key_usage, "critical,keyCertSign") &&
           add_extension(cert, ca, NID_name_constraints,
                         setup_text(plan, "critical,permitted;IP:%s/%s%s,permitted;DNS:invalid%s",
                                    who->address, mask, local,
                                    who->uri == NULL ? ",permitted;URI:invalid" : ""));
}

/* No client of etcd has a common name, since an etcd with users would refuse it. */
static bool describe_holder(X509 *cert, X509 *issuer, const struct setup_identity *who)
{
    bool client = who->address != NULL || (who->serves && who->uri != NULL);

    return (!client || add_name(cert, "O", "gtm")) &&
           add_name(cert, client ? "OU" : "CN", who->name) &&
           add_extension(cert, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(cert, issuer, NID_key_usage, "critical,digitalSignature");
}

static bool describe(struct setup_plan *plan, X509 *cert, X509 *issuer,
                     const struct setup_identity *who)
{
    const char *names = who->names != NULL     ? who->names
                        : who->address == NULL ? setup_text(plan, "URI:%s", who->uri)
                        : who->uri == NULL
                            ? setup_text(plan, "IP:%s", who->address)
                            : setup_text(plan, "URI:%s,IP:%s", who->uri, who->address);

    if (who->local != NULL)
        names = setup_text(plan, "%s,IP:%s", names, who->local);
    return (who->issues ? who->address != NULL && describe_issuer(plan, cert, issuer, who)
                        : describe_holder(cert, issuer, who)) &&
           add_extension(cert, issuer, NID_ext_key_usage,
                         who->serves || who->issues ? "serverAuth,clientAuth" : "clientAuth") &&
           add_extension(cert, issuer, NID_subject_alt_name, names);
}

const char *setup__sign(struct setup_plan *plan, const char *ca, const char *ca_key,
                        const struct setup_identity *who, const char *key,
                        struct gtm_validity validity)
{
    EVP_PKEY *own = read_key(key), *issuer_key = read_key(ca_key);
    X509 *issuer = setup__read_cert(ca);
    const char *text = NULL;

    if (own != NULL && issuer != NULL && issuer_key != NULL &&
        X509_check_private_key(issuer, issuer_key) == 1) {
        X509 *cert = X509_new();
        text = print_cert(plan, cert,
                          cert != NULL && describe(plan, cert, issuer, who) &&
                              finish(cert, own, issuer, issuer_key, validity));
        if (who->issues) /* OpenSSL follows the first of the two, and etcd tries both */
            text = setup_text(plan, "%s%s", text, cross_sign(plan, text, issuer_key));
    }
    X509_free(issuer);
    EVP_PKEY_free(issuer_key);
    EVP_PKEY_free(own);
    return text;
}

/* The file of the CA may hold several, as it does while one replaces another. */
static bool is_signed_by(X509 *cert, const char *cas)
{
    BIO *in = BIO_new_mem_buf(cas, -1);
    bool found = false;

    for (X509 *ca;
         !found && in != NULL && (ca = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL;) {
        found = X509_verify(cert, X509_get0_pubkey(ca)) == 1;
        X509_free(ca);
    }
    BIO_free(in);
    return found;
}

static bool is_for(X509 *cert, const struct setup_identity *who)
{
    char uri[GTM_TLS_URI_MAX];
    struct gtm_error err = {0};

    if (who->address != NULL && X509_check_ip_asc(cert, who->address, 0) != 1)
        return false;
    if (who->local != NULL && X509_check_ip_asc(cert, who->local, 0) != 1)
        return false;
    if (who->uri == NULL)
        return true;
    return gtm_tls_cert_uri(cert, uri, &err) == GTM_OK && strcmp(uri, who->uri) == 0;
}

const char *setup__cert_fault(const struct setup_tls *files, const struct setup_identity *who)
{
    X509 *cert = setup__read_cert(files->cert), *ca = setup__read_cert(files->ca);
    EVP_PKEY *key = read_key(files->key);
    const char *fault = NULL;

    if (cert == NULL)
        fault = "is not a certificate in PEM format";
    else if (ca == NULL)
        fault = "comes with a CA certificate that cannot be read";
    else if (key == NULL)
        fault = "comes with a key that is damaged or has a passphrase";
    else if (X509_check_private_key(cert, key) != 1)
        fault = "does not belong to its key";
    else if (who != NULL && !is_signed_by(cert, files->ca))
        fault = "is not from the cluster's CA";
    else if (who != NULL && !is_for(cert, who))
        fault = "was made for another name, region or address";
    X509_free(cert);
    X509_free(ca);
    EVP_PKEY_free(key);
    return fault;
}

const char *setup__next_cert(struct setup_plan *plan, const char **rest)
{
    static const char last_line[] = "-----END CERTIFICATE-----";
    const char *end = strstr(*rest, last_line);
    X509 *cert = end != NULL ? setup__read_cert(*rest) : NULL;

    if (cert == NULL)
        return NULL;
    *rest = end + strlen(last_line);
    return print_cert(plan, cert, true);
}

static bool has_common_name(X509_NAME *name, const char *wanted)
{
    char text[64] = "";

    X509_NAME_get_text_by_NID(name, NID_commonName, text, sizeof(text));
    return strcmp(text, wanted) == 0;
}

static enum setup_cert_kind kind_of_signed(X509 *cert)
{
    X509_NAME *subject = X509_get_subject_name(cert), *issuer = X509_get_issuer_name(cert);
    char uri[GTM_TLS_URI_MAX];

    if (has_common_name(issuer, HOST_CA))
        return SETUP_CERT_FROM_HOST_CA;
    if (X509_NAME_cmp(subject, issuer) == 0)
        return SETUP_CERT_ROOT;
    if (X509_check_ca(cert) != 0)
        return has_common_name(subject, HOST_CA)              ? SETUP_CERT_HOST_CA
               : has_common_name(subject, GTM_RENEWAL_ISSUER) ? SETUP_CERT_HOST
                                                              : SETUP_CERT_PERSON;
    return gtm_tls_cert_uri(cert, uri, NULL) == GTM_ENOTFOUND || strncmp(uri, "gtm:node/", 9) == 0
               ? SETUP_CERT_HOST
               : SETUP_CERT_PERSON;
}

enum setup_cert_kind setup__cert_kind(const char *cert, const char *ca)
{
    X509 *read = setup__read_cert(cert);
    enum setup_cert_kind kind =
        read != NULL && is_signed_by(read, ca) ? kind_of_signed(read) : SETUP_CERT_FOREIGN;

    X509_free(read);
    return kind;
}

struct setup_cert_names setup__cert_names(struct setup_plan *plan, const char *cert)
{
    struct setup_cert_names names = {"", ""};
    X509 *read = setup__read_cert(cert);
    int at = read != NULL ? X509_get_ext_by_NID(read, NID_subject_alt_name, -1) : -1;
    BIO *out = at >= 0 ? BIO_new(BIO_s_mem()) : NULL;
    char common[65] = "";

    if (out != NULL)
        names.alternative = text_of(plan, out, X509V3_EXT_print(out, X509_get_ext(read, at), 0, 0));
    for (const char *ip; (ip = strstr(names.alternative, " Address:")) != NULL;)
        names.alternative = setup_text(plan, "%.*s%s", (int)(ip - names.alternative),
                                       names.alternative, strchr(ip, ':'));
    if (read != NULL)
        X509_NAME_get_text_by_NID(X509_get_subject_name(read), NID_commonName, common,
                                  sizeof(common));
    names.common = setup_text(plan, "%s", common);
    X509_free(read);
    return names;
}

bool setup__cert_has_name(struct setup_plan *plan, const char *cert, const char *name)
{
    X509 *read = strncmp(name, "IP:", 3) == 0 ? setup__read_cert(cert) : NULL;
    bool has = read != NULL ? X509_check_ip_asc(read, name + 3, 0) == 1
                            : strstr(setup__cert_names(plan, cert).alternative, name) != NULL;

    X509_free(read);
    return has;
}

bool setup__allows_intermediate(const char *ca)
{
    X509 *read = setup__read_cert(ca);
    bool allows = read != NULL && X509_get_pathlen(read) != 0;

    X509_free(read);
    return allows;
}

struct gtm_validity setup__validity(const char *cert)
{
    X509 *read = setup__read_cert(cert);
    struct gtm_validity validity = gtm_validity_of(read);

    X509_free(read);
    return validity;
}

bool setup__ca_extends(const char *ca, const char *old)
{
    const char *end = strstr(old, "-----END");
    X509 *next = setup__read_cert(ca), *before = setup__read_cert(old);
    bool extends = next != NULL && before != NULL && end != NULL &&
                   strstr(end, "-----BEGIN") == NULL &&
                   EVP_PKEY_eq(X509_get0_pubkey(next), X509_get0_pubkey(before)) == 1 &&
                   gtm_tls_cert_expires_ms(next) > gtm_tls_cert_expires_ms(before);

    X509_free(next);
    X509_free(before);
    return extends;
}

bool setup__crl_ok(const char *crl)
{
    BIO *in = BIO_new_mem_buf(crl, -1);
    X509_CRL *list = in != NULL ? PEM_read_bio_X509_CRL(in, NULL, NULL, NULL) : NULL;
    bool ok = list != NULL;

    X509_CRL_free(list);
    BIO_free(in);
    return ok;
}

/* The file is the database of `openssl ca`, whose fields are separated by tabs. */
bool setup__is_revoked(struct setup_plan *plan, const char *cert, const char *revoked)
{
    X509 *read = revoked != NULL ? setup__read_cert(cert) : NULL;

    if (read == NULL)
        return false;
    BIGNUM *serial = ASN1_INTEGER_to_BN(X509_get0_serialNumber(read), NULL);
    char *hex = serial != NULL ? BN_bn2hex(serial) : NULL;
    bool found = hex != NULL && strstr(revoked, setup_text(plan, "\t%s\t", hex)) != NULL;
    plan->failed |= hex == NULL;
    OPENSSL_free(hex);
    BN_free(serial);
    X509_free(read);
    return found;
}

const char *setup__revoked_line(struct setup_plan *plan, const char *cert)
{
    X509 *read = setup__read_cert(cert);
    BIGNUM *serial = read != NULL ? ASN1_INTEGER_to_BN(X509_get0_serialNumber(read), NULL) : NULL;
    char *hex = serial != NULL ? BN_bn2hex(serial) : NULL, subject[512];
    ASN1_TIME *now = ASN1_TIME_set(NULL, (time_t)(setup__from_now(0).until_ms / 1000));
    const char *line = "";

    if (hex != NULL && now != NULL)
        line = setup_text(plan, "R\t%s\t%s\t%s\tunknown\t%s\n",
                          ASN1_STRING_get0_data(X509_get0_notAfter(read)),
                          ASN1_STRING_get0_data(now), hex,
                          X509_NAME_oneline(X509_get_subject_name(read), subject, sizeof(subject)));
    plan->failed |= line[0] == 0;
    ASN1_TIME_free(now);
    OPENSSL_free(hex);
    BN_free(serial);
    X509_free(read);
    return line;
}

/* A reason may follow the time of the revocation, behind a comma. */
static bool add_revoked(X509_CRL *list, const char *line)
{
    char when[128], hex[128];
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *time = ASN1_TIME_new();
    ASN1_INTEGER *serial = NULL;
    BIGNUM *number = NULL;
    bool ok = entry != NULL && time != NULL &&
              sscanf(line, "R\t%*[^\t]\t%127[^\t]\t%127[0-9A-Fa-f]", when, hex) == 2;

    if (ok)
        when[strcspn(when, ",")] = 0;
    ok = ok && ASN1_TIME_set_string(time, when) && BN_hex2bn(&number, hex) &&
         (serial = BN_to_ASN1_INTEGER(number, NULL)) != NULL &&
         X509_REVOKED_set_serialNumber(entry, serial) &&
         X509_REVOKED_set_revocationDate(entry, time) && X509_CRL_add0_revoked(list, entry);
    if (!ok)
        X509_REVOKED_free(entry);
    ASN1_INTEGER_free(serial);
    ASN1_TIME_free(time);
    BN_free(number);
    return ok;
}

const char *setup__new_crl(struct setup_plan *plan, const char *ca, const char *ca_key,
                           const char *revoked, int64_t lasts_ms)
{
    struct gtm_validity validity = setup__from_now(lasts_ms);
    ASN1_TIME *from = ASN1_TIME_set(NULL, (time_t)(validity.from_ms / 1000));
    ASN1_TIME *until = ASN1_TIME_set(NULL, (time_t)(validity.until_ms / 1000));
    X509 *issuer = setup__read_cert(ca);
    EVP_PKEY *key = read_key(ca_key);
    X509_CRL *list = X509_CRL_new();
    bool ok = from != NULL && until != NULL && issuer != NULL && key != NULL && list != NULL &&
              X509_CRL_set_version(list, X509_CRL_VERSION_2) &&
              X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer)) &&
              X509_CRL_set1_lastUpdate(list, from) && X509_CRL_set1_nextUpdate(list, until);

    for (size_t len; ok && *revoked != 0; revoked += len + (revoked[len] != 0)) {
        len = strcspn(revoked, "\n");
        if (len > 0 && strchr("VE#", revoked[0]) == NULL)
            ok = add_revoked(list, setup_text(plan, "%.*s", (int)len, revoked));
    }
    BIO *out = ok && X509_CRL_sort(list) && X509_CRL_sign(list, key, EVP_sha256()) > 0
                   ? BIO_new(BIO_s_mem())
                   : NULL;
    const char *text = out != NULL ? text_of(plan, out, PEM_write_bio_X509_CRL(out, list)) : NULL;
    X509_CRL_free(list);
    EVP_PKEY_free(key);
    X509_free(issuer);
    ASN1_TIME_free(from);
    ASN1_TIME_free(until);
    return text;
}

bool setup__secret_ok(const char *text)
{
    return strspn(text, "0123456789abcdefABCDEF") == 64 && text[64 + (text[64] == '\n')] == 0;
}
