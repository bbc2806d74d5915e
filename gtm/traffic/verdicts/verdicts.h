/* SPDX-License-Identifier: Apache-2.0
 *
 * How nodes agree on what is down. Every node has all four parts, so that any of them can lead, or
 * go on alone. Control thread.
 *
 *   own probes ─► state, which follows ─► observer ─► obs/<node>/<pool>              (leased)
 *                                                    │ every node's copy of the store
 *                 ┌──────────────────────────────────┘
 *                 ▼
 *   quorum table ─► conductor, with a state of its own that decides, while this node
 *                     │ leads: verdict/<pool> and view/rev, guarded
 *                     │ merges, since nobody leads: straight into state, unpublished
 *                     ▼
 *   verdict/<pool>, override/… in the copy ─► follower ─► state ─► answers
 *
 *   observer      what this node sees, for the others                        observer.h
 *   quorum table  what all see, and what enough of them agree on             quorum_table.h
 *   conductor     what the leader says about it                              conductor.h
 *   follower      what holds here, also while the store is away              follower.h
 *
 * Whose duty it is to lead, and whether the store is heard, is worked out elsewhere and told here
 * (gtm_verdicts_duty, gtm_verdicts_own_checks).
 *
 * Happy path: new → intent → session → duty, whenever one of them is another; second; free.
 */
#ifndef GTM_TRAFFIC_VERDICTS_VERDICTS_H
#define GTM_TRAFFIC_VERDICTS_VERDICTS_H

#include "gtm/base/problems.h"
#include "gtm/coord/leader.h"
#include "gtm/traffic/verdicts/ballot.h"
#include "gtm/traffic/verdicts/follower.h"
#include "gtm/traffic/verdicts/quorum_table.h"

struct gtm_verdicts;

struct gtm_verdicts_opts {
    struct gtm_loop *loop; /* borrowed, as all here but names */
    const struct gtm_clock *clock;
    const struct gtm_clock *common; /* its time of day is that of most nodes: a leader times by it
                                       what the next one goes on with */
    struct gtm_store *store;
    struct gtm_events *events;
    struct gtm_state *state;   /* that follows */
    const char *node, *region; /* copied */
    bool observes;             /* roles: [health] */
    struct gtm_lead lead;
    /* health_engine_check_now for this key; may be NULL. */
    void (*check_now)(void *ctx, const char *key);
    /* A new view is in force; may be NULL. */
    void (*on_view)(void *ctx, int64_t rev);
    /* gtm_verdicts_unanswered_ms may be another; may be NULL. */
    void (*poke)(void *ctx);
    void *ctx;
};
struct gtm_verdicts *gtm_verdicts_new(const struct gtm_verdicts_opts *opts); /* NULL: no memory */
/* Before the store is closed. NULL is fine. */
void gtm_verdicts_free(struct gtm_verdicts *verdicts);

/* The state has committed another intent, or it is only another revision of it. Deciding goes by it
 * a few turns of the loop later. Without memory the last verdicts stand, and nothing is decided
 * here until gtm_verdicts_second has found some. */
void gtm_verdicts_intent(struct gtm_verdicts *verdicts, int64_t revision);
/* The lease of what this node says; 0 = it has no vote. */
void gtm_verdicts_session(struct gtm_verdicts *verdicts, int64_t lease);
/* policy_role's duty, also when it is the same. */
void gtm_verdicts_duty(struct gtm_verdicts *verdicts, enum policy_role_mode duty);
/* Own checks took something out, or do so no more: what was heard meanwhile may deny it. */
void gtm_verdicts_look(struct gtm_verdicts *verdicts);
/* What this node sees of the pool has changed: gtm_state_opts.observed. */
void gtm_verdicts_observed(struct gtm_verdicts *verdicts, size_t pool);
/* Every second. engine may be NULL. */
void gtm_verdicts_second(struct gtm_verdicts *verdicts, struct health_engine *engine);

/* What this node sees down and no verdict comes of. heard: words of other vantages are answers.
 * gtm_verdicts_own_checks must follow. */
struct gtm_state_alone gtm_verdicts_alone(struct gtm_verdicts *verdicts, bool heard);
/* gtm_follower_own_checks */
void gtm_verdicts_own_checks(struct gtm_verdicts *verdicts, const struct gtm_follower_own *own);

/* Since when a leader has left unanswered what observations say (policies/role.h); 0 = it has not.
 */
uint64_t gtm_verdicts_unanswered_ms(const struct gtm_verdicts *verdicts);
/* Has this node told the others what it sees, and is there a verdict on all that vantages agree on?
 * Until then a node that begins may go by what was true before it was away. */
bool gtm_verdicts_caught_up(const struct gtm_verdicts *verdicts);
/* The fence of whoever wrote the newest view in the store's copy; 0 = none. */
int64_t gtm_verdicts_view_fence(const struct gtm_verdicts *verdicts);
/* Regions that do not reach what the others do. */
void gtm_verdicts_problems(const struct gtm_verdicts *verdicts, struct gtm_problem_list *list);
/* For questions that only one of the parts can answer. They live as long as this. */
const struct gtm_quorum_table *gtm_verdicts_table(const struct gtm_verdicts *verdicts);
const struct gtm_follower *gtm_verdicts_follower(const struct gtm_verdicts *verdicts);

#endif
