/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the drills' simulator share. One thread; everything follows from a seed.
 */
#ifndef TESTS_SIM_DRILLS_WORLD_H
#define TESTS_SIM_DRILLS_WORLD_H

#include "gtm/base/rand.h"
#include "gtm/failover/drills/drills.h"
#include "policies/failover/drill.h"
#include "policies/failover/outage.h"
#include "tests/sim/lib/cluster.h"

/* Node n is in region n, which has endpoint n. The drill leaves DRILLED. */
enum { NODES = 3, OTHER = 0, DRILLED = 1 };
#define BIRTH_MS     1000000u
#define RAMP_MS      2000u
#define TARGET_MS    5000u
#define FAILOVER_KEY GTM_RUN_PREFIX "group/orders"

enum invariant { SOUND = 0, COMES_HOME, GIVES_WAY, ONLY_PRETENDS, TRUE_OUTAGE, HONEST, INVARIANTS };
enum mutant {
    NO_MUTANT = 0,
    M_NO_HANDLE,
    M_DEAF_TO_SLEEP,
    M_HOLDS_ON,
    M_PRETENCE_IS_REAL,
    M_OUTLIVES,
    M_FIRST_FAILURE,
    M_ALWAYS_GREEN,
    M_BY_THE_CALENDAR,
    M_JOINS_AT_ONCE,
    M_RESTORE_STAYS,
    M_RESTORE_UNHEEDED,
    M_COPY_FOR_RESTORE
};
enum trouble {
    T_OWNER_DIES = 0,
    T_STORE_DIES,
    T_BOTH_DIE,
    T_ABORT,
    T_OPERATOR,
    T_FAILOVER,
    T_REAL_FAILURE,
    T_OUTAGE,
    T_ALL_DIE,
    T_OWNER_CUT,
    T_SLEEP,
    T_STORE_FULL,
    T_CLOCKS_JUMP,
    T_REPLAY,
    T_HANDOVER,
    T_NONE,
    TROUBLES
};

/* What a restore finds. */
enum backup { B_SOUND = 0, B_GAP, B_SLOW, B_STALE, B_RESTARTS, B_OLDER_AGENT, BACKUPS };
#define RESTORE_SEED 1000001u /* from it on, the level is restore */

struct scout {
    struct gtm_timer *timer;
    struct policy_gap gap;
    struct policy_tally baseline, after;
    struct policy_outage_input recent;
    unsigned turn;
    uint64_t asked_ms,
        home_ms; /* its last request that others heard of; its last answer from DRILLED */
};

struct node {
    struct sim_node base; /* first */
    int skew_ms;
    uint64_t slept_ms, awake_ms; /* in all; since when it runs without a break */
    struct gtm_operations *operations;
    struct gtm_drills *drills;
    struct gtm_timer *second;
    struct health_report probes[NODES];
    struct scout scout;

    /* For the checks. */
    unsigned share;                /* of DRILLED, when they last looked */
    bool on;                       /* the drill's order is in force */
    uint64_t since_ms;             /* that, or the opposite */
    uint64_t fell_ms, failover_ms; /* it saw a real failure; a failover. 0 = not */
};

struct world {
    struct gtm_rand rand;
    uint64_t now;
    bool trace;
    enum mutant mutant;
    enum invariant only, broken; /* only: no other counts */
    char failure[400];
    struct gtm_intent *intent;
    struct node nodes[NODES];

    int64_t jumped_ms;                  /* all times of day */
    bool dead[NODES];                   /* endpoints */
    uint64_t outage_from, outage_until; /* of all endpoints */
    bool outage_hangs;

    bool loss;     /* level fault, else drain */
    bool restores; /* neither: level restore */
    enum backup backup;
    uint64_t duration_ms;
    unsigned troubles, befallen; /* sets of enum trouble: planned; so far */
    uint64_t healed_ms;          /* the last of them is over then */
    uint64_t aborted_ms, ordered_ms, failed_ms, full_ms;

    /* The drill, as the store has it. */
    char id[GTM_OPERATION_ID_BYTES];
    enum policy_drill_step step; /* POLICY_DRILL_STEPS: before and after */
    uint64_t step_ms[POLICY_DRILL_STEPS], ended_ms, renewed_ms;
    uint64_t withdrawn_ms;   /* since when the store has no order in force; 0: it has */
    bool cut_short;          /* its order ended on a node before the soak did */
    uint64_t away_answer_ms; /* the last of DRILLED in leave and soak */
};
extern struct world sim;

/* world.c */
void sim_sleep(struct node *n, uint64_t ms);
void sim_step(void);
unsigned sim_between(unsigned low, unsigned high);
void sim_fail(enum invariant which, const char *fmt, ...) GTM_PRINTF(2, 3);
static inline bool awake(const struct node *n)
{
    return n->base.runs && sim.now >= n->base.loop.asleep_until;
}

/* node.c */
void node_start(struct node *n);
void node_kill(struct node *n);
struct node *node_leading(void); /* by the store; else any */
unsigned node_share(const struct node *n, int endpoint);
bool endpoint_answers(int endpoint);

/* synthetic.c: also what gtm/failover/drills asks of gtm/failover/scouts. */
void scout_start(struct node *n);

/* restores.c */
void restore_start(void);
bool restore_is_left(void); /* its order, or its copy */
void restore_check_report(enum gtm_drill_outcome outcome, const char *verdict);

/* troubles.c */
void troubles_plan(uint64_t seed);
void troubles_at(enum policy_drill_step step);
extern const char *const trouble_words[TROUBLES];
#define TROUBLE_SEEDS (2 * POLICY_DRILL_STEPS * TROUBLES) /* each once at each level and step */
static inline bool only_trouble(enum trouble trouble)
{
    return sim.troubles == 1u << trouble;
}

/* checks.c */
void check_written(const struct change *change);
void check_node(struct node *n);
/* True: it is over, and the world is as before. *ret: the report's. */
bool check_end(enum gtm_drill_outcome *ret);

#endif
