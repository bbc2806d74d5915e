/* SPDX-License-Identifier: Apache-2.0
 *
 * Estimates the demand and the capacity of each site (survive.h has the terms) from load reports
 * and signals. Pure: the caller passes in reports and time. Each state has one owner.
 *
 * Once users have been moved, a site's load is not its demand. The demands are therefore fitted so
 * that policy_route_demand gives the reported loads. Users follow DNS late, so after a move the
 * demands are frozen until they have arrived; otherwise a lost region's users would vanish on the
 * way. While a region flaps faster than that, only the sum of the demands follows the reports.
 */
#ifndef GTM_POLICIES_CAPACITY_DEMAND_H
#define GTM_POLICIES_CAPACITY_DEMAND_H

#include "gtm/model/capacity.h"
#include "policies/capacity/survey.h"

#define POLICY_STALE_MS    300000u /* a demand is kept for so long without a report */
#define POLICY_LAG_MAX_MS  900000u /* the longest that users are assumed to lag */
#define POLICY_LEARN_FROM  0.05    /* a lower utilisation is mostly idling */
#define POLICY_LEARN_SPANS 48      /* half hours that are remembered */
#define POLICY_DIFFERS     0.25    /* capacities that differ by this share are not the same */
#define POLICY_SURE_FROM   0.2     /* from this utilisation on, reports may refute a capacity */
#define POLICY_SATURATED   0.9     /* the utilisation from which a site counts as full */

/* The load reports of a site's serving endpoints, scaled up as if all had reported. Negative =
 * unknown. */
struct policy_report {
    float reporting; /* the share of the endpoints that reported; 0 = nothing is known */
    float requests_per_s, utilisation, latency_ms, errors;
};

/* The state of policy_learn_capacity for one site. Zero-initialise it. */
struct policy_learning {
    /* For each half hour: the capacity of one unit, and the highest utilisation. 0 = none. */
    float spans[POLICY_LEARN_SPANS], tops[POLICY_LEARN_SPANS];
    uint64_t span;                /* the present half hour, counted from the clock's start */
    double requests, utilisation; /* its sums */
    double quartile, top;         /* of the earlier half hours; 0 = none */
    uint64_t differs_ms;          /* since when reports contradict the estimate; 0 = they do not */
};
/* Adds a report, and returns what one unit (an endpoint or replica) carries when it is full: the
 * lower quartile of requests ÷ utilisation over a day's half hours, or -1 if unknown. If reports
 * contradict that for two minutes, the unit was resized, and learning restarts. Either input may be
 * unknown (negative). *ret_seen_up_to gets the highest utilisation that was learned from, or -1. */
double policy_learn_capacity(struct policy_learning *l, double requests_per_unit,
                             double utilisation, uint64_t now_ms, double *ret_seen_up_to);

/* Returns whether the learned capacity replaces the configured one, because it is clearly smaller.
 * A greater one never does: the owner may know of a limit that the reports do not show. */
bool policy_learned_wins(double configured, double learned, double seen_up_to);

/* Returns the share of `capacity` that the utilisation at this load does not confirm; 0 if that is
 * only rounding, or if the utilisation is too low to tell. */
double policy_overstated(double capacity, double load, double utilisation);

/* What a fleet (a scaling target) supplies at a site. Negative = unknown. */
struct policy_supply {
    bool acts;                     /* gtm writes its minimums: it is not in dry-run mode */
    double per_replica;            /* the configured capacity of one; without it, it is learned */
    double vcpu;                   /* the mean of those that run, if the size is learned per vCPU */
    double replicas[POLICY_TIERS]; /* those that serve; those plus the warm ones; the maximum */
};

/* What the signals of capacity.load give for a site. All zero: there are none. */
struct policy_source {
    bool per_replica, verified;
    bool named[GTM_FIGURES];     /* the figure comes from a signal */
    double value[GTM_FIGURES];   /* the value of each such figure; negative = unknown */
    enum policy_suspicion fault; /* what went wrong in reading the signals */
    uint64_t late_ms;            /* how far the signals may lag */
};

/* A site's reports and signals, merged into figures for the whole site. With `per_replica`, a rate
 * lags behind a change of the replica count, so the last total is kept while any recent count
 * explains it. Otherwise each scale-up would look like more load, and cause the next. Negative =
 * unknown. */
struct policy_input {
    struct policy_report total;
    double busy;              /* its utilisation in replicas, where that comes from a signal */
    double size;              /* the capacity of one unit, by the signal `capacity` */
    double requests_per_unit; /* to learn from */
    double min_count[2], max_count[2]; /* of replicas, in this period and the last; 0 = none */
    uint64_t period;
    bool percent;    /* its utilisation looks like a percentage */
    bool too_high;   /* its requests are too many for one replica */
    bool seen_one;   /* at some time they were plausible for one */
    bool seen_total; /* it has reported more than one replica can serve */
};

/* What is remembered of one site between steps. Zero-initialise it. The caller sets `report`,
 * `source`, `has_supply` and `supply`; the rest belongs to the functions below. */
struct policy_site_state {
    struct policy_report report;
    struct policy_source source;
    struct policy_input input;
    bool has_supply;
    struct policy_supply supply;
    struct policy_learning learning;
    bool learns_per_vcpu;
    bool seen, served, idle;
    uint16_t overflow, away[GTM_SHED_TIERS_MAX]; /* as of the last move */
    uint64_t measured_ms;
    uint64_t moved_ms, frozen_ms; /* its service's last move of users; the start of the freeze */
    uint64_t flipped_ms; /* when it began or ceased to serve, if that is within the lag; else 0 */
    double peaks[2];     /* of its demand: in this ten seconds, and those before */
    uint64_t peaks_at;
};

/* In the following functions, `figures` and `state` are by site of the service. */
/* Sets the capacities of the sites from what is configured, supplied and learned. Call it after
 * every policy_service_refresh. */
void policy_update_capacity(struct policy_service *service, struct policy_figures *figures,
                            const struct policy_site_state *state);
/* Raises the demand of a site that has just stopped serving to the peak of its last seconds,
 * because a dying site reports less and less. Call it after every policy_service_refresh, too. */
void policy_keep_lost_demand(struct policy_service *service, const struct policy_site_state *state);
/* Learns from the new reports, does both of the above, and updates loads, suspicions and demands.
 * Call it about every second, with lag_ms set in `figures`. `rebalance` is the active one, and not
 * NULL. now_ms is monotonic and not 0. */
void policy_demand_step(struct policy_service *service, struct policy_figures *figures,
                        struct policy_site_state *state, const struct policy_rebalance *rebalance,
                        uint64_t now_ms);

#endif
