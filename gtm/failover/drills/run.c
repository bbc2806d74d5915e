/* SPDX-License-Identifier: Apache-2.0
 *
 * One turn of the run in progress: read it, call its parts, let the machine decide, write.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>
#include <string.h>

#define SAVE_TIME_MS 5000 /* how often the step's time is saved in the record */

/* Parts that watch come first, so that no part leaves in the turn in which the run is stopped. */
static const struct drills__part *const parts[] = {
    &drills__world,
    &drills__signals,
    &drills__synthetic,
    &drills__order,
    /* parts that move something */
    &drills__users,
    &drills__errors,
    &drills__plan,
    &drills__copy,
    &drills__writers,
};
#define PARTS (sizeof(parts) / sizeof(parts[0]))

/* --- reading --- */

static void read_stop(struct drills__run *run)
{
    char why[GTM_OPERATION_TEXT_BYTES];
    struct gtm_json *stop =
        gtm_doc_read(run->host->store, GTM_DRILL_STOP_KEY, &run->guards[1].expect);
    const char *reason = gtm_json_str(stop, "reason", "");
    if (gtm_json_is(stop, "operation", run->op.id)) {
        snprintf(why, sizeof(why), "ended by %.64s%s%.200s",
                 gtm_json_str(stop, "by", "an operator"), reason[0] ? ": " : "", reason);
        policy_drill_stop(&run->drill, GTM_DRILL_ABORTED, why);
        run->drill.given_up = gtm_json_bool(stop, "parked", false);
        snprintf(why, sizeof(why), "%s%s%.200s",
                 run->drill.given_up ? "gave up waiting" : "said abort", reason[0] ? ": " : "",
                 reason);
        drills__record_action(run, "word", gtm_json_str(stop, "by", "an operator"), why);
    }
    gtm_json_free(stop);
}

/* Replaces a lost record. The operation is enough to bring users back and to report that. */
static void rebuild_record(struct drills__run *run)
{
    struct gtm_drill conf = {.name = run->op.to, .level = GTM_DRILL_DRAIN};
    gtm_drill_find(run->host->now->intent, run->op.to, &conf);
    gtm_drill_set_level(&conf, run->op.with);
    gtm_json_free(run->record);
    drills__record_begin(run, &conf, 0);
    policy_drill_stop(&run->drill, GTM_DRILL_INCONCLUSIVE,
                      "its record, " GTM_DRILL_RUN_KEY ", was lost");
}

/* The wall clock is not used: it may jump, and differs on the next leader. That one continues from
 * the time in the record, so a step is never shorter than it should be. */
static void update_times(struct drills__run *run)
{
    struct gtm_drills *drills = run->drills;
    enum policy_drill_step step = policy_drill_step(&run->op);
    int64_t now_ms = (int64_t)gtm_boot_ms();
    int64_t spent_ms = drills__record_spent_ms(run->record, gtm_operation_step(&run->op));
    if (strcmp(drills->timed.id, run->op.id) != 0 || drills->timed.step != step)
        drills->timed.began_ms = now_ms;
    memcpy(drills->timed.id, run->op.id, sizeof(drills->timed.id));
    drills->timed.step = step;
    spent_ms = gtm_max(spent_ms, now_ms - drills->timed.began_ms);
    drills->timed.began_ms = now_ms - spent_ms;
    run->run_ms = run->step_ms = (uint64_t)spent_ms;
    for (unsigned i = 0; i + 1 < run->op.steps_count; i++)
        run->run_ms +=
            (uint64_t)gtm_max(drills__record_spent_ms(run->record, run->op.steps[i].name), 0);
}

int drills__run_read(struct gtm_drills *drills, struct drills__run **ret)
{
    char id[GTM_OPERATION_ID_BYTES];
    if (!gtm_journal_running(drills->host->store, GTM_DRILL_SUBJECT, id))
        return GTM_ENOTFOUND;
    struct drills__run *run = gtm_calloc(1, sizeof(*run));
    int rc =
        run ? gtm_journal_get(drills->host->store, id, &run->op, &run->revision, NULL) : GTM_ENOMEM;
    if (rc) {
        gtm_free(run);
        return rc == GTM_ENOMEM ? rc : GTM_ECORRUPT;
    }
    run->drills = drills;
    run->host = drills->host;
    run->opts = &drills->opts;
    run->record = gtm_doc_read(drills->host->store, GTM_DRILL_RUN_KEY, &run->record_revision);
    if (gtm_json_is(run->record, "id", id))
        drills__record_read(run);
    else
        rebuild_record(run);
    update_times(run);
    run->guards[1] = (struct gtm_store_change){.kind = GTM_STORE_CHECK, .key = GTM_DRILL_STOP_KEY};
    read_stop(run);
    *ret = run;
    return GTM_OK;
}

