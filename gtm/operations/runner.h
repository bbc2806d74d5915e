/* SPDX-License-Identifier: Apache-2.0
 *
 * The runner moves the journal's open operations forward for one module. It finds those whose
 * subject has the module's prefix and calls the module's `turn` for each. A turn reads the store,
 * decides, and starts commits. The operation gets no further turn until all of them are answered.
 * A failed commit is only logged: the next turn reads what the store has, and decides again.
 *
 * Turns come once a second, after commits, and on request. Every node that serves gets them, so
 * `turn` decides whether this node may act. Everything here belongs to the control thread.
 */
#ifndef GTM_OPERATIONS_RUNNER_H
#define GTM_OPERATIONS_RUNNER_H

#include "gtm/coord/docs.h"
#include "gtm/coord/module.h"
#include "gtm/operations/journal.h"

struct gtm_runner;

/* A task is one open operation. It is valid until that has ended and no commit is pending. */
struct gtm_task {
    struct gtm_runner *runner;
    void *ctx;    /* of the runner's options */
    void *memory; /* the module's own for this operation; zero at the first turn */
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_store_change same; /* a guard: the operation is as this turn found it */
    uint64_t seen_ms;             /* since when it has been so, with etcd reachable; monotonic */
    unsigned pending;             /* commits that are not answered yet */
    char key[sizeof(GTM_OPERATION_PREFIX) + GTM_OPERATION_ID_BYTES];
};

/* The texts are constants. */
struct gtm_runner_opts {
    const char *subjects;      /* the prefix of the subjects, such as "region/" */
    const char *name, *failed; /* component and message of the log line for a failure */
    bool without_store;        /* turns go on while etcd is unreachable */
    bool paced;                /* after commits that succeeded, too, the next turn waits 200 ms */
    size_t memory_bytes;
    void (*forget)(void *memory); /* releases what that memory refers to; may be NULL */
    void (*turn)(struct gtm_task *task);
    void *ctx;
};
/* Returns NULL when memory runs out. */
struct gtm_runner *gtm_runner_new(const struct gtm_host *host, const struct gtm_runner_opts *opts);
void gtm_runner_free(struct gtm_runner *runner); /* after the store was closed; NULL is fine */
void gtm_runner_second(struct gtm_runner *runner);

/* From now on, turns follow each change under the prefix. Returns false when memory runs out. */
bool gtm_runner_watch(struct gtm_runner *runner, const char *prefix) GTM_MUST_CHECK;
void gtm_runner_wake(struct gtm_runner *runner); /* asks for turns at once */
void gtm_task_again(struct gtm_task *task);      /* asks for another within 200 ms */
/* Returns the operation's `memory`, or NULL if it has had no turn on this node. */
void *gtm_runner_memory(const struct gtm_runner *runner, const char *id);
/* Logs a failure, at most ten a minute. id may be NULL. */
void gtm_runner_failed(struct gtm_runner *runner, const char *id, const char *why);

/* Commits a document, and counts that commit for the task. */
void gtm_task_write(struct gtm_task *task, const struct gtm_doc_write *write);
/* A turn counts each other commit that it starts, whether or not the store accepts it:
 *     gtm_task_sent(task, gtm_journal_commit(…, gtm_task_committed, gtm_task_pending(task)));
 * gtm_task_answered is the same callback in the form that gtm_operations_commit takes. */
void *gtm_task_pending(struct gtm_task *task);
void gtm_task_sent(struct gtm_task *task, int rc);
void gtm_task_committed(void *task, const struct gtm_store_result *result);
void gtm_task_answered(void *task, int code, const struct gtm_error *err);
/* Returns the task for commits that belong to no operation. While it has any, no turn is given. */
struct gtm_task *gtm_runner_own(struct gtm_runner *runner);
unsigned gtm_runner_pending(const struct gtm_runner *runner); /* of all tasks together */

/* Returns the audit entry for an operation that has just reached its state, which borrows from op.
 * Its verb is NULL for RUNNING, which is not audited. */
struct gtm_audit_entry gtm_runner_entry(const struct gtm_operation *op);

#endif
