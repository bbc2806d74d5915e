/* SPDX-License-Identifier: Apache-2.0
 *
 * A new revision of the intent, from a proposal to intent/cur: what `gtmctl apply`, `rollback` and
 * `delete` ask for. The loop's thread; whatever takes long is on helper threads.
 *
 *     base = what intent/cur says now → chunks of both on this node's disk → the proposal's files
 * in a folder of their own → loaded and compiled exactly as a reload would, in dry → compared with
 *     base → (dry run ends here) → chunks into the store → ONE guarded transaction: intent/cur is
 *     still base, no chunk was deleted meanwhile (else they are put again), intent/rev/N,
 * intent/cur, the audit entry. A revision that goes by steps leaves intent/cur as it is, and begins
 * a roll-out instead (next.h).
 *
 * Failure modes: any step that fails leaves everything as it was, but for chunks that nobody
 * refers to, which go later (chunks.h); a process that is killed in the middle as well. Of two at a
 * time one gets GTM_ECONFLICT.
 */
#ifndef GTM_CONFIG_APPLY_H
#define GTM_CONFIG_APPLY_H

#include "gtm/base/diag.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/model/revision/manifest.h"

#include <stdbool.h>
#include <stdint.h>

#define GTM_INTENT_HISTORY_MAX 50 /* revisions that can be rolled back to */
#define GTM_INTENT_APPLIES_MAX 8  /* at a time */

struct gtm_intent;
struct gtm_intent_sync;
struct policy_rollout;

/* What is proposed: files, or a change of what is in force. */
struct gtm_intent_proposal {
    struct gtm_manifest *files;      /* taken; NULL: one of the next two */
    int64_t rollback_to;             /* 0 = none */
    char *delete_kind, *delete_name; /* taken (gtm_free) */
    bool has_expect;
    int64_t expect_rev; /* GTM_ECONFLICT when intent/cur is another */
    bool allow_mass_delete, dry_run;
    bool now;         /* without steps; one that is on its way is taken back */
    bool has_canary;  /* one name server can try it while another does not */
    size_t most;      /* objects and lines of the differences that are told; 0 = the usual */
    char *why;        /* taken, or NULL */
    const char *verb; /* "intent apply"; a constant */
    char who[128];
    const char *role; /* a constant, or NULL */
    /* Is lent what the proposal compiles to, ahead of `done` and with its arg. May be NULL. */
    void (*compiled)(void *arg, const struct gtm_intent *intent);
};
void gtm_intent_proposal_fini(struct gtm_intent_proposal *proposal);

/* Borrowed for the callback. */
struct gtm_intent_outcome {
    int code;              /* 0; GTM_EPARSE (findings), GTM_EBLOCKED (mass), GTM_ECONFLICT,
                              GTM_EINVAL, GTM_ENOTFOUND, GTM_EUNREACHABLE, … */
    const char *text;      /* why, when code is not 0 */
    int64_t base_rev, rev; /* rev 0: none was made (a dry run, no differences, a failure) */
    bool changed;          /* the proposal differs from base, or something begins */
    const struct policy_rollout *rollout; /* rev is on its way, not in force; else NULL */
    const struct gtm_diags *findings;
    struct gtm_json *diff, *mass, *summary; /* or NULL; taken by setting them to NULL */
    /* The same: the files are those of an earlier revision, and what came after it is undone:
     * {"rev":1,"undoes":[{"rev":2,"who":…,"reason":…,"time":…}]}, newest first. */
    struct gtm_json *again;
    const struct gtm_json *begins; /* [{"kind":"group","name":…}]: what gtm runs from now on */
    const struct gtm_json *trial;  /* see struct gtm_reload_result */
};
typedef void gtm_intent_outcome_fn(void *arg, struct gtm_intent_outcome *outcome);

/* sync: the node's (sync.h), which knows the store. Takes what the proposal holds, also on failure:
 * GTM_ELIMIT (too many at a time), GTM_ENOMEM; done is not called then. */
int gtm_intent_apply(struct gtm_intent_sync *sync, struct gtm_intent_proposal *proposal,
                     gtm_intent_outcome_fn *done, void *arg) GTM_MUST_CHECK;

#endif
