/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl zone move: where the move of a zone from or to another provider stands.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

static void add_seen(struct gtm_buf *out, const struct gtm_json *move)
{
    EACH_ITEM(one, gtm_json_get(move, "parent"))
        ctl_addf(out, "  parent  %s  %s\n", ctl_text(one, "name"), ctl_text(one, "says"));
    EACH_ITEM(one, gtm_json_get(move, "servers")) {
        const struct gtm_json *tag = gtm_json_first(gtm_json_get(one, "keys"));
        ctl_addf(out, "  %-6s  %s  %s", ctl_text(one, "of"), ctl_text(one, "name"),
                 gtm_json_str(one, "error", tag ? "DNSKEY" : "unsigned"));
        for (; tag; tag = gtm_json_next(tag))
            ctl_addf(out, " %u", (unsigned)gtm_json_as_i64(tag, 0));
        gtm_buf_addc(out, '\n');
    }
}

void ctl_print_zone_move(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *move)
{
    (void)ctl;
    char span[CTL_AGE_BYTES];
    bool away = ctl_has(move, "direction", "away");
    ctl_addf(out, "%s moves %s gtm: %s\n\n", ctl_text(move, "zone"), away ? "away from" : "to",
             ctl_text(move, "stage"));
    add_seen(out, move);
    gtm_buf_addc(out, '\n');
    EACH_ITEM(one, gtm_json_get(move, "checks"))
        ctl_addf(out, "  [%c] %s\n", gtm_json_bool(one, "done", false) ? 'x' : ' ',
                 ctl_text(one, "text"));
    gtm_buf_addc(out, '\n');
    if (gtm_json_bool(move, "at_risk", false))
        gtm_buf_adds(out, "AT RISK: resolvers may query both providers, and validating resolvers "
                          "may fail to resolve the zone.\n");
    ctl_addf(out, "Next: %s\n", ctl_text(move, "next"));
    if (gtm_json_str(move, "until", NULL))
        ctl_addf(out, "Until: %s (%s)\n", ctl_text(move, "until"),
                 ctl_span(gtm_json_i64(move, "left_seconds", 0), span));
    for (const struct gtm_json *key = gtm_json_first(gtm_json_get(move, "dnskey"));
         key && gtm_json_as_str(key) && gtm_json_bool(move, "needs_dnskey", false);
         key = gtm_json_next(key))
        ctl_addf(out, "\n%s\n", gtm_json_as_str(key));
}

int ctl_fetch_zone_move(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_buf servers = {0};
    if (ctl->argc == 2 ||
        (ctl->argc > 2 && strcmp(ctl->argv[1], "from") != 0 && strcmp(ctl->argv[1], "to") != 0))
        return ctl_fail(
            CTL_USAGE,
            "after the zone, give `from` or `to`, and then the other provider's name servers");
    for (int i = 2; i < ctl->argc; i++)
        gtm_buf_addf(&servers, "%s%s", i > 2 ? "," : "", ctl->argv[i]);
    char *path = servers.failed ? NULL : ctl_path("/api/v1/zones/%s/move", ctl->argv[0]);
    if (ctl->argc > 1)
        path = ctl_query(path, ctl->argv[1], servers.data ? servers.data : "");
    gtm_buf_fini(&servers);
    return ctl_get(ctl, path, ret_root);
}

int ctl_zone_move_status(const struct ctl *ctl, const struct gtm_json *move)
{
    (void)ctl;
    if (gtm_json_bool(move, "at_risk", false))
        return CTL_DEGRADED;
    return ctl_has(move, "stage", "preparing") || gtm_json_str(move, "until", NULL) ? CTL_RUNNING
                                                                                    : CTL_OK;
}
