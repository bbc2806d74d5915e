/* SPDX-License-Identifier: Apache-2.0
 *
 * The agent of a host. For each member and pooler in the node file's `agent`, it runs the round of
 * replication/core/member/member.h or replication/core/clients/pooler.h, and reports the result.
 * Its copy of etcd has only their groups. It keeps these files in data_dir:
 *
 *     GROUP@MEMBER.json              the member's struct repl_saved_state
 *     GROUP@MEMBER/                  the state folder of the member's driver
 *     GROUP@MEMBER.copy-OPERATION/   a drill's copy of the member, unless that has a copy_dir
 *     GROUP@POOLER.paused            exists while the agent holds that pooler's clients back
 *
 * All functions are for the loop's thread. Drivers run on threads of their own.
 */
#ifndef GTM_REPLICATION_AGENT_AGENT_H
#define GTM_REPLICATION_AGENT_AGENT_H

#include "gtm/base/buf.h"
#include "gtm/base/clock.h"
#include "gtm/base/loop.h"
#include "gtm/model/tables/node.h"
#include "replication/agent/drill_client.h"
#include "replication/driver/copy_driver.h"
#include "replication/driver/driver.h"
#include "replication/driver/pooler_driver.h"

struct repl_agent;

/* What these point to must outlive the agent. */
struct repl_agent_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock;
    const struct gtm_node *node;
    const struct repl_copy_ops *copies; /* NULL = it makes no copies for drills */
    struct repl_driver *(*open_driver)(const struct repl_driver_opts *opts);
    struct repl_pooler_driver *(*open_pooler)(const struct repl_pooler_opts *opts);
    const struct repl_client_ops *client; /* NULL: it writes no ledger */
};
/* Starts an agent, or returns NULL with err. The code is GTM_ESTATE if another process has locked
 * data_dir. Whatever else is wrong with the host is reported, and tried again. */
struct repl_agent *repl_agent_new(const struct repl_agent_opts *opts, struct gtm_error *err);
/* Appends one line, without a newline, with the state of each member and pooler. */
void repl_agent_status(const struct repl_agent *agent, struct gtm_buf *out);
/* Whether the agent should end, since its host has been removed from the cluster. Call it about
 * every second, because that is also when the agent asks etcd. */
bool repl_agent_is_removed(struct repl_agent *agent);
/* A proxy's query: may this host's member get writes, or reads? */
struct repl_serve_query {
    const char *group, *member; /* NULL = any */
    bool writes;                /* else reads, within `lag` */
    struct repl_lag_bound lag;
};
/* Answers the query without blocking. Returns GTM_OK if the member serves that, and GTM_ESTATE if
 * it does not or nobody knows. Returns GTM_ENOTFOUND if no member matches the query, and GTM_EINVAL
 * if several do. `out` gets the reason in each case. */
int repl_agent_serves(struct repl_agent *agent, const struct repl_serve_query *query,
                      char out[REPL_TEXT_BYTES]);
/* Cancels what is being done, and frees the agent, which may be NULL. The databases run on. Returns
 * false if a driver hangs: the agent is then not freed, and the process must end without freeing
 * the loop. */
bool repl_agent_free(struct repl_agent *agent);

#endif
