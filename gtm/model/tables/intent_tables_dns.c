/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of what answers: pools and policies. See gtm/model/schema/schema.h for what a table
 * drives.
 */
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"

#define SECOND 1000.0
#define DAY    (86400 * SECOND)

const char *const gtm_steer_words[GTM_STEER_COUNT] = {
    "nearest",           "geo",           "weighted", "failover", "multivalue", "latency",
    "least_connections", "response_time", "ewma",     "sticky",
};
const char *const gtm_all_down_words[GTM_ALL_DOWN_COUNT] = {
    "fail_open",
    "last_good",
    "fail_closed",
    "backup",
};
static const char *const failback_words[] = {"auto", "manual"};
/* Stand for 0 and 1 of monitors_needed. */
static const char *const require_words[] = {"all", "any"};

static const struct gtm_field region_item = REF_ITEM(GTM_REF_REGION);
static const struct gtm_field monitor_item = REF_ITEM(GTM_REF_MONITOR);

/* --- pools --- */

static const struct gtm_field failback_fields[] = {
    {.key = "mode",
     .doc = "auto: a recovered endpoint returns to service automatically; manual: only on an "
            "operator's command",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_pool, failback_mode),
     GTM_WORDS(failback_words),
     .def = "auto"},
    {.key = "hold",
     .doc = "how long a recovered endpoint must stay healthy before it serves again",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_pool, failback_hold_ms),
     .max = DAY,
     .def = "0s"},
    {.key = "ramp",
     .doc = "how long the endpoint's share of users takes to grow back",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_pool, failback_ramp_ms),
     .max = DAY,
     .def = "0s"},
};
static const struct gtm_table failback_table = {.title = "failback", GTM_FIELDS(failback_fields)};

static const struct gtm_field flap_fields[] = {
    {.key = "half_life",
     .doc = "each time an endpoint goes down, its count rises by one, and the count halves in this "
            "time; 0s turns flap damping off",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_pool, flap_half_life_ms),
     .max = DAY,
     .def = "1m"},
    {.key = "suppress",
     .doc = "an endpoint that recovers is held back if its count is at least this",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_pool, flap_suppress),
     .min = 1,
     .max = 1000,
     .def = "3"},
    {.key = "hold",
     .doc =
         "the endpoint is held back until its count is half of suppress, but no longer than this",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_pool, flap_hold_ms),
     .max = DAY,
     .def = "5m"},
};
static const struct gtm_table flap_table = {.title = "flap", GTM_FIELDS(flap_fields)};

static const struct gtm_field spillover_fields[] = {
    {.key = "low",
     .doc = "users return when the utilisation of the region's endpoints is below this",
     .type = GTM_T_RATIO,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_pool, spill_low),
     .max = 10},
    {.key = "high",
     .doc = "users go to the next region while the utilisation is above this; 1 is full",
     .type = GTM_T_RATIO,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_pool, spill_high),
     .max = 10},
};
static const struct gtm_table spillover_table = {.title = "spillover",
                                                 GTM_FIELDS(spillover_fields)};

static const struct gtm_field endpoint_capacity_fields[] = {
    {.key = "requests_per_s",
     .doc = "the requests per second that the endpoint can serve",
     .type = GTM_T_NUMBER,
     GTM_AT(struct gtm_endpoint, capacity_requests_per_s),
     .min = 0,
     .max = 1e12},
};
static const struct gtm_table endpoint_capacity_table = {.title = "capacity",
                                                         GTM_FIELDS(endpoint_capacity_fields)};
static const struct gtm_field address_item = {.type = GTM_T_FORM, .form = &gtm_form_address};
static const struct gtm_field network_item = {.type = GTM_T_FORM, .form = &gtm_form_network};
static const char *const family_words[] = {"ipv4", "ipv6"};
static const struct gtm_field family_item = {.type = GTM_T_ENUM, GTM_WORDS(family_words)};

static const struct gtm_field discover_fields[] = {
    {.key = "srv",
     .doc = "a name with SRV records, such as a service of Consul or a headless Service of "
            "Kubernetes; the endpoint has the addresses of the targets with the lowest priority",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_endpoint, srv),
     .form = &gtm_form_zone},
};
static const struct gtm_table discover_table = {.title = "discover", GTM_FIELDS(discover_fields)};

