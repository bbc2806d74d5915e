/* SPDX-License-Identifier: Apache-2.0
 *
 * A join token is either refused with a reason, or opens what was sealed with it, and nothing else.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/setup/token_int.h"

#include <stdlib.h>
#include <string.h>

static void check_sealing(struct setup_plan *plan, const struct setup_token *token,
                          const char *text)
{
    const char *sealed = setup__seal(plan, token, "content", text);
    const char *opened = setup__unseal(plan, token, "content", sealed);

    if (opened == NULL || strcmp(opened, text) != 0 ||
        setup__unseal(plan, token, "preview", sealed) != NULL ||
        setup__unseal(plan, token, "content", sealed + 2) != NULL)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = gtm_strndup((const char *)data, size);
    struct setup_plan plan = {0};
    struct setup_token token;

    if (text == NULL)
        return 0;
    if (setup__parse_token(&plan, text, &token))
        check_sealing(&plan, &token, text);
    else if (!setup_refused(&plan))
        abort();
    if (setup__parse_token(&plan, "gtm-join-0123456789abcdef0123456789abcdef@192.0.2.5", &token) &&
        setup__unseal(&plan, &token, "content", text) != NULL)
        abort();
    setup_plan_fini(&plan);
    gtm_free(text);
    return 0;
}
