/* SPDX-License-Identifier: Apache-2.0
 *
 * See health.h.
 */
#include "gtm/failover/groups/groups.h"
#include "gtm/failover/groups/groups_int.h"
#include "replication/core/failover/voters.h"

const struct repl_report *gtm_group_live_report(const struct repl_view *view, int member)
{
    return view->linked_ms ? repl_fresh_report(view, member) : NULL;
}

const struct repl_follower *gtm_group_follower(const struct repl_view *view, int member)
{
    const struct repl_report *primary = gtm_group_live_report(view, view->own->member);
    return primary && primary->db.role == REPL_PRIMARY && member != view->own->member
               ? &primary->db.followers[member]
               : NULL;
}

/* PostgreSQL sends WAL in messages of up to 128 kB, and on a path that loses packets one of them
 * takes seconds. So a voter that hears nothing for a moment is rated by what it has confirmed. */
static bool is_paused(const struct repl_view *view, int m, const struct repl_follower *seen)
{
    return view->spec->driver == REPL_POSTGRESQL && (view->sync->database.voters & repl_bit(m)) &&
           view->reports[m]->db.upstream == view->own->member && seen->held_ms &&
           seen->flush_lag_ms < REPL_AWAY_MS;
}

/* Returns what is wrong with a member of an ACTIVE group, or NULL. */
static const char *why_unwell(const struct repl_view *view, int m)
{
    const struct repl_report *now = gtm_group_live_report(view, m);
    const struct repl_follower *seen = gtm_group_follower(view, m);
    if (view->own->resting & repl_bit(m))
        return "it is in maintenance";
    if (!now)
        return view->reports[m] ? "its agent is silent" : "its agent has never reported";
    if (now->doing == REPL_DO_REWIND || now->doing == REPL_DO_REBUILD)
        return now->doing == REPL_DO_REWIND ? "it is being rewound" : "it is being rebuilt";
    if (now->trouble[0])
        return now->trouble;
    if (!seen)
        return NULL;
    if (view->own->rebuilding & repl_bit(m))
        return "it is to be rebuilt";
    if (repl_is_opaque(now))
        return "its program has no look, so gtm cannot tell whether it follows";
    if (gtm_group_just_handed_over(view, m))
        return "it has handed over, and follows in a moment";
    /* After a restart it receives nothing until it has replayed what it has. */
    if (now->db.delay.set.ms && now->db.upstream == view->own->member)
        return NULL;
    if (now->db.role != REPL_STANDBY || !seen->connected ||
        !(now->db.streaming || is_paused(view, m, seen)))
        return "it does not follow the primary";
    return seen->flush_lag_ms >= REPL_AWAY_MS &&
                   (view->spec->acks || seen->flush_lag_ms > view->spec->rpo_ms)
               ? "it lags"
               : NULL;
}

static enum gtm_health serving_health(const struct repl_group *group, struct gtm_buf *why)
{
    const struct repl_view *view = &group->view;
    const struct repl_quorum quorum = view->sync->database;
    char text[REPL_TEXT_BYTES];
    unsigned acks = 0;
    bool settling = false; /* after a switchover, voters need a moment to reconnect */
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_follower *seen = gtm_group_follower(view, m);
        settling |= gtm_group_just_handed_over(view, m);
        acks += (quorum.voters & repl_bit(m)) && seen && seen->connected &&
                seen->flush_lag_ms < REPL_AWAY_MS;
    }
    if (acks < quorum.acks)
        gtm_buf_addf(why, "writes wait: they need %u of %s", quorum.acks,
                     repl_set_text(view->spec, quorum.voters, text));
    else if (gtm_group_beyond_rpo(view))
        gtm_buf_addf(why, "every standby%s lags by more than targets.rpo",
                     view->spec->local_voters ? " in another region" : "");
    else if (view->spec->acks && !repl_explain_needs(view, text))
        gtm_buf_adds(why, "a failover now could lose acknowledged writes");
    for (int m = 0; m < view->spec->members_count; m++)
        if (why_unwell(view, m))
            gtm_buf_addf(why, "%s%s: %s", why->len ? "; " : "", repl_member_name(view->spec, m),
                         why_unwell(view, m));
    if (group->unparsed)
        gtm_buf_addf(why, "%s%s", why->len ? "; " : "", group->unparsed);
    return acks < quorum.acks && !settling ? GTM_HEALTH_DOWN
           : why->len || why->failed       ? GTM_HEALTH_DEGRADED
                                           : GTM_HEALTH_UP;
}

