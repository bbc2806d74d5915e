/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of dns/parent share.
 */
#ifndef DNS_PARENT_PARENT_INT_H
#define DNS_PARENT_PARENT_INT_H

#include "dns/parent/parent.h"
#include "dns/wire/name.h"
#include "dns/wire/rr.h"

#include <ldns/ldns.h>

#define DNS__ASKED_MAX     ((size_t)2 * DNS_PARENT_SERVERS_MAX) /* at one time */
#define DNS__ADDRESSES_MAX 4                                    /* of one server */

struct dns__question {
    const uint8_t *name;
    uint16_t type;
    bool recursive;
    const struct gtm_listen *to; /* tried in turn */
    size_t to_count;
    ldns_pkt *reply; /* whole, NOERROR or NXDOMAIN; or NULL, and why says */
    char why[160];
};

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
/* Takes the two replies of servers[i] into the finding. After an error it has had no say. */
int dns__take_replies(struct dns_parent_finding *finding, size_t i, const uint8_t *zone,
                      const uint8_t *parent, const ldns_pkt *ds, const ldns_pkt *ns,
                      struct gtm_error *err) GTM_MUST_CHECK;
int dns__take_keys(struct dns_parent_set *out, const uint8_t *zone, const ldns_pkt *reply,
                   struct gtm_error *err) GTM_MUST_CHECK;

#endif
