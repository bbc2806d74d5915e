/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the fleets module share. fleets.h explains site, allocation, actor, order and
 * report. A turn is one run of the module's timer, in which actors, commands and the leader do what
 * is due. Everything here belongs to the control thread.
 *
 * Documents from etcd (README.md lists them) are kept as JSON and read by name, with bounds. So a
 * damaged one reads as unknown. In them "floor" is a minimum, and "ceiling" is a maximum.
 *
 * Pointers to fleets and sites last until fleets__sync finds another configuration. JSON and
 * strings that are returned are borrowed until control returns to the loop. `survey` is the result
 * of gtm_capacity_now. Times are monotonic, unless they say Unix time.
 */
#ifndef GTM_CAPACITY_FLEETS_FLEETS_INT_H
#define GTM_CAPACITY_FLEETS_FLEETS_INT_H

#include "gtm/base/loop.h"
#include "gtm/base/map.h"
#include "gtm/base/rand.h"
#include "gtm/capacity/fleets/fleets.h"
#include "gtm/coord/docs.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/minimums.h"
#include "policies/schedule.h"

#define FLEETS_ALLOCATION   "capacity/allocation/"
#define FLEETS_CONTROL      "capacity/word/"
#define FLEETS_CHECK        "capacity/check/"
#define FLEETS_REPORT       "fleet/"
#define FLEETS_EVERYWHERE   "*" /* in place of a region */
#define FLEETS_KEY_BYTES    160
#define FLEETS_TEXT_BYTES   640
#define FLEETS_MINUTE_MS    INT64_C(60000)
#define FLEETS_HOUR_MS      INT64_C(3600000)
#define FLEETS_DAY_MS       INT64_C(86400000)
#define FLEETS_WEEK_HOURS   168
#define FLEETS_TARGET_BYTES 17
#define FLEETS_IMPLAUSIBLE  "its demand is reported as more than ten times what its replicas carry"
#define FLEETS_RUNAWAY \
    "its `load` does not fall as replicas are added, so their size cannot be learned"

/* What the leader remembers of a site between rounds. A new leader starts it afresh. */
struct fleets__leader_state {
    bool initialised;
    struct policy_descent descent;
    struct policy_replica_size size;
    bool size_per_vcpu;             /* `size` counts vCPUs, not replicas */
    double measured_size, per_vcpu; /* as in struct gtm_fleet_reading */
    int64_t started;                /* the Unix time of the `start` since which `size` is watched */
    double usual_demand;            /* the demand before an event; negative: none is active */
    double base_latency_ms;         /* a slow mean; 0: none yet */
    uint64_t latency_at_ms;
    uint64_t lingers_ms; /* since when a woken standby fails to return to zero; or 0 */
};

/* A fleet in one region. */
struct fleets__site {
    struct fleets__fleet *fleet;
    size_t region;
    const char *name;                 /* of the region */
    char target[FLEETS_TARGET_BYTES]; /* a hash that identifies the object that is scaled */
    const struct gtm_json *alloc;     /* its part of the allocation, or NULL */
    struct gtm_doc report;
    uint64_t reported_ms;        /* when the report last named a live node; 0 = never */
    uint64_t candidate_ms;       /* since when this node might be a better actor; or 0 */
    struct fleets__actor *actor; /* NULL unless this node is the actor or a candidate */
    struct fleets__leader_state leader;
};

/* The schedules that give the minimum and the maximum between two Unix times. */
struct fleets__bounds {
    int64_t from_ms, until_ms;
    const struct gtm_fleet_schedule *min, *max; /* NULL: none */
};

/* A fleet of the active configuration, with its documents. */
struct fleets__fleet {
    struct gtm_fleets *fleets;
    const struct gtm_fleet *conf;
    size_t index;
    struct fleets__site *sites; /* sorted by region */
    size_t sites_count;
    struct gtm_doc control, allocation, check; /* the first holds the operators' commands */
    struct policy_schedule *schedules;         /* as conf's; one that cannot be read never fires */
    struct fleets__bounds bounds;              /* a cache */
    char conf_error[FLEETS_TEXT_BYTES];        /* "" if its configuration is fine */
    uint64_t created_ms;                       /* since when this node knows it */
    /* On the leader: the last write of the allocation; since when a site is lost, or 0. */
    uint64_t written_ms, lost_ms;
};

