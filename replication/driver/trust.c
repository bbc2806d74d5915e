/* SPDX-License-Identifier: Apache-2.0
 *
 * See trust.h.
 */
#include "replication/driver/trust.h"

#include "gtm/base/fs.h"
#include "gtm/base/hex.h"
#include "gtm/base/rand.h"
#include "replication/driver/files.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CHAIN_MAX 512 /* certificates that are read from a file */
#define PEM_END   "-----END CERTIFICATE-----\n"

static const char *const level_lines[REPL_TLS_LEVELS] = {"", "none\n", "encrypted\n", "verified\n",
                                                         "named\n"};

/* --- the files --- */

static enum repl_tls_level level_of(const char *text)
{
    enum repl_tls_level level = REPL_TLS_NAMED;
    while (strncmp(text, level_lines[level], strlen(level_lines[level])) != 0)
        level--;
    return level;
}

enum repl_tls_level repl_trust_read(const char *state, const char *member, struct repl_trust *ret)
{
    snprintf(ret->path, sizeof(ret->path), "%s/trust-%s.pem", state, member);
    repl_file_start(ret->path, ret->text, sizeof(ret->text));
    ret->level = level_of(ret->text);
    return ret->level;
}

void repl_trust_store(const char *state, const char *member, const char *text)
{
    struct repl_trust had;
    repl_trust_read(state, member, &had);
    if (strcmp(had.text, text) == 0)
        return;
    if (*text)
        (void)!gtm_fs_write_atomic(had.path, text, strlen(text), 0600, NULL);
    else
        unlink(had.path);
}

/* --- what is published --- */

void repl_trust_set_level(enum repl_tls_level level, char out[REPL_TRUST_BYTES])
{
    snprintf(out, REPL_TRUST_BYTES, "%s", level_lines[level]);
}

/* Returns NULL without memory. */
static STACK_OF(X509) * read_certificates(const char *path)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    BIO *file = BIO_new_file(path, "re");
    while (all && file && sk_X509_num(all) < CHAIN_MAX) {
        X509 *cert = PEM_read_bio_X509(file, NULL, NULL, NULL);
        if (!cert || !sk_X509_push(all, cert)) {
            X509_free(cert);
            break;
        }
    }
    BIO_free(file);
    ERR_clear_error();
    return all;
}

static bool names_host(X509 *cert, const char *host)
{
    return cert &&
           (X509_check_ip_asc(cert, host, 0) == 1 || X509_check_host(cert, host, 0, 0, NULL) == 1);
}

bool repl_certificate_serves(const char *path, const char *host)
{
    STACK_OF(X509) *chain = read_certificates(path);
    X509 *cert = sk_X509_value(chain, 0);
    struct tm end;
    bool names = names_host(cert, host) && ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) &&
                 end.tm_year + 1900 == 9999;
    sk_X509_pop_free(chain, X509_free);
    return names;
}

/* Verifies the chain as a client would. Returns its root for X509_free, or NULL with *ret_why. A
 * public CA signs for anybody, so it counts only together with the name. */
static X509 *find_root(STACK_OF(X509) * chain, const char *ca_path, bool named,
                       const char **ret_why)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    X509 *root = NULL;
    *ret_why = "out of memory";
    if (store && ctx && X509_STORE_CTX_init(ctx, store, sk_X509_value(chain, 0), chain)) {
        for (int i = 0; i < sk_X509_num(chain); i++)
            if (X509_self_signed(sk_X509_value(chain, i), 1) == 1)
                X509_STORE_add_cert(store, sk_X509_value(chain, i));
        X509_STORE_load_file(store, ca_path);
        if (named)
            X509_STORE_load_path(store, X509_get_default_cert_dir());
        X509_STORE_CTX_set_default(ctx, "ssl_server");
        if (X509_verify_cert(ctx) == 1) {
            const STACK_OF(X509) *found = X509_STORE_CTX_get0_chain(ctx);
            root = X509_dup(sk_X509_value(found, sk_X509_num(found) - 1));
        }
        *ret_why = X509_verify_cert_error_string(X509_STORE_CTX_get_error(ctx));
    }
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    return root;
}

static void add_fingerprint(const X509 *cert, const EVP_MD *hash, struct gtm_buf *out)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    char hex[2 * EVP_MAX_MD_SIZE + 1];
    unsigned len;
    if (X509_digest(cert, hash, digest, &len) != 1)
        return;
    gtm_hex(digest, len, hex);
    gtm_buf_addf(out, "%s\n", hex);
}

/* `key` may be NULL. */
static bool add_pem(X509 *cert, EVP_PKEY *key, struct gtm_buf *out)
{
    BIO *pem = BIO_new(BIO_s_mem());
    char *data = NULL;
    bool good = pem && PEM_write_bio_X509(pem, cert) &&
                (!key || PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL));
    long len = good ? BIO_get_mem_data(pem, &data) : 0;
    if (len > 0)
        gtm_buf_add(out, data, (size_t)len);
    BIO_free(pem);
    return len > 0 && !out->failed;
}

