/* SPDX-License-Identifier: Apache-2.0
 *
 * Compiling: what of an intent does not depend on health. Steering tables to be kept, class maps,
 * zones, and which table hangs on which pool. Worker thread; the result is immutable.
 */
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/model/intent_later.h"
#include "gtm/traffic/publish/accepted.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/used.h"

#include <string.h>

#define GROUP_TTL_S 1 /* of a group's name that says nothing else */

static void key_text(struct gtm_buf *key, const char *text)
{
    gtm_buf_add(key, text, strlen(text) + 1);
}

/* All that makes two names share a table, as bytes. */
static void table_key(const struct gtm__table *t, struct gtm_buf *key)
{
    uint32_t head[] = {t->of,     t->index,      t->ttl_s,           t->kinds,   t->alone,
                       t->reader, t->max_lag_ms, t->service != NULL, t->signed_, t->nearest};
    gtm_buf_clear(key);
    gtm_buf_add(key, head, sizeof(head));
    if (t->service) {
        uint32_t service[] = {t->service->service_port, t->service->service_priority};
        gtm_buf_add(key, service, sizeof(service));
        for (size_t i = 0; i < t->service->alpn_count; i++)
            key_text(key, t->service->alpn[i]);
    }
    if (t->fixed) {
        uint32_t fixed[] = {t->fixed->type, t->fixed->count};
        gtm_buf_add(key, fixed, sizeof(fixed));
        key_text(key, t->fixed->why);
        gtm_buf_add(key, t->fixed->rdata, gtm__fixed_bytes(t->fixed->type, t->fixed->count));
    }
}

int gtm__table_add(struct gtm__work *w, struct gtm__table *table, uint32_t *ret_number)
{
    bool fresh = false;
    int rc = GTM_GROW(w->out->tables, w->out->tables_cap, w->out->tables_count + 1);
    table_key(table, &w->key);
    if (rc == GTM_OK && w->key.failed)
        rc = GTM_ENOMEM;
    if (rc == GTM_OK)
        rc = gtm__intern_add(&w->tables, w->key.data, w->key.len, ret_number, &fresh);
    if (rc == GTM_OK && fresh)
        w->out->tables[w->out->tables_count++] = *table;
    else
        gtm_free(table->fixed);
    table->fixed = NULL;
    return rc;
}

uint32_t gtm__kinds_of(const struct gtm_dynamic_name *name)
{
    uint32_t kinds = 0;
    for (size_t i = 0; i < name->types_count; i++) {
        int kind = dns_kind_of(name->types[i]);
        if (kind >= 0)
            kinds |= 1u << kind;
    }
    return kinds;
}

/* AAAA of a failover policy goes by A, unless the name has no A from it. */
static bool is_alone(const struct gtm_intent *intent, const struct gtm_dynamic_name *name,
                     uint32_t kinds)
{
    return name->has_policy && intent->policies[name->policy].steer == GTM_STEER_FAILOVER &&
           (kinds & GTM__KINDS_ADDRESS) == 1u << DNS_KIND_AAAA;
}

static const struct gtm_dnssec *dnssec_of(const struct gtm__work *w,
                                          const struct gtm_zone_conf *zone)
{
    const struct gtm_dnssec *stays =
        !zone->dnssec.sign && w->signed_zones ? gtm_map_get(w->signed_zones, zone->name) : NULL;
    return stays ? stays : &zone->dnssec;
}

bool gtm__is_signed(const struct gtm__work *w, const struct gtm_zone_conf *zone)
{
    return dnssec_of(w, zone)->sign;
}

static int add_table(struct gtm__work *w, const struct gtm_zone_conf *zone,
                     const struct gtm_dynamic_name *name, uint32_t *ret_table)
{
    struct gtm__table table = {.of = name->has_policy ? GTM__TABLE_POLICY : GTM__TABLE_GROUP,
                               .index = name->has_policy ? name->policy : name->group,
                               .reader = name->reader,
                               .nearest = name->nearest,
                               .signed_ = gtm__is_signed(w, zone),
                               .max_lag_ms = name->max_lag_ms,
                               .kinds = gtm__kinds_of(name)};
    table.alone = is_alone(w->out->intent, name, table.kinds);
    if ((table.kinds & GTM__KINDS_ADDRESS) != 0)
        table.kinds |= GTM__KINDS_ADDRESS;
    *ret_table = GTM__TABLE_LATER;
    if (name->alias)
        return GTM_OK;
    table.ttl_s = name->has_ttl      ? name->ttl_s
                  : name->has_policy ? w->out->intent->policies[name->policy].ttl_s
                                     : GROUP_TTL_S;
    if ((table.kinds & ~(GTM__KINDS_ADDRESS | 1u << DNS_KIND_CNAME)) != 0)
        table.service = name;
    return gtm__table_add(w, &table, ret_table);
}

