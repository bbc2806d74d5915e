/* SPDX-License-Identifier: Apache-2.0
 *
 * Simulates one loss, minute by minute; see loss_table.h. Four DNS answers follow each other: the
 * one before the loss, and the rebalancing for hot, warm and burst capacity. Cached answers expire
 * evenly within a TTL, so the load at any time is a blend of the answers of the last TTL. Demand
 * stays constant.
 */
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "gtm/model/schema/suggest.h"
#include "policies/capacity/loss_table_int.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANSWERS     (1 + POLICY_TIERS)
#define STEPS       6000 /* over the whole time, unless they were shorter than STEP_MIN_S */
#define STEP_MIN_S  0.1
#define MINUTES_MAX 10    /* stages beside those that have a name */
#define SITES_MAX   500   /* no service is listed after so many */
#define FULL        1.002 /* as in survive.c: overflows are whole thousandths */

/* Where users end under one answer. */
struct answer {
    double from_s;
    double load[POLICY_SITES_MAX], own[POLICY_SITES_MAX];
    double unrouted, turned_away;
};

struct simulation {
    const struct policy_table_input *in;
    const struct policy_scenario *scenario;
    struct policy_service *s; /* a copy, after the loss */
    struct policy_loss_row row;
    double ttl_s, detection_s, end_s;
    bool monitored, requests; /* monitors see the loss; the unit is requests */
    struct answer answers[ANSWERS], now;
    enum policy_tier tier; /* now */
    struct policy_loss loss;
    double scratch[POLICY_SITES_MAX];
    double over_s, unreached, overload, turned_away; /* sums */
};

int policy_scenario_parse(const struct gtm_intent *intent, const char *regions, const char *from,
                          struct policy_scenario *ret, struct gtm_error *err)
{
    *ret = (struct policy_scenario){.from_normal = from && strcmp(from, "normal") == 0};
    if (from && !ret->from_normal && strcmp(from, "now") != 0)
        return gtm_error_set(err, GTM_EINVAL, "from is now or normal, not '%.60s'", from);
    for (const char *at = regions ? regions : ""; *(at += strspn(at, ", "));) {
        char name[GTM_SUGGEST_MAX * 2];
        size_t len = strcspn(at, ", "), k = 0;
        const char *near = NULL;
        unsigned distance = 0;
        snprintf(name, sizeof(name), "%.*s", (int)(len < sizeof(name) ? len : sizeof(name)), at);
        at += len;
        int region = gtm_intent_region(intent, name);
        for (size_t r = 0; region < 0 && r < intent->regions_count; r++)
            gtm_suggest_try(name, intent->regions[r].name, &near, &distance);
        if (region < 0)
            return gtm_error_set(err, GTM_ENOTFOUND, "there is no region '%s'%s%s%s", name,
                                 near ? " (did you mean '" : "", near ? near : "",
                                 near ? "'?)" : "");
        while (k < ret->count && ret->region[k] != region)
            k++;
        if (k == POLICY_LOST_MAX)
            return gtm_error_set(err, GTM_EINVAL, "at most %d regions can be lost at once",
                                 POLICY_LOST_MAX);
        ret->region[k] = (uint16_t)region;
        ret->count += k == ret->count;
    }
    return ret->count
               ? GTM_OK
               : gtm_error_set(err, GTM_EINVAL, "lose needs a region, or several with commas");
}

/* ---- before ---- */

static bool is_lost(const struct policy_scenario *scenario, const struct policy_site *site)
{
    for (size_t k = 0; k < scenario->count; k++)
        if (scenario->region[k] == site->region)
            return true;
    return false;
}

/* Everything serves again, each endpoint with what one carries there now. */
static void restore_normal(struct simulation *sim, const struct policy_service *was,
                           const struct policy_figures *f)
{
    policy_service_refresh(sim->in->survey->intent, NULL, sim->s);
    for (size_t i = 0; i < was->sites_count; i++) {
        struct policy_site *site = &sim->s->sites[i];
        bool stays = f[i].fleet || site->serving == was->sites[i].serving;
        for (int tier = 0; tier < POLICY_TIERS; tier++)
            if (stays)
                site->capacity[tier] = was->sites[i].capacity[tier];
            else if (site->capacity[tier] < 0 || f[i].capacity_from == POLICY_CAPACITY_ALIKE)
                site->capacity[tier] = f[i].per_unit < 0 ? -1 : f[i].per_unit * site->serving;
    }
}

