/* SPDX-License-Identifier: Apache-2.0
 *
 * Aliases: names whose addresses are those of another name served here, also at a zone's top, where
 * no CNAME may stand (elsewhere called ALIAS or ANAME). Worked out at each compile, when all zones
 * are loaded, so that an alias follows its target whichever zone changed. Worker thread.
 *
 * Happy path: from the target on through CNAMEs and other aliases, across our zones, until a
 * dynamic name (its table is taken, with another TTL when the alias has one) or records of a zone
 * file (a table of their own, the same for everybody). Failure modes: an alias that leads nowhere
 * (dns/zone/alias.h) is an error. A target that is missing in a zone which is transferred from
 * elsewhere is a warning: the alias answers SERVFAIL until a transfer brings it. So does, at a
 * start that goes on with faults, one that leads nowhere for any other reason.
 */
#include "dns/zone/alias.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/ever.h"

#include <stdio.h>
#include <string.h>

/* ---- tables ---- */

static int fixed_table(struct gtm__work *work, struct dns_alias_walk *w, const char *why,
                       bool signed_, uint32_t *ret_table)
{
    uint16_t type = w->alias->type;
    bool records = !why && w->found.what == DNS_ZONE_RECORDS;
    size_t count = records ? dns_zone_addresses(&w->found, NULL, 0) : 0;
    size_t bytes = gtm__fixed_bytes(type, count);
    struct gtm__table table = {.of = GTM__TABLE_FIXED,
                               .signed_ = signed_,
                               .kinds = 1u << dns_kind_of(type),
                               .ttl_s = w->ttl_s == UINT32_MAX ? 0 : w->ttl_s};
    table.fixed = gtm_calloc(1, sizeof(*table.fixed) + bytes);
    if (!table.fixed)
        return GTM_ENOMEM;
    table.fixed->type = type;
    table.fixed->count = (uint16_t)count;
    if (why)
        snprintf(table.fixed->why, sizeof(table.fixed->why), "%s", why);
    if (count > 0)
        dns_zone_addresses(&w->found, table.fixed->rdata, bytes);
    return gtm__table_add(work, &table, ret_table);
}

/* That of the dynamic name, or one that differs only in the TTL, or in being signed. */
static int dynamic_table(struct gtm__work *work, const struct dns_alias_walk *w, bool signed_,
                         uint32_t *ret_table)
{
    const struct gtm_compiled *c = work->out;
    uint32_t number = c->zones[w->zone].tables[w->found.slot];
    struct gtm__table table = c->tables[number];
    const struct gtm_dynamic_name *name = w->alias->name;
    if (name->has_ttl)
        table.ttl_s = name->ttl_s;
    else
        table.ttl_s = w->ttl_s < table.ttl_s ? w->ttl_s : table.ttl_s;
    *ret_table = number;
    if (table.ttl_s == c->tables[number].ttl_s && table.signed_ == signed_)
        return GTM_OK;
    table.signed_ = signed_;
    table.kinds = GTM__KINDS_ADDRESS;
    table.service = NULL;
    return gtm__table_add(work, &table, ret_table);
}

static int fails(struct gtm__work *work, struct dns_alias_walk *w, uint32_t *ret_table)
{
    if (w->later)
        return fixed_table(work, w, "the alias' target has not been transferred yet", false,
                           ret_table);
    return work->faults_only ? fixed_table(work, w, "the alias leads nowhere", false, ret_table)
                             : GTM_EINVAL;
}

/* GTM_EINVAL: w->why says what is wrong. */
static int resolve(struct gtm__work *work, struct dns_alias_walk *w,
                   const struct dns_alias_world *world, size_t zone, size_t slot)
{
    struct gtm__zone *own = &work->out->zones[zone];
    uint32_t *table = &own->tables[slot];
    bool signed_ = gtm__is_signed(work, &work->out->intent->zones[zone]);
    if (!dns_alias_follow(w, world, &own->aliases[slot], zone))
        return fails(work, w, table);
    if (w->found.what == DNS_ZONE_DYNAMIC)
        return dynamic_table(work, w, signed_, table);
    if (w->alias->name->has_ttl)
        w->ttl_s = w->alias->name->ttl_s;
    return fixed_table(work, w, NULL, signed_, table);
}

