/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader evaluates every plan at intervals and stores the result; every node shows those
 * results as a list, as problems and as metrics. At most one evaluation runs in a second, because
 * each may copy the facts.
 */
#include "gtm/base/map.h"
#include "gtm/base/scrub.h"
#include "gtm/config/config.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_waiting.h"

#include <string.h>

#define ROUND_MS     1800000
#define NOT_GREEN_MS 60000u /* so that a fix shows soon */
#define CONFIRM_MS   10000u /* a node that has just begun to lead has not heard everybody yet */
#define STALE_MS     (2 * ROUND_MS + 300000)
#define SWEEP_MS     60000u

/* One round of a plan's evaluation, which takes one set of values in each second. */
struct round {
    char hash[POLICY_PLAN_HASH_BYTES];
    int64_t loaded_ms; /* of the configuration */
    uint64_t from_ms;  /* not before; monotonic */
    size_t next;       /* case */
    bool unconfirmed;  /* the last one was not green, and that was not stored */
    int worst;         /* of `colours` */
    char why[PLANS_TEXT_BYTES];
};
static const char *const colours[] = {"green", "unknown", "red"};

static const struct gtm_json *first_plan(const struct gtm_plans *plans)
{
    return gtm_json_first(gtm_intent_section(plans->host->now->intent, "plans"));
}

static bool is_running(const struct gtm_plans *plans, const char *name,
                       char ret_id[GTM_OPERATION_ID_BYTES])
{
    char subject[PLANS_TEXT_BYTES];
    policy_plan_fmt(subject, GTM_PLAN_SUBJECT "%s", name);
    if (gtm_journal_running(plans->host->store, subject, ret_id))
        return true;
    policy_plan_fmt(subject, "%s/drill", subject);
    return gtm_journal_running(plans->host->store, subject, ret_id);
}

/* --- evaluating --- */

static void store_round(struct gtm_plans *plans, const char *name, const struct round *round,
                        int64_t since_ms)
{
    struct gtm_json *seen = gtm_codec_document();
    char key[PLANS_KEY_BYTES];
    gtm_json_add_str(seen, "version", round->hash);
    gtm_json_add_str(seen, "state", colours[round->worst]);
    gtm_json_add_str(seen, "why", round->why);
    gtm_json_add_i64(seen, "at_ms", plans__wall_ms(plans));
    gtm_json_add_i64(seen, "since_ms", since_ms);
    /* lint: late — the commit has the leader's guard. */
    const struct gtm_doc_write write = {.key = plans__key(PLANS_SEEN_PREFIX, name, key),
                                        .json = seen,
                                        .expect = GTM_STORE_ANY,
                                        .lead = &plans->host->lead};
    gtm_docs_write(&plans->docs, &write, NULL, NULL);
    gtm_json_free(seen);
}

static void end_round(struct gtm_plans *plans, const char *name, struct round *round)
{
    struct gtm_json *seen = plans__read_doc(plans, PLANS_SEEN_PREFIX, name);
    int64_t now_ms = plans__wall_ms(plans), at_ms = gtm_json_i64(seen, "at_ms", 0);
    bool same = gtm_json_is(seen, "state", colours[round->worst]);
    bool stored = same && gtm_json_is(seen, "version", round->hash) &&
                  gtm_json_is(seen, "why", round->why) && at_ms <= now_ms &&
                  at_ms > now_ms - ROUND_MS / 2;
    round->unconfirmed = round->worst && !same && !round->unconfirmed;
    if (!round->unconfirmed && !stored)
        store_round(plans, name, round, same ? gtm_json_i64(seen, "since_ms", now_ms) : now_ms);
    /* What was written is looked at once more, since its commit may fail. */
    round->from_ms =
        gtm_mono_ms(plans->host->common) + (round->unconfirmed        ? CONFIRM_MS
                                            : round->worst || !stored ? NOT_GREEN_MS
                                                                      : ROUND_MS - NOT_GREEN_MS);
    round->next = 0;
    gtm_json_free(seen);
}

