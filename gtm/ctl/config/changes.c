/* SPDX-License-Identifier: Apache-2.0
 *
 * See changes.h.
 */
#include "gtm/ctl/config/changes.h"

#include "gtm/base/utf8.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"
#include "gtm/model/revision/intent_diff.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define UNDONE_MAX 10 /* revisions that are named */

static size_t count_lines(const char *text)
{
    size_t lines = 0;
    for (; (text = strchr(text, '\n')) != NULL; text++)
        lines++;
    return lines;
}

/* Behind so many lines. */
static const char *skip(const char *text, size_t lines)
{
    while (lines-- > 0)
        text = strchr(text, '\n') + 1;
    return text;
}

/* The beginning, how much is left out, and the totals, which stand at the end. */
static void add_cut(struct gtm_buf *out, const char *text, size_t totals, const char *seen_by)
{
    size_t lines = count_lines(text);
    if (seen_by == NULL || lines <= CTL_CHANGES_LINES + totals) {
        gtm_utf8_clean(out, text, strlen(text), true);
        return;
    }
    gtm_utf8_clean(out, text, (size_t)(skip(text, CTL_CHANGES_LINES) - text), true);
    ctl_addf(out, "… %zu more lines; all of them: %s\n", lines - totals - CTL_CHANGES_LINES,
             seen_by);
    text = skip(text, lines - totals);
    gtm_utf8_clean(out, text, strlen(text), true);
}

/* "  revision 2 by ann, 2026-12-01T…: server a moved" */
static void add_undone(struct gtm_buf *out, const struct gtm_json *one)
{
    const char *who = gtm_json_str(one, "who", NULL), *time = gtm_json_str(one, "time", NULL);
    const char *reason = gtm_json_str(one, "reason", NULL);
    ctl_addf(out, "revision %" PRId64 "%s%s%s%s%s%s", gtm_json_i64(one, "rev", 0),
             who != NULL ? " by " : "", who != NULL ? who : "", time != NULL ? ", " : "",
             time != NULL ? time : "", reason != NULL ? ": " : "", reason != NULL ? reason : "");
}

static void add_again(struct gtm_buf *out, const struct gtm_json *again)
{
    const struct gtm_json *undoes = gtm_json_get(again, "undoes");
    size_t count = gtm_json_count(undoes), shown = 0;
    if (count == 0)
        return;
    ctl_addf(out, "This is revision %" PRId64 " again; it undoes ", gtm_json_i64(again, "rev", 0));
    if (count > 1)
        ctl_addf(out, "%zu newer ones:\n", count);
    for (const struct gtm_json *one = gtm_json_first(undoes); one != NULL && shown < UNDONE_MAX;
         one = gtm_json_next(one), shown++) {
        gtm_buf_adds(out, count > 1 ? "  " : "");
        add_undone(out, one);
        gtm_buf_adds(out, "\n");
    }
    if (count > shown)
        ctl_addf(out, "  … and %zu more (gtmctl history)\n", count - shown);
}

static void add_begins(struct gtm_buf *out, const struct gtm_json *begins, const char *seen_by)
{
    size_t shown = 0;
    const struct gtm_json *b = gtm_json_first(begins);
    for (; b != NULL && (seen_by == NULL || shown < CTL_CHANGES_LINES);
         b = gtm_json_next(b), shown++)
        ctl_addf(out,
                 "%s %s becomes active: gtm takes control of it, or gtmctl problems says what it "
                 "is waiting for\n",
                 gtm_json_str(b, "kind", "?"), gtm_json_str(b, "name", "?"));
    if (b != NULL)
        ctl_addf(out, "and %zu more become active: %s\n", gtm_json_count(begins) - shown, seen_by);
}

void ctl_add_changes(struct gtm_buf *out, const struct gtm_json *item, const char *seen_by)
{
    const struct gtm_json *diff = gtm_json_get(item, "diff");
    struct gtm_buf text = {0};
    gtm_intent_diff_text(diff, &text);
    if (text.data != NULL)
        add_cut(out, text.data, gtm_json_count(gtm_json_get(diff, "kinds")), seen_by);
    out->failed = out->failed || text.failed;
    gtm_buf_fini(&text);
    add_again(out, gtm_json_get(item, "again"));
    add_begins(out, gtm_json_get(item, "begins"), seen_by);
}

void ctl_tell_changes(const struct gtm_json *item, const char *seen_by)
{
    struct gtm_buf out = {0};
    ctl_add_changes(&out, item, seen_by);
    ctl_put_stderr(&out);
}

int ctl_tell_mass(const struct gtm_json *item)
{
    EACH_ITEM(m, gtm_json_get(item, "mass_delete"))
        ctl_error("the change removes %s", gtm_json_as_str(m) != NULL ? gtm_json_as_str(m) : "?");
    ctl_hint("Nothing was changed. If you intend this, add --allow-mass-delete.");
    return CTL_BLOCKED;
}
