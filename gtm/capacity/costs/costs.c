/* SPDX-License-Identifier: Apache-2.0
 *
 * How the module of costs starts and ends, how it loads catalogues of prices, and how it answers
 * gtm/capacity/fleets. See costs.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/capacity/costs/costs_int.h"
#include "gtm/model/intent_later.h"

#include <stdio.h>
#include <string.h>

#define FILES_MS    2000 /* between two checks of the catalogue files */
#define STEP_MAX_MS 10000

/* ---- catalogues, on a helper thread ---- */

struct costs_load {
    struct gtm_costs *costs;  /* NULL: the module has stopped */
    struct costs_table table; /* without fleets: nothing is new, or no memory */
    bool same_intent;
};

static void table_fini(struct costs_table *table)
{
    for (size_t i = 0; table->fleets && i < table->intent->fleets_count; i++) {
        policy_prices_free(table->fleets[i].prices);
        gtm_free(table->fleets[i].catalog_error);
        gtm_json_free(table->fleets[i].stored.json);
    }
    gtm_free(table->fleets);
    gtm_intent_unref(table->intent);
    *table = (struct costs_table){0};
}

static void read_catalog(struct costs_fleet *f)
{
    struct gtm_error err = {0};
    char *text = NULL, why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    size_t len = 0;
    int rc = gtm_fs_read(f->prices->path, POLICY_CATALOG_BYTES_MAX, &text, &len, &err);
    if (rc == GTM_OK)
        rc = policy_prices_read_catalog(f->prices, text, len, &err);
    if (rc == GTM_OK)
        rc = policy_prices_check(f->prices, &err);
    if (rc != GTM_OK)
        f->catalog_error = gtm_strdup(gtm_error_format(&err, why, sizeof(why)));
    gtm_free(text);
}

static void run_load(void *arg)
{
    struct costs_load *load = arg;
    struct costs_table *table = &load->table;
    size_t count = table->intent->fleets_count, files = 0;
    struct costs_fleet *fleets = gtm_calloc(count + 1, sizeof(*fleets));
    char **paths = gtm_calloc(count + 1, sizeof(*paths));
    const struct gtm_json *json = gtm_json_first(gtm_intent_section(table->intent, "fleets"));
    bool allocated = fleets && paths;
    for (size_t i = 0; allocated && i < count; i++, json = gtm_json_next(json)) {
        fleets[i].spent = (struct policy_spent){-1, -1, -1};
        if (!gtm_json_get(json, "prices"))
            continue;
        fleets[i].prices = policy_prices_new(table->intent, i);
        allocated = fleets[i].prices != NULL;
        if (allocated && fleets[i].prices->path)
            paths[files++] = fleets[i].prices->path;
    }
    uint64_t fingerprint = allocated ? gtm_geo_fingerprint(paths, files).hash : 0;
    bool wanted = allocated && (!load->same_intent || fingerprint != table->fingerprint);
    for (size_t i = 0; wanted && i < count; i++)
        if (fleets[i].prices && fleets[i].prices->path)
            read_catalog(&fleets[i]);
    for (size_t i = 0; !wanted && fleets && i < count; i++)
        policy_prices_free(fleets[i].prices);
    if (!wanted)
        gtm_free(fleets);
    table->fleets = wanted ? fleets : NULL;
    table->fingerprint = fingerprint;
    gtm_free(paths);
}

static struct costs_fleet *find_fleet(const struct costs_table *table, const char *name)
{
    int at = table->intent ? gtm_intent_find(table->intent, GTM_REF_FLEET, name) : -1;
    return at >= 0 && table->fleets[at].prices ? &table->fleets[at] : NULL;
}

static void on_load_done(void *arg)
{
    struct costs_load *load = arg;
    struct gtm_costs *costs = load->costs;
    if (costs)
        costs->load = NULL;
    if (costs && load->table.fleets) {
        struct costs_table old = costs->table;
        costs__cancel(costs);
        costs->table = load->table;
        load->table = old;
        for (size_t i = 0; i < costs->table.intent->fleets_count; i++) {
            const struct costs_fleet *was = find_fleet(&old, costs->table.intent->fleets[i].name);
            if (was)
                costs->table.fleets[i].spending = was->spending;
        }
    }
    table_fini(&load->table);
    gtm_free(load);
}

