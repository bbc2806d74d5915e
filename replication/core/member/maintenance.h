/* SPDX-License-Identifier: Apache-2.0
 *
 * Which standbys only a rebuild can repair. machine.h declares the operator's commands for
 * maintenance and rebuilds. Pure; any thread.
 */
#ifndef GTM_REPLICATION_CORE_MEMBER_MAINTENANCE_H
#define GTM_REPLICATION_CORE_MEMBER_MAINTENANCE_H

#include "replication/core/group.h"

/* Returns true for a MySQL or MariaDB standby that cannot go on from its data. It cannot take over,
 * and keeps its data until the copy works, so an operator may rebuild it however few members are
 * intact. `db` may be newer than the member's report. */
bool repl_needs_copy(const struct repl_view *view, int member, const struct repl_database *db);
/* Returns true for a standby that streams, applies at once, and is not known to lack anything. */
bool repl_is_complete(const struct repl_view *view, int member);

#endif
