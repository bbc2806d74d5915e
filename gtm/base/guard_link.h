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

#define GTM_GUARD_SOCKET "/run/gtm-guard/%s/socket" /* by the member's name */
#define GTM_GUARD_WATCH_MS                                                \
    5000u /* as for an agent that works, and finds its write lease ending \
           */

struct gtm_guard {
    const char *socket;
    const char *data;    /* the database's folder; absolute */
    const char *service; /* its unit, if that may be killed whole; NULL = none */
    bool needed; /* somebody may rely on the guard. Else one that is asked to stop lets go */
    /* With until_ms 0, for a database on whose death nothing relies: the guard is to kill it only
     * if, for GTM_GUARD_WATCH_MS, no call has come and too few of these standbys have accepted a
     * connection. "NEEDED LOGS_IN ADDRESS PORT ADDRESS PORT…"; "" = never. The server is then not
     * moved, and GTM_OK proves nothing. NULL = a plain deadline. */
    const char *standbys;
};

/* until_ms 0: let go. GTM_OK says that the database, as it runs or would be started under the
 * guard, cannot outlive a deadline, nor the guard. GTM_ESTATE: the deadline is taken, but that
 * proof is missing; err says why, and what to do. */
int gtm_guard_hold(const struct gtm_guard *guard, uint64_t until_ms, unsigned timeout_ms,
                   struct gtm_error *err) GTM_MUST_CHECK;
/* Whether a guard answers. */
bool gtm_guard_answers(const char *path, unsigned timeout_ms);
/* Puts the calling process under the guard. System calls only: for between fork and exec. */
bool gtm_guard_enter(const char *path, unsigned timeout_ms);

#endif
