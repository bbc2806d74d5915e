/* SPDX-License-Identifier: Apache-2.0
 *
 * How far each member is from where a group's clients will be once its primary's region is lost.
 * Every write travels that way, so among equally safe successors the nearest is promoted.
 */
#include "gtm/failover/groups/groups_int.h"
#include "gtm/model/location.h"
#include "gtm/traffic/users/users.h"
#include "replication/core/checks/slow.h"
#include "replication/core/clients/pooler.h"

#define UNKNOWN_KM    5000.0 /* between two regions without a location */
#define PRIMARY_SHARE 0.01   /* of the clients, so that it decides when nothing else is known */

/* The users of the lost region go to their second choices. */
static void add_users(const struct gtm_picture *picture, size_t lost, double *clients)
{
    const struct gtm_sums *choices = &picture->choices;
    for (size_t r = 0; r < picture->intent->regions_count; r++)
        clients[r] += r == lost ? 0 : picture->now[r];
    for (const struct gtm_sum *c = choices->items; c < choices->items + choices->count; c++)
        if (c->from == lost && c->to != GTM_NO_REGION && picture->before[lost] > 0)
            clients[c->to] += picture->now[lost] * c->value / picture->before[lost];
}

/* A proxy runs beside the applications, also those that no steered name leads to. */
static void add_proxies(const struct gtm_intent *intent, const struct repl_view *view,
                        double *clients)
{
    for (size_t i = 0; i < view->poolers_count; i++) {
        int region = gtm_intent_region(intent, view->poolers[i].region);
        if (region >= 0)
            clients[region] += 1.0 / (double)view->poolers_count;
    }
}

static double km_between(const struct gtm_region *a, const struct gtm_region *b)
{
    return a == b                               ? 0
           : a->has_location && b->has_location ? gtm_distance_km(a->lat, a->lon, b->lat, b->lon)
                                                : UNKNOWN_KM;
}

void gtm_groups__locate_clients(const struct gtm_intent *intent, const struct gtm_picture *picture,
                                const struct repl_view *view, struct repl_distances *ret)
{
    double clients[GTM_REGIONS_MAX] = {0};
    int lost = gtm_intent_region(intent, view->spec->members[view->own->member].region);
    *ret = (struct repl_distances){0};
    if (lost < 0)
        return;
    clients[lost] = PRIMARY_SHARE;
    if (picture && picture->known && picture->intent == intent)
        add_users(picture, (size_t)lost, clients);
    add_proxies(intent, view, clients);
    for (int m = 0; m < view->spec->members_count; m++) {
        int own = gtm_intent_region(intent, view->spec->members[m].region);
        double km = own < 0 ? UINT32_MAX : 0;
        for (size_t r = 0; own >= 0 && r < intent->regions_count; r++)
            if (clients[r] > 0)
                km += clients[r] * km_between(&intent->regions[own], &intent->regions[r]);
        ret->km[m] = (uint32_t)km;
    }
}

/* The picture of the users takes long in a large cluster, and nothing needs it while the primary is
 * healthy. */
static bool may_need_successor(const struct repl_view *view)
{
    const struct repl_report *report = view->reports[view->own->member];
    bool may = view->own->operation[0] || repl_slowness(view, NULL) ||
               (report && (report->down_ms || report->stalled_ms || report->busy_ms));
    for (size_t i = 0; i < view->votes_count; i++)
        may |= view->votes[i].down && view->votes[i].epoch == view->own->epoch;
    return may;
}

struct repl_distances gtm_groups__distances(const struct gtm_groups *groups,
                                            const struct repl_view *view)
{
    struct repl_distances ret = {0};
    /* Where the voters attach to the likely successor in advance, their agents' guess must hold. */
    if (view->own->epoch && view->own->member >= 0 && !repl_traits(view->spec)->attaches_slowly &&
        may_need_successor(view))
        gtm_groups__locate_clients(groups->opts.now->intent,
                                   groups->opts.users ? groups->opts.users(groups->opts.ctx) : NULL,
                                   view, &ret);
    return ret;
}
