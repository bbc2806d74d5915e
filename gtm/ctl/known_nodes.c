/* SPDX-License-Identifier: Apache-2.0
 *
 * See known_nodes.h.
 */
#include "gtm/ctl/known_nodes.h"

#include "gtm/ctl/reply.h"
#include "gtm/model/schema/schema_forms.h"

#include <stdio.h>
#include <string.h>

size_t ctl_elsewhere_find(const struct ctl_elsewhere *nodes, const char *server)
{
    size_t at = 0;

    while (at < nodes->count && strcmp(nodes->list[at].server, server) != 0)
        at++;
    return at;
}

void ctl_elsewhere_add(struct ctl_elsewhere *nodes, const char *server, const char *name)
{
    if (nodes->count == CTL_ELSEWHERE_MAX || ctl_elsewhere_find(nodes, server) < nodes->count)
        return;
    struct ctl_node *node = &nodes->list[nodes->count++];
    node->left = false;
    snprintf(node->server, sizeof(node->server), "%s", server);
    snprintf(node->name, sizeof(node->name), "%s", name != NULL ? name : "");
}

static void add_all(struct ctl_elsewhere *nodes, const struct gtm_json *list)
{
    EACH_ITEM(one, list) {
        const char *api = ctl_text(one, "api"), *name = ctl_text(one, "name");
        if (name[0] != 0 && strlen(name) <= GTM_NAME_MAX && strlen(api) < CTL_SERVER_BYTES &&
            gtm_host_port_ok(api))
            ctl_elsewhere_add(nodes, api, name);
    }
}

/* The user's servers stay in the list, since they identify the saved file of learnt nodes. */
static void mark_left(struct ctl_elsewhere *nodes, const struct gtm_json *list)
{
    size_t kept = 0;

    for (size_t i = 0; i < nodes->count; i++) {
        nodes->list[i].left = false;
        for (const struct gtm_json *one = gtm_json_first(list); gtm_json_as_str(one) != NULL;
             one = gtm_json_next(one))
            nodes->list[i].left |= strcmp(gtm_json_as_str(one), nodes->list[i].server) == 0;
        if (i < nodes->given || !nodes->list[i].left)
            nodes->list[kept++] = nodes->list[i];
    }
    nodes->count = kept;
}

void ctl_elsewhere_learn(struct ctl_elsewhere *nodes, const struct gtm_json *overview,
                         const struct ctl_node *from)
{
    const struct gtm_json *list = gtm_json_pointer(overview, "/item/elsewhere");
    bool clustered = gtm_json_type(gtm_json_pointer(overview, "/item/etcd")) == GTM_JSON_OBJECT;

    /* A node that has just started knows nobody: those that were known stay. */
    if (list == NULL || (clustered && gtm_json_count(list) == 0))
        return;
    const struct ctl_elsewhere old = *nodes;
    nodes->count = nodes->given;
    ctl_elsewhere_add(nodes, from->server, from->name);
    add_all(nodes, list);
    /* A node that is away today may be the only one left tomorrow. */
    for (size_t i = old.given; clustered && i < old.count; i++)
        ctl_elsewhere_add(nodes, old.list[i].server, old.list[i].name);
    mark_left(nodes, gtm_json_pointer(overview, "/item/former_servers"));
}

char *ctl_elsewhere_print(const struct ctl_elsewhere *nodes)
{
    struct gtm_json *root = gtm_json_object();

    gtm_json_add_str(root, "server", nodes->list[0].server);
    struct gtm_json *list = gtm_json_add_array(root, "nodes");
    for (size_t i = nodes->given; i < nodes->count; i++) {
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "name", nodes->list[i].name);
        gtm_json_add_str(one, "api", nodes->list[i].server);
    }
    struct gtm_json *left = NULL;
    for (size_t i = 0; i < nodes->given; i++)
        if (nodes->list[i].left)
            gtm_json_append_str(left = left != NULL ? left : gtm_json_add_array(root, "left"),
                                nodes->list[i].server);
    char *text = gtm_json_print(root, true);
    gtm_json_free(root);
    return text;
}

void ctl_elsewhere_read(struct ctl_elsewhere *nodes, const char *text)
{
    struct gtm_json *root = gtm_json_parse(text, strlen(text), NULL);

    if (ctl_elsewhere_find(nodes, ctl_text(root, "server")) < nodes->given) {
        add_all(nodes, gtm_json_get(root, "nodes"));
        mark_left(nodes, gtm_json_get(root, "left"));
    }
    gtm_json_free(root);
}
