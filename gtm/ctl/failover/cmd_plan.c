/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl plan: an operator's own runbooks. (move_plan.h is about the plan of a failover.)
 */
#include "gtm/ctl/failover/cmd_plan.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- showing ---- */

static void add_pairs(struct gtm_buf *out, const struct gtm_json *object)
{
    EACH_ITEM(m, object) {
        bool list = gtm_json_type(m) == GTM_JSON_ARRAY;
        ctl_addf(out, "%s%s=", out->len ? " " : "", gtm_json_key(m));
        for (const struct gtm_json *v = list ? gtm_json_first(m) : m; v != NULL;
             v = list ? gtm_json_next(v) : NULL) {
            const char *text = gtm_json_str(v, "file", gtm_json_as_str(v));
            gtm_buf_adds(out, list && v != gtm_json_first(m) ? "," : "");
            if (text != NULL)
                ctl_addf(out, "%s%s", v == m && gtm_json_get(v, "file") ? "file:" : "", text);
            else
                gtm_buf_add_i64(out, gtm_json_as_i64(v, 0));
        }
    }
}

static void add_evaluation(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    static const struct ctl_column columns[] = {
        {"STEP", "name", CTL_COL_TEXT, false, false},
        {"KIND", "kind", CTL_COL_TEXT, false, false},
        {"AFTER", "after", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"ESTIMATE", "forecast_seconds", CTL_COL_TOOK, false, true},
        {"ROLLBACK", "way_back", CTL_COL_TEXT, false, false},
        {"FOUND", "text", CTL_COL_LINE, false, false},
        {0}};
    const char *step = gtm_json_str(item, "step", NULL);
    double seconds = gtm_json_num(item, "forecast_seconds", 0);
    struct gtm_buf with = {0};
    char took[CTL_AGE_BYTES];

    add_pairs(&with, gtm_json_get(item, "with"));
    ctl_line(out, 2, "Runbook %s, version %s%s%s%s%s", gtm_json_str(item, "plan", "?"),
             gtm_json_str(item, "version", "?"), with.len ? ", with " : "",
             with.len ? with.data : "", step ? "; remaining steps after " : "", step ? step : "");
    gtm_buf_fini(&with);
    ctl_table(ctl, out, gtm_json_get(item, "steps"), columns);
    ctl_add_word(ctl, out, gtm_json_str(item, "state", "?"));
    if (seconds > 0)
        ctl_addf(out, "; the steps whose time is known take %s", ctl_took(seconds, took));
    ctl_addf(out, ". To approve exactly this plan: --plan %s",
             gtm_json_str(item, "plan_hash", "?"));
    gtm_buf_addc(out, '\n');
}

void ctl_add_runbook_steps(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *op)
{
    static const struct ctl_column columns[] = {
        {"STEP", "name", CTL_COL_TEXT, false, false},
        {"KIND", "kind", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"TOOK", "seconds", CTL_COL_TOOK, false, true},
        {"USUAL", "usual_seconds", CTL_COL_TOOK, false, true},
        {"OPERATION", "operation", CTL_COL_TEXT, true, false},
        {"FOUND", "text", CTL_COL_LINE, false, false},
        {0}};

    if (gtm_json_first(gtm_json_get(op, "plan_steps")) == NULL)
        return;
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, gtm_json_get(op, "plan_steps"), columns);
    gtm_buf_addc(out, '\n');
    if (gtm_json_get(op, "approval") == NULL)
        return;
    add_evaluation(ctl, out, gtm_json_get(op, "approval"));
    gtm_buf_addc(out, '\n');
}

void ctl_add_runbook_approval(struct gtm_buf *out, const struct gtm_json *op)
{
    const struct gtm_json *approval = gtm_json_get(op, "approval");

    ctl_line(out, 4, "  gtmctl plan approve %s %s --plan %s", gtm_json_str(op, "id", "?"),
             gtm_json_str(approval, "step", "?"), gtm_json_str(approval, "plan_hash", "?"));
}

void ctl_add_runbook_skips(struct gtm_buf *out, const struct gtm_json *op)
{
    const struct gtm_json *first = gtm_json_first(gtm_json_get(op, "skippable"));

    for (const struct gtm_json *s = first; s != NULL; s = gtm_json_next(s))
        ctl_line(out, 4, "  gtmctl plan skip %s %s --reason TEXT", gtm_json_str(op, "id", "?"),
                 gtm_json_as_str(s));
    if (first != NULL)
        ctl_line(out, 6,
                 "      use this if you have done the step by hand; the run continues without it");
}

