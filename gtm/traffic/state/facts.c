/* SPDX-License-Identifier: Apache-2.0
 *
 * Facts beside an intent: pure arithmetic over its arrays, no clock, no I/O. See facts.h.
 */
#include "gtm/traffic/state/facts.h"

#include "gtm/base/assert.h"
#include "gtm/base/mem.h"
#include "gtm/base/num.h"
#include "gtm/model/flags.h"
#include "gtm/model/resolved.h"
#include "gtm/traffic/state/diversion.h"

#include <stdio.h>
#include <string.h>

struct gtm_facts *gtm_facts_new(const struct gtm_intent *intent)
{
    struct gtm_facts *facts = gtm_calloc(1, sizeof(*facts));
    if (!facts)
        return NULL;
    facts->intent = gtm_intent_ref(intent);
    facts->base = gtm_calloc(intent->pools_count + 1, sizeof(*facts->base));
    if (facts->base) {
        for (size_t p = 0; p < intent->pools_count; p++) {
            facts->base[p] = facts->endpoints;
            facts->endpoints += intent->pools[p].endpoints_count;
        }
    }
    facts->states = gtm_states_new(intent);
    facts->since_ms = gtm_calloc(facts->endpoints * 2 + 1, sizeof(*facts->since_ms));
    facts->panic_held = gtm_calloc(facts->endpoints * 2 + 1, sizeof(*facts->panic_held));
    facts->pretended = gtm_calloc(facts->endpoints * 2 + 1, sizeof(*facts->pretended));
    facts->loads = gtm_calloc(facts->endpoints + 1, sizeof(*facts->loads));
    facts->recovery = gtm_calloc(facts->endpoints * 2 + 1, sizeof(*facts->recovery));
    facts->panic = gtm_calloc(intent->pools_count * 2 + 1, sizeof(*facts->panic));
    facts->doubts = gtm_calloc(intent->pools_count * 2 + 1, sizeof(*facts->doubts));
    facts->pools = gtm_calloc(intent->pools_count + 1, sizeof(*facts->pools));
    facts->regions = gtm_calloc(intent->regions_count + 1, sizeof(*facts->regions));
    facts->news = gtm_calloc(intent->regions_count + 1, sizeof(*facts->news));
    facts->shifted = gtm_calloc(intent->regions_count + 1, sizeof(*facts->shifted));
    facts->tallies = gtm_calloc(intent->regions_count + 1, sizeof(*facts->tallies));
    facts->tallied = gtm_calloc(facts->endpoints + 1, sizeof(*facts->tallied));
    if (!facts->base || !facts->states || !facts->tallies || !facts->tallied || !facts->since_ms ||
        !facts->panic_held || !facts->loads || !facts->recovery || !facts->panic ||
        !facts->doubts || !facts->pools || !facts->regions || !facts->shifted || !facts->news ||
        !facts->pretended || gtm_orders_init(&facts->orders)) {
        gtm_facts_free(facts);
        return NULL;
    }
    return facts;
}

void gtm_facts_free(struct gtm_facts *facts)
{
    if (!facts)
        return;
    gtm_orders_fini(&facts->orders);
    gtm_free(facts->regions);
    gtm_free(facts->news);
    gtm_free(facts->shifted);
    gtm_free(facts->tallies);
    gtm_free(facts->tallied);
    gtm_free(facts->pools);
    gtm_free(facts->panic_held);
    gtm_free(facts->pretended);
    gtm_free(facts->recovery);
    gtm_free(facts->loads);
    gtm_free(facts->panic);
    gtm_free(facts->doubts);
    gtm_free(facts->since_ms);
    gtm_states_free(facts->states);
    gtm_free(facts->base);
    gtm_intent_unref((struct gtm_intent *)facts->intent);
    gtm_free(facts);
}

static int copy_overrides(struct gtm_facts *facts, const struct gtm_facts *from)
{
    size_t it = 0;
    const char *key;
    void *value;
    while (gtm_map_next(from->orders.map, &it, &key, &value)) {
        int rc = gtm_orders_put(&facts->orders, key, value);
        if (rc)
            return rc;
    }
    return 0;
}

