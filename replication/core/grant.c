/* SPDX-License-Identifier: Apache-2.0
 *
 * See lease.h.
 */
#include "replication/core/grant.h"

#include "replication/core/core_int.h"

#include <string.h>

#define WATCHED_MS \
    500u /* of the time between two inspections; the rest may be a pause of the agent */

static enum repl_store_loss stronger(enum repl_store_loss a, enum repl_store_loss b)
{
    return a > b ? a : b;
}

static enum repl_store_loss weaker(enum repl_store_loss a, enum repl_store_loss b)
{
    return a < b ? a : b;
}

/* What a controller may be relying on. */
static enum repl_store_loss owed(const struct repl_grant *grant)
{
    return grant->settled ? grant->owed : REPL_FENCE;
}

/* 0: it has had none. */
static uint64_t begins_ms(const struct repl_grant *grant, enum repl_store_loss under)
{
    return under != REPL_FENCE && grant->promised_ms > grant->stored_ms ? grant->promised_ms
                                                                        : grant->stored_ms;
}

static uint64_t ends_ms(const struct repl_grant *grant, enum repl_store_loss under)
{
    uint64_t from_ms = begins_ms(grant, under);
    return from_ms ? from_ms + REPL_GRANT_MS : 1;
}

static bool lasts(const struct repl_grant *grant, enum repl_store_loss under, uint64_t boot_ms)
{
    return under == REPL_KEEP || boot_ms + REPL_STEP_DOWN_MS < ends_ms(grant, under);
}

enum repl_store_loss repl_guard_wanted(const struct repl_spec *spec)
{
    return spec->strict || spec->on_store_loss == REPL_FENCE ? spec->on_store_loss : REPL_KEEP;
}

/* --- etcd --- */

void repl_grant_renew(struct repl_mind *mind, const struct repl_view *view, int me)
{
    struct repl_grant *grant = &mind->grant;
    const struct repl_report *stored = view->reports[me];
    const struct repl_own *own = view->own;
    grant->wanted = own->resting & repl_bit(me) ? REPL_KEEP : repl_guard_wanted(view->spec);
    if (!stored || stored->run != grant->run || stored->sent_ms > grant->sent_ms)
        return;
    /* A restored etcd claims nothing: the group is initialised again, on whoever writes. */
    bool named = (own->member == me && own->state != REPL_SEALING) || repl_is_heir(own, me) ||
                 (mind->memory.led &&
                  (repl__store_is_behind(&mind->memory, view) || repl__knows_more(view) >= 0));
    if (named && stored->sent_ms > grant->stored_ms)
        grant->stored_ms = stored->sent_ms;
    if (stored->sent_ms == grant->sent_ms && (named || (grant->looked_ms && !grant->writes))) {
        grant->owed = stronger(stored->guarded, grant->said);
        grant->settled = true;
    }
}

enum repl_store_loss repl_grant_guarded(const struct repl_grant *grant)
{
    enum repl_store_loss under = weaker(grant->held.under, grant->wanted);
    if (!grant->holds || (grant->writer && !grant->held.until_ms))
        return REPL_KEEP;
    /* A start that did not have to wait for the guard may be under way. */
    return grant->writes && !grant->held.until_ms ? weaker(under, grant->said) : under;
}

void repl_grant_stamp(struct repl_grant *grant, uint64_t boot_ms, struct repl_report *report)
{
    report->run = grant->run;
    report->sent_ms = grant->sent_ms = boot_ms;
    report->guarded = grant->said = repl_grant_guarded(grant);
    report->wrote_ms = report->fenced ? grant->wrote_ms : ends_ms(grant, REPL_FENCE);
    grant->owed = stronger(grant->owed, grant->said);
    for (int m = 0; m < REPL_MEMBERS_MAX; m++)
        report->db.followers[m].held_ms = grant->held_ms[m];
}

/* --- the guard --- */

bool repl_grant_order(struct repl_grant *grant, uint64_t boot_ms, struct repl_guard_order *ret)
{
    if (!grant->settled || !grant->looked_ms)
        return false;
    ret->under = grant->owed;
    /* A stricter mode never begins with a kill. */
    if (!grant->writes || lasts(grant, grant->wanted, boot_ms))
        ret->under = stronger(ret->under, grant->wanted);
    ret->until_ms = grant->writes && ret->under != REPL_KEEP ? ends_ms(grant, ret->under) : 0;
    /* What is taken back is gone from the moment when it is sent. */
    grant->held.under = weaker(grant->held.under, ret->under);
    if (!ret->until_ms)
        grant->held.until_ms = 0;
    return true;
}

