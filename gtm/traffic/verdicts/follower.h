/* SPDX-License-Identifier: Apache-2.0
 *
 * Verdicts and orders from the store's copy into the followed state: all verdicts of one revision
 * together, then one publish, or one for each turn that they take. At the start it takes what the
 * saved copy has (static stability). A pool never goes back to an older revision of its verdict.
 * Control thread.
 *
 * Failure modes: a document that is damaged or newer keeps the last one in force and is a problem
 * (gtm_follower_bad). What no verdict comes of is its own checks' to take out, see
 * gtm_state_own_checks.
 */
#ifndef GTM_TRAFFIC_VERDICTS_FOLLOWER_H
#define GTM_TRAFFIC_VERDICTS_FOLLOWER_H

#include "gtm/base/clock.h"
#include "gtm/coord/store.h"
#include "gtm/traffic/state/state.h"
#include "policies/role.h"

struct gtm_conductor;
struct gtm_follower;

struct gtm_follower_opts {
    struct gtm_loop *loop;
    const struct gtm_clock *clock; /* NULL = the system's */
    struct gtm_store *store;
    struct gtm_state *state; /* that follows */
    /* A new view is in force; may be NULL. */
    void (*on_view)(void *ctx, int64_t rev);
    void *ctx;
};
struct gtm_follower *gtm_follower_new(const struct gtm_follower_opts *opts); /* NULL: no memory */
void gtm_follower_free(struct gtm_follower *follower);                       /* NULL is fine */
/* Told of views and orders, asked whether it merges; NULL: nobody. */
void gtm_follower_conductor(struct gtm_follower *follower, struct gtm_conductor *conductor);

/* After the first commit of the state, and after each later one: takes all verdicts of the copy,
 * the first time at once, later in turns. */
void gtm_follower_intent(struct gtm_follower *follower);
/* Tells the conductor, which must be there, its mode: when that ends a merge, the store's verdicts
 * are in force again, all of them. */
void gtm_follower_mode(struct gtm_follower *follower, enum policy_role_mode mode);
/* What decides how much own checks may take out. */
struct gtm_follower_own {
    bool isolated;      /* the store is away: all that they see down */
    bool rejoins;       /* just back from that: what they took out stays out, and no more goes */
    bool allowed;       /* dns.when_isolated is `local` */
    bool have_canaries; /* without one something of this node's own targets must be up */
    bool canaries_fit;  /* gtm_canaries_fit */
};
/* Neither isolated nor back from it: only what they are alone with. */
void gtm_follower_own_checks(struct gtm_follower *follower, const struct gtm_follower_own *own);
/* gtm_state_alone; gtm_follower_own_checks must follow. */
struct gtm_state_alone gtm_follower_alone(struct gtm_follower *follower,
                                          gtm_state_answered_fn *answered, void *ctx);

int64_t gtm_follower_view(const struct gtm_follower *follower); /* in force; 0 = none yet */
/* Why own checks may remove nothing although it is theirs to decide; "" otherwise. */
const char *gtm_follower_own_why(const struct gtm_follower *follower);
/* Documents that could not be read: how many, one of them with the reason and since when. */
size_t gtm_follower_bad(const struct gtm_follower *follower, char ret_key[160], char ret_why[160],
                        int64_t *ret_since_ms);

#endif
