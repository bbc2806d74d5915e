/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/failover/drills share, beyond part.h, which explains a run and its record.
 * Control thread. A slot is a scheduled time; it is Unix time. Returned JSON is the caller's, and
 * NULL when memory runs out.
 */
#ifndef GTM_FAILOVER_DRILLS_DRILLS_INT_H
#define GTM_FAILOVER_DRILLS_DRILLS_INT_H

#include "gtm/failover/drills/part.h"

#define DRILLS_KEY_BYTES 128
#define DRILLS_RUNS_KEEP 60 /* summaries in a drill's state */
#define DRILLS_RUNS_SHOW 5

/* A drill of the active configuration. Pointers to it are valid until that changes. */
struct drills__entry {
    struct gtm_drill conf;
    struct policy_schedule schedule;
    struct gtm_error error; /* why its schedule is unusable; an empty text: it is usable */
    /* drill/state/<name>: {since_ms, dealt_ms, missed_ms, passed_ms, overdue_ms, turn, turn_level,
     * regions: {NAME: passed_ms}, passes: {SUBJECT: {level, duration_ms, at}}, runs: [summary…]}.
     * Its JSON is NULL until the leader has written the first. */
    struct gtm_doc state;
    int64_t reported_ms;               /* the last missed slot for which an event was added */
    uint8_t eligible[GTM_REGIONS_MAX]; /* regions.c's cache of what `next` may choose */
    uint64_t eligible_until_ms;
};

/* A report that is the next to be removed. */
struct drills__removal {
    const char *why; /* static; NULL: there is none */
    char drill[GTM_OPERATION_NAME_BYTES], id[GTM_OPERATION_ID_BYTES];
    bool has_notes;
};

struct gtm_drills {
    const struct gtm_host *host;
    struct gtm_drills_opts opts;
    struct gtm_intent *intent; /* a reference: that of the entries */
    struct drills__entry *entries;
    size_t count;
    struct gtm_runner *runner;
    struct {
        char id[GTM_OPERATION_ID_BYTES];
        enum policy_drill_step step;
        int64_t began_ms; /* at the latest; on the boot-time clock */
    } timed;              /* the step that this node has seen last */
    struct {
        bool known;                               /* the next two are up to date */
        struct drills__removal due, at_risk;      /* to be removed now; has notes, and goes soon */
        char reported_id[GTM_OPERATION_ID_BYTES]; /* the last removal that was announced */
    } kept;
};

/* drills.c. Updates all entries from the configuration and the store. Returns false without
 * memory. */
bool drills__refresh(struct gtm_drills *drills);
/* Returns the drill's entry, up to date, or NULL if there is none or memory runs out. */
struct drills__entry *drills__find_entry(struct gtm_drills *drills, const char *name);
static inline int64_t drills__now_ms(const struct gtm_drills *drills)
{
    return gtm_wall_ms(drills->host->common);
}

/* schedule.c. Writes first states, begins runs that are due, and records missed ones. The leader
 * calls it every second, after drills__refresh. */
void drills__schedule(struct gtm_drills *drills);
/* Returns a copy of the drill's state, or an initial state. entry may be NULL. */
struct gtm_json *drills__state_copy(const struct gtm_drills *drills,
                                    const struct drills__entry *entry);
void drills__state_key(const char *name, char out[DRILLS_KEY_BYTES]);
/* Returns how long a run takes until users are back, if nothing waits; for a copy, its time
 * limit. */
int64_t drills__total_ms(const struct gtm_intent *intent, const struct gtm_drill *conf);
/* Returns whether the drill's calendar forbids a run that begins at from_ms, and then sets why. */
bool drills__is_forbidden(const struct gtm_intent *intent, const struct gtm_drill *conf,
                          int64_t from_ms, char why[GTM_OPERATION_TEXT_BYTES]);
/* Returns the Unix time at which the drill becomes overdue, unless it passes before. */
int64_t drills__overdue_ms(const struct gtm_drills *drills, const struct drills__entry *entry);

/* regions.c. Returns the drill with the level and the region of its next run, or of the one `ahead`
 * runs later if those before it pass. The region is "" for none. `region` replaces the drill's own,
 * unless it is NULL. */
struct gtm_drill drills__next_run(const struct gtm_drills *drills, struct drills__entry *entry,
                                  const char *region, unsigned ahead);
/* Lists in a new run's record the regions that `next` has skipped to reach the run's own. */
void drills__report_skipped(struct drills__run *run, const struct drills__entry *entry);
bool drills__has_endpoints(const struct gtm_intent *intent, const char *region);
/* Returns whether all of the region's endpoints serve, and yet no user is sent there. */
bool drills__is_standby(const struct gtm_drills *drills, const char *region);

/* retention.c. Makes the change that lists one more report, for the commit that stores that.
 * Returns GTM_OK or GTM_ENOMEM. */
int drills__kept_add(const struct gtm_drills *drills, const char *drill,
                     const struct gtm_json *summary, size_t bytes,
                     struct gtm_drill_change *ret) GTM_MUST_CHECK;
