/* SPDX-License-Identifier: Apache-2.0
 *
 * What each decision of a failover or switchover rested on, and the certificate that is made of it.
 * Reports are overwritten every second, so the commit that changes who may write keeps those it
 * has read. Pure; any thread.
 *
 *     group/<g>/evidence/<id>/<nn>   a record, written once, while the operation runs:
 *                             {"at_ms","node","audit_after","spec","own","sync","then","members",
 *                             "votes"}: the documents as they were read, cut to what a proof needs;
 *                             `then` is `own` as it was written
 *     archive/evidence/<id>   from its end on: {"v":1,"id","audit_after","audit_ends_after",
 *                             "operation","records"}; the audit entry of that has the hash of this
 *
 * A version that knows nothing of this writes no record, and the gap shows.
 */
#ifndef GTM_REPLICATION_CORE_EVIDENCE_H
#define GTM_REPLICATION_CORE_EVIDENCE_H

#include "gtm/base/sha.h"
#include "replication/core/machine.h"

/* Of one operation; further records are left out. */
#define REPL_EVIDENCE_BYTES_MAX   (192u << 10)
#define REPL_EVIDENCE_RECORDS_MAX 32
#define REPL_VOTES_MAX            256 /* as many as a view has */

/* Does this change begin or end an operation, or alter who may write? */
bool repl_evidence_due(const struct repl_view *view, const struct repl_change *change);
/* audit_seq: of the newest entry that is known. Both are new; NULL: out of memory. */
struct gtm_json *repl_evidence_record(const struct repl_view *view,
                                      const struct repl_change *change, int64_t audit_seq);
/* Of an operation that ends. Takes the list. */
struct gtm_json *repl_evidence_close(const struct gtm_operation *op, struct gtm_json *records,
                                     int64_t audit_seq);
/* {"evidence_sha256":HEX}, for `before` of that audit entry. It is of the compact text, so the
 * evidence may be laid out anew. False: out of memory. */
#define REPL_VOUCHER_BYTES (GTM_SHA256_HEX_BYTES + 24)
bool repl_evidence_voucher(const struct gtm_json *evidence, char out[REPL_VOUCHER_BYTES]);

struct repl_record {
    struct repl_spec spec;
    struct repl_own own, then;
    struct repl_sync sync;
    struct repl_report reports[REPL_MEMBERS_MAX]; /* all zero: there was none */
    int64_t age_ms[REPL_MEMBERS_MAX];             /* -1 = unknown */
    size_t votes_count;
    struct repl_sighting votes[REPL_VOTES_MAX];
    int64_t vote_age_ms[REPL_VOTES_MAX];
};
/* GTM_EPARSE, GTM_ENOMEM. */
int repl_record_read(const struct gtm_json *json, struct repl_record *ret,
                     struct gtm_error *err) GTM_MUST_CHECK;

#endif
