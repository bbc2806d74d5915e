/* SPDX-License-Identifier: Apache-2.0
 *
 * See revoked.h.
 */
#include "gtm/base/revoked.h"

#include "gtm/base/fs.h"
#include "gtm/base/hex.h"
#include "gtm/base/mem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <sys/stat.h>

#define SETTINGS_MAX_BYTES (1u << 20)
/* deploy/etcd-disconnect gives it the time of the list for which it has succeeded. */
#define DISCONNECTED_FILE "/run/gtm-etcd/disconnected"
#define STARTED_FILE      "/run/gtm-etcd/inode" /* gtm-etcd.service writes it at each start */

static const char *print_serial(const ASN1_INTEGER *serial, char out[GTM_SERIAL_BYTES])
{
    int len = serial ? ASN1_STRING_length(serial) : 0;
    out[0] = '\0';
    if (len > 0 && 2 * len < GTM_SERIAL_BYTES)
        gtm_hex_upper(ASN1_STRING_get0_data(serial), (size_t)len, out);
    return out;
}

const char *gtm_cert_serial(const X509 *cert, char out[GTM_SERIAL_BYTES])
{
    return print_serial(cert ? X509_get0_serialNumber(cert) : NULL, out);
}

bool gtm_serial_ok(const char *text)
{
    size_t len = text ? strspn(text, "0123456789ABCDEF") : 0;
    return len > 0 && len < GTM_SERIAL_BYTES && len % 2 == 0 && !text[len];
}

/* Frees list. */
static bool add_serials(X509_CRL *list, struct gtm_map *serials)
{
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
    char serial[GTM_SERIAL_BYTES];
    bool ok = true;
    for (int i = 0; ok && i < sk_X509_REVOKED_num(entries); i++) {
        print_serial(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i)), serial);
        ok = !serial[0] || gtm_map_put(serials, serial, serials, NULL) == GTM_OK;
    }
    X509_CRL_free(list);
    return ok;
}

bool gtm_revoked_parse(const char *data, size_t len, struct gtm_map *serials)
{
    X509_CRL *list = d2i_X509_CRL(NULL, &(const unsigned char *){(const void *)data}, (long)len);
    BIO *in = list ? NULL : BIO_new_mem_buf(data, (int)len);
    bool found = list != NULL, ok = !list || add_serials(list, serials);
    while (ok && in && (list = PEM_read_bio_X509_CRL(in, NULL, NULL, NULL)) != NULL) {
        found = true;
        ok = add_serials(list, serials);
    }
    BIO_free(in);
    ERR_clear_error();
    return found && ok;
}

static bool add_entry(X509_CRL *list, const char *serial, ASN1_TIME *when)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    BIGNUM *number = NULL;
    ASN1_INTEGER *integer = BN_hex2bn(&number, serial) ? BN_to_ASN1_INTEGER(number, NULL) : NULL;
    bool ok = entry && integer && X509_REVOKED_set_serialNumber(entry, integer) &&
              X509_REVOKED_set_revocationDate(entry, when) && X509_CRL_add0_revoked(list, entry);
    if (!ok)
        X509_REVOKED_free(entry);
    ASN1_INTEGER_free(integer);
    BN_free(number);
    return ok;
}

/* The list is valid from 1970 for ever, so that no clock has a say in it. */
bool gtm_revoked_print(const struct gtm_map *serials, struct gtm_buf *out)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509_CRL *list = X509_CRL_new();
    X509_NAME *name = X509_NAME_new();
    ASN1_TIME *from = ASN1_TIME_set(NULL, 0), *until = ASN1_TIME_new();
    bool ok =
        key && list && name && from && until && ASN1_TIME_set_string(until, "99991231235959Z") &&
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
                                   (const unsigned char *)"gtm revocations", -1, -1, 0) &&
        X509_CRL_set_version(list, X509_CRL_VERSION_2) && X509_CRL_set_issuer_name(list, name) &&
        X509_CRL_set1_lastUpdate(list, from) && X509_CRL_set1_nextUpdate(list, until);
    const char *serial;
    void *value;
    for (size_t it = 0; ok && gtm_map_next(serials, &it, &serial, &value);)
        ok = add_entry(list, serial, from);
    unsigned char *der = NULL;
    int len = ok && X509_CRL_sort(list) && X509_CRL_sign(list, key, EVP_sha256()) > 0
                  ? i2d_X509_CRL(list, &der)
                  : 0;
    if (len > 0)
        gtm_buf_add(out, der, (size_t)len);
    OPENSSL_free(der);
    ASN1_TIME_free(from);
    ASN1_TIME_free(until);
    X509_NAME_free(name);
    X509_CRL_free(list);
    EVP_PKEY_free(key);
    return len > 0 && !out->failed;
}

bool gtm_revoked_is_in_use(void)
{
    struct stat settings, started;
    char *text = NULL;
    bool named = gtm_fs_read_text(GTM_ETCD_SETTINGS, SETTINGS_MAX_BYTES, &text, NULL,
                                  &(struct gtm_error){0}) == GTM_OK &&
                 strstr(text, "\nETCD_CLIENT_CRL_FILE=" GTM_REVOKED_FILE) &&
                 strstr(text, "\nETCD_PEER_CRL_FILE=" GTM_REVOKED_FILE);
    gtm_free(text);
    return named && (stat(STARTED_FILE, &started) != 0 || stat(GTM_ETCD_SETTINGS, &settings) != 0 ||
                     started.st_mtime >= settings.st_mtime);
}

/* 0 if there is no such file. */
static int64_t written_ns(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec : 0;
}

bool gtm_revoked_may_be_connected(void)
{
    int64_t list_ns = written_ns(GTM_REVOKED_FILE), started_ns = written_ns(STARTED_FILE);
    return started_ns && list_ns > started_ns && list_ns != written_ns(DISCONNECTED_FILE);
}
