/* SPDX-License-Identifier: Apache-2.0
 *
 * See walk.h.
 */
#include "gtm/cluster/discovery/walk.h"

#include <ctype.h>
#include <ldns/ldns.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static uint16_t address_type(const struct discovery_walk *w)
{
    return w->result.family == GTM_FAMILY_V4 ? GTM_TYPE_A : GTM_TYPE_AAAA;
}

void discovery_walk_begin(struct discovery_walk *w, const char *name, bool srv,
                          enum gtm_family family)
{
    w->done = false;
    w->result = (struct policy_lookup){.family = family, .ttl_s = POLICY_LOOKUP_TTL_MAX_S};
    w->type = srv ? GTM_TYPE_SRV : address_type(w);
    w->cnames = 0;
    w->targets_count = w->targets_done = 0;
    snprintf(w->name, sizeof(w->name), "%s", name);
}

/* why: what to say of the last name if no name had an address. */
static void next_target(struct discovery_walk *w, const char *why)
{
    w->done = w->targets_done == w->targets_count;
    if (!w->done) {
        memcpy(w->name, w->targets[w->targets_done++], sizeof(w->name));
        w->type = address_type(w);
        w->cnames = 0;
    } else if (w->result.count == 0 && w->result.skipped[0]) {
        memcpy(w->result.error, w->result.skipped, sizeof(w->result.error));
    } else if (w->result.count == 0) {
        snprintf(w->result.error, sizeof(w->result.error), "%.100s %.98s", w->name, why);
        w->result.denied = true;
    }
}

void discovery_walk_fail(struct discovery_walk *w, const char *what)
{
    snprintf(w->result.skipped, sizeof(w->result.skipped), "%.100s %.*s", w->name,
             DISCOVERY_WHAT_MAX, what);
    next_target(w, what);
}

/* --- records --- */

/* In lower case, without the final dot. False: it is the root, or no host's name. */
static bool plain_name(const ldns_rdf *name, char out[DISCOVERY_NAME_BYTES])
{
    if (!name || ldns_rdf_get_type(name) != LDNS_RDF_TYPE_DNAME)
        return false;
    const uint8_t *wire = ldns_rdf_data(name);
    size_t size = ldns_rdf_size(name), label = 0;
    if (size < 3 || size > DISCOVERY_NAME_BYTES)
        return false;
    for (size_t i = 0; i < size; i++) {
        bool boundary = i == label;
        if (boundary)
            label += wire[i] + 1u;
        else if (!isalnum(wire[i]) && wire[i] != '-' && wire[i] != '_')
            return false;
        if (i > 0)
            out[i - 1] = (char)(boundary ? '.' : tolower(wire[i]));
    }
    out[size - 2] = '\0';
    return true;
}

static bool is_record(const ldns_rr *rr, const char *owner, uint16_t type, size_t fields)
{
    char name[DISCOVERY_NAME_BYTES];
    return (uint16_t)ldns_rr_get_type(rr) == type && ldns_rr_get_class(rr) == LDNS_RR_CLASS_IN &&
           ldns_rr_rd_count(rr) == fields && plain_name(ldns_rr_owner(rr), name) &&
           strcasecmp(name, owner) == 0;
}

static void take_ttl(struct discovery_walk *w, const ldns_rr *rr)
{
    uint32_t ttl_s = ldns_rr_ttl(rr) > INT32_MAX ? 0 : ldns_rr_ttl(rr); /* RFC 2181 8 */
    if (ttl_s < w->result.ttl_s)
        w->result.ttl_s = ttl_s;
}

/* Of too many the lowest are kept, so that the order of a reply changes nothing. */
static void take_address(struct policy_lookup *result, const struct gtm_network *ip)
{
    size_t highest = 0;
    for (size_t i = 0; i < result->count; i++) {
        if (memcmp(result->found[i].addr, ip->addr, sizeof(ip->addr)) == 0)
            return;
        if (memcmp(result->found[i].addr, result->found[highest].addr, sizeof(ip->addr)) > 0)
            highest = i;
    }
    result->more |= result->count == POLICY_LOOKUP_MAX;
    if (result->count < POLICY_LOOKUP_MAX)
        result->found[result->count++] = *ip;
    else if (memcmp(ip->addr, result->found[highest].addr, sizeof(ip->addr)) < 0)
        result->found[highest] = *ip;
}

/* False: the section has no address of that name. */
static bool take_addresses(struct discovery_walk *w, const ldns_rr_list *section, const char *name)
{
    bool v4 = w->result.family == GTM_FAMILY_V4, any = false;
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        struct gtm_network ip = {.family = v4 ? 4 : 6, .prefix_len = v4 ? 32 : 128};
        size_t octets = v4 ? 4 : 16;
        if (!is_record(rr, name, address_type(w), 1) || ldns_rdf_size(ldns_rr_rdf(rr, 0)) != octets)
            continue;
        memcpy(ip.addr, ldns_rdf_data(ldns_rr_rdf(rr, 0)), octets);
        take_address(&w->result, &ip);
        take_ttl(w, rr);
        any = true;
    }
    return any;
}

