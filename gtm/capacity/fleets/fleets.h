/* SPDX-License-Identifier: Apache-2.0
 *
 * Fleets (the manual's scaling targets): this module keeps the headroom for a lost region, by
 * setting each fleet's minimum replicas in each region. A site is a fleet in one region.
 *
 *  1. The leader computes each site's minimum from its demand (gtm/capacity), schedules, events and
 *     the requirements of other modules. It writes them to etcd as the fleet's allocation.
 *  2. One node for each site, its actor, sends the minimum to the provider (gtm/providers). Such a
 *     scaling request is called an order.
 *  3. The actor reads the provider's state back, and writes it to etcd as the site's report.
 *
 * A minimum rises at once, but falls in steps, and not while a figure is unknown. The allocation
 * also has the minimums after each possible loss, so that actors need no leader in an emergency.
 *
 * `fleet` and `region` are indexes into the active configuration. Counts are replicas, and a
 * negative number is unknown. Call everything on the control thread.
 */
#ifndef GTM_CAPACITY_FLEETS_FLEETS_H
#define GTM_CAPACITY_FLEETS_FLEETS_H

#include "gtm/capacity/capacity.h"
#include "gtm/coord/module.h"
#include "gtm/providers/provider.h"

struct gtm_fleets;

/* The modules that this one uses. They are borrowed, and must outlive it. */
struct gtm_fleets_opts {
    struct gtm_state *state;
    struct gtm_capacity *capacity;
};
/* Returns NULL when memory runs out. The module's hook `stop` frees the result. */
struct gtm_fleets *gtm_fleets_new(const struct gtm_host *host, const struct gtm_fleets_opts *opts);
extern const struct gtm_module gtm_fleets_module;
/* Makes the module check all fleets within 50 ms. Call this when health or overrides have changed.
 * fleets may be NULL. */
void gtm_fleets_look(struct gtm_fleets *fleets);

/* --- reading, on any node --- */

enum gtm_fleet_mode {
    GTM_FLEET_DRY_RUN = 0, /* minimums are computed and shown, but not sent to the provider */
    GTM_FLEET_ACTING,
    GTM_FLEET_PAUSED, /* minimums stay as they are in the provider */
    GTM_FLEET_MODES
};
extern const char *const gtm_fleet_mode_names[GTM_FLEET_MODES]; /* "advice", "acting", "paused" */

/* How long the replicas of a site took from an order until they served. */
struct gtm_start_times {
    unsigned count; /* 0: never measured */
    int64_t median_ms, p90_ms;
    int64_t last_success_ms; /* Unix time; 0 = never */
};

/* A snapshot of one site. */
struct gtm_fleet_reading {
    enum gtm_fleet_mode mode;
    bool serves;   /* false: its region is lost or drained */
    bool loss;     /* some region of its service is lost, drained or impaired */
    double demand; /* of its own users */
    double load;   /* that it serves now */
    enum policy_demand_kind demand_kind;
    bool implausible;   /* it reports more than it can serve, so demand and load are unknown */
    double per_replica; /* a replica's size: the smallest type, the mean of the mix, or learned */
    /* As the provider reports them. All are unknown after five minutes without an answer. */
    int64_t ready, wanted, warm, provider_min, maximum;
    char maximum_name[GTM_ACT_NAME_BYTES]; /* such as "HPA maximum" */
    bool learned;                          /* per_replica comes from load reports */
    double configured, seen_up_to;         /* if so, as in struct policy_figures */
    double measured_size;                  /* on the leader: the learned size, if it is used */
    /* Only if the sizes of types are learned: the vCPUs of a replica as in per_replica; and on the
     * leader, what one vCPU serves. */
    double vcpu, per_vcpu;
    char autoscaler[GTM_ACT_NAME_BYTES]; /* who controls the count; "" = nobody */
    bool orders_fail;                    /* refused, hindered or late: burst counts as 0 */
    /* As the leader decided, or would in dry-run mode. `needed` ignores the maximum. */
    int64_t minimum, warm_min, needed;
    struct gtm_start_times starts[POLICY_TIERS];  /* POLICY_WARM and POLICY_BURST */
    struct gtm_act_pool pools[GTM_ACT_POOLS_MAX]; /* that run; `closed`: not to be asked now */
    size_t pools_count;
    struct gtm_act_pool mix[GTM_ACT_POOLS_MAX]; /* the accepted instance mix */
    size_t mix_count;
};
/* Fills *ret from memory. Returns false if the fleet does not run there, or if fleets is NULL. */
bool gtm_fleets_read(struct gtm_fleets *fleets, size_t fleet, size_t region,
                     struct gtm_fleet_reading *ret);
/* Returns true if this node is the leader, and its copy of etcd is current. fleets may be NULL. */
bool gtm_fleets_is_leader(const struct gtm_fleets *fleets);
/* Returns true if no instances should be replaced now: an operation is open, a region is lost,
 * automation is paused, or the fleet runs nowhere. */
bool gtm_fleets_is_unsettled(struct gtm_fleets *fleets, size_t fleet);

/* --- input from other modules, on the leader --- */

