/* SPDX-License-Identifier: Apache-2.0
 *
 * The leader's planning of mixes. Every few seconds it sizes the accepted mix to the demand,
 * without a solver. Now and then one run asks gtm-solve twice: for the cheapest plan of all, and,
 * if the mix may change, for the best that can be reached from it.
 */
#include "gtm/base/log.h"
#include "gtm/base/mem.h"
#include "gtm/base/rand.h"
#include "gtm/base/solver.h"
#include "gtm/capacity/costs/costs_int.h"
#include "gtm/config/config.h"
#include "gtm/model/intent_later.h"
#include "gtm/model/tables/intent_waiting.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define CHECK_MS      2000
#define TURN_NS       20000000 /* of the control loop, in one second */
#define SOLVE_MS      3600000
#define DEMAND_CHANGE 0.10  /* of a site's demand: solve again, */
#define DEMAND_MS     60000 /* but no more often; also after a fault */
#define CHANGED_MS    4000  /* after a change of prices, rules or limits */
#define HASH_BYTES    17

/* One check of a fleet's mix. It becomes costs->run while the solver works for it. */
struct costs_run {
    struct gtm_costs *costs;
    struct costs_fleet *f;
    size_t fleet;
    struct gtm_child *child;
    bool second_pass, acting, has_kept, has_base, no_solver;
    struct policy_mix_moment moment;
    char hash[HASH_BYTES], why[POLICY_MIX_TEXT], fault[POLICY_MIX_TEXT];
    struct gtm_json *doc; /* the next one, as far as it is known */
    struct policy_mix mix;
    struct policy_mix_plan kept;    /* the accepted plan at today's demand */
    struct policy_mix_plan running; /* as the provider reports; all zero: unknown */
    struct policy_mix_answer answer;
};

static void run_free(struct costs_run *run)
{
    if (!run)
        return;
    gtm_child_cancel(run->child);
    gtm_json_free(run->doc);
    gtm_free(run);
}

void costs__cancel(struct gtm_costs *costs)
{
    if (costs->run)
        costs->run->f->tried_ms = 0;
    run_free(costs->run);
    costs->run = NULL;
}

/* ---- the document ---- */

/* Saves run->doc, completed by the other members of the stored document, and only over that one.
 * A node that has lost the lead saves nothing. */
static void save_mix(struct costs_run *run)
{
    char key[sizeof(COSTS_KEY_PREFIX) + GTM_NAME_MAX];
    EACH_ITEM(old, run->f->stored.json)
        if (gtm_json_key(old) && !gtm_json_get(run->doc, gtm_json_key(old)))
            gtm_json_add(run->doc, gtm_json_key(old), gtm_json_copy(old));
    snprintf(key, sizeof(key), COSTS_KEY_PREFIX "%s", run->f->prices->fleet->name);
    gtm_docs_write(&run->costs->docs,
                   &(struct gtm_doc_write){.key = key,
                                           .json = run->doc,
                                           .expect = run->f->stored.revision,
                                           .lead = &run->costs->host->lead},
                   NULL, NULL);
}

static bool has_mix(void *ctx, const struct gtm_store_entry *entry)
{
    const struct gtm_costs *costs = ctx;
    int fleet =
        gtm_intent_find(costs->table.intent, GTM_REF_FLEET, entry->key + strlen(COSTS_KEY_PREFIX));
    const struct policy_prices *prices = fleet >= 0 ? costs->table.fleets[fleet].prices : NULL;
    return prices && policy_prices_have_mix(prices);
}

/* Deletes the mixes of removed fleets. A fleet that comes back has its mix again, unchanged. The
 * mix's revision would not show that, so the delete also requires the same configuration. */
