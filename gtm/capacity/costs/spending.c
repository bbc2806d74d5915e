/* SPDX-License-Identifier: Apache-2.0
 *
 * The cost of what runs, compared with the plan, on every node: JSON, problems and metrics. See
 * costs.h.
 */
#include "gtm/capacity/costs/costs_int.h"

#include <math.h>
#include <stdio.h>

/* Unknown stays unknown. */
static double add_known(double a, double b)
{
    return a < 0 || b < 0 ? -1 : a + b;
}

static double monthly_cost(int64_t count, double price)
{
    return count < 0 || price < 0 ? -1 : (double)count * price * POLICY_MONTH_HOURS;
}

static double actual_cost(const struct costs_fleet *f, size_t region,
                          const struct gtm_fleet_reading *reading, double price)
{
    if (reading->pools_count == 0 || !policy_prices_have_mix(f->prices))
        return monthly_cost(reading->ready, price);
    double sum = policy_price_owned(f->prices, region);
    for (size_t i = 0; i < reading->pools_count; i++) {
        const struct gtm_act_pool *pool = &reading->pools[i];
        sum = add_known(sum, pool->count < 0
                                 ? -1
                                 : policy_price_pool(f->prices, region, pool->type,
                                                     pool->spot ? POLICY_SPOT : POLICY_STEADY,
                                                     pool->count));
    }
    return monthly_cost(1, sum);
}

double costs__running_price(const struct costs_fleet *f, size_t region,
                            const struct gtm_fleet_reading *reading)
{
    double count = 0;
    for (size_t i = 0; i < reading->pools_count; i++)
        count += (double)reading->pools[i].count;
    return count > 0 ? actual_cost(f, region, reading, -1) / POLICY_MONTH_HOURS / count : -1;
}

/* A minimum above the mix, for an event or a forecast, is part of the plan. So is what an
 * autoscaler wants above the minimum, but that is no part of the cheapest cost. */
static struct policy_spent region_spending(const struct costs_fleet *f, size_t region,
                                           const struct gtm_fleet_reading *reading, double price)
{
    const char *name = f->prices->intent->regions[region].name;
    const struct gtm_json *cheapest = costs__plan_region(f, "cheapest", name);
    int64_t mixed = costs__instances(costs__plan_region(f, "in_force", name));
    bool ordered = f->prices->fleet->has_mix && mixed > 0;
    int64_t minimum = reading->minimum > mixed || !ordered ? reading->minimum : mixed;
    bool more = minimum >= 0 && reading->autoscaler[0] && reading->wanted > minimum;
    struct policy_spent spent = {actual_cost(f, region, reading, price),
                                 monthly_cost(more ? reading->wanted : minimum, price),
                                 monthly_cost(minimum, price)};
    if (policy_prices_have_mix(f->prices))
        spent.cheapest = cheapest && mixed > 0 ? gtm_json_num(cheapest, "per_month", -1) *
                                                     (ordered ? (double)minimum / (double)mixed : 1)
                                               : -1;
    return spent;
}

static void add_money(struct gtm_json *object, const char *key, double value, double places)
{
    gtm_json_add_figure(object, key, value >= 0 ? round(value * places) / places : -1);
}

struct sum {
    struct policy_spent spent;
    bool acting;
    char unknown[200]; /* names the first figure that is unknown */
};

