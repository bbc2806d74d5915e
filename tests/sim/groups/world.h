/* SPDX-License-Identifier: Apache-2.0
 *
 * One replicated group in virtual time: the real agent and executor between a simulated store,
 * network and database. All that happens follows from the seed. One world, `sim`; one thread.
 * README.md says what is simulated and what is checked.
 */
#ifndef GTM_TESTS_SIM_GROUPS_WORLD_H
#define GTM_TESTS_SIM_GROUPS_WORLD_H

#include "replication/agent/agent.h"
#include "replication/core/checks/age.h"
#include "replication/core/failover/machine.h"
#include "replication/core/failover/voters.h"
#include "replication/core/member/member.h"
#include "tests/sim/groups/invariants.h"
#include "tests/sim/groups/log_voter.h"
#include "tests/sim/lib/loop.h"
#include "tests/sim/lib/runner.h"

/* A host is a number: the members first, then a controller for each region. */
#define MEMBERS  6
#define REGIONS  3
#define HOSTS    (MEMBERS + REGIONS)
#define STORE    HOSTS /* as the end of a link */
#define RECORDS  8192  /* in one log */
#define EPOCHS   256
#define NEVER    UINT32_MAX
#define FOR_GOOD 1000000u               /* a fault that lasts until all heals */
#define BIRTH    100000u                /* the clocks' first reading */
#define WALL_MS  INT64_C(1800000000000) /* Unix time when sim.now is 0 */
#define GROUP    "orders"
#define SYSTEM   7001u /* the group's system id */

#define RECORD_BYTES 0x100u /* so that a position in a trace shows the number of its record */

#define LENGTH(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define TRACE(...)    (sim.trace ? sim_trace(__VA_ARGS__) : (void)0)
/* Declares the product's own version of a function that the linker wraps. */
#define REAL(function) typeof(function) __real_##function

/* --- a database --- */

struct record {
    uint16_t id; /* no two that were written have the same */
    uint8_t timeline;
    uint8_t stamp;          /* the newest row in the table of epochs */
    uint8_t stamp_timeline; /* of that row */
};
struct log {
    int length;
    struct record records[RECORDS];
};

struct database {
    struct log *log;
    enum repl_role role; /* never UNKNOWN */
    int replayed;
    int kept_from;    /* WAL before this record is gone */
    int consistent;   /* torn: no more when it has replayed so far */
    int waiting_from; /* clients wait for the records from here on */
    int upstream;
    uint32_t newest_timeline;
    bool writer, clean, torn, half_copied, can_rewind, set_up;
    bool braked;    /* a writer that comes up as a standby */
    bool tended;    /* its agent has found nothing more to do for this primary */
    bool outside;   /* its agent started it while no guard listened */
    bool lacks_wal; /* its driver has refused to start it for that reason */
    bool connected, wal_gone, draining;
    uint32_t heard_at; /* from its upstream */
    uint32_t ready_at, replay_at, promote_at, reload_at, drained_at;
    uint32_t connect_at; /* its stream begins no earlier */
    uint32_t handed_at;  /* from then on it has the old primary's word of a direct handover */
    int64_t handed_epoch;
    struct repl_position handed;
    int64_t epoch;                    /* that it was last promoted or started for */
    bool by_hand;                     /* a primary that no agent has made one */
    bool quorum_known, mute;          /* mute: it waits for a standby that does not exist */
    struct repl_quorum quorum, stale; /* walsenders may go by `stale` until reload_at */
    int settle_mark;                  /* 0 = not taken yet */
    bool settled;
    int flushed[MEMBERS]; /* as its standbys have told it */
    uint32_t first_look_at, look_at;
    /* Its last look before it sent what each standby has, and what that one has confirmed. */
    uint32_t sent_after[MEMBERS], confirmed_after[MEMBERS];
};

/* --- the store --- */

/* In the order of the fields below. */
enum key {
    K_SPEC = 0,
    K_OWN,
    K_SYNC,
    K_OPERATION,
    K_RUN,
    K_EVIDENCE,
    K_POOLER,
    K_VOTE,
    K_REPORT = K_VOTE + REGIONS,
    KEYS = K_REPORT + MEMBERS
};

