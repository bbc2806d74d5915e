/* SPDX-License-Identifier: Apache-2.0
 *
 * Keeps this node's zones signed: before they come into force, when answers or keys change, and
 * before signatures end. Signs on helper threads; health never waits for it. Control thread.
 */
#ifndef GTM_SIGNER_SIGNER_H
#define GTM_SIGNER_SIGNER_H

#include "dns/proof/signed.h"

struct gtm_signer;

/* Where keys come from. */
struct gtm_signer_keys {
    /* The zone's keys now, with one reference. NULL: it is not signed; or it should be and they
     * cannot be had here, which err says (else err is left alone). conf_signs: the configuration
     * that is asked for has `dnssec` for it. Quick, from memory. */
    const struct dns_keyset *(*of)(void *ctx, const char *zone, bool conf_signs,
                                   struct gtm_error *err);
    void (*serves_other)(void *ctx); /* gtm_signer_serves says something else of a zone */
    void *ctx;
};
/* `of` may say something else of a zone. NULL is fine. */
void gtm_signer_keys_changed(struct gtm_signer *signer);

/* What DNS workers answer from. */
struct gtm_signer_serves {
    uint64_t step;          /* of the keys; 0 = it is answered unsigned */
    bool whole;             /* no signature is missing that can be made ahead */
    uint32_t longest_ttl_s; /* also of a zone that is answered unsigned */
    int64_t first_end_s;
    size_t signatures, missing;
};
/* False: the zone is not in force here. */
bool gtm_signer_serves(const struct gtm_signer *signer, const char *zone,
                       struct gtm_signer_serves *ret);

#endif
