/* SPDX-License-Identifier: Apache-2.0
 *
 * See browser.h.
 */
#include "gtm/base/browser.h"

#include <string.h>
#include <strings.h>

#define BLANKS " \t"

const struct gtm_browser_header gtm_browser_headers[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
     "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'"},
    {"Referrer-Policy", "no-referrer"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {NULL, NULL},
};

static bool is_own_origin(const struct gtm_browser_request *request)
{
    const char *scheme = request->tls ? "https://" : "http://";
    size_t len = strlen(scheme);
    return request->host && strncmp(request->origin, scheme, len) == 0 &&
           strcasecmp(request->origin + len, request->host) == 0;
}

enum gtm_sender gtm_browser_sender(const struct gtm_browser_request *request)
{
    const char *site = request->site, *origin = request->origin;
    bool same = site && strcmp(site, "same-origin") == 0, typed = site && strcmp(site, "none") == 0;
    if (site && !same && !typed) /* "same-site" too: another port of this host is that */
        return GTM_SENDER_OTHER_SITE;
    /* Under "no-referrer" a browser may hide the origin even from itself (Fetch 3.2). */
    if (origin && !is_own_origin(request) && !(same && strcmp(origin, "null") == 0))
        return GTM_SENDER_OTHER_SITE;
    if (request->page)
        return GTM_SENDER_PAGE;
    if (!site && !origin)
        return GTM_SENDER_PROGRAM;
    return typed && request->reads ? GTM_SENDER_PERSON : GTM_SENDER_UNMARKED;
}

const char *gtm_browser_refusal(enum gtm_sender sender)
{
    if (sender == GTM_SENDER_OTHER_SITE)
        return "another site made this browser ask; only gtm's own web UI may";
    if (sender == GTM_SENDER_UNMARKED)
        return "a request from a browser needs the header " GTM_PAGE_HEADER;
    return NULL;
}

bool gtm_browser_is_loopback(const char *host)
{
    static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};
    for (size_t i = 0; host && i < sizeof(names) / sizeof(names[0]); i++) {
        size_t len = strlen(names[i]);
        if (strncasecmp(host, names[i], len) != 0)
            continue;
        const char *rest = host + len;
        return !*rest || (*rest == ':' && rest[1] && !rest[1 + strspn(rest + 1, "0123456789")]);
    }
    return false;
}

bool gtm_browser_cookie(const char *header, const char *name, char *out, size_t out_bytes)
{
    size_t name_len = strlen(name);
    for (const char *at = header; at && *at; at += strcspn(at, ";")) {
        at += strspn(at, "; ");
        if (strncmp(at, name, name_len) != 0 || at[name_len] != '=')
            continue;
        const char *value = at + name_len + 1;
        size_t len = strcspn(value, ";");
        if (len >= out_bytes)
            return false;
        memcpy(out, value, len);
        out[len] = '\0';
        return true;
    }
    return false;
}

/* RFC 9110 12.4.2: "q=0", "q=0.000". parameters: up to the next comma, each behind its ';'. */
static bool is_refused(const char *parameters)
{
    for (const char *at = parameters; *at == ';'; at += strcspn(at, ";,")) {
        at += 1 + strspn(at + 1, BLANKS);
        if (strncasecmp(at, "q=", 2) == 0)
            return strspn(at + 2, "0.") == strcspn(at + 2, ";," BLANKS);
    }
    return false;
}

bool gtm_browser_accepts(const char *header, const char *word)
{
    for (const char *at = header; at && *at; at += strcspn(at, ",")) {
        at += strspn(at, "," BLANKS);
        size_t len = strcspn(at, ";," BLANKS);
        if (len == strlen(word) && strncasecmp(at, word, len) == 0)
            return !is_refused(at + len + strspn(at + len, BLANKS));
    }
    return false;
}
