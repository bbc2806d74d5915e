/* SPDX-License-Identifier: Apache-2.0
 *
 * Recovery results. Each compares the recovery objective that held just before a service lost a
 * region with what was then measured. A result opens from the last survey before the loss, is
 * updated every second, and ends when the region is back or everything has settled.
 *
 * Every node measures, because the leader is often in the lost region. Only the leader writes to
 * etcd; the next leader merges what it saw into what is written. Times are Unix time. Pure; each
 * list has one owner.
 */
#ifndef GTM_POLICIES_CAPACITY_RECOVERY_RESULT_H
#define GTM_POLICIES_CAPACITY_RECOVERY_RESULT_H

#include "gtm/base/json.h"
#include "policies/capacity/survey.h"

#define POLICY_RESULTS_MAX      50 /* in a list; the oldest that has ended is dropped */
#define POLICY_RESULTS_OPEN_MAX 20 /* beyond it, the highest predicted utilisations stay */
#define POLICY_RESULT_NAME      (GTM_NAME_MAX + 1)
#define POLICY_RESULT_GAP_MS    5000 /* a longer time between two steps is unwatched */
/* A result stays open this long after users and burst capacity have had their time. */
#define POLICY_RESULT_SETTLE_MS 60000
#define POLICY_RESULT_MAX_MS    3600000 /* the same, while capacity is short */

/* Why the region stopped serving. */
enum policy_result_kind {
    POLICY_RESULT_LOSS = 0,
    POLICY_RESULT_EVACUATION,
    POLICY_RESULT_DRILL,
    POLICY_RESULT_KINDS
};

/* The result of one loss. Negative numbers and empty names are unknown. */
struct policy_loss_result {
    /* The service, named by its first pool, and the lost region. */
    char pool[POLICY_RESULT_NAME], region[POLICY_RESULT_NAME];
    enum policy_result_kind kind;
    int64_t began_ms, seen_ms; /* the first step and the last */
    int64_t unwatched_ms;      /* time without a step, or without the figures of a surviving site */
    bool ended;
    struct policy_loss_objective {
        bool survive; /* capacity.survive was set */
        enum policy_fit fit;
        int tier;          /* the first tier with which the loss fits */
        int64_t within_ms; /* how soon that tier is to serve */
        char fullest[POLICY_RESULT_NAME];
        double utilisation;
    } objective; /* what the last survey before the loss predicted */
    struct policy_loss_measured {
        char fullest[POLICY_RESULT_NAME];
        double utilisation;
        double turned_away; /* requests, estimated from the active shares and the last demand */
        int64_t over_ms;    /* time above 100 % */
        int64_t lacked_ms;  /* from began_ms to the last step at which capacity was short */
        bool lacks;         /* no later step has shown enough capacity */
        bool arrived;       /* users have had the time to come */
    } measured;
};

/* A list of results, the newest first. Zero-initialise it. */
struct policy_loss_results {
    size_t count;
    struct policy_loss_result all[POLICY_RESULTS_MAX];
};

/* Returns how soon after a loss the capacity of this tier is configured to serve. */
int64_t policy_tier_delay_ms(const struct gtm_intent *intent, enum policy_tier tier);

/* The input of one step. All pointers are borrowed. */
struct policy_results_input {
    int64_t now_ms;
    const struct policy_survey *now;       /* the present figures; NULL ends all open results */
    const struct policy_survey *evaluated; /* the newest survey with losses; may be NULL */
    const struct policy_survey *before;    /* `evaluated` of the previous step; may be NULL */
    /* Health has been checked under this configuration. Until then a region may only have been
     * assumed to serve, so a result opens only for one that had demand. */
    bool settled;
    uint16_t away[GTM_SHED_TIERS_MAX]; /* the active load shedding, as in policy_rebalance */
    /* Called when a result opens. `pool` and `region` are indexes into now->intent. */
    enum policy_result_kind (*kind_of)(void *ctx, size_t pool, size_t region);
    void *ctx;
};
/* Adopts the results that are open in `written` (the list in etcd), opens those of new losses, and
 * updates or ends the open ones. Call it every second. `own` is this node's list: what it measures,
 * and what has ended but is not yet written as ended. */
void policy_results_step(struct policy_loss_results *own, const struct policy_loss_results *written,
                         const struct policy_results_input *input);
/* Merges `own` into `written`. Returns whether a result is new there, or has ended. */
bool policy_results_merge(struct policy_loss_results *written,
                          const struct policy_loss_results *own);

enum policy_result_verdict {
    POLICY_RESULT_OPEN = 0,
    POLICY_RESULT_MET,
    POLICY_RESULT_MISSED,
    POLICY_RESULT_NO_OBJECTIVE,
    POLICY_RESULT_UNKNOWN
};
/* Returns whether the objective was met. "Met" requires that users had time to arrive, and that at
 * most a fifth of the time was unwatched. */
enum policy_result_verdict policy_evaluate_result(const struct policy_loss_result *result);
/* Returns the result as Receipt of deploy/openapi.yaml. The caller frees it. */
struct gtm_json *policy_result_json(const struct policy_loss_result *result);

/* Returns the list in its stored form, for gtm_free; NULL if memory runs out. */
char *policy_results_print(const struct policy_loss_results *results);
/* Reads the stored form. Fails with GTM_ESTATE if a later version wrote it, and with GTM_EPARSE if
 * it is damaged; ret then has the results that could be read. */
int policy_results_parse(const char *text, size_t len,
                         struct policy_loss_results *ret) GTM_MUST_CHECK;

#endif
