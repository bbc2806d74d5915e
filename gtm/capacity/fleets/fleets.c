/* SPDX-License-Identifier: Apache-2.0
 *
 * The life cycle of the fleets module. Its fleets follow the configuration, and their documents
 * follow etcd. Each turn lets actors, operators' commands and the leader do what is due.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/capacity/fleets/fleets_int.h"
#include "gtm/cluster/cluster.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/tables/intent_waiting.h"
#include "gtm/model/totals.h"

#include <stdio.h>
#include <string.h>

#define TURN_GAP_MS  50   /* health changes come in bursts */
#define TURN_REST    9    /* times as long as a turn took, since each visits every site */
#define REST_MAX_MS  500  /* a loss waits for the next turn */
#define TURN_REPORTS 32   /* and one more for each fleet */
#define RETRY_MS     3000 /* after which a write that failed is made again */

uint64_t fleets__mono_ms(const struct gtm_fleets *fleets)
{
    return gtm_mono_ms(fleets->host->common);
}

int64_t fleets__wall_ms(const struct gtm_fleets *fleets)
{
    return gtm_wall_ms(fleets->host->common);
}

bool fleets__store_is_fresh(const struct gtm_fleets *fleets)
{
    struct gtm_store_etcd_info info;
    if (!fleets->host->in_cluster)
        return true;
    gtm_store_etcd_info(fleets->host->store, &info);
    return info.link == GTM_STORE_FRESH && !info.doubted;
}

bool fleets__node_is_live(const struct gtm_fleets *fleets, const char *node)
{
    char key[FLEETS_KEY_BYTES];
    struct gtm_store_entry entry;
    if (!fleets->host->in_cluster)
        return strcmp(node, fleets->host->now->node->name) == 0;
    snprintf(key, sizeof(key), GTM_NODE_KEY_PREFIX "%.100s", node);
    return gtm_store_get(fleets->host->store, key, &entry) == GTM_OK;
}

struct fleets__fleet *fleets__find(const struct gtm_fleets *fleets, const char *name)
{
    int index = fleets->count ? gtm_intent_find(fleets->intent, GTM_REF_FLEET, name) : -1;
    return index >= 0 && (size_t)index < fleets->count ? &fleets->all[index] : NULL;
}

struct fleets__site *fleets__site_in(const struct fleets__fleet *fleet, size_t region)
{
    for (size_t i = 0; fleet && i < fleet->sites_count; i++)
        if (fleet->sites[i].region == region)
            return &fleet->sites[i];
    return NULL;
}

static struct fleets__site *site_named(const struct fleets__fleet *fleet, const char *region)
{
    int index = fleet ? gtm_intent_region(fleet->fleets->intent, region) : -1;
    return index < 0 ? NULL : fleets__site_in(fleet, (size_t)index);
}

/* --- documents --- */

static void load_doc(const struct gtm_fleets *fleets, struct gtm_doc *doc, const char *key)
{
    gtm_json_free(doc->json);
    doc->json = gtm_doc_read(fleets->host->store, key, &doc->revision);
    if (doc->revision == GTM_STORE_ABSENT || gtm_json_i64(doc->json, "v", 0) == 1)
        return;
    gtm_log(GTM_LOG_WARN, "fleets", "a document cannot be read, and counts as absent",
            gtm_kv_str("key", key));
    gtm_json_free(doc->json);
    doc->json = NULL;
}

static struct fleets__fleet *fleet_of_key(const struct gtm_fleets *fleets, const char *key,
                                          const char *prefix)
{
    char name[GTM_NAME_MAX + 2];
    size_t skip = strlen(prefix);
    if (strncmp(key, prefix, skip) != 0)
        return NULL;
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(key + skip, "/"), key + skip);
    return fleets__find(fleets, name);
}

/* Returns NULL if the key belongs to no configured fleet. */
static struct gtm_doc *doc_of_key(const struct gtm_fleets *fleets, const char *key)
{
    struct fleets__fleet *fleet = fleet_of_key(fleets, key, FLEETS_REPORT);
    if (fleet) {
        struct fleets__site *site = site_named(fleet, strrchr(key, '/') + 1);
        return site ? &site->report : NULL;
    }
    fleet = fleet_of_key(fleets, key, FLEETS_ALLOCATION);
    if (fleet)
        return &fleet->allocation;
    fleet = fleet_of_key(fleets, key, FLEETS_CONTROL);
    if (fleet)
        return &fleet->control;
    fleet = fleet_of_key(fleets, key, FLEETS_CHECK);
    return fleet ? &fleet->check : NULL;
}

