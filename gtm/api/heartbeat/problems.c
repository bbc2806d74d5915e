/* SPDX-License-Identifier: Apache-2.0
 *
 * Heartbeats that cannot come. See heartbeat.h.
 */
#include "gtm/api/heartbeat/heartbeat.h"
#include "gtm/traffic/publish/publish.h"

#include <stdio.h>

void gtm_push_problems(const struct gtm_push *push, const struct gtm_in_force *now,
                       int64_t started_ms, struct gtm_problem_list *c)
{
    for (size_t m = 0; m < now->intent->monitors_count; m++) {
        const struct gtm_monitor *monitor = &now->intent->monitors[m];
        char subject[GTM_NAME_MAX + 16];
        if (monitor->kind != GTM_MONITOR_PUSH)
            continue;
        snprintf(subject, sizeof(subject), "monitor/%s", monitor->name);
        if (!push)
            gtm_problem_add(c,
                            &(struct gtm_problem){GTM_PROBLEM_NOTE, "PushNotListening", subject,
                                                  "set push.listen in the node file", started_ms},
                            "the node file has no push.listen, so heartbeats arrive only through "
                            "gtmctl health push POOL/ENDPOINT");
        else if (!gtm_push_has_token(push, monitor->name))
            gtm_problem_add(
                c,
                &(struct gtm_problem){GTM_PROBLEM_WARNING, "PushTokenMissing", subject,
                                      "write the token to the file, then run gtmctl reload",
                                      now->intent_loaded_ms},
                "every heartbeat is refused: %s cannot be read or is empty",
                monitor->push_token ? monitor->push_token : "its token");
    }
}
