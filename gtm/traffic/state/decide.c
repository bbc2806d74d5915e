/* SPDX-License-Identifier: Apache-2.0
 *
 * The machine that decides: what targets say becomes the health of addresses, and in a panic
 * failures of content are held. The rest of it is in shares.c and loads.c. Control thread.
 */
#include "gtm/traffic/state/decide.h"

#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/merge.h"
#include "policies/policy.h"

#include <stdio.h>
#include <string.h>

#define STRAGGLER_MS 10000u /* after a panic, an address that recovers so soon has not failed */

/* Where results go: the state in force, or one that is being prepared (then quietly). */
struct settling {
    struct gtm_state *state;
    struct gtm_state_next *next;
    struct gtm_touched *touched; /* NULL: prepared */
    uint64_t now_ms;             /* monotonic */
    int64_t since_ms;            /* Unix time, of what changes */
};

/* What is heard of now may be old: after a restart, and when a successor begins. */
static bool begins(const struct settling *s)
{
    return !s->state->now || !s->state->decide->fed;
}

/* Then: did all failures of content begin before what a panic looks at? */
static bool long_ago(const struct settling *s, const struct gtm_address *address)
{
    int64_t before = gtm_wall_ms(s->state->clock) - POLICY_PANIC_WINDOW_MS;
    for (uint32_t i = address->first; i; i = s->next->slots[i - 1].next) {
        const struct gtm_slot *slot = &s->next->slots[i - 1];
        if (slot->content && slot->health == GTM_HEALTH_DOWN && slot->since_ms >= before)
            return false;
    }
    return true;
}

/* Does content alone take the address down? Returns whether that changed. */
static bool note_content(const struct settling *s, size_t pool, struct gtm_address *address)
{
    bool content = gtm_state__by_content(s->next, pool, address);
    if (content == (address->content_ms != 0))
        return false;
    address->content_ms = !content                            ? 0
                          : begins(s) && long_ago(s, address) ? 1
                                                              : gtm_state__panic_now(s->state);
    return true;
}

/* Gives an address the health that follows from its monitors. */
static void settle(const struct settling *s, size_t pool, size_t endpoint, enum gtm_family family,
                   const char *cause)
{
    struct gtm_facts *facts = s->next->facts;
    size_t at = (facts->base[pool] + endpoint) * 2 + family;
    const struct gtm_address *address = &s->next->addresses[at];
    enum gtm_health old = gtm_states_get(facts->states, pool, endpoint, family).health;
    bool spoke;
    enum gtm_health health = gtm_state__merged(s->next, pool, address, false, &spoke);
    bool doubted = address->held && !facts->recovery[at].kept;
    if (doubted)
        health = GTM_HEALTH_UNKNOWN; /* not believed: it serves, as unknown does */
    else if (health == GTM_HEALTH_DOWN && facts->recovery[at].kept)
        health = GTM_HEALTH_DEGRADED;
    else if (health == GTM_HEALTH_UNKNOWN && spoke)
        health = old; /* not decided: as before */
    facts->panic_held[at] = doubted;
    gtm_states_set_doubted(facts->states, pool, endpoint, family, doubted, s->touched);
    /* The servers of a panic recover one by one, which ends it for the last of them. */
    if (address->held || (health == GTM_HEALTH_UP && address->believed_ms &&
                          s->now_ms - address->believed_ms < STRAGGLER_MS))
        policy_recovery_forgive(&facts->recovery[at], s->now_ms);
    if (s->touched)
        gtm_state__recover(s->state, s->next, pool, endpoint, family, health);
    if (health == old)
        return;
    facts->since_ms[at] = s->since_ms;
    gtm_states_set_health(facts->states, pool, endpoint, family, health, s->touched);
    if (!s->touched)
        return;
    gtm_touched_add(s->touched, pool); /* unknown → up moves no answer, but the words */
    gtm_state__tell_health(s->state, pool, endpoint, old, health, cause);
}

