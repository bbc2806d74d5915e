/* SPDX-License-Identifier: Apache-2.0
 *
 * See variants.h. One walk over a table both counts and makes; the rdata comes from records.c, like
 * that of the answers.
 *
 * A signed zone lists the types of a name once for all states. So a configuration by which a type
 * comes and goes is refused (policies/ever.h); where it cannot be, a query for signatures gets
 * SERVFAIL while the type is gone (dns_choice_spec.for_now). Only a lookup may leave a name without
 * a family: such a name has a second proof (gtm__may_lack).
 */
#include "gtm/traffic/publish/variants.h"

#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish_int.h"
#include "policies/ever.h"

struct walk {
    const struct gtm_compiled *compiled;
    struct dns_variants *variants; /* NULL: they are only counted */
    uint64_t count;
    int rc; /* first failure; sticky */
    const struct gtm__table *table;
    enum dns_kind kind;
    uint32_t slot;
    uint32_t turn, *met; /* by pool: the last turn that had all of it */
    struct gtm_buf rdata;
};

static uint16_t address_octets(enum dns_kind kind)
{
    return kind == DNS_KIND_A ? 4 : 16;
}

static void add_set(struct walk *w, uint32_t ttl_s, const struct dns_rdata *records, size_t count)
{
    w->count++;
    if (w->variants && w->rc == GTM_OK)
        w->rc =
            dns_variants_add(w->variants, w->slot, dns_kind_type(w->kind), ttl_s, records, count);
}

/* ---- policies ---- */

static void add_form(struct walk *w, const struct gtm_endpoint *ep, bool v4, bool v6)
{
    struct gtm__record_form form = gtm__record_form_of(ep);
    form.v4 = v4;
    form.v6 = v6;
    gtm_buf_clear(&w->rdata);
    if (w->variants && !gtm__record_rdata(ep, w->table->service, w->kind, &form, &w->rdata))
        return;
    if (w->rdata.failed)
        w->rc = GTM_ENOMEM;
    const struct dns_rdata record = {(const uint8_t *)w->rdata.data, (uint16_t)w->rdata.len};
    add_set(w, w->table->ttl_s, &record, 1);
}

static void add_endpoint(struct walk *w, const struct gtm_endpoint *ep)
{
    enum gtm_family family = gtm_kind_family((int)w->kind);
    if (!gtm_endpoint_has(ep, family))
        return;
    if (family != GTM_FAMILY_ANY && ep->resolved) { /* its addresses come with the tables */
        w->count += GTM_ANSWERS_MAX;
        if (w->variants)
            dns_variants_promise(w->variants, w->slot, dns_kind_type(w->kind));
        return;
    }
    if (family != GTM_FAMILY_ANY) {
        const void *address = family == GTM_FAMILY_V4 ? (const void *)&ep->v4 : &ep->v6;
        add_set(w, w->table->ttl_s, &(struct dns_rdata){address, address_octets(w->kind)}, 1);
        return;
    }
    add_form(w, ep, true, true);
    if ((w->kind == DNS_KIND_HTTPS || w->kind == DNS_KIND_SVCB) && ep->has_v4 && ep->has_v6) {
        add_form(w, ep, true, false);
        add_form(w, ep, false, true);
    }
}

static void add_leaf(void *ctx, const struct gtm_target *leaf)
{
    struct walk *w = ctx;
    const struct gtm_pool *pool = &w->compiled->intent->pools[leaf->index];
    if (w->met[leaf->index] == w->turn)
        return;
    if (leaf->kind == GTM_TARGET_ENDPOINT) {
        add_endpoint(w, &pool->endpoints[leaf->endpoint]);
        return;
    }
    w->met[leaf->index] = w->turn;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        add_endpoint(w, &pool->endpoints[e]);
}

bool gtm__may_lack(const struct gtm_compiled *c, const struct gtm__table *table, enum dns_kind kind)
{
    return table->signed_ && table->of == GTM__TABLE_POLICY &&
           policy_may_lack(c->intent, table->index, gtm_kind_family((int)kind));
}

static void add_policy(struct walk *w)
{
    if (w->variants && gtm__may_lack(w->compiled, w->table, w->kind))
        dns_variants_allow_lack(w->variants, w->slot, dns_kind_type(w->kind));
    w->turn++;
    /* a backup does not bring a family that the policy lacks */
    if (policy_has_family(w->compiled->intent, w->table->index, gtm_kind_family((int)w->kind)))
        policy_leaves(w->compiled->intent, w->table->index, add_leaf, w);
}

