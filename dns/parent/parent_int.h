/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of dns/parent share.
 */
#ifndef DNS_PARENT_PARENT_INT_H
#define DNS_PARENT_PARENT_INT_H

#include "dns/parent/parent.h"
#include "dns/wire/name.h"
#include "dns/wire/rr.h"
#include "dns/zone/zone.h"

#include <ldns/ldns.h>

#define DNS__ASKED_MAX     ((size_t)2 * DNS_PARENT_SERVERS_MAX) /* at one time */
#define DNS__ADDRESSES_MAX 4                                    /* of one server */

struct dns__question {
    const uint8_t *name;
    uint16_t type;
    bool recursive, dnssec;
    bool tcp;                    /* the query is never sent over UDP */
    const struct gtm_listen *to; /* tried in turn */
    size_t to_count;
    ldns_pkt *reply; /* whole, NOERROR or NXDOMAIN; or NULL, and why says */
    bool refused;    /* a reply came, with an error code */
    char why[160];
};

struct dns__server {
    const uint8_t *name;
    struct gtm_listen addresses[DNS__ADDRESSES_MAX];
    size_t count;
    char why[200]; /* it has none */
};

/* parent.c. resolver may be NULL. */
void dns__add_address(struct dns__server *server, const uint8_t *address, size_t bytes,
                      const struct gtm_listen *resolver);
int dns__find_addresses(const struct dns_parent_ask *ask, struct dns__server *servers, size_t count,
                        struct gtm_error *err) GTM_MUST_CHECK;

/* delegation.c; pure. The zone's records of that name, which may lie outside it. */
void dns__look(const struct dns_zone *zone, const uint8_t *name, uint16_t type,
               struct dns_zone_found *ret);
/* Does the rdata of one of the records begin with this name? */
bool dns__set_names(const struct dns_parent_set *set, const uint8_t *name);

/* exchange.c: asks all side by side. GTM_ESTATE (stopped) or GTM_ENOMEM; dns__forget after each. */
int dns__exchange(const struct dns_parent_ask *ask, struct dns__question *questions, size_t count,
                  struct gtm_error *err) GTM_MUST_CHECK;
void dns__forget(struct dns__question *questions, size_t count);

/* reply.c; pure. The name in a field, or NULL. */
const uint8_t *dns__name_in(const ldns_rdf *field);
/* Adds the records of that owner and type, as said by these servers. GTM_EPARSE, GTM_ELIMIT or
 * GTM_ENOMEM; some may have been added then. */
int dns__set_add(struct dns_parent_set *set, const ldns_rr_list *section, const uint8_t *owner,
                 uint16_t type, uint32_t servers, struct gtm_error *err) GTM_MUST_CHECK;
int dns__add_record(struct dns_parent_set *set, const uint8_t *rdata, size_t len, uint32_t servers,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* Glue that does not fit into the finding is left out. */
void dns__add_glue(struct dns_parent_finding *finding, const uint8_t *name, const uint8_t *address,
                   size_t bytes);
/* Takes a name server's replies for the zone's SOA and DNSKEY set. */
int dns__take_answer(struct dns_server_answer *answer, const uint8_t *zone, const ldns_pkt *soa,
                     const ldns_pkt *keys, struct gtm_error *err) GTM_MUST_CHECK;
/* Takes the two replies of servers[i] into the finding. After an error it has had no say. */
int dns__take_replies(struct dns_parent_finding *finding, size_t i, const uint8_t *zone,
                      const uint8_t *parent, const ldns_pkt *ds, const ldns_pkt *ns,
                      struct gtm_error *err) GTM_MUST_CHECK;
int dns__take_keys(struct dns_parent_set *out, const uint8_t *zone, const ldns_pkt *reply,
                   struct gtm_error *err) GTM_MUST_CHECK;

#endif
