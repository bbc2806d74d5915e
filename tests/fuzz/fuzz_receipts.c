/* SPDX-License-Identifier: Apache-2.0
 *
 * Stored receipts: what is read of them can be taken up, shown, written and read again.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/recovery_result.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct policy_loss_results written, own;
    if (policy_results_parse((const char *)data, size, &written) == GTM_ESTATE)
        return 0;
    own.count = 0;
    policy_results_step(&own, &written, &(struct policy_results_input){.now_ms = 1800000009000});
    policy_results_merge(&written, &own);
    for (size_t i = 0; i < written.count; i++)
        gtm_json_free(policy_result_json(&written.all[i]));
    char *text = policy_results_print(&written);
    if (!text || policy_results_parse(text, strlen(text), &own) || own.count != written.count)
        abort();
    gtm_free(text);
    return 0;
}
