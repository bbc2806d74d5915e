/* SPDX-License-Identifier: Apache-2.0
 *
 * The machine that follows, on every node of a cluster (gtm/traffic/verdicts/verdicts.h has the
 * flow): the leader's verdicts become facts. What its own probes see it only tells, and while no
 * verdict comes it may take out what they see down. Control thread; see live.h for what every state
 * can do.
 *
 * Happy path: gtm_state_follow_verdict … → gtm_state_followed (one publish).
 */
#ifndef GTM_TRAFFIC_STATE_FOLLOW_H
#define GTM_TRAFFIC_STATE_FOLLOW_H

#include "gtm/model/obs.h"
#include "gtm/model/verdict_doc.h"
#include "gtm/traffic/state/live.h"

/* NULL: out of memory. */
struct gtm_state *gtm_state_new_follower(const struct gtm_state_opts *opts);

/* The verdict on a pool of the present intent becomes what is known of it; what it names and the
 * intent does not is ignored, and what it does not name stays. Nothing is published yet. */
void gtm_state_follow_verdict(struct gtm_state *state, size_t pool,
                              const struct gtm_verdict_doc *doc);
/* Publishes what was followed. */
void gtm_state_followed(struct gtm_state *state);

/* --- own probes beside the verdicts (own.c) --- */

/* What own probes may take out of what verdicts call healthy, but never the last that serves in a
 * pool, or in a list of regions that a policy answers from, and in a panic no failures of content.
 * What they took out comes back when a verdict or an order makes it the last, when they see it up,
 * or when it is not theirs to decide any more. Publishes. */
enum gtm_own_checks {
    GTM_OWN_NOTHING = 0,
    GTM_OWN_ALONE, /* what no verdict comes of (policy_wait in policies/role.h) */
    GTM_OWN_KEEP,  /* that, and what they have taken out already: the store is just back */
    GTM_OWN_ALL    /* everything: there is no store */
};
void gtm_state_own_checks(struct gtm_state *state, enum gtm_own_checks may);
/* A node that was offline, frozen or cut off from all other regions has seen healthy targets fail.
 * Those failures are stale until the targets have had the time to pass again: they give no vote,
 * and after the first two causes they remove no further address. Call it at least every second,
 * before gtm_state_own_checks. `isolated`: etcd is away. `offline`: its own network seems down. */
void gtm_state_review_stale(struct gtm_state *state, bool isolated, bool offline);

/* Do vantages that know that this node sees the target down see it otherwise? */
typedef bool gtm_state_answered_fn(void *ctx, size_t pool, size_t endpoint, unsigned monitor,
                                   enum gtm_family family);
/* Looks at all that own probes see down and verdicts do not. Every second, and when it says.
 * answered NULL: nobody is heard. Takes nothing out yet: gtm_state_own_checks does. */
struct gtm_state_alone {
    size_t count;      /* addresses that own probes decide on, if they may */
    uint64_t again_ms; /* monotonic: when to look again; 0 = when something changes */
};
struct gtm_state_alone gtm_state_alone(struct gtm_state *state, gtm_state_answered_fn *answered,
                                       void *ctx);
/* Addresses that are out because of own probes. */
size_t gtm_state_isolated_out(const struct gtm_state *state);
/* Is the address one of them? Indexes of the present intent; after a first commit. */
bool gtm_state_taken_out(const struct gtm_state *state, size_t pool, size_t endpoint,
                         enum gtm_family family);
/* One target of gtm_state_alone.count. False: there is none. */
struct gtm_state_lone {
    size_t pool, endpoint; /* indexes of the present intent */
    unsigned monitor;
    enum gtm_family family;
    const char *evidence; /* borrowed; may be "" */
    int64_t since_ms;     /* Unix time */
};
bool gtm_state_lone(const struct gtm_state *state, struct gtm_state_lone *ret);

/* What this node sees of a pool: a new array (gtm_free) whose texts belong to state and live until
 * the next change. *ret_known: of these, those that are not unknown. NULL: out of memory, or
 * *ret_count is 0. */
struct gtm_obs_slot *gtm_state_observations(const struct gtm_state *state, size_t pool,
                                            size_t *ret_count, size_t *ret_known);
/* Targets of which own probes have said nothing since the start, but for heartbeats, which come
 * when they come. */
size_t gtm_state_unheard(const struct gtm_state *state);
/* What this node sees of one target. False: it is not one of the present intent's. */
bool gtm_state_observed(const struct gtm_state *state, const char *key, enum gtm_health *ret_health,
                        unsigned *ret_interval_ms);

/* How long this node's own probes have seen the address down, by the longest of its monitors; 0 =
 * they do not. After a first commit; indexes of its intent. */
uint64_t gtm_state_seen_down_ms(const struct gtm_state *state, size_t pool, size_t endpoint,
                                enum gtm_family family);

/* --- what others are told --- */

/* The verdict on a pool: addresses, weights and panic of *ret_doc are filled, the rest is the
 * caller's. Texts are borrowed until the next change. Then gtm_state_verdict_free. GTM_ENOMEM. */
int gtm_state_verdict(const struct gtm_state *state, size_t pool,
                      struct gtm_verdict_doc *ret_doc) GTM_MUST_CHECK;
void gtm_state_verdict_free(struct gtm_verdict_doc *doc);
/* Does the address serve although checks have it down, because it is needed and still answers? */
bool gtm_state_keeps(const struct gtm_verdict_address *address);

#endif
