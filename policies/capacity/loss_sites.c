/* SPDX-License-Identifier: Apache-2.0
 *
 * The sites of the loss table: their figures, where these come from, and what to do. See
 * loss_table_int.h.
 */
#include "policies/capacity/loss_table_int.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define NAMED_MAX 4 /* sites that a remedy names */

void policy__add_figure(struct gtm_json *object, const char *key, double value)
{
    gtm_json_add_figure(object, key,
                        value >= 0 && isfinite(value) ? round(value * 1000) / 1000 : -1);
}

double policy__utilisation(double load, double capacity)
{
    if (load < 0 || capacity < 0)
        return -1;
    return capacity > 0 ? fmin(load / capacity, POLICY_UTILISATION_MAX)
           : load > 0   ? POLICY_UTILISATION_MAX
                        : 0;
}

void policy__add_place(struct gtm_json *object, const struct gtm_intent *intent,
                       const struct policy_site *site)
{
    gtm_json_add_str(object, "pool", intent->pools[site->pool].name);
    gtm_json_add_str(object, "region", intent->regions[site->region].name);
}

bool policy__add_service(struct gtm_json *object, const struct policy_survey *survey,
                         size_t service)
{
    const struct policy_service *s = &survey->all->services[service];
    const struct policy_figures *f = policy_figures_of(survey, service);
    const char *unit = NULL;
    gtm_json_add_str(object, "pool", survey->intent->pools[survey->all->first_pool[service]].name);
    struct gtm_json *pools = gtm_json_add_array(object, "pools");
    for (size_t i = 0; i < s->sites_count; i++) {
        if (i == 0 || s->sites[i].pool != s->sites[i - 1].pool)
            gtm_json_append_str(pools, survey->intent->pools[s->sites[i].pool].name);
        if (f[i].capacity_from == POLICY_CAPACITY_ALIKE)
            unit = f[i].fleet ? "replicas" : "endpoints";
    }
    gtm_json_add_str(object, "unit", unit ? unit : "requests_per_s");
    return !unit;
}

int policy__fit_severity(enum policy_fit fit)
{
    return fit == POLICY_SHORT ? 2 : fit == POLICY_FIT_UNKNOWN;
}

const char *policy__next_step(const struct policy_table_input *in, size_t service, size_t i,
                              char out[POLICY_TABLE_TEXT])
{
    const struct policy_site *site = &in->survey->all->services[service].sites[i];
    const char *pool = in->survey->intent->pools[site->pool].name;
    out[0] = '\0';
    if (site->suspicion != POLICY_PLAUSIBLE)
        return policy_describe_suspect(in->survey, service, i, out, POLICY_TABLE_TEXT);
    if (site->demand < 0 && in->study)
        snprintf(out, POLICY_TABLE_TEXT,
                 "give the load of each region: --load load.csv, with the columns "
                 "region,requests_per_s");
    else if (site->demand < 0)
        snprintf(out, POLICY_TABLE_TEXT,
                 "let a monitor of pool %s read load reports: `load: {requests_per_s: /POINTER, "
                 "load: /POINTER}`, or send them with its heartbeats; or take the load from a "
                 "signal: `capacity: {load: {pool: %s, requests_per_s: SIGNAL}}`",
                 pool, pool);
    else if (site->capacity[POLICY_HOT] < 0)
        snprintf(out, POLICY_TABLE_TEXT,
                 "give each endpoint of pool %s `capacity: {requests_per_s: N}`, or %s", pool,
                 in->study ? "the load file a column capacity or utilisation"
                           : "let it report both requests_per_s and load: then gtm learns it");
    return out;
}

/* ---- fleets ---- */

const struct policy_table_fleet *policy__fleet_at(const struct policy_table_input *in,
                                                  const struct policy_site *site)
{
    for (size_t i = 0; i < in->fleets_count; i++)
        if (in->fleets[i].pool == site->pool && in->fleets[i].region == site->region)
            return &in->fleets[i];
    return NULL;
}

const char *policy__maximum_name(const struct policy_table_fleet *fleet)
{
    return fleet->maximum_name[0] ? fleet->maximum_name : "ceiling";
}

static bool is_maximum_too_low(const struct policy_table_fleet *fleet)
{
    return fleet->maximum >= 0 && fleet->needed > fleet->maximum;
}

