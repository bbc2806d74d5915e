/* SPDX-License-Identifier: Apache-2.0
 *
 * Puts the decisions of policies/impairment.h in force, and reports them. Control thread.
 */
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/model/capacity.h"
#include "gtm/model/flags.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/traffic/state/decide.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/policy.h"

#include <math.h>
#include <stdio.h>

#define HURRY_MS   10000u /* a hurried ramp takes so long */
#define WATCH_MS   120000u
#define TOGETHER_S 3

/* --- which pools --- */

struct reach {
    struct gtm_state_next *next;
    long first;
    bool elsewhere, standbys;
    uint64_t ttl_ms;
};

static void note_pool(void *ctx, unsigned pool)
{
    struct reach *reach = ctx;
    struct gtm_spill *s = gtm_state__spill_of(reach->next, pool);
    reach->first = reach->first < 0 ? (long)pool : reach->first;
    reach->elsewhere |= reach->first != (long)pool;
    if (!s)
        return;
    s->has_fallback |= reach->elsewhere;
    s->has_standbys |= reach->standbys;
    s->ttl_ms = reach->ttl_ms > s->ttl_ms ? reach->ttl_ms : s->ttl_ms;
}

void gtm_state__impaired_prepared(const struct gtm_state *state, struct gtm_state_next *next)
{
    const struct gtm_intent *intent = next->facts->intent;
    unsigned *ttls_s = gtm_intent_name_ttls(intent);
    for (unsigned i = 0; i < intent->policies_count; i++) {
        struct reach reach = {next, -1, intent->policies[i].all_down == GTM_ALL_DOWN_FAIL_CLOSED,
                              intent->policies[i].steer == GTM_STEER_FAILOVER,
                              ttls_s ? ttls_s[i] * UINT64_C(1000) : 0};
        policy_pools(intent, i, note_pool, &reach);
        if (reach.elsewhere && reach.first >= 0)
            note_pool(&reach, (unsigned)reach.first);
    }
    gtm_free(ttls_s);
    for (size_t i = 0; i < next->spills_count; i++) {
        const struct gtm_pool *p = &intent->pools[next->spills[i].pool];
        bool always = p->autoshift;
        for (int what = 0; what < GTM_LOAD_COUNT; what++)
            always |= gtm_pool_reports(intent, p, (enum gtm_load)what);
        next->spills[i].watch_until_ms = always ? UINT64_MAX : gtm_mono_ms(state->clock) + 5000;
    }
    for (size_t i = 0; i < intent->capacity.load_count; i++)
        gtm_state__spill_of(next, intent->capacity.load[i].pool)->watch_until_ms = UINT64_MAX;
}

void gtm_state__watch(const struct gtm_state *state, struct gtm_state_next *next, size_t pool)
{
    struct gtm_spill *s = gtm_state__spill_of(next, pool);
    if (s && s->watch_until_ms != UINT64_MAX)
        s->watch_until_ms = gtm_mono_ms(state->clock) + WATCH_MS;
}

/* --- safety rules --- */

static bool is_on(const void *facts, const char *name)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_order *order =
        gtm_order_key_of("switch", name, key)
            ? gtm_orders_get(&((const struct gtm_facts *)facts)->orders, key)
            : NULL;
    return order && order->on == GTM_SWITCH_ON;
}

static bool breaks_assertion(const struct gtm_facts *facts, const struct gtm_rule *rule,
                             size_t pool, unsigned region)
{
    unsigned whole = 0;
    bool named = false;
    for (size_t i = 0; i < rule->regions_count; i++) {
        size_t serving = 0;
        gtm_facts_region_endpoints(facts, rule->regions[i], &serving);
        named |= rule->regions[i] == region;
        whole += rule->regions[i] != region && serving > 0 &&
                 gtm_facts_least_shed(facts, pool, rule->regions[i]) == 0;
    }
    return named && whole < rule->at_least;
}

/* The rules on headroom and empty regions hold by themselves: some users stay, and only those
 * leave who fit elsewhere. Returns NULL if no rule blocks the shift. */
