/* SPDX-License-Identifier: Apache-2.0
 *
 * The plan (IntentPlan in deploy/openapi.yaml): written, shown as Markdown, and held against what
 * is to be applied. See pipeline.h.
 */
#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/ctl/config/changes.h"
#include "gtm/ctl/config/pipeline.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/revision/claim.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define KIND         "IntentPlan"
#define FINDINGS_MAX 20 /* in Markdown */

/* A slip of the hand must not put the plan in the place of the intent or of a zone's file. */
static bool is_another_file(const char *path)
{
    struct stat st;
    char *text = NULL;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
        return false;
    bool plan = gtm_fs_read_text(path, GTM_JSON_MAX_BYTES, &text, NULL, NULL) == GTM_OK &&
                strstr(text, "\"" KIND "\"") != NULL;
    gtm_free(text);
    return !plan;
}

int ctl_pipeline_plan(const struct ctl *ctl, const struct ctl_pipeline *p, struct gtm_json *root)
{
    struct gtm_json *item = gtm_json_get(root, "item");
    struct gtm_error err = {0};
    gtm_json_add_str(gtm_json_without(root, "kind"), "kind", KIND);
    gtm_json_add_str(item, "base_sha256", p->base_sha256);
    gtm_json_add_str(item, "files_sha256", p->files_sha256);
    if (p->claim != NULL)
        gtm_json_add(item, GTM_CLAIM_KEY, gtm_json_copy(p->claim));
    gtm_json_add(item, "undoes", gtm_json_copy(p->undoes));
    gtm_json_add_bool(item, "refused", p->refused);
    if (ctl->plan == NULL)
        return CTL_OK;
    if (is_another_file(ctl->plan))
        return ctl_fail(CTL_USAGE,
                        "%s is not a plan, and was not overwritten: give --plan another name",
                        ctl->plan);
    char *text = gtm_json_print(root, true);
    int rc = text != NULL ? gtm_fs_write_atomic(ctl->plan, text, strlen(text), 0644, &err)
                          : gtm_error_nomem(&err);
    gtm_free(text);
    return rc == GTM_OK ? CTL_OK : ctl_fail_with(CTL_FAILED, &err);
}

/* ---- Markdown ---- */

/* Users' text stands only between fences, which are longer than any run of backticks in it.
 * Empties text. */
static void add_block(struct gtm_buf *out, const char *heading, const char *language,
                      struct gtm_buf *text)
{
    size_t fence = 3, run = 0;
    for (size_t i = 0; i < text->len; i++) {
        run = text->data[i] == '`' ? run + 1 : 0;
        fence = run >= fence ? run + 1 : fence;
    }
    if (text->len > 0) {
        gtm_buf_addf(out, "\n%s\n\n", heading);
        for (size_t i = 0; i < fence; i++)
            gtm_buf_addc(out, '`');
        gtm_buf_addf(out, "%s\n%s", language, text->data);
        for (size_t i = 0; i < fence; i++)
            gtm_buf_addc(out, '`');
        gtm_buf_addc(out, '\n');
    }
    out->failed = out->failed || text->failed;
    gtm_buf_fini(text);
}

static void add_findings(struct gtm_buf *out, const struct gtm_json *list)
{
    size_t shown = 0;
    const struct gtm_json *one = gtm_json_first(list);
    for (; one != NULL && shown < FINDINGS_MAX; one = gtm_json_next(one), shown++)
        ctl_addf(out, "%s:%" PRId64 ": %s\n", gtm_json_str(one, "file", "?"),
                 gtm_json_i64(one, "line", 0), gtm_json_str(one, "message", "?"));
    if (one != NULL)
        ctl_addf(out, "… and %zu more\n", gtm_json_count(list) - shown);
}

