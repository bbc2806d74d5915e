/* SPDX-License-Identifier: Apache-2.0
 *
 * See cmd_record.h.
 */
#include "gtm/ctl/zones/cmd_record.h"

#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#define STRING_MAX 255 /* octets of one string of a TXT record */

static const struct ctl_column columns[] = {{"NAME", "name", CTL_COL_TEXT, false, false},
                                            {"TYPE", "type", CTL_COL_TEXT, false, false},
                                            {"TTL", "ttl_seconds", CTL_COL_TEXT, false, true},
                                            {"OWNER", "owner", CTL_COL_TEXT, false, false},
                                            {"CHANGED", "changed", CTL_COL_AGE, true, true},
                                            {"DATA", "data", CTL_COL_TEXT, false, false},
                                            {"NOT ANSWERED", "hidden", CTL_COL_RARE, false, false}};

static void add_query(struct gtm_buf *path, const char *key, const char *value)
{
    char *encoded = value != NULL ? ctl_path("%s", value) : NULL;

    if (encoded != NULL)
        gtm_buf_addf(path, "&%s=%s", key, encoded);
    path->failed |= value != NULL && encoded == NULL;
    gtm_free(encoded);
}

int ctl_record_list(struct ctl *ctl)
{
    struct gtm_buf path = {0};
    char *start = ctl_path("/api/v1/zones/%s/sets?hidden=%s", ctl->argv[0],
                           ctl->record.hidden ? "true" : "false");

    path.failed = start == NULL;
    gtm_buf_adds(&path, start != NULL ? start : "");
    gtm_free(start);
    add_query(&path, "name", ctl->argc > 1 ? ctl->argv[1] : NULL);
    add_query(&path, "type", ctl->argc > 2 ? ctl->argv[2] : NULL);
    add_query(&path, "owner", ctl->record.owner);
    char *text = gtm_buf_take(&path);
    gtm_buf_fini(&path);
    return ctl_list_and_show(ctl, text, columns, sizeof(columns) / sizeof(columns[0]));
}

/* ---- changing ---- */

/* The shell has taken the quotes: a zone file would part such a text at its blanks, and end it at a
 * semicolon. */
static void add_data(struct gtm_json *list, const char *type, const char *text)
{
    struct gtm_buf quoted = {0};

    if (strcasecmp(type, "TXT") != 0 || text[0] == '"') {
        gtm_json_append_str(list, text);
        return;
    }
    gtm_buf_addc(&quoted, '"');
    for (size_t i = 0; text[i] != '\0'; i++) {
        unsigned char c = (unsigned char)text[i];
        if (i > 0 && i % STRING_MAX == 0)
            gtm_buf_adds(&quoted, "\" \"");
        gtm_buf_addf(&quoted, c < ' ' || c > '~' || c == '"' || c == '\\' ? "\\%03u" : "%c", c);
    }
    gtm_buf_addc(&quoted, '"');
    if (quoted.failed)
        gtm_json_append(list, NULL);
    else
        gtm_json_append_str(list, quoted.data);
    gtm_buf_fini(&quoted);
}

static struct gtm_json *body_of(const struct ctl *ctl, const char *op, struct gtm_json **ret_step)
{
    struct gtm_json *body = gtm_json_object();
    struct gtm_json *step = gtm_json_append_object(gtm_json_add_array(body, "changes"));

    gtm_json_add_str(step, "op", op);
    if (ctl->argc > 1)
        gtm_json_add_str(step, "name", ctl->argv[1]);
    if (ctl->argc > 2)
        gtm_json_add_str(step, "type", ctl->argv[2]);
    struct gtm_json *data = ctl->argc > 3 ? gtm_json_add_array(step, "data") : NULL;
    for (int i = 3; i < ctl->argc; i++)
        add_data(data, ctl->argv[2], ctl->argv[i]);
    if (ctl->record.owner != NULL)
        gtm_json_add_str(body, "owner", ctl->record.owner);
    if (ctl->reason != NULL)
        gtm_json_add_str(body, "reason", ctl->reason);
    gtm_json_add_bool(body, "take_over", ctl->record.take_over);
    *ret_step = step;
    return body;
}

static void add_side(struct gtm_buf *out, char sign, const struct gtm_json *set)
{
    const struct gtm_json *data = gtm_json_get(set, "data");

    EACH_ITEM(one, data)
        ctl_line(out, 4, "%c %s %" PRId64 " %s %s ; %s", sign, gtm_json_str(set, "name", "?"),
                 gtm_json_i64(set, "ttl_seconds", 0), gtm_json_str(set, "type", "?"),
                 gtm_json_as_str(one) != NULL ? gtm_json_as_str(one) : "?",
                 gtm_json_str(set, "owner", "?"));
}

static int tell(const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "changes");
    const char *zone = gtm_json_str(item, "zone", "?");
    int64_t changed = gtm_json_i64(item, "changed", 0);
    struct gtm_buf out = {0};

    EACH_ITEM(one, list) {
        add_side(&out, '-', gtm_json_get(one, "before"));
        add_side(&out, '+', gtm_json_get(one, "after"));
    }
    if (changed > (int64_t)gtm_json_count(list))
        ctl_line(&out, 4, "… and %" PRId64 " more", changed - (int64_t)gtm_json_count(list));
    if (changed == 0)
        ctl_line(&out, 2, "%s: already up to date; nothing was changed", zone);
    else
        ctl_line(&out, 2, "%s: %" PRId64 " %s %s", zone, changed, changed == 1 ? "set" : "sets",
                 gtm_json_bool(item, "dry_run", false) ? "would change" : "changed");
    int rc = ctl_put(&out);
    gtm_buf_fini(&out);
    return rc;
}

/* Takes body. */
static int change(struct ctl *ctl, struct gtm_json *body)
{
    struct gtm_json *root = NULL;
    int rc = ctl_post(
        ctl,
        ctl_path("/api/v1/zones/%s/sets?dryRun=%s", ctl->argv[0], ctl->dry_run ? "true" : "false"),
        body, &root);

    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : tell(gtm_json_get(root, "item"));
    gtm_json_free(root);
    return rc;
}

int ctl_record_set(struct ctl *ctl)
{
    struct gtm_json *step = NULL, *body = body_of(ctl, ctl->record.add ? "add" : "set", &step);

    if (ctl->record.ttl_ms > 0)
        gtm_json_add_i64(step, "ttl_seconds", (int64_t)(ctl->record.ttl_ms / 1000));
    return change(ctl, body);
}

int ctl_record_unset(struct ctl *ctl)
{
    struct gtm_json *step = NULL;

    if (ctl->record.all == (ctl->argc > 1)) {
        ctl_error("either name the records to remove, or give --all; not both");
        return CTL_USAGE;
    }
    if (ctl->record.all && ctl->record.take_over && ctl->record.owner != NULL) {
        ctl_error("--all removes the sets of one --owner, or with --take-over those of all owners; "
                  "give only one of the two");
        return CTL_USAGE;
    }
    if (ctl->record.all && !ctl->dry_run) {
        if (!ctl->yes)
            ctl_error(
                "all record sets that %s wrote into zone %s will be removed; --dry-run shows them",
                ctl->record.take_over       ? "anybody"
                : ctl->record.owner != NULL ? ctl->record.owner
                                            : "you",
                ctl->argv[0]);
        int rc = ctl_confirm(ctl);
        if (rc != CTL_OK)
            return rc;
    }
    return change(ctl, body_of(ctl, ctl->record.all ? "clear" : "remove", &step));
}
