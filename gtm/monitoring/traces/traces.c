/* SPDX-License-Identifier: Apache-2.0
 *
 * What is due, whose turn it is, and what has come of it. See traces.h.
 */
#include "gtm/monitoring/traces/traces.h"

#include "gtm/base/backoff.h"
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/coord/docs.h"
#include "gtm/failover/plans/plans.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/schema/redact.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/monitoring/traces/traces_int.h"

#include <stdio.h>
#include <string.h>

#define SENT_KEY       "trace/sent"
#define PLAN_PREFIX    "plan/run/" /* as gtm/failover/plans has it */
#define BATCH_MAX      16          /* operations in one request … */
#define BATCH_SPANS    256         /* … and no further one beyond so many spans */
#define OTHERS_WAIT_MS 40000u
#define RETRY_FIRST_MS 1000u
#define RETRY_MOST_MS  60000u
#define AGE_MAX_MS     86400000 /* what ended before that is not sent any more */
#define PROBLEM_MS     600000u  /* after the last failure */

struct gtm_traces {
    const struct gtm_host *host;
    struct gtm_store_watch *journal, *sent;
    struct traces__marks *marks; /* NULL: traces are off */
    int64_t on_ms;               /* since when they are on; Unix time */
    bool due;                    /* the journal may have more than the marks */
    bool unsaved;                /* this node has sent more than the store says */
    uint64_t left_ms;            /* from when on it sends what the leader has left; 0 = nothing */
    uint64_t retry_ms, failed_ms;
    unsigned failures; /* in a row */
    int64_t failing_since_ms;
    char why[TRACES__WHY_BYTES];

    struct traces__post *post;
    struct traces__mark batch[BATCH_MAX]; /* what it brings */
    unsigned batch_count;
    uint64_t batch_spans;

    uint64_t spans_sent, spans_dropped, exports_ok, exports_failed;
};

/* --- the marks in the store --- */

static void on_sent(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_traces *t = arg;
    if (t->marks && entry->value)
        traces__marks_merge(t->marks, entry->value, entry->value_len);
    t->left_ms = 0; /* somebody is at it */
}

/* No answer is waited for: the next second sees whether the store has it. */
static void save(struct gtm_traces *t)
{
    struct gtm_store_entry was = {.value = ""};
    struct gtm_store_status status;
    gtm_store_status(t->host->store, &status);
    if (!status.ok)
        return;
    if (gtm_store_get(t->host->store, SENT_KEY, &was))
        was = (struct gtm_store_entry){.value = "", .revision = GTM_STORE_ABSENT};
    t->unsaved = traces__marks_ahead(t->marks, was.value, was.value_len);
    char *text = t->unsaved ? traces__marks_print(t->marks) : NULL;
    if (!text)
        return;
    const struct gtm_doc_write write = {.key = SENT_KEY, .text = text, .expect = was.revision};
    (void)!gtm_doc_commit(t->host->store, &write, NULL, NULL);
    gtm_free(text);
}

/* --- one request --- */

static void note_failure(struct gtm_traces *t, const char *why, uint64_t retry_after_ms)
{
    uint64_t pause_ms = gtm_backoff_ms(RETRY_FIRST_MS, RETRY_MOST_MS, t->failures, gtm_chance());
    if (retry_after_ms > pause_ms)
        pause_ms = retry_after_ms < PROBLEM_MS / 2 ? retry_after_ms : PROBLEM_MS / 2;
    if (!t->failures++)
        t->failing_since_ms = gtm_wall_ms(t->host->common);
    if (strcmp(t->why, why) != 0 && (t->failures & (t->failures - 1)) == 0)
        gtm_log(GTM_LOG_WARN, "traces", "traces do not arrive", gtm_kv_str("why", why));
    snprintf(t->why, sizeof(t->why), "%s", why);
    t->exports_failed++;
    t->failed_ms = gtm_mono_ms(t->host->common);
    t->retry_ms = t->failed_ms + pause_ms;
}

