/* SPDX-License-Identifier: Apache-2.0
 *
 * /trends/{trend}, and the samples behind it. They are the figures that other routes show for the
 * present moment. See deploy/openapi.yaml.
 */
#include "gtm/monitoring/trends/trends.h"
#include "gtm/api/handlers.h"
#include "gtm/api/objects.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define SERIES_FALLBACK 6
#define SERIES_MAX      16

static void sample_regions(const struct gtm_api_parts *d, struct gtm_trends *trends)
{
    const struct gtm_picture *picture = gtm_users_now(d->users);
    struct gtm_json *regions = gtm_api_regions(gtm_api_facts(d), picture);
    EACH_ITEM(one, regions) {
        const char *name = gtm_json_str(one, "name", NULL);
        const struct gtm_json *load = gtm_json_get(one, "load");
        if (!name)
            continue;
        if (picture)
            gtm_trends_note(trends, GTM_TREND_STEERED, name,
                            picture->questions_per_s * gtm_json_num(one, "users", 0));
        gtm_trends_note(trends, GTM_TREND_LOAD, name, gtm_json_num(load, "requests_per_s", -1));
        gtm_trends_note(trends, GTM_TREND_UTILISATION, name, gtm_json_num(load, "utilisation", -1));
    }
    gtm_json_free(regions);
}

/* The half minute before the present one counts too, so that no peak falls between two samples,
 * unless it belongs to the trend's previous step. */
static void sample_lags(const struct gtm_api_parts *d, struct gtm_trends *trends,
                        const struct gtm_group *group)
{
    uint64_t now_ms = gtm_mono_ms(d->clock);
    size_t before = GTM_LAGS_STEPS - (now_ms % GTM_TRENDS_STEP_MS < GTM_LAGS_STEP_MS ? 1 : 2);
    for (size_t m = 0; m < group->members_count; m++) {
        int64_t lag_ms[GTM_LAGS_STEPS];
        char name[2 * REPL_NAME_BYTES];
        gtm_lags_read(gtm_groups_lags(d->groups), group->name, group->members[m].name, now_ms,
                      lag_ms);
        snprintf(name, sizeof(name), "%.63s/%.63s", group->name, group->members[m].name);
        gtm_trends_note(trends, GTM_TREND_LAG, name,
                        fmax((double)lag_ms[GTM_LAGS_STEPS - 1], (double)lag_ms[before]) / 1000);
    }
}

void gtm_api_sample_trends(const struct gtm_api_parts *d, struct gtm_trends *trends)
{
    if (d->dns)
        gtm_trends_note(trends, GTM_TREND_QUERIES, d->now->node->name, d->queries_per_s);
    sample_regions(d, trends);
    for (size_t g = 0; d->groups && g < d->now->intent->groups_count; g++)
        sample_lags(d, trends, &d->now->intent->groups[g]);
}

void gtm_api_get_trend(struct gtm_api_req *req)
{
    struct gtm_trends *trends = GTM_MODULE(gtm_api_parts(req), trends);
    const char *word = gtm_api_path(req, "trend"), *prefix = gtm_api_query(req, "prefix");
    uint64_t limit = 0;
    int trend = 0;
    if (!gtm_api_query_u64(req, "limit", SERIES_FALLBACK, 1, SERIES_MAX, &limit))
        return;
    while (trend < GTM_TRENDS && strcmp(word, gtm_trend_words[trend]) != 0)
        trend++;
    if (trend == GTM_TRENDS)
        gtm_api_problem(
            req, 404, "notfound",
            "there is no trend '%.100s': choose queries, steered, load, utilisation or lag", word);
    else if (prefix && !prefix[0])
        gtm_api_bad_request(req, "prefix is empty: leave it out to get all series");
    else if (!trends)
        gtm_api_problem(req, 503, "busy", "gtmd is starting or stopping: try again in a moment");
    else
        gtm_api_item(req, 200, "Trend",
                     gtm_trends_json(trends, (enum gtm_trend)trend, prefix ? prefix : "", limit));
}
