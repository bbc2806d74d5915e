/* SPDX-License-Identifier: Apache-2.0
 *
 * Beginning and ending a run, on any node. See drills.h.
 */
#include "gtm/base/backoff.h"
#include "gtm/base/mem.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>
#include <string.h>

/* A run that has not begun; *ret is the caller's also after a failure. */
static int prepare_run(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                       int64_t slot_ms, struct drills__run **ret, struct gtm_error *err)
{
    struct drills__entry *entry = drills__find_entry(drills, cmd->drill);
    struct drills__run *run = *ret = gtm_calloc(1, sizeof(*run));
    if (!run)
        return gtm_error_nomem(err);
    if (!entry)
        return gtm_error_set(err, GTM_ENOTFOUND, "there is no drill '%.64s': gtmctl drill list",
                             cmd->drill);
    if (cmd->region && gtm_intent_region(drills->intent, cmd->region) < 0)
        return gtm_error_set(err, GTM_ENOTFOUND, "there is no region '%.64s': gtmctl region list",
                             cmd->region);
    struct gtm_drill conf = drills__next_run(drills, entry, cmd->region, 0);
    struct gtm_operation *op = &run->op;
    conf.duration_ms = cmd->duration_ms ? cmd->duration_ms : conf.duration_ms;
    run->drills = drills;
    run->host = drills->host;
    run->opts = &drills->opts;
    gtm_operation_id(drills__now_ms(drills), gtm_chance(), op->id);
    op->automatic = slot_ms != 0;
    snprintf(op->subject, sizeof(op->subject), GTM_DRILL_SUBJECT);
    snprintf(op->by, sizeof(op->by), "%s", cmd->by ? cmd->by : "");
    snprintf(op->reason, sizeof(op->reason), "%s", cmd->reason ? cmd->reason : "");
    snprintf(op->owner, sizeof(op->owner), "%s", drills->host->now->node->name);
    snprintf(op->from, sizeof(op->from), "%s", conf.region);
    snprintf(op->to, sizeof(op->to), "%s", conf.name);
    snprintf(op->with, sizeof(op->with), "%s", gtm_drill_level_words[conf.level]);
    run->drill.step = POLICY_DRILL_STEPS; /* no step has been examined */
    gtm_operation_begin(op, &(struct gtm_operation_turn){&policy_drill_machine, &run->drill,
                                                         drills__now_ms(drills), 0});
    drills__record_begin(run, &conf, slot_ms);
    if (!cmd->region)
        drills__report_skipped(run, entry);
    return run->record ? GTM_OK : gtm_error_nomem(err);
}

int gtm_drills_precheck(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                        struct gtm_json **ret, struct gtm_error *err)
{
    struct drills__run *run;
    struct gtm_operation next;
    int rc = prepare_run(drills, cmd, 0, &run, err);
    if (!rc) {
        drills__call_parts(run);
        gtm_operation_advance(&run->op,
                              &(struct gtm_operation_turn){&policy_drill_machine, &run->drill,
                                                           drills__now_ms(drills), 0},
                              &next);
        drills__record_outcome(run);
        gtm_json_add_text(gtm_json_without(run->record, "waits"), "waits", next.why);
        *ret = gtm_json_without(run->record, "id");
        run->record = NULL;
    }
    drills__run_free(run);
    return rc;
}

/* lint: late — only while no drill runs, and over the drill's state as it was seen. */
static int commit_beginning(struct drills__run *run, const struct gtm_drill_command *cmd,
                            int64_t slot_ms, gtm_store_done_fn *done, void *arg)
{
    const struct drills__entry *entry = drills__find_entry(run->drills, cmd->drill);
    struct gtm_json *state = drills__state_copy(run->drills, entry);
    char key[DRILLS_KEY_BYTES], subject[DRILLS_KEY_BYTES];
    if (slot_ms)
        gtm_json_add_i64(gtm_json_without(state, "dealt_ms"), "dealt_ms", slot_ms);
    if (!cmd->region || run->conf.rotates)
        gtm_json_add_str(gtm_json_without(state, "turn"), "turn", run->op.from);
    if (run->conf.rotates)
        gtm_json_add_str(gtm_json_without(state, "turn_level"), "turn_level", run->op.with);
    char *state_text = gtm_json_print(state, false), *text = gtm_json_print(run->record, false);
    int rc = entry && state_text && text ? GTM_OK : GTM_ENOMEM;
    drills__state_key(cmd->drill, key);
    snprintf(subject, sizeof(subject), "drill/%s", run->op.to);
    if (!rc) {
        const struct gtm_store_change more[] = {
            {GTM_STORE_PUT, key, state_text, strlen(state_text), entry->state.revision, false},
            {GTM_STORE_PUT, GTM_DRILL_RUN_KEY, text, strlen(text), GTM_STORE_ANY, false},
            {GTM_STORE_DELETE, GTM_DRILL_STOP_KEY, NULL, 0, GTM_STORE_ANY, false}};
        const struct gtm_audit_entry audit = {run->op.began_ms, cmd->by,     cmd->role,
                                              run->op.owner,    "drill run", subject,
                                              cmd->reason,      NULL,        run->op.id};
        rc = gtm_journal_commit(
            run->host->store,
            &(struct gtm_journal_write){&run->op, GTM_STORE_ABSENT, &audit, more, 3}, done, arg);
    }
    gtm_free(text);
    gtm_free(state_text);
    gtm_json_free(state);
    return rc;
}

