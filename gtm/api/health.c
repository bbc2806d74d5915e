/* SPDX-License-Identifier: Apache-2.0
 *
 * /health: every check with its evidence, and probing now. See deploy/openapi.yaml.
 */
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"
#include "gtm/api/orders.h"
#include "gtm/base/assert.h"
#include "gtm/base/mem.h"

#include <arpa/inet.h>
#include <string.h>

struct health_job {
    struct gtm_api_health health;
    struct gtm_intent *intent;
    uint8_t *admin; /* [endpoint * 2 + family], counted from the first pool's first endpoint */
    struct gtm_states *states; /* a clone, while there are local verdicts */
    size_t endpoints;
    uint64_t revision;
    size_t first, end; /* pools */
    struct gtm_api_page page;
    struct gtm_api_items items;
};

static void health_fini(void *arg)
{
    struct health_job *job = arg;
    gtm_intent_unref(job->intent);
    gtm_states_free(job->states);
    gtm_free(job->admin);
    gtm_free(job);
}

static void add_load(struct gtm_json *one, const struct health_report *report)
{
    if (!report || !report->load.has) {
        gtm_json_add_null(one, "load");
    } else {
        struct gtm_json *load = gtm_json_add_object(one, "load");
        for (int i = 0; i < GTM_LOAD_COUNT; i++)
            if (report->load.has & 1u << i)
                gtm_json_add_num(load, gtm_load_words[i], report->load.value[i]);
    }
    gtm_json_add_str(one, "load_error",
                     report && report->load_error[0] ? report->load_error : NULL);
    gtm_json_add_time(one, "certificate_expires", report ? report->cert_expires_wall_ms : 0);
    gtm_json_add_i64(one, "shared", report ? report->shared : 0);
}

static void add_result(struct gtm_json *one, const struct health_report *report)
{
    gtm_json_add_str(one, "result", health_result_word(report ? report->last : HEALTH_RESULT_NONE));
    gtm_json_add_str(one, "evidence", report ? report->evidence : "");
    double latency_us = report ? (double)report->last_latency_us : 0;
    gtm_json_add_num_if(one, "latency_seconds", latency_us != 0, latency_us / 1e6);
    gtm_json_add_time(one, "checked", report ? report->last_wall_ms : 0);
    gtm_json_add_i64(one, "consecutive_passes", report ? report->passes : 0);
    gtm_json_add_i64(one, "consecutive_failures", report ? report->fails : 0);
    gtm_json_add_i64(one, "checks_total", report ? (int64_t)report->probes_total : 0);
    gtm_json_add_i64(one, "checks_failed_total", report ? (int64_t)report->probes_failed : 0);
    add_load(one, report);
}

struct check {
    size_t pool, endpoint;
    unsigned monitor;
    enum gtm_family family;
    enum gtm_admin admin;
};

static struct gtm_json *check_json(const struct gtm_intent *intent, const struct check *check,
                                   const struct health_report *report)
{
    const struct gtm_pool *pool = &intent->pools[check->pool];
    const struct gtm_endpoint *endpoint = &pool->endpoints[check->endpoint];
    const struct gtm_monitor *monitor = &intent->monitors[check->monitor];
    char text[INET6_ADDRSTRLEN];
    struct gtm_json *one = gtm_json_object();
    gtm_json_add_str(one, "pool", pool->name);
    gtm_json_add_str(one, "endpoint", endpoint->name);
    gtm_json_add_str(one, "region", intent->regions[endpoint->region].name);
    gtm_json_add_str(one, "monitor", monitor->name);
    gtm_json_add_str(one, "kind", gtm_monitor_kind_words[monitor->kind]);
    gtm_json_add_str(one, "family", gtm_family_word(check->family));
    gtm_json_add_str(one, "address",
                     gtm_endpoint_address(endpoint, check->family, text, sizeof(text)));
    gtm_json_add_i64(one, "port", monitor->port);
    gtm_json_add_bool(one, "active", gtm_monitor_active(monitor));
    gtm_json_add_str(one, "health", gtm_health_word(report ? report->health : GTM_HEALTH_UNKNOWN));
    gtm_json_add_str(one, "admin", gtm_admin_word(check->admin));
    gtm_json_add_time(one, "since", report ? report->since_wall_ms : 0);
    add_result(one, report);
    return one;
}