/* Returns the time until too few of the pool's monitors are healthy, for servers that hang, which
 * is the slowest failure to detect. */
static double detection_time_s(const struct gtm_intent *intent, const struct gtm_pool *pool)
{
    double least = INFINITY, most = 0;
    for (size_t i = 0; i < pool->monitors_count; i++) {
        const struct gtm_monitor *m = &intent->monitors[pool->monitors[i]];
        double s = ((double)m->interval_ms * m->fall + m->timeout_ms) / 1000;
        if (m->adaptive)
            s = fmax(s, ((double)m->interval_ms + GTM_MONITOR_SILENCE_MS) / 1000);
        least = fmin(least, s);
        most = fmax(most, s);
    }
    return pool->monitors_needed == 0 ? fmin(least, most) : most;
}

static void find_times(struct simulation *sim, size_t service)
{
    const struct policy_services *all = sim->in->survey->all;
    const struct gtm_intent *intent = all->intent;
    sim->ttl_s = sim->detection_s = 0;
    sim->monitored = true;
    for (size_t a = all->policies_at[service]; a < all->policies_at[service + 1]; a++)
        sim->ttl_s = fmax(sim->ttl_s, intent->policies[all->policies[a]].ttl_s);
    for (size_t i = 0; i < sim->s->sites_count; i++) {
        const struct gtm_pool *pool = &intent->pools[sim->s->sites[i].pool];
        if (!is_lost(sim->scenario, &sim->s->sites[i]))
            continue;
        sim->detection_s = fmax(sim->detection_s, detection_time_s(intent, pool));
        sim->monitored &= pool->monitors_count > 0;
    }
    double warm_s = (double)intent->capacity.warm_ms / 1000;
    sim->answers[0].from_s = -INFINITY;
    sim->answers[1 + POLICY_HOT].from_s = sim->detection_s;
    sim->answers[1 + POLICY_WARM].from_s = sim->detection_s + warm_s;
    sim->answers[1 + POLICY_BURST].from_s =
        sim->detection_s + fmax(warm_s, (double)intent->capacity.burst_ms / 1000);
    sim->end_s = 60 * floor((sim->answers[ANSWERS - 1].from_s + sim->ttl_s) / 60 + 1);
}

static void compute_answer(struct simulation *sim, const struct policy_rebalance *rebalance,
                           double turned_away, struct answer *ret)
{
    ret->turned_away = turned_away;
    ret->unrouted = policy_route_demand(sim->s, POLICY_NO_LOSS, rebalance, -1, ret->load);
    for (size_t i = 0; i < sim->s->sites_count; i++) {
        policy_route_demand(sim->s, POLICY_NO_LOSS, rebalance, (int)i, sim->scratch);
        ret->own[i] = sim->scratch[i];
    }
}

