/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes a fleet's cheapest mix of instance types from files, with the same functions and the
 * same solver as gtmd. `fleet mix` and `capacity promise` both take their price from here, so that
 * they agree. Arguments are borrowed. Main thread.
 */
#ifndef GTM_CTL_CAPACITY_MIX_FILE_H
#define GTM_CTL_CAPACITY_MIX_FILE_H

#include "policies/capacity/prices.h"
#include "policies/capacity/series.h"

/* The problem that was solved, and its answer. */
struct ctl_mix {
    struct gtm_loop *loop; /* while the solver runs */
    /* Whether the answer is the solver's. `error` says what went wrong with the solver, or is
     * "". */
    bool by_solver;
    char error[POLICY_MIX_TEXT];
    struct policy_mix mix; /* the problem, at the busiest moment */
    struct policy_mix_answer answer;
    int64_t peak_ms; /* that moment; 0 = the file has no times */
    /* The price of following the whole series; per_month is -1 if it is unknown. */
    struct policy_series_price series;
};

/* Moves the study to the fleet's busiest moment, and solves the mix for it. It blocks while the
 * solver runs as a child process. `prices` must have read its catalogue (ctl_read_catalog). Returns
 * a result for gtm_free, also if no plan was found; or NULL, and err then says why. */
struct ctl_mix *ctl_mix_new(const struct policy_prices *prices, struct policy_study *study,
                            struct gtm_error *err);
/* Moves the study to the fleet's busiest moment. Prints hints on standard error if the measured
 * utilisation shrinks the fleet's `types`, or cannot be compared with them. */
void ctl_hint_measured(const struct policy_prices *prices, struct policy_study *study);
/* Appends a line about the price in `series`, which policy_series_add_json has made. Appends
 * nothing if that is null. */
void ctl_add_series(struct gtm_buf *out, const struct gtm_json *series, const char *currency);

#endif
