/* SPDX-License-Identifier: Apache-2.0
 *
 * The instance mix of one fleet: the optimisation problem (struct policy_mix), a plan that solves
 * it, and gtm's own check of a plan, which applies whoever made it. A site is a region here, and a
 * pool is one instance type bought in one way. A lost region's users are assumed to go anywhere;
 * where they cannot, minimums.h raises the minimum.
 *
 * All numbers are integers: units of capacity in the problem's scale, shares and vCPUs in
 * thousandths, and money in millionths an hour. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_MIX_H
#define GTM_POLICIES_CAPACITY_MIX_H

#include "gtm/base/json.h"
#include "gtm/model/intent.h"

/* Within these limits no sum overflows. */
#define POLICY_MIX_SITES_MAX  64
#define POLICY_MIX_OFFERS_MAX 32     /* of one site */
#define POLICY_MIX_COUNT_MAX  100000 /* instances of one site */
#define POLICY_MIX_UNITS_MAX  100000 /* of one instance */
#define POLICY_MIX_PRICE_MAX  INT64_C(100000000000)
#define POLICY_MIX_DEMAND_MAX INT64_C(10000000000)
#define POLICY_MIX_ANY        (-1) /* no limit */
#define POLICY_MIX_WHOLE      1000
#define POLICY_MIX_MILLION    1e6
#define POLICY_MONTH_HOURS    730.0

/* How an instance is bought. Steady instances are the reserved ones, and beyond those on demand. */
enum policy_buy { POLICY_STEADY = 0, POLICY_SPOT, POLICY_BUYS };

/* An instance type that is on offer in a region. */
struct policy_offer {
    char type[GTM_NAME_MAX + 1];
    int64_t units, vcpu;
    int64_t price[POLICY_BUYS]; /* 0: not for sale */
    int64_t most[POLICY_BUYS];  /* POLICY_MIX_ANY; for an exhausted pool, what it has supplied */
    int64_t owned, owned_price; /* reserved instances, which are paid whether they run or not */
};

/* One region of the problem. Limits may be POLICY_MIX_ANY. */
struct policy_mix_site {
    char region[GTM_NAME_MAX + 1];
    int64_t demand, warm;             /* in units: its own users' demand; its warm capacity */
    int64_t most, quota[POLICY_BUYS]; /* the maximum of instances; the quotas of vCPUs */
    int64_t room_price; /* transfer cost that losses bring to a million units of headroom */
    size_t count;
    struct policy_offer offers[POLICY_MIX_OFFERS_MAX];
};

/* How many instances one site runs, by offer and way of buying. */
struct policy_mix_counts {
    int32_t n[POLICY_MIX_OFFERS_MAX][POLICY_BUYS];
};
/* The counts of all sites, in the order of mix->sites. */
struct policy_mix_plan {
    struct policy_mix_counts at[POLICY_MIX_SITES_MAX];
};

/* The problem. It takes 300 kB, so keep it off the stack. */
struct policy_mix {
    int64_t buffer, hot_share;  /* headroom as a share of demand; the share of it that must run */
    int64_t survive;            /* the share of any region's demand that the others must carry */
    int64_t margin;             /* the share of their units that must stay free then */
    int64_t spot_max, pool_max; /* greatest share of a region's units: on spot; in one spot pool */
    int64_t budget;
    int64_t churn_max;  /* the share of a region's units in `from` that may be stopped */
    int64_t stop_price; /* the penalty for stopping a million units */
    int64_t cpu_ms;     /* the solver's time limit */
    double scale;       /* units here for one unit of the fleet; only for output */
    size_t count;
    struct policy_mix_site sites[POLICY_MIX_SITES_MAX];
    struct policy_mix_plan from; /* the plan to be replaced; all zero if there is none */
};

/* Scales down the units of the site's offers, whose instances were measured to carry only this
 * share. The share is rounded to twentieths, so that noise makes no new problem. Returns the share
 * that it applied, at most 1. */
double policy_mix_derate(struct policy_mix_site *site, double share);

/* --- what a plan is and costs --- */

/* The totals of one site. `spot`, `largest` (instance), `largest_pool` (on spot) and `stopped` (of
 * mix->from) are in units. */
