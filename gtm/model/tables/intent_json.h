/* SPDX-License-Identifier: Apache-2.0
 *
 * A part of what gtm_intent_to_json gives, at the cost of that part. Any thread.
 */
#ifndef GTM_MODEL_TABLES_INTENT_JSON_H
#define GTM_MODEL_TABLES_INTENT_JSON_H

#include "gtm/model/intent.h"

/* Returns a new object with only the section `key`, or an empty one if the configuration lacks that
 * section; NULL if memory runs out. If `name` is not NULL and the section is a list, only the item
 * with that name is in it. */
struct gtm_json *gtm_intent_section_to_json(const struct gtm_intent *intent, const char *key,
                                            const char *name);

#endif
