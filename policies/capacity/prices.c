/* SPDX-License-Identifier: Apache-2.0
 *
 * See prices.h.
 */
#include "policies/capacity/prices.h"

#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "gtm/model/intent_later.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define POOL_MAX_DEFAULT  0.20
#define CHURN_MAX_DEFAULT 0.25
#define CPU_MS_MIN        200 /* for the solver; and for each region: */
#define CPU_MS_FEW        120 /* of the first five */
#define CPU_MS_MANY       600
#define SWAPS_TRIED       3 /* of one type in one region */
#define PROPOSALS_MAX     20

static void find_regions(struct policy_prices *prices)
{
    const struct gtm_fleet *fleet = prices->fleet;
    const struct gtm_pool *pool = &prices->intent->pools[fleet->pool];
    bool there[GTM_REGIONS_MAX] = {false};
    for (size_t i = 0; i < fleet->regions_count; i++)
        there[fleet->regions[i]] = true;
    for (size_t e = 0; fleet->regions_count == 0 && e < pool->endpoints_count; e++)
        there[pool->endpoints[e].region] = true;
    for (size_t r = 0; r < prices->intent->regions_count; r++)
        if (there[r])
            prices->regions[prices->regions_count++] = (uint16_t)r;
}

static bool is_fleet_region(void *ctx, const char *region, const char *type)
{
    const struct policy_prices *prices = ctx;
    (void)type;
    for (size_t i = 0; i < prices->regions_count; i++)
        if (!strcasecmp(policy_catalog_region(&prices->intent->regions[prices->regions[i]]),
                        region))
            return true;
    return false;
}

struct policy_prices *policy_prices_new(const struct gtm_intent *intent, size_t fleet)
{
    struct policy_prices *prices = gtm_calloc(1, sizeof(*prices));
    const struct gtm_json *kept = gtm_json_first(gtm_intent_section(intent, "fleets"));
    if (!prices)
        return NULL;
    for (size_t i = 0; i < fleet; i++)
        kept = gtm_json_next(kept);
    prices->intent = intent;
    prices->fleet = &intent->fleets[fleet];
    prices->conf = gtm_json_get(kept, "prices");
    prices->rules = gtm_json_get(kept, "mix");
    prices->currency = gtm_json_str(prices->conf, "currency", "USD");
    prices->catalog = (struct policy_catalog){.wanted = is_fleet_region, .ctx = prices};
    find_regions(prices);
    const char *file = gtm_json_str(prices->conf, "file", NULL);
    const char *slash = file && file[0] != '/' ? strrchr(intent->path, '/') : NULL;
    int dir_len = slash ? (int)(slash - intent->path) + 1 : 0;
    prices->path = file ? gtm_asprintf("%.*s%s", dir_len, intent->path, file) : NULL;
    if (!file || prices->path)
        return prices;
    gtm_free(prices);
    return NULL;
}

void policy_prices_free(struct policy_prices *prices)
{
    if (!prices)
        return;
    policy_catalog_fini(&prices->catalog);
    gtm_free(prices->path);
    gtm_free(prices);
}

int policy_prices_read_catalog(struct policy_prices *prices, const char *text, size_t len,
                               struct gtm_error *err)
{
    policy_catalog_fini(&prices->catalog);
    return policy_catalog_read(&prices->catalog, prices->path, text, len, err);
}

/* ---- single prices ---- */

static const struct gtm_json *region_member(const struct policy_prices *prices,
                                            const struct gtm_json *object, const char *key,
                                            size_t region)
{
    return gtm_json_get(gtm_json_get(object, key), prices->intent->regions[region].name);
}

static double configured_price(const struct policy_prices *prices, size_t region, const char *key)
{
    return gtm_json_num(region_member(prices, prices->conf, "in", region), key,
                        gtm_json_num(prices->conf, key, -1));
}

static const struct policy_catalog_row *region_rows(const struct policy_prices *prices,
                                                    size_t region, size_t *ret_count)
{
    return policy_catalog_rows(&prices->catalog,
                               policy_catalog_region(&prices->intent->regions[region]), ret_count);
}

