/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes the replicas, the price and the evidence of each recovery objective. See objectives.h.
 */
#include "policies/capacity/promise.h"

#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "policies/capacity/floors.h"
#include "policies/capacity/loss_table_int.h"
#include "policies/capacity/mix.h"
#include "policies/capacity/series.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define NAMED_MAX     3 /* maximums that one sentence names */
#define SHARE_PERCENT 5 /* the steps of a hot_share that is proposed */

enum promise { NONE = 0, BY_BURST, BY_WARM, AT_ONCE, PROMISES };
static const char *const promise_words[PROMISES] = {"none", "5m", "2m", "at_once"};

/* What measurements show about an objective. The worst of its regions counts. */
enum shown { NOTHING_STARTS = 0, KEPT, NEVER, TOO_SLOW, FAILING, BROKEN };
static const char *const shown_words[] = {NULL, "kept", "never", "too_slow", "failing", "broken"};

struct offer {
    enum promise promise;
    enum policy_fit fit;
    bool forbidden; /* it would fit, but for a maximum of replicas */
    double hot_share;
    int64_t sums[POLICY_ROOMS];
    double per_month, warm_per_month; /* negative: unknown */
    enum shown shown;
    size_t worst; /* the site that `proof` is about */
    int64_t measured_ms;
};

/* One service; arrays are by site. */
struct work {
    const struct policy_table_of *of;
    const struct policy_receipts *receipts;
    const struct gtm_intent *intent;
    struct policy_service *calm;
    const char *pool, *currency; /* NULL: no prices, or not in one currency */
    const struct policy_table_fleet *first, *idle;
    struct offer none;
    bool failed;
    const struct policy_table_fleet *fleet[POLICY_SITES_MAX];
    struct policy_floor_given given[POLICY_SITES_MAX];
    struct policy_floor floors[POLICY_SITES_MAX];
    int64_t base[POLICY_SITES_MAX]; /* what runs without any objective */
    int64_t replicas[POLICY_SITES_MAX][POLICY_ROOMS];
    double load[POLICY_SITES_MAX];
};

static const char *region_of(const struct work *w, size_t i)
{
    return w->intent->regions[w->calm->sites[i].region].name;
}

static void take_fleets(struct work *w)
{
    w->first = w->idle = NULL;
    w->currency = NULL;
    bool one_currency = true;
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        struct policy_site *site = &w->calm->sites[i];
        const struct policy_table_fleet *fleet = w->fleet[i] = policy__fleet_at(w->of, site);
        if (!fleet)
            continue;
        site->serves = true;
        site->least_shed = 0;
        site->weight = site->pull;
        w->first = w->first ? w->first : fleet;
        w->idle = w->idle || fleet->acts ? w->idle : fleet;
        one_currency &= strcmp(fleet->currency, w->first->currency) == 0;
    }
    if (w->first && w->first->currency[0] && one_currency)
        w->currency = w->first->currency;
}

/* Writes why the objectives cannot be computed; nothing if they can. */
static void say_unknown(const struct work *w, size_t service, struct gtm_buf *out)
{
    const struct policy_figures *f = policy_figures_of(w->of->survey, service);
    char next[POLICY_TABLE_TEXT];
    if (!w->first)
        gtm_buf_addf(out, "it has no scaling target: add one under `fleets`");
    for (size_t i = 0; !out->len && i < w->calm->sites_count; i++) {
        const struct policy_site *site = &w->calm->sites[i];
        if (site->suspicion != POLICY_PLAUSIBLE)
            gtm_buf_adds(out, policy__say_next(w->of, service, i, next));
        else if (site->demand < 0 || (!w->fleet[i] && site->capacity[POLICY_HOT] < 0))
            gtm_buf_addf(out, "a figure of %s is missing: %s", region_of(w, i),
                         policy__say_next(w->of, service, i, next));
        else if (w->fleet[i] && f[i].capacity_from == POLICY_CAPACITY_ALIKE && !f[i].fleet)
            gtm_buf_addf(out, "the load in %s is known only as utilisation: give requests_per_s",
                         region_of(w, i));
        else if (w->fleet[i] && !(w->fleet[i]->per_replica > 0))
            gtm_buf_addf(out,
                         "the capacity of a replica in %s is missing: give scaling target %s "
                         "`types: [{name: replica, units: N}]`%s",
                         region_of(w, i), w->fleet[i]->name,
                         w->of->study ? "" : ", or let gtmd learn it from load reports");
    }
}

