/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a run as a document. See plan_run.h.
 */
#include "gtm/model/codec.h"
#include "policies/failover/plan_run.h"

#include <string.h>

const char *const policy_plan_state_words[POLICY_PLAN_STATES] = {
    "pending", "running", "asks",  "stands", "done",  "left_out",
    "skipped", "undoing", "stuck", "undone", "stays", "cancelled"};
static const char *const phase_words[POLICY_PLAN_PHASES] = {"looks", "calls", "checks", "rests"};
static const char *const answer_words[POLICY_PLAN_ANSWERS] = {"silent", "yes", "no", "unsure",
                                                              "not_sent"};
static const char *const pace_words[] = {"usual", "slow", "too_slow"};
static const char *const level_words[GTM_DRILL_LEVELS + 1] = {
    "evaluate", "dry_run", "isolated", "restore", "drain", "switchover", "fault", "real"};

#define AT(member, kind) GTM_CODEC(policy_step_record, member, gtm_codec_##kind)
static const struct gtm_codec_field step_fields[] = {
    {AT(name, name), .required = true},
    {GTM_CODEC_WORD(policy_step_record, kind, policy_plan_kind_words), .required = true},
    {GTM_CODEC_WORD(policy_step_record, state, policy_plan_state_words), .required = true},
    {AT(began_ms, time)},
    {AT(ended_ms, time)},
    {AT(since_ms, time)},
    {AT(usual_ms, number)},
    {GTM_CODEC_WORD(policy_step_record, pace, pace_words)},
    {AT(through, bool)},
    {AT(given_up, bool)},
    {AT(troubled, bool)},
    {AT(serial, number)},
    {AT(acts, number)},
    {AT(text, text)},
    {GTM_CODEC_WORD(policy_step_record, phase, phase_words)},
    {GTM_CODEC_WORD(policy_step_record, answer, answer_words)},
    {AT(tries, number)},
    {AT(caller, number)},
    {AT(before, name)},
    {AT(child, name)},
    {AT(child_back, name)},
    {AT(percent, number)},
    {AT(epoch, number)},
    {AT(percent_ms, time)},
    {AT(lag_ms, number)},
    {AT(max_lag_ms, number)},
    {AT(first, text)},
    {AT(first_ms, time)},
    {AT(agreed, bool)},
    {AT(agreed_epoch, number)},
    {AT(agreed_risk, number)},
    {0},
};
static const struct gtm_codec_field run_fields[] = {
    {GTM_CODEC(policy_plan_run, plan, gtm_codec_name), .required = true},
    {GTM_CODEC(policy_plan_run, hash, gtm_codec_name), .required = true},
    {GTM_CODEC(policy_plan_run, rules, gtm_codec_text)},
    {GTM_CODEC_WORD(policy_plan_run, level, level_words), .required = true},
    {GTM_CODEC(policy_plan_run, back, gtm_codec_bool)},
    {GTM_CODEC(policy_plan_run, yields, gtm_codec_bool)},
    {GTM_CODEC(policy_plan_run, held, gtm_codec_bool)},
    {GTM_CODEC(policy_plan_run, why, gtm_codec_text)},
    {GTM_CODEC_LIST(policy_plan_run, steps, count, step_fields), .required = true},
    {0},
};

char *policy_plan_run_print(const struct policy_plan_run *run)
{
    return gtm_codec_print(run_fields, run, NULL);
}

int policy_plan_run_parse(const char *text, size_t len, struct policy_plan_run *ret,
                          struct gtm_error *err)
{
    memset(ret, 0, sizeof(*ret));
    return gtm_codec_parse(run_fields, text, len, ret, NULL, err);
}