static bool collect_tables(struct gtm__work *w)
{
    const struct gtm_intent *intent = w->out->intent;
    bool fine = policy_check_used(intent, w->diags);
    w->table_of = gtm_calloc(intent->zones_count, sizeof(*w->table_of));
    if (!w->table_of)
        goto nomem;
    for (size_t z = 0; z < intent->zones_count; z++) {
        const struct gtm_zone_conf *zone = &intent->zones[z];
        w->table_of[z] = gtm_calloc(zone->names_count, sizeof(**w->table_of));
        if (!w->table_of[z])
            goto nomem;
        for (size_t n = 0; n < zone->names_count; n++) {
            w->table_of[z][n] = GTM__TABLE_LATER; /* the zones are still checked */
            int rc = fine ? add_table(w, zone, &zone->names[n], &w->table_of[z][n]) : GTM_EINVAL;
            if (rc == GTM_ENOMEM)
                goto nomem;
            fine &= rc == GTM_OK;
        }
    }
    return fine;
nomem:
    w->nomem = true;
    gtm_diags_add(w->diags, GTM_SEV_ERROR, intent->path, 0, 0, "no memory for steering tables");
    return false;
}

static bool collect_maps(struct gtm__work *w, const struct dns_geodb *geodb,
                         const struct gtm_compiled *previous)
{
    struct gtm_compiled *out = w->out;
    struct gtm__map_builder b = {.geodb = geodb, .previous = previous, .out = out};
    bool fine = true;
    for (size_t t = 0; fine && t < out->tables_count; t++) {
        struct gtm__table *table = &out->tables[t];
        struct gtm_error err = {0};
        bool policy = table->of == GTM__TABLE_POLICY;
        const struct gtm_policy *p = policy ? &out->intent->policies[table->index] : NULL;
        int rc = policy           ? gtm__map_for(&b, table->index, false, &table->map, &err)
                 : table->nearest ? gtm__map_readers(&b, &table->map, &err)
                                  : gtm__map_trivial(&b, &table->map, &err);
        table->home_map = table->map;
        if (rc == GTM_OK && policy && geodb && out->intent->local_verdicts &&
            policy_home_by_place(out->intent, table->index))
            rc = gtm__map_for(&b, table->index, true, &table->home_map, &err);
        if (rc == GTM_OK)
            continue;
        fine = false;
        gtm_diags_add(w->diags, GTM_SEV_ERROR, out->intent->path, p ? p->pos.line : 0,
                      p ? p->pos.col : 0, "policy %s: %s", p ? p->name : "of a group or alias",
                      err.text);
    }
    gtm__intern_fini(&b.keys);
    gtm__atlases_free(b.atlases);
    if (fine && gtm__routes_collect(out, geodb) != GTM_OK) {
        gtm_diags_add(w->diags, GTM_SEV_ERROR, out->intent->path, 0, 0, "no memory for routes");
        fine = false;
    }
    return fine;
}

static bool make_orders(struct gtm__work *w)
{
    struct gtm__orders *o = gtm_calloc(1, sizeof(*o));
    if (o) {
        atomic_init(&o->refs, 1);
        o->orders = policy_orders_new(w->out->intent);
    }
    w->out->orders = o;
    if (o && o->orders)
        return true;
    gtm_diags_add(w->diags, GTM_SEV_ERROR, w->out->intent->path, 0, 0,
                  "no memory for sticky policies");
    return false;
}

static void orders_unref(struct gtm__orders *o)
{
    if (!o || atomic_fetch_sub_explicit(&o->refs, 1, memory_order_acq_rel) != 1)
        return;
    policy_orders_free(o->orders);
    gtm_free(o);
}

/* ---- which tables hang on a pool ---- */

struct pool_index {
    struct gtm_compiled *out;
    uint32_t *stamp; /* by pool: the table that was counted last, + 1 */
    uint32_t *fill;  /* by pool: where the next goes; NULL while counting */
    uint32_t table;
};

