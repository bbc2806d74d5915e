/* SPDX-License-Identifier: Apache-2.0
 *
 * See rollout.h.
 */
#include "gtm/cluster/rollout/rollout.h"

#include "gtm/base/mem.h"
#include "gtm/cluster/rollout/rollout_int.h"
#include "gtm/coord/docs.h"

#include <stdio.h>
#include <string.h>

#define REPORTS_MS   10      /* reports that come within that are looked at together */
#define A_NOTE_MS    10000   /* one that is over sooner needs none */
#define A_PROBLEM_MS 3600000 /* for so long, unless another revision is applied */

struct rollout__waiter {
    struct rollout__waiter *next;
    struct policy_rollout rollout; /* as it was seen last */
    uint64_t until_ms;
    gtm_rollouts_end_fn *done;
    void *arg;
};

/* --- who waits --- */

/* The copy may skip the end of a roll-out that the next one follows at once. */
static void catch_up(const struct gtm_rollouts *r, struct policy_rollout *rollout)
{
    struct gtm_store_entry entry;
    if (strcmp(rollout->sha256, r->record.sha256) == 0)
        *rollout = r->record;
    else if (gtm_intent_cur_rev(r->host->store) >= rollout->rev &&
             gtm_intent_next_manifest(r->host->store, rollout, &entry))
        rollout->state = POLICY_ROLLOUT_PASSED;
    else
        policy_rollout_take_back(rollout, "gtmctl history says why");
}

static void tell_waiters(struct gtm_rollouts *r)
{
    uint64_t now_ms = gtm_mono_ms(r->host->common);
    struct rollout__waiter **at = &r->waiters;
    while (*at) {
        struct rollout__waiter *waiter = *at;
        if (!r->stopped)
            catch_up(r, &waiter->rollout);
        if (policy_rollout_runs(&waiter->rollout) && now_ms < waiter->until_ms && !r->stopped) {
            at = &waiter->next;
            continue;
        }
        *at = waiter->next;
        waiter->done(waiter->arg, &waiter->rollout);
        gtm_free(waiter);
    }
}

int gtm_rollouts_await(struct gtm_rollouts *rollouts, const struct policy_rollout *rollout,
                       uint64_t patience_ms, gtm_rollouts_end_fn *done, void *arg)
{
    if (!rollouts || rollouts->stopped)
        return GTM_ESTATE;
    struct rollout__waiter *waiter = gtm_malloc(sizeof(*waiter));
    if (!waiter)
        return GTM_ENOMEM;
    *waiter = (struct rollout__waiter){
        rollouts->waiters, *rollout, gtm_mono_ms(rollouts->host->common) + patience_ms, done, arg};
    rollouts->waiters = waiter;
    gtm_timer_soon(rollouts->look, 0);
    return GTM_OK;
}

/* --- looking --- */

static void tell_step(struct gtm_rollouts *r)
{
    const struct policy_rollout *record = &r->record;
    char subject[48], cause[POLICY_ROLLOUT_WHY_BYTES + 16];
    bool back = record->state == POLICY_ROLLOUT_BACK;
    r->passed += record->state == POLICY_ROLLOUT_PASSED;
    r->taken_back += back;
    if (back)
        snprintf(cause, sizeof(cause), "%s", record->why);
    else if (record->state == POLICY_ROLLOUT_PASSED)
        snprintf(cause, sizeof(cause), "%s",
                 record->proved ? "no canary node did worse"
                                : "the canary nodes got too few queries: only loading was tested");
    else if (record->state == POLICY_ROLLOUT_ASKING)
        return;
    else
        snprintf(cause, sizeof(cause), "tried in %s",
                 record->state == POLICY_ROLLOUT_NODE ? record->parts[0].node : record->region);
    snprintf(subject, sizeof(subject), "intent/%lld", (long long)record->rev);
    gtm_events_add(r->host->events,
                   &(struct gtm_event){.type = GTM_EVENT_ROLLOUT_CHANGED,
                                       .level = back ? GTM_LOG_WARN : GTM_LOG_INFO,
                                       .subject = subject,
                                       .to = policy_rollout_state_words[record->state],
                                       .cause = cause});
}

