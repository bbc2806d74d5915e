/* SPDX-License-Identifier: Apache-2.0
 *
 * The node file as a check and a start read it. See daemon.h.
 */
#include "gtm/daemon/daemon.h"

#include "gtm/base/mem.h"

#include <stdio.h>

int gtmd__load_node(struct gtmd *d, const char *node_path)
{
    struct gtm_diags diags = {0};
    d->node_path = gtm_strdup(node_path);
    d->now.node = d->node_path ? gtm_node_load(node_path, &diags) : NULL;
    gtmd__say_findings(&diags);
    bool ok = d->now.node && !diags.errors;
    gtm_diags_fini(&diags);
    return ok ? GTMD_OK : GTMD_USAGE;
}

int gtmd__load_node_on(struct gtmd *d, const char *node_path)
{
    struct gtm_diags diags = {0}, faults = {0};
    struct gtm_error first = {0};
    char why[GTM_ERROR_TEXT_BYTES + GTM_ERROR_FILE_BYTES + 32], detail[sizeof(why) + 64];
    d->node_path = gtm_strdup(node_path);
    d->now.node = d->node_path ? gtm_node_load_on(node_path, &diags, &faults) : NULL;
    gtmd__say_findings(d->now.node ? &faults : &diags);
    if (d->now.node && faults.errors) {
        gtm_diags_first(&faults, &first);
        snprintf(detail, sizeof(detail), "gtmd runs without that section: %s",
                 gtm_error_format(&first, why, sizeof(why)));
        gtm_faults_set(
            d->faults,
            &(struct gtm_fault){.name = GTMD_NODE_FILE_WRONG,
                                .subject = "node file",
                                .detail = detail,
                                .hint = "correct the file and check it with gtmd --check; gtmctl "
                                        "reload then loads it, or says what else is needed"});
    }
    gtm_diags_fini(&diags);
    gtm_diags_fini(&faults);
    return d->now.node ? GTMD_OK : GTMD_USAGE;
}
