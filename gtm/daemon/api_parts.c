/* SPDX-License-Identifier: Apache-2.0
 *
 * What the API's handlers work with: see gtm/api/api.h.
 */
#include "gtm/cluster/joins/joins.h"
#include "gtm/cluster/people/people.h"
#include "gtm/daemon/daemon.h"

static void ready(void *ctx, struct gtm_ready *ret)
{
    gtmd_ready(ctx, ret);
}

static struct gtm_json *problems(void *ctx, enum gtm_api_problems whose,
                                 struct gtm_problem_counts *ret_counts)
{
    return gtm_problems(ctx, whose, ret_counts);
}

static struct gtm_problem_counts count_problems(void *ctx, enum gtm_api_problems whose)
{
    return gtm_count_problems(ctx, whose);
}

static void add_life(struct gtm_api_parts *parts, const struct gtmd *d)
{
    static const char *const phases[] = {"starting", "serving", "stopping", "handing over"};
    parts->phase = phases[d->phase];
    parts->serving = d->phase == GTMD_SERVING;
    parts->started_ms = d->started_ms;
    parts->started_mono_ms = d->started_mono_ms;
    parts->queries_per_s = gtmd_qps(d);
    parts->rate_limited_per_s = gtmd_limited_per_s(d);
}

static void renew(struct gtm_api_parts *parts)
{
    struct gtmd *d = parts->ctx;
    *parts = (struct gtm_api_parts){
        .clock = d->clock,
        .common = &d->common,
        .loop = d->loop,
        .now = &d->now,
        .node_path = d->node_path,
        .store = d->store,
        .modules = &d->modules,
        .auditor = d->auditor,
        .events = d->events,
        .lost = &d->lost,
        .state = d->state,
        .history = d->history,
        .operations = d->operations,
        .groups = d->groups,
        .publisher = d->publisher,
        .signer = d->signer,
        .keyring = d->keyring,
        .records = d->records,
        .users = d->users,
        .reload = d->reload,
        .secondary = d->secondary,
        .notifier = d->notifier,
        .dns = d->dns,
        .health = d->health,
        .push = d->push,
        .peers = d->peers,
        .told = &d->told,
        .cookie = d->cookie,
        .cluster = d->cluster,
        .intent_sync = d->intent_sync,
        .collector = d->collector,
        .chronicle = d->chronicle,
        .feed = d->feed,
        .health_elsewhere = {gtmd_hold_health, gtmd_let_health_go, d},
        .ready = ready,
        .problems = problems,
        .count_problems = count_problems,
        .credentials = gtm_outlook_credentials,
        .ctx = d,
        .renew = renew,
    };
    add_life(parts, d);
}

static uint64_t revision(void *ctx)
{
    const struct gtmd *d = ((const struct gtm_api_parts *)ctx)->ctx;
    return gtm_publisher_revision(d->publisher);
}

static bool lists_certificate(void *ctx, const X509 *cert)
{
    const struct gtmd *d = ((const struct gtm_api_parts *)ctx)->ctx;
    return gtm_people_lists(GTM_MODULE(&d->host, people), cert);
}

static int admits_person(void *ctx, const char *name, const X509 *cert, struct gtm_error *err)
{
    const struct gtmd *d = ((const struct gtm_api_parts *)ctx)->ctx;
    return gtm_people_admit(GTM_MODULE(&d->host, people), name, cert, err);
}

static int admits_node(void *ctx, const char *name, const STACK_OF(X509) * chain,
                       struct gtm_error *err)
{
    const struct gtmd *d = ((const struct gtm_api_parts *)ctx)->ctx;
    return gtm_joins_admit(GTM_MODULE(&d->host, joins), name, chain, err);
}

/* The other nodes might ignore what a refused node stores. Emergency drains and reloads store
 * nothing that they need, and viewers' routes are for logins and peers. */
static int admits_change(void *ctx, const struct gtm_api_route *route, struct gtm_error *err)
{
    const struct gtmd *d = ((const struct gtm_api_parts *)ctx)->ctx;
    if (!gtm_cluster_is_refused(d->cluster) || route->role == GTM_API_VIEWER ||
        strstr(route->path, "/emergency") || strstr(route->path, "/reload"))
        return GTM_OK;
    return gtm_error_set(err, GTM_EUNSUPPORTED,
                         "this node changes nothing, because its release is too far from another "
                         "node's: ask another node, or " GTM_LEVELS_STEP);
}

struct gtm_api *gtmd__new_api(struct gtmd *d)
{
    d->api_parts = (struct gtm_api_parts){.renew = renew, .ctx = d};
    return gtm_api_new(&(struct gtm_httpd_opts){
        .loop = d->loop,
        .clock = d->clock,
        .faults = d->faults,
        .node = &d->now.node,
        .routes = gtm_api_routes,
        .routes_count = gtm_api_routes_count,
        .metrics_routes = gtm_api_metrics_routes,
        .metrics_routes_count = gtm_api_metrics_routes_count,
        .files = gtm_api_ui_files,
        .files_count = gtm_api_ui_files_count,
        .session_path = GTM_API_SESSION_PATH,
        .login_path = GTM_API_LOGIN_PATH,
        .bearer = gtm_api_check_bearer,
        .lists = lists_certificate,
        .admits = admits_person,
        .admits_node = admits_node,
        .admits_change = admits_change,
        .revision = revision,
        .ctx = &d->api_parts,
    });
}

int gtmd__make_feed(struct gtmd *d)
{
    d->chronicle = gtm_api_chronicle_new(&d->api_parts);
    d->feed = gtm_api_feed_new(&d->api_parts, d->api);
    return d->chronicle && d->feed ? GTMD_OK : gtmd__say(GTMD_FAILED, "out of memory");
}
