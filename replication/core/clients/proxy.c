/* SPDX-License-Identifier: Apache-2.0
 *
 * See proxy.h.
 */
#include "replication/core/clients/proxy.h"

#include "replication/core/clients/pooler.h"
#include "replication/core/core_int.h"
#include "replication/core/failover/machine.h"

#include <string.h>

/* A busy successor may miss an inspection before its epoch is ACTIVE. Its clients must stay with
 * it. */
static int successor_of(struct repl_route_state *state, const struct repl_own *own, int writing)
{
    if (own->state == REPL_ACTIVE || own->parked)
        return REPL_NOBODY;
    if (writing >= 0 && writing != own->named) {
        state->successor = writing;
        state->successor_epoch = own->epoch;
    }
    int chosen = own->state == REPL_PROMOTING ? own->member : own->next;
    return state->successor_epoch == own->epoch && state->successor == chosen ? chosen
                                                                              : REPL_NOBODY;
}

/* Sessions stay with the old primary while it may finish their commits. A direct failover is hardly
 * ever called off, so a proxy whose clients must log in again lets them begin at its claim. */
static bool is_deposed(const struct repl_route_state *state, const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    bool is_final = !own->revocable || (state->may_refuse && own->direct.fork.timeline);
    return own->parked || view->cut_off ||
           (view->linked_ms &&
            (own->state == REPL_PROMOTING || (own->state == REPL_SEALING && is_final)));
}

/* This ends sessions, so a missed inspection, a report of an earlier epoch or an upgrade is not
 * enough. */
static bool has_wrong_data(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = own->named < 0 ? NULL : view->reports[own->named];
    if (!report || report->sound || repl__has_open_upgrade(view))
        return false;
    return (report->db.system_id && report->db.system_id != own->system_id) ||
           (report->db.role == REPL_PRIMARY && report->epoch == own->epoch);
}

/* A primary whose agent is silent may well be serving. */
static bool is_primary_open(const struct repl_view *view)
{
    const struct repl_own *own = view->own;
    const struct repl_report *report = repl_fresh_report(view, own->named);
    return own->state == REPL_ACTIVE && !(own->pausing && own->next >= 0) &&
           (!report || report->db.role == REPL_PRIMARY || report->db.role == REPL_UNKNOWN);
}

static bool is_readable_standby(const struct repl_view *view, int m)
{
    const struct repl_report *report = view->reports[m];
    return report && report->sound && report->db.role == REPL_STANDBY &&
           !view->spec->members[m].leaving && !repl_never_leads(&view->spec->members[m]) &&
           !((view->own->resting | view->own->rebuilding) & repl_bit(m));
}

/* Otherwise only the proxy can take readers off a standby that lags. Sessions would hang on a host
 * that has died, and the drivers of managed stores list none. */
static bool ends_idle_readers(const struct repl_view *view, int m)
{
    return is_readable_standby(view, m) && (!view->linked_ms || repl_fresh_report(view, m)) &&
           view->reports[m]->level >= GTM_LEVEL && !repl_traits(view->spec)->managed;
}

/* Only a primary measures lag. Without one, a standby that was current stays so. */
static bool is_unmeasured(const struct repl_view *view, int m)
{
    const struct repl_own *own = view->own;
    const struct repl_report *primary = own->named < 0 ? NULL : view->reports[own->named];
    return !(primary && !has_wrong_data(view) && primary->db.role == REPL_PRIMARY) &&
           is_readable_standby(view, m);
}

static bool was_current(const struct repl_route_state *state, uint64_t now_ms, int m)
{
    return state->current_ms[m] && now_ms - state->current_ms[m] < REPL_READER_GRACE_MS;
}

