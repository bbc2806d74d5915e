/* SPDX-License-Identifier: Apache-2.0
 *
 * What both machines have: targets say something, orders are in force, and what was touched is
 * published. See state.h and state_int.h.
 */
#include "gtm/base/log.h"
#include "gtm/base/loop.h"
#include "gtm/base/mem.h"
#include "gtm/traffic/state/state_int.h"
#include "policies/primary.h"

#include <stdio.h>
#include <string.h>

#define FLIP_RETRY_MS     500
#define TURN_CHANGES      4096 /* by number, not by time: what falls together is judged together */
#define LOADS_WAITING_MAX 20000

uint64_t gtm_state__to_mono(const struct gtm_state *state, uint64_t wall_ms)
{
    int64_t ago = gtm_wall_ms(state->clock) - (int64_t)wall_ms;
    uint64_t now = gtm_mono_ms(state->clock);
    /* what was before it began counts from its beginning */
    return ago <= 0 ? now : (uint64_t)ago > now ? 0 : now - (uint64_t)ago;
}

/* --- publishing --- */

static void flip(struct gtm_state *state, const struct gtm_touched *touched)
{
    if (!state->opts.flip(state->opts.ctx, state->now->facts->states, touched)) {
        gtm_timer_stop(state->flip_retry);
        return;
    }
    gtm_timer_start(state->flip_retry, FLIP_RETRY_MS);
}

static void on_flip_retry(void *arg)
{
    struct gtm_state *state = arg;
    if (state->now)
        flip(state, &state->none);
}

void gtm_state__tell_regions(struct gtm_state *state)
{
    struct gtm_facts *facts = state->now->facts;
    for (size_t r = 0; !state->quiet && r < facts->intent->regions_count; r++) {
        enum gtm_health from = facts->news[r].told, to = facts->regions[r].health;
        char subject[GTM_NAME_MAX + 8], why[GTM_REGION_WHY_BYTES];
        facts->news[r].told = to;
        if (from == to || (from == GTM_HEALTH_UNKNOWN && to == GTM_HEALTH_UP)) /* every start */
            continue;
        snprintf(subject, sizeof(subject), "region/%s", facts->intent->regions[r].name);
        const char *cause = gtm_facts_region_why(facts, r, why);
        gtm_events_add(
            state->opts.events,
            &(struct gtm_event){.type = GTM_EVENT_REGION_CHANGED,
                                .level = to == GTM_HEALTH_DOWN ? GTM_LOG_WARN : GTM_LOG_INFO,
                                .subject = subject,
                                .from = gtm_health_word(from),
                                .to = gtm_health_word(to),
                                .cause = cause ? cause : "its endpoints are healthy"});
    }
}

void gtm_state__publish(struct gtm_state *state)
{
    struct gtm_state_next *now = state->now;
    for (size_t i = 0; i < now->touched.count; i++)
        gtm_state__put_roles(state, now, now->touched.pools[i]);
    state->machine->settle(state);
    gtm_state__weigh_laid(state);
    gtm_state__split(state, false);
    if (!now->touched.count)
        return;
    /* Answers first; the words are for people. */
    flip(state, &now->touched);
    gtm_facts_update_doubts(now->facts, gtm_state__doubt_changed, state);
    if (state->opts.published)
        state->opts.published(state->opts.ctx, &now->touched);
    int64_t wall = gtm_wall_ms(state->clock);
    state->published++;
    for (size_t i = 0; i < now->touched.count; i++) {
        gtm_facts_update_pool(now->facts, now->touched.pools[i], wall);
        now->published[now->touched.pools[i]] = state->published;
    }
    gtm_facts_update_regions(now->facts, wall);
    gtm_touched_clear(&now->touched);
    gtm_state__tell_regions(state);
    gtm_state__tell_pretended(state);
}

void gtm_state__tell_health(struct gtm_state *state, size_t pool, size_t endpoint,
                            enum gtm_health from, enum gtm_health to, const char *cause)
{
    const struct gtm_pool *p = &state->now->facts->intent->pools[pool];
    char subject[160];
    if (state->quiet)
        return;
    state->changes++;
    if (to == GTM_HEALTH_DOWN || to == GTM_HEALTH_DEGRADED)
        gtm_facts_fell_ill(state->now->facts, pool, endpoint, cause);
    snprintf(subject, sizeof(subject), "endpoint/%s/%s", p->name, p->endpoints[endpoint].name);
    gtm_events_add(state->opts.events,
                   &(struct gtm_event){.type = GTM_EVENT_HEALTH_CHANGED,
                                       .level = to == GTM_HEALTH_DOWN ? GTM_LOG_WARN : GTM_LOG_INFO,
                                       .subject = subject,
                                       .from = gtm_health_word(from),
                                       .to = gtm_health_word(to),
                                       .cause = cause});
    if (from != GTM_HEALTH_UNKNOWN &&
        (to == GTM_HEALTH_DOWN || (to == GTM_HEALTH_DEGRADED && from == GTM_HEALTH_UP)))
        gtm_state__practice_fell(state, pool, endpoint, cause);
}

