/* SPDX-License-Identifier: Apache-2.0
 *
 * The record of a run, which becomes its report. Its members: deploy/openapi.yaml.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/base/str.h"
#include "gtm/failover/drills/drills_int.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

#define LINES_MAX \
    200 /* of one list; what is not in order is listed beyond that, up to twice as many */

#define ROWS_MAX     100
#define PASSES_MAX   200                /* the newest */
#define SPENT_MAX_MS (INT64_C(1) << 40) /* sums of such do not overflow */

struct gtm_json *drills__copy_runs(const struct gtm_json *state, size_t most)
{
    struct gtm_json *runs = gtm_json_array();
    for (const struct gtm_json *r = gtm_json_first(gtm_json_get(state, "runs")); r && most > 0;
         r = gtm_json_next(r), most--)
        gtm_json_append(runs, gtm_json_copy(r));
    return runs;
}

void drills__record_begin(struct drills__run *run, const struct gtm_drill *conf, int64_t slot_ms)
{
    const struct gtm_operation *op = &run->op;
    const struct drills__entry *entry = drills__find_entry(run->drills, op->to);
    struct gtm_json *record = run->record = gtm_codec_document();
    gtm_json_add_str(record, "id", op->id);
    gtm_json_add_str(record, "drill", op->to);
    gtm_json_add_str(record, "level", op->with);
    gtm_json_add_str(record, "plan", conf->plan ? conf->plan : GTM_DRILL_EVACUATE);
    gtm_json_add_bool(record, "own_plan", conf->plan != NULL);
    gtm_json_add_text(record, "region", op->from);
    gtm_json_add_bool(record, "no_users",
                      conf->level == GTM_DRILL_SWITCHOVER && !conf->plan &&
                          !drills__has_endpoints(run->host->now->intent, op->from));
    gtm_json_add_time(record, "scheduled", slot_ms);
    gtm_json_add_str(record, "by", op->by);
    gtm_json_add_text(record, "reason", op->reason);
    gtm_json_add_time(record, "began", op->began_ms);
    gtm_json_add_i64(record, "duration_ms", (int64_t)conf->duration_ms);
    gtm_json_add(record, "config", conf->item ? gtm_json_copy(conf->item) : gtm_json_object());
    gtm_json_add_str(record, "config_sha256", run->host->now->intent->sha256);
    gtm_json_add_str(record, "version", GTM_VERSION);
    gtm_json_add_null(record, "next_due");
    gtm_json_add_array(record, "checks");
    gtm_json_add_array(record, "measures");
    gtm_json_add_null(record, "scouts");
    gtm_json_add_array(record, "not_exercised");
    gtm_json_add(record, "last_runs",
                 drills__copy_runs(entry ? entry->state.json : NULL, DRILLS_RUNS_SHOW));
    gtm_json_add_object(record, "parts");
    if (drills__no_users(run))
        drills__left_out(run, "users: %s has no endpoints, so only writers moved", op->from);
    drills__record_read(run);
    drills__record_outcome(run);
}

void drills__record_read(struct drills__run *run)
{
    const char *outcome = gtm_json_str(run->record, "outcome", "");
    gtm_drill_read(run->host->now->intent, gtm_json_get(run->record, "config"), &run->conf);
    run->conf.plan = gtm_json_bool(run->record, "own_plan", false)
                         ? gtm_json_str(run->record, "plan", "")
                         : NULL;
    run->conf.region = run->op.from;
    gtm_drill_set_level(&run->conf, run->op.with);
    run->conf.duration_ms = (uint64_t)gtm_json_i64(run->record, "duration_ms", 0);
    run->drill.level = run->conf.level;
    run->drill.duration_ms = run->conf.duration_ms;
    run->drill.settled_ms = (uint64_t)gtm_max(drills__record_spent_ms(run->record, "settling"), 0);
    for (int i = GTM_DRILL_PASS; i < GTM_DRILL_OUTCOMES; i++)
        if (strcmp(outcome, gtm_drill_outcome_words[i]) == 0)
            policy_drill_stop(&run->drill, (enum gtm_drill_outcome)i,
                              gtm_json_str(run->record, "verdict", ""));
}

void drills__record_outcome(struct drills__run *run)
{
    enum gtm_drill_outcome outcome = run->drill.outcome;
    gtm_json_add_str(gtm_json_without(run->record, "outcome"), "outcome",
                     outcome ? gtm_drill_outcome_words[outcome] : NULL);
    gtm_json_add_str(gtm_json_without(run->record, "verdict"), "verdict",
                     outcome ? run->drill.why : NULL);
}