/* ---- show, evaluate ---- */

static void add_row(struct gtm_json *rows, const struct gtm_json *step)
{
    static const char *const hooks[] = {"look", "undo"};
    const struct gtm_json *body = gtm_json_get(step, ctl_text(step, "kind"));
    struct gtm_json *row = gtm_json_copy(step);
    struct gtm_buf does = {0};

    if (gtm_json_as_str(body) != NULL)
        ctl_clean(&does, gtm_json_as_str(body));
    add_pairs(&does, body);
    for (size_t i = 0; i < COUNT(hooks); i++) {
        if (gtm_json_get(step, hooks[i]) != NULL)
            ctl_addf(&does, "; %s:", hooks[i]);
        add_pairs(&does, gtm_json_get(step, hooks[i]));
    }
    gtm_json_add_str(row, "does", does.data);
    gtm_json_append(rows, row);
    gtm_buf_fini(&does);
}

void ctl_print_runbook(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    static const struct ctl_column columns[] = {
        {"STEP", "name", CTL_COL_TEXT, false, false},
        {"KIND", "kind", CTL_COL_TEXT, false, false},
        {"AFTER", "after", CTL_COL_TEXT, false, false},
        {"CLASS", "class", CTL_COL_TEXT, true, false},
        {"TIMEOUT", "timeout", CTL_COL_TEXT, true, true},
        {"USUAL", "usual_seconds", CTL_COL_TOOK, false, true},
        {"DOES", "does", CTL_COL_LINE, false, false},
        {0}};
    const char *why = gtm_json_str(item, "why", NULL), *at = gtm_json_str(item, "evaluated", NULL);
    struct gtm_json *rows = gtm_json_array();
    struct gtm_buf names = {0};

    ctl_line(out, 2, "Runbook %s, version %s", gtm_json_str(item, "name", "?"),
             gtm_json_str(item, "version", "?"));
    if (gtm_json_first(gtm_json_get(item, "parameters")) != NULL)
        ctl_line(out, 4, "  parameters: %s", ctl_join(&names, gtm_json_get(item, "parameters")));
    ctl_line(out, 4, "  %s%s%s%s%s", gtm_json_str(item, "state", "?"), at ? " at " : "",
             at ? at : "", why ? ": " : "", why ? why : "");
    if (gtm_json_str(item, "running", NULL) != NULL)
        ctl_line(out, 4, "  running now: gtmctl operation show %s", ctl_text(item, "running"));
    EACH_ITEM(s, gtm_json_get(item, "steps"))
        add_row(rows, s);
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, rows, columns);
    gtm_json_free(rows);
    gtm_buf_fini(&names);
}

/* Returns the NAME=VALUE arguments as a new object, or NULL after printing an error. */
static struct gtm_json *read_parameters(const struct ctl *ctl)
{
    struct gtm_json *with = gtm_json_object();

    for (int i = 1; i < ctl->argc; i++) {
        const char *equals = strchr(ctl->argv[i], '=');
        char *name = equals ? gtm_strndup(ctl->argv[i], (size_t)(equals - ctl->argv[i])) : NULL;
        bool fine = name != NULL && name[0] != 0 && gtm_json_get(with, name) == NULL;
        if (fine)
            gtm_json_add_str(with, name, equals + 1);
        gtm_free(name);
        if (!fine) {
            ctl_error("'%s': give each parameter once, as NAME=VALUE", ctl->argv[i]);
            gtm_json_free(with);
            return NULL;
        }
    }
    return with;
}

int ctl_fetch_evaluations(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *with = read_parameters(ctl);
    char *text = gtm_json_take(with);

    if (text == NULL)
        return CTL_USAGE;
    char *path = ctl_path("/api/v1/plans/%s/evaluations", ctl->argv[0]);
    int rc = ctl_get(ctl, ctl_query(path, "with", ctl->argc > 1 ? text : NULL), ret_root);
    gtm_free(text);
    return rc;
}

void ctl_print_evaluations(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    EACH_ITEM(evaluation, items) {
        gtm_buf_adds(out, out->len ? "\n" : "");
        add_evaluation(ctl, out, evaluation);
    }
}

int ctl_evaluations_status(const struct ctl *ctl, const struct gtm_json *items)
{
    (void)ctl;
    EACH_ITEM(evaluation, items)
        if (!ctl_has(evaluation, "state", "green"))
            return CTL_DIFFERENCES;
    return CTL_OK;
}

