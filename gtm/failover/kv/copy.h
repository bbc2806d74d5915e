/* SPDX-License-Identifier: Apache-2.0
 *
 * A copy as one node feeds or watches it. copy.c has whose turn it is and the calls; step.c decides
 * what the next transaction holds, and calls nobody. Control thread.
 */
#ifndef GTM_FAILOVER_KV_COPY_H
#define GTM_FAILOVER_KV_COPY_H

#include "gtm/failover/kv/kv_int.h"

#define KV_STEP_MAX   100u         /* changes; etcd takes 128 operations, and some are ours */
#define KV_STEP_BYTES (512u << 10) /* unless it is one change */

/* What only this node knows of a class; void when another has written the cursor. */
struct kv_lane {
    /* A revision that comes in several steps: so many of its changes are there. */
    int64_t part_of;
    size_t part_done;
    /* Source and copy are compared, key by key; 0 = they are not. */
    struct kv_head comparing;
    struct kv_key from;
    unsigned page_keys;
};

struct kv_op {
    struct etcdc_buf key, value; /* borrowed until the transaction is made */
    bool deleted;
    int64_t revision;
};

/* One transaction, and what holds when it is done. */
struct kv_step {
    unsigned class;
    struct kv_op ops[KV_STEP_MAX];
    size_t ops_count, bytes;
    struct kv_cursor cursor;
    struct kv_lane lane;
    struct kv_key compared_from, compared_end; /* their dead letters go; n = 0: none */
};

struct kv_copy {
    struct kv_member *member;
    char by[KV_BY_BYTES];
    /* As it was read or written last. */
    bool known, damaged, foreign; /* foreign: keys, and no cursor */
    struct kv_cursor cursor;
    int64_t cursor_revision; /* 0 = there is none */
    int64_t dead_count;
    uint64_t read_ms, changed_ms;
    /* The source is asked whether it has all that the copy had before; -1 = that was not known. */
    int64_t must_reach;
    bool compared, went_back;
    /* This node's turn. */
    bool busy, mine;
    bool unsure; /* the cursor must be read */
    struct gtm_timer *timer;
    struct kv_tail tail;
    struct kv_lane lanes[KV_CLASSES_MAX];
    unsigned limit, steps, failures;
    uint64_t again_ms, copied;
    struct kv_step step;
    struct kv_change *page[KV_STEP_MAX]; /* of the source */
    size_t page_count;
    struct kv_key page_end;
    struct { /* the copy has refused this change by itself */
        struct kv_key key;
        int64_t revision;
        bool denied;
        char why[200]; /* "" = none */
    } refused;
    char error[KV_TEXT_BYTES];
};

/* copy.c */
struct kv_copy *kv_copy_new(struct kv_member *m); /* NULL: out of memory */
void kv_copy_free(struct kv_copy *copy);          /* before the clients; NULL is fine */
void kv_copies_tick(struct kv_group *g);
/* Why it is not fed, and the next step; NULL: nothing is in the way. */
const char *kv_copy_stopped(const struct kv_copy *copy);
/* Can it be read by this configuration? */
bool kv_cursor_fits(const struct kv_group *g, const struct kv_cursor *cursor);
/* Since when the class lacks something that the source has: 0 = it does not, -1 = unknown. */
int64_t kv_copy_lag_ms(const struct kv_copy *copy, unsigned class);

/* step.c */
enum kv_work { KV_RESTS = 0, KV_FOLLOWS, KV_COMPARES };
/* Begins copy->step with the class whose turn it is; of KV_FOLLOWS and KV_RESTS all of it. */
enum kv_work kv_step_begin(struct kv_copy *copy);
/* Of KV_COMPARES: the range that is looked at next, from step.lane.from to *ret_end. */
void kv_step_range(const struct kv_copy *copy, struct kv_key *ret_end);
/* Its rest: copy->page against what the copy has up to copy->page_end. */
void kv_step_compare(struct kv_copy *copy, const struct etcdc_part *has);
/* NULL: out of memory. Its last operation counts dead letters. */
struct etcdc_txn *kv_step_txn(struct kv_copy *copy);

#endif
