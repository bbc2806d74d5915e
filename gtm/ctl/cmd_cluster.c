/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl node (list, drain, undrain) and leader.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SETTLE_MS 10000
#define LOOK_MS   200

/* ---- nodes ---- */

/* A table has the missing nodes among the others. */
int ctl_fetch_nodes(struct ctl *ctl, struct gtm_json **ret_root)
{
    int rc = ctl_get(ctl, ctl_path("/api/v1/nodes"), ret_root);

    EACH_ITEM(node, ctl_machine(ctl) ? NULL : gtm_json_get(*ret_root, "missing"))
        gtm_json_append(gtm_json_get(*ret_root, "items"), gtm_json_copy(node));
    return rc;
}

static int order_node(struct ctl *ctl, const char *node, const char *state)
{
    char *path = ctl_path("/api/v1/nodes/%s/admin", node);
    struct ctl_order order = {.prefix = "node/", .name = node, .path = path};

    return ctl_order_send(ctl, &order, ctl_order_body(ctl, state));
}

static bool has_text(const struct gtm_json *list, const char *text)
{
    EACH_ITEM(one, list)
        if (strcmp(gtm_json_as_str(one) != NULL ? gtm_json_as_str(one) : "", text) == 0)
            return true;
    return false;
}

/* Why the nodes that are left are not enough; "" when they are. They must serve the same view, and
 * a majority of the vantage regions must have one that votes. */
static void judge(const struct gtm_json *nodes, const struct gtm_json *vantages, char why[256])
{
    struct gtm_json *voting = gtm_json_array();
    int64_t view = -1;
    size_t serving = 0, wanted = 0, have = 0;

    why[0] = 0;
    EACH_ITEM(n, nodes) {
        const char *region = gtm_json_str(n, "region", "");
        if (!gtm_json_is(n, "state", "serving"))
            continue;
        int64_t own = gtm_json_i64(n, "view", 0);
        if (serving++ > 0 && own != view)
            snprintf(why, 256,
                     "nodes serve different versions of the agreed health status (%" PRId64
                     " and %" PRId64 ")",
                     view, own);
        view = own;
        if (gtm_json_bool(n, "vantage", false) && !has_text(voting, region))
            gtm_json_append_str(voting, region);
    }
    EACH_ITEM(v, vantages) {
        wanted++;
        have += has_text(voting, gtm_json_as_str(v));
    }
    if (serving == 0)
        snprintf(why, 256, "no serving node would be left");
    else if (have * 2 <= wanted)
        snprintf(why, 256, "only %zu of %zu probing regions would have a node that votes", have,
                 wanted);
    gtm_json_free(voting);
}

/* Are those drained, as the others see it? */
static bool drained(const struct gtm_json *nodes, const char *const *names, int count)
{
    EACH_ITEM(n, nodes)
        for (int i = 0; i < count; i++)
            if (gtm_json_is(n, "name", names[i]) && gtm_json_is(n, "state", "serving"))
                return false;
    return true;
}

/* Waits until what is left after a batch is sound. An exit code; why says what is not. */
static int settle(struct ctl *ctl, const char *const *names, int count, char why[256])
{
    struct gtm_json *config = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/config"), &config);
    uint64_t end = ctl_now_ms() + SETTLE_MS;

    for (bool sound = false; rc == CTL_OK && !sound;) {
        struct gtm_json *nodes = NULL;
        rc = ctl_get(ctl, ctl_path("/api/v1/nodes"), &nodes);
        if (rc == CTL_OK && !drained(gtm_json_get(nodes, "items"), names, count))
            snprintf(why, 256, "a node of the batch has not seen the drain");
        else if (rc == CTL_OK)
            judge(gtm_json_get(nodes, "items"),
                  gtm_json_pointer(config, "/item/intent/health/vantages"), why);
        gtm_json_free(nodes);
        sound = why[0] == 0;
        if (!sound && ctl_now_ms() > end)
            rc = CTL_FAILED;
        else if (!sound)
            ctl_sleep_ms(LOOK_MS);
    }
    gtm_json_free(config);
    return rc;
}

int ctl_node_drain(struct ctl *ctl)
{
    int batch = ctl->batch > 0 && ctl->batch < CTL_ARGS_MAX ? (int)ctl->batch : 1;
    char why[256] = "";
    int rc = ctl->dry_run ? CTL_OK : ctl_confirm(ctl);

    for (int at = 0; rc == CTL_OK && at < ctl->argc; at += batch) {
        int count = ctl->argc - at < batch ? ctl->argc - at : batch, given = 0;
        while (rc == CTL_OK && given < count)
            rc = order_node(ctl, ctl->argv[at + given++], "drain");
        if (rc == CTL_OK && !ctl->dry_run)
            rc = settle(ctl, &ctl->argv[at], count, why);
        if (rc == CTL_OK || ctl->dry_run)
            continue;
        if (why[0] != 0)
            ctl_error("stopped: %s; undoing the last batch", why);
        for (int i = 0; i < given; i++)
            (void)order_node(ctl, ctl->argv[at + i], "auto"); /* it says so itself when it fails */
    }
    return rc == CTL_OK ? ctl_node_clear_hosts(ctl) : rc;
}

int ctl_node_undrain(struct ctl *ctl)
{
    int rc = CTL_OK;

    for (int i = 0; rc == CTL_OK && i < ctl->argc; i++)
        rc = order_node(ctl, ctl->argv[i], "auto");
    return rc;
}

/* ---- the leader ---- */

static int tell_if_leader_again(const struct ctl *ctl, const struct gtm_json *item)
{
    const char *was = gtm_json_str(item, "resigned", NULL);

    (void)ctl;
    if (was != NULL && ctl_has(item, "node", was))
        ctl_hint("No other node was a candidate, so %s is the leader again.", was);
    return CTL_OK;
}

int ctl_leader_resign(struct ctl *ctl)
{
    static const struct ctl_action resign = {.route = "POST /api/v1/leader/resign",
                                             .status = tell_if_leader_again};
    int rc = ctl->dry_run ? CTL_OK : ctl_confirm(ctl);

    return rc == CTL_OK ? ctl_perform(ctl, &resign) : rc;
}
