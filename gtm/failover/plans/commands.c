/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands: beginning a run, unblocking it, and showing it. They work on any node; the
 * leader sees the commit, and continues the run. See plans.h.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"
#include "gtm/failover/plans/plans_int.h"

#include <stdio.h>
#include <string.h>

static const char *const verb_words[] = {"resume", "abort", "approve", "skip"};

static int check_store(const struct gtm_plans *plans, struct gtm_error *err)
{
    struct gtm_store_status status;
    gtm_store_status(plans->host->store, &status);
    if (!plans->opts.groups || status.ok)
        return GTM_OK;
    return gtm_error_set(err, GTM_EUNREACHABLE, "this node cannot reach etcd: ask another");
}

static int commit_error(int rc, struct gtm_error *err)
{
    return rc ? gtm_error_set(err, rc, "it cannot be stored: %s", gtm_err_text(rc)) : GTM_OK;
}

/* --- beginning --- */

static int check_may_begin(struct plans__run *r, const struct gtm_plan_start *start,
                           struct gtm_error *err)
{
    const struct gtm_host *host = r->plans->host;
    char id[GTM_OPERATION_ID_BYTES];
    snprintf(r->op.subject, sizeof(r->op.subject), GTM_PLAN_SUBJECT "%s%s", r->record.plan,
             start->drill ? "/drill" : "");
    if (gtm_journal_running(host->store, r->op.subject, id))
        return gtm_error_set(err, GTM_ESTATE, "plan %s runs already: gtmctl operation show %s",
                             r->record.plan, id);
    char *copy = gtm_json_print(r->copy, false);
    size_t len = copy ? strlen(copy) : 0;
    gtm_free(copy);
    if (len > GTM_STORE_VALUE_MAX)
        return gtm_error_set(err, GTM_ESTATE, "plan %s has %zu bytes, and a run keeps %u: split it",
                             r->record.plan, len, GTM_STORE_VALUE_MAX);
    return check_store(r->plans, err);
}

/* shown NULL: any. */
static int check_shown_hash(const struct gtm_json *evaluation, const char *shown,
                            struct gtm_error *err)
{
    const char *hash = gtm_json_str(evaluation, "plan_hash", "");
    if (!shown || strcmp(shown, hash) == 0)
        return GTM_OK;
    return gtm_error_set(err, GTM_EBLOCKED,
                         "the plan or its forecast has changed since %.16s was shown: look at it "
                         "again; it is %s now",
                         shown, hash);
}

/* The first rule plan_green that a real run does not override; NULL: none. */
static const char *strict_rule(const struct gtm_intent *intent, const struct gtm_plan_start *start)
{
    const struct gtm_rule *rule;
    for (size_t i = 0; !start->drill && (rule = gtm_intent_rule(intent, i)); i++)
        if (rule->kind == GTM_RULE_PLAN_GREEN && !gtm_rule_is_named(start->rules, rule->name))
            return rule->name;
    return NULL;
}

static int check_evaluation(const struct gtm_intent *intent, const struct gtm_json *evaluation,
                            const struct gtm_plan_start *start, bool dry_run, struct gtm_error *err)
{
    const char *hash = gtm_json_str(evaluation, "plan_hash", ""),
               *version = gtm_json_str(evaluation, "version", "");
    const char *why = gtm_json_str(evaluation, "why", ""), *rule = strict_rule(intent, start);
    bool green = gtm_json_is(evaluation, "state", "green");
    if (start->plan_hash && strcmp(start->plan_hash, version) != 0 &&
        check_shown_hash(evaluation, start->plan_hash, err))
        return GTM_EBLOCKED;
    if (!green && !start->force)
        return gtm_error_set(err, GTM_EBLOCKED, "plan %s is not green. %s", start->plan, why);
    if (!green && rule)
        return gtm_error_set(
            err, GTM_EBLOCKED,
            "rule %s: plan %s is not green, and --force needs --override-rule too. %s", rule,
            start->plan, why);
    if (rule && !start->plan_hash && !dry_run)
        return gtm_error_set(err, GTM_EBLOCKED,
                             "rule %s: name what was approved: --plan %s for this version, or "
                             "--plan %s with this forecast too",
                             rule, version, hash);
    return GTM_OK;
}

