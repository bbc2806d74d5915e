/* SPDX-License-Identifier: Apache-2.0
 *
 * Which names are probed, as which clients, and the endpoint that an answer leads to. Queries go
 * through dns_answer and the view that the workers read, but are not counted as users' queries.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <ldns/ldns.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define CANDIDATES_MAX 8 /* names that are tried */
#define REPLY_BYTES    8192

/* ---- answers ---- */

/* Of a chain of CNAMEs the shortest TTL holds. */
static bool nth_record(const ldns_rr_list *records, uint16_t type, unsigned n,
                       struct synthetic__answer *ret)
{
    *ret = (struct synthetic__answer){.ttl_s = GTM_TTL_MAX_S};
    for (size_t i = 0; i < ldns_rr_list_rr_count(records); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(records, i);
        const ldns_rdf *data = ldns_rr_rdf(rr, 0);
        if (ldns_rr_ttl(rr) < ret->ttl_s)
            ret->ttl_s = ldns_rr_ttl(rr);
        if (ldns_rr_get_type(rr) != type || !data)
            continue;
        if (n > 0) {
            n--;
            continue;
        }
        size_t len = ldns_rdf_size(data);
        if (type == GTM_TYPE_CNAME && dns_name_check(ldns_rdf_data(data), len) > 0) {
            char text[DNS_NAME_TEXT_MAX];
            dns_name_text(ldns_rdf_data(data), text);
            len = strlen(text);
            snprintf(ret->host, sizeof(ret->host), "%.*s", (int)len - (text[len - 1] == '.'), text);
            return true;
        }
        if (type != GTM_TYPE_CNAME && len == (type == GTM_TYPE_A ? 4u : 16u)) {
            ret->address.family = type == GTM_TYPE_A ? 4 : 6;
            memcpy(ret->address.addr, ldns_rdf_data(data), len);
            return true;
        }
    }
    return false;
}

bool synthetic__read_record(const struct synthetic__name *name, const uint8_t *message, size_t len,
                            unsigned n, struct synthetic__answer *ret,
                            char why[SYNTHETIC_ERROR_BYTES])
{
    struct health_outcome outcome = {0};
    ldns_pkt *packet = NULL;
    uint16_t id = len >= 2 ? (uint16_t)(message[0] << 8 | message[1]) : 0;
    if (health_dns_judge(&name->ask, id, false, message, len, &outcome) != HEALTH_DNS_DECIDED) {
        snprintf(why, SYNTHETIC_ERROR_BYTES, "the name does not resolve: no answer");
        return false;
    }
    bool fine = outcome.result == HEALTH_RESULT_OK;
    snprintf(why, SYNTHETIC_ERROR_BYTES, "the name does not resolve: %s",
             !fine && outcome.text ? outcome.text : "the answer has no address");
    health_outcome_clear(&outcome);
    fine = fine && ldns_wire2pkt(&packet, message, len) == LDNS_STATUS_OK;
    /* A provider's own name server does not follow a CNAME into another zone. */
    bool by_cname = fine && name->resolver.addr_len > 0 &&
                    !nth_record(ldns_pkt_answer(packet), name->type, 0, ret);
    fine =
        fine && nth_record(ldns_pkt_answer(packet), by_cname ? GTM_TYPE_CNAME : name->type, n, ret);
    ldns_pkt_free(packet);
    return fine;
}

bool synthetic__resolve(const struct gtm_synthetic_opts *opts, const struct synthetic__name *name,
                        const struct gtm_network *client, struct synthetic__answer *ret,
                        char why[SYNTHETIC_ERROR_BYTES])
{
    struct dns_client from = {.family = client->family, .proto = DNS_PROTO_TCP};
    struct dns_answerer answerer = {.rand = {{0}}};
    uint8_t reply[REPLY_BYTES];
    memcpy(from.addr, client->addr, sizeof(from.addr));
    dns_answerer_init(&answerer, gtm_boot_ns());
    size_t len = dns_answer(&answerer, gtm_publisher_view(opts->publisher), &from, name->ask.query,
                            name->ask.len, reply, sizeof(reply));
    return synthetic__read_record(name, reply, len, 0, ret, why);
}

