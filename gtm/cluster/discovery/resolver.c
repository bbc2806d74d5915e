/* SPDX-License-Identifier: Apache-2.0
 *
 * See resolver.h.
 */
#include "gtm/cluster/discovery/resolver.h"

#include "dns/answer/answer.h"
#include "dns/channel/channel.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/discovery/walk.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/traffic/publish/publish.h"

#include <string.h>

#define FIRST_TRY_MS 500
#define TRIES        2
#define LAST_TRY_MS  7000
#define RENEW_MS     70000 /* longer than a question to eight silent resolvers takes */
#define CHANNELS_MAX 8     /* as many as a node file has resolvers */
#define HEADER_BYTES 12
#define FLAG_AA      0x04 /* of the header's third octet */

struct lookup {
    struct discovery_resolver *resolver;
    size_t place;   /* in resolver->lookups */
    void *owner;    /* NULL: nobody waits for it any more */
    size_t channel; /* of the open query */
    bool last_try;  /* the open query is on resolver->last_tries[place] instead */
    struct discovery_walk walk;
};

struct discovery_resolver {
    const struct gtm_host *host;
    const struct gtm_publisher *publisher;
    discovery_found_fn *found;
    void *ctx;
    /* c-ares ends a query at a referral, FORMERR or an unreadable reply. The query is then repeated
     * on the next channel, which lacks the first resolver of the last. NULL until it is needed. */
    struct dns_channel *channels[CHANNELS_MAX];
    /* By the lookup's place. Since 1.32, c-ares shortens a channel's timeouts to what its replies
     * have taken, and misses a reply that comes after its try. So a slow name ends on a new one. */
    struct dns_channel *last_tries[DISCOVERY_LOOKUPS_MAX];
    uint64_t opened_ms;
    struct lookup *lookups[DISCOVERY_LOOKUPS_MAX];
    size_t running;
};

static struct dns_channel *open_channel(const struct discovery_resolver *r, const char *servers)
{
    const struct dns_channel_opts opts = {servers, ARES_FLAG_EDNS, FIRST_TRY_MS, TRIES};
    return dns_channel_open(r->host->loop, &opts);
}

static bool open_first_channel(struct discovery_resolver *r)
{
    const struct gtm_node *node = r->host->now->node;
    struct gtm_buf list = {0};
    if (r->channels[0])
        return true;
    for (size_t i = 0; i < node->resolvers_count; i++) {
        struct gtm_listen server;
        if (gtm_resolver_parse(node->resolvers[i], &server, NULL) == GTM_OK)
            gtm_buf_addf(&list, "%s%s", list.len ? "," : "", server.text);
    }
    if (node->resolvers_count == 0 || (list.len && !list.failed))
        r->channels[0] = open_channel(r, list.data);
    gtm_buf_fini(&list);
    r->opened_ms = gtm_mono_ms(r->host->clock);
    return r->channels[0] != NULL;
}

/* False: channel `last` has only one resolver. */
static bool open_next_channel(struct discovery_resolver *r, size_t last)
{
    struct gtm_buf list = {0};
    if (last + 1 == CHANNELS_MAX)
        return false;
    if (!r->channels[last + 1])
        dns_channel_servers(r->channels[last], 1, &list);
    if (list.len && !list.failed)
        r->channels[last + 1] = open_channel(r, list.data);
    gtm_buf_fini(&list);
    return r->channels[last + 1] != NULL;
}

/* The lookups of open queries stay. */
static void close_channels(struct discovery_resolver *r)
{
    for (size_t i = 0; i < CHANNELS_MAX; i++) {
        dns_channel_close(r->channels[i]);
        r->channels[i] = NULL;
    }
    for (size_t i = 0; i < DISCOVERY_LOOKUPS_MAX; i++) {
        dns_channel_close(r->last_tries[i]);
        r->last_tries[i] = NULL;
    }
}

/* False: the name is not in the node's own zones, or they delegate it. */
static bool ask_own_zones(const struct discovery_resolver *r, struct discovery_walk *walk)
{
    const struct dns_view *view = gtm_publisher_view(r->publisher);
    const struct dns_client self = {.family = 4, .addr = {127, 0, 0, 1}, .proto = DNS_PROTO_TCP};
    struct dns_answerer answerer = {.rand = {{0}}};
    uint8_t reply[DNS_MESSAGE_MAX], *query = NULL;
    const char *failure;
    int len = 0;
    if (!view ||
        ares_create_query(walk->name, 1, walk->type, 0, 0, &query, &len, 0) != ARES_SUCCESS)
        return false;
    dns_answerer_init(&answerer, 1);
    size_t got = dns_answer(&answerer, view, &self, query, (size_t)len, reply, sizeof(reply));
    ares_free_string(query);
    if (answerer.counters.n[DNS_CNT_DYNAMIC] > 0)
        failure = "leads to a name that gtm steers itself; use that name's policy";
    else if (got >= HEADER_BYTES &&
             (reply[2] & FLAG_AA || answerer.counters.n[DNS_CNT_SERVFAIL] > 0))
        failure = discovery_walk_read(walk, reply, got, false);
    else
        return false;
    if (failure)
        discovery_walk_fail(walk, failure);
    return true;
}

static void on_reply(void *arg, int status, int timeouts, unsigned char *message, int len);

static void send_query(struct lookup *l, size_t channel)
{
    l->channel = channel;
    l->last_try = false;
    dns_channel_query(l->resolver->channels[channel], l->walk.name, l->walk.type, on_reply, l);
}

