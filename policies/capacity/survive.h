/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes whether the remaining regions can carry the users of a lost one. Users go to their own
 * next region, not to the sum of all capacity, so a loss is evaluated by following them. The terms
 * of this whole folder:
 *
 *     service    pools between which users can move
 *     site       the endpoints of one pool in one region
 *     demand     the load of a site's own users, wherever they are served
 *     cohort     users with the same order of sites. They go to the first that serves, and its
 *                overflow goes to the next, as in policy_path
 *     overflow   the share of the users who come to a site that it passes on
 *     rebalance  the overflows that minimise the highest utilisation. A site below its
 *                `overflow_at` passes nobody on, so users stay near while there is headroom
 *     away       load shedding: users of a policy in capacity.shed are sent to its backup
 *
 * Demands and capacities have one unit, usually requests a second; negative means unknown. An array
 * "by site" has sites_count entries, and a region is its index in the configuration. The functions
 * are pure, and any thread may call them.
 */
#ifndef GTM_POLICIES_CAPACITY_SURVIVE_H
#define GTM_POLICIES_CAPACITY_SURVIVE_H

#include "policies/policy.h"

#define POLICY_SITES_MAX   2000 /* of one service */
#define POLICY_COHORTS_MAX 4096 /* of one service */
/* With more sites, rebalancing stops within a fifth of the remaining headroom. */
#define POLICY_SITES_FEW       8
#define POLICY_OVERFLOW_AT     0.70   /* `overflow_at` of a pool without spillover */
#define POLICY_UTILISATION_MAX 1000.0 /* also that of a loaded site without capacity */
/* Of 1000 users. The rest always stay, so that load reports show when there is headroom again. */
#define POLICY_AWAY_MAX 990u
#define POLICY_NO_LOSS  (-1)

/* A tier of capacity: running, ready to start, or to be requested. Each includes the earlier. */
enum policy_tier { POLICY_HOT = 0, POLICY_WARM, POLICY_BURST, POLICY_TIERS };
extern const char *const policy_tier_names[POLICY_TIERS]; /* "hot", "warm", "burst" */

/* Why a site's figures cannot be trusted to show that a loss fits. Rebalancing still uses them. */
enum policy_suspicion {
    POLICY_PLAUSIBLE = 0,
    POLICY_SUSPECT_NO_SIGNAL,   /* one of its signals has no value */
    POLICY_SUSPECT_NO_REGION,   /* a signal has one number for all regions */
    POLICY_SUSPECT_PERCENT,     /* its utilisation looks like a percentage */
    POLICY_SUSPECT_TOO_HIGH,    /* it reports more than it can have served */
    POLICY_SUSPECT_ONE_REPLICA, /* many replicas together report what one serves */
    POLICY_SUSPECT_SIZE         /* its replicas seem much smaller than those of another region */
};

/* The endpoints of one pool in one region. */
struct policy_site {
    uint32_t pool;
    uint16_t region;
    bool serves;
    bool scaled;           /* gtm scales it, and would start its warm and burst capacity */
    unsigned min_overflow; /* of 1000 users: those that a traffic shift moves away */
    double demand;         /* of its own users: those who come here when everything serves */
    double capacity[POLICY_TIERS];
    double weight;      /* for users whose order has no site left; 0 = only as a last resort */
    double overflow_at; /* the utilisation up to which it accepts all users */
    double margin;      /* the share of its capacity that should stay free after a loss */
    double overstated;  /* the share of its capacity that its utilisation does not confirm */
    enum policy_suspicion suspicion;
    /* The functions of services.h maintain the rest. */
    unsigned serving;       /* how many endpoints serve */
    bool passive;           /* it gets users only when others are out, as a standby does */
    double full_weight;     /* its weight when all of it serves; 0 = only a backup leads here */
    double region_capacity; /* that of its region, if it is the only site there; else negative */
};

/* Users who try the same sites in the same order. `site` holds indexes into the service's sites. */
struct policy_cohort {
    double share; /* of the demand of site[0]; those of one site sum to 1 */
    uint16_t count, site[POLICY_REGIONS_MAX];
    bool overflows;    /* its policy orders regions, so overflow moves it on within a pool */
    uint8_t shed_tier; /* 0 = never turned away; else 1 + its policy's index in capacity.shed */
};

/* Pools between which users can move, and their users. The sites are sorted by pool and region, and
 * each is the first site of at least one cohort. */
struct policy_service {
    struct policy_site *sites;
    size_t sites_count;
    struct policy_cohort *cohorts;
    size_t cohorts_count;
};

/* How users are redirected. All zero: each user goes to the first site that serves. */
struct policy_rebalance {
    uint16_t overflow[POLICY_SITES_MAX]; /* by site: of 1000 arriving users, those passed on */
    uint16_t away[GTM_SHED_TIERS_MAX];   /* by shed_tier - 1: of 1000, those sent to the backup */
};

/* Whether a load fits into the capacity that is left. */
enum policy_fit { POLICY_FITS = 0, POLICY_SHORT, POLICY_FIT_UNKNOWN };
extern const char *const policy_fit_names[3]; /* "fits", "short", "unknown" */

/* The result of policy_evaluate_loss. */
struct policy_loss {
    enum policy_fit fit;
    int unknown;        /* the first site whose demand or capacity is not known; -1 = none */
    int fullest;        /* the site with the highest utilisation; -1 = none serves */
    double utilisation; /* of that site, with nobody turned away */
    double missing;     /* load above the capacity of its site, plus demand that finds no site */
    double over_margin; /* the same, with each capacity reduced by policy_site_limit */
    double turned_away; /* the demand that rebalance.away sends to backups */
    struct policy_rebalance rebalance;
    double load[POLICY_SITES_MAX]; /* by site, with nobody turned away */
};

/* Rebalances the service without the region `lost` (or POLICY_NO_LOSS) and without the sites that
 * do not serve now, using the capacity of `tier`. If a figure that matters is unknown, only
 * ret->fit and ret->unknown have a meaning. */
void policy_evaluate_loss(const struct policy_service *service, int lost, enum policy_tier tier,
                          struct policy_loss *ret);

/* Computes the load of each site (ret_load) without the region `lost`, under `rebalance` (NULL =
 * none). `from` selects the users of one site, or is -1 for all. Unknown demands count as 0.
 * Returns the demand that finds no site. */
double policy_route_demand(const struct policy_service *service, int lost,
                           const struct policy_rebalance *rebalance, int from, double *ret_load);

/* Returns whether every site that normally has users serves, and no traffic shift moves any. */
bool policy_service_is_whole(const struct policy_service *service);

/* Returns the utilisation up to which a loss counts as covered. Where gtm scales, it plans for the
 * whole margin but requires only half, or each small rise of the load would raise an alarm. */
static inline double policy_site_limit(const struct policy_site *site)
{
    return 1 - (site->scaled ? site->margin / 2 : site->margin);
}

/* Returns the first site that has a suspicion, or -1. */
int policy_first_suspect(const struct policy_service *service);

/* The reverse of policy_route_demand: for the users of each site, computes the mean of `value` over
 * the sites that serve them, or 1 if there are no such users. Both arrays are by site. */
void policy_mean_by_origin(const struct policy_service *service,
                           const struct policy_rebalance *rebalance, const double *value,
                           double *ret_mean);

/* Returns a deep copy, which the caller frees with one gtm_free; NULL if memory runs out. */
struct policy_service *policy_service_copy(const struct policy_service *service);

#endif
