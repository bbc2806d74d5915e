/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication preflight: the proofs of a group, and what is unsafe about its members.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/show.h"

#include <string.h>

#define INDENT 11

static const char *text_of(const struct gtm_json *check, const char *key)
{
    return gtm_json_str(check, key, "");
}

static bool is_same_check(const struct gtm_json *a, const struct gtm_json *b)
{
    return strcmp(text_of(a, "name"), text_of(b, "name")) == 0 &&
           strcmp(text_of(a, "found"), text_of(b, "found")) == 0 &&
           strcmp(text_of(a, "verdict"), text_of(b, "verdict")) == 0;
}

/* A finding that several members share is printed once, at the first of them. */
static void add_check(struct gtm_buf *out, const struct gtm_json *all, const struct gtm_json *check)
{
    const char *takes = text_of(check, "takes");
    struct gtm_buf who = {0};

    for (const struct gtm_json *o = gtm_json_first(all); o != check; o = gtm_json_next(o))
        if (is_same_check(o, check))
            return;
    for (const struct gtm_json *o = check; o != NULL; o = gtm_json_next(o))
        if (is_same_check(o, check) && text_of(o, "member")[0] != 0)
            gtm_buf_addf(&who, "%s%s", who.len > 0 ? ", " : " on ", text_of(o, "member"));
    ctl_line(out, INDENT, "  %-8s %s%s: %s", text_of(check, "verdict"), text_of(check, "name"),
             who.data != NULL ? who.data : "", text_of(check, "found"));
    gtm_buf_fini(&who);
    if (text_of(check, "cost")[0] == 0)
        return;
    ctl_line(out, INDENT + 2, "%*srisk: %s", INDENT, "", text_of(check, "cost"));
    ctl_line(out, INDENT + 2, "%*sfix: %s%s", INDENT, "", text_of(check, "mend"),
             strcmp(takes, "restart") == 0  ? " (needs a restart)"
             : strcmp(takes, "reload") == 0 ? " (needs a reload, but no restart)"
                                            : "");
}

void ctl_add_checks(struct gtm_buf *out, const char *heading, const struct gtm_json *all)
{
    gtm_buf_addf(out, "\n%s\n%s", heading, gtm_json_count(all) > 0 ? "" : "  nothing found\n");
    for (const struct gtm_json *one = gtm_json_first(all); one != NULL; one = gtm_json_next(one))
        add_check(out, all, one);
}

static int show_preflight(const struct gtm_json *item)
{
    struct gtm_buf out = {0};

    ctl_line(&out, 2, "Database cluster %s %s", text_of(item, "group"),
             gtm_json_bool(item, "ready", false)
                 ? "has every proof that an automatic failover needs"
                 : "lacks a proof that an automatic failover needs");
    ctl_add_checks(&out, "Proofs", gtm_json_get(item, "proofs"));
    ctl_add_checks(&out, "Members", gtm_json_get(item, "findings"));
    return ctl_put(&out);
}

int ctl_replication_preflight(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/groups/%s/preflight", ctl->argv[0]), &root);
    const struct gtm_json *item = gtm_json_get(root, "item");

    if (rc == CTL_OK)
        rc = ctl_machine(ctl) ? ctl_show_machine(ctl, root) : show_preflight(item);
    if (rc == CTL_OK && !gtm_json_bool(item, "ready", false))
        rc = CTL_BLOCKED;
    else if (rc == CTL_OK && strcmp(text_of(item, "verdict"), "warning") == 0)
        rc = CTL_DEGRADED;
    gtm_json_free(root);
    return rc;
}
