/* SPDX-License-Identifier: Apache-2.0
 *
 * Where clients find a group, and how its hosts are tuned. See groups.h and deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/clients/proxy.h"

static struct gtm_json *add_host(struct gtm_json *hosts, const char *name, const char *congestion)
{
    struct gtm_json *one = gtm_json_append_object(hosts);
    gtm_json_add_str(one, "name", name);
    gtm_json_add_text(one, "congestion_control", congestion);
    return one;
}

void gtm_api_add_hosts(struct gtm_json *item, const struct gtm_intent *intent,
                       const struct repl_view *view)
{
    int group = gtm_intent_group(intent, view->spec->name);
    gtm_json_add_str(item, "writer_name", group < 0 ? NULL : intent->groups[group].writer_name);
    struct gtm_json *hosts = gtm_json_add_array(item, "hosts");
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_member *member = &view->spec->members[m];
        const struct repl_report *report = repl_fresh_report(view, m);
        if (repl_never_leads(member))
            continue;
        struct gtm_json *one =
            add_host(hosts, member->name, report ? report->risks.congestion : NULL);
        gtm_json_add_str(one, "address", repl_client_address(member));
        gtm_json_add_str(one, "replication_host", member->host);
        gtm_json_add_i64(one, "port", member->port);
        if (view->spec->driver == REPL_POSTGRESQL)
            gtm_json_add_str(one, "untuned",
                             report && report->flaws.parity.known ? report->flaws.parity.untuned
                                                                  : NULL);
    }
    for (size_t i = 0; i < view->poolers_count; i++)
        if (view->poolers[i].risks.surveyed)
            add_host(hosts, view->poolers[i].name, view->poolers[i].risks.congestion);
}
