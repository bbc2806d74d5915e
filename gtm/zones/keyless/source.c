/* SPDX-License-Identifier: Apache-2.0
 *
 * Which node is asked. No two make the same octets, so a change means fetching all again: one is
 * kept for as long as it answers and keeps up.
 */
#include "gtm/base/map.h"
#include "gtm/model/tables/node.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/keyless/keyless_int.h"

#include <string.h>

#define BEHIND_MS (2 * GTM_PEERS_EVERY_MS + 1000) /* their words are not of one moment */

static bool offers(const struct gtm_keyless *k, const struct gtm_peer *peer)
{
    return peer && peer->up && peer->signatures && !gtm_map_get(k->failures, peer->name) &&
           !gtm_map_get(k->shunned, peer->name);
}

/* > 0: a has come further than b. */
static int further(const struct gtm_peer *a, const struct gtm_peer *b)
{
    static const char *const measures[] = {"steps", "zones", "days"};
    if (a->intent != b->intent)
        return a->intent > b->intent ? 1 : -1;
    for (size_t i = 0; i < sizeof(measures) / sizeof(measures[0]); i++) {
        int64_t x = gtm_json_i64(a->signatures, measures[i], 0);
        int64_t y = gtm_json_i64(b->signatures, measures[i], 0);
        if (x != y)
            return x > y ? 1 : -1;
    }
    return 0;
}

struct choice {
    const struct gtm_keyless *k;
    const struct gtm_peer *best;
};

/* One of its own region sees the same health, and so draws the same sets of several. */
static bool nearer(const struct gtm_keyless *k, const struct gtm_peer *a, const struct gtm_peer *b)
{
    const char *region = k->host->now->node->region;
    bool a_here = strcmp(a->region, region) == 0, b_here = strcmp(b->region, region) == 0;
    return a_here != b_here ? a_here : a->latency_us < b->latency_us;
}

static void consider(void *arg, const struct gtm_peer *peer)
{
    struct choice *choice = arg;
    if (!offers(choice->k, peer))
        return;
    int order = choice->best ? further(peer, choice->best) : 1;
    if (order > 0 || (order == 0 && nearer(choice->k, peer, choice->best)))
        choice->best = peer;
}

const struct gtm_peer *keyless__choose(struct gtm_keyless *k)
{
    const struct gtm_peers *peers = *k->opts.peers;
    const struct gtm_peer *now = peers ? gtm_peers_get(peers, k->source) : NULL;
    uint64_t now_ms = gtm_mono_ms(k->host->clock);
    struct choice choice = {k, NULL};
    gtm_peers_each(peers, consider, &choice);
    bool behind = offers(k, now) && choice.best && further(choice.best, now) > 0;
    if (!behind)
        k->behind_ms = 0;
    else if (!k->behind_ms)
        k->behind_ms = now_ms;
    return offers(k, now) && (!behind || now_ms - k->behind_ms < BEHIND_MS) ? now : choice.best;
}
