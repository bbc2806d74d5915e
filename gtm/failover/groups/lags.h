/* SPDX-License-Identifier: Apache-2.0
 *
 * The worst lag of each standby in each half minute of the last hour, as this node heard it from
 * the primaries. It is kept in memory only, and no decision rests on it. Control thread.
 *
 * It takes 500 bytes for each member whose lag was heard within the hour. `now_ms` is monotonic.
 * Nothing fails: a lag that cannot be recorded for lack of memory reads as unknown.
 */
#ifndef GTM_FAILOVER_GROUPS_LAGS_H
#define GTM_FAILOVER_GROUPS_LAGS_H

#include "gtm/base/map.h"
#include "replication/core/group.h"

#define GTM_LAGS_STEPS   120u
#define GTM_LAGS_STEP_MS 30000u
#define GTM_LAGS_UNKNOWN (-1)

/* The history of all groups. Zero-initialise it, and release it with gtm_lags_fini. */
struct gtm_lags {
    struct gtm_map *rings; /* by "group/member" */
    uint64_t swept;        /* the step in which old ones were dropped last */
};
void gtm_lags_fini(struct gtm_lags *lags);

/* Records a lag of the member, if it is the worst of the present step. */
void gtm_lags_note(struct gtm_lags *lags, const char *group, const char *member, uint32_t lag_ms,
                   uint64_t now_ms);
/* Records the replay lag of each standby, if the group's primary has a fresh report. */
void gtm_lags_note_group(struct gtm_lags *lags, const struct repl_view *view, uint64_t now_ms);
/* Forgets the members for which nothing was recorded for an hour. Call it every second. */
void gtm_lags_sweep(struct gtm_lags *lags, uint64_t now_ms);
/* Fills in the worst lag of each step, or GTM_LAGS_UNKNOWN. The oldest is first, and the last step
 * is still under way. */
void gtm_lags_read(const struct gtm_lags *lags, const char *group, const char *member,
                   uint64_t now_ms, int64_t ret_ms[GTM_LAGS_STEPS]);

#endif
