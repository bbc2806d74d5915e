/* SPDX-License-Identifier: Apache-2.0
 *
 * A run of a plan as an operation (gtm/model/operation.h). Pure; any thread.
 *
 *     steps ──► DONE            in a drill: steps ► hold ► back ► DONE
 *       └ abort ► back ► ABORTED
 *
 * Its record says where each step of the plan is. A step begins when all that it waits for are
 * through, and is taken back when all that waited for it are back or stuck:
 *
 *     pending ► running ► done ► undoing ► undone · stays
 *                  ⇅ stands         ⇅ stuck             (past its bound; verbs lead out)
 *
 * A turn only changes the record. Whatever touches the world is done on a record that was
 * committed, and that has the way back in it: so anybody may go on at any point.
 */
#ifndef GTM_POLICIES_FAILOVER_PLAN_RUN_H
#define GTM_POLICIES_FAILOVER_PLAN_RUN_H

#include "gtm/model/operation.h"
#include "policies/failover/plan.h"

#define POLICY_PLAN_TEXT_BYTES GTM_OPERATION_TEXT_BYTES
#define POLICY_PLAN_TRIES      3
#define POLICY_PLAN_START_MS   5000 /* a call that was recorded so long ago is not made any more */
#define POLICY_PLAN_ASKS_MS    900000 /* a drill waits so long for an approval */

enum policy_plan_state {
    POLICY_PLAN_PENDING = 0,
    POLICY_PLAN_RUNNING,
    POLICY_PLAN_ASKS,
    POLICY_PLAN_STANDS,
    POLICY_PLAN_DONE,
    POLICY_PLAN_LEFT_OUT, /* by a drill's level */
    POLICY_PLAN_SKIPPED,  /* by an operator */
    POLICY_PLAN_UNDOING,
    POLICY_PLAN_STUCK,
    POLICY_PLAN_UNDONE,
    POLICY_PLAN_STAYS,     /* what it did is not taken back */
    POLICY_PLAN_CANCELLED, /* it had changed nothing when the run turned back */
    POLICY_PLAN_STATES
};
extern const char *const policy_plan_state_words[POLICY_PLAN_STATES];

/* Where a hook is, on its way there or back. */
enum policy_plan_phase {
    POLICY_PLAN_LOOKS = 0, /* is it so already? */
    POLICY_PLAN_CALLS,
    POLICY_PLAN_CHECKS, /* has the call had its effect? */
    POLICY_PLAN_RESTS,
    POLICY_PLAN_PHASES
};
enum policy_plan_answer {
    POLICY_PLAN_SILENT = 0, /* none yet */
    POLICY_PLAN_YES,
    POLICY_PLAN_NO,
    POLICY_PLAN_UNSURE, /* it hung, was cut off, or said neither */
    POLICY_PLAN_NOT_SENT,
    POLICY_PLAN_ANSWERS
};
enum policy_plan_pace {
    POLICY_PLAN_USUAL = 0,
    POLICY_PLAN_SLOW,    /* above the P75 of its history */
    POLICY_PLAN_TOO_SLOW /* three times that */
};

/* One step in the record. Times are Unix time. */
struct policy_plan_at {
    char name[GTM_OPERATION_NAME_BYTES];
    enum policy_plan_kind kind;
    enum policy_plan_state state;
    int64_t began_ms, ended_ms; /* of its way there */
    int64_t since_ms;           /* of this state or phase */
    uint64_t usual_ms;          /* 0 = not known */
    enum policy_plan_pace pace;
    bool through;    /* it has been done, whatever became of that */
    bool given_up;   /* an operator has let it stay, when its way back was stuck */
    bool troubled;   /* it stood, so its time says nothing */
    uint32_t serial; /* rises with each state and phase: older answers do not count */
    uint32_t acts;   /* that may have reached the world */
    char text[POLICY_PLAN_TEXT_BYTES];
    /* Hooks. */
    enum policy_plan_phase phase;
    enum policy_plan_answer answer; /* of the last call */
    uint32_t tries;
    uint64_t caller; /* the process that makes the call */
    /* The world's, for steps of gtm's own: the way back, and how far it is. */
    char before[GTM_OPERATION_NAME_BYTES], child[GTM_OPERATION_ID_BYTES];
    char child_back[GTM_OPERATION_ID_BYTES];
    uint32_t percent;
    int64_t epoch, percent_ms; /* epoch of a switchover: not 0 once it has moved the writer */
    /* Of an approve: who has said yes. Of a step behind one: the forecast that they saw. */
    char first[GTM_OPERATION_NAME_BYTES];
    int64_t first_ms;
    bool agreed;
    uint64_t agreed_epoch, agreed_risk;
};

#define POLICY_PLAN_RECOVERED                                                                \
    "the store was recovered, and it may have got further than is written here: look, then " \
    "resume or abort it"