static void add_fleet(struct gtm_json *to, const struct policy_table_fleet *fleet,
                      const char *region)
{
    char text[POLICY_TABLE_TEXT], maximum[24] = "unknown", needed[24] = "unknown";
    if (!fleet || !fleet->mode) {
        gtm_json_add_null(to, "fleet");
        return;
    }
    to = gtm_json_add_object(to, "fleet");
    gtm_json_add_str(to, "name", fleet->name);
    gtm_json_add_str(to, "mode", fleet->mode);
    policy__add_figure(to, "ready", (double)fleet->ready);
    policy__add_figure(to, "floor", (double)fleet->minimum);
    policy__add_figure(to, "needed", (double)fleet->needed);
    policy__add_figure(to, "ceiling", (double)fleet->maximum);
    gtm_json_add_bool(to, "ceiling_too_low", is_maximum_too_low(fleet));
    if (fleet->maximum >= 0)
        snprintf(maximum, sizeof(maximum), "%" PRId64, fleet->maximum);
    if (fleet->needed >= 0)
        snprintf(needed, sizeof(needed), "%" PRId64, fleet->needed);
    snprintf(text, sizeof(text), "%s: %s %s, needed %s", region, policy__maximum_name(fleet),
             maximum, needed);
    gtm_json_add_str(to, "text", text);
}

void policy__add_transfer(struct gtm_json *to, const struct policy_table_input *in,
                          const struct policy_loss_row *row,
                          const struct policy_rebalance *rebalance, const double *load,
                          double *scratch)
{
    const struct policy_service *s = &in->survey->all->services[row->service];
    const struct policy_figures *f = policy_figures_of(in->survey, row->service);
    const char *currency = NULL;
    double per_hour = 0;
    for (size_t i = 0; per_hour >= 0 && i < s->sites_count; i++) {
        double own = s->sites[i].demand;
        if (load[i] > 0 && rebalance->overflow[i] > 0) {
            policy_route_demand(s, row->region, rebalance, (int)i, scratch);
            own = scratch[i];
        }
        if (load[i] - fmax(own, 0) <= load[i] * 1e-9)
            continue;
        const struct policy_table_fleet *fleet = policy__fleet_at(in, &s->sites[i]);
        bool priced = fleet && fleet->currency[0] && fleet->transfer >= 0 &&
                      f[i].capacity_from != POLICY_CAPACITY_ALIKE &&
                      (!currency || strcmp(currency, fleet->currency) == 0);
        currency = priced ? fleet->currency : NULL;
        per_hour = priced ? per_hour + (load[i] - fmax(own, 0)) * fleet->transfer : -1;
    }
    if (!currency) {
        gtm_json_add_null(to, "transfer");
        return;
    }
    to = gtm_json_add_object(to, "transfer");
    policy__add_figure(to, "per_hour", per_hour);
    gtm_json_add_str(to, "currency", currency);
}

/* ---- sites ---- */

static const char *describe_source(const struct policy_figures *f, char *out, size_t bytes)
{
    if (f->capacity_from == POLICY_CAPACITY_LEARNED && f->seen_up_to >= 0)
        snprintf(out, bytes, "learned, seen up to %.0f %%", f->seen_up_to * 100);
    else if (f->capacity_from == POLICY_CAPACITY_ALIKE)
        snprintf(out, bytes, "%s taken as alike", f->fleet ? "replicas" : "endpoints");
    else
        snprintf(out, bytes, "%s", policy_capacity_from_names[f->capacity_from]);
    return out;
}

