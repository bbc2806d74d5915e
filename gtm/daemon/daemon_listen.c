/* SPDX-License-Identifier: Apache-2.0
 *
 * What the node listens on. Without any port for plain DNS it cannot serve, and does not start; any
 * other port, and any certificate, is a fault while it cannot be had, and tried again every second.
 * See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "dns/server/server.h"
#include "gtm/api/httpd/httpd.h"
#include "gtm/api/status/status.h"

#include <string.h>

void gtmd__open_listeners(struct gtmd *d)
{
    struct gtm_error plain = {0}, tls = {0};
    if (d->dns) {
        (void)dns_server_listen(d->dns, &plain);
        (void)dns_server_listen_tls(d->dns, &tls);
    }
    gtm_listener_tell(d->faults, "DnsNotListening", "dns.listen", &plain);
    gtm_listener_tell(d->faults, "DnsNotListening", "dns.tls.listen", &tls);
    gtm_certificates_look(d);
    if (d->push)
        gtm_push_open(d->push);
    gtm_status_open(d->status);
    gtm_api_open(d->api);
}

void gtmd__close_listeners(struct gtmd *d)
{
    if (d->api)
        gtm_api_close(d->api);
    if (d->push)
        gtm_push_close(d->push);
    gtm_status_close(d->status);
}

static size_t listeners(const struct gtm_listen *from, size_t count, struct dns_listen *to)
{
    size_t n = count < GTM_LISTEN_MAX ? count : GTM_LISTEN_MAX;
    for (size_t i = 0; i < n; i++)
        to[i] = (struct dns_listen){from[i].addr, from[i].addr_len};
    return n;
}

static int open_dns(struct gtmd *d)
{
    struct gtm_error err = {0};
    struct dns_listen listen[GTM_LISTEN_MAX], tls[GTM_LISTEN_MAX];
    const struct gtm_node_dns *dns = &d->now.node->dns;
    struct dns_server_opts opts = {
        .listen = listen,
        .listen_count = listeners(d->now.node->dns_listen, d->now.node->dns_listen_count, listen),
        .tls_listen = tls,
        .tls_listen_count = listeners(dns->tls_listen, dns->tls_listen_count, tls),
        .threads = d->now.node->dns_threads,
        .tcp_max_clients = dns->tcp_clients,
        .tcp_per_client = dns->tcp_per_client,
        .tcp_idle_ms = dns->tcp_idle_ms,
    };
    if (d->takeover)
        opts.inherited = gtm_takeover_sockets(d->takeover, &opts.inherited_count);
    d->dns = dns_server_new(&opts, &err);
    return d->dns ? GTMD_OK : gtmd__say_error(GTMD_FAILED, &err);
}

struct heard {
    const char *own_region;
    bool other_region, has_etcd;
};

static void note_peer(void *ctx, const struct gtm_peer *peer)
{
    struct heard *heard = ctx;
    heard->other_region |= peer->up && strcmp(peer->region, heard->own_region) != 0;
    for (unsigned mode = POLICY_ROLE_FOLLOW; peer->up && mode <= POLICY_ROLE_MERGE; mode++)
        heard->has_etcd |= strcmp(peer->mode, policy_role_word(mode)) == 0;
}

/* An ordinary undrain comes only through etcd. So a node without etcd is up to date only while no
 * node has it, and emergency overrides from other regions can reach it. */
static bool in_touch(void *ctx)
{
    const struct gtmd *d = ctx;
    struct heard heard = {.own_region = d->now.node->region};
    gtm_peers_each(d->peers, note_peer, &heard);
    return gtm_store_etcd_is_fresh(d->store) || (heard.other_region && !heard.has_etcd);
}

/* Returns false when memory runs out. */
static bool make_status(struct gtmd *d)
{
    if (!d->now.node->status.token_file)
        return true;
    d->status = gtm_status_new(&(struct gtm_status_opts){.clock = d->clock,
                                                         .now = &d->now,
                                                         .faults = d->faults,
                                                         .state = d->state,
                                                         .publisher = d->publisher,
                                                         .in_touch = d->cluster ? in_touch : NULL,
                                                         .ctx = d});
    return d->status != NULL;
}

/* Without any port for DNS nothing can be served; without another one it can, but not in the place
 * of a process that has that one. */
int gtmd__open_sockets(struct gtmd *d)
{
    struct gtm_error err = {0};
    bool pushes = (d->now.node->roles & GTM_ROLE_HEALTH) && d->now.node->push.has_listen;
    if ((d->now.node->roles & GTM_ROLE_DNS) && open_dns(d) != GTMD_OK)
        return GTMD_FAILED;
    d->api = gtmd__new_api(d);
    d->push = pushes ? gtm_push_new(&(struct gtm_push_opts){
                           .loop = d->loop, .clock = d->clock, .faults = d->faults, .now = &d->now})
                     : NULL;
    if (!d->api || (pushes && !d->push) || !make_status(d))
        return gtmd__say(GTMD_FAILED, "out of memory");
    gtmd__open_listeners(d);
    if (d->takeover && gtm_takeover_compare(d->takeover, d, &err) != GTM_OK)
        return gtmd__say_error(GTMD_FAILED, &err);
    return GTMD_OK;
}
