/* SPDX-License-Identifier: Apache-2.0
 *
 * Reading a plan. See plan.h.
 */
#include "policies/failover/plan.h"

#include "gtm/base/mem.h"
#include "gtm/base/sha.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/schema/suggest.h"

#include <stdio.h>
#include <string.h>

#define MINUTE_MS   UINT64_C(60000)
#define PAUSE_MS    30000u
#define VALUE_BYTES 200u

const char *const policy_plan_kind_words[POLICY_PLAN_KINDS] = {
    "verify", "capacity", "switchover", "shift", "wait", "approve", "http", "exec"};

const struct gtm_json *policy_plan_find(const struct gtm_intent *intent, const char *name)
{
    const struct gtm_json *item = gtm_json_first(gtm_intent_section(intent, "plans"));
    while (item && !gtm_json_is(item, "name", name))
        item = gtm_json_next(item);
    return item;
}

bool policy_plan_hash(const struct gtm_json *item, char out[POLICY_PLAN_HASH_BYTES])
{
    char hex[GTM_SHA256_HEX_BYTES] = "", *text = gtm_json_print(item, false);
    bool made = text && gtm_sha256_hex(text, strlen(text), hex);
    gtm_free(text);
    snprintf(out, POLICY_PLAN_HASH_BYTES, "%.*s", POLICY_PLAN_HASH_BYTES - 1, hex);
    return made;
}

/* --- parameters --- */

const char *policy_plan_value(const struct gtm_json *with, const char *text)
{
    return !text ? "" : text[0] == '$' ? gtm_json_str(with, text + 1, "") : text;
}

/* The depth is bounded by GTM_JSON_MAX_DEPTH. */
static const char *first_unset(const struct gtm_json *value, const struct gtm_json *with)
{
    const char *text = gtm_json_as_str(value), *unset = NULL;
    if (text && text[0] == '$' && !gtm_json_str(with, text + 1, NULL))
        return text + 1;
    for (const struct gtm_json *v = gtm_json_first(value); v && !unset; v = gtm_json_next(v))
        unset = first_unset(v, with);
    return unset;
}

/* It becomes an argument of programs, which must not take it for an option. */
static bool is_plain_value(const char *value)
{
    size_t len = value ? strlen(value) : 0;
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)value[i] < ' ' || value[i] == 0x7f)
            return false;
    return len && len <= VALUE_BYTES && value[0] != '-';
}

int policy_plan_check_with(const struct gtm_json *item, const struct gtm_json *with, bool all,
                           struct gtm_error *err)
{
    const struct gtm_json *first = gtm_json_first(gtm_json_get(item, "parameters")), *p;
    const char *plan = gtm_json_str(item, "name", "");
    if (gtm_json_type(with) != GTM_JSON_NULL && gtm_json_type(with) != GTM_JSON_OBJECT)
        return gtm_error_set(err, GTM_EINVAL, "with must be an object of names and texts");
    EACH_ITEM(w, with) {
        const char *name = gtm_json_key(w), *best = NULL;
        unsigned distance = 0;
        for (p = first; p && strcmp(gtm_json_as_str(p), name) != 0; p = gtm_json_next(p))
            gtm_suggest_try(name, gtm_json_as_str(p), &best, &distance);
        if (!p)
            return gtm_error_set(err, GTM_EINVAL, "plan %s has no parameter '%.64s'%s%s%s", plan,
                                 name, best ? " (did you mean '" : ": gtmctl plan show ",
                                 best ? best : plan, best ? "'?)" : "");
        if (!is_plain_value(gtm_json_as_str(w)))
            return gtm_error_set(err, GTM_EINVAL,
                                 "the value of %s must be one line of 1 to %u bytes that does not "
                                 "begin with '-'",
                                 name, VALUE_BYTES);
    }
    for (p = all ? first : NULL; p; p = gtm_json_next(p))
        if (!gtm_json_get(with, gtm_json_as_str(p)))
            return gtm_error_set(err, GTM_EINVAL, "plan %s needs a value: add %s=VALUE", plan,
                                 gtm_json_as_str(p));
    return GTM_OK;
}

