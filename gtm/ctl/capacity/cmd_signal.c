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

static int show_signals(struct ctl *ctl, const struct gtm_json *root)
{
    bool none = true; /* only HAProxy's signals have errors and latency */
    EACH_ITEM(item, gtm_json_get(root, "items"))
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
    };
    return ctl_show(ctl, root, columns, sizeof(columns) / sizeof(columns[0]));
}

/* gtmd polls an unused signal only on request, so this waits for the values. */
int ctl_signal_list(struct ctl *ctl)
{
    struct gtm_json *root = NULL;
    int rc = CTL_OK;
    for (int polls = 0; rc == CTL_OK && polls < POLLS_MAX && (!root || any_waits(root)); polls++) {
        if (root)
            ctl_sleep_ms(POLL_MS);
        gtm_json_free(root);
        root = NULL;
        rc = ctl_get(ctl,
                     ctl->argc ? ctl_path("/api/v1/signals?name=%s", ctl->argv[0])
                               : ctl_path("/api/v1/signals"),
                     &root);
    }
    if (rc == CTL_OK)
        rc = show_signals(ctl, root);
    gtm_json_free(root);
    return rc;
}

static int show_pushed(const struct ctl *ctl, const struct gtm_json *root)
{
    const struct gtm_json *item = gtm_json_get(root, "item");
    struct gtm_buf out = {0};
    if (ctl_machine(ctl))
        return ctl_show_machine(ctl, root);
    ctl_line(&out, 2, "%s %s %g in %s, until %s", ctl_text(item, "name"),
             ctl->dry_run ? "would be" : "is", gtm_json_num(item, "value", 0),
             gtm_json_str(item, "region", "all regions"), ctl_text(item, "until"));
    return ctl_put(&out);
}

int ctl_signal_push(struct ctl *ctl)
{
    char *end = NULL;
    double value = strtod(ctl->argv[1], &end);
    if (end == ctl->argv[1] || *end || !isfinite(value) || value < 0) {
        ctl_error("'%s' is not a number of at least 0, such as 0.7 or 1200", ctl->argv[1]);
        return CTL_USAGE;
    }
    const char *slash = strchr(ctl->argv[0], '/');
    char *name = gtm_strndup(ctl->argv[0], strcspn(ctl->argv[0], "/"));
    struct gtm_json *body = gtm_json_object(), *root = NULL;
    gtm_json_add_num(body, "value", value);
    if (slash)
        gtm_json_add_str(body, "region", slash + 1);
    int rc = ctl_post(
        ctl,
        name
            ? ctl_path(ctl->dry_run ? "/api/v1/signals/%s?dryRun=true" : "/api/v1/signals/%s", name)
            : NULL,
        body, &root);
    if (rc == CTL_OK)
        rc = show_pushed(ctl, root);
    gtm_json_free(root);
    gtm_free(name);
    return rc;
}
