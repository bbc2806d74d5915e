/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl drill list, calendar, show, run and abort.
 */
#include "gtm/ctl/failover/cmd_drill.h"

#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/failover/drill_report.h"
#include "gtm/ctl/operations/follow.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "policies/failover/drill.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RUNS_SHOWN 20

/* ---- list, calendar, show ---- */

static const struct ctl_column drill_columns[] = {
    {"DRILL", "name", CTL_COL_TEXT, false, false},
    {"LEVEL", "level", CTL_COL_TEXT, false, false},
    {"PLAN", "plan", CTL_COL_TEXT, true, false},
    {"REGION", "region", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"LAST", "/runs/0/outcome", CTL_COL_WORD, false, false},
    {"PASSED AGO", "last_pass", CTL_COL_AGE, false, true},
    {"NEXT IN", "next", CTL_COL_LEFT, false, true},
    {"SCHEDULE", "schedule", CTL_COL_TEXT, true, false},
    {"ZONE", "timezone", CTL_COL_TEXT, true, false},
    {"WHY", "why", CTL_COL_LINE, false, false},
    {0}};
static const struct ctl_column slot_columns[] = {{"AT (UTC)", "when", CTL_COL_TEXT, false, false},
                                                 {"IN", "at", CTL_COL_LEFT, false, true},
                                                 {"DRILL", "drill", CTL_COL_TEXT, false, false},
                                                 {"LEVEL", "level", CTL_COL_TEXT, false, false},
                                                 {"REGION", "region", CTL_COL_TEXT, false, false},
                                                 {"UNTIL", "until", CTL_COL_TEXT, true, false},
                                                 {"HELD", "held_why", CTL_COL_LINE, false, false},
                                                 {0}};
static const struct ctl_column run_columns[] = {{"REPORT", "id", CTL_COL_TEXT, false, false},
                                                {"AGE", "began", CTL_COL_AGE, false, true},
                                                {"OUTCOME", "outcome", CTL_COL_WORD, false, false},
                                                {"REGION", "region", CTL_COL_TEXT, false, false},
                                                {"RESULT", "verdict", CTL_COL_LINE, false, false},
                                                {0}};

/* For the table: "state" and "why". */
static void add_state(struct gtm_json *drill)
{
    const struct gtm_json *last = gtm_json_first(gtm_json_get(drill, "runs"));
    const char *held = gtm_json_str(drill, "held_why", NULL);
    bool runs = gtm_json_str(drill, "running", NULL) != NULL;
    bool passed = ctl_has(last, "outcome", "PASS");

    gtm_json_add_str(drill, "state",
                     runs                                     ? "running"
                     : gtm_json_bool(drill, "overdue", false) ? "overdue"
                     : held != NULL                           ? "held"
                     : gtm_json_str(drill, "next", NULL)      ? "scheduled"
                                                              : "by hand");
    gtm_json_add_str(drill, "why",
                     runs           ? gtm_json_str(drill, "step", NULL)
                     : held != NULL ? held
                     : passed       ? NULL
                                    : gtm_json_str(last, "verdict", NULL));
}

void ctl_print_drills(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *drills)
{
    for (struct gtm_json *one = gtm_json_first(drills); one != NULL; one = gtm_json_next(one))
        add_state(one);
    ctl_table(ctl, out, drills, drill_columns);
}

void ctl_print_calendar(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *slots)
{
    char text[CTL_DRILL_TEXT_BYTES];

    for (struct gtm_json *slot = gtm_json_first(slots); slot != NULL; slot = gtm_json_next(slot))
        gtm_json_add_str(slot, "when", ctl_drill_time(slot, "at", text));
    ctl_table(ctl, out, slots, slot_columns);
}

