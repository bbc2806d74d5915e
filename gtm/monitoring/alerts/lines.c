/* SPDX-License-Identifier: Apache-2.0
 *
 * A line for each receiver: one message at a time, at its pace, with pauses after failures. There
 * is no queue: what a line lacks is worked out from the book each time. See alerts_int.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/model/totals.h"

#include <stdio.h>
#include <string.h>

static_assert(ALERTS__LINES_MAX == GTM_RECEIVERS_MAX);

#define READ_MS       30000 /* files are read again; a missing key is found before it is needed */
#define READ_WRONG_MS 2000

/* --- the lines of an intent --- */

static void free_line(struct alerts__line *line)
{
    if (!line)
        return;
    alerts__post_cancel(line->post);
    alerts__secrets_fini(&line->secrets);
    gtm_free(line);
}

static size_t index_of(struct alerts__line *const *lines, size_t count, const char *id)
{
    size_t i = 0;
    while (i < count && (!lines[i] || strcmp(lines[i]->to->id, id) != 0))
        i++;
    return i;
}

static void name_line(struct alerts__line *const *lines, size_t index)
{
    static const char *const words[] = {"webhook", "pagerduty", "slack", "alertmanager"};
    struct alerts__line *line = lines[index];
    const struct gtm_receiver *to = line->to;
    size_t alike = 1, namesakes = 1;
    for (size_t i = 0; i < index; i++) {
        const struct gtm_receiver *other = lines[i]->to;
        alike += other->format == to->format && !other->command_count == !to->command_count;
        namesakes += to->name && other->name && strcmp(other->name, to->name) == 0;
    }
    if (to->name && namesakes == 1)
        ALERT_COPY(line->label, to->name);
    else
        snprintf(line->label, sizeof(line->label), "%s-%zu",
                 to->name            ? to->name
                 : to->command_count ? "command"
                                     : words[to->format],
                 to->name ? namesakes : alike);
}

/* The line that it had, or a new one. */
static struct alerts__line *take_line(struct gtm_alerts *alerts, const struct gtm_receiver *to)
{
    size_t old = index_of(alerts->lines, alerts->lines_count, to->id);
    struct alerts__line *line;
    if (old < alerts->lines_count) {
        line = alerts->lines[old];
        alerts->lines[old] = NULL;
    } else if (!(line = gtm_calloc(1, sizeof(*line)))) {
        return NULL;
    }
    line->alerts = alerts;
    line->to = to;
    return line;
}

static void drop_lines(struct gtm_alerts *alerts)
{
    for (size_t i = 0; i < alerts->lines_count; i++)
        free_line(alerts->lines[i]);
    gtm_free(alerts->lines);
    gtm_intent_unref(alerts->intent);
    alerts->lines = NULL;
    alerts->lines_count = 0;
    alerts->intent = NULL;
}

void alerts__lines_renew(struct gtm_alerts *alerts)
{
    const struct gtm_intent *intent = alerts->host->now->intent;
    size_t count = 0;
    if (alerts->intent == intent)
        return;
    struct alerts__line **lines = gtm_calloc(ALERTS__LINES_MAX, sizeof(struct alerts__line *));
    if (!lines)
        return; /* the next second */
    for (size_t r = 0; r < intent->alerts_count; r++) {
        const struct gtm_alert_route *route = &intent->alerts[r];
        for (size_t i = 0; i < route->to_count && count < ALERTS__LINES_MAX; i++) {
            if (index_of(lines, count, route->to[i].id) < count ||
                !(lines[count] = take_line(alerts, &route->to[i])))
                continue;
            lines[count]->test_severity = !route->has_severity ? GTM_PROBLEM_CRITICAL
                                          : route->severity >= GTM_ALERT_NOTE
                                              ? GTM_PROBLEM_NOTE
                                              : (enum gtm_problem_severity)route->severity;
            name_line(lines, count++);
        }
    }
    drop_lines(alerts);
    alerts->intent = gtm_intent_ref(intent);
    alerts->lines = lines;
    alerts->lines_count = count;
    alerts->read_ms = 0;
}

/* --- their files --- */

struct alerts__reading {
    struct gtm_alerts *alerts; /* NULL: it is gone */
    struct gtm_intent *intent; /* a reference */
    char *exec_dir;
    size_t count;
    struct {
        const struct gtm_receiver *to;
        struct alerts__secrets secrets;
    } items[];
};