static void on_answer(void *arg, const struct traces__answer *answer)
{
    struct gtm_traces *t = arg;
    t->post = NULL;
    if (answer->why[0]) {
        note_failure(t, answer->why, answer->retry_after_ms);
    } else {
        if (t->failures)
            gtm_log0(GTM_LOG_INFO, "traces", "traces arrive again");
        t->exports_ok++;
        t->failures = 0;
        t->why[0] = '\0';
    }
    if (!answer->over)
        return;
    uint64_t dropped = answer->rejected < t->batch_spans ? answer->rejected : t->batch_spans;
    t->spans_dropped += dropped;
    t->spans_sent += t->batch_spans - dropped;
    for (unsigned i = 0; i < t->batch_count; i++) {
        struct traces__mark *mark = traces__mark(t->marks, t->batch[i].id);
        if (mark && mark->sent < t->batch[i].sent)
            mark->sent = t->batch[i].sent;
    }
    t->unsaved = true;
    save(t);
}

/* --- what is due --- */

struct look {
    struct gtm_traces *t;
    struct gtm_json *spans; /* NULL: it only looks */
    bool due;
};

/* NULL: it is no plan's, or its record cannot be had; then the operation's own steps must do. */
static struct policy_plan_run *plan_of(const struct gtm_store *store,
                                       const struct gtm_operation *op)
{
    char key[sizeof(PLAN_PREFIX) + sizeof(op->id)];
    struct gtm_store_entry entry;
    snprintf(key, sizeof(key), PLAN_PREFIX "%s", op->id);
    struct policy_plan_run *plan =
        gtm_store_get(store, key, &entry) ? NULL : gtm_calloc(1, sizeof(*plan));
    if (plan && policy_plan_run_parse(entry.value, entry.value_len, plan, NULL) == GTM_OK)
        return plan;
    gtm_free(plan);
    return NULL;
}

static int visit(void *arg, const struct gtm_store_entry *entry)
{
    struct look *look = arg;
    struct gtm_traces *t = look->t;
    struct traces__mark *mark = traces__mark(t->marks, entry->key + strlen(GTM_OPERATION_PREFIX));
    struct gtm_operation op;
    if (!mark)
        return 0;
    mark->seen = true;
    if (mark->sent == TRACE_WHOLE ||
        gtm_operation_parse(entry->value, entry->value_len, &op, NULL) ||
        trace_progress(&op) <= mark->sent)
        return 0;
    if (gtm_operation_ended(&op) && op.ended_ms < gtm_wall_ms(t->host->common) - AGE_MAX_MS) {
        t->spans_dropped += op.ended_ms >= t->on_ms;
        mark->sent = TRACE_WHOLE;
        return 0;
    }
    look->due = true;
    if (!look->spans || t->batch_count == BATCH_MAX || gtm_json_count(look->spans) > BATCH_SPANS)
        return 0;
    struct policy_plan_run *plan = plan_of(t->host->store, &op);
    trace_add_spans(look->spans, &op, plan, mark->sent);
    gtm_free(plan);
    t->batch[t->batch_count] = *mark;
    t->batch[t->batch_count++].sent = trace_progress(&op);
    return 0;
}

/* What hooks and drivers are given, and may repeat in their last words. NULL: out of memory. */
static struct gtm_secrets *secrets_of(const struct gtm_traces *t)
{
    static const char *const keys[] = {"regions", "groups", "plans", "drills"};
    struct gtm_secrets *secrets = gtm_secrets_new();
    struct gtm_json *sections = gtm_json_object();
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (gtm_intent_section(t->host->now->intent, keys[i]))
            gtm_json_add(sections, keys[i],
                         gtm_json_copy(gtm_intent_section(t->host->now->intent, keys[i])));
    struct gtm_json *shown =
        secrets && sections ? gtm_redact(secrets, &gtm_intent_table, sections) : NULL;
    if (!shown) {
        gtm_secrets_free(secrets);
        secrets = NULL;
    }
    for (unsigned i = 0; secrets && i < t->batch_count; i++) {
        struct gtm_operation op;
        int64_t revision;
        const char *sign = gtm_journal_get(t->host->store, t->batch[i].id, &op, &revision, NULL)
                               ? NULL
                               : strchr(op.with, '=');
        gtm_secrets_add(secrets, sign ? sign + 1 : NULL); /* the parameters of a plan */
    }
    gtm_json_free(shown);
    gtm_json_free(sections);
    return secrets;
}

