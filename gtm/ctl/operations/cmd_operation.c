/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl operation: the journal, the ways out of an operation that stands, and the machines.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "policies/failover/drill.h"
#include "policies/failover/plan_run.h"
#include "policies/operations/shift_machine.h"
#include "replication/core/failover/region.h"

#include <stdio.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- the journal ---- */

int ctl_operation_show(struct ctl *ctl)
{
    return ctl_operation_once(ctl, ctl->argv[0]);
}

int ctl_operation_watch(struct ctl *ctl)
{
    struct gtm_json *root = NULL;

    if (ctl->argc > 0)
        return ctl_operation_follow(ctl, ctl->argv[0], "DONE");
    int rc = ctl_get(ctl, ctl_path("/api/v1/operations"), &root);
    const struct gtm_json *op = gtm_json_first(gtm_json_get(root, "items"));
    while (op != NULL && ctl_has(op, "state", "UNREADABLE"))
        op = gtm_json_next(op);
    if (rc == CTL_OK && op == NULL) {
        rc = ctl_fail(CTL_NOT_FOUND, "there is no operation yet");
    } else if (rc == CTL_OK) {
        rc = ctl_operation_follow(ctl, gtm_json_str(op, "id", "?"), "DONE");
    }
    gtm_json_free(root);
    return rc;
}

/* ---- resume, abort, resolve ---- */

/* seen: what the dry run said, which binds the word to that operation; NULL: this is the dry run.
 */
static int send_verb(struct ctl *ctl, const struct gtm_json *seen, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "reason", ctl->reason);
    if (ctl->accept_loss) {
        gtm_json_add_bool(body, "accept_loss", true);
        gtm_json_add_str(body, "step", gtm_json_str(seen, "step", NULL));
    }
    char *path = ctl_path("/api/v1/operations/%s/%s", gtm_json_str(seen, "operation", ctl->argv[0]),
                          ctl->command->verb);
    return ctl_post_change(ctl, path, body, seen == NULL, ret_root);
}

static int say_verb(struct ctl *ctl, const struct gtm_json *dry)
{
    const struct gtm_json *item = gtm_json_get(dry, "item");
    const char *verb = ctl->command->verb, *id = gtm_json_str(item, "operation", "?");
    struct gtm_buf out = {0};

    ctl_line(&out, 2, "%s %s (%s): %s%s", verb, id, gtm_json_str(item, "subject", "?"),
             gtm_json_str(item, "cost", "?"),
             ctl->dry_run ? " (dry run: nothing was changed)" : "");
    if (ctl->dry_run)
        return ctl_show_text(ctl, dry, &out);
    ctl_put_stderr(&out);
    if (strcmp(verb, "resolve") == 0 && !ctl->accept_loss)
        return ctl_fail(CTL_BLOCKED, "nothing was changed: resolve needs --accept-loss");
    struct gtm_json *root = NULL;
    int rc = ctl_confirm(ctl);
    if (rc == CTL_OK)
        rc = send_verb(ctl, item, &root);
    const char *unsaved = gtm_json_str(gtm_json_get(root, "item"), "warning", NULL);
    bool back = ctl_has(item, "step", "back");
    if (rc == CTL_OK && unsaved == NULL)
        rc = strcmp(verb, "abort") == 0
                 ? ctl_operation_follow_abort(ctl, gtm_json_get(root, "item"))
                 : ctl_operation_follow(ctl, id, back ? "ABORTED" : "DONE");
    else if (rc == CTL_OK && ctl_machine(ctl)) /* the journal does not have it: nothing to follow */
        rc = ctl_show_machine(ctl, root);
    else if (rc == CTL_OK)
        ctl_error("warning: %s", unsaved);
    gtm_json_free(root);
    return rc;
}

int ctl_operation_say(struct ctl *ctl)
{
    struct gtm_json *dry = NULL;
    int rc = send_verb(ctl, NULL, &dry);

    if (rc == CTL_OK)
        rc = say_verb(ctl, dry);
    gtm_json_free(dry);
    return rc;
}

/* ---- the machines ---- */

static const struct gtm_machine *const machines[] = {
    &repl_failover,        &repl_switchover,    &repl_undo,
    &policy_shift_machine, &repl_evacuation,    &repl_failback,
    &policy_drill_machine, &policy_plan_machine};

static const struct ctl_column state_columns[] = {
    {"STEP", "name", CTL_COL_TEXT, false, false},
    {"BOUND", "bound_seconds", CTL_COL_TOOK, false, true},
    {"UNDO", "undo", CTL_COL_TEXT, false, false},
    {"NEXT", "next", CTL_COL_TEXT, false, false},
    {"DOES", "does", CTL_COL_LINE, false, false},
    {0}};