struct policy_mix_sums {
    int64_t instances, units, spot, largest, largest_pool, stopped, vcpu[POLICY_BUYS];
    int64_t bought, transfer; /* money, without commitments */
};
/* Computes the totals of one site. Counts must be from 0 to POLICY_MIX_COUNT_MAX, here and in every
 * function but policy_mix_check. */
void policy_mix_sum(const struct policy_mix *mix, size_t site, const struct policy_mix_counts *c,
                    struct policy_mix_sums *ret);
/* Returns the cost of the site's reserved instances. */
int64_t policy_mix_committed(const struct policy_mix_site *site);
/* Returns the whole cost of a plan: instances, transfer and commitments. */
int64_t policy_mix_cost(const struct policy_mix *mix, const struct policy_mix_plan *plan);
/* These return what a solver minimises, for one site and for a plan: the cost without commitments,
 * plus the penalty for stopping instances. */
int64_t policy_mix_site_score(const struct policy_mix *mix, const struct policy_mix_sums *sums);
int64_t policy_mix_score(const struct policy_mix *mix, const struct policy_mix_plan *plan);

/* --- the rules --- */

enum policy_mix_rule {
    /* Limits. */
    POLICY_MIX_QUOTA = 0,
    POLICY_MIX_SPOT_QUOTA,
    POLICY_MIX_CEILING,
    POLICY_MIX_CLOSED, /* more instances than an exhausted pool can supply */
    POLICY_MIX_CHURN,
    POLICY_MIX_BUDGET,
    POLICY_MIX_SPOT_SHARE,
    POLICY_MIX_POOL_SHARE,
    /* Objectives. */
    POLICY_MIX_BUFFER,
    POLICY_MIX_SURVIVE,
    POLICY_MIX_POOL_LOSS, /* the demand fits without the largest spot pool */
    POLICY_MIX_SPARE,     /* … and without two instances of the largest size that runs */
    POLICY_MIX_FORM,      /* the counts are invalid */
    POLICY_MIX_RULES
};
#define POLICY_MIX_OBJECTIVES (~0u << POLICY_MIX_BUFFER)

/* Returns the most instances that a pool can supply. */
int64_t policy_mix_pool_limit(const struct policy_offer *offer, enum policy_buy buy);
/* Returns the units that a site must run for its demand and buffer. */
int64_t policy_mix_min_units(const struct policy_mix *mix, size_t site);
/* Returns the units that all other sites must run together to survive the loss of the site
 * `lost`. */
int64_t policy_mix_units_left(const struct policy_mix *mix, size_t lost);
/* Returns the units of mix->from that may be stopped at a site. One instance always may. */
int64_t policy_mix_stop_limit(const struct policy_mix *mix, size_t site);
/* Returns the most headroom that any loss needs above the demand of the other sites. */
int64_t policy_mix_max_headroom(const struct policy_mix *mix);
/* Returns the units that `site` must run for all losses to fit, given the `units` of the others (by
 * site). The result may be negative. */
int64_t policy_mix_site_need(const struct policy_mix *mix, const int64_t *units, size_t site);

/* Returns the rules that the plan breaks, as bits 1 << rule; 0 means that it is good. It accepts
 * any counts. `text` may be NULL, and gets a clause with numbers for each of the first few. */
unsigned policy_mix_check(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                          struct gtm_buf *text);
/* Returns the broken rules that concern only this site, except for exhausted pools. */
unsigned policy_mix_check_site(const struct policy_mix *mix, size_t site,
                               const struct policy_mix_sums *sums);

/* --- plans without a solver. Each returns whether it meets all rules but budget and churn --- */

/* Makes a plan from nothing, preferring the cheapest units. */
bool policy_mix_greedy(const struct policy_mix *mix, struct policy_mix_plan *ret);
/* Changes the plan: removes what is forbidden, and adds what is missing. */
bool policy_mix_repair(const struct policy_mix *mix, struct policy_mix_plan *plan);
/* Fits the accepted plan to today's demand. On entry `plan` is the previous result, or a copy of
 * `accepted`. It grows as needed, and returns to the accepted proportions only if that saves a
 * twentieth. */
