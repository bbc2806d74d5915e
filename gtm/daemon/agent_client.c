/* SPDX-License-Identifier: Apache-2.0
 *
 * See agent_client.h.
 */
#include "gtm/daemon/agent_client.h"

#include "policies/failover/outage.h"

#include <arpa/inet.h>
#include <ldns/ldns.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* "192.0.2.1:53", "[2001:db8::1]:53". NULL: it is neither, or there is no memory. */
static ldns_resolver *resolver_of(const char *server)
{
    const char *colon = strrchr(server, ':');
    bool six = server[0] == '[';
    char host[REPL_NAME_BYTES];
    if (!colon || colon - server < 3)
        return NULL;
    snprintf(host, sizeof(host), "%.*s", (int)(colon - server) - 2 * six, server + six);
    ldns_rdf *address = ldns_rdf_new_frm_str(six ? LDNS_RDF_TYPE_AAAA : LDNS_RDF_TYPE_A, host);
    ldns_resolver *resolver = address ? ldns_resolver_new() : NULL;
    if (resolver && ldns_resolver_push_nameserver(resolver, address) == LDNS_STATUS_OK) {
        ldns_resolver_set_port(resolver, (uint16_t)strtoul(colon + 1, NULL, 10));
        ldns_resolver_set_retry(resolver, 1);
        ldns_resolver_set_fallback(resolver, false);
        ldns_resolver_set_timeout(resolver, (struct timeval){.tv_usec = 500000});
    } else if (resolver) {
        ldns_resolver_deep_free(resolver);
        resolver = NULL;
    }
    ldns_rdf_deep_free(address);
    return resolver;
}

/* Whatever comes, rows go only to a member. */
static int member_at(const struct repl_spec *spec, const ldns_rr *rr, int family)
{
    const ldns_rdf *data = ldns_rr_rdf(rr, 0);
    size_t len = family == AF_INET ? 4 : 16;
    uint8_t address[16];
    for (int m = 0; data && ldns_rdf_size(data) == len && m < spec->members_count; m++)
        if (inet_pton(family, spec->members[m].address, address) == 1 &&
            memcmp(address, ldns_rdf_data(data), len) == 0)
            return m;
    return REPL_NOBODY;
}

static int resolve(const char *server, const char *name, const struct repl_spec *spec,
                   uint32_t *ret_ttl_s, char why[REPL_TEXT_BYTES])
{
    ldns_resolver *resolver = resolver_of(server);
    ldns_rdf *owner = ldns_dname_new_frm_str(name);
    int member = REPL_NOBODY;
    bool answered = false;
    for (int six = 0; resolver && owner && member < 0 && six < 2; six++) {
        ldns_pkt *reply = NULL;
        answered =
            ldns_resolver_send(&reply, resolver, owner, six ? LDNS_RR_TYPE_AAAA : LDNS_RR_TYPE_A,
                               LDNS_RR_CLASS_IN, 0) == LDNS_STATUS_OK &&
            reply;
        const ldns_rr_list *records = answered ? ldns_pkt_answer(reply) : NULL;
        for (size_t i = 0; member < 0 && i < ldns_rr_list_rr_count(records); i++) {
            member = member_at(spec, ldns_rr_list_rr(records, i), six ? AF_INET6 : AF_INET);
            *ret_ttl_s = ldns_rr_ttl(ldns_rr_list_rr(records, i));
        }
        ldns_pkt_free(reply);
    }
    if (member < 0)
        snprintf(why, REPL_TEXT_BYTES, "%.63s gives %s for %.200s", server,
                 answered ? "no member's address" : "no answer", name);
    ldns_rdf_deep_free(owner);
    if (resolver)
        ldns_resolver_deep_free(resolver);
    return member;
}

struct repl_gap {
    struct policy_gap gap;
};

static void raise_sum(struct repl_ledger_sum *sum, struct policy_outage outage)
{
    policy_outage_max(&outage, (struct policy_outage){sum->from_ms, sum->to_ms});
    sum->from_ms = outage.from_ms;
    sum->to_ms = outage.to_ms;
}

static void ask(struct repl_gap *gap, uint64_t now_ms)
{
    policy_gap_ask(&gap->gap, now_ms);
}

static void blind(struct repl_gap *gap, uint64_t ms)
{
    policy_gap_exclude(&gap->gap, ms);
}

static void answer(struct repl_gap *gap, uint64_t asked_ms, uint64_t now_ms,
                   struct repl_ledger_sum *sum)
{
    raise_sum(sum, policy_gap_answer(&gap->gap, asked_ms, now_ms));
}

static void so_far(const struct repl_gap *gap, uint64_t now_ms, struct repl_ledger_sum *sum)
{
    raise_sum(sum, policy_gap_so_far(&gap->gap, now_ms));
}

const struct repl_client_ops gtmd_agent_client = {
    resolve, sizeof(struct repl_gap), ask, blind, answer, so_far};
