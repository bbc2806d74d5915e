/* SPDX-License-Identifier: Apache-2.0
 *
 * /groups: each group's primary, members, lags and health. The last report of a silent agent is
 * never shown as the present state. See deploy/openapi.yaml.
 */
#include "gtm/api/failover/groups.h"

#include "gtm/api/handlers.h"
#include "replication/core/clients/pooler.h"
#include "replication/core/documents/documents.h"
#include "replication/core/failover/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- finding --- */

static void why_absent(const struct gtm_api_parts *d, const char *group, struct gtm_error *err)
{
    char why[REPL_TEXT_BYTES];
    bool waits = gtm_groups_why_waiting(d->groups, d->now->intent, group, why);
    gtm_error_set(err, GTM_ENOTFOUND, "%s", waits ? why : "it is not in etcd");
}

static int get_group(const struct gtm_api_parts *d, const char *group, struct repl_group *ret,
                     struct gtm_error *err)
{
    return d->groups ? repl_table_get(gtm_groups_table(d->groups), group, ret, err) : GTM_ENOTFOUND;
}

bool gtm_api_group_known(const struct gtm_api_parts *d, const char *group)
{
    struct repl_group found;
    return gtm_intent_group(d->now->intent, group) >= 0 ||
           get_group(d, group, &found, NULL) != GTM_ENOTFOUND;
}

bool gtm_api_has_group(struct gtm_api_req *req, const char *group)
{
    if (gtm_api_group_known(gtm_api_parts(req), group))
        return true;
    gtm_api_problem(req, 404, "notfound",
                    "there is no database cluster '%.100s': gtmctl replication list", group);
    return false;
}

int gtm_api_group_now(const struct gtm_api_parts *d, const char *group, bool planned,
                      const char *overridden, struct gtm_group_now *ret, struct gtm_error *err)
{
    int rc = d->groups ? gtm_groups_read_now(d->groups, group, planned, overridden, ret, err)
                       : GTM_ENOTFOUND;
    if (rc == GTM_ENOTFOUND)
        why_absent(d, group, err);
    return rc;
}

void gtm_api_groups_each(const struct gtm_api_parts *d, void (*visit)(void *arg, const char *group),
                         void *arg)
{
    struct repl_group found;
    if (d->groups)
        repl_table_each(gtm_groups_table(d->groups), visit, arg);
    for (size_t i = 0; i < d->now->intent->groups_count; i++)
        if (get_group(d, d->now->intent->groups[i].name, &found, NULL) == GTM_ENOTFOUND)
            visit(arg, d->now->intent->groups[i].name);
}

/* --- members --- */

void gtm_api_add_member(struct gtm_json *object, const char *key, const struct repl_spec *spec,
                        int member)
{
    gtm_json_add_str(object, key, member < 0 ? NULL : repl_member_name(spec, member));
}

void gtm_api_add_position(struct gtm_json *object, const char *key, const struct repl_spec *spec,
                          struct repl_position position)
{
    char text[REPL_POSITION_BYTES];
    repl_wal_position_text(position, text);
    text[strcspn(text, " ")] = 0;
    if (!repl_traits(spec)->libpq)
        snprintf(text, sizeof(text), "%" PRIu64, position.lsn);
    gtm_json_add_str(object, key, position.timeline ? text : NULL);
}

/* For a disconnected standby the primary knows only lower bounds, and 0 says nothing. */
static void add_lags(struct gtm_json *one, const struct repl_spec *spec,
                     const struct repl_follower *seen)
{
    bool bytes = !repl_traits(spec)->counts_txns;
    const struct repl_follower f = seen ? *seen : (struct repl_follower){0};
    gtm_json_add_bool_if(one, "connected", seen, f.connected);
    gtm_json_add_num_if(one, "lag_seconds", f.connected || f.replay_lag_ms,
                        f.replay_lag_ms / 1000.0);
    gtm_json_add_num_if(one, "lag_bytes", bytes && (f.connected || f.replay_lag_bytes),
                        (double)f.replay_lag_bytes);
    gtm_json_add_num_if(one, "flush_lag_seconds", f.connected || f.flush_lag_ms,
                        f.flush_lag_ms / 1000.0);
    gtm_json_add_num_if(one, "flush_lag_bytes", bytes && (f.connected || f.flush_lag_bytes),
                        (double)f.flush_lag_bytes);
}