/* ---- groups and aliases ---- */

/* Returns how many it has of the kind. */
static size_t addresses_of(const struct gtm_member *member, enum dns_kind kind,
                           struct dns_rdata ret[GTM_MEMBER_ADDRESSES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < member->addresses_count; i++)
        if (member->addresses[i].family == (kind == DNS_KIND_A ? 4 : 6))
            ret[count++] = (struct dns_rdata){member->addresses[i].addr, address_octets(kind)};
    return count;
}

static void add_members(struct walk *w, uint32_t ttl_s)
{
    const struct gtm_group *group = &w->compiled->intent->groups[w->table->index];
    struct dns_rdata records[GTM_MEMBER_ADDRESSES_MAX];
    for (size_t m = 0; m < group->members_count; m++) {
        if (group->members[m].holds == GTM_HOLDS_LOG)
            continue;
        size_t count = addresses_of(&group->members[m], w->kind, records);
        for (size_t i = 0; i < count; i++)
            add_set(w, ttl_s, &records[i], 1);
        if (count > 1)
            add_set(w, ttl_s, records, count);
    }
}

static void add_group(struct walk *w)
{
    uint32_t ttl_s = w->table->ttl_s;
    add_members(w, ttl_s);
    if (gtm__moving_ttl_s(ttl_s) != ttl_s)
        add_members(w, gtm__moving_ttl_s(ttl_s));
}

static void add_fixed(struct walk *w)
{
    const struct gtm__fixed *f = w->table->fixed;
    uint16_t octets = address_octets(w->kind);
    if (f->why[0] && w->variants) /* it fails: nobody may learn from a proof that it has nothing */
        dns_variants_promise(w->variants, w->slot, f->type);
    if (f->count == 0)
        return;
    struct dns_rdata *records = gtm_calloc(f->count, sizeof(*records));
    if (!records) {
        w->rc = GTM_ENOMEM;
        return;
    }
    for (size_t i = 0; i < f->count; i++)
        records[i] = (struct dns_rdata){&f->rdata[i * octets], octets};
    add_set(w, w->table->ttl_s, records, f->count);
    for (size_t i = 0; !w->table->signed_ && i < f->count; i++) /* see dns_choice_spec.signed_ */
        add_set(w, w->table->ttl_s, &records[i], 1);
    gtm_free(records);
}

/* ---- zones ---- */

static void add_table(struct walk *w, uint32_t table, uint32_t kinds)
{
    w->table = &w->compiled->tables[table];
    for (unsigned k = 0; w->rc == GTM_OK && k < DNS_KINDS; k++) {
        w->kind = (enum dns_kind)k;
        if ((kinds >> k & 1) == 0)
            continue;
        if (w->table->of == GTM__TABLE_POLICY)
            add_policy(w);
        else if (w->table->of == GTM__TABLE_GROUP)
            add_group(w);
        else
            add_fixed(w);
    }
}

static void walk_begin(struct walk *w, const struct gtm_compiled *compiled)
{
    *w = (struct walk){.compiled = compiled};
    w->met = gtm_calloc(compiled->intent->pools_count + 1, sizeof(*w->met));
    w->rc = w->met ? GTM_OK : GTM_ENOMEM;
}

static void walk_end(struct walk *w)
{
    gtm_free(w->met);
    gtm_buf_fini(&w->rdata);
}

/* The bunch that name n of the zone is the first of, or NULL. */
static const struct gtm_bunch *bunch_led_by(const struct gtm_compiled *c, size_t zone, size_t n)
{
    const struct gtm_bunches *all = gtm_compiled_bunches(c);
    const struct gtm_bunch *bunch = &all->bunches[all->bunch_of[all->zone_base[zone] + n]];
    return bunch->first == n ? bunch : NULL;
}

