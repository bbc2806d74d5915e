/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl reload.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/changes.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

int ctl_reload(struct ctl *ctl)
{
    static const struct ctl_action reload = {
        .route = "POST /api/v1/reload?allowMassDelete={--allow-mass-delete}&limit={--limit}"};
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = ctl_fetch(ctl, &reload, &root);

    if (rc != CTL_OK)
        return rc;
    const struct gtm_json *item = gtm_json_get(root, "item"), *diff = gtm_json_get(item, "diff");
    const char *more = ctl->limit > 0 ? NULL : "gtmctl reload --dry-run --limit 100000";
    bool differs = gtm_json_bool(item, "changed", false) ||
                   gtm_json_first(gtm_json_get(diff, "files")) != NULL;
    bool held = ctl->dry_run && !ctl->allow_mass_delete &&
                gtm_json_count(gtm_json_get(item, "mass_delete")) > 0;
    ctl_tell_findings(ctl, gtm_json_get(item, "diagnostics"));
    if (diff != NULL && differs && ctl->dry_run)
        ctl_add_changes(&out, item, more);
    else if (diff != NULL && differs)
        ctl_tell_changes(item, more);
    if (!ctl_machine(ctl))
        ctl_tell_trial(item);
    ctl_addf(&out, "%s, configuration %.12s%s\n",
             held           ? "would be refused"
             : ctl->dry_run ? "would be accepted"
                            : "reloaded",
             gtm_json_str(item, "sha256", "?"),
             gtm_json_bool(item, "changed", true) ? "" : " (unchanged)");
    rc = ctl_show_text(ctl, root, &out);
    if (rc == CTL_OK && held)
        rc = ctl_tell_mass(item);
    gtm_json_free(root);
    return rc;
}