static const char *stream_state(const struct repl_report *now)
{
    if (!now || now->db.role == REPL_UNKNOWN)
        return "unknown";
    if (now->db.role == REPL_PRIMARY)
        return NULL;
    if (repl_is_opaque(now))
        return "unknown";
    if (now->db.role != REPL_STANDBY || now->db.upstream == REPL_NOBODY)
        return now->sealed ? "sealed" : "none";
    return now->db.streaming ? "streaming" : "stalled";
}

static void add_flags(struct gtm_json *one, const struct repl_view *view, int m)
{
    const struct repl_report *now = gtm_group_live_report(view, m);
    gtm_json_add_bool(one, "maintenance", view->own->resting & repl_bit(m));
    gtm_json_add_bool(one, "rebuilding", view->own->rebuilding & repl_bit(m));
    gtm_json_add_bool(one, "rebuilt",
                      view->own->rebuilds && view->reports[m] &&
                          view->reports[m]->rebuilds == view->own->rebuilds);
    gtm_json_add_i64(one, "last_rebuild", view->reports[m] ? view->reports[m]->rebuilds : 0);
    gtm_json_add_bool_if(one, "braked", now && now->db.writer && !repl_traits(view->spec)->managed,
                         now && now->db.braked);
    gtm_json_add_bool_if(one, "guarded", now, now && now->guarded != REPL_KEEP);
    gtm_json_add_text(one, "guard_trouble", now ? now->guard_trouble : NULL);
}

static void add_restart(struct gtm_json *one, const struct repl_report *now)
{
    enum repl_defect reason = now ? repl_defects_restart_reason(&now->flaws) : REPL_DEFECTS;
    char found[REPL_DEFECT_BYTES];
    gtm_json_add_num_if(one, "process", now && now->db.process, now ? now->db.process : 0);
    gtm_json_add_bool_if(one, "stopping", now, now && now->stopping);
    gtm_json_add_text(one, "needs_restart",
                      reason == REPL_DEFECTS ? NULL : repl_defect_text(&now->flaws, reason, found));
    gtm_json_add_text(one, "lowers_limits",
                      now ? repl_defect_detail(&now->flaws, REPL_DEFECT_LIMITS_LOWERED) : NULL);
}

static void add_log(struct gtm_json *one, const struct repl_member *member,
                    const struct repl_report *now)
{
    const struct repl_database *db =
        member->log && now && now->db.role == REPL_STANDBY ? &now->db : NULL;
    gtm_json_add_str(one, "holds",
                     gtm_holds_words[member->log ? GTM_HOLDS_LOG : GTM_HOLDS_DATABASE]);
    gtm_json_add_num_if(one, "log_bytes", db,
                        db ? (double)(db->position.lsn - db->log.from_lsn) : 0);
    gtm_json_add_num_if(one, "max_log_bytes", db, db ? (double)db->log.most_bytes : 0);
}