void gtm_state__settle(struct gtm_state *state, size_t pool, size_t endpoint,
                       enum gtm_family family, const char *cause)
{
    struct settling s = {state, state->now, &state->now->touched, gtm_mono_ms(state->clock),
                         gtm_wall_ms(state->clock)};
    settle(&s, pool, endpoint, family, cause);
    gtm_touched_add(s.touched, pool);
    gtm_state__save_soon(state);
}

static void tell_panic(const struct settling *s, size_t pool, enum gtm_family family, bool on)
{
    const struct gtm_pool *p = &s->next->facts->intent->pools[pool];
    char subject[GTM_NAME_MAX + 8], cause[160];
    snprintf(subject, sizeof(subject), "pool/%s", p->name);
    snprintf(cause, sizeof(cause),
             on ? "failures of content would take down more than %.0f %% of its %s addresses "
                  "within a minute: held"
                : "no more than %.0f %% of its %s addresses fail: believed again",
             p->panic * 100, family == GTM_FAMILY_V4 ? "IPv4" : "IPv6");
    gtm_events_add(s->state->opts.events,
                   &(struct gtm_event){.type = GTM_EVENT_PANIC,
                                       .level = on ? GTM_LOG_ERROR : GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = on ? "off" : "on",
                                       .to = on ? "on" : "off",
                                       .cause = cause});
}

/* Decides whether the pool's failures of content are believed, and settles those for which that
 * changed. Without memory everything stays as decided. */
static void decide_panic(const struct settling *s, size_t pool, enum gtm_family family)
{
    struct gtm_facts *facts = s->next->facts;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    size_t count = 0;
    struct policy_panic_address *list = gtm_state__panic_list(s->next, pool, family, &count);
    if (!list)
        return;
    struct gtm_address *first = &s->next->addresses[facts->base[pool] * 2 + family];
    bool was = facts->panic[pool * 2 + family];
    bool on = policy_panic(list, count, p->panic, was, gtm_state__panic_now(s->state));
    facts->panic[pool * 2 + family] = on;
    if (on != was && s->touched)
        gtm_touched_add(s->touched, pool); /* the words */
    if (on != was && s->touched && !s->state->quiet)
        tell_panic(s, pool, family, on);
    size_t i = 0;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        if (!gtm_endpoint_has(&p->endpoints[e], family))
            continue;
        bool held = list[i++].held;
        if (held == first[e * 2].held)
            continue;
        first[e * 2].held = held;
        first[e * 2].believed_ms = held ? 0 : s->now_ms;
        for (uint32_t n = first[e * 2].first; n; n = s->next->slots[n - 1].next)
            gtm_state__mark(s->state, n - 1);
        settle(s, pool, e, family, held ? "panic: not believed" : "the panic is over");
    }
    gtm_invariant(i == count, "a panic looks at every address of its family");
    gtm_free(list);
}

static void heard(struct gtm_state *state, struct gtm_slot *slot, enum gtm_health old,
                  const struct gtm_change *change)
{
    struct gtm_state_next *now = state->now;
    const struct gtm_intent *intent = now->facts->intent;
    struct settling s = {state, now, &now->touched, gtm_mono_ms(state->clock), change->since_ms};
    (void)old;
    gtm_state__mark(state, (size_t)(slot - now->slots));
    size_t at = (now->facts->base[slot->pool] + slot->endpoint) * 2 + slot->family;
    if (note_content(&s, slot->pool, &now->addresses[at]))
        decide_panic(&s, slot->pool, (enum gtm_family)slot->family);
    char cause[256] = "";
    if (!state->quiet)
        snprintf(cause, sizeof(cause), "%s on %s: %s", intent->monitors[slot->monitor].name,
                 slot->family == GTM_FAMILY_V4 ? "ipv4" : "ipv6", change->evidence);
    settle(&s, slot->pool, slot->endpoint, (enum gtm_family)slot->family, cause);
    gtm_state__save_soon(state);
}

