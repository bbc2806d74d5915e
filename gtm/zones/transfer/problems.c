/* SPDX-License-Identifier: Apache-2.0
 *
 * What is wrong with copies of zones whose primaries are elsewhere. See secondary.h.
 */
#include "gtm/zones/transfer/secondary.h"

#include <stdio.h>

/* A copy that its primaries confirm, and that is not all it could be. */
static void check_copy(struct gtm_problem_list *c, const char *subject,
                       const struct gtm_secondary_status *copy)
{
    if (copy->lag && !copy->failed_ms)
        gtm_problem_add(
            c,
            &(struct gtm_problem){
                GTM_PROBLEM_WARNING, copy->went_back ? "ZoneSerialWentBack" : "ZoneBehind", subject,
                copy->went_back
                    ? "raise the serial at the primary, or take the zone as it is there: "
                      "gtmctl zone refresh ZONE --force"
                    : "correct the zone on the primary, or allow this node to transfer it; gtmd "
                      "retries automatically",
                copy->lag_ms},
            "the copy stays as it is: %s", copy->lag);
    if (copy->unsaved)
        gtm_problem_add(
            c,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "ZoneNotSaved", subject,
                                  "free disk space in data_dir, or let gtmd's user write to "
                                  "everything in it; gtmd retries automatically",
                                  copy->unsaved_ms},
            "the newest copy is served, but a restart would forget it: %s", copy->unsaved);
}

void gtm_secondary_problems(const struct gtm_secondary *secondary, const struct gtm_intent *intent,
                            struct gtm_problem_list *c)
{
    for (size_t z = 0; z < intent->zones_count; z++) {
        char subject[300];
        struct gtm_secondary_status copy;
        snprintf(subject, sizeof(subject), "zone/%s", intent->zones[z].name);
        if (!gtm_secondary_status(secondary, z, &copy))
            continue;
        check_copy(c, subject, &copy);
        if (!copy.failed_ms && !copy.expired)
            continue;
        bool dead = copy.expired || !copy.loaded;
        gtm_problem_add(
            c,
            &(struct gtm_problem){dead ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                                  copy.expired   ? "ZoneExpired"
                                  : !copy.loaded ? "ZoneNotTransferred"
                                                 : "ZoneRefreshFailed",
                                  subject,
                                  "gtmctl zone show ZONE says when the primaries are asked again",
                                  copy.failed_ms ? copy.failed_ms : copy.expires_ms},
            "%s%s", dead ? "the zone answers SERVFAIL: " : "",
            copy.error ? copy.error : "no primary has answered");
    }
}
