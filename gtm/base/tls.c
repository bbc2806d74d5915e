/* SPDX-License-Identifier: Apache-2.0
 *
 * See tls.h.
 */
#include "gtm/base/tls.h"

#include "gtm/base/clock.h"
#include "gtm/base/mem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>

#define SECURITY_LEVEL 2 /* 112 bits: RSA 2048, P-224 */
#define CHAIN_MAX      4 /* certificates between a client's and the CA's */
#define IDENTITY       "gtm:"

static pthread_once_t indexes_once = PTHREAD_ONCE_INIT;
static int expect_index = -1;  /* of an SSL_CTX: whom a client expects */
static int claimed_index = -1; /* of an SSL: who a refused client says it is */
static int revoked_index = -1; /* of an SSL_CTX: a server's lists of revoked certificates */

static void free_claimed(void *ssl, void *text, CRYPTO_EX_DATA *data, int index, long argl,
                         void *argp)
{
    (void)ssl, (void)data, (void)index, (void)argl, (void)argp;
    gtm_free(text);
}

static void free_revoked(void *ctx, void *lists, CRYPTO_EX_DATA *data, int index, long argl,
                         void *argp)
{
    (void)ctx, (void)data, (void)index, (void)argl, (void)argp;
    gtm_tls_crl_free(lists);
}

static void make_indexes(void)
{
    revoked_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_revoked);
    expect_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, NULL);
    claimed_index = SSL_get_ex_new_index(0, NULL, NULL, NULL, free_claimed);
}

/* The reason of the oldest error of OpenSSL's queue, which is emptied. */
static const char *take_reason(const char *fallback)
{
    unsigned long code = ERR_peek_error();
    const char *reason = !code                    ? NULL
                         : ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code))
                                                  : ERR_reason_error_string(code);
    ERR_clear_error();
    return reason ? reason : fallback;
}

/* --- what is revoked --- */

STACK_OF(X509_CRL) * gtm_tls_crl_load(const char *path, struct gtm_error *err)
{
    ERR_clear_error();
    STACK_OF(X509_CRL) *lists = sk_X509_CRL_new_null();
    BIO *in = BIO_new_file(path, "r");
    X509_CRL *one;
    while (in && lists && (one = PEM_read_bio_X509_CRL(in, NULL, NULL, NULL)) != NULL)
        if (sk_X509_CRL_push(lists, one) <= 0)
            X509_CRL_free(one);
    BIO_free(in);
    /* The file's end is no error, a damaged list is. */
    bool whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    if (!whole || sk_X509_CRL_num(lists) <= 0) {
        gtm_error_set(err, GTM_EIO, "%s: %s", path,
                      whole ? "no list of revoked certificates in it" : take_reason("not usable"));
        gtm_tls_crl_free(lists);
        lists = NULL;
    }
    ERR_clear_error();
    return lists;
}

void gtm_tls_crl_free(STACK_OF(X509_CRL) * lists)
{
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
}

int64_t gtm_tls_crl_until_ms(const SSL_CTX *ctx)
{
    STACK_OF(X509_CRL) *lists = SSL_CTX_get_ex_data(ctx, revoked_index);
    int64_t until_ms = 0;
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        struct tm tm = {0};
        const ASN1_TIME *next = X509_CRL_get0_nextUpdate(sk_X509_CRL_value(lists, i));
        int64_t ms = next && ASN1_TIME_to_tm(next, &tm) == 1 ? (int64_t)timegm(&tm) * 1000 : 0;
        until_ms = ms && (!until_ms || ms < until_ms) ? ms : until_ms;
    }
    return until_ms;
}

/* OpenSSL's own check would refuse everybody once a list is out of date, or a CA has none.
 * A list also covers what its key has signed under another name. The host CA is such a name, for
 * which an older make-certs writes no list. */
static bool is_revoked(STACK_OF(X509_CRL) * lists, STACK_OF(X509) * chain, int depth)
{
    X509 *cert = sk_X509_value(chain, depth);
    const X509 *issuer = depth + 1 < sk_X509_num(chain) ? sk_X509_value(chain, depth + 1) : NULL;
    X509_REVOKED *entry = NULL;
    bool revoked = false;
    ERR_set_mark(); /* another CA's signature is no error of the handshake */
    for (int i = 0; !revoked && i < sk_X509_CRL_num(lists); i++) {
        X509_CRL *list = sk_X509_CRL_value(lists, i);
        revoked =
            X509_CRL_get0_by_cert(list, &entry, cert) == 1 ||
            (issuer && X509_CRL_get0_by_serial(list, &entry, X509_get0_serialNumber(cert)) == 1 &&
             X509_CRL_verify(list, X509_get0_pubkey(issuer)) == 1);
    }
    ERR_pop_to_mark();
    return revoked;
}

