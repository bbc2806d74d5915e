/* SPDX-License-Identifier: Apache-2.0
 *
 * Fleets: the room for a lost region stays there by itself.
 *
 *   demand (gtm/capacity), schedules, events, wishes ► the leader ► capacity/allocation/<fleet>
 *                                                          ▲                    │
 *        fleet/<fleet>/<region> ◄── reads back ◄── gtm/providers ◄── one node of each region acts
 *
 * Fleets and regions are indexes into the intent in force. Counts are replicas; negative is
 * unknown. The control thread.
 */
#ifndef GTM_CAPACITY_FLEETS_FLEETS_H
#define GTM_CAPACITY_FLEETS_FLEETS_H

#include "gtm/capacity/capacity.h"
#include "gtm/coord/module.h"
#include "gtm/providers/provider.h"

struct gtm_fleets;

/* Everything is borrowed. */
struct gtm_fleets_opts {
    struct gtm_state *state;
    struct gtm_capacity *capacity;
};
/* Returns NULL when memory runs out. */
struct gtm_fleets *gtm_fleets_new(const struct gtm_host *host, const struct gtm_fleets_opts *opts);
extern const struct gtm_module gtm_fleets_module;
/* Call this when health or overrides have changed. fleets may be NULL. */
void gtm_fleets_look(struct gtm_fleets *fleets);

/* --- what any node knows --- */

enum gtm_fleet_mode {
    GTM_FLEET_ADVICE = 0, /* floors are worked out and shown; nothing is written */
    GTM_FLEET_ACTING,
    GTM_FLEET_PAUSED, /* floors stay as they are in the provider */
    GTM_FLEET_MODES
};
extern const char *const gtm_fleet_mode_words[GTM_FLEET_MODES]; /* "advice", "acting", "paused" */

/* From an order until it served, as measured there. */
struct gtm_start_times {
    unsigned count; /* 0: never measured */
    int64_t median_ms, p90_ms;
    int64_t last_success_ms; /* Unix time; 0 = never */
};

struct gtm_fleet_reading {
    enum gtm_fleet_mode mode;
    bool serves;   /* the site; false: its region is lost or drained */
    bool loss;     /* some region of its service is */
    double demand; /* of its own users */
    double load;   /* that it serves now */
    enum policy_demand_is demand_is;
    bool absurd;        /* more was reported than can have been served: both are unknown */
    double per_replica; /* configured (the smallest type), the mean of the mix, or learned */
    /* As the provider says; all unknown after five minutes without its word. */
    int64_t ready, wanted, warm, floor_there, ceiling;
    char ceiling_is[GTM_ACT_NAME_BYTES]; /* "HPA maximum" */
    bool learned;                        /* per_replica comes from load reports */
    double configured, seen_up_to;       /* then as in struct policy_figures */
    double measured;                     /* on the leader: that size, if floors go by it */
    char autoscaler[GTM_ACT_NAME_BYTES]; /* who owns the count; "" = nobody */
    bool orders_fail;                    /* refused, hindered or late: burst counts as 0 */
    /* As the leader decided; in advice, what it would set. */
    int64_t floor, warm_floor, needed;
    struct gtm_start_times starts[POLICY_ROOMS];  /* POLICY_WARM and POLICY_BURST */
    struct gtm_act_pool pools[GTM_ACT_POOLS_MAX]; /* that run; `closed`: not to be asked now */
    size_t pools_count;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX]; /* as it was accepted */
    size_t mix_count;
};
/* False: the fleet does not run there. fleets NULL is fine. */
bool gtm_fleets_read(struct gtm_fleets *fleets, size_t fleet, size_t region,
                     struct gtm_fleet_reading *ret);
/* Does this node decide? */
bool gtm_fleets_leads(const struct gtm_fleets *fleets);
/* An operation is open, a region is lost, or automation is paused: no time to replace anything. */
bool gtm_fleets_unsettled(struct gtm_fleets *fleets, size_t fleet);

