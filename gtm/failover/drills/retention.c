/* SPDX-License-Identifier: Apache-2.0
 *
 * Which reports are kept, and which one goes when they are too many or too large.
 *
 *     drill/kept/<name>   {"v": 1, "runs": [{id, outcome, region, began, bytes, notes_bytes}…]}
 *
 * The newest first. It changes in the commit of each report and each note, and outlives its drill.
 * Nodes parse it only when it has changed or is asked for.
 */
#include "gtm/base/mem.h"
#include "gtm/failover/drills/drills_int.h"

#include <stdio.h>
#include <string.h>

#define RUNS_MAX 800 /* of one drill; their list is one value of the store */
/* Of all drills: a quarter of a standalone node's store, a sixteenth of etcd's usual quota. */
#define STANDALONE_BYTES_MAX (8u << 20)
#define CLUSTER_BYTES_MAX    (128u << 20)
#define UNKNOWN_BYTES        (16u << 10)
#define NEARLY_FULL          0.95

struct gtm_store_change gtm_drill_change_step(const struct gtm_drill_change *change)
{
    return (struct gtm_store_change){GTM_STORE_PUT,        change->key,      change->text,
                                     strlen(change->text), change->revision, false};
}

static struct gtm_json *line_of(const struct gtm_json *summary)
{
    static const char *const keys[] = {"id", "outcome", "region", "began"};
    struct gtm_json *line = gtm_json_object();
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        gtm_json_add_str(line, keys[i], gtm_json_str(summary, keys[i], NULL));
    return line;
}

/* New. Without a list, what the drill's state knows is the beginning of one. */
static struct gtm_json *read_runs(const struct gtm_drills *drills, const char *drill,
                                  struct gtm_drill_change *ret)
{
    char key[DRILLS_KEY_BYTES];
    *ret = (struct gtm_drill_change){0};
    snprintf(ret->key, sizeof(ret->key), GTM_DRILL_KEPT_PREFIX "%.63s", drill);
    struct gtm_json *doc = gtm_doc_read(drills->host->store, ret->key, &ret->revision);
    bool listed = gtm_json_type(gtm_json_get(doc, "runs")) == GTM_JSON_ARRAY;
    struct gtm_json *runs = listed ? drills__copy_runs(doc, SIZE_MAX) : gtm_json_array();
    gtm_json_free(doc);
    drills__state_key(drill, key);
    doc = listed ? NULL : gtm_doc_read(drills->host->store, key, NULL);
    EACH_ITEM(r, gtm_json_get(doc, "runs"))
        gtm_json_append(runs, line_of(r));
    gtm_json_free(doc);
    return runs;
}

/* Takes runs. */
static int print_runs(struct gtm_json *runs, struct gtm_drill_change *change)
{
    struct gtm_json *doc = gtm_codec_document();
    gtm_json_add(doc, "runs", runs);
    change->text = gtm_json_take(doc);
    return change->text ? GTM_OK : GTM_ENOMEM;
}

static bool is_run(const struct gtm_json *line, const char *id)
{
    return gtm_json_is(line, "id", id);
}

static struct gtm_json *find_run(const struct gtm_json *runs, const char *id)
{
    struct gtm_json *line = gtm_json_first(runs);
    while (line && !is_run(line, id))
        line = gtm_json_next(line);
    return line;
}

static void append_except(struct gtm_json *to, const struct gtm_json *runs, const char *id)
{
    EACH_ITEM(r, runs)
        if (!is_run(r, id))
            gtm_json_append(to, gtm_json_copy(r));
}

int drills__kept_add(const struct gtm_drills *drills, const char *drill,
                     const struct gtm_json *summary, size_t bytes, struct gtm_drill_change *ret)
{
    struct gtm_json *was = read_runs(drills, drill, ret), *runs = was ? gtm_json_array() : NULL;
    struct gtm_json *line = line_of(summary);
    gtm_json_add_i64(line, "bytes", (int64_t)bytes);
    gtm_json_append(runs, line);
    append_except(runs, was, gtm_json_str(summary, "id", ""));
    gtm_json_free(was);
    return print_runs(runs, ret);
}

