/* SPDX-License-Identifier: Apache-2.0
 *
 * What the API's TLS listener shows and trusts: api.tls of the node file, read and checked. The
 * node's own certificate must say that it is this node: others go by it (gtm/cluster/peers.h).
 * Immutable.
 */
#ifndef GTM_API_HTTPD_TLS_H
#define GTM_API_HTTPD_TLS_H

#include "gtm/base/err.h"
#include "gtm/model/tables/node.h"

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

struct gtm_api_tls {
    SSL_CTX *ctx;
    int64_t expires_ms;   /* of the node's certificate, Unix time */
    int64_t crl_until_ms; /* when api.tls.crl is out of date, Unix time; 0 = never, or none */
};

/* Reads the files of node->api (which has a listener). NULL: err says which file or what in it is
 * wrong; a certificate that has ended is: others refuse it. Blocks for the disk: worker threads, or
 * the start. */
struct gtm_api_tls *gtm_api_tls_new(const struct gtm_node *node, int64_t now_ms,
                                    struct gtm_error *err);
void gtm_api_tls_free(struct gtm_api_tls *tls); /* NULL is fine */

/* Where a browser best asks for this node, "HOST:PORT": api.advertise or api.listen, but a host of
 * the certificate when that does not name them. New; NULL: out of memory. */
char *gtm_api_tls_address(const struct gtm_api_tls *tls, const struct gtm_node *node);
/* Does the certificate name the host of "HOST:PORT"? Browsers go by that; gtm's own do not. */
bool gtm_api_tls_names(const struct gtm_api_tls *tls, const char *address);

#endif