static int load_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_doc *doc = doc_of_key(arg, entry->key);
    struct fleets__fleet *fleet = fleet_of_key(arg, entry->key, FLEETS_ALLOCATION);
    if (doc)
        load_doc(arg, doc, entry->key);
    for (size_t i = 0; fleet && i < fleet->sites_count; i++)
        fleet->sites[i].alloc =
            gtm_json_get(gtm_json_get(fleet->allocation.json, "regions"), fleet->sites[i].name);
    return 0;
}

static void on_entry(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_fleets *fleets = arg;
    load_entry(fleets, entry);
    if (!strncmp(entry->key, FLEETS_CONTROL, strlen(FLEETS_CONTROL)) ||
        !strncmp(entry->key, GTM_RESERVE_PREFIX, strlen(GTM_RESERVE_PREFIX)))
        fleets->plan_ms = 0;
    gtm_fleets_look(fleets);
}

bool fleets__write(struct gtm_fleets *fleets, const char *key, const struct gtm_doc *doc,
                   const char *text, bool as_leader)
{
    const struct gtm_doc_write write = {.key = key,
                                        .text = text,
                                        .expect = doc->revision,
                                        .lead = as_leader ? &fleets->host->lead : NULL};
    return text && !gtm_docs_busy(&fleets->docs, key) && fleets__store_is_fresh(fleets) &&
           gtm_docs_write(&fleets->docs, &write, NULL, NULL) == GTM_OK;
}

static bool has_fleet(void *fleets, const struct gtm_store_entry *entry)
{
    return doc_of_key(fleets, entry->key) != NULL;
}

/* The keys of a fleet that is gone stay for a day. That is time enough to read FleetNotKept, and to
 * roll a mistake back. */
static void sweep_docs(struct gtm_fleets *fleets)
{
    static const char *const prefixes[] = {FLEETS_CONTROL, FLEETS_ALLOCATION, FLEETS_CHECK,
                                           FLEETS_REPORT};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        gtm_docs_sweep(&fleets->docs, &(struct gtm_docs_sweep){.prefix = prefixes[i],
                                                               .stays = has_fleet,
                                                               .ctx = fleets,
                                                               .grace_ms = FLEETS_DAY_MS,
                                                               .now_ms = fleets__mono_ms(fleets),
                                                               .lead = &fleets->host->lead});
}

/* --- building the fleets of a configuration --- */

static void free_fleets(struct gtm_fleets *fleets)
{
    for (size_t f = 0; f < fleets->count; f++) {
        struct fleets__fleet *fleet = &fleets->all[f];
        for (size_t i = 0; i < fleet->sites_count; i++) {
            fleets__actor_end(&fleet->sites[i]);
            gtm_json_free(fleet->sites[i].report.json);
        }
        gtm_json_free(fleet->control.json);
        gtm_json_free(fleet->allocation.json);
        gtm_json_free(fleet->check.json);
        gtm_free(fleet->schedules);
        gtm_free(fleet->sites);
    }
    gtm_free(fleets->all);
    gtm_free(fleets->of_pool);
    gtm_intent_unref(fleets->intent);
    fleets->all = NULL;
    fleets->of_pool = NULL;
    fleets->intent = NULL;
    fleets->count = 0;
}

/* Returns in how many regions it runs. */
static size_t choose_regions(struct fleets__fleet *fleet, bool ret[GTM_REGIONS_MAX])
{
    const struct gtm_fleets *fleets = fleet->fleets;
    const struct gtm_fleet *conf = fleet->conf;
    const struct gtm_pool *pool = &fleets->intent->pools[conf->pool];
    bool there[GTM_REGIONS_MAX] = {0};
    size_t count = 0;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        there[pool->endpoints[e].region] = true;
    for (size_t i = 0; i < conf->regions_count; i++) {
        ret[conf->regions[i]] = there[conf->regions[i]];
        if (!there[conf->regions[i]])
            snprintf(fleet->conf_error, sizeof(fleet->conf_error),
                     "pool %s has no endpoint in %s: add one, or remove the region from the "
                     "scaling target",
                     pool->name, fleets->intent->regions[conf->regions[i]].name);
    }
    for (size_t r = 0; r < fleets->intent->regions_count; r++) {
        ret[r] |= there[r] && !conf->regions_count;
        for (size_t f = (size_t)fleets->of_pool[conf->pool]; ret[r] && f < fleet->index; f++) {
            if (fleets->all[f].conf->pool != conf->pool || !fleets__site_in(&fleets->all[f], r))
                continue;
            snprintf(
                fleet->conf_error, sizeof(fleet->conf_error),
                "scaling target %s already runs for pool %s in %s: give each its own `regions`",
                fleets->all[f].conf->name, pool->name, fleets->intent->regions[r].name);
            ret[r] = false;
        }
        count += ret[r];
    }
    return count;
}

