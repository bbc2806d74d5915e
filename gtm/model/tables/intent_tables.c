/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of regions, health and keys, and of the whole file. See gtm/model/schema/schema.h for
 * what a table drives.
 */
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/alert.h"
#include "gtm/model/fate.h"
#include "gtm/model/fleet.h"
#include "gtm/model/rollout.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/signal.h"

const char *const gtm_tsig_words[GTM_TSIG_COUNT] = {
    "hmac-sha1", "hmac-sha224", "hmac-sha256", "hmac-sha384", "hmac-sha512",
};
static const char *const quorum_words[] = {"majority", "any", "all"};

static const struct gtm_field region_item = REF_ITEM(GTM_REF_REGION);

/* --- regions --- */

static const struct gtm_field region_capacity_fields[] = {
    {.key = "requests_per_s",
     .doc = "the requests per second that all endpoints of the region can serve together",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_region, capacity_requests_per_s),
     .min = 0,
     .max = 1e12},
};
static const struct gtm_table region_capacity_table = {.title = "capacity",
                                                       GTM_FIELDS(region_capacity_fields)};

static const struct gtm_field fate_item = {.type = GTM_T_STRING, .max = GTM_FATE_VALUE_MAX};

static const struct gtm_field network_item = {.type = GTM_T_FORM, .form = &gtm_form_network};
static const struct gtm_field region_fields[] = {
    NAME_OF(struct gtm_region, "the region's name"),
    {.key = "location",
     .doc = "latitude and longitude in degrees, north and east positive; `nearest` needs it",
     .type = GTM_T_POINT,
     GTM_AT(struct gtm_region, lat),
     .has_offset = offsetof(struct gtm_region, has_location)},
    {.key = "networks",
     .doc = "the networks of the clients and resolvers in this region, also private ones. Only "
            "database names with `steer: nearest` use them; of two regions with the same address, "
            "the first counts",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_region, networks, networks_count),
     .item = &network_item,
     .min = 1,
     .max = 256},
    {.key = "failure_domain",
     .doc = "regions with the same value can fail together; default: each region is its own "
            "failure domain",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_region, failure_domain),
     .form = &gtm_form_name},
    {.key = "cloud",
     .doc = "the region's name at its cloud provider and in price lists, such as aws/us-east-1",
     .type = GTM_T_STRING,
     GTM_AT(struct gtm_region, cloud),
     .min = 1,
     .max = 127},
    {.key = "fate",
     .doc = "the dependencies that the region shares with others, under keys that you choose: "
            "{account: prod, country: US}. Regions with the same value for a key can be lost "
            "together; see gtmctl fate",
     .type = GTM_T_MAP,
     .item = &fate_item,
     .max = GTM_FATE_KEYS_MAX},
    {.key = "etcd_members",
     .doc = "how many voting members of gtm's etcd run in this region; used only for gtmctl fate "
            "and for warnings",
     .type = GTM_T_UINT,
     .max = 16},
    {.key = "capacity",
     .doc = "what the region can serve; unset means unknown",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &region_capacity_table},
};
static void region_init(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)p;
    struct gtm_region *region = obj;
    if (region && !gtm_yaml_get(gtm_yaml_get(node, "capacity"), "requests_per_s"))
        region->capacity_requests_per_s = -1; /* unset means unknown, never zero */
}
static const struct gtm_table region_table = {.title = "region",
                                              GTM_FIELDS(region_fields),
                                              .pos_offset = offsetof(struct gtm_region, pos),
                                              .check = region_init};

/* --- health --- */

static const struct gtm_field canary_fields[] = {
    {.key = "address",
     .doc = "an address that responds as long as the node's network works, such as a router, or a "
            "resolver outside that network",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_canary, address),
     .form = &gtm_form_address},
    {.key = "port",
     .doc = "the TCP port; a refused connection counts as a response",
     .type = GTM_T_UINT,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_canary, port),
     .min = 1,
     .max = 65535},
};
static const struct gtm_table canary_table = {.title = "canary",
                                              GTM_FIELDS(canary_fields),
                                              .pos_offset = offsetof(struct gtm_canary, pos),
                                              .check = gtm_check_canary};
static const struct gtm_field canary_item = {.type = GTM_T_OBJECT, .table = &canary_table};

