/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl drill report, note and sign.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/cmd_drill.h"
#include "gtm/ctl/failover/drill_report.h"
#include "gtm/ctl/offline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <stdio.h>
#include <string.h>

#define FILE_MAX_BYTES (8u << 20)
#define HOW_SAVED      "To save a report, run: gtmctl drill report -o json"
#define ID_DAY_DIGITS  8

int ctl_drill_print_report(const struct ctl *ctl, const struct gtm_json *root, bool changed)
{
    struct gtm_buf out = {0};

    if (ctl_machine(ctl))
        return ctl_show_machine(ctl, root);
    ctl_drill_render(ctl, gtm_json_get(root, "item"), changed, &out);
    return ctl_put(&out);
}

int ctl_drill_fetch_and_print(struct ctl *ctl, const char *id, char ret_outcome[CTL_AGE_BYTES])
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/drill-reports/%s", id), &root);
    const struct gtm_json *report = gtm_json_get(root, "item");

    if (ret_outcome != NULL && gtm_json_str(report, "ended", NULL) != NULL)
        snprintf(ret_outcome, CTL_AGE_BYTES, "%s", gtm_json_str(report, "outcome", "?"));
    if (ret_outcome != NULL && strcmp(ret_outcome, "PASS") == 0 && ctl->output == CTL_TABLE) {
        struct gtm_buf out = {0};
        ctl_drill_render_short(ctl, report, &out);
        rc = ctl_put(&out);
    } else if (rc == CTL_OK) {
        rc = ctl_drill_print_report(ctl, root, false);
    }
    gtm_json_free(root);
    return rc;
}

/* "20261215-100000-9f3a1c" */
static bool is_id(const char *arg)
{
    return strspn(arg, "0123456789") == ID_DAY_DIGITS && arg[ID_DAY_DIGITS] == '-' &&
           strlen(arg) == strlen("20261215-100000-9f3a1c");
}

/* Returns the id of the last finished run of that drill (NULL: of any), else of the running one,
 * else "". */
static const char *newest_run_id(const struct gtm_json *drills, const char *name, bool *ret_known)
{
    const struct gtm_json *newest = NULL;
    const char *running = "";

    EACH_ITEM(d, drills) {
        const struct gtm_json *last = gtm_json_pointer(d, "/runs/0");
        if (name != NULL && strcmp(name, ctl_text(d, "name")) != 0)
            continue;
        *ret_known = true;
        if (strcmp(ctl_text(last, "ended"), ctl_text(newest, "ended")) > 0)
            newest = last; /* ids tell only the second */
        running = gtm_json_str(d, "running", running);
    }
    return gtm_json_str(newest, "id", running);
}

static int find_report(struct ctl *ctl, char out[CTL_NAME_BYTES])
{
    const char *arg = ctl->argc > 0 ? ctl->argv[0] : NULL;
    struct gtm_json *root = NULL;
    bool known = arg == NULL;

    if (arg != NULL && is_id(arg)) {
        snprintf(out, CTL_NAME_BYTES, "%s", arg);
        return CTL_OK;
    }
    int rc = ctl_get(ctl, ctl_path("/api/v1/drills"), &root);
    snprintf(out, CTL_NAME_BYTES, "%s", newest_run_id(gtm_json_get(root, "items"), arg, &known));
    gtm_json_free(root);
    if (rc != CTL_OK || out[0] != 0)
        return rc;
    if (!known)
        ctl_error("there is no drill or report '%s': gtmctl drill list", arg);
    else if (arg != NULL)
        ctl_error("drill %s has not run yet: gtmctl drill run %s", arg, arg);
    else
        ctl_error("no drill has run yet: gtmctl drill list");
    return CTL_NOT_FOUND;
}

/* ---- a saved report ---- */

/* The hash detects damage and careless edits. Only the audit chain exposes an edit that also
 * replaces the hash. */
