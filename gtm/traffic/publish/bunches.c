/* SPDX-License-Identifier: Apache-2.0
 *
 * Sorts the dynamic names of a compile into bunches (tables.h), so that counting those that are
 * hurt costs what the tables cost, however many names lead to them. Worker thread; the result is
 * immutable, and shared by the compiles of one intent that differ in a zone's text.
 */
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"

struct sorting {
    const struct gtm_compiled *compiled;
    struct gtm_bunches *out;
    size_t cap;
    struct gtm__intern bunches; /* number = bunch */
    struct gtm__intern aliases; /* of one zone; number = index into alias_tables */
    uint32_t *alias_tables;
    struct gtm_buf key;
};

static bool index_aliases(struct sorting *s, const struct gtm__zone *zone)
{
    gtm__intern_fini(&s->aliases);
    s->aliases = (struct gtm__intern){.count = 0};
    gtm_free(s->alias_tables);
    s->alias_tables = gtm_calloc(zone->slot_count + 1, sizeof(*s->alias_tables));
    for (size_t slot = 0; s->alias_tables && slot < zone->slot_count; slot++) {
        uint32_t number = 0;
        if (!zone->aliases[slot].name)
            continue;
        gtm__alias_key(zone->aliases[slot].name, zone->aliases[slot].type, &s->key);
        if (s->key.failed || gtm__intern_add(&s->aliases, s->key.data, s->key.len, &number, NULL))
            return false;
        s->alias_tables[number] = zone->tables[slot];
    }
    return s->alias_tables != NULL;
}

/* GTM__TABLE_LATER: it has none of the type. */
static uint32_t alias_table(struct sorting *s, const struct gtm_dynamic_name *name, uint16_t type)
{
    gtm__alias_key(name, type, &s->key);
    int64_t number = s->key.failed ? -1 : gtm__intern_find(&s->aliases, s->key.data, s->key.len);
    return number < 0 ? GTM__TABLE_LATER : s->alias_tables[number];
}

static struct gtm_bunch bunch_of(struct sorting *s, size_t z, size_t n)
{
    const struct gtm_dynamic_name *name = &s->compiled->intent->zones[z].names[n];
    uint32_t table = s->compiled->zones[z].table_of[n];
    struct gtm_bunch bunch = {(uint32_t)z, table, table, gtm__kinds_of(name), 0, GTM_BUNCH_END};
    if (!name->alias)
        return bunch;
    bunch.kinds = bunch.kinds ? bunch.kinds : GTM__KINDS_ADDRESS;
    uint16_t one = bunch.kinds & 1u << DNS_KIND_A ? GTM_TYPE_A : GTM_TYPE_AAAA;
    uint16_t other = bunch.kinds & 1u << DNS_KIND_AAAA ? GTM_TYPE_AAAA : GTM_TYPE_A;
    bunch.table = alias_table(s, name, one);
    bunch.table_aaaa = alias_table(s, name, other);
    return bunch;
}

/* From the last name to the first, so that each list ends up in the order of the file. */
static bool sort_zone(struct sorting *s, size_t z)
{
    struct gtm_bunches *out = s->out;
    if (!index_aliases(s, &s->compiled->zones[z]))
        return false;
    for (size_t n = s->compiled->intent->zones[z].names_count; n-- > 0;) {
        struct gtm_bunch bunch = bunch_of(s, z, n);
        uint32_t number = 0;
        bool fresh = false;
        int rc = GTM_GROW(out->bunches, s->cap, out->count + 1);
        if (rc || bunch.table == GTM__TABLE_LATER || bunch.table_aaaa == GTM__TABLE_LATER ||
            gtm__intern_add(&s->bunches, &bunch, sizeof(bunch), &number, &fresh))
            return false;
        if (fresh)
            out->bunches[out->count++] = bunch;
        out->bunch_of[out->zone_base[z] + n] = number;
        out->next[out->zone_base[z] + n] = out->bunches[number].first;
        out->bunches[number].first = (uint32_t)n;
        out->bunches[number].count++;
    }
    return true;
}

static bool make_room(struct gtm_bunches *out, const struct gtm_intent *intent)
{
    out->zone_base = gtm_calloc(intent->zones_count + 1, sizeof(*out->zone_base));
    for (size_t z = 0; out->zone_base && z < intent->zones_count; z++) {
        out->zone_base[z] = out->names;
        out->names += intent->zones[z].names_count;
    }
    out->bunch_of = gtm_calloc(out->names + 1, sizeof(*out->bunch_of));
    out->next = gtm_calloc(out->names + 1, sizeof(*out->next));
    return out->zone_base && out->bunch_of && out->next;
}

bool gtm__bunches_make(struct gtm_compiled *compiled, struct gtm_diags *diags)
{
    struct sorting s = {.compiled = compiled};
    compiled->bunches = gtm_calloc(1, sizeof(*compiled->bunches));
    if (compiled->bunches) {
        atomic_init(&compiled->bunches->refs, 1);
        s.out = &compiled->bunches->all;
    }
    bool fine = s.out && make_room(s.out, compiled->intent);
    for (size_t z = 0; fine && z < compiled->zones_count; z++)
        fine = sort_zone(&s, z);
    gtm__intern_fini(&s.bunches);
    gtm__intern_fini(&s.aliases);
    gtm_free(s.alias_tables);
    gtm_buf_fini(&s.key);
    if (!fine)
        gtm_diags_add(diags, GTM_SEV_ERROR, compiled->intent->path, 0, 0, "no memory for names");
    return fine;
}

void gtm__bunches_unref(struct gtm__bunches *bunches)
{
    if (!bunches || atomic_fetch_sub_explicit(&bunches->refs, 1, memory_order_acq_rel) != 1)
        return;
    gtm_free(bunches->all.bunches);
    gtm_free(bunches->all.zone_base);
    gtm_free(bunches->all.bunch_of);
    gtm_free(bunches->all.next);
    gtm_free(bunches);
}

const struct gtm_bunches *gtm_compiled_bunches(const struct gtm_compiled *compiled)
{
    return &compiled->bunches->all;
}
