/* SPDX-License-Identifier: Apache-2.0
 *
 * The capacity module: could the other regions carry the users of a lost one? Every node works
 * that out for itself and answers from memory, because the answer is needed during an outage.
 *
 * A site is the endpoints of one pool in one region. Each second the module updates the demand and
 * the capacity of every site from:
 *   - load reports: those that this node received, and the sums that others share (load_doc.h)
 *   - the signals that capacity.load names
 *   - where DNS queries come from (gtm/traffic/users), and what fleets run (gtm/capacity/fleets)
 * It publishes them as a survey (policies/capacity/survey.h), which the loss table, problems,
 * metrics and safety checks read. It also advises gtm/traffic/state, which rebalances traffic.
 *
 * Call everything on the control thread. There is no survey if the configuration has neither a
 * section `capacity` nor fleets, or if memory has run out. That means unknown, never zero.
 */
#ifndef GTM_CAPACITY_CAPACITY_H
#define GTM_CAPACITY_CAPACITY_H

#include "gtm/capacity/signals/signals.h"
#include "gtm/coord/module.h"
#include "gtm/traffic/state/state.h"
#include "gtm/traffic/users/users.h"
#include "policies/capacity/demand.h"

struct gtm_capacity;

/* Fills *ret with the replicas of a site's fleet. Returns false if no fleet is known to run there.
 */
typedef bool gtm_supply_fn(void *ctx, size_t pool, size_t region, struct policy_supply *ret);

/* The modules that this one uses. They are borrowed, and must outlive it. */
struct gtm_capacity_opts {
    struct gtm_state *state;
    struct gtm_users *users;
};
/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_capacity *gtm_capacity_new(const struct gtm_host *host,
                                      const struct gtm_capacity_opts *opts);
extern const struct gtm_module gtm_capacity_module;
/* Sets the one callback that tells what fleets run. NULL removes it. */
void gtm_capacity_set_supply(struct gtm_capacity *capacity, gtm_supply_fn *supply, void *ctx);
/* Returns how many replicas a fleet has ready there, even in a drained region; -1 if unknown. */
double gtm_capacity_ready_replicas(const struct gtm_capacity *capacity, size_t pool, size_t region);

/* Returns the survey of the active configuration, with the health status of this moment but without
 * `losses`. It is borrowed until control returns to the loop. Returns NULL if there is none, or if
 * capacity is NULL. */
const struct policy_survey *gtm_capacity_now(struct gtm_capacity *capacity);
/* The same with `losses`. A helper thread computes those, so the result may be a second or two old,
 * and for that long after an apply it is of the previous configuration. To keep it, or to give it
 * to another thread, call policy_survey_ref. */
struct policy_survey *gtm_capacity_survey(struct gtm_capacity *capacity);

/* The requests that a region serves, also when it is drained. A source is a signal of
 * capacity.load, or an endpoint that has sent load reports to this node. A gap is a source without
 * a fresh figure, or an endpoint without a source. */
struct gtm_measured {
    unsigned known, missing; /* sources that have a fresh figure, and those that have none */
    unsigned unmeasured;     /* endpoints that no source covers */
    double requests_per_s;   /* of the known sources; the region's only if there is no gap */
    double in_progress;      /* requests that have not ended, as far as the sources tell */
    int64_t age_ms;          /* of the oldest request that may be in the figures */
    char why[320];           /* names a gap; else a signal's remark, or "" */
};
/* Measures all regions, and returns a new array by region (gtm_free). Returns NULL if memory runs
 * out, if capacity or facts is NULL, or if the facts are not of the active configuration. */
struct gtm_measured *gtm_capacity_measure(struct gtm_capacity *capacity,
                                          const struct gtm_facts *facts);
/* Returns true if the region has a source and no gap. */
static inline bool gtm_measured_is_complete(const struct gtm_measured *measured)
{
    return measured->known && !measured->missing && !measured->unmeasured;
}

#endif
