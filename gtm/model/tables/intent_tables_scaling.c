/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of a fleet's scaling and forecast. See gtm/model/schema/schema.h.
 */
#include "gtm/model/scaling.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

#include <stdio.h>
#include <string.h>

/* --- scaling --- */

static const char *const bound_keys[] = {"above", "below", NULL};
#define IN_CONDITION(member) GTM_AT(struct gtm_scaling_condition, member)
static const struct gtm_field condition_fields[] = {
    FORM("metric", GTM_F_REQUIRED, gtm_form_name,
         "a signal, or one of load, requests_per_s (per replica) and latency_ms from load reports",
         IN_CONDITION(metric)),
    NUMBER("above", 0, 0, 0, "the condition holds when the metric is above this",
           IN_CONDITION(bound), .has_offset = offsetof(struct gtm_scaling_condition, above)),
    NUMBER("below", 0, 0, 0, "the condition holds when the metric is below this",
           IN_CONDITION(bound)),
    DURATION("for", 0, 0, DAY, NULL, "how long the condition must hold", IN_CONDITION(for_ms)),
    UINT("step", 0, 1, 1e6, NULL, "scale by this many instances, instead of the direction's step",
         IN_CONDITION(step)),
};
static const struct gtm_table condition_table = {
    .title = "condition", GTM_FIELDS(condition_fields), .one_of = bound_keys};
static const struct gtm_field condition_item = OBJECT_ITEM(condition_table);

static const char *const limit_keys[] = {"percent", "count", NULL};
#define IN_LIMIT(member) GTM_AT(struct gtm_scaling_limit, member)
static const struct gtm_field limit_fields[] = {
    NUMBER("percent", 0, 0, 10000, "scale by at most this percentage of the running instances",
           IN_LIMIT(percent)),
    UINT("count", 0, 1, 1e6, NULL, "scale by at most this many instances", IN_LIMIT(count)),
    DURATION("per", GTM_F_REQUIRED, 1000, DAY, NULL, "the period to which the limit applies",
             IN_LIMIT(per_ms)),
};
static const struct gtm_table limit_table = {
    .title = "limit", GTM_FIELDS(limit_fields), .one_of = limit_keys};
static const struct gtm_field limit_item = OBJECT_ITEM(limit_table);

static void check_way(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    if (gtm_yaml_get(node, "any") && gtm_yaml_get(node, "all"))
        gtm_parse_key_error(p, gtm_yaml_get(node, "all"),
                            "scaling direction has both 'any' and 'all': give one of them");
}

static const char *const select_words[] = {"max", "min", "disabled"};
#define IN_WAY(member) GTM_AT(struct gtm_scaling_way, member)
#define CONDITIONS     GTM_LIST_AT(struct gtm_scaling_way, conditions, conditions_count)
static const struct gtm_field way_fields[] = {
    LIST("any", 0, condition_item, 1, GTM_SCALING_CONDITIONS_MAX,
         "one of these conditions must hold", CONDITIONS),
    LIST("all", 0, condition_item, 1, GTM_SCALING_CONDITIONS_MAX,
         "all of these conditions must hold", CONDITIONS,
         .has_offset = offsetof(struct gtm_scaling_way, all)),
    UINT("step", 0, 1, 1e6, NULL,
         "scale by this many instances when the conditions hold; default 1, and for down as far as "
         "`target` says",
         IN_WAY(step)),
    DURATION("cooldown", 0, 0, DAY, NULL,
             "how long to wait after the count has changed; default with conditions: 1m for up and "
             "2m for down, otherwise none",
             IN_WAY(cooldown_ms), .has_offset = offsetof(struct gtm_scaling_way, has_cooldown)),
    LIST("limit", 0, limit_item, 0, 16,
         "how fast the count may change; default for up: 100 % or 4 instances in 15s, for down: no "
         "limit",
         GTM_LIST_AT(struct gtm_scaling_way, limits, limits_count)),
    ENUM("select", 0, select_words, "max",
         "use the limit that allows the most change, or the least; disabled: never scale in this "
         "direction",
         IN_WAY(select)),
    DURATION("stabilize", 0, 0, DAY, NULL,
             "the stabilisation window: scale no further than was wanted during all of this time; "
             "default 0s for up, 5m for down",
             IN_WAY(stabilize_ms), .has_offset = offsetof(struct gtm_scaling_way, has_stabilize)),
};
static const struct gtm_table way_table = {
    .title = "scaling direction", GTM_FIELDS(way_fields), .check = check_way};

/* The engine stores no maps. A name that is cut is no signal's, and is told as such when it runs.
 */
static void keep_targets(struct gtm_parse *p, const struct gtm_yaml_node *map,
                         struct gtm_scaling *scaling)
{
    static const struct gtm_field number = {.type = GTM_T_NUMBER, .size = sizeof(double)};
    for (const struct gtm_yaml_node *m = map ? map->first : NULL;
         m && scaling->targets_count < GTM_SCALING_TARGETS_MAX; m = m->next) {
        struct gtm_scaling_target *target = &scaling->targets[scaling->targets_count++];
        snprintf(target->metric, sizeof(target->metric), "%s", m->key);
        gtm_schema_scalar(p, &number, m->key, m, (struct gtm_dest){.at = &target->value});
        if (target->value <= 0)
            gtm_parse_warn_at(p, gtm_place_of(m),
                              "the target of '%s' is not above 0: it will never let the fleet "
                              "shrink",
                              target->metric);
    }
}

