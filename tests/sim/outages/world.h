/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the outage simulator share; see README.md. One thread, and everything follows
 * from a seed. Shares are between 0 and 1. Rates are requests a second.
 */
#ifndef TESTS_SIM_OUTAGES_WORLD_H
#define TESTS_SIM_OUTAGES_WORLD_H

#include "gtm/base/rand.h"
#include "policies/policy.h"
#include "tests/sim/lib/cluster.h"

#define REGIONS_MAX NODES_MAX
#define SERVERS_MAX (2 * REGIONS_MAX)
#define FAULTS_MAX  8
#define ZERO_MS     1000000u /* the first fault begins; the plan counts its seconds from here */
#define TICK_S      0.25
#define PATIENCE_S  3.0 /* then a user gives up */
#define SLOW_S      5.0 /* of a slow request */
#define TTL_MAX_S   30
#define INIT_KEYS   "failback: {hold: 30s, ramp: 2m}, flap: {half_life: 5m},"

/* --- the plan: plan.c and scenarios.c --- */

enum shape {
    NO_SHAPE = 0,
    REGION_LOST, /* with its gtm node and etcd member */
    SERVERS_SILENT,
    SERVERS_REFUSE,
    FLAPPING, /* silent for `size` seconds, and then healthy for as long */
    ERRORS,
    SLOWNESS,
    CHECK_ERRORS, /* users are served */
    CAPACITY_LOST,
    USERS_CUT,   /* the other regions reach it */
    PEERS_CUT,   /* users reach it */
    PEERS_LOSSY, /* so much packet loss on its links to the other regions */
    SURGE,
    BAD_REQUESTS, /* the errors follow the region's users wherever they go */
    SHAPES
};
extern const char *const shape_words[SHAPES];

struct fault {
    enum shape shape;
    unsigned regions; /* a bit for each */
    double from_s, until_s, size;
    bool checks_too;  /* of ERRORS and SLOWNESS */
    bool cold;        /* the servers return with empty caches */
    double stagger_s; /* each region recovers so much later than the one before */
};

struct plan {
    int regions, servers_per_region; /* two regions get a third one without servers */
    struct gtm_location places[REGIONS_MAX];
    double demand[REGIONS_MAX]; /* of each region's own users */
    double utilisation;         /* before any fault */
    double queue_s;             /* a server refuses a request that would wait longer */
    double scaling_s;           /* how long new replicas take; 0: there is no autoscaler */
    double errors, packet_loss; /* everywhere, and all the time */
    double lingering;           /* the share of users who keep a connection beyond the TTL */
    int retries;
    bool checks_bypass; /* the queue */

    const char *steer, *pool_keys;
    int ttl_s;
    bool autoshift;  /* the pool says so, and does not leave it to the default */
    bool by_default; /* of a scenario: the opposite */
    bool reports;    /* servers report their load, and the configuration has `capacity` */
    bool by_proxy;   /* the reports lack the utilisation, as a proxy's statistics do */
    double report_s; /* the mean age of a request in a report */

    struct fault faults[FAULTS_MAX];
    double judged_from_s, end_s;
    double most;      /* of a scenario: the per cent of requests that may fail */
    double most_away; /* the per cent of users that may be away from home on average; 0: any */
};

/* What the faults do to a region at one moment. */
struct condition {
    bool lost, silent, refuses, cold, users_cut, peers_cut;
    double errors, slow, check_errors, check_slow, capacity, demand, bad_requests, packet_loss;
};

void plan_draw(struct plan *ret);
void plan_place(struct plan *plan, bool shuffled);
const char *plan_scenario(size_t n, struct plan *ret); /* its name; NULL past the last */
struct condition plan_condition(int region);
struct gtm_intent *plan_config(void);
const char *plan_text(void); /* valid until the next call */
unsigned round_trip_ms(int a, int b);

/* --- servers and users: service.c --- */

/* The same users and faults meet three ways of routing. */
enum router { GTM = 0, NOTHING, IDEAL, ROUTERS };

struct server {
    double capacity, least, ordered, ready_s, needed_s; /* the last four are the autoscaler's */
    double warmth, wait_s, refused;
    double requests, failures, latency_s; /* moving averages, as it reports them */
};
struct answers {
    double to[REGIONS_MAX][SERVERS_MAX]; /* by the users' region; what is missing gets no answer */
};

void service_begin(void);
void service_tick(enum router router, const struct answers *answers);
const struct server *service_server(enum router router, int server);
double server_rate(const struct server *s, int server); /* what it can serve now */
double service_failed(enum router router);              /* per cent of the judged requests */
double service_failing(enum router router);             /* the same in the last tick */

/* --- ideal.c --- */

void ideal_begin(void);
void ideal_second(struct answers *answers);

/* --- gtmd: node.c and checks.c --- */

struct node {
    struct sim_node base; /* first */
    struct health_engine *engine;
    struct gtm_modules modules;
    struct gtm_timer *second;
    struct answers answers;
    uint64_t flips; /* as of those answers */
};

void nodes_begin(void);
void nodes_tick(struct answers *ret); /* what resolvers get from the nodes that they reach */
void nodes_end(void);
void checks_start(struct node *n);

/* --- runner.c --- */

struct world {
    struct gtm_rand rand;
    uint64_t now;
    bool trace;
    struct plan plan;
    int servers;
    struct condition conditions[REGIONS_MAX];
    struct gtm_intent *intent;
};
extern struct world sim;

static inline double now_s(void)
{
    return ((double)sim.now - ZERO_MS) / 1000;
}

static inline double between(double low, double high)
{
    return low + (high - low) * gtm_rand_below(&sim.rand, 1u << 24) / (1u << 24);
}

static inline bool chance(double share)
{
    return share > 0 && between(0, 1) < share;
}

static inline int region_of(int server)
{
    return server / sim.plan.servers_per_region;
}

#endif