/* Each report is read when its turn comes: there is never a copy of all of them, and whoever checks
 * is not kept waiting. */
static void add_check(struct health_job *job, const struct check *check)
{
    char key[HEALTH_KEY_BYTES];
    struct health_report report;
    if (!gtm_api_items_want(&job->items))
        return;
    bool fits = gtm_target_key(job->intent, check->pool, check->endpoint, check->monitor,
                               check->family, key);
    struct health_engine *engine = job->health.hold(job->health.ctx);
    bool known = fits && engine && health_engine_report(engine, key, &report) == GTM_OK;
    job->health.let_go(job->health.ctx);
    struct gtm_json *one = check_json(job->intent, check, known ? &report : NULL);
    gtm_api_add_unreached(one, job->states, check->pool, check->endpoint, check->family);
    gtm_api_items_add(&job->items, one);
}

static void add_endpoint(struct health_job *job, struct check check, size_t at)
{
    const struct gtm_pool *pool = &job->intent->pools[check.pool];
    gtm_invariant(at < job->endpoints, "orders were copied for all endpoints that are shown");
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        check.family = f;
        check.admin = (enum gtm_admin)job->admin[at * 2 + f];
        for (size_t m = 0; m < pool->monitors_count; m++) {
            check.monitor = pool->monitors[m];
            if (gtm_endpoint_has(&pool->endpoints[check.endpoint], f))
                add_check(job, &check);
        }
    }
}

static char *health_build(void *arg)
{
    struct health_job *job = arg;
    size_t at = 0;
    gtm_api_items_begin(&job->items, "HealthList", job->revision, &job->page);
    for (size_t p = job->first; p < job->end; p++)
        for (size_t e = 0; e < job->intent->pools[p].endpoints_count; e++, at++)
            add_endpoint(job, (struct check){.pool = p, .endpoint = e}, at);
    return gtm_api_items_end(&job->items);
}

/* What operators ordered, and local verdicts, are all that the loop's thread has to copy. */
static bool copy_admin(struct health_job *job, const struct gtm_facts *facts)
{
    size_t at = 0;
    for (size_t p = job->first; p < job->end; p++)
        job->endpoints += facts->intent->pools[p].endpoints_count;
    job->admin = gtm_calloc(job->endpoints * 2 + 1, sizeof(*job->admin));
    for (size_t p = job->first; job->admin && p < job->end; p++)
        for (size_t e = 0; e < facts->intent->pools[p].endpoints_count; e++)
            for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++)
                job->admin[at++] = (uint8_t)gtm_states_effective(facts->states, p, e, f).admin;
    bool local = gtm_states_unreached_count(facts->states) > 0;
    job->states = local ? gtm_states_clone(facts->states) : NULL;
    return job->admin && (!local || job->states);
}

void gtm_api_get_health(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_facts *facts = gtm_api_facts(d);
    struct gtm_api_page page;
    int pool;
    if (!gtm_api_query_name(req, "pool", GTM_REF_POOL, &pool))
        return;
    size_t checks = 0, first = pool < 0 ? 0 : (size_t)pool;
    size_t end = pool < 0 ? facts->intent->pools_count : first + 1;
    for (size_t p = first; p < end; p++)
        checks += gtm_pool_checks(facts->intent, &facts->intent->pools[p]);
    bool big = checks > GTM_API_INLINE_ENDPOINTS;
    if (!gtm_api_page(req, &page) || (big && !gtm_api_large(req)))
        return;
    struct health_job *job = gtm_calloc(1, sizeof(*job));
    if (job)
        *job = (struct health_job){.health = d->health_elsewhere,
                                   .intent = gtm_intent_ref(facts->intent),
                                   .revision = gtm_publisher_revision(d->publisher),
                                   .first = first,
                                   .end = end,
                                   .page = page};
    if (job && copy_admin(job, facts)) {
        gtm_api_build(req, big, health_build, health_fini, job);
        return;
    }
    if (job)
        health_fini(job);
    gtm_api_problem(req, 500, "internal", "out of memory");
}

