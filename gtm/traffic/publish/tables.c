/* SPDX-License-Identifier: Apache-2.0
 *
 * See tables.h.
 */
#include "gtm/traffic/publish/tables.h"

#include "gtm/base/map.h"
#include "gtm/traffic/publish/publish_int.h"

#include <stdio.h>
#include <string.h>

struct gtm_steered gtm_compiled_steered(const struct gtm_compiled *compiled, size_t table)
{
    const struct gtm__table *t = &compiled->tables[table];
    return (struct gtm_steered){.policy = t->of == GTM__TABLE_POLICY,
                                .group = t->of == GTM__TABLE_GROUP,
                                .index = t->index,
                                .alone = t->alone,
                                .reader = t->reader,
                                .max_lag_ms = t->max_lag_ms,
                                .ttl_s = t->ttl_s};
}

const uint32_t *gtm_compiled_pool_tables(const struct gtm_compiled *compiled, size_t pool,
                                         size_t *ret_count)
{
    *ret_count = compiled->pool_first[pool + 1] - compiled->pool_first[pool];
    return *ret_count ? &compiled->pool_tables[compiled->pool_first[pool]] : NULL;
}

const struct policy_orders *gtm_compiled_orders(const struct gtm_compiled *compiled)
{
    return compiled->orders->orders;
}

/* ---- who asks ---- */

static uint64_t hash_text(uint64_t h, const char *text)
{
    return gtm__hash_bytes(h, text, strlen(text) + 1);
}

uint64_t gtm__ranking(const struct gtm_compiled *c)
{
    const struct gtm_intent *intent = c->intent;
    uint64_t h = gtm__hash_word(1, c->geography);
    for (size_t r = 0; r < intent->regions_count; r++)
        h = hash_text(h, intent->regions[r].name);
    for (size_t m = 0; m < c->maps_count; m++)
        h = c->maps[m]->key_len ? gtm__hash_bytes(h, c->maps[m]->key, c->maps[m]->key_len) : h;
    for (size_t i = 0; i < c->tables_count; i++) {
        const struct gtm__table *t = &c->tables[i];
        uint32_t words[] = {t->of, t->map, t->alone, t->reader, t->max_lag_ms};
        h = gtm__hash_bytes(h, words, sizeof(words));
        if (t->of != GTM__TABLE_FIXED)
            h = hash_text(h, t->of == GTM__TABLE_POLICY ? intent->policies[t->index].name
                                                        : intent->groups[t->index].name);
    }
    return h;
}

uint64_t gtm_compiled_ranking(const struct gtm_compiled *compiled)
{
    return compiled->ranking;
}

/* Tags begin where the ranking says, so that those of another one are hardly ever among them. */
static uint32_t first_tag(const struct gtm_compiled *compiled)
{
    return (uint32_t)(compiled->ranking >> 33) + 1;
}

/* The classes of a home map are others, so it has a tag of its own, behind those of all tables. */
uint32_t gtm__tag_of(const struct gtm_compiled *compiled, size_t table, uint32_t map)
{
    size_t behind = map == compiled->tables[table].map ? 0 : compiled->tables_count;
    return first_tag(compiled) + (uint32_t)(table + behind);
}

bool gtm__asked(const struct gtm_compiled *compiled, const struct dns_asker *asker,
                uint32_t *ret_table, uint32_t *ret_map)
{
    uint32_t table = asker->tag - first_tag(compiled);
    bool at_home = table >= compiled->tables_count;
    table -= at_home ? (uint32_t)compiled->tables_count : 0;
    if (table >= compiled->tables_count)
        return false;
    *ret_table = table;
    *ret_map = at_home ? compiled->tables[table].home_map : compiled->tables[table].map;
    return asker->class_id < compiled->maps[*ret_map]->classes;
}

bool gtm_compiled_asker(const struct gtm_compiled *compiled, const struct dns_asker *asker,
                        struct gtm_steered *ret, const struct policy_regions **ret_lists,
                        size_t *ret_parts)
{
    uint32_t table = 0, index = 0;
    if (!gtm__asked(compiled, asker, &table, &index))
        return false;
    const struct gtm__map *map = compiled->maps[index];
    *ret = gtm_compiled_steered(compiled, table);
    ret->place = gtm__map_place(map, asker->class_id);
    *ret_lists = gtm__map_class(map, asker->class_id);
    *ret_parts = map->parts;
    return true;
}

/* ---- how they answer ---- */

struct gtm_compiled *gtm_publisher_compiled(const struct gtm_publisher *pub)
{
    return pub->state ? pub->state->compiled : NULL;
}

bool gtm_publisher_expired(const struct gtm_publisher *pub, size_t zone)
{
    return pub->state->view_zones[zone].expired;
}

struct gtm_table_answers gtm_publisher_answers(const struct gtm_publisher *pub, size_t table)
{
    struct gtm_table_answers ret = {0, 0, 0};
    for (unsigned k = 0; k < DNS_KINDS; k++) {
        const struct gtm__table_kind *kind = &pub->state->tables[table].kind[k];
        /* A local verdict leaves something that serves, so one choice speaks for all. */
        enum dns_outcome outcome =
            kind->count ? gtm__choice_outcome(kind->choices[0]) : DNS_OUTCOME_NODATA;
        if (outcome == DNS_OUTCOME_SERVFAIL)
            ret.servfail |= 1u << k;
        else if (kind->mode == POLICY_FAIL_OPEN || kind->mode == POLICY_LAST_GOOD)
            ret.desperate |= 1u << k;
        else if (outcome == DNS_OUTCOME_ANSWER)
            ret.normal |= 1u << k;
    }
    return ret;
}

void gtm_publisher_why(const struct gtm_publisher *pub, size_t table, char *out, size_t out_bytes)
{
    const struct gtm__table *t = &pub->state->compiled->tables[table];
    struct gtm__group_answer answer = {.count = 0};
    if (t->of == GTM__TABLE_GROUP)
        gtm__group_answer(pub->state, t, DNS_KIND_A, 0, NULL, &answer);
    snprintf(out, out_bytes, "%s", t->fixed ? t->fixed->why : answer.why);
}

uint32_t gtm_publisher_members(const struct gtm_publisher *pub, const struct gtm_steered *group,
                               enum dns_kind kind, bool *ret_lost)
{
    const struct gtm_group *conf = &pub->state->compiled->intent->groups[group->index];
    const struct gtm__table table = {.of = GTM__TABLE_GROUP,
                                     .index = group->index,
                                     .reader = group->reader,
                                     .max_lag_ms = group->max_lag_ms};
    struct gtm__group_answer answer;
    gtm__group_answer(pub->state, &table, kind, group->place, NULL, &answer);
    *ret_lost = answer.why[0] != '\0';
    if (!*ret_lost)
        return answer.members;
    const struct gtm_group_names *names = gtm_map_get(pub->groups, conf->name);
    int last = names ? gtm_group_member(conf, names->last_writer) : -1;
    if (last < 0 || last >= REPL_MEMBERS_MAX)
        return 0;
    const struct gtm_member *member = &conf->members[last];
    bool had = member->addresses_count == 0 && kind == DNS_KIND_A;
    for (size_t i = 0; i < member->addresses_count; i++)
        had |= member->addresses[i].family == (kind == DNS_KIND_A ? 4 : 6);
    return had ? 1u << last : 0;
}
