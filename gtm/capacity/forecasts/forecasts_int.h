/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the forecasts module (forecasts.h) share, on the control thread. A series is
 * the demand of one pool in one region. Its history has one value for each slot of POLICY_SLOT_S,
 * and slots and days are counted from 1970. A `survey` argument is the result of forecasts__sync,
 * and must not be NULL. Times are monotonic, unless they say Unix time.
 */
#ifndef GTM_CAPACITY_FORECASTS_FORECASTS_INT_H
#define GTM_CAPACITY_FORECASTS_FORECASTS_INT_H

#include "gtm/base/map.h"
#include "gtm/capacity/forecasts/forecasts.h"
#include "gtm/coord/docs.h"
#include "gtm/model/fleet.h"
#include "policies/capacity/forecast_item.h"

/* Histories are large, so their keys sort before "c", where the nodes' copies of etcd begin. */
#define FORECASTS_PREFIX    "ahead/"
#define FORECASTS_KEY_BYTES (sizeof(FORECASTS_PREFIX) + (size_t)2 * GTM_NAME_MAX + 1)
#define FORECASTS_DAY_SLOTS (86400 / POLICY_SLOT_S)

/* The history of a series, and what was derived from it. It is allocated with the first value. */
struct forecasts__past {
    struct policy_history history;
    struct policy_forecast *forecast;
    const struct policy_outlook *outlook; /* borrowed from `forecast`; NULL until its first run */
    struct policy_growth growth;
    size_t known_slots;  /* that have a value */
    int64_t counted_end; /* history.end when the last two were computed */
    bool in_replicas;    /* the unit is replicas or endpoints, not requests */
    int64_t since_ms;    /* Unix time from which there was a forecast to look at; 0 = never */
    bool relearn;        /* the forecast must be learned again from the history */
    bool unsaved;
};

/* A series. It outlives configurations, each of which renews its indexes. */
struct forecasts__series {
    char key[FORECASTS_KEY_BYTES];
    size_t service, site; /* indexes into survey->all->services and survey->all->sites */
    unsigned pool, region;
    int fleet;  /* -1: none */
    bool alone; /* its service has no other site */
    struct policy_forecast_conf conf;
    int east_s; /* the offset from UTC by its longitude, for when no time zone is named */
    struct forecasts__past *past; /* or NULL */
    bool loaded;                  /* etcd has been read for it, since this node leads */
    bool later;                   /* a later version has stored its history, which is left alone */
    bool backfilled;              /* its signal's past has been fetched */

    int64_t slot;    /* that is being added up */
    double sum, now; /* of its samples; the latest, negative if unknown */
    unsigned samples;
    bool in_replicas; /* the unit of these samples */

    /* The days until a loss no longer fits, or POLICY_DAYS_UNKNOWN; the region of that loss. */
    int survive_days, survive_lost;
};

/* A series' entries in the present survey. */
struct forecasts__site {
    const struct policy_service *service;
    const struct policy_site *site;
    const struct policy_figures *figures;
};

/* The link from a job on a helper thread to the module, which the job may outlive. */
struct forecasts__job {
    struct gtm_forecasts *forecasts; /* NULL: the module has stopped */
};

/* The state of persist.c, which reads and writes the histories in etcd. */
struct forecasts__persist {
    struct gtm_docs docs;
    bool reading, reread, reading_fails;
    char from[GTM_STORE_KEY_MAX + 2]; /* the key at which the next page begins */
    uint64_t due_ms, save_ms;         /* the next read; the next save */
    /* The fencing token while this node leads, else 0; the last announcement's revision. */
    int64_t fence, announced;
    uint64_t failing_ms; /* since when etcd fails, + 1; 0 = it does not */
    char error[160];
};

/* The state of backfill.c, which fetches the past of one signal, day by day. */
struct forecasts__backfill {
    bool asking; /* a query is under way */
    size_t signal;
    int64_t day;                 /* that is being fetched; 0: none */
    unsigned empty_days, points; /* in a row; of this day */
    int region;                  /* of the points in `scratch` */
    struct policy_history *scratch;
    uint64_t due_ms; /* the next attempt after an error */
    char error[GTM_NAME_MAX + GTM_PROMETHEUS_WHY_BYTES + 16];
};

