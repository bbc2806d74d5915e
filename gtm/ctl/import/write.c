/* SPDX-License-Identifier: Apache-2.0
 *
 * The files of a draft: cluster.yaml, the zones, and the findings. See draft_int.h.
 */
#include "gtm/ctl/import/draft_int.h"
#include "gtm/model/intent.h"

static void add_name(struct draft *d, struct gtm_buf *out, const struct zone *zone,
                     const char *domain, struct name *name)
{
    static const char *const types[] = {"", "A", "AAAA", "A, AAAA", "CNAME"};
    const char *what = import__textf(d, "the name %s", domain);
    const struct entry *entry = import__entry(d, ENTRY_NAME, name->at, what, NULL);
    const struct choice *c = name->choice;

    /* Names that share a policy lose it together. */
    d->writing = entry;
    if (entry != NULL && c != NULL)
        d->writing =
            import__entry(d, ENTRY_NAME, name->at, what,
                          import__textf(d, "policy %s:%u %s", c->at.file, c->at.line, c->label));
    if (d->writing == NULL)
        return;
    import__mark(out, entry);
    gtm_buf_addf(out, "      - {name: %s, types: [%s], ",
                 import__yaml(d, import__relative(d, domain, zone->name)), types[name->has]);
    if (name->ttl_s > GTM_TTL_MAX_S) {
        import__say(d, IMPORT_NOTE, name->at, "%s gets a TTL of 7 days, the longest", domain);
        name->ttl_s = GTM_TTL_MAX_S;
    }
    if (name->alias != NULL)
        gtm_buf_addf(out, "alias: %s}\n", import__yaml(d, name->alias));
    else
        gtm_buf_addf(out, "policy: %s, ttl: %us}\n", import__policy(d, name->choice), name->ttl_s);
    if (name->choice != NULL && (name->choice->has & HAS_CHECKS) != 0)
        import__once(
            d, name->at,
            "gtm holds back servers that go down repeatedly, and keeps serving when most of a pool "
            "gives wrong responses at once: see 'flap' and 'panic' in gtm.yaml(5)");
    d->result.names++;
}

static void add_zone(struct draft *d, struct gtm_buf *out, struct zone *zone)
{
    const char *bare = import__bare(d, zone->name), *domain;
    const struct entry *entry =
        import__entry(d, ENTRY_ZONE, zone->at, import__textf(d, "zone %s", bare), NULL);
    const struct place *ds = gtm_map_get(d->secured, zone->name);
    struct gtm_buf *names = import__buf(d);
    size_t it = 0;
    void *name;

    if (entry == NULL)
        return;
    if (ds != NULL && zone->text != NULL)
        import__signed(d, zone, *ds);
    import__mark(out, entry);
    gtm_buf_addf(out, "  - name: %s\n", import__yaml(d, bare));
    if (zone->text != NULL) {
        const char *path = import__textf(d, "zones/%s.zone", import__unique(d, "file", bare));
        import__marked_output(d, path, zone->text, entry);
        gtm_buf_addf(out, "    file: %s\n", path);
    }
    import__append(d, out, zone->keys);
    import__mark(out, entry);
    if (zone->sign)
        gtm_buf_addf(out, "    dnssec: {sign: true%s}\n", zone->keep ? ", mode: keep" : "");
    while (gtm_map_next(zone->names, &it, &domain, &name))
        add_name(d, names, zone, domain, name);
    if (names->len > 0)
        gtm_buf_adds(out, "    names:\n");
    import__append(d, out, names);
    gtm_buf_fini(names);
    d->result.zones++;
}

static void add_findings(const struct draft *d, struct gtm_buf *out, const char *before,
                         enum import_level last)
{
    for (unsigned level = IMPORT_LOST; level <= last; level++)
        for (const struct import_finding *f = d->result.findings[level]; f != NULL; f = f->next) {
            gtm_buf_addf(out, "%s%s", before, f->file);
            if (f->line > 0)
                gtm_buf_addf(out, ":%u", f->line);
            gtm_buf_addf(out, ": %s: %s\n", import_level_word(level), f->text);
        }
}

static void add_section(struct draft *d, struct gtm_buf *out, const char *key,
                        const struct gtm_buf *lines)
{
    import__mark(out, NULL);
    if (lines->len > 0)
        gtm_buf_addf(out, "\n%s:\n", key);
    import__append(d, out, lines);
}

static void add_regions(const struct draft *d, struct gtm_buf *out)
{
    const char *key;
    size_t it = 0;
    void *value;

    gtm_buf_adds(out,
                 "\n# For a cluster: add the regions of your nodes, and name those alone in\n"
                 "# health.vantages. Else regions without a node count as voters.\nregions:\n");
    if (gtm_map_count(d->regions) == 0)
        gtm_buf_adds(out, "  - {name: main}\n");
    while (gtm_map_next(d->regions, &it, &key, &value)) {
        const struct region *r = value;
        gtm_buf_addf(out, "  - {name: %s%s}\n", r->name, r->location != NULL ? r->location : "");
    }
}

void import__report(struct draft *d)
{
    gtm_buf_clear(d->report);
    add_findings(d, d->report, "", IMPORT_NOTE);
    (void)import__str(d, d->report);
}

void import__write(struct draft *d, const char *source)
{
    struct gtm_buf *zones = import__buf(d), *yaml = import__buf(d);
    const char *name;
    size_t it = 0;
    void *zone;

    while (gtm_map_next(d->zones, &it, &name, &zone))
        add_zone(d, zones, zone);
    import__say(d, IMPORT_NOTE, (struct place){"cluster.yaml", 0},
                "%s does not say where gtm's nodes will run: regions are named after its sites, "
                "and 'main' has the rest. For a cluster, add the regions of your nodes, and name "
                "them in health.vantages",
                source);
    gtm_buf_addf(yaml, "# Imported from %s. IMPORT.txt says what behaves differently.\n", source);
    if (d->result.counts[IMPORT_LOST] + d->result.counts[IMPORT_HAND] > 0)
        gtm_buf_adds(yaml, "#\n# NOT COMPLETE. Settle each of these, then delete its line:\n");
    add_findings(d, yaml, "#   ", IMPORT_HAND);
    add_regions(d, yaml);
    add_section(d, yaml, "keys", d->keys);
    add_section(d, yaml, "monitors", d->monitors);
    add_section(d, yaml, "pools", d->pools);
    add_section(d, yaml, "policies", d->policies);
    add_section(d, yaml, "zones", zones);
    import__marked_output(d, "cluster.yaml", yaml, NULL);
    import__output(d, "IMPORT.txt", d->report, false);
}