static const struct gtm_field endpoint_fields[] = {
    NAME_OF(struct gtm_endpoint, "the endpoint's name, unique in its pool"),
    {.key = "region",
     .doc = "the endpoint's region",
     .type = GTM_T_REF,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_endpoint, region),
     .ref = GTM_REF_REGION},
    {.key = "addresses",
     .doc = "at most one IPv4 and one IPv6 address",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE,
     .item = &address_item,
     .min = 1,
     .max = 2},
    {.key = "host",
     .doc = "the endpoint's host name, for CNAME, SRV, HTTPS and SVCB answers; only those types "
            "can use an endpoint that has neither `addresses`, `resolve` nor `discover`",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_endpoint, host),
     .form = &gtm_form_zone},
    {.key = "resolve",
     .doc = "whether gtm looks up the addresses of `host`, checks each, and answers with them; use "
            "it instead of `addresses` for a cloud load balancer",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_endpoint, resolved),
     .def = "false"},
    {.key = "discover",
     .doc = "finds the endpoint's addresses by service discovery, instead of `addresses`",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &discover_table},
    {.key = "families",
     .doc = "the address families that `resolve` or `discover` looks up; default ipv4",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     .item = &family_item,
     .min = 1,
     .max = 2},
    {.key = "allow_networks",
     .doc = "the private or loopback networks from which `resolve` or `discover` accepts "
            "addresses; without this key, only public addresses are accepted",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_endpoint, allowed, allowed_count),
     .item = &network_item,
     .min = 1,
     .max = 64},
    {.key = "weight",
     .doc = "the endpoint's share of users, relative to equally preferred endpoints; with 0 it "
            "gets no users unless no other endpoint is left",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_endpoint, weight),
     .max = 65535,
     .def = "100"},
    {.key = "capacity",
     .doc = "what the endpoint can serve; unset means unknown",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &endpoint_capacity_table},
};
static const struct gtm_table endpoint_table = {.title = "endpoint",
                                                GTM_FIELDS(endpoint_fields),
                                                .pos_offset = offsetof(struct gtm_endpoint, pos),
                                                .check = gtm_check_endpoint};
static const struct gtm_field endpoint_item = {.type = GTM_T_OBJECT, .table = &endpoint_table};

static const struct gtm_field pool_fields[] = {
    NAME_OF(struct gtm_pool, "the pool's name"),
    {.key = "monitors",
     .doc = "the monitors that check the pool's endpoints",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_pool, monitors, monitors_count),
     .item = &monitor_item,
     .max = GTM_POOL_MONITORS_MAX},
    {.key = "failback",
     .doc = "what happens when an endpoint recovers",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_DEFAULTS,
     GTM_INLINE,
     .table = &failback_table},
    {.key = "require",
     .doc = "how many of the monitors must be healthy; an endpoint that is up while some monitors "
            "fail is degraded",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_pool, monitors_needed),
     .min = 1,
     .max = GTM_POOL_MONITORS_MAX,
     GTM_WORDS(require_words),
     .def = "all"},
    {.key = "degraded_weight",
     .doc = "the share of its weight that a degraded endpoint keeps",
     .type = GTM_T_RATIO,
     GTM_AT(struct gtm_pool, degraded_weight),
     .max = 1,
     .def = "0.5"},
    {.key = "flap",
     .doc = "flap damping: how endpoints that go down repeatedly are held back",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_DEFAULTS,
     GTM_INLINE,
     .table = &flap_table},
    {.key = "spillover",
     .doc = "when a full region overflows users to the next one; this needs load reports",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &spillover_table},
    {.key = "partial_failover",
     .doc =
         "whether the users that ramping or degraded endpoints do not take go to their next region",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_pool, partial_failover),
     .has_offset = offsetof(struct gtm_pool, has_partial_failover),
     .def = "true"},
    {.key = "autoshift",
     .doc = "whether gtm moves users away from a region that fails a part of its requests, as far "
            "as the others have headroom; default: only while the utilisation of every region is "
            "known",
     .type = GTM_T_BOOL,
     GTM_AT(struct gtm_pool, autoshift),
     .has_offset = offsetof(struct gtm_pool, has_autoshift)},
    {.key = "panic",
     .doc = "if wrong responses would take down more than this share of the pool within 60 s, the "
            "endpoints stay in the answers and a problem is reported; 0 turns this off",
     .type = GTM_T_RATIO,
     GTM_AT(struct gtm_pool, panic),
     .max = 1,
     .def = "0.5"},
    {.key = "endpoints",
     .doc = "the servers that provide the service",
     .type = GTM_T_LIST,
     .flags = GTM_F_REQUIRED | GTM_F_NAMED,
     GTM_LIST_AT(struct gtm_pool, endpoints, endpoints_count),
     .item = &endpoint_item,
     .min = 1,
     .max = GTM_POOL_ENDPOINTS_MAX},
};
const struct gtm_table gtm_pool_table = {.title = "pool",
                                         GTM_FIELDS(pool_fields),
                                         .pos_offset = offsetof(struct gtm_pool, pos),
                                         .check = gtm_check_pool};

/* --- policies --- */

