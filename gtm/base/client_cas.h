/* SPDX-License-Identifier: Apache-2.0
 *
 * Learns which CAs a running TLS server trusts for its clients. A server names them when it asks
 * for a client certificate (RFC 8446 4.2.4), so no certificate from them is needed to find out.
 * The server is not verified, and nothing is sent after the handshake. One thread; never waits.
 */
#ifndef GTM_BASE_CLIENT_CAS_H
#define GTM_BASE_CLIENT_CAS_H

#include <openssl/x509.h>

struct gtm_client_cas;

enum gtm_client_cas_state {
    GTM_CLIENT_CAS_PENDING = 0,
    GTM_CLIENT_CAS_FAILED,    /* there was no handshake, so nothing is known */
    GTM_CLIENT_CAS_NOT_ASKED, /* the server wants no certificate */
    GTM_CLIENT_CAS_NAMED
};

/* Begins a handshake with an https:// URL. cert and key are paths or NULL, and only keep the server
 * from logging a refusal. NULL: out of memory; the next two functions accept that. */
struct gtm_client_cas *gtm_client_cas_ask(const char *url, const char *cert, const char *key);
void gtm_client_cas_free(struct gtm_client_cas *cas);
/* Continues the handshake. Call it at least once a second while it is pending. */
enum gtm_client_cas_state gtm_client_cas_poll(struct gtm_client_cas *cas);
/* How many of the server's CAs have the subject of `ca`; with NULL, how many it has. */
int gtm_client_cas_count(const struct gtm_client_cas *cas, const X509 *ca);
/* Whether the server's own certificate is from another CA that has the subject of `ca`. */
bool gtm_client_cas_from_namesake(const struct gtm_client_cas *cas, const X509 *ca);

#endif