/* regions may be NULL. */
static void sum_fleet(struct gtm_costs *costs, const struct costs_fleet *f, size_t fleet,
                      struct gtm_json *regions, struct sum *sum)
{
    *sum = (struct sum){0};
    for (size_t r = 0; r < f->prices->regions_count; r++) {
        size_t region = f->prices->regions[r];
        const char *name = f->prices->intent->regions[region].name;
        struct gtm_fleet_reading reading;
        if (!gtm_fleets_read(costs->opts.fleets, fleet, region, &reading))
            continue;
        double price = gtm_costs_price(costs, fleet, region).replica;
        struct policy_spent at = region_spending(f, region, &reading, price);
        sum->spent = (struct policy_spent){add_known(sum->spent.actual, at.actual),
                                           add_known(sum->spent.plan, at.plan),
                                           add_known(sum->spent.cheapest, at.cheapest)};
        sum->acting |= reading.mode == GTM_FLEET_ACTING;
        if (!sum->unknown[0] && (at.actual < 0 || at.plan < 0))
            snprintf(sum->unknown, sizeof(sum->unknown), "%s: %s", name,
                     price < 0           ? "there is no price"
                     : reading.ready < 0 ? "no provider reports which instances run"
                     : at.actual < 0     ? "a running instance type is not in the catalogue"
                                         : "there is no minimum; see gtmctl fleet why FLEET");
        struct gtm_json *one = regions ? gtm_json_append_object(regions) : NULL;
        if (!one)
            continue;
        gtm_json_add_str(one, "region", name);
        add_money(one, "replica_per_hour", price, 1e6);
        add_money(one, "running", (double)reading.ready, 1);
        add_money(one, "actual_per_month", at.actual, 100);
        add_money(one, "plan_per_month", at.plan, 100);
    }
}

static bool is_current(const struct gtm_costs *costs)
{
    return costs && costs->table.intent && costs->table.intent == costs->host->now->intent;
}

void costs__update_spending(struct gtm_costs *costs, uint64_t step_ms)
{
    for (size_t i = 0; i < costs->table.intent->fleets_count; i++) {
        struct costs_fleet *f = costs__fleet(costs, i);
        struct sum sum;
        if (!f)
            continue;
        sum_fleet(costs, f, i, NULL, &sum);
        f->spent = sum.spent;
        f->acting = sum.acting;
        policy_spending_step(&f->spending, &f->spent, step_ms);
    }
}

/* ---- JSON ---- */

static void add_mix(struct gtm_json *item, const struct costs_fleet *f)
{
    static const char *const shown[] = {"at",       "why",        "fault",    "in_force",
                                        "cheapest", "impossible", "ways_out", "proposals"};
    struct gtm_json *mix = gtm_json_add_object(item, "mix");
    const char *waits = f->catalog_error    ? "its catalogue cannot be used"
                        : f->wait_reason[0] ? f->wait_reason
                        : !f->stored.json   ? "the leader has not planned yet"
                                            : NULL;
    gtm_json_add_str(mix, "waits", waits);
    gtm_json_add_time(mix, "changed_at", gtm_json_i64(f->stored.json, "changed_ms", 0));
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
        const struct gtm_json *member = gtm_json_get(f->stored.json, shown[i]);
        if (member)
            gtm_json_add(mix, shown[i], gtm_json_copy(member));
        else
            gtm_json_add_null(mix, shown[i]);
    }
}

struct gtm_json *gtm_costs_json(struct gtm_costs *costs, size_t fleet, bool with_mix)
{
    const struct gtm_fleet *conf = &costs->host->now->intent->fleets[fleet];
    const struct costs_fleet *f = is_current(costs) ? costs__fleet(costs, fleet) : NULL;
    struct gtm_json *item = gtm_json_object(), *regions = gtm_json_array();
    struct sum sum = {.spent = {-1, -1, -1}};
    if (f)
        sum_fleet(costs, f, fleet, regions, &sum);
    gtm_json_add_str(item, "fleet", conf->name);
    gtm_json_add_str(item, "currency", f ? f->prices->currency : NULL);
    gtm_json_add_str(item, "unit", conf->unit);
    add_money(item, "actual_per_month", sum.spent.actual, 100);
    add_money(item, "plan_per_month", sum.spent.plan, 100);
    add_money(item, "cheapest_per_month", sum.spent.cheapest, 100);
    add_money(item, "efficiency", policy_efficiency(&sum.spent), 1000);
    gtm_json_add_str(
        item, "unknown",
        !is_current(costs) ? "its prices are being read"
        : !f ? "it has no prices; give it `prices: {replica: 0.05}`, what one costs an hour"
        : f->catalog_error ? "its catalogue cannot be used; see gtmctl problems"
        : sum.unknown[0]   ? sum.unknown
                           : NULL);
    gtm_json_add(item, "regions", regions);
    if (with_mix && f && policy_prices_have_mix(f->prices))
        add_mix(item, f);
    else if (with_mix)
        gtm_json_add_null(item, "mix");
    return item;
}