/* The module. */
struct gtm_fleets {
    const struct gtm_host *host;
    struct gtm_fleets_opts opts;
    struct gtm_intent *intent; /* a reference to the configuration that `all` is of */
    struct fleets__fleet *all;
    size_t count;
    int32_t *of_pool; /* by pool: its first fleet, or -1 */
    struct gtm_store_watch *watches[2];
    struct gtm_timer *turn_timer;
    struct gtm_rand rand;
    int64_t fence;           /* the fencing token of the sites' leader state; 0: not leading */
    struct fleets__job *job; /* on a helper thread, or NULL */
    size_t cursor;           /* the fleet with which a round goes on; 0 = none is under way */
    unsigned reports_left;   /* that this turn may still make */
    uint64_t plan_ms;        /* the next round starts no sooner */
    uint64_t turned_ms, swept_ms;
    uint64_t rest_ms; /* that the last turn has earned */
    struct gtm_docs docs;
    struct fleets__command *commands; /* a list of those that wait for providers */
    gtm_require_fn *require;
    void *require_ctx;
    struct gtm_fleets_costs costs;
};

/* --- fleets.c --- */

/* Rebuilds `all` if another configuration is active. Returns false if fleets is NULL, if there are
 * none, or if memory has run out. Never call it from a provider's callback. */
bool fleets__sync(struct gtm_fleets *fleets);
/* Asks for a turn after delay_ms at the latest, but at least 50 ms after the last one. */
void fleets__schedule_turn(struct gtm_fleets *fleets, uint64_t delay_ms);
uint64_t fleets__mono_ms(const struct gtm_fleets *fleets);
int64_t fleets__wall_ms(const struct gtm_fleets *fleets);
/* Returns true if this node's copy of etcd is that of a quorum, or if the node is standalone. */
bool fleets__store_is_fresh(const struct gtm_fleets *fleets);
/* Returns true if that node is registered in etcd, or is this standalone node. */
bool fleets__node_is_live(const struct gtm_fleets *fleets, const char *node);
/* These return NULL if there is no such fleet or site. `fleet` may be NULL. */
struct fleets__fleet *fleets__find(const struct gtm_fleets *fleets, const char *name);
struct fleets__site *fleets__site_in(const struct fleets__fleet *fleet, size_t region);
/* Starts to write text over the revision that doc has; the watch brings the result. With as_leader
 * it succeeds only while this node leads. Returns false if it cannot start, or text is NULL. */
bool fleets__write(struct gtm_fleets *fleets, const char *key, const struct gtm_doc *doc,
                   const char *text, bool as_leader);

/* --- read.c: on any node --- */

/* Returns a member as a count of at most POLICY_REPLICAS_MAX; -1 if it or the object is missing. */
int64_t fleets__count(const struct gtm_json *object, const char *key);
/* Adds a count, or null for a negative one. */
void fleets__add_count(struct gtm_json *object, const char *key, int64_t count);
/* Reads up to GTM_ACT_POOLS_MAX instance pools into ret, and returns how many. list may be NULL. */
size_t fleets__read_pools(const struct gtm_json *list, struct gtm_act_pool *ret);
/* Adds such a list, unless count is 0. */
void fleets__add_pools(struct gtm_json *object, const char *key, const struct gtm_act_pool *pools,
                       size_t count);
/* Returns the stored mode, or dry-run if there is none or the fleet has no provider. */
enum gtm_fleet_mode fleets__mode(const struct fleets__fleet *fleet);
/* Returns false if the last `start` was for another object than the site's `target`. The site then
 * gets no orders. */
bool fleets__is_approved(const struct fleets__site *site);
/* Returns the operator's `scale` that applies to the site now, or NULL. */
const struct gtm_json *fleets__active_scale(const struct fleets__site *site);
/* Returns true if the site's report names a live node. */
bool fleets__has_actor(const struct fleets__site *site);
/* Returns the provider's state from the report; NULL if there is none from the last five minutes.
 */