/* --- probes' changes --- */

void gtm_state__hear(struct gtm_state *state, struct gtm_slot *slot,
                     const struct gtm_change *change)
{
    enum gtm_health old = slot->health;
    slot->health = change->health;
    slot->content = change->content;
    slot->since_ms = change->since_ms;
    slot->quorum = change->quorum;
    slot->result = change->result;
    slot->other_role =
        change->result == HEALTH_RESULT_ROLE && policy_reports_other_role(change->evidence);
    /* For those who are told by others than the events; without memory they go without. */
    gtm_free(slot->evidence);
    slot->evidence = slot->health == GTM_HEALTH_DOWN && change->evidence[0]
                         ? gtm_strdup(change->evidence)
                         : NULL;
    state->machine->heard(state, slot, old, change);
    if (slot->health == GTM_HEALTH_DOWN && old == GTM_HEALTH_UP)
        gtm_state__practice_fell(state, slot->pool, slot->endpoint, change->evidence);
}

/* The oldest; NULL: none, and the next one posts again. */
static struct gtm_change *dequeue(struct gtm_state *state)
{
    pthread_mutex_lock(&state->mutex);
    struct gtm_change *change = state->changed;
    if (change) {
        state->changed = change->next;
        state->loads_waiting -= change->is_load;
    }
    if (!state->changed)
        state->changed_last = &state->changed;
    state->posted = change != NULL;
    pthread_mutex_unlock(&state->mutex);
    return change;
}

static void drain_changes(void *arg)
{
    struct gtm_state *state = arg;
    bool any = false, more = true;
    for (size_t n = 0; n < TURN_CHANGES;) {
        struct gtm_change *change = dequeue(state);
        more = change != NULL;
        if (!more)
            break;
        char *part = strchr(change->key, HEALTH_KEY_PART); /* one address of several */
        if (part)
            *part = '\0';
        /* A target of an intent that is gone says nothing about this one. */
        uintptr_t i = state->now ? (uintptr_t)gtm_map_get(state->now->by_key, change->key) : 0;
        if (i && change->is_load)
            gtm_state__load(state, &state->now->slots[i - 1], change);
        else if (i && !part)
            gtm_state__hear(state, &state->now->slots[i - 1], change);
        else if (i && state->on_address)
            state->on_address(state->on_address_ctx, state->now->slots[i - 1].pool,
                              state->now->slots[i - 1].endpoint);
        n += !change->is_load; /* those cost next to nothing, and are bounded */
        any = any || (i && !part && !change->is_load);
        gtm_free(change);
    }
    if (more)
        gtm_timer_soon(state->drain, 0);
    if (any)
        gtm_state__publish(state);
}

void gtm_state__change_of(const struct health_report *report, struct gtm_change *change)
{
    memcpy(change->key, report->key, sizeof(change->key));
    memcpy(change->evidence, report->evidence, sizeof(change->evidence));
    change->health = report->health;
    change->content = health_result_class(report->last) == HEALTH_CLASS_CONTENT;
    change->result = (uint8_t)report->last;
    change->since_ms = report->since_wall_ms;
}

static void enqueue(struct gtm_state *state, const struct health_report *report, bool is_load)
{
    struct gtm_change *change = gtm_calloc(1, sizeof(*change));
    if (!change) {
        gtm_log(GTM_LOG_ERROR, "state", "out of memory: a change of health is lost until the next",
                gtm_kv_str("target", report->key));
        return;
    }
    gtm_state__change_of(report, change);
    change->is_load = is_load;
    change->load = report->load;
    change->history = report->history;
    pthread_mutex_lock(&state->mutex);
    /* The control thread may be busy: a load is old by then, and its probe brings another. */
    if (is_load && state->loads_waiting >= LOADS_WAITING_MAX) {
        gtm_free(change);
        change = NULL;
    } else {
        state->loads_waiting += is_load;
        *state->changed_last = change;
        state->changed_last = &change->next;
    }
    /* A post that fails leaves `posted` false: the next change tries again with all of them. */
    if (!state->posted)
        state->posted = !gtm_loop_post(state->opts.loop, drain_changes, state);
    pthread_mutex_unlock(&state->mutex);
}

void gtm_state_on_change(void *arg, const struct health_report *report, enum gtm_health old)
{
    (void)old;
    enqueue(arg, report, false);
}

void gtm_state_on_load(void *arg, const struct health_report *report)
{
    enqueue(arg, report, true);
}