/* The module. */
struct gtm_forecasts {
    const struct gtm_host *host;
    struct gtm_forecasts_opts opts;
    struct gtm_intent *intent; /* a reference to the configuration that the indexes are of */
    struct forecasts__series *all[GTM_FORECASTS_MAX];
    size_t count, left_out; /* left_out: beyond the limit, or without memory */
    struct gtm_map *by_key; /* owns the series */
    struct forecasts__persist persist;
    struct forecasts__backfill backfill;
    struct gtm_map *scalers; /* "fleet/region" → the state of requirements.c */
    struct gtm_error zone_error;
    struct forecasts__job *growth_job; /* or NULL */
    size_t growth_next;                /* the series with which a round goes on */
    uint64_t growth_ms;                /* the next round */
};

/* --- forecasts.c --- */

/* Rebuilds the series if another configuration is active, and returns the survey that they belong
 * to, as gtm_capacity_now does. After NULL, the series must not be used with any survey. */
const struct policy_survey *forecasts__sync(struct gtm_forecasts *forecasts);
struct forecasts__site forecasts__site_of(const struct policy_survey *survey,
                                          const struct forecasts__series *s);
/* Returns the series of a pool in a region, or NULL. */
struct forecasts__series *forecasts__find(const struct gtm_forecasts *forecasts, size_t pool,
                                          size_t region);
/* Returns the key `forecast` of the series' fleet, or NULL if it has no fleet. */
const struct gtm_forecast_conf *forecasts__conf(const struct gtm_forecasts *forecasts,
                                                const struct forecasts__series *s);
int64_t forecasts__slot_now(const struct gtm_forecasts *forecasts);
/* Fills the gaps of a series from another history, whose in_replicas and since_ms are given. It is
 * ignored if the series has over an hour of the last day in the other unit. */
void forecasts__merge(struct gtm_forecasts *forecasts, struct forecasts__series *s,
                      const struct policy_history *from, bool in_replicas, int64_t since_ms);

/* --- persist.c, backfill.c, growth.c. Call each tick once a second, after forecasts__sync. --- */

/* Reads the histories from etcd when that is due. On the leader it also saves them. */
void forecasts__persist_tick(struct gtm_forecasts *forecasts);
/* On the leader, starts to write all unsaved histories. `announce` makes other nodes read them. */
void forecasts__save_all(struct gtm_forecasts *forecasts, bool announce);
/* On the leader, starts to fetch the missing past of a demand signal. Call it after
 * forecasts__persist_tick, which finds out who leads. */
void forecasts__backfill_tick(struct gtm_forecasts *forecasts);
/* Cancels that, if it is under way, and forgets its error. */
void forecasts__backfill_stop(struct gtm_forecasts *forecasts);
/* Starts to compute survive_days for the next service, if that is due. */
void forecasts__growth_tick(struct gtm_forecasts *forecasts, const struct policy_survey *survey);

/* --- requirements.c --- */

/* Adds the requirements from symptoms, the forecast and `scaling`; ctx is the module. */
gtm_require_fn forecasts__require;
/* Frees the scaling state of the sites that were not planned for 30 s, or of `all`. */
void forecasts__forget_scalers(struct gtm_forecasts *forecasts, bool all);
/* Returns true if load reports give the metric of this name, so that it needs no signal. */
bool forecasts__is_load_metric(const char *metric);

/* --- show.c --- */

/* A series as it is shown. `of` points at the other members, so the struct must not be copied. */
struct forecasts__view {
    struct policy_forecast_view of;
    struct policy_outlook outlook;
    char source[GTM_NAME_MAX + 8], maximum_name[GTM_ACT_NAME_BYTES];
};
/* Fills *ret, which is valid until control returns to the loop. */
void forecasts__make_view(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                          const struct forecasts__series *s, struct forecasts__view *ret);

/* Hooks of gtm_forecasts_module. */
void forecasts__problems(void *self, struct gtm_problem_list *list);
void forecasts__problems_own(void *self, struct gtm_problem_list *list);
void forecasts__metrics(void *self, struct gtm_metrics *m);

#endif
