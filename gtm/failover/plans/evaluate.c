/* SPDX-License-Identifier: Apache-2.0
 *
 * What a plan would meet now. Each step is checked against the present state, not against what the
 * steps before it would leave. Nothing is changed, and no hook is called.
 */
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define CASES_MAX 64

static bool follows_capacity_step(const struct plans__run *r, unsigned i)
{
    const struct policy_plan_step *step = &r->plan.steps[i];
    for (unsigned b = 0; b < r->plan.count; b++)
        if (r->plan.steps[b].kind == POLICY_PLAN_CAPACITY &&
            (b == i || policy_plan_depends(&r->plan, i, b)) &&
            strcmp(r->plan.steps[b].region, step->region) == 0)
            return true;
    return false;
}

void plans__forecast(void *run, unsigned i, struct policy_plan_forecast *ret)
{
    struct plans__run *r = run;
    const struct policy_plan_step *step = &r->plan.steps[i];
    const struct plans__kind *kind = plans__kind_of(step->kind);
    char time[32];
    *ret = (struct policy_plan_forecast){0};
    if (step->unset) {
        ret->rating = POLICY_PLAN_UNKNOWN;
        policy_plan_fmt(ret->text, "it needs a value for %s", step->unset);
    } else if (kind) {
        kind->forecast(r, i, ret);
    } else if (policy_plan_is_hook(step)) {
        plans__hook_forecast(r, i, ret);
    } else if (step->kind == POLICY_PLAN_WAIT) {
        ret->ms = step->time_ms;
        policy_plan_fmt(ret->text, "waits %s", gtm_duration_format(step->time_ms, time));
    } else {
        const char *text = gtm_json_str(step->body, "text", "");
        policy_plan_fmt(ret->text, "waits for %s%s%s", step->people > 1 ? "two people" : "a person",
                        text[0] ? ": " : "", text);
    }
    if (ret->can_scale_up && follows_capacity_step(r, i)) {
        ret->rating = POLICY_PLAN_WARNED;
        policy_plan_fmt(ret->text, "waits for scaling targets; %s", ret->text);
    }
    if (r->record.steps[i].usual_ms > ret->ms)
        ret->ms = r->record.steps[i].usual_ms;
}

void plans__forecast_all(struct plans__run *r)
{
    for (unsigned i = 0; i < r->plan.count; i++)
        plans__forecast(r, i, &r->forecasts[i]);
}

static const char *rollback_text(const struct policy_plan_step *step)
{
    static const char *const own[POLICY_PLAN_KINDS] = {NULL, "released", "switchover",
                                                       "users return"};
    return !policy_plan_is_hook(step) ? own[step->kind] : step->undo ? "undo" : "none";
}

/* The forecast's text cannot say it: where a rule or a gate objects, it has only the objection. */
static const char *change_text(const struct policy_plan_step *step, char out[PLANS_TEXT_BYTES])
{
    char steps[POLICY_SHIFT_TEXT];
    if (step->unset)
        return NULL;
    if (step->kind == POLICY_PLAN_CAPACITY)
        policy_plan_fmt(out,
                        "raises the minimum replicas of scaling targets where the users of %s need "
                        "them, until 5 to 10 minutes after the run",
                        step->region);
    else if (step->kind == POLICY_PLAN_SHIFT)
        policy_plan_fmt(out, "moves %s %% of the users away from %s, in all pools",
                        policy_shift_print(&step->shift, steps), step->region);
    else if (step->kind == POLICY_PLAN_SWITCHOVER)
        policy_plan_fmt(out, "moves the writer of %s to %s, unless it is there; writes pause",
                        step->group, step->to);
    else if (policy_plan_is_hook(step))
        policy_plan_fmt(out, "whatever its hook does%s",
                        step->undo ? "" : "; an abort does not undo that");
    else
        return NULL;
    return out;
}

