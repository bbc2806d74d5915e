/* SPDX-License-Identifier: Apache-2.0
 *
 * That orders were lost with a damaged file: who gave them must hear of it, also when he comes days
 * and restarts later. It is kept in the store of a standalone node under "lost/state" until
 * somebody acknowledges it, or for 30 days. In a cluster etcd has the orders, and nothing is lost.
 * Control thread.
 */
#ifndef GTM_TRAFFIC_STATE_LOST_H
#define GTM_TRAFFIC_STATE_LOST_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/problems.h"
#include "gtm/coord/store.h"

#include <stdint.h>

/* Zero-initialised: nothing was lost. */
struct gtm_lost {
    struct gtm_store *store; /* borrowed, as the clock; set by _begin */
    const struct gtm_clock *clock;
    struct gtm_json *said; /* {since: MS, severity, detail} */
    bool saved, saving;
    uint64_t retry_ms; /* monotonic */
};

/* The name of the problem: "StateLost"; "StateDamaged" when there was a copy. NULL: there is none.
 */
const char *gtm_lost_name(const struct gtm_lost *lost);
/* The store was opened, by a process that began at started_ms; `damage` as it said. Also finds what
 * was said in earlier runs. */
void gtm_lost_begin(struct gtm_lost *lost, struct gtm_store *store, const struct gtm_clock *clock,
                    int64_t started_ms, const struct gtm_error *damage);
/* Every second while the node serves: saves it, if that failed before, and ends it in time. */
void gtm_lost_second(struct gtm_lost *lost);
/* Somebody knows of it, and it is not said any more. done comes when that is saved, or cannot be;
 * not when another code than GTM_OK is returned (GTM_ENOTFOUND: nothing was lost). */
struct gtm_lost_word {
    const char *who, *role, *why; /* why may be NULL */
};
int gtm_lost_acknowledge(struct gtm_lost *lost, const struct gtm_lost_word *word,
                         gtm_store_done_fn *done, void *arg) GTM_MUST_CHECK;
/* That they were lost, unless somebody knows. */
void gtm_lost_problems(const struct gtm_lost *lost, struct gtm_problem_list *list);
void gtm_lost_fini(struct gtm_lost *lost);

#endif