void drills__run_free(struct drills__run *run)
{
    if (!run)
        return;
    gtm_json_free(run->record);
    gtm_free(run);
}

/* --- the parts --- */

/* NULL: the run has no such part. */
static struct gtm_json *part_data(struct drills__run *run, const struct drills__part *part,
                                  bool fresh)
{
    struct gtm_json *all = gtm_json_get(run->record, "parts");
    bool of_users = part == &drills__synthetic || part == &drills__order || part == &drills__users;
    if ((part->applies && !part->applies(&run->conf)) || (of_users && drills__no_users(run)))
        return NULL;
    struct gtm_json *data = fresh ? NULL : gtm_json_get(all, part->name);
    return data ? data : gtm_json_add_object(gtm_json_without(all, part->name), part->name);
}

/* WAIT outranks STUCK, so that all other parts have finished undoing before the run is PARKED. */
static void add_progress(struct policy_drill *drill, enum gtm_check_result result, const char *text)
{
    static const int weight[] = {
        [GTM_STEP_DONE] = 0, [GTM_STEP_STUCK] = 1, [GTM_STEP_GIVE_UP] = 1, [GTM_STEP_WAIT] = 2};
    if (weight[result] > weight[drill->progress])
        drill->text[0] = '\0';
    if (weight[result] < weight[drill->progress])
        return;
    size_t len = strlen(drill->text);
    drill->progress = result == GTM_STEP_GIVE_UP ? GTM_STEP_STUCK : result;
    if (text[0])
        snprintf(drill->text + len, sizeof(drill->text) - len, "%s%s", len ? "; " : "", text);
}

static void call_part(struct drills__run *run, const struct drills__part *part,
                      struct gtm_json *data)
{
    struct policy_drill *drill = &run->drill;
    char text[GTM_OPERATION_TEXT_BYTES] = "";
    if (drill->step == POLICY_DRILL_PRECHECK && part->precheck)
        part->precheck(run, data);
    else if (drill->step == POLICY_DRILL_LEAVE && part->leave && !drill->outcome &&
             drill->progress == GTM_STEP_DONE)
        add_progress(drill, part->leave(run, data, text) ? GTM_STEP_DONE : GTM_STEP_WAIT, text);
    else if (drill->step == POLICY_DRILL_RETURN && part->come_back)
        add_progress(drill, part->come_back(run, data, text), text);
    else if (drill->step == POLICY_DRILL_VERIFY && part->verify)
        part->verify(run, data);
    else if (drill->step == POLICY_DRILL_REPORT && part->report)
        part->report(run, data);
}

void drills__call_parts(struct drills__run *run)
{
    struct policy_drill *drill = &run->drill;
    enum policy_drill_step step = policy_drill_step(&run->op);
    policy_drill_begin_turn(drill, step, run->step_ms,
                            drills__now_ms(run->drills) -
                                run->op.steps[run->op.steps_count - 1].began_ms);
    drills__record_forget_checks(run);
    for (size_t i = 0; i < PARTS && step > POLICY_DRILL_PRECHECK && step <= POLICY_DRILL_SOAK;
         i++) {
        struct gtm_json *data = part_data(run, parts[i], false);
        if (data && parts[i]->watch)
            parts[i]->watch(run, data);
    }
    for (size_t i = 0; i < PARTS; i++) {
        struct gtm_json *data = part_data(run, parts[i], step == POLICY_DRILL_PRECHECK);
        if (data)
            call_part(run, parts[i], data);
    }
    if (step == POLICY_DRILL_REPORT)
        drills__record_conclude(run);
}

