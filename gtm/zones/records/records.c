/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life, and what it shows. See records.h.
 */
#include "gtm/zones/records/records_int.h"

#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/cluster.h"

#include <string.h>

#define RETRY_S   5     /* between tries of an overlay that did not come into force */
#define BEHIND_MS 30000 /* without progress, until that is a problem by itself */

/* --- zones --- */

const char *records__closed(const struct gtm_records *r, const char *zone)
{
    const struct gtm_in_force *now = r->opts.now;
    int z = now->compiled ? gtm_intent_zone(now->intent, zone) : -1;
    if (z < 0)
        return "the configuration has no such zone";
    if (gtm_compiled_takes_overlay(now->compiled, (size_t)z))
        return NULL;
    if (!now->intent->zones[z].file)
        return "the zone comes from its primaries: change it there";
    return gtm_compiled_placeholder(now->compiled, (size_t)z)
               ? "the zone's file is wrong: fix that first"
               : "the zone has another signer's signatures (dnssec.mode: keep): change its file, "
                 "and sign that";
}

int records__place(const struct gtm_records *r, const char *zone)
{
    return records__closed(r, zone) ? -1 : gtm_intent_zone(r->opts.now->intent, zone);
}

int gtm_records_takes(const struct gtm_records *r, const char *zone, struct gtm_error *err)
{
    const char *why = records__closed(r, zone);
    if (!why)
        return GTM_OK;
    bool known = r->opts.now->intent && gtm_intent_zone(r->opts.now->intent, zone) >= 0;
    return gtm_error_set(err, known ? GTM_EUNSUPPORTED : GTM_ENOTFOUND, "%.255s: %s", zone, why);
}

static bool has_version(const struct gtm_compiled *compiled, const char *zone, uint64_t version)
{
    int z = compiled ? gtm_intent_zone(gtm_compiled_intent(compiled), zone) : -1;
    if (z < 0 || !gtm_compiled_takes_overlay(compiled, (size_t)z))
        return true;
    const struct gtm_overlay *laid = gtm_compiled_overlay(compiled, (size_t)z).overlay;
    return (laid ? laid->version : 0) >= version;
}

bool records__answered(const struct gtm_records *r, const char *zone, uint64_t version)
{
    return has_version(r->opts.now->compiled, zone, version) &&
           has_version(r->opts.tried ? r->opts.tried(r->opts.ctx) : NULL, zone, version);
}

static struct records__table *table_of(const struct gtm_records *r, const char *zone)
{
    const struct records__zone *z = gtm_map_get(r->zones, zone);
    return z ? z->table : NULL;
}

struct gtm_overlay *gtm_records_overlay(const struct gtm_records *r, const char *zone)
{
    struct records__table *table = table_of(r, zone);
    return table ? &table->overlay : NULL;
}

/* --- life --- */

static void on_look(void *arg)
{
    struct gtm_records *r = arg;
    if (!r->store)
        return;
    records__follow(r);
    if (r->news) {
        r->news = false;
        r->opts.changed(r->opts.ctx);
    }
    records__work(r);
}

static void on_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_records *r = arg;
    int64_t now_s = gtm_wall_ms(r->opts.clock) / 1000;
    if (now_s != r->run_s)
        r->run_commits = 0;
    r->run_s = now_s;
    r->run_commits += strcmp(strrchr(entry->key, '/') + 1, RECORDS__HEAD) == 0;
    r->missed |= records__note(r, entry) != GTM_OK;
    gtm_timer_soon(r->look, 0);
}

struct gtm_records *gtm_records_new(const struct gtm_records_opts *opts)
{
    struct gtm_records *r = gtm_calloc(1, sizeof(*r));
    if (!r)
        return NULL;
    r->opts = *opts;
    r->zones = gtm_map_new();
    r->look = gtm_timer_new(opts->loop, on_look, r);
    if (r->zones && r->look)
        return r;
    gtm_records_free(r);
    return NULL;
}

