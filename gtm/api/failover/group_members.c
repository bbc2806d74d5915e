/* SPDX-License-Identifier: Apache-2.0
 *
 * Operators' commands for the members of a group: maintenance, rebuild, restart, the dismissal of
 * lost rows, and the undo commands for a delayed standby. Controllers change the voters all the
 * time, so after a conflict a command is planned again. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"
#include "gtm/api/handlers.h"
#include "gtm/api/orders.h"
#include "replication/core/failover/voters.h"
#include "replication/core/lost_rows/lost_rows.h"
#include "replication/core/member/stopping.h"

#include <stdio.h>

enum kind { MAINTENANCE, REBUILD, RESTART, DISMISS, UNDO };

struct call {
    struct gtm_api_order order;
    struct gtm_api_req *req; /* the order's, as is the body */
    const struct gtm_json *body;
    char group[REPL_NAME_BYTES];
    enum kind kind;
    enum repl_undo_command command;
    struct repl_search before;
};

/* Returns what is wrong with the body, or NULL. An empty member is more likely a script's unset
 * variable than "all". */
static const char *body_error(struct call *c)
{
    const struct gtm_json *epoch = gtm_json_get(c->body, "epoch");
    if (c->kind == UNDO)
        return gtm_api_read_undo(c->body, &c->command, &c->before);
    if ((c->kind != MAINTENANCE || gtm_json_get(c->body, "member")) &&
        !gtm_json_str(c->body, "member", "")[0])
        return "member must be the name of a member";
    if (c->kind == MAINTENANCE &&
        gtm_json_type(gtm_json_get(c->body, "maintenance")) != GTM_JSON_BOOL)
        return "maintenance must be true or false";
    if (c->kind == DISMISS && !gtm_json_str(c->body, "folder", "")[0])
        return "folder must be that of the member's lost_rows";
    return epoch && gtm_json_as_i64(epoch, 0) < 1 ? "epoch must be a whole number from 1 on" : NULL;
}

static void describe_change(struct call *c, const struct repl_view *view,
                            const struct repl_change *change)
{
    uint32_t in_maintenance = change->own.resting;
    struct gtm_json *item = gtm_api_order_set_item(&c->order, gtm_json_object());
    gtm_json_add_str(item, "group", c->group);
    gtm_json_add_str(item, "member", gtm_json_str(c->body, "member", NULL));
    gtm_json_add_i64(item, "epoch", view->own->epoch);
    gtm_json_add_bool(item, "dry_run", c->order.dry_run);
    gtm_json_add_str(item, "means", change->text);
    gtm_json_add_i64(item, "rebuild", change->own.rebuilds);
    gtm_json_add_bool(item, "voters_stay",
                      repl_quorum_of(view->spec, view->own->member, ~in_maintenance).voters &
                          in_maintenance);
}

static bool plan_undo(struct call *c, const struct repl_view *view, struct repl_change *ret)
{
    struct gtm_error err = {0};
    struct repl_view then = *view;
    if (repl_undo_apply(view, c->command, c->before, ret, &err))
        return gtm_api_problem(c->req, 409, "blocked", "%s", err.text);
    then.own = &ret->own;
    gtm_api_order_set_item(&c->order, gtm_api_undo_json(&then, ret->text));
    return true;
}

/* Plans the change, and describes it in the item. Returns false after answering with a refusal. */
static bool plan_change(struct call *c, struct gtm_group_now *now, struct repl_change *ret)
{
    const struct repl_view *view = &now->group.view;
    const char *name = gtm_json_str(c->body, "member", NULL);
    struct gtm_error err = {0};
    if (gtm_api_group_now(gtm_api_parts(c->req), c->group, true, NULL, now, &err))
        return gtm_api_problem(c->req, 409, "blocked", "group %s: %s", c->group, err.text);
    if (c->kind == UNDO)
        return plan_undo(c, view, ret);
    int member = name ? repl_member_find(view->spec, name) : REPL_NOBODY;
    if (name && member < 0)
        return gtm_api_problem(c->req, 404, "notfound",
                               "there is no member '%.100s': gtmctl replication show %s", name,
                               c->group);
    if (gtm_json_i64(c->body, "epoch", view->own->epoch) != view->own->epoch)
        return gtm_api_problem(
            c->req, 409, "conflict",
            "nothing was changed: the database cluster's state has changed meanwhile; "
            "see gtmctl replication show %s",
            c->group);
    uint32_t members = 0;
    for (int m = 0; m < view->spec->members_count; m++)
        members |= !name || m == member ? repl_bit(m) : 0;
    bool begins = gtm_json_bool(c->body, "maintenance", false);
    if (c->kind == RESTART ? repl_request_restart(view, member, ret, &err)
        : c->kind == DISMISS
            ? repl_request_dismissal(view, member, gtm_json_str(c->body, "folder", ""), ret, &err)
        : c->kind == REBUILD ? repl_request_rebuild(view, member, ret, &err)
                             : repl_set_maintenance(view, members, begins, ret, &err))
        return gtm_api_problem(c->req, 409, "blocked", "%s", err.text);
    describe_change(c, view, ret);
    return true;
}