void repl_grant_answered(struct repl_grant *grant, struct repl_guard_order order, bool holds)
{
    grant->held = order;
    grant->holds = holds;
}

/* --- inspections --- */

/* The last moment at which enough voters were known to acknowledge its WAL. */
static uint64_t promised_ms(const struct repl_view *view, const struct repl_database *db)
{
    uint64_t latest_ms = 0;
    /* Where writes wait for nobody, no seal can do without the primary itself. */
    if (view->sync->untouched || (db->quorum_known && !db->quorum.acks))
        return view->sync->seal.acks ? 0 : view->boot_ms;
    for (uint32_t set = db->quorum_known ? db->quorum.voters : 0; set; set &= set - 1) {
        uint64_t ms = db->followers[__builtin_ctz(set)].promised_ms;
        unsigned as_late = 0;
        for (uint32_t others = db->quorum.voters; others; others &= others - 1)
            as_late += db->followers[__builtin_ctz(others)].promised_ms >= ms;
        if (as_late >= db->quorum.acks && ms > latest_ms)
            latest_ms = ms;
    }
    return latest_ms;
}

/* In another spec an index may mean another member. The stored report has their names, so a
 * configuration that is applied while the primary is down does not cost the bound on the loss. */
static void reindex_held(struct repl_grant *grant, const struct repl_view *view)
{
    const struct repl_report *stored =
        view->own->member < 0 ? NULL : view->reports[view->own->member];
    bool mine = stored && stored->run == grant->run && stored->known_timeline == grant->timeline;
    memset(grant->held_ms, 0, sizeof(grant->held_ms));
    for (int m = 0; mine && m < view->spec->members_count; m++)
        grant->held_ms[m] = stored->db.followers[m].held_ms;
}

void repl__grant_look(struct repl_mind *mind, const struct repl_view *view,
                      const struct repl_database *db)
{
    struct repl_grant *grant = &mind->grant;
    bool primary = db->role == REPL_PRIMARY && db->position.timeline == mind->memory.led;
    if (grant->timeline != mind->memory.led)
        memset(grant->held_ms, 0, sizeof(grant->held_ms));
    else if (grant->intent != view->spec->intent ||
             grant->members_count != view->spec->members_count)
        reindex_held(grant, view);
    grant->timeline = mind->memory.led;
    grant->intent = view->spec->intent;
    grant->members_count = view->spec->members_count;
    for (int m = 0; primary && m < view->spec->members_count; m++)
        if (db->followers[m].held_ms)
            grant->held_ms[m] = db->followers[m].held_ms;
    /* Voters that somebody else has set need not meet the seal. */
    uint64_t ms =
        primary && (view->sync->untouched || repl_quorum_same(db->quorum, view->sync->database))
            ? promised_ms(view, db)
            : 0;
    if (ms > grant->promised_ms)
        grant->promised_ms = ms;
    uint64_t renewed_ms = begins_ms(grant, view->spec->on_store_loss);
    uint64_t apart_ms = view->boot_ms - grant->looked_ms;
    if (renewed_ms != grant->renewed_ms)
        grant->alone_ms = 0;
    else if (primary && grant->alone_ms < REPL_GRANT_MS)
        grant->alone_ms += apart_ms < WATCHED_MS ? (uint32_t)apart_ms : WATCHED_MS;
    grant->renewed_ms = renewed_ms;
    grant->looked_ms = view->boot_ms;
    grant->writer = db->writer;
    if (grant->writes || db->writer)
        grant->wrote_ms = view->boot_ms;
}

bool repl__granted(const struct repl_grant *grant, const struct repl_view *view)
{
    return lasts(grant, stronger(view->spec->on_store_loss, owed(grant)), view->boot_ms);
}

bool repl__guard_is_ready(const struct repl_grant *grant, uint64_t boot_ms)
{
    if (owed(grant) == REPL_KEEP && !grant->held.until_ms)
        return true;
    return grant->held.until_ms > boot_ms + REPL_STEP_DOWN_MS &&
           (grant->holds || owed(grant) == REPL_KEEP);
}

bool repl__must_step_down(const struct repl_grant *grant, const struct repl_view *view)
{
    if (grant->settled && !lasts(grant, grant->owed, view->boot_ms))
        return true;
    /* Where no proof rests on the time, any sign of life will do, however slow the link. */
    return view->spec->on_store_loss != REPL_KEEP &&
           grant->alone_ms >= REPL_GRANT_MS - REPL_STEP_DOWN_MS;
}

bool repl__needs_promises(const struct repl_grant *grant, const struct repl_view *view)
{
    return view->boot_ms > grant->stored_ms + REPL_FRESH_MS;
}
