/* SPDX-License-Identifier: Apache-2.0
 *
 * A look: the parent's servers by the resolver, their addresses, then each of them. See parent.h.
 */
#include "dns/parent/parent_int.h"
#include "gtm/base/mem.h"
#include "gtm/model/schema/schema_forms.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

static struct dns__question to_resolver(const struct dns_parent_ask *ask, const uint8_t *name,
                                        uint16_t type)
{
    return (struct dns__question){
        .name = name, .type = type, .recursive = true, .to = ask->resolver, .to_count = 1};
}

/* The nearest name above the zone that has name servers. */
static int find_parent(const struct dns_parent_ask *ask, const uint8_t **ret_parent,
                       struct dns_parent_set *names, struct gtm_error *err)
{
    char text[DNS_NAME_TEXT_MAX];
    const uint8_t *name = ask->zone;
    int rc = 0;

    while (rc == 0 && names->count == 0) {
        if (name[0] == 0)
            return gtm_error_set(err, GTM_ENOTFOUND,
                                 "the resolver %s knows no name server of any zone above",
                                 ask->resolver->text);
        name += 1 + name[0];
        struct dns__question q = to_resolver(ask, name, DNS_TYPE_NS);

        rc = dns__exchange(ask, &q, 1, err);
        if (rc == 0 && !q.reply)
            rc = gtm_error_set(err, GTM_EUNREACHABLE, "%s", q.why);
        else if (rc == 0 && !ldns_pkt_ra(q.reply) && !ldns_pkt_aa(q.reply))
            rc = gtm_error_set(err, GTM_EDENIED, "%s: it does not resolve for this node",
                               ask->resolver->text);
        else if (rc == 0)
            rc = dns__set_add(names, ldns_pkt_answer(q.reply), name, DNS_TYPE_NS, 1, err);
        if (rc != 0 && rc != GTM_ESTATE)
            gtm_error_wrap(err, "the resolver does not name the servers of %s",
                           dns_name_text(name, text));
        dns__forget(&q, 1);
    }
    *ret_parent = name;
    return rc;
}

static uint16_t port_for(const struct gtm_network *address, const struct gtm_listen *resolver)
{
    struct sockaddr_in6 either; /* the port has one place in both */

    memcpy(&either, &resolver->addr, sizeof either);
    bool loopback = address->family == 4 ? address->addr[0] == 127
                                         : memcmp(address->addr, &in6addr_loopback, 16) == 0;

    return loopback ? ntohs(either.sin6_port) : 53;
}

void dns__add_address(struct dns__server *server, const uint8_t *address, size_t bytes,
                      const struct gtm_listen *resolver)
{
    struct gtm_listen_raw raw = {
        .address = {.family = bytes == 4 ? 4 : 6, .prefix_len = (uint8_t)(8 * bytes)}};

    memcpy(raw.address.addr, address, bytes);
    raw.port = resolver ? port_for(&raw.address, resolver) : 53;
    gtm_listen_make(&raw, &server->addresses[server->count++]);
}

/* Half of the room for each family. Whatever the owner is: the name may be an alias. */
static void add_addresses(struct dns__server *server, const struct dns__question *q)
{
    const ldns_rr_list *section = q->reply ? ldns_pkt_answer(q->reply) : NULL;
    size_t bytes = q->type == DNS_TYPE_A ? 4 : 16, most = server->count + DNS__ADDRESSES_MAX / 2;

    for (size_t i = 0; i < ldns_rr_list_rr_count(section) && server->count < most; i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        const ldns_rdf *field = ldns_rr_rdf(rr, 0);

        if (ldns_rr_get_type(rr) == q->type && field && ldns_rdf_size(field) == bytes)
            dns__add_address(server, ldns_rdf_data(field), bytes, q->to);
    }
}

int dns__find_addresses(const struct dns_parent_ask *ask, struct dns__server *servers, size_t count,
                        struct gtm_error *err)
{
    struct dns__question questions[DNS__ASKED_MAX];

    for (size_t i = 0; i < 2 * count; i++)
        questions[i] = to_resolver(ask, servers[i / 2].name, i % 2 ? DNS_TYPE_AAAA : DNS_TYPE_A);
    int rc = dns__exchange(ask, questions, 2 * count, err);

