/* SPDX-License-Identifier: Apache-2.0
 *
 * `gtmctl region drain --wait-empty`: waits until a drained region's measured traffic has stopped.
 * Only measurements that began after the drain count. The header also formats that traffic for
 * other commands. Arguments are borrowed. Main thread.
 */
#ifndef GTM_CTL_OPERATIONS_WAIT_EMPTY_H
#define GTM_CTL_OPERATIONS_WAIT_EMPTY_H

#include "gtm/base/buf.h"
#include "gtm/base/json.h"
#include "gtm/ctl/ctl.h"

/* Appends "120/s", "at least 80/s", "0/s, 3 in progress" or "unknown" for a region's `measured`,
 * which may be NULL. */
void ctl_measured_text(struct gtm_buf *out, const struct gtm_json *measured);

/* The state of one wait, which ctl_empty_options initialises. Times are monotonic. The first three
 * fields are the options; the others start as zero. */
struct ctl_empty {
    /* The region is empty when it has served at most max_rate requests a second for for_ms. */
    double max_rate;
    uint64_t for_ms;
    bool skip_unmeasured;

    /* An answer has shown the drain, so its absence now means that it has ended. */
    bool drain_seen;
    uint64_t drained_ms; /* since when no endpoint of the region is seen to serve; 0 = one does */
    uint64_t empty_ms;   /* when the first of an unbroken row of empty measurements began, or 0 */
};
/* Updates the wait with one item of the API's Region, which was requested and received at these
 * times. It does no I/O. Returns CTL_OK if the region is empty. Otherwise it appends the reason to
 * `why`, and returns CTL_RUNNING (ask again), CTL_CONFLICT (the drain has ended) or CTL_DEGRADED
 * (the traffic cannot be measured). */
int ctl_empty_check(struct ctl_empty *wait, const struct gtm_json *region, uint64_t asked_ms,
                    uint64_t answered_ms, struct gtm_buf *why);

/* Initialises *ret from the command line. Returns CTL_OK, or CTL_USAGE after printing the error. */
int ctl_empty_options(const struct ctl *ctl, struct ctl_empty *ret);
/* Polls gtmd until the region is empty or the time is over, prints which, and returns an exit code.
 * Call it after the drain has been accepted. */
int ctl_empty_wait(struct ctl *ctl, struct ctl_empty *wait, const char *region);

#endif
