/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands on a run, and approvals. See plan_run.h.
 */
#include "policies/failover/plan_int.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static void add_name(char list[POLICY_PLAN_TEXT_BYTES], const char *name)
{
    policy_plan_fmt(list, "%s%s%s", list, list[0] ? ", " : "", name);
}

void policy_plan_roll_back(struct policy_plan_run *run, const char *why)
{
    if (!run->back)
        policy_plan_fmt(run->why, "%s", why);
    run->back = true;
    run->held = false;
}

static int give_up_stuck(struct policy_plan_turn *t, const char *by,
                         char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err)
{
    char names[POLICY_PLAN_TEXT_BYTES] = "", text[POLICY_PLAN_TEXT_BYTES];
    for (unsigned i = 0; i < t->run->count; i++) {
        if (t->run->steps[i].state != POLICY_PLAN_STUCK)
            continue;
        add_name(names, t->run->steps[i].name);
        policy_plan_fmt(text, "%s gave it up: %s", by, t->run->steps[i].text);
        t->run->steps[i].given_up = true;
        plan__enter(t, i, POLICY_PLAN_STAYS, text);
    }
    policy_plan_fmt(effect, "what is not undone stays as it is: %s", names);
    return names[0] ? GTM_OK : gtm_error_set(err, GTM_ESTATE, "it is already being undone");
}

int policy_plan_abort(struct policy_plan_turn *t, const char *by,
                      char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err)
{
    char back[POLICY_PLAN_TEXT_BYTES] = "", stay[POLICY_PLAN_TEXT_BYTES] = "";
    if (t->run->back && !t->run->held)
        return give_up_stuck(t, by, effect, err);
    for (unsigned i = t->run->count; i-- > 0;) {
        const struct policy_plan_step *step = &t->plan->steps[i];
        if (t->run->steps[i].acts)
            add_name(policy_plan_is_hook(step) && !step->undo ? stay : back, step->name);
    }
    policy_plan_fmt(effect, "no further step begins; %s%s%s%s",
                    back[0] ? "undone: " : "nothing needs to be undone", back,
                    stay[0] ? "; without an undo: " : "", stay);
    policy_plan_fmt(back, "aborted by %s", by);
    policy_plan_roll_back(t->run, back);
    t->changed = true;
    return GTM_OK;
}

int policy_plan_resume(struct policy_plan_turn *t, char effect[POLICY_PLAN_TEXT_BYTES],
                       struct gtm_error *err)
{
    char names[POLICY_PLAN_TEXT_BYTES] = "", once[POLICY_PLAN_TEXT_BYTES] = "";
    bool back = t->run->back;
    if (t->run->held) {
        t->run->held = false;
        t->changed = true;
        policy_plan_fmt(effect,
                        "goes on from what is written: a hook called since is called again");
        return GTM_OK;
    }
    for (unsigned i = 0; i < t->run->count; i++) {
        const struct policy_plan_step *step = &t->plan->steps[i];
        if (t->run->steps[i].state != (back ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS))
            continue;
        add_name(names, step->name);
        if (!back && policy_plan_is_hook(step) && step->class == POLICY_PLAN_ONCE &&
            t->run->steps[i].acts)
            add_name(once, step->name);
        if (back || plan__check_approval(t, i))
            plan__start_step(t, i, back ? POLICY_PLAN_UNDOING : POLICY_PLAN_RUNNING);
        else
            plan__enter(t, i, POLICY_PLAN_PENDING, "");
    }
    policy_plan_fmt(effect, "%s once more: %s%s%s", back ? "undone" : "tried", names,
                    once[0] ? ". Of class once, and may so happen twice: " : "", once);
    return names[0] ? GTM_OK : gtm_error_set(err, GTM_ESTATE, "none of its steps is blocked");
}

