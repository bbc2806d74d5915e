/* SPDX-License-Identifier: Apache-2.0
 *
 * /capacity and below: the loss table, the simulation of a loss, and the recovery objectives
 * (loss_table.h and objectives.h in policies/capacity). They are computed from a survey, which is
 * immutable, so a large one is read on a helper thread.
 */
#include "gtm/capacity/capacity.h"
#include "gtm/api/handlers.h"
#include "gtm/base/mem.h"
#include "gtm/model/capacity.h"
#include "gtm/model/fleet.h"
#include "policies/capacity/objectives.h"

#include <stdio.h>

#define SMALL_SITES 8 /* up to this many sites are quicker without a thread */
#define LIMIT_MAX   1000

enum view { TABLE, SIMULATION, OBJECTIVES };

struct table_job {
    enum view view;
    struct policy_loss_results *results;
    struct policy_survey *survey; /* a reference */
    struct policy_table_input input;
    struct policy_table_fleet *fleets;
    struct policy_scenario scenario;
    uint64_t revision;
};

static void job_fini(void *arg)
{
    struct table_job *job = arg;
    policy_survey_unref(job->survey);
    gtm_free(job->fleets);
    gtm_free(job->results);
    gtm_free(job);
}

static char *job_build(void *arg)
{
    static const char *const kinds[] = {"Capacity", "CapacitySimulation", "CapacityPromise"};
    struct table_job *job = arg;
    bool table = job->view == TABLE;
    if (table && !job->survey->losses && policy_survey_evaluate(job->survey) != GTM_OK)
        return NULL;
    struct gtm_json *item = table ? policy_loss_table_json(&job->input)
                            : job->view == OBJECTIVES
                                ? policy_objectives_json(&job->input, job->results)
                                : policy_simulate_loss(&job->input, &job->scenario);
    if (!item)
        return NULL;
    return gtm_json_take(gtm_api_item_root(kinds[job->view], job->revision, item));
}

/* Returns a reference to a survey of the active configuration, or NULL. If the shared survey is of
 * an older one, this is a private copy, whose losses are not evaluated yet. */
static struct policy_survey *current_survey(const struct gtm_api_parts *d)
{
    struct gtm_capacity *capacity = GTM_MODULE(d, capacity);
    struct policy_survey *shared = capacity ? gtm_capacity_survey(capacity) : NULL;
    if (shared && shared->intent == d->now->intent)
        return policy_survey_ref(shared);
    const struct policy_survey *now = capacity ? gtm_capacity_now(capacity) : NULL;
    return now && now->intent == d->now->intent ? policy_survey_copy(now) : NULL;
}

static void copy_fleet(const struct gtm_api_parts *d, size_t f, uint16_t region,
                       const struct gtm_fleet_reading *read, struct policy_table_fleet *to)
{
    const struct gtm_fleet *fleet = &d->now->intent->fleets[f];
    struct gtm_price price = gtm_costs_price(GTM_MODULE(d, costs), f, region);
    *to = (struct policy_table_fleet){.pool = fleet->pool,
                                      .region = region,
                                      .name = fleet->name,
                                      .mode = gtm_fleet_mode_names[read->mode],
                                      .acts = read->mode == GTM_FLEET_ACTING,
                                      .ready = read->ready,
                                      .minimum = read->minimum,
                                      .needed = read->needed,
                                      .maximum = read->maximum,
                                      .price = price.replica,
                                      .transfer = price.transfer,
                                      .per_replica = read->per_replica,
                                      .warm = read->warm,
                                      .mixed = price.mixed,
                                      .mixable = price.mixable,
                                      .requests_fail = read->orders_fail};
    snprintf(to->maximum_name, sizeof(to->maximum_name), "%.*s", POLICY_TABLE_LABEL - 1,
             read->maximum_name);
    if (price.replica >= 0 || price.transfer >= 0)
        snprintf(to->currency, sizeof(to->currency), "%s", price.currency);
    for (int tier = POLICY_WARM; tier < POLICY_TIERS; tier++) {
        to->starts[tier] = read->starts[tier].count;
        to->start_ms[tier] = read->starts[tier].p90_ms;
    }
}