/* --- probing now --- */

/* False: 409 was answered. */
static bool checks_health(struct gtm_api_req *req)
{
    if (gtm_api_parts(req)->health)
        return true;
    return gtm_api_problem(req, 409, "state", "this node does not check health (roles)");
}

static int64_t check_endpoint(const struct gtm_api_parts *d, size_t p, size_t e)
{
    const struct gtm_pool *pool = &d->now->intent->pools[p];
    int64_t started = 0;
    for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
        for (size_t m = 0; gtm_endpoint_has(&pool->endpoints[e], f) && m < pool->monitors_count;
             m++) {
            char key[HEALTH_KEY_BYTES];
            if (gtm_target_key(d->now->intent, p, e, pool->monitors[m], f, key))
                started += !health_engine_check_now(d->health, key);
        }
    }
    return started;
}

void gtm_api_post_health_check(struct gtm_api_req *req)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    bool dry_run = false;
    if (!gtm_api_query_dry_run(req, &dry_run) || !gtm_api_if_match(req))
        return;
    struct gtm_json *body = gtm_api_body_object(req, "pool endpoint");
    if (!body || !gtm_api_has_type(req, body, "endpoint", GTM_JSON_STRING)) {
        gtm_json_free(body);
        return;
    }
    const char *pool_name = gtm_json_str(body, "pool", "");
    const char *name = gtm_json_str(body, "endpoint", NULL);
    int pool = gtm_api_find(req, GTM_REF_POOL, pool_name);
    int endpoint = name ? gtm_api_find_endpoint(req, pool, name) : -1;
    if (pool >= 0 && (!name || endpoint >= 0) && checks_health(req)) {
        int64_t started = 0;
        for (size_t e = 0; !dry_run && e < d->now->intent->pools[pool].endpoints_count; e++)
            if (endpoint < 0 || e == (size_t)endpoint)
                started += check_endpoint(d, (size_t)pool, e);
        struct gtm_json *item = gtm_json_object();
        gtm_json_add_str(item, "pool", pool_name);
        gtm_json_add_str(item, "endpoint", name);
        gtm_json_add_i64(item, "started", started);
        gtm_api_item(req, 202, "HealthCheck", item);
    }
    gtm_json_free(body);
}

/* --- heartbeats over the API --- */

/* What the body says of itself; false: it is wrong, and 400 was answered. */
static bool read_push(struct gtm_api_req *req, const struct gtm_json *body, bool *ret_well,
                      struct health_load *ret_load)
{
    const struct gtm_json *status = gtm_json_get(body, "status");
    const char *word = status ? gtm_json_as_str(status) : "up";
    *ret_well = word && strcmp(word, "up") == 0;
    if (!*ret_well && (!word || strcmp(word, "down") != 0))
        return gtm_api_bad_request(req, "status must be up or down");
    for (int i = 0; i < GTM_LOAD_COUNT; i++) {
        const struct gtm_json *value = gtm_json_get(body, gtm_load_words[i]);
        if (gtm_json_type(value) == GTM_JSON_NULL)
            continue;
        double number = gtm_json_as_num(value, -1);
        if (!(number >= 0 && number <= (i == GTM_LOAD_ERRORS ? 1 : 1e15)))
            return gtm_api_bad_request(req, "%s must be a number, %s", gtm_load_words[i],
                                       i == GTM_LOAD_ERRORS ? "from 0 to 1" : "0 or more");
        ret_load->has |= (uint8_t)(1u << i);
        ret_load->value[i] = number;
    }
    return true;
}