static void start_load(struct gtm_costs *costs)
{
    struct gtm_intent *intent = costs->host->now->intent;
    bool same = intent == costs->table.intent;
    if (costs->load || !intent || (same && intent->fleets_count == 0))
        return;
    struct costs_load *load = gtm_calloc(1, sizeof(*load));
    if (!load)
        return;
    *load = (struct costs_load){.costs = costs, .same_intent = same};
    load->table = (struct costs_table){.intent = gtm_intent_ref(intent),
                                       .fingerprint = costs->table.fingerprint};
    costs->load = load;
    costs->loaded_ms = gtm_mono_ms(costs->host->common);
    if (gtm_loop_work_sure(costs->host->loop, run_load, on_load_done, load) != GTM_OK)
        on_load_done(load);
}

/* ---- documents ---- */

struct costs_fleet *costs__fleet(struct gtm_costs *costs, size_t fleet)
{
    const char *name = costs->host->now->intent->fleets[fleet].name;
    struct costs_fleet *f = find_fleet(&costs->table, name);
    char key[sizeof(COSTS_KEY_PREFIX) + GTM_NAME_MAX];
    if (!f || !policy_prices_have_mix(f->prices))
        return f;
    snprintf(key, sizeof(key), COSTS_KEY_PREFIX "%s", name);
    gtm_doc_follow(&f->stored, costs->host->store, key);
    return f;
}

const struct gtm_json *costs__plan_region(const struct costs_fleet *f, const char *plan,
                                          const char *region)
{
    const struct gtm_json *at =
        gtm_json_first(gtm_json_get(gtm_json_get(f->stored.json, plan), "regions"));
    while (at && !gtm_json_is(at, "region", region))
        at = gtm_json_next(at);
    return at;
}

static int64_t count_of(const struct gtm_json *pool, const char *key)
{
    int64_t count = gtm_json_i64(pool, key, 0);
    return count > 0 && count <= POLICY_MIX_COUNT_MAX ? count : 0;
}

int64_t costs__instances(const struct gtm_json *site)
{
    int64_t count = 0;
    const struct gtm_json *at = gtm_json_first(gtm_json_get(site, "pools"));
    for (; at; at = gtm_json_next(at))
        count += count_of(at, "reserved") + count_of(at, "on_demand") + count_of(at, "spot");
    return count;
}

/* ---- prices, and what gtm/capacity/fleets asks ---- */

/* Sets `unit` only from a mix, since it otherwise needs a reading. *ret_region is the region's
 * index in the table's configuration, or -1. */
static struct gtm_price price_of(struct gtm_costs *costs, const struct costs_fleet *f,
                                 size_t region, int *ret_region)
{
    struct gtm_price price = {-1, -1, -1, .currency = f ? f->prices->currency : "USD"};
    const char *name = costs->host->now->intent->regions[region].name;
    *ret_region = f ? gtm_intent_region(costs->table.intent, name) : -1;
    if (!f || *ret_region < 0)
        return price;
    const struct gtm_json *site = costs__plan_region(f, "in_force", name);
    double per_hour = gtm_json_num(site, "per_month", -1) / POLICY_MONTH_HOURS;
    int64_t instances = costs__instances(site);
    price.transfer = policy_price_transfer(f->prices, (size_t)*ret_region);
    price.replica = policy_price_replica(f->prices, (size_t)*ret_region);
    price.mixable = policy_prices_have_mix(f->prices);
    if (f->prices->fleet->has_mix && instances > 0 && per_hour >= 0 &&
        gtm_json_num(site, "units", 0) > 0) {
        price.mixed = instances;
        price.replica = per_hour / (double)instances;
        price.unit = per_hour / gtm_json_num(site, "units", 0);
    }
    return price;
}

struct gtm_price gtm_costs_price(struct gtm_costs *costs, size_t fleet, size_t region)
{
    struct gtm_fleet_reading reading;
    int at = -1;
    if (!costs)
        return (struct gtm_price){-1, -1, -1, .currency = "USD"};
    const struct costs_fleet *f = costs__fleet(costs, fleet);
    struct gtm_price price = price_of(costs, f, region, &at);
    if (!f || at < 0 || price.mixed > 0)
        return price;
    bool read = gtm_fleets_read(costs->opts.fleets, fleet, region, &reading);
    double running = read && price.mixable ? costs__running_price(f, (size_t)at, &reading) : -1;
    price.replica = running >= 0 ? running : price.replica;
    price.unit = policy_price_unit(f->prices, (size_t)at, read ? reading.per_replica : -1);
    if (running >= 0 && reading.vcpu > 0 && reading.per_replica > 0) /* both of what runs */
        price.unit = running / reading.per_replica;
    return price;
}