    for (size_t i = 0; i < count; i++) {
        const struct dns__question *q = &questions[2 * i];

        add_addresses(&servers[i], q);
        add_addresses(&servers[i], q + 1);
        snprintf(servers[i].why, sizeof servers[i].why, "the resolver gives no address for it%s%s",
                 q->reply ? "" : ": ", q->reply ? "" : q->why);
    }
    dns__forget(questions, 2 * count);
    return rc;
}

/* q: its two questions. */
static int hear(struct dns_parent_finding *finding, const uint8_t *parent,
                const struct dns__server *server, const struct dns__question *q,
                struct gtm_error *err)
{
    char name[DNS_NAME_TEXT_MAX];
    struct gtm_error why = {0};
    size_t i = finding->servers_count++;

    if (server->count == 0)
        gtm_error_set(&why, GTM_ENOTFOUND, "%s", server->why);
    else if (!q[0].reply || !q[1].reply)
        gtm_error_set(&why, GTM_EUNREACHABLE, "%s", q[q[0].reply != NULL].why);
    else
        why.code = dns__take_replies(finding, i, q->name, parent, q[0].reply, q[1].reply, &why);
    finding->servers[i].name = gtm_strdup(dns_name_text(server->name, name));
    finding->servers[i].silent = why.code ? gtm_strdup(why.text) : NULL;
    if (!finding->servers[i].name || (why.code && !finding->servers[i].silent))
        return gtm_error_set(err, GTM_ENOMEM, "no memory for a look at the parent");
    return 0;
}

static bool all_have_all(const struct dns_parent_set *set, uint32_t servers)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->records[i].servers != servers)
            return false;
    return true;
}

static int ask_servers(const struct dns_parent_ask *ask, const uint8_t *parent,
                       const struct dns__server *servers, size_t count,
                       struct dns_parent_finding *finding, struct gtm_error *err)
{
    struct dns__question questions[DNS__ASKED_MAX];

    for (size_t i = 0; i < 2 * count; i++)
        questions[i] = (struct dns__question){.name = ask->zone,
                                              .type = i % 2 ? DNS_TYPE_NS : DNS_TYPE_DS,
                                              .to = servers[i / 2].addresses,
                                              .to_count = servers[i / 2].count};
    int rc = dns__exchange(ask, questions, 2 * count, err);

    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = hear(finding, parent, &servers[i], &questions[2 * i], err);
    dns__forget(questions, 2 * count);
    if (rc == 0 && !finding->answered)
        return gtm_error_set(err, GTM_EUNREACHABLE, "no name server of %s answers; %s: %s",
                             finding->parent, finding->servers[0].name, finding->servers[0].silent);
    finding->all_answered = finding->answered == (UINT32_C(1) << count) - 1;
    finding->agree = all_have_all(&finding->ds, finding->answered) &&
                     all_have_all(&finding->ns, finding->answered);
    return rc;
}

static int by_name(const void *a, const void *b)
{
    return dns_name_compare(((const struct dns_parent_record *)a)->rdata,
                            ((const struct dns_parent_record *)b)->rdata);
}

struct dns_parent_finding *dns_parent_look(const struct dns_parent_ask *ask, struct gtm_error *err)
{
    static_assert(DNS_PARENT_RECORDS_MAX <= DNS_PARENT_SERVERS_MAX, "each name is a server");
    struct dns__server servers[DNS_PARENT_SERVERS_MAX] = {0};
    struct dns_parent_set names = {0};
    struct dns_parent_finding *finding = NULL;
    const uint8_t *parent = ask->zone;
    char text[DNS_NAME_TEXT_MAX];
    int rc = find_parent(ask, &parent, &names, err);

    /* Resolvers rotate them, and what is said of a zone should not change with that. */
    qsort(names.records, names.count, sizeof *names.records, by_name);
    for (size_t i = 0; i < names.count; i++)
        servers[i].name = names.records[i].rdata;
    rc = rc ? rc : dns__find_addresses(ask, servers, names.count, err);
    if (rc == 0) {
        finding = gtm_calloc(1, sizeof *finding);
        if (finding)
            finding->parent = gtm_strdup(dns_name_text(parent, text));
        rc = finding && finding->parent
                 ? ask_servers(ask, parent, servers, names.count, finding, err)
                 : gtm_error_set(err, GTM_ENOMEM, "no memory for a look at the parent");
    }
    dns_parent_set_fini(&names);
    if (rc == 0)
        return finding;
    dns_parent_finding_free(finding);
    return NULL;
}

