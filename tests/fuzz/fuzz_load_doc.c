/* SPDX-License-Identifier: Apache-2.0
 *
 * What another node says of loads: refused, or reports of sites that there are, from which demands
 * and a split come that are numbers.
 */
#include "gtm/base/mem.h"
#include "gtm/capacity/load_doc.h"
#include "tests/support/must.h"

#include <math.h>
#include <string.h>

static const char intent_text[] =
    "regions: [{name: us}, {name: eu}, {name: ap}]\n"
    "pools: [{name: p, endpoints: [{name: a, region: us, addresses: 192.0.2.1},\n"
    "  {name: b, region: eu, addresses: 192.0.2.2}, {name: c, region: ap, addresses: "
    "192.0.2.3}]}]\n"
    "policies: [{name: it, pool: p, steer: failover, order: [us, eu, ap]}]\n"
    "zones: [{name: example.com, file: z, names: [{name: www, policy: it}]}]\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct gtm_intent *intent;
    static struct policy_rebalance split;
    static struct policy_loss loss;
    struct gtm_diags diags = {0};
    struct policy_site_state memory[3] = {0};
    struct gtm_load_entry *entries = NULL;
    size_t count = 0;
    intent = intent ? intent : gtm_intent_parse("c.yaml", intent_text, strlen(intent_text), &diags);
    gtm_diags_fini(&diags);
    check(intent != NULL);
    struct policy_survey *survey = policy_survey_new(intent);
    int rc = gtm_load_doc_parse(survey->all, (const char *)data, size, &entries, &count);
    for (size_t i = 0; rc == GTM_OK && i < count; i++) {
        check(entries[i].site < 3);
        gtm_load_add(&memory[entries[i].site].report, &entries[i].report);
    }
    policy_demand_step(survey->all->services, survey->figures, memory, &split, 1);
    policy_evaluate_loss(survey->all->services, 0, POLICY_HOT, &loss);
    for (size_t i = 0; i < 3; i++)
        check(isfinite(loss.load[i]) && loss.rebalance.overflow[i] <= GTM_SHARE_FULL);
    gtm_free(entries);
    policy_survey_unref(survey);
    return 0;
}