static void add_member(struct gtm_json *list, const struct repl_view *view, int m)
{
    const struct repl_member *member = &view->spec->members[m];
    const struct repl_report *last = view->reports[m], *now = gtm_group_live_report(view, m);
    const struct repl_position none = {0}, position = now ? now->db.position : none;
    struct gtm_json *one = gtm_json_append_object(list);
    char text[REPL_POSITION_BYTES];
    gtm_json_add_str(one, "name", member->name);
    gtm_json_add_str(one, "region", member->region);
    gtm_json_add_text(one, "node", last ? last->node : NULL);
    gtm_json_add_str(one, "agent",
                     !view->linked_ms ? "unknown"
                     : now            ? "heard"
                     : last           ? "silent"
                                      : "never");
    gtm_json_add_time(one, "reported", last ? last->at_ms : 0);
    gtm_json_add_str(one, "role", repl_role_names[now ? now->db.role : REPL_UNKNOWN]);
    gtm_json_add_str(one, "last_role", last ? repl_role_names[last->db.role] : NULL);
    gtm_json_add_str(one, "last_position",
                     last && last->db.position.timeline && !repl_is_opaque(last)
                         ? repl_position_label(view->spec, last->db.position, text)
                         : NULL);
    gtm_json_add_bool(one, "voter", view->sync->database.voters & repl_bit(m));
    gtm_json_add_bool(one, "async", member->async);
    gtm_json_add_bool(one, "leaving", member->leaving);
    gtm_json_add_bool_if(one, "sound", now, now && now->sound);
    gtm_json_add_bool_if(one, "sealed", now, now && now->sealed);
    gtm_json_add_num_if(one, "timeline", position.timeline, position.timeline);
    gtm_api_add_position(one, "position", view->spec, repl_is_opaque(now) ? none : position);
    gtm_api_add_member(one, "upstream", view->spec,
                       now && now->db.role == REPL_STANDBY ? now->db.upstream : REPL_NOBODY);
    gtm_json_add_str(one, "stream", stream_state(now));
    add_lags(one, view->spec, gtm_group_follower(view, m));
    gtm_json_add_str(one, "doing", now && now->doing ? repl_action_names[now->doing] : NULL);
    gtm_json_add_num_if(one, "percent", now && now->doing && now->percent, now ? now->percent : 0);
    gtm_json_add_text(one, "trouble", last ? last->trouble : NULL);
    gtm_json_add_text(one, "advice", last ? last->advice : NULL);
    add_log(one, member, now);
    gtm_api_add_kept(one, view->spec, last);
    add_flags(one, view, m);
    add_restart(one, now);
    gtm_api_add_delay(one, view, m);
    gtm_json_add_str(one, "client_rules", gtm_group_client_rules(view, m));
}

static void add_poolers(struct gtm_json *item, const struct repl_view *view)
{
    struct gtm_json *list = gtm_json_add_array(item, "poolers");
    for (size_t i = 0; i < view->poolers_count; i++) {
        const struct repl_pooler_report *pooler = &view->poolers[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "name", pooler->name);
        gtm_json_add_text(one, "member", pooler->member);
        gtm_json_add_bool(one, "paused", pooler->paused);
        gtm_json_add_time(one, "reported", pooler->at_ms);
        gtm_json_add_text(one, "trouble", repl_pooler_problem(view, pooler));
        gtm_json_add_text(one, "advice", pooler->advice);
        gtm_json_add_text(one, "pooling", pooler->pooling);
        gtm_json_add_text(one, "listen", pooler->listen);
    }
}

/* --- groups --- */

static void add_quorum(struct gtm_json *object, const struct repl_view *view, struct repl_quorum q)
{
    gtm_json_add_num_if(object, "acks", view->own->epoch && !view->sync->untouched, q.acks);
    struct gtm_json *voters = gtm_json_add_array(object, "voters");
    for (int m = 0; m < view->spec->members_count; m++)
        if (q.voters & repl_bit(m))
            gtm_json_append_str(voters, repl_member_name(view->spec, m));
}

void gtm_api_add_loss(struct gtm_json *item, const struct repl_loss *loss)
{
    char text[REPL_TEXT_BYTES];
    if (!loss->epoch) {
        gtm_json_add_null(item, "loss");
        return;
    }
    struct gtm_json *one = gtm_json_add_object(item, "loss");
    gtm_json_add_str(one, "operation", loss->operation);
    gtm_json_add_str(one, "member", loss->member);
    gtm_json_add_num_if(one, "forecast_seconds", loss->most_ms, (double)loss->most_ms / 1000);
    gtm_json_add_bool(one, "back", loss->back);
    gtm_json_add_num_if(one, "transactions", loss->counted && !loss->partial,
                        (double)loss->transactions);
    gtm_json_add_num_if(one, "bytes", loss->counted, (double)loss->bytes);
    gtm_json_add_str(one, "text", gtm_group_loss_text(loss, text));
}