/* All keys at one revision. Documents never change, so their address is their revision. */
struct revision {
    uint32_t at;
    int restores;
    union {
        const void *documents[KEYS];
        struct {
            const struct repl_spec *spec;
            const struct repl_own *own;
            const struct repl_sync *sync;
            const struct gtm_operation *op; /* the last that was written */
            const char *run;
            const struct evidence *evidence;
            const struct repl_pooler_report *pooler;
            const struct repl_probe_vote *votes[REGIONS];
            const struct repl_report *reports[MEMBERS];
        };
    };
};

/* What the process on one host knows of it. */
struct copy {
    int revision, op_revision;
    uint32_t broken_at; /* 0 = it hears the store */
    struct repl_view view;
    struct repl_transit transits[MEMBERS];
    struct repl_probe_vote votes[REGIONS];
    struct repl_pooler_report pooler;
    const struct gtm_operation *op;
    uint64_t op_heard_ms;
    int notified; /* the revision, and the operation, of which its watches know */
    const struct gtm_operation *notified_op;
};

/* --- faults --- */

enum fault {
    /* These last for a time. */
    F_HOST_LOST = 0,
    F_REGION_LOST,
    F_PROCESS_DEAD,
    F_PROCESS_PAUSED,
    F_HOST_PAUSED,
    F_DATABASE_HUNG,
    F_DATABASE_BROKEN,
    F_REGION_CUT,
    F_HOST_CUT,
    F_LINK_CUT,
    F_ONE_WAY,
    F_STORE_UNHEARD,
    F_STORE_UNREACHED,
    F_STORE_DOWN,
    F_STALL,       /* a region is cut off, but what it sends to the store arrives at the end */
    F_STORE_STALL, /* all writes arrive at the end */
    F_COPY_LATE,
    F_JOURNAL_LATE,
    F_COMMITS_LATE,
    F_ANSWERS_LOST,
    F_STORM,
    F_CLOCK_JUMP,
    F_SLOW_STREAM,
    F_SLOW_REPLAY,
    F_REPLAY_STANDS,
    F_NO_STREAM, /* its server cannot connect, but its keeper can */
    F_SLOW_RELOAD,
    F_ACTIONS_FAIL,
    F_REWINDS_FAIL,
    F_REWINDS_REFUSED,
    F_PROMOTES_LATE,
    F_SLOW_LOOK,
    F_GUARD_DEAD,
    F_GUARD_LATE,
    /* These happen once. */
    F_DATABASE_KILLED,
    F_RESTART_BY_HAND,
    F_PROMOTE_BY_HAND,
    F_WAL_GONE,
    F_RESTORE,
    F_SWITCHOVER,
    F_FAILOVER,
    F_FORCE,
    F_ACCEPT_LOSS,
    F_TWO_OPERATORS,
    F_SETTINGS,
    F_APPROVE,
    F_MAINTENANCE,
    F_REBUILD,
    F_RESUME,
    F_ABORT,
    F_RESOLVE,
    FAULTS
};

/* --- all of it --- */

enum timer {
    T_PROCESS = 0,
    T_DATABASE = T_PROCESS + HOSTS,
    T_CLIENTS = T_DATABASE + MEMBERS,
    T_FAULTS,
    TIMERS
};

struct clock {
    uint32_t first_ms, booted_at, per_mille;
    uint32_t asleep_at, slept_ms;
};

struct world {
    uint64_t chance;
    uint32_t now;
    struct gtm_timer timers[TIMERS];
    struct gtm_loop loops[HOSTS + 1]; /* the last one is for all that is no process */
    int host;                         /* whose loop runs */
    bool trace;
    enum mutant mutant;
    enum invariant only; /* others are not looked at; SOUND = all are */
    enum invariant broken;
    char failure[512];