/* Into a new one. Most endpoints report none, and pages that are never written cost nothing. */
static void copy_load(struct gtm_endpoint_load *to, const struct gtm_endpoint_load *from)
{
    uint64_t any = 0;
    for (unsigned i = 0; i < GTM_LOAD_COUNT; i++)
        any |= from->mono_ms[i];
    if (any)
        *to = *from;
}

struct gtm_facts *gtm_facts_clone(const struct gtm_facts *facts)
{
    struct gtm_facts *copy = gtm_facts_new(facts->intent);
    if (!copy)
        return NULL;
    struct gtm_states *states = gtm_states_clone(facts->states);
    if (!states || copy_overrides(copy, facts)) {
        gtm_states_free(states);
        gtm_facts_free(copy);
        return NULL;
    }
    gtm_states_free(copy->states);
    copy->states = states;
    const struct gtm_intent *intent = facts->intent;
    memcpy(copy->since_ms, facts->since_ms, facts->endpoints * 2 * sizeof(*facts->since_ms));
    memcpy(copy->panic_held, facts->panic_held, facts->endpoints * 2 * sizeof(*facts->panic_held));
    memcpy(copy->pretended, facts->pretended, facts->endpoints * 2 * sizeof(*facts->pretended));
    copy->practised = facts->practised;
    memcpy(copy->recovery, facts->recovery, facts->endpoints * 2 * sizeof(*facts->recovery));
    for (size_t i = 0; i < facts->endpoints; i++)
        copy_load(&copy->loads[i], &facts->loads[i]);
    memcpy(copy->panic, facts->panic, intent->pools_count * 2 * sizeof(*facts->panic));
    memcpy(copy->doubts, facts->doubts, intent->pools_count * 2 * sizeof(*facts->doubts));
    memcpy(copy->pools, facts->pools, intent->pools_count * sizeof(*facts->pools));
    memcpy(copy->regions, facts->regions, intent->regions_count * sizeof(*facts->regions));
    memcpy(copy->news, facts->news, intent->regions_count * sizeof(*facts->news));
    memcpy(copy->shifted, facts->shifted, intent->regions_count * sizeof(*facts->shifted));
    memcpy(copy->tallies, facts->tallies, intent->regions_count * sizeof(*facts->tallies));
    memcpy(copy->tallied, facts->tallied, facts->endpoints * sizeof(*facts->tallied));
    return copy;
}

static void carry_pool(struct gtm_facts *facts, size_t p, const struct gtm_facts *from, size_t q)
{
    const struct gtm_pool *pool = &facts->intent->pools[p];
    const struct gtm_pool *old = &from->intent->pools[q];
    /* With monitors, an impairment is carried together with their results. */
    bool only_signals =
        !pool->monitors_count && !old->monitors_count && facts->intent->capacity.load_count > 0;
    facts->pools[p] = from->pools[q];
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        int o = gtm_pool_endpoint_near(old, pool->endpoints[e].name, e);
        if (o < 0)
            continue;
        size_t to = (facts->base[p] + e) * 2, at = (from->base[q] + (size_t)o) * 2;
        facts->since_ms[to] = from->since_ms[at];
        facts->since_ms[to + 1] = from->since_ms[at + 1];
        memcpy(&facts->pretended[to], &from->pretended[at], 2 * sizeof(*facts->pretended));
        copy_load(&facts->loads[to / 2], &from->loads[at / 2]);
        for (unsigned f = 0; only_signals && f < GTM_FAMILY_COUNT; f++)
            if (gtm_endpoint_has(&pool->endpoints[e], f))
                facts->recovery[to + f] = from->recovery[at + f];
    }
}