static const struct gtm_field health_fields[] = {
    {.key = "vantages",
     .doc = "the probing regions, whose nodes vote on health; default: all regions. A probing "
            "region without endpoints is a witness",
     .type = GTM_T_LIST,
     .flags = GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_intent, vantages, vantages_count),
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "quorum",
     .doc = "how many of the configured probing regions must see a failure",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_intent, quorum),
     GTM_WORDS(quorum_words),
     .def = "majority"},
    {.key = "local_verdicts",
     .doc = "true: an address that only one probing region cannot reach is removed for that "
            "region's users, as long as another address is left for them; default: false",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_intent, local_verdicts)},
    {.key = "canaries",
     .doc = "connectivity checks: TCP connections that tell a node whether its own network works. "
            "When more than half of them get no response, the node loses its vote, and its own "
            "health checks remove no endpoint",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_intent, canaries, canaries_count),
     .item = &canary_item,
     .max = GTM_HEALTH_CANARIES_MAX},
};
static const struct gtm_table health_table = {.title = "health", GTM_FIELDS(health_fields)};

/* --- rollout --- */

static const char *const step_words[] = {"node", "region"};
static const struct gtm_field step_item = {.type = GTM_T_ENUM, GTM_WORDS(step_words)};
static const struct gtm_field rollout_fields[] = {
    {.key = "steps",
     .doc = "which nodes serve a new revision before all do: one name server, then its region; "
            "default: both steps. With an empty list, all nodes change at once",
     .type = GTM_T_LIST,
     .flags = GTM_F_UNIQUE,
     .item = &step_item,
     .max = 2},
    {.key = "wait",
     .doc = "how long each step is observed",
     .type = GTM_T_DURATION,
     .min = GTM_ROLLOUT_WAIT_MIN_MS,
     .max = GTM_ROLLOUT_WAIT_MAX_MS,
     .def = "2s"},
};
static const struct gtm_table rollout_table = {.title = "rollout", GTM_FIELDS(rollout_fields)};

/* --- keys --- */

static const struct gtm_field key_fields[] = {
    {.key = "name",
     .doc = "the key's name, the same on both sides",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_tsig_key, name),
     .form = &gtm_form_key_name},
    {.key = "algorithm",
     .doc = "the TSIG algorithm (RFC 8945)",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_tsig_key, algorithm),
     GTM_WORDS(gtm_tsig_words),
     .def = "hmac-sha256"},
    {.key = "secret",
     .doc = "the file with the secret in base64",
     .type = GTM_T_SECRET,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_tsig_key, secret_file)},
};
static const struct gtm_table key_table = {
    .title = "key", GTM_FIELDS(key_fields), .pos_offset = offsetof(struct gtm_tsig_key, pos)};

/* --- the file --- */

static const struct gtm_field region_elem = {.type = GTM_T_OBJECT, .table = &region_table};
static const struct gtm_field accepted_elem = {.type = GTM_T_OBJECT,
                                               .table = &gtm_accepted_fate_table};
static const struct gtm_field monitor_elem = {.type = GTM_T_OBJECT, .table = &gtm_monitor_table};
static const struct gtm_field key_elem = {.type = GTM_T_OBJECT, .table = &key_table};
static const struct gtm_field pool_elem = {.type = GTM_T_OBJECT, .table = &gtm_pool_table};
static const struct gtm_field policy_elem = {.type = GTM_T_OBJECT, .table = &gtm_policy_table};
static const struct gtm_field zone_elem = {.type = GTM_T_OBJECT, .table = &gtm_zone_table};
static const struct gtm_field group_elem = {.type = GTM_T_OBJECT, .table = &gtm_group_table};
static const struct gtm_field rule_elem = {.type = GTM_T_OBJECT, .table = &gtm_rule_table};
static const struct gtm_field plan_elem = {.type = GTM_T_OBJECT, .table = &gtm_plan_table};
static const struct gtm_field drill_elem = {.type = GTM_T_OBJECT, .table = &gtm_drill_table};
static const struct gtm_field signal_elem = {.type = GTM_T_OBJECT, .table = &gtm_signal_table};
static const struct gtm_field calendar_elem = {.type = GTM_T_OBJECT, .table = &gtm_calendar_table};
static const struct gtm_field fleet_elem = {.type = GTM_T_OBJECT, .table = &gtm_fleet_table};
static const struct gtm_field alert_elem = {.type = GTM_T_OBJECT, .table = &gtm_alert_table};

#define LATER(name, kind, elem, about)                                                    \
    {                                                                                     \
        .key = (name), .doc = (about), .type = GTM_T_LIST,                                \
        .flags = GTM_F_KEEP | ((kind) != GTM_REF_NONE ? GTM_F_NAMED : 0u), .ref = (kind), \
        .item = &(elem), .max = GTM_LATER_MAX                                             \
    }

