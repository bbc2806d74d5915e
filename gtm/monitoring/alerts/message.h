/* SPDX-License-Identifier: Apache-2.0
 *
 * Alerts in the shapes that receivers take: our own JSON (deploy/docs/reference/alerts.md),
 * PagerDuty's Events API v2, Slack's incoming webhooks, Alertmanager's API v2. Whatever a text
 * holds, it stays text. Pure; any thread.
 */
#ifndef GTM_MONITORING_ALERTS_MESSAGE_H
#define GTM_MONITORING_ALERTS_MESSAGE_H

#include "gtm/monitoring/alerts/decide.h"

/* Alertmanager ends by itself what it has not heard of for four times this. */
#define ALERT_REFRESH_MS 60000

struct alert_message {
    const struct gtm_receiver *to;
    const char *key;  /* PagerDuty's; or NULL */
    const char *node; /* that sends */
    int64_t now_ms;
    const struct alert *const *alerts;
    const int *levels;  /* what is said of each */
    size_t count;       /* 1 to alert_message_room */
    const char *ui_url; /* of the node that sends; or NULL */
};
/* How many alerts a message of this receiver takes, and how long after one the next may go. */
size_t alert_message_room(const struct gtm_receiver *to);
uint64_t alert_message_gap_ms(const struct gtm_receiver *to);
/* New; NULL: out of memory. */
char *alert_message_body(const struct alert_message *message);
/* Where it is posted; new. webhook: the address that was given, or NULL. */
char *alert_message_url(const struct gtm_receiver *to, const char *webhook);
/* What an HTTP status means. */
enum alert_outcome alert_message_outcome(int status);

/* "firing", "acknowledged" or "resolved". */
const char *alert_level_word(int level);
/* Adds what people and programs are told of an alert, from "id" to "acknowledged". */
void alert_add_facts(struct gtm_json *object, const struct alert *alert, const char *state);

#endif
