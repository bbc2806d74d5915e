/* SPDX-License-Identifier: Apache-2.0
 *
 * Which clients came back after a move, and whether the members can take more.
 */
#include "replication/store/clients.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/clients/sessions.h"

#include <stdio.h>
#include <string.h>

#define AWAITED_MS 5000 /* gtmctl waits so long after the end of the move */
#define GRACE_MS   30000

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
        gtm_json_add_str(one, "application", c->id.application[0] ? c->id.application : NULL);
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

/* After a failover, the clients may have been lost with the primary. */
static void check_clients_back(const struct gtm_groups *groups, const struct repl_view *view,
                               struct gtm_problem_list *list)
{
    const char *primary = repl_member_name(view->spec, view->own->member);
    int64_t since_ms = view->wall_ms - view->own->since_ms, revision;
    struct repl_clients move;
    struct gtm_operation op;
    char hint[REPL_TEXT_BYTES];
    if (since_ms < GRACE_MS || since_ms >= REPL_AFTER_MOVE_MS ||
        !repl_clients_get(groups->opts.store, view->spec->name, primary, view->own->epoch, &move) ||
        move.epoch != view->own->epoch)
        return;
    enum repl_client_use use = REPL_CLIENT_ACTIVE;
    while (use > REPL_CLIENT_POOLED && !repl_clients_missing(&move, use))
        use--;
    unsigned count = repl_clients_missing(&move, use);
    if (!count || gtm_journal_get(groups->opts.store, move.operation, &op, &revision, NULL) ||
        op.state != GTM_OPERATION_DONE || strcmp(op.kind, repl_switchover.kind) != 0)
        return;
    const struct repl_client *first = move.list;
    while (first->use != use || first->arrived_ms)
        first++;
    snprintf(hint, sizeof(hint),
             "check the connection strings of the clients that this lists, or restart them: gtmctl "
             "operation show %s",
             op.id);
    bool sure = use == REPL_CLIENT_ACTIVE && !move.partial;
    gtm_problem_add(list,
                    &(struct gtm_problem){sure ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                                          "ClientsNotBack", op.subject, hint, move.moved_ms},
                    "%u %s client%s not been seen on %s since the switchover%s role %s from %s%s%s",
                    count, repl_client_use_names[use], count == 1 ? " has" : "s have", primary,
                    count == 1 ? ":" : ", such as", first->id.role, first->id.address,
                    first->id.application[0] ? ", application " : "", first->id.application);
}

/* Pools keep connections to standbys too, whose limit nobody would check before a move. */
static void check_connections(const struct gtm_groups *groups, const struct repl_view *view, int m,
                              struct gtm_problem_list *list)
{
    const char *name = view->spec->members[m].name;
    struct repl_clients clients;
    char subject[REPL_KEY_BYTES];
    if (!repl_fresh_report(view, m) ||
        !repl_clients_get(groups->opts.store, view->spec->name, name, 0, &clients) ||
        !clients.max_connections ||
        clients.sessions < clients.max_connections - clients.max_connections / 10)
        return;
    snprintf(subject, sizeof(subject), REPL_PREFIX "%s/%s", view->spec->name, name);
    gtm_problem_add(
        list,
        &(struct gtm_problem){
            GTM_PROBLEM_WARNING, "ConnectionsNearLimit", subject,
            "make the pools smaller, or raise the limit on all members, the standbys first", 0},
        "about %u of its %u connections are in use", clients.sessions, clients.max_connections);
}

void gtm_groups__client_problems(const struct gtm_groups *groups, const struct repl_view *view,
                                 struct gtm_problem_list *list)
{
    check_clients_back(groups, view, list);
    for (int m = 0; view->poolers_count && m < view->spec->members_count; m++)
        check_connections(groups, view, m, list);
}
