/* SPDX-License-Identifier: Apache-2.0
 *
 * One probe: carries out the steps of its schedule, and makes public what they come to, for every
 * target that shares it. See engine.h; the engine's thread.
 */
#include "health/engine.h"

#include "gtm/base/mem.h"
#include "health/load.h"
#include "health/probe/prometheus.h"

#include <string.h>

#define LOCAL_LOGS_PER_MINUTE 6
#define LAG_FACTOR            4 /* a probe meets our own slowness at several of its steps */
#define LATE_SLOT             HEALTH_FLIGHTS_MAX
#define LATE_NS               UINT64_C(2500000000) /* the wait for an answer after the time-out */
#define FRESH_EVERY_MS        4000u
#define FRESH_PLAIN_MS        3u  /* leaves 20,000 of Linux's 28,232 ports in TIME_WAIT at most */
#define FRESH_HANDSHAKE_MS    10u /* TLS and logins take milliseconds of CPU time */
#define STARTS_PER_WAKE       32 /* on average; they wait for each other, which adds to their latency */
#define GRID_MAX_MS           10u
#define HOUR_MS               3600000u

static struct health_probe *probe_of(struct health_item *item, unsigned slot)
{
    struct health_probe *probe = item->probes;
    while (probe->slot != slot)
        probe++;
    return probe;
}

/* Only these checks are requests like those of users. */
static bool keeps_history(const struct health_spec *spec)
{
    return !spec->prometheus && (spec->kind == GTM_MONITOR_HTTP ||
                                 spec->kind == GTM_MONITOR_HTTPS || spec->kind == GTM_MONITOR_GRPC);
}

/* What one target adds to the time in which all get a fresh connection. 0 if it needs none. */
static uint32_t fresh_cost_ms(const struct health_spec *spec)
{
    if (!spec || spec->keep_alive || !(keeps_history(spec) || spec->database))
        return 0;
    return spec->tls || spec->database ? FRESH_HANDSHAKE_MS : FRESH_PLAIN_MS;
}

static uint64_t checks_per_hour(const struct health_spec *spec)
{
    return spec ? HOUR_MS / spec->rules.interval_ms : 0;
}

/* Waking the thread costs about as much as a check, so regular checks start in small batches. */
static uint32_t grid_ms(const struct health_item *item)
{
    unsigned interval_ms = item->spec->rules.interval_ms, ms = GRID_MAX_MS;
    while (ms > 1 && (interval_ms % ms != 0 || interval_ms < 10 * ms ||
                      item->engine->checks_per_hour * ms > (uint64_t)STARTS_PER_WAKE * HOUR_MS))
        ms /= 2;
    return ms;
}

static void requeue(struct health_item *item)
{
    uint64_t wake_ns = health_schedule_wake_ns(&item->schedule);
    if (probe_of(item, LATE_SLOT)->run && item->late_until_ns < wake_ns)
        wake_ns = item->late_until_ns;
    health_queue_set(&item->engine->queue, &item->node, wake_ns);
}

static void tell_members(struct health_item *item,
                         void (*tell)(void *ctx, const struct health_report *report))
{
    struct health_engine *engine = item->engine;
    for (const struct health_member *m = item->members; tell && m; m = m->next) {
        struct health_report report;
        pthread_mutex_lock(&engine->lock);
        health__report_fill(m, &report);
        pthread_mutex_unlock(&engine->lock);
        tell(engine->opts.ctx, &report);
    }
}

static void remember(struct health_item *item, enum health_sample sample)
{
    const struct health_history before = item->pub.history;
    pthread_mutex_lock(&item->engine->lock);
    health_history_add(&item->pub.history, sample);
    pthread_mutex_unlock(&item->engine->lock);
    if (health__history_is_news(&before, &item->pub.history))
        tell_members(item, item->engine->opts.on_history);
}

static struct health_stats *stats_new(const char *monitor)
{
    struct health_stats *stats = gtm_calloc(1, sizeof(*stats));
    if (stats)
        stats->monitor = gtm_strdup(monitor);
    if (stats && !stats->monitor) {
        gtm_free(stats);
        return NULL;
    }
    return stats;
}

static void stats_free(struct health_stats *stats)
{
    gtm_free(stats->monitor);
    gtm_free(stats);
}

