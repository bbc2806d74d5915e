/* SPDX-License-Identifier: Apache-2.0
 *
 * What probes cannot see: users who stay in the left region after the TTL, on long connections or
 * behind resolvers that keep answers longer. It is sampled once a second from the load reports of
 * the region's endpoints and from capacity.load. gtm/capacity does not know it, because that
 * ignores a region that is drained.
 */
#include "gtm/base/num.h"
#include "gtm/failover/synthetic/synthetic_int.h"
#include "gtm/model/capacity.h"

#include <math.h>
#include <stdio.h>

/* The message has the first of these that could be measured. */
static const enum gtm_load figures[] = {GTM_LOAD_REQUESTS_PER_S, GTM_LOAD_CONNECTIONS,
                                        GTM_LOAD_LOAD};
#define FIGURES (sizeof(figures) / sizeof(figures[0]))

#define IDLE_LOAD        0.1 /* utilisation of a server without users */
#define NODES_PER_REGION 2   /* that check, in the recommended layout */

struct sampler {
    const struct gtm_synthetic_opts *opts;
    const struct gtm_facts *facts;
    unsigned region;
    enum gtm_load figure;
    char *unseen; /* SYNTHETIC_ERROR_BYTES: why a source would not do, if no sample counts */
};

struct sum {
    unsigned endpoints, count; /* in the region; reports or signals in `value` */
    unsigned scaled;           /* pools whose figure was multiplied by their replicas */
    bool unknown;              /* a part is missing */
    double value, idle;
    double checks;   /* the idle level of all endpoints, also of those that report nothing */
    uint64_t age_ms; /* of the oldest part */
};

/* What an endpoint may report without users: servers often count gtm's own health checks. */
static double idle_level(const struct gtm_intent *intent, const struct gtm_pool *pool,
                         const struct gtm_endpoint *endpoint, enum gtm_load figure)
{
    double checks = 0;
    if (figure == GTM_LOAD_LOAD)
        return IDLE_LOAD;
    for (size_t m = 0; m < pool->monitors_count; m++)
        checks += figure == GTM_LOAD_CONNECTIONS
                      ? 1
                      : 1000 / fmax(1, intent->monitors[pool->monitors[m]].interval_ms);
    return checks * (endpoint->has_v4 + endpoint->has_v6) * (double)intent->vantages_count *
           NODES_PER_REGION;
}

/* What the endpoints of a pool in the region report. */
static struct sum sum_reports(const struct sampler *sampler, size_t p)
{
    const struct gtm_facts *facts = sampler->facts;
    const struct gtm_pool *pool = &facts->intent->pools[p];
    uint64_t now_ms = gtm_mono_ms(sampler->opts->host->clock);
    struct sum sum = {0};
    for (size_t e = 0; e < pool->endpoints_count; e++) {
        const struct gtm_endpoint_load *load = &facts->loads[facts->base[p] + e];
        uint64_t at_ms = load->mono_ms[sampler->figure];
        if (pool->endpoints[e].region != sampler->region)
            continue;
        sum.endpoints++;
        sum.checks += idle_level(facts->intent, pool, &pool->endpoints[e], sampler->figure);
        if (at_ms == 0)
            continue;
        sum.unknown |= at_ms + gtm_state_stale_ms(facts->intent, p) < now_ms;
        sum.count++;
        sum.value += load->value[sampler->figure];
        sum.idle += idle_level(facts->intent, pool, &pool->endpoints[e], sampler->figure);
        if (at_ms + sum.age_ms < now_ms)
            sum.age_ms = now_ms - at_ms;
    }
    return sum;
}

/* --- capacity.load --- */

/* One for the region replaces the pool's general one. NULL: there is none. */
static const struct gtm_load_source *source_of(const struct sampler *sampler, size_t pool)
{
    const struct gtm_capacity_conf *conf = &sampler->facts->intent->capacity;
    const struct gtm_load_source *found = NULL;
    for (const struct gtm_load_source *s = conf->load;
         s != NULL && s < conf->load + conf->load_count; s++)
        if (s->pool == pool && gtm_load_source_wins(s, sampler->region, found != NULL))
            found = s;
    return found;
}

/* The key whose signal gives the figure, or -1. */
static int key_of(const struct gtm_load_source *source, enum gtm_load figure)
{
    int key = figure == GTM_LOAD_LOAD ? GTM_FIGURE_UTILISATION : GTM_FIGURE_REQUESTS_PER_S;
    return figure == GTM_LOAD_CONNECTIONS ? -1 : gtm_load_source_key(source, key);
}

/* Negative: unknown. *ret_age_ms: of the oldest request that may be in it. */
static double read_signal(const struct sampler *sampler, const struct gtm_load_source *source,
                          int key, uint64_t *ret_age_ms)
{
    const struct gtm_signal *signal = &sampler->facts->intent->signals[source->signal[key]];
    struct gtm_signal_reading reading;
    gtm_signals_read(GTM_MODULE(sampler->opts->host, signals), source->signal[key],
                     (int)sampler->region, false, &reading);
    if (reading.value < 0 || (!reading.regional && gtm_figure_needs_region(source, key))) {
        snprintf(sampler->unseen, SYNTHETIC_ERROR_BYTES, "signal %.64s has no value for it: %.100s",
                 signal->name,
                 reading.value < 0 ? reading.why : "it has one number for all regions");
        return -1;
    }
    int64_t window_ms = reading.at_ms - reading.since_ms;
    *ret_age_ms =
        (uint64_t)(gtm_max(gtm_wall_ms(sampler->opts->host->clock) - reading.at_ms, 0) + window_ms);
    return gtm_figure_value(key, reading.value);
}

