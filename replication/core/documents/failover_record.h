/* SPDX-License-Identifier: Apache-2.0
 *
 * The failover record of a failover, switchover or undo, and its verification. The verification
 * reads no sentence of the journal and shares no code with the state machine, so that a mistake
 * there shows here: it counts votes and seals, and compares positions and epochs, by itself. Pure;
 * any thread. A record is:
 *
 *     {"v":1,"evidence":{…of evidence.h},"audit":[TEXT…]}
 *
 * `audit` has the entries of the audit chain, unchanged, from repl_record_first_audit_seq to the
 * one that ended the operation. The claims hold when:
 *
 *     votes      no standby streamed from the old primary, and its agent or most regions found it
 *                down. A region counts once, with a vote that is at most 3 s old
 *     seal       N - W + 1 voters were sealed in the new epoch, and none was restored. Or the old
 *                primary was read to its end; after a direct claim a voter must be sealed as well
 *     handover   the old primary of a switchover had stopped cleanly
 *     positions  the new primary had all WAL of the sealed members, or of that old primary
 *     settings   never: it appears, as unproven, if a defect voids the seal
 *     fence      the old primary's agent had stopped it. Left out where the seal is enough
 *     timeline   the new primary began a new timeline where its WAL ended
 *     promoted   the new primary had the new epoch in its data before the names moved
 *     region     a group that prefers its region stayed there, or was allowed to leave
 *     voters     the new primary had activated its voters
 *     epochs     each decision begins in the state in which the previous one ended
 *     chain      the audit entries follow each other, and none is cut off
 *     evidence   the last entry has the hash of the journal and the evidence
 */
#ifndef GTM_REPLICATION_CORE_DOCUMENTS_FAILOVER_RECORD_H
#define GTM_REPLICATION_CORE_DOCUMENTS_FAILOVER_RECORD_H

#include "replication/core/documents/evidence.h"

#define REPL_RECORD_BYTES_MAX (32u << 20)

/* The result for one claim, which is a statement that the record is to prove. The worst is last. */
enum repl_claim_result {
    REPL_HOLDS = 0,
    REPL_UNPROVEN, /* the record admits it: a loss was accepted, or a decision is missing */
    REPL_FALSE,    /* the record was changed, or gtm did what it may not */
    REPL_CLAIM_RESULTS
};
extern const char *const repl_claim_names[REPL_CLAIM_RESULTS];          /* "holds", … */
extern const char *const repl_record_verdict_names[REPL_CLAIM_RESULTS]; /* "PROVEN", … */

/* Returns the number of the first audit entry that the record of this evidence must have: that of
 * the operation's beginning, but at most 200 before its end. */
int64_t repl_record_first_audit_seq(const struct gtm_json *evidence);
/* Returns true if that audit entry has this digest (repl_evidence_digest), and so ends the
 * record. */
bool repl_record_is_last_entry(const char *entry, size_t len, const char *digest);

/* Verifies a record, and sets *ret to a new object, which the caller frees:
 *
 *     {"verdict", "operation", "kind", "group", "state", "from", "to", "audit_seq", "audit_hash",
 *      "claims": [{"name", "word", "why"}], "not_proven": [TEXT]}
 *
 * A false claim is no error. Returns GTM_EPARSE if it is no failover record, GTM_EUNSUPPORTED if it
 * is of a newer version, or GTM_ENOMEM; *ret is then NULL.
 */
int repl_record_verify(const struct gtm_json *record, struct gtm_json **ret,
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Adds a claim to such an object, and lowers its verdict if the claim is worse. */
GTM_PRINTF(4, 5)
void repl_record_add_claim(struct gtm_json *result, const char *name,
                           enum repl_claim_result outcome, const char *fmt, ...);

#endif