static void sweep_mixes(struct gtm_costs *costs)
{
    struct gtm_store_change same_intent;
    if (!gtm_intent_waiting(costs->host->now->intent, 0) &&
        gtm_intent_cur_guard(*costs->opts.sync, costs->host->store, &same_intent))
        gtm_docs_sweep(&costs->docs, &(struct gtm_docs_sweep){.prefix = COSTS_KEY_PREFIX,
                                                              .stays = has_mix,
                                                              .ctx = costs,
                                                              .lead = &costs->host->lead,
                                                              .only_if = &same_intent});
}

/* ---- the problem of this moment ---- */

/* What `types` says of the instances that run: their mean, or the smallest where they are unknown.
 */
static double configured_size(const struct gtm_fleet *fleet,
                              const struct gtm_fleet_reading *reading)
{
    double smallest = HUGE_VAL, units = 0, count = 0;
    for (size_t t = 0; t < fleet->types_count; t++) {
        smallest = fmin(smallest, fleet->types[t].units);
        for (size_t i = 0; i < reading->pools_count; i++) {
            if (reading->pools[i].count <= 0 ||
                strcmp(reading->pools[i].type, fleet->types[t].name) != 0)
                continue;
            units += (double)reading->pools[i].count * fleet->types[t].units;
            count += (double)reading->pools[i].count;
        }
    }
    return count > 0 ? units / count : smallest;
}

static void apply_reading(struct costs_run *run, size_t r, const struct gtm_fleet_reading *reading)
{
    struct policy_mix_site *site = &run->mix.sites[r];
    double warm = (double)reading->warm * reading->per_replica * run->mix.scale;
    if (reading->warm > 0 && warm > 0)
        site->warm = (int64_t)fmin(warm, (double)POLICY_MIX_DEMAND_MAX);
    if (!gtm_fleet_learns_types(run->f->prices->fleet))
        policy_mix_derate(site,
                          reading->measured_size / configured_size(run->f->prices->fleet, reading));
    site->most = reading->maximum >= 0 ? reading->maximum : POLICY_MIX_ANY;
    run->acting |= reading->mode != GTM_FLEET_DRY_RUN;
    run->moment.unsettled |= reading->orders_fail || reading->mode == GTM_FLEET_PAUSED;
    for (size_t i = 0; i < reading->pools_count; i++) {
        const struct gtm_act_pool *pool = &reading->pools[i];
        int64_t count = (int64_t)fmin(fmax((double)pool->count, 0), POLICY_MIX_COUNT_MAX);
        for (size_t t = 0; t < site->count; t++) {
            if (strcmp(site->offers[t].type, pool->type) != 0)
                continue;
            run->running.at[r].n[t][pool->spot] = (int32_t)count;
            if (pool->closed)
                site->offers[t].most[pool->spot] = count;
        }
    }
}

static double budget_of_others(const struct gtm_costs *costs, size_t fleet)
{
    double sum = 0;
    for (size_t i = 0; i < costs->table.intent->fleets_count; i++)
        sum += i != fleet ? fmax(costs->table.fleets[i].spent.plan, 0) : 0;
    return sum;
}

/* Builds run->mix. If it returns false, f->wait_reason says why. */
static bool make_problem(struct costs_run *run)
{
    struct costs_fleet *f = run->f;
    struct gtm_fleets *fleets = run->costs->opts.fleets;
    struct gtm_fleet_reading reading;
    struct gtm_error err = {0};
    double demand[POLICY_MIX_SITES_MAX] = {0}, per_vcpu[POLICY_MIX_SITES_MAX] = {0};
    for (size_t r = 0; r < f->prices->regions_count && r < POLICY_MIX_SITES_MAX; r++) {
        size_t region = f->prices->regions[r];
        if (!gtm_fleets_read(fleets, run->fleet, region, &reading) || !reading.serves ||
            reading.demand_kind != POLICY_DEMAND_MEASURED || reading.demand < 0) {
            snprintf(f->wait_reason, sizeof(f->wait_reason),
                     "%s does not serve, or its demand is not measured",
                     f->prices->intent->regions[region].name);
            return false;
        }
        demand[r] = reading.demand;
        per_vcpu[r] = reading.per_vcpu;
    }
    if (policy_mix_make(f->prices, demand, per_vcpu, budget_of_others(run->costs, run->fleet),
                        &run->mix, &err) != GTM_OK) {
        snprintf(f->wait_reason, sizeof(f->wait_reason), "%.399s", err.text);
        return false;
    }
    for (size_t r = 0; r < run->mix.count; r++)
        if (gtm_fleets_read(fleets, run->fleet, f->prices->regions[r], &reading))
            apply_reading(run, r, &reading);
    return true;
}

