/* SPDX-License-Identifier: Apache-2.0
 *
 * Records and reports of roll-outs as JSON. See rollout.h. Unknown members are ignored.
 */
#include "policies/config/rollout.h"

#include <stdio.h>

#define COUNT_MAX (INT64_C(1) << 52) /* sums of them do not wrap */

const char *const policy_rollout_state_words[POLICY_ROLLOUT_STATES] = {"asking", "node", "region",
                                                                       "passed", "taken_back"};
const char *const policy_rollout_miss_words[POLICY_ROLLOUT_MISSES] = {"servfail", "refused",
                                                                      "nxdomain", "empty"};

#define READ_TEXT(out, json, key) snprintf(out, sizeof(out), "%s", gtm_json_str(json, key, ""))

static int64_t read_count(const struct gtm_json *json, const char *key, int64_t most)
{
    int64_t n = gtm_json_i64(json, key, 0);
    return n < 0 ? 0 : n > most ? most : n;
}

/* POLICY_ROLLOUT_STATES: none. */
static enum policy_rollout_state read_state(const struct gtm_json *json, const char *key)
{
    enum policy_rollout_state state = POLICY_ROLLOUT_ASKING;
    while (state < POLICY_ROLLOUT_STATES &&
           !gtm_json_is(json, key, policy_rollout_state_words[state]))
        state++;
    return state;
}

static char *finish(struct gtm_json *json)
{
    return gtm_json_take(json);
}

/* --- the record --- */

char *policy_rollout_print(const struct policy_rollout *rollout)
{
    const struct policy_rollout *r = rollout;
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", 1);
    gtm_json_add_i64(json, "rev", r->rev);
    gtm_json_add_i64(json, "base", r->base_rev);
    gtm_json_add_str(json, "sha256", r->sha256);
    gtm_json_add_str(json, "state", policy_rollout_state_words[r->state]);
    gtm_json_add_bool(json, "by_node", r->conf.node);
    gtm_json_add_bool(json, "by_region", r->conf.region);
    gtm_json_add_i64(json, "wait_ms", r->conf.wait_ms);
    gtm_json_add_i64(json, "judged", r->judged);
    gtm_json_add_i64(json, "groups", r->has_marks ? 3 : 0); /* for level 3 */
    gtm_json_add_i64(json, "begun", r->has_marks);
    gtm_json_add_i64(json, "began", r->began_ms);
    gtm_json_add_i64(json, "moved", r->moved_ms);
    gtm_json_add_str(json, "who", r->who);
    gtm_json_add_str(json, "origin", r->origin);
    gtm_json_add_str(json, "region", r->region);
    struct gtm_json *parts = gtm_json_add_array(json, "parts");
    for (size_t i = 0; i < r->parts_count; i++) {
        struct gtm_json *one = gtm_json_append_object(parts);
        gtm_json_add_str(one, "node", r->parts[i].node);
        gtm_json_add_i64(one, "started", r->parts[i].started_ms);
        gtm_json_add_str(one, "from", policy_rollout_state_words[r->parts[i].from]);
    }
    struct gtm_json *found = gtm_json_add_object(json, "found");
    for (unsigned step = POLICY_ROLLOUT_NODE; step < POLICY_ROLLOUT_PASSED; step++)
        gtm_json_add_str(found, policy_rollout_state_words[step], r->found[step]);
    gtm_json_add_bool(json, "proved", r->proved);
    gtm_json_add_bool(json, "ordered", r->ordered);
    gtm_json_add_bool(json, "untried", r->untried);
    gtm_json_add_str(json, "why", r->why);
    gtm_json_add_str(json, "failed_on", r->failed_on);
    return finish(json);
}

static bool read_parts(struct policy_rollout *r, const struct gtm_json *parts)
{
    EACH_ITEM(one, parts) {
        if (r->parts_count == POLICY_ROLLOUT_PARTS_MAX)
            return false;
        struct policy_rollout_part *part = &r->parts[r->parts_count++];
        READ_TEXT(part->node, one, "node");
        part->started_ms = read_count(one, "started", COUNT_MAX);
        part->from = read_state(one, "from");
        if (part->from == POLICY_ROLLOUT_ASKING || part->from > POLICY_ROLLOUT_PASSED)
            return false;
    }
    return true;
}

bool policy_rollout_parse(const char *text, size_t len, struct policy_rollout *ret)
{
    struct gtm_json *json = gtm_json_parse(text, len, NULL);
    *ret = (struct policy_rollout){
        .rev = read_count(json, "rev", COUNT_MAX),
        .base_rev = read_count(json, "base", COUNT_MAX),
        .state = read_state(json, "state"),
        .conf = {gtm_json_bool(json, "by_node", true), gtm_json_bool(json, "by_region", true),
                 (unsigned)read_count(json, "wait_ms", GTM_ROLLOUT_WAIT_MAX_MS)},
        .judged = (unsigned)read_count(json, "judged", POLICY_ROLLOUT_MISSES),
        .has_marks = read_count(json, "begun", COUNT_MAX) > 0,
        .began_ms = read_count(json, "began", COUNT_MAX),
        .moved_ms = read_count(json, "moved", COUNT_MAX),
        .proved = gtm_json_bool(json, "proved", false),
        .ordered = gtm_json_bool(json, "ordered", false),
        .untried = gtm_json_bool(json, "untried", false)};
    READ_TEXT(ret->sha256, json, "sha256");
    READ_TEXT(ret->who, json, "who");
    READ_TEXT(ret->origin, json, "origin");
    READ_TEXT(ret->region, json, "region");
    READ_TEXT(ret->why, json, "why");
    READ_TEXT(ret->failed_on, json, "failed_on");
    for (unsigned step = POLICY_ROLLOUT_NODE; step < POLICY_ROLLOUT_PASSED; step++)
        READ_TEXT(ret->found[step], gtm_json_get(json, "found"), policy_rollout_state_words[step]);
    bool ok = gtm_json_i64(json, "v", 0) == 1 && ret->rev > ret->base_rev &&
              ret->state < POLICY_ROLLOUT_STATES && gtm_sha256_ok(ret->sha256) &&
              ret->conf.wait_ms >= GTM_ROLLOUT_WAIT_MIN_MS &&
              read_parts(ret, gtm_json_get(json, "parts"));
    gtm_json_free(json);
    if (!ok)
        *ret = (struct policy_rollout){0};
    return ok;
}