static int begin_run(struct plans__run *r, const struct gtm_plan_start *start,
                     gtm_store_done_fn *done, void *arg)
{
    struct gtm_operation *op = &r->op;
    char with[PLANS_TEXT_BYTES], why[2 * PLANS_TEXT_BYTES + 2];
    if (start->id)
        snprintf(op->id, sizeof(op->id), "%s", start->id);
    else
        gtm_operation_id(plans__wall_ms(r->plans), gtm_chance(), op->id);
    snprintf(op->parent, sizeof(op->parent), "%s", start->drill ? start->drill : "");
    snprintf(op->by, sizeof(op->by), "%s", start->by);
    policy_plan_fmt(op->reason, "%s", start->reason ? start->reason : "");
    plans__with_text(r->plan.with, with);
    bool rules = r->record.rules[0];
    policy_plan_fmt(op->with, "version %s%s%s%s%s%s%s", r->plan.hash,
                    start->force ? " [forced]" : "", rules ? " [rules overridden: " : "",
                    r->record.rules, rules ? "]" : "", with[0] ? " " : "", with);
    snprintf(why, sizeof(why), "%s%s%s", op->reason, op->reason[0] ? "; " : "", op->with);
    policy_plan_turn(&r->turn, op);
    const struct gtm_audit_entry entry = {
        .who = start->by, .role = start->role, .verb = "plan run", .why = why};
    return plans__commit(r, &entry, start, done, arg);
}

int gtm_plans_run(struct gtm_plans *plans, const struct gtm_plan_start *start,
                  struct gtm_json **ret, gtm_store_done_fn *done, void *arg, struct gtm_error *err)
{
    struct plans__run *r = plans__run_new(plans);
    struct gtm_json *evaluation = NULL;
    int rc = r ? plans__prepare(r, start, err) : GTM_ENOMEM;
    rc = rc ? rc : policy_plan_check_with(r->plan.item, start->with, true, err);
    rc = rc ? rc : check_may_begin(r, start, err);
    if (!rc) {
        plans__forecast_all(r);
        evaluation = plans__evaluation(r, -1);
        rc = evaluation ? check_evaluation(plans->host->now->intent, evaluation, start, !done, err)
                        : GTM_ENOMEM;
    }
    if (!rc && done)
        rc = commit_error(begin_run(r, start, done, arg), err);
    gtm_json_add_bool(evaluation, "dry_run", !done);
    gtm_json_add_str(evaluation, "operation", !rc && done ? r->op.id : NULL);
    if (ret)
        *ret = evaluation;
    else
        gtm_json_free(evaluation);
    plans__run_free(r);
    return rc == GTM_ENOMEM ? gtm_error_set(err, rc, "out of memory") : rc;
}

/* --- commands on a run --- */

static int approve_step(struct plans__run *r, const struct gtm_plan_command *cmd,
                        struct gtm_json *item, char effect[PLANS_TEXT_BYTES], struct gtm_error *err)
{
    int step = policy_plan_find_approval(&r->record, cmd->step);
    if (step < 0)
        return gtm_error_set(err, GTM_ESTATE, "%s%.64s waits for no approval",
                             cmd->step ? "its step " : "it", cmd->step ? cmd->step : "");
    plans__forecast_all(r);
    struct gtm_json *preview = plans__evaluation(r, step);
    if (!preview)
        return gtm_error_nomem(err);
    int rc = check_shown_hash(preview, cmd->plan_hash, err);
    gtm_json_add(item, "approval", preview);
    return rc ? GTM_ESTATE
              : policy_plan_approve(&r->turn, (unsigned)step, cmd->by, r->forecasts, effect, err);
}

static int apply_command(struct plans__run *r, const struct gtm_plan_command *cmd,
                         struct gtm_json *item, char effect[PLANS_TEXT_BYTES],
                         struct gtm_error *err)
{
    switch (cmd->verb) {
    case GTM_PLAN_RESUME:
        return policy_plan_resume(&r->turn, effect, err);
    case GTM_PLAN_ABORT:
        return policy_plan_abort(&r->turn, cmd->by, effect, err);
    case GTM_PLAN_SKIP:
        return policy_plan_skip(&r->turn, cmd->step, cmd->by, effect, err);
    default:
        return approve_step(r, cmd, item, effect, err);
    }
}

