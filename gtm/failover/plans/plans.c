/* SPDX-License-Identifier: Apache-2.0
 *
 * The module's life, and the turns of its runs, which gtm/operations/runner.h gives. See plans.h.
 */
#include "gtm/base/http.h"
#include "gtm/base/map.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/failover/plans/plans_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <string.h>

#define LEADS_FOR_MS 500u

/* --- a run in a drill --- */

/* The subject of a drill's run ends in "/drill". */
static int is_real_run(void *arg, const struct gtm_store_entry *entry)
{
    (void)arg;
    return strchr(entry->key + strlen(GTM_RUN_PREFIX GTM_PLAN_SUBJECT), '/') == NULL;
}

struct shift_search {
    struct gtm_plans *plans;
    const char *region;
};

static int run_will_shift(void *arg, const struct gtm_store_entry *entry)
{
    const struct shift_search *s = arg;
    char id[GTM_OPERATION_ID_BYTES];
    struct gtm_error err = {0};
    if (!is_real_run(NULL, entry) ||
        !gtm_journal_running(s->plans->host->store, entry->key + strlen(GTM_RUN_PREFIX), id))
        return false;
    struct plans__run *r = plans__run_new(s->plans);
    bool goes_on =
        r && !plans__read(r, id, &err) && r->op.state == GTM_OPERATION_RUNNING && !r->record.back;
    bool will = false;
    for (unsigned i = 0; goes_on && !will && i < r->plan.count; i++) {
        will = r->plan.steps[i].kind == POLICY_PLAN_SHIFT &&
               r->record.steps[i].state <= POLICY_PLAN_RUNNING &&
               strcmp(r->plan.steps[i].region, s->region) == 0;
        for (unsigned b = 0; will && b < r->plan.count; b++)
            will = r->plan.steps[b].kind != POLICY_PLAN_APPROVE ||
                   !policy_plan_depends(&r->plan, i, b) || r->record.steps[b].through;
    }
    plans__run_free(r);
    return will;
}

bool gtm_plans_will_shift(struct gtm_plans *plans, const char *region)
{
    return plans && gtm_store_list(plans->host->store, GTM_RUN_PREFIX GTM_PLAN_SUBJECT,
                                   run_will_shift, &(struct shift_search){plans, region}) == 1;
}

/* A drill's run needs no command to roll back: it does so unless the drill is in leave or soak. */
static void follow_drill(struct plans__run *r)
{
    struct gtm_operation drill = {0};
    bool real = gtm_store_list(r->plans->host->store, GTM_RUN_PREFIX GTM_PLAN_SUBJECT, is_real_run,
                               NULL) == 1;
    bool away = !gtm_journal_get(r->plans->host->store, r->op.parent, &drill, NULL, NULL) &&
                !gtm_operation_ended(&drill) &&
                (strcmp(gtm_operation_step(&drill), "leave") == 0 ||
                 strcmp(gtm_operation_step(&drill), "soak") == 0);
    struct gtm_json *stop = plans__read_doc(r->plans, GTM_DRILL_STOP_KEY, "");
    bool stopped = gtm_json_is(stop, "operation", r->op.parent);
    gtm_json_free(stop);
    r->turn.changed = (real && !r->record.yields) || ((stopped || !away) && !r->record.back);
    r->record.yields |= real;
    if (r->turn.changed)
        policy_plan_roll_back(&r->record,
                              real ? "it gives way to an operator's run" : "its drill returns");
}

/* --- turns --- */

static void report_pace(const struct plans__run *r)
{
    char text[PLANS_TEXT_BYTES], time[32];
    for (unsigned i = 0; i < r->record.count; i++) {
        const struct policy_step_record *rec = &r->record.steps[i];
        if (rec->pace <= r->tracked->reported_pace[i] || rec->state != POLICY_PLAN_RUNNING)
            continue;
        r->tracked->reported_pace[i] = rec->pace;
        policy_plan_fmt(text, "step %s of operation %s takes %slonger than its usual %s", rec->name,
                        r->op.id, rec->pace == POLICY_PLAN_TOO_SLOW ? "three times " : "",
                        gtm_duration_format(rec->usual_ms, time));
        gtm_events_add(r->plans->host->events,
                       &(struct gtm_event){.type = GTM_EVENT_OPERATION_CHANGED,
                                           .level = GTM_LOG_WARN,
                                           .subject = r->op.subject,
                                           .to = "slow",
                                           .cause = text});
    }
}

/* Only one step acts in a turn, because an override voids what the gates of the others have read.
 * The steps that are due take turns. */