/* --- for the API --- */

static void add_step(struct gtm_json *steps, const struct policy_rollout *r,
                     enum policy_rollout_state step)
{
    bool adds = false;
    for (size_t i = 0; i < r->parts_count; i++)
        adds = adds || r->parts[i].from == step;
    if (!adds)
        return;
    struct gtm_json *one = gtm_json_append_object(steps);
    gtm_json_add_str(one, "step", policy_rollout_state_words[step]);
    gtm_json_add_str(one, "region", r->region);
    struct gtm_json *nodes = gtm_json_add_array(one, "nodes");
    for (size_t i = 0; i < r->parts_count; i++)
        if (r->parts[i].from <= step)
            gtm_json_append_str(nodes, r->parts[i].node);
    gtm_json_add_text(one, "found", r->found[step]);
}

struct gtm_json *policy_rollout_json(const struct policy_rollout *rollout)
{
    const struct policy_rollout *r = rollout;
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "rev", r->rev);
    gtm_json_add_i64(json, "base_rev", r->base_rev);
    gtm_json_add_str(json, "state", policy_rollout_state_words[r->state]);
    gtm_json_add_str(json, "who", r->who);
    gtm_json_add_time(json, "began", r->began_ms);
    gtm_json_add_time(json, "since", r->moved_ms);
    gtm_json_add_num(json, "wait_seconds", r->conf.wait_ms / 1000.0);
    struct gtm_json *steps = gtm_json_add_array(json, "steps");
    add_step(steps, r, POLICY_ROLLOUT_NODE);
    add_step(steps, r, POLICY_ROLLOUT_REGION);
    gtm_json_add_bool(json, "proved", r->proved);
    gtm_json_add_text(json, "why", r->why);
    return json;
}

/* --- reports --- */

static void add_sample(struct gtm_json *json, const struct policy_rollout_sample *sample)
{
    gtm_json_add_i64(json, "answers", (int64_t)sample->answers);
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        gtm_json_add_i64(json, policy_rollout_miss_words[m], (int64_t)sample->misses[m]);
    gtm_json_add_i64(json, "latency_us", sample->latency_us);
    gtm_json_add_i64(json, "bursts", sample->bursts);
}

static struct policy_rollout_sample read_sample(const struct gtm_json *json)
{
    struct policy_rollout_sample sample = {
        .answers = (uint64_t)read_count(json, "answers", COUNT_MAX),
        .latency_us = (uint32_t)read_count(json, "latency_us", UINT32_MAX),
        .bursts = (uint32_t)read_count(json, "bursts", UINT32_MAX)};
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        sample.misses[m] = (uint64_t)read_count(json, policy_rollout_miss_words[m], COUNT_MAX);
    return sample;
}

char *policy_rollout_report_print(const struct policy_rollout_report *report)
{
    struct gtm_json *json = gtm_json_object();
    gtm_json_add_i64(json, "v", 1);
    gtm_json_add_str(json, "sha256", report->sha256);
    gtm_json_add_i64(json, "started", report->started_ms);
    gtm_json_add_str(json, "step", policy_rollout_state_words[report->step]);
    gtm_json_add_i64(json, "served_ms", (int64_t)report->served_ms);
    add_sample(gtm_json_add_object(json, "before"), &report->before);
    add_sample(gtm_json_add_object(json, "since"), &report->since);
    struct gtm_json *worst = gtm_json_add_object(json, "worst_permille");
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        gtm_json_add_i64(worst, policy_rollout_miss_words[m], report->worst_permille[m]);
    /* Level 3 reverts a revision for any "refusal". */
    gtm_json_add_str(json, report->own_fault ? "fault" : "refusal", report->refusal);
    return finish(json);
}

bool policy_rollout_report_parse(const char *text, size_t len, struct policy_rollout_report *ret)
{
    struct gtm_json *json = gtm_json_parse(text, len, NULL);
    *ret = (struct policy_rollout_report){.started_ms = read_count(json, "started", COUNT_MAX),
                                          .step = read_state(json, "step"),
                                          .served_ms =
                                              (uint64_t)read_count(json, "served_ms", COUNT_MAX),
                                          .before = read_sample(gtm_json_get(json, "before")),
                                          .since = read_sample(gtm_json_get(json, "since"))};
    READ_TEXT(ret->sha256, json, "sha256");
    for (unsigned m = 0; m < POLICY_ROLLOUT_MISSES; m++)
        ret->worst_permille[m] = (unsigned)read_count(gtm_json_get(json, "worst_permille"),
                                                      policy_rollout_miss_words[m], 1000);
    ret->own_fault = gtm_json_get(json, "fault") != NULL;
    READ_TEXT(ret->refusal, json, ret->own_fault ? "fault" : "refusal");
    bool ok = gtm_json_i64(json, "v", 0) == 1 && ret->step < POLICY_ROLLOUT_STATES;
    gtm_json_free(json);
    if (!ok)
        *ret = (struct policy_rollout_report){0};
    return ok;
}