int gtm_facts_carry(struct gtm_facts *facts, const struct gtm_facts *from)
{
    gtm_states_carry(facts->states, from->states);
    for (size_t p = 0; p < facts->intent->pools_count; p++) {
        int q = gtm_intent_pool(from->intent, facts->intent->pools[p].name);
        if (q >= 0)
            carry_pool(facts, p, from, (size_t)q);
    }
    for (size_t r = 0; r < facts->intent->regions_count; r++) {
        int q = gtm_intent_region(from->intent, facts->intent->regions[r].name);
        if (q < 0)
            continue;
        facts->regions[r] = from->regions[q];
        facts->news[r] = from->news[q];
        if (gtm_facts_practises(from, (size_t)q)) {
            facts->practised = from->practised;
            facts->practised.region = (unsigned)r + 1;
        }
    }
    return copy_overrides(facts, from);
}

/* --- orders in the states --- */

bool gtm_facts_find(const struct gtm_facts *facts, const char *key, size_t *ret_pool,
                    long *ret_endpoint)
{
    char pool_name[GTM_NAME_MAX + 1];
    bool whole = !strncmp(key, "pool/", 5);
    const char *slash = whole || !strncmp(key, "endpoint/", 9) ? strchr(key, '/') : NULL;
    size_t n = slash ? strcspn(slash + 1, "/") : SIZE_MAX;
    if (n > GTM_NAME_MAX)
        return false;
    memcpy(pool_name, slash + 1, n);
    pool_name[n] = 0;
    int pool = gtm_intent_pool(facts->intent, pool_name);
    if (pool < 0)
        return false;
    *ret_pool = (size_t)pool;
    *ret_endpoint = -1;
    if (whole)
        return true;
    const char *name = slash + 1 + n;
    int endpoint = *name == '/' ? gtm_pool_endpoint(&facts->intent->pools[pool], name + 1) : -1;
    *ret_endpoint = endpoint;
    return endpoint >= 0;
}

int gtm_facts_find_region(const struct gtm_facts *facts, const char *key)
{
    if (strncmp(key, "region/", 7) != 0 && strncmp(key, "shift/", 6) != 0 &&
        strncmp(key, "drill/", 6) != 0)
        return -1;
    return gtm_intent_region(facts->intent, strchr(key, '/') + 1);
}

void gtm_facts_each(const struct gtm_facts *facts, const char *key,
                    void (*fn)(void *ctx, size_t pool, size_t endpoint), void *ctx)
{
    const struct gtm_intent *intent = facts->intent;
    int region = gtm_facts_find_region(facts, key);
    size_t first = 0, end = intent->pools_count;
    long endpoint = -1;
    if (region < 0) {
        if (!gtm_facts_find(facts, key, &first, &endpoint))
            return;
        end = first + 1;
    }
    for (size_t p = first; p < end; p++)
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++)
            if ((region < 0 || intent->pools[p].endpoints[e].region == (unsigned)region) &&
                (endpoint < 0 || e == (size_t)endpoint))
                fn(ctx, p, e);
}

bool gtm_facts_paused(const struct gtm_facts *facts)
{
    return gtm_orders_get(&facts->orders, GTM_AUTOMATION_KEY) != NULL;
}

static unsigned moved_by(const struct gtm_facts *facts, const char *noun, int region)
{
    char key[GTM_ORDER_KEY_BYTES];
    const struct gtm_order *order = gtm_order_key_of(noun, facts->intent->regions[region].name, key)
                                        ? gtm_orders_get(&facts->orders, key)
                                        : NULL;
    return order ? policy_shift_now(&order->shift) : 0;
}

void gtm_facts_apply_order(struct gtm_facts *facts, const char *key, struct gtm_touched *touched)
{
    const struct gtm_order *order = gtm_orders_get(&facts->orders, key);
    enum gtm_admin admin = order && !order->draining ? order->admin : GTM_ADMIN_AUTO;
    size_t pool = 0;
    long endpoint = -1;
    int region = gtm_facts_find_region(facts, key);
    if (region >= 0 && key[0] != 'r')
        facts->shifted[region] =
            (unsigned)gtm_max(moved_by(facts, "shift", region), moved_by(facts, "drill", region));
    else if (region >= 0)
        gtm_states_set_region_admin(facts->states, (size_t)region, admin, touched);
    else if (!gtm_facts_find(facts, key, &pool, &endpoint))
        return;
    else if (endpoint < 0)
        gtm_states_set_pool_admin(facts->states, pool, admin, touched);
    else
        gtm_states_set_admin(facts->states, pool, (size_t)endpoint, admin, touched);
}

