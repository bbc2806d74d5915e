/* SPDX-License-Identifier: Apache-2.0
 *
 * What operators say: acknowledge, silence, test. See alerts.h.
 */
#include "gtm/monitoring/alerts/alerts_int.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define ID_DIGITS_MIN 4
#define TEST_NAME     "Test" /* an alert without a problem */

static int refuse_crowd(struct gtm_error *err)
{
    return gtm_error_set(err, GTM_ELIMIT,
                         "too many changes wait to be stored on this node: ask another node, or "
                         "fix the cause (gtmctl problems)");
}

static struct gtm_json *new_item(const struct gtm_alerts_order *order)
{
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_bool(item, "dry_run", order->dry_run);
    return item;
}

static void conclude(struct gtm_alerts *alerts, const struct alerts__word *word,
                     const struct gtm_alerts_order *order)
{
    if (!order->dry_run && word->item) {
        alerts__say(alerts, word, order);
        return;
    }
    gtm_json_free(word->part);
    gtm_json_add_bool(word->item, "saved", false);
    order->done(order->arg, word->item);
}

/* The one that fires and whose id begins so. GTM_ENOTFOUND, GTM_EINVAL (several do). */
static int find_by_id(const struct gtm_alerts *alerts, const char *which, struct alert **ret,
                      struct gtm_error *err)
{
    size_t len = strlen(which);
    *ret = NULL;
    for (size_t i = 0; len >= ID_DIGITS_MIN && i < alerts->book.count; i++) {
        struct alert *alert = alerts->book.alerts[i];
        if (alert->ended_ms || strncmp(alert->id, which, len) != 0)
            continue;
        if (*ret)
            return gtm_error_set(err, GTM_EINVAL, "several alerts begin with %s: give more digits",
                                 which);
        *ret = alert;
    }
    return *ret ? GTM_OK : GTM_ENOTFOUND;
}

/* --- acknowledge --- */

static bool is_meant(const struct alert *alert, const struct alert *by_id, const char *which)
{
    return !alert->ended_ms && (by_id ? alert == by_id : strcmp(alert->name, which) == 0);
}

int gtm_alerts_acknowledge(struct gtm_alerts *alerts, const char *which,
                           const struct gtm_alerts_order *order, struct gtm_error *err)
{
    struct alert_book meant = {0}; /* borrows its alerts */
    struct alert *by_id;
    char subject[ALERT_NAME_BYTES + ALERT_TEXT_BYTES + 8];
    alerts__share_read(alerts);
    if (find_by_id(alerts, which, &by_id, err) == GTM_EINVAL)
        return GTM_EINVAL;
    for (size_t i = 0; i < alerts->book.count; i++)
        if (is_meant(alerts->book.alerts[i], by_id, which))
            meant.alerts[meant.count++] = alerts->book.alerts[i];
    if (!meant.count)
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "no firing alert has the id or the name '%.100s': it may be resolved "
                             "(gtmctl alert list)",
                             which);
    if (!alerts__can_say(alerts))
        return refuse_crowd(err);
    struct gtm_json *item = new_item(order), *list = gtm_json_add_array(item, "alerts");
    for (size_t i = 0; i < meant.count; i++) {
        struct alert *alert = meant.alerts[i];
        if (!order->dry_run && !alert->acked_ms) {
            alert->acked_ms = gtm_wall_ms(alerts->host->common);
            ALERT_COPY(alert->acked_by, order->who);
            ALERT_COPY(alert->acked_why, order->why);
        }
        alerts__add_alert(alerts, alert, list);
    }
    snprintf(subject, sizeof(subject), "alert/%s/%s", meant.alerts[0]->name,
             meant.count > 1 ? "*" : meant.alerts[0]->subject);
    conclude(alerts,
             &(struct alerts__word){"alert ack", subject, alert_book_json(&meant, true), item},
             order);
    return GTM_OK;
}

/* --- silence --- */