static void add_settings(struct gtm_json *item, const struct repl_spec *spec)
{
    const char *who = spec->automatic ? "auto" : spec->asks ? "approve" : "manual";
    bool stored = spec->members_count > 0;
    gtm_json_add_str(item, "driver", stored ? repl_kind_names[spec->driver] : NULL);
    gtm_json_add_str(item, "mode", !stored ? NULL : spec->acks ? "synchronous" : "asynchronous");
    gtm_json_add_str(item, "failover_mode", stored ? who : NULL);
    gtm_json_add_bool_if(item, "strict", stored, spec->strict);
    gtm_json_add_str(item, "failover_prefer",
                     !stored                ? NULL
                     : spec->prefers_region ? "same_region"
                                            : "furthest");
    gtm_json_add_str(item, "failover_other_regions",
                     !stored               ? NULL
                     : spec->asks_to_leave ? "approve"
                                           : "allow");
    gtm_json_add_str(item, "sync_standbys",
                     !spec->acks          ? NULL
                     : spec->local_voters ? "same_region"
                                          : "other_regions");
    gtm_json_add_str(item, "on_store_loss",
                     stored ? repl_store_loss_names[spec->on_store_loss] : NULL);
}

static void add_view(struct gtm_json *item, const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = gtm_group_live_report(view, own->member);
    struct repl_names names = {.writer = REPL_NOBODY};
    char needs[REPL_TEXT_BYTES] = "an initialised database cluster";
    bool lossless = own->epoch && repl_explain_needs(view, needs);
    if (own->epoch)
        repl_names(view, &names);
    gtm_json_add_num_if(item, "epoch", own->epoch, (double)own->epoch);
    gtm_json_add_num_if(item, "timeline", own->timeline, own->timeline);
    gtm_json_add_time(item, "since", own->since_ms);
    gtm_api_add_member(item, "writer", view->spec,
                       own->state == REPL_ACTIVE ? own->member : REPL_NOBODY);
    gtm_api_add_member(item, "named", view->spec, names.writer);
    gtm_api_add_automatic(item, view);
    add_quorum(item, view, view->sync->database);
    add_quorum(gtm_json_add_object(item, "seal"), view, view->sync->seal);
    gtm_json_add_bool(item, "settled",
                      primary && primary->armed && primary->sync_version == view->sync->version &&
                          repl_quorum_same(view->sync->seal, view->sync->database));
    gtm_json_add_str(item, "failover_needs", needs);
    gtm_json_add_bool(item, "lossless", lossless);
    gtm_json_add_text(item, "operation", own->operation);
    gtm_json_add_bool(item, "awaits_approval", own->asks);
    add_settings(item, view->spec);
    gtm_api_add_loss(item, &own->loss);
    struct gtm_json *members = gtm_json_add_array(item, "members");
    for (int m = 0; m < view->spec->members_count; m++)
        add_member(members, view, m);
    add_poolers(item, view);
}

static void add_targets(struct gtm_json *item, const struct gtm_intent *intent, const char *name,
                        const struct repl_view *view)
{
    int index = gtm_intent_group(intent, name);
    const struct gtm_group *g = index < 0 ? NULL : &intent->groups[index];
    struct gtm_json *targets = gtm_json_add_object(item, "targets");
    gtm_api_add_seconds(targets, "rpo_seconds", g && g->has_rpo ? (int64_t)g->rpo_ms : -1);
    gtm_api_add_seconds(targets, "rto_seconds", g && g->has_rto ? (int64_t)g->rto_ms : -1);
    gtm_api_add_seconds(item, "exposure_seconds", gtm_group_exposure_ms(view));
    gtm_api_add_seconds(item, "outage_so_far_seconds", gtm_group_outage_ms(view));
    gtm_api_add_seconds(gtm_json_add_object(item, "last"), "outage_seconds",
                        view->own->outage_ms ? (int64_t)view->own->outage_ms : -1);
}

