/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl alert: list, ack, silence, test.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

static const struct ctl_column alert_columns[] = {
    {"ALERT", "id", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_TEXT, false, false},
    {"SEVERITY", "severity", CTL_COL_WORD, false, false},
    {"NAME", "name", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"SINCE", "since", CTL_COL_AGE, false, true},
    {"NOTIFIED", "told", CTL_COL_TEXT, false, false},
    {"TAKEN BY", "/acknowledged/who", CTL_COL_TEXT, false, false},
    {"BECAUSE OF", "because_of", CTL_COL_TEXT, true, false},
    {"ENDED", "ended", CTL_COL_AGE, true, true},
    {"DETAIL", "detail", CTL_COL_LINE, true, false},
    {0}};
static const struct ctl_column silence_columns[] = {
    {"SILENCED", "name", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"LEFT", "until", CTL_COL_LEFT, false, true},
    {"BY", "who", CTL_COL_TEXT, false, false},
    {"REASON", "reason", CTL_COL_NOTE, false, false},
    {0}};
static const struct ctl_column receiver_columns[] = {
    {"RECEIVER", "name", CTL_COL_TEXT, false, false},
    {"FORMAT", "format", CTL_COL_TEXT, false, false},
    {"UNDELIVERED", "lacks", CTL_COL_TEXT, false, true},
    {"LAST FROM HERE", "last_taken", CTL_COL_AGE, false, true},
    {"ERROR", "error", CTL_COL_LINE, false, false},
    {0}};

static void add_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
                      const struct ctl_column *columns)
{
    if (gtm_json_count(items) == 0)
        return;
    gtm_buf_adds(out, out->len > 0 ? "\n" : "");
    ctl_table(ctl, out, items, columns);
}

void ctl_print_alerts(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *alerts = gtm_json_get(item, "alerts");
    const struct gtm_json *receivers = gtm_json_get(item, "receivers");

    if (gtm_json_bool(item, "waiting", false))
        gtm_buf_adds(out, "Nobody is notified yet: an upgrade does not turn alerts on by "
                          "itself (gtmctl problems).\n");
    else if (gtm_json_count(receivers) == 0)
        gtm_buf_adds(
            out, "Nobody is notified: the configuration has no section alerts (gtm.yaml(5)).\n");
    else if (gtm_json_count(alerts) == 0)
        gtm_buf_adds(out, "No alerts.\n");
    add_table(ctl, out, alerts, alert_columns);
    add_table(ctl, out, gtm_json_get(item, "silences"), silence_columns);
    add_table(ctl, out, receivers, receiver_columns);
}

/* --- ack, silence --- */

static void add_alerts(struct gtm_buf *out, const struct gtm_json *item, const char *words)
{
    EACH_ITEM(one, gtm_json_get(item, "alerts")) {
        const char *who = gtm_json_str(gtm_json_get(one, "acknowledged"), "who", NULL);

        ctl_line(out, 2, "%s%s %s %s%s%s%s", words, gtm_json_str(one, "id", "?"),
                 gtm_json_str(one, "name", "?"), gtm_json_str(one, "subject", "?"),
                 who != NULL ? " (acknowledged by " : "", who != NULL ? who : "",
                 who != NULL ? ")" : "");
    }
}

int ctl_alert_status(const struct ctl *ctl, const struct gtm_json *item)
{
    (void)ctl;
    if (!gtm_json_bool(item, "dry_run", false) && !gtm_json_bool(item, "saved", true))
        ctl_hint("The change is not saved yet (gtmctl problems). It applies on this node and on "
                 "those that reach its api.listen, and is saved and audited when etcd is back.");
    return CTL_OK;
}

void ctl_print_acknowledged(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    add_alerts(out, item, ctl->dry_run ? "would acknowledge " : "acknowledged ");
}

static int silence_body(struct ctl *ctl, struct gtm_json *body)
{
    if (ctl->clear == (ctl->for_ms > 0))
        return ctl_fail(CTL_USAGE, "give a duration (--for 2h), or end the silence (--clear)");
    gtm_json_add_i64(body, "for_s", (int64_t)(ctl->for_ms / 1000));
    if (ctl->argc > 1)
        gtm_json_add_str(body, "subject", ctl->argv[1]);
    return CTL_OK;
}

static void print_silence(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const struct gtm_json *silence = gtm_json_get(item, "silence");
    bool dry_run = ctl->dry_run;
    char span[CTL_AGE_BYTES];

    ctl_line(out, 2, "%s of %s, subject %s%s%s",
             ctl->clear ? (dry_run ? "People would be notified again" : "People are notified again")
                        : (dry_run ? "Nobody would be notified" : "Nobody is notified"),
             gtm_json_str(silence, "name", "?"), gtm_json_str(silence, "subject", "?"),
             ctl->clear ? "" : ", for ",
             ctl->clear ? "" : ctl_span((int64_t)(ctl->for_ms / 1000), span));
    add_alerts(out, item, "  now: ");
}

int ctl_alert_silence(struct ctl *ctl)
{
    /* Of many kinds at once: what nobody has thought of is hidden, too. */
    bool confirms = !ctl->clear && strchr(ctl->argv[0], '*') != NULL;
    const struct ctl_action silence = {.route =
                                           "POST /api/v1/alerts/{0}/silence?dryRun={--dry-run}",
                                       .body = silence_body,
                                       .preview = confirms ? print_silence : NULL,
                                       .print = print_silence,
                                       .status = ctl_alert_status};

    return ctl_perform(ctl, &silence);
}

/* --- test --- */

int ctl_alert_test_body(struct ctl *ctl, struct gtm_json *body)
{
    if (ctl->argc > 0)
        gtm_json_add_str(body, "receiver", ctl->argv[0]);
    return CTL_OK;
}

void ctl_print_alert_test(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    EACH_ITEM(one, gtm_json_get(item, "receivers")) {
        const char *error = gtm_json_str(one, "error", NULL);

        ctl_line(out, 2, "%s: %s node %s%s%s", gtm_json_str(one, "name", "?"),
                 ctl->dry_run    ? "would get a test alert from"
                 : error != NULL ? "did NOT accept the test alert from"
                                 : "accepted the test alert from",
                 gtm_json_str(item, "node", "?"), error != NULL ? ": " : "",
                 error != NULL ? error : "");
    }
}

int ctl_alert_test_status(const struct ctl *ctl, const struct gtm_json *item)
{
    int rc = ctl_alert_status(ctl, item);

    EACH_ITEM(one, gtm_json_get(item, "receivers"))
        if (gtm_json_str(one, "error", NULL) != NULL)
            rc = CTL_FAILED;
    return rc;
}
