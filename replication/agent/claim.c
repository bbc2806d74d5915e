/* SPDX-License-Identifier: Apache-2.0
 *
 * Decides whether this agent may act for a member. With two agents, one could report a seal while
 * the other's database still acknowledges writes. So a member belongs to the agent whose report is
 * in etcd. Silence alone does not free it, since that agent may only be cut off. An operator must
 * also give a sign: the same node name on another host, or another name on the same host.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/fs.h"
#include "gtm/base/mem.h"
#include "gtm/base/sha.h"

#include <string.h>
#include <unistd.h>

#define MACHINE_ID_BYTES_MAX 64

/* The id uses nothing that is stored in data_dir, which may be lost, or copied with the node
 * file. */
void agent__host_id(const char *data_dir, char out[REPL_HOST_ID_BYTES])
{
    char name[REPL_HOST_BYTES] = "", both[REPL_TEXT_BYTES], hash[GTM_SHA256_HEX_BYTES] = "";
    char *id = NULL;
    if (gtm_fs_read("/etc/machine-id", MACHINE_ID_BYTES_MAX, &id, NULL, NULL) != GTM_OK)
        id = NULL; /* containers have none */
    gethostname(name, sizeof(name) - 1);
    agent__fmt(both, "%s %s ", id ? id : "", name);
    gtm_free(id);
    memset(out, 0, REPL_HOST_ID_BYTES);
    if (gtm_sha256_hex2(both, strlen(both), data_dir, strlen(data_dir), hash))
        memcpy(out, hash, REPL_HOST_ID_BYTES - 1);
}

static bool has_same_name(const struct repl_agent *agent, const struct repl_report *report)
{
    return strncmp(report->node, agent->opts.node->name, sizeof(report->node) - 1) == 0;
}

bool agent__is_own_report(const struct repl_agent *agent, const struct repl_report *report)
{
    return report && has_same_name(agent, report) && strcmp(report->host, agent->host) == 0;
}

static bool has_other_agent(struct agent__member *m, const struct repl_view *view, int me,
                            char why[REPL_TEXT_BYTES])
{
    const struct repl_report *report = view->reports[me];
    if (!report || agent__is_own_report(m->agent, report)) {
        m->has_rival = false;
        return false;
    }
    m->has_rival = m->has_rival || view->heard_ms[me] || view->too_old_ms[me];
    bool succeeds = has_same_name(m->agent, report) || strcmp(report->host, m->agent->host) == 0;
    if (m->has_rival)
        agent__fmt(why,
                   "another agent, on node %s, has this member, so this one does nothing: correct "
                   "`member`, or stop that one and its database; then restart this one",
                   report->node);
    else if (!succeeds && view->own->epoch)
        agent__fmt(why,
                   "another agent, on node %s, had this member last, so this one does nothing: "
                   "correct `member`; or, if that host is gone for good, give this node its name",
                   report->node);
    else if (!view->linked_ms || view->now_ms - view->linked_ms <= REPL_FRESH_MS)
        agent__fmt(why, "it listens whether the last agent of this member, on node %s, still runs",
                   report->node);
    else
        return false;
    return true;
}

int agent__admit(struct agent__member *m, struct repl_group *ret, char why[REPL_TEXT_BYTES])
{
    const struct gtm_node *node = m->agent->opts.node;
    struct gtm_error err = {0};
    char names[REPL_SET_BYTES];
    int rc = repl_table_get(m->agent->table, m->config->group, ret, &err);
    rc = m->must_release ? GTM_ENOTFOUND : rc;
    if (rc != GTM_ENOTFOUND || !(ret->view.linked_ms || m->must_release))
        m->gone_ms = 0;
    else if (!m->gone_ms)
        m->gone_ms = agent__now_ms(m);
    m->released = m->released && rc == GTM_ENOTFOUND;
    if (rc == GTM_ENOTFOUND && !m->must_release)
        rc = repl_table_get_trial(m->agent->table, m->config->group, ret, &err);
    const struct repl_spec *spec = ret->view.spec;
    int me = rc == GTM_OK ? repl_member_find(spec, m->config->member) : REPL_NOBODY;
    if (gtm_node_member_twice(node, m->config))
        agent__fmt(
            why, "this member or its folder is named twice, and only the first counts: correct %s",
            node->path);
    else if (rc == GTM_ENOTFOUND && !ret->view.linked_ms)
        agent__fmt(why, "%s", ""); /* the store logs that etcd is unreachable */
    else if (rc == GTM_ENOTFOUND)
        agent__fmt(why,
                   "gtm runs no such database cluster: adopt or apply a cluster file that has it "
                   "(gtmctl replication list shows what it waits for), or correct `group` in %s",
                   node->path);
    else if (rc != GTM_OK)
        agent__fmt(why,
                   "nothing is done while the database cluster's records cannot be read (see "
                   "gtmctl problems): %s",
                   err.text);
    else if (me < 0)
        agent__fmt(
            why,
            "the database cluster has no such member, only %s: add it to the cluster file, or "
            "correct `member` in %s",
            repl_set_text(spec, UINT32_MAX >> (REPL_MEMBERS_MAX - spec->members_count), names),
            node->path);
    else if (strcmp(spec->members[me].region, node->region) != 0)
        agent__fmt(why,
                   "the member is in region %s and this node in %s, so it does nothing: correct "
                   "`member` or `region` in %s",
                   spec->members[me].region, node->region, node->path);
    else if (!has_other_agent(m, &ret->view, me, why))
        return me;
    return REPL_NOBODY;
}
