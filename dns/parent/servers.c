/* SPDX-License-Identifier: Apache-2.0
 *
 * Asks the servers in a zone's NS set for its SOA and its keys. Each address is asked by itself,
 * because one name may stand for several machines. The SOA is also asked for over TCP, which
 * every name server must offer (RFC 7766 5). See parent.h.
 */
#include "dns/parent/parent_int.h"
#include "gtm/base/mem.h"

enum { SOA, DNSKEY, SOA_BY_TCP, QUERIES }; /* to each address */

struct asking {
    const struct dns_parent_ask *ask;
    const struct dns_parent_finding *parent;
    struct dns_servers *out;
    uint8_t names[DNS_PARENT_SERVERS_MAX][DNS_NAME_MAX];
    struct dns__server servers[DNS_PARENT_SERVERS_MAX];
    size_t count;
};

bool dns_tags_have(const struct dns_tags *tags, unsigned tag)
{
    for (size_t i = 0; i < tags->count; i++)
        if (tags->of[i] == tag)
            return true;
    return false;
}

/* Server i of the NS set, with the addresses that the zone has for it. False: there is none. */
static bool server_of(const struct dns_zone *zone, size_t i, const struct gtm_listen *resolver,
                      uint8_t name[DNS_NAME_MAX], struct dns__server *ret)
{
    uint8_t rdata[DNS_ZONE_RDATA_BYTES];
    struct dns_zone_found found;
    struct dns_zone_info info;

    dns_zone_info(zone, &info);
    dns_zone_look(zone, info.apex, DNS_TYPE_NS, &found);
    if (i >= DNS_PARENT_SERVERS_MAX || !dns_zone_rdata(zone, &found, i, rdata))
        return false;
    dns_name_lower(rdata, name);
    *ret = (struct dns__server){.name = name};
    for (int v6 = 0; v6 < 2; v6++) {
        dns__look(zone, name, v6 ? DNS_TYPE_AAAA : DNS_TYPE_A, &found);
        for (size_t k = 0; k < DNS__ADDRESSES_MAX / 2 && dns_zone_rdata(zone, &found, k, rdata);
             k++)
            dns__add_address(ret, rdata, v6 ? 16 : 4, resolver);
    }
    return true;
}

size_t dns_servers_count(const struct dns_zone *zone, size_t *ret_with_address)
{
    uint8_t name[DNS_NAME_MAX];
    struct dns__server server;
    size_t count = 0;

    for (*ret_with_address = 0; server_of(zone, count, NULL, name, &server); count++)
        *ret_with_address += server.count > 0;
    return count;
}

static int list_servers(struct asking *a, const struct dns_zone *zone)
{
    size_t located = 0;

    for (size_t i = 0; i < DNS_PARENT_SERVERS_MAX; i++) {
        struct dns__server server;

        if (!server_of(zone, i, a->ask->resolver, a->names[i], &server))
            break;
        a->out->names_count++;
        if (server.count) { /* these come first */
            a->servers[a->count++] = a->servers[located];
            a->servers[located++] = server;
        } else if (a->ask->resolver) {
            a->servers[a->count++] = server;
        }
    }
    return dns__find_addresses(a->ask, a->servers + located, a->count - located, NULL);
}

static int add_answer(struct asking *a, const struct dns__server *server, const char *address,
                      struct dns_server_answer answer, const char *failure, const char *tcp_failure)
{
    char name[DNS_NAME_TEXT_MAX];
    struct dns_server_answer *answers =
        gtm_realloc(a->out->answers, (a->out->count + 1) * sizeof answer);

    if (!answers)
        return GTM_ENOMEM;
    dns_name_text(server->name, name);
    answer.server = address ? gtm_asprintf("%s (%s)", name, address) : gtm_strdup(name);
    answer.failure = failure ? gtm_strdup(failure) : NULL;
    answer.tcp_failure = tcp_failure ? gtm_strdup(tcp_failure) : NULL;
    answer.delegated = a->parent && dns__set_names(&a->parent->ns, server->name);
    a->out->answers = answers;
    answers[a->out->count++] = answer;
    return answer.server && (!failure || answer.failure) && (!tcp_failure || answer.tcp_failure)
               ? 0
               : GTM_ENOMEM;
}

