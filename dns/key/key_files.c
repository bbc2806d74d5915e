/* SPDX-License-Identifier: Apache-2.0
 *
 * BIND's two files of a key, read and written. See key.h.
 */
#include "dns/key/key_int.h"
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define BASE64_BYTES(octets) (((octets) + 2) / 3 * 4 + 1)

static size_t field_count(const struct dns_key *key)
{
    return key->info.algorithm == DNS_ALG_RSASHA256 ? DNS__RSA_FIELDS : 1;
}

static const char *field_name(const struct dns_key *key, size_t i)
{
    return key->info.algorithm == DNS_ALG_RSASHA256 ? dns__rsa_fields[i].in_file : "PrivateKey";
}

/* What follows "name:" in the first line that begins so, or NULL. */
static const char *find_field(const char *text, const char *name, unsigned *ret_line)
{
    size_t len = strlen(name);

    for (*ret_line = 1; text; ++*ret_line) {
        text += strspn(text, " \t");
        if (strncasecmp(text, name, len) == 0 && text[len] == ':')
            return text + len + 1 + strspn(text + len + 1, " \t");
        text = strchr(text, '\n');
        text = text ? text + 1 : NULL;
    }
    return NULL;
}

static int check_kind(const struct dns_key *key, const char *text, struct gtm_error *err)
{
    unsigned line = 0;
    const char *value = find_field(text, "Private-key-format", &line);

    if (!value || strncmp(value, "v1.", 3) != 0)
        return gtm_error_set(err, GTM_EPARSE,
                             "this is no private key as BIND writes it, which begins with "
                             "Private-key-format: v1.x%s",
                             strstr(text, "-----BEGIN") ? "; PEM is not read" : "");
    if (find_field(text, "Label", &line))
        return gtm_error_at(err, GTM_EUNSUPPORTED, NULL, line, 0,
                            "the private key lies in an HSM: a KSK can stay there, behind a hook");
    value = find_field(text, "Algorithm", &line);
    if (!value || strtol(value, NULL, 10) != key->info.algorithm)
        return gtm_error_at(err, GTM_EINVAL, NULL, value ? line : 0, 0,
                            "the private key is not of algorithm %u, as the public key %u is: take "
                            "both files of one key",
                            key->info.algorithm, key->info.tag);
    return 0;
}

static int read_numbers(const struct dns_key *key, const char *text, struct dns__numbers *out,
                        struct gtm_error *err)
{
    for (size_t i = 0; i < field_count(key); i++) {
        unsigned line = 0;
        const char *value = find_field(text, field_name(key, i), &line);

        if (!value)
            return gtm_error_set(err, GTM_EPARSE,
                                 "the private key has no line %s: see whether it was copied whole",
                                 field_name(key, i));
        if (!dns__key_base64(value, strcspn(value, "\n"), out->octets[i], sizeof out->octets[i],
                             &out->len[i]))
            return gtm_error_at(
                err, GTM_EPARSE, NULL, line, 0,
                "%s is no base64 of at most %zu octets: see whether it was copied whole",
                field_name(key, i), sizeof out->octets[i]);
    }
    return 0;
}

static int parse_secret(struct dns_key *key, const char *text, size_t len, struct gtm_error *err)
{
    struct gtm_text clean = {0};
    struct dns__numbers numbers;
    int rc = dns__key_text_open(&clean, text, len, &len, err);

    rc = rc ? rc : check_kind(key, clean.own, err);
    rc = rc ? rc : read_numbers(key, clean.own, &numbers, err);
    rc = rc ? rc : dns__key_set_secret(key, &numbers, err);
    explicit_bzero(&numbers, sizeof numbers);
    gtm_text_close(&clean);
    return rc;
}

struct only {
    const uint8_t *zone;
    struct dns_key *key;
};

static int take_only(void *ctx, const uint8_t *rdata, size_t len, struct gtm_error *err)
{
    struct only *only = ctx;

    if (only->key)
        return gtm_error_set(err, GTM_EINVAL,
                             "there is a second DNSKEY record: give each key in files of its own");
    only->key = dns_key_public(only->zone, rdata, len, err);
    return only->key ? 0 : GTM_EINVAL;
}

struct dns_key *dns_key_parse(const uint8_t *zone, const char *public_text, size_t public_len,
                              const char *private_text, size_t private_len, struct gtm_error *err)
{
    struct only only = {.zone = zone};

    if (dns_key_records(zone, public_text, public_len, take_only, &only, err) == 0 &&
        (!private_text || parse_secret(only.key, private_text, private_len, err) == 0))
        return only.key;
    dns_key_unref(only.key);
    return NULL;
}

