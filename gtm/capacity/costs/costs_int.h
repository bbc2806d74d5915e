/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of gtm/capacity/costs. All that was decided about a mix stands in its document
 * in the store, by names: a new leader and a new intent go on from there.
 */
#ifndef GTM_CAPACITY_COSTS_COSTS_INT_H
#define GTM_CAPACITY_COSTS_COSTS_INT_H

#include "gtm/capacity/costs/costs.h"
#include "gtm/coord/docs.h"
#include "policies/capacity/spending.h"

#define COSTS_KEY_PREFIX "capacity/mix/"

/* One fleet with `prices`. */
struct costs_fleet {
    struct policy_prices *prices; /* NULL: it has none */
    char *unusable;               /* why its catalogue is not, or NULL */
    struct gtm_doc stored;        /* its mix; one that cannot be read counts as none */
    struct policy_spent spent;
    bool acting;
    struct policy_spending spending;
    uint64_t looked_ms;          /* by the leader; monotonic, as the next */
    uint64_t tried_ms;           /* … has begun to solve; 0 = never */
    char waits[POLICY_MIX_TEXT]; /* why the leader plans nothing, or "" */
};

/* The prices of one intent. After an apply they are for a moment those of the one before. */
struct costs_book {
    struct gtm_intent *intent; /* a reference */
    uint64_t print;            /* of the files */
    struct costs_fleet *fleets;
};

struct costs_load;
struct costs_run;
struct gtm_costs {
    const struct gtm_host *host;
    struct gtm_costs_opts opts;
    struct gtm_docs docs;
    struct costs_book book;
    struct costs_load *load; /* on a helper thread, or NULL */
    struct costs_run *run;   /* the one solve, or NULL */
    uint64_t loaded_ms, stepped_ms;
    size_t next; /* fleet to look at */
    uint64_t solves, failures;
};

/* With its document up to date; NULL: it has no prices. */
struct costs_fleet *costs__fleet(struct gtm_costs *costs, size_t fleet);
/* One region of a plan of the document ("in_force", …), or NULL; and its instances. */
const struct gtm_json *costs__site(const struct costs_fleet *f, const char *plan,
                                   const char *region);
int64_t costs__instances(const struct gtm_json *site);

/* mixes.c. These, and the next, only while the book is of the intent in force. */
void costs__plan(struct gtm_costs *costs);
void costs__cancel(struct gtm_costs *costs); /* at any time */
/* spent.c */
/* The mean price of an hour of the instances that run; negative where their types are unknown. */
double costs__running_price(const struct costs_fleet *f, size_t region,
                            const struct gtm_fleet_reading *reading);
void costs__count(struct gtm_costs *costs, uint64_t step_ms);

/* Hooks of gtm_costs_module. */
void costs__problems(void *self, struct gtm_problem_list *list);
void costs__metrics(void *self, struct gtm_metrics *m);

#endif
