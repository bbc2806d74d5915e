/* SPDX-License-Identifier: Apache-2.0
 *
 * Identities in certificates, good and odd ones; contexts of servers from good and bad files; who
 * is trusted still. Handshakes are in tests/e2e/api/test_mtls.py.
 */
#include "gtm/base/tls.h"

#include "gtm/base/credentials.h"
#include "tests/support/health_pki.h"
#include "tests/support/temp_dir.h"

#include <openssl/pem.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

static char dir[64];

static int make_dir(void **state)
{
    (void)state;
    return test_temp_dir_make("tls", dir);
}

static int drop_dir(void **state)
{
    (void)state;
    (void)test_temp_dir_remove(dir);
    return 0;
}

static int identity_of(const char *san, char out[GTM_TLS_URI_MAX], struct gtm_error *err)
{
    struct pki_cert cert;
    pki_make(&cert, &(struct pki_want){.name = "one", .san = san}, dir);
    memset(err, 0, sizeof(*err));
    int rc = gtm_tls_cert_uri(cert.cert, out, err);
    pki_free(&cert);
    return rc;
}

static void the_one_identity(void **state)
{
    char uri[GTM_TLS_URI_MAX];
    struct gtm_error err;
    assert_int_equal(identity_of("URI:gtm:node/us-east/a", uri, &err), GTM_OK);
    assert_string_equal(uri, "gtm:node/us-east/a");
    assert_int_equal(identity_of("DNS:gtm.example.com,URI:https://x/,URI:spiffe://a/b,"
                                 "URI:gtm:user/admin/x,IP:127.0.0.1",
                                 uri, &err),
                     GTM_OK);
    assert_string_equal(uri, "gtm:user/admin/x");
}

static void no_identity(void **state)
{
    static const char *const none[] = {NULL,
                                       "DNS:gtm",
                                       "URI:https://gtm:node/a/b",
                                       "URI:GTM:x",
                                       "DNS:gtm:user/admin/x",
                                       "email:gtm:user@admin"};
    char uri[GTM_TLS_URI_MAX];
    struct gtm_error err;
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++) {
        assert_int_equal(identity_of(none[i], uri, &err), GTM_ENOTFOUND);
        assert_string_equal(uri, "");
        assert_non_null(strstr(err.text, "subjectAltName"));
    }
}

/* A URI of raw bytes; no other form can say NUL. */
static const char *raw_uri(const char *bytes, size_t len, char out[600])
{
    int n = snprintf(out, 600, "DER:30:%02zX:86:%02zX", len + 2, len);
    for (size_t i = 0; i < len; i++)
        n += snprintf(out + n, 600 - (size_t)n, ":%02X", (unsigned char)bytes[i]);
    return out;
}

static void odd_identities(void **state)
{
    char uri[GTM_TLS_URI_MAX], san[600], longest[GTM_TLS_URI_MAX + 16] = "URI:gtm:user/admin/";
    struct gtm_error err;
    assert_int_equal(identity_of("URI:gtm:user/viewer/a,URI:gtm:user/admin/a", uri, &err),
                     GTM_EPARSE);
    assert_non_null(strstr(err.text, "several"));
    static const char nul[] = "gtm:user/admin/a\0b", line[] = "gtm:user/admin/a\nb",
                      blank[] = "gtm:user/admin/a b", high[] = "gtm:user/admin/\xc3\xa4";
    assert_int_equal(identity_of(raw_uri(nul, sizeof(nul) - 1, san), uri, &err), GTM_EPARSE);
    assert_string_equal(uri, "");
    assert_int_equal(identity_of(raw_uri(nul, sizeof(nul), san), uri, &err), GTM_EPARSE);
    assert_int_equal(identity_of(raw_uri(line, sizeof(line) - 1, san), uri, &err), GTM_EPARSE);
    assert_int_equal(identity_of(raw_uri(blank, sizeof(blank) - 1, san), uri, &err), GTM_EPARSE);
    assert_int_equal(identity_of(raw_uri(high, sizeof(high) - 1, san), uri, &err), GTM_EPARSE);
    assert_int_equal(identity_of(raw_uri("gtm:x", 5, san), uri, &err), GTM_OK); /* so raw works */
    memset(longest + strlen(longest), 'a', GTM_TLS_URI_MAX + 3 - strlen(longest));
    assert_int_equal(identity_of(longest, uri, &err), GTM_OK);
    assert_int_equal(strlen(uri), GTM_TLS_URI_MAX - 1);
    longest[strlen(longest)] = 'a';
    assert_int_equal(identity_of(longest, uri, &err), GTM_EPARSE);
}

