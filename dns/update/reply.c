/* SPDX-License-Identifier: Apache-2.0
 *
 * The reply to an UPDATE; see update.h. It repeats the zone section and nothing else (RFC 2136
 * 3.8), and is never truncated: a client would send the update again.
 */
#include "dns/update/update.h"

#include "dns/answer/xfer_out.h"
#include "dns/wire/rr.h"
#include "gtm/base/str.h"
#include "gtm/base/utf8.h"

#include <stdio.h>
#include <string.h>

enum { EDE_OTHER = 0, EDE_PROHIBITED = 18, EDE_NOT_AUTHORITATIVE = 20 };
enum { EDE_FIXED = 6 }; /* octets of the option without a text */

static_assert(12 + DNS_NAME_MAX + 4 + DNS__XFER_OPT + EDE_FIXED + DNS_TSIG_RECORD_MAX <=
                  DNS_UPDATE_REPLY_MAX,
              "all but the text always fits");

bool dns_update_fail(struct dns_update_result *result, unsigned rcode, const char *fmt, ...)
{
    GTM_VSNPRINTF(result->text, sizeof(result->text), fmt);
    result->rcode = rcode;
    return false;
}

static int ede_of(unsigned rcode)
{
    return rcode == DNS_RCODE_NOERROR   ? -1
           : rcode == DNS_RCODE_REFUSED ? EDE_PROHIBITED
           : rcode == DNS_RCODE_NOTAUTH ? EDE_NOT_AUTHORITATIVE
                                        : EDE_OTHER;
}

static size_t put_opt(const struct dns_update_request *request,
                      const struct dns_update_result *result, uint8_t *out, size_t len)
{
    char text[DNS_UPDATE_TEXT_MAX];
    size_t room = DNS_UPDATE_REPLY_MAX;
    size_t taken = len + DNS__XFER_OPT + EDE_FIXED + dns_tsig_room(&request->tsig);

    if (request->client.proto == DNS_PROTO_UDP && request->payload < room)
        room = request->payload < 512 ? 512 : request->payload;
    size_t fits = room > taken ? room - taken : 0, whole = strlen(result->text), n = 0;
    for (size_t one; (one = gtm_utf8_len(result->text + n, whole - n)) > 0 && n + one <= fits;)
        n += one;
    snprintf(text, sizeof(text), "%.*s", (int)n, result->text);
    return dns__xfer_opt(out, len, ede_of(result->rcode), text);
}

size_t dns_update_reply(const struct dns_update_request *request,
                        const struct dns_update_result *result, uint64_t now_s,
                        uint8_t out[DNS_UPDATE_REPLY_MAX])
{
    struct dns_tsig tsig = request->tsig;
    size_t name_len = dns_name_check(request->msg + 12, request->len - 12), len = 12;

    dns__xfer_head(out, request->msg, result->rcode, false);
    out[2] &= 0xf8; /* where a query has RD, an update has nothing */
    if (name_len > 0 && 12 + name_len + 4 <= request->len)
        len = dns__xfer_question(out, request->msg + 12, name_len + 4);
    if (request->edns)
        len = put_opt(request, result, out, len);
    len = dns_tsig_sign_answer(&tsig, out, len, DNS_UPDATE_REPLY_MAX, now_s);
    dns_tsig_fini(&tsig);
    return len;
}