void gtm_facts_apply_orders(struct gtm_facts *facts)
{
    size_t it = 0;
    const char *key;
    void *value;
    while (gtm_map_next(facts->orders.map, &it, &key, &value))
        gtm_facts_apply_order(facts, key, NULL);
}

/* --- loads --- */

double gtm_facts_utilisation(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                             uint64_t now_ms, uint64_t stale_ms)
{
    const struct gtm_endpoint_load *load = &facts->loads[facts->base[pool] + endpoint];
    double capacity = facts->intent->pools[pool].endpoints[endpoint].capacity_requests_per_s;
    const uint64_t *at = load->mono_ms;
    if (at[GTM_LOAD_LOAD] && at[GTM_LOAD_LOAD] + stale_ms >= now_ms)
        return load->value[GTM_LOAD_LOAD];
    if (capacity > 0 && at[GTM_LOAD_REQUESTS_PER_S] &&
        at[GTM_LOAD_REQUESTS_PER_S] + stale_ms >= now_ms)
        return load->value[GTM_LOAD_REQUESTS_PER_S] / capacity;
    return -1;
}

/* --- shares, for people --- */

bool gtm_facts_drain(const struct gtm_facts *facts, size_t pool, size_t endpoint, int64_t wall_ms,
                     unsigned *share)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    const char *region = facts->intent->regions[p->endpoints[endpoint].region].name;
    bool any = false;
    for (size_t i = 0; i < 3; i++) {
        char key[GTM_ORDER_KEY_BYTES];
        bool fits = i == 2 ? gtm_order_key_of("region", region, key)
                           : gtm_order_key(p->name, i ? NULL : p->endpoints[endpoint].name, key);
        const struct gtm_order *o = fits ? gtm_orders_get(&facts->orders, key) : NULL;
        if (!o || !o->draining)
            continue;
        uint64_t since = (uint64_t)o->since_ms;
        uint64_t now = wall_ms > o->since_ms ? (uint64_t)wall_ms : since;
        unsigned left = policy_drain_share(since, o->over_ms, now);
        *share = left < *share ? left : *share;
        any = true;
    }
    return any;
}

/* By an operator. */
static unsigned shifted(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    unsigned region = facts->intent->pools[pool].endpoints[endpoint].region;
    return gtm_facts_practises(facts, region) ? moved_by(facts, "shift", (int)region)
                                              : facts->shifted[region];
}

void gtm_facts_put_share(struct gtm_facts *facts, size_t pool, size_t endpoint,
                         enum gtm_family family, const struct gtm_clock *clock,
                         struct gtm_touched *touched)
{
    unsigned share =
        policy_recovery_share(&facts->recovery[(facts->base[pool] + endpoint) * 2 + family],
                              &facts->intent->pools[pool], gtm_mono_ms(clock));
    unsigned gone =
        (unsigned)gtm_max(shifted(facts, pool, endpoint),
                          facts->recovery[(facts->base[pool] + endpoint) * 2 + family].shifted);
    if (gtm_map_count(facts->orders.map) > 0)
        gtm_facts_drain(facts, pool, endpoint, gtm_wall_ms(clock), &share);
    if (share > 0 && gone > 0 && gone < GTM_SHARE_FULL) {
        share = share * (GTM_SHARE_FULL - gone) / GTM_SHARE_FULL;
        share = share > 0 ? share : 1; /* the last step takes it out, not the one before */
    } else if (gone > 0) {
        share = 0;
    }
    share = gtm_facts_practised_share(facts, pool, endpoint, family, share);
    gtm_invariant(share <= GTM_SHARE_FULL, "no address takes more than its weight");
    gtm_states_set_share(facts->states, pool, endpoint, family, share, touched);
}

