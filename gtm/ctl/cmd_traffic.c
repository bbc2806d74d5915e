/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl traffic, override, rule and automation: where users are sent by order, what holds orders
 * back, and what is decided by itself.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <stdlib.h>
#include <string.h>

/* ---- traffic ---- */

/* Steps are the server's to judge: what is no number goes as 0. */
static void add_steps(struct gtm_json *list, const char *text)
{
    while (*text != 0) {
        char *end;
        long percent = strtol(text, &end, 10);
        gtm_json_append_i64(list, *end == ',' || *end == 0 ? percent : 0);
        text += strcspn(text, ",");
        text += *text == ',';
    }
}

int ctl_traffic_order(struct ctl *ctl)
{
    const char *verb = ctl->command->verb, *region = ctl->argc > 0 ? ctl->argv[0] : ctl->from;
    bool shift = strcmp(verb, "shift") == 0;

    if (region == NULL || (ctl->argc > 0 && ctl->from != NULL))
        return ctl_fail(CTL_USAGE, "traffic %s needs one region: --from REGION", verb);
    struct ctl_order order = {.prefix = "shift/",
                              .name = region,
                              .path = ctl_path("/api/v1/traffic/%s", region),
                              .hurts = shift || strcmp(verb, "resume") == 0};
    struct gtm_json *body = ctl_order_body(ctl, verb);
    if (ctl->steps != NULL)
        add_steps(gtm_json_add_array(body, "steps"), ctl->steps);
    if (ctl->pause_ms > 0)
        gtm_json_add_num(body, "pause_s", (double)ctl->pause_ms / 1000);
    return ctl_order_send(ctl, &order, body);
}

/* ---- overrides ---- */

void ctl_print_overrides(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    struct ctl_column columns[] = {
        {"OVERRIDE", "key", CTL_COL_TEXT, false, false},
        {"STATE", "state", CTL_COL_WORD, false, false},
        {"OWNER", "owner", CTL_COL_TEXT, false, false},
        {"SINCE", "since", CTL_COL_AGE, false, true},
        {"LEFT", "until", CTL_COL_LEFT, false, true},
        {"OVERRIDDEN RULES", "overridden_rules", CTL_COL_TEXT, true, false},
        {"REASON", "reason", CTL_COL_NOTE, false, false},
        {"EMERGENCY", "/emergency", CTL_COL_TEXT, false, false},
        {0}};

    ctl_drop_unused(columns, "/emergency", items);
    ctl_table(ctl, out, items, columns);
}

int ctl_fetch_override(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *all = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/overrides"), &all);
    const struct gtm_json *o = gtm_json_first(gtm_json_get(all, "items"));

    while (o != NULL && !gtm_json_is(o, "key", ctl->argv[0]))
        o = gtm_json_next(o);
    if (rc == CTL_OK && o == NULL) {
        rc = ctl_fail(CTL_NOT_FOUND, "there is no override '%s'", ctl->argv[0]);
    } else if (rc == CTL_OK) {
        *ret_root = ctl_envelope("Override", all);
        gtm_json_add(*ret_root, "item", gtm_json_copy(o));
    }
    gtm_json_free(all);
    return rc;
}

int ctl_override_clear(struct ctl *ctl)
{
    struct ctl_order order = {
        .name = ctl->argv[0], .path = ctl_path("/api/v1/overrides/clear"), .method = "POST"};
    struct gtm_json *body = ctl_order_body(ctl, NULL);

    gtm_json_add_str(body, "key", ctl->argv[0]);
    return ctl_order_send(ctl, &order, body);
}

/* ---- rules ---- */

/* What the rules would say of an order: region/R, pool/P or endpoint/P/E and a state. */
int ctl_rule_test(struct ctl *ctl)
{
    const char *key = ctl->argv[0], *rest = strchr(key, '/');
    char pool[CTL_NAME_BYTES];
    struct ctl_order o = {.name = key};

    if (ctl->argc % 2 != 0 || (ctl->argc > 2 && ctl->file == NULL))
        return ctl_fail(CTL_USAGE,
                        "give an OVERRIDE and its STATE; several such pairs need --file");
    if (ctl->file != NULL)
        return ctl_rule_test_file(ctl);
    rest = rest != NULL ? rest + 1 : "";
    ctl->dry_run = true;
    if (strncmp(key, "group/", 6) == 0)
        return ctl_rule_test_move(ctl, rest, ctl->argv[1]);
    if (strncmp(key, "region/", 7) == 0)
        o.path = ctl_path("/api/v1/regions/%s/admin", rest);
    else if (strncmp(key, "switch/", 7) == 0)
        o.path = ctl_path("/api/v1/switches/%s", rest);
    else if (strncmp(key, "pool/", 5) == 0)
        o.path = ctl_path("/api/v1/pools/%s/admin", o.pool = rest);
    else if (strncmp(key, "endpoint/", 9) == 0 && (o.endpoint = ctl_split(rest, pool)) != NULL)
        o.path = ctl_path("/api/v1/pools/%s/endpoints/%s/admin", o.pool = pool, o.endpoint);
    if (o.path == NULL)
        return ctl_fail(CTL_USAGE,
                        "'%s' is not one of region/REGION, pool/POOL, endpoint/POOL/ENDPOINT, "
                        "switch/SWITCH or group/GROUP",
                        key);
    return ctl_order_send(ctl, &o, ctl_order_body(ctl, ctl->argv[1]));
}

int ctl_rule_switch(struct ctl *ctl)
{
    char *path = ctl_path("/api/v1/switches/%s", ctl->argv[0]);
    struct ctl_order order = {.prefix = "switch/", .name = ctl->argv[0], .path = path};

    return ctl_order_send(ctl, &order, ctl_order_body(ctl, ctl->argv[1]));
}

/* ---- automation ---- */

int ctl_automation_order(struct ctl *ctl)
{
    struct ctl_order order = {.name = "automation", .path = ctl_path("/api/v1/automation")};
    bool pause = strcmp(ctl->command->verb, "pause") == 0;

    return ctl_order_send(ctl, &order, ctl_order_body(ctl, pause ? "paused" : "auto"));
}