const char *gtm_api_group_health(const struct gtm_api_parts *d, const char *name,
                                 struct repl_group *ret, struct gtm_buf *why)
{
    static const struct repl_spec no_spec;
    static const struct repl_sync no_sync;
    struct gtm_error err = {0};
    int rc = get_group(d, name, ret, &err);
    if (!rc)
        return gtm_health_word(gtm_group_health(d->groups, ret, why));
    if (rc == GTM_ENOTFOUND)
        why_absent(d, name, &err);
    *ret = (struct repl_group){.view = {.spec = &no_spec, .own = &repl_own_none, .sync = &no_sync}};
    const char *kv = rc == GTM_ENOTFOUND ? gtm_kvs_health(GTM_MODULE(d, kvs), name, why) : NULL;
    if (kv)
        return kv;
    gtm_buf_adds(why, err.text);
    return gtm_health_word(GTM_HEALTH_UNKNOWN);
}

static struct gtm_json *group_json(const struct gtm_api_parts *d, const char *name, bool lineage)
{
    struct gtm_json *item = gtm_json_object();
    struct gtm_buf why = {0};
    struct repl_group group;
    int rc = get_group(d, name, &group, NULL);
    const char *health = gtm_api_group_health(d, name, &group, &why);
    gtm_json_add_str(item, "name", name);
    gtm_json_add_str(item, "state",
                     rc && rc != GTM_ENOTFOUND ? "UNREADABLE"
                     : group.view.own->epoch   ? repl_state_names[group.view.own->state]
                                               : "WAITING");
    gtm_json_add_str(item, "health", health);
    gtm_json_add_text(item, "why", why.data);
    gtm_buf_fini(&why);
    add_view(item, &group.view);
    add_targets(item, d->now->intent, name, &group.view);
    gtm_api_add_hosts(item, d->now->intent, &group.view);
    if (rc == GTM_ENOTFOUND)
        gtm_api_kv_group(d, name, item);
    if (lineage)
        gtm_json_add(item, "lineage", rc ? gtm_json_array() : gtm_api_lineage_json(d, &group.view));
    return item;
}

struct listing {
    const struct gtm_api_parts *parts;
    struct gtm_json *items;
};

static void list_one(void *arg, const char *group)
{
    struct listing *listing = arg;
    gtm_json_append(listing->items, group_json(listing->parts, group, false));
}

void gtm_api_get_groups(struct gtm_api_req *req)
{
    struct listing listing = {gtm_api_parts(req), gtm_json_array()};
    gtm_api_groups_each(listing.parts, list_one, &listing);
    gtm_api_list(req, "GroupList", listing.items);
}

void gtm_api_get_group(struct gtm_api_req *req)
{
    const char *name = gtm_api_path(req, "group");
    if (gtm_api_has_group(req, name))
        gtm_api_item(req, 200, "Group", group_json(gtm_api_parts(req), name, true));
}

#define HEALTHS 4
static const char *const health_names[HEALTHS] = {"up", "degraded", "down", "unknown"};

struct counts {
    const struct gtm_api_parts *parts;
    int64_t total, operations, approvals, maintenance, by_health[HEALTHS];
};

static void count_one(void *arg, const char *name)
{
    struct counts *counts = arg;
    struct gtm_buf why = {0};
    struct repl_group group;
    const char *health = gtm_api_group_health(counts->parts, name, &group, &why);
    counts->total++;
    for (int h = 0; h < HEALTHS; h++)
        counts->by_health[h] += strcmp(health, health_names[h]) == 0;
    counts->operations += group.view.own->operation[0] != '\0';
    counts->approvals += group.view.own->asks;
    counts->maintenance += group.view.own->resting != 0;
    gtm_buf_fini(&why);
}

void gtm_api_groups_status(const struct gtm_api_parts *d, struct gtm_json *item)
{
    struct gtm_json *groups = gtm_json_add_object(item, "groups");
    struct counts counts = {.parts = d};
    gtm_api_groups_each(d, count_one, &counts);
    gtm_json_add_i64(groups, "total", counts.total);
    for (int h = 0; h < HEALTHS; h++)
        gtm_json_add_i64(groups, health_names[h], counts.by_health[h]);
    gtm_json_add_i64(groups, "operations", counts.operations);
    gtm_json_add_i64(groups, "approvals", counts.approvals);
    gtm_json_add_i64(groups, "maintenance", counts.maintenance);
}