/* Negative: unknown. */
static double replicas_of(const struct sampler *sampler, const struct gtm_load_source *source)
{
    uint64_t age_ms;
    double ready = sampler->opts->ready(sampler->opts->ctx, source->pool, sampler->region);
    if (ready < 0 && source->has_signal[GTM_FIGURE_REPLICAS])
        return read_signal(sampler, source, GTM_FIGURE_REPLICAS, &age_ms);
    return ready;
}

/* An autoscaler keeps the load of one replica up while users leave, so all replicas are counted. */
static void use_source(const struct sampler *sampler, const struct gtm_load_source *source,
                       struct sum *sum)
{
    int key = key_of(source, sampler->figure);
    bool requests = sampler->figure == GTM_LOAD_REQUESTS_PER_S;
    if (key >= 0) {
        *sum = (struct sum){.count = 1, .idle = requests ? sum->checks : IDLE_LOAD};
        sum->value = read_signal(sampler, source, key, &sum->age_ms);
        sum->unknown = sum->value < 0;
        if (sum->unknown)
            return;
        snprintf(
            sampler->unseen, SYNTHETIC_ERROR_BYTES,
            "signal %.64s lags by %.0f s; make the drill's duration longer than that plus the TTL",
            sampler->facts->intent->signals[source->signal[key]].name,
            ceil((double)sum->age_ms / 1000));
    }
    if (!sum->count || !(source->per_replica || (key >= 0 && !requests)))
        return;
    double replicas = replicas_of(sampler, source);
    if (replicas >= 0) {
        sum->scaled = 1;
        sum->value *= replicas / sum->count;
        sum->idle *= requests ? 1 : replicas / sum->count;
    } else if (source->per_replica) {
        sum->unknown = true;
        snprintf(sampler->unseen, SYNTHETIC_ERROR_BYTES,
                 "the number of replicas of pool %.64s is not known there",
                 sampler->facts->intent->pools[source->pool].name);
    }
}

/* --- the region --- */

static struct sum region_sum(const struct sampler *sampler)
{
    struct sum all = {0};
    for (size_t p = 0; p < sampler->facts->intent->pools_count && !all.unknown; p++) {
        struct sum sum = sum_reports(sampler, p);
        const struct gtm_load_source *source = sum.endpoints ? source_of(sampler, p) : NULL;
        if (source)
            use_source(sampler, source, &sum);
        all.unknown = sum.unknown;
        all.scaled += sum.scaled;
        all.count += sum.count;
        all.value += sum.value;
        all.idle += sum.idle;
        all.age_ms = sum.age_ms > all.age_ms ? sum.age_ms : all.age_ms;
    }
    return all;
}

void synthetic__tail_sample(struct synthetic__session *session)
{
    const struct gtm_facts *facts = gtm_state_facts(session->opts->state);
    int region = gtm_intent_region(facts->intent, session->region);
    uint64_t now_ms = synthetic__now_ms();
    uint64_t from_ms = session->began_ms[SYNTHETIC_SOAK] + session->ttl_s * UINT64_C(1000);
    bool before = session->phase == SYNTHETIC_BASELINE;
    if (!session->active || region < 0 ||
        (!before && (session->phase != SYNTHETIC_SOAK || now_ms < from_ms)))
        return;
    for (size_t i = 0; i < FIGURES; i++) {
        struct policy_tail *tail = &session->tails[figures[i]];
        const struct sampler sampler = {session->opts, facts, (unsigned)region, figures[i],
                                        session->tail_unseen[figures[i]]};
        if (!before && !tail->before_count)
            continue;
        struct sum sum = region_sum(&sampler);
        if (sum.unknown || !sum.count)
            continue;
        if (tail->before_count && sum.scaled != session->tail_scaled[figures[i]]) {
            snprintf(sampler.unseen, SYNTHETIC_ERROR_BYTES,
                     "its number of replicas was not known all the time");
            continue;
        }
        if (before) {
            session->tail_scaled[figures[i]] = sum.scaled;
            policy_tail_before(tail, sum.value);
            continue;
        }
        policy_tail_after(tail, sum.value, now_ms - from_ms);
        if (sum.age_ms > now_ms - from_ms)
            continue;
        policy_tail_fresh(tail, sum.value, sum.idle);
        sampler.unseen[0] = '\0';
    }
}

void synthetic__tail_add(const struct synthetic__session *session, struct gtm_json *message)
{
    for (size_t i = 0; i < FIGURES && !gtm_json_get(message, "tail_unseen"); i++)
        if (session->tail_unseen[figures[i]][0])
            gtm_json_add_str(message, "tail_unseen", session->tail_unseen[figures[i]]);
    for (size_t i = 0; i < FIGURES; i++) {
        const struct policy_tail *tail = &session->tails[figures[i]];
        if (policy_tail_share(tail) < 0)
            continue;
        struct gtm_json *out = gtm_json_add_object(message, "tail");
        gtm_json_add_str(out, "of", gtm_load_words[figures[i]]);
        gtm_json_add_num(out, "before", tail->before / (double)tail->before_count);
        gtm_json_add_num(out, "share", policy_tail_share(tail));
        gtm_json_add_figure(out, "remaining", policy_tail_remaining(tail));
        gtm_json_add_i64(out, "for_ms", (int64_t)tail->for_ms);
        gtm_json_add_bool(out, "goes_on", tail->goes_on);
        return;
    }
}
