/* SPDX-License-Identifier: Apache-2.0
 *
 * See lease.h.
 */
#include "replication/core/member/lease.h"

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
static enum repl_store_loss owed_mode(const struct repl_lease *lease)
{
    return lease->settled ? lease->owed : REPL_FENCE;
}

/* 0: it has had none. */
static uint64_t begins_ms(const struct repl_lease *lease, enum repl_store_loss mode)
{
    return mode != REPL_FENCE && lease->acked_ms > lease->stored_ms ? lease->acked_ms
                                                                    : lease->stored_ms;
}

static uint64_t ends_ms(const struct repl_lease *lease, enum repl_store_loss mode)
{
    uint64_t from_ms = begins_ms(lease, mode);
    return from_ms ? from_ms + REPL_LEASE_MS : 1;
}

static bool is_valid(const struct repl_lease *lease, enum repl_store_loss mode, uint64_t boot_ms)
{
    return mode == REPL_KEEP || boot_ms + REPL_STEP_DOWN_MS < ends_ms(lease, mode);
}

enum repl_store_loss repl_guard_wanted(const struct repl_spec *spec)
{
    return spec->strict || spec->on_store_loss == REPL_FENCE ? spec->on_store_loss : REPL_KEEP;
}

/* --- etcd --- */

void repl_lease_renew(struct repl_runtime *runtime, const struct repl_view *view, int me)
{
    struct repl_lease *lease = &runtime->lease;
    const struct repl_report *stored = view->reports[me];
    const struct repl_own *own = view->own;
    lease->wanted = own->resting & repl_bit(me) ? REPL_KEEP : repl_guard_wanted(view->spec);
    if (!stored || stored->run != lease->run || stored->sent_ms > lease->sent_ms)
        return;
    /* A restored etcd claims nothing: the group is initialised again, on whoever writes. */
    bool named = (own->member == me && own->state != REPL_SEALING) ||
                 repl_is_direct_target(own, me) ||
                 (runtime->saved.led &&
                  (repl__store_is_behind(&runtime->saved, view) || repl__find_ahead(view) >= 0));
    if (named && stored->sent_ms > lease->stored_ms)
        lease->stored_ms = stored->sent_ms;
    if (stored->sent_ms == lease->sent_ms && (named || (lease->inspected_ms && !lease->writes))) {
        lease->owed = stronger(stored->guarded, lease->reported);
        lease->settled = true;
    }
}

enum repl_store_loss repl_lease_guarded(const struct repl_lease *lease)
{
    enum repl_store_loss mode = weaker(lease->held.mode, lease->wanted);
    if (!lease->holds || (lease->writer && !lease->held.until_ms))
        return REPL_KEEP;
    /* A start that did not have to wait for the guard may be under way. */
    return lease->writes && !lease->held.until_ms ? weaker(mode, lease->reported) : mode;
}

void repl_lease_stamp(struct repl_lease *lease, uint64_t boot_ms, struct repl_report *report)
{
    report->run = lease->run;
    report->sent_ms = lease->sent_ms = boot_ms;
    report->guarded = lease->reported = repl_lease_guarded(lease);
    report->wrote_ms = report->fenced ? lease->wrote_ms : ends_ms(lease, REPL_FENCE);
    lease->owed = stronger(lease->owed, lease->reported);
    for (int m = 0; m < REPL_MEMBERS_MAX; m++)
        report->db.followers[m].held_ms = lease->held_ms[m];
}

/* --- the guard --- */

bool repl_lease_guard_request(struct repl_lease *lease, uint64_t boot_ms,
                              struct repl_guard_request *ret)
{
    if (!lease->settled || !lease->inspected_ms)
        return false;
    ret->mode = lease->owed;
    /* A stricter mode never begins with a kill. */
    if (!lease->writes || is_valid(lease, lease->wanted, boot_ms))
        ret->mode = stronger(ret->mode, lease->wanted);
    ret->until_ms = lease->writes && ret->mode != REPL_KEEP ? ends_ms(lease, ret->mode) : 0;
    /* What is taken back is gone from the moment when it is sent. */
    lease->held.mode = weaker(lease->held.mode, ret->mode);
    if (!ret->until_ms)
        lease->held.until_ms = 0;
    return true;
}

void repl_lease_guard_replied(struct repl_lease *lease, struct repl_guard_request request,
                              bool holds)
{
    lease->held = request;
    lease->holds = holds;
}

/* --- inspections --- */

