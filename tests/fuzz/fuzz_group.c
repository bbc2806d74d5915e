/* SPDX-License-Identifier: Apache-2.0
 *
 * The documents of groups and operations: what is read is written as a text that reads as the same.
 */
#include "gtm/base/mem.h"
#include "tests/support/group_documents.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (int kind = 0; kind < DOC_KINDS; kind++) {
        struct gtm_error err = {0};
        char *once = reprint(kind, (const char *)data, size, &err);
        char *twice = once ? reprint(kind, once, strlen(once), &err) : NULL;
        if (once ? !twice || strcmp(once, twice) != 0 : err.code != GTM_EPARSE || !err.text[0])
            abort();
        gtm_free(once);
        gtm_free(twice);
    }
    return 0;
}