/* An intermediate that has an identity itself vouches for no other. The name constraints of X.509
 * cannot say that, because they apply only to the host of a URI, and an identity has none. */
static bool exceeds_its_issuers(STACK_OF(X509) * chain)
{
    char claimed[GTM_TLS_URI_MAX], allowed[GTM_TLS_URI_MAX];
    for (int i = 1; i < sk_X509_num(chain) - 1; i++)
        if (gtm_tls_cert_uri(sk_X509_value(chain, i), allowed, NULL) != GTM_ENOTFOUND &&
            gtm_tls_cert_uri(sk_X509_value(chain, 0), claimed, NULL) == GTM_OK &&
            strcmp(claimed, allowed) != 0)
            return true;
    return false;
}

/* Of a certificate that OpenSSL has found good: 1, or 0 with the reason in store. */
static int look_up(STACK_OF(X509_CRL) * lists, X509_STORE_CTX *store)
{
    if (is_revoked(lists, X509_STORE_CTX_get0_chain(store), X509_STORE_CTX_get_error_depth(store)))
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    else if (X509_STORE_CTX_get_error_depth(store) == 0 &&
             exceeds_its_issuers(X509_STORE_CTX_get0_chain(store)))
        X509_STORE_CTX_set_error(store, X509_V_ERR_PERMITTED_VIOLATION);
    else
        return 1;
    return 0;
}

/* --- who asks --- */

/* A refused certificate is gone with the handshake: its name is kept for the log. */
static int on_client(int ok, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    char uri[GTM_TLS_URI_MAX];
    if (ok && ssl)
        ok = look_up(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), revoked_index), store);
    if (ok || !ssl || SSL_get_ex_data(ssl, claimed_index) ||
        gtm_tls_cert_uri(X509_STORE_CTX_get0_cert(store), uri, NULL) != GTM_OK)
        return ok;
    char *copy = gtm_strdup(uri);
    if (copy && SSL_set_ex_data(ssl, claimed_index, copy) != 1)
        gtm_free(copy);
    return ok;
}

const char *gtm_tls_claimed(const SSL *ssl)
{
    const char *text = claimed_index >= 0 ? SSL_get_ex_data(ssl, claimed_index) : NULL;
    return text ? text : "";
}

/* --- contexts --- */

static int use_files(SSL_CTX *ctx, const struct gtm_tls_files *files, const char **ret_key,
                     const char **ret_file)
{
    static char no_passphrase[] = ""; /* without any OpenSSL waits for a terminal */
    SSL_CTX_set_default_passwd_cb_userdata(ctx, no_passphrase);
    *ret_key = "cert", *ret_file = files->cert;
    if (files->cert && SSL_CTX_use_certificate_chain_file(ctx, files->cert) != 1)
        return GTM_EIO;
    *ret_key = "key", *ret_file = files->key;
    if (files->cert && (SSL_CTX_use_PrivateKey_file(ctx, files->key, SSL_FILETYPE_PEM) != 1 ||
                        SSL_CTX_check_private_key(ctx) != 1))
        return GTM_EIO;
    if (!files->ca)
        return GTM_OK;
    *ret_key = "ca", *ret_file = files->ca;
    STACK_OF(X509_NAME) *names = SSL_load_client_CA_file(files->ca);
    if (!names || SSL_CTX_load_verify_file(ctx, files->ca) != 1) {
        sk_X509_NAME_pop_free(names, X509_NAME_free);
        return GTM_EIO;
    }
    SSL_CTX_set_client_CA_list(ctx, names);
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, on_client);
    SSL_CTX_set_verify_depth(ctx, CHAIN_MAX);
    return GTM_OK;
}

static bool use_crl(SSL_CTX *ctx, const struct gtm_tls_files *files, struct gtm_error *err)
{
    STACK_OF(X509_CRL) *lists = files->crl ? gtm_tls_crl_load(files->crl, err) : NULL;
    if (!files->crl || (lists && SSL_CTX_set_ex_data(ctx, revoked_index, lists) == 1))
        return true;
    gtm_tls_crl_free(lists);
    gtm_error_wrap(err, "%s.crl", files->section);
    return false;
}

