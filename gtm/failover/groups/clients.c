/* SPDX-License-Identifier: Apache-2.0
 *
 * Which clients came back after a move, and whether the members can take more.
 */
#include "replication/store/clients.h"
#include "gtm/failover/groups/problems_int.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/clients/sessions.h"

#include <string.h>

#define AWAITED_MS  5000 /* gtmctl waits so long after the end of the move */
#define PARENTS_MAX 3    /* a region's move, its runbook, and that one's drill */
#define GRACE_MS    30000

static bool find_move(struct gtm_store *store, const char *group, const struct gtm_operation *op,
                      struct repl_clients *ret)
{
    for (int slot = 1; slot <= REPL_MOVES_KEPT; slot++)
        if (repl_clients_get(store, group, op->to, slot, ret) &&
            strcmp(ret->operation, op->id) == 0)
            return true;
    return false;
}

struct gtm_json *gtm_groups_clients_json(const struct gtm_groups *groups,
                                         const struct gtm_operation *op)
{
    struct repl_clients move;
    if (!groups || op->state != GTM_OPERATION_DONE ||
        strncmp(op->subject, REPL_PREFIX, strlen(REPL_PREFIX)) != 0)
        return NULL;
    const char *group = op->subject + strlen(REPL_PREFIX);
    bool recent = gtm_wall_ms(groups->opts.common) - op->ended_ms < AWAITED_MS;
    if (!find_move(groups->opts.store, group, op, &move)) {
        /* The new primary's agent is about to write it. */
        if (!recent || !repl_clients_get(groups->opts.store, group, op->from, 0, &move))
            return NULL;
        for (unsigned i = 0; i < move.count; i++)
            move.list[i].arrived_ms = 0;
    }
    struct gtm_json *item = gtm_json_object(), *list = gtm_json_add_array(item, "items");
    gtm_json_add_bool(item, "partial", move.partial);
    gtm_json_add_bool(item, "awaited",
                      recent &&
                          (repl_clients_missing(&move, REPL_CLIENT_ACTIVE) ||
                           repl_clients_missing(&move, REPL_CLIENT_POOLED)) &&
                          strcmp(op->kind, repl_switchover.kind) == 0);
    for (const struct repl_client *c = move.list; c < move.list + move.count; c++) {
        if (c->use == REPL_CLIENT_GONE)
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "role", c->id.role);
        gtm_json_add_str(one, "address", c->id.address);
        gtm_json_add_text(one, "application", c->id.application);
        gtm_json_add_i64(one, "sessions", c->sessions);
        gtm_json_add_str(one, "was", repl_client_use_names[c->use]);
        gtm_json_add_bool(one, "back", c->arrived_ms != 0);
        if (c->arrived_ms)
            gtm_json_add_num(
                one, "seconds",
                c->arrived_ms > op->began_ms ? (double)(c->arrived_ms - op->began_ms) / 1000 : 0);
        else
            gtm_json_add_null(one, "seconds");
    }
    return item;
}

static bool is_last_move(struct gtm_store *store, const struct repl_view *view,
                         const struct gtm_operation *op)
{
    struct gtm_json *own = repl_lineage_read(store, view->spec->name, view->own->epoch);
    struct gtm_operation part;
    char id[GTM_OPERATION_ID_BYTES];
    snprintf(id, sizeof(id), "%s", gtm_json_str(own, "operation", ""));
    gtm_json_free(own);
    for (int up = 0; up < PARENTS_MAX && id[0] && strcmp(id, op->id) != 0 &&
                     !gtm_journal_get(store, id, &part, NULL, NULL);
         up++)
        memcpy(id, part.parent, sizeof(id));
    return strcmp(id, op->id) == 0;
}

static uint32_t silent_members(const struct repl_view *view, const struct gtm__group *g,
                               uint64_t within_ms)
{
    uint32_t silent = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        if (!repl_fresh_report(view, m) ||
            (g->silent_ms[m] && view->now_ms - g->silent_ms[m] < within_ms))
            silent |= repl_bit(m);
    return silent;
}

/* Such an agent does not say for how long that has been so. It may only be restarting its proxy. */
static bool is_old_and_stopped(const struct repl_view *view, const struct repl_pooler_report *proxy)
{
    return proxy->pooling[0] && proxy->level < GTM_LEVEL && !proxy->member[0] &&
           !repl_pooler_is_silent(view, proxy);
}

void gtm_groups__note_proxies(struct gtm__group *g, const struct repl_view *view)
{
    bool stopped = false;
    for (int m = 0; view->poolers_count && m < view->spec->members_count; m++)
        if (!repl_fresh_report(view, m))
            g->silent_ms[m] = view->now_ms;
    for (size_t i = 0; i < view->poolers_count; i++)
        stopped |= is_old_and_stopped(view, &view->poolers[i]);
    g->stopped_ms = !stopped ? 0 : g->stopped_ms ? g->stopped_ms : view->now_ms;
}

