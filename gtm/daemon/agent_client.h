/* SPDX-License-Identifier: Apache-2.0
 *
 * Names and outages for an agent that writes a drill's ledger.
 */
#ifndef GTM_DAEMON_AGENT_CLIENT_H
#define GTM_DAEMON_AGENT_CLIENT_H

#include "replication/agent/drill_client.h"

extern const struct repl_client_ops gtmd_agent_client;

#endif
