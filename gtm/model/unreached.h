/* SPDX-License-Identifier: Apache-2.0
 *
 * Local verdicts, as the states keep them: addresses that are fine for the world and out of reach
 * from one region (policies/reach.h). Nothing is allocated while there are none. They change no
 * answer of the getters in states.h; policies ask here for the users of that region. A reload
 * carries them by name while health.local_verdicts stays on. One owner, as the states have.
 */
#ifndef GTM_MODEL_UNREACHED_H
#define GTM_MODEL_UNREACHED_H

#include "gtm/model/states.h"

#define GTM_UNREACHED_MAX   2000 /* of one pool: a verdict must hold them */
#define GTM_UNREACHED_CAUSE 96   /* with the NUL */

struct gtm_unreached {
    uint16_t region; /* from which; index into the intent's */
    uint16_t endpoint;
    uint8_t family;   /* enum gtm_family */
    int64_t since_ms; /* Unix time */
    char cause[GTM_UNREACHED_CAUSE];
};
/* By region, endpoint and family, for qsort. */
int gtm_unreached_compare(const void *a, const void *b);

/* These are the pool's now, in any order; copied. What the intent does not have, repeats, and what
 * is beyond GTM_UNREACHED_MAX are left out; without health.local_verdicts all are. The pool is
 * touched (NULL is fine) when they name other addresses than before. GTM_ENOMEM: the old ones stay.
 */
int gtm_states_set_unreached(struct gtm_states *states, size_t pool,
                             const struct gtm_unreached *list, size_t count,
                             struct gtm_touched *touched) GTM_MUST_CHECK;
/* Of a pool, sorted. Borrowed until they are set again. */
const struct gtm_unreached *gtm_states_unreached(const struct gtm_states *states, size_t pool,
                                                 size_t *ret_count);
/* Of all pools; 0 = the common case. */
size_t gtm_states_unreached_count(const struct gtm_states *states);
/* NULL: there is none. */
const struct gtm_unreached *gtm_states_unreached_find(const struct gtm_states *states, size_t pool,
                                                      size_t endpoint, enum gtm_family family,
                                                      unsigned region);
/* The verdict that keeps the region's users from an endpoint which serves; NULL: none does, or an
 * order `up` overrides it. GTM_FAMILY_ANY: no family is left in which it serves them. */
const struct gtm_unreached *gtm_states_keeps_from(const struct gtm_states *states, size_t pool,
                                                  size_t endpoint, enum gtm_family family,
                                                  unsigned region);

#endif