static void add_step(const struct plans__run *r, unsigned i, struct gtm_json *list)
{
    static const char *const ratings[] = {"ok", "warned", "unknown", "blocked"};
    const struct policy_plan_step *step = &r->plan.steps[i];
    const struct policy_plan_forecast *f = &r->forecasts[i];
    const struct gtm_json *after = gtm_json_get(step->item, "after");
    struct gtm_json *one = gtm_json_append_object(list);
    char change[PLANS_TEXT_BYTES];
    gtm_json_add_str(one, "name", step->name);
    gtm_json_add_str(one, "kind", policy_plan_kind_words[step->kind]);
    gtm_json_add(one, "after", after ? gtm_json_copy(after) : gtm_json_array());
    gtm_json_add_str(one, "state", ratings[f->rating]);
    gtm_json_add_str(one, "text", f->text);
    gtm_json_add_text(one, "region", step->region);
    gtm_json_add_str(one, "room", f->can_scale_up ? "comes" : f->no_capacity ? "lacks" : NULL);
    gtm_json_add_figure(one, "forecast_seconds", f->ms ? (double)f->ms / 1000 : -1);
    gtm_json_add_str(one, "changes", change_text(step, change));
    gtm_json_add_str(one, "way_back", rollback_text(step));
    gtm_json_add_str(one, "left_out", policy_plan_why_left_out(step, r->record.level));
}

struct gtm_json *plans__evaluation(const struct plans__run *r, int approve)
{
    static const char *const colours[] = {"green", "green", "unknown", "red"};
    struct gtm_json *item = gtm_json_object(), *steps = gtm_json_array();
    uint64_t ms[POLICY_PLAN_STEPS_MAX] = {0};
    char hash[POLICY_PLAN_HASH_BYTES], why[PLANS_TEXT_BYTES] = "";
    enum policy_plan_rating worst = POLICY_PLAN_WARNED;
    for (unsigned i = 0; i < r->plan.count; i++) {
        if (approve >= 0 && !policy_plan_depends(&r->plan, i, (unsigned)approve))
            continue;
        add_step(r, i, steps);
        ms[i] = r->forecasts[i].ms;
        if (r->forecasts[i].rating <= worst)
            continue;
        worst = r->forecasts[i].rating;
        policy_plan_fmt(why, "%s: %s", r->plan.steps[i].name, r->forecasts[i].text);
    }
    gtm_json_add_str(item, "plan", r->plan.name);
    gtm_json_add_str(item, "version", r->plan.hash);
    gtm_json_add(item, "with", gtm_json_copy(r->plan.with));
    gtm_json_add_str(item, "step", approve < 0 ? NULL : r->plan.steps[approve].name);
    gtm_json_add_str(item, "state", colours[worst]);
    gtm_json_add_text(item, "why", why);
    gtm_json_add_num(item, "forecast_seconds", (double)policy_plan_longest_ms(&r->plan, ms) / 1000);
    gtm_json_add(item, "steps", steps);
    if (policy_plan_preview_hash(&r->plan, r->forecasts, approve, hash)) {
        gtm_json_add_str(item, "plan_hash", hash);
        return item;
    }
    gtm_json_free(item);
    return NULL;
}

int gtm_plans_evaluate(struct gtm_plans *plans, const struct gtm_plan_start *start,
                       struct gtm_json **ret, struct gtm_error *err)
{
    struct plans__run *r = plans__run_new(plans);
    int rc = r ? plans__prepare(r, start, err) : GTM_ENOMEM;
    *ret = NULL;
    rc = rc ? rc : policy_plan_check_with(r->plan.item, start->with, false, err);
    if (!rc) {
        plans__forecast_all(r);
        *ret = plans__evaluation(r, -1);
        rc = *ret ? GTM_OK : GTM_ENOMEM;
    }
    plans__run_free(r);
    return rc == GTM_ENOMEM ? gtm_error_set(err, rc, "out of memory") : rc;
}

/* --- with which values --- */

void plans__with_text(const struct gtm_json *with, char out[PLANS_TEXT_BYTES])
{
    out[0] = '\0';
    EACH_ITEM(w, with)
        policy_plan_fmt(out, "%s%s%s=%s", out, out[0] ? " " : "", gtm_json_key(w),
                        gtm_json_as_str(w) ? gtm_json_as_str(w) : "");
}