static const char *blocking_rule(const struct gtm_facts *facts, size_t pool, unsigned region)
{
    const struct gtm_rule *rule;
    for (size_t i = 0; (rule = gtm_intent_rule(facts->intent, i)); i++) {
        struct policy_ruling ruling = {0};
        if (rule->when == GTM_RULE_PLANNED)
            continue;
        if (rule->kind == GTM_RULE_GATE)
            policy_gate(rule, is_on, facts, true, &ruling);
        if (ruling.word == POLICY_RULE_BLOCKED || breaks_assertion(facts, rule, pool, region))
            return rule->name;
    }
    return NULL;
}

/* --- every second --- */

/* What one step has found for all addresses of a pool. */
struct findings {
    struct policy_need_signs need;
    bool checks_may_err;
    bool all_doubted[GTM_FAMILY_COUNT];
};

static void keep(struct gtm_state *state, size_t pool, size_t e, unsigned family,
                 const struct findings *found)
{
    struct gtm_state_next *now = state->now;
    size_t at = (now->facts->base[pool] + e) * 2 + family;
    struct gtm_address *a = &now->addresses[at];
    struct policy_recovery *r = &now->facts->recovery[at];
    struct policy_need_signs signs = found->need;
    bool down = r->state == POLICY_RECOVERY_DOWN;
    signs.kept = r->kept;
    signs.doubted =
        a->held || (a->believed_ms && signs.now_ms - a->believed_ms < POLICY_PANIC_WINDOW_MS);
    if (!(a->held && found->all_doubted[family]))
        signs.response = gtm_state__response(
            state, pool, at, found->checks_may_err && (signs.overloaded || r->kept));
    r->kept = policy_need_step(&a->need, &signs);
    if (r->kept != signs.kept)
        gtm_state__settle(state, pool, e, (enum gtm_family)family,
                          r->kept ? "it still answers, and the others lack the headroom"
                                  : "it no longer answers, or is no longer needed");
    if (r->kept && down && !gtm_facts_paused(now->facts)) /* it has answered, so it is warm */
        gtm_state__hurry(state, pool, e, family, true);
}

static void put_shift(struct gtm_state *state, size_t pool, size_t e, unsigned family,
                      const struct policy_autoshift *shift)
{
    struct gtm_state_next *now = state->now;
    size_t at = (now->facts->base[pool] + e) * 2 + family;
    struct policy_recovery *r = &now->facts->recovery[at];
    unsigned shifted =
        (unsigned)gtm_max(lround(1000 * shift->shifted), now->addresses[at].need.withheld);
    uint8_t failing = (uint8_t)lround(100 * shift->told);
    if (r->shifted == shifted && r->impairment == shift->alarm && r->failing == failing)
        return;
    /* A verdict has room for no further number, and a serving address does not need this
     * one. */
    if (shift->alarm && !r->impairment && r->state == POLICY_RECOVERY_SERVING)
        r->since_ms = gtm_mono_ms(state->clock);
    r->shifted = shifted;
    r->impairment = (uint8_t)shift->alarm;
    r->failing = failing;
    gtm_touched_add(&now->touched, pool);
    gtm_state__put_share(state, now, pool, e, family);
}

static void tell(struct gtm_state *state, const struct gtm_spill *s, size_t r)
{
    const struct gtm_intent *intent = state->now->facts->intent;
    bool away = s->shifts[r].shifted > 0;
    char subject[2 * GTM_NAME_MAX + 8], cause[128] = "autoshift: its users are back";
    snprintf(subject, sizeof(subject), "pool/%s/%s", intent->pools[s->pool].name,
             intent->regions[s->region_of[r]].name);
    if (away)
        snprintf(
            cause, sizeof(cause), "autoshift: the region %s",
            policy_impairment_text(s->shifts[r].alarm ? s->shifts[r].alarm : s->shifts[r].cause));
    gtm_events_add(state->opts.events,
                   &(struct gtm_event){.type = GTM_EVENT_SPILLOVER,
                                       .level = away ? GTM_LOG_WARN : GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = away ? "all" : "shifted",
                                       .to = away ? "shifted" : "all",
                                       .cause = cause});
}