struct gtm_json *policy__sites_json(const struct policy_table_input *in, size_t service)
{
    const struct gtm_intent *intent = in->survey->intent;
    const struct policy_service *s = &in->survey->all->services[service];
    const struct policy_figures *f = policy_figures_of(in->survey, service);
    struct gtm_json *list = gtm_json_array();
    char text[POLICY_TABLE_TEXT];
    for (size_t i = 0; i < s->sites_count; i++, f++) {
        const struct policy_site *site = &s->sites[i];
        struct gtm_json *one = gtm_json_append_object(list);
        policy__add_place(one, intent, site);
        gtm_json_add_bool(one, "serves", site->serves);
        policy__add_figure(one, "demand", site->demand);
        gtm_json_add_str(one, "demand_is", policy_demand_names[f->demand_kind]);
        policy__add_figure(one, "load", f->load);
        policy__add_figure(one, "utilisation",
                           site->serves ? policy__utilisation(f->load, site->capacity[POLICY_HOT])
                                        : -1);
        struct gtm_json *capacity = gtm_json_add_object(one, "capacity");
        for (int tier = 0; tier < POLICY_TIERS; tier++)
            policy__add_figure(capacity, policy_tier_names[tier], site->capacity[tier]);
        gtm_json_add_str(one, "capacity_from", policy_capacity_from_names[f->capacity_from]);
        policy__add_figure(one, "seen_up_to", f->seen_up_to);
        gtm_json_add_str(one, "text", describe_source(f, text, sizeof(text)));
        policy__add_figure(one, "units", f->units);
        gtm_json_add_str(one, "units_are", f->fleet ? "replicas" : "endpoints");
        policy__add_figure(one, "shed", f->overflow / (double)GTM_SHARE_FULL);
        add_fleet(one, policy__fleet_at(in, site), intent->regions[site->region].name);
        gtm_json_add_str(one, "next", *policy__next_step(in, service, i, text) ? text : NULL);
    }
    return list;
}

/* ---- remedies ---- */

/* The minimums are the cheapest counts that cover every loss, so the remedy is to remove what keeps
 * them from serving. */
static void suggest_scaling(const struct policy_table_input *in, const struct policy_loss_row *row,
                            struct gtm_buf *out)
{
    const struct policy_service *s = &in->survey->all->services[row->service];
    const struct policy_table_fleet *dry_run = NULL, *coming = NULL;
    unsigned low = 0;
    for (const struct policy_site *site = s->sites; site < s->sites + s->sites_count; site++) {
        const struct policy_table_fleet *fleet = policy__fleet_at(in, site);
        if (!fleet || !site->serves || site->region == row->region)
            continue;
        if (is_maximum_too_low(fleet) && low++ < NAMED_MAX)
            gtm_buf_addf(out, "%s the %s in %s from %" PRId64 " to %" PRId64,
                         low > 1 ? "," : "raise", policy__maximum_name(fleet),
                         in->survey->intent->regions[site->region].name, fleet->maximum,
                         fleet->needed);
        if (fleet->needed > fleet->ready)
            *(fleet->acts ? &coming : &dry_run) = fleet;
    }
    if (low > NAMED_MAX)
        gtm_buf_addf(out, " and %u more", low - NAMED_MAX);
    if (dry_run)
        gtm_buf_addf(out, "%slet gtm maintain the headroom: gtmctl fleet start %s",
                     low ? "; then " : "", dry_run->name);
    else if (coming && !low)
        gtm_buf_addf(out,
                     "the minimum replicas that cover it do not serve yet: gtmctl fleet why %s",
                     coming->name);
}

static void suggest_capacity(const struct policy_table_input *in, const struct policy_loss_row *row,
                             const double *load, struct gtm_buf *out)
{
    const struct policy_service *s = &in->survey->all->services[row->service];
    const struct policy_figures *f = policy_figures_of(in->survey, row->service);
    unsigned named = 0;
    for (size_t i = 0; i < s->sites_count; i++) {
        double capacity = s->sites[i].capacity[POLICY_WARM];
        double lacks = load[i] / policy_site_limit(&s->sites[i]) - capacity;
        if (capacity < 0 || lacks <= 0 || named++ >= NAMED_MAX)
            continue;
        gtm_buf_adds(out, named > 1 ? ", " : "add ");
        if (f[i].capacity_from == POLICY_CAPACITY_ALIKE)
            gtm_buf_addf(out, "%.0f to the %s", ceil(lacks), f[i].fleet ? "replicas" : "endpoints");
        else
            gtm_buf_addf(out, "%.0f%s", ceil(lacks), named > 1 ? "" : " requests a second");
        gtm_buf_addf(out, " in %s", in->survey->intent->regions[s->sites[i].region].name);
    }
    if (named > NAMED_MAX)
        gtm_buf_addf(out, ", and some in %u more", named - NAMED_MAX);
}

void policy__describe_remedy(const struct policy_table_input *in, const struct policy_loss_row *row,
                             const double *load, struct gtm_buf *out)
{
    suggest_scaling(in, row, out);
    if (out->len == 0)
        suggest_capacity(in, row, load, out);
    if (out->len == 0)
        gtm_buf_adds(out, "add endpoints in another region, or give the policy a backup");
}
