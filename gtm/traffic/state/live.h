/* SPDX-License-Identifier: Apache-2.0
 *
 * The live state of a node, whichever machine fills it (decide.h, follow.h): what targets say comes
 * in, orders are in force, and what was touched in one turn of the loop is published together.
 *
 * Happy path: new → restore → prepare(intent), commit → on_change … → flush → free.
 * Failure modes: a publish that fails is tried again; so is what a standalone node could not save,
 * every five seconds, and gtm_state_unsaved says so.
 */
#ifndef GTM_TRAFFIC_STATE_LIVE_H
#define GTM_TRAFFIC_STATE_LIVE_H

#include "gtm/base/clock.h"
#include "gtm/base/problems.h"
#include "gtm/coord/store.h"
#include "gtm/traffic/state/events.h"
#include "gtm/traffic/state/facts.h"
#include "health/health.h"
#include "policies/balance.h"

struct gtm_loop;
struct gtm_state;

struct gtm_state_opts {
    struct gtm_loop *loop;         /* borrowed, as all here */
    const struct gtm_clock *clock; /* NULL = the system's */
    struct gtm_store *store;
    struct gtm_events *events;
    /* Publish what touched pools answer now. 0, or the change is offered again within a second
     * (touched then empty). */
    int (*flip)(void *ctx, const struct gtm_states *states, const struct gtm_touched *touched);
    /* Called after each flip, when the facts also say which failures a panic believes. May be NULL.
     */
    void (*published)(void *ctx, const struct gtm_touched *touched);
    /* Who follows: own probes see something else of the pool; may be NULL. */
    void (*observed)(void *ctx, size_t pool);
    /* What this node's engine knows of a target; false: nothing. May be NULL. */
    bool (*report)(void *ctx, const char *key, struct health_report *ret);
    void *ctx;
};

/* Pending changes are dropped; on_change must not be called any more. NULL is fine. */
void gtm_state_free(struct gtm_state *state);

/* Reads orders from the store, and what else an earlier run of a standalone node left there; once,
 * before the first prepare. Damaged entries are logged and skipped. GTM_ENOMEM. */
int gtm_state_restore(struct gtm_state *state) GTM_MUST_CHECK;

/* The state for another intent, carrying over by name what is known. NULL: out of memory. Then
 * either commit (takes over) or gtm_state_next_free. */
struct gtm_state_next;
struct gtm_state_next *gtm_state_prepare(struct gtm_state *state, const struct gtm_intent *intent);
/* The same in two steps. The outline is most of the work and knows nothing of a state: any thread.
 * gtm_state_fill takes it, NULL too. */
struct gtm_state_next *gtm_state_outline(const struct gtm_intent *intent);
struct gtm_state_next *gtm_state_fill(struct gtm_state *state, struct gtm_state_next *outline);
const struct gtm_states *gtm_state_next_states(const struct gtm_state_next *next);
void gtm_state_commit(struct gtm_state *state, struct gtm_state_next *next);
void gtm_state_next_free(struct gtm_state_next *next); /* NULL is fine */

/* What to probe for the present intent: a new array (gtm_free) whose keys and monitors belong to
 * state and live until the next commit. NULL: out of memory, or *ret_count is 0. */
struct health_target *gtm_state_targets(const struct gtm_state *state, size_t *ret_count);

/* The key of a target: "POOL/ENDPOINT/MONITOR/4"; false when it does not fit. */
bool gtm_target_key(const struct gtm_intent *intent, size_t pool, size_t endpoint, unsigned monitor,
                    enum gtm_family family, char ret_key[HEALTH_KEY_BYTES]);

/* The same for one address of a resolved endpoint: "POOL/ENDPOINT/MONITOR/4@192.0.2.1". */
bool gtm_address_key(const struct gtm_intent *intent, size_t pool, size_t endpoint,
                     unsigned monitor, const struct gtm_network *address,
                     char ret_key[HEALTH_KEY_BYTES]);

/* Gives a resolved endpoint its addresses (gtm/model/resolved.h), and takes a reference. They are
 * answered after gtm_state_publish. GTM_ENOMEM. */
