/* SPDX-License-Identifier: Apache-2.0
 *
 * See follow.h.
 */
#include "gtm/ctl/operations/follow.h"

#include "gtm/ctl/client.h"
#include "gtm/ctl/failover/cmd_plan.h"
#include "gtm/ctl/failover/move_plan.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/drill.h"
#include "gtm/model/operation.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EVIDENCE_AT   28 /* behind "  done   handover    120 ms  " */
#define QUICK_MS      50 /* between two looks, at first */
#define QUICK_FOR_MS  5000
#define SLOW_MS       500
#define PATIENCE_MS   1000 /* a shorter wait is not worth a line */
#define WAIT_AGAIN_MS 5000 /* longer each time: its text may change with each look */

/* What was printed. */
struct told {
    char id[GTM_OPERATION_ID_BYTES]; /* "" = nothing */
    int64_t steps;                   /* with those that were dropped */
    char wait[GTM_OPERATION_TEXT_BYTES];
    uint64_t waits, quiet_until_ms; /* of the present step */
    bool steps_only;
};

static bool is(const struct gtm_json *op, const char *state)
{
    return ctl_has(op, "state", state);
}

static bool has_ended(const struct gtm_json *op)
{
    return is(op, "DONE") || is(op, "ABORTED");
}

static bool is_drill(const struct gtm_json *op)
{
    return ctl_has(op, "kind", GTM_DRILL_KIND);
}

static void add_head(struct gtm_buf *out, const struct gtm_json *op)
{
    const char *from = ctl_text(op, "from"), *to = ctl_text(op, "to");
    const char *reason = ctl_text(op, "reason");

    if (is_drill(op))
        ctl_line(out, 2, "Operation %s: drill %s, level %s%s%s", gtm_json_str(op, "id", "?"), to,
                 gtm_json_str(op, "with", "?"), from[0] ? ", region " : "", from);
    else
        ctl_line(out, 2, "Operation %s: %s of %s%s%s%s%s", gtm_json_str(op, "id", "?"),
                 gtm_json_str(op, "kind", "?"), gtm_json_str(op, "subject", "?"),
                 from[0] ? " from " : "", from, to[0] ? " to " : "", to);
    ctl_line(out, 4, "  started %s %sby %s%s%s", gtm_json_str(op, "began", "?"),
             gtm_json_bool(op, "automatic", false) ? "automatically " : "",
             gtm_json_str(op, "by", "?"), reason[0] ? ": " : "", reason);
    if (gtm_json_str(op, "parent", NULL))
        ctl_line(out, 4, "  a part of operation %s", ctl_text(op, "parent"));
    if (gtm_json_str(op, "trace_id", NULL))
        ctl_line(out, 4, "  trace %s", ctl_text(op, "trace_id"));
    if (gtm_json_str(op, "with", NULL) && !is_drill(op))
        ctl_line(out, 4, "  %s", ctl_text(op, "with"));
}

void ctl_tell_holders(const struct gtm_json *operations)
{
    struct gtm_buf out = {0};

    if (gtm_json_count(operations) > 0)
        gtm_buf_adds(&out, "These operations have not ended, and a new revision does not remove "
                           "their overrides:\n");
    EACH_ITEM(op, operations)
        add_head(&out, op);
    ctl_put_stderr(&out);
}

static void add_step(struct gtm_buf *out, const char *mark, const struct gtm_json *step,
                     const char *text)
{
    char took[CTL_AGE_BYTES];

    ctl_line(out, EVIDENCE_AT, "  %-6s %-9s %7s  %s", mark, gtm_json_str(step, "name", "?"),
             ctl_took(gtm_json_num(step, "seconds", -1), took), text);
}

/* Those that are over, and were not printed yet. Returns the present one, or NULL. */
static const struct gtm_json *add_steps(struct gtm_buf *out, const struct gtm_json *op,
                                        struct told *told)
{
    int64_t at = gtm_json_i64(op, "steps_dropped", 0);

    if (at > told->steps) {
        ctl_line(out, 2, "  (%" PRId64 " earlier steps are not kept)", at - told->steps);
        told->steps = at;
    }
    EACH_ITEM(s, gtm_json_get(op, "steps")) {
        if (gtm_json_next(s) == NULL && is_drill(op) && has_ended(op))
            return NULL; /* it has found the outcome, which is told next */
        if (gtm_json_next(s) == NULL && !is(op, "DONE"))
            return s;
        if (at++ < told->steps)
            continue;
        add_step(out, "done", s, gtm_json_str(s, "found", ctl_text(s, "does")));
        told->steps = at;
    }
    return NULL;
}