/* ---- servers ---- */

/* Returns a monitor that probes can use, or NULL. One that only connects is the last choice. */
static const struct gtm_monitor *monitor_of(const struct gtm_intent *intent,
                                            const struct gtm_pool *pool)
{
    const struct gtm_monitor *best = NULL;
    for (size_t i = 0; i < pool->monitors_count; i++) {
        const struct gtm_monitor *m = &intent->monitors[pool->monitors[i]];
        if (!health_asker_can(m))
            continue;
        if (m->kind != GTM_MONITOR_TCP && m->kind != GTM_MONITOR_TLS)
            return m;
        best = best ? best : m;
    }
    return best;
}

static bool answer_matches(const struct gtm_endpoint *e, const struct gtm_resolved *set,
                           const struct synthetic__answer *answer)
{
    if (e->resolved && answer->address.family)
        return gtm_resolved_find(set, &answer->address) != NULL;
    if (answer->address.family == 4)
        return e->has_v4 && memcmp(&e->v4, answer->address.addr, 4) == 0;
    if (answer->address.family == 6)
        return e->has_v6 && memcmp(&e->v6, answer->address.addr, 16) == 0;
    return e->host && strcasecmp(e->host, answer->host) == 0;
}

struct search {
    const struct gtm_intent *intent;
    const struct gtm_states *states;
    const struct synthetic__answer *answer;
    struct synthetic__server *found;
};

static void search_pool(void *ctx, unsigned index)
{
    const struct search *s = ctx;
    const struct gtm_pool *pool = &s->intent->pools[index];
    for (size_t i = 0; !s->found->monitor && i < pool->endpoints_count; i++) {
        const struct gtm_resolved *set = gtm_states_resolved(s->states, index, i);
        if (answer_matches(&pool->endpoints[i], set, s->answer))
            *s->found = (struct synthetic__server){pool, &pool->endpoints[i],
                                                   monitor_of(s->intent, pool), set};
    }
}

bool synthetic__server_of(const struct gtm_states *states, const struct synthetic__name *name,
                          const struct synthetic__answer *answer, struct synthetic__server *ret)
{
    const struct gtm_intent *intent = gtm_states_intent(states);
    int policy = gtm_intent_policy(intent, name->policy);
    *ret = (struct synthetic__server){0};
    if (policy >= 0)
        policy_pools(intent, (unsigned)policy, search_pool,
                     &(struct search){intent, states, answer, ret});
    return ret->endpoint != NULL;
}

/* ---- users ---- */

bool synthetic__leads_to(const struct gtm_states *states, const struct synthetic__name *name,
                         const struct synthetic__answer *answer, int region)
{
    struct synthetic__server server;
    return synthetic__server_of(states, name, answer, &server) &&
           (int)server.endpoint->region == region;
}

bool synthetic__find_client(const struct gtm_synthetic_opts *opts,
                            const struct synthetic__name *name, unsigned region,
                            struct gtm_network *ret_client, struct synthetic__answer *ret_answer)
{
    char why[SYNTHETIC_ERROR_BYTES];
    bool placed =
        gtm_publisher_client(opts->publisher, name->table, region, ret_client) == GTM_CLIENT_FOUND;
    for (unsigned draw = 0; draw < SYNTHETIC_DRAWS_MAX; draw++) {
        if (!placed) /* networks that are nowhere (RFC 2544), each with another hash */
            *ret_client = (struct gtm_network){4, 32, {198, 18, (uint8_t)draw, 1}};
        if (!synthetic__resolve(opts, name, ret_client, ret_answer, why)) {
            *ret_answer = (struct synthetic__answer){0};
            break;
        }
        if (synthetic__leads_to(gtm_state_facts(opts->state)->states, name, ret_answer,
                                (int)region))
            return true;
    }
    return placed;
}

/* ---- names ---- */