static double get_price(void *ctx, size_t fleet, size_t region)
{
    int at;
    return price_of(ctx, costs__fleet(ctx, fleet), region, &at).replica;
}

static double get_vcpu(void *ctx, size_t fleet, size_t region, const struct gtm_fleet_type *type)
{
    const struct gtm_costs *costs = ctx;
    const struct gtm_intent *intent = costs->host->now->intent;
    const struct costs_fleet *f = find_fleet(&costs->table, intent->fleets[fleet].name);
    int at = f ? gtm_intent_region(costs->table.intent, intent->regions[region].name) : -1;
    return at >= 0 ? policy_type_size(f->prices, (size_t)at, type) : type->vcpu;
}

static int get_mix(void *ctx, size_t fleet, size_t region,
                   struct gtm_act_pool ret[GTM_ACT_POOLS_MAX])
{
    struct gtm_costs *costs = ctx;
    const struct gtm_intent *intent = costs->host->now->intent;
    const struct gtm_fleet *conf = &intent->fleets[fleet];
    const struct costs_fleet *f = costs__fleet(costs, fleet);
    if (costs->table.intent != intent)
        return -1;
    if (!f || !policy_prices_have_mix(f->prices))
        return 0;
    const struct gtm_json *site = costs__plan_region(f, "in_force", intent->regions[region].name);
    const struct gtm_json *at = gtm_json_first(gtm_json_get(site, "pools"));
    int count = 0;
    for (; at && count + POLICY_BUYS <= GTM_ACT_POOLS_MAX; at = gtm_json_next(at)) {
        int64_t n[] = {count_of(at, "reserved") + count_of(at, "on_demand"), count_of(at, "spot")};
        const char *type = gtm_json_str(at, "type", "");
        size_t t = 0;
        while (t < conf->types_count && strcmp(conf->types[t].name, type) != 0)
            t++;
        for (int buy = 0; t < conf->types_count && buy < POLICY_BUYS; buy++) {
            ret[count] = (struct gtm_act_pool){.spot = buy == POLICY_SPOT, .count = n[buy]};
            snprintf(ret[count].type, sizeof(ret[count].type), "%s", type);
            count += n[buy] > 0;
        }
    }
    return site ? count : -1;
}

/* ---- life cycle ---- */

static void destroy(void *self)
{
    struct gtm_costs *costs = self;
    gtm_fleets_set_costs(costs->opts.fleets, &(struct gtm_fleets_costs){0});
    costs__cancel(costs);
    if (costs->load)
        costs->load->costs = NULL;
    gtm_docs_close(&costs->docs);
    table_fini(&costs->table);
    gtm_free(costs);
}

static void on_installed(void *self)
{
    start_load(self);
}

static void on_second(void *self)
{
    struct gtm_costs *costs = self;
    if (!costs->host->now->intent)
        return;
    uint64_t now_ms = gtm_mono_ms(costs->host->common), step_ms = now_ms - costs->stepped_ms;
    bool current = costs->table.intent == costs->host->now->intent;
    costs->stepped_ms = now_ms;
    if (!current || now_ms - costs->loaded_ms >= FILES_MS)
        start_load(costs);
    if (current)
        costs__update_spending(costs, step_ms < STEP_MAX_MS ? step_ms : 1000);
    if (current && gtm_fleets_is_leader(costs->opts.fleets))
        costs__plan(costs);
    else
        costs__cancel(costs);
}

struct gtm_costs *gtm_costs_new(const struct gtm_host *host, const struct gtm_costs_opts *opts)
{
    struct gtm_costs *costs = gtm_calloc(1, sizeof(*costs));
    if (!costs)
        return NULL;
    costs->host = host;
    costs->opts = *opts;
    costs->docs = (struct gtm_docs){.store = host->store, .module = "costs"};
    gtm_fleets_set_costs(opts->fleets,
                         &(struct gtm_fleets_costs){get_price, get_mix, get_vcpu, costs});
    start_load(costs);
    return costs;
}

const struct gtm_module gtm_costs_module = {
    .second = on_second,
    .installed = on_installed,
    .problems = costs__problems,
    .metrics = costs__metrics,
    .stop = destroy,
};
