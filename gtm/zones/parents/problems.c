/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong by what the parents say. See parents.h.
 */
#include "dns/wire/rr.h"
#include "dns/zone/zone.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/zones/parents/parents_int.h"

#include <stdio.h>

#define SETTLE_MS 3600000 /* a change takes a while to reach all servers of a registry */
#define CONFIRMED 3       /* looks in a row; a secondary needs a moment to follow a change */

static bool wants_ds(const struct dns_keyset *keys)
{
    for (size_t i = 0; keys && !keys->wants_no_ds && i < keys->count; i++)
        if (keys->keys[i].wants_ds)
            return true;
    return false;
}

/* A set at the top of a zone's text. */
struct top {
    const struct dns_zone *text;
    const uint8_t *apex;
    struct dns_zone_found found;
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    size_t next, len;
};

static void top_open(struct top *top, const struct gtm_in_force *now,
                     const struct gtm_zone_conf *conf, uint16_t type)
{
    struct dns_zone_info info;

    top->text = gtm_compiled_zone(now->compiled, (size_t)(conf - now->intent->zones));
    dns_zone_info(top->text, &info);
    top->apex = info.apex;
    top->next = 0;
    dns_zone_look(top->text, top->apex, type, &top->found);
}

static bool top_next(struct top *top)
{
    top->len = dns_zone_rdata(top->text, &top->found, top->next++, top->rdata);
    return top->len > 0;
}

/* What stands for the step where the keys are another signer's. */
static uint64_t kept_step(const struct gtm_in_force *now, const struct gtm_zone_conf *conf)
{
    struct top keys;
    uint64_t sum = 0;

    for (top_open(&keys, now, conf, DNS_TYPE_DNSKEY); top_next(&keys);)
        sum += UINT64_C(0x100000000) + dns_key_tag(keys.rdata, keys.len);
    return sum;
}

static bool kept_breaks(const struct gtm_in_force *now, const struct gtm_zone_conf *conf,
                        const struct dns_parent_finding *finding, struct gtm_buf *why)
{
    struct top keys;
    uint32_t wrong = 0;

    for (size_t i = 0; i < finding->ds.count; i++)
        wrong |= finding->ds.records[i].servers;
    for (top_open(&keys, now, conf, DNS_TYPE_DNSKEY); wrong && top_next(&keys);)
        wrong &= ~dns_parent_has_key(finding, keys.apex, keys.rdata, keys.len);
    if (!wrong)
        return false;
    size_t server = (size_t)__builtin_ctz(wrong);

    gtm_buf_addf(why,
                 "the DNSKEY set that the zone comes with has no key for the parent's DS (%s has ",
                 finding->servers[server].name);
    dns_parent_said(finding, server, why);
    gtm_buf_addc(why, ')');
    return true;
}

static bool leads_here(const struct gtm_in_force *now, const struct gtm_zone_conf *conf,
                       const struct dns_parent_set *ns)
{
    struct top own;

    for (top_open(&own, now, conf, DNS_TYPE_NS); top_next(&own);)
        for (size_t i = 0; i < ns->count; i++)
            if (dns_name_equal(own.rdata, ns->records[i].rdata))
                return true;
    return false;
}

bool parents__breaks(const struct gtm_in_force *now, const struct gtm_zone_conf *conf,
                     const struct dns_parent_finding *finding, const struct dns_keyset *keys,
                     struct gtm_buf *why)
{
    return conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP
               ? kept_breaks(now, conf, finding, why)
               : dns_parent_breaks(finding, keys, why);
}

void parents__fault_set(const struct gtm_parents *p, struct parents__fault *fault,
                        enum gtm_problem_severity severity, const char *hint,
                        struct gtm_buf *detail)
{
    int64_t since_ms = fault->detail ? fault->since_ms : gtm_wall_ms(p->host->clock);

    gtm_free(fault->detail);
    *fault = (struct parents__fault){detail->len ? gtm_buf_take(detail) : NULL, hint, severity,
                                     since_ms};
    gtm_buf_fini(detail);
}

void parents__judge(const struct gtm_parents *p, const struct gtm_zone_conf *conf,
                    struct parents__zone *zone)
{
    const struct dns_keyset *keys = NULL;
    struct gtm_buf why = {0};
    bool known = p->opts.keys_of(p->opts.ctx, conf, &keys);
    bool kept = known && conf->dnssec.sign && conf->dnssec.mode == GTM_DNSSEC_KEEP;
    uint64_t step = kept ? kept_step(p->host->now, conf) : keys ? keys->step : 0;

