/* SPDX-License-Identifier: Apache-2.0
 *
 * For tests that hold a stored document to the text that a release wrote. The texts have ' in place
 * of ".
 */
#ifndef GTM_TESTS_SUPPORT_STORED_H
#define GTM_TESTS_SUPPORT_STORED_H

#include "tests/support/unit.h"

/* The text with its real quotes. It is valid until the next call. */
static inline const char *test_stored(const char *quoted)
{
    static char text[4096];
    assert_true(strlen(quoted) < sizeof(text));
    snprintf(text, sizeof(text), "%s", quoted);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return text;
}

/* Frees text. */
static inline void assert_stored_text(char *text, const char *quoted)
{
    assert_non_null(text);
    assert_string_equal(text, test_stored(quoted));
    gtm_free(text);
}

/* Frees json. */
static inline void assert_stored_json(struct gtm_json *json, const char *quoted)
{
    assert_stored_text(gtm_json_print(json, false), quoted);
    gtm_json_free(json);
}

#endif
