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

int64_t fleets__lowest_maximum(const struct gtm_act_seen *seen, const char **ret_what)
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

bool fleets__is_pool_closed(const struct fleets__actor *a, const struct gtm_act_pool *pool)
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
    if (i == GTM_ACT_POOLS_MAX || fleets__is_pool_closed(a, pool))
        return;
    struct fleets__closed_pool *c = &a->closed[i];
    bool again = i < a->closed_count && now_ms - c->until_ms < c->for_ms;
    c->for_ms = !again ? CLOSED_MS : c->for_ms < CLOSED_MAX_MS ? 2 * c->for_ms : CLOSED_MAX_MS;
    c->until_ms = now_ms + c->for_ms;
    c->pool = *pool;
    a->closed_count += i == a->closed_count;
}

/* Spreads the order's minimum over the open pools of the mix, in its proportions. With none open
 * the provider chooses. It also does without the key `mix`, since prices alone give gtm no
 * permission to change how instances are bought. */
static void fit_mix(const struct fleets__actor *a, struct fleets__order *order)
{
    size_t count = fleets__read_pools(gtm_json_get(a->site->alloc, "mix"), order->mix);
    int64_t all = 0, before = 0, given = 0;
    order->mix_count = 0;
    for (size_t i = 0; a->site->fleet->conf->has_mix && i < count; i++) {
        if (order->mix[i].count > 0 && !fleets__is_pool_closed(a, &order->mix[i])) {
            all += order->mix[i].count;
            order->mix[order->mix_count++] = order->mix[i];
        }
    }
    for (size_t i = 0; all > 0 && i < order->mix_count; i++) {
        before += order->mix[i].count;
        order->mix[i].count = (before * order->minimum + all / 2) / all - given;
        given += order->mix[i].count;
    }
}

static bool same_mix(const struct fleets__order *a, const struct fleets__order *b)
{
    for (size_t i = 0; a->mix_count == b->mix_count && i < a->mix_count; i++)
        if (!same_pool(&a->mix[i], &b->mix[i]) || a->mix[i].count != b->mix[i].count)
            return false;
    return a->mix_count == b->mix_count;
}

/* --- answers --- */

/* A raise counts as a revert only when it undoes a step down, since people raise minimums in an
 * emergency. */
