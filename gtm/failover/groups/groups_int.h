/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of this module share; nobody else includes it. Control thread. Arguments are
 * borrowed, and `groups` must not be NULL unless a function says so.
 */
#ifndef GTM_FAILOVER_GROUPS_GROUPS_INT_H
#define GTM_FAILOVER_GROUPS_GROUPS_INT_H

#include "gtm/base/map.h"
#include "gtm/coord/docs.h"
#include "gtm/failover/groups/groups.h"
#include "gtm/failover/groups/stale_writer.h"

#define GTM__LINEAGE_KEEP 100 /* the newest entries of a group's lineage, which are not deleted */
#define GTM__REFUSALS_MAX 24  /* kinds of them in one group; further ones are not counted */

/* How often one gate, by one safety rule, has refused an operator's move. */
struct gtm__refusals {
    const char *gate; /* static; NULL = the slot is free */
    char rule[REPL_NAME_BYTES];
    uint64_t count;
};

/* Where a group's primary is and where it belongs, by its lineage (home.c). Members may be
 * REPL_NOBODY. */
struct gtm__home {
    int64_t revisions[3]; /* of home, spec and own, when it was read */
    int member;           /* the last primary in the home region */
    int primary, previous;
    int64_t epoch;                      /* of `primary` */
    int64_t left_ms;                    /* when it left home, Unix time */
    char drill[GTM_OPERATION_ID_BYTES]; /* that moved it away; "" = none */
};

/* The progress of a member's rebuild, as this node has seen it. */
struct gtm__rebuild {
    unsigned percent;    /* the most so far */
    int64_t advanced_ms; /* Unix time; 0 = none was seen */
};

/* What this node keeps about a group of the configuration or of the store. */
struct gtm__group {
    bool stored;                                        /* it has a spec */
    int64_t spec_revision, own_revision, sync_revision; /* as seen last */
    uint64_t spec_ms;     /* when the spec was seen to change; monotonic */
    bool names_stale;     /* the publisher lacks its last change */
    int64_t active_epoch; /* the last ACTIVE one that the publisher was given */
    int64_t named_epoch;  /* the one that DNS answers follow */
    bool due, again;      /* compare its spec with the configuration: now; in a second */
    /* Why the spec differs from the configuration; "" = it does not, or not for long. */
    char why[REPL_TEXT_BYTES];
    struct gtm__refusals refusals[GTM__REFUSALS_MAX];
    struct gtm__home home;
    struct gtm__rebuild rebuilds[REPL_MEMBERS_MAX];
    uint64_t silent_ms[REPL_MEMBERS_MAX]; /* when each agent was last seen to be silent */
    uint64_t stopped_ms; /* since when a proxy of the previous release has led nowhere; or 0 */
    /* stale_writer.c */
    struct gtm_member_reach reach;
    int64_t peer_epoch;    /* the highest that a peer has told since etcd was lost */
    bool replaced;         /* that epoch has another primary */
    const char *withdrawn; /* why the writer's name gets SERVFAIL; NULL = it does not */
};

#define GTM__WAITERS_MAX 256
/* A caller of gtm_groups_await_change. */
struct gtm__waiter {
    void (*woken)(void *arg, bool serves);
    void *arg;
};

/* What the safety rules say of an automatic failover. That is the same for all groups. */
struct gtm__rulings {
    uintptr_t intent;  /* the configuration; only compared */
    int64_t loaded_ms; /* of that, since a later one may have the same address */
    int64_t orders_head;
    uint64_t at_ms;                       /* monotonic */
    const struct gtm_rule *headroom_rule; /* of the configuration, or NULL */
    bool headroom_overridden;
    char forbidden[REPL_TEXT_BYTES], refusing_rules[REPL_RULES_BYTES];
    struct gtm_limits limits;
};

struct gtm_groups {
    struct gtm_groups_opts opts;
    struct repl_table *table;
    struct gtm_lags lags;
    struct gtm_map *all; /* name → struct gtm__group */
    size_t stored;       /* how many of them have a spec */
    bool incomplete;     /* `all` lacks a group, because memory ran out */
    bool acts;           /* as set by gtm_groups_act */
    bool drill_overdue;  /* a drill with when_overdue: approve is overdue; a second old at most */
    struct gtm_timer *names_timer, *specs_timer, *inputs_timer;
    struct gtm__waiter waiters[GTM__WAITERS_MAX];
    size_t waiters_count;
    struct gtm_store_watch *head_watch;
    struct gtm_docs docs;                /* one commit at a time */
    char committed_for[REPL_NAME_BYTES]; /* the group of the last one; "" = none */
    /* When any group last changed; monotonic. 0 = not since opts.try_store was called. */
    uint64_t heard_ms;
    uint64_t unhealthy_ms;        /* as in struct gtm_limits */
    struct gtm__rulings *rulings; /* the last ones, for reports; NULL if memory ran out */
    uint64_t sweep_ms;            /* when the next is due; monotonic */
    struct gtm_executor *executor;
    struct gtm_error executor_error;  /* why it cannot be started */
    struct gtm_paths *paths;          /* to members; NULL until one is tried */
    bool path_broken;                 /* this node votes, and cannot connect to a member */
    struct gtm_paths *isolated_paths; /* to members, while etcd is unreachable; else NULL */
    unsigned isolated_s;              /* for how long etcd has been unreachable */
};

