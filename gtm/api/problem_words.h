/* SPDX-License-Identifier: Apache-2.0
 *
 * What people are told of problems beyond their details: a title for each, and which follows from
 * which. Nothing is decided by it. Pure; any thread.
 */
#ifndef GTM_API_PROBLEM_WORDS_H
#define GTM_API_PROBLEM_WORDS_H

#include "gtm/base/json.h"

#include <stddef.h>

#define GTM_API_TITLE_BYTES 256

/* The effect first: "Database orders takes no writes: its primary is lost". The name itself where a
 * later version has told it. Returns out. */
const char *gtm_api_problem_title(const char *name, const char *subject,
                                  char out[GTM_API_TITLE_BYTES]);

/* What a problem is about, where that has a place. */
enum gtm_api_ailing {
    GTM_API_AILING_ENDPOINTS = 0, /* those of pool `name` that are not well */
    GTM_API_AILING_VANTAGES,      /* the regions that should have a vote, and have none */
    GTM_API_AILING_NODE,          /* node `name` */
    GTM_API_AILING_MEMBER,        /* `name` is GROUP/MEMBER */
    GTM_API_AILING_STANDBYS,      /* those of group `name` that do not follow its primary */
};
struct gtm_api_whereabouts {
    /* Calls `in` with the region of each such thing, NULL where it is unknown. */
    void (*regions)(const void *ctx, enum gtm_api_ailing what, const char *name,
                    void (*in)(void *arg, const char *region), void *arg);
    const void *ctx;
    size_t etcd_members_away;
    /* Is GROUP/MEMBER the primary, or a standby whose trouble is that it gets no stream from it? */
    bool (*misses_primary)(const void *ctx, const char *member);
    /* Has the group no writer while its operation is blocked? */
    bool (*parked_without_writer)(const void *ctx, const char *group);
};

/* Adds "title" and "because_of" to each problem of the array. A cause is in the array, is critical,
 * and has no cause itself. A problem follows from lost regions only if they explain all of it. A
 * question for a person, and users or writes that are not served, follow from nothing. */
void gtm_api_problems_explain(struct gtm_json *problems, const struct gtm_api_whereabouts *where);

/* Adds "host" to each problem of an explained array that hosts which are down, removed or drained
 * explain fully, with the name of the first. hosts is an array of Host. The web UI folds by it;
 * alerts do not, because a host is no problem and would page nobody. */
void gtm_api_problems_blame_hosts(struct gtm_json *problems, const struct gtm_json *hosts,
                                  const struct gtm_api_whereabouts *where);

/* A new array with copies of the worst `limit` of an explained array, in its order. Of equally bad
 * ones those without a cause are taken first, so that no cause is left out. */
struct gtm_json *gtm_api_problems_worst(const struct gtm_json *problems, size_t limit);

#endif