/* --- steps --- */

uint64_t policy_duration_ms(const struct gtm_json *object, const char *key, uint64_t fallback_ms)
{
    uint64_t ms;
    return gtm_duration_parse(gtm_json_str(object, key, ""), &ms) ? fallback_ms : ms;
}

static void read_shift(const struct gtm_json *body, struct policy_shift *ret)
{
    const struct gtm_json *s = gtm_json_first(gtm_json_get(body, "steps"));
    *ret = (struct policy_shift){.steps = {10, 50, 100}, .count = s ? 0 : 3};
    /* A shift's override is examined once a second. */
    ret->pause_ms = policy_duration_ms(body, "pause", PAUSE_MS);
    ret->pause_ms = ret->pause_ms < 1000 ? 1000 : ret->pause_ms;
    for (int64_t last = 0; s; s = gtm_json_next(s)) {
        int64_t percent = gtm_json_as_i64(s, 0);
        if (percent <= last || percent > 100 || ret->count == POLICY_SHIFT_STEPS) {
            ret->count = 0;
            return;
        }
        ret->steps[ret->count++] = (uint8_t)percent;
        last = percent;
    }
}

static void read_body(const struct gtm_json *with, struct policy_plan_step *step)
{
    static const uint64_t timeouts_ms[POLICY_PLAN_KINDS] = {
        MINUTE_MS, 15 * MINUTE_MS, 5 * MINUTE_MS, 5 * MINUTE_MS, 0, 0, 30000, 30000};
    const struct gtm_json *body = step->body;
    const char *class = gtm_json_str(step->item, "class", "query");
    uint64_t timeout_ms = timeouts_ms[step->kind];
    step->region = policy_plan_value(
        with, gtm_json_str(body, step->kind == POLICY_PLAN_SHIFT ? "from" : "reserve_for", ""));
    step->to = policy_plan_value(with, gtm_json_str(body, "to", ""));
    step->group = policy_plan_value(with, gtm_json_str(body, "group", ""));
    if (policy_plan_is_hook(step)) {
        step->look = gtm_json_get(step->item, "look");
        step->undo = gtm_json_get(step->item, "undo");
    }
    step->class = strcmp(class, "safe") == 0                  ? POLICY_PLAN_SAFE
                  : strcmp(class, "query") == 0 && step->look ? POLICY_PLAN_QUERY
                                                              : POLICY_PLAN_ONCE;
    if (step->kind == POLICY_PLAN_SHIFT) {
        read_shift(body, &step->shift);
        step->time_ms = step->shift.count ? (step->shift.count - 1) * step->shift.pause_ms : 0;
        timeout_ms += step->time_ms;
    } else if (step->kind == POLICY_PLAN_WAIT) {
        step->time_ms = policy_duration_ms(step->item, "wait", 0);
    } else if (step->kind == POLICY_PLAN_APPROVE) {
        step->time_ms = policy_duration_ms(body, "valid", 15 * MINUTE_MS);
        step->people = gtm_json_i64(body, "people", 1) > 1 ? 2 : 1;
    } else if (step->kind == POLICY_PLAN_VERIFY) {
        step->time_ms = policy_duration_ms(body, "max_lag", UINT64_MAX);
        step->signal = gtm_json_str(body, "signal", NULL);
    }
    step->timeout_ms = policy_duration_ms(step->item, "timeout", timeout_ms);
}

int policy_plan_index(const struct policy_plan *plan, const char *step)
{
    for (unsigned i = 0; step && i < plan->count; i++)
        if (strcmp(plan->steps[i].name, step) == 0)
            return (int)i;
    return -1;
}

