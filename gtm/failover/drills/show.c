/* SPDX-License-Identifier: Apache-2.0
 *
 * What people see of drills: list, calendar, problems, metrics. Silence is an alarm, too: a drill
 * is overdue by the age of its last pass, on every node, whether or not anybody leads.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>
#include <string.h>

#define SLOTS_MAX 500
#define DAY_MS    86400000

static bool next_slot(const struct drills__entry *entry, int64_t after_ms, int64_t *ret_ms)
{
    return !entry->error.text[0] && policy_schedule_next(&entry->schedule, after_ms, ret_ms);
}

/* Returns why the slot would not run, or NULL. */
static const char *held_why(const struct gtm_drills *drills, const struct drills__entry *entry,
                            const struct gtm_drill *run, int64_t slot_ms,
                            char why[GTM_OPERATION_TEXT_BYTES])
{
    if (entry->error.text[0])
        return entry->error.text;
    if (!slot_ms)
        return "its schedule never fires";
    return drills__is_forbidden(drills->intent, run, slot_ms, why) ? why : NULL;
}

static const char *or_null(const char *text)
{
    return text[0] ? text : NULL;
}

static bool is_overdue(const struct gtm_drills *drills, const struct drills__entry *entry)
{
    return drills__now_ms(drills) > drills__overdue_ms(drills, entry);
}

/* False: none runs. */
static bool read_running(const struct gtm_drills *drills, struct gtm_operation *ret)
{
    char id[GTM_OPERATION_ID_BYTES];
    return gtm_journal_running(drills->host->store, GTM_DRILL_SUBJECT, id) &&
           gtm_journal_get(drills->host->store, id, ret, NULL, NULL) == GTM_OK;
}

/* Takes runs. */
static struct gtm_json *item_of(const struct gtm_drills *drills, struct drills__entry *entry,
                                const struct gtm_operation *running, struct gtm_json *runs)
{
    const struct gtm_drill *conf = &entry->conf, next = drills__next_run(drills, entry, NULL, 0);
    struct gtm_json *item = gtm_json_object();
    char why[GTM_OPERATION_TEXT_BYTES];
    int64_t next_ms = 0;
    if (!next_slot(entry, drills__now_ms(drills), &next_ms))
        next_ms = 0;
    if (running && strcmp(running->to, conf->name) != 0)
        running = NULL;
    gtm_json_add_str(item, "name", conf->name);
    gtm_json_add_str(item, "level",
                     conf->rotates ? GTM_DRILL_NEXT : gtm_drill_level_words[conf->level]);
    gtm_json_add_str(item, "next_level", gtm_drill_level_words[next.level]);
    gtm_json_add_str(item, "plan", conf->plan ? conf->plan : GTM_DRILL_EVACUATE);
    gtm_json_add_str(item, "region", or_null(conf->region[0] ? conf->region : next.region));
    gtm_json_add_str(item, "next_region", or_null(next.region));
    gtm_json_add_str(item, "schedule", conf->schedule);
    gtm_json_add_str(item, "timezone", conf->timezone);
    gtm_json_add_i64(item, "duration_ms", (int64_t)conf->duration_ms);
    gtm_json_add_str(item, "calendar", conf->calendar);
    gtm_json_add_time(item, "next", next_ms);
    gtm_json_add_str(item, "held_why", held_why(drills, entry, &next, next_ms, why));
    gtm_json_add_bool(item, "overdue", is_overdue(drills, entry));
    gtm_json_add_time(item, "overdue_at", drills__overdue_ms(drills, entry));
    gtm_json_add_time(item, "last_pass", gtm_json_i64(entry->state.json, "passed_ms", 0));
    const struct gtm_json *passes = gtm_json_get(entry->state.json, "passes");
    gtm_json_add(item, "passes", passes ? gtm_json_copy(passes) : gtm_json_object());
    gtm_json_add_str(item, "running", running ? running->id : NULL);
    gtm_json_add_str(item, "step", running ? gtm_operation_step(running) : NULL);
    gtm_json_add_time(item, "missed", gtm_json_i64(entry->state.json, "missed_ms", 0));
    gtm_json_add(item, "runs", runs);
    return item;
}

struct gtm_json *gtm_drills_list(struct gtm_drills *drills, size_t runs)
{
    struct gtm_operation op;
    if (!drills__refresh(drills))
        return NULL;
    const struct gtm_operation *running = read_running(drills, &op) ? &op : NULL;
    struct gtm_json *list = gtm_json_array();
    for (size_t i = 0; i < drills->count; i++)
        gtm_json_append(list, item_of(drills, &drills->entries[i], running,
                                      drills__copy_runs(drills->entries[i].state.json, runs)));
    return list;
}

