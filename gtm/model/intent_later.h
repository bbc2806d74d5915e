/* SPDX-License-Identifier: Apache-2.0
 *
 * What an intent keeps besides its structs: some sections as JSON in the file's own shape (checked,
 * with defaults filled in), and the index of all names. Both are immutable like the intent, and may
 * be read from any thread.
 */
#ifndef GTM_MODEL_INTENT_LATER_H
#define GTM_MODEL_INTENT_LATER_H

#include "gtm/model/intent.h"

struct gtm_intent_later {
    struct gtm_json *kept;                     /* an object with a member for each kept section */
    struct gtm_map *names[GTM_REF_KIND_COUNT]; /* name → index + 1; NULL when there are none */
    bool taken; /* it was read as one that is in force already: see struct gtm_intent_reading */
    unsigned level, waiting; /* see tables/intent_waiting.h */
};

/* A kept section: "regions", "health", "monitors", "groups", "rules", "plans", "drills", "signals",
 * "calendars", "accepted_fates", "fleets", "capacity" or "alerts"; NULL when the file has none.
 * Borrowed. */
const struct gtm_json *gtm_intent_section(const struct gtm_intent *intent, const char *key);
/* Index of a name of any kind, or -1. */
int gtm_intent_find(const struct gtm_intent *intent, enum gtm_ref_kind kind, const char *name);

#endif
