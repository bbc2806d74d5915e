/* SPDX-License-Identifier: Apache-2.0
 *
 * The report of a trial (Trial in deploy/openapi.yaml) in three lines at most. See changes.h.
 */
#include "gtm/ctl/config/changes.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <stdio.h>

static void add_passed(struct gtm_buf *out, const struct gtm_json *trial)
{
    const struct gtm_json *recent = gtm_json_get(trial, "recent");
    const struct gtm_json *worst = gtm_json_first(gtm_json_get(trial, "examples"));
    ctl_addf(out,
             "validation: %" PRId64 " queries: %" PRId64 " changed, %" PRId64 " new, %" PRId64
             " failing; %.0f ms to load, %.0f us per answer\n",
             gtm_json_i64(trial, "questions", 0), gtm_json_i64(trial, "changed", 0),
             gtm_json_i64(trial, "added", 0), gtm_json_i64(trial, "failing", 0),
             gtm_json_num(trial, "load_seconds", 0) * 1e3,
             gtm_json_num(trial, "answer_seconds", 0) * 1e6);
    if (worst == NULL)
        return;
    if (gtm_json_i64(recent, "questions", 0) > 0)
        ctl_addf(
            out, "  of %" PRId64 " recent queries to this node: %.0f %% changed, %.0f %% failing\n",
            gtm_json_i64(recent, "questions", 0), gtm_json_num(recent, "changed_ratio", 0) * 100,
            gtm_json_num(recent, "failing_ratio", 0) * 100);
    ctl_addf(out, "  such as %s %s for %s: %s -> %s\n", gtm_json_str(worst, "name", "?"),
             gtm_json_str(worst, "type", "?"), gtm_json_str(worst, "client", "?"),
             gtm_json_str(worst, "before", "?"), gtm_json_str(worst, "after", "?"));
}

void ctl_add_trial(struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *trial = gtm_json_get(item, "trial");
    if (ctl_has(trial, "outcome", "passed"))
        add_passed(out, trial);
    else if (trial != NULL)
        ctl_addf(out, "validation: not run: %s\n", gtm_json_str(trial, "reason", "?"));
}

void ctl_tell_trial(const struct gtm_json *item)
{
    struct gtm_buf out = {0};
    ctl_add_trial(&out, item);
    ctl_put_stderr(&out);
}