    struct repl_spec spec; /* as store_spec() publishes it */
    bool pooled;
    bool proxied;  /* that pooler is a proxy that gtm has set up */
    bool thorough; /* documents go through JSON, certificates are checked, and no look is put off */
    bool in_memory;      /* redis.c plays the databases and their driver */
    bool mysql, mariadb; /* mysql.h; the second implies the first */
    bool plain_unit;     /* MySQL's unit stops it without ending its sessions first */
    uint32_t mishaps;    /* the set that this schedule draws from */
    uint32_t guards;     /* members that have one */
    uint32_t keepers;    /* the same */
    bool far;            /* agents report round trips at which a direct failover pays */
    uint32_t slow_disks; /* members whose agents report one */
    uint32_t units_stop; /* members whose agents are told that systemd wants to stop the server */
    bool patch_day;      /* agents tell one server process from the next */
    struct clock clocks[HOSTS];
    int members, region[HOSTS];
    uint32_t latency_ms[HOSTS];
    struct database db[MEMBERS];
    struct copy copies[HOSTS];
    const struct revision *head;
    int records;
    uint32_t runs[HOSTS];                         /* counts the processes of each */
    struct repl_saved_state state_files[MEMBERS]; /* of the agents; epoch 0 = there is none */

    uint32_t suffers[FAULTS];           /* sets of hosts */
    uint32_t off, dead, paused, frozen; /* hosts; their processes, twice; their databases */
    uint32_t reach[HOSTS + 1];
    int64_t skew_ms[HOSTS];
    unsigned aims, aim_one_in; /* faults that are still to be aimed at a write or an action */
    uint64_t repertoire;       /* the set of faults that this schedule draws from */

    /* What has happened. */
    uint64_t struck;    /* a set of faults */
    uint32_t disturbed; /* members that were ever down, hung or cut off */
    uint32_t acked_at;  /* the last time */
    int acked_by;
    uint32_t lost_ms;  /* of acknowledged writes, where gtm has named a bound */
    uint32_t put_back; /* members that were restored from a snapshot */
    unsigned did[MEMBERS][REPL_ACTIONS];
    int64_t caught_up_in[MEMBERS]; /* the epoch in which it last followed a sealed member */
};
extern struct world sim;

struct shape {
    int members;
    unsigned acks;
    uint32_t async, logs;
    bool go_on_alone, manual, shuffled; /* shuffled: regions, pairs and hints by chance */
    bool asks, strict;
    bool prefers_region, asks_to_leave, local_voters;
    enum repl_store_loss on_store_loss;
    uint32_t unguarded;
    uint32_t cooldown_ms, rpo_ms;
    uint32_t after_ms; /* 0 = 1200, by which the scenarios are timed */
};

/* world.c */
void sim_reset(uint64_t seed, enum mutant mutant, enum invariant only, bool trace);
void sim_build(const struct shape *shape); /* member 0 is the primary, and the others follow it */
void sim_set(const struct shape *shape);   /* what may change while it runs */
void sim_end(void);
void sim_run(uint32_t ms);
bool sim_until(bool (*reached)(void), uint32_t within_ms);
uint32_t sim_between(uint32_t low, uint32_t high);
const char *sim_name(int host);
void sim_trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
void sim_fail(enum invariant which, const char *format, ...) __attribute__((format(printf, 2, 3)));

static inline bool one_in(uint32_t n)
{
    return sim_between(1, n) == 1;
}
static inline int any_of(int n)
{
    return (int)sim_between(0, (uint32_t)n - 1);
}
static inline bool has(uint32_t set, int host)
{
    return (set & repl_bit(host)) != 0;
}
static inline bool suffers(int host, enum fault fault)
{
    return has(sim.suffers[fault], host);
}
static inline bool struck(enum fault fault)
{
    return (sim.struck >> fault & 1) != 0;
}
static inline bool reaches(int from, int to)
{
    return has(sim.reach[from], to);
}
static inline bool talks(int a, int b)
{
    return reaches(a, b) && reaches(b, a);
}
static inline void wake(int timer, uint32_t in_ms)
{
    gtm_timer_soon(&sim.timers[timer], in_ms);
}

/* database.c */
void database_begin(int m);
void database_turn(int m);
void database_stir(void); /* something has changed for streams */
void database_wake_stream(int m);
void database_acknowledge(int m);
bool database_runs(int m);
bool database_answers(int m);
void database_append(int m, uint32_t timeline, int64_t stamp); /* 0 = as the last record */
void database_start(int m);
void database_stop(int m);
void database_crash(int m);
void database_point(int m, int upstream);
void database_arm(int m, struct repl_quorum quorum);
void database_promote(int m, uint32_t timeline, uint32_t in_ms);
int database_held(int m, struct repl_quorum quorum); /* so many records, as m was told */
uint32_t database_written_at(struct record record);
uint32_t database_look_before(struct record record); /* the last at its writer */
struct record log_last(const struct log *log);
struct repl_position log_end(const struct log *log, int length);
void log_history(const struct log *log, struct repl_history *ret);
int log_shared(const struct log *a, const struct log *b);
void clients_write(void);