int policy_plan_skip(struct policy_plan_turn *t, const char *step, const char *by,
                     char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err)
{
    int i = policy_plan_index(t->plan, step);
    char text[POLICY_PLAN_TEXT_BYTES];
    if (i < 0)
        return gtm_error_set(err, GTM_ESTATE, "it has no step '%.64s'", step ? step : "");
    const struct policy_step_record *rec = &t->run->steps[i];
    bool back = t->run->back;
    bool waits = rec->kind == POLICY_PLAN_WAIT && rec->state == POLICY_PLAN_RUNNING && !back;
    if (rec->kind == POLICY_PLAN_APPROVE)
        return gtm_error_set(err, GTM_ESTATE, "an approval cannot be skipped");
    if (!waits && rec->state != (back ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS))
        return gtm_error_set(err, GTM_ESTATE,
                             "step %s is %s: only a wait or a blocked step can be skipped",
                             rec->name, policy_plan_state_words[rec->state]);
    policy_plan_fmt(text, "skipped by %s%s%s", by, rec->text[0] ? ": " : "", rec->text);
    policy_plan_fmt(effect, "%s %s", rec->name,
                    back ? "is not undone by gtm" : "counts as done, and the steps after it begin");
    t->run->steps[i].given_up = back;
    plan__enter(t, (unsigned)i, back ? POLICY_PLAN_STAYS : POLICY_PLAN_SKIPPED, text);
    return GTM_OK;
}

/* --- approvals --- */

int policy_plan_find_approval(const struct policy_plan_run *run, const char *step)
{
    for (unsigned i = 0; i < run->count && !run->back; i++)
        if (run->steps[i].state == POLICY_PLAN_ASKS &&
            (!step || strcmp(run->steps[i].name, step) == 0))
            return (int)i;
    return -1;
}

/* Rises at the latest when the amount has grown by a fifth. */
static int64_t risk_bucket(uint64_t amount)
{
    int64_t count = 0;
    for (uint64_t edge = 0; edge < amount && edge < UINT64_MAX / 2; count++)
        edge += edge / 5 + 1;
    return count;
}

bool policy_plan_preview_hash(const struct policy_plan *plan,
                              const struct policy_plan_forecast *forecasts, int approve,
                              char out[POLICY_PLAN_HASH_BYTES])
{
    struct gtm_json *all = gtm_json_array();
    gtm_json_append_str(all, plan->hash);
    gtm_json_append_i64(all, approve);
    EACH_ITEM(p, gtm_json_get(plan->item, "parameters"))
        gtm_json_append_str(all, gtm_json_str(plan->with, gtm_json_as_str(p), ""));
    for (unsigned i = 0; i < plan->count; i++) {
        if (approve >= 0 && !policy_plan_depends(plan, i, (unsigned)approve))
            continue;
        gtm_json_append_i64(all, (int64_t)forecasts[i].epoch);
        gtm_json_append_i64(all, risk_bucket(forecasts[i].risk));
    }
    bool made = policy_plan_hash(all, out);
    gtm_json_free(all);
    return made;
}

static bool is_approval_void(const struct policy_step_record *rec,
                             const struct policy_plan_forecast *now)
{
    return rec->agreed &&
           (now->epoch != rec->agreed_epoch || now->risk > rec->agreed_risk + rec->agreed_risk / 5);
}

/* Reopens each approve step that step i depends on, other than `except` (-1: none). */
static void revoke_approvals(struct policy_plan_turn *t, unsigned i, int except, const char *text)
{
    for (unsigned a = 0; a < t->plan->count; a++) {
        struct policy_step_record *rec = &t->run->steps[a];
        if (rec->kind != POLICY_PLAN_APPROVE || !policy_plan_depends(t->plan, i, a) ||
            (int)a == except || (rec->state != POLICY_PLAN_DONE && !rec->first[0]))
            continue;
        rec->first[0] = '\0';
        rec->ended_ms = 0;
        plan__enter(t, a, POLICY_PLAN_ASKS, text);
    }
}

