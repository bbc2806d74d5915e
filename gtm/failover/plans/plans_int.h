/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/failover/plans share. Everything belongs to the control thread. i is the
 * index of a step in r->plan. Returned JSON is the caller's, and NULL when memory runs out.
 */
#ifndef GTM_FAILOVER_PLANS_PLANS_INT_H
#define GTM_FAILOVER_PLANS_PLANS_INT_H

#include "gtm/base/log.h"
#include "gtm/coord/docs.h"
#include "gtm/failover/plans/plans.h"

#define PLANS_RUN_PREFIX  "plan/run/" /* gtm/monitoring/traces reads it too */
#define PLANS_COPY_PREFIX "plan/copy/"
#define PLANS_TOOK_PREFIX "plan/took/"
#define PLANS_SEEN_PREFIX "plan/seen/"
#define PLANS_KEY_BYTES   128
#define PLANS_TEXT_BYTES  POLICY_PLAN_TEXT_BYTES

struct plans__deadman;
struct gtm_plans {
    const struct gtm_host *host;
    struct gtm_plans_opts opts;
    uint64_t process; /* a random id that tells this process from any other */
    struct gtm_runner *runner;
    struct gtm_http *http; /* made by the first call */
    struct gtm_docs docs;  /* for what is written outside the journal */
    struct plans__deadman *deadman;
    /* rounds.c */
    struct gtm_map *rounds; /* the progress of each plan's periodic evaluation */
    uint64_t sweep_from_ms; /* monotonic */
};

struct plans__call;
/* What this node remembers of a run from one turn to the next. */
struct plans__tracked_run {
    struct gtm_task *task; /* NULL unless this node has led while the run was open */
    unsigned last_act;     /* the step that acted last */
    struct plans__call *calls[POLICY_PLAN_STEPS_MAX];
    enum policy_plan_pace reported_pace[POLICY_PLAN_STEPS_MAX];
};

/* A run, or a plan that is evaluated. It is valid until control returns to the event loop. */
struct plans__run {
    struct gtm_plans *plans;
    struct plans__tracked_run *tracked; /* NULL unless this is a turn of the runner */
    struct gtm_operation op;
    int64_t revision;                         /* GTM_STORE_ABSENT: it has not begun */
    struct gtm_json *copy;                    /* owned: {"plan", "with", "hold_ms"} */
    char active_hash[POLICY_PLAN_HASH_BYTES]; /* the plan's version in the configuration */
    struct policy_plan plan;
    struct policy_plan_run record;
    struct policy_plan_turn turn;
    struct policy_plan_forecast forecasts[POLICY_PLAN_STEPS_MAX]; /* after plans__forecast_all */
    struct gtm_group_now group;                                   /* the one that was read last */
};

static inline int64_t plans__wall_ms(const struct gtm_plans *plans)
{
    return gtm_wall_ms(plans->host->common);
}

/* --- run.c --- */

/* Joins prefix and name in out, and returns out. */
const char *plans__key(const char *prefix, const char *name, char out[PLANS_KEY_BYTES]);
/* Reads the document under prefix and name, as gtm_doc_read does. */
struct gtm_json *plans__read_doc(const struct gtm_plans *plans, const char *prefix,
                                 const char *name);
