/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of keyroll.h share.
 */
#ifndef GTM_POLICIES_ZONES_KEYROLL_INT_H
#define GTM_POLICIES_ZONES_KEYROLL_INT_H

#include "policies/zones/keyroll.h"

/* The jobs of all keys that have this part. */
unsigned policy__keyroll_jobs(const struct policy_keyroll *roll, enum policy_keyroll_part part);
bool policy__keyroll_changes_algorithm(const struct policy_keyroll *roll);
/* Winds the record's clock and takes note of the world. True: that is worth a write. */
bool policy__keyroll_note(struct policy_keyroll *roll, const struct policy_keyroll_world *world);
/* A new step. At `signed` the keys that go are dropped, at `unsigned` all. */
void policy__keyroll_enter(struct policy_keyroll *roll, enum policy_keyroll_phase phase,
                           int64_t now_s);
/* Whether each job is held once before a rollover and once after it, by keys that fit the phase. */
bool policy__keyroll_keys_fit(const struct policy_keyroll *roll);
/* Asserts that the zone stays valid for resolvers when the record goes from `was` to `roll`. */
void policy__keyroll_check(const struct policy_keyroll *was, const struct policy_keyroll *roll);
bool policy__keyroll_needs_parent(const struct policy_keyroll *roll);
/* What speaks against the phase's end in a finding: FOR_NEW_DS, FOR_OLD_DS or FOR_NOTHING. */
enum policy_keyroll_for policy__keyroll_parent_lacks(const struct policy_keyroll *roll,
                                                     const struct policy_keyroll_parent *parent,
                                                     unsigned *ret_tag);

#endif
