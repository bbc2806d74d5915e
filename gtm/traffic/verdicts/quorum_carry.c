/* SPDX-License-Identifier: Apache-2.0
 *
 * Votes and what was agreed on go over to another intent, by name: reading all observations again
 * would take seconds, and until then nobody would seem to vote. See quorum_table.h.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/quorum_table_int.h"

#include <string.h>

#define NOWHERE UINT32_MAX

int quorum__monitor(const struct gtm_intent *intent, const struct gtm_pool *pool, const char *name)
{
    for (size_t m = 0; m < pool->monitors_count; m++)
        if (!strcmp(intent->monitors[pool->monitors[m]].name, name))
            return (int)m;
    return -1;
}

bool quorum__same_rules(const struct gtm_intent *a, const struct gtm_intent *b)
{
    bool same = a->quorum == b->quorum && a->vantages_count == b->vantages_count;
    for (size_t i = 0; same && i < a->vantages_count; i++)
        same = !strcmp(a->regions[a->vantages[i]].name, b->regions[b->vantages[i]].name);
    return same;
}

/* The number that each target of `was` has in `pool`, or NOWHERE. */
static void find_places(const struct gtm_intent *before, const struct gtm_pool *was,
                        const struct gtm_intent *intent, const struct gtm_pool *pool,
                        uint32_t *ret_places)
{
    for (size_t m = 0; m < was->monitors_count; m++) {
        int n = quorum__monitor(intent, pool, before->monitors[was->monitors[m]].name);
        for (size_t e = 0; e < was->endpoints_count; e++) {
            int o = n < 0 ? -1 : gtm_pool_endpoint_near(pool, was->endpoints[e].name, e);
            for (size_t f = 0; f < 2; f++)
                ret_places[(e * 2 + f) * was->monitors_count + m] =
                    o < 0 ? NOWHERE
                          : (uint32_t)(((size_t)o * 2 + f) * pool->monitors_count + (size_t)n);
        }
    }
}

/* False: no memory, and it is as it was. */
static bool renumber(struct quorum__seen *seen, const uint32_t *places, size_t before, size_t count)
{
    uint8_t *votes = gtm_calloc(count + 1, 1);
    size_t kept = 0;
    if (!votes)
        return false;
    for (size_t t = 0; t < before; t++)
        if (places[t] != NOWHERE)
            votes[places[t]] = seen->votes[t];
    gtm_free(seen->votes);
    seen->votes = votes;
    for (size_t i = 0; i < seen->downs_count; i++) {
        seen->downs[kept] = seen->downs[i];
        seen->downs[kept].target = places[seen->downs[i].target];
        kept += seen->downs[kept].target != NOWHERE;
    }
    seen->downs_count = kept;
    quorum__sort_downs(seen);
    return true;
}

static void carry_results(const struct quorum__pool *from, const uint32_t *places,
                          struct quorum__pool *to)
{
    to->same = from->count == to->count;
    for (size_t t = 0; t < from->count; t++) {
        to->same = to->same && places[t] == t;
        if (places[t] == NOWHERE)
            continue;
        to->results[places[t]] = from->results[t];
        to->since_ms[places[t]] = from->since_ms[t];
    }
}

int quorum__carry(struct gtm_quorum_table *table, const struct gtm_intent *intent,
                  struct quorum__pool *pools, struct quorum__seen **seen)
{
    const struct gtm_intent *before = table->intent;
    size_t most = 0;
    for (size_t p = 0; p < before->pools_count; p++)
        most = table->pools[p].count > most ? table->pools[p].count : most;
    uint32_t *places = gtm_calloc(most + 1, sizeof(*places));
    if (!places)
        return GTM_ENOMEM;
    quorum__merge_due(table);
    for (size_t p = 0; p < intent->pools_count; p++) {
        int old = gtm_intent_pool(before, intent->pools[p].name);
        if (old < 0)
            continue;
        find_places(before, &before->pools[old], intent, &intent->pools[p], places);
        carry_results(&table->pools[old], places, &pools[p]);
        for (size_t v = 0; v < table->vantages_count; v++) {
            struct quorum__seen *from = &table->vantages[v]->pools[old];
            if (!from->votes ||
                !(pools[p].same || renumber(from, places, table->pools[old].count, pools[p].count)))
                continue; /* what is not the same is read again in any case */
            seen[v][p] = *from;
            *from = (struct quorum__seen){0};
        }
    }
    gtm_free(places);
    return 0;
}
