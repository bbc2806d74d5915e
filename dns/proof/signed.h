/* SPDX-License-Identifier: Apache-2.0
 *
 * A zone's chain with the signatures of all its keys: what answers with DO read beside the zone.
 * Signatures are found by what they cover, so they outlive versions of the zone, and none is ever
 * served for other records. Immutable, counted, any thread. dns/sign makes it.
 */
#ifndef DNS_PROOF_SIGNED_H
#define DNS_PROOF_SIGNED_H

#include "dns/proof/chain.h"

#include <stdatomic.h>

#define DNS_SIGN_BACK_S  (3 * 3600)   /* valid from, for validators whose clocks are behind */
#define DNS_SIGN_VALID_S (14 * 86400) /* and as much longer as a TTL is, of over two days */
#define DNS_SIGN_RENEW_S (7 * 86400)  /* or up to 43 hours later: over five days are always left */

struct dns_signed;
struct dns_signed *dns_signed_ref(struct dns_signed *signed_);        /* NULL is fine */
void dns_signed_unref(struct dns_signed *signed_);                    /* NULL is fine */
struct dns_chain *dns_signed_chain(const struct dns_signed *signed_); /* borrowed */

/* An RRSIG's rdata but for what the set tells (type, labels, TTL) and the zone's name. */
struct dns_signature {
    const uint8_t *data; /* borrowed */
    uint32_t from_s, until_s;
    uint16_t len, tag;
    uint8_t algorithm;
};

/* What a set is asked for by. Of a dynamic name's, set_key is that of its records (variants.h); of
 * any other it is dns_static_key. */
struct dns_signed_id {
    uint64_t owner_hash, set_key;
    bool of_keys;
};
/* The set_key of a set that is not dynamic. See dns_to_sign for `without`. */
static inline uint64_t dns_static_key(uint16_t type, uint16_t without)
{
    return (uint64_t)without << 16 | type;
}
/* One signature for each key that signs such sets. Returns how many; 0 also when any is missing, or
 * has ended at now_s (Unix time). No lock, no allocation. */
unsigned dns_signed_find(const struct dns_signed *signed_, const struct dns_signed_id *id,
                         uint32_t now_s, struct dns_signature ret[DNS_KEYSET_MAX]);

/* The time by which answers and transfers take signatures for expired: what was set last, or else
 * clock_s. The signer sets it every second, so that a jump of the machine's clock takes no
 * signature away before the signer has judged that clock. 0 unsets it. Process-wide, any thread. */
void dns_signed_set_time(int64_t now_s);
extern _Atomic int64_t dns__signed_time_s;
static inline int64_t dns_signed_time(int64_t clock_s)
{
    int64_t set_s = atomic_load_explicit(&dns__signed_time_s, memory_order_relaxed);
    return set_s ? set_s : clock_s;
}

/* Asks the processor to fetch what dns_signed_find will read. */
void dns_signed_aim(const struct dns_signed *signed_, const struct dns_signed_id *id);

struct dns_signed_info {
    uint64_t step;        /* of its keys */
    size_t signatures;    /* that it has */
    size_t missing;       /* that it should have */
    size_t missing_drawn; /* beside those, of sets of several: a single record answers for them */
    size_t bytes;
    int64_t first_end_s; /* the first signature ends; 0 = it has none */
    int64_t renew_s;     /* dns_sign with `renew` has work from then on; 0 = never */
    int64_t newest_s;    /* the last one was made */
    /* A private key is lacking or the clock is doubted, and the parent may have a DS: an answer
     * without its signature is SERVFAIL, which sends any resolver to another server. */
    bool withholds;
};
const struct dns_signed_info *dns_signed_info(const struct dns_signed *signed_);

#endif
