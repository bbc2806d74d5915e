/* SPDX-License-Identifier: Apache-2.0
 *
 * What an agent asks of gtm-guard, over that one's unix socket. A guard has one database and one
 * deadline, on CLOCK_BOOTTIME. From the deadline on it kills that database, and whatever starts in
 * its place, until it is given another or is told to let go. A deadline outlives the guard; after a
 * boot it has passed.
 *
 * Each call has a connection of its own and blocks, for timeout_ms at most. Any thread.
 * GTM_ENOTFOUND: no guard listens there. Other errors: it may still do what was asked, but never
 * after a later call.
 */
#ifndef GTM_BASE_GUARD_LINK_H
#define GTM_BASE_GUARD_LINK_H

#include "gtm/base/err.h"

#include <stdint.h>
#include <sys/types.h>

#define GTM_GUARD_SOCKET "/run/gtm-guard/%s/socket" /* by the member's name */

struct gtm_guard {
    const char *socket;
    const char *data;    /* the database's folder; absolute */
    const char *service; /* its unit; NULL = none */
};

/* until_ms 0: let go. GTM_OK says that the database, as it runs or would be started by the guard,
 * cannot outlive a deadline, nor the guard. GTM_ESTATE: the deadline is taken, but that proof is
 * missing; err says why, and what to do. */
int gtm_guard_hold(const struct gtm_guard *guard, uint64_t until_ms, unsigned timeout_ms,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* Starts the database through its unit. Without one runs argv in a control group of the guard's,
 * as the caller's user, with its output to log_fd. *ret_pid: 0 if the unit has it. */
int gtm_guard_start(const struct gtm_guard *guard, const char *const *argv, int log_fd,
                    unsigned timeout_ms, pid_t *ret_pid, struct gtm_error *err) GTM_MUST_CHECK;

#endif
