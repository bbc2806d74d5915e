/* SPDX-License-Identifier: Apache-2.0
 *
 * One endpoint's step: from the store, lookups and checks to what is written and answered.
 */
#include "gtm/base/log.h"
#include "gtm/cluster/discovery/discovery_int.h"
#include "gtm/traffic/publish/publish.h"
#include "gtm/traffic/state/state.h"

#include <stdio.h>
#include <string.h>

#define REJOIN_MS       5000  /* after etcd is back, for a set to be written that is newer here */
#define SIGNING_MOST_MS 10000 /* then an address may be answered although it is not signed */
#define OVERDUE_MS      1000  /* how often that is decided again */
#define PROMPT_MS       500
#define LOGS_PER_MINUTE 60

void discovery__keep(struct gtm_resolved **at, const struct gtm_resolved *set)
{
    struct gtm_resolved *copy = set ? gtm_resolved_copy(set) : NULL;
    if (set && !copy)
        return;
    gtm_resolved_unref(*at);
    *at = copy;
}

static const char *own_name(const struct gtm_discovery *d)
{
    return d->host->now->node->name;
}

/* Gives the addresses that `known` has too the state that they have there. */
static void take_states(struct gtm_resolved *draft, const struct gtm_resolved *known)
{
    for (size_t i = 0; i < draft->count; i++) {
        const struct gtm_resolved_address *same = gtm_resolved_find(known, &draft->at[i].ip);
        draft->at[i].state = same ? same->state : GTM_RESOLVED_NEW;
    }
}

void discovery__take(struct gtm_discovery *d, struct discovery__entry *e,
                     const struct policy_lookup *result)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *found = gtm_resolved_draft(&draft, e->found ? e->found : e->set);
    take_states(found, e->set);
    policy_lookup_take(found, discovery__endpoint(d, e), result,
                       policy_knows_strangers(d->intent, &d->intent->pools[e->pool]),
                       gtm_mono_ms(d->host->clock), gtm_wall_ms(d->host->common));
    snprintf(found->by, sizeof(found->by), "%s", own_name(d));
    discovery__keep(&e->found, found);
}

/* --- who looks the name up --- */

/* If this node still looks the name up, or does so again later, it begins at once. */
static void forget_lookups(struct discovery__entry *e)
{
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
        e->lookups[f].due_ms = 0;
    discovery__keep(&e->found, NULL);
}

static void follow_store(struct gtm_discovery *d, struct discovery__entry *e)
{
    bool changed = d->host->in_cluster && discovery__read_set(d, e);
    bool late = d->mode == DISCOVERY_SHARED && gtm_mono_ms(d->host->clock) > d->mode_ms + REJOIN_MS;
    if (!e->stored || e->set == e->stored || (!changed && !late))
        return;
    gtm_resolved_unref(e->set);
    e->set = gtm_resolved_ref(e->stored);
    if (strcmp(e->stored->by, own_name(d)) != 0)
        forget_lookups(e);
}

static unsigned rank_of(const struct gtm_discovery *d, const struct gtm_endpoint *ep, int region,
                        bool checks)
{
    return policy_lookup_rank(ep, region == (int)ep->region, checks, d->has_nodes[ep->region]);
}

/* Sets e->resolves and e->orphan. Returns whether this node writes the set whatever it finds;
 * otherwise it takes the set over only from a node whose lookups fail, when its own succeed. */
static bool take_role(const struct gtm_discovery *d, struct discovery__entry *e)
{
    const struct gtm_endpoint *ep = discovery__endpoint(d, e);
    unsigned best = 0, own = 0, writer = 0;
    if (d->mode != DISCOVERY_SHARED) {
        int region = gtm_intent_region(d->intent, d->host->now->node->region);
        e->orphan = false;
        e->resolves = d->mode == DISCOVERY_ALONE && rank_of(d, ep, region, true) > 0;
        return e->resolves;
    }
    for (size_t i = 0; i < d->nodes_count; i++) {
        const struct discovery__node *node = &d->nodes[i];
        unsigned rank = rank_of(d, ep, node->region, node->checks);
        best = rank > best ? rank : best;
        own = strcmp(node->name, own_name(d)) == 0 ? rank : own;
        writer = e->stored && strcmp(node->name, e->stored->by) == 0 ? rank : writer;
    }
    bool suits = own > 0 && own == best;
    bool writes = suits && (!e->stored || writer < best || !strcmp(e->stored->by, own_name(d)));
    e->orphan = best == 0;
    e->resolves = writes || (suits && policy_lookup_troubles(e->stored));
    return writes;
}

