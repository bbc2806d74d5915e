/* SPDX-License-Identifier: Apache-2.0
 *
 * From a policy to Route 53's checks and records. See route53.h.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/zones/route53.h"
#include "gtm/model/schema/schema_forms.h"
#include "policies/resolve.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define TEXT_MAX   255 /* of a path and of a search string, in Route 53's API */
#define WEIGHT_MAX 255
#define ASKED      2 /* nodes for each endpoint */

/* From "Quotas" and "How Route 53 determines whether a health check is healthy" in its guide. */
#define RECORDS_MAX      100 /* of one name and type */
#define GEOPROXIMITY_MAX 30
#define VALUES_MAX       16000 /* characters in one batch of UPSERTs */
#define CHECKS_QUOTA     200
#define RESPONSE_MS      2000

#define TOKEN_MAX 128 /* of status.token */

bool route53_node_parse(const char *text, struct route53_node *ret)
{
    const char *host = strchr(text, '='), *colon = strrchr(text, ':');
    struct in6_addr address;
    struct gtm_error err = {0};
    *ret = (struct route53_node){.port = 0};
    if (!host || host - text > GTM_NAME_MAX || !gtm_host_port_ok(host + 1))
        return false;
    memcpy(ret->region, text, (size_t)(host - text));
    bool brackets = *++host == '[';
    size_t len = (size_t)(colon - host) - (brackets ? 2 : 0);
    if (len >= sizeof(ret->host) || gtm_form_name.parse(ret->region, NULL, &err) != GTM_OK)
        return false;
    memcpy(ret->host, host + brackets, len);
    ret->is_address = inet_pton(brackets ? AF_INET6 : AF_INET, ret->host, &address) == 1;
    ret->port = (unsigned)strtoul(colon + 1, NULL, 10);
    return true;
}

struct planning {
    const struct gtm_intent *intent;
    const struct gtm_policy *policy;
    const struct gtm_pool *pool;
    const struct gtm_monitor *monitor; /* NULL: Route 53 can run none */
    const struct route53_node *nodes;
    size_t nodes_count;
    bool by_host; /* the records are CNAMEs */
    uint32_t heaviest;
    struct gtm_json *checks, *records, *warnings;
};

static GTM_PRINTF(2, 3) void add_warning(const struct planning *p, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    char *text = gtm_vasprintf(fmt, args);
    va_end(args);
    gtm_json_append_str(p->warnings, text != NULL ? text : "out of memory");
    gtm_free(text);
}

/* ---- what Route 53 can do ---- */

/* Route 53's checkers are on the internet. Nothing is looked up, so a name is judged by its form.
 */
static bool is_public(const char *host)
{
    static const char *const internal[] = {"*.internal",
                                           "*.local",
                                           "*.localhost",
                                           "*.home.arpa",
                                           "*.consul",
                                           "*.svc",
                                           "internal-*.elb.amazonaws.com*",
                                           "dualstack.internal-*",
                                           "*.vpce.amazonaws.com"};
    bool v6 = strchr(host, ':') != NULL;
    struct gtm_network ip = {.family = v6 ? 6 : 4, .prefix_len = v6 ? 128 : 32};
    if (inet_pton(v6 ? AF_INET6 : AF_INET, host, ip.addr) == 1)
        return policy_address_allowed(&(struct gtm_endpoint){0}, &ip);
    for (size_t i = 0; i < sizeof(internal) / sizeof(internal[0]); i++)
        if (fnmatch(internal[i], host, FNM_CASEFOLD) == 0)
            return false;
    return strchr(host, '.') != NULL;
}

/* Route 53 sends GET without a client certificate, and takes any status from 200 to 399. */
static bool can_run(const struct gtm_monitor *m)
{
    if (m->kind == GTM_MONITOR_TCP || m->kind == GTM_MONITOR_TLS)
        return true;
    if (m->kind != GTM_MONITOR_HTTP && m->kind != GTM_MONITOR_HTTPS)
        return false;
    for (size_t i = 0; i < m->expect_status_count; i++)
        if (m->expect_status[i] < 200 || m->expect_status[i] >= 400)
            return false;
    return (strcmp(m->method, "GET") == 0 || strcmp(m->method, "HEAD") == 0) && !m->tls_cert &&
           m->http_version != GTM_HTTP_2 && strlen(m->path) <= TEXT_MAX &&
           (!m->expect_body || strlen(m->expect_body) <= TEXT_MAX);
}

