/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the costs module (costs.h) share, on the control thread. Every decision about a
 * mix is in its document in etcd, with names instead of indexes. So a new leader or a new
 * configuration goes on from there. The document has three plans: "accepted", "in_force" (the
 * accepted one, sized to the present demand) and "cheapest" (regardless of what runs).
 */
#ifndef GTM_CAPACITY_COSTS_COSTS_INT_H
#define GTM_CAPACITY_COSTS_COSTS_INT_H

#include "gtm/capacity/costs/costs.h"
#include "gtm/coord/docs.h"
#include "policies/capacity/spending.h"

#define COSTS_KEY_PREFIX "capacity/mix/"

/* The prices and the spending of one fleet. Times are monotonic. */
struct costs_fleet {
    struct policy_prices *prices; /* NULL: it has no `prices` */
    char *catalog_error;          /* why its catalogue cannot be used, or NULL */
    struct gtm_doc stored;        /* its mix; one that cannot be read counts as none */
    struct policy_spent spent;
    bool acting; /* its mode is GTM_FLEET_ACTING */
    struct policy_spending spending;
    uint64_t checked_ms;               /* the leader's last check of the mix */
    uint64_t tried_ms;                 /* when the leader last began to solve; 0 = never */
    char wait_reason[POLICY_MIX_TEXT]; /* why the leader plans nothing, or "" */
};

/* The prices of one configuration. For a moment after an apply, that is the previous one. */
struct costs_table {
    struct gtm_intent *intent;  /* a reference */
    uint64_t fingerprint;       /* of the catalogue files */
    struct costs_fleet *fleets; /* as intent->fleets */
};

struct costs_load;
struct costs_run;
/* The module. Times are monotonic. */
struct gtm_costs {
    const struct gtm_host *host;
    struct gtm_costs_opts opts;
    struct gtm_docs docs;
    struct costs_table table;
    struct costs_load *load; /* reads the next table on a helper thread; or NULL */
    struct costs_run *run;   /* the one run of the solver, or NULL */
    uint64_t loaded_ms, stepped_ms;
    size_t next;               /* modulo the number of fleets, the one to check next */
    uint64_t solves, failures; /* of gtm-solve, for metrics */
};

/* Returns the table's entry for a fleet of the active configuration, with its document up to date.
 * Returns NULL if the table has no prices for it. */
struct costs_fleet *costs__fleet(struct gtm_costs *costs, size_t fleet);
/* Returns one region of one of the document's plans, borrowed from f->stored; or NULL. */
const struct gtm_json *costs__plan_region(const struct costs_fleet *f, const char *plan,
                                          const char *region);
/* Returns the number of instances in such a region; 0 for NULL. */
int64_t costs__instances(const struct gtm_json *site);

/* --- mixes.c --- */

/* Resizes the mixes, and starts the solver where that is due. The leader calls it each second,
 * while the table is of the active configuration. */
void costs__plan(struct gtm_costs *costs);
/* Kills the solver, if it runs, and drops its run. It may be called at any time. */
void costs__cancel(struct gtm_costs *costs);

/* --- spending.c --- */

/* Returns the mean hourly price of the instances that run; negative if their types are unknown.
 * `region` is an index into the table's configuration. */
double costs__running_price(const struct costs_fleet *f, size_t region,
                            const struct gtm_fleet_reading *reading);
/* Updates `spent`, `acting` and `spending` of all fleets, step_ms after the last call. The table
 * must be of the active configuration. */
void costs__update_spending(struct gtm_costs *costs, uint64_t step_ms);

/* Hooks of gtm_costs_module. */
void costs__problems(void *self, struct gtm_problem_list *list);
void costs__metrics(void *self, struct gtm_metrics *m);

#endif
