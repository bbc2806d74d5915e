/* SPDX-License-Identifier: Apache-2.0
 *
 * The worst lag of each standby in each half minute of the last hour, as this node heard it from
 * the primaries. In memory only; nothing is decided by it. Control thread.
 *
 * Memory: 500 octets for each member of which a lag was heard within the hour. Time is monotonic.
 * Failure modes: what cannot be noted for lack of memory is not known.
 */
#ifndef GTM_FAILOVER_GROUPS_LAGS_H
#define GTM_FAILOVER_GROUPS_LAGS_H

#include "gtm/base/map.h"
#include "replication/core/group.h"

#define GTM_LAGS_STEPS   120u
#define GTM_LAGS_STEP_MS 30000u
#define GTM_LAGS_UNKNOWN (-1)

/* Zero-initialise, then gtm_lags_fini. */
struct gtm_lags {
    struct gtm_map *rings; /* "group/member" */
    uint64_t swept;        /* the step in which old ones were dropped last */
};
void gtm_lags_fini(struct gtm_lags *lags);

void gtm_lags_note(struct gtm_lags *lags, const char *group, const char *member, uint32_t lag_ms,
                   uint64_t now_ms);
/* Notes what the group's primary says now, if it is heard. */
void gtm_lags_look(struct gtm_lags *lags, const struct repl_view *view, uint64_t now_ms);
/* Forgets members of which nothing was heard for an hour. Every second. */
void gtm_lags_sweep(struct gtm_lags *lags, uint64_t now_ms);
/* Oldest first; the last step is under way. */
void gtm_lags_read(const struct gtm_lags *lags, const char *group, const char *member,
                   uint64_t now_ms, int64_t ret_ms[GTM_LAGS_STEPS]);

#endif
