/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl region emergencies, and what --emergency prints beyond an ordinary order.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <string.h>

static const struct ctl_column word_columns[] = {
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"OVERRIDE", "order", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},
    {"NODE", "node", CTL_COL_TEXT, false, false},
    {"AGE", "given", CTL_COL_AGE, false, true},
    {"UNTIL", "until", CTL_COL_TEXT, true, false},
    {"AUDITED", "audited", CTL_COL_TEXT, false, false},
    {"ID", "id", CTL_COL_TEXT, true, false},
    {"REASON", "reason", CTL_COL_NOTE, false, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
};

int ctl_region_emergencies(struct ctl *ctl)
{
    return ctl_get_and_show(ctl, ctl_path("/api/v1/emergency"), word_columns,
                            sizeof(word_columns) / sizeof(word_columns[0]));
}

int ctl_show_orders_of(const struct ctl *ctl, const struct gtm_json *root,
                       const struct ctl_column *columns, size_t count)
{
    const struct gtm_json *item = gtm_json_first(gtm_json_get(root, "items"));

    while (item != NULL && gtm_json_pointer(item, columns[count - 1].key) == NULL)
        item = gtm_json_next(item);
    return ctl_show(ctl, root, columns, item != NULL ? count : count - 1);
}

int ctl_show_orders(struct ctl *ctl, char *path, const struct ctl_column *columns, size_t count)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, path, &root);

    if (rc == CTL_OK)
        rc = ctl_show_orders_of(ctl, root, columns, count);
    gtm_json_free(root);
    return rc;
}

static const struct ctl_column node_columns[] = {
    {"NODE", "name", CTL_COL_TEXT, false, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
};

void ctl_emergency_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *report)
{
    ctl_table(ctl, out, gtm_json_get(report, "nodes"), node_columns,
              sizeof(node_columns) / sizeof(node_columns[0]));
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
    {"too_old", "too old for emergency overrides",
     "The users of these nodes get the same answers as before until etcd is back. Upgrade the "
     "nodes, or stop them."},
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
