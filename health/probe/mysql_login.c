/* SPDX-License-Identifier: Apache-2.0
 *
 * See mysql_login.h. The formats are those of "Connection Phase" in the servers' descriptions of
 * the protocol.
 */
#include "health/probe/mysql_login.h"

#include <mariadb/mysqld_error.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <string.h>

#define HEADER_BYTES 4
#define PROTOCOL     10
#define ROUNDS_MAX   8 /* packets of the server in one login */
#define RSA_BYTES    1024
#define UTF8MB4      45
#define NATIVE       "mysql_native_password"
#define CACHING_SHA2 "caching_sha2_password"
#define SHA256       "sha256_password"

/* LONG_PASSWORD, PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION and PLUGIN_AUTH. Without LOCAL_FILES
 * and MULTI_STATEMENTS, a server gets no file, and a query is one statement. */
enum { CAPABILITIES = 0x8a201, WITH_DATABASE = 0x8, WITH_TLS = 0x800 };
/* Where the fields of a greeting begin, from the end of the server's version. */
enum { AT_NONCE = 5, AT_CAPABILITIES = 14, AT_NONCE_REST = 32, AT_PLUGIN = 45 };
enum { MORE_DATA = 1, FAST_LOGIN = 3, FULL_LOGIN = 4 };

/* --- packets --- */

bool health_mysql_next(struct health_mysql *m, struct health_mysql_packet *ret)
{
    size_t left = m->in.len - m->taken;
    if (left == 0) {
        m->in.len = m->taken = 0;
        return false;
    }
    const uint8_t *at = (const uint8_t *)m->in.data + m->taken;
    size_t len = left < HEADER_BYTES ? 0 : at[0] | (size_t)at[1] << 8 | (size_t)at[2] << 16;
    if (left < HEADER_BYTES + len)
        return false;
    *ret = (struct health_mysql_packet){at + HEADER_BYTES, len};
    m->sequence = (uint8_t)(at[3] + 1);
    m->taken += HEADER_BYTES + len;
    return true;
}

/* Returns the packet's place in `out`, for end_packet. */
static size_t begin_packet(struct health_mysql *m)
{
    size_t start = m->out.len;
    gtm_buf_add(&m->out, (uint8_t[HEADER_BYTES]){[3] = m->sequence++}, HEADER_BYTES);
    return start;
}

static void end_packet(struct health_mysql *m, size_t start)
{
    for (size_t i = 0; !m->out.failed && i < 3; i++)
        m->out.data[start + i] = (char)((m->out.len - start - HEADER_BYTES) >> 8 * i);
}

static void add_text(struct health_mysql *m, const char *text)
{
    gtm_buf_add(&m->out, text, strlen(text) + 1);
}

void health_mysql_command(struct health_mysql *m, char command, const char *text)
{
    m->sequence = 0;
    size_t start = begin_packet(m);
    gtm_buf_addf(&m->out, "%c%s", command, text);
    end_packet(m, start);
}

void health_mysql_read_error(struct health_mysql_packet p, struct health_mysql_error *ret)
{
    size_t skip = p.len < 3 ? p.len : p.len >= 9 && p.data[3] == '#' ? 9 : 3; /* the SQLSTATE */
    ret->code = p.len < 3 ? 0 : p.data[1] | (unsigned)p.data[2] << 8;
    ret->result = ret->code == ER_HOST_IS_BLOCKED ? HEALTH_RESULT_LOCAL : HEALTH_RESULT_ANSWER;
    /* The server's texts may be translated, and policy_reports_full reads the first one. */
    if (ret->code == ER_CON_COUNT_ERROR)
        snprintf(ret->text, sizeof(ret->text), "the server has too many connections (error 1040)");
    else if (ret->code == ER_HOST_IS_BLOCKED)
        snprintf(ret->text, sizeof(ret->text),
                 "not checked: the server has blocked this host (error 1129): run mysqladmin "
                 "flush-hosts");
    else
        snprintf(ret->text, sizeof(ret->text), "%.*s (error %u)",
                 (int)(p.len - skip < 128 ? p.len - skip : 128), p.data + skip, ret->code);
}

void health_mysql_sent(struct health_mysql *m)
{
    if (m->out.data)
        OPENSSL_cleanse(m->out.data, m->out.len);
    gtm_buf_clear(&m->out);
}

void health_mysql_fini(struct health_mysql *m)
{
    health_mysql_sent(m);
    gtm_buf_fini(&m->out);
    gtm_buf_fini(&m->in);
}

/* --- passwords --- */

static bool uses(const struct health_mysql *m, const char *plugin)
{
    return strcmp(m->plugin, plugin) == 0;
}