/* Do this node's lookups succeed in a family where the writer's fail, and fail in no other? */
static bool does_better(const struct discovery__entry *e)
{
    unsigned own = policy_lookup_troubles(e->found),
             theirs = e->stored ? policy_lookup_troubles(e->stored) : 0;
    return own != theirs && (own & ~theirs) == 0;
}

/* --- health --- */

/* With `prompt` it also starts the checks. */
static enum gtm_health own_health(const struct gtm_discovery *d, const struct discovery__entry *e,
                                  const struct gtm_network *ip, bool prompt)
{
    const struct gtm_pool *pool = &d->intent->pools[e->pool];
    unsigned monitors = 0, up = 0, down = 0;
    for (size_t m = 0; m < pool->monitors_count; m++) {
        char key[HEALTH_KEY_BYTES];
        struct health_report report;
        if (!gtm_monitor_by_address(&d->intent->monitors[pool->monitors[m]]))
            continue;
        monitors++;
        if (!d->opts.health ||
            !gtm_address_key(d->intent, e->pool, e->endpoint, pool->monitors[m], ip, key) ||
            health_engine_report(d->opts.health, key, &report) != GTM_OK)
            continue;
        up += report.health == GTM_HEALTH_UP;
        down += report.health == GTM_HEALTH_DOWN;
        if (prompt)
            (void)!health_engine_check_now(d->opts.health, key);
    }
    return policy_address_health(pool, monitors, up, down);
}

/* When another node sees an address down, this one checks it at once: a quorum then takes about as
 * long as one detection. */
static void look_too(const struct gtm_discovery *d, struct discovery__entry *e,
                     const struct gtm_resolved_address *address, const struct policy_vote *votes,
                     size_t count)
{
    for (size_t v = 0; v < count; v++) {
        if (votes[v].health == GTM_HEALTH_DOWN) {
            (void)own_health(d, e, &address->ip, true);
            e->prompted_ms = gtm_mono_ms(d->host->clock);
            return;
        }
    }
}

/* Gives each address of the draft the state that the checks of all nodes come to. */
static void judge(struct gtm_discovery *d, struct discovery__entry *e, struct gtm_resolved *draft)
{
    enum gtm_health own[GTM_RESOLVED_ROOM] = {GTM_HEALTH_UNKNOWN};
    bool shared = d->mode == DISCOVERY_SHARED;
    bool prompt = e->heard && gtm_mono_ms(d->host->clock) >= e->prompted_ms + PROMPT_MS;
    for (size_t i = 0; i < draft->count; i++)
        own[i] = own_health(d, e, &draft->at[i].ip, false);
    if (shared)
        discovery__write_vote(d, e, draft, own);
    size_t count = shared ? discovery__read_votes(d, e, draft, own) : 0;
    for (size_t i = 0; i < draft->count; i++) {
        const struct policy_vote *votes = count ? &d->votes[i * count] : NULL;
        if (prompt && own[i] == GTM_HEALTH_UP)
            look_too(d, e, &draft->at[i], votes, count);
        draft->at[i].seen_up = false;
        for (size_t v = 0; v < count; v++)
            draft->at[i].seen_up |= votes[v].fit && votes[v].health == GTM_HEALTH_UP;
        draft->at[i].state = (uint8_t)policy_address_state(
            d->intent, votes, count, (enum gtm_resolved_state)draft->at[i].state, own[i]);
    }
    e->heard = false;
}

static void keep_one_primary(const struct gtm_discovery *d, struct discovery__entry *e,
                             struct gtm_resolved *draft)
{
    bool contested = false;
    for (enum gtm_family f = GTM_FAMILY_V4; f < GTM_FAMILY_COUNT; f++)
        contested |= gtm_pool_needs_role(d->intent, e->pool, GTM_MONITOR_PRIMARY) &&
                     policy_addresses_one_primary(draft, e->set, f);
    if (contested != (e->contested_ms != 0))
        e->contested_ms = contested ? gtm_mono_ms(d->host->clock) : 0;
}