int64_t drills__record_spent_ms(const struct gtm_json *record, const char *step)
{
    int64_t ms = gtm_json_i64(gtm_json_get(record, "spent_ms"), step, -1);
    return ms >= 0 && ms < SPENT_MAX_MS ? ms : -1;
}

void drills__record_step_time(struct drills__run *run)
{
    const char *step = gtm_operation_step(&run->op);
    struct gtm_json *spent = gtm_json_get(run->record, "spent_ms");
    spent = spent ? spent : gtm_json_add_object(run->record, "spent_ms");
    gtm_json_add_i64(gtm_json_without(spent, step), step, (int64_t)run->step_ms);
    if (run->drill.checks[POLICY_CHECK_SETTLING])
        gtm_json_add_i64(gtm_json_without(spent, "settling"), "settling", (int64_t)run->step_ms);
}

/* --- what parts report --- */

void drills__record_forget_checks(struct drills__run *run)
{
    const char *step = gtm_operation_step(&run->op);
    struct gtm_json *kept = gtm_json_array();
    EACH_ITEM(c, gtm_json_get(run->record, "checks"))
        if (!gtm_json_is(c, "step", step))
            gtm_json_append(kept, gtm_json_copy(c));
    gtm_json_add(gtm_json_without(run->record, "checks"), "checks", kept);
}

/* NULL: the list is full. */
static struct gtm_json *list_unless_full(struct drills__run *run, const char *key, bool in_order)
{
    struct gtm_json *list = gtm_json_get(run->record, key);
    return gtm_json_count(list) < (in_order ? LINES_MAX : 2 * (size_t)LINES_MAX) ? list : NULL;
}

