/* SPDX-License-Identifier: Apache-2.0
 *
 * A book of alerts from the store or another node: what is taken of it can be written, read again
 * to the same, looked after, and sent in every format.
 */
#include "gtm/base/mem.h"
#include "gtm/monitoring/alerts/message.h"
#include "tests/support/must.h"

#include <string.h>

#define NOW_MS 1000000

static const char intent_text[] =
    "regions: [{name: r}]\n"
    "alerts: [{wait: 0s, escalate: 1s, to: [{webhook: {file: a}}, {webhook: {file: a}, format: "
    "slack},\n"
    "  {webhook: {file: a}, format: pagerduty}, {webhook: {file: a}, format: alertmanager}]}]\n";

static void send_all(struct alert_book *book, const struct gtm_receiver *to,
                     const struct alert_here *here)
{
    struct alert_due due;
    alert_due(book, to, "x", here, &due);
    for (size_t i = 0; i < book->count; i++) {
        const struct alert *alert = book->alerts[i];
        int level = alert->ended_ms ? ALERT_RESOLVED : ALERT_FIRING;
        char *body = alert_message_body(
            &(struct alert_message){to, "k", "n", NOW_MS, &alert, &level, 1, "https://n"});
        check(body && (to->format != GTM_ALERT_SLACK || !strchr(body, '<')));
        gtm_free(body);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct gtm_intent *intent;
    struct gtm_diags diags = {0};
    struct alert_book book = {0}, again = {0};
    if (!intent)
        intent = gtm_intent_parse("fuzz.yaml", intent_text, strlen(intent_text), &diags);
    gtm_diags_fini(&diags);
    struct gtm_json *json = gtm_json_parse((const char *)data, size, NULL);
    struct gtm_json *problems = gtm_json_get(json, "problems");
    struct alert_sights *sights = alert_sights_new();
    struct gtm_map *alive = gtm_map_new();
    check(intent && sights && alive);
    alert_book_merge(&book, json, NOW_MS, false);
    struct gtm_json *written = alert_book_json(&book, false);
    alert_book_merge(&again, written, NOW_MS, false);
    check(again.count == book.count && !alert_book_merge(&again, written, NOW_MS, false));
    for (uint64_t ms = 1; ms < 20000; ms += 6000) {
        const struct alert_here here = {intent, "a", alive, NOW_MS + (int64_t)ms, ms, 0, 0};
        alert_look(&book, sights, problems, &here);
        send_all(&book, &intent->alerts[0].to[ms / 6000], &here);
    }
    gtm_json_free(written);
    gtm_json_free(json);
    alert_book_fini(&book);
    alert_book_fini(&again);
    alert_sights_free(sights);
    gtm_map_free(alive, NULL);
    return 0;
}
