/* SPDX-License-Identifier: Apache-2.0
 *
 * What the module says of itself: the list, problems, metrics. See alerts.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/model/tables/intent_waiting.h"

#include <stdio.h>
#include <string.h>

#define FAILURES_TOLD 3 /* in a row */

/* --- the list --- */

enum state { FIRING = 0, ACKNOWLEDGED, SILENCED, RESOLVED, STATES };
static const char *const state_words[STATES] = {"firing", "acknowledged", "silenced", "resolved"};

static enum state state_of(const struct gtm_alerts *alerts, const struct alert *a)
{
    int64_t now_ms = gtm_wall_ms(alerts->host->common);
    return a->ended_ms   ? RESOLVED
           : a->acked_ms ? ACKNOWLEDGED
           : alert_silenced(&alerts->book, a->name, a->subject, a->members != NULL, now_ms)
               ? SILENCED
               : FIRING;
}

void alerts__add_alert(const struct gtm_alerts *alerts, const struct alert *a,
                       struct gtm_json *list)
{
    struct gtm_json *one = gtm_json_append_object(list);
    alert_add_facts(one, a, state_words[state_of(alerts, a)]);
    gtm_json_add_text(one, "because_of", a->cause);
    struct gtm_json *told = gtm_json_add_array(one, "told");
    for (size_t i = 0; i < alerts->lines_count; i++)
        if (alert_level(a, alerts->lines[i]->to->id) >= ALERT_FIRING)
            gtm_json_append_str(told, alerts->lines[i]->label);
}

void alerts__add_silence(const struct alert_silence *s, struct gtm_json *object)
{
    gtm_json_add_str(object, "name", s->name);
    gtm_json_add_str(object, "subject", s->subject);
    gtm_json_add_time(object, "until", s->until_ms);
    gtm_json_add_str(object, "who", s->who);
    gtm_json_add_text(object, "reason", s->why);
}

static void add_line(const struct alerts__line *line, struct gtm_json *one)
{
    static const char *const formats[] = {"json", "pagerduty", "slack", "alertmanager"};
    const char *error = line->secrets.why[0] ? line->secrets.why
                        : line->failures     ? line->why
                                             : NULL;
    gtm_json_add_str(one, "name", line->label);
    gtm_json_add_str(one, "format",
                     line->to->command_count ? "command" : formats[line->to->format]);
    gtm_json_add_i64(one, "lacks", (int64_t)line->lacking);
    gtm_json_add_time(one, "last_taken", line->taken_ms);
    gtm_json_add_time(one, "last_arrived", alerts__arrived_ms(line));
    gtm_json_add_str(one, "error", error);
}

static bool section_waits(const struct gtm_intent *intent)
{
    const struct gtm_waiting_part *part;
    for (size_t i = 0; (part = gtm_intent_waiting(intent, i)); i++)
        if (strcmp(part->name, "alerts") == 0)
            return true;
    return false;
}

struct gtm_json *gtm_alerts_json(struct gtm_alerts *alerts)
{
    const struct alert_book *book = &alerts->book;
    struct gtm_json *item = gtm_json_object();
    alerts__lines_renew(alerts);
    alerts__share_read(alerts);
    gtm_json_add_bool(item, "active", alerts->lines_count > 0);
    gtm_json_add_bool(item, "waiting", section_waits(alerts->host->now->intent));
    struct gtm_json *list = gtm_json_add_array(item, "alerts");
    for (unsigned rank = 0; rank < STATES * GTM_PROBLEM_SEVERITIES; rank++)
        for (size_t i = book->count; i-- > 0;)
            if (book->alerts[i]->severity == rank % GTM_PROBLEM_SEVERITIES &&
                state_of(alerts, book->alerts[i]) == rank / GTM_PROBLEM_SEVERITIES)
                alerts__add_alert(alerts, book->alerts[i], list);
    list = gtm_json_add_array(item, "silences");
    for (size_t i = 0; i < book->silences_count; i++)
        if (book->silences[i].until_ms > gtm_wall_ms(alerts->host->common))
            alerts__add_silence(&book->silences[i], gtm_json_append_object(list));
    list = gtm_json_add_array(item, "receivers");
    for (size_t i = 0; i < alerts->lines_count; i++)
        add_line(alerts->lines[i], gtm_json_append_object(list));
    return item;
}

/* --- problems --- */

