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

#define ANSWERS     (1 + POLICY_ROOMS)
#define STEPS       6000 /* over the whole time, unless they were shorter than STEP_MIN_S */
#define STEP_MIN_S  0.1
#define MINUTES_MAX 10    /* stages beside those that have a name */
#define SITES_MAX   500   /* no service is listed after so many */
#define FULL        1.002 /* as in survive.c: overflows are whole thousandths */

/* Where users end under one answer. */
struct answer {
    double from_s;
    double load[POLICY_SITES_MAX], own[POLICY_SITES_MAX];
    double homeless, turned_away;
};

struct run {
    const struct policy_table_of *of;
    const struct policy_lose *lose;
    struct policy_service *s; /* a copy, after the loss */
    struct policy_loss_row row;
    double ttl_s, detection_s, end_s;
    bool watched, requests; /* monitors see the loss; the unit is requests */
    struct answer answers[ANSWERS], now;
    enum policy_room room; /* now */
    struct policy_loss loss;
    double scratch[POLICY_SITES_MAX];
    double over_s, unreached, overload, turned_away; /* sums */
};

int policy_lose_parse(const struct gtm_intent *intent, const char *regions, const char *from,
                      struct policy_lose *ret, struct gtm_error *err)
{
    *ret = (struct policy_lose){.calm = from && strcmp(from, "normal") == 0};
    if (from && !ret->calm && strcmp(from, "now") != 0)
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
        if (k == POLICY_LOSE_MAX)
            return gtm_error_set(err, GTM_EINVAL, "at most %d regions can be lost at once",
                                 POLICY_LOSE_MAX);
        ret->region[k] = (uint16_t)region;
        ret->count += k == ret->count;
    }
    return ret->count
               ? GTM_OK
               : gtm_error_set(err, GTM_EINVAL, "lose needs a region, or several with commas");
}

/* ---- before ---- */

static bool is_lost(const struct policy_lose *lose, const struct policy_site *site)
{
    for (size_t k = 0; k < lose->count; k++)
        if (lose->region[k] == site->region)
            return true;
    return false;
}

/* Everything serves again, each endpoint with what one carries there now. */
static void make_calm(struct run *run, const struct policy_service *was,
                      const struct policy_figures *f)
{
    policy_service_look(run->of->survey->intent, NULL, NULL, run->s);
    for (size_t i = 0; i < was->sites_count; i++) {
        struct policy_site *site = &run->s->sites[i];
        bool stays = f[i].fleet || site->serving == was->sites[i].serving;
        for (int room = 0; room < POLICY_ROOMS; room++)
            if (stays)
                site->capacity[room] = was->sites[i].capacity[room];
            else if (site->capacity[room] < 0 || f[i].capacity_from == POLICY_CAPACITY_ALIKE)
                site->capacity[room] = f[i].per_unit < 0 ? -1 : f[i].per_unit * site->serving;
    }
}

/* Returns the time until too few of the pool's monitors are healthy, for servers that hang, which
 * is the slowest failure to detect. */
static double detection_of(const struct gtm_intent *intent, const struct gtm_pool *pool)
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

static void find_times(struct run *run, size_t service)
{
    const struct policy_services *all = run->of->survey->all;
    const struct gtm_intent *intent = all->intent;
    run->ttl_s = run->detection_s = 0;
    run->watched = true;
    for (size_t a = all->asked_at[service]; a < all->asked_at[service + 1]; a++)
        run->ttl_s = fmax(run->ttl_s, intent->policies[all->asked[a]].ttl_s);
    for (size_t i = 0; i < run->s->sites_count; i++) {
        const struct gtm_pool *pool = &intent->pools[run->s->sites[i].pool];
        if (!is_lost(run->lose, &run->s->sites[i]))
            continue;
        run->detection_s = fmax(run->detection_s, detection_of(intent, pool));
        run->watched &= pool->monitors_count > 0;
    }
    double warm_s = (double)intent->capacity.warm_ms / 1000;
    run->answers[0].from_s = -INFINITY;
    run->answers[1 + POLICY_HOT].from_s = run->detection_s;
    run->answers[1 + POLICY_WARM].from_s = run->detection_s + warm_s;
    run->answers[1 + POLICY_BURST].from_s =
        run->detection_s + fmax(warm_s, (double)intent->capacity.burst_ms / 1000);
    run->end_s = 60 * floor((run->answers[ANSWERS - 1].from_s + run->ttl_s) / 60 + 1);
}

