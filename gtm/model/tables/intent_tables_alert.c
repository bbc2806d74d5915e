/* SPDX-License-Identifier: Apache-2.0
 *
 * The tables of alerts. See gtm/model/schema/schema.h.
 */
#include "gtm/base/sha.h"
#include "gtm/model/alert.h"
#include "gtm/model/schema/config_file.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

#include <string.h>

#define TO(member)    GTM_AT(struct gtm_receiver, member)
#define ROUTE(member) GTM_AT(struct gtm_alert_route, member)

/* --- receivers --- */

static const char *const format_words[] = {"json", "pagerduty", "slack", "alertmanager"};
static const struct gtm_field word_item = {.type = GTM_T_STRING, .min = 1, .max = 1024};
static const struct gtm_field receiver_fields[] = {
    FORM("name", 0, gtm_form_name,
         "the receiver's name in problems and lists of alerts; default: a name such as slack-1",
         TO(name)),
    {.key = "webhook",
     .doc = "the URL that is notified; it is optional with format pagerduty and a key",
     .type = GTM_T_SECRET,
     .form = &gtm_form_url,
     TO(webhook)},
    ENUM("format", 0, format_words, "json", "the format of the message", TO(format)),
    {.key = "key",
     .doc = "the file with PagerDuty's routing key, or in other formats with a bearer token",
     .type = GTM_T_SECRET,
     TO(key_file)},
    LIST("command", GTM_F_SINGLE, word_item, 1, 64,
         "instead of a webhook: a program in exec_dir and its arguments; the program reads the "
         "message from standard input",
         GTM_LIST_AT(struct gtm_receiver, command, command_count)),
    DURATION("after", 0, 0, 7 * DAY, NULL,
             "notify this receiver only of alerts that nobody has acknowledged for this long; "
             "default: at once",
             TO(after_ms)),
    {.key = "source",
     .doc = "a name that distinguishes this installation from others that share the receiver",
     .type = GTM_T_FORM,
     .form = &gtm_form_name,
     .def = "gtm",
     TO(source)},
    FORM("docs", 0, gtm_form_url,
         "the base URL of gtm's manual, for the link in each alert; default: the installed files",
         TO(docs)),
};

static void make_id(struct gtm_parse *p, struct gtm_receiver *to)
{
    struct gtm_buf text = {0};
    char hex[GTM_SHA256_HEX_BYTES];
    gtm_buf_addf(&text, "%s\n%s\n%s\n%s", format_words[to->format], to->webhook ? to->webhook : "",
                 to->key_file ? to->key_file : "", to->source ? to->source : "");
    for (size_t i = 0; i < to->command_count; i++)
        gtm_buf_addf(&text, "\n%s", to->command[i] ? to->command[i] : "");
    if (!text.failed && gtm_sha256_hex(text.data, text.len, hex))
        memcpy(to->id, hex, sizeof(to->id) - 1);
    else
        p->nomem = true;
    gtm_buf_fini(&text);
}

static void check_receiver(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    struct gtm_receiver *to = obj;
    const struct gtm_yaml_node *webhook = gtm_yaml_get(node, "webhook");
    const struct gtm_yaml_node *command = gtm_yaml_get(node, "command");
    struct gtm_error err = {0};
    if (!to)
        return;
    to->webhook_in_file = webhook && webhook->kind == GTM_YAML_MAP;
    if (command && (webhook || to->key_file || to->format != GTM_ALERT_JSON))
        gtm_parse_key_error(p, command, "a command gets JSON: it has no webhook, key or format");
    else if (command && gtm_form_program.parse(to->command[0], NULL, &err) != GTM_OK)
        gtm_parse_error(p, command, "'command' begins with %s", gtm_form_program.what);
    else if (!command && !webhook && !(to->format == GTM_ALERT_PAGERDUTY && to->key_file))
        gtm_parse_error(p, node,
                        "receiver needs 'webhook', 'command', or format: pagerduty with a 'key'");
    else if (webhook && !to->webhook_in_file && to->format == GTM_ALERT_SLACK)
        gtm_parse_warn_at(p, gtm_place_of(webhook),
                          "Slack's address is a secret, which would be in etcd and its "
                          "snapshots unencrypted: write webhook: {file: PATH}");
    make_id(p, to);
}

static const struct gtm_table receiver_table = {
    .title = "receiver", GTM_FIELDS(receiver_fields), .check = check_receiver};
static const struct gtm_field receiver_item = OBJECT_ITEM(receiver_table);

/* --- routes --- */

static const char *const severity_words[] = {"critical", "warning", "note", "info"};
static const struct gtm_field name_item = {.type = GTM_T_STRING, .min = 1, .max = 63};
static const struct gtm_field match_fields[] = {
    ENUM(
        "severity", 0, severity_words, NULL,
        "only problems of this severity (info means note); default: critical problems and warnings",
        ROUTE(severity), .has_offset = offsetof(struct gtm_alert_route, has_severity)),
    LIST("name", GTM_F_SINGLE, name_item, 1, 128,
         "only problems with these names; a * at the end matches any remaining text",
         GTM_LIST_AT(struct gtm_alert_route, names, names_count)),
    LIST("except", GTM_F_SINGLE, name_item, 1, 128, "not problems with these names",
         GTM_LIST_AT(struct gtm_alert_route, except, except_count)),
    TEXT("subject", 0, 255, "only problems with this subject, such as pool/www or group/*",
         ROUTE(subject)),
};

static void check_match(struct gtm_parse *p, const struct gtm_yaml_node *node, void *obj)
{
    (void)obj;
    if (node->count == 0)
        gtm_parse_late_error_at(p, gtm_place_of(node),
                                "'match' needs a condition, since an empty one never means all: "
                                "leave it out to be told of every problem");
}

static const struct gtm_table match_table = {
    .title = "match", GTM_FIELDS(match_fields), .check = check_match};
static const struct gtm_field escalate_item = {
    .type = GTM_T_DURATION, .size = sizeof(uint64_t), .min = 1000, .max = 7 * DAY};

static const struct gtm_field alert_fields[] = {
    OBJECT("match", 0, match_table, "which problems are sent", GTM_INLINE),
    LIST("to", GTM_F_REQUIRED, receiver_item, 1, 32, "the receivers that are notified",
         GTM_LIST_AT(struct gtm_alert_route, to, to_count)),
    DURATION("wait", 0, 0, DAY, "10s",
             "how long a problem must last before it alerts; the alert is resolved when the "
             "problem has been gone for three times that long, or for 5 minutes",
             ROUTE(wait_ms)),
    LIST("escalate", GTM_F_SINGLE, escalate_item, 0, 16,
         "notify again at these times after the first notification, unless someone has "
         "acknowledged the alert",
         GTM_LIST_AT(struct gtm_alert_route, escalate_ms, escalate_count)),
};
const struct gtm_table gtm_alert_table = {.title = "alert",
                                          GTM_FIELDS(alert_fields),
                                          .pos_offset = offsetof(struct gtm_alert_route, pos)};

void gtm_alerts_resolve_paths(struct gtm_parse *p, struct gtm_intent *intent, const char *local)
{
    for (size_t r = 0; r < intent->alerts_count; r++)
        for (size_t i = 0; i < intent->alerts[r].to_count; i++) {
            struct gtm_receiver *to = &intent->alerts[r].to[i];
            gtm_config_resolve(p, local, &to->key_file);
            if (to->webhook_in_file)
                gtm_config_resolve(p, local, &to->webhook);
        }
}
