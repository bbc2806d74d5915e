/* SPDX-License-Identifier: Apache-2.0
 *
 * /peer: what other nodes ask of this one; /peers: what this one knows of them. See
 * gtm/cluster/peers.h.
 */
#include "gtm/api/handlers.h"
#include "gtm/cluster/cluster.h"
#include "gtm/monitoring/alerts/alerts.h"
#include "gtm/zones/keyless/keyless.h"

static void add_seen(void *arg, const struct gtm_peer *peer)
{
    if (peer->up)
        gtm_json_append_str(arg, peer->name);
}

void gtm_api_get_peer(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "node", d->now->node->name);
    gtm_json_add_str(item, "region", d->now->node->region);
    gtm_json_add_str(item, "mode",
                     d->cluster ? policy_role_word(gtm_cluster_mode(d->cluster)) : "standalone");
    gtm_json_add_i64(item, "view",
                     d->cluster ? gtm_cluster_view(d->cluster)
                                : (int64_t)gtm_publisher_revision(d->publisher));
    gtm_json_add_i64(item, "intent", d->cluster ? gtm_cluster_intent(d->cluster) : 0);
    gtm_json_add_bool(item, "serving", d->dns && d->serving);
    gtm_json_add_i64(item, "now", gtm_wall_ms(d->clock));
    gtm_peers_each(d->peers, add_seen, gtm_json_add_array(item, "sees"));
    gtm_json_add(item, "problems", gtm_json_copy(gtm_told_now(d->told)));
    struct gtm_json *users = gtm_users_word(d->users);
    if (users)
        gtm_json_add(item, "users", users);
    struct gtm_json *alerts = gtm_alerts_word(GTM_MODULE(d, alerts));
    if (alerts)
        gtm_json_add(item, "alerts", alerts);
    struct gtm_json *signatures = d->now->node->dnssec_keys
                                      ? gtm_keyless_word(d->signer, gtm_wall_ms(d->clock) / 1000)
                                      : NULL;
    if (signatures)
        gtm_json_add(item, "signatures", signatures);
    gtm_groups_tell_writers(d->groups, item);
    gtm_api_item(req, 200, "Peer", item);
}

struct listing {
    const struct gtm_api_parts *d;
    struct gtm_json *items;
};

static void add_peer(void *arg, const struct gtm_peer *peer)
{
    const struct listing *listing = arg;
    const struct gtm_api_parts *d = listing->d;
    struct gtm_json *one = gtm_json_append_object(listing->items);
    gtm_json_add_str(one, "name", peer->name);
    gtm_json_add_str(one, "region", peer->region);
    gtm_json_add_str(one, "api", peer->api);
    gtm_json_add_bool(one, "listed", peer->listed);
    gtm_json_add_bool(one, "up", peer->up);
    gtm_json_add_num_if(one, "answered_seconds_ago", peer->answered_ms,
                        (double)((int64_t)gtm_mono_ms(d->clock) - peer->answered_ms) / 1000.0);
    gtm_json_add_num(one, "latency_seconds", (double)peer->latency_us / 1e6);
    gtm_json_add_i64(one, "failures", peer->failures);
    gtm_json_add_text(one, "error", peer->error);
    gtm_json_add_text(one, "mode", peer->mode);
    gtm_json_add_i64(one, "view", peer->view);
    gtm_json_add_i64(one, "intent", peer->intent);
    gtm_json_add_bool(one, "serving", peer->serving);
    gtm_json_add_num_if(one, "clock_ahead_seconds", peer->has_clock,
                        (double)gtm_peer_ahead_ms(peer, d->clock) / 1000.0);
    gtm_json_add(one, "seen_by", gtm_peers_seen_by(d->peers, peer->name));
}

void gtm_api_get_peers(struct gtm_api_req *req)
{
    struct listing listing = {gtm_api_parts(req), gtm_json_array()};
    gtm_peers_each(listing.d->peers, add_peer, &listing);
    gtm_api_list(req, "PeerList", listing.items);
}