void gtm_state_on_history(void *arg, const struct health_report *report)
{
    struct health_report without_load = *report; /* it would pass for a new one */
    without_load.load.has = 0;
    enqueue(arg, &without_load, true);
}

/* --- orders --- */

int gtm_state_order(struct gtm_state *state, const char *key, const char *text, size_t len)
{
    struct gtm_order order;
    if (!state->now)
        return GTM_ESTATE;
    struct gtm_facts *facts = state->now->facts;
    int rc = text ? gtm_order_parse(text, len, &order) : 0;
    if (!rc && text && !strncmp(key, "drill/", 6))
        rc = GTM_ECORRUPT; /* one that is stored would never end */
    if (!rc && gtm_state__lies_over(state, key, text ? &order : NULL))
        return 0;
    if (!rc)
        gtm_state__practice_ordered(state, key, text ? &order : NULL);
    if (!rc && text)
        rc = gtm_orders_put(&facts->orders, key, &order);
    else if (!rc)
        gtm_orders_remove(&facts->orders, key);
    if (rc)
        return rc;
    state->machine->ordered(state, key);
    gtm_facts_apply_order(facts, key, &state->now->touched);
    gtm_state__publish(state);
    return 0;
}

/* --- what others ask --- */

const struct gtm_facts *gtm_state_facts(const struct gtm_state *state)
{
    return state->now ? state->now->facts : NULL;
}

uint64_t gtm_state_published(const struct gtm_state *state)
{
    return state->published;
}

uint64_t gtm_state_pool_published(const struct gtm_state *state, size_t pool)
{
    return state->now->published[pool];
}

uint64_t gtm_state_changes(const struct gtm_state *state)
{
    return state->changes;
}

int gtm_state_waits(const struct gtm_state *state, size_t pool, size_t endpoint)
{
    const struct gtm_facts *facts = gtm_state_facts(state);
    if (!facts || pool >= facts->intent->pools_count ||
        endpoint >= facts->intent->pools[pool].endpoints_count)
        return GTM_ENOTFOUND;
    const struct gtm_pool *p = &facts->intent->pools[pool];
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        struct policy_recovery then = facts->recovery[(facts->base[pool] + endpoint) * 2 + f];
        if (gtm_endpoint_has(&p->endpoints[endpoint], f) &&
            policy_recovery_resume(&then, p, gtm_mono_ms(state->clock)))
            return GTM_OK;
    }
    return GTM_ESTATE;
}

/* --- life --- */

static int read_order(void *arg, const struct gtm_store_entry *entry)
{
    struct gtm_state *state = arg;
    struct gtm_order order;
    const char *key = entry->key + strlen("override/");
    if (strlen(key) >= GTM_ORDER_KEY_BYTES || !strncmp(key, "drill/", 6) ||
        gtm_order_parse(entry->value, entry->value_len, &order)) {
        gtm_state__skip_damaged(entry);
        return 0;
    }
    return gtm_orders_put(&state->boot, key, &order);
}

int gtm_state_restore(struct gtm_state *state)
{
    int rc = gtm_store_list(state->opts.store, "override/", read_order, state);
    return rc || !state->machine->restore ? rc : state->machine->restore(state);
}

void gtm_state__skip_damaged(const struct gtm_store_entry *entry)
{
    gtm_log(GTM_LOG_ERROR, "state", "a saved entry is damaged and skipped",
            gtm_kv_str("key", entry->key));
}

struct gtm_state *gtm_state__new(const struct gtm_state_opts *opts,
                                 const struct gtm_state_machine *machine)
{
    struct gtm_state *state = gtm_calloc(1, sizeof(*state));
    if (!state)
        return NULL;
    state->opts = *opts;
    state->machine = machine;
    state->clock = opts->clock ? opts->clock : gtm_clock_system();
    state->changed_last = &state->changed;
    pthread_mutex_init(&state->mutex, NULL);
    state->flip_retry = gtm_timer_new(opts->loop, on_flip_retry, state);
    state->drain = gtm_timer_new(opts->loop, drain_changes, state);
    state->practice_timer = gtm_timer_new(opts->loop, gtm_state__on_practice, state);
    if (!state->flip_retry || !state->drain || !state->practice_timer ||
        gtm_orders_init(&state->boot)) {
        gtm_state_free(state);
        return NULL;
    }
    return state;
}

void gtm_state_free(struct gtm_state *state)
{
    if (!state)
        return;
    while (state->changed) {
        struct gtm_change *next = state->changed->next;
        gtm_free(state->changed);
        state->changed = next;
    }
    gtm_timer_free(state->flip_retry);
    gtm_timer_free(state->drain);
    gtm_timer_free(state->practice_timer);
    gtm_orders_fini(&state->boot);
    gtm_state__laid_free(state);
    gtm_state_next_free(state->now);
    state->machine->free(state);
    pthread_mutex_destroy(&state->mutex);
    gtm_free(state);
}