static void give_answer(struct run *run, const struct policy_split *split, double turned_away,
                        struct answer *ret)
{
    ret->turned_away = turned_away;
    ret->homeless = policy_flow(run->s, POLICY_NO_LOSS, split, -1, ret->load);
    for (size_t i = 0; i < run->s->sites_count; i++) {
        policy_flow(run->s, POLICY_NO_LOSS, split, (int)i, run->scratch);
        ret->own[i] = run->scratch[i];
    }
}

/* Sets sim->s, the row and the answers. Returns false if memory runs out. */
static bool prepare(struct run *run, size_t service, bool with_answers)
{
    const struct policy_service *was = &run->of->survey->all->services[service];
    const struct policy_figures *f = policy_figures_of(run->of->survey, service);
    int unknown = -1;
    gtm_free(run->s);
    run->s = policy_service_copy(was);
    if (!run->s)
        return false;
    if (run->lose->calm)
        make_calm(run, was, f);
    memset(&run->loss.split, 0, sizeof(run->loss.split));
    for (size_t i = 0; i < was->sites_count && !run->lose->calm; i++)
        run->loss.split.shed[i] = (uint16_t)f[i].shed;
    if (with_answers)
        give_answer(run, &run->loss.split, 0, &run->answers[0]);
    for (size_t i = 0; i < was->sites_count; i++) {
        struct policy_site *site = &run->s->sites[i];
        bool lost = is_lost(run->lose, site);
        unknown = unknown < 0 && lost && site->serves && site->demand < 0 ? (int)i : unknown;
        site->serves &= !lost;
    }
    policy_loss_row(run->s, POLICY_NO_LOSS, &run->row);
    if (unknown >= 0)
        run->row = (struct policy_loss_row){
            .fit = {POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN, POLICY_FIT_UNKNOWN},
            .fullest = -1,
            .unknown = unknown};
    for (int room = 0; with_answers && room < POLICY_ROOMS; room++) {
        policy_survive(run->s, POLICY_NO_LOSS, (enum policy_room)room, &run->loss);
        if (room > POLICY_HOT && run->loss.fit == POLICY_FIT_UNKNOWN) {
            run->answers[1 + room] = run->answers[room]; /* an unknown tier adds nothing */
            for (size_t i = 0; i < was->sites_count; i++)
                run->s->sites[i].capacity[room] = run->s->sites[i].capacity[room - 1];
        } else {
            give_answer(run, &run->loss.split, run->loss.turned_away, &run->answers[1 + room]);
        }
    }
    find_times(run, service);
    return true;
}

/* ---- time ---- */

/* The part of the users whose answer is this one or a later one. */
static double followed(const struct run *run, size_t answer, double at_s)
{
    if (answer == ANSWERS || at_s < run->answers[answer].from_s)
        return 0;
    return run->ttl_s > 0 ? fmin((at_s - run->answers[answer].from_s) / run->ttl_s, 1) : 1;
}

static void blend(struct run *run, double at_s)
{
    size_t count = run->s->sites_count;
    memset(run->now.load, 0, count * sizeof(double));
    memset(run->now.own, 0, count * sizeof(double));
    run->now.homeless = run->now.turned_away = 0;
    for (size_t a = 0; a < ANSWERS; a++) {
        const struct answer *answer = &run->answers[a];
        double part = followed(run, a, at_s) - followed(run, a + 1, at_s);
        if (at_s >= answer->from_s)
            run->room = a > 0 ? (enum policy_room)(a - 1) : POLICY_HOT;
        run->now.homeless += part * answer->homeless;
        run->now.turned_away += part * answer->turned_away;
        for (size_t i = 0; part > 0 && i < count; i++) {
            run->now.load[i] += part * answer->load[i];
            run->now.own[i] += part * answer->own[i];
        }
    }
}

/* Negative = unknown. */
static double short_at(const struct run *run, size_t i)
{
    const struct policy_site *site = &run->s->sites[i];
    double load = run->now.load[i], capacity = site->capacity[run->room];
    if (!site->serves)
        return load;
    return capacity < 0 || site->demand < 0 ? -1 : load > capacity * FULL ? load - capacity : 0;
}