/* What the controllers are about to do, or wait for. */
static void add_waits_for(const struct gtm_groups *groups, const char *group, struct gtm_buf *why)
{
    struct gtm_group_now now;
    struct repl_change change = {0};
    struct gtm_error err = {0};
    if (gtm_groups__read_to_report(groups, group, &now, &err)) {
        gtm_buf_addf(why, ": %s", err.text);
    } else if (now.group.view.own->asks) {
        gtm_buf_adds(why, ": a failover waits for an approval");
    } else if (now.world.op && now.op.state == GTM_OPERATION_PARKED) {
        gtm_buf_addf(why, ": its %s is blocked: %s", now.op.kind, now.op.why);
    } else {
        repl_decide(&now.world, &change);
        gtm_buf_addf(why, "%s%s", change.text[0] ? ": " : "", change.text);
    }
}

enum gtm_health gtm_group_health(const struct gtm_groups *groups, const struct repl_group *group,
                                 struct gtm_buf *why)
{
    const struct repl_view *view = &group->view;
    const struct repl_report *primary = gtm_group_live_report(view, view->own->member);
    const char *name = repl_member_name(view->spec, view->own->member);
    char text[REPL_TEXT_BYTES];
    if (!view->linked_ms) {
        gtm_buf_adds(why, GTM_GROUPS_NO_ETCD);
        return GTM_HEALTH_UNKNOWN;
    }
    if (!view->own->epoch || repl_member_ahead(view) != REPL_NOBODY) {
        gtm_buf_adds(why, view->own->epoch ? "etcd is behind the agents" : "not initialised yet");
        add_waits_for(groups, view->spec->name, why);
        return GTM_HEALTH_UNKNOWN;
    }
    if (view->own->state != REPL_ACTIVE) {
        gtm_buf_adds(why, "no writer");
        add_waits_for(groups, view->spec->name, why);
        return GTM_HEALTH_DOWN;
    }
    if (repl_is_still_lost(view, text)) {
        gtm_buf_adds(why, name);
        add_waits_for(groups, view->spec->name, why);
        gtm_buf_addf(why, " (%s)", text);
        return GTM_HEALTH_DOWN;
    }
    if (!primary) {
        gtm_buf_addf(why, "the agent of the primary %s is silent: %s", name, text);
        return GTM_HEALTH_UNKNOWN;
    }
    if (primary->db.role == REPL_PRIMARY)
        return serving_health(group, why);
    gtm_buf_addf(why, "%s should be the primary, and its role is %s", name,
                 repl_role_names[primary->db.role]);
    return primary->db.role == REPL_UNKNOWN ? GTM_HEALTH_UNKNOWN : GTM_HEALTH_DOWN;
}

const char *gtm_group_client_rules(const struct repl_view *view, int member)
{
    const struct repl_report *standby = repl_fresh_report(view, member);
    const struct repl_report *primary = repl_fresh_report(view, view->own->member);
    if (view->spec->driver != REPL_POSTGRESQL || view->spec->members[member].log ||
        (view->own->epoch && member == view->own->member))
        return NULL;
    if (!view->linked_ms || !standby)
        return "unknown";
    if (repl_defect_has(&standby->flaws, REPL_DEFECT_CLIENTS))
        return repl_defect_accepted(&standby->flaws, REPL_DEFECT_CLIENTS) ? "accepted" : "differ";
    return view->own->epoch && primary && primary->access.clients[0] &&
                   standby->db.role == REPL_STANDBY && standby->access.known &&
                   standby->flaws.checked &&
                   !repl_defect_has(&standby->flaws, REPL_DEFECT_UNCHECKED)
               ? "same"
               : "unknown";
}
