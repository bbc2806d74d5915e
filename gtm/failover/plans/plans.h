/* SPDX-License-Identifier: Apache-2.0
 *
 * Plans: an operator's own runbook, run as an operation in the journal. Any node takes commands on
 * a run. The leader moves it forward, and evaluates every plan every 30 minutes. An evaluation
 * forecasts each step without touching anything; it is green if no step is blocked or unknown.
 *
 *     operation/<id>     kind "plan"; subject "plan/<name>", in a drill "plan/<name>/drill"
 *     plan/run/<id>      the record (policies/failover/plan_run.h); written with the operation
 *     plan/copy/<id>     the plan and its values as the run began with them; until it ends
 *     plan/took/<name>   how long its steps took
 *     plan/seen/<name>   its last evaluation
 *     plan/alive         the leader's heartbeat for a run at level fault
 *
 * A real run, one that is not a drill's, calls a hook that a drill has called only after the
 * drill's undo has succeeded or is stuck. A later undo would reverse the real call. Without the
 * undo, the hook would be called twice, or count as done by the drill's call. Below level fault an
 * undo waits for a leader: a node that is cut off cannot know whether a real run has called the
 * hook since.
 *
 * Control thread. The caller frees returned JSON, which is NULL when memory runs out. Its shapes
 * are in deploy/openapi.yaml.
 */
#ifndef GTM_FAILOVER_PLANS_PLANS_H
#define GTM_FAILOVER_PLANS_PLANS_H

#include "gtm/coord/module.h"
#include "gtm/failover/groups/groups.h"
#include "policies/failover/plan_run.h"

#define GTM_PLAN_SUBJECT "plan/"

struct gtm_intent_sync;
struct gtm_plans;

/* Everything is borrowed. */
struct gtm_plans_opts {
    struct gtm_state *state;
    struct gtm_operations *operations;
    struct gtm_groups *groups;           /* NULL on a standalone node */
    struct gtm_intent_sync *const *sync; /* points to NULL on a standalone node */
};
/* Returns NULL when memory runs out. */
struct gtm_plans *gtm_plans_new(const struct gtm_host *host, const struct gtm_plans_opts *opts);
extern const struct gtm_module gtm_plans_module;

/* --- reading; from memory, and nothing is changed --- */

/* Returns an array of all plans. With a name it has only that plan, with its steps. */
struct gtm_json *gtm_plans_list(struct gtm_plans *plans, const char *name);
/* Returns the region that the plan's first shift empties, borrowed, or "" if it has none. Pure. */
const char *gtm_plans_region(const struct gtm_intent *intent, const char *plan,
                             const struct gtm_json *with);
/* Returns how many endpoints of all pools are in the region, which may be -1. Pure. */
size_t gtm_plans_count_endpoints(const struct gtm_intent *intent, int region);
/* Returns those of a drill's values that are parameters of the plan. Unless region is "", it
 * replaces the value of `region`, and each value "next". Pure. */
struct gtm_json *gtm_plans_values(const struct gtm_json *plan, const struct gtm_json *with,
                                  const char *region);

/* What to evaluate or run. Everything is borrowed for the call. */
struct gtm_plan_start {
    const char *plan;
    const struct gtm_json *with; /* the parameters' values; may be NULL */
    enum gtm_drill_level level;  /* or POLICY_PLAN_FOR_REAL */
    const char *rules;           /* overridden safety rules: "a,b"; may be NULL */
    /* For a run: */
    const char *id, *drill; /* operation ids. NULL: a new one; it is a real run */
    const char *by, *role, *reason;
    const char *plan_hash; /* of the preview that was shown, or the plan's version; NULL: any */
    /* Level fault: after so long without a heartbeat, the node that called a hook undoes it. */
    uint32_t hold_ms;
    bool force;                            /* run although the evaluation is not green */
    const struct gtm_store_change *guards; /* conditions for the commit that begins the run */
    size_t guards_count;                   /* at most 2 */
};
/* Puts the plan's evaluation into *ret. Returns GTM_ENOTFOUND (no such plan), GTM_EINVAL (its
 * values), GTM_EPARSE (this version cannot run it) or GTM_ENOMEM, with err. */
int gtm_plans_evaluate(struct gtm_plans *plans, const struct gtm_plan_start *start,
                       struct gtm_json **ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Makes an array of the evaluations that the leader makes by itself: one for each set of values
 * that the plan's `evaluate` or a drill gives. Errors are as above. */
int gtm_plans_evaluate_all(struct gtm_plans *plans, const char *plan, struct gtm_json **ret_list,
                           struct gtm_error *err) GTM_MUST_CHECK;

/* Adds plan_steps, waits_for, skippable and, while it waits for one, `approval` to the API's item
 * for the run op. Appends the commands that would unblock it to the array ways_out. */
void gtm_plans_describe_run(struct gtm_plans *plans, const struct gtm_operation *op,
                            struct gtm_json *item, struct gtm_json *ways_out);
/* Reads the record of a run, also one that has ended. Returns GTM_ENOTFOUND, GTM_EPARSE or
 * GTM_ENOMEM. */
int gtm_plans_record(const struct gtm_plans *plans, const char *id, struct policy_plan_run *ret,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* Returns whether a real run will shift users from the region without a further approval. plans may
 * be NULL. */
bool gtm_plans_will_shift(struct gtm_plans *plans, const char *region);

/* --- operators' commands; `done` is as in gtm_store_commit, or NULL for a dry run --- */

/* Evaluates the plan, with those errors, and begins a run. ret may be NULL. *ret is the evaluation
 * with `operation`; the caller frees it also after an error. Returns GTM_EBLOCKED if that is not
 * green or does not match plan_hash, GTM_ESTATE if the plan runs already or a node is older, and
 * GTM_EUNREACHABLE without etcd. */
int gtm_plans_run(struct gtm_plans *plans, const struct gtm_plan_start *start,
                  struct gtm_json **ret, gtm_store_done_fn *done, void *arg,
                  struct gtm_error *err) GTM_MUST_CHECK;

enum gtm_plan_verb { GTM_PLAN_RESUME = 0, GTM_PLAN_ABORT, GTM_PLAN_APPROVE, GTM_PLAN_SKIP };
/* A command for the run with the operation `id`. */
struct gtm_plan_command {
    enum gtm_plan_verb verb;
    const char *id;
    const char *step;      /* for skip and approve; NULL approves the first step that waits */
    const char *plan_hash; /* for approve: of the preview that was shown; NULL: any */
    const char *by, *role, *reason;
};
/* Applies the command. On success *ret is the API's OperationChange. Returns GTM_ESTATE if the
 * run's state does not allow it. */
int gtm_plans_command(struct gtm_plans *plans, const struct gtm_plan_command *cmd,
                      struct gtm_json **ret, gtm_store_done_fn *done, void *arg,
                      struct gtm_error *err) GTM_MUST_CHECK;

#endif