static int print_saved(const struct ctl *ctl, const struct gtm_json *root)
{
    const struct gtm_json *report = gtm_json_get(root, "item");
    char sha256[GTM_SHA256_HEX_BYTES];

    if (gtm_json_str(report, "drill", NULL) == NULL || gtm_json_i64(report, "v", 0) < 1) {
        ctl_error("%s is not a drill report", ctl->file);
        ctl_hint(HOW_SAVED);
        return CTL_FAILED;
    }
    if (gtm_json_i64(report, "v", 0) > 1)
        ctl_error("warning: a newer version of gtm wrote this report, and may show more of it");
    if (!ctl_drill_sha256(report, sha256))
        return ctl_out_of_memory();
    bool stored = gtm_json_str(report, "ended", NULL) && gtm_json_str(report, "id", NULL);
    bool changed = strcmp(gtm_json_str(report, "sha256", stored ? "" : sha256), sha256) != 0;
    int rc = ctl_drill_print_report(ctl, root, changed);
    if (rc != CTL_OK || !changed)
        return rc;
    fflush(stdout);
    ctl_error("%s was changed after it was saved: its SHA-256 is %s now", ctl->file, sha256);
    ctl_hint("Sorting its keys counts as a change too. To save it again: gtmctl drill report ID -o "
             "json");
    return CTL_FAILED;
}

int ctl_drill_report(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    char id[CTL_NAME_BYTES];

    if (ctl->file != NULL && ctl->argc > 0)
        return ctl_fail(CTL_USAGE, "give a drill or a report, or --file, not both");
    int rc = ctl->file != NULL ? ctl_read_saved(ctl->file, FILE_MAX_BYTES, HOW_SAVED, &root)
                               : find_report(ctl, id);
    if (rc == CTL_OK)
        rc = ctl->file != NULL ? print_saved(ctl, root) : ctl_drill_fetch_and_print(ctl, id, NULL);
    gtm_json_free(root);
    return rc;
}

/* ---- note, sign ---- */

/* Takes body. */
static int post_note(struct ctl *ctl, const char *id, const char *route, struct gtm_json *body)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};

    gtm_json_add_str(body, "text", ctl->argc > 1 ? ctl->argv[1] : NULL);
    int rc = ctl_post_change(ctl, ctl_path("/api/v1/drill-reports/%s/%s", id, route), body,
                             ctl->dry_run, &root);
    const struct gtm_json *note = gtm_json_get(root, "item");
    if (rc != CTL_OK)
        return rc;
    ctl_line(&out, 2, "Report %s %s a %s by %s%s", id, ctl->dry_run ? "would get" : "has",
             gtm_json_str(note, "kind", "?"), gtm_json_str(note, "by", "?"),
             ctl->dry_run ? " (dry run: nothing was changed)" : " now.");
    rc = ctl_show_text(ctl, root, &out);
    gtm_json_free(root);
    return rc;
}

int ctl_drill_note(struct ctl *ctl)
{
    char id[CTL_NAME_BYTES];
    int rc = find_report(ctl, id);

    if (rc != CTL_OK)
        return rc;
    struct gtm_json *body = gtm_json_object();
    gtm_json_add_str(body, "severity", ctl->drill.severity);
    gtm_json_add_str(body, "owner", ctl->drill.owner);
    gtm_json_add_str(body, "due", ctl->drill.due);
    gtm_json_add_str(body, "repeat", ctl->drill.repeat);
    return post_note(ctl, id, "notes", body);
}

int ctl_drill_sign(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    char id[CTL_NAME_BYTES];
    int rc = find_report(ctl, id);

    if (rc == CTL_OK)
        rc = ctl_get(ctl, ctl_path("/api/v1/drill-reports/%s", id), &root);
    const struct gtm_json *report = gtm_json_get(root, "item");
    const char *sha256 = gtm_json_str(report, "sha256", NULL); /* none: it runs, gtmd refuses */
    if (rc == CTL_OK && sha256 != NULL && !ctl->dry_run) {
        ctl_line(&out, 2, "%s: %s", gtm_json_str(report, "outcome", "?"),
                 ctl_text(report, "verdict"));
        ctl_line(&out, 2,
                 "You are signing report %s of drill %s, with the SHA-256 %s. A signature cannot "
                 "be removed.",
                 id, gtm_json_str(report, "drill", "?"), sha256);
        ctl_put_stderr(&out);
        rc = ctl_confirm(ctl);
    }
    if (rc == CTL_OK) {
        struct gtm_json *body = gtm_json_object();
        gtm_json_add_str(body, "sha256", sha256);
        rc = post_note(ctl, id, "sign", body);
    }
    gtm_json_free(root);
    return rc;
}