static bool family_answers(const struct dns__question *q, size_t count, sa_family_t family)
{
    for (size_t i = 0; i < count; i++)
        if (q[i].reply && q[i].to->addr.ss_family == family)
            return true;
    return false;
}

static const char *tcp_failure_of(const struct dns__question *q)
{
    return !q->reply ? q->why : ldns_pkt_aa(q->reply) ? NULL : "its answer is not authoritative";
}

/* q: QUERIES for each address. The silence of a whole family is excused: this host may lack IPv6.
 */
static int hear(struct asking *a, const struct dns__server *server, const struct dns__question *q)
{
    const char *silence = server->count ? q[q[0].reply != NULL].why : server->why;
    const struct dns__question *all = q;
    size_t before = a->out->count;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < server->count; i++, q += QUERIES) {
        struct dns_server_answer answer = {.lame = !q[0].reply && q[0].refused};
        struct gtm_error why = {0};

        if (answer.lame) {
            rc = add_answer(a, server, NULL, answer, q[0].why, NULL);
        } else if (q[0].reply && q[1].reply) {
            answer.lame = dns__take_answer(&answer, q->name, q[0].reply, q[1].reply, &why) != 0;
            rc = add_answer(a, server, q->to->text, answer, answer.lame ? why.text : NULL,
                            answer.lame ? NULL : tcp_failure_of(&q[SOA_BY_TCP]));
        } else if (family_answers(all, QUERIES * server->count, q->to->addr.ss_family)) {
            rc = add_answer(a, server, q->to->text, answer, q[q[0].reply != NULL].why, NULL);
        }
    }
    return rc || a->out->count > before
               ? rc
               : add_answer(a, server, NULL, (struct dns_server_answer){0}, silence, NULL);
}

static int ask_some(struct asking *a, const struct dns__server *servers, size_t count)
{
    struct dns__question questions[DNS__ASKED_MAX] = {0};
    size_t asked = 0;

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < QUERIES * servers[i].count; k++)
            questions[asked++] = (struct dns__question){
                .name = a->ask->zone,
                .type = k % QUERIES == DNSKEY ? DNS_TYPE_DNSKEY : DNS_TYPE_SOA,
                .dnssec = k % QUERIES == SOA,
                .tcp = k % QUERIES == SOA_BY_TCP,
                .to = &servers[i].addresses[k / QUERIES],
                .to_count = 1};
    int rc = dns__exchange(a->ask, questions, asked, NULL);

    for (size_t i = 0, at = 0; rc == 0 && i < count; at += QUERIES * servers[i++].count)
        rc = hear(a, &servers[i], &questions[at]);
    dns__forget(questions, asked);
    return rc;
}

/* How many of these servers can be asked side by side; at least one. */
static size_t at_once(const struct dns__server *servers, size_t count)
{
    size_t taken = 0, queries = 0;

    while (taken < count && queries + QUERIES * servers[taken].count <= DNS__ASKED_MAX)
        queries += QUERIES * servers[taken++].count;
    return taken;
}

struct dns_servers *dns_servers_ask(const struct dns_parent_ask *ask, const struct dns_zone *zone,
                                    const struct dns_parent_finding *parent)
{
    struct asking a = {.ask = ask, .parent = parent, .out = gtm_calloc(1, sizeof *a.out)};
    int rc = a.out ? list_servers(&a, zone) : GTM_ENOMEM;

    for (size_t i = 0, count; rc == 0 && i < a.count; i += count) {
        count = at_once(&a.servers[i], a.count - i);
        rc = ask_some(&a, &a.servers[i], count);
    }
    if (rc == 0)
        return a.out;
    dns_servers_free(a.out);
    return NULL;
}

void dns_servers_free(struct dns_servers *servers)
{
    if (!servers)
        return;
    for (size_t i = 0; i < servers->count; i++) {
        gtm_free(servers->answers[i].server);
        gtm_free(servers->answers[i].failure);
        gtm_free(servers->answers[i].tcp_failure);
    }
    gtm_free(servers->answers);
    gtm_free(servers);
}
