/* SPDX-License-Identifier: Apache-2.0
 *
 * Orderly stops of a member's server: its host shuts down, its systemd unit is being stopped, or an
 * operator has asked for a restart. The agent announces the stop in its report, and waits:
 *
 *     report.stopping ► the names leave the member out, and other voters replace it
 *                     ► a primary is switched over (failover.on_shutdown) ► the server stops
 *
 * No proof rests on any of this: a server may stop at any moment. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_STOPPING_H
#define GTM_REPLICATION_CORE_MEMBER_STOPPING_H

#include "replication/core/failover/machine.h"
#include "replication/core/member/member.h"

/* Returns true if systemd may go on with its stop: the group is ready for it, or will not be. The
 * agent sets runtime->unit_stops first, and goes on with its rounds while it polls this. */
bool repl_may_stop(const struct repl_runtime *runtime, const struct repl_view *view, int me);
/* Fills in the change that asks the agent to restart the server that runs now; a primary, which
 * must be PostgreSQL, in place. ret->text says what follows. Returns GTM_ESTATE, with err, if that
 * is not safe now. */
int repl_request_restart(const struct repl_view *view, int member, struct repl_change *ret,
                         struct gtm_error *err) GTM_MUST_CHECK;

#endif