/* Returns an empty run for one call of plans__prepare or plans__read, or NULL without memory. */
struct plans__run *plans__run_new(struct gtm_plans *plans);
void plans__run_free(struct plans__run *r); /* NULL is fine */
/* Fills r with a new run of the configured plan. Errors are those of gtm_plans_evaluate. */
int plans__prepare(struct plans__run *r, const struct gtm_plan_start *start,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* Fills r from the store. Returns GTM_ESTATE if the operation has ended or is no plan. With
 * GTM_EPARSE and r->revision set, r->op is valid, but its record is missing or damaged. */
int plans__read(struct plans__run *r, const char *id, struct gtm_error *err) GTM_MUST_CHECK;
/* Commits the operation with its record; returns as gtm_store_commit. entry gives who, role, verb
 * and why for the audit log, and start its guards. Either may be NULL. */
int plans__commit(struct plans__run *r, const struct gtm_audit_entry *entry,
                  const struct gtm_plan_start *start, gtm_store_done_fn *done,
                  void *arg) GTM_MUST_CHECK;

/* --- the built-in kinds of steps: step_users.c, step_groups.c --- */

/* The callbacks of struct policy_plan_world for one kind. `prepare` and `act` may be NULL. */
struct plans__kind {
    void (*forecast)(struct plans__run *r, unsigned i, struct policy_plan_forecast *ret);
    void (*prepare)(struct plans__run *r, unsigned i, struct policy_step_record *rec);
    enum policy_plan_progress (*poll)(struct plans__run *r, unsigned i,
                                      struct policy_step_record *rec, char text[PLANS_TEXT_BYTES]);
    /* Starts the one commit that `poll` has found due, guarded by `same`. Returns as
     * gtm_store_commit. */
    int (*act)(struct plans__run *r, unsigned i, const struct gtm_store_change *same);
};
extern const struct plans__kind plans__verify, plans__capacity, plans__switchover, plans__shift;
/* Returns NULL for a kind that is not built in (run.c). */
const struct plans__kind *plans__kind_of(enum policy_plan_kind kind);
/* Returns whether a finished capacity step must act again, because its reservation expires soon. */
bool plans__reserve_due(const struct plans__run *r, unsigned i);

/* --- step_lag.c: the step verify with a signal --- */

/* Makes the step's forecast. If that is OK, returns the most that the lag can be now, in ms. */
uint64_t plans__signal_lag(const struct plans__run *r, unsigned i,
                           struct policy_plan_forecast *ret);
/* Keeps the signals of all plans queried, so that an evaluation on any node finds a value. */
void plans__signals_second(const struct gtm_plans *plans);

/* --- calls.c: hooks --- */

/* Checks that this node could make the hook's calls, without making any. */
void plans__hook_forecast(const struct plans__run *r, unsigned i, struct policy_plan_forecast *ret);
/* Starts the calls that the committed record asks for, and ends outdated ones. Call it before
 * policy_plan_turn. It needs r->tracked. */
void plans__calls_sync(struct plans__run *r);
/* After a turn that has changed nothing: drops old answers of `look` calls, so that they repeat. */
void plans__repeat_looks(struct plans__run *r);
/* The `answer` callback of struct policy_plan_world. */
enum policy_plan_answer plans__answer(void *run, unsigned i, uint32_t serial,
                                      char text[PLANS_TEXT_BYTES]);
/* Returns whether the record waits for the answer to a call of this process. */
bool plans__has_open_call(const struct plans__run *r);
/* Returns whether an undo call is running. tracked may be NULL. */
bool plans__is_undo_running(const struct plans__tracked_run *tracked);
/* Cancels and frees all calls of a struct plans__tracked_run. */
void plans__calls_end(void *tracked);
/* Kills the programs of forward calls, whose answer becomes UNSURE. tracked may be NULL. */
void plans__kill_programs(struct plans__tracked_run *tracked);

/* Starts a call without its run. spec is {"what": URL or program, "told": the JSON that the hook
 * gets, "timeout_ms"}. Returns NULL when memory runs out; any other failure becomes its answer. */
struct plans__call *plans__call_start(struct gtm_plans *plans, const struct gtm_json *spec);
/* Returns the call's answer, which is UNANSWERED while it runs, and describes it in text. */
enum policy_plan_answer plans__call_answer(const struct plans__call *call,
                                           char text[PLANS_TEXT_BYTES]);
void plans__call_end(struct plans__call *call); /* cancels and frees it; NULL is fine */

/* --- deadman.c: undoes the hooks of a drill at level fault when the leader falls silent --- */

struct plans__deadman *plans__deadman_new(struct gtm_plans *plans); /* NULL: out of memory */
void plans__deadman_free(struct plans__deadman *deadman);           /* NULL is fine */
/* Saves an undo on disk, to be called after hold_ms without a heartbeat. Takes ownership of spec,
 * where NULL means out of memory. If it returns false, with why, the hook must not be called. */
bool plans__deadman_arm(struct plans__deadman *deadman, struct gtm_json *spec, int64_t hold_ms,
                        char why[PLANS_TEXT_BYTES]);
/* Writes the heartbeat when that is due. The leader calls it in each turn. */
void plans__deadman_renew(const struct plans__run *r);
/* Reads the heartbeat, and calls the undos that are due. Every node calls it once a second. */
void plans__deadman_second(struct plans__deadman *deadman);

/* --- evaluate.c --- */

/* The `forecast` callback of struct policy_plan_world; `run` is a struct plans__run. */
void plans__forecast(void *run, unsigned i, struct policy_plan_forecast *ret);
void plans__forecast_all(struct plans__run *r); /* fills r->forecasts */
/* After plans__forecast_all: returns the evaluation of the steps that depend on step `approve`, or
 * with -1 of all. */
struct gtm_json *plans__evaluation(const struct plans__run *r, int approve);
/* Returns an array of the sets of values that a plan is evaluated with. It has at least one. */
struct gtm_json *plans__value_sets(const struct gtm_intent *intent, const struct gtm_json *plan);
/* Formats values as "region=eu-west to=us-east". */
void plans__with_text(const struct gtm_json *with, char out[PLANS_TEXT_BYTES]);

/* --- rounds.c --- */

/* On the leader, makes at most one evaluation that is due, or removes orphaned documents. */
void plans__rounds_second(struct gtm_plans *plans);

/* Hooks of gtm_plans_module. */
void plans__problems(void *self, struct gtm_problem_list *list);
void plans__problems_own(void *self, struct gtm_problem_list *list);
void plans__metrics(void *self, struct gtm_metrics *m);

#endif