/* --- what the modules above add, on the leader --- */

enum gtm_wish_kind {
    GTM_WISH_DEMAND = 0, /* plan for so much demand of its own users, if that is more */
    GTM_WISH_REPLICAS,   /* so many must run */
    GTM_WISH_MOST,       /* a ceiling */
    GTM_WISH_HOLD,       /* nothing is lowered */
    GTM_WISH_KINDS
};
#define GTM_WISHES_MAX      12 /* of one fleet and region; further ones count, but are not listed */
#define GTM_WISH_WORD_BYTES 24
#define GTM_WISH_TEXT_BYTES 200
/* The text of the hold "late"; it takes the name of a region or of a signal. */
#define GTM_WISH_LATE_FORMAT \
    "CloudWatch's newest data for %s is missing: if that is usual, raise `delay`"
struct gtm_wish {
    enum gtm_wish_kind kind;
    bool advice;      /* only listed */
    double value;     /* negative: unknown, only listed. Of a hold: unused */
    const char *word; /* "forecast", "scaling"; copied, as the next */
    const char *text; /* one sentence for `fleet why` */
};
struct gtm_wishes;
void gtm_wishes_add(struct gtm_wishes *wishes, const struct gtm_wish *wish);
/* Asked about once a second for each fleet and region, in any mode; from memory. */
typedef void gtm_wishes_fn(void *ctx, size_t fleet, size_t region,
                           const struct gtm_fleet_reading *reading, struct gtm_wishes *wishes);
void gtm_fleets_on_wishes(struct gtm_fleets *fleets, gtm_wishes_fn *ask,
                          void *ctx); /* NULL ends it */

/* Asked as often, from memory; either may be NULL. */
struct gtm_fleets_costs {
    /* Of one replica and hour; negative: unknown. */
    double (*price)(void *ctx, size_t fleet, size_t region);
    /* The accepted mix, of the fleet's types: how many pools; -1: the allocation keeps what it has.
     * Its sum is a floor, its mean the size of a replica; a greater floor is ordered in its
     * proportions. */
    int (*mix)(void *ctx, size_t fleet, size_t region, struct gtm_act_pool ret[GTM_ACT_POOLS_MAX]);
    void *ctx;
};
void gtm_fleets_on_costs(struct gtm_fleets *fleets,
                         const struct gtm_fleets_costs *costs); /* copied */

/* --- operators --- */

enum gtm_fleet_verb {
    GTM_FLEET_START = 0,
    GTM_FLEET_PAUSE,
    GTM_FLEET_STOP,
    GTM_FLEET_SCALE,
    GTM_FLEET_VERBS
};
extern const char *const gtm_fleet_verb_words[GTM_FLEET_VERBS]; /* "start", … */

#define GTM_FLEET_CHECK_MS 20000 /* for which commands wait for the providers */

struct gtm_fleet_word {
    enum gtm_fleet_verb verb;
    size_t fleet;
    bool dry_run;
    const char *who, *role, *reason; /* copied */
    /* scale: */
    int region;       /* -1: all */
    int64_t min;      /* -1: up to the ceiling */
    int64_t until_ms; /* Unix time; 0 withdraws it */
};
/* code: 0, and text says what it means; GTM_EBLOCKED, GTM_ENOTFOUND, GTM_ECONFLICT, or the store's.
 */
typedef void gtm_fleet_said_fn(void *arg, int code, const char *text);
/* Written with an entry in the audit chain. done comes once, maybe before the return. */
void gtm_fleets_say(struct gtm_fleets *fleets, const struct gtm_fleet_word *word,
                    gtm_fleet_said_fn *done, void *arg);

/* Fleet and FleetSchedule of deploy/openapi.yaml; new. NULL: out of memory. */
struct gtm_json *gtm_fleets_json(struct gtm_fleets *fleets, size_t fleet, bool reasons);
struct gtm_json *gtm_fleets_schedule_json(struct gtm_fleets *fleets, size_t fleet);

#endif
