/* SPDX-License-Identifier: Apache-2.0
 *
 * What the operator wants (cluster.yaml), parsed, checked and with references resolved to indexes.
 * An intent is immutable after gtm_intent_load and reference-counted; readers on any thread may
 * hold one.
 */
#ifndef GTM_MODEL_INTENT_H
#define GTM_MODEL_INTENT_H

#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/base/http_login.h"
#include "gtm/base/json.h"
#include "gtm/model/address.h"
#include "gtm/model/database.h"
#include "gtm/model/dnssec.h"
#include "gtm/model/followed.h"
#include "gtm/model/srcpos.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GTM_NAME_MAX            63 /* bytes of an object's name: [a-z0-9] and inner [-_.] */
#define GTM_REGIONS_MAX         500
#define GTM_MONITORS_MAX        10000
#define GTM_POOLS_MAX           20000
#define GTM_POOL_ENDPOINTS_MAX  1000
#define GTM_CHECKS_MAX          100000 /* see gtm_pool_checks; of all pools together */
#define GTM_POLICIES_MAX        20000
#define GTM_ZONES_MAX           10000
#define GTM_NAMES_MAX           200000 /* dynamic names of one zone */
#define GTM_ROUTES_MAX          4096   /* routes of one policy */
#define GTM_ROUTE_NETWORKS_MAX  100000 /* networks of one policy's routes together */
#define GTM_ANSWERS_MAX         16     /* records in one dynamic answer */
#define GTM_KEYS_MAX            1000   /* TSIG keys */
#define GTM_ZONE_PEERS_MAX      64     /* primaries, secondaries or transfer rules of one zone */
#define GTM_HEALTH_CANARIES_MAX 16
#define GTM_TTL_MAX_S           604800

/* What names can refer to. */
enum gtm_ref_kind {
    GTM_REF_NONE = 0,
    GTM_REF_REGION,
    GTM_REF_MONITOR,
    GTM_REF_POOL,
    GTM_REF_POLICY,
    GTM_REF_ZONE,
    GTM_REF_GROUP,
    GTM_REF_RULE,
    GTM_REF_PLAN,
    GTM_REF_DRILL,
    GTM_REF_SIGNAL,
    GTM_REF_CALENDAR,
    GTM_REF_FLEET,
    GTM_REF_KEY,
    GTM_REF_ENDPOINT, /* "pool/endpoint"; stored into the struct gtm_target around the index */
    GTM_REF_KIND_COUNT
};

struct gtm_region {
    char *name;
    bool has_location;
    double lat, lon;
    char *failure_domain;           /* NULL = its own */
    struct gtm_fate *fate;          /* fate.h; NULL = none is stated */
    char *cloud;                    /* "aws/us-east-1", or NULL */
    double capacity_requests_per_s; /* negative = unknown */
    struct gtm_network *networks;   /* of the clients that run in it, for names of readers */
    size_t networks_count;
    struct gtm_srcpos pos;
};

enum gtm_monitor_kind {
    GTM_MONITOR_HTTP = 0,
    GTM_MONITOR_HTTPS,
    GTM_MONITOR_TCP,
    GTM_MONITOR_TLS,
    GTM_MONITOR_DNS,
    GTM_MONITOR_ICMP,
    GTM_MONITOR_GRPC,
    GTM_MONITOR_POSTGRESQL,
    GTM_MONITOR_REDIS,
    GTM_MONITOR_EXEC,
    GTM_MONITOR_PUSH,
    GTM_MONITOR_PROMETHEUS,
    GTM_MONITOR_MYSQL,
    GTM_MONITOR_KIND_COUNT
};
extern const char *const gtm_monitor_kind_words[GTM_MONITOR_KIND_COUNT];

/* What a database must be in order to count as healthy. */
enum gtm_monitor_role { GTM_MONITOR_ANY = 0, GTM_MONITOR_PRIMARY, GTM_MONITOR_STANDBY };

enum gtm_http_version {
    GTM_HTTP_AUTO = 0, /* https: what ALPN finds; http: 1.1 */
    GTM_HTTP_1_1,
    GTM_HTTP_2, /* http: with prior knowledge (RFC 9113 3.3) */
    GTM_HTTP_VERSION_COUNT
};

