/* SPDX-License-Identifier: Apache-2.0
 *
 * The machine of schedule.h: four kinds of step, always taken in the order expire, count, cancel,
 * start, so that a start never rests on a result that is known but not counted yet. Pure.
 */
#include "health/schedule.h"

#include <stddef.h>

#define NS_PER_MS 1000000u

static uint64_t ms(uint64_t n)
{
    return n * NS_PER_MS;
}

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The first regular moment after now. */
static uint64_t next_due(const struct health_schedule *s, uint64_t now_ns)
{
    uint64_t interval = ms(s->rules.interval_ms), grid = s->grid_ms ? ms(s->grid_ms) : 1;
    uint64_t at_ns = s->phase_ns;
    if (now_ns >= at_ns)
        at_ns += ((now_ns - at_ns) / interval + 1) * interval;
    return (at_ns + grid - 1) / grid * grid;
}

static uint64_t draw_ms(struct gtm_rand *rand, unsigned span_ms)
{
    return (uint64_t)gtm_rand_below(rand, span_ms) * NS_PER_MS + gtm_rand_below(rand, NS_PER_MS);
}

void health_schedule_init(struct health_schedule *s, const struct health_rules *rules,
                          enum gtm_health known, uint64_t now_ns, unsigned first_ms,
                          struct gtm_rand *rand)
{
    *s = (struct health_schedule){.rules = *rules,
                                  .failing_ns = HEALTH_NEVER,
                                  .quiet_ns = HEALTH_NEVER,
                                  .lost_ns = HEALTH_NEVER};
    unsigned interval = rules->interval_ms ? rules->interval_ms : 1;
    s->rules.interval_ms = interval;
    if (first_ms > interval)
        first_ms = interval;
    health_damping_init(&s->damping, known);
    s->due_ns = now_ns + (first_ms ? draw_ms(rand, first_ms) : 0);
    s->phase_ns = now_ns + draw_ms(rand, interval);
    s->fresh_offset_ms = (uint32_t)gtm_scatter64(s->phase_ns);
    s->last_start_ns = now_ns;
}

void health_schedule_phase(struct health_schedule *s, uint64_t now_ns, unsigned in_ms)
{
    uint64_t interval = ms(s->rules.interval_ms), at_ns = now_ns + ms(in_ms);
    uint64_t off = (at_ns + interval - s->phase_ns % interval) % interval;
    if (off < ms(HEALTH_PHASE_SLACK_MS) || interval - off < ms(HEALTH_PHASE_SLACK_MS))
        return;
    bool early = s->next_seq > 0 && ms(in_ms) < interval / 2;
    s->phase_ns = early ? at_ns + interval : at_ns;
}

static struct health_flight *oldest(struct health_schedule *s, unsigned *ret_slot)
{
    struct health_flight *found = NULL;
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++) {
        struct health_flight *f = &s->flights[i];
        if (f->state != HEALTH_FLIGHT_FREE && (!found || (int32_t)(f->seq - found->seq) < 0)) {
            found = f;
            *ret_slot = i;
        }
    }
    return found;
}

/* The flight started last of those not counted yet; also counts them. */
static const struct health_flight *newest(const struct health_schedule *s, unsigned *ret_count)
{
    const struct health_flight *found = NULL;
    *ret_count = 0;
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++) {
        const struct health_flight *f = &s->flights[i];
        if (f->state == HEALTH_FLIGHT_FREE || f->cancel)
            continue;
        (*ret_count)++;
        if (!found || (int32_t)(f->seq - found->seq) > 0)
            found = f;
    }
    return found;
}

static uint64_t deadline_of(const struct health_schedule *s, const struct health_flight *f)
{
    uint64_t distance_ns = s->round_trip_us * UINT64_C(1000) * HEALTH_ROUND_TRIPS;
    if (!s->rules.adaptive)
        return f->deadline_ns;
    uint64_t at_ns = f->deadline_ns + min_u64(distance_ns, ms(HEALTH_DISTANCE_MAX_MS));
    return f->start_ns < s->lost_ns ? min_u64(at_ns, s->lost_ns) : at_ns;
}