static void index_one(void *ctx, unsigned pool)
{
    struct pool_index *ix = ctx;
    if (ix->stamp[pool] == ix->table + 1)
        return;
    ix->stamp[pool] = ix->table + 1;
    if (ix->fill)
        ix->out->pool_tables[ix->fill[pool]++] = ix->table;
    else
        ix->out->pool_first[pool + 1]++;
}

static void index_all(struct pool_index *ix)
{
    memset(ix->stamp, 0, ix->out->intent->pools_count * sizeof(*ix->stamp));
    for (ix->table = 0; ix->table < ix->out->tables_count; ix->table++)
        if (ix->out->tables[ix->table].of == GTM__TABLE_POLICY)
            policy_pools(ix->out->intent, ix->out->tables[ix->table].index, index_one, ix);
}

static bool collect_pools(struct gtm__work *w)
{
    struct gtm_compiled *out = w->out;
    size_t pools = out->intent->pools_count;
    struct pool_index ix = {.out = out};
    uint32_t *fill = gtm_calloc(pools, sizeof(*fill));
    ix.stamp = gtm_calloc(pools, sizeof(*ix.stamp));
    out->pool_first = gtm_calloc(pools + 1, sizeof(*out->pool_first));
    if (fill && ix.stamp && out->pool_first) {
        index_all(&ix);
        for (size_t p = 0; p < pools; p++) {
            out->pool_first[p + 1] += out->pool_first[p];
            fill[p] = out->pool_first[p];
        }
        out->pool_tables = gtm_calloc(out->pool_first[pools], sizeof(*out->pool_tables));
    }
    bool fine = fill && ix.stamp && out->pool_tables;
    if (fine) {
        ix.fill = fill;
        index_all(&ix);
    } else {
        gtm_diags_add(w->diags, GTM_SEV_ERROR, out->intent->path, 0, 0, "no memory for pools");
    }
    gtm_free(fill);
    gtm_free(ix.stamp);
    return fine;
}

static bool zone_or_fault(struct gtm__work *w, const struct gtm_compiled *previous, size_t z)
{
    struct gtm_diags own = {0};
    if (w->refused && w->refused[z] &&
        gtm__zone_take_accepted(w->out, z, w->table_of[z], w->refused[z]))
        return true;
    bool fine = gtm__zone_compile(w->out, previous, z, w->table_of[z], &own);
    char *fault = gtm_diags_move(&own, fine ? w->diags : w->faults);
    return fine || gtm__zone_fall_back(w->out, previous, z, w->table_of[z], fault, w->diags);
}

/* All zones are tried, so that the errors of all are reported. */
static bool collect_zones(struct gtm__work *w, const struct gtm_compiled *previous)
{
    struct gtm_compiled *out = w->out;
    bool fine = true;
    out->zones = gtm_calloc(out->intent->zones_count, sizeof(*out->zones));
    if (!out->zones) {
        gtm_diags_add(w->diags, GTM_SEV_ERROR, out->intent->path, 0, 0, "no memory for zones");
        return false;
    }
    out->zones_count = out->intent->zones_count;
    for (size_t z = 0; z < out->zones_count; z++) {
        out->zones[z].signing = dns_zone_signing_of(dnssec_of(w, &out->intent->zones[z]));
        fine &= w->faults ? zone_or_fault(w, previous, z)
                          : gtm__zone_compile(out, previous, z, w->table_of[z], w->diags);
    }
    return fine;
}

static struct gtm_compiled *compiled_new(const struct gtm_intent *intent,
                                         const struct dns_geodb *geodb)
{
    struct gtm_compiled *c = gtm_calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    atomic_init(&c->refs, 1);
    c->intent = gtm_intent_ref(intent);
    c->geography = gtm__geography(geodb);
    c->info.has_geography = geodb != NULL;
    return c;
}

/* Each zone keeps the tables of its names, to be loaded alone when its file changes. */
static void keep_table_of(struct gtm__work *w)
{
    for (size_t z = 0; w->table_of && z < w->out->intent->zones_count; z++) {
        if (z < w->out->zones_count)
            w->out->zones[z].table_of = w->table_of[z];
        else
            gtm_free(w->table_of[z]);
    }
    gtm_free(w->table_of);
    w->table_of = NULL;
}

