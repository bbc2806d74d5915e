/* SPDX-License-Identifier: Apache-2.0
 *
 * What nodes tell each other of their own problems: in node/<name> and in answers to GET /peer,
 *
 *   "problems": {"critical": 1, "warning": 0,
 *                "worst": [{"name", "severity", "subject", "since", "count", "detail", "hint"}]}
 *
 * One of each name, the worst first. Control
 * thread.
 */
#ifndef GTM_CLUSTER_TOLD_H
#define GTM_CLUSTER_TOLD_H

#include "gtm/base/clock.h"
#include "gtm/base/problems.h"
#include "gtm/coord/store.h"

#include <stdint.h>

struct gtm_peers;

/* What others are told of this node's own. Zero-initialised but for the first three: nothing yet.
 */
struct gtm_told {
    const struct gtm_clock *clock;
    /* Collects them: as gtm_problems_end. */
    struct gtm_json *(*own)(const void *ctx, struct gtm_problem_counts *ret_counts);
    const void *ctx;
    struct gtm_json *json;
    char *mark; /* what it was made of, but for digits that run on */
    uint64_t made_ms, next_ms;
};
/* Looks again when it is time to, and gives the same as before unless something else is wrong.
 * Borrowed until the next call; NULL: out of memory. */
const struct gtm_json *gtm_told_now(struct gtm_told *told);
void gtm_told_fini(struct gtm_told *told);

/* What other nodes say of themselves, as they answer it or else as the store has it. */
void gtm_told_problems(const struct gtm_store *store, const struct gtm_peers *peers,
                       const char *own_name, struct gtm_problem_list *list);

#endif