void drills__check(struct drills__run *run, const char *name, enum drills__check_result found,
                   const char *fmt, ...)
{
    static const enum policy_check results[] = {POLICY_CHECK_OK,         POLICY_CHECK_WAITS,
                                                POLICY_CHECK_NOT_OK,     POLICY_CHECK_NO_CAPACITY,
                                                POLICY_CHECK_SCALING_UP, POLICY_CHECK_SETTLING};
    char text[GTM_OPERATION_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    if (found != DRILLS_REPORTED)
        policy_drill_add_check(&run->drill, results[found], text);
    struct gtm_json *line = gtm_json_append_object(list_unless_full(run, "checks", !found));
    gtm_json_add_str(line, "step", gtm_operation_step(&run->op));
    gtm_json_add_str(line, "name", name);
    gtm_json_add_bool_if(
        line, "ok", found != DRILLS_WAITS && found != DRILLS_SCALING_UP && found != DRILLS_SETTLING,
        found == DRILLS_OK);
    gtm_json_add_str(line, "text", text);
}

void drills__stop(struct drills__run *run, enum gtm_drill_outcome outcome, const char *fmt, ...)
{
    char text[GTM_OPERATION_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    policy_drill_stop(&run->drill, outcome, text);
}

void drills__left_out(struct drills__run *run, const char *fmt, ...)
{
    char text[GTM_OPERATION_TEXT_BYTES];
    GTM_VSNPRINTF(text, sizeof(text), fmt);
    gtm_json_append_str(list_unless_full(run, "not_exercised", true), text);
}

static void add_unknown_check(struct drills__run *run, const struct drills__measure *m)
{
    char text[GTM_OPERATION_TEXT_BYTES];
    if (m->actual < 0)
        snprintf(text, sizeof(text), "%s: not measured", m->what);
    else
        snprintf(text, sizeof(text), "%s: between %.0f and %.0f %s, and the target is %.0f",
                 m->what, m->at_least, m->actual, m->unit, m->target);
    policy_drill_add_check(&run->drill, POLICY_CHECK_WAITS, text);
}

void drills__measure(struct drills__run *run, const struct drills__measure *m)
{
    bool has_target = m->target >= 0, known = m->actual >= 0;
    /* An interval with the target inside it proves nothing either way. */
    known = known && !(m->at_least >= 0 && m->at_least <= m->target && m->actual > m->target);
    if (has_target && known && m->actual > m->target)
        drills__stop(run, GTM_DRILL_FAIL, "%s: %.0f %s, above the target of %.0f", m->what,
                     m->actual, m->unit, m->target);
    if (has_target && !known)
        add_unknown_check(run, m);
    struct gtm_json *line = gtm_json_append_object(
        list_unless_full(run, "measures", !has_target || (known && m->actual <= m->target)));
    gtm_json_add_str(line, "what", m->what);
    gtm_json_add_str(line, "unit", m->unit);
    gtm_json_add_figure(line, "target", m->target);
    gtm_json_add_figure(line, "actual", m->actual);
    gtm_json_add_figure(line, "at_least", m->at_least);
    gtm_json_add_figure(line, "forecast", m->forecast);
    gtm_json_add_bool_if(line, "ok", has_target && known, m->actual <= m->target);
}

void drills__figure(struct drills__run *run, const char *what, const char *unit, double target,
                    double actual)
{
    drills__measure(run, &(struct drills__measure){what, unit, target, actual, -1, -1});
}

struct gtm_json *drills__add_row(struct gtm_json *data, const char *title)
{
    if (!gtm_json_pointer(data, "/tables/0/rows")) {
        struct gtm_json *table =
            gtm_json_append_object(gtm_json_add_array(gtm_json_without(data, "tables"), "tables"));
        gtm_json_add_str(table, "title", title);
        gtm_json_add_array(table, "rows");
    }
    struct gtm_json *rows = gtm_json_get(gtm_json_first(gtm_json_get(data, "tables")), "rows");
    return gtm_json_count(rows) < ROWS_MAX ? gtm_json_append_object(rows) : NULL;
}

void drills__record_action(struct drills__run *run, const char *kind, const char *who,
                           const char *what)
{
    char action[2 * GTM_OPERATION_TEXT_BYTES];
    struct gtm_json *all = gtm_json_get(run->record, "parts"), *data = gtm_json_get(all, "deeds");
    data = data ? data : gtm_json_add_object(all, "deeds");
    snprintf(action, sizeof(action), "%s %s", who, what);
    if (gtm_json_is(data, kind, action))
        return;
    gtm_json_add_str(gtm_json_without(data, kind), kind, action);
    struct gtm_json *row = drills__add_row(data, "Who did what");
    gtm_json_add_str(row, "step", gtm_operation_step(&run->op));
    gtm_json_add_str(row, "who", who);
    gtm_json_add_str(row, "what", what);
}

/* --- its size --- */

static void empty_list(struct gtm_json *object, const char *key)
{
    if (gtm_json_get(object, key))
        gtm_json_add_array(gtm_json_without(object, key), key);
}

/* What is missed least goes first. False: nothing more can go. */
static bool shorten_record(struct drills__run *run, size_t round)
{
    static const char *const lists[] = {"checks", "measures", "not_exercised"};
    static const char note[] = "this report: it was too long to be stored, and lacks details";
    struct gtm_json *record = run->record;
    if (round > sizeof(lists) / sizeof(lists[0]))
        return false;
    if (round > 0)
        empty_list(record, lists[round - 1]);
    empty_list(gtm_json_get(record, "scouts"), "phases");
    for (struct gtm_json *data = gtm_json_first(gtm_json_get(record, "parts")); data;
         data = gtm_json_next(data))
        empty_list(data, "tables");
    const struct gtm_json *line = gtm_json_first(gtm_json_get(record, "not_exercised"));
    while (gtm_json_as_str(line) && strcmp(gtm_json_as_str(line), note) != 0)
        line = gtm_json_next(line);
    if (!line)
        gtm_json_append_str(gtm_json_get(record, "not_exercised"), note);
    return true;
}

/* A record that no store takes would never end, and no other drill would run again. */
char *drills__record_print(struct drills__run *run)
{
    char *text = gtm_json_print(run->record, false);
    for (size_t round = 0; text && strlen(text) > GTM_STORE_VALUE_MAX && shorten_record(run, round);
         round++) {
        gtm_free(text);
        text = gtm_json_print(run->record, false);
    }
    return text;
}

/* --- the end --- */

void drills__record_conclude(struct drills__run *run)
{
    struct policy_drill *drill = &run->drill;
    const struct gtm_json *measures = gtm_json_get(run->record, "measures");
    const struct gtm_json *m = gtm_json_first(measures);
    char what[128], duration[32];
    if (drill->checks[POLICY_CHECK_WAITS])
        drills__stop(run, GTM_DRILL_INCONCLUSIVE, "%s", drill->first_text[POLICY_CHECK_WAITS]);
    const struct gtm_json *errors = gtm_json_pointer(run->record, "/parts/errors");
    if (errors)
        snprintf(what, sizeof(what), "autoshift moved %.0f %% of the users of %s within %.0f s",
                 gtm_json_num(errors, "percent", 0), run->op.from,
                 gtm_json_num(errors, "last_ms", 0) / 1000);
    else if (gtm_drill_moves(drill->level) && run->op.from[0])
        snprintf(what, sizeof(what), "%s was %s for %s", run->op.from,
                 drill->level == GTM_DRILL_FAULT ? "taken for lost" : "left",
                 gtm_duration_format(drill->duration_ms, duration));
    else if (drill->text[0])
        snprintf(what, sizeof(what), "%.127s", drill->text);
    else
        snprintf(what, sizeof(what), "all %zu checks passed",
                 gtm_json_count(gtm_json_get(run->record, "checks")));
    while (m && !gtm_json_bool(m, "ok", false))
        m = gtm_json_next(m);
    if (m)
        snprintf(drill->text, sizeof(drill->text), "%s; %.100s: %.0f %.16s (target %.0f %.16s)",
                 what, gtm_json_str(m, "what", ""), gtm_json_num(m, "actual", 0),
                 gtm_json_str(m, "unit", ""), gtm_json_num(m, "target", 0),
                 gtm_json_str(m, "unit", ""));
    else
        snprintf(drill->text, sizeof(drill->text), "%s", what);
}

void drills__record_timeline(struct gtm_json *record, const struct gtm_operation *op)
{
    gtm_json_add_time(gtm_json_without(record, "ended"), "ended", op->ended_ms);
    gtm_json_add_str(gtm_json_without(record, "step"), "step",
                     gtm_operation_ended(op) ? NULL : gtm_operation_step(op));
    struct gtm_json *timeline =
        gtm_json_add_array(gtm_json_without(record, "timeline"), "timeline");
    for (const struct gtm_step *s = op->steps; s < op->steps + op->steps_count; s++) {
        struct gtm_json *line = gtm_json_append_object(timeline);
        gtm_json_add_str(line, "step", s->name);
        gtm_json_add_time(line, "began", s->began_ms);
        gtm_json_add_time(line, "ended", s->ended_ms);
        gtm_json_add_figure(line, "took_ms",
                            s->ended_ms ? (double)drills__record_spent_ms(record, s->name) : -1);
        bool last = s + 1 == op->steps + op->steps_count && gtm_operation_ended(op);
        gtm_json_add_str(line, "found", last && !s->found[0] ? op->why : s->found);
    }
    gtm_json_without(record, "spent_ms");
}

static struct gtm_json *make_summary(const struct drills__run *run)
{
    static const char *const keys[] = {"id",     "outcome", "verdict", "level",
                                       "region", "began",   "ended"};
    struct gtm_json *line = gtm_json_object();
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        gtm_json_add_str(line, keys[i], gtm_json_str(run->record, keys[i], NULL));
    bool moved = gtm_drill_moves(run->conf.level) && !drills__no_users(run);
    /* The first measure of a drill that moves users is their outage. */
    gtm_json_add_figure(
        line, "outage_ms",
        moved ? gtm_json_as_num(gtm_json_pointer(run->record, "/measures/0/actual"), -1) : -1);
    gtm_json_add_figure(line, "target_ms", moved ? (double)run->conf.target_ms : -1);
    static const char *const restored[] = {"recovery_ms", "recovery_point_ms"};
    const struct gtm_json *copy = gtm_json_pointer(run->record, "/parts/copy");
    for (size_t i = 0; run->conf.level == GTM_DRILL_RESTORE && i < 2; i++)
        gtm_json_add_figure(line, restored[i], gtm_json_num(copy, restored[i], -1));
    return line;
}

static void add_pass(struct gtm_json *passes, const struct drills__run *run, const char *kind,
                     const char *name, int64_t end_ms)
{
    char subject[DRILLS_KEY_BYTES];
    if (!name || !name[0])
        return;
    snprintf(subject, sizeof(subject), "%s/%.64s", kind, name);
    struct gtm_json *pass = gtm_json_add_object(gtm_json_without(passes, subject), subject);
    gtm_json_add_str(pass, "level", run->op.with);
    gtm_json_add_i64(pass, "duration_ms",
                     gtm_drill_moves(run->conf.level) ? (int64_t)run->conf.duration_ms : 0);
    gtm_json_add_time(pass, "at", end_ms);
}

/* Readiness: for each region and group, when it passed last, and how much was asked of it. */
static void record_passes(const struct drills__run *run, struct gtm_json *state, int64_t end_ms)
{
    struct gtm_json *passes = gtm_json_object();
    add_pass(passes, run, "region", run->op.from, end_ms);
    add_pass(passes, run, "group", gtm_json_str(run->conf.with, "group", NULL), end_ms);
    EACH_ITEM(g, gtm_json_pointer(run->record, "/parts/writers/groups"))
        add_pass(passes, run, "group", gtm_json_str(g, "group", NULL), end_ms);
    for (const struct gtm_json *p = gtm_json_first(gtm_json_get(state, "passes"));
         p && gtm_json_count(passes) < PASSES_MAX; p = gtm_json_next(p))
        if (gtm_json_key(p) && !gtm_json_get(passes, gtm_json_key(p)))
            gtm_json_add(passes, gtm_json_key(p), gtm_json_copy(p));
    gtm_json_add(gtm_json_without(state, "passes"), "passes", passes);
}

/* The drill's state with this run, new. */
static char *state_after(struct drills__run *run, const struct drills__entry *entry,
                         const struct gtm_json *line, int64_t end_ms)
{
    struct gtm_json *state = drills__state_copy(run->drills, entry), *runs = gtm_json_array();
    gtm_json_append(runs, gtm_json_copy(line));
    size_t count = 1;
    for (const struct gtm_json *r = gtm_json_first(gtm_json_get(state, "runs"));
         r && count++ < DRILLS_RUNS_KEEP; r = gtm_json_next(r))
        gtm_json_append(runs, gtm_json_copy(r));
    gtm_json_add(gtm_json_without(state, "runs"), "runs", runs);
    if (run->drill.outcome == GTM_DRILL_PASS) {
        struct gtm_json *regions = gtm_json_get(state, "regions");
        regions = regions ? regions : gtm_json_add_object(state, "regions");
        gtm_json_add_i64(gtm_json_without(state, "passed_ms"), "passed_ms", end_ms);
        record_passes(run, state, end_ms);
        if (gtm_drill_moves(run->conf.level) && run->op.from[0])
            gtm_json_add_i64(gtm_json_without(regions, run->op.from), run->op.from, end_ms);
    } else { /* `level: next` climbs only from a pass */
        gtm_json_without(state, "turn_level");
    }
    return gtm_json_take(state);
}

/* lint: late — goes with the operation, over its revision. */
static struct gtm_store_change deletion(const char *key)
{
    return (struct gtm_store_change){.kind = GTM_STORE_DELETE, .key = key, .expect = GTM_STORE_ANY};
}

/* lint: late — goes with the operation, over its revision. */
int drills__record_end(struct drills__run *run, const struct gtm_operation *op)
{
    const struct drills__entry *entry = drills__find_entry(run->drills, op->to);
    char keys[2][DRILLS_KEY_BYTES], subject[DRILLS_KEY_BYTES];
    struct gtm_drill_change kept = {0};
    int64_t next_ms = 0;
    if (entry && !entry->error.text[0] &&
        policy_schedule_next(&entry->schedule, op->ended_ms, &next_ms))
        gtm_json_add_time(gtm_json_without(run->record, "next_due"), "next_due", next_ms);
    drills__record_timeline(run->record, op);
    char *report = drills__record_print(run);
    struct gtm_json *line = make_summary(run);
    char *state = state_after(run, entry, line, op->ended_ms);
    char sha256[GTM_SHA256_HEX_BYTES];
    const char *verdict = op->why[0] ? op->why : op->steps[op->steps_count - 1].found;
    int rc = report && state && gtm_sha256_hex(report, strlen(report), sha256)
                 ? drills__kept_add(run->drills, op->to, line, strlen(report), &kept)
                 : GTM_ENOMEM;
    snprintf(keys[0], DRILLS_KEY_BYTES, GTM_DRILL_REPORT_PREFIX "%s", op->id);
    drills__state_key(op->to, keys[1]);
    snprintf(subject, sizeof(subject), "drill/%s", op->to);
    if (!rc) {
        /* Of a drill that has left the configuration, the state stays as it is. */
        struct gtm_store_change more[] = {
            {GTM_STORE_PUT, keys[0], report, strlen(report), GTM_STORE_ANY, false},
            deletion(GTM_DRILL_RUN_KEY),
            deletion(GTM_DRILL_STOP_KEY),
            gtm_drill_change_step(&kept),
            {GTM_STORE_PUT, keys[1], state, strlen(state), entry ? entry->state.revision : 0,
             false}};
        const struct gtm_audit_entry audit = {op->ended_ms, "gtmd",         "gtmd",
                                              op->owner,    "drill report", subject,
                                              verdict,      op->id,         sha256};
        /* A later version's document stays as it is, and does not keep the run from ending. */
        size_t count = gtm_doc_spare_later(run->host->store, more, entry ? 5 : 4);
        rc = gtm_journal_commit(run->host->store,
                                &(struct gtm_journal_write){op, run->revision, &audit, more, count},
                                gtm_task_committed, run->task);
    }
    gtm_free(report);
    gtm_free(kept.text);
    gtm_json_free(line);
    gtm_free(state);
    return rc;
}
