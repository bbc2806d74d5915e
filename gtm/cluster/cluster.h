/* SPDX-License-Identifier: Apache-2.0
 *
 * A node among others: what a node with an `etcd:` section has beside a standalone one. The control
 * thread owns everything here.
 *
 *   etcd's link, leader/…, verdicts' disputes, canaries
 *        │ every second, and when one of them changes
 *        ▼
 *   policies/role.h ─► mode: what this node's answers follow      ─► node/<name>, GET /status
 *                  └─► duty: whether it follows, leads or merges  ─►
 * gtm/traffic/verdicts/verdicts.h
 *
 * The state of a standalone node decides by itself (gtm/traffic/state/decide.h); in a cluster it
 * follows (gtm/traffic/state/follow.h): its facts come from verdicts, its slots are only this
 * node's own observations.
 *
 *   registry.h       who is there: node/<name>, this node's own and the others'
 *   roster.h         who should be there
 *   peers.h          the other nodes, asked directly
 *   told.h           what nodes tell each other of their problems
 *   resign.h         leadership given up by word of any node
 *   shared_cookie.h  the secret of DNS cookies that all nodes have
 *   losses.h         what a restored backup of etcd lacks
 *   last_snapshot.h  when a snapshot was last saved
 *   canary.h         does this node's own network work?
 *   members.h        do all members of etcd answer?
 *   etcd_leader.h    etcd's leader stays away from primaries
 *
 * Happy path: open → (the store is there; the state is made) → start → serve → second … → stop →
 * (the store is closed) → free.
 */
#ifndef GTM_CLUSTER_CLUSTER_H
#define GTM_CLUSTER_CLUSTER_H

#include "gtm/base/clock.h"
#include "gtm/base/err.h"
#include "gtm/base/json.h"
#include "gtm/base/metrics.h"
#include "gtm/base/problems.h"
#include "gtm/cluster/last_snapshot.h"
#include "gtm/cluster/levels.h"
#include "gtm/cluster/losses.h"
#include "gtm/cluster/peers.h"
#include "gtm/cluster/registry.h"
#include "gtm/cluster/resign.h"
#include "gtm/cluster/roster.h"
#include "gtm/cluster/shared_cookie.h"
#include "gtm/cluster/told.h"
#include "gtm/coord/leader.h"
#include "gtm/coord/membership.h"
#include "gtm/traffic/publish/publish.h"
#include "policies/role.h"

#include <stdbool.h>
#include <stdint.h>

#define GTM_CLUSTER_REMOVED_MS 30000 /* for which the node of a removed host goes on answering */

struct gtm_cluster;
struct gtm_events;
struct gtm_state;
struct gtm_verdicts;
struct health_engine;

struct gtm_peers;
struct gtm_cluster_opts {
    struct gtm_loop *loop; /* borrowed, as all here */
    const struct gtm_clock *clock;
    const struct gtm_clock *common; /* its time of day is that of most nodes */
    const struct gtm_in_force *now; /* node and intent are there from the start */
    struct gtm_told *told;          /* what is wrong with this node */
    struct gtm_peers *const *peers; /* points to NULL while the node has no peers */
    int64_t started_ms;             /* Unix time */
    /* The revision of the intent that is served here; 0 = none yet. */
    int64_t (*served)(void *ctx);
    /* What keeps this node from doing all that others can, as a constant text; NULL: nothing. Such
     * a node is the last choice for a canary, and leaves leading to another. */
    const char *(*fault)(void *ctx);
    /* health_engine_check_now for this key. */
    void (*check_now)(void *ctx, const char *key);
    /* The "credentials" of this node's entry (registry.h), new; NULL: not known yet. */
    struct gtm_json *(*credentials)(void *ctx);
    /* For etcd_leader.h: is the region drained, or has it a primary that fails over automatically?
     * Is any primary being moved? */
    bool (*shunned)(void *ctx, const char *region);
    bool (*primary_moves)(void *ctx);
    /* The node must end now, because its host has been removed from the cluster. */
    void (*removed)(void *ctx);
    void *ctx;
};
/* Makes the etcd client and opens the store. lock_fd as in gtm_store_etcd_open, which takes it. */
int gtm_cluster_open(const struct gtm_cluster_opts *opts, int lock_fd, struct gtm_cluster **ret,
                     struct gtm_error *err) GTM_MUST_CHECK;
/* The caller's, to close between gtm_cluster_stop and gtm_cluster_free. */
struct gtm_store *gtm_cluster_store(const struct gtm_cluster *cluster);
/* The rest: session, election, watches. state follows, and has its first intent. GTM_ENOMEM. */
int gtm_cluster_start(struct gtm_cluster *cluster, struct gtm_state *state,
                      struct gtm_events *events) GTM_MUST_CHECK;
/* Resigns, lets go. Before the store is closed. NULL is fine. */
void gtm_cluster_stop(struct gtm_cluster *cluster);
void gtm_cluster_free(struct gtm_cluster *cluster);

/* Is there anything that this node should wait for before it answers (gtm_verdicts_caught_up)? Not
 * without etcd, nor without a vote. */
