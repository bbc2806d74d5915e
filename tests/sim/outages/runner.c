/* SPDX-License-Identifier: Apache-2.0
 *
 * One seed from its beginning to its end, and the comparison of the three routers.
 */
#include "tests/sim/outages/world.h"

#include "gtm/base/log.h"
#include "tests/sim/lib/runner.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CALM_MS  40000u /* before the first fault */
#define HARM_MAX 1.0    /* points that gtm may be worse than doing nothing */

struct world sim;
uint64_t *const sim_clock = &sim.now;

struct total {
    uint64_t runs, harmed;
    double failed[ROUTERS];
};
/* All runs, those with one fault of each shape, and then these. */
enum { SEVERAL = SHAPES, ALL_FIGURES, PROXY_FIGURES, NO_FIGURES, ROWS };
static struct total totals[ROWS];
static struct plan scenario;
static struct answers answers[ROUTERS];
static int judged;  /* ticks times regions */
static double away; /* a sum over those ticks of each region */
static int mutant;

/* Each plays the scenario of its name without the code for impaired regions, as 0.2 would. */
static const struct mutant_kind mutants[] = {
    {"errors", 1, 0, 1},           {"slow-with-checks", 1, 0, 1},    {"loss-at-75", 1, 0, 1},
    {"after-loss-at-72", 1, 0, 1}, {"after-shared-outage", 1, 0, 1}, {"users-cut", 1, 0, 1}};

void __real_gtm_state_weigh_impaired(struct gtm_state *state);
void __wrap_gtm_state_weigh_impaired(struct gtm_state *state)
{
    if (!mutant)
        __real_gtm_state_weigh_impaired(state);
}

void sim_say(const char *fmt, ...)
{
    va_list args;
    if (!sim.trace)
        return;
    va_start(args, fmt);
    printf("%7.2f  ", now_s());
    vprintf(fmt, args);
    putchar('\n');
    va_end(args);
}

static void log_line(void *ctx, const char *line)
{
}

static void trace_servers(void)
{
    printf("%7.2f  failing %5.1f (nothing %5.1f, ideal %5.1f); utilisation:", now_s(),
           service_failing(GTM), service_failing(NOTHING), service_failing(IDEAL));
    for (int s = 0; s < sim.servers; s++)
        printf(" %3.0f",
               100 * service_server(GTM, s)->requests / server_rate(service_server(GTM, s), s));
    printf("; at home:");
    for (int s = 0; s < sim.servers; s++)
        printf(" %3.0f", 100 * answers[GTM].to[region_of(s)][s]);
    putchar('\n');
}

static void on_tick(void *arg)
{
    for (int r = 0; r < cluster.count; r++)
        sim.conditions[r] = plan_condition(r);
    nodes_tick(&answers[GTM]);
    if (sim.now == ZERO_MS - CALM_MS)
        answers[NOTHING] = answers[IDEAL] = answers[GTM];
    if (sim.now % 1000 == 0)
        ideal_second(&answers[IDEAL]);
    for (int router = 0; router < ROUTERS; router++)
        service_tick((enum router)router, &answers[router]);
    for (int r = 0; scenario.regions && now_s() >= sim.plan.judged_from_s && r < sim.plan.regions;
         r++, judged++)
        away += 100 * (1 - answers[GTM].to[r][r]);
    if (sim.trace && sim.now % 5000 == 0)
        trace_servers();
    sim_after(&cluster.loop, (uint64_t)(1000 * TICK_S), on_tick, NULL);
}

static void count(struct total *total, bool harmed)
{
    total->runs++;
    total->harmed += harmed;
    for (int router = 0; router < ROUTERS; router++)
        total->failed[router] += service_failed((enum router)router);
}

/* The first of README.md's classes that fits. It is a circumstance, and no proof of the cause. */
static const char *circumstance(void)
{
    const struct plan *p = &sim.plan;
    bool hidden = false, cut = false, lying = false, flapping = false;
    for (const struct fault *f = p->faults; f->shape; f++) {
        hidden |= f->shape == USERS_CUT ||
                  ((f->shape == ERRORS || f->shape == SLOWNESS) && !f->checks_too);
        cut |= f->shape == PEERS_CUT || f->shape == PEERS_LOSSY;
        lying |= f->shape == CHECK_ERRORS;
        flapping |= f->shape == FLAPPING;
    }
    return service_failed(IDEAL) > service_failed(NOTHING) + HARM_MAX ? "ideal too"
           : !p->reports && p->checks_bypass                          ? "hidden overload"
           : hidden && (!p->reports || p->by_proxy)                   ? "hidden fault"
           : cut                                                      ? "cut off"
           : lying                                                    ? "wrong checks"
           : flapping                                                 ? "flapping"
                                                                      : "other";
}