/* Returns summaries of the drill's kept reports, the newest first. */
struct gtm_json *drills__kept_runs(const struct gtm_drills *drills,
                                   const struct drills__entry *entry);
/* Removes one report if they are too many or too large. The leader calls it every second. */
void drills__prune_reports(struct gtm_drills *drills);
/* Adds DrillReportsFull if a report with notes will soon be removed. */
void drills__kept_problems(struct gtm_drills *drills, struct gtm_problem_list *list);

/* commands.c. As gtm_drills_run, and marks the slot as run; 0 means a manual run. */
int drills__begin(struct gtm_drills *drills, const struct gtm_drill_command *cmd, int64_t slot_ms,
                  char ret_id[GTM_OPERATION_ID_BYTES], gtm_store_done_fn *done, void *arg,
                  struct gtm_error *err) GTM_MUST_CHECK;

/* run.c. Reads the run in progress, which the caller frees with drills__run_free. Returns
 * GTM_ENOTFOUND if there is none, GTM_ECORRUPT if its operation is unreadable, or GTM_ENOMEM. */
int drills__run_read(struct gtm_drills *drills, struct drills__run **ret) GTM_MUST_CHECK;
void drills__run_free(struct drills__run *run); /* NULL is fine */
/* Begins the machine's turn, and calls each part's functions for the present step. */
void drills__call_parts(struct drills__run *run);
/* Takes one turn of the run in progress, and commits it. Only the leader calls it. */
void drills__turn(struct gtm_task *task);

/* part_users.c. Writes the drill's override, or changes its percentage, and describes that in text.
 * Stops the run if a safety rule refuses. It needs run->task. */
void drills__put_order(struct drills__run *run, unsigned percent,
                       char text[GTM_OPERATION_TEXT_BYTES]);

/* part_order.c. Returns how many endpoints of the region serve their full share of users. */
size_t drills__count_serving(const struct gtm_drills *drills, const char *region);
/* Returns how long users may take to come back, by their pools' failback hold and ramp. */
uint64_t drills__failback_limit_ms(const struct drills__run *run);
/* Returns the time since a part first called this, which it does in `return` once the override is
 * gone. The start is kept in the part's data. */
uint64_t drills__failback_spent_ms(const struct drills__run *run, struct gtm_json *data);

/* part_copy.c. Returns how long the drill's copy of a database may take, or 0 if it makes none. */
uint64_t drills__copy_ms(const struct gtm_drill *conf);

/* part_copy_restore.c. part_copy.c calls these at level restore. They add to its request to the
 * agent, format the text of a PASS, add the checks of `verify`, and add to the report. */
struct repl_copy;
struct repl_copy_order;
void drills__restore_order(const struct drills__run *run, struct repl_copy_order *order);
void drills__restore_passed(const struct repl_copy *copy, char text[GTM_OPERATION_TEXT_BYTES]);
void drills__restore_verify(struct drills__run *run, const struct repl_copy *copy);
void drills__restore_report(struct drills__run *run, struct gtm_json *data,
                            const struct repl_copy *copy);

/* record.c. Makes run->record for run->op (NULL without memory), and calls drills__record_read. */
void drills__record_begin(struct drills__run *run, const struct gtm_drill *conf, int64_t slot_ms);
/* Sets run->conf and run->drill from run->record. */
void drills__record_read(struct drills__run *run);
void drills__record_forget_checks(struct drills__run *run); /* of the present step */
/* In `report`, after the parts: stops the run as INCONCLUSIVE if a measure with a target is
 * unknown, and writes the text of a PASS into run->drill. */
void drills__record_conclude(struct drills__run *run);
/* Copies the outcome and its reason from run->drill into the record. */
void drills__record_outcome(struct drills__run *run);
/* Adds a row to the table "Who did what", unless it repeats the last row of its kind. */
void drills__record_action(struct drills__run *run, const char *kind, const char *who,
                           const char *what);
/* Returns the time that the record has saved for a step, or -1 if it has none. */
int64_t drills__record_spent_ms(const struct gtm_json *record, const char *step);
void drills__record_step_time(struct drills__run *run); /* saves run->step_ms in the record */
/* Adds the step, timeline and end from op. This removes the saved step times, so do it last. */
void drills__record_timeline(struct gtm_json *record, const struct gtm_operation *op);
/* Returns the record's text for gtm_free, or NULL without memory. Drops details from the record
 * until it fits into the store. */
char *drills__record_print(struct drills__run *run);
/* Commits the ended operation op with its report and the drill's new state. The caller counts the
 * commit for run->task. Returns as gtm_store_commit. */
int drills__record_end(struct drills__run *run, const struct gtm_operation *op) GTM_MUST_CHECK;
/* Returns a copy of the first `most` elements of state's "runs". */
struct gtm_json *drills__copy_runs(const struct gtm_json *state, size_t most);

/* Hooks of gtm_drills_module. */
void drills__problems(void *self, struct gtm_problem_list *list);
void drills__metrics(void *self, struct gtm_metrics *m);

#endif
