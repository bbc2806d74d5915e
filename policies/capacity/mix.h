/* SPDX-License-Identifier: Apache-2.0
 *
 * The instance mix of one fleet: the problem, a plan, and our own judgement of a plan, whoever made
 * it. All in integers: units in the problem's scale, shares in thousandths, vCPUs in thousandths,
 * money in millionths an hour. A lost region's users may go anywhere here; where they cannot,
 * policies/capacity/floors.h raises the floor. Pure; any thread.
 */
#ifndef GTM_POLICIES_CAPACITY_MIX_H
#define GTM_POLICIES_CAPACITY_MIX_H

#include "gtm/base/json.h"
#include "gtm/model/intent.h"

/* Within these no sum overflows. */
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

/* Steady instances are the reserved ones, and beyond those on demand. */
enum policy_buy { POLICY_STEADY = 0, POLICY_SPOT, POLICY_BUYS };

/* A type in a region; with a way to buy it, a pool. */
struct policy_offer {
    char type[GTM_NAME_MAX + 1];
    int64_t units, vcpu;
    int64_t price[POLICY_BUYS]; /* 0: not for sale */
    int64_t most[POLICY_BUYS];  /* of a closed pool: what it has given */
    int64_t owned, owned_price; /* paid whether they run or not */
};

struct policy_mix_site {
    char region[GTM_NAME_MAX + 1];
    int64_t demand, warm;             /* units: of its own users; that are kept warm */
    int64_t most, quota[POLICY_BUYS]; /* instances; vCPUs */
    int64_t room_price; /* of a million units above demand: the transfer that losses bring them */
    size_t count;
    struct policy_offer offers[POLICY_MIX_OFFERS_MAX];
};

struct policy_mix_counts {
    int32_t n[POLICY_MIX_OFFERS_MAX][POLICY_BUYS];
};
struct policy_mix_plan {
    struct policy_mix_counts at[POLICY_MIX_SITES_MAX];
};

struct policy_mix { /* 300 kB: not for the stack */
    int64_t buffer, hot_share;
    int64_t survive;            /* the share of any region's demand that the others must carry */
    int64_t margin;             /* the share of their units that must stay free then */
    int64_t spot_max, pool_max; /* of the units that run in a region */
    int64_t budget;
    int64_t churn_max;  /* of a region's units in `from`, what may be stopped */
    int64_t stop_price; /* what stopping a million of them is worth avoiding */
    int64_t cpu_ms;     /* for a solver */
    double scale;       /* units here for one of the fleet; only for words */
    size_t count;
    struct policy_mix_site sites[POLICY_MIX_SITES_MAX];
    struct policy_mix_plan from; /* all-zero: nothing has to be replaced */
};

/* The site's instances were measured to carry only this share of their units. It is rounded to
 * twentieths, so that noise makes no new problem. Returns the share that counts, at most 1. */
double policy_mix_derate(struct policy_mix_site *site, double share);

/* --- what a plan is and costs --- */

struct policy_mix_sums {
    int64_t instances, units, spot, largest, largest_pool, stopped, vcpu[POLICY_BUYS];
    int64_t bought, transfer; /* money, without commitments */
};
/* Counts must be from 0 to POLICY_MIX_COUNT_MAX, here and wherever a plan is not checked. */
void policy_mix_sum(const struct policy_mix *mix, size_t site, const struct policy_mix_counts *c,
                    struct policy_mix_sums *ret);
int64_t policy_mix_committed(const struct policy_mix_site *site);
int64_t policy_mix_cost(const struct policy_mix *mix, const struct policy_mix_plan *plan); /* all */
/* What a solver makes small: the cost without commitments, with the price of stopping. */
int64_t policy_mix_site_aim(const struct policy_mix *mix, const struct policy_mix_sums *sums);
int64_t policy_mix_aim(const struct policy_mix *mix, const struct policy_mix_plan *plan);

/* --- the rules --- */

enum policy_mix_rule {
    /* Limits. */
    POLICY_MIX_QUOTA = 0,
    POLICY_MIX_SPOT_QUOTA,
    POLICY_MIX_CEILING,
    POLICY_MIX_CLOSED,
    POLICY_MIX_CHURN,
    POLICY_MIX_BUDGET,
    POLICY_MIX_SPOT_SHARE,
    POLICY_MIX_POOL_SHARE,
    /* Promises. */
    POLICY_MIX_BUFFER,
    POLICY_MIX_SURVIVE,
    POLICY_MIX_POOL_LOSS, /* the demand fits without the largest spot pool */
    POLICY_MIX_SPARE,     /* … and without two instances of the largest size that runs */
    POLICY_MIX_FORM,      /* counts that cannot be */
    POLICY_MIX_RULES
};
#define POLICY_MIX_PROMISES (~0u << POLICY_MIX_BUFFER)