static bool is_http(const struct gtm_monitor *m)
{
    return m->kind == GTM_MONITOR_HTTP || m->kind == GTM_MONITOR_HTTPS;
}

/* An endpoint's check must pass whenever it is healthy, so with `require` a monitor that may fail
 * on a healthy endpoint will not do. */
static const struct gtm_monitor *monitor_of(const struct gtm_intent *intent,
                                            const struct gtm_pool *pool)
{
    const struct gtm_monitor *best = NULL;
    if (pool->monitors_needed > 0 && pool->monitors_needed < pool->monitors_count)
        return NULL;
    for (size_t i = 0; i < pool->monitors_count; i++) {
        const struct gtm_monitor *m = &intent->monitors[pool->monitors[i]];
        if (can_run(m) && (!best || (is_http(m) && !is_http(best))))
            best = m;
    }
    return best;
}

static bool has_addresses(const struct gtm_endpoint *e)
{
    return !e->resolved && (e->has_v4 || e->has_v6);
}

static size_t in_region(const struct gtm_pool *pool, unsigned region)
{
    size_t count = 0;
    for (size_t i = 0; i < pool->endpoints_count; i++)
        count += pool->endpoints[i].region == region;
    return count;
}

static const char *aws_region(const struct gtm_region *region)
{
    bool aws = region->cloud && fnmatch("aws/*-*-[0-9]", region->cloud, FNM_PATHNAME) == 0;
    return aws ? region->cloud + 4 : NULL;
}

static int check_endpoint(const struct planning *p, const struct gtm_endpoint *e,
                          struct gtm_error *err)
{
    enum gtm_steer steer = p->policy->steer;
    const struct gtm_region *region = &p->intent->regions[e->region];
    bool regional = steer != GTM_STEER_WEIGHTED && steer != GTM_STEER_MULTIVALUE;
    if (p->by_host && !e->host)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "endpoint %s needs a host: the records are CNAMEs, because not every "
                             "endpoint has fixed addresses",
                             e->name);
    if (p->by_host && strcasecmp(e->host, p->policy->followed.name) == 0)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "the CNAME record of endpoint %s would point to itself; give the "
                             "endpoint a host of its own",
                             e->name);
    if (!p->by_host &&
        (e->has_v4 != p->pool->endpoints->has_v4 || e->has_v6 != p->pool->endpoints->has_v6))
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "endpoints %s and %s need addresses of the same families, because "
                             "Route 53 fails over only among records of one type",
                             p->pool->endpoints->name, e->name);
    if (regional && in_region(p->pool, e->region) > 1)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "region %s has several endpoints, but Route 53 takes one for each "
                             "region with steer: %s; list only the region's load balancer",
                             region->name, gtm_steer_words[steer]);
    if (e->weight == 0 && steer != GTM_STEER_WEIGHTED && steer != GTM_STEER_FAILOVER)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "endpoint %s has weight 0, but Route 53 would send users there; use "
                             "steer: weighted or failover for a standby",
                             e->name);
    if (steer == GTM_STEER_LATENCY && !aws_region(region))
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "region %s needs a cloud such as aws/us-east-1 for latency records",
                             region->name);
    for (const struct gtm_endpoint *other = p->pool->endpoints;
         steer == GTM_STEER_LATENCY && other < e; other++)
        if (strcmp(p->intent->regions[other->region].cloud, region->cloud) == 0)
            return gtm_error_set(
                err, GTM_EUNSUPPORTED,
                "endpoints %s and %s are both in %s, but Route 53 takes one latency record for "
                "each AWS region; use steer: nearest or weighted",
                other->name, e->name, region->cloud);
    return GTM_OK;
}

