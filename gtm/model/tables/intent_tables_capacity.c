/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of the section `capacity`. See gtm/model/schema/schema.h.
 */
#include "gtm/model/capacity.h"
#include "gtm/model/fleet.h"
#include "gtm/model/schema/schema_forms.h"
#include "gtm/model/signal.h"
#include "gtm/model/tables/intent_tables.h"
#include "gtm/model/tables/later_fields.h"

#include <math.h>

#define LOAD_SOURCES_MAX 2000
#define MARGIN_MAX       0.5

static const char *const survive_words[] = {"any_region", "none"};
static const struct gtm_field policy_item = {.type = GTM_T_REF, .ref = GTM_REF_POLICY};

static const struct gtm_field tier_fields[] = {
    DURATION("warm", 0, 0, DAY, "2m", "how soon warm capacity can serve",
             GTM_AT(struct gtm_capacity_conf, warm_ms)),
    DURATION("burst", 0, 0, DAY, "5m", "how soon burst capacity can serve",
             GTM_AT(struct gtm_capacity_conf, burst_ms)),
};
static const struct gtm_table tier_table = {.title = "tiers", GTM_FIELDS(tier_fields)};

#define IN_SOURCE(member) GTM_AT(struct gtm_load_source, member)
#define FIGURE(name, key, text)                                \
    REF(name, 0, GTM_REF_SIGNAL, text, IN_SOURCE(signal[key]), \
        .has_offset = offsetof(struct gtm_load_source, has_signal[key]))
#define SYMPTOM(name, key, text)                                \
    REF(name, 0, GTM_REF_SIGNAL, text, IN_SOURCE(symptom[key]), \
        .has_offset = offsetof(struct gtm_load_source, has_symptom[key]))
static const struct gtm_field source_fields[] = {
    REF("pool", GTM_F_REQUIRED, GTM_REF_POOL, "the pool that the figures describe",
        IN_SOURCE(pool)),
    REF("region", 0, GTM_REF_REGION,
        "only this region; default: each region that has no entry of its own", IN_SOURCE(region),
        .has_offset = offsetof(struct gtm_load_source, has_region)),
    FIGURE("requests_per_s", GTM_FIGURE_REQUESTS_PER_S,
           "the signal with the requests per second that the region serves; default: load reports"),
    FIGURE("requests_per_minute", GTM_FIGURE_REQUESTS_PER_MINUTE,
           "the same signal, in requests per minute"),
    FIGURE("utilisation", GTM_FIGURE_UTILISATION,
           "the signal with the region's mean utilisation, where 1 is full; default: load reports"),
    FIGURE("utilisation_percent", GTM_FIGURE_UTILISATION_PERCENT,
           "the same signal, where 100 is full"),
    FIGURE("capacity", GTM_FIGURE_CAPACITY,
           "the signal with the requests per second that the region can serve; default: the "
           "configured or learned capacity"),
    FIGURE(
        "replicas", GTM_FIGURE_REPLICAS,
        "the signal with the number of ready replicas, if no scaling target's provider reports it"),
    SYMPTOM("errors", GTM_SYMPTOM_ERRORS,
            "the signal with the share of requests that failed or were too slow, from 0 to 1; "
            "default: HAProxy's statistics or load reports"),
    SYMPTOM("errors_per_s", GTM_SYMPTOM_ERRORS_PER_S,
            "the same signal, in failed requests per second"),
    SYMPTOM(
        "latency_ms", GTM_SYMPTOM_LATENCY_MS,
        "the signal with the response time in ms; default: HAProxy's statistics or load reports"),
    {.key = "per_replica",
     .doc = "true: the request rate and the signal `capacity` are those of one replica, and are "
            "multiplied by the number of ready replicas",
     .type = GTM_T_BOOL,
     IN_SOURCE(per_replica)},
    {.key = "verified",
     .doc = "true: you have checked that the figures are right, so gtm does not question them",
     .type = GTM_T_BOOL,
     IN_SOURCE(verified)},
};
static const struct gtm_table source_table = {.title = "load source",
                                              GTM_FIELDS(source_fields),
                                              .pos_offset = offsetof(struct gtm_load_source, pos)};
static const struct gtm_field source_item = OBJECT_ITEM(source_table);

static const struct gtm_field capacity_fields[] = {
    RATIO("buffer", 0, 10,
          "the headroom that a scaling target keeps above its load, also after a region is lost",
          GTM_AT(struct gtm_capacity_conf, buffer), .def = "30%"),
    ENUM("survive", 0, survive_words, NULL,
         "which loss the remaining regions must be able to carry; default: any_region with a "
         "scaling target and several regions, otherwise none",
         GTM_AT(struct gtm_capacity_conf, survive)),
    RATIO("margin", 0, MARGIN_MAX,
          "the share of each region's capacity that must stay free after a loss; default: what "
          "`buffer` leaves free in a pool with a scaling target, otherwise 0",
          GTM_AT(struct gtm_capacity_conf, margin)),
    LIST("load", GTM_F_SINGLE, source_item, 0, LOAD_SOURCES_MAX,
         "where the load of pools comes from, if not from load reports that give each endpoint's "
         "total",
         GTM_LIST_AT(struct gtm_capacity_conf, load, load_count)),
    RATIO("hot_share", 0, 1,
          "the share of a scaling target's capacity that runs all the time; the rest is warm",
          GTM_AT(struct gtm_capacity_conf, hot_share), .def = "100%"),
    OBJECT("tiers", GTM_F_DEFAULTS, tier_table,
           "how soon the capacity that is not running can serve", GTM_INLINE),
    NUMBER("budget_per_month", 0, 0, 1e12, "the most that may be spent in a month",
           GTM_AT(struct gtm_capacity_conf, budget_per_month),
           .has_offset = offsetof(struct gtm_capacity_conf, has_budget)),
    LIST("shed", GTM_F_SINGLE | GTM_F_UNIQUE, policy_item, 0, GTM_SHED_TIERS_MAX,
         "load shedding: policies whose users are sent to their backup when no region has capacity "
         "for a lost region's users, the least important policy first",
         GTM_LIST_AT(struct gtm_capacity_conf, shed, shed_count)),
};
const struct gtm_table gtm_capacity_table = {.title = "capacity",
                                             GTM_FIELDS(capacity_fields),
                                             .pos_offset = offsetof(struct gtm_capacity_conf, pos)};

