/* SPDX-License-Identifier: Apache-2.0
 *
 * Words as JSON, for other nodes and for the disk. Pure.
 *
 *     [{"id","region","order":"drain"|"auto","lasts_ms","given_ms","seen_ms","who","role","node",
 *       "reason","rules","ended":BOOL,"age_ms","guess_ms":-1|MS}, …]
 *
 * Members that this version does not know are ignored; so are words with another "order".
 */
#ifndef GTM_OPERATIONS_EMERGENCY_TEXT_H
#define GTM_OPERATIONS_EMERGENCY_TEXT_H

#include "gtm/base/json.h"
#include "policies/operations/emergency.h"

/* A new array, with ages as of now. */
struct gtm_json *gtm_words_print(const struct policy_words *words, struct policy_moment now);
/* Calls take (may be NULL) for each word, whose age was told at `then`; for none unless all can be
 * read. GTM_EPARSE with err. */
int gtm_words_parse(const struct gtm_json *list, struct policy_moment then,
                    void (*take)(void *ctx, struct policy_urgency *word), void *ctx,
                    struct gtm_error *err) GTM_MUST_CHECK;

#endif