static uint64_t hash_add(uint64_t hash, int64_t value)
{
    return gtm_scatter64(hash ^ (uint64_t)value) + 1;
}

/* Hashes all of the problem that does not change with the demand. */
static void hash_constraints(struct costs_run *run)
{
    const struct policy_mix *m = &run->mix;
    const struct gtm_capacity_conf *conf = &run->f->prices->intent->capacity;
    const int64_t rules[] = {m->buffer,
                             m->hot_share,
                             m->survive,
                             m->spot_max,
                             m->pool_max,
                             m->churn_max,
                             conf->has_budget ? (int64_t)conf->budget_per_month : -1};
    uint64_t hash = (uint64_t)m->margin;
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        hash = hash_add(hash, rules[i]);
    for (const struct policy_mix_site *s = m->sites; s < m->sites + m->count; s++) {
        hash = hash_add(hash_add(hash_add(hash, s->most), s->quota[0]), s->quota[1]);
        for (const struct policy_offer *o = s->offers; o < s->offers + s->count; o++) {
            hash = hash_add(hash_add(hash_add(hash, o->units), o->owned), o->vcpu);
            for (int b = 0; b < POLICY_BUYS; b++)
                hash = hash_add(hash_add(hash, o->price[b]), o->most[b] >= 0);
        }
    }
    snprintf(run->hash, sizeof(run->hash), "%016" PRIx64, hash);
}

/* Sizes the accepted plan to the demand, into run->kept. Returns true if that differs from the
 * active plan. */
static bool resize_mix(struct costs_run *run)
{
    const struct gtm_json *doc = run->f->stored.json;
    struct policy_mix_plan accepted, was;
    if (gtm_json_type(gtm_json_get(doc, "accepted")) != GTM_JSON_OBJECT)
        return false;
    policy_mix_read_plan(&run->mix, gtm_json_get(doc, "accepted"), &accepted);
    bool whole = policy_mix_read_plan(&run->mix, gtm_json_get(doc, "in_force"), &was);
    run->kept = was;
    run->has_kept = true;
    run->moment.broken = !policy_mix_rescale(&run->mix, &accepted, &run->kept);
    if (run->moment.broken) /* cuts for a limit would lower the minimum */
        run->kept = was;
    return !run->moment.broken && (!whole || memcmp(&was, &run->kept, sizeof(was)) != 0);
}

/* ---- solving ---- */

static bool is_solve_due(const struct costs_run *run, uint64_t now_ms)
{
    const struct gtm_json *doc = run->f->stored.json;
    const struct gtm_json *was = gtm_json_first(gtm_json_get(doc, "demands"));
    uint64_t since_ms = run->f->tried_ms ? now_ms - run->f->tried_ms : SOLVE_MS;
    bool moved = gtm_json_str(doc, "fault", NULL) != NULL;
    for (size_t r = 0; r < run->mix.count; r++, was = gtm_json_next(was)) {
        double then = gtm_json_as_num(was, -1);
        moved |= fabs((double)run->mix.sites[r].demand - then) > DEMAND_CHANGE * then;
    }
    if (!gtm_json_is(doc, "print", run->hash))
        return since_ms >= CHANGED_MS;
    return since_ms >= (moved ? DEMAND_MS : SOLVE_MS);
}