/* Ends the operation without a rollback. */
static int end_damaged_run(struct plans__run *r, struct gtm_audit_entry *entry,
                           gtm_store_done_fn *done, void *arg)
{
    r->op.state = GTM_OPERATION_ABORTED;
    r->op.ended_ms = entry->time_ms = plans__wall_ms(r->plans);
    policy_plan_fmt(r->op.why, "aborted by %s; its record was damaged, so nothing was undone",
                    entry->who);
    entry->node = r->plans->host->now->node->name;
    entry->subject = r->op.subject;
    return gtm_journal_commit(r->plans->host->store,
                              &(struct gtm_journal_write){&r->op, r->revision, entry, NULL, 0},
                              done, arg);
}

int gtm_plans_command(struct gtm_plans *plans, const struct gtm_plan_command *cmd,
                      struct gtm_json **ret, gtm_store_done_fn *done, void *arg,
                      struct gtm_error *err)
{
    struct plans__run *r = plans__run_new(plans);
    char effect[PLANS_TEXT_BYTES] = "the run ends, and nothing is undone", verb[32];
    char why[GTM_ORDER_REASON_BYTES + 2 * PLANS_TEXT_BYTES];
    *ret = NULL;
    if (!r)
        return gtm_error_nomem(err);
    struct gtm_json *item = gtm_json_object();
    int rc = check_store(plans, err);
    rc = rc ? rc : plans__read(r, cmd->id, err);
    bool damaged = rc == GTM_EPARSE && r->revision && cmd->verb == GTM_PLAN_ABORT;
    rc = damaged ? GTM_OK : rc ? rc : apply_command(r, cmd, item, effect, err);
    gtm_json_add_str(item, "operation", cmd->id);
    gtm_json_add_str(item, "subject", r->op.subject);
    gtm_json_add_str(item, "step", gtm_operation_step(&r->op));
    gtm_json_add_str(item, "verb", verb_words[cmd->verb]);
    gtm_json_add_bool(item, "dry_run", !done);
    gtm_json_add_str(item, "cost", effect);
    const char *hash = gtm_json_str(gtm_json_get(item, "approval"), "plan_hash", NULL);
    bool reason = cmd->reason && cmd->reason[0];
    snprintf(verb, sizeof(verb), "%s %s", cmd->verb > GTM_PLAN_ABORT ? "plan" : "operation",
             verb_words[cmd->verb]);
    snprintf(why, sizeof(why), "%.511s%s%s%s%s", reason ? cmd->reason : "", reason ? "; " : "",
             effect, hash ? "; plan " : "", hash ? hash : "");
    struct gtm_audit_entry entry = {.who = cmd->by, .role = cmd->role, .verb = verb, .why = why};
    if (!rc && done && !damaged)
        policy_plan_turn(&r->turn, &r->op);
    if (!rc && done)
        rc = commit_error(damaged ? end_damaged_run(r, &entry, done, arg)
                                  : plans__commit(r, &entry, NULL, done, arg),
                          err);
    plans__run_free(r);
    if (rc)
        gtm_json_free(item);
    else
        *ret = item;
    return rc;
}

/* --- showing a run --- */

static void add_step(struct gtm_json *list, const struct policy_step_record *rec, const char *waits,
                     int64_t now_ms)
{
    struct gtm_json *one = gtm_json_append_object(list);
    int64_t until_ms = rec->ended_ms ? rec->ended_ms : now_ms;
    const char *text = waits[0] ? waits : rec->text;
    gtm_json_add_str(one, "name", rec->name);
    gtm_json_add_str(one, "kind", policy_plan_kind_words[rec->kind]);
    gtm_json_add_str(one, "state", policy_plan_state_words[rec->state]);
    gtm_json_add_text(one, "text", text);
    gtm_json_add_time(one, "began", rec->began_ms);
    gtm_json_add_time(one, "ended", rec->ended_ms);
    if (rec->began_ms)
        gtm_json_add_num(one, "seconds",
                         until_ms > rec->began_ms ? (double)(until_ms - rec->began_ms) / 1000 : 0);
    else
        gtm_json_add_null(one, "seconds");
    gtm_json_add_figure(one, "usual_seconds", rec->usual_ms ? (double)rec->usual_ms / 1000 : -1);
    gtm_json_add_bool(one, "slow", rec->pace != POLICY_PLAN_USUAL);
    gtm_json_add_text(one, "operation", rec->child);
}

