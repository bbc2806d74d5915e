/* SPDX-License-Identifier: Apache-2.0
 *
 * Which minimum an actor asks its provider for, and what it concludes from the answers. The actor
 * lowers a minimum in steps of its own, whatever the leader's allocation says, because the minimum
 * that it finds may be far higher: set by a person, or for a lost region.
 */
#include "gtm/base/assert.h"
#include "gtm/base/log.h"
#include "gtm/base/num.h"
#include "gtm/capacity/fleets/actor_int.h"

#include <stdio.h>
#include <string.h>

#define CLOSED_MS     (3 * FLEETS_MINUTE_MS)
#define CLOSED_MAX_MS (48 * FLEETS_MINUTE_MS)

static uint64_t now_of(const struct fleets__actor *a)
{
    return fleets__mono_ms(a->site->fleet->fleets);
}

int64_t fleets__ceiling(const struct gtm_act_seen *seen, const char **ret_what)
{
    int64_t least = -1;
    for (size_t i = 0; i < seen->ceilings_count; i++) {
        if (seen->ceilings[i].replicas < 0 || (least >= 0 && seen->ceilings[i].replicas >= least))
            continue;
        least = seen->ceilings[i].replicas;
        if (ret_what)
            *ret_what = seen->ceilings[i].what;
    }
    return least;
}

/* --- a circuit breaker for each instance pool --- */

static bool same_pool(const struct gtm_act_pool *a, const struct gtm_act_pool *b)
{
    return a->spot == b->spot && strcmp(a->type, b->type) == 0;
}

bool fleets__is_closed(const struct fleets__actor *a, const struct gtm_act_pool *pool)
{
    for (size_t i = 0; i < a->closed_count; i++)
        if (same_pool(&a->closed[i].pool, pool))
            return now_of(a) < a->closed[i].until_ms;
    return false;
}

static void close_pool(struct fleets__actor *a, const struct gtm_act_pool *pool)
{
    uint64_t now_ms = now_of(a);
    size_t i = 0;
    while (i < a->closed_count && !same_pool(&a->closed[i].pool, pool))
        i++;
    if (i == GTM_ACT_POOLS_MAX || fleets__is_closed(a, pool))
        return;
    struct fleets__closed *c = &a->closed[i];
    bool again = i < a->closed_count && now_ms - c->until_ms < c->for_ms;
    c->for_ms = !again ? CLOSED_MS : c->for_ms < CLOSED_MAX_MS ? 2 * c->for_ms : CLOSED_MAX_MS;
    c->until_ms = now_ms + c->for_ms;
    c->pool = *pool;
    a->closed_count += i == a->closed_count;
}

/* Spreads the order's minimum over the open pools of the mix, in its proportions. With none open
 * the provider chooses. It also does without the key `mix`, since prices alone give gtm no
 * permission to change how instances are bought. */
static void fit_mix(const struct fleets__actor *a, struct fleets__ordered *order)
{
    size_t count = fleets__read_pools(gtm_json_get(a->site->share, "mix"), order->mix);
    int64_t all = 0, before = 0, given = 0;
    order->mix_count = 0;
    for (size_t i = 0; a->site->fleet->conf->has_mix && i < count; i++) {
        if (order->mix[i].count > 0 && !fleets__is_closed(a, &order->mix[i])) {
            all += order->mix[i].count;
            order->mix[order->mix_count++] = order->mix[i];
        }
    }
    for (size_t i = 0; all > 0 && i < order->mix_count; i++) {
        before += order->mix[i].count;
        order->mix[i].count = (before * order->floor + all / 2) / all - given;
        given += order->mix[i].count;
    }
}

static bool same_mix(const struct fleets__ordered *a, const struct fleets__ordered *b)
{
    for (size_t i = 0; a->mix_count == b->mix_count && i < a->mix_count; i++)
        if (!same_pool(&a->mix[i], &b->mix[i]) || a->mix[i].count != b->mix[i].count)
            return false;
    return a->mix_count == b->mix_count;
}

/* --- answers --- */

/* A raise counts as a revert only when it undoes a step down, since people raise minimums in an
 * emergency. */
static void changed_by_another(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    const struct fleets__fleet *fleet = a->site->fleet;
    int64_t wall_ms = fleets__wall_ms(fleet->fleets);
    bool undone = seen->floor < a->confirmed ? seen->floor < a->aim : a->lowered;
    a->lower_ms = now_of(a) + fleet->conf->lower_after_ms;
    a->lowered = false;
    if (undone && a->put_backs >= FLEETS_PUT_BACKS)
        a->insist_ms = now_of(a) + FLEETS_MINUTE_MS;
    if (!undone || fleets__mode(fleet) != GTM_FLEET_ACTING || a->put_backs >= FLEETS_PUT_BACKS)
        return;
    a->put_backs = a->put_back_ms > wall_ms - FLEETS_HOUR_MS ? a->put_backs + 1 : 1;
    a->put_back_ms = wall_ms;
    snprintf(a->rival, sizeof(a->rival), "%s",
             seen->changed_by[0] ? seen->changed_by : "somebody whom the provider does not name");
    gtm_log(GTM_LOG_WARN, "fleets", "a floor was put back", gtm_kv_str("fleet", fleet->conf->name),
            gtm_kv_str("region", a->site->name), gtm_kv_str("by", a->rival),
            gtm_kv_int("from", a->confirmed), gtm_kv_int("to", seen->floor));
}

