/* SPDX-License-Identifier: Apache-2.0
 *
 * Problems of gtm-solve: any text is refused, or is a problem whose greedy plan is what it says,
 * without an overflow.
 */
#include "gtm/base/mem.h"
#include "policies/capacity/mix.h"
#include "tests/support/must.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct policy_mix mix, again;
    static struct policy_mix_plan plan;
    const unsigned free_rules = 1u << POLICY_MIX_CHURN | 1u << POLICY_MIX_BUDGET;
    if (policy_mix_read((const char *)data, size, &mix, NULL) != GTM_OK)
        return 0;
    char *text = policy_mix_write(&mix);
    must(policy_mix_read(text, strlen(text), &again, NULL) == GTM_OK && again.count == mix.count,
         "read again");
    gtm_free(text);
    if (policy_mix_greedy(&mix, &plan))
        must((policy_mix_check(&mix, &plan, NULL) & ~free_rules) == 0, "the greedy plan holds");
    plan = mix.from;
    if (policy_mix_rescale(&mix, &mix.from, &plan))
        must((policy_mix_check(&mix, &plan, NULL) & ~free_rules) == 0, "the kept plan holds");
    return 0;
}