static void note_foreign_change(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    const struct fleets__fleet *fleet = a->site->fleet;
    int64_t wall_ms = fleets__wall_ms(fleet->fleets);
    bool undone = seen->floor < a->confirmed ? seen->floor < a->goal : a->lowered;
    a->lower_ms = now_of(a) + fleet->conf->lower_after_ms;
    a->lowered = false;
    if (undone && a->reverts >= FLEETS_REVERTS_MAX)
        a->overrule_ms = now_of(a) + FLEETS_MINUTE_MS;
    if (!undone || fleets__mode(fleet) != GTM_FLEET_ACTING || a->reverts >= FLEETS_REVERTS_MAX)
        return;
    a->reverts = a->reverted_ms > wall_ms - FLEETS_HOUR_MS ? a->reverts + 1 : 1;
    a->reverted_ms = wall_ms;
    snprintf(a->rival, sizeof(a->rival), "%s",
             seen->changed_by[0] ? seen->changed_by : "somebody whom the provider does not name");
    gtm_log(GTM_LOG_WARN, "fleets", "something else has changed the minimum replicas back",
            gtm_kv_str("fleet", fleet->conf->name), gtm_kv_str("region", a->site->name),
            gtm_kv_str("by", a->rival), gtm_kv_int("from", a->confirmed),
            gtm_kv_int("to", seen->floor));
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
static void note_leaving(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    int64_t count = gtm_max(gtm_max(seen->wanted, seen->ready), 0);
    int64_t current = seen->floor >= 0 ? seen->floor : a->accepted.minimum;
    bool grew = !a->has_seen || count > gtm_max(a->seen.wanted, a->seen.ready);
    if (a->count_at_notice < 0 && (count < a->own_count || (grew && count > current)))
        a->own_count = count;
    a->count_at_notice = seen->leaving > 0 ? a->own_count : -1;
}

/* What others write becomes the user's own minimum. But a tool may have derived it from gtm's, such
 * as a deploy script that subtracts one, and only the user can tell. Call this before a->seen is
 * replaced. */
static void note_own_minimum(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    const struct gtm_json *reported = fleets__seen(a->site);
    int64_t own = a->has_seen ? a->seen.own_floor : fleets__count(reported, "own_floor");
    int64_t minimum = a->has_seen ? a->seen.floor : fleets__count(reported, "floor");
    if (fleets__mode(a->site->fleet) == GTM_FLEET_DRY_RUN || !fleets__is_approved(a->site) ||
        (seen->own_floor >= 0 && seen->own_floor <= a->own_before))
        a->own_before = -1;
    else if (a->own_before < 0 && minimum > own && seen->own_floor > own)
        a->own_before = own;
}

void fleets__apply_seen(struct fleets__actor *a, const struct gtm_act_seen *seen)
{
    /* An order whose answer was lost may have been carried out. */
    bool ours = a->call == FLEETS_ORDERING || a->call == FLEETS_RELEASING ||
                (a->order_errors.count && seen->floor == a->sent.minimum);
    if (!ours && a->confirmed >= 0 && seen->floor >= 0 && seen->floor != a->confirmed)
        note_foreign_change(a, seen);
    if (a->call == FLEETS_ORDERING)
        a->accepted = a->sent;
    else if (a->call == FLEETS_RELEASING)
        a->accepted = (struct fleets__order){.minimum = -1};
    a->confirmed = seen->floor;
    note_leaving(a, seen);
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
    int64_t until = gtm_json_i64(fleets__active_scale(a->site), "until", 0);
    bool asked = until && until != a->scale_until;
    if (asked || lost > a->lost) {
        a->urgent_sent = false;
        a->reread_limits = true;
        a->overrule_ms = 0;
    }
    if (asked) /* a loss bypasses the back-off through urgent_sent */
        a->order_errors.next_ms = 0;
    a->lost = lost;
    a->scale_until = until;
    return lost || until;
}

/* After an hour it tries once more, since two deploys in a row are no lasting rival. */
static bool has_rival(struct fleets__actor *a)
{
    int64_t wall_ms = fleets__wall_ms(a->site->fleet->fleets);
    if (a->reverts >= FLEETS_REVERTS_MAX && a->reverted_ms <= wall_ms - FLEETS_HOUR_MS) {
        a->reverts = FLEETS_REVERTS_MAX - 1;
        a->reverted_ms = wall_ms;
    }
    return a->reverts >= FLEETS_REVERTS_MAX;
}

static int64_t step_down(struct fleets__actor *a, int64_t current, int64_t goal, bool loss)
{
    const struct fleets__site *site = a->site;
    const struct gtm_fleets *fleets = site->fleet->fleets;
    char subject[FLEETS_KEY_BYTES];
    if (now_of(a) < a->lower_ms || fleets__owner_is_gone(a))
        return current;
    /* The actor applies the leader's holds itself, since there may be no leader. */
    if (loss || !fleets__store_is_fresh(fleets) || gtm_json_bool(site->alloc, "held", true) ||
        gtm_facts_paused(gtm_state_facts(fleets->opts.state)) ||
        fleets__find_operation(fleets, subject))
        return current;
    return gtm_max(goal, current - gtm_max((int64_t)((double)current * POLICY_DESCENT_STEP), 1));
}

bool fleets__next_order(struct fleets__actor *a, const struct policy_survey *survey,
                        struct fleets__order *ret, bool *ret_urgent)
{
    const struct fleets__site *site = a->site;
    int64_t goal = fleets__minimum_now(site, survey, ret_urgent);
    int64_t current = a->seen.floor >= 0 ? a->seen.floor : a->accepted.minimum;
    int64_t maximum = fleets__lowest_maximum(&a->seen, NULL);
    bool loss = *ret_urgent, emergency = note_emergency(a, survey), rival = has_rival(a);
    a->goal = -1;
    if (goal < 0 || fleets__mode(site->fleet) != GTM_FLEET_ACTING || !fleets__is_approved(site) ||
        (rival && !emergency))
        return false;
    if (a->count_at_notice >= 0)
        goal = gtm_max(goal, a->count_at_notice) + a->seen.leaving;
    if (a->seen.autoscaler[0])
        goal = gtm_max(goal, a->seen.own_floor);
    if (maximum >= 0 && goal > maximum) /* a quota that was cut stops nothing that runs */
        goal = gtm_max(maximum, current < goal ? current : goal);
    a->goal = goal;
    if (rival && (goal <= current || now_of(a) < a->overrule_ms))
        return false;
    ret->minimum =
        goal >= current ? goal : step_down(a, current, goal, loss || a->count_at_notice >= 0);
    /* The clients of the lost region are on their way here. */
    gtm_invariant(!loss || ret->minimum >= current, "no minimum is lowered while a region is lost");
    /* The provider would refuse it, and every later request would wait for the back-off. */
    gtm_invariant(maximum < 0 || ret->minimum <= gtm_max(maximum, current),
                  "a minimum is never raised above the provider's maximum");
    ret->warm = a->seen.warm < 0 ? 0 : gtm_max(fleets__count(site->alloc, "warm"), 0);
    if (ret->warm < a->accepted.warm && !fleets__store_is_fresh(site->fleet->fleets))
        ret->warm = a->accepted.warm;
    fit_mix(a, ret);
    *ret_urgent = loss && ret->minimum > current;
    if (loss || (a->count_at_notice >= 0 && goal > current))
        a->lower_ms = now_of(a) + site->fleet->conf->lower_after_ms;
    return ret->minimum != current || ret->warm != a->accepted.warm || !same_mix(ret, &a->accepted);
}

/* --- start times, measured until replicas serve --- */

static void note_start(struct fleets__actor *a, enum policy_tier tier, uint64_t took_ms)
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
    if (a->awaited > a->goal) /* nobody waits for them any more */
        a->awaited = 0;
    if (a->awaited && ready >= a->awaited) {
        if (a->measures) {
            note_start(a, a->tier, now_of(a) - a->awaited_ms);
            a->starts[a->tier].success_ms = wall_ms;
        }
        a->awaited = a->late_ms = 0;
    }
    if (ready < 0 || ready >= a->goal) {
        a->awaited = a->late_ms = 0;
        return;
    }
    if (!a->awaited) {
        a->awaited = a->goal;
        a->awaited_ms = now_of(a);
        a->tier = a->goal - ready <= a->seen.warm ? POLICY_WARM : POLICY_BURST;
        a->measures = a->goal > a->seen.floor;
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
