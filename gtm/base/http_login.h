/* SPDX-License-Identifier: Apache-2.0
 *
 * The headers with which a client logs in, read from the files that hold their secrets. Any thread;
 * blocks for the files. Errors name a file and never quote it.
 */
#ifndef GTM_BASE_HTTP_LOGIN_H
#define GTM_BASE_HTTP_LOGIN_H

#include "gtm/base/err.h"

#include <stddef.h>

#define GTM_HTTP_FILE_HEADERS_MAX 16
#define GTM_HTTP_HEADERS_MAX      (GTM_HTTP_FILE_HEADERS_MAX + 8)

/* Each may be NULL. */
struct gtm_http_login {
    char *token_file;           /* a bearer token, RFC 6750 */
    char *user, *password_file; /* basic authentication, RFC 7617 */
    char *tenant;               /* the value of X-Scope-OrgID */
    char *headers_file;         /* one `Name: value` a line */
};

/* Zero-initialise it. gtm_http_headers_fini wipes and frees the lines. */
struct gtm_http_headers {
    const char *lines[GTM_HTTP_HEADERS_MAX + 1]; /* ends with NULL */
    size_t count;
};
/* Appends "NAME" "VALUE" as one line. GTM_ENOMEM with err, also when the list is full. */
int gtm_http_headers_add(struct gtm_http_headers *headers, const char *name, const char *value,
                         struct gtm_error *err) GTM_MUST_CHECK;
/* Appends the login's headers. The errors of gtm_fs_read_text, and GTM_EPARSE. */
int gtm_http_headers_login(struct gtm_http_headers *headers, const struct gtm_http_login *login,
                           struct gtm_error *err) GTM_MUST_CHECK;
void gtm_http_headers_fini(struct gtm_http_headers *headers);

/* The only line of a file, with its blanks, as a new text; NULL with err. */
char *gtm_http_password_read(const char *path, struct gtm_error *err);
/* Wipes and frees a text; NULL is fine. */
void gtm_http_secret_free(char *text);

#endif