/* By table: the kinds of answer that can lead to a server in the region which can be asked. */
static void mark_tables(const struct gtm_compiled *compiled, unsigned region, uint8_t *kinds)
{
    const struct gtm_intent *intent = gtm_compiled_intent(compiled);
    for (size_t p = 0; p < intent->pools_count; p++) {
        const struct gtm_pool *pool = &intent->pools[p];
        unsigned has = 0;
        for (size_t i = 0; i < pool->endpoints_count; i++) {
            const struct gtm_endpoint *e = &pool->endpoints[i];
            if (e->region == region && (e->has_v4 || e->has_v6))
                has |= (e->has_v4 ? 1u << DNS_KIND_A : 0) | (e->has_v6 ? 1u << DNS_KIND_AAAA : 0) |
                       (e->host ? 1u << DNS_KIND_CNAME : 0);
        }
        size_t count = 0;
        const uint32_t *tables = gtm_compiled_pool_tables(compiled, p, &count);
        for (size_t i = 0; has && i < count && monitor_of(intent, pool); i++)
            kinds[tables[i]] |= (uint8_t)has;
    }
}

static bool make_query(struct synthetic__name *name)
{
    const struct gtm_monitor query = {.query_name = name->text, .query_type = name->type};
    struct health_dns_ask *ask = NULL;
    if (health_dns_ask_new(&query, &ask, NULL) != GTM_OK)
        return false;
    name->ask = *ask;
    health_dns_ask_free(ask);
    return true;
}

bool synthetic__provider_name(const struct gtm_intent *intent, size_t policy,
                              struct synthetic__name *ret)
{
    const struct gtm_policy *p = &intent->policies[policy];
    bool v4 = false, v6 = false;
    if (!p->followed.name)
        return false;
    for (size_t i = 0; i < intent->pools[p->pool].endpoints_count; i++) {
        v4 |= intent->pools[p->pool].endpoints[i].has_v4;
        v6 |= intent->pools[p->pool].endpoints[i].has_v6;
    }
    *ret = (struct synthetic__name){.type = v4   ? GTM_TYPE_A
                                            : v6 ? GTM_TYPE_AAAA
                                                 : GTM_TYPE_CNAME,
                                    .ttl_s = p->ttl_s + (p->followed.within_ms + 999) / 1000};
    snprintf(ret->text, sizeof(ret->text), "%s", p->followed.name);
    snprintf(ret->policy, sizeof(ret->policy), "%s", p->name);
    return gtm_resolver_parse(p->followed.resolver, &ret->resolver, NULL) == GTM_OK &&
           make_query(ret);
}

bool synthetic__provider_sends(const struct gtm_intent *intent, const struct synthetic__name *name,
                               unsigned region)
{
    int index = gtm_intent_policy(intent, name->policy);
    const struct gtm_policy *p = index < 0 ? NULL : &intent->policies[index];
    return p && (p->steer != GTM_STEER_FAILOVER || p->order_count == 0 || p->order[0] == region);
}

/* The names of providers that can lead to a server in the region which can be asked. */
static unsigned list_provider_names(const struct gtm_intent *intent, unsigned region,
                                    struct synthetic__name ret[CANDIDATES_MAX])
{
    unsigned count = 0;
    for (size_t p = 0; p < intent->policies_count && count < CANDIDATES_MAX; p++) {
        if (!intent->policies[p].followed.name)
            continue;
        const struct gtm_pool *pool = &intent->pools[intent->policies[p].pool];
        bool there = false;
        for (const struct gtm_endpoint *e = pool->endpoints;
             e < pool->endpoints + pool->endpoints_count; e++)
            there |= e->region == region && (e->has_v4 || e->has_v6);
        count +=
            there && monitor_of(intent, pool) && synthetic__provider_name(intent, p, &ret[count]);
    }
    return count;
}