/* A blind shift can overload the next region, so only `autoshift: true` allows one. */
static bool may_shift(const struct gtm_pool *pool, const struct policy_region_signs *signs,
                      size_t count)
{
    for (size_t r = 0; !pool->has_autoshift && r < count; r++)
        if (signs[r].serving > 0 && signs[r].utilisation < 0)
            return false;
    return pool->autoshift;
}

/* Returns how long the users and the figures take to follow a change. */
static uint64_t decide(struct gtm_state *state, struct gtm_spill *s,
                       struct policy_region_signs *signs)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *p = &facts->intent->pools[s->pool];
    struct policy_autoshift_times times = {gtm_mono_ms(state->clock), 0, p->failback_ramp_ms,
                                           gtm_intent_survives(facts->intent), s->has_fallback};
    bool away[GTM_REGIONS_MAX];
    for (size_t r = 0; r < s->count; r++)
        times.lag_ms = signs[r].figures_ms > times.lag_ms ? signs[r].figures_ms : times.lag_ms;
    times.lag_ms += s->ttl_ms ? s->ttl_ms : gtm_state__ttl_ms(state->now, s->pool);
    bool allowed = may_shift(p, signs, s->count);
    for (size_t r = 0; r < s->count; r++)
        signs[r].blocked = !allowed; /* also in a rehearsal */
    gtm_state__weigh_drill(state, s, signs, &times);
    policy_impairment_step(s->shifts, signs, s->count, &times);
    for (size_t r = 0; r < s->count; r++) {
        away[r] = s->shifts[r].shifted > 0;
        s->shifts[r].shifted *= p->autoshift && !signs[r].forced_up;
        /* By default, a region that is full but fails nothing is left to spillover. */
        bool harmless = !p->has_autoshift && !s->shifts[r].alarm;
        signs[r].blocked = !allowed || harmless || signs[r].forced_up ||
                           (s->shifts[r].now && blocking_rule(facts, s->pool, s->region_of[r]));
    }
    if (p->autoshift && !gtm_facts_paused(facts))
        policy_autoshift_step(s->shifts, signs, s->count, &times);
    for (size_t r = 0; r < s->count; r++)
        if (away[r] != (s->shifts[r].shifted > 0))
            tell(state, s, r);
    return times.lag_ms;
}

/* Only a number from its query ends a trial: without one, the address may be dead. */
static void prolong_trial(const struct gtm_state *state, size_t at)
{
    const struct gtm_state_next *own = gtm_state__own_evidence(state);
    const struct gtm_state_opts *node = state->followed ? &state->followed->opts : &state->opts;
    struct policy_recovery *r = &state->now->facts->recovery[at];
    uint64_t now_ms = gtm_mono_ms(state->clock), most_ms = POLICY_TRIAL_MS - POLICY_CONFIRM_MS;
    struct health_report report;
    if (!r->trial || r->state != POLICY_RECOVERY_RAMPING || now_ms < r->since_ms + most_ms)
        return;
    for (uint32_t i = own->addresses[at].first; i && node->report; i = own->slots[i - 1].next)
        if (own->slots[i - 1].key && node->report(node->ctx, own->slots[i - 1].key, &report) &&
            report.last == HEALTH_RESULT_LOCAL)
            r->since_ms = now_ms - most_ms;
}

/* A server may fail its check on purpose, to say that another one has the role. That is not so
 * where several are known to serve side by side. */
static bool may_doubt_checks(const struct gtm_facts *facts, struct gtm_spill *s)
{
    const struct gtm_pool *p = &facts->intent->pools[s->pool];
    unsigned up = 0;
    for (size_t e = 0; s->together_s < TOGETHER_S && up < 2 && e < p->endpoints_count; e++)
        up += p->endpoints[e].weight > 0 &&
              gtm_states_get(facts->states, s->pool, e, !p->endpoints[e].has_v4).health ==
                  GTM_HEALTH_UP;
    if (s->together_s < TOGETHER_S)
        s->together_s = up > 1 ? s->together_s + 1 : 0;
    return s->together_s >= TOGETHER_S && p->panic > 0 && !s->has_fallback && !s->has_standbys;
}