    /* The step may follow a DS that another node has seen, and this one has not yet. Until then an
     * old finding can clear a zone, but not accuse it. */
    if (known && zone->keys_seen && step != zone->step) {
        zone->judge_from = zone->looks + 1;
        zone->due_ms = 0;
    }
    if (known) {
        zone->keys_seen = true;
        zone->step = step;
    }
    bool fresh = zone->found_by >= zone->judge_from;
    bool breaks = known && zone->finding && (fresh || zone->breaks_since_ms) &&
                  parents__breaks(p->host->now, conf, zone->finding, keys, &why);

    zone->fitted |= known && zone->finding && fresh && !breaks && zone->finding->ds.count > 0;
    zone->coming = breaks && keys && !kept && !zone->fitted &&
                   !leads_here(p->host->now, conf, &zone->finding->ns);
    zone->has_keys = keys != NULL;
    zone->kept = kept;
    gtm_free(zone->breaks);
    zone->breaks = breaks ? gtm_buf_take(&why) : NULL;
    if (!breaks || !zone->breaks_since_ms)
        zone->breaks_since_ms = breaks ? gtm_wall_ms(p->host->clock) : 0;
    zone->lacks_ds = zone->finding && fresh && zone->finding->all_answered &&
                     zone->finding->ds.count == 0 && !kept && wants_ds(keys);
    if (known)
        parents__judge_delegation(p, conf, keys, zone);
    gtm_buf_fini(&why);
    dns_keyset_unref(keys);
}

bool parents__troubled(const struct parents__zone *zone)
{
    return zone->breaks_since_ms || zone->differ_since_ms || zone->lacks_ds || zone->failure ||
           (zone->delegation.detail && zone->delegation.severity != GTM_PROBLEM_NOTE) ||
           (zone->server.detail &&
            (zone->server.severity != GTM_PROBLEM_NOTE || zone->server_faults < CONFIRMED));
}

/* Some servers that have a record, and lack it, when not all have the same. */
static uint32_t first_split(const struct dns_parent_set *set, uint32_t answered)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->records[i].servers != answered)
            return set->records[i].servers;
    return 0;
}

static void add_disagreement(struct gtm_problem_list *list, const struct parents__zone *zone,
                             const char *subject)
{
    const struct dns_parent_finding *f = zone->finding;
    const struct gtm_problem problem = {
        list->now_ms - zone->differ_since_ms < SETTLE_MS ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING,
        "ParentsDisagree", subject,
        "after a recent change this clears by itself; if it lasts, tell the registrar or the "
        "operator of the parent zone",
        zone->differ_since_ms};
    uint32_t have = first_split(&f->ds, f->answered);
    struct gtm_buf text = {0};

    have = have ? have : first_split(&f->ns, f->answered);
    for (int i = 0; have && i < 2 && gtm_problems_room(list, problem.severity); i++) {
        size_t server = (size_t)__builtin_ctz(i ? f->answered & ~have : have);

        gtm_buf_addf(&text, "%s%s has ", i ? "; " : ": ", f->servers[server].name);
        dns_parent_said(f, server, &text);
    }
    gtm_problem_add(list, &problem, "the servers of %s differ%s", f->parent,
                    text.data ? text.data : "");
    gtm_buf_fini(&text);
}

static void add_break(struct gtm_problem_list *list, const struct parents__zone *zone,
                      const char *subject)
{
    char hint[DNS_NAME_TEXT_MAX + 200];

    if (zone->coming)
        snprintf(hint, sizeof hint,
                 "do not delegate to gtm yet; gtmctl zone move %s says what is next", zone->name);
    else if (zone->kept)
        snprintf(hint, sizeof hint,
                 "have the zone signed with the key that the DS names, or change the DS at the "
                 "registrar");
    else if (zone->has_keys)
        snprintf(hint, sizeof hint,
                 "give the registrar what gtmctl zone ds %s shows, or have it remove the DS; do "
                 "not delegate to gtm before that",
                 zone->name);
    else
        snprintf(
            hint, sizeof hint,
            "give the zone dnssec: and the key that the DS names (gtmctl zone sign %s --import "
            "FILE), or change the DS at the registrar; do not delegate to gtm before that",
            zone->name);
    gtm_problem_add(list,
                    &(struct gtm_problem){zone->coming ? GTM_PROBLEM_WARNING : GTM_PROBLEM_CRITICAL,
                                          "DomainWouldBreak", subject, hint, zone->breaks_since_ms},
                    "%s%s", zone->breaks ? zone->breaks : "its DS does not fit",
                    zone->coming ? "; the parent names none of the zone's name servers yet"
                                 : ": validating resolvers reject all of gtm's answers for it");
}

static void add_fault(struct gtm_problem_list *list, const char *name, const char *subject,
                      const struct parents__fault *fault)
{
    if (fault->detail)
        gtm_problem_add(
            list,
            &(struct gtm_problem){fault->severity, name, subject, fault->hint, fault->since_ms},
            "%s", fault->detail);
}