/* Picks the drill that was named; else the only one, or with `running` the one that runs. */
static int choose_drill(struct ctl *ctl, bool running, char out[CTL_NAME_BYTES])
{
    struct gtm_json *root = NULL;
    struct gtm_buf names = {0};
    const char *name = ctl->argc > 0 ? ctl->argv[0] : NULL;
    int rc = name != NULL ? CTL_OK : ctl_get(ctl, ctl_path("/api/v1/drills"), &root);
    const struct gtm_json *all = gtm_json_get(root, "items");

    EACH_ITEM(d, all) {
        if (gtm_json_count(all) == 1 || (running && gtm_json_str(d, "running", NULL) != NULL))
            name = gtm_json_str(d, "name", "?");
        gtm_buf_addf(&names, "%s%s", names.len > 0 ? ", " : "", gtm_json_str(d, "name", "?"));
    }
    if (rc == CTL_OK && name == NULL && names.len == 0) {
        rc = ctl_fail(CTL_NOT_FOUND,
                      "the configuration has no drills: see `drills` in gtmctl config docs");
    } else if (rc == CTL_OK && (name == NULL || name[0] == 0)) {
        rc = ctl_fail(CTL_USAGE, "name a drill%s%s", names.len > 0 ? ": " : "",
                      names.len > 0 ? names.data : "");
    }
    snprintf(out, CTL_NAME_BYTES, "%s", name != NULL ? name : "");
    gtm_buf_fini(&names);
    gtm_json_free(root);
    return rc;
}

static void add_schedule(struct gtm_buf *out, const struct gtm_json *d)
{
    const char *region = ctl_text(d, "region"), *held = ctl_text(d, "held_why");
    const char *next_region = ctl_text(d, "next_region");
    const char *level = ctl_has(d, "level", GTM_DRILL_NEXT) ? ctl_text(d, "next_level") : "";
    const char *calendar = ctl_text(d, "calendar");
    bool overdue = gtm_json_bool(d, "overdue", false);
    char text[CTL_DRILL_TEXT_BYTES];

    ctl_line(out, 2, "Drill %s: level %s, plan %s%s%s, for %s", gtm_json_str(d, "name", "?"),
             gtm_json_str(d, "level", "?"), gtm_json_str(d, "plan", GTM_DRILL_EVACUATE),
             region[0] ? ", region " : "", region, ctl_drill_ms(d, "duration_ms", "?", text));
    if (ctl_text(d, "schedule")[0] != 0)
        ctl_line(out, 13, "  schedule   %s (%s)%s%s", ctl_text(d, "schedule"),
                 gtm_json_str(d, "timezone", "UTC"), calendar[0] ? ", calendar " : "", calendar);
    if (gtm_json_str(d, "next", NULL) != NULL)
        ctl_line(out, 13, "  next       %s UTC%s%s%s%s%s%s", ctl_drill_time(d, "next", text),
                 next_region[0] ? ", " : "", next_region, level[0] ? ", level " : "", level,
                 held[0] ? "; held: " : "", held);
    else
        ctl_line(out, 13, "  next       %s", held[0] ? held : "only by hand");
    if (gtm_json_str(d, "missed", NULL) != NULL)
        ctl_line(out, 13, "  missed     %s UTC", ctl_drill_time(d, "missed", text));
    if (gtm_json_str(d, "last_pass", NULL) != NULL)
        ctl_line(out, 13, "  last PASS  %s UTC", ctl_drill_time(d, "last_pass", text));
    else
        ctl_line(out, 13, "  last PASS  never");
    for (const struct gtm_json *p = gtm_json_first(gtm_json_get(d, "passes"));
         p != NULL && gtm_json_key(p) != NULL; p = gtm_json_next(p)) {
        char away[CTL_DRILL_TEXT_BYTES];
        bool moved = gtm_json_num(p, "duration_ms", 0) > 0;

        ctl_line(out, 13, "             %s: %s UTC, level %s%s%s", gtm_json_key(p),
                 ctl_drill_time(p, "at", text), gtm_json_str(p, "level", "?"), moved ? " for " : "",
                 moved ? ctl_drill_ms(p, "duration_ms", "?", away) : "");
    }
    if (gtm_json_str(d, "overdue_at", NULL) != NULL)
        ctl_line(out, 13, "  %s %s UTC%s", overdue ? "OVERDUE    since" : "overdue    from",
                 ctl_drill_time(d, "overdue_at", text), overdue ? "" : ", unless it passes");
}