const struct gtm_json *fleets__seen(const struct fleets__site *site);
/* These return the site's index within its service, and that service. They return -1 and NULL if
 * the survey has none, is of another configuration, or is NULL. */
int fleets__survey_index(const struct fleets__site *site, const struct policy_survey *survey);
const struct policy_service *fleets__service(const struct fleets__fleet *fleet,
                                             const struct policy_survey *survey);
/* Returns true if the site has no replicas and is meant to have none, as a pilot light. site may be
 * NULL. */
bool fleets__is_at_zero(const struct fleets__site *site);
/* Returns true if a site serves that has users of its own, and so is no standby. */
bool fleets__a_primary_serves(const struct policy_service *service);
/* Returns true if a site of the fleet's service is out or impaired, while users need it. */
bool fleets__is_lost(const struct fleets__fleet *fleet, const struct policy_service *service,
                     const struct policy_site *site);
/* Returns true if calls to the provider fail, or if orders bring no replicas. */
bool fleets__orders_fail(const struct fleets__site *site);
/* Returns the allocated minimum, raised to the one that was prepared for a site that is lost now;
 * -1 if there is none. *ret_loss says whether one is lost. survey and ret_loss may be NULL. */
int64_t fleets__minimum_now(const struct fleets__site *site, const struct policy_survey *survey,
                            bool *ret_loss);
/* Fills *ret, as gtm_fleets_read does. survey may be NULL. */
void fleets__read(const struct fleets__site *site, const struct policy_survey *survey,
                  struct gtm_fleet_reading *ret);
/* Returns true if the demand needs over ten times the site's replicas, and more than the fleet has
 * in all regions. */
bool fleets__is_implausible(const struct fleets__site *site, double demand, double per_replica);
/* Makes the reading's demand and load unknown if that is so. */
void fleets__drop_implausible(const struct fleets__site *site, struct gtm_fleet_reading *reading);
/* The gtm_supply_fn for gtm/capacity; ctx is the module. */
bool fleets__supply(void *ctx, size_t pool, size_t region, struct policy_supply *ret);
/* Returns true if any operation is open, with its subject, such as "group/orders". */
bool fleets__find_operation(const struct gtm_fleets *fleets, char ret_subject[FLEETS_KEY_BYTES]);

/* --- schedules.c: schedules and events. now_ms is Unix time. --- */

/* Parses a new fleet's schedules. A bad one only sets conf_error. Fails with GTM_ENOMEM. */
int fleets__read_schedules(struct fleets__fleet *fleet) GTM_MUST_CHECK;
/* Returns the schedules that apply at now_ms. The result is never NULL, and is the fleet's own. */
const struct fleets__bounds *fleets__bounds(struct fleets__fleet *fleet, int64_t now_ms);
/* Returns the lead of an event: how long before its start the capacity is requested. */
int64_t fleets__lead_ms(const struct fleets__fleet *fleet, const struct gtm_fleet_event *event);
/* Returns the event with the greatest factor whose lead has begun and that is not over, or NULL. */
const struct gtm_fleet_event *fleets__active_event(const struct fleets__fleet *fleet,
                                                   int64_t now_ms);

/* --- the leader's round: requirements.c and standby.c, then plan.c, then allocate.c --- */

/* A site's input and results in one round. An array of them is in the order of fleet->sites, and
 * ends with one whose `site` is NULL. The round's job owns it, and its JSON. */
struct gtm_site_plan {
    struct fleets__site *site;
    struct gtm_json *reasons;          /* for `fleet why` */
    size_t listed;                     /* calls of gtm_site_plan_add */
    int64_t min, max, not_below;       /* the last only stops a descent; -1: none */
    int64_t min_while_out;             /* must run although the region does not serve; or -1 */
    int64_t event_needs;               /* the replicas for the event's demand alone; or -1 */
    int64_t prepared;                  /* the minimum that actors use for a present loss; or -1 */
    double demand, per_replica, price; /* demand: the greatest that is required */
    char demand_name[GTM_REASON_NAME_BYTES], max_name[GTM_ACT_NAME_BYTES]; /* for reasons */
    /* held: nothing may be lowered. late: ordered replicas have not started in time. runaway: the
     * load does not fall as replicas are added. */
    bool held, late, implausible, runaway;
    bool standby; /* it is down without an override, and has not served since it was at zero */
    bool woken;   /* gtm has started it from zero, and it is not back there */
    bool returns; /* it is woken and no longer needed, so its minimum falls to 0 */
    const char *stays_why; /* why it is still up long after its need has ended; or NULL */
    int64_t ready, warm;
    struct gtm_json *mix; /* {"mix": […]}, or NULL */
    /* The results: for the present demand, for `demand`, and (region: replicas) for each loss. */
    struct policy_minimum now, peak;
    struct gtm_json *after_loss;
    int64_t reserved; /* the greatest of after_loss for a region that is reserved; or 0 */
};
/* Collects the requirements of each site of the fleet into ret, which must be zeroed and have
 * sites_count + 1 entries. It advances the sites' leader state, so call it once in a round. */