static int check_limits(const struct planning *p, struct gtm_error *err)
{
    size_t most = p->policy->steer == GTM_STEER_NEAREST ? GEOPROXIMITY_MAX : RECORDS_MAX;
    if (p->pool->endpoints_count > most)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "pool %s has %zu endpoints, but Route 53 takes %zu records for a name "
                             "with steer: %s; list fewer endpoints",
                             p->pool->name, p->pool->endpoints_count, most,
                             gtm_steer_words[p->policy->steer]);
    /* An inverted check that gets no answer is healthy, so nothing else would show the mistake. */
    for (size_t i = 0; i < p->nodes_count; i++)
        if (!is_public(p->nodes[i].host))
            return gtm_error_set(err, GTM_EUNSUPPORTED,
                                 "Route 53 cannot reach %.100s, so no drain would move users; give "
                                 "--status a public address",
                                 p->nodes[i].host);
    return GTM_OK;
}

static int check_policy(const struct planning *p, struct gtm_error *err)
{
    enum gtm_steer steer = p->policy->steer;
    if (steer != GTM_STEER_NEAREST && steer != GTM_STEER_LATENCY && steer != GTM_STEER_FAILOVER &&
        steer != GTM_STEER_WEIGHTED && steer != GTM_STEER_MULTIVALUE)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "steer: %s cannot be exported; use nearest, latency, failover, "
                             "weighted or multivalue",
                             gtm_steer_words[steer]);
    if (steer == GTM_STEER_FAILOVER && p->pool->endpoints_count != 2)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "Route 53 fails over between exactly two endpoints, and pool %s has "
                             "%zu; use steer: nearest or weighted",
                             p->pool->name, p->pool->endpoints_count);
    if (steer == GTM_STEER_MULTIVALUE && p->by_host)
        return gtm_error_set(err, GTM_EUNSUPPORTED,
                             "Route 53 has no multivalue CNAME records; use steer: weighted");
    int rc = check_limits(p, err);
    for (size_t i = 0; rc == GTM_OK && i < p->pool->endpoints_count; i++)
        rc = check_endpoint(p, &p->pool->endpoints[i], err);
    return rc;
}

/* ---- checks ---- */

/* Appends a check, and its index to `parent` unless that is NULL. Returns its config. No suffix
 * may end in another, or two endpoints could have checks of one name. */
static struct gtm_json *add_check(const struct planning *p, const struct gtm_endpoint *e,
                                  const char *suffix, struct gtm_json *parent)
{
    char name[2 * GTM_NAME_MAX + 32];
    snprintf(name, sizeof(name), "gtm-%s-%s%s", p->policy->name, e->name, suffix);
    if (parent)
        gtm_json_append_i64(parent, (int64_t)gtm_json_count(p->checks));
    struct gtm_json *check = gtm_json_append_object(p->checks);
    gtm_json_add_str(check, "name", name);
    return gtm_json_add_object(check, "config");
}

static void add_timing(struct gtm_json *config, unsigned port, unsigned failures)
{
    gtm_json_add_i64(config, "Port", port);
    gtm_json_add_i64(config, "RequestInterval", 10);
    gtm_json_add_i64(config, "FailureThreshold", failures);
}

static const char *address_text(const struct gtm_endpoint *e, bool v4, char out[INET6_ADDRSTRLEN])
{
    return v4 ? inet_ntop(AF_INET, &e->v4, out, INET6_ADDRSTRLEN)
              : inet_ntop(AF_INET6, &e->v6, out, INET6_ADDRSTRLEN);
}

/* Without the port, which Route 53 adds to the Host header by itself. An IPv6 address gives "". */
static const char *bare_host(const char *name, char out[TEXT_MAX + 1])
{
    bool usable = name && name[0] != '[';
    snprintf(out, TEXT_MAX + 1, "%.*s", usable ? (int)strcspn(name, ":") : 0, usable ? name : "");
    return out;
}

/* Route 53 has one name for the lookup, the Host header and SNI. Returns the monitor's name that it
 * cannot send, or NULL. A request without that name might always fail. */
static const char *unsent_name(const struct gtm_monitor *m, const char *sent)
{
    char host[TEXT_MAX + 1];
    if (bare_host(m->host, host)[0] && strcasecmp(host, sent) != 0)
        return m->host;
    return m->tls_name && strcasecmp(m->tls_name, sent) != 0 ? m->tls_name : NULL;
}

/* Route 53 checks one address of an endpoint. */
static const char *checked_address(const struct gtm_endpoint *e, char out[INET6_ADDRSTRLEN])
{
    return address_text(e, e->has_v4 && (!e->has_v6 || is_public(address_text(e, true, out))), out);
}

