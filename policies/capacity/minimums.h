/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes the minimum number of replicas that each site of a service must have (survive.h has the
 * terms). Pure; any thread. A struct that keeps state between calls has one owner.
 *
 * A minimum is the greatest of: what the load needs plus two; the load plus a buffer; and the
 * site's share of the cheapest replica counts that survive the loss of any one region. It is then
 * divided into replicas that run (hot) and those that are only ready to start (warm).
 *
 * For one size of replica the cheapest counts are exact. They assume that any client can go to any
 * region, so they are then tried with policy_evaluate_loss, and raised where clients cannot.
 */
#ifndef GTM_POLICIES_CAPACITY_MINIMUMS_H
#define GTM_POLICIES_CAPACITY_MINIMUMS_H

#include "policies/capacity/survive.h"

#define POLICY_REPLICAS_MAX   1000000 /* of one site */
#define POLICY_SPARE_REPLICAS 2       /* replicas above what the load needs; they always run */
#define POLICY_NO_LIMIT       (-1)    /* no maximum; no limit on warm replicas */

/* Returns how many replicas carry this demand; -1 if either argument is unknown. */
int64_t policy_replicas_for(double demand, double per_replica);

/* --- the exact solution: one size of replica, and clients that can go anywhere --- */

/* One site of policy_minimums_exact: its bounds and price going in, its count coming out. */
struct policy_exact_site {
    uint16_t region;
    int64_t min, max; /* 0 <= min <= max <= POLICY_REPLICAS_MAX */
    int64_t price;    /* 1 to 1,000,000 */
    int64_t replicas; /* the result */
};
/* Finds the cheapest counts with which the loss of region r leaves at least left[r] replicas in the
 * other regions. left has GTM_REGIONS_MAX entries. Sites of equal price are filled evenly. Returns
 * false if no such counts exist; they are then the cheapest that leave as many as possible. */
bool policy_minimums_exact(struct policy_exact_site *sites, size_t count, const int64_t *left);

/* --- the minimums of a service --- */

/* The input for one site of the service. All zero means that gtm scales nothing there; the site's
 * own warm capacity then counts. */
struct policy_minimum_input {
    bool fleet;         /* it has a scaling target */
    double per_replica; /* the load that one replica can carry; <= 0: unknown */
    double price;       /* of one, in any unit; <= 0 at any site: all cost the same */
    int64_t requested;  /* the minimum that a schedule or an operator asks for */
    int64_t maximum;    /* or POLICY_NO_LIMIT */
    int64_t warm;       /* warm replicas that do start in time; or POLICY_NO_LIMIT */
};

/* The result for one site. Each figure is a minimum of its own; -1 if it is unknown, or does not
 * apply. */
struct policy_minimum {
    int64_t load, spare, buffer; /* for the demand; with two more; with the buffer */
    int64_t survive;             /* its part in carrying any lost region */
    int for_loss;                /* the region whose loss fills it most; -1: none */
    int64_t total;               /* the greatest of these and `requested`, within the maximum */
    int64_t needed;              /* total, or more if the maximum breaks the recovery objective */
    int64_t warm;                /* the part of total that should be kept warm */
    int64_t hot;                 /* must run: total, less the warm replicas that do exist */
};

/* Computes the minimum of each site. `input` and ret are by site. Of conf it reads survive, margin,
 * buffer and hot_share. The demands are those in `service`: to plan for a peak, pass a copy that
 * has it. A site that does not serve gets no minimum (all -1), and its clients count where they
 * arrive. *ret_fit says whether every loss is covered. If a demand or a size is unknown, so are
 * *ret_fit and `survive`, but what is known of a site still makes its minimum. Fails only with
 * GTM_ENOMEM. */
int policy_find_minimums(const struct policy_service *service, const struct gtm_capacity_conf *conf,
                         const struct policy_minimum_input *input, struct policy_minimum *ret,
                         enum policy_fit *ret_fit) GTM_MUST_CHECK;

/* Computes how many replicas must run at each site once the region `lost` is gone: all of `total`,
 * and two more than its load then needs, within the maximum. `minimums` is the result of
 * policy_find_minimums. ret is by site, and -1 where there is no minimum. Fails only with
 * GTM_ENOMEM. */
int policy_minimums_after(const struct policy_service *service,
                          const struct policy_minimum_input *input,
                          const struct policy_minimum *minimums, int lost,
                          int64_t *ret) GTM_MUST_CHECK;

/* --- the learned capacity of a replica, as minimums may use it --- */

/* The state of policy_replica_size_step for one site. Zero-initialise it. */
struct policy_replica_size {
    double lowest[2]; /* in this minute, and the one before; 0 = none */
    uint64_t minute;
    double was;    /* the capacity before it began to fall */
    int64_t ready; /* the replicas that served at that time */
};
/* Returns the capacity of one replica that minimums may use, given the latest `learned` one and the
 * replicas that are `ready`; -1 means unknown. A rise counts only after one to two minutes, because
 * load and replica counts are not reported at the same moment. A capacity that has halved while the
 * replicas have trebled is unknown: that load does not fall with more replicas, and each minimum
 * would ask for a greater one. */
double policy_replica_size_step(struct policy_replica_size *size, double learned, int64_t ready,
                                uint64_t now_ms);

/* --- up at once, down in steps --- */

#define POLICY_DESCENT_SLOTS 11
#define POLICY_DESCENT_STEP  0.10 /* of the minimum; at least one replica */

/* How slowly a minimum falls. */
struct policy_descent_pace {
    uint64_t quiet_ms; /* no minimum goes below what was wanted within this time */
    uint64_t step_ms;  /* between two steps */
};
/* The state of one minimum, which rises at once and falls in steps. */
struct policy_descent {
    int64_t minimum;                     /* -1: there is none yet */
    int64_t peaks[POLICY_DESCENT_SLOTS]; /* the most that was wanted, by tenth of the quiet time */
    uint64_t slot_ms, stepped_ms;
    unsigned slot;
};
/* Initialises the state as if `minimum` had been wanted until now. Times are monotonic. */
void policy_descent_begin(struct policy_descent *descent, int64_t minimum, uint64_t now_ms);
/* Returns the minimum for now; call policy_descent_begin first. It does not fall while `held`, or
 * while `wanted` is unknown (-1), and the quiet time begins again after either. No step goes below
 * `not_below`, but that never raises the minimum. */
int64_t policy_descent_step(struct policy_descent *descent, const struct policy_descent_pace *pace,
                            int64_t wanted, bool held, int64_t not_below, uint64_t now_ms);

#endif