struct push_to {
    size_t pool, endpoint;
    const char *monitor; /* NULL = all of kind push */
    const char *text;
    const struct health_load *load;
    bool well, dry_run;
};

/* How many targets heard it; GTM_E… from the engine in *ret_rc. */
static int64_t push_all(const struct gtm_api_parts *d, const struct push_to *to, int *ret_rc)
{
    const struct gtm_pool *pool = &d->now->intent->pools[to->pool];
    int64_t told = 0;
    for (size_t m = 0; m < pool->monitors_count; m++) {
        const struct gtm_monitor *monitor = &d->now->intent->monitors[pool->monitors[m]];
        if (monitor->kind != GTM_MONITOR_PUSH ||
            (to->monitor && strcmp(to->monitor, monitor->name) != 0))
            continue;
        for (unsigned f = 0; f < GTM_FAMILY_COUNT; f++) {
            char key[HEALTH_KEY_BYTES];
            if (!gtm_endpoint_has(&pool->endpoints[to->endpoint], f) ||
                !gtm_target_key(d->now->intent, to->pool, to->endpoint, pool->monitors[m], f, key))
                continue;
            int rc = to->dry_run ? GTM_OK
                                 : health_engine_push(d->health, key, to->well, to->text,
                                                      to->load->has ? to->load : NULL);
            told += rc == GTM_OK;
            *ret_rc = rc ? rc : *ret_rc;
        }
    }
    return told;
}

static void push_and_answer(struct gtm_api_req *req, const struct push_to *to)
{
    const struct gtm_api_parts *d = gtm_api_parts(req);
    const struct gtm_pool *pool = &d->now->intent->pools[to->pool];
    int rc = GTM_OK;
    int64_t told = push_all(d, to, &rc);
    if (told == 0 && rc == GTM_OK) {
        gtm_api_problem(req, 409, "conflict", "pool '%s' has no monitor of kind push%s%.100s",
                        pool->name, to->monitor ? " named " : "", to->monitor ? to->monitor : "");
        return;
    }
    if (told == 0) {
        gtm_api_problem(req, 503, "busy", "this target is not checked yet: %s", gtm_err_text(rc));
        return;
    }
    struct gtm_json *item = gtm_json_object();
    gtm_json_add_str(item, "pool", pool->name);
    gtm_json_add_str(item, "endpoint", pool->endpoints[to->endpoint].name);
    gtm_json_add_str(item, "status", to->well ? "up" : "down");
    gtm_json_add_i64(item, "told", told);
    gtm_api_item(req, 200, "Heartbeat", item);
}

void gtm_api_post_health_push(struct gtm_api_req *req)
{
    struct health_load load = {0};
    struct push_to to = {.load = &load};
    if (!gtm_api_query_dry_run(req, &to.dry_run) || !gtm_api_if_match(req))
        return;
    struct gtm_json *body = gtm_api_body_object(
        req, "pool endpoint monitor status text load connections latency_ms requests_per_s errors");
    if (!body || !gtm_api_has_type(req, body, "monitor", GTM_JSON_STRING)) {
        gtm_json_free(body);
        return;
    }
    int pool = gtm_api_find(req, GTM_REF_POOL, gtm_json_str(body, "pool", ""));
    int endpoint = gtm_api_find_endpoint(req, pool, gtm_json_str(body, "endpoint", ""));
    to.monitor = gtm_json_str(body, "monitor", NULL);
    to.text = gtm_json_str(body, "text", NULL);
    if (endpoint >= 0 && checks_health(req) && read_push(req, body, &to.well, &load)) {
        to.pool = (size_t)pool;
        to.endpoint = (size_t)endpoint;
        push_and_answer(req, &to);
    }
    gtm_json_free(body);
}