/* What is not served now: sent to no living site, and above the capacity of one. */
static void add_up(const struct run *run, double *ret_unreached, double *ret_overload)
{
    *ret_unreached = run->now.homeless;
    *ret_overload = 0;
    for (size_t i = 0; i < run->s->sites_count; i++)
        *(run->s->sites[i].serves ? ret_overload : ret_unreached) += fmax(short_at(run, i), 0);
}

static void run_through(struct run *run)
{
    double step_s = fmax(run->end_s / STEPS, STEP_MIN_S), unreached = 0, overload = 0;
    run->over_s = run->unreached = run->overload = run->turned_away = 0;
    for (long k = 0, steps = lround(run->end_s / step_s); k < steps; k++) {
        blend(run, ((double)k + 0.5) * step_s);
        add_up(run, &unreached, &overload);
        run->over_s += overload > 0 ? step_s : 0;
        run->unreached += unreached * step_s;
        run->overload += overload * step_s;
        run->turned_away += run->now.turned_away * step_s;
    }
}

/* ---- stages ---- */

static void add_stage(struct run *run, struct gtm_json *list, double at_s, const char *word)
{
    struct gtm_json *stage = gtm_json_append_object(list), *sites = gtm_json_array();
    double unreached = 0, overload = 0, level = -1, added = 0;
    const char *fullest = NULL;
    blend(run, at_s);
    add_up(run, &unreached, &overload);
    for (size_t i = 0; i < run->s->sites_count; i++) {
        const struct policy_site *site = &run->s->sites[i];
        struct gtm_json *one = gtm_json_append_object(sites);
        double load = site->demand < 0 ? -1 : run->now.load[i];
        double capacity = site->serves ? site->capacity[run->room] : 0;
        double utilisation = site->serves ? policy__utilisation(load, capacity) : -1;
        policy__add_place(one, run->of->survey->intent, site);
        gtm_json_add_bool(one, "serves", site->serves);
        policy__add_figure(one, "own", load < 0 ? -1 : run->now.own[i]);
        policy__add_figure(one, "came", fmax(run->now.load[i] - run->now.own[i], 0));
        policy__add_figure(one, "room", load < 0 || capacity < 0 ? -1 : fmax(capacity - load, 0));
        policy__add_figure(one, "short", short_at(run, i));
        policy__add_figure(one, "utilisation", utilisation);
        fullest =
            utilisation > level ? run->of->survey->intent->regions[site->region].name : fullest;
        level = fmax(level, utilisation);
        added += site->serves ? fmax(capacity - site->capacity[POLICY_HOT], 0) : 0;
    }
    policy__add_figure(stage, "after_seconds", at_s);
    gtm_json_add_str(stage, "stage", word);
    gtm_json_add_str(stage, "room", policy_room_words[run->room]);
    policy__add_figure(stage, "added", added);
    gtm_json_add_str(stage, "fullest", fullest);
    policy__add_figure(stage, "utilisation", level);
    policy__add_figure(stage, "unreached", unreached);
    policy__add_figure(stage, "overload", overload);
    policy__add_figure(stage, "turned_away", run->now.turned_away);
    gtm_json_add(stage, "sites", sites);
}

struct stage {
    double at_s;
    const char *word;
    int order;
};

static int by_time(const void *a, const void *b)
{
    const struct stage *x = a, *y = b;
    return x->at_s != y->at_s ? (x->at_s > y->at_s) - (x->at_s < y->at_s) : x->order - y->order;
}

static void add_stages(struct run *run, struct gtm_json *list)
{
    struct stage stages[6 + MINUTES_MAX] = {{0, "lost", 0},
                                            {run->detection_s, "detected", 1},
                                            {run->detection_s + run->ttl_s, "followed", 2},
                                            {run->answers[1 + POLICY_WARM].from_s, "warm", 3},
                                            {run->answers[1 + POLICY_BURST].from_s, "burst", 4},
                                            {run->end_s, "settled", 5}};
    double every_s = 60 * ceil(run->end_s / 60 / MINUTES_MAX);
    size_t count = 6;
    for (int k = 1; k * every_s < run->end_s && k <= MINUTES_MAX; k++)
        stages[count++] = (struct stage){k * every_s, NULL, 6};
    qsort(stages, count, sizeof(*stages), by_time);
    for (size_t i = 0; i < count; i++)
        if (stages[i].word || stages[i].at_s > stages[i - 1].at_s)
            add_stage(run, list, stages[i].at_s, stages[i].word ? stages[i].word : "minute");
}