static int show_drill(struct ctl *ctl, const struct gtm_json *drill)
{
    const struct gtm_json *runs = gtm_json_get(drill, "runs");
    const char *running = gtm_json_str(drill, "running", NULL);
    uint64_t limit = ctl->limit > 0 ? ctl->limit : RUNS_SHOWN, count = 0;
    struct gtm_json *shown = gtm_json_array();
    struct gtm_buf out = {0};

    add_schedule(&out, drill);
    EACH_ITEM(r, runs)
        if (count++ < limit)
            gtm_json_append(shown, gtm_json_copy(r));
    if (count > 0) {
        gtm_buf_addc(&out, '\n');
        ctl_table(ctl, &out, shown, run_columns);
    }
    if (count > limit)
        ctl_line(&out, 0, "(%" PRIu64 " earlier runs are not shown: raise --limit)", count - limit);
    gtm_json_free(shown);
    gtm_buf_adds(&out, running != NULL ? "\n" : "");
    int rc = ctl_put(&out);
    return rc == CTL_OK && running != NULL ? ctl_drill_fetch_and_print(ctl, running, NULL) : rc;
}

int ctl_drill_show(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    char name[CTL_NAME_BYTES];
    int rc = choose_drill(ctl, true, name);

    if (rc == CTL_OK)
        rc = ctl_get(ctl, ctl_path("/api/v1/drills/%s", name), &root);
    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root)
                              : show_drill(ctl, gtm_json_get(root, "item"));
    gtm_json_free(root);
    return rc;
}

/* ---- run ---- */

/* An outcome of a later version is no PASS. */
static int exit_code_of(const char *outcome)
{
    static const int codes[GTM_DRILL_OUTCOMES] = {
        [GTM_DRILL_PASS] = CTL_OK,
        [GTM_DRILL_FAIL] = CTL_DEGRADED,
        [GTM_DRILL_ABORTED] = CTL_CONFLICT,
        [GTM_DRILL_INCONCLUSIVE] = CTL_FAILED,
        [GTM_DRILL_PRECHECK_FAILED] = CTL_BLOCKED,
        [GTM_DRILL_CAPACITY_FAILED] = CTL_BLOCKED,
    };

    for (int i = GTM_DRILL_PASS; i < GTM_DRILL_OUTCOMES; i++)
        if (strcmp(outcome, gtm_drill_outcome_words[i]) == 0)
            return codes[i];
    return CTL_FAILED;
}

static int send_run(struct ctl *ctl, const char *name, bool dry, struct gtm_json **ret_root)
{
    struct gtm_json *body = gtm_json_object();

    gtm_json_add_str(body, "reason", ctl->reason);
    if (ctl->region != NULL)
        gtm_json_add_str(body, "region", ctl->region);
    if (ctl->drill.duration_ms > 0)
        gtm_json_add_num(body, "duration_s", (double)ctl->drill.duration_ms / 1000);
    return ctl_post_change(ctl, ctl_path("/api/v1/drills/%s/run", name), body, dry, ret_root);
}

/* A precheck that fails is a finding, so the run is offered all the same. */
static int confirm_run(const struct ctl *ctl, const struct gtm_json *precheck)
{
    static const char *const does[GTM_DRILL_LEVELS] = {
        [GTM_DRILL_ISOLATED] = "starts a copy of a database, and removes it again",
        [GTM_DRILL_RESTORE] = "restores the newest backup beside a standby, and removes it again",
        [GTM_DRILL_DRAIN] = "moves all users away, and back",
        [GTM_DRILL_SWITCHOVER] = "moves all users and the database primaries away, and back",
        [GTM_DRILL_FAULT] = "simulates the loss of the region, so that all its users move",
    };
    const char *level = gtm_json_str(precheck, "level", "?"), *what = "acts";
    const char *region = ctl_text(precheck, "region");
    const char *plan = gtm_json_str(precheck, "plan", GTM_DRILL_EVACUATE);
    bool own = strcmp(plan, GTM_DRILL_EVACUATE) != 0;
    struct gtm_buf out = {0};

    for (int i = 0; i < GTM_DRILL_LEVELS; i++)
        what = strcmp(level, gtm_drill_level_words[i]) == 0 ? does[i] : what;
    if (gtm_json_pointer(precheck, "/config/errors") != NULL)
        what = "simulates errors in the region, so that autoshift moves its users";
    if (what == NULL)
        return CTL_OK;
    ctl_line(&out, 2, "Drill %s (level %s%s%s) %s%s. To stop it at any time: gtmctl drill abort",
             gtm_json_str(precheck, "drill", "?"), level, region[0] ? ", region " : "", region,
             own ? "runs the runbook " : what, own ? plan : "");
    if (gtm_json_str(precheck, "outcome", NULL) != NULL)
        ctl_line(&out, 2, "If it ran now, it would end as %s: %s", ctl_text(precheck, "outcome"),
                 ctl_text(precheck, "verdict"));
    else if (ctl_drill_pending_check(precheck) != NULL)
        ctl_line(&out, 2, "The drill waits before it begins, for %u minutes at most: %s",
                 POLICY_DRILL_SCALE_UP_MS / 60000, ctl_drill_pending_check(precheck));
    ctl_put_stderr(&out);
    return ctl_confirm(ctl);
}