/* ---- replicas ---- */

static enum promise in_force(const struct work *w)
{
    if (gtm_intent_survives(w->intent))
        return w->intent->capacity.hot_share < 1 ? BY_WARM : AT_ONCE;
    return w->first && !w->idle ? BY_BURST : NONE;
}

static enum policy_fit find_floors(struct work *w, const struct offer *o, bool capped)
{
    struct gtm_capacity_conf conf = w->intent->capacity;
    enum policy_fit fit = POLICY_FIT_UNKNOWN;
    conf.survive = o->promise == NONE ? GTM_SURVIVE_NONE : GTM_SURVIVE_ANY_REGION;
    conf.hot_share = o->hot_share;
    /* A mix is a minimum, as in gtmd. It was made for the active objective, not a weaker one. */
    bool mixed = o->promise >= in_force(w) || !gtm_intent_survives(w->intent);
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        w->given[i] = (struct policy_floor_given){.fleet = false};
        if (f)
            w->given[i] =
                (struct policy_floor_given){.fleet = true,
                                            .per_replica = f->per_replica,
                                            .price = w->currency ? f->price : -1,
                                            .least = mixed ? f->mixed : 0,
                                            .ceiling = capped ? f->ceiling : POLICY_FLOOR_ANY,
                                            .warm = POLICY_FLOOR_ANY};
    }
    w->failed |= policy_floors(w->calm, &conf, w->given, w->floors, &fit) != GTM_OK;
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        w->replicas[i][POLICY_HOT] = w->floors[i].hot;
        w->replicas[i][POLICY_WARM] = w->floors[i].warm;
        w->replicas[i][POLICY_BURST] = 0;
    }
    return fit;
}

/* What a maximum forbids is priced as if that were raised. */
static void keep_room(struct work *w, struct offer *o)
{
    o->fit = find_floors(w, o, true);
    if (o->fit == POLICY_SHORT && find_floors(w, o, false) == POLICY_FITS)
        o->forbidden = true;
}

/* Returns the least hot_share with which as much runs as without an objective, by the minimums
 * found last. A smaller one would let the buffer go warm, and look cheaper for that. */
