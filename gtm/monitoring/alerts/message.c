/* SPDX-License-Identifier: Apache-2.0
 *
 * See message.h.
 */
#include "gtm/monitoring/alerts/message.h"

#include "gtm/base/mem.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PAGERDUTY_URL       "https://events.pagerduty.com/v2/enqueue"
#define PAGERDUTY_SUMMARY   1024 /* characters; we count bytes, which are never fewer */
#define PAGERDUTY_GAP_MS    500  /* about 120 calls a minute */
#define SLACK_TEXT_BYTES    3000 /* of a block */
#define SLACK_FIELD_BYTES   2000
#define SLACK_GAP_MS        1000
#define ALERTMANAGER_ALERTS "/api/v2/alerts"
#define INSTALLED_DOCS      "file:///usr/share/doc/gtmd/docs"
#define HELP_BYTES          (2048 + 32 + ALERT_NAME_BYTES)

static bool is(const struct gtm_receiver *to, enum gtm_alert_format format)
{
    return to->format == format;
}

size_t alert_message_room(const struct gtm_receiver *to)
{
    return is(to, GTM_ALERT_PAGERDUTY) ? 1 : ALERT_BATCH_MAX;
}

uint64_t alert_message_gap_ms(const struct gtm_receiver *to)
{
    return is(to, GTM_ALERT_PAGERDUTY) ? PAGERDUTY_GAP_MS
           : is(to, GTM_ALERT_SLACK)   ? SLACK_GAP_MS
                                       : 0;
}

char *alert_message_url(const struct gtm_receiver *to, const char *webhook)
{
    if (!webhook)
        return gtm_strdup(PAGERDUTY_URL);
    if (!is(to, GTM_ALERT_ALERTMANAGER) || strstr(webhook, ALERTMANAGER_ALERTS))
        return gtm_strdup(webhook);
    size_t end = strcspn(webhook, "?#"), len = end;
    while (len > 0 && webhook[len - 1] == '/')
        len--;
    return gtm_asprintf("%.*s" ALERTMANAGER_ALERTS "%s", (int)len, webhook, webhook + end);
}

/* Only what is wrong with the message itself is final: a key or an address may be mended. */
enum alert_outcome alert_message_outcome(int status)
{
    return status >= 200 && status < 300                     ? ALERT_TAKEN
           : status == 400 || status == 413 || status == 422 ? ALERT_REFUSED
           : status >= 500                                   ? ALERT_IN_DOUBT
                                                             : ALERT_NOT_SENT;
}

const char *alert_level_word(int level)
{
    return level >= ALERT_RESOLVED       ? "resolved"
           : level >= ALERT_ACKNOWLEDGED ? "acknowledged"
                                         : "firing";
}

/* The address of the problem's section in the manual. Returns out. */
static const char *help_url(const struct gtm_receiver *to, const struct alert *a,
                            char out[HELP_BYTES])
{
    const char *docs = to->docs ? to->docs : INSTALLED_DOCS;
    char anchor[ALERT_NAME_BYTES] = "";
    for (size_t i = 0; isalnum((unsigned char)a->name[i]); i++)
        anchor[i] = (char)tolower((unsigned char)a->name[i]);
    snprintf(out, HELP_BYTES, "%s%sproblems.md#%s", docs, docs[strlen(docs) - 1] == '/' ? "" : "/",
             anchor);
    return out;
}

/* The overview in the web UI of the node that sends: that node is alive, and the overview lists
 * what waits for an approval. Returns out, or NULL if the node has no ui.url. */
static const char *ui_link(const struct alert_message *m, char out[HELP_BYTES])
{
    if (!m->ui_url)
        return NULL;
    snprintf(out, HELP_BYTES, "%s%s#/overview", m->ui_url,
             m->ui_url[strlen(m->ui_url) - 1] == '/' ? "" : "/");
    return out;
}

/* --- our own --- */

void alert_add_facts(struct gtm_json *object, const struct alert *a, const char *state)
{
    gtm_json_add_str(object, "id", a->id);
    gtm_json_add_str(object, "state", state);
    gtm_json_add_str(object, "name", a->name);
    gtm_json_add_str(object, "subject", a->subject);
    gtm_json_add_str(object, "severity", alert_severity_words[a->severity]);
    gtm_json_add_str(object, "title", a->title);
    gtm_json_add_str(object, "detail", a->detail);
    gtm_json_add_str(object, "hint", a->hint);
    gtm_json_add_text(object, "nodes", a->nodes);
    gtm_json_add_time(object, "since", a->since_ms);
    gtm_json_add_time(object, "ended", a->ended_ms);
    if (!a->acked_ms) {
        gtm_json_add_null(object, "acknowledged");
        return;
    }
    struct gtm_json *acked = gtm_json_add_object(object, "acknowledged");
    gtm_json_add_str(acked, "who", a->acked_by);
    gtm_json_add_text(acked, "reason", a->acked_why);
    gtm_json_add_time(acked, "time", a->acked_ms);
}

