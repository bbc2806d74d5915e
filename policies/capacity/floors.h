/* SPDX-License-Identifier: Apache-2.0
 *
 * Floors: the least that must run, in replicas. Pure; any thread.
 *
 *     load ► + 2 ► + buffer ► the cheapest that survive any region ► do users get there? ► hot,
 * warm
 *
 * For one size of replica the cheapest floors are exact. They assume that every user may go
 * anywhere; so they are tried with policy_survive, and raised where users cannot.
 */
#ifndef GTM_POLICIES_CAPACITY_FLOORS_H
#define GTM_POLICIES_CAPACITY_FLOORS_H

#include "policies/capacity/survive.h"

#define POLICY_REPLICAS_MAX 1000000 /* of one site */
#define POLICY_FLOOR_SPARE  2       /* replicas above what the load needs; they always run */
#define POLICY_FLOOR_ANY    (-1)    /* no ceiling; as much warm room as is wanted */

/* How many carry so much; -1: either is unknown. */
int64_t policy_replicas_for(double demand, double per_replica);

/* --- one size of replica, users who go anywhere --- */

struct policy_exact_site {
    uint16_t region;
    int64_t least, most; /* 0 <= least <= most <= POLICY_REPLICAS_MAX */
    int64_t price;       /* 1 to 1,000,000 */
    int64_t replicas;    /* the result */
};
/* The cheapest counts with which the loss of region r leaves at least left[r] replicas in the
 * others (left: by region, GTM_REGIONS_MAX of them). Equal prices fill evenly. False: there are
 * none; the counts are then the cheapest that leave as much as can be left. */
bool policy_floors_exact(struct policy_exact_site *sites, size_t count, const int64_t *left);

/* --- the floors of a service --- */

/* What one site of the service is given. All-zero: no fleet runs there; the site's own warm
 * capacity counts. */
struct policy_floor_given {
    bool fleet;
    double per_replica; /* what one carries when it is full; <= 0: unknown */
    double price;       /* of one, in any unit; <= 0 at any site: all cost the same */
    int64_t least;      /* run anyway: by a schedule, by an operator's word */
    int64_t ceiling;    /* or POLICY_FLOOR_ANY */
    int64_t warm;       /* that are really warm, and in time; or POLICY_FLOOR_ANY */
};

/* Each figure is a floor of its own. -1: unknown, or it does not apply. */
struct policy_floor {
    int64_t load, spare, buffer; /* what the demand fills; two more; the buffer more */
    int64_t survive;             /* its part in carrying any lost region */
    int for_loss;                /* the region whose loss fills it most; -1: none */
    int64_t total;               /* the greatest of these and `least`, within the ceiling */
    int64_t needed;              /* above the ceiling where that breaks a promise; else total */
    int64_t warm;                /* of total: should be kept warm */
    int64_t hot;                 /* must run: total but for what is warm indeed */
};

/* Demands are those of the service's sites: to plan for a peak, pass a copy that has it. A site
 * that does not serve gets no floor (all -1), and its users count where they arrive. conf: survive,
 * margin, buffer and hot_share. given, ret: by site. ret_fit: is every loss covered? With a demand
 * or a size unknown it is unknown, and so is `survive`; what is known of a site still makes its
 * floor. GTM_ENOMEM. */
int policy_floors(const struct policy_service *service, const struct gtm_capacity_conf *conf,
                  const struct policy_floor_given *given, struct policy_floor *ret,
                  enum policy_fit *ret_fit) GTM_MUST_CHECK;

/* What must run once the region `lost` is gone: all of `total`, and two more than the users need
 * who are there then; within the ceilings. floors: of policy_floors. ret: by site, -1 where there
 * is no floor. GTM_ENOMEM. */
int policy_floors_after(const struct policy_service *service,
                        const struct policy_floor_given *given, const struct policy_floor *floors,
                        int lost, int64_t *ret) GTM_MUST_CHECK;

/* --- the learned size of a replica, as floors may use it --- */

/* Zero-initialise. */
struct policy_size {
    double least[2]; /* in this minute, and the one before; 0 = none */
    uint64_t minute;
    double was; /* before it began to fall, with so many replicas: */
    int64_t ready;
};
/* A size that rises counts after one to two minutes: loads and replicas are not told at the same
 * moment. One that has halved while the replicas have trebled is unknown (-1, as `learned` may be):
 * that load does not fall with more of them, and each floor would ask for a greater one. */
double policy_size_step(struct policy_size *size, double learned, int64_t ready, uint64_t now_ms);

/* --- up at once, down in steps --- */

#define POLICY_DESCENT_SLOTS 11
#define POLICY_DESCENT_STEP  0.10 /* of the floor; at least one replica */

struct policy_descent_pace {
    uint64_t quiet_ms; /* no floor goes below what was wanted within this time */
    uint64_t step_ms;  /* between two steps */
};
struct policy_descent {
    int64_t floor;                       /* -1: there is none yet */
    int64_t peaks[POLICY_DESCENT_SLOTS]; /* the most that was wanted, by tenth of the quiet time */
    uint64_t slot_ms, stepped_ms;
    unsigned slot;
};
/* As if `floor` had been wanted until now. Times are monotonic. */
void policy_descent_begin(struct policy_descent *descent, int64_t floor, uint64_t now_ms);
/* The floor now. wanted: -1 = unknown, which holds. A hold begins the quiet time anew. No step goes
 * below `not_below`, which raises nothing. */
int64_t policy_descent_step(struct policy_descent *descent, const struct policy_descent_pace *pace,
                            int64_t wanted, bool held, int64_t not_below, uint64_t now_ms);

#endif