static void add_ways_out(struct gtm_buf *out, const struct gtm_json *op)
{
    const struct gtm_json *way = gtm_json_first(gtm_json_get(op, "ways_out"));

    if (way != NULL)
        gtm_buf_adds(out, "\n"
                          "Your options:\n");
    for (; way != NULL; way = gtm_json_next(way)) {
        const char *verb = gtm_json_str(way, "verb", "?");
        bool possible = gtm_json_bool(way, "possible", false);
        if (possible && strcmp(verb, "approve") == 0 && gtm_json_get(op, "approval") != NULL)
            ctl_add_runbook_approval(out, op);
        else if (possible && strcmp(verb, "approve") == 0)
            ctl_add_move_approval(out, gtm_json_get(op, "plan"));
        else if (possible)
            ctl_line(out, 4, "  gtmctl operation %s %s%s", verb, gtm_json_str(op, "id", "?"),
                     strcmp(verb, "resolve") == 0 ? " --accept-loss" : "");
        else
            ctl_line(out, 4, "  %s is not possible:", verb);
        ctl_line(out, 6, "      %s", ctl_text(way, "text"));
    }
    ctl_add_runbook_skips(out, op);
}

static void add_groups(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *groups)
{
    static const struct ctl_column columns[] = {
        {"GROUP", "group", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"PRIMARY", "primary", CTL_COL_TEXT, false, false},
        {"OPERATION", "operation", CTL_COL_TEXT, false, false},
        {"WHY", "text", CTL_COL_LINE, false, false},
        {0}};

    if (gtm_json_first(groups) == NULL)
        return;
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, groups, columns);
    gtm_buf_addc(out, '\n');
}

static void add_clients(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *op)
{
    static const struct ctl_column columns[] = {
        {"ROLE", "role", CTL_COL_TEXT, false, false},
        {"ADDRESS", "address", CTL_COL_TEXT, false, false},
        {"APPLICATION", "application", CTL_COL_RARE, false, false},
        {"SESSIONS", "sessions", CTL_COL_TEXT, false, true},
        {"WAS", "was", CTL_COL_TEXT, false, false},
        {"BACK", "back", CTL_COL_TEXT, false, false},
        {"AFTER", "seconds", CTL_COL_TOOK, false, true},
        {0}};
    const struct gtm_json *items = gtm_json_pointer(op, "/clients/items");

    if (gtm_json_first(items) == NULL)
        return;
    gtm_buf_addc(out, '\n');
    ctl_line(out, 2, "%s of the old primary, and whether they have reached the new one so far:",
             gtm_json_bool(gtm_json_get(op, "clients"), "partial", false) ? "Some clients"
                                                                          : "Clients");
    ctl_table(ctl, out, items, columns);
    gtm_buf_addc(out, '\n');
}

static void add_costs(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *op)
{
    const char *loss = gtm_json_str(gtm_json_get(op, "loss"), "text", NULL);
    const struct gtm_json *plan = gtm_json_get(op, "plan");

    if (loss != NULL)
        ctl_line(out, 4, "  %s", loss);
    if (gtm_json_str(op, "loses", NULL) != NULL)
        ctl_line(out, 8, "  loss: %s", ctl_text(op, "loses"));
    if (plan == NULL)
        return;
    gtm_buf_addc(out, '\n');
    ctl_add_move_gates(ctl, out, plan);
    gtm_buf_addc(out, '\n');
    ctl_add_move_forecast(out, plan);
}

static void add_outcome(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *op)
{
    const char *why = gtm_json_str(op, "why", NULL), *to = gtm_json_str(op, "to", NULL);
    struct gtm_buf line = {0};
    char took[CTL_AGE_BYTES];

    add_groups(ctl, out, gtm_json_get(op, "groups"));
    add_clients(ctl, out, op);
    EACH_ITEM(proxy, gtm_json_get(op, "proxies"))
        ctl_line(out, 4, "  proxy %s of %s: %s", ctl_text(proxy, "name"), ctl_text(proxy, "group"),
                 ctl_text(proxy, "result"));
    ctl_add_runbook_steps(ctl, out, op);
    ctl_add_word(ctl, &line, gtm_json_str(op, "state", "?"));
    gtm_buf_addf(&line, " after %s", ctl_took(gtm_json_num(op, "seconds", -1), took));
    if (is(op, "DONE") ? to != NULL : why != NULL) {
        gtm_buf_adds(&line, is(op, "DONE") ? ": moved to " : ": ");
        ctl_clean(&line, is(op, "DONE") ? to : why);
    }
    if (gtm_json_bool(op, "accept_loss", false))
        gtm_buf_adds(&line, " (a loss of acknowledged writes was accepted)");
    ctl_fold(out, line.data != NULL ? line.data : "",
             &(struct ctl_fold){.indent = 2, .limit = ctl_terminal_width()});
    gtm_buf_addc(out, '\n');
    out->failed |= line.failed;
    gtm_buf_fini(&line);
    add_costs(ctl, out, op);
    add_ways_out(out, op);
}