/* If none does, the resolver may be at fault, and all_down needs the last addresses. */
static bool undenied_endpoint_serves(const struct gtm_discovery *d, size_t pool)
{
    const struct gtm_facts *facts = gtm_state_facts(d->opts.state);
    for (size_t i = 0; i < d->intent->pools[pool].endpoints_count; i++)
        if (gtm_facts_endpoint_serves(facts, pool, i) &&
            !policy_lookup_denies(gtm_states_resolved(facts->states, pool, i), 0, INT64_MAX))
            return true;
    return false;
}

/* This does not wait for the next lookup, because a stranger could pass the checks before it. */
static void release_denied(struct gtm_discovery *d, struct discovery__entry *e,
                           const struct gtm_resolved *judged)
{
    struct gtm_resolved_draft draft;
    struct gtm_resolved *found = gtm_resolved_draft(&draft, e->found);
    take_states(found, judged);
    if (!policy_addresses_release(found) || !undenied_endpoint_serves(d, e->pool))
        return;
    discovery__keep(&e->found, found);
    discovery__wake(d, e);
}

/* --- answers --- */

/* Nobody votes on an address that has left the set, and it may have passed to a stranger. Only this
 * node's own check can speak for it, and only one that would notice the stranger. */
static bool answers_alive(const struct gtm_discovery *d, const struct discovery__entry *e,
                          const struct gtm_resolved *draft, const struct gtm_resolved *shown,
                          enum gtm_family family)
{
    bool knows = policy_knows_strangers(d->intent, &d->intent->pools[e->pool]);
    for (size_t i = 0; i < shown->count; i++) {
        const struct gtm_resolved_address *a = &shown->at[i];
        if (!a->answered || gtm_family_of(&a->ip) != family || a->state == GTM_RESOLVED_DOWN)
            continue;
        enum gtm_health own = own_health(d, e, &a->ip, false);
        if (gtm_resolved_find(draft, &a->ip) ? own != GTM_HEALTH_DOWN
                                             : knows && own == GTM_HEALTH_UP)
            return true;
    }
    return false;
}

/* A new address is not ready until its records are signed. If a family has only such addresses, the
 * ones that it had are answered meanwhile. Validators reject an unsigned answer, so while the
 * signer lags, the time-out ends the wait only when none of those is known to be alive. */
static void wait_for_signatures(struct gtm_discovery *d, struct discovery__entry *e,
                                struct gtm_resolved *draft, const struct gtm_resolved *shown)
{
    uint64_t revision = gtm_publisher_revision(d->opts.publisher);
    uint64_t now_ms = gtm_mono_ms(d->host->clock);
    bool over = discovery__signed(d, e);
    bool ready[GTM_FAMILY_COUNT] = {false}, waits[GTM_FAMILY_COUNT] = {false};
    if (!over && now_ms >= e->unsigned_until_ms) {
        e->unsigned_until_ms = now_ms + OVERDUE_MS;
        e->overdue = true;
    }
    e->overdue &= !over;
    if (over)
        e->unsigned_revision = 0;
    for (size_t i = 0; i < draft->count; i++) {
        struct gtm_resolved_address *address = &draft->at[i];
        const struct gtm_resolved_address *old = gtm_resolved_find(shown, &address->ip);
        enum gtm_family f = gtm_family_of(&address->ip);
        bool is_signed = old && (old->ready || over);
        address->ready =
            is_signed || revision == 0 || /* a start signs first, if it can */
            (old && e->overdue && !(e->signer_lags && answers_alive(d, e, draft, shown, f)));
        e->unproven |= address->ready && !is_signed;
        (address->ready ? ready : waits)[f] = true;
        if (address->ready || old)
            continue;
        if (!e->unsigned_revision)
            e->unsigned_until_ms = now_ms + SIGNING_MOST_MS;
        e->unsigned_revision = revision + 1;
    }
    if (!waits[GTM_FAMILY_V4] && !waits[GTM_FAMILY_V6]) {
        e->unsigned_revision = 0;
        e->overdue = false;
    }
    for (size_t i = 0; shown && i < shown->count; i++) {
        struct gtm_resolved_address kept = shown->at[i];
        enum gtm_family f = gtm_family_of(&kept.ip);
        if (!kept.answered || !waits[f] || ready[f])
            continue;
        if (own_health(d, e, &kept.ip, false) == GTM_HEALTH_DOWN)
            kept.state = GTM_RESOLVED_DOWN;
        gtm_resolved_add(draft, &kept);
    }
}