bool health_mysql_knows_plugin(const struct health_mysql *m)
{
    return uses(m, NATIVE) || uses(m, CACHING_SHA2) || uses(m, SHA256);
}

static const char *password_of(const struct health_mysql *m)
{
    return m->user && m->password ? m->password : "";
}

/* H(password) XOR H(nonce and H(H(password))), where the two plugins differ in H and the order. */
static void add_scramble(struct health_mysql *m)
{
    bool native = uses(m, NATIVE);
    const EVP_MD *md = native ? EVP_sha1() : EVP_sha256();
    size_t len = (size_t)EVP_MD_get_size(md);
    uint8_t once[EVP_MAX_MD_SIZE] = {0}, mask[EVP_MAX_MD_SIZE] = {0};
    uint8_t both[EVP_MAX_MD_SIZE + sizeof(m->nonce)];
    memcpy(both + (native ? 0 : len), m->nonce, sizeof(m->nonce));
    m->out.failed |=
        !EVP_Digest(m->password, strlen(m->password), once, NULL, md, NULL) ||
        !EVP_Digest(once, len, both + (native ? sizeof(m->nonce) : 0), NULL, md, NULL) ||
        !EVP_Digest(both, len + sizeof(m->nonce), mask, NULL, md, NULL);
    for (size_t i = 0; i < len; i++)
        gtm_buf_addc(&m->out, (char)(once[i] ^ mask[i]));
    OPENSSL_cleanse(once, sizeof(once));
}

/* For a server without TLS. With a key that cannot be used, the reply stays empty. */
static void add_encrypted(struct health_mysql *m, struct health_mysql_packet pem)
{
    uint8_t plain[RSA_BYTES], sealed[RSA_BYTES];
    size_t len = strlen(password_of(m)) + 1, sealed_len = sizeof(sealed);
    for (size_t i = 0; i < len && i < sizeof(plain); i++)
        plain[i] = (uint8_t)password_of(m)[i] ^ m->nonce[i % sizeof(m->nonce)];
    BIO *bio = BIO_new_mem_buf(pem.data, (int)pem.len);
    /* With an empty pass phrase, OpenSSL never asks the terminal for one. */
    EVP_PKEY *key = bio ? PEM_read_bio_PUBKEY(bio, NULL, NULL, (char[]){""}) : NULL;
    EVP_PKEY_CTX *ctx = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    if (ctx && len <= sizeof(plain) && EVP_PKEY_get_size(key) <= RSA_BYTES &&
        EVP_PKEY_encrypt_init(ctx) == 1 &&
        EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
        EVP_PKEY_encrypt(ctx, sealed, &sealed_len, plain, len) == 1)
        gtm_buf_add(&m->out, sealed, sealed_len);
    OPENSSL_cleanse(plain, sizeof(plain));
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    BIO_free(bio);
    ERR_clear_error();
}

/* A signature of the wrong length would count as an unfinished handshake. */
static const uint8_t no_signature[96];

static void add_first_reply(struct health_mysql *m)
{
    if (uses(m, "client_ed25519"))
        gtm_buf_add(&m->out, no_signature, 64);
    else if (uses(m, SHA256) && (m->uses_tls || !*password_of(m)))
        add_text(m, password_of(m));
    else if (uses(m, SHA256))
        gtm_buf_addc(&m->out, 1); /* asks for the public key */
    else if (health_mysql_knows_plugin(m) && *password_of(m))
        add_scramble(m);
}

static void add_later_reply(struct health_mysql *m, struct health_mysql_packet p)
{
    bool full = uses(m, CACHING_SHA2) && p.len == 2 && p.data[1] == FULL_LOGIN;
    if (uses(m, "parsec"))
        gtm_buf_add(&m->out, no_signature, 96);
    else if (full && m->uses_tls)
        add_text(m, password_of(m));
    else if (full)
        gtm_buf_addc(&m->out, 2); /* asks for the public key */
    else if (uses(m, CACHING_SHA2) || uses(m, SHA256))
        add_encrypted(m, (struct health_mysql_packet){p.data + 1, p.len - 1});
}

/* --- the login --- */

bool health_mysql_recognise(const void *data, size_t len)
{
    const uint8_t *at = data;
    if (len < HEADER_BYTES + 3 || at[1] > 1 || at[2] != 0 || at[3] != 0)
        return false;
    /* A version begins with a digit, and the codes of errors are above 1000. */
    return (at[4] == PROTOCOL && at[5] >= '0' && at[5] <= '9') ||
           (at[4] == HEALTH_MYSQL_ERR && at[6] >= 3 && at[6] < 40);
}