/* The hash covers what is scaled, and for which pool. It leaves out how that is reached, since
 * addresses and tokens change. */
static int hash_target(struct fleets__site *site, const struct gtm_json *provider)
{
    static const char *const keys[] = {"kind",    "namespace", "object",
                                       "program", "cluster",   "region"};
    const struct gtm_json *here = gtm_json_get(gtm_json_get(provider, "in"), site->name);
    struct gtm_buf text = {0};
    char hash[GTM_SHA256_HEX_BYTES];
    gtm_buf_adds(&text, site->fleet->fleets->intent->pools[site->fleet->conf->pool].name);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        gtm_buf_addf(&text, "\n%s",
                     gtm_json_str(here, keys[i], gtm_json_str(provider, keys[i], "")));
    bool made = !text.failed && gtm_sha256_hex(text.data, text.len, hash);
    gtm_buf_fini(&text);
    if (made)
        memcpy(site->target, hash, sizeof(site->target) - 1);
    return made ? GTM_OK : GTM_ENOMEM;
}

static int init_fleet(struct gtm_fleets *fleets, size_t index, const struct gtm_json *json,
                      size_t *sites_left)
{
    struct fleets__fleet *fleet = &fleets->all[index];
    bool runs[GTM_REGIONS_MAX] = {0};
    *fleet = (struct fleets__fleet){.fleets = fleets,
                                    .conf = &fleets->intent->fleets[index],
                                    .index = index,
                                    .created_ms = fleets__mono_ms(fleets)};
    if (fleets->of_pool[fleet->conf->pool] < 0)
        fleets->of_pool[fleet->conf->pool] = (int32_t)index;
    size_t count = choose_regions(fleet, runs);
    if (count > *sites_left) {
        snprintf(fleet->conf_error, sizeof(fleet->conf_error),
                 "all scaling targets together run in more than %d places, so this one gets no "
                 "minimum replicas",
                 GTM_FLEET_SITES_MAX);
        count = 0;
    }
    *sites_left -= count;
    fleet->sites = gtm_calloc(count + 1, sizeof(*fleet->sites));
    if (!fleet->sites)
        return GTM_ENOMEM;
    for (size_t r = 0; fleet->sites_count < count; r++)
        if (runs[r])
            fleet->sites[fleet->sites_count++] = (struct fleets__site){
                .fleet = fleet, .region = r, .name = fleets->intent->regions[r].name};
    for (size_t i = 0; i < count; i++)
        if (hash_target(&fleet->sites[i], gtm_json_get(json, "provider")))
            return GTM_ENOMEM;
    return fleets__read_schedules(fleet);
}

static int init_fleets(struct gtm_fleets *fleets)
{
    size_t sites_left = GTM_FLEET_SITES_MAX;
    if (!fleets->intent->fleets_count)
        return GTM_OK;
    fleets->all = gtm_calloc(fleets->intent->fleets_count, sizeof(*fleets->all));
    fleets->of_pool = gtm_calloc(fleets->intent->pools_count, sizeof(*fleets->of_pool));
    int rc = fleets->all && fleets->of_pool ? GTM_OK : GTM_ENOMEM;
    for (size_t p = 0; !rc && p < fleets->intent->pools_count; p++)
        fleets->of_pool[p] = -1;
    const struct gtm_json *json = gtm_json_first(gtm_intent_section(fleets->intent, "fleets"));
    for (; !rc && fleets->count < fleets->intent->fleets_count; json = gtm_json_next(json))
        rc = init_fleet(fleets, fleets->count++, json, &sites_left);
    if (!rc)
        rc = gtm_store_list(fleets->host->store, "capacity/", load_entry, fleets);
    return rc ? rc : gtm_store_list(fleets->host->store, FLEETS_REPORT, load_entry, fleets);
}

