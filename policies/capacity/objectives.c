/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes the replicas, the price and the evidence of each recovery objective. See objectives.h.
 */
#include "policies/capacity/objectives.h"

#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/loss_table_int.h"
#include "policies/capacity/minimums.h"
#include "policies/capacity/mix.h"
#include "policies/capacity/series.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define NAMED_MAX     3 /* maximums that one sentence names */
#define SHARE_PERCENT 5 /* the steps of a hot_share that is proposed */

enum objective { NONE = 0, BY_BURST, BY_WARM, AT_ONCE, OBJECTIVES };
static const char *const objective_names[OBJECTIVES] = {"none", "5m", "2m", "at_once"};

/* What measurements show about an objective. The worst of its regions counts. */
enum proof { NOTHING_STARTS = 0, KEPT, NEVER, TOO_SLOW, FAILING, BROKEN };
static const char *const proof_names[] = {NULL, "kept", "never", "too_slow", "failing", "broken"};

struct choice {
    enum objective objective;
    enum policy_fit fit;
    bool forbidden; /* it would fit, but for a maximum of replicas */
    double hot_share;
    int64_t sums[POLICY_TIERS];
    double per_month, warm_per_month; /* negative: unknown */
    enum proof proof;
    size_t worst; /* the site that `proof` is about */
    int64_t measured_ms;
};

/* One service; arrays are by site. */
struct work {
    const struct policy_table_input *of;
    const struct policy_loss_results *results;
    const struct gtm_intent *intent;
    struct policy_service *normal;
    const char *pool, *currency; /* NULL: no prices, or not in one currency */
    const struct policy_table_fleet *first, *dry_run;
    struct choice none;
    bool failed;
    const struct policy_table_fleet *fleet[POLICY_SITES_MAX];
    struct policy_minimum_input input[POLICY_SITES_MAX];
    struct policy_minimum minimums[POLICY_SITES_MAX];
    int64_t base[POLICY_SITES_MAX]; /* what runs without any objective */
    int64_t replicas[POLICY_SITES_MAX][POLICY_TIERS];
    double load[POLICY_SITES_MAX];
};

static const char *region_name(const struct work *w, size_t i)
{
    return w->intent->regions[w->normal->sites[i].region].name;
}

static void find_fleets(struct work *w)
{
    w->first = w->dry_run = NULL;
    w->currency = NULL;
    bool one_currency = true;
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        struct policy_site *site = &w->normal->sites[i];
        const struct policy_table_fleet *fleet = w->fleet[i] = policy__fleet_at(w->of, site);
        if (!fleet)
            continue;
        site->serves = true;
        site->min_overflow = 0;
        site->weight = site->full_weight;
        w->first = w->first ? w->first : fleet;
        w->dry_run = w->dry_run || fleet->acts ? w->dry_run : fleet;
        one_currency &= strcmp(fleet->currency, w->first->currency) == 0;
    }
    if (w->first && w->first->currency[0] && one_currency)
        w->currency = w->first->currency;
}

/* Writes why the objectives cannot be computed; nothing if they can. */
static void describe_unknown(const struct work *w, size_t service, struct gtm_buf *out)
{
    const struct policy_figures *f = policy_figures_of(w->of->survey, service);
    char next[POLICY_TABLE_TEXT];
    if (!w->first)
        gtm_buf_addf(out, "it has no scaling target: add one under `fleets`");
    for (size_t i = 0; !out->len && i < w->normal->sites_count; i++) {
        const struct policy_site *site = &w->normal->sites[i];
        if (site->suspicion != POLICY_PLAUSIBLE)
            gtm_buf_adds(out, policy__next_step(w->of, service, i, next));
        else if (site->demand < 0 || (!w->fleet[i] && site->capacity[POLICY_HOT] < 0))
            gtm_buf_addf(out, "a figure of %s is missing: %s", region_name(w, i),
                         policy__next_step(w->of, service, i, next));
        else if (w->fleet[i] && f[i].capacity_from == POLICY_CAPACITY_ALIKE && !f[i].fleet)
            gtm_buf_addf(out, "the load in %s is known only as utilisation: give requests_per_s",
                         region_name(w, i));
        else if (w->fleet[i] && !(w->fleet[i]->per_replica > 0))
            gtm_buf_addf(out,
                         "the capacity of a replica in %s is missing: give scaling target %s "
                         "`types: [{name: replica, units: N}]`%s",
                         region_name(w, i), w->fleet[i]->name,
                         w->of->study ? "" : ", or let gtmd learn it from load reports");
    }
}

