/* SPDX-License-Identifier: Apache-2.0
 *
 * See http_login.h.
 */
#include "gtm/base/http_login.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/text.h"

#include <openssl/evp.h>
#include <string.h>

#define FILE_BYTES 16384
#define BLANKS     " \t\r\n"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

void gtm_http_secret_free(char *text)
{
    if (text)
        explicit_bzero(text, strlen(text));
    gtm_free(text);
}

void gtm_http_headers_fini(struct gtm_http_headers *headers)
{
    for (size_t i = 0; i < headers->count; i++)
        gtm_http_secret_free((char *)headers->lines[i]);
    *headers = (struct gtm_http_headers){0};
}

int gtm_http_headers_add(struct gtm_http_headers *headers, const char *name, const char *value,
                         struct gtm_error *err)
{
    char *line = headers->count < GTM_HTTP_HEADERS_MAX ? gtm_asprintf("%s%s", name, value) : NULL;
    if (!line)
        return gtm_error_nomem(err);
    headers->lines[headers->count++] = line;
    return GTM_OK;
}

static char *read_file(const char *path, struct gtm_error *err)
{
    char *text = NULL;
    int rc = gtm_fs_read_text(path, FILE_BYTES, &text, NULL, NULL);
    if (rc != GTM_OK)
        gtm_error_set(err, rc, "%.300s: %s", path, gtm_err_text(rc));
    return text;
}

static void trim_end(char *text, const char *blanks)
{
    for (size_t len = strlen(text); len > 0 && strchr(blanks, text[len - 1]);)
        text[--len] = '\0';
}

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text < 0x7f)
        text++;
    return !*text;
}

char *gtm_http_password_read(const char *path, struct gtm_error *err)
{
    char *text = read_file(path, err);
    if (!text)
        return NULL;
    trim_end(text, "\r\n");
    if (text[0] && !strpbrk(text, "\r\n"))
        return text;
    gtm_error_set(err, GTM_EPARSE, "%.300s must hold a password, alone on one line", path);
    gtm_http_secret_free(text);
    return NULL;
}

static int add_bearer(struct gtm_http_headers *headers, const char *path, struct gtm_error *err)
{
    char *text = read_file(path, err);
    if (!text)
        return err->code;
    text[gtm_glyph_fold(text, strlen(text))] = '\0';
    trim_end(text, BLANKS);
    const char *token = text + strspn(text, BLANKS);
    int rc =
        token[0] && is_printable(token) && !strchr(token, ' ')
            ? gtm_http_headers_add(headers, "Authorization: Bearer ", token, err)
            : gtm_error_set(err, GTM_EPARSE, "%.300s must hold a token, and nothing else", path);
    gtm_http_secret_free(text);
    return rc;
}

static int add_basic(struct gtm_http_headers *headers, const struct gtm_http_login *login,
                     struct gtm_error *err)
{
    char *password = gtm_http_password_read(login->password_file, err);
    if (!password)
        return err->code;
    char *pair = gtm_asprintf("%s:%s", login->user, password);
    char *encoded = pair ? gtm_malloc((strlen(pair) + 2) / 3 * 4 + 1) : NULL;
    if (encoded)
        EVP_EncodeBlock((unsigned char *)encoded, (const unsigned char *)pair, (int)strlen(pair));
    int rc = encoded ? gtm_http_headers_add(headers, "Authorization: Basic ", encoded, err)
                     : gtm_error_nomem(err);
    gtm_http_secret_free(encoded);
    gtm_http_secret_free(pair);
    gtm_http_secret_free(password);
    return rc;
}

static int add_lines(struct gtm_http_headers *headers, const char *path, struct gtm_error *err)
{
    char *text = read_file(path, err), *rest = NULL;
    if (!text)
        return err->code;
    size_t len = strlen(text), count = 0;
    int rc = GTM_OK;
    trim_end(text, BLANKS);
    for (char *line = strtok_r(text, "\r\n", &rest); line && rc == GTM_OK;
         line = strtok_r(NULL, "\r\n", &rest)) {
        size_t name = strspn(line, NAME_CHARS);
        if (++count > GTM_HTTP_FILE_HEADERS_MAX || !name || line[name] != ':' ||
            !is_printable(line))
            rc = gtm_error_set(err, GTM_EPARSE,
                               "%.300s must hold at most %d lines `Name: value`, and nothing else",
                               path, GTM_HTTP_FILE_HEADERS_MAX);
        else
            rc = gtm_http_headers_add(headers, line, "", err);
    }
    gtm_free_secret(text, len);
    return rc;
}

int gtm_http_headers_login(struct gtm_http_headers *headers, const struct gtm_http_login *login,
                           struct gtm_error *err)
{
    int rc = login->token_file ? add_bearer(headers, login->token_file, err) : GTM_OK;
    if (rc == GTM_OK && login->user && login->password_file)
        rc = add_basic(headers, login, err);
    if (rc == GTM_OK && login->tenant)
        rc = gtm_http_headers_add(headers, "X-Scope-OrgID: ", login->tenant, err);
    if (rc == GTM_OK && login->headers_file)
        rc = add_lines(headers, login->headers_file, err);
    return rc;
}
