/* SPDX-License-Identifier: Apache-2.0
 *
 * A drill as the intent keeps it. See gtm/model/drill.h.
 */
#include "gtm/model/drill.h"

#include "gtm/model/intent_later.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdlib.h>
#include <string.h>

#define DURATION_MS    600000u
#define MAX_REMAINING  0.2
#define TARGET_MS      2000u
#define LOSS_TARGET_MS 60000u /* detection and a usual TTL */

const char *const gtm_drill_level_words[GTM_DRILL_LEVELS] = {GTM_DRILL_LEVEL_WORDS};
const char *const gtm_drill_outcome_words[GTM_DRILL_OUTCOMES] = {
    "", "PASS", "FAIL", "ABORTED", "INCONCLUSIVE", "PRECHECK_FAILED", "CAPACITY_FAILED"};

static uint64_t duration_of(const struct gtm_json *item, const char *key, uint64_t fallback_ms)
{
    uint64_t ms;
    return gtm_duration_parse(gtm_json_str(item, key, ""), &ms) ? fallback_ms : ms;
}

/* 0.3 or "30%", as the table has checked it. */
static double ratio_of(const struct gtm_json *item, const char *key, double fallback)
{
    const char *text = gtm_json_str(item, key, NULL);
    return text ? strtod(text, NULL) / (strchr(text, '%') ? 100 : 1)
                : gtm_json_num(item, key, fallback);
}

void gtm_drill_set_level(struct gtm_drill *drill, const char *word)
{
    for (int level = 0; level < GTM_DRILL_LEVELS; level++)
        if (strcmp(word, gtm_drill_level_words[level]) == 0)
            drill->level = (enum gtm_drill_level)level;
    drill->target_ms = duration_of(drill->item, "target",
                                   drill->level == GTM_DRILL_FAULT ? LOSS_TARGET_MS : TARGET_MS);
}

void gtm_drill_read(const struct gtm_intent *intent, const struct gtm_json *item,
                    struct gtm_drill *ret)
{
    const char *plan = gtm_json_str(item, "plan", GTM_DRILL_EVACUATE);
    /* An own plan of that name runs only where it is asked for. */
    bool built_in =
        !gtm_json_str(item, "plan", NULL) ||
        (strcmp(plan, GTM_DRILL_EVACUATE) == 0 && gtm_intent_find(intent, GTM_REF_PLAN, plan) < 0);
    *ret = (struct gtm_drill){.item = item,
                              .name = gtm_json_str(item, "name", ""),
                              .plan = built_in ? NULL : plan,
                              .region = gtm_json_str(gtm_json_get(item, "with"), "region", ""),
                              .schedule = gtm_json_str(item, "schedule", ""),
                              .timezone = gtm_json_str(item, "timezone", "UTC"),
                              .calendar = gtm_json_str(item, "calendar", NULL),
                              .rotates = gtm_json_is(item, "level", GTM_DRILL_NEXT),
                              .level = GTM_DRILL_DRAIN,
                              .duration_ms = duration_of(item, "duration", DURATION_MS),
                              .overdue_lowers = gtm_json_is(item, "when_overdue", "approve"),
                              .with = gtm_json_get(item, "with"),
                              .abort = gtm_json_get(item, "abort")};
    gtm_drill_set_level(ret, gtm_json_str(item, "level", ""));
    ret->max_remaining = ratio_of(item, "max_remaining", MAX_REMAINING);
    ret->errors = ratio_of(item, "errors", 0);
}

bool gtm_drill_find(const struct gtm_intent *intent, const char *name, struct gtm_drill *ret)
{
    EACH_ITEM(item, gtm_intent_section(intent, "drills")) {
        if (gtm_json_is(item, "name", name)) {
            gtm_drill_read(intent, item, ret);
            return true;
        }
    }
    return false;
}