static const struct gtm_field country_item = {.type = GTM_T_FORM, .form = &gtm_form_country};
static const struct gtm_field continent_item = {.type = GTM_T_FORM, .form = &gtm_form_continent};
static const struct gtm_field subdivision_item = {.type = GTM_T_FORM,
                                                  .form = &gtm_form_subdivision};
static const struct gtm_field asn_item = {
    .type = GTM_T_UINT, .size = sizeof(uint32_t), .min = 1, .max = 4294967295.0};

#define CONDITION(name, member, count, maximum, item_field, about)                     \
    {                                                                                  \
        .key = (name), .doc = (about), .type = GTM_T_LIST, .flags = GTM_F_SINGLE,      \
        GTM_LIST_AT(struct gtm_route, member, count), .item = &(item_field), .min = 1, \
        .max = (maximum)                                                               \
    }

static const struct gtm_field match_fields[] = {
    CONDITION("networks", networks, networks_count, GTM_ROUTE_NETWORKS_MAX, network_item,
              "the client's address is in one of these networks"),
    CONDITION("country", countries, countries_count, 300, country_item,
              "the client is in one of these countries (ISO 3166: DE, or EU-DE)"),
    CONDITION("continent", continents, continents_count, 7, continent_item,
              "the client is on one of these continents (AF AN AS EU NA OC SA)"),
    CONDITION("subdivision", subdivisions, subdivisions_count, 4096, subdivision_item,
              "the client is in one of these states or provinces (US-CA)"),
    CONDITION("asn", asns, asns_count, 4096, asn_item,
              "the client's network belongs to one of these autonomous systems"),
};
static const struct gtm_table match_table = {.title = "match", GTM_FIELDS(match_fields)};

static const char *const route_keys[] = {"regions", "policy", NULL};
static const struct gtm_field route_fields[] = {
    {.key = "match",
     .doc = "which clients take this route; all given conditions must hold",
     .type = GTM_T_OBJECT,
     .flags = GTM_F_REQUIRED,
     GTM_INLINE,
     .table = &match_table},
    {.key = "regions",
     .doc = "the regions that these clients go to, in order of preference",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_route, regions, regions_count),
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "policy",
     .doc = "instead of regions: answer as this policy does",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_route, policy),
     .has_offset = offsetof(struct gtm_route, has_policy),
     .ref = GTM_REF_POLICY},
};
static const struct gtm_table route_table = {.title = "route",
                                             GTM_FIELDS(route_fields),
                                             .pos_offset = offsetof(struct gtm_route, pos),
                                             .one_of = route_keys,
                                             .check = gtm_check_route};
static const struct gtm_field route_item = {.type = GTM_T_OBJECT, .table = &route_table};

static const char *const target_keys[] = {"policy", "pool", "endpoint", NULL};
static const struct gtm_field target_fields[] = {
    {.key = "policy",
     .doc = "answer as this policy does",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_target, index),
     .ref = GTM_REF_POLICY},
    {.key = "pool",
     .doc = "answer from this pool",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_target, index),
     .ref = GTM_REF_POOL},
    {.key = "endpoint",
     .doc = "answer with this endpoint, written POOL/ENDPOINT",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_target, index),
     .ref = GTM_REF_ENDPOINT},
    {.key = "weight",
     .doc = "this target's share of users, relative to the other targets",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_target, weight),
     .max = 65535,
     .def = "100"},
};
static const struct gtm_table target_table = {.title = "target",
                                              GTM_FIELDS(target_fields),
                                              .pos_offset = offsetof(struct gtm_target, pos),
                                              .one_of = target_keys,
                                              .check = gtm_check_target};
static const struct gtm_field target_item = {.type = GTM_T_OBJECT, .table = &target_table};

static const char *const backup_keys[] = {"policy", "pool", NULL};
static const struct gtm_field backup_fields[] = {
    {.key = "policy",
     .doc = "answer as this policy does",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_target, index),
     .ref = GTM_REF_POLICY},
    {.key = "pool",
     .doc = "answer from this pool",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_target, index),
     .ref = GTM_REF_POOL},
};
static const struct gtm_table backup_table = {.title = "backup",
                                              GTM_FIELDS(backup_fields),
                                              .pos_offset = offsetof(struct gtm_target, pos),
                                              .one_of = backup_keys,
                                              .check = gtm_check_target};

static const struct gtm_field latency_fields[] = {
    {.key = "table",
     .doc =
         "the file with lines of NETWORK REGION MILLISECONDS, relative to the folder of this file",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_policy, latency_file),
     .form = &gtm_form_path},
};
static const struct gtm_table latency_table = {.title = "latency", GTM_FIELDS(latency_fields)};