/* Carries a fleet's state over by name, so that an apply restarts no quiet time and no back-off. */
static void carry_fleet(struct gtm_fleets *fleets, struct fleets__fleet *old)
{
    struct fleets__fleet *fleet = fleets__find(fleets, old->conf->name);
    if (fleet) {
        fleet->lost_ms = old->lost_ms;
        fleet->created_ms = old->created_ms;
    }
    for (size_t i = 0; i < old->sites_count; i++) {
        struct fleets__site *site = site_named(fleet, old->sites[i].name);
        bool same = site && strcmp(site->target, old->sites[i].target) == 0;
        if (!same && fleets__mode(old) != GTM_FLEET_DRY_RUN && fleets__is_approved(&old->sites[i]))
            gtm_log(
                GTM_LOG_WARN, "fleets",
                "what a scaling target acted on is no longer configured: its last minimum stays",
                gtm_kv_str("fleet", old->conf->name), gtm_kv_str("region", old->sites[i].name),
                gtm_kv_int("floor", fleets__count(old->sites[i].alloc, "floor")));
        if (!same)
            continue;
        site->leader = old->sites[i].leader;
        site->reported_ms = old->sites[i].reported_ms;
        site->actor = old->sites[i].actor;
        old->sites[i].actor = NULL;
        fleets__actor_reset(site);
    }
}

bool fleets__sync(struct gtm_fleets *fleets)
{
    if (!fleets || fleets->intent == fleets->host->now->intent)
        return fleets && fleets->count;
    struct gtm_fleets old = *fleets;
    fleets__drop_job(fleets);
    fleets->intent = gtm_intent_ref(fleets->host->now->intent);
    fleets->all = NULL;
    fleets->of_pool = NULL;
    fleets->count = 0;
    if (init_fleets(fleets)) {
        gtm_log0(GTM_LOG_ERROR, "fleets", "out of memory: minimum replicas stay as they are");
        free_fleets(fleets);
    }
    for (size_t f = 0; f < old.count; f++)
        carry_fleet(fleets, &old.all[f]);
    free_fleets(&old);
    return fleets->count;
}

/* --- turns --- */

bool gtm_fleets_is_leader(const struct gtm_fleets *fleets)
{
    return fleets && fleets->host->lead.valid(fleets->host->lead.ctx, 0) &&
           fleets__store_is_fresh(fleets);
}

static void run_leader(struct gtm_fleets *fleets, uint64_t now_ms)
{
    int64_t fence =
        gtm_fleets_is_leader(fleets) ? fleets->host->lead.fence(fleets->host->lead.ctx) : 0;
    if (fence != fleets->fence) {
        fleets->fence = fence;
        fleets__drop_job(fleets);
        for (size_t f = 0; f < fleets->count; f++)
            for (size_t i = 0; i < fleets->all[f].sites_count; i++)
                fleets->all[f].sites[i].leader.initialised = false;
    }
    if (fence && fleets->count)
        fleets__plan(fleets);
    if (fence && fleets->intent && !gtm_intent_waiting(fleets->intent, 0) &&
        now_ms - fleets->swept_ms >= 10 * FLEETS_MINUTE_MS) {
        fleets->swept_ms = now_ms;
        sweep_docs(fleets);
    }
}

/* The copy of etcd that a node saved before it started may be days old, and show a fleet as acting
 * that was stopped since. */
static bool has_only_saved_copy(const struct gtm_fleets *fleets)
{
    struct gtm_store_etcd_info info = {0};
    if (fleets->host->in_cluster)
        gtm_store_etcd_info(fleets->host->store, &info);
    return info.saved_copy;
}

