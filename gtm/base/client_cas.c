/* SPDX-License-Identifier: Apache-2.0
 *
 * See client_cas.h.
 */
#include "gtm/base/client_cas.h"

#include "gtm/base/mem.h"

#include <curl/curl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#define HANDSHAKE_MS 15000L

struct gtm_client_cas {
    CURLM *multi; /* its own, since a resumed session would name no CAs */
    CURL *easy;
    enum gtm_client_cas_state state;
    bool asked;
    STACK_OF(X509_NAME) * names;
    X509 *server;
};

static int on_request(SSL *ssl, void *arg)
{
    struct gtm_client_cas *cas = arg;
    const STACK_OF(X509_NAME) *names = SSL_get0_peer_CA_list(ssl);
    if (!cas->asked) {
        cas->server = SSL_get1_peer_certificate(ssl);
        cas->names = names ? SSL_dup_CA_list(names) : sk_X509_NAME_new_null();
    }
    cas->asked = true;
    return cas->names != NULL;
}

static CURLcode on_context(CURL *easy, void *ctx, void *arg)
{
    (void)easy;
    SSL_CTX_set_cert_cb(ctx, on_request, arg);
    return CURLE_OK;
}

struct gtm_client_cas *gtm_client_cas_ask(const char *url, const char *cert, const char *key)
{
    struct gtm_client_cas *cas = gtm_calloc(1, sizeof(*cas));
    if (!cas)
        return NULL;
    CURL *easy = cas->easy = curl_easy_init();
    cas->multi = curl_multi_init();
    cas->state = GTM_CLIENT_CAS_FAILED;
    if (!easy || !cas->multi)
        return cas;
    curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L); /* no waiting for a resolver's thread */
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, HANDSHAKE_MS);
    curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
    curl_easy_setopt(easy, CURLOPT_SSLCERT, cert);
    curl_easy_setopt(easy, CURLOPT_SSLKEY, key);
    curl_easy_setopt(easy, CURLOPT_KEYPASSWD, ""); /* or OpenSSL might ask on the terminal */
    curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, cas);
    if (curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, on_context) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_URL, url) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK &&
        curl_multi_add_handle(cas->multi, easy) == CURLM_OK)
        cas->state = GTM_CLIENT_CAS_PENDING;
    return cas;
}

void gtm_client_cas_free(struct gtm_client_cas *cas)
{
    if (!cas)
        return;
    if (cas->multi && cas->easy)
        curl_multi_remove_handle(cas->multi, cas->easy);
    curl_easy_cleanup(cas->easy);
    curl_multi_cleanup(cas->multi);
    sk_X509_NAME_pop_free(cas->names, X509_NAME_free);
    X509_free(cas->server);
    gtm_free(cas);
}

enum gtm_client_cas_state gtm_client_cas_poll(struct gtm_client_cas *cas)
{
    int running = 0, queued;
    if (!cas || cas->state != GTM_CLIENT_CAS_PENDING)
        return cas ? cas->state : GTM_CLIENT_CAS_FAILED;
    if (curl_multi_perform(cas->multi, &running) == CURLM_OK && running > 0)
        return cas->state;
    const CURLMsg *end = curl_multi_info_read(cas->multi, &queued);
    cas->state = cas->names                            ? GTM_CLIENT_CAS_NAMED
                 : end && end->data.result == CURLE_OK ? GTM_CLIENT_CAS_NOT_ASKED
                                                       : GTM_CLIENT_CAS_FAILED;
    return cas->state;
}

int gtm_client_cas_count(const struct gtm_client_cas *cas, const X509 *ca)
{
    int count = 0;
    for (int i = 0; i < sk_X509_NAME_num(cas->names); i++)
        count +=
            !ca || X509_NAME_cmp(sk_X509_NAME_value(cas->names, i), X509_get_subject_name(ca)) == 0;
    return count;
}

bool gtm_client_cas_from_namesake(const struct gtm_client_cas *cas, const X509 *ca)
{
    bool other = cas->server &&
                 X509_NAME_cmp(X509_get_issuer_name(cas->server), X509_get_subject_name(ca)) == 0 &&
                 X509_verify(cas->server, X509_get0_pubkey(ca)) != 1;
    ERR_clear_error();
    return other;
}
