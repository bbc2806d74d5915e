/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl replication preflight: the proofs of a group, and what is unsafe about its members.
 */
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <string.h>

#define INDENT 11

static bool is_same_check(const struct gtm_json *a, const struct gtm_json *b)
{
    return ctl_same(a, b, "name") && ctl_same(a, b, "found") && ctl_same(a, b, "verdict");
}

/* A finding that several members share is printed once, at the first of them. */
static void add_check(struct gtm_buf *out, const struct gtm_json *all, const struct gtm_json *check)
{
    const char *takes = ctl_text(check, "takes");
    struct gtm_buf who = {0};

    for (const struct gtm_json *o = gtm_json_first(all); o != check; o = gtm_json_next(o))
        if (is_same_check(o, check))
            return;
    for (const struct gtm_json *o = check; o != NULL; o = gtm_json_next(o))
        if (is_same_check(o, check) && ctl_text(o, "member")[0] != 0)
            gtm_buf_addf(&who, "%s%s", who.len > 0 ? ", " : " on ", ctl_text(o, "member"));
    ctl_line(out, INDENT, "  %-8s %s%s: %s", ctl_text(check, "verdict"), ctl_text(check, "name"),
             who.data != NULL ? who.data : "", ctl_text(check, "found"));
    gtm_buf_fini(&who);
    if (ctl_text(check, "cost")[0] == 0)
        return;
    ctl_line(out, INDENT + 2, "%*srisk: %s", INDENT, "", ctl_text(check, "cost"));
    ctl_line(out, INDENT + 2, "%*sfix: %s%s", INDENT, "", ctl_text(check, "mend"),
             strcmp(takes, "restart") == 0  ? " (needs a restart)"
             : strcmp(takes, "reload") == 0 ? " (needs a reload, but no restart)"
                                            : "");
}

void ctl_add_checks(struct gtm_buf *out, const char *heading, const struct gtm_json *all)
{
    gtm_buf_addf(out, "\n%s\n%s", heading, gtm_json_count(all) > 0 ? "" : "  nothing found\n");
    EACH_ITEM(one, all)
        add_check(out, all, one);
}

void ctl_print_preflight(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    const char *state = "has every proof that an automatic failover needs";

    (void)ctl;
    EACH_ITEM(proof, gtm_json_get(item, "proofs"))
        if (ctl_has(proof, "name", "standbys"))
            state = "has too few members to take writes while its primary is lost";
    if (!gtm_json_bool(item, "ready", false))
        state = "lacks a proof that an automatic failover needs";
    ctl_line(out, 2, "Database cluster %s %s", ctl_text(item, "group"), state);
    ctl_add_checks(out, "Proofs", gtm_json_get(item, "proofs"));
    ctl_add_checks(out, "Members", gtm_json_get(item, "findings"));
}

int ctl_preflight_status(const struct ctl *ctl, const struct gtm_json *item)
{
    (void)ctl;
    if (!gtm_json_bool(item, "ready", false))
        return CTL_BLOCKED;
    return ctl_has(item, "verdict", "warning") ? CTL_DEGRADED : CTL_OK;
}
