/* SPDX-License-Identifier: Apache-2.0
 *
 * The rules of a mix, and when one replaces another. See mix.h.
 */
#include "policies/capacity/mix.h"
#include "gtm/base/num.h"

#include <math.h>
#include <stdio.h>

static_assert(POLICY_MIX_RULES <= 32 && POLICY_MIX_SITES_MAX <= 64,
              "a set has a bit for each rule or site");

#define CLAUSES_MAX  4
#define DERATE_STEPS 20

static int64_t share_up(int64_t units, int64_t share)
{
    return (units * share + POLICY_MIX_WHOLE - 1) / POLICY_MIX_WHOLE;
}

static int64_t price_by_million(int64_t units, int64_t price)
{
    return llround(fmin((double)units * (double)price / POLICY_MIX_MILLION, 1e16));
}

double policy_mix_per_month(int64_t money)
{
    return round((double)money / POLICY_MIX_MILLION * POLICY_MONTH_HOURS * 100) / 100;
}

double policy_mix_derate(struct policy_mix_site *site, double share)
{
    if (!(share > 0 && share < 1))
        return 1;
    share = fmax(floor(share * DERATE_STEPS + 0.1), 1) / DERATE_STEPS;
    for (size_t t = 0; t < site->count; t++)
        site->offers[t].units = gtm_max(llround((double)site->offers[t].units * share), 1);
    return share;
}

void policy_mix_sum(const struct policy_mix *mix, size_t site, const struct policy_mix_counts *c,
                    struct policy_mix_sums *ret)
{
    const struct policy_mix_site *s = &mix->sites[site];
    *ret = (struct policy_mix_sums){0};
    for (size_t t = 0; t < s->count; t++) {
        const struct policy_offer *o = &s->offers[t];
        int64_t steady = c->n[t][POLICY_STEADY], spot = c->n[t][POLICY_SPOT];
        ret->instances += steady + spot;
        ret->units += (steady + spot) * o->units;
        ret->spot += spot * o->units;
        ret->largest = gtm_max(ret->largest, steady + spot > 0 ? o->units : 0);
        ret->largest_pool = gtm_max(ret->largest_pool, spot * o->units);
        ret->bought += gtm_max(steady - o->owned, 0) * o->price[POLICY_STEADY];
        ret->bought += spot * o->price[POLICY_SPOT];
        for (int b = 0; b < POLICY_BUYS; b++) {
            ret->vcpu[b] += c->n[t][b] * o->vcpu;
            ret->stopped += gtm_max(mix->from.at[site].n[t][b] - c->n[t][b], 0) * o->units;
        }
    }
    ret->transfer = price_by_million(gtm_max(ret->units - s->demand, 0), s->room_price);
}

int64_t policy_mix_committed(const struct policy_mix_site *site)
{
    int64_t money = 0;
    for (size_t t = 0; t < site->count; t++)
        money += site->offers[t].owned * site->offers[t].owned_price;
    return money;
}

int64_t policy_mix_cost(const struct policy_mix *mix, const struct policy_mix_plan *plan)
{
    struct policy_mix_sums sums;
    int64_t money = 0;
    for (size_t r = 0; r < mix->count; r++) {
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        money += sums.bought + sums.transfer + policy_mix_committed(&mix->sites[r]);
    }
    return money;
}

int64_t policy_mix_site_score(const struct policy_mix *mix, const struct policy_mix_sums *sums)
{
    return sums->bought + sums->transfer + price_by_million(sums->stopped, mix->stop_price);
}

int64_t policy_mix_score(const struct policy_mix *mix, const struct policy_mix_plan *plan)
{
    struct policy_mix_sums sums;
    int64_t money = 0;
    for (size_t r = 0; r < mix->count; r++) {
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        money += policy_mix_site_score(mix, &sums);
    }
    return money;
}

/* ---- the rules ---- */

