/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl snapshot. Adopt and restore say first what etcd's copy lacks, or what the file replaces;
 * adopt asks whether to write it back.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

static const struct ctl_column dry_columns[] = {
    {"LOST", "subject", CTL_COL_TEXT, false, false},
    {"WAS", "was", CTL_COL_TEXT, false, false},
    {"IN ETCD", "now", CTL_COL_TEXT, false, false},
    {"CAN KEEP", "can_keep", CTL_COL_TEXT, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"REASON", "reason", CTL_COL_NOTE, false, false},
    {0}};
static const struct ctl_column done_columns[] = {
    {"LOST", "subject", CTL_COL_TEXT, false, false},  {"WAS", "was", CTL_COL_TEXT, false, false},
    {"IN ETCD", "now", CTL_COL_TEXT, false, false},   {"KEPT", "kept", CTL_COL_TEXT, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},   {"SINCE", "since", CTL_COL_AGE, false, true},
    {"REASON", "reason", CTL_COL_NOTE, false, false}, {0}};

static int post(struct ctl *ctl, bool dry_run, bool keep, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "reason", ctl->reason);
    if (keep)
        gtm_json_add_bool(body, "keep", true);
    return ctl_post_change(ctl, ctl_path("/api/v1/snapshots/adopt"), body, dry_run, ret_root);
}

/* Orders and revisions, with that value under key. */
static size_t count_of(const struct gtm_json *lost, const char *key, bool value)
{
    size_t n = 0;

    EACH_ITEM(one, lost)
        if (!ctl_has(one, "subject", "audit"))
            n += gtm_json_bool(one, key, !value) == value;
    return n;
}

static void print_lost(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *lost = gtm_json_get(item, "lost");
    int64_t more = gtm_json_i64(item, "more", 0);

    if (gtm_json_first(lost) == NULL) {
        ctl_hint("etcd lacks nothing that this node knows of.");
        return;
    }
    ctl_table(ctl, out, lost, dry_columns);
    if (more > 0)
        ctl_hint("and %lld more", (long long)more);
}

/* Looks first, and asks: *ret_keep is the answer, or what the option said. */
static int look_first(struct ctl *ctl, bool *ret_keep)
{
    struct gtm_json *root = NULL;
    int rc = post(ctl, true, false, &root);
    const struct gtm_json *lost = gtm_json_pointer(root, "/item/lost");

    if (rc == CTL_OK)
        rc = ctl_preview(ctl, root, print_lost);
    if (rc == CTL_OK && !*ret_keep && count_of(lost, "can_keep", true) > 0 && ctl_has_terminal())
        *ret_keep = ctl_ask("Write what can be kept back into etcd?");
    gtm_json_free(root);
    return rc == CTL_OK ? ctl_confirm(ctl) : rc;
}

static void print_done(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *lost = gtm_json_get(item, "lost");

    ctl_addf(out, "store_revision  %lld\n", (long long)gtm_json_i64(item, "store_revision", 0));
    if (gtm_json_first(lost) != NULL)
        ctl_table(ctl, out, lost, done_columns);
}

static void tell(const struct gtm_json *lost)
{
    size_t kept = count_of(lost, "kept", true), gone = count_of(lost, "kept", false);

    if (kept > 0)
        ctl_hint("Written back into etcd: %zu.", kept);
    if (gone > 0)
        ctl_hint("Lost, and recorded in the audit log (gtmctl audit list): %zu. Repeat the "
                 "overrides and applies that you still need.",
                 gone);
}

int ctl_snapshot_adopt(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    bool keep = ctl->keep;
    int rc = ctl->dry_run || ctl->yes ? CTL_OK : look_first(ctl, &keep);

    if (rc == CTL_OK)
        rc = post(ctl, ctl->dry_run, keep, &root);
    if (rc == CTL_OK)
        rc = ctl_print(ctl, root, ctl->dry_run ? print_lost : print_done);
    if (rc == CTL_OK && !ctl->dry_run)
        tell(gtm_json_pointer(root, "/item/lost"));
    gtm_json_free(root);
    return rc;
}

/* ---- save and restore ---- */

static const struct ctl_column restore_columns[] = {
    {"REPLACED", "subject", CTL_COL_TEXT, false, false},
    {"IS", "was", CTL_COL_TEXT, false, false},
    {"WILL BE", "now", CTL_COL_TEXT, false, false},
    {"OWNER", "owner", CTL_COL_TEXT, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"REASON", "reason", CTL_COL_TEXT, false, false},
    {0}};

int ctl_snapshot_body(struct ctl *ctl, struct gtm_json *body)
{
    gtm_json_add_str(body, "path", ctl->argv[0]);
    return CTL_OK;
}

static void print_replaced(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *lost = gtm_json_get(item, "lost");
    int64_t more = gtm_json_i64(item, "more", 0);

    if (gtm_json_first(lost) == NULL)
        ctl_hint("The restore replaces no override, configuration revision, written record or "
                 "fleet command.");
    else
        ctl_table(ctl, out, lost, restore_columns);
    if (more > 0)
        ctl_hint("and %lld more", (long long)more);
    ctl_hint(
        "The journal of operations and the drill reports also go back to those in the snapshot.");
}

/* What it replaces is shown even with --yes. */
int ctl_snapshot_restore(struct ctl *ctl)
{
    static const struct ctl_action restore = {.route = "POST /api/v1/snapshots/restore",
                                              .body = ctl_snapshot_body};
    struct gtm_json *root = NULL;
    bool dry_run = ctl->dry_run;

    ctl->dry_run = true;
    int rc = ctl_fetch(ctl, &restore, &root);
    ctl->dry_run = dry_run;
    if (rc == CTL_OK)
        rc = ctl_preview(ctl, root, print_replaced);
    gtm_json_free(root);
    if (rc != CTL_OK || dry_run)
        return rc;
    rc = ctl_confirm(ctl);
    return rc == CTL_OK ? ctl_perform(ctl, &restore) : rc;
}