static int by_type(const void *type, const void *row)
{
    return strcmp(type, ((const struct policy_catalog_row *)row)->type);
}

static const struct policy_catalog_row *find_row(const struct policy_prices *prices, size_t region,
                                                 const char *type)
{
    size_t count = 0;
    const struct policy_catalog_row *rows = region_rows(prices, region, &count);
    return rows ? bsearch(type, rows, count, sizeof(*rows), by_type) : NULL;
}

static double row_figure(const struct policy_catalog_row *row, enum policy_catalog_figure f)
{
    return row ? row->figure[f] : -1;
}

double policy_type_size(const struct policy_prices *prices, size_t region,
                        const struct gtm_fleet_type *type)
{
    if (type->units > 0 || type->vcpu > 0)
        return type->units > 0 ? type->units : type->vcpu;
    double vcpu = row_figure(find_row(prices, region, type->name), POLICY_CATALOG_VCPU);
    return vcpu > 0 ? vcpu : prices->fleet->types_count == 1 ? 1 : -1;
}

static const struct gtm_fleet_type *smallest_type(const struct policy_prices *prices, size_t region)
{
    const struct gtm_fleet_type *smallest = NULL;
    double least = HUGE_VAL;
    for (size_t t = 0; t < prices->fleet->types_count; t++) {
        double size = policy_type_size(prices, region, &prices->fleet->types[t]);
        if (size > 0 && size < least) {
            smallest = &prices->fleet->types[t];
            least = size;
        }
    }
    return smallest;
}

double policy_price_replica(const struct policy_prices *prices, size_t region)
{
    const struct gtm_fleet_type *type = smallest_type(prices, region);
    double price = configured_price(prices, region, "replica");
    return price < 0 && type
               ? row_figure(find_row(prices, region, type->name), POLICY_CATALOG_ON_DEMAND)
               : price;
}

double policy_price_unit(const struct policy_prices *prices, size_t region, double per_replica)
{
    double stated = gtm_fleet_smallest_units(prices->fleet);
    double price = policy_price_replica(prices, region), units = stated > 0 ? stated : per_replica;
    return price >= 0 && units > 0 ? price / units : -1;
}

double policy_price_transfer(const struct policy_prices *prices, size_t region)
{
    double per_gb = configured_price(prices, region, "transfer_per_gb");
    double bytes = gtm_json_num(prices->conf, "bytes_per_request", -1);
    return per_gb >= 0 && bytes >= 0 ? per_gb * bytes * 3600 / 1e9 : -1;
}

static int64_t owned_count(const struct policy_prices *prices, size_t region, const char *type)
{
    return gtm_json_i64(region_member(prices, prices->rules, "owned", region), type, 0);
}

double policy_price_pool(const struct policy_prices *prices, size_t region, const char *type,
                         enum policy_buy buy, int64_t count)
{
    double price = row_figure(find_row(prices, region, type),
                              buy == POLICY_SPOT ? POLICY_CATALOG_SPOT : POLICY_CATALOG_ON_DEMAND);
    count -= buy == POLICY_SPOT ? 0 : owned_count(prices, region, type);
    return count <= 0 ? 0 : price < 0 ? -1 : price * (double)count;
}

double policy_price_owned(const struct policy_prices *prices, size_t region)
{
    double sum = 0;
    for (size_t t = 0; t < prices->fleet->types_count; t++) {
        const char *type = prices->fleet->types[t].name;
        sum += (double)owned_count(prices, region, type) *
               fmax(row_figure(find_row(prices, region, type), POLICY_CATALOG_RESERVED), 0);
    }
    return sum;
}

/* ---- the problem ---- */

bool policy_prices_have_mix(const struct policy_prices *prices)
{
    return prices->path && prices->fleet->types_count > 0;
}

static int64_t to_millionths(double price)
{
    return price > 0 ? llround(fmin(price * POLICY_MIX_MILLION, 1e15)) : 0;
}