/* What a load report can say of an endpoint. */
enum gtm_load {
    GTM_LOAD_LOAD = 0,    /* utilisation: 1 = full */
    GTM_LOAD_CONNECTIONS, /* open now */
    GTM_LOAD_LATENCY_MS,  /* as its users see it */
    GTM_LOAD_REQUESTS_PER_S,
    GTM_LOAD_ERRORS, /* the share of requests that failed or were too slow */
    GTM_LOAD_COUNT
};
extern const char *const gtm_load_words[GTM_LOAD_COUNT]; /* "load", "connections", … */

/* How long an adaptive monitor waits for a server that sends nothing, its distance aside. */
#define GTM_MONITOR_SILENCE_MS 2500
struct gtm_monitor {
    char *name;
    enum gtm_monitor_kind kind;
    uint16_t port;           /* 1..65535 */
    char *path;              /* "/" */
    char *host;              /* Host header, or NULL: the endpoint's address */
    char *method;            /* "GET" */
    uint16_t *expect_status; /* NULL = 200..299 */
    size_t expect_status_count;
    char *expect_body; /* substring of the first 64 KiB, or NULL */
    char *send;        /* tcp, tls: bytes to send first, or NULL */
    enum gtm_http_version http_version;
    /* https, tls, grpc with tls: verified against tls_ca (NULL: the system's) for tls_name (NULL:
     * `host`, else the endpoint's address) unless tls_insecure; a certificate that ends within
     * tls_expiry_ms fails. */
    bool tls; /* grpc: over TLS; set for https and tls */
    bool tls_insecure;
    char *tls_ca, *tls_name, *tls_cert, *tls_key; /* paths and a name, or NULL */
    uint64_t tls_expiry_ms;
    char *query_name;      /* dns: absolute; NULL = the root */
    uint16_t query_type;   /* dns: default A, of the root NS */
    bool query_tcp;        /* dns: over TCP */
    unsigned expect_rcode; /* dns: default NOERROR */
    char *expect_answer;   /* dns: text of one rdata in the answer section, or NULL */
    char *grpc_service;    /* grpc: or NULL = the server as a whole */
    char *program;         /* exec: a file name in the node's exec_dir */
    char **args;           /* exec: "{address}", "{port}", "{endpoint}", "{pool}" are replaced */
    size_t args_count;
    char *push_token;                   /* push: path of the file with its token */
    char *load_pointer[GTM_LOAD_COUNT]; /* JSON pointers (RFC 6901) into the answer, or NULL */
    /* prometheus: the server as written, or NULL; from it `server`, `port`, `tls` and `path`. Its
     * token is push_token. */
    char *prometheus, *query;
    struct gtm_http_login login;
    struct gtm_network server;
    bool has_above, has_below;
    double above, below;
    /* postgresql, mysql, redis: these also use login.user, login.password_file, query,
     * expect_answer and the keys of TLS. */
    char *database; /* or NULL */
    enum gtm_monitor_role role;
    uint64_t max_lag_ms; /* 0 = no bound */
    bool keep_alive;     /* every check may use the connection of the one before */
    bool waits;          /* it has not begun: see tables/intent_waiting.h */
    unsigned interval_ms, timeout_ms, fall, rise;
    bool adaptive; /* no timeout was written: checks allow for distance and stalls on top of it */
    struct gtm_srcpos pos;
};
/* Is it probed? Of kind prometheus only those that name their server by `prometheus`: with `url`
 * they were accepted before anything asked, and an upgrade starts nothing. For the same reason a
 * monitor that `waits` is not probed. */
bool gtm_monitor_active(const struct gtm_monitor *monitor);

struct gtm_endpoint {
    char *name;
    unsigned region; /* index into regions */
    bool has_v4, has_v6;
    struct in_addr v4;
    struct in6_addr v6;
    uint32_t weight; /* 0..65535, default 100; 0 takes no users unless nothing else is left */
    double capacity_requests_per_s; /* negative = unknown */
    char *host; /* what CNAME, SRV, HTTPS and SVCB answers name; without the final dot; or NULL */
    /* Its addresses are looked up in DNS while gtmd runs (resolved.h): those of `srv`'s targets, or
     * else those of `host`. Then has_v4 and has_v6 say which families are looked up, and v4 and v6
     * mean nothing. */
    bool resolved;
    char *srv;                   /* without the final dot; or NULL */
    struct gtm_network *allowed; /* private networks in which such addresses may lie */
    size_t allowed_count;
    struct gtm_srcpos pos;
};