/* When a target that sends nothing at all gets its last probe. */
static uint64_t last_chance_ns(const struct health_schedule *s)
{
    if (!s->rules.adaptive || s->rules.fall > HEALTH_QUICK_FALL || !s->round_trip_us ||
        s->damping.health != GTM_HEALTH_UP || s->quiet_ns == HEALTH_NEVER ||
        s->lost_ns != HEALTH_NEVER)
        return HEALTH_NEVER;
    return s->quiet_ns + ms(HEALTH_STALL_MS);
}

/* When the present silence will have outlasted a stall. NEVER: there is none, or it is no matter.
 */
static uint64_t stall_ends_ns(const struct health_schedule *s)
{
    if (!s->rules.adaptive || s->damping.health == GTM_HEALTH_DOWN)
        return HEALTH_NEVER;
    uint64_t since_ns = s->failing_ns;
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++)
        if (s->flights[i].state != HEALTH_FLIGHT_FREE && !s->flights[i].cancel)
            since_ns = min_u64(since_ns, s->flights[i].start_ns);
    return since_ns == HEALTH_NEVER ? HEALTH_NEVER : since_ns + ms(HEALTH_STALL_MS);
}

/* A running flight over its deadline becomes a failure. */
static bool expire(struct health_schedule *s, uint64_t now_ns, unsigned *ret_slot)
{
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++) {
        struct health_flight *f = &s->flights[i];
        if (f->state != HEALTH_FLIGHT_RUNNING || f->cancel || now_ns < deadline_of(s, f))
            continue;
        f->state = HEALTH_FLIGHT_DONE;
        f->outcome = HEALTH_FAIL;
        f->expired = true;
        if (f->measures && !f->connected)
            s->round_trip_us = 0;
        bool lost = deadline_of(s, f) == s->lost_ns; /* then the whole silence is the evidence */
        f->latency_us = (uint32_t)((now_ns - (lost ? s->quiet_ns : f->start_ns)) / 1000u);
        *ret_slot = i;
        return true;
    }
    return false;
}

static void count_pass(struct health_schedule *s, const struct health_flight *f)
{
    uint32_t us = f->latency_us ? f->latency_us : 1;
    s->failing_ns = HEALTH_NEVER;
    if (s->average_us == 0)
        s->average_us = us;
    else if (!f->fresh || !s->reused) /* or handshakes would skew it */
        s->average_us = (uint32_t)(((uint64_t)s->average_us * 7 + us) / 8);
    if (s->average_us == 0)
        s->average_us = 1;
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++) {
        struct health_flight *other = &s->flights[i];
        if (other->state == HEALTH_FLIGHT_RUNNING && other->confirm &&
            (int32_t)(other->seq - f->seq) > 0)
            other->cancel = true;
    }
}

/* Would this failure make the target down, although a stall can explain it? */
static bool is_excused(const struct health_schedule *s, const struct health_flight *f)
{
    return s->rules.adaptive && f->expired && s->damping.health != GTM_HEALTH_DOWN &&
           s->damping.fails + 1 >= s->rules.fall &&
           f->start_ns < s->failing_ns + ms(HEALTH_STALL_MS);
}

static void count_connection(struct health_schedule *s, const struct health_flight *f)
{
    bool passed = f->outcome == HEALTH_PASS, reused = f->connected && !f->dialed;
    if (!f->fresh)
        s->kept_until_ns = passed && f->connected ? f->start_ns + ms(HEALTH_KEPT_MS) : 0;
    if (!passed) {
        s->maybe_full = !reused;
        return;
    }
    s->reused = reused;
    if (reused)
        return;
    s->dialed_ns = f->start_ns;
    s->dialed_us = f->latency_us;
    s->maybe_full = s->maybe_full && s->damping.health != GTM_HEALTH_UP;
}

/* Counts the oldest flight if it has ended. */
static bool settle(struct health_schedule *s, unsigned *ret_slot, bool *ret_changed)
{
    struct health_flight *f = oldest(s, ret_slot);
    if (!f || f->state != HEALTH_FLIGHT_DONE)
        return false;
    f->state = HEALTH_FLIGHT_FREE;
    if (f->outcome == HEALTH_PASS)
        count_pass(s, f);
    if (f->outcome == HEALTH_FAIL)
        s->failing_ns = min_u64(s->failing_ns, f->start_ns);
    if (f->outcome != HEALTH_VOID && !is_excused(s, f))
        *ret_changed = health_damping_count(&s->damping, f->outcome == HEALTH_PASS, s->rules.fall,
                                            s->rules.rise);
    if (f->outcome != HEALTH_VOID)
        count_connection(s, f);
    return true;
}