static void note_size(struct fleets__actor *a, int64_t size)
{
    int64_t hour = fleets__wall_ms(a->site->fleet->fleets) / FLEETS_HOUR_MS;
    for (int i = 0; a->week_hour + i < hour && i <= FLEETS_WEEK_HOURS; i++) {
        memmove(a->week, a->week + 1, FLEETS_WEEK_HOURS * sizeof(a->week[0]));
        a->week[FLEETS_WEEK_HOURS] = -1;
    }
    a->week_hour = hour;
    a->week[FLEETS_WEEK_HOURS] = gtm_max(a->week[FLEETS_WEEK_HOURS], size);
}

/* Tracks termination notices; call it before a->seen is replaced. The replacements for the last
 * notice must not be the base for the next one, or the minimum would only ever rise. */
static void note_notice(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    int64_t count = gtm_max(gtm_max(seen->wanted, seen->ready), 0);
    int64_t there = seen->floor >= 0 ? seen->floor : a->taken.floor;
    bool grew = !a->has_seen || count > gtm_max(a->seen.wanted, a->seen.ready);
    if (a->noticed < 0 && (count < a->own_count || (grew && count > there)))
        a->own_count = count;
    a->noticed = seen->leaving > 0 ? a->own_count : -1;
}

/* What others write becomes the user's own minimum. But a tool may have derived it from gtm's, such
 * as a deploy script that subtracts one, and only the user can tell. Call this before a->seen is
 * replaced. */
static void note_own_minimum(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    const struct gtm_json *reported = fleets__seen(a->site);
    int64_t own = a->has_seen ? a->seen.own_floor : fleets__count(reported, "own_floor");
    int64_t minimum = a->has_seen ? a->seen.floor : fleets__count(reported, "floor");
    if (fleets__mode(a->site->fleet) == GTM_FLEET_ADVICE || !fleets__allowed(a->site) ||
        (seen->own_floor >= 0 && seen->own_floor <= a->own_before))
        a->own_before = -1;
    else if (a->own_before < 0 && minimum > own && seen->own_floor > own)
        a->own_before = own;
}

void fleets__take_seen(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    /* An order whose answer was lost may have been carried out. */
    bool ours = a->call == FLEETS_ORDERS || a->call == FLEETS_RELEASES ||
                (a->orders.count && seen->floor == a->sent.floor);
    if (!ours && a->confirmed >= 0 && seen->floor >= 0 && seen->floor != a->confirmed)
        changed_by_another(a, seen);
    if (a->call == FLEETS_ORDERS)
        a->taken = a->sent;
    else if (a->call == FLEETS_RELEASES)
        a->taken = (struct fleets__ordered){.floor = -1};
    a->confirmed = seen->floor;
    note_notice(a, seen);
    note_own_minimum(a, seen);
    a->seen = *seen;
    a->has_seen = true;
    if (seen->autoscaler[0])
        memcpy(a->owner, seen->autoscaler, sizeof(a->owner));
    for (size_t i = 0; i < seen->pools_count; i++)
        if (seen->pools[i].closed)
            close_pool(a, &seen->pools[i]);
    note_size(a, seen->ready >= 0 ? seen->ready : seen->floor);
}

bool fleets__owner_is_gone(const struct fleets__actor *a)
{
    return a->owner[0] && a->has_seen && !a->seen.autoscaler[0];
}

/* --- orders --- */

/* Returns true in an emergency: a loss, or an operator's `scale`. Each new one bypasses the usual
 * delays, and has the quotas read again. */
static bool note_emergency(struct fleets__actor *a, const struct policy_survey *survey)
{
    const struct policy_service *service = fleets__service(a->site->fleet, survey);
    size_t lost = 0;
    for (size_t i = 0; service && i < service->sites_count; i++)
        lost += fleets__is_lost(a->site->fleet, service, &service->sites[i]);
    int64_t until = gtm_json_i64(fleets__scale(a->site), "until", 0);
    bool asked = until && until != a->scale_until;
    if (asked || lost > a->lost) {
        a->urged = false;
        a->rereads = true;
        a->insist_ms = 0;
    }
    if (asked) /* a loss bypasses the back-off through urgent_sent */
        a->orders.next_ms = 0;
    a->lost = lost;
    a->scale_until = until;
    return lost || until;
}

/* After an hour it tries once more, since two deploys in a row are no lasting rival. */
static bool has_rival(struct fleets__actor *a)
{
    int64_t wall_ms = fleets__wall_ms(a->site->fleet->fleets);
    if (a->put_backs >= FLEETS_PUT_BACKS && a->put_back_ms <= wall_ms - FLEETS_HOUR_MS) {
        a->put_backs = FLEETS_PUT_BACKS - 1;
        a->put_back_ms = wall_ms;
    }
    return a->put_backs >= FLEETS_PUT_BACKS;
}