void dns_parent_finding_free(struct dns_parent_finding *finding)
{
    if (!finding)
        return;
    for (size_t i = 0; i < finding->servers_count; i++) {
        gtm_free(finding->servers[i].name);
        gtm_free(finding->servers[i].silent);
    }
    dns_parent_set_fini(&finding->ds);
    dns_parent_set_fini(&finding->ns);
    dns_parent_set_fini(&finding->glue);
    gtm_free(finding->parent);
    gtm_free(finding);
}

static int locate(const struct dns_parent_ask *ask, const char *text, struct dns__server *server,
                  uint8_t name[DNS_NAME_MAX], struct gtm_error *err)
{
    size_t len = 0;

    if (gtm_resolver_parse(text, server->addresses, NULL) == 0) {
        server->count = 1;
        return 0;
    }
    if (strchr(text, ':') || dns_name_parse(text, strlen(text), NULL, name, &len, NULL) != 0)
        return gtm_error_set(err, GTM_EINVAL, "it is neither a name nor ADDRESS[:PORT]");
    if (!ask->resolver)
        return gtm_error_set(err, GTM_EINVAL,
                             "a name needs a resolver: set dns.parent_check, or give the address");
    server->name = name;
    int rc = dns__find_addresses(ask, server, 1, err);

    return rc || server->count ? rc : gtm_error_set(err, GTM_ENOTFOUND, "%s", server->why);
}

int dns_parent_ask_keys(const struct dns_parent_ask *ask, const char *server,
                        struct dns_parent_set *out, struct gtm_error *err)
{
    uint8_t name[DNS_NAME_MAX];
    struct dns__server found = {0};
    int rc = locate(ask, server, &found, name, err);
    struct dns__question q = {
        .name = ask->zone, .type = DNS_TYPE_DNSKEY, .to = found.addresses, .to_count = found.count};

    *out = (struct dns_parent_set){0};
    rc = rc ? rc : dns__exchange(ask, &q, 1, err);
    if (rc == 0)
        rc = q.reply ? dns__take_keys(out, ask->zone, q.reply, err)
                     : gtm_error_set(err, GTM_EUNREACHABLE, "%s", q.why);
    dns__forget(&q, 1);
    if (rc != 0) {
        dns_parent_set_fini(out);
        gtm_error_wrap(err, "no keys from %.100s", server);
    }
    return rc;
}

int dns_parent_ask_ttl(const struct dns_parent_ask *ask, const char *server, uint32_t *ret_ttl_s,
                       struct gtm_error *err)
{
    uint8_t name[DNS_NAME_MAX];
    struct dns__server found = {0};
    int rc = locate(ask, server, &found, name, err);
    struct dns__question q[2] = {
        {.name = ask->zone, .type = DNS_TYPE_SOA, .to = found.addresses, .to_count = found.count},
        {.name = ask->zone, .type = DNS_TYPE_NS, .to = found.addresses, .to_count = found.count}};

    *ret_ttl_s = 0;
    rc = rc ? rc : dns__exchange(ask, q, 2, err);
    for (size_t i = 0; rc == 0 && i < 2; i++) {
        const ldns_rr_list *answer = q[i].reply ? ldns_pkt_answer(q[i].reply) : NULL;

        if (!answer)
            rc = gtm_error_set(err, GTM_EUNREACHABLE, "%s", q[i].why);
        for (size_t k = 0; answer && k < ldns_rr_list_rr_count(answer); k++) {
            uint32_t ttl_s = ldns_rr_ttl(ldns_rr_list_rr(answer, k));

            if (ttl_s > *ret_ttl_s && ttl_s <= INT32_MAX) /* RFC 2181 8 */
                *ret_ttl_s = ttl_s;
        }
    }
    dns__forget(q, 2);
    if (rc != 0)
        gtm_error_wrap(err, "no SOA and NS from %.100s", server);
    return rc;
}