/* The monitor's counters, made on first use. */
static struct health_stats *stats_take(struct health_engine *engine, const char *monitor)
{
    struct health_stats *stats = gtm_map_get(engine->stats, monitor), *made = NULL;
    if (!stats && !(stats = made = stats_new(monitor)))
        return NULL;
    pthread_mutex_lock(&engine->lock);
    bool kept = !made || gtm_map_put(engine->stats, monitor, made, NULL) == GTM_OK;
    stats->users++;
    pthread_mutex_unlock(&engine->lock);
    if (kept)
        return stats;
    stats_free(made);
    return NULL;
}

static void stats_give(struct health_engine *engine, struct health_stats *stats)
{
    if (!stats)
        return;
    pthread_mutex_lock(&engine->lock);
    bool last = --stats->users == 0;
    if (last)
        gtm_map_remove(engine->stats, stats->monitor);
    pthread_mutex_unlock(&engine->lock);
    if (last)
        stats_free(stats);
}

struct health_item *health__item_new(struct health_engine *engine, struct health_spec *spec)
{
    struct health_item *item = gtm_calloc(1, sizeof(*item));
    if (!item)
        return NULL;
    item->engine = engine;
    item->stats = stats_take(engine, spec->monitor);
    item->ops = health_probe_ops_of(spec);
    if (item->stats && item->ops)
        item->prober = item->ops->open(&engine->io, spec);
    if (!item->stats || (!item->prober && spec->kind != GTM_MONITOR_PUSH)) {
        health__item_free(item);
        return NULL;
    }
    item->spec = spec;
    engine->fresh_cost_ms += fresh_cost_ms(spec);
    engine->checks_per_hour += checks_per_hour(spec);
    for (unsigned i = 0; i <= LATE_SLOT; i++) {
        item->probes[i].io = &engine->io;
        item->probes[i].owner = item;
        item->probes[i].slot = i;
    }
    return item;
}

/* Not its evidence, which would be told with the new expectations, nor its latency, which was
 * another server's. */
void health__item_inherit(struct health_item *item, const struct health_item *old)
{
    item->pub.probes_total = old->pub.probes_total;
    item->pub.probes_failed = old->pub.probes_failed;
    item->pub.probes_local = old->pub.probes_local;
    item->pub.last_wall_ms = old->pub.last_wall_ms;
}

static uint64_t mix(uint64_t hash, const char *text)
{
    for (; text && *text; text++)
        hash = gtm_scatter64(hash + (unsigned char)*text);
    return hash;
}

/* Asked again and again: stalls move the engine's time against the calendar. */
static void keep_rota(struct health_item *item)
{
    const struct health_engine *engine = item->engine;
    uint32_t rota = __atomic_load_n(&engine->rota, __ATOMIC_RELAXED), places = rota & 0xffff;
    if (places < 2)
        return;
    uint64_t interval_ms = item->schedule.rules.interval_ms;
    uint64_t at_ms = item->offset % interval_ms + interval_ms * (rota >> 16) / places;
    uint64_t now_ms = (uint64_t)gtm_wall_ms(engine->clock) % interval_ms;
    health_schedule_phase(&item->schedule, health__now_ns(engine),
                          (unsigned)((at_ms + interval_ms - now_ms) % interval_ms));
}

void health__item_begin(struct health_item *item, enum gtm_health known, unsigned first_ms)
{
    uint64_t now_ns = health__now_ns(item->engine);
    health_schedule_init(&item->schedule, &item->spec->rules, known, now_ns, first_ms,
                         &item->engine->rand);
    const struct health_spec *spec = item->spec;
    item->offset =
        mix(mix(mix(mix(0, spec->monitor), spec->authority), spec->pool), spec->endpoint);
    if (!item->ops)
        health__push_begin(item, now_ns);
}

static enum health_phase stop_probe(struct health_item *item, unsigned slot)
{
    struct health_probe *probe = probe_of(item, slot);
    item->engine->in_flight--;
    enum health_phase phase = health__probe_cancel(item->ops, item->prober, probe);
    health_outcome_clear(&probe->outcome);
    return phase;
}

void health__item_free(struct health_item *item)
{
    if (!item)
        return;
    if (item->prober) {
        for (unsigned i = 0; i <= LATE_SLOT; i++) {
            if (item->probes[i].run || item->probes[i].ended)
                stop_probe(item, item->probes[i].slot);
            health_outcome_clear(&item->probes[i].outcome);
        }
        item->ops->close(item->prober);
    }
    health_queue_remove(&item->engine->queue, &item->node);
    stats_give(item->engine, item->stats);
    health_outcome_clear(&item->pub.last);
    gtm_free(item->pub.load_error);
    item->engine->fresh_cost_ms -= fresh_cost_ms(item->spec);
    item->engine->checks_per_hour -= checks_per_hour(item->spec);
    health_spec_free(item->spec);
    gtm_free(item);
}

