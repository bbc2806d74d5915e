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
    /* Addresses of name servers inside the zone; rdata is the name, then 4 or 16 octets. */
    struct dns_parent_set glue;
    bool referred; /* a server has sent a referral, which must have the glue (RFC 9471) */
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

/* --- the delegation (delegation.c); pure --- */

struct dns_zone;
/* What a zone in memory says of its child, as one server would. NULL: it has no NS records for that
 * name, more records than a finding holds, or there is no memory. */
struct dns_parent_finding *dns_parent_in_zone(const struct dns_zone *parent, const uint8_t *child);

enum dns_delegation {
    DNS_DELEGATION_FITS = 0,
    DNS_DELEGATION_PARTIAL, /* resolvers get there, but not by all of the zone's servers */
    DNS_DELEGATION_WRONG, /* some are sent to a server or an address that the zone does not have */
    DNS_DELEGATION_ELSEWHERE, /* the parent names none of the zone's servers */
    DNS_DELEGATION_NONE
};
/* Compares NS and glue at the parent with the zone. Unless they fit, appends a sentence to why. */
enum dns_delegation dns_parent_delegation(const struct dns_parent_finding *finding,
                                          const struct dns_zone *zone, struct gtm_buf *why);
/* Appends the NS records and the glue that the zone's parent needs, each as a line of a zone file.
 */
void dns_parent_records(const struct dns_zone *zone, struct gtm_buf *out);

/* --- the zone's own name servers (servers.c) --- */

struct dns_tags {
    uint16_t count, of[DNS_PARENT_RECORDS_MAX];
};
bool dns_tags_have(const struct dns_tags *tags, unsigned tag);

/* One answer for each address in a family that replied; one failure for a name where none did. */
struct dns_servers {
    size_t names_count, count;
    struct dns_server_answer {
        char *server;                  /* "ns2.example.com. (192.0.2.2:53)" */
        char *failure;                 /* NULL: it has answered for the zone */
        char *tcp_failure;             /* it answers over UDP, but not over TCP; or NULL */
        bool lame;                     /* the failure is a reply, not silence */
        bool delegated;                /* the parent names it, too */
        struct dns_tags keys, signers; /* of the DNSKEY set; of the SOA's signatures */
        uint32_t serial, valid_from_s, valid_until_s; /* of the SOA, and a signature of it */
    } * answers;
};
/* Asks the first DNS_PARENT_SERVERS_MAX names of the zone's NS set, each at two addresses of a
 * family at most. Addresses come from the zone, else from ask->resolver; without one, such names
 * are left out. parent may be NULL. NULL: stopped, or out of memory. */
struct dns_servers *dns_servers_ask(const struct dns_parent_ask *ask, const struct dns_zone *zone,
                                    const struct dns_parent_finding *parent);
void dns_servers_free(struct dns_servers *servers); /* NULL is fine */
/* Counts the names in the zone's NS set, and those of them that it has an address for. Pure. */
size_t dns_servers_count(const struct dns_zone *zone, size_t *ret_with_address);

#endif