enum gtm_failback_mode { GTM_FAILBACK_AUTO = 0, GTM_FAILBACK_MANUAL };
struct gtm_pool {
    char *name;
    unsigned *monitors; /* indexes */
    size_t monitors_count;
    enum gtm_failback_mode failback_mode;
    unsigned failback_hold_ms, failback_ramp_ms;
    unsigned monitors_needed; /* of its monitors must be healthy; 0 = all. More healthy than that
                                 but not all: degraded */
    double degraded_weight;   /* × weight of a degraded endpoint, 0..1, default 0.5 */
    /* Flap penalty: every fall adds one, it halves every flap_half_life_ms; from flap_suppress on
     * a recovered endpoint is held until it is half of that, at most flap_hold_ms. 0 = off */
    unsigned flap_half_life_ms, flap_hold_ms;
    double flap_suppress;
    /* Spillover by utilisation: above spill_high users are shed until it is spill_low. Negative =
     * no spillover */
    double spill_low, spill_high;
    double panic; /* 0..1, default 0.5, 0 = off */
    /* Without has_, the default holds. Autoshift then moves users only while utilisations are
     * known. */
    bool has_autoshift, has_partial_failover;
    bool autoshift;
    bool partial_failover; /* the weight that a region lacks goes to its users' next region */
    struct gtm_endpoint *endpoints;
    size_t endpoints_count;
    uint32_t *by_name; /* indexes of endpoints, sorted by name; NULL in hand-made ones */
    struct gtm_srcpos pos;
};

enum gtm_steer {
    GTM_STEER_NEAREST = 0,
    GTM_STEER_GEO,
    GTM_STEER_WEIGHTED,
    GTM_STEER_FAILOVER,
    GTM_STEER_MULTIVALUE,
    GTM_STEER_LATENCY,
    GTM_STEER_LEAST_CONNECTIONS,
    GTM_STEER_RESPONSE_TIME,
    GTM_STEER_EWMA,
    GTM_STEER_STICKY,
    GTM_STEER_COUNT
};
extern const char *const gtm_steer_words[GTM_STEER_COUNT];

enum gtm_all_down {
    GTM_ALL_DOWN_FAIL_OPEN = 0,
    GTM_ALL_DOWN_LAST_GOOD,
    GTM_ALL_DOWN_FAIL_CLOSED,
    GTM_ALL_DOWN_BACKUP,
    GTM_ALL_DOWN_COUNT
};
extern const char *const gtm_all_down_words[GTM_ALL_DOWN_COUNT];

/* One row of a geo policy: any given condition list must contain the client (lists are or-ed
 * inside, and-ed between). */
struct gtm_route {
    struct gtm_network *networks;
    size_t networks_count;
    char (*countries)[3];
    size_t countries_count;
    char (*continents)[3];
    size_t continents_count;
    char (*subdivisions)[8]; /* "US-CA" */
    size_t subdivisions_count;
    uint32_t *asns;
    size_t asns_count;
    unsigned *regions; /* preference order */
    size_t regions_count;
    bool has_policy; /* instead of regions: answer as this policy does */
    unsigned policy;
    struct gtm_srcpos pos;
};

enum gtm_target_kind { GTM_TARGET_POOL = 0, GTM_TARGET_POLICY, GTM_TARGET_ENDPOINT };
struct gtm_target {
    enum gtm_target_kind kind;
    unsigned index;    /* of the pool (also an endpoint's pool) or policy */
    unsigned endpoint; /* within the pool, for GTM_TARGET_ENDPOINT */
    uint32_t weight;   /* 0..65535 */
    struct gtm_srcpos pos;
};

struct gtm_policy {
    char *name;
    enum gtm_steer steer;
    bool has_pool;
    unsigned pool;
    enum gtm_all_down all_down;
    bool has_backup;
    struct gtm_target backup; /* a pool or a policy */
    unsigned answers;         /* 1..GTM_ANSWERS_MAX; default 1, multivalue 8 */
    unsigned ttl_s;           /* default 30 */
    struct gtm_route *routes; /* geo */
    size_t routes_count;
    unsigned *order; /* regions: failover's `order`, geo's `default`; the default order elsewhere */
    size_t order_count;
    struct gtm_target *to; /* weighted, instead of a pool */
    size_t to_count;
    char *latency_file; /* latency: the table of networks; NULL = only what is pushed */
    struct gtm_followed followed;
    struct gtm_srcpos pos;
};