static int act_on_due_step(struct plans__run *r)
{
    for (unsigned n = 1; n <= r->plan.count; n++) {
        unsigned i = (r->tracked->last_act + n) % r->plan.count;
        if (!r->turn.due[i] && !plans__reserve_due(r, i))
            continue;
        r->tracked->last_act = i;
        gtm_task_pending(r->tracked->task);
        return plans__kind_of(r->plan.steps[i].kind)->act(r, i, &r->tracked->task->same);
    }
    return GTM_OK;
}

static int write_turn(struct plans__run *r, enum gtm_operation_state was)
{
    const struct gtm_audit_entry entry = gtm_runner_entry(&r->op);
    return plans__commit(r, entry.verb && was != r->op.state ? &entry : NULL, NULL,
                         gtm_task_committed, gtm_task_pending(r->tracked->task));
}

static void advance_run(struct plans__run *r)
{
    enum gtm_operation_state was = r->op.state;
    r->turn.world.process = r->plans->process;
    if (r->record.level != POLICY_PLAN_FOR_REAL)
        follow_drill(r);
    plans__calls_sync(r);
    report_pace(r);
    policy_plan_turn(&r->turn, &r->op);
    if (!r->turn.changed)
        plans__repeat_looks(r);
    gtm_task_sent(r->tracked->task, r->turn.changed ? write_turn(r, was) : act_on_due_step(r));
    if (r->op.state == GTM_OPERATION_RUNNING)
        gtm_task_again(r->tracked->task);
}

/* The leader moves a run forward. A node that has lost the lead still records the answers to the
 * hooks that it called. */
static void take_turn(struct gtm_task *task)
{
    struct gtm_plans *plans = task->ctx;
    struct plans__tracked_run *tracked = task->memory;
    bool leads = plans->host->lead.valid(plans->host->lead.ctx, LEADS_FOR_MS);
    struct gtm_error err = {.text = "out of memory"};
    if (!leads && !tracked->task)
        return;
    tracked->task = task;
    struct plans__run *r = plans__run_new(plans);
    if (r)
        r->tracked = tracked;
    int rc = r ? plans__read(r, task->id, &err) : GTM_ENOMEM;
    if (rc)
        gtm_runner_failed(task->runner, task->id, err.text);
    if (!rc && leads)
        plans__deadman_renew(r);
    if (!rc && (leads || plans__has_open_call(r)))
        advance_run(r);
    plans__run_free(r);
}

static void on_second(void *self)
{
    struct gtm_plans *plans = self;
    if (plans->host->serves(plans->host->ctx))
        plans__deadman_second(plans->deadman);
    plans__signals_second(plans);
    gtm_runner_second(plans->runner);
    plans__rounds_second(plans);
}

static void destroy(void *self)
{
    struct gtm_plans *plans = self;
    gtm_runner_free(plans->runner);
    plans__deadman_free(plans->deadman);
    gtm_map_free(plans->rounds, gtm_free);
    gtm_docs_close(&plans->docs);
    gtm_http_free(plans->http);
    gtm_free(plans);
}

struct gtm_plans *gtm_plans_new(const struct gtm_host *host, const struct gtm_plans_opts *opts)
{
    struct gtm_plans *plans = gtm_calloc(1, sizeof(*plans));
    struct gtm_rand rand;
    if (!plans)
        return NULL;
    gtm_rand_seed_os(&rand);
    *plans =
        (struct gtm_plans){.host = host, .opts = *opts, .process = gtm_rand_next(&rand) >> 12 | 1};
    plans->runner = gtm_runner_new(
        host, &(struct gtm_runner_opts){.subjects = GTM_PLAN_SUBJECT,
                                        .name = "plans",
                                        .failed = "a plan did not go on; trying again",
                                        .memory_bytes = sizeof(struct plans__tracked_run),
                                        .forget = plans__calls_end,
                                        .turn = take_turn,
                                        .ctx = plans});
    plans->docs = (struct gtm_docs){.store = host->store, .module = "plans"};
    plans->rounds = gtm_map_new();
    plans->deadman = plans__deadman_new(plans);
    if (plans->runner && plans->deadman && plans->rounds &&
        gtm_runner_watch(plans->runner, PLANS_RUN_PREFIX))
        return plans;
    destroy(plans);
    return NULL;
}

const struct gtm_module gtm_plans_module = {
    .second = on_second,
    .problems = plans__problems,
    .problems_own = plans__problems_own,
    .metrics = plans__metrics,
    .free = destroy,
};
