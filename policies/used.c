/* SPDX-License-Identifier: Apache-2.0
 *
 * See used.h.
 */
#include "policies/used.h"

#include "gtm/base/mem.h"
#include "policies/policy.h"

bool policy_check_used(const struct gtm_intent *intent, struct gtm_diags *diags)
{
    bool *checked = gtm_calloc(intent->policies_count + 1, sizeof(*checked));
    bool fine = checked != NULL;
    struct gtm_error err = {0};
    if (!checked)
        gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, 0, 0, "no memory for names");
    for (size_t z = 0; checked && z < intent->zones_count; z++)
        for (size_t n = 0; n < intent->zones[z].names_count; n++) {
            const struct gtm_dynamic_name *name = &intent->zones[z].names[n];
            if (name->alias || !name->has_policy || checked[name->policy])
                continue;
            checked[name->policy] = true;
            if (policy_check(intent, name->policy, &err) == GTM_OK)
                continue;
            const struct gtm_srcpos pos = intent->policies[name->policy].pos;
            gtm_diags_add(diags, GTM_SEV_ERROR, intent->path, pos.line, pos.col, "%s", err.text);
            fine = false;
        }
    gtm_free(checked);
    return fine;
}
