/* SPDX-License-Identifier: Apache-2.0
 *
 * Writing the audit chain (gtm/model/audit.h), and checking it where it is kept: every mutation is
 * committed together with an entry "audit/<seq>" and with "head/audit", which only one of two
 * writers at a time can move. The newest GTM_AUDIT_KEEP entries are kept. Loop's thread.
 */
#ifndef GTM_COORD_AUDIT_H
#define GTM_COORD_AUDIT_H

#include "gtm/coord/store.h"
#include "gtm/model/audit.h"

#define GTM_AUDIT_KEEP      100000u /* in etcd; GTM_AUDIT_KEEP_FILE in a standalone store */
#define GTM_AUDIT_KEEP_FILE 2000u

/* Commits changes (at most GTM_STORE_CHANGES_MAX - 4) with an entry. A conflict about the head
 * alone (somebody else's entry came first) is tried again; a conflict about one of the caller's own
 * guards ends with GTM_ECONFLICT. Entries of one node go one after the other. The oldest entries
 * beyond those that are kept go with it. Everything is copied. done comes once;
 * errors as in gtm_store_commit. */
int gtm_audit_commit(struct gtm_store *store, const struct gtm_audit_entry *entry,
                     const struct gtm_store_change *changes, size_t count, gtm_store_done_fn *done,
                     void *arg) GTM_MUST_CHECK;

/* The leader's, for what earlier releases have left: deletes some of the oldest entries beyond the
 * newest `keep` (0 = GTM_AUDIT_KEEP) with one commit, which also holds `guard` (of
 * gtm_leader_guard; may be NULL). GTM_ENOTFOUND: there is nothing to prune; done (may be NULL) is
 * not called then. */
int gtm_audit_prune(struct gtm_store *store, int64_t keep, const struct gtm_store_change *guard,
                    gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;

/* The whole chain as it is kept (in etcd, a page at a time), while others go on adding to it. */
struct gtm_audit_report {
    int code;            /* 0, GTM_ECORRUPT, or of gtm_store_fetch */
    int64_t first, last; /* seq of what was checked; 0 = there are none */
    int64_t wrong;       /* GTM_ECORRUPT: the first entry that is wrong or missing; 0 = the head */
    const char *hash;    /* of the last; "" = there are none */
    const struct gtm_error *err;
};
typedef void gtm_audit_report_fn(void *arg, const struct gtm_audit_report *report);
int gtm_audit_verify_store(struct gtm_store *store, gtm_audit_report_fn *done,
                           void *arg) GTM_MUST_CHECK;
/* The same from where a walk that found the chain sound has ended. GTM_ECORRUPT then may also mean
 * that the store was pruned beyond that place, or restored. */
int gtm_audit_verify_on(struct gtm_store *store, const struct gtm_audit_check *from,
                        gtm_audit_report_fn *done, void *arg) GTM_MUST_CHECK;

/* The head as this node's copy has it. Without one: seq 0, first 1, and GTM_STORE_ABSENT. Errors as
 * gtm_audit_head_parse's; err may be NULL. */
int gtm_audit_read_head(const struct gtm_store *store, struct gtm_audit_head *ret_head,
                        int64_t *ret_revision, struct gtm_error *err) GTM_MUST_CHECK;

#endif
