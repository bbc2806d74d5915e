/* SPDX-License-Identifier: Apache-2.0
 *
 * The certificate of a failover or switchover, and its check. The check reads no sentence of the
 * journal and shares no code with the machine: it counts votes and seals and compares positions
 * and epochs anew. Pure; any thread.
 *
 *     {"v":1,"evidence":{…of evidence.h},"audit":[TEXT…]}
 *
 * audit: the entries of the chain as they stand, from repl_certificate_first to the one of its end.
 */
#ifndef GTM_REPLICATION_CORE_CERTIFICATE_H
#define GTM_REPLICATION_CORE_CERTIFICATE_H

#include "replication/core/evidence.h"

#define REPL_CERTIFICATE_BYTES_MAX (32u << 20)

/* The worst last. */
enum repl_claim_word {
    REPL_HOLDS = 0,
    REPL_UNPROVEN, /* the certificate is honest about it: a loss was accepted, a record is missing
                    */
    REPL_FALSE,    /* it was changed, or gtm did what it may not */
    REPL_CLAIM_WORDS
};
extern const char *const repl_claim_words[REPL_CLAIM_WORDS];       /* "holds", … */
extern const char *const repl_certificate_words[REPL_CLAIM_WORDS]; /* "PROVEN", … */

/* The number of its first audit entry: that of its beginning, or 200 before its end. */
int64_t repl_certificate_first(const struct gtm_json *evidence);
/* Is that entry of the audit chain the one with this voucher? */
bool repl_certificate_ends(const char *entry, size_t len, const char *voucher);

/* *ret is new:
 *
 *     {"verdict", "operation", "kind", "group", "state", "from", "to", "audit_seq", "audit_hash",
 *      "claims": [{"name", "word", "why"}], "not_proven": [TEXT]}
 *
 * GTM_EPARSE: it is no certificate; GTM_EUNSUPPORTED: a newer version's; GTM_ENOMEM. */
int repl_certificate_check(const struct gtm_json *certificate, struct gtm_json **ret,
                           struct gtm_error *err) GTM_MUST_CHECK;
/* Adds a claim to such a result, whose verdict follows. */
GTM_PRINTF(4, 5)
void repl_certificate_claim(struct gtm_json *result, const char *name, enum repl_claim_word word,
                            const char *fmt, ...);

#endif
