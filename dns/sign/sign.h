/* SPDX-License-Identifier: Apache-2.0
 *
 * Signing a zone: a pass over its chain that keeps each signature which still covers what is there,
 * makes the rest, and drops what covers nothing. Nothing that it is given changes. Takes long:
 * worker threads only.
 */
#ifndef DNS_SIGN_SIGN_H
#define DNS_SIGN_SIGN_H

#include "dns/proof/signed.h"

#include <stdatomic.h>

#define DNS_SIGN_MAX          20000000 /* signatures of a zone, by all its keys: 1.7 GB */
#define DNS_SIGN_RSA_SETS_MAX 100000

struct dns_sign_spec {
    struct dns_chain *chain;
    const struct dns_keyset *keys;    /* that the chain was made with; with its `keep` maybe NULL */
    const struct dns_variants *ahead; /* that the chain was made with */
    const struct dns_variants *drawn; /* the sets that are answered now; may be NULL */
    struct dns_signed *previous;      /* lend signatures; each may be NULL */
    const struct dns_signed *saved;
    uint64_t suspect; /* a report's `wrong`: that one is verified, also where others are sampled */
    int64_t now_s;
    bool renew;       /* also what is due; else only what is missing or has ended */
    bool no_pen;      /* the clock is doubted: nothing is made, and nothing dropped for its dates */
    bool yields;      /* nobody waits for it: its threads have a low priority */
    unsigned threads; /* 0 = 1 */
    const atomic_bool *stop; /* may be NULL; once it is set, GTM_ESTATE */
};
struct dns_sign_report {
    size_t made, kept;
    size_t taken;   /* of `kept`: from `saved`, by keys that cannot sign here; not for newly drawn
                       sets */
    uint64_t wrong; /* not 0: this one of `saved` is not genuine, and none of them was taken */
    struct gtm_error lacks; /* why some are missing: a key cannot sign here, or failed to */
};
/* One reference, which may be on `previous`. NULL: err says why; GTM_ELIMIT comes before anything
 * is signed. With the chain and keys of `previous` and without `renew` it costs what the new sets
 * in `drawn` cost. */
struct dns_signed *dns_sign(const struct dns_sign_spec *spec, struct dns_sign_report *ret_report,
                            struct gtm_error *err);

/* Its signatures into a file, whole or not at all, and back: what is read has no chain, and is only
 * good as `saved`. NULL: GTM_ENOTFOUND, GTM_ECORRUPT, GTM_EUNSUPPORTED (of a newer version), … */
int dns_signed_save(const struct dns_signed *signed_, const char *path,
                    struct gtm_error *err) GTM_MUST_CHECK;
struct dns_signed *dns_signed_load(const char *path, struct gtm_error *err);
/* When the SOA of the zone at apex (wire) was signed; 0: it has no such signature. */
int64_t dns_signed_soa_made_s(const struct dns_signed *signed_, const uint8_t *apex);
/* Saving writes all. After made_since new ones: is that cheaper than to make them again after a
 * crash? */
bool dns_signed_worth_saving(const struct dns_signed *signed_, size_t made_since);

#endif
