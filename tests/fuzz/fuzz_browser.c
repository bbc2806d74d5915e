/* SPDX-License-Identifier: Apache-2.0
 *
 * Headers of browsers, a line each: Host, Origin, Sec-Fetch-Site, the page's mark, Cookie, Accept.
 * Nothing is taken for the page without its mark, or from another site.
 */
#include "gtm/base/browser.h"
#include "gtm/base/mem.h"
#include "tests/support/must.h"

#include <stdint.h>
#include <string.h>

enum { HOST, ORIGIN, SITE, PAGE, COOKIE, ACCEPT, HEADERS };

static void look(char *const *h, bool tls)
{
    const struct gtm_browser_request request = {h[HOST], h[ORIGIN], h[SITE], h[PAGE], tls, !tls};
    enum gtm_sender sender = gtm_browser_sender(&request);
    check(sender != GTM_SENDER_PAGE || h[PAGE]);
    check(sender != GTM_SENDER_PROGRAM || (!h[ORIGIN] && !h[SITE] && !h[PAGE]));
    check(!h[SITE] || strcmp(h[SITE], "cross-site") != 0 || gtm_browser_refusal(sender));
    check(!h[ORIGIN] || gtm_browser_refusal(sender) || (h[HOST] && strcasestr(h[ORIGIN], h[HOST])));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *h[HEADERS] = {NULL}, value[16];
    for (size_t i = 0, at = 0; i < HEADERS && at < size; i++) { /* each alone, for the sanitizer */
        const uint8_t *end = memchr(data + at, '\n', size - at);
        size_t len = end ? (size_t)(end - data) - at : size - at;
        h[i] = len ? gtm_strndup((const char *)data + at, len) : NULL;
        at += len + 1;
    }
    look(h, false);
    look(h, true);
    check(!gtm_browser_is_loopback(h[HOST]) || (h[HOST] && strchr("1lL[", h[HOST][0])));
    if (gtm_browser_cookie(h[COOKIE], "gtm", value, sizeof(value)))
        check(h[COOKIE] && strstr(h[COOKIE], value) && !strchr(value, ';'));
    (void)gtm_browser_accepts(h[ACCEPT], "gzip");
    check(!gtm_browser_accepts(h[ACCEPT], "text/event-stream") ||
          (h[ACCEPT] && strcasestr(h[ACCEPT], "text/event-stream")));
    for (size_t i = 0; i < HEADERS; i++)
        gtm_free(h[i]);
    return 0;
}
