/* SPDX-License-Identifier: Apache-2.0
 *
 * The setup commands. Each gathers facts, and lets a pure function fill a plan from them. None of
 * them changes anything: apply.h does that. Each takes a lock that lasts until the process ends.
 * What is wrong becomes a refusal of the plan. Arguments are borrowed for as long as the plan
 * lives. Blocks. One thread.
 */
#ifndef GTM_CTL_SETUP_SETUP_H
#define GTM_CTL_SETUP_SETUP_H

#include "gtm/ctl/setup/cluster.h"

struct setup_init_args {
    const char *name, *zone;
    const char *const *hosts; /* each REGION=ADDRESS */
    size_t hosts_count;
    const char *witness;       /* the same, or NULL */
    const char *etcd;          /* URL,… or NULL */
    struct setup_tls etcd_tls; /* paths, or NULL */
    const char *folder;
    const char *contexts; /* the path of gtmctl.yaml */
};
/* Names the hosts and places the members of etcd. False: the arguments are wrong. Pure. */
bool setup_lay_out(struct setup_plan *plan, const struct setup_init_args *args,
                   struct setup_cluster *ret);
/* `wanted` is from setup_lay_out. */
void setup_init(struct setup_plan *plan, const struct setup_init_args *args,
                const struct setup_cluster *wanted);

struct setup_invite_args {
    const char *host; /* REGION=ADDRESS */
    const char *folder;
    bool etcd_member, agent_only;
};
void setup_invite(struct setup_plan *plan, const struct setup_invite_args *args);

struct setup_join_args {
    const char *text;   /* of the join file */
    const char *source; /* names that text in messages */
    /* After etcd was lost: the epoch of the new, empty one, and its client URLs as URL,… */
    uint64_t new_etcd;
    const char *etcd;
};
void setup_join(struct setup_plan *plan, const struct setup_join_args *args);

struct setup_enroll_args {
    const char *group;
    const char *member;  /* NULL: pg-HOST */
    const char *cluster; /* VERSION/NAME, or NULL for the only one */
    bool standby, listen;
};
void setup_enroll(struct setup_plan *plan, const struct setup_enroll_args *args);

#endif