/* Sets sim->s, the row and the answers. Returns false if memory runs out. */
static bool prepare_service(struct simulation *sim, size_t service, bool with_answers)
{
    const struct policy_service *was = &sim->in->survey->all->services[service];
    const struct policy_figures *f = policy_figures_of(sim->in->survey, service);
    int unknown = -1;
    gtm_free(sim->s);
    sim->s = policy_service_copy(was);
    if (!sim->s)
        return false;
    if (sim->scenario->from_normal)
        restore_normal(sim, was, f);
    memset(&sim->loss.rebalance, 0, sizeof(sim->loss.rebalance));
    for (size_t i = 0; i < was->sites_count && !sim->scenario->from_normal; i++)
        sim->loss.rebalance.overflow[i] = (uint16_t)f[i].overflow;
    if (with_answers)
        compute_answer(sim, &sim->loss.rebalance, 0, &sim->answers[0]);
    for (size_t i = 0; i < was->sites_count; i++) {
        struct policy_site *site = &sim->s->sites[i];
        bool lost = is_lost(sim->scenario, site);
        unknown = unknown < 0 && lost && site->serves && site->demand < 0 ? (int)i : unknown;
        site->serves &= !lost;
    }
    policy_fill_loss_row(sim->s, POLICY_NO_LOSS, &sim->row);
    if (unknown >= 0)
        sim->row = (struct policy_loss_row){
            .fit = {POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN},
            .fullest = -1,
            .unknown = unknown};
    for (int tier = 0; with_answers && tier < POLICY_TIERS; tier++) {
        policy_evaluate_loss(sim->s, POLICY_NO_LOSS, (enum policy_tier)tier, &sim->loss);
        if (tier > POLICY_HOT && sim->loss.fit == POLICY_FIT_UNKNOWN) {
            sim->answers[1 + tier] = sim->answers[tier]; /* an unknown tier adds nothing */
            for (size_t i = 0; i < was->sites_count; i++)
                sim->s->sites[i].capacity[tier] = sim->s->sites[i].capacity[tier - 1];
        } else {
            compute_answer(sim, &sim->loss.rebalance, sim->loss.turned_away,
                           &sim->answers[1 + tier]);
        }
    }
    find_times(sim, service);
    return true;
}

/* ---- time ---- */

/* The part of the users whose answer is this one or a later one. */
static double followed_share(const struct simulation *sim, size_t answer, double at_s)
{
    if (answer == ANSWERS || at_s < sim->answers[answer].from_s)
        return 0;
    return sim->ttl_s > 0 ? fmin((at_s - sim->answers[answer].from_s) / sim->ttl_s, 1) : 1;
}

static void blend_answers(struct simulation *sim, double at_s)
{
    size_t count = sim->s->sites_count;
    memset(sim->now.load, 0, count * sizeof(double));
    memset(sim->now.own, 0, count * sizeof(double));
    sim->now.unrouted = sim->now.turned_away = 0;
    for (size_t a = 0; a < ANSWERS; a++) {
        const struct answer *answer = &sim->answers[a];
        double part = followed_share(sim, a, at_s) - followed_share(sim, a + 1, at_s);
        if (at_s >= answer->from_s)
            sim->tier = a > 0 ? (enum policy_tier)(a - 1) : POLICY_HOT;
        sim->now.unrouted += part * answer->unrouted;
        sim->now.turned_away += part * answer->turned_away;
        for (size_t i = 0; part > 0 && i < count; i++) {
            sim->now.load[i] += part * answer->load[i];
            sim->now.own[i] += part * answer->own[i];
        }
    }
}

/* Negative = unknown. */
static double shortage_at(const struct simulation *sim, size_t i)
{
    const struct policy_site *site = &sim->s->sites[i];
    double load = sim->now.load[i], capacity = site->capacity[sim->tier];
    if (!site->serves)
        return load;
    return capacity < 0 || site->demand < 0 ? -1 : load > capacity * FULL ? load - capacity : 0;
}

/* What is not served now: sent to no living site, and above the capacity of one. */
static void sum_unserved(const struct simulation *sim, double *ret_unreached, double *ret_overload)
{
    *ret_unreached = sim->now.unrouted;
    *ret_overload = 0;
    for (size_t i = 0; i < sim->s->sites_count; i++)
        *(sim->s->sites[i].serves ? ret_overload : ret_unreached) += fmax(shortage_at(sim, i), 0);
}

static void integrate_losses(struct simulation *sim)
{
    double step_s = fmax(sim->end_s / STEPS, STEP_MIN_S), unreached = 0, overload = 0;
    sim->over_s = sim->unreached = sim->overload = sim->turned_away = 0;
    for (long k = 0, steps = lround(sim->end_s / step_s); k < steps; k++) {
        blend_answers(sim, ((double)k + 0.5) * step_s);
        sum_unserved(sim, &unreached, &overload);
        sim->over_s += overload > 0 ? step_s : 0;
        sim->unreached += unreached * step_s;
        sim->overload += overload * step_s;
        sim->turned_away += sim->now.turned_away * step_s;
    }
}

/* ---- stages ---- */