int gtm_records_start(struct gtm_records *r, struct gtm_store *store)
{
    const char *name = NULL;
    void *value = NULL;
    r->store = store;
    r->watch = gtm_store_watch(store, RECORDS__PREFIX, on_entry, r);
    if (!r->watch || gtm_store_list(store, RECORDS__PREFIX, records__note, r) != GTM_OK)
        return GTM_ENOMEM;
    records__follow(r);
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);)
        if (((struct records__zone *)value)->dirty)
            return GTM_ENOMEM;
    return GTM_OK;
}

void gtm_records_installed(struct gtm_records *r)
{
    if (!r || !gtm_map_count(r->zones))
        return;
    r->news = true;
    gtm_timer_soon(r->look, 0);
}

/* True: it is to be laid again now. */
static bool note_behind(struct gtm_records *r, struct records__zone *z)
{
    int place = records__place(r, z->name);
    const struct gtm_overlay *laid =
        place < 0 ? NULL : gtm_compiled_overlay(r->opts.now->compiled, (size_t)place).overlay;
    bool behind = place >= 0 && z->table && laid != &z->table->overlay;
    uint64_t version = laid ? laid->version : 0;
    if (!behind || version != z->answered)
        z->behind_ms = 0;
    if (behind && !z->behind_ms)
        z->behind_ms = gtm_wall_ms(r->opts.clock);
    z->answered = version;
    return behind && (r->seconds % RETRY_S == 0 || !r->opts.fault(r->opts.ctx, (size_t)place));
}

static void on_second(void *self)
{
    struct gtm_records *r = self;
    const char *name = NULL;
    void *value = NULL;
    if (!r->store)
        return;
    if (r->missed)
        r->missed = gtm_store_list(r->store, RECORDS__PREFIX, records__note, r) != GTM_OK;
    r->seconds++;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);)
        r->news |= note_behind(r, value);
    on_look(r);
    records__tidy(r);
}

static void on_stop(void *self)
{
    struct gtm_records *r = self;
    if (!r->store)
        return;
    gtm_store_unwatch(r->store, r->watch);
    r->store = NULL;
    records__end_all(r);
}

void gtm_records_free(struct gtm_records *r)
{
    if (!r)
        return;
    gtm_timer_free(r->look);
    gtm_map_free(r->zones, records__zone_free);
    gtm_free(r);
}

/* --- reading --- */

size_t gtm_records_count(const struct gtm_records *r, const char *zone)
{
    return records__count(table_of(r, zone));
}

const struct gtm_record_set *gtm_records_at(const struct gtm_records *r, const char *zone, size_t i)
{
    const struct records__table *table = table_of(r, zone);
    return i < records__count(table) ? &records__at(table, i)->is : NULL;
}

size_t gtm_records_seek(const struct gtm_records *r, const char *zone, const uint8_t *name,
                        uint16_t type)
{
    return records__seek(table_of(r, zone), name, type);
}

const char *gtm_records_hidden(const struct gtm_records *r, const char *zone,
                               const struct gtm_record_set *set)
{
    int place = records__place(r, zone);
    if (place < 0)
        return records__closed(r, zone);
    const struct dns_zone *text =
        gtm_compiled_zone(gtm_compiled_under(r->opts.now->compiled), (size_t)place);
    return records__clash_of(dns_overlay_clash(text, set->dns.name, set->dns.type))->why;
}

/* --- problems and metrics --- */

static size_t hidden_count(const struct gtm_records *r, const struct records__zone *z)
{
    int place = records__place(r, z->name);
    return place < 0 ? records__count(z->table)
                     : gtm_compiled_overlay(r->opts.now->compiled, (size_t)place).left_out;
}

