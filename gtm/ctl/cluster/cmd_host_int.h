/* SPDX-License-Identifier: Apache-2.0
 *
 * One run of a command that changes hosts. cmd_host.c takes its steps, and cmd_host_effects.c says
 * what they mean for the rest of the cluster. The job owns its plan and JSON. Main thread.
 */
#ifndef GTM_CTL_CLUSTER_CMD_HOST_INT_H
#define GTM_CTL_CLUSTER_CMD_HOST_INT_H

#include "gtm/ctl/cluster/cmd_setup.h"
#include "gtm/ctl/reply.h"
#include "gtm/ctl/setup/setup.h"

struct job {
    struct ctl *ctl;
    struct setup_plan plan; /* of the invitation; it owns the texts */
    struct setup_invitation invitation;
    struct gtm_json *listed;  /* the HostList at the beginning */
    struct gtm_json *leaving; /* copies of the rows of the hosts that leave or move */
    bool moves;               /* the one in `leaving` is the invited host */
    bool lost_disk;           /* it is that too, at the same address, and gets a new issuer */
    bool keeps_access;        /* a host that has left may */
    bool issuer_listed;       /* see setup_host_issuers */
    size_t warned_members;    /* the size of etcd that the user has been warned of */
};

#define SAY(job, ...) ctl_setup_show(setup_text(&(job)->plan, __VA_ARGS__))

static inline bool has_state(const struct gtm_json *row, const char *state)
{
    return ctl_has(row, "state", state);
}

/* Before a removal without a successor: refuses with CTL_BLOCKED if no name server or member of
 * etcd would remain, and warns of a weak quorum. */
int ctl_host__check_remaining(struct job *job);
/* Once a removal has settled: says what the host can still do, and sets keeps_access. row: the
 * host's in the HostList now. removal: the last HostRemoval. */
void ctl_host__check_access(struct job *job, const struct gtm_json *row,
                            const struct gtm_json *removal);
/* Replaces or names what the secret key opens on the old disk of the host in `row`, which has a
 * copy of etcd. Keys that were made after the time `revoked` stay; with NULL, none does. */
void ctl_host__replace_secrets(struct job *job, const struct gtm_json *row, const char *revoked);
/* After the last step: prints what still needs a person. listed: the HostList now, or NULL. */
void ctl_host__report(struct job *job, const struct gtm_json *listed);

#endif