static void read_record(struct gtm_rollouts *r)
{
    if (gtm_doc_revision(r->host->store, GTM_INTENT_NEXT_KEY) == r->revision)
        return;
    bool ran = policy_rollout_runs(&r->record);
    r->revision = gtm_intent_next_read(r->host->store, &r->record);
    r->step_ms = r->looked_ms = gtm_mono_ms(r->host->common);
    r->decided_ms = r->own.due_ms = 0;
    for (size_t i = 0; i < POLICY_ROLLOUT_PARTS_MAX; i++)
        r->heard_ms[i] = r->step_ms;
    if (r->record.rev && (ran || policy_rollout_runs(&r->record))) /* else it ended long ago */
        tell_step(r);
}

static void on_look(void *arg)
{
    struct gtm_rollouts *r = arg;
    if (!gtm_reload_serves(r->opts.reload))
        return; /* starting, or frozen for a successor: on_second comes after that */
    read_record(r);
    uint64_t part_ms = r->opts.dns ? rollout__take_part(r) : 0, drive_ms = rollout__drive(r);
    tell_waiters(r);
    if (part_ms)
        gtm_timer_soon(r->look, part_ms);
    if (drive_ms)
        gtm_timer_soon(r->look, drive_ms);
}

static void on_next(void *arg, const struct gtm_store_entry *entry)
{
    const struct gtm_rollouts *r = arg;
    (void)entry;
    gtm_timer_soon(r->look, 0);
}

static void on_report(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_rollouts *r = arg;
    const struct policy_rollout_part *part =
        policy_rollout_part(&r->record, entry->key + strlen(GTM_ROLLOUT_REPORT_PREFIX));
    if (part && entry->value)
        r->heard_ms[part - r->record.parts] = gtm_mono_ms(r->host->common);
    if (strcmp(r->record.origin, r->host->now->node->name) == 0)
        gtm_timer_soon(r->look, REPORTS_MS);
}

/* --- what the node tells --- */

static void on_second(void *self)
{
    struct gtm_rollouts *rollouts = self;
    if (rollouts->stopped)
        return;
    if (rollouts->opts.dns)
        rollout__meter_second(rollouts);
    on_look(rollouts);
}

bool gtm_rollouts_answers(const struct gtm_rollouts *rollouts)
{
    return rollouts && rollouts->own.preview;
}

const struct gtm_compiled *gtm_rollouts_compiled(const struct gtm_rollouts *rollouts)
{
    return gtm_rollouts_answers(rollouts)
               ? gtm_publisher_compiled(gtm_preview_publisher(rollouts->own.preview))
               : NULL;
}

int64_t gtm_rollouts_tried_rev(const struct gtm_rollouts *rollouts)
{
    return gtm_rollouts_answers(rollouts) ? rollouts->record.rev : 0;
}

void gtm_rollouts_flipped(struct gtm_rollouts *rollouts, const struct gtm_touched *touched)
{
    if (!gtm_rollouts_answers(rollouts))
        return;
    if (touched)
        gtm_preview_touched(rollouts->own.preview, touched);
    gtm_timer_soon(rollouts->publish, 0);
}

void gtm_rollouts_installed(struct gtm_rollouts *rollouts)
{
    if (rollouts && !rollouts->stopped && rollouts->opts.dns)
        rollout__meter_installed(rollouts);
    if (!gtm_rollouts_answers(rollouts))
        return;
    rollouts->own.outdated = true;
    gtm_preview_touched(rollouts->own.preview, NULL);
    gtm_timer_soon(rollouts->publish, 0);
    gtm_timer_soon(rollouts->look, 0);
}

bool gtm_rollouts_sorted_otherwise(struct gtm_rollouts *rollouts)
{
    bool was = rollouts && rollouts->sorted_otherwise;
    if (was)
        rollouts->sorted_otherwise = rollouts->own.preview && rollouts->own.sorts_otherwise;
    return was;
}

/* --- for people --- */