static void start_probe(struct health_item *item, unsigned slot)
{
    struct health_engine *engine = item->engine;
    const struct health_schedule *s = &item->schedule;
    const struct health_flight *flight = &s->flights[slot];
    if (!flight->confirm) {
        pthread_mutex_lock(&engine->lock);
        health__histogram_add(&engine->jitter, (flight->start_ns - s->started_due_ns) / 1000u);
        pthread_mutex_unlock(&engine->lock);
    }
    engine->in_flight++;
    health__probe_begin(probe_of(item, slot));
    item->ops->start(item->prober, probe_of(item, slot), flight->fresh);
    if (probe_of(item, slot)->waiting)
        health_schedule_hold(&item->schedule, slot);
}

/* A late answer tells an overloaded server from one that hangs. One probe at a time waits for it,
 * even without a connection, because a full accept queue drops the first attempts. */
static bool wait_longer(struct health_item *item, unsigned slot)
{
    struct health_probe *probe = probe_of(item, slot), *spare = probe_of(item, LATE_SLOT);
    if (!keeps_history(item->spec) || !item->spec->rules.adaptive || !probe->run || spare->run ||
        spare->ended)
        return false;
    probe->slot = LATE_SLOT;
    spare->slot = slot;
    item->late_until_ns = health__now_ns(item->engine) + LATE_NS;
    return true;
}

static enum health_phase phase_of_late(struct health_item *item, unsigned slot)
{
    if (item->ops->phase)
        return item->ops->phase(probe_of(item, LATE_SLOT));
    return item->schedule.flights[slot].connected ? HEALTH_PHASE_ANSWER : HEALTH_PHASE_CONNECT;
}

/* The time-out is the schedule's word; the kind only says how far the probe got. One that was never
 * begun here says nothing about the target. */
static void expire_probe(struct health_item *item, unsigned slot)
{
    bool waited = probe_of(item, slot)->waiting;
    enum health_phase phase =
        wait_longer(item, slot) ? phase_of_late(item, slot) : stop_probe(item, slot);
    struct health_probe *probe = probe_of(item, slot);
    probe->outcome = (struct health_outcome){
        .result = waited ? HEALTH_RESULT_LOCAL : HEALTH_RESULT_TIMEOUT,
        .phase = phase,
        .latency_us = item->schedule.flights[slot].latency_us,
    };
    if (waited)
        probe->outcome.text = gtm_strdup("not checked: too many programs run here already");
    else if (item->spec->prometheus)
        health_prometheus_judge(item->spec, &probe->outcome);
    else
        return;
    health_schedule_void(&item->schedule, slot);
}

static void log_local(struct health_engine *engine, const struct health_report *report)
{
    uint64_t held_back = 0;
    if (gtm_log_allow(&engine->local_limit, gtm_mono_ms(engine->clock), LOCAL_LOGS_PER_MINUTE,
                      &held_back))
        gtm_log(GTM_LOG_WARN, "health", "a check could not be made here",
                gtm_kv_str("target", report->key), gtm_kv_str("evidence", report->evidence),
                gtm_kv_int("held_back", (int64_t)held_back));
}

/* Under the lock. Takes the outcome's text. */
static void publish(struct health_item *item, struct health_outcome *outcome)
{
    struct health_public *pub = &item->pub;
    const struct health_damping *damping = &item->schedule.damping;
    enum health_result_class class = health_result_class(outcome->result);

    item->stats->results[outcome->result]++;
    if (class != HEALTH_CLASS_LOCAL && item->ops)
        health__histogram_add(&item->stats->duration, outcome->latency_us);
    pub->probes_total++;
    pub->probes_failed += class == HEALTH_CLASS_TRANSPORT || class == HEALTH_CLASS_CONTENT;
    pub->probes_local += class == HEALTH_CLASS_LOCAL;
    gtm_free(pub->last.text);
    pub->last = *outcome;
    pub->last.body = NULL;
    pub->last.round_trip_us = item->schedule.round_trip_us;
    outcome->text = NULL;
    pub->last_wall_ms = gtm_wall_ms(item->engine->clock);
    pub->passes = damping->passes;
    pub->fails = damping->fails;
    pub->average_us = item->schedule.average_us;
    if (outcome->cert_expires_wall_ms != 0)
        pub->cert_expires_wall_ms = outcome->cert_expires_wall_ms;
}

