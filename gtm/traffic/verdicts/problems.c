/* SPDX-License-Identifier: Apache-2.0
 *
 * Regions that do not reach what the others do: with a local verdict, or without one. See
 * verdicts.h.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/verdicts/verdicts_int.h"

#define NOTE_WAITS 2u /* by then a local verdict would be there */

/* Of one region: how many, and the one that began first. */
struct found {
    size_t count, pool;
    struct gtm_unreached first;
};

struct search {
    struct found *out, *lost; /* by region */
    size_t pool;
    int64_t wall_ms;
};

static void note(struct found *by_region, size_t pool, const struct gtm_unreached *one)
{
    struct found *found = &by_region[one->region];
    if (found->count++ > 0 && found->first.since_ms <= one->since_ms)
        return;
    found->pool = pool;
    found->first = *one;
}

static void note_lost(void *ctx, const struct gtm_unreached *one, uint64_t wait_ms)
{
    struct search *s = ctx;
    if (s->wall_ms - one->since_ms >= (int64_t)(NOTE_WAITS * wait_ms))
        note(s->lost, s->pool, one);
}

static void search_pool(struct search *s, const struct gtm_verdicts *v,
                        const struct gtm_facts *facts)
{
    size_t count = 0;
    const struct gtm_unreached *list = gtm_states_unreached(facts->states, s->pool, &count);
    for (size_t i = 0; i < count; i++)
        if (gtm_states_keeps_from(facts->states, s->pool, list[i].endpoint,
                                  (enum gtm_family)list[i].family, list[i].region))
            note(s->out, s->pool, &list[i]);
    if (count == 0 && gtm_quorum_table_judges_by(v->table, facts->intent))
        gtm_quorum_table_each_lost(v->table, s->pool, note_lost, s);
}

static void add_out(struct gtm_problem_list *list, const struct gtm_intent *intent,
                    const struct found *found)
{
    const struct gtm_pool *pool = &intent->pools[found->pool];
    const char *region = intent->regions[found->first.region].name;
    gtm_problem_add(list,
                    &(struct gtm_problem){
                        GTM_PROBLEM_WARNING, "OutOfReach", region,
                        "check the network between them; gtmctl health list names all addresses, "
                        "and gtmctl endpoint up POOL/ENDPOINT overrides the local verdict",
                        found->first.since_ms},
                    "%s does not reach %zu address%s that other regions reach, first %s/%s (%s): "
                    "its users go elsewhere, if anything else is left",
                    region, found->count, found->count == 1 ? "" : "es", pool->name,
                    pool->endpoints[found->first.endpoint].name, found->first.cause);
}

static void add_lost(struct gtm_problem_list *list, const struct gtm_verdicts *v,
                     const struct gtm_intent *intent, struct found *found)
{
    const struct gtm_pool *pool = &intent->pools[found->pool];
    const char *region = intent->regions[found->first.region].name;
    gtm_quorum_table_why_lost(v->table, found->pool, &found->first);
    gtm_problem_add(
        list,
        &(struct gtm_problem){
            GTM_PROBLEM_NOTE, "VantagesDisagree", region,
            intent->local_verdicts
                ? "gtmctl health votes shows what each region sees; a local verdict needs all of "
                  "the region's nodes to agree, and to reach a fifth of all addresses"
                : "set health.local_verdicts: true, so that a region's users are not sent to what "
                  "that region cannot reach",
            found->first.since_ms},
        "%zu check%s from %s get%s no response, but users are still sent there: first %s/%s (%s)",
        found->count, found->count == 1 ? "" : "s", region, found->count == 1 ? "s" : "",
        pool->name, pool->endpoints[found->first.endpoint].name, found->first.cause);
}

void gtm_verdicts_problems(const struct gtm_verdicts *verdicts, struct gtm_problem_list *list)
{
    const struct gtm_facts *facts = gtm_state_facts(verdicts->state);
    size_t regions = facts ? facts->intent->regions_count : 0;
    struct found *all = gtm_calloc(2 * regions + 1, sizeof(*all));
    if (!facts || !all) {
        gtm_free(all);
        return;
    }
    struct search s = {.out = all, .lost = all + regions, .wall_ms = gtm_wall_ms(verdicts->clock)};
    for (; s.pool < facts->intent->pools_count; s.pool++)
        search_pool(&s, verdicts, facts);
    for (size_t r = 0; r < regions; r++) {
        if (s.out[r].count > 0)
            add_out(list, facts->intent, &s.out[r]);
        else if (s.lost[r].count > 0)
            add_lost(list, verdicts, facts->intent, &s.lost[r]);
    }
    gtm_free(all);
}
