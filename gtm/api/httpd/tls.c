/* SPDX-License-Identifier: Apache-2.0
 *
 * See tls.h.
 */
#include "gtm/api/httpd/tls.h"

#include "gtm/base/mem.h"
#include "gtm/base/tls.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/identity.h"

#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HOST_BYTES 256

/* What others look at when they connect. */
static int check_own(const struct gtm_node *node, const X509 *cert, int64_t expires_ms,
                     int64_t now_ms, struct gtm_error *err)
{
    struct gtm_identity id;
    char uri[GTM_TLS_URI_MAX];
    int rc = gtm_tls_cert_uri(cert, uri, err);
    if (rc == GTM_OK)
        rc = gtm_identity_parse(uri, &id, err);
    if (rc == GTM_OK && (id.kind != GTM_IDENTITY_NODE || strcmp(id.name, node->name) != 0 ||
                         strcmp(id.region, node->region) != 0))
        rc = gtm_error_set(err, GTM_EINVAL,
                           "the certificate is for %s, and this node is gtm:node/%s/%s", uri,
                           node->region, node->name);
    if (rc == GTM_OK && expires_ms <= now_ms)
        rc = gtm_error_set(err, GTM_EINVAL, "the certificate has expired");
    if (rc != GTM_OK)
        gtm_error_wrap(err, "api.tls.cert %s", node->api.cert);
    return rc;
}

struct gtm_api_tls *gtm_api_tls_new(const struct gtm_node *node, int64_t now_ms,
                                    struct gtm_error *err)
{
    const struct gtm_tls_files files = {.section = "api.tls",
                                        .ca = node->api.ca,
                                        .cert = node->api.cert,
                                        .key = node->api.key,
                                        .crl = node->api.crl};
    struct gtm_api_tls *tls = gtm_calloc(1, sizeof(*tls));
    if (!tls) {
        gtm_error_nomem(err);
        return NULL;
    }
    tls->ctx = gtm_tls_server(&files, err);
    const X509 *cert = tls->ctx ? SSL_CTX_get0_certificate(tls->ctx) : NULL;
    tls->expires_ms = cert ? gtm_tls_cert_expires_ms(cert) : 0;
    tls->crl_until_ms = cert ? gtm_tls_crl_until_ms(tls->ctx) : 0;
    if (cert && check_own(node, cert, tls->expires_ms, now_ms, err) == GTM_OK)
        return tls;
    gtm_api_tls_free(tls);
    return NULL;
}

void gtm_api_tls_free(struct gtm_api_tls *tls)
{
    if (!tls)
        return;
    SSL_CTX_free(tls->ctx);
    gtm_free(tls);
}

/* --- for browsers --- */

bool gtm_api_tls_names(const struct gtm_api_tls *tls, const char *address)
{
    char host[HOST_BYTES];
    X509 *cert = SSL_CTX_get0_certificate(tls->ctx);
    const char *colon = strrchr(address, ':');
    int brackets = address[0] == '[';
    if (!colon)
        return false;
    snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * brackets, address + brackets);
    int as_address = X509_check_ip_asc(cert, host, 0); /* -2: it is none */
    return as_address != -2
               ? as_address == 1
               : X509_check_host(cert, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1;
}

/* NULL: it is no host, or a pattern. */
static char *address_of(const GENERAL_NAME *name, const char *port)
{
    char ip[INET6_ADDRSTRLEN], *address = NULL;
    int type = 0;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &type);
    if (type != GEN_DNS && type != GEN_IPADD)
        return NULL;
    const unsigned char *data = ASN1_STRING_get0_data(value);
    int len = ASN1_STRING_length(value);
    if (type == GEN_DNS)
        address = gtm_asprintf("%.*s%s", len, (const char *)data, port);
    else if (len == 4 && inet_ntop(AF_INET, data, ip, sizeof(ip)))
        address = gtm_asprintf("%s%s", ip, port);
    else if (len == 16 && inet_ntop(AF_INET6, data, ip, sizeof(ip)))
        address = gtm_asprintf("[%s]%s", ip, port);
    if (address && gtm_host_port_ok(address))
        return address;
    gtm_free(address);
    return NULL;
}

char *gtm_api_tls_address(const struct gtm_api_tls *tls, const struct gtm_node *node)
{
    const char *told = node->api.advertise ? node->api.advertise : node->api.listen.text;
    const char *port = strrchr(told, ':');
    char host[HOST_BYTES] = "", *address = NULL;
    if (!port || gtm_api_tls_names(tls, told))
        return gtm_strdup(told);
    GENERAL_NAMES *names =
        X509_get_ext_d2i(SSL_CTX_get0_certificate(tls->ctx), NID_subject_alt_name, NULL, NULL);
    for (int i = 0; !address && i < sk_GENERAL_NAME_num(names); i++)
        address = address_of(sk_GENERAL_NAME_value(names, i), port);
    GENERAL_NAMES_free(names);
    bool any = strncmp(told, "0.0.0.0:", 8) == 0 || strncmp(told, "[::]:", 5) == 0;
    if (!address && any && gethostname(host, sizeof(host) - 1) == 0)
        address = gtm_asprintf("%s%s", host, port);
    return address ? address : gtm_strdup(told);
}