/* The fleets module belongs to this thread, so its figures are copied. May return GTM_ENOMEM. */
static int read_fleets(const struct gtm_api_parts *d, struct table_job *job)
{
    const struct policy_services *all = job->survey->all;
    size_t cap = 0;
    for (size_t f = 0; f < all->intent->fleets_count; f++) {
        const struct gtm_fleet *fleet = &all->intent->fleets[f];
        if (all->of_pool[fleet->pool] < 0)
            continue;
        const struct policy_service *s = &all->services[all->of_pool[fleet->pool]];
        for (size_t i = policy_first_site_from(s, fleet->pool, 0);
             i < s->sites_count && s->sites[i].pool == fleet->pool; i++) {
            struct gtm_fleet_reading read;
            void *list = job->fleets;
            if (!gtm_fleets_read(GTM_MODULE(d, fleets), f, s->sites[i].region, &read))
                continue;
            if (gtm_grow(&list, &cap, job->input.fleets_count + 1, sizeof(*job->fleets)) != GTM_OK)
                return GTM_ENOMEM;
            job->input.fleets = job->fleets = list;
            copy_fleet(d, f, s->sites[i].region, &read, &job->fleets[job->input.fleets_count++]);
        }
    }
    return GTM_OK;
}

/* Returns false after answering with an error. */
static bool read_query(struct gtm_api_req *req, bool simulate, struct table_job *job)
{
    const struct gtm_intent *intent = gtm_api_parts(req)->now->intent;
    const char *pool = gtm_api_query(req, "pool");
    struct gtm_error err = {0};
    uint64_t limit = 0;
    if (!gtm_api_query_u64(req, "limit", POLICY_TABLE_SERVICES, 1, LIMIT_MAX, &limit))
        return false;
    job->input.limit = (size_t)limit;
    job->input.pool = pool ? gtm_intent_pool(intent, pool) : -1;
    if (!gtm_intent_surveyed(intent))
        gtm_api_problem(
            req, 409, "conflict",
            "nothing watches the capacity yet: add the line `capacity: {survive: any_region}` to "
            "cluster.yaml. To look first: gtmctl capacity --file cluster.yaml");
    else if (pool && job->input.pool < 0)
        gtm_api_problem(req, 404, "notfound", "there is no pool '%.100s'", pool);
    else if (!simulate ||
             policy_scenario_parse(intent, gtm_api_query(req, "lose"), gtm_api_query(req, "from"),
                                   &job->scenario, &err) == GTM_OK)
        return true;
    else if (err.code == GTM_ENOTFOUND)
        gtm_api_problem(req, 404, "notfound", "%s", err.text);
    else
        gtm_api_bad_request(req, "%s", err.text);
    return false;
}

static void answer_view(struct gtm_api_req *req, enum view view)
{
    struct table_job asked = {.view = view};
    bool simulate = view == SIMULATION;
    if (!read_query(req, simulate, &asked) || !gtm_api_large(req))
        return;
    const struct gtm_api_parts *d = gtm_api_parts(req);
    asked.input.survey = asked.survey = current_survey(d);
    asked.revision = gtm_publisher_revision(d->publisher);
    bool ok = asked.survey && (simulate || read_fleets(d, &asked) == GTM_OK);
    if (ok && view == OBJECTIVES) {
        asked.results = gtm_receipts_read(GTM_MODULE(d, receipts));
        ok = asked.results != NULL;
    }
    struct table_job *job = ok ? gtm_memdup(&asked, sizeof(asked)) : NULL;
    if (job) {
        gtm_api_build(req, job->survey->all->sites_count > SMALL_SITES, job_build, job_fini, job);
        return;
    }
    policy_survey_unref(asked.survey);
    gtm_free(asked.fleets);
    gtm_free(asked.results);
    gtm_api_problem(req, 503, "busy",
                    "the capacity is not measured yet, or memory is short: ask again");
}

void gtm_api_get_capacity(struct gtm_api_req *req)
{
    answer_view(req, TABLE);
}

void gtm_api_get_capacity_simulate(struct gtm_api_req *req)
{
    answer_view(req, SIMULATION);
}

void gtm_api_get_objectives(struct gtm_api_req *req)
{
    answer_view(req, OBJECTIVES);
}