static void add_step_kind(struct gtm_json *steps, const struct gtm_step_kind *step)
{
    struct gtm_json *one = gtm_json_append_object(steps);
    char word[GTM_OPERATION_WORD_BYTES];

    gtm_json_add_str(one, "name", step->name);
    gtm_json_add_str(one, "does", step->does);
    gtm_json_add_num_if(one, "bound_seconds", step->bound_ms > 0, step->bound_ms / 1000.0);
    gtm_json_add_bool(one, "undo", step->undo != NULL);
    struct gtm_json *next = gtm_json_add_array(one, "next");
    for (const char *at = step->next; *at != 0; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");
        snprintf(word, sizeof(word), "%.*s", (int)n, at);
        gtm_json_append_str(next, word);
        at += n;
    }
}

/* The usual way is solid, other ways are dashed, ways back dotted. */
static void add_graph(struct gtm_buf *out, const struct gtm_json *machine)
{
    const char *kind = ctl_text(machine, "kind");
    char bound[CTL_AGE_BYTES];

    gtm_buf_addf(out, "  subgraph cluster_%s {\n    label=\"%s\";\n", kind, kind);
    gtm_buf_addf(out, "    \"%s/DONE\" [label=DONE, shape=oval];\n", kind);
    gtm_buf_addf(out, "    \"%s/ABORTED\" [label=ABORTED, shape=oval];\n", kind);
    EACH_ITEM(s, gtm_json_get(machine, "steps")) {
        const struct gtm_json *usual = gtm_json_first(gtm_json_get(s, "next"));
        const char *name = ctl_text(s, "name"), *does = ctl_text(s, "does");
        double bound_s = gtm_json_num(s, "bound_seconds", 0);
        gtm_buf_addf(out, "    \"%s/%s\" [label=\"%s%s%s\", tooltip=", kind, name, name,
                     bound_s > 0 ? "\\nPARKED after " : "",
                     bound_s > 0 ? ctl_took(bound_s, bound) : "");
        gtm_json_quote(out, does, strlen(does));
        gtm_buf_adds(out, "];\n");
        for (const struct gtm_json *n = usual; n != NULL; n = gtm_json_next(n))
            gtm_buf_addf(out, "    \"%s/%s\" -> \"%s/%s\"%s;\n", kind, name, kind,
                         strcmp(gtm_json_as_str(n), "end") == 0 ? "DONE" : gtm_json_as_str(n),
                         n == usual ? "" : " [style=dashed]");
        if (usual == NULL)
            gtm_buf_addf(out, "    \"%s/%s\" -> \"%s/DONE\";\n", kind, name, kind);
        if (gtm_json_bool(s, "undo", false))
            gtm_buf_addf(out, "    \"%s/%s\" -> \"%s/ABORTED\" [style=dotted];\n", kind, name,
                         kind);
    }
    gtm_buf_adds(out, "  }\n");
}

void ctl_print_machines(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    if (ctl->graph)
        gtm_buf_adds(out, "digraph operations {\n  node [shape=box];\n");
    EACH_ITEM(m, items) {
        if (ctl->graph) {
            add_graph(out, m);
            continue;
        }
        ctl_line(out, 2, "A %s begins with %s:", ctl_text(m, "kind"), ctl_text(m, "first"));
        ctl_table(ctl, out, gtm_json_get(m, "steps"), state_columns);
        gtm_buf_addc(out, '\n');
    }
    if (ctl->graph)
        gtm_buf_adds(out, "}\n");
    else
        ctl_line(out, 0,
                 "A step is PARKED (blocked) after its BOUND at the latest; a step without a BOUND "
                 "has its own time limit. UNDO means that an abort can still undo the operation.");
}

int ctl_fetch_machines(struct ctl *ctl, struct gtm_json **ret_root)
{
    if (ctl->graph && ctl_machine(ctl))
        return ctl_fail(CTL_USAGE, "--graph prints Graphviz dot, and cannot be used with -o");
    *ret_root = ctl_envelope("MachineList", NULL);
    struct gtm_json *items = gtm_json_add_array(*ret_root, "items");
    for (size_t i = 0; i < COUNT(machines); i++) {
        struct gtm_json *one = gtm_json_append_object(items);
        gtm_json_add_str(one, "kind", machines[i]->kind);
        gtm_json_add_str(one, "first", machines[i]->first);
        struct gtm_json *steps = gtm_json_add_array(one, "steps");
        for (size_t s = 0; s < machines[i]->steps_count; s++)
            add_step_kind(steps, &machines[i]->steps[s]);
    }
    return CTL_OK;
}