/* The share of its weight that an address counts with; negative if it does not serve. */
static double strength_of(const struct gtm_facts *facts, size_t pool, size_t address)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    const struct policy_recovery *r = &facts->recovery[facts->base[pool] * 2 + address];
    size_t e = address / 2;
    enum gtm_family family = address % 2;
    if (!gtm_endpoint_has(&p->endpoints[e], family) ||
        !gtm_states_serves(facts->states, pool, e, family))
        return -1;
    struct gtm_endpoint_state is = gtm_states_effective(facts->states, pool, e, family);
    double share = r->state == POLICY_RECOVERY_RAMPING && (p->partial_failover || r->trial)
                       ? gtm_states_share(facts->states, pool, e, family)
                       : GTM_SHARE_FULL - r->shifted;
    if (p->partial_failover && is.health == GTM_HEALTH_DEGRADED && !r->kept)
        share *= p->degraded_weight;
    return is.admin == GTM_ADMIN_UP ? GTM_SHARE_FULL : share;
}

/* A region is as strong as its strongest endpoint, or a server that returns would send away users
 * whom its region has served without it. It is compared with the strongest region, because users
 * gain nothing in one that is as weak. */
static unsigned shed_by_strength(const struct gtm_facts *facts, size_t region, double own,
                                 double best)
{
    return (unsigned)gtm_max(
        facts->shifted[region],
        own >= 0 && own < best ? (int64_t)(GTM_SHARE_FULL * (best - own) / best) : 0);
}

unsigned gtm_facts_least_shed(const struct gtm_facts *facts, size_t pool, size_t region)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    double own = -1, best = 0;
    for (size_t i = 0; (p->autoshift || p->partial_failover) && i < 2 * p->endpoints_count; i++) {
        bool here = p->endpoints[i / 2].region == region;
        double share = here || best < GTM_SHARE_FULL ? strength_of(facts, pool, i) : -1;
        own = here && share > own ? share : own;
        best = share > best ? share : best;
    }
    return shed_by_strength(facts, region, own, best);
}

void gtm_facts_least_sheds(const struct gtm_facts *facts, size_t pool,
                           unsigned ret[GTM_REGIONS_MAX])
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    double own[GTM_REGIONS_MAX], best = 0;
    for (size_t e = 0; e < p->endpoints_count; e++)
        own[p->endpoints[e].region] = -1;
    for (size_t i = 0; (p->autoshift || p->partial_failover) && i < 2 * p->endpoints_count; i++) {
        double share = strength_of(facts, pool, i), *here = &own[p->endpoints[i / 2].region];
        *here = share > *here ? share : *here;
        best = share > best ? share : best;
    }
    for (size_t e = 0; e < p->endpoints_count; e++) {
        size_t region = p->endpoints[e].region;
        ret[region] = shed_by_strength(facts, region, own[region], best);
    }
}

static bool say_practised(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                          enum gtm_family family, char out[GTM_SHARE_TEXT_BYTES])
{
    unsigned left = gtm_facts_practised_share(facts, pool, endpoint, family, GTM_SHARE_FULL);
    if (left == GTM_SHARE_FULL)
        return false;
    const struct gtm_order *drill = gtm_facts_drill(facts, facts->practised.region - 1);
    if (!drill)
        snprintf(out, GTM_SHARE_TEXT_BYTES,
                 "coming home from a drill: %u %% of its weight (failback.ramp)",
                 left * 100 / GTM_SHARE_FULL);
    else if (facts->practised.loss)
        snprintf(out, GTM_SHARE_TEXT_BYTES,
                 "%s simulates that it is down; gtmctl drill abort ends that", drill->owner);
    else
        snprintf(out, GTM_SHARE_TEXT_BYTES,
                 "%s: %u %% of its region's users moved away; gtmctl drill abort ends that",
                 drill->owner, 100 - left * 100 / GTM_SHARE_FULL);
    return true;
}

