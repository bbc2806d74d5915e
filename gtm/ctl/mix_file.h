/* SPDX-License-Identifier: Apache-2.0
 *
 * A fleet's mix from files, by the same functions and the same solver as in gtmd. `fleet mix` and
 * `capacity promise` both take their price from here. One thread.
 */
#ifndef GTM_CTL_MIX_FILE_H
#define GTM_CTL_MIX_FILE_H

#include "policies/capacity/prices.h"
#include "policies/capacity/series.h"

struct ctl_mix {
    struct gtm_loop *loop; /* while the solver runs */
    bool by_solver;
    char fault[POLICY_MIX_TEXT];
    struct policy_mix mix; /* at the busiest moment */
    struct policy_mix_answer answer;
    int64_t peak_ms; /* that moment; 0 = the file has no times */
    struct policy_series_price series;
};

/* prices: with its catalogue. New (gtm_free); NULL: err says why not. */
struct ctl_mix *ctl_mix_new(const struct policy_prices *prices, struct policy_study *study,
                            struct gtm_error *err);
/* Turns the study to the fleet's busiest moment, and says on standard error what its utilisation
 * does to the fleet's `types`. */
void ctl_hint_measured(const struct policy_prices *prices, struct policy_study *study);
/* For people: a line on what policy_series_add has made, unless that is null. */
void ctl_add_series(struct gtm_buf *out, const struct gtm_json *series, const char *currency);

#endif
