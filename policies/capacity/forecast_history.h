/* SPDX-License-Identifier: Apache-2.0
 *
 * The past of one demand: its mean in each slot of five minutes for 28 days, and its peak on each
 * day for 13 weeks. Slots and days (UTC) are counted from 1970. Negative means unknown. Pure. A
 * history has one owner, who first calls policy_history_init or policy_history_read.
 */
#ifndef GTM_POLICIES_CAPACITY_FORECAST_HISTORY_H
#define GTM_POLICIES_CAPACITY_FORECAST_HISTORY_H

#include "gtm/base/json.h"

#define POLICY_SLOT_S        300
#define POLICY_HISTORY_SLOTS 8064
#define POLICY_HISTORY_DAYS  91
#define POLICY_DEMAND_MAX    1e12 /* a greater one is unknown */

/* `values` and `peaks` are rings, indexed by the slot or day modulo their size. */
struct policy_history {
    unsigned step_s;
    int64_t end;      /* the slot after the newest; 0: there is none */
    int64_t days_end; /* the day after the newest that is over */
    float values[POLICY_HISTORY_SLOTS];
    float peaks[POLICY_HISTORY_DAYS]; /* the 95th percentile of each day that is half known */
};

/* Empties the history. step_s is POLICY_SLOT_S, or a multiple of it that divides a day. */
void policy_history_init(struct policy_history *history, unsigned step_s);
/* Sets a slot's value. A slot beyond the end moves the end, and those in between are unknown. A
 * slot that is too old is ignored. */
void policy_history_put(struct policy_history *history, int64_t slot, double value);
/* These return a slot's value and a day's peak; -1 if it is unknown or outside the history. */
double policy_history_at(const struct policy_history *history, int64_t slot);
double policy_history_peak(const struct policy_history *history, int64_t day);
/* Returns how many of the newest `slots` slots are known. */
size_t policy_history_count_known(const struct policy_history *history, size_t slots);

/* Fills the gaps of `into` from a history with the same step. It takes nothing from slot `before`
 * on, because a clock that was ahead must not push the past out. Returns whether anything was
 * added. */
bool policy_history_merge(struct policy_history *into, const struct policy_history *from,
                          int64_t before);

/* Adds the history to a JSON object, in about 25 kB. Values keep four digits. */
void policy_history_write(const struct policy_history *history, struct gtm_json *object);
/* Reads what policy_history_write added, as a history of POLICY_SLOT_S. If the object is invalid,
 * it returns false and leaves ret empty. */
bool policy_history_read(const struct gtm_json *object, struct policy_history *ret);

#endif