/* Rounded to the safe side, but not for what is only noise of binary fractions. */
static int64_t round_down(double value)
{
    return (int64_t)floor(value * (1 + 1e-13));
}

static int64_t round_up(double value)
{
    return (int64_t)ceil(value * (1 - 1e-13));
}

static void make_offer(const struct policy_prices *prices, const struct policy_catalog_row *row,
                       double units, double vcpu, struct policy_offer *ret)
{
    double interrupted_max = 100 * gtm_json_num(prices->rules, "spot_interrupted_max", 1);
    *ret = (struct policy_offer){
        .units = round_down(units),
        .vcpu = round_up(1000 * fmax(vcpu > 0 ? vcpu : row_figure(row, POLICY_CATALOG_VCPU), 0)),
        .price = {to_millionths(row_figure(row, POLICY_CATALOG_ON_DEMAND)),
                  to_millionths(row_figure(row, POLICY_CATALOG_SPOT))},
        .most = {POLICY_MIX_ANY, POLICY_MIX_ANY},
        .owned_price = to_millionths(row_figure(row, POLICY_CATALOG_RESERVED))};
    if (row_figure(row, POLICY_CATALOG_INTERRUPTED) > interrupted_max + 1e-9)
        ret->price[POLICY_SPOT] = 0;
}

static bool comes_before(const struct policy_offer *a, const struct policy_offer *b, int buy)
{
    if ((a->owned > 0) != (b->owned > 0))
        return a->owned > 0;
    if (!a->price[buy] || !b->price[buy])
        return a->price[buy] > b->price[buy];
    int64_t order = a->price[buy] * b->units - b->price[buy] * a->units;
    return order ? order < 0 : a->units < b->units;
}

/* In turn the cheapest unit on demand and on spot; they stay in the order of the configuration. */
static void choose_offers(const struct policy_offer *all, size_t count, bool spot,
                          struct policy_mix_site *site)
{
    bool chosen[1000] = {false};
    for (size_t turn = 0; turn < count && turn < POLICY_MIX_OFFERS_MAX; turn++) {
        size_t best = count;
        for (size_t t = 0; t < count; t++)
            if (!chosen[t] &&
                (best == count || comes_before(&all[t], &all[best], spot && turn % 2)))
                best = t;
        chosen[best] = true;
    }
    for (size_t t = 0; t < count; t++)
        if (chosen[t])
            site->offers[site->count++] = all[t];
}

static int check_owned(const struct policy_prices *prices, size_t region, struct gtm_error *err)
{
    const struct gtm_json *at =
        gtm_json_first(region_member(prices, prices->rules, "owned", region));
    int64_t all = 0;
    for (; at; at = gtm_json_next(at)) {
        size_t t = 0;
        while (t < prices->fleet->types_count &&
               strcmp(prices->fleet->types[t].name, gtm_json_key(at)) != 0)
            t++;
        if (t == prices->fleet->types_count)
            return gtm_error_set(err, GTM_EINVAL, "mix.owned names %.63s, which is not in `types`",
                                 gtm_json_key(at));
        all += gtm_json_as_i64(at, 0);
    }
    return all <= POLICY_MIX_COUNT_MAX
               ? GTM_OK
               : gtm_error_set(err, GTM_EINVAL, "more than %d are owned", POLICY_MIX_COUNT_MAX);
}

