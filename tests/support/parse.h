/* SPDX-License-Identifier: Apache-2.0
 *
 * Configurations from texts that must be valid. An error is printed, and fails the test.
 */
#ifndef GTM_TESTS_SUPPORT_PARSE_H
#define GTM_TESTS_SUPPORT_PARSE_H

#include "gtm/model/intent.h"
#include "tests/support/unit.h"

static inline struct gtm_intent *cluster_parse(const char *text)
{
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = gtm_intent_parse("c.yaml", text, strlen(text), &diags);
    if (!intent)
        gtm_diags_print(&diags, stderr);
    assert_non_null(intent);
    gtm_diags_fini(&diags);
    return intent;
}

#endif