static void look_and_send(struct gtm_traces *t, uint64_t now_ms)
{
    bool sends = t->host->lead.valid(t->host->lead.ctx, 0) || (t->left_ms && now_ms >= t->left_ms);
    struct look look = {.t = t, .spans = sends ? gtm_json_array() : NULL};
    t->batch_count = 0;
    if (gtm_store_list(t->host->store, GTM_OPERATION_PREFIX, visit, &look) == GTM_OK) {
        t->spans_dropped += traces__marks_sweep(t->marks);
        t->due = look.due;
    }
    if (!t->due)
        t->left_ms = 0;
    else if (!t->left_ms) /* by chance, so that the others do not all send it */
        t->left_ms = now_ms + gtm_jitter_ms(OTHERS_WAIT_MS, gtm_chance());
    if (!t->batch_count) {
        gtm_json_free(look.spans);
        return;
    }
    t->batch_spans = gtm_json_count(look.spans);
    struct gtm_secrets *secrets = secrets_of(t);
    t->post = traces__post(t->host->loop, &t->host->now->node->traces,
                           trace_request(look.spans, secrets), on_answer, t);
    gtm_secrets_free(secrets);
    if (!t->post)
        note_failure(t, "out of memory", 0);
}

/* --- life --- */

static void on_journal(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_traces *t = arg;
    (void)entry;
    t->due = true;
}

static void switch_off(struct gtm_traces *t)
{
    traces__post_cancel(t->post);
    gtm_free(t->marks);
    t->post = NULL;
    t->marks = NULL;
    t->failures = 0;
    t->why[0] = '\0';
}

static void on_installed(void *self)
{
    struct gtm_traces *traces = self;
    struct gtm_store_entry entry;
    bool on = traces->host->now->node->traces.url != NULL;
    gtm_log_show_traces(on);
    traces->retry_ms = 0; /* it may have been mended */
    if (!on)
        switch_off(traces);
    if (!on || traces->marks)
        return;
    traces->marks = gtm_calloc(1, sizeof(*traces->marks));
    traces->on_ms = gtm_wall_ms(traces->host->common);
    traces->due = true;
    if (gtm_store_get(traces->host->store, SENT_KEY, &entry) == GTM_OK)
        on_sent(traces, &entry);
}

static void on_second(void *self)
{
    struct gtm_traces *traces = self;
    if (!traces->marks)
        on_installed(traces); /* memory may have been short */
    if (!traces->marks || traces->post)
        return;
    uint64_t now_ms = gtm_mono_ms(traces->host->common);
    if (traces->unsaved)
        save(traces);
    if (traces->due && now_ms >= traces->retry_ms)
        look_and_send(traces, now_ms);
}

static void destroy(void *self)
{
    struct gtm_traces *traces = self;
    switch_off(traces);
    gtm_store_unwatch(traces->host->store, traces->journal);
    gtm_store_unwatch(traces->host->store, traces->sent);
    gtm_free(traces);
}

/* --- what it tells --- */

static void list_own_problems(void *self, struct gtm_problem_list *list)
{
    const struct gtm_traces *traces = self;
    if (traces->failures && gtm_mono_ms(traces->host->common) - traces->failed_ms < PROBLEM_MS)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_NOTE, "TracesFailing", "traces",
                                              "check the collector, and the section traces in the "
                                              "node file; no operation waits for traces",
                                              traces->failing_since_ms},
                        "traces do not arrive: %s", traces->why);
}

static void write_metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_traces *traces = self;
    if (!traces->marks)
        return;
    gtm_metrics_family(m, "gtm_trace_spans_total", "counter",
                       "Spans that this node has sent, or given up.");
    gtm_metrics_sample(m, (double)traces->spans_sent, "result", "sent", NULL);
    gtm_metrics_sample(m, (double)traces->spans_dropped, "result", "dropped", NULL);
    gtm_metrics_family(m, "gtm_trace_exports_total", "counter",
                       "Requests of this node to the collector.");
    gtm_metrics_sample(m, (double)traces->exports_ok, "result", "ok", NULL);
    gtm_metrics_sample(m, (double)traces->exports_failed, "result", "failed", NULL);
}

struct gtm_traces *gtm_traces_new(const struct gtm_host *host)
{
    struct gtm_traces *t = gtm_calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    t->host = host;
    t->journal = gtm_store_watch(host->store, GTM_OPERATION_PREFIX, on_journal, t);
    t->sent = gtm_store_watch(host->store, SENT_KEY, on_sent, t);
    if (!t->journal || !t->sent) {
        destroy(t);
        return NULL;
    }
    on_installed(t);
    return t;
}

const struct gtm_module gtm_traces_module = {
    .second = on_second,
    .installed = on_installed,
    .problems_own = list_own_problems,
    .metrics = write_metrics,
    .stop = destroy,
};