void fleets__gather(struct fleets__fleet *fleet, const struct policy_survey *survey,
                    struct gtm_site_plan *ret);
/* Sets `woken`, `returns` and `stays_why`. normal: every other region that has users of its own is
 * healthy, and none is reserved. down: none of the site's own endpoints is healthy. */
void fleets__check_woken(struct gtm_site_plan *sp, const struct policy_survey *survey, bool normal,
                         bool down);
/* Raises min_while_out of the standbys to which the users of a lost or reserved region would come.
 * Call it after `standby` has been set for all sites. */
void fleets__start_standbys(const struct fleets__fleet *fleet, const struct policy_survey *survey,
                            struct gtm_site_plan *plans);
/* Appends an entry for `fleet why`. kind is "demand", "floor", "ceiling" or "hold". */
void fleets__add_reason(struct gtm_json *reasons, const char *kind, const char *name,
                        int64_t replicas, bool advisory, const char *text);
/* Returns true if the region is reserved: a planned move is about to take its users away, so all
 * headroom for its loss must run. */
bool fleets__is_reserved(const struct gtm_fleets *fleets, size_t region);
/* Returns true if autoshift moves the site's users away, or will once there is headroom. */
bool fleets__is_impaired(const struct gtm_fleets *fleets, const struct policy_site *site);
/* Starts the next job of a round, if one is due and none runs. The leader calls it in each turn. */
void fleets__plan(struct gtm_fleets *fleets);
/* Abandons the round. A job that still runs frees itself, and its results are not used. */
void fleets__drop_job(struct gtm_fleets *fleets);
/* Turns a finished job's results into minimums, and writes the allocation if that is due. If
 * `survives`, the job has planned for a loss, and `fit` says whether every loss is covered. */
void fleets__allocate(struct fleets__fleet *fleet, struct gtm_site_plan *plans, enum policy_fit fit,
                      bool survives);

/* --- actor.c --- */

/* Runs one turn of a site: decides whether this node is its actor, and if so calls the provider and
 * writes the report. Call it only while the node serves. survey may be NULL. */
void fleets__act(struct fleets__site *site, const struct policy_survey *survey);
/* Binds site->actor, if there is one, to this site, and has its provider opened again. Call it
 * after the configuration or the node file has changed. */
void fleets__actor_reset(struct fleets__site *site);
/* Closes the provider and frees site->actor, if there is one. The provider keeps its minimum. */
void fleets__actor_end(struct fleets__site *site);

/* --- commands.c, problems.c --- */

/* Advances the commands that wait for reports, and answers those that are done. Call each turn. */
void fleets__poll_commands(struct gtm_fleets *fleets);
/* Ends all waiting commands when the module stops. One that is being committed ends with that. */
void fleets__end_commands(struct gtm_fleets *fleets);
/* If the site's orders have no effect, returns the problem's name and explains it in out. Else
 * returns NULL. */
const char *fleets__provider_problem(const struct fleets__site *site, char out[FLEETS_TEXT_BYTES]);
/* Returns true, with a message in out, if both an autoscaler and `scaling` would set the count. */
bool fleets__has_two_owners(const struct fleets__site *site, char out[FLEETS_TEXT_BYTES]);

/* Hooks of gtm_fleets_module. */
void fleets__problems(void *self, struct gtm_problem_list *list);
void fleets__metrics(void *self, struct gtm_metrics *m);

#endif
