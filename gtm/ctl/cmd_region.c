/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl region: list, show, and the operator's orders.
 */
#include "gtm/base/clock.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/operations/wait_empty.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <string.h>

#define LABEL_COLUMNS 11

/* Gives each region the text "requests", if any region is measured. Returns whether one is. */
static bool add_requests(const struct gtm_json *regions)
{
    bool any = false;

    for (struct gtm_json *r = gtm_json_first(regions); r != NULL; r = gtm_json_next(r))
        any |= gtm_json_type(gtm_json_get(r, "measured")) == GTM_JSON_OBJECT;
    for (struct gtm_json *r = gtm_json_first(regions); any && r != NULL; r = gtm_json_next(r)) {
        struct gtm_buf text = {0};
        ctl_measured_text(&text, gtm_json_get(r, "measured"));
        gtm_json_add_str(r, "requests", text.data);
        gtm_buf_fini(&text);
    }
    return any;
}

/* Gives each region with a diversion the text "diverted". */
static void add_diversions(const struct gtm_json *regions)
{
    for (struct gtm_json *r = gtm_json_first(regions); r != NULL; r = gtm_json_next(r)) {
        const struct gtm_json *diversion = gtm_json_get(r, "diversion");
        struct gtm_buf text = {0};
        if (diversion == NULL)
            continue;
        gtm_buf_addf(&text, "in pool %s, %s", gtm_json_str(diversion, "pool", "?"),
                     gtm_json_str(diversion, "reason", "?"));
        gtm_json_add_str(r, "diverted", text.data);
        gtm_buf_fini(&text);
    }
}

/* Where traffic is measured, the share of the DNS answers always stands beside it. */
void ctl_print_regions(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *regions)
{
    bool measured = add_requests(regions);
    struct ctl_column columns[] = {{"REGION", "name", CTL_COL_TEXT, false, false},
                                   {"HEALTH", "health", CTL_COL_WORD, false, false},
                                   {"ADMIN", "effective_admin", CTL_COL_WORD, false, false},
                                   {"ENDPOINTS", "endpoints", CTL_COL_OF, false, false},
                                   {"MOVED", "moved", CTL_COL_PERCENT, true, true},
                                   {"LATITUDE", "latitude", CTL_COL_TEXT, true, true},
                                   {"LONGITUDE", "longitude", CTL_COL_TEXT, true, true},
                                   {"DOMAIN", "failure_domain", CTL_COL_TEXT, true, false},
                                   {"OWNER", "/admin/owner", CTL_COL_TEXT, true, false},
                                   {"UNTIL", "/admin/until", CTL_COL_TEXT, true, false},
                                   {"USERS", "users", CTL_COL_PERCENT, !measured, true},
                                   {"BEFORE", "users_before", CTL_COL_PERCENT, true, true},
                                   {"REQUESTS", "requests", CTL_COL_RARE, false, true},
                                   {"WHY", "diverted", CTL_COL_LINE, false, false},
                                   {"UNKNOWN BECAUSE", "/measured/why", CTL_COL_LINE, true, false},
                                   {"REASON", "/admin/reason", CTL_COL_NOTE, true, false},
                                   {"EMERGENCY", "/admin/emergency", CTL_COL_TEXT, false, false},
                                   {0}};

    add_diversions(regions);
    ctl_drop_unused(columns, "diverted", regions);
    ctl_drop_unused(columns, "/admin/emergency", regions);
    if (!measured)
        ctl_drop_unused(columns, "/measured/why", regions);
    ctl_table(ctl, out, regions, columns);
}

/* The one region, with its endpoints. */
int ctl_fetch_region(struct ctl *ctl, struct gtm_json **ret_root)
{
    struct gtm_json *regions = NULL;
    int rc = ctl_get(ctl, ctl_path("/api/v1/regions"), &regions);
    const struct gtm_json *region = ctl_named(gtm_json_get(regions, "items"), ctl->argv[0]);

    if (rc == CTL_OK && region == NULL) {
        rc = ctl_fail(CTL_NOT_FOUND, "there is no region '%s'", ctl->argv[0]);
    } else if (rc == CTL_OK) {
        struct gtm_json *item = gtm_json_copy(region);
        rc = ctl_all_endpoints(ctl, ctl->argv[0], gtm_json_add_array(item, "endpoints"));
        *ret_root = ctl_envelope("Region", regions);
        gtm_json_add(*ret_root, "item", item);
    }
    gtm_json_free(regions);
    return rc;
}

static void add_override(struct gtm_buf *out, const struct gtm_json *region, int64_t now_ms)
{
    const struct gtm_json *admin = gtm_json_get(region, "admin");
    const char *state = gtm_json_str(admin, "state", "auto"),
               *reason = gtm_json_str(admin, "reason", "");
    const char *until = gtm_json_str(admin, "until", NULL);
    char since[CTL_AGE_BYTES], left[CTL_AGE_BYTES];

    if (strcmp(state, "auto") == 0) {
        bool others = strcmp(gtm_json_str(region, "effective_admin", "auto"), "auto") != 0;
        ctl_line(out, LABEL_COLUMNS, "Override:  none%s",
                 others ? " on the region, but on endpoints in it" : "");
        return;
    }
    ctl_line(out, LABEL_COLUMNS, "Override:  %s%s, set by %s %s ago, %s%s%s%s",
             gtm_json_bool(admin, "emergency", false) ? "emergency " : "", state,
             gtm_json_str(admin, "owner", "?"),
             ctl_age(gtm_json_str(admin, "since", NULL), now_ms, since),
             until != NULL ? "expires in " : "does not expire",
             until != NULL ? ctl_left(until, now_ms, left) : "", reason[0] ? ": " : "", reason);
    if (gtm_json_i64(admin, "over_s", 0) > 0)
        ctl_line(out, LABEL_COLUMNS, "           It drains in steps over %s.",
                 ctl_span(gtm_json_i64(admin, "over_s", 0), left));
    if (gtm_json_str(admin, "overridden_rules", "")[0] != 0)
        ctl_line(out, LABEL_COLUMNS, "           It may break these safety rules: %s",
                 gtm_json_str(admin, "overridden_rules", ""));
}

