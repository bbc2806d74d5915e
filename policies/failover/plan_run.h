/* SPDX-License-Identifier: Apache-2.0
 *
 * One run of a recovery plan, as an operation (gtm/model/operation.h). Pure; any thread.
 *
 *     steps ──► DONE            in a drill: steps ► hold ► back ► DONE
 *       └ abort ► back ► ABORTED
 *
 * The run's record has the state of each step of the plan. A step starts when all steps that it
 * depends on have finished. It is rolled back when all that depend on it are rolled back or stuck:
 *
 *     pending ► running ► done ► undoing ► undone · stays
 *                  ⇅ stands         ⇅ stuck             (blocked, until an operator's command)
 *
 * The record is a write-ahead log. A turn only changes the record; the caller commits it, and acts
 * only on a committed record, which already says how to undo the action. So any node can take over
 * at any point. A hook is a step that calls a program or a URL.
 */
#ifndef GTM_POLICIES_FAILOVER_PLAN_RUN_H
#define GTM_POLICIES_FAILOVER_PLAN_RUN_H

#include "gtm/model/operation.h"
#include "policies/failover/plan.h"

#define POLICY_PLAN_TEXT_BYTES  GTM_OPERATION_TEXT_BYTES
#define POLICY_PLAN_TRIES       3
#define POLICY_PLAN_START_MS    5000 /* a call that was recorded so long ago is not made any more */
#define POLICY_PLAN_APPROVAL_MS 900000 /* a drill waits so long for an approval */

/* The state of a step. Code compares these by their order. */
enum policy_plan_state {
    POLICY_PLAN_PENDING = 0,
    POLICY_PLAN_RUNNING,
    POLICY_PLAN_ASKS,   /* waits for an approval */
    POLICY_PLAN_STANDS, /* blocked on its way forward */
    POLICY_PLAN_DONE,
    POLICY_PLAN_LEFT_OUT, /* by a drill's level */
    POLICY_PLAN_SKIPPED,  /* by an operator */
    POLICY_PLAN_UNDOING,
    POLICY_PLAN_STUCK, /* blocked in its rollback */
    POLICY_PLAN_UNDONE,
    POLICY_PLAN_STAYS,     /* its effect is not undone */
    POLICY_PLAN_CANCELLED, /* it had changed nothing when the rollback began */
    POLICY_PLAN_STATES
};
extern const char *const policy_plan_state_words[POLICY_PLAN_STATES];

/* The phase of a hook, forwards or while it is rolled back. */
enum policy_plan_phase {
    POLICY_PLAN_LOOKS = 0, /* is the effect there already? */
    POLICY_PLAN_CALLS,
    POLICY_PLAN_CHECKS,    /* has the call had its effect? */
    POLICY_PLAN_BACKS_OFF, /* waits before the next try */
    POLICY_PLAN_PHASES
};
/* The result of a hook's call. For a `look`, YES means that the effect is there. */
enum policy_plan_answer {
    POLICY_PLAN_UNANSWERED = 0, /* none yet */
    POLICY_PLAN_YES,
    POLICY_PLAN_NO,
    POLICY_PLAN_UNSURE, /* it hung, was cut off, or said neither */
    POLICY_PLAN_NOT_SENT,
    POLICY_PLAN_ANSWERS
};
/* How a running step's duration compares with earlier runs. */
enum policy_plan_pace {
    POLICY_PLAN_USUAL = 0,
    POLICY_PLAN_SLOW,    /* above the P75 of its history */
    POLICY_PLAN_TOO_SLOW /* three times that */
};

/* The stored progress of one step. The members' names are JSON keys. Times are Unix time. */
struct policy_step_record {
    char name[GTM_OPERATION_NAME_BYTES];
    enum policy_plan_kind kind;
    enum policy_plan_state state;
    int64_t began_ms, ended_ms; /* of its forward run */
    int64_t since_ms;           /* of this state or phase */
    uint64_t usual_ms;          /* 0 = not known */
    enum policy_plan_pace pace;
    bool through;    /* it was done once, even if it was rolled back later */
    bool given_up;   /* its rollback was stuck, and an operator has given that up */
    bool troubled;   /* it was blocked, so its duration is not typical */
    uint32_t serial; /* rises with each state and phase: older answers do not count */
    uint32_t acts;   /* how many actions may have had an effect */
    char text[POLICY_PLAN_TEXT_BYTES];
    /* Hooks. */
    enum policy_plan_phase phase;
    enum policy_plan_answer answer; /* of the last call */
    uint32_t tries;
    uint64_t caller; /* the process that makes the call */
    /* For built-in steps, kept by the world's callbacks. `before` is the primary that a rollback
     * restores. child and child_back are the operations that move it away and back. */
    char before[GTM_OPERATION_NAME_BYTES], child[GTM_OPERATION_ID_BYTES];
    char child_back[GTM_OPERATION_ID_BYTES];
    uint32_t percent;          /* of a shift: its progress */
    int64_t epoch, percent_ms; /* epoch: a switchover's once it has moved; a shift's start time */
    /* Of a verify step with a signal, once it is done: the lag that it accepted, and its limit. */
    uint64_t lag_ms, max_lag_ms;
    /* Of an approve step: who has approved first. Of a step that depends on one: the forecast that
     * was approved. */
    char first[GTM_OPERATION_NAME_BYTES];
    int64_t first_ms;
    bool agreed;
    uint64_t agreed_epoch, agreed_risk;
};