static void refuses(const char *ca, const char *cert, const char *key, const char *word)
{
    struct gtm_error err = {0};
    const struct gtm_tls_files files = {"api.tls", ca, cert, key, NULL};
    assert_null(gtm_tls_server(&files, &err));
    assert_int_equal(err.code, GTM_EIO);
    if (!strstr(err.text, word))
        fail_msg("'%s' does not say '%s'", err.text, word);
}

static void files_of_a_server(void **state)
{
    struct pki_cert ca, one, other, weak;
    struct gtm_error err = {0};
    pki_make(&ca, &(struct pki_want){.name = "ca", .authority = true}, dir);
    pki_make(&one, &(struct pki_want){.name = "one", .issuer = &ca}, dir);
    pki_make(&other, &(struct pki_want){.name = "other", .issuer = &ca}, dir);
    pki_make(&weak, &(struct pki_want){.name = "weak", .issuer = &ca, .rsa_bits = 1024}, dir);
    const struct gtm_tls_files good = {"api.tls", ca.path, one.path, one.path, NULL};
    SSL_CTX *ctx = gtm_tls_server(&good, &err);
    assert_non_null(ctx);
    assert_int_equal(SSL_CTX_get_verify_mode(ctx),
                     SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT);
    assert_int_equal(SSL_CTX_get_min_proto_version(ctx), TLS1_2_VERSION);
    assert_true(SSL_CTX_get_options(ctx) & SSL_OP_NO_RENEGOTIATION);
    assert_true(gtm_tls_cert_expires_ms(one.cert) > 0);
    SSL_CTX_free(ctx);
    refuses(ca.path, "/nowhere/c.pem", one.path, "api.tls.cert /nowhere/c.pem: No such file");
    refuses(ca.path, one.path, "/nowhere/k.pem", "api.tls.key /nowhere/k.pem: No such file");
    refuses("/nowhere/ca.pem", one.path, one.path, "api.tls.ca /nowhere/ca.pem: No such file");
    refuses(ca.path, one.path, other.path, "api.tls.key");
    refuses(ca.path, weak.path, weak.path, "too small");
    refuses("/dev/null", one.path, one.path, "api.tls.ca /dev/null");
    pki_free(&weak);
    pki_free(&other);
    pki_free(&one);
    pki_free(&ca);
}

/* A list of the CA without entries, that lasts so many days. */
static void write_list(const char *path, const struct pki_cert *ca, long days)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *when = ASN1_TIME_new();
    FILE *out = fopen(path, "a");
    assert_true(list && when && out);
    X509_CRL_set_issuer_name(list, X509_get_subject_name(ca->cert));
    X509_CRL_set1_lastUpdate(list, X509_gmtime_adj(when, -100 * 86400L));
    X509_CRL_set1_nextUpdate(list, X509_gmtime_adj(when, days * 86400L));
    assert_true(X509_CRL_sign(list, ca->key, EVP_sha256()) > 0);
    assert_int_equal(PEM_write_X509_CRL(out, list), 1);
    assert_int_equal(fclose(out), 0);
    ASN1_TIME_free(when);
    X509_CRL_free(list);
}

static void lists_of_revoked_certificates(void **state)
{
    struct pki_cert ca, one;
    struct gtm_error err = {0};
    char path[100];
    pki_make(&ca, &(struct pki_want){.name = "ca", .authority = true}, dir);
    pki_make(&one, &(struct pki_want){.name = "one", .issuer = &ca}, dir);
    snprintf(path, sizeof(path), "%s/ca.crl", dir);
    const struct gtm_tls_files files = {"api.tls", ca.path, one.path, one.path, path};
    assert_null(gtm_tls_server(&files, &err));
    assert_non_null(strstr(err.text, "api.tls.crl"));
    assert_non_null(strstr(err.text, "No such file"));
    write_list(path, &ca, 3);
    write_list(path, &ca, -2); /* out of date: it counts, and the server says so */
    SSL_CTX *ctx = gtm_tls_server(&files, &err);
    assert_non_null(ctx);
    int64_t left_ms = gtm_tls_crl_until_ms(ctx) - (int64_t)time(NULL) * 1000;
    assert_in_range(left_ms + 3 * 86400000L, 86400000L - 600000, 86400000L + 600000);
    SSL_CTX_free(ctx);
    assert_null(gtm_tls_crl_load(one.path, &err));
    assert_non_null(strstr(err.text, "no list of revoked certificates in it"));
    FILE *out = fopen(path, "a");
    assert_non_null(out);
    fputs("-----BEGIN X509 CRL-----\nMIIB\n", out); /* being written */
    assert_int_equal(fclose(out), 0);
    assert_null(gtm_tls_crl_load(path, &err));
    pki_free(&one);
    pki_free(&ca);
}

