/* SPDX-License-Identifier: Apache-2.0
 *
 * Price lists: any text is refused whole, with its place, or has no price of 0 and reads the same
 * from our own form.
 */
#include "policies/capacity/catalog.h"
#include "tests/support/must.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct policy_catalog list = {0}, own = {0};
    struct gtm_buf first = {0}, second = {0};
    struct gtm_error err = {0};
    struct gtm_diags diags = {0};
    char region[] = "r", *regions[] = {region};
    if (size % 2) /* as an import reads it */
        list = (struct policy_catalog){.diags = &diags, .regions = regions, .regions_count = 1};
    if (policy_catalog_read(&list, "fuzz", (const char *)data, size, &err) != GTM_OK)
        must(list.count == 0 && err.text[0] && err.file[0], "refused whole, with a reason");
    for (size_t i = 0; i < list.count; i++)
        for (int f = POLICY_CATALOG_RESERVED; f < POLICY_CATALOG_FIGURES; f++)
            must(list.rows[i].figure[f] < 0 || list.rows[i].figure[f] >= 1e-6, "no price is 0");
    if (policy_catalog_write(&list, &first) > 0) {
        must(policy_catalog_read(&own, "own", first.data, first.len, &err) == GTM_OK, err.text);
        policy_catalog_write(&own, &second);
        must(strcmp(first.data, second.data) == 0, "the same again");
    }
    gtm_diags_fini(&diags);
    gtm_buf_fini(&first);
    gtm_buf_fini(&second);
    policy_catalog_fini(&list);
    policy_catalog_fini(&own);
    return 0;
}