/* Saves the document and frees the run. plan is the one to accept, or NULL. */
static void finish_run(struct costs_run *run, const struct policy_mix_plan *plan, bool replaces)
{
    struct gtm_json *demands = gtm_json_add_array(run->doc, "demands");
    for (size_t r = 0; r < run->mix.count; r++)
        gtm_json_append_i64(demands, run->mix.sites[r].demand);
    gtm_json_add_str(run->doc, "print", run->hash);
    gtm_json_add_time(run->doc, "at", run->moment.now_ms);
    gtm_json_add_str(run->doc, "why", run->why);
    gtm_json_add_text(run->doc, "fault", run->fault);
    gtm_json_add_bool(run->doc, "solver_missing", run->no_solver);
    if (plan)
        gtm_json_add(run->doc, "accepted", policy_mix_plan_json(&run->mix, plan));
    if (plan || run->has_kept)
        gtm_json_add(run->doc, "in_force",
                     policy_mix_plan_json(&run->mix, plan ? plan : &run->kept));
    if (replaces) {
        gtm_json_add_i64(run->doc, "changed_ms", run->moment.now_ms);
        gtm_log(GTM_LOG_INFO, "costs", "new mix", gtm_kv_str("fleet", run->f->prices->fleet->name),
                gtm_kv_str("why", run->why));
    }
    save_mix(run);
    run->costs->run = NULL;
    run_free(run);
}

/* A fleet that acts goes on from its mix. One in dry-run mode goes on from what runs, if that is
 * known. */
static void choose_base(struct costs_run *run)
{
    struct policy_mix_plan base = run->running;
    bool known = true;
    for (size_t r = 0; r < run->mix.count; r++) {
        struct policy_mix_sums sums;
        policy_mix_sum(&run->mix, r, &run->running.at[r], &sums);
        known &= sums.instances > 0 && sums.instances <= POLICY_MIX_COUNT_MAX;
    }
    run->has_base = run->acting && run->has_kept;
    if (run->has_base) {
        run->moment.changed_ms = gtm_json_i64(run->f->stored.json, "changed_ms", 0);
        base = run->kept;
    } else {
        run->has_base = known && policy_mix_rescale(&run->mix, &run->running, &base);
        run->has_kept &= !run->moment.broken;
        run->moment.broken = false;
    }
    if (!run->has_base)
        return;
    policy_mix_set_from(&run->mix, &base);
    if (policy_mix_check(&run->mix, &base, NULL) >> POLICY_MIX_BUDGET & 1)
        run->mix.budget = POLICY_MIX_ANY; /* what is cheaper is a step towards it */
}

static void accept_or_keep(struct costs_run *run)
{
    bool keeps = run->has_kept && (run->acting || !run->has_base);
    if (run->answer.found &&
        policy_mix_should_replace(&run->mix, &run->answer.plan, &run->moment, run->why)) {
        finish_run(run, &run->answer.plan, true);
        return;
    }
    if (!run->answer.found && policy_mix_may_change(&run->moment, run->why))
        snprintf(run->why, sizeof(run->why), "no plan%s meets all requirements",
                 run->second_pass ? " within churn_max" : "");
    finish_run(run, run->has_base && !keeps ? &run->mix.from : NULL, false);
}

/* Returns true if the solver is to run once more. Otherwise the run has been freed. */
static bool handle_answer(struct costs_run *run, const char *text, size_t len, const char *failure)
{
    char fault[POLICY_MIX_TEXT];
    bool by_solver = policy_mix_verify_answer(&run->mix, text, len, &run->answer, fault);
    if (!by_solver) {
        snprintf(run->fault, sizeof(run->fault), "%s", failure ? failure : fault);
        run->costs->failures += !run->no_solver;
    }
    if (!run->second_pass)
        policy_mix_report(run->f->prices, &run->mix, &run->answer, by_solver, run->doc);
    if (!by_solver && !run->no_solver && run->has_kept && !run->moment.broken) {
        snprintf(run->why, sizeof(run->why), "the last accepted plan stays");
        finish_run(run, NULL, false);
        return false;
    }
    if (!run->second_pass) {
        choose_base(run);
        run->second_pass =
            run->has_base && by_solver && policy_mix_may_change(&run->moment, run->why);
        if (run->second_pass)
            return true;
    }
    accept_or_keep(run);
    return false;
}

