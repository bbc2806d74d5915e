/* SPDX-License-Identifier: Apache-2.0
 *
 * libcurl's multi_socket interface on the loop: a pool of connections. Internal to http*.c; the
 * loop's thread.
 */
#ifndef GTM_BASE_HTTP_INT_H
#define GTM_BASE_HTTP_INT_H

#include "gtm/base/http.h"

#include "gtm/base/err.h"

#include <curl/curl.h>
#include <stdbool.h>

struct gtm_loop;
struct http__pool;

/* after: curl has run, there may be messages; it may free the pool. NULL: out of memory. */
struct http__pool *http__pool_new(struct gtm_loop *loop, unsigned connections,
                                  void (*after)(void *arg), void *arg);
void http__pool_free(struct http__pool *pool); /* no transfer is in it; NULL is fine */
/* Starts a transfer; its socket options are the pool's. GTM_ENOMEM. */
int http__pool_add(struct http__pool *pool, CURL *easy) GTM_MUST_CHECK;
void http__pool_remove(struct http__pool *pool, CURL *easy);
unsigned http__pool_count(const struct http__pool *pool); /* transfers in it */
/* The next transfer that ended, or NULL. It stays in the pool until removed. */
CURL *http__pool_ended(struct http__pool *pool, CURLcode *ret_code);

/* Of a transfer's connection; see address and rtt_us in http.h. */
#define HTTP__ADDRESS_BYTES 80
void http__address(CURL *easy, char out[HTTP__ADDRESS_BYTES]);
uint64_t http__rtt_us(CURL *easy);

/* http_codes.c; `error` is curl's text. */
int http__code_of(CURLcode code, const char *error);

/* http_proxy.c. Sends the transfer through the proxy, if one applies. False: out of memory. */
bool http__proxy_use(CURL *easy, const char *url, bool own_ca, bool *ret_used);
/* True with err: the proxy has not passed the request on. */
bool http__proxy_refused(CURL *easy, struct gtm_error *err);

/* http_headers.c; see retry_after_ms and struct gtm_http_sign in http.h. */
uint64_t http__retry_after_ms(CURL *easy);
bool http__sign_good(const struct gtm_http_ask *ask);
/* False: out of memory. */
bool http__sign(CURL *easy, const struct gtm_http_ask *ask);

#endif