/* Users who have a fallback are kept from it only by an overload that spreads between regions. */
static bool is_headroom_short(const struct gtm_facts *facts, const struct gtm_spill *s,
                              const struct policy_region_signs *signs)
{
    enum policy_headroom headroom = policy_pool_headroom(s->shifts, signs, s->count);
    return !gtm_pool_needs_role(facts->intent, s->pool, GTM_MONITOR_PRIMARY) &&
           (s->has_fallback ? headroom == POLICY_HEADROOM_LACKING && s->count > 1
                            : headroom != POLICY_HEADROOM_ENOUGH);
}

/* A panic that holds all that serves keeps them all. An address that was kept would pass for
 * healthy, and draw the users of the others. */
static bool is_all_doubted(const struct gtm_state_next *now, const struct gtm_spill *s,
                           enum gtm_family family)
{
    bool all = now->facts->panic[s->pool * 2 + family] && !s->has_fallback;
    for (size_t e = 0; all && e < now->facts->intent->pools[s->pool].endpoints_count; e++)
        all = now->addresses[(now->facts->base[s->pool] + e) * 2 + family].held ||
              !gtm_states_serves(now->facts->states, s->pool, e, family);
    return all;
}

static void step_pool(struct gtm_state *state, struct gtm_spill *s)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *p = &facts->intent->pools[s->pool];
    struct policy_region_signs signs[GTM_REGIONS_MAX];
    uint16_t place[GTM_REGIONS_MAX];
    gtm_state__read_signs(state, s, place, signs);
    struct findings found = {
        .need = {.now_ms = gtm_mono_ms(state->clock), .lag_ms = decide(state, s, signs)}};
    found.need.needed = is_headroom_short(facts, s, signs);
    found.checks_may_err = may_doubt_checks(facts, s);
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        found.all_doubted[f] = is_all_doubted(state->now, s, (enum gtm_family)f);
    bool paused = gtm_facts_paused(facts), calm = true;
    unsigned suffering = 0, overloaded = 0;
    for (size_t r = 0; r < s->count; r++) {
        suffering += s->shifts[r].now || signs[r].serving <= 0;
        overloaded += policy_region_is_overloaded(&s->shifts[r], &signs[r]);
    }
    for (size_t i = 0; i < 2 * p->endpoints_count; i++) {
        size_t at = facts->base[s->pool] * 2 + i, region = place[p->endpoints[i / 2].region];
        const struct policy_recovery *r = &facts->recovery[at];
        const struct policy_autoshift *shift = &s->shifts[region];
        if (!gtm_endpoint_has(&p->endpoints[i / 2], i % 2))
            continue;
        /* Its own region may look overloaded only because this address fails. */
        found.need.overloaded =
            found.need.needed &&
            overloaded > (s->count > 1 && policy_region_is_overloaded(shift, &signs[region]));
        keep(state, s->pool, i / 2, i % 2, &found);
        put_shift(state, s->pool, i / 2, i % 2, shift);
        prolong_trial(state, at);
        bool lately =
            policy_needed_within(&state->now->addresses[at].need, HURRY_MS, found.need.now_ms);
        bool cold = r->state == POLICY_RECOVERY_RAMPING && shift->now && signs[region].shed > 0 &&
                    suffering == 1;
        /* A server that flaps has no time to ramp, and rebalancing needs utilisations. */
        bool at_once = found.need.overloaded && r->falls > 1 && signs[region].utilisation < 0;
        if (!paused && !cold && (lately || r->kept))
            gtm_state__hurry(state, s->pool, i / 2, i % 2, at_once);
        calm &= !shift->cause && !r->kept &&
                (r->state == POLICY_RECOVERY_SERVING || r->state == POLICY_RECOVERY_DOWN);
    }
    if (!calm)
        gtm_state__watch(state, state->now, s->pool);
}

void gtm_state_weigh_impaired(struct gtm_state *state)
{
    uint64_t now_ms = gtm_mono_ms(state->clock);
    if (!state->now)
        return;
    for (size_t i = 0; i < state->now->spills_count; i++) {
        struct gtm_spill *s = &state->now->spills[i];
        if (!s->watch_until_ms)
            continue;
        step_pool(state, s); /* also when late: only a step shows that the pool is calm */
        if (now_ms >= s->watch_until_ms)
            s->watch_until_ms = 0;
    }
    if (state->now->touched.count > 0)
        gtm_state__publish(state);
}