/* `scale` turns policy_type_size into the units of the mix. */
static int make_offers(const struct policy_prices *prices, size_t region, double scale,
                       const struct policy_mix *mix, struct policy_mix_site *site,
                       struct gtm_error *err)
{
    const struct gtm_fleet *fleet = prices->fleet;
    struct policy_offer *all = gtm_calloc(fleet->types_count + 1, sizeof(*all));
    size_t count = 0;
    int rc = all ? check_owned(prices, region, err) : gtm_error_set(err, GTM_ENOMEM, "no memory");
    for (size_t t = 0; all && t < fleet->types_count && count < 1000 && rc == GTM_OK; t++) {
        const struct gtm_fleet_type *type = &fleet->types[t];
        struct policy_offer *o = &all[count];
        double size = policy_type_size(prices, region, type);
        make_offer(prices, find_row(prices, region, type->name), size * scale, type->vcpu, o);
        snprintf(o->type, sizeof(o->type), "%s", type->name);
        o->owned = owned_count(prices, region, type->name);
        if (o->units == 0 || (!o->price[POLICY_STEADY] && !o->price[POLICY_SPOT] && !o->owned))
            continue;
        count++;
        if (size < 0)
            rc = gtm_error_set(err, GTM_EINVAL,
                               "the catalogue lacks the vCPUs of %s, by which gtm compares the "
                               "types: give that type `vcpu`",
                               type->name);
        else if (o->vcpu == 0 && (site->quota[POLICY_STEADY] >= 0 || site->quota[POLICY_SPOT] >= 0))
            rc = gtm_error_set(err, GTM_EINVAL, "a quota needs the `vcpu` of %s", type->name);
    }
    if (rc == GTM_OK && count == 0)
        rc = gtm_error_set(err, GTM_EINVAL,
                           "the catalogue has none of the scaling target's types in '%s'; set the "
                           "region's `cloud` to what the price list calls it, and import it again",
                           policy_catalog_region(&prices->intent->regions[region]));
    if (all && rc == GTM_OK)
        choose_offers(all, count, mix->spot_max > 0, site);
    gtm_free(all);
    return rc;
}

static void make_rules(const struct policy_prices *prices, double budget_used,
                       struct policy_mix *mix)
{
    const struct gtm_capacity_conf *conf = &prices->intent->capacity;
    double steady = gtm_json_num(prices->rules, "on_demand_min", -1);
    double spot = gtm_json_num(prices->rules, "spot_max", steady < 0 ? 0 : 1);
    int64_t sites = (int64_t)prices->regions_count, few = sites < 5 ? sites : 5;
    mix->buffer = round_up(conf->buffer * POLICY_MIX_WHOLE);
    mix->margin = round_up(conf->margin * POLICY_MIX_WHOLE);
    mix->hot_share = round_up(conf->hot_share * POLICY_MIX_WHOLE);
    /* A fleet in one region leaves its loss to other fleets, which minimums.h accounts for. */
    mix->survive = gtm_intent_survives(prices->intent) && sites > 1 ? POLICY_MIX_WHOLE : 0;
    mix->spot_max = round_down(fmin(spot, 1 - steady) * POLICY_MIX_WHOLE);
    mix->pool_max = round_down(gtm_json_num(prices->rules, "spot_pool_max", POOL_MAX_DEFAULT) *
                               POLICY_MIX_WHOLE);
    mix->churn_max =
        round_down(gtm_json_num(prices->rules, "churn_max", CHURN_MAX_DEFAULT) * POLICY_MIX_WHOLE);
    mix->budget = conf->has_budget
                      ? to_millionths((conf->budget_per_month - budget_used) / POLICY_MONTH_HOURS)
                      : POLICY_MIX_ANY;
    mix->cpu_ms = CPU_MS_MIN + CPU_MS_FEW * few + CPU_MS_MANY * (sites - few);
}

/* Finds what one of policy_type_size serves in each region, and the scale of the mix. A learned
 * figure keeps two digits, so that its noise does not make a new problem for the solver. */
