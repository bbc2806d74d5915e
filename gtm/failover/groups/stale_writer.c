/* SPDX-License-Identifier: Apache-2.0
 *
 * See stale_writer.h.
 */
#include "gtm/failover/groups/stale_writer.h"

#include "gtm/base/log.h"
#include "gtm/base/paths.h"
#include "gtm/cluster/cluster.h"
#include "gtm/failover/groups/groups_int.h"

#include <errno.h>
#include <string.h>

#define WRITERS_MAX 100u /* a reply to a peer may have 64 KiB in all */
#define PROBE_MS    2000u
#define UNKNOWN     "has no known writer: this node lacks etcd, and "

const char *gtm_writer_why_stale(const struct repl_view *view, const struct gtm_member_reach *reach)
{
    uint32_t primary = repl_bit(view->own->named);
    uint32_t lost = (reach->refused | reach->silent) & reach->reached;
    bool sees_other_regions = reach->open & ~reach->local;
    /* A firewall refuses connections too, but then usually to several members. */
    uint32_t always_refused = reach->refused & ~reach->reached;
    bool firewall = (int)repl_count(reach->refused) == view->spec->members_count ||
                    (primary & reach->blocked) ||
                    ((primary & always_refused) && always_refused != primary);
    bool believable = primary & reach->local ? !firewall : sees_other_regions && (primary & lost);
    if ((primary & reach->refused) && believable)
        return UNKNOWN "the last primary refuses connections";
    /* What this node cannot reach says nothing about a primary in another region. */
    if (!(primary & reach->local))
        return NULL;
    if ((primary & lost) && reach->open)
        return UNKNOWN "the last primary does not answer";
    /* Such a primary may keep its port open: its agent hangs, or only takes its role away. */
    if ((primary & reach->open) && repl_lacks_standbys(view, lost))
        return UNKNOWN "the standbys that the last primary needs are unreachable";
    return NULL;
}

/* With etcd, this only reads the results of the probes in risks.c. */
static void probe_members(const struct gtm_groups *groups, const struct repl_view *view,
                          struct gtm_member_reach *reach)
{
    *reach = (struct gtm_member_reach){.reached = reach->reached, .blocked = reach->blocked};
    for (int m = 0; m < view->spec->members_count; m++) {
        char url[REPL_URL_BYTES];
        uint32_t bit = repl_bit(m);
        repl_path_check_ms(view, m, true, url);
        gtm_paths_want(groups->isolated_paths, url, PROBE_MS);
        const struct gtm_path *path =
            gtm_paths_get(view->linked_ms ? groups->paths : groups->isolated_paths, url);
        if (strcmp(view->spec->members[m].region, groups->opts.now->node->region) == 0)
            reach->local |= bit;
        if (path->works)
            reach->open |= bit;
        else if (view->linked_ms && path->broken)
            reach->blocked |= bit;
        else if (strcmp(path->why, strerror(ECONNREFUSED)) == 0)
            reach->refused |= bit;
        else if (path->failures > 1)
            reach->silent |= bit;
    }
    reach->blocked &= ~reach->open;
    reach->reached = (reach->reached | reach->open) & ~reach->blocked;
}

struct comparison {
    const struct repl_view *view;
    struct gtm__group *group;
};

static void compare_with_peer(void *arg, const struct gtm_peer *peer)
{
    const struct comparison *c = arg;
    const struct gtm_json *writer = gtm_json_get(peer->writers, c->view->spec->name);
    int64_t epoch = gtm_json_i64(writer, "epoch", 0);
    if (!peer->up || epoch < c->view->own->epoch || epoch <= c->group->peer_epoch)
        return;
    c->group->peer_epoch = epoch;
    c->group->names_stale = true;
    c->group->replaced =
        repl_member_find(c->view->spec, gtm_json_str(writer, "member", "")) != c->view->own->named;
}

static void check_writer(struct gtm_groups *groups, const struct repl_view *view,
                         struct gtm__group *g)
{
    const char *why = NULL;
    probe_members(groups, view, &g->reach);
    if (view->linked_ms) {
        g->peer_epoch = 0;
        g->replaced = false;
    } else if (groups->isolated_s > 2) { /* so that the first probes have ended */
        gtm_peers_each(groups->opts.peers ? *groups->opts.peers : NULL, compare_with_peer,
                       &(struct comparison){view, g});
        why = g->replaced ? UNKNOWN "another node names a newer primary"
                          : gtm_writer_why_stale(view, &g->reach);
    }
    if (why == g->withdrawn)
        return;
    gtm_log(why ? GTM_LOG_WARN : GTM_LOG_INFO, "groups",
            why ? "the writer's name gets SERVFAIL, so that resolvers ask another node"
                : "the writer's name is answered again",
            gtm_kv_str("group", view->spec->name), gtm_kv_str("why", why ? why : ""));
    g->withdrawn = why;
    g->names_stale = true;
}

void gtm_groups__check_writers(struct gtm_groups *groups)
{
    struct repl_group group;
    const char *name;
    void *g;
    groups->isolated_s = gtm_store_etcd_linked_ms(groups->opts.store) ? 0 : groups->isolated_s + 1;
    if (!groups->isolated_s) {
        gtm_paths_free(groups->isolated_paths);
        groups->isolated_paths = NULL;
    } else if (!groups->isolated_paths && groups->stored) {
        groups->isolated_paths = gtm_paths_new(groups->opts.loop, groups->opts.clock, NULL);
    }
    for (size_t it = 0; gtm_map_next(groups->all, &it, &name, &g);)
        if (repl_table_get(groups->table, name, &group, NULL) == GTM_OK)
            check_writer(groups, &group.view, g);
    gtm_paths_round(groups->isolated_paths);
}

static void note_isolated(void *any, const struct gtm_peer *peer)
{
    *(bool *)any |= peer->up && (!peer->listed || strcmp(peer->mode, "isolated") == 0);
}

void gtm_groups_tell_writers(const struct gtm_groups *groups, struct gtm_json *item)
{
    struct repl_group group;
    const char *name;
    bool needed = false;
    if (groups && groups->opts.peers && gtm_store_etcd_linked_ms(groups->opts.store))
        gtm_peers_each(*groups->opts.peers, note_isolated, &needed);
    struct gtm_json *writers = needed ? gtm_json_add_object(item, "writers") : NULL;
    for (size_t it = 0; writers && gtm_map_next(groups->all, &it, &name, NULL);) {
        if (repl_table_get(groups->table, name, &group, NULL) != GTM_OK ||
            group.view.own->state != REPL_ACTIVE || group.view.own->named < 0)
            continue;
        if (gtm_json_count(writers) == WRITERS_MAX)
            return;
        struct gtm_json *one = gtm_json_add_object(writers, name);
        gtm_json_add_i64(one, "epoch", group.view.own->epoch);
        gtm_json_add_str(one, "member", group.view.spec->members[group.view.own->named].name);
    }
}
