/* SPDX-License-Identifier: Apache-2.0
 *
 * gtm_compile_with, for tests that need none of its other options.
 */
#ifndef GTM_TESTS_SUPPORT_COMPILE_H
#define GTM_TESTS_SUPPORT_COMPILE_H

#include "gtm/traffic/publish/publish.h"

static inline struct gtm_compiled *gtm_compile(const struct gtm_intent *intent,
                                               const struct dns_geodb *geodb,
                                               const struct gtm_compiled *previous,
                                               struct gtm_diags *diags)
{
    return gtm_compile_with(
        intent, &(struct gtm_compile_opts){.geodb = geodb, .previous = previous}, diags);
}

#endif