/* Its state says only whether it has passed; its last step has the outcome. */
static void add_drill_outcome(struct gtm_buf *out, const struct gtm_json *op)
{
    const struct gtm_json *step = gtm_json_first(gtm_json_get(op, "steps"));

    while (step != NULL && gtm_json_next(step) != NULL)
        step = gtm_json_next(step);
    ctl_line(out, 2, "%s", gtm_json_str(op, "why", gtm_json_str(step, "found", "?")));
    ctl_line(out, 2, "Full report: gtmctl drill report %s", gtm_json_str(op, "id", "?"));
}

/* One line for good, and on a terminal one that is overwritten and erased at the end. */
static int tell_briefly(const struct gtm_json *op, bool first, bool last)
{
    const char *region = ctl_text(op, "from"), *term = getenv("TERM");
    const struct gtm_json *step = gtm_json_first(gtm_json_get(op, "steps"));
    struct gtm_buf out = {0}, line = {0};
    char took[CTL_AGE_BYTES];

    if (first)
        ctl_line(&out, 2, "Drill %s (level %s%s%s) has started as operation %s.",
                 gtm_json_str(op, "to", "?"), gtm_json_str(op, "with", "?"),
                 region[0] ? ", region " : "", region, gtm_json_str(op, "id", "?"));
    int rc = ctl_put(&out);
    rc = fflush(stdout) == 0 ? rc : CTL_FAILED;
    if (!isatty(STDERR_FILENO) || term == NULL || strcmp(term, "dumb") == 0)
        return rc;
    while (step != NULL && gtm_json_next(step) != NULL)
        step = gtm_json_next(step);
    if (!last) {
        ctl_addf(&line, "%s ", ctl_span((int64_t)gtm_json_num(op, "seconds", 0), took));
        ctl_clean(&line, ctl_text(step, "name"));
        gtm_buf_adds(&line, ": ");
        ctl_clean(&line, gtm_json_str(op, "waits_for", ctl_text(step, "does")));
    }
    /* Erases the line, and writes it without wrapping, so that the next call erases all of it. */
    fprintf(stderr, "\r\033[K\033[?7l%s\033[?7h\r", line.data != NULL ? line.data : "");
    gtm_buf_fini(&line);
    return rc;
}

/* What is new since the last call. */
static int tell(const struct ctl *ctl, const struct gtm_json *root, bool last, struct told *told)
{
    const struct gtm_json *op = gtm_json_get(root, "item");
    uint64_t now_ms = ctl_now_ms();
    bool first = told->id[0] == 0;
    int64_t before = told->steps;
    struct gtm_buf out = {0};

    snprintf(told->id, sizeof(told->id), "%s", gtm_json_str(op, "id", "?"));
    if (ctl->output > CTL_WIDE)
        return last && !told->steps_only ? ctl_show_machine(ctl, root) : CTL_OK;
    if (told->steps_only && ctl->output == CTL_TABLE) {
        int rc = tell_briefly(op, first, last);
        if (rc != CTL_OK || !last || has_ended(op))
            return rc;
    }
    if (first)
        add_head(&out, op);
    const struct gtm_json *step = add_steps(&out, op, told);
    const char *wait = gtm_json_str(op, "waits_for",
                                    is(op, "RUNNING") || gtm_json_get(op, "plan_steps") != NULL
                                        ? ctl_text(step, "does")
                                        : gtm_json_str(op, "asks_because", "not finished"));
    if (first || told->steps != before) {
        told->quiet_until_ms = now_ms + PATIENCE_MS;
        told->wait[0] = 0;
        told->waits = 0;
    }
    if (step != NULL &&
        (last || (now_ms >= told->quiet_until_ms && strcmp(wait, told->wait) != 0))) {
        add_step(&out,
                 is(op, "RUNNING")  ? "waits"
                 : is(op, "PARKED") ? "stands"
                                    : "ended",
                 step, wait);
        snprintf(told->wait, sizeof(told->wait), "%s", wait);
        told->quiet_until_ms = now_ms + WAIT_AGAIN_MS * ++told->waits;
    }
    if (last && !(is_drill(op) && has_ended(op)))
        add_outcome(ctl, &out, op);
    else if (last && !told->steps_only)
        add_drill_outcome(&out, op);
    gtm_buf_adds(&out, last && told->steps_only ? "\n" : "");
    return ctl_put(&out) == CTL_OK && fflush(stdout) == 0 ? CTL_OK : CTL_FAILED; /* main says so */
}