static bool cancel(struct health_schedule *s, unsigned *ret_slot)
{
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++) {
        struct health_flight *f = &s->flights[i];
        if (f->state == HEALTH_FLIGHT_FREE || !f->cancel)
            continue;
        f->state = HEALTH_FLIGHT_FREE;
        f->cancel = false;
        s->quiet_ns = s->lost_ns = HEALTH_NEVER; /* nobody listens for its answer any more */
        *ret_slot = i;
        return true;
    }
    return false;
}

static uint64_t after_gap(const struct health_schedule *s)
{
    return s->confirms == 0 ? s->last_start_ns : s->last_start_ns + ms(HEALTH_CONFIRM_GAP_MS);
}

/* When the next confirming probe is to start. */
static uint64_t confirm_at(const struct health_schedule *s)
{
    const struct health_damping *d = &s->damping;
    unsigned in_flight;
    const struct health_flight *last = newest(s, &in_flight);

    /* The bound on confirms keeps a target whose results alternate from being probed without end.
     */
    if (d->health == GTM_HEALTH_DOWN || s->confirms >= s->rules.fall + s->rules.rise)
        return HEALTH_NEVER;
    if (!last) {
        bool undecided = d->health == GTM_HEALTH_UNKNOWN && d->passes > 0;
        return d->fails > 0 || undecided ? after_gap(s) : HEALTH_NEVER;
    }
    if (d->fails + in_flight >= s->rules.fall || in_flight >= HEALTH_FLIGHTS_MAX)
        return HEALTH_NEVER;
    if (last->state == HEALTH_FLIGHT_RUNNING)
        return last->late_ns == HEALTH_NEVER ? HEALTH_NEVER : last->late_ns + s->slack_us * 1000ull;
    return last->outcome == HEALTH_FAIL ? after_gap(s) : HEALTH_NEVER;
}

/* When the probe is to start that tells a stall from a loss. The earlier ones cannot: TCP sends
 * their lost packets again only after seconds. */
static uint64_t decide_at(const struct health_schedule *s)
{
    unsigned in_flight;
    uint64_t at_ns = stall_ends_ns(s);
    newest(s, &in_flight);
    if (in_flight >= HEALTH_FLIGHTS_MAX || at_ns == HEALTH_NEVER)
        return HEALTH_NEVER;
    return min_u64(s->last_start_ns < at_ns ? at_ns : HEALTH_NEVER, last_chance_ns(s));
}

static uint64_t regular_at(const struct health_schedule *s)
{
    unsigned in_flight;
    bool coming_back = s->damping.health == GTM_HEALTH_DOWN && s->damping.passes > 0;
    if (coming_back && !newest(s, &in_flight))
        return s->last_start_ns + ms(min_u64(s->rules.interval_ms, HEALTH_RISE_MS));
    return s->due_ns;
}

static uint64_t late_after_ns(const struct health_schedule *s)
{
    uint64_t late_us = (uint64_t)s->average_us * HEALTH_LATE_FACTOR;
    if (s->average_us == 0) /* nothing to compare with yet: a quarter of what is allowed */
        late_us = (uint64_t)s->rules.timeout_ms * 1000u / 4;
    /* A confirmation must be able to connect through a delay before the silence is over. */
    uint64_t most_us = (uint64_t)s->average_us * 4 / 3;
    most_us = most_us > HEALTH_LATE_FAR_MS * 1000u ? most_us : HEALTH_LATE_FAR_MS * 1000u;
    if (s->rules.adaptive)
        late_us = min_u64(late_us, most_us);
    if (late_us < HEALTH_LATE_MIN_MS * 1000u)
        late_us = HEALTH_LATE_MIN_MS * 1000u;
    return late_us * 1000u;
}