static void add_stage(struct simulation *sim, struct gtm_json *list, double at_s, const char *name)
{
    struct gtm_json *stage = gtm_json_append_object(list), *sites = gtm_json_array();
    double unreached = 0, overload = 0, level = -1, added = 0;
    const char *fullest = NULL;
    blend_answers(sim, at_s);
    sum_unserved(sim, &unreached, &overload);
    for (size_t i = 0; i < sim->s->sites_count; i++) {
        const struct policy_site *site = &sim->s->sites[i];
        struct gtm_json *one = gtm_json_append_object(sites);
        double load = site->demand < 0 ? -1 : sim->now.load[i];
        double capacity = site->serves ? site->capacity[sim->tier] : 0;
        double utilisation = site->serves ? policy__utilisation(load, capacity) : -1;
        policy__add_place(one, sim->in->survey->intent, site);
        gtm_json_add_bool(one, "serves", site->serves);
        policy__add_figure(one, "own", load < 0 ? -1 : sim->now.own[i]);
        policy__add_figure(one, "came", fmax(sim->now.load[i] - sim->now.own[i], 0));
        policy__add_figure(one, "room", load < 0 || capacity < 0 ? -1 : fmax(capacity - load, 0));
        policy__add_figure(one, "short", shortage_at(sim, i));
        policy__add_figure(one, "utilisation", utilisation);
        fullest =
            utilisation > level ? sim->in->survey->intent->regions[site->region].name : fullest;
        level = fmax(level, utilisation);
        added += site->serves ? fmax(capacity - site->capacity[POLICY_HOT], 0) : 0;
    }
    policy__add_figure(stage, "after_seconds", at_s);
    gtm_json_add_str(stage, "stage", name);
    gtm_json_add_str(stage, "room", policy_tier_names[sim->tier]);
    policy__add_figure(stage, "added", added);
    gtm_json_add_str(stage, "fullest", fullest);
    policy__add_figure(stage, "utilisation", level);
    policy__add_figure(stage, "unreached", unreached);
    policy__add_figure(stage, "overload", overload);
    policy__add_figure(stage, "turned_away", sim->now.turned_away);
    gtm_json_add(stage, "sites", sites);
}

struct stage {
    double at_s;
    const char *name;
    int order;
};

static int by_time(const void *a, const void *b)
{
    const struct stage *x = a, *y = b;
    return x->at_s != y->at_s ? (x->at_s > y->at_s) - (x->at_s < y->at_s) : x->order - y->order;
}

static void add_stages(struct simulation *sim, struct gtm_json *list)
{
    struct stage stages[6 + MINUTES_MAX] = {{0, "lost", 0},
                                            {sim->detection_s, "detected", 1},
                                            {sim->detection_s + sim->ttl_s, "followed", 2},
                                            {sim->answers[1 + POLICY_WARM].from_s, "warm", 3},
                                            {sim->answers[1 + POLICY_BURST].from_s, "burst", 4},
                                            {sim->end_s, "settled", 5}};
    double every_s = 60 * ceil(sim->end_s / 60 / MINUTES_MAX);
    size_t count = 6;
    for (int k = 1; k * every_s < sim->end_s && k <= MINUTES_MAX; k++)
        stages[count++] = (struct stage){k * every_s, NULL, 6};
    qsort(stages, count, sizeof(*stages), by_time);
    for (size_t i = 0; i < count; i++)
        if (stages[i].name || stages[i].at_s > stages[i - 1].at_s)
            add_stage(sim, list, stages[i].at_s, stages[i].name ? stages[i].name : "minute");
}

/* ---- text ---- */