/* A wide network, such as 172.0.0.0/8, begins with a public address and holds private ones. */
static bool allows_private(const struct gtm_endpoint *e)
{
    static const struct gtm_network inner[] = {
        {4, 32, {10}}, {4, 32, {100, 64}}, {4, 32, {172, 16}}, {4, 32, {192, 168}}};
    bool any = false;
    for (size_t i = 0; i < e->allowed_count; i++)
        any |= !policy_address_allowed(&(struct gtm_endpoint){0}, &e->allowed[i]);
    for (size_t i = 0; i < sizeof(inner) / sizeof(inner[0]); i++)
        any |= policy_address_allowed(e, &inner[i]);
    return any;
}

/* Returns why Route 53's own check of the endpoint might never pass, or NULL. If that made all
 * records unhealthy, Route 53 would answer with all of them, whatever gtm says. */
static const char *why_unreachable(const struct gtm_endpoint *e)
{
    char address[INET6_ADDRSTRLEN];
    if (allows_private(e))
        return "allow_networks gives it private addresses";
    if (!is_public(has_addresses(e) ? checked_address(e, address) : e->host))
        return "it is not public";
    return e->resolved && !e->has_v4 ? "it checks a name only over IPv4" : NULL;
}

static void add_direct(const struct planning *p, const struct gtm_endpoint *e,
                       struct gtm_json *parent)
{
    const struct gtm_monitor *m = p->monitor;
    struct gtm_json *config = add_check(p, e, "-direct", parent);
    char type[24], address[INET6_ADDRSTRLEN], host[TEXT_MAX + 1];
    bare_host(has_addresses(e) ? m->host : e->host, host);
    const char *unsent = is_http(m) ? unsent_name(m, host) : NULL;
    bool http = is_http(m) && !unsent;
    if (unsent)
        add_warning(p,
                    "Route 53 cannot send the name %.255s to endpoint %s, so its own check there "
                    "only opens a TCP connection",
                    unsent, e->name);
    snprintf(type, sizeof(type), "%s%s",
             !http                          ? "TCP"
             : m->kind == GTM_MONITOR_HTTPS ? "HTTPS"
                                            : "HTTP",
             http && m->expect_body ? "_STR_MATCH" : "");
    gtm_json_add_str(config, "Type", type);
    if (has_addresses(e))
        gtm_json_add_str(config, "IPAddress", checked_address(e, address));
    if (host[0] && (http || !has_addresses(e)))
        gtm_json_add_str(config, "FullyQualifiedDomainName", host);
    add_timing(config, m->port, 3);
    if (http)
        gtm_json_add_str(config, "ResourcePath", m->path);
    if (http && m->expect_body)
        gtm_json_add_str(config, "SearchString", m->expect_body);
    if (http && m->kind == GTM_MONITOR_HTTPS && host[0])
        gtm_json_add_bool(config, "EnableSNI", true);
}

/* Best is a node in another region than the endpoint and the first node: it outlives both. */
static size_t best_node(const struct planning *p, const char *region, size_t start, size_t first)
{
    size_t best = 0;
    int most = -1;
    for (size_t i = 0; i < p->nodes_count; i++) {
        size_t at = (start + i) % p->nodes_count;
        const char *own = p->nodes[at].region;
        int points = 2 * (strcmp(own, region) != 0) +
                     3 * (first == SIZE_MAX || strcmp(own, p->nodes[first].region) != 0);
        if (at != first && points > most) {
            best = at;
            most = points;
        }
    }
    return best;
}