/* The first name of the bunch; any label stands for a wildcard. */
static bool make_name(const struct gtm_compiled *compiled, const struct gtm_bunch *bunch,
                      unsigned kinds, struct synthetic__name *ret)
{
    const struct gtm_intent *intent = gtm_compiled_intent(compiled);
    const struct gtm_zone_conf *zone = &intent->zones[bunch->zone];
    const char *name = zone->names[bunch->first].name;
    struct gtm_steered steered = gtm_compiled_steered(compiled, bunch->table);
    if (!steered.policy)
        return false;
    *ret = (struct synthetic__name){.type = dns_kind_type((enum dns_kind)__builtin_ctz(kinds)),
                                    .ttl_s = steered.ttl_s,
                                    .table = bunch->table};
    snprintf(ret->policy, sizeof(ret->policy), "%s", intent->policies[steered.index].name);
    bool top = strcmp(name, "@") == 0, wild = name[0] == '*';
    int len = snprintf(ret->text, sizeof(ret->text), "%s%s%s%s", wild ? "scout" : "",
                       top ? "" : name + wild, top ? "" : ".", zone->name);
    return len < (int)sizeof(ret->text) && make_query(ret);
}

/* Those of providers come first. Then the order of the file counts, so that operators can choose.
 */
static unsigned list_candidates(const struct gtm_compiled *compiled, unsigned region,
                                const uint8_t *kinds, struct synthetic__name ret[CANDIDATES_MAX])
{
    const struct gtm_bunches *all = gtm_compiled_bunches(compiled);
    unsigned count = list_provider_names(gtm_compiled_intent(compiled), region, ret), own = count;
    for (size_t i = 0; i < all->names && count < CANDIDATES_MAX; i++) {
        const struct gtm_bunch *bunch = &all->bunches[all->bunch_of[i]];
        unsigned usable = bunch->kinds & kinds[bunch->table], same = own;
        if (!usable || all->zone_base[bunch->zone] + bunch->first != i ||
            !make_name(compiled, bunch, usable, &ret[count]))
            continue;
        while (strcmp(ret[same].policy, ret[count].policy) != 0)
            same++;
        count += same == count;
    }
    return count;
}

static unsigned pick_names(const struct gtm_synthetic_opts *opts, unsigned region,
                           const struct synthetic__name *names, unsigned count,
                           struct synthetic__name *ret)
{
    unsigned taken = 0;
    for (unsigned i = 0; i < count && taken < SYNTHETIC_NAMES_MAX; i++) {
        struct gtm_network client;
        struct synthetic__answer answer;
        if (names[i].resolver.addr_len > 0
                ? synthetic__provider_sends(opts->host->now->intent, &names[i], region)
                : synthetic__find_client(opts, &names[i], region, &client, &answer))
            ret[taken++] = names[i];
    }
    if (taken == 0 && count > 0) /* a region that stands by: nobody should notice */
        ret[taken++] = names[0];
    return taken;
}

unsigned synthetic__choose_names(const struct gtm_synthetic_opts *opts, const char *region,
                                 struct synthetic__name ret[SYNTHETIC_NAMES_MAX],
                                 char why[GTM_OPERATION_TEXT_BYTES])
{
    const struct gtm_compiled *compiled = gtm_publisher_compiled(opts->publisher);
    struct synthetic__name names[CANDIDATES_MAX];
    struct gtm_compiled_info info;
    if (!compiled || gtm_compiled_intent(compiled) != opts->host->now->intent) {
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "this node does not answer yet");
        return 0;
    }
    int index = gtm_intent_region(opts->host->now->intent, region);
    gtm_compiled_info(compiled, &info);
    uint8_t *kinds = gtm_calloc(info.tables + 1, 1);
    if (!kinds) {
        snprintf(why, GTM_OPERATION_TEXT_BYTES, "out of memory");
        return 0;
    }
    if (index >= 0)
        mark_tables(compiled, (unsigned)index, kinds);
    unsigned count = pick_names(opts, (unsigned)index, names,
                                list_candidates(compiled, (unsigned)index, kinds, names), ret);
    gtm_free(kinds);
    why[0] = '\0';
    if (count == 0)
        snprintf(why, GTM_OPERATION_TEXT_BYTES,
                 "no name leads to an endpoint in %s that synthetic probes can query: give its "
                 "pool a monitor of kind http, https, grpc, tcp, tls or dns",
                 region);
    return count;
}