/* A table has one slot for all names but aliases. */
int gtm__slot_kinds(const struct gtm_compiled *c, size_t zone, uint32_t *ret)
{
    const struct gtm__zone *z = &c->zones[zone];
    const struct gtm_zone_conf *conf = &c->intent->zones[zone];
    struct gtm__intern slots = {0}; /* number = slot */
    int rc = GTM_OK;
    for (uint32_t slot = 0, same; rc == GTM_OK && slot < z->slot_count; slot++) {
        const uint32_t key[] = {z->tables[slot], z->aliases[slot].name ? slot + 1 : 0};
        ret[slot] = z->aliases[slot].type == GTM_TYPE_A      ? 1u << DNS_KIND_A
                    : z->aliases[slot].type == GTM_TYPE_AAAA ? 1u << DNS_KIND_AAAA
                                                             : 0;
        rc = gtm__intern_add(&slots, key, sizeof(key), &same, NULL);
    }
    for (size_t n = 0; rc == GTM_OK && n < conf->names_count; n++) {
        const uint32_t key[] = {z->table_of[n], 0};
        int64_t slot = gtm__intern_find(&slots, key, sizeof(key));
        if (slot >= 0)
            ret[slot] |= gtm__kinds_of(&conf->names[n]);
    }
    gtm__intern_fini(&slots);
    return rc;
}

struct dns_variants *gtm_compiled_variants(const struct gtm_compiled *compiled, size_t zone,
                                           struct gtm_error *err)
{
    const struct gtm__zone *z = &compiled->zones[zone];
    uint32_t *kinds = gtm_calloc(z->slot_count + 1, sizeof(*kinds));
    struct walk w;
    walk_begin(&w, compiled);
    w.variants = dns_variants_new(z->slot_count);
    if (w.rc == GTM_OK)
        w.rc = kinds && w.variants ? gtm__slot_kinds(compiled, zone, kinds) : GTM_ENOMEM;
    for (w.slot = 0; w.rc == GTM_OK && w.slot < z->slot_count; w.slot++)
        add_table(&w, z->tables[w.slot], kinds[w.slot]);
    gtm_free(kinds);
    walk_end(&w);
    if (w.rc == GTM_OK)
        return w.variants;
    dns_variants_unref(w.variants);
    gtm_error_set(err, w.rc, "the answers of the dynamic names of zone %s: %s",
                  compiled->intent->zones[zone].name,
                  w.rc == GTM_ECONFLICT ? "two of one name have the same hash; change its ttl"
                                        : gtm_err_text(w.rc));
    return NULL;
}

int gtm_compiled_variants_count(const struct gtm_compiled *compiled, size_t zone,
                                struct gtm_variants_count *ret)
{
    const struct gtm_zone_conf *conf = &compiled->intent->zones[zone];
    const uint32_t aaaa = 1u << DNS_KIND_AAAA;
    struct walk w;
    *ret = (struct gtm_variants_count){.most = NULL};
    walk_begin(&w, compiled);
    for (size_t n = 0; w.rc == GTM_OK && n < conf->names_count; n++) {
        const struct gtm_bunch *bunch = bunch_led_by(compiled, zone, n);
        if (!bunch)
            continue;
        w.count = 0;
        add_table(&w, bunch->table, bunch->kinds & ~aaaa);
        add_table(&w, bunch->table_aaaa, bunch->kinds & aaaa);
        ret->sets += w.count * bunch->count;
        if (w.count > ret->most_sets) {
            ret->most = &conf->names[n];
            ret->most_sets = w.count;
        }
    }
    walk_end(&w);
    return w.rc;
}

/* ---- types that would come and go ---- */

/* Where an alias leads may change with a transfer, which nobody could refuse. */
static void warn_of_alias(const struct gtm_compiled *c, size_t zone, size_t n,
                          struct gtm_diags *diags)
{
    const struct gtm_zone_conf *conf = &c->intent->zones[zone];
    const struct gtm_bunch *bunch = conf->names[n].alias ? bunch_led_by(c, zone, n) : NULL;
    for (unsigned k = DNS_KIND_A; bunch && k <= DNS_KIND_AAAA; k++) {
        const struct gtm__table *t = &c->tables[k == DNS_KIND_A ? bunch->table : bunch->table_aaaa];
        const struct policy_source source = {t->of == GTM__TABLE_GROUP, t->alone, t->index,
                                             gtm_kind_family((int)k)};
        if ((bunch->kinds >> k & 1) != 0 && t->of != GTM__TABLE_FIXED &&
            !policy_type_stays(c->intent, conf, &conf->names[n], &source, diags))
            return;
    }
}

bool gtm__variants_check(const struct gtm_compiled *c, struct gtm_diags *diags)
{
    for (size_t z = 0; z < c->zones_count; z++)
        for (size_t n = 0; c->intent->zones[z].dnssec.sign && n < c->intent->zones[z].names_count;
             n++)
            warn_of_alias(c, z, n, diags);
    return policy_types_stay(c->intent, diags);
}