static void log_addresses(struct gtm_discovery *d, const struct discovery__entry *e,
                          const struct gtm_resolved *set)
{
    struct gtm_buf list = {0};
    char text[INET6_ADDRSTRLEN];
    uint64_t held_back = 0;
    if (!gtm_log_allow(&d->changes, gtm_mono_ms(d->host->clock), LOGS_PER_MINUTE, &held_back))
        return;
    for (size_t i = 0; i < set->count; i++)
        gtm_buf_addf(&list, "%s%s", i ? " " : "", gtm_address_text(&set->at[i].ip, text));
    gtm_log(GTM_LOG_INFO, "discovery", "the addresses of an endpoint changed",
            gtm_kv_str("pool", d->intent->pools[e->pool].name),
            gtm_kv_str("endpoint", discovery__endpoint(d, e)->name),
            gtm_kv_str("addresses", list.data ? list.data : ""),
            gtm_kv_int("held_back", held_back));
    gtm_buf_fini(&list);
}

static void show(struct gtm_discovery *d, struct discovery__entry *e, struct gtm_resolved *draft)
{
    const struct gtm_resolved *shown =
        gtm_states_resolved(gtm_state_facts(d->opts.state)->states, e->pool, e->endpoint);
    /* A frozen node keeps what the votes had decided, even if no writer has recorded it. */
    for (size_t i = 0; d->mode == DISCOVERY_STILL && d->mode_ms && i < draft->count; i++) {
        const struct gtm_resolved_address *old = gtm_resolved_find(shown, &draft->at[i].ip);
        draft->at[i].state = old ? old->state : draft->at[i].state;
    }
    wait_for_signatures(d, e, draft, shown);
    policy_addresses_answer(draft, shown,
                            gtm_pool_needs_role(d->intent, e->pool, GTM_MONITOR_PRIMARY));
    bool others = draft->count != (shown ? shown->count : 0), marks = false;
    for (size_t i = 0; i < draft->count; i++) {
        const struct gtm_resolved_address *old = gtm_resolved_find(shown, &draft->at[i].ip);
        others |= !old;
        marks |=
            old && (old->ready != draft->at[i].ready || old->answered != draft->at[i].answered);
    }
    if (!marks && gtm_resolved_same(draft, shown))
        return;
    struct gtm_resolved *copy = gtm_resolved_copy(draft);
    e->dirty = !copy || gtm_state_resolved(d->opts.state, e->pool, e->endpoint, copy) != GTM_OK;
    gtm_resolved_unref(copy);
    d->touched = e->unpublished = true;
    d->probe_due |= others && d->opts.health;
    if (others && d->mode != DISCOVERY_STILL)
        log_addresses(d, e, draft);
}

void discovery__step(struct gtm_discovery *d, struct discovery__entry *e)
{
    struct gtm_resolved_draft judged, wanted;
    e->dirty = e->unwritten[DISCOVERY_SET] = e->unwritten[DISCOVERY_VOTE] = false;
    follow_store(d, e);
    bool writes = take_role(d, e), alone = d->mode == DISCOVERY_ALONE;
    if (!e->resolves)
        forget_lookups(e);
    struct gtm_resolved *set = gtm_resolved_draft(&judged, alone && e->found ? e->found : e->set);
    take_states(set, e->set);
    if (d->mode != DISCOVERY_STILL)
        judge(d, e, set);
    keep_one_primary(d, e, set);
    if (alone && !gtm_resolved_same(set, e->set)) {
        discovery__keep(&e->set, set);
        d->save_due = true;
    }
    /* Without a lookup of its own, a node only records the states in a set that is its own. */
    if (d->mode == DISCOVERY_SHARED &&
        (e->found ? writes || does_better(e)
                  : writes && e->stored && !strcmp(e->stored->by, own_name(d)))) {
        struct gtm_resolved *next = gtm_resolved_draft(&wanted, e->found ? e->found : set);
        take_states(next, set);
        discovery__write_set(d, e, next);
    }
    show(d, e, set);
    release_denied(d, e, set);
}