static int64_t step_down(struct fleets__actor *a, int64_t there, int64_t aim, bool loss)
{
    const struct fleets__site *site = a->site;
    const struct gtm_fleets *fleets = site->fleet->fleets;
    char subject[FLEETS_KEY_BYTES];
    if (now_of(a) < a->lower_ms || fleets__owner_is_gone(a))
        return there;
    /* The actor applies the leader's holds itself, since there may be no leader. */
    if (loss || !fleets__fresh(fleets) || gtm_json_bool(site->share, "held", true) ||
        gtm_facts_paused(gtm_state_facts(fleets->opts.state)) || fleets__operation(fleets, subject))
        return there;
    return gtm_max(aim, there - gtm_max((int64_t)((double)there * POLICY_DESCENT_STEP), 1));
}

bool fleets__next_order(struct fleets__actor *a, const struct policy_survey *survey,
                        struct fleets__ordered *ret, bool *ret_urgent)
{
    const struct fleets__site *site = a->site;
    int64_t aim = fleets__floor_now(site, survey, ret_urgent);
    int64_t there = a->seen.floor >= 0 ? a->seen.floor : a->taken.floor;
    int64_t ceiling = fleets__ceiling(&a->seen, NULL);
    bool loss = *ret_urgent, emergency = note_emergency(a, survey), rival = has_rival(a);
    a->aim = -1;
    if (aim < 0 || fleets__mode(site->fleet) != GTM_FLEET_ACTING || !fleets__allowed(site) ||
        (rival && !emergency))
        return false;
    if (a->noticed >= 0)
        aim = gtm_max(aim, a->noticed) + a->seen.leaving;
    if (a->seen.autoscaler[0])
        aim = gtm_max(aim, a->seen.own_floor);
    if (ceiling >= 0 && aim > ceiling) /* a quota that was cut stops nothing that runs */
        aim = gtm_max(ceiling, there < aim ? there : aim);
    a->aim = aim;
    if (rival && (aim <= there || now_of(a) < a->insist_ms))
        return false;
    ret->floor = aim >= there ? aim : step_down(a, there, aim, loss || a->noticed >= 0);
    /* The clients of the lost region are on their way here. */
    gtm_invariant(!loss || ret->floor >= there, "no minimum is lowered while a region is lost");
    /* The provider would refuse it, and every later request would wait for the back-off. */
    gtm_invariant(ceiling < 0 || ret->floor <= gtm_max(ceiling, there),
                  "a minimum is never raised above the provider's maximum");
    ret->warm = a->seen.warm < 0 ? 0 : gtm_max(fleets__count(site->share, "warm"), 0);
    if (ret->warm < a->taken.warm && !fleets__fresh(site->fleet->fleets))
        ret->warm = a->taken.warm;
    fit_mix(a, ret);
    *ret_urgent = loss && ret->floor > there;
    if (loss || (a->noticed >= 0 && aim > there))
        a->lower_ms = now_of(a) + site->fleet->conf->lower_after_ms;
    return ret->floor != there || ret->warm != a->taken.warm || !same_mix(ret, &a->taken);
}

/* --- start times, measured until replicas serve --- */

static void note_start(struct fleets__actor *a, enum policy_room tier, uint64_t took_ms)
{
    struct fleets__starts *s = &a->starts[tier];
    if (s->count == FLEETS_STARTS_KEPT)
        memmove(s->took_ms, s->took_ms + 1, --s->count * sizeof(s->took_ms[0]));
    s->took_ms[s->count++] = (int64_t)took_ms;
}

void fleets__watch_starts(struct fleets__actor *a)
{
    const struct gtm_fleets *fleets = a->site->fleet->fleets;
    const struct gtm_capacity_conf *conf = &fleets->intent->capacity;
    int64_t ready = a->seen.ready, wall_ms = fleets__wall_ms(fleets);
    if (a->awaited > a->aim) /* nobody waits for them any more */
        a->awaited = 0;
    if (a->awaited && ready >= a->awaited) {
        if (a->measures) {
            note_start(a, a->tier, now_of(a) - a->awaited_ms);
            a->starts[a->tier].success_ms = wall_ms;
        }
        a->awaited = a->late_ms = 0;
    }
    if (ready < 0 || ready >= a->aim) {
        a->awaited = a->late_ms = 0;
        return;
    }
    if (!a->awaited) {
        a->awaited = a->aim;
        a->awaited_ms = now_of(a);
        a->tier = a->aim - ready <= a->seen.warm ? POLICY_WARM : POLICY_BURST;
        a->measures = a->aim > a->seen.floor;
    }
    uint64_t waited_ms = now_of(a) - a->awaited_ms;
    if (a->tier == POLICY_WARM && a->measures && waited_ms > conf->warm_ms) {
        note_start(a, POLICY_WARM, waited_ms);
        a->warm_missed_ms = wall_ms;
        a->tier = POLICY_BURST;
    }
    if (!a->late_ms && waited_ms > conf->burst_ms)
        a->late_ms = wall_ms;
    if (a->late_ms == wall_ms || a->warm_missed_ms == wall_ms)
        a->compare_ms = 0;
}