/* ---- run, approve, skip: a dry run comes first, and a yes holds for what it showed ---- */

static bool is_run(const struct ctl *ctl)
{
    return strcmp(ctl->command->verb, "run") == 0;
}

static const struct gtm_json *evaluation_in(const struct ctl *ctl, const struct gtm_json *item)
{
    return is_run(ctl) ? item : gtm_json_get(item, "approval");
}

/* seen: the item of the dry run; NULL: this is the dry run. */
static int send_command(struct ctl *ctl, const struct gtm_json *seen, struct gtm_json **ret_root)
{
    /* A run with --yes was read by nobody, and must not pass for approved. */
    const char *hash = is_run(ctl) && ctl->yes
                           ? ctl->plan
                           : gtm_json_str(evaluation_in(ctl, seen), "plan_hash", ctl->plan);
    struct gtm_json *with = is_run(ctl) ? read_parameters(ctl) : NULL;

    if (is_run(ctl) && with == NULL)
        return CTL_USAGE;
    struct gtm_json *body = ctl_order_body(ctl, NULL);
    if (hash != NULL)
        gtm_json_add_str(body, "plan", hash);
    if (is_run(ctl)) {
        gtm_json_add(body, "with", with);
        gtm_json_add_bool(body, "force", ctl->force);
        return ctl_post_change(ctl, ctl_path("/api/v1/plans/%s/run", ctl->argv[0]), body,
                               seen == NULL, ret_root);
    }
    gtm_json_add_str(body, "step", ctl->argc > 1 ? ctl->argv[1] : NULL);
    char *path = ctl_path("/api/v1/plan-runs/%s/%s", gtm_json_str(seen, "operation", ctl->argv[0]),
                          ctl->command->verb);
    return ctl_post_change(ctl, path, body, seen == NULL, ret_root);
}

static void add_changes(struct gtm_buf *out, const struct gtm_json *evaluation)
{
    const char *heading = "The runbook changes:\n";

    EACH_ITEM(s, gtm_json_get(evaluation, "steps")) {
        if (gtm_json_str(s, "changes", NULL) == NULL)
            continue;
        gtm_buf_adds(out, heading);
        heading = "";
        ctl_line(out, 4, "  - %s: %s", gtm_json_str(s, "name", "?"), ctl_text(s, "changes"));
    }
}

static void print_dry_run(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    if (evaluation_in(ctl, item) != NULL)
        add_evaluation(ctl, out, evaluation_in(ctl, item));
    add_changes(out, evaluation_in(ctl, item));
    if (!is_run(ctl))
        ctl_line(out, 2, "%s %s (%s): %s", ctl->command->verb, gtm_json_str(item, "operation", "?"),
                 gtm_json_str(item, "subject", "?"), gtm_json_str(item, "cost", "?"));
    gtm_buf_adds(out, ctl->dry_run ? "(dry run: nothing was changed)\n" : "");
}

static int show_dry_run(const struct ctl *ctl, const struct gtm_json *dry)
{
    const struct gtm_json *item = gtm_json_get(dry, "item");
    const char *refused = gtm_json_str(item, "refused", NULL);
    int rc = ctl_preview(ctl, dry, print_dry_run);

    if (refused == NULL)
        return rc;
    ctl_error("%s", refused);
    if (!ctl->force && !ctl_has(item, "state", "green"))
        ctl_hint("With --force and --reason, the runbook starts anyway. Each step still has its "
                 "safety checks.");
    return CTL_BLOCKED;
}

int ctl_plan_word(struct ctl *ctl)
{
    struct gtm_json *dry = NULL, *root = NULL;

    if (strcmp(ctl->command->verb, "skip") == 0 && !ctl->dry_run && ctl->reason == NULL)
        return ctl_fail(CTL_USAGE, "skipping a step needs --reason");
    int rc = send_command(ctl, NULL, &dry);
    if (rc == CTL_OK)
        rc = show_dry_run(ctl, dry);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = ctl_confirm(ctl);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = send_command(ctl, gtm_json_get(dry, "item"), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    bool back = ctl_has(item, "step", "back");
    if (rc == CTL_OK && !ctl->dry_run)
        rc = ctl_operation_follow(ctl, gtm_json_str(item, "operation", "?"),
                                  back ? "ABORTED" : "DONE");
    gtm_json_free(dry);
    gtm_json_free(root);
    return rc;
}