static const struct gtm_field followed_fields[] = {
    {.key = "name",
     .doc = "the DNS name that the provider answers",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_followed, name),
     .form = &gtm_form_zone},
    {.key = "resolver",
     .doc = "where gtm queries that name, in drills and to see whether the provider has followed: "
            "a resolver or one of the provider's name servers, as ADDRESS or ADDRESS:PORT",
     .type = GTM_T_FORM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_followed, resolver),
     .form = &gtm_form_resolver},
    {.key = "provider",
     .doc = "the provider's name in messages, such as route53",
     .type = GTM_T_FORM,
     GTM_AT(struct gtm_followed, provider),
     .form = &gtm_form_name,
     .def = "dns"},
    {.key = "within",
     .doc = "how long the provider may take to remove a region; after this time and the policy's "
            "ttl, the problem ProviderDiffers is reported",
     .type = GTM_T_DURATION,
     GTM_AT(struct gtm_followed, within_ms),
     .min = SECOND,
     .max = DAY,
     .def = "90s"},
};
static const struct gtm_table followed_table = {.title = "followed_by",
                                                GTM_FIELDS(followed_fields)};

static const struct gtm_field policy_fields[] = {
    NAME_OF(struct gtm_policy, "the policy's name"),
    {.key = "pool",
     .doc = "the pool whose endpoints answer; weighted divides users among them by their weights",
     .type = GTM_T_REF,
     GTM_AT(struct gtm_policy, pool),
     .has_offset = offsetof(struct gtm_policy, has_pool),
     .ref = GTM_REF_POOL},
    {.key = "steer",
     .doc = "how a client's answer is chosen",
     .type = GTM_T_ENUM,
     .flags = GTM_F_REQUIRED,
     GTM_AT(struct gtm_policy, steer),
     GTM_WORDS(gtm_steer_words)},
    {.key = "all_down",
     .doc = "what to answer when everything is down: all addresses, the last good ones, SERVFAIL, "
            "or the backup",
     .type = GTM_T_ENUM,
     GTM_AT(struct gtm_policy, all_down),
     GTM_WORDS(gtm_all_down_words),
     .def = "fail_open"},
    {.key = "backup",
     .doc = "with all_down: backup, the pool or policy that answers instead",
     .type = GTM_T_OBJECT,
     GTM_AT(struct gtm_policy, backup),
     .has_offset = offsetof(struct gtm_policy, has_backup),
     .table = &backup_table},
    {.key = "answers",
     .doc = "the number of records in an answer; default 1, or 8 with multivalue",
     .type = GTM_T_UINT,
     GTM_AT(struct gtm_policy, answers),
     .min = 1,
     .max = GTM_ANSWERS_MAX},
    {.key = "ttl",
     .doc = "how long resolvers may cache an answer",
     .type = GTM_T_DURATION,
     .flags = GTM_F_SECONDS,
     GTM_AT(struct gtm_policy, ttl_s),
     .max = GTM_TTL_MAX_S * SECOND,
     .def = "30s"},
    {.key = "latency",
     .doc = "latency: the measured latencies; without this key, only an uploaded table is used",
     .type = GTM_T_OBJECT,
     GTM_INLINE,
     .table = &latency_table},
    {.key = "routes",
     .doc = "geo: where clients go, by their location; the first matching route wins",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_policy, routes, routes_count),
     .item = &route_item,
     .max = GTM_ROUTES_MAX},
    {.key = "default",
     .doc = "regions in order of preference, for clients that no route matches or whose location "
            "is unknown",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_policy, order, order_count),
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "order",
     .doc = "failover: regions in order of preference; the first healthy one answers",
     .type = GTM_T_LIST,
     .flags = GTM_F_SINGLE | GTM_F_UNIQUE,
     GTM_LIST_AT(struct gtm_policy, order, order_count),
     .item = &region_item,
     .min = 1,
     .max = GTM_REGIONS_MAX},
    {.key = "to",
     .doc = "weighted: the targets and their shares, instead of a pool",
     .type = GTM_T_LIST,
     GTM_LIST_AT(struct gtm_policy, to, to_count),
     .item = &target_item,
     .min = 1,
     .max = 1000},
    {.key = "followed_by",
     .doc = "an outside DNS provider steers a name in this way, and polls gtm's status endpoints; "
            "safety rules, capacity and drills then treat that name like one of gtm's own",
     .type = GTM_T_OBJECT,
     GTM_AT(struct gtm_policy, followed),
     .table = &followed_table},
};
const struct gtm_table gtm_policy_table = {.title = "policy",
                                           GTM_FIELDS(policy_fields),
                                           .pos_offset = offsetof(struct gtm_policy, pos),
                                           .check = gtm_check_policy};