int64_t policy_mix_pool_most(const struct policy_offer *offer, enum policy_buy buy);
int64_t policy_mix_least(const struct policy_mix *mix, size_t site);    /* units, for the buffer */
int64_t policy_mix_left(const struct policy_mix *mix, size_t lost);     /* … in all other sites */
int64_t policy_mix_may_stop(const struct policy_mix *mix, size_t site); /* at least one instance */
/* The most room that any loss needs above the demand of the others. */
int64_t policy_mix_most_room(const struct policy_mix *mix);
/* What `site` must run for all losses to fit, given the units of the others. May be negative. */
int64_t policy_mix_need(const struct policy_mix *mix, const int64_t *units, size_t site);

/* The rules that are broken, as bits; 0: the plan is good. Takes any counts. words (may be NULL)
 * gets a clause with numbers for each of the first few. */
unsigned policy_mix_check(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                          struct gtm_buf *words);
/* Those of one site alone, but for closed pools. */
unsigned policy_mix_check_site(const struct policy_mix *mix, size_t site,
                               const struct policy_mix_sums *sums);

/* --- plans without a solver; each is true if the result breaks nothing but budget and churn --- */

bool policy_mix_greedy(const struct policy_mix *mix, struct policy_mix_plan *ret);
/* Takes away what is forbidden and adds what is missing. */
bool policy_mix_repair(const struct policy_mix *mix, struct policy_mix_plan *plan);
/* The accepted plan at today's demand. plan: the result of last time, or `accepted` itself; it
 * grows, and shrinks back to the accepted proportions only where that saves a twentieth. */
bool policy_mix_keep(const struct policy_mix *mix, const struct policy_mix_plan *accepted,
                     struct policy_mix_plan *plan);
/* One site with at least `need` units, in the proportions of `shape`, or (NULL) of anything. */
bool policy_mix_fill(const struct policy_mix *mix, size_t site, int64_t need,
                     const struct policy_mix_counts *shape, struct policy_mix_counts *ret);

/* --- replacing a plan --- */

#define POLICY_MIX_MARK     0.5      /* share of the cost saved ÷ share of the units stopped */
#define POLICY_MIX_EVERY_MS 86400000 /* between two changes */
#define POLICY_MIX_TEXT     400

struct policy_mix_moment {
    bool unsettled;             /* an operation is open, a region is lost, orders fail */
    bool broken;                /* `from` cannot be made to hold */
    int64_t now_ms, changed_ms; /* Unix time; 0 = never */
};
/* Is a change allowed now at all? If not, why says so. */
bool policy_mix_may_change(const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT]);
/* Makes `plan` the one to be replaced, and prices stopping so that a solver goes by the mark. */
void policy_mix_set_from(struct policy_mix *mix, const struct policy_mix_plan *plan);
/* Is `plan` to replace mix->from now? Says why, or why not. */
bool policy_mix_replaces(const struct policy_mix *mix, const struct policy_mix_plan *plan,
                         const struct policy_mix_moment *moment, char why[POLICY_MIX_TEXT]);
/* Right-sizing: what a site would save with `other` in place of one of its offers; 0 unless that
 * passes the mark. Changes mix and puts it back. */
int64_t policy_mix_swap_saves(struct policy_mix *mix, const struct policy_mix_plan *plan,
                              size_t site, size_t offer, const struct policy_offer *other);

/* --- to and from a solver --- */

#define POLICY_MIX_WAYS_MAX  6
#define POLICY_MIX_BYTES_MAX (4u << 20) /* of a problem, and of an answer */

struct policy_mix_answer { /* 120 kB */
    bool found;            /* `plan` holds */
    bool proven;           /* … or none can */
    struct policy_mix_plan plan;
    int64_t bound; /* no plan has a smaller aim; negative: unknown */
    int64_t cpu_ms;
    struct policy_mix_plan ways[POLICY_MIX_WAYS_MAX]; /* without a plan: those that break little */
    size_t ways_count;
};

/* New texts (gtm_free); NULL: no memory. */
char *policy_mix_write(const struct policy_mix *mix);
char *policy_mix_write_answer(const struct policy_mix *mix, const struct policy_mix_answer *answer);
/* Any text: GTM_EPARSE with what is wrong. An answer is only read, not judged. */
int policy_mix_read(const char *text, size_t len, struct policy_mix *ret,
                    struct gtm_error *err) GTM_MUST_CHECK;
int policy_mix_read_answer(const struct policy_mix *mix, const char *text, size_t len,
                           struct policy_mix_answer *ret, struct gtm_error *err) GTM_MUST_CHECK;
/* A plan by names, with its money by month; and back. False: it has what the problem has not, or
 * counts that cannot be; the rest is in ret. */
struct gtm_json *policy_mix_plan_json(const struct policy_mix *mix,
                                      const struct policy_mix_plan *plan);
bool policy_mix_plan_of(const struct policy_mix *mix, const struct gtm_json *json,
                        struct policy_mix_plan *ret);
double policy_mix_per_month(int64_t money); /* in hundredths */

/* What a solver printed (NULL: nothing), checked; where it is wrong, the greedy plan. Returns what
 * was wrong with it in fault, else "". True: ret is the solver's. */
bool policy_mix_judge(const struct policy_mix *mix, const char *text, size_t len,
                      struct policy_mix_answer *ret, char fault[POLICY_MIX_TEXT]);

#endif