static int aim_silence(const struct gtm_alerts *alerts, const char *which, const char *subject,
                       struct alert_silence *s, struct gtm_error *err)
{
    struct alert *by_id;
    size_t len = strlen(which);
    if (find_by_id(alerts, which, &by_id, err) == GTM_EINVAL)
        return GTM_EINVAL;
    if (len >= sizeof(s->name) ||
        (subject && (!subject[0] || strlen(subject) >= sizeof(s->subject))))
        return gtm_error_set(err, GTM_EINVAL, "a name has at most %zu bytes, a subject 1 to %zu",
                             sizeof(s->name) - 1, sizeof(s->subject) - 1);
    if (by_id && subject)
        return gtm_error_set(err, GTM_EINVAL, "give an alert's id, or a name and a subject");
    bool known = by_id || (len > 0 && which[len - 1] == '*') || alerts->opts.is_problem(which);
    for (size_t i = 0; i < alerts->book.count; i++) /* a later version's */
        known = known || strcmp(alerts->book.alerts[i]->name, which) == 0;
    if (!known)
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "'%s' is neither the id of a firing alert nor the name of a problem, "
                             "such as PoolDown (gtmctl alert list)",
                             which);
    ALERT_COPY(s->name, by_id ? by_id->name : which);
    ALERT_COPY(s->subject, by_id ? by_id->subject : subject ? subject : "*");
    return GTM_OK;
}

/* It must be newer than the one that it replaces, whatever the clocks say. */
static int follow_silence(const struct alert_book *book, struct alert_silence *s, bool ends,
                          struct gtm_error *err)
{
    const struct alert_silence *old = NULL;
    for (size_t i = 0; i < book->silences_count; i++)
        if (strcmp(book->silences[i].name, s->name) == 0 &&
            strcmp(book->silences[i].subject, s->subject) == 0)
            old = &book->silences[i];
    if (ends && (!old || old->until_ms <= s->changed_ms))
        return gtm_error_set(err, GTM_ENOTFOUND,
                             "there is no silence of %s with the subject %s (gtmctl alert list)",
                             s->name, s->subject);
    if (!old && book->silences_count == ALERT_SILENCES_MAX)
        return gtm_error_set(err, GTM_ELIMIT,
                             "there are %d silences, counting those that expired within an hour: "
                             "cover more with one silence, by a * at the end",
                             ALERT_SILENCES_MAX);
    if (old && old->changed_ms >= s->changed_ms)
        s->changed_ms = old->changed_ms + 1;
    return GTM_OK;
}

int gtm_alerts_silence(struct gtm_alerts *alerts, const char *which, const char *subject,
                       uint64_t for_ms, const struct gtm_alerts_order *order, struct gtm_error *err)
{
    int64_t now_ms = gtm_wall_ms(alerts->host->common);
    struct alert_silence s = {.changed_ms = now_ms};
    char about[ALERT_NAME_BYTES + ALERT_TEXT_BYTES + 8];
    if (for_ms > GTM_ALERTS_SILENCE_MAX_MS)
        return gtm_error_set(err, GTM_EINVAL,
                             "a silence lasts at most 30 days; for longer there is "
                             "alerts[].match.except");
    s.until_ms = now_ms + (int64_t)for_ms;
    ALERT_COPY(s.who, order->who);
    ALERT_COPY(s.why, order->why);
    alerts__share_read(alerts);
    int rc = aim_silence(alerts, which, subject, &s, err);
    rc = rc ? rc : follow_silence(&alerts->book, &s, !for_ms, err);
    if (rc)
        return rc;
    if (!alerts__can_say(alerts))
        return refuse_crowd(err);
    if (!order->dry_run && alert_silence(&alerts->book, &s) != GTM_OK)
        return gtm_error_nomem(err);
    struct gtm_json *item = new_item(order);
    alerts__add_silence(&s, gtm_json_add_object(item, "silence"));
    struct gtm_json *list = gtm_json_add_array(item, "alerts");
    struct alert_silence reach = s;
    reach.until_ms = INT64_MAX;
    const struct alert_book only = {.silences = &reach, .silences_count = 1};
    for (size_t i = 0; i < alerts->book.count; i++) {
        const struct alert *a = alerts->book.alerts[i];
        if (!a->ended_ms && alert_silenced(&only, a->name, a->subject, a->members != NULL, now_ms))
            alerts__add_alert(alerts, a, list);
    }
    snprintf(about, sizeof(about), "alert/%s/%s", s.name, s.subject);
    conclude(alerts,
             &(struct alerts__word){for_ms ? "alert silence" : "alert unsilence", about,
                                    alert_book_part(NULL, &s), item},
             order);
    return GTM_OK;
}

/* --- test --- */

struct trial {
    struct gtm_alerts *alerts;
    struct gtm_json *item;
    void (*done)(void *arg, struct gtm_json *item);
    void *arg;
    size_t open; /* posts under way, and one for who starts them */
    struct shot {
        struct trial *trial;
        char receiver[GTM_ALERT_ID_BYTES];
        struct gtm_json *result; /* a part of item */
    } shots[];
};

