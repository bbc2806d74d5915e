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

#define FIRST_TRY_MS 1000
#define TRIES        3
#define RENEW_MS     60000 /* longer than a question to eight silent resolvers takes */
#define HEADER_BYTES 12
#define FLAG_AA      0x04 /* of the header's third octet */

struct lookup {
    struct discovery_resolver *resolver;
    size_t place; /* in resolver->lookups */
    void *owner;  /* NULL: nobody waits for it any more */
    struct discovery_walk walk;
};

struct discovery_resolver {
    const struct gtm_host *host;
    const struct gtm_publisher *publisher;
    discovery_found_fn *found;
    void *ctx;
    struct dns_channel *channel; /* NULL until a query needs it */
    uint64_t opened_ms;
    struct lookup *lookups[DISCOVERY_LOOKUPS_MAX];
    size_t running;
};

static bool open_channel(struct discovery_resolver *r)
{
    const struct gtm_node *node = r->host->now->node;
    struct gtm_buf list = {0};
    if (r->channel)
        return true;
    for (size_t i = 0; i < node->resolvers_count; i++) {
        struct gtm_listen server;
        if (gtm_resolver_parse(node->resolvers[i], &server, NULL) == GTM_OK)
            gtm_buf_addf(&list, "%s%s", list.len ? "," : "", server.text);
    }
    const struct dns_channel_opts opts = {list.data, ARES_FLAG_EDNS, FIRST_TRY_MS, TRIES};
    if (node->resolvers_count == 0 || (list.len && !list.failed))
        r->channel = dns_channel_open(r->host->loop, &opts);
    gtm_buf_fini(&list);
    r->opened_ms = gtm_mono_ms(r->host->clock);
    return r->channel != NULL;
}

/* The lookups of open queries stay. */
static void close_channel(struct discovery_resolver *r)
{
    dns_channel_close(r->channel);
    r->channel = NULL;
}

/* False: the name is not in the node's own zones, or they delegate it. */
static bool ask_own_zones(const struct discovery_resolver *r, struct discovery_walk *walk)
{
    const struct dns_view *view = gtm_publisher_view(r->publisher);
    const struct dns_client self = {.family = 4, .addr = {127, 0, 0, 1}, .proto = DNS_PROTO_TCP};
    struct dns_answerer answerer = {.rand = {{0}}};
    uint8_t reply[DNS_MESSAGE_MAX], *query = NULL;
    int len = 0;
    if (!view ||
        ares_create_query(walk->name, 1, walk->type, 0, 0, &query, &len, 0) != ARES_SUCCESS)
        return false;
    dns_answerer_init(&answerer, 1);
    size_t got = dns_answer(&answerer, view, &self, query, (size_t)len, reply, sizeof(reply));
    ares_free_string(query);
    if (answerer.counters.n[DNS_CNT_DYNAMIC] > 0)
        discovery_walk_fail(walk, "leads to a name that gtm steers itself; use that name's policy");
    else if (got >= HEADER_BYTES &&
             (reply[2] & FLAG_AA || answerer.counters.n[DNS_CNT_SERVFAIL] > 0))
        discovery_walk_read(walk, reply, got, false);
    else
        return false;
    return true;
}

static void on_reply(void *arg, int status, int timeouts, unsigned char *message, int len);

static void go_on(struct lookup *l)
{
    struct discovery_resolver *r = l->resolver;
    while (l->owner && !l->walk.done) {
        if (ask_own_zones(r, &l->walk))
            continue;
        if (open_channel(r)) {
            dns_channel_query(r->channel, l->walk.name, l->walk.type, on_reply, l);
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

static void on_reply(void *arg, int status, int timeouts, unsigned char *message, int len)
{
    struct lookup *l = arg;
    (void)timeouts;
    if (status == ARES_EDESTRUCTION)
        return;
    /* Only a newer c-ares passes the last resolver's error reply on. */
    if (message && len > 0 && status != ARES_ESERVFAIL && status != ARES_EREFUSED)
        discovery_walk_read(&l->walk, message, (size_t)len, true);
    else if (status == ARES_ETIMEOUT)
        discovery_walk_fail(&l->walk, "got no reply from any resolver in time");
    else /* c-ares tries the next resolver after each of these, and does not tell them apart */
        discovery_walk_fail(&l->walk, "got no answer: each resolver is unreachable, or replies "
                                      "with SERVFAIL or REFUSED");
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
    close_channel(r);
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
    close_channel(r);
    for (size_t i = 0; i < DISCOVERY_LOOKUPS_MAX; i++)
        gtm_free(r->lookups[i]);
    gtm_free(r);
}
