/* SPDX-License-Identifier: Apache-2.0
 *
 * An upgrade starts nothing. Early releases accepted some parts of the configuration and did
 * nothing with them. When a configuration is read at such a release's level, those parts wait: the
 * loader leaves the sections out, and marks the monitors and groups, to which other sections refer.
 * They begin when an operator applies or reloads the configuration.
 *
 * All functions are pure, and may be called from any thread.
 */
#ifndef GTM_MODEL_TABLES_INTENT_WAITING_H
#define GTM_MODEL_TABLES_INTENT_WAITING_H

#include "gtm/model/intent.h"
#include "gtm/model/level.h"

struct gtm_yaml_node;

struct gtm_waiting_part {
    const char *kind, *name; /* "section" and its key, or "driver" and its name */
    const char *effect;      /* what does not happen meanwhile */
};

/* Returns the i-th part of the configuration that waits, or NULL after the last. While there is
 * one, what is stored for an object that the intent lacks must not be swept away. */
const struct gtm_waiting_part *gtm_intent_waiting(const struct gtm_intent *intent, size_t i);
/* Returns the i-th part that `next` has and that waits in `active`, or NULL after the last. Before
 * the first configuration, active is NULL. Groups are left out, because they begin one by one. */
const struct gtm_waiting_part *gtm_intent_beginning(const struct gtm_intent *active,
                                                    const struct gtm_intent *next, size_t i);
bool gtm_intent_has_db_monitors(const struct gtm_intent *intent);

/* For the loader. Returns a copy of the root without the sections that wait, and notes those in the
 * intent. The copy borrows the values and is freed with gtm_free. NULL means out of memory. */
struct gtm_yaml_node *gtm_intent_omit_sections(struct gtm_intent *intent,
                                               const struct gtm_yaml_node *root);
/* For the loader. Sets the intent's level, and marks the monitors and groups that wait at it. */
void gtm_intent_set_level(struct gtm_intent *intent, unsigned level);

#endif