/* ---- text ---- */

static void say_outcome(const struct run *run, struct gtm_buf *out)
{
    const struct policy_loss_row *row = &run->row;
    const struct gtm_intent *intent = run->of->survey->intent;
    const char *fullest =
        row->fullest < 0 ? "" : intent->regions[run->s->sites[row->fullest].region].name;
    double level = row->level[POLICY_HOT] * 100;
    if (row->fullest < 0)
        gtm_buf_adds(out, row->fit[POLICY_HOT] == POLICY_FITS ? "no user has to move"
                                                              : "nothing is left for its users");
    else if (row->fit[POLICY_HOT] == POLICY_FITS)
        gtm_buf_addf(
            out,
            "the others carry it: users have moved after %.0f s, and the fullest is %s at %.0f %%",
            ceil(run->detection_s + run->ttl_s), fullest, level);
    else if (row->fit[POLICY_WARM] == POLICY_FITS)
        gtm_buf_addf(out,
                     "the others carry it once warm capacity serves: %s would be at %.0f %%, and "
                     "is above 100 %% for %.0f s",
                     fullest, policy_percent(row->level[POLICY_HOT]), run->over_s);
    else if (row->level[POLICY_HOT] <= 1)
        gtm_buf_addf(out, "%s would be at %.0f %%, which leaves less than capacity.margin", fullest,
                     level);
    else
        gtm_buf_addf(out, "the others cannot carry it: %s would be at %.0f %%, %s", fullest,
                     fmax(level, 101),
                     row->fit[POLICY_BURST] == POLICY_FITS
                         ? "until burst capacity serves, if it is available"
                         : "and not enough capacity can be added");
    if (!run->requests)
        return;
    gtm_buf_addf(out, ". %.0f requests reach no region that serves", run->unreached);
    if (run->overload >= 0.5)
        gtm_buf_addf(out, ", %.0f refused by full ones", run->overload);
    if (run->turned_away >= 0.5)
        gtm_buf_addf(out, ", %.0f sent to a backup", run->turned_away);
    if (row->fit[POLICY_BURST] != POLICY_FITS)
        gtm_buf_addf(out, ", in the first %.0f minutes", run->end_s / 60);
}

static void say(const struct run *run, size_t service, struct gtm_buf *out)
{
    const struct policy_survey *survey = run->of->survey;
    const struct gtm_intent *intent = survey->intent;
    char next[POLICY_TABLE_TEXT];
    gtm_buf_addf(out, "Pool %s without ", intent->pools[survey->all->first_pool[service]].name);
    for (size_t k = 0; k < run->lose->count; k++)
        gtm_buf_addf(out, "%s%s",
                     k == 0                     ? ""
                     : k + 1 < run->lose->count ? ", "
                                                : " and ",
                     intent->regions[run->lose->region[k]].name);
    gtm_buf_adds(out, ": ");
    if (policy_row_questioned(run->s, &run->row)) {
        gtm_buf_addf(
            out, "not known, because %s",
            policy_suspicion_say(survey, service, (size_t)run->row.unknown, next, sizeof(next)));
    } else if (run->row.unknown >= 0) {
        const struct policy_site *site = &run->s->sites[run->row.unknown];
        gtm_buf_addf(out, "the %s in %s is not known", site->demand < 0 ? "load" : "capacity",
                     intent->regions[site->region].name);
        if (*policy__say_next(run->of, service, (size_t)run->row.unknown, next))
            gtm_buf_addf(out, "; %s", next);
    } else {
        say_outcome(run, out);
    }
    gtm_buf_addc(out, '.');
    if (run->row.unknown < 0 && !gtm_intent_survives(intent))
        gtm_buf_adds(out, " " POLICY_NO_SPLIT " It needs `" POLICY_SPLIT_LINE "`.");
    if (!run->watched)
        gtm_buf_adds(out, " It has no monitor: time counts from when somebody drains the region.");
}

/* ---- the whole ---- */

