/* SPDX-License-Identifier: Apache-2.0
 *
 * Computes how far a primary's standbys are behind in time, for a store that reports only
 * positions. A standby's lag is the time since the primary itself was last seen at the standby's
 * position. The functions are pure. For each inspection of the primary, call repl_lags_sample once,
 * and then the other two for each standby.
 */
#ifndef GTM_REPLICATION_DRIVER_LAGS_H
#define GTM_REPLICATION_DRIVER_LAGS_H

#include "replication/core/group.h"

#define REPL_LAG_SAMPLES 512u

/* The primary's recent positions, and what each standby has confirmed. All zero at first. */
struct repl_lags {
    uint32_t timeline; /* all else is of this one */
    struct repl_lag_sample {
        uint64_t ms, position;
    } now, samples[REPL_LAG_SAMPLES];
    size_t count;
    struct repl_lag_member {
        char name[REPL_NAME_BYTES];
        uint64_t first_ms, position, held_ms;
    } members[REPL_MEMBERS_MAX]; /* in the order of the last sample's spec */
};

/* Records that the primary was at that position at some time after asked_ms, which is of its
 * boot-time clock. A new timeline forgets everything. */
void repl_lags_sample(struct repl_lags *lags, const struct repl_spec *spec,
                      struct repl_position position, uint64_t asked_ms);
/* Records that the member holds everything up to that position. */
void repl_lags_confirm(struct repl_lags *lags, int member, uint64_t position);
/* Fills the lags and held_ms of *ret for that member. */
void repl_lags_measure(const struct repl_lags *lags, int member, struct repl_follower *ret);

#endif