static double least_hot_share(const struct work *w)
{
    int percent = 0;
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        const struct policy_floor *f = &w->floors[i];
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

static bool passes_ceiling(const struct work *w, size_t i)
{
    return w->fleet[i] && w->fleet[i]->ceiling >= 0 && needed_at(w, i) > w->fleet[i]->ceiling;
}

/* Without `survive` nothing is rebalanced: a region must grow by all users who have it next. */
static void start_room(struct work *w, struct offer *o)
{
    const struct policy_service *s = w->calm;
    bool done[GTM_REGIONS_MAX] = {false}, carried = true;
    for (size_t l = 0; l < s->sites_count; l++) {
        if (done[s->sites[l].region] || !s->sites[l].serves)
            continue;
        done[s->sites[l].region] = true;
        carried &= policy_flow(s, s->sites[l].region, NULL, -1, w->load) <= 0;
        for (size_t i = 0; i < s->sites_count; i++) {
            if (!w->fleet[i]) {
                carried &= w->load[i] <= s->sites[i].capacity[POLICY_BURST];
                continue;
            }
            int64_t more = policy_replicas_for(w->load[i], w->fleet[i]->per_replica) - w->base[i];
            if (more > w->replicas[i][POLICY_BURST])
                w->replicas[i][POLICY_BURST] = more;
            o->forbidden |= passes_ceiling(w, i);
        }
    }
    o->forbidden &= carried;
    o->fit = carried && !o->forbidden ? POLICY_FITS : POLICY_SHORT;
}

/* ---- money, and what was measured ---- */

static enum policy_room room_of(enum promise promise)
{
    return promise == BY_BURST ? POLICY_BURST : promise == BY_WARM ? POLICY_WARM : POLICY_HOT;
}

static int64_t time_ms(const struct work *w, enum promise promise)
{
    return promise == NONE ? -1 : policy_room_ms(w->intent, room_of(promise));
}

static double month_of(const struct work *w, size_t i, enum policy_room room)
{
    return w->currency && w->fleet[i]->price >= 0
               ? (double)w->replicas[i][room] * w->fleet[i]->price * POLICY_MONTH_HOURS
               : -1;
}

static void judge_starts(const struct work *w, struct offer *o, size_t i)
{
    enum policy_room room = room_of(o->promise);
    const struct policy_table_fleet *f = w->fleet[i];
    if (room == POLICY_HOT || w->replicas[i][room] == 0)
        return;
    int64_t took_ms = f->starts[room] ? f->start_ms[room] : -1;
    enum shown shown = f->orders_fail                     ? FAILING
                       : took_ms < 0                      ? NEVER
                       : took_ms > time_ms(w, o->promise) ? TOO_SLOW
                                                          : KEPT;
    if (shown > o->shown || (shown == o->shown && took_ms > o->measured_ms))
        o->worst = i;
    o->shown = shown > o->shown ? shown : o->shown;
    o->measured_ms = took_ms > o->measured_ms ? took_ms : o->measured_ms;
}

/* Running capacity has no start to measure, so only the last loss can prove it. */
static enum shown by_receipts(const struct work *w)
{
    for (size_t i = 0; w->receipts && i < w->receipts->count; i++) {
        const struct policy_receipt *r = &w->receipts->all[i];
        enum policy_verdict verdict = policy_receipt_verdict(r);
        if (strcmp(r->pool, w->pool) == 0 && r->promised.room == POLICY_HOT &&
            (verdict == POLICY_KEPT || verdict == POLICY_BROKEN))
            return verdict == POLICY_KEPT ? KEPT : BROKEN;
    }
    return NEVER;
}

static void sum_up(const struct work *w, struct offer *o)
{
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        if (!w->fleet[i])
            continue;
        for (int room = 0; room < POLICY_ROOMS; room++)
            o->sums[room] += w->replicas[i][room];
        double hot = month_of(w, i, POLICY_HOT);
        o->per_month = o->per_month < 0 || hot < 0 ? -1 : o->per_month + hot;
        o->warm_per_month += month_of(w, i, POLICY_WARM);
        judge_starts(w, o, i);
    }
    if (o->promise == AT_ONCE)
        o->shown = by_receipts(w);
}

/* ---- for people ---- */

static const char *title_of(const struct work *w, enum promise promise, char out[48])
{
    int64_t s = (time_ms(w, promise) + 999) / 1000, count = s && s % 60 == 0 ? s / 60 : s;
    if (promise == NONE || promise == AT_ONCE)
        return promise == NONE ? "not at all" : "at once";
    snprintf(out, 48, "within %" PRId64 " %s%s", count, count != s ? "minute" : "second",
             count == 1 ? "" : "s");
    return out;
}

static void say_forbidden(const struct work *w, struct gtm_buf *out)
{
    unsigned named = 0;
    for (size_t i = 0; i < w->calm->sites_count; i++)
        if (passes_ceiling(w, i) && named++ < NAMED_MAX)
            gtm_buf_addf(out, "%s%s: %s %" PRId64 ", needed %" PRId64, named > 1 ? "; " : "",
                         region_of(w, i), policy__ceiling_is(w->fleet[i]), w->fleet[i]->ceiling,
                         needed_at(w, i));
    if (named > NAMED_MAX)
        gtm_buf_addf(out, "; and %u more", named - NAMED_MAX);
}