static bool add_service(struct run *run, struct gtm_json *list, size_t service)
{
    const struct policy_table_of *of = run->of;
    struct gtm_json *one = gtm_json_append_object(list);
    struct gtm_buf text = {0};
    int64_t at_ms =
        of->study ? policy_study_turn(of->study, service, run->lose->region, run->lose->count) : 0;
    if (!prepare(run, service, true))
        return false;
    bool known = run->row.unknown < 0;
    run->requests = policy__add_service(one, of->survey, service) && known;
    run_through(run);
    say(run, service, &text);
    gtm_json_add_str(one, "fit", policy_fit_words[policy_row_covered(&run->row)]);
    gtm_json_add_str(one, "text", text.data);
    gtm_json_add_time(one, "peak_at", at_ms);
    policy__add_figure(one, "detection_seconds", run->watched ? run->detection_s : -1);
    policy__add_figure(one, "ttl_seconds", run->ttl_s);
    policy__add_figure(one, "over_seconds", known ? round(run->over_s) : -1);
    struct gtm_json *requests = gtm_json_add_object(one, "requests");
    policy__add_figure(requests, "unreached", run->requests ? round(run->unreached) : -1);
    policy__add_figure(requests, "overload", run->requests ? round(run->overload) : -1);
    policy__add_figure(requests, "turned_away", run->requests ? round(run->turned_away) : -1);
    struct gtm_json *stages = gtm_json_add_array(one, "stages");
    if (known)
        add_stages(run, stages);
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
static bool rank(struct run *run, struct ranked *ret, size_t *ret_count)
{
    const struct policy_table_of *of = run->of;
    const struct policy_services *all = of->survey->all;
    for (uint32_t n = 0; n < all->count; n++) {
        bool hit = false;
        for (size_t i = 0; i < all->services[n].sites_count; i++)
            hit |= is_lost(run->lose, &all->services[n].sites[i]);
        if (!hit || (of->pool >= 0 && all->of_pool[of->pool] != (int32_t)n))
            continue;
        if (of->study)
            policy_study_turn(of->study, n, run->lose->region, run->lose->count);
        if (!prepare(run, n, false))
            return false;
        double fit = policy__rank(policy_row_covered(&run->row));
        ret[(*ret_count)++] =
            (struct ranked){n, fit * 2 * POLICY_LEVEL_MAX + run->row.level[POLICY_HOT]};
    }
    qsort(ret, *ret_count, sizeof(*ret), by_badness);
    return true;
}

struct gtm_json *policy_simulate(const struct policy_table_of *of, const struct policy_lose *lose)
{
    const struct policy_services *all = of->survey->all;
    struct run *run = gtm_calloc(1, sizeof(*run));
    struct ranked *ranked = gtm_calloc(all->count + 1, sizeof(*ranked));
    struct gtm_json *root = gtm_json_object(), *services = gtm_json_array();
    size_t count = 0, listed = 0, limit = of->limit ? of->limit : POLICY_TABLE_SERVICES;
    if (run) {
        run->of = of;
        run->lose = lose;
    }
    bool ok = run && ranked && rank(run, ranked, &count);
    for (size_t sites = 0; ok && listed < count && listed < limit && sites < SITES_MAX; listed++) {
        ok = add_service(run, services, ranked[listed].service);
        sites += all->services[ranked[listed].service].sites_count;
    }
    const struct gtm_json *worst = gtm_json_first(services);
    gtm_json_add_str(root, "fit", gtm_json_str(worst, "fit", policy_fit_words[POLICY_FITS]));
    gtm_json_add_str(
        root, "text",
        gtm_json_str(worst, "text", "No name leads to an endpoint there: no user has to move."));
    struct gtm_json *regions = gtm_json_add_array(root, "lose");
    for (size_t k = 0; k < lose->count; k++)
        gtm_json_append_str(regions, all->intent->regions[lose->region[k]].name);
    gtm_json_add_str(root, "from", lose->calm ? "normal" : "now");
    gtm_json_add_time(root, "at", of->survey->at_ms);
    gtm_json_add(root, "services", services);
    gtm_json_add_i64(root, "left_out", (int64_t)(count - listed));
    gtm_free(run ? run->s : NULL);
    gtm_free(run);
    gtm_free(ranked);
    if (ok)
        return root;
    gtm_json_free(root);
    return NULL;
}
