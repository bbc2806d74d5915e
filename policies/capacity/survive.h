/* SPDX-License-Identifier: Apache-2.0
 *
 * Can the others carry it? Users go to their own next region, not to the sum over the world; so a
 * loss is worked out by following them. Pure; any thread.
 *
 *     site    the endpoints of one pool in one region
 *     crowd   users with one order of sites: they go to the first that serves, and the part that it
 *             sheds to the next, as policy_path does it
 *     split   the sheds with which the fullest site is as empty as it can be. Nobody is moved from
 * a site that stays below its mark: users are near as long as there is room
 *
 * Demands and capacities have one unit, mostly requests a second. Negative is unknown.
 */
#ifndef GTM_POLICIES_CAPACITY_SURVIVE_H
#define GTM_POLICIES_CAPACITY_SURVIVE_H

#include "policies/policy.h"

#define POLICY_SITES_MAX  2000   /* of one service */
#define POLICY_CROWDS_MAX 4096   /* of one service */
#define POLICY_SITES_FEW  8      /* more are evened out only to a fifth of the room that is left */
#define POLICY_SPLIT_MARK 0.70   /* of a pool without spillover */
#define POLICY_LEVEL_MAX  1000.0 /* also of a site without any capacity */
#define POLICY_AWAY_MOST  990u   /* of 1000: reports on the rest tell when there is room again */
#define POLICY_NO_LOSS    (-1)

/* How soon room serves. Each includes those before it. */
enum policy_room { POLICY_HOT = 0, POLICY_WARM, POLICY_BURST, POLICY_ROOMS };
extern const char *const policy_room_words[POLICY_ROOMS]; /* "hot", "warm", "burst" */

/* Why the figures of a site cannot back a "Yes". Users are still split by them. */
enum policy_suspicion {
    POLICY_PLAUSIBLE = 0,
    POLICY_SUSPECT_NO_SIGNAL,   /* one of its signals has no value */
    POLICY_SUSPECT_NO_REGION,   /* a signal has one number for all regions */
    POLICY_SUSPECT_PERCENT,     /* its utilisation looks like a percentage */
    POLICY_SUSPECT_TOO_HIGH,    /* it reports more than it can have served */
    POLICY_SUSPECT_ONE_REPLICA, /* many replicas together report what one serves */
    POLICY_SUSPECT_SIZE         /* its replicas seem much smaller than those of another region */
};

struct policy_site {
    uint32_t pool;
    uint16_t region;
    bool serves;
    bool grows;          /* a fleet that acts would start its warm and burst room when asked */
    unsigned least_shed; /* of 1000 users: an order moves them away */
    double demand;       /* of its own users: who come here on a calm day */
    double capacity[POLICY_ROOMS];
    double weight; /* for users whose order has no site left; 0 = only when nothing else serves */
    double mark;   /* utilisation up to which it takes whoever comes */
    double margin; /* the share of its capacity that should stay free after a loss */
    double
        overstated; /* the share of its capacity that its reported utilisation does not confirm */
    enum policy_suspicion suspicion;
    /* services.h keeps these */
    unsigned serving; /* endpoints */
    bool passive;     /* gets users only when others are out: a standby, or later in a failover */
    double pull;      /* its weight when all of it serves; 0 = only a backup leads here */
    double of_region; /* the capacity of its region, where it is the only site; else negative */
};

struct policy_crowd {
    double share; /* of the demand of site[0]; those of one site sum to 1 */
    uint16_t count, site[POLICY_REGIONS_MAX];
    bool sheds;   /* its policy goes by regions: a shed moves it on within a pool */
    uint8_t tier; /* 0 = never turned away; else 1 + its policy's place in capacity.shed */
};

/* Pools between which users can move, and their users. Sites are sorted by pool and region, and
 * each is the first of at least one crowd. */
struct policy_service {
    struct policy_site *sites;
    size_t sites_count;
    struct policy_crowd *crowds;
    size_t crowds_count;
};

/* What is done to the users. All-zero: nothing, each goes to his first site that serves. */
struct policy_split {
    uint16_t shed[POLICY_SITES_MAX];   /* by site: of 1000 users who come, those sent on */
    uint16_t away[GTM_SHED_TIERS_MAX]; /* by tier - 1: of 1000 users, those sent to the backup */
};

enum policy_fit { POLICY_FITS = 0, POLICY_SHORT, POLICY_FIT_UNKNOWN };
extern const char *const policy_fit_words[3]; /* "fits", "short", "unknown" */

struct policy_loss {
    enum policy_fit fit;
    int unknown;        /* the first site whose demand or capacity is not known; -1 = none */
    int fullest;        /* a site; -1 = none serves */
    double level;       /* its utilisation, with nobody turned away */
    double missing;     /* demand above the capacity of where it ends, and that without any site */
    double over_margin; /* the same, where the margins are no part of the capacity */
    double turned_away; /* demand that split.away sends to backups */
    struct policy_split split;
    double load[POLICY_SITES_MAX]; /* by site, with nobody turned away */
};

/* The region `lost` (or POLICY_NO_LOSS) is gone besides what does not serve now. With anything
 * unknown that matters, only `fit` and `unknown` mean something and the rest is 0. */
void policy_survive(const struct policy_service *service, int lost, enum policy_room room,
                    struct policy_loss *ret);

/* Where users end under any split (NULL = none); unknown demands count as 0. ret_load: by site.
 * from: only the users of this site, or -1 for all. Returns the demand that has no site. */
double policy_flow(const struct policy_service *service, int lost, const struct policy_split *split,
                   int from, double *ret_load);

/* Does every site serve that has users on a calm day, and does no order move any? */
bool policy_service_whole(const struct policy_service *service);

/* The utilisation up to which a loss counts as covered. A fleet that acts plans for the whole
 * margin and is judged by half of it, or each small rise of the load would be an alarm. */
static inline double policy_site_limit(const struct policy_site *site)
{
    return 1 - (site->grows ? site->margin / 2 : site->margin);
}

/* The first site with a suspicion, or -1. */
int policy_service_suspect(const struct policy_service *service);

/* The other way: for each site's users, the mean of `value` over the sites where they end; 1 where
 * there are none. Both by site. */
void policy_flow_back(const struct policy_service *service, const struct policy_split *split,
                      const double *value, double *ret_mean);

/* A deep copy, for gtm_free of the result alone. NULL: out of memory. */
struct policy_service *policy_service_copy(const struct policy_service *service);

#endif