/* --- writing --- */

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct gtm_task *task = arg;
    struct gtm_drills *drills = task->ctx;
    struct drills__run *run = NULL;
    char id[GTM_OPERATION_ID_BYTES];
    /* A new step is timed from here, not from its first turn. */
    if (!result->code && !drills__run_read(drills, &run))
        drills__run_free(run);
    /* What cannot be noted cannot be measured either: users come home first. A store that is silent
     * may only be electing a leader; if it stays so, the override expires by itself. */
    if (result->code && result->code != GTM_ECONFLICT && result->code != GTM_ETIMEOUT &&
        result->code != GTM_EUNREACHABLE &&
        gtm_journal_running(drills->host->store, GTM_DRILL_SUBJECT, id))
        gtm_practice_withdraw(drills->opts.operations, id);
    gtm_task_committed(task, result);
}

static int write_turn(struct drills__run *run, const struct gtm_operation *next, const char *text)
{
    const struct gtm_store_change record = {GTM_STORE_PUT, GTM_DRILL_RUN_KEY,    text,
                                            strlen(text),  run->record_revision, false};
    if (next)
        return gtm_journal_commit(
            run->host->store, &(struct gtm_journal_write){next, run->revision, NULL, &record, 1},
            on_written, run->task);
    const struct gtm_doc_write write = {.key = record.key,
                                        .text = text,
                                        .expect = record.expect,
                                        .more = run->guards,
                                        .more_count = 1};
    return gtm_doc_commit(run->host->store, &write, on_written, run->task);
}

/* next NULL: the operation is as it was. */
static void write_run(struct drills__run *run, const struct gtm_operation *next)
{
    struct gtm_store_entry was;
    if (next ||
        (int64_t)run->step_ms >=
            drills__record_spent_ms(run->record, gtm_operation_step(&run->op)) + SAVE_TIME_MS)
        drills__record_step_time(run);
    if (next && gtm_operation_ended(next)) {
        gtm_task_pending(run->task);
        gtm_task_sent(run->task, drills__record_end(run, next));
        return;
    }
    char *text = drills__record_print(run);
    if (next || !text || gtm_store_get(run->host->store, GTM_DRILL_RUN_KEY, &was) ||
        strcmp(was.value, text) != 0) {
        gtm_task_pending(run->task);
        gtm_task_sent(run->task, text ? write_turn(run, next, text) : GTM_ENOMEM);
    }
    gtm_free(text);
}

/* Releases the subject of a run whose operation is unreadable, because it would block all later
 * drills. The run's override, if it has one, expires by itself. */
static void free_subject(struct gtm_task *task)
{
    gtm_runner_failed(task->runner, task->id, "its operation is gone or damaged, and is given up");
    gtm_task_write(task, &(struct gtm_doc_write){.key = GTM_RUN_PREFIX GTM_DRILL_SUBJECT,
                                                 .remove = true,
                                                 .expect = GTM_DOC_SEEN});
}

void drills__turn(struct gtm_task *task)
{
    struct gtm_drills *drills = task->ctx;
    struct drills__run *run = NULL;
    struct gtm_operation next;
    int rc = drills__run_read(drills, &run);
    if (rc == GTM_ECORRUPT)
        free_subject(task);
    else if (rc)
        gtm_runner_failed(task->runner, task->id, gtm_err_text(rc));
    if (rc)
        return;
    run->task = task;
    run->guards[0] = task->same;
    drills__record_action(run, "owner", drills->host->now->node->name,
                          "takes the steps from here on");
    drills__call_parts(run);
    bool changed = gtm_operation_advance(
        &run->op,
        &(struct gtm_operation_turn){&policy_drill_machine, &run->drill, drills__now_ms(drills), 0},
        &next);
    if (run->drill.outcome)
        gtm_practice_withdraw(drills->opts.operations, run->op.id);
    else if (!run->unobserved && policy_drill_must_renew(&run->drill, changed ? &next : &run->op))
        gtm_practice_renew(drills->opts.operations, run->op.id);
    drills__record_outcome(run);
    gtm_json_add_str(gtm_json_without(run->record, "waits"), "waits",
                     next.why[0] && !(changed && gtm_operation_ended(&next)) ? next.why : NULL);
    if (changed)
        snprintf(next.owner, sizeof(next.owner), "%s", drills->host->now->node->name);
    write_run(run, changed ? &next : NULL);
    drills__run_free(run);
}