#define GTM_TYPE_A     1
#define GTM_TYPE_CNAME 5
#define GTM_TYPE_AAAA  28
#define GTM_TYPE_SRV   33
#define GTM_TYPE_SVCB  64
#define GTM_TYPE_HTTPS 65
#define GTM_TYPES_MAX  6 /* that can be dynamic */
struct gtm_dynamic_name {
    char *name;      /* relative to the zone, "@" for its top, "*" wildcards allowed */
    uint16_t *types; /* default A and AAAA; alias: those of the target */
    size_t types_count;
    char *alias;           /* instead of policy and group: another name of the zones served here,
                              absolute or relative to this zone, whose A and AAAA this one has
                              (what is called ALIAS or ANAME elsewhere); no CNAME, so also at the
                              top */
    uint16_t service_port; /* SRV, and HTTPS/SVCB when nonzero */
    uint16_t service_priority; /* SRV priority, SvcPriority; default 1 */
    char **alpn;               /* HTTPS, SVCB: "h2", "h3" */
    size_t alpn_count;
    bool has_policy;
    unsigned policy;
    bool has_group;
    unsigned group;
    bool reader;         /* of a group: any member close enough; else only the writer */
    unsigned max_lag_ms; /* with reader, 0 = no bound */
    bool nearest;        /* with reader: only the standbys that are nearest to the client */
    bool has_ttl;
    unsigned ttl_s;
    struct gtm_srcpos pos;
};

/* A TSIG key (RFC 8945). */
enum gtm_tsig_algorithm {
    GTM_TSIG_SHA1 = 0,
    GTM_TSIG_SHA224,
    GTM_TSIG_SHA256,
    GTM_TSIG_SHA384,
    GTM_TSIG_SHA512,
    GTM_TSIG_COUNT
};
extern const char *const gtm_tsig_words[GTM_TSIG_COUNT]; /* "hmac-sha256", … */
struct gtm_tsig_key {
    char *name; /* a domain name without the final dot, lower case */
    enum gtm_tsig_algorithm algorithm;
    char *secret_file; /* base64 */
    struct gtm_srcpos pos;
};
/* Another name server. */
struct gtm_zone_peer {
    struct gtm_network address; /* a whole address */
    uint16_t port;              /* default 53 */
    bool has_key;
    unsigned key; /* index into keys */
    struct gtm_srcpos pos;
};
/* Who may transfer a zone: in one of the networks (none given: anywhere) and, when it has one, with
 * the key. */
struct gtm_transfer_rule {
    struct gtm_network *networks;
    size_t networks_count;
    bool has_key;
    unsigned key;
    struct gtm_srcpos pos;
};

struct gtm_zone_conf {
    char *name; /* without the final dot, lower case */
    char *file; /* absolute or relative to the intent file's folder; resolved to a usable path; NULL
                   when the zone has primaries: then a copy is kept in data_dir */
    struct gtm_zone_peer *primaries; /* where it is transferred from */
    size_t primaries_count;
    struct gtm_zone_peer *secondaries; /* told of changes (NOTIFY), and may transfer */
    size_t secondaries_count;
    struct gtm_transfer_rule *transfer;
    size_t transfer_count;
    bool has_secondaries_follow;
    bool secondaries_follow;         /* the serial rises when the answers of dynamic names change */
    struct gtm_update_rule *updates; /* update.h */
    size_t updates_count;
    struct gtm_dnssec dnssec;
    struct gtm_dynamic_name *names;
    size_t names_count;
    struct gtm_srcpos pos;
};

