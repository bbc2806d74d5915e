/* SPDX-License-Identifier: Apache-2.0
 *
 * The last day of a few figures, for the graphs of the web UI: the highest sample of each series in
 * each five minutes. It is kept in memory only, and no decision uses it. Control thread.
 *
 * A series takes 1.2 KB, and is forgotten a day after its last sample. A sample is dropped when
 * memory runs out, or when its trend has GTM_TRENDS_SERIES_MAX other series; the Trend then says
 * `dropped` for a day. Time is monotonic.
 */
#ifndef GTM_MONITORING_TRENDS_TRENDS_H
#define GTM_MONITORING_TRENDS_TRENDS_H

#include "gtm/coord/module.h"

#define GTM_TRENDS_STEPS      288u
#define GTM_TRENDS_STEP_MS    300000u
#define GTM_TRENDS_SAMPLE_MS  5000u
#define GTM_TRENDS_SERIES_MAX 256u /* of one trend */

enum gtm_trend {
    GTM_TREND_QUERIES,     /* all DNS queries per second, of this node */
    GTM_TREND_STEERED,     /* queries per second of all nodes, by the region in the answer */
    GTM_TREND_LOAD,        /* requests per second, by region */
    GTM_TREND_UTILISATION, /* 1 is full, by region */
    GTM_TREND_LAG,         /* seconds, by "group/member" */
    GTM_TRENDS
};
extern const char *const gtm_trend_words[GTM_TRENDS];

struct gtm_trends;

struct gtm_trends_opts {
    /* Runs every GTM_TRENDS_SAMPLE_MS, and calls gtm_trends_note for each value that is known. */
    void (*sample)(void *ctx, struct gtm_trends *trends);
    void *ctx;
};

/* Returns NULL when memory runs out. */
struct gtm_trends *gtm_trends_new(const struct gtm_host *host, const struct gtm_trends_opts *opts);
extern const struct gtm_module gtm_trends_module;

/* A negative value is unknown, and is left out. */
void gtm_trends_note(struct gtm_trends *trends, enum gtm_trend trend, const char *name,
                     double value);

/* Returns a Trend of deploy/openapi.yaml, new. Of the series whose names begin with prefix, it has
 * those with the highest peaks, at most `most`. */
struct gtm_json *gtm_trends_json(struct gtm_trends *trends, enum gtm_trend trend,
                                 const char *prefix, size_t most);

#endif