/* This is the whole request for TLS, and the beginning of the response. */
static void add_capabilities(struct health_mysql *m)
{
    uint32_t bits = CAPABILITIES | (m->database ? WITH_DATABASE : 0) | (m->uses_tls ? WITH_TLS : 0);
    uint8_t head[32] = {(uint8_t)bits, (uint8_t)(bits >> 8), (uint8_t)(bits >> 16)};
    head[7] = 1; /* packets of up to 16 MiB */
    head[8] = UTF8MB4;
    gtm_buf_add(&m->out, head, sizeof(head));
}

void health_mysql_respond(struct health_mysql *m)
{
    size_t start = begin_packet(m);
    add_capabilities(m);
    add_text(m, m->user ? m->user : "gtm_probe");
    size_t length_at = m->out.len;
    gtm_buf_addc(&m->out, 0);
    add_first_reply(m);
    if (!m->out.failed)
        m->out.data[length_at] = (char)(m->out.len - length_at - 1);
    if (m->database)
        add_text(m, m->user ? m->database : "");
    add_text(m, m->plugin);
    end_packet(m, start);
}

static enum health_mysql_step read_greeting(struct health_mysql *m, struct health_mysql_packet p)
{
    const uint8_t *at = memchr(p.data, 0, p.len);
    size_t left = at ? p.len - (size_t)(at - p.data) : 0;
    if (left < AT_PLUGIN)
        return HEALTH_MYSQL_GARBAGE;
    m->greeted = true;
    memcpy(m->nonce, at + AT_NONCE, 8);
    memcpy(m->nonce + 8, at + AT_NONCE_REST, sizeof(m->nonce) - 8);
    /* The server asks for another plugin if the account needs one. */
    bool sha2 = memmem(at + AT_PLUGIN, left - AT_PLUGIN, CACHING_SHA2, strlen(CACHING_SHA2));
    snprintf(m->plugin, sizeof(m->plugin), "%s", sha2 ? CACHING_SHA2 : NATIVE);
    m->uses_tls = m->wants_tls && at[AT_CAPABILITIES + 1] & WITH_TLS >> 8;
    if (m->uses_tls) {
        size_t start = begin_packet(m);
        add_capabilities(m);
        end_packet(m, start);
        m->taken = m->in.len; /* what came before TLS must not count as protected by it */
    }
    return HEALTH_MYSQL_GREETED;
}

/* An error in place of the greeting is not about the login, unless the host has no account. */
static enum health_mysql_step read_refusal(const struct health_mysql *m, unsigned code)
{
    bool all = m->greeted ? code == ER_CON_COUNT_ERROR || code == ER_HOST_IS_BLOCKED ||
                                code == ER_SERVER_SHUTDOWN
                          : code != ER_HOST_NOT_PRIVILEGED;
    return all ? HEALTH_MYSQL_UNAVAILABLE : HEALTH_MYSQL_REJECTED;
}

static void reply(struct health_mysql *m, struct health_mysql_packet p)
{
    if (uses(m, CACHING_SHA2) && p.len == 2 && p.data[0] == MORE_DATA && p.data[1] == FAST_LOGIN)
        return;
    size_t start = begin_packet(m);
    if (p.data[0] == HEALTH_MYSQL_EOF) { /* the name of another plugin, and its nonce */
        size_t name_len = strnlen((const char *)p.data + 1, p.len - 1);
        snprintf(m->plugin, sizeof(m->plugin), "%.*s", (int)name_len, p.data + 1);
        if (p.len >= name_len + 2 + sizeof(m->nonce))
            memcpy(m->nonce, p.data + name_len + 2, sizeof(m->nonce));
        add_first_reply(m);
    } else {
        add_later_reply(m, p);
    }
    end_packet(m, start);
}

enum health_mysql_step health_mysql_login(struct health_mysql *m,
                                          struct health_mysql_error *ret_error)
{
    struct health_mysql_packet p;
    if (!m->greeted && m->in.len >= HEADER_BYTES + 3 &&
        !health_mysql_recognise(m->in.data, m->in.len))
        return HEALTH_MYSQL_GARBAGE;
    while (health_mysql_next(m, &p)) {
        if (p.len == 0 || ++m->rounds > ROUNDS_MAX)
            return HEALTH_MYSQL_GARBAGE;
        if (p.data[0] == HEALTH_MYSQL_ERR) {
            health_mysql_read_error(p, ret_error);
            return read_refusal(m, ret_error->code);
        }
        if (!m->greeted)
            return read_greeting(m, p);
        if (p.data[0] == HEALTH_MYSQL_OK)
            return HEALTH_MYSQL_LOGGED_IN;
        reply(m, p);
    }
    return HEALTH_MYSQL_MORE;
}
