/* SPDX-License-Identifier: Apache-2.0
 *
 * What the units of gtm/cluster/ share and nobody else includes.
 */
#ifndef GTM_CLUSTER_CLUSTER_INT_H
#define GTM_CLUSTER_CLUSTER_INT_H

#include "gtm/cluster/canary.h"
#include "gtm/cluster/cluster.h"
#include "gtm/cluster/etcd_access.h"
#include "gtm/cluster/etcd_leader.h"
#include "gtm/cluster/members.h"
#include "gtm/traffic/verdicts/verdicts.h"

struct gtm_timer;

enum gtm_cluster__life {
    GTM_CLUSTER__OPEN = 0, /* there is a store */
    GTM_CLUSTER__STARTED,
    GTM_CLUSTER__SERVES,
    GTM_CLUSTER__PAUSED, /* another process is taking over: the entry is that one's */
    GTM_CLUSTER__STOPPED
};

struct gtm_cluster {
    struct gtm_cluster_opts opts;
    enum gtm_cluster__life life;
    struct etcdc *client;
    struct gtm_membership *membership;
    struct gtm_store *store;
    struct gtm_state *state;
    struct gtm_events *events;
    struct gtm_leader *leader;
    struct gtm_resign *resign;
    struct gtm_registry *registry;
    struct gtm_canaries *canaries;
    struct gtm_members members;
    struct gtm_slow_members *slow;
    struct gtm_etcd_handover handover;
    /* By endpoint. The nodes' entries, which tell it, expire while etcd is slow. */
    char etcd_regions[ETCDC_ENDPOINTS_MAX][GTM_NAME_MAX + 1];
    uint64_t etcd_regions_ms;
    struct gtm_etcd_access etcd_access;
    uint64_t etcd_misplaced_ms; /* etcd_leader.c: when the leader was last found beside a primary */
    uint64_t etcd_move_ms;      /* no move begins before then; both are monotonic */
    struct gtm_map *absent; /* roster.c: name → uint64_t, since when (monotonic); may be NULL */
    struct gtm_store_watch *leaders, *orders, *hosts;
    struct gtm_verdicts *verdicts;
    struct gtm_timer *look;
    enum policy_role_mode mode, duty; /* struct policy_role */
    const char *why;                  /* a fixed text */
    int64_t mode_since_ms;
    uint64_t away_since_ms, leader_gone_ms; /* monotonic; 0 = it is not */
    struct gtm_state_alone alone;           /* of the last look */
    uint64_t rejoin_ms; /* until when own checks may remove, though no more isolated; monotonic */
    int64_t lease, intent_told; /* as told to the parts */
    bool drained;
    bool belonged;             /* etcd has shown in this run that its host was not removed */
    bool told_of_removal;      /* by another node */
    uint64_t removed_since_ms; /* monotonic; or 0 */
    bool leaves;               /* it will end soon */
    const char *fault;         /* as opts.fault said last */
    bool yields;               /* it has a fault, and another controller is better off */
};

/* May this node's observations count? *ret_why (may be NULL): for people, "" when they may. */
bool gtm_cluster__fit(const struct gtm_cluster *cluster, const char **ret_why);
/* gtm_registry_name is another. */
void gtm_cluster__name_changed(struct gtm_cluster *cluster);
/* Looks whether it has to leave leading to others; every second. */
void gtm_cluster__yield(struct gtm_cluster *cluster);
/* Something that the mode depends on has changed: looks again, soon. */
void gtm_cluster__poke(struct gtm_cluster *cluster);

/* etcd_leader.c: every second. */
void gtm_cluster__place_etcd_leader(struct gtm_cluster *c);

/* etcd_hosts.c */
void gtm_cluster__members_changed(void *cluster);
/* Whether the first endpoint is this region's member, as etcd.move_leader promises. */
bool gtm_cluster__first_is_local(const struct gtm_cluster *cluster);
/* Ends the process if its host is removed, unless it still follows etcd since before that. */
void gtm_cluster__check_removal(struct gtm_cluster *cluster);

/* roster.c: marks the nodes that have been absent for too long. */
void gtm_cluster__roster_second(struct gtm_cluster *cluster);
/* Does an override drain the node of this name, or is its host removed? */
bool gtm_cluster__is_drained(const struct gtm_cluster *cluster, const char *name);

/* parts.c: verdicts, resigning. */
int gtm_cluster__make_parts(struct gtm_cluster *cluster) GTM_MUST_CHECK; /* GTM_ENOMEM */
void gtm_cluster__free_parts(struct gtm_cluster *cluster);
/* cluster->duty is a new one. */
void gtm_cluster__duty_changed(struct gtm_cluster *cluster);
/* Mode or canaries changed, or something has waited long enough: may own checks remove anything? */
void gtm_cluster__isolation(struct gtm_cluster *cluster);
/* Leased keys need another lease. */
void gtm_cluster__session_changed(struct gtm_cluster *cluster);

#endif