static int start_and_follow(struct ctl *ctl, const char *name)
{
    char outcome[CTL_AGE_BYTES] = "";
    struct gtm_json *root = NULL;
    int rc = send_run(ctl, name, false, &root);
    const char *id = gtm_json_str(gtm_json_get(root, "item"), "operation", "?");

    if (rc == CTL_UNREACHABLE)
        ctl_hint("The drill may have started anyway. To check, run on any node: gtmctl drill list");
    if (rc == CTL_OK && !ctl->no_wait)
        rc = ctl_operation_steps(ctl, id);
    if (rc == CTL_OK)
        rc = ctl_drill_fetch_and_print(ctl, id, outcome);
    if (rc == CTL_OK && !ctl->no_wait) {
        fflush(stdout);
        rc = outcome[0] != 0 ? exit_code_of(outcome) : CTL_RUNNING;
        if (rc == CTL_RUNNING)
            ctl_error("the drill has not ended: gtmctl operation watch %s", id);
        else if (rc != CTL_OK)
            ctl_error("drill %s has ended as %s", name, outcome);
    }
    gtm_json_free(root);
    return rc;
}

int ctl_drill_run(struct ctl *ctl)
{
    struct gtm_json *dry = NULL;
    char name[CTL_NAME_BYTES];
    int rc = choose_drill(ctl, false, name);

    if (rc == CTL_OK)
        rc = send_run(ctl, name, true, &dry);
    const struct gtm_json *precheck = gtm_json_get(dry, "item");
    const char *outcome = gtm_json_str(precheck, "outcome", NULL);
    if (rc == CTL_OK)
        rc = ctl->dry_run ? ctl_drill_print_report(ctl, dry, false) : confirm_run(ctl, precheck);
    if (rc == CTL_OK && !ctl->dry_run)
        rc = start_and_follow(ctl, name);
    else if (rc == CTL_OK && outcome != NULL)
        rc = exit_code_of(outcome);
    else if (rc == CTL_OK && ctl_drill_pending_check(precheck) != NULL)
        rc = CTL_RUNNING;
    gtm_json_free(dry);
    return rc;
}

/* ---- abort ---- */

static void print_aborted(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "Drill %s %s aborted at %s: %s.", gtm_json_str(item, "drill", "?"),
             ctl->dry_run ? "would be" : "is", gtm_json_str(item, "step", "?"),
             gtm_json_str(item, "cost", "?"));
}

/* An abort takes one request, and asks for no confirmation. */
int ctl_drill_abort(struct ctl *ctl)
{
    struct gtm_json *root = NULL, *body = gtm_json_object();

    gtm_json_add_str(body, "reason", ctl->reason);
    if (ctl->argc > 0)
        gtm_json_add_str(body, "drill", ctl->argv[0]);
    int rc = ctl_post_change(ctl, ctl_path("/api/v1/drills/abort"), body, ctl->dry_run, &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    bool follows = !ctl->dry_run && !ctl->no_wait;
    if (rc == CTL_UNREACHABLE)
        ctl_hint("You can abort the drill on any other node too. If no node runs the drill any "
                 "more, its override expires within two minutes.");
    if (rc == CTL_OK && !(follows && ctl_machine(ctl)))
        rc = ctl_print(ctl, root, print_aborted);
    fflush(stdout);
    if (rc == CTL_OK && follows)
        rc = ctl_operation_follow_abort(ctl, item);
    gtm_json_free(root);
    return rc;
}
