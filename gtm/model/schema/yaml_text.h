/* SPDX-License-Identifier: Apache-2.0
 *
 * YAML as people paste and type it: typographic blanks around values, and what a character that
 * ended a parse was probably meant to be. Internal to the YAML reader. Pure.
 */
#ifndef GTM_MODEL_SCHEMA_YAML_TEXT_H
#define GTM_MODEL_SCHEMA_YAML_TEXT_H

#include "gtm/base/text.h"

#include <stddef.h>

/* The place of the first byte that is not UTF-8; false when all is well. */
bool gtm__yaml_bad_utf8(const char *text, size_t len, unsigned *ret_line, unsigned *ret_col);

/* A text without quotes, in its place: YAML ends it at blanks, and so do typographic ones; hidden
 * characters go from what is ASCII else. s[len] must be there. Returns the new length. */
size_t gtm__yaml_tidy(char *s, size_t len);

/* Does a text without quotes start with typographic blanks? YAML would have skipped real ones, so
 * they were meant to separate or to indent. */
bool gtm__yaml_pasted(const char *s, size_t len);

/* For a text that is no YAML, or another one than was meant: typographic blanks that indent a line
 * or follow its '-' or ':' become spaces. False: there are none (or no memory), text is as it was.
 * Else where the first one was. */
bool gtm__yaml_respace(struct gtm_text *text, unsigned *ret_line, unsigned *ret_col,
                       char ret_what[GTM_GLYPH_TEXT]);

/* What to do about the character at a place where YAML found none that it can use; NULL: nothing
 * that is known. */
const char *gtm__yaml_hint(const char *text, size_t len, unsigned line, unsigned col);

#endif
