/* SPDX-License-Identifier: Apache-2.0
 *
 * See cmd_rollout.h.
 */
#include "gtm/ctl/cluster/cmd_rollout.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>

#define PATH    "/api/v1/intent/rollout"
#define STEP_MS 100 /* between looks; nine times that once it has taken LONG_MS */
#define LONG_MS 10000

static bool is(const struct gtm_json *rollout, const char *state)
{
    return ctl_has(rollout, "state", state);
}

bool ctl_rollout_runs(const struct gtm_json *rollout)
{
    return is(rollout, "asking") || is(rollout, "node") || is(rollout, "region");
}

/* ---- steps ---- */

static void tell_line(struct gtm_buf *out, const char *text)
{
    if (out != NULL)
        ctl_addf(out, "  %s\n", text != NULL ? text : "?");
    else
        ctl_hint("%s", text != NULL ? text : "?");
}

/* A line when a step begins, and one when it has passed: those beyond the first `told`, into out
 * or (NULL) on standard error. Returns how many there are. */
static size_t tell_steps(const struct gtm_json *rollout, size_t told, struct gtm_buf *out)
{
    size_t lines = 0;
    EACH_ITEM(step, gtm_json_get(rollout, "steps")) {
        struct gtm_buf nodes = {0};
        const char *found = gtm_json_str(step, "found", NULL);
        const char *names = ctl_join(&nodes, gtm_json_get(step, "nodes"));
        double wait_s = gtm_json_num(rollout, "wait_seconds", 0);
        char *begins = ctl_has(step, "step", "node")
                           ? gtm_asprintf("node %s, for %g s", names, wait_s)
                           : gtm_asprintf("region %s (%s), for %g s",
                                          gtm_json_str(step, "region", "?"), names, wait_s);
        char *ends = gtm_asprintf("  %s", found != NULL ? found : "");
        if (lines++ >= told)
            tell_line(out, begins);
        if (found != NULL && lines++ >= told)
            tell_line(out, ends);
        gtm_free(begins);
        gtm_free(ends);
        gtm_buf_fini(&nodes);
        if (found == NULL)
            break;
    }
    return lines;
}

/* ---- following ---- */

/* The next roll-out has taken its place: its revision knows how it ended. */
static int look_back(struct ctl *ctl, struct gtm_json *rollout)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(
        ctl, gtm_asprintf("/api/v1/intent/revisions/%" PRId64, gtm_json_i64(rollout, "rev", 0)),
        &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    const char *why = gtm_json_str(item, "taken_back", NULL);
    bool passed =
        why == NULL && gtm_json_i64(item, "current_rev", 0) >= gtm_json_i64(rollout, "rev", 0);
    if (rc == CTL_OK) {
        gtm_json_add_str(gtm_json_without(rollout, "state"), "state",
                         passed ? "passed" : "taken_back");
        gtm_json_add_str(gtm_json_without(rollout, "why"), "why", why);
    }
    gtm_json_free(root);
    return rc;
}

static int look_again(struct ctl *ctl, struct gtm_json *change)
{
    struct gtm_json *root = NULL, *rollout = gtm_json_get(change, "rollout");
    int rc = ctl_get(ctl, ctl_path(PATH), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    if (rc != CTL_OK)
        ctl_hint("The rollout continues or is reverted without this node. To follow it, run on "
                 "another node: gtmctl rollout status");
    else if (gtm_json_i64(item, "rev", 0) == gtm_json_i64(rollout, "rev", 0))
        gtm_json_add(gtm_json_without(change, "rollout"), "rollout", gtm_json_copy(item));
    else
        rc = look_back(ctl, rollout);
    gtm_json_free(root);
    return rc;
}

int ctl_rollout_follow(struct ctl *ctl, struct gtm_json *change)
{
    const struct gtm_json *rollout = gtm_json_get(change, "rollout");
    uint64_t began_ms = ctl_now_ms();
    int64_t rev = gtm_json_i64(rollout, "rev", 0);
    if (rollout == NULL || ctl->no_wait)
        return CTL_OK;
    for (size_t told = tell_steps(rollout, 0, NULL); ctl_rollout_runs(rollout);) {
        uint64_t waited_ms = ctl_now_ms() - began_ms;
        if (ctl->timeout_given && waited_ms >= ctl->timeout_ms)
            return ctl_fail(CTL_RUNNING,
                            "revision %" PRId64 " is still rolling out: gtmctl rollout status",
                            rev);
        ctl_sleep_ms(waited_ms < LONG_MS ? STEP_MS : 9 * STEP_MS);
        int rc = look_again(ctl, change);
        if (rc != CTL_OK)
            return rc;
        rollout = gtm_json_get(change, "rollout");
        told = tell_steps(rollout, told, NULL);
    }
    if (is(rollout, "passed"))
        return CTL_OK;
    return ctl_fail(CTL_FAILED, "revision %" PRId64 " was reverted: %s", rev,
                    gtm_json_str(rollout, "why", "etcd has no record of the reason"));
}

/* ---- commands ---- */

void ctl_print_rollout(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *rollout)
{
    if (is(rollout, "none")) {
        ctl_addf(out, "no revision has been rolled out in steps yet\n");
        return;
    }
    ctl_addf(out, "revision %" PRId64 " by %s ", gtm_json_i64(rollout, "rev", 0),
             gtm_json_str(rollout, "who", "?"));
    if (ctl_rollout_runs(rollout))
        ctl_addf(out, "is rolling out; revision %" PRId64 " is active\n",
                 gtm_json_i64(rollout, "base_rev", 0));
    else if (is(rollout, "passed"))
        ctl_addf(out, "has passed\n");
    else
        ctl_addf(out, "%s reverted: %s\n", ctl->dry_run ? "would be" : "was",
                 gtm_json_str(rollout, "why", "?"));
    tell_steps(rollout, 0, out);
}

int ctl_rollout_status(struct ctl *ctl)
{
    struct gtm_json *root = NULL, *change = gtm_json_object();
    int rc = ctl_get(ctl, ctl_path(PATH), &root), followed = CTL_OK;
    if (rc == CTL_OK && ctl->follow && !is(gtm_json_get(root, "item"), "none")) {
        gtm_json_add(change, "rollout", gtm_json_copy(gtm_json_get(root, "item")));
        followed = ctl_rollout_follow(ctl, change);
        gtm_json_add(gtm_json_without(root, "item"), "item",
                     gtm_json_copy(gtm_json_get(change, "rollout")));
        if (!ctl_machine(ctl)) /* they were told */
            gtm_json_without(gtm_json_get(root, "item"), "steps");
    }
    if (rc == CTL_OK && (followed == CTL_OK || ctl_machine(ctl)))
        rc = ctl_print(ctl, root, ctl_print_rollout);
    gtm_json_free(change);
    gtm_json_free(root);
    return rc != CTL_OK ? rc : followed;
}