/* --- load reports --- */

void health__item_load(struct health_item *item, const struct health_load *load)
{
    struct health_engine *engine = item->engine;
    uint64_t now_ns = health__now_ns(engine);
    uint64_t interval_ns = item->spec->rules.interval_ms * 1000000ull;
    /* Probes that confirm, or heartbeats in a hurry, are not to be told one by one. A little less
     * than an interval, or a probe that starts a little early would be left out. */
    bool tell = item->load_told_ns == 0 || now_ns - item->load_told_ns >= interval_ns * 9 / 10;
    pthread_mutex_lock(&engine->lock);
    item->stats->load_reports++;
    item->pub.load = *load;
    pthread_mutex_unlock(&engine->lock);
    if (!tell || !engine->opts.on_load)
        return;
    item->load_told_ns = now_ns;
    tell_members(item, engine->opts.on_load);
}

/* `why` is NULL when the report could be read in full. */
static void note_load_error(struct health_item *item, const char *why)
{
    struct health_engine *engine = item->engine;
    char *text = why ? gtm_strdup(why) : NULL;
    pthread_mutex_lock(&engine->lock);
    gtm_free(item->pub.load_error);
    item->pub.load_error = text;
    item->stats->load_errors += why != NULL;
    pthread_mutex_unlock(&engine->lock);
    if (why && !item->load_complained)
        gtm_log(GTM_LOG_WARN, "health", "the load report cannot be read",
                gtm_kv_str("target", item->spec->key), gtm_kv_str("error", why));
    item->load_complained = why != NULL;
}

/* A wrong report never fails a check. */
static void read_load(struct health_item *item, const struct health_outcome *outcome)
{
    struct health_load load = {0};
    struct gtm_error err = {0};
    int rc = health_load_parse(outcome->body, outcome->body_len,
                               (const char *const *)item->spec->load_pointer, &load, &err);
    note_load_error(item, rc == GTM_OK ? NULL : err.text);
    load.wall_ms = gtm_wall_ms(item->engine->clock);
    if (load.has != 0)
        health__item_load(item, &load);
}

/* --- results --- */

void health__item_publish(struct health_item *item, struct health_outcome *outcome)
{
    struct health_engine *engine = item->engine;
    bool local = outcome->result == HEALTH_RESULT_LOCAL;
    struct health_report report;

    pthread_mutex_lock(&engine->lock);
    publish(item, outcome);
    if (local)
        health__report_fill(item->members, &report);
    pthread_mutex_unlock(&engine->lock);
    if (local)
        log_local(engine, &report);
    if (outcome->body)
        read_load(item, outcome);
    health_outcome_clear(outcome);
    for (const struct health_member *m = item->members; m; m = m->next)
        if (m->group)
            health__group_count(engine, m);
}

/* A server that lets one probe in while another cannot connect is overloaded, and not dead. */
static void count_probe(struct health_item *item, unsigned slot)
{
    const struct health_flight *flight = &item->schedule.flights[slot];
    struct health_outcome *outcome = &probe_of(item, slot)->outcome;
    bool crowded_out = flight->expired && item->schedule.heard_ns > flight->start_ns;
    bool unreached = outcome->phase == HEALTH_PHASE_CONNECT && !crowded_out;
    if (keeps_history(item->spec) && flight->outcome != HEALTH_VOID)
        remember(item, flight->outcome == HEALTH_PASS ? HEALTH_SAMPLE_PASSED
                       : unreached                    ? HEALTH_SAMPLE_UNREACHED
                                                      : HEALTH_SAMPLE_FAILED);
    health__item_publish(item, outcome); /* this copies the history to groups */
}

static void log_change(const struct health_report *report, enum gtm_health old)
{
    gtm_log(
        GTM_LOG_INFO, "health", "health changed", gtm_kv_str("target", report->key),
        gtm_kv_str("from", gtm_health_word(old)), gtm_kv_str("to", gtm_health_word(report->health)),
        gtm_kv_str("evidence", report->evidence), gtm_kv_int("shared", (int64_t)report->shared));
}