struct gtm_json *gtm_drills_get(struct gtm_drills *drills, const char *name)
{
    struct gtm_operation op;
    struct drills__entry *entry = drills__find_entry(drills, name);
    return entry ? item_of(drills, entry, read_running(drills, &op) ? &op : NULL,
                           drills__kept_runs(drills, entry))
                 : NULL;
}

struct gtm_json *gtm_drills_calendar(struct gtm_drills *drills, unsigned days)
{
    struct {
        int64_t at_ms;
        unsigned ahead;
    } *next = drills__refresh(drills) ? gtm_calloc(drills->count + 1, sizeof(*next)) : NULL;
    int64_t now_ms = drills__now_ms(drills), busy_ms = 0;
    const char *busy_with = "";
    char why[GTM_OPERATION_TEXT_BYTES];
    if (!next)
        return NULL;
    struct gtm_json *list = gtm_json_array();
    for (size_t i = 0; i <= drills->count; i++)
        if (i == drills->count || !next_slot(&drills->entries[i], now_ms, &next[i].at_ms))
            next[i].at_ms = INT64_MAX;
    for (int slots = 0; slots < SLOTS_MAX; slots++) {
        size_t first = 0;
        for (size_t i = 1; i < drills->count; i++)
            first = next[i].at_ms < next[first].at_ms ? i : first;
        int64_t at_ms = next[first].at_ms;
        if (at_ms > now_ms + (int64_t)days * DAY_MS)
            break;
        struct drills__entry *entry = &drills->entries[first];
        const struct gtm_drill run = drills__next_run(drills, entry, NULL, next[first].ahead);
        const char *held = held_why(drills, entry, &run, at_ms, why);
        int64_t until_ms = at_ms + drills__total_ms(drills->intent, &run);
        struct gtm_json *item = gtm_json_append_object(list);
        gtm_json_add_str(item, "drill", entry->conf.name);
        gtm_json_add_str(item, "level", gtm_drill_level_words[run.level]);
        gtm_json_add_str(item, "region", or_null(run.region));
        gtm_json_add_time(item, "at", at_ms);
        gtm_json_add_time(item, "until", until_ms);
        next[first].ahead += at_ms >= busy_ms;
        if (!held && at_ms < busy_ms) {
            snprintf(why, sizeof(why), "drill %s still runs then", busy_with);
            held = why;
        } else if (!held) {
            busy_ms = gtm_drill_moves(entry->conf.level) ? until_ms : at_ms + 1;
            busy_with = entry->conf.name;
        }
        gtm_json_add_str(item, "held_why", held);
        if (!next_slot(entry, at_ms, &next[first].at_ms))
            next[first].at_ms = INT64_MAX;
    }
    gtm_free(next);
    return list;
}

struct gtm_json *gtm_drills_running(struct gtm_drills *drills)
{
    struct drills__run *run = NULL;
    if (drills__run_read(drills, &run))
        return NULL;
    struct gtm_json *record = run->record;
    drills__record_timeline(record, &run->op);
    run->record = NULL;
    drills__run_free(run);
    return record;
}

/* --- problems --- */

static void add_run_problem(const struct gtm_drills *drills, struct gtm_problem_list *list)
{
    struct gtm_operation op;
    char subject[DRILLS_KEY_BYTES];
    if (!read_running(drills, &op))
        return;
    snprintf(subject, sizeof(subject), "drill/%s", op.to);
    if (op.state == GTM_OPERATION_PARKED)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                GTM_PROBLEM_CRITICAL, "OperationParked", subject,
                "gtmctl drill show lists what is left; gtmctl drill abort stops waiting for it", 0},
            "the drill is blocked while it undoes its changes: %s", op.why);
    else if (policy_drill_step(&op) > POLICY_DRILL_PRECHECK)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "DrillRuns", subject,
                                              "gtmctl drill abort ends it", op.began_ms},
                        "level %s%s%s, started by %s", op.with, op.from[0] ? " of " : "", op.from,
                        op.automatic ? "its schedule" : op.by);
}

