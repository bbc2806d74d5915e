/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl store recover: shows the nodes' copies and what would be written, asks, and has just that
 * written.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>

#define PATIENCE_MS 300000u

static const struct ctl_column columns[] = {{"NODE", "node", CTL_COL_TEXT, false, false},
                                            {"COPY", "standing", CTL_COL_TEXT, false, false},
                                            {"CLUSTER", "cluster", CTL_COL_TEXT, false, false},
                                            {"ID", "id", CTL_COL_TEXT, true, false},
                                            {"EPOCH", "epoch", CTL_COL_TEXT, false, true},
                                            {"REVISION", "revision", CTL_COL_TEXT, false, true},
                                            {"CONFIG", "intent", CTL_COL_TEXT, false, true},
                                            {"AUDIT", "audit", CTL_COL_TEXT, false, true},
                                            {"AGE", "changed", CTL_COL_AGE, false, true},
                                            {"ETCD LAST SEEN", "heard", CTL_COL_AGE, false, true},
                                            {"WHY", "why", CTL_COL_NOTE, false, false},
                                            {0}};

static int post(struct ctl *ctl, bool dry_run, const char *plan, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "reason", ctl->reason);
    gtm_json_add_str(body, "node", ctl->argc > 0 ? ctl->argv[0] : NULL);
    gtm_json_add_str(body, "plan", plan);
    return ctl_post_change(ctl, ctl_path("/api/v1/store/recover"), body, dry_run, ret_root);
}

static void add_list(struct gtm_buf *out, const char *heading, const struct gtm_json *list)
{
    if (gtm_json_first(list) != NULL)
        gtm_buf_addf(out, "\n%s\n", heading);
    EACH_ITEM(one, list)
        if (gtm_json_as_str(one) != NULL)
            ctl_line(out, 4, "  - %s", gtm_json_as_str(one));
        else
            ctl_line(out, 4, "  - %s: %" PRId64, ctl_text(one, "what"),
                     gtm_json_i64(one, "count", 0));
}

/* Not folded: they are to be pasted. */
static void add_commands(struct gtm_buf *out, const struct gtm_json *list)
{
    if (gtm_json_first(list) == NULL)
        return;
    gtm_buf_adds(out, "\n");
    ctl_line(out, 0,
             "Stop every old member of etcd, and make sure that it stays off. Then start an empty "
             "member on a majority of these hosts (with TLS: on those that have a member's "
             "certificate):");
    EACH_ITEM(one, list) {
        gtm_buf_adds(out, "  # ");
        ctl_clean(out, ctl_text(one, "member"));
        gtm_buf_adds(out, "\n  ");
        ctl_clean(out, ctl_text(one, "command"));
        gtm_buf_adds(out, "\n");
    }
    ctl_line(out, 0,
             "If only one of them is left, start its old member once with --force-new-cluster, or "
             "start an empty member that is the only one in --initial-cluster.");
}

static void print_plan(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_table(ctl, out, gtm_json_get(item, "copies"), columns);
    if (gtm_json_str(item, "newest", NULL) != NULL) {
        gtm_buf_adds(out, "\n");
        ctl_line(out, 2, "The newest copy is that of %s; %s.", ctl_text(item, "newest"),
                 ctl_text(item, "why"));
    }
    add_list(out, "The copy has", gtm_json_get(item, "has"));
    add_list(out, "May be missing", gtm_json_get(item, "missing"));
    add_list(out, "Afterwards", gtm_json_get(item, "afterwards"));
    add_commands(out, gtm_json_get(item, "commands"));
    gtm_buf_adds(out, "\n");
}

static int show_done(const struct ctl *ctl, const struct gtm_json *root,
                     const struct gtm_json *shown)
{
    const struct gtm_json *item = gtm_json_get(root, "item");
    const struct gtm_json *missing = gtm_json_get(item, "missing");
    struct gtm_buf out = {0};

    ctl_line(&out, 2,
             "gtm's data in etcd is recovered: %s. Next: gtmctl node list, gtmctl problems",
             ctl_text(item, "text"));
    if (gtm_json_count(missing) != gtm_json_count(gtm_json_get(shown, "missing")))
        add_list(&out, "May be missing", missing);
    return ctl_show_text(ctl, root, &out);
}

/* CTL_OK: it can be done; or, in a dry run, as soon as there is an etcd. */
static int judge(const struct ctl *ctl, const struct gtm_json *item)
{
    const char *text = ctl_text(item, "text");

    if (gtm_json_bool(item, "possible", false)) {
        if (ctl->dry_run || !ctl->yes)
            ctl_hint("%s: %s.", ctl->dry_run ? "Without --dry-run" : "If you continue", text);
        return CTL_OK;
    }
    if (ctl->dry_run && ctl_has(item, "outcome", "no_etcd")) {
        ctl_hint("So far %s.", text);
        return CTL_OK;
    }
    return ctl_fail(CTL_BLOCKED, "nothing was written: %s", text);
}

int ctl_store_recover(struct ctl *ctl)
{
    struct gtm_json *plan = NULL, *done = NULL;

    if (!ctl->dry_run && (ctl->reason == NULL || ctl->reason[0] == 0))
        return ctl_fail(CTL_USAGE,
                        "this needs --reason TEXT; --dry-run changes nothing, and needs no reason");
    if (!ctl->timeout_given)
        ctl->timeout_ms = PATIENCE_MS;
    int rc = post(ctl, true, NULL, &plan);
    const struct gtm_json *item = gtm_json_get(plan, "item");
    bool ends = ctl->dry_run || !gtm_json_bool(item, "possible", false);

    if (rc == CTL_OK && (ends || !ctl_machine(ctl)))
        rc = ctl_print(ctl, plan, print_plan);
    fflush(stdout); /* ahead of the question */
    if (rc == CTL_OK)
        rc = judge(ctl, item);
    if (rc == CTL_OK && !ends)
        rc = ctl_confirm(ctl);
    if (rc == CTL_OK && !ends)
        rc = post(ctl, false, ctl_text(item, "plan"), &done);
    if (rc == CTL_OK && !ends)
        rc = show_done(ctl, done, item);
    gtm_json_free(plan);
    gtm_json_free(done);
    return rc;
}
