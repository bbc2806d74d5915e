/* SPDX-License-Identifier: Apache-2.0
 *
 * Answers of gtm-solve: whatever it prints, the plan that is taken breaks no rule.
 */
#include "tests/support/made_mix.h"
#include "tests/support/must.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct policy_mix mix;
    static struct policy_mix_answer answer;
    char fault[POLICY_MIX_TEXT];
    made_mix(1, &(struct made_mix){2, 3, 20, false}, &mix);
    bool believed = policy_mix_verify_answer(&mix, (const char *)data, size, &answer, fault);
    must(believed == (fault[0] == '\0'), "a reason for each refusal");
    must(answer.found && policy_mix_check(&mix, &answer.plan, NULL) == 0, "a plan that holds");
    must(answer.bound <= policy_mix_score(&mix, &answer.plan), "a bound below it");
    return 0;
}