int drills__begin(struct gtm_drills *drills, const struct gtm_drill_command *cmd, int64_t slot_ms,
                  char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                  struct gtm_error *err)
{
    struct drills__run *run;
    int rc = prepare_run(drills, cmd, slot_ms, &run, err);
    if (!rc && gtm_journal_running(drills->host->store, GTM_DRILL_SUBJECT, ret_id))
        rc = gtm_error_set(
            err, GTM_ESTATE,
            "drill %s is still running, and only one runs at a time: gtmctl drill show", ret_id);
    if (!rc) {
        memcpy(ret_id, run->op.id, GTM_OPERATION_ID_BYTES);
        rc = commit_beginning(run, cmd, slot_ms, done, arg);
        if (rc)
            gtm_error_set(err, rc, "it has not begun: %s", gtm_err_text(rc));
    }
    drills__run_free(run);
    return rc;
}

int gtm_drills_run(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                   char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                   struct gtm_error *err)
{
    return drills__begin(drills, cmd, 0, ret_id, done, arg, err);
}

/* --- abort --- */

struct stop_ctx {
    struct gtm_drills *drills;
    char id[GTM_OPERATION_ID_BYTES];
    gtm_store_done_fn *done;
    void *arg;
};

/* The override is withdrawn after the commit, or the leader would find it gone and not know why. It
 * is withdrawn even if the commit has failed. */
static void on_stopped(void *arg, const struct gtm_store_result *result)
{
    struct stop_ctx *stopping = arg;
    gtm_practice_withdraw(stopping->drills->opts.operations, stopping->id);
    if (stopping->done)
        stopping->done(stopping->arg, result);
    gtm_free(stopping);
}

/* lint: late — it holds only while its run goes on, so it never replaces a later run's stop. */
static int commit_stop(const struct drills__run *run, const struct gtm_drill_command *cmd,
                       gtm_store_done_fn *done, void *arg)
{
    char subject[DRILLS_KEY_BYTES];
    struct gtm_store_entry running;
    struct stop_ctx *stopping = gtm_calloc(1, sizeof(*stopping));
    struct gtm_json *stop = gtm_codec_document();
    gtm_json_add_str(stop, "operation", run->op.id);
    gtm_json_add_str(stop, "by", cmd->by);
    gtm_json_add_str(stop, "reason", cmd->reason);
    gtm_json_add_bool(stop, "parked", run->op.state == GTM_OPERATION_PARKED);
    int rc = stopping ? gtm_store_get(run->host->store, GTM_RUN_PREFIX GTM_DRILL_SUBJECT, &running)
                      : GTM_ENOMEM;
    snprintf(subject, sizeof(subject), "drill/%s", run->op.to);
    if (!rc) {
        *stopping = (struct stop_ctx){.drills = run->drills, .done = done, .arg = arg};
        memcpy(stopping->id, run->op.id, sizeof(stopping->id));
        const struct gtm_audit_entry audit = {drills__now_ms(run->drills),
                                              cmd->by,
                                              cmd->role,
                                              run->host->now->node->name,
                                              "drill abort",
                                              subject,
                                              cmd->reason,
                                              run->op.id,
                                              NULL};
        const struct gtm_store_change still_runs = {
            .kind = GTM_STORE_CHECK, .key = running.key, .expect = running.revision};
        const struct gtm_doc_write write = {.key = GTM_DRILL_STOP_KEY,
                                            .json = stop,
                                            .expect = GTM_STORE_ANY,
                                            .audit = &audit,
                                            .more = &still_runs,
                                            .more_count = 1};
        rc = gtm_doc_commit(run->host->store, &write, on_stopped, stopping);
    }
    if (rc) {
        gtm_practice_withdraw(run->opts->operations, run->op.id);
        gtm_free(stopping);
    }
    gtm_json_free(stop);
    return rc;
}

int gtm_drills_abort(struct gtm_drills *drills, const struct gtm_drill_command *cmd,
                     char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                     struct gtm_error *err)
{
    struct drills__run *run = NULL;
    int rc = drills__run_read(drills, &run);
    if (rc)
        return rc == GTM_ENOMEM
                   ? gtm_error_set(err, rc, "out of memory")
                   : gtm_error_set(err, GTM_ESTATE, "no drill runs: gtmctl drill list");
    memcpy(ret_id, run->op.id, GTM_OPERATION_ID_BYTES);
    if (cmd->drill && strcmp(cmd->drill, run->op.to) != 0 && strcmp(cmd->drill, ret_id) != 0)
        rc = gtm_error_set(err, GTM_ESTATE, "'%.64s' does not run, but %s does: gtmctl drill abort",
                           cmd->drill, run->op.to);
    else if ((rc = commit_stop(run, cmd, done, arg)))
        gtm_error_set(err, rc, "users are sent back, but the abort is not saved: %s",
                      gtm_err_text(rc));
    drills__run_free(run);
    return rc;
}