static void report(struct gtm__work *work, const struct dns_alias_walk *w, struct gtm__zone *zone,
                   bool error)
{
    const struct gtm_dynamic_name *name = w->alias->name;
    struct gtm_diags own = {0};
    gtm_diags_add(&own, error ? GTM_SEV_ERROR : GTM_SEV_WARNING, work->out->intent->path,
                  name->pos.line, name->pos.col, "alias '%s' to '%s': %s", name->name, name->alias,
                  w->why);
    char *first = gtm_diags_move(&own, error && work->faults_only ? work->faults : work->diags);
    if (zone->alias_fault)
        gtm_free(first);
    else
        zone->alias_fault = first;
}

static bool slot_has(const void *ctx, size_t zone, uint32_t slot, uint16_t type)
{
    const struct gtm_compiled *c = ctx;
    const struct gtm__table *table = &c->tables[c->zones[zone].tables[slot]];
    return policy_may_give(c->intent, table->of == GTM__TABLE_GROUP, table->index, type);
}

/* Earlier versions accepted such an alias, so it stops only an intent that is proposed. */
static bool may_answer(struct gtm__work *work, const struct dns_alias_world *world, size_t z,
                       const struct gtm_dynamic_name *name, struct dns_alias_walk *w)
{
    if (!dns_alias_never_answers(w, world, name, z, slot_has, work->out))
        return true;
    bool error = work->proposed && !w->later;
    gtm_diags_add(work->diags, error ? GTM_SEV_ERROR : GTM_SEV_WARNING, work->out->intent->path,
                  name->pos.line, name->pos.col, "alias '%s' to '%s': %s", name->name, name->alias,
                  w->why);
    return !error;
}

static bool resolve_zone(struct gtm__work *work, const struct dns_alias_world *world, size_t z,
                         struct dns_alias_walk *w)
{
    struct gtm__zone *zone = &work->out->zones[z];
    const struct gtm_zone_conf *conf = &world->intent->zones[z];
    const struct gtm_dynamic_name *told = NULL;
    bool fine = true, any = false;
    for (size_t slot = 0; slot < zone->slot_count; slot++) {
        const struct gtm_dynamic_name *name = zone->aliases[slot].name;
        if (!name)
            continue;
        any = true;
        int rc = resolve(work, w, world, z, slot);
        if (rc == GTM_ENOMEM) {
            gtm_diags_add(work->diags, GTM_SEV_ERROR, work->out->intent->path, 0, 0,
                          "no memory for aliases");
            return false;
        }
        fine &= rc == GTM_OK;
        if (w->why[0] && told != name) { /* not for the other family again */
            told = name;
            report(work, w, zone, !w->later);
        }
    }
    /* By name, since aliases with one target share their slots. */
    for (size_t n = 0; any && fine && n < conf->names_count; n++)
        fine = !conf->names[n].alias || may_answer(work, world, z, &conf->names[n], w);
    return fine;
}

bool gtm__aliases_resolve(struct gtm__work *work)
{
    size_t count = work->out->zones_count;
    struct dns_alias_walk *w = gtm_calloc(1, sizeof(*w));
    struct dns_alias_zone *zones = gtm_calloc(count, sizeof(*zones));
    const struct dns_alias_world world = {work->out->intent, zones};
    bool fine = w && zones;
    if (!fine)
        gtm_diags_add(work->diags, GTM_SEV_ERROR, work->out->intent->path, 0, 0,
                      "no memory for aliases");
    for (size_t z = 0; w && zones && z < count; z++)
        zones[z] = (struct dns_alias_zone){work->out->zones[z].zone, work->out->zones[z].aliases};
    for (size_t z = 0; w && zones && z < count; z++)
        fine &= resolve_zone(work, &world, z, w);
    gtm_free(zones);
    gtm_free(w);
    return fine;
}