/* A safety rule: what an order must leave behind. */
enum gtm_rule_kind {
    GTM_RULE_ANSWERS_LEFT = 0, /* endpoints that every answer can still draw on: at least min */
    GTM_RULE_REGIONS_OUT,      /* regions without users at a time: at most max */
    GTM_RULE_CAPACITY_LEFT,    /* room for the present users of every pool: at least min times */
    GTM_RULE_GATE,             /* a switch must stand at `allow` */
    GTM_RULE_COOLDOWN,         /* between two orders that take out different regions: at least
                                  time_ms */
    GTM_RULE_ASSERTION, /* of these switches, or regions, at_least stay on, or keep their users */
    /* These limit operations, and have no word on an order. */
    GTM_RULE_GROUPS_MOVING,  /* groups whose writers move at a time: at most max */
    GTM_RULE_AUTO_FAILOVERS, /* of one group within time_ms: at most max */
    GTM_RULE_STORE_STEADY,   /* an automatic failover wants a store that was well for time_ms */
    GTM_RULE_PLAN_GREEN,     /* a plan runs only green, and as it was shown */
    GTM_RULE_KIND_COUNT
};
static inline bool gtm_rule_is_limit(enum gtm_rule_kind kind)
{
    return kind >= GTM_RULE_GROUPS_MOVING;
}
#define GTM_RULE_LIMITS_MAX    8  /* rules of those kinds in one intent */
#define GTM_RULE_FAILOVERS_MAX 10 /* the greatest max of auto_failovers */
extern const char *const gtm_rule_kind_words[GTM_RULE_KIND_COUNT]; /* "answers_left", … */
/* Unapproved, of a gate: as planned, and an automatic failover waits for an approval. */
enum gtm_rule_when { GTM_RULE_ALWAYS = 0, GTM_RULE_PLANNED, GTM_RULE_UNAPPROVED };
extern const char *const gtm_rule_when_words[3];
enum gtm_switch { GTM_SWITCH_OFF = 0, GTM_SWITCH_ON };
extern const char *const gtm_switch_words[2]; /* "off", "on" */
#define GTM_RULE_OF_MAX 32
struct gtm_rule {
    char *name;
    enum gtm_rule_kind kind;
    double min, max;
    enum gtm_rule_when when; /* planned: only warns about a region whose verdict is down */
    char *switch_name;       /* gate; NULL: it has `of` */
    char **of;               /* gate, assertion: switches */
    size_t of_count;
    unsigned *regions; /* assertion, instead */
    size_t regions_count;
    unsigned at_least;
    enum gtm_switch allow;
    uint64_t time_ms; /* cooldown, auto_failovers, store_steady */
    unsigned people;  /* that an override takes; 0 = one */
    struct gtm_srcpos pos;
};

/* How many of the configured vantage regions must see a failure (policies/quorum.h). */
enum gtm_quorum { GTM_QUORUM_MAJORITY = 0, GTM_QUORUM_ANY, GTM_QUORUM_ALL };
/* What a vantage connects to in order to tell whether its own network works. */
struct gtm_canary {
    struct gtm_network address; /* a whole address */
    uint16_t port;
    struct gtm_srcpos pos;
};

/* The room that is kept. Has its defaults when the file has no such section. */
#define GTM_SHED_TIERS_MAX 16
enum gtm_survive { GTM_SURVIVE_ANY_REGION = 0, GTM_SURVIVE_NONE };
struct gtm_capacity_conf {
    enum gtm_survive survive;
    double buffer, hot_share, margin, budget_per_month;
    uint64_t warm_ms, burst_ms;
    bool has_budget;
    unsigned *shed; /* policies, the least important first */
    struct gtm_load_source *load;
    size_t shed_count, load_count;
    struct gtm_srcpos pos;
};

/* An object of the file that is accepted and has no effect. */
struct gtm_inactive {
    const char *kind; /* "monitor kind prometheus" or "name of a group"; constant */
    char *name;
    struct gtm_srcpos pos;
};

struct gtm_intent {
    struct gtm_region *regions;
    size_t regions_count;
    struct gtm_monitor *monitors;
    size_t monitors_count;
    struct gtm_pool *pools;
    size_t pools_count;
    struct gtm_policy *policies;
    size_t policies_count;
    struct gtm_zone_conf *zones;
    size_t zones_count;
    struct gtm_tsig_key *keys;
    size_t keys_count;
    unsigned *vantages; /* regions that vote; default all */
    size_t vantages_count;
    enum gtm_quorum quorum;
    bool local_verdicts; /* what one region cannot reach is taken out for its users */
    struct gtm_canary *canaries;
    size_t canaries_count;
    struct gtm_group *groups;
    size_t groups_count;
    struct gtm_rule *rules; /* as given: see gtm_intent_rule */
    size_t rules_count;
    bool has_capacity;
    struct gtm_capacity_conf capacity;
    struct gtm_fleet *fleets; /* fleet.h */
    size_t fleets_count;
    struct gtm_signal *signals; /* signal.h */
    size_t signals_count;
    struct gtm_alert_route *alerts; /* alert.h */
    size_t alerts_count;
    struct gtm_inactive *inactive;
    size_t inactive_count;
    char *path;                     /* of the file it came from */
    char sha256[65];                /* of its text, hex */
    struct gtm_intent_later *later; /* plans, drills, …: see intent_later.h */
    int refs;
    void (*fini)(struct gtm_intent *intent); /* by whoever made it: frees all that it holds */
};