/* ---- problems ---- */

static void report_mix(const struct costs_fleet *f, const char *subject,
                       struct gtm_problem_list *list)
{
    const char *fault = gtm_json_str(f->stored.json, "fault", NULL);
    const struct gtm_json *way = gtm_json_first(gtm_json_get(f->stored.json, "ways_out"));
    bool missing = gtm_json_bool(f->stored.json, "solver_missing", false);
    if (fault)
        gtm_problem_add(
            list,
            &(struct gtm_problem){
                missing ? GTM_PROBLEM_NOTE : GTM_PROBLEM_WARNING, "SolverFailed", subject,
                missing
                    ? "install the package gtm-solve on the controllers"
                    : "install gtm-solve in the same version as gtmd; gtmd retries every minute",
                0},
            "%s; %s", fault,
            missing ? "gtm plans with a greedy algorithm, which may cost more"
                    : "the last accepted plan stays");
    if (!f->stored.json ||
        gtm_json_type(gtm_json_get(f->stored.json, "cheapest")) == GTM_JSON_OBJECT)
        return;
    struct gtm_problem problem = {
        GTM_PROBLEM_WARNING, "MixImpossible", subject,
        "`gtmctl fleet mix` lists your options; gtm still maintains the minimum replicas", 0};
    if (way)
        gtm_problem_add(
            list, &problem,
            "no instance mix meets all requirements; one option, for %.0f %s a month: %s",
            gtm_json_num(way, "per_month", 0), f->prices->currency, gtm_json_str(way, "text", ""));
    else
        gtm_problem_add(list, &problem, "no instance mix was found that meets all requirements");
}

static void report_waste(const struct costs_fleet *f, const char *subject,
                         struct gtm_problem_list *list)
{
    const struct policy_spending *s = &f->spending;
    bool far = policy_spending_has(s, POLICY_FAR_ABOVE);
    if (f->spent.actual < 0)
        return;
    if (f->acting && f->spent.plan >= 0 && (far || policy_spending_has(s, POLICY_ABOVE)))
        gtm_problem_add(list,
                        &(struct gtm_problem){far ? GTM_PROBLEM_CRITICAL : GTM_PROBLEM_WARNING,
                                              "CostAbovePlan", subject,
                                              "`gtmctl fleet mix` shows the region; look for "
                                              "instances that were left running, or "
                                              "bought on demand in place of spot",
                                              list->now_ms - (int64_t)s->lasted_ms[POLICY_ABOVE]},
                        "the running instances cost %.0f %s a month, and the plan costs %.0f",
                        f->spent.actual, f->prices->currency, f->spent.plan);
    else if (f->spent.cheapest >= 0 && policy_spending_has(s, POLICY_INEFFICIENT))
        gtm_problem_add(
            list,
            &(struct gtm_problem){f->acting ? GTM_PROBLEM_WARNING : GTM_PROBLEM_NOTE,
                                  "CostInefficient", subject,
                                  "compare with `gtmctl fleet mix`; an autoscaler's own minimum or "
                                  "a low target may keep more replicas than your objectives need",
                                  list->now_ms - (int64_t)s->lasted_ms[POLICY_INEFFICIENT]},
            "the running instances cost %.0f %s a month; %.0f would meet the same objectives "
            "(efficiency %.0f %%)",
            f->spent.actual, f->prices->currency, f->spent.cheapest,
            100 * policy_efficiency(&f->spent));
}

