/* SPDX-License-Identifier: Apache-2.0
 *
 * The past of one demand: its mean in each slot of five minutes for 28 days, and its peak on each
 * day for 13 weeks. Slots and days (UTC) are counted from 1970. Negative is unknown. Pure; one
 * owner.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_HISTORY_H
#define GTM_POLICIES_CAPACITY_FORECAST_HISTORY_H

#include "gtm/base/json.h"

#define POLICY_SLOT_S        300
#define POLICY_HISTORY_SLOTS 8064
#define POLICY_HISTORY_DAYS  91
#define POLICY_DEMAND_MAX    1e12 /* a greater one is unknown */

struct policy_history {
    unsigned step_s;
    int64_t end;      /* the slot after the newest; 0: there is none */
    int64_t days_end; /* the day after the newest that is over */
    float values[POLICY_HISTORY_SLOTS];
    float peaks[POLICY_HISTORY_DAYS]; /* the 95th percentile of a day of which half is known */
};

/* step_s: POLICY_SLOT_S, or for coarser series a multiple that divides a day. */
void policy_history_init(struct policy_history *history, unsigned step_s);
/* A later slot moves the end, and leaves a gap; one that is too old is left out. */
void policy_history_put(struct policy_history *history, int64_t slot, double value);
double policy_history_at(const struct policy_history *history, int64_t slot);
double policy_history_peak(const struct policy_history *history, int64_t day);
/* How many of the newest slots are known. */
size_t policy_history_known(const struct policy_history *history, size_t slots);

/* Fills what `into` does not know from one of the same step, but nothing from slot `before` on: a
 * clock that was ahead must not push the past out. True: it knows more now. */
bool policy_history_merge(struct policy_history *into, const struct policy_history *from,
                          int64_t before);

/* As members of an object, 25 kB; values keep four digits. */
void policy_history_write(const struct policy_history *history, struct gtm_json *object);
/* Of POLICY_SLOT_S. False: it is none, and `ret` is empty. */
bool policy_history_read(const struct gtm_json *object, struct policy_history *ret);

#endif
