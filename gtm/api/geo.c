/* SPDX-License-Identifier: Apache-2.0
 *
 * /geo and /explain. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/traffic/diversions.h"
#include "gtm/base/mem.h"
#include "gtm/cluster/rollout/rollout.h"
#include "gtm/model/location.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ldns/ldns.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- /geo --- */

static void add_age(struct gtm_json *one, const struct gtm_api_parts *d, int64_t built_s)
{
    gtm_json_add_time(one, "built_at", built_s * 1000);
    gtm_json_add_i64_if(one, "age_seconds", built_s, gtm_wall_ms(d->clock) / 1000 - built_s);
}

static void add_database(struct gtm_json *list, const struct gtm_api_parts *d, const char *path,
                         const struct dns_geodb_info *info)
{
    struct gtm_json *one = gtm_json_append_object(list);
    gtm_json_add_str(one, "path", path);
    gtm_json_add_str(one, "kind", info ? info->kind : NULL);
    gtm_json_add_str(one, "type", info ? info->type : NULL);
    add_age(one, d, info ? info->built_s : 0);
    gtm_json_add_i64(one, "networks", info ? (int64_t)info->networks : 0);
}

void gtm_api_get_geo(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_geo *geo = d->now->geo;
    const struct gtm_reload_status *status = gtm_reload_status(d->reload);
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_bool(one, "loaded", geo != NULL);
    gtm_json_add_time(one, "loaded_at", geo ? geo->loaded_ms : 0);
    gtm_json_add_str(one, "error", status->geo_ok ? NULL : status->geo_error);
    struct gtm_json *list = gtm_json_add_array(one, "databases");
    for (size_t i = 0; geo && i < geo->count; i++)
        add_database(list, d, geo->paths[i], &geo->infos[i]);
    for (size_t i = 0; !geo && i < d->now->node->geo_databases_count; i++)
        add_database(list, d, d->now->node->geo_databases[i], NULL);
    gtm_json_add_i64(one, "networks_ipv4", geo ? (int64_t)geo->db->v4_count : 0);
    gtm_json_add_i64(one, "networks_ipv6", geo ? (int64_t)geo->db->v6_count : 0);
    gtm_json_add_i64(one, "locations", geo ? (int64_t)geo->db->locations_count : 0);
    struct gtm_compiled_info info = {0};
    if (d->now->compiled)
        gtm_compiled_info(d->now->compiled, &info);
    struct gtm_json *maps = gtm_json_add_object(one, "class_maps");
    gtm_json_add_i64(maps, "count", (int64_t)info.maps);
    gtm_json_add_i64(maps, "bytes", (int64_t)info.map_bytes);
    gtm_json_add_i64(maps, "classes", (int64_t)info.classes);
    gtm_api_item(req, 200, "Geo", one);
}

/* --- addresses --- */

struct client {
    int family; /* 4 or 6 */
    uint8_t addr[16];
    unsigned prefix_len;
};

/* "ADDRESS" or "ADDRESS/LENGTH". An IPv4-mapped address counts as IPv4; what lies beyond the length
 * is cleared. */
static bool parse_client(const char *text, bool allow_length, struct client *ret)
{
    char addr[INET6_ADDRSTRLEN];
    size_t n = strcspn(text, "/");
    if (n >= sizeof(addr) || (text[n] && !allow_length))
        return false;
    memcpy(addr, text, n);
    addr[n] = 0;
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
    *ret = (struct client){.family = 4};
    bool was_mapped = false;
    if (inet_pton(AF_INET, addr, ret->addr) != 1) {
        if (inet_pton(AF_INET6, addr, ret->addr) != 1)
            return false;
        was_mapped = !memcmp(ret->addr, mapped, sizeof(mapped));
        ret->family = was_mapped ? 4 : 6;
        if (was_mapped) {
            memmove(ret->addr, ret->addr + 12, 4);
            memset(ret->addr + 4, 0, 12);
        }
    }
    unsigned bits = ret->family == 4 ? 32 : 128;
    ret->prefix_len = bits;
    if (text[n]) {
        char *end = NULL;
        unsigned long len = strtoul(text + n + 1, &end, 10);
        if (text[n + 1] < '0' || text[n + 1] > '9' || *end || len > (was_mapped ? 128 : bits))
            return false;
        if (was_mapped)
            len = len < 96 ? 0 : len - 96;
        ret->prefix_len = (unsigned)len;
    }
    for (unsigned bit = ret->prefix_len; bit < bits; bit++)
        ret->addr[bit / 8] &= (uint8_t) ~(0x80u >> (bit % 8));
    return true;
}

/* What the databases say, NULL = no database. */
static const struct gtm_location *locate(const struct gtm_api_parts *d, const struct client *client,
                                         unsigned *ret_prefix_len)
{
    *ret_prefix_len = 0;
    if (!d->now->geo)
        return NULL;
    return dns_geodb_find(d->now->geo->db, client->family, client->addr, ret_prefix_len);
}