/* Readers prefer their own region, and there or elsewhere a standby. */
static void route_readers(struct repl_route_state *state, const struct repl_view *view,
                          const struct repl_names *names, const char *region, uint64_t max_lag_ms,
                          struct repl_route *route)
{
    uint32_t local = 0, standbys = 0, refusing = 0;
    uint32_t primary = state->closed_ms ? 0 : repl_bit(route->writer);
    for (int m = 0; m < view->spec->members_count; m++) {
        const struct repl_report *report = view->reports[m];
        bool follows = m != route->writer && names->lag_ms[m] != REPL_NO_READER;
        if (strcmp(view->spec->members[m].region, region) == 0)
            local |= repl_bit(m);
        if (follows ? names->lag_ms[m] <= max_lag_ms
                    : m != route->writer && is_unmeasured(view, m) &&
                          was_current(state, view->now_ms, m))
            standbys |= repl_bit(m);
        if ((standbys | primary) & repl_bit(m))
            state->current_ms[m] = view->now_ms;
        if (was_current(state, view->now_ms, m))
            route->usable |= repl_bit(m);
        if (ends_idle_readers(view, m))
            state->standby_ms[m] = view->now_ms;
        if (state->standby_ms[m] && view->now_ms - state->standby_ms[m] < REPL_READER_GRACE_MS)
            route->lagging |= repl_bit(m);
        if (repl__has_defect(view, m, REPL_DEFECT_CLIENTS))
            refusing |= repl_bit(m);
        if (report && report->sound && !repl_never_leads(&view->spec->members[m]) &&
            (report->db.role == REPL_STANDBY || report->db.role == REPL_UNKNOWN ||
             m == view->own->next || m == view->own->member))
            route->warm |= repl_bit(m);
    }
    if (primary || (standbys & ~refusing)) /* they keep the readers that they have let in */
        standbys &= ~refusing;
    route->readers = standbys & local  ? standbys & local
                     : primary & local ? primary
                     : standbys        ? standbys
                                       : repl_bit(route->writer);
    route->usable |= repl_bit(route->writer);
    route->lagging &= ~route->usable;
    route->warm |= repl_bit(route->writer);
}

/* The writers are refused when their sessions end, and again before their release if they have
 * waited as long once more. Those that have reached the successor are left alone. */
static bool refuses_writers(struct repl_route_state *state, const struct repl_view *view,
                            int writer, bool opens)
{
    const struct repl_own *own = view->own;
    uint64_t since_ms = view->now_ms - state->refused_ms;
    bool stale = own->lossless || (own->lost_ms && own->since_ms - own->lost_ms >= REPL_STALE_MS);
    bool fails_over = own->state != REPL_ACTIVE && (own->state == REPL_SEALING || own->revocable) &&
                      !own->chosen && !own->pausing && view->linked_ms;
    bool leaves = fails_over && writer != own->named && (!opens || state->closed_ms);
    if (!state->may_refuse)
        return false;
    if (state->refused_ms ? opens && state->closed_ms && since_ms >= REPL_STALE_MS
                          : leaves && stale)
        state->refused_ms = view->now_ms;
    else if (since_ms >= REPL_REFUSE_MS && own->state == REPL_ACTIVE && opens)
        state->refused_ms = 0;
    return state->refused_ms && view->now_ms - state->refused_ms < REPL_REFUSE_MS;
}

struct repl_route repl_route(struct repl_route_state *state, const struct repl_view *view,
                             const char *region, uint64_t max_lag_ms)
{
    const struct repl_own *own = view->own;
    struct repl_route route = {.known = view->spec && own->epoch, .writer = REPL_NOBODY};
    struct repl_names names;
    if (!route.known)
        return route;
    repl_names(view, &names);
    int successor = view->cut_off ? REPL_NOBODY : successor_of(state, own, names.writing);
    route.writer = successor >= 0                                    ? successor
                   : is_deposed(state, view) || has_wrong_data(view) ? REPL_NOBODY
                                                                     : own->named;
    bool opens = successor >= 0 || (route.writer >= 0 && is_primary_open(view));
    route.refuses = refuses_writers(state, view, route.writer, opens);
    if (opens)
        state->closed_ms = 0;
    else if (!state->closed_ms)
        state->closed_ms = view->now_ms;
    route.hold = state->closed_ms && view->now_ms - state->closed_ms < REPL_HOLD_MS;
    route_readers(state, view, &names, region, max_lag_ms, &route);
    if (view->cut_off) /* the standbys on this side have only what the old primary had */
        route.readers = route.usable = route.lagging = 0;
    if (route.refuses) {
        route.writer = REPL_NOBODY;
        route.hold = false;
    }
    return route;
}

bool repl_route_equal(const struct repl_route *a, const struct repl_route *b)
{
    return a->known == b->known && a->writer == b->writer && a->hold == b->hold &&
           a->refuses == b->refuses && a->readers == b->readers && a->usable == b->usable &&
           a->lagging == b->lagging && a->warm == b->warm;
}
