/* SPDX-License-Identifier: Apache-2.0
 *
 * The actor: the node that calls the provider for one site (a fleet in one region). An order is a
 * scaling request to the provider, and a poll reads its state. actor.c chooses the node and makes
 * the calls, order.c decides what to order and interprets the answers, and report.c writes the
 * site's report to etcd. The report has all that a successor needs, so any node can take over.
 *
 * Everything runs on the control thread. Times are monotonic, unless they say Unix time.
 */
#ifndef GTM_CAPACITY_FLEETS_ACTOR_INT_H
#define GTM_CAPACITY_FLEETS_ACTOR_INT_H

#include "gtm/capacity/fleets/fleets_int.h"

#define FLEETS_STARTS_KEPT 32
/* When another tool has reverted the minimum so often within an hour, the actor stops writing it
 * for an hour, except in an emergency: a lost region, or an operator's `scale`. */
#define FLEETS_REVERTS_MAX 2

/* The failures of one kind of call, with their back-off. */
struct fleets__failures {
    unsigned count;   /* in a row */
    uint64_t next_ms; /* the next attempt */
    int64_t since_ms; /* Unix time */
    char text[GTM_ERROR_TEXT_BYTES];
};

/* How long the latest starts of one tier (warm or burst) took. */
struct fleets__starts {
    int64_t took_ms[FLEETS_STARTS_KEPT]; /* the oldest first */
    size_t count;
    int64_t success_ms; /* Unix time */
};

/* An instance pool that had nothing to give. Orders leave it out until until_ms. */
struct fleets__closed_pool {
    struct gtm_act_pool pool;
    uint64_t until_ms, for_ms;
};

/* The call to the provider that is under way. A release restores the user's own values. */
enum fleets__call {
    FLEETS_IDLE = 0,
    FLEETS_POLLING,
    FLEETS_CHECKING,
    FLEETS_ORDERING,
    FLEETS_RELEASING
};

/* The parts of an order that decide whether another one is needed. */
struct fleets__order {
    int64_t minimum, warm;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX];
    size_t mix_count;
};

/* The state of this node as a site's actor, or as a candidate for that. */
struct fleets__actor {
    struct fleets__site *site;
    struct gtm_provider *provider; /* NULL: it cannot be opened; poll_errors.text says why */
    uint64_t open_ms;              /* the next attempt to open it */
    bool acts;                     /* the report names this node; else it is a candidate */

    enum fleets__call call;
    /* The next poll; the last poll of the limits (maximums); the end of a provider's throttling. */
    uint64_t poll_ms, limits_ms, retry_ms;
    /* This poll reads the limits; an order for a loss has bypassed the back-off once. */
    bool with_limits, urgent_sent;
    size_t lost;         /* how many sites of the service were lost at the last turn */
    bool reread_limits;  /* the limits are to be read at once */
    int64_t scale_until; /* the end of the operator's active `scale` in Unix time, or 0 */
    struct fleets__failures poll_errors, order_errors;
    bool has_seen;
    struct gtm_act_seen seen; /* the provider's last answer */
    /* A copy of provider->memo, and the site's `target` that it belongs to. */
    char memo[GTM_ACT_MEMO_BYTES], memo_target[FLEETS_TARGET_BYTES];

    struct fleets__order sent, accepted; /* the last order; the last that succeeded */
    int64_t confirmed;                   /* the minimum in the last answer; -1: unknown */
    int64_t goal;                        /* the replicas that should serve; -1: none */
    int64_t count_at_notice; /* own_count when replicas got a termination notice; or -1 */
    int64_t own_count;       /* the count that the autoscaler reached without gtm's minimum */
    uint64_t lower_ms;       /* nothing is lowered before then */
    bool lowered;            /* gtm has lowered the minimum since somebody else wrote it */

    int64_t started;      /* the Unix time of the `start` from which the next fields count */
    int64_t own_before;   /* the user's minimum before somebody raised it; -1: nobody has */
    unsigned reverts;     /* how often another tool has undone gtm's minimum */
    int64_t reverted_ms;  /* the last time, in Unix time */
    uint64_t overrule_ms; /* before then, not even an emergency overrules that tool */
    char rival[GTM_ACT_NAME_BYTES]; /* that tool's name */
    char owner[GTM_ACT_NAME_BYTES]; /* the last autoscaler that was seen; "" = none */

    int64_t awaited;       /* the count of ready replicas that is awaited; 0 = none */
    uint64_t awaited_ms;   /* since when */
    enum policy_tier tier; /* from which they should come */
    bool measures;         /* gtm's order began the wait, so its time is recorded */
    /* When the replicas missed the burst time, and the warm time. Unix time; 0 = they did not. */
    int64_t late_ms, warm_missed_ms;
    struct fleets__starts starts[POLICY_TIERS];
    struct fleets__closed_pool closed[GTM_ACT_POOLS_MAX];
    size_t closed_count;
    /* The most replicas that ran in each hour, or -1. The last is of week_hour, since 1970. */
    int64_t week_hour, week[FLEETS_WEEK_HOURS + 1];

    int64_t checking, checked;             /* revisions of capacity/check/<fleet> */
    char check_text[GTM_ERROR_TEXT_BYTES]; /* the last check's error, or "" */
    int64_t releasing, released;           /* Unix times of the operator's `stop` */
    uint64_t wrote_ms, tokens_ms;          /* the rate limits of the report */
    uint64_t compare_ms; /* when to compare with the stored report; 0 after any change */
};

/* --- order.c --- */

/* Returns the lowest of the provider's maximums, or -1 if none is known. Its name, borrowed from
 * `seen`, goes to *ret_what, unless that is NULL. */
int64_t fleets__lowest_maximum(const struct gtm_act_seen *seen, const char **ret_what);
/* Returns true while orders must leave out this instance pool. */
bool fleets__is_pool_closed(const struct fleets__actor *a, const struct gtm_act_pool *pool);
/* Returns true if the autoscaler has gone since the last `start`. Another may be about to take its
 * place, so nothing is lowered. */
bool fleets__owner_is_gone(const struct fleets__actor *a);
/* Takes in a successful answer, and notes what others have changed. a->call must still name the
 * call that was answered. */
void fleets__apply_seen(struct fleets__actor *a, const struct gtm_act_seen *seen);
/* Updates a->goal, and returns true with *ret if an order is needed. *ret_urgent then says whether
 * it raises the minimum for a lost region. a->has_seen must be true; survey may be NULL. */
bool fleets__next_order(struct fleets__actor *a, const struct policy_survey *survey,
                        struct fleets__order *ret, bool *ret_urgent);
/* Times the wait for a->goal ready replicas, and notes when they are late. Call it after each
 * fleets__next_order. */
void fleets__watch_starts(struct fleets__actor *a);

/* --- report.c --- */

/* Restores the actor's state from the stored report, whichever node wrote it. */
void fleets__load_report(struct fleets__actor *a);
/* Writes the report if it has changed and the rate limits allow it. Call it in every turn. The
 * write is a compare-and-set, by which a candidate becomes the actor. */
void fleets__write_report(struct fleets__actor *a);

#endif