enum repl_tls_level repl_trust_describe(const char *cert_path, const char *ca_path,
                                        const char *host, char out[REPL_TRUST_BYTES],
                                        const char **ret_why)
{
    STACK_OF(X509) *chain = read_certificates(cert_path);
    X509 *cert = sk_X509_value(chain, 0);
    bool named = names_host(cert, host);
    struct gtm_buf text = {0};
    *ret_why = "its agent cannot read the file";
    X509 *root = cert ? find_root(chain, ca_path, named, ret_why) : NULL;
    enum repl_tls_level level = named ? REPL_TLS_NAMED : REPL_TLS_VERIFIED;
    if (root) {
        gtm_buf_adds(&text, level_lines[level]);
        add_fingerprint(cert, EVP_sha1(), &text); /* all that libmariadb knows before 3.4 */
        add_fingerprint(cert, EVP_sha256(), &text);
        *ret_why = "its CA's certificate is too large";
    }
    if (root && add_pem(root, NULL, &text) && text.len < REPL_TRUST_BYTES) {
        memcpy(out, text.data, text.len + 1);
    } else {
        level = REPL_TLS_ENCRYPTED;
        repl_trust_set_level(level, out);
    }
    gtm_buf_fini(&text);
    X509_free(root);
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return level;
}

void repl_trust_keep_earlier(char text[REPL_TRUST_BYTES], const char *earlier)
{
    const char *end = strstr(earlier, PEM_END);
    size_t len = strlen(text), more = end ? (size_t)(end - earlier) + strlen(PEM_END) : 0;
    if (level_of(text) < REPL_TLS_VERIFIED)
        return;
    if (strncmp(earlier, text, len) == 0)
        snprintf(text, REPL_TRUST_BYTES, "%s", earlier);
    else if (len + more < REPL_TRUST_BYTES)
        snprintf(text + len, REPL_TRUST_BYTES - len, "%.*s", (int)more, earlier);
}

/* --- a certificate for a server that has none --- */

static bool add_name(GENERAL_NAMES *names, const char *host)
{
    struct in6_addr parsed;
    bool numeric = inet_pton(strchr(host, ':') ? AF_INET6 : AF_INET, host, &parsed) == 1;
    GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, numeric ? GEN_IPADD : GEN_DNS, host, 0);
    if (name && sk_GENERAL_NAME_push(names, name))
        return true;
    GENERAL_NAME_free(name);
    return false;
}

/* Clients find a root by its subject, so no two have the same. */
static bool name_certificate(X509 *cert, const struct repl_member *member)
{
    X509_NAME *subject = X509_get_subject_name(cert);
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    uint32_t serial = 0;
    char text[64];
    bool good = gtm_rand_secure(&serial, sizeof(serial)) == 0;
    snprintf(text, sizeof(text), "gtm %.48s %08x", member->name, (unsigned)serial);
    good = good && ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), UINT64_C(1) + serial) &&
           X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (unsigned char *)text, -1, -1,
                                      0) &&
           X509_set_issuer_name(cert, subject) && names && add_name(names, member->host) &&
           (!*member->address || strcmp(member->address, member->host) == 0 ||
            add_name(names, member->address)) &&
           X509_add1_ext_i2d(cert, NID_subject_alt_name, names, 0, X509V3_ADD_DEFAULT) == 1;
    GENERAL_NAMES_free(names);
    return good;
}

bool repl_make_certificate(const struct repl_member *member, struct gtm_buf *out)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *cert = X509_new();
    bool good = key && cert && X509_set_version(cert, X509_VERSION_3) &&
                name_certificate(cert, member) &&
                ASN1_TIME_set_string_X509(X509_getm_notBefore(cert), "19700102000000Z") &&
                ASN1_TIME_set_string_X509(X509_getm_notAfter(cert), "99991231235959Z") &&
                X509_set_pubkey(cert, key) && X509_sign(cert, key, EVP_sha256()) > 0 &&
                add_pem(cert, key, out);
    X509_free(cert);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return good;
}

/* --- findings --- */

bool repl_crosses_hosts(const struct repl_spec *spec)
{
    for (int m = 0; m < spec->members_count; m++) {
        const char *host = spec->members[m].host;
        struct in_addr parsed;
        bool loopback = inet_pton(AF_INET, host, &parsed) == 1
                            ? ntohl(parsed.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET
                            : strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0;
        if (!loopback)
            return true;
    }
    return false;
}

void repl_trust_check_upstream(const char *state, const struct repl_spec *spec,
                               const struct repl_database *db, struct repl_defects *defects)
{
    struct repl_trust trust;
    if (db->streaming && db->upstream >= 0 && repl_crosses_hosts(spec) &&
        repl_trust_read(state, spec->members[db->upstream].name, &trust) == REPL_TLS_UNKNOWN)
        repl_defect_add(defects, REPL_DEFECT_PLAIN,
                        "the primary's agent publishes no certificate: upgrade that agent");
}