int ctl_operation_once(struct ctl *ctl, const char *name)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/operations/%s", name), &root);

    if (rc == CTL_OK)
        rc = tell(ctl, root, true, &(struct told){0});
    gtm_json_free(root);
    return rc;
}

bool ctl_operation_tests_proxies(const struct gtm_json *op)
{
    EACH_ITEM(proxy, gtm_json_get(op, "proxies"))
        if (ctl_has(proxy, "result", "testing"))
            return true;
    return false;
}

int ctl_operation_check_proxies(const struct gtm_json *op)
{
    int rc = CTL_OK;

    EACH_ITEM(proxy, gtm_json_get(op, "proxies")) {
        const char *group = ctl_text(proxy, "group"), *name = ctl_text(proxy, "name");
        if (ctl_has(proxy, "result", "blocked"))
            rc = ctl_fail(
                CTL_FAILED,
                "the primary of %s has moved, but clients cannot write through proxy %s: %s", group,
                name, ctl_text(proxy, "why"));
        else if (!ctl_has(proxy, "result", "writable"))
            ctl_hint("Proxy %s of %s is not tested: %s.", name, group, ctl_text(proxy, "why"));
    }
    if (rc != CTL_OK)
        ctl_hint("Do not repeat the move. For the next steps: gtmctl problems");
    return rc == CTL_OK && ctl_operation_tests_proxies(op) ? CTL_RUNNING : rc;
}

static int exit_of(const struct gtm_json *op, const char *wanted)
{
    const char *id = gtm_json_str(op, "id", "?");
    /* The run of a plan in a drill is DONE when it has gone back. */
    bool in_drill = gtm_json_get(op, "plan_steps") != NULL && gtm_json_str(op, "parent", NULL);

    if (wanted != NULL && !in_drill ? is(op, wanted) : has_ended(op))
        return ctl_operation_check_proxies(op);
    if (is(op, "RUNNING"))
        return ctl_fail(
            CTL_RUNNING,
            "the operation is still running (--timeout has expired): gtmctl operation watch %s",
            id);
    return ctl_fail(CTL_BLOCKED, "operation %s is %s", id, gtm_json_str(op, "state", "?"));
}

struct until {
    const char *wanted; /* NULL: any end */
    bool steps_only, past_parked;
};

static int follow(struct ctl *ctl, const char *name, struct until until)
{
    uint64_t began_ms = ctl_now_ms();
    struct told told = {.steps_only = until.steps_only};

    if (ctl->no_wait)
        return ctl_operation_once(ctl, name);
    for (;; name = told.id) { /* a group may have another one by the next look */
        struct gtm_json *root = NULL;
        int rc = ctl_get(ctl, ctl_path("/api/v1/operations/%s", name), &root);
        const struct gtm_json *op = gtm_json_get(root, "item");
        uint64_t waited_ms = ctl_now_ms() - began_ms;
        /* A script that reads JSON gets its answer without waiting for the applications. */
        bool awaits_clients =
            !ctl_machine(ctl) && gtm_json_bool(gtm_json_get(op, "clients"), "awaited", false);
        bool goes_on = is(op, "RUNNING") || awaits_clients || ctl_operation_tests_proxies(op) ||
                       (until.past_parked && is(op, "PARKED"));
        bool last = !goes_on || (ctl->timeout_given && waited_ms >= ctl->timeout_ms);
        if (rc == CTL_OK)
            rc = tell(ctl, root, last, &told);
        else if (rc != CTL_NOT_FOUND)
            ctl_hint("The operation continues without gtmctl. To follow it, run on any node: "
                     "gtmctl operation watch %s",
                     name);
        if (rc == CTL_OK && last && !until.steps_only)
            rc = exit_of(op, until.wanted);
        gtm_json_free(root);
        if (rc != CTL_OK || last)
            return rc;
        long pause_ms = waited_ms < QUICK_FOR_MS ? QUICK_MS : SLOW_MS;
        ctl_sleep_ms(pause_ms);
    }
}

int ctl_operation_follow(struct ctl *ctl, const char *name, const char *wanted)
{
    return follow(ctl, name, (struct until){.wanted = wanted});
}

int ctl_operation_steps(struct ctl *ctl, const char *id)
{
    return follow(ctl, id, (struct until){.steps_only = true});
}

/* A drill takes its word at its next turn, so one that is PARKED is still so for a moment. */
int ctl_operation_follow_abort(struct ctl *ctl, const struct gtm_json *change)
{
    return follow(ctl, gtm_json_str(change, "operation", "?"),
                  (struct until){.wanted = gtm_json_get(change, "drill") != NULL ? NULL : "ABORTED",
                                 .past_parked = gtm_json_bool(change, "parked", false)});
}
