/* SPDX-License-Identifier: Apache-2.0
 *
 * See elsewhere.h.
 */
#include "gtm/ctl/elsewhere.h"

#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

static void add(struct ctl_elsewhere *nodes, const char *server, const char *name)
{
    struct ctl_node *node = &nodes->list[nodes->count++];

    snprintf(node->server, sizeof(node->server), "%s", server != NULL ? server : "");
    snprintf(node->name, sizeof(node->name), "%s", name != NULL ? name : "");
}

/* With the socket there is no certificate for anybody else; --node means that one, and no other. */
bool ctl_elsewhere_init(struct ctl_elsewhere *nodes, const struct ctl *ctl)
{
    nodes->count = 0;
    add(nodes, ctl->server, ctl->node);
    return ctl->server != NULL && (ctl->node == NULL || ctl->contexts != NULL);
}

void ctl_elsewhere_learn(struct ctl_elsewhere *nodes, const struct gtm_json *overview)
{
    const struct gtm_json *one = gtm_json_first(gtm_json_pointer(overview, "/item/elsewhere"));

    if (one == NULL) /* a node that has just started knows nobody: those that were known stay */
        return;
    for (nodes->count = 1; one != NULL && nodes->count < CTL_ELSEWHERE_MAX;
         one = gtm_json_next(one)) {
        const char *api = gtm_json_str(one, "api", ""), *name = gtm_json_str(one, "name", "");
        if (name[0] != 0 && strlen(name) <= GTM_NAME_MAX && strlen(api) < CTL_SERVER_BYTES &&
            gtm_host_port_ok(api))
            add(nodes, api, name);
    }
}
