/* SPDX-License-Identifier: Apache-2.0
 *
 * See certs_int.h.
 */
#include "gtm/base/hex.h"
#include "gtm/base/rand.h"
#include "gtm/base/tls.h"
#include "gtm/ctl/setup/certs_int.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#define DAYS        365
#define CA_DAYS     (10 * DAYS)
#define BACKDATE_S  300 /* so that a host whose clock is a little behind accepts it at once */
#define SERIAL_BITS 127

static X509 *read_cert(const char *pem)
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

const char *setup__new_key(struct setup_plan *plan)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *out = BIO_new(BIO_s_mem());
    bool written =
        key != NULL && out != NULL && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL);

    EVP_PKEY_free(key);
    return text_of(plan, out, written);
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
static bool finish(X509 *cert, EVP_PKEY *key, X509 *issuer, EVP_PKEY *issuer_key, int days)
{
    BIGNUM *serial = BN_new();
    bool ok =
        serial != NULL && BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) != NULL &&
        X509_set_version(cert, X509_VERSION_3) &&
        X509_set_issuer_name(cert, X509_get_subject_name(issuer)) &&
        X509_time_adj_ex(X509_getm_notBefore(cert), 0, -BACKDATE_S, NULL) != NULL &&
        X509_time_adj_ex(X509_getm_notAfter(cert), days, 0, NULL) != NULL &&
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

const char *setup__new_ca(struct setup_plan *plan, const char *cluster, const char *key)
{
    EVP_PKEY *own = read_key(key);

    if (own == NULL)
        return NULL;
    X509 *cert = X509_new();
    bool made = cert != NULL && add_name(cert, "OU", cluster) && add_name(cert, "CN", "gtm CA") &&
                add_extension(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:1") &&
                add_extension(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign") &&
                finish(cert, own, cert, own, CA_DAYS);
    EVP_PKEY_free(own);
    return print_cert(plan, cert, made);
}

static bool describe(struct setup_plan *plan, X509 *cert, X509 *issuer,
                     const struct setup_identity *who)
{
    /* A node has no common name: an etcd with users refuses client certificates that have one. */
    bool node = who->uri != NULL && who->address != NULL;
    const char *names = node ? setup_text(plan, "URI:%s,IP:%s", who->uri, who->address)
                        : who->uri != NULL ? setup_text(plan, "URI:%s", who->uri)
                                           : setup_text(plan, "IP:%s", who->address);

    return (!node || add_name(cert, "O", "gtm")) && add_name(cert, node ? "OU" : "CN", who->name) &&
           add_extension(cert, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           add_extension(cert, issuer, NID_key_usage, "critical,digitalSignature") &&
           add_extension(cert, issuer, NID_ext_key_usage,
                         who->address != NULL ? "serverAuth,clientAuth" : "clientAuth") &&
           add_extension(cert, issuer, NID_subject_alt_name, names);
}

const char *setup__sign(struct setup_plan *plan, const char *ca, const char *ca_key,
                        const struct setup_identity *who, const char *key)
{
    EVP_PKEY *own = read_key(key), *issuer_key = read_key(ca_key);
    X509 *issuer = read_cert(ca);
    const char *text = NULL;

    if (own != NULL && issuer != NULL && issuer_key != NULL &&
        X509_check_private_key(issuer, issuer_key) == 1) {
        X509 *cert = X509_new();
        text = print_cert(plan, cert,
                          cert != NULL && describe(plan, cert, issuer, who) &&
                              finish(cert, own, issuer, issuer_key, DAYS));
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

    if (who->uri == NULL)
        return X509_check_ip_asc(cert, who->address, 0) == 1;
    return gtm_tls_cert_uri(cert, uri, &err) == GTM_OK && strcmp(uri, who->uri) == 0;
}

const char *setup__cert_fault(const struct setup_tls *files, const struct setup_identity *who)
{
    X509 *cert = read_cert(files->cert), *ca = read_cert(files->ca);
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

void setup__cert_times(const char *cert, int64_t *ret_from_ms, int64_t *ret_until_ms)
{
    X509 *read = read_cert(cert);
    struct tm from;

    *ret_from_ms = *ret_until_ms = 0;
    if (read != NULL && ASN1_TIME_to_tm(X509_get0_notBefore(read), &from) == 1) {
        *ret_from_ms = (int64_t)timegm(&from) * 1000;
        *ret_until_ms = gtm_tls_cert_expires_ms(read);
    }
    X509_free(read);
}

bool setup__secret_ok(const char *text)
{
    return strspn(text, "0123456789abcdefABCDEF") == 64 && text[64 + (text[64] == '\n')] == 0;
}
