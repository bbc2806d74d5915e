/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl reload.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/changes.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>

static char *path_of(const struct ctl *ctl)
{
    char limit[40] = "";
    if (ctl->limit > 0)
        snprintf(limit, sizeof(limit), "&limit=%" PRIu64, ctl->limit);
    return gtm_asprintf("/api/v1/reload?dryRun=%s%s%s", ctl->dry_run ? "true" : "false",
                        ctl->allow_mass_delete ? "&allowMassDelete=true" : "", limit);
}

int ctl_reload(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = ctl_request(ctl, "POST", path_of(ctl), NULL, &root);
    const struct gtm_json *item = gtm_json_get(root, "item"), *diff = gtm_json_get(item, "diff");
    const char *more = ctl->limit > 0 ? NULL : "gtmctl reload --dry-run --limit 100000";
    bool differs = gtm_json_bool(item, "changed", false) ||
                   gtm_json_first(gtm_json_get(diff, "files")) != NULL;

    if (rc == CTL_OK)
        ctl_tell_findings(ctl, gtm_json_get(item, "diagnostics"));
    if (rc == CTL_OK && diff != NULL && differs && !ctl->dry_run)
        ctl_tell_changes(item, more);
    if (rc == CTL_OK && !ctl_machine(ctl))
        ctl_tell_trial(item);
    if (rc == CTL_OK && ctl_machine(ctl)) {
        rc = ctl_show_machine(ctl, root);
    } else if (rc == CTL_OK) {
        if (diff != NULL && differs && ctl->dry_run)
            ctl_add_changes(&out, item, more);
        bool held = ctl->dry_run && !ctl->allow_mass_delete &&
                    gtm_json_count(gtm_json_get(item, "mass_delete")) > 0;
        ctl_addf(&out, "%s, configuration %.12s%s\n",
                 held           ? "would be refused"
                 : ctl->dry_run ? "would be accepted"
                                : "reloaded",
                 gtm_json_str(item, "sha256", "?"),
                 gtm_json_bool(item, "changed", true) ? "" : " (unchanged)");
        rc = ctl_put(&out);
    }
    if (rc == CTL_OK && ctl->dry_run && !ctl->allow_mass_delete &&
        gtm_json_count(gtm_json_get(item, "mass_delete")) > 0)
        rc = ctl_tell_mass(item);
    gtm_json_free(root);
    return rc;
}
