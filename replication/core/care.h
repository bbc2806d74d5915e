/* SPDX-License-Identifier: Apache-2.0
 *
 * Which standbys only a rebuild can repair. The operator's requests for one are in machine.h. Pure.
 */
#ifndef GTM_REPLICATION_CORE_CARE_H
#define GTM_REPLICATION_CORE_CARE_H

#include "replication/core/group.h"

/* Is this a MySQL standby that cannot go on from its data? It cannot take over, and keeps its data
 * until the copy works, so an operator may rebuild it however few members are intact. `db` may be
 * newer than the member's report. */
bool repl_needs_copy(const struct repl_view *view, int member, const struct repl_database *db);

#endif