static void add_drill_problems(const struct gtm_drills *drills, const struct drills__entry *entry,
                               struct gtm_problem_list *list)
{
    const struct gtm_json *last = gtm_json_first(gtm_json_get(entry->state.json, "runs"));
    const char *outcome = gtm_json_str(last, "outcome", "PASS");
    int64_t passed_ms = gtm_json_i64(entry->state.json, "passed_ms", 0);
    char subject[DRILLS_KEY_BYTES], hint[2 * DRILLS_KEY_BYTES], at[GTM_TIME_TEXT_BYTES];
    snprintf(subject, sizeof(subject), "drill/%s", entry->conf.name);
    snprintf(hint, sizeof(hint), "gtmctl drill %s %s says why; then gtmctl drill run %s",
             last ? "report" : "show", entry->conf.name, entry->conf.name);
    if (strcmp(outcome, "PASS") != 0 && strcmp(outcome, "ABORTED") != 0)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "DrillFailed", subject, hint, 0},
                        "%s: %s", outcome, gtm_json_str(last, "verdict", ""));
    if (is_overdue(drills, entry))
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "DrillOverdue", subject, hint,
                                              drills__overdue_ms(drills, entry)},
                        "%s%s%s%s%s", passed_ms ? "its last pass was at " : "it has never passed",
                        passed_ms ? gtm_time_format(passed_ms, at) : "",
                        entry->error.text[0] ? "; " : "", entry->error.text,
                        entry->conf.overdue_lowers
                            ? "; until it passes, automatic failovers wait for an approval"
                            : "");
}

void drills__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_drills *drills = self;
    if (!drills__refresh(drills))
        return;
    add_run_problem(drills, list);
    drills__kept_problems(drills, list);
    for (size_t i = 0; i < drills->count; i++)
        add_drill_problems(drills, &drills->entries[i], list);
}

/* --- metrics --- */

/* A figure of each drill's last run, if that has measured it. */
static void add_seconds(const struct gtm_drills *drills, struct gtm_metrics *m, const char *key)
{
    for (const struct drills__entry *e = drills->entries; e < drills->entries + drills->count;
         e++) {
        double ms = gtm_json_num(gtm_json_first(gtm_json_get(e->state.json, "runs")), key, -1);
        if (ms >= 0)
            gtm_metrics_sample(m, ms / 1000, "drill", e->conf.name, NULL);
    }
}

void drills__metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_drills *drills = self;
    struct gtm_operation op;
    if (!drills__refresh(drills) || !drills->count)
        return;
    const struct drills__entry *end = drills->entries + drills->count;
    bool runs = read_running(drills, &op);
    gtm_metrics_family(m, "gtm_drill_in_progress", "gauge", "1 while the drill runs.");
    for (const struct drills__entry *e = drills->entries; e < end; e++)
        gtm_metrics_sample(m, runs && strcmp(op.to, e->conf.name) == 0, "drill", e->conf.name,
                           NULL);
    gtm_metrics_family(m, "gtm_drill_overdue", "gauge",
                       "1 if the drill is overdue: two rounds of its schedule, or the first one, "
                       "have gone by without a pass.");
    for (const struct drills__entry *e = drills->entries; e < end; e++)
        gtm_metrics_sample(m, is_overdue(drills, e), "drill", e->conf.name, NULL);
    gtm_metrics_family(m, "gtm_drill_last_pass_timestamp_seconds", "gauge",
                       "When the drill passed last; 0 = never.");
    for (const struct drills__entry *e = drills->entries; e < end; e++)
        gtm_metrics_sample(m, gtm_json_num(e->state.json, "passed_ms", 0) / 1000, "drill",
                           e->conf.name, NULL);
    gtm_metrics_family(
        m, "gtm_drill_recovery_time_seconds", "gauge",
        "How long the last run of a restore drill took to get a server that takes writes.");
    add_seconds(drills, m, "recovery_ms");
    gtm_metrics_family(
        m, "gtm_drill_recovery_point_seconds", "gauge",
        "How old the last commit in the WAL archive was in the last run of a restore drill.");
    add_seconds(drills, m, "recovery_point_ms");
    gtm_metrics_family(m, "gtm_drill_region_last_pass_timestamp_seconds", "gauge",
                       "When the drill last passed with this region's users moved away.");
    for (const struct drills__entry *e = drills->entries; e < end; e++)
        EACH_ITEM(r, gtm_json_get(e->state.json, "regions"))
            gtm_metrics_sample(m, gtm_json_as_num(r, 0) / 1000, "drill", e->conf.name, "region",
                               gtm_json_key(r), NULL);
}
