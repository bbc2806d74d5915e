/* SPDX-License-Identifier: Apache-2.0
 *
 * What to do about the regions of a pool that serve their users badly. A request that is added to
 * an overloaded region always fails, and one that is added to a region with errors only sometimes.
 * So users leave a region only for one with headroom, and return as soon as there is none. Pure;
 * one owner for each memory. Shares are between 0 and 1, and a negative figure is unknown.
 *
 * Errors first count when they exceed their threshold by eight requests, among at least 100. Users
 * count as missing after 100 expected requests, which takes at least five seconds. That evidence is
 * dropped if their DNS queries have fallen too.
 * The lower rate counts as usual if, a minute after a shift should show, the other regions have
 * gained few requests.
 */
#ifndef GTM_POLICIES_IMPAIRMENT_H
#define GTM_POLICIES_IMPAIRMENT_H

#include <stddef.h>
#include <stdint.h>

#define POLICY_SHIFT_MAX   0.95     /* the users who stay show when the region has recovered */
#define POLICY_ERRORS_MIN  0.05     /* of a region's requests */
#define POLICY_CONFIRM_MS  4000u    /* a cause that all regions share shows in each within this */
#define POLICY_FILL        0.92     /* users are moved to a region up to this utilisation */
#define POLICY_FOLLOWED_MS 3600000u /* without a shift, after errors have followed the users */
#define POLICY_CLEAN_MS    60000u   /* without failures, before users return */

/* One region of a pool, as it is now. */
struct policy_region_signs {
    double size;    /* its endpoints */
    double serving; /* the share of them that is in answers, less what their ramps lack */
    double shed;    /* in force, for any reason */
    double requests_per_s, utilisation, errors, latency_ms; /* as reported */
    double queries_per_s;                                   /* DNS queries of its own users */
    uint64_t figures_ms;  /* until those figures begin to show a change */
    double failed_checks; /* 0 unless chance is no likely cause */
    double
        lost_checks; /* as this node alone sees it: too weak for an alarm, but a reason for care */
    bool checks_fail_now;
    bool errors_expected;   /* the configuration names a source of `errors` */
    bool forced_up, closed; /* an operator keeps its users there, or is moving them away */
    bool blocked;           /* a safety rule lets no more users leave */
};

enum policy_impairment {
    POLICY_UNIMPAIRED = 0,
    POLICY_IMPAIRED_ERRORS,
    POLICY_IMPAIRED_OVERLOAD,
    POLICY_IMPAIRED_UNREACHED, /* its users do not arrive */
    POLICY_IMPAIRED_SLOW,
    POLICY_IMPAIRED_USERS, /* the errors followed its users to other regions */
    POLICY_IMPAIRMENTS
};

/* Completes "the region …". */
const char *policy_impairment_text(enum policy_impairment impairment);

/* Zero-initialise. Times are monotonic. */
struct policy_autoshift {
    double shifted;                    /* the share of its users that goes elsewhere */
    enum policy_impairment now, cause; /* the cause is the last one, until it is long over */
    enum policy_impairment alarm;      /* what people are told */
    double failing, told;              /* the share of its requests; the same with the alarm */
    double mean_errors;                /* of about the last 50 requests */
    double usual_errors, threshold;    /* some services always fail a few per cent */
    unsigned learned_s, errors_s; /* for how long the usual requests and errors have been learned */
    double usual_at_home; /* how many regions kept their users when the requests were learned */
    uint64_t at_home_ms;  /* when as many last did */
    double left_requests_per_s; /* of all its users, when the first of them left */
    double missed;              /* requests in a row that were expected and did not come */
    uint64_t settled_ms;        /* until then, the requests may be those of users who are leaving */
    double needed;              /* so many of its users have found no headroom elsewhere */
    double excess, counted; /* failed requests beyond the threshold, and all requests with them */
    double usual_requests_per_s, usual_queries_per_s, usual_latency_ms, lowest_share;
    uint64_t alarm_ms, clean_ms, impaired_ms, left_ms, returned_ms, needed_ms;
    uint64_t started_ms, reconfigured_ms, first_left_ms;
    double former_requests_per_s; /* the usual ones at reconfigured_ms */
    uint64_t full_ms;             /* when it was last full */
    double full_errors;           /* the errors then */
    uint64_t stays_until_ms;      /* because errors follow users */
    unsigned relapses, followed_s, contained;
    bool slow;               /* its errors are only inferred from its latency */
    bool followed, believed; /* its errors are no chance */
};

struct policy_autoshift_times {
    uint64_t now_ms;
    uint64_t lag_ms;   /* until the users have followed a change, and the figures show it */
    uint64_t ramp_ms;  /* the least time for a whole return, unless headroom is lacking */
    bool rebalanced;   /* users are spread by headroom, and do not all go to their next region */
    bool has_fallback; /* users may go to another pool, where they are not counted */
};

/* --- impairment.c. All arrays are by region. --- */

/* Goes on from what an earlier leader has decided. */
void policy_impairment_resume(struct policy_autoshift *shift, double shifted,
                              enum policy_impairment alarm, double told, uint64_t now_ms);
/* Other routes or weights may now send the region's users elsewhere. */
void policy_impairment_reconfigured(struct policy_autoshift *shift, uint64_t now_ms);
/* Finds what is wrong. Call it once a second. */
void policy_impairment_step(struct policy_autoshift *shifts,
                            const struct policy_region_signs *regions, size_t count,
                            const struct policy_autoshift_times *times);

/* Are the endpoints needed that are held, or down although they answer? Call it after the step. */
enum policy_headroom {
    POLICY_HEADROOM_ENOUGH = 0,
    POLICY_HEADROOM_DOUBTFUL, /* no user is known to suffer yet */
    POLICY_HEADROOM_LACKING
};
enum policy_headroom policy_pool_headroom(const struct policy_autoshift *shifts,
                                          const struct policy_region_signs *regions, size_t count);
/* Does the region fail its users or checks, and may its load be the cause? */
bool policy_region_is_overloaded(const struct policy_autoshift *shift,
                                 const struct policy_region_signs *region);
/* The requests a second that the region can take in addition. */
double policy_region_headroom(const struct policy_region_signs *region);

/* --- autoshift.c --- */

/* Moves users according to the step. */
void policy_autoshift_step(struct policy_autoshift *shifts,
                           const struct policy_region_signs *regions, size_t count,
                           const struct policy_autoshift_times *times);

#endif
