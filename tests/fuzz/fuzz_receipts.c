/* SPDX-License-Identifier: Apache-2.0
 *
 * Stored receipts: what is read of them can be taken up, shown, written and read again.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/receipt.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct policy_receipts written, own;
    if (policy_receipts_parse((const char *)data, size, &written) == GTM_ESTATE)
        return 0;
    own.count = 0;
    policy_receipts_look(&own, &written, &(struct policy_receipt_look){.now_ms = 1800000009000});
    policy_receipts_join(&written, &own);
    for (size_t i = 0; i < written.count; i++)
        gtm_json_free(policy_receipt_json(&written.all[i]));
    char *text = policy_receipts_print(&written);
    if (!text || policy_receipts_parse(text, strlen(text), &own) || own.count != written.count)
        abort();
    gtm_free(text);
    return 0;
}