static struct sim_failure judge(uint64_t seed)
{
    static char detail[1200];
    double failed = service_failed(GTM);
    bool harmed = failed > service_failed(NOTHING) + HARM_MAX;
    count(&totals[0], harmed);
    count(&totals[sim.plan.faults[1].shape ? SEVERAL : sim.plan.faults[0].shape], harmed);
    count(&totals[sim.plan.by_proxy  ? PROXY_FIGURES
                  : sim.plan.reports ? ALL_FIGURES
                                     : NO_FIGURES],
          harmed);
    snprintf(detail, sizeof(detail), "%.1f %% failed (nothing %.1f, ideal %.1f): %s", failed,
             service_failed(NOTHING), service_failed(IDEAL), plan_text());
    sim_say("%s", detail);
    if (sim.plan.most_away > 0 && away / judged > sim.plan.most_away)
        return (struct sim_failure){"users-moved", detail};
    if (scenario.regions)
        return (struct sim_failure){failed > sim.plan.most ? "out-of-range" : NULL, detail};
    if (harmed)
        printf("harm in seed %" PRIu64 " [%s]: %s\n", seed, circumstance(), detail);
    return (struct sim_failure){NULL, detail};
}

static struct sim_failure run(uint64_t seed, const struct mutant_kind *kind, bool trace)
{
    mutant = kind->mutant;
    for (size_t n = 0; mutant && strcmp(plan_scenario(n, &scenario), kind->name) != 0;)
        n++;
    away = judged = 0;
    sim = (struct world){.now = ZERO_MS - CALM_MS, .trace = trace, .plan = scenario};
    gtm_rand_seed(&sim.rand, seed);
    if (!scenario.regions)
        plan_draw(&sim.plan);
    sim.servers = sim.plan.regions * sim.plan.servers_per_region;
    sim.intent = plan_config();
    service_begin();
    ideal_begin();
    nodes_begin();
    on_tick(NULL);
    while (now_s() < sim.plan.end_s)
        if (!sim_ring())
            abort();
    struct sim_failure failure = judge(seed);
    sim.trace = false;
    nodes_end();
    gtm_intent_unref(sim.intent);
    return failure;
}

static double avoided(const struct total *t)
{
    return (t->failed[NOTHING] - t->failed[GTM]) / (t->failed[NOTHING] - t->failed[IDEAL]);
}

static bool report(uint64_t seeds)
{
    static const char *const later_rows[] = {"several", "all figures", "proxy figures",
                                             "no figures"};
    puts("                 runs  harmed     gtm nothing   ideal  avoided");
    for (int row = 0; row < ROWS; row++) {
        const struct total *t = &totals[row];
        double runs = (double)t->runs;
        if (!t->runs)
            continue;
        printf("%-15s%6" PRIu64 "%8" PRIu64 "%8.2f%8.2f%8.2f",
               row >= SEVERAL ? later_rows[row - SEVERAL]
               : row          ? shape_words[row]
                              : "all",
               t->runs, t->harmed, t->failed[GTM] / runs, t->failed[NOTHING] / runs,
               t->failed[IDEAL] / runs);
        if (t->failed[NOTHING] - t->failed[IDEAL] > 0.1 * runs)
            printf("%7.1f %%", 100 * avoided(t));
        putchar('\n');
    }
    return totals[0].harmed <= 1 + seeds / 75 && totals[ALL_FIGURES].harmed <= 1 + seeds / 300 &&
           (seeds < 1000 || (avoided(&totals[0]) >= 0.76 && avoided(&totals[ALL_FIGURES]) >= 0.93));
}

static const char *choose_scenario(size_t n)
{
    return plan_scenario(n, &scenario);
}

int main(int argc, char **argv)
{
    static const struct simulator simulator = {.seeds = 100,
                                               .run = run,
                                               SIM_MUTANTS_OF(mutants),
                                               .report = report,
                                               .scenario = choose_scenario};
    gtm_log_set_level(GTM_LOG_ERROR);
    gtm_log_set_sink(log_line, NULL);
    return sim_main(argc, argv, &simulator);
}
