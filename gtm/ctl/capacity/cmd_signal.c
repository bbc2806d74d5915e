/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl signal: numbers from Prometheus, and those that are pushed.
 */
#include "gtm/base/mem.h"
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define POLL_MS   100
#define POLLS_MAX 110 /* gtmd gives Prometheus ten seconds */

static bool any_waits(const struct gtm_json *root)
{
    EACH_ITEM(item, gtm_json_get(root, "items")) {
        if (gtm_json_bool(item, "waiting", false))
            return true;
    }
    return false;
}

void ctl_print_signals(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    bool none = true; /* only HAProxy's signals have errors and latency */
    EACH_ITEM(item, items)
        none &= gtm_json_num(item, "errors", -1) < 0;
    const struct ctl_column columns[] = {
        {.heading = "NAME", .key = "name"},
        {.heading = "REGION", .key = "region"},
        {.heading = "VALUE", .key = "value", .right = true},
        {.heading = "AGE", .key = "at", .kind = CTL_COL_AGE},
        {.heading = "SOURCE", .key = "source"},
        {.heading = "USED HERE", .key = "used", .wide = true},
        {.heading = "ERRORS", .key = "errors", .kind = CTL_COL_PERCENT, .wide = none},
        {.heading = "LATENCY", .key = "latency_seconds", .kind = CTL_COL_MS, .wide = none},
        {.heading = "UNKNOWN BECAUSE", .key = "why", .kind = CTL_COL_LINE},
        {0}};
    ctl_table(ctl, out, items, columns);
}

/* gtmd polls an unused signal only on request, so this waits for the values. */
int ctl_fetch_signals(struct ctl *ctl, struct gtm_json **ret_root)
{
    for (int polls = 1;; polls++) {
        int rc = ctl_get(ctl, ctl_route(ctl, "/api/v1/signals?name={0}"), ret_root);
        if (rc != CTL_OK || polls == POLLS_MAX || !any_waits(*ret_root))
            return rc;
        ctl_sleep_ms(POLL_MS);
        gtm_json_free(*ret_root);
        *ret_root = NULL;
    }
}

void ctl_print_signal(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *item)
{
    ctl_line(out, 2, "%s %s %g in %s, until %s", ctl_text(item, "name"),
             ctl->dry_run ? "would be" : "is", gtm_json_num(item, "value", 0),
             gtm_json_str(item, "region", "all regions"), ctl_text(item, "until"));
}

int ctl_push_signal(struct ctl *ctl, struct gtm_json **ret_root)
{
    char *end = NULL;
    double value = strtod(ctl->argv[1], &end);
    if (end == ctl->argv[1] || *end || !isfinite(value) || value < 0)
        return ctl_fail(CTL_USAGE, "'%s' is not a number of at least 0, such as 0.7 or 1200",
                        ctl->argv[1]);
    const char *slash = strchr(ctl->argv[0], '/');
    char *name = gtm_strndup(ctl->argv[0], strcspn(ctl->argv[0], "/"));
    struct gtm_json *body = gtm_json_object();
    gtm_json_add_num(body, "value", value);
    if (slash)
        gtm_json_add_str(body, "region", slash + 1);
    char *path = name ? ctl_path("/api/v1/signals/%s", name) : NULL;
    gtm_free(name);
    return ctl_post(ctl, ctl_query(path, "dryRun", ctl->dry_run ? "true" : NULL), body, ret_root);
}