/* Describes a command by a dry run of it. */
static void add_option(struct gtm_plans *plans, struct gtm_plan_command cmd, struct gtm_json *item,
                       struct gtm_json *ways_out)
{
    struct gtm_error err = {0};
    struct gtm_json *change;
    cmd.by = "an operator";
    int rc = gtm_plans_command(plans, &cmd, &change, NULL, NULL, &err);
    struct gtm_json *one = gtm_json_append_object(ways_out);
    gtm_json_add_str(one, "verb", verb_words[cmd.verb]);
    gtm_json_add_bool(one, "possible", !rc);
    gtm_json_add_str(one, "text", rc ? err.text : gtm_json_str(change, "cost", ""));
    if (gtm_json_get(change, "approval"))
        gtm_json_add(item, "approval", gtm_json_copy(gtm_json_get(change, "approval")));
    gtm_json_free(change);
}

static void add_options(struct gtm_plans *plans, const char *id, const struct policy_plan_run *run,
                        struct gtm_json *item, struct gtm_json *ways_out)
{
    int asks = policy_plan_find_approval(run, NULL);
    const struct policy_step_record *blocked = run->steps, *end = run->steps + run->count;
    while (blocked < end && blocked->state != (run->back ? POLICY_PLAN_STUCK : POLICY_PLAN_STANDS))
        blocked++;
    if (asks >= 0)
        add_option(plans,
                   (struct gtm_plan_command){
                       .verb = GTM_PLAN_APPROVE, .id = id, .step = run->steps[asks].name},
                   item, ways_out);
    if (blocked < end || run->held)
        add_option(plans, (struct gtm_plan_command){.verb = GTM_PLAN_RESUME, .id = id}, item,
                   ways_out);
    struct gtm_json *skippable = gtm_json_add_array(item, "skippable");
    for (const struct policy_step_record *rec = blocked; rec < end; rec++)
        if (rec->state == blocked->state && rec->kind != POLICY_PLAN_APPROVE)
            gtm_json_append_str(skippable, rec->name);
    if (blocked < end || run->held || asks >= 0)
        add_option(plans, (struct gtm_plan_command){.verb = GTM_PLAN_ABORT, .id = id}, item,
                   ways_out);
}

void gtm_plans_describe_run(struct gtm_plans *plans, const struct gtm_operation *op,
                            struct gtm_json *item, struct gtm_json *ways_out)
{
    struct plans__run *r = plans__run_new(plans);
    struct gtm_json *list = gtm_json_add_array(item, "plan_steps");
    struct gtm_error err = {.text = "out of memory"};
    char waits[PLANS_TEXT_BYTES] = "";
    bool ended = gtm_operation_ended(op);
    if (!ended && (!r || plans__read(r, op->id, &err))) {
        policy_plan_fmt(waits, "%s", err.text);
    } else if (!ended) { /* a turn that is not committed tells what each step waits for */
        policy_plan_turn(&r->turn, &r->op);
        policy_plan_describe(&r->turn, POLICY_PLAN_BUSY, waits);
    }
    gtm_json_add_text(item, "waits_for", waits);
    if (r && !gtm_plans_record(plans, op->id, &r->record, NULL)) {
        for (unsigned i = 0; i < r->record.count; i++)
            add_step(list, &r->record.steps[i], r->turn.waits[i],
                     ended ? op->ended_ms : r->turn.world.now_ms);
        if (!ended)
            add_options(plans, op->id, &r->record, item, ways_out);
    }
    plans__run_free(r);
}
