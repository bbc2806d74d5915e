/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of gtm/capacity/forecasts share. See forecasts.h.
 */
#ifndef GTM_CAPACITY_FORECASTS_FORECASTS_INT_H
#define GTM_CAPACITY_FORECASTS_FORECASTS_INT_H

#include "gtm/base/map.h"
#include "gtm/capacity/forecasts/forecasts.h"
#include "gtm/coord/docs.h"
#include "gtm/model/fleet.h"
#include "policies/capacity/forecast_item.h"

/* Below "c": large, and not mirrored by the nodes. */
#define FORECASTS_PREFIX    "ahead/"
#define FORECASTS_KEY_BYTES (sizeof(FORECASTS_PREFIX) + (size_t)2 * GTM_NAME_MAX + 1)
#define FORECASTS_DAY_SLOTS (86400 / POLICY_SLOT_S)

/* What is remembered of a demand; made when there first is something. */
struct forecasts__past {
    struct policy_history history;
    struct policy_forecast *forecast;
    const struct policy_outlook *outlook; /* the forecast's; NULL until it has followed */
    struct policy_growth growth;
    size_t known;     /* slots */
    int64_t counted;  /* the end of the history when these two were worked out */
    bool alike;       /* it counts endpoints or replicas, not requests */
    int64_t since_ms; /* Unix time: from when on there was a forecast to look at; 0 = never */
    bool relearn;     /* its past has changed */
    bool unsaved;
};

/* The demand of one pool in one region. It outlives intents; the indexes are renewed. */
struct forecasts__series {
    char key[FORECASTS_KEY_BYTES];
    size_t service, site; /* of the survey; the site within all */
    unsigned pool, region;
    int fleet;  /* -1: none */
    bool alone; /* its service has no other site */
    struct policy_forecast_conf conf;
    int east_s; /* of UTC by its longitude, where no zone is named */
    struct forecasts__past *past;
    bool loaded; /* the store has been asked, since this node leads */
    bool later;  /* a later version has stored its history, which is left alone */
    bool filled; /* Prometheus has been */

    int64_t slot;    /* that is being added up */
    double sum, now; /* now: negative = unknown */
    unsigned samples;
    bool alike; /* of these samples */

    int survive_days, survive_lost;
};

/* Where a series stands in the survey of this moment. */
struct forecasts__where {
    const struct policy_service *service;
    const struct policy_site *site;
    const struct policy_figures *figures;
};

/* Work on a helper thread, which may end after the module. */
struct forecasts__flight {
    struct gtm_forecasts *forecasts; /* NULL then */
};

struct forecasts__keep {
    struct gtm_docs docs;
    bool sweeping, again, reading_fails;
    char from[GTM_STORE_KEY_MAX + 2];
    uint64_t due_ms, save_ms; /* monotonic */
    int64_t fence, announced; /* as last seen */
    uint64_t failing_ms;      /* since, + 1; 0 = it is not */
    char trouble[160];
};

struct forecasts__fill {
    bool asking;
    size_t signal;
    int64_t day; /* that is asked next; 0: none is under way */
    unsigned empty_days, points;
    int region; /* of `scratch` */
    struct policy_history *scratch;
    uint64_t due_ms;
    char trouble[GTM_NAME_MAX + GTM_PROMETHEUS_WHY_BYTES + 16];
};

struct gtm_forecasts {
    const struct gtm_host *host;
    struct gtm_forecasts_opts opts;
    struct gtm_intent *intent; /* a reference: whose indexes these are */
    struct forecasts__series *all[GTM_FORECASTS_MAX];
    size_t count, left_out;
    struct gtm_map *by_key;
    struct forecasts__keep keep;
    struct forecasts__fill fill;
    struct gtm_map *scalers; /* wishes.c's */
    struct gtm_error zone_trouble;
    struct forecasts__flight *outgrowing;
    size_t outgrow_next;
    uint64_t outgrow_ms;
};

/* forecasts.c. The survey that the series belong to; NULL: there are none. */
const struct policy_survey *forecasts__follow(struct gtm_forecasts *forecasts);
struct forecasts__where forecasts__where(const struct policy_survey *survey,
                                         const struct forecasts__series *s);
struct forecasts__series *forecasts__find(const struct gtm_forecasts *forecasts, size_t pool,
                                          size_t region);
const struct gtm_forecast_conf *forecasts__conf(const struct gtm_forecasts *forecasts,
                                                const struct forecasts__series *s); /* or NULL */
int64_t forecasts__slot(const struct gtm_forecasts *forecasts);
/* Adds what another history knows, unless that counts in another unit. */
void forecasts__merge(struct gtm_forecasts *forecasts, struct forecasts__series *s,
                      const struct policy_history *from, bool alike, int64_t since_ms);

void forecasts__keep_second(struct gtm_forecasts *forecasts);
/* All that is new, now. announce: the other nodes are to read it. */
void forecasts__keep_all(struct gtm_forecasts *forecasts, bool announce);
void forecasts__fill_second(struct gtm_forecasts *forecasts);
void forecasts__fill_stop(struct gtm_forecasts *forecasts);
void forecasts__outgrow_second(struct gtm_forecasts *forecasts, const struct policy_survey *survey);

/* wishes.c */
gtm_wishes_fn forecasts__wishes;
/* Forgets what scaling remembers of fleets that are not asked about any more; with `all`, of all.
 */
void forecasts__wishes_forget(struct gtm_forecasts *forecasts, bool all);
bool forecasts__is_reported(const char *metric); /* a name of load reports */

/* tell.c */
struct forecasts__view {
    struct policy_forecast_of of;
    char source[GTM_NAME_MAX + 8], ceiling_is[GTM_ACT_NAME_BYTES];
};
void forecasts__view(struct gtm_forecasts *forecasts, const struct policy_survey *survey,
                     const struct forecasts__series *s, struct forecasts__view *ret);

/* Hooks of gtm_forecasts_module. */
void forecasts__problems(void *self, struct gtm_problem_list *list);
void forecasts__problems_own(void *self, struct gtm_problem_list *list);
void forecasts__metrics(void *self, struct gtm_metrics *m);

#endif