int64_t policy_mix_pool_limit(const struct policy_offer *offer, enum policy_buy buy)
{
    int64_t most = POLICY_MIX_COUNT_MAX;
    if (offer->price[buy] == 0)
        most = buy == POLICY_STEADY ? offer->owned : 0;
    return offer->most[buy] >= 0 && offer->most[buy] < most ? offer->most[buy] : most;
}

/* Warm units stand in for headroom, but never for its hot share. */
static int64_t hot_headroom(const struct policy_mix *mix, int64_t headroom, int64_t warm)
{
    return gtm_max(share_up(headroom, mix->hot_share), headroom - warm);
}

int64_t policy_mix_min_units(const struct policy_mix *mix, size_t site)
{
    const struct policy_mix_site *s = &mix->sites[site];
    return s->demand + hot_headroom(mix, share_up(s->demand, mix->buffer), s->warm);
}

/* What must stay free beside so many units in use. */
static int64_t margin_for(const struct policy_mix *mix, int64_t used)
{
    int64_t usable = POLICY_MIX_WHOLE - mix->margin;
    return (used * mix->margin + usable - 1) / usable;
}

int64_t policy_mix_max_headroom(const struct policy_mix *mix)
{
    int64_t all = 0, peak = 0;
    for (size_t r = 0; r < mix->count && mix->survive > 0; r++) {
        all += mix->sites[r].demand;
        peak = gtm_max(peak, mix->sites[r].demand);
    }
    return peak + margin_for(mix, all);
}

int64_t policy_mix_units_left(const struct policy_mix *mix, size_t lost)
{
    int64_t demand = 0, warm = 0;
    for (size_t r = 0; r < mix->count; r++) {
        demand += r != lost ? mix->sites[r].demand : 0;
        warm += r != lost ? mix->sites[r].warm : 0;
    }
    int64_t moved = share_up(mix->sites[lost].demand, mix->survive);
    return demand + hot_headroom(mix, moved + margin_for(mix, demand + moved), warm);
}

int64_t policy_mix_stop_limit(const struct policy_mix *mix, size_t site)
{
    struct policy_mix_sums from;
    policy_mix_sum(mix, site, &mix->from.at[site], &from);
    return gtm_max(from.units * mix->churn_max / POLICY_MIX_WHOLE, from.largest);
}

int64_t policy_mix_site_need(const struct policy_mix *mix, const int64_t *units, size_t site)
{
    int64_t others = 0, need = -1;
    for (size_t r = 0; r < mix->count; r++)
        others += r != site ? units[r] : 0;
    for (size_t lost = 0; mix->survive > 0 && lost < mix->count; lost++)
        if (lost != site)
            need = gtm_max(need, policy_mix_units_left(mix, lost) - (others - units[lost]));
    return need;
}

static bool exceeds(int64_t have, int64_t limit)
{
    return limit >= 0 && have > limit;
}

static unsigned rule_bit(enum policy_mix_rule rule, bool broken)
{
    return broken ? 1u << rule : 0;
}

unsigned policy_mix_check_site(const struct policy_mix *mix, size_t site,
                               const struct policy_mix_sums *sums)
{
    const struct policy_mix_site *s = &mix->sites[site];
    int64_t headroom = sums->units - s->demand;
    return rule_bit(POLICY_MIX_QUOTA, exceeds(sums->vcpu[POLICY_STEADY], s->quota[POLICY_STEADY])) |
           rule_bit(POLICY_MIX_SPOT_QUOTA,
                    exceeds(sums->vcpu[POLICY_SPOT], s->quota[POLICY_SPOT])) |
           rule_bit(POLICY_MIX_CEILING, exceeds(sums->instances, s->most)) |
           rule_bit(POLICY_MIX_CHURN,
                    sums->stopped > 0 && sums->stopped > policy_mix_stop_limit(mix, site)) |
           rule_bit(POLICY_MIX_SPOT_SHARE,
                    sums->spot * POLICY_MIX_WHOLE > sums->units * mix->spot_max) |
           rule_bit(POLICY_MIX_POOL_SHARE,
                    sums->largest_pool * POLICY_MIX_WHOLE > sums->units * mix->pool_max) |
           rule_bit(POLICY_MIX_BUFFER, sums->units < policy_mix_min_units(mix, site)) |
           rule_bit(POLICY_MIX_POOL_LOSS, sums->largest_pool > 0 && headroom < sums->largest_pool) |
           rule_bit(POLICY_MIX_SPARE, sums->instances == 0 || headroom < 2 * sums->largest) |
           rule_bit(POLICY_MIX_FORM, sums->instances > POLICY_MIX_COUNT_MAX);
}