int gtm_drills_note_change(const struct gtm_drills *drills, const char *drill, const char *id,
                           size_t notes_bytes, struct gtm_drill_change *ret)
{
    struct gtm_json *runs = read_runs(drills, drill, ret), *line = find_run(runs, id);
    gtm_json_add_i64(gtm_json_without(line, "notes_bytes"), "notes_bytes", (int64_t)notes_bytes);
    return print_runs(runs, ret);
}

static bool has_notes(const struct gtm_json *line)
{
    return gtm_json_num(line, "notes_bytes", 0) > 0;
}

struct gtm_json *drills__kept_runs(const struct gtm_drills *drills,
                                   const struct drills__entry *entry)
{
    struct gtm_drill_change read;
    struct gtm_json *kept = read_runs(drills, entry->conf.name, &read);
    struct gtm_json *runs = kept ? gtm_json_array() : NULL;
    EACH_ITEM(r, kept) {
        const struct gtm_json *whole =
            find_run(gtm_json_get(entry->state.json, "runs"), gtm_json_str(r, "id", ""));
        struct gtm_json *line = whole ? gtm_json_copy(whole) : line_of(r);
        if (!whole) {
            gtm_json_add_null(line, "verdict");
            gtm_json_add_null(line, "ended");
        }
        gtm_json_add_bool(line, "noted", has_notes(r));
        gtm_json_append(runs, line);
    }
    gtm_json_free(kept);
    return runs;
}

/* --- which one goes --- */

/* The oldest to which nobody has added anything; but none of the newer half, which people have yet
 * to read, for the sake of an old one. */
static struct drills__removal next_removal(const char *drill, const struct gtm_json *runs)
{
    struct drills__removal removal = {0};
    const struct gtm_json *plain = NULL, *last = NULL;
    size_t place = 0, half = gtm_json_count(runs) / 2;
    EACH_ITEM(r, runs) {
        plain = place++ >= half && !has_notes(r) ? r : plain;
        last = r;
    }
    snprintf(removal.drill, sizeof(removal.drill), "%s", drill);
    snprintf(removal.id, sizeof(removal.id), "%s", gtm_json_str(plain ? plain : last, "id", ""));
    removal.has_notes = !plain;
    return removal;
}

struct usage {
    struct gtm_drills *drills;
    double bytes, most_bytes;
    struct drills__removal of_largest;
};

static void check_fill(struct gtm_drills *drills, struct drills__removal removal, double fill,
                       const char *why)
{
    removal.why = why;
    if (fill > 1)
        drills->kept.due = removal;
    if (fill >= NEARLY_FULL && removal.has_notes)
        drills->kept.at_risk = removal;
}

static int visit_list(void *arg, const struct gtm_store_entry *entry)
{
    struct usage *s = arg;
    struct gtm_json *doc = gtm_json_parse(entry->value, entry->value_len, NULL);
    const struct gtm_json *runs = gtm_json_get(doc, "runs");
    struct drills__removal removal = next_removal(entry->key + strlen(GTM_DRILL_KEPT_PREFIX), runs);
    double bytes = 0;
    EACH_ITEM(r, runs)
        bytes += gtm_json_num(r, "bytes", UNKNOWN_BYTES) + gtm_json_num(r, "notes_bytes", 0);
    check_fill(s->drills, removal, (double)gtm_json_count(runs) / RUNS_MAX,
               "a drill keeps 800 reports");
    s->bytes += bytes;
    if (bytes > s->most_bytes) {
        s->most_bytes = bytes;
        s->of_largest = removal;
    }
    gtm_json_free(doc);
    return 0;
}