static int find_sizes(const struct policy_prices *prices, const double *per_vcpu,
                      double *ret_serves, struct policy_mix *mix, struct gtm_error *err)
{
    const struct gtm_fleet *fleet = prices->fleet;
    double largest = 0;
    for (size_t r = 0; r < mix->count; r++) {
        double serves = !gtm_fleet_learns_types(fleet) ? 1 : per_vcpu ? per_vcpu[r] : -1;
        if (!(serves > 0))
            return gtm_error_set(
                err, GTM_EINVAL,
                "the size of the types in %s is not known: gtmd learns it from the "
                "requests, the utilisation and the types that the provider "
                "reports as running; otherwise give each type `units`",
                prices->intent->regions[prices->regions[r]].name);
        double digit = pow(10, floor(log10(serves) + 1e-3) - 1);
        ret_serves[r] = gtm_fleet_learns_types(fleet) ? floor(serves / digit + 0.1) * digit : 1;
        for (size_t t = 0; t < fleet->types_count; t++)
            largest = fmax(largest, ret_serves[r] * policy_type_size(prices, prices->regions[r],
                                                                     &fleet->types[t]));
    }
    mix->scale = largest > 0 ? pow(10, floor(log10(POLICY_MIX_UNITS_MAX / largest) - 1e-9)) : 1;
    return GTM_OK;
}

/* A lost region's users spread over the headroom of the others, so each unit of headroom takes its
 * part of every loss. Returns the share of the time for which it is in use. */
static double headroom_use(const struct policy_mix *mix, const double *demand)
{
    double all = 0, headroom = 0;
    for (size_t r = 0; r < mix->count; r++) {
        all += demand[r];
        headroom = fmax(headroom, demand[r]);
    }
    headroom = fmax(headroom, all * (double)mix->buffer / POLICY_MIX_WHOLE);
    return mix->survive && headroom > 0
               ? POLICY_LOST_HOURS / (12 * POLICY_MONTH_HOURS) * all / headroom
               : 0;
}

int policy_mix_make(const struct policy_prices *prices, const double *demand,
                    const double *per_vcpu, double budget_used, struct policy_mix *ret,
                    struct gtm_error *err)
{
    double serves[POLICY_MIX_SITES_MAX] = {0};
    memset(ret, 0, sizeof(*ret));
    if (prices->regions_count == 0 || prices->regions_count > POLICY_MIX_SITES_MAX ||
        !policy_prices_have_mix(prices))
        return gtm_error_set(err, GTM_EINVAL,
                             "a mix needs `types`, `prices.file` and 1 to %d regions",
                             POLICY_MIX_SITES_MAX);
    ret->count = prices->regions_count;
    make_rules(prices, budget_used, ret);
    int rc = find_sizes(prices, per_vcpu, serves, ret, err);
    if (rc != GTM_OK)
        return rc;
    double busy = headroom_use(ret, demand);
    for (size_t r = 0; r < ret->count; r++) {
        struct policy_mix_site *site = &ret->sites[r];
        size_t region = prices->regions[r];
        const struct gtm_json *quota = region_member(prices, prices->rules, "quotas", region);
        snprintf(site->region, sizeof(site->region), "%s", prices->intent->regions[region].name);
        site->most = POLICY_MIX_ANY;
        for (int b = 0; b < POLICY_BUYS; b++) {
            int64_t vcpu = gtm_json_i64(quota, b == POLICY_SPOT ? "spot_vcpu" : "vcpu", -1);
            site->quota[b] = vcpu < 0 ? POLICY_MIX_ANY : vcpu * 1000;
        }
        site->room_price = to_millionths(policy_price_transfer(prices, region) * busy *
                                         POLICY_MIX_MILLION / ret->scale);
        if (demand[r] >= 0 && demand[r] * ret->scale <= (double)POLICY_MIX_DEMAND_MAX)
            site->demand = round_up(demand[r] * ret->scale);
        else
            rc = gtm_error_set(err, GTM_EINVAL, "its demand is %s",
                               demand[r] >= 0 ? "more than instances can carry" : "unknown");
        if (rc == GTM_OK)
            rc = make_offers(prices, region, serves[r] * ret->scale, ret, site, err);
        if (rc != GTM_OK) {
            gtm_error_wrap(err, "%s", site->region);
            return rc;
        }
    }
    return GTM_OK;
}

