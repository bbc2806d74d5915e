/* SPDX-License-Identifier: Apache-2.0
 *
 * Explains problems to people: it gives each a title, and finds which is caused by which, by the
 * table in problem_kinds.h. gtm bases no decision on this.
 *
 * `problems` is always an array of the API's Problem, with the critical ones first. The functions
 * are pure, and keep no argument, so any thread may call them.
 */
#ifndef GTM_MODEL_PROBLEM_EXPLAIN_H
#define GTM_MODEL_PROBLEM_EXPLAIN_H

#include "gtm/base/json.h"
#include "gtm/model/problem_kinds.h"

#include <stddef.h>

#define GTM_PROBLEM_TITLE_BYTES 256

/* Writes a problem's title, which names the effect first: "Database orders takes no writes: its
 * primary is lost". A name that this version does not know is its own title. Returns out. */
const char *gtm_problem_title(const char *name, const char *subject,
                              char out[GTM_PROBLEM_TITLE_BYTES]);

/* What the caller knows about where things run. All callbacks must be set. */
struct gtm_topology {
    /* Calls `in` with the region of each affected thing, or with NULL if that is unknown. `name`
     * is the subject without its noun. */
    void (*regions)(const void *ctx, enum gtm_affected what, const char *name,
                    void (*in)(void *arg, const char *region), void *arg);
    const void *ctx;
    size_t etcd_members_away;
    /* Returns whether GROUP/MEMBER is the primary, or a standby whose error is that it gets no
     * stream from the primary. */
    bool (*misses_primary)(const void *ctx, const char *member);
    /* Returns whether the group has no writer while its operation is blocked. */
    bool (*parked_without_writer)(const void *ctx, const char *group);
};

/* Adds "title" and "because_of" to each problem. A cause is in the array, is critical, and has no
 * cause itself. Lost regions are a cause only if they explain the whole problem. A problem that
 * asks a person for a decision, or reports unserved users or writes, never has a cause. */
void gtm_problems_explain(struct gtm_json *problems, const struct gtm_topology *where);

/* Adds "host" to each problem that hosts which are down, removed or drained explain fully, with the
 * name of the first. Call it after gtm_problems_explain. hosts is an array of Host. The web UI
 * groups problems by host; alerts do not, because a host is no problem and would page nobody. */
void gtm_problems_blame_hosts(struct gtm_json *problems, const struct gtm_json *hosts,
                              const struct gtm_topology *where);

/* Returns a new array with copies of the `limit` worst problems, in their order. Call it after
 * gtm_problems_explain: at equal severity, problems without a cause are taken first, so that no
 * cause is left out. */
struct gtm_json *gtm_problems_worst(const struct gtm_json *problems, size_t limit);

#endif