static void zone_problems(const struct gtm_records *r, const struct records__zone *z,
                          struct gtm_problem_list *list)
{
    const char *closed = records__closed(r, z->name);
    size_t hidden = hidden_count(r, z);
    if (hidden)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "RecordsHidden", z->name,
                                              "gtmctl record list ZONE --hidden shows them; "
                                              "gtmctl record unset ZONE NAME removes them",
                                              0},
                        "%zu of the dynamic record sets of zone %s are stored, but not served: %s",
                        hidden, z->name,
                        closed ? closed : "the zone file or a policy has taken their place");
    if (z->damage.code)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, "RecordsDamaged", z->name,
                z->damage.code == GTM_EUNSUPPORTED
                    ? "upgrade this node"
                    : "save the output of gtmctl record list ZONE; then run gtmctl record unset "
                      "ZONE --all --take-over, and write the records again",
                z->damaged_ms},
            "the stored records of zone %s cannot be read: %s; this node serves the %zu sets that "
            "it has, and accepts no changes",
            z->name, z->damage.text, records__count(z->table));
}

static void list_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_records *r = self;
    const char *name = NULL;
    void *value = NULL;
    if (!r->store || !r->opts.now->compiled || !gtm_map_count(r->zones))
        return;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);)
        zone_problems(r, value, list);
}

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_records *r = self;
    const char *name = NULL;
    void *value = NULL;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);) {
        const struct records__zone *z = value;
        int place = z->behind_ms ? records__place(r, name) : -1;
        const char *fault = place < 0 ? NULL : r->opts.fault(r->opts.ctx, (size_t)place);
        if (fault || (place >= 0 && gtm_wall_ms(r->opts.clock) - z->behind_ms > BEHIND_MS))
            gtm_problem_add(list,
                            &(struct gtm_problem){
                                GTM_PROBLEM_WARNING, "RecordsBehind", name,
                                "fix the cause, or undo the change; gtmd retries automatically",
                                z->behind_ms},
                            "zone %s is served without the latest changes to its records: %s", name,
                            fault ? fault : "the node is busy with its configuration");
    }
}

static void by_zone(const struct gtm_records *r, struct gtm_metrics *m, bool hidden)
{
    const char *name = NULL;
    void *value = NULL;
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);) {
        const struct records__zone *z = value;
        gtm_metrics_sample(m, (double)(hidden ? hidden_count(r, z) : records__count(z->table)),
                           "zone", name, NULL);
    }
}

void gtm_records_note_refusal(struct gtm_records *r, enum gtm_records_end end)
{
    r->ends[end]++;
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_records *r = self;
    const char *name = NULL;
    void *value = NULL;
    size_t bytes = 0;
    gtm_metrics_family(m, "gtm_record_changes_total", "counter",
                       "Record changes that this node was asked for, by result.");
    for (enum gtm_records_end end = 0; end < GTM_RECORDS_ENDS; end++)
        if (r->ends[end] || end <= GTM_RECORDS_UNAVAILABLE)
            gtm_metrics_sample(m, (double)r->ends[end], "result", gtm_records_end_word(end), NULL);
    if (!gtm_map_count(r->zones))
        return;
    gtm_metrics_family(m, "gtm_record_sets", "gauge", "Dynamic record sets of a zone.");
    by_zone(r, m, false);
    gtm_metrics_family(m, "gtm_record_sets_hidden", "gauge",
                       "Dynamic record sets that are stored, but not served.");
    by_zone(r, m, true);
    for (size_t it = 0; gtm_map_next(r->zones, &it, &name, &value);) {
        const struct records__zone *z = value;
        bytes += z->table ? z->table->bytes : 0;
    }
    gtm_metrics_gauge(m, "gtm_record_sets_bytes", (double)bytes,
                      "Size of the dynamic record sets of all zones; the limit is 16 MiB.");
}

const struct gtm_module gtm_records_module = {
    .second = on_second,
    .problems = list_problems,
    .problems_own = list_own_problems,
    .metrics = write_metrics,
    .stop = on_stop,
};