int policy_prices_check(const struct policy_prices *prices, struct gtm_error *err)
{
    static const double none[POLICY_MIX_SITES_MAX];
    if (!policy_prices_have_mix(prices))
        return prices->path && !gtm_json_get(prices->conf, "replica") &&
                       !gtm_json_get(prices->conf, "in")
                   ? gtm_error_set(err, GTM_EINVAL,
                                   "a catalogue prices `types`, and it has none; for replicas give "
                                   "prices.replica")
                   : GTM_OK;
    double per_vcpu[POLICY_MIX_SITES_MAX];
    for (size_t r = 0; r < POLICY_MIX_SITES_MAX; r++)
        per_vcpu[r] = 1;
    struct policy_mix *mix = gtm_malloc(sizeof(*mix));
    int rc = mix ? policy_mix_make(prices, none, per_vcpu, 0, mix, err)
                 : gtm_error_set(err, GTM_ENOMEM, "no memory");
    gtm_free(mix);
    return rc;
}

/* ---- the report ---- */

/* Plans that give up an objective come last, whatever they would save. */
static void add_relaxed_plans(const struct policy_mix *mix, const struct policy_mix_answer *answer,
                              struct gtm_json *out)
{
    double rank[POLICY_MIX_RELAXED_MAX];
    for (size_t i = 0; i < answer->relaxed_count; i++)
        rank[i] =
            log1p((double)policy_mix_cost(mix, &answer->relaxed[i])) +
            (policy_mix_check(mix, &answer->relaxed[i], NULL) & POLICY_MIX_OBJECTIVES ? 100 : 0);
    for (size_t n = 0; n < answer->relaxed_count; n++) {
        struct gtm_json *way = gtm_json_append_object(out);
        struct gtm_buf text = {0};
        size_t best = 0;
        for (size_t i = 1; i < answer->relaxed_count; i++)
            best = rank[i] < rank[best] ? i : best;
        rank[best] = HUGE_VAL;
        unsigned broken = policy_mix_check(mix, &answer->relaxed[best], &text);
        gtm_json_add_str(way, "text", text.data);
        gtm_json_add_num(way, "per_month",
                         policy_mix_per_month(policy_mix_cost(mix, &answer->relaxed[best])));
        gtm_json_add_bool(way, "keeps_promises", (broken & POLICY_MIX_OBJECTIVES) == 0);
        gtm_buf_fini(&text);
    }
}

static bool is_listed(const struct gtm_fleet *fleet, const char *type)
{
    for (size_t t = 0; t < fleet->types_count; t++)
        if (strcmp(fleet->types[t].name, type) == 0)
            return true;
    return false;
}

/* As EC2 names them (t3.large). Their price buys only a part of each processor. */
static bool is_burstable(const char *type)
{
    return type[0] == 't' && type[1] >= '0' && type[1] <= '9';
}

/* Finds the few types of the catalogue that would best replace `units` of `old`. They have its
 * architecture and as much memory per vCPU, and are assumed to serve as much per vCPU. */
static size_t find_swaps(const struct policy_prices *prices, size_t region,
                         const struct policy_offer *old, int64_t units,
                         struct policy_offer ret[SWAPS_TRIED])
{
    const struct policy_catalog_row *was = find_row(prices, region, old->type);
    double vcpu = row_figure(was, POLICY_CATALOG_VCPU),
           gib = row_figure(was, POLICY_CATALOG_MEMORY_GIB);
    double costs[SWAPS_TRIED];
    size_t count = 0, found = 0;
    const struct policy_catalog_row *row = region_rows(prices, region, &count);
    for (; was && vcpu > 0 && gib > 0 && count > 0; row++, count--) {
        double times = row->figure[POLICY_CATALOG_VCPU] / vcpu, size = (double)old->units * times;
        double cost = row->figure[POLICY_CATALOG_ON_DEMAND] * ((double)units / size + 2);
        if (size < 1 || size > POLICY_MIX_UNITS_MAX || cost <= 0 ||
            strcmp(row->arch, was->arch) != 0 ||
            row->figure[POLICY_CATALOG_MEMORY_GIB] < gib * times * 0.999 ||
            (found == SWAPS_TRIED && cost >= costs[found - 1]) ||
            is_burstable(row->type) != is_burstable(old->type) ||
            is_listed(prices->fleet, row->type))
            continue;
        size_t at = found < SWAPS_TRIED ? found++ : found - 1;
        for (; at > 0 && costs[at - 1] > cost; at--) {
            costs[at] = costs[at - 1];
            ret[at] = ret[at - 1];
        }
        costs[at] = cost;
        make_offer(prices, row, size, 0, &ret[at]);
        memcpy(ret[at].type, row->type, sizeof(ret[at].type));
    }
    return found;
}