struct findings {
    const struct policy_mix *mix;
    struct gtm_buf *text;
    unsigned broken, clauses;
};

/* Notes a breach; true if a clause is to follow. */
static bool note_breach(struct findings *v, enum policy_mix_rule rule, const char *region)
{
    v->broken |= 1u << rule;
    if (!v->text || ++v->clauses > CLAUSES_MAX)
        return false;
    gtm_buf_addf(v->text, "%s%s%s", v->clauses > 1 ? "; " : "", region, region[0] ? ": " : "");
    return true;
}

static double percent(int64_t part, int64_t whole)
{
    return whole > 0 ? 100.0 * (double)part / (double)whole : 0;
}

static void describe_breach(struct findings *v, size_t site, enum policy_mix_rule rule,
                            const struct policy_mix_sums *sums)
{
    const struct policy_mix *mix = v->mix;
    const struct policy_mix_site *s = &mix->sites[site];
    int buy = rule == POLICY_MIX_SPOT_QUOTA;
    struct gtm_buf *w = v->text;
    if (rule == POLICY_MIX_QUOTA || rule == POLICY_MIX_SPOT_QUOTA)
        gtm_buf_addf(w, "a quota of %.0f %s vCPUs instead of %.0f",
                     ceil((double)sums->vcpu[buy] / 1000), buy ? "spot" : "on-demand",
                     (double)s->quota[buy] / 1000);
    else if (rule == POLICY_MIX_CEILING)
        gtm_buf_addf(w, "a maximum of %lld instances instead of %lld", (long long)sums->instances,
                     (long long)s->most);
    else if (rule == POLICY_MIX_CHURN)
        gtm_buf_addf(w, "more replaced at once than churn_max (%g%%)", (double)mix->churn_max / 10);
    else if (rule == POLICY_MIX_SPOT_SHARE)
        gtm_buf_addf(w, "%.0f%% on spot instead of %g%%", ceil(percent(sums->spot, sums->units)),
                     (double)mix->spot_max / 10);
    else if (rule == POLICY_MIX_POOL_SHARE)
        gtm_buf_addf(w, "%.0f%% in one spot pool instead of %g%%",
                     ceil(percent(sums->largest_pool, sums->units)), (double)mix->pool_max / 10);
    else if (rule == POLICY_MIX_BUFFER)
        gtm_buf_addf(w, "a running buffer of %.0f%% instead of %.0f%%",
                     floor(percent(sums->units - s->demand, s->demand)),
                     percent(policy_mix_min_units(mix, site) - s->demand, s->demand));
    else
        gtm_buf_adds(w, rule == POLICY_MIX_POOL_LOSS ? "no headroom for the loss of a spot pool"
                        : rule == POLICY_MIX_SPARE   ? "no two instances to spare"
                                                     : "more instances than can be");
}