static void add_prefix(struct gtm_json *one, const struct client *client, unsigned prefix_len)
{
    uint8_t net[16];
    char addr[INET6_ADDRSTRLEN], text[INET6_ADDRSTRLEN + 8];
    memcpy(net, client->addr, sizeof(net));
    for (unsigned bit = prefix_len; bit < (client->family == 4 ? 32u : 128u); bit++)
        net[bit / 8] &= (uint8_t) ~(0x80u >> (bit % 8));
    if (!inet_ntop(client->family == 4 ? AF_INET : AF_INET6, net, addr, sizeof(addr)))
        addr[0] = 0;
    snprintf(text, sizeof(text), "%s/%u", addr, prefix_len);
    gtm_json_add_str(one, "prefix", text);
}

void gtm_api_get_geo_lookup(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const char *text = gtm_api_query(req, "address");
    struct client client;
    if (!text || !parse_client(text, false, &client)) {
        gtm_api_bad_request(req, "address must be an IPv4 or IPv6 address");
        return;
    }
    unsigned prefix_len = 0;
    const struct gtm_location *loc = locate(d, &client, &prefix_len);
    const struct gtm_location nothing = {0};
    bool found = loc && prefix_len > 0;
    loc = loc ? loc : &nothing;
    const struct gtm_country *country = loc->country[0] ? gtm_country_find(loc->country) : NULL;
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "address", text);
    gtm_json_add_bool(one, "found", found);
    if (found)
        add_prefix(one, &client, prefix_len);
    else
        gtm_json_add_null(one, "prefix");
    gtm_json_add_text(one, "country", loc->country);
    gtm_json_add_text(one, "country_name", country ? country->name : NULL);
    gtm_json_add_text(one, "continent", loc->continent);
    gtm_json_add_text(one, "subdivision", loc->subdivision);
    gtm_json_add_num_if(one, "latitude", loc->has_point, loc->lat);
    gtm_json_add_num_if(one, "longitude", loc->has_point, loc->lon);
    gtm_json_add_num_if(one, "asn", loc->asn, loc->asn);
    gtm_api_item(req, 200, "GeoLookup", one);
}

/* --- /explain --- */

void gtm_api_get_explain(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    struct gtm_rollouts *rollouts = GTM_MODULE(d, rollouts);
    const char *name = gtm_api_query(req, "name"), *type = gtm_api_query(req, "type");
    const char *from = gtm_api_query(req, "client"), *by = gtm_api_query(req, "resolver");
    struct client client, resolver;
    if (!name || !*name || !from || !parse_client(from, true, &client)) {
        gtm_api_bad_request(req, "name and client=ADDRESS or ADDRESS/LENGTH must be given");
        return;
    }
    if (!parse_client(by ? by : "127.0.0.1", false, &resolver)) {
        gtm_api_bad_request(req, "resolver must be an IPv4 or IPv6 address");
        return;
    }
    ldns_rr_type number = type ? ldns_get_rr_type_by_name(type) : LDNS_RR_TYPE_A;
    if (number == 0 || (unsigned)number > UINT16_MAX) {
        gtm_api_bad_request(req, "'%.40s' is no record type", type);
        return;
    }
    unsigned prefix_len = 0, shifted[GTM_REGIONS_MAX];
    const struct gtm_facts *facts = gtm_api_facts(d);
    for (size_t r = 0; r < facts->intent->regions_count; r++)
        shifted[r] = facts->shifted[r] > 0 || gtm_facts_drill(facts, r);
    struct gtm_explain_query query = {.name = name,
                                      .type = (uint16_t)number,
                                      .family = (uint8_t)client.family,
                                      .prefix_len = client.prefix_len,
                                      .loc = locate(d, &client, &prefix_len),
                                      .from_family = (uint8_t)resolver.family,
                                      .from_loc = locate(d, &resolver, &prefix_len),
                                      .shifted = shifted};
    memcpy(query.addr, client.addr, sizeof(query.addr));
    memcpy(query.from, resolver.addr, sizeof(query.from));
    struct gtm_error err = {0};
    struct gtm_json *item =
        gtm_explain(d->publisher, gtm_state_facts(d->state)->states, &query, &err);
    gtm_api_add_transfer(d, item);
    gtm_api_add_emergency(d, item);
    gtm_api_explain_diversions(facts, item);
    if (item && gtm_rollouts_answers(rollouts))
        gtm_json_add_i64(item, "canary_rev", gtm_rollouts_tried_rev(rollouts));
    if (item)
        gtm_api_item(req, 200, "Explain", item);
    else if (err.code == GTM_EPARSE)
        gtm_api_bad_request(req, "%s", err.text);
    else if (err.code == GTM_ESTATE)
        gtm_api_problem(req, 503, "starting", "nothing is served yet");
    else
        gtm_api_problem(req, 500, "internal", "%s", err.text[0] ? err.text : "out of memory");
}