static int repeats(int level)
{
    return level > ALERT_FIRING && level < ALERT_ACKNOWLEDGED ? level - ALERT_FIRING : 0;
}

static struct gtm_json *own(const struct alert_message *m)
{
    struct gtm_json *root = gtm_json_object();
    char help[HELP_BYTES];
    gtm_json_add_i64(root, "version", 1);
    gtm_json_add_str(root, "source", m->to->source);
    gtm_json_add_str(root, "node", m->node);
    gtm_json_add_time(root, "time", m->now_ms);
    struct gtm_json *list = gtm_json_add_array(root, "alerts");
    for (size_t i = 0; i < m->count; i++) {
        struct gtm_json *one = gtm_json_append_object(list);
        alert_add_facts(one, m->alerts[i], alert_level_word(m->levels[i]));
        gtm_json_add_str(one, "help", help_url(m->to, m->alerts[i], help));
        if (ui_link(m, help))
            gtm_json_add_str(one, "link", help);
        gtm_json_add_i64(one, "repeat", repeats(m->levels[i]));
    }
    return root;
}

/* --- PagerDuty --- */

static const char *foreign_severity(const struct alert *a)
{
    return a->severity == GTM_PROBLEM_NOTE ? "info" : alert_severity_words[a->severity];
}

static void add_link(struct gtm_json *root, const char *href, const char *text)
{
    struct gtm_json *links = gtm_json_get(root, "links");
    struct gtm_json *link =
        gtm_json_append_object(links ? links : gtm_json_add_array(root, "links"));
    gtm_json_add_str(link, "href", href);
    gtm_json_add_str(link, "text", text);
}

static struct gtm_json *pagerduty(const struct alert_message *m)
{
    const struct alert *a = m->alerts[0];
    int level = m->levels[0];
    char dedup[GTM_NAME_MAX + ALERT_NAME_BYTES + 32], summary[PAGERDUTY_SUMMARY], help[HELP_BYTES];
    struct gtm_json *root = gtm_json_object();
    if (m->key)
        gtm_json_add_str(root, "routing_key", m->key);
    gtm_json_add_str(root, "event_action",
                     level >= ALERT_RESOLVED       ? "resolve"
                     : level >= ALERT_ACKNOWLEDGED ? "acknowledge"
                                                   : "trigger");
    snprintf(dedup, sizeof(dedup), "%s/%s/%s", m->to->source, a->name, a->id);
    gtm_json_add_str(root, "dedup_key", dedup);
    if (level >= ALERT_ACKNOWLEDGED)
        return root;
    gtm_json_add_str(root, "client", "gtm");
    struct gtm_json *payload = gtm_json_add_object(root, "payload");
    static_assert(sizeof(a->title) + sizeof(a->detail) + 2 <= PAGERDUTY_SUMMARY, "it fits");
    snprintf(summary, sizeof(summary), "%s%s%s", a->title[0] ? a->title : a->name,
             a->detail[0] ? ": " : "", a->detail);
    gtm_json_add_str(payload, "summary", summary);
    gtm_json_add_str(payload, "source", m->to->source);
    gtm_json_add_str(payload, "severity", foreign_severity(a));
    gtm_json_add_time(payload, "timestamp", a->since_ms);
    gtm_json_add_str(payload, "component", a->subject);
    gtm_json_add_str(payload, "class", a->name);
    struct gtm_json *details = gtm_json_add_object(payload, "custom_details");
    alert_add_facts(details, a, "firing");
    gtm_json_add_str(details, "help", help_url(m->to, a, help));
    if (m->to->docs) /* a web page cannot open a file: link */
        add_link(root, help, "What to do");
    if (ui_link(m, help))
        add_link(root, help, "Open the web UI");
    return root;
}

/* --- Slack --- */

/* Slack reads <…> as a link or a mention, and undoes just these three entities. */
static void add_slack_text(struct gtm_json *object, const char *text, size_t max_bytes)
{
    struct gtm_buf out = {0};
    for (const char *c = text ? text : ""; *c; c++) {
        bool starts = ((unsigned char)*c & 0xc0) != 0x80;
        if (starts && out.len + 8 > max_bytes)
            break;
        if (*c == '&' || *c == '<' || *c == '>')
            gtm_buf_adds(&out, *c == '&' ? "&amp;" : *c == '<' ? "&lt;" : "&gt;");
        else
            gtm_buf_addc(&out, *c);
    }
    gtm_json_add_str(object, "text", out.data ? out.data : "?");
    gtm_buf_fini(&out);
}

static void add_headline(struct gtm_buf *out, const struct alert_message *m, size_t i)
{
    const struct alert *a = m->alerts[i];
    gtm_buf_addf(out, "[%s] %s%s: %s", m->to->source, repeats(m->levels[i]) ? "still " : "",
                 m->levels[i] >= ALERT_ACKNOWLEDGED ? alert_level_word(m->levels[i])
                                                    : alert_severity_words[a->severity],
                 a->title);
}

