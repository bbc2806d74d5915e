/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl validate: an intent, its zones and tables, read as gtmd would, without gtmd.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/check_prices.h"
#include "gtm/ctl/config/check_tables.h"
#include "gtm/ctl/config/check_zones.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/model/intent.h"
#include "policies/ever.h"
#include "policies/failover/domain.h"

#include <stdio.h>
#include <string.h>

static void add_inactive(const struct gtm_intent *intent, struct gtm_diags *diags)
{
    for (size_t i = 0; i < intent->inactive_count; i++)
        gtm_diags_add(diags, GTM_SEV_NOTE, intent->path, intent->inactive[i].pos.line,
                      intent->inactive[i].pos.col, "%s '%s' is accepted but has no effect",
                      intent->inactive[i].kind, intent->inactive[i].name);
}

static void add_counts(struct gtm_json *facts, const struct gtm_intent *intent)
{
    gtm_json_add_i64(facts, "regions", (int64_t)intent->regions_count);
    gtm_json_add_i64(facts, "monitors", (int64_t)intent->monitors_count);
    gtm_json_add_i64(facts, "pools", (int64_t)intent->pools_count);
    gtm_json_add_i64(facts, "policies", (int64_t)intent->policies_count);
    gtm_json_add_i64(facts, "zones", (int64_t)intent->zones_count);
    gtm_json_add_i64(facts, "not_active", (int64_t)intent->inactive_count);
}

bool ctl_check_intent(const struct gtm_intent *intent, bool allow_signed, struct gtm_diags *diags)
{
    bool ok = ctl_check_zones(intent, allow_signed, diags);
    ok = policy_types_stay(intent, diags) && ok;
    ok = ctl_check_tables(intent, diags) && ok;
    ok = ctl_check_prices(intent, false, diags) && ok;
    policy_fates_warn(intent, diags);
    return ok;
}

static int validate(struct ctl *ctl, const char *path, struct gtm_intent *intent,
                    struct gtm_diags *diags)
{
    struct gtm_json *facts = gtm_json_object();
    char more[160] = "";
    bool ok = intent != NULL;

    gtm_json_add_str(facts, "file", path);
    if (intent != NULL) {
        ok = ctl_check_intent(intent, ctl->allow_signed, diags);
        add_inactive(intent, diags);
        add_counts(facts, intent);
        snprintf(more, sizeof(more), ", %zu regions, %zu pools, %zu policies, %zu zones",
                 intent->regions_count, intent->pools_count, intent->policies_count,
                 intent->zones_count);
    }
    struct ctl_verdict verdict = {.kind = "Validation", .subject = path, .ok = ok, .more = more};
    return ctl_conclude(ctl, &verdict, facts, diags);
}

int ctl_validate(struct ctl *ctl)
{
    const char *path = ctl->argc > 0 ? ctl->argv[0] : ctl->file;
    struct gtm_diags diags = {0};
    struct gtm_intent *intent = NULL;
    size_t len = 0;

    if (path == NULL || (ctl->argc > 0 && ctl->file != NULL))
        return ctl_fail(CTL_USAGE, "which file? for example: gtmctl validate -f cluster.yaml");
    if (strcmp(path, "-") == 0) {
        char *text = ctl_read_stdin(&len);
        if (text == NULL)
            return CTL_FAILED;
        path = "standard input";
        intent = gtm_intent_parse(path, text, len, &diags);
        gtm_free(text);
    } else {
        intent = gtm_intent_load(path, &diags);
    }
    int rc = validate(ctl, path, intent, &diags);
    gtm_intent_unref(intent);
    return rc;
}
