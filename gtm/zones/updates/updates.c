/* SPDX-License-Identifier: Apache-2.0
 *
 * The way of an update; see updates.h. What waits is bounded by the places of the inbox.
 */
#include "gtm/zones/updates/updates_int.h"

#include "dns/update/rules.h"
#include "dns/wire/rr.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"

#include <event2/event.h>
#include <stdio.h>
#include <string.h>

/* An update that gtm/zones/records has. */
struct updates__pending {
    struct updates__pending *next;
    struct gtm_updates *u;
    struct updates__who who;
    const struct dns_update_request *requests[DNS_INBOX_PLACES]; /* it, and its repetitions */
    size_t count;                                                /* 0: answered ahead of its end */
};

static const struct dns_update_result handed_over = {
    DNS_RCODE_SERVFAIL,
    "another gtmd has taken over, and this may be stored or not: send it again"};

static void reply(struct gtm_updates *u, const struct dns_update_request *request,
                  const struct dns_update_result *result)
{
    dns_inbox_answer(u->inbox, request, result, (uint64_t)gtm_wall_ms(u->host->clock) / 1000);
}

/* --- datagrams that come again ---
 *
 * Done a second time, one would fail its own prerequisites, or undo a later update. The MAC covers
 * the id, the time and the content. A stream repeats nothing by itself. */

static bool is_datagram(const struct dns_update_request *request)
{
    return request->client.proto == DNS_PROTO_UDP;
}

static void remember(struct gtm_updates *u, const struct dns_update_request *request,
                     unsigned rcode)
{
    if (!is_datagram(request) || rcode == DNS_RCODE_SERVFAIL)
        return;
    struct updates__seen *seen = &u->seen[u->seen_count++ % UPDATES__SEEN];
    memcpy(seen->mac, request->tsig.mac, UPDATES__MAC);
    seen->rcode = (uint8_t)rcode;
}

/* True: it has, or will have, the reply of the first. */
static bool repeats(struct gtm_updates *u, const struct dns_update_request *request)
{
    if (!is_datagram(request))
        return false;
    for (struct updates__pending *p = u->pending; p; p = p->next) {
        if (p->count > 0 &&
            memcmp(p->requests[0]->tsig.mac, request->tsig.mac, UPDATES__MAC) == 0) {
            p->requests[p->count++] = request;
            return true;
        }
    }
    for (size_t i = 0; i < UPDATES__SEEN && i < u->seen_count; i++) {
        if (memcmp(u->seen[i].mac, request->tsig.mac, UPDATES__MAC) == 0) {
            reply(u, request,
                  &(struct dns_update_result){u->seen[i].rcode, "this update was answered before"});
            return true;
        }
    }
    return false;
}

/* --- the change --- */

static void finish(struct gtm_updates *u, const struct updates__who *who,
                   const struct dns_update_request *request, const struct dns_update_result *result)
{
    updates__tell(u, who, result);
    remember(u, request, result->rcode);
    reply(u, request, result);
}

static unsigned rcode_of(enum gtm_records_end end)
{
    switch (end) {
    case GTM_RECORDS_DONE:
        return DNS_RCODE_NOERROR;
    case GTM_RECORDS_LATE:
    case GTM_RECORDS_UNAVAILABLE:
        return DNS_RCODE_SERVFAIL;
    case GTM_RECORDS_MALFORMED:
        return DNS_RCODE_FORMERR;
    case GTM_RECORDS_NO_ZONE:
        return DNS_RCODE_NOTAUTH;
    case GTM_RECORDS_OUTSIDE:
        return DNS_RCODE_NOTZONE;
    case GTM_RECORDS_NO_NAME:
        return DNS_RCODE_NXDOMAIN;
    case GTM_RECORDS_HAS_NAME:
        return DNS_RCODE_YXDOMAIN;
    case GTM_RECORDS_NO_SET:
        return DNS_RCODE_NXRRSET;
    case GTM_RECORDS_HAS_SET:
        return DNS_RCODE_YXRRSET;
    default:
        return DNS_RCODE_REFUSED;
    }
}

static void finish_pending(struct updates__pending *p, const struct dns_update_result *result)
{
    if (p->count > 0)
        finish(p->u, &p->who, p->requests[0], result);
    for (size_t i = 1; i < p->count; i++)
        reply(p->u, p->requests[i], result);
    p->count = 0;
}

static void on_changed(void *arg, const struct gtm_records_result *changed)
{
    struct updates__pending *p = arg, **at = &p->u->pending;
    struct dns_update_result result = {.rcode = DNS_RCODE_NOERROR};

    if (changed->end != GTM_RECORDS_DONE)
        dns_update_fail(&result, rcode_of(changed->end), "%s", changed->err->text);
    while (*at != p)
        at = &(*at)->next;
    *at = p->next;
    finish_pending(p, &result);
    gtm_free(p);
}