/* The drill that takes most space loses a report, so a frequent one never evicts a yearly one's. */
static void measure_usage(struct gtm_drills *drills)
{
    struct usage s = {.drills = drills};
    bool standalone = !drills->opts.groups;
    if (drills->kept.known)
        return;
    drills->kept.due = drills->kept.at_risk = (struct drills__removal){0};
    drills->kept.known =
        gtm_store_list(drills->host->store, GTM_DRILL_KEPT_PREFIX, visit_list, &s) == 0;
    check_fill(drills, s.of_largest,
               s.bytes / (standalone ? STANDALONE_BYTES_MAX : CLUSTER_BYTES_MAX),
               standalone ? "all reports may take 8 MiB" : "all reports may take 128 MiB");
}

/* lint: late — goes with the list of runs, over its revision. */
static void commit_removal(struct gtm_drills *drills, const struct drills__removal *removal,
                           const struct gtm_audit_entry *audit)
{
    char report[DRILLS_KEY_BYTES], notes[DRILLS_KEY_BYTES];
    struct gtm_drill_change list;
    struct gtm_json *was = read_runs(drills, removal->drill, &list);
    struct gtm_json *runs = was ? gtm_json_array() : NULL;
    append_except(runs, was, removal->id);
    gtm_json_free(was);
    snprintf(report, sizeof(report), GTM_DRILL_REPORT_PREFIX "%s", removal->id);
    snprintf(notes, sizeof(notes), GTM_DRILL_NOTES_PREFIX "%s", removal->id);
    (void)print_runs(runs, &list); /* without a text the write fails for lack of memory */
    const struct gtm_store_change more[] = {
        {.kind = GTM_STORE_DELETE, .key = report, .expect = GTM_STORE_ANY},
        {.kind = GTM_STORE_DELETE, .key = notes, .expect = GTM_STORE_ANY}};
    gtm_task_write(gtm_runner_own(drills->runner), &(struct gtm_doc_write){.key = list.key,
                                                                           .text = list.text,
                                                                           .expect = list.revision,
                                                                           .audit = audit,
                                                                           .more = more,
                                                                           .more_count = 2});
    gtm_free(list.text);
}

void drills__prune_reports(struct gtm_drills *drills)
{
    const struct drills__removal *removal = &drills->kept.due;
    char why[GTM_OPERATION_TEXT_BYTES], subject[DRILLS_KEY_BYTES];
    measure_usage(drills);
    if (!removal->why)
        return;
    snprintf(subject, sizeof(subject), "drill/%s", removal->drill);
    snprintf(why, sizeof(why), "report %s%s is removed: %s", removal->id,
             removal->has_notes ? ", with its notes and signatures," : "", removal->why);
    const struct gtm_audit_entry audit = {.time_ms = drills__now_ms(drills),
                                          .who = "gtmd",
                                          .role = "gtmd",
                                          .node = drills->host->now->node->name,
                                          .verb = "drill report removed",
                                          .subject = subject,
                                          .why = why,
                                          .before = removal->id};
    if (removal->has_notes && strcmp(drills->kept.reported_id, removal->id) != 0)
        gtm_events_add(drills->host->events,
                       &(struct gtm_event){GTM_EVENT_OPERATION_CHANGED, GTM_LOG_WARN, subject, NULL,
                                           "report removed", why});
    memcpy(drills->kept.reported_id, removal->id, sizeof(drills->kept.reported_id));
    commit_removal(drills, removal, &audit);
}

void drills__kept_problems(struct gtm_drills *drills, struct gtm_problem_list *list)
{
    const struct drills__removal *removal = &drills->kept.at_risk;
    char subject[DRILLS_KEY_BYTES], hint[DRILLS_KEY_BYTES];
    measure_usage(drills);
    if (!removal->why)
        return;
    snprintf(subject, sizeof(subject), "drill/%s", removal->drill);
    snprintf(hint, sizeof(hint), "save the report: gtmctl drill report %s -o json", removal->id);
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_NOTE, "DrillReportsFull", subject, hint, 0},
                    "%s, and report %s, which is deleted next, has notes or signatures",
                    removal->why, removal->id);
}