/* ---- replicas ---- */

static enum objective active_objective(const struct work *w)
{
    if (gtm_intent_survives(w->intent))
        return w->intent->capacity.hot_share < 1 ? BY_WARM : AT_ONCE;
    return w->first && !w->dry_run ? BY_BURST : NONE;
}

static enum policy_fit find_minimums(struct work *w, const struct choice *o, bool capped)
{
    struct gtm_capacity_conf conf = w->intent->capacity;
    enum policy_fit fit = POLICY_FIT_UNKNOWN;
    conf.survive = o->objective == NONE ? GTM_SURVIVE_NONE : GTM_SURVIVE_ANY_REGION;
    conf.hot_share = o->hot_share;
    /* A mix is a minimum, as in gtmd. It was made for the active objective, not a weaker one. */
    bool mixed = o->objective >= active_objective(w) || !gtm_intent_survives(w->intent);
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        w->input[i] = (struct policy_minimum_input){.fleet = false};
        if (f)
            w->input[i] =
                (struct policy_minimum_input){.fleet = true,
                                              .per_replica = f->per_replica,
                                              .price = w->currency ? f->price : -1,
                                              .requested = mixed ? f->mixed : 0,
                                              .maximum = capped ? f->maximum : POLICY_NO_LIMIT,
                                              .warm = POLICY_NO_LIMIT};
    }
    w->failed |= policy_find_minimums(w->normal, &conf, w->input, w->minimums, &fit) != GTM_OK;
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        w->replicas[i][POLICY_HOT] = w->minimums[i].hot;
        w->replicas[i][POLICY_WARM] = w->minimums[i].warm;
        w->replicas[i][POLICY_BURST] = 0;
    }
    return fit;
}

/* What a maximum forbids is priced as if that were raised. */
static void plan_headroom(struct work *w, struct choice *o)
{
    o->fit = find_minimums(w, o, true);
    if (o->fit == POLICY_SHORT && find_minimums(w, o, false) == POLICY_FITS)
        o->forbidden = true;
}

/* Returns the least hot_share with which as much runs as without an objective, by the minimums
 * found last. A smaller one would let the buffer go warm, and look cheaper for that. */
static double min_hot_share(const struct work *w)
{
    int percent = 0;
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        const struct policy_minimum *f = &w->minimums[i];
        while (w->fleet[i] && percent < 100 - SHARE_PERCENT && f->spare < w->base[i] &&
               f->load + policy_replicas_for((double)(f->total - f->load) * percent / 100, 1) <
                   w->base[i])
            percent += SHARE_PERCENT;
    }
    return percent / 100.0;
}

static int64_t needed_at(const struct work *w, size_t i)
{
    return w->replicas[i][POLICY_HOT] + w->replicas[i][POLICY_WARM] + w->replicas[i][POLICY_BURST];
}

static bool exceeds_maximum(const struct work *w, size_t i)
{
    return w->fleet[i] && w->fleet[i]->maximum >= 0 && needed_at(w, i) > w->fleet[i]->maximum;
}

/* Without `survive` nothing is rebalanced: a region must grow by all users who have it next. */
static void plan_burst(struct work *w, struct choice *o)
{
    const struct policy_service *s = w->normal;
    bool done[GTM_REGIONS_MAX] = {false}, carried = true;
    for (size_t l = 0; l < s->sites_count; l++) {
        if (done[s->sites[l].region] || !s->sites[l].serves)
            continue;
        done[s->sites[l].region] = true;
        carried &= policy_route_demand(s, s->sites[l].region, NULL, -1, w->load) <= 0;
        for (size_t i = 0; i < s->sites_count; i++) {
            if (!w->fleet[i]) {
                carried &= w->load[i] <= s->sites[i].capacity[POLICY_BURST];
                continue;
            }
            int64_t more = policy_replicas_for(w->load[i], w->fleet[i]->per_replica) - w->base[i];
            if (more > w->replicas[i][POLICY_BURST])
                w->replicas[i][POLICY_BURST] = more;
            o->forbidden |= exceeds_maximum(w, i);
        }
    }
    o->forbidden &= carried;
    o->fit = carried && !o->forbidden ? POLICY_FITS : POLICY_SHORT;
}

/* ---- money, and what was measured ---- */

