/* SPDX-License-Identifier: Apache-2.0
 *
 * How long each endpoint was down or degraded in each half hour of the last day, as this node saw
 * it. In memory only: it outlives reloads, by name, but no restart. Nothing is decided by it.
 * Control thread.
 *
 * Memory: 13 octets an endpoint, and 300 more for one that was not well within the day. A look that
 * finds nothing new is one memcmp. Time is monotonic; the half hours are those of the calendar at
 * the start. Failure modes: what cannot be noted for lack of memory is not known.
 */
#ifndef GTM_TRAFFIC_STATE_HISTORY_H
#define GTM_TRAFFIC_STATE_HISTORY_H

#include "gtm/traffic/state/facts.h"

#define GTM_HISTORY_STEPS  48u
#define GTM_HISTORY_STEP_S 1800u

struct gtm_history;

struct gtm_history *gtm_history_new(const struct gtm_clock *clock); /* borrowed; NULL: no memory */
void gtm_history_free(struct gtm_history *history);                 /* NULL is fine */

/* Notes what is so now. Every second, and before reading. */
void gtm_history_look(struct gtm_history *history, const struct gtm_facts *facts);

struct gtm_history_step {
    uint16_t known_s; /* 0: nothing is known of it */
    uint16_t down_s, degraded_s;
};
/* Oldest first; the last one is under way. endpoint: counted over all pools of the facts of the
 * last look. */
void gtm_history_read(const struct gtm_history *history, size_t endpoint,
                      struct gtm_history_step ret[GTM_HISTORY_STEPS]);
/* When the step that is under way ends; Unix time. */
int64_t gtm_history_until_ms(const struct gtm_history *history);
/* Endpoints that have more than their 13 octets. */
size_t gtm_history_tracks(const struct gtm_history *history);

#endif
