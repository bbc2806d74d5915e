/* SPDX-License-Identifier: Apache-2.0
 *
 * What a signed zone has beyond its text, but for signatures: the sets at its top, and the chain
 * that proves what is not there (RFC 4034 4, RFC 5155, RFC 9276). A type stands in a name's list
 * when the name can ever answer it, whatever health says now. A name that may lack A or AAAA at
 * times also has a record without that type, which is signed ahead and proves only such an answer.
 * Immutable, counted, any thread; making one takes long.
 */
#ifndef DNS_PROOF_CHAIN_H
#define DNS_PROOF_CHAIN_H

#include "dns/key/keyset.h"
#include "dns/proof/variants.h"
#include "dns/zone/zone.h"

#define DNS_CHAIN_TTL_MAX_S (400 * 86400) /* of what is to be signed */

enum dns_denial { DNS_DENIAL_NSEC = 0, DNS_DENIAL_NSEC3 };

struct dns_frozen;
struct dns_chain_spec {
    struct dns_zone *zone;
    const struct dns_variants *variants; /* all that can be known ahead */
    const struct dns_keyset *keys;       /* with keep it may be NULL */
    const struct dns_rdata *other_keys;  /* DNSKEY records of other signers (RFC 8901) */
    size_t other_keys_count;
    enum dns_denial denial;
    uint32_t serial_add;       /* the SOA's serial is so much higher than the text's */
    struct dns_frozen *frozen; /* for transfers, and raises the serial further; may be NULL */
    /* The zone's own keys, chain and signatures are served, and only dynamic names are ours;
     * other_keys, denial, serial_add and frozen say nothing. */
    bool keep;
    int64_t now_s;    /* with keep: its signatures must be valid then; 0 = whenever */
    bool ended_stays; /* with keep: no better version is there, so any dates will do */
};

struct dns_chain;
/* previous (may be NULL) lends what is unchanged, or is itself returned. One reference; NULL: diags
 * says why. It may get warnings in either case. */
struct dns_chain *dns_chain_new(const struct dns_chain_spec *spec, struct dns_chain *previous,
                                struct gtm_diags *diags);
/* What can be told ahead, with keys and perhaps variants NULL: would it be refused whatever they
 * are? */
bool dns_chain_check(const struct dns_chain_spec *spec, struct gtm_diags *diags);
struct dns_chain *dns_chain_ref(struct dns_chain *chain);
void dns_chain_unref(struct dns_chain *chain); /* NULL is fine */

struct dns_chain_info {
    struct dns_zone *zone; /* borrowed */
    size_t links;          /* what dns_chain_walk counts in */
    size_t bytes;
    uint32_t longest_ttl_s; /* of all that the zone can answer */
    uint32_t serial;
    struct dns_frozen *frozen; /* borrowed; may be NULL */
    int64_t kept_until_s;  /* with keep: when the first of the zone's own signatures ends; else 0 */
    int64_t kept_begins_s; /* with ended_stays: when one begins that is not valid yet; else 0 */
};
const struct dns_chain_info *dns_chain_info(const struct dns_chain *chain);

/* A place where two chains differ: a link of the earlier one has gone or changed there, or one has
 * come. What is to be signed differs only in these links and their neighbours. */
struct dns_chain_edit {
    uint32_t was, now; /* links; may be one behind the last */
};
/* Borrowed. NULL: `chain` was not made from `previous` for a patch of its zone (overlay.h), or more
 * than that has changed. */
const struct dns_chain_edit *dns_chain_edits(const struct dns_chain *chain,
                                             const struct dns_chain *previous, size_t *ret_count);

/* One thing to be signed. Valid during the call. */
struct dns_to_sign {
    const uint8_t *owner;        /* wire, lower case */
    uint64_t owner_hash;         /* dns__hash_name of it */
    const struct dns_rrset *set; /* NULL: a dynamic name, with the slot's variants of `type` */
    uint32_t slot;
    uint16_t type;
    uint16_t without; /* the type that this form of an NSEC or NSEC3 record leaves out, or 0 */
    bool of_keys;     /* DNSKEY, CDS or CDNSKEY at the top */
};
typedef int (*dns_to_sign_fn)(void *ctx, const struct dns_to_sign *what);
/* All that is ours to sign in links [from, to), their NSEC or NSEC3 records too; with only_dynamic
 * nothing else is looked at. Returns what fn returned when that is not 0, or GTM_ENOMEM. */
int dns_chain_walk(const struct dns_chain *chain, size_t from, size_t to, bool only_dynamic,
                   dns_to_sign_fn fn, void *ctx) GTM_MUST_CHECK;

#endif
