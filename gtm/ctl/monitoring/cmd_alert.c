/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl alert: list, ack, silence, test.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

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
};
static const struct ctl_column silence_columns[] = {
    {"SILENCED", "name", CTL_COL_TEXT, false, false},
    {"SUBJECT", "subject", CTL_COL_TEXT, false, false},
    {"LEFT", "until", CTL_COL_LEFT, false, true},
    {"BY", "who", CTL_COL_TEXT, false, false},
    {"REASON", "reason", CTL_COL_NOTE, false, false},
};
static const struct ctl_column receiver_columns[] = {
    {"RECEIVER", "name", CTL_COL_TEXT, false, false},
    {"FORMAT", "format", CTL_COL_TEXT, false, false},
    {"UNDELIVERED", "lacks", CTL_COL_TEXT, false, true},
    {"LAST FROM HERE", "last_taken", CTL_COL_AGE, false, true},
    {"ERROR", "error", CTL_COL_LINE, false, false},
};

static void add_table(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items,
                      const struct ctl_column *columns, size_t count)
{
    if (gtm_json_count(items) == 0)
        return;
    gtm_buf_adds(out, out->len > 0 ? "\n" : "");
    ctl_table(ctl, out, items, columns, count);
}

int ctl_alert_list(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = ctl_get(ctl, ctl_path("/api/v1/alerts"), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");
    const struct gtm_json *alerts = gtm_json_get(item, "alerts");
    const struct gtm_json *receivers = gtm_json_get(item, "receivers");

    if (rc == CTL_OK && ctl_machine(ctl)) {
        rc = ctl_show_machine(ctl, root);
    } else if (rc == CTL_OK) {
        if (gtm_json_count(receivers) == 0)
            gtm_buf_adds(
                &out,
                "Nobody is notified: the configuration has no section alerts (gtm.yaml(5)).\n");
        else if (!gtm_json_bool(item, "active", true))
            gtm_buf_adds(&out, "Nobody is notified yet: an upgrade does not turn alerts on by "
                               "itself (gtmctl problems).\n");
        else if (gtm_json_count(alerts) == 0)
            gtm_buf_adds(&out, "No alerts.\n");
        add_table(ctl, &out, alerts, alert_columns, COUNT(alert_columns));
        add_table(ctl, &out, gtm_json_get(item, "silences"), silence_columns,
                  COUNT(silence_columns));
        add_table(ctl, &out, receivers, receiver_columns, COUNT(receiver_columns));
        rc = ctl_put(&out);
    }
    gtm_json_free(root);
    return rc;
}

/* --- ack, silence --- */

static struct gtm_json *new_body(const struct ctl *ctl)
{
    struct gtm_json *body = gtm_json_object();

    if (ctl->reason != NULL)
        gtm_json_add_str(body, "reason", ctl->reason);
    return body;
}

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

/* Takes root and what out holds. */
static int conclude(struct ctl *ctl, struct gtm_json *root, struct gtm_buf *out)
{
    const struct gtm_json *item = gtm_json_get(root, "item");
    int rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : ctl_put(out);

    if (!gtm_json_bool(item, "dry_run", false) && !gtm_json_bool(item, "saved", true))
        ctl_hint("The change is not saved yet (gtmctl problems). It applies on this node and on "
                 "those that reach its api.listen, and is saved and audited when etcd is back.");
    gtm_buf_fini(out);
    gtm_json_free(root);
    return rc;
}

int ctl_alert_ack(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = ctl_post(ctl,
                      ctl_path(ctl->dry_run ? "/api/v1/alerts/%s/acknowledge?dryRun=true"
                                            : "/api/v1/alerts/%s/acknowledge",
                               ctl->argv[0]),
                      new_body(ctl), &root);

    if (rc != CTL_OK)
        return rc;
    add_alerts(&out, gtm_json_get(root, "item"),
               ctl->dry_run ? "would acknowledge " : "acknowledged ");
    return conclude(ctl, root, &out);
}

static int post_silence(struct ctl *ctl, bool dry_run, struct gtm_json **ret_root,
                        struct gtm_buf *out)
{
    struct gtm_json *body = new_body(ctl);
    char span[CTL_AGE_BYTES];

    gtm_json_add_i64(body, "for_s", (int64_t)(ctl->for_ms / 1000));
    if (ctl->argc > 1)
        gtm_json_add_str(body, "subject", ctl->argv[1]);
    int rc = ctl_post(
        ctl,
        ctl_path(dry_run ? "/api/v1/alerts/%s/silence?dryRun=true" : "/api/v1/alerts/%s/silence",
                 ctl->argv[0]),
        body, ret_root);
    if (rc != CTL_OK)
        return rc;
    const struct gtm_json *item = gtm_json_get(*ret_root, "item");
    const struct gtm_json *silence = gtm_json_get(item, "silence");
    ctl_line(out, 2, "%s of %s, subject %s%s%s",
             ctl->clear ? (dry_run ? "People would be notified again" : "People are notified again")
                        : (dry_run ? "Nobody would be notified" : "Nobody is notified"),
             gtm_json_str(silence, "name", "?"), gtm_json_str(silence, "subject", "?"),
             ctl->clear ? "" : ", for ",
             ctl->clear ? "" : ctl_span((int64_t)(ctl->for_ms / 1000), span));
    add_alerts(out, item, "  now: ");
    return CTL_OK;
}

int ctl_alert_silence(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    int rc = CTL_OK;

    if (ctl->clear == (ctl->for_ms > 0)) {
        ctl_error("give a duration (--for 2h), or end the silence (--clear)");
        return CTL_USAGE;
    }
    /* Of many kinds at once: what nobody has thought of is hidden, too. */
    if (!ctl->dry_run && !ctl->clear && !ctl->yes && strchr(ctl->argv[0], '*') != NULL) {
        rc = post_silence(ctl, true, &root, &out);
        ctl_put_stderr(&out);
        gtm_json_free(root);
        root = NULL;
        rc = rc != CTL_OK ? rc : ctl_confirm(ctl);
    }
    rc = rc != CTL_OK ? rc : post_silence(ctl, ctl->dry_run, &root, &out);
    return rc != CTL_OK ? rc : conclude(ctl, root, &out);
}

/* --- test --- */

/* *ret_failed: a receiver did not take it. */
static int post_test(struct ctl *ctl, bool dry_run, struct gtm_json **ret_root, struct gtm_buf *out,
                     bool *ret_failed)
{
    struct gtm_json *body = new_body(ctl);

    if (ctl->argc > 0)
        gtm_json_add_str(body, "receiver", ctl->argv[0]);
    int rc =
        ctl_post(ctl, ctl_path(dry_run ? "/api/v1/alerts/test?dryRun=true" : "/api/v1/alerts/test"),
                 body, ret_root);
    const struct gtm_json *item = gtm_json_get(*ret_root, "item");
    EACH_ITEM(one, gtm_json_get(item, "receivers")) {
        const char *error = gtm_json_str(one, "error", NULL);

        *ret_failed = *ret_failed || error != NULL;
        ctl_line(out, 2, "%s: %s node %s%s%s", gtm_json_str(one, "name", "?"),
                 dry_run         ? "would get a test alert from"
                 : error != NULL ? "did NOT accept the test alert from"
                                 : "accepted the test alert from",
                 gtm_json_str(item, "node", "?"), error != NULL ? ": " : "",
                 error != NULL ? error : "");
    }
    return rc;
}

int ctl_alert_test(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    struct gtm_buf out = {0};
    bool failed = false;
    int rc = CTL_OK;

    if (!ctl->dry_run && !ctl->yes) { /* it may wake somebody */
        rc = post_test(ctl, true, &root, &out, &failed);
        ctl_put_stderr(&out);
        gtm_json_free(root);
        root = NULL;
        rc = rc != CTL_OK ? rc : ctl_confirm(ctl);
    }
    rc = rc != CTL_OK ? rc : post_test(ctl, ctl->dry_run, &root, &out, &failed);
    rc = rc != CTL_OK ? rc : conclude(ctl, root, &out);
    return rc == CTL_OK && failed ? CTL_FAILED : rc;
}