SSL_CTX *gtm_tls_server(const struct gtm_tls_files *files, struct gtm_error *err)
{
    const char *key = "", *file = "cannot be set up";
    (void)pthread_once(&indexes_once, make_indexes);
    ERR_clear_error();
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    if (ctx && SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) == 1) {
        SSL_CTX_set_security_level(ctx, SECURITY_LEVEL);
        SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF |
                                     SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
        SSL_CTX_set_num_tickets(ctx, 0);
        SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
        if (use_files(ctx, files, &key, &file) == GTM_OK) {
            if (use_crl(ctx, files, err))
                return ctx;
            SSL_CTX_free(ctx);
            return NULL;
        }
    }
    gtm_error_set(err, GTM_EIO, "%s%s%s %s: %s", files->section, *key ? "." : "", key, file,
                  take_reason("not usable"));
    SSL_CTX_free(ctx);
    return NULL;
}

/* --- certificates --- */

X509 *gtm_tls_cert_load(const char *path, struct gtm_error *err)
{
    ERR_clear_error();
    BIO *in = BIO_new_file(path, "r");
    X509 *cert = in ? PEM_read_bio_X509(in, NULL, NULL, NULL) : NULL;
    BIO_free(in);
    if (!cert)
        gtm_error_set(err, GTM_EIO, "%s: %s", path, take_reason("no certificate in it"));
    ERR_clear_error();
    return cert;
}

int64_t gtm_tls_cert_expires_ms(const X509 *cert)
{
    struct tm tm = {0};
    return ASN1_TIME_to_tm(X509_get0_notAfter(cert), &tm) == 1 ? (int64_t)timegm(&tm) * 1000 : 0;
}

static bool printable(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (text[i] <= ' ' || text[i] > '~')
            return false;
    return true;
}

/* Into out, when the name is an identity; *count says how many there were. */
static int take_name(const GENERAL_NAME *name, char out[GTM_TLS_URI_MAX], unsigned *count)
{
    int type = 0;
    const ASN1_IA5STRING *uri = GENERAL_NAME_get0_value(name, &type);
    if (type != GEN_URI)
        return GTM_OK;
    const char *text = (const char *)ASN1_STRING_get0_data(uri);
    size_t len = (size_t)ASN1_STRING_length(uri);
    if (len < strlen(IDENTITY) || memcmp(text, IDENTITY, strlen(IDENTITY)) != 0)
        return GTM_OK;
    if (len >= GTM_TLS_URI_MAX || !printable(text, len))
        return GTM_EPARSE;
    memcpy(out, text, len);
    out[len] = '\0';
    (*count)++;
    return GTM_OK;
}

int gtm_tls_cert_uri(const X509 *cert, char out[GTM_TLS_URI_MAX], struct gtm_error *err)
{
    int critical = 0, rc = GTM_OK;
    unsigned count = 0;
    out[0] = '\0';
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, &critical, NULL);
    for (int i = 0; rc == GTM_OK && i < sk_GENERAL_NAME_num(names); i++)
        rc = take_name(sk_GENERAL_NAME_value(names, i), out, &count);
    GENERAL_NAMES_free(names);
    ERR_clear_error();
    if (rc == GTM_OK && count == 1)
        return GTM_OK;
    out[0] = '\0';
    if (rc != GTM_OK)
        return gtm_error_set(err, rc, "the certificate's identity has odd characters, or is long");
    if (count > 1)
        return gtm_error_set(err, GTM_EPARSE,
                             "the certificate has several identities " IDENTITY
                             "…: one is allowed");
    return gtm_error_set(err, GTM_ENOTFOUND,
                         "the certificate has no identity: a subjectAltName URI " IDENTITY
                         "node/REGION/NAME or " IDENTITY "user/ROLE/NAME");
}

static int recheck(SSL_CTX *ctx, X509 *cert, STACK_OF(X509) * sent, struct gtm_error *err)
{
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    int why = X509_V_ERR_OUT_OF_MEM;
    bool ok = cert && store &&
              X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(ctx), cert, sent) == 1 &&
              X509_STORE_CTX_set_default(store, "ssl_client") == 1;
    if (ok) {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(store), SECURITY_LEVEL);
        ok = X509_verify_cert(store) == 1;
        why = X509_STORE_CTX_get_error(store);
    }
    STACK_OF(X509) *chain = ok ? X509_STORE_CTX_get0_chain(store) : NULL;
    for (int i = 0; i < sk_X509_num(chain); i++)
        if (is_revoked(SSL_CTX_get_ex_data(ctx, revoked_index), chain, i)) {
            ok = false;
            why = X509_V_ERR_CERT_REVOKED;
        }
    if (exceeds_its_issuers(chain)) {
        ok = false;
        why = X509_V_ERR_PERMITTED_VIOLATION;
    }
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return ok ? GTM_OK
              : gtm_error_set(err, GTM_EDENIED, "the certificate is not trusted any more: %s",
                              X509_verify_cert_error_string(why));
}

