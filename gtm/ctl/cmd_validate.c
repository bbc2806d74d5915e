/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl validate: an intent, its zones and tables, read as gtmd would, without gtmd.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/config/check_prices.h"
#include "gtm/ctl/config/check_tables.h"
#include "gtm/ctl/config/check_zones.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/upload.h"
#include "gtm/model/intent.h"
#include "gtm/model/tables/node.h"
#include "policies/ever.h"
#include "policies/failover/domain.h"
#include "policies/used.h"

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
    bool ok = policy_check_used(intent, diags);
    ok = ctl_check_zones(intent, allow_signed, diags) && ok;
    ok = policy_types_stay(intent, diags) && ok;
    ok = ctl_check_tables(intent, diags) && ok;
    ok = ctl_check_prices(intent, false, diags) && ok;
    policy_fates_warn(intent, diags);
    return ok;
}

/* Whether the node.yaml beside the file makes it the configuration of a standalone node. */
static bool is_standalone(const char *path)
{
    struct gtm_diags ignored = {0};
    char *dir = gtm_fs_dirname(path);
    char *node_path = dir != NULL ? gtm_fs_join(dir, "node.yaml") : NULL;
    struct gtm_node *node = node_path != NULL ? gtm_node_load(node_path, &ignored) : NULL;
    bool standalone = node != NULL && !node->has_etcd;
    gtm_node_free(node);
    gtm_diags_fini(&ignored);
    gtm_free(node_path);
    gtm_free(dir);
    return standalone;
}

/* Collects the files as apply does. `input` is the text of standard input, or NULL. */
static bool check_upload(const char *path, const char *input, size_t len, struct gtm_diags *diags)
{
    struct ctl_intent_files files = {0};
    struct gtm_error err = {0};
    char *copy = input != NULL ? gtm_memdup(input, len + 1) : NULL;
    int rc = input != NULL && copy == NULL ? gtm_error_nomem(&err)
                                           : ctl_files_collect(&files, path, copy, len, &err);
    ctl_files_fini(&files);
    if (rc == GTM_OK || (input == NULL && is_standalone(path)))
        return true;
    gtm_diags_add(diags, GTM_SEV_ERROR, err.file[0] ? err.file : path, err.line, err.col,
                  "%s (a cluster refuses this; if the file is for a standalone node, add "
                  "--standalone)",
                  err.text);
    return false;
}

static int validate(struct ctl *ctl, const char *path, const char *input, size_t len,
                    struct gtm_intent *intent, struct gtm_diags *diags)
{
    struct gtm_json *facts = gtm_json_object();
    char more[160] = "";
    bool ok = intent != NULL;

    gtm_json_add_str(facts, "file", path);
    if (intent != NULL) {
        ok = ctl_check_intent(intent, ctl->allow_signed, diags);
        ok = ok && (ctl->standalone || check_upload(path, input, len, diags));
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
    char *text = NULL;
    size_t len = 0;

    if (path == NULL || (ctl->argc > 0 && ctl->file != NULL))
        return ctl_fail(CTL_USAGE, "which file? for example: gtmctl validate -f cluster.yaml");
    if (strcmp(path, "-") == 0) {
        text = ctl_read_stdin(&len);
        if (text == NULL)
            return CTL_FAILED;
        path = "standard input";
        intent = gtm_intent_parse(path, text, len, &diags);
    } else {
        intent = gtm_intent_load(path, &diags);
    }
    int rc = validate(ctl, path, text, len, intent, &diags);
    gtm_free(text);
    gtm_intent_unref(intent);
    return rc;
}