/* False: the counts cannot be summed. */
static bool check_pools(struct findings *v, size_t site, const struct policy_mix_counts *c)
{
    const struct policy_mix_site *s = &v->mix->sites[site];
    int64_t instances = 0;
    for (size_t i = 0; i < (size_t)POLICY_MIX_OFFERS_MAX * POLICY_BUYS; i++) {
        size_t t = i / POLICY_BUYS;
        enum policy_buy buy = i % POLICY_BUYS;
        int64_t n = c->n[t][buy];
        instances += n;
        if (n < 0 || instances > POLICY_MIX_COUNT_MAX || (n > 0 && t >= s->count)) {
            if (note_breach(v, POLICY_MIX_FORM, s->region))
                gtm_buf_adds(v->text, "counts that cannot be");
            return false;
        }
        if (n > 0 && n > policy_mix_pool_limit(&s->offers[t], buy) &&
            note_breach(v, s->offers[t].price[buy] ? POLICY_MIX_CLOSED : POLICY_MIX_FORM,
                        s->region))
            gtm_buf_addf(v->text, "%lld of %s %s, which %s", (long long)n, s->offers[t].type,
                         buy == POLICY_SPOT ? "on spot" : "on demand",
                         s->offers[t].price[buy] ? "has none to give now" : "has no price");
    }
    return true;
}

static void check_losses(struct findings *v, const int64_t *units)
{
    const struct policy_mix *mix = v->mix;
    int64_t all = 0, worst = 0;
    size_t at = 0;
    for (size_t r = 0; r < mix->count; r++)
        all += units[r];
    for (size_t lost = 0; mix->survive > 0 && lost < mix->count; lost++) {
        int64_t missing = policy_mix_units_left(mix, lost) - (all - units[lost]);
        at = missing > worst ? lost : at;
        worst = gtm_max(worst, missing);
    }
    if (worst > 0 && note_breach(v, POLICY_MIX_SURVIVE, ""))
        gtm_buf_addf(v->text, "no headroom for %.0f%% of the users of %s when it is lost",
                     fmin(ceil(percent(worst, mix->sites[at].demand)), 100), mix->sites[at].region);
}

unsigned policy_mix_check(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                          struct gtm_buf *text)
{
    struct findings v = {.mix = mix, .text = text};
    int64_t units[POLICY_MIX_SITES_MAX] = {0};
    for (size_t r = 0; r < mix->count; r++) {
        struct policy_mix_sums sums;
        if (!check_pools(&v, r, &plan->at[r]))
            return v.broken;
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        units[r] = sums.units;
        unsigned broken = policy_mix_check_site(mix, r, &sums);
        for (enum policy_mix_rule rule = 0; rule < POLICY_MIX_RULES; rule++)
            if (broken >> rule & 1 && note_breach(&v, rule, mix->sites[r].region))
                describe_breach(&v, r, rule, &sums);
    }
    check_losses(&v, units);
    int64_t cost = policy_mix_cost(mix, plan);
    if (exceeds(cost, mix->budget) && note_breach(&v, POLICY_MIX_BUDGET, ""))
        gtm_buf_addf(text, "%.0f a month more than the budget leaves for this scaling target",
                     ceil(policy_mix_per_month(cost - mix->budget)));
    if (v.clauses > CLAUSES_MAX)
        gtm_buf_addf(text, "; and %u more", v.clauses - CLAUSES_MAX);
    return v.broken;
}

/* ---- replacing a plan ---- */

bool policy_mix_may_change(const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT])
{
    int64_t since_ms = moment->now_ms - moment->changed_ms;
    /* A change far in the future was made under a wrong clock, and must not hold for ever. */
    bool recent =
        moment->changed_ms && since_ms > -POLICY_MIX_EVERY_MS && since_ms < POLICY_MIX_EVERY_MS;
    if (moment->unsettled)
        snprintf(why, POLICY_MIX_TEXT,
                 "nothing is replaced while an operation runs, a region is lost, provider requests "
                 "fail or scaling is paused");
    else if (recent && !moment->broken)
        snprintf(why, POLICY_MIX_TEXT, "the mix changes at most once a day");
    else
        return true;
    return false;
}

