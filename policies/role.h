/* SPDX-License-Identifier: Apache-2.0
 *
 * What a node does with what it knows: its rules of conduct as one pure state table.
 *
 *     store    leader                          mode      answers follow
 *     fresh    another's key stands            FOLLOW    verdicts in the store
 *     fresh    own, session surely valid       LEAD      verdicts in the store, written by this
 *                                                        node
 *     fresh    none for POLICY_LEADERLESS_MS   MERGE     its own merge of the observations,
 *                                                        unpublished
 *     fresh    (any), but no verdict comes of  ISOLATED  as before, but own checks take out what
 *              what this node sees                       has waited in vain (policy_wait)
 *     away     (unknown)                       ISOLATED  last verdicts; own checks may only remove
 *     refused  (unknown)                       HELD      last verdicts; own checks may only remove
 *
 * A leader that stopped writing though its key stands (its view/rev does not move while
 * observations contradict it for POLICY_LEADERLESS_MS) counts as none: moving traffic never waits
 * for an election. A leader that has just stopped answering this node is given no such time.
 * Who merges goes on until a leader acts: it never falls back to verdicts that
 * its users left already, neither when a leader comes and goes nor before a new one has written.
 */
#ifndef POLICIES_ROLE_H
#define POLICIES_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#define POLICY_LEADERLESS_MS 1500u

enum policy_role_mode {
    POLICY_ROLE_START = 0, /* nothing known yet: as FOLLOW */
    POLICY_ROLE_FOLLOW,
    POLICY_ROLE_LEAD,
    POLICY_ROLE_MERGE,
    POLICY_ROLE_ISOLATED,
    POLICY_ROLE_HELD,
    POLICY_ROLE_COUNT
};
const char *policy_role_word(enum policy_role_mode mode); /* "follow", … */

struct policy_role_input {
    uint64_t now_ms;         /* monotonic */
    bool fresh, refused;     /* the store's link */
    bool alone;              /* own checks decide on something (policy_wait), and may */
    uint64_t away_since_ms;  /* when !fresh */
    uint64_t start_extra_ms; /* what the first contact with a distant store may take longer */
    bool lead;               /* elected, and the session surely holds for the next act */
    bool leader_stands;      /* a leader key is in the copy (also this node's) */
    bool leader_silent;      /* it has written no view since its election: view/rev has a lower
                                fence than its key; when leader_stands */
    bool leader_unheard;     /* it has lately stopped answering this node; when leader_stands */
    uint64_t leader_gone_ms; /* since when none is; when !leader_stands */
    uint64_t unanswered_ms;  /* since when, with a fresh store, what this node's own merge says
                                differs from the verdicts in it without a new view; 0 = it does
                                not, or the store is not fresh */
};
struct policy_role {
    enum policy_role_mode mode; /* what this node's answers follow */
    enum policy_role_mode duty; /* what it does for all: the same, but that who is alone with what
                                   it sees leads, merges or follows on */
    uint64_t look_again_ms;     /* monotonic; when time alone may change the mode; 0 = never */
    const char *why;            /* a fixed text for people */
};
/* The only memory is `before`, the last duty. An away store counts as ISOLATED at once, but for the
 * first POLICY_LEADERLESS_MS after a start. */
struct policy_role policy_role(enum policy_role_mode before, const struct policy_role_input *input);

/* One address that this node's own checks see down while the verdict in force does not. That waits
 * for an answer: a verdict, or enough vantages that know what this node sees and see it otherwise.
 * Why none comes does not matter (a store that takes nothing, vantages that are gone, a leader that
 * writes nothing): after POLICY_ALONE_MS own checks decide. Once they do, an answer must stand for
 * POLICY_ANSWERED_MS: words of vantages that are gone stand until their leases end. */
#define POLICY_ALONE_MS    3000u
#define POLICY_ANSWERED_MS 10000u

struct policy_wait {    /* {0} when there is no such difference (any more) */
    bool alone;         /* own checks decide */
    uint64_t change_ms; /* since when `alone` is not what it should be; 0 = it is */
};
/* Vantages answer, or do not, since since_ms at the earliest. Returns wait->alone. */
bool policy_wait(struct policy_wait *wait, bool answered, uint64_t since_ms, uint64_t now_ms);
/* When time alone changes that; 0 = never. */
uint64_t policy_wait_ends_ms(const struct policy_wait *wait);

#endif
