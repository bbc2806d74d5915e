/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of fleets. See gtm/model/schema/schema.h.
 */
#include "gtm/model/cron.h"
#include "gtm/model/fleet.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

static const struct gtm_field region_item = {.type = GTM_T_REF, .ref = GTM_REF_REGION};
static const struct gtm_field signal_item = {.type = GTM_T_REF, .ref = GTM_REF_SIGNAL};

static const struct gtm_field type_fields[] = {
    NAMED("the provider's name for the instance type", GTM_AT(struct gtm_fleet_type, name)),
    NUMBER("units", 0, 0.001, 1e12,
           "what one instance can serve, in the scaling target's unit; default: learned from the "
           "load, in proportion to the vCPUs",
           GTM_AT(struct gtm_fleet_type, units)),
    NUMBER("vcpu", 0, 0, 1e6, "the number of vCPUs of one instance; default: as in prices.file",
           GTM_AT(struct gtm_fleet_type, vcpu)),
    NUMBER("memory_gib", 0, 0, 1e6, "the memory of one instance, in GiB",
           GTM_AT(struct gtm_fleet_type, memory_gib)),
};
static const struct gtm_table type_table = {.title = "type", GTM_FIELDS(type_fields)};
static const struct gtm_field type_item = OBJECT_ITEM(type_table);

static const struct gtm_field schedule_fields[] = {
    FORM("cron", GTM_F_REQUIRED, gtm_form_cron, "when the entry takes effect, as five cron fields",
         GTM_AT(struct gtm_fleet_schedule, cron)),
    {.key = "timezone",
     .doc = "the time zone of the cron fields",
     .type = GTM_T_FORM,
     .form = &gtm_form_timezone,
     GTM_AT(struct gtm_fleet_schedule, timezone),
     .def = "UTC"},
    UINT("min", 0, 0, 1e6, NULL, "the minimum replicas from then on",
         GTM_AT(struct gtm_fleet_schedule, min),
         .has_offset = offsetof(struct gtm_fleet_schedule, has_min)),
    UINT("max", 0, 0, 1e6, NULL, "the maximum replicas from then on",
         GTM_AT(struct gtm_fleet_schedule, max),
         .has_offset = offsetof(struct gtm_fleet_schedule, has_max)),
};

static void check_schedule(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    const struct gtm_yaml_node *when = gtm_yaml_get(node, "cron");
    struct gtm_cron cron;
    (void)obj;
    if (when && gtm_cron_parse(when->text, &cron, NULL) == GTM_OK && !gtm_cron_ever_fires(&cron))
        gtm_parse_late_error_at(p, gtm_place_of(when),
                                "this schedule never starts, because no year has the day of '%s': "
                                "correct its day or month",
                                when->text);
}

static const struct gtm_table schedule_table = {
    .title = "schedule", GTM_FIELDS(schedule_fields), .check = check_schedule};
static const struct gtm_field schedule_item = OBJECT_ITEM(schedule_table);

static const struct gtm_field event_fields[] = {
    NAMED("the event's name", GTM_AT(struct gtm_fleet_event, name)),
    FORM("at", GTM_F_REQUIRED, gtm_form_time, "when the event begins",
         GTM_AT(struct gtm_fleet_event, at_ms)),
    DURATION("for", GTM_F_REQUIRED, 1000, 30 * DAY, NULL, "how long the event lasts",
             GTM_AT(struct gtm_fleet_event, for_ms)),
    NUMBER("factor", GTM_F_REQUIRED, 1, 1000, "the expected load, as a multiple of the usual load",
           GTM_AT(struct gtm_fleet_event, factor)),
    DURATION("lead", 0, 0, 7 * DAY, NULL,
             "how long before the event the capacity is requested; default: five minutes plus the "
             "start-up time of burst capacity",
             GTM_AT(struct gtm_fleet_event, lead_ms),
             .has_offset = offsetof(struct gtm_fleet_event, has_lead)),
};
static const struct gtm_table event_table = {.title = "event", GTM_FIELDS(event_fields)};
static const struct gtm_field event_item = OBJECT_ITEM(event_table);