int gtm_tls_recheck(SSL_CTX *ctx, const SSL *ssl, struct gtm_error *err)
{
    return recheck(ctx, SSL_get0_peer_certificate(ssl), SSL_get_peer_cert_chain(ssl), err);
}

char *gtm_tls_peer_text(const SSL *ssl, size_t max_bytes, struct gtm_error *err)
{
    STACK_OF(X509) *sent = SSL_get_peer_cert_chain(ssl); /* at a server, without the first */
    BIO *out = BIO_new(BIO_s_mem());
    bool ok = out && PEM_write_bio_X509(out, SSL_get0_peer_certificate(ssl)) == 1;
    for (int i = 0; ok && i < sk_X509_num(sent); i++)
        ok = PEM_write_bio_X509(out, sk_X509_value(sent, i)) == 1;
    char *data = NULL;
    size_t len = ok ? (size_t)BIO_get_mem_data(out, &data) : 0;
    char *text = ok && len <= max_bytes ? gtm_asprintf("%.*s", (int)len, data) : NULL;
    if (len > max_bytes)
        gtm_error_set(err, GTM_ELIMIT, "the certificate with its chain is longer than %zu bytes",
                      max_bytes);
    else if (!text)
        gtm_error_nomem(err);
    BIO_free(out);
    ERR_clear_error();
    return text;
}

int gtm_tls_recheck_text(SSL_CTX *ctx, const char *text, struct gtm_error *err)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *in = BIO_new_mem_buf(text, -1);
    X509 *one;
    while (in && all && (one = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL)
        if (sk_X509_push(all, one) <= 0)
            X509_free(one);
    int rc = sk_X509_num(all) > 0
                 ? recheck(ctx, sk_X509_value(all, 0), all, err)
                 : gtm_error_set(err, GTM_EDENIED, "the certificate cannot be read any more");
    sk_X509_pop_free(all, X509_free);
    BIO_free(in);
    ERR_clear_error();
    return rc;
}

void gtm_tls_allow_none(SSL *ssl)
{
    SSL_set_verify(ssl, SSL_VERIFY_PEER, on_client);
}

/* --- clients --- */

int gtm_tls_client_check(const struct gtm_tls_files *files, struct gtm_error *err)
{
    const char *key = "", *file = "";
    char when[GTM_TIME_TEXT_BYTES];
    int rc = GTM_OK;
    ERR_clear_error();
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    if (ctx && use_files(ctx, files, &key, &file) != GTM_OK)
        rc = gtm_error_set(err, GTM_EIO, "%s: %s", file, take_reason("not usable"));
    const X509 *cert = ctx && rc == GTM_OK ? SSL_CTX_get0_certificate(ctx) : NULL;
    if (cert && X509_cmp_current_time(X509_get0_notAfter(cert)) < 0)
        rc = gtm_error_set(err, GTM_EIO, "%s: the certificate has ended on %s", files->cert,
                           gtm_time_format(gtm_tls_cert_expires_ms(cert), when));
    SSL_CTX_free(ctx);
    ERR_clear_error();
    return rc;
}

static int on_verify(int ok, X509_STORE_CTX *store)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct gtm_tls_expect *expect =
        ssl ? SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), expect_index) : NULL;
    char uri[GTM_TLS_URI_MAX];
    if (!ok || !expect || !look_up(expect->revoked, store))
        return 0;
    if (X509_STORE_CTX_get_error_depth(store) != 0)
        return 1;
    expect->err = (struct gtm_error){0};
    if (gtm_tls_cert_uri(X509_STORE_CTX_get_current_cert(store), uri, &expect->err) == GTM_OK &&
        expect->check(expect->arg, uri, &expect->err) == GTM_OK)
        return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

int gtm_tls_expect(SSL_CTX *ctx, struct gtm_tls_expect *expect)
{
    (void)pthread_once(&indexes_once, make_indexes);
    if (expect_index < 0 || SSL_CTX_set_ex_data(ctx, expect_index, expect) != 1)
        return GTM_ENOMEM;
    SSL_CTX_set_security_level(ctx, SECURITY_LEVEL);
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, on_verify);
    return GTM_OK;
}