/* Reads, checks and resolves a file. NULL when there is any error: then diags holds all of them
 * (and warnings in either case). May block and take long: worker threads only. Returns one
 * reference. */
struct gtm_intent *gtm_intent_load(const char *path, struct gtm_diags *diags);
/* The same from memory; `path` is only for messages and relative paths. Used by the fuzzer and the
 * API. */
struct gtm_intent *gtm_intent_parse(const char *path, const char *text, size_t len,
                                    struct gtm_diags *diags);
struct gtm_intent_reading {
    /* Of an intent that came from the cluster: secrets and certificates, which never travel, are
     * relative to this (the node file's folder); zone files and tables to the file's own. NULL: all
     * are. */
    const char *local_dir;
    /* The SHA-256 of an intent that is in force already, or GTM_INTENT_TAKEN: what earlier versions
     * let pass, and this one refuses, is only a warning in it. NULL: there is none. */
    const char *taken;
    /* The level of the release that put it in force (tables/intent_waiting.h); else this one's. */
    bool has_level;
    unsigned level;
};
#define GTM_INTENT_TAKEN "taken" /* whatever the text is */
struct gtm_intent *gtm_intent_load_as(const char *path, const struct gtm_intent_reading *reading,
                                      struct gtm_diags *diags);
struct gtm_intent *gtm_intent_parse_as(const char *path, const char *text, size_t len,
                                       const struct gtm_intent_reading *reading,
                                       struct gtm_diags *diags);
/* Atomic counting, any thread. */
struct gtm_intent *gtm_intent_ref(const struct gtm_intent *intent);
void gtm_intent_unref(struct gtm_intent *intent); /* NULL is fine */

/* Index by name, or -1. */
int gtm_intent_region(const struct gtm_intent *intent, const char *name);
int gtm_intent_pool(const struct gtm_intent *intent, const char *name);
int gtm_intent_policy(const struct gtm_intent *intent, const char *name);
int gtm_intent_zone(const struct gtm_intent *intent, const char *name);
int gtm_intent_group(const struct gtm_intent *intent, const char *name);
int gtm_group_member(const struct gtm_group *group, const char *name);
int gtm_pool_endpoint(const struct gtm_pool *pool, const char *name);
/* The same, for who knows where it probably is: another intent seldom reorders. */
int gtm_pool_endpoint_near(const struct gtm_pool *pool, const char *name, size_t guess);
/* How many checks the pool needs: every address of its endpoints by every active monitor. */
size_t gtm_pool_checks(const struct gtm_intent *intent, const struct gtm_pool *pool);
/* By policy: the longest TTL of a name that asks for it. New; NULL: out of memory. */
unsigned *gtm_intent_name_ttls(const struct gtm_intent *intent);

/* The safety rules in force, one by one: those of the file, and each default that none of them
 * replaces (deploy/docs/reference/rules.md). Borrowed; NULL behind the last. */
const struct gtm_rule *gtm_intent_rule(const struct gtm_intent *intent, size_t i);
/* Is that name in the list "a,b", which may be NULL? */
bool gtm_rule_is_named(const char *list, const char *name);

/* JSON Schema (2020-12) of the intent and of the node file, made from the tables that parse them.
 * New roots or NULL. */
struct gtm_json *gtm_intent_schema(void);
struct gtm_json *gtm_node_schema(void);

/* The whole intent as JSON in the file's own shape with defaults filled in (`gtmctl config show`).
 * New root or NULL. */
struct gtm_json *gtm_intent_to_json(const struct gtm_intent *intent);

#endif