struct gtm_resolved;
int gtm_state_resolved(struct gtm_state *state, size_t pool, size_t endpoint,
                       const struct gtm_resolved *set) GTM_MUST_CHECK;
void gtm_state_publish(struct gtm_state *state);
/* fn is called when this node's checks see one address of a resolved endpoint change. NULL ends
 * that. */
typedef void gtm_state_address_fn(void *ctx, size_t pool, size_t endpoint);
void gtm_state_watch_addresses(struct gtm_state *state, gtm_state_address_fn *fn, void *ctx);

/* health_engine_opts.on_change with ctx = the state. Any thread. */
void gtm_state_on_change(void *state, const struct health_report *report, enum gtm_health old);

/* health_engine_opts.on_load and on_history with ctx = the state. Any thread. */
void gtm_state_on_load(void *state, const struct health_report *report);
void gtm_state_on_history(void *state, const struct health_report *report);
/* Forgets failures that the engine no longer has: a check that a reload has replaced never reports
 * their end. Once a second; gtm_state_balance does it too. engine may be NULL. */
void gtm_state_review_histories(struct gtm_state *state, struct health_engine *engine);

/* How old a load report of the pool's endpoints may be to count. Pure. */
uint64_t gtm_state_stale_ms(const struct gtm_intent *intent, size_t pool);
/* What a balancing policy does: "balanced within 20 % (now 8 %)"; "" when it is none. Returns out.
 */
const char *gtm_state_balance_text(const struct gtm_state *state, size_t policy,
                                   char out[POLICY_BALANCE_TEXT]);
/* In a panic: are those that are held still failing by content? The engine tells of changes of
 * health only, and down stays down when a server that answered nonsense stops answering. Every
 * second or so. */
void gtm_state_look_again(struct gtm_state *state, struct health_engine *engine);

/* Borrowed until the next change; NULL before the first commit. */
const struct gtm_facts *gtm_state_facts(const struct gtm_state *state);

/* Under "override/KEY" the store has this order now, or will have it (text NULL: none any more): it
 * is in force at once. Publishes. GTM_ECORRUPT (the one before stays in force), GTM_ENOMEM,
 * GTM_ELIMIT, GTM_ESTATE before the first commit. */
int gtm_state_order(struct gtm_state *state, const char *key, const char *text,
                    size_t len) GTM_MUST_CHECK;
/* A standalone node's: how saving an order went that is in force already. Until the store has it
 * gtm_state_unsaved says why (code, err), and the state tries again by itself. */
void gtm_state_order_saved(struct gtm_state *state, const char *key, int code,
                           const struct gtm_error *err);

/* Does a recovered endpoint wait (hold, penalty, manual failback)? GTM_ESTATE: for nothing;
 * GTM_ENOTFOUND: there is no such endpoint. */
int gtm_state_waits(const struct gtm_state *state, size_t pool, size_t endpoint) GTM_MUST_CHECK;
/* Writes what is not saved yet into the store now (before it is closed). */
void gtm_state_flush(struct gtm_state *state);
/* NULL: all is saved; else why not, since *ret_since_ms. */
const char *gtm_state_unsaved(const struct gtm_state *state, int64_t *ret_since_ms);
/* Health changes merged since the start. */
uint64_t gtm_state_changes(const struct gtm_state *state);
/* How often anything of any pool was published since the start. */
uint64_t gtm_state_published(const struct gtm_state *state);
/* That count just after the last change of a pool of gtm_state_facts; 0 if it has had none. */
uint64_t gtm_state_pool_published(const struct gtm_state *state, size_t pool);

/* Since when a state is what it is. */
struct gtm_state_age {
    const struct gtm_state *state;
    const struct gtm_clock *clock;
    int64_t started_ms, intent_loaded_ms; /* Unix time */
    uint64_t started_mono_ms;
};
/* What is wrong with where users are sent: pools, regions, and orders about them. Every node sees
 * it alike. */
void gtm_state_problems(const struct gtm_state_age *age, struct gtm_problem_list *list);
/* This node's own: what it could not save; with `checks`, loads that nobody reports to it. */
void gtm_state_problems_own(const struct gtm_state_age *age, bool checks,
                            struct gtm_problem_list *list);

#endif
