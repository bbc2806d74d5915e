/* SPDX-License-Identifier: Apache-2.0
 *
 * What --emergency prints beyond an ordinary order.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <string.h>

static const struct ctl_column node_columns[] = {{"NODE", "name", CTL_COL_TEXT, false, false},
                                                 {"REGION", "region", CTL_COL_TEXT, false, false},
                                                 {"STATE", "state", CTL_COL_WORD, false, false},
                                                 {"WHY", "why", CTL_COL_LINE, false, false},
                                                 {0}};

void ctl_emergency_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *report)
{
    ctl_table(ctl, out, gtm_json_get(report, "nodes"), node_columns);
    if (!ctl->dry_run && !gtm_json_bool(report, "audited", false))
        ctl_line(out, 0, "The override is added to the audit log when etcd accepts writes again.");
}

static const struct {
    const char *state, *means, *next;
} lacks[] = {
    {"unreached", "not reached",
     "If these nodes are running, their users get the same answers as before. They get the "
     "override as soon as any node that has it reaches them. You can also run the command on each "
     "of them."},
    {"held", "held",
     "On these nodes the override would leave a name without an answer, so users still go to the "
     "region."},
    {"overtaken", "replaced by a later override",
     "See gtmctl region emergencies. If you repeat this command, your override becomes the "
     "latest."},
    {"ended", "already expired", "Repeat the command with a longer --for."},
};

int ctl_emergency_outcome(const struct ctl *ctl, const struct gtm_json *report)
{
    if (!ctl->dry_run && !gtm_json_bool(report, "saved", true))
        ctl_error("warning: this node has not saved the override; after a restart it must get it "
                  "from another node");
    for (size_t i = 0; i < sizeof(lacks) / sizeof(lacks[0]); i++) {
        struct gtm_buf names = {0};
        EACH_ITEM(n, gtm_json_get(report, "nodes"))
            if (gtm_json_bool(n, "dns", true) && !strcmp(ctl_text(n, "state"), lacks[i].state))
                ctl_addf(&names, "%s%s", names.len ? ", " : "", gtm_json_str(n, "name", "?"));
        if (names.data != NULL) {
            ctl_error("%s: %s", lacks[i].means, names.data);
            ctl_hint("%s", lacks[i].next);
        }
        gtm_buf_fini(&names);
    }
    return ctl->dry_run || gtm_json_bool(report, "everywhere", false) ? CTL_OK : CTL_DEGRADED;
}
