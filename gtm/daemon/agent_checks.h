/* SPDX-License-Identifier: Apache-2.0
 *
 * An agent's listener for the health checks of proxies. It changes nothing, and knows no users.
 * The loop's thread.
 */
#ifndef GTM_DAEMON_AGENT_CHECKS_H
#define GTM_DAEMON_AGENT_CHECKS_H

#include "replication/agent/agent.h"

struct gtmd_checks;

/* Borrows the agent, and what opts does. NULL with err. */
struct gtmd_checks *gtmd_checks_new(const struct repl_agent_opts *opts, struct repl_agent *agent,
                                    struct gtm_error *err);
void gtmd_checks_free(struct gtmd_checks *checks); /* NULL is fine */

#endif