static void check_line(const struct alerts__line *line, struct gtm_problem_list *list)
{
    char subject[sizeof(line->label) + 16], hint[sizeof(line->label) + 96];
    snprintf(subject, sizeof(subject), "receiver/%s", line->label);
    snprintf(
        hint, sizeof(hint),
        "gtmctl alert list shows what was missed; fix the receiver, then run gtmctl alert test %s",
        line->label);
    if (line->secrets.why[0])
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "AlertRouteWrong", subject,
                                  "put the file on every node; gtmd reads it automatically", 0},
            "%s", line->secrets.why);
    if (line->failures < (line->refused ? 1 : FAILURES_TOLD))
        return;
    if (line->lacking)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "AlertNotDelivered", subject,
                                              hint, line->failing_ms},
                        "%zu alert%s not reached the receiver from any node: %s", line->lacking,
                        line->lacking == 1 ? " has" : "s have", line->why);
    else if (list->now_ms - line->failed_ms < ALERT_KEPT_MS)
        gtm_problem_add(list,
                        &(struct gtm_problem){GTM_PROBLEM_WARNING, "AlertNotDelivered", subject,
                                              hint, line->failing_ms},
                        "this node's last message did not reach the receiver: %s", line->why);
}

static void check_names(const struct gtm_alerts *alerts, const struct gtm_alert_route *route,
                        struct gtm_problem_list *list)
{
    char subject[96];
    for (size_t i = 0; i < route->names_count + route->except_count; i++) {
        const char *name =
            i < route->names_count ? route->names[i] : route->except[i - route->names_count];
        if (name[strlen(name) - 1] == '*' || alerts->opts.is_problem(name))
            continue;
        snprintf(subject, sizeof(subject), "match/%s", name);
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "AlertRouteWrong", subject,
                                  "correct the name; docs/problems.md lists all problems", 0},
            "line %u of the configuration: no problem is called '%s'", route->pos.line, name);
    }
}

static bool has_line(const struct gtm_alerts *alerts, const struct gtm_receiver *to)
{
    for (size_t i = 0; i < alerts->lines_count; i++)
        if (strcmp(alerts->lines[i]->to->id, to->id) == 0)
            return true;
    return false;
}

static void check_count(const struct gtm_alerts *alerts, struct gtm_problem_list *list)
{
    const struct gtm_intent *intent = alerts->intent;
    for (size_t r = intent->alerts_count; alerts->lines_count == ALERTS__LINES_MAX && r-- > 0;)
        for (size_t i = 0; i < intent->alerts[r].to_count; i++) {
            if (has_line(alerts, &intent->alerts[r].to[i]))
                continue;
            gtm_problem_add(
                list,
                &(struct gtm_problem){GTM_PROBLEM_WARNING, "AlertRouteWrong", "alerts",
                                      "use an Alertmanager to route to so many receivers", 0},
                "only the first %d receivers are notified", ALERTS__LINES_MAX);
            return;
        }
}

void alerts__problems_own(void *self, struct gtm_problem_list *list)
{
    const struct gtm_alerts *alerts = self;
    if (!alerts->intent)
        return;
    for (size_t i = 0; i < alerts->lines_count; i++)
        check_line(alerts->lines[i], list);
    for (size_t r = 0; r < alerts->intent->alerts_count; r++)
        check_names(alerts, &alerts->intent->alerts[r], list);
    check_count(alerts, list);
}

/* --- metrics --- */

void alerts__metrics(void *self, struct gtm_metrics *m)
{
    const struct gtm_alerts *alerts = self;
    size_t counts[STATES][GTM_PROBLEM_SEVERITIES] = {{0}};
    if (!alerts->lines_count)
        return;
    for (size_t i = 0; i < alerts->book.count; i++)
        counts[state_of(alerts, alerts->book.alerts[i])][alerts->book.alerts[i]->severity]++;
    gtm_metrics_family(m, "gtm_alerts", "gauge", "Alerts that are not resolved.");
    for (int state = 0; state < RESOLVED; state++)
        for (int s = 0; s < GTM_PROBLEM_SEVERITIES; s++)
            gtm_metrics_sample(m, (double)counts[state][s], "severity", alert_severity_words[s],
                               "state", state_words[state], NULL);
    gtm_metrics_family(m, "gtm_alerts_undelivered", "gauge",
                       "Alerts that no node has delivered to a receiver that should get them.");
    for (size_t i = 0; i < alerts->lines_count; i++)
        gtm_metrics_sample(m, (double)alerts->lines[i]->lacking, "receiver",
                           alerts->lines[i]->label, NULL);
    gtm_metrics_family(m, "gtm_alert_messages_total", "counter",
                       "Messages that this node has sent.");
    for (size_t i = 0; i < alerts->lines_count; i++) {
        const struct alerts__line *line = alerts->lines[i];
        gtm_metrics_sample(m, (double)line->taken_total, "receiver", line->label, "result", "taken",
                           NULL);
        gtm_metrics_sample(m, (double)line->failed_total, "receiver", line->label, "result",
                           "failed", NULL);
    }
}