static void note_running(const struct policy_rollout *record, struct gtm_problem_list *list)
{
    size_t canaries = 0;
    for (size_t i = 0; i < record->parts_count; i++)
        canaries += record->parts[i].from <= record->state;
    if (canaries == 0 || list->now_ms - record->began_ms < A_NOTE_MS)
        return;
    gtm_problem_add(list,
                    &(struct gtm_problem){
                        GTM_PROBLEM_NOTE, "RevisionOnItsWay", "intent",
                        "see gtmctl rollout status; gtmctl rollout abort reverts the revision",
                        record->began_ms},
                    "revision %lld by %s is being tried on node %s%s; revision %lld is active",
                    (long long)record->rev, record->who, record->parts[0].node,
                    canaries > 1 ? " and others of its region" : "", (long long)record->base_rev);
}

static void list_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_rollouts *rollouts = self;
    const struct policy_rollout *record = !rollouts->stopped ? &rollouts->record : NULL;
    if (record && policy_rollout_runs(record))
        note_running(record, list);
    if (!record || record->state != POLICY_ROLLOUT_BACK || record->ordered ||
        list->now_ms - record->moved_ms > A_PROBLEM_MS ||
        gtm_intent_cur_rev(rollouts->host->store) != record->base_rev)
        return;
    const char *hint =
        record->untried
            ? "repair the name servers, and run gtmctl apply FILE again; --now needs no canary"
            : "fix the configuration, or the canary if the fault is its own, and run gtmctl apply "
              "FILE again; gtmctl rollout status shows the steps";
    gtm_problem_add(list,
                    &(struct gtm_problem){GTM_PROBLEM_WARNING, "RevisionTakenBack", "intent", hint,
                                          record->moved_ms},
                    "revision %lld by %s was reverted, and revision %lld stays active: %s",
                    (long long)record->rev, record->who, (long long)record->base_rev, record->why);
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_rollouts *rollouts = self;
    const struct policy_rollout *record = &rollouts->record;
    gtm_metrics_gauge(m, "gtm_rollout_revision",
                      policy_rollout_runs(record) ? (double)record->rev : 0,
                      "Revision of the configuration that is being rolled out; 0 = none.");
    gtm_metrics_gauge(m, "gtm_rollout_canary", gtm_rollouts_answers(rollouts),
                      "1 while this node answers from a revision that is being rolled out.");
    gtm_metrics_family(m, "gtm_rollouts_total", "counter", "Rollouts that this node saw end.");
    gtm_metrics_sample(m, (double)rollouts->passed, "outcome", "passed", NULL);
    gtm_metrics_sample(m, (double)rollouts->taken_back, "outcome", "taken_back", NULL);
}

/* --- life --- */

static void on_stop(void *self)
{
    struct gtm_rollouts *rollouts = self;
    if (rollouts->stopped)
        return;
    rollouts->stopped = true;
    tell_waiters(rollouts);
    rollout__go_back(rollouts);
    rollout__meter_begin(rollouts);
    gtm_store_unwatch(rollouts->host->store, rollouts->next_watch);
    gtm_store_unwatch(rollouts->host->store, rollouts->report_watch);
    gtm_timer_free(rollouts->look);
    gtm_timer_free(rollouts->publish);
}

struct gtm_rollouts *gtm_rollouts_new(const struct gtm_host *host,
                                      const struct gtm_rollouts_opts *opts)
{
    struct gtm_rollouts *r = gtm_calloc(1, sizeof(*r));
    if (!r)
        return NULL;
    r->host = host;
    r->opts = *opts;
    r->look = gtm_timer_new(host->loop, on_look, r);
    r->publish = gtm_timer_new(host->loop, rollout__publish, r);
    r->next_watch = gtm_store_watch(host->store, GTM_INTENT_NEXT_KEY, on_next, r);
    r->report_watch = gtm_store_watch(host->store, GTM_ROLLOUT_REPORT_PREFIX, on_report, r);
    if (r->look && r->publish && r->next_watch && r->report_watch)
        return r;
    on_stop(r);
    gtm_free(r);
    return NULL;
}

const struct gtm_module gtm_rollouts_module = {
    .second = on_second,
    .problems = list_problems,
    .metrics = write_metrics,
    .stop = on_stop,
    .free = gtm_free,
};
