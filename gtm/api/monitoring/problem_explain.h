/* SPDX-License-Identifier: Apache-2.0
 *
 * Explains problems to people: it gives each a title (gtm/api/problem_titles.c), and finds which is
 * caused by which (problem_causes.c). gtm bases no decision on this.
 *
 * `problems` is always an array of the API's Problem, with the critical ones first. The functions
 * are pure, and keep no argument, so any thread may call them.
 */
#ifndef GTM_API_MONITORING_PROBLEM_EXPLAIN_H
#define GTM_API_MONITORING_PROBLEM_EXPLAIN_H

#include "gtm/base/json.h"

#include <stddef.h>

#define GTM_API_TITLE_BYTES 256

/* Writes a problem's title, which names the effect first: "Database orders takes no writes: its
 * primary is lost". A name that this version does not know is its own title. Returns out. */
const char *gtm_api_problem_title(const char *name, const char *subject,
                                  char out[GTM_API_TITLE_BYTES]);

/* The things that a problem affects, for problems that a lost region or host can explain. */
enum gtm_api_affected {
    GTM_API_AFFECTED_ENDPOINTS = 0, /* the unhealthy endpoints of pool `name` */
    GTM_API_AFFECTED_VANTAGES,      /* the regions that should have a vote, and have none */
    GTM_API_AFFECTED_NODE,          /* node `name` */
    GTM_API_AFFECTED_MEMBER,        /* `name` is GROUP/MEMBER */
    GTM_API_AFFECTED_STANDBYS,      /* the standbys of group `name` that do not follow */
};
/* What the caller knows about where things run. All callbacks must be set. */
struct gtm_api_topology {
    /* Calls `in` with the region of each affected thing, or with NULL if that is unknown. */
    void (*regions)(const void *ctx, enum gtm_api_affected what, const char *name,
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
void gtm_api_problems_explain(struct gtm_json *problems, const struct gtm_api_topology *where);

/* Adds "host" to each problem that hosts which are down, removed or drained explain fully, with the
 * name of the first. Call it after gtm_api_problems_explain. hosts is an array of Host. The web UI
 * groups problems by host; alerts do not, because a host is no problem and would page nobody. */
void gtm_api_problems_blame_hosts(struct gtm_json *problems, const struct gtm_json *hosts,
                                  const struct gtm_api_topology *where);

/* Returns a new array with copies of the `limit` worst problems, in their order. Call it after
 * gtm_api_problems_explain: at equal severity, problems without a cause are taken first, so that no
 * cause is left out. */
struct gtm_json *gtm_api_problems_worst(const struct gtm_json *problems, size_t limit);

#endif