static void add_story(struct gtm_buf *out, const struct alert *a, int level)
{
    gtm_buf_addf(out, "\n%s, %s%s%s", a->name, a->subject, a->nodes[0] ? ", on " : "", a->nodes);
    if (level >= ALERT_RESOLVED)
        gtm_buf_addf(out, "; was %s for %lld min", alert_severity_words[a->severity],
                     (long long)((a->ended_ms - a->since_ms + 59999) / 60000));
    else if (level >= ALERT_ACKNOWLEDGED)
        gtm_buf_addf(out, "\nby %s%s%s", a->acked_by, a->acked_why[0] ? ": " : "", a->acked_why);
    else
        gtm_buf_addf(out, "\n%s\nNext: %s\nTo acknowledge: gtmctl alert ack %s", a->detail,
                     a->hint[0] ? a->hint : "gtmctl problems", a->id);
}

/* Slack makes links only in mrkdwn, so the address gets a field that holds no text of the alert. */
static void add_slack_help(struct gtm_json *block, const struct alert_message *m,
                           const struct alert *a)
{
    char help[HELP_BYTES];
    struct gtm_json *fields = gtm_json_add_array(block, "fields");
    struct gtm_json *field = gtm_json_append_object(fields);
    gtm_json_add_str(field, "type", m->to->docs ? "mrkdwn" : "plain_text");
    add_slack_text(field, help_url(m->to, a, help), SLACK_FIELD_BYTES);
    if (!ui_link(m, help))
        return;
    field = gtm_json_append_object(fields);
    gtm_json_add_str(field, "type", "mrkdwn");
    add_slack_text(field, help, SLACK_FIELD_BYTES);
}

static struct gtm_json *slack(const struct alert_message *m)
{
    struct gtm_json *root = gtm_json_object();
    struct gtm_buf text = {0};
    add_headline(&text, m, 0);
    if (m->count > 1)
        gtm_buf_addf(&text, " (and %zu more)", m->count - 1);
    add_slack_text(root, text.data, SLACK_TEXT_BYTES); /* what a telephone shows */
    gtm_json_add_bool(root, "mrkdwn", false);
    gtm_json_add_bool(root, "unfurl_links", false);
    struct gtm_json *blocks = gtm_json_add_array(root, "blocks");
    for (size_t i = 0; i < m->count; i++) {
        gtm_buf_clear(&text);
        add_headline(&text, m, i);
        add_story(&text, m->alerts[i], m->levels[i]);
        struct gtm_json *block = gtm_json_append_object(blocks);
        gtm_json_add_str(block, "type", "section");
        struct gtm_json *plain = gtm_json_add_object(block, "text");
        gtm_json_add_str(plain, "type", "plain_text");
        gtm_json_add_bool(plain, "emoji", false);
        add_slack_text(plain, text.data, SLACK_TEXT_BYTES);
        if (m->levels[i] < ALERT_ACKNOWLEDGED)
            add_slack_help(block, m, m->alerts[i]);
    }
    gtm_buf_fini(&text);
    return root;
}

/* --- Alertmanager --- */

/* Labels are identity: nothing that changes, and not the node that sends. */
static struct gtm_json *alertmanager(const struct alert_message *m)
{
    struct gtm_json *root = gtm_json_array();
    char help[HELP_BYTES];
    for (size_t i = 0; i < m->count; i++) {
        const struct alert *a = m->alerts[i];
        struct gtm_json *one = gtm_json_append_object(root);
        struct gtm_json *labels = gtm_json_add_object(one, "labels");
        gtm_json_add_str(labels, "alertname", a->name);
        gtm_json_add_str(labels, "subject", a->subject);
        gtm_json_add_str(labels, "severity", foreign_severity(a));
        gtm_json_add_str(labels, "source", m->to->source);
        struct gtm_json *words = gtm_json_add_object(one, "annotations");
        gtm_json_add_str(words, "summary", a->title);
        gtm_json_add_str(words, "description", a->detail);
        gtm_json_add_str(words, "hint", a->hint);
        gtm_json_add_str(words, "runbook_url", help_url(m->to, a, help));
        gtm_json_add_str(words, "nodes", a->nodes);
        gtm_json_add_str(words, "id", a->id);
        if (ui_link(m, help))
            gtm_json_add_str(one, "generatorURL", help);
        int64_t ends_ms = a->ended_ms ? a->ended_ms : m->now_ms + INT64_C(4) * ALERT_REFRESH_MS;
        gtm_json_add_time(one, "startsAt", a->since_ms < ends_ms ? a->since_ms : ends_ms);
        gtm_json_add_time(one, "endsAt", ends_ms);
    }
    return root;
}

char *alert_message_body(const struct alert_message *m)
{
    struct gtm_json *root = is(m->to, GTM_ALERT_PAGERDUTY)      ? pagerduty(m)
                            : is(m->to, GTM_ALERT_SLACK)        ? slack(m)
                            : is(m->to, GTM_ALERT_ALERTMANAGER) ? alertmanager(m)
                                                                : own(m);
    return gtm_json_take(root);
}
