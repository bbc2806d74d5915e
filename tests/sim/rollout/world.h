/* SPDX-License-Identifier: Apache-2.0
 *
 * The world of one seed: see README.md.
 */
#ifndef TESTS_SIM_ROLLOUT_WORLD_H
#define TESTS_SIM_ROLLOUT_WORLD_H

#include "gtm/base/rand.h"
#include "gtm/config/config.h"

#define NODES_MAX     7
#define REVISIONS_MAX 40
#define FLIGHTS_MAX   256
#define TICK_MS       50u
#define LOOK_MS       250u
#define LEASE_MS      5000u

enum invariant {
    SOUND,
    CONTAINED,
    FORWARD,
    ONE_NUMBER,
    ONE_REVISION,
    GOES_BACK,
    NO_ALARM,
    SPARED,
    LEADER,
    READY,
    INVARIANTS
};
enum mutant {
    NO_MUTANT,
    M_NO_GUARD,
    M_NO_CUR_GUARD,
    M_NO_WAIT,
    M_FORGIVES_RESTARTS,
    M_NO_DEADLINE,
    M_NO_OTHERS,
    M_NO_WORST,
    M_BLIND_TO_USERS,
    M_NUMBERS_AGAIN,
    M_ONLY_ORIGIN,
    M_NO_LATENCY,
    M_BLAMES_REVISION,
    M_BLIND_TO_DRAINS,
    M_BLIND_TO_FAULTS,
    M_LEADS_ON,
    M_ALL_YIELD,
    M_STAYS_READY,
    M_ALL_UNREADY
};
enum sight {
    S_PASSED,
    S_REGION,
    S_BACK,
    S_REFUSED,
    S_OVERTAKEN,
    S_ALONE,
    S_OTHER_DRIVER,
    S_REPLACED,
    S_YIELDED,
    S_UNREADY,
    SIGHTS
};
enum poison { FINE, CRASHES, HANGS, UNLOADABLE, SERVFAILS, SLOWS, POISONS };
/* A node that is out of disk space or descriptors, or has a wrong clock, loads no revision. Of a
 * disk that is only nearly full it knows nothing until it tries. */
enum sickness {
    WELL,
    NEARLY_FULL,
    NO_DISK,
    NO_DESCRIPTORS,
    WRONG_CLOCK,
    SILENT,
    DRAINED,
    SICKNESSES
};

struct revision {
    char manifest[32], sha256[GTM_SHA256_HEX_BYTES];
    int64_t rev;
    enum poison poison;
    uint64_t after_ms; /* until it crashes or hangs */
    bool taken_back;
};

struct key {
    const char *text; /* NULL: absent; lives as long as the seed */
    int64_t revision;
};

/* The store, or a node's copy of it. */
struct copy {
    struct gtm_store store;
    struct key cur, next, manifests[REVISIONS_MAX + 1], reports[NODES_MAX];
    int64_t started_ms[NODES_MAX]; /* of who is registered; else 0 */
};

struct node {
    char name[8], region[8];
    bool older;
    enum sickness sickness;
    uint64_t sick_since, sick_until;
    unsigned answers_per_tick;
    uint64_t dead_until, frozen_until, cut_until, copy_due, lease_until;
    int64_t started_ms;
    struct copy copy;
    const struct revision *in_force, *tried, *loading; /* tried: it answers from that one */
    uint64_t loaded_at, tried_since;
    /* as gtm/cluster/rollout has them */
    struct policy_rollout record;
    int64_t record_revision, report_revisions[NODES_MAX];
    struct policy_rollout_report report;
    struct policy_rollout_tally tally;
    struct policy_rollout_sample lately, since;
    uint64_t heard_ms, serves_ms, step_ms, looked_ms, decided_ms, others_heard_ms[NODES_MAX];
};

struct flight {
    uint64_t at; /* 0: the place is free */
    struct node *from;
    int64_t started_ms;
    struct gtm_store_change changes[6];
    size_t count;
};

struct world {
    uint64_t now, store_away_until, flood_until;
    struct gtm_rand rand;
    bool trace, calm, all_have_users, has_sickness;
    enum mutant mutant;
    enum invariant only, broken;
    char failure[700];
    struct node nodes[NODES_MAX];
    size_t nodes_count;
    struct gtm_rollout_conf conf;
    double usual_misses;
    struct copy store;
    int64_t store_revision;
    struct flight flights[FLIGHTS_MAX];
    struct revision revisions[REVISIONS_MAX];
    size_t revisions_count;
    struct parsed { /* each node's last report: all others read it, and JSON is slow */
        const char *text;
        struct policy_rollout_report report;
    } parsed[NODES_MAX];
    char **texts;
    size_t texts_count, texts_cap;
};
extern struct world sim;
extern uint64_t sights[SIGHTS];

static inline uint32_t sim_below(uint32_t n)
{
    return gtm_rand_below(&sim.rand, n);
}

/* runner.c */
void sim_fail(enum invariant which, const char *fmt, ...) GTM_PRINTF(2, 3);

/* store.c */
void store_start(void);
void store_end(void);
const char *store_keep(char *text); /* takes it */
/* The revision that intent/cur names, or has this hash; NULL: none. */
struct revision *store_cur(const struct copy *copy);
struct revision *store_revision_of(const char *sha256);
bool store_reaches(const struct node *node);
/* It arrives later, or never. Copies everything. */
void store_send(struct node *from, const struct gtm_store_change *changes, size_t count);
void store_tick(void);

/* node.c */
void node_start(struct node *node);
void node_tick(struct node *node);
bool node_is_faulty(const struct node *node); /* as its entry says */
bool node_runs(const struct node *node);
void node_apply(struct node *node, enum poison poison, bool now);
void node_abort(struct node *node);

#endif
