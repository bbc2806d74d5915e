/* SPDX-License-Identifier: Apache-2.0
 *
 * One zone in virtual time: its name servers, its parent, and all that a cache can hold.
 */
#ifndef TESTS_SIM_KEYS_WORLD_H
#define TESTS_SIM_KEYS_WORLD_H

#include "gtm/base/rand.h"
#include "policies/zones/keyroll.h"

#define TICK_S  INT64_C(600)
#define HOUR_S  INT64_C(3600)
#define DAY_S   INT64_C(86400)
#define NODES   4
#define PARENTS 2
#define KEYS    64 /* of one run: a set of them is a word, and key n has tag n */
#define HELD    32

/* Each lies to the machine, or winds its clock over one wait. */
enum mutant {
    SOUND = 0,
    NO_SERVERS,
    NO_WHOLE,
    NO_AWAY,
    GIVEN_UP,
    NO_LAG,
    TTL_OF_NOW,
    CALENDAR,
    RUSH_SIGNING,
    RUSH_PREPARING,
    RUSH_PUBLISHING,
    RUSH_SWITCHING,
    RUSH_RETIRING,
    RUSH_DS_ROLL,
    RUSH_DS_UNSIGN,
    ONE_PARENT,
    NO_OLD_DS,
    OLD_LOOK,
    MUTE_IS_NONE
};

/* What a server answers; all zero but the TTL: unsigned. */
struct served {
    uint64_t step, published, signs_keys, signs_zone, wants_ds;
    bool wants_no_ds;
    uint32_t ttl_s;
};

/* Each version of a set that was answered, until its TTL has run out. */
struct held {
    struct version {
        uint64_t a, b;
        int64_t until_s;
    } versions[HELD];
    size_t count;
};

enum node_state { UP = 0, CUT_OFF, DOWN, FORGOTTEN };
struct node {
    enum node_state state;
    struct served served;
    int64_t left_s, back_s, syncs_s, whole_s;
    bool seen; /* by the leader, since it came back */
};

struct parent {
    uint64_t ds, was;
    int64_t changes_s;
};

struct world {
    struct gtm_rand rand;
    enum mutant mutant;
    bool trace, wild;
    int64_t now_s;
    const char *broken;

    struct policy_keyroll roll; /* in the store */
    struct policy_keyroll_wait wait;
    int64_t had_s;   /* since when the leader has it */
    int64_t store_s; /* away until */
    int64_t jumped_s;
    uint32_t ttl_s, lag_s, ds_ttl_s;
    uint8_t algorithms[KEYS];
    unsigned keys_made;

    struct node nodes[NODES];
    size_t nodes_count;
    struct served secondary;
    int64_t pulls_s;

    struct parent parents[PARENTS];
    uint64_t ordered_ds;
    bool reads_cds;
    int64_t mute_s, looked_s; /* until; the last look */
    struct policy_keyroll_ds found[2 * POLICY_KEYROLL_KEYS_MAX];
    struct policy_keyroll_parent finding;

    struct held key_sets, data, cds, ds;
};

static inline uint32_t chance(struct world *w, int64_t n)
{
    return gtm_rand_below(&w->rand, (uint32_t)n);
}
static inline void expect(struct world *w, bool good, const char *invariant)
{
    if (!good && !w->broken)
        w->broken = invariant;
}

void world_name_key(const struct world *w, unsigned n, uint8_t ds[POLICY_KEYROLL_DS_BYTES]);
struct served world_served(const struct world *w); /* by the store's record */
/* Servers and the parent do their part, caches fill, and what they hold is validated. */
void world_tick(struct world *w);

#endif
