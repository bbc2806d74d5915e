/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl capacity, capacity simulate and capacity promise (recovery objectives). The answer comes
 * from gtmd, or is computed here from files by the same functions.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/capacity/mix_file.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/check_prices.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "policies/capacity/objectives.h"

#include <stdio.h>

/* ---- from files ---- */

/* Files know a fleet's sizes, prices and scaling.max; nothing of what runs. */
static int add_fleet(const struct policy_prices *prices, struct policy_table_fleet **list,
                     size_t *count)
{
    const struct gtm_fleet *fleet = prices->fleet;
    struct policy_table_fleet *all =
        gtm_realloc(*list, (*count + prices->regions_count + 1) * sizeof(*all));
    double smallest = gtm_fleet_smallest_units(fleet);

    if (all == NULL)
        return GTM_ENOMEM;
    *list = all;
    for (size_t i = 0; i < prices->regions_count; i++) {
        struct policy_table_fleet *to = &all[(*count)++];
        *to = (struct policy_table_fleet){
            .pool = fleet->pool,
            .region = prices->regions[i],
            .name = fleet->name,
            .ready = -1,
            .minimum = -1,
            .needed = -1,
            .maximum = fleet->has_scaling ? (int64_t)fleet->scaling.max : -1,
            .maximum_name = "scaling maximum",
            .price = policy_price_replica(prices, prices->regions[i]),
            .transfer = policy_price_transfer(prices, prices->regions[i]),
            .per_replica = smallest,
            .mixable = policy_prices_have_mix(prices),
            .warm = -1};
        if (to->price >= 0 || to->transfer >= 0)
            snprintf(to->currency, sizeof(to->currency), "%s", prices->currency);
    }
    return GTM_OK;
}

/* The size and price of a replica, as measured and as in the fleet's mix. sites: of this fleet. */
static void size_fleet(const struct policy_prices *prices, struct policy_study *study,
                       struct policy_table_fleet *sites)
{
    struct gtm_error err = {0}; /* unused: `fleet mix` says why there is no mix */
    struct ctl_mix *o = prices->fleet->has_mix ? ctl_mix_new(prices, study, &err) : NULL;

    ctl_hint_measured(prices, study);
    for (size_t r = 0; r < prices->regions_count; r++) {
        struct policy_table_fleet *to = &sites[r];
        struct policy_mix_sums sums;
        to->per_replica *= policy_measured_share(policy_study_survey(study), to->pool, to->region);
        if (o == NULL || !o->answer.found)
            continue;
        policy_mix_sum(&o->mix, r, &o->answer.plan.at[r], &sums);
        int64_t money = sums.bought + sums.transfer + policy_mix_committed(&o->mix.sites[r]);
        to->mixed = sums.instances;
        to->per_replica = (double)sums.units / o->mix.scale / (double)sums.instances;
        to->price = (double)money / POLICY_MIX_MILLION / (double)sums.instances;
        to->series_per_month = o->series.per_month / (double)o->mix.count;
        snprintf(to->currency, sizeof(to->currency), "%s", prices->currency);
    }
    gtm_free(o);
}

/* Without its catalogue a fleet is shown in replicas. GTM_ENOMEM. */
static int read_fleets(const struct policy_table_input *input, bool catalogues,
                       struct policy_table_fleet **ret, size_t *ret_count)
{
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32];
    const struct gtm_intent *intent = input->survey->intent;
    const int32_t *service = input->survey->all->of_pool;
    int rc = GTM_OK;

    for (size_t f = 0; rc == GTM_OK && f < intent->fleets_count; f++) {
        struct policy_prices *prices = policy_prices_new(intent, f);
        struct gtm_error err = {0};
        if (prices != NULL && catalogues && ctl_read_catalog(prices, &err) != GTM_OK)
            ctl_hint("the price catalogue of scaling target %s is ignored: %s", prices->fleet->name,
                     gtm_error_format(&err, why, sizeof(why)));
        rc = prices != NULL ? add_fleet(prices, ret, ret_count) : GTM_ENOMEM;
        if (rc == GTM_OK && catalogues &&
            (input->pool < 0 || service[input->pool] == service[prices->fleet->pool]))
            size_fleet(prices, input->study, *ret + *ret_count - prices->regions_count);
        policy_prices_free(prices);
    }
    return rc;
}