void gtm_groups_add_proxies(const struct gtm_groups *groups, const struct gtm_operation *op,
                            struct gtm_json *item)
{
    struct gtm_json *list = NULL;
    const char *name, *why;
    void *g;
    for (size_t it = 0;
         groups && op->state == GTM_OPERATION_DONE && gtm_map_next(groups->all, &it, &name, &g);) {
        struct repl_group group;
        const struct repl_view *view = &group.view;
        if (repl_table_get(groups->table, name, &group, NULL) || !view->poolers_count ||
            !is_last_move(groups->opts.store, view, op))
            continue;
        for (const struct repl_pooler_report *p = view->poolers;
             p < view->poolers + view->poolers_count; p++) {
            if (!p->pooling[0])
                continue;
            enum repl_proxy_writes result =
                repl_proxy_writes(view, p, silent_members(view, g, 0), &why);
            if (result == REPL_PROXY_TESTING && view->wall_ms - op->ended_ms > GRACE_MS)
                result = REPL_PROXY_BLOCKED;
            list = list ? list : gtm_json_add_array(item, "proxies");
            struct gtm_json *one = gtm_json_append_object(list);
            gtm_json_add_str(one, "group", name);
            gtm_json_add_str(one, "name", p->name);
            gtm_json_add_str(one, "result", repl_proxy_writes_names[result]);
            gtm_json_add_str(one, "why", why);
        }
    }
}

/* When a region returns, its proxies get some time to be heard again. */
const char *gtm_groups__why_proxy_blocks(const struct check *c,
                                         const struct repl_pooler_report *proxy)
{
    const char *why = NULL;
    uint64_t stopped_ms = c->group->stopped_ms;
    if (is_old_and_stopped(c->view, proxy) &&
        (!stopped_ms || proxy->heard_ms < stopped_ms + REPL_BLOCKED_MS))
        return NULL;
    return proxy->pooling[0] && c->waited && c->view->own->epoch &&
                   c->view->own->state == REPL_ACTIVE &&
                   repl_proxy_writes(c->view, proxy, silent_members(c->view, c->group, GRACE_MS),
                                     &why) == REPL_PROXY_BLOCKED
               ? why
               : NULL;
}

/* After a failover, the clients may have been lost with the primary. */
static void check_clients_back(struct check *c)
{
    const struct repl_view *view = c->view;
    struct gtm_store *store = c->groups->opts.store;
    const char *primary = repl_member_name(view->spec, view->own->member);
    int64_t since_ms = view->wall_ms - view->own->since_ms;
    struct repl_clients move;
    struct gtm_operation op;
    if (since_ms < GRACE_MS || since_ms >= REPL_AFTER_MOVE_MS ||
        !repl_clients_get(store, c->name, primary, view->own->epoch, &move) ||
        move.epoch != view->own->epoch)
        return;
    enum repl_client_use use = REPL_CLIENT_ACTIVE;
    while (use > REPL_CLIENT_POOLED && !repl_clients_missing(&move, use))
        use--;
    unsigned count = repl_clients_missing(&move, use);
    if (!count || gtm_journal_get(store, move.operation, &op, NULL, NULL) ||
        op.state != GTM_OPERATION_DONE || strcmp(op.kind, repl_switchover.kind) != 0)
        return;
    const struct repl_client *first = move.list;
    while (first->use != use || first->arrived_ms)
        first++;
    const char *fix =
        hint(c,
             "check the connection strings of the clients that this lists, or restart them: gtmctl "
             "operation show %s",
             op.id);
    bool sure = use == REPL_CLIENT_ACTIVE && !move.partial;
    select_subject(c, NULL);
    c->since_ms = move.moved_ms;
    add_problem(c, sure ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE, "ClientsNotBack", fix,
                "%u %s client%s not been seen on %s since the switchover%s role %s from %s%s%s",
                count, repl_client_use_names[use], count == 1 ? " has" : "s have", primary,
                count == 1 ? ":" : ", such as", first->id.role, first->id.address,
                first->id.application[0] ? ", application " : "", first->id.application);
}

/* Pools keep connections to standbys too, whose limit nobody would check before a move. */
static void check_connections(struct check *c, int m)
{
    const char *name = c->view->spec->members[m].name;
    struct repl_clients clients;
    if (!repl_fresh_report(c->view, m) ||
        !repl_clients_get(c->groups->opts.store, c->name, name, 0, &clients) ||
        !clients.max_connections ||
        clients.sessions < clients.max_connections - clients.max_connections / 10)
        return;
    select_subject(c, name);
    add_problem(c, GTM_PROBLEM_WARNING, "ConnectionsNearLimit",
                "make the pools smaller, or raise the limit on all members, the standbys first",
                "about %u of its %u connections are in use", clients.sessions,
                clients.max_connections);
}

void gtm_groups__check_clients(struct check *c)
{
    check_clients_back(c);
    for (int m = 0; c->view->poolers_count && m < c->view->spec->members_count; m++)
        check_connections(c, m);
}