bool plan__check_approval(struct policy_plan_turn *t, unsigned i)
{
    struct policy_step_record *rec = &t->run->steps[i];
    struct policy_plan_forecast now = {0};
    char text[POLICY_PLAN_TEXT_BYTES];
    if (!rec->agreed || rec->kind == POLICY_PLAN_APPROVE)
        return true;
    t->world.forecast(t->world.ctx, i, &now);
    if (strcmp(t->world.hash, t->run->hash) != 0)
        policy_plan_fmt(text, "its approval is void: the plan was changed");
    else if (is_approval_void(rec, &now))
        policy_plan_fmt(text, "its approval is void: the forecast of %s has changed", rec->name);
    else
        return true;
    revoke_approvals(t, i, -1, text);
    rec->agreed = false;
    return false;
}

/* A step keeps one forecast for all approve steps before it, so one approval must not renew
 * another. */
static void record_approval(struct policy_plan_turn *t, unsigned i, unsigned approve,
                            const struct policy_plan_forecast *now)
{
    struct policy_step_record *rec = &t->run->steps[i];
    bool holds = rec->agreed && !is_approval_void(rec, now);
    bool to_come =
        rec->state == POLICY_PLAN_PENDING || (rec->state < POLICY_PLAN_DONE && !rec->acts);
    char text[POLICY_PLAN_TEXT_BYTES];
    policy_plan_fmt(text, "its approval is void: the forecast of %s has changed", rec->name);
    if (rec->agreed && !holds && to_come)
        revoke_approvals(t, i, (int)approve, text);
    rec->agreed_risk = holds && rec->agreed_risk < now->risk ? rec->agreed_risk : now->risk;
    rec->agreed_epoch = now->epoch;
    rec->agreed = true;
}

/* One person may have a certificate for "alice" and log in as "alice@example.com". Two addresses
 * with different domains are two people. */
static bool is_same_person(const char *a, const char *b)
{
    size_t len = strcspn(a, "@");
    if (strchr(a, '@') && strchr(b, '@'))
        return strcasecmp(a, b) == 0;
    return len == strcspn(b, "@") && strncasecmp(a, b, len) == 0;
}

int policy_plan_approve(struct policy_plan_turn *t, unsigned step, const char *by,
                        const struct policy_plan_forecast *forecasts,
                        char effect[POLICY_PLAN_TEXT_BYTES], struct gtm_error *err)
{
    struct policy_step_record *rec = &t->run->steps[step];
    const struct policy_plan_step *conf = &t->plan->steps[step];
    bool is_second = rec->first[0] && plan__waited_ms(t, rec->first_ms) <= conf->time_ms;
    if (strcmp(t->world.hash, t->run->hash) != 0)
        return gtm_error_set(err, GTM_ESTATE,
                             "the plan was changed since this run began with version %s: put that "
                             "back, or abort the run and begin another",
                             t->run->hash);
    for (unsigned i = 0; i < t->plan->count; i++)
        if (policy_plan_depends(t->plan, i, step) &&
            is_approval_void(&t->run->steps[i], &forecasts[i]))
            is_second = false;
    if (is_second && is_same_person(rec->first, by))
        return gtm_error_set(err, GTM_ESTATE, "%s has approved it: it needs a second person",
                             rec->first);
    for (unsigned i = 0; i < t->plan->count && !is_second; i++)
        if (policy_plan_depends(t->plan, i, step))
            record_approval(t, i, step, &forecasts[i]);
    if (conf->people > 1 && !is_second) {
        snprintf(rec->first, sizeof(rec->first), "%s", by);
        rec->first_ms = t->world.now_ms;
        policy_plan_fmt(rec->text, "%s has approved it; it waits for a second person", by);
        policy_plan_fmt(effect, "the first of two approvals of step %s", rec->name);
        t->changed = true;
        return GTM_OK;
    }
    policy_plan_fmt(rec->text, "approved by %s%s%s", is_second ? rec->first : "",
                    is_second ? " and " : "", by);
    policy_plan_fmt(effect, "the steps after %s begin", rec->name);
    plan__enter(t, step, POLICY_PLAN_DONE, NULL);
    return GTM_OK;
}