static void say_shown(const struct work *w, const struct offer *o, struct gtm_buf *out)
{
    if (o->promise == AT_ONCE)
        gtm_buf_adds(out, o->shown == NEVER  ? " Never shown: no loss has tested it yet."
                          : o->shown == KEPT ? " The last measured result met it."
                                             : " The last measured result missed it.");
    else if (o->shown == FAILING)
        gtm_buf_addf(out, " Not kept now: provider requests fail in %s.", region_of(w, o->worst));
    else if (o->shown == NEVER)
        gtm_buf_addf(out, " Never shown: no such start was measured in %s.",
                     region_of(w, o->worst));
    else if (o->shown != NOTHING_STARTS)
        gtm_buf_addf(out, " %s: in %s, the slowest, nine of ten starts took up to %.0f s.",
                     o->shown == KEPT ? "Measured" : "Not kept", region_of(w, o->worst),
                     ceil((double)o->measured_ms / 1000));
}

static void say_offer(const struct work *w, const struct offer *o, struct gtm_buf *out)
{
    static const char *const means[PROMISES] = {
        "Only the load and its buffer run.",
        ("Not guaranteed: replicas are requested when everybody else wants them too, and users are "
         "not rebalanced."),
        "The headroom is kept warm, and started at the loss.", "All the headroom runs."};
    if (o->fit == POLICY_SHORT && !o->forbidden) {
        gtm_buf_adds(out, "No number of replicas meets it: some users have no other region where a "
                          "scaling target runs. See gtmctl capacity.");
        return;
    }
    gtm_buf_adds(out, means[o->promise]);
    for (size_t i = 0; o->promise == BY_WARM && !w->of->study && i < w->calm->sites_count; i++) {
        if (!w->fleet[i] || w->replicas[i][POLICY_WARM] == 0 || w->fleet[i]->warm > 0)
            continue;
        gtm_buf_addf(out, " In %s none is warm now: what is not warm, gtm keeps running.",
                     region_of(w, i));
        break;
    }
    say_shown(w, o, out);
}

static void add_config(const struct work *w, struct gtm_json *to, const struct offer *o)
{
    char line[POLICY_TABLE_TEXT];
    if (o->promise == NONE || o->promise == BY_BURST)
        snprintf(line, sizeof(line), "capacity: {survive: none}");
    else if (o->promise == AT_ONCE)
        snprintf(line, sizeof(line), POLICY_SPLIT_LINE);
    else
        snprintf(line, sizeof(line), "capacity: {survive: any_region, hot_share: %g%%}",
                 o->hot_share * 100);
    gtm_json_add_str(to, "config", line);
    snprintf(line, sizeof(line), "gtmctl fleet start %s", w->idle ? w->idle->name : "");
    gtm_json_add_str(to, "command", w->idle && o->promise != NONE ? line : NULL);
}

static void add_regions(const struct work *w, struct gtm_json *list, const struct offer *o)
{
    enum policy_room room = room_of(o->promise);
    for (size_t i = 0; i < w->calm->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        if (!f)
            continue;
        struct gtm_json *one = gtm_json_append_object(list);
        policy__add_place(one, w->intent, &w->calm->sites[i]);
        gtm_json_add_str(one, "fleet", f->name);
        for (int r = 0; r < POLICY_ROOMS; r++)
            gtm_json_add_i64(one, policy_room_words[r], w->replicas[i][r]);
        gtm_json_add_i64(one, "needed", needed_at(w, i));
        policy__add_figure(one, "ceiling", (double)f->ceiling);
        policy__add_figure(one, "per_month", month_of(w, i, POLICY_HOT));
        policy__add_figure(one, "measured_seconds",
                           f->starts[room] ? (double)f->start_ms[room] / 1000 : -1);
        gtm_json_add_i64(one, "starts", f->starts[room]);
    }
}