static void propose_swap(const struct policy_prices *prices, struct policy_mix *mix,
                         const struct policy_mix_plan *plan, size_t r, size_t t,
                         struct gtm_json *out)
{
    const struct policy_offer *old = &mix->sites[r].offers[t], *best = NULL;
    struct policy_offer swaps[SWAPS_TRIED];
    int64_t units = (plan->at[r].n[t][0] + plan->at[r].n[t][1]) * old->units, most = 0;
    size_t count = units > 0 ? find_swaps(prices, prices->regions[r], old, units, swaps) : 0;
    for (size_t i = 0; i < count; i++) {
        int64_t saves = policy_mix_swap_saving(mix, plan, r, t, &swaps[i]);
        best = saves > most ? &swaps[i] : best;
        most = saves > most ? saves : most;
    }
    if (!best)
        return;
    char text[POLICY_MIX_TEXT];
    struct gtm_json *one = gtm_json_append_object(out);
    snprintf(text, sizeof(text),
             "%s: %s in place of %s saves %.0f %s a month, if one serves %g; try it, and add it to "
             "`types`",
             mix->sites[r].region, best->type, old->type, policy_mix_per_month(most),
             prices->currency, (double)best->units / mix->scale);
    gtm_json_add_str(one, "region", mix->sites[r].region);
    gtm_json_add_str(one, "from", old->type);
    gtm_json_add_str(one, "to", best->type);
    gtm_json_add_num(one, "saves_per_month", policy_mix_per_month(most));
    gtm_json_add_str(one, "text", text);
}

static struct gtm_json *cheapest_json(const struct policy_mix *mix,
                                      const struct policy_mix_answer *answer, bool by_solver)
{
    struct gtm_json *plan = policy_mix_plan_json(mix, &answer->plan);
    int64_t above = policy_mix_score(mix, &answer->plan) - answer->bound;
    gtm_json_add_str(plan, "by", by_solver ? "solver" : "greedy");
    if (answer->bound > 0 || (answer->bound == 0 && above == 0)) {
        gtm_json_add_num(plan, "bound_per_month",
                         policy_mix_per_month(policy_mix_cost(mix, &answer->plan) - above));
        gtm_json_add_num(plan, "gap",
                         ceil(1e4 * (double)above / fmax((double)answer->bound, 1)) / 1e4);
    } else {
        gtm_json_add_null(plan, "bound_per_month");
        gtm_json_add_null(plan, "gap");
    }
    gtm_json_add_num(plan, "cpu_s", (double)answer->cpu_ms / 1000);
    return plan;
}

void policy_mix_report(const struct policy_prices *prices, struct policy_mix *mix,
                       const struct policy_mix_answer *answer, bool by_solver, struct gtm_json *out)
{
    if (answer->found)
        gtm_json_add(out, "cheapest", cheapest_json(mix, answer, by_solver));
    else
        gtm_json_add_null(out, "cheapest");
    gtm_json_add_bool(out, "impossible", !answer->found && answer->proven);
    add_relaxed_plans(mix, answer, gtm_json_add_array(out, "ways_out"));
    struct gtm_json *proposals = gtm_json_add_array(out, "proposals");
    for (size_t r = 0; answer->found && r < mix->count; r++)
        for (size_t t = 0; t < mix->sites[r].count && gtm_json_count(proposals) < PROPOSALS_MAX;
             t++)
            propose_swap(prices, mix, &answer->plan, r, t, proposals);
}