void gtm_intent_default_capacity(struct gtm_intent *intent, struct gtm_json *written)
{
    struct gtm_capacity_conf *conf = &intent->capacity;
    bool scales = intent->fleets_count > 0;
    if (!gtm_json_get(written, "survive")) {
        conf->survive =
            scales && intent->regions_count > 1 ? GTM_SURVIVE_ANY_REGION : GTM_SURVIVE_NONE;
        gtm_json_add_str(written, "survive", survive_words[conf->survive]);
    }
    /* The buffer is a share of the load, and the margin is a share of the capacity. */
    if (scales && !gtm_json_get(written, "margin"))
        conf->margin = fmin(conf->buffer / (1 + conf->buffer), MARGIN_MAX);
}

static bool counts_replicas(const struct gtm_intent *intent, const struct gtm_load_source *source)
{
    for (size_t f = 0; f < intent->fleets_count; f++) {
        const struct gtm_fleet *fleet = &intent->fleets[f];
        if (fleet->pool == source->pool && fleet->has_provider &&
            fleet->provider != GTM_PROVIDER_METRIC)
            return true;
    }
    return source->has_signal[GTM_FIGURE_REPLICAS];
}

static void check_regional(struct gtm_parse *p, const struct gtm_load_source *source,
                           const struct gtm_signal *signal)
{
    if (gtm_signal_is_global(signal))
        gtm_parse_error_at(p, source->pos,
                           "signal '%s' has one number for all regions: give the signal a "
                           "'region_label', or this entry a 'region'",
                           signal->name);
}

static void check_source(struct gtm_parse *p, const struct gtm_intent *intent,
                         const struct gtm_load_source *source)
{
    const struct gtm_pool *pool = &intent->pools[source->pool];
    bool there = !source->has_region || source->region >= intent->regions_count;
    for (size_t e = 0; e < pool->endpoints_count; e++)
        there |= pool->endpoints[e].region == source->region;
    if (!there)
        gtm_parse_error_at(p, source->pos,
                           "pool '%s' has no endpoint in this region: correct 'region'",
                           pool->name);
    if (source->per_replica && !counts_replicas(intent, source))
        gtm_parse_error_at(p, source->pos,
                           "'per_replica' needs the number of replicas of pool '%s': name a signal "
                           "in 'replicas', or add a fleet whose provider reports it",
                           pool->name);
    for (int key = 0; key < GTM_FIGURE_KEYS; key++) {
        if (!source->has_signal[key] || source->signal[key] >= intent->signals_count)
            continue;
        const struct gtm_signal *signal = &intent->signals[source->signal[key]];
        if (key >= GTM_FIGURES && source->has_signal[key - GTM_FIGURES])
            gtm_parse_error_at(
                p, source->pos, "the %s of pool '%s' is given in two units: keep one key",
                key == GTM_FIGURE_REQUESTS_PER_MINUTE ? "request rate" : "utilisation", pool->name);
        if (gtm_figure_needs_region(source, key))
            check_regional(p, source, signal);
    }
    for (int key = 0; !source->has_region && key < GTM_SYMPTOMS; key++)
        if (source->has_symptom[key] && source->symptom[key] < intent->signals_count)
            check_regional(p, source, &intent->signals[source->symptom[key]]);
    if (source->has_symptom[GTM_SYMPTOM_ERRORS_PER_S] &&
        (source->has_symptom[GTM_SYMPTOM_ERRORS] ||
         gtm_load_source_key(source, GTM_FIGURE_REQUESTS_PER_S) < 0))
        gtm_parse_error_at(
            p, source->pos,
            "'errors_per_s' of pool '%s' needs 'requests_per_s' beside it, and no 'errors'",
            pool->name);
}

void gtm_check_load_sources(struct gtm_parse *p, const struct gtm_intent *intent)
{
    for (size_t i = 0; i < intent->capacity.load_count; i++) {
        const struct gtm_load_source *source = &intent->capacity.load[i],
                                     *first = intent->capacity.load;
        if (source->pool >= intent->pools_count || !intent->pools[source->pool].name)
            continue;
        while (first->pool != source->pool || first->has_region != source->has_region ||
               first->region != source->region)
            first++;
        if (first != source)
            gtm_parse_error_at(p, source->pos,
                               "line %u has an entry for the same pool and region: join the two",
                               first->pos.line);
        check_source(p, intent, source);
    }
}
