/* SPDX-License-Identifier: Apache-2.0
 *
 * Updates: any octets as a message to a zone that takes them, as they are and with a good
 * signature. Only the latter is ever handed on; what is read lies in the zone; a narrow rule allows
 * nothing beyond itself; the reply fits, and its signature is good.
 */
#include "tests/support/dns_extra.h"

#include "dns/update/rules.h"
#include "dns/wire/rr.h"
#include "gtm/model/update.h"
#include "tests/support/must.h"

#include <string.h>

static struct dns_update_request request;

static bool on_update(void *ctx, const struct dns_query *q, const struct dns_client *who,
                      const struct dns_tsig *tsig)
{
    (void)ctx;
    if (!tsig || tsig->error != 0)
        return false;
    request =
        (struct dns_update_request){q->packet, q->packet_len, *who, *tsig, q->edns, q->payload};
    return true;
}

static void judge(const uint8_t *msg, size_t len, struct dns_update_result *why)
{
    static char below[] = "*.k8s", first[] = "_acme-challenge.*";
    static char *names[] = {below, first};
    static uint16_t txt = DNS_TYPE_TXT;
    static struct gtm_update_rule rule = {
        .names = names, .names_count = 2, .types = &txt, .types_count = 1};
    static const struct gtm_zone_conf zone = {.updates = &rule, .updates_count = 1};
    struct dns_update update;

    *why = (struct dns_update_result){0};
    bool may = dns_update_read(msg, len, &update, why) &&
               dns_update_allowed(&zone, 0, &client, &update, why);
    if (may != (why->rcode == DNS_RCODE_NOERROR) || may == (why->text[0] != 0))
        stop("a refusal without a reason");
    for (size_t i = 0; i < update.count; i++) {
        const struct dns_update_item *item = &update.items[i];
        if (!dns_name_check(item->name, dns_name_len(item->name)) ||
            !dns_name_under(item->name, update.zone))
            stop("a name outside the zone");
        if (may && item->op >= DNS_UPDATE_ADD &&
            (item->type != DNS_TYPE_TXT || dns_name_equal(item->name, update.zone)))
            stop("more is allowed than the rule says");
    }
    dns_update_fini(&update);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct dns_view *view;
    struct dns_update_result why;
    struct dns_tsig mine = {0};
    size_t without;

    if (size > sizeof(m.p) - DNS_TSIG_RECORD_MAX)
        return 0;
    if (!view) {
        extra_set_up(NULL);
        answerer.on_update = on_update;
        view = make_view(&(struct dns_settings){0});
        peers->updates = true;
    }
    judge(data, size, &why);
    if (size < 12)
        return 0;
    request.msg = NULL;
    memcpy(m.p, data, size);
    m.n = size;
    (void)ask(view);
    if (request.msg)
        stop("handed on without a signature");
    m.n = dns_tsig_sign_request(&mine, &key, m.p, m.n, sizeof(m.p), WALL_S);
    (void)ask(view);
    if (!request.msg)
        return 0;
    if (out_len != 0)
        stop("answered before it is done");
    judge(request.msg, request.len, &why);
    out_len = dns_update_reply(&request, &why, WALL_S, out);
    if (out_len > DNS_UPDATE_REPLY_MAX || msg_rcode(out, out_len) != why.rcode ||
        dns_tsig_check_answer(&mine, out, out_len, true, WALL_S, &without) != DNS_TSIG_GOOD)
        stop("the reply is wrong");
    return 0;
}