/* Takes c. */
static void answer(struct call *c)
{
    gtm_api_order_reply(&c->order, c->order.dry_run ? 200 : 202,
                        c->kind == UNDO ? "Undo" : "MemberChange");
}

static void try_change(struct call *c);

static void on_committed(void *arg, const struct gtm_store_result *result)
{
    struct call *c = arg;
    if (gtm_api_order_retries(&c->order, result))
        try_change(c);
    else if (result->code == GTM_ECONFLICT)
        gtm_api_order_refuse(&c->order, 409, "conflict",
                             "nothing was changed: others came first; look again, then repeat it");
    else if (result->code)
        gtm_api_order_refuse(
            &c->order, 503, "unavailable",
            "the change is not confirmed, but may have been stored (%s): see gtmctl "
            "replication show %s before you repeat it",
            gtm_err_text(result->code), c->group);
    else
        answer(c);
}

/* Takes c, and answers. */
static void commit(struct call *c, const struct gtm_group_now *now,
                   const struct repl_change *change)
{
    const struct gtm_api_parts *d = gtm_api_parts(c->req);
    const struct gtm_group_write write = {.group = &now->group,
                                          .change = change,
                                          .op_revision = now->op_revision,
                                          .orders_head = now->orders_head,
                                          .who = c->order.order.put.owner,
                                          .role = c->order.order.role,
                                          .node = d->now->node->name,
                                          .reason = c->order.order.put.reason};
    int rc = gtm_group_commit(d->store, &write, on_committed, c);
    if (rc)
        gtm_api_order_refuse(&c->order, 503, "unavailable", "nothing was changed: %s",
                             gtm_err_text(rc));
}

/* Takes c, and answers. */
static void try_change(struct call *c)
{
    struct gtm_group_now now;
    struct repl_change change;
    const char *error = body_error(c);
    if (error)
        gtm_api_order_refuse(&c->order, 400, "badrequest", "%s", error);
    else if (!plan_change(c, &now, &change))
        gtm_api_order_drop(&c->order);
    else if (c->order.dry_run)
        answer(c);
    else
        commit(c, &now, &change);
}

static void handle_request(struct gtm_api_req *req, enum kind kind, const char *allowed)
{
    const char *group = gtm_api_path(req, "group");
    if (!gtm_api_has_group(req, group))
        return;
    struct call *c = gtm_api_order_embedded(req, allowed, sizeof(*c));
    if (!c)
        return;
    c->req = req;
    c->body = c->order.body;
    c->kind = kind;
    snprintf(c->group, sizeof(c->group), "%s", group);
    try_change(c);
}

void gtm_api_post_group_maintenance(struct gtm_api_req *req)
{
    handle_request(req, MAINTENANCE, "member maintenance epoch reason");
}

void gtm_api_post_group_rebuild(struct gtm_api_req *req)
{
    handle_request(req, REBUILD, "member epoch reason");
}

void gtm_api_post_group_restart(struct gtm_api_req *req)
{
    handle_request(req, RESTART, "member epoch reason");
}

void gtm_api_post_group_dismiss_rows(struct gtm_api_req *req)
{
    handle_request(req, DISMISS, "member folder epoch reason");
}

void gtm_api_post_group_undo(struct gtm_api_req *req)
{
    handle_request(req, UNDO, "action before step skip reason");
}