/* The probes of one silence give up together, but each has at least as long as the deciding one. */
static void set_times(struct health_schedule *s, struct health_flight *f, uint64_t now_ns)
{
    f->start_ns = now_ns;
    f->late_ns = now_ns + late_after_ns(s);
    if (f->fresh && !f->confirm && s->dialed_us > s->average_us) /* its handshakes are no delay */
        f->late_ns += (s->dialed_us - s->average_us) * UINT64_C(1000);
    f->deadline_ns = now_ns + ms(f->measures ? HEALTH_MEASURE_MS : s->rules.timeout_ms);
    if (!s->rules.adaptive)
        return;
    uint64_t from_ns = min_u64(stall_ends_ns(s), now_ns + ms(HEALTH_STALL_MS));
    f->deadline_ns =
        (from_ns > now_ns ? from_ns : now_ns) + ms(HEALTH_CONNECT_MS - HEALTH_STALL_MS);
}

/* While all is well, at least every other probe uses the kept connection, so that it stays open. */
static bool needs_fresh(const struct health_schedule *s, uint64_t now_ns)
{
    if (!s->fresh_every_ms || now_ns >= s->kept_until_ns)
        return false;
    uint64_t into_period_ns = (now_ns + ms(s->fresh_offset_ms)) % ms(s->fresh_every_ms);
    return s->maybe_full || (s->reused && now_ns - s->dialed_ns > into_period_ns);
}

static void launch(struct health_schedule *s, unsigned slot, bool confirm, uint64_t now_ns)
{
    struct health_flight *f = &s->flights[slot];
    *f = (struct health_flight){.state = HEALTH_FLIGHT_RUNNING, .confirm = confirm};
    f->seq = s->next_seq++;
    f->fresh = confirm || needs_fresh(s, now_ns) || now_ns >= last_chance_ns(s);
    s->quiet_ns = min_u64(s->quiet_ns, now_ns);
    if (now_ns >= last_chance_ns(s))
        s->lost_ns =
            now_ns + ms(HEALTH_JITTER_MS) + (s->round_trip_us + (uint64_t)s->slack_us) * 1000u;
    f->measures = !s->rules.adaptive && s->rules.remote && s->damping.health == GTM_HEALTH_DOWN &&
                  s->rules.timeout_ms < HEALTH_MEASURE_MS && f->seq % HEALTH_MEASURE_EVERY == 0;
    set_times(s, f, now_ns);
    s->last_start_ns = now_ns;
}

static bool start(struct health_schedule *s, uint64_t now_ns, unsigned *ret_slot)
{
    uint64_t regular = regular_at(s), decide = decide_at(s);
    bool confirms = now_ns >= min_u64(confirm_at(s), decide);
    if (now_ns < regular && !confirms)
        return false;

    unsigned slot = 0, in_flight;
    while (slot < HEALTH_FLIGHTS_MAX && s->flights[slot].state != HEALTH_FLIGHT_FREE)
        slot++;
    newest(s, &in_flight);
    bool reserved = !confirms && decide != HEALTH_NEVER && in_flight == HEALTH_FLIGHTS_MAX - 1;
    /* Few programs may run at a time, so one that keeps hanging gets only one place. */
    bool hangs = s->rules.adaptive && !s->rules.remote && s->damping.health == GTM_HEALTH_DOWN &&
                 in_flight > 0;
    if (slot == HEALTH_FLIGHTS_MAX || reserved || hangs) { /* only a regular one is due: skip it */
        s->due_ns = next_due(s, now_ns);
        return false;
    }
    bool is_regular = now_ns >= regular;
    s->started_due_ns = is_regular ? regular : now_ns;
    launch(s, slot, !is_regular, now_ns);
    if (is_regular) {
        s->due_ns = next_due(s, now_ns);
        s->confirms = 0;
    } else {
        s->confirms++;
    }
    *ret_slot = slot;
    return true;
}

enum health_step health_schedule_step(struct health_schedule *s, uint64_t now_ns,
                                      unsigned *ret_slot, bool *ret_changed)
{
    *ret_changed = false;
    if (expire(s, now_ns, ret_slot))
        return HEALTH_STEP_EXPIRE;
    if (settle(s, ret_slot, ret_changed))
        return HEALTH_STEP_COUNT;
    if (cancel(s, ret_slot))
        return HEALTH_STEP_CANCEL;
    if (start(s, now_ns, ret_slot))
        return HEALTH_STEP_START;
    return HEALTH_STEP_NONE;
}