static const struct gtm_field lower_fields[] = {
    DURATION("after", 0, 1000, DAY, "10m",
             "how long fewer replicas must have been enough before the minimum is lowered",
             GTM_AT(struct gtm_fleet, lower_after_ms)),
    DURATION("every", 0, 1000, DAY, "1m", "the time between two steps of 10 %",
             GTM_AT(struct gtm_fleet, lower_every_ms)),
};
static const struct gtm_table lower_table = {.title = "lower", GTM_FIELDS(lower_fields)};

static const struct gtm_field fleet_fields[] = {
    NAMED("the scaling target's name", GTM_AT(struct gtm_fleet, name)),
    REF("pool", GTM_F_REQUIRED, GTM_REF_POOL, "the pool that the instances serve",
        GTM_AT(struct gtm_fleet, pool)),
    LIST("regions", GTM_F_SINGLE, region_item, 1, GTM_REGIONS_MAX,
         "the regions in which the instances run; default: wherever the pool has endpoints",
         GTM_LIST_AT(struct gtm_fleet, regions, regions_count)),
    TEXT("unit", 0, 64, "the unit in which load is counted", GTM_AT(struct gtm_fleet, unit),
         .def = "requests_per_s"),
    LIST("types", GTM_F_NAMED, type_item, 1, 1000,
         "the instance types; default: one size of replica, learned from load reports",
         GTM_LIST_AT(struct gtm_fleet, types, types_count)),
    OBJECT("prices", 0, gtm_price_table, "what the instances cost"),
    OBJECT("mix", 0, gtm_mix_table,
           "the rules for the mix of reserved, on-demand and spot instances",
           .has_offset = offsetof(struct gtm_fleet, has_mix)),
    LIST("schedules", 0, schedule_item, 0, 1000, "minimum and maximum replicas by time",
         GTM_LIST_AT(struct gtm_fleet, schedules, schedules_count)),
    LIST("events", GTM_F_NAMED, event_item, 0, 1000, "expected peaks of load",
         GTM_LIST_AT(struct gtm_fleet, events, events_count)),
    OBJECT("lower", GTM_F_DEFAULTS, lower_table, "how the minimum replicas are lowered",
           GTM_INLINE),
    OBJECT("scaling", 0, gtm_scaling_table,
           "how many replicas run, if no other autoscaler decides that",
           GTM_AT(struct gtm_fleet, scaling),
           .has_offset = offsetof(struct gtm_fleet, has_scaling)),
    OBJECT("forecast", GTM_F_DEFAULTS, gtm_forecast_table,
           "how the minimum replicas are raised ahead of the forecast demand",
           GTM_AT(struct gtm_fleet, forecast)),
    LIST(
        "symptoms", GTM_F_SINGLE, signal_item, 0, GTM_SCALING_SYMPTOMS_MAX,
        "signals of errors or latency: no minimum is lowered while one of them rises or is unknown",
        GTM_LIST_AT(struct gtm_fleet, symptoms, symptoms_count)),
    OBJECT("provider", 0, gtm_provider_table, "the provider that starts and stops the instances",
           GTM_INLINE, .has_offset = offsetof(struct gtm_fleet, has_provider)),
};

/* A stated size and a learned one cannot be compared while only one of the two types runs. */
static void check_fleet(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    const struct gtm_yaml_node *types = gtm_yaml_get(node, "types");
    const struct gtm_yaml_node *first = types && types->kind == GTM_YAML_LIST ? types->first : NULL;
    (void)obj;
    for (const struct gtm_yaml_node *type = first; type; type = type->next) {
        if (!gtm_yaml_get(type, "units") == !gtm_yaml_get(first, "units"))
            continue;
        gtm_parse_error_at(p, gtm_place_of(type),
                           "only some types of scaling target '%s' have 'units': give it for all, "
                           "or for none, so that gtm learns the sizes",
                           gtm_parse_text(node, "name", ""));
        return;
    }
}
const struct gtm_table gtm_fleet_table = {.title = "fleet",
                                          GTM_FIELDS(fleet_fields),
                                          .pos_offset = offsetof(struct gtm_fleet, pos),
                                          .check = check_fleet};