static void on_solver_done(void *arg, const struct gtm_child_result *result);

/* If it returns false, err says why. */
static bool start_solver(struct costs_run *run, struct gtm_error *err)
{
    char *problem = policy_mix_write(&run->mix);
    struct gtm_solver_ask ask = {problem, (unsigned)run->mix.cpu_ms, POLICY_MIX_BYTES_MAX,
                                 on_solver_done, run};
    int rc = gtm_solver_start(run->costs->host->loop, &ask, &run->child, err);
    gtm_free(problem);
    run->no_solver = rc == GTM_ENOTFOUND;
    run->costs->solves += rc == GTM_OK;
    return rc == GTM_OK;
}

static void solve(struct costs_run *run)
{
    struct gtm_error err = {0};
    if (!start_solver(run, &err))
        handle_answer(run, NULL, 0, err.text);
}

static bool may_continue(struct gtm_costs *costs)
{
    return costs->table.intent == costs->host->now->intent &&
           gtm_fleets_is_leader(costs->opts.fleets) &&
           !gtm_fleets_is_unsettled(costs->opts.fleets, costs->run->fleet);
}

static void on_solver_done(void *arg, const struct gtm_child_result *result)
{
    struct costs_run *run = arg;
    const char *failure = gtm_solver_failure(result);
    run->child = NULL;
    if (!may_continue(run->costs))
        costs__cancel(run->costs);
    else if (handle_answer(run, failure ? NULL : result->out, result->out_len, failure))
        solve(run);
}

/* ---- checking one fleet ---- */

static void check_mix(struct gtm_costs *costs, struct costs_fleet *f, size_t fleet, uint64_t now_ms)
{
    f->checked_ms = now_ms;
    f->wait_reason[0] = '\0';
    if (gtm_fleets_is_unsettled(costs->opts.fleets, fleet)) {
        snprintf(f->wait_reason, sizeof(f->wait_reason),
                 "an operation is running, a region is lost, or automation is paused");
        return;
    }
    struct costs_run *run = gtm_calloc(1, sizeof(*run));
    if (!run)
        return;
    run->costs = costs;
    run->f = f;
    run->fleet = fleet;
    run->doc = gtm_json_object();
    run->moment.now_ms = gtm_wall_ms(costs->host->common);
    if (!make_problem(run)) {
        run_free(run);
        return;
    }
    hash_constraints(run);
    bool resized = resize_mix(run);
    if (!costs->run && is_solve_due(run, now_ms)) {
        f->tried_ms = now_ms;
        costs->run = run;
        solve(run);
        return;
    }
    if (resized) {
        gtm_json_add(run->doc, "in_force", policy_mix_plan_json(&run->mix, &run->kept));
        save_mix(run);
    }
    run_free(run);
}

void costs__plan(struct gtm_costs *costs)
{
    uint64_t now_ms = gtm_mono_ms(costs->host->common), began_ns = gtm_thread_cpu_ns();
    size_t count = costs->table.intent->fleets_count;
    if (costs->run && !may_continue(costs))
        costs__cancel(costs);
    /* A node that has no configuration yet knows of no fleet, and must not forget them all. */
    if (count > 0)
        sweep_mixes(costs);
    for (size_t i = 0; i < count && gtm_thread_cpu_ns() - began_ns < TURN_NS; i++) {
        size_t fleet = costs->next++ % count;
        struct costs_fleet *f = costs__fleet(costs, fleet);
        if (f && policy_prices_have_mix(f->prices) && !f->catalog_error &&
            now_ms - f->checked_ms >= (f->stored.json ? CHECK_MS : 0) &&
            !(costs->run && costs->run->f == f))
            check_mix(costs, f, fleet, now_ms);
    }
}