/* gtm has damped its answer already, so one failure is enough. */
static void add_keep_outs(const struct planning *p, const struct gtm_endpoint *e,
                          struct gtm_json *parent)
{
    const char *region = p->intent->regions[e->region].name;
    bool alone = in_region(p->pool, e->region) == 1;
    char path[2 * GTM_NAME_MAX + 32], suffix[24];
    snprintf(path, sizeof(path), "/keep-out/%s/%s%s", p->pool->name, alone ? "" : "endpoint/",
             alone ? region : e->name);
    if (1 + TOKEN_MAX + strlen(path) > TEXT_MAX)
        add_warning(p,
                    "Route 53 limits the length of a path; for endpoint %s, use a token of at most "
                    "%zu characters",
                    e->name, TEXT_MAX - 1 - strlen(path));
    for (size_t n = 0, at = SIZE_MAX; n < ASKED; n++) {
        at = best_node(p, region, (size_t)(e - p->pool->endpoints), at);
        snprintf(suffix, sizeof(suffix), "-keep-out-%zu", n + 1);
        struct gtm_json *config = add_check(p, e, suffix, parent);
        gtm_json_add_str(config, "Type", "HTTP");
        gtm_json_add_str(config, p->nodes[at].is_address ? "IPAddress" : "FullyQualifiedDomainName",
                         p->nodes[at].host);
        add_timing(config, p->nodes[at].port, 1);
        gtm_json_add_str(config, "TokenPath", path);
        gtm_json_add_bool(config, "Inverted", true);
    }
}

/* ---- records ---- */

static bool is_primary(const struct planning *p, const struct gtm_endpoint *e)
{
    const struct gtm_endpoint *other = &p->pool->endpoints[e == p->pool->endpoints];
    if ((e->weight == 0) != (other->weight == 0))
        return e->weight > 0;
    for (size_t i = 0; i < p->policy->order_count; i++)
        if (p->policy->order[i] == e->region || p->policy->order[i] == other->region)
            return p->policy->order[i] == e->region;
    return e < other;
}

static void add_routing(const struct planning *p, const struct gtm_endpoint *e,
                        struct gtm_json *record)
{
    const struct gtm_region *region = &p->intent->regions[e->region];
    enum gtm_steer steer = p->policy->steer;
    char text[32];
    if (steer == GTM_STEER_NEAREST) {
        struct gtm_json *at =
            gtm_json_add_object(gtm_json_add_object(record, "GeoProximityLocation"), "Coordinates");
        snprintf(text, sizeof(text), "%.2f", region->lat);
        gtm_json_add_str(at, "Latitude", text);
        snprintf(text, sizeof(text), "%.2f", region->lon);
        gtm_json_add_str(at, "Longitude", text);
    } else if (steer == GTM_STEER_LATENCY) {
        gtm_json_add_str(record, "Region", aws_region(region));
    } else if (steer == GTM_STEER_FAILOVER) {
        gtm_json_add_str(record, "Failover", is_primary(p, e) ? "PRIMARY" : "SECONDARY");
    } else if (steer == GTM_STEER_MULTIVALUE) {
        gtm_json_add_bool(record, "MultiValueAnswer", true);
    } else { /* rounded up, since 0 would make it a standby */
        gtm_json_add_i64(record, "Weight",
                         p->heaviest <= WEIGHT_MAX
                             ? e->weight
                             : (e->weight * WEIGHT_MAX + p->heaviest - 1) / p->heaviest);
    }
}

/* Its health check is the one that was added last. */
static void add_record(const struct planning *p, const struct gtm_endpoint *e, const char *type,
                       const char *value)
{
    struct gtm_json *record = gtm_json_append_object(p->records);
    gtm_json_add_str(record, "Name", p->policy->followed.name);
    gtm_json_add_str(record, "Type", type);
    gtm_json_add_str(record, "SetIdentifier", e->name);
    gtm_json_add_i64(record, "TTL", p->policy->ttl_s);
    gtm_json_add_str(gtm_json_append_object(gtm_json_add_array(record, "ResourceRecords")), "Value",
                     value);
    add_routing(p, e, record);
    gtm_json_add_i64(record, "HealthCheckId", (int64_t)gtm_json_count(p->checks) - 1);
}

