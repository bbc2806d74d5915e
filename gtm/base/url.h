/* SPDX-License-Identifier: Apache-2.0
 *
 * URLs (RFC 3986): escaping, and matching against a list of hosts. Pure; any thread.
 */
#ifndef GTM_BASE_URL_H
#define GTM_BASE_URL_H

#include "gtm/base/buf.h"

/* Is it a well-formed http:// or https:// address? */
bool gtm_url_is_http(const char *url);
/* Appends text with everything but unreserved characters percent-encoded. */
void gtm_url_escape(struct gtm_buf *out, const char *text);

/* A list of hosts is written like NO_PROXY, with commas or blanks between its entries. An entry is
 * a network, an address, "*", or a domain, which includes its subdomains and may start with "." or
 * "*.". An address or a domain may have a port. No name is resolved. */
bool gtm_url_hosts_valid(const char *hosts);
bool gtm_url_matches(const char *url, const char *hosts);

#endif
