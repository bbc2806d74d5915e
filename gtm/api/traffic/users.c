/* SPDX-License-Identifier: Apache-2.0
 *
 * /traffic/users and /traffic/flows, and what a region has of users and load. See
 * deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"

#include <math.h>

#define ROWS_MAX           1000 /* of flows and of choices: the largest */
#define OVERVIEW_FLOWS_MAX 100

double gtm_api_rounded(double value)
{
    return round(value * 1e6) / 1e6;
}

/* Negative: not known. */
static void add_rounded(struct gtm_json *one, const char *key, double value)
{
    gtm_json_add_figure(one, key, value < 0 ? value : gtm_api_rounded(value));
}

/* --- regions --- */

static void mean_add(struct gtm_api_mean *mean, double used, double capacity)
{
    mean->sum += used;
    mean->count++;
    if (capacity <= 0)
        return;
    mean->weighted += used * capacity;
    mean->capacity += capacity;
    mean->with_capacity++;
}

/* By capacity where all of it is known, else each endpoint counts alike: as spillover has it. */
static double mean_of(const struct gtm_api_mean *mean)
{
    if (mean->count == 0)
        return -1;
    return mean->with_capacity == mean->count ? mean->weighted / mean->capacity
                                              : mean->sum / (double)mean->count;
}

void gtm_api_load_add(struct gtm_api_load *sum, const struct gtm_facts *facts, size_t p, size_t e,
                      uint64_t now_ms)
{
    const struct gtm_endpoint_load *load = &facts->loads[facts->base[p] + e];
    uint64_t said_ms = load->mono_ms[GTM_LOAD_REQUESTS_PER_S];
    if (!said_ms && !load->mono_ms[GTM_LOAD_LOAD])
        return;
    uint64_t stale_ms = gtm_state_stale_ms(facts->intent, p);
    double used = gtm_facts_utilisation(facts, p, e, now_ms, stale_ms);
    if (said_ms && said_ms + stale_ms >= now_ms) {
        sum->has_requests = true;
        sum->requests_per_s += load->value[GTM_LOAD_REQUESTS_PER_S];
    }
    if (used >= 0)
        mean_add(gtm_facts_endpoint_serves(facts, p, e) ? &sum->serving : &sum->others, used,
                 facts->intent->pools[p].endpoints[e].capacity_requests_per_s);
}

void gtm_api_region_users(struct gtm_json *one, const struct gtm_picture *picture, size_t region,
                          const struct gtm_api_load *load)
{
    bool known = picture && picture->known;
    add_rounded(one, "users", known ? picture->now[region] : -1);
    add_rounded(one, "users_before", known ? picture->before[region] : -1);
    struct gtm_json *figures = gtm_json_add_object(one, "load");
    add_rounded(figures, "requests_per_s", load->has_requests ? load->requests_per_s : -1);
    add_rounded(figures, "utilisation",
                mean_of(load->serving.count ? &load->serving : &load->others));
}

void gtm_api_region_measured(struct gtm_json *one, const struct gtm_measured *all, size_t region)
{
    static const struct gtm_measured none = {.missing = 1, .why = "this node cannot measure now"};
    const struct gtm_measured *m = all ? &all[region] : &none;
    if (!m->known && !m->missing) {
        gtm_json_add_null(one, "measured");
        return;
    }
    struct gtm_json *out = gtm_json_add_object(one, "measured");
    double rate = m->requests_per_s > 0 ? fmax(gtm_api_rounded(m->requests_per_s), 1e-6) : 0;
    gtm_json_add_figure(out, "requests_per_s", gtm_measured_is_complete(m) ? rate : -1);
    gtm_json_add_num(out, "at_least", rate);
    gtm_json_add_num(out, "in_progress", m->in_progress);
    gtm_json_add_figure(out, "age_seconds", m->known ? (double)m->age_ms / 1000 : -1);
    gtm_json_add_i64(out, "missing", m->missing);
    gtm_json_add_i64(out, "unmeasured", m->unmeasured);
    gtm_json_add_text(out, "why", m->why);
}

void gtm_api_regions_measured(struct gtm_json *list, const struct gtm_measured *all)
{
    size_t region = 0;
    for (struct gtm_json *one = gtm_json_first(list); one; one = gtm_json_next(one))
        gtm_api_region_measured(one, all, region++);
}

/* --- flows --- */

static struct gtm_json *flows_json(const struct gtm_picture *p, size_t most)
{
    struct gtm_json *items = gtm_json_array();
    for (size_t i = 0; p && i < p->flows.count && i < most; i++) {
        const struct gtm_sum *flow = &p->flows.items[i];
        struct gtm_json *one = gtm_json_append_object(items);
        gtm_json_add_str(one, "from", p->intent->regions[flow->from].name);
        gtm_json_add_str(one, "to", p->intent->regions[flow->to].name);
        add_rounded(one, "share", flow->value);
        gtm_json_add_str(one, "why", gtm_flow_why_words[flow->of]);
    }
    return items;
}

struct gtm_json *gtm_api_flows_json(const struct gtm_api_parts *d)
{
    return flows_json(gtm_users_now(d->users), OVERVIEW_FLOWS_MAX);
}

void gtm_api_get_flows(struct gtm_api_req *req)
{
    gtm_api_list(req, "FlowList", flows_json(gtm_users_now(gtm_api_parts(req)->users), ROWS_MAX));
}

/* --- users --- */

static void add_choices(struct gtm_json *list, const struct gtm_picture *p)
{
    for (size_t i = 0; i < p->choices.count && i < ROWS_MAX; i++) {
        const struct gtm_sum *choice = &p->choices.items[i];
        struct gtm_json *one = gtm_json_append_object(list);
        gtm_json_add_str(one, "first", p->intent->regions[choice->from].name);
        gtm_json_add_str(one, "second",
                         choice->to == GTM_NO_REGION ? NULL : p->intent->regions[choice->to].name);
        add_rounded(one, "share", choice->value);
    }
}

struct gtm_json *gtm_api_users_json(const struct gtm_api_parts *d, bool choices)
{
    const struct gtm_picture *p = gtm_users_now(d->users);
    if (!p)
        return NULL;
    struct gtm_json *item = gtm_json_object();
    add_rounded(item, "questions_per_s", p->questions_per_s);
    add_rounded(item, "window_seconds", round(p->window_s));
    gtm_json_add_i64(item, "nodes_counted", (int64_t)p->nodes_counted);
    gtm_json_add_i64(item, "nodes_total", (int64_t)p->nodes_total);
    add_rounded(item, "nowhere", p->known ? p->nowhere : -1);
    struct gtm_json *answered = gtm_json_add_object(item, "answered");
    if (p->questions > 0) /* not rounded: one that failed is not none */
        gtm_json_add_num(answered, "share",
                         (double)(p->questions - p->failed) / (double)p->questions);
    else
        gtm_json_add_null(answered, "share");
    gtm_json_add_i64(answered, "questions", (int64_t)p->questions);
    gtm_json_add_time(answered, "since", p->since_ms);
    if (choices)
        add_choices(gtm_json_add_array(item, "choices"), p);
    return item;
}

void gtm_api_get_users(struct gtm_api_req *req)
{
    struct gtm_json *item = gtm_api_users_json(gtm_api_parts(req), true);
    if (item)
        gtm_api_item(req, 200, "Users", item);
    else
        gtm_api_problem(
            req, 503, "unavailable",
            "users are not counted yet under the active configuration: ask again in a moment");
}