struct gtm_json *gtm_plans_values(const struct gtm_json *plan, const struct gtm_json *with,
                                  const char *region)
{
    struct gtm_json *values = gtm_json_object();
    EACH_ITEM(p, gtm_json_get(plan, "parameters")) {
        const char *name = gtm_json_as_str(p), *value = gtm_json_str(with, name, NULL);
        if (value && region[0] &&
            (strcmp(name, "region") == 0 || strcmp(value, GTM_DRILL_NEXT) == 0))
            value = region;
        if (value)
            gtm_json_add_str(values, name, value);
    }
    return values;
}

static void add_case(struct gtm_json *cases, struct gtm_json *with)
{
    char text[PLANS_TEXT_BYTES], other[PLANS_TEXT_BYTES];
    bool known = gtm_json_count(cases) >= CASES_MAX;
    plans__with_text(with, text);
    for (const struct gtm_json *c = gtm_json_first(cases); c && !known; c = gtm_json_next(c)) {
        plans__with_text(c, other);
        known = strcmp(text, other) == 0;
    }
    if (known)
        gtm_json_free(with);
    else
        gtm_json_append(cases, with);
}

size_t gtm_plans_count_endpoints(const struct gtm_intent *intent, int region)
{
    size_t count = 0;
    for (const struct gtm_pool *p = intent->pools; p < intent->pools + intent->pools_count; p++)
        for (size_t e = 0; e < p->endpoints_count; e++)
            count += (int)p->endpoints[e].region == region;
    return count;
}

struct gtm_json *plans__value_sets(const struct gtm_intent *intent, const struct gtm_json *plan)
{
    struct gtm_json *cases = gtm_json_array();
    const char *name = gtm_json_str(plan, "name", "");
    EACH_ITEM(e, gtm_json_get(plan, "evaluate"))
        add_case(cases, gtm_plans_values(plan, e, ""));
    EACH_ITEM(d, gtm_intent_section(intent, "drills")) {
        const struct gtm_json *with = gtm_json_get(d, "with");
        if (!gtm_json_is(d, "plan", name))
            continue;
        bool all = strcmp(gtm_json_str(with, "region", gtm_plans_region(intent, name, with)),
                          GTM_DRILL_NEXT) == 0;
        if (!all)
            add_case(cases, gtm_plans_values(plan, with, ""));
        for (size_t r = 0; all && r < intent->regions_count; r++)
            if (gtm_plans_count_endpoints(intent, (int)r))
                add_case(cases, gtm_plans_values(plan, with, intent->regions[r].name));
    }
    if (!gtm_json_first(cases))
        gtm_json_append_object(cases);
    return cases;
}

int gtm_plans_evaluate_all(struct gtm_plans *plans, const char *plan, struct gtm_json **ret_list,
                           struct gtm_error *err)
{
    const struct gtm_intent *intent = plans->host->now->intent;
    struct gtm_json *cases = plans__value_sets(intent, policy_plan_find(intent, plan));
    struct gtm_plan_start start = {.plan = plan, .level = POLICY_PLAN_FOR_REAL};
    int rc = gtm_json_first(cases) ? GTM_OK : gtm_error_nomem(err);
    *ret_list = gtm_json_array();
    for (start.with = gtm_json_first(cases); start.with && !rc;
         start.with = gtm_json_next(start.with)) {
        struct gtm_json *one;
        rc = gtm_plans_evaluate(plans, &start, &one, err);
        if (!rc)
            gtm_json_append(*ret_list, one);
    }
    gtm_json_free(cases);
    if (rc) {
        gtm_json_free(*ret_list);
        *ret_list = NULL;
    }
    return rc;
}

const char *gtm_plans_region(const struct gtm_intent *intent, const char *plan,
                             const struct gtm_json *with)
{
    const struct gtm_json *s =
        gtm_json_first(gtm_json_get(policy_plan_find(intent, plan), "steps"));
    while (s && !gtm_json_get(s, "shift"))
        s = gtm_json_next(s);
    return policy_plan_value(with, gtm_json_str(gtm_json_get(s, "shift"), "from", ""));
}
