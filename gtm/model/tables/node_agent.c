/* SPDX-License-Identifier: Apache-2.0
 *
 * The section `agent` of the node file. Its checks only warn: such files were accepted when the
 * section did nothing. See node.h.
 */
#include "gtm/model/tables/node_tables.h"

#include <string.h>

#define MEMBER_TEXT(name, f, text_form, about)                          \
    {                                                                   \
        .key = #name, .doc = (about), .type = GTM_T_FORM, .flags = (f), \
        GTM_AT(struct gtm_node_member, name), .form = &(text_form)      \
    }

static const struct gtm_field member_fields[] = {
    MEMBER_TEXT(group, GTM_F_REQUIRED, gtm_form_name, "the group"),
    MEMBER_TEXT(member, GTM_F_REQUIRED, gtm_form_name, "which of its members runs on this host"),
    MEMBER_TEXT(data, 0, gtm_form_path, "the database's data folder"),
    TEXT("service", 0, 256,
         "the database's systemd unit, if other programs of its owner run in it: its guard then "
         "kills all of them",
         GTM_AT(struct gtm_node_member, service)),
    MEMBER_TEXT(guard, 0, gtm_form_path,
                "the socket of its guard; default: /run/gtm-guard/MEMBER/socket"),
};
static const struct gtm_table member_table = {.title = "member",
                                              GTM_FIELDS(member_fields),
                                              .pos_offset = offsetof(struct gtm_node_member, pos)};
static const struct gtm_field member_item = OBJECT_ITEM(member_table);
static const struct gtm_field agent_fields[] = {
    {.key = "members",
     .doc = "the databases of this host",
     .type = GTM_T_LIST,
     .flags = GTM_F_REQUIRED,
     GTM_LIST_AT(struct gtm_node, members, members_count),
     .item = &member_item,
     .min = 1,
     .max = GTM_NODE_MEMBERS_MAX},
};
const struct gtm_table gtm_node_agent_table = {.title = "agent", GTM_FIELDS(agent_fields)};

bool gtm_node_is_agent(const struct gtm_node *node)
{
    return node->roles == GTM_ROLE_AGENT && node->has_etcd;
}

const char *gtm_node_agent_off(const struct gtm_node *node)
{
    if (!node->members_count || gtm_node_is_agent(node))
        return NULL;
    return node->has_etcd ? "an agent is a process of its own, with no other role"
                          : "an agent needs etcd, and this node is standalone";
}

static bool same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

bool gtm_node_member_twice(const struct gtm_node *node, const struct gtm_node_member *member)
{
    for (const struct gtm_node_member *m = node->members; m < member; m++)
        if (same(m->data, member->data) ||
            (same(m->group, member->group) && same(m->member, member->member)))
            return true;
    return false;
}

void gtm_node_check_agent(struct gtm_parse *p, const struct gtm_yaml_node *root,
                          const struct gtm_node *node)
{
    const struct gtm_yaml_node *section = gtm_yaml_get(root, "agent");
    const char *off = gtm_node_agent_off(node);
    if (!section && node->roles & GTM_ROLE_AGENT)
        gtm_parse_error_at(p, gtm_node_place(root, "roles", NULL),
                           "the role agent needs the section 'agent'");
    if (section && off)
        gtm_diags_add(p->diags, GTM_SEV_NOTE, p->file, section->key_line, section->key_col,
                      "'agent' is off: %s", off);
    if (!section || !gtm_node_is_agent(node))
        return;
    if (!node->secret_key)
        gtm_parse_warn_at(p, gtm_node_place(root, "agent", NULL),
                          "an agent needs 'secret_key' for the password of replication");
    for (size_t i = 0; i < node->members_count; i++) {
        const struct gtm_node_member *m = &node->members[i];
        if (!m->data)
            gtm_parse_warn_at(p, m->pos, "without 'data' nothing is done for this member");
        else if (gtm_node_member_twice(node, m))
            gtm_parse_warn_at(p, m->pos,
                              "this member or its folder is named twice; only the first counts");
    }
}