static void add_endpoint(const struct planning *p, const struct gtm_endpoint *e)
{
    struct gtm_json *children = gtm_json_array();
    char address[INET6_ADDRSTRLEN];
    const char *unreachable = p->monitor ? why_unreachable(e) : NULL;
    if (unreachable)
        add_warning(p,
                    "Route 53 cannot check endpoint %s, because %s; only gtm's checks remove it, "
                    "so it does not fail over while gtm is down",
                    e->name, unreachable);
    else if (p->monitor)
        add_direct(p, e, children);
    add_keep_outs(p, e, children);
    struct gtm_json *config = add_check(p, e, "-all", NULL);
    gtm_json_add_str(config, "Type", "CALCULATED");
    gtm_json_add_i64(config, "HealthThreshold", (int64_t)gtm_json_count(children));
    gtm_json_add(config, "ChildHealthChecks", children);
    if (p->by_host)
        add_record(p, e, "CNAME", e->host);
    if (!p->by_host && e->has_v4)
        add_record(p, e, "A", address_text(e, true, address));
    if (!p->by_host && e->has_v6)
        add_record(p, e, "AAAA", address_text(e, false, address));
}

static void warn_of_monitor(const struct planning *p)
{
    const struct gtm_monitor *m = p->monitor;
    if (!m)
        add_warning(p, "Route 53 can run none of the pool's monitors, so it does not fail over "
                       "while gtm is down; require an http, https or tcp monitor");
    else if (is_http(m) && m->expect_body)
        add_warning(p, "Route 53 searches only the first 5,120 bytes of a body; make sure that "
                       "expect.body is within them");
    else if (m->kind == GTM_MONITOR_TLS || m->send || m->expect_body)
        add_warning(p,
                    "Route 53 only opens a TCP connection for monitor %s, so it misses other "
                    "failures while gtm is down; add an http or https monitor",
                    m->name);
    if (m && is_http(m) && !m->adaptive && m->timeout_ms > RESPONSE_MS)
        add_warning(p,
                    "Route 53 waits only 2 s for a response, which is less than the timeout of "
                    "monitor %s; make sure that healthy endpoints answer sooner",
                    m->name);
}

static void warn_of_records(const struct planning *p)
{
    const char *name = p->policy->followed.name;
    size_t characters = 0;
    for (size_t i = 0; p->by_host && i < p->pool->endpoints_count; i++)
        characters += strlen(p->pool->endpoints[i].host);
    if (characters > VALUES_MAX)
        add_warning(p, "the hosts are too long for one request to Route 53; use --terraform");
    if (p->by_host && strchr(name, '.') == strrchr(name, '.'))
        add_warning(
            p,
            "Route 53 refuses CNAME records at a zone's apex; change those of %s to alias records",
            name);
    if (p->policy->all_down == GTM_ALL_DOWN_FAIL_CLOSED)
        add_warning(p, "Route 53 does not follow all_down: fail_closed, and keeps answering when "
                       "all endpoints are down");
    if (gtm_json_count(p->checks) > CHECKS_QUOTA)
        add_warning(p,
                    "these are %zu health checks, and an AWS account may have %d by default; "
                    "request a higher quota first",
                    gtm_json_count(p->checks), CHECKS_QUOTA);
}

struct gtm_json *route53_plan(const struct gtm_intent *intent, const struct gtm_policy *policy,
                              const struct route53_node *nodes, size_t count, struct gtm_error *err)
{
    const struct gtm_pool *pool = &intent->pools[policy->pool];
    struct planning p = {
        intent, policy, pool, monitor_of(intent, pool), nodes, .nodes_count = count};
    for (size_t i = 0; i < pool->endpoints_count; i++) {
        p.by_host |= !has_addresses(&pool->endpoints[i]);
        p.heaviest =
            pool->endpoints[i].weight > p.heaviest ? pool->endpoints[i].weight : p.heaviest;
    }
    if (check_policy(&p, err) != GTM_OK)
        return NULL;
    struct gtm_json *plan = gtm_json_object();
    gtm_json_add_str(plan, "policy", policy->name);
    gtm_json_add_str(plan, "name", policy->followed.name);
    p.warnings = gtm_json_add_array(plan, "warnings");
    p.checks = gtm_json_add_array(plan, "checks");
    p.records = gtm_json_add_array(plan, "records");
    for (size_t i = 0; i < pool->endpoints_count; i++)
        add_endpoint(&p, &pool->endpoints[i]);
    warn_of_monitor(&p);
    warn_of_records(&p);
    char *text = gtm_json_print(plan, false); /* only a complete one can be printed */
    bool complete = text != NULL;
    gtm_free(text);
    if (complete)
        return plan;
    gtm_json_free(plan);
    gtm_error_nomem(err);
    return NULL;
}
