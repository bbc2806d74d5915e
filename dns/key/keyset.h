/* SPDX-License-Identifier: Apache-2.0
 *
 * The keys of a zone at one step of their lives, and what each does then. Immutable, counted, any
 * thread. Who decides the steps is not known here.
 */
#ifndef DNS_KEY_KEYSET_H
#define DNS_KEY_KEYSET_H

#include "dns/key/key.h"

#define DNS_KEYSET_MAX 6

struct dns_keyset_key {
    struct dns_key *key;
    bool published;  /* stands in the DNSKEY set */
    bool signs_keys; /* DNSKEY, CDS and CDNSKEY */
    bool signs_zone; /* all else */
    bool wants_ds;   /* stands in CDS and CDNSKEY (RFC 7344) */
};

struct dns_keyset {
    uint64_t step;    /* rises with each change of the zone's keys; the same on all nodes */
    int64_t since_s;  /* Unix time from which the serial counts days; the same on all nodes */
    uint32_t ttl_s;   /* of DNSKEY, CDS and CDNSKEY */
    bool wants_no_ds; /* CDS and CDNSKEY ask the parent to remove the DS (RFC 8078 4) */
    size_t count;
    struct dns_keyset_key keys[DNS_KEYSET_MAX];
};

/* A counted copy, with references of its own on the keys. NULL: GTM_ENOMEM, or GTM_EINVAL when they
 * cannot work together (two zones, two keys with one tag, nothing signs the zone or the keys). */
const struct dns_keyset *dns_keyset_new(const struct dns_keyset *what, struct gtm_error *err);
const struct dns_keyset *dns_keyset_ref(const struct dns_keyset *keys); /* NULL is fine */
void dns_keyset_unref(const struct dns_keyset *keys);                   /* NULL is fine */

#endif