static enum policy_tier objective_tier(enum objective objective)
{
    return objective == BY_BURST ? POLICY_BURST : objective == BY_WARM ? POLICY_WARM : POLICY_HOT;
}

static int64_t objective_ms(const struct work *w, enum objective objective)
{
    return objective == NONE ? -1 : policy_tier_delay_ms(w->intent, objective_tier(objective));
}

static double monthly_price(const struct work *w, size_t i, enum policy_tier tier)
{
    return w->currency && w->fleet[i]->price >= 0
               ? (double)w->replicas[i][tier] * w->fleet[i]->price * POLICY_MONTH_HOURS
               : -1;
}

static void check_start_times(const struct work *w, struct choice *o, size_t i)
{
    enum policy_tier tier = objective_tier(o->objective);
    const struct policy_table_fleet *f = w->fleet[i];
    if (tier == POLICY_HOT || w->replicas[i][tier] == 0)
        return;
    int64_t took_ms = f->starts[tier] ? f->start_ms[tier] : -1;
    enum proof proof = f->requests_fail                          ? FAILING
                       : took_ms < 0                             ? NEVER
                       : took_ms > objective_ms(w, o->objective) ? TOO_SLOW
                                                                 : KEPT;
    if (proof > o->proof || (proof == o->proof && took_ms > o->measured_ms))
        o->worst = i;
    o->proof = proof > o->proof ? proof : o->proof;
    o->measured_ms = took_ms > o->measured_ms ? took_ms : o->measured_ms;
}

/* Running capacity has no start to measure, so only the last loss can prove it. */
static enum proof proof_by_results(const struct work *w)
{
    for (size_t i = 0; w->results && i < w->results->count; i++) {
        const struct policy_loss_result *r = &w->results->all[i];
        enum policy_result_verdict verdict = policy_evaluate_result(r);
        if (strcmp(r->pool, w->pool) == 0 && r->objective.tier == POLICY_HOT &&
            (verdict == POLICY_RESULT_MET || verdict == POLICY_RESULT_MISSED))
            return verdict == POLICY_RESULT_MET ? KEPT : BROKEN;
    }
    return NEVER;
}

static void sum_choice(const struct work *w, struct choice *o)
{
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        if (!w->fleet[i])
            continue;
        for (int tier = 0; tier < POLICY_TIERS; tier++)
            o->sums[tier] += w->replicas[i][tier];
        double hot = monthly_price(w, i, POLICY_HOT);
        o->per_month = o->per_month < 0 || hot < 0 ? -1 : o->per_month + hot;
        o->warm_per_month += monthly_price(w, i, POLICY_WARM);
        check_start_times(w, o, i);
    }
    if (o->objective == AT_ONCE)
        o->proof = proof_by_results(w);
}

/* ---- for people ---- */

static const char *format_title(const struct work *w, enum objective objective, char out[48])
{
    int64_t s = (objective_ms(w, objective) + 999) / 1000, count = s && s % 60 == 0 ? s / 60 : s;
    if (objective == NONE || objective == AT_ONCE)
        return objective == NONE ? "not at all" : "at once";
    snprintf(out, 48, "within %" PRId64 " %s%s", count, count != s ? "minute" : "second",
             count == 1 ? "" : "s");
    return out;
}

static void describe_maximums(const struct work *w, struct gtm_buf *out)
{
    unsigned named = 0;
    for (size_t i = 0; i < w->normal->sites_count; i++)
        if (exceeds_maximum(w, i) && named++ < NAMED_MAX)
            gtm_buf_addf(out, "%s%s: %s %" PRId64 ", needed %" PRId64, named > 1 ? "; " : "",
                         region_name(w, i), policy__maximum_name(w->fleet[i]), w->fleet[i]->maximum,
                         needed_at(w, i));
    if (named > NAMED_MAX)
        gtm_buf_addf(out, "; and %u more", named - NAMED_MAX);
}

static void describe_proof(const struct work *w, const struct choice *o, struct gtm_buf *out)
{
    if (o->objective == AT_ONCE)
        gtm_buf_adds(out, o->proof == NEVER  ? " Never shown: no loss has tested it yet."
                          : o->proof == KEPT ? " The last measured result met it."
                                             : " The last measured result missed it.");
    else if (o->proof == FAILING)
        gtm_buf_addf(out, " Not kept now: provider requests fail in %s.", region_name(w, o->worst));
    else if (o->proof == NEVER)
        gtm_buf_addf(out, " Never shown: no such start was measured in %s.",
                     region_name(w, o->worst));
    else if (o->proof != NOTHING_STARTS)
        gtm_buf_addf(out, " %s: in %s, the slowest, nine of ten starts took up to %.0f s.",
                     o->proof == KEPT ? "Measured" : "Not kept", region_name(w, o->worst),
                     ceil((double)o->measured_ms / 1000));
}

