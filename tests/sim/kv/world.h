/* SPDX-License-Identifier: Apache-2.0
 *
 * What the files of the simulator of keys and values share. One thread; everything follows from a
 * seed.
 */
#ifndef TESTS_SIM_KV_WORLD_H
#define TESTS_SIM_KV_WORLD_H

#include "gtm/base/rand.h"
#include "gtm/failover/kv/cursor.h"
#include "gtm/failover/kv/kv.h"
#include "tests/sim/lib/loop.h"

/* Member n and node n are in region n; the last of them is the copy. */
enum { VOTERS = 3, COPY = 3, MEMBERS = 4, NODES = 4, NOBODY = -1 };
#define BIRTH_MS   1000000u
#define FAR_MS     30u /* one way */
#define BULK_KEYS  40u
#define DENIED_KEY "routes/denied"

enum invariant {
    SOUND = 0,
    TRUE_COPY,
    CATCHES_UP,
    ONCE,
    TRUE_NO,
    TRUE_READ,
    TRUE_ACKS,
    WHOLE_WATCH,
    PROMPT,
    OWN_CLUSTER,
    BOUNDED,
    INVARIANTS
};
enum mutant {
    NO_MUTANT = 0,
    M_NO_GUARD,
    M_NO_HOLD,
    M_KEEPS_DELETED,
    M_NO_ID,
    M_ID_STAYS_OPEN,
    M_ALL_READS_LOCAL,
    M_NO_LEAST,
    M_GAP,
    M_BELIEVES_POLLS,
    M_DEAF_TO_ELECTIONS
};

/* --- world.c --- */

void sim_step(void);
void *sim_sure(void *allocated);
unsigned sim_between(unsigned low, unsigned high);
bool sim_chance(unsigned percent);
void sim_say(const char *fmt, ...) GTM_PRINTF(1, 2);
void sim_fail(enum invariant which, const char *fmt, ...) GTM_PRINTF(2, 3);

/* --- etcd.c: every state that a cluster has had --- */

struct version {
    int64_t revision, created; /* created 0: a deletion */
    struct etcdc_buf value;
};
struct key {
    struct etcdc_buf name;
    struct version *versions;
    size_t count, cap;
};
struct change {
    const struct key *key;
    struct version version;
    uint64_t at_ms;
};
struct etcd {
    uint64_t id;
    int64_t revision, compacted;
    struct key **keys; /* in their order */
    struct change *log;
    size_t keys_count, keys_cap, log_count, log_cap;
};
void etcd_fini(struct etcd *etcd);
size_t etcd_seek(const struct etcd *etcd, struct etcdc_buf name); /* the first key from it on */
size_t etcd_behind(const struct etcd *etcd, int64_t revision);    /* the first change */
const struct key *etcd_key(const struct etcd *etcd, struct etcdc_buf name);
const struct version *key_at(const struct key *key, int64_t revision); /* NULL: absent */
/* Both belong to the next revision, which etcd_commit makes if anything has changed. */
void etcd_put(struct etcd *etcd, struct etcdc_buf name, struct etcdc_buf value);
int64_t etcd_delete(struct etcd *etcd, struct etcdc_buf from, struct etcdc_buf end);
void etcd_commit(struct etcd *etcd);
/* ret->kvs is new. */
void etcd_range(const struct etcd *etcd, struct etcdc_buf from, struct etcdc_buf end, int64_t limit,
                int64_t revision, struct etcdc_part *ret);

/* --- the world --- */

struct member {
    uint64_t away_until;  /* silent */
    uint64_t stuck_until; /* it answers, and applies nothing */
    uint64_t other_until; /* another cluster answers at its address */
    int64_t applied;
};
struct node {
    int index;
    char name[8];
    struct gtm_loop loop;
    struct gtm_node file;
    struct gtm_in_force now;
    struct gtm_host host;
    struct gtm_kvs *kvs; /* NULL: it is dead */
    uint64_t back_ms, cut_until[MEMBERS];
    int drained; /* the region that it takes for drained, or NOBODY */
};
struct world {
    struct gtm_rand rand;
    uint64_t now;
    bool trace;
    enum mutant mutant;
    enum invariant only, broken; /* only: no other counts */
    char failure[400];
    struct gtm_loop loop;
    struct gtm_clock clock;
    struct node nodes[NODES];

    struct etcd source, copy;
    struct member members[MEMBERS];
    int leader, led_before;
    unsigned moves;
    bool denies_moves, source_full; /* the latter for good */
    uint64_t term;
    uint64_t elected_ms, doubts_ms; /* no leader until then; from then on members know that */
    unsigned loss_percent;          /* of requests: lost, late, or without their answer */
    size_t copy_takes_bytes;
    bool copy_denies;
    uint64_t copy_full_until;

    bool calm, drains;  /* one election, or one drain, and no other trouble */
    uint64_t healed_ms; /* troubles and writes end then */
    struct kv_cursor judged;
};
extern struct world sim;

/* Counted over all seeds: what must have happened for a run to say anything. */
enum sight {
    S_STEPS = 0,
    S_HELD,
    S_LETTERS,
    S_OUTRUN,
    S_FEEDERS,
    S_INDETERMINATE,
    S_COPY_READS,
    S_MOVES,
    SIGHTS
};
extern uint64_t sights[SIGHTS];

/* client.c: gtm/etcdc/etcdc.h */
int64_t member_applied(int member);
void clients_end(void);

/* users.c */
void users_start(void);
void users_written(struct etcdc_buf id_key); /* the source has made that write */
void users_told(struct etcdc_buf id_key);    /* and a node has heard so */
void users_crowd(const struct node *n);      /* many list at once */
bool users_rest(void);
void users_end(void);

/* checks.c */
const struct kv_classes *classes_with(unsigned count); /* NULL: no configuration has so many */
void check_copy(void);
bool copy_has_caught_up(void);

/* troubles.c */
void troubles_start(uint64_t seed);
void troubles_end(void);

#endif
