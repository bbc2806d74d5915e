/* SPDX-License-Identifier: Apache-2.0
 *
 * The journal: operations (gtm/model/operation.h) in a store. It holds nothing itself, so it works
 * on any store, on that store's thread. Whoever has read an operation may write it: of two who read
 * the same revision one gets GTM_ECONFLICT, and reads again.
 *
 *     operation/<id>    the document
 *     run/<subject>     {"v":1,"operation":ID}: made only when absent, and deleted with the end
 *     roster/<id>       the groups of an operation of a region; goes when that has gone
 *     archive/evidence/<id>   replication/core/documents/evidence.h; goes with its operation
 */
#ifndef GTM_OPERATIONS_JOURNAL_H
#define GTM_OPERATIONS_JOURNAL_H

#include "gtm/coord/audit.h"
#include "gtm/coord/store.h"
#include "gtm/model/operation.h"

#define GTM_JOURNAL_KEEP     200 /* operations that have ended; the audit chain has the older */
#define GTM_JOURNAL_MORE_MAX 48
#define GTM_ROSTER_PREFIX    "roster/"
#define GTM_EVIDENCE_PREFIX  "archive/evidence/"

/* GTM_ENOTFOUND, GTM_EPARSE, GTM_ENOMEM. ret_revision and err may be NULL. */
int gtm_journal_get(const struct gtm_store *store, const char *id, struct gtm_operation *ret,
                    int64_t *ret_revision, struct gtm_error *err) GTM_MUST_CHECK;
/* The newest of that kind and subject that is DONE. Returns out; NULL: none is to be had. */
const struct gtm_operation *gtm_journal_last_done(const struct gtm_store *store, const char *kind,
                                                  const char *subject, struct gtm_operation *out);
/* The id of the one that has this subject now; false: none has. */
bool gtm_journal_running(const struct gtm_store *store, const char *subject,
                         char ret_id[GTM_OPERATION_ID_BYTES]);

/* Everything is copied. */
struct gtm_journal_write {
    const struct gtm_operation *op;
    /* As it was read. GTM_STORE_ABSENT: it begins, and its subject must be free. GTM_STORE_ANY:
     * `more` has the guards, and the key of its subject while it runs. */
    int64_t revision;
    const struct gtm_audit_entry *entry; /* NULL: a step, which the audit chain does not get */
    const struct gtm_store_change *more; /* what its steps gathered, and what they rested on */
    size_t more_count;
};
/* One commit; errors and done as in gtm_store_commit. */
int gtm_journal_commit(struct gtm_store *store, const struct gtm_journal_write *write,
                       gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* Deletes some of the oldest that have ended, beyond GTM_JOURNAL_KEEP. */
void gtm_journal_prune(struct gtm_store *store);

#endif