/* path with this ending in place of its own. dnssec-keygen prints the name without one, and a shell
 * completes it up to the dot. */
static char *with_ending(const char *path, const char *ending, struct gtm_error *err)
{
    const char *dot = strrchr(path, '.');
    bool has_one = dot && (!dot[1] || strcmp(dot, ".key") == 0 || strcmp(dot, ".private") == 0);
    char *name =
        gtm_asprintf("%.*s%s", (int)(has_one ? (size_t)(dot - path) : strlen(path)), path, ending);

    if (!name)
        gtm_error_set(err, GTM_ENOMEM, "no memory to read a key");
    return name;
}

static void place(struct gtm_error *err, const char *path)
{
    if (err)
        snprintf(err->file, sizeof err->file, "%s", path);
}

static int read_file(const char *path, char **ret_text, size_t *ret_len, struct gtm_error *err)
{
    int rc = gtm_fs_read(path, DNS_KEY_TEXT_MAX, ret_text, ret_len, err);

    if (rc == GTM_ENOTFOUND)
        gtm_error_at(
            err, rc, path, 0, 0,
            "there is no such file: a key is two files side by side, K*.key and K*.private");
    if (rc == GTM_EDENIED)
        gtm_error_at(err, rc, path, 0, 0,
                     "this user may not read the file: run the command as its owner");
    return rc;
}

struct dns_key *dns_key_read_public(const uint8_t *zone, const char *path, struct gtm_error *err)
{
    char *name = with_ending(path, ".key", err), *text = NULL;
    struct dns_key *key = NULL;
    size_t len = 0;

    if (name && read_file(name, &text, &len, err) == 0) {
        key = dns_key_parse(zone, text, len, NULL, 0, err);
        if (!key)
            place(err, name);
    }
    gtm_free(text);
    gtm_free(name);
    return key;
}

static int read_secret(struct dns_key *key, const char *path, struct gtm_error *err)
{
    struct stat info;
    char *text = NULL;
    size_t len = 0;
    int rc = read_file(path, &text, &len, err);

    if (rc != 0)
        return rc;
    if (stat(path, &info) == 0 && (info.st_mode & S_IROTH))
        rc = gtm_error_set(err, GTM_EDENIED,
                           "everybody may read this private key (mode %04o): chmod 600 it, and "
                           "roll the key if others could get at it",
                           (unsigned)(info.st_mode & 07777));
    else
        rc = parse_secret(key, text, len, err);
    if (rc != 0)
        place(err, path);
    gtm_free_secret(text, len);
    return rc;
}

struct dns_key *dns_key_read(const uint8_t *zone, const char *path, struct gtm_error *err)
{
    struct dns_key *key = dns_key_read_public(zone, path, err);
    char *name = key ? with_ending(path, ".private", err) : NULL;

    if (!name || read_secret(key, name, err) != 0) {
        dns_key_unref(key);
        key = NULL;
    }
    gtm_free(name);
    return key;
}

void dns_key_public_text(const struct dns_key *key, struct gtm_buf *out)
{
    char zone[DNS_NAME_TEXT_MAX];
    unsigned char text[BASE64_BYTES(DNS_KEY_RDATA_MAX)];

    EVP_EncodeBlock(text, key->rdata + DNS__KEY_HEAD, key->info.rdata_len - DNS__KEY_HEAD);
    gtm_buf_addf(out, "%s IN DNSKEY %u %u %u %s\n", dns_name_text(key->zone, zone), key->info.flags,
                 DNS__KEY_PROTOCOL, key->info.algorithm, text);
}

bool dns_key_private_text(const struct dns_key *key, struct gtm_buf *out)
{
    struct dns__numbers numbers;
    /* Appended at once, since a buffer that grows leaves copies behind. */
    char text[128 + DNS__RSA_FIELDS * (32 + BASE64_BYTES(sizeof numbers.octets[0]))];

    if (!key->secret)
        return false;
    int len = snprintf(text, sizeof text, "Private-key-format: v1.2\nAlgorithm: %u (%s)\n",
                       key->info.algorithm, dns_algorithm_name(key->info.algorithm));

    if (!dns__key_get_secret(key, &numbers))
        out->failed = true;
    for (size_t i = 0; !out->failed && i < field_count(key); i++) {
        len += snprintf(text + len, sizeof text - (size_t)len, "%s: ", field_name(key, i));
        len += EVP_EncodeBlock((unsigned char *)text + len, numbers.octets[i], (int)numbers.len[i]);
        text[len++] = '\n';
    }
    gtm_buf_add(out, text, (size_t)len);
    explicit_bzero(text, sizeof text);
    explicit_bzero(&numbers, sizeof numbers);
    return true;
}