static void next_case(struct gtm_plans *plans, const struct gtm_json *plan, struct round *round)
{
    struct gtm_json *cases = plans__value_sets(plans->host->now->intent, plan), *found = NULL;
    struct gtm_plan_start start = {.plan = gtm_json_str(plan, "name", ""),
                                   .with = gtm_json_first(cases),
                                   .level = POLICY_PLAN_FOR_REAL};
    struct gtm_error err = {0};
    char with[PLANS_TEXT_BYTES];
    for (size_t i = 0; i < round->next; i++)
        start.with = gtm_json_next(start.with);
    if (round->next++ == 0) {
        round->worst = 0;
        round->why[0] = '\0';
    }
    int rc = gtm_plans_evaluate(plans, &start, &found, &err), colour = 2;
    while (!rc && colour && !gtm_json_is(found, "state", colours[colour]))
        colour--;
    plans__with_text(start.with, with);
    if (colour > round->worst) {
        round->worst = colour;
        policy_plan_fmt(round->why, "%s%s%s%s", with[0] ? "with " : "", with, with[0] ? ": " : "",
                        rc ? err.text : gtm_json_str(found, "why", ""));
    }
    if (round->next >= gtm_json_count(cases))
        end_round(plans, start.plan, round);
    gtm_json_free(found);
    gtm_json_free(cases);
}

/* NULL: it is not due. Any new configuration makes it so. */
static struct round *due_round(struct gtm_plans *plans, const struct gtm_json *plan)
{
    const char *name = gtm_json_str(plan, "name", "");
    struct round *round = gtm_map_ensure(plans->rounds, name, sizeof(*round));
    char id[GTM_OPERATION_ID_BYTES];
    if (!round)
        return NULL;
    if (!round->hash[0] || round->loaded_ms != plans->host->now->intent_loaded_ms) {
        *round = (struct round){.loaded_ms = plans->host->now->intent_loaded_ms,
                                .unconfirmed = round->unconfirmed,
                                .from_ms = round->unconfirmed ? round->from_ms : 0};
        if (!policy_plan_hash(plan, round->hash))
            return NULL;
    }
    /* During a run of it or any drill, the state is not the one that it would begin in. */
    return round->from_ms <= gtm_mono_ms(plans->host->common) && !is_running(plans, name, id) &&
                   !gtm_journal_running(plans->host->store, GTM_DRILL_SUBJECT, id)
               ? round
               : NULL;
}

/* --- what belongs to nothing any more --- */

struct sweep_ctx {
    const struct gtm_plans *plans;
    bool current; /* this node has the cluster's newest configuration */
};

static bool is_still_needed(void *ctx, const struct gtm_store_entry *entry)
{
    const struct sweep_ctx *s = ctx;
    const char *name = strrchr(entry->key, '/') + 1;
    char key[PLANS_KEY_BYTES];
    struct gtm_store_entry op;
    if (strstr(entry->key, PLANS_RUN_PREFIX) || strstr(entry->key, PLANS_COPY_PREFIX))
        return gtm_store_get(s->plans->host->store, plans__key(GTM_OPERATION_PREFIX, name, key),
                             &op) != GTM_ENOTFOUND;
    bool of_plan = strstr(entry->key, PLANS_SEEN_PREFIX) || strstr(entry->key, PLANS_TOOK_PREFIX);
    return !of_plan || !s->current ||
           gtm_intent_find(s->plans->host->now->intent, GTM_REF_PLAN, name) >= 0;
}

void plans__rounds_second(struct gtm_plans *plans)
{
    const struct gtm_host *host = plans->host;
    const struct gtm_plans_opts *opts = &plans->opts;
    uint64_t now_ms = gtm_mono_ms(host->common);
    if (!host->lead.valid(host->lead.ctx, 0) && gtm_map_count(plans->rounds)) {
        void *round;
        for (size_t it = 0; gtm_map_next(plans->rounds, &it, NULL, &round);)
            *(struct round *)round = (struct round){0};
    }
    if (gtm_docs_busy(&plans->docs, NULL) || !host->lead.valid(host->lead.ctx, 0))
        return;
    for (const struct gtm_json *plan = first_plan(plans); plan; plan = gtm_json_next(plan)) {
        struct round *round = due_round(plans, plan);
        if (round) {
            next_case(plans, plan, round);
            return;
        }
    }
    if (now_ms < plans->sweep_from_ms || gtm_intent_waiting(host->now->intent, 0))
        return;
    struct gtm_store_change same_intent;
    struct sweep_ctx s = {plans, gtm_intent_cur_guard(*opts->sync, host->store, &same_intent)};
    plans->sweep_from_ms = now_ms + SWEEP_MS;
    gtm_docs_sweep(&plans->docs,
                   &(struct gtm_docs_sweep){.prefix = "plan/",
                                            .stays = is_still_needed,
                                            .ctx = &s,
                                            .lead = &plans->host->lead,
                                            .only_if = s.current ? &same_intent : NULL});
}

/* --- showing the results --- */