/* Too large for a stack. */
struct policy_plan_run {
    char plan[GTM_OPERATION_NAME_BYTES], hash[POLICY_PLAN_HASH_BYTES];
    char rules[GTM_OPERATION_TEXT_BYTES]; /* overridden for this run: "a,b" */
    enum gtm_drill_level level;           /* or POLICY_PLAN_FOR_REAL */
    bool back, yields;                    /* yields: to another run, which decides on writers */
    bool held; /* from a node's copy, which may lack what it did last: it waits for a word */
    char why[POLICY_PLAN_TEXT_BYTES]; /* it goes back */
    unsigned count;
    struct policy_plan_at steps[POLICY_PLAN_STEPS_MAX];
};
/* As those of gtm/model/codec.h (plan_doc.c). */
char *policy_plan_run_print(const struct policy_plan_run *run);
int policy_plan_run_parse(const char *text, size_t len, struct policy_plan_run *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;

/* --- the world --- */

/* The worst last. */
enum policy_plan_word {
    POLICY_PLAN_OK = 0,
    POLICY_PLAN_WARNED,
    POLICY_PLAN_UNKNOWN,
    POLICY_PLAN_BLOCKED
};
struct policy_plan_forecast {
    enum policy_plan_word word;
    bool no_room, room_comes; /* that is what blocks it; and fleets can start it */
    uint64_t ms;
    /* What an approval rests on. Another epoch, or a fifth more of risk, voids it. */
    uint64_t epoch, risk;
    char text[POLICY_PLAN_TEXT_BYTES];
};

enum policy_plan_found {
    POLICY_PLAN_WAITS = 0,
    POLICY_PLAN_DUE,     /* an act is */
    POLICY_PLAN_FURTHER, /* it waits, and has noted something in the record */
    POLICY_PLAN_THERE,
    POLICY_PLAN_HOPELESS, /* waiting does not help */
    POLICY_PLAN_LEAVE_IT  /* on the way back: it is somebody else's now */
};
/* None of its functions touches anything but the record. */
struct policy_plan_world {
    int64_t now_ms;
    uint64_t me;      /* as `caller`; 0: it calls nothing, and leaves hooks as they are */
    const char *hash; /* of the plan of that name that is in force now; "" = there is none */
    void *ctx;
    void (*forecast)(void *ctx, unsigned step, struct policy_plan_forecast *ret);
    /* Of verify, capacity, switchover and shift. `note`: as a way there or back begins. */
    void (*note)(void *ctx, unsigned step, struct policy_plan_at *at);
    enum policy_plan_found (*look)(void *ctx, unsigned step, struct policy_plan_at *at,
                                   char text[POLICY_PLAN_TEXT_BYTES]);
    /* Of hooks: to the call that was made for this serial. */
    enum policy_plan_answer (*answer)(void *ctx, unsigned step, uint32_t serial,
                                      char text[POLICY_PLAN_TEXT_BYTES]);
};

/* --- turns --- */

/* The ctx of the machine's turns. */
struct policy_plan_turn {
    const struct policy_plan *plan;
    struct policy_plan_run *run;
    struct policy_plan_world world;
    bool taken[POLICY_PLAN_STEPS_MAX]; /* hooks whose undo a drill still owes: that comes first */
    /* What policy_plan_turn finds. */
    bool changed;                    /* the record is to be committed */
    bool due[POLICY_PLAN_STEPS_MAX]; /* else these acts are to be done */
    char waits[POLICY_PLAN_STEPS_MAX][POLICY_PLAN_TEXT_BYTES];
};
extern const struct gtm_machine policy_plan_machine;

/* history may be NULL. */
void policy_plan_begin(const struct policy_plan *plan, enum gtm_drill_level level,
                       const struct gtm_json *history, struct policy_plan_run *ret);
bool policy_plan_fits(const struct policy_plan *plan, const struct policy_plan_run *run);
/* Changes record and operation in place; t->changed says so. */
void policy_plan_turn(struct policy_plan_turn *t, struct gtm_operation *op);
/* "users: …; tell: …", of the steps in one of these states (bits); false: there are none. */
bool policy_plan_tell(const struct policy_plan_turn *t, unsigned states,
                      char out[POLICY_PLAN_TEXT_BYTES]);
#define POLICY_PLAN_BUSY (1u << POLICY_PLAN_RUNNING | 1u << POLICY_PLAN_UNDOING)
#define POLICY_PLAN_HELD (1u << POLICY_PLAN_STANDS | 1u << POLICY_PLAN_STUCK)
static inline bool policy_plan_is(const struct policy_plan_at *at, unsigned states)
{
    return states >> at->state & 1;
}

/* What is to be called for a hook as its record stands; NULL: nothing. A look may be repeated. */
struct policy_plan_call {
    const struct gtm_json *what;
    const char *verb; /* "do", "undo", "look" */
    bool looks;
};
struct policy_plan_call policy_plan_call(const struct policy_plan_step *step,
                                         const struct policy_plan_at *at);

/* --- operators' words (plan_words.c); GTM_ESTATE, with err: not now. Then take a turn --- */

void policy_plan_go_back(struct policy_plan_run *run, const char *why);
/* Of one that goes back already, and is PARKED: what is stuck stays. `cost` is for people. */
int policy_plan_abort(struct policy_plan_turn *t, const char *by, char cost[POLICY_PLAN_TEXT_BYTES],
                      struct gtm_error *err) GTM_MUST_CHECK;
int policy_plan_resume(struct policy_plan_turn *t, char cost[POLICY_PLAN_TEXT_BYTES],
                       struct gtm_error *err) GTM_MUST_CHECK;
int policy_plan_skip(struct policy_plan_turn *t, const char *step, const char *by,
                     char cost[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err) GTM_MUST_CHECK;
/* The approve step of that name, or (NULL) the first, that asks; -1: none. */
int policy_plan_asking(const struct policy_plan_run *run, const char *step);
/* Of the plan's version and values, and the forecasts of the steps that are still to come behind
 * that one; of all steps for -1. False: out of memory. */
bool policy_plan_offer(const struct policy_plan *plan, const struct policy_plan_forecast *forecasts,
                       int approve, char out[POLICY_PLAN_HASH_BYTES]) GTM_MUST_CHECK;
/* forecasts: by step, as they are now. */
int policy_plan_approve(struct policy_plan_turn *t, unsigned step, const char *by,
                        const struct policy_plan_forecast *forecasts,
                        char cost[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err) GTM_MUST_CHECK;

/* Cuts what does not fit, between two letters. out may be among the arguments. */
GTM_PRINTF(2, 3) void policy_plan_say(char out[POLICY_PLAN_TEXT_BYTES], const char *fmt, ...);

#endif
