/* SPDX-License-Identifier: Apache-2.0
 *
 * What each decision of a failover or switchover rested on; failover_record.h is made of it.
 * Reports are overwritten every second, so the commit that changes who may write keeps those that
 * it has read. Pure; any thread.
 *
 *     group/<g>/evidence/<id>/<nn>   one decision, written once, while the operation runs:
 *                             {"at_ms","node","audit_after","spec","own","sync","then","members",
 *                             "votes"}: the documents as they were read, cut to what a proof needs;
 *                             `then` is `own` as it was written
 *     archive/evidence/<id>   from its end on: {"v":1,"id","audit_after","audit_ends_after",
 *                             "operation","records"}; the audit entry of that has the hash of this
 *
 * An earlier release may have left decisions without evidence, and the verification shows that gap.
 */
#ifndef GTM_REPLICATION_CORE_DOCUMENTS_EVIDENCE_H
#define GTM_REPLICATION_CORE_DOCUMENTS_EVIDENCE_H

#include "gtm/base/sha.h"
#include "replication/core/failover/machine.h"

/* The limits for one operation; further decisions are left out. */
#define REPL_EVIDENCE_BYTES_MAX   (192u << 10)
#define REPL_EVIDENCE_RECORDS_MAX 32
#define REPL_VOTES_MAX            256 /* as many as a view has */

/* Returns true if the change needs evidence: it begins or ends an operation, or alters who
 * writes. */
bool repl_evidence_due(const struct repl_view *view, const struct repl_change *change);
/* Returns the evidence for such a change. audit_seq is the newest known audit entry. The caller
 * frees the result of this and the next function, which is NULL when out of memory. */
struct gtm_json *repl_evidence_of_change(const struct repl_view *view,
                                         const struct repl_change *change, int64_t audit_seq);
/* Returns the archive document of an operation that ends. It takes over the list `records`. */
struct gtm_json *repl_evidence_close(const struct gtm_operation *op, struct gtm_json *records,
                                     int64_t audit_seq);
/* Writes {"evidence_sha256":HEX}, for `before` of the last audit entry. The hash is of the compact
 * text, so the evidence may be reformatted. Returns false when out of memory. */
#define REPL_DIGEST_BYTES (GTM_SHA256_HEX_BYTES + 24)
bool repl_evidence_digest(const struct gtm_json *evidence, char out[REPL_DIGEST_BYTES]);

/* The evidence of one decision, parsed. */
struct repl_decision {
    struct repl_spec spec;
    struct repl_own own, then; /* before and after the decision */
    struct repl_sync sync;
    struct repl_report reports[REPL_MEMBERS_MAX]; /* all zero: there was none */
    int64_t age_ms[REPL_MEMBERS_MAX];             /* -1 = unknown */
    size_t votes_count;
    struct repl_probe_vote votes[REPL_VOTES_MAX];
    int64_t vote_age_ms[REPL_VOTES_MAX];
};
/* Parses one element of "records". Returns GTM_EPARSE or GTM_ENOMEM, with err. */
int repl_decision_read(const struct gtm_json *json, struct repl_decision *ret,
                       struct gtm_error *err) GTM_MUST_CHECK;

/* Whether this defect, on a voter or on the old primary, lets a write be acknowledged that no voter
 * has on its disk. Evidence keeps these kinds, and the verifier reports them. */
bool repl_defect_voids_proof(enum repl_defect kind, bool voter, bool primary);

#endif
