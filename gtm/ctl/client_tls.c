/* SPDX-License-Identifier: Apache-2.0
 *
 * Which servers gtmctl trusts, and how it says who is asking. See client.h.
 */
#include "gtm/base/tls.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/login.h"
#include "gtm/model/tables/identity.h"

#include <curl/curl.h>
#include <string.h>

#define TLS_REUSE_S 60L /* of a connection */

/* Nodes move and keep their names: the certificate names the node, not the host. */
static int check_identity(void *arg, const char *uri, struct gtm_error *err)
{
    const char *node = arg;
    struct gtm_identity id;
    int rc = gtm_identity_parse(uri, &id, err);

    if (rc != GTM_OK)
        return rc;
    if (id.kind != GTM_IDENTITY_NODE)
        return gtm_error_set(err, GTM_EDENIED, "its certificate is for %s, which is not a node",
                             uri);
    if (node != NULL && strcmp(node, id.name) != 0)
        return gtm_error_set(err, GTM_EDENIED, "it is node %s, not %s", id.name, node);
    return GTM_OK;
}

static CURLcode on_tls(CURL *curl, void *tls, void *arg)
{
    (void)curl;
    return gtm_tls_expect(tls, arg) == GTM_OK ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

void ctl_client_tls(const struct ctl *ctl, void *curl, const char *node,
                    struct gtm_tls_expect *expect)
{
    *expect = (struct gtm_tls_expect){.check = check_identity, .arg = (void *)node};
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https");
    curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L); /* but see check_identity */
    /* The files may be replaced while a webhook or a page runs; each connection reads them. */
    curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
    curl_easy_setopt(curl, CURLOPT_MAXLIFETIME_CONN, TLS_REUSE_S);
    curl_easy_setopt(curl, CURLOPT_CAINFO, ctl->ca);
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(curl, CURLOPT_SSLCERT, ctl->cert);
    curl_easy_setopt(curl, CURLOPT_SSLKEY, ctl->key);
    if (ctl_login_token(ctl->login) != NULL) {
        curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, ctl_login_token(ctl->login));
    }
    curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, on_tls);
    curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, expect);
}