static void close_one(struct trial *trial)
{
    if (--trial->open > 0)
        return;
    trial->done(trial->arg, trial->item);
    gtm_free(trial);
}

static void on_shot(void *arg, enum alert_outcome outcome, const char *why, uint64_t retry_after_ms)
{
    struct shot *shot = arg;
    const struct gtm_alerts *alerts = shot->trial->alerts;
    (void)retry_after_ms;
    gtm_json_add_bool(shot->result, "taken", outcome == ALERT_TAKEN);
    gtm_json_add_str(shot->result, "error", outcome == ALERT_TAKEN ? NULL : why);
    for (size_t i = 0; outcome == ALERT_TAKEN && i < alerts->lines_count; i++)
        if (strcmp(alerts->lines[i]->to->id, shot->receiver) == 0) { /* it is mended */
            alerts__line_note(alerts->lines[i], outcome, why);
            alerts->lines[i]->next_ms = 0;
        }
    close_one(shot->trial);
}

static void shoot(struct shot *shot, const struct alerts__line *line, struct alert *test)
{
    const struct alert *which = test;
    const int level = ALERT_FIRING;
    char why[ALERTS__WHY_BYTES];
    struct alert_message message = {.alerts = &which, .levels = &level, .count = 1};
    test->severity = line->test_severity;
    memcpy(shot->receiver, line->to->id, sizeof(shot->receiver));
    shot->trial->open++;
    if (!alerts__post(line, &message, on_shot, shot, why))
        on_shot(shot, ALERT_NOT_SENT, why, 0);
}

static void make_test(struct gtm_alerts *alerts, const struct gtm_alerts_order *order,
                      struct alert *ret)
{
    char detail[1200];
    *ret = (struct alert){.name = TEST_NAME,
                          .title = "This is a test",
                          .hint = "nothing is wrong; in PagerDuty, resolve it by hand",
                          .since_ms = gtm_wall_ms(alerts->host->common)};
    snprintf(ret->id, sizeof(ret->id), "%012llx",
             (unsigned long long)(gtm_rand_next(&alerts->rand) >> 16));
    snprintf(ret->subject, sizeof(ret->subject), "node/%s", alerts->host->now->node->name);
    snprintf(detail, sizeof(detail), "sent by %.100s with gtmctl alert test%s%.1000s", order->who,
             order->why ? ": " : "", order->why ? order->why : "");
    ALERT_COPY(ret->detail, detail);
}

int gtm_alerts_test(struct gtm_alerts *alerts, const char *receiver,
                    const struct gtm_alerts_order *order, struct gtm_error *err)
{
    char subject[128];
    struct alert test;
    size_t count = 0;
    alerts__lines_renew(alerts);
    for (size_t i = 0; i < alerts->lines_count; i++)
        count += !receiver || strcmp(alerts->lines[i]->label, receiver) == 0;
    if (!count)
        return receiver
                   ? gtm_error_set(err, GTM_ENOTFOUND,
                                   "there is no receiver '%.100s' (gtmctl alert list has them)",
                                   receiver)
                   : gtm_error_set(err, GTM_ENOTFOUND,
                                   "there is no receiver: name one under alerts (gtm.yaml(5))");
    if (!alerts__can_say(alerts))
        return refuse_crowd(err);
    struct trial *trial = gtm_calloc(1, sizeof(*trial) + count * sizeof(trial->shots[0]));
    if (!trial)
        return gtm_error_nomem(err);
    *trial = (struct trial){alerts, new_item(order), order->done, order->arg, 1};
    gtm_json_add_str(trial->item, "node", alerts->host->now->node->name);
    struct gtm_json *results = gtm_json_add_array(trial->item, "receivers");
    make_test(alerts, order, &test);
    snprintf(subject, sizeof(subject), "receiver/%.100s", receiver ? receiver : "*");
    if (!order->dry_run)
        alerts__say(alerts, &(struct alerts__word){"alert test", subject, NULL, NULL}, order);
    struct shot *shot = trial->shots;
    for (size_t i = 0; i < alerts->lines_count; i++) {
        if (receiver && strcmp(alerts->lines[i]->label, receiver) != 0)
            continue;
        *shot = (struct shot){.trial = trial, .result = gtm_json_append_object(results)};
        gtm_json_add_str(shot->result, "name", alerts->lines[i]->label);
        if (!order->dry_run)
            shoot(shot, alerts->lines[i], &test);
        shot++;
    }
    close_one(trial);
    return GTM_OK;
}
