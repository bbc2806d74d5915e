/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node does when the cluster's hosts change: it follows etcd's members, removes one on
 * request, and stays out once its own host is removed. See cluster.h and cluster_int.h.
 */
#include "gtm/base/log.h"
#include "gtm/cluster/cluster_int.h"
#include "gtm/model/tables/host_file.h"
#include "gtm/model/tables/node.h"

#include <string.h>

void gtm_cluster__members_changed(void *cluster)
{
    struct gtm_cluster *c = cluster;
    if (c->life == GTM_CLUSTER__OPEN || c->life == GTM_CLUSTER__STOPPED)
        return;
    /* These go by the numbers of the endpoints. */
    gtm_members_follow(&c->members);
    gtm_slow_members_forget(c->slow);
    memset(c->etcd_regions, 0, sizeof(c->etcd_regions));
    gtm_registry_poke(c->registry);
}

bool gtm_cluster__first_is_local(const struct gtm_cluster *c)
{
    const struct gtm_node_etcd *etcd = &c->opts.now->node->etcd;
    const char *url = c->members.members[0].url;
    return etcd->move_leader && url && strncmp(etcd->endpoints[0], url, strlen(url)) == 0;
}

bool gtm_cluster_has_name(const struct gtm_cluster *c)
{
    return c->registry && gtm_registry_name(c->registry) == GTM_NAME_OURS;
}

void gtm_cluster_hear_removal(struct gtm_cluster *c)
{
    c->told_of_removal = true;
}

/* A node that runs when its host is removed goes on answering for a moment, as a drained one. Then
 * it ends, since etcd would not close the connection that it still has. */
void gtm_cluster__check_removal(struct gtm_cluster *c)
{
    bool in_store = gtm_roster_is_removed(c->store, c->opts.now->node->name);
    if (!in_store && !(c->told_of_removal && c->away_since_ms)) {
        c->belonged |= !c->away_since_ms;
        return;
    }
    if (!c->removed_since_ms)
        c->removed_since_ms = gtm_mono_ms(c->opts.clock);
    if (in_store && c->belonged &&
        gtm_mono_ms(c->opts.clock) - c->removed_since_ms < GTM_CLUSTER_REMOVED_MS)
        return;
    gtm_log0(GTM_LOG_ERROR, "cluster",
             "this host has been removed from the cluster, so gtmd ends; to use the host again, "
             "see \"Start again\" in docs/reference/setup.md");
    c->opts.removed(c->opts.ctx);
}

static size_t endpoint_of(const struct gtm_cluster *c, const char *url)
{
    size_t i = 0;
    while (i < c->members.count && strcmp(c->members.members[i].url, url) != 0)
        i++;
    return i;
}

size_t gtm_cluster_etcd_seats(const struct gtm_cluster *c,
                              struct gtm_etcd_seat ret[GTM_MEMBERSHIP_MAX])
{
    const struct gtm_listed_member *list;
    size_t count = gtm_membership_list(c->membership, &list);
    for (size_t i = 0; i < count; i++) {
        size_t at = endpoint_of(c, list[i].url);
        ret[i] = (struct gtm_etcd_seat){.member = list[i]};
        if (at == c->members.count)
            continue;
        const struct gtm_etcd_member *member = &c->members.members[at];
        bool only = c->members.count == 1; /* it is not asked, so the link speaks for it */
        ret[i].asked = only || member->steady_ms;
        ret[i].healthy = only ? !c->away_since_ms : member->steady_ms && !member->failures;
        ret[i].leads = ret[i].healthy && (only || c->members.leader == list[i].id);
    }
    return count;
}

static void on_handed_over(void *arg, const struct etcdc_answer *answer)
{
    struct gtm_cluster *c = arg;
    if (answer->code == ETCDC_OK)
        c->members.leader = 0;
}

/* Without the handover, etcd would take no writes until it has elected another leader. */
const char *gtm_cluster_remove_etcd_member(struct gtm_cluster *c, uint64_t id)
{
    struct gtm_etcd_seat seats[GTM_MEMBERSHIP_MAX];
    const struct gtm_etcd_seat *leaving = NULL, *successor = NULL;
    for (size_t i = 0, count = gtm_cluster_etcd_seats(c, seats); i < count; i++)
        if (seats[i].member.id == id)
            leaving = &seats[i];
        else if (seats[i].healthy && !successor)
            successor = &seats[i];
    if (leaving && leaving->leads && successor)
        (void)!etcdc_move_leader(c->client, endpoint_of(c, leaving->member.url),
                                 successor->member.id, on_handed_over, c);
    else
        gtm_membership_remove(c->membership, id);
    return gtm_membership_error(c->membership);
}

void gtm_cluster_etcd_urls(const struct gtm_cluster *c, struct gtm_buf *out)
{
    const struct gtm_node *node = c->opts.now->node;
    struct gtm_json *file = gtm_host_file_read(node->path, node->name);
    const char *address = gtm_json_str(gtm_host_file_entry(file), "address", "");
    const char *local = gtm_json_str(gtm_host_file_entry(file), "local_address", NULL);
    for (size_t i = 0; i < c->members.count; i++) {
        const char *url = c->members.members[i].url, *at = local ? strstr(url, local) : NULL;
        gtm_buf_adds(out, i > 0 ? "," : "");
        if (at && strchr("/[", at[-1]) && strchr(":]", at[strlen(local)]))
            gtm_buf_addf(out, "%.*s%s%s", (int)(at - url), url, address, at + strlen(local));
        else
            gtm_buf_adds(out, url);
    }
    gtm_json_free(file);
}