static void describe_choice(const struct work *w, const struct choice *o, struct gtm_buf *out)
{
    static const char *const means[OBJECTIVES] = {
        "Only the load and its buffer run.",
        ("Not guaranteed: replicas are requested when everybody else wants them too, and users are "
         "not rebalanced."),
        "The headroom is kept warm, and started at the loss.", "All the headroom runs."};
    if (o->fit == POLICY_SHORT && !o->forbidden) {
        gtm_buf_adds(out, "No number of replicas meets it: some users have no other region where a "
                          "scaling target runs. See gtmctl capacity.");
        return;
    }
    gtm_buf_adds(out, means[o->objective]);
    for (size_t i = 0; o->objective == BY_WARM && !w->of->study && i < w->normal->sites_count;
         i++) {
        if (!w->fleet[i] || w->replicas[i][POLICY_WARM] == 0 || w->fleet[i]->warm > 0)
            continue;
        gtm_buf_addf(out, " In %s none is warm now: what is not warm, gtm keeps running.",
                     region_name(w, i));
        break;
    }
    describe_proof(w, o, out);
}

static void add_config(const struct work *w, struct gtm_json *to, const struct choice *o)
{
    char line[POLICY_TABLE_TEXT];
    if (o->objective == NONE || o->objective == BY_BURST)
        snprintf(line, sizeof(line), "capacity: {survive: none}");
    else if (o->objective == AT_ONCE)
        snprintf(line, sizeof(line), POLICY_SURVIVE_LINE);
    else
        snprintf(line, sizeof(line), "capacity: {survive: any_region, hot_share: %g%%}",
                 o->hot_share * 100);
    gtm_json_add_str(to, "config", line);
    snprintf(line, sizeof(line), "gtmctl fleet start %s", w->dry_run ? w->dry_run->name : "");
    gtm_json_add_str(to, "command", w->dry_run && o->objective != NONE ? line : NULL);
}

static void add_regions(const struct work *w, struct gtm_json *list, const struct choice *o)
{
    enum policy_tier tier = objective_tier(o->objective);
    for (size_t i = 0; i < w->normal->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        if (!f)
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        policy__add_place(one, w->intent, &w->normal->sites[i]);
        gtm_json_add_str(one, "fleet", f->name);
        for (int r = 0; r < POLICY_TIERS; r++)
            gtm_json_add_i64(one, policy_tier_names[r], w->replicas[i][r]);
        gtm_json_add_i64(one, "needed", needed_at(w, i));
        policy__add_figure(one, "ceiling", (double)f->maximum);
        policy__add_figure(one, "per_month", monthly_price(w, i, POLICY_HOT));
        policy__add_figure(one, "measured_seconds",
                           f->starts[tier] ? (double)f->start_ms[tier] / 1000 : -1);
        gtm_json_add_i64(one, "starts", f->starts[tier]);
    }
}

static void add_text(struct work *w, struct gtm_json *to, const char *key, struct gtm_buf *text)
{
    gtm_json_add_str(to, key, text->len ? text->data : NULL);
    w->failed |= text->failed;
    gtm_buf_fini(text);
    *text = (struct gtm_buf){0};
}