void health_schedule_heard(struct health_schedule *s, uint64_t now_ns)
{
    s->heard_ns = now_ns;
    s->quiet_ns = s->lost_ns = HEALTH_NEVER;
}

void health_schedule_connected(struct health_schedule *s, unsigned slot, uint64_t now_ns,
                               bool reused)
{
    struct health_flight *f = &s->flights[slot];
    if (f->state != HEALTH_FLIGHT_RUNNING)
        return;
    f->connected = true;
    f->deadline_ns = (s->rules.adaptive ? now_ns : f->start_ns) + ms(s->rules.timeout_ms);
    if (reused)
        return;
    f->dialed = true;
    s->round_trip_us = (uint32_t)((now_ns - f->start_ns) / 1000u);
    health_schedule_heard(s, now_ns);
}

void health_schedule_result(struct health_schedule *s, unsigned slot,
                            enum health_outcome_kind outcome, uint32_t latency_us)
{
    struct health_flight *f = &s->flights[slot];
    if (f->state != HEALTH_FLIGHT_RUNNING)
        return;
    f->state = HEALTH_FLIGHT_DONE;
    f->outcome = outcome;
    f->latency_us = latency_us;
    health_schedule_heard(s, f->start_ns + latency_us * UINT64_C(1000));
    if (outcome != HEALTH_PASS)
        return;
    /* A whole probe takes at least one round trip, which corrects a connection that lost a SYN. */
    if (s->rules.remote && (!f->connected || latency_us < s->round_trip_us))
        s->round_trip_us = latency_us;
    f->expired = f->measures && latency_us > s->rules.timeout_ms * UINT64_C(1000);
    if (f->expired)
        f->outcome = HEALTH_FAIL;
}

void health_schedule_hold(struct health_schedule *s, unsigned slot)
{
    struct health_flight *f = &s->flights[slot];
    unsigned most =
        s->rules.timeout_ms > s->rules.interval_ms ? s->rules.timeout_ms : s->rules.interval_ms;
    if (f->state != HEALTH_FLIGHT_RUNNING)
        return;
    f->late_ns = HEALTH_NEVER;
    f->deadline_ns = f->start_ns + ms(most);
}

void health_schedule_begun(struct health_schedule *s, unsigned slot, uint64_t now_ns)
{
    struct health_flight *f = &s->flights[slot];
    if (f->state == HEALTH_FLIGHT_RUNNING)
        set_times(s, f, now_ns);
}

void health_schedule_void(struct health_schedule *s, unsigned slot)
{
    struct health_flight *f = &s->flights[slot];
    if (f->state == HEALTH_FLIGHT_DONE)
        f->outcome = HEALTH_VOID;
}

void health_schedule_check_now(struct health_schedule *s, uint64_t now_ns)
{
    if (s->due_ns > now_ns)
        s->due_ns = now_ns;
}

/* The probe waits, or even the quickest restart would always take a server down. The distance is
 * part of that wait: the deciding probe reaches the server `fall` round trips after it closed. */
void health_schedule_hangup(struct health_schedule *s, uint64_t now_ns)
{
    s->kept_until_ns = 0;
    if (s->damping.health != GTM_HEALTH_UP || now_ns < s->next_hangup_ns)
        return;
    uint64_t restart_ns = ms(s->rules.interval_ms) / HEALTH_RESTART_PARTS;
    uint64_t distance_ns = s->round_trip_us * UINT64_C(1000) * s->rules.fall;
    s->due_ns = min_u64(s->due_ns, now_ns + restart_ns - min_u64(restart_ns, distance_ns));
    s->next_hangup_ns = now_ns + ms(s->rules.interval_ms);
}

uint64_t health_schedule_wake_ns(const struct health_schedule *s)
{
    uint64_t wake = min_u64(regular_at(s), min_u64(confirm_at(s), decide_at(s)));
    for (unsigned i = 0; i < HEALTH_FLIGHTS_MAX; i++)
        if (s->flights[i].state == HEALTH_FLIGHT_RUNNING)
            wake = min_u64(wake, deadline_of(s, &s->flights[i]));
    return wake;
}
