/* SPDX-License-Identifier: Apache-2.0
 *
 * The local verdict: an address that the world does not call down and one vantage region cannot
 * reach is taken out for that region's users. Pure: votes and times come in, a decision comes out.
 *
 *     the region's nodes that are believed       the world              word
 *     none knows anything                        any                    silent
 *     one has an answer, of whatever kind        any                    reached
 *     all get nothing back                       another region has it  cut off
 *     all get nothing back                       down, or nobody has    moot
 *
 * `cut off` takes out once it has lasted for longer than the others need to see a server die or
 * come back, so a death, and a recovery, make no local verdict. `reached` brings back after three
 * times as long, so a path that flaps stays out. Silence brings back, too, but not before a restart
 * of all nodes is over. `moot` changes nothing.
 */
#ifndef POLICIES_REACH_H
#define POLICIES_REACH_H

#include "policies/quorum.h"

#define POLICY_REACH_GRACE_MS  3000u /* for what others see to get through the store */
#define POLICY_REACH_SILENT_MS 30000u
#define POLICY_REACH_TROUBLE   80u /* per cent */

/* Does the monitor go the way that users go? Programs, heartbeats and queries do not. */
bool policy_reach_measures(const struct gtm_monitor *monitor);
/* Is a result (the word of enum health_result) one of the path? Who refuses, resets or answers
 * wrongly was reached. */
bool policy_reach_lost(const char *result);
/* A node that gets no answer from nearly all that it knows of has its own trouble. */
bool policy_reach_believed(size_t failing, size_t known);

enum policy_reach_word {
    POLICY_REACH_SILENT = 0,
    POLICY_REACH_REACHED,
    POLICY_REACH_CUT_OFF,
    POLICY_REACH_MOOT
};
/* What a region says of one target. `world`: the quorum's health. */
enum policy_reach_word policy_reach_word(const struct policy_vote *votes, size_t count,
                                         unsigned region, enum gtm_health world);
/* … and of an address: counts[w] of its monitors have the word w, and `down` of those that are
 * neither cut off nor moot are down for the world. `needed` as in policy_merge. */
enum policy_reach_word policy_reach_merge(const unsigned counts[POLICY_REACH_MOOT + 1],
                                          unsigned down, unsigned needed);

/* How long `cut off` must last, by the slowest monitor. */
uint64_t policy_reach_wait_ms(unsigned interval_ms, unsigned timeout_ms);

/* One address from one region. Zero-initialise, or begin with `out` as a verdict has it. */
struct policy_reach {
    bool out;
    uint64_t against_ms; /* since when words speak against `out`; monotonic, 0 = they do not */
    uint64_t reached_ms; /* out: since when the word is `reached`, likewise */
};
/* Returns whether `out` changed. now_ms > 0. */
bool policy_reach_step(struct policy_reach *reach, enum policy_reach_word word, uint64_t wait_ms,
                       uint64_t now_ms);

#endif