/* driver.c: an action has a first half, takes time, and has a second. Both return a failure. */
void driver_look(int m, struct repl_database *ret);
void driver_look_at_followers(int m, struct repl_database *ret);
const char *driver_begin(int m, const struct repl_action *action, uint32_t *ret_ms);
const char *driver_end(int m, const struct repl_action *action);

/* keeper.c */
void keeper_act(int m, const struct repl_action *action); /* KEEP or END_KEEPER */
void keeper_look(int m, struct repl_database *ret);       /* after the look at its server */
const char *keeper_fetch(int m, const struct repl_action *action); /* KEEP from a log voter */
void keeper_turn(int m);
void keeper_hang_up(int m);
void keeper_stop(int m); /* its WAL stays on the disk */
void keeper_drop(int m);
bool keeper_serves(int m, int source);
int keeper_confirmed(int m, int source); /* so many records; 0 = it is not connected */
bool keeper_has(int m, int index, uint16_t id);
bool keeper_is_idle(int m);
const struct log *member_log(int m); /* the server's, continued by the keeper's */

/* redis.c */
void redis_begin(int m);
void redis_turn(int m);
void redis_write(int m);
void redis_save(int m);
void redis_start(int m);
void redis_ends(int m);
void redis_promote(int m, bool by_hand);
bool redis_remembers(int m);          /* its process has written or streamed */
const struct log *redis_wrote(int m); /* as the master, also if that process has ended */
void redis_look(int m, struct repl_database *ret);
const char *redis_act(int m, const struct repl_action *action, bool ends);

/* store.c, store_client.c */
void store_begin(void);
void store_spec(void);
void store_links(void); /* the network has changed */
void store_forget(int host);
const struct repl_view *store_view(int host);
void store_watch(int host); /* tells its process what has changed */
void store_commit(int host, const struct repl_change *change); /* an operator's */
void store_restore(const struct revision *backup);             /* NULL = one of any age */

/* agent.c */
struct repl_agent *agent_new(struct gtm_node *node); /* on sim.host; completes node */
void agent_start(int m);                             /* unless it runs */
void agent_stop(int m);
void agents_hurry(void); /* something has happened, so no look is put off */
void agent_sends(int m, struct repl_report *report);
bool agent_looks(int host); /* and that takes time */
enum repl_action_kind agent_doing(int m);
const struct repl_call *agent_call(int m); /* of the present look or action */

/* host.c */
void host_stop_process(int host);
void clock_boot(int host);
void clock_sleep(int host, bool sleeps);
uint64_t clock_boot_ms(int host, uint32_t at);
uint64_t clock_now_ms(int host); /* monotonic */

/* guard.c */
void guard_begin(int m);
void guard_reboots(int m);
bool guard_listens(int m);
void guard_start_watchers(int m); /* before its database does anything */
/* Returns how long the next call takes to reach the guard. */
uint32_t guard_call_ms(int m, uint32_t *ret_answer_ms);

/* pooler.c */
void pooler_begin(void);
struct repl_pooler_driver *pooler_open(const struct repl_pooler_opts *opts);
void pooler_check_end(void);

/* controller.c. Operators return false when they are refused. */
void controller_turn(int host); /* starts it, unless it runs */
void controller_stop(int host);
const char *controller_waits_for(int host); /* until the next call */
bool operator_begins(int host, const struct repl_request *request);
const struct repl_plan *operator_plans(int host, bool accept_loss); /* NULL: nobody answers */
bool operator_approves(int host);                                   /* the last such plan */
bool operator_rests(int host, uint32_t members, bool rests);
bool operator_rebuilds(int host, int m);
bool operator_restarts(int host, int m);
bool operator_says(int host, enum repl_command verb);