static void add_said(struct work *w, struct gtm_json *to, const char *key, struct gtm_buf *text)
{
    gtm_json_add_str(to, key, text->len ? text->data : NULL);
    w->failed |= text->failed;
    gtm_buf_fini(text);
    *text = (struct gtm_buf){0};
}

static void add_offer(struct work *w, struct gtm_json *list, const struct offer *o)
{
    struct gtm_json *one = gtm_json_append_object(list);
    struct gtm_buf text = {0};
    char title[48];
    gtm_json_add_str(one, "promise", promise_words[o->promise]);
    gtm_json_add_str(one, "title", title_of(w, o->promise, title));
    gtm_json_add_bool(one, "in_force", o->promise == in_force(w));
    policy__add_figure(one, "seconds", (double)time_ms(w, o->promise) / 1000);
    add_config(w, one, o);
    gtm_json_add_str(one, "fit", o->promise == NONE ? NULL : policy_fit_words[o->fit]);
    if (o->forbidden)
        say_forbidden(w, &text);
    add_said(w, one, "forbidden", &text);
    gtm_json_add_bool(one, "chance", o->promise == BY_BURST);
    for (int room = 0; room < POLICY_ROOMS; room++)
        gtm_json_add_i64(one, policy_room_words[room], o->sums[room]);
    gtm_json_add_i64(one, "more_replicas", o->sums[POLICY_HOT] - w->none.sums[POLICY_HOT]);
    policy__add_figure(one, "per_month", o->per_month);
    policy__add_figure(one, "warm_per_month_up_to", o->per_month < 0 ? -1 : o->warm_per_month);
    if (o->per_month < 0)
        gtm_json_add_null(one, "more_per_month");
    else /* below 0 where a hot_share lets the buffer go warm */
        gtm_json_add_num(one, "more_per_month",
                         round((o->per_month - w->none.per_month) * 1000) / 1000);
    gtm_json_add_str(one, "shown", shown_words[o->shown]);
    policy__add_figure(one, "measured_seconds", (double)o->measured_ms / 1000);
    say_offer(w, o, &text);
    add_said(w, one, "text", &text);
    add_regions(w, gtm_json_add_array(one, "regions"), o);
}

static void say_in_force(const struct work *w, const struct offer *o, struct gtm_buf *out)
{
    char title[48];
    gtm_buf_addf(out,
                 "Pool %s is set to survive a lost region %s, which takes %" PRId64 " replicas",
                 w->pool, title_of(w, o->promise, title), o->sums[POLICY_HOT]);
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
    if (o->promise == NONE)
        return;
    if (o->fit == POLICY_SHORT)
        gtm_buf_adds(out, o->forbidden ? " But a maximum forbids it." : " But that cannot hold.");
    else if (o->shown == TOO_SLOW || o->shown == FAILING)
        gtm_buf_adds(out, " But the starts that were measured do not keep it.");
    else if (o->promise == BY_BURST)
        gtm_buf_adds(out, " That is not guaranteed.");
    if (w->idle && !w->of->study)
        gtm_buf_addf(out, " gtm is not scaling %s, so it does not maintain these minimum replicas.",
                     w->idle->name);
}

/* ---- the whole ---- */

static void make_offer(struct work *w, struct offer *o)
{
    size_t count = w->calm->sites_count;
    if (o->promise == NONE) {
        o->fit = find_floors(w, o, true);
        for (size_t i = 0; i < count; i++)
            w->base[i] = w->floors[i].total;
    } else if (o->promise == BY_BURST) {
        start_room(w, o);
    } else {
        keep_room(w, o);
    }
    if (o->promise == BY_WARM) {
        o->hot_share = in_force(w) == BY_WARM ? w->intent->capacity.hot_share : least_hot_share(w);
        keep_room(w, o);
    }
    sum_up(w, o);
}

