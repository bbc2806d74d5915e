/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of a fleet's prices and mix, which policies/capacity/prices.h reads from the kept
 * JSON. See gtm/model/schema/schema.h.
 */
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

#define BY_REGION(name, element, text)                                                        \
    {                                                                                         \
        .key = name, .doc = text, .type = GTM_T_MAP, .ref = GTM_REF_REGION, .item = &element, \
        .max = GTM_REGIONS_MAX                                                                \
    }

static const struct gtm_field region_price_fields[] = {
    NUMBER("replica", 0, 1e-6, 1e5, "what one replica costs per hour in this region"),
    NUMBER("transfer_per_gb", 0, 0, 1e5,
           "what this region pays per gigabyte that it sends to another region"),
};
static const struct gtm_table region_price_table = {.title = "prices of a region",
                                                    GTM_FIELDS(region_price_fields)};
static const struct gtm_field region_price_item = OBJECT_ITEM(region_price_table);

static void check_prices(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    if (!gtm_yaml_get(node, "file") && !gtm_yaml_get(node, "replica") && !gtm_yaml_get(node, "in"))
        gtm_parse_error(p, node, "prices needs 'replica' (what one costs an hour) or 'file'");
}

static const struct gtm_field price_fields[] = {
    NUMBER("replica", 0, 1e-6, 1e5, "what one replica costs per hour"),
    FORM("file", 0, gtm_form_path,
         "the catalogue with prices by region and type, from gtmctl fleet catalog import"),
    TEXT("currency", 0, 8,
         "the currency of all these prices and of the budget; gtm never converts it (default USD)"),
    NUMBER("transfer_per_gb", 0, 0, 1e5,
           "what a gigabyte costs that is sent from one region to another"),
    NUMBER("bytes_per_request", 0, 0, 1e12,
           "the bytes that pass between regions for each request that is served outside its own "
           "region"),
    BY_REGION("in", region_price_item, "the prices that differ by region"),
};
const struct gtm_table gtm_price_table = {
    .title = "prices", GTM_FIELDS(price_fields), .check = check_prices};

static const struct gtm_field count_item = {.type = GTM_T_UINT, .max = 1e6};
static const struct gtm_field owned_item = {.type = GTM_T_MAP, .item = &count_item, .max = 1000};

static const struct gtm_field quota_fields[] = {
    UINT("vcpu", 0, 0, 1e9, NULL, "the vCPU quota for reserved and on-demand instances"),
    UINT("spot_vcpu", 0, 0, 1e9, NULL, "the vCPU quota for spot instances"),
};
static const struct gtm_table quota_table = {.title = "quota", GTM_FIELDS(quota_fields)};
static const struct gtm_field quota_item = OBJECT_ITEM(quota_table);

static const struct gtm_field mix_fields[] = {
    RATIO("spot_max", 0, 1,
          "the largest share of spot instances (default: none, or what on_demand_min leaves)"),
    RATIO("spot_pool_max", 0, 1, "the largest share in one spot pool (default 20%)"),
    RATIO("spot_interrupted_max", 0, 1,
          "use no spot pool that loses more than this share of its instances per month, according "
          "to the catalogue"),
    RATIO("on_demand_min", 0, 1, "the smallest share of reserved or on-demand instances"),
    RATIO("churn_max", 0, 1, "one change replaces at most this share of a region (default 25%)"),
    BY_REGION("owned", owned_item, "the instances that are already paid for, by region and type"),
    BY_REGION("quotas", quota_item, "the vCPUs that the scaling target may use, by region"),
};
const struct gtm_table gtm_mix_table = {.title = "mix", GTM_FIELDS(mix_fields)};
