/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of comparing intents (gtm/model/revision/intent_diff*.c) share and nobody else
 * includes.
 */
#ifndef GTM_MODEL_REVISION_INTENT_DIFF_INT_H
#define GTM_MODEL_REVISION_INTENT_DIFF_INT_H

#include "gtm/base/json.h"
#include "gtm/model/revision/intent_files.h"

/* Appends what differs in a file's lines, each compared as a whole wherever it stands; comments,
 * empty lines and blanks at a line's end do not count. Either text may be NULL. most: lines told,
 * added and removed each. Returns the new
 * member of files. */
struct gtm_json *gtm__diff_lines(struct gtm_json *files, const char *name,
                                 const struct gtm_intent_text *before,
                                 const struct gtm_intent_text *after, size_t most);
uint64_t gtm__diff_hash(const char *text, size_t len);

/* Adds "lines" and "lines_more" to a member of files. Either text may be NULL. Takes the lines that
 * it tells from *room. */
void gtm__diff_hunks(struct gtm_json *file, const struct gtm_intent_text *before,
                     const struct gtm_intent_text *after, size_t *room);

/* The start of a text without the passwords of its URLs, so that it may be cut anywhere within the
 * bounds of intent_diff.h. Returns its length. */
#define GTM__DIFF_SHOWN_BYTES 8192
size_t gtm__diff_shown(const char *text, size_t len, char out[GTM__DIFF_SHOWN_BYTES]);

#endif