enum gtm_requirement_kind {
    GTM_REQUIRE_DEMAND = 0, /* plan for this demand of its own users, if that is more */
    GTM_REQUIRE_MIN,        /* at least so many replicas must run */
    GTM_REQUIRE_MAX,        /* at most so many may run */
    GTM_REQUIRE_HOLD,       /* nothing may be lowered */
    GTM_REQUIRE_KINDS
};
#define GTM_REASONS_MAX       12 /* of one site; further requirements count, but are not listed */
#define GTM_REASON_NAME_BYTES 24
#define GTM_REASON_TEXT_BYTES 200
/* The text of the hold "late"; it takes the name of a region or of a signal. */
#define GTM_REASON_LATE_FORMAT \
    "CloudWatch's newest data for %s is missing: if that is usual, raise `delay`"
/* One requirement on a site's minimum. `gtmctl fleet why` lists it as a reason. */
struct gtm_requirement {
    enum gtm_requirement_kind kind;
    bool advisory;    /* it is listed, but has no effect */
    double value;     /* negative: unknown, so it is only listed. A hold has none */
    const char *name; /* such as "forecast" or "scaling" */
    const char *text; /* one sentence, or NULL */
};
struct gtm_site_plan;
/* Adds a requirement, and copies its strings. Call it only from a gtm_require_fn. */
void gtm_site_plan_add(struct gtm_site_plan *sp, const struct gtm_requirement *req);
/* Adds a module's requirements for one site. The leader calls it about once a second for each site,
 * in every mode. It must answer from memory, and keep no pointer. */
typedef void gtm_require_fn(void *ctx, size_t fleet, size_t region,
                            const struct gtm_fleet_reading *reading, struct gtm_site_plan *plans);
/* Sets the one such callback. NULL removes it. */
void gtm_fleets_set_require(struct gtm_fleets *fleets, gtm_require_fn *require, void *ctx);

/* Callbacks for prices, which are called like a gtm_require_fn. Each may be NULL. */
struct gtm_fleets_costs {
    /* Returns the price of one replica for an hour; negative if it is unknown. */
    double (*price)(void *ctx, size_t fleet, size_t region);
    /* Fills ret with the accepted mix of the fleet's types, and returns the number of pools. With
     * -1 the allocation keeps the mix that it has. The mix's sum is a minimum, and its mean is the
     * size of a replica. A greater minimum is ordered in the same proportions. */
    int (*mix)(void *ctx, size_t fleet, size_t region, struct gtm_act_pool ret[GTM_ACT_POOLS_MAX]);
    /* Returns the vCPUs of one of the fleet's types, or 0 or less for unknown. Every node asks. */
    double (*vcpu)(void *ctx, size_t fleet, size_t region, const struct gtm_fleet_type *type);
    void *ctx;
};
/* Copies the callbacks. NULL removes them. */
void gtm_fleets_set_costs(struct gtm_fleets *fleets, const struct gtm_fleets_costs *costs);

/* --- operators' commands, on any node --- */

enum gtm_fleet_verb {
    GTM_FLEET_START = 0,
    GTM_FLEET_PAUSE,
    GTM_FLEET_STOP,
    GTM_FLEET_SCALE,
    GTM_FLEET_VERBS
};
extern const char *const gtm_fleet_verb_names[GTM_FLEET_VERBS]; /* "start", … */

#define GTM_FLEET_CHECK_MS 20000 /* how long a command waits for the providers */

/* One command of `gtmctl fleet`. */
struct gtm_fleet_command {
    enum gtm_fleet_verb verb;
    size_t fleet;
    bool dry_run;                    /* only describe the effect */
    const char *who, *role, *reason; /* for the audit chain; reason may be NULL */
    /* Only for GTM_FLEET_SCALE, which sets a minimum for a time: */
    int region;       /* -1: all */
    int64_t min;      /* -1: the provider's maximum */
    int64_t until_ms; /* Unix time; 0 withdraws an earlier `scale` */
};
/* Gets a command's result. The borrowed text describes the effect, or the error. code is 0,
 * GTM_EBLOCKED, GTM_ENOTFOUND, GTM_ECONFLICT, GTM_ELIMIT, GTM_ENOMEM, GTM_ESTATE (the node stops)
 * or an error of the store. */
typedef void gtm_fleet_done_fn(void *arg, int code, const char *text);
/* Copies the command, and stores it with an entry in the audit chain. `start` first has the actors
 * check their providers. `stop` and `scale` then wait until the providers have followed; if that
 * fails, the command stays stored. done is called once, possibly before this function returns. */
void gtm_fleets_run_command(struct gtm_fleets *fleets, const struct gtm_fleet_command *cmd,
                            gtm_fleet_done_fn *done, void *arg);

/* These return a new Fleet and FleetSchedule of deploy/openapi.yaml, which the caller frees. They
 * return NULL if there is no such fleet, or no memory. `reasons` adds what `fleet why` shows. */
struct gtm_json *gtm_fleets_json(struct gtm_fleets *fleets, size_t fleet, bool reasons);
struct gtm_json *gtm_fleets_schedule_json(struct gtm_fleets *fleets, size_t fleet);

#endif