static void add_zone(struct gtm_problem_list *list, const struct parents__zone *zone)
{
    char subject[DNS_NAME_TEXT_MAX + 8];

    snprintf(subject, sizeof subject, "zone/%s", zone->name);
    if (zone->breaks_since_ms)
        add_break(list, zone, subject);
    else
        add_fault(list, "DomainWouldBreak", subject, &zone->own_ds);
    bool own =
        zone->own_delegation.detail &&
        (!zone->delegation.detail || zone->own_delegation.severity <= zone->delegation.severity);

    add_fault(list, "DelegationWrong", subject, own ? &zone->own_delegation : &zone->delegation);
    if (zone->server_faults >= CONFIRMED)
        add_fault(list, "NameServerWrong", subject, &zone->server);
    if (zone->differ_since_ms)
        add_disagreement(list, zone, subject);
    if (zone->lacks_ds)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_NOTE, "ParentHasNoDs", subject,
                                  "give the registrar what gtmctl zone ds ZONE prints", 0},
            "the zone is signed, but the parent %s has no DS for it: no resolver validates it",
            zone->finding->parent);
}

/* One for all zones, since the cause is mostly one. Nothing waits for the DS of an unsigned zone.
 */
static void add_silence(struct gtm_problem_list *list, const struct parents__zone *zone,
                        size_t count, bool needs_ds)
{
    const struct dns_parent_finding *f = zone->failure ? NULL : zone->finding;
    const struct gtm_problem problem = {
        f || !needs_ds ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING, "ParentSilent", "dns.parent_check",
        "this node must reach the resolver, and port 53 of the parent's servers over UDP and TCP; "
        "until then, key rollover steps that depend on the DS wait",
        zone->silent_since_ms};
    char others[48] = "";

    if (count > 1)
        snprintf(others, sizeof others, " (and of %zu more)", count - 1);
    if (zone->failure)
        gtm_problem_add(list, &problem, "the %s of %s%s is not known: %s",
                        needs_ds ? "DS" : "delegation", zone->name, others, zone->failure);
    for (size_t i = 0; f && i < f->servers_count; i++)
        if (f->servers[i].silent) {
            gtm_problem_add(list, &problem, "not all servers answer for the DS of %s%s; %s: %s",
                            zone->name, others, f->servers[i].name, f->servers[i].silent);
            return;
        }
}

/* One for all zones, since one setting ends it. Nodes that cannot lead need not have it. */
static void add_unchecked(const struct gtm_parents *p, struct gtm_problem_list *list)
{
    const struct gtm_intent *intent = p->host->now->intent;
    const char *first = NULL;
    char others[48] = "";
    size_t count = 0;

    for (size_t z = 0; intent && z < intent->zones_count; z++) {
        const struct gtm_zone_conf *conf = &intent->zones[z];
        const struct parents__zone *zone = gtm_map_get(p->zones, conf->name);
        const struct dns_keyset *keys = NULL;

        if (conf->dnssec.sign && p->opts.keys_of(p->opts.ctx, conf, &keys) &&
            (keys || conf->dnssec.mode == GTM_DNSSEC_KEEP) && !(zone && zone->has_own_parent) &&
            count++ == 0)
            first = conf->name;
        dns_keyset_unref(keys);
    }
    if (count > 1)
        snprintf(others, sizeof others, " (and of %zu more)", count - 1);
    if (first)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "ParentNotChecked",
                                              "dns.parent_check",
                                              "set dns.parent_check in the node file to the "
                                              "address of a resolver, then gtmctl reload",
                                              0},
                        "gtm would not notice a DS that does not fit: this node does not ask the "
                        "parent of the signed zone %s%s",
                        first, others);
}

void parents__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_parents *p = self;
    const struct parents__zone *silent[2] = {NULL, NULL}; /* in part, and wholly */
    size_t counts[2] = {0, 0};
    bool needs_ds = false;
    const char *name = NULL;
    void *value = NULL;

    for (size_t it = 0; gtm_map_next(p->zones, &it, &name, &value);) {
        const struct parents__zone *zone = value;
        size_t wholly = zone->failure != NULL;

        if (!zone->configured)
            continue;
        add_zone(list, zone);
        if (zone->silent_since_ms && counts[wholly]++ == 0)
            silent[wholly] = zone;
        needs_ds |= wholly && (zone->has_keys || zone->kept ||
                               (zone->finding && zone->finding->ds.count > 0));
    }
    if (!p->resolver.addr_len && (p->host->now->node->roles & GTM_ROLE_CONTROLLER))
        add_unchecked(p, list);
    size_t worst = counts[1] > 0;

    if (silent[worst])
        add_silence(list, silent[worst], counts[worst], needs_ds);
}