/* Since when the address is what it is: of the first of the monitors that say so. */
static int64_t since_of(const struct gtm_state_next *next, const struct gtm_address *address,
                        enum gtm_health health)
{
    int64_t since_ms = 0;
    for (uint32_t i = address->first; i; i = next->slots[i - 1].next) {
        const struct gtm_slot *slot = &next->slots[i - 1];
        if (slot->health == health && (!since_ms || slot->since_ms < since_ms))
            since_ms = slot->since_ms;
    }
    return since_ms;
}

/* Healths of a pool that is being prepared, from its slots. */
static void settle_pool(struct gtm_state *state, struct gtm_state_next *next, size_t pool)
{
    struct gtm_facts *facts = next->facts;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    struct settling s = {state, next, NULL, gtm_mono_ms(state->clock), gtm_wall_ms(state->clock)};
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        bool content = false;
        for (size_t e = 0; e < p->endpoints_count; e++) {
            struct gtm_address *address = &next->addresses[(facts->base[pool] + e) * 2 + f];
            note_content(&s, pool, address);
            content = content || address->content_ms || address->held;
        }
        if (content)
            decide_panic(&s, pool, (enum gtm_family)f);
        for (size_t e = 0; e < p->endpoints_count; e++) {
            size_t at = (facts->base[pool] + e) * 2 + f;
            if (!gtm_endpoint_has(&p->endpoints[e], f))
                continue;
            s.since_ms = state->now ? facts->since_ms[at] : 0;
            settle(&s, pool, e, (enum gtm_family)f, "");
            if (!state->now)
                facts->since_ms[at] =
                    since_of(next, &next->addresses[at],
                             gtm_states_get(facts->states, pool, e, (enum gtm_family)f).health);
        }
    }
}

/* --- the machine --- */

static int prepare(struct gtm_state *state, struct gtm_state_next *next)
{
    int rc = 0;
    if (!state->now && state->memory)
        gtm_earlier_recall(state, next);
    for (size_t p = 0; p < next->facts->intent->pools_count; p++)
        settle_pool(state, next, p);
    if (!state->now) {
        rc = gtm_state__boot_orders(state, next);
        gtm_earlier_recall_last_good(next);
    }
    if (!rc)
        rc = gtm_state__loads_prepared(state, next);
    if (!rc)
        gtm_state__shares_prepared(state, next);
    return rc;
}

static void committed(struct gtm_state *state)
{
    gtm_state__on_share(state);
    gtm_earlier_free(state->decide->earlier);
    state->decide->earlier = NULL;
    gtm_state__save_all(state);
}

static void release_touched(struct gtm_state *state)
{
    struct gtm_state_next *now = state->now;
    for (size_t i = 0; i < now->touched.count; i++) {
        gtm_state__release(state, now, now->touched.pools[i]);
        gtm_state__put_pool_sheds(state, now, now->touched.pools[i]);
    }
}

static void free_decide(struct gtm_state *state)
{
    if (state->decide) {
        gtm_earlier_free(state->decide->earlier);
        gtm_timer_free(state->decide->share_timer);
    }
    gtm_free(state->decide);
    gtm_memory_free(state->memory);
}

static const struct gtm_state_machine machine = {.restore = gtm_earlier_restore,
                                                 .prepare = prepare,
                                                 .committed = committed,
                                                 .heard = heard,
                                                 .ordered = gtm_state__share_ordered,
                                                 .put_share = gtm_state__put_share,
                                                 .put_sheds = gtm_state__put_sheds,
                                                 .settle = release_touched,
                                                 .free = free_decide};