/* faults.c */
extern const char *const fault_words[FAULTS];
void faults_begin(void);
void faults_turn(void);
void faults_heal(void);
void fault(enum fault kind, int host, uint32_t ms);
void fault_between(enum fault kind, int host, int other, uint32_t ms);
uint32_t fault_holds_ms(int host); /* for so long a stall holds its writes up */
void fault_by_chance(int near);    /* a host, or REPL_NOBODY */
void fault_aim(int host);          /* it is at one side of a write or an action */

/* checks.c */
extern const char *const invariant_words[RUNAWAY + 1];
void check_begin(void);
void check_acknowledged(int m, int index);
void check_commit(const struct revision *before, bool lineage);
void check_request(const struct gtm_operation *op, const struct repl_request *request,
                   bool unfenced);
void check_restore(void);
void check_waived(void); /* an operator gives up what was acknowledged so far */
void check_certificate(const char *archive);
void check_action(int m, const struct repl_action *action);
void check_report(int m, const struct repl_report *report, int held); /* records, at its look */
void check_names(int host, const struct repl_names *names);
void check_now(void);
void check_end(void);
bool group_is_whole(void);
bool operation_is_parked(void);

/* checks_fence.c */
void check_fence_begin(void);
void check_written(int m, struct record record);
void check_kept(int m, struct record record); /* it is acknowledged */
/* Another has just been chosen in its place. */
void check_stops(int m);
void check_loss(int m, bool accepted);

/* silence.c */
void check_silence_begin(void);
void check_served(void); /* an agent looks */
void check_silence(const struct revision *before);
void schedule_short_stalls(void);
void schedule_late_votes(void);
void schedule_only_its_own_word(void);
void schedule_back_before_promotion(void);
void schedule_lost_and_unheard(void);
void schedule_dies_while_its_host_sleeps(void);
void schedule_silent_target(void);

/* mutants.c: each is the core's function, but for what sim.mutant does to it. */
extern const struct mutant_kind mutant_kinds[];
extern const int mutant_kinds_count;
REAL(repl_decide);
REAL(repl_member_next);
void mutant_action(int m, struct repl_action *action);
bool mutant_decide(const struct repl_world *world, struct repl_change *ret);
void mutant_member_next(struct repl_runtime *runtime, const struct repl_view *view, int me,
                        struct repl_database *db, struct repl_action *ret_action,
                        struct repl_report *ret_report);

/* schedules.c, healing.c, scenarios.c */
void schedule_found(const struct shape *shape);
struct shape schedule_any_shape(void);
void schedule_suffer_anything(void);
void schedule_other_settings(void);
void schedule_heal(void);
bool another_acknowledges(void); /* than member 0 */
bool operation_has_ended(void);

void schedule_by_chance(void);
void schedule_in_memory(void);
void schedule_with_keepers(void);
struct scenario {
    const char *name;
    void (*play)(void);
};
extern const struct scenario scenarios[], grant_scenarios[], keeper_scenarios[], log_scenarios[];
extern const int scenarios_count, grant_scenarios_count, keeper_scenarios_count,
    log_scenarios_count;
void schedule_only_a_keeper_holds(void);
void schedule_handover_breaks(void);
void schedule_far_behind(void);
void schedule_takeover_breaks(void);

/* scenarios_races.c, scenarios_snapshots.c */
extern const struct scenario race_scenarios[], snapshot_scenarios[];
extern const int race_scenarios_count, snapshot_scenarios_count;
void schedule_snapshot(void);

/* scenarios_local.c */
extern const struct scenario local_scenarios[];
extern const int local_scenarios_count;
void schedule_local_first(void);
void check_may_leave(const struct gtm_operation *op); /* an operator has agreed to that */
void check_region(const struct revision *before);     /* at a promotion */
void mislead_on_regions(struct repl_view *view);

/* coverage.c */
void cover_operation(const struct gtm_operation *before, const struct gtm_operation *op);
void cover_action(enum repl_action_kind kind, bool failed);
void cover_fault(enum fault kind);
void cover_verb(enum repl_command verb);
/* What an operator had to do to a healed group, besides resuming. */
enum help { HELP_EMPTIES = 0, HELP_FOUNDS, HELP_ACCEPTS, HELP_ALLOWS, HELPS };
void cover_help(enum help help);
bool cover_print(void); /* false: something was never reached */

#endif
