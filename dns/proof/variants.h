/* SPDX-License-Identifier: Apache-2.0
 *
 * The record sets that the dynamic names of one zone can answer, by slot: all names of a slot share
 * them. Filled by one thread, then read by any; counted.
 */
#ifndef DNS_PROOF_VARIANTS_H
#define DNS_PROOF_VARIANTS_H

#include "dns/wire/rdata.h"
#include "gtm/base/err.h"

#include <stddef.h>
#include <stdint.h>

/* A record set without its owner, as it is signed (RFC 4034 6): each record once, in canonical form
 * and order, as two octets of length and the rdata. */
struct dns_rrset {
    uint64_t key; /* of type, TTL and records; the same on all nodes and in all versions */
    uint32_t ttl_s;
    uint16_t type, count;
    const uint8_t *records;
    size_t bytes;
};

/* A set's key is the sum of its records' keys, each record once, so that order costs nothing. The
 * targets of CNAME and SRV count in lower case; all else counts as it is, which for HTTPS and SVCB
 * is their canonical form (RFC 6840 5.1). Frozen: saved signatures and other nodes go by it. */
uint64_t dns_record_key(uint16_t type, uint32_t ttl_s, const struct dns_rdata *rdata);

struct dns_variants;
struct dns_variants *dns_variants_new(size_t slots); /* one reference; NULL: out of memory */
struct dns_variants *dns_variants_ref(struct dns_variants *variants);
void dns_variants_unref(struct dns_variants *variants); /* NULL is fine */

/* Copies, in any order; a set that the slot has already changes nothing. GTM_ENOMEM;
 * GTM_ELIMIT: no such slot, or not 1 to 65535 records; GTM_ECONFLICT: another set has its key. */
int dns_variants_add(struct dns_variants *variants, uint32_t slot, uint16_t type, uint32_t ttl_s,
                     const struct dns_rdata *records, size_t count) GTM_MUST_CHECK;

/* The slot's names have the type (one of dns/wire/kind.h), though no set of it is known yet. */
void dns_variants_promise(struct dns_variants *variants, uint32_t slot, uint16_t type);
/* The slot's names may at times have no records of the type, A or AAAA. The chain then has a second
 * NSEC or NSEC3 record for each of them, which does not list that type. */
void dns_variants_allow_lack(struct dns_variants *variants, uint32_t slot, uint16_t type);
bool dns_variants_may_lack(const struct dns_variants *variants, uint32_t slot, uint16_t type);

/* Borrowed until the next add. */
const struct dns_rrset *dns_variants_of(const struct dns_variants *variants, uint32_t slot,
                                        size_t *ret_count);
/* Can the slot's names answer the type at all? */
bool dns_variants_have(const struct dns_variants *variants, uint32_t slot, uint16_t type);
bool dns_variants_hold(const struct dns_variants *variants, uint32_t slot, uint64_t set_key);
size_t dns_variants_slots(const struct dns_variants *variants);
/* The same for two that hold the same sets. */
uint64_t dns_variants_print(const struct dns_variants *variants);

#endif
