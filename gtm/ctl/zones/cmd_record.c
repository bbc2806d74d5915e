/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl record set and unset: record sets beside a zone's file.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#define STRING_MAX 255 /* octets of one string of a TXT record */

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

/* Returns the one step of the change, which belongs to body. */
static struct gtm_json *add_step(const struct ctl *ctl, const char *op, struct gtm_json *body)
{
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
    gtm_json_add_bool(body, "take_over", ctl->record.take_over);
    return step;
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

void ctl_print_record_change(const struct ctl *ctl, struct gtm_buf *out,
                             const struct gtm_json *item)
{
    const struct gtm_json *list = gtm_json_get(item, "changes");
    const char *zone = gtm_json_str(item, "zone", "?");
    int64_t changed = gtm_json_i64(item, "changed", 0);

    (void)ctl;
    EACH_ITEM(one, list) {
        add_side(out, '-', gtm_json_get(one, "before"));
        add_side(out, '+', gtm_json_get(one, "after"));
    }
    if (changed > (int64_t)gtm_json_count(list))
        ctl_line(out, 4, "… and %" PRId64 " more", changed - (int64_t)gtm_json_count(list));
    if (changed == 0)
        ctl_line(out, 2, "%s: already up to date; nothing was changed", zone);
    else
        ctl_line(out, 2, "%s: %" PRId64 " %s %s", zone, changed, changed == 1 ? "set" : "sets",
                 gtm_json_bool(item, "dry_run", false) ? "would change" : "changed");
}

int ctl_record_set_body(struct ctl *ctl, struct gtm_json *body)
{
    struct gtm_json *step = add_step(ctl, ctl->record.add ? "add" : "set", body);

    if (ctl->record.ttl_ms > 0)
        gtm_json_add_i64(step, "ttl_seconds", (int64_t)(ctl->record.ttl_ms / 1000));
    return CTL_OK;
}

/* With --all it also asks, and needs no dry run to say what goes. */
int ctl_record_unset_body(struct ctl *ctl, struct gtm_json *body)
{
    if (ctl->record.all == (ctl->argc > 1))
        return ctl_fail(CTL_USAGE, "either name the records to remove, or give --all; not both");
    if (ctl->record.all && ctl->record.take_over && ctl->record.owner != NULL)
        return ctl_fail(
            CTL_USAGE,
            "--all removes the sets of one --owner, or with --take-over those of all owners; "
            "give only one of the two");
    add_step(ctl, ctl->record.all ? "clear" : "remove", body);
    if (!ctl->record.all || ctl->dry_run || ctl->yes)
        return CTL_OK;
    ctl_error("all record sets that %s wrote into zone %s will be removed; --dry-run shows them",
              ctl->record.take_over       ? "anybody"
              : ctl->record.owner != NULL ? ctl->record.owner
                                          : "you",
              ctl->argv[0]);
    return ctl_confirm(ctl);
}