/* What holds only for this address, or an override, is said instead. */
static bool say_diverted(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                         enum gtm_family family, char out[GTM_SHARE_TEXT_BYTES])
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    const struct policy_recovery *r = &facts->recovery[(facts->base[pool] + endpoint) * 2 + family];
    bool degraded =
        p->partial_failover &&
        gtm_states_get(facts->states, pool, endpoint, family).health == GTM_HEALTH_DEGRADED;
    if (r->state != POLICY_RECOVERY_SERVING ||
        !(r->kept ? r->shifted && r->impairment : r->shifted || r->impairment || degraded))
        return false;
    struct gtm_diversion d = gtm_diversion_of(facts, pool, p->endpoints[endpoint].region);
    gtm_diversion_text(&d, out);
    return d.cause || (d.impairment && !facts->shifted[d.region]);
}

const char *gtm_facts_share_text(const struct gtm_facts *facts, size_t pool, size_t endpoint,
                                 enum gtm_family family, const struct gtm_clock *clock,
                                 char out[GTM_SHARE_TEXT_BYTES])
{
    unsigned share = GTM_SHARE_FULL;
    size_t at = (facts->base[pool] + endpoint) * 2 + family;
    if (gtm_facts_drain(facts, pool, endpoint, gtm_wall_ms(clock), &share)) {
        snprintf(out, GTM_SHARE_TEXT_BYTES, "draining: %u %% of its weight left",
                 share * 100 / GTM_SHARE_FULL);
        return out;
    }
    char text[POLICY_RECOVERY_TEXT];
    policy_recovery_say(&facts->recovery[at], &facts->intent->pools[pool], gtm_mono_ms(clock),
                        text);
    if (say_diverted(facts, pool, endpoint, family, out))
        return out;
    if (!text[0] && say_practised(facts, pool, endpoint, family, out))
        return out;
    if (!text[0] && shifted(facts, pool, endpoint) > 0)
        snprintf(out, GTM_SHARE_TEXT_BYTES, "traffic shift: %u %% of its region's users moved away",
                 shifted(facts, pool, endpoint) * 100 / GTM_SHARE_FULL);
    else
        snprintf(out, GTM_SHARE_TEXT_BYTES, "%s", text);
    return out;
}

/* --- combined health --- */

enum gtm_health gtm_facts_combine(const size_t n[GTM_HEALTH_COUNT])
{
    size_t good = n[GTM_HEALTH_UP], bad = n[GTM_HEALTH_DOWN];
    if (n[GTM_HEALTH_DEGRADED] || (bad && (good || n[GTM_HEALTH_UNKNOWN])))
        return GTM_HEALTH_DEGRADED;
    if (bad)
        return GTM_HEALTH_DOWN;
    return good ? GTM_HEALTH_UP : GTM_HEALTH_UNKNOWN;
}

enum gtm_health gtm_facts_endpoint_health(const struct gtm_facts *facts, size_t pool,
                                          size_t endpoint)
{
    const struct gtm_endpoint *ep = &facts->intent->pools[pool].endpoints[endpoint];
    size_t n[GTM_HEALTH_COUNT] = {0};
    if (ep->resolved && gtm_states_deleted(facts->states, pool, endpoint))
        return GTM_HEALTH_DOWN;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        if (gtm_endpoint_has(ep, f) && !gtm_states_unresolved(facts->states, pool, endpoint, f))
            n[gtm_facts_believed(facts, pool, endpoint, f)
                  ? GTM_HEALTH_DOWN
                  : gtm_states_get(facts->states, pool, endpoint, f).health]++;
    return gtm_facts_combine(n);
}

bool gtm_facts_endpoint_serves(const struct gtm_facts *facts, size_t pool, size_t endpoint)
{
    if (gtm_endpoint_host_only(&facts->intent->pools[pool].endpoints[endpoint]))
        return gtm_states_serves(facts->states, pool, endpoint, GTM_FAMILY_ANY);
    return gtm_facts_serves(facts, pool, endpoint, GTM_FAMILY_V4) ||
           gtm_facts_serves(facts, pool, endpoint, GTM_FAMILY_V6);
}