void costs__problems(void *self, struct gtm_problem_list *list)
{
    struct gtm_costs *costs = self;
    const struct gtm_intent *intent = costs->table.intent;
    double mean = 0;
    for (size_t i = 0; intent && i < intent->fleets_count; i++) {
        const struct costs_fleet *f = &costs->table.fleets[i];
        char subject[GTM_NAME_MAX + 8];
        if (!f->prices)
            continue;
        snprintf(subject, sizeof(subject), "fleet/%s", intent->fleets[i].name);
        if (f->catalog_error)
            gtm_problem_add(
                list,
                &(struct gtm_problem){
                    GTM_PROBLEM_WARNING, "PricesUnusable", subject,
                    "create the file with `gtmctl fleet catalog import LIST`, and apply it; "
                    "meanwhile gtm maintains the minimum replicas, and the mix stays as it is",
                    0},
                "%s", f->catalog_error);
        else
            report_mix(f, subject, list);
        report_waste(f, subject, list);
        mean += f->spending.mean;
    }
    if (intent && intent->capacity.has_budget && mean > intent->capacity.budget_per_month)
        gtm_problem_add(
            list,
            &(struct gtm_problem){GTM_PROBLEM_WARNING, "BudgetExceeded", "capacity",
                                  "`gtmctl fleet mix` lists the scaling targets; gtm never lowers "
                                  "minimum replicas to save money",
                                  0},
            "at the rate of the last day the scaling targets cost %.0f a month; the budget is %.0f",
            mean, intent->capacity.budget_per_month);
}

/* ---- metrics ---- */

static double metric_of(const struct costs_fleet *f, size_t which)
{
    const double values[] = {f->spent.actual, f->spent.plan, f->spent.cheapest,
                             policy_efficiency(&f->spent),
                             gtm_json_num(gtm_json_get(f->stored.json, "cheapest"), "gap", -1)};
    return f->prices ? values[which] : -1;
}

void costs__metrics(void *self, struct gtm_metrics *m)
{
    struct gtm_costs *costs = self;
    static const char *const families[][2] = {
        {"gtm_fleet_cost_per_month", "Monthly cost of the instances that run now."},
        {"gtm_fleet_plan_cost_per_month", "Monthly cost of the plan."},
        {"gtm_fleet_cheapest_cost_per_month",
         "Monthly cost of the cheapest plan that meets the same objectives."},
        {"gtm_fleet_cost_efficiency",
         "Cost of the cheapest plan, divided by the cost of the instances that run now."},
        {"gtm_fleet_mix_gap", "How far the cheapest mix that was found is above the lower bound."}};
    const struct gtm_intent *intent = costs->table.intent;
    if (!intent || intent->fleets_count == 0)
        return;
    for (size_t k = 0; k < sizeof(families) / sizeof(families[0]); k++) {
        gtm_metrics_family(m, families[k][0], "gauge", families[k][1]);
        for (size_t i = 0; i < intent->fleets_count; i++)
            if (metric_of(&costs->table.fleets[i], k) >= 0)
                gtm_metrics_sample(m, metric_of(&costs->table.fleets[i], k), "fleet",
                                   intent->fleets[i].name, NULL);
    }
    gtm_metrics_family(m, "gtm_budget_per_month", "gauge", "capacity.budget_per_month.");
    if (intent->capacity.has_budget)
        gtm_metrics_sample(m, intent->capacity.budget_per_month, NULL);
    gtm_metrics_counter(m, "gtm_solver_runs_total", (double)costs->solves,
                        "Runs of gtm-solve on this node.");
    gtm_metrics_counter(m, "gtm_solver_failures_total", (double)costs->failures,
                        "Runs of gtm-solve that crashed, hung, or returned a wrong answer.");
}