static void on_turn(void *arg)
{
    struct gtm_fleets *fleets = arg;
    bool serves = fleets->host->serves(fleets->host->ctx) && !has_only_saved_copy(fleets);
    const struct policy_survey *survey =
        fleets__sync(fleets) && serves ? gtm_capacity_now(fleets->opts.capacity) : NULL;
    uint64_t began_ns = gtm_thread_cpu_ns();
    fleets->turned_ms = fleets__mono_ms(fleets);
    fleets->reports_left = TURN_REPORTS + (unsigned)fleets->count;
    size_t first = fleets->count ? gtm_rand_below(&fleets->rand, (uint32_t)fleets->count)
                                 : 0; /* so that no fleet starves */
    for (size_t n = 0; n < fleets->count; n++) {
        const struct fleets__fleet *fleet = &fleets->all[(first + n) % fleets->count];
        for (size_t i = 0; i < fleet->sites_count; i++) {
            struct fleets__site *site = &fleet->sites[i];
            if (fleets__has_actor(site))
                site->reported_ms = fleets->turned_ms;
            if (serves)
                fleets__act(site, survey);
            else
                fleets__actor_end(site);
        }
    }
    fleets__poll_commands(fleets);
    if (serves)
        run_leader(fleets, fleets->turned_ms);
    uint64_t rest_ms = TURN_REST * (gtm_thread_cpu_ns() - began_ns) / 1000000;
    fleets->rest_ms = rest_ms < REST_MAX_MS ? rest_ms : REST_MAX_MS;
}

void fleets__schedule_turn(struct gtm_fleets *fleets, uint64_t delay_ms)
{
    uint64_t since_ms = fleets__mono_ms(fleets) - fleets->turned_ms;
    uint64_t rest_ms = fleets->rest_ms > TURN_GAP_MS ? fleets->rest_ms : TURN_GAP_MS;
    uint64_t gap_ms = since_ms < rest_ms ? rest_ms - since_ms : 0;
    gtm_timer_soon(fleets->turn_timer, delay_ms > gap_ms ? delay_ms : gap_ms);
}

void gtm_fleets_look(struct gtm_fleets *fleets)
{
    if (fleets)
        fleets__schedule_turn(fleets, 0);
}

static void on_second(void *self)
{
    gtm_fleets_look(self);
}

static void on_installed(void *self)
{
    struct gtm_fleets *fleets = self;
    for (size_t f = 0; fleets__sync(fleets) && f < fleets->count; f++)
        for (size_t i = 0; i < fleets->all[f].sites_count; i++)
            fleets__actor_reset(&fleets->all[f].sites[i]);
    gtm_fleets_look(fleets);
}

void gtm_fleets_set_require(struct gtm_fleets *fleets, gtm_require_fn *require, void *ctx)
{
    fleets->require = require;
    fleets->require_ctx = ctx;
}

void gtm_fleets_set_costs(struct gtm_fleets *fleets, const struct gtm_fleets_costs *costs)
{
    fleets->costs = costs ? *costs : (struct gtm_fleets_costs){0};
}

static void destroy(void *self)
{
    struct gtm_fleets *fleets = self;
    gtm_capacity_set_supply(fleets->opts.capacity, NULL, NULL);
    fleets__end_commands(fleets);
    fleets__drop_job(fleets);
    free_fleets(fleets);
    gtm_store_unwatch(fleets->host->store, fleets->watches[0]);
    gtm_store_unwatch(fleets->host->store, fleets->watches[1]);
    gtm_timer_free(fleets->turn_timer);
    gtm_docs_close(&fleets->docs);
    gtm_free(fleets);
}

struct gtm_fleets *gtm_fleets_new(const struct gtm_host *host, const struct gtm_fleets_opts *opts)
{
    struct gtm_fleets *fleets = gtm_calloc(1, sizeof(*fleets));
    if (!fleets)
        return NULL;
    fleets->host = host;
    fleets->opts = *opts;
    fleets->docs = (struct gtm_docs){
        .store = host->store, .module = "fleets", .pause_ms = RETRY_MS, .clock = host->common};
    fleets->swept_ms = fleets__mono_ms(fleets);
    gtm_rand_seed_os(&fleets->rand);
    fleets->turn_timer = gtm_timer_new(host->loop, on_turn, fleets);
    fleets->watches[0] = gtm_store_watch(host->store, "capacity/", on_entry, fleets);
    fleets->watches[1] = gtm_store_watch(host->store, FLEETS_REPORT, on_entry, fleets);
    if (!fleets->turn_timer || !fleets->watches[0] || !fleets->watches[1]) {
        destroy(fleets);
        return NULL;
    }
    gtm_capacity_set_supply(opts->capacity, fleets__supply, fleets);
    return fleets;
}

const struct gtm_module gtm_fleets_module = {
    .second = on_second,
    .installed = on_installed,
    .problems = fleets__problems,
    .metrics = fleets__metrics,
    .stop = destroy,
};