size_t gtm_facts_serving(const struct gtm_facts *facts, size_t pool)
{
    size_t n = 0;
    for (size_t e = 0; e < facts->intent->pools[pool].endpoints_count; e++)
        n += gtm_facts_endpoint_serves(facts, pool, e);
    return n;
}

size_t gtm_facts_serving_family(const struct gtm_facts *facts, size_t pool, enum gtm_family family)
{
    size_t n = 0;
    for (size_t e = 0; e < facts->intent->pools[pool].endpoints_count; e++)
        n += gtm_facts_serves(facts, pool, e, family);
    return n;
}

static void move(struct gtm_group_health *group, enum gtm_health health, int64_t now_ms)
{
    if (group->health != health || !group->since_ms)
        *group = (struct gtm_group_health){health, now_ms};
}

static void tally(struct gtm_facts *facts, size_t pool, size_t endpoint, unsigned at)
{
    size_t *tallies = facts->tallies[facts->intent->pools[pool].endpoints[endpoint].region];
    uint8_t *was = &facts->tallied[facts->base[pool] + endpoint];
    if (*was)
        tallies[*was - 1]--;
    tallies[at]++;
    *was = (uint8_t)(at + 1);
}

bool gtm_facts_update_pool(struct gtm_facts *facts, size_t pool, int64_t now_ms)
{
    const struct gtm_pool *p = &facts->intent->pools[pool];
    size_t n[GTM_HEALTH_COUNT] = {0}, serving = 0;
    for (size_t e = 0; e < p->endpoints_count; e++) {
        bool serves = gtm_facts_endpoint_serves(facts, pool, e);
        enum gtm_admin admin = gtm_states_effective(facts->states, pool, e, GTM_FAMILY_V4).admin;
        serving += serves;
        /* What an operator took out says nothing about the pool's health. */
        bool out = admin == GTM_ADMIN_DOWN || admin == GTM_ADMIN_DRAIN;
        enum gtm_health health = gtm_facts_endpoint_health(facts, pool, e);
        if (gtm_states_flagged(facts->states, pool, e, GTM_FLAG_OTHER_ROLE)) {
            out = true; /* a standby must not hide that all else in its region is down */
            health = GTM_HEALTH_UP;
        }
        n[health] += !out;
        tally(facts, pool, e, out ? GTM_HEALTH_COUNT + health : health);
    }
    enum gtm_health health =
        p->endpoints_count && !serving ? GTM_HEALTH_DOWN : gtm_facts_combine(n);
    if (health == GTM_HEALTH_DOWN && serving)
        health = GTM_HEALTH_DEGRADED; /* users go to what an operator forced up */
    bool changed = facts->pools[pool].health != health;
    move(&facts->pools[pool], health, now_ms);
    return changed;
}

void gtm_facts_update_regions(struct gtm_facts *facts, int64_t now_ms)
{
    for (size_t r = 0; r < facts->intent->regions_count; r++) {
        const size_t *n = facts->tallies[r];
        bool out = true; /* what an operator took out counts only when nothing else is there */
        for (unsigned h = 0; h < GTM_HEALTH_COUNT; h++)
            out = out && n[h] == 0;
        move(&facts->regions[r], gtm_facts_combine(out ? n + GTM_HEALTH_COUNT : n), now_ms);
    }
}

size_t gtm_facts_region_endpoints(const struct gtm_facts *facts, size_t region, size_t *ret_serving)
{
    const struct gtm_intent *intent = facts->intent;
    size_t total = 0, serving = 0;
    for (size_t p = 0; p < intent->pools_count; p++) {
        for (size_t e = 0; e < intent->pools[p].endpoints_count; e++) {
            if (intent->pools[p].endpoints[e].region != region)
                continue;
            total++;
            serving += gtm_facts_endpoint_serves(facts, p, e);
        }
    }
    *ret_serving = serving;
    return total;
}
