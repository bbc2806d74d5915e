/* SPDX-License-Identifier: Apache-2.0
 *
 * A plan is an operator's runbook: an item of the section `plans`, with steps that may depend on
 * each other. This header reads one, and estimates how long its steps take. plan_run.h runs it.
 *
 * `item` is the plan's JSON. `with` is an object of values for its parameters, and may be NULL. A
 * hook is a step that calls a URL or a program. It may have an `undo` call, and a `look` call that
 * checks whether its effect is there. Pure; any thread.
 */
#ifndef GTM_POLICIES_FAILOVER_PLAN_H
#define GTM_POLICIES_FAILOVER_PLAN_H

#include "gtm/model/drill.h"
#include "policies/operations/rules.h"

#define POLICY_PLAN_STEPS_MAX  200
#define POLICY_PLAN_HASH_BYTES 13
#define POLICY_PLAN_FOR_REAL   GTM_DRILL_LEVELS /* as a level: it is no drill */

enum policy_plan_kind {
    POLICY_PLAN_VERIFY = 0,
    POLICY_PLAN_CAPACITY,
    POLICY_PLAN_SWITCHOVER,
    POLICY_PLAN_SHIFT,
    POLICY_PLAN_WAIT,
    POLICY_PLAN_APPROVE,
    POLICY_PLAN_HTTP,
    POLICY_PLAN_EXEC,
    POLICY_PLAN_KINDS
};
extern const char *const policy_plan_kind_words[POLICY_PLAN_KINDS];

/* When a hook may be called again: always, when its `look` finds no effect, or never. */
enum policy_plan_class { POLICY_PLAN_SAFE = 0, POLICY_PLAN_QUERY, POLICY_PLAN_ONCE };

/* One step, with parameters replaced by their values. */
struct policy_plan_step {
    const struct gtm_json *item, *body; /* the step; the value under the key of its kind */
    const struct gtm_json *look, *undo; /* of a hook; NULL: it has none */
    const char *name;
    const char *region, *to, *group; /* `region` is the key from or reserve_for. "" = none */
    const char *signal;              /* verify: the signal that has the lag; NULL: none */
    const char *unset;               /* a parameter that it needs and that has no value; or NULL */
    enum policy_plan_kind kind;
    enum policy_plan_class class;
    uint64_t timeout_ms;       /* of a hook: of each call. 0 = none */
    uint64_t time_ms;          /* wait, shift: duration. approve: validity. verify: max_lag */
    unsigned people;           /* approve: how many must approve, 1 or 2 */
    struct policy_shift shift; /* count 0: its percentages are invalid */
    uint8_t depends_on[POLICY_PLAN_STEPS_MAX / 8 + 1]; /* bits; includes indirect ones */
};

/* A plan that was read. It borrows from item and with, and is too large for a stack. */
struct policy_plan {
    const struct gtm_json *item, *with;
    const char *name;
    char hash[POLICY_PLAN_HASH_BYTES]; /* its version */
    unsigned count;
    struct policy_plan_step steps[POLICY_PLAN_STEPS_MAX];
};

/* Returns the item of that name in the section `plans`, borrowed, or NULL. */
const struct gtm_json *policy_plan_find(const struct gtm_intent *intent, const char *name);
/* Writes a short hash of any JSON. Returns false when memory runs out. */
bool policy_plan_hash(const struct gtm_json *item, char out[POLICY_PLAN_HASH_BYTES]) GTM_MUST_CHECK;
/* Fills *ret. Returns GTM_ENOMEM, or GTM_EPARSE for a plan that this version cannot run. */
int policy_plan_read(const struct gtm_json *item, const struct gtm_json *with,
                     struct policy_plan *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* Checks an operator's values. Returns GTM_EINVAL for one that is unknown or unsafe as a program's
 * argument, and with `all` for one that is missing. */
int policy_plan_check_with(const struct gtm_json *item, const struct gtm_json *with, bool all,
                           struct gtm_error *err) GTM_MUST_CHECK;
/* Returns text, or for "$name" that parameter's value. Returns "" if there is none. */
const char *policy_plan_value(const struct gtm_json *with, const char *text);
/* Returns the index of the step of that name, or -1. */
int policy_plan_index(const struct policy_plan *plan, const char *step);

/* Returns whether `step` waits for `other`, directly or through further steps. */
static inline bool policy_plan_depends(const struct policy_plan *plan, unsigned step,
                                       unsigned other)
{
    return plan->steps[step].depends_on[other / 8] >> other % 8 & 1;
}
static inline bool policy_plan_is_hook(const struct policy_plan_step *step)
{
    return step->kind == POLICY_PLAN_HTTP || step->kind == POLICY_PLAN_EXEC;
}
/* Returns a static reason why a drill of that level only forecasts the step, or NULL if it runs. */
const char *policy_plan_why_left_out(const struct policy_plan_step *step,
                                     enum gtm_drill_level level);
/* Returns the duration of the plan's critical path, if step i takes step_ms[i]. */
uint64_t policy_plan_longest_ms(const struct policy_plan *plan, const uint64_t *step_ms);

/* --- how long steps took (plan_history.c) --- */

#define POLICY_PLAN_TIMES_KEPT 20
#define POLICY_PLAN_TIMES_MIN  3    /* with fewer samples there is no estimate */
#define POLICY_PLAN_USUAL_MS   1000 /* the lowest estimate; less is noise */

/* Returns the 75th percentile of the step's durations, or 0 if unknown. `history`, which may be
 * NULL, is {hash of a step: [ms, …]}, so a step that was edited has no history. */
uint64_t policy_plan_usual_ms(const struct gtm_json *history, const struct policy_plan_step *step);
/* Returns a new history of this plan's steps only, with each took_ms[i] that is not negative added.
 * The caller frees it. Returns NULL when memory runs out. */
struct gtm_json *policy_plan_add_history(const struct gtm_json *history,
                                         const struct policy_plan *plan, const int64_t *took_ms);

/* Returns a member such as "90s" in ms, or the fallback if it is absent or no duration. */
uint64_t policy_duration_ms(const struct gtm_json *object, const char *key, uint64_t fallback_ms);

#endif
