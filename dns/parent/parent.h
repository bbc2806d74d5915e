/* SPDX-License-Identifier: Apache-2.0
 *
 * What the parent of a zone says of it. A resolver names the parent's servers, and each of them is
 * asked itself, so that no cache is in between. All calls block, for seconds when a server is
 * silent; any thread but a loop's.
 *
 * Answers are not validated: each question has a port and an id of its own (RFC 5452). A server on
 * loopback is asked on the resolver's port, so that a whole hierarchy runs on one machine without
 * privileges; all others on 53.
 */
#ifndef DNS_PARENT_PARENT_H
#define DNS_PARENT_PARENT_H

#include "dns/key/keyset.h"
#include "gtm/model/intent.h"

#include <stdatomic.h>

#define DNS_PARENT_SERVERS_MAX 20
#define DNS_PARENT_RECORDS_MAX 20 /* DS, NS or DNSKEY; more of them are no answer */

struct dns_parent_ask {
    const uint8_t *zone; /* wire */
    const struct gtm_listen *resolver;
    const atomic_bool *stop; /* or NULL; ends the call within 0.1 s, with GTM_ESTATE */
    unsigned try_ms;         /* for each of three tries; 0 = 1,500 */
};

/* Different records, each with those who gave it. */
struct dns_parent_set {
    size_t count;
    struct dns_parent_record {
        uint8_t *rdata; /* of NS: a name, lower case */
        uint16_t len;
        uint32_t servers; /* bit i: servers[i] has it */
    } records[DNS_PARENT_RECORDS_MAX];
    /* The longest for which a resolver may keep what it was told, also that there is none. */
    uint32_t ttl_s;
};

struct dns_parent_finding {
    char *parent; /* "com." */
    size_t servers_count;
    struct dns_parent_server {
        char *name;
        char *silent; /* why it has no say; NULL: it has answered both questions */
    } servers[DNS_PARENT_SERVERS_MAX];
    uint32_t answered;        /* bits; never 0 */
    bool all_answered;        /* only then, "all have it" and "none has it" can be known */
    bool agree;               /* all that answered have the same DS and NS */
    struct dns_parent_set ds; /* none: no server that answered has one */
    struct dns_parent_set ns; /* none: the zone is not delegated */
};

/* NULL: not one server has answered, and err says why. That is never "no DS". */
struct dns_parent_finding *dns_parent_look(const struct dns_parent_ask *ask, struct gtm_error *err);
void dns_parent_finding_free(struct dns_parent_finding *finding); /* NULL is fine */

/* The servers that have a DS for this DNSKEY rdata which validators use: one by SHA-1 does not
 * count beside better ones (RFC 4509 3). Pure. */
uint32_t dns_parent_has_key(const struct dns_parent_finding *finding, const uint8_t *zone,
                            const uint8_t *rdata, size_t len);
/* Would validators refuse the zone by what any server says, if it is answered with these keys
 * (NULL: unsigned)? Then a sentence is appended to why. Pure. */
bool dns_parent_breaks(const struct dns_parent_finding *finding, const struct dns_keyset *keys,
                       struct gtm_buf *why);
/* Appends "DS 4711 and NS a.example., b.example.", or why server i has no say. Pure. */
void dns_parent_said(const struct dns_parent_finding *finding, size_t i, struct gtm_buf *out);

/* The zone's DNSKEY set as one of its servers has it; empty when that has the zone unsigned.
 * server: ADDRESS[:PORT], or a name, which needs ask->resolver. After an error out is empty. */
int dns_parent_ask_keys(const struct dns_parent_ask *ask, const char *server,
                        struct dns_parent_set *out, struct gtm_error *err) GTM_MUST_CHECK;
/* The longer TTL of the zone's SOA and NS sets at such a server. */
int dns_parent_ask_ttl(const struct dns_parent_ask *ask, const char *server, uint32_t *ret_ttl_s,
                       struct gtm_error *err) GTM_MUST_CHECK;
void dns_parent_set_fini(struct dns_parent_set *set);

#endif