static void warn_close_bounds(struct gtm_parse *p, const struct gtm_yaml_node *node,
                              const struct gtm_scaling *s)
{
    for (size_t u = 0; u < s->up.conditions_count; u++) {
        for (size_t d = 0; d < s->down.conditions_count; d++) {
            const struct gtm_scaling_condition *up = &s->up.conditions[u];
            const struct gtm_scaling_condition *down = &s->down.conditions[d];
            if (up->above && !down->above && strcmp(up->metric, down->metric) == 0 &&
                up->bound <= down->bound * (1 + s->tolerance))
                gtm_parse_warn_at(p, gtm_place_of(node),
                                  "'%s': up above %g and down below %g are so close that the fleet "
                                  "will swing; move them apart",
                                  up->metric, up->bound, down->bound);
        }
    }
}

static void check_scaling(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    struct gtm_scaling *scaling = obj;
    if (!scaling)
        return;
    if (scaling->min > scaling->max)
        gtm_parse_error(p, gtm_yaml_get(node, "max"), "'max' is %u, which is less than 'min' (%u)",
                        scaling->max, scaling->min);
    keep_targets(p, gtm_yaml_get(node, "target"), scaling);
    warn_close_bounds(p, node, scaling);
}

static const struct gtm_field number_item = {.type = GTM_T_NUMBER};
#define IN_SCALING(member) GTM_AT(struct gtm_scaling, member)
static const struct gtm_field scaling_fields[] = {
    UINT("min", GTM_F_REQUIRED, 0, 1e6, NULL, "the minimum number of instances", IN_SCALING(min)),
    UINT("max", GTM_F_REQUIRED, 0, 1e6, NULL, "the maximum number of instances", IN_SCALING(max)),
    {.key = "target",
     .doc = "the target value of each metric, such as {cpu: 0.7}",
     .type = GTM_T_MAP,
     .item = &number_item,
     .max = GTM_SCALING_TARGETS_MAX},
    RATIO("tolerance", 0, 1, "nothing changes while a metric is within this share of its target",
          IN_SCALING(tolerance), .def = "0.1"),
    DURATION("warm_up", 0, 0, DAY / 24, NULL,
             "how long new replicas distort the metrics after they are ready; the count does not "
             "change during this time. Default 0s",
             IN_SCALING(warm_up_ms)),
    OBJECT("up", 0, way_table, "when to scale up", IN_SCALING(up)),
    OBJECT("down", 0, way_table, "when to scale down", IN_SCALING(down)),
};
const struct gtm_table gtm_scaling_table = {
    .title = "scaling", GTM_FIELDS(scaling_fields), .check = check_scaling};

/* --- forecasts --- */

#define IN_FORECAST(member) GTM_AT(struct gtm_forecast_conf, member)
static const struct gtm_field factor_fields[] = {
    NUMBER("business", 0, 0.01, 100, "Monday to Friday, 09:00 to 17:00; default 1.5",
           IN_FORECAST(factors[GTM_FACTOR_BUSINESS])),
    NUMBER("evening", 0, 0.01, 100, "17:00 to 22:00; default 1.2",
           IN_FORECAST(factors[GTM_FACTOR_EVENING])),
    NUMBER("night", 0, 0.01, 100, "22:00 to 06:00; default 0.7",
           IN_FORECAST(factors[GTM_FACTOR_NIGHT])),
    NUMBER("weekend", 0, 0.01, 100, "Saturday and Sunday; default 0.5",
           IN_FORECAST(factors[GTM_FACTOR_WEEKEND])),
};
static const struct gtm_table factor_table = {.title = "factors", GTM_FIELDS(factor_fields)};

static const char *const mode_words[] = {"raise", "advise", "off"};
static const struct gtm_field forecast_fields[] = {
    ENUM("mode", 0, mode_words, "raise",
         "raise: the forecast raises the minimum replicas once advise_for has passed; advise: the "
         "forecast is only ever shown",
         IN_FORECAST(mode)),
    DURATION("advise_for", 0, 0, 365 * DAY, "7d",
             "how long the forecast is only shown, before it raises anything",
             IN_FORECAST(advise_ms)),
    REF("demand", 0, GTM_REF_SIGNAL,
        "the signal with the demand of each region, in the scaling target's unit; its history is "
        "read from Prometheus. Default: load reports",
        IN_FORECAST(demand), .has_offset = offsetof(struct gtm_forecast_conf, has_demand)),
    OBJECT("factors", 0, factor_table,
           "the assumed demand by time of day and week, until there is a day of history",
           GTM_INLINE),
    FORM("timezone", 0, gtm_form_timezone,
         "the users' time zone, for daylight saving time and the factors; default: derived from "
         "each region's longitude",
         IN_FORECAST(timezone)),
};
const struct gtm_table gtm_forecast_table = {.title = "forecast", GTM_FIELDS(forecast_fields)};