void alerts__lines_free(struct gtm_alerts *alerts)
{
    if (alerts->reading)
        alerts->reading->alerts = NULL;
    drop_lines(alerts);
}

static void read_work(void *arg)
{
    struct alerts__reading *r = arg;
    for (size_t i = 0; i < r->count; i++)
        alerts__secrets_read(r->items[i].to, r->exec_dir, &r->items[i].secrets);
}

static void swap(char **a, char **b)
{
    char *was = *a;
    *a = *b;
    *b = was;
}

/* What cannot be read any more stays as it was read last. */
static void take_secrets(struct alerts__line *line, struct alerts__secrets *fresh)
{
    struct alerts__secrets *have = &line->secrets;
    bool news =
        (fresh->webhook && (!have->webhook || strcmp(have->webhook, fresh->webhook) != 0)) ||
        (fresh->key && (!have->key || strcmp(have->key, fresh->key) != 0));
    if (fresh->webhook)
        swap(&have->webhook, &fresh->webhook);
    if (fresh->key)
        swap(&have->key, &fresh->key);
    memcpy(have->why, fresh->why, sizeof(have->why));
    line->read = true;
    if (!news)
        return;
    line->next_ms = 0;
    for (size_t i = 0; i < line->alerts->book.count; i++) { /* the old key may have been why */
        struct alert *alert = line->alerts->book.alerts[i];
        for (size_t k = 0; k < alert->told_count; k++)
            if (strcmp(alert->told[k].receiver, line->to->id) == 0)
                alert->told[k].refused = ALERT_UNTOLD;
    }
}

static void read_done(void *arg)
{
    struct alerts__reading *r = arg;
    struct gtm_alerts *alerts = r->alerts;
    bool current = alerts && alerts->intent == r->intent, wrong = false;
    for (size_t i = 0; i < r->count; i++) {
        if (current)
            take_secrets(alerts->lines[i], &r->items[i].secrets);
        wrong = wrong || r->items[i].secrets.why[0] || (current && alerts->lines[i]->failures);
        alerts__secrets_fini(&r->items[i].secrets);
    }
    if (alerts)
        alerts->reading = NULL;
    if (current && alerts->read_ms)
        alerts->read_ms = gtm_mono_ms(alerts->host->common) + (wrong ? READ_WRONG_MS : READ_MS);
    gtm_intent_unref(r->intent);
    gtm_free(r->exec_dir);
    gtm_free(r);
}

void alerts__lines_read(struct gtm_alerts *alerts)
{
    const char *exec_dir = alerts->host->now->node->exec_dir;
    uint64_t now_ms = gtm_mono_ms(alerts->host->common);
    if (alerts->reading || !alerts->lines_count || now_ms < alerts->read_ms)
        return;
    struct alerts__reading *r =
        gtm_calloc(1, sizeof(*r) + alerts->lines_count * sizeof(r->items[0]));
    if (!r)
        return;
    r->alerts = alerts;
    r->intent = gtm_intent_ref(alerts->intent);
    r->exec_dir = exec_dir ? gtm_strdup(exec_dir) : NULL;
    for (; r->count < alerts->lines_count; r->count++)
        r->items[r->count].to = alerts->lines[r->count]->to;
    alerts->reading = r;
    alerts->read_ms = now_ms + READ_MS;
    if (gtm_loop_work_sure(alerts->host->loop, read_work, read_done, r)) {
        read_work(r); /* a page must not wait for helpers that are swamped */
        read_done(r);
    }
}

/* --- sending --- */

void alerts__line_note(struct alerts__line *line, enum alert_outcome outcome, const char *why)
{
    int64_t now_ms = gtm_wall_ms(line->alerts->host->common);
    if (outcome == ALERT_TAKEN) {
        line->taken_total++;
        line->taken_ms = now_ms;
        line->failures = 0;
        line->refused = false;
        return;
    }
    if (!line->failures++) {
        line->failing_ms = now_ms;
        line->alerts->read_ms = 0; /* the key may be a new one */
        gtm_log(GTM_LOG_WARN, "alerts", "a receiver does not take a message",
                gtm_kv_str("receiver", line->label), gtm_kv_str("error", why));
    }
    line->failed_total++;
    line->failed_ms = now_ms;
    line->refused = outcome == ALERT_REFUSED;
    ALERT_COPY(line->why, why);
}