#define POLICY_PLAN_RECOVERED                                                                     \
    "etcd was recovered, and the run may have got further than is recorded here: check it, then " \
    "resume or abort it"

/* The record of a run. It is too large for a stack. */
struct policy_plan_run {
    char plan[GTM_OPERATION_NAME_BYTES], hash[POLICY_PLAN_HASH_BYTES];
    char rules[GTM_OPERATION_TEXT_BYTES]; /* safety rules overridden for this run: "a,b" */
    enum gtm_drill_level level;           /* or POLICY_PLAN_FOR_REAL */
    bool back, yields; /* it rolls back; it leaves the primaries to another run */
    /* The record was recovered from a node's copy of etcd, and may lack the last actions. It waits
     * for an operator. */
    bool held;
    char why[POLICY_PLAN_TEXT_BYTES]; /* the reason for the rollback */
    unsigned count;
    struct policy_step_record steps[POLICY_PLAN_STEPS_MAX];
};
/* The record as JSON (plan_doc.c). Ownership and errors are as in gtm/model/codec.h. */
char *policy_plan_run_print(const struct policy_plan_run *run);
int policy_plan_run_parse(const char *text, size_t len, struct policy_plan_run *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;

/* --- the world: what the machine needs from its caller --- */

/* How a step would fare now; the worst is last. */
enum policy_plan_rating {
    POLICY_PLAN_OK = 0,
    POLICY_PLAN_WARNED,
    POLICY_PLAN_UNKNOWN,
    POLICY_PLAN_BLOCKED
};
/* What a step would meet if it ran now. */
struct policy_plan_forecast {
    enum policy_plan_rating rating;
    bool no_capacity, can_scale_up; /* that blocks it; scaling targets can fix it */
    uint64_t ms;                    /* the expected duration */
    /* What an approval rests on. Another epoch, or a fifth more of risk, voids it. */
    uint64_t epoch, risk;
    char text[POLICY_PLAN_TEXT_BYTES];
};

/* What polling a built-in step has found. */
enum policy_plan_progress {
    POLICY_PLAN_WAITS = 0,
    POLICY_PLAN_DUE,       /* the caller is to act */
    POLICY_PLAN_RECORDED,  /* it waits, and has changed its record, which is to be committed */
    POLICY_PLAN_REACHED,   /* the step, or its rollback, is complete */
    POLICY_PLAN_FAILED,    /* waiting does not help */
    POLICY_PLAN_TAKEN_OVER /* in a rollback: somebody else is in charge of its subject now */
};
/* The caller's facts and callbacks. A callback may change only its own step's record. */
struct policy_plan_world {
    int64_t now_ms;
    /* This process, as `caller` names it. With 0, hooks are left as they are. */
    uint64_t process;
    const char *hash; /* of the plan of that name in the active configuration; "" = there is none */
    void *ctx;
    void (*forecast)(void *ctx, unsigned step, struct policy_plan_forecast *ret);
    /* For the built-in steps: verify, capacity, switchover and shift. `prepare` is called when a
     * step or its rollback begins, and `poll` in each later turn. */
    void (*prepare)(void *ctx, unsigned step, struct policy_step_record *rec);
    enum policy_plan_progress (*poll)(void *ctx, unsigned step, struct policy_step_record *rec,
                                      char text[POLICY_PLAN_TEXT_BYTES]);
    /* For hooks: the answer to the call that was made for this serial. */
    enum policy_plan_answer (*answer)(void *ctx, unsigned step, uint32_t serial,
                                      char text[POLICY_PLAN_TEXT_BYTES]);
};

/* --- turns --- */

/* One turn, and the ctx of policy_plan_machine. The caller zeroes it and sets the first four. */
struct policy_plan_turn {
    const struct policy_plan *plan;
    struct policy_plan_run *run;
    struct policy_plan_world world;
    bool undo_owed[POLICY_PLAN_STEPS_MAX]; /* hooks that wait for a drill's undo of the same step */
    /* What policy_plan_turn finds. */
    bool changed;                    /* the record is to be committed */
    bool due[POLICY_PLAN_STEPS_MAX]; /* unless `changed`, the caller carries these steps out */
    char waits[POLICY_PLAN_STEPS_MAX][POLICY_PLAN_TEXT_BYTES]; /* what each step waits for */
};
extern const struct gtm_machine policy_plan_machine;

/* Makes the record of a new run. history has the durations of earlier runs, and may be NULL. */
void policy_plan_begin(const struct policy_plan *plan, enum gtm_drill_level level,
                       const struct gtm_json *history, struct policy_plan_run *ret);
/* Returns whether the record is of this version of the plan. Check every record that was read. */
bool policy_plan_matches(const struct policy_plan *plan, const struct policy_plan_run *run);
/* Takes one turn. It changes t->run and op in place, and sets t->changed if they are to be
 * committed. The record must match the plan. */
void policy_plan_turn(struct policy_plan_turn *t, struct gtm_operation *op);
/* Describes the steps that are in one of these states (a set of bits) as "name: text; name: text".
 * Returns false if there are none. */
bool policy_plan_describe(const struct policy_plan_turn *t, unsigned states,
                          char out[POLICY_PLAN_TEXT_BYTES]);
/* Sets of states. */
#define POLICY_PLAN_BUSY   (1u << POLICY_PLAN_RUNNING | 1u << POLICY_PLAN_UNDOING)
#define POLICY_PLAN_HALTED (1u << POLICY_PLAN_STANDS | 1u << POLICY_PLAN_STUCK)
static inline bool policy_plan_is_in(const struct policy_step_record *rec, unsigned states)
{
    return states >> rec->state & 1;
}

/* A call of a hook. `what` is its URL or program, borrowed from the plan. */
struct policy_plan_call {
    const struct gtm_json *what;
    const char *verb; /* "do", "undo", "look" */
    bool is_look;
};
/* Returns the call that the hook's phase asks for; `what` is NULL if none. A `look` may be
 * repeated. */
struct policy_plan_call policy_plan_due_call(const struct policy_plan_step *step,
                                             const struct policy_step_record *rec);

/* Operators' commands (plan_commands.c). Each returns GTM_ESTATE, with err, if it is not possible
 * now. `by` is the operator, and `effect` gets a sentence about what follows. Take a turn after one
 * that succeeds. */

/* Marks the run for rollback, which the next turn begins. The first reason is kept. */
void policy_plan_roll_back(struct policy_plan_run *run, const char *why);
/* Begins the rollback. If the run is rolling back already, it gives up the steps that are stuck. */
int policy_plan_abort(struct policy_plan_turn *t, const char *by,
                      char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err) GTM_MUST_CHECK;
/* Releases a run that is `held`. Otherwise it restarts the steps that are blocked. */
int policy_plan_resume(struct policy_plan_turn *t, char effect[POLICY_PLAN_TEXT_BYTES],
                       struct gtm_error *err) GTM_MUST_CHECK;
/* Skips a running wait or a blocked step, but never an approval. */
int policy_plan_skip(struct policy_plan_turn *t, const char *step, const char *by,
                     char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err) GTM_MUST_CHECK;
/* Returns the index of the approve step of that name that waits for an approval, or with NULL of
 * the first such; -1 if there is none. */
int policy_plan_find_approval(const struct policy_plan_run *run, const char *step);
/* Writes a hash of what is approved: the plan's version and parameters, and the forecasts of the
 * steps that depend on step `approve` (-1: of all steps). Returns false when out of memory. */
bool policy_plan_preview_hash(const struct policy_plan *plan,
                              const struct policy_plan_forecast *forecasts, int approve,
                              char out[POLICY_PLAN_HASH_BYTES]) GTM_MUST_CHECK;
/* Adds an approval to a step that policy_plan_find_approval has returned. forecasts has the present
 * forecast of every step. */
int policy_plan_approve(struct policy_plan_turn *t, unsigned step, const char *by,
                        const struct policy_plan_forecast *forecasts,
                        char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err) GTM_MUST_CHECK;

/* Formats into out, which may be among the arguments. What does not fit is cut between two UTF-8
 * characters. */
GTM_PRINTF(2, 3) void policy_plan_fmt(char out[POLICY_PLAN_TEXT_BYTES], const char *fmt, ...);

#endif