static int compute_item(const struct ctl *ctl, bool objectives, const struct gtm_intent *intent,
                        struct gtm_json **ret_root)
{
    struct policy_table_input input = {.pool = -1, .limit = (size_t)ctl->limit};
    struct policy_scenario scenario = {0};
    struct policy_load *load = NULL;
    struct gtm_error err = {0};

    if (ctl->pool != NULL && (input.pool = gtm_intent_pool(intent, ctl->pool)) < 0)
        return ctl_fail(CTL_NOT_FOUND, "there is no pool '%s'", ctl->pool);
    if (ctl->region != NULL &&
        policy_scenario_parse(intent, ctl->region, ctl->from, &scenario, &err)) {
        ctl_error("%s", err.text);
        return err.code == GTM_ENOTFOUND ? CTL_NOT_FOUND : CTL_USAGE;
    }
    if (ctl->load != NULL && (load = ctl_read_load_by_site(intent, input.pool, ctl->load)) == NULL)
        return CTL_FAILED;
    struct gtm_json *item = NULL;
    input.study = policy_study_new(intent, load);
    input.survey = input.study != NULL ? policy_study_survey(input.study) : NULL;
    struct policy_table_fleet *fleets = NULL;
    if (input.study != NULL &&
        read_fleets(&input, objectives, &fleets, &input.fleets_count) == GTM_OK) {
        input.fleets = fleets;
        item = objectives           ? policy_objectives_json(&input, NULL)
               : scenario.count > 0 ? policy_simulate_loss(&input, &scenario)
                                    : policy_loss_table_json(&input);
    }
    gtm_free(fleets);
    policy_study_free(input.study);
    policy_load_free(load);
    if (item == NULL)
        return ctl_out_of_memory();
    *ret_root = ctl_envelope(objectives           ? "CapacityPromise"
                             : scenario.count > 0 ? "CapacitySimulation"
                                                  : "Capacity",
                             NULL);
    gtm_json_add(*ret_root, "item", item);
    return CTL_OK;
}

static int from_files(const struct ctl *ctl, bool objectives, struct gtm_json **ret_root)
{
    struct gtm_intent *intent = NULL;
    int rc = ctl_read_intent_for_load(ctl, &intent);

    if (rc == CTL_OK)
        rc = compute_item(ctl, objectives, intent, ret_root);
    gtm_intent_unref(intent);
    return rc;
}

/* ---- from gtmd ---- */

static int from_gtmd(struct ctl *ctl, bool objectives, struct gtm_json **ret_root)
{
    char *path = ctl_path(objectives            ? "/api/v1/capacity/promise"
                          : ctl->region == NULL ? "/api/v1/capacity"
                                                : "/api/v1/capacity/simulate");

    path =
        ctl_query_number(path, "limit", ctl->limit ? (int64_t)ctl->limit : POLICY_TABLE_SERVICES);
    if (ctl->region != NULL)
        path = ctl_query(ctl_query(path, "lose", ctl->region), "from",
                         ctl->from != NULL ? ctl->from : "now");
    int rc = ctl_get(ctl, ctl_query(path, "pool", ctl->pool), ret_root);
    if (rc == CTL_UNREACHABLE)
        ctl_hint("this command also works without gtmd: add --file cluster.yaml");
    return rc;
}

int ctl_fetch_capacity(struct ctl *ctl, struct gtm_json **ret_root)
{
    const char *verb = ctl->command->verb != NULL ? ctl->command->verb : "";
    bool objectives = strcmp(verb, "promise") == 0;

    if (strcmp(verb, "simulate") == 0 && ctl->region == NULL)
        return ctl_fail(CTL_USAGE,
                        "which region? for example: gtmctl capacity simulate --lose us-east");
    return ctl->file != NULL || ctl->load != NULL ? from_files(ctl, objectives, ret_root)
                                                  : from_gtmd(ctl, objectives, ret_root);
}

int ctl_capacity_status(const struct ctl *ctl, const struct gtm_json *item)
{
    return ctl->exit_code && !ctl_has(item, "fit", "fits") ? CTL_DEGRADED : CTL_OK;
}