static void a_certificate_of_a_file(void **state)
{
    struct pki_cert one;
    struct gtm_error err = {0};
    pki_make(&one, &(struct pki_want){.name = "one", .until_days = 2}, dir);
    X509 *cert = gtm_tls_cert_load(one.path, &err);
    assert_non_null(cert);
    assert_int_equal(gtm_tls_cert_expires_ms(cert), gtm_tls_cert_expires_ms(one.cert));
    X509_free(cert);
    pki_free(&one);
    assert_null(gtm_tls_cert_load("/nowhere", &err));
    assert_non_null(strstr(err.text, "No such file"));
    assert_null(gtm_tls_cert_load("/dev/null", &err));
}

/* Why a client's handshake failed, as far as its own files are the cause. */
static void files_of_a_client(void **state)
{
    struct pki_cert ca, one, other, old;
    pki_make(&ca, &(struct pki_want){.name = "ca", .authority = true}, dir);
    pki_make(&one, &(struct pki_want){.name = "one", .issuer = &ca}, dir);
    pki_make(&other, &(struct pki_want){.name = "other", .issuer = &ca}, dir);
    pki_make(&old, &(struct pki_want){.name = "old", .from_days = -9, .until_days = -2}, dir);
    const struct {
        const char *ca, *cert, *key, *says;
    } cases[] = {{ca.path, one.path, one.path, NULL},
                 {ca.path, NULL, NULL, NULL},
                 {NULL, one.path, one.path, NULL},
                 {ca.path, "/nowhere/c", one.path, "/nowhere/c: No such file"},
                 {ca.path, one.path, "/nowhere/k", "/nowhere/k: No such file"},
                 {"/nowhere/ca", NULL, NULL, "/nowhere/ca: No such file"},
                 {ca.path, one.path, other.path, "key values mismatch"},
                 {ca.path, old.path, old.path, "old.pem: the certificate has ended on 20"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gtm_error err = {0};
        struct gtm_tls_files files = {
            .ca = cases[i].ca, .cert = cases[i].cert, .key = cases[i].key};
        assert_int_equal(gtm_tls_client_check(&files, &err), cases[i].says ? GTM_EIO : GTM_OK);
        assert_true(!cases[i].says || strstr(err.text, cases[i].says));
    }
    pki_free(&old);
    pki_free(&other);
    pki_free(&one);
    pki_free(&ca);
}

static void the_issuer_that_expires_first_counts(void **state)
{
    struct pki_cert root, other, middle, leaf;
    pki_make(&root, &(struct pki_want){.name = "root", .authority = true, .until_days = 9}, dir);
    pki_make(&other, &(struct pki_want){.name = "other", .authority = true, .until_days = 900},
             dir);
    pki_make(
        &middle,
        &(struct pki_want){.name = "middle", .authority = true, .until_days = 2, .issuer = &root},
        dir);
    pki_make(&leaf, &(struct pki_want){.name = "leaf", .issuer = &middle}, dir);
    pki_append(&leaf, &middle);
    pki_append(&other, &root);
    assert_int_equal(gtm_expiry_of(leaf.path, other.path).cert_ms,
                     gtm_tls_cert_expires_ms(leaf.cert));
    assert_int_equal(gtm_expiry_of(leaf.path, other.path).ca_ms,
                     gtm_tls_cert_expires_ms(middle.cert));
    assert_int_equal(gtm_expiry_of(middle.path, other.path).ca_ms,
                     gtm_tls_cert_expires_ms(root.cert));
    assert_int_equal(gtm_expiry_of(NULL, other.path).ca_ms, gtm_tls_cert_expires_ms(other.cert));
    assert_int_equal(gtm_expiry_of(dir, NULL).cert_ms, 0);
    pki_free(&root);
    pki_free(&other);
    pki_free(&middle);
    pki_free(&leaf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_issuer_that_expires_first_counts),
        cmocka_unit_test(the_one_identity),
        cmocka_unit_test(no_identity),
        cmocka_unit_test(odd_identities),
        cmocka_unit_test(files_of_a_server),
        cmocka_unit_test(a_certificate_of_a_file),
        cmocka_unit_test(files_of_a_client),
        cmocka_unit_test(lists_of_revoked_certificates),
    };
    return cmocka_run_group_tests(tests, make_dir, drop_dir);
}