/* Fills depends_on. Returns false if a step waits for an unknown one, or for itself. */
static bool read_dependencies(struct policy_plan *plan)
{
    for (unsigned i = 0; i < plan->count; i++) {
        EACH_ITEM(a, gtm_json_get(plan->steps[i].item, "after")) {
            int before = policy_plan_index(plan, gtm_json_as_str(a));
            if (before < 0)
                return false;
            plan->steps[i].depends_on[before / 8] |= (uint8_t)(1u << before % 8);
        }
    }
    for (unsigned via = 0; via < plan->count; via++)
        for (unsigned i = 0; i < plan->count; i++)
            for (unsigned b = 0; policy_plan_depends(plan, i, via) && b <= plan->count / 8; b++)
                plan->steps[i].depends_on[b] |= plan->steps[via].depends_on[b];
    for (unsigned i = 0; i < plan->count; i++)
        if (policy_plan_depends(plan, i, i))
            return false;
    return true;
}

int policy_plan_read(const struct gtm_json *item, const struct gtm_json *with,
                     struct policy_plan *ret, struct gtm_error *err)
{
    ret->item = item;
    ret->with = with;
    ret->name = gtm_json_str(item, "name", "");
    ret->count = 0;
    EACH_ITEM(s, gtm_json_get(item, "steps")) {
        int kind = 0;
        while (kind < POLICY_PLAN_KINDS && !gtm_json_get(s, policy_plan_kind_words[kind]))
            kind++;
        if (kind == POLICY_PLAN_KINDS || ret->count == POLICY_PLAN_STEPS_MAX)
            return gtm_error_set(err, GTM_EPARSE, "only a newer gtmd knows its step '%.64s'",
                                 gtm_json_str(s, "name", ""));
        struct policy_plan_step *step = &ret->steps[ret->count++];
        *step = (struct policy_plan_step){.item = s,
                                          .body = gtm_json_get(s, policy_plan_kind_words[kind]),
                                          .name = gtm_json_str(s, "name", ""),
                                          .unset = first_unset(s, with),
                                          .kind = (enum policy_plan_kind)kind};
        read_body(with, step);
    }
    if (!ret->count || !read_dependencies(ret))
        return gtm_error_set(err, GTM_EPARSE, "its steps have no order in which they can be done");
    return policy_plan_hash(item, ret->hash) ? GTM_OK : gtm_error_nomem(err);
}

const char *policy_plan_why_left_out(const struct policy_plan_step *step,
                                     enum gtm_drill_level level)
{
    if (level == POLICY_PLAN_FOR_REAL)
        return NULL;
    if (!gtm_drill_moves(level))
        return "this level touches nothing";
    if (step->kind == POLICY_PLAN_SWITCHOVER && level != GTM_DRILL_SWITCHOVER)
        return "writers move only at level switchover";
    if (policy_plan_is_hook(step) && !step->undo && step->class != POLICY_PLAN_SAFE)
        return "a drill calls only hooks that have an undo or are of class safe";
    return NULL;
}

uint64_t policy_plan_longest_ms(const struct policy_plan *plan, const uint64_t *step_ms)
{
    uint64_t ends_ms[POLICY_PLAN_STEPS_MAX] = {0}, longest_ms = 0;
    unsigned before[POLICY_PLAN_STEPS_MAX] = {0};
    for (unsigned i = 0; i < plan->count; i++)
        for (unsigned b = 0; b < plan->count; b++)
            before[i] += policy_plan_depends(plan, i, b);
    /* A step has more dependencies than any of its dependencies. */
    for (unsigned rank = 0; rank < plan->count; rank++) {
        for (unsigned i = 0; i < plan->count; i++) {
            if (before[i] != rank)
                continue;
            for (unsigned b = 0; b < plan->count; b++)
                if (policy_plan_depends(plan, i, b) && ends_ms[b] > ends_ms[i])
                    ends_ms[i] = ends_ms[b];
            ends_ms[i] += step_ms[i];
            longest_ms = ends_ms[i] > longest_ms ? ends_ms[i] : longest_ms;
        }
    }
    return longest_ms;
}