struct gtm_compiled *gtm_compile_with(const struct gtm_intent *intent,
                                      const struct gtm_compile_opts *opts, struct gtm_diags *diags)
{
    return gtm_compile_accepted(intent, opts, NULL, diags);
}

struct gtm_compiled *gtm_compile_accepted(const struct gtm_intent *intent,
                                          const struct gtm_compile_opts *opts, char *const *refused,
                                          struct gtm_diags *diags)
{
    const struct gtm_compiled *previous = opts->previous;
    struct gtm__work w = {.out = compiled_new(intent, opts->geodb),
                          .diags = diags,
                          .faults = opts->faults,
                          .signed_zones = opts->signed_zones,
                          .refused = refused,
                          .faults_only = opts->faults && !previous};
    if (w.out && (!gtm_strdup_optional(&w.out->copies_dir, opts->copies_dir) ||
                  !gtm_strdup_optional(&w.out->good_dir, opts->good_dir))) {
        gtm_compiled_unref(w.out);
        w.out = NULL;
    }
    if (!w.out) {
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, 0, 0, "no memory for compiling");
        return NULL;
    }
    w.proposed = !w.faults_only && !(intent->later && intent->later->taken) &&
                 !(previous && previous->intent == intent);
    w.out->copies = opts->copies;
    w.out->kept = opts->kept;
    w.out->if_signed = opts->if_signed;
    w.out->if_shrunk = opts->if_shrunk;
    w.out->takes_over = opts->takes_over;
    w.out->known_dir = opts->known_dir;
    bool fine = collect_tables(&w);
    bool zones_fine = !w.nomem && collect_zones(&w, previous);
    if (opts->on_loaded)
        opts->on_loaded();
    fine = fine && zones_fine && gtm__aliases_resolve(&w) && make_orders(&w) &&
           gtm__latency_load(w.out, w.faults, diags);
    if (fine && opts->on_loaded)
        opts->on_loaded();
    fine = fine && collect_maps(&w, opts->geodb, previous) && collect_pools(&w);
    w.out->known_dir = NULL;
    keep_table_of(&w);
    fine = fine && gtm__bunches_make(w.out, diags) && gtm__variants_check(w.out, diags);
    gtm__intern_fini(&w.tables);
    gtm_buf_fini(&w.key);
    if (!fine) {
        gtm_compiled_unref(w.out);
        return NULL;
    }
    w.out->ranking = gtm__ranking(w.out);
    w.out->info.zones = w.out->zones_count;
    w.out->info.tables = w.out->tables_count;
    w.out->info.maps = w.out->maps_count;
    return w.out;
}

struct gtm_compiled *gtm_compiled_ref(struct gtm_compiled *compiled)
{
    atomic_fetch_add_explicit(&compiled->refs, 1, memory_order_relaxed);
    return compiled;
}

void gtm_compiled_unref(struct gtm_compiled *c)
{
    if (!c || atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) != 1)
        return;
    if (c->under) {
        gtm__shell_free(c);
        return;
    }
    for (size_t i = 0; i < c->zones_count; i++)
        gtm__zone_fini(&c->zones[i]);
    for (size_t i = 0; i < c->maps_count; i++)
        gtm__map_unref(c->maps[i]);
    gtm_free(c->zones);
    gtm_free(c->maps);
    orders_unref(c->orders);
    gtm__latency_unref(c->latency);
    gtm__bunches_unref(c->bunches);
    for (size_t i = 0; i < c->tables_count; i++)
        gtm_free(c->tables[i].fixed);
    gtm_free(c->tables);
    gtm__routes_fini(c);
    gtm_free(c->pool_first);
    gtm_free(c->pool_tables);
    gtm_free(c->copies_dir);
    gtm_free(c->good_dir);
    gtm_free(c->good_fault);
    gtm_intent_unref(c->intent);
    gtm_free(c);
}

const struct gtm_intent *gtm_compiled_intent(const struct gtm_compiled *compiled)
{
    return compiled->intent;
}

void gtm_compiled_info(const struct gtm_compiled *compiled, struct gtm_compiled_info *ret)
{
    *ret = compiled->info;
}

struct dns_zone *gtm_compiled_zone(const struct gtm_compiled *compiled, size_t i)
{
    return i < compiled->zones_count ? compiled->zones[i].zone : NULL;
}