static struct gtm_records_step step_of(const struct dns_update_item *item, struct dns_rdata *rdata)
{
    static const enum gtm_records_op ops[] = {
        [DNS_UPDATE_IF_SET] = GTM_RECORDS_IF_PRESENT,
        [DNS_UPDATE_IF_RECORD] = GTM_RECORDS_IF_PRESENT,
        [DNS_UPDATE_IF_NO_SET] = GTM_RECORDS_IF_ABSENT,
        [DNS_UPDATE_ADD] = GTM_RECORDS_ADD,
        [DNS_UPDATE_DELETE_SET] = GTM_RECORDS_REMOVE,
        [DNS_UPDATE_DELETE] = GTM_RECORDS_REMOVE,
    };
    *rdata = (struct dns_rdata){item->rdata, item->rdlen};
    return (struct gtm_records_step){.op = ops[item->op],
                                     .name = item->name,
                                     .type = item->type,
                                     .ttl_s = item->ttl_s,
                                     .rdatas = item->rdata ? rdata : NULL,
                                     .count = item->rdata ? 1 : 0};
}

/* True: on_changed comes, or has come. */
static bool change(struct gtm_updates *u, const struct updates__who *who,
                   const struct dns_update_request *request, const struct dns_update *update,
                   struct dns_update_result *why)
{
    struct updates__pending *p = gtm_malloc(sizeof(*p));
    struct gtm_records_step *steps = gtm_calloc(update->count, sizeof(*steps));
    struct dns_rdata *rdatas = gtm_calloc(update->count, sizeof(*rdatas));
    char owner[sizeof(who->key) + 4], reason[sizeof(who->client) + 16];
    bool memory = p && steps && rdatas;

    if (memory) {
        for (size_t i = 0; i < update->count; i++)
            steps[i] = step_of(&update->items[i], &rdatas[i]);
        snprintf(owner, sizeof(owner), "key:%s", who->key);
        snprintf(reason, sizeof(reason), "DNS update from %s", who->client);
        *p = (struct updates__pending){u->pending, u, *who, {request}, 1};
        u->pending = p;
        gtm_records_change(u->opts.records,
                           &(struct gtm_records_change){.zone = who->zone,
                                                        .owner = owner,
                                                        .who = owner,
                                                        .why = reason,
                                                        .steps = steps,
                                                        .count = update->count},
                           on_changed, p);
    } else {
        gtm_free(p);
    }
    gtm_free(steps);
    gtm_free(rdatas);
    return memory || dns_update_fail(why, DNS_RCODE_SERVFAIL, "out of memory");
}

/* By the intent that is in force now, which may be newer than the one that let it in. */
static bool allowed(const struct gtm_intent *intent, const struct updates__who *who,
                    const struct dns_update_request *request, const struct dns_update *update,
                    struct dns_update_result *why)
{
    int zone = gtm_intent_zone(intent, who->zone);
    int key = gtm_intent_find(intent, GTM_REF_KEY, who->key);

    if (zone < 0)
        return dns_update_fail(why, DNS_RCODE_NOTAUTH,
                               "%s is no zone here: an update names the top of its zone",
                               who->zone);
    return dns_update_allowed(&intent->zones[zone], (unsigned)key, &request->client, update, why);
}

static void take(struct gtm_updates *u, const struct dns_update_request *request)
{
    struct dns_update_result why = {0};
    struct dns_update update;
    struct updates__who who;

    if (repeats(u, request)) {
        u->fates[UPDATES__REPEATED]++;
        return;
    }
    bool read = dns_update_read(request->msg, request->len, &update, &why);
    updates__name(&who, update.zone, request->tsig.key->name, &request->client);
    if (u->left)
        finish(u, &who, request, &handed_over);
    else if (!read || !allowed(u->host->now->intent, &who, request, &update, &why) ||
             !change(u, &who, request, &update, &why))
        finish(u, &who, request, &why);
    dns_update_fini(&update);
}

/* One a turn of the loop: the descriptor stays readable while there are more. */
static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct gtm_updates *u = arg;
    const struct dns_update_request *request = dns_inbox_take(u->inbox);
    (void)fd;
    (void)what;
    if (request)
        take(u, request);
}

/* --- life --- */

void gtm_updates_leave(struct gtm_updates *updates)
{
    if (!updates)
        return;
    updates->left = true;
    for (struct updates__pending *p = updates->pending; p; p = p->next)
        finish_pending(p, &handed_over);
}

static void on_stop(void *self)
{
    struct gtm_updates *updates = self;
    if (!updates->readable)
        return;
    event_free(updates->readable);
    updates->readable = NULL;
}

static void destroy(void *self)
{
    struct gtm_updates *updates = self;
    on_stop(updates);
    for (size_t i = 0; i < UPDATES__REFUSALS; i++)
        gtm_free(updates->refusals[i]);
    gtm_free(updates);
}

struct gtm_updates *gtm_updates_new(const struct gtm_host *host,
                                    const struct gtm_updates_opts *opts)
{
    struct gtm_updates *u = gtm_calloc(1, sizeof(*u));
    if (!u)
        return NULL;
    u->host = host;
    u->opts = *opts;
    u->inbox = dns_server_inbox(opts->dns);
    u->readable = event_new(gtm_loop_base(host->loop), dns_inbox_fd(u->inbox), EV_READ | EV_PERSIST,
                            on_readable, u);
    if (u->readable && event_add(u->readable, NULL) == 0)
        return u;
    destroy(u);
    return NULL;
}

const struct gtm_module gtm_updates_module = {
    .second = updates__second,
    .problems_own = updates__problems_own,
    .metrics = updates__metrics,
    .stop = on_stop,
    .free = destroy,
};
