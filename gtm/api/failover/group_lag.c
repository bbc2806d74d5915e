/* SPDX-License-Identifier: Apache-2.0
 *
 * /groups/{group}/lag: how far behind each member was in the last hour. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"

static void add_member(struct gtm_json *members, const struct gtm_api_parts *d, const char *group,
                       const char *name, uint64_t now_ms)
{
    static const struct gtm_lags none;
    int64_t lag_ms[GTM_LAGS_STEPS];
    gtm_lags_read(d->groups ? gtm_groups_lags(d->groups) : &none, group, name, now_ms, lag_ms);
    struct gtm_json *one = gtm_json_append_object(members);
    gtm_json_add_str(one, "name", name);
    struct gtm_json *list = gtm_json_add_array(one, "lag_seconds");
    for (size_t i = 0; i < GTM_LAGS_STEPS; i++) {
        if (lag_ms[i] == GTM_LAGS_UNKNOWN)
            gtm_json_append_str(list, NULL);
        else
            gtm_json_append_num(list, (double)lag_ms[i] / 1000);
    }
}

void gtm_api_get_group_lag(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "group");
    if (!gtm_api_has_group(req, name))
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    uint64_t now_ms = gtm_mono_ms(d->clock);
    struct repl_group stored;
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_i64(item, "step_seconds", GTM_LAGS_STEP_MS / 1000);
    gtm_json_add_time(item, "until",
                      gtm_wall_ms(d->clock) +
                          (int64_t)(GTM_LAGS_STEP_MS - now_ms % GTM_LAGS_STEP_MS));
    struct gtm_json *members = gtm_json_add_array(item, "members");
    int wanted = gtm_intent_group(d->now->intent, name);
    if (d->groups && repl_table_get(gtm_groups_table(d->groups), name, &stored, NULL) == GTM_OK) {
        for (int m = 0; m < stored.view.spec->members_count; m++)
            add_member(members, d, name, stored.view.spec->members[m].name, now_ms);
    } else if (wanted >= 0) {
        const struct gtm_group *group = &d->now->intent->groups[wanted];
        for (size_t m = 0; m < group->members_count; m++)
            add_member(members, d, name, group->members[m].name, now_ms);
    }
    gtm_api_item(req, 200, "GroupLag", item);
}
