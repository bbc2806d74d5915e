/* SPDX-License-Identifier: Apache-2.0
 *
 * The commands that set a cluster up. Only join tokens, db connect and store secure involve gtmd.
 * Handlers as in commands.h. One thread.
 */
#ifndef GTM_CTL_CLUSTER_CMD_SETUP_H
#define GTM_CTL_CLUSTER_CMD_SETUP_H

#include "gtm/ctl/ctl.h"

int ctl_cert_renew(struct ctl *ctl);
int ctl_init(struct ctl *ctl);
int ctl_join_cluster(struct ctl *ctl);
int ctl_node_invite(struct ctl *ctl);
int ctl_replication_connect(struct ctl *ctl);
int ctl_replication_enroll(struct ctl *ctl);
int ctl_replication_proxy(struct ctl *ctl);
int ctl_store_secure(struct ctl *ctl);

struct setup_plan;
/* Prints lines, or nothing for NULL. Sentences are folded, but indented lines are not, since they
 * are there to be pasted. */
void ctl_setup_show(const char *lines);
/* Prints why the plan is refused. Returns `code`, or CTL_FAILED if memory has run out. */
int ctl_setup_refusals(const struct setup_plan *plan, int code);
/* Shows the plan, asks if it has a risk, and takes its steps. `changed`: the command has done
 * something beside the plan. Returns the exit code. */
int ctl_setup_carry_out(const struct ctl *ctl, struct setup_plan *plan, bool changed);
struct setup_invitation;
/* Gives the cluster what it keeps for a token. Returns the exit code. *ret_until is the expiry. */
int ctl_deposit_token(struct ctl *ctl, struct setup_plan *plan,
                      const struct setup_invitation *invitation, const char **ret_until);
/* The text of a join file or an access file, from standard input for "-". New, or NULL after having
 * said why not. `source` names it in messages. */
char *ctl_read_handed_file(const char *path, const char *source);

#endif
