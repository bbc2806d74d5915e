/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl health votes: endpoints in rows, vantage regions in columns.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/show.h"

#include <stdio.h>

#define VANTAGES_SHOWN 12 /* as columns; the verdict, and -o json, have the others */

/* A page becomes part of the first one, which is made without its "next". Histories are left out:
 * of 100,000 endpoints they would be a gigabyte. */
static void take_page(struct gtm_json **all, struct gtm_json *page)
{
    if (*all == NULL) {
        *all = ctl_envelope("VoteList", page);
        gtm_json_add(*all, "vantages", gtm_json_copy(gtm_json_get(page, "vantages")));
        gtm_json_add_array(*all, "items");
    }
    struct gtm_json *items = gtm_json_get(page, "items");
    for (struct gtm_json *item = gtm_json_first(items); item != NULL; item = gtm_json_next(item))
        gtm_json_without(item, "history");
    ctl_add_page(all, page);
}

static int get_all(struct ctl *ctl, struct gtm_json **ret_all)
{
    bool omits = false;
    int rc = ctl_node_takes(ctl, "/api/v1/health/votes", "without", &omits);
    for (int64_t after = 0, before = -1; rc == CTL_OK && after > before;) {
        struct gtm_json *page = NULL;
        char *path = ctl_query_number(ctl_path("/api/v1/health/votes?limit=1000"), "after", after);
        path = ctl_query(path, "without", omits ? "history" : NULL);
        rc = ctl_get(ctl, ctl_query(path, "pool", ctl->pool), &page);
        if (rc == CTL_OK)
            take_page(ret_all, page);
        before = after;
        after = gtm_json_i64(page, "next", -1);
        gtm_json_free(page);
    }
    return rc;
}

int ctl_health_votes(struct ctl *ctl)
{
    struct ctl_column columns[VANTAGES_SHOWN + 8] = {
        {"POOL", "pool", CTL_COL_TEXT, false, false},
        {"ENDPOINT", "endpoint", CTL_COL_TEXT, false, false},
        {"HEALTH", "health", CTL_COL_WORD, false, false},
        {"ADMIN", "effective_admin", CTL_COL_WORD, false, false},
        {"SINCE", "since", CTL_COL_AGE, false, true}};
    char keys[VANTAGES_SHOWN][32];
    size_t count = 5;
    struct gtm_json *all = NULL;
    int rc = get_all(ctl, &all);
    const struct gtm_json *vantage = gtm_json_first(gtm_json_get(all, "vantages"));

    for (size_t v = 0; vantage != NULL && v < VANTAGES_SHOWN; v++) {
        const char *region = gtm_json_str(vantage, "region", "?");
        snprintf(keys[v], sizeof(keys[v]), "/votes/%zu/vote", v);
        columns[count++] = (struct ctl_column){region, keys[v], CTL_COL_WORD, false, false};
        vantage = gtm_json_next(vantage);
    }
    columns[count++] = (struct ctl_column){"HEALTH", "verdict", CTL_COL_LINE, false, false};
    columns[count++] = (struct ctl_column){"WHY", "why", CTL_COL_NOTE, true, false};
    if (rc == CTL_OK)
        rc = ctl_show(ctl, all, columns);
    gtm_json_free(all);
    return rc;
}
