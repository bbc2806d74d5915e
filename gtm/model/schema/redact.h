/* SPDX-License-Identifier: Apache-2.0
 *
 * Configuration without its secrets, for what leaves the house. The tables decide: names, numbers,
 * words and paths are shown; free text and whatever a table does not know is hidden, so a new key
 * is safe before anybody has thought of it. What was hidden is remembered, because programs and
 * servers repeat it in their errors. Pure; one thread.
 */
#ifndef GTM_MODEL_SCHEMA_REDACT_H
#define GTM_MODEL_SCHEMA_REDACT_H

#include "gtm/model/schema/schema.h"

struct gtm_secrets;
struct gtm_secrets *gtm_secrets_new(void);          /* NULL: out of memory */
void gtm_secrets_free(struct gtm_secrets *secrets); /* NULL is fine */

/* A new copy of value, which has the shape of table. */
struct gtm_json *gtm_redact(struct gtm_secrets *secrets, const struct gtm_table *table,
                            const struct gtm_json *value);
/* The same of a file; comments are gone, and all scalars are strings. */
struct gtm_json *gtm_redact_yaml(struct gtm_secrets *secrets, const struct gtm_table *table,
                                 const struct gtm_yaml_node *root);
/* The {file: PATH} and {env: NAME} that were met so far, as an array; borrowed. */
const struct gtm_json *gtm_secrets_sources(const struct gtm_secrets *secrets);

/* Remembers text (may be NULL), and those of its words that do not look like plain ones. Less
 * than eight bytes are not remembered, and what the configuration also shows does not count. */
void gtm_secrets_add(struct gtm_secrets *secrets, const char *text);
/* Takes out of each string in value: what is remembered, what a finding quotes of a file, and what
 * gtm_scrub finds. False: memory was short at some time, so value must not be given away. */
bool gtm_secrets_scrub(const struct gtm_secrets *secrets, struct gtm_json *value) GTM_MUST_CHECK;

#endif