static void add_choice(struct work *w, struct gtm_json *list, const struct choice *o)
{
    struct gtm_json *one = gtm_json_append_object(list);
    struct gtm_buf text = {0};
    char title[48];
    gtm_json_add_str(one, "promise", objective_names[o->objective]);
    gtm_json_add_str(one, "title", format_title(w, o->objective, title));
    gtm_json_add_bool(one, "in_force", o->objective == active_objective(w));
    policy__add_figure(one, "seconds", (double)objective_ms(w, o->objective) / 1000);
    add_config(w, one, o);
    gtm_json_add_str(one, "fit", o->objective == NONE ? NULL : policy_fit_names[o->fit]);
    if (o->forbidden)
        describe_maximums(w, &text);
    add_text(w, one, "forbidden", &text);
    gtm_json_add_bool(one, "chance", o->objective == BY_BURST);
    for (int tier = 0; tier < POLICY_TIERS; tier++)
        gtm_json_add_i64(one, policy_tier_names[tier], o->sums[tier]);
    gtm_json_add_i64(one, "more_replicas", o->sums[POLICY_HOT] - w->none.sums[POLICY_HOT]);
    policy__add_figure(one, "per_month", o->per_month);
    policy__add_figure(one, "warm_per_month_up_to", o->per_month < 0 ? -1 : o->warm_per_month);
    if (o->per_month < 0)
        gtm_json_add_null(one, "more_per_month");
    else /* below 0 where a hot_share lets the buffer go warm */
        gtm_json_add_num(one, "more_per_month",
                         round((o->per_month - w->none.per_month) * 1000) / 1000);
    gtm_json_add_str(one, "shown", proof_names[o->proof]);
    policy__add_figure(one, "measured_seconds", (double)o->measured_ms / 1000);
    describe_choice(w, o, &text);
    add_text(w, one, "text", &text);
    add_regions(w, gtm_json_add_array(one, "regions"), o);
}

static void describe_active(const struct work *w, const struct choice *o, struct gtm_buf *out)
{
    char title[48];
    gtm_buf_addf(out,
                 "Pool %s is set to survive a lost region %s, which takes %" PRId64 " replicas",
                 w->pool, format_title(w, o->objective, title), o->sums[POLICY_HOT]);
    if (o->per_month >= 0)
        gtm_buf_addf(out, " and %.0f %s a month", o->per_month, w->currency);
    if (o->sums[POLICY_WARM] > 0)
        gtm_buf_addf(out, ", besides %" PRId64 " warm ones", o->sums[POLICY_WARM]);
    gtm_buf_addc(out, '.');
    if (o->per_month >= 0 && w->first && w->first->mixable)
        gtm_buf_adds(
            out, w->first->mixed > 0
                     ? " Each replica has the mean size and price of the scaling target's mix."
                     : " The plan of gtmctl fleet mix is left out, because no `mix` is active.");
    if (o->objective == NONE)
        return;
    if (o->fit == POLICY_SHORT)
        gtm_buf_adds(out, o->forbidden ? " But a maximum forbids it." : " But that cannot hold.");
    else if (o->proof == TOO_SLOW || o->proof == FAILING)
        gtm_buf_adds(out, " But the starts that were measured do not keep it.");
    else if (o->objective == BY_BURST)
        gtm_buf_adds(out, " That is not guaranteed.");
    if (w->dry_run && !w->of->study)
        gtm_buf_addf(out, " gtm is not scaling %s, so it does not maintain these minimum replicas.",
                     w->dry_run->name);
}

/* ---- the whole ---- */

static void compute_choice(struct work *w, struct choice *o)
{
    size_t count = w->normal->sites_count;
    if (o->objective == NONE) {
        o->fit = find_minimums(w, o, true);
        for (size_t i = 0; i < count; i++)
            w->base[i] = w->minimums[i].total;
    } else if (o->objective == BY_BURST) {
        plan_burst(w, o);
    } else {
        plan_headroom(w, o);
    }
    if (o->objective == BY_WARM) {
        o->hot_share =
            active_objective(w) == BY_WARM ? w->intent->capacity.hot_share : min_hot_share(w);
        plan_headroom(w, o);
    }
    sum_choice(w, o);
}

/* The monthly price of the active objective; a policy_price_fn. */
static double price_at_demand(void *ctx, const double *demand)
{
    struct work *w = ctx;
    struct choice o = {.objective = gtm_intent_survives(w->intent) ? active_objective(w) : NONE};
    double sum = 0;
    o.hot_share = o.objective == NONE ? 1 : w->intent->capacity.hot_share;
    for (size_t i = 0; i < w->normal->sites_count; i++)
        w->normal->sites[i].demand = demand[i];
    plan_headroom(w, &o);
    for (size_t i = 0; sum >= 0 && i < w->normal->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        double part = !f ? 0 : f->mixed > 0 ? f->series_per_month : monthly_price(w, i, POLICY_HOT);
        sum = part < 0 ? -1 : sum + part;
    }
    return sum;
}