static void sum_plan(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                     struct policy_mix_sums *ret)
{
    *ret = (struct policy_mix_sums){0};
    for (size_t r = 0; r < mix->count; r++) {
        struct policy_mix_sums sums;
        policy_mix_sum(mix, r, &plan->at[r], &sums);
        ret->units += sums.units;
        ret->stopped += sums.stopped;
        ret->bought += sums.bought + sums.transfer;
    }
}

void policy_mix_set_from(struct policy_mix *mix, const struct policy_mix_plan *plan)
{
    struct policy_mix_sums from;
    sum_plan(mix, plan, &from);
    mix->from = *plan;
    double price = POLICY_MIX_SAVING_MIN * POLICY_MIX_MILLION * (double)from.bought;
    mix->stop_price = from.units > 0 ? (int64_t)fmin(ceil(price / (double)from.units), 1e15) : 0;
}

static bool saves_enough(const struct policy_mix_sums *from, int64_t saved, int64_t stopped)
{
    return saved > 0 && (double)saved * (double)from->units >=
                            POLICY_MIX_SAVING_MIN * (double)stopped * (double)from->bought;
}

bool policy_mix_should_replace(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                               const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT])
{
    struct policy_mix_sums from, to;
    if (!policy_mix_may_change(moment, why))
        return false;
    if (policy_mix_check(mix, plan, NULL) != 0) {
        snprintf(why, POLICY_MIX_TEXT, "no plan within reach meets all requirements");
        return false;
    }
    sum_plan(mix, &mix->from, &from);
    sum_plan(mix, plan, &to);
    int64_t saved = from.bought - to.bought;
    bool worth = saves_enough(&from, saved, to.stopped);
    if (moment->broken)
        snprintf(why, POLICY_MIX_TEXT, "the previous mix no longer met all requirements");
    else if (from.units == 0)
        snprintf(why, POLICY_MIX_TEXT, "the best plan found; nothing had to be replaced");
    else if (saved <= 0)
        snprintf(why, POLICY_MIX_TEXT, "no change saves enough for what it would replace");
    else
        snprintf(why, POLICY_MIX_TEXT, "%s %.1f%% of the cost by replacing %.1f%% of what runs",
                 worth ? "the last change saved" : "not worth it: a change would save",
                 percent(saved, from.bought), percent(to.stopped, from.units));
    return moment->broken || from.units == 0 || worth;
}

int64_t policy_mix_swap_saving(struct policy_mix *mix, const struct policy_mix_plan *plan,
                               size_t site, size_t offer, const struct policy_offer *other)
{
    struct policy_offer *place = &mix->sites[site].offers[offer], old = *place;
    struct policy_mix_counts shape = plan->at[site], counts;
    struct policy_mix_sums from, to;
    int64_t units[POLICY_MIX_SITES_MAX], stopped = 0;
    for (size_t r = 0; r < mix->count; r++) {
        policy_mix_sum(mix, r, &plan->at[r], &from);
        units[r] = from.units;
    }
    policy_mix_sum(mix, site, &shape, &from);
    for (int b = 0; b < POLICY_BUYS; b++) {
        int64_t pool = shape.n[offer][b] * old.units;
        int64_t n = (pool + other->units - 1) / other->units;
        shape.n[offer][b] = (int32_t)(n < POLICY_MIX_COUNT_MAX ? n : POLICY_MIX_COUNT_MAX);
        stopped += pool;
    }
    if (stopped == 0 || old.owned > 0)
        return 0;
    *place = *other;
    bool fits = policy_mix_fill(mix, site, policy_mix_site_need(mix, units, site), &shape, &counts);
    policy_mix_sum(mix, site, &counts, &to);
    *place = old;
    int64_t saved = from.bought - to.bought;
    return fits && counts.n[offer][0] + counts.n[offer][1] > 0 &&
                   saves_enough(&from, saved, stopped)
               ? saved
               : 0;
}