int ctl_pipeline_markdown(const struct gtm_json *plan_item)
{
    struct gtm_buf out = {0}, text = {0};
    bool changed = gtm_json_bool(plan_item, "changed", false);
    bool refused = gtm_json_bool(plan_item, "refused", false);
    const struct gtm_json *mass = gtm_json_first(gtm_json_get(plan_item, "mass_delete"));
    ctl_addf(&out, "### gtm: %s revision %" PRId64 "\n",
             refused   ? "refused on top of"
             : changed ? "changes to"
                       : "no differences from",
             gtm_json_i64(plan_item, "base_rev", 0));
    ctl_add_revisions(&text, gtm_json_get(plan_item, "undoes"));
    add_block(&out, "**The change undoes revisions that its commit does not descend from:**",
              "text", &text);
    for (; mass != NULL; mass = gtm_json_next(mass))
        ctl_addf(&text, "%s\n", gtm_json_as_str(mass) != NULL ? gtm_json_as_str(mass) : "?");
    add_block(&out, "**The change needs `--allow-mass-delete`, because it removes:**", "text",
              &text);
    if (changed)
        ctl_add_changes(&text, plan_item, "gtmctl diff FILE --limit 100000");
    add_block(&out, "What changes:", "diff", &text);
    if (changed)
        ctl_add_trial(&text, plan_item);
    add_block(&out, "Effect on DNS answers:", "text", &text);
    add_findings(&text, gtm_json_get(plan_item, "diagnostics"));
    add_block(&out, "Warnings:", "text", &text);
    ctl_addf(&out, "\nDigest of the files: `%s`\n", gtm_json_str(plan_item, "files_sha256", "?"));
    return ctl_put(&out);
}

/* ---- applying it ---- */

static void tell_since(const struct ctl_pipeline *p, int64_t rev)
{
    struct gtm_json *since = gtm_json_array();
    struct gtm_buf out = {0};
    EACH_ITEM(one, gtm_json_get(p->history, "items"))
        if (gtm_json_i64(one, "rev", 0) > rev && gtm_json_str(one, "taken_back", NULL) == NULL)
            gtm_json_append(since, gtm_json_copy(one));
    ctl_add_revisions(&out, since);
    ctl_put_stderr(&out);
    gtm_json_free(since);
}

static int hold_against(const struct ctl *ctl, const struct ctl_pipeline *p,
                        const struct gtm_json *item)
{
    int64_t base_rev = gtm_json_i64(item, "base_rev", 0);
    const struct gtm_json *claim = gtm_json_get(item, GTM_CLAIM_KEY);
    if (!ctl_has(item, "files_sha256", p->files_sha256)) {
        ctl_error("the files are not those of the plan %s; nothing was changed", ctl->plan);
    } else if (claim != NULL && !gtm_claim_same(claim, p->claim, "repository")) {
        ctl_error("the plan %s was made with --repository %s; nothing was changed", ctl->plan,
                  gtm_json_str(claim, "repository", "?"));
    } else if (base_rev != p->base_rev) {
        ctl_error("the plan %s was made against revision %" PRId64 ", but revision %" PRId64
                  " is active; nothing was changed",
                  ctl->plan, base_rev, p->base_rev);
        tell_since(p, base_rev);
    } else if (!ctl_has(item, "base_sha256", p->base_sha256)) {
        ctl_error("the plan %s was made against a different revision %" PRId64
                  ", of another cluster or from before a restore; nothing was changed",
                  ctl->plan, base_rev);
    } else {
        return CTL_OK;
    }
    ctl_hint("Make a new plan (gtmctl diff FILE --plan PLAN), and have it reviewed.");
    return CTL_CONFLICT;
}

int ctl_pipeline_check_plan(const struct ctl *ctl, const struct ctl_pipeline *p)
{
    struct gtm_error err = {0};
    char *text = NULL;
    size_t len = 0;
    int rc = CTL_USAGE;
    if (gtm_fs_read_text(ctl->plan, GTM_JSON_MAX_BYTES, &text, &len, &err) != GTM_OK)
        return ctl_fail_with(CTL_USAGE, &err);
    struct gtm_json *root = gtm_json_parse(text, len, &err);
    const struct gtm_json *item = gtm_json_get(root, "item");
    if (root == NULL)
        ctl_error("%s:%u:%u: %s; to make a plan, run gtmctl diff FILE --plan PLAN", ctl->plan,
                  err.line, err.col, err.text);
    else if (!ctl_has(root, "kind", KIND) || gtm_json_i64(item, "base_rev", -1) < 0)
        ctl_error("%s is not a plan; to make a plan, run gtmctl diff FILE --plan PLAN", ctl->plan);
    else
        rc = hold_against(ctl, p, item);
    gtm_json_free(root);
    gtm_free(text);
    return rc;
}