/* Call it only after a timeout on a shared channel, so never from the channel that it closes.
 * False: memory ran out. */
static bool send_last_try(struct lookup *l)
{
    struct discovery_resolver *r = l->resolver;
    struct dns_channel **own = &r->last_tries[l->place];
    struct gtm_buf list = {0};
    dns_channel_servers(r->channels[l->channel], 0, &list);
    const struct dns_channel_opts opts = {list.data, ARES_FLAG_EDNS, LAST_TRY_MS, 1};
    dns_channel_close(*own);
    *own = list.len && !list.failed ? dns_channel_open(r->host->loop, &opts) : NULL;
    gtm_buf_fini(&list);
    if (!*own)
        return false;
    l->last_try = true;
    dns_channel_query(*own, l->walk.name, l->walk.type, on_reply, l);
    return true;
}

static void go_on(struct lookup *l)
{
    struct discovery_resolver *r = l->resolver;
    while (l->owner && !l->walk.done) {
        if (ask_own_zones(r, &l->walk))
            continue;
        if (open_first_channel(r)) {
            send_query(l, 0);
            return;
        }
        discovery_walk_fail(&l->walk, "cannot be looked up: the resolver cannot be set up");
    }
    r->lookups[l->place] = NULL;
    r->running--;
    if (l->owner)
        r->found(r->ctx, l->owner, &l->walk.result);
    gtm_free(l);
}

static void fail_query(struct lookup *l, const char *failure)
{
    struct gtm_buf text = {0};
    gtm_buf_addf(&text, "%s; resolvers: ", failure);
    dns_channel_servers(l->resolver->channels[0], 0, &text);
    if (!text.failed && text.len > DISCOVERY_WHAT_MAX) { /* half an address would mislead */
        char *end = text.data + DISCOVERY_WHAT_MAX - strlen("...");
        while (end[-1] != ',' && end[-1] != ' ')
            end--;
        memcpy(end, "...", sizeof("..."));
    }
    discovery_walk_fail(&l->walk, text.failed ? failure : text.data);
    gtm_buf_fini(&text);
}

static void on_reply(void *arg, int status, int timeouts, unsigned char *message, int len)
{
    struct lookup *l = arg;
    struct discovery_resolver *r = l->resolver;
    /* c-ares tries the next resolver after each of these, and does not tell them apart. */
    const char *failure = "got SERVFAIL, REFUSED or no connection";
    if (status == ARES_EDESTRUCTION)
        return;
    if (status == ARES_ETIMEOUT) {
        failure = "got no reply in time";
    } else if (status == ARES_EBADRESP && !message) {
        failure = "got a reply that cannot be read";
    } else if (message && len > 0 && status != ARES_ESERVFAIL && status != ARES_EREFUSED) {
        /* Only a newer c-ares passes the last resolver's SERVFAIL or REFUSED on. */
        failure = discovery_walk_read(&l->walk, message, (size_t)len, true);
        if (failure && l->owner && open_next_channel(r, l->channel)) {
            send_query(l, l->channel + 1);
            return;
        }
    }
    if (failure && timeouts > 0 && l->owner && !l->last_try && send_last_try(l))
        return;
    if (failure)
        fail_query(l, failure);
    go_on(l);
}

bool discovery_resolver_start(struct discovery_resolver *r, const struct gtm_endpoint *endpoint,
                              enum gtm_family family, void *owner)
{
    size_t place = 0;
    while (place < DISCOVERY_LOOKUPS_MAX && r->lookups[place])
        place++;
    struct lookup *l = place < DISCOVERY_LOOKUPS_MAX ? gtm_malloc(sizeof(*l)) : NULL;
    if (!l)
        return false;
    l->resolver = r;
    l->place = place;
    l->owner = owner;
    discovery_walk_begin(&l->walk, gtm_resolved_name(endpoint), endpoint->srv != NULL, family);
    r->lookups[place] = l;
    r->running++;
    go_on(l);
    return true;
}

size_t discovery_resolver_running(const struct discovery_resolver *r)
{
    return r->running;
}

void discovery_resolver_forget(struct discovery_resolver *r, const void *owner)
{
    for (size_t i = 0; i < DISCOVERY_LOOKUPS_MAX; i++)
        if (r->lookups[i] && r->lookups[i]->owner == owner)
            r->lookups[i]->owner = NULL;
}

void discovery_resolver_renew(struct discovery_resolver *r, bool now)
{
    if (!now && r->running > 0 && gtm_mono_ms(r->host->clock) < r->opened_ms + RENEW_MS)
        return;
    close_channels(r);
    for (size_t i = 0; i < DISCOVERY_LOOKUPS_MAX; i++)
        if (r->lookups[i])
            go_on(r->lookups[i]);
}

struct discovery_resolver *discovery_resolver_new(const struct gtm_host *host,
                                                  const struct gtm_publisher *publisher,
                                                  discovery_found_fn *found, void *ctx)
{
    struct discovery_resolver *r = gtm_calloc(1, sizeof(*r));
    if (r)
        *r = (struct discovery_resolver){
            .host = host, .publisher = publisher, .found = found, .ctx = ctx};
    return r;
}

void discovery_resolver_free(struct discovery_resolver *r)
{
    if (!r)
        return;
    close_channels(r);
    for (size_t i = 0; i < DISCOVERY_LOOKUPS_MAX; i++)
        gtm_free(r->lookups[i]);
    gtm_free(r);
}
