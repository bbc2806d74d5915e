/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the capacity module (capacity.h) share. Everything runs on the control thread.
 * A site is the endpoints of one pool in one region, and a service is the pools between which users
 * can move. A `site` argument is an index into survey->all->sites.
 */
#ifndef GTM_CAPACITY_CAPACITY_INT_H
#define GTM_CAPACITY_CAPACITY_INT_H

#include "gtm/base/map.h"
#include "gtm/capacity/capacity.h"
#include "gtm/model/capacity.h"

/* A site's entry of capacity.load, and the symptoms (errors and latency) that its signals give. */
struct gtm__source {
    const struct gtm_load_source *conf; /* NULL: the site has no entry */
    double type_size; /* the smallest of `types` of the pool's fleets; negative: there is none */
    double errors, latency_ms; /* by its signals; negative: unknown */
    double failed_per_s;       /* by its signal errors_per_s; 0 without one */
    double queries_per_s; /* of the users whose first choice the site is; also without an entry */
    bool has_errors;      /* a signal is configured to give `errors` */
    const char *errors_fault; /* why a symptom's number is not used; or NULL */
    uint64_t delay_ms;        /* how long the symptoms take to show a change */
};

/* The state of all sites under one configuration. Arrays are by site, unless they say otherwise. */
struct gtm__site_table {
    struct policy_survey *survey; /* never shared; NULL: the table is empty */
    struct policy_site_state *states;
    struct gtm__source *sources;
    struct policy_report *own_reports; /* sums of the load reports to this node */
    struct policy_report *written;     /* the same, as last written to etcd */
    bool *has_reports;                 /* by service: a monitor reads load reports */
    bool *has_figures;       /* by service: it has those, signals of capacity.load, or a fleet */
    bool *leader_needs;      /* by service: see gtm__leader_needs_loads */
    bool queries_known;      /* the sources' queries_per_s are valid */
    int64_t *short_since_ms; /* by service: a loss is not covered; Unix time, or 0 */
};

struct gtm__loads;
struct gtm__survey_job;

/* The module. Times are monotonic. */
struct gtm_capacity {
    const struct gtm_host *host;
    struct gtm_capacity_opts opts;
    gtm_supply_fn *supply;
    void *supply_ctx;
    struct gtm__site_table table;
    struct gtm__loads *loads;          /* NULL on a standalone node */
    uint64_t began_ms;                 /* since when there has been a table */
    uint64_t published;                /* gtm_state_published + 1 at the last update of the sites */
    uint64_t all_updated_ms;           /* the last update of all sites */
    uint64_t cohorts_ms;               /* the last update of the cohorts */
    struct policy_survey *last_survey; /* a reference to the newest survey with losses */
    struct gtm__survey_job *job;       /* computes the next one; or NULL */
    uint64_t rest_until_ms;            /* no large survey starts before then */
    struct policy_service advised;     /* the last answer to gtm/traffic/state */
    struct policy_site advised_sites[POLICY_SITES_MAX];
};

/* --- site_table.c --- */

/* Builds the table of a configuration. A site with the same pool and region names in `from`, which
 * may be empty, keeps its state. After GTM_ENOMEM, *ret is empty. */
int gtm__site_table_init(const struct gtm_intent *intent, const struct gtm__site_table *from,
                         struct gtm__site_table *ret) GTM_MUST_CHECK;
/* Frees what the table holds, and leaves it empty. */
void gtm__site_table_fini(struct gtm__site_table *table);
/* Returns the index of a site, or -1 if there is no such site or the table is empty. */
long gtm__site_index(const struct gtm__site_table *table, size_t pool, size_t region);
/* Returns true if the leader steers the pool by load reports, which may reach only other nodes. */
bool gtm__leader_needs_loads(const struct gtm_intent *intent, size_t pool);
/* Fills own_reports of one service from the fresh load reports in facts, which must be of the
 * table's configuration. now_ms is monotonic. */
void gtm__sum_own_reports(struct gtm__site_table *table, size_t service,
                          const struct gtm_facts *facts, uint64_t now_ms);

/* --- sources.c --- */

/* Fills `sources` of a new table, and adds the delay of their signals to the sites' lag_ms. */
void gtm__sources_init(struct gtm__site_table *table);
/* Returns true if a site has the same signals in both tables. If not, what was learned about it no
 * longer holds. */
bool gtm__sources_equal(const struct gtm__site_table *a, size_t a_site,
                        const struct gtm__site_table *b, size_t b_site);
/* Reads all sites' signals into `states`. The table must be of the active configuration. */
void gtm__sources_read(struct gtm__site_table *table, struct gtm_signals *signals);
/* Fills *ret from the site's signal `replicas`. Returns false if it has none, or no value yet. */
bool gtm__sources_supply(const struct gtm__site_table *table, size_t site,
                         struct policy_supply *ret);

/* --- symptoms.c --- */

/* Reads the errors and latency of a site that has an entry. Read its other signals first. */
void gtm__symptoms_read(struct gtm__site_table *table, size_t site, struct gtm_signals *signals);
/* Sets each site's queries_per_s. They are unknown if picture is NULL or of another configuration.
 */
void gtm__symptoms_count_queries(struct gtm__site_table *table, const struct gtm_picture *picture);
/* Adds this module's figures of a site to `signs`, by which impaired regions are detected. This is
 * a callback of struct gtm_state_advisor; ctx is the module. */
void gtm__symptoms_fill_signs(void *ctx, const struct gtm_facts *facts, size_t pool, size_t region,
                              struct policy_region_signs *signs);
/* Adds the problem ErrorRateUnknown for each site whose symptom signal cannot be used. */
void gtm__symptoms_problems(const struct gtm__site_table *table, struct gtm_problem_list *list);

/* --- loads.c: sharing load reports through etcd. `loads` may be NULL; then nothing is done. --- */

struct gtm__loads *gtm__loads_new(struct gtm_capacity *capacity); /* NULL: out of memory */
void gtm__loads_free(struct gtm__loads *loads);
/* Drops the parsed documents, which hold site indexes. Call it when the table has been replaced. */
void gtm__loads_reset(struct gtm__loads *loads);
/* Writes own_reports to etcd if they have changed, at most every ten seconds. Call each second. */
void gtm__loads_publish(struct gtm__loads *loads);
/* Adds the other nodes' reports to those in `states`, which must just have been set to this node's
 * own. The table must not be empty. */
void gtm__loads_merge(struct gtm__loads *loads);

/* Hooks of gtm_capacity_module. */
void gtm__capacity_problems(void *self, struct gtm_problem_list *list);
void gtm__capacity_metrics(void *self, struct gtm_metrics *m);

#endif
