/* SPDX-License-Identifier: Apache-2.0
 *
 * How requests were answered, and how fast: what the server says of itself to Prometheus. See
 * httpd.h.
 */
#include "gtm/api/httpd/httpd_int.h"
#include "gtm/base/assert.h"

#include <stdio.h>

/* Upper bounds of the buckets of durations, in seconds. */
static const double bounds_s[GTM_API_BUCKETS_COUNT] = {0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10};

void gtm_api__count(const struct gtm_api_req *req, int status)
{
    struct gtm_api_listener *listener = req->listener;
    size_t row = req->route ? (size_t)(req->route - listener->routes) : listener->routes_count;
    gtm_invariant(row <= listener->routes_count, "a request's route is of its listener's table");
    struct gtm_api_stats *stats = &listener->stats[row];
    uint64_t us = (gtm_mono_ns(gtm_clock_system()) - req->started_ns) / 1000;
    stats->count++;
    stats->sum_us += us;
    for (size_t i = 0; i < GTM_API_BUCKETS_COUNT; i++)
        stats->buckets[i] += (double)us / 1e6 <= bounds_s[i];
    for (size_t i = 0; i < GTM_API_CODES_MAX; i++) {
        if (stats->codes[i].code == status || stats->codes[i].code == 0) {
            stats->codes[i].code = status;
            stats->codes[i].count++;
            break;
        }
    }
}

static void metrics_of(const struct gtm_api_listener *listener, size_t row, struct gtm_metrics *m)
{
    const struct gtm_api_stats *stats = &listener->stats[row];
    const struct gtm_api_route *route =
        row < listener->routes_count ? &listener->routes[row] : NULL;
    for (size_t i = 0; i < GTM_API_CODES_MAX && stats->codes[i].code; i++) {
        char code[16];
        snprintf(code, sizeof(code), "%d", stats->codes[i].code);
        gtm_metrics_sample(m, (double)stats->codes[i].count, "route",
                           route                                  ? route->path
                           : listener == listener->api->listeners ? "none"
                                                                  : "none (metrics)",
                           "method", route ? gtm_api_method_word(route->method) : "other", "code",
                           code, NULL);
    }
}

static void durations_of(const struct gtm_api_listener *listener, size_t row, struct gtm_metrics *m)
{
    const struct gtm_api_stats *stats = &listener->stats[row];
    if (!stats->count)
        return;
    const struct gtm_api_route *route = &listener->routes[row];
    const char *method = gtm_api_method_word(route->method);
    for (size_t i = 0; i < GTM_API_BUCKETS_COUNT; i++) {
        char le[16];
        snprintf(le, sizeof(le), "%g", bounds_s[i]);
        gtm_metrics_sample_suffix(m, "_bucket", (double)stats->buckets[i], "route", route->path,
                                  "method", method, "le", le, NULL);
    }
    gtm_metrics_sample_suffix(m, "_bucket", (double)stats->count, "route", route->path, "method",
                              method, "le", "+Inf", NULL);
    gtm_metrics_sample_suffix(m, "_sum", (double)stats->sum_us / 1e6, "route", route->path,
                              "method", method, NULL);
    gtm_metrics_sample_suffix(m, "_count", (double)stats->count, "route", route->path, "method",
                              method, NULL);
}

static void streams_metrics(const struct gtm_api_streams *streams, struct gtm_metrics *m)
{
    static const char *const reasons[GTM_API_STREAM_ENDS] = {"left", "slow", "denied", "closed"};
    gtm_metrics_gauge(m, "gtm_api_streams", streams->open[false] + streams->open[true],
                      "Open event streams.");
    gtm_metrics_family(m, "gtm_api_streams_ended_total", "counter",
                       "Event streams whose reader left, was too slow, lost its right to read, or "
                       "that gtmd closed.");
    for (size_t i = 0; i < GTM_API_STREAM_ENDS; i++)
        gtm_metrics_sample(m, (double)streams->ended[i], "reason", reasons[i], NULL);
    gtm_metrics_counter(m, "gtm_api_streams_refused_total", (double)streams->refused,
                        "Event streams refused because too many were open.");
}

void gtm_api_metrics(const struct gtm_api *api, struct gtm_metrics *m)
{
    gtm_metrics_family(m, "gtm_api_requests_total", "counter", "API requests answered.");
    for (size_t l = 0; l < GTM_API_TLS; l++) /* which counts with the unix socket */
        for (size_t i = 0; api->listeners[l].stats && i <= api->listeners[l].routes_count; i++)
            metrics_of(&api->listeners[l], i, m);
    gtm_metrics_family(m, "gtm_api_request_duration_seconds", "histogram",
                       "Time from a request's arrival to its answer.");
    for (size_t l = 0; l < GTM_API_TLS; l++) /* which counts with the unix socket */
        for (size_t i = 0; api->listeners[l].stats && i < api->listeners[l].routes_count; i++)
            durations_of(&api->listeners[l], i, m);
    gtm_metrics_gauge(m, "gtm_api_connections", gtm_api__connections(api), "Open API connections.");
    streams_metrics(&api->streams, m);
    gtm_refusals_metrics(&api->refusals, m);
}