/* Returns whether the module is active, and the node has the role controller. */
static inline bool gtm_groups__is_controller(const struct gtm_groups *groups)
{
    return groups->acts && (groups->opts.now->node->roles & GTM_ROLE_CONTROLLER);
}

/* What a spec is made from. */
struct gtm__spec_source {
    const struct gtm_intent *intent;
    const struct gtm_group *group;
    bool named;                  /* a DNS name leads to the group */
    const struct repl_spec *old; /* the previous spec; may be NULL */
    uint32_t in_use;             /* members of `old` that must stay */
};
/* spec.c; pure. Fills in the group's spec, except for its field `intent`. Returns GTM_EINVAL if gtm
 * cannot run the group; err then says why, and what to do. */
int gtm_groups__make_spec(const struct gtm__spec_source *source, struct repl_spec *ret,
                          struct gtm_error *err) GTM_MUST_CHECK;

/* specs.c. The callback of specs_timer: compares each group that is `due` with the
 * configuration. */
void gtm_groups__on_specs(void *arg);
/* Returns whether this is an active controller, etcd takes writes, and no commit is under way. */
bool gtm_groups__may_commit(const struct gtm_groups *groups);
/* Starts a commit of fewer than GTM_STORE_CHANGES_MAX changes, of which the first puts or deletes.
 * gtm_groups__may_commit must hold. A failure becomes the `why` of that group, or is logged if
 * `group` is "". A conflict is no failure. */
void gtm_groups__commit(struct gtm_groups *groups, const char *group,
                        const struct gtm_store_change *changes, size_t count);

/* problems.c. Returns the member's report on which problems rest, or NULL. A report with the
 * group's present epoch and state counts at any age, because a problem ends when a report says so
 * and not when reports stop. Any other, such as one from before the last move, counts only while it
 * is fresh (REPL_FRESH_MS). */
const struct repl_report *gtm_groups__last_report(const struct repl_view *view, int member);
/* risks.c. Adds problems for the members that this node cannot connect to, but only if this node
 * votes. `groups` may be NULL. */
void gtm_groups__path_problems(const struct gtm_groups *groups, struct gtm_problem_list *list);
/* Tries the connections to members that are due. Call it every second. */
void gtm_groups__try_paths(struct gtm_groups *groups);

/* The members that drains and capacity allow a slow primary to move to. */
struct gtm__targets {
    const struct repl_spec *spec;
    uint32_t members;
};
/* orders.c. Returns those members; none unless the primary is slow. */
struct gtm__targets gtm_groups__slow_targets(const struct gtm_groups *groups,
                                             const struct repl_view *view);
/* Sets the world's gate `capacity` to allow only their regions. `targets` must outlive the
 * world. */
void gtm_groups__gate_targets(const struct gtm__targets *targets, struct repl_world *world);

/* successors.c. Returns the members' distances to the clients; all 0 while the primary is healthy.
 */
struct repl_distances gtm_groups__distances(const struct gtm_groups *groups,
                                            const struct repl_view *view);
/* Computes them for a group that has a primary. Pure; `picture` may be NULL. */
void gtm_groups__locate_clients(const struct gtm_intent *intent, const struct gtm_picture *picture,
                                const struct repl_view *view, struct repl_distances *ret);
/* executor.c. Passes both to the executor, which assumes no member and no distance until then. */
void gtm_executor__set_targets(struct gtm_executor *executor, const char *group, uint32_t members,
                               struct repl_distances to_clients);

/* stale_writer.c. Withdraws or restores the writer's name of each group. Call it every second. */
void gtm_groups__check_writers(struct gtm_groups *groups);

/* clients.c. Updates `silent_ms` and `stopped_ms`. Call it at each change of the group. */
void gtm_groups__note_proxies(struct gtm__group *g, const struct repl_view *view);

/* sweep.c. Deletes obsolete keys of groups, if a sweep is due and this node may commit. */
void gtm_groups__sweep(struct gtm_groups *groups);

/* orders.c. Returns whether this node votes: it is in a probing region, and is not drained. */
bool gtm_groups__is_vantage(const struct gtm_groups *groups);
/* As gtm_groups_read_now for an automatic failover, but the rules may have been evaluated up to
 * 100 ms ago, so that a walk over all groups does not cost groups times rules. Use it only to
 * report, never to decide. */
int gtm_groups__read_to_report(const struct gtm_groups *groups, const char *group,
                               struct gtm_group_now *ret, struct gtm_error *err) GTM_MUST_CHECK;
void gtm_groups__read_drills(struct gtm_groups *groups); /* sets `drill_overdue` */
/* Fills in the executor's inputs from the configuration and the store's present overrides. */
void gtm_groups__read_inputs(const struct gtm_groups *groups, struct gtm_executor_inputs *ret);
/* Sets `unhealthy_ms` if etcd is unreachable, degraded or takes no writes. Call it every second. */
void gtm_groups__check_store(struct gtm_groups *groups);

#endif