struct last_result {
    char version[POLICY_PLAN_HASH_BYTES], why[PLANS_TEXT_BYTES];
    const char *state; /* of `colours` */
    int64_t at_ms, since_ms;
    bool pending; /* unknown, but only since a short time */
};

/* A result that is missing or too old counts as unknown. */
static void read_last_result(const struct gtm_plans *plans, const struct gtm_json *plan,
                             struct last_result *ret)
{
    struct gtm_json *seen =
        plans__read_doc(plans, PLANS_SEEN_PREFIX, gtm_json_str(plan, "name", ""));
    int64_t now_ms = plans__wall_ms(plans), loaded_ms = plans->host->now->intent_loaded_ms;
    *ret = (struct last_result){.state = colours[1],
                                .at_ms = gtm_json_i64(seen, "at_ms", 0),
                                .since_ms = gtm_json_i64(seen, "since_ms", 0)};
    bool fits = policy_plan_hash(plan, ret->version) && gtm_json_is(seen, "version", ret->version);
    if (fits && ret->at_ms > now_ms - STALE_MS) {
        for (size_t i = 0; i < sizeof(colours) / sizeof(colours[0]); i++)
            if (gtm_json_is(seen, "state", colours[i]))
                ret->state = colours[i];
        policy_plan_fmt(ret->why, "%s", gtm_json_str(seen, "why", ""));
    } else {
        ret->pending = loaded_ms > now_ms - ROUND_MS;
        ret->since_ms = fits ? ret->at_ms : loaded_ms;
        ret->at_ms = fits ? ret->at_ms : 0;
        policy_plan_fmt(ret->why, fits ? "it has not been evaluated for over an hour"
                                       : "this version has not been evaluated yet");
    }
    gtm_json_free(seen);
}

static void add_steps(struct gtm_plans *plans, const char *name, struct gtm_json *item)
{
    struct plans__run *r = plans__run_new(plans);
    struct gtm_json *list = gtm_json_add_array(item, "steps");
    struct gtm_error err = {0};
    bool read = r && !plans__prepare(r, &(struct gtm_plan_start){.plan = name}, &err);
    for (unsigned i = 0; read && i < r->plan.count; i++) {
        struct gtm_json *one = gtm_json_copy(r->plan.steps[i].item);
        gtm_json_edit(one, gtm_scrub_passwords);
        gtm_json_add_str(one, "kind", policy_plan_kind_words[r->plan.steps[i].kind]);
        gtm_json_add_figure(one, "usual_seconds",
                            r->record.steps[i].usual_ms ? (double)r->record.steps[i].usual_ms / 1000
                                                        : -1);
        gtm_json_append(list, one);
    }
    plans__run_free(r);
}

struct gtm_json *gtm_plans_list(struct gtm_plans *plans, const char *name)
{
    struct gtm_json *items = gtm_json_array();
    for (const struct gtm_json *plan = first_plan(plans); plan; plan = gtm_json_next(plan)) {
        const struct gtm_json *parameters = gtm_json_get(plan, "parameters");
        const char *own = gtm_json_str(plan, "name", "");
        char id[GTM_OPERATION_ID_BYTES];
        struct last_result v;
        if (name && strcmp(name, own) != 0)
            continue;
        read_last_result(plans, plan, &v);
        struct gtm_json *item = gtm_json_append_object(items);
        gtm_json_add_str(item, "name", own);
        gtm_json_add_str(item, "version", v.version);
        gtm_json_add(item, "parameters", parameters ? gtm_json_copy(parameters) : gtm_json_array());
        gtm_json_add_i64(item, "steps_count", (int64_t)gtm_json_count(gtm_json_get(plan, "steps")));
        gtm_json_add_str(item, "state", v.state);
        gtm_json_add_text(item, "why", v.why);
        gtm_json_add_time(item, "evaluated", v.at_ms);
        gtm_json_add_str(item, "running", is_running(plans, own, id) ? id : NULL);
        if (name)
            add_steps(plans, own, item);
    }
    return items;
}

struct problem_ctx {
    struct gtm_plans *plans;
    struct gtm_problem_list *list;
};