void health__item_align(struct health_item *item)
{
    struct health_engine *engine = item->engine;
    enum gtm_health health = item->schedule.damping.health;
    bool logged = false;
    if (health == GTM_HEALTH_UNKNOWN)
        return;
    for (struct health_member *m = item->members; m; m = m->next) {
        enum gtm_health old = m->health;
        struct health_report report;
        if (old == health)
            continue;
        pthread_mutex_lock(&engine->lock);
        m->health = health;
        m->since_wall_ms = gtm_wall_ms(engine->clock);
        health__report_fill(m, &report);
        pthread_mutex_unlock(&engine->lock);
        if (!logged)
            log_change(&report, old);
        logged = true; /* once for all that share the probe */
        if (engine->opts.on_change)
            engine->opts.on_change(engine->opts.ctx, &report, old);
        if (m->group)
            health__group_align(engine, m->group);
    }
}

void health__item_run(struct health_item *item, uint64_t now_ns)
{
    unsigned slot = 0;
    bool changed;
    enum health_step step;
    if (!item->ops) {
        health__push_run(item, now_ns);
        return;
    }
    if (now_ns >= item->late_until_ns && probe_of(item, LATE_SLOT)->run)
        stop_probe(item, LATE_SLOT);
    item->schedule.slack_us = item->engine->lag_us * LAG_FACTOR;
    uint32_t all_ms = item->engine->fresh_cost_ms;
    if (fresh_cost_ms(item->spec))
        item->schedule.fresh_every_ms = all_ms > FRESH_EVERY_MS ? all_ms : FRESH_EVERY_MS;
    if (now_ns >= item->schedule.due_ns) {
        keep_rota(item);
        item->schedule.grid_ms = grid_ms(item);
    }
    while ((step = health_schedule_step(&item->schedule, now_ns, &slot, &changed)) !=
           HEALTH_STEP_NONE) {
        if (step == HEALTH_STEP_START)
            start_probe(item, slot);
        else if (step == HEALTH_STEP_EXPIRE)
            expire_probe(item, slot);
        else if (step == HEALTH_STEP_CANCEL)
            stop_probe(item, slot);
        else
            count_probe(item, slot);
        if (changed)
            health__item_align(item);
    }
    requeue(item);
}

void health__item_begun(void *ctx, struct health_probe *probe)
{
    struct health_engine *engine = ctx;
    struct health_item *item = probe->owner;
    uint64_t now_ns = health__now_ns(engine);
    health_schedule_begun(&item->schedule, probe->slot, now_ns);
    health__probe_begin(probe);
    health_queue_set(&engine->queue, &item->node, health_schedule_wake_ns(&item->schedule));
}

void health__item_connected(void *ctx, struct health_probe *probe, bool reused)
{
    struct health_engine *engine = ctx;
    struct health_item *item = probe->owner;
    if (probe->slot == LATE_SLOT)
        health_schedule_heard(&item->schedule, health__now_ns(engine));
    else
        health_schedule_connected(&item->schedule, probe->slot, health__now_ns(engine), reused);
    requeue(item);
}

void health__item_done(void *ctx, struct health_probe *probe)
{
    struct health_engine *engine = ctx;
    struct health_item *item = probe->owner;
    enum health_outcome_kind kind = HEALTH_FAIL;
    if (probe->outcome.needs_users && item->schedule.damping.health == GTM_HEALTH_DOWN)
        probe->outcome.result = HEALTH_RESULT_OK; /* its trial begins */
    if (probe->outcome.result == HEALTH_RESULT_OK)
        kind = HEALTH_PASS;
    else if (probe->outcome.result == HEALTH_RESULT_LOCAL)
        kind = HEALTH_VOID;
    engine->in_flight--;
    if (probe->slot == LATE_SLOT) {
        if (kind == HEALTH_PASS) {
            health_schedule_heard(&item->schedule, health__now_ns(engine));
            remember(item, HEALTH_SAMPLE_LATE);
        }
        if (probe->outcome.body)
            read_load(item, &probe->outcome);
        health_outcome_clear(&probe->outcome);
        return;
    }
    health_schedule_result(&item->schedule, probe->slot, kind, probe->outcome.latency_us);
    if (item->schedule.flights[probe->slot].expired) {
        health_outcome_clear(&probe->outcome);
        probe->outcome.result = HEALTH_RESULT_TIMEOUT;
    }
    health__item_run(item, health__now_ns(engine));
}