static void describe_outcome(const struct simulation *sim, struct gtm_buf *out)
{
    const struct policy_loss_row *row = &sim->row;
    const struct gtm_intent *intent = sim->in->survey->intent;
    const char *fullest =
        row->fullest < 0 ? "" : intent->regions[sim->s->sites[row->fullest].region].name;
    double level = row->utilisation[POLICY_HOT] * 100;
    if (row->fullest < 0)
        gtm_buf_adds(out, row->fit[POLICY_HOT] == POLICY_FITS ? "no user has to move"
                                                              : "nothing is left for its users");
    else if (row->fit[POLICY_HOT] == POLICY_FITS)
        gtm_buf_addf(
            out,
            "the others carry it: users have moved after %.0f s, and the fullest is %s at %.0f %%",
            ceil(sim->detection_s + sim->ttl_s), fullest, level);
    else if (row->fit[POLICY_WARM] == POLICY_FITS)
        gtm_buf_addf(out,
                     "the others carry it once warm capacity serves: %s would be at %.0f %%, and "
                     "is above 100 %% for %.0f s",
                     fullest, policy_percent(row->utilisation[POLICY_HOT]), sim->over_s);
    else if (row->utilisation[POLICY_HOT] <= 1)
        gtm_buf_addf(out, "%s would be at %.0f %%, which leaves less than capacity.margin", fullest,
                     level);
    else
        gtm_buf_addf(out, "the others cannot carry it: %s would be at %.0f %%, %s", fullest,
                     fmax(level, 101),
                     row->fit[POLICY_BURST] == POLICY_FITS
                         ? "until burst capacity serves, if it is available"
                         : "and not enough capacity can be added");
    if (!sim->requests)
        return;
    gtm_buf_addf(out, ". %.0f requests reach no region that serves", sim->unreached);
    if (sim->overload >= 0.5)
        gtm_buf_addf(out, ", %.0f refused by full ones", sim->overload);
    if (sim->turned_away >= 0.5)
        gtm_buf_addf(out, ", %.0f sent to a backup", sim->turned_away);
    if (row->fit[POLICY_BURST] != POLICY_FITS)
        gtm_buf_addf(out, ", in the first %.0f minutes", sim->end_s / 60);
}

static void describe_service(const struct simulation *sim, size_t service, struct gtm_buf *out)
{
    const struct policy_survey *survey = sim->in->survey;
    const struct gtm_intent *intent = survey->intent;
    char next[POLICY_TABLE_TEXT];
    gtm_buf_addf(out, "Pool %s without ", intent->pools[survey->all->first_pool[service]].name);
    for (size_t k = 0; k < sim->scenario->count; k++)
        gtm_buf_addf(out, "%s%s",
                     k == 0                         ? ""
                     : k + 1 < sim->scenario->count ? ", "
                                                    : " and ",
                     intent->regions[sim->scenario->region[k]].name);
    gtm_buf_adds(out, ": ");
    if (policy_row_is_suspect(sim->s, &sim->row)) {
        gtm_buf_addf(
            out, "not known, because %s",
            policy_describe_suspect(survey, service, (size_t)sim->row.unknown, next, sizeof(next)));
    } else if (sim->row.unknown >= 0) {
        const struct policy_site *site = &sim->s->sites[sim->row.unknown];
        gtm_buf_addf(out, "the %s in %s is not known", site->demand < 0 ? "load" : "capacity",
                     intent->regions[site->region].name);
        if (*policy__next_step(sim->in, service, (size_t)sim->row.unknown, next))
            gtm_buf_addf(out, "; %s", next);
    } else {
        describe_outcome(sim, out);
    }
    gtm_buf_addc(out, '.');
    if (sim->row.unknown < 0 && !gtm_intent_survives(intent))
        gtm_buf_adds(out, " " POLICY_NO_REBALANCE " It needs `" POLICY_SURVIVE_LINE "`.");
    if (!sim->monitored)
        gtm_buf_adds(out, " It has no monitor: time counts from when somebody drains the region.");
}

/* ---- the whole ---- */

