/* SPDX-License-Identifier: Apache-2.0
 *
 * world.c: nodes, their messages and the store, doing what gtm/operations/emergency does. runner.c:
 * troubles, operators, and what must hold.
 */
#ifndef SIM_EMERGENCY_WORLD_H
#define SIM_EMERGENCY_WORLD_H

#include "gtm/base/rand.h"
#include "policies/operations/emergency.h"

#define NODES    4
#define REGIONS  2
#define WORDS    40 /* in a run; a word's number is its `role` */
#define MESSAGES 128
#define TICK_MS  500

enum mutant {
    NO_MUTANT = 0,
    TELLS_ONLY_OWN,
    ENDS_BY_THE_CLOCK,
    TAKES_THE_LAST_AGE,
    TRUSTS_A_REBOOTED_CLOCK,
    RANKS_BY_THE_CLOCK,
    KEEPS_ENDS_TO_ITSELF,
    NO_RECEIPT,
    NO_HEAD,
    NO_STAMP,
    WAITS_FOR_A_LEADER,
    FORGETS_AN_UNDRAIN,
    LIFTS_WHEN_SENT
};

struct store {
    int64_t head;
    struct policy_stored regions[REGIONS]; /* but for what is of one word */
    bool audited[WORDS];
    int64_t carried_ms[WORDS];
};

/* Words as they are told or saved. */
struct told {
    size_t count;
    uint8_t numbers[WORDS];
    bool ended[WORDS];
    struct policy_age ages[WORDS];
};

struct commit {
    bool sent;
    enum policy_word_step step;
    int number;
    int64_t head, since_ms;
};

struct node {
    bool up, linked; /* to the store */
    int64_t booted_ms, skew_ms;
    int64_t wrong_ms; /* of its clock, while it does not reach the store and most nodes */
    struct policy_words words;
    struct store copy;
    struct commit commit;
    struct told disk;
    struct policy_moment saved;
    bool rebooted, full;
    bool over[WORDS]; /* it has known for sure that it has ended */
};

struct message {
    int64_t at_ms; /* 0 = none */
    int to;
    bool late;
    struct told told;
};

struct world {
    enum mutant mutant;
    struct gtm_rand rand;
    int64_t now_ms;
    struct node nodes[NODES];
    bool cut[NODES][NODES];
    bool late; /* messages may be */
    struct message messages[MESSAGES];
    bool store_up;
    struct store store;
    size_t words_count;
    struct policy_urgency words[WORDS]; /* as they were given */
    unsigned entries[WORDS];
};
extern struct world world;

static inline bool one_in(uint32_t n)
{
    return gtm_rand_below(&world.rand, n) == 0;
}

bool reaches_store(const struct node *node);
struct policy_moment moment_of(const struct node *node);
/* NULL: it does not know it. */
const struct policy_urgency *known_to(const struct node *node, int number);
enum policy_lay lay_of(const struct node *node, int region);
bool drains(const struct node *node, int region);

/* Returns its number. */
int give_word(struct node *node, int region, bool drain, int64_t lasts_ms);
void give_order(const struct node *node, int region, bool drain);
void stop_node(struct node *node, bool reboot);
void start_node(struct node *node);
void tick(void);

#endif