/* The monthly price of the active objective; a policy_price_fn. */
static double price_at(void *ctx, const double *demand)
{
    struct work *w = ctx;
    struct offer o = {.promise = gtm_intent_survives(w->intent) ? in_force(w) : NONE};
    double sum = 0;
    o.hot_share = o.promise == NONE ? 1 : w->intent->capacity.hot_share;
    for (size_t i = 0; i < w->calm->sites_count; i++)
        w->calm->sites[i].demand = demand[i];
    keep_room(w, &o);
    for (size_t i = 0; sum >= 0 && i < w->calm->sites_count; i++) {
        const struct policy_table_fleet *f = w->fleet[i];
        double part = !f ? 0 : f->mixed > 0 ? f->series_per_month : month_of(w, i, POLICY_HOT);
        sum = part < 0 ? -1 : sum + part;
    }
    return sum;
}

static void add_service(struct work *w, struct gtm_json *one, size_t service)
{
    struct gtm_buf unknown = {0}, text = {0};
    policy__add_service(one, w->of->survey, service);
    take_fleets(w);
    say_unknown(w, service, &unknown);
    gtm_json_add_str(one, "currency", w->currency);
    struct gtm_json *fleets = gtm_json_add_array(one, "fleets");
    for (size_t i = 0, last = SIZE_MAX; i < w->calm->sites_count; i++) {
        if (!w->fleet[i] || w->fleet[i]->pool == last)
            continue;
        gtm_json_append_str(fleets, w->fleet[i]->name);
        last = w->fleet[i]->pool;
    }
    gtm_json_add_str(one, "in_force", promise_words[in_force(w)]);
    struct gtm_json *list = gtm_json_add_array(one, "promises");
    for (enum promise p = NONE; !unknown.len && p < PROMISES; p++) {
        struct offer o = {.promise = p, .hot_share = 1, .measured_ms = -1};
        make_offer(w, &o);
        w->none = p == NONE ? o : w->none;
        add_offer(w, list, &o);
        if (p == in_force(w))
            say_in_force(w, &o, &text);
    }
    struct policy_series_price series = {.per_month = -1};
    if (w->of->study && w->currency && !unknown.len)
        series = policy_series_price(w->of->study, service, price_at, w);
    policy_series_add(one, &series);
    if (unknown.len)
        gtm_buf_addf(&text, "Not known for pool %s: %s.", w->pool, unknown.data);
    add_said(w, one, "unknown", &unknown);
    add_said(w, one, "text", &text);
}

static bool has_fleet(const struct policy_table_of *of, size_t service)
{
    for (size_t i = 0; i < of->fleets_count; i++)
        if (of->survey->all->of_pool[of->fleets[i].pool] == (int32_t)service)
            return true;
    return false;
}

/* Those with a fleet first. Returns how many are left out. */
static int64_t add_services(struct work *w, struct gtm_json *list)
{
    const struct policy_table_of *of = w->of;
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
        gtm_json_add_time(one, "peak_at", of->study ? policy_study_turn(of->study, n, NULL, 0) : 0);
        sites += all->services[n].sites_count;
        w->pool = w->intent->pools[all->first_pool[n]].name;
        w->calm = policy_service_copy(&all->services[n]);
        w->failed |= !w->calm;
        if (w->calm)
            add_service(w, one, n);
        gtm_free(w->calm);
    }
    return left_out;
}

struct gtm_json *policy_promise(const struct policy_table_of *of,
                                const struct policy_receipts *receipts)
{
    struct work *w = gtm_calloc(1, sizeof(*w));
    if (!w)
        return NULL;
    const struct gtm_intent *intent = w->intent = of->survey->intent;
    struct gtm_json *root = gtm_json_object();
    w->of = of;
    w->receipts = receipts;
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
    for (size_t i = 0; receipts && i < receipts->count; i++)
        if (!pool || strcmp(receipts->all[i].pool, pool) == 0)
            gtm_json_append(list, policy_receipt_json(&receipts->all[i]));
    if (w->failed) {
        gtm_json_free(root);
        root = NULL;
    }
    gtm_free(w);
    return root;
}