static bool add_service(struct simulation *sim, struct gtm_json *list, size_t service)
{
    const struct policy_table_input *in = sim->in;
    struct gtm_json *one = gtm_json_append_object(list);
    struct gtm_buf text = {0};
    int64_t at_ms = in->study ? policy_study_seek(in->study, service, sim->scenario->region,
                                                  sim->scenario->count)
                              : 0;
    if (!prepare_service(sim, service, true))
        return false;
    bool known = sim->row.unknown < 0;
    sim->requests = policy__add_service(one, in->survey, service) && known;
    integrate_losses(sim);
    describe_service(sim, service, &text);
    gtm_json_add_str(one, "fit", policy_fit_names[policy_row_fit(&sim->row)]);
    gtm_json_add_str(one, "text", text.data);
    gtm_json_add_time(one, "peak_at", at_ms);
    policy__add_figure(one, "detection_seconds", sim->monitored ? sim->detection_s : -1);
    policy__add_figure(one, "ttl_seconds", sim->ttl_s);
    policy__add_figure(one, "over_seconds", known ? round(sim->over_s) : -1);
    struct gtm_json *requests = gtm_json_add_object(one, "requests");
    policy__add_figure(requests, "unreached", sim->requests ? round(sim->unreached) : -1);
    policy__add_figure(requests, "overload", sim->requests ? round(sim->overload) : -1);
    policy__add_figure(requests, "turned_away", sim->requests ? round(sim->turned_away) : -1);
    struct gtm_json *stages = gtm_json_add_array(one, "stages");
    if (known)
        add_stages(sim, stages);
    bool ok = !text.failed;
    gtm_buf_fini(&text);
    return ok;
}

struct ranked {
    uint32_t service;
    double badness;
};

static int by_badness(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    if (x->badness != y->badness)
        return x->badness < y->badness ? 1 : -1;
    return (x->service > y->service) - (x->service < y->service);
}

/* The services that have a site in a lost region, the worst first. False: out of memory. */
static bool rank_services(struct simulation *sim, struct ranked *ret, size_t *ret_count)
{
    const struct policy_table_input *in = sim->in;
    const struct policy_services *all = in->survey->all;
    for (uint32_t n = 0; n < all->count; n++) {
        bool hit = false;
        for (size_t i = 0; i < all->services[n].sites_count; i++)
            hit |= is_lost(sim->scenario, &all->services[n].sites[i]);
        if (!hit || (in->pool >= 0 && all->of_pool[in->pool] != (int32_t)n))
            continue;
        if (in->study)
            policy_study_seek(in->study, n, sim->scenario->region, sim->scenario->count);
        if (!prepare_service(sim, n, false))
            return false;
        double fit = policy__fit_severity(policy_row_fit(&sim->row));
        ret[(*ret_count)++] =
            (struct ranked){n, fit * 2 * POLICY_UTILISATION_MAX + sim->row.utilisation[POLICY_HOT]};
    }
    qsort(ret, *ret_count, sizeof(*ret), by_badness);
    return true;
}

struct gtm_json *policy_simulate_loss(const struct policy_table_input *in,
                                      const struct policy_scenario *scenario)
{
    const struct policy_services *all = in->survey->all;
    struct simulation *sim = gtm_calloc(1, sizeof(*sim));
    struct ranked *ranked = gtm_calloc(all->count + 1, sizeof(*ranked));
    struct gtm_json *root = gtm_json_object(), *services = gtm_json_array();
    size_t count = 0, listed = 0, limit = in->limit ? in->limit : POLICY_TABLE_SERVICES;
    if (sim) {
        sim->in = in;
        sim->scenario = scenario;
    }
    bool ok = sim && ranked && rank_services(sim, ranked, &count);
    for (size_t sites = 0; ok && listed < count && listed < limit && sites < SITES_MAX; listed++) {
        ok = add_service(sim, services, ranked[listed].service);
        sites += all->services[ranked[listed].service].sites_count;
    }
    const struct gtm_json *worst = gtm_json_first(services);
    gtm_json_add_str(root, "fit", gtm_json_str(worst, "fit", policy_fit_names[POLICY_FITS]));
    gtm_json_add_str(
        root, "text",
        gtm_json_str(worst, "text", "No name leads to an endpoint there: no user has to move."));
    struct gtm_json *regions = gtm_json_add_array(root, "lose");
    for (size_t k = 0; k < scenario->count; k++)
        gtm_json_append_str(regions, all->intent->regions[scenario->region[k]].name);
    gtm_json_add_str(root, "from", scenario->from_normal ? "normal" : "now");
    gtm_json_add_time(root, "at", in->survey->at_ms);
    gtm_json_add(root, "services", services);
    gtm_json_add_i64(root, "left_out", (int64_t)(count - listed));
    gtm_free(sim ? sim->s : NULL);
    gtm_free(sim);
    gtm_free(ranked);
    if (ok)
        return root;
    gtm_json_free(root);
    return NULL;
}