static void add_measured(struct gtm_buf *out, const struct gtm_json *measured)
{
    const char *why = gtm_json_str(measured, "why", "");
    struct gtm_buf text = {0};

    ctl_measured_text(&text, measured);
    ctl_line(out, LABEL_COLUMNS, "Requests:  %s%s%s", text.data != NULL ? text.data : "?",
             why[0] ? ", because " : "", why);
    gtm_buf_fini(&text);
}

static void add_traffic(struct gtm_buf *out, const struct gtm_json *region)
{
    const struct gtm_json *load = gtm_json_get(region, "load");
    const struct gtm_json *diversion = gtm_json_get(region, "diversion");

    if (gtm_json_num(region, "users", -1) < 0)
        ctl_line(out, LABEL_COLUMNS, "Users:     unknown: no DNS queries have been counted yet");
    else
        ctl_line(out, LABEL_COLUMNS,
                 "Users:     %.1f %% are sent here; it is the first choice of %.1f %%",
                 gtm_json_num(region, "users", 0) * 100,
                 gtm_json_num(region, "users_before", 0) * 100);
    if (gtm_json_num(region, "moved", 0) > 0)
        ctl_line(out, LABEL_COLUMNS, "Shifted:   %.0f %% of its users are sent elsewhere",
                 gtm_json_num(region, "moved", 0) * 100);
    if (diversion != NULL)
        ctl_line(out, LABEL_COLUMNS, "Traffic:   in pool %s, %s",
                 gtm_json_str(diversion, "pool", "?"), gtm_json_str(diversion, "reason", "?"));
    if (gtm_json_type(gtm_json_get(region, "measured")) == GTM_JSON_OBJECT)
        add_measured(out, gtm_json_get(region, "measured"));
    else if (gtm_json_num(load, "requests_per_s", -1) >= 0)
        ctl_line(out, LABEL_COLUMNS, "Requests:  %.0f per second",
                 gtm_json_num(load, "requests_per_s", 0));
    if (gtm_json_num(load, "utilisation", -1) >= 0)
        ctl_line(out, LABEL_COLUMNS, "Load:      %.0f %% of capacity",
                 gtm_json_num(load, "utilisation", 0) * 100);
}

void ctl_print_region(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *region)
{
    const char *why = gtm_json_str(region, "why", ""), *since = gtm_json_str(region, "since", NULL);
    const char *domain = gtm_json_str(region, "failure_domain", "");
    int64_t now_ms = gtm_wall_ms(gtm_clock_system());
    char age[CTL_AGE_BYTES];

    ctl_line(out, LABEL_COLUMNS, "Region:    %s%s%s", gtm_json_str(region, "name", "?"),
             domain[0] ? ", in failure domain " : "", domain);
    if (gtm_json_type(gtm_json_get(region, "latitude")) == GTM_JSON_NUMBER)
        ctl_line(out, LABEL_COLUMNS, "Location:  latitude %g, longitude %g",
                 gtm_json_num(region, "latitude", 0), gtm_json_num(region, "longitude", 0));
    ctl_line(out, LABEL_COLUMNS, "Health:    %s%s%s%s%s", gtm_json_str(region, "health", "?"),
             since != NULL ? " for " : "", since != NULL ? ctl_age(since, now_ms, age) : "",
             why[0] ? ": " : "", why);
    add_override(out, region, now_ms);
    add_traffic(out, region);
    ctl_line(out, LABEL_COLUMNS, "Endpoints: %lld of %lld serving",
             (long long)gtm_json_i64(region, "endpoints_serving", 0),
             (long long)gtm_json_i64(region, "endpoints_total", 0));
    gtm_buf_addc(out, '\n');
    ctl_table(ctl, out, gtm_json_get(region, "endpoints"), ctl_endpoint_columns);
}

int ctl_region_order(struct ctl *ctl)
{
    bool drain = strcmp(ctl->command->verb, "drain") == 0;
    struct ctl_empty wait;

    if (ctl_empty_options(ctl, &wait) != CTL_OK)
        return CTL_USAGE;
    if (ctl->emergency && ctl->over_ms > 0)
        return ctl_fail(
            CTL_USAGE,
            "--over cannot be used with --emergency, because a drain in steps needs a leader");
    char *path =
        ctl_path("/api/v1/regions/%s/%s", ctl->argv[0], ctl->emergency ? "emergency" : "admin");
    struct ctl_order order = {
        .prefix = "region/", .name = ctl->argv[0], .path = path, .hurts = drain};
    int rc = ctl_order_send(ctl, &order, ctl_order_body(ctl, drain ? "drain" : "auto"));
    if (rc == CTL_OK && ctl->empty.wait && !ctl->dry_run)
        rc = ctl_empty_wait(ctl, &wait, ctl->argv[0]);
    return rc;
}