static void take_target(struct discovery_walk *w, const char name[DISCOVERY_NAME_BYTES])
{
    size_t at = 0;
    while (at < w->targets_count && strcmp(w->targets[at], name) < 0)
        at++;
    if (at < w->targets_count && strcmp(w->targets[at], name) == 0)
        return;
    w->result.more |= w->targets_count == DISCOVERY_TARGETS_MAX;
    w->targets_count += w->targets_count < DISCOVERY_TARGETS_MAX;
    if (at == DISCOVERY_TARGETS_MAX)
        return;
    for (size_t i = w->targets_count - 1; i > at; i--)
        memcpy(w->targets[i], w->targets[i - 1], DISCOVERY_NAME_BYTES);
    memcpy(w->targets[at], name, DISCOVERY_NAME_BYTES);
}

/* Those of the lowest priority. False: there is none. */
static bool take_targets(struct discovery_walk *w, const ldns_rr_list *section)
{
    unsigned lowest = UINT16_MAX;
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        char name[DISCOVERY_NAME_BYTES] = "";
        if (!is_record(rr, w->name, GTM_TYPE_SRV, 4) || !plain_name(ldns_rr_rdf(rr, 3), name))
            continue;
        unsigned priority = ldns_rdf2native_int16(ldns_rr_rdf(rr, 0));
        take_ttl(w, rr);
        if (priority < lowest) {
            lowest = priority;
            w->targets_count = 0;
            w->result.more = false;
        }
        if (priority == lowest)
            take_target(w, name);
    }
    return w->targets_count > 0;
}

/* False: the name is no alias. */
static bool follow_cname(struct discovery_walk *w, const ldns_rr_list *section)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(section, i);
        char name[DISCOVERY_NAME_BYTES] = "";
        if (!is_record(rr, w->name, GTM_TYPE_CNAME, 1))
            continue;
        take_ttl(w, rr);
        if (!plain_name(ldns_rr_rdf(rr, 0), name))
            discovery_walk_fail(w, "has a CNAME record that names no host");
        else if (++w->cnames > DISCOVERY_CNAMES_MAX)
            discovery_walk_fail(w, "is part of a CNAME chain that is too long, or a loop");
        else
            memcpy(w->name, name, sizeof(w->name));
        return true;
    }
    return false;
}

/* --- replies --- */

/* Leaves the targets that still have to be asked for. */
static void take_additional(struct discovery_walk *w, const ldns_rr_list *section)
{
    size_t left = 0;
    for (size_t i = 0; i < w->targets_count; i++)
        if (!take_addresses(w, section, w->targets[i]))
            memmove(w->targets[left++], w->targets[i], DISCOVERY_NAME_BYTES);
    w->targets_count = left;
}

static bool has_type(const ldns_rr_list *section, ldns_rr_type type)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); i++)
        if (ldns_rr_get_type(ldns_rr_list_rr(section, i)) == type)
            return true;
    return false;
}

/* A server that does not recurse gives an empty reply, which must not pass for NODATA: gtm would
 * forget addresses that still exist. RFC 2308 2.2 tells the two apart by the authority section. */
static bool is_referral(const ldns_pkt *packet)
{
    const ldns_rr_list *authority = ldns_pkt_authority(packet);
    if (ldns_pkt_ancount(packet) > 0 || ldns_pkt_aa(packet) ||
        has_type(authority, LDNS_RR_TYPE_SOA))
        return false;
    return !ldns_pkt_ra(packet) || has_type(authority, LDNS_RR_TYPE_NS);
}

static const char *why_unusable(const ldns_pkt *packet)
{
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(packet);
    if (ldns_pkt_tc(packet))
        return "got a truncated reply";
    if (rcode == LDNS_RCODE_FORMERR)
        return "got FORMERR";
    if (rcode == LDNS_RCODE_SERVFAIL)
        return "got SERVFAIL";
    if (ldns_pkt_edns_extended_rcode(packet) ||
        (rcode != LDNS_RCODE_NOERROR && rcode != LDNS_RCODE_NXDOMAIN))
        return "got an error reply";
    if (rcode == LDNS_RCODE_NOERROR && is_referral(packet))
        return "got a referral instead of an answer";
    return NULL;
}

static void read_packet(struct discovery_walk *w, const ldns_pkt *packet, bool additional)
{
    const ldns_rr_list *answer = ldns_pkt_answer(packet);
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(packet);
    const char *why = rcode == LDNS_RCODE_NXDOMAIN ? "does not exist (NXDOMAIN)"
                      : w->type == GTM_TYPE_SRV    ? "has no SRV record with a target"
                      : w->type == GTM_TYPE_A      ? "has no A record"
                                                   : "has no AAAA record";
    if (follow_cname(w, answer))
        return;
    if (w->type != GTM_TYPE_SRV)
        (void)take_addresses(w, answer, w->name);
    else if (take_targets(w, answer) && additional)
        take_additional(w, ldns_pkt_additional(packet));
    w->result.absent = rcode == LDNS_RCODE_NOERROR && w->type != GTM_TYPE_SRV;
    next_target(w, why);
    w->result.absent &= w->result.denied;
}

const char *discovery_walk_read(struct discovery_walk *w, const uint8_t *message, size_t len,
                                bool additional)
{
    ldns_pkt *packet = NULL;
    if (ldns_wire2pkt(&packet, message, len) != LDNS_STATUS_OK)
        return "got a reply that cannot be read";
    const char *unusable = why_unusable(packet);
    if (!unusable)
        read_packet(w, packet, additional);
    ldns_pkt_free(packet);
    return unusable;
}