bool policy_mix_rescale(const struct policy_mix *mix, const struct policy_mix_plan *accepted,
                        struct policy_mix_plan *plan);
/* Fills one site with at least `need` units, in the proportions of `shape`, or in any if that is
 * NULL. Only the rules of that site apply. */
bool policy_mix_fill(const struct policy_mix *mix, size_t site, int64_t need,
                     const struct policy_mix_counts *shape, struct policy_mix_counts *ret);

/* --- replacing a plan --- */

/* A change must reach this ratio: the share of the cost saved ÷ the share of the units stopped. */
#define POLICY_MIX_SAVING_MIN 0.5
#define POLICY_MIX_EVERY_MS   86400000 /* between two changes */
#define POLICY_MIX_TEXT       400

/* The circumstances that decide whether a plan may be replaced now. */
struct policy_mix_moment {
    bool unsettled;             /* an operation is open, a region is lost, or requests fail */
    bool broken;                /* mix->from cannot be made to meet the rules */
    int64_t now_ms, changed_ms; /* Unix time: now, and the last change (0 = never) */
};
/* Returns whether any change is allowed now. If not, `why` gets the reason. */
bool policy_mix_may_change(const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT]);
/* Makes `plan` the one to be replaced, and sets stop_price so that a solver respects
 * POLICY_MIX_SAVING_MIN. */
void policy_mix_set_from(struct policy_mix *mix, const struct policy_mix_plan *plan);
/* Returns whether `plan` should replace mix->from now. `why` gets the reason in both cases. */
bool policy_mix_should_replace(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                               const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT]);
/* Right-sizing: returns what a site would save with `other` in place of one of its offers; 0 unless
 * that reaches POLICY_MIX_SAVING_MIN. It changes `mix` and restores it, so no other thread may read
 * that. */
int64_t policy_mix_swap_saving(struct policy_mix *mix, const struct policy_mix_plan *plan,
                               size_t site, size_t offer, const struct policy_offer *other);

/* --- to and from a solver --- */

#define POLICY_MIX_RELAXED_MAX 6
#define POLICY_MIX_BYTES_MAX   (4u << 20) /* of a problem, and of an answer */

/* A solver's answer. It takes 120 kB. */
struct policy_mix_answer {
    bool found;  /* `plan` meets all rules */
    bool proven; /* without `found`: it is proven that no plan can */
    struct policy_mix_plan plan;
    int64_t bound; /* no plan has a smaller score; negative = unknown */
    int64_t cpu_ms;
    /* Without `found`: plans that break as little as possible. */
    struct policy_mix_plan relaxed[POLICY_MIX_RELAXED_MAX];
    size_t relaxed_count;
};

/* These return a problem and an answer as JSON text, for gtm_free; NULL if memory runs out. */
char *policy_mix_write(const struct policy_mix *mix);
char *policy_mix_write_answer(const struct policy_mix *mix, const struct policy_mix_answer *answer);
/* Parses a problem. It accepts any text, and fails with GTM_EPARSE. */
int policy_mix_read(const char *text, size_t len, struct policy_mix *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;
/* Returns a plan as JSON, with names and monthly costs. The caller frees it. */
struct gtm_json *policy_mix_plan_json(const struct policy_mix *mix,
                                      const struct policy_mix_plan *plan);
/* Reads such JSON. Returns false if it has invalid counts, or a region or type that the problem
 * lacks; ret then has the rest. */
bool policy_mix_read_plan(const struct policy_mix *mix, const struct gtm_json *json,
                          struct policy_mix_plan *ret);
/* Converts millionths an hour into currency a month, rounded to hundredths. */
double policy_mix_per_month(int64_t money);

/* Parses and checks what a solver printed (NULL: nothing). Returns true if ret is the solver's
 * answer. Otherwise ret has the greedy plan, if there is one. `error` gets what was wrong, or
 * "". */
bool policy_mix_verify_answer(const struct policy_mix *mix, const char *text, size_t len,
                              struct policy_mix_answer *ret, char error[POLICY_MIX_TEXT]);

#endif