static struct gtm_state *make(const struct gtm_state_opts *opts, bool for_all)
{
    struct gtm_state *state = gtm_state__new(opts, &machine);
    if (!state)
        return NULL;
    state->quiet = for_all; /* whoever follows its verdicts tells */
    state->memory = for_all ? NULL : gtm_memory_new(state);
    state->decide = gtm_calloc(1, sizeof(*state->decide));
    if (state->decide) {
        state->decide->for_all = for_all;
        state->decide->fed = !for_all;
        state->decide->earlier = gtm_earlier_new();
        state->decide->share_timer = gtm_timer_new(opts->loop, gtm_state__on_share, state);
    }
    if (!state->decide || !state->decide->earlier || !state->decide->share_timer ||
        (!for_all && !state->memory)) {
        gtm_state_free(state);
        return NULL;
    }
    return state;
}

struct gtm_state *gtm_state_new_alone(const struct gtm_state_opts *opts)
{
    return make(opts, false);
}

struct gtm_state *gtm_state_new_leader(const struct gtm_state_opts *opts)
{
    return make(opts, true);
}

/* --- what vantages agree on --- */

static struct gtm_slot *slot_of(const struct gtm_state_next *now, const struct gtm_state_fed *fed)
{
    size_t at = (now->facts->base[fed->pool] + fed->endpoint) * 2 + fed->family;
    for (uint32_t i = now->addresses[at].first; i; i = now->slots[i - 1].next)
        if (now->slots[i - 1].monitor == fed->monitor)
            return &now->slots[i - 1];
    return NULL;
}

void gtm_state_feed(struct gtm_state *state, const struct gtm_state_fed *fed)
{
    const struct gtm_intent *intent = state->now ? state->now->facts->intent : NULL;
    if (!intent || fed->pool >= intent->pools_count || fed->family >= GTM_FAMILY_COUNT ||
        fed->endpoint >= intent->pools[fed->pool].endpoints_count)
        return;
    struct gtm_slot *slot = slot_of(state->now, fed);
    if (!slot)
        return;
    if (slot->quorum != fed->quorum) { /* for people, but also for them it is news */
        slot->quorum = fed->quorum;
        gtm_touched_add(&state->now->touched, fed->pool);
    }
    if (slot->struggle != fed->struggle) {
        slot->struggle = fed->struggle;
        gtm_state__watch(state, state->now, fed->pool);
    }
    if (slot->pretended != fed->pretended) {
        slot->pretended = fed->pretended;
        gtm_touched_add(&state->now->touched, fed->pool);
    }
    if (slot->health == fed->health && slot->content == fed->content)
        return;
    struct gtm_change change = {.health = fed->health,
                                .content = fed->content,
                                .quorum = fed->quorum,
                                .since_ms = fed->since_ms};
    if (fed->health == GTM_HEALTH_DOWN)
        snprintf(change.evidence, sizeof(change.evidence), "%s", fed->why(fed->ctx));
    gtm_state__hear(state, slot, &change);
}

void gtm_state_fed(struct gtm_state *state)
{
    gtm_invariant(state->decide && state->decide->for_all, "only a leader is fed");
    state->decide->fed = true;
    if (state->now)
        gtm_state__publish(state);
}

void gtm_state_take_loads(struct gtm_state *state, const struct gtm_state *from)
{
    bool wanted = state->now && state->now->steers_by_load;
    if (wanted && from->now && state->now->facts->intent == from->now->facts->intent)
        memcpy(state->now->facts->loads, from->now->facts->loads,
               state->now->facts->endpoints * sizeof(*state->now->facts->loads));
}

int gtm_state_resume_named(struct gtm_state *state, const char *pool, const char *endpoint,
                           const char *owner)
{
    int p = state->now ? gtm_intent_pool(state->now->facts->intent, pool) : -1;
    int e = p >= 0 ? gtm_pool_endpoint(&state->now->facts->intent->pools[p], endpoint) : -1;
    return e < 0 ? GTM_ENOTFOUND : gtm_state_resume(state, (size_t)p, (size_t)e, owner);
}
