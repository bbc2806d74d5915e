/* SPDX-License-Identifier: Apache-2.0
 *
 * What a server must know of browsers, for gtmd and `gtmctl ui` alike. A browser shows its cookies
 * and its client certificate for whichever site makes it ask, so that neither says who wanted a
 * request. What no other site can set does: Origin (RFC 6454 7), Sec-Fetch-Site (Fetch Metadata),
 * and a header of our own, which it could send only after a preflight that is never granted.
 *
 * Pure, any thread. Texts are borrowed; a header that is absent is NULL.
 */
#ifndef GTM_BASE_BROWSER_H
#define GTM_BASE_BROWSER_H

#include <stddef.h>

#define GTM_PAGE_HEADER    "X-Gtm-Page"
#define GTM_PAGE_BY_GTMCTL "gtmctl" /* its value in what `gtmctl ui` passes on */

struct gtm_browser_request {
    const char *host, *origin, *site, *page; /* Host, Origin, Sec-Fetch-Site, GTM_PAGE_HEADER */
    bool tls;
    bool reads; /* GET or HEAD */
};
enum gtm_sender {
    GTM_SENDER_PROGRAM = 0, /* no sign of a browser */
    GTM_SENDER_PAGE,        /* our own */
    GTM_SENDER_PERSON,      /* reads an address that was typed, or a bookmark */
    GTM_SENDER_UNMARKED,    /* of our origin, but without the header: to be refused */
    GTM_SENDER_OTHER_SITE   /* to be refused */
};
/* Of a request to the API. The page's files are for every sender: links come by chat and mail. */
enum gtm_sender gtm_browser_sender(const struct gtm_browser_request *request);
/* Why it is refused, in words; NULL = it is not. */
const char *gtm_browser_refusal(enum gtm_sender sender);

/* Is this Host a name that only this machine can have? Any other may have been pointed at 127.0.0.1
 * by its owner (DNS rebinding). With any port: ssh may forward another one. */
bool gtm_browser_is_loopback(const char *host);
/* The first cookie of that name in a Cookie header (RFC 6265 5.4). False: none, or too long. */
bool gtm_browser_cookie(const char *header, const char *name, char *out, size_t out_bytes);
/* Does an Accept or Accept-Encoding header name the word, and not with q=0 (RFC 9110 12.5)? */
bool gtm_browser_accepts(const char *header, const char *word);

/* Headers of everything that a browser gets; the name NULL ends them. */
struct gtm_browser_header {
    const char *name, *value;
};
extern const struct gtm_browser_header gtm_browser_headers[];

#endif