static const struct gtm_field intent_fields[] = {
    {.key = "regions",
     .doc = "the regions that can serve users",
     .type = GTM_T_LIST,
     .flags = GTM_F_REQUIRED | GTM_F_NAMED | GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, regions, regions_count),
     .item = &region_elem,
     .ref = GTM_REF_REGION,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "accepted_fates",
     .doc = "failure domains whose risk you accept: gtm does not warn about what their loss takes "
            "down",
     .type = GTM_T_LIST,
     .flags = GTM_F_KEEP,
     .item = &accepted_elem,
     .min = 1,
     .max = GTM_FATE_ACCEPTED_MAX},
    {.key = "health",
     .doc = "which regions vote on health, and how",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_KEEP | GTM_F_DEFAULTS,
     GTM_INLINE,
     .table = &health_table},
    {.key = "rollout",
     .doc = "how a new revision is rolled out in a cluster; gtm uses all steps, and the longer "
            "wait, of the active revision and the new one",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_KEEP,
     .table = &rollout_table},
    {.key = "keys",
     .doc = "TSIG keys: secrets that are shared with other name servers, and sign zone transfers",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED | GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, keys, keys_count),
     .item = &key_elem,
     .ref = GTM_REF_KEY,
     .max = GTM_KEYS_MAX},
    {.key = "monitors",
     .doc = "the health checks of endpoints",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED | GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, monitors, monitors_count),
     .item = &monitor_elem,
     .ref = GTM_REF_MONITOR,
     .max = GTM_MONITORS_MAX},
    {.key = "pools",
     .doc = "the pools, each with the endpoints of one service",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED,
     GTM_LIST_AT(struct gtm_intent, pools, pools_count),
     .item = &pool_elem,
     .ref = GTM_REF_POOL,
     .max = GTM_POOLS_MAX},
    {.key = "policies",
     .doc = "the steering policies, which choose the answers of dynamic names",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED,
     GTM_LIST_AT(struct gtm_intent, policies, policies_count),
     .item = &policy_elem,
     .ref = GTM_REF_POLICY,
     .max = GTM_POLICIES_MAX},
    {.key = "zones",
     .doc = "the DNS zones that are served",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_intent, zones, zones_count),
     .item = &zone_elem,
     .max = GTM_ZONES_MAX},
    {.key = "groups",
     .doc = "the database clusters, each with one primary and its standbys",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED | GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, groups, groups_count),
     .item = &group_elem,
     .ref = GTM_REF_GROUP,
     .max = GTM_LATER_MAX},
    {.key = "rules",
     .doc = "safety rules, which refuse an override that would hurt users; each replaces "
            "the default rule of its name or kind, and {name: none, kind: answers_left, min: 0} "
            "replaces all",
     .type = GTM_T_LIST,
     .flags = GTM_F_NAMED | GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, rules, rules_count),
     .item = &rule_elem,
     .ref = GTM_REF_RULE,
     .max = GTM_LATER_MAX},
    LATER("plans", GTM_REF_PLAN, plan_elem,
          "runbooks: the ordered steps of a failover or switchover"),
    LATER("drills", GTM_REF_DRILL, drill_elem,
          "scheduled disaster recovery drills, with measured results"),
    {.key = "signals",
     .doc = "metrics from Prometheus, CloudWatch or HAProxy, or pushed ones, for scaling, "
            "forecasts and drills",
     .type = GTM_T_LIST,
     .flags = GTM_F_KEEP | GTM_F_NAMED,
     GTM_LIST_AT(struct gtm_intent, signals, signals_count),
     .ref = GTM_REF_SIGNAL,
     .item = &signal_elem,
     .max = GTM_LATER_MAX},
    LATER("calendars", GTM_REF_CALENDAR, calendar_elem, "times when drills are forbidden"),
    {.key = "fleets",
     .doc = "scaling targets: the instances of a service, and how they scale",
     .type = GTM_T_LIST,
     .flags = GTM_F_KEEP | GTM_F_NAMED,
     GTM_LIST_AT(struct gtm_intent, fleets, fleets_count),
     .ref = GTM_REF_FLEET,
     .item = &fleet_elem,
     .max = GTM_LATER_MAX},
    {.key = "capacity",
     .doc = "the headroom that is kept to absorb the traffic of a lost region",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_KEEP,
     GTM_AT(struct gtm_intent, capacity),
     .has_offset = offsetof(struct gtm_intent, has_capacity),
     .table = &gtm_capacity_table},
    {.key = "alerts",
     .doc = "who is notified of which problems",
     .type = GTM_T_LIST,
     .flags = GTM_F_KEEP,
     GTM_LIST_AT(struct gtm_intent, alerts, alerts_count),
     .item = &alert_elem,
     .max = GTM_LATER_MAX},
};
const struct gtm_table gtm_intent_table = {.title = "cluster file", GTM_FIELDS(intent_fields)};