bool gtm_cluster_caught_up(const struct gtm_cluster *cluster);
/* What distance adds to the time that catching up may take: some of etcd's answers in a row. */
uint64_t gtm_cluster_catch_up_ms(const struct gtm_cluster *cluster);
/* Must this node stay out, because of its release (levels.h)? cluster may be NULL. */
bool gtm_cluster_is_refused(const struct gtm_cluster *cluster);
/* Writes something: a node that does not cannot know that etcd takes no changes. */
void gtm_cluster_try_store(struct gtm_cluster *cluster);
/* Answers are served. */
void gtm_cluster_serve(struct gtm_cluster *cluster);
/* Another process is taking over: this one writes its entry no more. false: it goes on after all.
 */
void gtm_cluster_pause(struct gtm_cluster *cluster, bool paused);
/* This node will end soon: it leads no more, and does all else as before. NULL is fine. */
void gtm_cluster_leave(struct gtm_cluster *cluster);
/* Every second while answers are served. engine: NULL without the role health. */
void gtm_cluster_second(struct gtm_cluster *cluster, struct health_engine *engine);
/* What this node sees of the pool has changed (gtm_state_opts.observed). */
void gtm_cluster_observed(struct gtm_cluster *cluster, size_t pool);
/* Another intent is in force, or another node file. */
void gtm_cluster_intent_changed(struct gtm_cluster *cluster);

/* This node's own leadership, for whoever acts while it leads. Valid until gtm_cluster_free. */
struct gtm_lead gtm_cluster_lead(struct gtm_cluster *cluster);
struct gtm_resign *gtm_cluster_resign(struct gtm_cluster *cluster);

/* NULL before gtm_cluster_start and after gtm_cluster_stop. */
const struct gtm_verdicts *gtm_cluster_verdicts(const struct gtm_cluster *cluster);
enum policy_role_mode gtm_cluster_mode(const struct gtm_cluster *cluster);
/* The view/rev and the intent revision that are served here; 0 = none yet. */
int64_t gtm_cluster_view(const struct gtm_cluster *cluster);
int64_t gtm_cluster_intent(const struct gtm_cluster *cluster);
/* This node has stepped back from a revision (gtm/traffic/publish/kept.h), and etcd knows of no
 * node that serves it. */
bool gtm_cluster_all_shun(const struct gtm_cluster *cluster);
/* The fault of this node as it was last seen; NULL: it has none. */
const char *gtm_cluster_fault(const struct gtm_cluster *cluster);
/* Can the name servers that have a later revision do without this one? False without etcd. */
bool gtm_cluster_is_left_behind(const struct gtm_cluster *cluster);
/* It is registered, and no other process has its name. */
bool gtm_cluster_has_name(const struct gtm_cluster *cluster);
/* Another node has said that this host is removed. The node ends unless etcd still answers it. */
void gtm_cluster_hear_removal(struct gtm_cluster *cluster);
/* An order drains this node: it answers, but is no vantage and no candidate. */
bool gtm_cluster_drained(const struct gtm_cluster *cluster);
/* What a restart without etcd would begin with is on disk. */
bool gtm_cluster_saved(const struct gtm_cluster *cluster);
/* What is wrong with the cluster, as all nodes see it, and with this node's place in it. NULL: a
 * standalone node, nothing. */
void gtm_cluster_problems(const struct gtm_cluster *cluster, struct gtm_problem_list *list);
void gtm_cluster_problems_own(const struct gtm_cluster *cluster, struct gtm_problem_list *list);
void gtm_cluster_metrics(const struct gtm_cluster *cluster, struct gtm_metrics *m);
/* How many etcd.endpoints names; *ret_away of them have not answered twice in a row. */
size_t gtm_cluster_etcd_members(const struct gtm_cluster *cluster, size_t *ret_away);
/* etcd's members with what this node knows of them. Returns how many: 0 unless this is a joined
 * host that has heard them from etcd. */
struct gtm_etcd_seat {
    struct gtm_listed_member member;
    bool asked, healthy, leads; /* the last two are false until it was asked */
};
size_t gtm_cluster_etcd_seats(const struct gtm_cluster *cluster,
                              struct gtm_etcd_seat ret[GTM_MEMBERSHIP_MAX]);
/* Takes the next step towards etcd without that member, which first hands its leadership over.
 * Call it until the member is no longer listed. Returns why the last try has failed, or "". */
const char *gtm_cluster_remove_etcd_member(struct gtm_cluster *cluster, uint64_t id);
/* Appends the client URLs of the last known voters, as all hosts reach them, with commas between.
 */
void gtm_cluster_etcd_urls(const struct gtm_cluster *cluster, struct gtm_buf *out);
/* Has the member of etcd at this URL been answering here? See gtm_members_answers. */
bool gtm_cluster_etcd_answers(const struct gtm_cluster *cluster, const char *url);
/* Grows when a vantage changes its vote, or gains or loses the right to one. */
uint64_t gtm_cluster_votes_changed(const struct gtm_cluster *cluster);
/* For GET /status: adds "cluster": {mode, why, leader, store, view, intent, nodes}. */
void gtm_cluster_status(struct gtm_cluster *cluster, struct gtm_json *item);

#endif