static void add_step_problem(const struct problem_ctx *t, const char *subject, const char *id,
                             const struct policy_step_record *rec)
{
    char hint[PLANS_TEXT_BYTES], time[32];
    struct gtm_problem problem = {GTM_PROBLEM_CRITICAL, "OperationParked", subject, hint,
                                  rec->since_ms};
    policy_plan_fmt(hint, "gtmctl operation show %s lists your options", id);
    if (policy_plan_is_in(rec, POLICY_PLAN_HALTED)) {
        gtm_problem_add(t->list, &problem, "the plan is blocked at %sstep %s: %s",
                        rec->state == POLICY_PLAN_STUCK ? "the undo of " : "", rec->name,
                        rec->text);
    } else if (rec->state == POLICY_PLAN_ASKS) {
        policy_plan_fmt(
            hint, "gtmctl plan approve %s shows the remaining steps, and asks for confirmation",
            id);
        problem = (struct gtm_problem){GTM_PROBLEM_WARNING, "PlanWaitsForApproval", subject, hint,
                                       rec->since_ms};
        gtm_problem_add(t->list, &problem, "step %s: %s", rec->name, rec->text);
    } else {
        policy_plan_fmt(hint, "gtmctl operation show %s says what it waits for", id);
        problem =
            (struct gtm_problem){GTM_PROBLEM_WARNING, "PlanStepSlow", subject, hint, rec->began_ms};
        gtm_problem_add(t->list, &problem, "step %s takes more than three times its usual %s",
                        rec->name, gtm_duration_format(rec->usual_ms, time));
    }
}

/* The first step of each sort: a name and a subject make one problem. */
static int add_run_problems(void *arg, const struct gtm_store_entry *entry)
{
    const struct problem_ctx *t = arg;
    const char *subject = entry->key + strlen(GTM_RUN_PREFIX);
    struct plans__run *r = plans__run_new(t->plans);
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    unsigned reported = 0;
    int rc = r && gtm_journal_running(t->plans->host->store, subject, id) ? plans__read(r, id, &err)
                                                                          : GTM_ENOMEM;
    if (rc == GTM_EPARSE)
        gtm_problem_add(t->list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "OperationParked", subject,
                                              "gtmctl operation list", 0},
                        "%s", err.text);
    if (!rc && r->record.held) {
        char hint[PLANS_TEXT_BYTES];
        policy_plan_fmt(hint, "gtmctl operation show %s lists your options", id);
        gtm_problem_add(
            t->list,
            &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "OperationParked", subject, hint, 0}, "%s",
            POLICY_PLAN_RECOVERED);
    }
    for (unsigned i = 0; !rc && !r->record.held && i < r->record.count; i++) {
        const struct policy_step_record *rec = &r->record.steps[i];
        bool slow = rec->state == POLICY_PLAN_RUNNING && rec->pace == POLICY_PLAN_TOO_SLOW;
        unsigned sort = policy_plan_is_in(rec, POLICY_PLAN_HALTED) ? 1
                        : rec->state == POLICY_PLAN_ASKS           ? 2
                        : slow                                     ? 4
                                                                   : 0;
        if (sort & ~reported)
            add_step_problem(t, subject, id, rec);
        reported |= sort;
    }
    plans__run_free(r);
    return 0;
}

void plans__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_plans *plans = self;
    struct problem_ctx t = {plans, list};
    if (gtm_store_list(plans->host->store, GTM_RUN_PREFIX GTM_PLAN_SUBJECT, add_run_problems, &t))
        return;
    for (const struct gtm_json *plan = first_plan(plans); plan; plan = gtm_json_next(plan)) {
        const char *name = gtm_json_str(plan, "name", "");
        char subject[PLANS_KEY_BYTES], hint[PLANS_TEXT_BYTES];
        struct last_result v;
        read_last_result(plans, plan, &v);
        if (v.state == colours[0] || v.pending)
            continue;
        if (strstr(v.why, "it needs a value for "))
            policy_plan_fmt(hint,
                            "give the plan values to be evaluated with: evaluate: [{NAME: VALUE}]");
        else
            policy_plan_fmt(hint, "gtmctl plan evaluate %s", name);
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "PlanNotGreen",
                                              plans__key(GTM_PLAN_SUBJECT, name, subject), hint,
                                              v.since_ms},
                        "%s", v.why);
    }
}

void plans__metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_plans *plans = self;
    struct last_result v;
    if (!first_plan(plans))
        return;
    gtm_metrics_family(m, "gtm_plan_green", "gauge",
                       "1 while the last evaluation of a plan is green, and at most an hour old.");
    for (const struct gtm_json *plan = first_plan(plans); plan; plan = gtm_json_next(plan)) {
        read_last_result(plans, plan, &v);
        gtm_metrics_sample(m, v.state == colours[0], "plan", gtm_json_str(plan, "name", ""), NULL);
    }
}