static void add_service(struct work *w, struct gtm_json *one, size_t service)
{
    struct gtm_buf unknown = {0}, text = {0};
    policy__add_service(one, w->of->survey, service);
    find_fleets(w);
    describe_unknown(w, service, &unknown);
    gtm_json_add_str(one, "currency", w->currency);
    struct gtm_json *fleets = gtm_json_add_array(one, "fleets");
    for (size_t i = 0, last = SIZE_MAX; i < w->normal->sites_count; i++) {
        if (!w->fleet[i] || w->fleet[i]->pool == last)
            continue;
        gtm_json_append_str(fleets, w->fleet[i]->name);
        last = w->fleet[i]->pool;
    }
    gtm_json_add_str(one, "in_force", objective_names[active_objective(w)]);
    struct gtm_json *list = gtm_json_add_array(one, "promises");
    for (enum objective p = NONE; !unknown.len && p < OBJECTIVES; p++) {
        struct choice o = {.objective = p, .hot_share = 1, .measured_ms = -1};
        compute_choice(w, &o);
        w->none = p == NONE ? o : w->none;
        add_choice(w, list, &o);
        if (p == active_objective(w))
            describe_active(w, &o, &text);
    }
    struct policy_series_price series = {.per_month = -1};
    if (w->of->study && w->currency && !unknown.len)
        series = policy_series_price(w->of->study, service, price_at_demand, w);
    policy_series_add_json(one, &series);
    if (unknown.len)
        gtm_buf_addf(&text, "Not known for pool %s: %s.", w->pool, unknown.data);
    add_text(w, one, "unknown", &unknown);
    add_text(w, one, "text", &text);
}

static bool has_fleet(const struct policy_table_input *of, size_t service)
{
    for (size_t i = 0; i < of->fleets_count; i++)
        if (of->survey->all->of_pool[of->fleets[i].pool] == (int32_t)service)
            return true;
    return false;
}

/* Those with a fleet first. Returns how many are left out. */
static int64_t add_services(struct work *w, struct gtm_json *list)
{
    const struct policy_table_input *of = w->of;
    const struct policy_services *all = of->survey->all;
    size_t listed = 0, sites = 0, limit = of->limit ? of->limit : POLICY_TABLE_SERVICES;
    int64_t left_out = 0;
    for (size_t at = 0; at < 2 * all->count; at++) {
        size_t n = at < all->count ? at : at - all->count;
        if ((of->pool >= 0 && all->of_pool[of->pool] != (int32_t)n) ||
            has_fleet(of, n) != (at < all->count))
            continue;
        if (listed++ >= limit || sites >= POLICY_TABLE_SITES) {
            left_out++;
            continue;
        }
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_time(one, "peak_at", of->study ? policy_study_seek(of->study, n, NULL, 0) : 0);
        sites += all->services[n].sites_count;
        w->pool = w->intent->pools[all->first_pool[n]].name;
        w->normal = policy_service_copy(&all->services[n]);
        w->failed |= !w->normal;
        if (w->normal)
            add_service(w, one, n);
        gtm_free(w->normal);
    }
    return left_out;
}

struct gtm_json *policy_objectives_json(const struct policy_table_input *of,
                                        const struct policy_loss_results *results)
{
    struct work *w = gtm_calloc(1, sizeof(*w));
    if (!w)
        return NULL;
    const struct gtm_intent *intent = w->intent = of->survey->intent;
    struct gtm_json *root = gtm_json_object();
    w->of = of;
    w->results = results;
    gtm_json_add_time(root, "at", of->survey->at_ms);
    gtm_json_add_str(root, "survive", gtm_intent_survives(intent) ? "any_region" : "none");
    gtm_json_add_num(root, "hot_share", intent->capacity.hot_share);
    struct gtm_json *services = gtm_json_add_array(root, "services");
    gtm_json_add_i64(root, "left_out", add_services(w, services));
    gtm_json_add_str(root, "text",
                     gtm_json_str(gtm_json_first(services), "text",
                                  "Not known: no name leads to a pool that was asked for."));
    int32_t only = of->pool < 0 ? -1 : of->survey->all->of_pool[of->pool];
    const char *pool =
        of->pool < 0
            ? NULL
            : intent->pools[only < 0 ? (size_t)of->pool : of->survey->all->first_pool[only]].name;
    struct gtm_json *list = gtm_json_add_array(root, "receipts");
    for (size_t i = 0; results && i < results->count; i++)
        if (!pool || strcmp(results->all[i].pool, pool) == 0)
            gtm_json_append(list, policy_result_json(&results->all[i]));
    if (w->failed) {
        gtm_json_free(root);
        root = NULL;
    }
    gtm_free(w);
    return root;
}