/* The last moment at which enough voters were known to acknowledge its WAL. */
static uint64_t quorum_acked_ms(const struct repl_view *view, const struct repl_database *db)
{
    uint64_t latest_ms = 0;
    /* Where writes wait for nobody, no seal can do without the primary itself. */
    if (view->sync->untouched || (db->quorum_known && !db->quorum.acks))
        return view->sync->seal.acks ? 0 : view->boot_ms;
    for (uint32_t set = db->quorum_known ? db->quorum.voters : 0; set; set &= set - 1) {
        uint64_t ms = db->followers[__builtin_ctz(set)].acked_ms;
        unsigned as_late = 0;
        for (uint32_t others = db->quorum.voters; others; others &= others - 1)
            as_late += db->followers[__builtin_ctz(others)].acked_ms >= ms;
        if (as_late >= db->quorum.acks && ms > latest_ms)
            latest_ms = ms;
    }
    return latest_ms;
}

/* In another spec an index may mean another member. The stored report has their names, so a
 * configuration that is applied while the primary is down does not cost the bound on the loss. */
static void reindex_held(struct repl_lease *lease, const struct repl_view *view)
{
    const struct repl_report *stored =
        view->own->member < 0 ? NULL : view->reports[view->own->member];
    bool mine = stored && stored->run == lease->run && stored->known_timeline == lease->timeline;
    memset(lease->held_ms, 0, sizeof(lease->held_ms));
    for (int m = 0; mine && m < view->spec->members_count; m++)
        lease->held_ms[m] = stored->db.followers[m].held_ms;
}

void repl__update_lease(struct repl_runtime *runtime, const struct repl_view *view,
                        const struct repl_database *db)
{
    struct repl_lease *lease = &runtime->lease;
    bool primary = db->role == REPL_PRIMARY && db->position.timeline == runtime->saved.led;
    if (lease->timeline != runtime->saved.led)
        memset(lease->held_ms, 0, sizeof(lease->held_ms));
    else if (lease->intent != view->spec->intent ||
             lease->members_count != view->spec->members_count)
        reindex_held(lease, view);
    lease->timeline = runtime->saved.led;
    lease->intent = view->spec->intent;
    lease->members_count = view->spec->members_count;
    for (int m = 0; primary && m < view->spec->members_count; m++)
        if (db->followers[m].held_ms)
            lease->held_ms[m] = db->followers[m].held_ms;
    /* Voters that somebody else has set need not meet the seal. */
    uint64_t ms =
        primary && (view->sync->untouched || repl_quorum_same(db->quorum, view->sync->database))
            ? quorum_acked_ms(view, db)
            : 0;
    if (ms > lease->acked_ms)
        lease->acked_ms = ms;
    uint64_t renewed_ms = begins_ms(lease, view->spec->on_store_loss);
    uint64_t apart_ms = view->boot_ms - lease->inspected_ms;
    if (renewed_ms != lease->renewed_ms)
        lease->unrenewed_ms = 0;
    else if (primary && lease->unrenewed_ms < REPL_LEASE_MS)
        lease->unrenewed_ms += apart_ms < WATCHED_MS ? (uint32_t)apart_ms : WATCHED_MS;
    lease->renewed_ms = renewed_ms;
    lease->inspected_ms = view->boot_ms;
    lease->writer = db->writer;
    if (lease->writes || db->writer)
        lease->wrote_ms = view->boot_ms;
}

bool repl__has_lease(const struct repl_lease *lease, const struct repl_view *view)
{
    return is_valid(lease, stronger(view->spec->on_store_loss, owed_mode(lease)), view->boot_ms);
}

bool repl__guard_is_ready(const struct repl_lease *lease, uint64_t boot_ms)
{
    if (owed_mode(lease) == REPL_KEEP && !lease->held.until_ms)
        return true;
    return lease->held.until_ms > boot_ms + REPL_STEP_DOWN_MS &&
           (lease->holds || owed_mode(lease) == REPL_KEEP);
}

bool repl__must_step_down(const struct repl_lease *lease, const struct repl_view *view)
{
    if (lease->settled && !is_valid(lease, lease->owed, view->boot_ms))
        return true;
    /* Where no proof rests on the time, any sign of life will do, however slow the link. */
    return view->spec->on_store_loss != REPL_KEEP &&
           lease->unrenewed_ms >= REPL_LEASE_MS - REPL_STEP_DOWN_MS;
}

bool repl__lease_needs_acks(const struct repl_lease *lease, const struct repl_view *view)
{
    return view->boot_ms > lease->stored_ms + REPL_FRESH_MS;
}