/* --- the problem --- */

/* Unix time. Only addresses that serve fully know it; without any, it is 0. */
static int64_t impaired_since_ms(const struct gtm_state *state, size_t p, unsigned region)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *pool = &facts->intent->pools[p];
    int64_t ago_ms = -1, now_ms = (int64_t)gtm_mono_ms(state->clock);
    for (size_t i = 0; i < 2 * pool->endpoints_count; i++) {
        const struct policy_recovery *r = &facts->recovery[facts->base[p] * 2 + i];
        if (pool->endpoints[i / 2].region == region && r->impairment &&
            r->state == POLICY_RECOVERY_SERVING)
            ago_ms = gtm_max(ago_ms, now_ms - (int64_t)r->since_ms);
    }
    return ago_ms < 0 ? 0 : gtm_wall_ms(state->clock) - ago_ms;
}

static void add_problem(struct gtm_problem_list *c, const struct gtm_state *state, size_t p,
                        unsigned region, const struct policy_recovery *r, bool forced_up)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *pool = &facts->intent->pools[p];
    const char *name = facts->intent->regions[region].name, *rule = blocking_rule(facts, p, region);
    char subject[2 * GTM_NAME_MAX + 8], hint[GTM_NAME_MAX + 96], figure[32] = "";
    char why[GTM_NAME_MAX + 96] = "";
    snprintf(subject, sizeof(subject), "pool/%s/%s", pool->name, name);
    if (r->impairment == POLICY_IMPAIRED_USERS)
        snprintf(hint, sizeof(hint), "find the clients or the requests that fail");
    else if (r->impairment == POLICY_IMPAIRED_UNREACHED)
        snprintf(hint, sizeof(hint),
                 "check whether users can reach the region, from outside your network");
    else if (pool->autoshift || r->impairment == POLICY_IMPAIRED_OVERLOAD)
        snprintf(hint, sizeof(hint),
                 "check the region's capacity, last deployment and dependencies");
    else
        snprintf(
            hint, sizeof(hint),
            "if the other regions are healthy and have headroom: gtmctl traffic shift --from %s",
            name);
    if (r->impairment != POLICY_IMPAIRED_UNREACHED && r->impairment != POLICY_IMPAIRED_SLOW)
        snprintf(figure, sizeof(figure), " (about %u %% fail)", r->failing);
    if (pool->autoshift && gtm_facts_paused(facts))
        snprintf(why, sizeof(why), "; automation is paused");
    else if (pool->autoshift && forced_up)
        snprintf(why, sizeof(why), "; an override keeps them there");
    else if (pool->autoshift && rule)
        snprintf(why, sizeof(why), "; the rule %s blocks autoshift", rule);
    else if (pool->autoshift && !r->shifted && r->impairment != POLICY_IMPAIRED_USERS)
        snprintf(why, sizeof(why), "; autoshift needs a healthier region with headroom%s",
                 pool->has_autoshift ? "" : ", and the utilisation of every region");
    gtm_problem_add(c,
                    &(struct gtm_problem){GTM_PROBLEM_CRITICAL, "RegionImpaired", subject, hint,
                                          impaired_since_ms(state, p, region)},
                    "%s %s%s; %u %% of its users go elsewhere%s", name,
                    policy_impairment_text(r->impairment), figure,
                    gtm_states_shed(facts->states, p, region) / 10, why);
}

void gtm_state__impaired_problems(struct gtm_problem_list *c, const struct gtm_state *state,
                                  size_t p)
{
    const struct gtm_facts *facts = state->now->facts;
    const struct gtm_pool *pool = &facts->intent->pools[p];
    bool told[GTM_REGIONS_MAX] = {false};
    for (size_t i = 0; i < 2 * pool->endpoints_count; i++) {
        const struct policy_recovery *r = &facts->recovery[facts->base[p] * 2 + i];
        unsigned region = pool->endpoints[i / 2].region;
        if (!r->impairment || told[region] || !gtm_facts_endpoint_serves(facts, p, i / 2))
            continue;
        told[region] = true;
        add_problem(c, state, p, region, r,
                    gtm_states_effective(facts->states, p, i / 2, i % 2).admin == GTM_ADMIN_UP);
    }
}