static void on_sent(void *arg, enum alert_outcome outcome, const char *why, uint64_t retry_after_ms)
{
    struct alerts__line *line = arg;
    struct gtm_alerts *alerts = line->alerts;
    uint64_t now_ms = gtm_mono_ms(alerts->host->common), pause_ms = alert_message_gap_ms(line->to);
    line->post = NULL;
    alerts__line_note(line, outcome, why);
    for (size_t i = 0; !line->refreshing && i < line->sending.count; i++) {
        const struct alert_notice *notice = &line->sending.notices[i];
        const struct alert *alert = alert_find(&alerts->book, notice->id);
        alert_sent(&alerts->book, line->to->id, notice, outcome, gtm_wall_ms(alerts->host->common));
        if (alert && outcome == ALERT_TAKEN)
            gtm_log(GTM_LOG_INFO, "alerts", "a receiver was told",
                    gtm_kv_str("receiver", line->label), gtm_kv_str("alert", alert->id),
                    gtm_kv_str("name", alert->name), gtm_kv_str("subject", alert->subject),
                    gtm_kv_str("state", alert_level_word(notice->level)));
    }
    if (outcome == ALERT_NOT_SENT || outcome == ALERT_IN_DOUBT) {
        pause_ms =
            alert_pause_ms(line->failures, retry_after_ms, (uint32_t)gtm_rand_next(&alerts->rand));
        line->refresh_at = 0;
        line->refresh_ms = 0;
    }
    line->next_ms = now_ms + pause_ms;
    gtm_timer_soon(alerts->soon, 0);
}

/* What Alertmanager has been told, and would forget. Every node repeats it: labels make it one. */
static void find_stale(struct alerts__line *line, const struct alert_here *here)
{
    const struct alert_book *book = &line->alerts->book;
    struct alert_due *due = &line->sending;
    if (line->to->format != GTM_ALERT_ALERTMANAGER || here->mono_ms < line->refresh_ms)
        return;
    for (; line->refresh_at < book->count && due->count < ALERT_BATCH_MAX; line->refresh_at++) {
        const struct alert *alert = book->alerts[line->refresh_at];
        bool stood_for = alert->seen_ms || gtm_map_get(here->alive, alert->keeper);
        if (alert->ended_ms || !stood_for || alert_level(alert, line->to->id) < ALERT_FIRING)
            continue;
        due->notices[due->count].level = ALERT_FIRING;
        memcpy(due->notices[due->count++].id, alert->id, GTM_ALERT_ID_BYTES);
    }
    if (line->refresh_at < book->count)
        return;
    line->refresh_at = 0;
    line->refresh_ms = here->mono_ms + ALERT_REFRESH_MS;
}

static void send_line(struct alerts__line *line, const struct alert_here *here)
{
    struct gtm_alerts *alerts = line->alerts;
    const struct alert *which[ALERT_BATCH_MAX];
    int levels[ALERT_BATCH_MAX];
    struct alert_due due;
    char why[ALERTS__WHY_BYTES];
    alert_due(&alerts->book, line->to, line->label, here, &due);
    line->lacking = due.lacking;
    if (line->post || !(line->read || !(line->to->webhook_in_file || line->to->key_file)))
        return;
    if (here->mono_ms < line->next_ms) {
        if (due.count)
            gtm_timer_soon(alerts->soon, line->next_ms - here->mono_ms + 1);
        return;
    }
    size_t room = alert_message_room(line->to);
    line->sending = due;
    line->sending.count = due.count < room ? due.count : room;
    line->refreshing = !due.count;
    if (line->refreshing)
        find_stale(line, here);
    for (size_t i = 0; i < line->sending.count; i++) {
        which[i] = alert_find(&alerts->book, line->sending.notices[i].id);
        levels[i] = line->sending.notices[i].level;
    }
    struct alert_message message = {
        .alerts = which, .levels = levels, .count = line->sending.count};
    if (message.count && !(line->post = alerts__post(line, &message, on_sent, line, why)))
        on_sent(line, ALERT_NOT_SENT, why, 0);
}

void alerts__lines_send(struct gtm_alerts *alerts)
{
    alerts__lines_renew(alerts);
    const struct alert_here here = alerts__here(alerts);
    for (size_t i = 0; i < alerts->lines_count; i++)
        send_line(alerts->lines[i], &here);
}
