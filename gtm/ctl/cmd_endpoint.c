/* SPDX-License-Identifier: Apache-2.0
 *
 * gtmctl endpoint: list, show, and the operator's orders, also for a whole pool.
 */
#include "gtm/ctl/client.h"
#include "gtm/ctl/commands.h"
#include "gtm/ctl/order.h"
#include "gtm/ctl/say.h"
#include "gtm/ctl/show.h"

static const struct ctl_column resolved_columns[] = {
    {"POOL", "pool", CTL_COL_TEXT, false, false},
    {"ENDPOINT", "endpoint", CTL_COL_TEXT, false, false},
    {"ADDRESS", "address", CTL_COL_TEXT, false, false},
    {"STATE", "state", CTL_COL_WORD, false, false},
    {"ANSWERED", "answered", CTL_COL_TEXT, false, false},
    {"AGE", "since", CTL_COL_AGE, false, true},
    {"RESOLVED BY", "by", CTL_COL_TEXT, false, false},
    {0}};

/* Below the endpoints: the addresses that were looked up for them, and what went wrong with that.
 */
static void add_resolved(const struct ctl *ctl, struct gtm_buf *out,
                         const struct gtm_json *endpoints)
{
    struct gtm_json *rows = gtm_json_array();

    EACH_ITEM(e, endpoints) {
        const struct gtm_json *resolved = gtm_json_get(e, "resolved");
        const char *pool = gtm_json_str(e, "pool", "?"), *name = gtm_json_str(e, "name", "?");
        EACH_ITEM(one, gtm_json_get(resolved, "addresses")) {
            struct gtm_json *row = gtm_json_copy(one);
            gtm_json_add_str(row, "pool", pool);
            gtm_json_add_str(row, "endpoint", name);
            gtm_json_add_str(row, "by", gtm_json_str(resolved, "by", NULL));
            gtm_json_append(rows, row);
        }
        EACH_ITEM(one, gtm_json_get(resolved, "errors"))
            ctl_line(out, 2, "The last lookup for %s/%s reported: %s.", pool, name,
                     gtm_json_str(one, "error", "?"));
    }
    if (gtm_json_first(rows) != NULL) {
        gtm_buf_addc(out, '\n');
        ctl_table(ctl, out, rows, resolved_columns);
    }
    gtm_json_free(rows);
}

int ctl_fetch_endpoints(struct ctl *ctl, struct gtm_json **ret_root)
{
    if (ctl->argc > 0)
        return ctl_get(ctl, ctl_path("/api/v1/pools/%s/endpoints", ctl->argv[0]), ret_root);
    *ret_root = ctl_envelope("EndpointList", NULL);
    return ctl_all_endpoints(ctl, NULL, gtm_json_add_array(*ret_root, "items"));
}

void ctl_print_endpoints(const struct ctl *ctl, struct gtm_buf *out, const struct gtm_json *items)
{
    ctl_table(ctl, out, items, ctl_endpoint_columns);
    if (!ctl->no_headers) /* scripts read one table */
        add_resolved(ctl, out, items);
}

int ctl_fetch_endpoint(struct ctl *ctl, struct gtm_json **ret_root)
{
    char pool[CTL_NAME_BYTES];
    const char *endpoint = ctl_split(ctl->argv[0], pool);

    if (endpoint == NULL)
        return CTL_USAGE;
    return ctl_get(ctl, ctl_path("/api/v1/pools/%s/endpoints/%s", pool, endpoint), ret_root);
}

int ctl_endpoint_order(struct ctl *ctl)
{
    char pool[CTL_NAME_BYTES];
    const char *endpoint = ctl_split(ctl->argv[0], pool);

    return endpoint == NULL ? CTL_USAGE : ctl_order(ctl, pool, endpoint);
}

int ctl_resume_endpoint(struct ctl *ctl, struct gtm_json **ret_root)
{
    char pool[CTL_NAME_BYTES];
    const char *endpoint = ctl_split(ctl->argv[0], pool);

    if (endpoint == NULL)
        return CTL_USAGE;
    return ctl_post_change(ctl, ctl_path("/api/v1/pools/%s/endpoints/%s/resume", pool, endpoint),
                           gtm_json_object(), ctl->dry_run, ret_root);
}

int ctl_pool_order(struct ctl *ctl)
{
    if (strchr(ctl->argv[0], '/') == NULL)
        return ctl_order(ctl, ctl->argv[0], NULL);
    return ctl_fail(CTL_USAGE, "'%s' is not a pool; for one endpoint: gtmctl endpoint %s %s",
                    ctl->argv[0], ctl->command->verb, ctl->argv[0]);
}
